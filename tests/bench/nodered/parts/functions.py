"""Chains of function nodes that do ordinary work, and of those that name modules."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import cycle, islice
from typing import Any

from nodered.contest import Contest, rows_of
from nodered.flow_files import Flow, read
from nodered.function_bodies import ORDINARY, WITH_MODULES
from nodered.rows import Row, row
from nodered.runtimes import Runtime

MESSAGES = 5000
"""Of a burst, and laps of one message: more than a second on Node-RED."""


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


def functions(contest: Contest) -> Iterator[Row]:
    """Each chain in a burst, and with one message in flight."""
    chains = {"function": [ordinary()], "modules": [with_modules(1), with_modules(10)]}
    for name, codes in ((name, codes) for name, each in chains.items() for codes in each):
        hops = len(codes) + 1

        def measure(runtime: Runtime, hops: int = hops) -> Mapping[str, float]:
            result = runtime.measure()
            return {"": result["n"] * hops * 1000 / max(result["ms"], 1)}

        for kind in ("burst", "lap"):
            title = f"{kind}-{name}-{len(codes)}"
            for rate in rows_of(
                title, "hops/s", contest.in_turn(title, chain(kind, codes), measure)
            ):
                yield rate
                if rate.name == "lap-modules-1":  # each lap goes to Node.js and back once
                    yield row("companion-trip", "us", 2e6 / rate.node_red, 2e6 / rate.vgd)
    yield from cpu_times(contest)


def cpu_times(contest: Contest) -> Iterator[Row]:
    """The CPU time of a message, which depends less on the machine's load."""
    flows = {
        "function-cpu-burst": chain("burst", ordinary(), 2 * MESSAGES),
        "function-cpu-lap": chain("lap", ordinary(), 2 * MESSAGES),
        "module-cpu": chain("lap", with_modules(1), 4 * MESSAGES),
    }
    for name, flow in flows.items():
        values = contest.in_turn(name, flow, cpu_per_message, in_python=False)
        yield from rows_of(name, "us", values)
