"""Real processes for tests and benchmarks: schedulers and workers, ended by their ids."""

from __future__ import annotations

import contextlib
import itertools
import socket
import subprocess
import sys
from pathlib import Path

import psutil
from waiting import wait_until

VGD = (sys.executable, "-P", "-m", "vgd_kernel.cli.main")


class Processes:
    """Starts processes and ends them all, with their children."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._started: list[subprocess.Popen[bytes]] = []
        self._numbers = itertools.count()

    def start(self, *command: str) -> subprocess.Popen[bytes]:
        with (self._folder / f"process-{next(self._numbers)}.log").open("wb") as log:
            process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self._folder
            )
        self._started.append(process)
        return process

    def scheduler(self, port: int) -> subprocess.Popen[bytes]:
        """Start a Dask scheduler and wait until it listens."""
        process = self.start(
            sys.executable, "-m", "dask", "scheduler",
            "--host", "127.0.0.1", "--port", str(port), "--no-dashboard",
            "--dashboard-address", "127.0.0.1:0",
        )  # fmt: skip
        wait_until(lambda: listens(port), f"a scheduler on port {port}")
        return process

    def worker(self, port: int, name: str, *options: str) -> subprocess.Popen[bytes]:
        """Start a worker."""
        address = f"tcp://127.0.0.1:{port}"
        return self.vgd("worker", "--scheduler", address, "--name", name, *options)

    def vgd(self, *arguments: str) -> subprocess.Popen[bytes]:
        """Start a command of VGD."""
        return self.start(*VGD, *arguments)

    def end(self) -> None:
        for process in self._started:
            tree = []
            with contextlib.suppress(psutil.NoSuchProcess):
                tree = psutil.Process(process.pid).children(recursive=True)
            for one in tree:
                with contextlib.suppress(psutil.NoSuchProcess):
                    one.kill()
            process.kill()
            process.wait()


def listens(port: int) -> bool:
    """Tell whether the server that was given a port accepts connections."""
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def is_alive(pid: int) -> bool:
    """Tell whether a process lives; one that waits to be reaped does not."""
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def whole_lines(path: Path) -> list[str]:
    """Return the lines of a file that another process makes and appends to."""
    return path.read_text().split("\n")[:-1] if path.exists() else []
