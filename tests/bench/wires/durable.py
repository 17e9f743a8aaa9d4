"""The goals of the durable crossing, beside the previous release, which keeps no log."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path

from goals import NO_GOAL, Measure, Row, middle_of, single
from releases import PREVIOUS, unpack

from wires.command import ask, joined, worker

ABOUT = "Messages of 200 bytes; the logs are in the temporary folder. On {machine[cpu]}."

LEAST_RATE = 150_000
"""Messages a second over with a durable log."""


def crossing_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Measure throughput, the memory of a backlog, and a flow that has no crossing."""
    count = 5000 if quick else 300_000
    with tempfile.TemporaryDirectory() as folder:
        previous = unpack(PREVIOUS, Path(folder))
        yield from _throughput(previous, repetitions, count)
        yield _memory(10_000 if quick else 1_000_000)
        yield _without_crossing(previous, repetitions, count // 15)


def _throughput(previous: str, repetitions: int, count: int) -> Iterator[Row]:
    with joined() as now, joined(previous) as before:
        for pair in (now, before):
            pair.send(200, count // 10)
        rounds = [[p.measure(200, count) for p in (now, before)] for _ in range(repetitions)]
    for index, (name, goal) in enumerate(
        [
            ("with a durable log", round(1e6 / LEAST_RATE, 2)),
            (f"without a log, release {PREVIOUS}", NO_GOAL),
        ]
    ):
        for what, key in (("time", "seconds"), ("the sender's CPU", "cpu_s")):
            values = [each[index][key] / count * 1e6 for each in rounds]
            yield middle_of(f"{name}: {what} per message", "us", goal, values)


def _memory(count: int) -> Row:
    with worker("wait") as sender:
        before = ask(sender, f"200 {count // 4} 0")
        after = ask(sender, f"200 {count} 0")
    assert after["waiting"] == count + count // 4, after
    growth_mb = (after["memory_bytes"] - before["memory_bytes"]) / 1e6
    return single("memory growth per million queued messages", "MB", 10, growth_mb)


def _without_crossing(previous: str, repetitions: int, count: int) -> Row:
    with worker("local") as now, worker("local", path=previous) as before:
        rounds = [
            [ask(process, f"200 {count} 0")["cpu_s"] for process in (now, before)]
            for _ in range(10 * repetitions)
        ]
    best_now, best_before = map(min, zip(*rounds, strict=True))
    return middle_of(
        f"a single worker: CPU, relative to {PREVIOUS}", "x", 1.1, [best_now / best_before]
    )


PARTS: dict[str, Measure] = {"crossing": crossing_rows}
