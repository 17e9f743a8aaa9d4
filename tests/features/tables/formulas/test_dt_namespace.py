"""The functions of `dt`, and those of `str` that parse dates, give the results of polars."""

import datetime
import random
from pathlib import Path

import polars as pl
import pytest
from polars_oracle import assert_as_polars, random_table
from table_calls import calculated
from table_outcomes import outcome

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import ExpressionError

ALL_CODES = "%Y %C %y %G %g %q %m %V %U %W %j %d %e %u %w %a %A %b %B %h %D %F %v %-d %_m %0e %% é"
TIME_CODES = "%H %k %I %l %M %S %p %P %R %T %r %c %s %f %.f %.3f %6f %-H"


def moments(seed):
    """Return a table with random times from 1910 to 2036."""
    rng = random.Random(seed)
    start = datetime.datetime.fromisoformat("1910-01-01")
    times = [
        start + datetime.timedelta(seconds=rng.randrange(4 * 10**9), milliseconds=rng.randrange(3))
        for _ in range(60)
    ]
    table = random_table(seed, 80, time=[*times, None], by=["1mo", "-2w", "36h", None])
    return table.with_columns(
        date=pl.col("time").dt.date(),
        local=pl.col("time").dt.convert_time_zone("America/New_York"),
        span=pl.col("time") - pl.col("at"),
    )


def test_a_date_gives_its_month_its_weekday_and_the_days_since():
    assert_as_polars(
        lambda col: col("day").dt.strftime("%-d %B %Y"),
        lambda col: col("at").dt.truncate("1mo"),
        lambda col: col("day").dt.weekday(),
        lambda col: (col("day") - col("at").dt.date()).dt.total_days(),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", ["time", "date", "local"])
def test_the_calendar(name):
    parts = "year iso_year quarter month week day weekday ordinal_day days_in_month is_leap_year"
    methods = [*parts.split(), "date", "month_start", "month_end", "to_string", "timestamp"]
    periods = ["1d", "3d", "1w", "2w", "5mo", "1q", "3y", "1h"]
    intervals = ["1mo", "-1y2w3d", "-25h"]
    assert_as_polars(
        *(lambda col, x=x: getattr(col(name).dt, x)() for x in methods),
        *(lambda col, x=x: col(name).dt.truncate(x) for x in periods),
        *(lambda col, x=x: col(name).dt.offset_by(x) for x in intervals),
        lambda col: col(name).dt.offset_by(col("by")),
        lambda col: col(name).dt.strftime(ALL_CODES),
        lambda col: col(name).dt.epoch("s"),
        table=moments(1),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", ["at", "local"])
def test_the_clock(name):
    methods = ["hour", "minute", "second", "millisecond", "microsecond", "nanosecond", "time"]
    assert_as_polars(
        *(lambda col, x=x: getattr(col(name).dt, x)() for x in methods),
        lambda col: col(name).dt.strftime(TIME_CODES),
        lambda col: col(name).dt.to_string("iso:strict"),
        lambda col: col(name).dt.time().dt.to_string(),
        lambda col: col(name).dt.time().dt.hour(),
        lambda col: col(name).dt.truncate("15m"),
        lambda col: col(name).dt.truncate("6h"),
        lambda col: col(name).dt.convert_time_zone("Asia/Kolkata").dt.strftime("%+ %z %Z"),
        lambda col: col(name).dt.replace_time_zone(None),
        lambda col: col(name).dt.replace_time_zone("Asia/Tokyo"),
        table=moments(2),
    )


@pytest.mark.exhaustive
def test_totals_of_durations_and_of_differences():
    units = ["days", "hours", "minutes", "seconds", "milliseconds", "microseconds", "nanoseconds"]
    assert_as_polars(
        *(lambda col, x=x: getattr(col("span").dt, f"total_{x}")() for x in units),
        *(
            lambda col, x=x: getattr((col("time") - col("at")).dt, f"total_{x}")()
            for x in units[:4]
        ),
        lambda col: (col("date") - col("day")).dt.total_days() // 7,
        lambda col: (col("time") - col("at")).dt.total_hours(fractional=True),
        table=moments(3),
    )


@pytest.mark.exhaustive
def test_times_that_the_clocks_repeat_or_skip():
    assert_as_polars(
        *(
            lambda col, x=x: col("at").dt.replace_time_zone(
                "Europe/London", ambiguous=x, non_existent="null"
            )
            for x in ("earliest", "latest", "null")
        ),
        table=random_table().vstack(random_table().with_columns(pl.col("at").dt.offset_by("1h"))),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "format", ["%d/%m/%Y %H:%M", "%-d %B %Y, %I:%M %p", "%F %T%.f", "%a %e-%b-%y %R", "%Y%m%d%H%M"]
)
def test_text_is_parsed_in_a_format(format):
    table = moments(4).filter(
        pl.col("time").is_null() | pl.col("time").dt.year().is_between(1970, 2069)
    )
    table = table.with_columns(text=pl.col("time").dt.strftime(format))
    table = table.with_columns(mixed=pl.coalesce("word", "text"))
    assert_as_polars(
        lambda col: col("text").str.to_datetime(format),
        lambda col: col("text").str.to_date(format),
        lambda col: col("text").str.to_datetime(format, time_zone="Asia/Tokyo"),
        lambda col: col("mixed").str.strptime(pl.Datetime, format, strict=False),
        lambda col: col("text").str.strptime(pl.Date, format),
        table=table,
    )


@pytest.mark.exhaustive
def test_text_is_parsed_without_a_format_with_offsets_and_as_times():
    table = random_table(
        iso=["2024-01-31", "2024-2-5", "2024-02-30", "now", "", None],
        dmy=["01/02/2024", "13/02/2024", None],
        short=["01/02/69", "1/2/70", None],
        month=["January 2024", "May 1999", None],
        stamp=["2024-01-31 23:30:00+02:00", "2024-07-01 00:15:00-0500", None],
        clock=["08:05:03", "23:59:59.5", None],
        half=["7:05 PM", "12:00 AM", None],
    ).sort(pl.col("iso") != "2024-01-31", nulls_last=True)
    assert_as_polars(
        lambda col: col("iso").str.to_date(strict=False),
        lambda col: col("dmy").str.to_date(),
        lambda col: col("dmy").str.to_datetime(),
        lambda col: col("short").str.to_date("%d/%m/%y"),
        lambda col: col("month").str.to_date("%B %Y"),
        lambda col: col("stamp").str.to_datetime("%Y-%m-%d %H:%M:%S%z"),
        lambda col: col("stamp").str.to_date("%Y-%m-%d %H:%M:%S%z"),
        lambda col: col("clock").str.to_time("%H:%M:%S%.f"),
        lambda col: col("half").str.strptime(pl.Time, "%I:%M %p"),
        table=table,
    )


@pytest.mark.exhaustive
@pytest.mark.usefixtures("in_empty_folder")
def test_what_the_reader_has_converted_is_parsed_again():
    Path("a.csv").write_text("sold,packed\n31/01/2024,20240131\n01/02/2024,20240201\n")
    table = Flow().read_table("a.csv").add_column(sold=col("sold").str.to_date("%d/%m/%Y"))
    result, _ = outcome(table.add_column(packed=col("packed").str.to_date("%Y%m%d")))
    days = [datetime.date(2024, 1, 31), datetime.date(2024, 2, 1)]
    assert result.to_pydict() == {"sold": days, "packed": days}


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("formula", "message"),
    [
        ('str.to_date(text, "%d/%m/%Y")', 'does not fit "01/13/2024" in row 1.*strict'),
        ("str.to_date(text)", 'A format is needed for "01/13/2024" in row 1'),
        ('str.to_date(text, "%Q")', "%Q cannot be used for parsing"),
        ('str.strptime(text, "integer")', 'Use "day"'),
        ('dt.strftime(at, "%Q")', "Unknown format code %Q"),
        ('dt.strftime(at, "%z")', "needs times with a time zone"),
        ('dt.truncate(at, "month")', 'Invalid interval "month".*"1mo"'),
        ('dt.truncate(at, "1mo2d")', "do not mix"),
        ("dt.offset_by(at, 3)", "The interval is not text"),
        ('dt.convert_time_zone(at, "Paris")', "Unknown time zone"),
        ('dt.replace_time_zone(at, "Europe/Paris")', 'repeat "2024-10-27 02:30:00" in row 1'),
    ],
)
def test_an_error_says_what_to_do(formula, message):
    with pytest.raises(ExpressionError, match=message):
        calculated(
            formula, text=["01/13/2024"], at=[datetime.datetime.fromisoformat("2024-10-27 02:30")]
        )


@pytest.mark.exhaustive
def test_round_is_as_in_polars():
    start = datetime.datetime.fromisoformat("2023-01-01")
    moments = [start + datetime.timedelta(hours=36 * at) for at in range(300)]
    assert_as_polars(
        *(
            lambda col, name=name, every=every: col(name).dt.round(every)
            for name in ("at", "day", "moment")
            for every in ("15m", "1d", "1w", "1mo", "1q", "1y")
        ),
        lambda col: col("at").dt.convert_time_zone("Europe/Paris").dt.round("1d"),
        table=random_table(rows=300, moment=moments),
    )
