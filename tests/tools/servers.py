"""Starts servers for tests and benchmarks: in this process, or by ``vgd serve``.

Their limits are those of `patience`, unless the caller names others.
"""

from __future__ import annotations

import os
import signal
import subprocess
import threading
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from patience import PATIENCE_S, server_settings, server_variables
from processes import VGD
from waiting import wait_until

from vgd_kernel.app import Platform
from vgd_kernel.settings import Settings

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments

TOKEN = "t"


def settings_of(folder: Path, **tables: Mapping[str, Any]) -> Settings:
    """Return the settings of a server with its state below a folder."""
    given = {"store": {"state_dir": folder / "state"}, **server_settings()}
    for name, table in tables.items():
        given[name] = {**given.get(name, {}), **table}
    return Settings.model_validate(given)


async def start_platform(folder: Path, hosts: Any = None, **tables: Mapping[str, Any]) -> Platform:
    """Start a server in this process; the next one in the folder has its state.

    Args:
        folder: Its root.
        hosts: A cluster that takes the place of Dask's.
        tables: Its settings.
    """
    return await Platform(settings_of(folder, **tables), folder, cluster=hosts).start()


@asynccontextmanager
async def run_platform(
    folder: Path, hosts: Any = None, **tables: Mapping[str, Any]
) -> AsyncIterator[Platform]:
    """Run the server of `start_platform` until the block ends."""
    platform = await start_platform(folder, hosts, **tables)
    try:
        yield platform
    finally:
        await platform.stop()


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


class Served:
    """``vgd serve`` on a port of its own in a folder, and what it prints; a context manager."""

    def __init__(
        self, folder: Path, *arguments: object, environment: Mapping[str, str] | None = None
    ) -> None:
        self.folder = folder
        self.process = subprocess.Popen(
            (*VGD, "serve", "--port", "0", *map(str, arguments)),
            cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env={**server_variables(), **(os.environ if environment is None else environment)},
        )  # fmt: skip
        self.lines: list[str] = []
        self._seen = 0
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def __enter__(self) -> Served:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.end()
        if kind is not None:
            print(*self.lines, sep="\n")

    def _read(self) -> None:
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def _find(self, text: str, start: int = 0) -> int:
        """Wait for a line with a text; return its number, counted from 1."""

        def look() -> int | None:
            has_ended = not self._reader.is_alive()
            lines = enumerate(self.lines[start:], start + 1)
            found = next((number for number, line in lines if text in line), None)
            assert found or not has_ended, f"no line with {text!r} in: {self.lines}"
            return found

        return wait_until(look, f"the line {text!r}")

    def next_line(self, text: str) -> str:
        """Wait for a line with a text, after the one that was returned last."""
        self._seen = self._find(text, self._seen)
        return self.lines[self._seen - 1]

    @property
    def url(self) -> str:
        """The address of its flows, once the port is open. They may not have started yet."""
        return self.lines[self._find("running at") - 1].split()[-1].rstrip("/")

    @property
    def api(self) -> str:
        """The address of the REST API, once it serves the folder's jobs and deployments."""
        return self.lines[self._find("Jobs and deployments:") - 1].split()[-1]

    def end(self, number: int = signal.SIGTERM) -> int:
        """End it by a signal, unless it has ended; return its exit code."""
        self.process.send_signal(number)
        self.process.wait(PATIENCE_S)
        self._reader.join(PATIENCE_S)  # until its children have closed the pipe too
        assert not self._reader.is_alive(), "a process of the server is left over"
        self.process.stdout.close()
        return self.process.returncode


def always_up(folder: Path, environment: Mapping[str, str] | None = None) -> Served:
    """Start the server that keeps the jobs and deployments of a folder, with `TOKEN`."""
    (folder / "calendar.py").write_text("raise SystemExit('a file of the person, not a module')")
    return Served(folder, environment={**(environment or os.environ), "VGD_ADMIN_TOKEN": TOKEN})
