"""Builds and sends the commands (*orders*) that start, follow or stop a replica on a worker."""

import asyncio
import contextlib
import logging
import sys
from collections.abc import Awaitable, Callable, Collection, Iterable
from functools import partial
from typing import Any, Protocol

from vgd_kernel.features.deployments.bundle_manager import BundleManager
from vgd_kernel.features.deployments.condition import faults_of
from vgd_kernel.features.deployments.control.backlogs import BacklogTracker
from vgd_kernel.features.deployments.control.journals import Journals
from vgd_kernel.features.deployments.control.placement_events import (
    Building,
    ClusterEvent,
    FollowOn,
    Prepared,
    PrepareOn,
    Refused,
    Restart,
    Started,
    StartOn,
    StopOn,
    UpdateFailed,
)
from vgd_kernel.features.deployments.control.placement_state import PlacementMachine
from vgd_kernel.features.deployments.control.wiring_publisher import WiringPublisher
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.mqtt_sessions import is_automatic, with_sessions
from vgd_kernel.features.deployments.packages import bring_packages
from vgd_kernel.features.deployments.partitions import Crossing
from vgd_kernel.features.deployments.replicas import Copy, deployment_of, machine_of, partition_of
from vgd_kernel.features.deployments.state_sync import StateWriter, split_state, to_rows
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.features.deployments.worker_requirements import with_qualified_types
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry as NodeTypes
from vgd_kernel.model.registry import has_type
from vgd_kernel.services.contexts.config import ContextSettings
from vgd_kernel.services.secrets.secret_store import require_variables
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.python.environment import BUILDING
from vgd_kernel.toolkit.runtime.context_stores import is_declared
from vgd_kernel.toolkit.security.literal_secrets import references_in

SAVE_LIMIT_S = 3.0
"""How long a stopping server waits for the state of its own workers."""

STOP_LIMIT_S = 8.0
"""How long it then waits for their flows to finish their messages (2 s) and stop (5 s)."""

FOLLOW_AGAIN_S = 2.0
"""Pause after a state that could not be written."""

_Prepared = tuple[list[Entry], tuple[Crossing, ...], dict[str, str], list[str]]

Preparer = Callable[[Link, StartOn, Revision, list[Entry]], Awaitable[list[Entry]]]
"""Sends a worker what a replica needs before it starts, and returns the entries to start."""

logger = logging.getLogger(__name__)


class ControllerApi(Protocol):
    """The part of the controller that `Orders` uses."""

    machine: PlacementMachine
    links: dict[str, Link]
    outdated: dict[str, Link]
    backlogs: BacklogTracker
    bundling: BundleManager
    give: Callable[[Iterable[Entry]], list[Entry]]
    confine: Callable[[Revision, list[Entry]], tuple[list[Entry], dict[str, Any]]]
    types_of: Callable[[Revision], NodeTypes]
    preparers: dict[str, Preparer]

    def post(self, event: ClusterEvent) -> asyncio.Event:
        """Queue an event for the machine."""


class Orders:
    """Sends each order in a separate task, and posts its outcome to the machine."""

    def __init__(
        self,
        controller: ControllerApi,
        store: Store,
        journals: Journals,
        *,
        states: StateWriter,
        wirer: WiringPublisher,
        contexts: ContextSettings,
        tasks: TaskSet,
    ) -> None:
        self._controller = controller
        self._store = store
        self._journals = journals
        self._states = states
        self._wirer = wirer
        self._contexts = contexts
        self._tasks = tasks
        self._stopping: dict[str, asyncio.Task[None]] = {}

    def send(self, order: StartOn | FollowOn | StopOn | PrepareOn) -> None:
        match order:
            case StartOn():
                self._tasks.spawn(self._start_on(order))
            case PrepareOn():
                self._tasks.spawn(self._prepare_on(order))
            case FollowOn():
                self._tasks.spawn(self._follow_on(order))
            case StopOn():
                self._stopping[order.name] = self._tasks.spawn(self._stop_on(order))

    def confirm(self, name: str, epoch: int, version: int, error: str = "") -> None:
        """Notify a replica's worker that its state is committed up to a version, or why not."""

        async def send(link: Link) -> None:
            with contextlib.suppress(VgdError):  # the replica has stopped meanwhile
                await link.request(
                    "committed", name=name, epoch=epoch, version=version, error=error
                )

        if (link := self._link_of(name, epoch)) is not None:
            self._tasks.spawn(send(link))

    def follow_again(self, name: str, epoch: int, error: str) -> None:
        """Request a replica's full state after a delay, because a write failed."""
        self.confirm(name, epoch, -1, error)

        async def follow() -> None:
            await asyncio.sleep(FOLLOW_AGAIN_S)
            if (link := self._link_of(name, epoch)) is not None:
                await self._follow_on(FollowOn(link.card.address, name, epoch))

        self._tasks.spawn(follow())

    def _link_of(self, name: str, epoch: int) -> Link | None:
        copy = self._controller.machine.copy(name)
        is_current = copy is not None and copy.epoch == epoch
        return self._controller.links.get(copy.address) if copy and is_current else None

    async def _prepare_on(self, order: PrepareOn) -> None:
        read, machine = self._store[DeploymentTable].revision, self._controller.machine
        revision = await asyncio.to_thread(read, deployment_of(order.name), order.revision)
        link, copy = self._controller.links.get(order.address), machine.copy(order.name)
        if link is not None and revision is not None and copy is not None:
            key = order.address, order.revision
            try:
                await self._supply(link, revision, order.name, lambda: copy.preparing == key)
                outcome = Prepared(order, is_built=True)
            except VgdError as error:
                outcome = Prepared(order, why=str(error))
            if not link.is_lost:
                self._controller.post(outcome)
                return
        await asyncio.sleep(FOLLOW_AGAIN_S)  # so that the machine gets `Lost` first
        self._controller.post(Prepared(order))

    async def _supply(
        self, link: Link, revision: Revision, name: str, is_wanted: Callable[[], bool]
    ) -> None:
        """Have a worker build a revision's environment for a replica, while that is wanted."""
        copy, worker = self._controller.machine.copy(name), link.card.name
        if copy is None or not revision.origin.bundle:
            return

        def note(step: str) -> None:
            if not is_wanted():
                raise FlowError("It was stopped or deployed again.")
            text = step and f"revision {revision.number} is {BUILDING} on {worker}: {step}"
            if text != copy.progress or not text:
                self._controller.post(Building(name, copy.epoch, text))

        try:
            part, _ = await asyncio.to_thread(self._wirer.partition, revision, partition_of(name))
            await self._controller.bundling.supply(link, revision.origin.bundle, part, note)
            if not copy.preparing:
                note("")
        except (VgdError, OSError) as error:
            raise FlowError(
                f"its Python environment cannot be built on {worker}. {error}"
            ) from None

    async def _start_on(self, order: StartOn) -> None:
        deployment = deployment_of(order.name)
        revision = await asyncio.to_thread(
            self._store[DeploymentTable].revision, deployment, order.revision
        )
        await self.settled(order.name)
        self._stopping.pop(order.name, None)
        state = await self._states.begin(order.name, order.epoch)
        link, journal = self._controller.links.get(order.address), self._journals.get(deployment)
        if link is None or revision is None or journal is None:
            return  # the worker is lost or the deployment removed; the machine gets an event
        try:
            flow, crossings, environment, secrets = await self._flow_or_stop(order, revision, link)
            flow, sandbox = await asyncio.to_thread(self._controller.confine, revision, flow)
            copy = self._controller.machine.copy(order.name)
            brings = bool(copy and copy.part and copy.part.placement.bring_packages)
            preparers = [
                prepare
                for type, prepare in self._controller.preparers.items()
                if any(has_type(entry, type) for entry in revision.flow)
            ]
            if copy is not None and (brings or preparers):
                if brings:
                    types = await asyncio.to_thread(self._controller.types_of, revision)
                    await bring_packages(link, flow, journal.note, types)
                for prepare in preparers:
                    flow = await prepare(link, order, revision, flow)
                if copy.epoch != order.epoch or copy.address != order.address:
                    return  # it was stopped or deployed again meanwhile
            if self._controller.machine.copy(order.name) is None:
                return  # it was removed meanwhile
            *before, rest = split_state(state)
            for part in before:
                await link.request(
                    "state", name=order.name, epoch=order.epoch, values=to_rows(part)
                )
            response = await link.request(
                "start",
                name=order.name,
                epoch=order.epoch,
                revision=order.revision,
                flow=with_qualified_types(flow),
                wiring=self._wirer.at_start(order.name, crossings),
                environment=environment,
                concealed=list(revision.devices.secrets.get(copy.device if copy else "", ())),
                secrets=secrets,
                strict=revision.strict,
                origin=revision.origin.dated(revision.created).to_json(),
                is_local=link.card.embedded,
                sandbox=sandbox,
                kind=order.kind,
                when_alone=order.when_alone,
                seen=journal.seen(order.name),
                state=to_rows(rest),
                state_interval_s=self._contexts.state_interval_s,
                stores=self._contexts.kept_stores(replicated=is_declared(revision.flow)),
            )
            if crossings:
                await self._controller.backlogs.after_start(link, self._controller.links.values())
        except VgdError as error:
            if not link.is_lost:  # otherwise the machine restarts it, as it may not be the cause
                self._controller.post(Refused(order.name, order.epoch, str(error)))
        else:
            problems = tuple(response["problems"])
            faults = faults_of(response)
            if response["refused"]:
                running, why = int(response["revision"]), str(response["refused"])
                event = UpdateFailed(order.name, order.epoch, running, why, problems, faults)
                self._controller.post(event)
            else:
                self._controller.post(Started(order.name, order.epoch, problems, faults))
            await self._restart_if_moved(order, revision)

    async def _restart_if_moved(self, order: StartOn, revision: Revision) -> None:
        """Restart a replica whose folder moved while it was starting."""
        if not revision.origin.folder:
            return
        read = self._store[DeploymentTable].revision
        now = await asyncio.to_thread(read, revision.deployment, revision.number)
        if now is not None and not now.origin.runs_like(revision.origin):
            self._controller.post(Restart(order.name))

    async def _flow_or_stop(self, order: StartOn, revision: Revision, link: Link) -> _Prepared:
        """Prepare the flow. If secrets or packages are missing, stop the old run and raise."""
        copy = self._controller.machine.copy(order.name)
        device = link.card.name if copy is not None and copy.device else ""
        try:
            await self._supply(
                link, revision, order.name, lambda: self._link_of(order.name, order.epoch) is link
            )
            return await asyncio.to_thread(self._flow, revision, order.name, device)
        except VgdError:
            if self._link_of(order.name, order.epoch) is link:
                await self._request(link, "stop", name=order.name)
            raise

    def _flow(self, revision: Revision, copy: str, device: str) -> _Prepared:
        """Return a replica's flow for its worker, all crossings, its variables and secrets."""
        entries, crossings = self._wirer.partition(revision, partition_of(copy))
        entries = with_sessions(entries, partial(self._identity, copy))
        environment, secrets = dict(revision.environment), self._store[DeploymentTable].secrets
        if device:
            environment |= secrets.resolve_variables(revision.devices.of(device))
            revision.devices.require(device, environment, entries)
        require_variables(environment)
        flow = self._controller.give(entries)
        values = filter(None, map(secrets.get, references_in(entries)))
        return flow, crossings, environment, list(values)

    def _identity(self, copy: str) -> str:
        """Return a text that no other replica of any deployment or server has. It blocks."""
        row = self._store[DeploymentTable].get(deployment_of(copy))
        return f"{self._store.cluster_id()} {row and row.created} {copy}"

    async def session_ender(
        self, name: str, shared_ids: Collection[str]
    ) -> Callable[[], Awaitable[object]]:
        """Return a function that ends a deployment's MQTT sessions once it has been removed.

        Its revisions and secrets are gone by then, so they are read now.

        Args:
            shared_ids: The client IDs of other deployments, whose sessions stay.
        """
        item = self._controller.machine.items.get(name)
        copies = [(it, it.runs or item.revision) for it in item.copies.values()] if item else []
        revisions = await asyncio.to_thread(self._with_other_brokers, name)
        endings, known = [], set[tuple[object, ...]]()
        machines = {partition_of(it.id): it.last_machine for it, _ in copies if it.part}
        for copy, last in copies:
            # a replica that was scaled away has no machine; one that remains reaches its brokers
            machine = copy.last_machine
            if not (copy.part or machine):
                machine = machines.get(partition_of(copy.id), "")
            for number in (last, *(each for each in revisions if each != last)):
                with contextlib.suppress(VgdError):  # its part or a secret is gone
                    ending = partial(self._ending, copy, number, shared_ids, known)
                    if order := await asyncio.to_thread(ending, with_typed=number == last):
                        endings.append(partial(self._end_sessions, machine, order))
        return lambda: asyncio.gather(*(end() for end in endings))

    def _with_other_brokers(self, name: str) -> list[int]:
        """Return the last revision with each set of subscribed brokers, newest first. It blocks."""
        numbers = {}
        for revision in self._store[DeploymentTable].revisions(name):
            pairs = zip(revision.flow, with_sessions(revision.flow, str), strict=True)
            if ids := frozenset(new["clientid"] for old, new in pairs if new is not old):
                numbers[ids] = revision.number
        return sorted(numbers.values(), reverse=True)

    def _ending(
        self,
        copy: Copy,
        number: int,
        shared_ids: Collection[str],
        known: set[tuple[object, ...]],
        *,
        with_typed: bool,
    ) -> dict[str, Any] | None:
        """Return the request that ends a replica's sessions, or None if it has none.

        Args:
            known: The sessions of other requests, to which these are added.
            with_typed: Include typed client IDs. Those of earlier revisions may have new users.
        """
        revision = self._store[DeploymentTable].revision(deployment_of(copy.id), number)
        entries = filter(is_automatic, revision.flow if revision else ())
        automatic = {it["id"] for it in entries if with_typed or not it.get("clientid")}
        if revision is None or not automatic:
            return None
        flow, _, environment, _ = self._flow(revision, copy.id, copy.device)
        flow, sandbox = self._controller.confine(revision, flow)
        sessions = (it for it in flow if it["id"] in automatic and not it["cleansession"])
        keyed = {(copy.id, it["clientid"], it.get("broker"), it.get("port")): it for it in sessions}
        brokers = [it for key, it in keyed.items() if key not in known and key[1] not in shared_ids]
        known.update(keyed)
        settings = [it for it in flow if it["type"] in ("tab", "global-config", "tls-config")]
        order = {
            "name": copy.id,
            "epoch": copy.epoch,
            "revision": number,
            "flow": [*settings, *brokers],
            "environment": environment,
            "origin": revision.origin.to_json(),
            "sandbox": sandbox,
        }
        return order if brokers else None

    async def _end_sessions(self, machine: str, order: dict[str, Any]) -> None:
        """Ask a worker of the replica's last machine, since others may not reach its brokers."""
        for link in self._controller.links.values():
            if machine_of(link.card) == machine:
                order = order | {"is_local": link.card.embedded}
                await self._request(link, "end_sessions", order=order)
                return
        logger.warning("The MQTT sessions of %s remain: its worker is offline", order["name"])

    async def _follow_on(self, order: FollowOn) -> None:
        journal = self._journals.get(deployment_of(order.name))
        link = self._controller.links.get(order.address)
        if journal is None or link is None:
            return
        epoch, seq = journal.seen(order.name)
        after = seq if epoch == order.epoch else 0
        version = await self._states.version(order.name, order.epoch)
        await self._request(link, "follow", name=order.name, after=after, state_version=version)

    async def _stop_on(self, order: StopOn) -> None:
        link = self._controller.links.get(order.address)
        if link is not None:
            await self._request(link, "stop", name=order.name, epoch=order.epoch)
            # its backlog precedes its successor's messages
            await self._controller.backlogs.sync(link)
        elif (link := self._controller.outdated.get(order.address)) is not None:
            # get the state that it has gathered without a server, but none of its records
            await self._request(
                link, "follow", name=order.name, after=sys.maxsize, state_version=-1
            )
            await self._request(link, "stop", name=order.name, epoch=order.epoch)

    async def _request(self, link: Link, op: str, **fields: Any) -> None:
        try:
            await link.request(op, **fields)
        except VgdError as error:
            logger.warning("%s on %s: %s", op, link.card.name, error)

    async def stop_embedded(self) -> None:
        """Stop the replicas that end with this server, while it can still store their state.

        They are saved first, in case one does not stop in time.
        """
        links = [link for link in self._controller.links.values() if link.card.embedded]
        saves = [
            self._request(link, "save", name=copy.id)
            for link in links
            for copy in self._controller.machine.copies_on(link.card.address)
        ]
        try:
            async with asyncio.timeout(SAVE_LIMIT_S):
                await asyncio.gather(*saves)
                await self._states.drain()
            async with asyncio.timeout(STOP_LIMIT_S):
                await asyncio.gather(*(self._request(link, "stop_all") for link in links))
                await self._states.drain()
        except TimeoutError:
            logger.warning("Some flows did not stop in time. Their last context changes are lost.")

    async def settled(self, name: str) -> None:
        """Wait until a replica's pending stop has finished and its last state is saved."""
        stopping = self._stopping.get(name)
        if stopping is not None:
            await asyncio.wait((stopping,))
        await self._states.drain()
