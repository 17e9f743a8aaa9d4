"""Periodically measures a server's usage, records it, and enforces the limits.

This guards against mistakes, not malice: it runs in the space's own process and account, and
samples memory once a second. Isolating untrusted users requires containers, whose limits the kernel
enforces.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import signal
import sqlite3
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.hub.usage.ledger import Day, Ledger, day_of, days_of, new_day, report
from vgd_kernel.features.hub.usage.limits import (
    ALL,
    FILE,
    RESOURCES,
    LimitError,
    LimitFile,
    Limits,
    Table,
    effective_limits,
)
from vgd_kernel.features.hub.usage.meter import DiskUse, Key, Meter, UsageSample, measure_disk
from vgd_kernel.features.hub.usage.policy import Kind, LimitPolicy, StopDecision, Use
from vgd_kernel.features.hub.usage.processes import Throttle
from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.signals import send_signal
from vgd_kernel.system.tasks import TaskSet, wait_for_event

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.features.jobs.execution import Execution
    from vgd_kernel.services.store import Store

SAMPLE_S, IDLE_SAMPLE_S = 1.0, 5.0
"""The sampling intervals with and without limits."""

WRITE_S = 60.0
"""The ledger's flush interval; at most this much is lost if the server is killed."""

DISK_S, IDLE_DISK_S = 2.0, 600.0
"""The disk scan intervals with a disk limit, and in a hub without one."""

DISK_WAIT_S = 5.0
"""A request waits this long for a disk scan, and then gets the previous result."""

logger = logging.getLogger(__name__)


class Usage:
    """Enforces a server's limits. Call all methods on the event loop that called `start`.

    Attributes:
        file: The server's own limits; call `refresh` after a change.
    """

    def __init__(
        self,
        root: Path,
        store: Store,
        deployments: Deployments,
        execution: Execution,
        meter: Meter,
        *,
        hub_limits: Path | None = None,
        limit_workers: Callable[[int | None], None] | None = None,
    ) -> None:
        """Install admission checks in ``deployments`` and ``execution``.

        ``hub_limits`` is the hub's limits file, if this server is a space. ``limit_workers`` caps
        the number of embedded workers.
        """
        self.file, self.meter = LimitFile(store.folder / FILE), meter
        self._root, self._store, self._space = root.resolve(), store, meter.space
        self._deployments, self._execution = deployments, execution
        self._hub_file = None if hub_limits is None else LimitFile(hub_limits)
        self._limit_workers = limit_workers
        self._own: Table = {}
        self._of_hub: Table = {}
        self._last_error = ""
        self._policy, self._throttle = LimitPolicy(), Throttle(store.folder)
        self._ledger = Ledger(store.folder / "usage.sqlite")
        self._unwritten: dict[tuple[str, Key], Day] = {}
        self._reading = UsageSample(0.0, Use("space", self._space))
        self._disk = DiskUse()
        self._walk: asyncio.Task[None] | None = None
        self._walked_s, self._walk_took_s = -math.inf, 0.0
        self._turn, self._writing = asyncio.Lock(), asyncio.Lock()
        self._ending = threading.Event()
        self._closing = asyncio.Event()
        self._tasks = TaskSet("usage")
        deployments.admit, execution.refusal = self._admit, self._refusal

    async def start(self) -> None:
        """Apply the limits before any flow starts, and begin sampling."""
        await self.refresh()
        self._tasks.spawn(self._run())

    async def close(self) -> None:
        """Resume paused processes, and flush the ledger."""
        self._ending.set()
        self._closing.set()
        await self._tasks.wait(DISK_WAIT_S)  # their threads may be using the store
        await self._tasks.close()
        await asyncio.to_thread(self._throttle.hold, {})
        await self._write()

    def limits_of(self, flow: str | None = None) -> Limits:
        """Return the limits in force for a deployment or a job, or for the whole space."""
        return effective_limits(self._own, self._of_hub, self._space, flow)

    async def refresh(self) -> tuple[Table, Table]:
        """Read the limits again and apply them; return the server's own, and the hub's."""
        async with self._turn:
            had_disk_limit = self._has_disk_limit()
            of_jobs = await asyncio.to_thread(self._read_limits)
            space = self.limits_of()
            self._execution.limit(space.jobs_at_once, of_jobs)
            if self._limit_workers is not None:
                self._limit_workers(space.workers)
            if self._has_disk_limit() and not had_disk_limit:
                await asyncio.wait([self._walk_files()], timeout=DISK_WAIT_S)
        return self._own, self._of_hub

    async def report(self, begin_s: float, end_s: float, *, fresh: bool = True) -> dict[str, Any]:
        """Return the current and past usage; see `ledger.report`.

        The range is in epoch seconds, rounded to whole days; an infinite end means now. ``fresh``
        scans the disk first.
        """
        await self.refresh()
        if fresh:
            await asyncio.wait([self._walk_files()], timeout=DISK_WAIT_S)
            await self.sample_and_enforce()
        await self._write()
        span = days_of(begin_s, end_s, time.time())
        days = await asyncio.to_thread(self._ledger.between, *span)
        jobs = await asyncio.to_thread(self._store[JobTable].all)
        idle = [self._use("job", each.job.name) for each in jobs]
        present = [
            {
                "space": self._space, "kind": use.kind, "name": use.name,
                "now": {resource: round(getattr(use, resource), 3) for resource in RESOURCES},
                "limits": use.limits.to_json(),
            }
            for use in (*idle, *self._reading.flows.values(), self._reading.space)
        ]  # fmt: skip
        named = [{**day, "space": self._space, "name": day["name"] or self._space} for day in days]
        return report(span, named, present)

    async def sample_and_enforce(self) -> None:
        """Take one sample, and enforce the limits."""
        async with self._turn:
            reading = self._reading = await self.meter.read()
            uses = {("space", self._space): reading.space, **reading.flows}
            for use in uses.values():
                self._complete(use)
                self._count(use, reading)
            groups = {
                str(key): (use.limits.cpu, reading.processes[key])
                for key, use in uses.items()
                if use.limits.cpu is not None and reading.processes[key]
            }
            await asyncio.to_thread(self._throttle.hold, groups)
            self._explain_waits(reading)
            flows = list(reading.flows.values())
            for ruling in self._policy.evaluate(reading.space, flows, time.monotonic()):
                await self._stop_flow(ruling, reading)

    async def _run(self) -> None:
        written_s = time.monotonic()
        while True:
            await wait_for_event(
                self._closing, SAMPLE_S if self._own or self._of_hub else IDLE_SAMPLE_S
            )
            if self._ending.is_set():
                return
            try:
                await self.refresh()
                pause_s = IDLE_DISK_S if self._space else math.inf
                pause_s = DISK_S if self._has_disk_limit() else pause_s
                if time.monotonic() - self._walked_s > max(pause_s, 20 * self._walk_took_s):
                    self._walk_files()
                await self.sample_and_enforce()
                if time.monotonic() - written_s > WRITE_S:
                    written_s = time.monotonic()
                    await self._write()
            except Exception:  # boundary: else no limit would be enforced again
                logger.exception("Could not measure this server's usage")

    # -- limits --------------------------------------------------------------------------------

    def _read_limits(self) -> dict[str, int]:
        """Read both files, and return the concurrency limits by job ID."""
        try:
            if self._hub_file is not None and self._hub_file.path.exists():
                table = self._hub_file.read()
                names = (name for name in table if name.partition("/")[0] in (ALL, self._space))
                self._of_hub = {name: table[name] for name in names}
            self._own, self._last_error = self.file.read(), ""
        except VgdError as error:
            if str(error) != self._last_error:
                logger.warning("%s The previous limits remain in effect.", error)
            self._last_error = str(error)
        if not any(each.jobs_at_once for each in (*self._own.values(), *self._of_hub.values())):
            return {}
        jobs = (each.job for each in self._store[JobTable].all())
        return {job.id: most for job in jobs if (most := self.limits_of(job.name).jobs_at_once)}

    def _has_disk_limit(self) -> bool:
        return any(each.disk for each in (*self._own.values(), *self._of_hub.values()))

    def _use(self, kind: Kind, name: str) -> Use:
        return self._complete(Use(kind, name))

    def _complete(self, use: Use) -> Use:
        is_space = use.kind == "space"
        use.limits = self.limits_of(None if is_space else use.name)
        use.disk = self._disk.total if is_space else self._disk.flows[use.kind, use.name]
        return use

    def _full_disk(self, kind: Kind, name: str) -> str | None:
        uses = (self._use("space", self._space), self._use(kind, name))
        return next((use.complaint("disk") for use in uses if use.is_over("disk")), None)

    def _refusal(self, job: Job) -> str | None:
        if complaint := self._full_disk("job", job.name):
            complaint = f"not run because of a limit: {complaint}"
            self._day("job", job.name)["note"] = complaint
        return complaint

    def _admit(self, name: str, copies: int, starts: bool) -> None:
        most = self.limits_of(name).workers
        if most is not None and copies > most:
            raise LimitError(
                f"Deployment {name} would run {copies} replicas, each on its own worker, but its "
                f"worker limit is {most}. Use fewer replicas or parts, or ask for a higher limit "
                "(vgd limit set --workers). Nothing was changed."
            )
        if starts and (complaint := self._full_disk("deployment", name)):
            raise LimitError(f"{complaint} Nothing was changed.")

    def _explain_waits(self, reading: UsageSample) -> None:
        """Record the limit that makes each run wait or throttles each process."""

        def reason(job: str) -> str:
            for use in (reading.space, reading.flows.get(("job", job))):
                most = None if use is None else use.limits.jobs_at_once
                if use is not None and most is not None and use.jobs_at_once >= most:
                    text = f"waiting because of a limit: {use.complaint('jobs_at_once')}"
                    self._day("job", job)["note"] = text
                    return text
            return ""

        self._execution.explain_waits(reason)
        for use in (reading.space, *reading.flows.values()):
            if use.is_over("cpu", 0.9) and reading.processes[use.kind, use.name]:
                day = self._day(use.kind, use.name)
                day["note"] = day["note"] or f"throttled by a limit: {use.complaint('cpu')}"

    async def _stop_flow(self, ruling: StopDecision, reading: UsageSample) -> None:
        flow = ruling.flow
        logger.warning("the %s %s was %s", flow.kind, flow.name, ruling.text)
        for run in reading.runs[flow.kind, flow.name]:
            await asyncio.to_thread(run.end, ruling.text)
        if flow.kind == "deployment":
            with contextlib.suppress(VgdError):  # it was removed meanwhile
                await self._deployments.stop_for(flow.name, ruling.text)
            # Python seldom gives memory back; the worker starts again, and so do its other flows
            if ruling.resource == "memory":
                for pid in reading.workers[flow.kind, flow.name]:
                    send_signal(pid, signal.SIGTERM)
        self._day(flow.kind, flow.name)["note"] = ruling.text

    # -- disk and ledger -----------------------------------------------------------------------

    def _walk_files(self) -> asyncio.Task[None]:
        async def walk() -> None:
            began_s, state = time.monotonic(), self._store.folder
            try:
                self._disk = await asyncio.to_thread(measure_disk, self._root, state, self._ending)
            except sqlite3.Error as error:
                logger.warning("Could not measure disk usage: %s", error)
            self._walked_s = time.monotonic()
            self._walk_took_s = self._walked_s - began_s

        if self._walk is None or self._walk.done():
            self._walk = self._tasks.spawn(walk())
        return self._walk

    def _day(self, kind: str, name: str) -> Day:
        day = day_of(time.time())
        # Omit the space's name, because a restore may change it.
        empty = new_day(day, "", kind, "" if kind == "space" else name)
        return self._unwritten.setdefault((day, (kind, name)), empty)

    def _count(self, use: Use, reading: UsageSample) -> None:
        ended = [
            took_s
            for key, runs in reading.ended.items()
            for took_s in runs
            if use.kind == "space" or key == (use.kind, use.name)
        ]
        if not (use.memory or use.disk or ended):
            return
        day = self._day(use.kind, use.name)
        day["cpu_s"] += use.cpu * reading.elapsed_s
        day["memory_byte_s"] += use.memory * reading.elapsed_s
        day["worker_s"] += use.workers * reading.elapsed_s
        day["runs"] += len(ended)
        day["run_s"] += sum(ended)
        day["memory_peak"] = max(day["memory_peak"], use.memory)
        day["disk_peak"] = max(day["disk_peak"], use.disk)

    async def _write(self) -> None:
        async with self._writing:
            days, self._unwritten = list(self._unwritten.values()), {}
            try:
                await asyncio.to_thread(self._ledger.add, days)
            except VgdError as error:
                logger.warning("%s The last minute's usage was not recorded.", error)
