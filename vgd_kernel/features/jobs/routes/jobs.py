"""REST routes to list, create, check, change, pause, approve, sandbox and delete jobs."""

import asyncio
import json
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any

from pydantic import ConfigDict
from vgd_server.access import allowed, has_permission
from vgd_server.base import Body, VGDHandler
from vgd_server.people import person_of

from vgd_kernel.features.audit.differences import Facts
from vgd_kernel.features.audit.extension import MAX_NAME_LENGTH, StoredWatch
from vgd_kernel.features.jobs.guest_view import without_parents
from vgd_kernel.features.jobs.model import JobPlan, parents_of, trigger_text
from vgd_kernel.features.jobs.names import is_untitled, proposed_name
from vgd_kernel.features.jobs.notebook_secrets import PREFIX, revealed
from vgd_kernel.features.jobs.preview import defaults
from vgd_kernel.features.jobs.running.flow_parameters import read_flow
from vgd_kernel.features.jobs.sandboxes import JobSandboxes
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.services.confinement.grants import Grants


class JobFields(Body):
    """Fields of a job. The scheduler validates them, so every client gets the same errors."""

    model_config = ConfigDict(extra="allow")


class JobsHandler(VGDHandler):
    @allowed("jobs:read", share="any")
    async def get(self) -> None:
        jobs = await (await self.platform())[Schedule].describe_all()
        await answer(self, f'{{"jobs": {jobs}}}')

    @allowed("jobs:change")
    async def post(self) -> None:
        fields = await _fields(self)
        schedule = (await self.platform())[Schedule]
        job = await schedule.create(fields, owner=self.user)
        await answer(self, await _changed(self, job.id), 201)


class FormHandler(VGDHandler):
    @allowed("jobs:read", share="form")
    async def get(self) -> None:
        """Return the kind and parameters of a target."""
        target = self.get_query_argument("target", "")
        platform = await self.platform()
        form = await platform[Schedule].form(self.own_path(target, platform.root))
        needs_name = form["kind"] == "flow" and is_untitled(target)
        if needs_name and await has_permission(self, "jobs:change"):
            rows = await asyncio.to_thread(platform.store[JobTable].all)
            flow = await asyncio.to_thread(read_flow, platform.root / form["target"])
            form["proposed_name"] = proposed_name(flow, [row.job.name for row in rows])
        self.answer(form)


class CheckHandler(VGDHandler):
    @allowed("jobs:read", share="form")
    async def post(self) -> None:
        """Validate an unsaved job, and return when it would run."""
        fields = await _fields(self)
        preview = await (await self.platform())[Schedule].preview(fields)
        problems = [{"field": field, "text": text} for field, text in preview.problems]
        facts = asdict(preview) | (
            {} if problems else await _warnings(self, fields, preview.warnings)
        )
        self.answer({**facts, "problems": problems, "defaults": defaults()})


class JobHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str) -> None:
        await answer(self, await (await self.platform())[Schedule].describe(id))

    @allowed("jobs:change", share="job")
    async def patch(self, id: str) -> None:
        """Change fields of a job; absent ones stay."""
        fields = await _fields(self)
        schedule = (await self.platform())[Schedule]
        await schedule.change(id, fields, by=self.user)
        await answer(self, await _changed(self, id))

    @allowed("jobs:change")
    async def delete(self, id: str) -> None:
        """Cancel a job's runs and delete it."""
        platform = await self.platform()
        with_run_folders = self.get_query_argument("run_folders", "keep") == "delete"
        await platform[Schedule].remove(id, with_run_folders=with_run_folders)
        await asyncio.to_thread(platform[JobSandboxes].forget, id)
        self.set_status(204)
        self.finish()


async def _fields(handler: VGDHandler) -> dict[str, Any]:
    """Return the fields of a job in a request, with a target that is a path of this server."""
    fields = handler.body(JobFields).model_extra or {}
    if isinstance(target := fields.get("target"), str):
        return {**fields, "target": handler.own_path(target, (await handler.platform()).root)}
    return fields


async def _changed(handler: VGDHandler, id: str) -> dict[str, Any]:
    schedule = (await handler.platform())[Schedule]
    job = {**await schedule.describe(id), **await schedule.remarks(id)}
    return job | await _warnings(handler, job, job.get("warnings", ()))


async def _warnings(handler: VGDHandler, job: dict[str, Any], own: Sequence[str]) -> dict[str, Any]:
    """Return the ``own`` warnings plus the sandbox's; an empty dict if the sandbox has none."""
    sandboxes = (await handler.platform())[JobSandboxes]
    texts = await asyncio.to_thread(sandboxes.warnings, job.get("name") or "", job["target"])
    return {"warnings": [*own, *texts]} if texts else {}


class SandboxBody(Body):
    """A change of a sandbox; what is absent stays."""

    enabled: bool | None = None
    grants: Grants | None = None


class SandboxHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str) -> None:
        platform = await self.platform()
        target = (await platform[Schedule].get(id)).target
        self.answer(await asyncio.to_thread(platform[JobSandboxes].describe, id, target))

    @allowed("jobs:change")
    async def patch(self, id: str) -> None:
        """Switch the sandbox or replace the grants; closed to guests."""
        body, platform = self.body(SandboxBody), await self.platform()
        sandboxes, target = platform[JobSandboxes], (await platform[Schedule].get(id)).target
        await asyncio.to_thread(sandboxes.change, id, target, body.enabled, body.grants)
        self.answer(await asyncio.to_thread(sandboxes.describe, id, target))


class ApprovalBody(Body):
    """An approval; ``digest`` identifies the version of the code that the user reviewed."""

    digest: str = ""


class ApprovalHandler(VGDHandler):
    @allowed("jobs:change", share="job")
    async def get(self, id: str) -> None:
        """Return what has changed since the job's code was approved."""
        schedule = (await self.platform())[Schedule]
        self.answer(await asyncio.to_thread(schedule.approvals.review, await schedule.get(id)))

    @allowed("jobs:change", share="job")
    async def post(self, id: str) -> None:
        """Let the job run its files as they are now."""
        schedule, digest = (await self.platform())[Schedule], self.body(ApprovalBody).digest
        await asyncio.to_thread(
            schedule.approvals.approve, await schedule.get(id), self.user, digest
        )
        await answer(self, await schedule.describe(id))


class PauseHandler(VGDHandler):
    @allowed("jobs:run", share="job")
    async def post(self, id: str) -> None:
        """Run a job only on demand from now on."""
        schedule = (await self.platform())[Schedule]
        await schedule.pause(id, paused=True)
        await answer(self, await schedule.describe(id))


class ResumeHandler(VGDHandler):
    @allowed("jobs:run", share="job")
    async def post(self, id: str) -> None:
        """Let a paused job run by its trigger again."""
        schedule = (await self.platform())[Schedule]
        await schedule.pause(id, paused=False)
        await answer(self, await schedule.describe(id))


class WatermarkListHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str) -> None:
        """Return how far each of a job's incremental loads has read."""
        schedule = (await self.platform())[Schedule]
        self.answer({"watermarks": await schedule.watermarks(id)})


class WatermarkReset(Body):
    step: str | None = None


class WatermarksHandler(VGDHandler):
    @allowed("jobs:change", share="job")
    async def post(self, id: str) -> None:
        """Make a job's next run load all records again, or those of one step."""
        schedule = (await self.platform())[Schedule]
        await schedule.reset_watermarks(id, self.body(WatermarkReset).step)
        await answer(self, await schedule.describe(id))


class JobWatch(StoredWatch):
    async def read(self, key: str) -> Facts | None:
        """Return a job's fields, with its trigger in words."""
        jobs = (await self.handler.platform()).store[JobTable]
        stored = await asyncio.to_thread(jobs.get, key)
        if stored is None:
            return None
        fields = stored.job.model_dump(mode="json", exclude={"id", "created"})
        parents = [await asyncio.to_thread(jobs.get, id) for id in parents_of(stored.job.trigger)]
        names = {row.job.id: row.job.name for row in parents if row}
        return {**fields, "trigger": trigger_text(fields["trigger"], names)}

    async def change(self, after: Facts | None) -> dict[str, Any]:
        """Return the change under the job's name and id."""
        if not (self.before and after):
            self.before, after = _non_default_fields(self.before), _non_default_fields(after)
        name = str((after or self.before or {}).get("name", self.key))
        return await super().change(after) | {
            "id": self.key[:MAX_NAME_LENGTH],
            "name": name[:MAX_NAME_LENGTH],
        }


def _non_default_fields(job: Facts | None) -> Facts | None:
    """Return the fields of a job that differ from the defaults."""
    usual = JobPlan(target="?").model_dump(mode="json")
    return job and {name: value for name, value in job.items() if value != usual.get(name)}


WATCHES = [("job", JobWatch)]
ROUTES = [
    ("/jobs", JobsHandler),
    ("/jobs/check", CheckHandler),
    ("/jobs/form", FormHandler),
    ("/jobs/{id}", JobHandler),
    ("/jobs/{id}/sandbox", SandboxHandler),
    ("/jobs/{id}/approval", ApprovalHandler),
    ("/jobs/{id}/pause", PauseHandler),
    ("/jobs/{id}/resume", ResumeHandler),
    ("/jobs/{id}/watermarks", WatermarkListHandler),
    ("/jobs/{id}/reset-watermarks", WatermarksHandler),
]


async def answer(handler: VGDHandler, data: str | dict[str, Any], status: int = 200) -> None:
    """Finish a request with an object or its JSON text.

    Those who may change jobs get a notebook's secret parameters. A guest learns nothing of the jobs
    that a job follows.
    """
    text = data if isinstance(data, str) else json.dumps(data)
    if person_of(handler).is_guest:
        text = await asyncio.to_thread(lambda: json.dumps(without_parents(json.loads(text))))
    if PREFIX in text and await has_permission(handler, "jobs:change"):
        store = (await handler.platform()).secrets

        def reveal(row: dict[str, Any]) -> dict[str, Any]:
            if isinstance(row.get("parameters"), dict):
                row["parameters"] = revealed(store, row["parameters"])
            return row

        text = json.dumps(await asyncio.to_thread(json.loads, text, object_hook=reveal))
    handler.set_status(status)
    handler.finish(text)
