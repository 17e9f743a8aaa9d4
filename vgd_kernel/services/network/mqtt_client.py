"""An MQTT client over TCP, TLS or WebSocket that reconnects automatically."""

import asyncio
import contextlib
import logging
from collections import deque
from collections.abc import Callable
from functools import partial

from vgd_kernel.model.errors import PeerError, RequestError
from vgd_kernel.services.network import mqtt_packets as packets
from vgd_kernel.services.network.http_client import AiohttpSession
from vgd_kernel.services.network.mqtt_limits import BrokerLimits
from vgd_kernel.services.network.mqtt_link import Link
from vgd_kernel.services.network.mqtt_outbox import WAITING_LIMIT
from vgd_kernel.services.network.mqtt_session import Session
from vgd_kernel.toolkit.net.http import MessageSocket, SocketCall
from vgd_kernel.toolkit.net.mqtt import (
    Done,
    Handle,
    MqttListener,
    MqttMessage,
    MqttOptions,
    MqttSubscription,
)

logger = logging.getLogger(__name__)

CONNECT_LIMIT_S = 30.0
"""Connection timeout; the same as in MQTT.js."""

CLOSE_LIMIT_S = 0.5
"""Timeout for a clean disconnect."""


class OwnMqttConnector:
    """Implements `toolkit.net.mqtt.MqttConnector`."""

    def __init__(self, handle: Handle | None = None) -> None:
        """``handle`` defers acknowledgements until a message has been handled."""
        self._handle = handle

    def acknowledging(self, handle: Handle) -> OwnMqttConnector:
        """See `toolkit.net.mqtt.MqttConnector`."""
        return OwnMqttConnector(handle)

    def connect(self, options: MqttOptions, listener: MqttListener) -> ReconnectingClient:
        return ReconnectingClient(options, listener, self._handle)


class _InOrder:
    """Runs callbacks in their planned order, as section 4.6 requires for PUBACK."""

    def __init__(self) -> None:
        self._planned: deque[Callable[[], None]] = deque()
        self._due: set[Callable[[], None]] = set()

    def plan(self, call: Callable[[], None]) -> Callable[[], None]:
        """Queue a callback, and return a function that marks it as ready."""
        self._planned.append(call)

        def due() -> None:
            self._due.add(call)
            while self._planned and self._planned[0] in self._due:
                self._due.remove(self._planned[0])
                self._planned.popleft()()

        return due


class ReconnectingClient:
    """Implements `toolkit.net.mqtt.MqttClient`."""

    def __init__(
        self, options: MqttOptions, listener: MqttListener, handle: Handle | None = None
    ) -> None:
        """Begin to connect; see `toolkit.net.mqtt.MqttConnector.acknowledging` for ``handle``."""
        self._options = options
        self._handle = handle
        self._acknowledgements = _InOrder()
        self._listener = listener
        self._session = Session(options.version)
        self._link: Link | None = None
        self._closing = self.is_resumed = False
        self._early: list[tuple[MqttMessage, Done]] | None = []  # None after the first attempt
        self._reads = True
        self._takes_more = True
        self._room_changed: Callable[[bool], None] = lambda room: None
        self._task = asyncio.get_running_loop().create_task(self._run())

    # the interface for nodes

    def publish(self, message: MqttMessage, done: Done) -> None:
        """Send a message. While disconnected, QoS 1 and 2 are queued and QoS 0 is dropped.

        All messages wait for the first attempt to connect, which those sent at startup may outrun.
        """
        link, early = self._link, self._early
        if link is None and early is not None and len(early) < WAITING_LIMIT:
            early.append((message, done))
            return
        if link is None:
            self._publish_early()
        packet = self._session.outbox.publish(message, done, connected=link is not None)
        if link is not None:
            if packet is not None:
                link.write(packet)
            elif self._takes_more:
                self._update_pressure()

    def _publish_early(self) -> None:
        early, self._early = self._early, None
        for message, done in early or ():
            self.publish(message, done)

    def on_room(self, call: Callable[[bool], None]) -> None:
        """Set the back-pressure callback: False to pause publishing, True to resume."""
        self._room_changed = call

    def _update_pressure(self) -> None:
        """Update back-pressure; publishers are never paused while disconnected."""
        link, waiting = self._link, self._session.outbox.waiting
        limit = WAITING_LIMIT if self._takes_more else WAITING_LIMIT // 2
        takes_more = link is None or (not link.is_slow and waiting <= limit)
        if takes_more is not self._takes_more:
            self._takes_more = takes_more
            if link is not None:
                link.need(acknowledgements=not takes_more)
            self._room_changed(takes_more)

    def subscribe(self, subscription: MqttSubscription, done: Done | None = None) -> None:
        """Subscribe; does nothing while there is no connection."""
        if self._link is not None:
            packet = self._session.subscribe(subscription, done or _log_refusal)
            if packet is not None:
                self._link.write(packet)

    def unsubscribe(self, topic: str) -> None:
        """End a subscription; does nothing while there is no connection."""
        if self._link is not None:
            number, version = self._session.next_id(), self._options.version
            self._link.write(packets.unsubscribe_packet(topic, number, version=version))

    def read(self, *, on: bool) -> None:
        """Resume or pause reading, on this and future connections."""
        self._reads = on
        if self._link is not None:
            self._link.read(on=on)

    def read_answers(self) -> None:
        """Read the broker's acknowledgements on this connection even while messages wait."""
        if self._link is not None:
            self._link.need(acknowledgements=True)

    async def close(self) -> None:
        """Disconnect permanently."""
        if self._closing:
            return
        self._closing = True
        link = self._link
        if link is not None:
            link.write(packets.disconnect_packet(self._options.version))
            # The broker closes the connection (3.14.4). Closing it from here while the broker still
            # sends would reset it, and what it has not read yet would be lost.
            await asyncio.wait((link.lost,), timeout=CLOSE_LIMIT_S)
            link.finish()
            await asyncio.wait((link.lost,), timeout=CLOSE_LIMIT_S)
        self._task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self._task
        self._publish_early()
        self._session.outbox.give_up()

    # the connection

    async def _run(self) -> None:
        first = True
        while not self._closing:
            if not first:
                self._listener.connecting()
            first = False
            try:
                async with asyncio.timeout(CONNECT_LIMIT_S):
                    link, resumed = await self._open()
            except TimeoutError:
                self._listener.failed("the broker did not respond in time")
            except (OSError, PeerError) as error:
                self._listener.failed(str(error) or type(error).__name__)
            else:
                await self._serve(link, resumed=resumed)
            self._publish_early()
            if not self._closing:
                await asyncio.sleep(self._options.reconnect_s)

    async def _open(self) -> tuple[Link, bool]:
        options = self._options
        link = Link(options.version, self._take, self._update_pressure)
        link.hold_back()
        await _connect(link, options)
        try:
            link.write(packets.connect_packet(options))
            resumed = await link.accepted
        except BaseException:
            link.abort()
            raise
        return link, resumed

    async def _serve(self, link: Link, *, resumed: bool) -> None:
        keepalive_s = link.properties.get("serverKeepAlive", self._options.keepalive_s)
        limits = BrokerLimits.of(link.properties)
        self._link, self.is_resumed = link, resumed
        try:
            link.keep_alive(keepalive_s)
            # all of it now: what connected() sends comes after it
            in_flight = tuple(self._session.begin(limits, resumed=resumed))
            self._listener.connected(link.properties)
            link.read(on=self._reads)
            for packet in in_flight:
                link.write(packet)
            self._publish_early()
            self._update_pressure()
            reason = await link.lost
            if link.cut and not self._closing:
                self._session.outbox.cut(link.code)
        finally:
            self._link = None
            link.abort()
            self._update_pressure()
        self._listener.disconnected(reason)

    def _take(self, link: Link, packet: packets.Packet) -> None:
        if self._closing and packet.kind == packets.PUBLISH:
            return  # it cannot be delivered, so it must not be acknowledged
        step = self._session.take(packet)
        if not self._takes_more:
            self._update_pressure()

        def reply() -> None:
            for packet in step.reply:
                link.write(packet)

        if step.message is None and packet.kind == packets.PUBLISH and self._handle is not None:
            # QoS 2, delivered before: the first delivery may not be handled yet
            self._handle(lambda: None, self._acknowledgements.plan(reply))
        elif step.message is None:
            reply()
        elif self._handle is None or not step.reply:
            self._deliver(step.message)
            reply()
        else:
            acknowledge = self._acknowledgements.plan(reply)
            self._handle(partial(self._deliver, step.message), acknowledge)

    def _deliver(self, message: MqttMessage) -> None:
        try:
            self._listener.received(message)
        except Exception:
            logger.exception("An MQTT message listener raised an exception")


def _log_refusal(error: BaseException | None) -> None:
    if error is not None:
        logger.warning("%s", error)


async def _connect(link: Link, options: MqttOptions) -> None:
    if options.url:
        session = AiohttpSession()
        try:
            call = SocketCall(
                options.url,
                subprotocols=("mqtt",),
                tls=options.tls,
                server_name=options.server_name,
            )
            opened = await session.open_socket(call)
        except RequestError:
            await session.close()
            raise
        link.connection_made(_SocketTransport(opened, link, session))
        return
    name = options.server_name or options.host if options.tls else None
    await asyncio.get_running_loop().create_connection(
        lambda: link, options.host, options.port, ssl=options.tls, server_hostname=name
    )


class _SocketTransport(asyncio.Transport):
    """Adapts a WebSocket to an asyncio transport."""

    def __init__(self, opened: MessageSocket, link: Link, session: AiohttpSession) -> None:
        super().__init__()
        self._opened = opened
        self._session = session
        self._open = asyncio.Event()
        self._open.set()
        self._reading = asyncio.get_running_loop().create_task(self._read(link))

    async def _read(self, link: Link) -> None:
        try:
            async for data in self._opened:
                link.data_received(data.encode() if isinstance(data, str) else data)
                await self._open.wait()
        finally:
            link.connection_lost(None)
            await self._opened.close()
            await self._session.close()

    def pause_reading(self) -> None:
        self._open.clear()

    def resume_reading(self) -> None:
        self._open.set()

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Leave it to the socket, which closes a connection that is too slow."""

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self._opened.send(bytes(data))

    def close(self) -> None:
        asyncio.get_running_loop().call_later(0.1, self._reading.cancel)

    def abort(self) -> None:
        self._reading.cancel()
