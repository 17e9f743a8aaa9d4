"""Starts, inspects, signals and kills processes, with restart backoff and exit reports.

`run` is for a short command, `spawn` for a process that a thread watches, and `start` for one that
the event loop watches. All three take the options of `subprocess.Popen`. psutil is imported only
by the functions that need it, because most programs never end a process tree.
"""

from __future__ import annotations

import asyncio
import io
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from subprocess import DEVNULL as DEVNULL
from subprocess import PIPE as PIPE
from subprocess import STDOUT as STDOUT
from subprocess import TimeoutExpired as TimeoutExpired
from typing import TYPE_CHECKING, Any, NoReturn

from vgd_kernel.system import posix
from vgd_kernel.system.host import CAN_FORK
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.system.signals import KILL, send_signal
from vgd_kernel.toolkit.python.garbage import end_pauses_after_fork

if TYPE_CHECKING:
    from pathlib import Path

    import psutil  # type: ignore[import-untyped]  # it has no types

    from vgd_kernel.system.forking import ForkedProcess

Command = str | Sequence[str | os.PathLike[str]]

BROKEN_PIPE: type[OSError] = OSError if sys.platform == "win32" else BrokenPipeError
"""The errors of a write when the reader is gone; Windows reports it as EINVAL."""

_CHUNK_BYTES = 2**16

if CAN_FORK:
    posix.register_at_fork(after_in_child=end_pauses_after_fork)


def spawn(command: Command, **options: Any) -> subprocess.Popen[Any]:
    """Start a process, by default without input and in a session of its own.

    In its own session it does not receive the terminal's Ctrl+C or the kernel's interrupt, and
    `kill_group` reaches the processes that it starts.

    Raises:
        OSError: The program does not exist or cannot be started.
    """
    options = {"stdin": DEVNULL, "start_new_session": True} | options
    if sys.platform == "win32":
        if options["start_new_session"]:
            options.setdefault("creationflags", subprocess.CREATE_NEW_PROCESS_GROUP)
        if command[0] == sys.executable and options.get("env") is not None:
            options["env"] = {"PYTHONIOENCODING": "utf-8", **options["env"]}  # as logs are read
            # A virtual environment's python.exe starts the interpreter as its child, with another
            # id. This bypasses it as multiprocessing does (bpo-35797).
            if (base := getattr(sys, "_base_executable", sys.executable)) != sys.executable:
                options["env"]["__PYVENV_LAUNCHER__"] = sys.executable
                command = [base, *command[1:]]
    return subprocess.Popen(command, **options)  # noqa: S603 - callers vet the command


def run(
    command: Command, *, timeout_s: float | None = None, input: Any = None, **options: Any
) -> subprocess.CompletedProcess[Any]:
    """Run a command to its end, by default in this session and with both outputs captured.

    Raises:
        OSError: The program does not exist or cannot be started.
        TimeoutExpired: It took too long and was killed, with its group if it has its own session.
    """
    stdin = DEVNULL if input is None else PIPE
    defaults = {"stdin": stdin, "stdout": PIPE, "stderr": PIPE, "start_new_session": False}
    with spawn(command, **defaults | options) as child:
        try:
            output, errors = child.communicate(input, timeout_s)
        except BaseException:
            kill_group(child)
            raise
    return subprocess.CompletedProcess(command, child.returncode, output, errors)


class Process:
    """A child process on any event loop; `start` creates one.

    asyncio's own subprocesses are not available on the selector loop of Windows, which Jupyter
    uses. Here a thread waits for the exit, and the loop reads the pipes directly where it can.

    Attributes:
        popen: The process; use it to send signals, which do nothing after the exit.
        stdin: Present when it was started with ``stdin=PIPE``; likewise `stdout` and `stderr`.
    """

    def __init__(self, popen: subprocess.Popen[bytes]) -> None:
        self.popen = popen
        self.pid = popen.pid
        self.stdin: asyncio.StreamWriter | None = None
        self.stdout: asyncio.StreamReader | None = None
        self.stderr: asyncio.StreamReader | None = None
        self._loop = asyncio.get_running_loop()
        self._outputs: list[asyncio.BaseTransport] = []
        self._exited = asyncio.Event()
        threading.Thread(target=self._reap, name=f"vgd-wait-{self.pid}", daemon=True).start()

    @property
    def returncode(self) -> int | None:
        """The exit code, negative for a signal; None while the process runs."""
        return self.popen.returncode

    async def wait(self) -> int:
        """Return the exit code, even if the process's children still hold its pipes open."""
        await self._exited.wait()
        self._close_input()
        return self.popen.wait()

    async def communicate(self) -> tuple[bytes, bytes]:
        """Read both outputs to their end and wait for the exit."""

        async def read(stream: asyncio.StreamReader | None) -> bytes:
            return await stream.read() if stream else b""

        output, errors = await asyncio.gather(read(self.stdout), read(self.stderr))
        await self.wait()
        return output, errors

    async def stop(self, grace_s: float = 0.0) -> None:
        """Terminate the process, kill it after the grace period, and close its pipes."""
        try:
            if grace_s and self.returncode is None:
                signal_child(self.popen, signal.SIGTERM)
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.wait(), grace_s)
        finally:
            self.close()
        await self.wait()

    def close(self) -> None:
        """Kill the process if it still runs, and close its pipes."""
        self.popen.kill()
        self._close_input()
        for transport in self._outputs:
            transport.close()

    def _close_input(self) -> None:
        if self.stdin is not None and not self.stdin.is_closing():
            self.stdin.transport.abort()

    def _reap(self) -> None:
        self.popen.wait()
        with suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._exited.set)

    async def _connect(self, limit: int) -> None:
        if pipe := self.popen.stdin:
            protocol = _PipeProtocol(asyncio.StreamReader())
            transport = await self._attach(pipe, protocol)
            self.stdin = asyncio.StreamWriter(transport, protocol, None, self._loop)
        if pipe := self.popen.stdout:
            self.stdout = asyncio.StreamReader(limit)
            self._outputs.append(await self._attach(pipe, _PipeProtocol(self.stdout)))
        if pipe := self.popen.stderr:
            self.stderr = asyncio.StreamReader(limit)
            self._outputs.append(await self._attach(pipe, _PipeProtocol(self.stderr)))

    async def _attach(self, pipe: Any, protocol: asyncio.Protocol) -> Any:
        """Return a transport for a pipe; where the loop has none, a thread relays to a socket."""
        loop = self._loop
        if sys.platform != "win32":
            connect = loop.connect_write_pipe if pipe.writable() else loop.connect_read_pipe
            with suppress(NotImplementedError):
                return (await connect(lambda: protocol, pipe))[0]
        near, far = socket.socketpair()
        threading.Thread(target=_relay, args=(pipe, far), daemon=True).start()
        return (await loop.create_connection(lambda: protocol, sock=near))[0]


class _PipeProtocol(asyncio.StreamReaderProtocol):
    def eof_received(self) -> bool:
        super().eof_received()
        return False  # a relay's socket would stay half open


def _relay(pipe: io.BufferedIOBase, end: socket.socket) -> None:
    with suppress(OSError), end, pipe:
        if pipe.writable():
            while data := end.recv(_CHUNK_BYTES):
                pipe.write(data)
                pipe.flush()
        else:
            while data := pipe.read1(_CHUNK_BYTES):
                end.sendall(data)


async def start(command: Command, *, limit: int = _CHUNK_BYTES, **options: Any) -> Process:
    """Start a process like `spawn`; ``limit`` is the longest line of its outputs, in bytes."""
    return await attach(spawn(command, **options), limit=limit)


async def attach(popen: subprocess.Popen[bytes], *, limit: int = _CHUNK_BYTES) -> Process:
    """Connect the pipes of a started process to the event loop; see `start`."""
    process = Process(popen)
    connecting = asyncio.ensure_future(process._connect(limit))
    try:
        await asyncio.shield(connecting)
    except BaseException:
        await asyncio.wait([connecting])  # so that every pipe has a transport that closes it
        await process.stop()
        raise
    return process


def wait_or_kill(child: subprocess.Popen[Any] | ForkedProcess, grace_s: float) -> None:
    """Wait for a process that was asked to exit, and kill it after the grace period."""
    with suppress(TimeoutExpired):
        child.wait(grace_s)
    child.kill()
    child.wait()


def kill_group(child: subprocess.Popen[Any]) -> None:
    """Kill a process and the group that it leads, also after its exit.

    Windows has no groups, so there it kills the descendants of a process that still runs.
    """
    if hasattr(os, "killpg"):
        with suppress(OSError):
            os.killpg(child.pid, KILL)
    elif child.poll() is None:
        kill_all(descendants(child.pid))
    with suppress(OSError):
        child.kill()


@contextmanager
def parent_watch(group: int) -> Iterator[None]:
    """Kill a process group if this process dies during the block, for example by ``kill -9``.

    A child cannot be relied on to notice: Node.js exits when its channel closes, but not while its
    code loops, and it leaves the programs that its nodes have started. So a shell waits for the
    end of a pipe that only this process holds. Without a shell this does nothing.
    """
    with ExitStack() as stack:
        with suppress(OSError):
            # in its own session, because a restart of the kernel kills the kernel's whole group
            command = ("/bin/sh", "-c", f"read line; kill -s KILL -- -{group:d}")
            shell = spawn(command, env={}, cwd="/", stdin=PIPE, stdout=DEVNULL, stderr=DEVNULL)
            stack.enter_context(shell)
            stack.callback(shell.kill)
        yield


def signal_child(child: subprocess.Popen[Any], number: int) -> None:
    """Send a signal to a child unless it has exited; its handler also runs on Windows."""
    if child.poll() is None:
        send_signal(child.pid, number)


def signal_program(child: subprocess.Popen[Any], name: str = "SIGTERM") -> None:
    """Send a signal to any program. On Windows this kills it, with its descendants.

    Raises:
        KeyError: There is no such signal.
    """
    if sys.platform != "win32":
        child.send_signal(signal.Signals[name])
    elif name in ("SIGINT", "SIGKILL", "SIGQUIT", "SIGTERM"):  # those of Node.js
        kill_group(child)
    else:
        raise KeyError(name)


def start_time_s(process: psutil.Process) -> float:
    """Return when a process started, on a scale that setting the clock does not shift."""
    import psutil

    return float(process.create_time() - (psutil.boot_time() if psutil.LINUX else 0.0))


def runs(process: psutil.Process) -> bool:
    """Return whether a process is alive; a zombie is not."""
    import psutil

    try:
        return bool(process.is_running() and process.status() != psutil.STATUS_ZOMBIE)
    except psutil.NoSuchProcess:
        return False


def pid_exists(pid: int) -> bool:
    """Return whether a process has this id, including a zombie or another user's process."""
    if sys.platform == "win32":  # there, signal 0 is Ctrl+C
        import psutil

        return bool(psutil.pid_exists(pid))
    try:
        os.kill(pid, 0)
    except OSError as error:
        return not isinstance(error, ProcessLookupError)
    return True


def descendants(pid: int) -> list[psutil.Process]:
    """Return all descendants of a process, as handles that are safe from PID reuse."""
    import psutil

    try:
        return list(psutil.Process(pid).children(recursive=True))
    except psutil.Error:
        return []


def kill_all(processes: Iterable[psutil.Process]) -> list[psutil.Process]:
    """Kill those of the processes that are alive and may be killed, and return them."""
    import psutil

    killed = []
    for process in processes:
        with suppress(psutil.Error):
            if runs(process):
                process.kill()
                killed.append(process)
    return killed


def kill_descendants(pid: int) -> None:
    """Kill all descendants of a process, including those that start meanwhile."""
    import psutil

    while killed := kill_all(descendants(pid)):
        psutil.wait_procs(killed, timeout=1)


def kill_tree(pid: int) -> None:
    """Kill a process and all of its descendants, in any session."""
    import psutil

    with suppress(psutil.NoSuchProcess):
        process = psutil.Process(pid)
        process.suspend()  # or it would replace its children, or report that they have died
        kill_descendants(pid)
        process.kill()


def replace_process(
    command: Sequence[str], environment: Mapping[str, str], folder: os.PathLike[str]
) -> NoReturn:
    """Kill this process's children, and run another program in its place.

    Whoever waits for this process gets that program's exit code. Windows cannot replace a process,
    so there this one stays as the parent; close files and ports first.

    Raises:
        OSError: The program cannot be started.
    """
    kill_descendants(os.getpid())
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):
            stream.flush()
    os.chdir(folder)
    if sys.platform == "win32":
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # the child receives Ctrl+C too
        os._exit(spawn(command, env=environment, stdin=None).wait())
    for name in os.listdir("/dev/fd"):  # noqa: PTH208 - C libraries leave theirs inheritable
        if int(name) > 2:
            with suppress(OSError):
                os.set_inheritable(int(name), False)
    os.execve(command[0], list(command), environment)  # noqa: S606 - callers vet the command


def venv_python(folder: Path) -> Path:
    """Return the interpreter of a virtual environment."""
    return folder / ("Scripts/python.exe" if sys.platform == "win32" else "bin/python")


def restart_delay_s(failures: int) -> float:
    """Return the delay before a restart, after a number of failures in quick succession."""
    return 0.0 if failures <= 3 else backoff_s(failures - 4, 1.0, 30.0)


class Restarts:
    """Restart backoff for a process: immediate at first, then slower if it keeps failing."""

    def __init__(self, steady_s: float) -> None:
        """Earlier failures are forgotten once a process has lived for ``steady_s``."""
        self._steady_s = steady_s
        self._started_s = 0.0
        self._failures = 0

    def started(self) -> None:
        self._started_s = time.monotonic()

    def failed(self) -> float:
        """Record that it has died, and return the seconds to wait before the next start."""
        is_steady = time.monotonic() - self._started_s >= self._steady_s
        self._failures = 1 if is_steady else self._failures + 1
        return restart_delay_s(self._failures)


def describe_exit(code: int, *, explain_signal: bool = False) -> str:
    """Return how a process ended, to follow its name in a sentence.

    >>> describe_exit(3), describe_exit(-9)
    ('exited with code 3', 'was terminated by signal 9')
    """
    if code >= 0:
        return f"exited with code {code}"
    explanation = f" ({signal.strsignal(-code)})" if explain_signal else ""
    return f"was terminated by signal {-code}{explanation}"


def signal_name(returncode: int | None) -> str | None:
    """Return the name of the signal that ended a process, or None if it exited by itself."""
    return signal.Signals(-returncode).name if returncode is not None and returncode < 0 else None


def last_lines(output: bytes, count: int = 1) -> str:
    """Return the end of a process's output, which usually says why it failed."""
    return "\n".join(output.decode(errors="replace").strip().splitlines()[-count:])
