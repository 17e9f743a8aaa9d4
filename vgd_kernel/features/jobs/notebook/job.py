"""Scheduled notebooks and flows as Python objects."""

from __future__ import annotations

import warnings
from collections.abc import Iterable, Mapping
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.progress import watch_run
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.hub.client import job_target
from vgd_kernel.features.hub.notebook.sharing import Shares
from vgd_kernel.features.hub.sharing import Level
from vgd_kernel.features.jobs.model import trigger_text, utc_text
from vgd_kernel.features.jobs.notebook.job_backfill import Backfill
from vgd_kernel.features.jobs.notebook.job_figure import draw
from vgd_kernel.features.jobs.notebook.job_runs import ShownRun, comparison, duration_of, table
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.times import to_number
from vgd_kernel.notebook.cards import STATE, card
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.client import Client
from vgd_kernel.services.local_zone import moment_in

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go

SHOWN_RUNS = 5
"""Runs that a job shows of itself, the newest."""


class Job:
    """A notebook or a flow that runs on a schedule.

    Attributes:
        id: Its id on the server.
        space: In a JupyterHub, where it runs: ``@GROUP``, or who shares it; empty for one's own.
    """

    def __init__(self, id: str, space: str = "") -> None:
        """Point at a job; nothing is asked of the server yet."""
        self.id = id
        self.space = space

    def _server(self) -> Client:
        return connect(space=self.space) if self.space else connect()

    def status(self) -> dict[str, Any]:
        """Return the job as JSON: name, target, trigger, next_run, last_run and so on.

        ``problem`` says why it cannot run, such as a missing file; it is empty otherwise.
        """
        return self._server().job(self.id)

    def run(
        self,
        parameters: Mapping[str, Any] | None = None,
        *,
        resume: str = "",
        due_time: str | date = "",
        wait: bool = True,
        timeout_s: float = 300.0,
    ) -> dict[str, Any]:
        """Run it now, outside its schedule; a bar shows how far it is.

        Args:
            parameters: Values for this run in place of the job's.
            resume: Id of a run that failed: notebooks of its flow that succeeded do not run again.
            due_time: Date or time that the run is for, in the job's time zone; now by default.
            wait: Return when it has ended; else at once.
            timeout_s: Longest wait, in seconds.

        Returns:
            The run as JSON: state, output (path of the executed copy), results, error.

        Raises:
            ServerError: No server, or a parameter that it does not have.
        """
        run = self._server().run_job(
            self.id, parameters, resume=resume, due_time=str(due_time or "")
        )
        _warn(run)
        if wait:
            run = watch_run(self._server(), self.id, run["id"], timeout_s=timeout_s)
        return ShownRun(run)

    def backfill(
        self,
        start: str | date,
        end: str | date = "",
        *,
        rerun: bool = False,
        dry_run: bool = False,
        wait: bool = True,
    ) -> Backfill:
        """Run it once for each due time of a past range, oldest first; at most 1000 times.

        The runs take turns with the regular ones, and continue after a restart of the server.

        Args:
            start: First date or time, in the job's time zone unless it has its own.
            end: Last one, inclusive; now by default.
            rerun: Also run the times that have succeeded; by default they are skipped.
            dry_run: Only show what would run.
            wait: Return when all runs have ended, with a progress bar; else at once.

        Raises:
            ServerError: The job has no schedule, or the range is invalid, empty or too long.
        """
        answer = self._server().backfill(
            self.id, str(start), str(end or ""), rerun=rerun, dry_run=dry_run
        )
        _warn(answer)
        backfill = Backfill(self._server, self.id, answer)
        if wait:
            backfill.wait()
        return backfill

    def runs(self) -> pd.DataFrame:
        """Return the runs, newest first: state, times (UTC), duration, results, parameters."""
        return table(self._server().runs(self.id))

    def compare(self, before: str = "", after: str = "") -> pd.DataFrame:
        """Return what changed from one run to another: parameters, results, duration.

        Args:
            before: Id of a run; the last but one that succeeded when empty.
            after: Id of the other; the last one that succeeded when empty.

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
                f"comparing needs two runs, and the job has {len(good)} that succeeded; its runs "
                f"are: {known}. Name two of them, or run it again."
            )
        return comparison(old, new)

    def figure(self, *results: str) -> go.Figure:
        """Return a Plotly figure of results over the runs, and of how long these took.

        Args:
            results: Names of the results; all that are numbers when there are none.
        """
        return draw(self.status()["name"], self._server().runs(self.id), results)

    def log(self, run: str = "") -> str:
        """Return what a run printed; the last one when no id is given."""
        last = self.status()["last_run"]
        id = run or (last["id"] if last else "")
        return str(self._server().run_log(self.id, id)["text"]) if id else ""

    @property
    def report_url(self) -> str:
        """The address of its newest report; it opens for those who may see job or report."""
        return self._server().report_url(self.id)

    def share(self, to: str, may: Level = "look") -> Shares:
        """Share it with a user or an ``@GROUP`` of the hub, as far as their role allows.

        Args:
            to: Who gets it.
            may: ``look``: its runs, logs and reports; ``run``: also run, cancel and pause it;
                ``edit``: also change its schedule, parameters and notices, but not its file.
        """
        return Shares([self._server().share("job", self.id, to, may)])

    def share_report(self, to: str) -> Shares:
        """Let a user or an ``@GROUP`` open `report_url`, and see nothing else of the job."""
        return Shares([self._server().share("report", self.id, to)])

    def unshare(self, to: str = "") -> None:
        """Withdraw the job and its report from a user or group, or from all."""
        self._server().withdraw(["job", "report"], self.id, to)

    def pause(self) -> None:
        """Run it only on demand from now on."""
        self._server().pause_job(self.id)

    def resume(self) -> None:
        """Let it run by its trigger again."""
        self._server().resume_job(self.id)

    def remove(self) -> None:
        """Forget the job and its runs; executed copies stay on disk."""
        self._server().remove_job(self.id)

    def __repr__(self) -> str:
        """Say target, schedule and next run."""
        status = self.status()
        target = status["target"] + (" (missing)" if status.get("problem") else "")
        return (
            f"<Job {status['name']}: {target} {trigger_text(status['trigger'])}, "
            f"next {_moment(status['next_run'])}>"
        )

    def _repr_html_(self) -> str:
        status, runs = self.status(), self._server().runs(self.id)[:SHOWN_RUNS]
        return card(
            status["name"],
            state="missing" if status.get("problem") else "paused" if status["paused"] else "",
            about=status.get("problem", ""),
            facts={
                "runs": status["target"],
                "schedule": trigger_text(status["trigger"]),
                "parameters": ", ".join(f"{k} = {v!r}" for k, v in status["parameters"].items()),
                "next run": _moment(status["next_run"]),
            },
            columns=("run", STATE, "started", "seconds", "results"),
            rows=[
                (
                    run["id"], run["state"], _moment(run["started"]), duration_of(run) or "",
                    run["error"] or run["results"],
                )
                for run in runs
            ],
        )  # fmt: skip


def _moment(epoch_s: float | None) -> str:
    """Return a time of the server for people, in UTC; ``never`` for none."""
    return "never" if epoch_s is None else utc_text(epoch_s)


def schedule(
    target: str | Path,
    when: str | float | timedelta | datetime | Job | Mapping[str, Any],
    *,
    parameters: Mapping[str, Any] | None = None,
    name: str = "",
    timezone: str = "",
    into: str = "",
    space: str = "",
    files: Iterable[str | Path] = (),
    **fields: Any,
) -> Job:
    """Run a notebook or a flow on a schedule.

    Args:
        target: Path of the file, absolute or relative to this process's folder.
        when: Cron text with five fields (``"0 6 * * *"``) or six (seconds first); seconds, a
            duration such as ``"15m"`` or a `timedelta` from run to run; a moment for a single run;
            a job that it starts after; or a trigger as `vgd_kernel.features.jobs.model` has it.
            The path of a file trigger, ``{"kind": "file", "path": "data/*.csv"}``, starts at the
            server's root folder.
        parameters: Values for the parameters of the target (a notebook's cell tagged
            ``parameters``).
        name: Name of the job; the target's name when absent.
        timezone: IANA name of the zone of the schedule and its due times, such as
            ``Europe/Berlin``; when empty, that of this machine (for an interval, the server's).
        into: Name of the parameter that gets the due time, which every run also has in the
            variable ``VGD_DUE_TIME``. With a trigger that is no schedule it gets the results of the
            job before, the changed files or the message.
        space: In a JupyterHub, the ``@GROUP`` in whose space it runs. The target is copied there,
            into a folder with your name; if it is not here, it is a path in that space.
        files: Further files or folders that are copied along, up to 25 MB a file.
        fields: Further ones of a job: ``retries={"times": 3}``, ``timeout_s=600``,
            ``notify=[{"to": "mailto:…", "on": ["success"], "attach": ["pdf", "tables"]}]``, ….

    Raises:
        ServerError: No such file, a wrong cron text or parameter (status 400), or no server.
    """
    server = connect(space=space) if space else connect()
    created = server.create_job(
        job_target(server, target, space, [files] if isinstance(files, str | Path) else files),
        trigger=trigger_of(when, timezone, into),
        parameters=dict(parameters or {}),
        name=name,
        **fields,
    )
    _warn(created)
    if created.get("watches"):
        say(f"The job watches {created['watches']}", error=True)
    return Job(created["id"], space)


def _warn(answer: Mapping[str, Any]) -> None:
    """Warn of what the server takes for a slip."""
    for text in answer.get("warnings", ()):
        warnings.warn(text, stacklevel=3)


def trigger_of(
    when: str | float | timedelta | datetime | Job | Mapping[str, Any],
    timezone: str,
    into: str = "",
) -> dict[str, Any]:
    """Return the trigger of a job for these arguments of `schedule`.

    Raises:
        FlowError: ``timezone`` or ``into`` would have no effect.
    """
    trigger: dict[str, Any]
    match when:
        case str() if when.strip()[-1:].isalpha() and (every_s := to_number(when)) != when:
            trigger = {"kind": "interval", "every_s": every_s}
        case str():
            trigger = {"kind": "cron", "cron": when}
        case timedelta():
            trigger = {"kind": "interval", "every_s": when.total_seconds()}
        case datetime():
            trigger = {"kind": "once", "at": when.isoformat()}
        case Job():
            trigger = {"kind": "job", "job": when.id}
        case Mapping():
            trigger = dict(when)
        case _:
            trigger = {"kind": "interval", "every_s": when}
    kind = trigger.get("kind")
    for argument, field, value, applies in (
        ("timezone", "timezone", timezone, kind in ("cron", "interval", "once")),
        ("into", "parameter", into, kind != "none"),
    ):
        if value and (not applies or trigger.setdefault(field, value) != value):
            reason = f"the trigger has its own {field}" if applies else "the job has no schedule"
            raise FlowError(f"{argument}={value!r} has no effect: {reason}. Remove it.")
    if kind == "once" and isinstance(trigger.get("at"), str):
        trigger["at"] = moment_in(trigger["at"], trigger.get("timezone", ""))
    return trigger


def jobs(space: str = "") -> list[Job]:
    """Return all jobs of the server, or those that one may see in a space of the hub."""
    return [Job(status["id"], space) for status in connect(space=space).jobs()]


__all__ = ("Job", "jobs", "schedule", "trigger_of")
