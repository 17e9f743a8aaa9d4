"""Many small flows: how long a deploy takes, what a tab weighs, what one change costs."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from statistics import median

from figures import Row

from nodered.contest import Contest, Values, keep, rows_of
from nodered.flow_files import Worker, with_change
from nodered.flow_files import tabs as make_tabs
from nodered.runtimes import Runtime

SIZES: tuple[tuple[Worker, tuple[int, ...]], ...] = (
    ("function", (100, 1000, 5000)),
    ("template", (100, 1000)),
)
"""Kind of the fourth node to the numbers of tabs."""

SETTLE_S = 3.0
"""After the start, until the memory is read; both have swept by then."""

HEAP_MIB = 12_000
"""Node.js's limit, so that 25,000 nodes do not run into it."""


def tabs(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Deploying many tabs.

    Each tab has five nodes, and each sample uses a new process. Memory is the resident size three
    seconds after the start, minus that with one tab, for each further tab. A deploy is timed until
    the flows have started. Even for one changed node, it parses and writes the whole flows file.
    """
    contest = Contest(repetitions)
    for worker, sizes in SIZES:
        alone = _measured(contest, 1, worker, deploys=False)
        for count in sizes[:1] if quick else sizes:
            values = _measured(contest, count, worker, deploys=True)
            for contestant, found in values.items():
                base = median(alone[contestant]["memory"])
                found["memory"] = [
                    max(each - base, 0.001) * 1024 / (count - 1) for each in found["memory"]
                ]
            for suffix, unit in (
                ("full deploy", "s"),
                ("one changed node", "s"),
                ("memory", "KiB/tab"),
            ):
                yield from rows_of(f"{count:,} tabs with a {worker}, ", unit, values, suffix)


def _measured(contest: Contest, count: int, worker: Worker, *, deploys: bool) -> Values:
    """Return the repetitions, the runtimes in turn; memory in MiB of the whole process."""
    flow = make_tabs(count, worker)
    starters = contest.starters(flow, heap_mib=HEAP_MIB)
    values: Values = {}
    for number in range(contest.repetitions):
        for contestant, begin in starters.items():
            found = _one(begin, number, deploys=deploys)
            keep(values.setdefault(contestant, {}), found)
    return values


def _one(begin: Callable[[], Runtime], number: int, *, deploys: bool) -> dict[str, float]:
    with begin() as runtime:
        time.sleep(SETTLE_S)
        found = {"memory": runtime.memory_mib()}
        if deploys:
            for suffix, kind in (("full deploy", "full"), ("one changed node", "nodes")):
                changed = with_change(runtime.flow, f"{kind}{number}")
                found[suffix] = runtime.deploy(json.dumps(changed).encode(), kind)
    return found
