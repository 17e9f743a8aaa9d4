"""Live frames: the changes in a run since the previous frame, for display on a canvas.

A frame is a JSON object ``{"kind": "live", "nodes": {ID: {...}}, "events": [...]}``. It lists only
the nodes whose counters or status changed, and its cost is proportional to those
(`CounterTracker`). About once a second it also has ``"metrics": {ID: {...}}`` (`NodeMetrics`) for
the nodes whose metrics changed. A large value is sent as a `preview` with a ``ref`` number, by
which the client requests the rest (`ValueCache`). ``"engines": {TAB: {"engine", "reason"}}``
replaces the previous `Run.engines`. A run in a kernel adds its ``verdict`` when that changes.

The kernel's widget and the server's WebSocket send the same frames, at most `FRAMES_PER_SECOND`.
"""

from collections import deque
from collections.abc import Callable, Iterable, Set
from operator import itemgetter
from typing import Any

from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.measurement.counters import NodeCounters
from vgd_kernel.engine.run import Run
from vgd_kernel.toolkit.llm.streaming import piece_of
from vgd_kernel.toolkit.runtime.items import ItemStates
from vgd_kernel.toolkit.telemetry.events import (
    BreakpointHit,
    DebugMessage,
    Event,
    LogRecord,
    StatusChanged,
    shown_status,
)
from vgd_kernel.toolkit.values.preview import preview

FRAMES_PER_SECOND = 20
"""Fast enough to look smooth, while limiting the browser's work."""

MAX_EVENTS = 100
"""Debug messages per frame; older ones are omitted and counted in ``dropped``."""

MAX_LOGS = 100
"""Other events in one frame: a flood of messages must not hide an error."""

FEW_EVENTS = 10
"""With more events than this in a frame, previews are shortened to keep the frame small."""


class LiveFrames:
    """Collects a run's events and builds frames. Use it only on the run's loop."""

    def __init__(
        self, run: Run, values: ValueCache, more: Callable[[bool], dict[str, Any]] | None = None
    ) -> None:
        """Observe a run until `close`.

        ``more`` returns additional frame fields: the changed ones, or all if it is passed True.
        """
        self._more = more or (lambda whole: {})
        self._run = run
        self._values = values
        self._messages: deque[tuple[int, Event]] = deque(maxlen=MAX_EVENTS)
        self._logs: deque[tuple[int, Event]] = deque(maxlen=MAX_LOGS)
        self._arrived = 0
        self._tally = run.tally()
        self._status_changed: dict[str, None] = {}
        self._frames = 0
        self._engines: dict[str, dict[str, str]] = {}
        self._active: set[str] = set()
        self._forget = run.observe(self._observe)

    def replay(self, events: Iterable[Event]) -> None:
        """Add the run's earlier debug messages and log records to the next frame."""
        for event in events:
            if isinstance(event, DebugMessage | LogRecord):
                self._observe(event)

    def _observe(self, event: Event) -> None:
        if isinstance(event, StatusChanged):
            self._status_changed[event.node] = None
            return
        events = self._messages if isinstance(event, DebugMessage) else self._logs
        events.append((self._arrived, event))
        self._arrived += 1

    def next_frame(self, *, whole: bool = False) -> dict[str, Any] | None:
        """Return the changes since the last call, or None; ``whole`` includes every node."""
        changed = self._tally.poll()
        counters, statuses = self._tally.counts, self._run.statuses()
        changed.update(counters if whole else (id for id in self._status_changed if id in counters))
        self._status_changed.clear()
        events, dropped = self._next_events()
        metrics = self._next_metrics(changed, whole=whole)
        more = self._more(whole)
        chosen = self._run.engines() | self._run.function_engines()
        engines = {id: each._asdict() for id, each in chosen.items()}
        if engines != self._engines or (whole and engines):
            self._engines, more = engines, {**more, "engines": engines}
        if not (changed or events or metrics or more or whole):
            return None
        nodes = {id: _node(counters[id], statuses.get(id)) for id in changed}
        frame: dict[str, Any] = {"kind": "live", "nodes": nodes, "events": events, **more}
        if dropped:
            frame["dropped"] = dropped
        if metrics:
            frame["metrics"] = metrics
        return frame

    def _next_events(self) -> tuple[list[dict[str, Any]], int]:
        """Return the events since the last call, and the number that were omitted."""
        events = [event for _, event in sorted((*self._messages, *self._logs), key=itemgetter(0))]
        dropped = self._arrived - len(events)
        self._messages.clear()
        self._logs.clear()
        self._arrived = 0
        most = 200 if len(events) <= FEW_EVENTS else 40
        return [self._record(event, most) for event in events], dropped

    def _record(self, event: Event, most: int) -> dict[str, Any]:
        if isinstance(event, DebugMessage):
            piece = piece_of(event.msg)
            return {
                **({"piece": {"id": piece.id, "kind": piece.kind}} if piece else {}),
                "kind": "debug",
                "node": event.node,
                "name": event.name,
                "property": event.property,
                "value": preview(event.value, most=most),
                "msgid": str(event.msg.get("_msgid", "")),
                "topic": str(event.msg.get("topic") or "")[:80],
                "ref": self._values.keep({"value": event.value, "msg": event.msg}),
                "time": event.time_s,
            }
        if isinstance(event, BreakpointHit):
            shown = preview(event.msg, most=most)
            return {**event.to_json(), "msg": shown, "ref": self._values.keep({"msg": event.msg})}
        if isinstance(event, LogRecord) and event.value is not None:
            ref = self._values.keep({"value": event.value})
            return {**event.to_json(), "value": preview(event.value, most=most), "ref": ref}
        return event.to_json()

    def _next_metrics(self, changed: Set[str], *, whole: bool) -> dict[str, Any]:
        """Return the metrics of active nodes, and once more after they become inactive."""
        self._active.update(changed)
        self._frames += 1
        if not whole and self._frames % FRAMES_PER_SECOND:
            return {}
        counters = self._tally.counts
        metrics = self._run.metrics(self._active & counters.keys(), counters)
        self._active = {
            id for id, node in metrics.items() if node.rate or any(p.rate for p in node.ports)
        }
        return {id: node.to_json() for id, node in metrics.items()}

    def close(self) -> None:
        self._forget()
        self._tally.close()


def _node(counters: NodeCounters, status: StatusChanged | None) -> dict[str, Any]:
    shown: dict[str, Any] | None = None
    if status is not None and (status.fill or status.shape or status.text):
        shown = {"fill": status.fill, "shape": status.shape, "text": shown_status(status.text)}
        if isinstance(duration_s := status.details.get("duration_s"), float):
            shown["duration_s"] = duration_s
        if isinstance(items := status.details.get("items"), ItemStates):
            shown["items"] = dict(items)
        highlight = status.details.get("highlight")
        if isinstance(highlight, str) and highlight in shown["text"]:  # which may be redacted
            shown["highlight"] = highlight
    return {
        "received": counters.received,
        "sent": list(counters.sent),
        "errors": counters.errors,
        "status": shown,
    }
