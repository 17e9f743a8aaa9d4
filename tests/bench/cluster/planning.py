"""How long the planner needs for many partitions on many workers."""

from __future__ import annotations

from collections.abc import Iterator
from time import process_time

from figures import Row, middle_of

from vgd_kernel.features.deployments.control.placement_events import (
    Joined,
    Load,
    Lost,
    Settled,
    StartOn,
)
from vgd_kernel.features.deployments.control.placement_state import PlacementMachine
from vgd_kernel.features.deployments.replicas import Part
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.toolkit.distribution.placement import Placement

SITES = 20
"""Places that workers stand at; each partition asks for one of them."""

PARTS = 10
"""Partitions of a deployment."""


def planning_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Planning the placement.

    The planner places all partitions, as when a server starts, and then moves those of one lost
    worker. No real workers take part.
    """
    workers, partitions = (100, 1000) if quick else (1000, 10_000)
    taken = [_plan(workers, partitions) for _ in range(repetitions)]
    what = f"place {partitions:,} partitions on {workers:,} workers"
    yield middle_of(what, "s", [all_s for all_s, _ in taken])
    yield middle_of("move the partitions of one lost worker", "s", [one_s for _, one_s in taken])


def _plan(workers: int, partitions: int) -> tuple[float, float]:
    """Return the seconds for all, and for those of a worker that is lost."""
    machine = PlacementMachine()
    cards = [_card(number) for number in range(workers)]
    for card in cards:
        machine.handle(Joined(card))
    for number in range(partitions // PARTS):
        sites = [f"site-{(number + part) % SITES}" for part in range(PARTS)]
        parts = tuple(Part(site, Placement(labels={"site": site})) for site in sites)
        machine.handle(Load(f"flow-{number}", 1, parts, wanted=True, first_epoch=0))
    began = process_time()
    effects = machine.handle(Settled())
    all_s = process_time() - began
    assert sum(isinstance(effect, StartOn) for effect in effects) == partitions
    began = process_time()
    effects = machine.handle(Lost(cards[0].address, "its process ended", now=0))
    one_s = process_time() - began
    assert sum(isinstance(effect, StartOn) for effect in effects) == partitions // workers
    return all_s, one_s


def _card(number: int) -> WorkerCard:
    return WorkerCard(
        name=f"worker-{number}",
        host=f"10.0.{number // 250}.{number % 250}",
        port=4000,
        pulse_port=4001,
        token="",
        labels={"site": f"site-{number % SITES}"},
        resources={"GPU": 1},
        version="1",
        pid=number,
    )
