"""The metrics collector: polls deployments and workers, and publishes snapshots."""

from __future__ import annotations

import asyncio
import inspect
import logging
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.replicas import copy_labels, deployment_of, partition_of
from vgd_kernel.features.deployments.rollouts.verdicts import is_rejected
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.telemetry.metrics import is_counter
from vgd_kernel.services.telemetry.readings import Json, process_samples, run_samples
from vgd_kernel.services.telemetry.snapshot import (
    Differences,
    IdleFlows,
    Sample,
    Snapshot,
    fixed_labels,
)
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.telemetry.faults import HELD_BACK, OBSTACLES, WAITS_FOR

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.link import Link
    from vgd_kernel.features.deployments.service import Deployments


SOURCE_LIMIT_S = 10.0
"""A source that takes longer is left out of this round; Prometheus waits as long for a target."""

Source = Callable[[], Iterable[Sample] | Awaitable[Iterable[Sample]]]
Subscriber = Callable[[Snapshot], object]
"""May return an awaitable, which is awaited before the next subscriber is called."""

logger = logging.getLogger(__name__)


class Collector:
    """Takes snapshots of its sources. Use it on the event loop that started it.

    Attributes:
        interval_s: Time between two snapshots.
        latest: The last snapshot; an empty one before the first.
        leftovers: Increases of counters that have ended, for the next snapshot.
    """

    def __init__(
        self,
        interval_s: float = 5.0,
        *,
        clock: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self.interval_s = interval_s
        self.latest = Snapshot(clock(), ())
        self.leftovers: list[Sample] = []
        self._clock = clock
        self._monotonic = monotonic
        self._sources: list[Source] = []
        self._subscribers: list[Subscriber] = []
        self._differences = Differences()
        self._idle = IdleFlows()
        self._collected_s: float | None = None
        self._lock = asyncio.Lock()
        self._tasks = TaskSet("collector")

    def add_source(self, source: Source) -> Callable[[], None]:
        """Poll a function for samples in every round; return a function that removes it."""
        self._sources.append(source)
        return lambda: self._sources.remove(source)

    def subscribe(self, subscriber: Subscriber) -> Callable[[], None]:
        """Pass every snapshot to a function; return a function to unsubscribe."""
        self._subscribers.append(subscriber)
        return lambda: self._subscribers.remove(subscriber)

    def start(self) -> None:
        """Collect now, and then every `interval_s`."""
        self._tasks.spawn(self._run())

    async def close(self) -> None:
        await self._tasks.close()

    async def _run(self) -> None:
        while True:
            began_s = self._monotonic()
            await self.collect()
            spent_s = self._monotonic() - began_s
            await asyncio.sleep(max(self.interval_s - spent_s, self.interval_s / 5))

    async def collect(self) -> Snapshot:
        """Make one snapshot and hand it to the subscribers, in their order."""
        async with self._lock:
            time_s, now_s = self._clock(), self._monotonic()
            samples = await self.samples()
            elapsed_s = 0.0 if self._collected_s is None else now_s - self._collected_s
            self._collected_s = now_s
            increases = self._differences.increases(samples, elapsed_s) + self.leftovers
            self.leftovers.clear()
            idle = self._idle.versions(self._differences.unchanged, increases)
            snapshot = self.latest = Snapshot(time_s, samples, elapsed_s, increases, idle)
            for subscriber in tuple(self._subscribers):
                try:
                    if inspect.isawaitable(outcome := subscriber(snapshot)):
                        await outcome
                except Exception:  # boundary: the other subscribers still get it
                    logger.exception("A metrics subscriber failed")
            return snapshot

    async def samples(self) -> list[Sample]:
        """Return the current samples, without publishing a snapshot."""
        batches = await asyncio.gather(*map(_poll, tuple(self._sources)))
        return [sample for batch in batches for sample in batch]


async def _poll(source: Source) -> list[Sample]:
    try:
        async with asyncio.timeout(SOURCE_LIMIT_S):
            samples = source()
            return list(await samples if inspect.isawaitable(samples) else samples)
    except Exception:  # boundary: its series are missing, the others are there
        logger.exception("A metrics source failed")
        return []


ANSWER_LIMIT_S = 3.0
"""Timeout per worker, so that an unresponsive one does not hold up the others."""

REJECTED_S = 86_400
"""How long a rejected rollout is reported, so that people see one of the last night."""


class ClusterSamples:
    """The source of samples for all deployments and workers; it starts no worker."""

    def __init__(self, deployments: Deployments, leftovers: list[Sample] | None = None) -> None:
        """``leftovers`` collects the unsampled final counts of replaced revisions and replicas."""
        self.described: list[Json] = []  # the deployments of the last round
        self._deployments = deployments
        self._leftovers = [] if leftovers is None else leftovers
        self._known: dict[str, tuple[Json, list[Sample]]] = {}  # the last reading of each replica

    async def __call__(self) -> list[Sample]:
        links = tuple(self._deployments.controller.links.values())
        batches = await asyncio.gather(*map(self._of_worker, links))
        is_placed = self._deployments.controller.machine.copy
        self._known = {id: known for id, known in self._known.items() if is_placed(id)}
        return [*self._of_deployments(), *(sample for batch in batches for sample in batch)]

    def _of_deployments(self) -> Iterator[Sample]:
        machine = self._deployments.controller.machine
        self.described = self._deployments.all(with_details=False)
        for deployment in self.described:
            name, state = deployment["name"], deployment["state"]
            flow, item = fixed_labels(flow=name), machine.items.get(name)
            copies = list(item.wanted()) if item is not None else []
            running = {copy.id for copy in copies if copy.phase in ("running", "updating")}
            yield Sample("vgd_flow_wanted", flow, int(deployment["desired"] == "running"))
            # a group is up while any device runs it; `vgd_copy_up` has each device
            groups = {part.name for part in item.group_parts} if item is not None else set()
            is_up = all(copy.id in running or copy.device for copy in copies)
            is_up &= bool(running) and groups <= set(map(partition_of, running))
            yield Sample("vgd_flow_up", flow, int(is_up))
            faults = deployment["condition"]["faults"]
            failed = [it for it in faults if it["kind"] != "starting" and it["type"] != HELD_BACK]
            yield Sample("vgd_flow_faults", flow, len(failed))
            if any(it["type"] == HELD_BACK for it in faults):
                yield Sample("vgd_flow_held_back", flow, 1)
            for obstacle in OBSTACLES:
                if any(WAITS_FOR.format(obstacle) in it["cause"] for it in faults):
                    yield Sample("vgd_flow_write_blocked", {**flow, "obstacle": obstacle}, 1)
            backlogs = self._deployments.controller.backlogs
            in_outboxes = deployment.get("outboxes", {}).get("messages", 0)
            yield Sample("vgd_backlog_messages", flow, backlogs.waiting(name) + in_outboxes)
            yield Sample("vgd_flow_waiting_on_disk", flow, backlogs.logged(name) + in_outboxes)
            yield Sample("vgd_backlog_lost_total", flow, backlogs.lost[name])
            yield Sample("vgd_flow_state", fixed_labels(flow=name, state=state), 1)
            yield Sample("vgd_flow_revision", flow, deployment["revision"])
            if rejected := self._rejected_revision(name):
                yield Sample("vgd_flow_rejected_revision", flow, rejected)
            if (health := deployment["health"]["state"]) != "unknown":
                yield Sample("vgd_flow_healthy", flow, int(health == "healthy"))
            for copy in copies:
                card, labels = machine.workers.get(copy.address), fixed_labels(**flow, copy=copy.id)
                placed = fixed_labels(**labels, worker=card.name if card else copy.device)
                yield Sample("vgd_copy_up", placed, int(copy.id in running))
                starts = copy.epoch - item.first_epoch if item is not None else 0
                yield Sample("vgd_copy_starts_total", labels, starts)

    def _rejected_revision(self, name: str) -> int | None:
        """Return the revision that a deployment's last rollout has recently rolled back."""
        rollouts = self._deployments.rollouts
        newest = rollouts.outcome(name)
        if newest is None or newest.restores is None or time.time() - newest.created > REJECTED_S:
            return None
        number = newest.revision - 1
        return number if is_rejected(rollouts.history(name)["revisions"], number) else None

    async def _of_worker(self, link: Link) -> list[Sample]:
        controller, card = self._deployments.controller, link.card
        worker = {"worker": card.name}
        try:
            async with asyncio.timeout(ANSWER_LIMIT_S):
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
                samples += self._of_replica(id, run, reading["ages"][id])
        for id, before, last in reading.pop("ended", ()):  # a metered link repeats its answers
            labels = {"flow": deployment_of(id), "copy": ""}  # not its successor's
            known = {it.key: it.value for it in run_samples(labels, before)} if before else {}
            self._leftovers += (
                it._replace(value=increase)
                for it in run_samples(labels, last)
                if is_counter(it.name) and (increase := it.value - known.get(it.key, 0)) > 0
            )
        return samples

    def _of_replica(self, id: str, run: Json, age_s: float) -> list[Sample]:
        """Return a replica's samples, reusing the last round's if only its age has changed."""
        before, samples = self._known.get(id, ({}, []))
        age = {"counted_s": age_s}
        if run is before or run | age == before | age:
            samples[0] = samples[0]._replace(value=age_s)
        else:
            samples = list(run_samples(copy_labels(id, run["revision"]), run | age))
            self._known[id] = run, samples
        return samples
