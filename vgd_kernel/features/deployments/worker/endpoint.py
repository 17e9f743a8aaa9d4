"""The worker's RPC endpoint, which authenticates servers and executes their requests.

A request is ``{"id", "op", ...}``, and its response ``{"id", "result"}`` or ``{"id", "error"}``.
The worker also pushes ``{"push", "name", "epoch", ...}``, where ``push`` is one of ``records``,
``frame`` and ``state``, and ``{"push": "routes", "routes"}`` to a server that has a gateway. A
connection whose hello has ``tunnel`` carries HTTP requests instead.
"""

from __future__ import annotations

import asyncio
import hmac
import logging
import socket
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.channel import BatchingChannel, Channel
from vgd_kernel.features.deployments.deltas import DeltaEncoder
from vgd_kernel.features.deployments.lease import LEASE_CHECK_S, Lease, lease_s
from vgd_kernel.features.deployments.packages import NpmPackages
from vgd_kernel.features.deployments.state_sync import from_rows
from vgd_kernel.features.deployments.store.state import StateKey
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED
from vgd_kernel.features.deployments.vitals import ProcessMeter
from vgd_kernel.features.deployments.wires import Exchange
from vgd_kernel.features.deployments.wires.backlogs import Backlog
from vgd_kernel.features.deployments.wires.outlet_events import Loss
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.hosted_wires import UNWIRED, crossing_of, peers_of
from vgd_kernel.features.deployments.worker.leaders import Leaders
from vgd_kernel.features.deployments.worker.mesh_member import WorkerMesh
from vgd_kernel.features.deployments.worker.monitoring import (
    await_delivery,
    drain,
    read_worker,
    undelivered,
)
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.features.deployments.worker_requirements import installed_modules
from vgd_kernel.model.errors import FlowInvalidError, NodeConfigError, VgdError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.dead_letters import dead_letter
from vgd_kernel.services.network.tunnel import serve_tunnel
from vgd_kernel.services.outboxes import waiting_messages
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.tasks import TaskSet, awake_timeout

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.mesh.node import Mesh
    from vgd_kernel.features.deployments.worker.uplink import Uplink
    from vgd_kernel.services.cluster.mesh_config import MeshSettings
    from vgd_kernel.services.security.identity import Identity


HELLO_LIMIT_S = 5.0
"""A connection that sends no hello within this time is closed."""

STALL_LIMIT_S = 10.0
"""A server that reads no state for this long is disconnected; it then gets the full state."""

UPLINK_STALL_LIMIT_S = 45.0
"""The same for a device, whose buffers show progress only in steps of some 300 kB."""

logger = logging.getLogger(__name__)


class Endpoint:
    """The RPC listener through which servers control a flow host."""

    def __init__(
        self,
        host: FlowHost,
        card: WorkerCard,
        *,
        on_shutdown: Callable[[], None],
        on_scheduler: Callable[[str], None],
        identity: Identity | None = None,
        mesh: MeshSettings | None = None,
        scheduler: str = "",
    ) -> None:
        """Create the endpoint without listening.

        Args:
            card: This worker's card; a port of 0 is filled in by `start`.
            on_shutdown: Called when a server asks the worker to exit.
            on_scheduler: Called with an address when the Dask scheduler has moved.
            identity: This worker's identity, which enables TLS and admits only its authority's
                servers.
            mesh: The mesh settings; None to stay out of the mesh.
            scheduler: The initial scheduler, which determines the cluster; empty for any.
        """
        self.card = card
        self.silent_since = time.monotonic()
        self.last_contact: tuple[str, float] | None = (
            None  # the last server to send a request, and when
        )
        self.busy_limit_s: float | None = None  # as the server has set it
        self.uplink: Uplink | None = None
        self.table_progress: Callable[[], dict[str, Any]] = dict  # for the heartbeat
        self.outboxes: Callable[[], dict[str, Any]] = dict  # those that are held up
        self.problem_sources: list[Callable[[], list[str]]] = []  # for `vgd worker status`
        self.started = asyncio.Event()
        self.extra_modules: tuple[str, ...] = ()  # for the planner
        self.operations: dict[str, Callable[[dict[str, Any]], Awaitable[Any]]] = {}  # of features
        self.expulsion = ""  # why a server made this worker exit with an error
        self._host = host
        self._on_shutdown = on_shutdown
        self._on_scheduler = on_scheduler
        self._identity = identity
        self._membership = WorkerMesh(mesh, identity, host.exchange, on_scheduler, scheduler)
        self._lease = Lease()
        self._leaders = Leaders(identity.folder if identity else None, on_scheduler)
        self._lease_holder: Channel | None = None  # the connection that last renewed the lease
        self._free: list[str] = []
        self._packages = NpmPackages()
        self._vitals = ProcessMeter()
        self._beats, self._readings = DeltaEncoder(), DeltaEncoder()
        self._states: dict[str, tuple[int, dict[StateKey, bytes]]] = {}  # sent ahead of a start
        self._tasks = TaskSet("endpoint")
        self._channels: set[Channel] = set()
        self._listener: asyncio.Server | None = None

    async def start(self) -> None:
        context = None if self._identity is None else self._identity.server_context("server")
        self._listener = await asyncio.start_server(
            self._accept, self.card.host, self.card.port, ssl=context
        )
        self.card = replace(self.card, port=self._listener.sockets[0].getsockname()[1])
        self._tasks.spawn(self._enforce_lease())
        self._tasks.spawn(self._leaders.search(self._needs_no_leader))
        await self._membership.start(self.card)
        self.started.set()

    def _needs_no_leader(self) -> bool:
        return bool(self.pace) or (self.connected and not self._lease.is_out)

    @property
    def pace(self) -> str:
        """The name of its pace while this worker only dials out; empty otherwise."""
        return "" if self.uplink is None else self.uplink.pace

    @property
    def mesh(self) -> Mesh | None:
        """This worker's mesh node once it has started; None if it is not a member."""
        return self._membership.mesh

    async def _enforce_lease(self) -> None:
        """Pause single-instance replicas while the lease is expired."""
        self._host.check_lease = self._check_lease
        while True:
            await asyncio.sleep(LEASE_CHECK_S)
            self._check_lease()

    def _check_lease(self) -> None:
        self._host.hold(self._free, on=self._lease.is_out)

    @property
    def connected(self) -> bool:
        """Whether a server is connected."""
        return bool(self._channels)

    def _on_channels_changed(self) -> None:
        if self._host.exchange is not None:
            self._host.exchange.has_server = self.connected

    def expel(self, reason: str) -> None:
        """Make this worker exit with an error."""
        self.expulsion = reason
        self._on_shutdown()

    def announce_shutdown(self) -> None:
        """Notify the servers of a clean shutdown."""
        for channel in self._channels:
            channel.write({"shutdown": True})

    async def close(self) -> None:
        if self._listener is not None:
            self._listener.close()
        for channel in tuple(self._channels):
            await channel.close()
        await self._tasks.close()
        await self._membership.close()

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self.pace or writer.is_closing():  # a device has one link, and one lease
            writer.transport.abort()
            return
        server = str((writer.get_extra_info("peername") or [""])[0])
        if self._identity is not None:
            server = f"{self._identity.watch(writer)[0].name} at {server}"
        self._tasks.spawn(self._serve(Channel(reader, writer), server, ""))

    def adopt(self, connection: socket.socket, server: str) -> None:
        """Serve a stream of the uplink, which has authenticated the server."""
        pace = self.pace

        async def serve() -> None:
            streams = await asyncio.open_connection(sock=connection)
            kind = BatchingChannel if pace == METERED else Channel
            await self._serve(kind(*streams), server, pace)

        if self._listener is not None and self._listener.is_serving():
            self._tasks.spawn(serve())
        else:
            connection.close()

    async def _serve(self, channel: Channel, server: str, pace: str) -> None:
        reader, writer = channel.reader, channel.writer
        is_released = not pace
        try:
            async with awake_timeout(HELLO_LIMIT_S):
                hello = await channel.read()
        except TimeoutError:
            hello = None
        token = str((hello or {}).get("token", ""))
        if not hmac.compare_digest(token.encode(), self.card.token.encode()):
            await channel.drop()
            return
        if hello is not None and hello.get("tunnel"):
            http = self._host.http
            await serve_tunnel((reader, writer), http.find if http else lambda replica: None)
            return
        self._channels.add(channel)
        self._on_channels_changed()
        self._lease.duration_s = lease_s(pace)
        self._lease.connected()
        self._lease_holder = channel
        try:
            modules = await asyncio.to_thread(installed_modules)  # looks through folders, once
            modules += tuple(await asyncio.to_thread(self._packages.modules))
            modules += self.extra_modules
            packages = await asyncio.to_thread(self._packages.versions)
            await self._host.meet_server()
            hello = {"card": self.card.to_json(), "hosted": self._host.hosted()}
            activity = self._host.activity
            hello |= {"activity": activity.descriptor, "at_last_exit": list(activity.at_last_exit)}
            channel.write({**hello, "modules": modules, "packages": packages})
            while (request := await channel.read()) is not None:
                self.last_contact = server, time.monotonic()
                if request.get("op") == "release":
                    is_released = True
                else:
                    self._tasks.spawn(self._answer(channel, request))
        finally:
            self._channels.discard(channel)
            self._on_channels_changed()
            if not self._leaders.leave(channel) and self._lease_holder is channel and is_released:
                self._lease.closed()
            self._host.leave(channel)
            self.silent_since = time.monotonic()
            await channel.drop()

    async def _answer(self, channel: Channel, request: dict[str, Any]) -> None:
        answer: dict[str, Any] = {"id": request.get("id")}
        try:
            answer["result"] = await self._execute(channel, request)
        except VgdError as error:
            answer["error"] = _describe(error)
        except Exception as error:  # boundary: report it to the server and keep running
            logger.exception("request %s failed", request.get("op"))
            answer["error"] = {"kind": "PlatformError", "text": f"{type(error).__name__}: {error}"}
        if self._host.http is not None:
            self._host.http.flush()  # the server knows the routes of a flow when it has started
        channel.write(answer)

    async def _execute(self, channel: Channel, request: dict[str, Any]) -> Any:
        """Execute a request about one flow, or else pass it on to `_execute_on_worker`."""
        name = str(request.get("name", ""))
        match request.get("op"):
            case "start":
                return await self._start_flow(channel, name, request)
            case "committed":
                flow = self._host.get(name)
                is_current = flow.order.epoch == request["epoch"]
                outcome = request["version"], request.get("error", "")
                return flow.state.confirm(*outcome) if is_current else None
            case "stop":
                return await self._host.stop(name, epoch=request.get("epoch"))
            case "save":
                return await self._host.get(name).save()
            case "follow":
                self._follow(channel, name, after=request["after"])
                self._follow_state(channel, name, version=request.get("state_version", -1))
                return None
            case "state":  # precedes a start whose state is too large for one request
                epoch, values = self._states.get(name, (0, {}))
                values = values if epoch == request["epoch"] else {}
                self._states[name] = request["epoch"], {**values, **_values(request["values"])}
                return None
            case "wire":
                return self._host.wire(name, request["wiring"])
            case "send":
                return self._host.send(name, request["node"], request["msg"])
            case "ask":
                flow = self._host.get(name)
                return await flow.inspection.questions.answer(request["question"], request["args"])
            case "status":
                return self._host.get(name).status()
            case "watch":
                return self._watch(channel, name, on=request["on"])
            case _:
                return await self._execute_on_worker(channel, request)

    async def _execute_on_worker(self, channel: Channel, request: dict[str, Any]) -> Any:
        """Execute a request about the worker as a whole, or one that a feature has registered."""
        match request.get("op"):
            case "gateway":
                return self._follow_routes(channel, request["notice"])
            case "bring":
                return await self._packages.bring(request["packages"])
            case "beat":
                self._lease_holder = channel
                self._leaders.hear(channel)
                self.busy_limit_s = request.get("busy_limit_s")
                beat = self._beat(request["since"], request["free"])
                return self._beats.encode(beat, request.get("known"))
            case "leader":
                term, schedulers = request["term"], request["schedulers"]
                if self.uplink is not None:
                    self.uplink.learn_addresses(request.get("join_addresses", ()))
                return self._leaders.greet(channel, term, schedulers, stays=self.card.embedded)
            case "measure":
                return self._measure(request.get("known"))
            case "outboxes":
                await await_delivery(lambda: waiting_messages(request["of"]), request["limit_s"])
                return self.outboxes()
            case "end_sessions":
                return await self._host.end_sessions(Order(**request["order"]))
            case "cluster":
                return self._membership.join_cluster(str(request["cluster"]))
            case "mesh":
                return self._membership.report()
            case "relay":
                return await self.uplink.open_relay() if self.uplink else None
            case "lost":
                return self._lease.give_up()
            case "stop_all":
                await drain(self._host)
                return await self._host.stop_all(drain=True)
            case "backlogs":
                return await manage_backlogs(self._host.exchange, request)
            case "scheduler":
                return self._on_scheduler(request["address"])
            case "certify":
                identity = self._trusted()
                return {"request": identity.request().decode(), "due_s": identity.due_s}
            case "trust":
                return await self._trust(self._trusted(), request)
            case "shutdown":
                return self._on_shutdown()
            case str(other) if other in self.operations:
                return await self.operations[other](request)
            case other:
                raise VgdError(f"Unknown operation {other!r}.")

    async def _start_flow(self, channel: Channel, name: str, request: dict[str, Any]) -> Json:
        """Start or update a flow, and send its records and state to the server from now on."""
        order = Order(
            name,
            request["epoch"],
            request["revision"],
            request["flow"],
            request["environment"],
            state=self._take_state(name, request),
            state_interval_s=request.get("state_interval_s", 5.0),
            stores=request.get("stores", {}),
            strict=request.get("strict", False),
            wiring=request.get("wiring", UNWIRED),
            when_alone=request.get("when_alone", "once"),
            origin=request.get("origin", {}),
            is_local=request.get("is_local", False),
            sandbox=request.get("sandbox", {}),
            concealed=request.get("concealed", ()),
            secrets=request.get("secrets", ()),
        )
        flow = await self._host.start(order, kind=request.get("kind", "nodes"))
        epoch, seq = request.get("seen", (0, 0))
        self._follow(channel, name, after=seq if epoch >= flow.since_epoch else 0)
        self._follow_state(channel, name, version=0)
        return flow.to_json()

    def _beat(self, since: float | None, free: list[str]) -> dict[str, Any]:
        """Renew the lease, and return this worker's health metrics."""
        if since is not None:
            self._lease.renew(since)
            self._free = free
            self._host.hold(free, on=self._lease.is_out)
        counts: Json = {"copies": self._host.counts(), "packages": self._packages.versions()}
        if progress := self.table_progress():
            counts["tables"] = progress
        if waiting := undelivered(self._host):
            counts["undelivered"] = waiting
        if outboxes := self.outboxes():
            counts["held_up"] = outboxes
        return {
            **self._vitals.read(),
            **counts,
            "faults": self._host.faults(),
            "clock": boot_clock(),
        }

    def _measure(self, known: int | None) -> Json:
        """Return the metrics. The replicas' ``ages`` are separate, because they always change."""
        reading = read_worker(self._host, is_for_server=True)
        copies = {id: dict(run) for id, run in reading["copies"].items()}
        ages = {id: run.pop("counted_s") for id, run in copies.items()}
        return self._readings.encode(reading | {"copies": copies, "ages": ages}, known)

    def _trusted(self) -> Identity:
        if self._identity is None:
            raise VgdError("This worker has no identity.")
        return self._identity

    async def _trust(self, identity: Identity, request: dict[str, Any]) -> None:
        """Apply a new certificate or revocation list; shut down if this worker is revoked."""
        if request.get("barred"):
            await self._host.block_workers(request["barred"])
        identity.take(
            certificate=request.get("certificate", "").encode(),
            revoked=request.get("revoked", "").encode(),
        )
        identity.record_endpoints(request.get("doors", ()))
        if identity.is_revoked:
            self._on_shutdown()

    def _follow(self, channel: Channel, name: str, *, after: int) -> None:
        flow = self._host.get(name)
        push = {"push": "records", "name": name, "epoch": flow.order.epoch}
        flow.follow(channel, lambda batch: channel.write({**push, "records": batch}), after=after)

    def _follow_routes(self, channel: Channel, notice: dict[str, Any]) -> None:
        def push(routes: dict[str, Any]) -> None:
            channel.write({"push": "routes", "routes": routes})

        if self._host.http is not None:
            self._host.http.follow(channel, push, notice)

    def _follow_state(self, channel: Channel, name: str, *, version: int) -> None:
        flow = self._host.get(name)
        push = {"push": "state", "name": name, "epoch": flow.order.epoch}

        async def send(frame: dict[str, Any]) -> None:
            channel.write({**push, "state": frame})
            limit_s = UPLINK_STALL_LIMIT_S if self.pace else STALL_LIMIT_S
            await (channel.drain_or_abort(limit_s) if self.card.home else channel.drain())

        self._tasks.spawn(flow.state.follow(channel, send, version=version))

    def _take_state(self, name: str, request: dict[str, Any]) -> dict[StateKey, bytes]:
        epoch, before = self._states.pop(name, (0, {}))
        state = _values(request.get("state", ()))
        return {**before, **state} if epoch == request["epoch"] else state

    def _watch(self, channel: Channel, name: str, *, on: bool) -> None:
        flow = self._host.get(name)
        if not on:
            flow.unwatch(channel)
            return
        push = {"push": "frame", "name": name, "epoch": flow.order.epoch}
        flow.watch(channel, lambda frame: channel.write({**push, "frame": frame}))


def _values(rows: Any) -> dict[StateKey, bytes]:
    return {key: data for key, data in from_rows(rows).items() if data is not None}


def _describe(error: VgdError) -> dict[str, Any]:
    description: dict[str, Any] = {"kind": type(error).__name__, "text": str(error)}
    if isinstance(error, (FlowInvalidError, NodeConfigError)):
        description["problems"] = [problem.to_json() for problem in error.problems]
    return description


Json = dict[str, Any]

DEAD_LETTER_BATCH = 200


async def manage_backlogs(exchange: Exchange | None, request: Mapping[str, Any]) -> Json:
    """Run the ``backlogs`` operation of `control.backlogs`; return the report on the logs.

    Args:
        request: Each key maps or lists log names. ``routes``: the channel and the peers to send to.
            ``stored``: the number up to which the dead-letter queue has the messages. ``dead``: why
            the next messages should go to that queue. ``discard``: the logs of removed deployments.
            With ``adopt``, unused logs are adopted immediately.
    """
    assert exchange is not None, "only a worker with an exchange has this capability"
    backlogs = exchange.backlogs
    adopted = backlogs.adopted
    for name, (channel, peers) in request.get("routes", {}).items():
        backlogs.route_to(name, channel, peers_of(peers))
    for name, upto in request.get("stored", {}).items():
        if name in adopted:
            adopted[name].remove(upto)
    for name in request.get("discard", ()):
        if name in adopted:
            outlet, channel = adopted[name].lane.outlet, adopted[name].channel
            logger.warning("Discarded %d messages of the removed %s", outlet.count, channel)
            adopted[name].remove(outlet.last)
    dead = {
        name: page
        for name, reason in request.get("dead", {}).items()
        if name in adopted and (page := _dead_letters(exchange, adopted[name], reason))
    }
    await asyncio.sleep(0)  # converting messages may have taken a while
    backlogs.search(at_once=request.get("adopt", False))
    losses = [
        _loss(exchange, backlog, lost)
        for name, backlog in tuple(adopted.items())
        for lost in backlogs.take_losses(name)
    ]
    return {**backlogs.report(), "dead": dead, "losses": losses}


def _dead_letters(exchange: Exchange, backlog: Backlog, reason: str) -> Json | None:
    """Return the oldest messages as dead letters, and the number of the last one."""
    batch = backlog.peek(DEAD_LETTER_BATCH)
    if batch is None:
        return None
    lost = Loss(batch.parcels, batch.count, reason)
    return {"upto": batch.last, "messages": _loss(exchange, backlog, lost)["messages"]}


def _loss(exchange: Exchange, backlog: Backlog, lost: Loss) -> Json:
    """Describe lost messages, with a dead letter per target for those that still exist."""
    about = backlog.lane.log.label.about
    targets = crossing_of(about["crossing"]).targets
    messages = [
        dead_letter(target, target, lost.reason, exchange.read(parcel))
        for parcel in lost.parcels
        for target in targets
    ]
    place = {"copy": "", "revision": about.get("revision")}
    return {
        "deployment": about["deployment"],
        "count": lost.count,
        "reason": lost.reason,
        "messages": [message | place for message in messages],
    }
