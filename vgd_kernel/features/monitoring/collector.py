"""The metrics collector: polls deployments and workers, and publishes snapshots."""

from __future__ import annotations

import asyncio
import inspect
import logging
import time
from collections.abc import Awaitable, Callable, Iterable

from vgd_kernel.services.telemetry.snapshot import Differences, Sample, Snapshot
from vgd_kernel.system.tasks import TaskSet

SOURCE_LIMIT_S = 10.0
"""A source that takes longer is left out of this round; Prometheus waits as long for a target."""

Source = Callable[[], Iterable[Sample] | Awaitable[Iterable[Sample]]]
Subscriber = Callable[[Snapshot], object]
"""May return an awaitable, which is awaited before the next subscriber is called."""

logger = logging.getLogger(__name__)


class Collector:
    """Takes snapshots of its sources. Use it on the event loop that started it.

    Attributes:
        interval_s: Time between two snapshots.
        latest: The last snapshot; an empty one before the first.
    """

    def __init__(
        self,
        interval_s: float = 5.0,
        *,
        clock: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self.interval_s = interval_s
        self.latest = Snapshot(clock(), ())
        self._clock = clock
        self._monotonic = monotonic
        self._sources: list[Source] = []
        self._subscribers: list[Subscriber] = []
        self._differences = Differences()
        self._collected_s: float | None = None
        self._lock = asyncio.Lock()
        self._tasks = TaskSet("collector")

    def add_source(self, source: Source) -> Callable[[], None]:
        """Poll a function for samples in every round; return a function that removes it."""
        self._sources.append(source)
        return lambda: self._sources.remove(source)

    def subscribe(self, subscriber: Subscriber) -> Callable[[], None]:
        """Pass every snapshot to a function; return a function to unsubscribe."""
        self._subscribers.append(subscriber)
        return lambda: self._subscribers.remove(subscriber)

    def start(self) -> None:
        """Collect now, and then every `interval_s`."""
        self._tasks.spawn(self._run())

    async def close(self) -> None:
        await self._tasks.close()

    async def _run(self) -> None:
        while True:
            began_s = self._monotonic()
            await self.collect()
            spent_s = self._monotonic() - began_s
            await asyncio.sleep(max(self.interval_s - spent_s, self.interval_s / 5))

    async def collect(self) -> Snapshot:
        """Make one snapshot and hand it to the subscribers, in their order."""
        async with self._lock:
            time_s, now_s = self._clock(), self._monotonic()
            samples = await self.samples()
            elapsed_s = 0.0 if self._collected_s is None else now_s - self._collected_s
            self._collected_s = now_s
            increases = self._differences.increases(samples, elapsed_s)
            snapshot = self.latest = Snapshot(time_s, samples, elapsed_s, increases)
            for subscriber in tuple(self._subscribers):
                try:
                    if inspect.isawaitable(outcome := subscriber(snapshot)):
                        await outcome
                except Exception:  # boundary: the other subscribers still get it
                    logger.exception("A metrics subscriber failed")
            return snapshot

    async def samples(self) -> list[Sample]:
        """Return the current samples, without publishing a snapshot."""
        batches = await asyncio.gather(*map(_ask, tuple(self._sources)))
        return [sample for batch in batches for sample in batch]


async def _ask(source: Source) -> list[Sample]:
    try:
        async with asyncio.timeout(SOURCE_LIMIT_S):
            samples = source()
            return list(await samples if inspect.isawaitable(samples) else samples)
    except Exception:  # boundary: its series are missing, the others are there
        logger.exception("A metrics source failed")
        return []
