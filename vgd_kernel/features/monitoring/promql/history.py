"""The samples that expressions look at: those of now, and the past of what they take ranges of."""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator

from vgd_kernel.features.monitoring.promql.functions import Window
from vgd_kernel.features.monitoring.promql.syntax import Selector
from vgd_kernel.services.telemetry.snapshot import Sample

Labels = frozenset[tuple[str, str]]
"""The labels of a series, without empty ones, which Prometheus treats as missing."""

MOST_POINTS = 4_000_000
"""64 MB. The shipped rules take 0.6 million for 500 flows."""


class History:
    """The current samples, and only as much of the past as the rules' selectors need.

    Attributes:
        now_s: Time of the newest samples, on a monotonic clock.
        wall_s: The same moment on the wall clock, for ``time()``.
        is_cut: Old points were dropped, because there were more than `MAX_POINTS`.
    """

    def __init__(self) -> None:
        self.now_s = self.wall_s = 0.0
        self.is_cut = False
        self._ranges: dict[str, list[Selector]] = {}
        self._current: defaultdict[str, dict[Labels, float]] = defaultdict(dict)
        self._past: defaultdict[str, dict[Labels, tuple[array[float], array[float]]]]
        self._past = defaultdict(dict)

    def serve(self, selectors: Iterable[Selector]) -> None:
        """Retain the samples that these selectors need from now on."""
        self._ranges, self.is_cut = {}, False
        for selector in selectors:
            self._ranges.setdefault(selector.name, []).extend([selector] * bool(selector.range_s))

    def advance(self, now_s: float, wall_s: float, samples: Iterable[Sample]) -> None:
        """Take the samples of a later moment; a series that is not among them is stale."""
        self.now_s, self.wall_s = now_s, wall_s
        self._current.clear()
        self.add(samples)
        points = 0
        for name, series in self._past.items():
            longest_s = max((each.range_s for each in self._ranges.get(name, ())), default=0.0)
            for labels, (times, values) in tuple(series.items()):
                old = bisect_right(times, now_s - longest_s)
                del times[:old], values[:old]
                points += len(times)
                if not times:
                    del series[labels]
        if points > MOST_POINTS:
            self.is_cut = True
            for series in self._past.values():
                for times, values in series.values():
                    del times[: len(times) // 4], values[: len(values) // 4]

    def add(self, samples: Iterable[Sample]) -> None:
        """Add to the current samples, as recording rules do."""
        for name, labels, value in samples:
            ranges = self._ranges.get(name)
            if ranges is None:
                continue
            key = frozenset(pair for pair in labels.items() if pair[1])
            self._current[name][key] = value
            series = self._past[name].get(key)
            if series is None and any(selector.matches(labels) for selector in ranges):
                series = self._past[name][key] = array("d"), array("d")
            if series is not None and (not series[0] or series[0][-1] < self.now_s):
                series[0].append(self.now_s)
                series[1].append(value)

    def instant(self, selector: Selector) -> dict[Labels, float]:
        """Return the current values."""
        series = self._current.get(selector.name, {})
        return {key: value for key, value in series.items() if _selects(selector, key)}

    def windows(self, selector: Selector) -> Iterator[tuple[Labels, Window]]:
        """Yield the points in a range, which is open at its start, as in Prometheus 3."""
        start_s = self.now_s - selector.range_s
        for key, (times, values) in self._past.get(selector.name, {}).items():
            first = bisect_right(times, start_s)
            if first < len(times) and _selects(selector, key):
                yield key, Window(times[first:], values[first:], start_s, self.now_s)


def _selects(selector: Selector, labels: Labels) -> bool:
    return not selector.matchers or selector.matches(dict(labels))
