"""Plans the run that updates changed steps after a canvas edit, without any side effect.

Only nodes whose method ``is_pure()`` returns True run, and the unchanged ones among them reuse
their results. Any other node is disabled, or replaced by a relay that sends its retained output.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.document.pins import fires_on, pins_of
from vgd_kernel.model.document.wiring import links_of, reachable, wires_of
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.inspection.node_data import DataSource


@dataclass(frozen=True, slots=True)
class Update:
    """A run of pure steps.

    Attributes:
        document: The flow to run.
        first: The ID of a changed step that follows no other.
        relayed: The messages to send, by the ID of their relay. They must not be modified.
    """

    document: FlowDocument
    first: str
    relayed: Mapping[str, list[Message]]


def plan_update(
    flow: FlowDocument, registry: Registry, stale: Collection[str], data: DataSource
) -> Update | None:
    """Return the run that updates stale steps, or None if none of them has its input."""
    entries = {entry["id"]: entry for entry in flow if "wires" in entry and not entry.get("d")}
    onward = {id: {target for _, target in wires_of(entry)} for id, entry in entries.items()}
    senders: dict[str, set[str]] = {id: set() for id in entries}
    for source, targets in (*onward.items(), *links_of(flow).items()):
        for target in senders.keys() & targets if source in entries else ():
            senders[target].add(source)
    pure = {id for id, entry in entries.items() if _is_pure(entry, registry)}
    outputs = {
        id: [] if id in stale else _retained_output(data, id)
        for id in entries.keys() - pure
        if onward[id] & pure
    }
    lacking = (id for id, messages in outputs.items() if not messages)
    runnable = pure - set(reachable(lacking, lambda id: onward[id] & pure))
    sources = (id for id in pure if fires_on(entries[id], flow, registry) == "start")
    runnable &= set(reachable([*outputs, *sources], lambda id: onward[id] & pure))
    changed = [id for id in entries if id in runnable and id in stale]
    if not changed:
        return None
    first = next((id for id in changed if senders[id].isdisjoint(changed)), changed[0])
    # the other steps of the last run take part, so that they keep their status and charts
    shown = [id for id in runnable if id in stale or data.node_data(id) is not None]
    running = set(reachable(shown, lambda id: senders[id] if id in pure else ()))
    relayed = {id: outputs[id] for id in running - pure}

    def in_run(entry: Mapping[str, Any]) -> Mapping[str, Any]:
        if entry["id"] in relayed:
            place = {key: entry[key] for key in ("id", "z", "x", "y", "wires") if key in entry}
            return {**place, "name": entry.get("name", ""), "type": "vgd:change", "rules": []}
        is_structure = entry["type"] in ("tab", "group", "subflow", "global-config")
        return entry if is_structure or entry["id"] in running else {**entry, "d": True}

    return Update(FlowDocument(map(in_run, flow.entries())), first, relayed)


def _is_pure(entry: Mapping[str, Any], registry: Registry) -> bool:
    node_type = registry.get(entry["type"])
    if node_type is None or pins_of(entry) is not None:
        return False
    if not node_type.__module__.startswith("vgd_kernel."):  # a subclass may do anything
        return False
    try:
        return entry["type"] == "junction" or getattr(node_type.load(entry), "is_pure", bool)()
    except NodeConfigError:
        return False


def _retained_output(data: DataSource, node: str) -> list[Message]:
    """Return all messages of a node with one output; none if any is missing or the node failed."""
    retained = data.node_data(node)
    if retained is None or retained.error_count or len(retained.outputs) != 1:
        return []
    [port] = retained.outputs
    return [each.msg for each in port.messages] if port.is_whole else []
