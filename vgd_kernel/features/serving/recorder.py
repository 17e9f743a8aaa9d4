"""Keeps the model versions of a server's deployments: their `records`, and what their workers run.

A remote worker gets the recorded versions with its order, and a new order when the record is
renewed. A worker that shares the registry follows that instead, unless it finds a *hold* there.
The server sets holds during a rollout and after a rollback, which restarts no node.

``vgd model use`` only changes the registry, which several servers may share and which works without
any. Each server polls it for the time of the last choice.
"""

import asyncio
import hashlib
import logging
import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace

import msgspec

from vgd_kernel.features.deployments.control.placement_events import Resend, StartOn
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.replicas import Copy, deployment_of
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.features.serving import records
from vgd_kernel.features.serving.records import (
    Record,
    RecordedModel,
    model_of,
    parse_record,
    stored_record,
)
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.shipping import (
    Shipment,
    send_files,
    shares_registry,
    shipment_of,
    with_shipment,
)
from vgd_kernel.features.serving.usage import DeploymentUsage, NodeModel, ReplicaModels
from vgd_kernel.features.serving.versions import Traffic
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.flow import Entry
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import every

POLL_EVERY_S = 0.5

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class _Tracked:
    """A deployment that uses models.

    Attributes:
        newest: The number of its newest revision.
        records: The records of that revision, and of the base of a rollout in progress.
        pinned: The versions that the nodes of those revisions name, even without a record.
        ordered: The last order of each replica, by ID.
        running: The last order that each replica has confirmed.
    """

    newest: int = 0
    records: dict[int, Record] = field(default_factory=dict)
    pinned: list[tuple[str, int]] = field(default_factory=list)
    ordered: dict[str, ReplicaModels] = field(default_factory=dict)
    running: dict[str, ReplicaModels] = field(default_factory=dict)

    @property
    def record(self) -> Record:
        return self.records.get(self.newest, {})


class Recorder:
    """Implements `vgd_kernel.features.deployments.model_records.ModelRecorder`."""

    def __init__(self, registry: Registry, deployments: Deployments, store: Store) -> None:
        self._registry = registry
        self._deployments = deployments
        self._table = store[DeploymentTable]
        self._server = str(store.folder)
        self._tracked: dict[str, _Tracked] = {}
        self._published: tuple[list[DeploymentUsage], dict[str, Traffic]] | None = None
        self._publishing = asyncio.Lock()
        self._problem = ""

    # -- records -------------------------------------------------------------------------------

    async def record(self, draft: Revision) -> tuple[Revision, list[str]]:
        name = draft.deployment
        await self._follow_choices(name)  # the base of a rollout must not depend on the polling
        tracked = self._tracked.get(name, _Tracked())
        active = await asyncio.to_thread(self._active, draft.flow)
        if promoted := parse_record(draft.models):
            active = {
                model: msgspec.structs.replace(promoted.get(model, each), chosen_s=each.chosen_s)
                for model, each in active.items()
            }
        new = {
            model: records.succeeding(tracked.record.get(model), each, tracked.newest + 1)
            for model, each in active.items()
        }
        warnings = list(records.rejection_warnings(tracked.record, new))
        return replace(draft, models=stored_record(new)), warnings

    def has_same_models(self, one: Revision, other: Revision) -> bool:
        both = (parse_record(revision.models) for revision in (one, other))
        first, second = ({name: each.hashes for name, each in it.items()} for it in both)
        return first == second

    def _active(self, flow: list[Entry]) -> Record:
        """Return a record of the versions that a flow would use now; reads the disk."""
        record, choices, names = {}, self._registry.choice_times(), self._registry.names()
        for name, numbers in records.models_in(flow).items():
            traffic = self._registry.traffic(name) if 0 in numbers and name in names else {}
            versions = self._registry.versions(name) if name in names else []
            hashes = {
                it.version: it.sha256 for it in versions if it.version in {*traffic, *numbers}
            }
            pinned = sorted(numbers - {0})
            record[name] = RecordedModel(traffic, pinned, hashes, choices.get(name, 0.0))
        return record

    async def check(self, revision: Revision) -> None:
        try:
            await asyncio.to_thread(self._shipments, revision, revision.flow)
        except FlowError as error:
            raise FlowError(f"Revision {revision.number} cannot be restored. {error}") from None

    async def restore(self, old: Revision, left: Revision) -> Revision:
        choices, leaving = await asyncio.to_thread(self._registry.choice_times), left.models
        record = {
            name: records.restored(model, parse_record(leaving).get(name), choices.get(name, 0.0))
            for name, model in parse_record(old.models).items()
        }
        return replace(old, models=stored_record(record))

    async def renew(self, name: str) -> list[str]:
        if not (record := self._tracked.get(name, _Tracked()).record):
            return []
        await self._follow_choices(name)
        record = self._tracked[name].record
        revision = await self._deployments.revision(name, self._tracked[name].newest)
        active = await asyncio.to_thread(self._active, revision.flow)
        # a start is no consent to a version that was rejected
        held = [each for each in record if active[each].versions & {*record[each].rejected}]
        await self._renew(name, [model for model in record if model not in held])
        return [
            f"The active version of model {model} was rolled back, so the deployment keeps "
            f"{records.describe(model, record[model].traffic)}. To install it again, deploy with "
            "--confirm rejected."
            for model in held
        ]

    async def _follow_choices(self, name: str) -> None:
        """Renew the records that ``vgd model use`` has overtaken."""
        choices = await asyncio.to_thread(self._registry.choice_times)
        for text in await self._renew(name, self._overtaken(name, choices)):
            self._deployments.journal(name).note(text, level="warn")

    def _overtaken(self, name: str, choices: Mapping[str, float]) -> list[str]:
        record = self._tracked.get(name, _Tracked()).record
        return [model for model, each in record.items() if choices.get(model, 0) > each.chosen_s]

    async def _renew(self, name: str, models: list[str]) -> list[str]:
        """Record the active versions of some models, except during a rollout; return warnings."""
        if not models or self._deployments.rollouts.in_progress(name):
            return []
        revision = await self._deployments.revision(name, self._tracked[name].newest)
        last = parse_record(revision.models)
        active = await asyncio.to_thread(self._active, revision.flow)
        new = dict(last)
        for model in models:
            renewed = records.succeeding(last[model], active[model], revision.number)
            # the nodes on shared workers keep running, and still look for this hold
            new[model] = msgspec.structs.replace(renewed, since=last[model].since)
        if new == last:
            return []
        stored = stored_record(new)
        await asyncio.to_thread(self._table.replace_models, name, revision.number, stored)
        for model in models:
            if (traffic := new[model].traffic) and traffic != last[model].traffic:
                text = f"Revision {revision.number} now uses {records.describe(model, traffic)}."
                self._deployments.journal(name).note(text)
        await self.reload(name)
        self._deployments.rollouts.show(name)
        return list(records.rejection_warnings(last, new))

    def holds(self, name: str) -> str:
        return records.describe_holds(self._tracked[name].record) if name in self._tracked else ""

    async def load(self, names: Iterable[str]) -> None:
        for name in names:
            await self._read(name)
        with suppress(PlatformError):  # `_publish` reports it
            for server, note in await asyncio.to_thread(self._registry.usage_notes):
                usage = msgspec.json.decode(note, type=DeploymentUsage)
                if server == self._server and usage.name in self._tracked:
                    self._tracked[usage.name].running = usage.replicas  # devices outlive a server
        await self._publish(os.getpid())

    async def reload(self, name: str) -> None:
        await self._read(name)
        await self._publish(os.getpid())

    async def _read(self, name: str) -> None:
        def read(base: int | None) -> list[Revision]:
            row = self._table.get(name)
            numbers = sorted({row.revision, base or row.revision}) if row else []
            return list(filter(None, (self._table.revision(name, number) for number in numbers)))

        revisions = await asyncio.to_thread(read, self._deployments.rollouts.base(name))
        nodes = [model for each in revisions for model in map(model_of, each.flow) if model]
        if not nodes:
            self._tracked.pop(name, None)
            return
        tracked = self._tracked.setdefault(name, _Tracked())
        tracked.newest = revisions[-1].number
        tracked.records = {each.number: parse_record(each.models) for each in revisions}
        tracked.pinned = [(model, version) for model, version in nodes if version]

    # -- workers -------------------------------------------------------------------------------

    async def prepare(
        self, link: Link, order: StartOn, revision: Revision, flow: list[Entry]
    ) -> list[Entry]:
        """Send a worker the models of a replica; return the entries that name them."""
        shipments = await asyncio.to_thread(self._shipments, revision, flow)
        nodes = []
        for entry in flow:
            if model := model_of(entry):
                sent = shipments.get(entry["id"]) or Shipment("", [], [])
                nodes.append(NodeModel(model[0], dict(sent.shares), bool(model[1]), sent.hold))
        is_shared = bool(nodes) and await shares_registry(self._registry, link)
        if not is_shared:
            await send_files(self._registry, link, shipments.values())
        tracked = self._tracked.get(deployment_of(order.name), _Tracked())
        if order.name not in tracked.ordered or tracked.ordered[order.name].epoch < order.epoch:
            tracked.ordered[order.name] = ReplicaModels(
                link.card.name, order.epoch, order.revision, nodes, is_shared, link.card.embedded
            )
        return [with_shipment(entry, shipments.get(entry["id"])) for entry in flow]

    def _shipments(self, revision: Revision, flow: list[Entry]) -> dict[str, Shipment]:
        """Return the shipments by node ID; a model that is not here is left to the worker."""
        record, names, shipments = parse_record(revision.models), self._registry.names(), {}
        for entry in flow:
            if (model := model_of(entry)) is None or model[0] not in names:
                continue
            name, pinned = model
            recorded = record.get(name)
            hold = self._hold(revision.deployment, name, recorded) if recorded else ""
            if shipment := shipment_of(self._registry, name, pinned, recorded, hold):
                shipments[entry["id"]] = shipment
        return shipments

    def _hold(self, deployment: str, name: str, model: RecordedModel) -> str:
        """Return the key under which a node looks for a hold in the registry."""
        key = repr((self._server, deployment, name, model.since))
        return hashlib.sha256(key.encode()).hexdigest()[:24]

    async def run(self) -> None:
        """Follow ``vgd model use`` and the replicas, until canceled."""
        await every(POLL_EVERY_S, self._poll, log_failure="Checking the models has failed")

    async def close(self) -> None:
        await self._publish(0)

    async def _poll(self) -> None:
        choices: dict[str, float] = {}
        if any(tracked.record for tracked in self._tracked.values()):
            with suppress(PlatformError):  # `_publish` reports it
                choices = await asyncio.to_thread(self._registry.choice_times)
        rollouts = self._deployments.rollouts
        for name, tracked in tuple(self._tracked.items()):
            if name not in self._tracked or (lock := rollouts.changing(name)).locked():
                continue
            async with lock:
                if len(tracked.records) > 1 and not rollouts.in_progress(name):
                    await self.reload(name)
                if self._overtaken(name, choices) and not rollouts.in_progress(name):
                    await self._follow_choices(name)
                await self._update_replicas(name, tracked)
        await self._publish(os.getpid())

    async def _update_replicas(self, name: str, tracked: _Tracked) -> None:
        """Note what the replicas run, and order again those that do not have their record."""
        controller = self._deployments.controller
        if (item := controller.machine.items.get(name)) is None:
            return
        tracked.running = {
            copy.id: models for copy in item.wanted() if (models := _running(tracked, copy))
        }
        for copy in tuple(item.wanted()):
            if _is_outdated(tracked, copy) and await self._can_ship(tracked.records[copy.runs]):
                await controller.post(Resend(copy.id)).wait()

    async def _can_ship(self, record: Record) -> bool:
        """Return whether this server has the recorded versions; otherwise workers keep theirs."""
        return await asyncio.to_thread(
            lambda: all(self._registry.has(model, each.hashes) for model, each in record.items())
        )

    # -- notes in the registry -----------------------------------------------------------------

    async def _publish(self, pid: int) -> None:
        """Write the holds and the `usage` notes, if they have changed."""
        async with self._publishing:
            root = str(self._deployments.root)
            usages = [_usage(name, root, pid, each) for name, each in self._tracked.items()]
            current = usages, dict(self._holds())
            if current == self._published:
                return
            notes = {each.name: msgspec.json.encode(each) for each in usages}
            try:
                await asyncio.to_thread(self._registry.publish, self._server, notes, current[1])
            except PlatformError as error:
                if str(error) != self._problem:
                    logger.warning("%s", error)
                self._problem = str(error)
            else:
                self._published, self._problem = current, ""

    def _holds(self) -> Iterator[tuple[str, Traffic]]:
        for deployment, tracked in self._tracked.items():
            is_in_rollout = len(tracked.records) > 1
            for number in sorted(tracked.records):
                for name, model in tracked.records[number].items():
                    if model.traffic and (is_in_rollout or model.is_held):
                        yield self._hold(deployment, name, model), model.traffic


def _running(tracked: _Tracked, copy: Copy) -> ReplicaModels | None:
    """Return the models that a replica runs, or ran when its worker was last seen."""
    if copy.phase not in ("running", "updating", "missing", "settling"):
        return None
    models, ordered = tracked.running.get(copy.id), tracked.ordered.get(copy.id)
    is_confirmed = ordered and (ordered.epoch, ordered.revision) == (copy.epoch, copy.runs)
    if is_confirmed and copy.phase == "running":
        models = ordered
    return models and msgspec.structs.replace(models, is_offline=not copy.address)


def _is_outdated(tracked: _Tracked, copy: Copy) -> bool:
    """Return whether a running replica may have other versions than its revision's record."""
    record, models = tracked.records.get(copy.runs), tracked.running.get(copy.id)
    if not record or copy.phase != "running":
        return False
    if models is None or models.revision != copy.runs:
        return True
    if copy.id not in tracked.ordered and models.epoch != copy.epoch:
        return True  # the previous server ended before it could note its last order
    return any(
        node.traffic != record[node.name].traffic and (not models.is_shared or not node.traffic)
        for node in models.nodes
        if not node.is_pinned and node.name in record
    )


def _usage(name: str, root: str, pid: int, tracked: _Tracked) -> DeploymentUsage:
    recorded: dict[str, set[int]] = {}
    for model, version in tracked.pinned:
        recorded.setdefault(model, set()).add(version)
    for record in tracked.records.values():
        for model, each in record.items():
            recorded.setdefault(model, set()).update(each.traffic)
    return DeploymentUsage(
        name,
        root,
        pid,
        {model: sorted(versions) for model, versions in recorded.items()},
        {model: each.rejected for model, each in tracked.record.items() if each.rejected},
        tracked.running,
    )
