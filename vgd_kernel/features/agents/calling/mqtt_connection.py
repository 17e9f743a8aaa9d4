"""The client for ``mqtt(s)://HOST/TOPIC`` addresses, built on that of *mqtt out*.

The query may say ``qos`` (1), ``retain`` and ``reply``: wait for an answer on a response topic.
MQTT 5 is tried first, then 3.1.1, which has neither trace context nor replies.
"""

import asyncio
import secrets
import ssl
from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

from vgd_kernel.features.agents.calling.payloads import decode, encode
from vgd_kernel.features.agents.calls import (
    Call,
    CallFailedError,
    ConnectionContext,
    Reply,
    Target,
    too_large,
)
from vgd_kernel.system.rpc import PendingRequests
from vgd_kernel.toolkit.net.mqtt import (
    MqttClient,
    MqttConnector,
    MqttMessage,
    MqttOptions,
    MqttSubscription,
    Version,
)
from vgd_kernel.toolkit.net.tls import relax_x509_checks

_FLAG = {"": True, "true": True, "1": True, "false": False, "0": False}
_QUERY: Mapping[str, Mapping[str, Any]] = {
    "qos": {"0": 0, "1": 1, "2": 2},
    "retain": _FLAG,
    "reply": _FLAG,
}


class _Session:
    """One connection to a broker. It does not reconnect, because the router retries.

    Implements `vgd_kernel.toolkit.net.mqtt.MqttListener`.
    """

    def __init__(self, connector: MqttConnector, options: MqttOptions) -> None:
        self.version = options.version
        self.reply_topic = f"vgd/replies/{options.client_id}"
        self.is_subscribed = False
        self.has_ended = False
        self.pending = PendingRequests()  # errors are results
        self.accepted = self.pending.add(b"")
        self.client: MqttClient = connector.connect(options, self)

    def connecting(self) -> None:
        pass

    def connected(self, properties: Mapping[str, Any]) -> None:
        self.pending.settle(b"", None)

    def disconnected(self, reason: str) -> None:
        self.has_ended = True
        text = f"The broker disconnected ({reason}) before it acknowledged the message."
        for key in self.pending:
            self.pending.settle(key, CallFailedError(text, "ECONNRESET", "unknown"))

    def failed(self, reason: str) -> None:
        self.has_ended = True
        if any(word in reason.lower() for word in ("authori", "password")):
            advice = "check the credentials in the config node."
            self.pending.settle(
                b"",
                CallFailedError(f"The broker refused the connection: {reason}; {advice}", "EAUTH"),
            )
        else:
            text = f"{reason}. Start the broker, or correct the address."
            self.pending.settle(b"", CallFailedError(text, "ECONNREFUSED", "unsent"))

    def received(self, message: MqttMessage) -> None:
        self.pending.settle(bytes(message.properties.get("correlationData") or b"?"), message)


class MqttConnection:
    """Implements `vgd_kernel.features.agents.calls.Connection`."""

    def __init__(self, target: Target, site: ConnectionContext) -> None:
        self._target = target
        self._site = site
        self._session: _Session | None = None
        self._opening = asyncio.Lock()

    async def open(self) -> None:
        """Connect, unless connected."""
        async with self._opening:
            if self._session is not None and not self._session.has_ended:
                return
            try:
                await self._connect(5)
            except CallFailedError as error:
                if error.code == "EAUTH":
                    raise
                await self._connect(4)

    async def _connect(self, version: Version) -> None:
        await self.close()
        target, login = self._target, self._target.login
        parts = urlsplit(target.address.origin)
        password = login.secret
        if login.kind == "client":
            password = (await self._site.credentials())["Authorization"].removeprefix("Bearer ")
        tls = None
        if parts.scheme == "mqtts":
            tls = (
                target.tls()
                if target.tls
                else relax_x509_checks(await asyncio.to_thread(ssl.create_default_context))
            )
        options = MqttOptions(
            host=parts.hostname or "",
            port=parts.port or 0,
            version=version,
            client_id=f"vgd{secrets.token_hex(10)}",  # 3.1.1 promises 23 characters
            user="" if login.kind == "none" else login.name or "token",
            password="" if login.kind == "none" else password,
            tls=tls,
            reconnect_s=float("inf"),
        )
        session = self._session = _Session(self._site.service(MqttConnector), options)
        try:
            await _result(session.accepted)
        except BaseException:
            session.has_ended = True
            raise

    def is_repeatable(self, call: Call) -> bool:
        """Return whether the call uses QoS 1 (at least once) and expects no reply."""
        return bool(call.notes.get("at_least_once"))

    async def call(self, call: Call) -> Reply:
        """Publish; return when the broker has the message, or with the reply."""
        session, (topic, query) = self._session, _read(call.address.url)
        if session is None or session.has_ended:
            raise CallFailedError("The broker disconnected.", "ECONNRESET", "unsent")
        qos, wants_reply = query.get("qos", 1), query.get("reply", False)
        call.notes["at_least_once"] = qos == 1 and not wants_reply
        data, content_type = encode(call.payload)
        properties: dict[str, Any] = {}
        if session.version == 5:
            properties = {"contentType": content_type, "userProperties": dict(call.trace)}
        key = call.key.encode()
        if wants_reply:
            await self._subscribe(session)
            properties |= {"responseTopic": session.reply_topic, "correlationData": key}

        def published(error: BaseException | None) -> None:
            if error is not None or not wants_reply:
                session.pending.settle(key, error and _refusal(error))

        ended = session.pending.add(key)
        message = MqttMessage(topic, data, qos, query.get("retain", False), properties)
        session.client.publish(message, published)
        reply = await _result(ended)
        if reply is None:
            return Reply(call.payload)
        if len(reply.payload) > self._target.policy.max_bytes:
            raise too_large(self._target)
        return Reply(decode(reply.payload, str(reply.properties.get("contentType", ""))))

    async def _subscribe(self, session: _Session) -> None:
        if session.version != 5:
            text = "The broker supports only MQTT 3.1.1, but replies require MQTT 5."
            raise CallFailedError(text, "EPROTO")
        async with self._opening:
            if not session.is_subscribed:
                taken = session.pending.add(b"+")
                session.client.subscribe(
                    MqttSubscription(session.reply_topic, 1),
                    lambda error: session.pending.settle(b"+", error and _refusal(error)),
                )
                await _result(taken)
                session.is_subscribed = True

    async def close(self) -> None:
        session, self._session = self._session, None
        if session is not None:
            await session.client.close()


async def _result(future: asyncio.Future[Any]) -> Any:
    result = await future
    if isinstance(result, CallFailedError):
        raise result
    return result


def _refusal(error: BaseException) -> CallFailedError:
    return CallFailedError(f"The broker rejected the request: {error}.", "EREFUSED")


def _read(url: str) -> tuple[str, dict[str, Any]]:
    """Return the topic of an address, and its query."""
    parts = urlsplit(url)
    topic, query = unquote(parts.path[1:]), {}
    if not topic or set(topic) & set("+#\0"):
        text = (
            f"Invalid topic {topic!r:.100}; expected mqtt://HOST/TOPIC without the wildcards + "
            "and #."
        )
        raise CallFailedError(text, "EADDRESS")
    for name, value in parse_qsl(parts.query, keep_blank_values=True):
        if value.lower() not in _QUERY.get(name, ()):
            text = (
                f"Invalid address option {name}={value}; expected qos=0, 1 or 2, retain or reply."
            )
            raise CallFailedError(text, "EADDRESS")
        query[name] = _QUERY[name][value.lower()]
    return topic, query
