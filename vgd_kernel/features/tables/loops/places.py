"""The places in which a loop's items run: this process, one for each lane, or a cluster."""

import asyncio
import pickle
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Protocol

from vgd_kernel.engine.loops import Body, Lane, Outcome, RunningLoop, Task
from vgd_kernel.model.errors import FlowError, MessageError, NodeMemoryError
from vgd_kernel.settings import TASK_VARIABLE, whole_environment
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER


class Place(Protocol):
    """Runs one item at a time. A loop has ``at_once`` of them.

    Attributes:
        worker: Names where its last item ran.
    """

    worker: str

    async def run(self, task: Task) -> Outcome:
        """Run an item, and publish its events. The first call starts what the place needs.

        Raises:
            FlowError: No item can run here, so the loop ends.
        """

    async def close(self) -> None:
        """End the current item, if there is one, and release everything."""


class ThisProcess:
    """A lane beside the run, with its context and its threads for table steps."""

    def __init__(self, loop: RunningLoop, body: Body, number: int) -> None:
        self.worker = f"thread {number}"
        self._loop, self._body = loop, body
        self._lane: Lane | None = None

    async def run(self, task: Task) -> Outcome:
        loop = self._loop
        if self._lane is None:
            lane = Lane(self._body, loop.publish)
            self._lane = await lane.open(loop.run.registry, loop.lane_options())
            loop.run.lanes.add(lane.engine)
        return await self._lane.run(task)

    async def close(self) -> None:
        if self._lane is not None:
            self._loop.run.lanes.discard(self._lane.engine)
            await self._lane.engine.stop()


class OwnProcess:
    """A lane in a child process, which is replaced if an item ends it."""

    def __init__(self, loop: RunningLoop, body: Body, number: int) -> None:
        from vgd_kernel.features.tables.loops import process_lane

        self.worker = f"process {number}"
        self._loop = loop
        self._order = process_lane.Order.of(loop, body)
        self._folder = loop.run.options.folder or NO_FOLDER
        self._work = self._folder.portable(pickle.dumps(process_lane.serve), is_remote=False)
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="vgd-items")
        self._process: Any = None
        self._last_call: Future[Any] | None = None

    async def run(self, task: Task) -> Outcome:
        from vgd_kernel.services.heavy.process import WorkProcess

        if self._process is None:
            self._process = WorkProcess(self._folder)
            try:
                await self._call(self._order)
            except MessageError as error:
                raise FlowError(f'{error} Use run_in="thread".') from None
        try:
            outcome, events = await self._call(task)
        except NodeMemoryError as error:
            await asyncio.to_thread(self._process.close)
            self._process = None
            return Outcome(error=str(error).replace("VGD_HEAVY_WORKERS", "at_once"))
        except Exception as error:  # noqa: BLE001 - whatever a value raises that cannot be pickled
            return Outcome(error=f"A value cannot pass between processes: {error}")
        for event in events:
            self._loop.publish(event)
        assert isinstance(outcome, Outcome)
        return outcome

    async def _call(self, request: object) -> Any:
        call = self._thread.submit(self._process.call, self._work, request, self._folder)
        self._last_call = call
        return await asyncio.wrap_future(call)

    async def close(self) -> None:
        try:
            is_idle = self._last_call is not None and self._last_call.done()
            if is_idle and self._process is not None and not self._process.has_ended:
                await self._call(None)  # its steps close their files and connections
        finally:
            if self._process is not None:
                await asyncio.to_thread(self._process.close)
            self._thread.shutdown(wait=False)


def _on_dask(loop: RunningLoop, body: Body, number: int) -> Place:
    if TASK_VARIABLE in whole_environment():  # it would wait for threads that it holds itself
        return OwnProcess(loop, body, number)
    from vgd_kernel.features.tables.loops.dask_place import OnDask

    return OnDask(loop, body, number)


PLACES: dict[str, Callable[[RunningLoop, Body, int], Place]] = {
    "thread": ThisProcess,
    "process": OwnProcess,
    "dask": _on_dask,
}
"""By the value of ``run_in``. Each takes the loop, its body and the number of the lane."""
