"""The results of a job over its runs, as a Plotly figure."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.jobs.notebook.job_runs import Run, duration_of, is_number
from vgd_kernel.notebook.cards import COLORS, PENDING

if TYPE_CHECKING:
    import plotly.graph_objects as go

ROW_PX = 130
"""Height of the line of one result."""


def draw(name: str, runs: Sequence[Run], results: Sequence[str] = ()) -> go.Figure:
    """Plot the named (or all numeric) results and the duration of a job's finished runs."""
    import plotly.graph_objects as go
    from plotly.subplots import make_subplots

    ended = sorted((run for run in runs if duration_of(run) is not None), key=_begun)
    found = {
        key: None for run in ended for key, value in run["results"].items() if is_number(value)
    }
    names = [*(results or found), "duration (s)"]
    figure = make_subplots(rows=len(names), cols=1, shared_xaxes=True, vertical_spacing=0.06)
    for row, each in enumerate(names[:-1], 1):
        have = [run for run in ended if is_number(run["results"].get(each))]
        values = [run["results"][each] for run in have]
        figure.add_trace(_line(go, have, values, each), row=row, col=1)
        figure.update_yaxes(title=each, row=row, col=1)
    figure.add_trace(_bars(go, ended), row=len(names), col=1)
    figure.update_yaxes(title=names[-1], rangemode="tozero", row=len(names), col=1)
    figure.update_layout(
        title=f"{name}: {len(ended)} runs",
        showlegend=False,
        height=90 + ROW_PX * len(names),
        margin={"l": 60, "r": 20, "t": 50, "b": 40},
        template="plotly_white",
    )
    return figure


def _begun(run: Run) -> float:
    return float(run["started"])


def _times(runs: Sequence[Run]) -> list[datetime]:
    return [datetime.fromtimestamp(_begun(run), UTC) for run in runs]


def _about(runs: Sequence[Run]) -> list[str]:
    """Return the hover text of each run: its parameters, or its cause."""
    return [
        ", ".join(f"{key} = {value}" for key, value in run["parameters"].items()) or run["cause"]
        for run in runs
    ]


def _line(go: Any, runs: Sequence[Run], values: Sequence[float], name: str) -> Any:
    return go.Scatter(
        x=_times(runs),
        y=list(values),
        mode="lines+markers",
        line={"width": 1.5, "color": "#1976d2"},
        text=_about(runs),
        hovertemplate="%{y}<br>%{text}<extra>" + name + "</extra>",
    )


def _bars(go: Any, runs: Sequence[Run]) -> Any:
    return go.Scatter(
        x=_times(runs),
        y=[duration_of(run) for run in runs],
        mode="markers",
        marker={"size": 9, "color": [COLORS.get(run["state"], PENDING) for run in runs]},
        text=[run["error"][:100] or run["state"] for run in runs],
        hovertemplate="%{y:.1f} s<br>%{text}<extra></extra>",
    )
