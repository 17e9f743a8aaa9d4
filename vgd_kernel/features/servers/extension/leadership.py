"""Runs the platform while this server is the leader, and a read-only standby without one.

While another server leads, requests are tunneled to it. Without a leader, a platform that is never
started serves reads from the local replica. A write waits for the election, and is then rejected
with the reason.
"""

import asyncio
import contextlib
import json
import logging
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from vgd_server.forwarding import ELECTION_POLL_S, ELECTION_WAIT_S, ElsewhereError

from vgd_kernel.app import Platform
from vgd_kernel.feature import parts
from vgd_kernel.features.deployments.control.worker_discovery import OnCards
from vgd_kernel.features.deployments.gateway.ports import Ports
from vgd_kernel.features.deployments.gateway.service import Gateway
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.servers.campaign import Leader
from vgd_kernel.features.servers.gate import Tunnel
from vgd_kernel.features.servers.member import Member, MemberResources
from vgd_kernel.features.servers.membership import SCHEDULER, Address, Membership
from vgd_kernel.features.servers.records import AuthorityRecords, SecretRecords
from vgd_kernel.features.servers.term import TIMEOUT_LEASES, NoTerm, Term
from vgd_kernel.features.servers.webhooks import WebhookRelay, gate_operations
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.services.network.port_holders import PortHolders
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.security.identity import KEY
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.settings import (
    Settings,
    identity_folder,
    ports_folder,
    secrets_folder,
    security_folder,
)
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.files import write_private
from vgd_kernel.system.tasks import cancel_and_wait

logger = logging.getLogger("vgd_server.leading")  # logging configurations name it


class GroupRunner:
    """Starts and stops the platform as leadership changes. Use it on one event loop.

    Attributes:
        platform: The running platform, while this server leads.
    """

    def __init__(
        self,
        settings: Settings,
        root: Path,
        state: Path,
        place: ServerPlace,
        make: Callable[..., Platform],
    ) -> None:
        """``place`` is the REST API; ``make`` opens a platform for a cluster and sequencer."""
        self._settings = settings
        self._state = state
        self._make = make
        self._changed, self._settled = asyncio.Event(), asyncio.Event()
        self._lock = asyncio.Lock()
        membership, loop = Membership.read(state), asyncio.get_running_loop()
        self._address = Address.parse(membership.address)
        authority = security_folder(settings) / "authority"
        resources = MemberResources(
            place,
            SecretRecords(SecretStore(secrets_folder(settings), installed())),
            AuthorityRecords(authority, identity_folder(settings), membership.name),
            self._own_addresses,
            join_address=settings.cluster.join_address,
            operations=gate_operations(self._gateway),
        )
        self.member = Member(
            state, settings.store, resources, lambda: loop.call_soon_threadsafe(self._changed.set)
        )
        self.platform: Platform | None = None
        self._term: Term | None = None
        self._standby: Platform | None = None
        self._leader_route: tuple[Leader, Tunnel, ServerPlace] | None = None
        holders = PortHolders(ports_folder(settings))
        self._ports = Ports(settings.network, state, root, holders, is_space=False)
        self._relay: asyncio.Task[None] | None = None

    def _gateway(self) -> Gateway | None:
        if self.platform is None or not self.is_leading:
            return None
        return self.platform[Deployments].gateway

    @property
    def is_leading(self) -> bool:
        """Whether the platform runs, in a term that has not ended."""
        return self._term is not None and self._term is self.member.term

    async def run(self) -> None:
        """Follow leadership changes until the others remove this server."""
        warming = asyncio.ensure_future(asyncio.to_thread(_import_ahead))
        try:
            while not self.member.campaign.is_removed:
                await self._changed.wait()
                self._changed.clear()
                await self._connect_to_leader()
                async with self._lock:
                    await self._settle()
                settled, self._settled = self._settled, asyncio.Event()
                settled.set()
        finally:
            await warming

    async def get(self) -> Platform:
        """Return the platform that handles a request here.

        Raises:
            ElsewhereError: Another server leads.
            PlatformError: There is no leader, and the local replica cannot be read.
        """
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(TIMEOUT_LEASES * self.member.lease_s):
                while True:
                    if self.platform is not None and self.is_leading:
                        return self.platform
                    if (
                        self._leader_route is not None
                        and self._leader_route[0] == self.member.campaign.leader
                    ):
                        raise ElsewhereError(self._leader_route[2], is_leader=True)
                    if self._standby is not None or not self.member.has_majority:
                        break
                    await self._settled.wait()
        async with self._lock:
            return self.platform or self._standby or await self._open_standby()

    async def await_leader(self, until_s: float) -> None:
        """Wait until a server leads, unless the majority has been gone for a while."""
        campaign = self.member.campaign
        while time.monotonic() < until_s and boot_clock() - campaign.answered_s < ELECTION_WAIT_S:
            leads = self._term is not None and self.is_leading and self._term.is_held
            if leads or (
                self._leader_route is not None and self._leader_route[0] == campaign.leader
            ):
                return
            await asyncio.sleep(ELECTION_POLL_S)

    async def until_leading(self, limit_s: float) -> Term:
        """Wait until this server leads, or raise `TimeoutError`."""
        async with asyncio.timeout(limit_s):
            while (term := self.member.term) is None or not term.is_held:
                await self._changed.wait()
                self._changed.clear()
        return term

    def adopt(self, platform: Platform, term: Term) -> None:
        """Restrict a running platform to acting only while the term is held."""
        platform.servers = self.member.servers
        controller = platform[Deployments].controller
        controller.leading.follow(term, lambda: self._of_all("scheduler"))
        controller.leading.join_addresses = lambda: self._of_all("join_address")
        if controller.trust is not None:
            controller.trust.endpoints = lambda: self._of_all("door")
        self.platform, self._term = platform, term

    async def release(self) -> Platform | None:
        """Detach and return the platform for standalone use, if this server is the leader."""
        if self.platform is None or not self.is_leading:
            return None
        platform, self.platform = self.platform, None
        await asyncio.to_thread(platform.store.sequence_by, None)
        platform.servers = list
        platform[Deployments].controller.leading.follow(None)
        return platform

    async def close(self) -> None:
        """Stop the platform, then resign."""
        try:
            async with self._lock:
                await self._stop_platforms()
        finally:
            await cancel_and_wait(self._relay)
            if self._leader_route is not None:
                await self._leader_route[1].close()
            await self.member.close()

    async def _connect_to_leader(self) -> None:
        leader = self.member.campaign.leader
        if self._leader_route is not None and self._leader_route[0] != leader:
            tunnel, self._leader_route = self._leader_route[1], None
            await tunnel.close()
            await cancel_and_wait(self._relay)
        if self._leader_route is None and leader is not None:
            tunnel, url = Tunnel(self.member.keys, leader.address), urlsplit(leader.api.url)
            here = f"{url.scheme}://127.0.0.1:{await tunnel.open()}{url.path}"
            self._leader_route = leader, tunnel, ServerPlace(here, leader.api.token)
            context = self.member.keys.context(listens=False)
            relay = WebhookRelay(self._ports, leader.address, context)
            self._relay = asyncio.create_task(relay.run())

    async def _settle(self) -> None:
        term = self.member.term
        is_outdated = self._standby is not None and (
            term is not None or self._leader_route is not None
        )
        if is_outdated or (self.platform is not None and self._term is not term):
            await self._stop_platforms()
        if term is not None and self.platform is None:
            try:
                await self._lead(term)
            except Exception as error:  # boundary: another server gets its turn
                logger.error(
                    "This server cannot become the leader: %s", error,
                    exc_info=not isinstance(error, PlatformError),
                )  # fmt: skip
                await self._stop_platforms()
                term.fail(str(error))

    async def _lead(self, term: Term) -> None:
        port = {"port": self._address.port + SCHEDULER}
        if not (self._state / "scheduler.json").exists():  # so that workers know where to look
            write_private(self._state / "scheduler.json", json.dumps(port).encode())
        platform = self._make(sequencer=term)
        self.adopt(platform, term)
        self._term = None  # no request is answered before it has started
        await platform.start()
        self._term = term

    async def _open_standby(self) -> Platform:
        why_waiting = self.member.campaign.why_waiting
        no_term = NoTerm(why_waiting)
        platform = self._make(cluster=NoCluster(why_waiting), sequencer=no_term)
        platform.servers = self.member.servers
        platform[Deployments].controller.leading.follow(no_term)
        platform[Deployments].controller.trust = None
        self._standby = platform
        await platform[Deployments].start()
        return platform

    async def _stop_platforms(self) -> None:
        platforms = (self.platform, self._standby)
        self.platform = self._standby = self._term = None
        for platform in filter(None, platforms):
            try:
                await platform.stop()
            except Exception:  # boundary: the next term needs the state folder in any case
                logger.exception("The platform did not shut down cleanly")
                platform.store.close()

    def _own_addresses(self) -> tuple[str, str]:
        cluster, scheduler = self._settings.cluster, self._address.of(SCHEDULER)
        host = scheduler.rpartition(":")[0]
        with contextlib.suppress(OSError, ValueError, KeyError):
            port = json.loads((self._state / "scheduler.json").read_bytes())["port"]
            scheduler = f"{host}:{port}"
        scheme = "tls" if (identity_folder(self._settings) / KEY).exists() else "tcp"
        endpoint = f"{host}:{cluster.join_port}" if cluster.join_port else ""
        return cluster.scheduler or f"{scheme}://{scheduler}", endpoint

    def _of_all(self, field: str) -> list[Any]:
        """Return a status field of every server, starting with this one."""
        name = self.member.membership.name
        statuses = sorted(self.member.campaign.roster.all(), key=lambda each: each.name != name)
        return list(dict.fromkeys(filter(None, (getattr(each, field) for each in statuses))))


def _import_ahead() -> None:
    """Import what a leader needs while this server follows, so that a takeover does not wait."""
    list(parts("server"))
    import_distributed()


class NoCluster:
    """The empty `Cluster` of a read-only platform, while there is no leader."""

    scheduler = ""
    dashboard = ""
    mesh = None

    def __init__(self, why: Callable[[], str]) -> None:
        self._why = why

    @property
    def problem(self) -> str:
        return self._why()

    async def run(self, on_cards: OnCards) -> None:
        """Do nothing, since there are no workers to discover."""

    async def open_dashboard(self) -> str:
        raise PlatformError(self.problem)

    def refused(self, card: WorkerCard, reason: str) -> None:
        """Do nothing."""

    def lost(self, card: WorkerCard) -> None:
        """Do nothing."""

    async def exit_code(self, card: WorkerCard) -> int | None:
        return None

    def grow(self) -> None:
        """Do nothing."""

    def end(self, card: WorkerCard) -> None:
        """Do nothing."""

    async def close(self) -> None:
        """Do nothing."""
