"""Finds the jobs that were made from a flow, for its canvas."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from pydantic import TypeAdapter

from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.features.jobs.model import Trigger
from vgd_kernel.features.jobs.notebook.generated_files import runs_file, scheduled_file
from vgd_kernel.features.jobs.notebook.schedule_calls import orphaned_jobs
from vgd_kernel.features.jobs.preview import in_words
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, parse_entries
from vgd_kernel.notebook.copies import Copy
from vgd_kernel.notebook.server import connect, known_server

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow


def jobs_of(flow: Flow) -> Iterator[Copy]:
    """Yield the jobs that run the flow's own file, or one that was generated for it."""
    files = [*flow._generated_files(()).all_own(), *filter(None, [flow.source_file()])]
    if not files or (server := known_server()) is None:
        return
    files += [scheduled_file(file) for file in files]
    orphans = orphaned_jobs(flow._session.sources) if flow._session else set()
    for job in server.jobs():
        if file := next((each for each in files if runs_file(job, each, server, "")), None):
            entries = portable(flow._with_fresh_ids(), flow.registry, warns=False)
            trigger: Trigger = TypeAdapter(Trigger).validate_python(job["trigger"])
            about = "paused" if job["paused"] else in_words(trigger)
            current, update = flow._take_out(entries, file), partial(_update, flow, job)
            switch = ("Resume", server.resume_job) if job["paused"] else ("Pause", server.pause_job)
            actions = (switch, ("Remove", server.remove_job))
            yield Copy(
                "job", job["id"], job["name"], about, _read(flow, file), current, update,
                is_orphaned=job["id"] in orphans,
                actions={label: partial(call, job["id"]) for label, call in actions},
            )  # fmt: skip


def _read(flow: Flow, file: Path) -> list[Entry]:
    try:
        return flow._take_out(parse_entries(file.read_text("utf-8")), file)
    except (OSError, UnicodeDecodeError, FlowSyntaxError):
        return []  # the job is outdated, and an update writes the file again


def _update(flow: Flow, job: Mapping[str, Any]) -> None:
    from vgd_kernel.features.jobs.client import job_target  # canvases work without httpx

    file, _ = flow._save_for_job(job["name"], ids=[job["id"]])
    connect().change_job(job["id"], target=job_target(connect(), file, ""))
