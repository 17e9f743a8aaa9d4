r"""A Dask preload script that lets the workers of any Dask cluster host flows.

    dask worker tcp://127.0.0.1:8786 --no-nanny --memory-limit 0 \
        --preload vgd_kernel.services.cluster.preload --label site=plant-1

A server whose ``VGD_SCHEDULER`` names the same scheduler finds them. Labels, resources (Dask's own
``--resources``) and flows work as with `vgd worker`. But Dask owns the process, which has these
drawbacks:

- When the scheduler exits, Dask stops the worker and all its flows. They restart from their last
  state once a worker joins the next scheduler.
- With a nanny, flows stop whenever it restarts the process: above 95 % of ``--memory-limit``, on
  ``Client.restart()``, and at the end of ``--lifetime``.
- ``Client.retire_workers`` and adaptive clusters stop workers without draining their flows.

On other machines the worker needs an identity (`vgd ca`, ``VGD_IDENTITY``), and Dask's connections
need the same authority. Without one it stays a plain Dask worker, and its log says why.

This module is an entry point that assembles the parts as a command does.
"""

import logging
from contextlib import AsyncExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from vgd_kernel.app import deployment_services
from vgd_kernel.cli.options import read_pairs
from vgd_kernel.features.deployments.worker.data_directory import wire_logs_folder
from vgd_kernel.features.deployments.worker.endpoint import Endpoint
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions, resolve_options
from vgd_kernel.model.registry import installed
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.services.cluster.card import CARD_KEY
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.settings import identity_folder, process_environment, read_settings, secrets_folder
from vgd_kernel.system.tasks import TaskSet

logger = logging.getLogger(__name__)

_open: dict[str, AsyncExitStack] = {}
"""The resources to close for each Dask worker in this process, by worker ID."""


@click.command()
@click.option(
    "--label", multiple=True, metavar="KEY=VALUE", help="Label that deployments can require."
)
async def dask_setup(worker: Any, label: tuple[str, ...]) -> None:
    """Host flows in a Dask worker; called by Dask before it registers with the scheduler.

    Args:
        worker: The `distributed.Worker`.
        label: Labels as ``key=value``.
    """
    stack = AsyncExitStack()
    endpoint = await start_hosting(worker, read_pairs(list(label)), stack)
    worker.startup_information[CARD_KEY] = lambda _: endpoint.card.to_json()
    _open[worker.id] = stack


async def start_hosting(worker: Any, labels: dict[str, str], stack: AsyncExitStack) -> Endpoint:
    """Host flows in a Dask worker until ``stack`` is closed."""
    folder = identity_folder(read_settings(Path.cwd()))
    identity = Identity(folder) if folder.exists() else None
    options = resolve_options(
        WorkerOptions(
            scheduler=worker.scheduler.address,
            labels=labels,
            resources=worker.state.total_resources,
            identity=identity,
        )
    )
    workers = secrets_folder(read_settings(Path.cwd())).parent / "workers"
    logs = wire_logs_folder(workers, options.scheduler, options.identity)
    options = replace(options, wire_logs=logs)
    tasks = TaskSet("Dask worker")

    def shut_down() -> None:
        tasks.spawn(_close(worker))

    services = deployment_services()
    heavy = services[HeavyWork].in_cluster(lambda: worker.scheduler.address, worker.security)
    return await stack.enter_async_context(
        host_flows(
            options,
            installed(),
            {**services, HeavyWork: heavy},
            process_environment(),
            on_shutdown=shut_down,
            on_scheduler=_stay,
            is_plain_dask=True,
        )
    )


async def dask_teardown(worker: Any) -> None:
    """Stop the flows; called by Dask when the worker closes."""
    stack = _open.pop(worker.id, None)
    if stack is not None:
        await stack.aclose()


async def _close(worker: Any) -> None:
    await worker.close(reason="vgd-shutdown")


def _stay(scheduler: str) -> None:
    logger.warning(
        "The server now uses %s, but a worker started with `dask worker` cannot switch to it",
        scheduler,
    )
