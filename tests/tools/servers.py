"""Starts servers for tests and benchmarks: in this process, by ``vgd serve``, or Jupyter's.

Their limits are those of `patience`, unless the caller names others.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import httpx
import psutil
from patience import PATIENCE_S, server_settings, server_variables
from processes import VGD, Processes
from waiting import wait_until

from vgd_kernel.app import Platform
from vgd_kernel.settings import Settings

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments

TOKEN = "t"

LAB = (sys.executable, str(Path(__file__).with_name("lab.py")))
"""JupyterLab, as `make lab` starts it."""

ALONE_S = 3
"""For what a JupyterLab has to do when its workers and kernels have ended."""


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
    variables = {"VGD_JOB_WAIT_S": "0", **(environment or os.environ), "VGD_ADMIN_TOKEN": TOKEN}
    return Served(folder, environment=variables)


def jupyter_command(module: str) -> tuple[str, ...]:
    """Return the command of a program of Jupyter, which starts 2 s sooner as in ``lab.py``."""
    code = f"import sys; sys.modules['rfc3987_syntax'] = None; from {module} import main; main()"
    return sys.executable, "-c", code


def answers(url: str) -> bool:
    """Tell whether a URL answers with success."""
    try:
        with urllib.request.urlopen(url, timeout=2) as answer:
            return bool(answer.status == 200)
    except OSError:
        return False


class Jupyter:
    """A Jupyter server or a JupyterLab that has started and answers.

    Args:
        command: The program and options of its own.
        url: Its address on loopback, with its base path.
        token: What it asks for.
        root: The folder that it serves. It runs in the one above, for its own databases.
        environment: All its variables.
        log: The file that its output is appended to.
    """

    def __init__(
        self,
        command: Sequence[str],
        *,
        url: str,
        token: str,
        root: Path,
        environment: Mapping[str, str],
        log: Path,
    ) -> None:
        options = (
            "--no-browser", "--allow-root", "--ServerApp.ip=127.0.0.1",
            f"--ServerApp.port={httpx.URL(url).port}", "--ServerApp.port_retries=0",
            f"--IdentityProvider.token={token}", f"--ServerApp.root_dir={root}",
        )  # fmt: skip
        with log.open("ab") as output:
            self.process = subprocess.Popen(
                (*command, *options), cwd=root.parent, env=environment,
                stdout=output, stderr=output, start_new_session=True,
            )  # fmt: skip
        wait_until(lambda: self._has_ended() or answers(f"{url}/api?token={token}"), "Jupyter")
        assert not self._has_ended(), log.read_text("utf-8")

    def _has_ended(self) -> bool:
        return self.process.poll() is not None

    def end(self, number: int = signal.SIGTERM, *, may_linger: bool = False) -> None:
        """End it by a signal, unless it has ended.

        A server with jupyter-collaboration may linger after all is closed: a thread of AnyIO waits
        for a task that the stopped loop never ends (jupyterlab/jupyter-collaboration#161). It is
        killed when all that it started has ended.
        """
        self.process.send_signal(number)
        busy_s = time.monotonic()

        def is_done() -> bool:
            nonlocal busy_s
            with suppress(psutil.NoSuchProcess):
                if not self._has_ended() and psutil.Process(self.process.pid).children():
                    busy_s = time.monotonic()
            return self._has_ended() or (may_linger and time.monotonic() - busy_s > ALONE_S)

        try:
            wait_until(is_done, "Jupyter to end", every_s=0.1)
        finally:
            self.process.kill()
            self.process.wait()


def start_hub(processes: Processes, config: str, is_up: Callable[[], bool]) -> None:
    """Start a JupyterHub with a file in the folder of the processes, and wait until it is up."""
    processes.start(*jupyter_command("jupyterhub.app"), "-f", config)
    wait_until(is_up, "the hub", despite=httpx.HTTPError)
