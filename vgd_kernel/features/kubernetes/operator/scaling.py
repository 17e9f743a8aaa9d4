"""How many pods a flow needs. Pure: readings in, a number out.

Up, at once and in one step: a pod for every ``queuedPerReplica`` waiting messages. Workers that
answer late get more pods in proportion, at most twice as many, and only when all pods that were
asked for have joined: until then it is not known whether they will do. Either must last
`PRESSED_S`, so that a burst starts nothing.

Down, late: to the most that any reading of the last ``calmSeconds`` needed, as Kubernetes' own
autoscaler does. A flow that keeps up has no queue, so here the busy cores count, too. An operator
that has just started knows no readings of before, and waits a whole such time.
"""

from __future__ import annotations

import math
import statistics
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass

from vgd_kernel.features.deployments.control.scaling import LIGHT_LOAD
from vgd_kernel.features.kubernetes.operator.spec import Autoscaling

PRESSED_S = 2.0
"""Workers report every second: two reports in a row."""


@dataclass(frozen=True, slots=True)
class Reading:
    """How a flow is.

    Attributes:
        queued: Messages that wait in all its copies.
        latencies_s: Of each worker that has joined: the time from a question to its answer.
        load: Busy cores of all its workers.
    """

    queued: int
    latencies_s: Sequence[float]
    load: float


class Autoscaler:
    """Decides for one flow."""

    def __init__(self) -> None:
        """Begin without readings."""
        self._target: int | None = None
        self._pressed_since: float | None = None
        self._needs: deque[tuple[float, int]] = deque()

    def look(self, rules: Autoscaling, pods: int, reading: Reading, now_s: float) -> int:
        """Return how many pods there are to be.

        Args:
            rules: Of the resource.
            pods: That there are; counts for the first reading only.
            reading: The newest.
            now_s: Monotonic time.
        """
        if self._target is None:
            self._target = pods
            self._needs.append((now_s, pods))
        target, need = self._target, _need(rules, self._target, reading)
        if need <= target:
            self._pressed_since = None
        elif self._pressed_since is None:
            self._pressed_since = now_s
        elif now_s - self._pressed_since >= PRESSED_S:
            target, self._pressed_since = need, None
        # pods that have not joined say nothing, and silence is no calm
        floor = math.ceil(reading.load / LIGHT_LOAD) if reading.latencies_s else target
        self._needs.append((now_s, max(need, floor)))
        while self._needs[0][0] < now_s - rules.calm_seconds:
            self._needs.popleft()
        target = min(target, max(need for _, need in self._needs))
        self._target = max(rules.min_replicas, min(rules.max_replicas, target))
        return self._target


def _need(rules: Autoscaling, target: int, reading: Reading) -> int:
    need = math.ceil(reading.queued / rules.queued_per_replica)
    if reading.latencies_s:
        lateness = 1000 * statistics.median(reading.latencies_s) / rules.latency_milliseconds
        if lateness > 1:
            have_joined = len(reading.latencies_s) >= target
            need = max(need, math.ceil(target * min(lateness, 2)) if have_joined else target)
    return need
