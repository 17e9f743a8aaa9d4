"""One picture of a deployment that runs as several replicas: their live frames, joined.

A node that stands in several replicas has the sum of their counters and rates, and the longest of
their times. Numbers by which the rest of a large value is asked for (``ref``) count in each replica
anew, so that they are told apart here.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Mapping, Sequence
from itertools import zip_longest
from typing import Any

MAX_REPLICAS = 1024
"""The most replicas that a ``ref`` can distinguish while remaining a JavaScript safe integer."""

_MAX_METRICS = frozenset({"p50_us", "p99_us", "max_us", "cpu_share"})
"""Metrics that take the maximum across replicas; the others are summed."""

_PORTS = frozenset({"ports"})

Json = dict[str, Any]


class FrameMerger:
    """Merges the live frames of one deployment's replicas.

    A node in several replicas gets the sum of their counters and rates, and the maximum of their
    times. The ``ref`` numbers, which fetch the rest of a large value, are unique only within a
    replica, so they are tagged here.
    """

    def __init__(self) -> None:
        self._copies: list[str] = []
        self._nodes: dict[str, dict[str, Json]] = {}
        self._metrics: dict[str, dict[str, Json]] = {}
        self._engines: dict[str, dict[str, Json]] = {}

    def frame(self, copy: str, frame: Json, nodes: Collection[str]) -> Json:
        """Merge one replica's frame, and return the frame for the deployment.

        Args:
            copy: The replica's ID.
            frame: Its frame.
            nodes: The IDs of the flow's visible nodes; empty if none is hidden.
        """
        return self.frames([(copy, frame)], nodes)

    def frames(self, frames: Sequence[tuple[str, Json]], nodes: Collection[str]) -> Json:
        """Return the frames of several replicas as one, which sums up each node only once."""
        merged: Json = {}
        events = []
        for copy, frame in frames:
            merged |= (tagged := self.tagged(copy, frame))
            events += tagged.get("events", ())
            if "engines" in frame:
                self._engines[copy] = frame["engines"]
        if events:
            merged["events"] = events
        for key, of_copies, join in (
            ("nodes", self._nodes, _sum), ("metrics", self._metrics, _sum_metrics)
        ):  # fmt: skip
            if key in merged:
                for copy, frame in frames:
                    of_copies.setdefault(copy, {}).update(frame.get(key, {}))
                merged[key] = {
                    id: join([values[id] for values in of_copies.values() if id in values])
                    for id in dict.fromkeys(id for _, frame in frames for id in frame.get(key, ()))
                    if id in nodes or not nodes
                }
        if "engines" in merged:
            tabs = [tab for values in self._engines.values() for tab in values.items()]
            # a tab that is split between workers counts as Node-RED's if any part is
            merged["engines"] = dict(sorted(tabs, key=lambda tab: tab[1]["engine"] != "python"))
        return merged

    def keep(self, copies: Container[str]) -> None:
        """Forget all replicas except these."""
        for values in (self._nodes, self._metrics, self._engines):
            for gone in [copy for copy in values if copy not in copies]:
                del values[gone]

    def tagged(self, copy: str, value: Any) -> Any:
        """Return a replica's JSON data with the replica encoded in each ``ref``."""
        if copy not in self._copies:
            self._copies.append(copy)
        return _tag(value, self._copies.index(copy) % MAX_REPLICAS)

    def untagged(self, ref: int) -> tuple[str, int]:
        """Decode a tagged ``ref`` into the replica's ID and the original ``ref``."""
        number = ref % MAX_REPLICAS
        return self._copies[number] if number < len(self._copies) else "", ref // MAX_REPLICAS


def _tag(value: Any, number: int) -> Any:
    if isinstance(value, Mapping):
        return {
            key: item * MAX_REPLICAS + number
            if key == "ref" and isinstance(item, int)
            else _tag(item, number)
            for key, item in value.items()
        }
    return [_tag(item, number) for item in value] if isinstance(value, list) else value


def _sum(nodes: list[Json]) -> Json:
    """Return the counters of a node over its replicas, with the last status that one shows."""
    if len(nodes) == 1:
        return nodes[0]
    return {
        "received": sum(node["received"] for node in nodes),
        "sent": [sum(port) for port in zip_longest(*(n["sent"] for n in nodes), fillvalue=0)],
        "errors": sum(node["errors"] for node in nodes),
        "status": next((node["status"] for node in reversed(nodes) if node["status"]), None),
    }


def _sum_metrics(nodes: list[Json]) -> Json:
    """Return the metrics of a node (`vgd_kernel.engine.metrics`) over its replicas."""
    if len(nodes) == 1:
        return nodes[0]
    longest = {key: max(node[key] for node in nodes) for key in _MAX_METRICS}
    keys = {key for node in nodes for key in node} - _MAX_METRICS - _PORTS
    summed = {key: sum(node.get(key, 0) for node in nodes) for key in keys}
    ports = [
        {**port[0], **{key: sum(each[key] for each in port) for key in ("sent", "rate", "bytes")}}
        for port in zip(*(node["ports"] for node in nodes), strict=False)
    ]
    return {**summed, **longest, "ports": ports}
