"""REST routes of the form that runs a job: its page, its fields, and the status of its runs."""

import asyncio
import contextlib
import json
import time
from pathlib import Path
from typing import Any

from tornado import web
from vgd_server.access import allowed, has_permission, is_viewer, refusal
from vgd_server.base import Body, BodyError, VGDHandler
from vgd_server.people import person_of
from vgd_server.viewers import mask_of

from vgd_kernel.features.jobs.model import Job, UnknownJobError
from vgd_kernel.features.jobs.routes import form_page
from vgd_kernel.features.jobs.routes.reports import JobPageHandler
from vgd_kernel.features.jobs.run_form import RunForm, run_view
from vgd_kernel.features.jobs.run_report import RunReport, page_url
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.http import RateLimiter

SUBMISSIONS_PER_MINUTE = 30
"""The limit for each user."""


class SubmissionBody(Body):
    """The text of each field, by name."""

    entries: dict[str, str]


class RunFormHandler(JobPageHandler):
    content_security_policy = form_page.POLICY

    @allowed("jobs:read", share="job")
    async def get(self, id: str) -> None:
        """Return the page, which has no data; the fields that it then requests; or its URL."""
        requested = self.checked_format(("page", "fields", "link"))
        if requested == "page":
            _ = self.xsrf_token  # sets the cookie that the page sends back
            self.set_header("Content-Type", "text/html; charset=utf-8")
            self.finish(await asyncio.to_thread(form_page.form_page))
            return
        job = await (await self.platform())[Schedule].get(id)
        if requested == "link":
            self.answer({"url": page_url(self.addresses(), "form", id)})
            return
        if not await has_permission(self, "jobs:run"):
            raise web.HTTPError(403, refusal("jobs:run", is_guest=person_of(self).is_guest))
        fields = (await self._form(job, self.get_query_argument("run", ""))).fields
        self.answer({"title": job.name, "fields": [field.to_json() for field in fields]})

    @allowed("jobs:run", share="job")
    async def post(self, id: str) -> None:
        """Run the job with the entries of its form."""
        entries = self.body(SubmissionBody).entries
        schedule = (await self.platform())[Schedule]
        changes, errors = (await self._form(await schedule.get(id))).parse(entries)
        if errors:
            problems = [{"field": name, "text": text} for name, text in errors.items()]
            raise BodyError("Check the marked fields.", problems)
        self._count_submission()
        run = await schedule.run_now(id, changes, cause=f"asked by {self.user}")
        self.answer({"id": run.id}, 202)

    def _count_submission(self) -> None:
        limiter = RateLimiter(SUBMISSIONS_PER_MINUTE, strict=True)
        limiter = self.settings.setdefault("vgd_form_rate", limiter)
        if limiter.wait_s(self.user, time.monotonic()):
            raise web.HTTPError(429, "There are too many submissions. Try again in a minute.")
        limiter.count(self.user, time.monotonic())

    async def _form(self, job: Job, run_id: str = "") -> RunForm:
        """Return a job's form. Above the report of a run, it has the values of that run."""
        schedule = (await self.platform())[Schedule]
        try:
            declared = await schedule.form_parameters(job)
        except TargetError:  # its message may quote code
            raise FlowError("This job cannot run at the moment. Ask its owner.") from None
        if run_id:
            with contextlib.suppress(UnknownJobError):  # the run's status reports it
                run = await schedule.run(job.id, run_id)
                job = job.model_copy(update={"parameters": run.parameters})
        mask = await mask_of(self) if await is_viewer(self, "jobs") else None

        def is_masked(name: str, value: Any) -> bool:
            content = json.dumps({"parameters": {name: value}}).encode()
            return mask is not None and mask.content(content) != content

        return await asyncio.to_thread(RunForm, job, declared, is_masked)


class SubmissionHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str, run: str) -> None:
        """Return the status of a run, as the form shows it."""
        platform = await self.platform()
        job, job_run = await platform[Schedule].get(id), await platform[Schedule].run(id, run)
        report = RunReport(Path(self.contents_manager.root_dir), job.name, job_run)
        self.answer(await asyncio.to_thread(run_view, job_run, report))


ROUTES = [("/jobs/{id}/form", RunFormHandler), ("/jobs/{id}/form/{run}", SubmissionHandler)]
