"""The report of a run as an HTML page, a PDF and downloadable files. Every function blocks."""

import contextlib
import hashlib
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Literal
from urllib.parse import quote

from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.run_page import notebook_page, results_page
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.tables.model import PAGE_SUFFIX, PDF_SUFFIX
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.files import write_private

TABLES = (".csv", ".tsv", ".xlsx", ".ods", ".parquet")
"""Endings of the files of a run that count as tables."""

READABLE = (*TABLES, ".html", ".pdf", ".png", ".jpg", ".jpeg", ".svg", ".docx", ".pptx")
"""Endings of the files that belong to a report; notebooks and logs show code, and do not."""

_CACHED = ".page-3"
"""Name of the cached page. Raise its number to discard the cached pages."""

_render_lock = threading.RLock()
"""One page or PDF is made at a time: ten readers of a new report would start ten browsers."""


class RunReport:
    """The report of a run that has ended.

    Its page is what a *report* node wrote, else the executed notebook without its code, else the
    results that the run recorded.
    """

    def __init__(self, root: Path, name: str, run: JobRun) -> None:
        self._root = root.resolve()
        self._folder = self._root / run.folder
        self._name = name
        self._run = run

    def files(self) -> dict[str, Path]:
        """Return the run's report files by relative path, except links that lead outside."""
        paths = (self._root / file for file in self._run.files if file.lower().endswith(READABLE))
        return {
            path.relative_to(self._folder).as_posix(): path
            for path in paths
            if path.is_relative_to(self._folder)
            and path.resolve().is_relative_to(self._folder.resolve())
            and path.is_file()
        }

    def tables(self) -> dict[str, Path]:
        return {name: path for name, path in self.files().items() if name.lower().endswith(TABLES)}

    def pages(self) -> dict[str, Path]:
        """Return those of `files` that report nodes wrote; the first is the `page`."""
        return {name: path for name, path in self.files().items() if name.endswith(PAGE_SUFFIX)}

    def page(self) -> bytes:
        """Return the report as self-contained HTML, in UTF-8.

        Raises:
            FlowError: Its files are gone, or are no notebook any more.
        """
        if written := next(iter(self.pages().values()), None):
            return self._read(written)
        if not self._run.output:
            return results_page(self._name, self._run.results).encode()
        copy = self._root / self._run.output
        return self._cached(f"{_CACHED}.html", lambda: notebook_page(self._name, self._read(copy)))

    def pdf(self) -> bytes:
        """Return the page as PDF.

        Raises:
            VgdError: As `page`, or this machine has no browser to print it.
        """
        from vgd_kernel.features.tables.reports.pdf import to_pdf

        written = next(iter(self.pages()), "").removesuffix(PAGE_SUFFIX)
        if printed := self.files().get(written + PDF_SUFFIX):
            return self._read(printed)
        return self._cached(
            f"{_CACHED}.pdf", lambda: to_pdf(self.page().decode("utf-8", "replace"))
        )

    def masked_pdf(self, name: str, mask: Callable[[bytes], bytes]) -> bytes | None:
        """Return `pdf`, or a report node's PDF of that name, masked; None if nothing is masked."""
        from vgd_kernel.features.tables.reports.pdf import to_pdf

        source = self.pages().get(name.removesuffix(PDF_SUFFIX) + PAGE_SUFFIX)
        if source:
            page = self._read(source)
        elif name:
            page = b""
        else:
            page = self.page()
        if (masked := mask(page)) == page:
            return None
        file = f"{_CACHED}-{hashlib.sha256(masked).hexdigest()[:16]}.pdf"
        return self._cached(file, lambda: to_pdf(masked.decode()))

    def _read(self, file: Path) -> bytes:
        try:
            return file.read_bytes()
        except OSError as error:
            raise FlowError(
                f"Cannot read {file.name} of run {self._run.id}: {error.strerror}. Run the job "
                "again."
            ) from None

    def _cached(self, name: str, make: Callable[[], bytes]) -> bytes:
        """Return ``make()``, cached in the run's folder."""
        if not self._run.folder:
            return make()
        file = self._folder / name
        with contextlib.suppress(OSError):
            return file.read_bytes()
        with _render_lock:
            if file.is_file():
                return self._read(file)
            content = make()
            with contextlib.suppress(OSError):  # then it is made again
                write_private(file, content)
            return content


def report_url(settings: ScheduleSettings, job: str, run: str = "") -> str:
    """Return the URL of a job's latest report, or of one run's; only a path without a public URL.

    >>> report_url(ScheduleSettings(public_url="https://hub.example", space_name="@plant"), "a1")
    'https://hub.example/services/vgd/reports/@plant/a1'
    """
    url = page_url(settings, "report", job)
    return f"{url}?run={run}" if run else url


def page_url(settings: ScheduleSettings, page: Literal["report", "form"], job: str) -> str:
    """Return the URL of one of a job's pages, which on a hub is behind the hub's login."""
    path = f"vgd/api/jobs/{job}/{page}"
    if settings.space_name:
        path = f"services/vgd/{page}s/{quote(settings.space_name, safe='@')}/{job}"
    return f"{settings.public_url.rstrip('/')}/{path}"
