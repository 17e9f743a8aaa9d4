"""The notebook API for scheduling: `schedule`, `jobs` and the `Job` class.

Features add methods to `Job` in ``notebook/job_methods.py``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime, time, timedelta, tzinfo
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.cli.options import read_labels
from vgd_kernel.cli.terminal import say
from vgd_kernel.feature_methods import with_feature_methods
from vgd_kernel.features.jobs.client import job_target
from vgd_kernel.features.jobs.model import JobPlan
from vgd_kernel.features.jobs.notebook.base_job import BaseJob, show_warnings
from vgd_kernel.features.jobs.notebook.deferred_schedules import defer_schedule
from vgd_kernel.features.jobs.notebook.submission import Submission
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.base_client import request_value
from vgd_kernel.services.local_zone import moment_in
from vgd_kernel.toolkit.builder.names import did_you_mean, nearest
from vgd_kernel.toolkit.units.times import to_number

if TYPE_CHECKING:
    from vgd_kernel.assembled import ExtendedJob
else:
    ExtendedJob = BaseJob


@with_feature_methods(BaseJob, "notebook.job_methods")
class Job(ExtendedJob):
    """A notebook or a flow that runs on a schedule.

    Attributes:
        id: The job ID on the server.
        space: On a JupyterHub, the space that it runs in: ``@GROUP``, or the user who shared it.
            Empty for your own space.
    """


def schedule(
    target: str | Path,
    when: str | float | timedelta | datetime | Job | Sequence[Job | str] | Mapping[str, Any] | None,
    *,
    parameters: Mapping[str, Any] | None = None,
    name: str = "",
    timezone: str | tzinfo = "",
    into: str = "",
    on: str | Mapping[str, str] | None = None,
    space: str = "",
    files: Iterable[str | Path] = (),
    replace: bool | None = None,
    **fields: Any,
) -> Job:
    """Run a notebook or a flow on a schedule.

    After a notebook's last cell, the job waits for a batch that ``flow.run()`` has started, and
    fails if that does. A flow that repeats gets 10 seconds to finish its work. So does a run that
    is canceled or times out, after a ``KeyboardInterrupt``; a Dask task is not interrupted.

    Args:
        target: The file path, absolute or relative to the working directory.
        when: A cron expression with five fields (``"0 6 * * *"``) or six (seconds first); an
            interval in seconds, as a string such as ``"15m"`` or as a `timedelta`; a datetime for a
            single run; an upstream job; a list of upstream jobs or their names, which must all
            succeed for the same day; or a trigger as defined in
            `vgd_kernel.features.jobs.model`. The path of a file trigger,
            ``{"kind": "file", "path": "data/*.csv"}``, is relative to the server's root folder.
            With None, the job runs only on demand.
        parameters: Parameter values for the target (a notebook's cell tagged ``parameters``).
            Dates arrive as ISO 8601 strings, and durations as seconds.
        name: The job name. Defaults to the target's name.
        timezone: The IANA time zone for the schedule and due times, such as ``Europe/Berlin``.
            Defaults to this machine's time zone, or the server's for an interval. When the clocks
            change, a fixed time such as 02:30 runs once, at the next time that exists. For a list
            of jobs, it decides the day of their runs, and defaults to the zone that they share.
        into: The parameter that receives the due time, which is also available in ``VGD_DUE_TIME``.
            With other triggers, it receives the upstream job's results, the changed files or the
            message. For a list of jobs, it receives their results by job name.
        on: Labels that the worker must have (``{"site": "plant-1"}`` or ``"site=plant-1"``). By
            default, the job runs on the server's machine.
        space: On a JupyterHub, the ``@GROUP`` space to run in. The target is copied to a folder
            with your name in that space. If it does not exist locally, it is treated as a path in
            that space.
        files: Additional files or folders to copy, up to 25 MB per file.
        replace: By default, the call updates the job that its cell made, or else the one of the
            same name and file, and keeps the options that it never set. A script's call with other
            ``parameters`` than that job's needs ``name`` or True. True resets the options that you
            leave out, and with ``name`` it updates that job whatever it runs. False adds a job.
        fields: Other job settings, such as ``retries=3``, ``timeout_s=600``,
            ``on_interrupt="fail"`` for a job that is unsafe to repeat after a server restart,
            ``record_pandas=True`` to keep a notebook's pandas steps in each run's history, or
            ``notify=[{"to": "mailto:…", "on": ["success"], "attach": ["pdf", "tables"]}]``.
            With ``"include_error": True``, a failure email has the error message. A run that waits
            for a retry counts toward ``at_once``.

    Raises:
        ServerError: The file does not exist, the cron expression or a parameter is invalid (status
            400), or no server is available.
    """
    plan = plan_of(when, parameters, name, timezone, into, placed(fields, on))
    if deferred := defer_schedule(target, plan):
        return cast(Job, deferred)
    server = connect(space=space) if space else connect()
    submission = Submission(server, space, [str(target)], plan, replace=replace)
    path = job_target(server, target, space, [files] if isinstance(files, str | Path) else files)
    return scheduled(submission.send(path, is_named=bool(name)), space)


def placed(fields: Mapping[str, Any], on: str | Mapping[str, str] | None) -> Mapping[str, Any]:
    """Return a job's settings with the labels of ``on`` in its placement."""
    if on is None:
        return fields
    placement = dict(fields.get("placement") or {})
    if placement.get("labels"):
        raise FlowError("Pass the worker's labels either as on= or in placement=, not both.")
    return {**fields, "placement": placement | {"labels": read_labels(on)}}


def plan_of(
    when: str | float | timedelta | datetime | Job | Sequence[Job | str] | Mapping[str, Any] | None,
    parameters: Mapping[str, Any] | None,
    name: str,
    timezone: str | tzinfo,
    into: str,
    fields: Mapping[str, Any],
) -> dict[str, Any]:
    """Return the fields of a job, except its target, for these arguments of `schedule`."""
    _check_setting_names(fields)
    plan = dict(trigger=trigger_of(when, timezone, into), name=name, **_job_settings(fields))
    if parameters is not None:  # otherwise an update keeps those that were entered in the form
        plan["parameters"] = dict(parameters)
    return plan


def scheduled(status: Mapping[str, Any], space: str) -> Job:
    """Show the server's remarks about a job that was created or updated, and return the job."""
    show_warnings(status, stacklevel=4)
    if status.get("watches"):
        say(f"The job watches {status['watches']}", error=True)
    return Job(status["id"], space)


def _job_settings(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return job settings as JSON data; ``retries=2`` is short for ``{"times": 2}``.

    Raises:
        FlowError: A value has no JSON form.
    """
    settings: dict[str, Any] = request_value(fields)
    if type(settings.get("retries")) is int:
        settings["retries"] = {"times": settings["retries"]}
    return settings


def _check_setting_names(names: Iterable[str]) -> None:
    """Refuse a misspelled job setting as the server would, and suggest the right name."""
    known = {name: name for name in (*JobPlan.model_fields, "into", "files", "replace")}
    for name in names:
        if name not in known and (advice := did_you_mean(nearest(name, known))):
            raise ServerError(f'Unknown job setting "{name}". {advice}', status=400)


def trigger_of(
    when: str | float | timedelta | datetime | Job | Sequence[Job | str] | Mapping[str, Any] | None,
    timezone: str | tzinfo,
    into: str = "",
) -> dict[str, Any]:
    """Return the trigger of a job for these arguments of `schedule`.

    Raises:
        FlowError: ``when`` is incomplete, or ``timezone`` or ``into`` would have no effect.
    """
    trigger: dict[str, Any]
    timezone = request_value(timezone)
    match when:
        case None:
            trigger = {"kind": "none"}
        case str() if when.strip()[-1:].isalpha() and (every_s := to_number(when)) != when:
            trigger = {"kind": "interval", "every_s": every_s}
        case str():
            trigger = {"kind": "cron", "cron": when}
        case timedelta():
            trigger = {"kind": "interval", "every_s": when.total_seconds()}
        case datetime():
            trigger = {"kind": "once", "at": when.isoformat()}
        case date():
            raise FlowError(
                f"{when} has no time of day. For a single run, pass a datetime, such as "
                f"datetime({when.year}, {when.month}, {when.day}, 6, 0)."
            )
        case time():
            raise FlowError(
                f'{when} has no date. To run daily, pass "{when.minute} {when.hour} * * *".'
            )
        case Job():
            trigger = {"kind": "job", "job": when.id}
        case list() | tuple():
            trigger = _after_jobs(when)
        case Mapping():
            trigger = request_value(when)
        case _:
            trigger = {"kind": "interval", "every_s": when}
    kind = trigger.get("kind")
    for argument, field, value, applies in (
        ("timezone", "timezone", timezone, kind in ("cron", "interval", "once", "jobs")),
        ("into", "parameter", into, kind != "none"),
    ):
        if value and (not applies or trigger.setdefault(field, value) != value):
            reason = f"the trigger has its own {field}" if applies else "the job has no schedule"
            raise FlowError(f"{argument}={value!r} has no effect: {reason}. Remove it.")
    if kind == "once" and isinstance(trigger.get("at"), str):
        trigger["at"] = moment_in(trigger["at"], trigger.get("timezone", ""))
    return trigger


def _after_jobs(parents: Sequence[Job | str]) -> dict[str, Any]:
    if not parents or not all(isinstance(parent, Job | str) for parent in parents):
        raise FlowError(
            "The list must contain the jobs to follow, or their names. For a job that runs only on "
            "demand, pass None."
        )
    ids = list(dict.fromkeys(each.id if isinstance(each, Job) else each for each in parents))
    return {"kind": "jobs", "jobs": ids} if len(ids) > 1 else {"kind": "job", "job": ids[0]}


def jobs(space: str = "") -> list[Job]:
    """Return the server's jobs, or those that you can access in a hub space."""
    return [Job(status["id"], space) for status in connect(space=space).jobs()]
