"""Serializes messages for transfer between processes, with large buffers out of band.

A *parcel* is one message as MessagePack, followed by its large values, which are never copied into
it. It supports the types of `vgd_kernel.services.contexts.encoding`, plus NumPy arrays, pandas
DataFrames and Series, and open HTTP requests, which the receiver can respond to (`Responses`).
Decoding never runs code.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import chain
from operator import itemgetter
from typing import Any

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import Message
from vgd_kernel.services.contexts.encoding import (
    escape_surrogates,
    extend,
    extend_javascript,
    restore,
)
from vgd_kernel.toolkit.js.kinds import ObjectValue
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse

Parcel = tuple[Any, ...]
"""The packed message, then bytes or buffers."""

PORTABLE = "strings, numbers, lists, objects, dates, buffers, arrays or tables"
"""The serializable types, for error messages."""

APART_BYTES = 8192
"""Binary values of this size are sent out of band; copying smaller ones is cheaper."""

_APART, _ARRAY, _OBJECTS, _TABLE, _REQUEST, _RESPONSE, _ARROW, _CELL = range(40, 48)
"""Codes of extensions, beside those of `encoding`; both ends must know them."""

_CELLS = ("Decimal", "UUID", "Timestamp", "Timedelta")
"""Types that only the cells of a table may hold, as in the lists and structs of a Parquet file."""

_ARRAY_32 = b"\xdd"
"""MessagePack's head of an array with four bytes of length."""


Lend = Callable[[HttpResponse], int]
"""Returns the handle that identifies an HTTP response to the other side."""

Borrow = Callable[[int, HttpRequest], HttpResponse]
"""Returns a proxy for the other side's HTTP response."""


class Packer:
    def __init__(self, lend: Lend, max_bytes: int, *, arrow: bool = False) -> None:
        """``arrow`` says whether the reader has pyarrow."""
        import msgpack

        self._lend = lend
        self._max_bytes = max_bytes
        self._arrow = arrow
        self._is_in_table = False
        self._apart: list[Any] = []
        self._pack: Callable[[Any], bytes] = msgpack.Packer(
            default=self._extend, strict_types=True
        ).pack

    def pack(self, msg: Message) -> Parcel:
        """Encode a message as a parcel.

        Raises:
            MessageError: A value cannot be serialized, or the message is too large.
        """
        payload = msg.get("payload")
        if type(payload) is bytes and len(payload) >= APART_BYTES:
            msg = {**msg, "payload": _Apart(payload)}
        try:
            data = self._pack(msg)
        except UnicodeEncodeError:
            self._apart.clear()
            data = self._try(lambda: self._pack(escape_surrogates(msg)), msg)
        except Exception:  # noqa: BLE001 - whatever a value raises; the next line names it
            self._apart.clear()
            data = self._try(lambda: self._pack(msg), msg)
        if not self._apart and len(data) <= self._max_bytes:
            return (data,)
        parcel, self._apart = (data, *self._apart), []
        if size([parcel]) > self._max_bytes:
            seen = f"The message is {size([parcel]):,} bytes"
            raise MessageError(
                f"{seen}, but a wire to another worker carries at most {self._max_bytes:,}. "
                "Split it into chunks, or send a reference to where it is stored.",
                problem=seen,
            )
        return parcel

    def _try(self, pack: Callable[[], bytes], msg: Message) -> bytes:
        """Retry packing, and name the offending property if it fails."""
        try:
            return pack()
        except Exception as error:  # noqa: BLE001 - any type may refuse in any way
            self._apart.clear()
            where = next((f"msg.{key}" for key in msg if not self._can(msg[key])), "msg")
            raise MessageError(
                f"{where} cannot be sent to another worker: {_reason(error)}. Convert it to "
                f"{PORTABLE}, delete it first, or place both nodes on one worker.",
                property_path=where,
                problem=_reason(error),
            ) from None

    def _can(self, value: Any) -> bool:
        try:
            self._pack(escape_surrogates(value))
        except Exception:  # noqa: BLE001 - any type may refuse in any way
            return False
        finally:
            self._apart.clear()
        return True

    def _nested(self, value: Any) -> bytes:
        """Encode an extension's contents with a new packer, because this one is in use."""
        import msgpack

        packed: bytes = msgpack.packb(value, default=self._extend, strict_types=True)
        return packed

    def _extend(self, value: Any) -> Any:
        import msgpack

        kind = type(value)
        if kind is _Apart:
            self._apart.append(value.data)
            return msgpack.ExtType(_APART, b"")
        if kind is HttpRequest:
            return msgpack.ExtType(_REQUEST, self._nested(dict(value)))
        if kind is HttpResponse:
            name = self._lend(value)
            return msgpack.ExtType(_RESPONSE, self._nested([name, dict(value.request)]))
        if self._is_in_table and kind.__name__ in _CELLS:
            from vgd_kernel.services import lossless

            with suppress(MessageError):
                return msgpack.ExtType(_CELL, self._nested(lossless.write(value)))
        if kind.__module__.partition(".")[0] == "pandas":
            was_in_table, self._is_in_table = self._is_in_table, True
            try:
                return self._table(value)
            finally:
                self._is_in_table = was_in_table
        if kind.__module__ == "numpy" and kind.__name__ == "ndarray":
            return self._array(value)
        if kind is ObjectValue and value.kind != "instance":
            return extend_javascript(value, self._nested)
        return extend(value, self._nested)

    def _table(self, value: Any) -> Any:
        import msgpack

        if not self._arrow:
            from vgd_kernel.services.tables.columns import take_apart

            return msgpack.ExtType(_TABLE, self._nested(take_apart(value)))
        from vgd_kernel.services.tables.arrow import to_arrow

        parts, stream = to_arrow(value)
        packed = self._nested([parts, len(stream)])
        self._apart += stream  # behind what columns of objects have put there
        return msgpack.ExtType(_ARROW, packed)

    def _array(self, value: Any) -> Any:
        import msgpack

        shape = list(value.shape)
        if value.dtype.hasobject:
            return msgpack.ExtType(_OBJECTS, self._nested([shape, value.reshape(-1).tolist()]))
        if value.dtype.names:
            raise TypeError("a record array has no portable representation")
        import numpy

        flat = numpy.ascontiguousarray(value).reshape(-1)
        self._apart.append(flat.view(numpy.uint8).data if flat.size else b"")
        return msgpack.ExtType(_ARRAY, self._nested([value.dtype.str, shape]))


class _Apart:
    """A binary value that is sent out of band."""

    __slots__ = ("data",)

    def __init__(self, data: bytes) -> None:
        self.data = data


class Incomplete(dict[str, Any]):
    """A message with None for each value that this worker cannot rebuild; ``parcel`` has all."""

    error: Exception
    parcel: Parcel


class Unpacker:
    def __init__(self) -> None:
        import msgspec

        self._borrow: Borrow
        self._apart: Sequence[bytes] = ()
        self._next = 0
        self._decode = msgspec.msgpack.Decoder(ext_hook=self._restore).decode

    def unpack(self, body: bytes, apart: Sequence[bytes], borrow: Borrow) -> list[Message]:
        """Decode the result of `join`, given the out-of-band values in order.

        Raises:
            ValueError: The data is invalid.
        """
        self._apart, self._next, self._borrow = apart, 0, borrow
        messages: list[Message] = self._decode(body)
        return messages

    def salvage(self, body: bytes, apart: Sequence[bytes], borrow: Borrow) -> list[Message]:
        """Like `unpack`, but an unreadable value makes only its own message `Incomplete`."""
        import msgspec

        errors: list[Exception] = []

        def restore_or_omit(code: int, data: memoryview) -> Any:
            try:
                return lenient._restore(code, data)
            except Exception as error:
                if code > _CELL:  # of a newer worker; it may own some of the values in `apart`
                    raise
                errors.append(error)
                return None

        lenient, messages = Unpacker(), []
        lenient._apart, lenient._borrow = apart, borrow
        lenient._decode = msgspec.msgpack.Decoder(ext_hook=restore_or_omit).decode
        for packed in msgspec.msgpack.decode(body, type=list[msgspec.Raw]):
            first = lenient._next
            msg = lenient._decode(packed)
            if errors:
                msg = Incomplete(msg)
                msg.error, msg.parcel = errors[-1], (bytes(packed), *apart[first : lenient._next])
                errors.clear()
            messages.append(msg)
        return messages

    def _take(self) -> bytes:
        self._next += 1
        return self._apart[self._next - 1]

    def _restore(self, code: int, data: memoryview) -> Any:
        if code == _APART:
            return self._take()
        if code < _APART:
            return restore(code, bytes(data), self._decode)
        inner = self._decode(data)
        match code:
            case 41:  # _ARRAY
                buffer = self._take()  # also if the import fails, or the next value would get it
                import numpy

                array = numpy.frombuffer(buffer, numpy.uint8)
                return array.copy().view(inner[0]).reshape(inner[1])
            case 42:  # _OBJECTS
                import numpy

                objects = numpy.empty(len(inner[1]), object)
                objects[:] = inner[1]
                return objects.reshape(inner[0])
            case 43:  # _TABLE
                from vgd_kernel.services.tables.columns import put_together

                return put_together(inner)
            case 44:  # _REQUEST
                return HttpRequest(inner)
            case 45:  # _RESPONSE
                return self._borrow(inner[0], HttpRequest(inner[1]))
            case 46:  # _ARROW
                stream = [self._take() for _ in range(inner[1])]
                from vgd_kernel.services.tables.arrow import from_arrow

                return from_arrow(inner[0], stream)
            case 47:  # _CELL
                from vgd_kernel.services import lossless

                return lossless.read(inner)
        raise ValueError(f"unknown value kind {code}; the other worker is newer than this one")


def join(parcels: Sequence[Parcel]) -> bytes:
    """Return the packed messages of parcels as one array."""
    head = _ARRAY_32 + len(parcels).to_bytes(4, "big")
    return b"".join([head, *map(itemgetter(0), parcels)])


def values_apart(parcels: Sequence[Parcel]) -> list[Any]:
    """Return the big values of parcels, in order."""
    if sum(map(len, parcels)) == len(parcels):
        return []
    return [part for parcel in parcels for part in parcel[1:]]


def size(parcels: Iterable[Parcel]) -> int:
    return sum(map(len, chain.from_iterable(parcels)))


def _reason(error: Exception) -> str:
    if isinstance(error, (ValueError, RecursionError)):
        return "it is nested too deeply or contains itself"
    return str(error)
