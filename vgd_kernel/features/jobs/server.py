"""Sets up the job scheduler and its runner in a server."""

import asyncio
import time
from functools import partial

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.jobs.rollout_warnings import RolloutWarnings
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.cluster_runs import ClusterRuns
from vgd_kernel.features.jobs.running.folder import KERNEL_START_VARIABLE
from vgd_kernel.features.jobs.running.on_worker import deliver_here
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.features.jobs.sandboxes import JobSandboxes
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.migrations import MIGRATIONS
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.settings import SERVER_FOLDER_VARIABLE, identity_folder, whole_environment

CLUSTER_START_S = 30.0
"""Longest wait for the scheduler of the own cluster; it takes a second on an idle machine."""


def setup(platform: Platform) -> Hooks:
    own = platform.settings[ScheduleSettings]
    url = platform.notebook_environment.get("VGD_SERVER_URL")
    if url and not own.public_url and not own.space_name:  # for the links in notifications
        platform.settings = platform.settings.with_values({"schedule": {"public_url": url}})
    settings, store, deployments = platform.settings, platform.store, platform[Deployments]
    own = settings[ScheduleSettings]
    client = settings.cluster.client_identity or identity_folder(settings)
    environment = {**platform.notebook_environment, **settings.sandbox.for_jobs()}
    local = {
        KERNEL_START_VARIABLE: str(own.kernel_start_s),
        SERVER_FOLDER_VARIABLE: str(platform.root),
    }
    runner = Runner(
        FLOW_COMMAND,
        {**whole_environment(), **local, **environment},
        ClusterRuns(
            partial(_dask_scheduler, deployments),
            client,
            deliver_here,
            environment,
            labeled=lambda card: deployments.controller.labeled(card),
        ),
    )
    runner.cache = Cache.of(settings)
    runner.give = platform.secrets.inject_for_remote
    schedule = Schedule(
        store,
        runner,
        platform.root,
        own,
        send=deployments.send,
        may_run=platform.standing.refusal,
        has_editors=own.space_name.startswith("@")
        if own.space_name
        else settings.rights.has_editors,
        leading=deployments.controller.leading,
        secrets=platform.secrets,
    )
    sandboxes = JobSandboxes(store, deployments.sandboxes.access, platform.root)
    schedule.calls.variables = sandboxes.variables
    platform.provide(schedule=schedule, runner=runner, job_sandboxes=sandboxes)
    rollout_warnings = RolloutWarnings(store, platform.root, deployments, schedule.execution)
    controller = deployments.controller
    controller.jobs_on = lambda card: schedule.names_on(controller.labeled(card))
    schedule.execution.review = rollout_warnings.review

    async def start() -> None:
        await rollout_warnings.resume()
        await schedule.start()

    async def stop() -> None:
        await schedule.close()
        await rollout_warnings.close()

    return Hooks(
        before_start=lambda: platform.migrate("jobs", MIGRATIONS),
        start=start,
        drain=partial(schedule.drain, settings.cluster.job_wait_s),
        stop=stop,
        follow_move=schedule.follow_move,
        has_work=lambda: store[JobTable].waits() or bool(store[RunTable].unfinished()),
    )


async def _dask_scheduler(deployments: Deployments) -> str:
    """Start the cluster when it is not there; return the address of its Dask scheduler.

    Raises:
        PlatformError: It cannot be used, or does not start in time.
    """
    until_s = time.monotonic() + CLUSTER_START_S
    while not (cluster := deployments.workers())["scheduler"]:
        if cluster["problem"] or time.monotonic() > until_s:
            reason = cluster["problem"] or "its scheduler did not start"
            raise PlatformError(
                f"No Dask cluster is available: {reason}. See the server log, or remove the "
                "placement to run the job on the server's machine."
            )
        await asyncio.sleep(0.05)
    return str(cluster["scheduler"])
