"""Finds and isolates the replica that keeps crashing workers. No I/O, no clock.

A replica is *charged* for a lost worker only when it is the sole candidate: the worker's activity
record names it, no other deployment ran there, or all others have been ruled out. No replica is
charged if the worker was killed while it executed no flow, or lost its network.

A charged replica is *isolated*: it waits briefly for a dedicated worker, which other deployments
then avoid. If several candidates keep losing workers together, half of them are isolated, and the
next loss shows which half has the cause. Without a spare worker, that half waits until the loss
would have recurred, and waiting groups return one at a time.
"""

import itertools
import math
from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from vgd_kernel.features.deployments.control.placement_events import Lost
from vgd_kernel.features.deployments.replicas import deployment_of

MEMORY_S = 3600.0
"""How long a replica stays a suspect."""

SHARED_LOSSES = 4
"""Losses of unknown cause before candidates are split; fewer may be a user's ``kill -9``."""

WAIT_S = 10.0
"""How long an isolated replica waits for a dedicated worker, such as the lost one's successor."""

MAX_WAIT_S = 60.0
"""How long half of the candidates may be held back to see whether the loss recurs without them."""


@dataclass(slots=True)
class _Record:
    """The evidence against a replica.

    Attributes:
        times: When it was a candidate.
        charges: When it was the only candidate.
        period_s: The shortest time between two of its losses.
        rank: Among the replicas of a lost worker, those with the highest rank are the candidates.
        group: Replicas with the same number are isolated together; 0 if it is not isolated.
        is_waiting: It may not share a worker with replicas outside its group yet.
        is_tested: No worker was lost while it was held back for twice that period.
        is_unexplained: No replica was charged for its last loss.
        is_pardoned: It had failed, but its neighbors kept losing workers without it.
    """

    times: list[float] = field(default_factory=list)
    charges: list[float] = field(default_factory=list)
    period_s: float = math.inf
    rank: int = 0
    group: int = 0
    is_waiting: bool = False
    is_tested: bool = False
    is_unexplained: bool = False
    is_pardoned: bool = False

    @property
    def can_be_tested(self) -> bool:
        """Whether its losses are frequent enough to wait for the next one."""
        return 2 * self.period_s <= MAX_WAIT_S


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """The result of analyzing a lost worker.

    Attributes:
        charged: The replicas that crashed it, all of one deployment.
        group: The group that was isolated; 0 for none.
        wait_s: How long that group may wait for a dedicated worker.
    """

    charged: Collection[str] = ()
    group: int = 0
    wait_s: float = WAIT_S


class Suspects:
    """The evidence against all replicas."""

    def __init__(self) -> None:
        self._records: defaultdict[str, _Record] = defaultdict(_Record)
        self._numbers = itertools.count(1)
        self._changes = 0  # unexplained losses, and groups that came back
        self._waits: dict[int, tuple[int, float]] = {}  # by group: the changes before, the wait
        self._neighbors: dict[str, tuple[float, frozenset[str]]] = {}

    def judge(self, lost: Lost, ids: Collection[str], *, may_split: bool = True) -> Diagnosis:
        """Analyze the loss of a worker that ran some replicas.

        Args:
            may_split: False if some of them are pinned, and so cannot be held back or moved.
        """
        if not ids or not lost.may_be_caused_by_a_flow:
            return Diagnosis()
        records = {id: self._records[id] for id in sorted(ids)}
        named = [id for id, r in records.items() if id in (lost.active or ()) and not r.is_pardoned]
        highest = max(record.rank for record in records.values())
        candidates = named or [id for id, record in records.items() if record.rank == highest]
        is_proven = named or len(candidates) == len(ids) or records[candidates[0]].is_tested
        is_clear = bool(is_proven) and len(set(map(deployment_of, candidates))) == 1
        for record in (records[id] for id in candidates):
            if record.times:
                record.period_s = min(record.period_s, lost.now - record.times[-1])
            record.times = _with(record.times, lost.now)
            record.charges = _with(record.charges, lost.now) if is_clear else record.charges
            record.is_unexplained = not is_clear
        count = max(len(records[id].times) for id in candidates)
        if is_clear:
            # One loss may be a user's kill -9, and the flow must restart immediately.
            isolates = len(records[candidates[0]].charges) > 1 or lost.cause in ("crash", "stuck")
            return (
                self._isolate(candidates, charged=candidates) if isolates else Diagnosis(candidates)
            )
        self._changes += 1
        if not may_split or count < {"stuck": 1, "crash": 2}.get(lost.cause, SHARED_LOSSES):
            return Diagnosis()
        rank, names = next(self._numbers), sorted(set(map(deployment_of, candidates)))
        for record in (records[id] for id in candidates):
            record.rank, record.group, record.is_waiting, record.is_tested = rank, 0, False, False
        half = names[: max(1, len(names) // 2)]
        return self._isolate([id for id in candidates if deployment_of(id) in half])

    def _isolate(self, ids: Collection[str], charged: Collection[str] = ()) -> Diagnosis:
        group, wait_s = next(self._numbers), WAIT_S
        for record in (self._records[id] for id in ids):
            record.group, record.is_waiting, record.is_tested = group, True, False
            if record.can_be_tested:  # others may have to join it; it is ranked when it is released
                record.rank = 0
                wait_s = max(wait_s, 2 * record.period_s)
        self._waits[group] = self._changes, wait_s
        return Diagnosis(charged, group, wait_s)

    def release(self, group: int) -> float:
        """Let a group share workers again; or return how much longer it has to wait."""
        changes, wait_s = self._waits.pop(group)
        records = [record for record in self._records.values() if record.group == group]
        if records and changes != self._changes:
            self._waits[group] = self._changes, wait_s
            return wait_s
        rank = next(self._numbers)
        self._changes += bool(records)
        for record in records:
            record.is_waiting = False
            if record.can_be_tested:
                record.rank, record.is_tested = rank, True
        return 0.0

    def clear(self, group: int) -> None:
        """End the isolation of a group that has not lost a worker for `MEMORY_S`."""
        for record in self._records.values():
            if record.group == group or (not record.group and record.rank < group):
                record.rank = record.group = 0
                record.is_waiting = record.is_tested = False

    def explain(self, active: Collection[str], now: float) -> list[str]:
        """Return the replicas to charge, given what a restarted worker was executing."""
        named = [id for id in active if id in self._records and self._records[id].is_unexplained]
        if len(named) != 1 or (record := self._records[named[0]]).is_pardoned:
            return []
        record.is_unexplained, record.charges = False, _with(record.charges, now)
        return named

    def charges(self, id: str) -> int:
        """Return how often a replica was charged within `MEMORY_S`."""
        return len(self._records[id].charges)

    def mark_failed(self, id: str, neighbors: Iterable[str], now: float) -> None:
        """Record that a replica has failed, and which others were on its last worker."""
        self._records[id].group = 0
        if not self._records[id].is_pardoned:
            self._neighbors[id] = now, frozenset(neighbors)

    def clear_failed(self, lost: Lost, ids: Collection[str]) -> list[str]:
        """Return the failed replicas whose former neighbors have lost a worker without them."""
        pardoned = [
            id
            for id, (failed_at, neighbors) in self._neighbors.items()
            if lost.may_be_caused_by_a_flow
            and lost.now - failed_at < MEMORY_S
            and not neighbors.isdisjoint(ids)
        ]
        for id in pardoned:
            del self._neighbors[id]
            self._records[id] = _Record(is_pardoned=True)
        return pardoned

    def group(self, id: str) -> int:
        """Return the group that a replica is isolated with; 0 if it is not isolated."""
        return self._records[id].group if id in self._records else 0

    def is_waiting(self, id: str) -> bool:
        """Return whether a replica may start only on a worker dedicated to its group."""
        return id in self._records and self._records[id].is_waiting

    def forget(self, id: str) -> None:
        """Drop the evidence against a replica that was changed, restarted or removed."""
        self._records.pop(id, None)
        self._neighbors.pop(id, None)


def _with(times: list[float], now: float) -> list[float]:
    return [*(time for time in times if time > now - MEMORY_S), now]
