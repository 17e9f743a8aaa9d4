"""Autoscales a flow's pods and plans the placement of its replicas. No I/O.

Scaling up happens in one step, with a pod for every ``queuedPerReplica`` waiting messages. High
latency adds pods proportionally, at most doubling them, and only after all requested pods have
joined, since they may be enough. Either condition must last `PRESSED_S`, so that bursts are
ignored.

Scaling down uses the highest need of the last ``calmSeconds``, as the Kubernetes autoscaler does. A
flow that keeps up has no queue, so CPU load also counts. A newly started operator has no history,
and waits one full window.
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
"""Two consecutive reports, since workers report every second."""


@dataclass(frozen=True, slots=True)
class Reading:
    """A flow's load metrics.

    Attributes:
        queued: The messages waiting in all its replicas.
        latencies_s: The round-trip time of each worker that has joined.
        load: The busy cores of all its workers.
    """

    queued: int
    latencies_s: Sequence[float]
    load: float


class Autoscaler:
    """Decides the number of pods for one flow."""

    def __init__(self) -> None:
        """Begin without readings."""
        self._target: int | None = None
        self._pressed_since: float | None = None
        self._needs: deque[tuple[float, int]] = deque()

    def look(self, rules: Autoscaling, pods: int, reading: Reading, now_s: float) -> int:
        """Return the target number of pods.

        ``pods`` is the current number, which is used only for the first reading. ``now_s`` is
        monotonic.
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
        # Pods that have not joined report nothing, which must not count as idle.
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
