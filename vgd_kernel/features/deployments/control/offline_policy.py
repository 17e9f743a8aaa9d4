"""Chooses and tracks each replica's offline behavior (``when_alone``). No I/O, no clock.

The default is ``here`` if the worker stores its orders on disk and no other machine with the
required labels and resources has been seen since the server started: pausing would only make way
for a failover that cannot happen. When a second such machine joins, the replica is ordered again,
in place, as ``once``. It counts as ``here`` until its worker confirms that.
"""

from dataclasses import dataclass

from vgd_kernel.features.deployments.replicas import Copy
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.toolkit.distribution.placement import WHEN_ALONE, Placement, WhenAlone


@dataclass(slots=True)
class _LastOrder:
    """The last order of a replica; ``is_pinned``: its worker may be running it as ``here``."""

    card: WorkerCard
    when_alone: WhenAlone
    is_pinned: bool


class OfflinePolicy:
    """Tracks the offline behavior that each replica was ordered with, and its worker."""

    def __init__(self) -> None:
        self._machines: dict[str, WorkerCard] = {}
        self._terms: dict[str, _LastOrder] = {}

    def record_card(self, card: WorkerCard) -> None:
        """Record a machine's card, which is kept after the machine disconnects."""
        self._machines[card.home or card.name] = card

    def last_card(self, home: str) -> WorkerCard | None:
        """Return the last card of the worker whose data directory is ``home``."""
        return self._machines.get(home) if home else None

    def when_alone(self, copy: Copy) -> WhenAlone:
        """Return the offline behavior that is in effect for a replica."""
        terms = self._terms.get(copy.id)
        if terms is None or not terms.card.home or copy.phase == "stopped":
            return self._choose(copy, None)
        return "here" if terms.is_pinned else terms.when_alone

    def _choose(self, copy: Copy, card: WorkerCard | None) -> WhenAlone:
        placement = copy.part.placement if copy.part else Placement()
        if placement.each:
            return "here"
        if placement.when_alone is not None:
            return placement.when_alone
        if placement.replicas > 1:
            return "anywhere"
        if card is None or not card.home or not placement.names_a_worker:
            return "once"
        others = (other for home, other in self._machines.items() if home != card.home)
        return "once" if any(_has(other, placement) for other in others) else "here"

    def order(self, copy: Copy, card: WorkerCard) -> WhenAlone:
        """Record an order, and return the offline behavior to send with it.

        A worker without a data directory has nothing to resume after a reboot. Each lease renewal
        lists the replicas that may keep running without a lease.
        """
        before, when_alone = self._terms.get(copy.id), self._choose(copy, card)
        stays = before is not None and before.is_pinned and before.card.address == card.address
        self._terms[copy.id] = _LastOrder(card, when_alone, stays or when_alone == "here")
        return when_alone if card.home else "once"

    def confirm(self, copy: Copy) -> None:
        """Record that the worker has applied the last order."""
        if (terms := self._terms.get(copy.id)) is not None:
            terms.is_pinned = terms.when_alone == "here"

    def adopt(self, copy: Copy, card: WorkerCard, when_alone: WhenAlone | None = None) -> None:
        """Adopt another server's order; ``when_alone`` is None if the worker did not report it."""
        if when_alone is None or not card.home:
            when_alone = self._choose(copy, None)
        self._terms[copy.id] = _LastOrder(card, when_alone, when_alone == "here")

    def is_outdated(self, copy: Copy, newcomer: WorkerCard | None = None) -> bool:
        """Return whether a replica needs a new order; only because of ``newcomer``, if given."""
        terms = self._terms.get(copy.id)
        if terms is None or copy.part is None or copy.phase != "running" or not terms.card.home:
            return False
        if newcomer is not None and not (terms.is_pinned and _has(newcomer, copy.part.placement)):
            return False
        change = terms.when_alone, self._choose(copy, terms.card)
        # A server that has just started has not seen all machines yet.
        return change[0] != change[1] and change != ("once", "here")

    def is_home(self, copy: Copy, card: WorkerCard) -> bool:
        """Return whether a worker is the one that had a replica last, perhaps before a reboot."""
        if copy.device:
            return copy.device == card.name
        terms = self._terms.get(copy.id)
        return terms is not None and bool(card.home) and terms.card.home == card.home

    def awaits_home(self, copy: Copy, *, ended: bool) -> bool:
        """Return whether a replica waits indefinitely for its lost worker.

        One that is pinned only by default may move to a replacement once the process has exited.
        """
        if copy.device:
            return True
        terms = self._terms.get(copy.id)
        if terms is None or not terms.is_pinned:
            return False
        return not ended or (bool(terms.card.home) and self._choose(copy, None) == "here")

    def forget(self, id: str) -> None:
        self._terms.pop(id, None)


def why_pinned(worker: str) -> str:
    """Return why a pinned replica is not started elsewhere while its worker is away."""
    return (
        f"worker {worker} is unreachable; it runs this flow offline whenever it is up "
        f'("{WHEN_ALONE["here"]}"), and the log and state sync when it reconnects. If that '
        "machine is permanently gone, stop and start the deployment to run it elsewhere"
    )


def _has(card: WorkerCard, placement: Placement) -> bool:
    amounts = placement.resources.items()
    return card.matches(placement.labels) and all(card.resources.get(k, 0) >= v for k, v in amounts)
