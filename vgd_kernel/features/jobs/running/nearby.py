"""Finds changed files near a notebook, whichever library or program uses them."""

from __future__ import annotations

import itertools
import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from vgd_kernel.features.jobs.running.notebook_parameters import code_of, read_notebook
from vgd_kernel.features.jobs.running.parameters import TargetError

MAX_ENTRIES = 5000
"""The files and folders that are looked at, those nearest to the notebook first."""

_NO_DATA = re.compile(
    r"\..*|runs|__pycache__|node_modules|venv|\w+-packages"
    r"|.*(\.(ipynb|py|flow\.json|log)|-shm|-journal)"
)

_OUTSIDE = re.compile(r"""(?:\.\./)+[\w-][\w.-]*|(?<=["'])(?:/[\w.-]+){2,}""")
"""The first part of a path that leaves the folder, or an absolute path."""


def change_times(notebook: Path) -> dict[str, float]:
    """Return when each data file was last written or moved there, by its path.

    The files are those below the notebook's folder, and below the other paths that its code names.
    """
    times: dict[str, float] = {}
    for entry in itertools.islice(_entries(notebook), MAX_ENTRIES):
        with suppress(OSError):
            name = os.fspath(entry)
            status, path = entry.stat(), name.removesuffix("-wal")  # SQLite commits there
            if entry.is_file() and (status.st_size or path == name):
                times[path] = max(times.get(path, 0), status.st_mtime, status.st_ctime)
    return times


def _entries(notebook: Path) -> Iterator[os.DirEntry[str] | Path]:
    folders = [str(notebook.parent)]
    with suppress(TargetError):
        names = _OUTSIDE.findall("\n".join(code_of(read_notebook(notebook))))
        folders += {os.path.normpath(notebook.parent / name) for name in names}
    yield from map(Path, folders[1:])  # some are files
    for each in folders:
        with suppress(OSError), os.scandir(each) as entries:
            for entry in (entry for entry in entries if not _NO_DATA.fullmatch(entry.name)):
                folders += [entry.path] if entry.is_dir() else []
                yield entry
