"""Lossless JSON encoding of values, which fails rather than approximate them.

`typed_json` is for looking at values, so it truncates tables, redacts secrets and falls back to a
description. This module builds on its format for values that replace the original. Reading never
unpickles anything or imports a module that the data names.
"""

import base64
import collections
import datetime
import decimal
import math
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.services import typed_json
from vgd_kernel.services.tables.arrow import from_arrow, to_arrow
from vgd_kernel.services.tables.columns import column_apart, column_together
from vgd_kernel.services.typed_json import MARK
from vgd_kernel.toolkit.js.kinds import BigInt, ErrorValue
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.serialize import MAX_DEPTH


def _error_value(items: Any) -> ErrorValue:
    error = ErrorValue("")
    error.update(items)
    return error


_FROM_TEXT: dict[str, type[Any]] = {
    kind.__name__: kind for kind in (decimal.Decimal, complex, uuid.UUID, BigInt)
}
_SEQUENCES: dict[str, type[Any]] = {kind.__name__: kind for kind in (tuple, set, frozenset)}
_MAPPINGS: dict[type[Any], Callable[[Any], Any]] = {
    dict: dict,
    collections.OrderedDict: collections.OrderedDict,
    collections.Counter: lambda items: collections.Counter(dict(items)),
    ErrorValue: _error_value,
}
_READ_MAPPING = {kind.__name__: build for kind, build in _MAPPINGS.items()}
_FACTORIES = {kind.__name__: kind for kind in (int, float, str, list, dict, set)}
"""The default factories of a ``defaultdict`` that can be stored."""


def write(value: Any, path: str = "msg", depth: int = 0) -> Any:
    """Return JSON data from which `read` builds an equal value of the same type.

    Args:
        value: Anything that a message can carry.
        path: The name of the value in errors.
        depth: How deeply the value is nested.

    Raises:
        MessageError: The value cannot be stored without loss, or it contains a secret.
    """
    kind = type(value)
    if value is None or kind in (bool, int) or (kind is float and math.isfinite(value)):
        return value
    if kind is str:
        return _without_secret(value, path)
    if depth > MAX_DEPTH:
        raise MessageError(f"{path[:60]} is nested too deeply or contains itself")

    def inner(item: Any, step: str = "") -> Any:
        return write(item, path + step, depth + 1)

    if kind is list or kind in _SEQUENCES.values():
        items = [inner(item, f"[{index}]") for index, item in enumerate(value)]
        return items if kind is list else {MARK: kind.__name__, "items": items}
    if kind is dict and MARK not in value and all(type(key) is str for key in value):
        return {inner(key): inner(item, f".{key}") for key, item in value.items()}
    if kind in _MAPPINGS:
        pairs = [[inner(key), inner(item, f".{key}")] for key, item in value.items()]
        return {MARK: kind.__name__, "items": pairs}
    if kind is collections.defaultdict and value.default_factory in _FACTORIES.values():
        factory = value.default_factory.__name__
        return {MARK: "defaultdict", "factory": factory, "items": inner(dict(value))}
    try:
        match kind.__module__.partition(".")[0]:
            case "pandas":
                return _write_pandas(value, inner, path)
            case "numpy":
                return _write_numpy(value, inner, path)
            case "plotly":
                return _write_figure(value, inner)
        return _write_scalar(value, path)
    except TypeError, ValueError, AssertionError, AttributeError, NotImplementedError:
        name = f"{kind.__module__}.{kind.__qualname__}"
        raise MessageError(f"{path} is a {name} that cannot be stored without loss") from None


def _without_secret(text: str, path: str) -> str:
    if redact(text) != text:
        raise MessageError(f"{redact(path)} contains a secret, and secrets are not saved")
    return text


def _write_scalar(value: Any, path: str) -> Any:
    kind = type(value)
    if value is UNDEFINED:
        return {MARK: "undefined"}
    if kind in _FROM_TEXT.values():
        return {MARK: kind.__name__, "text": str(value)}
    if isinstance(value, Path):
        return {MARK: "Path", "text": _without_secret(value.as_posix(), path)}
    if kind is datetime.timedelta:
        return typed_json.write(value)
    if kind in (bytes, bytearray, memoryview):
        _without_secret(bytes(value).decode("utf-8", "replace"), path)
        data = typed_json.write(bytes(value))
        return {MARK: "bytearray", "bytes": data} if kind is bytearray else data
    if kind in (float, datetime.datetime, datetime.date):
        return typed_json.write(value)
    if kind is datetime.time and (value.tzinfo is None or value.utcoffset() is not None):
        return typed_json.write(value)
    raise TypeError(kind)


def _write_numpy(value: Any, inner: Callable[..., Any], path: str) -> Any:
    import numpy

    if isinstance(value, numpy.str_ | numpy.bytes_):
        return inner(value.item())
    if type(value) is not numpy.ndarray and not isinstance(value, numpy.generic):
        raise TypeError(type(value))  # the format has no mask, for example
    if value.dtype.kind in "OSTU":
        items, dtype = inner(value.ravel().tolist()), value.dtype.kind
        dtype = dtype if dtype in "OT" else value.dtype.str
        return {MARK: "objects", "dtype": dtype, "shape": list(value.shape), "items": items}
    if value.dtype.names:
        inner(value.tolist())  # refuses secrets in its fields
    data = typed_json.write(value)
    if not isinstance(data, dict) or data.get(MARK) != "array":
        raise TypeError(f"{path} has the dtype {value.dtype}")
    return data


def _write_figure(figure: Any, inner: Callable[..., Any]) -> Any:
    """Take the parts one by one: a figure's own JSON has base64 in place of arrays."""
    parts = {
        "data": [trace.to_plotly_json() for trace in figure.data],
        "layout": figure.layout.to_plotly_json(),
        "frames": [frame.to_plotly_json() for frame in figure.frames],
    }
    return {MARK: "figure", "parts": inner(parts)}


def _write_pandas(value: Any, inner: Callable[..., Any], path: str) -> Any:
    import pandas

    kind = type(value)
    if value is pandas.NA or value is pandas.NaT:
        return {MARK: "NA" if value is pandas.NA else "NaT"}
    if kind is pandas.Timestamp:
        return {**typed_json.write(value), "unit": value.unit}
    if kind is pandas.Timedelta:
        return {MARK: "Timedelta", "parts": inner([value.to_timedelta64()])}
    if kind is pandas.Period:
        return {MARK: "Period", "ordinal": value.ordinal, "freq": value.freqstr}
    if kind is pandas.Interval:
        return {MARK: "Interval", "parts": inner([value.left, value.right, value.closed])}
    if isinstance(value, pandas.Index):
        return _write_index(value, inner)
    if kind is pandas.Series:
        data = {MARK: "Series", "name": inner(value.name), "values": _write_column(value, inner)}
    elif kind is pandas.DataFrame:
        columns = [
            _write_column(value.iloc[:, position], lambda item, n=name: inner(item, f"[{n!r}]"))
            for position, name in enumerate(value.columns)
        ]
        data = {MARK: "DataFrame", "columns": inner(value.columns), "values": columns}
    else:
        raise TypeError(f"{path} is a {kind}")
    data |= {"index": inner(value.index, ".index"), "attrs": inner(value.attrs, ".attrs")}
    # pandas has more column types than can be listed here, so each table is read back once
    restored = read(data)
    assert_same = pandas.testing.assert_series_equal if value.ndim == 1 else None
    (assert_same or pandas.testing.assert_frame_equal)(restored, value, check_exact=True)
    return data


def _write_index(index: Any, inner: Callable[..., Any]) -> Any:
    import pandas

    data: dict[str, Any] = {MARK: "Index", "names": inner(list(index.names))}
    if isinstance(index, pandas.RangeIndex):
        return data | {"range": [index.start, index.stop, index.step]}
    if isinstance(index, pandas.MultiIndex):
        return data | {"levels": inner(list(index.levels)), "codes": inner(list(index.codes))}
    values = _write_column(pandas.Series(index, dtype=index.dtype), inner)
    return data | {"values": values, "freq": getattr(index, "freqstr", None)}


def _write_column(series: Any, inner: Callable[..., Any]) -> dict[str, Any]:
    import pandas

    dtype = series.dtype
    if pandas.api.types.is_object_dtype(dtype):  # None, NaN and NA stay different
        return {"objects": inner(series.to_numpy())}
    if isinstance(dtype, pandas.CategoricalDtype):
        return {"category": inner([series.cat.codes.to_numpy(), dtype.categories, dtype.ordered])}
    if isinstance(dtype, pandas.ArrowDtype):
        parts, stream = to_arrow(series.reset_index(drop=True))
        return {"arrow": inner([parts, b"".join(stream)])}
    name, values = column_apart(series)
    if name == "string":
        name = f"string[{dtype.storage}]"
    return {"typed": inner([name, values])}


def read(data: Any) -> Any:
    """Return the value of what `write` returned.

    Raises:
        ImportError: The value belongs to a library that is not installed.
        Exception: The data is damaged; the type depends on the library that notices.
    """
    if isinstance(data, list):
        return [read(item) for item in data]
    if not isinstance(data, dict):
        return data
    kind = data.get(MARK)
    if kind is None:
        return {key: read(item) for key, item in data.items()}
    if kind in _SEQUENCES:
        return _SEQUENCES[kind](read(data["items"]))
    if kind in _READ_MAPPING:
        return _READ_MAPPING[kind](read(data["items"]))
    if kind in _FROM_TEXT:
        return _FROM_TEXT[kind](data["text"])
    match kind:
        case "float" | "bytes" | "date" | "time" | "datetime" | "timedelta" | "Path" | "array":
            return typed_json.read(data)
        case "undefined":
            return UNDEFINED
        case "defaultdict":
            return collections.defaultdict(_FACTORIES[data["factory"]], read(data["items"]))
        case "bytearray":
            return bytearray(base64.b64decode(data["bytes"]["data"]))
        case "objects":
            return _read_objects(data)
        case "figure":
            import plotly.graph_objects

            return plotly.graph_objects.Figure(read(data["parts"]))
    return _read_pandas(kind, data)


def _read_objects(data: dict[str, Any]) -> Any:
    import numpy

    items = read(data["items"])
    if data["dtype"] == "O":  # `numpy.array` would take nested lists for further dimensions
        return numpy.fromiter(items, object, len(items)).reshape(data["shape"])
    return numpy.array(items, dtype=data["dtype"]).reshape(data["shape"])


def _read_pandas(kind: str, data: dict[str, Any]) -> Any:
    import pandas

    table: Any
    match kind:
        case "NA" | "NaT":
            return getattr(pandas, kind)
        case "Timestamp":
            return typed_json.read(data).as_unit(data["unit"])
        case "Timedelta" | "Interval":
            return getattr(pandas, kind)(*read(data["parts"]))
        case "Period":
            return pandas.Period(ordinal=data["ordinal"], freq=data["freq"])
        case "Index":
            return _read_index(data)
        case "Series":
            table = _read_column(data["values"]).set_axis(read(data["index"]))
            table.name = read(data["name"])
        case "DataFrame":
            index = read(data["index"])
            columns = dict(enumerate(map(_read_column, data["values"])))
            table = pandas.DataFrame(columns, index=pandas.RangeIndex(len(index)))
            table.index, table.columns = index, read(data["columns"])
        case _:
            raise ValueError(f"unknown kind of value {kind!r}")
    table.attrs = read(data["attrs"])
    return table


def _read_index(data: dict[str, Any]) -> Any:
    import pandas

    index: Any
    if "range" in data:
        index = pandas.RangeIndex(*data["range"])
    elif "levels" in data:
        index = pandas.MultiIndex(read(data["levels"]), read(data["codes"]))
    else:
        values = _read_column(data["values"])
        index = pandas.Index(values, dtype=values.dtype, tupleize_cols=False)
        if data["freq"] and not isinstance(index, pandas.PeriodIndex):
            index = type(index)(index, freq=data["freq"])
    index.names = read(data["names"])
    return index


def _read_column(column: dict[str, Any]) -> Any:
    import pandas

    ((form, data),) = column.items()
    parts = read(data)
    match form:
        case "objects":
            return pandas.Series(parts, dtype=object)
        case "category":
            return pandas.Series(pandas.Categorical.from_codes(*parts))
        case "arrow":
            return from_arrow(parts[0], [parts[1]])
    return column_together(parts)
