"""The nodes that lead to a node, and whether a message may still come from them."""

from __future__ import annotations

from collections.abc import Collection

from vgd_kernel.engine.execution import diagnosis
from vgd_kernel.engine.execution.world import World
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.runtime.platform_context import UpstreamNode


def upstream_of(world: World, id: str) -> dict[str, UpstreamNode]:
    """Return a node and all that lead to it. This scans all wires, so it suits slow nodes only."""
    plans, entries, left_out = world.plan.nodes, world.plan.flow.nodes, diagnosis.left_out(world)
    senders: dict[str, list[str]] = {}
    for sender, entry in entries.items():
        for target in dict.fromkeys(target for _, target in wires_of(entry)):
            senders.setdefault(target, []).append(sender)
    nodes: dict[str, UpstreamNode] = {}
    pending = [id]
    while pending:
        if (id := pending.pop()) not in nodes:
            config = plans[id].config if id in plans else None
            enabled = sorted(s for s in senders.get(id, ()) if s in plans or s in left_out)
            label = node_label(entries[id], type(config) if config and config.spec.step else None)
            disabled = (node_label(entries[s], None) for s in {*senders.get(id, ())} - {*enabled})
            nodes[id] = UpstreamNode(
                label, config, tuple(enabled), id in senders, id in left_out, (*sorted(disabled),)
            )
            pending += enabled
    return nodes


def is_working(world: World, ids: Collection[str]) -> bool:
    """Return whether any message is queued or paused, or one of some nodes has a task or timer."""
    nodes = {world.nodes[id] for id in ids if id in world.nodes}
    return (
        bool(world.queue.pending)
        or world.holds_messages()
        or not nodes.isdisjoint(world.activity.working_owners())
        or world.timers.is_pending({node.fire for node in nodes if node.fire is not None})
    )
