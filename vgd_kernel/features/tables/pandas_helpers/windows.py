"""Window functions: a value for each row from the other rows of its group.

`over_rows` puts the rows in order, and applies one of the functions that take ``values`` and
``groups``. These can rely on the rows of each group being together.
"""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.arithmetic import as_floats, clean_sum, float_math
from vgd_kernel.features.tables.pandas_helpers.gaps import allow_gaps
from vgd_kernel.features.tables.pandas_helpers.summaries import (
    add_up,
    group_numbers,
    group_summary,
)
from vgd_kernel.features.tables.pandas_helpers.times import day_spans


def window_groups(count: int, by: Any) -> Any:
    """Return the number of each row's group, for a list of key columns."""
    if not by:
        return np.zeros(count, "int64")
    return group_numbers(pd.DataFrame({at: key.array for at, key in enumerate(by)}))


def expect_matches(values: Any, by: Any, lacks_match: Any) -> None:
    """Stop if a group has nothing to add up, because a join found no match for its rows."""
    has_values = values.notna().groupby(window_groups(len(values), by)).transform("any")
    if count := (lacks_match.reindex(values.index, fill_value=False) & ~has_values).sum():
        raise ValueError(
            f"A sum is 0 only because rows have no match in a join ({count:,} of them). Check its "
            "keys and tables. To count these rows as 0, add fill_null(0) and export again."
        )


def window_keys(count: int, by: Any, order: Any, nulls_last: bool) -> Any:
    """Return each row's group (column 0) and sort keys, in order, with its position as index."""
    keys: Any = pd.DataFrame({0: window_groups(count, by)})
    if not by and not order:
        return keys
    if not order:  # NumPy sorts short integers by radix
        groups = keys[0].to_numpy()
        short = groups.astype(np.min_scalar_type(groups.max(initial=0)))
        return keys.take(np.argsort(short, kind="stable"))
    for at, (column, _) in enumerate(order, 1):
        keys[at] = column.array
    ascending = [True, *(ascends for _, ascends in order)]
    place = "last" if nulls_last else "first"
    return keys.sort_values(list(keys), ascending=ascending, kind="stable", na_position=place)


def over_rows(
    values: Any,
    apply: Any,
    by: Any = (),
    order: Any = (),
    nulls_last: bool = False,
    reverse: bool = False,
    **options: Any,
) -> Any:
    """Apply a window function to each group; by has columns, and order (column, ascending)."""
    if not (by or order or reverse):
        cells, groups = values.reset_index(drop=True), window_groups(len(values), by)
        return apply(cells, groups, **options).set_axis(values.index)
    keys = window_keys(len(values), by, order, nulls_last)
    keys = keys[::-1] if reverse else keys
    cells = values.take(keys.index).reset_index(drop=True)
    result = apply(cells, keys[0].to_numpy(), **options)
    places = np.empty(len(keys), "int64")
    places[keys.index] = np.arange(len(keys))
    return result.take(places).set_axis(values.index)


def summary_by_row(
    values: Any,
    function: str,
    *arguments: Any,
    by: Any = (),
    order: Any = (),
    nulls_last: bool = False,
) -> Any:
    """Return the aggregate of each row's group; see `summarize_groups` and `over_rows`."""
    groups = window_groups(len(values), by)
    table = pd.DataFrame({"group": groups, "values": values.array})
    if arguments and isinstance(arguments[0], pd.Series):
        table["other"], arguments = arguments[0].array, ("other",)
    if order:
        table = table.take(window_keys(len(values), (), order, nulls_last).index)
    numbered = pd.Categorical.from_codes(table["group"], pd.RangeIndex(groups.max(initial=-1) + 1))
    results = group_summary(table, numbered, ("values", function, *arguments), has_keys=True)
    if results.dtype == "category":
        results = results.astype(results.cat.categories.dtype)
    return results.take(groups).set_axis(values.index).rename("result")


def row_numbers(values: Any, groups: Any) -> Any:
    """Number the rows from 1."""
    return values.groupby(groups).cumcount() + 1


def shifted(values: Any, groups: Any, count: int) -> Any:
    """Return the value of an earlier row, or for a negative count of a later one."""
    return allow_gaps(values).groupby(groups).shift(count)


def carried_forward(values: Any, groups: Any, limit: int | None = None) -> Any:
    """Fill empty cells with the last value before them."""
    places = pd.Series(np.arange(len(values))).where(values.notna().to_numpy())
    sources = places.groupby(groups).ffill(limit=limit).fillna(places.index.to_series())
    return values.take(sources.to_numpy("int64")).set_axis(values.index)


def running_sums(values: Any, groups: Any) -> Any:
    """Return the sum up to each row that has a value."""
    return add_up(values, groups, running=True)


def running_counts(values: Any, groups: Any) -> Any:
    """Return the number of values up to each row."""
    return values.notna().astype("int64").groupby(groups).cumsum()


def running_products(values: Any, groups: Any) -> Any:
    """Return the product up to each row that has a value."""
    return values.groupby(groups).cumprod()


def are_own_places(values: Any) -> bool:
    """Return whether values are numbers that floats hold exactly, without infinities or -0.0."""
    if values.dtype not in ("float64", "int64", "Int64"):
        return False
    numbers = as_floats(values)
    return not ((abs(numbers) >= 2**53).any() or np.signbit(numbers[numbers == 0]).any())


def sort_places(values: Any) -> Any:
    """Return floats that sort like values of any type, with NaN for empty cells."""
    if are_own_places(values):
        return pd.Series(as_floats(values), values.index)
    codes = values.factorize(sort=True)[0]
    return pd.Series(np.where(codes < 0, np.nan, codes), values.index)


def values_at(values: Any, places: Any, chosen: Any) -> Any:
    """Return the values that some of their `sort_places` stand for."""
    if are_own_places(values):
        return pd.Series(chosen.to_numpy(), values.index).astype(values.dtype)
    has_value = places.notna().to_numpy()
    rows = np.full(len(values) + 1, -1)
    rows[places[has_value].to_numpy("int64")] = np.flatnonzero(has_value)
    positions = rows[chosen.fillna(-1).to_numpy("int64")]
    return pd.Series(values.array.take(positions, allow_fill=True), values.index, values.dtype)


def running_extremes(values: Any, groups: Any, function: str) -> Any:
    """Return the "min" or "max" up to each row that has a value."""
    places = sort_places(values)
    return values_at(values, places, places.groupby(groups).transform(f"cum{function}"))


def ranked(values: Any, groups: Any, method: str, descending: bool) -> Any:
    """Return ranks, with polars' methods for ties; an empty cell has none."""
    ties = "first" if method == "ordinal" else method
    ranks = sort_places(values).groupby(groups).rank(ties, ascending=not descending)
    return ranks if method == "average" else ranks.astype("Int64")


def trailing_totals(cells: Any, groups: Any, size: int) -> Any:
    """Add up an array's last rows. A sum has only those of its window, so no errors build up."""
    blocks, totals, rows = cells.copy(), np.zeros_like(cells), min(size, len(cells))

    def add_earlier_blocks(sums: Any, distance: int) -> None:
        earlier, later = slice(len(cells) - distance), slice(distance, None)
        is_same_group = groups[0] == groups[-1] or groups[earlier] == groups[later]
        np.add(sums[later], blocks[earlier], out=sums[later], where=is_same_group)

    for width in (2**bit for bit in range(rows.bit_length())):  # blocks of 1, 2, 4, … rows
        if rows & width:
            add_earlier_blocks(totals, rows % width)
        if 2 * width <= rows:
            add_earlier_blocks(blocks, width)
    return totals


def window_totals(cells: Any, groups: Any, size: int, center: bool) -> Any:
    """Add up an array over windows; a centered one of even size has more rows behind than ahead."""
    ahead = (size - 1) // 2 if center else 0
    totals = trailing_totals(cells, groups, size - ahead)
    if ahead:
        leading = trailing_totals(cells[::-1], groups[::-1], ahead)[::-1]
        totals[:-1] += np.where(groups[:-1] == groups[1:], leading[1:], 0)
    return pd.Series(totals)


def moving_sums(values: Any, groups: Any, size: int, least: int, center: bool = False) -> Any:
    """Return the sums of the windows that have at least some values."""
    counts = window_totals(values.notna().to_numpy("int64"), groups, size, center)
    if values.dtype.kind in "iu":
        integers = values.fillna(0).to_numpy("int64")
        return window_totals(integers, groups, size, center).astype("Int64").where(counts >= least)
    numbers = as_floats(values.fillna(0))
    high = numbers.clip(-3e38, 3e38).astype("float32").astype("float64")
    high_sums, low_sums, magnitudes = (
        window_totals(cells, groups, size, center) for cells in (high, numbers - high, abs(numbers))
    )
    return clean_sum(high_sums + low_sums, magnitudes).where(counts >= least)


def moving_means(values: Any, groups: Any, size: int, least: int, center: bool = False) -> Any:
    """Return the means of the windows that have at least some values."""
    sums = moving_sums(pd.Series(as_floats(values)), groups, size, least, center)
    counts = window_totals(values.notna().to_numpy("float64"), groups, size, center)
    return float_math(sums, "/", counts)


def moving_statistics(
    values: Any, groups: Any, function: Any, size: int, least: int, center: bool = False
) -> Any:
    """Return an aggregate such as "std" of the windows that have at least some values."""
    numbers = pd.Series(as_floats(values))
    if numbers.empty:
        return numbers
    if groups[0] == groups[-1]:
        return numbers.rolling(size, min_periods=least, center=center).agg(function)
    windows = numbers.groupby(groups).rolling(size, min_periods=least, center=center)
    return windows.agg(function).droplevel(0).sort_index()


def moving_extremes(
    values: Any, groups: Any, function: str, size: int, least: int, center: bool = False
) -> Any:
    """Return the "min" or "max" of the windows that have at least some values, in their type."""
    places = sort_places(values)
    chosen = moving_statistics(places, groups, function, size, least, center)
    return values_at(allow_gaps(values), places, chosen)


def weighted_means(values: Any, groups: Any, **options: Any) -> Any:
    """Return exponentially weighted means, with pandas' options; an empty cell stays empty."""
    numbers = pd.Series(as_floats(values))
    if numbers.empty:
        return numbers
    means = numbers.groupby(groups).ewm(**options).mean().droplevel(0).sort_index()
    return means.where(numbers.notna())


def over_window(
    table: Any, function: str, values: Any = None, by: Any = (), order: Any = (), size: int = 1
) -> Any:
    """Return a value for each row from the rows of its group; order has (column, ascending)."""
    keys = window_keys(len(table), [table[name] for name in by], order, nulls_last=True)
    groups = keys[0].to_numpy()
    result: Any = row_numbers(keys, groups)
    if values is not None:
        values = values.take(keys.index).set_axis(keys.index)
    if function == "rank":
        result = (result * ~keys.duplicated()).groupby(groups).cummax()
    elif function == "dense rank":
        result = (~keys.duplicated()).astype("int64").groupby(groups).cumsum()
    elif function == "running sum":
        result = running_sums(values, groups).groupby(groups).ffill()
    elif function in ("previous", "next"):
        result = shifted(values, groups, size if function == "previous" else -size)
    elif function == "moving average":
        is_duration = values.dtype.kind == "m"
        numbers = pd.Series(as_floats(values.dt.total_seconds() if is_duration else values))
        result = moving_means(numbers.where(np.isfinite(numbers)), groups, size, least=1)
        result = (day_spans(result / 86_400) if is_duration else result).set_axis(keys.index)
    elif function == "share":
        values = values.dt.total_seconds() if values.dtype.kind == "m" else values
        totals = as_floats(add_up(values, groups))[groups]
        result = pd.Series(as_floats(values) / np.where(totals == 0, np.nan, totals), keys.index)
    return result.sort_index().set_axis(table.index)


__all__ = (
    "carried_forward",
    "moving_extremes",
    "moving_means",
    "moving_statistics",
    "moving_sums",
    "over_rows",
    "over_window",
    "ranked",
    "row_numbers",
    "running_counts",
    "running_extremes",
    "running_products",
    "running_sums",
    "shifted",
    "summary_by_row",
    "weighted_means",
)
