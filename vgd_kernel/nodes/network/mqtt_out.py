"""The mqtt out node: publishes messages to an MQTT broker."""

from typing import Any, ClassVar

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    Timer,
    config_field,
    text_field,
)
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._mqtt_broker import Broker, act, address
from vgd_kernel.nodes.network._mqtt_values import (
    QOS_LABELS,
    as_sent,
    can_publish,
    properties_of,
    put_number,
    to_payload,
    user_properties,
)
from vgd_kernel.toolkit.js.values import parse_float, truthy
from vgd_kernel.toolkit.net.mqtt import MqttMessage
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.redaction import as_typed

_OWN = {
    "respTopic": "responseTopic", "correl": "correlationData", "contentType": "contentType",
    "expiry": "messageExpiryInterval",
}  # fmt: skip


_QOS = {0: 0, 1: 1, 2: 2, "0": 0, "1": 1, "2": 2}
"""Fast lookup for the usual QoS values."""

_CONNECT_S = 30.0
_DROPPED = "The broker is not connected, so the message was dropped. Check its address and login."


def _keep_running(ctx: Context) -> Timer | None:
    """Return a timer that makes a job wait for the connection; other runs need none."""
    try:
        ctx.service(EndsWhenIdle)
    except PlatformError:
        return None
    return ctx.after(_CONNECT_S, lambda: None)


class MqttOut(Node):
    """Publishes messages to an MQTT broker.

    - `msg.payload`: an object is sent as JSON, a buffer unchanged, anything else as text
    - `msg.topic`, `msg.qos`, `msg.retain`: used if they are not set here
    - MQTT 5: `msg.responseTopic`, `correlationData`, `contentType`, `messageExpiryInterval`,
      `userProperties`, `topicAlias`, `payloadFormatIndicator`
    - `msg.action`: `connect` (with options in `msg.broker`) or `disconnect`

    A message is complete when the broker has acknowledged it (QoS 1 and 2) or when it has been sent
    (QoS 0).
    """

    spec = NodeSpec(
        type="mqtt out",
        category="network",
        color="#D8BFD8",
        icon="bolt",
        reaches="nothing",
        shares="nothing",
        outputs=0,
        align_right=True,
        tags=("publish", "iot", "mosquitto"),
        form={
            "broker": hint("Server", ""),
            "topic": hint(),
            "qos": hint("QoS", "", widget="choice", labels={"": "set by msg.qos", **QOS_LABELS}),
            "retain": hint(
                description="",
                widget="choice",
                labels={"": "set by msg.retain", "false": "no", "true": "yes"},
            ),
            "respTopic": hint("Response topic", section="MQTT 5"),
            "correl": hint("Correlation data", section="MQTT 5"),
            "contentType": hint("Content type", section="MQTT 5"),
            "userProps": hint("User properties", section="MQTT 5"),
            "expiry": hint("Expiry (seconds)", section="MQTT 5"),
        },
        labels=(Label("{topic}"),),
    )
    defers_done: ClassVar[bool] = True

    topic: Text = text_field("", title="Topic", description="Leave empty to use msg.topic.")
    qos: Text = text_field("", title="QoS", description="0, 1 or 2. Leave empty to use msg.qos.")
    retain: Text = text_field("", title="Retain", description="true or false.")
    respTopic: Text = text_field("", title="Response topic (MQTT 5)")  # noqa: N815 - Node-RED's
    contentType: Text = text_field("", title="Content type (MQTT 5)")  # noqa: N815 - Node-RED's
    userProps: Text = text_field("", title="User properties (MQTT 5)")  # noqa: N815 - Node-RED's
    correl: Text = text_field("", title="Correlation data (MQTT 5)")
    expiry: Text = text_field("", title="Expiry (seconds, MQTT 5)")
    broker: Text = config_field("mqtt-broker", title="Broker", required=True)

    def start(self, ctx: Context) -> Receive | None:
        config = ctx.config_node(self.broker)
        if config is None:
            ctx.error("missing broker configuration")
            return None
        broker: Broker = config.connection
        broker.register(ctx)
        recorder = recorder_of(ctx)
        server = address(config.model_dump(by_alias=True) | {"broker": as_typed(config.broker)})
        location = f"{server.rstrip('/')}/{as_typed(self.topic)}"

        def receive(msg: Message) -> None:
            if truthy(msg.get("action")):
                act(ctx, broker, msg, ("connect", "disconnect"))
            else:
                if recorder:
                    recorder.sent(location)
                self._publish(ctx, broker, msg)

        return receive

    def _publish(self, ctx: Context, broker: Broker, msg: Message) -> None:
        if broker.is_connected and "payload" in msg:
            msg["payload"] = as_sent(msg["payload"])
        message = self._message(broker, msg)
        if "payload" not in msg:
            ctx.done(msg)
            return
        if message is None:
            ctx.log("Invalid topic specified", level="warn", msg=msg)
            return

        release = platform(ctx).hold(msg) if message.qos else None
        wait = None if broker.is_connected or broker.can_connect else _keep_running(ctx)

        def done(error: BaseException | None) -> None:
            if wait is not None:
                wait.cancel()
                if error is None and not broker.is_connected:
                    ctx.log(_DROPPED, level="warn", msg=msg)
            if release is not None:
                deliveries = platform(ctx).deliveries
                if error is not None and deliveries and deliveries.is_stopping(ctx.id):
                    return  # it stays pending, and is published after the restart
                release()
            if error is None:
                ctx.done(msg)
            else:
                ctx.error(error, msg)

        broker.publish(message, done)

    def _message(self, broker: Broker, msg: Message) -> MqttMessage | None:
        """Fill in the message and return the MQTT message, or None if the topic is invalid."""
        if self.topic:
            msg["topic"] = self.topic
        requested = self.qos or msg.get("qos") or 0
        qos = _QOS.get(requested) if type(requested) in (str, int) else None
        if qos is None:
            number = parse_float(requested)
            qos = int(number) if 0 <= number < 3 else 0
        msg["qos"] = qos
        retain = self.retain or msg.get("retain", False)
        msg["retain"] = retain is True or retain == "true"
        properties: dict[str, Any] = {}
        if broker.version == 5:
            for own, name in _OWN.items():
                if getattr(self, own):
                    msg[name] = getattr(self, own)
            pairs = user_properties(self.userProps)
            if pairs:
                msg["userProperties"] = pairs
            elif not isinstance(msg.get("userProperties"), dict):
                msg.pop("userProperties", None)
            properties = properties_of(msg)
            max_alias = broker.properties.get("topicAliasMaximum", 0)
            put_number(properties, "topicAlias", msg.get("topicAlias"), 1, max_alias)
            if not msg.get("topic") and properties.get("responseTopic"):
                msg["topic"] = msg.pop("responseTopic")
        topic = msg.get("topic", UNDEFINED)
        if not can_publish(topic):
            return None
        return MqttMessage(
            topic, to_payload(msg.get("payload")), msg["qos"], msg["retain"], properties
        )
