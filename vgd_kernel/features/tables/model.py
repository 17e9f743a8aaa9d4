"""The protocols of the services that table nodes use, and the suffixes of reports."""

from collections.abc import Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, NamedTuple, Protocol, runtime_checkable

from vgd_kernel.model import Context, Message, Receive

PAGE_SUFFIX = ".report.html"
"""Suffix by which JupyterLab and job notifications recognize a report page."""

PDF_SUFFIX = ".report.pdf"


@runtime_checkable
class Publishing(Protocol):
    """Writes output files. The methods block, so nodes call them in a thread."""

    @property
    def run_folder(self) -> Path | None:
        """The folder of the job's run that this process belongs to; None outside of jobs."""

    def replacing(self, path: Path) -> AbstractContextManager[Path]:
        """Yield a temporary file that replaces ``path`` when the block succeeds.

        Raises:
            OSError: The file cannot be written; ``path`` is unchanged.
        """

    def to_pdf(self, html: str) -> bytes:
        """Return a self-contained page as PDF.

        Raises:
            VgdError: This machine has no browser for it, or the browser failed.
        """


class Caching(NamedTuple):
    """Gives readers their `ColumnCache`, or None if it is turned off."""

    columns: Any


class Loops(Protocol):
    """Runs the items of *for each* nodes."""

    def handler(self, ctx: Context, node: Any) -> Receive:
        """Return a handler that runs the node's loop for each message, one at a time."""


class Packing(Protocol):
    """Converts a message with DataFrames to bytes and back. The methods may raise `ValueError`."""

    def pack(self, msg: Message) -> list[bytes]:
        """Return the message as plain data."""

    def unpack(self, parts: Sequence[bytes]) -> Message:
        """Return the message that was packed."""
