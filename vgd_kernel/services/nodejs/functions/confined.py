"""The process of one sandboxed function node, and the enforcement of its limits.

The kernel blocks files, processes and sockets (`launcher`). This module monitors time, memory,
output and the scratch folder, and enforces each with ``SIGKILL``, because some of the engine's
built-in functions cannot be interrupted.
"""

import asyncio
import os
import shutil
import socket
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from time import monotonic
from typing import Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.services.nodejs.functions.sidecar import FunctionSidecar
from vgd_kernel.services.nodejs.process import Ending, Handlers, Launch, NodeProcess
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.js.sidecar import SidecarListener
from vgd_kernel.toolkit.security.confinement import TEMPORARY, Policy, Violation

ENGINE_MIB = 96
"""The baseline memory of the process (about 60 MiB), plus room for young objects."""

LOAD_CPU_S = 20.0
"""Processor time for loading the prelude, packages and the code."""

_BRIEF_S = 0.005
"""A call this short cannot have used much, so the check every second is enough."""

_MAX_FILES = 10_000
_MAX_NAMES = 1000


class ConfinedProcess(FunctionSidecar):
    """Implements `vgd_kernel.toolkit.js.sidecar.ConfinedSidecar`."""

    _cpu_before_s: float | None

    def __init__(
        self,
        launch_in: Callable[[str], Launch],
        listener: SidecarListener,
        policy: Policy,
        *,
        is_isolate: bool,
    ) -> None:
        """``launch_in`` takes a scratch folder; ``is_isolate`` means bare V8, not Node.js."""
        super().__init__(launch_in(""), listener, (policy.memory_mib + ENGINE_MIB) * 2**20)
        self.overstep: Violation = "crash"
        self._launch_in, self._policy, self._is_isolate = launch_in, policy, is_isolate
        self._scratch = ""
        self._addresses: dict[str, set[str]] = {}
        self._lookups = TaskSet("JavaScript sandbox")
        self._begin_budget(LOAD_CPU_S)

    def provide(self, name: str) -> None:
        """Give an isolate a part of Node.js's library."""
        if self._is_isolate:
            self._call(self._policy.time_s + LOAD_CPU_S, "provide", name)

    def enter(self, text: bytes, *, timeout_s: float = 10.0, settle: bool = False) -> bytes:
        """Call ``__host.enter`` within the policy's time limit."""
        limit_s = self._policy.time_s
        # a shorter limit is the node's own, which the isolate keeps without being killed
        self._options = (timeout_s if timeout_s < limit_s else 0, settle)
        return super().enter(text, timeout_s=min(timeout_s, limit_s), settle=settle)

    def end(self, reason: str, kind: Violation) -> None:
        """Kill the process for something that only its node can see."""
        if self._process is not None:
            self._lose(self._process, self._record_violation(kind, reason))

    def _call(self, timeout_s: float, *call: Any) -> str:
        is_code = call[0] == "enter"
        self._begin_budget(self._policy.cpu_s if is_code else max(self._policy.cpu_s, LOAD_CPU_S))
        try:
            return super()._call(timeout_s, *call, *(self._options if is_code else ()))
        finally:
            self._cpu_limit_s, self._cpu_before_s = self._policy.cpu_s, None

    def _begin_budget(self, cpu_s: float) -> None:
        self._cpu_limit_s, self._began_s, self._output_bytes = cpu_s, monotonic(), 0
        self._cpu_before_s = None  # taken at the first look: most calls have none
        self._looked = (self._began_s, 0.0)

    def _start(self) -> NodeProcess:
        self.overstep, self._scratch = "crash", tempfile.mkdtemp(prefix="vgd-scratch-")
        self._launch, scratch = self._launch_in(self._scratch), self._scratch
        Path(scratch, TEMPORARY).mkdir()
        process = super()._start()
        process.cleanups.append(lambda: shutil.rmtree(scratch, ignore_errors=True))
        return process

    def _handlers(self) -> Handlers:
        return {**super()._handlers(), "allows": self._allows, "resolve": self._resolve}

    def _on_reply(self, outcome: str, text: str) -> None:
        process = self._process
        if process and monotonic() - self._began_s > _BRIEF_S and (why := self._excess(process)):
            self._lose(process, why)
        else:
            super()._on_reply(outcome, text)

    def _on_bytes(self, count: int) -> None:
        self._output_bytes += count
        if self._output_bytes > self._policy.output_mib * 2**20:
            self.end(f"sent, logged or stored more than {self._policy.output_mib} MiB", "output")

    def _excess(self, process: NodeProcess) -> str:
        policy = self._policy
        if super()._excess(process):
            return self._out_of_memory()
        if _exceeds_limits(self._scratch, policy.scratch_mib * 2**20):
            limit = f"{policy.scratch_mib} MiB or {_MAX_FILES:,} files"
            return self._record_violation("files", f"wrote more than {limit} to its scratch folder")
        with suppress(psutil.Error):
            if process.pid and self._spent_s(process.pid) > self._cpu_limit_s:
                return self._record_violation(
                    "cpu", f"used more than {self._cpu_limit_s:g} s of CPU time"
                )
        return ""

    def _spent_s(self, pid: int) -> float:
        """Return the CPU time of this call, or of callbacks since they were last idle."""
        now_s, cpu_s = monotonic(), float(sum(psutil.Process(pid).cpu_times()[:2]))
        (looked_s, then_s), self._looked = self._looked, (now_s, cpu_s)
        if not self._is_waiting and cpu_s - then_s < (now_s - looked_s) / 10:
            self._cpu_before_s, self._output_bytes = None, 0
        if self._cpu_before_s is None:
            self._cpu_before_s = cpu_s
        return cpu_s - self._cpu_before_s

    def _record_violation(self, kind: Violation, reason: str) -> str:
        self.overstep = kind
        return reason

    def _out_of_memory(self) -> str:
        return self._record_violation("memory", f"needed more than {self._policy.memory_mib} MiB")

    def _too_long(self, limit_s: float) -> str:
        return self._record_violation("time", f"ran longer than {limit_s:g} s")

    def _ended(self, process: NodeProcess) -> str:
        words = process.final_output()
        if any("out of memory" in line or "invalid size" in line for line in words):
            return self._out_of_memory()
        return f"exited unexpectedly ({words[-1]})" if words else "exited unexpectedly"

    def _on_end(self, process: NodeProcess, ending: Ending) -> None:
        if process is self._process:
            is_hung = ending.is_hung
            reason = self._too_long(self._launch.silence_s) if is_hung else self._ended(process)
            self._lose(process, reason)

    def _allows(self, host: str, port: int) -> bool:
        """Return whether a host is allowed, or is an address of an allowed host."""
        if self._policy.allows(host, port):
            if len(self._addresses) >= _MAX_NAMES:
                del self._addresses[next(iter(self._addresses))]
            self._addresses.setdefault(host, set())
            return True
        names = (name for name, addresses in self._addresses.items() if host in addresses)
        return any(self._policy.allows(name, port) for name in names)

    def _resolve(self, number: int, name: str) -> None:
        """Look up a name that was allowed; the process itself cannot reach a name server."""
        process, loop = self._process, asyncio.get_running_loop()

        async def resolve() -> None:
            addresses: list[str] = []
            if (known := self._addresses.get(name)) is not None:
                with suppress(OSError, UnicodeError):
                    places = await loop.getaddrinfo(name, None, type=socket.SOCK_STREAM)
                    addresses = [str(place[4][0]) for place in places]
                known.update(addresses)
            if process is not None:
                process.notify("resolved", number, addresses)

        self._lookups.spawn(resolve())


def _exceeds_limits(folder: str, size_bytes: int) -> bool:
    """Return whether a folder exceeds the size or file count limit."""
    folders, count = [folder], 0
    while folders:
        with suppress(OSError), os.scandir(folders.pop()) as entries:
            for entry in entries:
                count += 1
                if entry.is_dir(follow_symlinks=False):
                    folders.append(entry.path)
                else:
                    size_bytes -= entry.stat(follow_symlinks=False).st_size
                if size_bytes < 0 or count > _MAX_FILES:
                    return True
    return False
