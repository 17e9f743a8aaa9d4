"""The MQTT nodes' shared broker connection, with its options, actions and delivery IDs."""

import asyncio
import re
import ssl
from collections.abc import Callable, Mapping, MutableMapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any
from urllib.parse import quote, unquote, urlsplit

from vgd_kernel.model import Context, Message, Timer
from vgd_kernel.model.errors import FlowError
from vgd_kernel.nodes.network._mqtt_values import (
    properties_of,
    put_number,
    to_payload,
    user_properties,
)
from vgd_kernel.toolkit.js.values import to_number
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX
from vgd_kernel.toolkit.net.http import NetworkTimes
from vgd_kernel.toolkit.net.mqtt import (
    Done,
    MqttClient,
    MqttConnector,
    MqttMessage,
    MqttOptions,
    MqttSubscription,
    Version,
    matcher,
)
from vgd_kernel.toolkit.net.tls import relax_x509_checks
from vgd_kernel.toolkit.runtime.buffering import derived_id
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.guard import guard_of
from vgd_kernel.toolkit.telemetry.events import StatusFill, StatusShape

Take = Callable[[MqttMessage], None]
Refused = Callable[[BaseException], None]

_Shown = tuple[StatusFill, StatusShape, str]

PUBLISHER = "mqtt out"
"""Type of the nodes whose flows pause when the broker is slow."""

BIRTH_S = 0.001
"""Delay before the birth message, so that clients connecting at the same time receive it."""

CLOSE_MESSAGE_LIMIT_S = 1.0
"""Timeout for the acknowledgment of the close message, so that stopping cannot hang."""

MAX_IDENTIFIER = 268_435_455
"""The highest subscription identifier of MQTT 5 (3.8.2.1.2)."""

_TOPICS_KEY = f"{DURABLE_PREFIX}mqtt-topics"
"""State key for the topics that a persistent session is subscribed to."""

_RESTARTING = ""
"""Placeholder among the blocked nodes for a node that a deployment is restarting."""

_CONNECTED: _Shown = ("green", "dot", "node-red:common.status.connected")
_CONNECTING: _Shown = ("yellow", "ring", "node-red:common.status.connecting")
_DISCONNECTED: _Shown = ("red", "ring", "node-red:common.status.disconnected")

_OVERRIDES = (
    "url", "broker", "port", "clientid", "autoConnect", "usetls", "verifyservercert", "compatmode",
    "protocolVersion", "keepalive", "cleansession", "autoUnsubscribe", "username", "password",
)  # fmt: skip
FOR_EVER_S = 0xFFFFFFFF
"""The MQTT 5 session expiry that never expires (3.1.2.11.2), like *clean session* off in 3.1.1.
Without an expiry, the session ends with the connection."""

_SHORT_NAMES = {
    "respTopic": "responseTopic", "correl": "correlationData", "expiry": "messageExpiryInterval",
    "delay": "willDelayInterval", "userProps": "userProperties",
}  # fmt: skip
_PORTS = {"mqtt": 1883, "tcp": 1883, "mqtts": 8883, "ssl": 8883, "tls": 8883}
_IPV6 = re.compile(r"[0-9a-fA-F:.]*:[0-9a-fA-F:.]*(%\w+)?\Z")


@dataclass(frozen=True, slots=True)
class _Subscriber:
    subscription: MqttSubscription
    take: Take
    matches: Callable[[str], bool]
    refused: Refused


class Broker:
    """A broker node's shared connection. Implements `toolkit.net.mqtt.MqttListener`."""

    def __init__(self, ctx: Context, values: dict[str, Any]) -> None:
        """``values`` are the broker node's settings, named as in the flow file."""
        self._ctx = ctx
        self._values = values
        self.version: int = version_of(values)
        """Protocol level."""
        self._users: dict[str, Context] = {}
        self._subscribers: dict[tuple[str, str], _Subscriber] = {}
        self._identifiers: dict[str, int] = {}
        self._identified = False
        self._client: MqttClient | None = None
        self._on_connect: list[Callable[[], None]] = []
        self._full: set[str] = set()
        self._pressed: dict[str, Callable[[], None]] = {}
        self._requested_qos: dict[str, int] = {}
        self._status_timer: Timer | None = None
        self._sources: dict[str, tuple[Context, str]] = {}
        self._refusals: dict[str, str] = {}  # by topic: why the broker refused it, empty if not
        self._failure = ""
        deliveries = platform(ctx).deliveries
        self._deliveries = deliveries if deliveries and deliveries.is_available else None
        self._ids = DeliveryIds(ctx.state)
        self._topics: list[str] = list(ctx.state.get(_TOPICS_KEY, ()))
        self.delivery_id = ""
        """Of the message that is being handed to nodes; empty if it is never redelivered."""
        self.is_connected = False
        self.properties: Mapping[str, Any] = {}
        ctx.on_close(self.disconnect)
        ctx.report_ready()  # its faults are reported at the nodes that subscribe

    @property
    def is_local(self) -> bool:
        """The broker is on this machine, by the two names that Node-RED checks for ``_topic``."""
        return self._values.get("broker") in ("localhost", "127.0.0.1")

    @property
    def is_durable(self) -> bool:
        """The session is persistent, and belongs to a deployment, which resumes it."""
        return self._deliveries is not None and is_persistent(self._values)

    @property
    def can_connect(self) -> bool:
        """Whether it is neither connected nor connecting."""
        return self._client is None

    # users

    def register(self, ctx: Context) -> None:
        """Register a node that uses the broker. The first one opens the connection."""
        ctx.status(*_DISCONNECTED)
        self._users[ctx.id] = ctx
        ctx.on_close(lambda: self._leave(ctx))
        if len(self._users) == 1 and self._values.get("autoConnect") not in (False, "false"):
            self.connect()
            self._status_timer = self._ctx.after(0.001, self._refresh_status)

    def add_source(self, ctx: Context, topic: str) -> None:
        """Register a node's topic, which may be empty, and report if messages can reach it."""
        self._sources[ctx.id] = ctx, topic
        self._report()

    def _report(self) -> None:
        for ctx, topic in self._sources.values():
            if not self.is_connected and self._failure:
                ctx.report_fault(self._failure)
            elif not self.is_connected and self._client is not None:
                ctx.report_starting(f"connecting to {self._name()}")
            elif self._refusals.get(topic):
                ctx.report_fault(self._refusals[topic])
            elif self.is_connected and topic in self._requested_qos and topic not in self._refusals:
                ctx.report_starting(f"subscribing to {topic}")
            else:  # subscribed, or it is up to the flow when to connect
                ctx.report_ready()

    def hold(self, node: str, *, room: bool) -> None:
        """Record whether a node's flow has room. Reading pauses while any flow is full."""
        before = bool(self._full)
        (self._full.discard if room else self._full.add)(node)
        if bool(self._full) is not before and self._client is not None:
            self._client.read(on=before)

    def _room_changed(self, room: bool) -> None:
        """Let the flows that publish pause while the broker is slower than they are."""
        if room:
            pressed, self._pressed = self._pressed, {}
            for ease in pressed.values():
                ease()
        else:
            for ctx in self._users.values():
                if ctx.node_type == PUBLISHER and ctx.id not in self._pressed:
                    self._pressed[ctx.id] = platform(ctx).press()

    def _leave(self, ctx: Context) -> None:
        self._sources.pop(ctx.id, None)
        topics = [topic for topic, node in self._subscribers if node == ctx.id]
        if topics and self._deliveries is not None and not self._deliveries.is_removed(ctx.id):
            # The subscriptions stay, and messages wait for the node's successor.
            self.hold(_RESTARTING, room=False)
            self._deliveries.after_restart(self._end_restart)
            for topic in topics:
                del self._subscribers[topic, ctx.id]
                self._requested_qos.pop(topic, None)
        self.hold(ctx.id, room=True)
        if ctx.id in self._pressed:
            self._pressed.pop(ctx.id)()
        ctx.status(*_DISCONNECTED)
        if self._values.get("autoUnsubscribe") is not False:
            for topic, node in list(self._subscribers):
                if node == ctx.id:
                    self.unsubscribe(topic, node)

    def _end_restart(self) -> None:
        self._unsubscribe_unused()
        self.hold(_RESTARTING, room=True)

    def _unsubscribe_unused(self) -> None:
        """End the subscriptions of earlier revisions that no node has any more."""
        for topic in tuple(self._topics):
            if not any(known == topic for known, _ in self._subscribers):
                self.unsubscribe(topic, "")

    def _note_topic(self, topic: str, *, is_subscribed: bool) -> None:
        if self._deliveries is not None and is_subscribed != (topic in self._topics):
            (self._topics.append if is_subscribed else self._topics.remove)(topic)
            if self.is_durable:
                self._ctx.state[_TOPICS_KEY] = list(self._topics)

    def _refresh_status(self) -> None:
        """Refresh the status once all nodes have started, before the connection state changes."""
        if self._status_timer is not None:
            self._status_timer.cancel()
            self._status_timer = None
            self._show()

    def _show(self, status: _Shown | None = None) -> None:
        if status is None:
            status = _CONNECTED if self.is_connected else _DISCONNECTED
            if self._client is not None and not self.is_connected:
                status = _CONNECTING
        for ctx in self._users.values():
            ctx.status(*status)

    # connection

    def connect(
        self, overrides: Mapping[str, Any] | None = None, done: Callable[[], None] | None = None
    ) -> None:
        """Start connecting, with optional overrides. ``done`` is called once connected."""
        if overrides:
            override(self._values, overrides)
            self.version = version_of(self._values)
        if not self.can_connect:
            return
        try:
            options = options_of(self._values, self._ctx)
        except (FlowError, ValueError) as error:
            self._ctx.error(error)
            self._failure = str(error)
            self._report()
            return
        if done is not None:
            self._on_connect.append(done)
        connector = self._ctx.service(MqttConnector)  # type: ignore[type-abstract]  # by protocol
        self._client = connector.connect(options, self)
        self._client.read(on=not self._full)
        self._client.on_room(self._room_changed)
        self._show(_CONNECTING)

    async def disconnect(self) -> None:
        """Publish the close message and disconnect."""
        client = self._client
        if client is None:
            return
        if self._full:
            client.read_answers()
        message = message_of(self._values, "close")
        if self.is_connected and message is not None:
            published: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            client.publish(
                message, lambda _: None if published.done() else published.set_result(None)
            )
            await asyncio.wait((published,), timeout=CLOSE_MESSAGE_LIMIT_S)
        self.is_connected = False
        await client.close()
        if self._client is client:
            self._client = None
            self._show(_DISCONNECTED)
            self._failure = ""
            self._report()

    async def end_session(self) -> None:
        """Make the broker discard a persistent session, by starting a clean one (3.1.2.4)."""
        is_connected = asyncio.Event()
        silent = dict.fromkeys(("birth", "close", "will"))
        self.connect({"cleansession": True, "sessionExpiry": "", **silent}, is_connected.set)
        await is_connected.wait()

    def _name(self) -> str:
        name = self._values.get("clientid")
        return (f"{name}@" if name else "") + address(self._values)

    def connecting(self) -> None:
        self._show(_CONNECTING)

    def _announce(self) -> None:
        """Send all subscriptions and the birth message."""
        for subscriber in self._subscribers.values():
            self._send_subscription(subscriber.subscription)
        birth = message_of(self._values, "birth")
        if birth is not None:
            self._ctx.after(BIRTH_S, self._publish_birth, birth)

    def _publish_birth(self, message: MqttMessage) -> None:
        if self.is_connected:
            self.publish(message, lambda error: None)

    def connected(self, properties: Mapping[str, Any]) -> None:
        self._refresh_status()
        self.is_connected = True
        self._requested_qos.clear()
        self._refusals.clear()
        self._failure = ""
        self.properties = properties
        self._identified = self.version == 5 and properties.get(
            "subscriptionIdentifiersAvailable", True
        )
        self._ctx.log(f"Connected to broker: {self._name()}")
        self._show(_CONNECTED)
        if self.is_durable and self._client is not None:
            if self._ids.connect(self._ctx.new_id, is_resumed=self._client.is_resumed):
                self._ctx.spawn(self._ctx.persist(IDS_KEY))
            if _RESTARTING not in self._full:
                self._unsubscribe_unused()
        self._announce()
        self._report()
        calls, self._on_connect = self._on_connect, []
        for call in calls:
            call()

    def disconnected(self, reason: str) -> None:
        if self.is_connected:
            self.is_connected = False
            self._ctx.log(f"Disconnected from broker: {self._name()} ({reason})")
            self._show(_DISCONNECTED)
            self._failure = f"the connection to {self._name()} was lost: {reason}"
            self._report()

    def failed(self, reason: str) -> None:
        self._ctx.log(f"Connection failed to broker: {self._name()} ({reason})")
        self._failure = f"cannot connect to {self._name()}: {reason}"
        self._report()

    # messages

    def subscribe(
        self, subscription: MqttSubscription, node: str, take: Take, refused: Refused
    ) -> None:
        """Subscribe for a node. This is repeated on each connection, and so is any refusal."""
        topic = subscription.topic
        number = self._identifiers.setdefault(topic, len(self._identifiers) + 1)
        if self.is_durable:  # queued messages carry the identifiers of an earlier revision
            number = int(derived_id(topic), 16) % MAX_IDENTIFIER + 1
        subscription = replace(subscription, identifier=number)
        key = (subscription.topic, node)
        if self._deliveries is not None and subscription.qos:
            self._deliveries.enable()
        self._note_topic(subscription.topic, is_subscribed=True)
        self._subscribers[key] = _Subscriber(
            subscription, take, matcher(subscription.topic), refused
        )
        self._send_subscription(subscription)

    def _send_subscription(self, subscription: MqttSubscription) -> None:
        known = self._requested_qos.get(subscription.topic, -1)
        if self._client is not None and self.is_connected and known < subscription.qos:
            self._requested_qos[subscription.topic] = (
                subscription.qos
            )  # as MQTT.js: the highest counts
            plain = subscription if self._identified else replace(subscription, identifier=0)
            self._client.subscribe(plain, partial(self._subscribed, subscription.topic))

    def _subscribed(self, topic: str, error: BaseException | None) -> None:
        """Record the broker's response, and notify the topic's nodes of a refusal."""
        self._refusals[topic] = "" if error is None else str(error)
        self._report()
        if error is not None:
            for (other, _), subscriber in tuple(self._subscribers.items()):
                if other == topic:
                    subscriber.refused(error)

    def unsubscribe(self, topic: str, node: str) -> None:
        """Remove a node's subscription, and unsubscribe if it was the topic's last one."""
        self._subscribers.pop((topic, node), None)
        others = any(known == topic for known, _ in self._subscribers)
        self._requested_qos.pop(topic, None)
        if not others:
            self._refusals.pop(topic, None)
        if not others and self._client is not None and self.is_connected:
            self._client.unsubscribe(topic)
            self._note_topic(topic, is_subscribed=False)

    def received(self, message: MqttMessage) -> None:
        self.delivery_id = ""
        if message.qos and self._deliveries is not None and self.is_durable:
            self.delivery_id = self._ids.of(message)
            if self._deliveries.is_repeat(self.delivery_id) and message.again:
                return
        numbers = message.properties.get("subscriptionIdentifier") if self._identified else None
        if numbers and self.is_durable:
            known = {
                subscriber.subscription.identifier for subscriber in self._subscribers.values()
            }
            if known.isdisjoint(numbers if isinstance(numbers, list) else (numbers,)):
                numbers = None  # it was queued for a topic filter of an earlier revision
        for subscriber in tuple(self._subscribers.values()):
            if numbers:
                number = subscriber.subscription.identifier
                if number != numbers and not (isinstance(numbers, list) and number in numbers):
                    continue
            if subscriber.matches(message.topic):
                subscriber.take(message)

    def publish(self, message: MqttMessage, done: Done) -> None:
        """Send a message; without a connection at all it is dropped, as in Node-RED."""
        if self._client is not None:
            self._client.publish(message, done)


# Connection options, from the node's settings and ``msg.broker``.


def override(values: dict[str, Any], overrides: Mapping[str, Any]) -> None:
    """Apply the overrides in ``msg.broker`` to a broker's settings."""
    for name in _OVERRIDES:
        if name in overrides:
            values[name] = overrides[name]
    for name, short in (
        ("userProperties", "userProps"),
        ("sessionExpiryInterval", "sessionExpiry"),
    ):
        if name in overrides or short in overrides:
            values[short] = overrides.get(short, overrides.get(name))
    for name in ("birth", "close", "will"):
        if name in overrides:
            message = overrides[name] if isinstance(overrides[name], Mapping) else {}
            for part in ("topic", "payload", "qos", "retain"):
                values[name + part.capitalize()] = message.get(part)
            values[name + "Msg"] = message.get("properties") or {}


def message_of(values: Mapping[str, Any], name: str) -> MqttMessage | None:
    """Return the birth, close or will message; None when it has no topic."""
    topic = values.get(f"{name}Topic")
    if not topic:
        return None
    properties = values.get(f"{name}Msg")
    named = {}
    if isinstance(properties, Mapping):
        named = {_SHORT_NAMES.get(str(key), str(key)): value for key, value in properties.items()}
    qos = to_number(values.get(f"{name}Qos") or 0)
    return MqttMessage(
        str(topic),
        to_payload(values.get(f"{name}Payload") or ""),
        int(qos) if qos in (0, 1, 2) else 0,
        _is_true(values.get(f"{name}Retain")),
        properties_of(named),
    )


def _is_true(value: Any) -> bool:
    return value is True or value == "true"


def is_persistent(values: Mapping[str, Any]) -> bool:
    """Return whether the broker keeps the session while the client is away."""
    return bool(values.get("clientid")) and values.get("cleansession") in (False, "false")


def version_of(values: Mapping[str, Any]) -> Version:
    level = to_number(values.get("protocolVersion") or 4)
    if _is_true(values.get("compatmode")) or level == 3:
        return 3
    return 5 if level == 5 else 4


def address(values: Mapping[str, Any]) -> str:
    """Return the URL of the broker, without its login, as logs show it."""
    return _split_login(_configured_url(values))[0]


def _split_login(url: str) -> tuple[str, str, str]:
    """Return a URL without its login, the username and the password."""
    # `urlsplit` would take a ? or # in the password for the end of the host
    scheme, separator, rest = url.partition("://")
    authority, slash, path = rest.partition("/")
    login, _, host = authority.rpartition("@")
    user, _, password = login.partition(":")
    return scheme + separator + host + slash + path, unquote(user), unquote(password)


def _configured_url(values: Mapping[str, Any]) -> str:
    url, broker = values.get("url"), str(values.get("broker") or "")
    if url:
        return str(url)
    if "://" in broker:
        return broker
    scheme = "mqtts" if _is_true(values.get("usetls")) else "mqtt"
    host = f"[{broker}]" if _IPV6.match(broker) else broker
    return (
        f"{scheme}://{host}:{values.get('port') or 1883}"
        if broker
        else f"{scheme}://localhost:1883"
    )


def options_of(values: Mapping[str, Any], ctx: Context) -> MqttOptions:
    """Return the connection options.

    Raises:
        FlowError: The port or the TLS configuration cannot be used.
    """
    url, user, password = _split_login(_configured_url(values))
    parts = urlsplit(url)
    version = version_of(values)
    is_socket = parts.scheme in ("ws", "wss")
    if "@" in url and not is_socket:  # only a WebSocket has a path, so this is part of a login
        raise FlowError("The broker's URL has a / before its @. Write a / in a password as %2F.")
    if is_socket and user:  # a proxy in front of the broker may check the login too
        url = url.replace("://", f"://{quote(user, safe='')}:{quote(password, safe='')}@", 1)
    name = str(values.get("clientid") or "")
    is_clean = not is_persistent(values)
    properties: dict[str, Any] = {}
    if version == 5:
        properties = {"requestResponseInformation": True, "requestProblemInformation": True}
        pairs = user_properties(values.get("userProps"))
        if pairs:
            properties["userProperties"] = pairs
        if values.get("sessionExpiry") not in ("", "0", 0):
            put_number(properties, "sessionExpiryInterval", values.get("sessionExpiry"))
        if not is_clean:
            properties.setdefault("sessionExpiryInterval", FOR_EVER_S)
    keepalive = to_number(values.get("keepalive", 60))
    config = (
        ctx.config_node(str(values.get("tls") or "")) if _is_true(values.get("usetls")) else None
    )
    try:
        host, port = parts.hostname or "localhost", parts.port or _PORTS.get(parts.scheme, 1883)
    except ValueError:  # its text could quote a part of the password
        raise FlowError(
            "The broker's port is invalid. Use a number up to 65535, and write a / in a URL's "
            "password as %2F."
        ) from None
    guard_of(ctx.service).check_host(host, port)
    return MqttOptions(
        host=host,
        port=port,
        url=url if is_socket else "",
        version=version,
        client_id=name or "nodered" + ctx.new_id(),
        user=str(values.get("username") or user),
        password=str(values.get("password") or password),
        keepalive_s=float(keepalive) if keepalive == keepalive else 60.0,
        clean=is_clean,
        will=message_of(values, "will"),
        properties=properties,
        tls=_tls(values, parts.scheme, config),
        server_name=config.server_name("") if config is not None else "",
        reconnect_s=ctx.service(NetworkTimes).mqtt_reconnect_s,
    )


def _tls(values: Mapping[str, Any], scheme: str, config: Any) -> ssl.SSLContext | None:
    if config is not None:
        context: ssl.SSLContext = config.client_context()
        return context
    if scheme not in ("mqtts", "ssl", "tls", "wss"):
        return None
    context = relax_x509_checks(ssl.create_default_context())
    if not _is_true(values.get("verifyservercert")):
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context


# ``msg.action`` of MQTT nodes: connect and disconnect.


def act(ctx: Context, broker: Broker, msg: Message, allowed: Sequence[str]) -> bool:
    """Handle the connect and disconnect actions. Return False for other allowed actions.

    An action that is not allowed is an error of the message.
    """
    action = msg["action"] if isinstance(msg.get("action"), str) else ""
    if action not in allowed:
        ctx.error("Error: Invalid action specified", msg)
        return True
    if action == "connect":
        _connect(ctx, broker, msg)
    elif action == "disconnect":
        ctx.spawn(_disconnect(ctx, broker, msg))
    else:
        return False
    return True


def _connect(ctx: Context, broker: Broker, msg: Message) -> None:
    overrides = msg.get("broker") if isinstance(msg.get("broker"), Mapping) else None
    if broker.can_connect:
        broker.connect(overrides, lambda: ctx.done(msg))
    elif overrides is None:
        ctx.done(msg)
    elif overrides.get("force"):
        ctx.spawn(_reconnect(ctx, broker, msg, overrides))
    else:
        ctx.error("Error: Disconnect from broker before connecting", msg)


async def _reconnect(
    ctx: Context, broker: Broker, msg: Message, overrides: Mapping[str, object]
) -> None:
    await broker.disconnect()
    broker.connect(overrides, lambda: ctx.done(msg))


async def _disconnect(ctx: Context, broker: Broker, msg: Message) -> None:
    await broker.disconnect()
    ctx.done(msg)


# Message ids that stay the same when a broker redelivers a message of a persistent session.
#
# MQTT has no message id, only a 16-bit packet id, which a redelivery keeps (3.1.1, 4.4). The id is
# a digest of the session, the packet id, the number of times that packet ids have wrapped around,
# the topic and the payload.

IDS_KEY = f"{DURABLE_PREFIX}mqtt-session"

PACKET_IDS = 65_535

SAVE_EVERY = 4096
"""The position is stored this often; it must be known to within half of `PACKET_IDS`."""


class DeliveryIds:
    """Assigns IDs to a session's messages. The counter is saved in the broker node's state."""

    def __init__(self, state: MutableMapping[str, Any]) -> None:
        self._state = state
        self._last: int = state[IDS_KEY]["position"] if IDS_KEY in state else 0

    def connect(self, new_id: Callable[[], str], *, is_resumed: bool) -> bool:
        """Record a connection. Return whether it starts a new session."""
        if is_resumed and IDS_KEY in self._state:
            return False
        self._state[IDS_KEY], self._last = {"name": new_id(), "position": 0}, 0
        return True

    def of(self, message: MqttMessage) -> str:
        """Return the id of a message with QoS 1 or 2."""
        ahead = (message.number - self._last - 1) % PACKET_IDS + 1
        if message.again and ahead > PACKET_IDS // 2:
            ahead -= PACKET_IDS
        position, session = self._last + ahead, self._state[IDS_KEY]
        self._last = max(self._last, position)
        if self._last - session["position"] >= SAVE_EVERY:
            session["position"] = self._last
        return derived_id(session["name"], position, message.topic, message.payload)
