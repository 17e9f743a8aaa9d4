"""The worker's outgoing connection to its server; `control.uplinks` describes the protocol.

It runs in a dedicated thread, so a worker whose event loop is blocked is busy rather than lost.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import logging
import socket
import threading
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from functools import partial
from random import SystemRandom
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.channel import Channel
from vgd_kernel.features.deployments.mesh.connection import MeshStream, splice
from vgd_kernel.features.deployments.mesh.listener import Listener, adopt
from vgd_kernel.features.deployments.mesh.roster import id_of
from vgd_kernel.features.deployments.uplink.dialer import dial_any, is_url, preferred
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED, PACES, STANDARD
from vgd_kernel.features.deployments.uplink.multiplexer import LINK, NOTICE, WIRES, Multiplexer
from vgd_kernel.features.deployments.uplink.websocket_tls import UPLINK, Streams
from vgd_kernel.services.cluster.mesh_config import split_address
from vgd_kernel.services.security.handshake_errors import tls_reason
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.system.tasks import TaskSet, awake_timeout, cancel_and_wait
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.wires import Exchange
    from vgd_kernel.features.deployments.worker.endpoint import Endpoint
    from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions

WELCOME_LIMIT_S = 30.0
"""Time for the server's answer, which includes its attempt to reach the worker."""

DECISION_LIMIT_S = 5.0
"""Without an answer by then, the worker joins Dask meanwhile."""

SCHEDULER_LIMIT_S = 2.0

SETTLED_S = 10.0
"""A connection that lasted this long counts as a success. A directly linked worker waits this long
for its server before it dials."""

FLUSH_LIMIT_S = 2.0
"""Time to send the last records and state when the worker exits."""

logger = logging.getLogger(__name__)


class Uplink:
    """Dials the server. Public methods run on the worker's loop, private coroutines in a thread.

    Attributes:
        pace: The name of its pace while this worker is a device; empty while it is linked directly.
        server: The name of the server that answered last.
        problem: Why a device is not connected.
    """

    def __init__(self, options: WorkerOptions, endpoint: Endpoint, exchange: Exchange) -> None:
        assert options.identity is not None
        self.pace = options.fixed_pace
        self.server = self.problem = self._address = ""
        self._was_sent_away = False
        self._began_s = time.monotonic()
        self._options, self._endpoint, self._exchange = options, endpoint, exchange
        self._identity = options.identity
        self._context = options.identity.client_context("server")
        self._main = asyncio.get_running_loop()
        self._decided = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread = threading.Thread(target=self._run_thread, name="vgd-uplink", daemon=True)
        self._closing, self._connected = asyncio.Event(), asyncio.Event()
        self._dialing = asyncio.Lock()
        self._multiplexer: Multiplexer | None = None
        self._tasks, self._links = TaskSet("uplink"), TaskSet("uplink")
        self._wires = TaskSet("uplink")

    def learn_addresses(self, addresses: Iterable[str]) -> None:
        """Remember the public addresses of all servers. A URL would displace all other kinds."""
        has_url = any(map(is_url, self._identity.endpoints))
        self._identity.record_endpoints(each for each in addresses if has_url or not is_url(each))

    def _submit(self, work: Coroutine[Any, Any, Any]) -> concurrent.futures.Future[Any]:
        if self._loop is None:
            self._loop = asyncio.new_event_loop()
            self._thread.start()
        return asyncio.run_coroutine_threadsafe(work, self._loop)

    def _run_thread(self) -> None:
        async def live() -> None:
            await self._closing.wait()
            ending = (self._links, self._wires) if self._exchange.is_closed else (self._links,)
            await asyncio.gather(*(tasks.wait(FLUSH_LIMIT_S) for tasks in ending))

        loop = self._loop
        assert loop is not None
        with asyncio.Runner(loop_factory=lambda: loop) as runner:  # it cancels what is left
            runner.run(live())

    async def close(self) -> None:
        """Flush the closed endpoint's remaining data, and disconnect."""
        if self._loop is not None:
            self._loop.call_soon_threadsafe(self._closing.set)
            await asyncio.to_thread(self._thread.join, 2 * FLUSH_LIMIT_S)

    async def run(self, while_direct: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Dial out when that is needed, and otherwise run ``while_direct``, until canceled."""
        if not self._options.embedded:  # one that stays direct only announces itself
            self._submit(self._stay_connected())
        if self._options.dial_out != "off" and not self._options.embedded:
            with contextlib.suppress(TimeoutError):
                async with awake_timeout(DECISION_LIMIT_S):
                    await self._decided.wait()
        tasks = TaskSet("worker")
        while True:
            if not (pace := self.pace):
                tasks.spawn(while_direct())
            if pace != self._exchange.uplink:
                self._exchange.use_relay(self.detour, pace)
            try:
                while pace == self.pace:
                    await self._decided.wait()
                    self._decided.clear()
            finally:
                await tasks.close()

    async def _stay_connected(self) -> None:
        failures = 0
        while not self._closing.is_set():
            try:
                failures = 0 if await self._offer() > SETTLED_S else failures + 1
            except (OSError, ValueError) as error:
                failures += 1
                self._report(tls_reason(error) or str(error) or "no response")
            except Exception:  # boundary: a device that stops dialing is out of reach for good
                failures += 1
                logger.exception("The connection to the server failed")
            self._main.call_soon_threadsafe(self._decided.set)
            pause_s = backoff_s(failures, 0.5, PACES[self.pace or STANDARD].retry_s)
            await asyncio.sleep(pause_s * SystemRandom().uniform(0.5, 1))
            while not self.pace and (contact := self._endpoint.last_contact) is not None:
                self.problem = ""
                if (left_s := contact[1] + SETTLED_S - time.monotonic()) <= 0:
                    break
                await asyncio.sleep(left_s)

    def _report(self, reason: str) -> None:
        addresses = " or ".join(preferred(self._identity.endpoints))
        problem = f"cannot connect to the server at {addresses}: {reason}"
        is_unreached = (
            self._endpoint.last_contact is None and time.monotonic() - self._began_s > SETTLED_S
        )
        if is_unreached and not self.pace:
            problem = (
                f"has not been reached by a server at {self._endpoint.card.address}, and {problem}"
                if addresses
                else f"has not been reached by a server at {self._endpoint.card.address}. If it is "
                "behind NAT or a firewall, start it with --join so that it can dial out"
            )
        if (self.pace or is_unreached) and problem != self.problem:
            self.problem = problem
            logger.warning("This worker %s. It keeps trying.", problem)

    async def _greet(self, hello: dict[str, Any]) -> tuple[Channel, dict[str, Any]]:
        addresses = sorted(
            preferred(self._identity.endpoints), key=lambda address: address != self._address
        )
        if self._was_sent_away:  # it would be the first to answer again
            addresses, self._was_sent_away = addresses[1:] or addresses, False
        self._address, streams = await dial_any(
            addresses, UPLINK, self._context, self._options.proxy
        )
        channel = Channel(*streams)
        try:
            self.server = self._identity.watch(channel.writer)[0].name
            channel.write(hello)
            async with awake_timeout(WELCOME_LIMIT_S):
                welcome = await channel.read()
            if welcome is None:
                closed = ConnectionResetError("it closed the connection")
                raise channel.writer.get_extra_info("error") or closed
            if "elsewhere" in welcome:
                self._was_sent_away = True
                raise ConnectionRefusedError(welcome["elsewhere"])
        except BaseException:
            channel.abort()
            raise
        return channel, welcome

    async def _offer(self) -> float:
        """Offer this worker to a server; return for how long it was connected as a device."""
        fixed, card = self._options.fixed_pace, self._endpoint.card
        channel, welcome = await self._greet({"card": card.to_json(), "probe": not fixed})
        try:
            is_decided = fixed or self._options.dial_out == "off"
            why = "" if is_decided else await self._why_not_direct(welcome)
            self.pace, self.problem = fixed or (STANDARD if why else ""), ""
            if not self.pace:
                return 0.0
            self._main.call_soon_threadsafe(self._decided.set)
            logger.info(
                "Dialed out to the server at %s%s. This worker runs flows, but no Dask tasks.",
                self._address,
                why and f", because {why}",
            )
            channel.write({"pace": self.pace})
            began_s, multiplexer = time.monotonic(), self._attach(channel)
            await self._carry(multiplexer, welcome)
            logger.warning("Lost the server (%s); reconnecting", multiplexer.why_closed)
            return time.monotonic() - began_s
        finally:
            channel.abort()

    async def _why_not_direct(self, welcome: dict[str, Any]) -> str:
        if not welcome["is_reachable"]:
            return f"it cannot reach this worker at {self._endpoint.card.address}"
        if welcome["is_linked"] or not welcome["scheduler"]:
            return ""
        for scheduler in dict.fromkeys((welcome["scheduler"], self._options.scheduler)):
            with contextlib.suppress(OSError, ValueError):
                host, port = split_address(scheduler.rpartition("://")[2])
                if is_loopback(self._endpoint.card.host) or not is_loopback(host):
                    async with awake_timeout(SCHEDULER_LIMIT_S):
                        (await asyncio.open_connection(host, port))[1].close()
                    return ""
        return f"its Dask scheduler at {welcome['scheduler']} is unreachable"

    def _attach(self, channel: Channel) -> Multiplexer:
        if self._multiplexer is not None:
            self._multiplexer.close("it was replaced")
        compress = LINK if self.pace == METERED else ""
        self._multiplexer = Multiplexer(channel, is_dialer=True, compress=compress)
        self._connected.set()
        return self._multiplexer

    async def _carry(self, multiplexer: Multiplexer, welcome: dict[str, Any]) -> None:
        pace = PACES[self.pace or STANDARD]
        try:
            silent_s = max(pace.silent_s, welcome["silent_s"])
            await multiplexer.run(self._accept, ping_s=pace.ping_s, silent_s=silent_s)
        finally:
            if self._multiplexer is multiplexer:
                self._multiplexer = None
                self._connected.clear()

    def _accept(self, name: str, streams: Streams) -> None:
        far = MeshStream(*streams)
        if name == LINK and self.pace:
            local, remote = socket.socketpair()
            server = f"{self.server} at {self._address}"
            self._main.call_soon_threadsafe(self._endpoint.adopt, remote, server)
            adopt(self._links, local, partial(splice, far=far))
        elif name == WIRES:
            self._wires.spawn(self._receive_wires(far)).add_done_callback(lambda _: far.abort())
        else:
            if name.startswith(NOTICE):
                logger.error("The server rejected this worker: %s", name.removeprefix(NOTICE))
            far.abort()

    async def _receive_wires(self, far: MeshStream) -> None:
        with contextlib.suppress(OSError):  # the sender tries again
            near = await asyncio.open_connection(LOOPBACK, self._exchange.relay_port)
            await splice(MeshStream(*near), far)

    async def open_relay(self) -> None:
        """Connect for wires only, if that is possible."""
        with contextlib.suppress(OSError, ValueError):
            await asyncio.wrap_future(self._submit(self._relay()))

    async def _relay(self) -> Multiplexer:
        async with self._dialing:
            if self._multiplexer is None and not self.pace:
                channel, welcome = await self._greet({})
                if self.pace:  # it has become a device meanwhile
                    channel.abort()
                else:
                    self._tasks.spawn(self._carry(self._attach(channel), welcome))
        async with asyncio.timeout(DECISION_LIMIT_S):
            while self._multiplexer is None:
                await self._connected.wait()
        return self._multiplexer

    def detour(self, public_key: bytes) -> ServerDetour:
        """Return a path through the server to the wires of the worker with this key."""

        async def connect() -> Streams:
            return (await self._relay()).open(WIRES + id_of(public_key))

        return ServerDetour(self, connect, self._submit)


class ServerDetour:
    """A local port that relays to another worker's wires; see `wires.link.Detour`."""

    needs_heartbeats = False

    def __init__(
        self,
        uplink: Uplink,
        connect: Callable[[], Awaitable[Streams]],
        submit: Callable[[Coroutine[Any, Any, None]], concurrent.futures.Future[None]],
    ) -> None:
        """Listen; ``submit`` runs a coroutine in the thread of the uplink."""
        self.via = ""
        self._uplink, self._connect = uplink, connect
        self._failures, self._due_s = 0, 0.0
        listener = Listener(LOOPBACK)
        self.address = f"tcp://{LOOPBACK}:{listener.port}"
        self._submit = submit
        self._serving: asyncio.Task[Any] | None = None
        submit(self._serve(listener))

    async def _serve(self, listener: Listener) -> None:
        self._serving = asyncio.current_task()
        await listener.run(self._carry)

    async def _stop(self) -> None:
        await cancel_and_wait(self._serving)

    async def _carry(self, near: MeshStream) -> None:
        if (left_s := self._due_s - time.monotonic()) > 0:  # ZeroMQ itself would retry at once
            await asyncio.sleep(min(left_s, 1.0))
            return
        try:
            far = MeshStream(*await self._connect())
        except OSError, ValueError:
            self._due_s = time.monotonic() + 1.0
            return
        self.via, began_s = self._uplink.server, time.monotonic()
        await splice(near, far)
        self._failures = 0 if time.monotonic() - began_s > SETTLED_S else self._failures + 1
        longest_s = PACES[self._uplink.pace or STANDARD].retry_s
        self._due_s = time.monotonic() + backoff_s(self._failures, 0.05, longest_s)

    def close(self) -> None:
        self._submit(self._stop())
