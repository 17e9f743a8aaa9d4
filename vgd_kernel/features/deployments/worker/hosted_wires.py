"""Keeps a replica's connections to other workers as the server specifies (`control.wiring`)."""

import asyncio
import logging
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.features.deployments.partitions import Crossing
from vgd_kernel.features.deployments.replicas import deployment_of, replica_of
from vgd_kernel.features.deployments.wires import Exchange, Peer, RunWires
from vgd_kernel.features.deployments.wires.lane import when_all
from vgd_kernel.system.tasks import wait_for_event

Json = dict[str, Any]

UNWIRED: Mapping[str, Any] = {"out": [], "in": [], "senders": {}}
"""The wiring of a replica that has no wires to others."""

SETTLE_LIMIT_S = 3.0
"""How long a stopping replica waits for receivers to acknowledge its messages."""

logger = logging.getLogger(__name__)


class HostedWires:
    """The wires of one replica, kept in sync with its wiring.

    Attributes:
        senders: The names of the workers that may send here, by public key.
    """

    def __init__(self, exchange: Exchange, copy: str, epoch: int) -> None:
        self.wires = RunWires(exchange, deployment_of(copy), epoch=epoch, copy=replica_of(copy))
        self.senders: Mapping[str, str] = {}
        self._taken: dict[str, Crossing] = {}

    def apply_wiring(self, wiring: Mapping[str, Any], revision: int) -> None:
        """Set up the outgoing wires. Call it before the nodes that use them start."""
        self.senders = wiring["senders"]
        self.wires.acknowledges_end_to_end = wiring.get("acknowledges_end_to_end", False)
        for out in wiring["out"]:
            self.wires.route_to(
                crossing_of(out["crossing"]),
                peers_of(out["peers"]),
                key=out["key"],
                created=out.get("created"),
                revision=revision,
                backlog_epoch=out.get("backlog_epoch", 0),
            )
            if "slots" in out:
                self.wires.set_canary_slots(out["crossing"]["id"], out["slots"], out["key"])

    def take(self, wiring: Mapping[str, Any], run: Run) -> None:
        """Start receiving on the incoming wires. Call it after the nodes have started."""
        self.wires.cut_unused()
        crossings = {}
        for data in wiring["in"]:
            crossing = crossing_of(data)
            running = tuple(id for id in crossing.targets if run.plan_of(id) is not None)
            if running:
                crossings[crossing.id] = replace(crossing, targets=running)
            else:
                logger.warning("%s leads to no running node; its messages are queued", crossing.id)
        for id in self._taken.keys() - crossings.keys():
            self.wires.leave(id)
        for id, crossing in crossings.items():
            if self._taken.get(id) != crossing:
                self.wires.take(crossing)
        self._taken = crossings

    async def settle(self) -> None:
        """Wait a while for the acknowledgements of connected receivers, to avoid repeats."""
        settled = asyncio.Event()
        lanes = [lane for wire in self.wires.all() for lane in wire.lanes]
        waits = when_all((it.when_settled for it in lanes if it.outlet.is_open), settled.set)
        if waits:
            await wait_for_event(settled, SETTLE_LIMIT_S)


def peers_of(rows: list[Any]) -> list[Peer | None]:
    return [row and Peer(row[0], row[1].encode(), *row[2:4]) for row in rows]


def crossing_of(data: Json) -> Crossing:
    return Crossing(**{**data, "targets": tuple(data["targets"])})
