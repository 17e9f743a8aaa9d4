"""What function nodes do with messages, in a form that can be compared."""

from __future__ import annotations

import asyncio
import copy
from dataclasses import replace
from typing import Any

from vgd_kernel.engine import Run, RunOptions
from vgd_kernel.model import clone
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.nodes.function.function import Function
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.testing import NodeOutcome, run_node


def outcome(body: str, msgs: list[dict[str, Any]], initialize: str = "") -> NodeOutcome:
    """Return what a JavaScript body does with messages, which stay as they are.

    The messages are copies of when they came out; the last event is what the contexts hold then.
    """
    runs: list[Run] = []
    seen: list[list[dict[str, Any]]] = [[], [], []]

    def prepare(run: Run) -> None:
        runs.append(run)
        for port, arrived in enumerate(seen):
            run.tap(f"out{port}", lambda msg, arrived=arrived: arrived.append(clone(msg)))

    options = RunOptions(services={JavaScriptFactory: MiniRacerFactory()}, prepare=prepare)
    node = Function(id="node", func=body, outputs=3, initialize=initialize)
    found = asyncio.run(run_node(node, copy.deepcopy(msgs), options=options))
    contexts: Any = runs[0].contexts.snapshot()["contexts"]
    return replace(found, outputs=seen, events=[*found.events, contexts])


def told(found: NodeOutcome) -> str:
    """Return what can be seen of an outcome, the order of keys included."""
    seen = [[list(msg.items()) for msg in port] for port in found.outputs]
    return repr((seen, found.errors, found.events))


__all__ = ("outcome", "told")
