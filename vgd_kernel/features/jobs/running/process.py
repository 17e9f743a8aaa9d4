"""Manages the child processes of job runs: prestarts them, sends tasks, and logs their output."""

import asyncio
import contextlib
import json
import os
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Coroutine, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, Protocol

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import OnProgress
from vgd_kernel.features.jobs.running.folder import LOG, last_line
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.services.interrupts import STOP_GRACE_S
from vgd_kernel.services.run_record import FOLDER_VARIABLE
from vgd_kernel.system.process import PIPE, Process, descendants, kill_tree, start
from vgd_kernel.system.selector import wait_for_pipes
from vgd_kernel.toolkit.security.confinement import SandboxError
from vgd_kernel.toolkit.security.redaction import conceal

EXIT_S = 2.0
"""Time after the grace period in which a process ends itself; then it is killed from outside."""


MAX_LOG_BYTES = 10_000_000
"""The log of a run is truncated at this size, over all of its tries."""

TAIL_BYTES = 64_000
"""The end of a truncated log is appended when the try ends: it has the error."""

_PIPE_BYTES = 1 << 20
"""The most that a pipe holds on Linux."""


MAX_LINE_BYTES = 256 * 1024 * 1024
"""Maximum line of results; results are values to compare, not data sets."""

IDLE_S = 60.0
"""An unused prestarted process exits after this time, since it holds about 100 MB."""


@dataclass(slots=True, eq=False)
class ActiveRun:
    """The state of a running job, for measuring and killing its process.

    One attempt of a run.

    Attributes:
        began_s: Start time on the monotonic clock.
        ended_s: End time; None while it runs.
        pid: Its process; 0 while it has none on this machine.
        cpu_s: CPU time of that process and its children when it reported its outcome.
        reason: Why it was killed; the run fails with this message.
    """

    run: str
    began_s: float = field(default_factory=time.monotonic)
    ended_s: float | None = None
    pid: int = 0
    cpu_s: float = 0.0
    reason: str = ""

    def answered(self) -> None:
        """Record the final CPU time, since a short run ends before it is ever sampled."""
        import psutil  # type: ignore[import-untyped]  # it has no types

        with contextlib.suppress(psutil.Error):
            self.cpu_s = sum(psutil.Process(self.pid).cpu_times()[:4])
        for process in descendants(self.pid):  # a warm parent has the time of a loop's notebooks
            with contextlib.suppress(psutil.Error):
                self.cpu_s += sum(process.cpu_times()[:4])

    def end(self, reason: str) -> None:
        """Kill its process tree, so that the run fails. Blocks."""
        if self.pid and self.ended_s is None:
            self.reason = reason
            kill_tree(self.pid)


class Started(NamedTuple):
    """A process that waits for its task.

    Attributes:
        output: The read end of its standard error pipe, which the caller must close.
    """

    process: Process
    output: int


Starting = asyncio.Task[Started]


class ProcessSource(Protocol):
    async def take(self, command: Sequence[str]) -> Started:
        """Return a process that waits for its task, as if the command had started it."""


class RunProcessPool:
    """Starts the processes of runs, ahead of time if possible: imports take a second or more."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._environment = environment
        self._waiting: dict[tuple[str, ...], list[Starting]] = defaultdict(list)

    async def take(self, command: Sequence[str]) -> Started:
        """Return a process that waits for its task; the command starts one when none is ready."""
        waiting = self._waiting[tuple(command)]
        while waiting:
            started = await waiting.pop(0)
            if started.process.returncode is None:
                return started
            _end(started)
        return await self._start(command)

    def has_waiting(self, command: Sequence[str]) -> bool:
        """Return whether a process has been prestarted with a command."""
        return bool(self._waiting[tuple(command)])

    def expect(self, command: Sequence[str], count: int) -> None:
        """Prestart processes until ``count`` of them are waiting."""
        waiting = self._waiting[tuple(command)]
        loop = asyncio.get_running_loop()
        while len(waiting) < count:
            started = loop.create_task(self._start(command))
            waiting.append(started)
            loop.call_later(IDLE_S, _discard_prestarted, waiting, started)

    async def close(self) -> None:
        started = [each for waiting in self._waiting.values() for each in waiting]
        self._waiting.clear()
        for each in await asyncio.gather(*started):
            _end(each)
            await each.process.wait()

    async def _start(self, command: Sequence[str]) -> Started:
        output, stderr = os.pipe()
        try:
            process = await start(
                command,
                stdin=PIPE,
                stdout=PIPE,
                stderr=stderr,
                env=self._environment,
                limit=MAX_LINE_BYTES,
            )
        except BaseException:
            os.close(output)
            raise
        finally:
            os.close(stderr)
        return Started(process, output)


def _discard_prestarted(waiting: list[Starting], started: Starting) -> None:
    if started in waiting:
        waiting.remove(started)
        started.add_done_callback(lambda task: _end(task.result()))


def _end(started: Started) -> None:
    process, output = started
    os.close(output)
    assert process.stdin is not None, "tasks come by it"
    process.stdin.close()  # it reads that there is no task, and has started nothing yet


async def carry_out(
    processes: ProcessSource,
    command: Sequence[str],
    task: Mapping[str, Any],
    *,
    folder: Path,
    environment: Mapping[str, str],
    progress: OnProgress,
    active: ActiveRun,
    on_imports: Callable[[Any], None] = lambda imports: None,
) -> dict[str, Any]:
    """Run a task in a process and return the results. Cancellation stops the process first.

    Args:
        processes: Provides the process.
        command: Starts the process, which calls `child.serve`.
        task: Sent as JSON; the process works in the folder of its ``target``.
        folder: The run's folder, which gets the log.
        environment: Variables for this run only.
        progress: Called on the loop.
        active: Gets the process id, so that the run can be measured and killed.
        on_imports: Gets the report of `ParentChannel.imports`.

    Raises:
        TargetError: The run failed, or its process exited unexpectedly.
    """
    target = Path(task["target"])
    process, output = await processes.take(command)
    log = RunLog(output, folder / LOG)
    assert process.stdin is not None
    assert process.stdout is not None
    answer: dict[str, Any] | None = None
    active.pid = process.pid
    try:
        own = {**environment, FOLDER_VARIABLE: str(folder)}
        process.stdin.write(json.dumps({**task, "environment": own}).encode() + b"\n")
        async for line in process.stdout:
            report = json.loads(line)
            if "done" in report:
                progress(Progress(**report))
            elif "imports" in report:
                on_imports(report["imports"])
            else:
                answer = report
                active.answered()
        await process.wait()
    finally:
        await despite_cancellation(_stop(process, log))
    if answer is None and active.reason:
        raise TargetError(active.reason, original_type="Process killed")
    if answer is None:
        tail = await asyncio.to_thread(last_line, folder)
        raise TargetError(
            f"The run of {target.name} ended unexpectedly with exit code {process.returncode}. "
            f"Last output: {tail or 'nothing'!r}. Code -9 usually means that the machine ran out "
            f"of memory. See the run's {LOG}.",
            original_type="Process crash",
        )
    if "violation" in answer and "sandbox" in task:
        raise SandboxError(answer["error"], answer["violation"])
    if "error" in answer:
        raise TargetError(str(answer["error"]), **answer.get("failure", {}))
    for secret in answer.get("secrets", ()):
        conceal(secret)
    results: dict[str, Any] = answer["results"]
    return results


async def _stop(process: Process, log: RunLog) -> None:
    """Ask a process to stop, kill it if it has not after the grace period, and finish its log."""
    assert process.stdin is not None
    process.stdin.close()
    try:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(process.wait(), STOP_GRACE_S + EXIT_S)
    finally:
        if process.returncode is None:
            kill_tree(process.pid)  # on the loop, so that it has happened when cancellation returns
        await asyncio.to_thread(log.finish)
        await process.stop()


async def despite_cancellation(cleanup: Coroutine[Any, Any, None]) -> None:
    """Finish a cleanup even when cancelled again, as by a shutdown after a timeout."""
    task, cancelled = asyncio.ensure_future(cleanup), None
    while not task.done():
        try:
            await asyncio.wait({task})
        except asyncio.CancelledError as error:
            cancelled = error
    task.result()
    if cancelled is not None:
        raise cancelled


class RunLog:
    """A thread that drains a pipe into a run's log, up to a size limit.

    It runs in the parent process, so it also gets the last output of a run that crashes.
    """

    def __init__(self, pipe: int, path: Path) -> None:
        """Start to copy; this takes over the reading end of the pipe."""
        self._pipe, self._path = pipe, path
        self._woken, self._wake = os.pipe()
        self._written = threading.Event()
        self._tail = b""
        self._is_truncated = False
        threading.Thread(target=self._copy, name="vgd-run-log", daemon=True).start()

    def finish(self) -> None:
        """Block until all that was printed so far is in the file; call it once."""
        os.close(self._wake)
        self._written.wait()

    def _copy(self) -> None:
        pipes = [self._woken, self._pipe]
        self._append(b"")  # a run that prints nothing has an empty log
        try:
            while self._woken not in (ready := wait_for_pipes(pipes)):
                if not self._take():
                    pipes.remove(self._pipe)
            if self._pipe in ready:
                self._take()
            if self._tail:
                self._append(b"[vgd: the end of the output follows.]\n" + self._tail)
        finally:
            self._written.set()
            os.close(self._woken)
        # a program that the run left behind would get SIGPIPE if nobody read
        while os.read(self._pipe, _PIPE_BYTES):
            pass
        os.close(self._pipe)

    def _take(self) -> bool:
        """Move what the pipe holds to the file; False when it is closed."""
        chunk = os.read(self._pipe, _PIPE_BYTES)
        if self._is_truncated:
            self._tail = (self._tail + chunk)[-TAIL_BYTES:]
        elif chunk:
            room = max(0, MAX_LOG_BYTES - self._append(b""))
            self._append(chunk[:room])
            if len(chunk) > room:
                self._is_truncated, self._tail = True, chunk[room:][-TAIL_BYTES:]
                limit = f"{MAX_LOG_BYTES / 1e6:g} MB"
                self._append(f"\n[vgd: log truncated at its limit of {limit}.]\n".encode())
        return bool(chunk)

    def _append(self, data: bytes) -> int:
        """Append to the file and return its size. A full disk must not block the run."""
        with contextlib.suppress(OSError), self._path.open("ab") as file:
            file.write(data)
            return file.tell()
        return 0
