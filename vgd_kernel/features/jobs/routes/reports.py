"""The REST route for a job's report, as a page, a PDF or its files."""

import asyncio
import mimetypes
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote

from jupyter_server.base.handlers import JupyterHandler
from vgd_server.access import allowed, is_viewer
from vgd_server.base import BodyError, VGDHandler
from vgd_server.people import person_of
from vgd_server.viewers import mask_of

from vgd_kernel.features.jobs.model import ENDED, Job, JobRun, UnknownJobError
from vgd_kernel.features.jobs.report_attachments import file_stem
from vgd_kernel.features.jobs.routes.report_page import POLICY, no_report_page, report_page
from vgd_kernel.features.jobs.run_report import RunReport, report_url
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.model.errors import VgdError
from vgd_kernel.toolkit.security.hidden_values import DATA

FORMATS = ("page", "html", "pdf", "link")

MAX_BYTES = 100_000_000
"""Limit for one file of a report; every server that forwards it holds it in memory."""


class JobPageHandler(VGDHandler):
    """A route that browsers open, and that also has other formats than its page."""

    def addresses(self) -> ScheduleSettings:
        """Return the settings, with the request's URL if no public URL is set."""
        settings: ScheduleSettings = self.settings["vgd_settings"]()[ScheduleSettings]
        if settings.public_url or settings.space_name:
            return settings
        url = f"{self.request.protocol}://{self.request.host}{self.base_url}"
        return settings.model_copy(update={"public_url": url})

    def _format(self) -> str:
        return str(self.get_query_argument("format", "page"))

    def checked_format(self, formats: Sequence[str]) -> str:
        requested = self._format()
        if requested not in formats:
            text = f"Unknown format {requested[:40]!r}. Use one of: {', '.join(formats)}."
            raise BodyError(text, [{"field": "format", "text": "is unknown"}])
        return requested

    def set_default_headers(self) -> None:
        super().set_default_headers()
        self.set_header("Content-Type", "application/json")

    def finish(self, *args: Any, **kwargs: Any) -> Any:
        """Preserve the content type, also of a forwarded response."""
        return super().finish(*args, set_content_type=self._headers["Content-Type"], **kwargs)

    def get_login_url(self) -> str:
        """Redirect browsers to the login page; other clients are refused."""
        is_browser = "text/html" in self.request.headers.get("Accept", "")
        return str(JupyterHandler.get_login_url(self) if is_browser else super().get_login_url())


class ReportHandler(JobPageHandler):
    content_security_policy = POLICY
    sends_data = True

    @allowed("jobs:read", share="report")
    async def get(self, id: str) -> None:
        """Return the report of the newest run that succeeded, or of the one that is named."""
        platform = await self.platform()
        job, form = await platform[Schedule].get(id), self.checked_format(FORMATS)
        named = self.get_query_argument("run", "")
        if form == "link":
            self.answer({"url": report_url(self.addresses(), id, named)})
            return
        runs = await platform[Schedule].runs(id)
        run = _chosen(job, runs, named)
        report = RunReport(Path(self.contents_manager.root_dir), job.name, run)
        name, pdf = self.get_query_argument("file", ""), None
        error = "" if person_of(self).is_guest else run.error
        if await is_viewer(self, "jobs"):
            mask = (await mask_of(self)).content
            error = (await asyncio.to_thread(mask, error.encode())).decode()  # it is not data
            if name or form == "pdf":  # a PDF is masked before it is printed
                pdf = await asyncio.to_thread(report.masked_pdf, name, partial(mask, place=DATA))
        if pdf:
            self._download(name.rpartition("/")[2] or f"{file_stem(job.name)}.pdf", pdf)
        elif name:
            self._download(name.rpartition("/")[2], await asyncio.to_thread(_file, report, name))
        elif form == "page":
            page, files = await asyncio.to_thread(lambda: (report.page(), report.files()))
            self.set_header("Content-Type", "text/html; charset=utf-8")
            self.finish(report_page(job, run, page, files=files, runs=runs, error=error))
        else:
            content = await asyncio.to_thread(report.pdf if form == "pdf" else report.page)
            self._download(f"{file_stem(job.name)}.{form}", content)

    def _download(self, name: str, content: bytes) -> None:
        self.set_header("Content-Type", mimetypes.guess_type(name)[0] or "application/octet-stream")
        self.set_header("Content-Disposition", f"attachment; filename*=utf-8''{quote(name)}")
        self.finish(content)

    def write_error(self, status_code: int, **kwargs: Any) -> None:
        """Show errors as HTML when the page was requested."""
        error = (kwargs.get("exc_info") or (None, None))[1]
        if isinstance(error, VgdError) and self._format() == "page":
            self.set_header("Content-Type", "text/html; charset=utf-8")
            self.finish(no_report_page(str(error)[0].upper() + str(error)[1:]))
        else:
            super().write_error(status_code, **kwargs)


def _chosen(job: Job, runs: list[JobRun], named: str) -> JobRun:
    for run in runs:
        if (run.id == named and run.state in ENDED) if named else run.state == "succeeded":
            return run
    if named:
        raise UnknownJobError(
            f"Job {job.name} has no finished run {named[:40]!r}. Only its last {job.keep.runs} "
            "runs are retained. Omit the run to get the latest report."
        )
    raise UnknownJobError(
        f"Job {job.name} has no report yet, because none of its runs has succeeded. Check again "
        "after its next run."
    )


def _file(report: RunReport, name: str) -> bytes:
    files = report.files()
    if name not in files:
        raise UnknownJobError(
            f"The report has no file {name[:200]!r}. Available files: {', '.join(files) or 'none'}."
        )
    if files[name].stat().st_size > MAX_BYTES:
        raise BodyError(
            f"{name} exceeds the download limit of {MAX_BYTES // 10**6} MB. Ask the job's "
            "owner for the file.",
            [],
        )
    return files[name].read_bytes()


ROUTES = [("/jobs/{id}/report", ReportHandler)]
