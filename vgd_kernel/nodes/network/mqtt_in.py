"""The mqtt in node: subscribes to topics of an MQTT broker."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    ByField,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    config_field,
    text_field,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text, number
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._mqtt_broker import Broker, Refused, Take, act
from vgd_kernel.nodes.network._mqtt_values import QOS_LABELS, add_properties, read_payload
from vgd_kernel.toolkit.js.values import parse_float
from vgd_kernel.toolkit.net.mqtt import MqttMessage, MqttSubscription, can_subscribe
from vgd_kernel.toolkit.runtime.buffering import derived_id

ACTIONS = ("connect", "disconnect", "subscribe", "unsubscribe", "getSubscriptions")


class MqttIn(Node):
    """Subscribes to a topic on an MQTT broker and sends the messages it receives.

    - **Topic**: may contain the wildcards `+` (one level) and `#` (all remaining levels)
    - **Output**: `auto-detect` (an object for JSON, otherwise a string or buffer), `auto` (a string
      or buffer), `utf8`, `buffer`, `base64` or `json`
    - `msg.payload`, `msg.topic`, `msg.qos`, `msg.retain`; with MQTT 5 also `msg.responseTopic`,
      `correlationData`, `contentType`, `userProperties`, `messageExpiryInterval`

    With *Dynamic subscription*, incoming messages control the subscriptions. `msg.action` is
    `connect`, `disconnect`, `subscribe` or `unsubscribe` (with `msg.topic`: a string, an object
    with `topic`, `qos` and `datatype`, or a list of these) or `getSubscriptions`.
    """

    spec = NodeSpec(
        type="mqtt in",
        category="network",
        color="#D8BFD8",
        icon="bolt",
        reaches="nothing",
        shares="nothing",
        gives={
            "payload": ByField(
                "datatype", {"utf8": ("string",), "buffer": ("buffer",), "base64": ("string",)}
            )
        },
        tags=("subscribe", "iot", "mosquitto"),
        form={
            "broker": hint("Server", ""),
            "inputs": hint(
                "Action",
                "",
                labels={"0": "Subscribe to one topic", "1": "Dynamic subscription"},
            ),
            "topic": hint(when={"inputs": [0]}),
            "qos": hint("QoS", "", widget="choice", labels=QOS_LABELS, when={"inputs": [0]}),
            "datatype": hint(
                labels={
                    "auto-detect": "auto-detect (parsed JSON, string or buffer)",
                    "auto": "auto-detect (string or buffer)",
                    "utf8": "a string",
                    "buffer": "a buffer",
                    "base64": "a Base64 string",
                    "json": "a parsed JSON object",
                    "": "text",
                }
            ),
            "nl": hint("Ignore messages from this client", widget="checkbox", section="MQTT 5"),
            "rap": hint("Keep the retain flag", widget="checkbox", section="MQTT 5"),
            "rh": hint(
                "Retained messages",
                widget="choice",
                labels={
                    "0": "send them",
                    "1": "only for new subscriptions",
                    "2": "do not send them",
                },
                section="MQTT 5",
            ),
        },
        labels=(Label("{topic}", {"topicType": ["literal", "", None]}),),
    )
    defers_done: ClassVar[bool] = True

    topic: Text = text_field("", title="Topic")
    qos: Text = text_field("2", title="QoS", description="0, 1 or 2.")
    datatype: Literal["auto-detect", "auto", "utf8", "buffer", "base64", "json", ""] = Field(
        default="auto-detect", title="Output"
    )
    broker: Text = config_field("mqtt-broker", title="Broker", required=True)
    nl: Any = Field(default=False, title="Ignore messages from this client (MQTT 5)")
    rap: Any = Field(default=True, title="Keep the retain flag (MQTT 5)")
    rh: Any = Field(default=0, title="Retain handling (MQTT 5)")
    inputs: Literal[0, 1] = Field(
        default=0, title="Inputs", description="1 lets input messages control the subscriptions."
    )

    @classmethod
    def upgrade(cls, raw: Any) -> dict[str, Any]:
        """Fill in the defaults of older flows, whose output is a string."""
        entry = dict(raw)
        entry["datatype"] = entry.get("datatype") or "utf8"
        entry["inputs"] = 1 if entry.get("inputs") in (1, "1") else 0
        return entry

    def is_source(self) -> bool:
        return True

    def start(self, ctx: Context) -> Receive | None:
        if not self.inputs and not can_subscribe(self.topic):
            ctx.log("Invalid topic specified", level="warn")
            ctx.report_fault(f"{self.topic!r} is not a valid topic filter")
            return None
        config = ctx.config_node(self.broker)
        if config is None:
            ctx.error("missing broker configuration")
            return None
        broker: Broker = config.connection
        if not self.topic and not self.inputs:
            ctx.error("topic not defined")
            return None
        broker.register(ctx)
        ctx.on_room(lambda room: broker.hold(ctx.id, room=room))
        subscriptions = Subscriptions(ctx, broker, self._taker, are_kept=bool(self.inputs))
        if not self.inputs:
            qos = int(number(self.qos, 2))
            options = {"qos": qos if qos in (0, 1, 2) else 2, "nl": self.nl, "rap": self.rap}
            subscription = subscription_of(self.topic, {**options, "rh": self.rh})
            take = self._taker(ctx, broker, self.datatype)
            broker.subscribe(subscription, ctx.id, take, refusal_of(ctx))
        broker.add_source(ctx, "" if self.inputs else self.topic)

        def receive(msg: Message) -> None:
            subscriptions.act(msg)

        return receive

    def _taker(self, ctx: Context, broker: Broker, kind: str) -> Any:
        """Return a callback that converts MQTT messages to flow messages of one payload type."""
        send, form = ctx.send, kind or self.datatype

        def take(message: MqttMessage) -> None:
            version = broker.version  # a message may have named another broker
            msg: Message = {"topic": message.topic, "payload": message.payload}
            msg |= {"qos": message.qos, "retain": message.retain}
            try:
                msg["payload"] = read_payload(message, form, version=version)
            except FlowError as error:
                if form != "json":  # parsed by content type, so it is text
                    msg["payload"] = message.payload.decode("utf-8", "replace")
                ctx.error(error, msg)
                return
            if version == 5 and message.properties:
                add_properties(msg, message)
            if broker.is_local:
                msg["_topic"] = message.topic
            id = broker.delivery_id
            msg["_msgid"] = derived_id(id, ctx.id) if id else ctx.new_id()
            send(msg)
            if not ctx.has_room:
                broker.hold(ctx.id, room=False)

        return take


def subscription_of(topic: str, options: Mapping[str, Any]) -> MqttSubscription:
    """Return the subscription that a node or a message describes."""
    return MqttSubscription(
        topic,
        _number(options.get("qos"), 2),
        options.get("nl") in (True, "true"),
        options.get("rap", True) in (True, "true"),
        _number(options.get("rh"), 0),
    )


def _number(value: Any, default: int) -> int:
    number = parse_float(value) if value is not None else default
    return int(number) if number in (0, 1, 2) else default


def refusal_of(ctx: Context, msg: Message | None = None) -> Refused:
    """Return a callback that reports a refused subscription.

    Args:
        ctx: The node, which shows the refusal until the next connection.
        msg: The message that requested the subscription, for catch nodes.
    """

    def refused(error: BaseException) -> None:
        ctx.status("red", "dot", "subscription refused")
        ctx.error(error, msg)

    return refused


class Subscriptions:
    def __init__(
        self,
        ctx: Context,
        broker: Broker,
        taker: Callable[[Context, Broker, str], Take],
        *,
        are_kept: bool,
    ) -> None:
        self._ctx = ctx
        self._broker = broker
        self._taker = taker
        self._known: dict[str, dict[str, Any]] = {}
        if (
            are_kept and broker.is_durable
        ):  # the broker has kept these subscriptions, and their messages
            for item in ctx.keep(self._known.values):
                self._subscribe(item, {})

    def act(self, msg: Message) -> None:
        """Do what ``msg.action`` says."""
        if act(self._ctx, self._broker, msg, ACTIONS):
            return
        if msg["action"] == "getSubscriptions":
            msg["topic"] = "subscriptions"
            msg["payload"] = list(self._known.values())
            self._ctx.send(msg)
            self._ctx.done(msg)
            return
        items = self._requested(msg)
        if items is None:
            return
        change = self._subscribe if msg["action"] == "subscribe" else self._unsubscribe
        for item in items:
            change(item, msg)
        msg["subscriptions"] = list(self._known.values())
        self._ctx.done(msg)

    def _requested(self, msg: Message) -> list[dict[str, Any]] | None:
        """Return the subscriptions in a message, or None after reporting an error."""
        topic = msg.get("topic", UNDEFINED)
        if msg["action"] == "unsubscribe" and topic is True:
            return list(self._known.values())
        if topic is None:
            text = "TypeError: Cannot read properties of null (reading 'topic')"
            self._ctx.error(text, msg)
            return None
        if not isinstance(topic, (str, list, dict)):
            self._ctx.error("Error: msg.topic is missing or invalid", msg)
            return None
        items = []
        for item in topic if isinstance(topic, list) else [topic]:
            entry = item if isinstance(item, dict) else {"topic": item}
            name = entry.get("topic")
            if not isinstance(name, str) or not name or not can_subscribe(name):
                self._ctx.error("Error: Invalid topic specified", msg)
                return None
            items.append(entry)
        return items

    def _subscribe(self, item: dict[str, Any], msg: Message) -> None:
        self._unsubscribe(item, msg)
        subscription = subscription_of(item["topic"], item)
        if parse_float(item.get("qos", subscription.qos)) in (0, 1, 2):
            item["qos"] = subscription.qos
        else:
            del item["qos"]  # as in Node-RED, an invalid QoS is dropped and means 0
            subscription = replace(subscription, qos=0)
        if self._broker.version == 5:
            item["rh"], item["rap"] = subscription.retain_handling, subscription.retain_as_published
            if item.get("nl") in (True, False, "true", "false"):
                item["nl"] = subscription.no_local
            else:
                item.pop("nl", None)
        take = self._taker(self._ctx, self._broker, str(item.get("datatype") or ""))
        self._broker.subscribe(subscription, self._ctx.id, take, refusal_of(self._ctx, msg))
        self._known[item["topic"]] = item

    def _unsubscribe(self, item: dict[str, Any], msg: Message) -> None:
        if self._known.pop(item["topic"], None) is not None:
            self._broker.unsubscribe(item["topic"], self._ctx.id)
