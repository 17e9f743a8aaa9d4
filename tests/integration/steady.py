"""Platforms that take a busy machine for no fault, and what tests ask about their processes."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, TypeVar

import psutil

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.control.deployments import Deployments
from vgd_kernel.settings import Settings

PATIENCE_S = 120
"""Nothing is expected by a time; this only ends a wait that hangs."""

SILENT_AFTER_S = 2 * PATIENCE_S
"""No test waits so long: a worker that is found lost was not found by its silence."""

STEADY = {"VGD_SILENT_AFTER_S": str(SILENT_AFTER_S), "VGD_HEALING": "off"}
"""Variables of a server that neither gives up a worker that is slow, nor treats its flows."""

T = TypeVar("T")


def steady_settings(folder: Path, cluster: dict[str, Any], **sections: Any) -> Settings:
    """Return settings that say the same as `STEADY`, with the state below a folder."""
    return Settings(
        cluster={"silent_after_s": SILENT_AFTER_S, **cluster},
        healing={"healing": "off"},
        store={"state_dir": folder / "state"},
        **sections,
    )


@asynccontextmanager
async def platform(
    folder: Path, *, state_interval_s: float | None = None, **cluster: Any
) -> AsyncIterator[Platform]:
    """Run a steady platform in this process; the next one in the folder has its state."""
    context = {"state_interval_s": state_interval_s} if state_interval_s else {}
    running = await Platform(steady_settings(folder, cluster, context=context), folder).start()
    try:
        yield running
    finally:
        await running.stop()


def host_pid(service: Deployments, name: str) -> int | None:
    """Return the process that runs a deployment; None while it does not run."""
    status = service.describe(name)
    pids = {worker["name"]: worker["pid"] for worker in service.workers()["workers"]}
    return pids.get(status["worker"]) if status["state"] == "running" else None


def signal_host(service: Deployments, name: str, number: int = signal.SIGKILL) -> int:
    """Send a signal to the process that runs a deployment, and return its id."""
    pid = host_pid(service, name)
    assert pid is not None, service.describe(name)
    os.kill(pid, number)
    return pid


def wait_until(look: Callable[[], T]) -> T:
    """Ask other processes until the answer is true; more seldom the longer they need."""
    began_s = time.monotonic()
    while not (seen := look()):
        waited_s = time.monotonic() - began_s
        assert waited_s < PATIENCE_S, "the claim did not come true in time"
        time.sleep(min(0.05 + waited_s / 10, 0.5))
    return seen


def is_alive(pid: int) -> bool:
    """Tell whether a process lives; one that waits to be reaped does not."""
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def whole_lines(path: Path) -> list[str]:
    """Return the lines of a file that another process makes and appends to."""
    return path.read_text().split("\n")[:-1] if path.exists() else []
