"""Builds the responses that show a recorded run or message: its flow, node data and comparisons.

It also turns recorded messages into pinned data, so that a run can be debugged on the canvas.
"""

import asyncio
import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.history.table_changes import TableChanges, table_changes
from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.features.jobs.run_history.pandas_steps import flow_without_code
from vgd_kernel.features.jobs.run_history.records import SMALL_BYTES
from vgd_kernel.features.jobs.run_history.stored import StoredRun, is_whole
from vgd_kernel.features.jobs.run_history.values import encode
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.inspection.node_data import DataQuestions, NodeData
from vgd_kernel.services.inspection.questions import Questions
from vgd_kernel.services.inspection.snapshots import Snapshot
from vgd_kernel.services.pins import write_pin

Json = dict[str, Any]

_LAYOUT = frozenset({
    "id", "type", "z", "g", "d", "x", "y", "w", "h", "name", "label", "wires", "outputs", "nodes",
    "in", "out", "links", "style", "disabled", "notebook",
})  # fmt: skip


@dataclass(frozen=True, slots=True)
class _Loaded:
    """A data source with one node's data, loaded beforehand so that it does not block the loop."""

    data: NodeData | None

    def node_data(self, node: str, /) -> NodeData | None:
        return self.data


def describe(stored: StoredRun, *, may_read_flows: bool) -> Json:
    """Return a run for the canvas; without that permission, the nodes have no settings or code."""
    described = stored.describe()
    if not may_read_flows and stored.is_pandas:
        described |= {"flow": flow_without_code(stored)}
    elif not may_read_flows:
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
    For a table, ``summary`` counts the rows that differ and ``rows`` has the first of them, or
    ``note`` says why they are unknown.
    """
    if after.is_pandas:
        return _compare_pandas_steps(before, after)
    old, new = (Graph(run.index["flow"], registry) for run in (before, after))
    nodes = {**before.nodes, **after.nodes}
    rows = []
    for id in sorted(nodes, key=lambda id: len((new if id in new.nodes else old).upstream([id]))):
        one, other = _side(before.nodes.get(id)), _side(after.nodes.get(id))
        if all(side is None or side["state"] == "not run" for side in (one, other)):
            continue
        is_edited = id in old.nodes and id in new.nodes and old.behavior(id) != new.behavior(id)
        digests = [run.nodes.get(id, {}).get("result", {}).get("digest") for run in (before, after)]
        table = TableChanges()
        if not digests[0] or digests[0] != digests[1]:
            table = table_changes(before, after, id, new.config(id) if id in new.nodes else None)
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
                "changes": [*changes, "node edited"] if is_edited else changes,
                "is_same": False if changes else (all(digests) or not has_result or None),
                "summary": table.summary,
                "rows": table.rows,
                "note": table.note,
            }
        )
    return rows


def _compare_pandas_steps(before: StoredRun, after: StoredRun) -> list[Json]:
    """Compare the counts, columns and findings of each step; those that differ come first."""
    rows = []
    for id in {**after.nodes, **before.nodes}:
        old, new = before.nodes.get(id), after.nodes.get(id)
        one, other = _side(old), _side(new)
        if old and new and one and other:
            changes = _changes(one, other) + _finding_changes(old["findings"], new["findings"])
        elif (before if new else after).index["state"] != "succeeded":
            changes = ["did not run before" if new else "did not run"]
        else:
            changes = ["added" if new else "removed"]
        rows.append(
            {
                "node": id,
                "name": (new or before.nodes[id])["name"],
                "before": one,
                "after": other,
                "changes": changes,
                "is_same": False if changes else None,  # the values are not stored
                "is_pandas": True,
            }
        )
    return sorted(rows, key=lambda row: not row["changes"])


def _finding_changes(before: list[Json] | None, after: list[Json] | None) -> list[str]:
    """Describe the findings whose counts differ. None stands for a step that was not checked.

    >>> lost = {"kind": "unmatched-left", "columns": ["id"], "count": 400}
    >>> lost["text"] = "400 rows have no match."
    >>> _finding_changes([lost | {"count": 3}], [lost])
    ['400 rows have no match (before: 3)']
    >>> _finding_changes([lost | {"text": "Adds 21 rows."}], [lost | {"text": "Adds 61 rows."}])
    ['Adds 61 rows (before: Adds 21 rows)']
    >>> _finding_changes([lost], [])
    ['no longer: 400 rows have no match']
    """
    if before is None or after is None:
        return [] if before is after else ["findings not compared"]
    old = {(each["kind"], *each["columns"]): each for each in before}
    new = {(each["kind"], *each["columns"]): each for each in after}
    changes = []
    for key, finding in (old | new).items():
        text, count = finding["text"].removesuffix("."), old[key]["count"] if key in old else 0
        if key not in new:
            changes.append(f"no longer: {text}")
        elif finding["count"] != count:
            changes.append(f"{text} (before: {count:,})")
        elif key in old and finding["text"] != old[key]["text"]:  # it has further counts
            changes.append(f"{text} (before: {old[key]['text'].removesuffix('.')})")
    return changes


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


def debug_pins(
    stored: StoredRun, document: FlowDocument, registry: Registry, node: str = ""
) -> dict[str, Any]:
    """Return the ``pins`` by node id, the ``node`` to look at, and a ``note`` for the user.

    The pinned nodes are those that brought data into the run: the nearest ones before the node
    that are not pure. The steps between stay live, so that they can be edited.

    Args:
        document: The flow as it is now.
        node: The node to debug; by default the one that failed, or else the whole flow.
    """
    focus = stored.find(node) if node else next(iter(stored.broken()), "")
    pins = _Pins(stored, document, registry)
    graph = pins.graph
    if focus:
        pins.feed(focus, {focus})
        # other branches may meet this one later
        later = set(graph.downstream([focus]))
        for id in later - {focus}:
            pins.feed(id, set(later))
    else:
        for id in graph.nodes:
            if pins.brings_data(id):
                pins.pin(id)
    names = ", ".join(f'"{graph.name(id)}"' for id in pins.pins)
    note = f"Pinned the output of {names} from that run. Run the flow, and unpin when you are done."
    if not pins.pins:
        note = "Nothing was pinned, because no stored output leads to this node."
    if pins.samples:
        partial = ", ".join(f'"{graph.name(id)}"' for id in pins.samples)
        note += f" The pin of {partial} is only a sample, so results will differ from a full run."
    return {"node": focus, "pins": pins.pins, "note": note, "is_sample": bool(pins.samples)}


class _Pins:
    def __init__(self, stored: StoredRun, document: FlowDocument, registry: Registry) -> None:
        self._stored, self._document = stored, document
        self.graph = Graph(stored.index["flow"], registry)
        self.pins: dict[str, Any] = {}
        self.samples: list[str] = []

    def brings_data(self, id: str) -> bool:
        """Return whether a node is a source, or reads from outside the flow."""
        config = self.graph.config(id)
        if config is None or len(self.graph.downstream([id])) == 1:
            return False
        is_reader = config.spec.reaches != "nothing" and self._node(id).get("received", 0) <= 1
        return is_reader or (not self.graph.incoming[id] and not config.spec.hears)

    def _node(self, id: str) -> dict[str, Any]:
        return self._stored.nodes.get(id, {})

    def _is_whole(self, id: str) -> bool:
        return all(map(is_whole, self._node(id).get("outputs", ())))

    def _origins(self, id: str, seen: set[str]) -> list[str] | None:
        """Return the nodes whose pins reproduce a node's output exactly, or None."""
        if id in seen or not any(self._node(id).get("sent", ())):
            return []
        wires, origins = self.graph.incoming[id], []
        if wires and (self.graph.only_computes(id) or id not in self._document):
            earlier = [self._origins(sender, seen | {id}) for sender, _ in wires]
            if all(each is not None for each in earlier):
                origins = [origin for each in earlier for origin in each or ()]
        is_pinnable = id in self._document and self._node(id)["received"] <= 1
        return origins or ([id] if is_pinnable and self._is_whole(id) else None)

    def feed(self, id: str, seen: set[str]) -> None:
        """Pin the upstream outputs that reproduce a node's input, skipping nodes in ``seen``."""
        wires = [wire for wire in self.graph.incoming.get(id, ()) if wire[0] not in seen]
        for sender, port in wires:
            origins = self._origins(sender, seen)
            if origins and all(self.pin(origin, allow_sample=False) for origin in origins):
                continue
            received = self._stored.inputs(id) if id in self._stored.nodes else []
            failed = self._stored.messages(self._node(id)["failed"]) if received else []
            own = [
                (facts, msg)
                for facts, msg in failed or received
                if facts["sender"] == sender or (not facts["sender"] and len(wires) == 1)
            ]
            if own:
                outputs = [[msg for _, msg in own if n == port] for n in range(port + 1)]
                is_sample = any(facts["omitted"] for facts, _ in own)
                is_sample |= len(own) < self._node(id)["received"] and len(wires) == 1
                self._write(sender, outputs, is_sample=is_sample, allow_sample=True)

    def pin(self, id: str, *, allow_sample: bool = True) -> bool:
        """Pin the stored output of a node; return whether that was possible."""
        sides = self._node(id).get("outputs", ())
        outputs = [[msg for _, msg in self._stored.messages(side)] for side in sides]
        is_sample = not self._is_whole(id)
        return any(outputs) and self._write(
            id, outputs, is_sample=is_sample, allow_sample=allow_sample
        )

    def _write(
        self, id: str, outputs: list[list[Message]], *, is_sample: bool, allow_sample: bool
    ) -> bool:
        if id in self.pins or id not in self._document:
            return id in self.pins
        used = sum(len(json.dumps(pin)) for pin in self.pins.values())
        try:
            self.pins[id] = write_pin(outputs, used_bytes=used)
        except MessageError:
            if not allow_sample:
                return False
            outputs = [[self._sample(msg) for msg in port[:20]] for port in outputs]
            self.pins[id], is_sample = write_pin(outputs, used_bytes=used), True
        if is_sample:
            self.samples.append(id)
        return True

    def _sample(self, msg: Message) -> Message:
        """Return the beginning of a message; a table also keeps the rows that caused errors."""
        sample, table = Snapshot(msg, SMALL_BYTES).msg, msg.get("payload")
        if type(table).__name__ == "DataFrame":
            errors = (error for node in self._stored.nodes.values() for error in node["errors"])
            labels = [n - 1 for e in errors for n in e.get("bad_rows", {}).get("numbers", ())]
            index = table.index  # type: ignore[union-attr]
            sample["payload"] = table[index.isin(labels) | index.isin(sample["payload"].index)]  # type: ignore[index]
        return sample
