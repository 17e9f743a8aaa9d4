"""A wire with a durable log, beside the previous release, which keeps no log."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path

from figures import Measure, Row, beside
from releases import PREVIOUS, unpack

from wires.command import ask, joined, worker

# A full run fails at these limits.
MOST_US_PER_MESSAGE = 6.67  # 150,000 messages a second
MOST_GROWTH_MB = 10
MOST_LOCAL_CPU_RATIO = 1.1


def crossing_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A wire with a durable log.

    Each sample sends 300,000 messages of 200 bytes between two local processes, with the logs in
    the temporary folder. The peer is an earlier release that keeps no log. The row for a single
    worker compares the fastest rounds of a flow without such a wire.
    """
    count = 5000 if quick else 300_000
    with tempfile.TemporaryDirectory() as folder:
        previous = unpack(PREVIOUS, Path(folder))
        limits = dict.fromkeys(_throughput(previous, repetitions, count), MOST_US_PER_MESSAGE)
        limits[_memory(10_000 if quick else 1_000_000)] = MOST_GROWTH_MB
        limits[_without_crossing(previous, repetitions, count // 15)] = MOST_LOCAL_CPU_RATIO
    for row, limit in limits.items():
        yield row if quick else row.limited_to(limit)


def _throughput(previous: str, repetitions: int, count: int) -> Iterator[Row]:
    with joined() as now, joined(previous) as before:
        for pair in (now, before):
            pair.send(200, count // 10)
        rounds = [[p.measure(200, count) for p in (now, before)] for _ in range(repetitions)]
    for what, key in (("elapsed time", "seconds"), ("the sender's CPU time", "cpu_s")):
        ours = [new[key] / count * 1e6 for new, _ in rounds]
        theirs = [old[key] / count * 1e6 for _, old in rounds]
        yield beside(f"{what} per message", "us", ours, f"Release {PREVIOUS}", theirs)


def _memory(count: int) -> Row:
    with worker("wait") as sender:
        before = ask(sender, f"200 {count // 4} 0")
        after = ask(sender, f"200 {count} 0")
    assert after["waiting"] == count + count // 4, after
    growth_mb = (after["memory_bytes"] - before["memory_bytes"]) / 1e6
    return Row("memory growth per million queued messages", "MB", growth_mb)


def _without_crossing(previous: str, repetitions: int, count: int) -> Row:
    with worker("local") as now, worker("local", path=previous) as before:
        rounds = [
            [ask(process, f"200 {count} 0")["cpu_s"] for process in (now, before)]
            for _ in range(10 * repetitions)
        ]
    best_now, best_before = map(min, zip(*rounds, strict=True))
    return Row(
        f"a single worker: CPU, relative to {PREVIOUS}",
        "times",
        best_now / best_before,
        len(rounds),
    )


PARTS: dict[str, Measure] = {"crossing": crossing_rows}
