"""Machines on the loopback interface of a private network namespace, and cuts between them.

A machine is an address and a group id. nftables marks each connection with the group of the process
that opened it, so packets can be dropped by sender and by receiver. Needs Linux, root and nftables;
rules, addresses and mounts end with the namespace.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import psutil

BENCH = Path(__file__).parents[1]
FIRST_GROUP = 61000


def is_possible() -> bool:
    """Tell whether such a namespace can be made here."""
    if not (shutil.which("unshare") and shutil.which("nft") and shutil.which("etcd")):
        return False
    return subprocess.run(("unshare", "-nm", "true"), capture_output=True).returncode == 0


def apart(module: str, *arguments: object) -> subprocess.Popen[str]:
    """Start a module of the benchmark in a namespace of its own; it prints JSON lines."""
    command = ("unshare", "-nm", sys.executable, "-m", module, *map(str, arguments))
    variables = {**os.environ, "PYTHONPATH": str(BENCH.with_name("tools"))}
    return subprocess.Popen(command, cwd=BENCH, env=variables, stdout=subprocess.PIPE, text=True)


def results_of(process: subprocess.Popen[str]) -> list[dict[str, Any]]:
    """Wait for what `apart` started."""
    printed, _ = process.communicate()
    assert process.returncode == 0, f"{process.args} failed after: {printed}"
    return [json.loads(line) for line in printed.splitlines()]


def host_of(machine: int) -> str:
    """Return the address of a machine: not 127.x, where a server would see its processes."""
    return f"10.0.0.{machine + 1}"


class Machines:
    """To be made inside of the namespace."""

    def __init__(self, count: int, folder: Path) -> None:
        assert list(psutil.net_if_addrs()) == ["lo"], "only in a namespace that `apart` has made"
        self._folder = folder
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        _run("ip", "link", "set", "lo", "up")
        rules = [
            "add table ip bench",
            "add chain ip bench leaving { type filter hook output priority 0; }",
            "add chain ip bench arriving { type filter hook input priority 0; }",
        ]
        for machine in range(count):
            _run("ip", "addr", "add", f"{host_of(machine)}/32", "dev", "lo")
            match = f"ct state new meta skgid {FIRST_GROUP + machine}"
            rules.append(f"add rule ip bench leaving {match} ct mark set {machine + 1}")
        _run("nft", "\n".join(rules))

    def start(self, machine: int, command: Sequence[str], **options: Any) -> None:
        """Start the process of a machine."""
        with (self._folder / f"machine-{machine}.log").open("ab") as log:
            self._processes[machine] = subprocess.Popen(
                command, stdout=log, stderr=log, group=FIRST_GROUP + machine, **options
            )

    def processes(self, machine: int) -> list[psutil.Process]:
        """Return the process of a machine, and then all that it has started."""
        with contextlib.suppress(psutil.NoSuchProcess):
            first = psutil.Process(self._processes[machine].pid)
            return [first, *first.children(recursive=True)]
        return []

    def kill(self, machine: int) -> None:
        """End all processes of a machine at once."""
        signal_all(self.processes(machine), 9)
        self._processes[machine].wait()

    def cut(self, machine: int, *, mute: bool = True, deaf: bool = True) -> None:
        """Drop what a machine sends to others, what they send to it, or both."""
        host, mark, rules = host_of(machine), machine + 1, []
        own, others = f"ct mark {mark}", f"ct mark != {{ 0, {mark} }}"
        if mute:
            rules += [f"{own} ct direction original ip daddr != {{ {host}, 127.0.0.0/8 }}"]
            rules += [f"{others} ct direction reply ip saddr {host}"]
        if deaf:
            rules += [f"{own} ct direction reply ip saddr != {{ {host}, 127.0.0.0/8 }}"]
            rules += [f"{others} ct direction original ip daddr {host}"]
        _run("nft", "\n".join(f"add rule ip bench arriving {rule} drop" for rule in rules))

    def mend(self) -> None:
        """Let all packets through again."""
        _run("nft", "flush chain ip bench arriving")

    def close(self) -> None:
        """End every machine."""
        for machine in self._processes:
            self.kill(machine)


def signal_all(processes: Sequence[psutil.Process], number: int) -> None:
    """Send a signal to those of some processes that are still there."""
    for process in processes:
        with contextlib.suppress(psutil.NoSuchProcess):
            process.send_signal(number)


def mount_disk(folder: Path, megabytes: int) -> None:
    """Give a folder a small file system of its own, in memory."""
    folder.mkdir()
    _run("mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "bench", str(folder))


def fill_disk(folder: Path) -> Path:
    """Leave no space in a folder's file system; return the file that takes it."""
    ballast = folder / "ballast"
    with ballast.open("wb", buffering=0) as file, contextlib.suppress(OSError):
        os.posix_fallocate(file.fileno(), 0, max(1, shutil.disk_usage(folder).free - 2**22))
        file.seek(0, os.SEEK_END)
        while file.write(bytes(4096)):
            pass
    return ballast


def _run(*command: str) -> None:
    subprocess.run(command, check=True)
