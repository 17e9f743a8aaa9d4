"""The functions of the ``list`` namespace, for columns of Arrow's lists or of Python's."""

import re
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.arithmetic import as_floats, float_math
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow
from vgd_kernel.features.tables.pandas_helpers.gaps import allow_gaps
from vgd_kernel.features.tables.pandas_helpers.summaries import add_up, group_means


def holds_lists(values: Any) -> bool:
    """Return whether each cell of a column is a list or empty."""
    if values.dtype != object:
        return bool(re.match(r"\w*list<", values.dtype.name))
    return all(isinstance(cell, list | tuple | np.ndarray) for cell in values.dropna())


def _list_parts(lists: Any) -> tuple[Any, Any]:
    """Return the items of all lists as one Arrow array, and the length of each list."""
    import pyarrow as pa

    if lists.dtype == object and not lists.count():
        return pa.array([], pa.large_string()), np.zeros(len(lists), "int64")
    array = pa.chunked_array(pa.array(lists, from_pandas=True)).combine_chunks()
    return array.flatten(), array.value_lengths().fill_null(0).to_numpy().astype("int64")


def _arrow_column(array: Any, index: Any) -> Any:
    import pyarrow as pa

    column = allow_gaps(from_arrow(pa.table({"": array}))[""]).set_axis(index)
    return column.astype("str") if str(array.type).endswith("string") else column


def list_length(lists: Any) -> Any:
    """Return the number of items."""
    return pd.Series(_list_parts(lists)[1], lists.index, "Int64").mask(lists.isna())


def list_item(lists: Any, position: Any) -> Any:
    """Return the item at a position, which counts from the end if it is negative."""
    import pyarrow as pa

    items, lengths = _list_parts(lists)
    positions = pd.Series(position, lists.index).to_numpy("float64", na_value=np.nan)
    positions = np.where(positions < 0, positions + lengths, positions)
    exists = (positions >= 0) & (positions < lengths)
    starts = lengths.cumsum() - lengths
    places = np.where(exists, starts + positions, 0).astype("int64")
    return _arrow_column(items.take(pa.array(places, mask=~exists)), lists.index)


def split_columns(table: Any, texts: Any, separator: str, names: list[str]) -> Any:
    """Add a column for each trimmed part of some strings. The last one gets all that remains."""
    import pyarrow as pa
    from pyarrow import compute

    strings = pa.array(texts.astype("str"), from_pandas=True).cast(pa.large_string())
    if separator:
        parts = compute.split_pattern(strings, separator, max_splits=len(names) - 1)
    else:
        strings = compute.utf8_trim_whitespace(strings)
        parts = compute.utf8_split_whitespace(strings, max_splits=len(names) - 1)
    lists = pd.Series(pd.arrays.ArrowExtensionArray(parts), table.index)
    return table.assign(**{name: list_item(lists, at).str.strip() for at, name in enumerate(names)})


def lacks_item(lists: Any, position: Any) -> Any:
    """Test whether lists are too short for a position."""
    positions = pd.Series(position, lists.index).astype("float64")
    is_short = list_length(lists) < np.maximum(positions + 1, -positions)
    return is_short.fillna(False).astype(bool)


def list_contains(lists: Any, item: Any) -> Any:
    """Test whether lists have an item, which may be an empty one."""
    items, lengths = _list_parts(lists)
    rows = _item_rows(lengths)
    own = _arrow_column(items, pd.RangeIndex(len(items)))
    sought = pd.Series(item, lists.index).take(rows).reset_index(drop=True)
    is_equal = ((own == sought) | (own.isna() & sought.isna())).to_numpy(bool, na_value=False)
    counts = np.bincount(rows[is_equal], minlength=len(lists))
    return pd.Series(counts > 0, lists.index, "boolean").mask(lists.isna())


def join_list(lists: Any, separator: Any) -> Any:
    """Join the items that are not empty into one string."""
    import pyarrow as pa
    from pyarrow import compute

    items, lengths = _list_parts(lists)
    filled_before = np.append(0, np.array(items.is_valid()).cumsum())
    offsets = filled_before[np.append(0, lengths.cumsum())]
    texts = pa.LargeListArray.from_arrays(offsets, items.drop_null().cast(pa.large_string()))
    separators = pa.array(pd.Series(separator, lists.index).astype("str")).cast(pa.large_string())
    return _arrow_column(compute.binary_join(texts, separators), lists.index).mask(lists.isna())


def _item_rows(lengths: Any) -> Any:
    """Return the position of each item's list."""
    return np.repeat(np.arange(len(lengths)), lengths)


def _with_items(lists: Any, items: Any, rows: Any) -> Any:
    """Return lists with other items; ``rows`` is the ascending position of each item's list."""
    import pyarrow as pa

    offsets = np.append(0, np.bincount(rows, minlength=len(lists)).cumsum())
    array = pa.LargeListArray.from_arrays(offsets, items, mask=pa.array(lists.isna().to_numpy()))
    if lists.dtype.name.startswith("list<"):
        array = array.cast(lists.dtype.pyarrow_dtype)
    return pd.Series(pd.arrays.ArrowExtensionArray(array), lists.index)


def sort_list(lists: Any, descending: bool, nulls_last: bool) -> Any:
    """Sort the items of each list; text by its code points."""
    import pyarrow as pa
    from pyarrow import compute

    items, lengths = _list_parts(lists)
    rows = _item_rows(lengths)
    is_late = items.is_null() if nulls_last else items.is_valid()
    keys = pa.table({"row": rows, "is_late": is_late, "item": items})
    direction = "descending" if descending else "ascending"
    order = [("row", "ascending"), ("is_late", "ascending"), ("item", direction)]
    return _with_items(lists, items.take(compute.sort_indices(keys, sort_keys=order)), rows)


def distinct_list(lists: Any) -> Any:
    """Keep the first of each list's equal items."""
    items, lengths = _list_parts(lists)
    rows = _item_rows(lengths)
    codes = items.dictionary_encode().indices.fill_null(-1).to_numpy()
    is_first = ~pd.DataFrame({"row": rows, "item": codes}).duplicated().to_numpy()
    return _with_items(lists, items.filter(is_first), rows[is_first])


def slice_list(lists: Any, offset: int, length: int | None) -> Any:
    """Keep the items from an offset, which counts from the end if it is negative."""
    items, lengths = _list_parts(lists)
    rows = _item_rows(lengths)
    origins = lengths.cumsum() - (0 if offset < 0 else lengths)
    positions = np.arange(len(items)) - origins[rows]
    is_inside = positions >= offset
    if length is not None:
        is_inside &= positions < offset + length
    return _with_items(lists, items.filter(is_inside), rows[is_inside])


def list_summary(lists: Any, function: str) -> Any:
    """Return the ``sum``, ``mean`` or ``median`` of each list of numbers."""
    items, lengths = _list_parts(lists)
    numbers = _arrow_column(items, pd.RangeIndex(len(items)))
    groups: Any = pd.Categorical.from_codes(_item_rows(lengths), pd.RangeIndex(len(lists)))
    if function == "sum":
        cells = add_up(numbers, groups)
    elif function == "mean":
        cells = group_means(numbers, groups)
    else:
        medians = pd.Series(as_floats(numbers)).groupby(groups, observed=False).median()
        cells = float_math(medians, "*", 1)
    return allow_gaps(cells).set_axis(lists.index).mask(lists.isna())


__all__ = (
    "distinct_list",
    "holds_lists",
    "join_list",
    "lacks_item",
    "list_contains",
    "list_item",
    "list_length",
    "list_summary",
    "slice_list",
    "sort_list",
    "split_columns",
)
