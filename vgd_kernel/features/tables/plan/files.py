"""The files of a lazy scan, and detection of changes to them since it was planned."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.options import Options, Reading, TableError
from vgd_kernel.features.tables.formats.sources import Source

if TYPE_CHECKING:
    import polars as pl

    from vgd_kernel.features.tables.formats.partitions import Constants

SAMPLE_ROWS = 1000

type Opener = Callable[[Path], pl.LazyFrame]
"""Scans a copy of a file. It can be pickled."""

_TICK_S, _COARSE_TICK_S = 0.02, 2.0
"""A file can change without a new timestamp for so long; FAT counts in steps of 2 s."""


class NotScannedError(Exception):
    """A scan might differ from the reader's result; the message says why."""


class ChangedError(TableError):
    """A file is no longer the one that was planned."""


@dataclass(frozen=True, slots=True)
class File:
    """A file in one state; ``path`` is absolute and has no symbolic links.

    An object on S3 also has a ``url`` and an ``etag``, and its path is that of a copy.
    """

    name: str
    path: Path
    stamp: tuple[int, ...]
    constants: Constants = ()
    url: str = ""
    etag: str = ""

    @classmethod
    def of(cls, source: Source) -> File:
        return cls(source.name, source.path.resolve(), _stamp(source.path), source.constants)

    def at(self, path: Path) -> Source:
        """Return a copy or an excerpt of the file for the reader."""
        return Source(self.name, path, "", self.constants)

    @property
    def source(self) -> Source:
        """The file itself, for the reader."""
        return Source(self.name, self.path, str(self.path), self.constants)

    @property
    def size_bytes(self) -> int:
        return self.stamp[2]

    def has_grown(self) -> bool:
        try:
            return self.path.stat().st_size > self.size_bytes
        except OSError:
            return False

    def check(self) -> None:
        """Raise `ChangedError` unless the file is as it was."""
        try:
            stamp = _stamp(self.path)
            what = "changed" if stamp[3:] == self.stamp[3:] else "replaced"
            what = "" if stamp == self.stamp else what
        except OSError:
            what = "removed"
        if what:
            raise ChangedError(
                f"{self.name} was {what} before the query had finished reading it. Large files "
                "are read while the later steps run. Run the flow again when the file is "
                "complete, or set VGD_TABLE_LAZY_ROWS=0 to read it into memory first."
            )


def options_key(options: Options) -> str:
    """Return a key that is equal for options that give the same table."""
    return repr(replace(options, progress=print, guard=Options().guard))


def _stamp(path: Path) -> tuple[int, ...]:
    stat = path.stat()
    return stat.st_mtime_ns, stat.st_ctime_ns, stat.st_size, stat.st_ino, stat.st_dev


def may_change_unnoticed(file: File) -> bool:
    """Return whether a file is so new that a further change might leave its stamp as it is."""
    return any(
        abs(time.time_ns() - time_ns) / 1e9 < (_TICK_S if time_ns % 10**9 else _COARSE_TICK_S)
        for time_ns in file.stamp[:2]
    )


def wait_for_next_timestamp(files: Sequence[File]) -> None:
    """Return when any further change to the files would show in their stamps."""
    newest_ns = max(file.stamp[1] for file in files)
    tick_s = _TICK_S if newest_ns % 10**9 else _COARSE_TICK_S
    time.sleep(min(tick_s, max(0, tick_s - (time.time_ns() - newest_ns) / 1e9)))


@dataclass(frozen=True, slots=True)
class Scan:
    """Files that polars reads exactly as the reader does.

    Attributes:
        frame: All rows.
        parts: The same rows, file by file.
        reading: The reader's notes, and some rows with the dtypes of the whole table.
        rows: The number of all rows.
        first_rows: So many rows of the reading are the first of the table.
        checksums: The CRC-32 of each file to which rows can be appended.
        null_markers: The texts that are empty cells in all CSV files.
        openers: Give the ``parts`` from copies of the files.
        part_rows: The number of rows in each file, if that is known.
    """

    frame: pl.LazyFrame
    parts: Sequence[pl.LazyFrame]
    reading: Reading
    rows: int
    first_rows: int
    checksums: Mapping[File, int] = field(default_factory=dict)
    null_markers: Sequence[str] = ()
    openers: Sequence[Opener] = ()
    part_rows: Sequence[int] = ()
