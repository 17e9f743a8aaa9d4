"""Runs one member of a server group: its etcd, its TLS port (`gate`) and background threads.

A dedicated thread renews the lease, so neither a busy event loop nor a slow snapshot can cost the
leadership.

While another server leads, `Follower` keeps the local SQLite file up to date.
"""

import asyncio
import contextlib
import logging
import math
import shutil
import sqlite3
import tempfile
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from importlib.metadata import version
from pathlib import Path
from typing import Any

from vgd_kernel.features.servers import etcd as steps
from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.campaign import GROUP, Campaign, is_member, server_key
from vgd_kernel.features.servers.enrollment import admit
from vgd_kernel.features.servers.errors import NoMajorityError
from vgd_kernel.features.servers.etcd import Etcd
from vgd_kernel.features.servers.etcd_process import EtcdProcess
from vgd_kernel.features.servers.file_sync import FileSync
from vgd_kernel.features.servers.gate import Gate, Operation, fetch_snapshot
from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.log import BATCH, HEAD
from vgd_kernel.features.servers.membership import Address, Membership, own_folder
from vgd_kernel.features.servers.records import AuthorityRecords, SecretRecords
from vgd_kernel.features.servers.replica import NOTHING, DivergedError, Replica
from vgd_kernel.features.servers.roster import Roster, Status
from vgd_kernel.features.servers.term import Term
from vgd_kernel.model.errors import PeerError, PlatformError, VgdError
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.services.store import StoreSettings
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.sqlite import UnwritableError

POLL_S = 0.2
"""How often a follower polls etcd, which bounds its replication lag."""

ANNOUNCE_S = 1.0
TRIM_S = 10.0

UNFIT_S = 30.0
"""How long a server that failed to lead yields to the others in elections."""

UNHEALTHY, SECOND_BEST = 0.6, 0.3
"""Fractions of a lease to wait for healthier servers; short, because there may be none."""

MIN_FREE_BYTES = 32 * 2**20
"""With less free disk space, a server yields the leadership."""

logger = logging.getLogger(__name__)


class Follower:
    """Brings a follower's SQLite file up to date, from log entries or from a snapshot.

    Applies the log to the local replica. Use it from one thread.

    Attributes:
        applied: The index of the last entry in the file; `NOTHING` while it needs a snapshot.
    """

    def __init__(self, replica: Replica, etcd: Etcd, keys: Keys) -> None:
        self._replica = replica
        self._etcd = etcd
        self._keys = keys
        self._batch = log.BATCH
        self._needs_snapshot = False
        self.applied, self.schema = replica.position()

    def refresh_position(self) -> None:
        """Reread the file's position, which the store advances while this server leads."""
        applied, self.schema = self._replica.position()
        self.applied = NOTHING if self._needs_snapshot else applied

    def catch_up(self, *, of: Address | None = None) -> None:
        """Apply everything that was committed before this call.

        Args:
            of: Read only from this server's etcd member, even without a majority.

        Raises:
            PlatformError: There is no majority, or no server has a snapshot.
            sqlite3.Error: The file cannot be written.
            OSError: A snapshot cannot be written.
        """
        self.refresh_position()
        while True:
            tail = self._read(of)
            if self.applied == tail.head:
                return
            if self.applied != NOTHING and self.applied + 1 in tail.entries:
                self._apply(tail.entries)
            else:
                self._take_snapshot(at_least=min(tail.entries, default=tail.head + 1) - 1)
            self.refresh_position()
            if self.applied >= tail.head:
                return

    def _read(self, of: Address | None) -> log.Tail:
        try:
            tail = log.read(self._etcd, self.applied + 1, most=self._batch, of=of)
        except NoMajorityError:
            self._batch = max(1, self._batch // 8)  # the entries may be large
            raise
        self._batch = min(log.BATCH, 2 * self._batch)
        return tail

    def _apply(self, entries: dict[int, bytes]) -> None:
        try:
            self._replica.apply(entries)
        except DivergedError as error:
            logger.error("%s differs from the other servers: %s", self._replica.path, error)
            self._needs_snapshot = True

    def _take_snapshot(self, *, at_least: int) -> None:
        self._needs_snapshot, self.applied, reasons = True, NOTHING, []
        with tempfile.TemporaryDirectory(dir=self._keys.key.parent, prefix="snapshot-") as folder:
            path = Path(folder, "snapshot.sqlite")
            for address in self._etcd.addresses[1:]:
                try:
                    asyncio.run(fetch_snapshot(self._keys, address, path, at_least=at_least))
                except (PeerError, OSError) as error:
                    reasons.append(f"{address}: {error or 'no answer'}")
                    continue
                self._replica.restore(path)
                self._needs_snapshot = False
                logger.info("Received a snapshot of %s bytes from %s", path.stat().st_size, address)
                return
        raise PlatformError(
            f"it needs a snapshot of the state, but cannot get one ({'; '.join(reasons)})"
        )


@dataclass(frozen=True, slots=True)
class MemberResources:
    """The resources that a server contributes to its group.

    Attributes:
        api: Its REST API.
        secrets: Its secrets; None shares none.
        authority: Its certificate authority for workers; None shares none.
        addresses: Returns the addresses of its scheduler and its enrollment endpoint.
        schema: The newest store version that it supports.
        join_address: The public address of its enrollment endpoint, if that differs.
        operations: Further operations of its gate, by name.
    """

    api: ServerPlace
    secrets: SecretRecords | None = None
    authority: AuthorityRecords | None = None
    addresses: Callable[[], tuple[str, str]] = field(default=lambda: ("", ""))
    schema: int = len(MIGRATIONS)
    join_address: str = ""
    operations: Mapping[str, Operation] = field(default_factory=dict)


class Member:
    """A running group member. Call `start` and `close` on one loop, the rest from any thread."""

    def __init__(
        self,
        state: Path,
        settings: StoreSettings,
        resources: MemberResources,
        on_change: Callable[[], object] = lambda: None,
    ) -> None:
        """Open the state folder; a thread calls ``on_change`` after possible changes.

        Raises:
            PlatformError: The membership file cannot be read.
        """
        self.state = state
        self.membership = Membership.read(state)
        self.keys = Keys(own_folder(state))
        self.lease_s = settings.takeover_s
        addresses = [
            Address.parse(text) for text in (self.membership.address, *self.membership.others)
        ]
        self.etcd = Etcd(self.keys, addresses, timeout_s=0.4 * self.lease_s)
        self.campaign = Campaign(
            self.etcd, self.membership.name, resources.api, lease_s=self.lease_s
        )
        self.process = EtcdProcess(
            settings.etcd_program, own_folder(state), self.membership, self.etcd
        )
        self._replica = Replica(state / "vgd.sqlite")
        self.follower = Follower(self._replica, self.etcd, self.keys)
        self.file_syncs = [
            FileSync(source, self.etcd, self.keys, self.membership.group)
            for source in (resources.secrets, resources.authority)
            if source is not None
        ]
        self._resources = resources
        self._on_change = on_change
        self._gate = Gate(
            self.keys, self._replica, resources.api.url, self._admit, resources.operations
        )
        self._version = version("visualgriddev")
        self._ready: Term | None = None
        self._errors: dict[str, str] = {}
        self._due_s = {"announce": 0.0, "trim": 0.0}
        self._unfit_until_s = 0.0
        self._polled = threading.Event()
        self._stop, self._stop_etcd = threading.Event(), threading.Event()
        self._threads: list[threading.Thread] = []

    @property
    def term(self) -> Term | None:
        """This server's term, from when its file has caught up until the term ends."""
        term = self._ready
        return term if term is not None and not term.ending else None

    @property
    def has_majority(self) -> bool:
        """Whether etcd has responded recently."""
        return boot_clock() - self.campaign.answered_s < 2 * self.lease_s

    def servers(self) -> list[dict[str, Any]]:
        """Return the cached list of servers as JSON."""
        campaign, now_s = self.campaign, boot_clock()
        roster = campaign.roster
        if not roster.all():  # it has not reached a majority since it started
            roster = Roster(self.membership.name, away_after_s=0)
            roster.see([self._status(), *(Status(a, a) for a in self.membership.others)], now_s, 0)
        return roster.rows(campaign.leader_name, campaign.head, now_s, own=self._status())

    async def start(self) -> None:
        """Open the gate and start the threads; raise `PlatformError` if the port is taken."""
        for stale in own_folder(self.state).glob("snapshot-*"):
            shutil.rmtree(stale, ignore_errors=True)
        try:
            await self._gate.open(self.etcd.addresses[0])
        except OSError as error:
            raise PlatformError(
                f"Server {self.membership.name} cannot listen at {self.membership.address}, the "
                f"address that it joined with: {error.strerror or error}. Free the port, or remove "
                "this server and join again."
            ) from None
        self._spawn("etcd", lambda: self.process.run(self._stop_etcd))
        self._spawn("campaign", lambda: self._repeat(self._poll, self._pause))
        self._spawn("following", lambda: self._repeat(self._follow, self._await_poll))
        self._spawn("chores", lambda: self._repeat(self._run_periodic_tasks, self._pause))

    async def close(self) -> None:
        """Resign and stop; the state folder remains in the group."""
        await self._gate.close()
        await asyncio.to_thread(self._end)

    def step_down(self, reason: str) -> None:
        """Resign because this server is unfit to lead."""
        if (term := self.campaign.term) is not None:
            term.fail(reason)

    def share(self) -> None:
        """Synchronize the shared files with the other servers."""
        for sharing in self.file_syncs:
            sharing.merge()

    def _end(self) -> None:
        self._stop.set()
        self._polled.set()
        self.campaign.resign()
        self.etcd.close()
        self._stop_etcd.set()
        for thread in self._threads:
            thread.join()
        self._replica.close()

    def _spawn(self, name: str, work: Callable[[], None]) -> None:
        self._threads.append(threading.Thread(target=work, name=f"vgd-{name}", daemon=True))
        self._threads[-1].start()

    def _repeat(self, step: Callable[[], None], pause: Callable[[], None]) -> None:
        while not self._stop.is_set():
            try:
                step()
            except Exception:  # boundary: this thread must keep running
                logger.exception("A background task of server %s failed", self.membership.name)
                self._stop.wait(self.lease_s)
            pause()

    def _pause(self) -> None:
        self._stop.wait(POLL_S)

    def _await_poll(self) -> None:
        self._polled.wait(ANNOUNCE_S)
        self._polled.clear()

    def _attempt(self, duty: str, work: Callable[[], None]) -> bool:
        """Run a task, and report any failure in this server's status until it succeeds."""
        try:
            work()
        except NoMajorityError:
            return False
        except (VgdError, sqlite3.Error, OSError, ValueError) as error:
            trouble = f"it cannot {duty}: {error}"
            if duty not in self._errors and not self._stop.is_set():
                logger.warning("Server %s: %s", self.membership.name, trouble)
            self._errors[duty] = trouble
            return False
        self._errors.pop(duty, None)
        return True

    # the election

    def _poll(self) -> None:
        if self.membership.ticket or self._attempt("found the group", self._create_group):
            if (term := self.campaign.term) is not None and term.is_unfit:
                self._unfit_until_s = boot_clock() + UNFIT_S
            self.campaign.step(self.membership, self._election_delay)
        self._polled.set()
        self._on_change()

    def _create_group(self) -> None:
        own = server_key(self.membership.name)
        first = {GROUP: self.membership.group, HEAD: "0", own: self._status().to_text()}
        outcome = self.etcd.transact(
            [steps.changed_at(GROUP, 0)],
            [*(steps.put(key, value) for key, value in first.items()), steps.get(own)],
            [steps.get(own)],
        )
        self._replica.begin()
        self.follower.refresh_position()
        self._save_membership(replace(self.membership, ticket=outcome.items[-1][0].created))

    def _election_delay(self) -> float:
        """Return how many leases to wait for other servers; infinite if this one cannot lead."""
        follower, known = self.follower, self._resources.schema
        if follower.applied == NOTHING or follower.schema > known or self._stop.is_set():
            return math.inf
        if len(self.etcd.addresses) == 1:
            return UNHEALTHY if boot_clock() < self._unfit_until_s else 0.0
        if self._health_problems() or boot_clock() < self._unfit_until_s:
            return UNHEALTHY
        migrates_too_soon = known > follower.schema and not self.campaign.roster.majority_knows(
            known
        )
        return (
            SECOND_BEST
            if migrates_too_soon or self.campaign.head - follower.applied > BATCH
            else 0.0
        )

    # the log

    def _follow(self) -> None:
        term = self.campaign.term
        if term is not None and term is self._ready:
            self.follower.refresh_position()
        elif term is not None:
            self._prepare(term)
        elif self.membership.ticket and not self.campaign.failure:
            is_behind = self.follower.applied != self.campaign.head
            if is_behind and not self._attempt("follow", self.follower.catch_up):
                self._stop.wait(ANNOUNCE_S)

    def _prepare(self, term: Term) -> None:
        """Catch up before leading; no other server can append to the log now."""
        if not self._attempt("follow", self.follower.catch_up):
            if "follow" in self._errors:
                term.fail(self._errors["follow"])
        elif self.follower.schema > self._resources.schema:
            term.fail("its version is too old")
        elif self._attempt("share files", self._share_all) or "share files" in self._errors:
            logger.info("Server %s is now the leader", self.membership.name)
            self._ready = term
            self._on_change()

    # periodic tasks

    def _run_periodic_tasks(self) -> None:
        campaign = self.campaign
        if not campaign.roster.all():
            return
        if self._is_due("announce", ANNOUNCE_S):
            self._attempt("announce itself", self._announce)
            self._attempt("note the other servers", self._update_peers)
            self._yield_if_unhealthy()
        if not campaign.failure and any(
            sharing.is_due(campaign.shared.get(sharing.key, 0)) for sharing in self.file_syncs
        ):
            self._attempt("share files", self._share_all)
        if self.term is not None and self._is_due("trim", TRIM_S):
            self._attempt("trim the log", lambda: log.trim_log(self.etcd, self._positions()))

    def _is_due(self, task: str, every_s: float) -> bool:
        if boot_clock() < self._due_s[task]:
            return False
        self._due_s[task] = boot_clock() + every_s
        return True

    def _share_all(self) -> None:
        self.share()
        if self._resources.authority is not None:
            self._resources.authority.provide_identity()

    def _announce(self) -> None:
        status = steps.put(server_key(self.membership.name), self._status().to_text())
        try:
            self.etcd.transact([is_member(self.membership)], [status])
        except UnwritableError as error:
            if not log.is_full(error):
                raise
            log.make_room(self.etcd, self._positions())

    def _positions(self) -> Sequence[int]:
        return [status.applied for status in self.campaign.roster.all()]

    def _update_peers(self) -> None:
        others = tuple(
            s.address for s in self.campaign.roster.all() if s.name != self.membership.name
        )
        if others != self.membership.others and not self.campaign.is_removed:
            self.etcd.addresses = (self.etcd.addresses[0], *map(Address.parse, others))
            self._save_membership(replace(self.membership, others=others))

    def _save_membership(self, membership: Membership) -> None:
        membership.write(self.state)
        self.membership = membership

    def _yield_if_unhealthy(self) -> None:
        """Resign if this server is unhealthy and another one is healthy."""
        roster = self.campaign.roster
        if self.term is not None and (ailments := self._health_problems()):
            present = set(roster.present(boot_clock())) - {self.membership.name}
            if any(s.name in present and s.clock and not s.problem for s in roster.all()):
                self.step_down(ailments[0])

    def _health_problems(self) -> list[str]:
        """Return the problems that make this server a worse leader than others."""
        ailments = [self.campaign.roster.clock_problem(boot_clock()), self._errors.get("follow")]
        with contextlib.suppress(OSError):
            if shutil.disk_usage(self.state).free < MIN_FREE_BYTES:
                ailments.insert(0, f"the disk of {self.state} is full")
        return list(filter(None, ailments))

    def _status(self) -> Status:
        problems = [*self._health_problems(), self.process.problem, *self._errors.copy().values()]
        if self.follower.schema > self._resources.schema:
            problems.append(
                f"its version {self._version} is older than the state, so it keeps a copy but "
                "cannot become the leader. Upgrade it"
            )
        return Status(
            self.membership.name,
            self.membership.address,
            self._version,
            self._resources.schema,
            self.follower.applied,
            time.time(),
            *self._resources.addresses(),
            problem=". ".join(filter(None, dict.fromkeys(problems))),
            join_address=self._resources.join_address,
        )

    def _admit(self, request: dict[str, Any]) -> dict[str, Any]:
        folder = self._resources.authority.folder if self._resources.authority else None
        return admit(self.etcd, self.keys, self.membership, request, folder)
