"""Serializes messages for checkpoints, with the same types that can travel between workers."""

import sys
from collections.abc import Callable
from typing import Any, NoReturn

import msgpack

from vgd_kernel.model.errors import MessageError
from vgd_kernel.services.message_serialization import Packer, Parcel, Unpacker, join

_MAX_DEPTH = 100
"""The nesting limit when replacing unserializable values."""


class MessagePacker:
    """Serializes and deserializes values; deserializing never runs code."""

    def __init__(self, warn: Callable[[str], None]) -> None:
        """``warn`` is called once for each type that cannot be stored."""
        self._packer = Packer(_refuse, sys.maxsize)
        self._unpacker = Unpacker()
        self._warn = warn
        self._named: set[type] = set()

    def pack(self, value: Any) -> bytes:
        """Serialize a value; unserializable parts, such as sockets, become None."""
        parcel = self._parcel(value) or self._packer.pack({"value": self._serializable(value, ())})
        packed: bytes = msgpack.packb([join([parcel]), *parcel[1:]])
        return packed

    def unpack(self, data: bytes) -> Any:
        body, *apart = msgpack.unpackb(data)
        return self._unpacker.unpack(body, apart, _refuse)[0]["value"]

    def _parcel(self, value: Any) -> Parcel | None:
        try:
            return self._packer.pack({"value": value})
        except MessageError:
            return None

    def _serializable(self, value: Any, around: tuple[int, ...]) -> Any:
        if self._parcel(value):
            return value
        if id(value) not in around and len(around) < _MAX_DEPTH:
            around = (*around, id(value))
            if isinstance(value, dict):
                keys = filter(self._parcel, value)
                return {key: self._serializable(value[key], around) for key in keys}
            if isinstance(value, (list, tuple)):
                return [self._serializable(item, around) for item in value]
        if type(value) not in self._named:
            self._named.add(type(value))
            self._warn(
                f"A {type(value).__name__} in a message cannot be checkpointed and is stored as "
                "None. If a step needs it after a question, retry or restart, convert it to a "
                "string, number, list, object, date, buffer, array or table."
            )
        return None


def _refuse(*_: object) -> NoReturn:
    raise TypeError("an open request cannot be stored")
