"""Generates the aggregation code of "group rows" and "pivot table"."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.steps.columns import (
    comparable,
    dates,
    exact_numbers,
    is_arrow_decimal,
    is_category,
    is_free_text,
    looks_like_durations,
    numbers,
    texts,
    time_values,
    warn_of_merged_keys,
)
from vgd_kernel.features.tables.steps.integers import warn_if_rounded
from vgd_kernel.features.tables.steps.table import ColumnTypeError, Table, keywords, literal

Summary = Literal[
    "sum", "mean", "median", "min", "max", "count", "filled", "distinct", "std", "first", "last"
]  # fmt: skip

METHODS = {"count": "size", "filled": "count", "distinct": "nunique"}
"""The pandas names of aggregations, where they differ."""


SUMMARY_LABELS = {
    "sum": "Sum",
    "mean": "Average",
    "median": "Median",
    "min": "Smallest",
    "max": "Largest",
    "count": "Row count",
    "filled": "Count of non-empty values",
    "distinct": "Count of distinct values",
    "std": "Standard deviation",
    "first": "First",
    "last": "Last",
}


@dataclass(frozen=True, slots=True)
class Aggregation:
    """A summary of a column; ``field`` gets its errors.

    Attributes:
        other: The second column of a correlation, or the booleans that select a mode's rows.
        fraction: Of a quantile.
        separator: Between joined strings.
        settings: The further arguments of a statistic, such as ``ddof``; empty for the defaults.
    """

    function: str
    column: str
    field: str
    other: str = ""
    fraction: float = 0.5
    separator: str = ", "
    settings: tuple[Any, ...] = ()


def aggregated(
    table: Table, keys: Sequence[str], aggregations: Mapping[str, Aggregation]
) -> Iterator[str]:
    """Yield the code of one row per group. Rows with an empty key are a group too."""
    conversions: dict[str, str] = {}

    def source(column: str, function: str, field: str) -> str:
        code = operand_code(table, column, function, field)
        if code != table.column(column):
            column = f"{column} (for {function})"
            conversions[column] = code
        return column

    counted = (
        aggregation.column
        for aggregation in aggregations.values()
        if aggregation.function == "distinct"
    )
    warn_of_merged_keys(table, [*keys, *counted])
    before = table.frame  # each yield replaces it
    codes = {}
    text_extremes = []
    for name, aggregation in aggregations.items():
        function = aggregation.function
        column = None
        if function != "count":
            column = source(aggregation.column, function, aggregation.field)
        call: list[object] = [column, METHODS.get(function, function)]
        if function == "quantile":
            call.append(aggregation.fraction)
        elif function == "join":
            call.append(aggregation.separator)
        elif function == "correlation":
            other_field = re.sub(r"column$", "other", aggregation.field)
            call.append(source(aggregation.other, function, other_field))
        elif function == "mode" and aggregation.other:
            call.append(source(aggregation.other, "any", aggregation.field))
        elif function in ("min", "max") and is_free_text(table, aggregation.column):
            text_extremes.append(name)
        codes[name] = literal((*call, *aggregation.settings))
    yield table.assign(conversions)
    yield f"summarize_groups({table}, {literal(list(keys))}, {keywords(codes)})"
    # Text was converted so that it sorts naturally; its minimum and maximum get their type back.
    yield table.assign({name: f"plain_values({table.column(name)})" for name in text_extremes})
    for name, aggregation in aggregations.items():
        if aggregation.function == "sum":
            warn_if_rounded(table, name, before, aggregation.column)


def operand_code(table: Table, name: str, function: str, field: str) -> str:
    """Return the code of a column in the type that a summary of its groups needs.

    Raises:
        FieldError: The column is not there, or has no such summary.
    """
    table.need([name], field)
    is_date = table.frame is not None and table.frame[name].dtype.kind == "M"
    if function in ("sum", "mean", "median", "quantile") and looks_like_durations(table, name):
        return time_values(table, name, "duration", field)
    if function == "join":
        return texts(table, name)
    if function in ("any", "all"):
        return _booleans(table, name, function, field)
    if function in ("sum", "mean") and is_arrow_decimal(table, name):
        return table.column(name)
    if function == "sum":
        return exact_numbers(table, name, field)
    is_average = function in ("mean", "median", "quantile")
    has_no_unit = function in ("correlation", "skew", "kurtosis")
    if function in ("std", "var") or has_no_unit or (is_average and not is_date):
        code = numbers(table, name, field)
        if has_no_unit and table.kind(name) == "duration":
            return f"{code}.dt.total_seconds()"
        is_boolean = function == "quantile" and table.kind(name) == "boolean"
        is_float32 = table.frame is not None and table.frame[name].dtype == "float32"
        if is_boolean or (is_float32 and function in ("std", "var")):
            code += '.astype("float64")'
        return code
    if function in ("min", "max"):
        return comparable(table, name, field)
    if function in ("first", "last", "mode") and is_category(table, name):
        if table.frame is not None and table.frame[name].cat.ordered:
            return table.column(name)
        if table.kind(name) in ("text", "unknown"):
            return f'{table.column(name)}.astype("str")'
        return f'{table.column(name)}.astype("object")'
    return dates(table, name, field) if is_average else table.column(name)


def _booleans(table: Table, name: str, function: str, field: str) -> str:
    """Return the code of a column of conditions, in which empty cells stay empty."""
    if table.kind(name) not in ("boolean", "unknown"):
        raise ColumnTypeError(
            f'{function} needs true or false, but "{name}" has other values. Compare them with '
            f"something, as in {function}(price > 5).",
            field=field,
        )
    is_ready = table.frame is not None and table.frame[name].dtype.name in ("bool", "boolean")
    return table.column(name) if is_ready else f'{table.column(name)}.astype("boolean")'
