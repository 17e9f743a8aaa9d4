"""Chains of function nodes that do ordinary work, and of those that name modules."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import cycle, islice
from typing import Any

from figures import Row

from nodered.contest import Contest, rows_of
from nodered.flow_files import Flow, read
from nodered.function_bodies import ORDINARY, WITH_MODULES
from nodered.parts.chains import rates
from nodered.runtimes import Runtime

MESSAGES = 5000
"""Of a burst, and laps of one message: more than a second on Node-RED."""

TRAFFIC = {"burst": "in a burst", "lap": "one message at a time"}


def chain(kind: str, codes: Sequence[Mapping[str, Any]], messages: int = MESSAGES) -> Flow:
    """Return the flow of ``burst`` or ``lap`` with these function nodes in its chain."""
    ends = [entry for entry in read(f"{kind}-change-10") if entry["type"] != "change"]
    for entry in ends:
        if "func" in entry:
            entry["func"] = re.sub(r"\d{5}", str(messages), entry["func"])
    generator = next(entry for entry in ends if entry["id"] == "gen")
    ids = [*(f"p{number}" for number in range(len(codes))), "cnt"]
    return ends + [
        generator | dict(code) | {"id": id, "wires": [[after]]}
        for code, id, after in zip(codes, ids, ids[1:], strict=False)
    ]


def cpu_per_message(runtime: Runtime) -> Mapping[str, float]:
    """Return the microseconds of CPU time that a message takes in all processes of a runtime."""
    before_s = runtime.cpu_s()
    count = runtime.measure()["n"]
    return {"": (runtime.cpu_s() - before_s) * 1e6 / count}


def ordinary() -> list[dict[str, Any]]:
    """Return the codes of ten functions that name no module."""
    return [{"func": body} for body in ORDINARY]


def with_modules(count: int) -> list[dict[str, Any]]:
    """Return the codes of so many functions that name one."""
    return [
        {"func": f"{body}\nreturn msg;", "libs": [{"var": module, "module": module}]}
        for module, body in islice(cycle(WITH_MODULES), count)
    ]


def functions(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Function nodes.

    Ten JavaScript functions create objects and dates, loop, match, sort, and use JSON and contexts
    (`nodered/function_bodies.py`). Either 5,000 messages enter the chain at once, or one message
    circles through it 5,000 times. A hop is one delivery to a node, including the counter at the
    end. Node-RED and VGD's Python engine take turns, after one round that warms them up.
    """
    contest = Contest(repetitions)
    codes = ordinary()
    for kind, name in TRAFFIC.items():
        values = rates(contest, chain(kind, codes), len(codes) + 1, on_python_engine=True)
        yield from rows_of(name, "hops/s", values)


def modules(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Functions that import a module.

    Either 5,000 messages enter a chain of such functions at once, or one message circles through it
    5,000 times. A hop is one delivery to a node, including the counter at the end. The runtimes
    take turns, after one round that warms them up. VGD runs these tabs in Node-RED's runtime, but
    compiles each function once, whereas Node-RED runs a script for each message.
    """
    contest = Contest(repetitions)
    for length in (1, 10):
        for kind, name in TRAFFIC.items():
            values = rates(contest, chain(kind, with_modules(length)), length + 1)
            yield from rows_of(f"chain of {length}, {name}", "hops/s", values)


def cpu_times(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """CPU time of function nodes.

    The figure is the CPU time of all processes for each message, over 10,000 messages through ten
    ordinary functions or 20,000 through one that imports a module. The runtimes take turns, after
    one round that warms them up.
    """
    contest = Contest(repetitions)
    flows = {
        "ten functions, in a burst": chain("burst", ordinary(), 2 * MESSAGES),
        "ten functions, one message at a time": chain("lap", ordinary(), 2 * MESSAGES),
        "one function with a module": chain("lap", with_modules(1), 4 * MESSAGES),
    }
    for name, flow in flows.items():
        values = contest.in_turn(flow, cpu_per_message, in_python=False)
        yield from rows_of(name, "us", values)
