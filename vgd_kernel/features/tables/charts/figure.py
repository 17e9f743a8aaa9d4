"""Builds a Plotly figure from rows, as JSON: ``{"data": [traces], "layout": {...}}``.

Built by hand, not by plotly.express: a stream draws a figure per message, and express takes 70 ms
and a DataFrame for what is a few lists here. Source: Plotly's figure reference.

`completed` chooses suitable columns for the chart settings that are left empty.
"""

import datetime
import math
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.table import no_column

Kind = Literal[
    "auto", "line", "scatter", "bar", "histogram", "box", "area", "heatmap", "map", "pie"
]
Summary = Literal["", "sum", "mean", "median", "min", "max", "count"]
Row = Mapping[str, Any]
Json = dict[str, Any]

MIME = "application/vnd.plotly.v1+json"
"""MIME type under which Jupyter draws a Plotly figure."""

COLORS = (
    "#4269d0", "#efb118", "#ff725c", "#6cc5b0", "#3ca951", "#ff8ab7", "#a463f2", "#97bbf5",
    "#9c6b4e", "#9498a0",
)  # fmt: skip
"""The Observable 10 palette, which works on light and dark backgrounds."""

MAX_FACETS, MAX_COLORS = 24, 200

WEIGHT = "\0rows"
"""Column of a condensed histogram: how many rows of the table a row stands for."""

_SCALE = [[0, "#e3ecfb"], [0.5, "#6f94e6"], [1, "#1b3487"]]
_TRACES: Mapping[Kind, Mapping[str, Any]] = {
    "line": {"type": "scatter", "mode": "lines"},
    "scatter": {"type": "scatter", "mode": "markers"},
    "area": {"type": "scatter", "mode": "lines", "stackgroup": "1"},
    "bar": {"type": "bar"},
    "histogram": {"type": "histogram"},
    "box": {"type": "box"},
}
_TAG = re.compile(r"<(?=/?(?:a|b|i|s|u|br|em|span|strong|sub|sup)\b)", re.IGNORECASE)
_DATE = re.compile(r"\d{4}-\d\d")
_PLACES = {
    "latitude": ("lat", "latitude", "breite"),
    "longitude": ("lon", "lng", "long", "longitude", "länge"),
    "region": ("iso", "iso3", "alpha", "country", "land", "pays"),
}


@dataclass(frozen=True, slots=True)
class Chart:
    """A chart's settings, as in the plot node. All but the kind may be empty.

    Attributes:
        group_key: The column by which earlier steps have grouped the table, if there is only one.
        order_by: The column of dates that the labels in ``order_labels`` follow.
    """

    kind: Kind
    x: str = ""
    y: tuple[str, ...] = ()
    color: str = ""
    facet: str = ""
    value: str = ""
    latitude: str = ""
    longitude: str = ""
    region: str = ""
    summary: Summary = ""
    is_stacked: bool = False
    title: str = ""
    group_key: str = ""
    order_by: str = ""
    order_labels: str = ""


def completed(chart: Chart, columns: Sequence[str], numbers: Sequence[str]) -> Chart:
    """Return a chart with suitable columns in its empty fields, and unused fields cleared.

    Args:
        chart: The settings from the form.

    Raises:
        FieldError: A column is missing, or none is numeric.
    """
    chart = _for_its_kind(chart, columns)
    named = {"xColumn": chart.x} | {
        field: getattr(chart, field) for field in ("color", "facet", "value", *_PLACES)
    }
    for field, name in (*named.items(), *(("yColumns", name) for name in chart.y)):
        if name and name not in columns:
            raise no_column(name, columns, field=field)
    free = tuple(name for name in numbers if name not in named.values())
    if chart.kind == "map":
        is_empty = chart.region and not chart.value and chart.summary != "count"
        return replace(chart, value=free[0]) if is_empty and free else chart
    if chart.kind == "histogram" and chart.x:
        return replace(chart, y=())
    is_counted = chart.summary == "count" or (chart.kind in ("bar", "pie") and not free)
    if chart.kind == "pie" and not chart.x:
        raise FieldError("Choose the X column, which names the slices.", field="xColumn")
    if chart.x and not chart.y and is_counted:
        return replace(chart, summary="count")
    if not chart.y and not free:
        raise FieldError(
            f"No numeric column to plot was found (columns: {', '.join(columns) or 'none'}). Set "
            "Y or convert a column to numbers.",
            field="yColumns",
        )
    y = chart.y or free
    if chart.kind == "pie" and len(y) > 1:
        text = f"A pie chart shows one column. Choose one of {', '.join(y)} as Y."
        raise FieldError(text, field="yColumns")
    return replace(chart, x=y[0], y=()) if chart.kind == "histogram" else replace(chart, y=y)


def _for_its_kind(chart: Chart, columns: Sequence[str]) -> Chart:
    """Return a chart with a definite kind, and only the fields that this kind uses."""
    if chart.kind == "auto":
        chart = replace(chart, kind="line")
    if chart.kind == "map":
        chart = replace(_placed(chart, columns), x="", y=())
    else:
        chart = replace(chart, latitude="", longitude="", region="")
    if chart.kind not in ("map", "heatmap"):
        chart = replace(chart, value="")
    if chart.kind == "pie":
        chart = replace(chart, color="", facet="")
    return replace(
        chart,
        color="" if chart.kind == "heatmap" or chart.region else chart.color,
        summary="" if chart.kind in ("histogram", "box") or chart.latitude else chart.summary,
    )


def _placed(chart: Chart, columns: Sequence[str]) -> Chart:
    """Return a map chart with coordinate or country columns, detected by name."""
    guesses = {
        field: next((c for word in words for c in columns if word in _words(c)), "")
        for field, words in _PLACES.items()
    }
    latitude, longitude = (getattr(chart, f) or guesses[f] for f in ("latitude", "longitude"))
    if latitude and longitude and (chart.latitude or not chart.region):
        return replace(chart, latitude=latitude, longitude=longitude, region="")
    if not (region := chart.region or guesses["region"]):
        raise FieldError(
            "No location columns were detected. Choose latitude and longitude columns, or a "
            "country column.",
            field="latitude",
        )
    return replace(chart, latitude="", longitude="", region=region)


def _words(name: str) -> list[str]:
    return re.split(r"[\W_]+", name.lower())


def complete_for_rows(chart: Chart, rows: Sequence[Row]) -> Chart:
    """Return `completed` for a list of rows."""
    columns = list(dict.fromkeys(str(name) for row in rows for name in row))
    numbers = [] if chart.y else [name for name in columns if _has_numbers(rows, name)]
    return completed(chart, columns, numbers)


def _has_numbers(rows: Sequence[Row], name: str) -> bool:
    values = [row[name] for row in rows if row.get(name) is not None]
    return bool(values) and all(isinstance(v, (int, float)) and v is not True for v in values)


def draw(rows: Sequence[Row], chart: Chart) -> Json:
    """Return the figure for rows that are already aggregated and a `completed` chart.

    Raises:
        FieldError: The color or facet column has too many distinct values.
    """
    panels = _grouped(rows, chart.facet, MAX_FACETS, "facet") or {None: []}
    colors = list(_grouped(rows, chart.color, MAX_COLORS, "color"))
    data: list[Json] = []
    named: set[str] = set()
    for at, members in enumerate(panels.values()):
        for trace in _traces(members, chart, colors):
            if chart.facet:
                number = str(at + 1) if at else ""
                place = {"xaxis": f"x{number}", "yaxis": f"y{number}"}
                trace |= {"geo": f"geo{number}"} if chart.kind == "map" else place
                if "name" in trace:
                    trace |= {
                        "legendgroup": trace["name"],
                        "showlegend": trace["name"] not in named,
                    }
            named.add(trace.get("name", ""))
            data.append(trace)
    layout = _layout(chart)
    layout["showlegend"] = len(named) > 1 or chart.kind == "pie"
    if chart.kind in ("bar", "box") and any(_is_code(x) for t in data for x in t.get("x", ())):
        layout["xaxis"]["type"] = "category"
        for trace in data:
            trace["x"] = [_label(None) if x is None else str(x) for x in trace["x"]]
    if chart.facet:
        _lay_out_panels(layout, [_label(panel) for panel in panels])
    return {"data": data, "layout": layout}


def empty_figure(chart: Chart) -> Json:
    """Return a figure that has only the chart's title."""
    return {"data": [], "layout": {"title": {"text": as_text(chart.title)}}}


def _grouped(rows: Sequence[Row], column: str, limit: int, field: str) -> dict[Any, list[Row]]:
    groups: dict[Any, list[Row]] = {}
    for row in rows:
        groups.setdefault(_key(row.get(column)) if column else None, []).append(row)
    if len(groups) > limit:
        raise FieldError(
            f'Column "{column}" has {len(groups):,} distinct values; the limit is {limit}. Choose '
            "a column with fewer values, or filter the rows.",
            field=field,
        )
    return groups


def _traces(rows: Sequence[Row], chart: Chart, colors: list[Any]) -> Iterator[Json]:
    if chart.kind == "heatmap":
        yield _heat_map(rows, chart)
        return
    if chart.kind == "pie":
        yield _pie(rows, chart)
        return
    if chart.region:
        places = [str(row.get(chart.region) or "") for row in rows]
        is_coded = all(re.fullmatch("[A-Z]{3}|", place) for place in places)
        yield {
            "type": "choropleth", "locations": places, "z": _cells(rows, chart.value),
            "locationmode": "ISO-3" if is_coded else "country names", "coloraxis": "coloraxis",
            "marker": {"line": {"width": 0.3, "color": "#9498a0"}},
        }  # fmt: skip
        return
    names = chart.y or (chart.x or chart.value,)
    for group, members in _grouped(rows, chart.color, MAX_COLORS, "color").items():
        for at, name in enumerate(names):
            label = _label(group) + (f", {name}" if names[1:] else "") if chart.color else name
            trace = _points(members, chart) if chart.kind == "map" else _trace(members, chart, name)
            trace["name"] = as_text(label)
            if chart.facet:  # the same color in each panel
                color = COLORS[(colors.index(group) * len(names) + at) % len(COLORS)]
                trace["marker"] = {"color": color, **trace.get("marker", {})}
            yield trace


def _trace(rows: Sequence[Row], chart: Chart, name: str) -> Json:
    trace = dict(_TRACES[chart.kind])
    if chart.kind == "histogram":
        weights = {"y": _cells(rows, WEIGHT), "histfunc": "sum"} if WEIGHT in rows[0] else {}
        return trace | {"x": _cells(rows, name), **weights}
    if chart.kind == "box" and (chart.color or chart.y[1:]) and chart.x:
        trace["offsetgroup"] = f"{name} {rows[0].get(chart.color)}"
    trace["y"] = _cells(rows, name)
    if chart.x:
        trace["x"] = cells = _cells(rows, chart.x)
        if chart.kind in ("bar", "box") and None in cells and _are_categories(cells):
            trace["x"] = [_label(None) if cell is None else cell for cell in cells]
    return trace


def _pie(rows: Sequence[Row], chart: Chart) -> Json:
    """Return a pie trace, whose slices run clockwise in the order of the rows."""
    _grouped(rows, chart.x, MAX_COLORS, "xColumn")
    [name] = chart.y
    values = _cells(rows, name)
    if any(value is not None and value < 0 for value in values):  # Plotly would leave them out
        text = f'Column "{name}" has negative values, which a pie cannot show. Use a bar chart.'
        raise FieldError(text, field="yColumns")
    return {
        "type": "pie",
        "name": as_text(name),
        "labels": [_label(row.get(chart.x)) for row in rows],
        "values": values,
        "sort": False,
        "direction": "clockwise",
    }


def _is_code(cell: Any) -> bool:
    """Return whether a browser would lose digits of a cell on a numeric axis, as of 007."""
    if isinstance(cell, int):
        return abs(cell) >= 2**53
    return isinstance(cell, str) and bool(re.fullmatch(r"0\d+|\d{16,}", cell))


def _are_categories(cells: list[Any]) -> bool:
    return any(isinstance(cell, str) and not _DATE.match(cell) for cell in cells)


def _points(rows: Sequence[Row], chart: Chart) -> Json:
    trace: Json = {"type": "scattergeo", "mode": "markers"}
    trace |= {"lat": _cells(rows, chart.latitude), "lon": _cells(rows, chart.longitude)}
    if chart.value:
        values = _cells(rows, chart.value)
        trace["text"] = [_label(value) for value in values]
        if not chart.color:
            trace["marker"] = {"color": values, "coloraxis": "coloraxis", "size": 8}
    return trace


def _heat_map(rows: Sequence[Row], chart: Chart) -> Json:
    """Return a heatmap trace of values by X and Y, or of the table's own cells."""
    trace: Json = {"type": "heatmap", "coloraxis": "coloraxis", "xgap": 1, "ygap": 1}
    if chart.value:
        across = _cells(rows, chart.x) if chart.x else [""] * len(rows)
        down = _cells(rows, chart.y[0])
        values = dict(zip(zip(down, across, strict=True), _cells(rows, chart.value), strict=True))
        xs, ys = _in_order(across), _in_order(down)
        return trace | {"x": xs, "y": ys, "z": [[values.get((y, x)) for x in xs] for y in ys]}
    trace |= {
        "y": [as_text(name) for name in chart.y],
        "z": [_cells(rows, name) for name in chart.y],
    }
    return trace | ({"x": _cells(rows, chart.x)} if chart.x else {})


def _in_order(values: list[Any]) -> list[Any]:
    """Return the distinct values; numbers and dates are sorted, strings are not."""
    distinct = [value for value in dict.fromkeys(values) if value is not None]
    are_dates = all(isinstance(v, str) and _DATE.match(v) for v in distinct)
    are_numbers = all(isinstance(value, (int, float)) for value in distinct)
    return sorted(distinct) if are_dates or are_numbers else distinct


def _layout(chart: Chart) -> Json:
    layout: Json = {"title": {"text": as_text(chart.title)}} if chart.title else {}
    measure = "count" if chart.kind == "histogram" else chart.value or ", ".join(chart.y)
    if chart.summary not in ("", "count"):
        measure += f" ({chart.summary})"
    if chart.kind in ("map", "heatmap"):
        title = {"text": as_text(measure if chart.value else ""), "side": "right"}
        bar = {"title": title, "thickness": 10, "outlinewidth": 0, "len": 0.8}
        layout["coloraxis"] = {"colorscale": _SCALE, "colorbar": bar}
    if chart.kind == "map":
        geo: Json = {"fitbounds": "locations", "showcountries": True, "showland": True}
        geo["projection"] = {"type": "natural earth"}
        return layout | {"geo": geo | {"showframe": False, "countrywidth": 0.5}}
    layout["xaxis"] = {"title": {"text": as_text(chart.x)}}
    layout["yaxis"] = {"title": {"text": as_text(measure)}}
    if chart.kind == "pie":  # a report takes its heading from the titles of the axes
        layout["xaxis"]["visible"] = layout["yaxis"]["visible"] = False
    if chart.kind == "heatmap":
        title = {"text": as_text(chart.y[0] if chart.value else "")}
        layout["yaxis"] = {"title": title, "autorange": "reversed", "showgrid": False}
    if chart.kind == "box" and chart.x and (chart.color or chart.y[1:]):
        layout["boxmode"] = "group"
    if chart.is_stacked and chart.kind in ("bar", "histogram"):
        layout["barmode"] = "relative"
    return layout


def _lay_out_panels(layout: Json, labels: list[str]) -> None:
    """Give each panel its axes; all have the same scales, which only the outer ones show."""
    across = 2 if len(labels) == 4 else min(len(labels), 3 if len(labels) < 10 else 4)
    down = math.ceil(len(labels) / across)
    axes: Json = {name: layout.pop(name) for name in ("xaxis", "yaxis", "geo") if name in layout}
    layout["annotations"] = []
    layout["meta"] = {"panelRows": down}
    for at, label in enumerate(labels):
        row, column = divmod(at, across)
        number = str(at + 1) if at else ""
        left_gap = 0.03 if column else 0
        top_gap = 0.16 if down > 1 else 0
        x = [(column + left_gap) / across, (column + 0.97) / across]
        y = [1 - (row + 1) / down, 1 - (row + top_gap + 0.04) / down]
        layout["annotations"].append({
            "text": label, "x": sum(x) / 2, "y": y[1], "xref": "paper", "yref": "paper",
            "xanchor": "center", "yanchor": "bottom", "showarrow": False,
        })  # fmt: skip
        if "geo" in axes:
            layout[f"geo{number}"] = axes["geo"] | {"domain": {"x": x, "y": y}}
            continue
        outer = {"x": row == down - 1, "y": column == 0}
        for axis, other, domain in (("x", "y", x), ("y", "x", y)):
            own = axes[f"{axis}axis"] | {"domain": domain, "anchor": f"{other}{number}"}
            own |= {"matches": axis} if at else {}
            own |= {} if outer[axis] else {"title": {"text": ""}, "showticklabels": False}
            layout[f"{axis}axis{number}"] = own


def _cells(rows: Sequence[Row], name: str) -> list[Any]:
    return [as_text(row.get(name)) for row in rows]


def _key(value: Any) -> Any:
    if isinstance(value, (list, dict)):
        return str(value)
    return None if value != value else value  # NaN is not equal to itself, so it is no key


def _label(value: Any) -> str:
    text = "(empty)" if value is None else str(as_text(value))
    return re.sub(r"T00:00:00(\+00:00)?$", "", text)


def as_text(value: Any) -> Any:
    """Escape or convert a value so that Plotly shows it literally."""
    if type(value) is str:  # Plotly would take these tags for markup
        return _TAG.sub("&lt;", value) if "<" in value else value
    if isinstance(value, (datetime.datetime, datetime.date)):
        return value.isoformat()
    return None if isinstance(value, float) and not math.isfinite(value) else value
