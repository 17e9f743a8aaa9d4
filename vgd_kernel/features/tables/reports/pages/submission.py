"""`Submission`: what one visitor has sent with a form, its progress, and its results."""

import secrets
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from vgd_kernel.features.tables.reports.pages.broadcast import Broadcast


class Submission:
    """One submission of a form.

    Attributes:
        values: The value of each field by name; of an upload, its table or bytes.
        max_unpacked_bytes: The size to which an uploaded table may unpack.
        file_names: The name of each uploaded file, or the list of several, by field.
        entries: The filled-in fields with their labels, which are shown above the results.
        warnings: Those from reading the uploaded tables.
        reports: The views of the reports to show (`layout.view_of`), under any keys.
        folder: A private temporary folder. Its files become the visitor's downloads.
        token: The secret with which the visitor finds the submission after a lost connection.
    """

    def __init__(self, values: dict[str, Any], max_unpacked_bytes: int) -> None:
        self.values = values
        self.max_unpacked_bytes = max_unpacked_bytes
        self.file_names: dict[str, str | list[str]] = {}
        self.entries: list[str] = []
        self.warnings: list[str] = []
        self.reports: dict[str, dict[str, Any]] = {}
        self.downloads: dict[str, Path] = {}
        self._download_sources: dict[str, str] = {}
        self._directory = TemporaryDirectory(prefix="vgd-form-", ignore_cleanup_errors=True)
        self.folder = Path(self._directory.name)
        self.token = secrets.token_urlsafe(24)
        self._progress: tuple[str, float | None] = ("Waiting to start…", None)
        self.broadcast = Broadcast({"state": "running", "text": self._progress[0]})

    def download_path(self, name: str, source: str) -> Path:
        """Reserve a file in the folder, with a number if another source has the name.

        Any thread may call it.

        Args:
            source: Identifies the original, such as by its path. It always gets the same file.
        """
        stem, dot, suffixes = name.partition(".")
        number = 1
        while self._download_sources.setdefault(name, source) != source:
            number += 1
            name = f"{stem} ({number}){dot}{suffixes}"
        return self.folder / name

    def show_progress(self, text: str, fraction: float | None = None) -> None:
        if (text, fraction) != self._progress:
            self._progress = text, fraction
            self.broadcast.publish({"state": "running", "text": text, "fraction": fraction})

    def show_results(self) -> None:
        files = sorted(path for path in self.folder.iterdir() if path.is_file())
        self.downloads = {path.name: path for path in files}
        self.broadcast.publish(
            {
                "state": "done",
                "text": "Done.",
                "entries": self.entries,
                "reports": list(self.reports.values()),
                "downloads": list(self.downloads),
                "warnings": [] if self.reports else self.warnings,  # a report prints them
            }
        )

    def show_failure(self, text: str, errors: dict[str, str] | None = None) -> None:
        """Show a text, and the errors of fields by their names, instead of any results."""
        self.broadcast.publish({"state": "failed", "text": text, "errors": errors or {}})

    def discard(self) -> None:
        self.downloads = {}
        self._directory.cleanup()
