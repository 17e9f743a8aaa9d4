"""Node types of a notebook run elsewhere as nodes with code."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Iterator
from typing import Any

import pytest

from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.model import Context, installed
from vgd_kernel.model.errors import FunctionCodeError
from vgd_kernel.notebook.flow import Flow

FACTOR = 10
LOCK = threading.Lock()


def scale(payload: float, factor: float = 2.0, unit: str = "m") -> str | None:
    """Scales."""
    return f"{payload * factor * FACTOR:g} {unit}" if payload else None


def marked(msg: dict[str, Any], mark: str = "!") -> dict[str, Any]:
    return {**msg, "payload": f"{msg['payload']}{mark}"}


def several(payload: int) -> Iterator[int]:
    yield from range(payload)


async def later(payload: int) -> int:
    await asyncio.sleep(0)
    return payload + FACTOR


async def stream(msg: dict[str, Any]) -> AsyncIterator[dict[str, Any]]:
    for each in range(msg["payload"]):
        yield {"payload": each}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("function", "fields", "results"),
    [
        (scale, {"factor": 3, "unit": "km"}, ["60 km"]),
        (marked, {}, ["0!", "2!"]),
        (several, {}, [0, 1]),
        (later, {}, [10, 12]),
        (stream, {}, [0, 1]),
    ],
)
def test_a_node_of_a_notebook_does_the_same_where_its_type_is_unknown(
    function: Any, fields: dict[str, Any], results: list[Any]
) -> None:
    flow = Flow("own")
    flow.add(flow.node(function), id="node", **fields) >> flow.add("debug", name="out")
    elsewhere = Flow("own", portable(flow, flow.registry), registry=installed().copy())
    assert elsewhere["node"].entry["type"] == "python"
    for each in (flow, elsewhere):
        with each.run(strict=True) as run:
            for payload in (0, 2):
                run.send("node", payload)
            run.wait()
            assert run.values("out") == results


def test_what_cannot_leave_the_notebook_is_named_and_left_out() -> None:
    def locked(payload: int) -> int:
        with LOCK:
            return payload

    def keeping(payload: int, ctx: Context) -> int:
        return payload

    for function, reason in (
        (locked, "uses LOCK, which is a _thread.lock"),
        (keeping, "takes ctx"),
    ):
        flow = Flow()
        flow.add(flow.node(function))
        with pytest.warns(UserWarning, match=f"The function {function.__name__} {reason}"):
            assert portable(flow, flow.registry) == flow.canonical()
        with pytest.raises(FunctionCodeError, match=reason):
            portable(flow, flow.registry, strict=True)
