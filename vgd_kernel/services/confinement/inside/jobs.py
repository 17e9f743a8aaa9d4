"""The main loop of a sandbox worker, which runs jobs and reports their completion.

Each completion is sent before the next job starts. If a worker is killed, the oldest open job is
therefore the one that exceeded a limit, and later jobs have had no effects.
"""

from __future__ import annotations

import asyncio
import atexit
import importlib
import inspect
import os
import signal
import sys
import traceback
from collections.abc import Awaitable, Callable
from functools import reduce
from types import FrameType
from typing import Any

from vgd_kernel.model.errors import MessageError
from vgd_kernel.services.confinement.busy_poll import BusyPoller
from vgd_kernel.services.confinement.frames import (
    DONE,
    HEAD,
    IN_PARTS,
    MESSAGE,
    OUT_OF_MEMORY,
    READY,
)
from vgd_kernel.services.confinement.inside.environment import activate, mismatch_advice, move_in
from vgd_kernel.services.confinement.inside.failures import describe, is_out_of_memory, texts_of
from vgd_kernel.services.confinement.inside.files import Files
from vgd_kernel.services.confinement.inside.link import Link, current_job
from vgd_kernel.services.confinement.inside.node import InnerNode
from vgd_kernel.services.confinement.objects import ColumnCodec, InnerCodec
from vgd_kernel.system.signals import INTERRUPT

FORMATTERS = "IPython.core.formatters"
"""The module that would make HTML of what a node displays."""


class Jobs:
    """Serves the code of one node, or the functions of one service."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._lookout = BusyPoller(link.descriptor)
        self._scratch = self._import_refusal = ""
        self._node: InnerNode | None = None
        self._object: Any = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._is_interrupted = self._is_trusted = False
        self._interrupted_task: asyncio.Task[Any] | None = None

    def serve(self, layers: dict[str, str], scratch: str) -> None:
        """Report the active layers, then run jobs until the platform disconnects."""
        self._scratch = scratch
        signal.signal(INTERRUPT, self._interrupt)
        self._link.send(READY, layers)
        while self._loop is None:
            self._lookout.is_readable()
            self.read()
        self._loop.add_reader(self._link.descriptor, self.read)
        self._loop.run_forever()

    def read(self) -> None:
        """Wait for jobs and run those that arrive."""
        for kind, job, body in self._link.frames():
            current_job.set(job)
            try:
                value = self._link.codec.read(kind, body)
                if kind & ~IN_PARTS == MESSAGE:
                    assert self._node is not None, "the first job loads the code"
                    result = None if self._is_interrupted else self._node.receive(value)
                else:
                    result = getattr(self, f"_on_{value.pop('call')}")(**value)
                if result is not None and inspect.isawaitable(result):
                    self._begin(job, result)
                    continue
            except BaseException as error:  # noqa: BLE001 - the boundary of the code
                self._fail(job, error)
            else:
                self._end(job, result)

    def _begin(self, job: int, work: Awaitable[Any]) -> None:
        async def finish() -> None:
            try:
                result = await work
            except BaseException as error:  # noqa: BLE001 - the boundary of the code
                self._fail(job, error)
            else:
                self._end(job, result)

        self._loop = self._loop or asyncio.new_event_loop()
        task = self._loop.create_task(finish())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _end(self, job: int, result: Any) -> None:
        try:
            if self._node is not None:
                self._node.settle()
            if result is None:
                self._link.write(HEAD.pack(DONE, job, 0))
            else:
                self._link.send(DONE, {"result": result})
        except (MessageError, MemoryError) as error:
            self._fail(job, error)

    def _fail(self, job: int, error: BaseException) -> None:
        if is_out_of_memory(error) and not self._is_trusted:
            os._exit(OUT_OF_MEMORY)
        try:
            if self._node is not None:
                self._node.settle()
        except MessageError as also:
            self._link.notify("log", text=str(also), level="warn")
        self._link.write(self._link.codec.write(DONE, job, self._describe(error)))

    def _describe(self, error: BaseException) -> dict[str, Any]:
        if self._is_trusted:
            texts = texts_of(error)
            return texts | {"error": texts["error"] + mismatch_advice(error)}
        return describe(error, self._scratch, self._import_refusal)

    def _on_load(
        self,
        *,
        waits: bool,
        folder: str = "",
        has_output: bool = False,
        import_refusal: str = "",
        environment: dict[str, Any] | None = None,
        trusted: dict[str, Any] | None = None,
        **node: Any,
    ) -> Awaitable[None] | None:
        if trusted:
            self._is_trusted = True
            move_in(**trusted)
        elif folder:  # the zygote's warm-up has none
            self._import_refusal = import_refusal
            Files(self._link, folder, warns=has_output).install()
        if environment:
            activate(**environment)
            self._link.use(InnerCodec if trusted else ColumnCodec)
        if not trusted:
            sys.modules[FORMATTERS] = None  # type: ignore[assignment]  # so that its import fails
        inner = self._node = InnerNode(self._link, self._describe, folder=folder, **node)
        if trusted:  # a forked process ends without running them
            atexit._clear()
            inner.on_close(atexit._run_exitfuncs)

        async def load_on_loop() -> None:
            inner.load()

        if waits:
            return load_on_loop()
        inner.load()
        return None

    def _on_timer(self, number: int) -> Any:
        assert self._node is not None, "the code has set the timer"
        return self._node.fire(number)

    def _interrupt(self, number: int, frame: FrameType | None) -> None:
        """Take no more messages, and raise in the node's code if that is what is running."""
        self._is_interrupted = True
        stack = traceback.walk_stack(frame)
        if any(each.f_code.co_filename.startswith("<node") for each, _ in stack):
            self._interrupted_task = asyncio.current_task(self._loop) if self._loop else None
            raise KeyboardInterrupt

    def _on_interrupted(self) -> Awaitable[Any] | None:
        """Cancel the code that awaits, and answer when all of it has cleaned up."""
        tasks = asyncio.all_tasks(self._loop) if self._loop else set()
        for task in tasks - {self._interrupted_task}:
            task.cancel()

        async def cleaned_up() -> None:
            await asyncio.wait(tasks)

        return cleaned_up() if tasks else None

    def _on_stop(self) -> Awaitable[None] | None:
        return None if self._node is None else self._node.stop()

    def _on_make(self, function: str, arguments: list[Any]) -> None:
        self._object = _named(function)(*arguments)

    def _on_call(self, function: str, arguments: list[Any]) -> Any:
        return _named(function)(self._object, *arguments)


def _named(name: str) -> Callable[..., Any]:
    module, _, path = name.partition(":")
    function: Any = reduce(getattr, path.split("."), importlib.import_module(module))
    return function  # type: ignore[no-any-return]  # the platform named a function
