"""The `HeavyWork` service, which runs node code in a thread, a process or on Dask."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Receive, RunIn
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.heavy.pool import Pool
from vgd_kernel.services.heavy.work import Work, detach_requests, restore_requests
from vgd_kernel.toolkit.runtime.folders import current
from vgd_kernel.toolkit.runtime.platform_context import platform

Call = Callable[[Any], Awaitable[Any]]


class Heavy:
    """Implements `vgd_kernel.model.services.HeavyWork`."""

    def __init__(self, pool: Pool, tasks: ClusterTasks, *, is_in_task: bool = False) -> None:
        """``is_in_task``: this process is part of a Dask task, so that ``dask`` means here."""
        self.is_in_task = is_in_task
        self._pool = pool
        self._tasks = tasks

    @property
    def tasks(self) -> ClusterTasks:
        """The connection to the cluster, for work that builds its own task graph."""
        return self._tasks

    def in_cluster(self, find: Callable[[], str], security: Any = None) -> Heavy:
        """Return the service for a worker whose nodes send tasks to its own cluster.

        ``find`` returns the scheduler's current address. ``security`` is a `distributed.Security`,
        and defaults to the client identity.
        """
        return Heavy(self._pool, self._tasks.of(find, security))

    def handler(
        self,
        ctx: Context,
        run_in: RunIn,
        work: Work,
        *,
        take: Callable[[Message], Any],
        send: Callable[[Message, Any], None],
    ) -> Receive:
        return _in_order(self._call(ctx, run_in, work), take, send)

    def _call(self, ctx: Context, run_in: RunIn, work: Work) -> Call:
        """Acquire the pool or cluster until the node stops, and return a call into it."""
        if run_in == "dask" and self.is_in_task:
            run_in = "process"
        place = self._tasks if run_in == "dask" else self._pool
        folder = current.folder  # a node starts in its folder
        call: Call
        match run_in:
            case "thread":
                # nothing else would end a step that has no time limit
                interrupts = not platform(ctx).has_time_limit
                call = partial(self._pool.in_thread, folder.wrap(work), interrupts=interrupts)
            case "process":
                packed = folder.portable(_packed(work), is_remote=False)
                call = _without_requests(partial(self._pool.in_process, packed, folder=folder))
            case "dask":
                task = (
                    folder.portable(_packed(work), is_remote=True),
                    platform(ctx).resources,
                    ctx.node_type,
                    partial(ctx.log, level="warn"),
                )
                call = _without_requests(partial(self._tasks.perform, *task, folder=folder))
            case "loop":
                raise ValueError("work on the loop needs no service")
        place.open()
        ctx.on_close(place.release)
        return call


def _packed(work: Work) -> bytes:
    """Return a function as bytes.

    Raises:
        ExpressionError: It refers to something that cannot be pickled.
    """
    import cloudpickle  # type: ignore[import-untyped]  # it has no types

    try:
        return bytes(cloudpickle.dumps(work))
    except Exception as error:  # noqa: BLE001 - whatever a value raises that cannot
        raise ExpressionError(
            f"The function cannot be pickled for another process: {error}. Open files and "
            "connections inside the function, or run it in a thread."
        ) from None


def _without_requests(call: Call) -> Call:
    """Wrap a remote call so that open HTTP requests stay in this process."""

    async def leaving(value: Any) -> Any:
        value, left = detach_requests(value)
        return restore_requests(await call(value), left)

    return leaving


def _in_order(
    call: Call, take: Callable[[Message], Any], send: Callable[[Message, Any], None]
) -> Receive:
    """Return a handler that runs calls concurrently but sends results and errors in order."""
    last = asyncio.Event()
    last.set()

    async def receive(msg: Message) -> None:
        nonlocal last
        before, last = last, asyncio.Event()
        own = last
        try:
            try:
                result = await call(take(msg))
            finally:
                await before.wait()
            send(msg, result)
        finally:
            own.set()

    return receive
