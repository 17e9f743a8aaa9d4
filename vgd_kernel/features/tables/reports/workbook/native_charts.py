"""Draws Excel charts over the cells of a sheet."""

import datetime
import itertools
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.tables.charts.figure import COLORS
from vgd_kernel.features.tables.reports.workbook.chart_data import ChartData, Series
from vgd_kernel.features.tables.reports.workbook.table_sheet import time_format

SIZE = {"width": 720, "height": 360}
"""Of a chart, in pixels."""

_EPOCH = datetime.datetime(1899, 12, 30)  # noqa: DTZ001 - Excel has no time zones
_AXIS = {"name_font": {"bold": False, "color": "#5F6B7C"}, "line": {"color": "#BFC5CE"}}
_GRID = {"visible": True, "line": {"color": "#E3E6EB"}}


@dataclass(frozen=True, slots=True)
class PlacedChart:
    """A chart with the columns of the sheet that hold its data, below their header in row 1.

    Attributes:
        positions: The column of X, and then that of each series.
        codes: The number formats of these columns; empty where the values decide.
    """

    title: str
    data: ChartData
    positions: Sequence[int]
    codes: Sequence[str]


def native_charts(book: Any, sheet_name: str, placed: PlacedChart) -> Iterator[Any]:
    """Yield an XlsxWriter chart for each facet."""
    data = placed.data
    options = _chart_type(data)
    names = list(dict.fromkeys(series.name for series in data.series))
    categories = list(map(_stored, data.x))

    def cells(position: int) -> list[Any]:
        return [sheet_name, 1, position, len(data.x), position]

    for panel in dict.fromkeys(series.panel for series in data.series):
        chart = book.add_chart(options)
        members = [at for at, series in enumerate(data.series) if series.panel == panel]
        for at in members:
            series, position = data.series[at], placed.positions[at + 1]
            # the copies of the cells are for previews, which do not read the sheet
            source = {
                "name": _literal(series.name) if panel else [sheet_name, 0, position],
                "name_data": [series.name],
                "categories": cells(placed.positions[0]),
                "categories_data": categories,
                "values": cells(position),
                "values_data": series.values,
            }
            color = COLORS[names.index(series.name) % len(COLORS)]
            chart.add_series(source | _look(data, color, placed.codes[at + 1]))
        title = ": ".join(filter(None, (placed.title, panel)))
        chart.set_title(
            {"name": _literal(title), "name_font": {"size": 13}} if title else {"none": True}
        )
        has_legend = data.kind == "pie" or len(names) > 1
        chart.set_legend({"position": "bottom"} if has_legend else {"none": True})
        chart.set_size(SIZE)
        if data.is_sparse and data.kind == "line":
            chart.show_blanks_as("span")
        if data.kind != "pie":
            _set_axes(chart, placed, options["type"], [data.series[at] for at in members])
        yield chart


def _chart_type(data: ChartData) -> dict[str, str]:
    """Choose Excel's type. Its lines have even steps or days, and its scatter charts no labels."""
    filled = [x for x in data.x if x is not None]
    are_times = all(isinstance(x, datetime.datetime) for x in filled)
    are_numbers = all(isinstance(x, int | float) for x in filled)
    if data.kind == "scatter" and any(isinstance(x, str) for x in filled):
        return {"type": "line"}
    if data.kind == "line" and (are_times or are_numbers):
        steps = {after - before for before, after in itertools.pairwise(filled)}
        if len(steps) > 1:
            return {"type": "scatter", "subtype": "straight"}
    if data.is_stacked and data.kind in ("column", "bar", "area"):
        return {"type": data.kind, "subtype": "stacked"}
    return {"type": data.kind}


def _look(data: ChartData, color: str, code: str) -> dict[str, Any]:
    """Return the colors and labels of a series."""
    fill = {"color": color}
    if data.kind == "pie":
        slices = [{"fill": {"color": COLORS[at % len(COLORS)]}} for at in range(len(data.x))]
        labels = {"value": True, "num_format": code} if code else {"percentage": True}
        return {"points": slices, "data_labels": labels | {"position": "outside_end"}}
    marker = {"type": "circle", "size": 5, "fill": fill, "border": {"none": True}}
    if data.kind == "scatter" or (data.kind == "line" and len(data.x) == 1):
        return {"line": {"none": True}, "marker": marker}
    if data.kind == "line":
        return {"line": fill | {"width": 2}}
    return {"fill": fill, "gap": 50}


def _set_axes(chart: Any, placed: PlacedChart, excel_type: str, shown: Sequence[Series]) -> None:
    data, (x_code, *codes) = placed.data, placed.codes
    first = next((x for x in data.x if x is not None), None)
    categories: dict[str, Any] = {"name": _literal(data.x_title), "label_position": "low"}
    if isinstance(first, datetime.date):
        are_months = all(type(x) is datetime.date and x.day == 1 for x in data.x if x is not None)
        x_code = "yyyy-mm" if are_months else time_format(first)
        is_timeline = excel_type in ("line", "area") and type(first) is datetime.date
        categories["date_axis" if is_timeline else "text_axis"] = excel_type != "scatter"
    if x_code:
        categories["num_format"] = x_code
    y_code = codes[0] if len(set(codes)) == 1 else ""
    values: dict[str, Any] = {"name": _literal(data.y_title), "major_gridlines": _GRID}
    values["num_format"] = y_code or _automatic_code(data.series)
    if data.kind in ("column", "bar", "area"):
        values |= _zero_limit(shown)
    across, up = (values, categories) if data.kind == "bar" else (categories, values)
    chart.set_x_axis(_AXIS | across)
    chart.set_y_axis(_AXIS | up)


def _zero_limit(series: Sequence[Series]) -> dict[str, int]:
    """Return the limit that keeps zero on an axis, which is else cut off for similar values."""
    values = [value for each in series for value in each.values if value]
    if min(values, default=0) >= 0:
        return {"min": 0}
    return {"max": 0} if max(values) < 0 else {}


def _automatic_code(series: Sequence[Series]) -> str:
    """Return a format that shows every tick exactly, with separators if they are far apart."""
    values = [value for each in series for value in each.values if value is not None] or [0]
    is_coarse = max(values) - min(values) >= 100 or min(map(abs, values)) >= 10_000
    return "#,##0" if is_coarse else "General"


def _literal(text: str) -> str:
    """Keep XlsxWriter from taking a title such as ``Wow!Q1`` for a cell, by an invisible space."""
    return re.sub(r"!(?=\$?[A-Z]+\$?\d)", "!\u200b", text)


def _stored(cell: Any) -> Any:
    """Return a cell as Excel stores it, which counts dates in days."""
    if not isinstance(cell, datetime.date):
        return cell
    moment = datetime.datetime.fromisoformat(cell.isoformat())
    return (moment - _EPOCH) / datetime.timedelta(days=1)
