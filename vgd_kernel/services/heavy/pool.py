"""The thread and process pool that all nodes in this process share.

Each running call uses one thread, which waits for the response if the call runs in a process, so
one size limits both. The pool exists only while a node that uses it is running.
"""

from __future__ import annotations

import asyncio
import ctypes
import os
import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

from vgd_kernel.services.heavy.work import Work, perform
from vgd_kernel.services.interrupts import interruptible
from vgd_kernel.system import patches
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, FlowFolder

if TYPE_CHECKING:
    from vgd_kernel.services.heavy.process import WorkProcess

_THREADS = "vgd-heavy"


class Pool:
    """Runs functions in threads and processes; usable from any thread's event loop."""

    def __init__(self, size: int) -> None:
        """``size`` is the maximum number of concurrent calls; 0 means one per core."""
        self._size = size or os.cpu_count() or 1
        self._lock = threading.Lock()
        self._users = 0
        self._threads: ThreadPoolExecutor | None = None
        self._processes: set[WorkProcess] = set()
        self._idle: list[WorkProcess] = []
        self._futures: set[Future[Any]] = set()
        self._busy_threads: set[int] = set()
        self._is_interrupted = False
        interruptible.add(self)

    async def interrupt(self) -> None:
        """See `Interruptible`. A thread is interrupted when it next runs Python code."""
        self._is_interrupted = True
        running = [future for future in tuple(self._futures) if not future.cancel()]
        with self._lock:
            for process in self._processes.difference(self._idle):
                process.interrupt()
            for thread in tuple(self._busy_threads):
                _interrupt_thread(thread)
        await asyncio.gather(*map(asyncio.wrap_future, running), return_exceptions=True)

    def open(self) -> None:
        """Register a node as a user of the pool."""
        with self._lock:
            self._users += 1
            if self._threads is None:
                self._threads = ThreadPoolExecutor(self._size, thread_name_prefix=_THREADS)

    async def release(self) -> None:
        """Unregister a node, and kill all processes after the last one.

        Threads cannot be killed, so their pending results are discarded.
        """
        with self._lock:
            self._users -= 1
            if self._users:
                return
            threads, self._threads = self._threads, None
            processes, self._processes = self._processes, set()
            self._idle.clear()
        assert threads is not None, "it is open"
        threads.shutdown(wait=False, cancel_futures=True)
        for process in processes:
            await asyncio.to_thread(process.close)

    async def in_thread(self, work: Work, value: Any, *, interrupts: bool = False) -> Any:
        """Run a function in a thread. Canceling discards its result.

        With ``interrupts``, canceling also raises `KeyboardInterrupt` in the function.
        """
        held: list[int] = []
        try:
            return await self._submit(self._perform, work, value, held)
        except asyncio.CancelledError:
            with self._lock:
                if interrupts and held and not self._is_interrupted:
                    _interrupt_thread(held[0])
            raise

    def _perform(self, work: Work, value: Any, held: list[int]) -> Any:
        """Run work in this thread, whose ID is in the list ``held`` during the call."""
        thread = threading.get_ident()
        self._busy_threads.add(thread)
        held.append(thread)
        try:
            return perform(work, value)
        finally:
            with self._lock:
                held.clear()
                self._busy_threads.discard(thread)

    async def in_process(self, work: bytes, value: Any, folder: FlowFolder = NO_FOLDER) -> Any:
        """Run a pickled function in a process. Canceling kills the process.

        Raises:
            Exception: See `WorkProcess.call`.
        """
        held: list[WorkProcess] = []
        try:
            return await self._submit(self._call, work, value, folder, held)
        except asyncio.CancelledError:
            with self._lock:
                if not self._is_interrupted:
                    for process in held:
                        process.kill()
            raise

    def _submit(self, call: Callable[..., Any], *arguments: Any) -> asyncio.Future[Any]:
        assert self._threads is not None, "a node works only between `open` and `release`"
        future = self._threads.submit(call, *arguments)
        self._futures.add(future)
        future.add_done_callback(self._futures.discard)
        return asyncio.wrap_future(future)

    def _call(self, work: bytes, value: Any, folder: FlowFolder, held: list[WorkProcess]) -> Any:
        """Run work in an idle or new process, which is in the list ``held`` during the call."""
        from vgd_kernel.services.heavy.process import WorkProcess

        with self._lock:
            process = self._idle.pop() if self._idle else WorkProcess(folder)
            self._processes.add(process)
            held.append(process)
        try:
            return process.call(work, value, folder)
        finally:
            with self._lock:
                held.clear()
                is_pooled = process in self._processes
                if is_pooled and not process.has_ended:
                    self._idle.append(process)
                else:
                    self._processes.discard(process)
            if is_pooled and process.has_ended:
                process.close()


def _interrupt_thread(thread: int) -> None:
    ctypes.pythonapi.PyThreadState_SetAsyncExc(
        ctypes.c_ulong(thread), ctypes.py_object(KeyboardInterrupt)
    )


def make_sleep_interruptible() -> None:
    """Let `Pool.interrupt` reach threads that are in `time.sleep`; only for a job's process."""
    patches.process.apply(patches.interruptible_sleep, _THREADS)
