"""Gives copies the workers and revisions that they are to have. No I/O, no clock.

The half of the placement machine that gives orders; `deployments.control.machine` hears the
events and describes the phases.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from vgd_kernel.engine.differences import DeployKind
from vgd_kernel.features.deployments.control.machine_events import (
    Effect,
    Place,
    Rejected,
    Show,
    StartOn,
    StopOn,
)
from vgd_kernel.features.deployments.control.seating import free_seats, may_stay, why_refused
from vgd_kernel.features.deployments.copies import Copy, Item, deployment_of
from vgd_kernel.features.deployments.planner import WORKERS_START, Seat, plan
from vgd_kernel.services.cluster.card import WorkerCard


class Arrangement:
    """Deployments and workers, and the orders that bring each copy to its place.

    Attributes:
        items: Deployments by name.
        workers: Workers with an open link, by address.
        draining: Addresses of those that are to be emptied.
        rejected: Workers that are there and cannot be used, by name.
    """

    def __init__(self, *, own_workers: bool = False) -> None:
        """Know nothing yet; ``own_workers``: the server starts some, and keeps them running."""
        self._own_workers = own_workers
        self.items: dict[str, Item] = {}
        self.workers: dict[str, WorkerCard] = {}
        self.draining: set[str] = set()
        self.rejected: dict[str, Rejected] = {}
        self._modules: dict[str, frozenset[str]] = {}
        self._settled = False

    def copy(self, id: str) -> Copy | None:
        """Return a copy, None when there is none."""
        item = self.items.get(deployment_of(id))
        return item.copies.get(id) if item is not None else None

    def copies_on(self, address: str) -> Iterator[Copy]:
        """Yield the copies that a worker has, or was told to have."""
        for item in self.items.values():
            yield from (copy for copy in item.copies.values() if copy.address == address)

    def _stop(self, copies: Iterable[Copy]) -> list[Effect]:
        """Have copies stopped for good."""
        effects: list[Effect] = []
        for copy in copies:
            effects += self._take_away(copy)
            copy.phase, copy.reason, copy.problems = "stopped", "", ()
        return effects

    def _take_away(self, copy: Copy) -> list[Effect]:
        address, copy.address = copy.address, ""
        return [StopOn(address, copy.id, copy.epoch)] if address in self.workers else []

    def _move(self, id: str) -> list[Effect]:
        copy = self.copy(id)
        if copy is None or copy.phase != "running":
            return []
        item = self.items[deployment_of(id)]
        asks = list(item.asks())
        if any(ask.near or ask.apart for ask in asks):
            return []  # its place is tied to that of others
        seats = [seat for seat in self._seats([]) if seat.id != copy.address]
        place = plan([ask for ask in asks if ask.id == id], seats, {}).places.get(id)
        if place is None:
            return []
        return [*self._take_away(copy), *self._start(item, copy, place)]

    def _place_waiting(self) -> list[Effect]:
        """Look for places for all copies that have none, or that are to leave theirs."""
        waiting = [
            item
            for item in self.items.values()
            if any(copy.seeks_place or copy.address in self.draining for copy in item.wanted())
        ]
        return self._arrange(waiting) if waiting else []

    def _arrange(self, items: list[Item], kind: DeployKind = "nodes") -> list[Effect]:
        """Give the copies of deployments the places and revisions that they are to have."""
        if not self._settled:
            return [effect for item in items for effect in self._hold(item)]
        present = {
            copy.id: copy.address for item in items for copy in item.wanted() if copy.address
        }
        asks, seats = (ask for item in items for ask in item.asks()), self._seats(items)
        found = plan(asks, seats, present, more_come=self._own_workers)
        effects: list[Effect] = []
        for item in items:
            for copy in item.wanted():
                place = found.places.get(copy.id, "")
                if not place and may_stay(copy, self.workers.get(copy.address), self.draining):
                    place = copy.address
                    effects += self._stay(item, copy, found.waiting[copy.id])
                if place and copy.address not in ("", place):
                    effects += self._take_away(copy)
                if place and (not copy.address or item.is_outdated(copy)):
                    effects += self._start(item, copy, place, kind)
                elif not place and copy.id in found.waiting:
                    effects += self._take_away(copy)
                    effects += self._wait(item, copy, found.waiting[copy.id])
        return effects

    def _hold(self, item: Item) -> Iterator[Effect]:
        for copy in item.wanted():
            if copy.phase == "waiting":
                yield from self._wait(item, copy, WORKERS_START)

    def _wait(self, item: Item, copy: Copy, reason: str) -> Iterator[Effect]:
        reason += why_refused(copy, self.rejected)
        if (copy.phase, copy.reason) != ("waiting", reason):
            copy.phase, copy.reason = "waiting", reason
            yield Show(item.name, item.about(copy, reason) if self._settled else "")

    def _stay(self, item: Item, copy: Copy, why: str) -> Iterator[Effect]:
        """Say why a copy does not leave a worker that is to be emptied."""
        reason = f"it stays on {self.workers[copy.address].name}, which is being drained: {why}"
        if copy.reason != reason:
            copy.reason = reason
            yield Show(item.name, item.about(copy, reason))

    def _seats(self, items: Iterable[Item]) -> list[Seat]:
        """Return the workers with what the copies of other deployments leave free."""
        asking = {item.name for item in items}
        others = (item for item in self.items.values() if item.name not in asking)
        return free_seats(self.workers, self._modules, self.draining, others)

    def _start(
        self, item: Item, copy: Copy, address: str, kind: DeployKind = "nodes"
    ) -> list[Effect]:
        runs_there = copy.phase in ("running", "updating") and copy.address == address
        copy.epoch += 1
        copy.phase = "updating" if runs_there else "starting"
        copy.address, copy.ordered = address, item.revision_of(copy)
        copy.is_shifted = copy.part is not None and copy.part.is_shifted
        copy.reason = copy.shortcoming
        revision = copy.startable(copy.ordered)
        return [
            Place(copy.id, copy.epoch, address),
            StartOn(address, copy.id, copy.epoch, revision, kind),
            Show(item.name, ""),
        ]


__all__ = ("Arrangement",)
