"""Detects behavior changes between two revisions, without a fitness node. No I/O, no clock.

It compares HTTP status classes, the share of messages that reaches each end of the flow, and
latency. A measure has *changed* when its score exceeds the number of measures divided by `ALPHA`
and stays there for some time. It is *suspect* when it looks changed without that proof; the
revision then neither gets a larger share nor passes.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from pydantic import BaseModel, Field

from vgd_kernel.features.deployments.probe import CROSSING, bucket_of
from vgd_kernel.features.deployments.questions import SLOW_MS
from vgd_kernel.features.deployments.rollouts.goals import Counts
from vgd_kernel.features.deployments.rollouts.judge import MAX_SWING, Check, Verdict
from vgd_kernel.features.deployments.rollouts.measures import (
    MIN_MESSAGES,
    Latency,
    Rate,
    Share,
    Times,
    always_fails,
    loss_score,
    score,
)
from vgd_kernel.features.deployments.rollouts.model import Aspect
from vgd_kernel.features.deployments.rollouts.terminal_nodes import End

ALPHA = 0.002
"""The false positive rate per rollout, for all these measures together."""

SUSPECT = 2.0
"""The score from which a measure is suspect."""

LASTS_S: dict[Aspect, float] = {"status": 3.0, "outputs": 5.0, "latency": 15.0}
"""How long a difference must stay proven; cold starts and stalls of a worker pass sooner."""

IN_TRANSIT_S = 3.0
"""A message may be on its way this long, in addition to the latency that was measured."""

SERVER_ERRORS = "HTTP 5xx"

_CLASSES = ("5xx", "4xx", "3xx")
_IN_NODE = ":node"
_MAX_MARKS = 64


@dataclass(frozen=True, slots=True)
class _Result:
    """The result for one measure. ``is_suspect`` makes less allowance for in-flight messages."""

    key: str
    name: str
    old: float
    new: float
    text: str
    score: float = 0.0
    is_suspect: bool = False


class Behavior(BaseModel):
    """The observed statuses, outputs and latencies of both revisions.

    Attributes:
        ends: The ends of the old revision.
        shares: By status class, ``errors``, and ``end:ID``.
        latencies: By end ID; also the time to a crossing, and inside a node.
        marks: Timestamps, each with the cumulative messages of the old and the new revision.
        unpaired: Messages of the new revision in slices in which the old one had none.
        proven_at_s: When each measure's change was first proven.
        is_in_place: The baseline is the old revision before the rollout.
    """

    ends: list[End] = Field(default_factory=list)
    shares: dict[str, Share] = Field(default_factory=dict)
    latencies: dict[str, Latency] = Field(default_factory=dict)
    marks: list[tuple[float, float, float]] = [(0.0, 0.0, 0.0)]
    unpaired: float = 0.0
    proven_at_s: dict[str, float] = Field(default_factory=dict)
    is_in_place: bool = False

    @classmethod
    def begin(cls, ends: list[End], past: Sequence[Counts], *, is_in_place: bool) -> Behavior:
        """Create the comparison for a new rollout, from the old revision's last slices."""
        self = cls(ends=ends, is_in_place=is_in_place)
        for key, source, _ in self._counted():
            share = self.shares[key] = Share()
            slices = [(counts.get("messages", 0), counts.get(source, 0)) for counts in past]
            for messages, events in slices:
                share.before.add(messages, events)
            lengths = range(1, max(1, len(slices) // 2) + 1)
            share.swing, *share.longer_swings = (
                _swing(share.before.mean, slices, length) for length in lengths
            )
        if is_in_place:
            for counts in past:
                self._add_times(counts, 20.0, is_new=False)
            self._fill_baselines()
        return self

    def _counted(self) -> Iterator[tuple[str, str, str]]:
        """Yield the key of each share, and its names in the old and the new revision's counts."""
        for key in ("errors", *(f"status_{each}" for each in _CLASSES)):
            yield key, key, key
        for end in self.ends:
            yield f"end:{end.old}", f"received:{end.old}", f"received:{end.new}"

    def _fill_baselines(self) -> None:
        """With too few samples, assume low latency if nodes are fast and hold no messages."""
        in_node = self._latency(_IN_NODE).old
        for end in self.ends:
            latency, share = self._latency(end.old), self.shares[f"end:{end.old}"]
            if latency.old.count < MIN_MESSAGES or not latency.old.is_complete:
                is_quick = (
                    not end.waits and share.before.mean < 1.5 and in_node.quantile(0.99) < 0.1
                )
                latency.old = in_node.model_copy(deep=True) if is_quick else Times()

    def _latency(self, key: str) -> Latency:
        if key not in self.latencies:
            self.latencies[key] = Latency()
        return self.latencies[key]

    def add(self, old: Counts | None, new: Counts, seconds: float) -> None:
        """Add a time slice. Without ``old``, the baseline is the time before the rollout."""
        self.is_in_place = old is None
        old = old or {}
        old_messages, new_messages = old.get("messages", 0), new.get("messages", 0)
        at_s, old_total, new_total = self.marks[-1]
        self.marks.append((at_s + seconds, old_total + old_messages, new_total + new_messages))
        if len(self.marks) > _MAX_MARKS:  # the older, the sparser
            del self.marks[1 : _MAX_MARKS // 2 : 2]
        self.unpaired += new_messages
        for key, old_name, new_name in self._counted():
            share = self.shares[key]
            share.old.add(old_messages, old.get(old_name, 0))
            share.new.add(new_messages, new.get(new_name, 0))
            if old_messages > 0:
                share.expected += self.unpaired * old.get(old_name, 0) / old_messages
        if old_messages > 0:
            self.unpaired = 0.0
        self._add_times(old, seconds, is_new=False)
        self._add_times(new, seconds, is_new=True)

    def _add_times(self, counts: Counts, seconds: float, *, is_new: bool) -> None:
        samples: defaultdict[str, dict[int, float]] = defaultdict(dict)
        for key, count in counts.items():
            if key.startswith("took:"):
                _, bucket, id = key.split(":", 2)
                samples[id][int(bucket)] = count
        samples[_IN_NODE] = _in_node(counts, limit=max(1.0, 10 * seconds))
        ids = {end.old: end.new if is_new else end.old for end in self.ends}
        for key, id in (*ids.items(), (CROSSING, CROSSING), (_IN_NODE, _IN_NODE)):
            latency = self._latency(key)
            times = latency.new if is_new else latency.old
            times.add(samples[id], counts.get(f"untimed:{id}", 0))

    def checks(self, accepted: Collection[Aspect], *, is_keyed: bool, is_over: bool) -> list[Check]:
        """Return a check for each aspect with data; *too little traffic* means suspect.

        Args:
            accepted: The aspects in which changes are intended.
            is_keyed: The revisions get different keys.
            is_over: The time is up.
        """
        may_wait = "latency" in accepted
        aspects: dict[Aspect, list[_Result]] = {
            "status": list(self._of_statuses(is_keyed)),
            "outputs": [self._of_end(end, is_keyed, may_wait) for end in self.ends],
            "latency": list(self._of_latencies()),
        }
        threshold = math.log((len(self.shares) + 2 * len(self.latencies)) / ALPHA)
        now_s, before, self.proven_at_s = self.marks[-1][0], self.proven_at_s, {}
        checks = []
        lacks_baseline = self.is_in_place and self.shares["errors"].before.messages < MIN_MESSAGES
        for aspect, results in aspects.items():
            lasts_s = 0.0 if is_over and self.is_in_place else LASTS_S[aspect]
            changed = []
            for result in results:
                if result.score >= threshold:
                    since_s = self.proven_at_s[result.key] = before.get(result.key, now_s)
                    if now_s - since_s >= lasts_s:
                        changed.append(result)
            if results and self.marks[-1][2]:
                check = _check(aspect, results, changed, is_accepted=aspect in accepted)
                if lacks_baseline and not changed and aspect not in accepted:
                    check.verdict, check.old = "too little traffic", None
                    check.text = (
                        check.text.partition(" vs. ")[0] + ", with nothing to compare it with"
                    )
                checks.append(check)
        return checks

    def _base(self, share: Share) -> Rate:
        return share.before if self.is_in_place else share.old

    def _of_statuses(self, is_keyed: bool) -> Iterator[_Result]:
        for each in _CLASSES:
            key, name = f"status_{each}", f"HTTP {each}"
            share = self.shares[key]
            old, new = self._base(share).mean, share.new.mean
            if not old and not new:
                continue
            text = f"{name}: {_percent(new)} of messages vs. {_percent(old)}"
            proof, is_suspect = 0.0, False
            if new > old or name != SERVER_ERRORS:
                lag_s = max((self._lag_s(end) for end in self.ends), default=0.0)
                proof, is_suspect = self._compare(share, lag_s, is_keyed, rare_factor=3.0)
                if new < old and any(map(self._has_unknown_lag, self.ends)):
                    proof = 0.0
            if name == SERVER_ERRORS and self.is_in_place and old < 0.5:
                before = share.before.messages
                if always_fails(share.new.events, share.new.messages, before):
                    proof = math.inf
            yield _Result(key, name, 100 * old, 100 * new, text, proof, is_suspect)

    def _of_end(self, end: End, is_keyed: bool, may_wait: bool) -> _Result:
        share, errors = self.shares[f"end:{end.old}"], self.shares["errors"]
        old, new = self._base(share).mean, share.new.mean
        name = f"messages that reach {end.name}" + ("" if end.new else " (removed)")
        text = f"{name}: {_percent(new)} vs. {_percent(old)}"
        more_errors = (errors.new.mean - self._base(errors).mean) * max(1.0, old, new)
        proof, is_suspect = 0.0, False
        if end.aggregates and end.new and not self.is_in_place:
            is_suspect = not share.new.events and share.old.events >= MIN_MESSAGES
        elif old != new and more_errors / (old - new) < 0.5:  # errors are judged by themselves
            proof, is_suspect = self._compare(share, self._lag_s(end), is_keyed, rare_factor=1.5)
            is_late = self._has_unknown_lag(end) or (may_wait and not share.new.events)
            if is_late and end.new and new < old:  # the messages may still come
                proof = 0.0
        return _Result(f"end:{end.old}", name, 100 * old, 100 * new, text, proof, is_suspect)

    def _has_unknown_lag(self, end: End) -> bool:
        own, crossing = self._latency(end.old).old, self._latency(CROSSING).old
        is_timed = own.is_complete and (crossing.is_complete or not crossing.untimed)
        return end.waits and not is_timed and self._base(self.shares[f"end:{end.old}"]).events > 0

    def _lag_s(self, end: End) -> float:
        """Return how long messages take to an end, in the slower revision."""
        own, crossing = self._latency(end.old), self._latency(CROSSING)
        return sum(
            hops * max(each.old.quantile(0.99), each.new.quantile(0.99))
            for each, hops in ((own, 1), (crossing, 2))
        )

    def _compare(
        self, share: Share, lag_s: float, is_keyed: bool, *, rare_factor: float
    ) -> tuple[float, bool]:
        """Return the score that a share has changed, and whether it is suspect."""
        base, new = self._base(share), share.new
        high, gap = max(base.mean, new.mean), abs(new.mean - base.mean)
        if gap < 0.05:
            factor = rare_factor
        elif high < 0.5:
            factor = 1.25
        else:
            factor = 1.1
        if self.is_in_place:
            factor = max(factor, 1.25) * share.comparable_swing
        variance, is_more = max(base.variance, new.variance), new.mean > base.mean

        def allowing(seconds: float) -> tuple[float, float]:
            """Return score and gap if the messages of the last seconds are still on their way."""
            old_recent, new_recent = self._recent(seconds)
            if is_more:
                more, fewer = (new.events, new.messages), (base.events, base.messages - old_recent)
            else:  # the old revision also finishes what it got while it had a larger share
                more = (
                    base.events,
                    base.messages + (0 if self.is_in_place else new_recent),
                )
                fewer = new.events, new.messages - new_recent
            if min(more[1], fewer[1]) <= 0:
                return 0.0, 0.0
            own = score(more, fewer, factor, variance)
            if self.is_in_place and not is_more and 0.9 < base.mean < 1.05 and base.variance < 0.25:
                bursts = max(1.0, new.variance / max(1 - new.mean, 0.1))
                own = max(own, loss_score(base, (fewer[0] / bursts, fewer[1] / bursts), factor))
            is_enough = min(more[0], more[1], fewer[1]) >= MIN_MESSAGES
            return own if is_enough else min(own, SUSPECT), more[0] / more[1] - fewer[0] / fewer[1]

        proof, (hint, visible_gap) = allowing(lag_s + IN_TRANSIT_S)[0], allowing(lag_s)
        if not self.is_in_place:
            # the canary's share grows, so a change of the input over time weighs more in it
            low, top = sorted((new.events, share.expected))
            if (new.events > share.expected) != is_more or top <= factor * low:
                proof = hint = 0.0
            if is_keyed and share.before.messages >= MIN_MESSAGES:
                blame = _combined_score(share, variance)
                if blame is None:
                    return 0.0, False
                proof = proof if blame >= SUSPECT else 0.0
        is_wide = visible_gap >= 0.3 * max(1.0, high) * (factor if self.is_in_place else 1.0)
        return proof, hint >= SUSPECT or is_wide

    def _recent(self, seconds: float) -> tuple[float, float]:
        """Return the messages that each revision got in the last seconds."""
        now_s, old, new = after = self.marks[-1]
        for mark in reversed(self.marks):
            if mark[0] <= now_s - seconds:
                part = (now_s - seconds - mark[0]) / max(after[0] - mark[0], 1e-9)
                old_then, new_then = (mark[i] + part * (after[i] - mark[i]) for i in (1, 2))
                return old - old_then, new - new_then
            after = mark
        return old, new

    def _of_latencies(self) -> Iterator[_Result]:
        names = {end.old: f"latency to {end.name}" for end in self.ends if not end.aggregates}
        names[_IN_NODE] = "time in a node"
        if not any(end.aggregates for end in self.ends):
            names[CROSSING] = "latency until messages leave a worker"
        for key, name in names.items():
            latency = self._latency(key)
            if not latency.old.count or not latency.new.count:
                continue
            median_s = latency.new.quantile(0.5)
            is_wide = median_s > max(latency.old.quantile(0.5) + 1, latency.old.quantile(0.9))
            proof, quantile = latency.slowdown(is_in_place=self.is_in_place)
            if not latency.old.is_complete or latency.new.count < MIN_MESSAGES:
                proof = min(proof, SUSPECT)
            old, new = (1000 * each.quantile(quantile) for each in (latency.old, latency.new))
            which = "median" if quantile == 0.5 else f"{100 * quantile:.0f}th percentile"
            text = f"{name} ({which}): {new:,.0f} ms vs. {old:,.0f} ms"
            yield _Result(f"latency:{key}", name, old, new, text, proof, is_wide)


def _combined_score(share: Share, variance: float) -> float | None:
    """Score how much the combined rate of both revisions differs from the rate before.

    Return None if the split by key alone explains the difference between the revisions.
    """
    old, new, before = share.old, share.new, share.before
    both = old.events + new.events, old.messages + new.messages
    blamed = (new.mean - old.mean) * new.messages
    if not blamed or (both[0] - before.mean * both[1]) / blamed < 0.5:
        return None
    then = before.events, before.messages
    variance = max(variance, before.variance)
    more, fewer = (both, then) if blamed > 0 else (then, both)
    is_steady = variance < 0.05 or not before.events or before.mean > 0.99
    return math.inf if is_steady else score(more, fewer, 1.0, variance)


def _swing(mean: float, slices: Sequence[tuple[float, float]], length: int) -> float:
    """Return the largest factor by which ``length`` consecutive slices differ from the mean."""
    ratios = [1.0]
    for first in range(len(slices) - length + 1):
        messages, events = map(sum, zip(*slices[first : first + length], strict=True))
        if (expected := mean * messages) > 0:
            low, high = sorted((events, expected))
            noise = math.sqrt(high)  # a slice of few messages differs by chance
            ratios.append((high - noise) / (low + noise))
    return min(max(ratios), MAX_SWING)


def _in_node(counts: Counts, *, limit: float) -> dict[int, float]:
    """Return the times that handlers took in a slice, as at most ``limit`` samples."""
    timed = left = counts.get("timed", 0)
    buckets: Counter[int] = Counter()
    if timed > 0 and counts.get("slow:100"):
        for ms in (ms for ms in reversed(SLOW_MS) if ms >= 100):
            count = min(timed, counts.get(f"slow:{ms:g}", 0)) - (timed - left)
            if count > 0:
                buckets[bucket_of(ms / 1000)] += count  # type: ignore[assignment]
                left -= count
    pairs = (*buckets.items(), (0, left))
    return {bucket: count * min(1.0, limit / timed) for bucket, count in pairs if count > 0}


def _check(
    aspect: Aspect, results: list[_Result], changed: list[_Result], *, is_accepted: bool
) -> Check:
    suspects = [result for result in results if result.is_suspect or result.score >= SUSPECT]
    shown = (changed or suspects)[:3] or [max(results, key=lambda result: result.old)]
    verdict: Verdict = "passed"
    if changed:
        verdict = "worse"
    elif suspects:
        verdict = "too little traffic"
    text = "; ".join(f"{result.text} in the old revision" for result in shown)
    if is_accepted and verdict != "passed":
        verdict, text = "passed", f"{text} (accepted)"
    return Check(
        name=shown[0].name,
        measure=aspect,
        verdict=verdict,
        old=shown[0].old,
        new=shown[0].new,
        unit="ms" if aspect == "latency" else "%",
        evidence=math.exp(min(shown[0].score, 69.0)),
        text=text,
    )


def _percent(share: float) -> str:
    return f"{100 * share:,.0f} %" if share >= 1 else f"{100 * share:.3g} %"
