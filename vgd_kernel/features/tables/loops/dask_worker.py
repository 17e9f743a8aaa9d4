"""The side of a Dask worker that runs a loop's items; `dask_place` sends the requests.

The worker keeps a loop's order, and runs each item in a child process (`process_lane`), which it
reuses. So an item has the run's folder and variables, and can be ended without harm to the worker's
other work. Orders, items and outcomes stay packed until they are in that process.
"""

import asyncio
import contextlib
import os
import pickle
import sys
import tempfile
import threading
import uuid
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.features.tables.loops import process_lane
from vgd_kernel.model.errors import FlowError, NodeMemoryError
from vgd_kernel.services.heavy.pickling import pack_message, unpack
from vgd_kernel.services.heavy.process import WorkProcess
from vgd_kernel.settings import change_environment, whole_environment
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, FlowFolder, current

POLL_S = 0.2
"""Polling interval for cancellation, because Dask does not interrupt a running task."""

IDLE_S = 60.0
"""A loop is forgotten after this time without an item, since its run may have been killed."""

Parcel = list[bytearray]

_LIFE = uuid.uuid4().hex
"""Tells this process from a worker that replaces it at the same address."""


def parcel_of(value: Any, folder: FlowFolder) -> Parcel:
    return [bytearray(part) for part in pack_message(value, folder=folder)]


@dataclass(frozen=True, slots=True)
class Setup:
    """What a worker needs for the items of one loop.

    Attributes:
        order: A `process_lane.Order`.
        folder: That of the flow.
        modules: Its Python files by relative path, if the worker does not have it; else None.
        search_path: The folders that the run's process has added to `sys.path`.
        defaults: The run's variables, for those that the worker has not set.
        variables: Those that replace the worker's.
    """

    id: str
    order: Parcel
    folder: str
    modules: Mapping[str, bytes] | None
    search_path: Sequence[str]
    defaults: Mapping[str, str]
    variables: Mapping[str, str]


class _Share:
    """The processes of one loop on this worker."""

    def __init__(self, setup: Setup) -> None:
        self._setup, self._lock = setup, threading.Lock()
        self._idle: list[WorkProcess] = []
        self._busy: set[WorkProcess] = set()
        self._is_closed = False
        self._cleanup, folder = contextlib.ExitStack(), Path(setup.folder)
        if setup.modules is not None:
            copy = tempfile.TemporaryDirectory(prefix="vgd-items-", ignore_cleanup_errors=True)
            folder = Path(self._cleanup.enter_context(copy))
            for name, content in setup.modules.items():
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (folder / name).write_bytes(content)
        self._work = RunFolder(folder).portable(pickle.dumps(_in_child), is_remote=False)
        self._expiry: threading.Timer | None = None
        self._expire_if_idle()

    def _expire_if_idle(self) -> None:
        if self._expiry is not None:
            self._expiry.cancel()
        if not self._busy and not self._is_closed:
            self._expiry = threading.Timer(IDLE_S, _forget, [self._setup.id])
            self._expiry.daemon = True
            self._expiry.start()

    def run(self, task: Parcel) -> Parcel | None:
        """Return the outcome and events of an item; None if the loop has been forgotten."""
        with self._lock:
            if self._is_closed:
                return None
            is_new = not self._idle
            process = WorkProcess(NO_FOLDER) if is_new else self._idle.pop()
            self._busy.add(process)
            self._expire_if_idle()
        is_usable = not is_new
        try:
            if is_new:
                self._call(process, self._setup)
                is_usable = True
            return self._call(process, task)
        except NodeMemoryError:
            raise
        except Exception as error:
            if not is_usable:  # no other item could run either
                raise FlowError(f"The steps of the loop cannot start. {error}") from None
            raise
        finally:
            with self._lock:
                self._busy.discard(process)
                if is_usable and not process.has_ended:
                    self._idle.append(process)
                else:
                    process.close()
                self._expire_if_idle()

    def _call(self, process: WorkProcess, request: Setup | Parcel) -> Parcel:
        """Call a process from a task, and kill it if the task is canceled."""
        from distributed import get_worker

        worker = get_worker()
        key = worker.get_current_task()
        with ThreadPoolExecutor(1, thread_name_prefix="vgd-items") as thread:
            call = thread.submit(process.call, self._work, request, NO_FOLDER)
            while not wait([call], POLL_S).done:
                task = worker.state.tasks.get(key)
                if task is None or task.state not in ("executing", "long-running"):
                    process.kill()
        answer: Parcel = call.result()
        return answer

    def close(self) -> None:
        with self._lock:
            self._is_closed, idle, self._idle = True, self._idle, []
            self._expire_if_idle()
            for process in self._busy:
                process.kill()
        with self._cleanup:
            for process in idle:
                self._cleanup.callback(process.close)
            for process in idle:  # its steps close their files and connections
                process.call(self._work, parcel_of(None, NO_FOLDER), NO_FOLDER)


_shares: dict[str, _Share] = {}


def serve(request: Setup | tuple[str, Parcel]) -> Parcel | str:
    """Keep a loop's setup, or run an item of the setup with an ID; called as a Dask task.

    Unless an item has run, the result identifies this worker's process.
    """
    if isinstance(request, Setup):
        _shares[request.id] = _Share(request)
        return _LIFE
    share = _shares.get(request[0])
    return (share and share.run(request[1])) or _LIFE


def missing_paths(paths: Sequence[str]) -> list[str]:
    return [path for path in paths if not Path(path).exists()]


async def release(ids: Sequence[str]) -> None:
    """End the items and processes of these setups; called on the worker's event loop."""
    for id in ids:
        await asyncio.to_thread(_forget, id)


def _forget(id: str) -> None:
    if share := _shares.pop(id, None):
        share.close()


def _in_child(request: Setup | Parcel) -> Parcel:
    if isinstance(request, Setup):
        change_environment({**request.defaults, **whole_environment(), **request.variables})
        sys.path += filter(os.path.isdir, request.search_path)
        request = request.order
    return parcel_of(process_lane.serve(unpack(request, current.folder)), current.folder)
