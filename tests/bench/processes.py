"""Real processes for tests and benchmarks: schedulers and workers, ended by their ids."""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import itertools
import os
import random
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import psutil

VGD = (sys.executable, "-P", "-m", "vgd_kernel.cli.main")


KERNEL_PORTS = f"""
import runpy
from jupyter_client.connect import LocalPortCache

a_free_port = runpy.run_path({__file__!r})["a_free_port"]
LocalPortCache.find_available_port = lambda cache, ip: a_free_port()
"""
"""Code for who starts kernels: the system may give Jupyter's own ports away before they bind."""

_PORTS = iter(random.sample(range(20_000, 28_000), 8_000))
"""Each is handed out once. Recorded cases of Node-RED use lower ports, gateways higher ones."""

_CLAIMS = os.open(f"{tempfile.gettempdir()}/vgd-ports-{os.getuid()}", os.O_CREAT | os.O_RDWR, 0o600)
"""A process locks a byte of this file for each port that it has handed out, until it ends."""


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
        deadline = time.monotonic() + 120
        while time.monotonic() < deadline:
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
                return process
            time.sleep(0.05)
        raise AssertionError(f"no scheduler on port {port}")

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


def a_free_port() -> int:
    """Return a port that nobody uses, of those that no system gives away while a server starts."""
    for port in _PORTS:
        with socket.socket() as probe, contextlib.suppress(OSError):
            fcntl.lockf(_CLAIMS, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
            probe.bind(("127.0.0.1", port))
            return port
    raise AssertionError("no port is free")


async def until(claim: Callable[[], bool], *, within_s: float = 120.0) -> float:
    """Wait until a claim about other processes holds; return how long it took.

    On a machine that is busy a worker needs ten seconds to start.
    """
    began = time.monotonic()
    while not claim():
        assert time.monotonic() - began < within_s, "the claim did not come true in time"
        await asyncio.sleep(0.01)
    return time.monotonic() - began


__all__ = ("Processes", "a_free_port", "until")
