"""The autoscaling loop, which applies the scaler's decisions to the embedded cluster."""

import asyncio
import logging
import time

from vgd_kernel.features.deployments.control.cluster import Cluster
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.control.placement_events import Drain, Move
from vgd_kernel.features.deployments.control.scaling import (
    Empty,
    End,
    Grow,
    MoveReplica,
    Scaler,
    Step,
    WorkerLoad,
)
from vgd_kernel.features.deployments.vitals import BEAT_S, Vitals

logger = logging.getLogger(__name__)


async def autoscale(cluster: Cluster, controller: Controller, scaler: Scaler) -> None:
    """Evaluate the workers' load once per heartbeat, until canceled."""
    while True:
        await asyncio.sleep(BEAT_S)
        step = scaler.next_step(_readings(controller), time.monotonic())
        if step is not None:
            logger.info("Workers in the built-in cluster: %s", step)
            _apply(step, cluster, controller)


def _readings(controller: Controller) -> list[WorkerLoad]:
    machine, readings = controller.machine, []
    for card in machine.workers.values():
        if card.embedded:
            vitals = controller.vitals.get(card.address, Vitals())
            copies = {c.id: vitals.queued.get(c.id, 0) for c in machine.copies_on(card.address)}
            draining = card.address in machine.draining
            readings.append(
                WorkerLoad(card.address, card.name, vitals.load, vitals.latency_s, copies, draining)
            )
    return readings


def _apply(step: Step, cluster: Cluster, controller: Controller) -> None:
    match step:
        case Grow():
            cluster.grow()
        case MoveReplica(copy):
            controller.post(Move(copy))
        case Empty(address):
            controller.post(Drain(address))
        case End(address):
            cluster.end(controller.machine.workers[address])
