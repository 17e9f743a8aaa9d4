"""The core methods of `Job` in a notebook: run, backfill, inspect, approve, pause and remove.

`Backfill` is the object that tracks or cancels the runs for a past time range.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Mapping
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.terminal import say
from vgd_kernel.features.jobs.cli.progress import missed_now, watch_backfill, watch_run
from vgd_kernel.features.jobs.model import (
    BACKFILL_ACTIONS,
    missed_lines,
    run_remarks,
    trigger_text,
    utc_text,
    waiting_text,
)
from vgd_kernel.features.jobs.names import with_parent_names
from vgd_kernel.features.jobs.notebook.job_runs import (
    ShownRun,
    comparison,
    draw,
    duration_of,
    table,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.cards import STATE, card
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.client import Client
from vgd_kernel.services.server_discovery import local_roots
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go


SHOWN_RUNS = 5
"""Number of recent runs in a job's cell output."""


SHOWN_TIMES = 20
"""Due times that a backfill shows in a cell's output."""


class Backfill:
    """The runs of a job for a past range; `Job.backfill` returns one.

    Attributes:
        id: The backfill ID. Empty for a dry run, or if there was nothing to run.
        times: Each ``due_time`` of the range with its ``action``: ``run``, or why it is skipped:
            ``succeeded``, ``appended``, or ``pending`` when a run for it was queued or running.
    """

    def __init__(self, server: Callable[[], Client], job: str, answer: Mapping[str, Any]) -> None:
        self._server, self._job, self._answer = server, job, answer
        self.id: str = (answer["backfill"] or {}).get("id", "")
        self.times: list[dict[str, str]] = answer["times"]

    def status(self) -> dict[str, Any]:
        """Return its ``state``, ``total`` and ``done`` runs, and ``counts`` by their state."""
        if not self.id:
            return {"state": "not started", "total": 0, "done": 0, "counts": {}}
        return self._server().backfill_status(self._job, self.id)

    def missed(self) -> list[dict[str, str]]:
        """Return the following jobs that did not run for a day of the range, and are not about to.

        Each has the keys ``job``, ``name``, ``day`` and ``reason``.
        """
        return self._missed(self.status())

    def _missed(self, status: Mapping[str, Any]) -> list[dict[str, str]]:
        return missed_now(self._server(), self._job, self._answer, status if self.id else None)

    def wait(self) -> dict[str, Any]:
        """Wait with a progress bar until all runs have ended, and return the `status`.

        It prints the following jobs that have `missed` a day.
        """
        status = watch_backfill(self._server(), self.status())
        for line in missed_lines(self._missed(status)):
            say(line, error=True)
        return status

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
        if hidden > 0:
            rows.append((f"{hidden} more in .times", ""))
        return card(
            f"backfill {self._range()}",
            state=status["state"],
            lines=missed_lines(self._missed(status)),
            facts={"runs": self._progress(status)},
            columns=("due time", "action"),
            rows=rows,
        )

    def _range(self) -> str:
        return f"{self.times[0]['due_time']} to {self.times[-1]['due_time']}"

    def _progress(self, status: Mapping[str, Any]) -> str:
        planned = sum(each["action"] == "run" for each in self.times)
        counts = ", ".join(f"{count} {state}" for state, count in status["counts"].items())
        return counts or f"{planned} of {len(self.times)} due times need a run"


class BaseJob:
    """The core methods of `Job`."""

    def __init__(self, id: str, space: str = "") -> None:
        """Create a reference to a job without contacting the server."""
        self.id = id
        self.space = space

    def _server(self) -> Client:
        return connect(space=self.space) if self.space else connect()

    def status(self) -> dict[str, Any]:
        """Return the job as JSON: name, target, trigger, next_run, last_run and so on.

        ``problem`` is the reason the job cannot run, such as a missing file, or empty if it can.
        ``waiting`` lists the upstream jobs that it waits for, if there are any.
        """
        return self._server().job(self.id)

    def run(
        self,
        parameters: Mapping[str, Any] | None = None,
        *,
        resume: str = "",
        due_time: str | date = "",
        append_again: bool = False,
        wait: bool = True,
        timeout_s: Duration = 300.0,
    ) -> dict[str, Any]:
        """Run the job now, outside its schedule, and show a progress bar.

        If this repeats a run that is older than another, a warning is issued before it starts.

        Args:
            parameters: Parameter overrides for this run.
            resume: The ID of a failed run to continue with its parameters. Notebooks in its flow
                that succeeded are not run again. It uses the current code and defaults.
            due_time: The logical date or time of the run, in the job's time zone. Defaults to now.
            append_again: Run even if the job has already appended rows for that day.
            wait: Wait for the run to finish before returning.
            timeout_s: The timeout in seconds.

        Returns:
            The run as JSON: state, output (path of the executed copy), results, error, and
            warning if it has one.

        Raises:
            ServerError: No server is available, a parameter is unknown, or the job has already
                appended for that day (status 409).
        """
        timeout_s = to_seconds(timeout_s)
        server, due_time = self._server(), str(due_time or "")
        shown = []
        if resume or due_time or not parameters:
            shown = server.retry_warnings(self.id, run=resume, due_time=due_time)
        show_warnings({"warnings": shown})
        consent: dict[str, Any] = {"append_again": True} if append_again else {}
        run = server.run_job(self.id, parameters, resume=resume, due_time=due_time, **consent)
        show_warnings({"warnings": [x for x in run.get("warnings", ()) if x not in shown]})
        if wait:
            run = watch_run(server, self.id, run["id"], timeout_s=timeout_s)
        return ShownRun(run)

    def backfill(
        self,
        start: str | date,
        end: str | date = "",
        *,
        rerun: bool = False,
        append_again: bool = False,
        dry_run: bool = False,
        wait: bool = True,
    ) -> Backfill:
        """Run the job for each scheduled time in a past range, oldest first (up to 1,000).

        Backfill runs alternate with scheduled runs, and continue after a server restart. The
        jobs that follow this one run too, and the result reports the days for which they did not.

        Args:
            start: The first date or time. Naive values are in the job's time zone.
            end: The last date or time, inclusive. Defaults to now.
            rerun: Also rerun times that already succeeded. They are skipped by default.
            append_again: Also run the days for which the job has already appended rows.
            dry_run: Only show what would run.
            wait: Wait for all runs to finish, and show a progress bar.

        Raises:
            ServerError: The job has no schedule, or the range is invalid, empty or too long.
        """
        answer = self._server().backfill(
            self.id,
            str(start),
            str(end or ""),
            rerun=rerun,
            dry_run=dry_run,
            append_again=append_again,
        )
        show_warnings(answer)
        backfill = Backfill(self._server, self.id, answer)
        if wait:
            backfill.wait()
        return backfill

    def runs(self) -> pd.DataFrame:
        """Return the runs, newest first: state, times (UTC), duration, results, parameters."""
        return table(self._server().runs(self.id))

    def compare(self, before: str = "", after: str = "") -> pd.DataFrame:
        """Compare the parameters, results and duration of two runs.

        Args:
            before: A run ID. Defaults to the second most recent successful run.
            after: A run ID. Defaults to the most recent successful run.

        Raises:
            FlowError: There is no such run.
        """
        runs = self._server().runs(self.id)
        good = [run for run in runs if run["state"] == "succeeded"]
        chosen = [
            next((run for run in runs if run["id"] == id), None) if id else other
            for id, other in ((before, [*good, None, None][1]), (after, [*good, None][0]))
        ]
        old, new = chosen
        if old is None or new is None:
            known = ", ".join(run["id"] for run in runs[:8]) or "none"
            raise FlowError(
                f"A comparison needs two runs, but the job has {len(good)} successful ones. Its "
                f"runs: {known}. Specify two of them, or run the job again."
            )
        return comparison(old, new)

    def figure(self, *results: str) -> go.Figure:
        """Return a Plotly figure of the results and duration of each run.

        Args:
            results: The names of the results to plot. Defaults to all numeric results.
        """
        return draw(self.status()["name"], self._server().runs(self.id), results)

    def log(self, run: str = "") -> str:
        """Return the log of a run. Defaults to the latest run."""
        last = self.status()["last_run"]
        id = run or (last["id"] if last else "")
        return str(self._server().run_log(self.id, id)["text"]) if id else ""

    def files(self, run: str = "", pattern: str = "*") -> list[Path]:
        """Return the absolute paths of the files that a run saved, such as its reports.

        The server must be on this machine. Otherwise, download the files from `report_url`.

        Args:
            run: The run ID. Defaults to the latest run.
            pattern: Return only the files that match this glob pattern, such as ``"*.csv"``.

        Raises:
            FlowError: The run's folder is not on this machine.
            ServerError: There is no such run.
        """
        server = self._server()
        record = server.wait_run(self.id, run, timeout_s=0) if run else self.status()["last_run"]
        if not record or not record["files"]:
            return []
        # A run lists its files relative to the server's root, or by absolute path outside it.
        # The root of a server that is known only by its URL, as on a hub, is above the notebook.
        for root in (*local_roots(server.url), Path.cwd(), *Path.cwd().parents):
            if (root / record["folder"]).is_dir():
                return [root / file for file in record["files"] if Path(file).match(pattern)]
        raise FlowError(
            f"The folder of run {record['id']} was not found: it was deleted, or it belongs to "
            "another machine or space. In that case, download its files from job.report_url."
        )

    @property
    def report_url(self) -> str:
        """The URL of the latest report, for anyone with access to the job or its report."""
        return self._server().report_url(self.id)

    @property
    def form_url(self) -> str:
        """The URL of a form with the job's parameters, for anyone who may run the job."""
        return self._server().form_url(self.id)

    def approve(self) -> None:
        """Approve the job's current files, including edits by users who cannot schedule jobs."""
        self._server().approve_job(self.id)

    def pause(self) -> None:
        """Pause the job. It can still be run manually."""
        self._server().pause_job(self.id)

    def resume(self) -> None:
        """Resume a paused job."""
        self._server().resume_job(self.id)

    def watermarks(self) -> list[dict[str, Any]]:
        """Return the ``id``, ``step``, ``column`` and ``value`` of each incremental load."""
        return self._server().watermarks(self.id)

    def reset_watermarks(self, step: str | None = None) -> None:
        """Forget how far the job's incremental loads have read, so that they load everything.

        Args:
            step: Resets only the step with this name or ID, or the one of `watermarks` with this
                ID.
        """
        self._server().reset_watermarks(self.id, step)

    def remove(self) -> None:
        """Delete the job and its run history. Executed notebooks stay on disk."""
        self._server().remove_job(self.id)

    def __repr__(self) -> str:
        status = with_parent_names(self.status(), self._server().jobs)
        target = status["target"] + (" (missing)" if status.get("problem") else "")
        return (
            f"<Job {status['name']}: {target} {trigger_text(status['trigger'])}, "
            f"{waiting_text(status) or 'next ' + _moment(status['next_run'])}>"
        )

    def _repr_html_(self) -> str:
        status = with_parent_names(self.status(), self._server().jobs)
        runs = self._server().runs(self.id)[:SHOWN_RUNS]
        state = ""
        if status.get("problem"):
            state = "missing"
        elif status["paused"]:
            state = "paused"
        return card(
            status["name"],
            state=state,
            about=status.get("problem") or waiting_text(status),
            facts={
                "runs": status["target"],
                "schedule": trigger_text(status["trigger"]),
                "parameters": ", ".join(f"{k} = {v!r}" for k, v in status["parameters"].items()),
                "next run": _moment(status["next_run"]),
                "loaded up to": ", ".join(
                    f"{each['column']} = {each['value']}" for each in status.get("watermarks", ())
                ),
            },
            columns=("run", STATE, "started", "seconds", "results"),
            rows=[
                (
                    run["id"], run["state"], _moment(run["started"]), duration_of(run) or "",
                    f"{run['results'] or ''} {run_remarks(run)}".strip(),
                )
                for run in runs
            ],
        )  # fmt: skip


def _moment(epoch_s: float | None) -> str:
    """Format a timestamp in UTC, or return ``never`` for None."""
    return "never" if epoch_s is None else utc_text(epoch_s)


def show_warnings(answer: Mapping[str, Any], stacklevel: int = 3) -> None:
    """Show the server's warnings about likely mistakes."""
    for text in answer.get("warnings", ()):
        warnings.warn(text, stacklevel=stacklevel)
