"""Whether the process of a worker that is lost has ended, and the end of one that has not."""

from __future__ import annotations

import asyncio
import os
import time

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.model.hosts import is_loopback
from vgd_kernel.services.cluster.card import RESTART, WorkerCard
from vgd_kernel.system.process import runs

REFUSAL_LIMIT_S = 1.0
"""A reachable machine refuses a connection to a closed port immediately."""

GRACE_S = 0.5
"""Time for a local worker to exit by itself before it is killed."""


async def has_ended(card: WorkerCard, *, spare: bool = False) -> bool:
    """Return whether a lost worker has exited; False if that cannot be determined.

    A local worker is killed unless ``spare`` is set. A remote worker has exited if its machine
    refuses connections to its port.
    """
    if card.uplink:
        return False
    if not is_loopback(card.host):
        return await _refuses(card)
    if card.can(RESTART) and await _refuses(card):
        return True  # after a restart, its process ID belongs to its successor
    return await asyncio.to_thread(_kill_local, card.pid, spare=spare)


async def _refuses(card: WorkerCard) -> bool:
    try:
        async with asyncio.timeout(REFUSAL_LIMIT_S):
            _, writer = await asyncio.open_connection(card.host, card.port)
    except ConnectionRefusedError:
        return True
    except (OSError, TimeoutError):
        return False
    writer.close()
    return False


def _kill_local(pid: int, *, spare: bool) -> bool:
    """Kill a local worker and wait for it to exit."""
    if pid == os.getpid():
        return True  # it runs in this process, and has closed its connections by itself
    try:
        process = psutil.Process(pid)
        command = process.cmdline()
        if "worker" not in command or not any("vgd" in part for part in command):
            return True  # its PID was reused
        if spare:
            return not runs(process)
        if not _exits_within(process, GRACE_S):
            process.kill()
    except psutil.NoSuchProcess:
        return True
    except psutil.AccessDenied:
        return False
    return _exits_within(process, GRACE_S)


def _exits_within(process: psutil.Process, limit_s: float) -> bool:
    """Wait for a process to exit without reaping it, because we may be its parent."""
    deadline = time.monotonic() + limit_s
    while runs(process):
        if time.monotonic() > deadline:
            return False
        time.sleep(0.01)
    return True
