"""What a step of a graph costs in a flow, over the same step in plain LangGraph."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TypedDict

from figures import Row, beside

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.services.contexts import FilePersister

STEPS = 10
WARM_UP = 10
CODE = 'msg["payload"] += 1\nreturn msg'


class State(TypedDict):
    """What plain LangGraph's steps hand on."""

    msg: dict[str, Any]


def graph_step_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A step of a graph.

    A flow and plain LangGraph take turns to run ten steps that each add one to a number. The figure
    is a tenth of a whole message's elapsed time. LangGraph has coroutines as nodes, which are its
    fastest kind. VGD always writes checkpoints through SQLite. LangGraph uses `AsyncSqliteSaver` on
    disk, and in memory the cheaper `InMemorySaver`.
    """
    count = 5 if quick else 40 * repetitions
    for durability, is_on_disk in itertools.product(("exit", "step"), (False, True)):
        with tempfile.TemporaryDirectory() as folder:
            pairs = asyncio.run(_pairs_s(durability, Path(folder) if is_on_disk else None, count))
        name = f"checkpoints at {durability}, {'on disk' if is_on_disk else 'in memory'}"
        our_ms = [1e3 * ours / STEPS for ours, _ in pairs]
        their_ms = [1e3 * theirs / STEPS for _, theirs in pairs]
        yield beside(name, "ms", our_ms, "LangGraph", their_ms)


def _flow(durability: str) -> FlowDocument:
    ids = [f"step{number}" for number in range(STEPS)]
    inside = {"z": "tab", "g": "group"}
    return FlowDocument(
        [
            {"id": "tab", "type": "tab"},
            {"id": "group", "type": "group", "z": "tab", "nodes": ["graph", *ids]},
            {
                "id": "graph",
                "type": "langgraph",
                "durability": durability,
                "wires": [ids[:1]],
                **inside,
            },
            *(
                {"id": id, "type": "python", "code": CODE, "wires": [[after]], **inside}
                for id, after in itertools.pairwise([*ids, "out"])
            ),
            {"id": "out", "type": "junction", "z": "tab", "wires": [[]]},
        ]
    )


def _plain(saver: Any) -> Any:
    from langgraph.graph import START, StateGraph

    async def add(state: State) -> State:
        return {"msg": {**state["msg"], "payload": state["msg"]["payload"] + 1}}

    builder = StateGraph(State).add_sequence([(f"step{number}", add) for number in range(STEPS)])
    return builder.add_edge(START, "step0").compile(checkpointer=saver)


async def _pairs_s(durability: str, folder: Path | None, count: int) -> list[tuple[float, float]]:
    """Return the seconds of a message in the flow and in plain LangGraph, so many times."""
    from langgraph.checkpoint.memory import InMemorySaver
    from langgraph.checkpoint.sqlite.aio import AsyncSqliteSaver

    async with contextlib.AsyncExitStack() as stack:
        saver, persister = InMemorySaver(), None
        if folder is not None:
            opening = AsyncSqliteSaver.from_conn_string(str(folder / "plain.sqlite"))
            saver, persister = await stack.enter_async_context(opening), FilePersister(folder)
        plain, mode = _plain(saver), "sync" if durability == "step" else "exit"
        options = RunOptions(services=runtime_services(), persister=persister)
        run = await start(_flow(durability), installed(), options)
        stack.push_async_callback(run.stop)
        results: list[int] = []
        run.tap("out", lambda msg: results.append(msg["payload"]))
        pairs = []
        for number in range(WARM_UP + count):
            began = time.perf_counter()
            run.send("graph", {"payload": 0})
            await run.idle(120)
            between = time.perf_counter()
            config = {"configurable": {"thread_id": str(number)}}
            state = await plain.ainvoke({"msg": {"payload": 0}}, config, durability=mode)
            pairs.append((between - began, time.perf_counter() - between))
            assert results.pop() == state["msg"]["payload"] == STEPS
    return pairs[WARM_UP:]
