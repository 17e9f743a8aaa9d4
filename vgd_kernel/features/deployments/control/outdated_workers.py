"""Tracks the workers of other releases, and the saved flows that they keep running. No I/O.

Such a worker is not a candidate for any replica. A replica that it has saved counts as ``missing``,
as if the worker were offline, so it starts nowhere else and is adopted after the upgrade. It stops
only when it is no longer wanted, or already runs elsewhere. A replica that is not saved would lose
its state in the upgrade's restart, so it stops at once and is placed again.
"""

from collections.abc import Callable, Iterator, Mapping

from vgd_kernel.features.deployments.control.placement_events import Effect, Outdated, Show, StopOn
from vgd_kernel.features.deployments.replicas import Copy, deployment_of
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.handshake import why_outdated


class OutdatedWorkers:
    """The outdated workers that are connected.

    Attributes:
        cards: By address.
    """

    def __init__(self, copy_of: Callable[[str], Copy | None]) -> None:
        self.cards: dict[str, WorkerCard] = {}
        self._copy_of = copy_of
        self._saved: dict[str, dict[str, int]] = {}  # by address, the epoch of each replica

    def add(self, event: Outdated) -> Iterator[Effect]:
        """Record a worker, and stop the replicas that it has not saved."""
        address = event.card.address
        self.cards[address] = event.card
        saved = self._saved[address] = {}
        for hosted in event.hosted:
            if hosted.get("when_alone", "once") == "once":
                yield StopOn(address, hosted["name"], hosted["epoch"])
            else:
                saved[hosted["name"]] = hosted["epoch"]

    def remove(self, address: str) -> list[Copy]:
        """Forget a worker; return the replicas that were waiting for it."""
        self.cards.pop(address, None)
        copies = map(self._copy_of, self._saved.pop(address, ()))
        return [copy for copy in copies if copy is not None and copy.phase == "missing"]

    def hold(self) -> Iterator[Effect]:
        """Keep the saved replicas from starting elsewhere, and stop those that are not needed."""
        for address, saved in self._saved.items():
            card = self.cards[address]
            for id, epoch in tuple(saved.items()):
                copy = self._copy_of(id)
                if copy is None or copy.phase == "stopped" or copy.is_placed:
                    del saved[id]
                    yield StopOn(address, id, epoch)
                    if copy is not None and copy.phase == "stopped":
                        copy.reason = ""  # its device is not offline
                    continue
                reason = (
                    f"it keeps running on {card.name}, without updates, logs or routes from the "
                    f"server. {why_outdated(card.name, card.version)}"
                )
                if (copy.phase, copy.reason) != ("missing", reason):
                    copy.phase, copy.missed, copy.reason = "missing", ("", 0.0), reason
                    yield Show(deployment_of(id), "")

    def replicas_on(self, address: str) -> list[str]:
        """Return the IDs of the saved replicas that a worker runs."""
        return sorted(self._saved.get(address, ()))

    def why(self, name: str) -> str:
        """Return how to upgrade the worker with a name; empty unless it is outdated."""
        cards = (card for card in self.cards.values() if card.name == name)
        return next((why_outdated(card.name, card.version) for card in cards), "")

    def why_unused(self, labels: Mapping[str, str]) -> str:
        """Return how to upgrade an outdated worker with these labels; empty without one."""
        cards = (card for card in self.cards.values() if card.matches(labels))
        return next((why_outdated(card.name, card.version) for card in cards), "")
