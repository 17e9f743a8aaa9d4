"""From nothing to the first message."""

from __future__ import annotations

from collections.abc import Iterator
from time import perf_counter

from figures import Row

from nodered.contest import Contest, Values, keep, rows_of
from nodered.flow_files import read
from nodered.runtimes import Runtime


def start(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Starting to serve a flows file.

    The figure is the elapsed time from starting Node-RED or `vgd serve FILE` until an HTTP request
    has gone through its flow. Node-RED's editor is disabled. The runtimes take turns, and their
    first start does not count.
    """
    contest = Contest(repetitions)
    values: Values = {}
    starters = contest.starters(read("http"))
    for number in range(1 + contest.repetitions):  # the first one warms the disk's cache
        for contestant, begin in starters.items():
            taken = _first_answer(begin())
            if number:
                keep(values.setdefault(contestant, {}), {"": taken})
    yield from rows_of("first response", "s", values)


def _first_answer(runtime: Runtime) -> float:
    try:
        runtime.until(lambda: b'"ok":true' in runtime.request("GET", "/bench?q=1"))
        return perf_counter() - runtime.began
    finally:
        runtime.stop()
