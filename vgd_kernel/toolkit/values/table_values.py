"""Converts NumPy and pandas values to native Python values.

It also turns a table's row labels into columns, names column types, and warns about Arrow values
that JSON cannot hold.

Such scalars easily end up in messages: ``table["price"].mean()`` is a ``np.float64``, a count a
``np.int64``, a day a ``Timestamp``. JavaScript's rules must treat them as numbers and dates, and a
table as a list of rows.
"""

import datetime
import math
import operator
import re
from collections.abc import Iterator
from typing import Any, Literal

_AS_UTC = (
    'The times in "{}" have no zone, so the rows have them as UTC. If they are local times, first '
    'set their zone with "dates and text".'
)
_NO_NANOSECONDS = 'The times in "{}" lose their nanoseconds in rows. Convert them to text first.'
_NO_TYPE = 'Column "{}" is {}, which rows do not record, so a table made of them gets another type.'


def native_value(value: Any, *, zone: datetime.tzinfo | None = datetime.UTC) -> Any:
    """Return a NumPy or pandas scalar as a Python value, and any other value unchanged.

    Args:
        value: Any value. ``NaT`` and ``NA`` become None.
        zone: The zone of naive timestamps. pandas also assumes UTC.
    """
    home = type(value).__module__.partition(".")[0]
    own = value
    if home == "numpy" and getattr(value, "shape", None) == () and hasattr(value, "item"):
        own = (value.astype("datetime64[us]") if value.dtype.kind == "M" else value).item()
    elif home == "pandas":
        match type(value).__name__:
            case "Timestamp":
                own = value.to_pydatetime(warn=False)
            case "NaTType" | "NAType":
                own = None
    if own is not value and isinstance(own, datetime.datetime) and own.tzinfo is None:
        return own.replace(tzinfo=zone)
    return own


def native_rows(value: Any) -> Any:
    """Return a DataFrame as a list of rows, and any other value unchanged.

    Rows are dicts with string keys. A named index becomes a column, and NaN becomes None.
    """
    if not hasattr(value, "itertuples"):
        return value
    if any(name is not None for name in value.index.names):
        value = value.reset_index()
    columns = [str(name) for name in value.columns]
    return [
        dict(zip(columns, map(native_cell, row), strict=True))
        for row in value.itertuples(index=False, name=None)
    ]


def row_losses(value: Any, reported: set[str]) -> Iterator[tuple[str, Literal["info", "warn"]]]:
    """Yield a log line and its level for each change by `native_rows` that is not yet reported."""
    if not hasattr(value, "itertuples"):
        return
    levels = (value.index.get_level_values(at) for at, x in enumerate(value.index.names) if x)
    for name, column in (*((x.name, x.to_series()) for x in levels), *value.items()):
        kind = str(column.dtype)
        is_naive = re.fullmatch(r"datetime64\[\w+\]", kind)
        changes = {
            _AS_UTC: is_naive and not column.dt.normalize().equals(column),
            _NO_NANOSECONDS: kind.startswith("datetime64[ns") and column.dt.nanosecond.any(),
            _NO_TYPE: re.match(r"(?i)uint|(int|float)(8|16|32)|category|\w+64\[m?s", kind),
        }
        for template, applies in changes.items():
            if applies and (text := template.format(name, kind)) not in reported:
                reported.add(text)
                yield text, "info" if template is _NO_TYPE else "warn"


def labeled_table(value: Any, *, keeps_numbers: bool = False) -> Any:
    """Return a Series or DataFrame that has row labels as a DataFrame with columns for them.

    Other values are unchanged, except that a repeated column name gets a suffix.

    Args:
        keeps_numbers: An unnamed index of integers counts as labels, unless it is 0, 1, 2, ….
    """
    if not hasattr(type(value), "reset_index"):
        return value
    index = value.index
    is_numbered = index.dtype.kind in "iu" and index.name is None
    if not is_numbered or (keeps_numbers and list(index) != list(range(len(index)))):
        if value.ndim == 1:
            value = value.to_frame("value" if value.name is None else value.name)
        value = value.reset_index(allow_duplicates=True)
    if value.ndim == 2 and (texts := value.columns.map(str)).has_duplicates:
        repeats = enumerate(zip(value.columns, texts.duplicated(), strict=True))
        names = [f"{name}.{at}" if is_repeat else name for at, (name, is_repeat) in repeats]
        value = value.set_axis(names, axis=1)
    return value


def with_row_labels(value: Any, depth: int = 4) -> Any:
    """Apply `labeled_table` to a value, and to those in its dicts and lists down to a depth.

    The result is the value itself if it has no row labels.
    """
    if not depth or not isinstance(value, dict | list):
        return labeled_table(value)
    items = value.values() if isinstance(value, dict) else value
    labeled = [with_row_labels(item, depth - 1) for item in items]
    if all(map(operator.is_, labeled, items)):
        return value
    return dict(zip(value, labeled, strict=True)) if isinstance(value, dict) else labeled


def named_row(value: Any) -> Any:
    """Return a ``sqlite3.Row`` or NumPy record as a dict, and a record array as a list."""
    if type(value).__module__.startswith("numpy") and getattr(
        getattr(value, "dtype", None), "names", None
    ):
        return (
            dict(zip(value.dtype.names, value[()], strict=True)) if value.ndim == 0 else list(value)
        )
    if not any(
        (kind.__module__, kind.__name__) == ("sqlite3", "Row") for kind in type(value).__mro__
    ):
        return value
    row: dict[str, Any] = {}
    for at, name in enumerate(value.keys()):
        row[f"{name}.{at}" if name in row else name] = value[at]
    return row


def spelled_number(value: Any) -> Any:
    """Return an infinity as text and NaN as None, since JSON has neither; else the value."""
    if not isinstance(value, float) or math.isfinite(value):
        return value
    if math.isnan(value):
        return None
    return "Infinity" if value > 0 else "-Infinity"


def native_list(value: Any) -> Any:
    """Return a DataFrame as rows, a column or an array as a list, every other value as it is."""
    rows = native_rows(value)
    return value.tolist() if rows is value and hasattr(value, "tolist") else rows


def native_cell(value: Any) -> Any:
    """Return the value of a cell; a missing number is None."""
    own = native_value(value)
    if isinstance(own, datetime.datetime) and own.tzinfo is None:
        return own.replace(tzinfo=datetime.UTC)
    return None if isinstance(own, float) and math.isnan(own) else own


_TYPE_NAMES = {
    **dict.fromkeys(("integer", "floating", "mixed-integer-float", "decimal"), "number"),
    **dict.fromkeys(("datetime64", "datetime", "date"), "date"),
    **dict.fromkeys(("timedelta64", "timedelta"), "duration"),
    "boolean": "boolean",
    "time": "time",
    **dict.fromkeys(("struct", "map", "dict"), "object"),
    **dict.fromkeys(("list", "large_list", "fixed_size_list", "ndarray"), "list"),
}


def json_losses(name: Any, array: Any) -> list[str]:
    """Return warnings about the parts of a nested Arrow array that JSON cannot hold."""
    parts, forms = list(getattr(array, "chunks", [array])) if array.type.num_fields else [], []
    for part in parts:
        if (kind := str(part.type)).startswith(("struct", "map")):
            parts += part.flatten() if kind.startswith("struct") else [part.values]
            if kind.startswith("map"):
                forms.append("maps as lists of pairs")
        elif part.type.num_fields:
            parts.append(part.flatten())
        elif kind in ("float", "double") and not all(map(math.isfinite, part.drop_null().tolist())):
            forms.append("no numbers for NaN or infinity")
        elif not re.match(r"null|bool|u?int|double|dict|\w*(float|string)", kind):
            forms.append(f"{kind} as text")
    if not forms:
        return []
    lost = " and ".join(dict.fromkeys(forms))
    return [f'Column "{name}" was written as JSON, with {lost}. Parquet keeps them.']


def type_name(column: Any) -> str:
    """Return the type of a pandas column as forms, the data panel and messages name it."""
    from pandas.api.types import infer_dtype

    kind = infer_dtype(getattr(column.dtype, "categories", column))
    classes = {type(cell).__name__ for cell in column.head(100)} if kind == "mixed" else set()
    own = classes.pop() if len(classes) == 1 else str(column.dtype)
    return _TYPE_NAMES.get(own.partition("<")[0]) or _TYPE_NAMES.get(kind, "text")
