"""Table views for the data panel's grid: windows of rows, sorting, search and statistics.

Cells travel as text, because JSON would round big integers and decimals and drop time zones. A
missing value is a list with its name, such as ``["NaN"]``, so it differs from the text "NaN".
Columns are addressed by position, because their names can repeat.

Sums and the edges of bars travel under a key that `vgd_server.viewers` removes, because a masked
cell could be derived from them.
"""

from __future__ import annotations

import numbers
import re
import threading
from collections.abc import Callable, Iterable, Sequence
from decimal import Decimal
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar, cast

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.security.recognition import is_secret_name
from vgd_kernel.toolkit.security.redaction import FOR_EDITORS, redact
from vgd_kernel.toolkit.values.deferred import Deferred, is_deferred
from vgd_kernel.toolkit.values.separators import NumberRole, has_separators
from vgd_kernel.toolkit.values.table_values import type_name

if TYPE_CHECKING:
    import pandas as pd

MAX_CELLS = 20_000
"""Cells in one answer."""

MAX_CELL_CHARS = 1_000
MAX_WHOLE_CHARS = 5_000_000
"""Characters in one answer whose cells are not shortened."""

TOP_VALUES = 8
MAX_TOP_VALUES = 1_000

_PAGE_ROWS = 10_000
_CACHE_S = 60.0
_MAX_CACHED = 12

_KINDS = {
    **dict.fromkeys(("integer", "floating", "mixed-integer-float", "decimal"), "number"),
    **dict.fromkeys(("datetime64", "datetime", "date"), "date"),
    **dict.fromkeys(("mixed", "mixed-integer"), "mixed"),
    "boolean": "boolean",
}
"""By what pandas infers; everything else is text."""

_AMOUNT = re.compile(r"\W{0,3}\d[\d.,]{0,20}[.,]\d{1,2}\W{0,3}|[$£€] ?\d[\d.,]{0,20}")
_NUMBER_CHARS = frozenset("0123456789+-.e infa<>")
_TIME_CHARS = frozenset("0123456789+-.: nat<>")
_MISSING = {"NoneType": "None", "NaTType": "NaT", "NAType": "<NA>", "_Undefined": ""}

T = TypeVar("T")

RoleOf = Callable[[str], NumberRole]
"""Returns the role of the column with a name."""


def unknown_role(name: str) -> NumberRole:
    return "unknown"


def is_table(value: Any) -> bool:
    """Return whether a value is a DataFrame, a Series, an Arrow or Polars table, or a row list."""
    if isinstance(value, list):
        ends = (*value[:20], *value[-20:])
        return bool(ends) and all(isinstance(row, dict) and row for row in ends)
    if is_deferred(value):
        return True
    library = type(value).__module__.partition(".")[0]
    if library in ("pyarrow", "polars"):
        return type(value).__name__ in ("Table", "RecordBatch", "DataFrame")
    return any(
        kind.__name__ in ("DataFrame", "Series") and kind.__module__.startswith("pandas")
        for kind in type(value).__mro__
    )


class _Cache:
    """Recent conversions and row orders; they expire, so that they keep no table alive."""

    def __init__(self) -> None:
        self._items: dict[tuple[Any, ...], tuple[Any, Any]] = {}
        self._timer: threading.Timer | None = None
        self._lock = threading.RLock()

    def get(self, table: Any, key: tuple[Any, ...], make: Callable[[], T]) -> T:
        key = (id(table), *key)
        with self._lock:  # requests for neighboring pages wait for one sort
            item = self._items.pop(key, None) or (table, make())
            self._items[key] = item
            while len(self._items) > _MAX_CACHED:
                del self._items[next(iter(self._items))]
            if self._timer is None:
                self._timer = threading.Timer(_CACHE_S, self._expire)
                self._timer.daemon = True
                self._timer.start()
        return cast(T, item[1])

    def _expire(self) -> None:
        with self._lock:
            self._items.clear()
            self._timer = None


_cache = _Cache()


class TableView:
    """Reads a value for which `is_table` holds. The methods are slow: call them in a thread."""

    def __init__(self, table: Any) -> None:
        """The table must not be modified."""
        self._table = table

    @property
    def _grid(self) -> _Grid:
        return _cache.get(self._table, ("grid",), partial(_Grid, self._table))

    def describe(self, role_of: RoleOf = unknown_role) -> dict[str, Any]:
        """Return the number of ``rows``, and the ``columns`` with name, type and kind."""
        grid = self._grid
        columns = [grid.column(position).to_json() for position in range(grid.width)]
        for position, column in enumerate(columns):
            if grid.column(position).has_separators(column["name"], role_of(column["name"])):
                column["has_separators"] = True
        return {"rows": len(grid.frame), "columns": columns}

    def rows(
        self,
        rows: range,
        columns: range,
        *,
        sort: int | None = None,
        descending: bool = False,
        search: str = "",
    ) -> dict[str, Any]:
        """Return the ``total`` of matching rows, and the ``labels`` and ``cells`` of a window.

        Raises:
            FlowError: The window is too large, or there is no such column to sort by.
        """
        _check_window(rows, columns)
        grid = self._grid
        order = self.order(sort=sort, descending=descending, search=search)
        window = list(order[rows.start : rows.stop])
        shown = range(columns.start, min(columns.stop, grid.width))
        cells = [grid.column(position).cells(window) for position in shown]
        return {
            "total": len(order),
            "labels": [str(label) for label in grid.labels.take(window)],
            "cells": [[column[row] for column in cells] for row in range(len(window))],
            **grid.secret_flag(shown),
        }

    def order(self, *, sort: int | None, descending: bool, search: str) -> Any:
        """Return the positions of the matching rows, in the order in which they are shown."""
        grid = self._grid
        order: Any = range(len(grid.frame))
        if sort is not None:
            sorting = partial(grid.column(sort).order, descending=descending)
            order = _cache.get(self._table, ("sort", sort, descending), sorting)
        if search:
            mask = _cache.get(self._table, ("search", search), partial(grid.matches, search))
            order = mask.nonzero()[0] if sort is None else order[mask[order]]
        return order

    def position(self, row: int, *, sort: int | None, descending: bool, search: str) -> int:
        """Return the position in the table of the row at a place in the sorted, searched grid.

        Raises:
            FlowError: The grid has no such row.
        """
        order = self.order(sort=sort, descending=descending, search=search)
        if not 0 <= row < len(order):
            raise FlowError(f"There is no row {row}: the grid has {len(order):,}.")
        return int(order[row])

    def cells(self, positions: list[int], column: int) -> list[str | list[str]]:
        """Return some cells of a column as `rows` does."""
        return self._grid.column(column).cells(positions)

    def whole_cells(self, rows: range, columns: range, **order: Any) -> dict[str, Any]:
        """Return the ``cells`` of a window as `rows` does, but without shortening any.

        Raises:
            FlowError: The window is too large.
        """
        _check_window(rows, columns)
        window = self.order(**order)[rows.start : rows.stop]
        grid = self._grid
        cells = [grid.column(position).whole_cells(list(window)) for position in columns]
        if sum(len(cell) for column in cells for cell in column) > MAX_WHOLE_CHARS:
            raise FlowError("These cells have too much text to copy. Select fewer of them.")
        by_row = [list(row) for row in zip(*cells, strict=True)]
        return {"cells": by_row} | grid.secret_flag(columns)

    def statistics(self, column: int, top: int = TOP_VALUES) -> dict[str, Any]:
        """Return the statistics of all rows of a column, with its ``top`` most frequent values.

        Raises:
            FlowError: There is no such column, or ``top`` is too large.
        """
        return self._grid.column(column).statistics(top) | self._grid.secret_flag([column])

    def sample(self) -> TableView:
        """Return the view of the rows that are cheap to read, which is all that are in memory."""
        return self

    def sum(self, rows: range, columns: Sequence[int], **order: Any) -> dict[str, Any]:
        """Return how many ``numbers`` some cells of the sorted, searched grid hold, and their sum.

        Raises:
            FlowError: There is no such row or column.
        """
        from vgd_kernel.services.inspection.column_figures import sum_of  # only a grid needs it

        if rows.start < 0:
            raise FlowError("Request cells from row 0 or later.")
        window = self.order(**order)[rows.start : rows.stop]
        total = sum_of(self._column(position).present_in(window) for position in columns)
        return {"numbers": total.numbers, FOR_EDITORS: {"sum": redact(total.text)}}

    def _column(self, position: int) -> _Column:
        return self._grid.column(position)


class DeferredView(TableView):
    """Reads a table that was never computed; only sorting and searching need all of it."""

    def __init__(self, table: Deferred) -> None:
        self._deferred = table

    def describe(self, role_of: RoleOf = unknown_role) -> dict[str, Any]:
        shape, rows = self.sample().describe(role_of), self._deferred.measure()[0]
        return shape | {"rows": rows} | ({"sample_rows": _PAGE_ROWS} if rows > _PAGE_ROWS else {})

    def sample(self) -> TableView:
        return TableView(self._slice(0, _PAGE_ROWS))

    def order(self, *, sort: int | None, descending: bool, search: str) -> Any:
        if sort is None and not search:
            return range(self._deferred.measure()[0])
        return self._whole().order(sort=sort, descending=descending, search=search)

    def _whole(self) -> TableView:
        return TableView(_cache.get(self._deferred, ("whole",), self._deferred.compute))

    def _slice(self, start: int, stop: int) -> pd.DataFrame:
        read = partial(self._deferred.slice, start, stop - start)
        return _cache.get(self._deferred, ("slice", start, stop), read)

    def rows(
        self,
        rows: range,
        columns: range,
        *,
        sort: int | None = None,
        descending: bool = False,
        search: str = "",
    ) -> dict[str, Any]:
        _check_window(rows, columns)
        if sort is not None or search:
            return self._whole().rows(
                rows, columns, sort=sort, descending=descending, search=search
            )
        start = rows.start - rows.start % _PAGE_ROWS
        page = TableView(self._slice(start, max(start, rows.stop + -rows.stop % _PAGE_ROWS)))
        window = page.rows(range(rows.start - start, rows.stop - start), columns)
        return window | {"total": self._deferred.measure()[0]}

    def whole_cells(self, rows: range, columns: range, **order: Any) -> dict[str, Any]:
        _check_window(rows, columns)
        if order["sort"] is not None or order["search"]:
            return self._whole().whole_cells(rows, columns, **order)
        page = TableView(self._deferred.slice(rows.start, len(rows)))
        return page.whole_cells(range(len(rows)), columns, **order)

    def statistics(self, column: int, top: int = TOP_VALUES) -> dict[str, Any]:
        return self._column(column).statistics(top) | self.sample()._grid.secret_flag([column])

    def _column(self, position: int) -> _Column:
        self.sample()._column(position)  # raises if there is none
        return _Grid(self._deferred.column(position)).column(0)


def _check_window(rows: range, columns: range) -> None:
    if rows.start < 0 or columns.start < 0 or len(rows) * max(1, len(columns)) > MAX_CELLS:
        raise FlowError(f"Request at most {MAX_CELLS:,} cells, from row and column 0 or later.")


class _Grid:
    """A table as a DataFrame, with its index levels as columns unless they are just row numbers."""

    def __init__(self, table: Any) -> None:
        import pandas as pd

        self.frame = _to_frame(table)
        index = self.frame.index
        is_numbering = index.names == [None] and index.dtype.kind in "iu"
        self._levels = 0 if is_numbering or index.empty else index.nlevels
        self.labels = index if is_numbering else pd.RangeIndex(len(index))
        self.width = self._levels + self.frame.shape[1]
        self._columns: dict[int, _Column] = {}

    def secret_flag(self, positions: Iterable[int]) -> dict[str, bool]:
        """Flag a response with cells under a secret's name, which viewers' masks cannot see."""
        names = (str(self.column(position).to_json()["name"]) for position in positions)
        return {"has_secret_column": True} if any(map(is_secret_name, names)) else {}

    def column(self, position: int) -> _Column:
        import pandas as pd

        if not 0 <= position < self.width:
            raise FlowError(f"There is no column {position}: the table has {self.width}.")
        if position not in self._columns:
            is_index = position < self._levels
            name: Any
            if is_index:
                level = self.frame.index.get_level_values(position)
                name, values = "index" if level.name is None else level.name, pd.Series(level)
            else:
                name = self.frame.columns[position - self._levels]
                values = self.frame.iloc[:, position - self._levels].reset_index(drop=True)
            self._columns[position] = _Column(name, values, is_index=is_index)
        return self._columns[position]

    def matches(self, search: str) -> Any:
        """Return, for each row, whether the text of a cell contains a text, in any case."""
        import numpy as np

        mask = np.zeros(len(self.frame), dtype=bool)
        for position in range(self.width):
            mask |= self.column(position).matches(search.casefold())
        return mask


class _Column:
    def __init__(self, name: Any, values: pd.Series[Any], *, is_index: bool) -> None:
        from pandas.api.types import infer_dtype

        self._name, self._values, self._is_index = name, values, is_index
        self._is_object = values.dtype == object
        self._inferred = infer_dtype(self._present() if self._is_object else values, skipna=True)
        self._kind = _KINDS.get(self._inferred, "text")
        self._is_days = False
        if str(values.dtype).startswith("datetime64") and values.dt.tz is None:
            moments = values.dropna()
            self._is_days = bool((moments == moments.dt.normalize()).all())

    def _present(self) -> pd.Series[Any]:
        return _without_missing(self._values)

    def present_in(self, rows: Any) -> pd.Series[Any]:
        """Return the values in a range or an array of rows, without the missing ones."""
        places = slice(rows.start, rows.stop) if isinstance(rows, range) else rows
        return _without_missing(self._values.iloc[places])

    def to_json(self) -> dict[str, Any]:
        parts = self._name if isinstance(self._name, tuple) else (self._name,)
        is_inferred = self._is_object and self._inferred != "empty"
        inferred = "mixed" if self._kind == "mixed" else self._inferred
        return {
            "name": redact(" / ".join(str(part) for part in parts if str(part))),
            "type": inferred if is_inferred else str(self._values.dtype),
            "type_name": type_name(self._present() if self._is_object else self._values),
            "has_amounts": self._kind == "text" and self._has_amounts(),
            "kind": self._kind,
            "is_index": self._is_index,
        }

    def has_separators(self, name: str, role: NumberRole) -> bool:
        if self._kind != "number":
            return False
        try:
            sizes = abs(_without_missing(self._values.head(_PAGE_ROWS)).to_numpy(dtype=float))
        except OverflowError:
            return False
        return has_separators(name, sizes, role, is_whole=bool((sizes.round() == sizes).all()))

    def _has_amounts(self) -> bool:
        """Return whether text is mostly like ``£4.10``, which steps sum despite a few bad cells."""
        sample = [value for value in self._values.head(50).tolist() if isinstance(value, str)]
        return 2 * sum(bool(_AMOUNT.fullmatch(text)) for text in sample) > len(sample)

    def _text(self, value: Any) -> str:
        if isinstance(value, str):
            text = redact(value)
            return f'"{text}"' if self._kind == "mixed" else text  # "1" is not 1
        text = redact(str(value))
        return text.removesuffix(" 00:00:00") if self._is_days else text

    def _cell(self, value: Any) -> str | list[str]:
        if (name := _missing_name(value)) is not None:
            return [name]
        return _shortened(self._text(value))

    def cells(self, rows: list[int]) -> list[str | list[str]]:
        return [self._cell(value) for value in _scalars(self._values.take(rows))]

    def whole_cells(self, rows: list[int]) -> list[str | list[str]]:
        return [
            self._text(value) if (name := _missing_name(value)) is None else [name]
            for value in _scalars(self._values.take(rows))
        ]

    def matches(self, search: str) -> Any:
        import numpy as np
        import pandas as pd

        if self._kind == "number":  # as the grid shows it
            search = re.sub(r"(?<=\d),(?=\d{3})", "", search)
        if self._values.dtype.kind in "iuf" and not _NUMBER_CHARS.issuperset(search):
            return False
        if self._values.dtype.kind == "M" and not _TIME_CHARS.issuperset(search):
            return False
        if str(self._values.dtype).startswith("datetime64"):
            return self._time_texts().str.contains(search, regex=False).to_numpy(bool)

        def test(values: Iterable[Any]) -> Any:
            texts = (self._text(v) if (n := _missing_name(v)) is None else n for v in values)
            return np.fromiter((search in text.casefold() for text in texts), dtype=bool)

        if self._is_object or self._kind == "mixed":  # 1, 1.0 and True would count as one value
            return test(_scalars(self._values))
        try:
            codes, distinct = pd.factorize(self._values, use_na_sentinel=False)
        except TypeError, NotImplementedError:  # lists in an Arrow column
            return test(_scalars(self._values))
        return test(_scalars(pd.Series(distinct)))[codes]

    def _time_texts(self) -> pd.Series[str]:
        """Return the cells in lowercase, without the cost of a Timestamp for each."""
        import pandas as pd

        values = self._values.reset_index(drop=True)
        local = values.dt.tz_localize(None)
        if self._is_days:
            texts = pd.Series(local.to_numpy().astype("datetime64[D]").astype(str))
        else:
            texts = pd.Series(local.to_numpy().astype(str)).str.replace("T", " ")
            for pattern, replacement in ((r"\.0+$", ""), (r"(\.\d{6})000$", r"\1")):
                texts = texts.str.replace(pattern, replacement, regex=True)
            if values.dt.unit == "ms":
                texts = texts.mask(local.dt.microsecond > 0, texts + "000")
        if values.dt.tz is not None:
            offsets = local - values.dt.tz_convert(None)
            for row, offset in offsets.dropna().drop_duplicates().items():
                suffix = str(values.loc[[row]].item()).removeprefix(str(local.loc[[row]].item()))
                texts = texts.mask(offsets == offset, texts + suffix)
        return texts.mask(values.isna(), "nat")

    def order(self, *, descending: bool) -> Any:
        """Return the positions of the rows in order: stable, with missing values last."""
        import numpy as np

        present = self._present()
        if self._kind == "text" and 2 * _parsed(present.head(50)).count() > len(present.head(50)):
            present = _parsed(present).dropna()  # bad cells have kept a column of numbers text
        try:
            ordered = present.sort_values(ascending=not descending, kind="stable").index.to_numpy()
        except TypeError, ValueError, NotImplementedError:  # values that do not compare
            keys = [
                (0, value) if isinstance(value, (numbers.Real, Decimal)) else (1, self._text(value))
                for value in _scalars(present)
            ]
            places = sorted(range(len(keys)), key=keys.__getitem__, reverse=descending)
            ordered = present.index.to_numpy()[places]
        return np.concatenate([ordered, self._values.index.difference(present.index).to_numpy()])

    def statistics(self, top_count: int) -> dict[str, Any]:
        if not 0 <= top_count <= MAX_TOP_VALUES:
            raise FlowError(f"Request from 0 to {MAX_TOP_VALUES:,} of the most frequent values.")
        present = self._present()
        is_counted_as_text = self._is_object and self._kind != "number"
        try:
            counts = (present.map(self._text) if is_counted_as_text else present).value_counts()
        except TypeError, NotImplementedError:  # lists in an Arrow column
            counts = present.astype(object).map(self._text).value_counts()
        counts = counts[counts > 0]  # a category can be unused
        top = counts.head(top_count)
        label = str if is_counted_as_text else self._text
        result: dict[str, Any] = {
            "count": len(present),
            "missing": len(self._values) - len(present),
            "distinct": len(counts),
            "top": [
                [_shortened(label(value)), int(count)]
                for value, count in zip(_scalars(top.index), top, strict=True)
            ],
        }
        if self._inferred in ("string", "categorical") and (blank := int((present == "").sum())):
            result["blank"] = blank  # the grid counts these as empty, as steps do
        if self._kind in ("number", "date") and len(present):
            try:
                result |= {"min": self._text(present.min()), "max": self._text(present.max())}
            except TypeError:  # times with and without a zone
                return result
            result |= _figures(present, is_number=self._kind == "number")
        return result


def _without_missing(values: pd.Series[Any]) -> pd.Series[Any]:
    if values.dtype != object:
        return values.dropna()
    return values[[_missing_name(value) is None for value in values.to_numpy()]]


def _shortened(text: str) -> str:
    if len(text) <= MAX_CELL_CHARS:
        return text
    return f"{text[:MAX_CELL_CHARS]}… ({len(text):,} characters)"


def _figures(present: pd.Series[Any], *, is_number: bool) -> dict[str, Any]:
    """Return the histogram of numbers or dates, and the sum and the averages of numbers."""
    from vgd_kernel.services.inspection import column_figures  # only a grid needs it

    histogram = column_figures.number_histogram if is_number else column_figures.date_histogram
    counts, edges = histogram(present)
    exact: dict[str, Any] = {"edges": [redact(edge) for edge in edges]}
    if is_number:
        exact["sum"] = redact(column_figures.sum_of([present]).text)
    return {"histogram": counts, FOR_EDITORS: exact} | (_distribution(present) if is_number else {})


def _parsed(values: pd.Series[Any]) -> pd.Series[Any]:
    """Return the numbers in texts such as ``4.10``, ``£1,204.10`` or ``4,10 €``; else NaN."""
    import pandas as pd

    texts = values.astype(str).str.replace(r"[$£€%\s]", "", regex=True)
    if texts.str.contains(r",\d\d?$").sum() > texts.str.contains(r"\.\d\d?$").sum():
        texts = texts.str.replace(".", "").str.replace(",", ".")
    return pd.to_numeric(texts.str.replace(",", ""), errors="coerce")


def _distribution(present: pd.Series[Any]) -> dict[str, Any]:
    """Return mean, median and standard deviation, computed in floating point."""
    import numpy as np

    try:
        floats = present.to_numpy(dtype=float)
    except OverflowError:
        return {}
    with np.errstate(all="ignore"):
        result: dict[str, Any] = {
            "mean": f"{floats.mean():.10g}",
            "median": f"{np.median(floats):.10g}",
        }
        if len(floats) > 1:
            result["std"] = f"{(floats - floats[0]).std(ddof=1):.10g}"
    return result


def _scalars(values: Any) -> Iterable[Any]:
    """Iterate over a Series or an Index without widening: a float32 0.1 stays 0.1."""
    is_narrow = values.dtype.kind == "f" and values.dtype.itemsize < 8
    return cast("Iterable[Any]", values.array if is_narrow or values.hasnans else values.tolist())


def _missing_name(value: Any) -> str | None:
    if isinstance(value, (str, int)):
        return None
    if isinstance(value, Decimal):
        return "NaN" if value.is_nan() else None
    if isinstance(value, (float, numbers.Real)):
        return "NaN" if value != value else None  # also of NumPy's floats
    return _MISSING.get(type(value).__name__)


def _to_frame(table: Any) -> pd.DataFrame:
    import pandas as pd

    if isinstance(table, list):  # as objects: pandas would turn integers beside None into floats
        rows = [row if isinstance(row, dict) else {"(value)": row} for row in table]
        names = list(dict.fromkeys(name for row in rows for name in row))
        columns = (pd.Series([row.get(n, UNDEFINED) for row in rows], dtype=object) for n in names)
        return pd.concat(columns, axis=1).set_axis(pd.Index(names, tupleize_cols=False), axis=1)
    if isinstance(table, pd.Series):
        return table.to_frame("value" if table.name is None else table.name)
    if isinstance(table, pd.DataFrame):
        return table
    arrow = table.to_arrow() if hasattr(table, "to_arrow") else table
    return cast("pd.DataFrame", arrow.to_pandas(types_mapper=pd.ArrowDtype))
