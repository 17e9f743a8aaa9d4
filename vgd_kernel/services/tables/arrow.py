"""Converts pandas tables to and from Arrow IPC streams, without copying large buffers.

Arrow represents strings, nullable numbers, times with zones, categories, and the lists and structs
of an ``ArrowDtype``. Columns of other Python objects are sent next to the stream, as without Arrow.
"""

from collections.abc import Callable, Sequence
from functools import cache
from importlib.util import find_spec
from typing import Any

from vgd_kernel.services.tables.columns import (
    column_apart,
    column_together,
    put_together,
    take_apart,
)

TOGETHER_BYTES = 8192
"""Smaller buffers are joined: copying them is cheaper than a frame for each."""

_ARROW, _TEXTS_WITH_NAN = "arrow", "object with NaN"
"""Type names for Arrow-only dtypes, and for strings with NaN as the missing value."""


@cache
def knows_arrow() -> bool:
    """Return whether pyarrow is installed, without importing it."""
    return find_spec("pyarrow") is not None


def to_arrow(value: Any, write: Callable[[Any], Any] = column_apart) -> tuple[list[Any], list[Any]]:
    """Return a DataFrame or Series as `take_apart` does, plus the parts of a stream.

    ``write`` encodes the columns that Arrow cannot represent.

    Raises:
        TypeError: The value is neither.
    """
    arrays: list[Any] = []
    names: list[str] = []

    def add(series: Any) -> Any:
        kind, array = _to_array(series)
        if array is None:
            return write(series)
        arrays.append(array)
        names.append(str(series.name))
        return {kind: len(arrays) - 1}

    return take_apart(value, add), _stream(arrays, names) if arrays else []


def from_arrow(
    parts: list[Any], stream: Sequence[Any], read: Callable[[Any], Any] = column_together
) -> Any:
    """Rebuild a DataFrame or Series from the two results of `to_arrow`.

    The stream may have been split differently in transit. ``read`` is the inverse of ``write``.
    """
    import numpy
    import pyarrow

    # one copy, into memory that the table may write to; NumPy's is much faster than `bytes.join`
    memory = numpy.concatenate([numpy.frombuffer(part, numpy.uint8) for part in stream or [b""]])
    whole = pyarrow.py_buffer(memory)
    columns = pyarrow.ipc.open_stream(whole).read_next_batch().columns if stream else []

    def take(column: Any) -> Any:
        if type(column) is not dict:
            return read(column)
        ((kind, position),) = column.items()
        return _to_series(kind, columns[position], memory, whole.address)

    return put_together(parts, take)


def _to_array(series: Any) -> tuple[str, Any]:
    """Return the name of a column's type and its values as an Arrow array; None: it has no form."""
    import numpy
    import pandas
    import pyarrow

    kind = series.dtype
    try:
        if isinstance(kind, numpy.dtype):
            if not kind.hasobject:
                return str(kind), pyarrow.array(series.to_numpy())
            holes = {type(value) for value in series[series.isna()]}
            inferred = pandas.api.types.infer_dtype(series)
            if inferred in ("date", "decimal", "time") and holes <= {type(None)}:
                array = pyarrow.array(series)  # as databases give them
                return ("object", array) if array.to_pylist() == series.tolist() else ("", None)
            if len(holes) > 1 or inferred != "string":
                return "", None
            texts = pyarrow.array(series, pyarrow.large_string())
            return _TEXTS_WITH_NAN if float in holes else "object", texts
        name = _ARROW if isinstance(kind, pandas.ArrowDtype) else str(kind)
        return name, pyarrow.array(series)
    except pyarrow.ArrowException, TypeError, ValueError:
        return "", None


def _to_series(kind: str, array: Any, memory: Any, address: int) -> Any:
    """Convert an Arrow array to a Series; NumPy columns are views of ``memory``."""
    import numpy
    import pandas

    if kind == "category" or (kind.startswith("datetime64") and "," in kind):
        return array.to_pandas().copy()  # Arrow's type says it all
    if kind in ("object", _TEXTS_WITH_NAN):
        if str(array.type).startswith("date"):
            return pandas.Series(array.to_pylist(), dtype=object)
        texts = array.to_numpy(zero_copy_only=False)
        if kind == _TEXTS_WITH_NAN:
            texts[array.is_null().to_numpy(zero_copy_only=False)] = numpy.nan
        return pandas.Series(texts, dtype=object)
    dtype: Any = pandas.ArrowDtype(array.type) if kind == _ARROW else None
    dtype = dtype or pandas.api.types.pandas_dtype(kind)
    if not isinstance(dtype, numpy.dtype):
        return pandas.Series(dtype.__from_arrow__(array))
    if dtype.kind == "b":  # Arrow has eight in a byte
        return pandas.Series(array.to_numpy(zero_copy_only=False))
    offset = array.buffers()[1].address - address if len(array) else 0
    return pandas.Series(numpy.frombuffer(memory, dtype, len(array), offset), copy=False)


def _stream(arrays: list[Any], names: list[str]) -> list[Any]:
    """Return the parts of an IPC stream: bytes, and the buffers of the arrays where they are."""
    import pyarrow

    whole = [x.combine_chunks() if isinstance(x, pyarrow.ChunkedArray) else x for x in arrays]
    batch = pyarrow.RecordBatch.from_arrays(whole, names)
    parts = _Parts()
    with (
        pyarrow.PythonFile(parts, mode="w") as file,
        pyarrow.ipc.new_stream(file, batch.schema) as writer,
    ):
        writer.write_batch(batch)
    return parts.all()


class _Parts:
    """A file object that collects written buffers without copying large ones."""

    closed = False

    def __init__(self) -> None:
        self._parts: list[Any] = []
        self._small: list[Any] = []

    def write(self, data: Any) -> int:
        size = len(data)
        if size < TOGETHER_BYTES:
            self._small.append(data)
        else:
            self._join()
            self._parts.append(memoryview(data).cast("B"))
        return size

    def _join(self) -> None:
        if self._small:
            self._parts.append(b"".join(self._small))
            self._small.clear()

    def all(self) -> list[Any]:
        """Return everything, in order."""
        self._join()
        return self._parts

    def flush(self) -> None:
        """Do nothing: nothing waits."""

    def close(self) -> None:
        """Do nothing, because the parts are still needed."""
