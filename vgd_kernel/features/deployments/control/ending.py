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
"""A machine that is there refuses a connection to a closed port at once."""

GRACE_S = 0.5
"""A worker of this machine that is about to end may do so by itself."""


async def has_ended(card: WorkerCard, *, spare: bool = False) -> bool:
    """Return whether a worker that is lost runs no more; False when that cannot be known.

    On this machine it is ended, unless it is to be spared. On another one nobody listens on the
    port of a process that has ended, and its system says so.
    """
    if card.uplink:
        return False
    if not is_loopback(card.host):
        return await _refuses(card)
    if card.can(RESTART) and await _refuses(card):
        return True  # after a restart, its process id belongs to its successor
    return await asyncio.to_thread(_end, card.pid, spare=spare)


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


def _end(pid: int, *, spare: bool) -> bool:
    """Kill a worker of this machine and wait for its end."""
    if pid == os.getpid():
        return True  # it runs in this process, and has closed its connections by itself
    try:
        process = psutil.Process(pid)
        command = process.cmdline()
        if "worker" not in command or not any("vgd" in part for part in command):
            return True  # its id is another's by now
        if spare:
            return not runs(process)
        if not _ends_within(process, GRACE_S):
            process.kill()
    except psutil.NoSuchProcess:
        return True
    except psutil.AccessDenied:
        return False
    return _ends_within(process, GRACE_S)


def _ends_within(process: psutil.Process, limit_s: float) -> bool:
    """Wait for the end of a process; its exit code is left to its parent, which may be us."""
    deadline = time.monotonic() + limit_s
    while runs(process):
        if time.monotonic() > deadline:
            return False
        time.sleep(0.01)
    return True
