"""The server's end of a link to a worker: requests, pushes, and failure detection."""

from __future__ import annotations

import asyncio
import math
import ssl
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Self

from vgd_kernel.features.deployments.channel import Channel
from vgd_kernel.features.deployments.deltas import decode
from vgd_kernel.features.deployments.errors import WorkerBusyError, WorkerRefusedError
from vgd_kernel.features.deployments.heartbeat import is_running, watch_heartbeat
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED, PACES
from vgd_kernel.model import errors
from vgd_kernel.model.errors import FlowError, VgdError, WorkerLostError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.handshake import PROTOCOL, RELEASE, REQUESTS, why_outdated
from vgd_kernel.services.network.tunnel import Streams, enter_tunnel, open_tunnel
from vgd_kernel.services.security.handshake_errors import JOIN, tls_reason
from vgd_kernel.system.rpc import PendingRequests
from vgd_kernel.system.tasks import awake_timeout, cancel_and_wait, wait_for_event
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.uplinks import DialedDevice
    from vgd_kernel.services.security.identity import Identity
    from vgd_kernel.services.security.names import Peer

CONNECT_LIMIT_S = 2.0
"""Time for a worker to accept a connection and send its card."""

MAX_CONNECT_S = 15.0
"""The maximum connect timeout: after an outage, a worker waits for the next attempt."""

REQUEST_LIMIT_S = 30.0
"""Time for an answer; a flow of 25,000 nodes starts in a few seconds.

Orders wait longer while the worker is busy, because it still carries them out afterward."""

BUSY_AFTER_S = 2.0
"""A running worker whose event loop takes this long to respond is shown as busy."""

CHECK_S = 0.5
"""The step in which those times are counted, so that a blocked server blames no worker."""

QUIET_POLL_S = 60.0

_IMMEDIATE = frozenset({"beat", "cluster", "leader"})
"""Requests that a worker answers as soon as its event loop runs."""

_INTERACTIVE = frozenset({"ask", "send", "status"})
"""Requests that a user waits for."""

_ORDERS = frozenset({"send", "start", "stop", "watch", "wire"})

_DELTA_ENCODED = frozenset({"beat", "measure"})
"""Requests for which a worker sends only the replicas that have changed."""

ATTENTIVE_S = 10.0
"""For this long after one of the `_ORDERS`, a device is polled as often as other workers."""

OnPush = Callable[[dict[str, Any]], None]


class Link:
    """An open connection from the server to a worker.

    Attributes:
        hosted: The replicas that it ran when the link was opened (see ``FlowHost.hosted``).
        packages: The versions of its npm packages for community nodes, by name.
        peer: The name in the worker's certificate; None without TLS.
        device: The connection that carries the link, if the worker has dialed in.
        local_host: The address from which the server reaches it.
        doom: The reason for an imminent disconnect, if that is known in advance.
        activity: The file descriptor of its activity record, if it has one.
        at_last_exit: The replicas that were executing when its previous process exited.
        is_outdated: Whether the worker runs another release, and gets only `handshake.REQUESTS`.
        is_lost: Whether the link is closed.
        is_busy: Whether its process runs but its event loop does not respond.
        is_stuck: Whether the link was dropped because the worker was busy for too long.
        has_shut_down: Whether the worker announced a clean shutdown.
    """

    def __init__(
        self,
        channel: Channel,
        card: WorkerCard,
        hosted: list[dict[str, Any]],
        *,
        context: ssl.SSLContext | None = None,
        peer: Peer | None = None,
    ) -> None:
        self.card = card
        self.hosted = hosted
        self.modules: frozenset[str] = frozenset()
        self.packages: dict[str, str] = {}
        self.peer = peer
        self.local_host = channel.local_host
        self.doom = ""
        self.activity: int | None = None
        self.at_last_exit: frozenset[str] = frozenset()
        self.is_busy = self.is_stuck = self.has_shut_down = False
        self._immediate: set[int] = set()  # the unanswered ones
        self._frames = 0
        self._heartbeat_s = -math.inf
        self._context = context
        self._channel = channel
        self._pending = PendingRequests()
        self.is_lost = self.is_outdated = False
        self.device: DialedDevice | None = None
        self._attentive_until_s = time.monotonic() + ATTENTIVE_S
        self._ordered = asyncio.Event()
        self._has_immediate = asyncio.Event()  # there is an immediate request
        self._reports: dict[str, asyncio.Future[Any]] = {}
        self._known: dict[str, dict[str, Any]] = {}  # the last of each of the `_DELTA_ENCODED`
        self._turns: dict[str, float] = {}  # when each periodic request is due

    @classmethod
    async def connect(
        cls, card: WorkerCard, identity: Identity | None = None, *, heartbeat_timeout_s: float = 0.0
    ) -> Self:
        """Open a link.

        Args:
            card: The worker.
            identity: The server's identity; without one, only local workers are accepted.
            heartbeat_timeout_s: Also serves as the connect timeout, within limits.

        Raises:
            WorkerLostError: Nothing listens there, or it is another worker.
            WorkerBusyError: The worker is running but not responding.
            WorkerRefusedError: One side does not trust the other.
        """
        _check_protocol(card)
        context, peer, curve_key = _context_for(card, identity), None, b""
        limit_s = max(CONNECT_LIMIT_S, min(heartbeat_timeout_s, MAX_CONNECT_S))
        try:
            async with asyncio.timeout(limit_s):
                reader, writer = await asyncio.open_connection(card.host, card.port, ssl=context)
                channel = Channel(reader, writer)
                if context is not None and identity is not None:
                    peer, curve_key = identity.watch(writer)
                    _check_name(card, peer, channel)
                hello = await _greet(channel, card.token)
        except ssl.SSLError as error:
            raise WorkerRefusedError(
                f"Worker {card.name} at {card.address} was rejected: {tls_reason(error)}. {JOIN}"
            ) from None
        except (OSError, TimeoutError) as error:
            if isinstance(error, TimeoutError) and await is_running(card.wires_address, limit_s):
                raise WorkerBusyError(f"Worker {card.name} is busy with a long call") from None
            raise WorkerLostError(
                f"Worker {card.name} is not responding at {card.address}: {error or 'timeout'}. "
                "Check that the port is reachable from the server."
            ) from None
        if hello is None:
            await channel.drop()
            raise WorkerLostError(
                f"{card.address} closed the connection. Worker {card.name} has probably exited, "
                "and another program is using its port. Otherwise, check the worker's log."
            )
        announced = WorkerCard.from_json(hello["card"])
        if curve_key not in (b"", announced.wires_key.encode()):
            await channel.drop()
            raise WorkerRefusedError(
                f"The message key of worker {card.name} does not match its certificate. {JOIN}"
            )
        link = cls(channel, announced, hello["hosted"], context=context, peer=peer)
        return link._take_hello(hello)

    @classmethod
    async def over(cls, device: DialedDevice | None) -> Self:
        """Open a link over the connection of a device; it raises what `connect` raises."""
        if device is None:
            raise WorkerLostError("The worker has not dialed in.")
        card = device.card
        _check_protocol(card)
        try:
            channel = Channel(*device.open())
            async with awake_timeout(MAX_CONNECT_S):
                hello = await _greet(channel, card.token)
        except TimeoutError:
            raise WorkerBusyError(f"Worker {card.name} is busy with a long call") from None
        except ConnectionError:
            hello = None
        if hello is None:
            raise WorkerLostError(f"Worker {card.name} closed the connection.")
        link = cls(channel, card, hello["hosted"], peer=device.peer)
        link.device = device
        return link._take_hello(hello)

    def _take_hello(self, hello: dict[str, Any]) -> Self:
        self.modules = frozenset(hello["modules"])
        self.packages = hello.get("packages", {})
        self.activity = hello.get("activity")
        self.at_last_exit = frozenset(hello.get("at_last_exit", ()))
        return self

    async def run(
        self,
        on_push: OnPush,
        *,
        silent_after_s: float,
        busy_limit_s: float = math.inf,
        on_busy: Callable[[], None] = lambda: None,
    ) -> str:
        """Read until the link is lost; return why. Requests work while this runs.

        Args:
            on_push: Called with each frame that the worker pushes.
            silent_after_s: A worker without a heartbeat for this long is lost.
            busy_limit_s: So is one whose event loop is blocked for this long.
            on_busy: Called when `is_busy` has changed.
        """
        ends = [self._read(on_push), self._await_stuck(busy_limit_s, on_busy)]
        if self.device is not None:  # its connection has a heartbeat, and closes without one
            self.device.multiplexer.on_ping = self._on_heartbeat
        else:
            heartbeat = watch_heartbeat(
                self.card.host,
                self.card.pulse_port,
                silent_after_s=silent_after_s,
                context=self._context,
                wires_address=self.card.wires_address,
                on_beat=self._on_heartbeat,
            )
            ends.append(heartbeat)
        tasks = [asyncio.ensure_future(end) for end in ends]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            # if this arrives, the close does not free the lease
            self._channel.write({"op": "lost"})
            return self.doom or done.pop().result()
        except asyncio.CancelledError:
            if self.device is not None:
                self.notify("release")
            raise
        finally:
            self.abort()
            await cancel_and_wait(*tasks, ignore_errors=True)
            await self._channel.drop()

    def _on_heartbeat(self) -> None:
        self._heartbeat_s = time.monotonic()

    async def _await_stuck(self, limit_s: float, on_busy: Callable[[], None]) -> str:
        late_s = blocked_s = 0.0
        while blocked_s < limit_s:
            if not self._immediate and not self.is_busy:
                late_s = blocked_s = 0.0
                self._has_immediate.clear()
                await self._has_immediate.wait()
            unanswered, frames = set(self._immediate), self._frames
            await asyncio.sleep(CHECK_S)
            late_s = late_s + CHECK_S if unanswered & self._immediate else 0.0
            blocked_s = blocked_s + CHECK_S if late_s and frames == self._frames else 0.0
            runs = self.is_busy or time.monotonic() - self._heartbeat_s < BUSY_AFTER_S / 2
            if self.is_busy != (is_busy := runs and late_s >= BUSY_AFTER_S):
                self.is_busy = is_busy
                on_busy()
        self.is_stuck = True
        return f"a single call blocked it for {limit_s:g} s (VGD_BUSY_LIMIT_S)"

    async def _read(self, on_push: OnPush) -> str:
        while (data := await self._channel.read()) is not None:
            self._frames += 1
            if "push" in data:
                on_push(data)
            elif "shutdown" in data:
                self.has_shut_down = True
            else:
                error = _rebuild(data["error"]) if "error" in data else None
                self._pending.settle(data.get("id"), data.get("result"), error)
        why = (self.device and self.device.multiplexer.why_closed) or "its connection closed"
        return "it was shut down" if self.has_shut_down else why

    async def request(self, op: str, **fields: Any) -> Any:
        """Send a request to the worker and return its result.

        Raises:
            WorkerLostError: It went away, or did not answer in time.
            VgdError: What the worker raised.
        """
        if op not in _DELTA_ENCODED or self.is_outdated:
            return await self._request(op, fields)
        known = self._known.get(op, {})
        answer = await self._request(op, fields | {"known": known.get("number", 0)})
        report = self._known[op] = decode(answer, known)
        return report

    async def _request(self, op: str, fields: dict[str, Any]) -> Any:
        if self.is_lost:
            raise self._lost_error()
        if self.is_outdated and not (op in REQUESTS and fields.keys() <= {*REQUESTS[op]}):
            raise FlowError(why_outdated(self.card.name, self.card.version))
        id = self._pending.next_number()
        if op in _IMMEDIATE:
            self._immediate.add(id)
            self._has_immediate.set()
        elif op in _ORDERS:
            self.attend()
        with self._pending.expect(id) as answer:
            try:
                self._channel.write({"id": id, "op": op, **fields})
                left_s = REQUEST_LIMIT_S
                while left_s > 0:
                    step_s = min(CHECK_S, left_s)
                    if (await asyncio.wait((answer,), timeout=step_s))[0]:
                        if op == "start":  # it may have taken long
                            self.attend()
                        return answer.result()
                    if op in _INTERACTIVE or not self._immediate:
                        left_s -= step_s
            finally:
                self._immediate.discard(id)
                if not answer.cancel() and not answer.cancelled():
                    answer.exception()  # a canceled caller leaves no unretrieved error
        if self.is_busy:
            raise WorkerBusyError(
                f"Worker {self.card.name} is busy with a long call and did not respond within "
                f"{REQUEST_LIMIT_S:g} s. It will handle the request when that call returns."
            )
        raise WorkerLostError(
            f"Worker {self.card.name} did not respond to {op!r} within {REQUEST_LIMIT_S:g} s. A "
            "node may be blocking its event loop."
        )

    def attend(self) -> None:
        """Poll a device as often as any other worker, for `ATTENTIVE_S`."""
        self._attentive_until_s = time.monotonic() + ATTENTIVE_S
        self._reports.clear()
        self._ordered.set()

    @property
    def _is_resting(self) -> bool:
        return bool(self.card.uplink) and time.monotonic() > self._attentive_until_s

    async def rest(self, usual_s: float, *, until_report: bool = False) -> None:
        """Sleep between periodic requests; for an idle device, until a heartbeat or report."""
        if not self._is_resting:
            await asyncio.sleep(usual_s)
            return
        pace = PACES[self.card.uplink]
        self._ordered.clear()
        await wait_for_event(self._ordered, max(usual_s, pace.beat_s, pace.report_s * until_report))

    def take_turn(self, key: str, *, is_quiet: bool = False) -> bool:
        """Return whether a periodic request is due; rarely for an idle device or quiet replica."""
        now_s, uplink = time.monotonic(), self.card.uplink
        if (self._is_resting if uplink else is_quiet) and now_s < self._turns.get(key, 0.0):
            return False
        self._turns[key] = now_s + (PACES[uplink].report_s if uplink else QUIET_POLL_S)
        return True

    async def poll(self, op: str, **fields: Any) -> Any:
        """Make a periodic `request`; an idle metered device's last answer is reused for a while."""
        if self.card.uplink != METERED:
            return await self.request(op, **fields)
        key = repr((op, fields))
        future = self._reports.get(key)
        if self.take_turn(key) or future is None:
            future = self._reports[key] = asyncio.ensure_future(self.request(op, **fields))
            future.add_done_callback(lambda it: it.cancelled() or it.exception())
        return await asyncio.shield(future)  # an answer that comes too late serves the next poll

    def notify(self, op: str, **fields: Any) -> None:
        """Send a request without waiting for its response, ahead of all later ones."""
        self._channel.write({"op": op, **fields})

    async def open_tunnel(self) -> Streams:
        """Open a connection for HTTP requests, secured like the link itself.

        Raises:
            OSError: The worker does not answer.
        """
        async with asyncio.timeout(MAX_CONNECT_S):
            if self.device is not None:
                return await enter_tunnel(self.device.open(), self.card.token)
            return await open_tunnel(self.card.host, self.card.port, self.card.token, self._context)

    def abort(self) -> None:
        """Close immediately; pending requests fail."""
        self.is_lost = True
        self._channel.abort()
        self._pending.fail_all(self._lost_error)

    def _lost_error(self) -> WorkerLostError:
        return WorkerLostError(
            f"Worker {self.card.name} disconnected, and its deployments are being moved. Try again."
        )


def _check_protocol(card: WorkerCard) -> None:
    if card.protocol != PROTOCOL:
        raise WorkerRefusedError(
            f"Worker {card.name} runs VisualGridDev {card.version or 'of an unknown version'}, "
            f"which cannot connect to this server. Install {RELEASE} on its machine."
        )


def _context_for(card: WorkerCard, identity: Identity | None) -> ssl.SSLContext | None:
    if card.secure and identity is not None:
        return identity.client_context("worker")
    if card.secure:
        raise WorkerRefusedError(
            f"Worker {card.name} has an identity, but this server has none. Run `vgd ca init` on "
            "the server, and join the worker again."
        )
    if not is_loopback(card.host):
        raise WorkerRefusedError(
            f"Worker {card.name} at {card.address} has no identity, which is required on another "
            f"machine. {JOIN}"
        )
    return None


def _check_name(card: WorkerCard, peer: Peer, channel: Channel) -> None:
    if peer.name == card.name:
        return
    channel.abort()
    raise WorkerRefusedError(
        f"{card.address} is the {peer}, but announced itself as worker {card.name}. Omit --name, "
        "or issue an identity for that name."
    )


async def _greet(channel: Channel, token: str) -> dict[str, Any] | None:
    """Send the token and return the worker's hello, or None if it rejects the token."""
    try:
        channel.write({"token": token})
        return await channel.read()
    except asyncio.CancelledError:
        channel.abort()
        raise


def _rebuild(error: dict[str, Any]) -> VgdError:
    """Rebuild a worker's error, with its original class if that takes only a message."""
    cls = getattr(errors, str(error.get("kind")), None)
    text = str(error.get("text"))
    if isinstance(cls, type) and issubclass(cls, VgdError) and "__init__" not in vars(cls):
        return cls(text)
    return FlowError(text)
