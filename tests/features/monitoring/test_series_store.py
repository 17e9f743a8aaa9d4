import math
import random
from contextlib import closing

import pytest

from vgd_kernel.features.monitoring.series.store import DAY_S, Retention, SeriesStore, series_key

MIDNIGHT = 20_000 * DAY_S
PLANT = series_key("queue", flow="plant")


@pytest.fixture
def store(tmp_path):
    with closing(SeriesStore(tmp_path / "series.sqlite")) as opened:
        yield opened


def record(store, start_s, length_s, every_s=5, value=float):
    for at in range(0, int(length_s), every_s):
        store.append(start_s + at, [(PLANT, value(at))])


def read(store, start_s=0, end_s=math.inf, **options):
    (series,) = store.read("queue", start_s=start_s, end_s=end_s, **options)
    return series


def test_samples_are_read_once_each_whether_open_written_or_rolled_up(store):
    record(store, MIDNIGHT, 3700)
    assert read(store).values == list(range(0, 3700, 5))
    assert read(store, MIDNIGHT + 10, MIDNIGHT + 20).values == [10, 15, 20]


def test_labels_choose_series_and_what_is_not_a_number_is_a_gap(store):
    other = series_key("queue", flow="mill", node="n")
    store.append(MIDNIGHT, [(PLANT, 1), (other, 2)])
    store.append(MIDNIGHT + 5, [(PLANT, math.nan), (other, math.inf)])
    (mill,) = store.read("queue", {"flow": "mill"}, start_s=0, end_s=math.inf)
    assert (mill.labels, mill.values) == ({"flow": "mill", "node": "n"}, [2])
    assert store.read("unknown", start_s=0, end_s=math.inf) == []
    assert store.names() == ["queue"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("step_s", [30, 60, 900, 3600])
def test_buckets_are_the_same_from_every_tier(store, step_s):
    start_s = MIDNIGHT - 7200
    record(store, start_s, 3.5 * 3600, every_s=10)
    starts = range(0, int(3.5 * 3600), step_s)
    lasts = [min(at + step_s, 3.5 * 3600) - 10 for at in starts]
    assert read(store, step_s=step_s, statistic="min").values == list(starts)
    assert read(store, step_s=step_s, statistic="max").values == lasts
    means = [(first + last) / 2 for first, last in zip(starts, lasts, strict=True)]
    assert read(store, step_s=step_s).values == pytest.approx(means)


def test_old_samples_give_way_to_minutes_then_to_quarters_and_then_go(tmp_path):
    retention = Retention(tiers_s=(3600, DAY_S, 2 * DAY_S))
    with closing(SeriesStore(tmp_path / "series.sqlite", retention)) as store:
        store.append(MIDNIGHT, [(series_key("gone"), 1)])
        record(store, MIDNIGHT, 3.2 * DAY_S, every_s=290)
        times = read(store).times
        assert times[0] == MIDNIGHT + DAY_S
        assert times[1] - times[0] == 900
        assert times[-1] - times[-2] == 290
        assert store.names() == ["queue"]


def test_a_crash_costs_a_minute_at_most_and_a_restart_nothing(tmp_path):
    path = tmp_path / "series.sqlite"
    with closing(SeriesStore(path)) as first:
        record(first, MIDNIGHT, 200)
        with closing(SeriesStore(path)) as after_crash:
            assert read(after_crash).values[-1] >= 135
    with closing(SeriesStore(path)) as second:
        record(second, MIDNIGHT + 200, 20, value=lambda at: 200 + at)
        assert read(second).values == list(range(0, 220, 5))


@pytest.mark.exhaustive
@pytest.mark.parametrize("jump_s", [-600, -3650 * DAY_S, 3650 * DAY_S])
def test_a_clock_that_jumps_and_comes_back_loses_nothing(store, jump_s):
    record(store, MIDNIGHT, 600)
    record(store, MIDNIGHT + 600 + jump_s, 600)
    record(store, MIDNIGHT + 1200, 600)
    series = read(store)
    assert len(series.times) == 360
    assert series.times == sorted(series.times)


@pytest.mark.exhaustive
def test_the_file_keeps_to_its_size_at_the_cost_of_the_oldest(tmp_path):
    rng = random.Random(1)
    keys = [series_key("queue", flow=str(number)) for number in range(40)]
    with closing(SeriesStore(tmp_path / "series.sqlite", Retention(size_bytes=150_000))) as store:
        for at in range(0, 7201, 10):
            store.append(MIDNIGHT + at, [(key, rng.random()) for key in keys])
        assert store.size_bytes() <= 150_000
        assert read(store, labels={"flow": "0"}).times[-1] == MIDNIGHT + 7200
