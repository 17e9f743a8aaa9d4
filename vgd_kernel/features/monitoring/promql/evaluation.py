"""Evaluates PromQL expressions against the recent samples that the rules need."""

from __future__ import annotations

import math
from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import lru_cache

from vgd_kernel.features.monitoring.promql.functions import (
    AGGREGATIONS,
    OF_VALUE,
    OF_WINDOW,
    OPERATORS,
    Window,
)
from vgd_kernel.features.monitoring.promql.syntax import (
    COMPARISONS,
    SET_OPERATORS,
    Aggregation,
    Binary,
    Call,
    Expression,
    Grouping,
    Matcher,
    Number,
    PromqlError,
    Selector,
    kind_of,
)
from vgd_kernel.services.telemetry.snapshot import Sample, pairs_of, quantile

Labels = frozenset[tuple[str, str]]
"""The labels of a series, without empty ones, which Prometheus treats as missing."""

MAX_POINTS = 4_000_000
"""64 MB. The shipped rules take 0.6 million for 500 flows."""

CACHED_SERIES = 32_768
"""Every round matches and groups the labels of the same series."""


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
            ranges = self._ranges.setdefault(selector.name, [])
            if selector.range_s:
                ranges.append(selector)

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
        if points > MAX_POINTS:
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
            key = pairs_of(labels)
            self._current[name][key] = value
            series = self._past[name].get(key)
            if series is None and ranges and any(_selects(each, key) for each in ranges):
                series = self._past[name][key] = array("d"), array("d")
            if series is not None and (not series[0] or series[0][-1] < self.now_s):
                series[0].append(self.now_s)
                series[1].append(value)

    def instant(self, selector: Selector) -> dict[Labels, float]:
        """Return the current values."""
        series = self._current.get(selector.name, {})
        if not selector.matchers:
            return dict(series)
        return {key: value for key, value in series.items() if _selects(selector, key)}

    def windows(self, selector: Selector) -> Iterator[tuple[Labels, Window]]:
        """Yield the points in a range, which is open at its start, as in Prometheus 3."""
        start_s = self.now_s - selector.range_s
        for key, (times, values) in self._past.get(selector.name, {}).items():
            first = bisect_right(times, start_s)
            if first < len(times) and _selects(selector, key):
                yield key, Window(times[first:], values[first:], start_s, self.now_s)


def _selects(selector: Selector, labels: Labels) -> bool:
    return not selector.matchers or _matches(selector.matchers, labels)


@lru_cache(maxsize=CACHED_SERIES)
def _matches(matchers: tuple[Matcher, ...], labels: Labels) -> bool:
    return Selector("", matchers).matches(dict(labels))


Vector = dict[Labels, float]
"""A number is a vector with one value, without labels."""

_UNLABELLED: Labels = frozenset()


def evaluate(expression: Expression, history: History) -> Vector:
    """Return the series of an expression with their values.

    Raises:
        PromqlError: The two sides of an operator do not match one to one.
    """
    match expression:
        case Number(value):
            return {_UNLABELLED: value}
        case Selector():
            return history.instant(expression)
        case Aggregation(operator, grouping, operand):
            groups: defaultdict[Labels, list[float]] = defaultdict(list)
            for labels, value in evaluate(operand, history).items():
                groups[_group(labels, grouping)].append(value)
            return {labels: AGGREGATIONS[operator](values) for labels, values in groups.items()}
        case Call():
            return _call(expression, history)
    return _binary(
        expression, evaluate(expression.left, history), evaluate(expression.right, history)
    )


@lru_cache(maxsize=CACHED_SERIES)
def _group(labels: Labels, grouping: Grouping) -> Labels:
    return frozenset(pair for pair in labels if (pair[0] in grouping.labels) != grouping.excludes)


def _call(call: Call, history: History) -> Vector:
    function = call.function
    numbers = [evaluate(a, history)[_UNLABELLED] for a in call.arguments if kind_of(a) == "scalar"]
    operand = next((a for a in call.arguments if kind_of(a) != "scalar"), None)
    if operand is None:
        return {_UNLABELLED: history.wall_s if function == "time" else numbers[0]}
    if isinstance(operand, Selector) and operand.range_s:
        windows = history.windows(operand)
        if function == "absent_over_time":
            return {} if next(windows, None) else {frozenset(operand.equal): 1.0}
        values = ((labels, OF_WINDOW[function](window, *numbers)) for labels, window in windows)
        return {labels: value for labels, value in values if value is not None}
    vector = evaluate(operand, history)
    match function:
        case "absent":
            equal = operand.equal if isinstance(operand, Selector) else ()
            return {} if vector else {frozenset(equal): 1.0}
        case "scalar":
            return {_UNLABELLED: next(iter(vector.values())) if len(vector) == 1 else math.nan}
        case "histogram_quantile":
            return _quantiles(numbers[0], vector)
    return {labels: OF_VALUE[function](value, *numbers) for labels, value in vector.items()}


def _quantiles(share: float, vector: Vector) -> Vector:
    histograms: defaultdict[Labels, dict[float, float]] = defaultdict(dict)
    for labels, count in vector.items():
        bound = dict(labels).get("le", "")
        try:
            histograms[labels - {("le", bound)}] |= {float(bound): count}
        except ValueError:
            continue  # Prometheus ignores series that are not buckets
    return {labels: _quantile(share, buckets) for labels, buckets in histograms.items() if buckets}


def _quantile(share: float, buckets: dict[float, float]) -> float:
    if not 0 <= share <= 1:
        return share * math.inf
    value = quantile(share, buckets) if math.inf in buckets else None
    return math.nan if value is None else value


def _binary(binary: Binary, left: Vector, right: Vector) -> Vector:
    operator, matching = binary.operator, binary.matching
    if operator == "or":
        taken = {_group(labels, matching) for labels in left}
        return left | {k: value for k, value in right.items() if _group(k, matching) not in taken}
    if not left and operator in SET_OPERATORS:
        return {}
    if operator in SET_OPERATORS:
        others, stays = {_group(labels, matching) for labels in right}, operator == "and"
        return {k: value for k, value in left.items() if (_group(k, matching) in others) == stays}
    if kind_of(binary.right) == "scalar":
        rows = [(labels, value, right[_UNLABELLED], value) for labels, value in left.items()]
    elif kind_of(binary.left) == "scalar":
        rows = [(labels, left[_UNLABELLED], value, value) for labels, value in right.items()]
    else:
        rows = _matched(binary, left, right)
    result: Vector = {}
    filters = operator in COMPARISONS and not binary.returns_bool
    for labels, a, b, own in rows:
        value = float(OPERATORS[operator](a, b))
        if filters and not value:
            continue
        if labels in result:
            raise _ambiguous(operator, labels)
        result[labels] = own if filters else value
    return result


def _matched(
    binary: Binary, left: Vector, right: Vector
) -> list[tuple[Labels, float, float, float]]:
    """Match two vectors; return the labels, both operands, and the value a comparison returns."""
    many, one = (right, left) if binary.many == "right" else (left, right)
    partners: dict[Labels, Labels] = {}
    if many:
        for labels in one:
            group = _group(labels, binary.matching)
            if partners.setdefault(group, labels) != labels:
                raise _ambiguous(binary.operator, group)
    rows = []
    for labels, value in many.items():
        group = _group(labels, binary.matching)
        partner = partners.get(group)
        if partner is None:
            continue
        if binary.many:
            copied = _group(partner, Grouping(binary.copied, excludes=False))
            group = _group(labels, Grouping(binary.copied)) | copied
        a, b = (one[partner], value) if binary.many == "right" else (value, one[partner])
        rows.append((group, a, b, a))
    return rows


def _ambiguous(operator: str, labels: Labels) -> PromqlError:
    return PromqlError(
        f"several series on one side of {operator} have the labels {dict(sorted(labels))}. "
        "Aggregate them, or use group_left."
    )
