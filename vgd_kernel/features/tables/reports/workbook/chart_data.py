"""Reads the series of a Plotly figure as a table. Source: Plotly's figure reference."""

import base64
import datetime
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from html import unescape
from typing import Any

import numpy as np

Json = Mapping[str, Any]

MAX_SERIES = 255
"""Excel's limit for one chart."""

_MOMENT = re.compile(r"\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d.*)?")
_SUMMARY = re.compile(r" \((sum|mean|median|min|max)\)$")


class UnsupportedChartError(Exception):
    """A figure cannot become a native chart. The text continues "because"."""


@dataclass(frozen=True, slots=True)
class Series:
    """One line, or one color of bars.

    Attributes:
        column: The table column that it shows, whose format applies.
        panel: The label of its facet, if any.
        values: One for each X of its chart; None where it has none.
    """

    name: str
    column: str
    panel: str
    values: list[Any]


@dataclass(frozen=True, slots=True)
class ChartData:
    """A figure whose series share their X values.

    Attributes:
        kind: "column", "bar" (horizontal), "line", "area", "scatter" or "pie".
        is_sparse: Some series lack X values of others, which is no gap in their lines.
    """

    kind: str
    x_title: str
    y_title: str
    x: list[Any]
    series: list[Series]
    is_stacked: bool
    is_sparse: bool


def column_of_trace(trace: Json, layout: Json, axis: str = "yaxis") -> str:
    """Return the column whose values a trace shows.

    *Plot* names a trace after its column, its color or both, and the axis after the columns.
    """
    name, title = _text(trace.get("name")), _SUMMARY.sub("", _axis_title(layout, axis))
    columns = title.split(", ")
    own = [column for column in columns if name == column or name.endswith(f", {column}")]
    return own[0] if own else title or name


def summary_of(data: ChartData) -> str:
    """Return how *plot* has aggregated the rows, which it says in the axis title."""
    match = _SUMMARY.search(data.y_title)
    return match[1] if match else "count" if data.y_title == "count" else ""


def chart_data(figure: Json) -> ChartData:
    """Return the data of a bar, line, area, scatter or pie chart.

    Raises:
        UnsupportedChartError: It is another chart, or has no numbers.
    """
    traces, layout = figure["data"], figure["layout"]
    kind = _kind(traces)
    x_key, y_key = {"pie": ("labels", "values"), "bar": ("y", "x")}.get(kind, ("x", "y"))
    x_axis, y_axis = ("yaxis", "xaxis") if kind == "bar" else ("xaxis", "yaxis")
    axis = layout.get(x_axis) or {}
    points = [_points(trace, x_key, y_key) for trace in traces]
    keys = list(dict.fromkeys(key for each in points for key in each))
    if not keys:
        raise UnsupportedChartError("it has no data")
    is_sparse = any(len(each) < len(keys) for each in points)
    is_text = axis.get("type") == "category" or axis.get("autotypenumbers") == "strict"
    cells = _x_cells([x for x, _ in keys], is_text=is_text)
    if order := items_of(axis.get("categoryarray")):
        places = {label: at for at, label in enumerate(order)}
        keys.sort(key=lambda key: places.get(key[0], len(places)))
    elif (is_sparse or kind in ("column", "bar")) and _are_continuous(list(cells.values())):
        keys.sort(key=lambda key: cells[key[0]])
    series = [
        Series(
            _text(trace.get("name")) or _axis_title(layout, y_axis) or f"Series {number}",
            column_of_trace(trace, layout, y_axis),
            _panel(trace, layout),
            [own.get(key) for key in keys],
        )
        for number, (trace, own) in enumerate(zip(traces, points, strict=True), 1)
    ]
    if max(Counter(each.panel for each in series).values()) > MAX_SERIES:
        raise UnsupportedChartError(f"it has more than {MAX_SERIES} series")
    is_stacked = layout.get("barmode") in ("stack", "relative") or "stackgroup" in traces[0]
    titles = _axis_title(layout, x_axis), _axis_title(layout, y_axis)
    return ChartData(kind, *titles, [cells[x] for x, _ in keys], series, is_stacked, is_sparse)


def _kind(traces: Sequence[Json]) -> str:
    kinds = {_kind_of_trace(trace) for trace in traces}
    axes = {(trace.get("xaxis", "x"), trace.get("yaxis", "y")) for trace in traces}
    if not kinds:
        raise UnsupportedChartError("it has no data")
    if len(kinds) > 1 or len(axes) > len(dict(axes)) or (kinds == {"pie"} and traces[1:]):
        raise UnsupportedChartError("it combines several charts")
    return kinds.pop()


def _kind_of_trace(trace: Json) -> str:
    match trace.get("type", "scatter"):
        case "bar":
            return "bar" if trace.get("orientation") == "h" else "column"
        case "pie":
            return "pie"
        case "scatter" | "scattergl" if "stackgroup" in trace or trace.get("fill") == "tozeroy":
            return "area"
        case "scatter" | "scattergl":
            return "line" if "lines" in trace.get("mode", "lines") else "scatter"
    raise UnsupportedChartError("only bar, line, area, scatter and pie charts are converted")


def _points(trace: Json, x_key: str, y_key: str) -> dict[tuple[Any, int], Any]:
    """Return a trace's values by their X, and by how often that has occurred before."""
    values = items_of(trace.get(y_key))
    if not all(value is None or isinstance(value, int | float) for value in values):
        raise UnsupportedChartError("its values are not numbers")
    counts = Counter[Any]()
    points: dict[tuple[Any, int], Any] = {}
    for cell, value in zip(items_of(trace.get(x_key)) or range(len(values)), values, strict=False):
        x = str(cell) if isinstance(cell, list | dict) else cell
        if x_key == "labels":  # Plotly adds up the slices of one label
            points[x, 0] = points.get((x, 0), 0) + (value or 0)
        else:
            points[x, counts[x]] = value
            counts[x] += 1
    return points


def items_of(value: Any) -> list[Any]:
    """Return the items of a list, or of a typed array, as which Plotly 6 stores NumPy's."""
    if not isinstance(value, dict):
        return list(value or ())
    numbers = np.frombuffer(base64.b64decode(value["bdata"]), value["dtype"])
    return [number if np.isfinite(number) else None for number in numbers.tolist()]


def _x_cells(values: Sequence[Any], *, is_text: bool) -> dict[Any, Any]:
    """Map X values to cells. Dates lose their offset, like those of a table."""
    cells = {x: _text(x) if isinstance(x, str) else x for x in values}
    filled = [x for x in cells if x is not None]
    if is_text or not all(isinstance(x, str) and _MOMENT.fullmatch(x) for x in filled):
        return cells
    try:
        moments = {x: datetime.datetime.fromisoformat(x).replace(tzinfo=None) for x in filled}
    except ValueError:
        return cells
    if all(moment.time() == datetime.time() for moment in moments.values()):
        return cells | {x: moment.date() for x, moment in moments.items()}
    return cells | moments


def _are_continuous(cells: Sequence[Any]) -> bool:
    return all(isinstance(cell, int | float | datetime.date) for cell in cells)


def _panel(trace: Json, layout: Json) -> str:
    """Return the label of a trace's facet. Only those of *plot* are known, in the axes' order."""
    number = int(trace.get("xaxis", "x")[1:] or 1)
    if isinstance(layout.get("meta"), dict) and "panelRows" in layout["meta"]:
        return _text(layout["annotations"][number - 1]["text"])
    return f"Panel {number}" if "xaxis2" in layout else ""


def _axis_title(layout: Json, name: str) -> str:
    """Return the title of an axis, which only the outer ones of several facets have."""
    titles = (axis.get("title") for key, axis in layout.items() if key.startswith(name))
    texts = (each.get("text") if isinstance(each, dict) else each for each in titles)
    return _text(next(filter(None, texts), ""))


def _text(value: Any) -> str:
    return unescape("" if value is None else str(value))
