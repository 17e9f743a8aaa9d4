"""Samples the CPU, memory and disk usage of a server's runs and deployments.

Runs and embedded workers are measured as process trees. Deployments on one worker split its memory
equally. Each is charged the CPU time of its nodes, plus an equal share of the remainder. Remote
workers count toward their deployments, but not toward the space.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.hub.usage.policy import Use
from vgd_kernel.features.hub.usage.processes import ProcessTree, is_own_worker, process_trees
from vgd_kernel.features.jobs.running.folder import RUNS
from vgd_kernel.features.jobs.running.process import ActiveRun
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.states.discovery import DATABASE
from vgd_kernel.system.files import disk_bytes
from vgd_kernel.system.sqlite import opened

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.services.store import Store
    from vgd_kernel.services.telemetry.snapshot import Snapshot


MIN_INTERVAL_S = 0.25
"""The minimum sampling interval, because CPU time has a resolution of 10 ms."""

Key = tuple[str, str]
"""Kind and name."""


@dataclass(slots=True)
class UsageSample:
    """One usage sample.

    Attributes:
        elapsed_s: The time since the previous sample.
        space: The total.
        flows: Every deployment, and the jobs that ran since the previous sample.
        runs: The active runs of each job.
        ended: The durations of the runs that finished since the previous sample.
        processes: The processes of the space, and those exclusive to each flow.
        workers: The PIDs of the embedded workers that each deployment runs on.
    """

    elapsed_s: float
    space: Use
    flows: dict[Key, Use] = field(default_factory=dict)
    runs: defaultdict[Key, list[ActiveRun]] = field(default_factory=lambda: defaultdict(list))
    ended: defaultdict[Key, list[float]] = field(default_factory=lambda: defaultdict(list))
    processes: defaultdict[Key, list[Any]] = field(default_factory=lambda: defaultdict(list))
    workers: defaultdict[Key, list[int]] = field(default_factory=lambda: defaultdict(list))


class Meter:
    """Samples usage. Call all methods on the platform's event loop.

    Attributes:
        space: Its name in a hub; empty elsewhere.
    """

    def __init__(
        self, space: str, store: Store, deployments: Deployments, snapshot: Callable[[], Snapshot]
    ) -> None:
        """``snapshot`` returns the server's latest metrics."""
        self.space, self._store = space, store
        self._deployments, self._snapshot = deployments, snapshot
        self._active_runs: dict[ActiveRun, str | None] = {}
        self._cpu_s: dict[object, float] = {}
        self._at_s = time.monotonic()

    def follow(self, run: ActiveRun) -> None:
        self._active_runs[run] = None

    async def read(self) -> UsageSample:
        await asyncio.sleep(self._at_s + MIN_INTERVAL_S - time.monotonic())
        cards = list(self._deployments.controller.machine.workers.values())
        runs = list(self._active_runs)
        workers = {card.pid: card.name for card in cards if card.embedded}
        measured = await asyncio.to_thread(self._measure, runs, workers) if workers or runs else {}
        now_s = time.monotonic()
        reading = UsageSample(max(now_s - self._at_s, 1e-3), Use("space", self.space))
        self._at_s, before, self._cpu_s = now_s, self._cpu_s, {}
        for each in runs:
            self._add_run(reading, each, measured.get(each.pid), before)
        self._add_workers(reading, measured, before)
        return reading

    def _measure(self, runs: list[ActiveRun], workers: dict[int, str]) -> dict[int, ProcessTree]:
        for each in runs:
            if self._active_runs[each] is None:
                run = self._store[RunTable].get(each.run)
                stored = None if run is None else self._store[JobTable].get(run.job)
                self._active_runs[each] = "(removed)" if stored is None else stored.job.name
        pids = {pid for pid, name in workers.items() if is_own_worker(pid, name)}
        return process_trees(
            pids | {each.pid for each in runs if each.pid and each.ended_s is None}
        )

    def _cores(
        self, key: object, cpu_s: float, before: dict[object, float], over_s: float
    ) -> float:
        self._cpu_s[key] = max(cpu_s, before.get(key, 0.0))
        return (self._cpu_s[key] - before.get(key, 0.0)) / over_s

    def _add_run(
        self,
        reading: UsageSample,
        run: ActiveRun,
        family: ProcessTree | None,
        before: dict[object, float],
    ) -> None:
        key = "job", str(self._active_runs[run])
        job = reading.flows.setdefault(key, Use("job", key[1]))
        cpu_s = max(run.cpu_s, family.cpu_s if family else 0.0)
        cores = self._cores(run, cpu_s, before, reading.elapsed_s)
        for use in (job, reading.space):
            use.cpu += cores
            use.memory += family.memory_bytes if family else 0
            use.jobs_at_once += run.ended_s is None
        if run.ended_s is not None:
            reading.ended[key].append(run.ended_s - run.began_s)
            del self._active_runs[run]
        elif family is not None and not run.reason:
            job.is_active = True
            reading.runs[key].append(run)
            for owner in (key, ("space", self.space)):
                reading.processes[owner] += family.members

    def _add_workers(
        self, reading: UsageSample, measured: dict[int, ProcessTree], before: dict[object, float]
    ) -> None:
        controller, snapshot = self._deployments.controller, self._snapshot()
        busy: defaultdict[str, defaultdict[str, float]] = defaultdict(lambda: defaultdict(float))
        for name, item in controller.machine.items.items():
            use = reading.flows["deployment", name] = Use("deployment", name)
            use.is_changing = bool(self._deployments.rollouts.rollout(name))
            for copy in item.wanted():
                if copy.address:
                    rate = snapshot.rate("vgd_flow_busy_seconds_total", flow=name, copy=copy.id)
                    busy[copy.address][name] += rate
        for address, card in controller.machine.workers.items():
            family = measured.get(card.pid) if card.embedded else None
            vitals, names = controller.vitals.get(address), busy[address]
            memory, cores = (vitals.memory_bytes, vitals.load) if vitals else (0.0, 0.0)
            if family is not None:
                memory = family.memory_bytes
                # CPU time from startup or from a previous server is not charged
                cores = self._cores(address, family.cpu_s, before, reading.elapsed_s)
                cores *= address in before
                reading.space.workers += 1
                reading.space.memory += memory
                reading.space.cpu += cores
                reading.processes["space", self.space] += family.members
            in_nodes = sum(names.values())
            for name, rate in names.items():
                use = reading.flows["deployment", name]
                use.is_active, use.workers = True, use.workers + 1
                use.sharing.append(names)
                use.memory += memory / len(names)
                own = rate * min(1.0, cores / in_nodes) if in_nodes else 0.0
                use.cpu += own + max(0.0, cores - in_nodes) / len(names)
                if family is not None:
                    reading.workers["deployment", name].append(card.pid)
                    # the processes of a shared worker belong to none of its deployments
                    members = family.members if len(names) == 1 else ()
                    reading.processes["deployment", name] += members


_OF_DEPLOYMENTS = """
    SELECT deployment, sum(length(flow)) FROM revision GROUP BY 1 UNION ALL
    SELECT deployment, sum(length(body)) FROM journal GROUP BY 1 UNION ALL
    SELECT deployment, sum(length(value)) FROM copy_state JOIN copy ON copy.id = copy GROUP BY 1
"""
_OF_JOBS = """
    SELECT json_extract(j.body, '$.name'), json_extract(r.body, '$.folder')
    FROM scheduled_run r JOIN scheduled_job j ON j.id = r.job
"""


@dataclass(frozen=True, slots=True)
class DiskUse:
    """Disk usage in bytes.

    Attributes:
        total: The server's folder and its state folder.
        flows: By kind and name: a job's run folders, or a deployment's data in the store.
    """

    total: int = 0
    flows: Counter[tuple[str, str]] = field(default_factory=Counter)


def measure_disk(root: Path, state: Path, ending: threading.Event) -> DiskUse:
    """Sum the sizes of all files without following links; stop early if ``ending`` is set."""
    total, of_runs = 0, Counter[str]()
    tops = [root] if state.is_relative_to(root) else [root, state]
    folders = [(str(top), "") for top in tops]
    while folders and not ending.is_set():
        folder, run = folders.pop()
        holds_runs = not run and os.path.basename(folder) == RUNS  # noqa: PTH119 - for each folder
        with contextlib.suppress(OSError), os.scandir(folder) as entries:
            for entry in entries:
                with contextlib.suppress(OSError):
                    status = entry.stat(follow_symlinks=False)
                    size = disk_bytes(status)
                    total += size
                    of_runs[run] += size
                    if entry.is_dir(follow_symlinks=False):
                        folders.append((entry.path, entry.path if holds_runs else run))
    flows = Counter[tuple[str, str]]()
    with opened(state / DATABASE) as store:
        for name, size in store.execute(_OF_DEPLOYMENTS).fetchall():
            flows["deployment", name] += size
        for name, folder in store.execute(_OF_JOBS).fetchall():
            flows["job", name] += of_runs[str(root / folder)] if folder else 0
    return DiskUse(total, flows)
