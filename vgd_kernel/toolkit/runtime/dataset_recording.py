"""How the steps of a job's run record their datasets; `datasets` has the format.

A node gets its `DatasetRecorder` from `append_log.recorder_of`, and calls it after each read, and
after each committed write. Only the processes of a run import this module.

Sandboxed code sends its lines to its parent, and a worker sends the file back.
"""

import json
import logging
import os
import re
import stat
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.toolkit.runtime.dataset_names import absolute_path, dataset_at, secret_dataset
from vgd_kernel.toolkit.runtime.datasets import (
    Action,
    Dataset,
    DatasetAccess,
    FileStamp,
    Listing,
    append_lines,
    newest_files,
    parse_accesses,
    read_accesses,
)
from vgd_kernel.toolkit.runtime.folders import absolute_file
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.path_files import files_at
from vgd_kernel.toolkit.runtime.path_templates import VARIABLE
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.guard import Guard
from vgd_kernel.toolkit.security.recognition import is_named_secret
from vgd_kernel.toolkit.security.redaction import as_typed

logger = logging.getLogger(__name__)

PARENT_SINK = "vgd_datasets"
"""The function in `sys` through which a sandbox passes its lines on, since it cannot store them."""

MAX_DATASETS = 100
"""The files or URLs that one step may name. Further ones count as their folder or server."""

PROMPT_LINES = 20
"""How many accesses of a step to a dataset are stored at once. A stream's are then merged."""

FLUSH_S = 1.0

Paths = Callable[[], Iterable[str | Path]]


class DatasetLog:
    """The service that stores the accesses of one process. It is thread-safe."""

    def __init__(self, files: list[Path]) -> None:
        """Append to the files of a job's run, and of the notebook step that this process runs."""
        self._files = files
        self._folders = tuple(absolute_path(str(file)).removesuffix(file.name) for file in files)
        self._lock = threading.Lock()
        self._counts: Counter[object] = Counter()
        self._named: defaultdict[str, set[Dataset]] = defaultdict(set)
        self._pending: dict[object, DatasetAccess] = {}

    @classmethod
    def listed_in(cls, variable: str) -> DatasetLog:
        """Return the log of the files in the value of `DATASETS_VARIABLE`."""
        return cls([Path(file) for file in json.loads(variable)])

    def recorder(self, ctx: Context) -> DatasetRecorder:
        return DatasetRecorder(self, ctx)

    def add(self, access: DatasetAccess) -> None:
        if access.dataset.name.startswith(self._folders):  # each run would add a dataset
            return
        with self._lock:
            if (dataset := self._bounded(access.step, access.dataset)) != access.dataset:
                access = replace(access, dataset=dataset, listing="none")
            self._counts[key := access.key] += 1
            if self._counts[key] <= PROMPT_LINES:
                self.store(access.to_line())
                return
            if not self._pending:
                timer = threading.Timer(FLUSH_S, self.flush)
                timer.daemon = True
                timer.start()
            earlier = self._pending.get(key)
            self._pending[key] = earlier.followed_by(access) if earlier else access

    def accesses(self) -> list[DatasetAccess]:
        """Return the accesses that the run's processes have stored so far."""
        return [access for file in self._files for access in read_accesses(file)]

    def flush(self) -> None:
        with self._lock:
            pending, self._pending = self._pending, {}
            self.store(b"".join(access.to_line() for access in pending.values()))

    def store(self, lines: bytes) -> None:
        """Append lines to the files, or pass them to the parent of a sandbox."""
        if sink := getattr(sys, PARENT_SINK, None):
            sink(lines.decode())
            return
        for file in self._files:
            try:
                append_lines(file, lines)
            except OSError as error:
                logger.warning("The run's datasets could not be recorded: %s", error)

    def add_from_sandbox(self, lines: str, step: str = "", guard: Guard | None = None) -> None:
        """Add what sandboxed code has reported. Only files that it may read get their stamps."""
        for access in parse_accesses(str(lines).encode(errors="replace")):
            is_file, path = access.dataset.namespace == "file", access.dataset.name
            files = stamps([path]) if is_file and guard and guard.allows_path(path) else ()
            time_s = min(access.time, time.time())
            self.add(replace(access, step=step or access.step, time=time_s, files=files))

    def _bounded(self, step: str, dataset: Dataset) -> Dataset:
        named = self._named[step]
        if dataset.kind == "table" or dataset in named or len(named) < MAX_DATASETS:
            named.add(dataset)
            return dataset
        is_file = dataset.kind in ("file", "object")
        return replace(dataset, name=os.path.dirname(dataset.name) if is_file else "")  # noqa: PTH120 - it is text


class DatasetRecorder:
    """Records the accesses of one node. Its methods may block briefly, and never raise.

    A ``location`` is a URL, or a path as it was opened. A ``template`` is the field from which it
    came; if it has dates, they stay in the dataset's name.
    """

    def __init__(self, log: DatasetLog, ctx: Context) -> None:
        self.log, self._ctx, self.step = log, ctx, platform(ctx).label
        self.dataset = lru_cache(MAX_DATASETS)(self._dataset)  # a stream asks for each message

    def read(
        self,
        location: str,
        began_s: float,
        rows: int | None = None,
        *,
        template: str = "",
        files: Paths | None = None,
        listing: Listing = "glob",
        only: tuple[str, ...] = (),
    ) -> None:
        """Record a finished read. ``files`` lists the tables at a local path, if it read those."""
        with self.guarded():
            dataset = self.dataset(location, template)
            paths = files or partial(files_at, location, everything=True, only=only)
            versions = stamps(paths(), began_s) if dataset.namespace == "file" else ()
            details = {"rows": rows, "files": versions, "listing": listing, "only": only}
            self.add(dataset, "read", began_s, **details)

    def wrote(
        self, location: str, mode: str, rows: int | None = None, *, template: str = ""
    ) -> None:
        """Record a committed write to a file, a folder of files, or an object."""
        with self.guarded():
            dataset = self.dataset(location, template)
            files = stamps([location]) if dataset.namespace == "file" else ()
            is_changed = changes_data(mode, rows)
            self.add(dataset, "write", rows=rows, mode=mode, is_changed=is_changed, files=files)

    def sent(self, address: str, rows: int | None = None, *, template: str = "") -> None:
        """Record an effect at a URL, or through a service with a name such as ``email``."""
        with self.guarded():
            is_url = "://" in address
            dataset = self.dataset(address, template) if is_url else Dataset("other", "", address)
            self.add(dataset, "send", rows=rows)

    def requested(self, url: str, method: str, *, template: str = "") -> None:
        """Record a request that is about to begin, which its method makes a read or an effect."""
        if method.upper() in ("GET", "HEAD", "OPTIONS"):
            self.read(url, time.time(), template=template)
        else:
            self.sent(url, template=template)

    def add(self, dataset: Dataset, action: Action, time_s: float = 0, **details: Any) -> None:
        """Record an access to any dataset; see `DatasetAccess`. The time is now by default."""
        with self.guarded():
            access = DatasetAccess(dataset, action, self.step, time_s or time.time(), **details)
            self.log.add(access)
            if item := item_of(self._ctx):
                item.accesses.append(access)

    @contextmanager
    def guarded(self) -> Iterator[None]:
        """Turn an error into an unknown access, so that it neither fails the run nor is hidden."""
        try:
            yield
        except Exception as error:
            logger.debug("A dataset of %s could not be recorded", self.step, exc_info=True)
            reason = f"its datasets could not be recorded ({type(error).__name__})"
            self.log.add(unknown_access(self.step, reason))

    def _dataset(self, location: str, template: str = "") -> Dataset:
        if "{" not in (typed := as_typed(template)):
            return dataset_at(location)
        name = VARIABLE.sub(self._value, typed.strip())
        if "://" in location:
            scheme = location.partition("://")[0]
            if name.startswith("${secret:"):
                return secret_dataset(name, scheme)
            return dataset_at(name if "://" in name else f"{scheme}://{name}")
        return dataset_at(str(absolute_file(self._ctx.service, name, checked=False)))

    def _value(self, variable: re.Match[str]) -> str:
        value = self._ctx.env(variable["name"])
        if not isinstance(value, str | int | float):
            return variable[0]
        typed = as_typed(str(value))
        is_secret = typed == str(value) and is_named_secret(variable["name"], typed)
        return variable[0] if is_secret and "://" not in typed else typed


def unknown_access(step: str, reason: str) -> DatasetAccess:
    """Return an access that makes all results of its run unknown."""
    return DatasetAccess(Dataset("other", "", step), "read", step, time.time(), unknown=reason)


def changes_data(mode: str, rows: int | None) -> bool:
    """Return False for a write that only adds, changes or removes rows, and had none."""
    return rows != 0 or mode not in ("append", "upsert", "update", "delete")


def stamps_at(*locations: str, read_at_s: float = 0) -> tuple[FileStamp, ...]:
    """Return the `stamps` of all files at some local paths, folders or patterns."""
    return stamps((x for each in locations for x in files_at(each, everything=True)), read_at_s)


def stamps(paths: Iterable[str | Path], read_at_s: float = 0) -> tuple[FileStamp, ...]:
    """Return the stamps of those paths that are files.

    A file that has changed since it was read gets a size that matches no version of it.
    """
    versions, now_s = [], time.time()
    for path in paths:
        with suppress(OSError):
            status = os.stat(name := absolute_path(str(path)))  # noqa: PTH116 - it is text
            has_changed = read_at_s and read_at_s < status.st_ctime <= now_s
            if stat.S_ISREG(status.st_mode):
                size = -1 if has_changed else status.st_size
                versions.append(FileStamp(name, size, status.st_mtime_ns))
    return newest_files(versions)
