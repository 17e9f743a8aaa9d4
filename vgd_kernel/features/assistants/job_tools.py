"""The tools of ``vgd mcp`` that schedule flows and notebooks, manage jobs and read their runs."""

import posixpath
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import cache
from typing import Annotated, Any

from pydantic import BaseModel, Field

from vgd_kernel.features.assistants.job_runs import (
    DEFAULT_LOG_CHARS,
    DEFAULT_ROWS,
    Rows,
    describe_run,
    summarize_run,
    time_text,
)
from vgd_kernel.features.jobs.model import AttachmentKind, Occasion, trigger_text, waiting_text
from vgd_kernel.features.jobs.names import with_parent_names
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.base_client import Json
from vgd_kernel.services.client import Client
from vgd_kernel.services.local_zone import with_zone

FlowPath = Annotated[
    str, Field(description="Path relative to the server's folder, ending in .flow.json.")
]
JobName = Annotated[str, Field(description="Name or ID of the job.")]
Last = Annotated[int, Field(ge=1, le=1000, description="Number of most recent entries to return.")]
When = Annotated[str, Field(description='Cron ("0 6 * * *") or an interval ("15m").')]
Zone = Annotated[str, Field(description="IANA name, such as Europe/Berlin.")]
After = Annotated[
    Sequence[str] | str,
    Field(description="In place of when: names of jobs that must all succeed for a day."),
]
Into = Annotated[
    str, Field(description="Parameter that gets the due time, or with after the jobs' results.")
]


class Recipient(BaseModel, extra="forbid"):
    """A recipient of notifications about a job's runs."""

    to: str = Field(description="log, mailto:ADDRESS, https://… or an Apprise URL (slack://…).")
    on: list[Occasion] = Field(default=["failure", "recovery"])
    attach: list[AttachmentKind] = Field(default=[], description="The report, for an email.")
    include_error: bool = Field(default=False, description="Quote the error in an email.")


Recipients = list[Recipient]

_finding_or_creating = threading.Lock()
"""A client may repeat a slow call before the first one has ended."""


def schedule_flow(
    client: Client,
    path: FlowPath,
    when: When = "",
    timezone: Zone = "",
    name: str = "",
    parameters: dict[str, Any] | None = None,
    retries: int | None = None,
    timeout_s: float | None = None,
    after: After = (),
    into: Into = "",
    notify: Recipients | None = None,
) -> Any:
    """Run a flow file on a schedule or after other jobs, and return its job.

    A flow with errors is refused. If the file has a job already, that job is updated, and keeps the
    settings that you leave out. To give a file several jobs, pass a name for each. Every run uses
    the file as it is saved then.
    """
    settings = {"retries": retries, "timeout_s": timeout_s, "notify": _recipients(notify)}
    return _schedule(client, path, when, timezone, name, parameters, after, into, settings)


def _schedule(
    client: Client,
    path: str,
    when: str,
    timezone: str,
    name: str,
    parameters: dict[str, Any] | None,
    after: Sequence[str] | str,
    into: str,
    settings: Json,
) -> Json:
    from vgd_kernel.features.jobs.notebook.job import plan_of  # it imports the notebook API

    if bool(when) == bool(after):
        raise FlowError(f"Got {'both' if when else 'neither'} of when and after; pass exactly one.")
    settings = {key: value for key, value in settings.items() if value is not None}
    parents = [after] if isinstance(after, str) else after
    plan = plan_of(when or list(parents), parameters, name, timezone, into, settings)
    [job] = save_jobs(client, path, [plan])
    return job


def schedule_notebook(
    client: Client,
    path: Annotated[str, Field(description="Path of an .ipynb file in the server's folder.")],
    when: When = "",
    timezone: Zone = "",
    name: str = "",
    parameters: dict[str, Any] | None = None,
    retries: int | None = None,
    timeout_s: float | None = None,
    after: After = (),
    into: Into = "",
    notify: Recipients | None = None,
    record_pandas: Annotated[
        bool | None, Field(description="Keep each run's pandas steps, row counts and findings.")
    ] = None,
) -> Any:
    """Like schedule_flow, for a notebook. Its cell tagged "parameters" has the defaults."""
    settings: Json = {"retries": retries, "timeout_s": timeout_s, "notify": _recipients(notify)}
    settings["record_pandas"] = record_pandas
    return _schedule(client, path, when, timezone, name, parameters, after, into, settings)


def set_notifications(client: Client, job: JobName, notify: Recipients) -> Any:
    """Replace the recipients of a job's notifications. An empty list removes them."""
    changed = client.change_job(client.find_job(job)["id"], notify=_recipients(notify))
    return _describe_job(changed, client.jobs)


def _recipients(notify: Sequence[Recipient] | None) -> list[Json] | None:
    return None if notify is None else [each.model_dump(exclude_unset=True) for each in notify]


def save_jobs(client: Client, path: str, plans: Sequence[Json]) -> list[Json]:
    """Create or update a file's jobs, and describe them. After an error, no new job remains."""
    if not path.endswith(".ipynb"):
        _refuse_errors(client, path)
    descriptions = []
    with _finding_or_creating, ExitStack() as rollback:
        for plan in plans:
            previous = _job_to_update(client, path, plan["name"])
            if previous is None:
                job = client.create_job(path, **plan)
                rollback.callback(client.remove_job, job["id"])
                change = {"change": "created"}
            else:
                job = _update(client, previous, plan)
                change = {"change": "updated", "previous_when": trigger_text(previous["trigger"])}
            descriptions.append(_describe_job(job, client.jobs) | change)
        rollback.pop_all()
    return descriptions


def _refuse_errors(client: Client, path: str) -> None:
    flow = client.flow(path)["flow"]
    problems = client.check_flow(flow, folder=path.strip("/").rpartition("/")[0], as_job=True)
    if errors := [each["text"] for each in problems if each["severity"] == "error"]:
        raise FlowError("\n".join([f"{path} was not scheduled. Fix these errors first:", *errors]))


@contextmanager
def job_to_run(client: Client, path: str) -> Iterator[str]:
    """Yield the ID of a flow's job. A job is added if there is none, and removed after an error."""
    with ExitStack() as rollback:
        with _finding_or_creating:
            jobs = _jobs_of(client, path)
            if not jobs:
                jobs = [client.create_job(path)]
                rollback.callback(client.remove_job, jobs[0]["id"])
        yield jobs[0]["id"]
        rollback.pop_all()


def _jobs_of(client: Client, path: str) -> list[Json]:
    target = posixpath.normpath(client.job_form(path)["target"])  # the server makes it relative
    return [job for job in client.jobs() if job["target"] == target]


def _job_to_update(client: Client, path: str, name: str) -> Json | None:
    jobs = _jobs_of(client, path)
    if name:
        jobs = [job for job in jobs if job["name"] == name]
    if len(jobs) > 1:
        choices = ", ".join(f"{job['name']} (ID {job['id']})" for job in jobs)
        raise FlowError(
            f"Several jobs run {path}: {choices}. Pass the name of the one to update, and remove "
            "duplicates with remove_job."
        )
    return jobs[0] if jobs else None


def _update(client: Client, previous: Json, plan: Json) -> Json:
    trigger = plan["trigger"]
    if previous["trigger"]["kind"] != "cron":  # otherwise the job keeps its time zone
        trigger = with_zone(trigger)
    if previous["trigger"]["kind"] == trigger["kind"] and previous["trigger"].get("parameter"):
        trigger = {"parameter": previous["trigger"]["parameter"]} | trigger
    fields = plan | {"name": previous["name"], "trigger": trigger}
    return client.change_job(previous["id"], **fields)


def list_jobs(client: Client) -> Any:
    """List the jobs, each with its schedule, its next run and the outcome of its last run.

    "follows" names the jobs that it runs after, and "waiting" those that have not succeeded yet.
    """
    all_jobs = cache(client.jobs)
    return [_describe_job(job, all_jobs) for job in all_jobs()]


def pause_job(client: Client, job: JobName) -> Any:
    """Stop a job from running on its schedule. It keeps its settings and its runs."""
    return _describe_job(client.pause_job(client.find_job(job)["id"]), client.jobs)


def resume_job(client: Client, job: JobName) -> Any:
    """Let a paused job run on its schedule again."""
    return _describe_job(client.resume_job(client.find_job(job)["id"]), client.jobs)


def remove_job(client: Client, job: JobName) -> Any:
    """Delete a job with its run history, and cancel its active runs. Its flow file stays."""
    id = client.find_job(job)["id"]
    client.remove_job(id)
    return {"removed": id}


def list_runs(client: Client, job: JobName, last: Last = 10) -> Any:
    """List the runs of a job, newest first, with their state and error."""
    runs = client.runs(client.find_job(job)["id"])
    return [summarize_run(run) for run in runs[:last]]


def read_run(
    client: Client,
    job: JobName,
    run: Annotated[str, Field(description="ID from list_runs; the newest run by default.")] = "",
    rows: Rows = DEFAULT_ROWS,
    log_chars: Annotated[int, Field(ge=1, le=200_000)] = DEFAULT_LOG_CHARS,
) -> Any:
    """Return the error, the results and the end of the log of a job's run. Nothing runs.

    "nodes" has each node's outcome, message counts, status, errors and warnings.
    """
    status = client.find_job(job)
    run_status = client.wait_run(status["id"], run, timeout_s=0) if run else status["last_run"]
    if run_status is None:
        raise FlowError(f'The job "{status["name"]}" has not run yet.')
    return describe_run(client, run_status, rows, log_chars)


def _describe_job(job: Json, all_jobs: Callable[[], list[Json]]) -> Json:
    description = {key: job[key] for key in ("id", "name", "target", "paused")}
    description["when"] = trigger_text(job["trigger"])
    trigger = with_parent_names(job, all_jobs)["trigger"]
    if trigger["kind"] in ("job", "jobs"):
        description["follows"] = trigger.get("jobs") or [trigger["job"]]
    if waiting := waiting_text(job):
        description["waiting"] = waiting
    optional_keys = ["timeout_s", "record_pandas", "notify", "problem", "unapproved", "warnings"]
    if job["target"].endswith(".flow.json"):  # the server reveals a notebook's secret parameters
        optional_keys.append("parameters")
    description |= {key: job[key] for key in optional_keys if job.get(key)}
    if job["retries"]["times"]:
        description["retries"] = job["retries"]["times"]
    if job["next_run"]:
        description["next_run"] = time_text(job["next_run"])
    if job["last_run"]:
        description["last_run"] = summarize_run(job["last_run"])
    return description


JOB_TOOLS: dict[Callable[..., Any], str] = {
    schedule_flow: "jobs:change",
    schedule_notebook: "jobs:change",
    set_notifications: "jobs:change",
    list_jobs: "jobs:read",
    pause_job: "jobs:run",
    resume_job: "jobs:run",
    remove_job: "jobs:change",
    list_runs: "jobs:read",
    read_run: "jobs:read",
}
"""Each tool, with the permission that it needs."""
