"""The zygote process, which preloads modules and forks sandbox workers on request.

It never sees a flow's code or data. It exits when the platform disconnects, or after a period
without workers; its workers exit with it.

A worker's private memory is the pages that it or the zygote writes after the fork, and CPython
writes to every object that it touches. All common setup therefore happens here once, and as little
as possible happens between forks.
"""

import gc
import importlib
import marshal
import os
import shutil
import socket
import sys
from contextlib import suppress
from typing import Any, NoReturn

from vgd_kernel.nodes.function._python_code import compile_code
from vgd_kernel.services.confinement.frames import JOB, MESSAGE
from vgd_kernel.services.confinement.inside.forks import serve_forks
from vgd_kernel.services.confinement.inside.hooks import install_audit_hook, patch_sockets
from vgd_kernel.services.confinement.inside.jobs import FORMATTERS, Jobs
from vgd_kernel.services.confinement.inside.link import Link
from vgd_kernel.services.confinement.inside.lockdown import Lockdown
from vgd_kernel.system import posix
from vgd_kernel.system.signals import KILL

IDLE_S = 120.0


def serve(
    descriptor: int,
    folder: str,
    modules: list[str],
    readable: list[str],
    writable: list[str],
    is_trusted: bool = False,
) -> None:
    """Handle fork and reap commands from the platform.

    Args:
        descriptor: The connection to the platform.
        folder: Where scratch folders are made.
        modules: What to import beforehand.
        readable: Paths that workers may read.
        writable: Paths that they may change besides their scratch folders.
        is_trusted: Do not confine them.
    """
    for name in modules:
        with suppress(ImportError):  # the code that needs it reports the error
            importlib.import_module(name)
    lockdown = None if is_trusted else Lockdown(readable, writable)
    template = _Template(lockdown, descriptor)
    if lockdown is not None:
        warm_up(lockdown, folder)
    # A collection in a worker would copy every page that has objects. One here would leave gaps
    # all over the shared pages, for workers to fill.
    gc.freeze()

    def fork(sockets: tuple[int, ...], number: int, memory_bytes: int, file_bytes: int) -> int:
        return template.fork(sockets, f"{folder}/{number}", memory_bytes, file_bytes)

    for pid in serve_forks(descriptor, fork, IDLE_S) or ():
        os.kill(pid, KILL)
    shutil.rmtree(folder, ignore_errors=True)
    os._exit(0)


class _Template:
    """A preinitialized worker that lacks only its sockets, folder and limits."""

    def __init__(self, lockdown: Lockdown | None, control: int) -> None:
        self._control = control  # it has the number that it had in the parent, however high
        self._lockdown = lockdown
        # stand-ins, which keep two numbers free for the sockets of each worker
        self._places = sorted(end.detach() for end in socket.socketpair())
        link = Link(*self._places)
        if lockdown is not None:
            patch_sockets(link)
        self._jobs = Jobs(link)

    def fork(
        self, sockets: tuple[int, ...], scratch: str, memory_bytes: int, file_bytes: int
    ) -> int:
        """Return the process id of a new worker, which alone has the sockets from now on."""
        try:
            os.mkdir(scratch, 0o700)  # noqa: PTH102 - saves pages
            return int(posix.fork()) or self._work(sockets, scratch, memory_bytes, file_bytes)
        finally:
            os.close(sockets[0])
            os.close(sockets[1])

    def _work(
        self, sockets: tuple[int, ...], scratch: str, memory_bytes: int, file_bytes: int
    ) -> NoReturn:
        try:
            low, high = self._places
            os.dup2(sockets[0], low)
            os.dup2(sockets[1], high)
            os.closerange(3, low)
            os.closerange(low + 1, high)
            os.closerange(high + 1, max(high, self._control, *sockets) + 64)
            os.dup2(0, 2)  # the null device
            if numpy_random := sys.modules.get("numpy.random"):
                numpy_random.seed()  # or all workers would draw the same numbers
            if self._lockdown is None:
                layers = {"limits": "the code is trusted"}
                for descriptor in (low, high):
                    os.set_inheritable(descriptor, False)
            else:
                layers = self._lockdown.apply(scratch, memory_bytes, file_bytes)
                install_audit_hook()
            self._jobs.serve(layers, scratch)
        finally:
            os._exit(1)


WARM_UP_ROUNDS = 20
"""CPython 3.11 specialises a function from its eighth call on."""

_CODE = marshal.dumps(compile_code("return msg")), "", ""
_NODE = {"id": "node", "name": "node", "code": _CODE, "state": None, "waits": False}
_JOBS: tuple[tuple[int, dict[str, Any]], ...] = (
    (JOB, {"call": "make", "function": "builtins:list", "arguments": []}),
    (JOB, {"call": "call", "function": "builtins:len", "arguments": []}),
    (JOB, {"call": "load", **_NODE}),
    (MESSAGE, {"_msgid": "1", "topic": "", "payload": 1}),
)


def warm_up(lockdown: Lockdown, folder: str) -> None:
    """Run a worker's startup and sample jobs in the zygote, without dropping privileges.

    Workers then share first-use costs: imports, compiled patterns, type caches and CPython's
    specialized bytecode.
    """
    streams = sys.stdout, sys.stderr
    platform_end, worker_end = socket.socketpair()
    with platform_end, worker_end:
        link = Link(worker_end.fileno(), worker_end.fileno())
        for _ in range(WARM_UP_ROUNDS):
            lockdown.warm_up(folder)
            jobs = Jobs(link)
            for kind, value in _JOBS:
                platform_end.sendall(link.codec.write(kind, 0, value))
                jobs.read()
                platform_end.recv(1 << 16)
    sys.stdout, sys.stderr = streams
    del sys.modules[FORMATTERS]
