"""Detects workers that joined the cluster but that the server has never been able to reach."""

from collections.abc import Iterable
from dataclasses import dataclass

from vgd_kernel.services.cluster.card import WorkerCard

REPORT_AFTER_S = 5.0
"""A worker that is starting, or is about to dial out, is not reported."""

FORGET_AFTER_S = 10.0
"""A worker that no directory has listed for this long has left."""


@dataclass(slots=True)
class _Listing:
    card: WorkerCard
    first_s: float
    last_s: float


class UnreachableWorkers:
    """Distinguishes workers that were never reachable from those that were lost. No I/O."""

    def __init__(self) -> None:
        self._listings: dict[str, _Listing] = {}  # by token
        self._reached: dict[str, str] = {}  # the last token of each name
        self._reported: set[str] = set()

    def see(self, cards: Iterable[WorkerCard], now_s: float) -> list[WorkerCard]:
        """Record the listed workers; return those reported as unreachable that have now left."""
        for card in cards:
            if not (card.uplink or card.embedded):
                self._listings.setdefault(card.token, _Listing(card, now_s, now_s)).last_s = now_s
        old = [token for token, it in self._listings.items() if it.last_s < now_s - FORGET_AFTER_S]
        gone = [self._listings.pop(token).card for token in old]
        left = [card for card in gone if card.token in self._reported]
        self._reported.difference_update(old)
        return left

    def reach(self, card: WorkerCard) -> None:
        self._reached[card.name] = card.token
        self._reported.discard(card.token)

    def fail(self, card: WorkerCard) -> str:
        """Note a failed connection; return what to report, if anything."""
        listing = self._listings.get(card.token)
        is_due = listing is not None and listing.last_s - listing.first_s >= REPORT_AFTER_S
        if not is_due or self._reached.get(card.name) == card.token:
            return ""
        self._reported.add(card.token)
        return (
            f"Worker {card.name} has joined, but the server cannot connect to it at "
            f"{card.address}. Start it with --dial-out, or fix its ports with --port and open them "
            "in its firewall."
        )
