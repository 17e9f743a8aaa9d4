"""Builds the services that nodes get from ``ctx.service``, as a map of protocols to objects.

A feature adds its own with ``services(settings)`` in its ``run_services.py``. Those of an optional
feature are imported when a node first asks for one.
"""

import asyncio
import threading
from collections.abc import Mapping
from contextlib import closing
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine.execution.sandbox_guard import SandboxSite
from vgd_kernel.engine.folder import outside
from vgd_kernel.feature import PRODUCT, feature_of, features, parts_of
from vgd_kernel.model.catalog.community import NodeRedRuntime
from vgd_kernel.model.errors import PlatformError, ServerError
from vgd_kernel.model.services import (
    FlowLimits,
    HeavyWork,
    JavaScriptFactory,
    Workplaces,
)
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks, scheduler_of
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.services.heavy.pool import Pool
from vgd_kernel.services.heavy.workplace import OwnPlaces
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.port_holders import PortHolders
from vgd_kernel.services.run_record import DATASETS_VARIABLE
from vgd_kernel.settings import (
    TASK_VARIABLE,
    Settings,
    identity_folder,
    palette_folder,
    ports_folder,
    read_settings,
    secrets_folder,
    server_state_dir,
    user_state_folder,
    whole_environment,
)
from vgd_kernel.toolkit.js.sidecar import Sidecars
from vgd_kernel.toolkit.python.garbage import without_collector
from vgd_kernel.toolkit.runtime.append_log import DatasetRecorders
from vgd_kernel.toolkit.runtime.notebook_variables import Variables
from vgd_kernel.toolkit.runtime.service_lookup import OptionalServices, ServiceMap
from vgd_kernel.toolkit.security.confinement import Policy, Sandboxes, listed
from vgd_kernel.toolkit.telemetry.tracing import Tracing

if TYPE_CHECKING:
    from vgd_kernel.engine import RunOptions


@cache
def runtime_services() -> Mapping[type, Any]:
    return make_services(read_settings(Path.cwd()))


def deployment_services() -> Mapping[type, Any]:
    """Return the services of a worker or server, with this machine's policy for deployments."""
    policy = read_settings(Path.cwd()).sandbox.policy("deployments")
    return ServiceMap({**runtime_services(), Policy: policy})


@without_collector()  # it imports a part of the product's features
def make_services(settings: Settings) -> Mapping[type, Any]:
    client = settings.cluster.client_identity or identity_folder(settings)
    named = settings.cluster.tasks
    tasks = ClusterTasks(
        lambda: named or settings.cluster.scheduler,
        client,
        own=bool(named),
        ask_server=_scheduler_of_server,
    )
    is_in_task = TASK_VARIABLE in whole_environment()
    optional = _FeatureServices(settings)
    services: dict[type, Any] = {
        OptionalServices: optional,
        Tracing: _tracing(settings, optional),
        NodeRedRuntime: optional.get(NodeRedRuntime),
        HeavyWork: Heavy(Pool(settings.flows.heavy_workers), tasks, is_in_task=is_in_task),
        Workplaces: OwnPlaces(),
        Sandboxes: LazyProxy(partial(_sandboxes, settings)),
        SandboxSite: sandbox_site(settings),
        JavaScriptFactory: MiniRacerFactory(),
        Sidecars: LazyProxy(partial(_sidecars, settings)),
        Variables: LazyProxy(_snapshots),
        FlowLimits: settings.flows.limits(),
        **network_services(settings.network, PortHolders(ports_folder(settings))),
    }
    for part in parts_of(PRODUCT, "run_services"):
        services |= part.services(settings)
    return ServiceMap(services)


def _scheduler_of_server() -> str:
    """Start the cluster of this process's server, and return its address; empty without one."""
    from vgd_kernel.services.client import Client  # flows work without httpx

    try:
        with closing(Client.connect(whole_environment(), near=Path.cwd())) as server:
            return scheduler_of(server.cluster)
    except ServerError as error:
        if error.is_absent:
            return ""
        raise PlatformError(f"The server's Dask cluster cannot be reached. {error}") from None


def with_dataset_log(options: RunOptions) -> RunOptions:
    """Let a flow record its datasets, if this process is part of a job's run."""
    if not (files := whole_environment().get(DATASETS_VARIABLE)):
        return options
    from vgd_kernel.toolkit.runtime.dataset_recording import DatasetLog

    log = DatasetLog.listed_in(files)

    async def on_stopped() -> None:
        await asyncio.to_thread(log.flush)
        if options.on_stopped is not None:
            await options.on_stopped()

    services = {**options.services, DatasetRecorders: log}
    return replace(options, services=services, on_stopped=on_stopped)


class _FeatureServices:
    """Implements `OptionalServices`."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._services: dict[type, Any] = {}
        self._unloaded = features().keys() - PRODUCT
        self._lock = threading.RLock()  # all runs and threads must get the same instance

    def get(self, protocol: type) -> Any:
        if protocol not in self._services:
            with self._lock:
                for name in filter(self._unloaded.__contains__, _providers(protocol)):
                    outside(partial(self._load, name))  # they outlast the run that asks first
        return self._services.get(protocol)

    def _load(self, feature: str) -> None:
        for part in parts_of({feature}, "run_services"):
            self._services.update(part.services(self._settings))
        self._unloaded.remove(feature)


@cache
def _providers(protocol: type) -> list[str]:
    """Return the features that may implement a protocol."""
    return [
        name
        for name, feature in features().items()
        if name == feature_of(protocol.__module__) or protocol.__name__ in feature.implements
    ]


def _tracing(settings: Settings, optional: OptionalServices) -> Tracing:
    """Return the service that samples messages; exporting them or choosing flows is optional."""
    telemetry = settings.telemetry
    sampling = Tracing(lambda _: telemetry.trace_share)
    if telemetry.trace_endpoint or telemetry.trace_flows:
        return optional.get(Tracing) or sampling
    return sampling


def sandbox_site(settings: Settings) -> SandboxSite:
    state = (
        user_state_folder(),
        secrets_folder(settings).parent,
        identity_folder(settings),
        palette_folder(settings),
        *filter(None, [server_state_dir()]),
    )
    return SandboxSite(listed(settings.sandbox.sandbox_homes), tuple(map(str, state)))


def _snapshots() -> Variables:
    from vgd_kernel.services.variables import Snapshots

    return Snapshots()


def _sidecars(settings: Settings) -> Sidecars:
    """Return the service that starts Node.js for function nodes that import modules."""
    from vgd_kernel.services.nodejs.functions.factory import FunctionSidecarFactory

    flows, nodejs = settings.flows, settings.nodejs
    return FunctionSidecarFactory(
        nodejs.node,
        flows.code_network,
        flows.code_memory_mib,
        nodejs.node_silence_s,
        palette_folder(settings),
        settings.sandbox.sandbox_least_level,
    )


def _sandboxes(settings: Settings) -> Sandboxes:
    from vgd_kernel.services.confinement.service import ForkedSandboxes

    service = ForkedSandboxes(
        whole_environment(),
        bubblewrap=settings.sandbox.sandbox_bubblewrap,
        least_level=settings.sandbox.sandbox_least_level,
    )
    service.current_variables = whole_environment
    return service
