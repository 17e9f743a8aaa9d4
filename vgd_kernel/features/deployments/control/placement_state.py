"""The placement state machine, which decides where each replica runs. No I/O, no clock.

Each replica (see `vgd_kernel.features.deployments.replicas`) is in one phase:

    stopped   not wanted                     -> settling | waiting | starting   when wanted
    settling  wanted; the server has just started and is looking for a worker that still runs it
                                             -> running      a worker that runs it has joined
                                             -> starting | waiting   `Settled`
    waiting   wanted; no worker fits         -> starting     a suitable worker has joined
                                             -> running      the worker that ran it is back
    missing   single-instance; its worker is unreachable and may still run it
                                             -> running      that worker is back
                                             -> starting | waiting   `Expired`
    starting  ordered on a worker            -> running | failed | (worker lost) starting | waiting
    running   a worker runs it               -> starting | waiting   the worker is lost or drained,
                                                                     or `Restart`
                                             -> updating     a new revision is wanted, or `Resend`
                                             -> waiting      `Suspend`
    updating  its worker is applying another revision in place
                                             -> running   that revision, or the old one if the
                                                          new one cannot be applied
                                             -> failed | (worker lost) starting | waiting
    failed    cannot start, or keeps crashing workers (`deployments.control.crash_isolation`); it
              needs a new revision or a start by the user

A replica's epoch grows with every start, so that an earlier run is recognized as stale and stopped.
`Place` is persisted before `StartOn`, because effects are executed in order.
`deployments.planner` chooses the workers. A replica on a draining worker keeps running there until
another one fits. Replicas that a failover has crowded onto some of the embedded workers are
spread when the others are back.

A `Lost` event says whether the worker's process has exited. If that is unknown, a partition's only
replica starts elsewhere after the worker's lease expires (see `deployments.lease`), so that it
never runs twice; other replicas are replaced immediately. A server that starts while a worker is
unreachable knows of no lease, because the previous server may have released it on shutdown. Like a
pod of a Kubernetes StatefulSet, a single-instance replica then waits until that worker returns or
is known to have exited, or until a user stops and starts the deployment.

That is the rule ``once``; a placement may choose another (`deployments.control.offline_policy`). A
pinned replica stays missing until its worker returns, at any address. The instances of a group are
always pinned. For workers of another release, see `deployments.control.outdated_workers`.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.deployments.condition import faults_of
from vgd_kernel.features.deployments.control.crash_isolation import MEMORY_S, Diagnosis, Suspects
from vgd_kernel.features.deployments.control.offline_policy import OfflinePolicy, why_pinned
from vgd_kernel.features.deployments.control.outdated_workers import OutdatedWorkers
from vgd_kernel.features.deployments.control.placement_events import (
    NEVER_SEEN,
    Building,
    Busy,
    ClusterEvent,
    Drain,
    Effect,
    Expired,
    FollowOn,
    Forget,
    Joined,
    Load,
    Lost,
    Move,
    Outdated,
    Overdue,
    Place,
    Prepared,
    Refused,
    Rejected,
    Relabeled,
    Release,
    Remind,
    Reported,
    Resend,
    Restart,
    Retire,
    SaveDevice,
    SetDesiredState,
    Settled,
    Show,
    Spread,
    Started,
    StartOn,
    StopOn,
    Suspend,
    UpdateFailed,
)
from vgd_kernel.features.deployments.control.placement_rules import (
    LAST_RESORT_LOAD,
    OFFLINE,
    STOPS_LATER,
    awaits_image,
    enroll,
    free_capacity,
    may_stay,
    prepare,
    why_missing,
    why_refused,
    why_unfit,
)
from vgd_kernel.features.deployments.planner import WORKERS_START, Candidate, Requirements, plan
from vgd_kernel.features.deployments.replicas import (
    Copy,
    Device,
    ReplicaSet,
    deployment_of,
    machine_of,
)
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.toolkit.distribution.placement import WhenAlone
from vgd_kernel.toolkit.telemetry.faults import failures, summarize

LOSSES_ALLOWED = 5
"""A replica fails after crashing this many workers within `LOSSES_WITHIN_S`, or within `MEMORY_S`
if it takes other deployments down. systemd stops after 5 starts in 10 s by default."""

LOSSES_WITHIN_S = 60.0

OWN_WORKER_S = 60.0
"""How long a replica waits for a missing embedded worker before it uses another machine."""

SPREAD_AFTER_S = 30.0
"""How long the embedded workers must stay up before replicas move back to them."""


class PlacementMachine:
    """Turns cluster events into effects.

    Attributes:
        workers: Workers with an open link, by address.
        outdated: Workers of other releases, which are not among those.
        rejected: Workers that are present but unusable, by name.
        busy: Why running workers are not responding, by address.
        why_offline: Given labels that no connected worker has, names a device that has them.
    """

    def __init__(self, *, own_workers: int = 0) -> None:
        """``own_workers`` is the number of embedded workers that the server supervises."""
        self._own_workers = own_workers
        self._own_changes = 0  # how often one has joined or left
        self._overdue_at = 0  # that count when the last wait for one ended
        self.items: dict[str, ReplicaSet] = {}
        self.workers: dict[str, WorkerCard] = {}
        self.outdated = OutdatedWorkers(self.copy)
        self.draining: set[str] = set()
        self.rejected: dict[str, Rejected] = {}
        self._modules: dict[str, frozenset[str]] = {}
        self.busy: dict[str, str] = {}
        self._suspects = Suspects()
        self._settled = False
        self._pinning = OfflinePolicy()
        self._addresses: dict[str, list[str]] = {}  # by worker name, oldest first
        self._short_of_resources: set[str] = set()  # IDs of instances
        self._displaced: set[str] = set()  # IDs of replicas that had to take any worker that was up
        self.why_offline: Callable[[Mapping[str, str]], str] = lambda labels: ""

    def copy(self, id: str) -> Copy | None:
        item = self.items.get(deployment_of(id))
        return item.copies.get(id) if item is not None else None

    def copies_on(self, address: str) -> Iterator[Copy]:
        card = self.workers.get(address)
        for item in self.items.values():
            yield from (copy for copy in item.planned if copy.address == address)
            if card is not None and (device := item.devices.get(card.name)) is not None:
                yield from (copy for copy in device.wanted() if copy.address == address)

    def worker_named(self, name: str) -> WorkerCard | None:
        """Return a worker that is connected."""
        addresses = self._addresses.get(name)
        return self.workers[addresses[0]] if addresses else None

    def _sync_instances(
        self, item: ReplicaSet, device: Device, kind: DeployKind = "nodes"
    ) -> Iterator[Effect]:
        """Reconcile one device's instances with their deployment."""
        card = self.worker_named(device.card.name)
        for copy in device.instances.values():
            before = copy.phase, copy.reason
            if copy.part is None or not item.is_wanted:
                runs_on = card is None and (copy.phase == "missing" or copy.reason == STOPS_LATER)
                yield from self._stop([copy])
                copy.reason = STOPS_LATER if runs_on else ""
            elif copy.phase == "failed":
                continue
            elif card is None:
                if self._settled:
                    copy.phase, copy.reason = "missing", self.outdated.why(copy.device) or OFFLINE
            elif not copy.address or item.is_outdated(copy):
                yield from self._start_instance(item, copy, card, kind)
            if (copy.phase, copy.reason) != before:
                yield Show(item.name, "")

    def _start_instance(
        self, item: ReplicaSet, copy: Copy, card: WorkerCard, kind: DeployKind
    ) -> Iterator[Effect]:
        why = why_unfit(copy, card, self._modules[card.address], self.copies_on(card.address))
        revision = item.revision_of(copy)
        # the part has the needs of the newest revision, which are not those of a rollout's base
        if not why or revision != item.revision:
            yield from self._update(item, copy, card.address, kind)
        elif copy.phase == "running":
            copy.ordered = revision
            yield self._keep_running(item, copy, why)
        else:
            yield from self._unassign(copy)
            yield from self._wait(item, copy, why)
            if copy.part is not None and copy.part.placement.resources:
                self._short_of_resources.add(copy.id)

    def _sync_device(self, name: str) -> Iterator[Effect]:
        for item in self.items.values():
            if name in item.devices:
                yield from self._sync_instances(item, item.devices[name])

    def _sync_group(self, item: ReplicaSet, kind: DeployKind = "nodes") -> Iterator[Effect]:
        for device in item.devices.values():
            yield from self._sync_instances(item, device, kind)

    def _use_freed(self) -> list[Effect]:
        """Start the replicas that were waiting for resources that have been released."""
        ids, self._short_of_resources = sorted(self._short_of_resources), set()
        devices = [copy.device for copy in map(self.copy, ids) if copy is not None]
        return [*(e for name in devices for e in self._sync_device(name)), *self._place_waiting()]

    def _relabel(self, card: WorkerCard) -> list[Effect]:
        addresses = self._addresses.get(card.name, [])
        for address in addresses:
            self.workers[address] = replace(self.workers[address], labels=card.labels)
        card = self.worker_named(card.name) or card
        self._pinning.record_card(card)
        items = self.items.values()
        effects: list[Effect] = [record for item in items for record in enroll(item, card)]
        effects += self._sync_device(card.name)
        hosted = [item for item in items if any(c.address in addresses for c in item.planned)]
        effects += self._arrange(hosted)
        effects += self._resend_orders([copy for item in items for copy in item.planned], card)
        return [*effects, *self._use_freed()]

    def _retire(self, event: Retire) -> Iterator[Effect]:
        if self.worker_named(event.device) is not None:
            return
        for item in self.items.values():
            if event.name in ("", item.name) and (device := item.devices.pop(event.device, None)):
                for copy in device.instances.values():
                    copy.part, copy.phase = None, "stopped"
                    yield SaveDevice(copy.id, copy.epoch, None)
                yield Show(item.name, f"device {event.device} was removed from the group")

    def _has_own_workers(self) -> bool:
        return self._own_workers > 0 or any(card.embedded for card in self.workers.values())

    def _awaits_own_worker(self) -> bool:
        if self._overdue_at == self._own_changes:
            return False
        return 0 < sum(card.embedded for card in self.workers.values()) < self._own_workers

    def _drop_worker(self, address: str) -> tuple[WorkerCard, list[Copy]]:
        """Forget a worker; return it with the replicas that it had."""
        copies = list(self.copies_on(address))
        card = self.workers.pop(address)
        self._own_changes += card.embedded
        del self._modules[address]
        self._addresses[card.name].remove(address)
        if not self._addresses[card.name]:
            del self._addresses[card.name]
        return card, copies

    def _stop(self, copies: Iterable[Copy]) -> list[Effect]:
        """Stop replicas without rescheduling them."""
        effects: list[Effect] = []
        for copy in copies:
            effects += self._unassign(copy)
            copy.phase, copy.reason, copy.problems = "stopped", "", ()
        return effects

    def _unassign(self, copy: Copy) -> list[Effect]:
        address, copy.address = copy.address, ""
        copy.preparing, copy.progress = None, ""
        return [StopOn(address, copy.id, copy.epoch)] if address in self.workers else []

    def _move(self, id: str) -> list[Effect]:
        copy = self.copy(id)
        if copy is None or copy.phase != "running":
            return []
        item = self.items[deployment_of(id)]
        asks = list(item.asks())
        if any(ask.near or ask.apart for ask in asks):
            return []  # its place is tied to that of others
        candidates = [worker for worker in self._candidates([]) if worker.id != copy.address]
        own = [ask for ask in asks if ask.id == id]
        place = plan(own, candidates, {}, more_come=self._has_own_workers()).places.get(id)
        if place is None:
            return []
        return [*self._unassign(copy), *self._start(item, copy, place)]

    def _own_loads(self) -> dict[str, int]:
        """Count the replicas on each embedded worker that is not draining, busy or isolating."""
        return {
            worker.id: worker.load
            for worker in self._candidates([])
            if worker.is_own and not worker.leaving and worker.load < LAST_RESORT_LOAD
        }

    def _spread(self, event: Spread) -> Iterator[Effect]:
        """Move displaced replicas between embedded workers, which share their files."""
        if event.own_changes != self._own_changes:
            return
        copies = list(filter(None, map(self.copy, sorted(self._displaced))))
        if self.busy or any(copy.phase == "starting" for copy in copies):
            yield Remind(SPREAD_AFTER_S, event)
            return
        loads = self._own_loads()
        for copy in copies:
            item, source = self.items[deployment_of(copy.id)], copy.address
            if source not in loads or any(each.is_shifted for each in item.planned):
                continue  # a restart would distort the comparison with a canary
            target = min(loads, key=loads.__getitem__)
            if loads[source] - loads[target] < 2:
                continue
            if effects := self._restart(Restart(copy.id, target)):
                loads[source] -= 1
                loads[target] += 1
                note = f"moving to {self.workers[target].name}, which is available again"
                yield Show(item.name, item.about(copy, note))
                yield from effects
        if len(loads) >= self._own_workers:
            self._displaced.clear()

    def _place_waiting(self) -> list[Effect]:
        """Place all replicas that are unplaced or on a draining worker."""
        waiting = [
            item
            for item in self.items.values()
            if any(copy.seeks_place or copy.address in self.draining for copy in item.planned)
        ]
        # Isolated replicas come last, each deployment alone, and get the workers that stay empty.
        isolated = {
            item.name: [item]
            for item in waiting
            if any(self._suspects.group(copy.id) for copy in item.planned)
        }
        batches = [item for item in waiting if item.name not in isolated], *isolated.values()
        return [effect for items in batches if items for effect in self._arrange(items)]

    def _with_isolation(self, ask: Requirements) -> Requirements:
        """Make a replica that is waiting for a dedicated worker avoid all shared ones."""
        if not self._suspects.is_waiting(ask.id):
            return ask
        group = self._suspects.group(ask.id)
        shared = frozenset(
            copy.address
            for item in self.items.values()
            for copy in item.wanted()
            if item.name != deployment_of(ask.id) and self._suspects.group(copy.id) != group
        )
        return replace(ask, avoid=shared)

    def _arrange(self, items: list[ReplicaSet], kind: DeployKind = "nodes") -> list[Effect]:
        """Reconcile the workers and revisions of these deployments' replicas."""
        if not self._settled:
            return [effect for item in items for effect in self._hold(item)]
        present = {
            copy.id: address
            for item in items
            for copy in item.planned
            if (address := copy.address or copy.suspended_on) in self.workers
        }
        asks, candidates = (ask for item in items for ask in item.asks()), self._candidates(items)
        awaits_own = self._awaits_own_worker()
        result = plan(
            map(self._with_isolation, asks),
            candidates,
            present,
            more_come=self._own_workers > 0,
            awaits_own=awaits_own,
        )
        effects: list[Effect] = []
        if awaits_own and WORKERS_START in result.waiting.values():
            effects.append(Remind(OWN_WORKER_S, Overdue(self._own_changes)))
        for item in items:
            for copy in item.planned:
                place = result.places.get(copy.id, "")
                why = result.waiting.get(copy.id, "")
                if awaits_image(copy, self.workers.get(copy.address), why):
                    # not `refused`: the pod that replaces this one must try the new revision
                    if copy.reason != why:
                        copy.reason = why
                        effects.append(Show(item.name, item.about(copy, why)))
                    continue
                if not place and may_stay(copy, self.workers.get(copy.address), self.draining):
                    place = copy.address
                    effects += self._stay(item, copy, result.waiting[copy.id])
                if place and (first := prepare(item, copy, place, kind)) is not None:
                    effects += first
                    continue
                if place and copy.address not in ("", place):
                    effects += self._unassign(copy)
                if place and (not copy.address or item.is_outdated(copy)):
                    effects += self._start(item, copy, place, kind)
                elif not place and copy.id in result.waiting:
                    effects += self._unassign(copy)
                    effects += self._wait(item, copy, result.waiting[copy.id])
        return effects

    def _hold(self, item: ReplicaSet) -> Iterator[Effect]:
        for copy in item.planned:
            if copy.phase == "waiting":
                yield from self._wait(item, copy, WORKERS_START)

    def _wait(self, item: ReplicaSet, copy: Copy, reason: str) -> Iterator[Effect]:
        labels = copy.part.placement.labels if copy.part else {}
        if upgrade := self.outdated.why_unused(labels):
            reason = f"{reason}. {upgrade}"
        elif labels and not any(card.matches(labels) for card in self.workers.values()):
            reason = self.why_offline(labels) or reason
        reason += why_refused(copy, self.rejected)
        if (copy.phase, copy.reason) != ("waiting", reason):
            copy.phase, copy.reason = "waiting", reason
            yield Show(item.name, item.about(copy, reason) if self._settled else "")

    def _stay(self, item: ReplicaSet, copy: Copy, why: str) -> Iterator[Effect]:
        """Report why a replica stays on a draining worker."""
        reason = f"it stays on {self.workers[copy.address].name}, which is being drained: {why}"
        if copy.reason != reason:
            copy.reason = reason
            yield Show(item.name, item.about(copy, reason))

    def _candidates(self, items: Iterable[ReplicaSet]) -> list[Candidate]:
        """Return the workers with the capacity that other deployments leave free."""
        names = {item.name for item in items}
        others = [
            copy
            for item in self.items.values()
            for copy in item.wanted()
            if copy.device or item.name not in names
        ]
        isolated = (copy for copy in others if self._suspects.group(copy.id))
        last_resort = {*self.busy, *(copy.address for copy in isolated)}
        return free_capacity(self.workers, self._modules, self.draining, others, last_resort)

    def _update(
        self, item: ReplicaSet, copy: Copy, address: str, kind: DeployKind = "nodes"
    ) -> list[Effect]:
        first = prepare(item, copy, address, kind)
        return self._start(item, copy, address, kind) if first is None else first

    def _building(self, event: Building) -> list[Effect]:
        copy = self.copy(event.name)
        if copy and copy.epoch == event.epoch and (copy.preparing or copy.phase != "running"):
            copy.progress = event.text
        return [Show(deployment_of(event.name), "")]

    def _prepared(self, event: Prepared) -> list[Effect]:
        order, copy = event.order, self.copy(event.order.name)
        if copy is None or copy.preparing != (order.address, order.revision):
            return []
        if copy.phase == "updating":  # the outcome of that order comes first
            return [Remind(0.5, event)]
        item = self.items[deployment_of(copy.id)]
        copy.prepared = copy.preparing if event.is_built else None
        copy.preparing, copy.progress = None, ""
        if event.why and copy.phase == "running":
            copy.ordered = order.revision
            return [self._keep_running(item, copy, event.why)]
        if device := item.devices.get(copy.device):
            return list(self._sync_instances(item, device, order.kind))
        return self._arrange([item], order.kind)

    def _start(
        self, item: ReplicaSet, copy: Copy, address: str, kind: DeployKind = "nodes"
    ) -> list[Effect]:
        runs_there = copy.phase in ("running", "updating") and copy.address == address
        copy.epoch += 1
        copy.suspended_on = ""
        copy.preparing, copy.progress = None, ""
        copy.phase = "updating" if runs_there else "starting"
        copy.address, copy.ordered = address, item.revision_of(copy)
        copy.last_machine = machine_of(self.workers[address])
        copy.is_shifted = copy.part is not None and copy.part.is_shifted
        copy.reason = copy.shortcoming
        revision = copy.startable(copy.ordered)
        return [
            Place(copy.id, copy.epoch, address),
            StartOn(address, copy.id, copy.epoch, revision, kind),
            Show(item.name, ""),
        ]

    def handle(self, event: ClusterEvent) -> list[Effect]:
        effects = [self._with_offline_behavior(effect) for effect in self._handle(event)]
        return [*self.outdated.hold(), *effects]

    def when_alone(self, copy: Copy) -> WhenAlone:
        """Return a replica's offline behavior."""
        return self._pinning.when_alone(copy)

    def _with_offline_behavior(self, effect: Effect) -> Effect:
        if not isinstance(effect, StartOn) or (copy := self.copy(effect.name)) is None:
            return effect
        return replace(effect, when_alone=self._pinning.order(copy, self.workers[effect.address]))

    def _resend_orders(
        self, copies: Iterable[Copy], newcomer: WorkerCard | None = None
    ) -> Iterator[Effect]:
        """Resend, in place, the orders of replicas whose offline behavior has changed."""
        for copy in copies:
            if self._pinning.is_outdated(copy, newcomer):
                yield from self._update(self.items[deployment_of(copy.id)], copy, copy.address)

    def _handle(self, event: ClusterEvent) -> list[Effect]:
        match event:
            case Load():
                return self._load(event)
            case SetDesiredState():
                return self._set_desired_state(event)
            case Suspend(names):
                return list(self._suspend(names))
            case Forget(name):
                return self._forget(name)
            case Retire():
                return [*self._retire(event), *self._place_waiting()]
            case Settled(away, last):
                self._settled = True
                groups = [e for item in self.items.values() for e in self._sync_group(item)]
                return [*groups, *self._mark_missing(away, last), *self._place_waiting()]
            case Release(group, clears):
                if clears:
                    self._suspects.clear(group)
                elif wait_s := self._suspects.release(group):
                    return [Remind(wait_s, event)]
                return self._place_waiting()
            case Overdue(own_changes):
                self._overdue_at = max(self._overdue_at, own_changes)
                return self._place_waiting()
            case Spread():
                return list(self._spread(event))
            case Expired():
                return self._expire(event)
            case Resend(name):
                return self._resend(name)
            case Joined() | Outdated() | Relabeled() | Rejected() | Lost() | Busy() | Drain():
                return self._handle_worker_event(event)
            case _:
                return self._handle_replica_event(event)

    def _handle_worker_event(
        self, event: Joined | Outdated | Relabeled | Rejected | Lost | Busy | Drain
    ) -> list[Effect]:
        """Handle a change in a worker's membership or availability."""
        match event:
            case Joined():
                return self._join(event)
            case Outdated():
                return self._join_outdated(event)
            case Relabeled(card):
                return self._relabel(card)
            case Rejected(card, why):
                self.rejected.pop(card.name, None)
                if why:
                    self.rejected[card.name] = event
                return self._place_waiting()
            case Lost():
                return self._on_lost(event)
            case Busy():
                return self._note_busy(event)
            case Drain(address, on):
                (self.draining.add if on else self.draining.discard)(address)
                for copy in self.copies_on(address):
                    copy.reason = copy.shortcoming
                return self._place_waiting()

    def _handle_replica_event(
        self,
        event: Started | Reported | Building | Prepared | Refused | UpdateFailed | Move | Restart,
    ) -> list[Effect]:
        """Handle a report about a replica, or a request to move or restart it."""
        match event:
            case Started():
                return self._started(event)
            case Reported():
                return self._report(event)
            case Building():
                return self._building(event)
            case Prepared():
                return self._prepared(event)
            case Refused():
                return self._refuse(event)
            case UpdateFailed():
                return self._on_update_failed(event)
            case Move(name):
                moved = self.copy(name)
                return [] if moved and self.when_alone(moved) == "here" else self._move(name)
            case Restart():
                return self._restart(event)

    def _suspend(self, ids: Iterable[str]) -> Iterator[Effect]:
        for copy in filter(None, map(self.copy, ids)):
            copy.is_suspended = True
            if copy.is_placed:
                copy.suspended_on = copy.address
                yield from self._unassign(copy)
                copy.phase, copy.reason = "waiting", "state is moving between its parts"
                yield Show(deployment_of(copy.id), "")

    def _forget(self, name: str) -> list[Effect]:
        """Remove a deployment, and stop its replicas."""
        item = self.items.pop(name, None)
        copies = item.copies.values() if item is not None else ()
        for copy in copies:
            self._pinning.forget(copy.id)
            self._displaced.discard(copy.id)
            self._suspects.forget(copy.id)
        return [*self._stop(copies), *self._use_freed()]

    def _load(self, event: Load) -> list[Effect]:
        item = ReplicaSet(event.name, event.revision, event.first_epoch, is_wanted=event.wanted)
        item.restore(event.epochs, event.cards)
        item.take(event.parts)
        self.items[event.name] = item
        if event.wanted:
            for copy in item.wanted():
                self._displaced.add(copy.id)
                copy.phase = "settling"
                copy.reason = (
                    "the server has just started and is looking for the worker that ran it"
                )
        return [Show(event.name, "")]

    def _set_desired_state(self, event: SetDesiredState) -> list[Effect]:
        item = self.items.setdefault(
            event.name, ReplicaSet(event.name, event.revision, event.first_epoch)
        )
        item.revision, item.is_wanted = event.revision, event.wanted
        for copy in item.copies.values():
            copy.is_suspended = False
        effects = self._stop(item.take(event.parts))
        if item.group_parts:
            for card in self.workers.values():
                effects += enroll(item, card)
        if not event.wanted:
            effects += [*self._stop(item.planned), *self._sync_group(item)]
            return [*effects, Show(item.name, "stopped"), *self._use_freed()]
        for copy in item.wanted():
            revision = item.revision_of(copy) if copy.device else item.revision
            if copy.ordered != revision or not copy.is_placed:
                self._clear_losses(copy)
                copy.refused = 0
            if not copy.is_placed and copy.phase != "missing":
                copy.phase, copy.reason = "waiting", ""
        effects += self._sync_group(item, event.kind)
        effects += self._arrange([item], event.kind)
        effects += self._resend_orders(item.planned)
        freed = any(isinstance(effect, StopOn) for effect in effects)
        return [*effects, *(self._use_freed() if freed or self._short_of_resources else ())]

    def _leave_former(self, card: WorkerCard) -> Iterator[Effect]:
        """Forget a worker's previous process, if it restarted before its exit was noticed."""
        former = self._pinning.last_card(card.home)
        if former and former.address != card.address:
            self.outdated.remove(former.address)
            if self.workers.get(former.address) == former:
                yield from self._leave(former.address)

    def _join_outdated(self, event: Outdated) -> list[Effect]:
        card = event.card
        effects = [*self._leave_former(card), *self.outdated.add(event), *self.outdated.hold()]
        self.rejected.pop(card.name, None)
        self._pinning.record_card(card)
        for hosted in event.hosted:
            if (copy := self.copy(hosted["name"])) is not None and copy.phase == "missing":
                self._pinning.adopt(copy, card, hosted.get("when_alone"))
        for copy in (copy for item in self.items.values() for copy in item.planned):
            if copy.phase == "missing" and self._pinning.is_home(copy, card):
                copy.reason = self.outdated.why(card.name)
        return [*effects, *self._sync_device(card.name), *self._place_waiting()]

    def _lose_outdated(self, card: WorkerCard) -> list[Effect]:
        """Keep waiting for the pinned replicas, whose newest state is on that worker's disk."""
        effects: list[Effect] = []
        for copy in self.outdated.remove(card.address):
            if self.when_alone(copy) == "anywhere":
                copy.phase = "waiting"
            copy.reason = why_pinned(card.name)
            effects.append(Show(deployment_of(copy.id), ""))
        return [*effects, *self._sync_device(card.name), *self._place_waiting()]

    def _join(self, event: Joined) -> list[Effect]:
        card = event.card
        effects = list(self._leave_former(card))
        is_new = card.address not in self.workers
        if not is_new and self.workers[card.address].name != card.name:
            effects += self._leave(card.address)
        if card.address not in self.workers:
            self._addresses.setdefault(card.name, []).append(card.address)
            self._own_changes += card.embedded
        self.workers[card.address] = card
        self.rejected.pop(card.name, None)
        self._modules[card.address] = event.modules
        self._pinning.record_card(card)
        self.busy.pop(card.address, None)
        if self.worker_named(card.name) is card:
            for item in self.items.values():
                effects += enroll(item, card)
                device = item.devices.get(card.name)
                if device and is_new:
                    for instance in device.wanted():
                        instance.refused = 0  # the device may have been repaired
                        if instance.phase == "failed" and not instance.ends_workers:
                            instance.phase = "waiting"
        for id in self._suspects.explain(event.at_last_exit, event.now):
            copy = self.copy(id)
            if copy is not None and copy.phase in ("waiting", "missing"):
                lost = Lost(card.address, "its process exited", event.now)
                neighbors = [str(hosted["name"]) for hosted in event.hosted]
                if self._charge(copy, card, lost, neighbors):
                    item = self.items[deployment_of(id)]
                    effects.append(Show(item.name, item.about(copy, copy.reason)))
        for hosted in event.hosted:
            effects += self._adopt(card, hosted)
        effects += self._sync_device(card.name)
        copies = [copy for item in self.items.values() for copy in item.planned]
        for copy in copies:
            if copy.phase == "missing" and self._pinning.is_home(copy, card):
                effects += self._restart_pinned(copy, card)
        effects += [*self._resend_orders(copies, card), *self._place_waiting()]
        if is_new and card.embedded and self._displaced:
            loads = self._own_loads().values()
            if loads and max(loads) - min(loads) > 1:
                effects.append(Remind(SPREAD_AFTER_S, Spread(self._own_changes)))
        return effects

    def _leave(self, address: str) -> Iterator[Effect]:
        """Forget a worker's previous process; the new one reports which replicas it runs."""
        card, copies = self._drop_worker(address)
        self.draining.discard(address)
        for copy in copies:
            copy.address, copy.phase = "", "missing"
            item = self.items[deployment_of(copy.id)]
            yield Show(item.name, item.about(copy, f"worker {card.name} restarted"))

    def _adopt(self, card: WorkerCard, hosted: Mapping[str, Any]) -> list[Effect]:
        """Take over a replica that a worker runs, or have it stopped when it is stale."""
        id, epoch = str(hosted["name"]), int(hosted["epoch"])
        copy = self.copy(id)
        if (
            copy is None
            or copy.part is None
            or copy.phase not in ("settling", "waiting", "missing")
            or epoch > copy.epoch
            or (copy.device and self.worker_named(copy.device) is not card)
            # On its last worker, an older epoch has missed an order but has the newest state.
            or (epoch < copy.epoch and not self._pinning.is_home(copy, card))
            or not card.matches(copy.part.placement.labels)
        ):
            return [StopOn(card.address, id, epoch)]
        item = self.items[deployment_of(id)]
        self._displaced.discard(id)
        copy.phase, copy.reason, copy.address = "running", "", card.address
        copy.preparing, copy.progress = None, ""
        copy.runs = copy.ordered = int(hosted["revision"])
        copy.last_machine = machine_of(card)
        copy.problems, copy.faults = tuple(hosted.get("problems", ())), faults_of(hosted)
        self._pinning.adopt(copy, card, hosted.get("when_alone"))
        effects: list[Effect] = [FollowOn(card.address, id, epoch)] if epoch == copy.epoch else []
        effects.append(Show(item.name, item.about(copy, f"found running on {card.name}")))
        if copy.device and epoch == copy.epoch:
            return effects  # `_sync_instances` updates it
        if (copy.runs, epoch) != (item.revision, copy.epoch) or self._pinning.is_outdated(copy):
            effects += (self._update if epoch == copy.epoch else self._start)(
                item, copy, card.address
            )
        return effects

    def _restart_pinned(self, copy: Copy, card: WorkerCard) -> list[Effect]:
        """Stop waiting for a replica whose worker has returned without it."""
        copy.phase, copy.reason = "waiting", ""
        fits = copy.part is not None and card.matches(copy.part.placement.labels)
        if fits and self._pinning.awaits_home(copy, ended=True):
            return self._start(self.items[deployment_of(copy.id)], copy, card.address)
        return []

    def _on_lost(self, event: Lost) -> list[Effect]:
        self.draining.discard(event.address)
        self.busy.pop(event.address, None)
        if (outdated := self.outdated.cards.get(event.address)) is not None:
            return self._lose_outdated(outdated)
        if event.address not in self.workers:
            return []
        card, copies = self._drop_worker(event.address)
        ids = [copy.id for copy in copies]
        self._displaced.update(ids)
        pinned = [c.id for c in copies if self._pinning.awaits_home(c, ended=event.ended)]
        effects = list(self._clear_failed(event, ids))
        verdict = self._suspects.judge(event, ids, may_split=not pinned)
        for copy in copies:
            item, is_pinned = self.items[deployment_of(copy.id)], copy.id in pinned
            copy.address, copy.phase, copy.reason = "", "waiting", ""
            copy.was_lost |= event.ended or not is_pinned
            note = f"worker {card.name} was lost: {event.why}"
            if copy.id in verdict.charged and self._charge(copy, card, event, ids):
                note = f"{note}. {copy.reason}"
            elif is_pinned:
                copy.phase, copy.missed, copy.reason = "missing", ("", 0.0), why_pinned(card.name)
            elif not event.ended and self.when_alone(copy) == "once":
                copy.phase, copy.missed = "missing", (event.address, event.now)
                copy.reason = (
                    f"worker {card.name} is unreachable ({event.why}) and may still be running "
                    "it; it starts elsewhere when its lease expires"
                )
            elif event.ended:
                note = f"{note.rstrip('.')}. Its last seconds are missing from the metrics."
            effects.append(Show(item.name, item.about(copy, note)))
        effects += self._sync_device(card.name)
        return [*self._reminders(verdict), *effects, *self._place_waiting()]

    def _charge(self, copy: Copy, card: WorkerCard, lost: Lost, ids: Iterable[str]) -> bool:
        """Blame a replica for a lost worker that ran ``ids``; return True if it is now failed."""
        copy.losses = [*(t for t in copy.losses if t > lost.now - LOSSES_WITHIN_S), lost.now]
        neighbors = [id for id in ids if deployment_of(id) != deployment_of(copy.id)]
        is_harmful = neighbors and lost.cause != "stopped"
        if lost.cause == "stuck":
            copy.reason = (
                f"worker {card.name} was blocked by it: {lost.why}. Run the slow node in a "
                "process or increase the limit, then deploy again."
            )
        elif (count := self._suspects.charges(copy.id) if is_harmful else len(copy.losses)) >= (
            LOSSES_ALLOWED
        ):
            copy.reason = (
                f"{count} workers were lost while running it (last: {card.name}, {lost.why}). The "
                "flow may be crashing its process. Check the worker's log, fix the flow and "
                "deploy again."
            )
        else:
            return False
        copy.phase, copy.ends_workers = "failed", True
        self._suspects.mark_failed(copy.id, neighbors, lost.now)
        return True

    def _clear_losses(self, copy: Copy) -> None:
        copy.losses.clear()
        copy.was_lost = copy.ends_workers = False
        self._suspects.forget(copy.id)

    def _clear_failed(self, lost: Lost, ids: list[str]) -> Iterator[Effect]:
        """Restart the failed replicas that may have been blamed for a neighbor's crashes."""
        for copy in map(self.copy, self._suspects.clear_failed(lost, ids)):
            if copy is not None and copy.phase == "failed" and copy.ends_workers:
                copy.phase, copy.reason, copy.losses, copy.ends_workers = "waiting", "", [], False
                item = self.items[deployment_of(copy.id)]
                note = (
                    "restarting: workers are also being lost without it, so it may not be the cause"
                )
                yield Show(item.name, item.about(copy, note))
                yield from self._sync_device(copy.device)

    def _reminders(self, verdict: Diagnosis) -> Iterator[Effect]:
        if verdict.group:
            yield Remind(verdict.wait_s, Release(verdict.group))
            yield Remind(MEMORY_S, Release(verdict.group, clears=True))

    def _mark_missing(
        self, away: Mapping[str, WorkerCard], last: Mapping[str, WorkerCard]
    ) -> Iterator[Effect]:
        """Mark replicas as missing if they may still run where the previous server put them."""
        homes = {card.home for card in self.workers.values() if card.home}
        for id, card in {**last, **away}.items():
            copy = self.copy(id)
            if copy is None or copy.phase not in ("settling", "waiting") or card.home in homes:
                continue
            if copy.device:
                continue
            self._pinning.adopt(copy, card)
            if self._pinning.awaits_home(copy, ended=True):
                copy.missed = "", 0.0
                copy.reason = self.outdated.why(card.name) or why_pinned(card.name)
            elif id in away and self.when_alone(copy) != "anywhere":
                copy.missed = card.address, NEVER_SEEN
                copy.reason = self.busy.get(card.address) or why_missing(card.name, self.rejected)
            else:
                continue
            copy.phase = "missing"
            item = self.items[deployment_of(id)]
            yield Show(item.name, item.about(copy, copy.reason))

    def _note_busy(self, event: Busy) -> list[Effect]:
        if self.busy.pop(event.address, "") == event.reason == "":
            return []
        if event.reason:
            self.busy[event.address] = event.reason
        names = dict.fromkeys(deployment_of(copy.id) for copy in self.copies_on(event.address))
        return [Show(name, "") for name in names]

    def _expire(self, event: Expired) -> list[Effect]:
        for item in self.items.values():
            for copy in item.planned:
                if copy.phase == "missing" and copy.missed == (event.address, event.lost_at):
                    copy.phase, copy.reason = "waiting", ""
        return self._place_waiting()

    def _started(self, event: Started) -> list[Effect]:
        copy = self._awaited(event.name, event.epoch)
        if copy is None:
            return []
        item = self.items[deployment_of(copy.id)]
        copy.runs = copy.startable(copy.ordered)
        copy.phase, copy.problems = "running", event.problems
        copy.faults, copy.reason = event.faults, copy.shortcoming
        note = f"running on {self.workers[copy.address].name}, revision {copy.runs}"
        self._pinning.confirm(copy)
        return [Show(item.name, item.about(copy, note)), *self._resend_orders([copy])]

    def _report(self, event: Reported) -> list[Effect]:
        copy = self.copy(event.name)
        if copy is None or copy.epoch != event.epoch or copy.phase != "running":
            return []
        item = self.items[deployment_of(copy.id)]
        before, now = failures(copy.faults), failures(event.faults)
        copy.faults = event.faults
        note = f"degraded: {summarize(now)}" if now else "all nodes have recovered"
        has_changed = [fault.node for fault in now] != [fault.node for fault in before]
        return [Show(item.name, item.about(copy, note) if has_changed else "")]

    def _refuse(self, event: Refused) -> list[Effect]:
        copy = self._awaited(event.name, event.epoch)
        if copy is None:
            return []
        item = self.items[deployment_of(copy.id)]
        copy.phase, copy.reason, copy.address = "failed", event.why, ""
        note = item.about(copy, f"failed to start: {event.why}")
        return [Show(item.name, note), *self._place_waiting()]

    def _on_update_failed(self, event: UpdateFailed) -> list[Effect]:
        copy = self._awaited(event.name, event.epoch)
        if copy is None:
            return []
        item = self.items[deployment_of(copy.id)]
        copy.phase, copy.problems = "running", event.problems
        copy.runs, copy.faults = event.revision, event.faults
        self._pinning.confirm(copy)
        return [self._keep_running(item, copy, event.why)]

    def _keep_running(self, item: ReplicaSet, copy: Copy, why: str) -> Show:
        copy.refused = copy.ordered
        copy.reason = copy.refusal = (
            f"revision {copy.ordered} could not be applied, so revision {copy.runs} keeps "
            f"running: {why}"
        )
        return Show(item.name, item.about(copy, copy.reason))

    def _restart(self, event: Restart) -> list[Effect]:
        copy = self.copy(event.name)
        if copy is None or copy.phase not in ("running", "failed"):
            return []
        if copy.phase == "failed":
            self._clear_losses(copy)
            copy.phase, copy.reason = "waiting", ""
            return [*self._sync_device(copy.device), *self._place_waiting()]
        item, address = self.items[deployment_of(copy.id)], event.address or copy.address
        if address != copy.address:
            asks = list(item.asks())
            if self.when_alone(copy) == "here" or any(ask.near or ask.apart for ask in asks):
                return []  # its place is tied to its machine, or to that of others
            candidates = [worker for worker in self._candidates([]) if worker.id == address]
            own = [ask for ask in asks if ask.id == copy.id]
            if not plan(own, candidates, {}, more_come=self._has_own_workers()).places:
                return []
        return [*self._unassign(copy), *self._start(item, copy, address)]

    def _resend(self, id: str) -> list[Effect]:
        copy = self.copy(id)
        if copy is None or copy.phase != "running" or copy.preparing:
            return []
        item = self.items[deployment_of(id)]
        return [] if item.is_outdated(copy) else self._start(item, copy, copy.address)

    def _awaited(self, id: str, epoch: int) -> Copy | None:
        """Return the replica that awaits this start result; None if the result is stale."""
        copy = self.copy(id)
        if copy is None or copy.epoch != epoch or copy.phase not in ("starting", "updating"):
            return None
        return copy

    def check(self) -> None:
        """Assert the invariants that hold between events."""
        for item in self.items.values():
            for copy in item.copies.values():
                place = f"{copy.id}: {copy.phase} at {copy.address!r}"
                assert copy.is_placed == bool(copy.address), place
                assert not copy.address or copy.address in self.workers, place
                assert not copy.address or copy.part is not None, place
                if copy.device and copy.address:
                    assert self.workers[copy.address].name == copy.device, place
