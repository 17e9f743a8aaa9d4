"""Runs the placement state machine: feeds it events, and executes its decisions on workers.

Also opens and monitors the link to each worker, and finds out whether a lost worker has exited.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import os
import signal
import sqlite3
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.features.deployments.activity import ActivityReader
from vgd_kernel.features.deployments.bundle_manager import BundleManager
from vgd_kernel.features.deployments.control.backlogs import BacklogTracker
from vgd_kernel.features.deployments.control.catalog import Catalog, DeploymentSpec
from vgd_kernel.features.deployments.control.journals import Journals
from vgd_kernel.features.deployments.control.leadership import Leadership
from vgd_kernel.features.deployments.control.orders import Orders, Preparer
from vgd_kernel.features.deployments.control.placement_events import (
    NEVER_SEEN,
    Busy,
    Cause,
    ClusterEvent,
    Effect,
    Expired,
    FollowOn,
    Forget,
    Joined,
    Load,
    Lost,
    Outdated,
    Place,
    PrepareOn,
    Refused,
    Rejected,
    Remind,
    Reported,
    SaveDevice,
    Settled,
    Show,
    StartOn,
    StopOn,
)
from vgd_kernel.features.deployments.control.placement_rules import why_busy
from vgd_kernel.features.deployments.control.placement_state import PlacementMachine
from vgd_kernel.features.deployments.control.unreachable import UnreachableWorkers
from vgd_kernel.features.deployments.control.uplinks import Uplinks
from vgd_kernel.features.deployments.control.wiring_publisher import WiringPublisher
from vgd_kernel.features.deployments.errors import WorkerBusyError, WorkerRefusedError
from vgd_kernel.features.deployments.lease import LEASE_CHECK_S, lease_s
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.packages import modules_of
from vgd_kernel.features.deployments.replicas import deployment_of
from vgd_kernel.features.deployments.state_sync import StateWriter
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.features.deployments.store.replicas import CopyTable, PlacedCopy
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.deployments.vitals import Vitals, keep_in_contact, poll_vitals
from vgd_kernel.model.errors import WorkerLostError
from vgd_kernel.model.flow import Entry
from vgd_kernel.services.cluster.card import RESTART, WorkerCard
from vgd_kernel.services.cluster.handshake import RELEASE, why_outdated
from vgd_kernel.services.contexts.config import ContextSettings
from vgd_kernel.services.store import Store
from vgd_kernel.system.process import describe_exit, runs
from vgd_kernel.system.signals import KILL
from vgd_kernel.system.tasks import TaskSet, cancel_and_wait
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.telemetry.faults import Fault

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.trust import Trust
    from vgd_kernel.services.outboxes import Waiting


RETRY_S = 2.0
"""The retry interval for a worker that was unreachable when the server started."""

GROUP_SHOW_S = 0.2
"""Changes to a group's devices are batched, because each announcement scans all of them."""

FIRST_WORKER_S, OTHER_WORKERS_S = 60.0, 5.0
"""How long stored deployments wait for the server's own workers, and for the rest after one."""

logger = logging.getLogger(__name__)


class Controller:
    """Feeds a queue of events to the placement machine, and executes its effects in order.

    Attributes:
        machine: The placement machine; read-only for other classes.
        links: Open links to the workers of this release, by address.
        outdated: Those to the workers of other releases; see `services.cluster.handshake`.
        uplinks: The connections that workers have dialed.
        types_of: Returns the node types of a revision.
        confine: Returns the entries of a revision under its policy, and the sandbox of its order.
        backlogs: The messages queued on the workers' disks.
        give: Resolves the secrets in entries that are sent to a worker.
        bundling: Supplies workers with the Python environments of revisions.
        preparers: By node type, a step that readies a worker for a flow with such a node.
        vitals_listeners: Are called with each heartbeat of a worker.
        fault_sources: Return further faults of a deployment, for its status.
        trust: This server's identity; without it, only local workers are used.
        leading: Whether this server may give orders; in a group of servers, only the leader may.
        vitals: The workers' health metrics, by address.
        screen: Admits a new link and may change its labels; it closes a link that it rejects.
        labeled: Returns a card with the labels that were set on the server.
        jobs_on: Returns the names of the running jobs that a worker's restart may interrupt.
        on_link: Called with a worker's address and its new link, or None when that is lost.
        on_routes: Called with a worker's address and the HTTP routes of its replicas.
    """

    def __init__(
        self,
        store: Store,
        catalog: Catalog,
        journals: Journals,
        *,
        silent_after_s: float,
        busy_limit_s: float,
        own_workers: int,
        contexts: ContextSettings,
        on_frame: Callable[[str, dict[str, Any]], None],
        on_show: Callable[[str], None],
        on_lost: Callable[[WorkerCard], None],
        exit_code: Callable[[WorkerCard], Awaitable[int | None]],
        on_refused: Callable[[WorkerCard, str], None],
    ) -> None:
        """Create the controller without starting it.

        Args:
            journals: Receives the workers' log records.
            silent_after_s: A worker without a heartbeat for this long is lost.
            busy_limit_s: A worker whose event loop is blocked for this long is lost.
            own_workers: How many workers the server starts itself.
            contexts: The flows' context stores, and how often their state is saved.
            on_frame: Called with a replica's ID and one of its live frames.
            on_show: Called with a deployment's name when its phase may have changed.
            on_lost: Called with the card of a worker whose link is lost.
            exit_code: Returns the exit code of an embedded worker, if it is known.
            on_refused: Called with the card of a rejected worker, and the reason.
        """
        self.machine = PlacementMachine(own_workers=own_workers)
        self.links: dict[str, Link] = {}
        self.outdated: dict[str, Link] = {}
        self.uplinks = Uplinks(self.links, self.see, silent_after_s)
        self._unreachable = UnreachableWorkers()
        self.backlogs = BacklogTracker(catalog, self.machine, journals, on_show)
        self._wirer = WiringPublisher(catalog, self.machine, self.links, self.backlogs)
        self._store = store
        self._journals = journals
        self._silent_after_s = silent_after_s
        self._busy_limit_s = busy_limit_s
        self._busy_since: dict[str, float] = {}  # workers that are too busy to open a link
        self._exit_code = exit_code
        self.leading = Leadership()
        self._states = StateWriter(
            store[StateTable],
            write=self.leading.write,
            on_commit=lambda *frame: self._orders.confirm(*frame),
            on_gap=lambda *copy: self._orders.follow_again(*copy),
        )
        self._on_frame = on_frame
        self._on_show = on_show
        self._on_lost = on_lost
        self._on_refused = on_refused
        self.trust: Trust | None = None
        self.vitals: dict[str, Vitals] = {}
        self._outboxes: dict[str, Mapping[str, Waiting]] = {}  # of the workers that report any
        self.screen: Callable[[Link], Awaitable[bool]] | None = None
        self.labeled: Callable[[WorkerCard], WorkerCard] = lambda card: card
        self.jobs_on: Callable[[WorkerCard], Awaitable[str]] = lambda card: asyncio.sleep(0, "")
        self.on_link: Callable[[str, Link | None], None] = lambda address, link: None
        self.on_routes: Callable[[str, dict[str, Any]], None] = lambda address, routes: None
        self.types_of = catalog.types_of
        self.confine: Callable[[Revision, list[Entry]], tuple[list[Entry], dict[str, Any]]]
        self.confine = lambda revision, entries: (entries, {})
        self.give: Callable[[Iterable[Entry]], list[Entry]] = list
        self.bundling: BundleManager
        self.preparers: dict[str, Preparer] = {}
        self.vitals_listeners: list[Callable[[Link, Vitals], None]] = []
        self.fault_sources: list[Callable[[DeploymentSpec], list[Fault]]] = []
        self._events: asyncio.Queue[tuple[ClusterEvent, asyncio.Event]] = asyncio.Queue()
        self._attempts: dict[str, asyncio.Event] = {}  # set when the attempt to link has ended
        self._unannounced: set[str] = set()
        self._tasks = TaskSet("controller")
        self._orders = Orders(
            self,
            store,
            journals,
            states=self._states,
            wirer=self._wirer,
            contexts=contexts,
            tasks=self._tasks,
        )

    async def start(self, specs: Iterable[DeploymentSpec], expected: Callable[[], int]) -> None:
        """Load the stored deployments, and check whether their workers still run them.

        If none does, they wait briefly for the ``expected`` workers, to spread over them.
        """
        workers: dict[str, WorkerCard] = {}
        epochs: defaultdict[str, dict[str, int]] = defaultdict(dict)
        for copy in await asyncio.to_thread(self._store[CopyTable].all):
            epochs[copy.deployment][copy.id] = copy.epoch
            if copy.worker:
                workers[copy.id] = WorkerCard.from_text(copy.worker)
        for spec in specs:
            row = spec.row
            is_wanted = row.desired == "running"
            self.post(
                Load(
                    row.name,
                    row.revision,
                    spec.parts,
                    is_wanted,
                    row.first_epoch,
                    epochs[row.name],
                    workers,
                )
            )
        self._tasks.spawn(self._states.run())
        self._tasks.spawn(self.leading.run())
        self._tasks.spawn(self.uplinks.follow(self.leading))
        if self.trust is not None:
            self._tasks.spawn(self.trust.run(self.all_links))
        self._tasks.spawn(self._drive())
        self._tasks.spawn(self._settle(workers, expected))

    def all_links(self) -> list[Link]:
        """Return the open links, including those to outdated workers."""
        return [*self.outdated.values(), *self.links.values()]

    async def _settle(self, workers: dict[str, WorkerCard], expected: Callable[[], int]) -> None:
        """Reconnect to each replica's last worker; ``workers`` is keyed by replica ID."""
        cards = {card.address: card for card in workers.values()}
        for card in cards.values():
            self._unreachable.reach(card)
        results = await asyncio.gather(*map(self._is_away, cards.values()))
        away = {address for address, is_away in zip(cards, results, strict=True) if is_away}
        missed = {id: card for id, card in workers.items() if card.address in away}
        if not (away or self.links):
            await self._gather(expected)
        self.post(Settled(missed, workers))
        for address in away:
            self._tasks.spawn(self._await_return(cards[address]))
        if away and await self.leading.leases_over():
            refused = {each.card.address for each in self.machine.rejected.values()}
            for address in away - refused:  # one that rejects us may ignore our lease
                self._tasks.spawn(self._expire_unless_busy(cards[address]))

    async def _gather(self, expected: Callable[[], int]) -> None:
        until_s = time.monotonic() + FIRST_WORKER_S
        while len(self.machine.workers) < expected() and (now_s := time.monotonic()) < until_s:
            if self.machine.workers:
                until_s = min(until_s, now_s + OTHER_WORKERS_S)
            await asyncio.sleep(0.05)

    async def _expire_unless_busy(self, card: WorkerCard) -> None:
        """Let replicas start elsewhere, but not while their worker is in the middle of a call."""
        address = card.address
        await self.leading.leases_over(lease_s(card.uplink))
        while self._is_busy(address):  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(LEASE_CHECK_S)
        self.post(Expired(address, NEVER_SEEN))

    def _is_busy(self, address: str) -> bool:
        since_s = self._busy_since.get(address)
        return since_s is not None and time.monotonic() - since_s < self._busy_limit_s

    async def _is_away(self, card: WorkerCard) -> bool:
        """Try to reach a worker; return True if it is unreachable but may still be running."""
        await self._ensure_link(card).wait()
        if card.address in self.links or card.address in self.outdated:
            return False
        if self._is_busy(card.address):
            return True
        if any(_is_successor(link.card, card) for link in self.all_links()):
            return False
        rejection = self.machine.rejected.get(card.name)
        is_refused = rejection is not None and rejection.card.address == card.address
        if card.embedded:
            self._on_lost(card)
        ended = await has_exited(card)
        if ended and is_refused:
            await self.post(Rejected(card)).wait()
        return not ended

    async def _await_return(self, card: WorkerCard) -> None:
        """Wait until an unreachable worker reconnects or exits, then post `Expired`."""
        while await self._is_away(card):  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(RETRY_S)
        self.post(Expired(card.address, NEVER_SEEN))

    def see(self, cards: list[WorkerCard]) -> None:
        for card in self._unreachable.see(cards, time.monotonic()):
            self.post(Rejected(card))
        for card in cards:
            if card.address not in self._attempts and not self.uplinks.has_dialed_in(card):
                self._ensure_link(card)

    def _ensure_link(self, card: WorkerCard) -> asyncio.Event:
        """Open a link unless one is open or opening; return an event set after the attempt."""
        if card.address not in self._attempts:
            self._attempts[card.address] = asyncio.Event()
            self._tasks.spawn(self._run_link(card, self._attempts[card.address]))
        return self._attempts[card.address]

    async def _run_link(self, card: WorkerCard, attempted: asyncio.Event) -> None:
        is_busy = False
        try:
            await self.leading.held()  # a connection renews the lease
            if card.embedded and card.is_outdated:
                raise WorkerRefusedError(
                    f"Built-in worker {card.name} runs {card.version}, and the server runs "
                    f"{RELEASE}. If its replacement does too, restart the server."
                )
            identity = self.trust.identity if self.trust else None
            if card.uplink:
                link = await Link.over(self.uplinks.devices.get(card.address))
            else:
                link = await Link.connect(card, identity, heartbeat_timeout_s=self._silent_after_s)
            link.is_outdated = link.card.is_outdated
            if self.screen is not None and not await self.screen(link):
                return
            self._unreachable.reach(card)
            if link.is_outdated:
                self.outdated[card.address] = link
                self.post(Outdated(link.card, tuple(link.hosted)))
                attempted.set()
                await self._monitor_outdated(link)
                return
            self.links[card.address] = link
            self.uplinks.note_link(link.card)
            self.on_link(card.address, link)
            hosted = tuple(link.hosted)
            modules = modules_of(link, link.packages)
            self.post(Joined(link.card, hosted, modules, link.at_last_exit, time.monotonic()))
            self._busy_since.pop(card.address, None)
            attempted.set()
            await self._monitor(link)
        except WorkerRefusedError as error:
            await self._reject(card, str(error))
            if card.embedded:  # for example, left over from an upgrade: replace it
                self._on_lost(card)
        except WorkerBusyError:
            is_busy = True
            self._busy_since.setdefault(card.address, time.monotonic())
            self.post(Busy(card.address, why_busy(card.name, (), self._busy_limit_s)))
        except WorkerLostError as error:
            logger.debug("%s", error)  # it may be starting, and is tried again
            if reason := self._unreachable.fail(card):
                await self._reject(card, reason)
            elif card.name in self.machine.rejected and not card.uplink:
                await self.post(Rejected(card)).wait()
        finally:
            if not is_busy and self._busy_since.pop(card.address, None) is not None:
                self.post(Busy(card.address))
            attempted.set()
            del self._attempts[card.address]

    async def _reject(self, card: WorkerCard, reason: str) -> None:
        rejected = Rejected(card, reason)
        if self.machine.rejected.get(card.name) != rejected:  # report once, not on every retry
            logger.warning("%s", reason)
            if (device := self.uplinks.devices.get(card.address)) is not None:
                device.report_refusal(reason)
            else:
                self._on_refused(card, reason)
            await self.post(rejected).wait()

    async def _monitor_outdated(self, link: Link) -> None:
        """Stay connected to a worker of another release until its link is lost."""
        card = link.card
        logger.warning("%s", why_outdated(card.name, card.version))

        def on_push(data: dict[str, Any]) -> None:
            if data["push"] == "state":  # of a replica that is being stopped
                self._on_push(card.address, data)

        contact = self.leading.renew_lease(link, partial(keep_in_contact, link))
        task = asyncio.ensure_future(contact)
        try:
            why = await link.run(on_push, silent_after_s=self._silent_after_s)
        finally:
            await cancel_and_wait(task, ignore_errors=True)
        del self.outdated[card.address]
        self.post(Lost(card.address, why, time.monotonic(), ended=False))

    async def _monitor(self, link: Link) -> None:
        """Monitor a worker until its link is lost, then handle the replicas it may still run."""
        card, address, limit_s = link.card, link.card.address, self._busy_limit_s
        self.vitals[address] = Vitals(heard_s=time.monotonic(), packages=link.packages)
        free, hear = partial(self._offline_replicas, address), partial(self._on_vitals, address)
        beat = partial(poll_vitals, link, free, hear, limit_s)
        tasks = [
            asyncio.ensure_future(self.leading.renew_lease(link, beat)),
            asyncio.ensure_future(self.backlogs.watch(link, self.leading.held)),
        ]
        is_local = card.embedded or is_loopback(card.host)
        activity = ActivityReader(card.pid, link.activity if is_local else None)

        def on_busy() -> None:
            reason = why_busy(card.name, activity.read() or (), limit_s) if link.is_busy else ""
            self.post(Busy(address, reason))

        try:
            why = await link.run(
                partial(self._on_push, address),
                silent_after_s=self._silent_after_s,
                busy_limit_s=limit_s,
                on_busy=on_busy,
            )
            active = activity.read()
        finally:
            activity.close()
            await cancel_and_wait(*tasks, ignore_errors=True)
            heard_s = self.vitals.pop(address).heard_s
            self._outboxes.pop(address, None)
        del self.links[address]
        self.on_link(address, None)
        self._on_lost(card)
        code = await self._exit_code(card) if card.embedded else None
        has_stopped = link.has_shut_down and (bool(card.uplink) or RESTART in card.capabilities)
        ended = code is not None or has_stopped or await has_exited(card)
        cause, lost_at = _cause(link, code), time.monotonic()
        if link.has_shut_down and not card.embedded:  # an embedded one has an exit code
            cause, active = "stopped", frozenset()
        if code is not None and cause == "crash":
            why = f"its process {describe_exit(code, explain_signal=True)}"
        self.post(Lost(address, why, lost_at, ended, cause, active))
        if not ended:
            until_s = heard_s + lease_s(card.uplink) + 2 * LEASE_CHECK_S
            self._tasks.spawn(self._remind(until_s - time.monotonic(), Expired(address, lost_at)))

    def _on_vitals(self, address: str, vitals: Vitals) -> None:
        if vitals.packages.keys() != self.vitals[address].packages.keys():
            link = self.links[address]
            self.post(Joined(link.card, (), modules_of(link, vitals.packages)))
        self.vitals[address] = vitals
        self._outboxes.pop(address, None)
        if vitals.outboxes:
            self._outboxes[address] = vitals.outboxes
        for listener in self.vitals_listeners:
            listener(self.links[address], vitals)
        for id, (epoch, faults) in vitals.faults.items():
            copy = self.machine.copy(id)
            if copy is not None and copy.address == address and copy.faults != faults:
                self.post(Reported(id, epoch, faults))

    def outboxes(self, name: str) -> dict[str, Waiting]:
        """Return a deployment's outboxes that are held up, by place; workers may share a disk."""
        boxes = (item for of_worker in self._outboxes.values() for item in of_worker.items())
        return {place: box for place, box in boxes if deployment_of(box.run) == name}

    def _offline_replicas(self, address: str) -> list[str]:
        """Return the replicas on a worker that may keep running while it is unreachable."""
        copies = self.machine.copies_on(address)
        return [c.id for c in copies if self.machine.when_alone(c) != "once"]

    def _on_push(self, address: str, data: dict[str, Any]) -> None:
        if data["push"] == "routes":
            self.on_routes(address, data["routes"])
            return
        name, epoch = str(data["name"]), int(data["epoch"])
        if data["push"] == "state":  # the table knows which run is the newest
            self._states.take_up(name, epoch, data["state"])
            return
        copy = self.machine.copy(name)
        if copy is None or copy.epoch != epoch:
            return
        if data["push"] == "records":
            journal = self._journals.get(deployment_of(name))
            if journal is not None:
                if copy.device:
                    for record in data["records"]:
                        record["body"]["device"] = copy.device
                journal.take_up(name, epoch, data["records"])
        else:
            self._on_frame(name, data["frame"])

    def post(self, event: ClusterEvent) -> asyncio.Event:
        """Queue an event for the machine; return an `asyncio.Event` set once it is handled."""
        handled = asyncio.Event()
        self._events.put_nowait((event, handled))
        return handled

    async def session_ender(
        self, name: str, others: Iterable[DeploymentSpec]
    ) -> Callable[[], Awaitable[object]]:
        """See `Orders.session_ender`; the sessions of other deployments stay."""
        shared_ids = {client.client_id for spec in others for client in spec.mqtt_clients}
        return await self._orders.session_ender(name, shared_ids)

    def forget(self, name: str) -> None:
        self._wirer.forget(name)
        self.backlogs.forget(name)
        self.post(Forget(name))

    def is_quiet(self, id: str) -> bool:
        """Return whether a replica has done nothing lately, so that polling it finds nothing."""
        copy = self.machine.copy(id)
        vitals = self.vitals.get(copy.address) if copy else None
        return vitals is not None and id in vitals.quiet

    async def _drive(self) -> None:
        for count in itertools.count():
            event, handled = await self._events.get()
            effects = self.machine.handle(event)
            size = len(self.links) + len(self.machine.items)
            if count % (1 + size // 8) == 0:  # it looks at every device and deployment
                self.machine.check()
            handled.set()
            await self._save_placements([e for e in effects if isinstance(e, Place | SaveDevice)])
            for effect in effects:
                await self._execute(effect)

    async def _save_placements(self, effects: list[Place | SaveDevice]) -> None:
        """Write the placements of one event in one transaction; all other events wait for it."""
        if not effects:
            return
        copies = []
        for each in effects:
            card = each.card if isinstance(each, SaveDevice) else self.machine.workers[each.address]
            worker = card.to_text() if card else ""
            copies.append(PlacedCopy(each.name, deployment_of(each.name), each.epoch, worker))
        try:
            await self.leading.write(self._store[CopyTable].place, *copies)
        except sqlite3.Error as error:
            logger.exception("Cannot save the placement of %s", effects[0].name)
            for each in effects:
                if isinstance(each, Place):
                    self.post(Refused(each.name, each.epoch, f"cannot write to the store: {error}"))

    async def _execute(self, effect: Effect) -> None:
        match effect:
            case StartOn() | FollowOn() | StopOn() | PrepareOn():
                await self.leading.held()
                self._orders.send(effect)
            case Remind(delay_s, event):
                self._tasks.spawn(self._remind(delay_s, event))
            case Show(name, note):
                journal = self._journals.get(name)
                if note and journal is not None:
                    journal.note(note)
                item = self.machine.items.get(name)
                if item is None or not item.group_parts:
                    self._announce(name)
                elif name not in self._unannounced:
                    self._unannounced.add(name)
                    self._tasks.spawn(self._announce_soon(name))

    def _announce(self, name: str) -> None:
        self._wirer.changed(name)
        self._on_show(name)

    async def _announce_soon(self, name: str) -> None:
        await asyncio.sleep(GROUP_SHOW_S)
        self._unannounced.discard(name)
        self._announce(name)

    async def _remind(self, delay_s: float, event: ClusterEvent) -> None:
        await asyncio.sleep(delay_s)
        self.post(event)

    async def settled(self, name: str) -> None:
        """Wait until a replica's pending stop has finished and its last state is saved."""
        await self._orders.settled(name)

    async def close(self) -> None:
        """Stop the flows of embedded workers, and close the links. Other flows keep running."""
        await self._orders.stop_embedded()
        await self._wirer.close()
        await self._tasks.close()
        await self.uplinks.close()
        await self._tasks.close()  # a device may have dialed in meanwhile


def _is_successor(linked: WorkerCard, before: WorkerCard) -> bool:
    """Return whether a worker has returned at a new address, where no port shows its exit."""
    return bool(linked.uplink or before.uplink) and linked.wires_key == before.wires_key


def _cause(link: Link, exit_code: int | None) -> Cause:
    if link.is_stuck:
        return "stuck"
    if exit_code is None:
        return "unknown"
    return "stopped" if -exit_code in (0, signal.SIGTERM, KILL) else "crash"


REFUSAL_LIMIT_S = 1.0
"""A reachable machine refuses a connection to a closed port immediately."""

GRACE_S = 0.5
"""A process that is exiting may close its link this long before its port."""


async def has_exited(card: WorkerCard) -> bool:
    """Return whether a lost worker has exited; False if that cannot be determined.

    A remote worker has exited if its machine refuses connections to its port, and a local one if
    its process is gone.
    """
    if card.uplink:
        return False
    is_port_closed = await _refuses(card)
    if not is_loopback(card.host):
        return is_port_closed
    # Its process ID may belong to its successor after a restart, or to another program.
    if is_port_closed and (
        RESTART in card.capabilities or not await asyncio.to_thread(_is_worker, card.pid)
    ):
        return True
    return await asyncio.to_thread(_exits_soon, card.pid)


async def _refuses(card: WorkerCard) -> bool:
    try:
        async with asyncio.timeout(REFUSAL_LIMIT_S):
            _, writer = await asyncio.open_connection(card.host, card.port)
    except ConnectionRefusedError:
        return True
    except OSError, TimeoutError:
        return False
    writer.close()
    return False


def _is_worker(pid: int) -> bool:
    """Return whether a local process may be ``vgd worker``."""
    try:
        command = psutil.Process(pid).cmdline()
    except psutil.NoSuchProcess:
        return False
    except psutil.AccessDenied:
        return True
    return "worker" in command and any("vgd" in part for part in command)


def _exits_soon(pid: int) -> bool:
    """Wait briefly for a local process to exit, without reaping it: we may be its parent."""
    if pid == os.getpid():
        return True  # it runs in this process, and has closed its connections by itself
    deadline = time.monotonic() + GRACE_S
    try:
        process = psutil.Process(pid)
    except psutil.NoSuchProcess:
        return True
    while runs(process):
        if time.monotonic() > deadline:
            return False
        time.sleep(0.01)
    return True
