"""Converts a node's output to and from a pin in a flow file; see `model.document.pins`."""

import base64
import json
import zlib
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.document.pins import (
    FORMAT,
    MAX_STORED_BYTES,
    Pin,
    is_display_table,
    is_per_call,
    truncation_of,
)
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.message import SENDER, Message
from vgd_kernel.services import lossless
from vgd_kernel.toolkit.values.serialize import from_jsonable

MAX_VALUE_BYTES = 50_000_000
"""The limit for one pin in memory and before compression. It makes the refusal of a huge table
immediate, and bounds what a flow file from someone else can unpack to."""

MAX_READABLE_BYTES = 4000
"""Smaller pins are not compressed, so that people can read them in a diff."""

_SMALLER = "Pin fewer rows or columns, or write the data to a file and read it from there."


def write_pin(outputs: Sequence[Sequence[Message]], *, used_bytes: int = 0) -> dict[str, Any]:
    """Return the pin for the messages of each output.

    Args:
        outputs: The messages, by output.
        used_bytes: The size of the other pins of the flow.

    Raises:
        MessageError: A value cannot be stored without loss, or the pin is too large.
    """
    outputs = [[_pinnable(msg) for msg in messages] for messages in outputs]
    check_value_size(estimated_bytes(outputs))
    try:
        data = [[lossless.write(msg) for msg in messages] for messages in outputs]
        text = json.dumps(data, separators=(",", ":"), allow_nan=False)
    except (MessageError, ValueError) as error:  # ValueError: an integer with too many digits
        raise MessageError(
            f"The output cannot be pinned: {error}. Convert or remove that value first."
        ) from None
    check_value_size(len(text))
    pin: dict[str, Any] = {"format": FORMAT, "messages": sum(map(len, outputs))}
    if len(text) <= MAX_READABLE_BYTES:
        pin["json"] = text
    else:
        pin["zlib"] = base64.b64encode(zlib.compress(text.encode())).decode()
    size = len(json.dumps(pin))
    if size + used_bytes > MAX_STORED_BYTES:
        others = f", and other pins use {used_bytes / 1e6:.1f} MB" if used_bytes else ""
        raise MessageError(
            f"The output is too large to pin: it needs {size / 1e6:.1f} MB compressed{others}. "
            f"The pins of a flow are limited to {MAX_STORED_BYTES / 1e6:g} MB. {_SMALLER}"
        )
    return pin


def _pinnable(msg: Message) -> Message:
    return {
        key: value for key, value in msg.items() if key != SENDER and not is_per_call(key, value)
    }


def check_value_size(size_bytes: int) -> None:
    """Raise a `MessageError` if an output of this size is too large to pin."""
    if size_bytes > MAX_VALUE_BYTES:
        raise MessageError(
            f"The output is too large to pin: it is about {size_bytes / 1000000.0:,.0f} MB, and "
            f"the limit is {MAX_VALUE_BYTES / 1000000.0:g} MB ({MAX_STORED_BYTES / 1000000.0:g} "
            "MB compressed). " + _SMALLER
        )


def read_pin(pin: Pin) -> list[list[Message]]:
    """Return the messages of a pin, by output.

    Raises:
        FlowError: The pin is truncated, damaged or newer, or needs a library that is missing.
    """
    if truncation := truncation_of(pin):
        raise FlowError(f"{truncation}, so it is not sent. Unpin the node and pin it again.")
    try:
        if isinstance(pin, Mapping):
            return [[dict(msg) for msg in port] for port in lossless.read(_unpack(pin))]
        outputs: list[list[Message]] = _with_tables(from_jsonable(pin))
    except ImportError as error:
        raise FlowError(
            f"The pin needs {error.name}, which is not installed. Install it, or unpin the node."
        ) from None
    except Exception as error:  # noqa: BLE001 - a file is a boundary, and libraries raise anything
        raise FlowError(
            f"The pin cannot be read ({type(error).__name__}: {str(error)[:200]}). Unpin the node "
            "and pin it again."
        ) from None
    return outputs


def _unpack(pin: Mapping[str, Any]) -> Any:
    if pin["format"] != FORMAT:
        raise ValueError(f"it has format {pin['format']}, and this version reads format {FORMAT}")
    if "json" in pin:
        return json.loads(pin["json"])
    stream = zlib.decompressobj()
    text = stream.decompress(base64.b64decode(pin["zlib"]), MAX_VALUE_BYTES + 1)
    if not stream.eof:
        raise ValueError(f"it is incomplete or larger than {MAX_VALUE_BYTES / 1e6:g} MB")
    return json.loads(text)


def _with_tables(value: Any) -> Any:
    """Turn the tables of a pin in the list format into DataFrames; their types are inferred."""
    if isinstance(value, list):
        return [_with_tables(item) for item in value]
    if is_display_table(value):
        import pandas

        return pandas.DataFrame(value["data"], columns=value["columns"])
    if isinstance(value, dict):
        return {key: _with_tables(item) for key, item in value.items()}
    return value
