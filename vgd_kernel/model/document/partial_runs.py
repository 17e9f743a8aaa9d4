"""Builds the flow for a partial run, which runs only some of a flow's nodes.

`partial_flow` builds it for every planner. The simplest planner is here too: `part_of` runs one
node, everything after it, or everything up to it.

The other planners are `notebook.updates` after an edit, `notebook.upstream_steps` for ``output()``,
and the retry of a job's run. They share the graph index (`wiring`), the effect of a node
(`toolkit.runtime.repetition`) and the definition of an edit (`staleness`). In the partial flow, a
hidden *stand in* node replaces a finished one.
"""

from collections.abc import Container, Iterable, Mapping
from typing import Any, Literal

from vgd_kernel.model.document.pins import pins_of, place_of
from vgd_kernel.model.document.wiring import Wiring
from vgd_kernel.model.flow import Entry, FlowDocument

Part = Literal["this", "from", "to"]
"""The node alone, with its downstream nodes, or with its upstream nodes."""

SINK = "vgd-sink"
"""Id of the junction at the end of a part."""

Sends = Literal["stored", "input", "nothing"]
"""The output of the stand-in for a finished node.

- ``stored``: the messages that the run's `PinReader` has for it, as a first step of the run.
- ``input``: the messages that are sent to it, which keep their IDs.
- ``nothing``: its messages are delivered straight to the nodes that still need them.
"""


def partial_flow(
    document: FlowDocument,
    enabled: Container[str],
    *,
    stand_ins: Mapping[str, Sends] | None = None,
    last: str = "",
) -> FlowDocument:
    """Return a copy of a flow in which only some nodes run.

    Args:
        enabled: The IDs of the entries to keep, including tabs and config nodes. Any other entry is
            disabled, unless it gets a stand-in.
        stand_ins: The finished nodes to replace, by ID.
        last: The node at which the run ends. Its outputs are wired to a junction (`SINK`), so that
            its messages can be inspected.
    """
    stand_ins = stand_ins or {}
    # These send the earlier result, so the nodes before them must not send them anything.
    cut_off = {id for id, sends in stand_ins.items() if sends != "nothing"}
    entries = {entry["id"]: entry for entry in document.entries()}
    for id, entry in entries.items():
        if cut_off and isinstance(entry.get("wires"), list):
            entry["wires"] = [[to for to in port if to not in cut_off] for port in entry["wires"]]
        if id in stand_ins:
            entries[id] = _stand_in(entry, stand_ins[id])
        elif id not in enabled:
            entry["d"] = True
    if last and entries[last].get("wires"):
        entries[last]["wires"] = [[SINK] for _ in entries[last]["wires"]]
        entries[SINK] = dead_end(SINK, entries[last])
    return FlowDocument(entries.values())


def _stand_in(entry: Entry, sends: Sends) -> Entry:
    outputs = max(1, len(entry.get("wires") or ()))
    fields = {"type": "vgd:stand in", "node": entry["id"], "sends": sends, "outputs": outputs}
    return place_of(entry) | fields


def dead_end(id: str, neighbor: Mapping[str, Any]) -> Entry:
    """Return a junction that leads nowhere, on the tab of another entry."""
    return {"id": id, "type": "junction", "z": neighbor.get("z", ""), "x": 0, "y": 0, "wires": [[]]}


def part_of(document: FlowDocument, node: str, part: Part) -> FlowDocument:
    """Return a copy of a flow in which all nodes outside a part are disabled.

    Config nodes stay enabled. The upstream search stops at pinned nodes, whose inputs need not run.
    """
    enabled = nodes_of(document, node, part)
    enabled.update(entry["id"] for entry in document if "wires" not in entry)
    return partial_flow(document, enabled, last="" if part == "from" else node)


def nodes_of(document: FlowDocument, node: str, part: Part) -> set[str]:
    if part == "this":
        return {node}
    wiring = Wiring.of(document, links=True, disabled=True)
    if part == "from":
        return set(wiring.downstream([node]))
    pinned = {entry["id"] for entry in document if pins_of(entry) is not None}
    return set(wiring.upstream([node], until=pinned))


def starts_of(document: FlowDocument, nodes: Iterable[str]) -> list[str]:
    """Return the nodes whose buttons start a part: inject nodes and pinned nodes."""
    starts = []
    for id in nodes:
        entry: Mapping[str, Any] = document.entry(id)
        if pins_of(entry) is not None or entry["type"] == "inject":
            starts.append(id)
    return sorted(starts)


def called_nodes(document: FlowDocument, wiring: Wiring, callers: Iterable[str]) -> set[str]:
    """Return the nodes that others call without a wire: targets of link calls, and tools."""
    called: set[str] = set()
    pending = list(callers)
    while pending:
        entry = document.entry(pending.pop())
        targets = entry.get("links" if entry["type"] == "link call" else "tools")
        if not isinstance(targets, list):
            continue
        for target in targets:
            if isinstance(target, str) and target in document:
                further = set(wiring.downstream([target])) - called
                called |= further
                pending += further
    return called


def is_on_a_tab(entry: Mapping[str, Any], document: FlowDocument) -> bool:
    """Return False for config nodes and the nodes inside subflows, which any step may need."""
    home = entry.get("z")
    is_in_subflow = home in document and document.entry(str(home))["type"] == "subflow"
    return "wires" in entry and not is_in_subflow
