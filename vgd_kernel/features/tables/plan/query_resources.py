"""Resources of one query: cancellation, progress, memory limits and scratch folders."""

import contextlib
import math
import os
import platform
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import field
from pathlib import Path
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system import posix
from vgd_kernel.system.files import lock_file
from vgd_kernel.system.host import CGROUP

_ADVICE = 'Filter, group or select columns earlier in the chain, or end it with "write table".'
_QUERY_ADVICE = "Filter, group or select columns before sorting or joining"


class OutOfMemoryError(FlowError):
    """A table or a query does not fit in memory.

    Attributes:
        is_of_loading: Only the DataFrame is too large; the table may still be streamed.
    """

    def __init__(self, what: str, advice: str = _ADVICE, *, is_of_loading: bool = False) -> None:
        """Take a clause that says what did not fit."""
        super().__init__(f"Out of memory: {what}. {advice}")
        self._what, self.is_of_loading = what, is_of_loading

    def because(self, reason: str) -> OutOfMemoryError:
        """Return the error with a sentence that says why the table had to be loaded."""
        return OutOfMemoryError(self._what, f"{reason} {_ADVICE}") if reason else self


class CancelledError(FlowError):
    """The query's result is no longer needed."""


@dataclass(slots=True)
class Work:
    """Shared by the thread that computes and the node that waits for it.

    Attributes:
        settings: Those of the run.
        activity: What the thread is doing, for a status.
        connect: Set if queries may run on the cluster. Takes whether a step has asked for that, and
            returns a Dask client, or else the reason why the query stays here.
        lacks_workers: Its tasks wait because the cluster has no worker.
    """

    settings: TableSettings
    activity: str = "running query"
    is_cancelled: bool = False
    started_s: float = field(default_factory=time.monotonic)
    connect: Callable[[bool], Any] | None = None
    lacks_workers: bool = False

    def progress(self, activity: str = "") -> None:
        """Note what the thread is doing.

        Raises:
            CancelledError: It should stop.
        """
        if self.is_cancelled:
            raise CancelledError("The query was cancelled.")
        self.activity = activity or self.activity

    def room_bytes(self) -> float:
        """Return how much more memory may be used now."""
        import psutil  # type: ignore[import-untyped]  # it has no types

        below_cgroup = cgroup_limit_bytes() - psutil.Process().memory_info().rss
        free: float = 0.9 * max(0, min(psutil.virtual_memory().available, below_cgroup))
        return min(free, self.settings.table_memory_mb * 1e6 or math.inf)

    def exceeded(self, what: str) -> OutOfMemoryError:
        """Return the error for a query that needs too much memory itself."""
        limit = ", or raise VGD_TABLE_MEMORY_MB" if self.settings.table_memory_mb else ""
        return OutOfMemoryError(what, f"{_QUERY_ADVICE}{limit}.")

    def need(self, size_bytes: float) -> None:
        """Check that a table can be loaded.

        Raises:
            OutOfMemoryError: It cannot.
        """
        if size_bytes > 1e6 and size_bytes > (
            room := min(self.room_bytes(), _below_ulimit_bytes())
        ):
            raise OutOfMemoryError(
                f"loading the whole table takes about {size_bytes / 1e6:,.0f} MB, and "
                f"{room / 1e6:,.0f} MB are available",
                is_of_loading=True,
            )


def cgroup_limit_bytes(root: Path = CGROUP, membership: Path = Path("/proc/self/cgroup")) -> float:
    """Return the lowest memory limit of this process's control groups and of their parents."""
    groups, limits = {Path()}, [math.inf]
    with contextlib.suppress(OSError):
        for line in membership.read_text("utf-8").splitlines():
            _, controllers, path = line.split(":", 2)
            if not controllers or "memory" in controllers.split(","):
                own = Path(path.lstrip("/"))
                groups |= {own, *own.parents}
    for each in groups:
        for file in (root / each / "memory.max", root / "memory" / each / "memory.limit_in_bytes"):
            with contextlib.suppress(OSError, ValueError):
                limits.append(int(file.read_text("ascii")))
    return min(limits)


def _below_ulimit_bytes() -> float:
    """Return how much more this process may allocate; polars would abort it at the limit."""
    import psutil

    process = psutil.Process()
    if not hasattr(process, "rlimit"):
        return math.inf
    memory = process.memory_info()
    used = {psutil.RLIMIT_AS: memory.vms, psutil.RLIMIT_DATA: memory.data}
    rests = [limit - used[kind] for kind in used if (limit := process.rlimit(kind)[0]) > 0]
    return float(max(0, min(rests, default=math.inf)))


@contextlib.contextmanager
def scratch_folder() -> Iterator[Path]:
    """Yield a locked temporary folder. Those of killed processes, often huge, are removed."""
    prefix = f"vgd-query-{platform.node()}+"  # locks may not reach other machines
    with contextlib.ExitStack() as stack:
        temporary = tempfile.TemporaryDirectory(prefix=prefix, ignore_cleanup_errors=True)
        folder = Path(stack.enter_context(temporary))
        with contextlib.suppress(OSError):
            stack.enter_context(_locked(folder))
            for other in folder.parent.glob(f"{prefix}*"):
                _remove_if_abandoned(other)
        yield folder


def _remove_if_abandoned(folder: Path) -> None:
    with contextlib.suppress(OSError):
        # An empty one may be about to be locked.
        if folder.lstat().st_uid == posix.getuid() and any(folder.iterdir()):
            with _locked(folder):
                shutil.rmtree(folder)


@contextlib.contextmanager
def _locked(folder: Path) -> Iterator[None]:
    descriptor = os.open(folder, os.O_RDONLY)  # Windows refuses, so nothing is removed there
    try:
        if not lock_file(descriptor):
            raise BlockingIOError("The folder is in use.")
        yield
    finally:
        os.close(descriptor)
