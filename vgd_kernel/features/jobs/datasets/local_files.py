"""Compares local files with the versions that runs have read and written. Blocks."""

import glob
import os
import stat
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cache
from pathlib import Path

from vgd_kernel.features.jobs.datasets.records import GONE, DatedFile
from vgd_kernel.toolkit.runtime.datasets import MAX_FILES, DatasetAccess, FileStamp
from vgd_kernel.toolkit.runtime.path_templates import DATE

SECOND_NS = 10**9


class LocalFiles:
    """The files at one moment; each is looked at once. See `staleness.Files`."""

    def __init__(self) -> None:
        self._stamp = cache(_stamp)
        self._listing = cache(_listing)

    def exists(self, path: str) -> bool:
        return self._stamp(path) is not None

    def has_version(self, stamp: FileStamp) -> bool:
        current = self._stamp(stamp.path)
        if stamp.size == GONE:
            return current is None
        # a backup restores whole seconds
        times = stamp.mtime_ns, stamp.mtime_ns // SECOND_NS * SECOND_NS
        return current is not None and current.size == stamp.size and current.mtime_ns in times

    def changes(self, read: DatasetAccess) -> dict[str, FileStamp | None]:
        paths = [stamp.path for stamp in read.files if not self.has_version(stamp)]
        return {path: self._stamp(path) for path in (*paths, *self._added(read))}

    def corrected(self, files: Mapping[str, DatedFile]) -> Iterator[tuple[str, DatedFile]]:
        for path, file in files.items():
            try:  # a map may have 100,000 of these, so an unchanged one costs only this call
                status = os.stat(path)  # noqa: PTH116 - twice as fast
            except OSError, ValueError:
                continue
            is_same = (status.st_size, status.st_mtime_ns) == (file.size, file.mtime_ns)
            if not is_same and not self.has_version(FileStamp(path, file.size, file.mtime_ns)):
                yield path, file

    def _added(self, read: DatasetAccess) -> Iterator[str]:
        """Yield the files that have joined a pattern or folder. Another date's are no input."""
        name, known = read.dataset.name, {stamp.path for stamp in read.files}
        if not known or name in known or read.dataset.kind != "file" or DATE.search(name):
            return
        suffixes = {Path(path).suffix for path in known}
        for path in self._listing(name, is_pattern=read.dataset.is_pattern):
            if path in known or Path(path).suffix not in suffixes:
                continue
            stamp = self._stamp(path)
            # a long list has only the newest files
            if stamp and (len(known) < MAX_FILES or stamp.mtime_ns > read.time * SECOND_NS):
                yield path


def with_gone_files(access: DatasetAccess) -> DatasetAccess:
    """Mark the files of an access that its run has since deleted or archived."""
    files = (each if _stamp(each.path) else replace(each, size=GONE) for each in access.files)
    return replace(access, files=tuple(files))


def _stamp(path: str) -> FileStamp | None:
    try:
        status = Path(path).stat()
    except OSError, ValueError:
        return None
    is_file = stat.S_ISREG(status.st_mode)
    return FileStamp(path, status.st_size, status.st_mtime_ns) if is_file else None


def _listing(name: str, *, is_pattern: bool) -> list[str]:
    pattern = name if is_pattern else f"{glob.escape(name)}/**"
    paths = glob.iglob(pattern, recursive=True)  # noqa: PTH207 - the pattern is absolute
    return [path.replace(os.sep, "/") for path in paths]
