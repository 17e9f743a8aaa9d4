"""Serializes held messages that contain arrays or tables, to save and restore a replica's state."""

from collections.abc import Mapping
from typing import Any, NoReturn

from vgd_kernel.engine.state.change_tracker import MAX_BYTES, Key
from vgd_kernel.model.errors import MessageError
from vgd_kernel.services.contexts.encoding import encode
from vgd_kernel.services.contexts.persistence import read_saved
from vgd_kernel.services.message_serialization import Packer, Unpacker, join
from vgd_kernel.toolkit.runtime.buffering import message_in, placeholder

_MARK = ":parcel"


def encode_chunk(chunk: Any) -> bytes:
    """Encode a chunk of state that is not plain data.

    Raises:
        ValueError: It cannot be serialized for a wire either, or is too large.
    """
    try:
        parcel = Packer(_no_response, MAX_BYTES, arrow=_has_arrow_types(chunk)).pack(chunk)
    except MessageError as error:
        raise ValueError(error.problem or str(error)) from None
    return encode({_MARK: [join([parcel]), *map(bytes, parcel[1:])]})


def _has_arrow_types(chunk: Any) -> bool:
    """Return whether only Arrow keeps a table's types; the next worker may lack pyarrow."""
    table: Any = (message_in(chunk) or {}).get("payload")
    return hasattr(table, "isetitem") and any(hasattr(x, "pyarrow_dtype") for x in table.dtypes)


def read_state(values: Mapping[Key, bytes]) -> Mapping[str, Any] | None:
    """Return stored values as a snapshot, like `read_saved`. Blocks."""
    snapshot = read_saved(values)
    for chunks in (snapshot or {}).get("logs", {}).values():
        chunks[:] = map(_unpacked, tuple(chunks))
    return snapshot


def _unpacked(chunk: Any) -> Any:
    if not isinstance(chunk, dict) or chunk.keys() != {_MARK}:
        return chunk
    body, *apart = chunk[_MARK]
    try:
        return Unpacker().unpack(body, apart, _no_response)[0]
    except (ValueError, ImportError) as error:
        return placeholder(None, f"this worker cannot read it: {error}")


def _no_response(*_: object) -> NoReturn:
    raise TypeError("an open HTTP request ends with its connection")
