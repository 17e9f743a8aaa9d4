"""Which cluster a worker belongs to. The servers of two folders have one authority, and are two.

A server says its cluster when it links a worker. The worker notes it with the schedulers that it
knew meanwhile: started with another scheduler, it is meant for another cluster.
"""

from __future__ import annotations

import contextlib
import logging
import secrets
from pathlib import Path

from vgd_kernel.system.files import write_private

FILE = "cluster"
"""In the folder of an identity: the cluster's id, then its schedulers, one in a line."""

MOST_SCHEDULERS = 16

logger = logging.getLogger(__name__)


class Belonging:
    """The note of one worker.

    Attributes:
        cluster: Its id. Empty when any will do; one that nobody shares while the worker waits for
            the server of the scheduler that it was given.
    """

    def __init__(self, folder: Path, scheduler: str) -> None:
        """Read the note in a folder; ``scheduler`` is what the worker starts with, or empty."""
        self._file = folder / FILE
        self._scheduler = scheduler
        self._lines: list[str] = []
        with contextlib.suppress(OSError, ValueError):
            self._lines = self._file.read_text("utf-8").split()
        if self._lines and scheduler in ("", *self._lines[1:]):
            self.cluster = self._lines[0]
        else:
            self.cluster = secrets.token_hex(8) if scheduler else ""

    def note(self, cluster: str, scheduler: str = "") -> None:
        """Belong to a cluster from now on, and remember a scheduler of it."""
        self.cluster = cluster
        known = self._lines[1:] if self._lines[:1] == [cluster] else []
        schedulers = dict.fromkeys(filter(None, (self._scheduler, scheduler, *known)))
        lines = [cluster, *list(schedulers)[:MOST_SCHEDULERS]]
        if set(lines) != set(self._lines):
            self._lines = lines
            try:
                write_private(self._file, "\n".join(lines).encode())
            except OSError as error:
                logger.warning("Cannot record the cluster in %s: %s", self._file, error)
