"""The composition root: the one module that knows every part and joins them."""

from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.equipment import FLOW_COMMAND, deployment_services, make_services, runtime_services
from vgd_kernel.features.nodered.flows_file import open_runtime
from vgd_kernel.model.errors import FlowInvalidError, PlatformError, Problem
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.graph import check, refuse
from vgd_kernel.model.registry import Registry, installed
from vgd_kernel.services.confinement.config import Place
from vgd_kernel.services.confinement.entries import asked_by, confined
from vgd_kernel.services.contexts import ContextStores, FileKeeper
from vgd_kernel.services.revisions import RevisionStore
from vgd_kernel.services.secrets import ExternalSecrets, SecretStore
from vgd_kernel.settings import (
    Settings,
    identity_folder,
    models_folder,
    ports_folder,
    process_environment,
    read_settings,
    revisions_file,
    secrets_folder,
    security_folder,
    state_folder,
    whole_environment,
)

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.cluster import Cluster
    from vgd_kernel.features.deployments.trust import Trust
    from vgd_kernel.features.jobs.running.on_worker import Delivery, Order
    from vgd_kernel.services.moves import Move
    from vgd_kernel.system.sqlite import Sequencer

CLUSTER_START_S = 30.0
"""Longest wait for the scheduler of the own cluster; it takes a second on an idle machine."""

WORKER_COMMAND = (sys.executable, "-P", "-m", "vgd_kernel.cli.main", "worker")
"""Starts a worker of the own cluster; ``-P`` keeps its working directory from hiding modules."""


def secret_store(registry: Registry) -> SecretStore:
    """Return where this user's secrets are kept."""
    settings = read_settings(Path.cwd())
    return SecretStore(secrets_folder(settings), registry, _external(settings))


def _external(settings: Settings) -> ExternalSecrets:
    return ExternalSecrets(settings.secrets, process_environment)


def check_flow(document: FlowDocument, registry: Registry) -> tuple[Problem, ...]:
    """Return every finding about a flow, code in its nodes included; nothing is started."""
    found = check(document, registry, runtime_services().__getitem__)
    return (*found, *secret_store(registry).missing(document))


def under_policy(document: FlowDocument, place: Place) -> FlowDocument:
    """Return a flow with a sandbox node, if the settings confine the flows of a place."""
    policy = read_settings(Path.cwd()).sandbox.policy(place)
    return (
        FlowDocument(confined(document.entries(), policy, place)) if policy.confined else document
    )


def open_revisions(settings: Settings | None = None) -> RevisionStore:
    """Open the revisions of flow files of this user.

    Raises:
        PlatformError: The file cannot be used.
    """
    return RevisionStore(revisions_file(settings or read_settings(Path.cwd())))


async def start_run(
    document: FlowDocument,
    registry: Registry,
    options: RunOptions | None = None,
    *,
    state: Path | None = None,
) -> Run:
    """Start a flow in this process with all services and the process's environment.

    Args:
        document: The flow.
        registry: The node types.
        options: How to run it; services and context stores are filled in, its environment goes
            over the process's.
        state: File (or folder) that keeps node states and contexts from run to run.

    Raises:
        FlowInvalidError: No node could be started, or with ``strict`` not all of them, which may
            show only when they start; nothing runs.
        PlatformError: What is kept cannot be read.
    """
    settings = read_settings(Path.cwd())
    folder = state_folder(settings, Path.cwd())
    entries = document.entries()
    secrets = SecretStore(secrets_folder(settings), registry, _external(settings))
    given = await asyncio.to_thread(secrets.give, entries)
    stores = await ContextStores.open(settings.context, folder)
    keeper = None
    try:
        keeper = None if state is None else await asyncio.to_thread(FileKeeper, state)
        asked = options or RunOptions()
        wanted = replace(
            stores.options(asked),
            services={**runtime_services(), **asked.services},
            environment={**asked_by(entries).visible(process_environment()), **asked.environment},
            keeper=keeper,
            on_stopped=stores.close,
        )
        started = document if given == entries else FlowDocument(given)
        run = await start(started, registry, wanted)
    except BaseException:
        if keeper is not None:
            await keeper.end()
        await stores.close()
        raise
    try:
        wrong = {problem.node for problem in run.problems if problem.severity == "error"}
        nothing_runs = run.counters().keys() <= wrong
        refuse(run.problems, strict=wanted.strict or nothing_runs)
    except FlowInvalidError:
        await run.stop()
        raise
    return run


def open_trust(settings: Settings) -> Trust | None:
    """Return who this machine is for others, None when it has no identity.

    Raises:
        PlatformError: It has one that is damaged.
    """
    folder = identity_folder(settings)
    if not folder.exists():
        return None
    from vgd_kernel.features.deployments.trust import Trust

    return Trust.open(folder, security_folder(settings) / "authority")


def deliver_here(order: Order) -> Delivery:
    """Carry out the run of a job for a server; called on a worker of its Dask cluster."""
    from vgd_kernel.features.jobs.running.on_worker import deliver
    from vgd_kernel.features.jobs.running.runner import Runner

    return deliver(order, Runner(FLOW_COMMAND, {**whole_environment(), **order.environment}))


class Platform:
    """Deployments and schedule over one state folder, in whichever process it is started.

    Attributes:
        root: The folder that notebooks and flows are below, resolved.
        store: What survives.
        deployments: Keeps flows running on workers.
        schedule: Runs notebooks by the clock.
        secrets: What nodes of deployments get when they start.
        collector: Hands snapshots of all metrics to its subscribers.
        recorder: Writes them into `series`, the time series, and to InfluxDB.
        survey: Draws the picture of the mesh, and keeps those of the last day.
        alerts: Evaluates rules on them, and tells people.
        healing: Finds incidents in them, and carries out remedies.
        servers: Returns the servers that share the state; none while this one is alone.
        standing: Whose jobs may run.
        usage: Measures what is used, and enforces limits.
    """

    def __init__(
        self,
        settings: Settings,
        root: Path,
        *,
        notebook_environment: Mapping[str, str] | None = None,
        cluster: Cluster | None = None,
        sequencer: Sequencer | None = None,
    ) -> None:
        """Open the state folder; `start` does the rest.

        Args:
            settings: See `vgd_kernel.settings`.
            root: Folder that notebooks and flows are below; workers run in it.
            notebook_environment: Variables for notebooks that jobs run, to find this server.
            cluster: Where workers come from; by the settings when absent.
            sequencer: Commits on several servers; None with one.

        Raises:
            PlatformError: Another process holds the state folder, or it cannot be read.
        """
        # a process that only runs flows starts without these
        from vgd_kernel.features.deployments.cluster_samples import ClusterSamples
        from vgd_kernel.features.deployments.control.cluster import DaskCluster
        from vgd_kernel.features.deployments.control.deployments import Deployments
        from vgd_kernel.features.deployments.control.embedded import EmbeddedCluster
        from vgd_kernel.features.deployments.gateway.ports import Ports
        from vgd_kernel.features.healing.service import Healing
        from vgd_kernel.features.hub.usage.meter import Meter
        from vgd_kernel.features.hub.usage.service import Usage
        from vgd_kernel.features.jobs.courier import Courier
        from vgd_kernel.features.jobs.running.cluster_runs import ClusterRuns
        from vgd_kernel.features.jobs.running.folder import KERNEL_START_VARIABLE
        from vgd_kernel.features.jobs.running.runner import Runner
        from vgd_kernel.features.jobs.service import Schedule
        from vgd_kernel.features.mesh.opening import is_wanted
        from vgd_kernel.features.mesh.survey import Survey
        from vgd_kernel.features.monitoring.alerts import Alerts
        from vgd_kernel.features.monitoring.collector import Collector
        from vgd_kernel.features.monitoring.series.recorder import Recorder
        from vgd_kernel.features.serving.registry import Registry as TrainedModels
        from vgd_kernel.services.network.port_holders import PortHolders
        from vgd_kernel.services.rights.standing import Standing
        from vgd_kernel.services.states.moving import settle
        from vgd_kernel.services.store import Store
        from vgd_kernel.system.http import is_loopback

        self.root = root.resolve()
        folder = state_folder(settings, root)
        settle(folder, root, revisions_file(settings))
        self.store = Store(folder, settings.store, sequencer=sequencer)
        self.servers: Callable[[], list[dict[str, Any]]] = list
        self.revisions = open_revisions(settings)
        trust = open_trust(settings)
        cluster_id = "" if trust is None else self.store.cluster_id()
        embedded = None
        if not settings.cluster.scheduler:
            embedded = EmbeddedCluster(settings.cluster, folder, WORKER_COMMAND, root, trust=trust)
        self.deployments = Deployments(
            self.store,
            settings.cluster,
            cluster or DaskCluster(settings.cluster, embedded, trust, settings.mesh, cluster_id),
            journal_size=settings.store.journal_size,
            contexts=settings.context,
            root=root,
        )
        # the spaces of a hub share one machine's ports, unless each is a pod
        is_pod = "KUBERNETES_SERVICE_HOST" in whole_environment()
        is_space = bool(settings.schedule.space_name) and not is_pod
        holders = PortHolders(ports_folder(settings))
        self._ports = Ports(settings.network, folder, root.resolve(), holders, is_space=is_space)
        self.secrets = SecretStore(secrets_folder(settings), installed(), _external(settings))
        policy = settings.sandbox.policy("deployments")
        self.deployments.controller.give = lambda entries: confined(
            self.secrets.give(entries), policy, "platform"
        )
        self.deployments.controller.trust = trust
        self.deployments.controller.models = TrainedModels(models_folder(settings))
        self.deployments.controller.leading.cluster_id = cluster_id
        self.collector = Collector(settings.telemetry.metrics_interval_s)
        self.collector.add_source(ClusterSamples(self.deployments))
        courier = Courier(settings.schedule, self.deployments.send)
        self.alerts = Alerts(self.store.alerts, settings.telemetry, root, courier)
        self.collector.subscribe(self.alerts.observe)
        self.recorder = Recorder(folder, settings.series, self.alerts)
        self.series = self.recorder.store
        self.collector.subscribe(self.recorder.take)
        self.healing = Healing(
            self.deployments, self.store.healing, settings.healing, collector=self.collector,
            series=self.series, alerts=self.alerts, most_workers=settings.cluster.most_workers,
        )  # fmt: skip
        self.survey = Survey(self.deployments, folder, servers=lambda: self.servers())
        self._listens = not is_loopback(settings.cluster.listen) or (
            trust is not None and is_wanted(settings.mesh, settings.cluster.listen)
        )
        client = settings.cluster.client_identity or identity_folder(settings)
        notebook_environment = {**(notebook_environment or {}), **settings.sandbox.for_jobs()}
        runner = Runner(
            FLOW_COMMAND,
            {
                **whole_environment(),
                KERNEL_START_VARIABLE: str(settings.schedule.kernel_start_s),
                **notebook_environment,
            },
            ClusterRuns(self._scheduler, client, deliver_here, notebook_environment),
        )
        self.standing = Standing(folder, settings.rights)
        self.schedule = Schedule(
            self.store,
            runner,
            root,
            settings.schedule,
            send=self.deployments.send,
            may_run=self.standing.refusal,
            leading=self.deployments.controller.leading,
        )
        space, collector = settings.schedule.space_name, self.collector
        meter = Meter(space, self.store, self.deployments, lambda: collector.latest)
        runner.on_going = meter.follow
        self.usage = Usage(
            root, self.store, self.deployments, self.schedule.execution, meter,
            hub_limits=settings.spaces.hub_limits,
            limit_workers=embedded.limit if embedded else None,
        )  # fmt: skip

    async def _scheduler(self) -> str:
        """Start the cluster when it is not there; return the address of its Dask scheduler.

        Raises:
            PlatformError: It cannot be used, or does not start in time.
        """
        until_s = time.monotonic() + CLUSTER_START_S
        while not (cluster := self.deployments.workers())["scheduler"]:
            if cluster["problem"] or time.monotonic() > until_s:
                reason = cluster["problem"] or "its scheduler does not start"
                raise PlatformError(
                    f"there is no Dask cluster to run on: {reason}; expected one. The server's log "
                    "says more; without a placement the job runs beside the server."
                )
            await asyncio.sleep(0.05)
        return str(cluster["scheduler"])

    async def start(self) -> Self:
        """Take up what was there before."""
        await self.usage.start()
        await self.deployments.start()
        await self.deployments.gateway.start(self._ports)
        if self._listens:  # workers of other machines may come
            self.deployments.ensure_cluster()
        await self.schedule.start()
        await self.alerts.start()
        self.recorder.start()
        await self.healing.start()
        self.collector.start()
        self.survey.start()
        return self

    async def follow_move(self, move: Move) -> None:
        """Update the jobs, revisions and deployments that name a file or folder that has moved."""
        await self.schedule.follow_move(move)
        await asyncio.to_thread(self.revisions.follow_move, move.old, move.new)
        await self.deployments.follow_move(move.old, move.new)

    def has_work(self) -> bool:
        """Tell whether somebody counts on this process: a deployment runs, a job runs or waits."""
        jobs, runs = self.store.jobs, self.store.runs
        return self.deployments.is_wanted() or jobs.waits() or bool(runs.unfinished())

    async def stop(self) -> None:
        """Stop runs and own workers; what is wanted stays, and starts again the next time."""
        await self.usage.close()
        await self.survey.close()
        await self.collector.close()
        await self.healing.close()
        await self.alerts.close()
        await self.recorder.close()
        await self.schedule.close()
        await self.deployments.close()
        self.revisions.close()
        self.store.close()


__all__ = (
    "FLOW_COMMAND",
    "WORKER_COMMAND",
    "Platform",
    "check_flow",
    "deliver_here",
    "deployment_services",
    "make_services",
    "open_runtime",
    "open_trust",
    "runtime_services",
    "secret_store",
    "start_run",
    "under_policy",
)
