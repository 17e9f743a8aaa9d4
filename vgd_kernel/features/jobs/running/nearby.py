"""Finds changed files in a notebook's folder, whichever library or program uses them."""

from __future__ import annotations

import itertools
import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

MAX_ENTRIES = 5000
"""The files and folders that are looked at, those nearest to the notebook first."""

_NO_DATA = re.compile(
    r"\..*|runs|__pycache__|node_modules|venv|\w+-packages"
    r"|.*(\.(ipynb|py|flow\.json|log)|-shm|-journal)"
)


def change_times(folder: Path) -> dict[str, float]:
    """Return when each data file below a folder was last written or moved there, by its path."""
    times: dict[str, float] = {}
    for entry in itertools.islice(_entries(folder), MAX_ENTRIES):
        with suppress(OSError):
            status, path = entry.stat(), entry.path.removesuffix("-wal")  # SQLite commits there
            if entry.is_file() and (status.st_size or path == entry.path):
                times[path] = max(times.get(path, 0), status.st_mtime, status.st_ctime)
    return times


def _entries(folder: Path) -> Iterator[os.DirEntry[str]]:
    folders = [str(folder)]
    for each in folders:
        with suppress(OSError), os.scandir(each) as entries:
            for entry in (entry for entry in entries if not _NO_DATA.fullmatch(entry.name)):
                folders += [entry.path] if entry.is_dir() else []
                yield entry
