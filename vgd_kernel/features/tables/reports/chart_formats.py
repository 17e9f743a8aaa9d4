"""Applies a report's column formats to the axes and labels of a Plotly figure.

Plotly takes the formats of d3, which are spelled like Python's.
"""

import copy
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from vgd_kernel.features.tables.charts.figure import Json, as_text
from vgd_kernel.features.tables.reports.column_roles import ColumnRoles
from vgd_kernel.features.tables.reports.number_texts import NumberStyle
from vgd_kernel.features.tables.reports.workbook.chart_data import (
    UnsupportedChartError,
    chart_data,
    column_of_trace,
    items_of,
    summary_of,
)


class _Numbers(NamedTuple):
    """A numeric array of a trace, with the table column that it shows.

    Attributes:
        key: Its key in the trace: "x", "y", or "values" in a pie.
    """

    trace: Json
    key: str
    column: str
    values: list[Any]


def chart_columns(figure: Json) -> list[str]:
    """Return the numeric columns that a figure shows."""
    return [numbers.column for numbers in _numeric_arrays(figure)]


def summed_columns(figure: Json, roles: ColumnRoles | None, chosen: Sequence[str]) -> list[str]:
    """Return the columns that the total row adds up below a chart's data in a workbook."""
    try:
        data = chart_data(figure)
    except UnsupportedChartError:
        return []
    names = list(dict.fromkeys(series.column for series in data.series))
    if chosen:
        return [name for name in names if name in chosen]
    if summary := summary_of(data):
        return names if summary in ("sum", "count") else []
    return [name for name in names if roles and roles.of(name) == "sum"]


def with_formats(figure: Json, style: NumberStyle) -> Json:
    """Return a figure whose numbers look as in the report's tables.

    An axis takes a format only if all its series have that one.
    """
    figure = copy.deepcopy(figure)
    by_axis: dict[str, list[_Numbers]] = {}
    for numbers in _numeric_arrays(figure):
        if numbers.key != "values":
            axis = numbers.trace.get(f"{numbers.key}axis", numbers.key)  # such as "y2"
            by_axis.setdefault(f"{numbers.key}axis{axis[1:]}", []).append(numbers)
        if numbers.column in style.formats:
            _format_labels(numbers, style)
    for name, series in by_axis.items():
        if all(numbers.column in style.formats for numbers in series):
            values = [value for numbers in series for value in numbers.values]
            formats = {_format(numbers.column, values, style) for numbers in series}
            if len(formats) == 1:
                prefix, pattern, suffix = formats.pop()
                ticks = {"tickprefix": prefix, "tickformat": pattern, "ticksuffix": suffix}
                figure["layout"][name] = figure["layout"].get(name, {}) | ticks
    return figure


def _numeric_arrays(figure: Json) -> Iterator[_Numbers]:
    for trace in figure["data"]:
        for key, axis in (("x", "xaxis"), ("y", "yaxis"), ("values", "yaxis")):
            values = [value for value in items_of(trace.get(key)) if value is not None]
            if values and all(type(value) in (int, float) for value in values):
                yield _Numbers(trace, key, column_of_trace(trace, figure["layout"], axis), values)


def _format_labels(numbers: _Numbers, style: NumberStyle) -> None:
    """Format the slices of a pie, or the hover labels of another trace."""
    prefix, pattern, suffix = _format(numbers.column, numbers.values, style)
    if numbers.key == "values":
        value = f"{prefix}%{{value:{pattern}}}{suffix}"
        numbers.trace["texttemplate"] = value
        numbers.trace["hovertemplate"] = f"%{{label}}<br>{value}<br>%{{percent}}<extra></extra>"
    else:
        numbers.trace[f"{numbers.key}hoverformat"] = pattern


def _format(column: str, values: list[Any], style: NumberStyle) -> tuple[str, str, str]:
    """Return the text before a column's numbers, their format, and the text after them."""
    chosen, pattern = style.formats[column], style.pattern(column, values)
    if chosen.style != "currency":
        return "", pattern, ""
    symbol = as_text(chosen.symbol.strip())
    if style.decimal == ",":
        return "", pattern, f" {symbol}"
    return symbol + " " if symbol[-1].isalpha() else symbol, pattern, ""
