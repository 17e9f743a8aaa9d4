"""Caches the frames sent to a canvas, to replay them to views that open later."""

from collections import deque
from collections.abc import Mapping
from typing import Any

_MAX_EVENTS = 100
"""The number of events replayed to a reloaded page. The canvas itself retains 500."""


class FrameCache:
    """The accumulated run state that a new or reloaded view needs."""

    def __init__(self) -> None:
        self._state: Mapping[str, Any] | None = None
        self._nodes: dict[str, Any] = {}
        self._events: deque[Any] = deque(maxlen=_MAX_EVENTS)
        self._displays: dict[str, Mapping[str, Any]] = {}
        self._debugger: Mapping[str, Any] | None = None
        self._engines: Mapping[str, Any] = {}
        self._verdict: Mapping[str, Any] | None = None
        self._latest: dict[str, Mapping[str, Any]] = {}

    def take(self, frame: Mapping[str, Any]) -> None:
        if frame.get("kind") == "state":
            if frame.get("running") and not (self._state or {}).get("running"):
                self._nodes.clear()
                self._displays.clear()
                # a page that opens later would take the charts of earlier runs for current ones
                others = [event for event in self._events if event.get("kind") != "display"]
                self._events = deque(others, maxlen=_MAX_EVENTS)
            elif not frame.get("running"):
                self._engines, self._verdict = {}, None
            self._state = frame
        elif frame.get("kind") == "live":
            for id, node in (frame.get("nodes") or {}).items():
                self._nodes[id] = {**self._nodes.get(id, {}), **node}
            for event in frame.get("events") or ():
                self._events.append(event)
                if isinstance(event, Mapping) and event.get("kind") == "display":
                    self._displays[event["node"]] = event
            self._debugger = frame.get("debugger", self._debugger)
            self._engines = frame.get("engines", self._engines)
            self._verdict = frame.get("verdict", self._verdict)
        elif frame.get("kind") in ("kept", "code", "tables", "freshness", "proposal"):
            self._latest[frame["kind"]] = frame

    def results_frame(self, ids: Mapping[str, str]) -> dict[str, Any]:
        """Return a frame with the statuses and charts of some nodes, under their new IDs."""
        nodes = {ids[id]: node for id, node in self._nodes.items() if id in ids}
        charts = [{**chart, "node": ids[id]} for id, chart in self._displays.items() if id in ids]
        return {"kind": "live", "replay": True, "nodes": nodes, "events": charts}

    def frames(self) -> list[dict[str, Any]]:
        """Return the frames that bring a new view up to date."""
        older_charts = [each for each in self._displays.values() if each not in self._events]
        events = [*older_charts, *self._events]
        live = {"kind": "live", "replay": True, "nodes": self._nodes, "events": events}
        if self._debugger is not None:
            live["debugger"] = self._debugger
        if self._verdict is not None:
            live["verdict"] = self._verdict
        if self._engines:
            live["engines"] = self._engines
        others = [dict(frame) for frame in (*self._latest.values(), self._state) if frame]
        return [*others, live]
