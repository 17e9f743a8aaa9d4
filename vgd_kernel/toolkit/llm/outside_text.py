"""Finds the nodes that get text from *load* or *retrieve*, even if a step drops its mark."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from vgd_kernel.model import Context
from vgd_kernel.model.document.wiring import Wiring, wires_of
from vgd_kernel.model.registry import has_role
from vgd_kernel.toolkit.runtime.platform_context import observer_context, platform

STAND_IN = "outside-text:"
"""The ID prefix of a junction that stands for such a node on another worker.

In the lane of a loop, the rest of the ID names a node that passes such text on from outside.
"""


def gets_outside_text(ctx: Context) -> bool:
    """Return whether a running node is downstream of outside text."""
    readers, wires, calls = _running_flow(ctx)
    return ctx.id in _downstream(readers, wires, calls)


def leads_to_outside_text(ctx: Context) -> bool:
    """Return whether the nodes that a running node sends to, or those they call, read such text."""
    readers, wires, calls = _running_flow(ctx)
    return not readers.isdisjoint(Wiring(wires + calls).downstream([ctx.id]))


def after_outside_text(nodes: Mapping[str, Mapping[str, Any]]) -> set[str]:
    """Return the IDs of the nodes of an expanded flow that are downstream of outside text."""
    readers = {
        id for id, x in nodes.items() if has_role(x, "outside text") or id.startswith(STAND_IN)
    }
    wires = [(id, target) for id, entry in nodes.items() for _, target in wires_of(entry)]
    calls = [(id, callee) for id, entry in nodes.items() for callee in _callees(entry)]
    return _downstream(readers, wires, calls)


_Edges = list[tuple[str, str]]


def _running_flow(ctx: Context) -> tuple[set[str], _Edges, _Edges]:
    run, configs = platform(ctx), observer_context(ctx).configs()
    readers = {
        id
        for id, node in configs.items()
        if "outside text" in node.spec.roles or id.startswith(STAND_IN)
    }
    readers |= {id.removeprefix(STAND_IN) for id in readers} & configs.keys()
    if not readers:
        return readers, [], []
    wires = [(id, receiver) for id in configs for receiver, _ in run.receivers(id)]
    entries = {id: {**vars(node), "type": node.spec.type} for id, node in configs.items()}
    return readers, wires, [(id, each) for id in entries for each in _callees(entries[id])]


def _callees(entry: Mapping[str, Any]) -> Iterable[str]:
    if entry["type"] == "link call":
        return map(str, entry.get("links") or ())
    return map(str, entry.get("tools") or ()) if has_role(entry, "calls tools") else ()


def _downstream(readers: Collection[str], wires: _Edges, calls: _Edges) -> set[str]:
    """Follow wires and calls. A caller passes on what the nodes that it calls have read."""
    wiring = Wiring(wires + calls)
    before_readers = set(wiring.upstream(readers))
    callers = {caller for caller, callee in calls if callee in before_readers}
    receivers = [receiver for sender, receiver in wires if sender in callers]
    return set(wiring.downstream([*readers, *receivers]))
