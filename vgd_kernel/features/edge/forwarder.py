"""The store-and-forward loop of the *outbox* and *sql* nodes.

It reads the oldest items of a node's queue, has them delivered, and removes the finished ones, a
group at a time. A full queue holds back the node's sources, and still takes the messages that are
on their way.
"""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable

from vgd_kernel.features.edge.model import EdgeFiles, Queue, Stored
from vgd_kernel.model import Context
from vgd_kernel.nodes.storage._threaded_file import ThreadedFile
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.stable_ids import stable_id

MIN_GROUP, MAX_GROUP = 100, 1000
"""The number of items that are read together. A crash repeats one group at most."""

OVERFLOW_BYTES = 64 << 20
"""Room in a full queue for sources that cannot wait, as on a wire between workers."""


class Forwarder(ABC):
    """Forwards one node's queue. A subclass delivers the items, and lists them in `_finished`."""

    def __init__(
        self, ctx: Context, hold_bytes: float, path: str = "", min_group: int = MIN_GROUP
    ) -> None:
        """The sources wait while the queue has ``hold_bytes``."""
        self._ctx = platform(ctx)
        self._files = ctx.service(EdgeFiles)  # type: ignore[type-abstract]  # a protocol
        self._id, self._path, self._hold_bytes = stable_id(ctx), path, hold_bytes
        self._file = ThreadedFile(ctx, self._open)
        self._queue: Queue | None = None
        self._finished: list[int] = []
        self._changed = asyncio.Event()
        self._min_group = self._group = max(MIN_GROUP, min_group)
        self._damaged = 0
        self._release_sources: Callable[[], None] | None = None
        ctx.on_close(self._resume_sources)  # last, because closing may still store messages

    @abstractmethod
    async def _deliver(self, items: list[Stored]) -> None:
        """Deliver some of the first items. It returns soon, so that they leave the disk."""

    @abstractmethod
    async def _recover(self, error: Exception) -> None:
        """Report why the items cannot be read or delivered, and wait for the next attempt."""

    @abstractmethod
    def _on_drained(self) -> None:
        """Report that the queue is empty."""

    async def _prepare(self) -> None:
        """Get ready to deliver, after a pause or a failure."""
        await self._remove_finished()

    def _open(self) -> Queue:
        self._queue = self._files.open_queue(self._ctx.run_name, self._id, self._path)
        return self._queue

    @property
    def _count(self) -> int:
        return 0 if self._queue is None else self._queue.count

    async def _forward(self) -> None:
        """Deliver what an earlier run has left, and then each new item."""
        while True:
            self._changed.clear()
            try:
                await self._prepare()
                while items := await self._read():
                    await self._deliver(items)
                    await self._remove_finished()
            except Exception as error:  # noqa: BLE001 - shown as the node's fault
                await self._recover(error)
            else:
                self._on_drained()
                await self._changed.wait()

    async def _use[ResultT](self, work: Callable[[Queue], ResultT]) -> ResultT:
        """Work on the queue in its thread, and then hold back or release the sources."""
        result, is_full = await self._file.do(
            lambda queue: (work(queue), queue.count and queue.size_bytes >= self._hold_bytes)
        )
        if is_full and self._release_sources is None:
            cause = "cannot store more messages, because its outbox is full. Restore the receiver."
            self._release_sources = self._ctx.press(cause)
        elif not is_full:
            self._resume_sources()
        return result

    def _resume_sources(self) -> None:
        if self._release_sources is not None:
            self._release_sources()
            self._release_sources = None

    async def _read(self) -> list[Stored]:
        if self._queue is not None and not self._count and self._release_sources is None:
            return []
        items, damaged = await self._use(lambda queue: (queue.first(self._group), queue.damaged))
        if lost := damaged - self._damaged:
            self._damaged = damaged
            self._ctx.count({"dropped": lost})
            self._ctx.error(f"{lost:,} messages in the outbox are corrupt. Check the disk.")
        return items

    async def _remove_finished(self) -> None:
        if numbers := list(self._finished):
            await self._use(lambda queue: queue.remove(numbers))
            del self._finished[: len(numbers)]
            # what a slow receiver does not get to would be read again and again
            self._group = max(self._min_group, min(2 * len(numbers), MAX_GROUP))
