"""Remembers the files that a batch has read, so that `Flow.output` can follow a later change."""

import asyncio
import threading
from collections.abc import Awaitable, Callable
from pathlib import Path

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.live_files import write_ahead_log
from vgd_kernel.toolkit.runtime.read_files import ListFiles

_Versions = frozenset[tuple[Path, int, int]]
"""The path, modification time and size of each file."""


@dataclass(slots=True)
class _Read:
    list_files: ListFiles
    before: _Versions
    after_run: _Versions = frozenset()


class FileVersions:
    """Implements `vgd_kernel.toolkit.runtime.read_files.ReadFiles` for one run.

    The versions are recorded once the run is idle, so that its own writes are no change.

    Attributes:
        wait_idle: Waits until the run is idle. Without it, as in a stream, nothing is recorded.
    """

    def __init__(self) -> None:
        self.wait_idle: Callable[[], Awaitable[object]] | None = None
        self._pending: dict[tuple[str, str], _Read] = {}  # by node and name
        self._recorded: dict[str, list[_Read]] = {}
        self._recording = threading.Lock()
        self._task: asyncio.Task[None] | None = None

    async def add(self, node: str, name: str, list_files: ListFiles) -> None:
        """Note that a node reads the files of a name. Call it on the run's loop."""
        if (wait_idle := self.wait_idle) is None:
            return
        before = await asyncio.to_thread(_versions, list_files)
        self._pending[node, name] = _Read(list_files, before)
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._record_when_idle(wait_idle))

    async def _record_when_idle(self, wait_idle: Callable[[], Awaitable[object]]) -> None:
        while self._pending:
            await wait_idle()
            await asyncio.to_thread(self.record)

    def record(self) -> None:
        """Record the files read since the last call, in place of their nodes' earlier ones."""
        with self._recording:
            latest: dict[str, list[_Read]] = {}
            while self._pending:
                (node, _), read = self._pending.popitem()
                read.after_run = _versions(read.list_files)
                latest.setdefault(node, []).append(read)
            self._recorded.update(latest)

    def close(self) -> None:
        """Stop waiting for the run. Call it on the run's loop."""
        self.wait_idle = None
        if self._task is not None:
            self._task.cancel()

    def changed(self, node: str) -> set[Path]:
        """Return the files of a node that have been modified, added or removed since."""
        return {
            path
            for read in self._recorded.get(node, ())
            for path, _, _ in read.after_run ^ _versions(read.list_files)
        }

    def were_changed_by_run(self, node: str) -> bool:
        """Return whether the run has changed a node's files, and nothing else has since."""
        reads = self._recorded.get(node, ())
        return any(read.before != read.after_run for read in reads) and not self.changed(node)


def _versions(list_files: ListFiles) -> _Versions:
    versions = set()
    try:
        for path in list_files():
            for file in filter(None, (path, write_ahead_log(path))):
                status = file.stat()
                if status.st_size:  # merely opening a database creates an empty log
                    versions.add((path, status.st_mtime_ns, status.st_size))
    except OSError, VgdError:  # the files are gone
        return frozenset()
    return frozenset(versions)
