"""`Exchange`: a worker's single port for exchanging flow messages with other workers."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import secrets
import time
from collections import OrderedDict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.wires.backlogs import Backlogs
from vgd_kernel.features.deployments.wires.frames import Answer, Open, channel_to, read_by_receiver
from vgd_kernel.features.deployments.wires.lane import Lane
from vgd_kernel.features.deployments.wires.link import (
    Detour,
    OpenDetour,
    Peer,
    PeerLink,
    is_worth_dialing,
)
from vgd_kernel.features.deployments.wires.message_log import Label, MessageLog
from vgd_kernel.features.deployments.wires.outlet_events import Bounds, Loss
from vgd_kernel.features.deployments.wires.receiver import Receiver, TakeBatch
from vgd_kernel.features.deployments.wires.sockets import (
    Authorize,
    LoopSocket,
    authenticator,
    keep_freed_memory,
    listen,
    listen_for_relay,
)
from vgd_kernel.features.deployments.wires.wire import Pack, Wire
from vgd_kernel.model.document.queue_limits import QueuePolicy
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import Message
from vgd_kernel.services.message_serialization import Packer, Parcel, Unpacker, join
from vgd_kernel.services.tables.arrow import knows_arrow
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse, StreamedBody

if TYPE_CHECKING:
    import zmq

    from vgd_kernel.services.security.curve import CurveKeys

logger = logging.getLogger(__name__)

MAX_LENT = 10_000
"""The limit on HTTP responses that await an answer from other workers; the oldest is dropped."""

CLOSE_LIMIT_MS = 500
"""The longest wait on close for the last frames to be sent."""

LEAVE_GRACE_S = 0.3
"""Time for senders to read Leave; ZeroMQ drops their unread frames when a connection closes."""

FRAME_OVERHEAD = 1.25
"""The ratio of the largest frame to the largest message. A message is packed with others, and a
numeric table with missing values grows by an eighth when it is repacked without Arrow."""


class Exchange:
    """All wires of one process, over one port. Use it only on the loop that created it.

    Attributes:
        address: The address that other workers send to.
        public_key: The CURVE key that they need to connect.
        backlogs: The logs whose wires no longer run in this process.
        uplink: The name of this worker's pace if it only dials out.
        relay_port: The loopback port for traffic that the server relays; 0 without `use_relay`.
        has_server: False while no server is connected, so that rejections are to be expected.
    """

    def __init__(
        self,
        keys: CurveKeys,
        host: str,
        authorize: Authorize,
        folder: Path,
        *,
        bounds: Bounds | None = None,
        port: int = 0,
        clean_stop_file: Path | None = None,
    ) -> None:
        """Start listening.

        Args:
            host: The address or name of the network interface that other workers reach.
            authorize: Returns the name for a public key, or None to reject it.
            folder: The folder for wire logs, shared by the workers of one cluster on one machine.
            bounds: The size limits of a wire.
            port: The port that other workers already know; used if it is free.
            clean_stop_file: Passes an ID to the worker's next process, unless this one crashes.
        """
        import zmq

        keep_freed_memory()
        self.public_key = keys.public
        self._keys = keys
        self._bounds = bounds or Bounds()
        self._context = zmq.Context()
        self._context.linger = 0  # a process that exits without `close` does not wait
        self._authenticator = authenticator(self._context, authorize)
        max_bytes = int(self._bounds.message_bytes * FRAME_OVERHEAD) + self._bounds.group_bytes
        self._bind = partial(listen, self._context, keys, max_bytes=max_bytes)
        self.is_closed = False
        self.has_server = True
        self._close_after_s = 0.0
        self.uplink, self.relay_port = "", 0
        self._open_relay: OpenDetour | None = None
        self._socket = self._listen_at(host, port)
        self._life = secrets.token_hex(8)
        self._clean_stop_file, self._since_crash = clean_stop_file, self._life
        if clean_stop_file is not None:
            with contextlib.suppress(OSError, ValueError):
                previous = clean_stop_file.read_text("ascii")
                clean_stop_file.unlink()
                self._since_crash = previous or self._life
        self._numbers = itertools.count(1)
        # A log outlives the process, and an old message must not answer a new request.
        self._response_names = itertools.count(secrets.randbits(62))
        self.backlogs = Backlogs(folder, self._bounds, self._new_lane, self._open, self._link)
        self._links: dict[Peer, PeerLink] = {}
        self._open_detour: OpenDetour | None = None
        self._receivers: dict[str, Receiver] = {}
        self._opened: dict[tuple[str, str], tuple[bytes, Open]] = {}  # by channel and lane
        self._channels: dict[tuple[bytes, int], str] = {}  # by route and stream
        self._lent: OrderedDict[int, HttpResponse] = OrderedDict()
        self._packer = Packer(self._lend, self._bounds.message_bytes)
        self._arrow_packer = Packer(self._lend, self._bounds.message_bytes, arrow=True)
        self._second_packer = Packer(self._lend, max_bytes)
        self._unpacker = Unpacker()

    def _listen_at(self, host: str, port: int) -> LoopSocket:
        import zmq

        try:
            socket = self._bind(host, port=str(port or "*"))
        except zmq.ZMQError:
            socket = self._bind(host)
        self._host = host
        self.address: str = socket.getsockopt_string(zmq.LAST_ENDPOINT).rstrip("\0")
        return self._receive_on(socket)

    def _receive_on(self, socket: zmq.Socket[bytes]) -> LoopSocket:
        self._router = socket
        self.relay_port = self.relay_port and listen_for_relay(socket)
        return LoopSocket(socket, self._on_frames)

    def move(self, host: str) -> None:
        """Listen on another address of this machine, on the same port where that is free."""
        before = self._socket
        self._socket = self._listen_at(host, int(self.address.rpartition(":")[2]))
        before.close()

    # receiving

    def receive(self, channel: str, take: TakeBatch, *, is_paused: bool = False) -> Receiver:
        """Receive the messages of a wire until the receiver is closed.

        Args:
            channel: The wire's name, the same at both ends; see `channel_to`.
            take: Gets the messages in order, and a callback that acknowledges them once they are
                fully handled. Only then does the sender delete them.
            is_paused: Senders wait until `Receiver.resume`.
        """

        def reply(route: bytes, frames: Sequence[bytes]) -> None:
            self._socket.send([route, *frames])  # a disconnected sender asks again on reconnect

        def closed() -> None:
            del self._receivers[channel]
            if channel in self._channels.values():
                self._close_after_s = time.monotonic() + LEAVE_GRACE_S

        life = f"{self._since_crash}:{self._life}/{next(self._numbers)}"
        receiver = Receiver(life, take, reply, self._unpacker, closed, is_paused=is_paused)
        self._receivers[channel] = receiver
        for (wire, _), (route, frame) in tuple(self._opened.items()):
            if wire == channel:  # senders that were here first
                receiver.hear(route, frame, ())
        return receiver

    def _on_frames(self, frames: list[bytes]) -> None:
        route, head, *more = frames
        frame = read_by_receiver(head)
        if isinstance(frame, Open):
            if self._is_overtaken(frame):
                return
            self._note(route, frame)
            channel = frame.channel
        else:
            channel = self._channels.get((route, frame.stream), "")
        receiver = self._receivers.get(channel)
        if receiver is not None:
            receiver.hear(route, frame, more)

    def _is_overtaken(self, frame: Open) -> bool:
        """Return whether a later Open from this sender has already arrived by a faster path."""
        _, last = self._opened.get((frame.channel, frame.lane), (b"", frame))
        return last.sender == frame.sender and last.attempt > frame.attempt

    def _note(self, route: bytes, frame: Open) -> None:
        """Remember a sender's Open frame, for receivers that are created later."""
        key = (frame.channel, frame.lane)
        before = self._opened.get(key)
        if before is None or before[1].epoch <= frame.epoch:
            if before is not None:
                self._channels.pop((before[0], before[1].stream), None)
            self._opened[key] = (route, frame)
            self._channels[route, frame.stream] = frame.channel

    # sending

    def connect(
        self,
        channel: str,
        peers: Sequence[Peer | None] = (),
        *,
        copy: str = "0",
        epoch: int = 1,
        key: str = "",
        policy: QueuePolicy = "wait",
        looped: bool = False,
        about: Mapping[str, Any] | None = None,
        backlog_epoch: int = 0,
        pressed: Callable[[bool], None] = lambda full: None,
        lost: Callable[[Loss], None] = lambda lost: None,
        refused: Callable[[str], None] = logger.error,
    ) -> Wire:
        """Return the sending end of a wire, which continues the logs of an earlier run.

        Args:
            channel: The wire's name, the same at both ends.
            peers: The location of each receiving replica; `Wire.route_to` changes it.
            copy: The sending replica's number.
            epoch: The sending replica's epoch, which grows with every restart.
            key: The ``msg`` property that selects a receiver; empty for round-robin.
            policy: The overflow policy.
            looped: Messages may come back over other wires; see `Outlet`.
            about: Stored with its logs; see `Label`.
            backlog_epoch: The newest epoch that has left messages behind, here or elsewhere. An
                older log is not continued, because its messages must arrive before those.
            pressed: Called when backpressure starts or stops.
            lost: Called when messages are lost.
            refused: Called with the reason when a receiver rejects this sender.
        """
        label = Label(channel, copy, 0, epoch, dict(about or {}))
        inherited = self.backlogs.claim(label, backlog_epoch)

        def add_lane(wire: Wire, index: int) -> Lane:
            def begin(number: int, attempt: int) -> Open:
                to = channel_to(channel, wire.copy_at(index))
                return self._open(number, to, f"{copy}.{index}", wire.epoch, attempt)

            lane = inherited.pop(index, None)
            lane = lane or self.backlogs.create(replace(label, index=index, epoch=wire.epoch))
            lane.outlet.policy, lane.outlet.is_looped = policy, looped
            lane.attach(wire, begin)
            return lane

        wire = Wire(
            self._pack_for, add_lane, self.backlogs.adopt, self._link, epoch, key, pressed, lost,
            refused,
        )  # fmt: skip
        wire.grow(1 + max(inherited, default=0))
        wire.route_to(peers)
        for lane in wire.lanes:
            lane.resume()
        return wire

    def _new_lane(self, log: MessageLog) -> Lane:
        return Lane(next(self._numbers), log, self._bounds, self._plain)

    def _open(self, number: int, channel: str, lane: str, epoch: int, attempt: int) -> Open:
        return Open(number, channel, lane, epoch, f"{self._life}/{number}", attempt)

    def _link(self, peer: Peer) -> PeerLink:
        peer = replace(peer, copy=0)  # all replicas on a worker share the connection
        link = self._links.get(peer)
        if link is None:
            unused = self._links.__delitem__
            own = Peer(self.address, self.public_key, uplink=self.uplink)
            link = PeerLink(
                self._context, self._keys, peer, self._answered, unused,
                partial(self._detour, peer), tries_direct=is_worth_dialing(peer, own),
                has_server=lambda: self.has_server,
            )  # fmt: skip
            self._links[peer] = link
        return link

    @property
    def links(self) -> Mapping[Peer, PeerLink]:
        return self._links

    def use_detours(self, open_detour: OpenDetour | None) -> None:
        """Set how to reach workers without a direct connection; None disables detours."""
        self._open_detour = open_detour
        for link in tuple(self._links.values()):
            link.close_detour()
            link.expect_detour()

    def use_relay(self, open_relay: OpenDetour | None, uplink: str) -> None:
        """Set the relay through the server, used for devices and when no other detour exists."""
        self._open_relay, self.uplink = open_relay, uplink
        if not self.relay_port:
            self.relay_port = listen_for_relay(self._router)
            self._socket.poll_soon()
        self.use_detours(self._open_detour)

    def _detour(self, peer: Peer, public_key: bytes) -> Detour | None:
        by_members = None if peer.uplink or self.uplink else self._open_detour
        open_detour = by_members or self._open_relay or self._open_detour
        return None if open_detour is None else open_detour(public_key)

    def _pack_for(self, arrow: bool) -> Pack:
        """Return the pack function; it uses Arrow only if both sides support that."""
        return (self._arrow_packer if arrow and knows_arrow() else self._packer).pack

    def _plain(self, parcel: Parcel) -> Parcel:
        """Repack a parcel without Arrow; only a parcel with extra frames can hold a table."""
        return self._second_packer.pack(self.read(parcel)) if len(parcel) > 1 else parcel

    def read(self, parcel: Parcel) -> Message:
        """Return the message in a parcel that was packed here."""
        return self._unpacker.unpack(join([parcel]), parcel[1:], self._own_response)[0]

    # HTTP requests that are answered elsewhere

    def _lend(self, response: HttpResponse) -> int:
        name = next(self._response_names)
        self._lent[name] = response
        if len(self._lent) > MAX_LENT:
            self._lent.popitem(last=False)
        return name

    def _own_response(self, name: int, request: HttpRequest) -> HttpResponse:
        return self._lent.get(name) or HttpResponse(request, lambda *answer: False)

    def _answered(self, answer: Answer, body: bytes) -> None:
        response = self._lent.get(answer.response)
        if response is None:  # a duplicate
            return
        if not answer.goes_on:
            del self._lent[answer.response]
        try:
            if response.stream is None:
                whole = StreamedBody() if answer.goes_on else body
                response.answer(answer.status, answer.headers, whole)
        except ThrownError:
            logger.warning("An HTTP request was answered both here and on another worker")
        if response.stream is not None:
            is_new = answer.offset == response.stream.size_bytes
            response.stream.write(body if is_new else b"", is_last=not answer.goes_on)

    async def readmit(self) -> None:
        """Disconnect all senders, so that their keys are checked again when they reconnect.

        ZeroMQ checks a key only when a connection opens, so a revocation needs this. Nothing is
        lost, because unacknowledged messages are resent.
        """
        import zmq

        port = self.address.rpartition(":")[2]
        self._socket.close()
        while not self.is_closed:
            try:
                self._socket = self._receive_on(self._bind(self._host, port=port))
            except zmq.ZMQError as error:
                if error.errno != zmq.EADDRINUSE:  # ZeroMQ frees the port in a background thread
                    raise
                await asyncio.sleep(0.005)
            else:
                return

    async def close(self) -> None:
        """Close all wires and the port; unacknowledged messages stay on disk."""
        if self.is_closed:
            return
        self.is_closed = True
        for receiver in tuple(self._receivers.values()):
            receiver.close()
        await self.backlogs.close()
        if self._clean_stop_file is not None:
            with contextlib.suppress(OSError):  # the senders then rely on Leave
                await asyncio.to_thread(
                    self._clean_stop_file.write_bytes, self._since_crash.encode()
                )
        await asyncio.sleep(max(0.0, self._close_after_s - time.monotonic()))
        for link in tuple(self._links.values()):
            link.close()
        self._authenticator.close()
        self._socket.close(CLOSE_LIMIT_MS)
        await asyncio.to_thread(self._context.term)
