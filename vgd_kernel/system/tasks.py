"""Helpers for asyncio: sets of background tasks, cancellation, timeouts and periodic work."""

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress
from typing import Any

logger = logging.getLogger(__name__)


class TaskSet:
    """Tasks that are closed together. Unlike in a task group, a failure is only logged."""

    def __init__(self, owner: str) -> None:
        self._owner = owner
        self._tasks: set[asyncio.Task[None]] = set()

    def spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run a coroutine; its exception is logged."""
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._ended)
        return task

    def _ended(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            logger.error("A task in the %s failed", self._owner, exc_info=error)

    async def wait(self, timeout_s: float) -> bool:
        """Wait for all tasks to finish; return False on timeout."""
        if not self._tasks:
            return True
        _, left = await asyncio.wait(tuple(self._tasks), timeout=timeout_s)
        return not left

    async def close(self) -> None:
        """Cancel the remaining tasks, except the calling one, and wait for them."""
        await cancel_and_wait(*self._tasks - {asyncio.current_task()}, ignore_errors=True)


def run_blocking[T](work: Coroutine[Any, Any, T]) -> T:
    """Like `asyncio.run`, but it also works in a thread whose loop is running, as in a kernel."""
    if not _has_running_loop():
        return asyncio.run(work)
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(asyncio.run, work).result()


def _has_running_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


async def cancel_and_wait(*tasks: asyncio.Future[Any] | None, ignore_errors: bool = False) -> None:
    """Cancel tasks and wait until they have ended, without raising their exceptions.

    Args:
        *tasks: None stands for a task that was never started.
        ignore_errors: Their exceptions are expected or already reported. Otherwise asyncio logs
            those that are never retrieved.
    """
    started = [task for task in tasks if task is not None]
    for task in started:
        task.cancel()
    if ignore_errors:
        await asyncio.gather(*started, return_exceptions=True)
    elif started:
        await asyncio.wait(started)


async def wait_for_event(event: asyncio.Event, limit_s: float | None) -> None:
    """Wait until an event is set or the time is up, whichever comes first."""
    with suppress(TimeoutError):
        async with asyncio.timeout(limit_s):
            await event.wait()


@asynccontextmanager
async def awake_timeout(limit_s: float) -> AsyncIterator[None]:
    """Like `asyncio.timeout`, but a time in which the loop is blocked counts as one short step.

    Use it to wait for a peer: a loop that was blocked could not have heard the answer.
    """
    loop, step_s = asyncio.get_running_loop(), min(0.5, limit_s / 4)
    timer: asyncio.TimerHandle
    async with asyncio.timeout(None) as timeout:

        def step(left_s: float) -> None:
            nonlocal timer
            if left_s <= 0:
                timeout.reschedule(loop.time())
            else:
                timer = loop.call_later(min(step_s, left_s), step, left_s - step_s)

        timer = loop.call_later(step_s, step, limit_s - step_s)
        try:
            yield
        finally:
            timer.cancel()


async def every(
    interval_s: float, work: Callable[[], Awaitable[object]], *, log_failure: str = ""
) -> None:
    """Sleep and then do some work, repeatedly, until canceled.

    Args:
        interval_s: The time from the end of one round to the start of the next.
        work: One round.
        log_failure: Logged when a round fails, and the loop continues; if empty, the loop ends
            with the exception.
    """
    while True:
        await asyncio.sleep(interval_s)
        try:
            await work()
        except Exception:
            if not log_failure:
                raise
            logger.exception("%s", log_failure)
