"""Routes requests to a deployment's replicas and merges their replies, as if it were one run."""

import asyncio
import itertools
import logging
from collections import defaultdict
from collections.abc import Collection, Container, Mapping, Sequence
from itertools import zip_longest
from typing import Any

from vgd_kernel.features.deployments.control.catalog import Catalog
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.control.serializers import describe_deployment
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.replicas import (
    FIRST_DEVICE,
    ReplicaSet,
    is_canary,
    partition_of,
    replica_of,
)
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.message import Message

Json = dict[str, Any]

DEVICE_ANSWER_S = 3.0
"""The longest that one slow device can delay its group's status."""

logger = logging.getLogger(__name__)

_GATHERED = frozenset({"graph.threads", "person.questions"}) | {
    f"calls.{verb}" for verb in ("again", "drop", "letters", "recent")
}
"""Queries whose results are concatenated across replicas. One replica answers the others."""


class ReplicaRouter:
    """Routes messages and queries to the right replicas, and merges their live frames."""

    def __init__(self, catalog: Catalog, controller: Controller) -> None:
        self._catalog = catalog
        self._controller = controller
        self._mergers: defaultdict[str, FrameMerger] = defaultdict(FrameMerger)
        self._turn = itertools.count()

    async def send(self, name: str, node: str, msg: Message, device: str = "") -> str:
        """Send a message to a node, choosing among its replicas round-robin.

        Args:
            node: The node's ID, or its name if the deployment has a single partition.
            device: The device to send it to; if empty, all connected devices of a group.

        Returns:
            The node's ID.
        """
        running = list(self._running(name, node).items())
        devices = {c.id: c.device for c in self._controller.machine.items[name].wanted()}
        if instances := [
            (id, link) for id, link in running if devices[id] and device in ("", devices[id])
        ]:
            sent = (link.request("send", name=id, node=node, msg=msg) for id, link in instances)
            return str((await asyncio.gather(*sent))[0])
        if device:
            raise DeploymentStateError(
                f'Device "{device}" is not running this node of "{name}". See `vgd group list '
                f"{name}`."
            )
        copies = [each for each in running if not is_canary(each[0])] or running
        copy, link = copies[next(self._turn) % len(copies)]
        return str(await link.request("send", name=copy, node=node, msg=msg))

    async def ask(self, name: str, question: str, args: Mapping[str, Any]) -> Any:
        """Query a deployment. The ``node`` or ``ref`` argument selects the replica.

        A query with neither goes to all replicas, and the first one's reply is returned.
        """
        copies = self._running(name, str(args.get("node") or ""))
        if question.startswith("trace."):
            return await _ask_tracers(copies, question, dict(args))
        if self._is_single(name):
            (copy,) = copies
            return await copies[copy].request("ask", name=copy, question=question, args=dict(args))
        if question.startswith(("calls.", "graph.", "person.")):
            return await _ask_owners(copies, question, dict(args))
        if question.startswith("data."):
            return await _ask_for_data(copies, question, dict(args))
        merger = self._mergers[name]
        params = dict(args)
        if isinstance(args.get("ref"), int):
            copy, params["ref"] = merger.untagged(args["ref"])
            copies = {copy: copies[copy]} if copy in copies else copies
        answers = [
            merger.tagged(
                copy, await link.request("ask", name=copy, question=question, args=params)
            )
            for copy, link in copies.items()
        ]
        return answers[0]

    async def nodes(self, name: str) -> Json:
        """Return counters and status of every node; nothing while it does not run."""
        # the condition says that a worker is busy; its answer would wait for the call
        links = {copy: link for copy, link in self._links(name).items() if not link.is_busy}

        async def status(copy: str) -> tuple[str, Json]:
            request = links[copy].request("status", name=copy)
            if replica_of(copy) < FIRST_DEVICE:
                return copy, await request
            try:
                return copy, await asyncio.wait_for(request, DEVICE_ANSWER_S)
            except VgdError, TimeoutError:  # use its last counters
                return copy, {}

        frames = await asyncio.gather(*map(status, links))
        return dict(self.frame(name, frames).get("nodes", {})) if frames else {}

    def frame(self, name: str, frames: Sequence[tuple[str, Json]]) -> Json:
        """Merge (replica ID, live frame) pairs into one frame for the deployment."""
        if self._is_single(name):
            return frames[-1][1]
        merger = self._mergers[name]
        merger.keep(self._links(name))
        return merger.frames(frames, self._catalog.get(name).homes)

    async def watch(self, name: str, *, on: bool) -> None:
        """Turn the workers' live frames on or off."""

        async def toggle(copy: str, link: Link) -> None:
            try:
                await link.request("watch", name=copy, on=on)
            except VgdError as error:
                logger.debug("frames of %s: %s", copy, error)  # it does not run any more

        await asyncio.gather(*itertools.starmap(toggle, self._links(name).items()))

    def forget(self, name: str) -> None:
        self._mergers.pop(name, None)

    def _is_single(self, name: str) -> bool:
        parts = self._catalog.get(name).parts
        return len(parts) == 1 and parts[0].placement.replicas == 1 and not parts[0].placement.each

    def _item(self, name: str) -> ReplicaSet | None:
        return self._controller.machine.items.get(name)

    def _links(self, name: str) -> dict[str, Link]:
        """Return the running replicas with the links to their workers."""
        item, links = self._item(name), self._controller.links
        if item is None:
            return {}
        return {
            copy.id: links[copy.address]
            for copy in item.wanted()
            if copy.phase in ("running", "updating") and copy.address in links
        }

    def _running(self, name: str, node: str = "") -> dict[str, Link]:
        """Return the running replicas, limited to the partitions of ``node`` if it is given.

        Raises:
            DeploymentStateError: There is none.
        """
        spec = self._catalog.get(name)
        homes = spec.homes.get(node, ())
        copies = {
            copy: link
            for copy, link in self._links(name).items()
            if not homes or partition_of(copy) in homes
        }
        if not copies:
            status = describe_deployment(spec, self._controller.machine, {})
            why = f": {status['reason'].rstrip('.')}" if status["reason"] else ""
            raise DeploymentStateError(
                f'"{name}" is {status["state"]}{why}. Start it, or wait until it is running.'
            )
        return copies


async def _ask_tracers(copies: Mapping[str, Link], question: str, args: Json) -> list[Json]:
    """Return the spans of all replicas, each with the name of its worker."""
    return [
        {**span, "worker": link.card.name}
        for copy, link in copies.items()
        for span in await link.request("ask", name=copy, question=question, args=args)
    ]


async def _ask_owners(copies: Mapping[str, Link], question: str, args: Json) -> Any:
    """Return all replicas' lists concatenated, or the reply of the replica that owns the item."""
    rows: list[Any] = []
    refusals: list[VgdError] = []
    for copy, link in copies.items():
        try:
            answer = await link.request("ask", name=copy, question=question, args=args)
        except VgdError as error:
            refusals.append(error)
            continue
        if question not in _GATHERED:
            return answer
        rows += answer
    if refusals:  # non-owners reply "no …", so prefer the owner's error
        raise min(refusals, key=lambda error: str(error).lower().startswith("no "))
    return rows


async def _ask_for_data(copies: Mapping[str, Link], question: str, args: Json) -> Any:
    """Query a node's recent data on the replica with the newest message, or a part by ``ref``."""
    if "ref" in args:
        return await _ask_owners(copies, question, args)
    answers = {
        copy: answer
        for copy, link in copies.items()
        if (answer := await link.request("ask", name=copy, question=question, args=args))
    }
    if question != "data.node" or len(answers) < 2:
        return next(iter(answers.values()), None)

    def newest(copy: str) -> float:
        ports = (*answers[copy]["inputs"], *answers[copy]["outputs"])
        return max((each["time"] for port in ports for each in port["messages"]), default=0.0)

    copy = max(answers, key=newest)
    worker = copies[copy].card.name
    return {**answers[copy], "note": f'This is one of {len(answers)} replicas, on "{worker}".'}


MAX_REPLICAS = 1024
"""The most replicas that a ``ref`` can distinguish while remaining a JavaScript safe integer."""

_MAX_METRICS = frozenset({"p50_us", "p99_us", "max_us", "cpu_share", "time_share"})
"""Metrics that take the maximum across replicas; the others are summed."""

_PORTS = frozenset({"ports"})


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
    """Return the metrics of a node (`vgd_kernel.engine.measurement.metrics`) over its replicas."""
    if len(nodes) == 1:
        return nodes[0]
    longest = {key: max(node.get(key, 0) for node in nodes) for key in _MAX_METRICS}
    keys = {key for node in nodes for key in node} - _MAX_METRICS - _PORTS
    summed = {key: sum(node.get(key, 0) for node in nodes) for key in keys}
    ports = [
        {**port[0], **{key: sum(each[key] for each in port) for key in ("sent", "rate", "bytes")}}
        for port in zip(*(node["ports"] for node in nodes), strict=False)
    ]
    return {**summed, **longest, "ports": ports}
