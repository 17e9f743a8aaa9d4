"""Time zones and daylight saving time in table steps."""

import datetime

import pandas as pd
import pyarrow as pa
import pytest
from table_calls import applied, calculated
from table_chains import assert_as_reference, query_of, run

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.model import installed

pytestmark = pytest.mark.usefixtures("in_empty_folder")

BERLIN = "Europe/Berlin"


def step(type, **fields):
    return installed().get(type)(**fields)


def times(start, zone=BERLIN, count=400, every="15min"):
    return pd.DataFrame({"t": pd.date_range(start, periods=count, freq=every, tz=zone, unit="us")})


def warnings_of_both(node, table):
    """Return a step's warnings, after checking that a query gives the same."""
    links = [(node, [])]
    assert_as_reference(lowering.collect(query_of(table, links), run), table, links)
    return node.apply(table)[1]


def add_column(text):
    return step("add column", mode="expression", expression=text)


@pytest.fixture
def read(tmp_path):
    def read(*texts, **options):
        for at, text in enumerate(texts):
            (tmp_path / f"{at}.csv").write_text(text)
        return read_table(str(tmp_path / "*.csv"), Options(**options))

    return read


@pytest.mark.integration
def test_a_format_without_colons_reads_two_offsets():
    cells = {"s": ["20241027 0200+0200", "20241027 0200+0100"]}
    fields = {"column": "s", "action": "read", "order": "format", "format": "%Y%m%d %H%M%z"}
    table, _ = applied("dates and texts", cells, **fields)
    assert [each.astimezone(datetime.UTC).hour for each in table["s"].to_pylist()] == [0, 1]


@pytest.mark.integration
@pytest.mark.parametrize("time", ["10-26 02:30", "10-26 03:30", "03-30 02:30", "10-26"])
def test_a_typed_time_in_a_repeated_hour_gets_a_warning(time):
    times = pa.array([0], pa.timestamp("us", "Europe/Berlin"))
    warnings = calculated(f"t >= '2025-{time}'", t=times)[1]
    assert ["occurs twice" in each for each in warnings] == [True] * (time == "10-26 02:30")


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("zone", "start"),
    [
        (BERLIN, "2024-03-30"),
        (BERLIN, "2024-10-26"),
        ("America/Santiago", "2024-09-07"),  # skips midnight
        ("America/Havana", "2024-11-02"),  # repeats midnight
    ],
)
@pytest.mark.parametrize(("period", "every"), [("hour", 2), ("hour", 4), ("day", 1), ("week", 1)])
def test_a_resampled_period_starts_at_its_first_instant(zone, start, period, every):
    table = times(pd.Timestamp(start) - pd.Timedelta(days=5), zone, count=1000)
    figures = [{"function": "min", "column": "first"}]
    fields = {"column": "t", "period": period, "every": every, "summaries": figures}
    node = step("resample", periodZone="keep", **fields)
    result, warnings = node.apply(table.assign(first=table["t"]))
    assert (result["t"].tolist(), warnings) == (result["first_min"].tolist(), [])
    filled = node.apply(result.iloc[[0, -1]].assign(first=0))[0]
    assert filled["t"].equals(result["t"])


@pytest.mark.exhaustive
@pytest.mark.parametrize(("choice", "count"), [("warn", 1), ("drop", 0)])
def test_resampled_days_are_local_times_unless_the_zone_is_kept(choice, count):
    result, warnings = step("resample", column="t", periodZone=choice).apply(times("2024-10-26"))
    assert (result["t"][0], len(warnings)) == (pd.Timestamp("2024-10-26"), count)


@pytest.mark.exhaustive
@pytest.mark.parametrize("period", ["hour", "day", "month"])
def test_rounding_down_keeps_the_zone_or_warns(period):
    table, fields = times("2024-10-26"), {"column": "t", "period": period}
    keeping = step("dates and texts", periodZone="keep", **fields)
    assert not warnings_of_both(keeping, table)
    rounded = keeping.apply(table)[0]["t"].dt
    assert rounded.tz == table["t"].dt.tz
    assert rounded.unit == table["t"].dt.unit
    assert '"t"' in warnings_of_both(step("dates and texts", **fields), table)[0]
    assert not warnings_of_both(step("dates and texts", periodZone="drop", **fields), table)


@pytest.mark.exhaustive
@pytest.mark.parametrize("other", ["", "2,2024-04-02T00:00:00+02:00\n"])
@pytest.mark.parametrize("text", ["add_months(t, 1)", "t + 31"])
def test_calendar_arithmetic_follows_the_chosen_zone(read, other, text):
    table = read(f"id,t\n1,2024-03-01T00:00:00+01:00\n{other}").frame
    table = step("dates and texts", column="t", action="zone", zone=BERLIN).apply(table)[0]
    result, warnings = add_column(text).apply(table)
    assert (result["result"][0], warnings) == (pd.Timestamp("2024-04-01", tz=BERLIN), [])


@pytest.mark.exhaustive
def test_times_without_a_zone_can_be_given_one():
    table, fields = times("2024-10-27", None, 2, "150min"), {"column": "t", "action": "zone"}
    assert "taken as UTC" in warnings_of_both(step("dates and texts", **fields), table)[0]
    assert not warnings_of_both(step("dates and texts", fromZone="UTC", **fields), table)
    result, (warning,) = step("dates and texts", fromZone=BERLIN, **fields).apply(table)
    assert result["t"].dt.strftime("%H:%M").tolist() == ["22:00", "01:30"]
    assert "repeat or skip" in warning


@pytest.mark.exhaustive
def test_pivot_orders_a_repeated_hour_by_time():
    table = times("2024-10-27 01:30", count=6, every="30min")
    names = step("pivot table", column="t").apply(table)[0].columns
    assert list(map(pd.Timestamp, names)) == table["t"].tolist()
