"""Joins the charts of single readings into one rolling chart, for a live report."""

from typing import Any

from vgd_kernel.features.tables.charts.figure import MAX_COLORS, Json, as_text

WINDOW = 300
"""The points of each line: five minutes at one reading a second."""


def is_single_reading(payload: Any) -> bool:
    """Return whether a payload is a line chart of one row, which by itself would draw nothing."""
    if not isinstance(payload, dict) or not isinstance(payload.get("layout"), dict):
        return False
    traces = payload.get("data")
    return isinstance(traces, list) and bool(traces) and all(map(_is_single_point, traces))


def _is_single_point(trace: Any) -> bool:
    if not isinstance(trace, dict) or trace.get("mode") != "lines" or "xaxis" in trace:
        return False
    return isinstance(trace.get("y"), list) and len(trace["y"]) == 1


def has_unnamed_values(payload: Any) -> bool:
    """Return whether a payload is a chart of plain numbers, whose axis *plot* calls "value"."""
    match payload:
        case {"layout": {"yaxis": {"title": {"text": "value"}}}}:
            return True
    return False


def with_value_label(chart: Json, label: str) -> Json:
    axis = {**chart["layout"]["yaxis"], "title": {"text": as_text(label)}}
    return {**chart, "layout": {**chart["layout"], "yaxis": axis}}


def extended(chart: Json | None, reading: Json, time_s: float) -> Json:
    """Return a new chart with a reading's points at the ends of the lines of the same names.

    Points without an X value are placed at ``time_s``.
    """
    meta = "readings" if "x" in reading["data"][0] else "arrival times"
    earlier = chart["data"] if chart else []
    lines = {trace.get("name"): trace for trace in earlier if trace.get("meta") == meta}
    for point in reading["data"]:
        line = lines.get(point.get("name"), {"x": [], "y": []})
        x = point["x"][0] if "x" in point else round(time_s * 1000)
        xs, ys = line["x"], line["y"]
        if "x" in point and xs[-1:] == [x]:  # a query has returned the same row again
            xs, ys = xs[:-1], ys[:-1]
        window = {"x": [*xs, x][-WINDOW:], "y": [*ys, *point["y"]][-WINDOW:]}
        lines[point.get("name")] = {**point, **window, "meta": meta}
    traces = list(lines.values())[-MAX_COLORS:]
    return {"data": traces, "layout": {**reading["layout"], "showlegend": len(traces) > 1}}
