"""Random faults against three servers with their etcd, and a check of every acknowledged write.

A history is two faults that a seed chooses, mostly on the leader. After it, all three files must be
equal, hold each acknowledged write, and count from 1 without a gap or a repetition. The histories
of one series share their servers. ``unshare -nm python -m mesh.histories FIRST LAST`` plays one.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import random
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from figures import Row, fault_count, middle_of, worst_of
from waiting import wait_until

from mesh.machines import (
    Machines,
    apart,
    fill_disk,
    is_possible,
    mount_disk,
    results_of,
    signal_all,
)

FAULTS = (
    "kill", "kill etcd", "hang", "hang server", "hang etcd", "cut", "mute", "deaf", "disk full",
    "clock", "restart all",
)  # fmt: skip
SERIES = 4
"""Played side by side; the servers mostly wait."""

LIMIT_S = 90.0


def rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Random faults in three servers.

    Each repetition plays 20 histories of two random faults against three servers with etcd, in
    network namespaces. Afterward, all replicas must be equal and hold every acknowledged write. The
    outage after killing all three is a 95th percentile.
    """
    if not is_possible():
        print("mesh-histories needs root, unshare, nft and etcd; it is left out")
        return
    count, series = (2, 1) if quick else (20 * repetitions, SERIES)
    edges = [count * part // series for part in range(series + 1)]
    running = [apart("mesh.histories", *pair) for pair in itertools.pairwise(edges)]
    histories = [history for process in running for history in results_of(process)]
    yield from summary(histories)


def summary(histories: list[dict[str, Any]]) -> Iterator[Row]:
    """Return the rows of some histories."""
    faults = [fault for history in histories for fault in history["faults"]]
    writes = sum(history["acknowledged"] for history in histories)
    print(f"{len(histories)} histories, {len(faults)} faults, {writes:,} acknowledged writes")
    lost = max(history["lost"] for history in histories)
    yield fault_count("fault histories: acknowledged writes lost", "writes", lost)
    unequal = sum(not history["is_equal"] for history in histories)
    yield fault_count("fault histories: replicas that differ", "histories", unequal)
    of_one = [fault["gap_s"] for fault in faults if fault["kind"] != "restart all"]
    yield Row("no writes after a fault of one server, longest", "s", max(of_one, default=0))
    if of_all := [fault["gap_s"] for fault in faults if fault["kind"] == "restart all"]:
        yield worst_of("no writes after all three were killed", "s", of_all)
    yield middle_of("commit on three servers, in memory", "ms", [h["ms"] for h in histories])


class Trio:
    """Three servers, and what they have acknowledged."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.machines = Machines(3, folder)

    def begin(self) -> None:
        """Found the group."""
        for machine in range(3):
            mount_disk(self.folder / f"disk-{machine}", 320)
            if machine:
                wait_until((self.folder / f"token-{machine}").exists)
            self._start(machine)
        wait_until(lambda: len(list(self.folder.glob("voter-*"))) == 3)

    def history(self, seed: int) -> dict[str, Any]:
        """Play one, and check."""
        rng, began_s = random.Random(seed), time.monotonic()
        faults = [self._fault(rng) for _ in range(2)]
        (self.folder / "rest").touch()
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: len({self._notes(machine) for machine in range(3)}) == 1)
        writes = self._writes()
        time.sleep(0.5)  # a follower is one look behind a write that was under way
        files = [self._notes(machine) for machine in range(3)]
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: len({self._notes(machine) for machine in range(3)}) == 1)
            files = [self._notes(machine) for machine in range(3)]
        (self.folder / "rest").unlink()
        numbers = [number for _, number, _ in files[0]]
        notes = [{name: number for name, number, _ in file} for file in files]
        waits = sorted(ended - begun for *_, begun, ended in writes if begun > began_s)
        return {
            "seed": seed,
            "faults": faults,
            "acknowledged": len(waits),
            "lost": sum(any(n.get(name) != number for n in notes) for name, number, *_ in writes),
            "is_equal": len(set(files)) == 1 and numbers == list(range(1, len(numbers) + 1)),
            "ms": 1000 * waits[len(waits) // 2],
        }

    def _fault(self, rng: random.Random) -> dict[str, Any]:
        kind, hold_s = rng.choice(FAULTS), rng.uniform(0.5, 5)
        leader = int(self._next_write()[0][0])
        machine = rng.choice((leader, leader, (leader + 1) % 3, (leader + 2) % 3))
        began_s = time.monotonic()
        with self._during(kind, machine):
            time.sleep(0 if kind == "restart all" else hold_s)
        self._next_write()
        wait_until(self._all_vote)
        times = [began_s, *(ended for *_, ended in self._writes() if ended > began_s)]
        gap_s = max(later - earlier for earlier, later in itertools.pairwise(times))
        return {"kind": kind, "on_leader": machine == leader, "hold_s": hold_s, "gap_s": gap_s}

    @contextlib.contextmanager
    def _during(self, kind: str, machine: int) -> Iterator[None]:
        server, *others = self.machines.processes(machine)
        etcd = [process for process in others if process.name() == "etcd"]
        with contextlib.ExitStack() as afterwards:
            match kind:
                case "kill" | "restart all":
                    for each in (machine,) if kind == "kill" else range(3):
                        self.machines.kill(each)
                        afterwards.callback(self._start, each)
                case "kill etcd":
                    (self.folder / f"voter-{machine}").unlink()
                    signal_all(etcd, signal.SIGKILL)
                case "hang" | "hang server" | "hang etcd":
                    frozen = {"hang": [server, *etcd], "hang server": [server]}.get(kind, etcd)
                    signal_all(frozen, signal.SIGSTOP)
                    afterwards.callback(signal_all, frozen, signal.SIGCONT)
                case "cut" | "mute" | "deaf":
                    self.machines.cut(machine, mute=kind != "deaf", deaf=kind != "mute")
                    afterwards.callback(self.machines.mend)
                case "disk full":
                    afterwards.callback(fill_disk(self.folder / f"disk-{machine}").unlink)
                case "clock":
                    server.send_signal(signal.SIGUSR1)
                    afterwards.callback(server.send_signal, signal.SIGUSR1)
            yield

    def _all_vote(self) -> bool:
        """Tell whether each etcd runs again, so that the next fault is the only one."""
        return len(list(self.folder.glob("voter-*"))) == 3

    def _start(self, machine: int) -> None:
        (self.folder / f"voter-{machine}").unlink(missing_ok=True)
        command = (sys.executable, "-m", "mesh.writer", str(self.folder), str(machine))
        self.machines.start(machine, command)

    def _next_write(self) -> tuple[str, int, float, float]:
        since_s = time.monotonic()
        wait_until(lambda: any(begun > since_s for *_, begun, _ in self._writes(tail=200)))
        return self._writes(tail=200)[-1]

    def _writes(self, *, tail: int = 0) -> list[tuple[str, int, float, float]]:
        """Return name, number, begin and end of the acknowledged writes, by their ends."""
        texts = [path.read_text()[-tail:] for path in self.folder.glob("acknowledged-*")]
        lines = (line.split() for text in texts for line in text.split("\n")[bool(tail) : -1])
        writes = [(name, int(number), float(a), float(b)) for name, number, a, b in lines]
        return sorted(writes, key=lambda write: write[-1])

    def _notes(self, machine: int) -> tuple[tuple[str, int, bytes], ...]:
        path = self.folder / f"disk-{machine}" / "vgd.sqlite"
        with contextlib.closing(sqlite3.connect(path)) as connection:
            return tuple(connection.execute("SELECT * FROM note ORDER BY rowid"))


def main(first: int, last: int) -> None:
    """Print a line for each seed; the folder with the logs stays when something fails."""
    folder = Path(tempfile.mkdtemp(prefix="vgd-histories-"))
    trio = Trio(folder)
    try:
        trio.begin()
        for seed in range(first, last):
            print(json.dumps(trio.history(seed)), flush=True)
    finally:
        trio.machines.close()
    subprocess.run(("umount", "--lazy", *map(str, folder.glob("disk-*"))), check=True)
    shutil.rmtree(folder)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main(int(sys.argv[1]), int(sys.argv[2]))
