"""Tracks the messages queued on workers' disks, and routes those whose replica has left.

A *backlog* is the log of a wire that no replica on its worker continues (`wires`). That worker
sends it to the wire's current receiver. To preserve order, the replica's new wire waits meanwhile,
but only if the disk is reachable. If the newest revision has no such wire, the messages move to the
dead-letter queue. Backlogs of a removed deployment are discarded. Those of a deployment that this
server has never known are left alone, because its store may yet be restored.
"""

import asyncio
import contextlib
import logging
import sqlite3
import time
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.deployments.control.catalog import Catalog
from vgd_kernel.features.deployments.control.journals import Journals
from vgd_kernel.features.deployments.control.placement_state import PlacementMachine
from vgd_kernel.features.deployments.control.wiring import receivers_of
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.partitions import Crossing
from vgd_kernel.features.deployments.replicas import (
    copy_id,
    deployment_of,
    machine_of,
    partition_of,
    replica_of,
)
from vgd_kernel.features.deployments.wires.backlogs import STALLED_S
from vgd_kernel.features.deployments.wires.run_wires import LOSS_SHOWN_S
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.toolkit.telemetry.faults import Fault

Json = dict[str, Any]

POLL_S = 1.0

BUSY_POLL_S = 0.05
"""The interval while one of its backlogs is being sent, because a wire may be waiting for it."""

ADOPTION_S = 10.0
"""Time for the other workers of a machine to adopt the logs of one that has exited."""

NEIGHBOR_LIMIT_S = 0.5
"""How long a starting replica waits for those workers, which may be busy."""

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class _Log:
    """A log that holds messages, as its worker last reported it; see `Backlogs.report`.

    Attributes:
        since_s: When it became a backlog.
        lost_s: When its worker was lost; None while that is connected.
        is_announced: The loss of the worker has been written to the deployment's log.
    """

    deployment: str
    created: float | None
    crossing: Crossing
    replica: int
    epoch: int
    count: int
    is_backlog: bool
    is_connected: bool
    is_stalled: bool
    worker: WorkerCard
    disk: str
    since_s: float
    lost_s: float | None = None
    is_announced: bool = False


async def _no_queue(deployment: str, messages: list[Json]) -> bool:
    return False


class BacklogTracker:
    """The server's view of the workers' wire logs. Call it only on the server's loop.

    Attributes:
        dead_letters: Stores messages in a deployment's dead-letter queue; False if that is full.
        on_rewire: Called with a deployment's name when `amend` would give another result.
        lost: Messages that backlogs have lost, by deployment.
    """

    def __init__(
        self,
        catalog: Catalog,
        machine: PlacementMachine,
        journals: Journals,
        on_show: Callable[[str], None],
    ) -> None:
        """``on_show`` is called with the name of a deployment whose `faults` changed."""
        self.dead_letters: Callable[[str, list[Json]], Awaitable[bool]] = _no_queue
        self.on_rewire: Callable[[str], None] = lambda name: None
        self.lost: Counter[str] = Counter()
        self._catalog = catalog
        self._machine = machine
        self._journals = journals
        self._on_show = on_show
        self._logs: dict[str, _Log] = {}
        self._reported: dict[str, list[str]] = {}  # names of logs, by their worker's address
        self._stranded: dict[str, set[str]] = {}  # those of lost workers, by disk
        self._backlog_names: list[str] = []
        self._disks: dict[str, str] = {}  # by the address of each connected worker
        self._orphaned: dict[str, float] = {}  # by disk: when a worker of it was lost
        self._removed: set[str] = set()
        self._losses: dict[str, tuple[float, str]] = {}  # by deployment: when last, and why
        self._ahead: set[tuple[str, str, str]] = set()
        self._announced_s = 0.0
        self._shown: dict[str, list[Fault]] = {}
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    async def watch(self, link: Link, may_order: Callable[[], Awaitable[object]]) -> None:
        """Manage a worker's logs until canceled, which means that the worker is lost."""
        address = link.card.address
        try:
            while True:
                await may_order()
                if await self.sync(link):
                    await asyncio.sleep(POLL_S if link.card.uplink else BUSY_POLL_S)
                else:
                    is_empty = not any(log.count for _, log in self._logs_on(address))
                    await link.rest(POLL_S, until_report=is_empty)
        finally:
            if disk := self._disks.pop(address, ""):
                self._orphaned[disk] = time.monotonic()
            self._locks.pop(address, None)
            for _, log in self._logs_on(address):
                log.lost_s = time.monotonic()
            self._reported.pop(address, None)
            self._announce()

    async def after_start(self, link: Link, links: Iterable[Link]) -> None:
        """Learn which backlogs a replica has continued, and which it must wait for.

        If a worker was just lost, another one of its machine adopts the unclaimed logs at once.
        """
        since_s = time.monotonic() - ADOPTION_S
        self._orphaned = {disk: at_s for disk, at_s in self._orphaned.items() if at_s > since_s}
        await self.sync(link)
        if not self._orphaned:
            return
        by_disk = {self._disks.get(each.card.address): each for each in links}
        by_disk.pop(self._disks.get(link.card.address), None)
        neighbors = [each for disk, each in by_disk.items() if disk in self._orphaned]
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(NEIGHBOR_LIMIT_S):
                await asyncio.gather(*(self.sync(each, adopt=True) for each in neighbors))

    async def sync(self, link: Link, *, adopt: bool = False) -> bool:
        """Send a worker its orders and read its report; return whether a backlog is moving."""
        address = link.card.address
        try:
            async with self._locks[address]:
                previous = {name for name, log in self._logs_on(address) if log.is_backlog}
                has_stored = await self._request(link, self._orders(address) | {"adopt": adopt})
                backlogs = {name: log for name, log in self._logs_on(address) if log.is_backlog}
                if backlogs.keys() - previous:
                    has_stored |= await self._request(link, self._orders(address))
        except (VgdError, sqlite3.Error) as error:
            logger.debug("Postponing the backlogs of %s: %s", link.card.name, error)
            return False
        now_s = time.monotonic()
        return has_stored or any(
            log.is_connected or now_s - log.since_s < POLL_S for log in backlogs.values()
        )

    async def _request(self, link: Link, orders: Json) -> bool:
        """Make one request; return whether dead letters were stored."""
        report = await link.request("backlogs", **orders)
        self._apply_report(link.card, report)
        for loss in report["losses"]:
            await self._note_loss(loss)
        stored = {}
        for name, page in report["dead"].items():
            log = self._logs.get(name)
            if log is not None and await self.dead_letters(log.deployment, page["messages"]):
                stored[name] = page["upto"]
                text = f"{len(page['messages']):,} messages are in the dead-letter queue"
                self._note(log.deployment, f"{text}: {orders['dead'][name]}")
        if stored:
            await self._request(link, {"stored": stored})
        return bool(stored)

    async def _note_loss(self, loss: Json) -> None:
        name = loss["deployment"]
        if loss["messages"] and await self.dead_letters(name, loss["messages"]):
            self._note(name, f"A message is in the dead-letter queue: {loss['reason']}")
            return
        self.lost[name] += loss["count"]
        self._losses[name] = time.monotonic(), f"Backlog messages were lost: {loss['reason']}"
        self._note(name, f"Lost {loss['count']:,} backlog messages: {loss['reason']}")

    def _note(self, deployment: str, text: str) -> None:
        if (journal := self._journals.get(deployment)) is not None:
            journal.note(text, level="warn")

    def _logs_on(self, address: str) -> list[tuple[str, _Log]]:
        logs = ((n, self._logs[n]) for n in self._reported.get(address, ()) if n in self._logs)
        return [(n, log) for n, log in logs if log.worker.address == address and not log.lost_s]

    def _apply_report(self, card: WorkerCard, report: Json) -> None:
        disk, now_s = report["disk"], time.monotonic()
        self._disks[card.address] = disk
        before = {row["log"]: self._logs.get(row["log"]) for row in report["logs"]}
        for name, _ in self._logs_on(card.address):
            del self._logs[name]
        for name in (*report["own"], *self._stranded.get(disk, set()) - set(report["others"])):
            if (log := self._logs.get(name)) is not None and log.lost_s is not None:
                del self._logs[name]
        self._reported[card.address] = list(before)
        for row in report["logs"]:
            old = before.get(row["log"])
            crossing = Crossing(**{**row["crossing"], "targets": tuple(row["crossing"]["targets"])})
            self._logs[row["log"]] = _Log(
                row["deployment"], row["created"], crossing, int(row["replica"]), row["epoch"],
                row["count"], row["is_backlog"], row["is_connected"], row["is_stalled"], card, disk,
                since_s=old.since_s if old and old.is_backlog else now_s,
            )  # fmt: skip
        # Wires wait for backlogs. Other changes are batched, because each scans every log.
        has_backlogs = self._ahead or any(row["is_backlog"] for row in report["logs"])
        if has_backlogs or not card.uplink or now_s - self._announced_s > POLL_S / 2:
            self._announce()

    def _announce(self) -> None:
        """Publish the changes caused by a report or by the passage of time."""
        self._announced_s, self._stranded = time.monotonic(), {}
        for name, log in tuple(self._logs.items()):
            if log.lost_s is None:
                continue
            self._stranded.setdefault(log.disk, set()).add(name)
            if not self._is_current(log) or self._was_stopped(log):
                del self._logs[name]
            elif not log.is_announced and time.monotonic() - log.lost_s > ADOPTION_S:
                log.is_announced = True
                self._note(log.deployment, _stranded(log.count, log.worker.name))
        self._backlog_names = [name for name, log in self._logs.items() if log.is_backlog]
        ahead = {(log.deployment, name, log.worker.address) for name, log in self._backlogs()}
        changed, self._ahead = ahead ^ self._ahead, ahead
        for deployment in {deployment for deployment, _, _ in changed}:
            self.on_rewire(deployment)
        names = {*self._shown, *self._losses, *(log.deployment for log in self._logs.values())}
        for name in names:
            faults = self.faults(name)
            if faults != self._shown.pop(name, []) and name in self._catalog:
                self._on_show(name)
            if faults:
                self._shown[name] = faults

    def _was_stopped(self, log: _Log) -> bool:
        return self._catalog.get(log.deployment).row.desired == "stopped"

    def _is_current(self, log: _Log) -> bool:
        """Return whether a log belongs to the deployment that now has its name."""
        if log.deployment not in self._catalog:
            return False
        return log.created in (None, self._catalog.get(log.deployment).row.created)

    def _backlogs(self) -> Iterator[tuple[str, _Log]]:
        """Yield the logs that must be delivered before their replica's new messages."""
        for name in self._backlog_names:
            log = self._logs.get(name)
            if log and log.is_backlog and log.count and not log.lost_s and self._is_current(log):
                yield name, log

    def _successor(self, log: _Log) -> Crossing | None:
        """Return the crossing of the newest revision that takes a log's messages."""
        return log.crossing.successor_in(self._catalog.get(log.deployment).crossings)

    def stranded_by(self, name: str, crossings: Sequence[Crossing]) -> int:
        """Return how many waiting messages would have no wire among these crossings."""
        logs = filter(_is_waiting, self._logs_of(name))
        return sum(log.count for log in logs if not log.crossing.successor_in(crossings))

    def _backlogs_for(self, deployment: str, replica: int, crossing_id: str) -> list[_Log]:
        """Return the backlogs that one replica has left for a wire."""
        return [
            log
            for _, log in self._backlogs()
            if (log.deployment, log.replica) == (deployment, replica)
            and (successor := self._successor(log)) is not None
            and successor.id == crossing_id
        ]

    def _orders(self, address: str) -> Json:
        """Return the instructions for a worker's backlogs; see `manage_backlogs`."""
        orders: Json = {"routes": {}, "dead": {}, "discard": []}
        for name, log in self._logs_on(address):
            item = self._machine.items.get(log.deployment)
            if not log.is_backlog:
                continue
            if not self._is_current(log):
                if log.deployment in self._removed or log.deployment in self._catalog:
                    orders["discard"].append(name)
            elif item is None:
                continue
            elif (crossing := self._successor(log)) is not None:
                copy = copy_id(log.deployment, crossing.origin, log.replica)
                split = self._catalog.get(log.deployment).split
                peers = receivers_of(copy, item, crossing, self._machine.workers, split)
                others = self._backlogs_for(log.deployment, log.replica, crossing.id)
                is_next = all(other.epoch >= log.epoch for other in others)
                orders["routes"][name] = f"{log.deployment}/{crossing.id}", peers if is_next else []
            elif item.phase not in ("settling", "starting", "updating"):
                orders["dead"][name] = (
                    f'the wire from "{log.crossing.source}" to another worker was removed while '
                    "they were queued on it. Resend or discard them."
                )
        return orders

    def amend(self, copy: str, wiring: Json) -> Json:
        """Update a replica's wiring to wait for its own backlogs, and to accept incoming ones."""
        name, replica = deployment_of(copy), replica_of(copy)
        if name not in self._catalog:
            return wiring
        ways = []
        for out in wiring["out"]:
            before = self._backlogs_for(name, replica, out["crossing"]["id"])
            ways.append({
                **out,
                "peers": [None] * len(out["peers"]) if before else out["peers"],
                "created": self._catalog.get(name).row.created,
                "backlog_epoch": max((log.epoch for log in before), default=0),
            })  # fmt: skip
        workers = [log.worker for _, log in self._backlogs() if log.deployment == name]
        senders = {card.wires_key: card.name for card in workers}
        return {**wiring, "out": ways, "senders": {**wiring["senders"], **senders}}

    def waiting(self, name: str) -> int:
        """Return how many messages of a deployment wait in logs, as last reported."""
        return sum(log.count for log in self._logs_of(name) if _is_waiting(log))

    def logged(self, name: str) -> int:
        """Return how many messages of a deployment are in logs, even if these keep moving."""
        return sum(log.count for log in self._logs_of(name))

    def waiting_for_machines(self) -> Counter[str]:
        """Return how many messages wait elsewhere for the only replica of a part, by machine."""
        counts: Counter[str] = Counter()
        for log in filter(_is_waiting, self._logs.values()):
            item = self._machine.items.get(log.deployment)
            planned = item.planned if item and self._is_current(log) else ()
            machines = [it.last_machine for it in planned if partition_of(it.id) == log.crossing.to]
            if len(machines) == 1 and machines[0] != machine_of(log.worker):
                counts[machines[0]] += log.count
        return counts

    def waiting_by_worker(self) -> Counter[str]:
        """Return how many messages wait in the logs of each worker, by its name."""
        counts: Counter[str] = Counter()
        for log in filter(_is_waiting, self._logs.values()):
            counts[log.worker.name] += log.count
        return counts

    def _logs_of(self, name: str) -> list[_Log]:
        logs = self._logs.values()
        return [log for log in logs if log.deployment == name and self._is_current(log)]

    def faults(self, name: str) -> list[Fault]:
        """Return a deployment's faults for messages that are waiting or were lost."""
        counts: Counter[tuple[str, str]] = Counter()
        for log in self._logs_of(name):
            if log.count and _is_waiting(log):
                if log.lost_s:
                    kind = "lost"
                elif self._successor(log):
                    kind = "wire"
                else:
                    kind = "dead"
                counts[kind, log.worker.name] += log.count
        causes = [_TEXTS[kind](count, worker) for (kind, worker), count in sorted(counts.items())]
        at_s, loss = self._losses.get(name, (0.0, ""))
        if loss and time.monotonic() - at_s < LOSS_SHOWN_S:
            causes.append(loss)
        return [Fault("", "", "", "interrupted", cause) for cause in causes]

    def forget(self, name: str) -> None:
        self._removed.add(name)
        self._losses.pop(name, None)
        self.lost.pop(name, None)


def _is_waiting(log: _Log) -> bool:
    """Return whether a log holds more than the messages that are normally in flight."""
    if log.lost_s is not None:
        return log.is_backlog or not log.is_connected
    return log.is_stalled or (log.is_backlog and time.monotonic() - log.since_s > STALLED_S)


def _wait(count: int) -> str:
    return "1 message is waiting" if count == 1 else f"{count:,} messages are waiting"


def _stranded(count: int, worker: str) -> str:
    return (
        f"{_wait(count)} on the disk of worker {worker} (as last reported), and that worker is "
        "unreachable. Start a worker on that machine to deliver them"
    )


_TEXTS: dict[str, Callable[[int, str], str]] = {
    "wire": lambda count, worker: f"{_wait(count)} on worker {worker} for their receiver",
    "dead": lambda count, worker: (
        f"{_wait(count)} on worker {worker} for space in the dead-letter queue"
    ),
    "lost": lambda count, worker: (
        f"{_stranded(count, worker)}. If it is permanently gone, stop and start the deployment"
    ),
}
