"""Plots a deployment with Plotly: its replicas by worker, and its recent message rate."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.faults import shown
from vgd_kernel.notebook.cards import CLEAR, COLORS, PENDING

if TYPE_CHECKING:
    import plotly.graph_objects as go

FAINT = "rgba(128,128,128,0.25)"

NOWHERE = "no worker"
"""The column for replicas that are waiting for a worker."""


def draw(
    status: Mapping[str, Any], times: Iterable[float], *, until: float, span_s: int
) -> go.Figure:
    """Return a figure with a column of replicas per worker, above a sparkline.

    Args:
        status: The deployment's JSON.
        times: When messages reached its debug nodes, in epoch seconds.
        until: The end of the sparkline, in epoch seconds.
        span_s: Its length in seconds.
    """
    import plotly.graph_objects as go
    from plotly.subplots import make_subplots

    figure = make_subplots(rows=2, cols=1, row_heights=[0.6, 0.4], vertical_spacing=0.28)
    figure.add_trace(_map(go, status["partitions"]), row=1, col=1)
    per_second = Counter(int(until - time) for time in times if 0 <= until - time < span_s)
    seconds = range(span_s - 1, -1, -1)
    figure.add_trace(
        go.Scatter(
            x=[-second for second in seconds],
            y=[per_second[second] for second in seconds],
            mode="lines",
            fill="tozeroy",
            line={"width": 1.5, "color": "#1976d2"},
            hovertemplate="%{y} messages<extra>%{x} s</extra>",
        ),
        row=2,
        col=1,
    )
    figure.update_xaxes(gridcolor=FAINT, zeroline=False)
    figure.update_yaxes(visible=False, row=1, col=1)
    figure.update_xaxes(ticksuffix=" s", row=2, col=1)
    figure.update_yaxes(
        title="messages/s", rangemode="tozero", nticks=3, gridcolor=FAINT, row=2, col=1
    )
    figure.update_layout(
        showlegend=False,
        height=220,
        margin={"l": 50, "r": 80, "t": 10, "b": 25},
        template=None,
        font={"color": "#757575"},  # readable on white and on black
        paper_bgcolor=CLEAR,
        plot_bgcolor=CLEAR,
    )
    return figure


def _map(go: Any, partitions: Iterable[Mapping[str, Any]]) -> go.Scatter:
    """Return a mark per part, above the name of its worker."""
    parts = sorted(partitions, key=lambda part: (part["worker"] or "", part["name"]))
    heights: Counter[str] = Counter()
    x, y = [], []
    for part in parts:
        worker = part["worker"] or NOWHERE
        x.append(worker)
        y.append(heights[worker])
        heights[worker] += 1
    return go.Scatter(
        x=x,
        y=y,
        mode="markers+text",
        marker={
            "size": 16,
            "symbol": "square",
            "color": [COLORS.get(shown(part)["state"], PENDING) for part in parts],
        },
        text=[part_name(part) for part in parts],
        textposition="middle right",
        cliponaxis=False,
        customdata=[part["reason"] or f"{part['rate']:,.0f} messages/s" for part in parts],
        hovertemplate="%{text}: %{customdata}<extra>%{x}</extra>",
    )


def part_name(part: Mapping[str, Any]) -> str:
    """Return a replica's display name."""
    if "device" in part:
        return f"{part['name']} on {part['device']}"
    return f"{part['name']} #{part['replica']}" if part["replica"] else str(part["name"])
