"""Notebook displays for a deployment: its replica chart, history and promotion preview."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from html import escape
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.cli.formatting import figure_texts, percent, promotion_lines
from vgd_kernel.notebook.cards import CLEAR, COLORS, PENDING, card
from vgd_kernel.toolkit.telemetry.faults import shown

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go


SHOWN_REVISIONS = 20
"""The number of recent revisions that are displayed; `History.frame` has all."""


@dataclass(frozen=True, slots=True)
class History:
    """The outcomes and metrics of a deployment's revisions.

    Attributes:
        name: The deployment name.
        revisions: Oldest first, each with ``verdict``, ``text`` and ``availability``.
        figures: ``availability``, ``healthy`` (the share of the time within the limits of its
            fitness nodes), ``mttr_s``, ``change_failure_rate`` and ``deployments_per_day`` over the
            last ``days``. A metric without data is None.
    """

    name: str
    revisions: list[dict[str, Any]]
    figures: dict[str, Any]

    def frame(self) -> pd.DataFrame:
        """Return the revisions as a table."""
        import pandas as pd

        return pd.DataFrame(self.revisions).set_index("revision")

    def __repr__(self) -> str:
        figures = ", ".join(f"{name} {text}" for name, text in figure_texts(self.figures).items())
        return f'<History of "{self.name}": {figures}>'

    def _repr_html_(self) -> str:
        return card(
            self.name,
            about=f"The last {self.figures['days']:g} days",
            facts=figure_texts(self.figures),
            columns=("revision", "created", "rollout", "verdict", "availability", ""),
            rows=map(_row, reversed(self.revisions[-SHOWN_REVISIONS:])),
        )


def _row(revision: dict[str, Any]) -> tuple[Any, ...]:
    created = time.strftime("%Y-%m-%d %H:%M", time.localtime(revision["created"]))
    up = percent(revision["availability"])
    return (
        revision["revision"],
        created,
        revision["strategy"],
        revision["verdict"],
        up,
        revision["text"],
    )


@dataclass(frozen=True, slots=True)
class Promotion:
    """A preview of the changes that promoting a deployment to a stage would make.

    Attributes:
        facts: The flow's ``changes``, ``values``, ``secrets`` and ``placement``, and the
            ``obstacles`` that block the promotion.
    """

    facts: dict[str, Any]

    def __repr__(self) -> str:
        return "\n".join(promotion_lines(self.facts))

    def _repr_html_(self) -> str:
        return f"<pre>{escape(repr(self))}</pre>"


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
    """
    import plotly.graph_objects as go
    from plotly.subplots import make_subplots

    figure = make_subplots(rows=2, cols=1, row_heights=[0.6, 0.4], vertical_spacing=0.28)
    figure.add_trace(_replica_markers(go, status["partitions"]), row=1, col=1)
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


def _replica_markers(go: Any, partitions: Iterable[Mapping[str, Any]]) -> go.Scatter:
    """Return a scatter trace with one marker per replica, stacked above its worker's name."""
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
    if "device" in part:
        return f"{part['name']} on {part['device']}"
    return f"{part['name']} #{part['replica']}" if part["replica"] else str(part["name"])
