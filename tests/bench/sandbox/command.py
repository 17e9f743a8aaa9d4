"""What a confined Python node costs, and how many of the programs that overstep get through."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable

import psutil
from figures import Measure, Row, fault_count, middle_of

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
    for name, confined, run_in, share in (
        ("confined", True, "loop", 1),
        ("trusted", False, "loop", 1),
        ("trusted, in a process", False, "process", 20),
    ):
        run = await _flow(confined=confined, run_in=run_in)
        await _lap_us(run, IN_FLIGHT, IN_FLIGHT)
        many = [await _lap_us(run, messages // share, IN_FLIGHT) for _ in range(repetitions)]
        one = [await _lap_us(run, messages // share // 10, 1) for _ in range(repetitions)]
        await run.stop()
        rows.append(middle_of(f"{name}: a message, {IN_FLIGHT} in flight", "us", many))
        rows.append(middle_of(f"{name}: one at a time", "us", one))
    return rows


async def _workers() -> list[Row]:
    places = [ForkedSandboxes().open(Policy(), dict) for _ in range(WORKERS + 1)]
    starts = []
    for place in places:
        began_s = time.perf_counter()
        await place.call(len)
        starts.append((time.perf_counter() - began_s) * 1e3)
    rows = [middle_of("a new worker, to its first answer", "ms", starts[1:])]
    sizes = [place.fork.process.memory_full_info().uss / 1e6 for place in places]
    for place in places:
        await place.close()
    return [*rows, middle_of("private memory, each worker", "MB", sizes)]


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
    return middle_of("private memory, a node's worker after 100 messages", "MB", sizes)


def cost_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """The cost of the sandbox.

    A Python node adds one to the payload, and the figure is the elapsed time per message through
    the whole engine. Private memory is the unique set size, to which a node's own imports and data
    add.

    Profile: A worker's private memory is mostly pages that CPython copies because it counts
    references in them. The fork server runs a worker's start-up code in advance to keep them few.
    """
    crossings = asyncio.run(_crossings(repetitions, 6000 if quick else 50_000))
    return [*crossings, *asyncio.run(_workers()), asyncio.run(_nodes())]


def suite_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """Programs that the sandbox must stop.

    Python, JavaScript and SQL programs try to exceed their permissions, with and without
    bubblewrap. One that is not stopped and reported fails the run.
    """
    for name, bubblewrap in (("inside bubblewrap", True), ("Landlock and seccomp alone", False)):
        verdicts = asyncio.run(try_all(all_programs(), bubblewrap=bubblewrap))
        print(summary(verdicts))
        faults = sum(bool(verdict.fault) for verdict in verdicts)
        yield fault_count(f"of {len(verdicts)} programs not stopped: {name}", "", faults)


PARTS: dict[str, Measure] = {"sandbox-cost": cost_rows, "sandbox-suite": suite_rows}
"""Part to what measures it."""
