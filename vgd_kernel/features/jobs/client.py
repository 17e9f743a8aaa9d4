"""Client methods for jobs, their runs and their reports."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.services.base_client import POLL_S, BaseClient, Json, url_path
from vgd_kernel.services.local_zone import with_zone
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client


ASK_AGAIN, ASK_AGAIN_S = 10, 0.5
"""Number and interval of retries for a run's status during a server failover."""


MAILING_S = 1800.0
"""Extra timeout for an email, which may be queued at a hub's relay."""

PRINTING_S = 120.0
"""Extra timeout for a report, which may have to be printed first."""


class JobCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def bring(self, target: Path, files: Iterable[Path | str] = ()) -> str:
        """Copy a job's files into a group's space; the feature that has spaces overrides this."""
        raise FlowError(
            f'{target} cannot be copied to a group\'s space: the feature "hub" is not installed. '
            "Reinstall the visualgriddev package."
        )

    def _send_mail(self, mail: Json) -> list[Json]:
        """Send an email through the server's mail server; return the refused recipients."""
        return list(self._call("POST", "mail", json=mail, wait_s=MAILING_S)["rejections"])

    def create_job(self, target: str, **fields: Any) -> Json:
        """Create a job. Without a trigger, it runs only on demand.

        Args:
            target: The notebook or flow, as a path relative to the server's root folder or an
                absolute path inside it.
            fields: Fields of `jobs.model.JobPlan`, such as ``trigger={"kind": "cron", …}``. Naive
                times are in the local time zone.
        """
        if isinstance(trigger := fields.get("trigger"), Mapping):
            fields["trigger"] = with_zone(trigger)
        return self._call("POST", "jobs", json={"target": target, **fields})

    def jobs(self) -> list[Json]:
        """Return all jobs."""
        return list(self._call("GET", "jobs")["jobs"])

    def job(self, id: str) -> Json:
        """Return one job."""
        return self._call("GET", url_path("jobs", id))

    def change_job(self, id: str, **fields: Any) -> Json:
        """Change fields of a job."""
        return self._call("PATCH", url_path("jobs", id), json=fields)

    def find_job(self, job: str) -> Json:
        """Find a job by ID or name.

        Raises:
            FlowError: No job matches, or several have this name.
        """
        jobs = self.jobs()
        matches = [each for each in jobs if each["id"] == job]
        matches = matches or [each for each in jobs if each["name"] == job]
        if len(matches) == 1:
            return matches[0]
        if matches:
            ids = ", ".join(each["id"] for each in matches)
            raise FlowError(f"{len(matches)} jobs are named {job!r}. Use one of their IDs: {ids}.")
        names = ", ".join(sorted({each["name"] for each in jobs})) or "none"
        raise FlowError(f"Job {job!r} was not found. Available jobs: {names}.")

    def review_job(self, id: str) -> Json:
        """Return the ``files`` that changed since a job's approval, a ``diff`` and a ``digest``."""
        return self._call("GET", url_path("jobs", id, "approval"))

    def approve_job(self, id: str, *, digest: str = "") -> Json:
        """Approve a job's current files, optionally only if they match a review's ``digest``."""
        return self._call("POST", url_path("jobs", id, "approval"), json={"digest": digest})

    def pause_job(self, id: str) -> Json:
        """Pause a job. It can still be run manually."""
        return self._call("POST", url_path("jobs", id, "pause"))

    def resume_job(self, id: str) -> Json:
        """Resume a paused job."""
        return self._call("POST", url_path("jobs", id, "resume"))

    def watermarks(self, id: str) -> list[Json]:
        """Return the ``id``, ``step``, ``column`` and ``value`` of each watermark of a job."""
        return list(self._call("GET", url_path("jobs", id, "watermarks"))["watermarks"])

    def reset_watermarks(self, id: str, step: str | None = None) -> Json:
        """Make a job's next run load all records again, or only those of one step.

        Args:
            step: The name or ID of a step, or the ID of one of its `watermarks`.
        """
        body = {} if step is None else {"step": step}
        return self._call("POST", url_path("jobs", id, "reset-watermarks"), json=body)

    def job_form(self, target: str) -> Json:
        """Return ``{target, kind, parameters}`` of a notebook or a flow that a job could run."""
        return self._call("GET", "jobs/form", params={"target": target})

    def remove_job(self, id: str) -> None:
        """Cancel a job's active runs and delete the job."""
        self._call("DELETE", url_path("jobs", id))

    def run_job(
        self,
        id: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        resume: str = "",
        within: str = "",
        traceparent: str = "",
        due_time: str = "",
        append_again: bool = False,
    ) -> Json:
        """Run a job once, now, and return the run.

        Args:
            id: The job ID.
            parameters: Parameter overrides for this run.
            resume: The ID of an earlier run. Notebooks that finished in it are not run again.
            within: The ID of the parent run, if it waits for this one.
            traceparent: The trace that the run belongs to (W3C Trace Context).
            due_time: The logical date or time of the run, in ISO format. Defaults to now.
            append_again: Run even if the job has already appended rows for that day.
        """
        body: Json = {"parameters": dict(parameters or {}), "resume": resume, "within": within}
        if due_time:
            body["due_time"] = due_time
        if append_again:
            body["append_again"] = True
        headers = {"traceparent": traceparent} if traceparent else {}
        return self._call("POST", url_path("jobs", id, "runs"), json=body, headers=headers)

    def retry_warnings(self, job: str, *, run: str = "", due_time: str = "") -> list[str]:
        """Return the warnings to show before repeating a run or a due time, or else running now."""
        query = {"run": run, "due_time": due_time}
        try:
            answer = self._call("GET", url_path("jobs", job, "retry-check"), params=query)
        except ServerError as error:
            # a caller who may only run jobs; the retry reports an unknown run
            if error.status in (HTTPStatus.NOT_FOUND, HTTPStatus.FORBIDDEN):
                return []
            raise
        return list(answer["warnings"])

    def backfill(
        self,
        id: str,
        start: str,
        end: str = "",
        *,
        rerun: bool = False,
        dry_run: bool = False,
        append_again: bool = False,
    ) -> Json:
        """Run a job for each due time of a past range; return ``{times, warnings, backfill}``."""
        body = {"start": start, "end": end, "rerun": rerun, "dry_run": dry_run}
        body |= {"append_again": True} if append_again else {}
        return self._call("POST", url_path("jobs", id, "backfills"), json=body)

    def backfills(self, id: str) -> list[Json]:
        """Return the backfills of a job with their progress, newest first."""
        return list(self._call("GET", url_path("jobs", id, "backfills"))["backfills"])

    def backfill_status(self, job: str, backfill: str) -> Json:
        """Return one backfill with its progress.

        Raises:
            FlowError: Its runs are not in the job's history.
        """
        for status in self.backfills(job):
            if status["id"] == backfill:
                return status
        raise FlowError(f"Backfill {backfill} is no longer in the job's run history.")

    def cancel_backfill(self, job: str, backfill: str) -> Json:
        """Cancel the queued and running runs of a backfill and return it."""
        return self._call("POST", url_path("jobs", job, "backfills", backfill, "cancel"))

    def dataset_map(self) -> Json:
        """Return all ``jobs``, and the ``datasets`` that they read and write with their states."""
        return self._call("GET", "datasets")

    def dataset(self, name: str) -> Json:
        """Return a dataset with its jobs' ``accesses``, given its name, path or table."""
        return self._call("GET", "datasets/lookup", params={"name": name})

    def clear_doubled(self, name: str) -> Json:
        """Confirm that a dataset no longer has doubled rows, and return it."""
        return self._call("POST", "datasets/clear-doubled", json={"name": name})

    def refresh_plan(self, names: Iterable[str] = ()) -> Json:
        """Return the ``steps`` that would bring some stale datasets up to date; by default, all."""
        return self._call("GET", "datasets/refresh-plan", params={"name": list(names)})

    def start_refresh(self, names: Iterable[str] = (), *, confirm: Iterable[str] = ()) -> Json:
        """Start the present `refresh_plan`. ``confirm`` has the IDs of its jobs with effects."""
        body = {"names": list(names), "confirm": list(confirm)}
        return self._call("POST", "datasets/refreshes", json=body)

    def wait_refresh(self, id: str, *, timeout_s: Duration = 600.0) -> Json:
        """Wait until a refresh finishes or the timeout expires, and return it."""
        deadline = time.monotonic() + to_seconds(timeout_s)
        while True:
            wait_s = min(POLL_S, max(0.0, deadline - time.monotonic()))
            refresh = self._get_run(url_path("datasets", "refreshes", id), wait_s)
            if refresh["state"] != "running" or wait_s == 0.0:
                return refresh

    def send_event(self, topic: str, payload: Any = None) -> list[Json]:
        """Run the jobs that wait for a message on a topic, and return the runs."""
        body = {"topic": topic, "payload": payload}
        return list(self._call("POST", "events", json=body)["runs"])

    def cancel_run(self, job: str, run: str) -> Json:
        """Cancel a run and return it."""
        return self._call("POST", url_path("jobs", job, "runs", run, "cancel"))

    def run_log(self, job: str, run: str, *, after: int = 0) -> Json:
        """Return a run's log from a byte offset: ``{text, next}``."""
        path = url_path("jobs", job, "runs", run, "log")
        return self._call("GET", path, params={"after": after})

    def runs(self, id: str) -> list[Json]:
        """Return the runs of a job, newest first."""
        return list(self._call("GET", url_path("jobs", id, "runs"))["runs"])

    def wait_run(self, job: str, run: str, *, timeout_s: Duration = 600.0) -> Json:
        """Wait until a run finishes or the timeout expires, and return the run."""
        from vgd_kernel.features.jobs.model import ENDED

        timeout_s = to_seconds(timeout_s)
        deadline = time.monotonic() + timeout_s
        path = url_path("jobs", job, "runs", run)
        while True:
            wait_s = min(POLL_S, max(0.0, deadline - time.monotonic()))
            status = self._get_run(path, wait_s)
            if status["state"] in ENDED or wait_s == 0.0:
                return status

    def _get_run(self, path: str, wait_s: float) -> Json:
        """Request a run, retrying on status 503, which occurs while the leader changes."""
        for _ in range(ASK_AGAIN):
            try:
                return self._call("GET", path, params={"wait_s": wait_s}, wait_s=wait_s)
            except ServerError as error:
                if error.status != HTTPStatus.SERVICE_UNAVAILABLE:
                    raise
            time.sleep(ASK_AGAIN_S)
        return self._call("GET", path, params={"wait_s": wait_s}, wait_s=wait_s)

    def report(self, job: str, run: str = "", format: str = "html", *, file: str = "") -> bytes:
        """Return a job's newest report or a run's, as ``html`` or ``pdf``; or a file of it."""
        query = {"run": run, "format": format, "file": file}
        return self._send(
            "GET", url_path("jobs", job, "report"), params=query, wait_s=PRINTING_S
        ).content

    def form_url(self, job: str) -> str:
        """Return the URL of the form that runs a job with other parameters."""
        return str(
            self._call("GET", url_path("jobs", job, "form"), params={"format": "link"})["url"]
        )

    def report_url(self, job: str, run: str = "") -> str:
        """Return the URL of a job's latest report, or of a specific run's report."""
        return str(
            self._call(
                "GET", url_path("jobs", job, "report"), params={"run": run, "format": "link"}
            )["url"]
        )


def job_target(
    client: Client, target: Path | str, space: str, files: Iterable[Path | str] = ()
) -> str:
    """Return the ``target`` field for a new job, and send the secrets that were moved out of it.

    Args:
        client: The server that gets the job.
        target: A local file, which is copied if the space is a group's, or a path in the space.
        space: The client's space; empty for the user's own.
        files: See `Client.bring`.

    Raises:
        FlowError: As `bring`, or there are files and nothing is copied.
    """
    file, files = Path(target), tuple(files)
    if space.startswith("@") and file.is_file():
        return client.bring(file, files)
    if files:
        raise FlowError(
            "Additional files can be included only when a local file is copied to a group's "
            f"space, and {target} is not being copied. Specify a local file and a space such as "
            "@plant."
        )
    if space:
        return file.as_posix()
    if file.suffix.lower() == ".json":
        from vgd_kernel.features.deployments.own_secrets import send_own_secrets  # reads settings

        send_own_secrets(client, file)
    return str(file.resolve())
