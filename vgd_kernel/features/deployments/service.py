"""The `Deployments` service, through which routes and other features manage deployments."""

import asyncio
import os
import re
import time
from collections import ChainMap
from collections.abc import (
    AsyncIterator,
    Awaitable,
    Callable,
    Collection,
    Iterable,
    Iterator,
    Mapping,
)
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.engine.execution.sandbox_guard import SandboxSite
from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.deployments.bundle_manager import BundleManager
from vgd_kernel.features.deployments.condition import condition_of
from vgd_kernel.features.deployments.consents import CONSENTS, Consent, Harm, require_consent
from vgd_kernel.features.deployments.control.autoscaling_loop import autoscale
from vgd_kernel.features.deployments.control.catalog import Catalog, check_placement
from vgd_kernel.features.deployments.control.cluster import Cluster, DaskCluster
from vgd_kernel.features.deployments.control.controller import GROUP_SHOW_S, Controller
from vgd_kernel.features.deployments.control.handover import hand_over
from vgd_kernel.features.deployments.control.journals import Journal, Journals
from vgd_kernel.features.deployments.control.placement_events import (
    Drain,
    Restart,
    Retire,
    SetDesiredState,
)
from vgd_kernel.features.deployments.control.replica_router import ReplicaRouter
from vgd_kernel.features.deployments.control.scaling import Scaler
from vgd_kernel.features.deployments.control.serializers import (
    describe_deployment,
    describe_devices,
    describe_outboxes,
    describe_outdated,
    describe_worker,
    state_frame,
    with_stopped_waves,
)
from vgd_kernel.features.deployments.control.watchers import REMOVED, Frame, Watchers
from vgd_kernel.features.deployments.device_values import Changes, DeviceValues
from vgd_kernel.features.deployments.errors import (
    DeploymentStateError,
    UnknownDeploymentError,
    UnknownWorkerError,
)
from vgd_kernel.features.deployments.gateway.service import Gateway
from vgd_kernel.features.deployments.group_status import listed, members
from vgd_kernel.features.deployments.harms import (
    discarded_work,
    rejected_revision,
    replaced_flow,
    restored_failure,
)
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.origin import Origin, stored_path
from vgd_kernel.features.deployments.planner import NO_WORKERS, WORKERS_START
from vgd_kernel.features.deployments.replicas import (
    FIRST_DEVICE,
    ReplicaSet,
    deployment_of,
    partition_of,
    replica_of,
)
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.rollouts.service import Rollouts
from vgd_kernel.features.deployments.rollouts.wave_rollout import has_group
from vgd_kernel.features.deployments.sandboxes import DeploymentSandboxes
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.deployments.vitals import Vitals
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.settings import EnvironmentSettings
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.document.expand import environment_pairs, expand
from vgd_kernel.model.document.first_steps import first_steps
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import installed
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.services.confinement.access import Access
from vgd_kernel.services.confinement.config import SandboxSettings
from vgd_kernel.services.confinement.grants import Grants, SandboxChoice
from vgd_kernel.services.contexts.config import ContextSettings
from vgd_kernel.services.moves import Move
from vgd_kernel.services.moves.notebook_nodes import retarget
from vgd_kernel.services.outboxes import Waiting
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.distribution.placement import MAX_REPLICAS, Placement
from vgd_kernel.toolkit.python.environment import declarations
from vgd_kernel.toolkit.security.hidden_values import refuse_masked_copy

NAME_RULE = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")
"""Names appear in URLs, file names and logs."""


REPLAYED = 200
"""The number of events replayed to a new watcher; as many as one live frame holds."""

NO_LEADER = (
    "this server cannot reach a leader, so the current status is unknown; see `vgd servers`, and "
    "`vgd worker status` on the workers"
)

DELIVERY_LIMIT_S = 20.0
"""How long scaling down waits for outboxes; clients wait 30 s."""


class Deployments:
    """Keeps flows running on workers. Use it only on the loop that started it.

    Attributes:
        admit: Gets a name, a replica count, and whether it starts; raises if that is not allowed.
        overviews: Returns the ``overview`` of each deployment by name, given their JSON.
        remarks: Additional keys of a deployment's JSON, each a function of its name.
        gateway: Serves the deployments' HTTP routes at one address.
        sandboxes: Their access to files and hosts.
        rollouts: Evaluates new revisions, and records their outcomes.
        models: Records the model versions of revisions.
    """

    def __init__(
        self,
        store: Store,
        settings: ClusterSettings,
        cluster: Cluster,
        *,
        journal_size: int,
        contexts: ContextSettings | None = None,
        clock: Callable[[], float] = time.time,
        root: Path | None = None,
        access: Access | None = None,
        cache: Cache | None = None,
    ) -> None:
        """Create the service without starting it.

        Args:
            settings: The worker count and timeouts.
            cluster: Provides the workers; started on first use.
            journal_size: The number of records retained per deployment.
            contexts: The flows' context stores; the defaults if None.
            clock: Returns wall-clock seconds.
            root: The server's root folder; the working directory if None.
            access: The sandbox rules; if None, no sandbox is required.
            cache: The wheel cache for workers; beside the store if None.
        """
        self._store = store
        self.root = (root or Path()).resolve()
        self.admit: Callable[[str, int, bool], None] = lambda name, copies, starts: None
        self._stopped_for: dict[str, str] = {}
        self._group_frames: dict[str, list[tuple[str, Frame]]] = {}
        self.cluster = cluster
        self._settings = settings
        self._clock = clock
        self._journals = Journals(store, size=journal_size)
        self._watchers = Watchers(self._watch_changed)
        self._catalog = Catalog(store)
        self._tasks = TaskSet("deployments")
        self._cluster_started = False
        self.controller = Controller(
            store,
            self._catalog,
            self._journals,
            silent_after_s=settings.silent_after_s,
            busy_limit_s=settings.busy_limit_s,
            own_workers=settings.workers
            if isinstance(cluster, DaskCluster) and not settings.scheduler
            else 0,
            contexts=contexts or ContextSettings(),
            on_frame=self._on_frame,
            on_show=self._show,
            on_lost=cluster.lost,
            exit_code=lambda card: cluster.exit_code(card),
            on_refused=lambda card, reason: cluster.refused(card, reason),
        )
        access = access or Access(SandboxSettings(), self.root, SandboxSite())
        self.sandboxes = DeploymentSandboxes(store, access)
        self._catalog.describe_sandbox = self.sandboxes.describe
        self._catalog.types_of = lambda revision: self.sandboxes.types_of(revision, self.root)
        self.controller.types_of = self._catalog.types_of
        self.controller.confine = self.sandboxes.for_worker
        cache = cache or Cache(store.folder / "python-cache", EnvironmentSettings())
        self.controller.bundling = BundleManager(store, cache)
        self._router = ReplicaRouter(self._catalog, self.controller)
        self.gateway = Gateway(self._catalog, self.controller, self.revision)
        self.gateway.on_change = self._post_state
        self.rollouts = Rollouts(store, self._catalog, self.controller, self._journals, clock)
        self.rollouts.arrange, self.rollouts.show = self._changed, self._post_state
        self.models = self.rollouts.models
        self.rollouts.server_faults = lambda name: self.gateway.describe(name).faults
        self.overviews: (
            Callable[[list[dict[str, Any]]], Awaitable[Mapping[str, dict[str, str]]]] | None
        ) = None
        self.remarks: dict[str, Callable[[str], Any]] = {
            "rollout": self.rollouts.rollout,
            "verdict": self.rollouts.verdict,
            "health": self.rollouts.health,
        }

    async def start(self) -> None:
        """Load the stored deployments; workers start only if one of them should run."""
        await self.rollouts.load()
        await self._catalog.load()
        specs = [self._catalog.get(name) for name in self._catalog]
        for spec in specs:
            await self._journals.open(spec.row.name)
        await self.models.load(self._store[DeploymentTable])
        count = sum(spec.row.desired == "running" for spec in specs)
        spreads = (
            count > 1 and isinstance(self.cluster, DaskCluster) and not self._settings.scheduler
        )
        await self.controller.start(
            specs, lambda: self._settings.workers if spreads and not self.cluster.problem else 0
        )
        self._tasks.spawn(self._journals.run())
        self._tasks.spawn(self.rollouts.run())
        if count:
            self.ensure_cluster()

    def ensure_cluster(self) -> None:
        """Start the cluster in the background, unless it was already started."""
        if not self._cluster_started:
            self._cluster_started = True
            self._tasks.spawn(self.cluster.run(self.controller.see))
            minimum, maximum = self._settings.workers, self._settings.most_workers
            if maximum > minimum and not self._settings.scheduler:
                self._tasks.spawn(
                    autoscale(self.cluster, self.controller, Scaler(minimum, maximum))
                )

    async def close(self) -> None:
        """Stop the embedded workers. Running deployments resume when the server restarts."""
        await self.gateway.close()
        await self._tasks.close()
        await self.rollouts.write()
        await self.controller.close()
        await self.cluster.close()
        await self._journals.write()

    def _on_frame(self, copy: str, frame: Frame) -> None:
        name = deployment_of(copy)
        if replica_of(copy) < FIRST_DEVICE:
            self._post_frames(name, [(copy, frame)])
        elif name in self._group_frames:
            self._group_frames[name].append((copy, frame))
        else:
            self._group_frames[name] = [(copy, frame)]
            self._tasks.spawn(self._post_group_frames(name))

    async def _post_group_frames(self, name: str) -> None:
        await asyncio.sleep(GROUP_SHOW_S)
        self._post_frames(name, self._group_frames.pop(name))

    def _post_frames(self, name: str, frames: list[tuple[str, Frame]]) -> None:
        if name in self._catalog:
            self._watchers.post(name, self._router.frame(name, frames))

    def _show(self, name: str) -> None:
        self.rollouts.notice(name)
        self.gateway.notice(name)
        self._post_state(name)
        if self._watchers.watched(name):
            self._watch_changed(name, True)

    def _post_state(self, name: str) -> None:
        if name in self._catalog and self._watchers.watched(name):
            self._watchers.post(name, state_frame(self.describe(name)))

    def _watch_changed(self, name: str, on: bool) -> None:
        if name in self._catalog:
            self._tasks.spawn(self._router.watch(name, on=on))

    # -- changes -------------------------------------------------------------------------------

    async def put(
        self,
        name: str,
        flow: list[Entry],
        *,
        placement: Placement | None = None,
        environment: Mapping[str, str] | None = None,
        owner: str = "",
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: RolloutPlan | None = None,
        facts: Mapping[str, Any] | None = None,
        origin: Origin | None = None,
        sandbox: bool | None = None,
        grants: Grants | None = None,
        is_guest: bool | None = None,
        public: bool | None = None,
        is_stored: bool = False,
        device_environment: Changes | None = None,
        device_secrets: Changes | None = None,
        models: Mapping[str, Any] | None = None,
        confirm: Collection[Consent] = CONSENTS,
    ) -> dict[str, Any]:
        """Deploy a flow as a new revision, and start it.

        A running replica applies the revision in place if its worker still fits and the environment
        is the same; unchanged nodes keep running.

        Args:
            placement: The flow's requirements, which its tabs, groups and nodes refine; unchanged
                if None.
            environment: The nodes' environment variables; unchanged if None.
            strict: Do not start a flow with any problem; the current revision then keeps running.
            kind: Which running nodes restart.
            rollout: The rollout plan; if None, waves on a group of devices, otherwise ``at-once``.
            facts: Additional fields of the revision's ``Outcome``.
            origin: Its source file and folder, from `origin_of`; unchanged if None.
            sandbox: Whether it runs in a sandbox; unchanged if None.
            grants: Its additional access, replacing earlier grants.
            is_guest: The user is a guest, who cannot choose a sandboxed flow's folder; taken from
                the origin if None.
            public: Its webhooks may be open to the network without a password; unchanged if None.
            is_stored: It restores a stored revision, whose webhooks keep answering as they did.
            device_environment: Changes to per-device variables.
            device_secrets: Changes to per-device secrets.
            models: The record of another revision's model versions; the active ones if None.
            confirm: The harms that are accepted.

        Returns:
            The deployment as JSON, with ``folder_note`` if this revision changes its folder, and
            ``warnings`` if it shares an MQTT client ID, overrides a variable, lacks a secret, has
            a step that nothing starts, or does a harm that was confirmed.

        Raises:
            ConsentError: It would do a harm that is not confirmed.
            DeploymentStateError: A rollout is in progress.
            FlowError: The name, the flow or a placement in it is invalid.
        """
        if not NAME_RULE.fullmatch(name):
            raise FlowError(
                f"Invalid deployment name {name!r}. Use 1 to 63 letters, digits, dots, hyphens or "
                "underscores, starting with a letter or digit."
            )
        table = self._store[DeploymentTable]
        entries = await asyncio.to_thread(table.extract_secrets, name, FlowDocument(flow).entries())
        async with self.rollouts.changing(name), self.gateway.admitting(name) as admit_routes:
            self.rollouts.refuse_during(name)
            note, devices = "", DeviceValues()
            last, bundle = None, origin.bundle if origin else ""  # a promotion keeps its own
            choice = await self.sandbox_choice(name, sandbox, grants, is_guest=bool(is_guest))
            if is_guest and (choice.enabled or self.sandboxes.access.is_required("deployments")):
                origin = None
            if name in self._catalog:
                last = await self.revision(name, self._catalog.get(name).row.revision)
                refuse_masked_copy(entries, last.flow)
                placement = last.placement if placement is None else placement
                environment = last.environment if environment is None else environment
                origin = last.origin if origin is None else origin.after(last.origin)
                note = _folder_note(self.root, last.origin, origin)
                devices = last.devices
            if is_guest is not None:
                origin = replace(origin or Origin(), by_guest=is_guest)
            if public is None:
                public = last is not None and last.origin.is_public
            draft = Revision(
                name, 0, entries, placement or Placement(), environment or {}, owner, 0.0, strict,
                replace(origin or Origin(), deployed_s=0.0, bundle=bundle, is_public=public),
                devices.changed(device_environment, device_secrets), models or {},
            )  # fmt: skip
            named = {**(device_environment or {}), **(device_secrets or {})}
            if named and not await asyncio.to_thread(has_group, draft):
                raise FlowError(_no_group(name))
            self.admit(name, await self._check_placement(draft), True)
            await admit_routes(draft)
            if not (public or is_stored):
                await self.gateway.refuse_open_webhooks(draft)
            if declarations(entries):
                draft = await self._with_bundle(draft, last, choice)
            harms: list[Harm] = []
            if recorder := self.models.recorder_for(entries):
                draft, rejections = await recorder.record(draft)
                harms = [Harm("rejected", text) for text in rejections]
            if last is not None:
                harms += await self._harms(last, draft, kind)
            require_consent([*harms, *await self.rollouts.harms(draft, rollout)], confirm)
            more = [harm.text for harm in harms]  # a rollout has its own note
            before = await asyncio.to_thread(self.sandboxes.choice, name)
            # first, so that no crash leaves a revision without its sandbox
            is_changed = await asyncio.to_thread(self.sandboxes.choose, name, choice)
            try:
                may_take_all = "all-messages" in confirm
                await self.rollouts.add(draft, rollout, may_take_all=may_take_all, **(facts or {}))
            except VgdError:
                await asyncio.to_thread(self.sandboxes.choose, name, before)
                raise
            # beside a canary, the old revision only gets the nodes that divide the messages
            changed = await self._changed(name, "nodes" if name in self._catalog.splits else kind)
            if is_changed and (name in self._catalog.splits or name in self._catalog.stagings):
                await self._restart(name)
            more += await asyncio.to_thread(_unstarted_steps, entries)
            more += map(str, await asyncio.to_thread(table.secrets.missing, entries))
            asked, runs = draft.placement.replicas, changed["placement"].get("replicas", 1)
            if last and asked not in (last.placement.replicas, runs):
                more += [f"The replica count stays {runs}, as it was scaled. Change it with scale."]
            changed = self._with_warnings(name, changed, *self._value_warnings(draft, named), *more)
            if note:
                self.journal(name).note(note, level="warn")
                return {**changed, "folder_note": note}
            return changed

    async def _harms(self, last: Revision, draft: Revision, kind: DeployKind) -> list[Harm]:
        table, outcomes = self._store[DeploymentTable], self.rollouts.outcomes(draft.deployment)
        recorder = self.models.recorder_for(draft.flow)
        return [
            *await asyncio.to_thread(replaced_flow, self.root, last.origin, draft.origin),
            *await asyncio.to_thread(rejected_revision, table, outcomes, draft, recorder),
            *await self._discarded(last, draft, kind),
        ]

    async def _discarded(self, last: Revision, new: Revision, kind: DeployKind) -> list[Harm]:
        return await discarded_work(self.controller, self._store[StateTable], last, new, kind)

    async def _with_bundle(
        self, draft: Revision, last: Revision | None, choice: SandboxChoice
    ) -> Revision:
        """Return a revision with its packages locked and its files stored."""
        bundling, origin, lock = self.controller.bundling, draft.origin, None
        if not origin.bundle:
            consents = draft.placement.bring_packages
            lock = await bundling.lock(
                draft.flow, last, has_consent=consents, is_guest=origin.by_guest
            )
        subject = replace(await asyncio.to_thread(self.sandboxes.subject, draft), choice=choice)
        digest = await asyncio.to_thread(
            bundling.keep, draft, lock, self.sandboxes.access.guard(subject)
        )
        return replace(draft, origin=replace(origin, bundle=digest))

    def _value_warnings(self, revision: Revision, devices: Iterable[str]) -> Iterator[str]:
        """Yield warnings about ineffective variables; ``devices`` are those with new values."""
        values = revision.devices
        variables = dict.fromkeys(values.variables, "") | dict(revision.environment)
        yield from overridden_variables(revision.flow, variables)
        present = members(self.controller.machine.items[revision.deployment])
        if absent := sorted(({*values.environment, *values.secrets} & {*devices}) - present.keys()):
            yield (
                f"Values were set for devices that are not in the group: {listed(absent)}. They "
                "apply when those devices join. Check the names."
            )

    def _group(self, name: str) -> ReplicaSet:
        self._catalog.get(name)
        item = self.controller.machine.items.get(name)
        if item is None or not item.group_parts:
            raise FlowError(_no_group(name))
        return item

    async def devices(self, name: str) -> list[dict[str, Any]]:
        """Return a deployment's devices as JSON; raise `FlowError` if it has no group."""
        item = self._group(name)
        return describe_devices(item, (await self.revision(name, item.revision)).devices)

    async def set_device_values(
        self, name: str, environment: Changes | None, secrets: Changes | None, *, owner: str = ""
    ) -> dict[str, Any]:
        """Add a revision that differs only in the values of some devices; only those restart.

        During a rollout, both of its revisions get the values instead.

        Raises:
            DeploymentStateError: The deployment is stopped, or a device cannot restart mid-rollout.
            FlowError: It has no group, or the changes are invalid.
        """
        self._group(name)
        changes = [*(environment or {}).items(), *(secrets or {}).items()]
        if not (named := sorted({device for device, values in changes if values != {}})):
            raise FlowError("There is nothing to change. Specify a variable or a secret.")
        async with self.rollouts.changing(name):
            row = self._catalog.get(name).row
            if row.desired != "running":
                raise DeploymentStateError(
                    f'"{name}" is stopped, and a new revision would start it. Start it first, or '
                    "deploy it with the values."
                )
            last = await self.revision(name, row.revision)
            devices, origin = (
                last.devices.changed(environment, secrets),
                last.origin.dated(last.created),
            )
            draft = replace(last, devices=devices, owner=owner, origin=origin)
            if staging := self._catalog.stagings.get(name):
                old = (await self.revision(name, staging.base)).devices
                values = {staging.base: old.changed(environment, secrets), last.number: devices}
                await self.rollouts.amend(name, values, named)
            else:
                self.rollouts.refuse_during(name)
                text = f"New values for {listed(named)}."
                await self.rollouts.add(draft, RolloutPlan(), text=text)
            changed = await self._changed(name)
            return self._with_warnings(name, changed, *self._value_warnings(draft, named))

    async def forget_device(self, name: str, device: str) -> dict[str, Any]:
        """Remove an offline device from a group; if it returns, it joins as a new one.

        Raises:
            UnknownWorkerError: It is not in the group.
            DeploymentStateError: It is connected.
        """
        if device not in members(self._group(name)):
            raise UnknownWorkerError(
                f'"{name}" has no device "{device}". See `vgd group list {name}`.'
            )
        if self.controller.machine.worker_named(device) is not None:
            raise DeploymentStateError(
                f'Device "{device}" is connected. To take it out of the group, change its labels.'
            )
        await self.controller.post(Retire(device, name)).wait()
        return self.describe(name)

    async def sandbox_choice(
        self, name: str, enabled: bool | None, grants: Grants | None, *, is_guest: bool = False
    ) -> SandboxChoice:
        """Return the sandbox that a deployment would have after a change; nothing is stored.

        Raises:
            FlowError: The change is not allowed.
        """
        choice = SandboxChoice()
        if name in self._catalog:
            choice = await asyncio.to_thread(self.sandboxes.choice, name)
        access = self.sandboxes.access
        return access.changed("deployments", choice, enabled, grants, is_guest=is_guest)

    async def set_sandbox(
        self, name: str, enabled: bool | None = None, grants: Grants | None = None
    ) -> dict[str, Any]:
        """Change the sandbox of a deployment, restart it under that, and return its access.

        Raises:
            FlowError: The change is not allowed.
        """
        async with self.rollouts.changing(name):
            self._catalog.get(name)
            choice = await self.sandbox_choice(name, enabled, grants)
            if await asyncio.to_thread(self.sandboxes.choose, name, choice):
                await self._catalog.refresh(name)
                await self._restart(name)
            return dict(self._catalog.get(name).sandbox)

    async def _restart(self, name: str) -> None:
        item = self.controller.machine.items.get(name)
        if item is not None and self._catalog.get(name).row.desired == "running":
            self.journal(name).note("Restarting because its sandbox has changed.")
            for copy in list(item.wanted()):
                await self.controller.post(Restart(copy.id)).wait()

    def _with_warnings(self, name: str, deployment: dict[str, Any], *more: str) -> dict[str, Any]:
        warnings = [*(self._catalog.warnings(name) if name in self._catalog else ()), *more]
        for text in warnings:
            self.journal(name).note(text, level="warn")
        warnings += deployment.get("warnings", ())
        return {**deployment, "warnings": warnings} if warnings else deployment

    async def origin_of(self, source: str | None, folder: str | None) -> Origin | None:
        """Convert a request's paths to an `Origin` for `put`; None if both are missing.

        Paths are absolute or relative to the root folder. The folder defaults to that of the
        source. A flow from another machine or hub space, whose folder this server does not have,
        gets no origin.

        Raises:
            FlowError: A path is invalid, or a relative ``folder`` does not exist.
        """
        if source is None and folder is None:
            return None
        return await asyncio.to_thread(_find_origin, self.root, source or "", folder or "")

    async def follow_move(self, old: Path, new: Path) -> list[str]:
        """Update the deployments whose source, folder or notebooks moved, and return their names.

        All revisions are updated, so a rollback finds its files too. Replicas whose folder or
        notebook nodes changed are restarted with their state.

        Args:
            old: The absolute path that a file or folder had.
            new: The absolute path that it has now.
        """

        def update() -> dict[str, list[int]]:
            before, after = _absolute_path(self.root, old), _absolute_path(self.root, new)
            table, root = self._store[DeploymentTable], self.root

            def retargeted(revision: Revision) -> list[Entry]:
                origin = revision.origin
                folders = root / origin.folder, root / origin.moved(before, after, root).folder
                return retarget(revision.flow, Move(before, after), folders=folders, root=root)

            flows = table.change_flows("notebook", retargeted)
            origins = table.change_origins(lambda origin: origin.moved(before, after, root))
            return {name: flows.get(name, []) + origins.get(name, []) for name in origins | flows}

        changed = await asyncio.to_thread(update)
        for name, revisions in changed.items():
            async with self.rollouts.changing(name):
                if name not in self._catalog:
                    continue
                await self._catalog.refresh(name)
                item = self.controller.machine.items.get(name)
                copies = [] if item is None else list(item.wanted())
                moved = [c.id for c in copies if not {c.runs, c.ordered}.isdisjoint(revisions)]
                if moved:
                    self.journal(name).note(f'Restarting because "{old}" has moved to "{new}".')
                for id in moved:
                    await self.controller.post(Restart(id)).wait()
        return list(changed)

    async def _check_placement(self, revision: Revision) -> int:
        name = revision.deployment
        scaled = self._catalog.get(name).row.replicas if name in self._catalog else {}
        return await asyncio.to_thread(check_placement, revision.flow, revision.placement, scaled)

    async def end_rollout(self, name: str, *, keep: bool, owner: str = "") -> dict[str, Any]:
        """Finish a rollout and keep the new revision, or abort it.

        Raises:
            DeploymentStateError: None is in progress.
        """
        self._catalog.get(name)
        async with self.rollouts.changing(name):
            await self.rollouts.end(name, keep=keep, who=owner)
            return self.describe(name)

    async def set_desired(self, name: str, *, running: bool) -> dict[str, Any]:
        """Start or stop a deployment; a rollout is paused while it is stopped.

        Outside a rollout, a start renews the record of its model versions.
        """
        spec = self._catalog.get(name)
        if running and spec.row.desired != "running":
            self.admit(name, sum(part.placement.replicas for part in spec.parts), True)
        async with self.rollouts.changing(name), self.gateway.admitting(name) as admit_routes:
            warnings: list[str] = []
            if running:
                await admit_routes(await self.revision(name, spec.row.revision))
                if self.models.recorder is not None:
                    warnings = await self.models.recorder.renew(name)
            await asyncio.to_thread(
                self._store[DeploymentTable].set_desired,
                name,
                "running" if running else "stopped",
                now=self._clock(),
            )
            changed = await self._changed(name)
            return self._with_warnings(name, changed, *warnings) if running else changed

    async def stop_for(self, name: str, reason: str) -> None:
        """Stop a deployment on the platform's initiative, and log and show ``reason``."""
        self.journal(name).note(reason, level="error")
        self._stopped_for[name] = reason
        await self.set_desired(name, running=False)

    async def scale(self, name: str, partition: str, replicas: int) -> dict[str, Any]:
        """Set a partition's replica count; the remaining replicas keep running.

        The count also applies to later revisions, until it is changed again. Surplus replicas
        first get time to empty their outboxes.

        Raises:
            FlowError: The partition does not exist, or the count is invalid.
        """
        spec = self._catalog.get(name)
        self.rollouts.refuse_during(name)
        names = [part.name for part in spec.parts]
        if partition not in names or not 1 <= replicas <= MAX_REPLICAS:
            raise FlowError(
                f'Cannot scale partition "{partition}" to {replicas} replicas. Specify 1 to '
                f"{MAX_REPLICAS} replicas of {' or '.join(names)}. To run none, stop the "
                "deployment."
            )
        if spec.parts[names.index(partition)].placement.each:
            raise FlowError(
                f'Partition "{partition}" runs once on each device of its group, so it cannot be '
                "scaled. Add devices, or change their labels."
            )
        counts = {**spec.row.replicas, partition: replicas}
        last = await self.revision(name, spec.row.revision)
        copies = await asyncio.to_thread(check_placement, last.flow, last.placement, counts)
        if copies > sum(part.placement.replicas for part in spec.parts):
            self.admit(name, copies, False)
        async with self.rollouts.changing(name):
            self.rollouts.refuse_during(name)
            await asyncio.to_thread(
                self._store[DeploymentTable].set_replicas, name, counts, now=self._clock()
            )
            return self._with_warnings(name, await self._changed(name))

    async def drain(self, worker: str, *, on: bool) -> dict[str, Any]:
        """Drain a worker, for example before maintenance, or undo that; return it as JSON.

        Raises:
            UnknownWorkerError: There is no such worker.
        """
        machine = self.controller.machine
        card = next((card for card in machine.workers.values() if card.name == worker), None)
        if card is None:
            names = ", ".join(sorted(card.name for card in machine.workers.values())) or "none"
            raise UnknownWorkerError(
                f'Worker "{worker}" was not found. Available workers: {names}. Check the name, or '
                "wait until it joins."
            )
        await self.controller.post(Drain(card.address, on)).wait()
        return self._describe(card)

    async def rollback(
        self,
        name: str,
        number: int,
        *,
        owner: str = "",
        reason: str = "",
        confirm: Collection[Consent] | None = None,
    ) -> dict[str, Any]:
        """Deploy an older revision again, as a new revision (history only grows).

        The revision that is left counts as a failed change; ``reason`` says why, in its history.
        ``confirm`` has the harms that a user accepts. It is None for an automatic rollback, which
        never asks.

        Raises:
            ConsentError: It would do a harm that is not confirmed.
            DeploymentStateError: A rollout is in progress that began from another revision.
            FlowError: A model version of that revision was removed.
        """
        old = await self.revision(name, number)
        async with self.rollouts.changing(name), self.gateway.admitting(name) as admit_routes:
            self.admit(name, await self._check_placement(old), False)
            await admit_routes(old)
            if recorder := self.models.recorder_for(old.flow):
                await recorder.check(old)
            harms: list[Harm] = []
            if confirm is not None and not self.rollouts.in_progress(name):
                outcomes = self.rollouts.outcomes(name)
                harms = await self._discarded(
                    await self.revision(name, len(outcomes)), old, "nodes"
                )
                if outcomes[number - 1].has_failed:
                    harms.append(restored_failure(outcomes[number - 1]))
                require_consent(harms, confirm)
            await self.rollouts.roll_back(old, owner, reason)
            return self._with_warnings(name, await self._changed(name), *(it.text for it in harms))

    async def remove(self, name: str) -> None:
        """Stop a deployment, and delete it with its revisions and journal."""
        self._catalog.get(name)
        async with self.rollouts.changing(name):
            self._catalog.get(name)
            others = [self._catalog.get(other) for other in self._catalog if other != name]
            end_sessions = await self.controller.session_ender(name, others)
            await asyncio.to_thread(self._store[DeploymentTable].remove, name)
            await asyncio.to_thread(self.sandboxes.choose, name, SandboxChoice())
            self._catalog.forget(name)
            self.rollouts.forget(name)
            self._router.forget(name)
            self._journals.forget(name)
            self.controller.forget(name)
            self._watchers.post(name, REMOVED)
            await self.gateway.refresh(name)
            await self.models.reload(name)
            await end_sessions()

    async def _changed(self, name: str, kind: DeployKind = "nodes") -> dict[str, Any]:
        """Apply the stored deployment, after letting surplus replicas empty their outboxes."""
        surplus = await self._surplus(name)
        self.gateway.leaving.update(surplus)
        try:
            await _empty_outboxes(surplus, DELIVERY_LIMIT_S)
            has_canary = name in self._catalog.splits
            warnings = await hand_over(self.controller, self._store, name, has_canary=has_canary)
            await self._apply(name, kind)
        finally:
            self.gateway.leaving.difference_update(surplus)
        for id in surplus:
            await self.controller.settled(id)
        if stranded := await _empty_outboxes(surplus, 0):
            warnings.append(describe_outboxes(stranded)["text"])
        for text in warnings:
            self.journal(name).note(text, level="warn")
        return self.describe(name) | ({"warnings": warnings} if warnings else {})

    async def _surplus(self, name: str) -> dict[str, Link]:
        """Return the links of the replicas that lose an outbox, because they or its node go."""
        item, links = self.controller.machine.items.get(name), self.controller.links
        if item is None or name not in self._catalog or not self._catalog.get(name).outbox_nodes:
            return {}
        spec = await asyncio.to_thread(self._catalog.read, name)
        counts = {}
        if spec:
            counts = {part.name: part.placement.replicas for part in spec.parts}
            current = self._catalog.get(name)
            for node in current.outbox_nodes:
                for part in set(current.parts_of(node)) - set(spec.parts_of(node)):
                    counts[part] = 0
        surplus = (it for it in item.planned if it.replica >= counts.get(partition_of(it.id), 0))
        return {
            it.id: link for it in surplus if (link := links.get(it.address)) and not link.is_busy
        }

    async def _apply(self, name: str, kind: DeployKind) -> None:
        before = self._catalog.get(name).row.revision if name in self._catalog else 0
        spec = await self._catalog.refresh(name)
        if spec.row.revision != before:
            self._watchers.post(name, {"kind": "live", "nodes": {}, "events": [], "revised": True})
        await self._journals.open(name)
        await self.gateway.refresh(name)
        await self.models.reload(name)
        row = spec.row
        is_wanted = row.desired == "running"
        if is_wanted:
            self._stopped_for.pop(name, None)
            self.ensure_cluster()
        want = SetDesiredState(name, row.revision, spec.parts, is_wanted, row.first_epoch, kind)
        handled = self.controller.post(want)
        await handled.wait()
        self.rollouts.notice(name)

    # -- queries and messages ------------------------------------------------------------------

    def all(self, *, with_details: bool = True) -> list[dict[str, Any]]:
        return [self.describe(name, with_details=with_details) for name in self._catalog]

    def is_wanted(self) -> bool:
        """Return whether any deployment should be running."""
        return any(self._catalog.get(name).row.desired == "running" for name in self._catalog)

    def describe(self, name: str, *, with_details: bool = True) -> dict[str, Any]:
        """Return one deployment as JSON; raise `UnknownDeploymentError` if it does not exist."""
        spec = self._catalog.get(name)
        controller, http = self.controller, self.gateway.describe(name)
        waiting = controller.backlogs.faults(name)
        faults = [*http.faults, *waiting]
        for source in controller.fault_sources:
            faults += source(spec)
        vitals = controller.vitals if with_details else None
        described = describe_deployment(spec, controller.machine, vitals, faults)
        described |= {"urls": http.urls, "url_notes": http.notes}
        if outboxes := controller.outboxes(name):
            described["outboxes"] = describe_outboxes(outboxes)
        if WORKERS_START in described["reason"] and (problem := self.cluster.problem):
            _replace_reason(described, WORKERS_START, problem)
        if NO_WORKERS in described["reason"] and (hint := self._plain_workers_hint()):
            _replace_reason(described, NO_WORKERS, hint)
        if not self.controller.leading.is_held and described["desired"] == "running":
            for each in (described, *described["partitions"]):
                state = "waiting" if each["state"] == "starting" else each["state"]
                each.update(state=state, reason=NO_LEADER)
                each["condition"] = condition_of(state, NO_LEADER, ())
        if described["desired"] == "stopped" and name in self._stopped_for:
            described["reason"] = described["condition"]["reason"] = self._stopped_for[name]
        if waiting and described["state"] != "running":
            reason = f"{described['reason'].rstrip('.')}. {waiting[0]}".removeprefix(". ")
            described["reason"] = described["condition"]["reason"] = reason
        if holds := self.models.holds(name):
            for each in (described, described["condition"]):
                each["reason"] = f"{each['reason'].rstrip('.')}. {holds}".removeprefix(". ")
            described["held_models"] = holds
        described |= {key: remark(name) for key, remark in self.remarks.items()}
        return with_stopped_waves(described)

    def _plain_workers_hint(self) -> str:
        if isinstance(self.cluster, DaskCluster) and not self.controller.machine.workers:
            return self.cluster.plain_workers_hint
        return ""

    def workers(self) -> dict[str, Any]:
        self.ensure_cluster()
        machine = self.controller.machine
        cards = sorted(machine.workers.values(), key=lambda card: card.name)
        return {
            "scheduler": self.cluster.scheduler,
            "dashboard": self.cluster.dashboard,
            "problem": self.cluster.problem or self._plain_workers_hint(),
            "refused": [
                {"name": name, "reason": each.why}
                for name, each in sorted(machine.rejected.items())
            ],
            "outdated": describe_outdated(machine),
            "workers": [self._describe(card) for card in cards],
        }

    def _describe(self, card: WorkerCard) -> dict[str, Any]:
        vitals = self.controller.vitals.get(card.address, Vitals())
        return describe_worker(card, self.controller.machine, vitals)

    def homes(self, name: str) -> dict[str, list[str]]:
        """Return each node's partitions by ID (empty with one), or raise for an unknown name."""
        return {node: list(parts) for node, parts in self._catalog.get(name).homes.items()}

    async def revisions(self, name: str) -> list[Revision]:
        """Return the revisions of a deployment, oldest first."""
        self._catalog.get(name)
        return await asyncio.to_thread(self._store[DeploymentTable].revisions, name)

    async def revision(self, name: str, number: int) -> Revision:
        """Return one revision; raise `UnknownDeploymentError` if it does not exist."""
        newest = self._catalog.get(name).row.revision
        revision = await asyncio.to_thread(self._store[DeploymentTable].revision, name, number)
        if revision is None:
            raise UnknownDeploymentError(
                f'"{name}" has no revision {number}. Its revisions are 1 to {newest}.'
            )
        return revision

    async def send(self, name: str, node: str, msg: Message, device: str = "") -> str:
        """Send a message to a node (ID or name) of a running deployment; return the node's ID.

        Raises:
            DeploymentStateError: It does not run now.
            UnknownNodeError: It has no such node.
            WorkerLostError: Its worker went away meanwhile.
        """
        if self._catalog.get(name).homes:  # which part has it?
            node = await self.node_id(name, node)
        return await self._router.send(name, node, msg, device)

    async def ask(self, name: str, question: str, args: Mapping[str, Any]) -> Any:
        """Query a running deployment; see `vgd_kernel.services.inspection`.

        Raises:
            DeploymentStateError: It is not running.
            WorkerLostError: Its worker disconnected meanwhile.
            VgdError: The query failed.
        """
        return await self._router.ask(name, question, args)

    async def status(self, name: str) -> dict[str, Any]:
        """Return the deployment with counters and status of each node under ``nodes``."""
        described = self.describe(name)
        return {**described, "nodes": await self._router.nodes(name)}

    def journal(self, name: str) -> Journal:
        """Return a deployment's messages and log lines, or raise `UnknownDeploymentError`."""
        self._catalog.get(name)
        journal = self._journals.get(name)
        assert journal is not None, f"{name}: a known deployment has an open journal"
        return journal

    async def node_id(self, name: str, node: str) -> str:
        """Return the ID of a node that is given by ID or name, in the newest revision."""
        revision = await self.revision(name, self._catalog.get(name).row.revision)
        return str(FlowDocument(revision.flow).find(node)["id"])

    @asynccontextmanager
    async def watch(self, name: str) -> AsyncIterator[asyncio.Queue[Frame]]:
        """Yield a queue of state and live frames for the duration of the block.

        The first two are the state and, marked ``replay``, the most recent events.
        """
        recent = [record.body for record in self.journal(name).recent(REPLAYED)]
        replay = {"kind": "live", "nodes": {}, "events": recent, "replay": True}
        async with self._watchers.watch(name, [state_frame(self.describe(name)), replay]) as queue:
            yield queue

    async def confirm_watch(self, name: str) -> None:
        """Wait until the workers send frames to the current watchers; `watch` does not wait."""
        if name in self._catalog and self._watchers.watched(name):
            await self._router.watch(name, on=True)


async def _empty_outboxes(links: Mapping[str, Link], limit_s: float) -> dict[str, Waiting]:
    """Wait while replicas empty their outboxes; return the stalled outboxes by location."""

    async def wait_for(id: str) -> dict[str, Waiting]:
        try:
            boxes = await links[id].request("outboxes", of=[id], limit_s=limit_s)
        except VgdError:  # its worker was lost
            return {}
        return {place: Waiting(*box) for place, box in boxes.items() if box[0] == id}

    return dict(ChainMap(*await asyncio.gather(*map(wait_for, links))))


def _no_group(name: str) -> str:
    return (
        f'"{name}" does not run on each device of a group, so it has no devices or device values. '
        "Deploy it with --each, or each=True in Python."
    )


def _folder_note(root: Path, before: Origin, after: Origin) -> str:
    """Return a warning if a revision changes the folder; otherwise an empty string."""
    old, new = root / before.folder, root / after.folder
    if old == new:
        return ""
    return (
        f"The deployment's folder has changed from {old} to {new}; relative paths are resolved "
        "from there."
    )


def _find_origin(root: Path, source: str, folder: str) -> Origin:
    if "\0" in source + folder:
        raise FlowError("The source or folder contains a null character. Remove it.")
    file = _absolute_path(root, Path(source)) if source else None
    directory = _absolute_path(root, Path(folder)) if folder else file and file.parent
    if directory is not None and os.path.isdir(directory):  # noqa: PTH112 - never raises
        return Origin(stored_path(file, root) if file else "", stored_path(directory, root))
    if folder and not Path(folder).anchor:
        raise FlowError(
            f'The folder "{folder}" does not exist on the server. Use a path relative to the '
            "server's root folder."
        )
    return Origin()


def _absolute_path(root: Path, path: Path) -> Path:
    """Return an absolute path; symbolic links are resolved only on the way to the root folder."""
    path = Path(os.path.normpath(root / path))
    if path.is_relative_to(root):
        return path
    for parent in (*reversed(path.parents), path):
        if (real := Path(os.path.realpath(parent))).is_relative_to(root):
            return real / path.relative_to(parent)
    return path


def _unstarted_steps(entries: Iterable[Entry]) -> list[str]:
    """Return a warning if the flow has first steps, which only a user's run or a job starts."""
    flow, types = expand(entries), installed()
    nodes = {id: entry for id, entry in flow.nodes.items() if not flow.is_node_disabled(entry)}
    configs = {}
    for id, entry in nodes.items():
        if kind := types.get(entry["type"]):
            with suppress(VgdError):  # the worker reports an invalid node
                configs[id] = kind.load(entry)
    names = [f'"{node_label(nodes[id], type(configs[id]))}"' for id in first_steps(nodes, configs)]
    warning = (
        f"Nothing starts {listed(names)} in a deployment. Schedule the flow as a job instead, or "
        "wire a trigger to each first step, such as an inject node or a webhook."
    )
    return [warning] if names else []


def overridden_variables(flow: Iterable[Entry], environment: Mapping[str, str]) -> Iterator[str]:
    """Yield a warning for each variable that the flow overrides, without its (secret) value."""
    for entry in flow:
        if not isinstance(entry.get("env"), list):
            continue
        for pair in environment_pairs(entry):
            if not isinstance(pair, Mapping) or (name := str(pair.get("name"))) not in environment:
                continue
            value = str(pair.get("value"))
            is_passed_on = pair.get("type") in ("env", "jsonata") and name in value
            if not is_passed_on and value != environment[name]:
                label = entry.get("label") or entry.get("name") or entry["id"]
                yield (
                    f'The environment variable {name} has no effect in {entry["type"]} "{label}", '
                    "whose own parameter takes precedence. Change or remove that parameter."
                )


def _replace_reason(described: dict[str, Any], reason: str, cause: str) -> None:
    """Replace the planner's reason for waiting with a cause that only the cluster knows."""
    for each in (described, *described["partitions"]):
        for status in (each, each["condition"]):
            status["reason"] = status["reason"].replace(reason, cause)
