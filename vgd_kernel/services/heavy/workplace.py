"""The `Workplaces` service: a dedicated thread or process that holds one object for a node."""

import asyncio
import contextlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, Literal

from vgd_kernel.model.context import Context
from vgd_kernel.services.heavy.work import perform
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, FlowFolder, folder_of

if TYPE_CHECKING:
    from vgd_kernel.services.heavy.process import WorkProcess

Call = tuple[Callable[..., Any], tuple[Any, ...]]
"""A function and the arguments that follow the held object."""


class LazyInstance:
    """Creates an object on the first call and passes it to each called function."""

    def __init__(self, make: Callable[[], Any]) -> None:
        """If ``make`` raises, the next call tries it again."""
        self._make = make
        self._made: list[Any] = []

    def __call__(self, call: Call | None) -> Any:
        """Call a function with the object; None closes the object instead."""
        if call is None:
            return getattr(self._made.pop(), "close", tuple)() if self._made else None
        if not self._made:
            self._made.append(self._make())
        function, arguments = call
        return function(self._made[0], *arguments)


class OwnThread:
    """Implements `vgd_kernel.model.services.Workplace` in this process."""

    def __init__(self, name: str, make: Callable[[], Any], folder: FlowFolder = NO_FOLDER) -> None:
        self._instance = LazyInstance(make)
        self._in_folder = folder.wrap(self._instance)
        self._thread = ThreadPoolExecutor(1, thread_name_prefix=name)

    async def call(self, function: Callable[..., Any], /, *arguments: Any) -> Any:
        call = function, arguments
        return await asyncio.wrap_future(self._thread.submit(self._perform, call))

    def _perform(self, call: Call | None) -> Any:
        return perform(self._in_folder, call)

    async def close(self) -> None:
        """Close the object after the current call finishes."""
        closing = self._thread.submit(self._perform, None)
        self._thread.shutdown(wait=False)
        await asyncio.shield(asyncio.wrap_future(closing))


class OwnProcess(OwnThread):
    """Implements `Workplace` in a process, which is restarted if it exits."""

    CLOSE_S = 1.0
    """Timeout for closing the object; a run has two seconds to stop."""

    def __init__(self, name: str, make: Callable[[], Any], folder: FlowFolder = NO_FOLDER) -> None:
        import cloudpickle  # type: ignore[import-untyped]  # it has no types

        super().__init__(name, make)
        self._packed = folder.portable(cloudpickle.dumps(self._instance), is_remote=False)
        self._folder = folder
        self._process: WorkProcess | None = None

    def _perform(self, call: Call | None) -> Any:
        from vgd_kernel.services.heavy.process import WorkProcess

        if self._process is None:
            if call is None:
                return None
            self._process = WorkProcess(self._folder)
        process = self._process
        try:
            return process.call(self._packed, call, self._folder)
        finally:
            if process.has_ended or call is None:
                self._process = None
                process.close()

    async def close(self) -> None:
        """Close the object and stop the process, killing it if it is busy."""
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(super().close(), self.CLOSE_S)
        if (process := self._process) is not None:
            process.kill()


class OwnPlaces:
    """Implements `vgd_kernel.model.services.Workplaces`."""

    def open(
        self,
        ctx: Context,
        make: Callable[[], Any],
        *,
        run_in: Literal["thread", "process"] = "thread",
    ) -> OwnThread:
        kind = OwnProcess if run_in == "process" else OwnThread
        place = kind(f"vgd-{ctx.node_type}", make, folder_of(ctx.service))
        ctx.on_close(place.close)
        return place
