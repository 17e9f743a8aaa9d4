"""Measures message latency through a run on a worker, while a rollout requests it.

Taps record when a message enters the run and when it reaches an end or leaves for another worker,
so the time includes queues, *delay* nodes and asynchronous waits, and needs no shared clock. The
taps remove themselves when the server stops polling; without them there is no overhead.
"""

from __future__ import annotations

import asyncio
import math
from collections import Counter
from collections.abc import Callable, Collection
from functools import partial
from time import monotonic
from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.canary import SHIFT
from vgd_kernel.toolkit.distribution.wires import WIRE_OUT
from vgd_kernel.toolkit.net.http import HttpResponse, status_counts

if TYPE_CHECKING:
    from vgd_kernel.engine import Run
    from vgd_kernel.model.message import Message

LEASE_S = 20.0
"""How long the taps stay after the last poll."""

SAMPLE_EVERY_S = 0.1
"""One arrival at an end is timed in this interval, so a burst after a stall counts once."""

MAX_STAMPS = 50_000
"""The number of entry times in each of two generations."""

CROSSING = ":crossing"
"""The pseudo end that represents all wires to other workers."""


def bucket_of(seconds: float) -> int:
    """Return the bucket of a time; buckets are 50 ms wide at 1 s and 500 ms at 100 s."""
    return int(math.sqrt(max(0.0, seconds)) * 40)


def seconds_of(bucket: float) -> float:
    """Return a bucket's lower bound in seconds."""
    return (bucket / 40) ** 2


class Probe:
    def __init__(self, run: Run) -> None:
        self.run = run
        self._taps: dict[tuple[int, str], Callable[[], None]] = {}
        self._stamps: dict[str, float] = {}
        self._older_stamps: dict[str, float] = {}
        self._due_s: dict[str, float] = {}
        self._counts: Counter[str] = Counter()
        self._interval_s = SAMPLE_EVERY_S
        self._lease: asyncio.TimerHandle | None = None

    def read(self, ends: Collection[str], crossed: Collection[str]) -> dict[str, int]:
        """Start or continue measuring; return the samples since the last call.

        Args:
            ends: IDs of the nodes to time arrivals at; those that do not run here are ignored.
            crossed: IDs of the nodes that get messages from other partitions.

        Returns:
            Counts by ``took:BUCKET:END``, and by ``untimed:END`` those without an entry time.
        """
        taps = self._needed_taps(ends, crossed)
        for key in self._taps.keys() - taps.keys():
            self._taps.pop(key)()
        for key in sorted(taps.keys() - self._taps.keys()):
            self._taps[key] = self.run.tap(key[1], taps[key])
        self._interval_s = SAMPLE_EVERY_S * max(1.0, len(ends) / 10)
        if self._lease is not None:
            self._lease.cancel()
        self._lease = asyncio.get_running_loop().call_later(LEASE_S, self.close)
        counts, self._counts = self._counts, Counter()
        return dict(counts)

    def close(self) -> None:
        while self._taps:
            self._taps.popitem()[1]()
        self._stamps, self._older_stamps, self._counts = {}, {}, Counter()

    def _needed_taps(
        self, ends: Collection[str], crossed: Collection[str]
    ) -> dict[tuple[int, str], Callable[[Message], None]]:
        """Return the taps to install, keyed by (order at the node, node ID)."""
        plans = {id: plan for id in self.run.counters() if (plan := self.run.plan_of(id))}
        targets = {id: [to for port in plan.wires for to in port] for id, plan in plans.items()}
        wired = {to for each in targets.values() for to in each}
        taps: dict[tuple[int, str], Callable[[Message], None]] = {}
        for id, plan in plans.items():
            if plan.config is None or plan.config.spec.config:
                continue
            if plan.builtin_type == SHIFT:
                # a response counts for the revision that the shift gives its request to
                taps[0, id] = partial(_count_status_with, None)
                taps |= {(1, to): self._claiming(to) for to in targets[id]}
                taps |= {(2, to): self._stamp for to in targets[id]}
            elif plan.config.is_source():
                own = (to for to in targets[id] if plans[to].builtin_type != SHIFT)
                taps |= {(2, to): self._stamp for to in own}
            elif id in crossed or id not in wired:
                taps[2, id] = self._stamp
                if ":shift@" in id:  # the canary's side of a shift
                    taps[1, id] = self._claiming(id)
            if id in ends or plan.builtin_type == WIRE_OUT:
                taps[3, id] = partial(self._arrive, id if id in ends else CROSSING)
        return taps

    def _claiming(self, node: str) -> Callable[[Message], None]:
        def count(status: int) -> None:
            self.run.meter.add(node, status_counts(status))

        return partial(_count_status_with, count)

    def _stamp(self, msg: Message) -> None:
        self._stamps.setdefault(str(msg.get("_msgid")), monotonic())
        if len(self._stamps) > MAX_STAMPS:
            self._older_stamps, self._stamps = self._stamps, {}

    def _arrive(self, end: str, msg: Message) -> None:
        now_s = monotonic()
        if now_s < self._due_s.get(end, 0.0):
            return
        self._due_s[end] = now_s + self._interval_s
        msgid = str(msg.get("_msgid"))
        began_s = self._entered_s(msgid)
        if began_s is None:  # a node such as split gave it a new ID
            stamps = (self._entered_s(each.msgid) for each in self.run.lineage(msgid))
            began_s = next(filter(None, stamps), None)
        key = "untimed" if began_s is None else f"took:{bucket_of(now_s - began_s)}"
        self._counts[f"{key}:{end}"] += 1

    def _entered_s(self, msgid: str) -> float | None:
        return self._older_stamps.get(msgid) or self._stamps.get(msgid)


def _count_status_with(count: Callable[[int], None] | None, msg: Message) -> None:
    if isinstance(response := msg.get("res"), HttpResponse):
        response.count_status = count
