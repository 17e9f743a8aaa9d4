"""When a server may take the lead. Pure; the rule is that of Kubernetes' ``leaderelection``.

The leader rewrites the key ``beat`` several times per lease, and counts its lease from the moment
*before* it sent that. The others count from the moment *after* they saw it change, each by its own
clock. So the lease has lapsed when they try to take over, however the clocks are set. etcd lets one
of them win: the write is conditional on the beat that was seen.

etcd's own leases are not used: they start anew whenever etcd elects, which adds seconds in the very
case that a machine with both leaders loses power.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

GRACE = 0.3
"""Share of a lease that the leader gets to renew it after etcd was out of reach."""


@dataclass(frozen=True, slots=True)
class Beat:
    """The key ``beat`` as it was seen.

    Attributes:
        revision: Of its last change; 0 when it is not there.
        holder: Name of the leader; empty when the last one has resigned.
        lease_s: How long that one acts without a renewal.
    """

    revision: int = 0
    holder: str = ""
    lease_s: float = 0.0


class Election:
    """What one server has seen of the leader."""

    def __init__(self, name: str) -> None:
        """Begin to watch, as the server of a name."""
        self.beat = Beat(revision=-1)
        self._name = name
        self._changed_s = math.inf
        self._reachable_s = math.inf

    def see(self, beat: Beat, now_s: float) -> None:
        """Take an answer of etcd."""
        if beat.revision != self.beat.revision:
            self.beat, self._changed_s = beat, now_s
        self._reachable_s = min(self._reachable_s, now_s)

    def miss(self) -> None:
        """Hear that etcd did not answer."""
        self._reachable_s = math.inf

    def leader(self, now_s: float) -> str:
        """Return the name of the server whose lease may still run, empty when there is none."""
        return self.beat.holder if now_s < self._changed_s + self.beat.lease_s else ""

    def lapse_s(self, now_s: float) -> float:
        """Return when the last leader has stopped acting at the latest, once its lead is taken."""
        return min(now_s, self._changed_s + self.beat.lease_s)

    def may_take(self, now_s: float, *, handicap_s: float = 0.0) -> bool:
        """Tell whether to try now; a server that is less fit lets the others try first."""
        if self.beat.holder in ("", self._name):  # our own term of before has ended with us
            free_s = max(self._changed_s, self._reachable_s)
        else:
            lease_s = self.beat.lease_s
            free_s = max(self._changed_s + lease_s, self._reachable_s + GRACE * lease_s)
        return now_s >= free_s + handicap_s
