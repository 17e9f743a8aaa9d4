"""Starts the later runs of a notebook in a backfill or a loop from a `warm_parent`.

Such runs are a *series*. They start cold until one has succeeded and reported its imports
(`kernel_imports`). If a run reports that it has changed what imports depend on, or anything goes
wrong with the parent, the others start cold too.
"""

import asyncio
import json
import logging
import os
import subprocess
import sys
import threading
from collections.abc import Hashable, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, cast

from vgd_kernel.features.jobs.running.kernel_imports import Imports, package_stamp
from vgd_kernel.features.jobs.running.process import MAX_LINE_BYTES, RunProcessPool, Started
from vgd_kernel.services.confinement.frames import FORK, ORDER
from vgd_kernel.services.confinement.zygotes import ZygoteHandle
from vgd_kernel.system.forking import ForkedChild
from vgd_kernel.system.process import attach

IDLE_S = 60.0
"""A parent exits after this time without a run, since it holds about 200 MB."""

MAX_PARENTS = 4
"""While so many parents run, notebooks with other imports start cold."""

MAX_SERIES = 64
"""The most recent series are remembered."""

_UNKNOWN_EXIT = 255
"""The exit code of a run whose parent has died; asyncio uses the same."""

# Not -P, since kernels would inherit the flag, and then import nothing from their folders.
_START = (
    "import sys; sys.flags.safe_path or sys.path.pop(0); from pathlib import Path; "
    "from vgd_kernel.features.jobs.running.warm_parent import main; "
    "main(int(sys.argv[1]), Path(sys.argv[2]))"
)

logger = logging.getLogger(__name__)


class WarmParent(ZygoteHandle):
    """A handle on a warm parent. All calls block, so use a thread."""

    def __init__(self, imports: Imports, environment: Mapping[str, str]) -> None:
        super().__init__()
        self.imports, self._environment = imports, environment

    @property
    def is_running(self) -> bool:
        return self._running is not None

    def start(self) -> None:
        """Start the parent unless it runs.

        Raises:
            OSError: It did not start.
        """

        def command(descriptor: int, folder: str) -> list[str]:
            plan = {"modules": self.imports.modules, "path": self.imports.path, "idle_s": IDLE_S}
            (file := Path(folder, "plan.json")).write_bytes(json.dumps(plan).encode())
            return [sys.executable, "-c", _START, str(descriptor), str(file)]

        with self._lock:
            if self._running is None:
                process = self._spawn("vgd-warm-", command, self._environment)
                name = f"vgd-wait-{process.pid}"
                threading.Thread(target=self._watch, args=[process], name=name, daemon=True).start()

    def _watch(self, process: subprocess.Popen[bytes]) -> None:
        process.wait()
        with self._lock:
            if self._running is not None and self._running[0] is process:
                self.close()

    def stop(self) -> None:
        with self._lock:
            self.close()

    def fork(self) -> _ForkedRun:
        """Return the process of a run, which waits for its task.

        Raises:
            OSError: The parent has exited, or cannot fork.
        """
        with ExitStack() as ours, ExitStack() as theirs, self._lock:
            kept, passed = [], []
            for is_input in (True, False, False, False):
                reading, writing = os.pipe()
                kept.append(writing if is_input else reading)
                passed.append(reading if is_input else writing)
                ours.callback(os.close, kept[-1])
                theirs.callback(os.close, passed[-1])
            pid, _ = self._fork(ORDER.pack(FORK, 0, 0), passed)
            ours.pop_all()
        return _ForkedRun(pid, self, *kept)


class _ForkedRun(ForkedChild):
    """The process of a run, as a child of a warm parent.

    Attributes:
        output: The read end of its standard error pipe.
    """

    def __init__(
        self, pid: int, parent: WarmParent, stdin: int, stdout: int, output: int, lifeline: int
    ) -> None:
        self._parent, self._lifeline, self.output = parent, lifeline, output
        self._pipes = self.stdin, self.stdout = os.fdopen(stdin, "wb"), os.fdopen(stdout, "rb")
        super().__init__(pid)

    def discard(self) -> None:
        """Close its pipes, so that it exits without a task."""
        os.close(self.output)
        for pipe in self._pipes:
            pipe.close()

    def _wait_for_exit(self) -> int:
        os.read(self._lifeline, 1)
        os.close(self._lifeline)
        code = self._parent.reap(self.pid)
        return _UNKNOWN_EXIT if code is None else code


class Series:
    """The runs of one notebook in a backfill or a loop."""

    def __init__(self, parents: WarmParents, cold: RunProcessPool) -> None:
        self._parents, self._cold = parents, cold
        self._imports: Imports | None = None
        self._stays_cold = False

    def learn(self, report: Mapping[str, Any] | None) -> None:
        """Take a run's `Imports` as JSON; None says that it has changed what they depend on."""
        if report is None:
            self._stays_cold = True
        elif self._imports is None:
            modules, path = tuple(report["modules"]), tuple(report["path"])
            self._imports = Imports(modules, path, report["stamp"])

    async def take(self, command: Sequence[str]) -> Started:
        """Return a process that waits for its task; the command starts a cold one."""
        if parent := await self._started_parent():
            try:
                return await _fork(parent)
            except OSError as error:
                logger.info("A notebook starts cold, since its warm parent failed: %s", error)
        return await self._cold.take(command)

    async def _started_parent(self) -> WarmParent | None:
        if self._stays_cold or (imports := self._imports) is None:
            return None
        if await asyncio.to_thread(package_stamp, imports.path) != imports.stamp:
            self._imports = None  # this run reports on the new packages
            return None
        if parent := self._parents.parent_for(imports):
            try:
                await asyncio.to_thread(parent.start)
            except OSError as error:
                logger.info("Notebooks start cold, since no warm parent started: %s", error)
                self._stays_cold = True
                return None
        return parent


async def _fork(parent: WarmParent) -> Started:
    def discard(future: asyncio.Future[_ForkedRun]) -> None:
        if not future.exception():
            future.result().discard()

    forking = asyncio.get_running_loop().run_in_executor(None, parent.fork)
    try:
        run = await asyncio.shield(forking)
    except asyncio.CancelledError:
        forking.add_done_callback(discard)
        raise
    try:
        process = await attach(cast("subprocess.Popen[bytes]", run), limit=MAX_LINE_BYTES)
    except BaseException:
        os.close(run.output)
        raise
    return Started(process, run.output)


class WarmParents:
    """The series of one runner and their parents, for the loops of any thread."""

    def __init__(self, cold: RunProcessPool, environment: Mapping[str, str]) -> None:
        self._cold, self._environment = cold, environment
        self._lock = threading.Lock()
        self._series: dict[Hashable, Series] = {}
        self._parents: dict[Imports, WarmParent] = {}

    def series(self, key: Hashable) -> Series:
        with self._lock:
            known = self._series.pop(key, None)
            self._series[key] = known or Series(self, self._cold)
            if len(self._series) > MAX_SERIES:
                del self._series[next(iter(self._series))]
            return self._series[key]

    def parent_for(self, imports: Imports) -> WarmParent | None:
        """Return the parent with some imports, unless too many others run; this starts nothing."""
        with self._lock:
            if imports not in self._parents and len(self._parents) >= MAX_PARENTS:
                ended = [key for key, parent in self._parents.items() if not parent.is_running]
                if not ended:
                    return None
                del self._parents[ended[0]]
            return self._parents.setdefault(imports, WarmParent(imports, self._environment))

    def close(self) -> None:
        """End the parents. Blocks."""
        for parent in list(self._parents.values()):
            parent.stop()
