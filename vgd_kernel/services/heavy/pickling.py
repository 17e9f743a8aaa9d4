"""Pickles values, messages and node functions for other processes, and sends them over pipes.

Buffers are sent out of band, and tables as Arrow IPC streams.

A DataFrame is sent as Arrow if both sides have pyarrow, and as column arrays if only one does,
because pandas then uses a string type that the other side cannot read.
"""

import contextlib
import io
import pickle
import struct
import sys
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from functools import cache
from operator import attrgetter
from types import FunctionType
from typing import IO, Any, SupportsIndex

import cloudpickle  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.model.errors import MessageError
from vgd_kernel.services.tables.arrow import from_arrow, knows_arrow, to_arrow
from vgd_kernel.services.tables.columns import put_together, take_apart
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, FlowFolder

Parts = Sequence[Any]
"""Bytes, or buffers of bytes."""

_NAMED: tuple[type[Any], ...] = (type, FunctionType, type(cache(len)))
"""The types of the values that are pickled as a module and a name."""

_reader: ContextVar[FlowFolder] = ContextVar("reader", default=NO_FOLDER)


def pack(value: Any, *, arrow: bool | None = None, folder: FlowFolder = NO_FOLDER) -> Parts:
    """Pickle a value into parts, embedding classes and functions that cannot be imported.

    ``arrow`` says whether the reader has pyarrow; None assumes the same as this process.
    Classes of the modules in ``folder`` become those of the reader's folder, if it has them.

    Raises:
        Exception: The value cannot be pickled.
    """
    buffers: list[pickle.PickleBuffer] = []
    file = io.BytesIO()
    _Pickler(file, buffers, knows_arrow() if arrow is None else arrow, folder).dump(value)
    return [memoryview(file.getvalue()), *[buffer.raw() for buffer in buffers]]


def pack_message(value: Any, *, arrow: bool | None = None, folder: FlowFolder = NO_FOLDER) -> Parts:
    """Like `pack`, for a message that a node sends to another process.

    Raises:
        MessageError: Something in it cannot be pickled.
    """
    try:
        return pack(value, arrow=arrow, folder=folder)
    except Exception as error:  # noqa: BLE001 - whatever a value raises that cannot
        raise MessageError(
            f"The message cannot be pickled for another process: {error}. Delete or convert that "
            "value, or run the node in a thread."
        ) from None


def unpack(parts: Parts, folder: FlowFolder = NO_FOLDER) -> Any:
    """Return the value of parts.

    Raises:
        Exception: A class of it cannot be imported here.
    """
    token = _reader.set(folder)
    try:
        return pickle.loads(parts[0], buffers=parts[1:])  # noqa: S301 - both ends are ours
    finally:
        _reader.reset(token)


def _from_folder(module: str, name: str, copy: bytes) -> Any:
    """Return a class or function from the folder that `unpack` got, or else its copy."""
    with contextlib.suppress(Exception):  # it or its imports may be missing on this machine
        return attrgetter(name)(_reader.get().module(module, may_import=True))
    if not copy:
        raise ImportError(f"Cannot import {name} from {module}. Copy that module here.")
    return pickle.loads(copy)  # noqa: S301 - both ends are ours


def _by_value(value: Any) -> bytes:
    """Return a class or function for a reader without its module; empty if it cannot be pickled."""
    try:
        return bytes(cloudpickle.dumps(value))
    except Exception:  # noqa: BLE001 - such as for a method that uses a lock
        return b""


class _Pickler(cloudpickle.Pickler):  # type: ignore[misc]  # it has no types
    def __init__(
        self, file: Any, buffers: list[pickle.PickleBuffer], arrow: bool, folder: FlowFolder
    ) -> None:
        super().__init__(file, protocol=5, buffer_callback=buffers.append)
        self._folder = folder
        # without it nothing here is a table, nor while another thread is still importing it
        pandas: Any = sys.modules.get("pandas")
        has_pandas = hasattr(pandas, "DataFrame") and hasattr(pandas, "Series")
        self._reducers: dict[type, Callable[[Any], Any]] = {}
        if has_pandas and arrow != knows_arrow():
            self._reducers = {pandas.DataFrame: _as_columns, pandas.Series: _as_columns}
        elif has_pandas and arrow:
            self._reducers = {pandas.DataFrame: _as_arrow}

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, _NAMED) and self._is_in_folder(value):
            return _from_folder, (value.__module__, value.__qualname__, _by_value(value))
        reduce = self._reducers.get(type(value))
        return super().reducer_override(value) if reduce is None else reduce(value)

    def _is_in_folder(self, value: Any) -> bool:
        module = self._folder.module(value.__module__, may_import=False)
        with contextlib.suppress(AttributeError):
            return module is not None and attrgetter(value.__qualname__)(module) is value
        return False


def _as_columns(table: Any) -> Any:
    return put_together, (take_apart(table),)


def _as_arrow(frame: Any) -> Any:
    """Return a reduce tuple that rebuilds a DataFrame from an Arrow stream and its labels."""
    import pandas

    columns = frame.copy(deep=False)
    columns.index = pandas.RangeIndex(len(frame))
    columns.columns = pandas.RangeIndex(frame.shape[1])
    parts, stream = to_arrow(columns, lambda series: series)
    rest = (parts, frame.index, frame.columns, frame.attrs)
    return _of_arrow, (*rest, *[pickle.PickleBuffer(part) for part in stream])


def _of_arrow(parts: Any, index: Any, names: Any, attrs: Any, *stream: Any) -> Any:
    frame = from_arrow(parts, stream, lambda series: series)
    frame.index, frame.columns, frame.attrs = index, names, attrs
    return frame


class Packed:
    """Wraps the parts from `pack`, so that Dask transfers them without unpickling or copying."""

    __slots__ = ("_parts",)

    def __init__(self, *parts: Any) -> None:
        self._parts = parts

    def open(self, folder: FlowFolder = NO_FOLDER) -> Any:
        """Return the value.

        Raises:
            NoArrowError: It needs pyarrow, which is not installed here.
            Exception: See `unpack`.
        """
        try:
            return unpack(self._parts, folder)
        except ModuleNotFoundError as error:
            if (error.name or "").partition(".")[0] == "pyarrow":
                raise NoArrowError from None
            raise

    def __sizeof__(self) -> int:
        """Return the size of all parts in bytes."""
        return sum(map(len, self._parts))

    def __reduce_ex__(self, protocol: SupportsIndex) -> Any:
        apart = pickle.PickleBuffer if protocol.__index__() >= 5 else bytes
        return Packed, (bytes(self._parts[0]), *map(apart, self._parts[1:]))


class NoArrowError(Exception):
    """A value was packed with Arrow, but the reader does not have pyarrow."""


# Sends pickled parts over a pipe: their count, their sizes, then their contents.


def write_parts(stream: IO[bytes], parts: Parts) -> None:
    """Send parts.

    Raises:
        OSError: The reader has closed the pipe.
    """
    stream.write(struct.pack(f"<{len(parts) + 1}Q", len(parts), *map(len, parts)))
    for part in parts:
        stream.write(part)
    stream.flush()


def read_parts(stream: IO[bytes]) -> Parts:
    """Wait for parts; their buffers may be written to.

    Raises:
        EOFError: The other end has closed.
    """
    (count,) = struct.unpack("<Q", _exactly(stream, 8))
    sizes = struct.unpack(f"<{count}Q", _exactly(stream, 8 * count))
    return [_exactly(stream, size) for size in sizes]


def _exactly(stream: IO[bytes], size: int) -> bytearray:
    data = bytearray(size)
    view, filled = memoryview(data), 0
    while filled < size:
        count = stream.readinto(view[filled:])  # type: ignore[attr-defined]  # a buffered reader
        if not count:
            raise EOFError
        filled += count
    return data
