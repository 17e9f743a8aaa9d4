"""Checks whether a caller, batch, outbox or later step expects a node's result or error."""

from itertools import chain

from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.execution.upstream import upstream_of
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.net.http import HttpResponse


def is_outcome_awaited(components: RunComponents, node: RunningNode, msg: Message) -> bool:
    reports = components.reports
    return (
        _has_caller(components, msg)
        or reports.routing.receipts.covers(node)
        or node.id in reports.failing
        or node.id in components.batches
        or _precedes_waiting_step(components, node)
    )


def _has_caller(components: RunComponents, msg: Message) -> bool:
    response = msg.get("res")
    if isinstance(response, HttpResponse) and not response.is_answered:
        return True
    return bool(msg.get("_linkSource") or components.shared_state.followers(str(msg.get("_msgid"))))


def _precedes_waiting_step(components: RunComponents, node: RunningNode) -> bool:
    """Return whether a later step waits for this branch, and would run if it sent nothing."""
    plans = components.plan.nodes
    later = reachable(chain(*node.plan.wires), lambda id: chain(*plans[id].wires))
    return any(plans[id].may_wait and upstream_of(components, id)[id].waits for id in later)
