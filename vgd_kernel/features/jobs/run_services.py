"""Provides run history and the services of the notebook, job, notify and email nodes."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.jobs.mailer import Mailer
from vgd_kernel.model.services import JobStarter, NotebookRunner, StepDigests
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.services.run_record import HistoryFactory, RunHistory
from vgd_kernel.settings import Settings, whole_environment

if TYPE_CHECKING:
    from vgd_kernel.features.jobs.running.notebooks import Notebooks
    from vgd_kernel.features.jobs.running.server_jobs import ServerJobs
    from vgd_kernel.model.flow import FlowDocument
    from vgd_kernel.model.registry import Registry
    from vgd_kernel.services.client import Client

FLOW_COMMAND = (sys.executable, "-P", "-m", "vgd_kernel.features.jobs.cli.flow_process")
"""Starts the process that runs the flow of a job."""


def services(settings: Settings) -> dict[type, object]:
    return {
        NotebookRunner: LazyProxy(partial(_notebooks, settings.flows.heavy_workers)),
        JobStarter: LazyProxy(_server_jobs),
        Mailer: LazyProxy(partial(_mailer, settings)),
        HistoryFactory: _history,
        StepDigests: _step_digest,
    }


def _history(folder: Path, document: FlowDocument, registry: Registry) -> RunHistory:
    from vgd_kernel.features.jobs.run_history.writer import HistoryWriter

    return HistoryWriter(folder, document, registry)


def _step_digest(*arguments: Any) -> str:
    from vgd_kernel.features.jobs.run_history.items import step_digest

    return step_digest(*arguments)


def _notebooks(at_once: int) -> Notebooks:
    from vgd_kernel.features.jobs.running.notebooks import Notebooks
    from vgd_kernel.features.jobs.running.runner import Runner

    environment = whole_environment()
    return Notebooks(Runner(FLOW_COMMAND, environment), at_once, environment)


def _server_jobs() -> ServerJobs:
    from vgd_kernel.features.jobs.running.server_jobs import ServerJobs

    environment = whole_environment()
    return ServerJobs(partial(_connect, environment), environment)


def _mailer(settings: Settings) -> Mailer:
    from vgd_kernel.features.jobs.settings import ScheduleSettings

    own, environment = settings[ScheduleSettings], whole_environment()
    is_on_hub = bool(own.space_name or environment.get("VGD_HUB_SERVICE"))
    return Mailer(own, partial(_connect, environment), is_on_hub)


def _connect(environment: Mapping[str, str]) -> Client:
    """Return a client of the server that this process belongs to, or of the present folder's."""
    from vgd_kernel.services.client import Client  # few flows start jobs

    return Client.connect(environment, near=Path.cwd())
