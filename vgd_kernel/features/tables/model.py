"""What flows hand to people: report pages, and files that are written whole."""

from __future__ import annotations

from contextlib import AbstractContextManager
from pathlib import Path
from typing import Protocol, runtime_checkable

PAGE_SUFFIX = ".report.html"
"""How the name of a report page ends; JupyterLab and the notices of jobs know it by that."""

PDF_SUFFIX = ".report.pdf"
"""How the name of the same page as PDF ends."""

REPORT_MIME = "application/vnd.vgd.report+json"
"""MIME type of the display that points to a page: ``{"path": …, "name": …, "title": …}``."""


@runtime_checkable
class Publishing(Protocol):
    """Writes files for people. The methods block, so nodes call them in a thread."""

    @property
    def run_folder(self) -> Path | None:
        """The folder of the job's run that this process belongs to; None outside of jobs."""

    def replacing(self, path: Path) -> AbstractContextManager[Path]:
        """Give an empty file to fill, which takes the place of ``path`` when the block succeeds.

        Raises:
            OSError: It cannot be written; what was at ``path`` is still there.
        """

    def to_pdf(self, html: str) -> bytes:
        """Return a self-contained page as PDF.

        Raises:
            VgdError: This machine has no browser for it, or the browser failed.
        """
