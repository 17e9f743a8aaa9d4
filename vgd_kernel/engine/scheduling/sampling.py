"""Samples handler durations and message sizes from the queue, with a duration histogram.

Reading the clock twice costs as much as a hop, so not every delivery is timed. About every
`INTERVAL_S`, the scheduler passes one chunk to `Sampler.timed`, which times at most `MAX_TIMED`
deliveries (the rest move to the next chunk). A run below about 6,000 deliveries per second is
measured completely; at 10 million per second, 64 of about 100,000 deliveries are.

The interval is random and the chunk *after* it is timed, so that neither slow nodes nor the start
of a burst are overrepresented. A run's first deliveries are also timed.

A node's total cost is extrapolated: a timed chunk represents all deliveries since the previous one.
The total time spent on the queue is exact (`Scheduler.busy_s`).
"""

import random
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import accumulate, islice
from time import perf_counter
from typing import Any

from vgd_kernel.engine.scheduling.ports import Target
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.toolkit.values.preview import LazyPreview

INTERVAL_S = 0.01
"""Mean time between two timed chunks: 60 us of work each, so 0.6 % of a core at most."""

MAX_SHARE = 0.005
"""The share of a core that recording samples may use. After nodes have long been idle, their
samples are out of the CPU caches and cost five times as much."""

_ALL_UNTIL = 256
"""This many first deliveries are all timed, so that a short run has metrics too."""

MAX_TIMED = 64
"""Deliveries of one chunk that are timed."""

_MEASURED_FIRST = 4
_MEASURED_EACH = 16
"""The first 4 messages of a timed chunk are measured, and then each 16th."""

SEEN_EVERY_S = 10.0
"""The interval at which one measured message per node is saved as a preview, for field completion
in the editor: 20 us each, so 1,000 busy nodes take 0.2 % of a core."""


class Samples:
    """The measurements of one node.

    Attributes:
        times: Handler durations; an asynchronous handler is timed until it completes.
        waits: The handler is asynchronous, so its wrapper records the durations.
        cpu_s: The estimated seconds that the queue spent on the node.
        sized: The number of messages measured.
        bytes: Their total size.
        preview: One of them as it arrived, or None.
        seen_s: The `perf_counter` time of that preview.
        totals: The node's custom counters, by name.
    """

    __slots__ = ("bytes", "cpu_s", "preview", "seen_s", "sized", "times", "totals", "waits")

    def __init__(self) -> None:
        self.times = Histogram()
        self.waits = False
        self.cpu_s = 0.0
        self.sized = 0
        self.bytes = 0
        self.preview: LazyPreview | None = None
        self.seen_s = 0.0
        self.totals: dict[str, float] = {}

    @property
    def seen(self) -> Any:
        """The `preview` as JSON data (`toolkit.values.preview`), or None."""
        with suppress(Exception):  # as for a date after 9999
            return self.preview and self.preview.render()
        return None

    @property
    def elapsed_s(self) -> float:
        """The seconds that its handlers took, including threads and waiting for I/O."""
        return self.times.sum_s if self.waits else self.cpu_s

    @property
    def mean_bytes(self) -> float:
        return self.bytes / self.sized if self.sized else 0.0


class Sampler:
    """Times chunks of one queue.

    Attributes:
        due_s: The `perf_counter` time after which the next chunk is timed.
    """

    def __init__(self, find: Callable[[Target], Samples | None]) -> None:
        """``find`` returns the samples of the node that owns a target."""
        self._find = find
        self._rng = random.Random()  # noqa: S311 - no secret; not the program's own numbers
        self._handled = 0
        self.due_s = 0.0

    def timed(self, pairs: Iterable[tuple[Target, Any]], handled: int) -> Iterator[Any]:
        """Yield (target, item) pairs and time each; ``handled`` counts all earlier deliveries."""
        taken: list[tuple[Target, float, int]] = []
        # With a fixed offset, a regular stream would always have the same nodes measured.
        offset = self._rng.randrange(_MEASURED_EACH)
        try:
            for pair in islice(pairs, MAX_TIMED):
                number = len(taken)
                size = -1
                measures = number < _MEASURED_FIRST or number % _MEASURED_EACH == offset
                if measures and type(pair[1]) is dict:
                    size = estimated_bytes(pair[1])
                    self._save_preview(*pair)
                began_s = perf_counter()
                # The scheduler calls the handler before it asks for the next pair.
                yield pair
                taken.append((pair[0], perf_counter() - began_s, size))
        finally:
            began_s = perf_counter()
            self._record(taken, handled)
            if handled >= _ALL_UNTIL:
                now_s = perf_counter()
                pause_s = max(INTERVAL_S, (now_s - began_s) / MAX_SHARE)
                self.due_s = now_s + pause_s * (0.5 + self._rng.random())

    def _save_preview(self, target: Target, msg: Any) -> None:
        samples = self._find(target)
        now_s = perf_counter()
        if samples is None:
            return
        if samples.preview is None or now_s - samples.seen_s > SEEN_EVERY_S:
            samples.seen_s = now_s
            with suppress(Exception):  # the node must not fail, as for a date after 9999
                samples.preview = LazyPreview(msg)

    def _record(self, taken: list[tuple[Target, float, int]], handled: int) -> None:
        if not taken:
            return
        now_handled = handled + len(taken)
        # Each timed delivery stands for its share of those since the previous sample.
        weight = (now_handled - self._handled) / len(taken)
        self._handled = now_handled
        for target, seconds, size in taken:
            samples = self._find(target)
            if samples is None:
                continue
            samples.cpu_s += seconds * weight
            if not samples.waits:
                samples.times.add(seconds)
            if size >= 0:
                samples.sized += 1
                samples.bytes += size


_STEPS = 8
"""Buckets per power of two."""

_BITS = 4
"""Bits of the smallest value that is cut into `_STEPS`: below 16 ns a bucket is 1 ns wide."""


class Histogram:
    """A histogram of durations with log-linear buckets, as in G. Tene's HdrHistogram.

    Each power of two of nanoseconds is split into 8 buckets, so a quantile is off by at most 6.25
    %. Microseconds to hours need a few hundred buckets, and only nonempty ones use memory.
    """

    __slots__ = ("counts", "max_s", "sum_s", "total")

    def __init__(self) -> None:
        self.counts: dict[int, int] = {}
        self.total = 0
        self.sum_s = 0.0
        self.max_s = 0.0

    def add(self, seconds: float) -> None:
        """Count one duration; a negative one (a clock that was set back) counts as 0."""
        nanoseconds = max(0, int(seconds * 1e9))
        shift = max(0, nanoseconds.bit_length() - _BITS)
        bucket = shift * _STEPS + (nanoseconds >> shift)
        self.counts[bucket] = self.counts.get(bucket, 0) + 1
        self.total += 1
        self.sum_s += seconds
        if seconds > self.max_s:
            self.max_s = seconds

    def quantile(self, share: float) -> float:
        """Return the seconds that a share of the durations (0 to 1) does not exceed; 0 if empty.

        It is the middle of the bucket, and at most the longest duration.
        """
        rank = share * self.total
        reached = 0
        for bucket in sorted(self.counts):
            reached += self.counts[bucket]
            if reached >= rank:
                return min(self.max_s, _middle_s(bucket))
        return self.max_s

    def cumulative(self, bounds_s: Sequence[float]) -> list[int]:
        """Return the number of durations up to each ascending bound, followed by the total."""
        counts = [0] * (len(bounds_s) + 1)
        for bucket, count in self.counts.items():
            counts[bisect_left(bounds_s, _middle_s(bucket))] += count
        return list(accumulate(counts))

    def copy(self) -> Histogram:
        other = Histogram()
        other.counts, other.total = dict(self.counts), self.total
        other.sum_s, other.max_s = self.sum_s, self.max_s
        return other


def _middle_s(bucket: int) -> float:
    shift = max(0, bucket // _STEPS - 1)
    low = (bucket - shift * _STEPS) << shift
    return (low + (1 << shift) / 2) / 1e9
