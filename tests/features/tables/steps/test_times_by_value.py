"""Dates, times and durations have their value in every spelling and in both executors."""

import datetime
from pathlib import Path

import openpyxl
import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet
from table_outcomes import outcome, source

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.publishing import LocalPublishing

pytestmark = [
    pytest.mark.integration,
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.exhaustive,
]


@pytest.mark.parametrize("test", ["between", "not between"])
def test_between_includes_the_whole_last_day_only_for_days(is_streamed, test):
    def result(at, **fields):
        Path("t.csv").write_text("id,at,due\n" + f"1,{at},2024-01-31\n" * 9)
        table = Flow().read_table("t.csv", **fields)
        rows, log = outcome(table.filter_rows(f"at {test} '2024-01-01' and due"))
        assert "memory" not in log
        return bool(len(rows)) == (test == "between")

    assert not result("2024-01-31 15:00")
    assert result("2024-01-31 15:00", types={"due": "day"})
    assert not result("2024-02-01 15:00")


@pytest.mark.parametrize("step", [1, -1])
def test_timestamps_with_and_without_a_zone_keep_their_clock_times(step):
    texts = ["2024-01-01 10:00:00+02:00", None, "2024-01-01 23:00:00"][::step]
    cells = pd.Series([x and datetime.datetime.fromisoformat(x) for x in texts], dtype=object)
    result, log = outcome(Flow().notebook_variable(pd.DataFrame({"at": cells})))
    assert result["at"].to_pylist() == texts
    assert 'Column "at" was written as text' in log


@pytest.mark.long
@pytest.mark.parametrize(
    "times",
    [
        ["2024-06-01T18:00:00+09:00", "2024-06-01T10:00:00-07:00"],
        ["2024-06-01T02:30:00Z", "2024-06-01T02:30:00.500Z"],
        ["2024-10-27T02:30:00+02:00", "2024-10-27T02:10:00+01:00"],
        ["2024-06-01T02:30:00", "2024-06-01 03:00:00"],
        ["2024-06-01 02:30:00+01", "2024-06-01 03:00:00+01"],
    ],
)
def test_timestamps_as_text_are_ordered_by_their_moments(times, is_streamed):
    parquet.write_table(pa.table({"at": times[::-1]}), "in.parquet")
    assert outcome(Flow().read_table("in.parquet").sort_rows("at"))[0]["at"].to_pylist() == times
    latest, _ = outcome(Flow().read_table("in.parquet").group_rows(at=col("at").max()))
    assert latest["at"].to_pylist() == times[1:]


@pytest.mark.parametrize(
    "condition",
    [
        "at between '2024-01-01' and '2024-01-31'",
        "at = '2024-01-31'",
        "at < '2024-01-31 18:00:00'",
        "at <= '2024-01-31T17:00:00+02:00'",
    ],
)
def test_timestamps_as_text_are_compared_by_value(condition, is_streamed):
    times = ["2024-01-31T15:00:00Z", "2024-02-01T01:00:00Z"]
    parquet.write_table(pa.table({"at": times}), "in.parquet")
    result, _ = outcome(Flow().read_table("in.parquet").filter_rows(condition))
    assert result["at"].to_pylist() == times[:1]


def test_nanoseconds_beside_a_far_date_stay_text():
    cells = ["2024-01-01 10:00:00.123456789", "9999-12-31 00:00:00"]
    Path("in.csv").write_text("id,t\n1,{}\n2,{}\n".format(*cells))
    result, log = outcome(Flow().read_table("in.csv"))
    assert result["t"].to_pylist() == cells
    assert '"t" was read as text' in log


@pytest.mark.long
@pytest.mark.parametrize("test", ["d <= '2024-01-31'", "d in ('2024-01-31')", "iso < d"])
@pytest.mark.parametrize(
    ("cells", "warns"),
    [
        (["01/02/2024", "03/01/2024"], True),
        (["01/02/2024", "13/01/2024"], False),
        (["TBA", "TBA", "2024-01-31"], False),
    ],
)
def test_dates_without_a_clear_day_warn_when_compared(is_streamed, cells, warns, test):
    _, log = outcome(source(d=cells, iso=["2024-01-01"] * len(cells)).add_column("x", test))
    assert log.count('"d" is ordered as text') == warns


@pytest.mark.parametrize("item", ["2024-01-31", "2024-01-31T10:00:00"])
@pytest.mark.parametrize("day", ["{}.01.2024 10:00", "2024-01-{} 10:00"])
def test_in_finds_the_text_dates_that_are_equal(is_streamed, day, item):
    node = source(d=[day.format(31), day.format(30), "TBA", None])
    table, _ = outcome(node.add_column("x", f"d in ('{item}', 'TBA')"))
    assert table["x"].to_pylist() == [True, False, True, False]


def test_an_append_sees_the_date_format_beside_a_word():
    Path("old.csv").write_text("n,d\n1,20.03.2024\n2,TBA\n")
    node = source(n=[3], d=[datetime.date(2024, 3, 21)]).write_table("old.csv", append=True)
    assert "another date format" in outcome(node)[1]


def test_a_csv_append_warns_of_times_with_and_without_a_zone():
    Path("a.csv").write_text("at\n2024-01-01 10:00\n")
    new = pd.DataFrame({"at": [pd.Timestamp("2024-02-03 10:30Z")]})
    warnings = write(new, "a.csv", Style(appends=True), LocalPublishing(), Options())
    assert "with and without a time zone" in "".join(warnings)


@pytest.mark.parametrize("formula", ["date(t)", "date(trim(t))"])
@pytest.mark.parametrize("time", ["00:00:00", "10:00:00"])
def test_date_drops_a_time_in_text(is_streamed, formula, time):
    node = source(t=["2024-01-30 00:00:00"] * 50 + [f"2024-01-31 {time}"]).add_column("d", formula)
    assert str(outcome(node)[0]["d"][-1]).removesuffix(" 00:00:00") == "2024-01-31"


@pytest.mark.parametrize("formula", ["today() - due > 30", "at - due > at", "(at - due) * 24 > 1"])
def test_an_empty_column_is_subtracted_as_dates_or_days(is_streamed, formula):
    Path("a.csv").write_text("at,due\n2024-01-31,\n")
    assert outcome(Flow().read_table("a.csv").add_column("x", formula))[0]["x"].to_pylist() == [
        False
    ]


@pytest.mark.parametrize(
    ("order", "number", "time"),
    [
        ("seconds", 1743465600, "00:00"),
        ("seconds", 1743465600.123, "00:00:00.123"),
        ("milliseconds", 1743465600000.1, "00:00:00.0001"),
        ("excel", 45748.3333333333, "08:00"),
    ],
)
def test_times_from_numbers_have_no_binary_noise(is_streamed, order, number, time):
    table, _ = outcome(source(t=[number, None]).dates_and_text("t", action="read", order=order))
    assert table["t"].to_pylist() == [pd.Timestamp(f"2025-04-01 {time}"), None]


@pytest.mark.parametrize("others", [[], ["OFF"] * 5])
@pytest.mark.parametrize(
    "times", [["08:00:00", "13:30:00"], ["8:00", "+13:30"], ["8:00 AM", "1:30 pm"]]
)
@pytest.mark.parametrize("condition", ['w > "8:00"', 'w = "13:30"', 'w in ("13:30", "x")', "w > v"])
def test_times_are_compared_by_value(is_streamed, times, others, condition):
    cells = [*times, *others, None]
    table, _ = outcome(source(w=cells, v=["9:00"] * len(cells)).filter_rows(condition))
    assert table["w"].to_pylist() == times[1:]


def test_times_with_seconds_or_halves_of_the_day_are_subtracted():
    rows = source(a=["08:00:00", "00:00:00"], b=["12:30 PM", "12:15 AM"])
    assert outcome(rows.add_column("h", "hours(b - a)"))[0]["h"].to_pylist() == [4.5, 0.25]


@pytest.mark.parametrize(
    "formula", ['d >= "2024-01-05 00:00"', "d >= t", 'left(t, 10) > "2024-01-01"']
)
def test_dates_in_text_are_taken_by_value(is_streamed, formula):
    rows = source(d=["2024-01-05"], t=["2024-01-05T00:00:00"])
    assert outcome(rows.add_column("x", formula))[0]["x"].to_pylist() == [True]


@pytest.mark.long
@pytest.mark.parametrize(
    ("condition", "expected"),
    [
        (col("w") == "1:10", ["1:10"]),
        (col("w") != "1:10", ["01:10", "1:10:00", "1:20", None]),
        (col("w").is_in(["1:10", "1:20"]), ["1:10", "1:20"]),
        ("trim(w) = '01:10'", ["01:10"]),
        ([{"column": "w", "test": "==", "value": "1:10"}], ["1:10"]),
        ([{"column": "w", "test": "in", "values": ["1:10:00"]}], ["1:10:00"]),
    ],
)
def test_equality_keeps_distinct_strings_apart(is_streamed, condition, expected):
    rows = source(w=["1:10", "01:10", "1:10:00", "1:20", None])
    is_form = isinstance(condition, list)
    node = rows.filter_rows(rules=condition) if is_form else rows.filter_rows(condition)
    assert outcome(node)[0]["w"].to_pylist() == expected


@pytest.mark.long
@pytest.mark.parametrize(("other", "count"), [("1:100", 0), ("1:2", 0), ("1:20", 1), ("closed", 1)])
def test_another_spelling_matches_only_in_a_column_of_times(is_streamed, other, count):
    rows = source(w=["01:10", other])
    assert len(outcome(rows.filter_rows("w = '1:10'"))[0]) == count


def test_equality_keeps_strings_apart_that_are_in_different_batches(is_streamed):
    rows = source(w=["1:10", *["1:20"] * 300_000, "01:10"])
    assert outcome(rows.filter_rows("w = '1:10'"))[0]["w"].to_pylist() == ["1:10"]


@pytest.mark.parametrize(
    ("name", "last", "warns"),
    [("length (mm:ss)", "5:10", False), ("t", "1:02:10", True), ("worked (hh:mm)", "5:10", False)],
)
def test_only_the_values_make_minutes_and_seconds_ambiguous(name, last, warns):
    Path("in.csv").write_text(f"id,{name}\n1,4:30\n2,{last}\n")
    typed = Flow().read_table("in.csv", types={name: "duration"})
    for node in (typed, Flow().read_table("in.csv").add_column("r", f"hours(`{name}`)")):
        assert ("count as hours and minutes" in outcome(node)[1]) == warns


@pytest.mark.parametrize("fraction", [0.0, 0.25])
def test_epoch_times_do_not_depend_on_other_rows(fraction):
    step = DatesAndTexts(column="t", action="read", order="seconds")
    times = step.apply(pd.DataFrame({"t": [253402214400, -1 - fraction, None]}))[0]["t"]
    assert times.dtype == "datetime64[us]"
    assert times[0] == pd.Timestamp("9999-12-31")
    assert times[1].timestamp() == -1 - fraction


@pytest.mark.long
@pytest.mark.parametrize("text", ["2024-01-31 {}:00:00", "31.01.2024 {}:00", "2024-01-31T{}:00Z"])
def test_the_end_of_a_day_is_the_next_midnight(is_streamed, text):
    cells = [text.format(hour) for hour in (23, 24)]
    Path("in.csv").write_text("n,at\n" + "".join(f"1,{cell}\n" for cell in cells))
    for node in (Flow().read_table("in.csv"), source(at=cells).dates_and_text("at", action="read")):
        first, last = outcome(node)[0]["at"].to_pylist()
        assert (last - first, last.day) == (datetime.timedelta(hours=1), 1)


def test_times_in_a_sheet_may_end_at_24_and_name_columns():
    book = openpyxl.Workbook()
    for row in (["at", 0.5, 1], [0.75, 1.5, 2.5], [1, 3.5, 4.5]):
        book.active.append(row)
    for cell in ("B1", "C1", "A2", "A3"):
        book.active[cell].number_format = "hh:mm"
    book.save("in.xlsx")
    assert read_table("in.xlsx", Options()).frame.to_dict("list") == {
        "at": ["18:00:00", "24:00:00"],
        "12:00:00": [1.5, 3.5],
        "24:00:00": [2.5, 4.5],
    }


@pytest.mark.long
@pytest.mark.parametrize("other", ["09:30:00", "9:30 AM"])
def test_two_spellings_of_a_time_are_reported(is_streamed, other):
    def joined(**options):
        table = source(k=["9:30", "10:00"])
        rates = table.flow.notebook_variable(pd.DataFrame({"k": [other, "10:00"], "n": [1, 2]}))
        return outcome(table.join_tables(rates, on="k", **options))

    assert "did not match only because of number format" in joined()[1]
    assert joined(ignore_type=True)[0]["n"].to_pylist() == [1, 2]
    assert joined(how="asof")[0]["n"].to_pylist() == [1, 2]


@pytest.mark.long
@pytest.mark.parametrize("late", ["6pm", "6:00\u202fPM", "6:00\xa0p.m."])
def test_times_have_their_value_in_all_usual_spellings(is_streamed, late):
    slots = ["7am", "10:15 a.m.", late]
    assert outcome(source(s=slots[::-1]).sort_rows("s"))[0]["s"].to_pylist() == slots
    for bound in ("17:00", "5 PM"):
        table = source(s=[*slots, "9:00-10:00", "18:00-19:00"]).filter_rows(f"s >= '{bound}'")
        assert outcome(table)[0]["s"].to_pylist() == [late, "18:00-19:00"]


@pytest.mark.parametrize("key", ["9:30", datetime.timedelta(hours=9.5)])
def test_a_time_key_joins_text_and_durations(is_streamed, key):
    table = source(k=[datetime.time(9, 30), datetime.time(10)])
    rates = table.flow.notebook_variable(pd.DataFrame({"k": [key], "n": [1]}))
    assert outcome(table.join_tables(rates, on="k"))[0]["n"].to_pylist() == [1, None]


@pytest.mark.long
@pytest.mark.parametrize(
    ("formula", "expected"),
    [
        ("round((at - due) * 1440)", 2130),
        ("hours(start)", 9.5),
        ("due + start", pd.Timestamp("2024-03-30 09:30")),
        ("start > '9:00'", True),
        ("coalesce(lag, '1h')", pd.Timedelta(1001)),
        ("if(n < 0, '1h', lag)", pd.Timedelta(1001)),
        ("lag > '1us'", True),
    ],
)
def test_times_of_different_types_and_units_are_streamed(is_streamed, formula, expected):
    table = source(
        at=[pd.Timestamp("2024-03-31 11:30")],
        due=[datetime.date(2024, 3, 30)],
        start=[datetime.time(9, 30)],
        lag=pa.array([1001], "duration[ns]"),
        n=[1],
    )
    result, log = outcome(table.add_column("x", formula).sort_rows("start"))
    assert (result["x"].to_pylist(), log) == ([expected], "")


@pytest.mark.parametrize("term", ["n", "duration(n)", "n * duration('1min')"])
def test_a_column_that_is_added_to_a_time_as_days_is_reported(is_streamed, term):
    _, log = outcome(source(t=[datetime.time(9)], n=[45]).add_column("x", f"t + {term}"))
    assert ("duration in days" in log) == (term == "n")


def test_times_of_day_have_an_average(is_streamed):
    table = source(t=[datetime.time(9), None, datetime.time(10)])
    result, _ = outcome(table.group_rows(x=col("t").mean()))
    assert result["x"].to_pylist() == [datetime.timedelta(hours=9.5)]


@pytest.mark.parametrize("other", ["duration('9:30')", "planned"])
def test_a_time_of_day_is_filled_with_a_calculated_or_typed_one(is_streamed, other):
    table = source(t=[datetime.time(8), None], planned=["9:30"] * 2)
    table = table.add_column("x", f"coalesce(t, {other})").add_column("h", "hour(x)")
    result, _ = outcome(table.dates_and_text("x", action="write", format="%H:%M"))
    assert result.select(["x", "h"]).to_pydict() == {"x": ["08:00", "09:30"], "h": [8, 9]}


def test_the_hour_of_a_long_duration_wraps_around(is_streamed):
    table = source(t=[datetime.timedelta(hours=25)]).add_column("h", "hour(t)")
    assert outcome(table)[0]["h"].to_pylist() == [1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("function", "text", "expected"),
    [
        ("date", "30.03.2024", pd.Timestamp("2024-03-30")),
        ("date", "2024-03-30 2:15 PM", pd.Timestamp("2024-03-30 14:15")),
        ("date", "3/30/2024 12:05am", pd.Timestamp("2024-03-30 00:05")),
        ("number", "1.234,50 €", 1234.5),
        ("duration", "1:30", pd.Timedelta("90min")),
    ],
)
@pytest.mark.parametrize("operand", ["s", "trim(s)"])
def test_calculated_text_is_parsed_like_a_column(is_streamed, function, text, expected, operand):
    result, log = outcome(source(s=[text, "tbc", None]).add_column("x", f"{function}({operand})"))
    assert result["x"].to_pylist() == [expected, None, None]
    assert '"tbc" in row 2' in log


def test_text_that_a_condition_leaves_out_is_not_reported():
    table = source(s=["5 kg", "tbc"]).add_column("x", "if(s = 'tbc', 0, number(left(s, 1)))")
    assert outcome(table)[1] == ""


@pytest.mark.long
@pytest.mark.parametrize(
    "times", [["8:30 AM", "2:15 PM"], ["12:30 PM", "01:00 PM"], ["9:00", "24:00"]]
)
def test_timestamps_as_text_are_sorted_by_value_beside_an_empty_cell(is_streamed, times):
    cells = [*(f"2024-03-30 {time}" for time in times), None]
    assert outcome(source(t=cells[::-1]).sort_rows("t"))[0]["t"].to_pylist() == cells
    parsed, _ = outcome(source(t=cells).dates_and_text("t", action="read"))
    assert parsed["t"][0].as_py() < parsed["t"][1].as_py()


@pytest.mark.parametrize(
    ("format", "cells", "expected"),
    [
        ("%Y%m%d", ["20240131", "202411"], None),
        ("%m%d%Y", ["01312024", "1122024"], pd.Timestamp("2024-01-12")),
        ("%d.%m.%Y %H%M", ["1.2.2024 1030", "1.2.2024 130"], pd.Timestamp("2024-02-01 01:30")),
    ],
)
def test_a_short_date_without_separators_is_not_misread(is_streamed, format, cells, expected):
    table = source(t=cells).dates_and_text("t", action="read", order="format", format=format)
    result, log = outcome(table)
    assert result["t"][1].as_py() == expected
    assert (cells[1] in log) == (expected is None)


def test_python_dates_beside_zoned_times_give_no_warning():
    times = pd.Series(pd.to_datetime(["2024-02-03 12:00"])).dt.tz_localize("Europe/Berlin")
    step = AddColumn(column="days", mode="expression", expression="at - day")
    table, warnings = step.apply(pd.DataFrame({"at": times, "day": times.dt.date}))
    assert table["days"].tolist() == [0.5]
    assert not warnings
