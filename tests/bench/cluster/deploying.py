"""How long it takes until many new deployments run."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from time import perf_counter
from typing import Any

from figures import Row, middle_of
from waiting import until

from cluster.platform import own_cluster

WORKERS = 2
FLOWS = (100, 1000)


def deploying_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Deploying many flows at once.

    The deployment service gets all flows at once, without the REST API, and the clock stops when
    all of them run. Their functions are in Python.
    """
    for count in FLOWS:
        wanted = count // 10 if quick else count
        taken = [asyncio.run(_deploy(wanted)) for _ in range(repetitions)]
        yield middle_of(f"deploy {wanted:,} flows on {WORKERS} workers", "s", taken)


async def _deploy(count: int) -> float:
    """Return the seconds until all run."""
    async with own_cluster(WORKERS) as service:
        names = [f"flow-{number}" for number in range(count)]
        began = perf_counter()
        await asyncio.gather(*(service.put(name, _flow(name)) for name in names))
        left = set(names)

        def all_run() -> bool:
            left.difference_update(
                [name for name in left if service.describe(name)["state"] == "running"]
            )
            return not left

        await until(all_run, within_s=150)
        return perf_counter() - began


def _flow(name: str) -> list[dict[str, Any]]:
    """Return a tab that reads, tests, computes and shows."""
    bodies: list[dict[str, Any]] = [
        {"type": "inject", "repeat": "60", "props": [{"p": "payload"}], "payloadType": "date"},
        {"type": "change", "rules": [{"t": "set", "p": "unit", "pt": "msg", "to": "s"}]},
        {"type": "switch", "property": "payload", "rules": [{"t": "nnull"}]},
        {"type": "function", "language": "python", "func": "msg['payload'] /= 1000\nreturn msg"},
        {"type": "debug", "active": True},
    ]
    wires = [*([[f"{name}.{number}"]] for number in range(1, len(bodies))), []]
    return [
        {"id": name, "type": "tab", "label": name},
        *(
            {"id": f"{name}.{number}", "z": name, "wires": wires[number], **body}
            for number, body in enumerate(bodies)
        ),
    ]
