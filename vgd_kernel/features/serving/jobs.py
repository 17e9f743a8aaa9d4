"""Background prediction jobs, whose results stay in memory until they are fetched.

A job sends one batch at a time, so that other requests run in between, and uses the same version
throughout.
"""

import asyncio
import time
import uuid
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.features.serving.batching import Batcher
from vgd_kernel.features.serving.errors import BusyError, UnknownModelError
from vgd_kernel.features.serving.rows import Outputs, Rows, prediction_of
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.tasks import cancel_and_wait

MAX_RUNNING = 8
MAX_JOBS = 64
"""Most retained jobs; the oldest finished one is evicted for a new one."""

RETENTION_S = 3600.0
STEP_ROWS = 256
BUSY_PAUSE_S = 0.2


@dataclass(slots=True)
class Job:
    """One job; ``ended`` is set when its state is final."""

    id: str
    node_id: str
    rows: int
    done: int = 0
    state: Literal["running", "succeeded", "failed", "cancelled"] = "running"
    outcome: dict[str, Any] = field(default_factory=dict)
    ended: asyncio.Event = field(default_factory=asyncio.Event)
    ended_s: float = float("inf")

    def to_json(self) -> dict[str, Any]:
        """Return its progress, with the ``result`` or the ``error`` when it has one."""
        progress = {"state": self.state, "rows": self.rows, "done": self.done}
        return {"id": self.id, "node_id": self.node_id, **progress, **self.outcome}


class Jobs:
    def __init__(self) -> None:
        self._jobs: dict[str, Job] = {}
        self._running: dict[str, asyncio.Task[None]] = {}

    @property
    def running(self) -> int:
        return len(self._running)

    def start(self, batcher: Batcher, rows: Rows, *, node_id: str, is_single: bool) -> Job:
        """Start a job.

        Raises:
            BusyError: Too many jobs are running.
        """
        if self.running >= MAX_RUNNING:
            raise BusyError(
                f"The limit of {MAX_RUNNING} running jobs has been reached. Try again later."
            )
        self._forget(room=1)
        job = Job(uuid.uuid4().hex, node_id, len(rows))

        def end(task: asyncio.Task[None]) -> None:
            batcher.users -= 1
            del self._running[job.id]
            if task.cancelled():
                job.state = "cancelled"
            job.ended_s = time.monotonic()
            job.ended.set()

        batcher.users += 1
        self._jobs[job.id] = job
        self._running[job.id] = asyncio.ensure_future(_work(job, batcher, rows, is_single))
        self._running[job.id].add_done_callback(end)
        return job

    def get(self, id: str) -> Job:
        """Return a job.

        Raises:
            UnknownModelError: It does not exist or has expired.
        """
        self._forget(room=0)
        if id not in self._jobs:
            raise UnknownModelError(
                f"Job {id[:40]!r} was not found. The last {MAX_JOBS} jobs are retained for an "
                "hour, or until the service stops. Submit it again."
            )
        return self._jobs[id]

    async def remove(self, id: str) -> Job:
        """Cancel a job if it runs, and forget it; see `get`."""
        job = self.get(id)
        if id in self._running:
            self._running[id].cancel()
        await job.ended.wait()
        self._jobs.pop(id, None)
        return job

    async def close(self) -> None:
        await cancel_and_wait(*self._running.values(), ignore_errors=True)

    def _forget(self, *, room: int) -> None:
        for job in [job for job in self._jobs.values() if job.ended.is_set()]:
            if len(self._jobs) + room > MAX_JOBS or time.monotonic() - job.ended_s > RETENTION_S:
                del self._jobs[job.id]


async def _work(job: Job, batcher: Batcher, rows: Rows, is_single: bool) -> None:
    outputs: Outputs = {}
    while step := rows[job.done : job.done + STEP_ROWS]:
        try:
            answer = await batcher.run(step)
        except BusyError:
            await asyncio.sleep(BUSY_PAUSE_S)
            continue
        except VgdError as error:
            where = f"in rows {job.done + 1} to {job.done + len(step)}"
            job.state, job.outcome = "failed", {"error": f"{where}: {error}"}
            return
        for name, values in answer.items():
            outputs.setdefault(name, []).extend(values)
        job.done += len(step)
    result = prediction_of(batcher.version, outputs, is_single=is_single)
    job.state, job.outcome = "succeeded", {"result": result}
