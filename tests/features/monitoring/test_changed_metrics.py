"""Rules that are evaluated on changes give the alerts of rules evaluated in every round."""

import json
import math
import random
from collections import defaultdict

import pytest

from vgd_kernel.features.monitoring.alerting.rules import read_rules
from vgd_kernel.features.monitoring.alerting.state import AlertState
from vgd_kernel.features.monitoring.promql import evaluation
from vgd_kernel.features.monitoring.promql.evaluation import History, Series, evaluate
from vgd_kernel.features.monitoring.promql.functions import OF_WINDOW
from vgd_kernel.features.monitoring.promql.parser import parse
from vgd_kernel.features.monitoring.promql.syntax import selectors
from vgd_kernel.features.monitoring.rule_files import BUILTIN, read_rule_file
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot, pairs_of

EXPRESSIONS = [
    *(f"{function}(c[40s])" for function in OF_WINDOW.keys() - {"predict_linear"}),
    "predict_linear(c[1m], 60)", "rate(d[8s])", "increase(d[1m]) > 0", "changes(d[30s]) == 0",
    'absent_over_time(g{flow="a"}[20s])', 'absent(g{flow="a"})', "time() - g > 500",
    "g > scalar(sum(c))", "g / on () c", "g unless c", "total > 1", "delta(total[30s])",
]  # fmt: skip


class FullHistory:
    """Stores every point in every round, and never drops one."""

    is_cut = False

    def __init__(self):
        self.now_s, self.results, self.past = 0.0, {}, defaultdict(lambda: defaultdict(Series))

    def serve(self, selectors):
        self.names = {each.name for each in selectors}

    def advance(self, now_s, wall_s, samples):
        self.now_s, self.wall_s, self.current = now_s, wall_s, defaultdict(dict)
        self.add(samples)

    def add(self, samples):
        for name, labels, value in samples:
            self.current[name][pairs_of(labels)] = value
            self.past[name][pairs_of(labels)].append(self.now_s, value)

    def instant(self, selector):
        values = self.current[selector.name].items()
        return {key: value for key, value in values if selector.matches(dict(key))}

    def in_range(self, selector):
        for key, series in self.past[selector.name].items():
            if series.times[-1] > self.now_s - selector.range_s and selector.matches(dict(key)):
                yield key, series


def custom_rules():
    timing = {"for": "20s", "keep_firing_for": "15s"}
    rules = [
        {"alert": "BeforeRecording", "expr": "total > 1"},
        {"record": "total", "expr": "sum(g > 0)"},
        *({"alert": f"R{n}", "expr": text, **timing} for n, text in enumerate(sorted(EXPRESSIONS))),
    ]
    return read_rules(json.dumps({"groups": [{"name": "all", "rules": rules}]}).encode(), "own")


def snapshots(rng, names, step_s):
    """Yield long idle periods, with changes, gaps, stalls and jumps of the wall clock."""
    values, wall_s = {(name, flow): 1 for name in names for flow in "ab"}, 0
    for _ in range(150):
        for key in values:
            if rng.random() < 0.02:
                values[key] = rng.choice([None, None, 0, 0, 1, 2, 9000, math.inf, math.nan])
        elapsed_s = step_s * rng.choices([1, 0.7, 0, 3, 30], [80, 10, 4, 4, 2])[0]
        wall_s += elapsed_s + rng.choices([0, -900, 900], [98, 1, 1])[0]
        samples = [Sample(n, {"flow": f}, v) for (n, f), v in values.items() if v is not None]
        yield Snapshot(wall_s, samples, elapsed_s)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("is_builtin", [True, False])
def test_alerts_fire_and_resolve_in_the_same_rounds(seed, is_builtin, monkeypatch):
    monkeypatch.setattr(evaluation, "MAX_REPEATS", 9)
    rules, problems = read_rule_file(BUILTIN) if is_builtin else custom_rules()
    assert not problems
    fast, slow = AlertState(), AlertState()
    slow._history = FullHistory()
    slow.use(rules)
    names = sorted(slow._history.names - {"total"})
    for step, snapshot in enumerate(snapshots(random.Random(seed), names, 50 if is_builtin else 5)):
        if step in (0, 100):  # the files are read again
            fast.use(rules)
        with monkeypatch.context() as patch:
            patch.setattr(evaluation, "_version", lambda *_: object())
            expected = slow.observe(snapshot)
        assert {it.id: it for it in fast.observe(snapshot)} == {it.id: it for it in expected}
        assert (fast.alerts, fast.problems) == (slow.alerts, slow.problems)
    assert slow.resolved


def test_a_rate_is_evaluated_only_until_the_last_change_has_left_its_range():
    history, expression = History(), parse("sum(rate(c[3s])) > 0")
    history.serve(selectors(expression))
    last, evaluated = None, []
    for now in range(20):
        history.advance(now, now, [Sample("c", {}, now // 10), Sample("other", {}, now)])
        if (result := evaluate(expression, history)) is not last:
            evaluated.append(now)
        last = result
    assert evaluated == [0, 1, 2, 3, 10, 11, 12, 13]


@pytest.mark.parametrize(("range_s", "is_cut"), [(10, False), (11, True)])
def test_the_limit_counts_the_points_of_an_unchanged_metric(range_s, is_cut, monkeypatch):
    monkeypatch.setattr(evaluation, "MAX_POINTS", 10)
    history = History()
    history.serve(selectors(parse(f"rate(c[{range_s}s])")))
    for now in range(30):
        history.advance(now, now, [Sample("c", {}, 1)])
    assert history.is_cut == is_cut
