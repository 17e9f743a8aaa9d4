"""Handles the notebook canvas's requests about the flow's jobs and its notebook nodes."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

from pydantic import TypeAdapter

from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.features.jobs.model import Trigger
from vgd_kernel.features.jobs.notebook.flow_methods import job_name_for
from vgd_kernel.features.jobs.notebook.generated_files import runs_file, scheduled_file
from vgd_kernel.features.jobs.notebook.renamed_flows import (
    former_files,
    job_name_after_rename,
    move_jobs,
    read_entries,
    relabeled,
)
from vgd_kernel.features.jobs.notebook.schedule_calls import orphaned_jobs
from vgd_kernel.features.jobs.preview import in_words
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.notebook.change_detection import Copy, Reply
from vgd_kernel.notebook.server import connect, known_server
from vgd_kernel.services.inspection import Ask
from vgd_kernel.services.server_discovery import path_on_server

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.services.client import Client

_ANYWAY, _APPEND_AGAIN = "Run anyway", "Append again"


def attach(backend: CanvasBackend) -> None:
    """Register the requests ``hosting.file``, ``hosting.job_name`` and ``hosting.schedule``."""

    def file() -> str:
        """Save the flow as a job can run it; return its path as the server names it."""
        file = backend.flow.save_for_jobs().resolve()
        client = known_server()
        return str(file) if client is None else path_on_server(file, client.url)

    def schedule(
        cron: str = "",
        timezone: str = "",
        every_s: float = 0,
        on_interrupt: str = "",
        name: str = "",
    ) -> dict[str, Any]:
        """Run the flow by a cron expression or at an interval; return the job."""
        connect(tell=lambda text: backend.notify("info", text))
        fields: dict[str, Any] = {"on_interrupt": on_interrupt} if on_interrupt else {}
        job = backend.flow.schedule(every_s or cron, timezone=timezone, replace=False, **fields)
        status = job.status()
        if name:  # as an argument, it would claim the file of another flow's job with that name
            status = connect().change_job(status["id"], name=name)
            backend.copies.changed()
        return status

    backend.copies.finders["job"] = lambda: jobs_of(backend.flow)
    backend.copies.movers["job"] = partial(_follow_rename, backend.flow)
    backend.questions.add(step_questions(backend))
    backend.questions.add(
        {
            "hosting.file": lambda: asyncio.to_thread(file),
            "hosting.job_name": lambda: asyncio.to_thread(job_name_for, backend.flow),
            "hosting.schedule": lambda **fields: asyncio.to_thread(schedule, **fields),
        }
    )


def jobs_of(flow: Flow) -> Iterator[Copy]:
    """Yield the jobs that run the flow's own file, or one that was generated for it."""
    files = [*flow._generated_files(()).all_own(), *filter(None, [flow.source_file()])]
    former_names = {each.path: each.name for each in former_files(flow) if each.path not in files}
    former_names |= {scheduled_file(file): name for file, name in former_names.items()}
    if not (files or former_names) or (server := known_server()) is None:
        return
    files += [*map(scheduled_file, files), *former_names]
    sources = flow._edit_mode.sources
    orphans = set() if sources is None else orphaned_jobs(sources)
    jobs = server.jobs()
    names = {job["id"]: job["name"] for job in jobs}
    for job in jobs:
        if file := next((each for each in files if runs_file(job, each, server, "")), None):
            entries = portable(flow._with_fresh_ids(), flow.registry, warns=False)
            trigger: Trigger = TypeAdapter(Trigger).validate_python(job["trigger"])
            about = "paused" if job["paused"] else in_words(trigger, names)
            saved = flow._extract_secrets(read_entries(file), file)
            current, former_name = flow._extract_secrets(entries, file), former_names.get(file, "")
            update = partial(_update, flow, job, is_renamed=bool(former_name))
            switch = ("Resume", server.resume_job) if job["paused"] else ("Pause", server.pause_job)
            actions = (switch, ("Remove", server.remove_job))
            run = partial(_run, server, job)
            yield Copy(
                "job", job["id"], job["name"], about, saved, current, update,
                is_orphaned=job["id"] in orphans,
                actions={"Run now": run} | {x: partial(call, job["id"]) for x, call in actions},
                confirmations={label: partial(run, label) for label in (_ANYWAY, _APPEND_AGAIN)},
                former_name=former_name,
            )  # fmt: skip


def _run(server: Client, job: Mapping[str, Any], confirmation: str = "") -> Reply:
    """Start a run, unless the user first has to confirm that it may double rows."""
    if not confirmation and (warnings := server.retry_warnings(job["id"])):
        return Reply(" ".join(warnings), _ANYWAY)
    try:
        server.run_job(job["id"], append_again=confirmation == _APPEND_AGAIN)
    except ServerError as error:
        if error.status != HTTPStatus.CONFLICT:
            raise
        return Reply(str(error), _APPEND_AGAIN)
    return Reply(f"Started the job “{job['name']}”. The Jobs panel shows its run.")


def _update(flow: Flow, job: Mapping[str, Any], *, is_renamed: bool) -> None:
    from vgd_kernel.features.jobs.client import job_target  # canvases work without httpx

    file, _ = flow._save_for_job(job["name"], ids=[job["id"]])
    fields = {"name": job_name_after_rename(job, flow, connect())} if is_renamed else {}
    connect().change_job(job["id"], target=job_target(connect(), file, ""), **fields)


def _follow_rename(flow: Flow, former_name: str) -> None:
    """Move the jobs to the new name, so that each is as current or outdated as it was."""
    if flow._has_own_file or (server := known_server()) is None:  # its jobs keep that file
        return
    renamed = [
        replace(job, saved=relabeled(job.saved, former_name, flow.name), former_name="")
        for job in jobs_of(flow)
        if job.former_name == former_name
    ]
    unchanged = {job.id for job in renamed if job.is_current}
    move_jobs(flow, former_name, server)
    # the references to secrets depend on the file, so they make an unchanged copy look outdated
    for job in jobs_of(flow):
        if job.id in unchanged and not (job.is_current or job.former_name):
            job.update()


_EXAMPLES = {
    "date": "A date, such as 2026-01-31",
    "datetime": "A time, such as 2026-01-31T06:00",
    "Decimal": "A decimal, such as 19.90",
}


def _as_text(default: Any) -> str | None:
    """Return a default as the form shows it. The browser would round long integers."""
    if default is None or isinstance(default, str):
        return default
    return json.dumps(default, ensure_ascii=False, default=repr)


def step_questions(backend: CanvasBackend) -> dict[str, Ask]:
    """Return the requests ``notebook.parameters``, ``notebook.path`` and ``notebook.copy``."""

    def locate(name: str) -> Path:
        return backend.folder / Path(name).expanduser()

    def parameters(notebook: str) -> list[dict[str, Any]]:
        """Return the parameters that a notebook declares.

        Raises:
            FlowError: The tag seems to be missing. The form shows this in place of the fields.
        """
        from vgd_kernel.features.jobs.running import notebook_parameters as reader

        declared = reader.notebook_parameters(data := reader.read_notebook(locate(notebook)))
        if declared == {} and (names := reader.untagged(data)):
            raise FlowError(reader.untagged_warning(Path(notebook), names[:5]))
        return [
            {
                "name": each.name,
                "default": _as_text(each.default),
                "kind": each.kind,
                "help": each.help or _EXAMPLES.get(each.object_type, ""),
            }
            for each in (declared or {}).values()
        ]

    def copy(node: str) -> str:
        """Return the path of a node's latest executed copy."""
        if (file := backend.flow.inspection.steps.copies.get(node)) is None:
            raise FlowError("This node has no executed copy from this canvas. Run the flow first.")
        return _on_server(file)

    return {
        "notebook.parameters": lambda notebook: asyncio.to_thread(parameters, notebook),
        "notebook.path": lambda notebook: asyncio.to_thread(lambda: _on_server(locate(notebook))),
        "notebook.copy": lambda node: asyncio.to_thread(copy, node),
    }


def _on_server(file: Path) -> str:
    if not file.is_file():
        raise FlowError(f"The notebook {file} was not found.")
    client = known_server()
    return str(file) if client is None else path_on_server(file.resolve(), client.url)
