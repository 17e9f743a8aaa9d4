"""In doubt the reader keeps the data and warns; reading and writing a file loses nothing."""

from __future__ import annotations

import csv
import datetime
import io
import random
from pathlib import Path
from typing import Any

import openpyxl
import pandas as pd
import pyarrow as pa
import pytest
from pandas.testing import assert_frame_equal
from pyarrow import parquet

from vgd_kernel.features.tables.nodes._formats.options import Options, Reading
from vgd_kernel.features.tables.nodes._formats.reader import read_table
from vgd_kernel.features.tables.nodes._formats.writing import Style, write
from vgd_kernel.features.tables.nodes._page.tiles import tiles_of
from vgd_kernel.features.tables.publishing import LocalPublishing

pytestmark = pytest.mark.exhaustive


def read(text: str, **options: Any) -> Reading:
    return read_table(text.encode(), Options(**options))


def through(frame: pd.DataFrame, path: Path) -> pd.DataFrame:
    write(frame, str(path), Style(), LocalPublishing(), Options())
    return read_table(str(path), Options()).frame


@pytest.mark.parametrize(
    ("last", "is_kept", "warning"),
    [
        ("#1003,,", True, ""),
        ("Maria de la Cruz,,", True, ""),
        ("(unknown),,", True, ""),
        ("Source Ltd,,", True, ""),
        ("# 8 screws,UK,666", True, ""),
        ("Total Tools,,200", True, ""),
        ("\nTotal Tools,UK,200", True, ""),
        ("Total,,200", True, "may be a total"),
        ("All figures are given in thousands,,", True, "may be a note"),
        ("Total Tools,,620", False, "skipped as a total"),
        ("Source: our books,,", False, "Skipped below"),
        ("Total,,620\nAverage,,310", False, "Skipped below"),
        ("Total,,620", False, ""),
        ("Total,,620\nin thousands,,", False, ""),
        ("\nin thousands,,", False, ""),
        ("\nPrinted by: Ann,,", False, ""),
        ("Total,,620\n\nConfidential,,", False, ""),
        (",,\nCork,,", False, "Skipped below"),
        (",,\nMaria de la Cruz,,", False, "Skipped below"),
        (",,\nAcme,,", True, ""),
        (",,\n,,5", True, ""),
    ],
)
def test_a_last_row_goes_quietly_only_when_certain(last: str, is_kept: bool, warning: str) -> None:
    reading = read(f"company,country,revenue\nAcme,UK,380\nBolt,UK,240\n{last}\n")
    assert len(reading.frame) == 2 + is_kept
    assert [warning in text for text in reading.warnings] == [True] * bool(warning)


@pytest.mark.parametrize("before", [2, 40_000])
@pytest.mark.parametrize("after", [1, 98, 99, 100])
def test_codes_below_an_empty_row_are_data(before: int, after: int) -> None:
    rows = [*(f"S{n},{n}" for n in range(before)), ",", *(f"N{n}," for n in range(after))]
    reading = read("\n".join(["shop,units", *rows, ""]))
    assert len(reading.frame) == before + after
    assert ["Skipped as empty" in text for text in reading.notes] == [True]


def test_the_type_day_gives_each_row_its_local_day() -> None:
    times = ["2024-01-01T00:30:00+01:00", "2024-01-01T09:00:00Z", "2024-01-01T23:30:00-05:00"]
    reading = read("\n".join(["at", *times]), types={"at": "day"})
    assert reading.frame["at"].tolist() == [datetime.date(2024, 1, 1)] * 3
    assert ["has times of day" in text for text in reading.warnings] == [True]


@pytest.mark.parametrize(
    ("text", "first", "warning"),
    [
        ("name,score,\nAnn,absent,ill\nBob,50,\nCy,60,\nDi,70,", {"name": "Ann"}, "not a number"),
        ("03.11.2025;Rent;-850,00\n04.11.2025;Fuel;-4,20", {"column 3": -850}, "looks like data"),
        ("Gauges\nA  1.5  3\nB  2.5  4", {"column 2": 1.5}, "looks like data"),
        ("model,36,38,40\nA,5,2,1\nB,0,3,4", {"38": 2}, "may be data"),
        ("# of items,price\n1,2\n3,4", {"# of items": 1}, ""),
        ("Scan,Monday, 9:00\nx,y\n1,2\n3,4", {"x": 1}, "Skipped above"),
        ("A,,\nB,1,2\nB,3,4\nB,5,6", {"column 1": "B"}, "Skipped above"),
        ('"a","b"\n"r",1,2\n"s",3,4', {"column 1": "r", "a": 1}, "row names"),
        ("id,b\n1,2,x\n2,4,y", {"id": 1, "column 3": "x"}, "extra cells were kept"),
        ('a,b\n"Big" Joe,1\nAnn,2', {"b": 1}, "misplaced quote"),
        ("x,n\n24/01/15,1\n24/02/28,3", {"x": "24/01/15"}, "date order"),
        ("x,n\n24.01.15,1\n24.02.28,3", {"x": "24.01.15"}, "date order"),
        ("x,n\n24/01/15,1\n24/01/15,3", {"x": pd.Timestamp("2015-01-24")}, "date order"),
        ("x;n\n11.2024;1\n10.2020;3", {"x": "11.2024"}, "could be a month"),
        ("x,n\n+48 601 000 000,1", {"x": "+48 601 000 000"}, ""),
        ("x,n\n038.10,1\n038.1,2", {"x": "038.10"}, ""),
        ("version,n\n1.10,1\n1.1,2", {"version": "1.10"}, ""),
        ("x,n\n1234567890123456789,1\n1.5,2", {"x": "1234567890123456789"}, "more digits"),
        ("x,n\n12.3%,1", {"x": 0.123}, ""),
    ],
)
def test_the_first_row_is_read_right(text: str, first: dict[str, Any], warning: str) -> None:
    reading = read(text)
    assert reading.frame.iloc[0][list(first)].to_dict() == first
    assert [warning in text for text in reading.warnings] == [True] * bool(warning)


def test_an_empty_field_of_a_file_without_a_header_is_a_column() -> None:
    assert read("1;Rent;-850,00;;X\n2;Fuel;-4,20;;X\n").frame.shape == (2, 5)


def test_a_negative_duration_is_read_back(tmp_path: Path) -> None:
    frame = read("x,n\n-1:15:00,1\n30:00:00,2").frame
    for suffix in ("csv", "json", "sqlite"):
        assert_frame_equal(through(frame, tmp_path / f"t.{suffix}"), frame)


def test_only_an_uncertain_encoding_is_a_warning() -> None:
    assert read_table("a,b\nKöln,5 €".encode("cp1252"), Options()).warnings == []
    unclear = "a,b\nPoznań,1".encode("cp1250")
    assert "is a guess" in read_table(unclear, Options()).warnings[0]
    assert read_table(unclear, Options(encoding="cp1250")).warnings == []


CELLS = [
    lambda rng: str(rng.randrange(-(2**63), 2**63) >> rng.randrange(64)),
    lambda rng: repr(rng.uniform(-1, 1) * 10 ** rng.randrange(-20, 12)),
    lambda rng: rng.choice(["26.099999999999998", "0.30000000000000004", "19.99"]),
    lambda rng: f"0{rng.randrange(99)}.{rng.randrange(99)}0",
    lambda rng: f"{rng.randrange(20_000):05}",
    lambda rng: f"2024-{rng.randrange(1, 13):02}-{rng.randrange(1, 29):02}",
    lambda rng: f"{rng.randrange(25, 200)}:{rng.randrange(60):02}:00",
    lambda rng: rng.choice(["True", "False"]),
    lambda rng: rng.choice(["Köln", 'a "b", c', "two\nlines", "NA", "'=1+1"]),
]
STRANGERS = ["", "", "", "C700103", "14a", "<0.1", "Pending", "2024-02-30"]


@pytest.mark.parametrize("seed", range(18))
def test_a_file_comes_back_cell_for_cell_through_every_format(seed: int, tmp_path: Path) -> None:
    rng = random.Random(seed)
    labels = ["#1003", "Maria de la Cruz", "Total Tools", "# 8 screws", "Ann"]
    rows = [[rng.choice(labels), *(cell(rng) for cell in CELLS)] for _ in range(30)]
    for _ in range(4):
        rng.choice(rows)[rng.randrange(1, len(CELLS))] = rng.choice(STRANGERS)
    rows = [list("abcdefghij"), *rows, [rng.choice(labels), *[""] * len(CELLS)]]
    csv.writer(text := io.StringIO()).writerows(rows)
    suffix = ("tsv", "xlsx", "json", "jsonl.gz", "parquet", "feather")[seed % 6]
    through(through(read(text.getvalue()).frame, tmp_path / f"t.{suffix}"), tmp_path / "t.csv")
    with (tmp_path / "t.csv").open(newline="", encoding="utf-8") as file:
        back = list(csv.reader(file))
    assert [[cell.replace("'-", "-") for cell in row] for row in back] == rows


@pytest.mark.parametrize("suffix", ["csv", "json", "xlsx", "parquet", "sqlite"])
@pytest.mark.parametrize(
    "times",
    [
        ["2024-03-31T00:30:00+01:00", "2024-03-31T23:30:00+02:00"],
        ["2024-11-03T01:30:00-0400", "2024-11-03T01:30:00-0500"],
        ["2024-01-01T00:30:00-03:30"],
    ],
)
def test_local_times_are_kept(times: list[str], suffix: str, tmp_path: Path) -> None:
    reading = read("\n".join(["time", *times]))
    assert reading.warnings == []
    assert list(reading.frame["time"]) == list(map(pd.Timestamp, times))
    back = through(reading.frame, tmp_path / f"t.{suffix}")["time"]
    assert [time.isoformat()[:19] for time in back] == [time[:19] for time in times]


def test_files_share_a_zone_and_keep_integers_beside_gaps(tmp_path: Path) -> None:
    (tmp_path / "1.csv").write_text("time,n\n2024-01-01T00:30+01:00,1234567890123456789")
    (tmp_path / "2.csv").write_text("time,n\n2024-07-01T00:30+02:00,")
    frame = read_table(str(tmp_path), Options()).frame
    assert (list(frame["time"].dt.day), frame["n"][0]) == ([1, 1], 1234567890123456789)
    (tmp_path / "3.csv").write_text("time,n\n2024-07-01T00:30-07:00,1")
    assert "converted to UTC" in read_table(str(tmp_path), Options()).warnings[0]


def test_parquet_of_other_programs_keeps_integers_beside_gaps() -> None:
    parquet.write_table(pa.table({"n": [2**60 + 1, None], "b": [True, None]}), data := io.BytesIO())
    frame = read_table(data.getvalue(), Options()).frame
    assert (list(frame.dtypes), frame["n"][0]) == (["Int64", "boolean"], 2**60 + 1)


def test_durations_stay_durations(tmp_path: Path) -> None:
    book, hour = openpyxl.Workbook(), datetime.timedelta(hours=1)
    for row in (
        ["who", "worked"],
        ["A", datetime.time(7, 30)],
        ["B", 30 * hour],
        ["Total", 37.5 * hour],
    ):
        book.active.append(row)
    book.save(data := io.BytesIO())
    frame = read_table(data.getvalue(), Options()).frame
    assert list(frame["worked"]) == [7.5 * hour, 30 * hour]
    for suffix in ("csv", "xlsx", "json", "sqlite"):
        assert_frame_equal(through(frame, tmp_path / f"t.{suffix}"), frame)
    assert read("x,n\n7:30,1\n-0:15,2", types={"x": "duration"}).frame["x"].sum() == 7.25 * hour


def test_a_report_groups_the_digits_of_amounts_only() -> None:
    row = {"order": 1001, "zip": 10115.0, "price": 1234.5, "units_sum": 5000}
    for rows in ([row], [row, row]):
        html = "".join(tile.html for tile in tiles_of(rows, "", rows=9, decimal="."))
        assert all(f">{text}<" in html for text in ("1001", "10115", "1,234.5", "5,000"))
