"""The mqtt-broker node: the connection that mqtt nodes share."""

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Literal

from pydantic import BeforeValidator, Field, PrivateAttr

from vgd_kernel.model import Context, NodeSpec, config_field, text_field
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import Form, hint
from vgd_kernel.nodes.network._mqtt_broker import Broker, address
from vgd_kernel.nodes.network._mqtt_values import QOS_LABELS
from vgd_kernel.toolkit.js.values import truthy
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, hosts_named

_VERSION_5 = {"protocolVersion": ["5"]}

_CleanSession = Annotated[
    Literal["auto", True, False],
    BeforeValidator(lambda value: value if value == "auto" else truthy(value)),
]
"""Node-RED takes "auto" for true. See `features.deployments.mqtt_sessions` for deployments."""


def _message_form(moment: str, label: str) -> Form:
    """Return the form hints for the birth, close or will message."""
    section = f"Message {label}"
    no_yes = {"false": "no", "true": "yes"}
    return {
        f"{moment}Topic": hint("Topic", section=section),
        f"{moment}Payload": hint("Payload", section=section),
        f"{moment}Qos": hint("QoS", widget="choice", labels=QOS_LABELS, section=section),
        f"{moment}Retain": hint("Retain", widget="choice", labels=no_yes, section=section),
        f"{moment}Msg": hint("Properties", when=_VERSION_5, section=section),
    }


def _message(title: str, **kwargs: Any) -> Any:
    return Field(default_factory=dict, title=f"{title} properties (MQTT 5)", **kwargs)


class MqttBroker(NodeWithCredentials):
    """A connection to an MQTT broker, shared by **mqtt in** and **mqtt out** nodes.

    - **Server**: a hostname or IP address and a port, or a URL: `mqtt://`, `mqtts://`, `ws://`,
      `wss://`. A login in the URL (`mqtt://user:password@host`) is used if the node has none
    - **Protocol**: MQTT 3.1, 3.1.1 or 5 (stored as 3, 4 or 5)
    - **Clean session**: the broker deletes subscriptions and messages on disconnect. A persistent
      session requires a client ID, and the broker keeps both until the client reconnects. With MQTT
      5, it keeps them for **Session expiry** seconds, or indefinitely if that is empty or 0
    - **Except in a deployment** (`auto`): a deployment that subscribes has a persistent session,
      which ends when it is removed. Each replica gets its own client ID, unless you enter one. A
      run in a notebook adds a suffix to your client ID, so that it leaves that session alone
    - **Birth**, **close** and **last will**: messages sent when the connection is opened, closed or
      lost

    **In a deployment**, messages with QoS 1 and 2 are acknowledged once they are handled or stored.
    Restarts and deploys keep the subscriptions of a persistent session, except for topics that the
    flow no longer has. A message that the broker redelivers in that session has the same `_msgid`,
    provided that it has the same packet ID and the DUP flag, as MQTT requires. A message that is
    published twice counts as two messages. If the broker reuses packet IDs instead of incrementing
    them, a crash can give a message the ID of an earlier one with the same topic and payload.

    The node reconnects automatically. While it is disconnected, up to 1,000 messages with QoS 1 and
    2 are queued, and messages with QoS 0 are dropped, except during the first attempt to connect.
    The username and password are stored as credentials.

    If the broker rejects a message (because of its size, QoS or retain flag), the **mqtt out** node
    raises an error. If it rejects a subscription, the **mqtt in** node does. When a flow publishes
    faster than the broker accepts messages, its sources are paused.
    """

    spec = NodeSpec(
        type="mqtt-broker",
        category="network",
        color="#D8BFD8",
        icon="gear",
        reaches="network",
        guarded=True,
        shares="nothing",
        inputs=0,
        outputs=0,
        config=True,
        form={
            "broker": hint(),
            "port": hint(),
            "protocolVersion": hint(
                widget="choice", labels={"3": "MQTT 3.1 (older)", "4": "MQTT 3.1.1", "5": "MQTT 5"}
            ),
            "clientid": hint(),
            "keepalive": hint(),
            "cleansession": hint(
                labels={"auto": "Except in a deployment", "true": "Always", "false": "Never"}
            ),
            "autoConnect": hint("Connect automatically", "", widget="checkbox"),
            "autoUnsubscribe": hint(
                "Unsubscribe before disconnecting",
                "If this and clean session are both off, the broker also queues messages while "
                "the flow is stopped. Deployments always work this way.",
            ),
            "sessionExpiry": hint(when=_VERSION_5),
            "userProps": hint(when=_VERSION_5),
            "usetls": hint("Use TLS", section="Security"),
            "tls": hint("TLS", "", when={"usetls": [True]}, section="Security"),
            "verifyservercert": hint(widget="hidden"),
            "compatmode": hint(widget="hidden"),
            **_message_form("birth", "when connected"),
            **_message_form("close", "before disconnecting"),
            **_message_form("will", "when lost"),
        },
    )
    absent: ClassVar[Mapping[str, Any]] = {"cleansession": True}

    broker: Text = text_field("", title="Server")
    port: Text = text_field("1883", title="Port")
    tls: Text = config_field("tls-config", title="TLS configuration")
    clientid: Text = text_field("", title="Client ID", description="Leave empty to generate one.")
    auto_connect: Any = Field(default=True, title="Connect automatically", alias="autoConnect")
    usetls: Flag = Field(default=False, title="Use TLS")
    verifyservercert: Flag = Field(default=False, title="Verify the certificate (legacy)")
    compatmode: Flag = Field(default=False, title="MQTT 3.1 (legacy)")
    protocol_version: Text = text_field("4", title="Protocol", alias="protocolVersion")
    keepalive: Text = text_field("60", title="Keep alive (seconds)")
    cleansession: _CleanSession = Field(
        default="auto",
        title="Clean session",
        description=(
            "Without one, the broker retains subscriptions and messages while this client is "
            "disconnected."
        ),
        json_schema_extra={"default": True},  # the form shows this for an entry without the field
    )
    auto_unsubscribe: Flag = Field(default=True, title="Unsubscribe", alias="autoUnsubscribe")
    birth_topic: Text = text_field("", title="Birth topic", alias="birthTopic")
    birth_qos: Text = text_field("0", title="Birth QoS", alias="birthQos")
    birth_retain: Text = text_field("false", title="Birth retain", alias="birthRetain")
    birth_payload: Text = text_field("", title="Birth payload", alias="birthPayload")
    birth_message: dict[str, Any] = _message("Birth", alias="birthMsg")
    close_topic: Text = text_field("", title="Close topic", alias="closeTopic")
    close_qos: Text = text_field("0", title="Close QoS", alias="closeQos")
    close_retain: Text = text_field("false", title="Close retain", alias="closeRetain")
    close_payload: Text = text_field("", title="Close payload", alias="closePayload")
    close_message: dict[str, Any] = _message("Close", alias="closeMsg")
    will_topic: Text = text_field("", title="Last will topic", alias="willTopic")
    will_qos: Text = text_field("0", title="Last will QoS", alias="willQos")
    will_retain: Text = text_field("false", title="Last will retain", alias="willRetain")
    will_payload: Text = text_field("", title="Last will payload", alias="willPayload")
    will_message: dict[str, Any] = _message("Last will", alias="willMsg")
    user_props: Text = text_field("", title="User properties (JSON)", alias="userProps")
    session_expiry: Text = text_field(
        "",
        title="Session expiry (s)",
        alias="sessionExpiry",
        description=(
            "How long the broker retains the session. If empty or 0 and clean session is off, it "
            "never expires."
        ),
    )

    _connection: Broker | None = PrivateAttr(default=None)

    @property
    def connection(self) -> Broker:
        assert self._connection is not None, "a broker node starts before its users"
        return self._connection

    def reach(self) -> Reach:
        if "://" in self.broker:
            return Reach(hosts=hosts_named(address({"broker": self.broker})))
        return Reach(hosts=hosts_named(f"//{self.broker}:{self.port}"))

    def start(self, ctx: Context) -> None:
        """Prepare the connection; the first node that uses it connects."""
        values = self.model_dump(by_alias=True)
        if not self.cleansession and not self.clientid:
            ctx.log("No client ID set, using clean session", level="warn")
        if self.cleansession == "auto" and self.clientid and platform(ctx).is_in_notebook:
            values["clientid"] = f"{self.clientid}-{ctx.new_id()[-6:]}"
        values["username"] = self._credentials["user"]
        values["password"] = self._credentials["password"]
        self._connection = Broker(ctx, values)
