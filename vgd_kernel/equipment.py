"""The services that nodes may ask for: each protocol of the model, and what implements it."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.agents.offers import Offers
from vgd_kernel.features.agents.router import Router
from vgd_kernel.features.ai.chat_models import ChatModels
from vgd_kernel.features.ai.graphs import LangGraphs
from vgd_kernel.features.backup.model import Backups
from vgd_kernel.features.documents.model import DocumentReader, Vectors
from vgd_kernel.features.documents.vectors.service import SharedVectors
from vgd_kernel.features.edge.model import EdgeFiles
from vgd_kernel.features.edge.table_model import EdgeTables
from vgd_kernel.features.libp2p.model import Libp2p
from vgd_kernel.features.monitoring.tracing import make_tracing
from vgd_kernel.features.serving.model import Predictions
from vgd_kernel.features.sql.model import Databases
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.model.confinement import Policy, Sandboxes
from vgd_kernel.model.graphs import Graphs
from vgd_kernel.model.javascript_companion import Companions
from vgd_kernel.model.services import (
    FlowLimits,
    HeavyWork,
    JavaScriptFactory,
    JobStarter,
    NotebookRunner,
    Workplaces,
)
from vgd_kernel.model.tracing import Tracing
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.services.heavy.pool import Pool
from vgd_kernel.services.heavy.workplace import OwnPlaces
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.services.late import Late
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.port_holders import PortHolders
from vgd_kernel.settings import (
    Settings,
    identity_folder,
    models_folder,
    palette_folder,
    ports_folder,
    process_environment,
    read_settings,
    secrets_folder,
    state_folder,
    tables_file,
    whole_environment,
)

if TYPE_CHECKING:
    from vgd_kernel.features.agents.routing.router import CallRouter
    from vgd_kernel.features.community.palette.manager import PaletteManager
    from vgd_kernel.features.jobs.running.notebooks import Notebooks
    from vgd_kernel.features.jobs.running.server_jobs import ServerJobs
    from vgd_kernel.features.libp2p.service import JsLibp2p
    from vgd_kernel.services.client import Client

FLOW_COMMAND = (sys.executable, "-P", "-m", "vgd_kernel.cli.flow_process")
"""Starts the process that runs the flow of a job."""


@cache
def runtime_services() -> Mapping[type, Any]:
    """Return what runs in this process may ask for: protocol to implementation."""
    return make_services(read_settings(Path.cwd()))


def deployment_services() -> Mapping[type, Any]:
    """Return the services of a worker or server, with this machine's policy for deployments."""
    return {**runtime_services(), Policy: read_settings(Path.cwd()).sandbox.policy("deployments")}


def make_services(settings: Settings) -> Mapping[type, Any]:
    """Return the services of runs whose HTTP nodes listen where the settings say."""
    client = settings.cluster.client_identity or identity_folder(settings)
    named = settings.cluster.tasks
    tasks = ClusterTasks(lambda: named or settings.cluster.scheduler, client, own=bool(named))
    return {
        HeavyWork: Heavy(Pool(settings.flows.heavy_workers), tasks),
        Workplaces: OwnPlaces(),
        Sandboxes: Late(partial(_sandboxes, settings)),
        Graphs: LangGraphs(),
        JavaScriptFactory: MiniRacerFactory(),
        Companions: Late(partial(_companions, settings)),
        NotebookRunner: Late(partial(_notebooks, settings.flows.heavy_workers)),
        JobStarter: Late(_server_jobs),
        Backups: Late(_backups),
        ChatModels: Late(_chat_models),
        DocumentReader: Late(_document_reader),
        Vectors: SharedVectors(),
        EdgeTables: Late(partial(_edge_tables, settings)),
        Databases: Late(_databases),
        Router: Late(partial(_router, settings)),
        EdgeFiles: Late(partial(_edge_files, settings)),
        Offers: Late(_offers),
        Publishing: Late(_publishing),
        Predictions: Late(partial(_predictions, settings)),
        Libp2p: Late(partial(js_libp2p, settings)),
        Tracing: make_tracing(settings.telemetry, whole_environment()),
        FlowLimits: settings.flows.limits(),
        **network_services(settings.network, PortHolders(ports_folder(settings))),
    }


def palette_manager(settings: Settings) -> PaletteManager:
    """Return what installs the community nodes of the user or space."""
    from vgd_kernel.features.community.installed import installation
    from vgd_kernel.features.community.palette.manager import PaletteManager
    from vgd_kernel.features.community.palette.npm import find_npm

    npm = partial(find_npm, settings.nodejs.node, process_environment())
    return PaletteManager(palette_folder(settings), npm, settings.palette, installation(settings))


@cache
def own_palette() -> PaletteManager:
    """Return the palette manager of this process."""
    return palette_manager(read_settings(Path.cwd()))


def js_libp2p(settings: Settings) -> JsLibp2p:
    """Return what installs js-libp2p, and runs it for libp2p nodes."""
    from vgd_kernel.features.community.installed import installation
    from vgd_kernel.features.libp2p.service import JsLibp2p

    return JsLibp2p(installation(settings), secrets_folder(settings))


def _companions(settings: Settings) -> Companions:
    """Return what starts Node.js for function nodes that name modules."""
    from vgd_kernel.services.nodejs.functions.companions import FunctionCompanions

    flows, nodejs = settings.flows, settings.nodejs
    return FunctionCompanions(
        nodejs.node,
        flows.code_network,
        flows.code_memory_mib,
        nodejs.node_silence_s,
        palette_folder(settings),
    )


def _sandboxes(settings: Settings) -> Sandboxes:
    """Return what runs Python in confined workers."""
    from vgd_kernel.services.confinement.service import ForkedSandboxes

    return ForkedSandboxes(whole_environment(), bubblewrap=settings.sandbox.sandbox_bubblewrap)


def _notebooks(at_once: int) -> Notebooks:
    """Return what runs the notebooks of flows in this process, so many at once."""
    from vgd_kernel.features.jobs.running.notebooks import Notebooks
    from vgd_kernel.features.jobs.running.runner import Runner

    environment = whole_environment()
    return Notebooks(Runner(FLOW_COMMAND, environment), at_once, environment)


def _backups() -> Backups:
    """Return what backs up the folder that this process works in."""
    from vgd_kernel.features.backup.command import BackupCommand

    return BackupCommand(Path.cwd(), whole_environment())


def _chat_models() -> ChatModels:
    """Return what connects the flows in this process to language models."""
    from vgd_kernel.features.ai.models.service import Models

    return Models()


def _document_reader() -> DocumentReader:
    """Return what reads files and pages for the flows in this process."""
    from vgd_kernel.features.documents.reading.reader import Reader

    return Reader()


def _databases() -> Databases:
    """Return what opens the databases of sql nodes."""
    from vgd_kernel.features.sql.service import SqlDatabases

    return SqlDatabases()


def _edge_files(settings: Settings) -> EdgeFiles:
    """Return where outboxes and caches keep their files."""
    from vgd_kernel.features.edge.files import LocalFiles

    return LocalFiles(state_folder(settings, Path.cwd()) / "edge")


def _edge_tables(settings: Settings) -> EdgeTables:
    """Return the tables of this machine."""
    from vgd_kernel.features.edge.tables.table_file import TableFile

    return TableFile(tables_file(settings))


def _predictions(settings: Settings) -> Predictions:
    """Return the trained models of this machine."""
    from vgd_kernel.features.serving.registry import Registry
    from vgd_kernel.features.serving.service import RegisteredModels

    return RegisteredModels(Registry(models_folder(settings)))


def _router(settings: Settings) -> CallRouter:
    """Return the way out for calls in any protocol."""
    from vgd_kernel.features.agents.routing.router import CallRouter

    return CallRouter(secrets_folder(settings) / "sign-ins")


def _offers() -> Offers:
    """Return the way in for callers of the flows in this process."""
    from vgd_kernel.features.agents.offering.service import FlowOffers

    return FlowOffers()


def _publishing() -> Publishing:
    """Return what writes the tables and report pages of the flows in this process."""
    from vgd_kernel.features.jobs.running.folder import FOLDER_VARIABLE
    from vgd_kernel.features.tables.publishing import LocalPublishing

    return LocalPublishing(whole_environment().get(FOLDER_VARIABLE, ""))


def _server_jobs() -> ServerJobs:
    """Return what starts jobs for the flows in this process."""
    from vgd_kernel.features.jobs.running.server_jobs import ServerJobs

    environment = whole_environment()
    return ServerJobs(partial(_connect, environment), environment)


def _connect(environment: Mapping[str, str]) -> Client:
    """Return a client of the server that this process belongs to, or of the present folder's."""
    from vgd_kernel.services.client import Client  # few flows start jobs

    return Client.connect(environment, near=Path.cwd())


__all__ = (
    "FLOW_COMMAND",
    "deployment_services",
    "js_libp2p",
    "make_services",
    "own_palette",
    "palette_manager",
    "runtime_services",
)
