"""Holds a file's raw cells in Arrow arrays before type inference, and makes column names unique."""

import datetime
from collections import Counter
from collections.abc import Container, Sequence
from dataclasses import field
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.script_writing import duration_text

TEXT = pa.large_string()
"""The type in which pandas stores strings, so that they are not copied."""

_KINDS = {
    int: "number", float: "number", bool: "boolean", datetime.date: "date",
    datetime.datetime: "date", datetime.timedelta: "duration",
}  # fmt: skip


@dataclass(slots=True)
class Column:
    """A column whose cells are each a string, a natively typed value, or null in both arrays.

    Attributes:
        name: Unique in its table.
        texts: The strings; None if there are none.
        values: Numbers, dates or booleans; None if there are none.
        is_text: False if the source declares another type for its strings, such as DATE.
        objects: The original cells, if they are nested, mixed, or must be preserved as text.
        has_times: Some of its strings were times of day.
        times: The cells as times of day, if it has nothing else.
        has_long_integers: Its numbers are among the strings, because one has too many digits.
    """

    name: str
    texts: Any = None
    values: Any = None
    objects: Sequence[Any] | None = None
    is_text: bool = True
    has_times: bool = False
    times: Any = None
    has_long_integers: bool = False


@dataclass(slots=True)
class Cells:
    """A table without its header and footer.

    Attributes:
        columns: In file order.
        rows: The line at which each row starts in the file, or its number in the sheet.
        decimal: The decimal separator assumed for ambiguous numbers; empty if unknown.
        total: The number and cells of a withheld last row. It is a total if it adds up, and data
            otherwise.
        categories: The labels such as "Total" of the rows that stay as data, with a warning.
        merged: By column, the rows that repeat a number because its cell spans several rows.
        spreadsheet_rows: The row numbers in a spreadsheet, if cells have line breaks.
    """

    columns: list[Column]
    rows: Sequence[int]
    decimal: str = ""
    total: tuple[int, Sequence[Any]] | None = None
    categories: Container[str] = ()
    merged: dict[str, set[int]] = field(default_factory=dict)
    spreadsheet_rows: Sequence[int] = ()


def column_of(name: str, cells: Sequence[Any], *, is_exact: bool = False) -> Column:
    """Build a column from Python values; the most common nonstring type is preserved.

    Args:
        cells: An empty string or None is an empty cell.
        is_exact: The format has types, so its strings are preserved verbatim.
    """
    counts = Counter(map(type, cells))
    if counts.keys() & {list, dict, bytes}:
        return Column(name, objects=cells)
    if datetime.time in counts:
        cells, counts = _align_times(cells, counts)
    kinds = Counter[str]()
    for each in counts.keys() & _KINDS.keys():
        kinds[_KINDS[each]] += counts[each]
    column = Column(name, objects=cells if is_exact or len(kinds) > 1 else None)
    column.has_times = datetime.time in counts
    if column.has_times and all(type(x) is datetime.time or x in ("", None) for x in cells):
        column.times = pa.chunked_array([pa.array([x or None for x in cells], pa.time64("us"))])
    own: set[type] = set()
    if kinds:
        own = {each for each, kind in _KINDS.items() if kind == kinds.most_common(1)[0][0]}
        is_uniform = counts.keys() <= own
        try:
            values = cells if is_uniform else [x if type(x) in own else None for x in cells]
            column.values = _array(values, has_days=datetime.date in own & counts.keys())
        except OverflowError, pa.ArrowInvalid:  # too many digits for a number
            column.has_long_integers, own = int in own, set()
    if counts.keys() - own - {type(None)} or not kinds:
        if counts.keys() == {str}:
            texts = [cell or None for cell in cells]
        else:
            texts = [None if type(cell) in own else text_of(cell) or None for cell in cells]
        _set_texts(column, texts)
    return column


def _align_times(
    cells: Sequence[Any], counts: Counter[type]
) -> tuple[Sequence[Any], Counter[type]]:
    """Reconcile times of day with the dates or durations among them, and recount the types."""
    if counts.keys() & {datetime.date, datetime.datetime}:
        cells = with_late_times(cells)
        counts = Counter(map(type, cells))
    if datetime.timedelta in counts and datetime.time in counts:  # formatted as [h]:mm and h:mm
        cells = [_since_midnight(cell) if type(cell) is datetime.time else cell for cell in cells]
        counts = Counter(map(type, cells))
    return cells, counts


def _set_texts(column: Column, texts: list[Any]) -> None:
    """Give a column its strings, replacing the characters that UTF-8 cannot encode."""
    try:
        column.texts = pa.chunked_array([pa.array(texts, TEXT)])
    except UnicodeEncodeError:  # a lone surrogate, which JSON allows
        whole = [text and text.encode(errors="replace").decode() for text in texts]
        column.texts, column.objects = pa.chunked_array([pa.array(whole, TEXT)]), None


def with_late_times(cells: Sequence[Any]) -> Sequence[Any]:
    """Spell out 24:00 and later among times of day; Excel stores them as days in January 1900."""

    def spelled(cell: Any) -> Any:
        if not isinstance(cell, datetime.date) or (cell.year, cell.month) != (1900, 1):
            return cell
        time = cell.time() if isinstance(cell, datetime.datetime) else datetime.time()
        return duration_text(datetime.timedelta(cell.day) + _since_midnight(time))

    return list(map(spelled, cells)) if datetime.time in map(type, cells) else cells


def _since_midnight(time: datetime.time) -> datetime.timedelta:
    day = datetime.date.min
    return datetime.datetime.combine(day, time) - datetime.datetime.combine(day, datetime.time())


def _array(values: Sequence[Any], *, has_days: bool) -> Any:
    if has_days:
        midnight = datetime.time()
        values = [
            datetime.datetime.combine(value, midnight) if type(value) is datetime.date else value
            for value in values
        ]
    array = pa.array(values, from_pandas=True)
    return pa.chunked_array([array.cast(pa.float64()) if array.type == pa.null() else array])


def text_of(cell: Any) -> str:
    """Return a cell as a spreadsheet shows it: ``2024``, not ``2024.0``."""
    if type(cell) is str:
        return cell
    if isinstance(cell, datetime.timedelta):
        return duration_text(cell)
    if isinstance(cell, float) and cell.is_integer() and abs(cell) < 1e16:
        return str(int(cell))
    return "" if cell is None else str(cell).removesuffix(" 00:00:00")


def all_texts(column: Column) -> Any:
    """Return a column's cells as strings, including the typed values."""
    if column.values is None:
        return column.texts
    own = pa.array([text_of(value) or None for value in column.values.to_pylist()], TEXT)
    return pa.chunked_array([own]) if column.texts is None else pc.coalesce(column.texts, own)


def unique_names(names: Sequence[str]) -> list[str]:
    """Return a name for each column: ``column 3`` for none, ``price 2`` for the second price."""
    names = [name.encode(errors="replace").decode() for name in names]  # lone surrogates
    taken = dict.fromkeys(names, 0)
    result = []
    for at, name in enumerate(names, 1):
        base = unique = name or f"column {at}"
        while (unique in taken and unique != name) or taken.get(unique):
            taken[base] = max(taken.get(base, 0), 1) + 1
            unique = f"{base} {taken[base]}"
        taken[unique] = max(taken.get(unique, 0), 1)
        result.append(unique)
    return result
