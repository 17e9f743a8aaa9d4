"""The `Publishing` of this machine."""

from __future__ import annotations

import contextlib
import os
import secrets
import shutil
from collections.abc import Iterator
from pathlib import Path

from vgd_kernel.features.tables.pdf import to_pdf
from vgd_kernel.services.durable import put_in_place


class LocalPublishing:
    """Writes to this machine's disk, and prints with its browser.

    Attributes:
        run_folder: See `Publishing.run_folder`.
    """

    def __init__(self, run_folder: str = "") -> None:
        """Take the folder of the job's run; empty outside of jobs."""
        self.run_folder = Path(run_folder) if run_folder else None

    @contextlib.contextmanager
    def replacing(self, path: Path) -> Iterator[Path]:
        """See `Publishing.replacing`; a link is followed, and a file keeps its permissions."""
        path = path.resolve()
        path.parent.mkdir(parents=True, exist_ok=True)
        beside = path.with_name(f".{secrets.token_hex(4)}-{path.name[-100:]}")
        beside.touch(exist_ok=False)
        try:
            if path.is_file():
                shutil.copymode(path, beside)
            yield beside
            with beside.open("rb+") as file:
                os.fsync(file.fileno())
            put_in_place(beside, path)
        finally:
            beside.unlink(missing_ok=True)

    def to_pdf(self, html: str) -> bytes:
        """See `Publishing.to_pdf`."""
        return to_pdf(html)


__all__ = ("LocalPublishing",)
