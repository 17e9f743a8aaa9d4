"""The device registry: lists a server's devices, screens their links and manages them."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import sqlite3
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.control.placement_events import Relabeled, Retire
from vgd_kernel.features.deployments.errors import DeploymentStateError, UnknownWorkerError
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.replicas import deployment_of, machine_of
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import PACES, STANDARD
from vgd_kernel.features.devices.record import REMEDY, DeviceRecord, is_standalone, shares_identity
from vgd_kernel.model.errors import PeerError, PlatformError, VgdError, WorkerLostError
from vgd_kernel.services.cluster.card import RESTART, WORKER_LOG, WorkerCard, describe_labels
from vgd_kernel.services.cluster.handshake import why_outdated
from vgd_kernel.services.telemetry.snapshot import Snapshot
from vgd_kernel.system.sqlite import Database
from vgd_kernel.system.tasks import TaskSet, awake_timeout, cancel_and_wait
from vgd_kernel.toolkit.units.times import local_time

if TYPE_CHECKING:
    from vgd_kernel.services.security.authority import Authority


Json = dict[str, Any]

SAVE_EVERY_S = 300.0
"""How often the readings of connected devices are stored; other changes are stored at once."""

RECONNECT_S = 60.0
"""The minimum time for a device to reconnect after a server restart."""

_DISK, _DISK_LIMIT = "vgd_worker_disk_bytes", "vgd_worker_disk_limit_bytes"
_OUTBOX = "vgd_worker_outbox_messages"

logger = logging.getLogger(__name__)


ANSWER_S = 5.0
"""The ping timeout for the earlier link if the fingerprints match. A different machine must wait
until that link is lost."""

DISMISSAL_S = 20.0
"""Time for a clone to confirm that it stops."""


class DeviceTable:
    """The table of devices, with one JSON document for each."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> dict[str, DeviceRecord]:
        rows = self._database.read("SELECT name, body FROM device")
        return {name: DeviceRecord.from_text(body) for name, body in rows}

    def write(self, bodies: Mapping[str, str | None]) -> None:
        """Replace documents in one transaction; None deletes one."""
        with self._database.transaction() as connection:
            for name, body in bodies.items():
                if body is None:
                    connection.execute("DELETE FROM device WHERE name = ?", (name,))
                else:
                    connection.execute("REPLACE INTO device VALUES (?, ?)", (name, body))


class Devices:
    """The device registry. Call all methods on the platform's event loop.

    A method that takes a name raises `UnknownWorkerError` if no device has it.
    """

    def __init__(self, table: DeviceTable, deployments: Deployments) -> None:
        """Screen the controller's links. Call `load` before the controller starts."""
        self.monotonic: Callable[[], float] = time.monotonic
        self._table = table
        self._deployments = deployments
        self._controller = controller = deployments.controller
        self._inbound: Counter[str] = Counter()  # messages that wait for each machine
        self._records: dict[str, DeviceRecord] = {}
        self._links: dict[str, list[Link]] = {}  # the newest last
        self._expected_until_s: dict[str, float] = {}
        self._unsaved: set[str] = set()
        self._saved_s = self.monotonic()
        self._saving = asyncio.Lock()
        self._screening: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._tasks = TaskSet("devices")
        self._authority = controller.trust.authority if controller.trust else None
        controller.screen, controller.labeled = self._screen, self._labeled
        controller.machine.why_offline = self._why_offline
        if self._authority is not None:
            self._authority.known_names = lambda: tuple(self._records)

    async def load(self) -> None:
        self._records = await asyncio.to_thread(self._table.all)
        for name, record in self._records.items():
            if record.is_online:
                pace = PACES.get(record.card.uplink, PACES[STANDARD])
                grace_s = max(RECONNECT_S, pace.silent_s + pace.retry_s)
                self._expected_until_s[name] = self.monotonic() + grace_s

    async def start(self) -> None:
        """Start the cluster if devices were connected before the restart."""
        if self._expected_until_s:
            self._deployments.ensure_cluster()

    async def close(self) -> None:
        """Store the last readings."""
        await self._tasks.close()
        self._refresh()
        self._unsaved.update(self._links)
        await self._save()

    # -- the list ------------------------------------------------------------------------------

    def all(self) -> list[Json]:
        self._refresh()
        return [self._describe(self._records[name]) for name in sorted(self._records)]

    def describe(self, name: str) -> Json:
        self._refresh()
        return self._describe(self._record(name))

    def link(self, name: str) -> Link:
        """Return the link to a device.

        Raises:
            DeploymentStateError: It is offline.
        """
        self._record(name)
        if not (links := self._open_links(name)):
            raise DeploymentStateError(f'Device "{name}" is offline. Try again when it reconnects.')
        return links[-1]

    def _record(self, name: str) -> DeviceRecord:
        if name not in self._records:
            raise UnknownWorkerError(f'Device "{name}" was not found. See `vgd device list`.')
        return self._records[name]

    def _open_links(self, name: str) -> list[Link]:
        return [link for link in self._links.get(name, ()) if not link.is_lost]

    def _labeled(self, card: WorkerCard) -> WorkerCard:
        record = self._records.get(card.name)
        return record.labeled(card) if record else card

    def _why_offline(self, labels: Mapping[str, str]) -> str:
        """Name the offline device with these labels that was seen last; empty without one."""
        records = [
            record
            for name, record in self._records.items()
            if record.is_permanent
            and record.labeled(record.card).matches(labels)
            and name not in self._controller.machine.rejected
        ]
        if not records:
            return ""
        last = max(records, key=lambda record: record.last_seen)
        return (
            f"device {last.card.name} has been offline since {local_time(last.last_seen)}. "
            f"It starts when that device or another worker with {describe_labels(labels)} connects"
        )

    def _describe(self, record: DeviceRecord) -> Json:
        card, is_online = record.card, record.card.name in self._links
        rejected = self._controller.machine.rejected.get(card.name)
        outdated = why_outdated(card.name, card.version) if is_online and card.is_outdated else ""
        if is_online:
            state = "outdated" if outdated else "online"
        elif record.is_online:
            state = "reconnecting"
        else:
            state = "offline"
        return {
            "name": card.name,
            "state": state,
            "online": is_online,
            "last_seen": record.last_seen,
            "version": card.version,
            "hostname": card.hostname,
            "address": record.source,
            "connection": card.connection,
            "reserved": card.reserved,
            "labels": dict(record.labeled(card).labels),
            "label_overrides": dict(record.overrides),
            "flows": record.flows,
            "backlog": record.backlog + self._inbound[machine_of(card)],
            "disk_bytes": record.disk_bytes,
            "disk_limit_bytes": record.disk_limit_bytes,
            "clones": len(record.clones),
            "problem": record.problem or outdated or (rejected.why if rejected else ""),
        }

    def _refresh(self) -> None:
        """Update the records from the controller's state."""
        for name, record in tuple(self._records.items()):
            before, links = (record.is_online, record.flows), self._open_links(name)
            if not links:
                self._links.pop(name, None)
                until_s = self._expected_until_s.get(name)
                record.is_online = until_s is not None and self.monotonic() < until_s
            elif vitals := self._controller.vitals.get(links[-1].card.address):
                record.see(time.time() - (time.monotonic() - vitals.heard_s))
            elif links[-1].is_outdated:
                record.see(time.time())
            record.flows = self._flows_of(record)
            if not links and not record.is_permanent:
                del self._records[name]
                self._screening.pop(name, None)
            elif before != (record.is_online, record.flows):
                self._unsaved.add(name)

    def _flows_of(self, record: DeviceRecord) -> list[str]:
        """Return the deployments that run on a device, or that wait for it."""
        machine, name = self._controller.machine, record.card.name
        card = machine.worker_named(name)
        flows = (
            {deployment_of(copy.id) for copy in machine.copies_on(card.address)} if card else set()
        )
        for link in self._open_links(name):
            flows.update(map(deployment_of, machine.outdated.replicas_on(link.card.address)))
        for item in machine.items.values():
            is_member = name in item.devices and any(item.devices[name].wanted())
            was_here = card is None and item.name in record.flows
            waits = was_here and any(not copy.address for copy in item.planned)
            if item.is_wanted and (is_member or waits):
                flows.add(item.name)
        return sorted(flows)

    async def observe(self, snapshot: Snapshot) -> None:
        """Update disk usage and backlog from a metrics snapshot, and store the changes."""
        readings: defaultdict[str, dict[str, float]] = defaultdict(dict)
        for metric in (_DISK, _DISK_LIMIT, _OUTBOX):
            for sample in snapshot.select(metric):
                readings[sample.labels["worker"]][sample.name] = sample.value
        self._inbound = self._controller.backlogs.waiting_for_machines()
        on_wires = self._controller.backlogs.waiting_by_worker()
        for name in readings.keys() & self._links.keys():
            record, reading = self._records[name], readings[name]
            if record.disk_bytes is None:
                self._unsaved.add(name)
            record.disk_bytes, record.disk_limit_bytes = map(reading.get, (_DISK, _DISK_LIMIT))
            record.backlog = on_wires[name] + int(reading.get(_OUTBOX, 0))
        if self._authority is not None and len(self._links) < len(self._records):
            revoked = await asyncio.to_thread(self._authority.barred)
            for name in (revoked & self._records.keys()) - self._links.keys():
                if self._controller.machine.worker_named(name) is None:
                    self._controller.post(Retire(name))
                    self._drop(name)
        if self.monotonic() - self._saved_s >= SAVE_EVERY_S:
            self._saved_s = self.monotonic()
            self._unsaved.update(self._links)
        self._save_soon()

    # -- new links -----------------------------------------------------------------------------

    async def _screen(self, link: Link) -> bool:
        """Admit a new link and apply the server's labels, or close it and return False."""
        card = link.card
        if card.embedded and card.name not in self._records:
            return True
        async with self._screening[card.name]:
            if await self._is_clone(link):
                await refuse(link, self._report_clone(link).source)
                self._tasks.spawn(self._reclaim_wires(card.name))
                return False
            if card.name not in self._records:
                self._records[card.name] = DeviceRecord(card)
                self._clear_clone(card.fingerprint)
            self._records[card.name].admit(card, _source(link), time.time())
            self._links[card.name] = [*self._open_links(card.name), link]
            self._expected_until_s.pop(card.name, None)
            self._save_soon(card.name)
            link.card = self._labeled(card)
            return True

    async def _is_clone(self, link: Link) -> bool:
        """Return whether a new link is a clone's; if not, close others with its identity."""
        card, record = link.card, self._records.get(link.card.name)
        if record is None or not is_standalone(card):
            return False
        if record.is_known_clone(card):
            return True
        for rival in self._open_links(card.name):
            if rival.card.token == card.token or not shares_identity(card, rival.card):
                continue
            if not await is_alive(rival, card):
                rival.abort()
            elif record.outranks(card, rival.card):
                self._report_clone(rival)
                await evict(rival, _source(link))
                self._tasks.spawn(self._reclaim_wires(card.name))
            else:
                return True
        return False

    async def _reclaim_wires(self, name: str) -> None:
        """Reopen the wires that a clone took over; repeat, since its frames may arrive late."""
        for delay_s in (0.0, DISMISSAL_S):
            await asyncio.sleep(delay_s)
            for link in self._open_links(name):
                if not link.is_outdated:
                    link.notify("reopen-wires")

    def _report_clone(self, link: Link) -> DeviceRecord:
        record = self._records.get(link.card.name) or DeviceRecord(link.card)  # or just removed
        if record.add_clone(link.card, _source(link)):
            logger.warning("Device %s: %s", link.card.name, record.problem)
            self._save_soon(link.card.name)
        return record

    def _clear_clone(self, fingerprint: str) -> None:
        """Clear the clone reports of a machine that now has its own identity."""
        for name, record in self._records.items():
            if fingerprint and record.clones.pop(fingerprint, None) is not None:
                self._unsaved.add(name)

    # -- changes -------------------------------------------------------------------------------

    async def set_labels(
        self, name: str, labels: Mapping[str, str | None], reset: Collection[str] = ()
    ) -> Json:
        """Set labels, hide them (None), or ``reset`` them to the device's own; flows follow.

        Raises:
            FlowError: A label is invalid, or the worker has no fixed name.
            PlatformError: The store cannot be written.
        """
        async with self._saving:
            record = self._record(name)
            if not record.is_permanent:
                raise DeploymentStateError(
                    f'Worker "{name}" has no fixed name, so it would lose these labels when it '
                    "restarts. Start it with `vgd worker --name NAME`."
                )
            overrides = record.overrides_with(labels, reset)
            await self._write({name: replace(record, overrides=overrides)})
            record.overrides = overrides
        card = record.labeled(record.card)
        for link in self._open_links(name):
            link.card = replace(link.card, labels=card.labels)
        await self._controller.post(Relabeled(card)).wait()
        return self.describe(name)

    async def forget_clones(self, name: str) -> Json:
        """Clear the clone reports, and treat the connected (or next) machine as the original."""
        async with self._saving:
            record = self._record(name)
            original = record.card.fingerprint if self._open_links(name) else ""
            await self._write({name: replace(record, original=original, moved=None, clones={})})
            record.original, record.moved, record.clones = original, None, {}
        return self.describe(name)

    async def log(self, name: str, lines: int) -> list[str]:
        """Return the last lines that a device's worker has printed."""
        link = self._capable_link(name, WORKER_LOG, "send its log")
        return [str(line) for line in await link.request(WORKER_LOG, lines=lines)]

    async def restart(self, name: str, job_wait_s: float) -> Json:
        """Ask a device's worker to drain and restart, once its running jobs have had their time.

        It returns the device without waiting for these ``jobs``.
        """
        described = self.describe(name)
        link = self._capable_link(name, RESTART, "be restarted from the server")
        if jobs := await self._controller.jobs_on(link.card):
            self._tasks.spawn(self._restart_after_jobs(name, link, self.monotonic() + job_wait_s))
            return described | {"jobs": jobs, "job_wait_s": job_wait_s}
        await link.request(RESTART)
        return described

    async def _restart_after_jobs(self, name: str, link: Link, end_s: float) -> None:
        while (jobs := await self._controller.jobs_on(link.card)) and self.monotonic() < end_s:  # noqa: ASYNC110 - the store has no events
            await asyncio.sleep(0.5)
        if jobs:
            logger.warning("The restart of %s interrupts these jobs: %s.", name, jobs)
        await self._capable_link(name, RESTART, "be restarted from the server").request(RESTART)

    def _capable_link(self, name: str, capability: str, action: str) -> Link:
        link = self.link(name)
        if capability not in link.card.capabilities:
            raise DeploymentStateError(
                f'Device "{name}" cannot {action}. That requires `vgd worker`.'
            )
        return link

    async def remove(self, name: str, *, force: bool = False) -> Json:
        """Revoke a device's certificate, and take it out of the list and of all groups.

        Raises:
            DeploymentStateError: It is online, and cannot be revoked or ``force`` is missing.
        """
        authority = self._authority if self._record(name).card.secure else None
        if self._open_links(name) and not (force and authority):
            other_way = ", or use --force to revoke it and delete its flows" if authority else ""
            raise DeploymentStateError(
                f'Device "{name}" is online. Stop its worker first{other_way}.'
            )
        if authority is not None and self._controller.trust is not None:
            await asyncio.to_thread(_revoke, authority, name)
            await self._controller.trust.check_certificates(self._controller.all_links())
        for link in self._open_links(name):
            link.abort()
        while self._controller.machine.worker_named(name) and not self._open_links(name):  # noqa: ASYNC110 - the machine has no event for it
            await asyncio.sleep(0.05)
        await self._controller.post(Retire(name)).wait()
        async with self._saving:
            await self._write({name: None})
            self._drop(name)
        await self._controller.post(Retire(name)).wait()  # waiting flows no longer name it
        return {"name": name, "revoked": authority is not None}

    def _drop(self, name: str) -> None:
        for by_name in (self._records, self._links, self._expected_until_s, self._screening):
            by_name.pop(name, None)
        self._unsaved.add(name)

    # -- the store -----------------------------------------------------------------------------

    def _save_soon(self, *names: str) -> None:
        self._unsaved.update(names)
        if self._unsaved and self._controller.leading.is_held:
            self._tasks.spawn(self._save())

    async def _save(self) -> None:
        async with self._saving:
            names, self._unsaved = self._unsaved, set()
            try:
                await self._write({name: self._records.get(name) for name in names})
                names = set()
            except PlatformError as error:
                logger.warning("%s", error)
            finally:
                self._unsaved |= names

    async def _write(self, records: Mapping[str, DeviceRecord | None]) -> None:
        bodies = {
            name: record.to_text() if record else None
            for name, record in records.items()
            if record is None or record.is_permanent
        }
        try:
            if bodies:
                await asyncio.to_thread(self._table.write, bodies)
        except sqlite3.Error as error:
            raise PlatformError(f"Cannot save the list of devices: {error}") from None


def _source(link: Link) -> str:
    return link.device.source if link.device else link.card.host


def _revoke(authority: Authority, name: str) -> None:
    roles = {e.role for e in authority.issued() if e.name == name and e.revoked_s is None}
    if roles - {"worker"}:
        raise DeploymentStateError(
            f'A server or client is also named "{name}", and would lose its certificate. To revoke '
            f"both, run `vgd ca revoke {name}`."
        )
    with contextlib.suppress(PeerError):  # it has no valid certificate left
        authority.revoke(name)
    authority.wait_until_shared()


async def is_alive(link: Link, newcomer: WorkerCard) -> bool:
    """Return whether the process behind an earlier link is still running.

    A clone and a device that has rebooted or moved both appear as a second link with the same key.
    A clone is proven only if the first link still responds. Fingerprints merely identify which
    machine is the original.
    """
    while not link.is_lost:
        try:
            async with awake_timeout(ANSWER_S if _looks_alike(link, newcomer) else DISMISSAL_S):
                await link.request("ping")
        except TimeoutError, WorkerLostError:
            if _looks_alike(link, newcomer):
                return False
        except VgdError:  # any answer will do
            return True
        else:
            return True
    return False


def _looks_alike(link: Link, newcomer: WorkerCard) -> bool:
    return link.card.fingerprint == newcomer.fingerprint and not link.is_busy


async def evict(link: Link, original_source: str) -> None:
    """Stop a clone whose link is in use."""
    reason = (
        f"This worker is a clone: the identity of {link.card.name} belongs to another worker, at "
        f"{original_source}. Its disk was copied, or it was started twice. {REMEDY}"
    )
    link.doom = "it is a clone"
    try:
        with contextlib.suppress(TimeoutError):
            async with awake_timeout(DISMISSAL_S):
                await link.request("clone", reason=reason)
    except VgdError:
        if link.device is not None:
            link.device.report_refusal(reason)
    finally:
        link.abort()


async def refuse(link: Link, original_source: str) -> None:
    """Stop a clone whose link has just been opened."""
    reading = asyncio.ensure_future(link.run(lambda push: None, silent_after_s=DISMISSAL_S))
    try:
        await evict(link, original_source)
    finally:
        await cancel_and_wait(reading, ignore_errors=True)
