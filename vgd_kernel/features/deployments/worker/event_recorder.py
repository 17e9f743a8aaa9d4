"""Buffers a replica's log lines and debug messages, and pushes them in numbered batches."""

import asyncio
import json
from collections import deque
from collections.abc import Callable
from typing import Any

from vgd_kernel.engine.measurement.live_frames import FRAMES_PER_SECOND
from vgd_kernel.services.typed_json import exact_parts, without_exact
from vgd_kernel.toolkit.telemetry.events import (
    DebugMessage,
    Event,
    LogRecord,
    StatusChanged,
    to_records,
)

BUFFERED_RECORDS = 2000
"""The records that a worker buffers for a disconnected server; as many as the store retains."""

PENDING_EVENTS = 500
"""The most events per batch; beyond that the oldest are dropped, with a warning."""

MAX_RECORD_BYTES = 1_000_000
"""A longer record is truncated: the journal is for reading, and data goes through nodes."""

PushRecords = Callable[[list[dict[str, Any]]], None]


class EventRecorder:
    """Collects the events of one run. Use it only on that run's loop."""

    def __init__(self, after: int = 0) -> None:
        """Record numbers start after ``after``."""
        self._pending: deque[Event] = deque(maxlen=PENDING_EVENTS)
        self._arrived = 0
        self._flush_handle: asyncio.TimerHandle | None = None
        self._records: deque[dict[str, Any]] = deque(maxlen=BUFFERED_RECORDS)
        self._seq = after
        self._followers: dict[object, PushRecords] = {}

    def follow(self, key: object, push: PushRecords, *, after: int) -> None:
        """Push the buffered records after a number, then every new batch, until `leave`."""
        self.flush()
        missed = [record for record in self._records if record["seq"] > after]
        if missed:
            push(missed)
        self._followers[key] = push

    def leave(self, key: object) -> None:
        self._followers.pop(key, None)

    def observe(self, event: Event) -> None:
        if isinstance(event, StatusChanged):
            return
        self._pending.append(event)
        self._arrived += 1
        if self._flush_handle is None:
            loop = asyncio.get_running_loop()
            self._flush_handle = loop.call_later(1 / FRAMES_PER_SECOND, self.flush)

    def flush(self) -> None:
        if self._flush_handle is not None:
            self._flush_handle.cancel()
            self._flush_handle = None
        if not self._pending:
            return
        bodies = [_cut(record) for event in self._pending for record in _records(event)]
        lost = self._arrived - len(self._pending)
        if lost:
            text = (
                f"{lost} messages arrived too fast to be recorded; the flow processed all of them"
            )
            time_s = self._pending[-1].time_s
            bodies.append(LogRecord("warn", "", text, "", time_s).to_json())
        self._pending.clear()
        self._arrived = 0
        batch = [
            {"seq": seq, "kind": body["kind"], "node": body["node"], "body": body}
            for seq, body in enumerate(bodies, start=self._seq + 1)
        ]
        self._seq += len(batch)
        self._records.extend(batch)
        for push in tuple(self._followers.values()):
            push(batch)


def _records(event: Event) -> list[dict[str, Any]]:
    """Return an event's JSON records, with a message's exact values beside their JSON form."""
    records = to_records(event, numbers="marked")  # the API turns them into null by default
    if isinstance(event, DebugMessage) and len(records) == 1:  # else it has no JSON form
        exact = exact_parts(event.msg)
        return [{**records[0], "exact": exact}] if exact else records
    return records


def _cut(body: dict[str, Any]) -> dict[str, Any]:
    """Truncate an event to fit into a record."""
    text = json.dumps(body)
    if len(text) > MAX_RECORD_BYTES and "exact" in body:
        return _cut(without_exact(body))
    if len(text) <= MAX_RECORD_BYTES:
        return body
    cut = {"type": "cut", "bytes": len(text), "start": text[:1000]}
    if body["kind"] == "debug":
        return {**body, "msg": {"payload": cut}, "value": cut}
    if body["kind"] == "display":
        return {**body, "bundle": {"text/plain": f"too large to display: {len(text)} bytes"}}
    return {**body, "text": str(body.get("text"))[:10_000]}
