"""Sends replicas their updated wiring whenever another replica of the deployment moves."""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.features.deployments.control.backlogs import BacklogTracker
from vgd_kernel.features.deployments.control.catalog import Catalog
from vgd_kernel.features.deployments.control.placement_state import PlacementMachine
from vgd_kernel.features.deployments.control.wiring import wiring_of, without_peers
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.partitions import Crossing
from vgd_kernel.features.deployments.replicas import Copy, deployment_of, partition_of
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import Entry
from vgd_kernel.system.tasks import TaskSet

logger = logging.getLogger(__name__)


class WiringPublisher:
    """Pushes wiring updates to workers over the controller's links."""

    def __init__(
        self,
        catalog: Catalog,
        machine: PlacementMachine,
        links: Mapping[str, Link],
        backlogs: BacklogTracker,
    ) -> None:
        self._catalog = catalog
        self._machine = machine
        self._links = links
        self._sent: dict[tuple[str, bool], tuple[int, Any]] = {}  # epoch and wiring
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._waiting: set[str] = set()
        self._tasks = TaskSet("wirer")
        self._backlogs = backlogs
        catalog.on_split = backlogs.on_rewire = self.changed

    def partition(self, revision: Revision, name: str) -> tuple[list[Entry], tuple[Crossing, ...]]:
        """Return the flow of a partition and all crossings; see `Catalog.partition`."""
        return self._catalog.partition(revision, name)

    def at_start(self, copy: str, crossings: Iterable[Crossing]) -> dict[str, Any]:
        """Return the wiring for a start order. The replica's messages wait until `changed`."""
        name = deployment_of(copy)
        item, split = self._machine.items[name], self._catalog.splits.get(name)
        wiring = wiring_of(copy, item, crossings, self._machine.workers, split)
        return without_peers(self._backlogs.amend(copy, wiring))

    def changed(self, name: str) -> None:
        """Schedule an update for the replicas of a deployment whose wiring has changed."""
        if name not in self._catalog or not self._catalog.get(name).crossings:
            return
        if name not in self._waiting:
            self._waiting.add(name)
            self._tasks.spawn(self._publish(name))

    async def _publish(self, name: str) -> None:
        async with self._locks[name]:
            self._waiting.discard(name)
            item = self._machine.items.get(name)
            if item is None or name not in self._catalog:
                return
            copies = list(item.wanted())
            if any(copy.phase == "settling" for copy in copies):
                return  # running replicas keep their wiring until all are found
            spec = self._catalog.get(name)
            by_part: dict[str, dict[str, Any]] = {}  # the instances of a part have the same wires

            def wiring_for(copy: Copy) -> dict[str, Any]:
                key, workers = partition_of(copy.id), self._machine.workers
                if not copy.device or key not in by_part:
                    by_part[key] = wiring_of(copy.id, item, spec.crossings, workers, spec.split)
                return self._backlogs.amend(copy.id, by_part[key])

            wirings = {
                copy.id: (copy, wiring_for(copy))
                for copy in copies
                if copy.phase == "running"
                and item.revision == spec.row.revision
                and (copy.runs == item.revision_of(copy) or copy.device)
            }
            # a receiver must know a sender's key before that connects
            planned = [each for each in wirings.values() if not each[0].device]
            for copy, wiring in planned:
                await self._send(copy, {**wiring, "out": []})
            for copy, wiring in planned:
                await self._send(copy, wiring)
            # instances only send, and a slow device must not hold up the others
            for copy, wiring in wirings.values():
                if copy.device and not self._was_sent(copy, wiring):
                    self._tasks.spawn(self._send(copy, wiring))

    def _was_sent(self, copy: Copy, wiring: dict[str, Any]) -> bool:
        return self._sent.get((copy.id, bool(wiring["out"]))) == (copy.epoch, wiring)

    async def _send(self, copy: Copy, wiring: dict[str, Any]) -> None:
        link, key = self._links.get(copy.address), (copy.id, bool(wiring["out"]))
        # a newer order disconnects the wires again; the update is sent after it
        if link is None or copy.phase != "running" or self._was_sent(copy, wiring):
            return
        self._sent[key] = copy.epoch, wiring
        try:
            await link.request("wire", name=copy.id, wiring=wiring)
        except VgdError as error:
            self._sent.pop(key, None)
            logger.warning("Cannot connect the wires of %s: %s", copy.id, error)

    def forget(self, name: str) -> None:
        self._sent = {
            key: sent for key, sent in self._sent.items() if deployment_of(key[0]) != name
        }
        self._locks.pop(name, None)

    async def close(self) -> None:
        await self._tasks.close()
