"""Starts and controls the zygote processes, one per view. All calls block, so use a thread."""

import atexit
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.services.confinement.frames import FORK, ORDER, REAP, REPLY
from vgd_kernel.services.confinement.view import View, import_path
from vgd_kernel.system import posix
from vgd_kernel.system.process import DEVNULL, last_lines, run, spawn, wait_or_kill
from vgd_kernel.toolkit.security.confinement import Policy

ANSWER_S = 120.0
"""Longest wait for a zygote; importing pandas takes long on a small, busy machine."""

_START = (
    "import json, sys; sys.path[:], *arguments = json.loads(sys.argv[1]); "
    "from vgd_kernel.services.confinement.inside.zygote import serve; serve(*arguments)"
)
VARIABLES = {
    "LANG": "C.UTF-8",
    # threads do not survive a fork, and each arena reserves 64 MB
    "OPENBLAS_NUM_THREADS": "1",
    "OMP_NUM_THREADS": "1",
    "MKL_NUM_THREADS": "1",
    "MALLOC_ARENA_MAX": "1",
    "ARROW_DEFAULT_MEMORY_POOL": "system",
    "JE_ARROW_MALLOC_CONF": "background_thread:false",
    "JOBLIB_MULTIPROCESSING": "0",
    "MPLBACKEND": "agg",
}
_INHERITED = ("TZ", "LD_LIBRARY_PATH")


@dataclass(frozen=True, slots=True)
class Fork:
    """A started worker.

    Attributes:
        process: The process; its PID is not reused before `end`.
        channel: The socket for frames in both directions.
        answers: The socket for replies to its requests.
        unwrapped: Why it is not inside bubblewrap; empty if it is.
        zygote: Its parent.
    """

    process: psutil.Process
    scratch: str
    channel: socket.socket
    answers: socket.socket
    unwrapped: str
    zygote: Zygote

    def kill(self) -> None:
        with suppress(psutil.Error):
            self.process.kill()

    def send_signal(self, number: int) -> None:
        with suppress(psutil.Error):
            self.process.send_signal(number)

    def end(self) -> int | None:
        """Kill it, and remove its folder; return its exit code unless the zygote is gone."""
        self.kill()
        self.channel.close()
        self.answers.close()
        code = self.zygote.reap(self.process.pid)
        _remove(self.scratch)
        return code


class ZygoteHandle:
    """The platform's side of a process that runs `serve_forks`."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._running: tuple[subprocess.Popen[bytes], socket.socket, str] | None = None
        self._workers: set[int] = set()

    def reap(self, pid: int) -> int | None:
        """Return the exit code of a worker that was killed or has ended."""
        with self._lock, suppress(OSError, KeyError):
            self._workers.remove(pid)
            return self._ask(ORDER.pack(REAP, pid, 0))[0]
        return None

    def close(self) -> None:
        if self._running is not None:
            (process, control, folder), self._running = self._running, None
            self._workers.clear()
            control.close()
            wait_or_kill(process, 5)
            _remove(folder)

    def _ask(self, order: bytes, descriptors: Sequence[int] = ()) -> tuple[int, ...]:
        if self._running is None:
            raise ConnectionResetError("there is no zygote")
        control = self._running[1]
        try:
            posix.send_fds(control, [order], descriptors)
            return _reply(control)
        except OSError:
            self.close()
            raise

    def _fork(self, order: bytes, descriptors: Sequence[int]) -> tuple[int, int]:
        """Return the process id and the number of a new worker."""
        pid, number = self._ask(order, descriptors)
        if not pid:
            raise OSError(number, os.strerror(number))
        self._workers.add(pid)
        return pid, number

    def _spawn(
        self, prefix: str, command: Callable[[int, str], list[str]], variables: Mapping[str, str]
    ) -> subprocess.Popen[bytes]:
        """Start the zygote and wait for it. ``command`` gets its connection and its folder."""
        folder = str(Path(tempfile.mkdtemp(prefix=prefix)).resolve())
        control, child_end = socket.socketpair()
        control.settimeout(ANSWER_S)
        with tempfile.TemporaryFile() as errors:
            with child_end:
                process = spawn(
                    command(child_end.fileno(), folder),
                    stdout=DEVNULL,
                    stderr=errors,
                    pass_fds=(child_end.fileno(),),
                    env=variables,
                )
            self._running = process, control, folder
            try:
                _reply(control)
            except OSError as error:
                self.close()
                errors.seek(0)
                raise ChildProcessError(last_lines(errors.read()) or str(error)) from None
        return process


class Zygote(ZygoteHandle):
    """A handle on a sandbox's zygote, which is started or restarted on demand."""

    def __init__(self, view: View, variables: Mapping[str, str]) -> None:
        super().__init__()
        self._view = view
        self._variables = VARIABLES | {n: variables[n] for n in _INHERITED if n in variables}
        if view.is_trusted:
            self._variables = dict(variables)
        self._unwrapped = "" if view.bubblewrap else "it is disabled"

    def fork(self, policy: Policy) -> Fork:
        """Return a new worker.

        Raises:
            OSError: There can be none.
        """
        order = ORDER.pack(FORK, policy.memory_mib << 20, policy.scratch_mib << 20)
        (channel, child_end), (answers, child_answers) = socket.socketpair(), socket.socketpair()
        try:
            with self._lock, child_end, child_answers:
                descriptors = (child_end.fileno(), child_answers.fileno())
                try:
                    pid, number = self._fork(order, descriptors)
                except ConnectionError:  # it had been idle, or was killed
                    self._start()
                    pid, number = self._fork(order, descriptors)
                assert self._running is not None, "it has replied"
                process, scratch = psutil.Process(pid), f"{self._running[2]}/{number}"
        except BaseException:
            channel.close()
            answers.close()
            raise
        return Fork(process, scratch, channel, answers, self._unwrapped, self)

    def _start(self) -> None:
        program = shutil.which("bwrap")
        if program is None:
            self._unwrapped = self._unwrapped or "it is not installed"
        elif not self._unwrapped:
            try:
                return self._launch(program)
            except ChildProcessError as error:
                self._unwrapped = str(error)
        return self._launch(None)

    def _launch(self, bubblewrap: str | None) -> None:
        view = self._view
        paths = view.all_readable(), view.writable
        path = [*import_path(), *filter(None, sys.path if view.is_trusted else ())]

        def command(descriptor: int, folder: str) -> list[str]:
            arguments = [path, descriptor, folder, view.modules, *paths, view.is_trusted]
            wrapping = view.wrapping(bubblewrap, folder) if bubblewrap else []
            return [*wrapping, sys.executable, "-I", "-c", _START, json.dumps(arguments)]

        self._spawn("vgd-sandbox-", command, self._variables)


def _reply(control: socket.socket) -> tuple[int, ...]:
    data = control.recv(REPLY.size)  # so few bytes arrive in one read
    if len(data) < REPLY.size:
        raise ConnectionResetError("the zygote has exited")
    return REPLY.unpack(data)


def _remove(folder: str) -> None:
    with suppress(RecursionError):
        shutil.rmtree(folder, ignore_errors=True)
    if Path(folder).exists():  # folders without permissions, or nested too deeply for Python
        for command in (["chmod", "-R", "u+rwx", folder], ["rm", "-rf", folder]):
            with suppress(OSError):
                run(command)


_zygotes: dict[View, Zygote] = {}


def zygote_of(view: View, variables: Mapping[str, str]) -> Zygote:
    """Return the zygote of a view; this starts nothing."""
    return _zygotes.get(view) or _zygotes.setdefault(view, Zygote(view, variables))


@atexit.register
def close_zygotes() -> None:
    for zygote in tuple(_zygotes.values()):
        zygote.close()
