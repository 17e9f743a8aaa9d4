"""Packs the messages of waiting tables as plain data, in the format of wires between workers."""

from collections.abc import Sequence
from typing import NoReturn

from vgd_kernel.engine.state.change_tracker import MAX_BYTES
from vgd_kernel.model import Message
from vgd_kernel.model.errors import MessageError
from vgd_kernel.services.message_serialization import Packer, Unpacker, join
from vgd_kernel.services.tables.arrow import knows_arrow


class ParcelPacking:
    """Implements `model.Packing`."""

    def pack(self, msg: Message) -> list[bytes]:
        if msg["payload"].memory_usage().sum() > MAX_BYTES:  # trying it would block the run
            raise ValueError("The table is too large.")
        try:
            parcel = Packer(_refuse_request, MAX_BYTES, arrow=knows_arrow()).pack(msg)
        except MessageError as error:
            raise ValueError(str(error)) from None
        return [join([parcel]), *map(bytes, parcel[1:])]

    def unpack(self, parts: Sequence[bytes]) -> Message:
        return Unpacker().unpack(parts[0], parts[1:], _refuse_request)[0]


def _refuse_request(*_: object) -> NoReturn:
    raise TypeError("an open HTTP request ends with its connection")
