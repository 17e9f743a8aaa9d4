"""Handles the notebook canvas's requests to schedule its flow."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.jobs.notebook.copies import jobs_of
from vgd_kernel.features.jobs.notebook.step_questions import step_questions
from vgd_kernel.notebook.server import connect, known_server
from vgd_kernel.services.server_discovery import path_on_server

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend


def attach(backend: CanvasBackend) -> None:
    """Register the requests ``hosting.file`` and ``hosting.schedule``."""

    def file() -> str:
        """Save the flow as a job can run it; return its path as the server names it."""
        file = backend.flow.save_for_jobs().resolve()
        client = known_server()
        return str(file) if client is None else path_on_server(file, client.url)

    def schedule(
        cron: str = "", timezone: str = "", every_s: float = 0, on_interrupt: str = ""
    ) -> dict[str, Any]:
        """Run the flow by a cron expression or at an interval; return the job."""
        connect(tell=lambda text: backend.notify("info", text))
        fields: dict[str, Any] = {"on_interrupt": on_interrupt} if on_interrupt else {}
        job = backend.flow.schedule(every_s or cron, timezone=timezone, replace=False, **fields)
        return job.status()

    backend.copies.finders["job"] = lambda: jobs_of(backend.flow)
    backend.questions.add(step_questions(backend))
    backend.questions.add(
        {
            "hosting.file": lambda: asyncio.to_thread(file),
            "hosting.schedule": lambda **fields: asyncio.to_thread(schedule, **fields),
        }
    )
