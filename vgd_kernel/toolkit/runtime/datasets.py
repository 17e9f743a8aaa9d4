"""The datasets that a job's run reads and writes: their names, and the run's record of them.

Steps append each access to a file in the run's folder as it happens, so the committed writes of a
failed or killed run count. The scheduler stores the file's content when the run ends.
`dataset_recording` is the steps' side.
"""

import contextlib
import json
from collections.abc import Iterable
from dataclasses import asdict, replace
from functools import cache
from pathlib import Path
from typing import Literal

from pydantic import TypeAdapter

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.toolkit.runtime.path_overlap import has_wildcards, paths_overlap

DATASETS = "datasets.jsonl"
"""The file in the folder of a job's run."""

MAX_FILES = 200
"""The number of files that an access lists. Of more, it has the most recently changed."""

NEW_ATTEMPT = b'\n"attempt"'
"""The line that separates the attempts of a run."""

Kind = Literal["file", "table", "object", "api", "other"]
Action = Literal["read", "write", "send"]

Listing = Literal["similar", "table", "glob", "names", "none"]
"""Selects the new files in a pattern or folder that are inputs of a read.

They are those with the suffix of one that it has read, those that *read table* would read, all, or
none. With ``names``, the code only listed a folder, so that changes to its files do not count.
"""


@dataclass(frozen=True, slots=True)
class Dataset:
    """A file, table, S3 object or API, named as in OpenLineage. Its text identifies it.

    >>> str(Dataset("file", "file", "/data/sales-{date}.csv"))
    '/data/sales-{date}.csv'
    >>> str(Dataset("table", "postgres://db:5432", "shop.public.orders"))
    'postgres://db:5432/shop.public.orders'
    >>> str(Dataset("table", "sqlite:///data/shop.db", "orders"))
    'sqlite:///data/shop.db/orders'

    Attributes:
        namespace: ``file``, or the URL of the server, bucket or embedded database. It is empty for
            a name that code has made up.
        name: The absolute path, the qualified table, the key, or the path of the URL.
    """

    kind: Kind
    namespace: str
    name: str

    def __str__(self) -> str:
        if self.namespace in ("", "file"):
            return self.name
        return f"{self.namespace}/{self.name}" if self.name else self.namespace

    @property
    def is_pattern(self) -> bool:
        """Whether its name has wildcards or dates. A folder is not a pattern."""
        return self.kind in ("file", "object") and has_wildcards(self.name)

    def matches(self, other: Dataset) -> bool:
        """Return whether the two may share data, as a pattern or a folder does with its files.

        The relation is symmetric. Two names that are no patterns match only if they are equal, or
        if one is a folder above the other.
        """
        if (self.kind, self.namespace) != (other.kind, other.namespace):
            return False
        if self.kind in ("file", "object"):
            return paths_overlap(self.name, other.name)
        return self.name == other.name


@dataclass(frozen=True, slots=True)
class FileStamp:
    """The version of a local file, from ``os.stat``."""

    path: str
    size: int
    mtime_ns: int


@dataclass(frozen=True, slots=True)
class DatasetAccess:
    """One step's use of a dataset.

    Attributes:
        action: ``send`` is a mail, a notification, or a request that has an effect.
        step: The name of the node or notebook.
        time: When a read began, or when a write was committed, in epoch seconds.
        rows: The rows that were read, or written or deleted; None if they were not counted.
        mode: How it was written: ``replace``, ``append``, ``upsert``, ``update``, ``delete``,
            ``create``, ``alter`` or ``drop``. It is empty if that is not known.
        is_changed: False for a write that left the data as it was, such as an append of no rows.
        files: The local files as they were before a read, or after a write; see `MAX_FILES`.
        tables: For a view, the tables and files behind it, through all other views.
        unknown: Why the step's datasets are not fully known. If not even one is, ``dataset`` is
            the database, of the kind ``other``.
        only: The patterns with which a read chooses among the files of a folder.
    """

    dataset: Dataset
    action: Action
    step: str
    time: float
    rows: int | None = None
    mode: str = ""
    is_changed: bool = True
    files: tuple[FileStamp, ...] = ()
    tables: tuple[Dataset, ...] = ()
    unknown: str = ""
    listing: Listing = "similar"
    only: tuple[str, ...] = ()

    @property
    def key(self) -> tuple[str, Action, Dataset]:
        """Accesses with the same key are merged."""
        return self.step, self.action, self.dataset

    def followed_by(self, later: DatasetAccess) -> DatasetAccess:
        """Return one access that stands for this one and a later one with the same key."""
        counts = [each.rows for each in (self, later) if each.rows is not None]
        merged = replace(
            self,
            rows=sum(counts) if counts else None,
            tables=tuple(dict.fromkeys(self.tables + later.tables)),
            unknown=self.unknown or later.unknown,
        )
        if self.action == "read":  # the result depends on the oldest version that was read
            files = newest_files(later.files + self.files)
            return replace(merged, time=min(self.time, later.time), files=files)
        merged = replace(merged, files=newest_files(self.files + later.files))
        if not later.is_changed:
            return merged
        if later.mode == "replace":
            return replace(later, files=merged.files, unknown=merged.unknown)
        # a step that empties a table and then fills it can be repeated like one that replaces it
        mode = "replace" if self.mode == "replace" else later.mode
        if later.mode == "append":
            mode = {"drop": "replace", "delete": "upsert", "upsert": "upsert"}.get(self.mode, mode)
        return replace(merged, time=later.time, mode=mode, is_changed=True)

    def to_line(self) -> bytes:
        # the line break comes first, because a killed process may have left half a line
        return b"\n" + json.dumps(asdict(self)).encode()


def newest_files(files: Iterable[FileStamp]) -> tuple[FileStamp, ...]:
    """Return the last stamp of each path, for at most `MAX_FILES` paths."""
    by_path = {file.path: file for file in files}
    return tuple(sorted(by_path.values(), key=lambda file: file.mtime_ns)[-MAX_FILES:])


def append_accesses(file: Path, accesses: Iterable[DatasetAccess]) -> None:
    """Add accesses to a run's file, to which other processes may append too."""
    append_lines(file, b"".join(access.to_line() for access in accesses))


def append_lines(file: Path, lines: bytes) -> None:
    if lines:
        with file.open("ab", buffering=0) as stream:
            stream.write(lines)


def read_accesses(file: Path) -> list[DatasetAccess]:
    """Return the accesses in a run's file, merged for each step, action and dataset.

    The writes of all attempts count. A read replaces the same read of an earlier attempt.
    """
    try:
        content = file.read_bytes()
    except OSError:
        return []
    merged: dict[tuple[str, Action, Dataset], DatasetAccess] = {}
    # a reused step repeats the lines that it wrote in an earlier attempt
    seen: set[DatasetAccess] = set()
    for attempt in content.split(NEW_ATTEMPT):
        outdated = {key for key, access in merged.items() if access.action == "read"}
        accesses = [access for access in parse_accesses(attempt) if access not in seen]
        seen.update(accesses)
        for access in accesses:
            earlier = None if access.key in outdated else merged.get(access.key)
            merged[access.key] = earlier.followed_by(access) if earlier else access
            outdated.discard(access.key)
    return list(merged.values())


def parse_accesses(lines: bytes) -> list[DatasetAccess]:
    """Return the accesses in some lines of a run's file, without merging them."""
    accesses = []
    for line in lines.splitlines():
        with contextlib.suppress(ValueError):  # it is blank, or was cut off
            accesses.append(_validator().validate_python(json.loads(line)))
    return accesses


@cache
def _validator() -> TypeAdapter[DatasetAccess]:
    """Return the parser of a line. It checks the types, since sandboxed code can send any line."""
    return TypeAdapter(DatasetAccess)
