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

CLUSTER_FILE = "cluster"
"""The file in an identity folder with the cluster's ID and then its schedulers, one per line."""

MAX_SCHEDULERS = 16

logger = logging.getLogger(__name__)


class ClusterRecord:
    """The saved record of which cluster a worker belongs to.

    The servers of two folders can share an authority and still be separate clusters. A server sends
    its cluster ID when it links a worker, which saves it with the schedulers that it has used. A
    worker that is started with a different scheduler is meant for another cluster.

    Attributes:
        cluster: The cluster's ID. Empty if any will do; a random one while the worker waits for the
            server of the scheduler that it was started with.
    """

    def __init__(self, folder: Path, scheduler: str) -> None:
        """Load the record; ``scheduler`` is the one that the worker starts with, or empty."""
        self._file = folder / CLUSTER_FILE
        self._scheduler = scheduler
        self._lines: list[str] = []
        with contextlib.suppress(OSError, ValueError):
            self._lines = self._file.read_text("utf-8").split()
        if self._lines and scheduler in ("", *self._lines[1:]):
            self.cluster = self._lines[0]
        else:
            self.cluster = secrets.token_hex(8) if scheduler else ""

    def note(self, cluster: str, scheduler: str = "") -> None:
        """Save the worker's cluster, and remember one of its schedulers."""
        self.cluster = cluster
        previous = self._lines[1:] if self._lines[:1] == [cluster] else []
        schedulers = dict.fromkeys(filter(None, (self._scheduler, scheduler, *previous)))
        lines = [cluster, *list(schedulers)[:MAX_SCHEDULERS]]
        if set(lines) != set(self._lines):
            self._lines = lines
            try:
                write_private(self._file, "\n".join(lines).encode())
            except OSError as error:
                logger.warning("Cannot record the cluster in %s: %s", self._file, error)
