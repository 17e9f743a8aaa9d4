"""What is reused for an idle flow equals what would be computed."""

import math
from dataclasses import replace
from itertools import count

import pytest

from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.features.monitoring.promql.evaluation import History, evaluate
from vgd_kernel.features.monitoring.promql.functions import OF_WINDOW, ZERO_IF_CONSTANT, Window
from vgd_kernel.features.monitoring.promql.parser import parse
from vgd_kernel.features.monitoring.promql.syntax import selectors
from vgd_kernel.features.monitoring.series.levels import LevelCache, levels_of
from vgd_kernel.services.telemetry.snapshot import Differences, Sample


@pytest.mark.asyncio
async def test_levels_follow_every_change_of_a_mostly_idle_flow():
    collector, cache = Collector(monotonic=count().__next__), LevelCache()
    samples, idle, flow = [], [], {"flow": "f"}
    collector.add_source(lambda: samples)
    for step, (messages, queued) in enumerate([(1, 0)] * 3 + [(2, 0)] * 3 + [(2, 7)] * 3):
        samples[:] = [
            Sample("vgd_flow_wanted", flow, 1),
            Sample("vgd_copy_counted_seconds", flow, 100 + step),
            Sample("vgd_flow_messages_total", flow, messages),
            Sample("vgd_flow_waiting_in_memory", flow, queued),
            Sample("vgd_copy_up", {**flow, "worker": "w"}, 1),
            Sample("vgd_worker_memory_bytes", {"worker": "w"}, 1000 + step),
        ]
        snapshot = await collector.collect()
        assert dict(levels_of(snapshot, cache)) == dict(levels_of(replace(snapshot, idle={})))
        idle.append("f" in snapshot.idle)
    assert idle == [False, True, True] * 3


def test_an_idle_flow_is_counted_after_a_gap_and_after_a_restart_with_equal_counts():
    differences, labels = Differences(), {"flow": "f", "copy": "f", "revision": "1"}

    def increase(age_s, errors):
        age = Sample("vgd_copy_counted_seconds", labels, age_s)
        samples = [age, Sample("vgd_flow_errors_total", labels, errors)]
        return sum(sample.value for sample in differences.increases(samples, 5))

    assert [increase(age_s, 3) for age_s in (5, 10, 15)] == [3, 0, 0]
    assert differences.unchanged == {"f"}
    assert differences.increases([], 5) == []
    assert increase(25, 4) == 1
    assert increase(2, 4) == 4


@pytest.mark.parametrize("function", sorted(ZERO_IF_CONSTANT))
def test_skipping_constant_series_changes_no_result_of_a_rule(function):
    history, expression = History(), parse(f"{function}(c[3s])")
    history.serve(selectors(parse("rate(c[9s])")))
    values = [value for value in (1, 2, None, 2, 0, math.inf, math.nan, 5) for _ in range(5)]
    for now, value in enumerate(values):
        history.advance(now, now, [] if value is None else [Sample("c", {}, value)])
        times = [at for at in range(max(0, now - 2), now + 1) if values[at] is not None]
        window = Window(times, [values[at] for at in times], now - 3, now)
        expected = OF_WINDOW[function](window) if times else None
        result = evaluate(expression, history).get(frozenset())
        assert result == pytest.approx(expected, nan_ok=True)
