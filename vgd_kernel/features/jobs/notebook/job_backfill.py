"""A backfill of a job as a Python object."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.features.jobs.cli.watching import watch_backfill
from vgd_kernel.features.jobs.model import BACKFILL_ACTIONS
from vgd_kernel.notebook.cards import card
from vgd_kernel.services.client import Client

SHOWN_TIMES = 20
"""Due times that a backfill shows in a cell's output."""


class Backfill:
    """The runs of a job for a past range; `Job.backfill` returns one.

    Attributes:
        id: The backfill ID. Empty for a dry run, or if there was nothing to run.
        times: Each ``due_time`` of the range with its ``action``: ``run``, or why it is skipped:
            ``succeeded``, or ``pending`` when a run for it was queued or running.
    """

    def __init__(self, server: Callable[[], Client], job: str, answer: Mapping[str, Any]) -> None:
        self._server, self._job = server, job
        self.id: str = (answer["backfill"] or {}).get("id", "")
        self.times: list[dict[str, str]] = answer["times"]

    def status(self) -> dict[str, Any]:
        """Return its ``state``, ``total`` and ``done`` runs, and ``counts`` by their state."""
        if not self.id:
            return {"state": "not started", "total": 0, "done": 0, "counts": {}}
        return self._server().backfill_status(self._job, self.id)

    def wait(self) -> dict[str, Any]:
        """Wait with a progress bar until all runs have ended, and return the `status`."""
        return watch_backfill(self._server(), self.status())

    def cancel(self) -> dict[str, Any]:
        """Cancel the queued and active runs, and return the `status`."""
        return self._server().cancel_backfill(self._job, self.id) if self.id else self.status()

    def __repr__(self) -> str:
        status = self.status()
        return f"<Backfill {self._range()}: {status['state']}, {self._progress(status)}>"

    def _repr_html_(self) -> str:
        status, hidden = self.status(), len(self.times) - SHOWN_TIMES
        rows = [
            (each["due_time"], BACKFILL_ACTIONS[each["action"]])
            for each in self.times[:SHOWN_TIMES]
        ]
        return card(
            f"backfill {self._range()}",
            state=status["state"],
            facts={"runs": self._progress(status)},
            columns=("due time", "action"),
            rows=rows + [(f"{hidden} more in .times", "")] * (hidden > 0),
        )

    def _range(self) -> str:
        return f"{self.times[0]['due_time']} to {self.times[-1]['due_time']}"

    def _progress(self, status: Mapping[str, Any]) -> str:
        planned = sum(each["action"] == "run" for each in self.times)
        counts = ", ".join(f"{count} {state}" for state, count in status["counts"].items())
        return counts or f"{planned} of {len(self.times)} due times need a run"
