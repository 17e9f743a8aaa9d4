"""Scheduled notebooks and flows. Features add methods to `Job` in ``notebook/job_methods.py``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.terminal import say
from vgd_kernel.feature import extended
from vgd_kernel.features.jobs.client import job_target
from vgd_kernel.features.jobs.notebook.base_job import BaseJob, show_warnings
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.times import to_number
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.local_zone import moment_in

if TYPE_CHECKING:
    from vgd_kernel.assembled import ExtendedJob


else:
    ExtendedJob = extended(BaseJob, "notebook.job_methods")


class Job(ExtendedJob):
    """A notebook or a flow that runs on a schedule.

    Attributes:
        id: Its id on the server.
        space: In a JupyterHub, where it runs: ``@GROUP``, or who shares it; empty for one's own.
    """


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
    show_warnings(created)
    if created.get("watches"):
        say(f"The job watches {created['watches']}", error=True)
    return Job(created["id"], space)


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
