"""Jobs: notebooks and flows that run by the clock, after something happened, or on demand."""

from __future__ import annotations

from dataclasses import asdict
from typing import Any

from pydantic import ConfigDict
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.jobs.preview import defaults
from vgd_kernel.features.jobs.service import Schedule


class JobFields(Body):
    """Fields of a job; the schedule checks them, so that every surface is told the same."""

    model_config = ConfigDict(extra="allow")


class JobsHandler(VGDHandler):
    """``/jobs``."""

    @allowed("jobs:read")
    async def get(self) -> None:
        """Return all jobs."""
        jobs = await (await self.platform())[Schedule].describe_all()
        self.finish(f'{{"jobs": {jobs}}}')

    @allowed("jobs:change")
    async def post(self) -> None:
        """Add a job."""
        fields = self.body(JobFields).model_extra or {}
        schedule = (await self.platform())[Schedule]
        job = await schedule.create(fields, owner=self.user)
        self.answer(await _changed(schedule, job.id), 201)


class FormHandler(VGDHandler):
    """``/jobs/form``."""

    @allowed("jobs:read")
    async def get(self) -> None:
        """Return what a job of a file can be given."""
        target = self.get_query_argument("target", "")
        self.answer(await (await self.platform())[Schedule].form(target))


class CheckHandler(VGDHandler):
    """``/jobs/check``."""

    @allowed("jobs:read")
    async def post(self) -> None:
        """Tell what is wrong with a job that is being written, and when it would run."""
        fields = self.body(JobFields).model_extra or {}
        told = await (await self.platform())[Schedule].preview(fields)
        problems = [{"field": field, "text": text} for field, text in told.problems]
        self.answer({**asdict(told), "problems": problems, "defaults": defaults()})


class JobHandler(VGDHandler):
    """``/jobs/{id}``."""

    @allowed("jobs:read")
    async def get(self, id: str) -> None:
        """Return one job."""
        self.answer(await (await self.platform())[Schedule].describe(id))

    @allowed("jobs:change")
    async def patch(self, id: str) -> None:
        """Change fields of a job; absent ones stay."""
        fields = self.body(JobFields).model_extra or {}
        schedule = (await self.platform())[Schedule]
        await schedule.change(id, fields)
        self.answer(await _changed(schedule, id))

    @allowed("jobs:change")
    async def delete(self, id: str) -> None:
        """Cancel what runs of a job and forget it."""
        await (await self.platform())[Schedule].remove(id)
        self.set_status(204)
        self.finish()


async def _changed(schedule: Schedule, id: str) -> dict[str, Any]:
    """Return a job after a change, with what may be a slip."""
    return {**await schedule.describe(id), **await schedule.remarks(id)}


class PauseHandler(VGDHandler):
    """``/jobs/{id}/pause``."""

    @allowed("jobs:run")
    async def post(self, id: str) -> None:
        """Run a job only on demand from now on."""
        schedule = (await self.platform())[Schedule]
        await schedule.pause(id, paused=True)
        self.answer(await schedule.describe(id))


class ResumeHandler(VGDHandler):
    """``/jobs/{id}/resume``."""

    @allowed("jobs:run")
    async def post(self, id: str) -> None:
        """Let a paused job run by its trigger again."""
        schedule = (await self.platform())[Schedule]
        await schedule.pause(id, paused=False)
        self.answer(await schedule.describe(id))


ROUTES = [
    ("/jobs", JobsHandler),
    ("/jobs/check", CheckHandler),
    ("/jobs/form", FormHandler),
    ("/jobs/{id}", JobHandler),
    ("/jobs/{id}/pause", PauseHandler),
    ("/jobs/{id}/resume", ResumeHandler),
]
