"""Describes a node's upstream nodes: their wiring, and whether they work."""

from collections.abc import Collection, Hashable, Mapping
from dataclasses import replace
from functools import partial

from vgd_kernel.engine.execution import diagnosis
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.runtime.branches import Upstream, is_step, leading_to, waits_for_branches
from vgd_kernel.toolkit.runtime.platform_context import UpstreamNode


def upstream_of(components: RunComponents, id: str) -> dict[str, UpstreamNode]:
    """Return a node and all that lead to it. This is too slow for each message of a stream."""
    plan, left_out = components.plan, diagnosis.left_out(components)
    plans, entries, senders = plan.nodes, plan.flow.nodes, plan.senders
    nodes: dict[str, UpstreamNode] = {}
    pending = [id]
    while pending:
        if (id := pending.pop()) not in nodes:
            config = plans[id].config if id in plans else None
            enabled = sorted(s for s in senders.get(id, ()) if s in plans or s in left_out)
            label = node_label(entries[id], type(config) if config and config.spec.step else None)
            disabled = (node_label(entries[s], None) for s in {*senders.get(id, ())} - {*enabled})
            nodes[id] = UpstreamNode(
                label=label,
                config=config,
                senders=tuple(enabled),
                is_wired=id in senders,
                is_left_out=id in left_out,
                disabled=tuple(sorted(disabled)),
                wires=tuple(wires_of(entries[id])),
                is_first_step=id in plan.first_steps,
                waits=id in plans and plans[id].may_wait,
                env=partial(components.environment_of(id).get, entries[id]),
                has_begun_batch=id in components.batch_sources,
            )
            pending += enabled
    if plan.is_batch and not _is_fed_by_worker(components, nodes):
        return nodes
    for id, node in nodes.items():
        if node.waits and not waits_for_branches(
            plans[id].settings.wait,
            node.config,
            in_batch=plan.is_batch_step(id),
            follows_step=partial(_follows_step, nodes, id),
        ):
            nodes[id] = replace(node, waits=False)
    return nodes


def is_in_batch(components: RunComponents, id: str) -> bool:
    """Return whether a node is a step of a flow that runs once, or of a running `Batch`."""
    if id in components.batches:
        return True
    is_batch = components.plan.is_batch
    return is_batch and not _is_fed_by_worker(components, upstream_of(components, id))


def batch_of(components: RunComponents, id: str, msg: Message) -> Hashable:
    """Return a value that is equal for the messages of one batch at a node; None in a stream."""
    if id in components.batches:
        return components.batches[id].msg["_msgid"]  # type: ignore[no-any-return]  # a string
    if not is_in_batch(components, id):
        return None
    nodes = (components.nodes.get(each) for each in upstream_of(components, id))
    given = ((x.extra - x.from_former_wires, x.id) for x in nodes if x is not None)
    if all(count <= (each in components.batch_sources) for count, each in given):
        return components.activity.idle_since_s
    # Code or a user sends messages, and each of them is a batch with all that is split from it.
    parts = msg.get("parts")
    while isinstance(parts, Mapping) and isinstance(parts.get("parts"), Mapping):
        parts = parts["parts"]
    return str(parts["id"]) if isinstance(parts, Mapping) and "id" in parts else None


def _is_fed_by_worker(components: RunComponents, upstream: Upstream) -> bool:
    """Return whether a branch of a deployment may continue a stream from another worker."""
    roots = (node.config for node in upstream.values() if not node.senders)
    return components.custody.is_available and not all(root and root.is_source() for root in roots)


def _follows_step(upstream: Upstream, id: str) -> bool:
    return any(is_step(upstream[each]) for each in leading_to(upstream, id))


def is_working(components: RunComponents, ids: Collection[str]) -> bool:
    """Return whether any message is queued or paused, or one of some nodes has a task or timer."""
    nodes = [components.nodes[id] for id in ids if id in components.nodes]
    return (
        bool(components.queue.pending)
        or components.holds_messages()
        or any(map(components.activity.has_task, nodes))
        or components.timers.is_pending({node.fire for node in nodes if node.fire is not None})
    )
