"""How many replicas a version needs, by the depth of its queue. No I/O, no clock.

One more is started when the queue has not been empty for `GROW_AFTER_S`: a burst that the replicas
work off by themselves is no reason. One ends when, for `SHRINK_AFTER_S`, the others could have done
its work too.
"""

from __future__ import annotations

from dataclasses import dataclass

GROW_AFTER_S = 0.5
SHRINK_AFTER_S = 30.0
"""Loading a model takes seconds, so a pause between two bursts should not unload it."""


@dataclass(slots=True)
class Scaler:
    """Decides between a least and a greatest number of replicas."""

    least: int = 1
    most: int = 1
    _queued_since_s: float | None = None
    _spare_since_s: float | None = None

    def look(self, now_s: float, *, replicas: int, busy: int, waiting: int) -> int:
        """Return how many replicas there should be.

        Args:
            now_s: The time.
            replicas: How many there are.
            busy: How many of them work on a batch.
            waiting: Requests that none has taken yet.
        """
        if replicas < self.least:
            return replicas + 1
        if not waiting:
            self._queued_since_s = None
        elif self._queued_since_s is None:
            self._queued_since_s = now_s
        elif now_s - self._queued_since_s >= GROW_AFTER_S and replicas < self.most:
            self._queued_since_s = None
            return replicas + 1
        if waiting or busy >= replicas:
            self._spare_since_s = None
        elif self._spare_since_s is None:
            self._spare_since_s = now_s
        elif now_s - self._spare_since_s >= SHRINK_AFTER_S and replicas > self.least:
            self._spare_since_s = None
            return replicas - 1
        return replicas
