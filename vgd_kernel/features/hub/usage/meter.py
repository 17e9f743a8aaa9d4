"""Samples the CPU and memory usage of a server's runs and deployments.

Runs and embedded workers are measured as process trees. Deployments on one worker split its memory
equally. Each is charged the CPU time of its nodes, plus an equal share of the remainder. Remote
workers count toward their deployments, but not toward the space.
"""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.hub.usage.processes import Family, families, is_own_worker
from vgd_kernel.features.hub.usage.rulings import Use
from vgd_kernel.features.jobs.running.active_run import ActiveRun
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.services.store import Store
    from vgd_kernel.services.telemetry.snapshot import Snapshot

SHORTEST_S = 0.25
"""The minimum sampling interval, because CPU time has a resolution of 10 ms."""

Key = tuple[str, str]
"""Kind and name."""


@dataclass(slots=True)
class Reading:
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
        """Take the name of the space, what it runs, and what returns its newest metrics."""
        self.space, self._store = space, store
        self._deployments, self._snapshot = deployments, snapshot
        self._going: dict[ActiveRun, str | None] = {}
        self._cpu_s: dict[object, float] = {}
        self._at_s = time.monotonic()

    def follow(self, going: ActiveRun) -> None:
        """Measure a run from now on."""
        self._going[going] = None

    async def read(self) -> Reading:
        """Take a sample."""
        await asyncio.sleep(self._at_s + SHORTEST_S - time.monotonic())
        cards = list(self._deployments.controller.machine.workers.values())
        going = list(self._going)
        workers = {card.pid: card.name for card in cards if card.embedded}
        measured = (
            await asyncio.to_thread(self._measure, going, workers) if workers or going else {}
        )
        now_s = time.monotonic()
        reading = Reading(max(now_s - self._at_s, 1e-3), Use("space", self.space))
        self._at_s, before, self._cpu_s = now_s, self._cpu_s, {}
        for each in going:
            self._add_run(reading, each, measured.get(each.pid), before)
        self._add_workers(reading, measured, before)
        return reading

    def _measure(self, going: list[ActiveRun], workers: dict[int, str]) -> dict[int, Family]:
        for each in going:
            if self._going[each] is None:
                run = self._store[RunTable].get(each.run)
                stored = None if run is None else self._store[JobTable].get(run.job)
                self._going[each] = "(removed)" if stored is None else stored.job.name
        pids = {pid for pid, name in workers.items() if is_own_worker(pid, name)}
        return families(pids | {each.pid for each in going if each.pid and each.ended_s is None})

    def _cores(
        self, key: object, cpu_s: float, before: dict[object, float], over_s: float
    ) -> float:
        self._cpu_s[key] = max(cpu_s, before.get(key, 0.0))
        return (self._cpu_s[key] - before.get(key, 0.0)) / over_s

    def _add_run(
        self, reading: Reading, going: ActiveRun, family: Family | None, before: dict[object, float]
    ) -> None:
        key = "job", str(self._going[going])
        job = reading.flows.setdefault(key, Use("job", key[1]))
        cpu_s = max(going.cpu_s, family.cpu_s if family else 0.0)
        cores = self._cores(going, cpu_s, before, reading.elapsed_s)
        for use in (job, reading.space):
            use.cpu += cores
            use.memory += family.memory_bytes if family else 0
            use.jobs_at_once += going.ended_s is None
        if going.ended_s is not None:
            reading.ended[key].append(going.ended_s - going.began_s)
            del self._going[going]
        elif family is not None and not going.reason:
            job.is_active = True
            reading.runs[key].append(going)
            for owner in (key, ("space", self.space)):
                reading.processes[owner] += family.members

    def _add_workers(
        self, reading: Reading, measured: dict[int, Family], before: dict[object, float]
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
                use.neighbours |= names.keys() - {name}
                use.memory += memory / len(names)
                own = rate * min(1.0, cores / in_nodes) if in_nodes else 0.0
                use.cpu += own + max(0.0, cores - in_nodes) / len(names)
                if family is not None:
                    reading.workers["deployment", name].append(card.pid)
                    reading.processes["deployment", name] += family.members * (len(names) == 1)
