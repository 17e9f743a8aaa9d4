"""The worker process: a flow host and a Dask worker side by side in one event loop.

The flow host has a separate listener and lifecycle: when the Dask scheduler dies, the Dask worker
closes and rejoins later, while the flows keep running. A worker with a data directory
(`vgd_kernel.features.deployments.worker.data_directory`) restarts them by itself after a reboot.
"""

import asyncio
import contextlib
import faulthandler
import logging
import os
import secrets
import shutil
import socket
import tempfile
import time
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.feature import parts
from vgd_kernel.features.deployments.card_file import write_card
from vgd_kernel.features.deployments.heartbeat import Heartbeat
from vgd_kernel.features.deployments.planner import DASK
from vgd_kernel.features.deployments.wires import Exchange
from vgd_kernel.features.deployments.wires.sockets import Authorize
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.deployments.worker.endpoint import Endpoint
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.membership import Membership
from vgd_kernel.features.deployments.worker.monitoring import Readiness, drain, worker_samples
from vgd_kernel.features.deployments.worker.offline_tasks import OfflineTasks
from vgd_kernel.features.deployments.worker.process_restart import ProcessRestart
from vgd_kernel.features.deployments.worker.worker_options import (
    WorkerOptions,
    check_ports,
    name_of,
    resolve_options,
    used_identity,
)
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.services.cluster.account_guard import AccountGuard
from vgd_kernel.services.cluster.addresses import route_to
from vgd_kernel.services.cluster.card import RESTART, WorkerCard
from vgd_kernel.services.cluster.handshake import PROTOCOL, RELEASE
from vgd_kernel.services.cluster.mesh_config import MeshSettings, own_address
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.services.security.curve import CurveKeys, to_z85
from vgd_kernel.services.security.handshake_errors import JOIN
from vgd_kernel.services.telemetry.metrics_port import metrics_port
from vgd_kernel.system import posix
from vgd_kernel.system.host import CAN_FORK
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.signals import on_stop_request
from vgd_kernel.system.tasks import TaskSet, cancel_and_wait

ADDRESS_CHECK_S = 1.0
"""How often an offline worker checks whether its address has changed."""

logger = logging.getLogger(__name__)


async def serve(
    options: WorkerOptions,
    registry: Registry,
    services: Mapping[type, Any],
    environment: Mapping[str, str],
    *,
    stop: asyncio.Event | None = None,
    on_ready: Callable[[WorkerCard], None] | None = None,
    busy_limit_s: float | None = None,
) -> None:
    """Run a worker until a signal, a server's request, ``stop``, or the orphan timeout.

    Args:
        environment: The environment variables that flows see.
        stop: Stops the worker when set; if None, SIGTERM and SIGINT do.
        on_ready: Called with the worker's card when it listens.
        busy_limit_s: If given, the process exits when its loop is blocked for this long, or for the
            time that its server has set.

    Raises:
        PlatformError: A required identity is missing or invalid, or was revoked while the worker
            ran.
    """
    has_own_signals, stop = stop is None, stop or asyncio.Event()
    end = partial(_request_stop, stop, options.restart)
    if has_own_signals:
        on_stop_request(end)
    if options.restart is not None:
        options.restart.stop = stop.set
    identity, home = used_identity(options.scheduler, options.identity), options.home
    finder = AddressFinder(options.host, home.address[0] if home else "", options.mesh)
    # A device may boot before its network is there, and get another address later.
    is_roaming = identity is not None and (home is not None or not options.scheduler)
    address = (
        await finder.address(options.scheduler) if is_roaming else resolve_options(options).host
    )
    options = resolve_options(replace(options, host=address or LOOPBACK))
    check_ports(options)
    membership = Membership(
        options.scheduler,
        lambda: endpoint.card,
        resources=options.resources,
        scratch=options.scratch,
        identity=identity,
        port=options.port_of("dask"),
        guard=AccountGuard(options.accounts) if options.embedded or identity else None,
    )
    services = _worker_services(services, membership)
    host = _make_host(options, registry, services, environment)
    offline, tasks = OfflineTasks(host, membership, identity), TaskSet("worker")
    async with contextlib.AsyncExitStack() as stack:
        stack.push_async_callback(host.close)
        if (own_limit_s := busy_limit_s) is not None:
            limiting = exit_when_stuck(
                lambda: (offline.endpoint and offline.endpoint.busy_limit_s) or own_limit_s
            )
            stack.push_async_callback(cancel_and_wait, asyncio.ensure_future(limiting))
        if home is None or not home.is_clone:
            await host.resume()
        while True:
            async with _listening(options, host, end, membership.move, stop) as endpoint:
                offline.endpoint = endpoint
                if options.embedded and options.scratch is not None:
                    await asyncio.to_thread(write_card, options.scratch, endpoint.card)
                if on_ready is not None:
                    on_ready(endpoint.card)
                _begin_tasks(options, offline, tasks, stop)
                if address:
                    _note_address(endpoint.card, home)
                join = membership.run if address else partial(asyncio.sleep, 0)
                tasks.spawn(endpoint.uplink.run(join) if endpoint.uplink else join())
                moved = _next_address(finder, address, membership, offline) if is_roaming else None
                try:
                    address = await _wait_for_stop_or_move(stop, moved)
                    if not address:
                        await _shut_down(host, endpoint)
                        break
                    await host.stop_leased()
                finally:
                    await tasks.close()
            logger.info("This machine's address is now %s", address)
            options = replace(options, host=address)
            host.move(address)
    if endpoint.expulsion:
        raise PlatformError(endpoint.expulsion)
    if identity is not None and (identity.is_revoked or offline.is_revoked):
        if home is not None:
            await home.clear()
        raise PlatformError(f"The certificate of the {identity.peer} was revoked. {JOIN}")


def _worker_services(services: Mapping[type, Any], membership: Membership) -> Mapping[type, Any]:
    """Return the services with this worker's cluster for heavy work."""
    heavy = services.get(HeavyWork)
    if isinstance(heavy, Heavy):
        services = {**services, HeavyWork: heavy.in_cluster(lambda: membership.scheduler)}
    return services


async def _shut_down(host: FlowHost, endpoint: Endpoint) -> None:
    """Drain and stop all flows, then tell the server that this worker is leaving."""
    await drain(host)
    await host.stop_all(drain=True)
    endpoint.announce_shutdown()


def _begin_tasks(
    options: WorkerOptions, offline: OfflineTasks, tasks: TaskSet, stop: asyncio.Event
) -> None:
    assert offline.endpoint is not None
    if options.orphan_timeout_s is not None:
        tasks.spawn(_exit_if_orphaned(offline.endpoint, options.orphan_timeout_s, stop))
    if options.home is not None:
        tasks.spawn(offline.report(options.home))
        if options.identity is not None:
            tasks.spawn(offline.seek_servers(stop.set, options.proxy))


def _note_address(card: WorkerCard, home: DataDirectory | None) -> None:
    if home is not None:
        home.note_address(card.host, int(card.wires_address.rpartition(":")[2]))


LOOK_UP_LIMIT_S = 2.0
"""Without a network, resolving a name takes half a minute to fail; flows do not wait for that."""


def if_assigned(host: str) -> str:
    """Return ``host`` if this machine can bind to it now, otherwise an empty string."""
    if not host:
        return ""
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            probe.bind((host, 0))
    except OSError:
        return ""
    return host


class AddressFinder:
    """Looks up the worker's address in a thread; it may appear after the boot, or change."""

    def __init__(self, host: str, last: str, mesh: MeshSettings | None) -> None:
        """Create the finder.

        Args:
            host: The address that the user specified; empty for any that reaches the scheduler.
            last: The address from before the reboot. It is used until a better one is known,
                because neighbors may be reachable when the server is not.
            mesh: Determines the address while no scheduler is known.
        """
        self._host = host
        self._last = last
        self._mesh = mesh
        self._lookup: asyncio.Future[str] | None = None

    async def address(self, scheduler: str) -> str:
        """Return the address; empty when there is none now."""
        if self._lookup is None:
            self._lookup = asyncio.ensure_future(asyncio.to_thread(self._resolve, scheduler))
        if not (await asyncio.wait([self._lookup], timeout=LOOK_UP_LIMIT_S))[0]:
            return "" if self._host else if_assigned(self._last)
        looked, self._lookup = self._lookup, None
        self._last = looked.result() or self._last
        return looked.result()

    def _resolve(self, scheduler: str) -> str:
        if self._host:
            return if_assigned(self._host)
        if not scheduler and self._mesh is not None:
            return own_address(self._mesh)
        return route_to(scheduler) or if_assigned(self._last)


async def _next_address(
    finder: AddressFinder, present: str, member: Membership, offline: OfflineTasks
) -> str:
    """Wait until the worker is offline and its address has changed; return the new one."""
    while True:
        await asyncio.sleep(ADDRESS_CHECK_S)
        address = await finder.address(member.scheduler) if offline.is_alone else ""
        if address not in ("", present):
            return address


async def _wait_for_stop_or_move(stop: asyncio.Event, moved: Awaitable[str] | None) -> str:
    """Return the next address, or an empty string if the worker should stop."""
    stopping = asyncio.ensure_future(stop.wait())
    moving = asyncio.ensure_future(moved or asyncio.Future[str]())
    try:
        await asyncio.wait((stopping, moving), return_when=asyncio.FIRST_COMPLETED)
        return "" if stop.is_set() else moving.result()
    finally:
        stopping.cancel()
        moving.cancel()


@contextlib.asynccontextmanager
async def host_flows(
    options: WorkerOptions,
    registry: Registry,
    services: Mapping[type, Any],
    environment: Mapping[str, str],
    *,
    on_shutdown: Callable[[], None],
    on_scheduler: Callable[[str], None],
    is_plain_dask: bool = False,
) -> AsyncIterator[Endpoint]:
    """Host flows for the duration of the block; yield the endpoint, which has the card.

    Args:
        options: The result of `resolve_options`.
        environment: The environment variables that flows see.
        on_shutdown: Called when a server asks the worker to exit.
        on_scheduler: Called with an address when the Dask scheduler has moved.
        is_plain_dask: See `FlowHost`.
    """
    host = _make_host(options, registry, services, environment)
    host.is_plain_dask = is_plain_dask
    try:
        async with _listening(options, host, on_shutdown, on_scheduler) as endpoint:
            try:
                yield endpoint
            finally:
                await host.stop_all(drain=True)  # while servers still receive records and state
    finally:
        await host.close()


def _make_host(
    options: WorkerOptions,
    registry: Registry,
    services: Mapping[type, Any],
    environment: Mapping[str, str],
) -> FlowHost:
    for part in parts("worker_part"):
        if hasattr(part, "services"):
            services = {**services, **part.services(options)}
    return FlowHost(registry, services, environment, partial(_open_exchange, options), options.home)


@contextlib.asynccontextmanager
async def _listening(
    options: WorkerOptions,
    host: FlowHost,
    on_shutdown: Callable[[], None],
    on_scheduler: Callable[[str], None],
    stop: asyncio.Event | None = None,
) -> AsyncIterator[Endpoint]:
    """Run the endpoint, the heartbeat and the metrics port for the duration of the block."""
    identity, address, home = options.identity, options.host, options.home
    assert host.exchange is not None
    context = None if identity is None else identity.server_context("server")
    heartbeat = Heartbeat(address, context, options.port_of("pulse"))
    card = WorkerCard(
        name=name_of(options),
        host=address,
        port=options.port_of("link"),
        pulse_port=heartbeat.port,
        token=secrets.token_urlsafe(24),
        labels=dict(options.labels),
        reserved=options.reserved,
        resources=dict(options.resources),
        version=RELEASE,
        pid=os.getpid(),
        embedded=options.embedded,
        secure=identity is not None,
        wires_address=host.exchange.address,
        wires_key=host.exchange.public_key.decode(),
        protocol=PROTOCOL,
        home="" if home is None else home.folder.name,
    )
    endpoint = Endpoint(
        host,
        card,
        on_shutdown=on_shutdown,
        on_scheduler=on_scheduler,
        identity=identity,
        mesh=options.mesh,
        scheduler=options.scheduler,
    )
    endpoint.extra_modules = (DASK,) if options.has_task_cluster else ()
    if identity is not None:
        from vgd_kernel.features.deployments.worker.uplink import Uplink

        endpoint.uplink = Uplink(options, endpoint, host.exchange)
        host.exchange.use_relay(endpoint.uplink.detour, options.fixed_pace)
    if options.restart is not None:
        _offer_restart(endpoint, options.restart)
    tasks = TaskSet("features")
    heartbeat.start()
    try:
        for part in parts("worker_part"):
            if (work := part.attach(endpoint, host, options)) is not None:
                tasks.spawn(work)
        await endpoint.start()
        logger.info("Worker %s is listening at %s", card.name, endpoint.card.address)
        samples = partial(worker_samples, host, card.name)
        async with metrics_port(options.telemetry, samples, Readiness(host).problem):
            yield endpoint
    finally:
        await tasks.close()
        await endpoint.close()
        heartbeat.stop()
        if endpoint.uplink is not None:
            host.exchange.use_relay(None, options.fixed_pace)
            if stop is not None and stop.is_set():  # without Leave, senders would count a crash
                await host.exchange.close()
            await endpoint.uplink.close()


def _open_exchange(options: WorkerOptions, authorize: Authorize) -> Exchange:
    """Open the exchange; with a data directory, its keys and port survive a reboot."""
    import zmq

    home = options.home
    if options.identity is not None:
        keys = options.identity.curve
    else:
        secret = to_z85(home.secret("wires") if home else secrets.token_bytes(32))
        keys = CurveKeys(zmq.curve_public(secret), secret)
    folder = options.wire_logs or Path(tempfile.mkdtemp(prefix="vgd-wires-"))
    port = options.port_of("wires") or (home.address[1] if home else 0)
    file = None if options.home is None else options.home.folder / "clean-stop"
    exchange = Exchange(keys, options.host, authorize, folder, port=port, clean_stop_file=file)
    exchange.uplink = options.fixed_pace
    exchange.has_server = False  # saved flows resume before a server connects
    if options.wire_logs is None:
        weakref.finalize(exchange, shutil.rmtree, folder, ignore_errors=True)
    return exchange


def _offer_restart(endpoint: Endpoint, restart: ProcessRestart) -> None:
    async def answer(request: dict[str, Any]) -> None:
        logger.info("Restarting at the server's request")
        restart.request()

    endpoint.operations[RESTART] = answer
    endpoint.card = replace(endpoint.card, capabilities=(*endpoint.card.capabilities, RESTART))


def _request_stop(stop: asyncio.Event, restart: ProcessRestart | None) -> None:
    if restart is not None:
        restart.is_canceled = True
    stop.set()


async def _exit_if_orphaned(endpoint: Endpoint, timeout_s: float, stop: asyncio.Event) -> None:
    while True:
        silent_s = 0.0 if endpoint.connected else time.monotonic() - endpoint.silent_since
        if silent_s >= timeout_s:
            logger.warning("No contact with a server for %g s; this worker is exiting", timeout_s)
            stop.set()
            return
        await asyncio.sleep(timeout_s - silent_s)


REARM_S = 5.0
"""How often the loop restarts the timer; each restart costs a thread."""

_STDERR = 2


async def exit_when_stuck(limit_s: Callable[[], float]) -> None:
    """Exit the process if its event loop is blocked for a few seconds beyond a limit.

    This works even if no server can reach the process. The timer is `faulthandler`'s, which needs
    no GIL. It prints every thread's stack and exits with code 1, so that a supervisor restarts it.
    """
    is_active = True

    def arm() -> None:
        if is_active:  # later than the server's own timeout, which reports the cause
            faulthandler.dump_traceback_later(limit_s() + 2 * REARM_S, exit=True, file=_STDERR)

    if CAN_FORK:  # at its exit, a child would wait for the timer's thread
        posix.register_at_fork(before=faulthandler.cancel_dump_traceback_later, after_in_parent=arm)
    try:
        while True:
            arm()
            await asyncio.sleep(REARM_S)
    finally:
        is_active = False
        faulthandler.cancel_dump_traceback_later()
