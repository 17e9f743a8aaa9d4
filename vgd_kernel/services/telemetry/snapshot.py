"""Metric snapshots: queries, counter increases between them, and Prometheus text exposition."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple
from weakref import WeakValueDictionary

from vgd_kernel.services.telemetry.metrics import LATENCY_BOUNDS_S, METRICS, is_counter, metric_of

Pairs = frozenset[tuple[str, str]]
SeriesKey = tuple[str, Pairs]

REMEMBERED_S = 600.0
"""A counter that reappears within this time continues from its last value."""


CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

BUCKET_BOUNDS = (*(f"{bound:g}" for bound in LATENCY_BOUNDS_S), "+Inf")
"""The values of a histogram's label ``le``."""

_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})


class FixedLabels(dict[str, str]):
    """Labels that never change, so that samples of many snapshots can share their `pairs_of`."""

    @cached_property
    def pairs(self) -> Pairs:
        return frozenset(pair for pair in self.items() if pair[1])

    @cached_property
    def of_buckets(self) -> list[FixedLabels]:
        """The labels of each bucket of a histogram that has these labels."""
        return [FixedLabels(self, le=bound) for bound in BUCKET_BOUNDS]


# The last round's samples keep the labels alive. Each round asks for all of them in turn, so a
# cache of limited size would lose every one as soon as it is too small.
_labels_in_use: WeakValueDictionary[tuple[tuple[str, str], ...], FixedLabels] = (
    WeakValueDictionary()
)


def fixed_labels(**labels: str) -> FixedLabels:
    """Return the same object in every round, so that its key is built and hashed only once."""
    key = tuple(labels.items())
    fixed = _labels_in_use.get(key)
    if fixed is None:
        fixed = _labels_in_use[key] = FixedLabels(labels)
    return fixed


def pairs_of(labels: Mapping[str, str]) -> Pairs:
    """Return labels as a key, without empty ones, which Prometheus treats as missing."""
    return (labels if type(labels) is FixedLabels else FixedLabels(labels)).pairs


class Sample(NamedTuple):
    name: str
    labels: Mapping[str, str]
    value: float

    @property
    def key(self) -> SeriesKey:
        return self.name, pairs_of(self.labels)


@dataclass(frozen=True)
class Snapshot:
    """All metrics at one moment. Methods take labels that a series must have.

    Attributes:
        time_s: Wall-clock time, which may jump.
        samples: Counters and buckets are cumulative, as in Prometheus.
        elapsed_s: Monotonic time since the previous snapshot; 0 in the first.
        increases: The counters and buckets that have grown in that time, and by how much.
        idle: A version for each flow without increases. In two snapshots with the same version,
            its samples differ only in their age, so what was derived from them still holds.
    """

    time_s: float
    samples: Sequence[Sample]
    elapsed_s: float = 0.0
    increases: Sequence[Sample] = ()
    idle: Mapping[str, int] = field(default_factory=dict)

    @cached_property
    def _samples(self) -> _Index:
        return _Index(self.samples)

    @cached_property
    def _increases(self) -> _Index:
        return _Index(self.increases)

    @property
    def by_name(self) -> Mapping[str, Sequence[Sample]]:
        return self._samples.by_name

    def select(self, name: str, /, **labels: str) -> list[Sample]:
        return self._samples.select(name, labels)

    def total(self, name: str, /, **labels: str) -> float | None:
        """Return the sum of the matching series, or None if there are none."""
        samples = self.select(name, **labels)
        return sum(sample.value for sample in samples) if samples else None

    def increase(self, name: str, /, **labels: str) -> float:
        """Return the total increase of matching counters since the previous snapshot."""
        return sum(sample.value for sample in self._increases.select(name, labels))

    def rate(self, name: str, /, **labels: str) -> float:
        """Return the `increase` per second."""
        return self.increase(name, **labels) / self.elapsed_s if self.elapsed_s else 0.0

    def buckets(self, name: str, /, **labels: str) -> dict[float, float]:
        """Return the increase of a histogram's cumulative buckets, by bound; empty if none grew."""
        counts: defaultdict[float, float] = defaultdict(float)
        for sample in self._increases.select(f"{name}_bucket", labels):
            counts[float(sample.labels["le"])] += sample.value
        if not counts:
            return {}
        for sample in self.select(f"{name}_bucket", **labels):
            counts[float(sample.labels["le"])] += 0
        return dict(sorted(counts.items()))


class _Index:
    """Finds samples by name and owner, so that asking for each flow or device stays linear."""

    _OWNERS = ("copy", "worker", "flow")

    def __init__(self, samples: Iterable[Sample]) -> None:
        by_name: defaultdict[str, list[Sample]] = defaultdict(list)
        for sample in samples:
            by_name[sample.name].append(sample)
        self.by_name = dict(by_name)
        self._groups: dict[tuple[str, str], dict[str | None, list[Sample]]] = {}

    def select(self, name: str, labels: Mapping[str, str]) -> list[Sample]:
        candidates = self.by_name.get(name)
        if candidates is None:
            return []
        if owner := next(filter(labels.__contains__, self._OWNERS), ""):
            if (groups := self._groups.get((name, owner))) is None:
                groups = {}
                for sample in candidates:
                    groups.setdefault(sample.labels.get(owner), []).append(sample)
                self._groups[name, owner] = groups
            candidates = groups.get(labels[owner], [])
        if not candidates or len(labels) == bool(owner):
            return [*candidates]
        required = labels.items()
        return [sample for sample in candidates if required <= sample.labels.items()]


def quantile(share: float, buckets: Mapping[float, float]) -> float | None:
    """Return a quantile (0 to 1) of a histogram, or None if it is empty.

    It is interpolated within its bucket, as by Prometheus's ``histogram_quantile``.

    Args:
        share: 0.99 for the 99th percentile.
        buckets: Upper bound to cumulative count, the last bound infinite.
    """
    bounds = sorted(buckets)
    if len(bounds) < 2 or not buckets[bounds[-1]] > 0:
        return None
    rank = share * max(buckets.values())
    lower = below = 0.0
    for bound in bounds:
        count = max(buckets[bound], below)
        if math.isinf(bound):
            break
        if count >= rank:
            if bound <= 0:
                return bound
            inside = count - below
            return lower + (bound - lower) * (rank - below) / inside if inside else math.nan
        lower, below = bound, count
    return lower


class IdleFlows:
    """Assigns the versions of `Snapshot.idle`."""

    def __init__(self) -> None:
        self._round = 0
        self._versions: dict[str, int] = {}

    def versions(self, unchanged: Iterable[str], increases: Iterable[Sample]) -> dict[str, int]:
        self._round += 1
        active = {sample.labels.get("flow") for sample in increases}
        self._versions = {
            flow: self._versions.get(flow, self._round)
            for flow in unchanged
            if flow and flow not in active
        }
        return self._versions


_Replicas = set[tuple[str, str]]
"""IDs with revisions."""


class Differences:
    """Turns the counters of successive snapshots into increases, skipping unchanged flows.

    Attributes:
        unchanged: The flows whose last samples differed only in age from those before.
            Samples without a flow are under the empty name.
    """

    def __init__(self) -> None:
        self.unchanged: set[str] = set()
        self._samples: Mapping[str, list[Sample]] = {}  # by flow
        self._last: dict[str, dict[SeriesKey, float]] = {}  # by flow
        self._missing: dict[SeriesKey, tuple[float, float]] = {}  # the value, and when it was seen
        self._starts: dict[tuple[str, str], float] = {}
        self._now_s = 0.0

    def increases(self, samples: Sequence[Sample], elapsed_s: float) -> list[Sample]:
        """Return what each counter grew by; ``elapsed_s`` is 0 for the first samples."""
        ages = []
        by_flow: defaultdict[str, list[Sample]] = defaultdict(list)
        for sample in samples:
            if sample.name == "vgd_copy_counted_seconds":
                ages.append(sample)
            else:
                by_flow[sample.labels.get("flow", "")].append(sample)
        restarted, adopted = self._copies(ages, elapsed_s)
        self.unchanged = {flow for flow, own in by_flow.items() if own == self._samples.get(flow)}
        self._samples = by_flow
        increases: list[Sample] = []
        for flow in by_flow:
            if restarted or flow not in self.unchanged:  # a restart may reach the same counts
                increases += self._of_flow(flow, restarted, adopted, elapsed_s)
        for flow in self._last.keys() - by_flow.keys():
            self._remember(self._last.pop(flow))
        self._now_s += elapsed_s
        oldest_s = self._now_s - REMEMBERED_S
        self._missing = {key: seen for key, seen in self._missing.items() if seen[1] >= oldest_s}
        return increases

    def _of_flow(
        self, flow: str, restarted: _Replicas, adopted: _Replicas, elapsed_s: float
    ) -> Iterator[Sample]:
        last = self._last.get(flow, {})
        current = self._last[flow] = {}
        for name, labels, value in self._samples[flow]:
            if not is_counter(name):
                continue
            key = name, pairs_of(labels)
            before, current[key] = last.pop(key, None), value
            if before == value and not restarted:
                continue
            if key in self._missing:
                before = self._missing.pop(key)[0]
            copy = labels.get("copy", ""), labels.get("revision", "")
            if copy in restarted:
                before = 0.0
            elif before is None:  # counts from before the first observation are not an increase
                is_old = copy in adopted or not elapsed_s or name in _NEVER_FROM_ZERO
                before = value if is_old else 0.0
            if increase := value - before if value >= before else value:
                yield Sample(name, labels, increase)
        self._remember(last)

    def _remember(self, missing: Mapping[SeriesKey, float]) -> None:
        self._missing |= {key: (value, self._now_s) for key, value in missing.items()}

    def _copies(self, ages: Sequence[Sample], elapsed_s: float) -> tuple[_Replicas, _Replicas]:
        """Return the replicas that just restarted, and new ones that started long ago."""
        restarted, adopted, starts = set(), set(), {}
        for _, labels, counted_s in ages:
            copy = labels.get("copy", ""), labels.get("revision", "")
            starts[copy] = counted_s
            # one that the last round missed is two rounds old
            if counted_s < self._starts.get(copy, 1.5 * elapsed_s):
                restarted.add(copy)
            elif copy not in self._starts and counted_s > 3 * elapsed_s + _LATE_S:
                adopted.add(copy)
        self._starts = starts
        return restarted, adopted


_LATE_S = 5.0
"""A replica counts while its nodes start, up to this long before its first measurement."""

_NEVER_FROM_ZERO = frozenset({"vgd_copy_starts_total", "vgd_worker_cpu_seconds_total"})


def expose(samples: Iterable[Sample]) -> bytes:
    """Return Prometheus's text format 0.0.4; help and types come from the table of metrics."""
    families: defaultdict[str, list[str]] = defaultdict(list)
    for name, labels, value in samples:
        metric = metric_of(name)
        pairs = ",".join(f'{key}="{text.translate(_ESCAPES)}"' for key, text in labels.items())
        series = f"{name}{{{pairs}}}" if pairs else name
        families[metric.name if metric else name].append(f"{series} {_number(value)}\n")
    lines = []
    for name, family in families.items():
        if metric := METRICS.get(name):
            lines.append(f"# HELP {name} {metric.sentence}\n# TYPE {name} {metric.kind}\n")
        lines += family
    return "".join(lines).encode("utf-8", "replace")


def _number(value: float) -> str:
    if math.isfinite(value):
        return repr(value + 0)  # True counts as 1
    if math.isnan(value):
        return "NaN"
    return "+Inf" if value > 0 else "-Inf"
