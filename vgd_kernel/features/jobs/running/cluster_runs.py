"""Runs jobs on Dask workers that are chosen by labels and resources.

It also refuses runs that a worker of release 0.2.0 would execute incorrectly.
"""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import OnProgress
from vgd_kernel.features.jobs.running.cache import has_dated_file_names, reads_due_time
from vgd_kernel.features.jobs.running.environments import JobEnvironment
from vgd_kernel.features.jobs.running.flow_parameters import read_flow
from vgd_kernel.features.jobs.running.folder import LOG, RECORD_PANDAS_VARIABLE
from vgd_kernel.features.jobs.running.node_types import text_for_worker
from vgd_kernel.features.jobs.running.orders import (
    CAPABILITY,
    PANDAS_CAPABILITY,
    RETRY_CAPABILITY,
    Delivery,
    Order,
    topic_of,
)
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.process import EXIT_S, despite_cancellation
from vgd_kernel.features.jobs.running.targets import kind_of, read_parameters
from vgd_kernel.model.services import DUE_PARAMETER_VARIABLE, DUE_TIME_VARIABLE
from vgd_kernel.services.cluster.card import ENVIRONMENTS, WorkerCard, describe_labels
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.interrupts import STOP_GRACE_S
from vgd_kernel.services.run_record import read_record
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.runtime.append_log import add_warning
from vgd_kernel.toolkit.runtime.datasets import DATASETS, append_lines
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS

logger = logging.getLogger(__name__)


class ClusterRuns:
    """The server's side of runs on workers."""

    def __init__(
        self,
        scheduler: Callable[[], Awaitable[str]],
        identity: Path,
        deliver: Callable[[Order], Delivery],
        environment: Mapping[str, str] | None = None,
        labeled: Callable[[WorkerCard], WorkerCard] = lambda card: card,
    ) -> None:
        """Store the arguments; the cluster is not contacted before the first run.

        Args:
            scheduler: Starts the cluster when it is not there, and returns its address.
            identity: Folder of the identity for clusters with TLS.
            deliver: What the worker calls; it must be importable there.
            environment: Variables that runs get there: where the server is.
            labeled: Applies the labels that were set on the server, which Dask does not know.
        """
        self._scheduler = scheduler
        self._address = ""
        self._tasks = ClusterTasks(lambda: self._address, identity, own=True)
        self._deliver = deliver
        self._labeled = labeled
        self._environment = dict(environment or {})

    async def carry_out(
        self,
        order: Order,
        placement: Placement,
        progress: OnProgress,
        own: JobEnvironment | None = None,
    ) -> dict[str, Any]:
        """Run an order on a worker, put its files in the run's folder, and return the results.

        Raises:
            TargetError: The run failed.
            PlatformError: No worker has the labels, or the cluster lost the run.
        """
        import cloudpickle  # type: ignore[import-untyped]  # it has no types

        self._address = await self._scheduler()
        self._tasks.open()
        try:
            client = await self._tasks.client()
            workers = await asyncio.to_thread(
                _choose_workers, client, order, placement, self._labeled
            )

            async def send(order: Order) -> Delivery:
                delivery: Delivery = await self._tasks.perform(
                    cloudpickle.dumps(self._deliver),
                    placement.resources,
                    Path(order.target).name.partition(".")[0],
                    lambda text: progress(Progress(done=0, of=1, text=text)),
                    replace(order, environment={**self._environment, **order.environment}),
                    workers=workers,
                    labels=placement.labels,
                    hear=lambda event: progress(
                        Progress(done=event[0], of=event[1], text=event[2])
                    ),
                )
                return delivery

            async with _until_ended(client, topic_of(order)):
                delivery = await (own.deliver(order, send) if own else send(order))
        finally:
            await self._tasks.release()
        await asyncio.to_thread(_unpack, Path(order.folder), delivery.files)
        if delivery.error:
            record = await asyncio.to_thread(read_record, Path(order.folder))
            raise TargetError(delivery.error, **record.get("failure", {}))
        if not hasattr(delivery, "is_current"):  # it may have joined after the choice
            await asyncio.to_thread(refuse_unsupported, order)
            await asyncio.to_thread(check_finished, order)
        return delivery.results


def _choose_workers(
    client: Any, order: Order, placement: Placement, labeled: Callable[[WorkerCard], WorkerCard]
) -> list[str]:
    """Return the names of the eligible workers, or an empty list if any will do.

    Raises:
        TargetError: There are only older ones, and they cannot run it correctly.
    """
    from vgd_kernel.services.cluster.card import read_cards

    declared = read_cards(client.sync(client.scheduler.identity))
    labels = placement.labels
    is_relabeled = any(card.matches(labels) != labeled(card).matches(labels) for card in declared)
    cards = [
        card
        for card in map(labeled, declared)
        if card.matches(placement.labels)
        and all(card.resources.get(key, 0) >= need for key, need in placement.resources.items())
    ]
    if is_relabeled and not cards:
        raise TargetError(
            f"No worker has {describe_labels(labels)} and the resources for this job, because "
            "labels were changed on the server. See `vgd device list`."
        )
    if order.bundle and cards:
        if able := [card.name for card in cards if card.can(ENVIRONMENTS)]:
            return able
        raise TargetError(
            f"Worker {cards[0].name} is too old for the flow's Python environment. Upgrade it."
        )
    if order.retry_files.keys() - {WATERMARKS}:  # a worker that ignores them has no API source
        if able := [card.name for card in cards if card.can(RETRY_CAPABILITY)]:
            return able
        raise TargetError(
            "No connected worker for this job can retry from a node. Start or upgrade the worker, "
            "or run the job again."
        )
    if RECORD_PANDAS_VARIABLE in order.environment:
        able = [card.name for card in cards if card.can(PANDAS_CAPABILITY)]
        if 0 < len(able) < len(cards):
            return able
        if cards and not able:  # the recording must not keep the notebook from running
            text = f"The pandas steps were not recorded: worker {cards[0].name} is too old."
            add_warning(Path(order.folder), f"{text} Upgrade it.")
    current = [card.name for card in cards if card.can(CAPABILITY)]
    if cards and not current:
        refuse_unsupported(order)
    if is_relabeled:
        return current or [card.name for card in cards]
    return current if len(current) < len(cards) else []


@contextlib.asynccontextmanager
async def _until_ended(client: Any, topic: str) -> AsyncIterator[None]:
    """Hold back a cancellation until the worker has stopped the run, so no retry overlaps it."""
    loop, is_idle = asyncio.get_running_loop(), asyncio.Event()
    is_idle.set()

    def on_event(event: tuple[float, str]) -> None:
        loop.call_soon_threadsafe(is_idle.clear if event[1] == "started" else is_idle.set)

    async def wait() -> None:
        with contextlib.suppress(TimeoutError):  # the worker may be gone
            await asyncio.wait_for(is_idle.wait(), STOP_GRACE_S + 2 * EXIT_S)

    client.loop.add_callback(client.subscribe_topic, topic, on_event)
    try:
        yield
    except asyncio.CancelledError:
        await despite_cancellation(wait())
        raise
    finally:
        client.loop.add_callback(client.unsubscribe_topic, topic)


def _unpack(folder: Path, files: dict[str, bytes]) -> None:
    for name, content in files.items():
        path = folder / name
        if not path.resolve().is_relative_to(folder.resolve()):
            logger.warning("A worker sent the file %r, which does not belong to its run", name)
            continue
        path.parent.mkdir(parents=True, exist_ok=True)
        if name == DATASETS:  # the writes of earlier attempts count too
            append_lines(path, content)
        else:
            path.write_bytes(content)


# Compatibility checks for workers of release 0.2.0, which get the due time only as a string.

_ERROR = "vgd: error: "


def refuse_unsupported(order: Order) -> None:
    """Raise `TargetError` if a 0.2.0 worker would use the wrong time, type or code."""
    target, name = Path(order.target), order.environment.get(DUE_PARAMETER_VARIABLE, "")
    problem = ""
    if kind_of(target) == "notebook":
        parameter = (read_parameters(target) or {}).get(name)
        if parameter is not None and parameter.time_type:
            problem = f"cannot pass the due time as a {parameter.time_type}"
    else:
        steps = [entry for entry in read_flow(target) if entry["type"] == "notebook"]
        reused = (
            target.parent / str(step.get("notebook", ""))
            for step in steps
            if step.get("reuse") == "always"
        )
        if (name and steps) or any(path.is_file() and reads_due_time(path) for path in reused):
            problem = "does not pass the due time on to notebook nodes"
        if order.text != target.read_bytes() and text_for_worker(target) == order.text:
            problem = "runs built-in node types in place of a package's types of the same name"
    if order.runs_text:
        problem = "would run the changed file instead of the approved revision"
    if _is_for_another_day(order) and has_dated_file_names(target):
        problem = "uses today's date in file names instead of the due date"
    if problem:
        raise TargetError(
            f"The worker for {target.name} runs an older release, which {problem}. Upgrade the "
            "worker, or run the job on another one."
        )


def _is_for_another_day(order: Order) -> bool:
    if not (due_time := order.environment.get(DUE_TIME_VARIABLE)):
        return False
    due = datetime.fromisoformat(due_time)
    return due.date() != datetime.now(due.tzinfo).date()


def check_finished(order: Order) -> None:
    """Log what a 0.2.0 worker lacks, and fail a flow in which it left a node out."""
    log, target = Path(order.folder) / LOG, Path(order.target)
    with log.open("a+", encoding="utf-8", errors="replace", newline="\n") as file:
        file.write(
            "--- the worker runs an older release: it has no output limits and kills a stopped "
            "run without a grace period\n"
        )
        file.seek(0)
        error = next((line for line in file if line.startswith(f'{_ERROR}node "')), "")
    if error and kind_of(target) == "flow":
        raise TargetError(f"{target.name}: {error.removeprefix(_ERROR).strip()}")
