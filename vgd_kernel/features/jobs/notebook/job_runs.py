"""Shows the runs of a job as tables, comparisons and Plotly figures."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, TypeGuard

from vgd_kernel.notebook.cards import card

if TYPE_CHECKING:
    import pandas as pd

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
            about=self["error"],
            facts={
                "due time": self.get("due_time", ""),
                "took": "" if took is None else f"{took:.1f} s",
                "executed copy": self["output"],
                "files": ", ".join(self["files"]),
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
    found = pd.DataFrame(rows, columns=None if rows else list(FIRST))
    for column in ("scheduled", "started", "finished"):
        if column in found:
            found[column] = pd.to_datetime(found[column], unit="s", utc=True).dt.round("s")
    return found[[*FIRST, *(column for column in found if column not in FIRST)]]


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
