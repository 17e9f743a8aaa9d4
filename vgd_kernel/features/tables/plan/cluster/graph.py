"""A Dask task graph over partitions, and its computation with progress and cancellation."""

import asyncio
import contextlib
import math
import operator
import pickle
import uuid
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent import futures
from dataclasses import dataclass, field
from typing import Any

import cloudpickle  # type: ignore[import-untyped]  # it has no types
import polars as pl
from dask.task_spec import Task, TaskRef

from vgd_kernel.features.tables.plan.cluster import tasks
from vgd_kernel.features.tables.plan.cluster.tasks import ClusterError, Plan, Report, Slot
from vgd_kernel.features.tables.plan.lowering.query import NotLowered
from vgd_kernel.features.tables.plan.process import QueryError
from vgd_kernel.features.tables.plan.query_resources import Work

SCRATCH = Slot(0)
"""An argument that stands for a temporary folder, which lasts as long as the task."""

_POLL_S = 0.1
_WORKER_POLL_S = 1.0
_DOWNLOADS = 4
"""Most results that are in memory at once."""

_MEMORY_SHARE = 1 / 10
"""Of a thread's memory for one partition: a task makes copies, and Dask holds finished ones."""


@dataclass(eq=False, slots=True)
class Partition:
    """A call that gives a LazyFrame. It is made once in each task that uses it.

    Attributes:
        arguments: Other partitions, the results of tasks, and plain values.
        measures: The checks' queries on it, which the first task that stores its rows includes.
    """

    function: bytes
    arguments: Sequence[Any]
    measures: list[Partition] = field(default_factory=list)


def remote(function: Callable[..., Any]) -> Callable[..., Partition]:
    """Return a function that plans a call of another one."""
    packed = cloudpickle.dumps(function)
    return lambda *arguments: Partition(packed, arguments)


_load, _load_stored = remote(tasks.load), remote(tasks.load_stored)


def _lineage(outputs: Sequence[Partition]) -> list[Partition]:
    """Return the calls that one task makes for some partitions, each after its arguments."""
    calls: dict[Partition, None] = {}

    def visit(partition: Partition) -> None:
        for each in partition.arguments:
            if isinstance(each, Partition) and each not in calls:
                visit(each)
        calls[partition] = None

    for output in outputs:
        visit(output)
    return list(calls)


def _plan(outputs: Sequence[Partition]) -> tuple[Plan, list[TaskRef]]:
    """Return the plan of a task, and the tasks whose results it takes."""
    partitions = _lineage(outputs)
    inputs = {x.key: x for each in partitions for x in each.arguments if isinstance(x, TaskRef)}
    slots = {each: number for number, each in enumerate([*inputs, *partitions], 1)}

    def slot(value: Any) -> Any:
        if isinstance(value, TaskRef):
            return Slot(slots[value.key])
        return Slot(slots[value]) if isinstance(value, Partition) else value

    calls = pickle.dumps([(each.function, [*map(slot, each.arguments)]) for each in partitions])
    return Plan(pl.__version__, calls, [slots[each] for each in outputs]), [*inputs.values()]


class Graph:
    """Tasks that depend only on files, so that Dask can repeat those of a lost worker.

    Attributes:
        threads: Those of all workers, when the query began.
        partition_bytes: The size of a partition that suits the smallest worker.
    """

    def __init__(self, client: Any, work: Work) -> None:
        """Raise `ClusterError` if the scheduler does not answer."""
        self._client, self._work = client, work
        self._tasks: dict[Any, Task] = {}
        self._held: dict[Any, Any] = {}
        self._worth_holding: set[Any] = set()
        self._report_tasks: dict[Any, TaskRef] = {}  # by the key of the task that stores
        self._reports: dict[Any, Report] = {}
        self._measurers: dict[Partition, tuple[TaskRef, int]] = {}
        self._plugins: list[str] = []
        self._token = uuid.uuid4().hex
        with self._asking():
            workers = client.sync(client.scheduler.identity)["workers"].values()
        self.threads = max(1, sum(each["nthreads"] for each in workers))
        limits = ((each["memory_limit"] or math.inf) / each["nthreads"] for each in workers)
        self.partition_bytes: float = _MEMORY_SHARE * min(limits, default=math.inf)

    @contextlib.contextmanager
    def _asking(self) -> Iterator[None]:
        if self._client.status != "running":
            raise _failure(ConnectionError("the scheduler is not connected"))
        try:
            yield
        except Exception as error:  # whatever a worker or the connection raises
            raise _failure(error) from error

    def close(self) -> None:
        """Let the workers forget the rows and the plugins that they hold."""
        while self._held:
            self._held.popitem()[1].release()
        while self._plugins:
            name = self._plugins.pop()
            with contextlib.suppress(ClusterError), self._asking():
                self._client.unregister_worker_plugin(name)

    def install(self, plugin: Any) -> str:
        """Give a plugin to all workers, also to those that join later; return its name."""
        self._plugins.append(name := f"table-{self._token}-{len(self._plugins)}")
        with self._asking():
            self._client.register_plugin(plugin, name=name)
        return name

    def add(self, function: Callable[..., Any], *arguments: Any) -> TaskRef:
        key = f"table-{function.__name__}-{self._token}", len(self._tasks)
        self._tasks[key] = Task(key, function, *arguments)
        return TaskRef(key)

    def call(self, call: Partition) -> TaskRef:
        """Add a task for a call whose result is no table."""
        plan, inputs = _plan([call])
        return self.add(tasks.call, plan, *inputs)

    def store(self, partition: Partition, buckets: int = 0, *, measures: bool = True) -> TaskRef:
        """Add a task that computes a partition, and the ``measures`` that no other task has."""
        pending = (x for each in _lineage([partition]) for x in each.measures if measures)
        own = [each for each in pending if each not in self._measurers]
        plan, inputs = _plan([partition, *own])
        task = self.add(tasks.store, plan, buckets, *inputs)
        self._measurers |= {each: (task, at) for at, each in enumerate(own)}
        self._report_tasks[task.key] = self.add(operator.getitem, task, -1)
        return task

    def stored(self, partition: Partition) -> Partition:
        """Return a partition that is computed once, however many tasks use it."""
        self._worth_holding.add((task := self.store(partition)).key)
        return _load_stored(task)

    def row_counts(self, stored: Sequence[Partition]) -> TaskRef:
        """Add a task that lists the numbers of rows of `stored` partitions."""
        return self.add(tasks.row_counts, *(self._report_tasks[x.arguments[0].key] for x in stored))

    def persist(self, stored: Sequence[Partition]) -> list[Report]:
        """Compute `stored` partitions, which the workers then hold."""
        keys = [each.arguments[0].key for each in stored]
        self._request_reports(keys, holds=set(keys))
        return [self._reports[key] for key in keys]

    def shuffled(
        self, partitions: Sequence[Partition], bucket: pl.Expr, count: int
    ) -> list[Partition]:
        """Move each row to the partition with the number ``bucket``, keeping the rows' order."""
        mark = remote(lambda table: table.with_columns(bucket.alias(tasks.BUCKET)))
        splits = [self.store(mark(each), count) for each in partitions]
        buckets = [[self.add(operator.getitem, x, at) for x in splits] for at in range(count)]
        self._worth_holding.update(piece.key for pieces in buckets for piece in pieces)
        return [_load(*pieces) for pieces in buckets]

    def measurements(self, measures: Sequence[Partition]) -> pl.DataFrame:
        """Return the rows of some `Partition.measures`, whose partitions have been stored."""
        places = [self._measurers[each] for each in measures]
        self._request_reports([task.key for task, _ in places], holds=())
        return tasks.load(*(self._reports[x.key].measurements[at] for x, at in places)).collect()

    def _request_reports(self, keys: Sequence[Any], holds: Collection[Any]) -> None:
        missing = [key for key in dict.fromkeys(keys) if key not in self._reports]
        for at, report in self._compute([self._report_tasks[key] for key in missing], holds):
            self._reports[missing[at]] = report

    def values(self, refs: Sequence[TaskRef]) -> list[Any]:
        """Return the results of tasks; see `compute`."""
        results = dict(self.compute(refs))
        return [results[at] for at in range(len(refs))]

    def compute(self, refs: Sequence[TaskRef], *, holds: bool = False) -> Iterator[tuple[int, Any]]:
        """Yield the position and result of each task as it ends.

        With ``holds``, the workers keep the stored and shuffled rows on the way for later calls.

        Raises:
            ClusterError: The cluster has failed.
            QueryError: polars has.
            CancelledError: The work was cancelled, and so were the remaining tasks.
        """
        return self._compute(refs, self._worth_holding if holds else ())

    def _compute(
        self, refs: Sequence[TaskRef], holds: Collection[Any]
    ) -> Iterator[tuple[int, Any]]:
        if not refs:
            return
        own = {each.key for each in refs}
        on_the_way = [  # their reports also show the progress
            key
            for key in self._needed(refs)
            if key in self._report_tasks and own.isdisjoint((key, self._report_tasks[key].key))
        ]
        watched = [*refs, *(self._report_tasks[key] for key in on_the_way)]
        for at, result in self._results(watched, holds):
            if at >= len(refs):
                self._reports[on_the_way[at - len(refs)]] = result
                continue
            if refs[at].key in self._report_tasks:
                self._reports[refs[at].key] = result[-1]
            yield at, result

    def _results(
        self, watched: Sequence[TaskRef], holds: Collection[Any]
    ) -> Iterator[tuple[int, Any]]:
        keys, needed = [each.key for each in watched], self._needed(watched)
        held = [key for key in needed if key in holds]
        with self._asking():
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
