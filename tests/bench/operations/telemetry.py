"""What tracing, metrics and alerts cost, in CPU time."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator

from figures import Measure, Row, middle_of

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.features.deployments.replicas import copy_labels
from vgd_kernel.features.monitoring.alerting.grouping import AlertGrouper
from vgd_kernel.features.monitoring.alerting.state import AlertState
from vgd_kernel.features.monitoring.rule_files import BUILTIN, read_rule_file
from vgd_kernel.model import installed
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.services.telemetry.metrics import LATENCY_BOUNDS_S
from vgd_kernel.services.telemetry.readings import run_samples, served_samples
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot, expose
from vgd_kernel.testing.clock import VirtualClock
from vgd_kernel.toolkit.telemetry.tracing import Tracing

CHAIN = 10


async def chain(length: int, options: RunOptions) -> Run:
    """Start so many change nodes in a row, and send one message through them."""
    rules = [{"t": "set", "p": "a", "pt": "msg", "to": "1", "tot": "num"}]
    ids = [f"n{number}" for number in range(length)]
    nodes = [
        {"id": id, "type": "change", "z": "t", "rules": rules, "wires": [ids[at + 1 : at + 2]]}
        for at, id in enumerate(ids)
    ]
    run = await start(FlowDocument([{"id": "t", "type": "tab"}, *nodes]), installed(), options)
    run.send("n0", {})
    await run.idle()
    return run


async def hop_us(run: Run, count: int, **properties: object) -> float:
    """Return what one hop of a burst takes."""
    msgs = [{"_msgid": str(number), **properties} for number in range(count)]
    began_s = time.thread_time()
    run.send_all("n0", msgs)
    await run.idle()
    return (time.thread_time() - began_s) / count / CHAIN * 1e6


async def tracing_rows(rounds: int) -> list[Row]:
    """Compare runs in turns; of each the fastest round counts, which nothing has disturbed."""
    clock = VirtualClock()
    plain = await chain(CHAIN, RunOptions(clock=clock))
    off = await chain(CHAIN, RunOptions(clock=clock, services={Tracing: Tracing()}))
    off.tracer.follow(1)
    await clock.advance(3600)
    on = await chain(CHAIN, RunOptions(services={Tracing: Tracing(lambda name: 1e-9)}))
    times = [[await hop_us(run, 1000) for run in (plain, off, on)] for _ in range(rounds)]
    plain_us, off_us, on_us = map(min, zip(*times, strict=True))
    traced_us = min([await hop_us(on, 200, _trace=True) for _ in range(10)])
    for run in (plain, off, on):
        await run.stop()
    return [
        Row(
            "tracing: disabled again, compared with never enabled",
            "% a hop",
            (off_us / plain_us - 1) * 100,
            rounds,
        ),
        Row("tracing: on, added to a hop not sampled", "µs", on_us - plain_us, rounds),
        Row("tracing: added to a sampled hop", "µs", traced_us - plain_us, 10),
    ]


async def metrics_row(repetitions: int) -> Row:
    """Read the meter of a large run and write the text of ``/metrics``."""
    run, times_ms = await chain(1000, RunOptions()), []
    for _ in range(repetitions):
        began_s = time.thread_time()
        expose(served_samples("plant", run))
        times_ms.append((time.thread_time() - began_s) * 1000)
    await run.stop()
    return middle_of("metrics: /metrics of 1,000 nodes", "ms", times_ms)


async def alert_rows(flows: int) -> list[Row]:
    """Evaluate the built-in rules for five minutes in which all flows are down."""
    run = await chain(1, RunOptions())
    reading = run.meter.read(LATENCY_BOUNDS_S)
    await run.stop()
    samples = []
    for name in (f"flow-{number}" for number in range(flows)):
        samples += run_samples(copy_labels(name, 1), reading)
        samples += (
            Sample(f"vgd_flow_{n}", {"flow": name}, v) for n, v in (("up", 0), ("wanted", 1))
        )
    book, announcer, times_ms, messages = AlertState(), AlertGrouper(30, 14_400), [], 0
    on_loop_ms = []
    book.use(read_rule_file(BUILTIN)[0])
    for time_s in range(0, 300, 5):
        began_s = time.thread_time()
        evaluation = book.evaluate(Snapshot(time_s, samples, 5))
        evaluated_s = time.thread_time()
        book.enter(evaluation, time_s)
        messages += announcer.due(book, time_s) is not None
        times_ms.append((time.thread_time() - began_s) * 1000)
        on_loop_ms.append((time.thread_time() - evaluated_s) * 1000)
    return [
        middle_of(f"alerts: one round for {flows} flows", "ms", times_ms[-20:]),
        middle_of("alerts: of that, on the server's loop", "ms", on_loop_ms[-20:]),
        Row(f"alerts: messages for {flows} flows down", "messages", messages),
    ]


def rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Tracing, metrics and alerts.

    All times are CPU time. Tracing compares the fastest rounds of chains of ten nodes, so a
    negative value is noise. The built-in alert rules are evaluated for five simulated minutes in
    which all flows are down.
    """
    yield from asyncio.run(tracing_rows(20 if quick else 400))
    yield asyncio.run(metrics_row(max(3, repetitions)))
    yield from asyncio.run(alert_rows(20 if quick else 500))


PARTS: dict[str, Measure] = {"operations-telemetry": rows}
