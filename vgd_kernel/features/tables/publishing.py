"""The local `Publishing` service: replaces output files atomically, and prints HTML to PDF."""

import contextlib
import secrets
from collections.abc import Iterator
from pathlib import Path

from vgd_kernel.system.files import atomic_writer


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
        draft_name = f".{secrets.token_hex(4)}-{path.name[-100:]}"  # writers use the suffix
        with atomic_writer(path, draft_name=draft_name) as file:
            yield Path(file.name)

    def to_pdf(self, html: str) -> bytes:
        from vgd_kernel.features.tables.reports.pdf import to_pdf  # most runs write only tables

        return to_pdf(html)
