"""Formats the ``/usage`` response as table rows or as a Plotly chart."""

from __future__ import annotations

import html
from collections import Counter, defaultdict
from collections.abc import Mapping
from datetime import date, timedelta
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.hub.usage.limits import RESOURCES, amount_text
from vgd_kernel.toolkit.units.times import format_duration

if TYPE_CHECKING:
    import plotly.graph_objects as go

Report = Mapping[str, Any]

MAX_SERIES = 9
"""Further series are combined, because more colors would be indistinguishable."""

_COLORS = (
    "#4e79a7", "#f28e2b", "#59a14f", "#e15759", "#76b7b2", "#edc948", "#b07aa1", "#ff9da7",
    "#9c755f", "#bab0ac",
)  # fmt: skip
_OTHERS = "others"

_PANELS = (
    ("CPU per day", "cpu_s", 1 / 60, "min"),
    ("Daily average memory", "memory_byte_s", 1 / 86_400e6, "MB"),
    ("Job runs per day", "runs", 1, "runs"),
    ("Daily peak disk usage", "disk_peak", 1e-6, "MB"),
)


def numbers(report: Report) -> list[dict[str, Any]]:
    """Return a flat row for each space and flow, with units in the names of the columns."""
    rows = []
    for row in report["rows"]:
        flat = {name: row[name] for name in ("space", "kind", "name")}
        for resource in RESOURCES:
            unit, scale = ("_mb", 1e-6) if resource in ("memory", "disk") else ("", 1)
            limit = row["limits"].get(resource)
            flat[f"{resource}{unit}"] = round(row["now"].get(resource, 0) * scale, 2)
            flat[f"{resource}_limit{unit}"] = None if limit is None else limit * scale
        used = row["used"]
        rows.append({
            **flat,
            "cpu_hours": used["cpu_s"] / 3600,
            "memory_gb_hours": used["memory_byte_s"] / 3600e9,
            "memory_peak_mb": used["memory_peak"] / 1e6,
            "worker_hours": used["worker_s"] / 3600,
            "runs": used["runs"],
            "run_hours": used["run_s"] / 3600,
            "disk_peak_mb": used["disk_peak"] / 1e6,
            "note": row["note"],
        })  # fmt: skip
    return rows


def texts(report: Report) -> list[dict[str, str]]:
    """Return a display row for each space and flow, with cells such as ``1.2 GB / 2 GB``."""
    rows = []
    for row in report["rows"]:
        used, cells = row["used"], {"name": label_of(row, indented=True), "kind": row["kind"]}
        for resource in RESOURCES:
            amounts = (row["now"].get(resource, 0), row["limits"].get(resource))
            text = " / ".join(amount_text(resource, each) for each in amounts if each is not None)
            cells[resource.removesuffix("_at_once")] = text if any(amounts) else ""
        peak = used["memory_peak"]
        rows.append({
            **cells,
            "cpu time": _duration(used["cpu_s"]),
            "peak memory": amount_text("memory", peak) if peak else "",
            "worker time": _duration(used["worker_s"]),
            "runs": f"{used['runs']:,}" if used["runs"] else "",
        })  # fmt: skip
    return rows


def label_of(row: Mapping[str, Any], *, indented: bool = False) -> str:
    """Return a row's label; a flow is indented below its space or prefixed with it."""
    if row["kind"] == "space":
        return str(row["name"] or "this server")
    return f"  {row['name']}" if indented else f"{row['space']}/{row['name']}".removeprefix("/")


def draw(report: Report) -> go.Figure:
    """Return stacked bars for each day: by space where there are several, else by flow."""
    import plotly.graph_objects as go
    from plotly.subplots import make_subplots

    series = _series(report["days"])
    titles = [f"{title} ({unit})".replace(" (runs)", "") for title, _, _, unit in _PANELS]
    figure = make_subplots(rows=2, cols=2, subplot_titles=titles, vertical_spacing=0.16)
    for number, (name, days) in enumerate(series.items()):
        for panel, (_, column, scale, unit) in enumerate(_PANELS):
            bars = go.Bar(
                x=list(days),
                y=[amounts[column] * scale for amounts in days.values()],
                width=0.8 * 86_400_000,
                name=html.escape(name),  # Plotly reads tags
                legendgroup=name,
                showlegend=panel == 0,
                marker_color=_COLORS[-1 if name == _OTHERS else number],
                hovertemplate=f"%{{x|%a %d %b}}: %{{y:,.3~f}} {unit}",
            )
            figure.add_trace(bars, row=1 + panel // 2, col=1 + panel % 2)
    first, last = (date.fromisoformat(report[end]) for end in ("first", "last"))
    span = [f"{first - timedelta(days=1)} 12:00", f"{last} 12:00"]
    figure.update_xaxes(
        type="date", range=span, tickformat="%d %b", nticks=min(7, (last - first).days + 2)
    )
    figure.update_yaxes(rangemode="tozero")
    figure.update_annotations(font_size=13)
    figure.update_layout(
        title=f"{'Usage' if series else 'No usage'} from {first} to {last}",
        barmode="stack",
        showlegend=True,
        legend_traceorder="normal",
        height=560,
        margin={"l": 50, "r": 20, "t": 80, "b": 40},
        template="plotly_white",
    )
    return figure


def _series(days: list[dict[str, Any]]) -> dict[str, dict[str, Counter[str]]]:
    """Return the amounts by name and day, the largest users of CPU first."""
    has_spaces = len({day["space"] for day in days}) > 1
    has_flows = any(day["kind"] != "space" for day in days)
    chosen = [day for day in days if (day["kind"] == "space") == (has_spaces or not has_flows)]
    cpu_s: defaultdict[str, float] = defaultdict(float)
    for day in chosen:
        cpu_s[label_of(day)] += day["cpu_s"]
    largest = sorted(cpu_s, key=lambda name: -cpu_s[name])[:MAX_SERIES]
    series: dict[str, dict[str, Counter[str]]] = {name: {} for name in largest}
    for day in chosen:
        of_name = series.setdefault(label_of(day) if label_of(day) in largest else _OTHERS, {})
        amounts = {column: day[column] for _, column, _, _ in _PANELS}
        of_name.setdefault(day["day"], Counter()).update(amounts)
    return series


def _duration(seconds: float) -> str:
    text = format_duration(seconds, ("h", "min", "s"), at_least=1, decimals=1)
    return text if seconds > 0 else ""
