"""Measures the CPU time and memory of process trees, and limits their CPU usage."""

import contextlib
import json
import os
import threading
import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.system.process import descendants

FILE = "slowed.json"
"""Lists the PIDs that may be paused, so that the next server can resume them after a crash."""

TICK_S = 0.02
MAX_PAUSE_S = 0.5

SAVED_S = 1.0
"""A group may save this many seconds of its allowance, and owe `_OWED` times as much."""

_OWED = 10

Groups = Mapping[str, tuple[float, Sequence[psutil.Process]]]
"""The allowed cores and the processes of each group, by name."""


@dataclass(slots=True)
class Budget:
    """The CPU time that a process group has left. No I/O."""

    cpu_s: float
    at_s: float
    left_s: float = 0.0
    paused_s: float | None = None

    def is_to_pause(self, cores: float, cpu_s: float, now_s: float) -> bool:
        """Update the budget from the total CPU time, and return whether to pause."""
        left_s = self.left_s + cores * (now_s - self.at_s) - max(0.0, cpu_s - self.cpu_s)
        self.left_s = max(-_OWED * cores * SAVED_S, min(cores * SAVED_S, left_s))
        self.cpu_s, self.at_s = cpu_s, now_s
        since_s = now_s if self.paused_s is None else self.paused_s
        is_paused = self.left_s < 0 and now_s - since_s < MAX_PAUSE_S
        self.paused_s = since_s if is_paused else None
        return is_paused


class Throttle:
    """Limits the CPU usage of process groups by pausing them briefly, as cpulimit does.

    Pauses and resumes processes in a thread that runs while there are groups.

    Control groups would need root or delegation to each space, while signals work for every
    account. Each group's budget grows with time and shrinks with CPU usage. A group is paused while
    its budget is overdrawn, but never so long that a worker would count as lost.
    """

    def __init__(self, folder: Path) -> None:
        """Resume any processes that a killed server left paused."""
        self._file = folder / FILE
        self._groups: Groups = {}
        self._noted: list[int] = []
        self._thread: threading.Thread | None = None
        self._ending = threading.Event()
        with contextlib.suppress(OSError, ValueError, TypeError):
            for pid in json.loads(self._file.read_bytes()):
                with contextlib.suppress(psutil.Error):
                    psutil.Process(pid).resume()
            self._file.unlink()

    def hold(self, groups: Groups) -> None:
        """Replace the throttled groups; an empty mapping resumes all. Blocks briefly."""
        pids = sorted({process.pid for _, processes in groups.values() for process in processes})
        if pids and pids != self._noted:
            with contextlib.suppress(OSError):
                self._file.write_text(json.dumps(pids), encoding="ascii", newline="\n")
        self._groups, self._noted = groups, pids
        if groups and self._thread is None:
            self._ending.clear()
            self._thread = threading.Thread(target=self._run, name="throttle", daemon=True)
            self._thread.start()
        elif not groups and self._thread is not None:
            self._ending.set()
            self._thread.join()
            self._thread = None
            self._file.unlink(missing_ok=True)

    def _run(self) -> None:
        budgets: dict[str, Budget] = {}
        paused: set[psutil.Process] = set()
        wait_s, machine = 0.0, os.cpu_count() or 1
        try:
            while not self._ending.wait(wait_s):
                groups, now_s, pausing = self._groups, time.monotonic(), set[psutil.Process]()
                budgets = {name: budgets[name] for name in budgets.keys() & groups.keys()}
                for name, (cores, processes) in groups.items():
                    cpu_s = cpu_seconds(processes)
                    budget = budgets.setdefault(name, Budget(cpu_s, now_s))
                    if budget.is_to_pause(cores, cpu_s, now_s):
                        pausing.update(processes)
                before, paused = paused, pausing
                _signal(pausing - before, pause=True)
                _signal(before - pausing, pause=False)
                # No group can overdraw sooner, so idle groups cost almost nothing.
                least_s = min((budget.left_s for budget in budgets.values()), default=0.0)
                wait_s = max(TICK_S, min(MAX_PAUSE_S, least_s / machine))
        finally:
            _signal(paused, pause=False)


def _signal(processes: set[psutil.Process], *, pause: bool) -> None:
    for process in processes:
        with contextlib.suppress(psutil.Error):  # psutil guards against PID reuse
            (process.suspend if pause else process.resume)()


@dataclass(frozen=True, slots=True)
class ProcessTree:
    """A process and its descendants.

    Attributes:
        cpu_s: The total CPU time, including that of exited children.
        memory_bytes: Resident memory; shared pages are counted once per process.
    """

    members: tuple[psutil.Process, ...]
    cpu_s: float
    memory_bytes: int


def process_trees(pids: Collection[int]) -> dict[int, ProcessTree]:
    measured = {}
    for pid in pids:
        try:
            members, memory_bytes = [psutil.Process(pid), *descendants(pid)], 0
        except psutil.Error:
            continue
        for member in members:
            with contextlib.suppress(psutil.Error):
                memory_bytes += member.memory_info().rss
        measured[pid] = ProcessTree(tuple(members), cpu_seconds(members), memory_bytes)
    return measured


def is_own_worker(pid: int, name: str) -> bool:
    """Return whether a PID is the named local worker; it may come from another machine."""
    try:
        return {"--embedded", name} <= set(psutil.Process(pid).cmdline())
    except psutil.Error:
        return False


def cpu_seconds(processes: Iterable[psutil.Process]) -> float:
    """Return the processor time of processes, and of the children that they have waited for."""
    total_s = 0.0
    for process in processes:
        with contextlib.suppress(psutil.Error):
            total_s += sum(process.cpu_times()[:4])
    return total_s
