"""The engine's thread: a separate asyncio loop, so that flows keep running between cells."""

import asyncio
import logging
import threading
from collections.abc import Callable, Coroutine
from concurrent import futures
from functools import cache
from typing import Any, TypeVar

from vgd_kernel.engine.scheduling.watchdog import is_unlimited_step_running
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system import thread_directory

ResultT = TypeVar("ResultT")

logger = logging.getLogger(__name__)

CALL_TIMEOUT_S = 60.0
"""The timeout for the engine's thread. A blocking node is interrupted sooner (30 s), and a step
without a time limit extends it."""


PROGRESS_S = 0.2
"""The interval between progress callbacks."""


class EngineLoop:
    """A daemon thread with an asyncio loop; calls from other threads wait for their result."""

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._run, name="vgd-engine", daemon=True)
        self._thread.start()

    def _run(self) -> None:
        while True:
            try:
                return self.loop.run_forever()
            except KeyboardInterrupt, SystemExit:  # asyncio lets these end the loop
                logger.exception("A task or callback tried to stop the thread of all flows")

    def wait(
        self, work: Coroutine[Any, Any, ResultT], *, timeout_s: float | None = CALL_TIMEOUT_S
    ) -> ResultT:
        """Run a coroutine on the loop and return its result.

        Raises:
            PlatformError: Called on the loop's own thread, or the loop did not answer in time.
        """
        future = self.begin(work)
        try:
            if timeout_s == CALL_TIMEOUT_S:
                while not futures.wait([future], timeout_s).done and is_unlimited_step_running():
                    pass
                return future.result(PROGRESS_S)
            return future.result(timeout_s)
        except TimeoutError:
            future.cancel()
            raise PlatformError(
                f"The flow's thread did not respond within {timeout_s} s because a node is "
                "blocking it. Stop the flow, or wait until the node is interrupted."
            ) from None

    def watch(self, work: Coroutine[Any, Any, ResultT], on_tick: Callable[[], None]) -> ResultT:
        """Like `wait`, without a timeout. Interrupting the wait cancels the work.

        Args:
            work: The coroutine, which must finish by itself.
            on_tick: Called on the caller's thread every `PROGRESS_S` while the work runs.
        """
        future = self.begin(work)
        try:
            while not futures.wait([future], PROGRESS_S).done:
                on_tick()
        finally:
            future.cancel()
        return future.result()

    def begin(self, work: Coroutine[Any, Any, ResultT]) -> futures.Future[ResultT]:
        """Start a coroutine on the loop, for a caller that will wait for it."""
        if threading.current_thread() is self._thread:
            work.close()
            raise PlatformError(
                "A node called the blocking API of its own run, which can only be used from a "
                "notebook cell. Send a message to another node instead."
            )
        return self._submit(work)

    def _submit(self, work: Coroutine[Any, Any, ResultT]) -> futures.Future[ResultT]:
        # a thread that has entered a flow's folder no longer follows %cd by itself
        self.loop.call_soon_threadsafe(thread_directory.follow, thread_directory.directory())
        return asyncio.run_coroutine_threadsafe(work, self.loop)

    async def join(self, work: Coroutine[Any, Any, ResultT]) -> ResultT:
        """Run a coroutine on the loop and await its result on the caller's loop."""
        if threading.current_thread() is self._thread:
            return await work
        return await asyncio.wrap_future(self._submit(work))

    def call(self, function: Callable[..., ResultT], *args: Any) -> ResultT:
        async def work() -> ResultT:
            return function(*args)

        return self.wait(work())

    def post(self, function: Callable[..., object], *args: Any) -> None:
        """Like `call`, and in order with it, but without waiting: a step may block the loop."""

        async def work() -> None:
            try:
                function(*args)
            except Exception:  # nobody waits for the result
                logger.exception("A call on the thread of all flows failed")

        self._submit(work())


@cache
def engine_loop() -> EngineLoop:
    """Return the process's engine thread, started when it is first needed."""
    return EngineLoop()
