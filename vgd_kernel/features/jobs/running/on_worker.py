"""The Dask worker's side of a job run.

A worker that sees the run's folder (same machine or shared disk) runs there, as the server would.
Any other uses a temporary folder and sends its files back.
"""

import asyncio
import contextlib
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running import JobRunner
from vgd_kernel.features.jobs.running.environments import build_on_worker
from vgd_kernel.features.jobs.running.folder import APPENDS, FILLS_VARIABLE, RETRY_VARIABLE
from vgd_kernel.features.jobs.running.node_types import missing_package, text_for_worker
from vgd_kernel.features.jobs.running.orders import BUNDLE_PATH, Delivery, Order, topic_of
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.features.jobs.running.targets import FLOW
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.run_record import read_record
from vgd_kernel.settings import SERVER_FOLDER_VARIABLE, TASK_VARIABLE, whole_environment
from vgd_kernel.toolkit.runtime.append_log import UNKNOWN, last_attempt
from vgd_kernel.toolkit.runtime.datasets import DATASETS, append_accesses, read_accesses

POLL_S = 0.5
"""Polling interval for cancellation, because Dask does not interrupt a running task."""


def deliver_here(order: Order) -> Delivery:
    """Execute a job's run for a server; called on a worker of its Dask cluster."""
    local = {SERVER_FOLDER_VARIABLE: str(Path.cwd())}  # the worker's settings, as for deployments
    local[TASK_VARIABLE] = "1"
    return deliver(order, Runner(FLOW_COMMAND, whole_environment() | local | order.environment))


def deliver(order: Order, runner: JobRunner) -> Delivery:
    """Execute an order in the thread of a Dask task."""
    with tempfile.TemporaryDirectory(prefix="vgd-run-") as place:
        copy, folder = Path(place) / Path(order.target).name, Path(place) / "run"
        bundle = ""
        if getattr(order, "bundle", ""):
            try:
                bundle, digests = build_on_worker(order, Path(place))
            except VgdError as failure:
                return Delivery(error=str(failure))
            if digests:
                return Delivery(missing=digests)
        copy.write_bytes(order.text)
        is_shared = read_record(Path(order.folder)).get("run") == order.run
        folder.mkdir()
        log = (Path(order.folder) if is_shared else folder) / APPENDS
        if not is_shared or UNKNOWN in last_attempt(log):
            log.write_bytes(getattr(order, "appends", b""))
        if is_shared:
            if missing := missing_package(Path(order.target), order.text):
                return Delivery(error=missing)
            source = copy if getattr(order, "runs_text", False) or _differs(order) else None
            here = _run(
                order, runner, Path(order.target), Path(order.folder), order.resume, source, bundle
            )
            return Delivery(*asyncio.run(here))
        for name, content in getattr(order, "retry_files", {}).items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)
        results, error = asyncio.run(_run(order, runner, copy, folder, None, None, bundle))
        _prepare_datasets(folder / DATASETS, Path(place))
        left = {
            path.relative_to(folder).as_posix(): path.read_bytes()
            for path in folder.rglob("*")
            if path.is_file()
        }
        return Delivery(results, error, left)


def _prepare_datasets(file: Path, place: Path) -> None:
    """Leave out the files that end with the run, and the stamps that the server cannot check."""
    accesses, temporary = read_accesses(file), str(place.resolve())
    file.unlink(missing_ok=True)
    lasting = (access for access in accesses if temporary not in str(access.dataset))
    append_accesses(file, (replace(access, files=()) for access in lasting))


def _differs(order: Order) -> bool:
    """Return whether the flow that was sent differs from its file, for example by secrets."""
    with contextlib.suppress(VgdError):  # the run reports it
        return order.target.endswith(FLOW) and order.text != text_for_worker(Path(order.target))
    return False


async def _run(
    order: Order,
    runner: JobRunner,
    target: Path,
    folder: Path,
    resume: str | None,
    source: Path | None,
    bundle: str,
) -> tuple[dict[str, Any], str]:
    from distributed import get_worker

    worker, key = get_worker(), get_worker().get_current_task()

    def report(progress: Progress) -> None:
        worker.log_event(key, [progress.done, progress.of, progress.text])

    names = RETRY_VARIABLE, *([FILLS_VARIABLE] if folder == Path(order.folder) else [])
    retry = {key: value for key, value in order.environment.items() if key in names}
    worker.log_event(topic_of(order), "started")
    running = asyncio.ensure_future(
        runner.run(
            target,
            order.parameters,
            run=order.run,
            folder=folder,
            progress=report,
            resume=resume,
            kernel=order.kernel,
            traceparent=order.traceparent,
            source=source,
            variables=retry | ({BUNDLE_PATH: bundle} if bundle else {}),
        )
    )
    while not running.done():
        await asyncio.wait({running}, timeout=POLL_S)
        task = worker.state.tasks.get(key)
        if task is None or task.state not in ("executing", "long-running"):
            running.cancel()  # the server has canceled the task
    worker.log_event(topic_of(order), "ended")
    try:
        return (outcome := await running).results | outcome.unmasked, ""
    except VgdError as error:
        return {}, str(error)
