"""Two worker processes, one encrypted wire: messages a second with acknowledgement, and latency."""

from __future__ import annotations

import json
import os
import statistics
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from engine.flows import scale_of
from figures import Measure, Row, middle_of

SIZES = (("200-B", 200, 1), ("64-KiB", 65_536, 40))
"""Name, bytes, and by how much fewer messages are sent."""

RATE = 10_000
"""Messages a second while the latency is measured, one by one."""


class Pair:
    """The two processes."""

    def __init__(self, receiver: subprocess.Popen[str], sender: subprocess.Popen[str]) -> None:
        """Take them as `joined` made them."""
        self._receiver = receiver
        self._sender = sender

    def send(self, size: int, count: int, rate: int = 0) -> float:
        """Return the seconds until all messages were acknowledged; ``rate`` 0: at once."""
        seconds: float = ask(self._sender, f"{size} {count} {rate}")["seconds"]
        return seconds

    def measure(self, size: int, count: int) -> dict[str, float]:
        """Send at once; return ``seconds`` and the sender's ``cpu_s``."""
        return dict(ask(self._sender, f"{size} {count} 0"))

    def latencies(self, count: int) -> list[float]:
        """Return microseconds from the first node to the last one."""
        ask(self._receiver, "watch")
        self.send(200, count, RATE)
        taken: list[float] = ask(self._receiver, "rest")
        return taken


@contextmanager
def joined(path: str = "") -> Iterator[Pair]:
    """Start two processes that are joined by a wire; ``path`` has another release."""
    with worker("receive", path=path) as receiver:
        assert receiver.stdout is not None
        with worker("send", *receiver.stdout.readline().split(), path=path) as sender:
            yield Pair(receiver, sender)


def worker(*arguments: str, path: str = "") -> subprocess.Popen[str]:
    """Start ``worker.py``, with a ``PYTHONPATH`` if one is given."""
    env = {**os.environ, "PYTHONPATH": path} if path else None
    command = [sys.executable, str(Path(__file__).with_name("worker.py")), *arguments]
    return subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env
    )


def ask(process: subprocess.Popen[str], line: str) -> Any:
    """Give a worker an order, and return its answer."""
    assert process.stdin is not None
    assert process.stdout is not None
    process.stdin.write(f"{line}\n")
    process.stdin.flush()
    return json.loads(process.stdout.readline())


def wire_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A wire between workers.

    Two local processes are joined by one encrypted wire. Throughput counts acknowledged messages,
    and latency is measured at 10,000 messages a second.
    """
    scale = scale_of(quick=quick)
    with joined() as pair:
        for name, size, fewer in SIZES:
            count = scale // fewer
            pair.send(size, count // 10)
            rates = [count / pair.send(size, count) for _ in range(repetitions)]
            yield middle_of(f"wire-{name}", "messages/s", rates)
        taken = [pair.latencies(scale // 25) for _ in range(repetitions)]
        for percent in (50, 99):
            cuts = [statistics.quantiles(each, n=100)[percent - 1] for each in taken]
            yield middle_of(f"wire-latency-p{percent}", "us", cuts)


PARTS: dict[str, Measure] = {"wires": wire_rows}
