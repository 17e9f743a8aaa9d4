"""``/comms``: the WebSocket that sends events to editors: ``[{"topic": …, "data": …}, …]``.

Every client gets every topic. *Retained* messages, such as node statuses, are resent to a client
when it subscribes. Messages are batched into arrays of at most `BATCH`. Source: Node-RED,
``editor-api/lib/editor/comms.js`` and ``runtime/lib/api/comms.js``.
"""

import asyncio
import re
from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.nodered.admin.access import Access, UnauthorizedError
from vgd_kernel.features.nodered.runtime import Runtime
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.services.json_text import read_json, write_json
from vgd_kernel.toolkit.js.debug_encoding import encode
from vgd_kernel.toolkit.net.http import MessageSocket
from vgd_kernel.toolkit.telemetry.events import DebugMessage, Event, LogRecord, StatusChanged

BATCH = 50

PAUSE_S = 0.05
"""The batching delay, as in Node-RED."""

HEARTBEAT_S = 15.0

MAX_QUEUED = 10_000
"""The queue limit per client; beyond it, the oldest messages are dropped."""

_LEVELS = {"error": 20, "warn": 30}
_SPECIAL = re.compile(r"([\[\]?()\\$^*.|])")


class Comms:
    """All open WebSockets of the admin API."""

    def __init__(self, runtime: Runtime, access: Access) -> None:
        self._runtime = runtime
        self._access = access
        self._retained: dict[str, Any] = {}
        self._clients: set[_Client] = set()
        runtime.events.observe(self._observe, debug=lambda: bool(self._clients))
        runtime.events.observe_notices(self._notice)

    async def serve(self, socket: MessageSocket) -> None:
        client = _Client(socket)
        if not self._access.is_guarded:
            self._clients.add(client)
            self._sync_debug_interest()
        try:
            async for text in socket:
                if not await self._handle(client, text):
                    break
        finally:
            self._clients.discard(client)
            self._sync_debug_interest()
            client.close()

    def _sync_debug_interest(self) -> None:
        if self._runtime.pool is not None:
            self._runtime.pool.set_debug_wanted(self._runtime.events.wants_debug)

    def publish(self, topic: str, data: Any, *, retain: bool = False) -> None:
        if retain:
            self._retained[topic] = data
        else:
            self._retained.pop(topic, None)
        for client in self._clients:
            client.send(topic, data)

    async def _handle(self, client: _Client, text: str | bytes) -> bool:
        """Handle a client's message; return False to close the connection."""
        try:
            message = read_json(text.encode() if isinstance(text, str) else text, "the message")
        except FlowSyntaxError:
            return True
        if not isinstance(message, dict):
            return True
        token = message.get("auth")
        if token or client not in self._clients:
            if not await self._admit(client, token):
                client.answer({"auth": "fail"})
                return False
            if token:
                client.answer({"auth": "ok"})
        topic = message.get("subscribe")
        if isinstance(topic, str):
            pattern = _pattern(topic)
            for name, data in self._retained.items():
                if pattern.fullmatch(name):
                    client.send(name, data)
        return True

    async def _admit(self, client: _Client, token: Any) -> bool:
        try:
            await self._access.authorize(str(token) if token else None, "status.read")
        except UnauthorizedError:
            return False
        self._clients.add(client)
        self._sync_debug_interest()
        return True

    def _observe(self, event: Event) -> None:
        if isinstance(event, StatusChanged):
            self._status(event)
        elif not self._clients:
            return
        elif isinstance(event, DebugMessage):
            self.publish("debug", self._debug(event))
        elif isinstance(event, LogRecord) and event.level in _LEVELS:
            self.publish("debug", self._log(event))

    def _notice(self, id: str, payload: Mapping[str, Any]) -> None:
        self.publish(f"notification/{id}", payload, retain=True)
        if payload.get("state") == "stop":
            for topic in [name for name in self._retained if name.startswith("status/")]:
                self.publish(topic, {})

    def _status(self, event: StatusChanged) -> None:
        topic = f"status/{event.node}"
        if not (event.fill or event.shape or event.text):
            if topic in self._retained:
                self.publish(topic, {})
            return
        named = {"text": event.text, "fill": event.fill, "shape": event.shape}
        self.publish(topic, {key: value for key, value in named.items() if value}, retain=True)

    def _debug(self, event: DebugMessage) -> dict[str, Any]:
        shown: dict[str, Any] = {"id": event.node, **self._place(event.node), "name": event.name}
        topic = event.msg.get("topic", UNDEFINED)
        if topic is not UNDEFINED:
            shown["topic"] = topic if isinstance(topic, str) else encode(topic)["msg"]
        if event.property != "msg":
            shown["property"] = event.property
        return {**shown, **encode(event.value)}

    def _log(self, event: LogRecord) -> dict[str, Any]:
        run = self._runtime.run
        plan = run.plan_of(event.node) if run is not None else None
        shown: dict[str, Any] = {"level": _LEVELS[event.level]}
        if plan is not None:
            shown.update(id=event.node, type=plan.type, **self._place(event.node))
            if plan.name:
                shown["name"] = plan.name
        value = event.text if event.value is None else event.value
        return {**shown, "timestamp": int(event.time_s * 1000), **encode(value)}

    def _place(self, id: str) -> dict[str, Any]:
        """Return the tab or subflow instance that contains a node, and its path."""
        run = self._runtime.run
        plan = run.plan_of(id) if run is not None else None
        if run is None or plan is None:
            return {}
        here, path = plan.container, [plan.container]
        place: dict[str, Any] = {"z": here}
        while (around := run.plan_of(path[0])) is not None:
            path.insert(0, around.container)
        if len(path) > 1:
            place["_alias"] = id.removeprefix(f"{here}-")
        return {**place, "path": "/".join(path) or "global"}


class _Client:
    def __init__(self, socket: MessageSocket) -> None:
        self._socket = socket
        self._loop = asyncio.get_running_loop()
        self._waiting: list[dict[str, Any]] = []
        self._timer: asyncio.TimerHandle | None = None
        self._heartbeat = self._loop.call_later(HEARTBEAT_S, self._beat)

    def send(self, topic: str, data: Any) -> None:
        if len(self._waiting) >= MAX_QUEUED:
            del self._waiting[0]
        self._waiting.append({"topic": topic, "data": data})
        if self._timer is None:
            self._timer = self._loop.call_later(PAUSE_S, self._flush)

    def answer(self, data: dict[str, Any]) -> None:
        self._socket.send(write_json(data).decode())

    def _flush(self) -> None:
        self._timer = None
        batch, self._waiting = self._waiting[:BATCH], self._waiting[BATCH:]
        self._socket.send(write_json(batch).decode())
        if self._waiting:
            self._timer = self._loop.call_later(PAUSE_S, self._flush)

    def _beat(self) -> None:
        self.send("hb", int(self._loop.time() * 1000))
        self._heartbeat = self._loop.call_later(HEARTBEAT_S, self._beat)

    def close(self) -> None:
        self._heartbeat.cancel()
        if self._timer is not None:
            self._timer.cancel()


def _pattern(topic: str) -> re.Pattern[str]:
    """Compile a subscription, in which ``+`` matches one level and ``/#`` all below."""
    text = _SPECIAL.sub(r"\\\1", topic).replace("+", "[^/]+")
    if text.endswith("/#"):
        text = text[:-2] + "(/.*)?"
    return re.compile(text, re.DOTALL)
