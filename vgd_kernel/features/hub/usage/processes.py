"""Measures the CPU time and memory of process trees."""

from __future__ import annotations

import contextlib
from collections.abc import Collection, Iterable
from dataclasses import dataclass

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.system.process import descendants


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
