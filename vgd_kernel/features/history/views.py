"""Views of a stored run or message: its flow, a node's data, and a comparison with another."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.features.jobs.run_history.stored import StoredRun
from vgd_kernel.features.jobs.run_history.values import encode
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.inspection.node_data import DataQuestions, NodeData
from vgd_kernel.services.inspection.questions import Questions

Json = dict[str, Any]

_LAYOUT = frozenset({
    "id", "type", "z", "g", "d", "x", "y", "w", "h", "name", "label", "wires", "outputs", "nodes",
    "in", "out", "links", "style", "disabled", "notebook",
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


def compare(before: StoredRun, after: StoredRun, registry: Registry) -> list[Json]:
    """Return a row for each node that ran in either run, with its ``changes`` in words.

    ``is_same`` is None where nothing is known to differ but the data was too large to compare.
    """
    old, new = (Graph(run.index["flow"], registry) for run in (before, after))
    nodes = {**before.nodes, **after.nodes}
    rows = []
    for id in sorted(nodes, key=lambda id: len((new if id in new.nodes else old).upstream([id]))):
        one, other = _side(before.nodes.get(id)), _side(after.nodes.get(id))
        if all(side is None or side["state"] == "not run" for side in (one, other)):
            continue
        is_edited = id in old.nodes and id in new.nodes and old.behavior(id) != new.behavior(id)
        digests = [run.nodes.get(id, {}).get("result", {}).get("digest") for run in (before, after)]
        changes = _changes(one, other) if one and other else ["added" if other else "removed"]
        if not changes and all(digests) and digests[0] != digests[1]:
            changes.append("different values")
        has_result = any(run.nodes.get(id, {}).get("result") for run in (before, after))
        rows.append(
            {
                "node": id,
                "name": nodes[id]["name"],
                "before": one,
                "after": other,
                "changes": changes + ["node edited"] * is_edited,
                "is_same": False if changes else (all(digests) or not has_result or None),
            }
        )
    return rows


def _side(node: Mapping[str, Any] | None) -> Json | None:
    if node is None:
        return None
    result = node.get("result", {})
    return {
        "state": node["state"],
        "messages": sum(node["sent"]) if node["sent"] else node["received"],
        "duration_s": node["duration_s"],
        **{key: result.get(key) for key in ("rows", "columns", "value")},
    }


def _changes(one: Json, other: Json) -> list[str]:
    states = ["succeeded" if side["state"] == "reused" else side["state"] for side in (one, other)]
    if states[0] != states[1]:
        return [f"{states[0]} → {states[1]}"]
    changes = [
        f"{other[key] - one[key]:+,} {key if abs(other[key] - one[key]) > 1 else key[:-1]}"
        for key in ("messages", "rows")
        if one[key] is not None and other[key] is not None and one[key] != other[key]
    ]
    if one["columns"] is not None and other["columns"] is not None:
        old, new = one["columns"], other["columns"]
        changes += [f'new column "{name}"' for name in new if name not in old]
        changes += [f'column "{name}" is missing' for name in old if name not in new]
        changes += [
            f'column "{name}": {old[name]} → {new[name]}'
            for name in new
            if old.get(name, new[name]) != new[name]
        ]
    return changes
