"""Views of a stored run or message: its flow, a node's data, and a comparison with another."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.history.stored import StoredRun
from vgd_kernel.services.history.values import encode
from vgd_kernel.services.inspection.node_data import DataQuestions, NodeData
from vgd_kernel.services.inspection.questions import Questions

Json = dict[str, Any]

_LAYOUT = frozenset({
    "id", "type", "z", "g", "d", "x", "y", "w", "h", "name", "label", "wires", "outputs", "nodes",
    "in", "out", "links", "style", "disabled",
})  # fmt: skip


@dataclass(frozen=True, slots=True)
class _Loaded:
    """A source with the data of one node, which was read off the loop."""

    data: NodeData | None

    def node_data(self, node: str, /) -> NodeData | None:
        return self.data


def describe(stored: StoredRun, *, may_read_flows: bool) -> Json:
    """Return a run for the canvas; without that permission, the nodes have no settings or code."""
    described = stored.describe()
    if not may_read_flows:
        flow = [{key: entry[key] for key in entry.keys() & _LAYOUT} for entry in described["flow"]]
        described |= {"flow": flow}
    return described


async def answer(stored: StoredRun, question: str, args: Mapping[str, Any]) -> Any:
    """Handle a request of the data panel.

    Raises:
        FlowError: There is no such question, or its arguments are wrong.
    """
    data = await asyncio.to_thread(stored.node_data, str(args.get("node", "")))
    try:
        return await Questions(DataQuestions(_Loaded(data)).questions()).answer(question, args)
    except TypeError as error:
        raise FlowError(f"An argument of {question} has the wrong type: {error}.") from None


def messages(stored: StoredRun, node: str) -> Json:
    """Return the stored ``inputs`` and ``outputs`` of a node, in the format of pins. Blocks."""
    data = stored.node_data(stored.find(node)) or NodeData()
    return {
        side: [
            {
                "port": port.port,
                "sender": port.sender,
                "count": port.count,
                "messages": [
                    {
                        "msg": json.loads(encode(each.msg, float("inf"))[0]),
                        "number": each.number,
                        "omitted": each.omitted,
                    }
                    for each in port.messages
                ],
            }
            for port in ports
        ]
        for side, ports in (("inputs", data.inputs), ("outputs", data.outputs))
    }
