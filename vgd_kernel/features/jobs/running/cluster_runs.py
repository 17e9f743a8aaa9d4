"""Runs jobs on Dask workers that are chosen by labels and resources."""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import OnProgress
from vgd_kernel.features.jobs.running.environments import JobEnvironment
from vgd_kernel.features.jobs.running.orders import (
    Delivery,
    Order,
    topic_of,
)
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.process import EXIT_S, despite_cancellation
from vgd_kernel.services.cluster.card import WorkerCard, describe_labels
from vgd_kernel.services.cluster.handshake import why_outdated
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.interrupts import STOP_GRACE_S
from vgd_kernel.services.run_record import read_record
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.runtime.datasets import DATASETS, append_lines

FIRST_WORKER_S = 10.0
"""How long a run waits for a cluster without workers before it is submitted anyway."""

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
            workers = await asyncio.to_thread(_choose_workers, client, placement, self._labeled)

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
        return delivery.results


def _choose_workers(
    client: Any, placement: Placement, labeled: Callable[[WorkerCard], WorkerCard]
) -> list[str]:
    """Return the names of the eligible workers, or an empty list if any will do.

    Raises:
        TargetError: The labels that were set on the server leave none.
    """
    from vgd_kernel.services.cluster.card import read_cards

    # A task that waits at the scheduler goes to the first worker that joins, even an outdated one.
    with contextlib.suppress(TimeoutError):
        client.wait_for_workers(1, timeout=FIRST_WORKER_S)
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
    if not is_relabeled:
        return []
    if names := [card.name for card in cards if not card.is_outdated]:
        return names
    raise TargetError(why_outdated(cards[0].name, cards[0].version))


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
