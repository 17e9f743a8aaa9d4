"""Compares local files with the versions that runs have read and written. Blocks."""

import os
import stat
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cache
from pathlib import Path

from vgd_kernel.features.jobs.datasets.records import GONE, DatedFile
from vgd_kernel.model.services import DUE_TIME_VARIABLE
from vgd_kernel.toolkit.runtime.dataset_names import absolute_path
from vgd_kernel.toolkit.runtime.datasets import MAX_FILES, DatasetAccess, FileStamp
from vgd_kernel.toolkit.runtime.path_files import files_at
from vgd_kernel.toolkit.runtime.path_templates import DATE, expand_dates
from vgd_kernel.toolkit.security.guard import NO_GUARD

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

    def changes(self, read: DatasetAccess, due_time: str = "") -> dict[str, FileStamp | None]:
        used = () if read.listing == "names" else read.files
        paths = [stamp.path for stamp in used if not self.has_version(stamp)]
        return {path: self._stamp(path) for path in (*paths, *self.added(read, due_time))}

    def corrected(self, files: Mapping[str, DatedFile]) -> Iterator[tuple[str, DatedFile]]:
        for path, file in files.items():
            try:  # a map may have 100,000 of these, so an unchanged one costs only this call
                status = os.stat(path)  # noqa: PTH116 - twice as fast
            except OSError, ValueError:
                continue
            is_same = (status.st_size, status.st_mtime_ns) == (file.size, file.mtime_ns)
            if not is_same and not self.has_version(FileStamp(path, file.size, file.mtime_ns)):
                yield path, file

    def added(self, read: DatasetAccess, due_time: str) -> list[str]:
        name, known = _on_day(read.dataset.name, due_time), {stamp.path for stamp in read.files}
        if name in known or read.dataset.kind != "file" or read.listing == "none":
            return []
        paths = self._listing(name, read.only, is_table=read.listing == "table") - known
        if read.listing == "similar":
            suffixes = {Path(path).suffix for path in known}
            paths = {path for path in paths if Path(path).suffix in suffixes}
        # a long list has only the newest files
        oldest_ns = read.time * SECOND_NS if len(known) >= MAX_FILES else -1
        return [x for x in paths if (stamp := self._stamp(x)) and stamp.mtime_ns > oldest_ns]

    def skips(self, read: DatasetAccess, path: str) -> bool:
        if read.listing != "table" or DATE.search(read.dataset.name) or not self.exists(path):
            return False
        return path not in self._listing(read.dataset.name, (), is_table=True)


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


def _on_day(name: str, due_time: str) -> str:
    """Return a path for a due time, since another date's files are no input of its run."""
    return expand_dates(name, {DUE_TIME_VARIABLE: due_time}.get, 0) if due_time else name


def _listing(name: str, only: tuple[str, ...], *, is_table: bool) -> set[str]:
    """Return the files that a read would take now. *Read table* takes the tables among them."""
    if not is_table:
        return set(map(absolute_path, files_at(name, everything=True, only=only)))
    from vgd_kernel.features.tables.formats.options import TableError  # these import slowly
    from vgd_kernel.features.tables.formats.sources import local_files

    try:
        return {absolute_path(str(path)) for path in local_files(name, NO_GUARD)}
    except TableError, OSError:
        return set()
