"""The machine of the leading server fails: three `vgd serve` and a worker, as people start them.

Two flows that must run once count, each count committed to the store ``replicated``: one on the
leader's own worker, one on a worker elsewhere. The machine then loses power (its processes freeze
and its packets are dropped), or only its network, so that its worker could run on.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from figures import Row, fault_count
from processes import VGD
from waiting import wait_until

import vgd_kernel as vgd
from mesh.machines import Machines, apart, host_of, is_possible, results_of, signal_all
from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.client import Client

FAULTS = ("power off", "cut off")
WORKER = 3
TOKEN = "of-the-benchmark"
LIMIT_S = 120.0

COUNT = """
import os, time
count = global_.get("count", 0, "replicated") + 1
with open(env.get("TICKS") + ".begun", "a") as file:
    print(os.getpid(), count, time.monotonic(), file=file)
await global_.set("count", count, "replicated")
with open(env.get("TICKS"), "a") as file:
    print(os.getpid(), count, time.monotonic(), file=file)
"""

T = TypeVar("T")


def rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Losing the leading server.

    Three servers and a worker run in network namespaces, and the leader's machine loses its power
    or its network. Two flows commit counts, one on the leader's own worker and one elsewhere. A
    lost count or a flow that runs twice fails the run.
    """
    if not is_possible():
        print("mesh-takeover needs root, unshare, nft and etcd; it is left out")
        return
    for fault in FAULTS[: 1 if quick else None]:
        (figures,) = results_of(apart("mesh.takeover", fault))
        yield Row(f"leader {fault}: another server accepts changes", "s", figures["leads_s"])
        yield Row(f"leader {fault}: downtime of its flow", "s", figures["own"]["still_s"])
        yield Row(f"leader {fault}: downtime of another flow", "s", figures["far"]["still_s"])
        for what in ("twice", "lost"):
            name = {"twice": "messages while it ran twice", "lost": "committed counts lost"}[what]
            count = figures["own"][what] + figures["far"][what]
            yield fault_count(f"leader {fault}: {name}", "messages", count)


class Site:
    """Three servers and a worker, each with a folder and a state of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.machines = Machines(4, folder)
        self.clients = [Client(f"http://127.0.0.1:{self._port(m) + 1}/", TOKEN) for m in range(3)]

    def start(self, machine: int, *arguments: str) -> None:
        """Start a command of VGD that keeps running."""
        self.machines.start(machine, (*VGD, *arguments), **self._surroundings(machine))

    def run(self, machine: int, *arguments: str) -> str:
        """Run a command of VGD, and return what it printed."""
        done = subprocess.run(
            (*VGD, *arguments), capture_output=True, text=True, **self._surroundings(machine)
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def begin(self) -> None:
        """Start one server with a flow, let two join, then a worker with another flow."""
        self.run(0, "ca", "init")
        self.start(0, "serve")
        eventually(self.clients[0].servers)
        self.deploy("own", {})
        for machine in (1, 2):
            self.start(machine, *self.run(0, "servers", "token").split()[1:])
        eventually(lambda: self.well_servers(0) == 3)
        joining = self.run(1, "ca", "token", "edge").split()[1:]  # of a follower
        self.start(WORKER, *joining, "--host", host_of(WORKER), "--label", "site=far")
        self.deploy("far", {"labels": {"site": "far"}})

    def well_servers(self, machine: int) -> int:
        """Return how many servers have the state and a vote, as one of them sees it."""
        servers = self.clients[machine].servers()["servers"]
        return sum(s["applied"] >= 0 and not s["problem"] and s["role"] != "away" for s in servers)

    def deploy(self, name: str, placement: dict[str, Any]) -> None:
        """Deploy a flow that counts five times a second, and wait until it does."""
        flow = vgd.Flow(name)
        flow.state("replicated")
        counter = flow.add("function", language="python", func=COUNT)
        flow.connect(flow.add("inject", repeat="0.2"), counter)
        placement = {**placement, "when_alone": "once"}
        ticks = {"TICKS": str(self.folder / name)}
        self.clients[0].deploy(name, flow.entries(), placement, ticks)
        eventually(lambda: self.ticks(name))

    def ticks(self, file: str) -> list[tuple[int, int, float]]:
        """Return process id, count and time of what a flow has noted."""
        path = self.folder / file
        lines = map(str.split, path.read_text().split("\n")[:-1]) if path.exists() else ()
        return [(int(pid), int(count), float(when)) for pid, count, when in lines]

    def fail(self, fault: str) -> dict[str, Any]:
        """Let the leader's machine fail, and tell what came of it."""
        servers = self.clients[1].servers()["servers"]
        assert [s["name"] for s in servers if s["role"] == "leader"] == ["s0"], servers
        processes = self.machines.processes(0)
        self.machines.cut(0)
        failed_s = time.monotonic()
        if fault == "power off":
            signal_all(processes, signal.SIGSTOP)
        eventually(lambda: self.clients[1].set_secrets("probe", {"value": "1"}) or True)
        figures: dict[str, Any] = {"leads_s": time.monotonic() - failed_s}
        before = {name: self.ticks(name)[0][0] for name in ("own", "far")}
        eventually(lambda: self.ticks("own")[-1][0] != before["own"])
        eventually(lambda: self.ticks("far")[-1][2] > failed_s + figures["leads_s"])
        time.sleep(3)  # in which the old worker must stay still
        return figures | {name: self._verdict(name, before[name], failed_s) for name in before}

    def _verdict(self, name: str, first_pid: int, failed_s: float) -> dict[str, float]:
        committed, begun = self.ticks(name), self.ticks(f"{name}.begun")
        times = [when for *_, when in committed if when > failed_s - 1]
        moved = next((tick for tick in begun if tick[0] != first_pid), None)
        of_first = [count for pid, count, _ in committed if pid == first_pid]
        return {
            "still_s": max(later - earlier for earlier, later in itertools.pairwise(times)),
            "twice": sum(pid == first_pid and when > moved[2] for pid, _, when in begun if moved),
            "lost": max(0, max(of_first) + 1 - moved[1]) if moved else 0,
        }

    def _port(self, machine: int) -> int:
        return 1880 + 10 * machine  # the namespace is new, so every port is free

    def _surroundings(self, machine: int) -> dict[str, Any]:
        home = self.folder / f"machine-{machine}"
        (home / "flows").mkdir(parents=True, exist_ok=True)
        variables = {
            "XDG_STATE_HOME": str(home / "state"),
            "JUPYTER_RUNTIME_DIR": str(home / "runtime"),
            "VGD_LISTEN": host_of(machine),
            "VGD_HTTP_PORT": str(self._port(machine)),
            "VGD_SERVER_NAME": f"s{machine}",
            "VGD_ADMIN_TOKEN": TOKEN,
            "VGD_WORKERS": "1",
        }
        return {"cwd": home / "flows", "env": {**os.environ, **variables}}


eventually = partial(wait_until, every_s=0.05, despite=ServerError)
"""Waits for a call during which a server may refuse."""


@contextlib.contextmanager
def running_site() -> Iterator[Site]:
    """Give a site that has begun; the folder with the logs stays when something fails."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    site = Site(Path(tempfile.mkdtemp(prefix="vgd-takeover-")))
    try:
        site.begin()
        yield site
    finally:
        site.machines.close()
    shutil.rmtree(site.folder, ignore_errors=True)


if __name__ == "__main__":
    with running_site() as begun:
        time.sleep(2)  # the last process has only just started
        print(json.dumps(begun.fail(sys.argv[1])), flush=True)
