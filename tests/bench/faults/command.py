"""Plays the faults in several orders, and gives the seconds that each was felt."""

from __future__ import annotations

import asyncio
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from figures import Row, middle_of

from faults.faults import FAULTS, play
from faults.trial import Trial


def fault_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Faults under load.

    Each repetition causes all faults in a new random order while messages cross local workers. The
    figure is the time until messages pass again. A lost or reordered message fails the run.
    Only the messages that are on their way when a sending worker freezes may arrive out of order.
    """
    taken = asyncio.run(_play_all(range(1, (1 if quick else repetitions) + 1)))
    for fault in FAULTS:
        yield middle_of(f"under load: {fault.name}", "s", taken[fault.name])


async def _play_all(seeds: range) -> dict[str, list[float]]:
    taken = defaultdict(list)
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        trial = Trial(Path(folder))
        async with trial.running():
            for seed in seeds:
                print(f"\norder {seed}")
                for name, seconds in (await play(trial, seed)).items():
                    taken[name].append(seconds)
                found = await trial.complaints()
                assert not found, found
                print(f"{len(trial.arrived()):,} messages, none lost, all in order")
    return taken
