"""A Dask task graph over partitions, and its computation with progress and cancellation."""

import asyncio
import operator
import uuid
from collections.abc import Callable, Iterator, Sequence
from concurrent import futures
from functools import partial
from typing import Any

import cloudpickle  # type: ignore[import-untyped]  # it has no types
import polars as pl
from dask.task_spec import Task, TaskRef

from vgd_kernel.features.tables.plan.cluster import tasks
from vgd_kernel.features.tables.plan.cluster.tasks import ClusterError
from vgd_kernel.features.tables.plan.lowering.query import NotLowered
from vgd_kernel.features.tables.plan.process import QueryError
from vgd_kernel.features.tables.plan.query_resources import Work

type Partition = Task
"""A nested task that gives a LazyFrame. It is computed as part of the task that contains it."""

_STORING = tasks.store, operator.getitem
_POLL_S = 0.1
_WORKER_POLL_S = 1.0
_DOWNLOADS = 4
"""Most results that are in memory at once."""


def remote(function: Callable[..., Any]) -> Callable[..., Partition]:
    """Return a function that builds a nested call of another one."""
    return partial(Task, None, tasks.apply, pl.__version__, cloudpickle.dumps(function))


class Graph:
    """Tasks that depend only on files, so that Dask can repeat those of a lost worker."""

    def __init__(self, client: Any, work: Work) -> None:
        self._client, self._work = client, work
        self._tasks: dict[Any, Task] = {}
        self._held: dict[Any, Any] = {}
        self._token = uuid.uuid4().hex

    def close(self) -> None:
        """Let the workers forget the rows that they hold."""
        while self._held:
            self._held.popitem()[1].release()

    def add(self, function: Callable[..., Any], *arguments: Any) -> TaskRef:
        key = f"table-{function.__name__}-{self._token}", len(self._tasks)
        self._tasks[key] = Task(key, function, *arguments)
        return TaskRef(key)

    def stored(self, partition: Partition) -> Partition:
        """Return a partition that is computed once, however many tasks use it."""
        return Task(None, tasks.load, self.add(tasks.store, partition))

    def shuffled(
        self, partitions: Sequence[Partition], bucket: pl.Expr, count: int
    ) -> list[Partition]:
        """Move each row to the partition with the number ``bucket``, keeping the rows' order."""
        mark = remote(lambda table: table.with_columns(bucket.alias(tasks.BUCKET)))
        splits = [self.add(tasks.split, mark(each), count) for each in partitions]
        return [
            Task(None, tasks.load, *(self.add(operator.getitem, each, number) for each in splits))
            for number in range(count)
        ]

    def values(self, refs: Sequence[TaskRef]) -> list[Any]:
        """Return the results of tasks; see `compute`."""
        results = dict(self.compute(refs))
        return [results[at] for at in range(len(refs))]

    def compute(self, refs: Sequence[TaskRef], *, holds: bool = True) -> Iterator[tuple[int, Any]]:
        """Yield the position and result of each task as it ends.

        With ``holds``, the workers keep the stored and shuffled rows on the way for later calls.

        Raises:
            ClusterError: The cluster has failed.
            QueryError: polars has.
            CancelledError: The work was cancelled, and so were the remaining tasks.
        """
        if not refs:
            return
        splits = [each for each in self._needed(refs).values() if each.func is tasks.split]
        watched = [*refs, *(self.add(len, TaskRef(each.key)) for each in splits)]  # for progress
        if self._client.status != "running":
            raise _failure(ConnectionError("the scheduler is not connected"))
        keys = [each.key for each in watched]
        needed, own = self._needed(watched), set(keys)
        stored = (key for key, each in needed.items() if each.func in _STORING and key not in own)
        held = list(stored) if holds else []
        submitted = self._client.get(needed, keys + held, sync=False)
        self._held |= zip(held, submitted[len(keys) :], strict=True)
        submitted = submitted[: len(keys)]
        loop, slots = self._client.loop.asyncio_loop, asyncio.Semaphore(_DOWNLOADS)
        pending = {
            asyncio.run_coroutine_threadsafe(self._download(future, slots), loop): at
            for at, future in enumerate(submitted)
        }
        watching = asyncio.run_coroutine_threadsafe(self._watch_workers(), loop)
        try:
            while pending:
                done = len(watched) - len(pending)
                is_waiting = self._work.lacks_workers
                activity = "waiting for a Dask worker" if is_waiting else "running on the cluster"
                self._work.progress(f"{activity}, {done:,} of {len(watched):,} tasks")
                for download in futures.wait(pending, _POLL_S, futures.FIRST_COMPLETED).done:
                    at, result = pending.pop(download), _result(download)
                    submitted[at].release()
                    if at < len(refs):
                        yield at, result
                    loop.call_soon_threadsafe(slots.release)
        finally:
            watching.cancel()
            for download in pending:
                download.cancel()
            for future in submitted:
                future.release()

    async def _watch_workers(self) -> None:
        """Keep `Work.lacks_workers` current, because Dask waits for a worker silently."""
        try:
            while True:
                await asyncio.sleep(_WORKER_POLL_S)
                self._work.lacks_workers = not await self._client.scheduler.ncores()
        except OSError:
            return  # the downloads report a lost scheduler
        finally:
            self._work.lacks_workers = False

    async def _download(self, future: Any, slots: asyncio.Semaphore) -> Any:
        await future.exception()  # waits for it
        await slots.acquire()
        return await self._client.gather(future, direct=False, asynchronous=True)

    def _needed(self, refs: Sequence[TaskRef]) -> dict[Any, Task]:
        needed, keys = {}, [each.key for each in refs]
        while keys:
            if (key := keys.pop()) not in needed and key not in self._held:
                needed[key] = self._tasks[key]
                keys.extend(needed[key].dependencies)
        return needed


def _result(download: futures.Future[Any]) -> Any:
    try:
        return download.result()
    except ClusterError, NotLowered:
        raise
    except pl.exceptions.PolarsError as error:
        raise QueryError(f"The query engine failed ({str(error).splitlines()[0]}).") from error
    except Exception as error:  # whatever a worker or the connection raises
        raise _failure(error) from error


def _failure(error: Exception) -> ClusterError:
    return ClusterError(
        f"The Dask cluster could not finish the query ({type(error).__name__}: {error}). Check "
        "that the scheduler is running and that every worker has enough memory and the table "
        "packages, then run the flow again."
    )
