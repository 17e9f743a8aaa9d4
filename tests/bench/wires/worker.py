"""One of two worker processes that are joined by a wire.

    python worker.py receive            prints "ADDRESS KEY"; reads orders, answers in JSON
    python worker.py send ADDRESS KEY   reads orders "SIZE COUNT RATE", answers in JSON
    python worker.py wait               the same, but the receiver is away
    python worker.py local              the same for a flow that has no crossing

Both run a flow: messages pass a node, cross, and pass another one. The script also runs on the
previous release, except for ``wait``.
"""

from __future__ import annotations

import asyncio
import json
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from time import perf_counter, perf_counter_ns, process_time
from typing import Any

import psutil
import zmq

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.services.security.curve import CurveKeys

try:
    from vgd_kernel.features.deployments.partitions import Crossing
    from vgd_kernel.features.deployments.wires import Exchange, Peer, RunWires
    from vgd_kernel.toolkit.distribution.wires import Wires
except ModuleNotFoundError:  # the release without a log, which the benchmark compares with
    from vgd_kernel.model.partitions import Crossing
    from vgd_kernel.model.wires import Wires
    from vgd_kernel.services.wires import Exchange, Peer, RunWires

BURST = 500
"""Messages that a source sends at once."""

CROSSING = Crossing("w", "a", 0, "here", "there", ("b",))
TAB = {"id": "t", "type": "tab"}
SENDING = [
    TAB,
    {"id": "a", "type": "junction", "z": "t", "wires": [["w"]]},
    {"id": "w", "type": "wire out", "z": "t", "wires": []},
]
RECEIVING = [
    TAB,
    {"id": "b", "type": "junction", "z": "t", "wires": [["c"]]},
    {"id": "c", "type": "junction", "z": "t", "wires": [[]]},
]
LOCAL = [
    TAB,
    {"id": "a", "type": "junction", "z": "t", "wires": [["n0"]]},
    *(
        {
            "id": f"n{at}",
            "type": "change",
            "z": "t",
            "rules": [{"t": "delete", "p": "x", "pt": "msg"}],
            "wires": [[f"n{at + 1}"] if at < 9 else []],
        }
        for at in range(10)
    ),
]
FOLDER = tempfile.TemporaryDirectory(prefix="vgd-wires-")


async def run_part(
    entries: list[dict[str, Any]], peers: list[Peer]
) -> tuple[Run, RunWires, Exchange]:
    """Start one end."""
    keys = CurveKeys(*zmq.curve_keypair())
    exchange = Exchange(keys, "127.0.0.1", lambda key: "bench", Path(FOLDER.name))
    wires = RunWires(exchange, "bench", epoch=1)
    wires.route_to(CROSSING, peers)
    options = RunOptions(services={Wires: wires}, prepare=wires.prepare)
    run = await start(FlowDocument(entries), installed(), options)
    assert not run.problems, run.problems
    return run, wires, exchange


async def receive() -> None:
    """Take messages; ``watch`` begins to note latencies, ``rest`` ends it and prints them."""
    run, wires, exchange = await run_part(RECEIVING, [])
    taken: list[float] = []

    def arrive(msg: dict[str, Any]) -> None:
        taken.append((perf_counter_ns() - msg["sent"]) / 1000)

    wires.take(CROSSING)
    print(exchange.address, exchange.public_key.decode(), flush=True)
    rest: Callable[[], None] | None = None
    while await asyncio.to_thread(sys.stdin.readline):
        if rest is None:
            rest = run.tap("c", arrive)
        else:
            rest()
            rest = None
        print(json.dumps(taken), flush=True)
        taken.clear()
    await stop(run, wires, exchange)


async def send(mode: str, address: str = "", key: str = "") -> None:
    """Send what each line of the input orders."""
    peers = [Peer(address, key.encode())] if address else []
    run, wires, exchange = await run_part(LOCAL if mode == "local" else SENDING, peers)
    while line := await asyncio.to_thread(sys.stdin.readline):
        size, count, rate = map(int, line.split())
        began, began_cpu_s = perf_counter(), process_time()
        await (_at_rate(run, size, count, rate) if rate else _at_once(run, size, count))
        while run.queued:
            await asyncio.sleep(0)
        for wire in wires.all():
            done = asyncio.Event()
            if (wire.when_safe if mode == "wait" else wire.when_settled)(done.set):
                await done.wait()
        answer = {"seconds": perf_counter() - began, "cpu_s": process_time() - began_cpu_s}
        if mode == "wait":
            answer["memory_bytes"] = psutil.Process().memory_info().rss
            answer["waiting"] = wires.all()[0].lanes[0].outlet.count
        print(json.dumps(answer), flush=True)
    await stop(run, wires, exchange)


async def stop(run: Run, wires: RunWires, exchange: Exchange) -> None:
    """End in order."""
    await run.stop()
    wires.close()
    await exchange.close()


async def _at_once(run: Run, size: int, count: int) -> None:
    """Send as fast as the flow takes them."""
    payload = b"x" * size if size > 1000 else "x" * (size - 40)
    for begin in range(0, count, BURST):
        await run.room("a")
        ids = range(begin, min(begin + BURST, count))
        msgs = [{"_msgid": f"{id:016x}", "topic": "bench", "payload": payload} for id in ids]
        run.send_all("a", msgs)
        await asyncio.sleep(0)


async def _at_rate(run: Run, size: int, count: int, rate: int) -> None:
    """Send one by one whatever is due, about every millisecond."""
    payload = "x" * (size - 40)
    began = perf_counter()
    for number in range(count):
        while perf_counter() < began + number / rate:
            await asyncio.sleep(0.0005)
        run.send("a", {"topic": "bench", "payload": payload, "sent": perf_counter_ns()})


if __name__ == "__main__":
    with FOLDER:
        asyncio.run(receive() if sys.argv[1] == "receive" else send(*sys.argv[1:]))
