"""Selects the records that an incremental load delivers, and the start of its next one."""

from datetime import UTC, datetime, timedelta, timezone

import pytest

from vgd_kernel.features.tables.incremental.load import first_window
from vgd_kernel.features.tables.incremental.window import Window, digest
from vgd_kernel.toolkit.runtime.watermarks import Watermark


def select(window, records):
    values = [record["at"] for record in records]
    positions, watermark = window.select_rows(values, lambda at: digest(records[at]), "")
    return [records[position] for position in positions], watermark


def test_records_that_share_the_newest_value_are_delivered_once():
    records = [{"id": 1, "at": "2026-03-01T09:00+02:00"}, {"id": 2, "at": "2026-03-01T08:00Z"}]
    _, first = select(Window("at"), records)
    records.append({"id": 3, "at": "2026-03-01T08:00Z"})
    late, second = select(Window("at", first), records)
    assert late == records[2:]
    assert select(Window("at", second), records) == ([], None)
    assert select(Window("at", end=first), records)[0] == records[:2]
    assert select(Window("at"), [{"at": "9"}, {"at": "10"}])[1].value == "10"


def test_a_lookback_delivers_late_and_corrected_records_once():
    records = [{"at": 80}, {"at": 95, "amount": 1}, {"at": 100}]
    _, first = select(Window("at", lookback=10), records)
    records[1] = {"at": 95, "amount": 2}
    records += [{"at": 90}, {"at": 89}]
    late, second = select(Window("at", first, lookback=10), records)
    assert (late, second.value) == ([records[1], {"at": 90}], "100")
    assert select(Window("at", second, lookback=10), records) == ([], None)
    retry = Window("at", first, second, lookback=10)
    assert select(retry, [*records, {"at": 99}, {"at": 101}])[0] == late


def test_a_lookback_does_not_go_before_the_start_value():
    records = [{"at": 97}, {"at": 100}]
    start = first_window("at", "98").start
    delivered, watermark = select(Window("at", start, lookback=10, first_value="98"), records)
    assert delivered == records[1:]
    assert select(Window("at", watermark, lookback=10, first_value="98"), records) == ([], None)


def test_the_values_may_be_times():
    records = [{"at": datetime(2026, 3, day, tzinfo=UTC)} for day in (2, 1)]
    _, watermark = select(Window("at"), records)
    assert Window("at", watermark, lookback=86_400).lower_bound() == records[1]["at"]


@pytest.mark.parametrize(
    ("watermark", "bound"),
    [
        ("2026-03-01T08:00:00Z", "2026-03-01T07:00:00Z"),
        ("2026-03-01T08:00:00.250+02:00", "2026-03-01T07:00:00.250+02:00"),
        ("2026-03-01 08:00:00", "2026-03-01 07:00:00"),
        ("2026-03-01", "2026-02-28"),
        ("10000", "6400"),
    ],
)
def test_the_lower_bound_is_spelled_like_the_watermark(watermark, bound):
    window = Window("at", Watermark("", "at", watermark, []), lookback=3600.0)
    assert window.lower_bound_text() == bound


NOW = datetime(2026, 3, 1, tzinfo=UTC)


@pytest.mark.parametrize(
    "spell", [datetime.isoformat, datetime.timestamp, lambda time: time.timestamp() * 1000]
)
@pytest.mark.parametrize("ahead_s", [2, 30 * 3600, 100 * 86_400])
def test_no_future_time_hides_a_later_record(spell, ahead_s):
    records = [{"at": spell(NOW + timedelta(seconds=each))} for each in (-60, ahead_s)]
    delivered, watermark = select(Window("at", now=NOW), records)
    assert (delivered, watermark.value) == (records, str(records[0]["at"]))
    records.append({"at": spell(later := NOW + timedelta(seconds=1))})
    assert select(Window("at", watermark, now=later), records)[0] == records[2:]


def test_a_large_number_moves_the_watermark():
    assert select(Window("at", now=NOW), [{"at": 10**13}])[1].value == str(10**13)


def test_a_source_whose_zone_is_ahead_sends_each_record_once_and_moves_the_watermark():
    records, watermark = [], None
    for hour in range(30):
        now = NOW + timedelta(hours=hour)
        records.append({"at": f"{now + timedelta(hours=9):%Y-%m-%d %H:%M}"})
        window = Window("at", watermark, now=now)
        delivered, watermark = select(window, records)
        assert delivered == records[-1:]
        assert window.future_rows([records[-1]["at"]], watermark) == []
    assert (watermark.value, len(watermark.future)) == ("2026-03-02 05:00", 9)


def test_a_time_without_a_zone_may_be_the_clock_time_of_a_zone_behind_utc():
    now = NOW.astimezone(timezone(timedelta(hours=-8)))
    for zone, newest in (("", "2026-02-28T15:00"), ("Z", "2026-02-28T17:00Z")):
        records = [{"at": f"2026-02-28T{hour}:00{zone}"} for hour in (15, 17)]
        assert select(Window("at", now=now), records)[1].value == newest


def test_a_retry_includes_the_future_records_of_its_first_attempt():
    records = [{"at": "2026-02-01"}]
    _, first = select(Window("at", now=NOW), records)
    records.append({"at": "2062-02-01"})
    _, end = select(Window("at", first, now=NOW), records)
    later = [{"at": "2026-02-02"}, {"at": "2062-02-02"}]
    assert select(Window("at", first, end, now=NOW), records + later)[0] == records[1:]


def test_a_future_record_is_not_delivered_again_when_its_time_has_come():
    records = [{"at": "2026-03-01"}, {"at": "2026-03-10"}]
    _, watermark = select(Window("at", lookback=86400, now=NOW), records)
    for day in range(2, 13):
        records.append({"id": day, "at": f"2026-03-{day:02}"})
        window = Window("at", watermark, lookback=86400, now=NOW.replace(day=day))
        delivered, watermark = select(window, records)
        assert delivered == records[-1:]
    assert watermark.future == []


def test_a_future_record_that_was_deleted_and_restored_is_delivered_again():
    records = [{"at": "2026-02-01"}, {"at": "2062-02-01"}]
    _, first = select(Window("at", now=NOW), records)
    _, second = select(Window("at", first, now=NOW), records[:1])
    assert select(Window("at", second, now=NOW), records)[0] == records[1:]
