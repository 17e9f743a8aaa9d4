"""Runs a loop's items as tasks on a Dask cluster; `dask_worker` is the other side.

Each task is bound to one worker. Otherwise Dask would repeat the item of a lost worker by itself,
whatever that item has written.
"""

import asyncio
import contextlib
import pickle
import sys
import time
import uuid
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, cast
from weakref import WeakValueDictionary

from vgd_kernel.engine.folder_modules import is_installation
from vgd_kernel.engine.loops import Body, Outcome, RunningLoop, Task
from vgd_kernel.features.tables.loops import dask_worker
from vgd_kernel.features.tables.loops.dask_worker import Parcel, Setup, parcel_of
from vgd_kernel.features.tables.loops.process_lane import Order
from vgd_kernel.model.errors import FlowError, MessageError, NodeMemoryError, VgdError
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.services.cluster.card import unreserved
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.services.heavy.pickling import unpack
from vgd_kernel.services.run_record import APPENDS_VARIABLE
from vgd_kernel.settings import (
    PROCESS_VARIABLES,
    SERVER_FOLDER_VARIABLE,
    TASK_VARIABLE,
    process_environment,
    whole_environment,
)
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER
from vgd_kernel.toolkit.runtime.repetition import effect_of

WORKER_WAIT_S = 60.0
"""How long an item waits for a cluster without workers, which may be starting them."""

ATTEMPTS = 3
"""The item itself may be what ends its workers."""

_POLL_S = 0.5
_RELEASE_S = 30.0


class _LostError(Exception):
    """The worker is gone, and the item may have begun."""


class OnDask:
    """A lane whose items go to the worker that has the fewest of this loop."""

    def __init__(self, loop: RunningLoop, body: Body, number: int) -> None:
        self.worker = ""
        self._loop = loop
        self._cluster = _clusters.get(loop) or _clusters.setdefault(loop, _Cluster(loop, body))

    async def run(self, task: Task) -> Outcome:
        for _ in range(ATTEMPTS):
            address, self.worker = await self._cluster.choose()
            try:
                outcome, events = await self._cluster.run(address, task)
            except _LostError:
                lost = f'The worker "{self.worker}" was lost.'
                if step := _step_not_to_repeat(self._loop):
                    return Outcome(
                        error=f'{lost} The item was not repeated, because "{step}" may have had '
                        "its effect already. Check that before you run the item again."
                    )
                continue
            except (NodeMemoryError, MessageError) as error:
                return Outcome(error=str(error).replace("VGD_HEAVY_WORKERS", "at_once"))
            for event in events:
                self._loop.publish(event)
            assert isinstance(outcome, Outcome)
            return outcome
        return Outcome(error=f"Its worker was lost {ATTEMPTS} times. It may need too much memory.")

    async def close(self) -> None:
        await self._cluster.close()


class _Cluster:
    """The connection and the workers that all lanes of a loop use."""

    def __init__(self, loop: RunningLoop, body: Body) -> None:
        self._folder = loop.run.options.folder or NO_FOLDER
        self._home = str(self._folder.path.absolute())
        self._order = Order.of(loop, body)
        self._paths = sorted({*_needed_paths(loop)})
        self._tasks = cast(Heavy, loop.run.options.services[HeavyWork]).tasks
        self._client: Any = None
        self._is_open = False
        self._turn = asyncio.Lock()
        self._has_home: dict[str, bool] = {}  # of the workers that have been checked
        self._setups: dict[str, asyncio.Task[tuple[str, str]]] = {}  # its ID, the worker's life
        self._setup_ids: list[str] = []
        self._load = Counter[str]()

    async def _ask(self, question: Any) -> Any:
        """Await ``question(client)`` on the client's own event loop."""

        async def ask() -> Any:
            return await question(self._client)

        running = asyncio.run_coroutine_threadsafe(ask(), self._client.loop.asyncio_loop)
        return await asyncio.wrap_future(running)

    async def _identity(self) -> Any:
        try:
            return await self._ask(lambda client: client.scheduler.identity())
        except (OSError, AttributeError) as error:  # a closed client has no scheduler
            raise FlowError(f"The Dask scheduler is no longer available: {error}") from None

    async def choose(self) -> tuple[str, str]:
        """Return the address and name of the worker for the next item, which `run` must follow.

        Raises:
            FlowError: There is no cluster or worker, or a worker lacks the data.
        """
        async with self._turn:
            if not self._is_open:
                self._is_open = True
                self._tasks.open()
                try:
                    self._client = await self._tasks.client()
                except VgdError as error:
                    raise FlowError(str(error)) from None
            until_s = time.monotonic() + WORKER_WAIT_S
            while not (workers := await self._checked_workers()):
                if time.monotonic() > until_s:
                    raise FlowError(
                        "The Dask cluster has no worker of this version that is not reserved. "
                        'Start one with `vgd worker`, or use run_in="process".'
                    )
                await asyncio.sleep(_POLL_S)
            address = min(
                workers,
                key=lambda x: (self._load[x] / workers[x]["nthreads"], x not in self._setups),
            )
            self._load[address] += 1
            return address, str(workers[address]["name"])

    async def _checked_workers(self) -> dict[str, Any]:
        identity = await self._identity()
        workers = {address: identity["workers"][address] for address in unreserved(identity)}
        if new := [address for address in workers if address not in self._has_home]:
            paths = [*self._paths, self._home]
            answers = await self._ask(
                lambda x: x.run(dask_worker.missing_paths, paths, workers=new, on_error="return")
            )
            for address, missing in answers.items():
                name = workers[address]["name"]
                if isinstance(missing, OSError):  # it has just been lost
                    continue
                if isinstance(missing, Exception):
                    raise FlowError(
                        f'The worker "{name}" cannot run items: {missing}. Install this version '
                        "of VisualGridDev on it."
                    )
                if lacking := [path for path in missing if path in self._paths]:
                    raise FlowError(
                        f'The worker "{name}" does not have {lacking[0]}. Every worker needs the '
                        'loop\'s files at the same path, or on S3. Or use run_in="process".'
                    )
                self._has_home[address] = not missing
        return {address: each for address, each in workers.items() if address in self._has_home}

    async def run(self, address: str, task: Task) -> Any:
        """Return the outcome and the events of an item."""
        try:
            parcel = parcel_of(task, self._folder)
            while True:
                if address not in self._setups:
                    self._setups[address] = asyncio.create_task(self._set_up(address))
                setup = self._setups[address]
                try:
                    id, life = await asyncio.shield(setup)
                except _LostError:
                    id = life = ""
                answer = await self._call(address, (id, parcel)) if id else ""
                if not isinstance(answer, str):
                    return unpack(answer, self._folder)
                if self._setups.get(address) is setup:
                    del self._setups[address]
                if not id or answer != life:  # otherwise the same worker has only been idle
                    raise _LostError
        finally:
            self._load[address] -= 1

    async def _set_up(self, address: str) -> tuple[str, str]:
        own, folder = process_environment(), self._folder
        variables = {name: own[name] for name in PROCESS_VARIABLES if name in own}
        if server := whole_environment().get(SERVER_FOLDER_VARIABLE):
            variables[SERVER_FOLDER_VARIABLE] = server
        added = (str(Path(self._home, entry)) for entry in (*sys.path, *folder.added_paths()))
        setup = Setup(
            uuid.uuid4().hex,
            await asyncio.to_thread(parcel_of, self._order, folder),
            self._home,
            None,
            [entry for entry in added if entry != self._home and not is_installation(entry)],
            own,
            {**variables, TASK_VARIABLE: "1"},
        )
        if not self._has_home[address]:
            setup = replace(setup, modules=await asyncio.to_thread(_modules_in, Path(self._home)))
        self._setup_ids.append(setup.id)
        return setup.id, cast(str, await self._call(address, setup))

    async def _call(self, address: str, request: object) -> Parcel | str:
        """Run a task on one worker.

        Raises:
            _LostError: The worker has left the cluster.
            FlowError: No item can run there.
        """
        work = pickle.dumps(dask_worker.serve)
        call = asyncio.ensure_future(
            self._tasks.perform(work, {}, "for-each", lambda _: None, request, workers=[address])
        )
        try:
            while True:
                await asyncio.wait([call], timeout=_POLL_S)
                error = call.exception() if call.done() else None
                if call.done() and not error:
                    return cast("Parcel | str", call.result())
                workers = (await self._identity())["workers"]
                if address not in workers and (error or not call.done()):
                    raise _LostError
                if isinstance(error, NodeMemoryError | MessageError):
                    raise error
                if error:
                    name = workers[address]["name"]
                    raise FlowError(f'The worker "{name}" cannot run the loop. {error}')
        finally:
            call.cancel()

    async def close(self) -> None:
        """End the items and their processes. The first lane that closes does it for all."""
        if not self._is_open:
            return
        self._is_open = False
        for setup in self._setups.values():
            setup.cancel()
        await asyncio.gather(*self._setups.values(), return_exceptions=True)
        try:
            # A worker that does not get this ends them when it sees the canceled tasks, or later.
            with contextlib.suppress(OSError, FlowError):
                async with asyncio.timeout(_RELEASE_S):
                    alive = (await self._identity())["workers"] if self._setup_ids else ()
                    if used := [address for address in self._setups if address in alive]:
                        options = {"workers": used, "on_error": "ignore"}
                        ids = self._setup_ids
                        await self._ask(lambda x: x.run(dask_worker.release, ids, **options))
        finally:
            await self._tasks.release()


_clusters: WeakValueDictionary[RunningLoop, _Cluster] = WeakValueDictionary()


def _step_not_to_repeat(loop: RunningLoop) -> str:
    """Return the label of a step whose effect a repeated item would double; empty without one."""
    for id in loop.shape.body:
        if (step := loop.configs.get(id)) is not None and not step.is_idempotent:
            effect = effect_of(step, loop.configs.get)
            if effect.kind == "writes" and not effect.is_repeatable:
                plan = loop.run.plan_of(id)
                return plan.label if plan else id
    return ""


def _needed_paths(loop: RunningLoop) -> Iterator[str]:
    """Yield the local files and folders that the items use, as far as they exist by now."""
    names: list[str] = []
    if appends := whole_environment().get(APPENDS_VARIABLE):  # a job's record of its writes
        names.append(str(Path(appends).parent))
    for step in filter(None, map(loop.configs.get, (loop.shape.start, *loop.shape.body))):
        names += (each.name for each in step.input_files() if not each.is_module)
        names += (path for path, _ in step.written_targets())
    folder = loop.run.options.folder or NO_FOLDER
    for name in names:
        if name and "://" not in name and not name.startswith("${"):
            path = Path(folder.locate(name)).absolute()
            yield str(next(each for each in (path, *path.parents) if each.exists()))


def _modules_in(folder: Path) -> dict[str, bytes]:
    """Return the modules and packages of a folder, by relative path."""
    packages = (file.parent for file in folder.glob("*/__init__.py"))
    files = [*folder.glob("*.py"), *(file for each in packages for file in each.rglob("*.py"))]
    return {file.relative_to(folder).as_posix(): file.read_bytes() for file in files}
