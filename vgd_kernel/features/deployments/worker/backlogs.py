"""The worker's ``backlogs`` operation, which routes its backlogs and reports on them.

The server's side is `vgd_kernel.features.deployments.control.backlogs`.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.deployments.wires import Exchange
from vgd_kernel.features.deployments.wires.backlogs import Backlog
from vgd_kernel.features.deployments.wires.outlet_events import Loss
from vgd_kernel.features.deployments.worker.hosted_wires import crossing_of, peers_of
from vgd_kernel.services.dead_letters import dead_letter

Json = dict[str, Any]

DEAD_LETTER_BATCH = 200

logger = logging.getLogger(__name__)


async def manage_backlogs(exchange: Exchange | None, request: Mapping[str, Any]) -> Json:
    """Execute a server's decisions, and return `Backlogs.report` with ``losses`` and ``dead``.

    Args:
        exchange: The worker's exchange.
        request: Each key maps or lists log names. ``routes``: the channel and the peers to send to.
            ``stored``: the number up to which the dead-letter queue has the messages. ``dead``: why
            the next messages should go to that queue. ``discard``: the logs of removed deployments.
            With ``adopt``, unused logs are adopted immediately.
    """
    assert exchange is not None, "only a worker with an exchange has this capability"
    backlogs = exchange.backlogs
    adopted = backlogs.adopted
    for name, (channel, peers) in request.get("routes", {}).items():
        backlogs.lead(name, channel, peers_of(peers))
    for name, upto in request.get("stored", {}).items():
        if name in adopted:
            adopted[name].remove(upto)
    for name in request.get("discard", ()):
        if name in adopted:
            outlet, channel = adopted[name].lane.outlet, adopted[name].channel
            logger.warning("Discarded %d messages of the removed %s", outlet.count, channel)
            adopted[name].remove(outlet.last)
    dead = {
        name: page
        for name, reason in request.get("dead", {}).items()
        if name in adopted and (page := _dead_letters(exchange, adopted[name], reason))
    }
    await asyncio.sleep(0)  # converting messages may have taken a while
    backlogs.search(at_once=request.get("adopt", False))
    losses = [
        _loss(exchange, backlog, lost)
        for name, backlog in tuple(adopted.items())
        for lost in backlogs.take_losses(name)
    ]
    return {**backlogs.report(), "dead": dead, "losses": losses}


def _dead_letters(exchange: Exchange, backlog: Backlog, reason: str) -> Json | None:
    """Return the oldest messages as dead letters, and the number of the last one."""
    batch = backlog.peek(DEAD_LETTER_BATCH)
    if batch is None:
        return None
    lost = Loss(batch.parcels, batch.count, reason)
    return {"upto": batch.last, "messages": _loss(exchange, backlog, lost)["messages"]}


def _loss(exchange: Exchange, backlog: Backlog, lost: Loss) -> Json:
    """Describe lost messages, with a dead letter per target for those that still exist."""
    about = backlog.lane.log.label.about
    targets = crossing_of(about["crossing"]).targets
    messages = [
        dead_letter(target, target, lost.reason, exchange.read(parcel))
        for parcel in lost.parcels
        for target in targets
    ]
    return {
        "deployment": about["deployment"],
        "count": lost.count,
        "reason": lost.reason,
        "messages": [message | {"copy": ""} for message in messages],
    }
