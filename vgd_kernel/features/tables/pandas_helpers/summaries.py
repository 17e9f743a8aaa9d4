"""Aggregations of groups and of whole columns."""

import decimal
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.arithmetic import (
    as_floats,
    clean_sum,
    decimal_objects,
    float_math,
)
from vgd_kernel.features.tables.pandas_helpers.decimals import (
    arrow_sums,
    cast_decimals,
    decimal_digits,
    decimal_floats,
    is_arrow_decimal,
)
from vgd_kernel.features.tables.pandas_helpers.gaps import allow_gaps, nan_as_empty
from vgd_kernel.features.tables.pandas_helpers.strings import has_parts, plain_keys


def add_up(values: Any, groups: Any, running: bool = False) -> Any:
    """Return the sum of each group, or running sums, without binary noise or integer overflow."""

    def add(cells: Any) -> Any:
        grouped = cells.groupby(groups, observed=False)
        return grouped.cumsum() if running else grouped.sum()

    kind = values.dtype.kind
    if kind in "iuf" and values.dtype.itemsize < 8:  # pandas widens only if a sum overflows
        wide = "Float64" if kind == "f" else "Int64"
        values = values.astype(wide.lower() if isinstance(values.dtype, np.dtype) else wide)
    if kind == "f":
        totals = add(values)
        if running and (values.abs() == np.inf).any():  # pandas continues with NaN
            totals = values.groupby(groups, observed=True).transform(pd.Series.cumsum)
        return clean_sum(totals, add(values.abs()) if (values < 0).any() else totals)
    if kind in "iu" and values.count():
        largest = max(int(values.max()), -int(values.min()))
        if largest * len(values) >= 2**63:
            rough = add(values.astype("float64"))
            exact = add(values.astype("UInt64" if kind == "u" else "Int64"))
            if (abs(as_floats(exact) - rough) > 2**62).any():
                return rough
    if kind != "O":
        return add(values)
    if is_arrow_decimal(values) and (sums := arrow_sums(values, add, running)) is not None:
        return sums
    with decimal.localcontext(decimal.Context(100, traps=[])):  # inf - inf is empty
        exact = decimal_objects(values).fillna(decimal.Decimal(0))
        if running:
            sums = exact.groupby(groups, observed=True).transform(pd.Series.cumsum)
            sums = decimal_objects(sums.mask(values.isna()))
        else:
            sums = decimal_objects(add(exact))
    digits = decimal_digits(values)
    cast = cast_decimals(sums, (38, digits[1]), sums.index) if digits else None
    return sums if cast is None else cast


def column_sum(values: Any, running: bool = False) -> Any:
    """Return the sum of a column, or its running sums."""
    sums = add_up(values, pd.Categorical(np.zeros(len(values), "int8"), [0]), running)
    return sums if running else sums.iloc[0]


def group_means(values: Any, groups: Any) -> Any:
    """Return the mean of each group without binary noise: that of 0.1 and 0.2 is 0.15."""
    grouped = values.groupby(groups, observed=False)
    if is_arrow_decimal(values):
        counts = grouped.count().astype("int64")
        return float_math(decimal_floats(add_up(values, groups)), "/", counts)
    if values.dtype not in ("float64", "Float64", "float32", "Float32"):
        return grouped.mean()
    return float_math(add_up(values, groups), "/", grouped.count())


def column_mean(values: Any) -> Any:
    """Return the mean of a column."""
    return group_means(values, pd.Categorical(np.zeros(len(values), "int8"), [0])).iloc[0]


def column_median(values: Any) -> Any:
    """Return the median of a column without binary noise."""
    return float_math(values.median(), "*", 1)


def column_summary(values: Any, function: str) -> Any:
    """Return an aggregate in every row, since a missing scalar would have no type."""
    return values.groupby(np.zeros(len(values), "int8")).transform(function)


def correlate_groups(first: Any, second: Any, groups: Any) -> Any:
    """Return Pearson's correlation for each group, over the rows that have both values."""
    pairs = pd.DataFrame({"x": as_floats(first), "y": as_floats(second)})
    pairs[pairs.isna().any(axis=1)] = np.nan
    pairs -= pairs.groupby(groups, observed=False).transform("first")  # constants become exactly 0
    pairs -= pairs.groupby(groups, observed=False).transform("mean")
    sums = (pairs**2).assign(xy=pairs["x"] * pairs["y"]).groupby(groups, observed=False).sum()
    return (sums["xy"] / np.sqrt(sums["x"] * sums["y"])).clip(-1, 1)


def group_quantiles(values: Any, groups: Any, fraction: float, method: str = "linear") -> Any:
    """Return a quantile of each group. Of two equally near values, ``nearest`` is the higher."""
    if method != "linear" and values.dtype.kind in "iu":
        values = pd.Series(as_floats(values))
    grouped = values.groupby(groups, observed=False)
    if method != "nearest":
        return grouped.quantile(fraction, method)
    is_lower = (grouped.count().to_numpy("int64") - 1) * fraction % 1 < 0.5
    return grouped.quantile(fraction, "lower").where(is_lower, grouped.quantile(fraction, "higher"))


def _standard_moments(values: Any, groups: Any, power: int) -> tuple[Any, Any]:
    """Return a standardized moment of each group, and its number of values."""

    def grouped(cells: Any) -> Any:
        return cells.groupby(groups, observed=False)

    deviations = pd.Series(as_floats(values))
    deviations = deviations - grouped(deviations).transform("first")  # constants become exactly 0
    deviations = deviations - grouped(deviations).transform("mean")
    moments = grouped(deviations**power).mean() / grouped(deviations**2).mean() ** (power / 2)
    return moments, grouped(deviations).count()


def group_skews(values: Any, groups: Any, bias: bool = True) -> Any:
    """Return the skewness of each group."""
    skews, counts = _standard_moments(values, groups, 3)
    size = counts.where(counts > 2)
    return skews if bias else skews * np.sqrt(size * (size - 1)) / (size - 2)


def group_kurtoses(values: Any, groups: Any, fisher: bool = True, bias: bool = True) -> Any:
    """Return the kurtosis of each group; Fisher's is 0 for a normal distribution."""
    moments, counts = _standard_moments(values, groups, 4)
    excess, size = moments - 3, counts.where(counts > 3)
    if not bias:
        excess = ((size + 1) * excess + 6) * (size - 1) / ((size - 2) * (size - 3))
    return excess if fisher else excess + 3


def group_modes(values: Any, codes: Any, count: int) -> Any:
    """Return each group's most frequent value, which may be empty; the earliest wins a tie."""
    pairs = pd.DataFrame({"group": codes, "value": pd.factorize(plain_keys(values))[0]})
    sizes = pairs.groupby(["group", "value"])["group"].transform("size")
    rows = sizes.groupby(codes).idxmax()
    modes = values.take(rows.to_numpy()).set_axis(rows.index)
    return modes if len(modes) == count else allow_gaps(modes).reindex(range(count))


def summarize_groups(table: Any, keys: list[str], /, **columns: Any) -> Any:
    """Aggregate like groupby(keys).agg(name=(column, function)), with exact sums."""
    result, codes = pd.DataFrame(index=range(1)), np.zeros(len(table), "int8")
    if keys:
        grouped = plain_keys(table[keys]).groupby(keys, dropna=False, observed=True)
        result, codes = grouped.size().index.to_frame(index=False), grouped.ngroup().to_numpy()
        for key in (
            x for x in keys if isinstance(table[x].dtype, pd.ArrowDtype) or has_parts(table[x])
        ):
            rows = np.zeros(len(result), "int64")
            rows[codes] = np.arange(len(codes))
            result[key] = table[key].array.take(rows)
        for key in (x for x in keys if table[x].dtype.kind == "f"):  # never -0.0 or a file's NaN
            result[key] = nan_as_empty(result[key] + 0.0).astype(table[key].dtype)
    groups = pd.Categorical.from_codes(codes, result.index)
    for name, summary in columns.items():
        result[name] = group_summary(table, groups, summary, bool(keys)).set_axis(result.index)
    return result


def group_summary(table: Any, groups: Any, summary: Any, has_keys: bool) -> Any:
    """Return one aggregate of `summarize_groups`, for groups that are categories from 0 on."""
    source, function, *arguments = summary
    codes, count = groups.codes, len(groups.categories)
    values = pd.Series(codes) if function == "size" else table[source]
    if not len(table) and not has_keys and function in ("min", "max", "first", "last"):
        values = allow_gaps(values)
    if function == "sum":
        cells = add_up(values, groups)
    elif function == "mean":
        cells = group_means(values, groups)
    elif function in ("median", "quantile"):
        if function == "median":
            cells = values.groupby(groups, observed=False).median()
        else:
            cells = group_quantiles(values, groups, *arguments)
        cells = float_math(cells, "*", 1) if cells.dtype.kind == "f" else cells
    elif function == "skew":
        cells = group_skews(values, groups, *arguments)
    elif function == "kurtosis":
        cells = group_kurtoses(values, groups, *arguments)
    elif function == "correlation":
        cells = correlate_groups(values, table[arguments[0]], groups)
    elif function == "mode":
        chosen = table[arguments[0]].to_numpy(bool, na_value=False) if arguments else slice(None)
        values = allow_gaps(values) if arguments or not has_keys else values
        cells = group_modes(values[chosen], codes[chosen], count)
    elif function in ("any", "all"):
        is_decisive = values.to_numpy(bool, na_value=function == "all") == (function == "any")
        has_any = np.bincount(codes[is_decisive], minlength=count) > 0
        cells = pd.Series(has_any if function == "any" else ~has_any)
    elif function == "join":
        is_filled = values.notna().to_numpy()
        joined = values[is_filled].groupby(codes[is_filled]).agg(arguments[0].join)
        cells = joined.astype(values.dtype).reindex(range(count))
    elif function in ("min", "max") and values.dtype == object:  # which fail on empty cells
        is_filled = values.notna().to_numpy()
        cells = values[is_filled].groupby(codes[is_filled]).agg(function).reindex(range(count))
    else:
        values = plain_keys(values) if function == "nunique" else values
        cells = values.groupby(groups, observed=False).agg(function, *arguments)
    if function == "count":  # which is in Arrow's type for Arrow's columns
        cells = cells.astype("int64") if isinstance(cells.dtype, pd.ArrowDtype) else cells
    return cells


def group_numbers(keys: Any) -> Any:
    """Return the number of each row's group."""
    grouped = plain_keys(keys).groupby(list(keys), dropna=False, observed=True, sort=False)
    return grouped.ngroup().to_numpy()


def fill_groups(values: Any, keys: Any, method: str) -> Any:
    """Fill empty cells from the rows that have the same keys; empty keys are a group too."""
    groups = group_numbers(keys)
    grouped = values.groupby(groups)
    if method in ("ffill", "bfill"):
        return grouped.transform(method)
    if method == "interpolate":
        return float_math(grouped.transform(pd.Series.interpolate, limit_area="inside"), "*", 1)
    fills = group_means(values, groups) if method == "mean" else grouped.median()
    fills = float_math(fills, "*", 1) if fills.dtype.kind == "f" else fills
    fills = fills.astype(values.dtype) if values.dtype.kind == "f" else fills
    return values.where(values.notna(), fills.take(groups).array) if values.hasnans else values


__all__ = (
    "add_up",
    "column_mean",
    "column_median",
    "column_sum",
    "column_summary",
    "correlate_groups",
    "fill_groups",
    "summarize_groups",
)
