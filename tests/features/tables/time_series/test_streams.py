"""The nodes anomaly and forecast."""

from __future__ import annotations

import datetime
import json
import math
import random

import numpy as np
import pandas as pd
import pytest

from vgd_kernel.features.tables.nodes.anomaly import Anomaly
from vgd_kernel.features.tables.nodes.forecast import Forecast
from vgd_kernel.features.tables.time_series.backtest import Backtest
from vgd_kernel.features.tables.time_series.stream_node import MAX_KEYS
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.errors import MessageError
from vgd_kernel.testing import FakeContext, run_node

pytestmark = pytest.mark.asyncio
BOTH = pytest.mark.parametrize("kind", [Anomaly, Forecast])


def stream(values, *, step_s=1, **more):
    return [{"payload": value, "at": n * step_s * 1000, **more} for n, value in enumerate(values)]


def noisy(count, level=20):
    rng = random.Random(1)
    return [rng.gauss(level, 1) for _ in range(count)]


def daily(days):
    """Hourly values with a peak every night."""
    return [value + 50 * (hour % 24 == 2) for hour, value in enumerate(noisy(24 * days))]


async def test_a_value_is_judged_by_its_own_topic_and_a_spike_does_not_hide_the_next():
    cold, hot = stream([*noisy(40), 90, 20, 90], topic="cold"), stream(noisy(43, 90), topic="hot")
    outcome = await run_node(
        Anomaly(alarms="value"), [msg for two in zip(cold, hot, strict=True) for msg in two]
    )
    usual, unusual = outcome.outputs
    assert [(msg["topic"], msg["payload"]) for msg in unusual] == [("cold", 90)] * 2
    assert unusual[0]["anomaly"]["expected"] == pytest.approx(20, abs=1)
    assert usual[0]["anomaly"] == {"expected": None, "score": None, "reason": None}


async def test_limits_count_from_the_first_value():
    outcome = await run_node(Anomaly(lower=0, upper=10), stream([11, -1, 10]))
    assert [msg["anomaly"]["reason"] for msg in outcome.outputs[1]] == ["above", "below"]


@pytest.mark.parametrize(("noise", "alarms"), [(0, 1), (0.1, 0)])
async def test_a_step_of_a_still_sensor_is_unusual_unless_it_is_its_resolution(noise, alarms):
    outcome = await run_node(Anomaly(noise=noise), stream([20] * 30 + [20.1]))
    assert len(outcome.outputs[1]) == alarms


async def test_with_a_season_the_peak_of_every_night_is_usual_and_its_absence_is_not():
    values = daily(6)
    values[5 * 24 + 2] = 20
    outcome = await run_node(Anomaly(season_s=86400, time="at"), stream(values, step_s=3600))
    assert [msg["at"] // 3_600_000 for msg in outcome.outputs[1]] == [5 * 24 + 2]


async def test_a_trend_is_continued_past_a_spike_and_a_hole_and_warns_before_the_limit():
    msgs = stream([500 if n == 55 else n for n in range(60)])
    del msgs[20:35]
    outcome = await run_node(Forecast(time="at", ahead_s=30, upper=80.5), msgs)
    assert outcome.outputs[0][0]["forecast"] is None
    assert outcome.outputs[1][0]["payload"] == 51
    expected = {"value": 89, "low": 89, "high": 89, "time": 89_000, "slope": 1, "left": 21.5}
    assert outcome.outputs[1][-1]["forecast"] == pytest.approx(expected | {"method": "trend"})


async def test_a_falling_level_warns_of_the_lower_limit():
    outcome = await run_node(Forecast(time="at", lower=0), stream(range(50, 30, -1)))
    assert outcome.outputs[1][-1]["forecast"]["left"] == pytest.approx(31)


async def test_a_forecast_with_a_season_knows_the_peak_of_the_next_night():
    node = Forecast(season_s=86400, time="at", ahead_s=3 * 3600)
    forecast = (await run_node(node, stream(daily(5), step_s=3600))).outputs[0][-1]["forecast"]
    assert 60 < forecast["low"] < 70 < forecast["high"] < 80


async def test_values_of_one_moment_give_no_forecast():
    outcome = await run_node(Forecast(), stream(range(30)))
    assert [msg["forecast"] for msg in outcome.outputs[0]] == [None] * 30


@BOTH
async def test_what_is_no_number_is_an_error_and_the_series_goes_on(kind):
    bad = [math.nan, math.inf, None, "", "warm", "21,5", "nan", True, [1], 10**400]
    good = ["21.5", b" 22 ", np.float32(3), np.int64(4)]
    outcome = await run_node(kind(), [*stream(bad + good), {}])
    assert len(outcome.outputs[0]) == len(good)
    assert len(outcome.errors) == len(bad) + 1
    assert "msg.payload is 'warm'; expected a finite number" in outcome.errors[4]


@BOTH
async def test_times_are_dates_texts_or_milliseconds_and_in_order(kind):
    moment = datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC)
    times = [0, moment, "2026-01-02T00:00:00Z", moment, "soon", None]
    outcome = await run_node(kind(time="at"), [{"payload": 1, "at": time} for time in times])
    assert len(outcome.outputs[0]) == 3
    assert "86400 s earlier than the previous value" in outcome.errors[0]
    assert ["expected a date" in error for error in outcome.errors] == [False, True, True]


async def test_after_a_gap_or_a_reset_the_series_begins_anew():
    late = {"payload": 90, "at": 500_000}
    msgs = [*stream(noisy(30)), late, {"reset": True}, *stream([20])]
    outcome = await run_node(Anomaly(time="at", gap_s=60), msgs)
    assert (len(outcome.outputs[0]), outcome.errors) == (32, [])
    assert "No value was received for 471 s; the series was reset" in repr(outcome.events)


@BOTH
async def test_a_restart_from_the_state_changes_nothing(kind):
    node = kind(time="at", season_s=86400)
    before, after = FakeContext(), FakeContext()
    steady, restarted = stream(daily(4), step_s=3600), stream(daily(4), step_s=3600)
    receive = node.start(before)
    for msg in steady[:-1]:
        receive(msg)
    after.state.update(json.loads(json.dumps(before.state)))
    receive(steady[-1])
    node.start(after)(restarted[-1])
    assert restarted[-1][node.spec.type] == steady[-1][node.spec.type]
    assert any(restarted[-1][node.spec.type].values())


async def test_the_state_is_bounded():
    ctx = FakeContext()
    receive = Anomaly(window=10).start(ctx)
    for n in range(MAX_KEYS + 5):
        receive({"topic": "steady", "payload": 1})
        receive({"topic": n, "payload": 1})
    with pytest.raises(MessageError):
        receive({"topic": "bad", "payload": None})
    assert len(ctx.state["series"]) == MAX_KEYS
    assert len(ctx.state["series"]["steady"]["times"]) == 10


async def alarms_at(node, values):
    outcome = await run_node(node.model_copy(update={"others": "pass"}), stream(values))
    assert sum(map(len, outcome.outputs)) == len(values)
    return [msg["at"] // 1000 for msg in outcome.outputs[1]]


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, [60, 84]),
        ({"upper": 92}, [60, 61, 63, 84]),
        ({"upper": 92, "alarms": "episode"}, [60, 61, 84]),
        ({"alarms": "value", "method": "fixed"}, [60, 61, 63, 84]),
    ],
)
async def test_an_episode_is_one_alarm(fields, expected):
    values = [*noisy(60), 90, 95, 20, 95, *noisy(20), 90]
    assert await alarms_at(Anomaly(**fields), values) == expected


@pytest.mark.exhaustive
async def test_frequent_bursts_stop_raising_alarms_but_stay_marked():
    rows = [n for n in range(600) if n % 50 >= 42]
    bursts = [value + 30 * (n in rows) for n, value in enumerate(noisy(620))]
    usual, alarms = (await run_node(Anomaly(others="pass"), stream([*bursts, 200]))).outputs
    assert [msg["at"] // 1000 for msg in alarms] == [42, 92, 142, 620]
    marked = [msg["at"] // 1000 for msg in usual + alarms if msg["anomaly"]["reason"]]
    assert sorted(marked) == [*rows, 620]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("first", "every", "width", "height"),
    [(8, 9, 1, 70), (25, 5, 1, -20), (30, 37, 1, 10), (60, 100, 3, 30), (30, 60, 1, 1000)],
)
async def test_each_separate_spike_of_a_steady_sensor_is_one_alarm(first, every, width, height):
    rows = list(range(first, 600, every))[:30]
    raised = {row + step for row in rows for step in range(width)}
    values = [value + height * (n in raised) for n, value in enumerate(noisy(600))]
    assert await alarms_at(Anomaly(), values) == rows


@pytest.mark.exhaustive
async def test_constant_spiking_is_marked_without_alarms_until_it_has_paused():
    rows = [*range(24, 600, 12), 1700]
    values = [value + 30 * (n in rows) for n, value in enumerate(noisy(1701))]
    usual, alarms = (await run_node(Anomaly(others="pass"), stream(values))).outputs
    assert [msg["at"] // 1000 for msg in alarms] == [*rows[:30], 1700]
    assert [msg["at"] // 1000 for msg in usual if msg["anomaly"]["reason"]] == rows[30:-1]


@pytest.mark.parametrize("values", [noisy(100), [20.0] * 100])
async def test_spikes_are_found_from_the_first_row_of_a_table(values):
    table, rows = pd.DataFrame({"value": values}), [0, 12, 30, 45, 70, 76, 99]
    table.loc[rows, "value"] = 60
    [alarms] = (await run_node(Anomaly(), [{"payload": table}])).outputs[1]
    assert alarms["payload"].index.tolist() == rows


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("fields", [{"threshold": 3}, {"window": 10}, {"noise": 5}])
async def test_both_methods_mark_the_same_outliers_under_each_option(fields):
    async def marked(**fields):
        values = [value**3 for value in noisy(200, level=0)]
        outcome = await run_node(Anomaly(alarms="value", **fields), stream(values))
        return {msg["at"]: msg["anomaly"] for msg in outcome.outputs[1] if msg["at"] >= 20_000}

    assert await marked(method="fixed", **fields) == await marked(**fields) != await marked()


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("slope", [0.01, 0.1, 10])
async def test_steady_growth_raises_no_alarm(slope):
    assert not await alarms_at(Anomaly(), [v + slope * n for n, v in enumerate(noisy(600))])


async def test_a_small_lasting_shift_is_one_alarm():
    [row] = await alarms_at(Anomaly(), noisy(300) + noisy(200, level=22.5))
    assert 300 <= row < 320


@BOTH
async def test_state_without_the_data_of_the_newer_methods_is_continued(kind):
    ctx, msg = FakeContext(), {"payload": 20, "at": 30_000}
    old = {"season_s": 0, "times": [*range(30)], "residuals": noisy(30), "slots": {}}
    ctx.state["series"] = {"": old | {"latest_s": 29}}
    kind(time="at").start(ctx)(msg)
    assert next(iter(msg[kind.spec.type].values())) == pytest.approx(20, abs=1)


async def test_the_backtest_finds_a_daily_cycle_and_leaves_a_random_walk_alone():
    node = Forecast(time="at", ahead_s=3 * 3600)
    forecast = (await run_node(node, stream(daily(5), step_s=3600))).outputs[0][-1]["forecast"]
    assert forecast["value"] == pytest.approx(70, abs=4)
    walk = stream(np.cumsum(noisy(400, 0)), step_s=3600)
    assert (await run_node(node, walk)).outputs[0][-1]["forecast"]["method"] == "last"


@pytest.mark.parametrize(("errors", "expected"), [((0, 1.9), "day"), ((0.4, 0.5), "median")])
async def test_only_a_clear_lead_replaces_the_last_season(errors, expected):
    backtest = Backtest({}, 1)
    for time_s in range(100):
        forecasts = {"last": 10, "day": 1, "median": errors[time_s % 2]}
        backtest.add(time_s, 0, forecasts)
    assert backtest.choose(forecasts, None, "auto").method == expected


async def test_a_table_keeps_its_rows_and_is_judged_by_key_in_the_order_of_time():
    days = pd.date_range("2026-01-01", periods=42)
    cold = pd.DataFrame({"day": days, "room": "cold", "score": [*noisy(40), None, 90]})
    table = pd.concat([cold, cold.assign(room="hot", score=noisy(42, 90))]).iloc[::-1]
    [whole], [alarms] = (await run_node(Anomaly(key="room"), [{"payload": table}])).outputs
    pd.testing.assert_frame_equal(whole["payload"][list(table)], table)
    assert "warnings" not in whole  # an empty cell is no loss
    assert alarms["payload"][["room", "score", "anomaly_reason"]].to_numpy().tolist() == [
        ["cold", 90, "deviation"]
    ]


async def test_a_monthly_table_is_continued_by_months():
    months = pd.date_range("2020-01-01", periods=72, freq="MS")
    table = pd.DataFrame({"month": months, "Units Sold": 100 + 50 * (months.month == 3), "id": 1})
    node = Forecast(column="Units Sold", ahead_s=365 * 86400, upper=120)
    outcome = await run_node(node, [{"payload": table.head(60)}])
    assert not outcome.errors
    [future], [high] = outcome.outputs
    assert future["payload"]["month"].tolist() == months[60:].tolist()
    assert future["payload"]["forecast"].tolist() == table["Units Sold"].tail(12).tolist()
    assert high["payload"]["month"].tolist() == [pd.Timestamp("2025-03-01")]


@BOTH
async def test_an_ambiguous_column_is_not_guessed(kind):
    outcome = await run_node(kind(), [{"payload": [{"a": 1, "b": 2}]}])
    assert 'Choose the value column: one of "a", "b"' in outcome.errors[0]


async def test_a_forecast_reads_months_and_amounts_from_text():
    months = pd.date_range("2020-01-01", periods=24, freq="MS").strftime("%Y-%m")
    table = pd.DataFrame({"month": months, "amount": ["n/a", *["1.200,50"] * 23]})
    [future], _ = (await run_node(Forecast(column="amount"), [{"payload": table}])).outputs
    assert future["payload"]["month"].tolist() == [pd.Timestamp("2022-01-01")]
    assert future["payload"]["forecast"].tolist() == [1200.5]


@pytest.mark.parametrize(("is_old", "expected"), [(False, [90]), (True, [90, 95, 97])])
async def test_the_first_output_has_only_normal_values(is_old, expected):
    entry = {"type": "anomaly", "threshold": 6, "noise": 0, "window": 100, "gap_s": 0}
    (stored,) = FlowDocument([{"id": "a", **(entry if is_old else Anomaly().to_raw())}])
    node = Anomaly.load(stored)
    outcome = await run_node(node, stream([*noisy(60), 90, 95, 97]))
    assert [[msg["payload"] for msg in each] for each in outcome.outputs] == [noisy(60), expected]
    assert ("2 suppressed" in repr(outcome)) != is_old


@pytest.mark.parametrize(
    ("name", "fields", "years"),
    [
        ("Year", {}, [2025]),
        ("t", {"time_column": "t", "ahead_s": 3 * 365 * 86400}, [2025, 2026, 2027]),
    ],
)
async def test_a_column_of_years_is_continued_by_years(name, fields, years):
    table = pd.DataFrame({name: range(2000, 2025), "sales": range(0, 250, 10)})
    [future], _ = (await run_node(Forecast(**fields), [{"payload": table}])).outputs
    assert future["payload"][name].tolist() == years
    assert future["payload"]["forecast"].tolist() == pytest.approx([250, 260, 270][: len(years)])


async def test_a_lead_within_chance_does_not_replace_the_last_value():
    backtest, forecasts = Backtest({}, 1), {"last": 0, "average": 1}
    for time_s, value in enumerate([0, *[1, 0] * 43, *[1] * 14]):
        backtest.add(time_s, value, forecasts)
    assert backtest.choose(forecasts, None, "auto").method == "last"


@pytest.mark.exhaustive
@pytest.mark.parametrize("zone", ["UTC", "America/Lima", "Europe/Berlin"])
async def test_text_with_utc_offsets_is_the_time_column(zone):
    *days, next_day = pd.date_range("2024-03-15", periods=26, tz=zone)  # Berlin's offset changes
    table = pd.DataFrame({"day": [day.isoformat() for day in days], "sales": range(0, 250, 10)})
    [future], _ = (await run_node(Forecast(), [{"payload": table[::-1]}])).outputs
    assert future["payload"]["forecast"].tolist() == pytest.approx([250], abs=1)
    assert future["payload"]["day"][0].isoformat() == next_day.isoformat()
