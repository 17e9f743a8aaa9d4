"""The tools of ``vgd mcp`` that run, retry and backfill jobs, and read the map of datasets."""

import time
from collections.abc import Callable
from typing import Annotated, Any

from pydantic import Field

from vgd_kernel.features.assistants.job_runs import (
    DEFAULT_LOG_CHARS,
    DEFAULT_ROWS,
    describe_run,
    time_text,
)
from vgd_kernel.features.assistants.job_tools import JobName
from vgd_kernel.features.jobs.cli.progress import POLL_S, missed_now
from vgd_kernel.features.jobs.model import ENDED, missed_lines
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.base_client import Json, url_path
from vgd_kernel.services.client import Client

Time = Annotated[str, Field(description="ISO date or time, in the job's time zone.")]
Wait = Annotated[
    float, Field(ge=0, le=3600, description="Seconds to wait; the work continues afterward.")
]

_WAIT_S = 50.0
"""Many MCP clients give up after a minute."""


def run_job(
    client: Client,
    job: JobName,
    due_time: Time = "",
    parameters: dict[str, Any] | None = None,
    wait_s: Wait = _WAIT_S,
    append_again: bool = False,
) -> Any:
    """Run a job once, for now or for a due time, and return the run. Its followers run afterward.

    It is refused for a day for which the job has appended. Set append_again only if the user agrees
    to add those rows twice. A run for a past time may overwrite newer results.
    """
    id = client.find_job(job)["id"]
    warnings = client.retry_warnings(id, due_time=due_time) if due_time else []
    started = client.run_job(id, parameters, due_time=due_time, append_again=append_again)
    return _awaited(client, started, warnings, wait_s)


def retry_run(
    client: Client,
    job: JobName,
    run: Annotated[str, Field(description="ID from list_runs; the newest run by default.")] = "",
    from_start: bool = False,
    wait_s: Wait = _WAIT_S,
) -> Any:
    """Retry a failed or canceled run with its due time and parameters, and return the new run.

    A flow continues at the failed node, with the data that reached it. With from_start, and for a
    notebook, everything runs again.
    """
    status = client.find_job(job)
    id = status["id"]
    failed = client.wait_run(id, run, timeout_s=0) if run else status["last_run"]
    if failed is None or failed["state"] not in ("failed", "cancelled"):
        state = f"has the state {failed['state']}" if failed else "does not exist"
        raise FlowError(f"The run {state}. Choose a failed one from list_runs, or use run_job.")
    warnings = client.retry_warnings(id, run=failed["id"])
    if status["target"].endswith(".flow.json") and not from_start:
        started = client.retry_run(id, failed["id"])
    else:
        due = {k: v for k, v in failed["parameters"].items() if k == failed["due_parameter"]}
        body = {"repeat": failed["id"], "due_time": failed["due_time"], "parameters": due}
        started = client._call("POST", url_path("jobs", id, "runs"), json=body)
    return _awaited(client, started, warnings, wait_s)


def _awaited(client: Client, started: Json, warnings: list[str], wait_s: float) -> Json:
    run = client.wait_run(started["job"], started["id"], timeout_s=wait_s)
    notes = {"warnings": [*warnings, *started.get("warnings", ())], "note": started.get("note")}
    if run["state"] not in ENDED:
        notes["note"] = "The run continues on the server. Check it with read_run."
    description = describe_run(client, run, DEFAULT_ROWS, DEFAULT_LOG_CHARS)
    return description | {key: value for key, value in notes.items() if value}


def backfill_job(
    client: Client,
    job: JobName,
    start: Time,
    end: Time = "",
    rerun: bool = False,
    dry_run: bool = False,
    wait_s: Wait = _WAIT_S,
    append_again: bool = False,
) -> Any:
    """Run a job for each of its scheduled times in a past range, including both ends.

    Times that have succeeded are skipped, unless rerun is true. The jobs that follow it run too;
    "missed" says which of them did not run for a day, and why. dry_run only returns the plan.
    append_again is as in run_job.
    """
    id = client.find_job(job)["id"]
    answer = client.backfill(
        id, start, end, rerun=rerun, dry_run=dry_run, append_again=append_again
    )
    status, deadline = answer["backfill"], time.monotonic() + wait_s
    while status and status["state"] == "running" and time.monotonic() < deadline:
        time.sleep(POLL_S)
        status = client.backfill_status(id, status["id"])
    times: dict[str, list[str]] = {}
    for each in answer["times"]:
        key = "to_run" if each["action"] == "run" else f"skipped_{each['action']}"
        times.setdefault(key, []).append(each["due_time"])
    progress = (status or {}) | {"missed": missed_now(client, id, answer, status)}
    return times | {"warnings": answer["warnings"]} | _describe_backfill(progress)


def list_backfills(client: Client, job: JobName) -> Any:
    """List the backfills of a job, newest first, with their progress and the days "missed"."""
    return [_describe_backfill(each) for each in client.backfills(client.find_job(job)["id"])]


def cancel_backfill(client: Client, job: JobName, backfill: str) -> Any:
    """Cancel the queued and active runs of a backfill, given its ID."""
    return _describe_backfill(client.cancel_backfill(client.find_job(job)["id"], backfill))


def _describe_backfill(status: Json) -> Json:
    return status | {"missed": missed_lines(status.get("missed", ()))}


def read_map(client: Client, outdated: bool = False) -> Any:
    """Return the jobs with the jobs that they follow, and the datasets that they read and write.

    A dataset is a file, table, object or API. It has its state (fresh, stale or unknown), the
    reasons for that, and its last write. With outdated, only stale and unknown ones are listed.
    """
    graph = client.dataset_map()
    names = {job["id"]: job["name"] for job in graph["jobs"]}
    jobs = [
        {key: job[key] for key in ("id", "name", "target", "paused", "overdue", "sends")}
        | {"follows": [names[id] for id in job["follows"]]}
        | {"last_run": job["last_run"] and job["last_run"]["state"]}
        for job in graph["jobs"]
    ]
    datasets = [
        _describe_dataset(each, names)
        for each in graph["datasets"]
        if not outdated or each["state"] in ("stale", "unknown")
    ]
    return {"jobs": list(map(_nonempty, jobs)), "datasets": datasets, "note": graph["note"]}


def read_dataset(
    client: Client, name: Annotated[str, Field(description="Its name, path or table.")]
) -> Any:
    """Return who writes and who reads a dataset, when, its inputs, and why it is stale."""
    dataset = client.dataset(name)
    names = {each["job"]: each["job_name"] for each in dataset["accesses"]}
    accesses = [_describe_access(each) for each in dataset["accesses"]]
    return _describe_dataset(dataset, names) | {"inputs": dataset["inputs"], "accesses": accesses}


def _describe_dataset(dataset: Json, names: dict[str, str]) -> Json:
    description = {"name": dataset["label"], "kind": dataset["kind"], "state": dataset["state"]}
    description["reasons"] = [reason["text"] for reason in dataset["reasons"]]
    description |= {k: [names.get(id, id) for id in dataset[k]] for k in ("writers", "readers")}
    description["last_write"] = dataset["last_write"] and _describe_access(dataset["last_write"])
    return _nonempty(description | {"parts": dataset["parts"]})


def _describe_access(access: Json) -> Json:
    facts = {key: access[key] for key in ("action", "run", "due_time", "step", "mode")}
    facts |= {"job": access["job_name"], "time": time_text(access["time"])}
    return _nonempty(facts) | ({} if access["rows"] is None else {"rows": access["rows"]})


def _nonempty(facts: Json) -> Json:
    return {key: value for key, value in facts.items() if value}


RUN_TOOLS: dict[Callable[..., Any], str] = {
    run_job: "jobs:run",
    retry_run: "jobs:run",
    backfill_job: "jobs:run",
    cancel_backfill: "jobs:run",
    list_backfills: "jobs:read",
    read_map: "jobs:read",
    read_dataset: "jobs:read",
}
"""Each tool, with the permission that it needs."""
