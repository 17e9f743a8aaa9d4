"""The timing rules of leader election, as in Kubernetes' ``leaderelection``. No I/O.

The leader rewrites the key ``beat`` several times per lease, and counts its lease from *before* it
sent the write. The others count from *after* they saw the change, each on its own clock. The lease
has therefore expired when they try to take over, regardless of clock offsets. Only one wins,
because the write is conditional on the observed revision.

etcd's own leases are not used. They restart at every etcd election, which adds seconds precisely
when a machine with both leaders loses power.
"""

import math
from dataclasses import dataclass

GRACE = 0.3
"""The fraction of a lease that the leader gets for renewal after etcd was unreachable."""


@dataclass(frozen=True, slots=True)
class Beat:
    """An observed value of the key ``beat``.

    Attributes:
        revision: The revision of its last change; 0 if it does not exist.
        holder: The leader's name; empty if the last leader resigned.
        lease_s: How long the leader may act without renewing.
    """

    revision: int = 0
    holder: str = ""
    lease_s: float = 0.0


class Election:
    """One server's observations of the leader's lease."""

    def __init__(self, name: str) -> None:
        self.beat = Beat(revision=-1)
        self._name = name
        self._changed_s = math.inf
        self._reachable_s = math.inf

    def see(self, beat: Beat, now_s: float) -> None:
        """Record a response from etcd."""
        if beat.revision != self.beat.revision:
            self.beat, self._changed_s = beat, now_s
        self._reachable_s = min(self._reachable_s, now_s)

    def miss(self) -> None:
        """Record that etcd did not respond."""
        self._reachable_s = math.inf

    def leader(self, now_s: float) -> str:
        """Return the server whose lease may still be valid, or an empty string."""
        return self.beat.holder if now_s < self._changed_s + self.beat.lease_s else ""

    def lapse_s(self, now_s: float) -> float:
        """Return the latest time at which the previous leader could still have acted."""
        return min(now_s, self._changed_s + self.beat.lease_s)

    def may_take(self, now_s: float, *, handicap_s: float = 0.0) -> bool:
        """Return whether to try now; a less healthy server lets the others try first."""
        if self.beat.holder in ("", self._name):  # our previous term ended with our process
            free_s = max(self._changed_s, self._reachable_s)
        else:
            lease_s = self.beat.lease_s
            free_s = max(self._changed_s + lease_s, self._reachable_s + GRACE * lease_s)
        return now_s >= free_s + handicap_s
