"""Runs model replicas on Dask workers, at most one per version and worker.

A batch is a task that prefers its replica's worker. If that worker is lost, Dask gives the task to
another one, which reports that it lacks the model and is sent the file. The replica thus moves
without a failed request.
"""

import asyncio
import contextlib
import uuid
from collections import Counter
from collections.abc import Callable
from typing import Any

from vgd_kernel.features.serving.errors import brief
from vgd_kernel.features.serving.loading import Loaded, load
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.replicas import Replica
from vgd_kernel.features.serving.rows import Outputs, Rows
from vgd_kernel.features.serving.versions import Version
from vgd_kernel.model.errors import VgdError, WorkerLostError
from vgd_kernel.services.cluster.card import unreserved
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks

WORKER_WAIT_S = 60.0
"""How long the first replica waits for a cluster to have a worker."""

TASK_LIMIT_S = 300.0
UNLOAD_LIMIT_S = 2.0

_NO_WORKERS = (
    "The Dask cluster has no workers to run the model. Start one, or upgrade an outdated one: "
    "vgd worker"
)

_loaded: dict[str, Loaded] = {}
"""On a worker: its models by the key of their replica."""


class DaskReplicas:
    """Starts replicas on the workers that have the fewest."""

    def __init__(self, tasks: ClusterTasks, registry: Registry) -> None:
        """``tasks`` must stay open for as long as any replica runs."""
        self.tasks = tasks
        self.registry = registry
        self.running: set[DaskReplica] = set()

    async def start(self, version: Version) -> Replica | None:
        taken = {each.worker for each in self.running if each.version == version}
        workers = await self.workers(wait_s=0 if taken else WORKER_WAIT_S)
        load_by_worker = Counter(each.worker for each in self.running)
        free = sorted(set(workers) - taken, key=lambda worker: (load_by_worker[worker], worker))
        if not free and taken:
            return None
        if not free:
            raise WorkerLostError(_NO_WORKERS)
        replica = DaskReplica(self, version, free[0])
        replica.classes = tuple((await replica.run([])).get("classes", ()))
        self.running.add(replica)
        return replica

    async def on_client(self, work: Callable[[Any], Any], limit_s: float = TASK_LIMIT_S) -> Any:
        """Await ``work(client)`` on the loop of the client.

        Raises:
            VgdError: The work raised it, or the cluster failed.
        """
        client = await self.tasks.client()

        async def limited() -> Any:
            try:
                async with asyncio.timeout(limit_s):
                    return await work(client)
            except VgdError:
                raise
            except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 - Dask's, of any type
                raise WorkerLostError(
                    f"The Dask cluster did not run the model ({brief(error)}); expected a "
                    f"response within {limit_s:g} s from a worker with visualgriddev[serving]."
                ) from None

        running = asyncio.run_coroutine_threadsafe(limited(), client.loop.asyncio_loop)
        return await asyncio.wrap_future(running)

    async def workers(self, *, wait_s: float) -> list[str]:
        async def addresses(client: Any) -> list[str]:
            if wait_s:
                with contextlib.suppress(TimeoutError):
                    await client.wait_for_workers(1, timeout=wait_s)
            return unreserved(await client.scheduler.identity())

        workers: list[str] = await self.on_client(addresses)
        return workers


class DaskReplica:
    def __init__(self, cluster: DaskReplicas, version: Version, worker: str) -> None:
        """The first batch loads the model. An empty batch returns its ``classes``."""
        self.classes: tuple[str, ...] = ()
        self.version = version
        self.worker = worker
        self._cluster = cluster
        self._key = uuid.uuid4().hex

    async def run(self, rows: Rows) -> Outputs:
        outputs = await self._submit(rows, None)
        if outputs is None:
            # Dask may have moved the task from a lost worker to a reserved or outdated one.
            usable = await self._cluster.workers(wait_s=0)
            if self.worker not in usable:
                self.worker = next(iter(usable), "")
            if not self.worker:
                raise WorkerLostError(_NO_WORKERS)
            content = await asyncio.to_thread(self._cluster.registry.read, self.version)
            outputs = await self._submit(rows, content)
        assert outputs is not None, "with its file a worker loads the model"
        return outputs

    async def close(self) -> None:
        self._cluster.running.discard(self)
        with contextlib.suppress(VgdError):  # a worker that is gone has unloaded it
            await self._cluster.on_client(
                lambda client: client.run(_unload, self._key, workers=[self.worker]), UNLOAD_LIMIT_S
            )

    async def _submit(self, rows: Rows, content: bytes | None) -> Outputs | None:
        async def task(client: Any) -> Any:
            file = content and await client.scatter(content, hash=False, direct=False)
            future = client.submit(
                _answer, _Batch(self._key, self.version, rows), file,
                key=f"predict-{uuid.uuid4().hex}", workers=[self.worker], allow_other_workers=True,
            )  # fmt: skip
            return await client.gather(future, direct=False)

        answer: tuple[str, Outputs | VgdError | None] = await self._cluster.on_client(task)
        self.worker, outputs = answer
        if isinstance(outputs, VgdError):
            raise outputs
        return outputs


class _Batch:
    """The arguments of a task, in a form that Dask does not search for keys and tasks."""

    def __init__(self, key: str, version: Version, rows: Rows) -> None:
        self.key, self.version, self.rows = key, version, rows


def _answer(batch: _Batch, content: bytes | None) -> tuple[str, Outputs | VgdError | None]:
    """Run a batch; return the worker's address and the outputs, or None if it lacks the model."""
    from distributed import get_worker

    worker, version = get_worker().address, batch.version
    try:
        if content is not None:
            _loaded[batch.key] = load(bytes(content), version.recipe, version.signature.features)
        if batch.key not in _loaded:
            return worker, None
        model = _loaded[batch.key]
        return worker, model(batch.rows) if batch.rows else {"classes": list(model.classes)}
    except VgdError as error:  # returned, since a worker logs what a task raises with its data
        return worker, error


def _unload(key: str) -> None:
    _loaded.pop(key, None)
