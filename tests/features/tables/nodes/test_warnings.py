"""A result that rests on a guess gets a warning, and warnings that repeat take one line."""

from pathlib import Path

import pandas as pd
import polars as pl
import pytest
from table_chains import assert_as_reference, query_of, run

from vgd_kernel.features.tables.nodes._formats.options import Options
from vgd_kernel.features.tables.nodes._formats.partition_writing import write_partitions
from vgd_kernel.features.tables.nodes._formats.reader import read_table
from vgd_kernel.features.tables.nodes._formats.writing import Style
from vgd_kernel.features.tables.nodes._warnings import summarize
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model import installed

pytestmark = pytest.mark.exhaustive

BERLIN = "Europe/Berlin"


def step(type, **fields):
    return installed().get(type)(**fields)


def formula(text):
    return step("add column", mode="expression", expression=text)


def times(start, zone=BERLIN, count=400, every="15min"):
    return pd.DataFrame({"t": pd.date_range(start, periods=count, freq=every, tz=zone, unit="us")})


def warnings_of_both(node, table):
    """Return a step's warnings, after checking that a query gives the same."""
    links = [(node, [])]
    assert_as_reference(lowering.collect(query_of(table, links), run), table, links)
    return node.apply(table)[1]


@pytest.fixture
def read(tmp_path):
    def read(*texts, **options):
        for at, text in enumerate(texts):
            (tmp_path / f"{at}.csv").write_text(text)
        return read_table(str(tmp_path / "*.csv"), Options(**options))

    return read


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


@pytest.mark.parametrize(("choice", "count"), [("warn", 1), ("drop", 0)])
def test_resampled_days_are_local_times_unless_the_zone_is_kept(choice, count):
    result, warnings = step("resample", column="t", periodZone=choice).apply(times("2024-10-26"))
    assert (result["t"][0], len(warnings)) == (pd.Timestamp("2024-10-26"), count)


@pytest.mark.parametrize("period", ["hour", "day", "month"])
def test_rounding_down_keeps_the_zone_or_warns(period):
    table, fields = times("2024-10-26"), {"column": "t", "period": period}
    keeping = step("dates and texts", periodZone="keep", **fields)
    assert not warnings_of_both(keeping, table)
    rounded = keeping.apply(table)[0]["t"].dt
    assert rounded.tz == table["t"].dt.tz
    assert rounded.unit == table["t"].dt.unit or pd.__version__.startswith("2.")
    assert '"t"' in warnings_of_both(step("dates and texts", **fields), table)[0]
    assert not warnings_of_both(step("dates and texts", periodZone="drop", **fields), table)


@pytest.mark.parametrize("other", ["", "2,2024-04-02T00:00:00+02:00\n"])
@pytest.mark.parametrize("text", ["add_months(t, 1)", "t + 31"])
def test_calendar_arithmetic_follows_the_chosen_zone(read, other, text):
    table = read(f"id,t\n1,2024-03-01T00:00:00+01:00\n{other}").frame
    table = step("dates and texts", column="t", action="zone", zone=BERLIN).apply(table)[0]
    result, warnings = formula(text).apply(table)
    assert (result["result"][0], warnings) == (pd.Timestamp("2024-04-01", tz=BERLIN), [])


def test_times_without_a_zone_can_be_given_one():
    table, fields = times("2024-10-27", None, 2, "150min"), {"column": "t", "action": "zone"}
    assert "taken as UTC" in warnings_of_both(step("dates and texts", **fields), table)[0]
    assert not warnings_of_both(step("dates and texts", fromZone="UTC", **fields), table)
    result, (warning,) = step("dates and texts", fromZone=BERLIN, **fields).apply(table)
    assert result["t"].dt.strftime("%H:%M").tolist() == ["22:00", "01:30"]
    assert "repeat or skip" in warning


def test_milliseconds_are_read_as_times():
    table, fields = pd.DataFrame({"t": [1704067200000]}), {"column": "t", "action": "read"}
    as_seconds = step("dates and texts", order="seconds", **fields)
    if pd.__version__.startswith("2."):  # it has no such year
        with pytest.raises(FieldError, match='"t" contains "1704067200000"'):
            as_seconds.apply(table)
    result, warnings = step("dates and texts", order="milliseconds", **fields).apply(table)
    assert (result["t"][0], warnings) == (pd.Timestamp("2024-01-01"), [])


def test_pivot_orders_a_repeated_hour_by_time():
    table = times("2024-10-27 01:30", count=6, every="30min")
    names = step("pivot table", column="t").apply(table)[0].columns
    assert list(map(pd.Timestamp, names)) == table["t"].tolist()


@pytest.mark.parametrize(
    "node",
    [
        step("sort rows", by=[{"column": "dock"}]),
        step("group rows", summaries=[{"function": "max", "column": "dock"}]),
    ],
)
def test_codes_are_ordered_without_a_warning(node):
    table = pd.DataFrame({"dock": ["9", "10", "A", "B", "C"]}, dtype="string")
    assert not warnings_of_both(node, table)
    assert not warnings_of_both(formula('dock > "A"'), table)


def test_group_rows_warns_if_it_does_nothing():
    assert "passes the table on" in warnings_of_both(step("group rows"), times("2024-01-01"))[0]


@pytest.mark.parametrize("rule", [{"action": "fill", "value": "0"}, {"action": "down"}])
def test_filling_can_keep_words(rule):
    table = pd.DataFrame({"stop": ["10", "20", "HUB"]})
    assert "overwrites the words" in step("clean table", rules=[rule]).apply(table)[1][-1]
    result, warnings = step("clean table", rules=[{**rule, "keepWords": True}]).apply(table)
    assert (result["stop"].tolist(), warnings) == (["10", "20", "HUB"], [])


def test_warnings_about_several_files_spell_the_column_as_they_do(read):
    assert 'Column "Tariff"' in read("id,Tariff\n1,2\n", "id,Tariff\n1,day\n").warnings[0]


def test_a_lazy_frame_is_a_table():
    assert formula("a + 1").apply(pl.LazyFrame({"a": [1]}))[0]["result"].tolist() == [2]


@pytest.mark.parametrize(("keeps", "values"), [(True, [1, 9]), (False, [9])])
def test_other_partitions_are_kept_or_named(tmp_path, keeps, values):
    style = Style(partition_by=("day",), keeps_partitions=keeps)
    for rows in ({"day": [1, 2], "v": [1, 2]}, {"day": [2], "v": [9]}):
        table = pd.DataFrame(rows)
        warnings = write_partitions([table], str(tmp_path), style, LocalPublishing(), Options())
    assert read_table(str(tmp_path), Options()).frame["v"].tolist() == values
    assert ['removed: "day=1"' in text for text in warnings] == [True] * (not keeps)


def test_only_warnings_about_the_same_thing_are_summarized() -> None:
    rows = [f'Row {row} has "n/a".' for row in (3, 8, 8, 1200)]
    years = [f'Column "{year}" is empty.' for year in (2022, 2023, 2024)]
    assert summarize([*rows, *years]) == ['Row 3 has "n/a". (2 more like this.)', *years]


def test_files_with_the_same_flaw_share_a_line(tmp_path: Path) -> None:
    for month, gaps in enumerate((2, 3, 8), 1):
        (tmp_path / f"{month}.csv").write_text("n,price\n" + "1,#REF!\n" * gaps + "1,2\n" * 20)
    (warning,) = read_table(str(tmp_path / "*.csv"), Options()).warnings
    assert warning.startswith("1.csv: 2 cells")
    assert warning.endswith('Likewise in "2.csv", "3.csv".')
