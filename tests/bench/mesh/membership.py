"""How soon members know of each other, of a death and of a hang: real processes on loopback."""

from __future__ import annotations

import contextlib
import json
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from figures import Row, worst_of
from waiting import wait_until

from vgd_kernel.services.security.authority import Authority

MEMBER = Path(__file__).with_name("member.py")


class Child:
    """A process of `member`, and the last that it has said of everything."""

    def __init__(self, stack: contextlib.ExitStack, *arguments: object) -> None:
        command = (sys.executable, "-P", str(MEMBER), *map(str, arguments))
        self.process = subprocess.Popen(command, stdin=-1, stdout=-1, text=True)
        self.says: dict[str, Any] = {}
        self.lines: list[dict[str, Any]] = []
        reader = threading.Thread(target=self._read)
        reader.start()
        stack.enter_context(self.process)
        stack.callback(reader.join)
        stack.callback(self.process.kill)

    def _read(self) -> None:
        for line in self.process.stdout:
            if line.endswith("\n"):
                self.lines.append(json.loads(line))
                self.says = self.says | self.lines[-1]

    def go(self) -> None:
        print(file=self.process.stdin, flush=True)


def known_after(began_s: float, children: list[Child], others: int) -> float:
    """Wait until each knows so many others; return how long the last one took, in ms."""
    wait_until(lambda: all(len(child.says.get("knows", ())) == others for child in children))
    return (max(child.says["time"] for child in children) - began_s) * 1000


def five(*, mdns: bool) -> tuple[float, float, float]:
    """Return ms until all know a newcomer and it them, until all detect a hang, and a crash."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        authority = Authority.create(Path(folder, "authority"))
        children: list[Child] = []
        for number in range(5):
            identity = authority.issue(f"m{number}", "worker", Path(folder, str(number)))
            way = ["mdns"] if mdns else [first.says["address"] for first in children[:1]]
            children.append(Child(stack, "whole", identity.folder, *way))
            wait_until(lambda: children[-1].says)
            began_s = time.time()
            children[-1].go()
            wait_until(lambda: "address" in children[-1].says)
            discovery_ms = known_after(began_s, children, number) if number else 0.0
        *rest, last = children
        felt_ms = []
        for fault in (signal.SIGSTOP, signal.SIGKILL):
            time.sleep(2.0)  # the gossip is calm
            began_s = time.time()
            last.process.send_signal(fault)
            felt_ms.append(known_after(began_s, rest, 3))
            if fault == signal.SIGSTOP:
                last.process.send_signal(signal.SIGCONT)
                known_after(began_s, children, 4)
        return discovery_ms, *felt_ms


def five_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Membership of five processes.

    Five members run on the loopback interface. The figures are 95th percentiles of the time until
    all know of a new, frozen or killed member.
    """
    rounds = 1 if quick else repetitions
    by_mdns, by_address = ([five(mdns=mdns) for _ in range(rounds)] for mdns in (True, False))
    for way, times in (("mDNS", by_mdns), ("a bootstrap address", by_address)):
        yield worst_of(
            f"5 members: all discover a new member by {way}", "ms", [t[0] for t in times]
        )
    for index, fault in ((1, "hang"), (2, "crash")):
        times = [each[index] for each in by_mdns + by_address]
        yield worst_of(f"5 members: all detect a {fault}", "ms", times)


def many_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Membership of 500.

    Five local processes hold 500 members of the gossip protocol, at the pace `large`. After a quiet
    minute, one more member joins and is killed.
    """
    count, calm_s = (100, 5) if quick else (500, 60)
    share = count // 5
    with contextlib.ExitStack() as stack:
        children = [Child(stack, "gossip", 0, share, "large")]
        wait_until(lambda: children[0].says)
        seed = children[0].says["address"]
        for first in range(share, count, share):
            wait_until(lambda: "least" in children[-1].says)
            children.append(Child(stack, "gossip", first, share, "large", seed))
        wait_until(
            lambda: all(child.says.get("least") == count for child in children), within_s=240
        )
        time.sleep(calm_s)
        victim = Child(stack, "gossip", count, 1, "large", seed)
        wait_until(lambda: victim.says)
        wait_until(lambda: all(child.says["least"] > count for child in children))
        yield Row(
            f"{count} members: all discover a new member",
            "s",
            time.time() - victim.lines[0]["time"],
        )
        began_s, id = time.time(), f"{count:024}"
        victim.process.kill()
        wait_until(lambda: all(child.says["deaths"].get(id, 0) >= share for child in children))
        yield Row(f"{count} members: all detect a crash", "s", time.time() - began_s)
        wrongly = {name for child in children for name in child.says["deaths"]} - {id}
        yield Row(
            f"{count} members: false failure reports, joining and {calm_s} s", "", len(wrongly)
        )
