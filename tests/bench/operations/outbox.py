"""The outbox node: what a message costs, and what ``kill -9`` in the middle of sending does."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

from figures import Measure, Row, fault_count

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.features.edge.files import LocalFiles
from vgd_kernel.features.edge.model import EdgeFiles
from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.model import FlowDocument, installed

LIMIT_S = 120.0


def _flow(folder: Path, sink: dict[str, Any]) -> list[dict[str, Any]]:
    box = {"type": "outbox", "file": str(folder / "box.sqlite"), "wires": [["sink"]]}
    return [
        {"id": "tab", "type": "tab"},
        {"id": "source", "z": "tab", "type": "inject", "wires": [["box"]]},
        {"id": "box", "z": "tab", **box},
        {"id": "sink", "z": "tab", "wires": [], **sink},
    ]


async def _pass_through(folder: Path, count: int) -> None:
    flow = FlowDocument(_flow(folder, {"type": "change", "rules": []}))
    run = await start(flow, installed(), RunOptions(services={EdgeFiles: LocalFiles(folder)}))
    try:
        for number in range(count):
            run.send("box", {"topic": "plant/line-4", "payload": {"number": number, "t": 20.5}})
        assert await run.idle(LIMIT_S)
    finally:
        await run.stop()


def _killed(folder: Path, count: int, kills: int) -> list[int]:
    """Return what arrives of a backlog whose sender is killed again and again."""
    log, file = folder / "log", folder / "box.flow.json"
    with closing(Outbox(folder / "box.sqlite")) as box:
        box.put([(0.0, LocalFiles(folder).pack({"payload": it})) for it in range(count)])
    file.write_text(json.dumps(_flow(folder, {"type": "file", "filename": str(log)})), "utf-8")
    log.touch()
    for share in range(1, kills + 2):
        mark = f"\n{count * share // (kills + 1) - 1}\n"
        command = [sys.executable, "-m", "vgd_kernel.cli.main", "run", str(file)]
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as process:
            until_s = time.monotonic() + LIMIT_S
            while mark not in log.read_text("utf-8") and time.monotonic() < until_s:
                time.sleep(0.01)
            process.kill()
    return list(map(int, log.read_text("utf-8").split()))


def outbox_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The outbox.

    An *outbox* node passes on 20,000 messages, and the figure is their mean CPU time. Then a
    process that sends such a backlog is killed repeatedly. A lost or reordered message fails the
    run.
    """
    count, kills = (1000, 1) if quick else (20_000, 2 * repetitions)
    with tempfile.TemporaryDirectory() as folder:
        began_s = time.process_time()
        asyncio.run(_pass_through(Path(folder), count))
        cost_us = (time.process_time() - began_s) / count * 1e6
        yield Row("outbox: a message in, to disk and out", "us of CPU", cost_us)
    with tempfile.TemporaryDirectory() as folder:
        numbers = _killed(Path(folder), count, kills)
    firsts = list(dict.fromkeys(numbers))
    wrong = count - sum(number == at for at, number in enumerate(firsts))
    yield fault_count("outbox, killed while it sends: lost or out of order", "messages", wrong)
    repeated = (len(numbers) - len(firsts)) / kills
    yield Row("outbox, killed while it sends: repeated, each kill", "messages", repeated)


PARTS: dict[str, Measure] = {"operations-outbox": outbox_rows}
