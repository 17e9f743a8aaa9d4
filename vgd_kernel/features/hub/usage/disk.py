"""Measures the disk usage of a space, its jobs and its deployments."""

from __future__ import annotations

import contextlib
import os
import threading
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from vgd_kernel.features.jobs.running.folder import RUNS
from vgd_kernel.services.states.discovery import DATABASE
from vgd_kernel.system.files import disk_bytes
from vgd_kernel.system.sqlite import opened

_OF_DEPLOYMENTS = """
    SELECT deployment, sum(length(flow)) FROM revision GROUP BY 1 UNION ALL
    SELECT deployment, sum(length(body)) FROM journal GROUP BY 1 UNION ALL
    SELECT deployment, sum(length(value)) FROM copy_state JOIN copy ON copy.id = copy GROUP BY 1
"""
_OF_JOBS = """
    SELECT json_extract(j.body, '$.name'), json_extract(r.body, '$.folder')
    FROM scheduled_run r JOIN scheduled_job j ON j.id = r.job
"""


@dataclass(frozen=True, slots=True)
class DiskUse:
    """Bytes on the disk.

    Attributes:
        total: Of the server's folder and its state folder.
        flows: By kind and name: the folders of a job's runs, and what the store has of a
            deployment (revisions, messages, state).
    """

    total: int = 0
    flows: Counter[tuple[str, str]] = field(default_factory=Counter)


def measure(root: Path, state: Path, ending: threading.Event) -> DiskUse:
    """Sum the sizes of all files without following links; stop early if ``ending`` is set."""
    total, of_runs = 0, Counter[str]()
    tops = [root] if state.is_relative_to(root) else [root, state]
    folders = [(str(top), "") for top in tops]
    while folders and not ending.is_set():
        folder, run = folders.pop()
        holds_runs = not run and os.path.basename(folder) == RUNS  # noqa: PTH119 - for each folder
        with contextlib.suppress(OSError), os.scandir(folder) as entries:
            for entry in entries:
                with contextlib.suppress(OSError):
                    status = entry.stat(follow_symlinks=False)
                    size = disk_bytes(status)
                    total += size
                    of_runs[run] += size
                    if entry.is_dir(follow_symlinks=False):
                        folders.append((entry.path, entry.path if holds_runs else run))
    flows = Counter[tuple[str, str]]()
    with opened(state / DATABASE) as store:
        for name, size in store.execute(_OF_DEPLOYMENTS).fetchall():
            flows["deployment", name] += size
        for name, folder in store.execute(_OF_JOBS).fetchall():
            flows["job", name] += of_runs[str(root / folder)] if folder else 0
    return DiskUse(total, flows)
