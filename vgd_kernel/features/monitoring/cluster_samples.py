"""The samples of all deployments and workers, as the server that holds them sees them."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.copies import copy_labels, partition_of
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.telemetry.readings import process_samples, run_samples
from vgd_kernel.services.telemetry.snapshot import Sample

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.link import Link
    from vgd_kernel.features.deployments.service import Deployments

ANSWER_LIMIT_S = 3.0
"""Timeout per worker, so that an unresponsive one does not hold up the others."""

logger = logging.getLogger(__name__)


class ClusterSamples:
    """The source of samples for all deployments and workers; it starts no worker."""

    def __init__(self, deployments: Deployments, *, answer_limit_s: float = ANSWER_LIMIT_S) -> None:
        self._deployments = deployments
        self._answer_limit_s = answer_limit_s

    async def __call__(self) -> list[Sample]:
        """Return the current samples, with one request to each worker."""
        links = tuple(self._deployments.controller.links.values())
        batches = await asyncio.gather(*map(self._of_worker, links))
        return [*self._of_deployments(), *(sample for batch in batches for sample in batch)]

    def _of_deployments(self) -> Iterator[Sample]:
        machine = self._deployments.controller.machine
        for deployment in self._deployments.all():
            name, state = deployment["name"], deployment["state"]
            flow, item = {"flow": name}, machine.items.get(name)
            copies = list(item.wanted()) if item is not None else []
            running = {copy.id for copy in copies if copy.phase in ("running", "updating")}
            yield Sample("vgd_flow_wanted", flow, int(deployment["desired"] == "running"))
            # a group is up while any device runs it; `vgd_copy_up` has each device
            groups = {part.name for part in item.group_parts} if item is not None else set()
            is_up = all(copy.id in running or copy.device for copy in copies)
            is_up &= bool(running) and groups <= set(map(partition_of, running))
            yield Sample("vgd_flow_up", flow, int(is_up))
            faults = deployment["condition"]["faults"]
            yield Sample("vgd_flow_faults", flow, sum(it["kind"] != "starting" for it in faults))
            backlogs = self._deployments.controller.backlogs
            yield Sample("vgd_backlog_messages", flow, backlogs.waiting(name))
            yield Sample("vgd_backlog_lost_total", flow, backlogs.lost[name])
            yield Sample("vgd_flow_state", {**flow, "state": state}, 1)
            yield Sample("vgd_flow_revision", flow, deployment["revision"])
            if (health := deployment["health"]["state"]) != "unknown":
                yield Sample("vgd_flow_healthy", flow, int(health == "healthy"))
            for copy in copies:
                card, labels = machine.workers.get(copy.address), {**flow, "copy": copy.id}
                placed = {**labels, "worker": card.name if card else copy.device}
                yield Sample("vgd_copy_up", placed, int(copy.id in running))
                starts = copy.epoch - item.first_epoch if item is not None else 0
                yield Sample("vgd_copy_starts_total", labels, starts)

    async def _of_worker(self, link: Link) -> list[Sample]:
        controller, card = self._deployments.controller, link.card
        worker = {"worker": card.name}
        try:
            async with asyncio.timeout(self._answer_limit_s):
                reading = await link.poll("measure")
        except (VgdError, TimeoutError) as error:
            logger.debug("%s did not report its metrics: %r", card.name, error)
            return [Sample("vgd_worker_up", worker, 0)]
        samples = process_samples(card.name, reading["process"])
        if (vitals := controller.vitals.get(card.address)) is not None:
            samples.append(Sample("vgd_worker_cpu_cores", worker, vitals.load))
        for id, run in reading["copies"].items():
            copy = controller.machine.copy(id)
            if copy is not None and copy.address == card.address:  # else it is about to stop there
                samples += run_samples(copy_labels(id, run["revision"]), run)
        return samples
