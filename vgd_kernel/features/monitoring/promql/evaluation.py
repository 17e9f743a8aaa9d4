"""Evaluates PromQL expressions against the recent samples that the rules need.

Each part of an expression is evaluated again only when one of its metrics has changed, or when
time alone can change its result: a rate until the last change has left its range, and other
functions of time always.
"""

import math
from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache, partial

from vgd_kernel.features.monitoring.promql.functions import (
    AGGREGATIONS,
    OF_VALUE,
    OF_WINDOW,
    OPERATORS,
    ZERO_IF_CONSTANT,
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

MAX_REPEATS = 120
"""The rounds after which the series of an unchanged metric are updated, to free old points."""


class Series:
    """The recent points of one series, oldest first."""

    __slots__ = ("_changed_s", "times", "values")

    def __init__(self) -> None:
        self.times, self.values = array("d"), array("d")
        self._changed_s = -math.inf

    def append(self, time_s: float, value: float) -> None:
        """Add a point, unless there is one for that time."""
        if self.times:
            if self.times[-1] >= time_s:
                return
            if value != self.values[-1] or math.isinf(value):
                self._changed_s = time_s
        self.times.append(time_s)
        self.values.append(value)

    def drop(self, count: int) -> None:
        del self.times[:count], self.values[:count]

    def is_constant(self, start_s: float) -> bool:
        """Return whether it has several points after a time, and has not changed since then."""
        return len(self.times) > 1 and self._changed_s <= start_s < self.times[-2]

    def window(self, start_s: float, end_s: float) -> Window:
        first = bisect_right(self.times, start_s)
        return Window(self.times[first:], self.values[first:], start_s, end_s)


class _Metric:
    """The series of one name. A round that repeats the last samples touches none of them.

    Attributes:
        version: Grows whenever the samples change.
        points: An upper bound on the number of points, which is exact after `catch_up`.
    """

    def __init__(self) -> None:
        self.current: Vector = {}
        self.past: dict[Labels, Series] = {}
        self.version = self.points = 0
        self._samples: list[Sample] | None = None  # those that the next round may repeat
        self._live: list[tuple[Series, float]] = []  # the current values of the series with a past
        self._repeats: list[float] = []  # the times of rounds that `past` does not have yet
        self._now_s = self._previous_s = self._changed_s = -math.inf
        self._longest_s = 0.0
        self._needs_past: Callable[[Labels], bool] = lambda labels: False

    def serve(self, ranges: list[Selector]) -> None:
        self.catch_up()
        self._samples = None
        self._longest_s = max((each.range_s for each in ranges), default=0.0)
        self._needs_past = lru_cache(CACHED_SERIES)(partial(_any_selects, ranges))

    def advance(self, now_s: float, samples: list[Sample]) -> None:
        is_repeat = now_s > self._now_s and samples == self._samples
        if not is_repeat or len(self._repeats) >= MAX_REPEATS:
            self.catch_up()
        self._previous_s, self._now_s = self._now_s, now_s
        if is_repeat:
            self._repeats.append(now_s)
            self.points += len(self._live)
            return
        self.current, self._live = {}, []
        self.add(samples)
        self._samples = samples

    def add(self, samples: list[Sample]) -> None:
        self.catch_up()
        self.version += 1
        self._samples, self._changed_s = None, self._now_s
        for _, labels, value in samples:
            key = pairs_of(labels)
            self.current[key] = value
            series = self.past.get(key)
            if series is None and self._longest_s and self._needs_past(key):
                series = self.past[key] = Series()
            if series is not None:
                series.append(self._now_s, value)
                self._live.append((series, value))
        self._expire()

    def catch_up(self) -> None:
        """Add the points of the repeated rounds to `past`."""
        if not self._repeats:
            return
        for series, value in self._live:
            for time_s in self._repeats:
                series.append(time_s, value)
        self._repeats = []
        self._expire()

    def _expire(self) -> None:
        self.points = 0
        for labels, series in tuple(self.past.items()):
            if old := bisect_right(series.times, self._now_s - self._longest_s):
                series.drop(old)
            self.points += len(series.times)
            if not series.times:
                del self.past[labels]

    def is_constant(self, start_s: float) -> bool:
        """Return whether it has had several rounds after a time, and no change since then."""
        return self._changed_s <= start_s < self._previous_s


class History:
    """The current samples, and only as much of the past as the rules' selectors need.

    Attributes:
        now_s: Time of the newest samples, on a monotonic clock.
        wall_s: The same moment on the wall clock, for ``time()``.
        is_cut: Old points were dropped, because there were more than `MAX_POINTS`.
        results: The last result of each expression, with the version of its inputs.
    """

    def __init__(self) -> None:
        self.now_s = self.wall_s = 0.0
        self.is_cut = False
        self.results: dict[Expression, tuple[object, Vector]] = {}
        self._metrics: dict[str, _Metric] = {}

    @property
    def names(self) -> Iterable[str]:
        """The names of the samples that the selectors need; others are ignored."""
        return self._metrics.keys()

    def serve(self, selectors: Iterable[Selector]) -> None:
        """Retain the samples that these selectors need from now on."""
        self.results, self.is_cut = {}, False
        by_name = _by_name(selectors)
        self._metrics = {name: self._metric(name) for name in by_name}
        for name, metric in self._metrics.items():
            metric.serve([each for each in by_name[name] if each.range_s])

    def _metric(self, name: str) -> _Metric:
        return self._metrics.get(name) or _Metric()

    def advance(self, now_s: float, wall_s: float, samples: Iterable[Sample]) -> None:
        """Take the samples of a later moment; a series that is not among them is stale."""
        self.now_s, self.wall_s = now_s, wall_s
        by_name = _by_name(samples)
        for name, metric in self._metrics.items():
            metric.advance(now_s, by_name[name])
        self._limit_points()

    def _limit_points(self) -> None:
        metrics = self._metrics.values()
        if sum(metric.points for metric in metrics) <= MAX_POINTS:
            return
        for metric in metrics:
            metric.catch_up()  # makes the count exact
        if sum(metric.points for metric in metrics) > MAX_POINTS:
            self.is_cut = True
            for metric in metrics:
                for series in metric.past.values():
                    series.drop(len(series.times) // 4)

    def add(self, samples: Iterable[Sample]) -> None:
        """Add to the current samples, as recording rules do."""
        for name, own in _by_name(samples).items():
            if name in self._metrics:
                self._metrics[name].add(own)

    def version(self, selector: Selector) -> object:
        """Return a value that stays equal only while the selected series are constant."""
        metric = self._metric(selector.name)
        if selector.range_s and not metric.is_constant(self.now_s - selector.range_s):
            return object()
        return metric.version

    def instant(self, selector: Selector) -> dict[Labels, float]:
        """Return the current values."""
        series = self._metric(selector.name).current
        if not selector.matchers:
            return dict(series)
        return {key: value for key, value in series.items() if _selects(selector, key)}

    def in_range(self, selector: Selector) -> Iterator[tuple[Labels, Series]]:
        """Yield the series with points in a range, whose start is open, as in Prometheus 3."""
        start_s = self.now_s - selector.range_s
        metric = self._metric(selector.name)
        metric.catch_up()
        for key, series in metric.past.items():
            if series.times[-1] > start_s and _selects(selector, key):
                yield key, series


def _by_name[Named: (Sample, Selector)](items: Iterable[Named]) -> defaultdict[str, list[Named]]:
    groups: defaultdict[str, list[Named]] = defaultdict(list)
    for item in items:
        groups[item.name].append(item)
    return groups


def _any_selects(selectors: Iterable[Selector], labels: Labels) -> bool:
    return any(selector.matches(dict(labels)) for selector in selectors)


def _selects(selector: Selector, labels: Labels) -> bool:
    return not selector.matchers or _matches(selector.matchers, labels)


@lru_cache(maxsize=CACHED_SERIES)
def _matches(matchers: tuple[Matcher, ...], labels: Labels) -> bool:
    return Selector("", matchers).matches(dict(labels))


Vector = dict[Labels, float]
"""A number is a vector with one value, without labels."""

_UNLABELLED: Labels = frozenset()


def evaluate(expression: Expression, history: History) -> Vector:
    """Return the series of an expression with their values. Do not modify the result.

    Raises:
        PromqlError: The two sides of an operator do not match one to one.
    """
    version, known = _version(expression, history), history.results.get(expression)
    if known is None or known[0] != version:
        known = history.results[expression] = version, _compute(expression, history)
    return known[1]


def _version(expression: Expression, history: History) -> object:
    """Return a value that stays equal only while the result of an expression does."""
    match expression:
        case Number(value):
            return repr(value)  # 0 and -0 are equal, but divide differently
        case Selector():
            return history.version(expression)
        case Aggregation():
            return _version(expression.operand, history)
        case Call(function, arguments):
            has_range = any(kind_of(each) == "range" for each in arguments)
            if function == "time" or (has_range and function not in ZERO_IF_CONSTANT):
                return object()
            return [_version(each, history) for each in arguments]
    return _version(expression.left, history), _version(expression.right, history)


def _compute(expression: Expression, history: History) -> Vector:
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
        return _over_range(function, operand, numbers, history)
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


def _over_range(function: str, operand: Selector, numbers: list[float], history: History) -> Vector:
    selected = history.in_range(operand)
    if function == "absent_over_time":
        return {} if next(selected, None) else {frozenset(operand.equal): 1.0}
    start_s = history.now_s - operand.range_s
    vector: Vector = {}
    for labels, series in selected:
        if function in ZERO_IF_CONSTANT and series.is_constant(start_s):
            vector[labels] = 0.0
            continue
        value = OF_WINDOW[function](series.window(start_s, history.now_s), *numbers)
        if value is not None:
            vector[labels] = value
    return vector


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
