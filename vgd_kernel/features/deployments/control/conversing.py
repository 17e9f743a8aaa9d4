"""Routes requests to a deployment's replicas and merges their replies, as if it were one run."""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.features.deployments.control.catalogue import Catalog
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.control.describing import describe_deployment
from vgd_kernel.features.deployments.control.merging import FrameMerger
from vgd_kernel.features.deployments.copies import (
    FIRST_DEVICE,
    ReplicaSet,
    is_canary,
    partition_of,
    replica_of,
)
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.link import Link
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

    def __init__(self, catalogue: Catalog, controller: Controller) -> None:
        self._catalogue = catalogue
        self._controller = controller
        self._mergers: defaultdict[str, FrameMerger] = defaultdict(FrameMerger)
        self._turn = itertools.count()

    async def send(self, name: str, node: str, msg: Message, device: str = "") -> str:
        """Send a message to a node, choosing among its replicas round-robin.

        Args:
            name: The deployment.
            node: The node's ID, or its name if the deployment has a single partition.
            msg: The message.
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

    def workers_without(self, capability: str, name: str, node: str) -> list[str]:
        """Return the names of the workers that run a node and lack a capability."""
        cards = (link.card for link in self._running(name, node).values())
        return sorted({card.name for card in cards if not card.can(capability)})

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
            except (VgdError, TimeoutError):  # use its last counters
                return copy, {}

        frames = await asyncio.gather(*map(status, links))
        return dict(self.frame(name, frames).get("nodes", {})) if frames else {}

    def frame(self, name: str, frames: Sequence[tuple[str, Json]]) -> Json:
        """Merge (replica ID, live frame) pairs into one frame for the deployment."""
        if self._is_single(name):
            return frames[-1][1]
        merger = self._mergers[name]
        merger.keep(self._links(name))
        return merger.frames(frames, self._catalogue.get(name).homes)

    async def watch(self, name: str, *, on: bool) -> None:
        """Turn the workers' live frames on or off."""

        async def toggle(copy: str, link: Link) -> None:
            try:
                await link.request("watch", name=copy, on=on)
            except VgdError as error:
                logger.debug("frames of %s: %s", copy, error)  # it does not run any more

        await asyncio.gather(*itertools.starmap(toggle, self._links(name).items()))

    def forget(self, name: str) -> None:
        """Drop the state of a removed deployment."""
        self._mergers.pop(name, None)

    def _is_single(self, name: str) -> bool:
        parts = self._catalogue.get(name).parts
        return len(parts) == 1 and parts[0].placement.replicas == 1 and not parts[0].placement.each

    def _item(self, name: str) -> ReplicaSet | None:
        return self._controller.machine.items.get(name)

    def _links(self, name: str) -> dict[str, Link]:
        """Return the running replicas with the links to their workers."""
        item, links = self._item(name), self._controller.links
        return {
            copy.id: links[copy.address]
            for copy in (item.wanted() if item is not None else ())
            if copy.phase in ("running", "updating") and copy.address in links
        }

    def _running(self, name: str, node: str = "") -> dict[str, Link]:
        """Return the running replicas, limited to the partitions of ``node`` if it is given.

        Raises:
            DeploymentStateError: There is none.
        """
        spec = self._catalogue.get(name)
        homes = spec.homes.get(node, ())
        copies = {
            copy: link
            for copy, link in self._links(name).items()
            if not homes or partition_of(copy) in homes
        }
        if not copies:
            status = describe_deployment(spec, self._controller.machine, {})
            why = f": {status['reason']}" if status["reason"] else ""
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
    """Return the data of a node in the replica that had the newest message, or a part of it."""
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
