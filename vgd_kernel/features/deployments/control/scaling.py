"""The autoscaling policy for the embedded cluster: turns load readings into steps. No I/O.

A worker is overloaded (*pressed*) when it responds slowly or has long queues. If that persists, the
replica with the longest queue moves to a lightly loaded worker; without one, another worker starts
first. When one worker fewer has been enough for a while, the last one is drained and then stopped.
Each step is followed by a cooldown, so that its effect can be measured.

A replica that is alone on its worker is not moved, because it would overload the next one too.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

SLOW_S = 0.25
"""A lightly loaded worker responds in milliseconds, and a slice of its queue takes 10 ms."""

LONG_QUEUE = 1_000
"""Messages that wait in all queues of a worker."""

LIGHT_LOAD = 0.7
"""The load, in busy cores, below which a worker may get more; its flows share one core."""

OVERLOAD_S = 3.0
"""Shorter bursts are ignored, because moving a replica costs a restart."""

CALM_S = 60.0
"""Scaling down is delayed, because idle workers are cheaper than restarts."""

PAUSE_S = 10.0
"""A worker needs some seconds to start."""


@dataclass(frozen=True, slots=True)
class WorkerLoad:
    """The load of an embedded worker.

    Attributes:
        load: Busy cores.
        latency_s: The round-trip time of a request.
        queued: The number of queued messages, by replica ID.
    """

    address: str
    name: str
    load: float
    latency_s: float
    queued: Mapping[str, int] = field(default_factory=dict)
    draining: bool = False

    @property
    def is_pressed(self) -> bool:
        """Whether the worker is overloaded."""
        return self.latency_s > SLOW_S or sum(self.queued.values()) > LONG_QUEUE


@dataclass(frozen=True, slots=True)
class Grow:
    """Start another worker."""


@dataclass(frozen=True, slots=True)
class MoveReplica:
    """Move a replica to another worker."""

    copy: str


@dataclass(frozen=True, slots=True)
class Empty:
    """Drain a worker."""

    address: str


@dataclass(frozen=True, slots=True)
class End:
    """Stop an empty worker."""

    address: str


Step = Grow | MoveReplica | Empty | End


class Scaler:
    """Chooses scaling steps from readings that arrive about once a second."""

    def __init__(self, min_workers: int, max_workers: int) -> None:
        self._min_workers = min_workers
        self._max_workers = max_workers
        self._overloaded_since: dict[str, float] = {}
        self._calm_since: float | None = None
        self._quiet_until = 0.0

    def next_step(self, readings: Sequence[WorkerLoad], now_s: float) -> Step | None:
        """Return the next step, or None, given all embedded workers and the monotonic time."""
        emptied = next((r for r in readings if r.draining and not r.queued), None)
        if emptied is not None:
            return End(emptied.address)
        working = [reading for reading in readings if not reading.draining]
        overloaded = [reading for reading in working if reading.is_pressed]
        self._overloaded_since = {
            r.address: self._overloaded_since.get(r.address, now_s) for r in overloaded
        }
        calm = not overloaded and sum(r.load for r in working) < LIGHT_LOAD * (len(working) - 1) / 2
        if not calm or self._calm_since is None:
            self._calm_since = now_s if calm else None
        step = None if now_s < self._quiet_until else self._choose(working, overloaded, now_s)
        if step is not None:
            self._quiet_until = now_s + PAUSE_S
        return step

    def _choose(
        self, working: Sequence[WorkerLoad], overloaded: Sequence[WorkerLoad], now_s: float
    ) -> Step | None:
        for reading in overloaded:
            if (
                now_s - self._overloaded_since[reading.address] < OVERLOAD_S
                or len(reading.queued) < 2
            ):
                continue
            if any(not other.is_pressed and other.load < LIGHT_LOAD for other in working):
                return MoveReplica(
                    max(reading.queued, key=lambda copy: (reading.queued[copy], copy))
                )
            if len(working) < self._max_workers:
                return Grow()
        is_calm = self._calm_since is not None and now_s - self._calm_since >= CALM_S
        if is_calm and len(working) > self._min_workers:
            return Empty(max(working, key=lambda reading: reading.name).address)
        return None
