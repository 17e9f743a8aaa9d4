"""The data model of jobs: triggers, retries, notifications and runs.

A job is a notebook or a flow with parameters and a trigger. These models are the JSON of the REST
API, of ``vgd job --json`` and of the store.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, date, datetime
from typing import Annotated, Any, Literal

from pydantic import AwareDatetime, BaseModel, ConfigDict, Field

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.units.times import OptionalDays, OptionalSeconds, Seconds, exact_duration

RunState = Literal["queued", "running", "succeeded", "failed", "cancelled", "skipped"]

Occasion = Literal["failure", "recovery", "success"]

AttachmentKind = Literal["html", "pdf", "tables"]

ENDED = frozenset({"succeeded", "failed", "cancelled", "skipped"})
"""States in which a run does not change any more."""

COMPLETION = "completing a failed load"
"""The cause of a run that finishes the increment of a failed one, before a new run begins."""

ALREADY_APPENDED = "Already appended"
"""The ``error_type`` of a run that was refused because another has loaded its day."""

MAX_RETRIES = 1000
"""A higher number is probably a typo."""

MAX_BACKFILL_RUNS = 1000
"""Due times in one backfill: almost three years of a daily job, six weeks of an hourly one."""

BACKFILL_ACTIONS = {
    "run": "run",
    "succeeded": "skip: already succeeded",
    "pending": "skip: already queued or running",
    "appended": "skip: already appended",
}
"""The actions of a backfill for a due time, with their labels."""


class UnknownJobError(FlowError):
    """A job or a run does not exist."""

    http_status = 404


class FieldError(FlowError):
    """Fields of a job that cannot be used.

    Attributes:
        problems: Name of each field, and what is wrong with it.
    """

    def __init__(self, *problems: tuple[str, str]) -> None:
        super().__init__("; ".join(text for _, text in problems))
        self.problems: Sequence[tuple[str, str]] = problems

    @property
    def field(self) -> str:
        """Name of the first field."""
        return self.problems[0][0]

    def field_problems(self) -> list[dict[str, str]]:
        return [{"field": field, "text": text} for field, text in self.problems]


class _Part(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)


class TimeTrigger(_Part):
    """A schedule starts a run.

    Attributes:
        parameter: Name of the parameter that gets the due time; empty: none does.
        timezone: IANA name of the zone that due times are given in; empty: the server's.
    """

    parameter: str = ""
    timezone: str = ""


class CronTrigger(TimeTrigger):
    """Runs at the times of a cron expression.

    Attributes:
        cron: Five fields (minute hour day month weekday), a word such as ``@daily``; see
            `vgd_kernel.toolkit.units.cron`.
        timezone: IANA name of the zone that the text is meant in, as ``Europe/Berlin``.
    """

    kind: Literal["cron"] = "cron"
    cron: str
    timezone: str = "UTC"


class IntervalTrigger(TimeTrigger):
    """Runs repeatedly, starting one interval after the job was created."""

    kind: Literal["interval"] = "interval"
    every_s: Seconds = Field(ge=1, allow_inf_nan=False)


class OnceTrigger(TimeTrigger):
    """Runs once.

    Attributes:
        at: Moment with its distance to UTC, as ``2026-12-24T06:00:00+01:00``.
        timezone: Empty: the due time has the offset of ``at``.
    """

    kind: Literal["once"] = "once"
    at: AwareDatetime


class EventTrigger(_Part):
    """An event starts a run.

    Attributes:
        parameter: Name of the parameter that gets the event's value, if any.
    """

    parameter: str = ""


class FileTrigger(EventTrigger):
    """Runs when files appear or change; the parameter gets the list of their paths.

    Attributes:
        path: Below the server's root; ``*``, ``?``, ``[...]`` and ``**`` stand for several.
    """

    kind: Literal["file"] = "file"
    path: str = Field(min_length=1)


class JobTrigger(EventTrigger):
    """Runs when another job has ended; the parameter gets the results of its run.

    Attributes:
        job: Id of the other job.
        when: How it must have ended; ``end``: in any way.
    """

    kind: Literal["job"] = "job"
    job: str
    when: Literal["success", "failure", "end"] = "success"


class JobsTrigger(EventTrigger):
    """Runs for a day when all of several jobs have succeeded for it; see `following`.

    The parameter gets the results of their runs, by the name of the job.

    Attributes:
        jobs: IDs or names of the other jobs. They are stored as IDs.
        timezone: IANA name of the zone of its days; empty: that of the jobs, or else the server's.
    """

    kind: Literal["jobs"] = "jobs"
    jobs: tuple[str, ...] = Field(min_length=1)
    timezone: str = ""


class TopicTrigger(EventTrigger):
    """Runs when a message comes on a topic; the parameter gets its payload.

    Attributes:
        topic: ``+`` stands for one level, ``#`` at the end for all further ones, as in MQTT.
    """

    kind: Literal["topic"] = "topic"
    topic: str = Field(min_length=1)


class NoTrigger(_Part):
    """Runs only on demand."""

    kind: Literal["none"] = "none"


Trigger = Annotated[
    CronTrigger
    | IntervalTrigger
    | OnceTrigger
    | FileTrigger
    | JobTrigger
    | JobsTrigger
    | TopicTrigger
    | NoTrigger,
    Field(discriminator="kind"),
]


def parents_of(trigger: Trigger) -> tuple[str, ...]:
    """Return the IDs of the jobs that a trigger follows."""
    if isinstance(trigger, JobsTrigger):
        return trigger.jobs
    return (trigger.job,) if isinstance(trigger, JobTrigger) else ()


class Retries(_Part):
    """The retry policy of a job, with exponential backoff.

    Attributes:
        times: Retries after the first attempt.
        delay_s: Seconds until the first retry.
        factor: Each delay is this many times the previous one.
        most_s: Maximum delay in seconds.
    """

    times: int = Field(default=0, ge=0, le=MAX_RETRIES)
    delay_s: Seconds = Field(default=30.0, ge=0, allow_inf_nan=False)
    factor: float = Field(default=2.0, ge=1, allow_inf_nan=False)
    most_s: Seconds = Field(default=3600.0, ge=0, allow_inf_nan=False)


class Notify(_Part):
    """A recipient of notifications about a job's runs.

    Attributes:
        on: ``failure``: no further try is left, and it does not repeat a failure of the past hour;
            ``recovery``: a success after a failure or an interruption; ``success``: every success.
        to: ``log``, an address (``https://…`` gets a POST, ``mailto:…`` a mail), an
            Apprise URL (``slack://…``, or ``notify:`` and a service's webhook URL), or
            ``flow:DEPLOYMENT/NODE``, whose node gets a message.
        attach: What a mail carries of the report of a run that succeeded: the page as ``html`` or
            ``pdf``, and the ``tables`` that the run wrote into its folder.
        include_error: A failure email has the error's text, which may quote code and data.
    """

    on: tuple[Occasion, ...] = Field(default=("failure", "recovery"), min_length=1)
    to: str = Field(pattern=r"^(log$|(notify:)?[a-z0-9]+://.|mailto:.+@.|flow:[^/]+/.)")
    attach: tuple[AttachmentKind, ...] = ()
    include_error: bool = False


class Keep(_Part):
    """Retention of runs and their executed copies.

    Attributes:
        runs: Maximum number of runs.
        days: Maximum age; None for no limit.
    """

    runs: int = Field(default=200, ge=1, le=100_000)
    days: OptionalDays = Field(default=None, gt=0, allow_inf_nan=False)


class JobPlan(_Part):
    """The user-defined settings of a job.

    Attributes:
        target: Notebook (``.ipynb``) or flow (``.flow.json``), path below the server's root.
        name: Display name; the target's name when empty.
        paused: Runs only on demand while true.
        parameters: Values for the parameters of the target.
        kernel: Name of the kernel that runs the notebook; empty for the notebook's own.
        record_pandas: Keeps the notebook's pandas steps, counts and findings in each run's history.
        trigger: When it runs.
        retries: The retry policy.
        on_interrupt: Whether a run that a stopping server interrupts is repeated or fails.
        timeout_s: A run that takes longer is stopped and fails; None for no limit.
        at_once: Maximum concurrent runs of this job.
        when_busy: Whether a run that is due at that maximum is queued or skipped.
        catch_up: For due times missed while no server ran: skip them, run once, or run each.
        notify: Recipients of notifications.
        keep: Retention of runs.
        placement: Labels and resources of its worker; None for the server's machine.
    """

    target: str = Field(min_length=1)
    name: str = ""
    paused: bool = False
    parameters: dict[str, Any] = Field(default_factory=dict)
    kernel: str = ""
    record_pandas: bool = False
    trigger: Trigger = Field(default_factory=NoTrigger)
    retries: Retries = Field(default_factory=Retries)
    on_interrupt: Literal["rerun", "fail"] = "rerun"
    timeout_s: OptionalSeconds = Field(default=None, gt=0, allow_inf_nan=False)
    at_once: int = Field(default=1, ge=1, le=1000)
    when_busy: Literal["wait", "skip"] = "wait"
    catch_up: Literal["skip", "once", "all"] = "once"
    notify: tuple[Notify, ...] = ()
    keep: Keep = Field(default_factory=Keep)
    placement: Placement | None = None


class Job(JobPlan):
    """A stored job.

    Attributes:
        id: Unique, 16 hex digits.
        owner: Who made it.
        created: Seconds since the epoch.
    """

    id: str
    owner: str = ""
    created: float


class Progress(_Part):
    """The progress of a run.

    Attributes:
        done: Completed steps.
        of: Total steps.
        text: The current step, such as ``cell 4: fit model``.
    """

    done: int
    of: int
    text: str = ""


class JobRun(_Part):
    """One run of a job, including its retries.

    Attributes:
        id: Unique, 16 hex digits.
        state: Its state; ``queued`` also while it waits for a retry.
        attempt: Number of the attempt, from 1.
        cause: Why it runs: ``schedule``, ``asked by ada``, ``after nightly``, ….
        scheduled: When it was due or requested, seconds since the epoch.
        due_time: The time that it is for, like Airflow's logical date: ISO 8601 in the job's zone.
            A run on demand or by an event is for the time at which it was requested; one that
            follows, resumes or is started by another run is for that run's time.
        due_parameter: Name of the parameter that gets the due time, if any.
        backfill: Id of its backfill, if any.
        after: IDs of the runs of several jobs that have triggered it, if any.
        refresh: ID of the refresh of stale datasets that it belongs to, if any.
        append_again: The user has confirmed that it may repeat the appends of an earlier run.
        appended_before: The datasets to which an earlier run has appended for the same day.
        started: When its last attempt started; None until then.
        finished: When it ended; None until then.
        parameters: The values for the target.
        supplied: The names of those that its trigger or caller supplied; the others are its job's.
        revision: A digest of its job's steps when its last attempt started.
        resumes: Id of the run that it resumes, if any.
        retry_of: Id of the run that it continues from the failed node, if any.
        repeated_items: The numbers of the items that it was asked to repeat, by the ID of the loop.
        within: Id of the run that started it and waits for it, if any.
        folder: Path of its folder below the server's root; empty until it starts.
        output: Path of the executed copy below the server's root, if any.
        files: Paths of the other files in its folder.
        outside_files: Paths of the files that its steps or recorded code wrote elsewhere.
        results: Values that it recorded.
        error: Why it failed or was skipped; while it waits, the previous attempt's error.
        failed_step: The name of the node or the cell with that error, if it is known.
        error_type: The type of that error, such as ``KeyError`` or ``Timeout``.
        interruption: Which attempts a stopping server interrupted, and what happened next.
        warning: Which steps were reused or repeated, and other doubts about the results.
        progress: The progress of an active run.
        undelivered: Why a notification has not reached every recipient, by its ``to``.
    """

    id: str
    job: str
    state: RunState = "queued"
    attempt: int = 1
    cause: str = "schedule"
    scheduled: float
    due_time: str = ""
    due_parameter: str = ""
    backfill: str = ""
    after: tuple[str, ...] = ()
    refresh: str = ""
    append_again: bool = False
    appended_before: tuple[str, ...] = ()
    started: float | None = None
    finished: float | None = None
    parameters: dict[str, Any] = Field(default_factory=dict)
    supplied: tuple[str, ...] = ()
    revision: str = ""
    resumes: str = ""
    retry_of: str = ""
    repeated_items: dict[str, list[int]] = Field(default_factory=dict)
    within: str = ""
    traceparent: str = ""
    folder: str = ""
    output: str = ""
    files: tuple[str, ...] = ()
    outside_files: tuple[str, ...] = ()
    results: dict[str, Any] = Field(default_factory=dict)
    error: str = ""
    failed_step: str = ""
    error_type: str = ""
    interruption: str = ""
    warning: str = ""
    progress: Progress | None = None
    undelivered: dict[str, str] = Field(default_factory=dict)

    @property
    def due_s(self) -> int:
        """The due time in seconds since the epoch; `scheduled` for a run without one."""
        due = datetime.fromisoformat(self.due_time).timestamp() if self.due_time else self.scheduled
        return int(due)


class Notice(_Part):
    """A pending notification about a run.

    Attributes:
        to: As in `Notify`.
        on: The occasion.
        attach: As in `Notify`.
        include_error: As in `Notify`.
    """

    to: str
    on: Occasion
    name: str
    run: JobRun
    owner: str = ""
    attach: tuple[AttachmentKind, ...] = ()
    include_error: bool = False


def trigger_text(trigger: Mapping[str, Any], names: Mapping[str, str] | None = None) -> str:
    """Return a readable description of a trigger's JSON; ``names`` has those of jobs by ID.

    >>> trigger_text({"kind": "cron", "cron": "0 6 * * *", "timezone": "UTC"})
    '0 6 * * * (UTC)'
    >>> trigger_text({"kind": "interval", "every_s": 900})
    'every 15 min'
    >>> trigger_text({"kind": "job", "job": "a1", "when": "success", "parameter": ""})
    'after success of a1'
    >>> trigger_text({"kind": "jobs", "jobs": ["a1", "b2"]}, {"a1": "orders", "b2": "payments"})
    'after success of orders and payments'
    """
    names = names or {}
    match trigger:
        case {"kind": "cron", "cron": cron, "timezone": timezone}:
            return f"{cron} ({timezone})"
        case {"kind": "interval", "every_s": every_s}:
            count, unit = exact_duration(every_s, ("h", "min", "s"))
            return f"every {count:g} {unit}"
        case {"kind": "once", "at": at}:
            return f"once at {at}"
        case {"kind": "job", "job": job, "when": when}:
            return f"after {when} of {names.get(job, job)}"
        case {"kind": "jobs", "jobs": jobs}:
            return f"after success of {_listed([names.get(job, job) for job in jobs])}"
        case {"kind": "file", "path": path}:
            return f"when {path} changes"
        case {"kind": "topic", "topic": topic}:
            return f"on messages of {topic}"
    return "on demand"


def waiting_text(job: Mapping[str, Any]) -> str:
    """Return what a job's JSON says that it waits for; empty if it does not wait.

    >>> waiting_text({"waiting": [{"day": "2026-03-02", "name": "payments", "reason": "failed"}]})
    'waiting for payments (failed for 2026-03-02)'
    """
    days: dict[tuple[str, str], list[str]] = {}
    for wait in job.get("waiting", ()):
        days.setdefault((wait["name"], wait["reason"]), []).append(wait["day"])
    texts = [
        f"{name} ({reason} for {latest}{' and earlier' if earlier else ''})"
        for (name, reason), (latest, *earlier) in days.items()
    ]
    return f"waiting for {_listed(texts)}" if texts else ""


def missed_lines(missed: Iterable[Mapping[str, str]]) -> list[str]:
    """Return a line for each following job and reason in the ``missed`` of a backfill.

    >>> days = ["2026-03-01", "2026-03-02", "2026-03-04"]
    >>> missed_lines({"name": "mart", "day": day, "reason": "It is paused."} for day in days)
    ['mart is missing 2026-03-01 to 2026-03-02 and 2026-03-04: It is paused.']
    """
    ranges: dict[tuple[str, str], list[list[date]]] = {}
    for each in sorted(missed, key=lambda each: each["day"]):
        day = date.fromisoformat(each["day"])
        own = ranges.setdefault((each["name"], each["reason"]), [])
        if own and (day - own[-1][-1]).days <= 1:
            own[-1][1:] = [day]
        else:
            own.append([day])
    return [
        f"{name} is missing {_listed([' to '.join(map(str, ends)) for ends in own])}: {reason}"
        for (name, reason), own in ranges.items()
    ]


def _listed(words: Sequence[str]) -> str:
    return " and ".join(filter(None, (", ".join(words[:-1]), *words[-1:])))


def run_remarks(run: Mapping[str, Any]) -> str:
    """Return the error, the interruptions and the warning in a run's JSON, as one text."""
    warning = run.get("warning") and f"Warning: {run['warning']}"
    return " ".join(filter(None, (run.get("error"), run.get("interruption"), warning)))


def utc_text(epoch_s: float) -> str:
    """Format a timestamp in UTC.

    >>> utc_text(0)
    '1970-01-01 00:00:00 UTC'
    """
    return datetime.fromtimestamp(epoch_s, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")


def fills_failed_runs(run: JobRun) -> bool:
    """Return whether a run is for a given due time, and so completes the failed runs for that."""
    is_new = not (run.resumes or run.retry_of or run.within)
    is_for_a_time = is_new and abs(run.scheduled - run.due_s) >= 1
    return bool(run.backfill) or is_for_a_time or run.cause == COMPLETION


def continues_failed_runs(run: JobRun) -> bool:
    """Return whether a run skips the recorded appends of the failed runs for its due time."""
    return bool(run.resumes or run.retry_of) or fills_failed_runs(run)
