"""Shows the runs of a job as tables, comparisons and Plotly figures."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, TypeGuard

from vgd_kernel.features.jobs.model import run_remarks
from vgd_kernel.notebook.cards import COLORS, PENDING, card

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go


Run = Mapping[str, Any]
"""A run as the server describes it, see `vgd_kernel.features.jobs.model.JobRun`."""

FIRST = ("id", "state", "cause", "scheduled", "started", "duration_s", "error")
"""The leading columns of the table of runs."""


class ShownRun(dict[str, Any]):
    """A run (a ``dict``) that is displayed as a card."""

    def _repr_html_(self) -> str:
        took = duration_of(self)
        return card(
            f"run {self['id']}",
            state=self["state"],
            about=run_remarks(self),
            facts={
                "due time": self.get("due_time", ""),
                "took": "" if took is None else f"{took:.1f} s",
                "executed copy": self["output"],
                "files": ", ".join([*self["files"], *self.get("outside_files", ())]),
            },
            columns=("", "name", "value"),
            rows=[
                (what, name, value)
                for what in ("parameter", "result")
                for name, value in self[f"{what}s"].items()
            ],
        )


def table(runs: Iterable[Run]) -> pd.DataFrame:
    """Return a row per run: times in UTC, a column ``duration_s``, results and parameters."""
    import pandas as pd

    rows = [{**run, "duration_s": duration_of(run)} for run in runs]
    frame = pd.DataFrame(rows, columns=None if rows else list(FIRST))
    for column in ("scheduled", "started", "finished"):
        if column in frame:
            frame[column] = pd.to_datetime(frame[column], unit="s", utc=True).dt.round("s")
    return frame[[*FIRST, *(column for column in frame if column not in FIRST)]]


def duration_of(run: Run) -> float | None:
    """Return how long a run took in seconds, None when it has not ended."""
    if run["started"] is None or run["finished"] is None:
        return None
    return round(float(run["finished"]) - float(run["started"]), 3)


def comparison(before: Run, after: Run) -> pd.DataFrame:
    """Compare the parameters and results of two runs, with a row per value.

    The index has what a value is (``run``, ``parameter``, ``result``) and its name; the columns are
    ``before``, ``after``, ``changed`` and, for numbers, their ``difference``.
    """
    import pandas as pd

    old, new = dict(_values(before)), dict(_values(after))
    names = list(dict.fromkeys([*old, *new]))
    rows = [(old.get(name), new.get(name)) for name in names]
    return pd.DataFrame(
        {
            "before": pd.Series([one for one, _ in rows], dtype=object),
            "after": pd.Series([other for _, other in rows], dtype=object),
            "changed": [one != other for one, other in rows],
            "difference": [
                other - one if is_number(one) and is_number(other) else None for one, other in rows
            ],
        }
    ).set_index(pd.MultiIndex.from_tuples(names, names=["what", "name"]))


def _values(run: Run) -> Iterator[tuple[tuple[str, str], Any]]:
    yield ("run", "state"), run["state"]
    yield ("run", "duration_s"), duration_of(run)
    for what in ("parameter", "result"):
        for name, value in run[f"{what}s"].items():
            yield (what, name), value


def is_number(value: Any) -> TypeGuard[float]:
    return isinstance(value, (int, float)) and not isinstance(value, bool)


ROW_PX = 130
"""Height of the line of one result."""


def draw(name: str, runs: Sequence[Run], results: Sequence[str] = ()) -> go.Figure:
    """Plot the named (or all numeric) results and the duration of a job's finished runs."""
    import plotly.graph_objects as go
    from plotly.subplots import make_subplots

    ended = sorted((run for run in runs if duration_of(run) is not None), key=_begun)
    numeric = {
        key: None for run in ended for key, value in run["results"].items() if is_number(value)
    }
    names = [*(results or numeric), "duration (s)"]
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
