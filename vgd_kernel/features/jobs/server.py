"""Sets up the job scheduler and its runner in a server, and migrates the secrets of old jobs."""

import asyncio
import contextlib
import json
import logging
import time
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.notebook_secrets import secrets_in, shown
from vgd_kernel.features.jobs.rollout_warnings import RolloutWarnings
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.cluster_runs import ClusterRuns
from vgd_kernel.features.jobs.running.folder import KERNEL_START_VARIABLE, LOG
from vgd_kernel.features.jobs.running.masking import masked, masked_output
from vgd_kernel.features.jobs.running.on_worker import deliver_here
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.features.jobs.sandboxes import JobSandboxes
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.validation import stored_parameters
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.run_record import read_record, write_record
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import VALUE
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.services.store import Store
from vgd_kernel.settings import SERVER_FOLDER_VARIABLE, identity_folder, whole_environment
from vgd_kernel.system.files import write_atomic

CLUSTER_START_S = 30.0
"""Longest wait for the scheduler of the own cluster; it takes a second on an idle machine."""

logger = logging.getLogger(__name__)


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
    schedule.execution.review = rollout_warnings.review

    async def start() -> None:
        await rollout_warnings.resume()
        await schedule.start()

    async def stop() -> None:
        await schedule.close()
        await rollout_warnings.close()

    async def migrate() -> None:
        try:
            await asyncio.to_thread(move_secrets, store, platform.secrets, platform.root)
        except PlatformError as error:  # the jobs run anyway
            logger.warning("Old jobs keep their secret parameters until the next start: %s", error)

    return Hooks(
        before_start=migrate,
        start=start,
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


def move_secrets(store: Store, secrets: SecretStore, root: Path) -> None:
    """Move the secret parameters of earlier releases' jobs to the secret store. Blocks.

    It covers jobs, their runs and the runs' files. An interrupted migration is repeated.

    Raises:
        PlatformError: The secrets or the database cannot be written.
    """

    def moved(job: Job, values: dict[str, Any]) -> dict[str, Any]:
        if (references := stored_parameters(secrets, root / job.target, values)) != values:
            wait_until_shared(secrets.folder)
        return references

    if not (jobs := store[JobTable].unmigrated()):
        return
    for job in (job for job in jobs if job.target.endswith((".ipynb", ".json"))):
        for run in store[RunTable].of(job.id):
            if (new := moved(job, run.parameters)) != run.parameters:
                places = secrets.used_by([{"id": "", "type": "", "parameters": new}]).values()
                values = [*secrets_in(run.parameters), *(place[VALUE] for place in places)]
                recorded = shown(run.parameters) if job.target.endswith(".ipynb") else new
                with contextlib.suppress(OSError, ValueError, KeyError):  # deleted or edited since
                    _mask_files(root, run, values, {"parameters": recorded})
                changes = {"parameters": new, "error": masked(run.error, values)}
                store[RunTable].save(run.model_copy(update=changes))
        if (new := moved(job, job.parameters)) != job.parameters:
            store[JobTable].change(job.model_copy(update={"parameters": new}))
    store[JobTable].finish_migration()


def _mask_files(root: Path, run: JobRun, secrets: list[str], parameters: dict[str, Any]) -> None:
    if not run.folder:
        return
    folder = root / run.folder
    if record := read_record(folder):
        error = masked(record.get("error", ""), secrets)
        write_record(folder, record | parameters | {"error": error})
    for report in folder.glob(".page*"):  # it is rendered again
        report.unlink()
    for log in folder.glob(LOG):
        write_atomic(log, masked(log.read_text("utf-8", "replace"), secrets).encode())
    if run.output:
        copy = json.loads((root / run.output).read_bytes())
        copy["metadata"]["papermill"] |= parameters
        for cell in (cell for cell in copy["cells"] if "outputs" in cell):
            cell["outputs"] = [masked_output(each, secrets) for each in cell["outputs"]]
            if "injected-parameters" in cell["metadata"].get("tags", ()):
                cell["source"] = masked(cell["source"], secrets)
        write_atomic(root / run.output, json.dumps(copy, indent=1).encode())
