"""Exports a drawn graph as a compiled LangGraph whose steps run on the engine's event loop."""

from __future__ import annotations

import asyncio
import threading
import uuid
from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from langchain_core.runnables import RunnableLambda
from langchain_core.runnables.config import ContextThreadPoolExecutor
from langgraph.graph.state import CompiledStateGraph

from vgd_kernel.engine.execution.graph_steps import GraphSteps, Outcome
from vgd_kernel.features.ai.graph_model import find_graphs
from vgd_kernel.features.ai.graphs.drawn import Action, DrawnGraph, node_name
from vgd_kernel.model.document.expand import Expanded
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import canonical_type
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.toolkit.llm.questions import Question

if TYPE_CHECKING:
    from vgd_kernel.notebook.base_flow import BaseFlow


def export_graph(
    flow: BaseFlow, expanded: Expanded, start: str, checkpointer: Any
) -> CompiledStateGraph[Any]:
    """Return the graph of a ``langgraph`` node; steps go by their names where those are unique."""
    shape, steps = find_graphs(expanded)[start], _LiveSteps(flow, expanded, start)
    labels = {id: node_name(steps.describe(id)[1] or id) for id in shape.edges}
    counts = Counter([*labels.values(), *(id for id in labels if labels[id] != id)])
    names = {id: label if counts[label] == 1 else node_name(id) for id, label in labels.items()}
    return DrawnGraph(shape, steps, names).builder(_as_runnable).compile(checkpointer=checkpointer)


class _LiveSteps:
    """Implements `vgd_kernel.features.ai.graphs.drawn.Steps` by the live run of a flow."""

    def __init__(self, flow: BaseFlow, expanded: Expanded, start: str) -> None:
        self._flow = flow
        self._entries = expanded.nodes
        self._start = start
        self._starting = threading.Lock()
        self._steps()

    def describe(self, step: str) -> tuple[str, str]:
        entry = self._entries[step]
        return canonical_type(entry), str(entry.get("name") or "")

    def _steps(self) -> GraphSteps:
        with self._starting:
            run = (self._flow.live or self._flow.run(pins=True)).engine
        steps = run.shared_state.shared.get(self._start)
        if not isinstance(steps, GraphSteps):
            reason = next(iter(run.reasons(self._start)), "it was added after the live run started")
            raise FlowError(
                f'The graph "{self._start}" is not running: {reason}. Restart the flow.'
            )
        return steps

    async def take(self, step: str, msgs: Sequence[Message]) -> Outcome:
        for msg in msgs:
            msg.setdefault("_msgid", uuid.uuid4().hex[:16])
        return await engine_loop().join(self._steps().take(step, msgs))

    async def answer(self, question: Question, answer: Any) -> Outcome:
        return await engine_loop().join(self._steps().answer(question, answer))


def _as_runnable(action: Action) -> RunnableLambda[Any, Any]:
    """Wrap an async step, so that both ``invoke`` and ``ainvoke`` can run it."""

    async def run(state: Any) -> Any:
        return await action(state)

    def block(state: Any) -> Any:
        with ContextThreadPoolExecutor(1) as thread:  # a notebook's thread has a loop already
            return thread.submit(lambda: asyncio.run(run(state))).result()

    return RunnableLambda(block, run)
