"""Runs a module in a fork of this process, which shares the imports that both need."""

import gc
import os
import runpy
import sys
import threading
from contextlib import suppress
from subprocess import TimeoutExpired
from typing import IO, NoReturn, Self

from vgd_kernel.system import posix
from vgd_kernel.system.signals import KILL


def is_fork_safe() -> bool:
    """Return whether `fork_module` may be called now.

    The system libraries of macOS do not survive a fork, and neither do other threads' locks. If a
    standard stream is closed, a new pipe would get its descriptor.
    """
    has_streams = all((sys.__stdin__, sys.__stdout__, sys.__stderr__))
    return sys.platform == "linux" and threading.active_count() == 1 and has_streams


class ForkedChild:
    """A forked process. Its members work as in `subprocess.Popen`."""

    stdin: IO[bytes] | None = None
    stdout: IO[bytes] | None = None
    stderr: IO[bytes] | None = None

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.returncode: int | None = None
        self._exited = threading.Event()
        # Several threads may wait, but only one can collect the exit code.
        threading.Thread(target=self._reap, name=f"vgd-wait-{pid}", daemon=True).start()

    def _reap(self) -> None:
        self.returncode = self._wait_for_exit()
        self._exited.set()

    def _wait_for_exit(self) -> int:
        status = 0
        with suppress(ChildProcessError):  # the system discards the code if SIGCHLD is ignored
            _, status = os.waitpid(self.pid, 0)
        return os.waitstatus_to_exitcode(status)

    def poll(self) -> int | None:
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        self._exited.wait(timeout)
        if self.returncode is None:
            raise TimeoutExpired(f"process {self.pid}", timeout or 0)
        return self.returncode

    def send_signal(self, number: int) -> None:
        if self.returncode is None:
            with suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(KILL)


class ForkedProcess(ForkedChild):
    """A forked child with piped input and output."""

    stdin: IO[bytes]
    stdout: IO[bytes]

    def __init__(self, pid: int, stdin: IO[bytes], stdout: IO[bytes]) -> None:
        super().__init__(pid)
        self.stdin = stdin
        self.stdout = stdout

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.stdout.close()
        self.stdin.close()
        self.wait()


def fork_module(name: str, *, cwd: str, stderr: IO[bytes]) -> ForkedProcess:
    """Start the equivalent of ``python -P -m NAME``, in a session of its own.

    Call it early in a program, outside any event loop. The child exits as any script does, so it
    also runs the caller's ``finally`` blocks and exit handlers.
    """
    child_input, stdin = os.pipe()
    stdout, child_output = os.pipe()
    sys.stdout.flush()
    sys.stderr.flush()
    gc.freeze()  # a collection would write to the shared objects, and so copy their pages
    pid = posix.fork()
    if pid == 0:
        posix.setsid()
        replace_streams(child_input, child_output, stderr.fileno())
        for descriptor in (child_input, child_output, stdin, stdout):
            os.close(descriptor)
        _run_module(name, cwd)
    os.close(child_input)
    os.close(child_output)
    return ForkedProcess(pid, os.fdopen(stdin, "wb"), os.fdopen(stdout, "rb"))


def replace_streams(stdin: int, stdout: int, stderr: int) -> None:
    """Make copies of three descriptors the standard streams of this process."""
    os.dup2(stdin, 0)
    os.dup2(stdout, 1)
    os.dup2(stderr, 2)
    # The old objects remember whether their files could seek.
    sys.stdin = os.fdopen(0, encoding="utf-8", closefd=False)
    sys.stdout = os.fdopen(1, "w", encoding="utf-8", newline="\n", closefd=False)
    sys.stderr = os.fdopen(
        2,
        "w",
        buffering=1,
        encoding="utf-8",
        errors="backslashreplace",
        newline="\n",
        closefd=False,
    )
    vars(sys).update(__stdin__=sys.stdin, __stdout__=sys.stdout, __stderr__=sys.stderr)


def _run_module(name: str, cwd: str) -> NoReturn:
    os.chdir(cwd)
    del sys.argv[1:]
    if not sys.flags.safe_path:
        del sys.path[0]  # the user's files must not hide modules
    runpy.run_module(name, run_name="__main__", alter_sys=True)
    raise SystemExit(0)
