"""The memory of a worker whose deployed flow has embedded, stored and searched texts."""

from __future__ import annotations

import asyncio
import tempfile
from pathlib import Path

import psutil
from cluster.platform import own_cluster
from waiting import until

REST_S = 2.0
SENTENCE = "Pump {} is serviced every 2000 hours, and its seals are changed when they drip. "


async def idle_mb(texts: int) -> int:
    """Return the resident megabytes after so many passages of 800 characters."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        file, done = str(Path(folder, "vectors.db")), Path(folder, "done")
        bodies = [
            {"type": "embed"},
            {"type": "vector store", "file": file},
            {"type": "template", "template": "When is a pump serviced?"},
            {"type": "retrieve", "file": file},
            {"type": "file", "filename": str(done)},
        ]
        wires = [*([[f"n{number}"]] for number in range(1, len(bodies))), []]
        flow = [
            {"id": f"n{n}", "z": "tab", "wires": wires[n], **body} for n, body in enumerate(bodies)
        ]
        async with own_cluster(1) as service:
            await service.put("edge", [{"id": "tab", "type": "tab"}, *flow])
            await until(lambda: service.describe("edge")["state"] == "running")
            passages = [SENTENCE.format(number) * 10 for number in range(texts)]
            await service.send("edge", "n0", {"payload": passages})
            await until(done.exists, within_s=300)
            await asyncio.sleep(REST_S)
            (worker,) = service.workers()["workers"]
            return round(psutil.Process(worker["pid"]).memory_info().rss / 1e6)
