"""Forecasts with their range, the quiet time, and the capacity, from real time series."""

import math
import random
from contextlib import closing

import pytest

from vgd_kernel.features.healing.forecasts import DAY_S, Usage, capacity, rising, until_quiet_s
from vgd_kernel.features.healing.outlook import SERIES, TRAFFIC, look_ahead
from vgd_kernel.features.monitoring.series.store import SeriesStore, series_key
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot

NOW = 20_800 * DAY_S  # midnight of 13 December 2026
HOUR_S = 3600


@pytest.fixture(scope="module")
def leak(tmp_path_factory):
    """Three hours in which memory rises by 100 an hour to 700; it is quietest at 00:15."""
    rng = random.Random(1)
    with closing(SeriesStore(tmp_path_factory.mktemp("series") / "series.sqlite")) as store:
        for ago_s in range(24 * HOUR_S, 0, -300):
            rate = 1.0 if (NOW - ago_s) % DAY_S // 900 == 1 else 50.0
            points = [(series_key(TRAFFIC, flow=""), rate)]
            if ago_s <= 3 * HOUR_S:
                memory = 700 - ago_s / 36 + rng.gauss(0, 10)
                points.append((series_key(SERIES["memory"], worker="a"), memory))
            store.append(NOW - ago_s, points)
        yield store


def snapshot(**levels):
    return Snapshot(NOW, [Sample(f"vgd_worker_{k}", {"worker": "a"}, v) for k, v in levels.items()])


def test_a_leak_is_forecast_with_a_range_around_the_truth_and_a_quiet_time_before_it(leak):
    present = snapshot(memory_bytes=700, memory_available_bytes=300)
    outlook = look_ahead(leak, present, {"a": "host"}, since=0)
    (forecast,) = (each.to_json("") for each in outlook.forecasts)
    assert forecast["is_urgent"]
    assert NOW + 2 * HOUR_S < forecast["earliest"] < NOW + 3.1 * HOUR_S < forecast["latest"]
    assert forecast["sentence"].startswith("The memory of a will reach its limit in about 3 h")
    assert outlook.quiet_in_s == {"a": 900}
    assert outlook.capacity["factor"] == pytest.approx(1000 / 700, rel=0.05)


def test_nothing_is_forecast_across_a_jump_of_the_clock_or_without_the_limit(leak):
    present = snapshot(memory_bytes=700, memory_available_bytes=300)
    assert look_ahead(leak, present, {"a": "host"}, since=NOW - 60).forecasts == ()
    outlook = look_ahead(leak, snapshot(memory_bytes=700), {"a": "host"}, since=0)
    assert outlook.forecasts == ()
    assert "memory" in {key.kind for key in outlook.doubtful}


@pytest.mark.parametrize(
    "level",
    [
        lambda ago_s: 500.0,
        lambda ago_s: 900 - ago_s / 36 if ago_s > 600 else 200.0,
        lambda ago_s: 900 - ago_s / 36 if ago_s > HOUR_S else None,
    ],
    ids=["flat", "emptied", "vanished"],
)
def test_no_trend_is_seen_in_a_level_that_is(level):
    ages = [ago_s for ago_s in range(3 * HOUR_S, 0, -60) if level(ago_s) is not None]
    times, values = [NOW - ago_s for ago_s in ages], list(map(level, ages))
    assert rising(times, values, now=NOW, window_s=3 * HOUR_S, fills=True) is None


def test_without_a_history_of_traffic_a_restart_waits_as_long_as_is_safe():
    assert until_quiet_s({}, now=NOW, within_s=5000) == 5000


def uses(days, growth_a_day):
    def levels(today, growth):
        hours = range(24 * days)
        wave = [0.8 + 0.2 * math.cos(hour / 12 * math.pi) for hour in hours]
        return {NOW - h * HOUR_S: (today - growth * (h // 24)) * wave[h] for h in hours}

    return [Usage("memory", levels(100, growth_a_day), 230), Usage("cpu", levels(0.2, 0), 1.8)]


@pytest.mark.parametrize(
    ("days", "growth_a_day", "advice"),
    [
        (20, 1.4, "add a worker by March"),
        (6, 10, "add a worker by 27 December"),
        (20, 0, "at the current growth rate, that is more than a year away"),
        (2, 1.4, "a forecast needs 5 days of history"),
    ],
)
def test_the_capacity_is_one_sentence(days, growth_a_day, advice):
    assert capacity(uses(days, growth_a_day), NOW)["sentence"] == (
        f"This cluster can handle 2.3 times today's load; memory runs out first; {advice}."
    )
