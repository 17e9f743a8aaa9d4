"""What there is of deployments and workers, and talk with what runs."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.condition import condition_of
from vgd_kernel.features.deployments.control.catalogue import Catalogue
from vgd_kernel.features.deployments.control.cluster import Cluster
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.control.conversing import Conversations
from vgd_kernel.features.deployments.control.describing import (
    describe_deployment,
    describe_worker,
    state_frame,
)
from vgd_kernel.features.deployments.control.journals import Journal, JournalBook
from vgd_kernel.features.deployments.control.watching import Frame, Watchers
from vgd_kernel.features.deployments.errors import DeploymentStateError, UnknownDeploymentError
from vgd_kernel.features.deployments.gateway.service import Gateway
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.features.deployments.vitals import Vitals
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.store import Store

REPLAYED = 200
"""Events that somebody who begins to watch is shown; as many as one live frame holds."""

NO_LEADER = (
    "this server reaches no leader, so it cannot tell what runs now; see `vgd servers`, and "
    "`vgd worker status` on the workers"
)


class DeploymentViews:
    """The part of `Deployments` that changes no deployment."""

    cluster: Cluster
    controller: Controller
    gateway: Gateway
    remarks: dict[str, Callable[[str], Any]]
    _stopped_for: dict[str, str]
    _store: Store
    _catalogue: Catalogue
    _journals: JournalBook
    _watchers: Watchers
    _conversations: Conversations

    if TYPE_CHECKING:  # what Deployments has

        def ensure_cluster(self) -> None:
            """Begin to start the workers."""

    def all(self) -> list[dict[str, Any]]:
        """Return every deployment as JSON, by name."""
        return [self.describe(name) for name in self._catalogue]

    def is_wanted(self) -> bool:
        """Tell whether a deployment is to run."""
        return any(self._catalogue.get(name).row.desired == "running" for name in self._catalogue)

    def describe(self, name: str) -> dict[str, Any]:
        """Return one deployment as JSON.

        Raises:
            UnknownDeploymentError: There is none.
        """
        known = self._catalogue.get(name)
        controller, http = self.controller, self.gateway.describe(name)
        described = describe_deployment(known, controller.machine, controller.vitals, http.faults)
        described |= {"urls": http.urls, "url_notes": http.notes}
        if not self.controller.leading.is_held and described["desired"] == "running":
            for each in (described, *described["partitions"]):
                state = "waiting" if each["state"] == "starting" else each["state"]
                each.update(state=state, reason=NO_LEADER)
                each["condition"] = condition_of(state, NO_LEADER, ())
        if described["desired"] == "stopped" and name in self._stopped_for:
            described["reason"] = described["condition"]["reason"] = self._stopped_for[name]
        return described | {key: remark(name) for key, remark in self.remarks.items()}

    def workers(self) -> dict[str, Any]:
        """Return the workers, and what keeps more from being found, as JSON."""
        self.ensure_cluster()
        machine = self.controller.machine
        cards = sorted(machine.workers.values(), key=lambda card: card.name)
        return {
            "scheduler": self.cluster.scheduler,
            "dashboard": self.cluster.dashboard,
            "problem": self.cluster.problem,
            "refused": [
                {"name": name, "reason": each.why}
                for name, each in sorted(machine.rejected.items())
            ],
            "workers": [self._describe(card) for card in cards],
        }

    def _describe(self, card: WorkerCard) -> dict[str, Any]:
        vitals = self.controller.vitals.get(card.address, Vitals())
        return describe_worker(card, self.controller.machine, vitals)

    def homes(self, name: str) -> dict[str, list[str]]:
        """Return the partitions that each node stands in, by its id; nothing when there is one.

        Raises:
            UnknownDeploymentError: There is none.
        """
        return {node: list(parts) for node, parts in self._catalogue.get(name).homes.items()}

    async def revisions(self, name: str) -> list[Revision]:
        """Return the revisions of a deployment, oldest first."""
        self._catalogue.get(name)
        return await asyncio.to_thread(self._store.deployments.revisions, name)

    async def revision(self, name: str, number: int) -> Revision:
        """Return one revision.

        Raises:
            UnknownDeploymentError: There is no such deployment or revision.
        """
        newest = self._catalogue.get(name).row.revision
        found = await asyncio.to_thread(self._store.deployments.revision, name, number)
        if found is None:
            raise UnknownDeploymentError(
                f'"{name}" has no revision {number}; expected 1 to {newest}. List its revisions.'
            )
        return found

    async def send(self, name: str, node: str, msg: Message) -> str:
        """Hand a message to a node (id or name) of a running deployment; return the node's id.

        Raises:
            DeploymentStateError: It does not run now.
            UnknownNodeError: It has no such node.
            WorkerLostError: Its worker went away meanwhile.
        """
        if self._catalogue.get(name).homes:  # which part has it?
            node = await self.node_id(name, node)
        if msg and (outdated := self._conversations.workers_without("send-to-button", name, node)):
            revision = await self.revision(name, self._catalogue.get(name).row.revision)
            if FlowDocument(revision.flow).find(node)["type"] == "read table":
                raise DeploymentStateError(
                    f'Worker "{outdated[0]}" runs release 0.2.0, which drops messages sent to a '
                    "read table node. Upgrade the worker, or send the message to an inject node "
                    "that is wired to it."
                )
        return await self._conversations.send(name, node, msg)

    async def ask(self, name: str, question: str, args: Mapping[str, Any]) -> Any:
        """Ask the run of a deployment; see `vgd_kernel.services.inspection`.

        Raises:
            DeploymentStateError: It does not run now.
            WorkerLostError: Its worker went away meanwhile.
            VgdError: What the question raises.
        """
        return await self._conversations.ask(name, question, args)

    async def status(self, name: str) -> dict[str, Any]:
        """Return the deployment with counters and status of each node under ``nodes``."""
        described = self.describe(name)
        return {**described, "nodes": await self._conversations.nodes(name)}

    def journal(self, name: str) -> Journal:
        """Return the messages and log lines of a deployment.

        Raises:
            UnknownDeploymentError: There is none.
        """
        self._catalogue.get(name)
        journal = self._journals.get(name)
        assert journal is not None, f"{name}: a known deployment has an open journal"
        return journal

    async def node_id(self, name: str, node: str) -> str:
        """Return the id of a node that is given by id or name, in the newest revision."""
        revision = await self.revision(name, self._catalogue.get(name).row.revision)
        return str(FlowDocument(revision.flow).find(node)["id"])

    @asynccontextmanager
    async def watch(self, name: str) -> AsyncIterator[asyncio.Queue[Frame]]:
        """Give a queue of state and live frames for as long as the block runs.

        The first two are the state and, marked ``replay``, what happened last.
        """
        recent = [record.body for record in self.journal(name).recent(REPLAYED)]
        replay = {"kind": "live", "nodes": {}, "events": recent, "replay": True}
        async with self._watchers.watch(name, [state_frame(self.describe(name)), replay]) as queue:
            yield queue


__all__ = ("DeploymentViews",)
