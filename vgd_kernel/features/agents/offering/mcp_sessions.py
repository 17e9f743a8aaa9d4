"""Resumable sessions for MCP versions up to 2025-11-25."""

from __future__ import annotations

import secrets
from typing import Any, NamedTuple

from mcp.server.lowlevel import Server
from mcp.server.streamable_http import EventCallback, EventMessage, EventStore
from mcp.server.streamable_http_manager import StreamableHTTPSessionManager
from mcp.types import JSONRPCMessage

MOST_SESSIONS = 1000

MOST_EVENTS = 2000
MOST_EVENT_BYTES = 32_000_000
"""Limits on replayable events across all sessions; the oldest are evicted."""

RETRY_MS = 1000


class _Event(NamedTuple):
    store: EventStore
    stream: str
    message: JSONRPCMessage | None
    size_bytes: int


class Sessions(StreamableHTTPSessionManager):
    """A session manager with a separate event store for each session.

    The SDK names a stream by the id of its request, which is the same in many sessions; with one
    store for all, a caller would be sent the answers of another.

    Attributes:
        events: By their id, oldest first.
    """

    def __init__(self, server: Server[Any]) -> None:
        super().__init__(server, retry_interval=RETRY_MS, max_sessions=MOST_SESSIONS)
        self.events: dict[str, _Event] = {}
        self._size_bytes = 0

    @property
    def event_store(self) -> EventStore | None:
        """A new store; the SDK reads this once for each session."""
        return _Store(self)

    @event_store.setter
    def event_store(self, shared: EventStore | None) -> None:
        assert shared is None, "there is no store for all"

    def add(self, event: _Event) -> str:
        """Keep an event, and return its id."""
        id = secrets.token_hex(8)
        self.events[id] = event
        self._size_bytes += event.size_bytes
        while len(self.events) > MOST_EVENTS or self._size_bytes > MOST_EVENT_BYTES:
            self._size_bytes -= self.events.pop(next(iter(self.events))).size_bytes
        return id


class _Store(EventStore):
    def __init__(self, sessions: Sessions) -> None:
        self._sessions = sessions

    async def store_event(self, stream_id: str, message: JSONRPCMessage | None) -> str:
        size_bytes = 0 if message is None else len(message.model_dump_json())
        return self._sessions.add(_Event(self, stream_id, message, size_bytes))

    async def replay_events_after(
        self, last_event_id: str, send_callback: EventCallback
    ) -> str | None:
        last = self._sessions.events.get(last_event_id)
        if last is None or last.store is not self:
            return None
        while later := self._after(last_event_id, last.stream):  # more may come while it is sent
            for id, message in later:
                await send_callback(EventMessage(message, id))
            last_event_id = later[-1][0]
        return last.stream

    def _after(self, id: str, stream: str) -> list[tuple[str, JSONRPCMessage]]:
        later = []
        for other, event in reversed(self._sessions.events.items()):
            if other == id:
                break
            if event.store is self and event.stream == stream and event.message is not None:
                later.append((other, event.message))
        return later[::-1]
