"""What a confined Python node costs, and how many of the programs that overstep get through."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable

import psutil
from goals import NO_GOAL, Measure, Row, middle_of, single

from sandbox.suite import all_programs, summary, try_all
from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import FlowDocument, Message, installed
from vgd_kernel.services.confinement.service import ForkedSandboxes
from vgd_kernel.toolkit.security.confinement import Policy

CODE = "msg['payload'] += 1\nreturn msg"
IN_FLIGHT = 256
WORKERS = 20


async def _flow(*, confined: bool, run_in: str = "loop") -> Run:
    entries = [
        {"id": "t", "type": "tab"},
        {"id": "code", "type": "python", "z": "t", "code": CODE, "run_in": run_in,
         "wires": [["end"]]},
        {"id": "end", "type": "junction", "z": "t"},
    ]  # fmt: skip
    options = RunOptions(services={**runtime_services(), Policy: Policy(confined=confined)})
    return await start(FlowDocument(entries), installed(), options)


async def _lap_us(run: Run, messages: int, in_flight: int) -> float:
    """Return the time for each message, when each that arrives sets off another."""
    ended, unsent, missing = asyncio.Event(), messages - in_flight, messages

    def arrived(msg: Message) -> None:
        nonlocal unsent, missing
        missing -= 1
        if unsent > 0:
            unsent -= 1
            run.send("code", {"topic": "plant/7", "payload": 0})
        elif not missing:
            ended.set()

    untap = run.tap("end", arrived)
    began_s = time.perf_counter()
    for _ in range(in_flight):
        run.send("code", {"topic": "plant/7", "payload": 0})
    await ended.wait()
    untap()
    return (time.perf_counter() - began_s) / messages * 1e6


async def _crossings(repetitions: int, messages: int) -> list[Row]:
    rows = []
    for name, confined, run_in, share, goals in (
        ("confined", True, "loop", 1, (20, 50)),
        ("trusted", False, "loop", 1, (NO_GOAL, NO_GOAL)),
        ("trusted, in a process", False, "process", 20, (NO_GOAL, NO_GOAL)),
    ):
        run = await _flow(confined=confined, run_in=run_in)
        await _lap_us(run, IN_FLIGHT, IN_FLIGHT)
        many = [await _lap_us(run, messages // share, IN_FLIGHT) for _ in range(repetitions)]
        one = [await _lap_us(run, messages // share // 10, 1) for _ in range(repetitions)]
        await run.stop()
        rows.append(middle_of(f"{name}: a message, {IN_FLIGHT} in flight", "us", goals[0], many))
        rows.append(middle_of(f"{name}: one at a time", "us", goals[1], one))
    return rows


async def _workers() -> list[Row]:
    places = [ForkedSandboxes().open(Policy(), dict) for _ in range(WORKERS + 1)]
    starts = []
    for place in places:
        began_s = time.perf_counter()
        await place.call(len)
        starts.append((time.perf_counter() - began_s) * 1e3)
    rows = [middle_of("a new worker, to its first answer", "ms", 10, starts[1:])]
    sizes = [place.fork.process.memory_full_info().uss / 1e6 for place in places]
    for place in places:
        await place.close()
    return [*rows, middle_of("private memory, each worker", "MB", 2, sizes)]


async def _nodes() -> Row:
    """Return the memory of workers that have loaded a node's code and handled messages."""
    ids = [f"code{number}" for number in range(WORKERS)]
    entries = [{"id": id, "type": "python", "z": "t", "code": CODE, "wires": [[]]} for id in ids]
    options = RunOptions(services={**runtime_services(), Policy: Policy(confined=True)})
    run = await start(FlowDocument([{"id": "t", "type": "tab"}, *entries]), installed(), options)
    for id in ids * 100:
        run.send(id, {"topic": "plant/7", "payload": 0})
        await run.idle()
    workers = [each for each in psutil.Process().children(recursive=True) if not each.children()]
    sizes = [each.memory_full_info().uss / 1e6 for each in workers]
    await run.stop()
    return middle_of("private memory, a node's worker after 100 messages", "MB", 2, sizes)


def cost_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """Return the rows of a trivial Python node, and of new workers."""
    crossings = asyncio.run(_crossings(repetitions, 6000 if quick else 50_000))
    return [*crossings, *asyncio.run(_workers()), asyncio.run(_nodes())]


def suite_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """Return how many programs were not stopped and named, with bubblewrap and without."""
    for name, bubblewrap in (("inside bubblewrap", True), ("Landlock and seccomp alone", False)):
        verdicts = asyncio.run(try_all(all_programs(), bubblewrap=bubblewrap))
        print(summary(verdicts))
        faults = sum(bool(verdict.fault) for verdict in verdicts)
        yield single(f"of {len(verdicts)} programs not stopped: {name}", "", 1, faults)


PARTS: dict[str, Measure] = {"sandbox-cost": cost_rows, "sandbox-suite": suite_rows}
"""Part to what measures it."""

ABOUT = (
    "Medians on {machine[cpu]}, {machine[cores]} cores, through the whole engine; 20 us are 50,000 "
    "messages a second. Peers, as bare calls without an engine, measured once on this kind of "
    "machine (start, memory, one call): RestrictedPython 9 0.3 ms, none, 0.5 us, with no limit on "
    "time or memory; a plain subprocess 80 ms, 16 MB, 9 us, unconfined; pydantic-monty 1.4 11 ms, "
    "20 MB, 54 us, without pandas; Pyodide in Node.js 2.4 s, 164 MB, 12 us, with an open network."
)
