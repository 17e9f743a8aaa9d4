"""Autoscaling: decides a version's replica count from its queue depth. No I/O, no clock.

A replica is added when the queue has been nonempty for `GROW_AFTER_S`, so a short burst adds none.
One is removed when the others could have done its work for `SHRINK_AFTER_S`.
"""

from dataclasses import dataclass

GROW_AFTER_S = 0.5
SHRINK_AFTER_S = 30.0
"""Loading a model takes seconds, so a pause between two bursts should not unload it."""


@dataclass(slots=True)
class Scaler:
    """Chooses a replica count between a minimum and a maximum."""

    least: int = 1
    most: int = 1
    _queued_since_s: float | None = None
    _spare_since_s: float | None = None

    def desired(self, now_s: float, *, replicas: int, busy: int, waiting: int) -> int:
        """Return the desired number of replicas.

        Args:
            busy: The number that are running a batch.
            waiting: The number of queued requests.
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
