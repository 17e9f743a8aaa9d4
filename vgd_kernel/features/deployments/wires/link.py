"""The connection to one other worker, shared by all wires that lead there.

While the direct connection is down, a second one is tried through a detour. To a lane, a change of
path looks like a reconnect: unacknowledged messages are resent.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from ipaddress import ip_address, ip_network
from typing import TYPE_CHECKING, Any, Protocol

from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED
from vgd_kernel.features.deployments.wires.frames import Answer, Welcome, read_by_sender
from vgd_kernel.features.deployments.wires.outlet_events import Connected, Disconnected
from vgd_kernel.features.deployments.wires.sockets import LoopSocket, dial, redial, watch
from vgd_kernel.services.cluster.addresses import host_of
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    import zmq

    from vgd_kernel.features.deployments.wires.lane import Lane
    from vgd_kernel.services.security.curve import CurveKeys

REFUSED_S = 0.25
"""The delay before redialing a worker that rejected us, which ZeroMQ does not do. After an outage,
a worker often reconnects before the server has authorized it with the others."""

REPORT_AT_REFUSALS = 12
"""After this many consecutive rejections (3 s), they are logged and reported to the flow."""

DETOUR_AFTER_S = 0.15
"""A detour is also tried when a connection is down for this long; a brief drop recovers within 20
ms."""

RELAYED_HANDSHAKE_LIMIT_MS = 60_000
"""Through the server, a handshake may wait behind other data on a slow link."""

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Peer:
    """The address and key at which another worker receives messages.

    Attributes:
        address: ``tcp://HOST:PORT``, its `Exchange.address`.
        public_key: Its `Exchange.public_key`; only that key's owner gets the messages.
        copy: The number of the receiving replica there.
        uplink: The name of its pace if it only dials out.
    """

    address: str
    public_key: bytes
    copy: int = 0
    uplink: str = ""


class Detour(Protocol):
    """An indirect path to a worker, which relays the encrypted bytes unchanged.

    Attributes:
        address: The address to connect to instead of the worker's.
        via: The name of the relay.
        needs_heartbeats: False if it closes the connection by itself when the path is lost.
    """

    address: str
    via: str
    needs_heartbeats: bool

    def close(self) -> None:
        """Release the path."""


OpenDetour = Callable[[bytes], Detour | None]
"""Returns a detour to the worker that has a public key; None when there are no detours."""


def is_worth_dialing(peer: Peer, own: Peer) -> bool:
    """Return whether one worker tries to connect directly to another.

    Attempts and heartbeats would use up a metered link, so there only local neighbors are tried.
    """
    if peer.public_key == own.public_key or not (peer.uplink or own.uplink):
        return True
    remote, local = host_of(peer.address), host_of(own.address)
    if is_loopback(remote) or is_loopback(local):
        return False
    if METERED not in (peer.uplink, own.uplink):
        return True
    subnet = ip_network((local, 64 if ":" in local else 24), strict=False)
    return bool(peer.uplink and own.uplink) and ip_address(remote) in subnet


class _Path:
    """One socket to the other worker, which connects again whenever it is lost."""

    def __init__(
        self,
        socket: zmq.Socket[bytes],
        address: str,
        on_frames: Callable[[list[bytes]], None],
        changed: Callable[[str], None],
    ) -> None:
        self.is_up = False
        self._changed = changed
        self._watch = watch(socket, self._connect, self._lose)
        self._stop_monitor = socket.disable_monitor
        socket.connect(address)
        self._redial = partial(redial, socket, address)
        self._retry: asyncio.TimerHandle | None = None
        self.socket = LoopSocket(socket, on_frames)

    def _connect(self) -> None:
        self.is_up = True
        self._changed("")

    def _lose(self, refusal: str) -> None:
        self.is_up = False
        if refusal:
            self._retry = asyncio.get_running_loop().call_later(REFUSED_S, self._redial)
        self._changed(refusal)

    def close(self) -> None:
        if self._retry is not None:
            self._retry.cancel()
        self._stop_monitor()  # first, or ZeroMQ's thread blocks on the closed monitor
        self._watch.close()
        self.socket.close()


class PeerLink:
    """A connection that reconnects automatically, and prefers the direct path."""

    def __init__(
        self,
        context: zmq.Context[zmq.Socket[bytes]],
        keys: CurveKeys,
        peer: Peer,
        answered: Callable[[Answer, bytes], None],
        unused: Callable[[Peer], None],
        open_detour: OpenDetour = lambda key: None,
        *,
        tries_direct: bool = True,
        has_server: Callable[[], bool],
    ) -> None:
        """Start connecting.

        Args:
            context: The exchange's ZeroMQ context.
            answered: Called with answers to HTTP requests.
            unused: Called when the last lane has left.
            open_detour: Called when the direct connection is down.
            tries_direct: False to use only a detour.
            has_server: Returns whether a server is connected to this worker.
        """
        self.is_to_self = peer.public_key == keys.public
        self._peer = peer
        self._has_server = has_server
        self._answered = answered
        self._unused = unused
        self._open_detour = open_detour
        self._dial = partial(dial, context, keys, public_key=peer.public_key)
        self._lanes: dict[int, Lane] = {}
        self._settled_before: dict[int, int] = {}  # by lane, when it joined
        self._delivered = 0  # by lanes that have left
        self._refusals = 0
        self._direct = self._path(peer.address) if tries_direct else None
        self._detour: tuple[Detour, _Path] | None = None
        self._in_use: _Path | None = None
        self._detour_timer: asyncio.TimerHandle | None = None
        self._changed("")

    @property
    def connected(self) -> bool:
        """Whether a path is up."""
        return self._in_use is not None

    @property
    def via(self) -> str:
        """The name of the relay in use; empty for a direct connection."""
        return self._detour[0].via if self._detour and self._in_use is self._detour[1] else ""

    @property
    def delivered(self) -> int:
        """Messages that were settled over it."""
        before = self._settled_before
        return self._delivered + sum(
            lane.outlet.settled - before[number] for number, lane in self._lanes.items()
        )

    def join(self, lane: Lane) -> None:
        """Let a lane send here."""
        self._lanes[lane.number] = lane
        self._settled_before[lane.number] = lane.outlet.settled
        if self.connected:
            lane.dispatch(Connected())

    def reopen(self) -> None:
        """Open all lanes again: a receiver listens only to the sender that opened one last."""
        for lane in tuple(self._lanes.values()):
            lane.renew()

    def leave(self, lane: Lane) -> None:
        """Forget a lane; without any the connection is closed."""
        del self._lanes[lane.number]
        self._delivered += lane.outlet.settled - self._settled_before.pop(lane.number)
        if not self._lanes:
            self.close()
            self._unused(self._peer)

    def send(self, frames: Sequence[Any]) -> None:
        """Send frames. If they cannot be sent, they are lost along with the connection."""
        if self._in_use is not None:
            self._in_use.socket.send(frames)

    def _path(self, address: str, *, has_heartbeats: bool = True) -> _Path:
        socket = self._dial(address)
        if not has_heartbeats:
            socket.heartbeat_ivl, socket.handshake_ivl = 0, RELAYED_HANDSHAKE_LIMIT_MS
        return _Path(socket, address, self._on_frames, self._changed)

    @property
    def _is_direct(self) -> bool:
        return self._direct is not None and self._direct.is_up

    def _changed(self, refusal: str) -> None:
        """Switch to the best path that is up."""
        if refusal:
            self._refused(refusal)
        if self._is_direct:
            self.close_detour()
        else:
            self.expect_detour()
        self._choose()

    def _choose(self) -> None:
        paths = (self._direct, *(self._detour[1:] if self._detour else ()))
        before, best = self._in_use, next((path for path in paths if path and path.is_up), None)
        if best is before:
            return
        if before is not None:
            self._in_use = None
            for lane in tuple(self._lanes.values()):
                lane.dispatch(Disconnected())
        if best is not None:
            self._in_use, self._refusals = best, 0
            if self.via:
                logger.warning("Reaching the worker at %s via %s", self._peer.address, self.via)
            for lane in tuple(self._lanes.values()):
                lane.dispatch(Connected())

    def _refused(self, reason: str) -> None:
        if not self._has_server():
            # The server withdraws the key of a worker that is away, until that has rejoined.
            self._refusals = 0
            return
        self._refusals += 1
        if self._refusals == REPORT_AT_REFUSALS:
            logger.error("The worker at %s rejected the connection: %s", self._peer.address, reason)
            for lane in tuple(self._lanes.values()):
                lane.refused(reason)

    def expect_detour(self) -> None:
        """Try a detour soon, unless the direct connection is up by then."""
        if not self._is_direct and self._detour_timer is None and self._detour is None:
            loop = asyncio.get_running_loop()
            self._detour_timer = loop.call_later(DETOUR_AFTER_S, self._take_detour)

    def _take_detour(self) -> None:
        self._detour_timer = None
        if detour := self._open_detour(self._peer.public_key):
            self._detour = (
                detour,
                self._path(detour.address, has_heartbeats=detour.needs_heartbeats),
            )

    def close_detour(self) -> None:
        if self._detour_timer is not None:
            self._detour_timer.cancel()
        detour, self._detour, self._detour_timer = self._detour, None, None
        if detour is not None:
            detour[1].close()
            detour[0].close()
            self._choose()

    def _on_frames(self, frames: list[bytes]) -> None:
        frame = read_by_sender(frames[0])
        lane = self._lanes.get(frame.stream)
        if lane is None:
            return  # the lane has moved to another link
        if isinstance(frame, Answer):
            self._answered(frame, frames[1])
            lane.answered(frame)
        else:
            if isinstance(frame, Welcome):
                lane.set_arrow_support(arrow=frame.arrow)
            lane.dispatch(frame)

    def close(self) -> None:
        self.close_detour()
        if self._direct is not None:
            self._direct.close()
