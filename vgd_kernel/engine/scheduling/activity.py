"""Tracks a run's tasks and pending timers, to detect when the run is idle."""

import asyncio
from collections import Counter
from collections.abc import Callable, Collection, Coroutine, Hashable, Mapping
from itertools import takewhile
from typing import Any

from vgd_kernel.engine.folder_use import FolderUse
from vgd_kernel.engine.scheduling.scheduler import Scheduler

PAUSE_S = 0.2
"""After a longer idle time, a user's message restarts `Activity.duration_s`. The messages that a
loop sends follow each other sooner, so they are timed together."""


class Activity:
    """Counts the work that keeps a run busy, and wakes waiters when the run becomes idle.

    Attributes:
        closed: No more tasks are started.
        begun: The number of tasks started so far, excluding source tasks.
        on_crash: Gets the owner and the exception of a task that did not report its own error.
        watchers: Called whenever some work has ended and nothing is queued, before the run can
            count as idle. They may queue more.
    """

    def __init__(
        self, loop: asyncio.AbstractEventLoop, queue: Scheduler, folder: FolderUse | None = None
    ) -> None:
        self._loop = loop
        self._queue = queue
        self._folder = folder
        self._busy = 0
        self._busy_since_s = self._idle_since_s = loop.time()
        self.closed = False
        self._waiters: list[asyncio.Future[None]] = []
        self.begun = 0
        self.on_crash: Callable[[Hashable, Exception], None] = lambda owner, error: None
        self._tasks: dict[asyncio.Task[None], Hashable] = {}
        self._working: dict[asyncio.Future[None], int] = {}  # non-source tasks, oldest first
        self._working_owners: Counter[Hashable] = Counter()
        self.watchers: dict[Callable[[], None], None] = {}

    @property
    def idle(self) -> bool:
        """Nothing is queued, running or due."""
        return not self._busy and not self._queue.pending

    @property
    def idle_since_s(self) -> float:
        """When the run was last idle. It stays the same throughout one piece of work."""
        return self._idle_since_s

    @property
    def duration_s(self) -> float:
        """The time from the run's start, or from the last `resume`, until it was last idle."""
        return max(0.0, self._idle_since_s - self._busy_since_s)

    def resume(self) -> None:
        """Restart `duration_s` for a user's message, if the run has been idle for `PAUSE_S`."""
        if self.idle and (now_s := self._loop.time()) - self._idle_since_s > PAUSE_S:
            self._busy_since_s = now_s

    def begin(self) -> None:
        """Count one more unit of pending work."""
        self._busy += 1

    def end(self) -> None:
        """Count one unit of pending work as finished."""
        self._busy -= 1
        assert self._busy >= 0, "more ended than began"
        self.settle()

    def settle(self) -> None:
        """Call the watchers, and wake the waiters if the run is idle."""
        if self.watchers and not self.closed:
            for watcher in tuple(self.watchers):
                # An earlier watcher may have queued a message.
                if not self._queue.pending:
                    watcher()
        if self.idle:
            self._idle_since_s = self._loop.time()
            for waiter in self._waiters:
                if not waiter.done():
                    waiter.set_result(None)
            self._waiters.clear()

    async def wait_idle(self, timeout_s: float | None) -> bool:
        """Wait until the run is idle; return False on timeout."""
        try:
            async with asyncio.timeout(timeout_s):
                # New work may arrive between the wake-up and this task's turn.
                while not self.idle:
                    waiter = self._loop.create_future()
                    self._waiters.append(waiter)
                    await waiter
        except TimeoutError:
            return False
        return True

    async def wait_settled(self, timeout_s: float | None) -> bool:
        """Wait until nothing is queued or running, ignoring timers; return False on timeout."""
        try:
            async with asyncio.timeout(timeout_s):
                while self._working or self._queue.pending:
                    if self._queue.pending:
                        # The scheduler needs a turn of the loop to drain the queue.
                        await asyncio.sleep(0)
                    else:
                        await asyncio.wait(self._working, return_when=asyncio.FIRST_COMPLETED)
        except TimeoutError:
            return False
        return True

    def spawn(
        self, work: Coroutine[Any, Any, None], *, owner: Hashable, source: bool = False
    ) -> asyncio.Task[None] | None:
        """Run a coroutine that reports its own errors; return None after `cancel`.

        Args:
            owner: The node that owns the task; its string form names the task.
            source: The task runs until the run stops, and does not count as busy.
        """
        if self.closed:
            # Otherwise Python warns that the coroutine was never awaited.
            work.close()
            return None
        task = self._loop.create_task(work if self._folder is None else self._folder.stepping(work))
        self._tasks[task] = owner
        if not source:
            self.begun += 1
            self._working[task] = self.begun
            self._working_owners[owner] += 1
            self.begin()

        def finished(task: asyncio.Task[None]) -> None:
            self._tasks.pop(task, None)
            self._working.pop(task, None)
            if not task.cancelled() and isinstance(error := task.exception(), Exception):
                self.on_crash(owner, error)
            if not source:
                self._working_owners[owner] -= 1
                if not self._working_owners[owner]:
                    del self._working_owners[owner]
                self.end()

        task.add_done_callback(finished)
        return task

    def promise(self) -> asyncio.Future[None]:
        """Return a future that barriers wait for as if it were a task started now."""
        future: asyncio.Future[None] = self._loop.create_future()
        self.begun += 1
        self._working[future] = self.begun
        future.add_done_callback(self._working.pop)
        return future

    def renew(self, task: asyncio.Task[None] | None) -> None:
        """Treat a task as started now, because it took on work that barriers must wait for."""
        # Inserting it again moves it to the end: `working_since` relies on that order.
        if task is not None and self._working.pop(task, None) is not None:
            self.begun += 1
            self._working[task] = self.begun

    def working_owners(self) -> set[Hashable]:
        """Return the owners of the running tasks, excluding source tasks."""
        return set(self._working_owners)

    def has_task(self, owner: Hashable) -> bool:
        """Return whether an owner has a running task, excluding source tasks."""
        return owner in self._working_owners

    def count_tasks(self, owner: Hashable) -> int:
        """Return the number of an owner's running tasks, excluding source tasks."""
        return self._working_owners[owner]

    def owners_of(self, tasks: Collection[Any]) -> set[Hashable]:
        """Return the owners of running tasks; None stands for all promises."""
        return set(map(self._tasks.get, tasks))

    def working_since(self, begun: int) -> set[asyncio.Future[None]]:
        """Return the running tasks that were started after the first ``begun`` tasks."""
        newest = reversed(self._working.items())
        return {task for task, _ in takewhile(lambda item: item[1] > begun, newest)}

    async def cancel(self, timeout_s: float) -> list[str]:
        """Cancel all tasks and refuse new ones; return the owners of those that timed out."""
        self.closed = True
        return await _cancel(dict(self._tasks), timeout_s)

    async def cancel_of(self, owners: Collection[Hashable], timeout_s: float) -> list[str]:
        """Cancel the tasks of some owners; return those whose tasks did not end in time."""
        tasks = {task: owner for task, owner in self._tasks.items() if owner in owners}
        return await _cancel(tasks, timeout_s)


async def _cancel(tasks: Mapping[asyncio.Task[None], Hashable], timeout_s: float) -> list[str]:
    for task in tasks:
        task.cancel()
    if not tasks:
        return []
    _, left = await asyncio.wait(tasks, timeout=timeout_s)
    return [str(tasks[task]) for task in left]
