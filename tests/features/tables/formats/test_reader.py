"""What is no table, what is in doubt and what does not fit is said; nothing is misread."""

from __future__ import annotations

import gzip
import io
from pathlib import Path
from typing import Any

import openpyxl
import pandas as pd
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel.features.tables.formats import delimited, sources
from vgd_kernel.features.tables.formats.options import Options, Reading
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.exhaustive

DAY = pd.Timestamp("2024-03-04")


def read(data: str | bytes, **options: Any) -> Reading:
    return read_table(data.encode() if isinstance(data, str) else data, Options(**options))


def cells(reading: Reading, column: str) -> list[Any]:
    values = reading.frame[column]
    return values.astype(object).where(values.notna(), None).tolist()


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (b"", "the file is empty"),
        (b"\xef\xbb\xbf \r\n", "the file is empty"),
        (b",,\n,,\n", "all cells are empty"),
        (b"%PDF-1.7\n", "it is a PDF"),
        (b"\x89PNG\r\n\x1a\n", "it is an image"),
        (b"\n<!DOCTYPE html><p>Log in", "it is a web page"),
        (bytes(range(256)) * 4, "binary data"),
        (b"Dear Ann, here are the figures.\nLove, Bob\n", "looks like prose"),
        (b"PK\x03\x04 cut off", "Could not decompress"),
        (b"\xd0\xcf\x11\xe0 cut off", "the workbook cannot be opened"),
        (b"PAR1\x15 cut off", "not a complete Parquet file"),
        (b"SQLite format 3\0" + b"x" * 200, "SQLite reported an error"),
        (gzip.compress(b"a,b\n1,2\n" * 99)[:-9], "Could not decompress"),
        (b'[{"a": 1},\n{"a": }]', "invalid JSON at line 2, column 7"),
        (b'[{"a": 1}, 2]', "item 2 of its list"),
        (b"[" * 100_000, "too deep"),
        (b'a,b\n1,"open\n2,x\n3,y\n', "line 2 has an unclosed quote"),
        (b"name,price\nA,1,5,x\nB,2,5,x\nC,3,5,x\n", "row 2 has 4 cells"),
        ("a,b\nKöln,1\nMünchen,2\n".encode() + b"K\xf6ln,3\n", "line 4 is not valid utf-8"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_what_is_no_table_is_refused_with_the_cause(data: bytes, text: str) -> None:
    with pytest.raises(FlowError, match=text):
        read(data)


def test_a_file_that_is_not_there_is_named_with_those_like_it(tmp_path: Path) -> None:
    with pytest.raises(FlowError, match="contains no table files"):
        read_table(str(tmp_path), Options())
    (tmp_path / "Sales.CSV").touch()
    with pytest.raises(
        FlowError, match=r'File not found: .*sales\.csv\. Did you mean "Sales\.CSV"'
    ):
        read_table(str(tmp_path / "sales.csv"), Options())


def test_a_packed_file_has_a_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sources, "MAX_BYTES", 1000)
    with pytest.raises(FlowError, match="larger than"):
        read(gzip.compress(b"a\n" * 1000))


def test_a_text_among_numbers_is_named_and_kept() -> None:
    data = "Prices\n\nitem;price\na;1,5\nb;ask\nc;2\n"
    reading = read(data)
    assert cells(reading, "price") == ["1,5", "ask", "2"]
    assert '"price" was read as text: "ask" in row 5 is not a number' in reading.notes[-1]
    assert not read(data, is_strict=True).warnings
    with pytest.raises(FlowError, match='Row 5, column "price"'):
        read(data, is_strict=True, types={"price": "number"})
    assert cells(read(data, types={"price": "number"}), "price") == [1.5, None, 2]


@pytest.mark.parametrize(
    ("data", "advice", "choice", "value"),
    [
        ("x\n03/04/2024\n05/06/2024", "day or the month", {"date_order": "mdy"}, DAY),
        ("x\n04/03/24\n13/04/24\n04/13/24", "different day and month orders",
         {"date_order": "dmy", "types": {"x": "date"}}, DAY),
        ("x;n\n1.234;1\n2.500;2", 'decimal separator', {"decimal": ","}, 1234),
        ('x,n\n"1,234",1\n7,2', 'decimal separator', {"decimal": "."}, 1234),
        ("x,n\n1E5,1\n12E3,2", '"1E5" could be a code', {"types": {"x": "number"}}, 1e5),
        ("x,n\n007,1\n12e3,2", '"12e3" could be a code', {"types": {"x": "number"}}, 7),
    ],
)  # fmt: skip
def test_what_is_in_doubt_stays_text_until_it_is_chosen(
    data: str, advice: str, choice: dict[str, Any], value: Any
) -> None:
    reading = read(data)
    assert all(isinstance(cell, str) for cell in cells(reading, "x"))
    assert advice in reading.notes[-1]
    assert cells(read(data, **choice), "x")[0] == value


@pytest.mark.parametrize(
    ("data", "values", "warning"),
    [
        ("x;y\n1.234;0,5\n2.500;1", [1234, 2500], ""),
        ("x,y\n03/04/2024,03/31/2024", [pd.Timestamp("2024-03-04")], ""),
        ("x\n1,5\n2,25", [1.5, 2.25], ""),
        ("x,y\n12345678901234567890123,1\n2,1", ["12345678901234567890123", "2"], ""),
        ("x,y\n+491701234567,1\n+491707654321,1", ["+491701234567", "+491707654321"], ""),
        ("x,y\n1.2.10,1\n1.3.11,1", ["1.2.10", "1.3.11"], ""),
        ("x,y\n1.5E-3,1\n1E5,2", [0.0015, 1e5], ""),
        ("x,y\n1E+05,1\n2,2", [1e5, 2], ""),
        ("x,y\n0.5,1\n2.,2", [0.5, 2], ""),
        ("x,y\n50%,1\n12.5 %,2", [0.5, 0.125], ""),
        ("x,y\nWAHR,1\nfalse,2", [True, False], ""),
        ("x,y\n１２,1\n3,2", [12, 3], ""),
        ("y,x\n,kg\na,1\nb,2", [1, 2], ""),
        ("x,y\n2024-01-01T12:00+02:00,1", [pd.Timestamp("2024-01-01 10:00Z")], ""),
        ("x,y\n5 €,1\n$6,1", ["5 €", "$6"], ""),
        ("x,y\nGood,5\nBad,3\nAverage,9", ["Good", "Bad", "Average"], "may be a total"),
        ("x,y\na,5\nSubtotal,5\nb,4", ["a", "Subtotal", "b"], "may be a total"),
        ("x,y\na,1\n,2", ["a", None], ""),
        ("x,y\na,1\nb,2,c\nd,3\ne,4", ["a", "b", "d", "e"], "Row 3 has 3 cells instead of 2"),
        ("x,y,z\n1,2,3\n4,5,6\n7,8", [1, 4, 7], "Row 4 has 2 cells instead of 3"),
        ('{"x": 1}\n{"x": 2}\n{"x', [1, 2], "Line 3 is not a JSON object"),
    ],
)
def test_cells_and_rows_that_readers_get_wrong(data: str, values: list[Any], warning: str) -> None:
    reading = read(data)
    assert cells(reading, "x") == values
    assert warning in "".join(reading.warnings)
    assert len(reading.warnings) == bool(warning)


def test_what_was_guessed_can_be_set() -> None:
    reading = read("1;2\n3;4\n5;6\n")
    assert list(reading.frame) == ["column 1", "column 2"]
    assert (reading.guesses["headerRow"], reading.guesses["separator"]) == ("0", ";")
    assert read("1;2\n3;4\n5;6\n", header_row=1, footer_rows=1).frame.to_dict("list") == {
        "1": [3],
        "2": [4],
    }
    assert cells(read("date,n\n45306,1", types={"date": "date"}), "date")[0].day == 15
    with pytest.raises(FlowError, match='no column "prize"'):
        read("price\n1\n", types={"prize": "text"})


def test_a_workbook_shows_its_errors_and_zeros() -> None:
    book, data = openpyxl.Workbook(), io.BytesIO()
    for row in (["zip", "x"], [1067, 1], [50667, "#DIV/0!"], [8001, "=1+1"]):
        book.active.append(row)
    for cell in book.active["A"]:
        cell.number_format = "00000"
    book.save(data)
    reading = read(data.getvalue())
    assert cells(reading, "zip") == ["01067", "50667", "08001"]
    assert "never calculated" in reading.warnings[0]
    assert 'Row 3, column "x": "#DIV/0!" is not a number' in reading.warnings[1]


@pytest.mark.parametrize(
    ("line", "column", "value", "warning"),
    [
        (b"007,1.5,2024-01-01,a", "id", "007", ""),
        (b"1,ask,2024-01-01,a", "price", "ask", ""),
        (b"1,1.5,2024-02-30,a", "day", "2024-02-30", ""),
        (b"1,038.10,2024-01-01,a", "price", "038.10", ""),
        (b"1.5,1.5,2024-01-01,a", "id", 1.5, ""),
        (b"1,1.5,2024-01-01,K\xf6ln", "city", "Köln", ""),
        (b'1,1.5,2024-01-01,"a\nb"', "city", "a\nb", ""),
        (b"1,1.5", "city", None, "Row 5002 has 2 cells"),
    ],
)
def test_what_the_sample_does_not_show_is_noticed(
    line: bytes, column: str, value: Any, warning: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(delimited, "CHUNK_BYTES", 5000 * 36)  # the first piece ends in the line
    rows = b"1234567,1234.5,2024-01-31,Amsterdam\n" * 5000
    reading = read(b"id,price,day,city\n" + rows + line + b"\n" + rows[: len(rows) // 5])
    assert (len(reading.frame), cells(reading, column)[5000]) == (6001, value)
    assert warning in "".join(reading.warnings)
    assert len(reading.warnings) == bool(warning)


def test_an_open_quote_far_down_does_not_swallow_the_rest() -> None:
    rows = "1234567,Amsterdam and its harbour\n" * 5000
    with pytest.raises(FlowError, match="line 5002"):
        read(f'id,city\n{rows}1,"open\n{rows[:3400]}')


def test_a_preview_reads_the_beginning() -> None:
    reading = read("a,b\n" + "123456,7.25\n" * 30_000, most_rows=1000)
    assert reading.is_cut
    assert 900 < len(reading.frame) < 1100
    assert set(cells(reading, "b")) == {7.25}


def test_files_settle_each_other_s_doubts_and_must_have_the_same_columns(tmp_path: Path) -> None:
    (tmp_path / "2.csv").write_text("day,zip,n\n02/03/2024,50667,\n")
    (tmp_path / "10.csv").write_text("Zip;Day;n\n01067;13/03/2024;1\n")
    reading = read_table(str(tmp_path), Options())
    assert [day.day for day in cells(reading, "day")] == [2, 13]
    assert (cells(reading, "zip"), cells(reading, "n")) == (["50667", "01067"], [None, 1])
    (tmp_path / "11.csv").write_text("day,zip,m\n14/03/2024,01067,1\n")
    with pytest.raises(FlowError, match=r'11\.csv is missing "n" and has "m", unlike 2\.csv'):
        read_table(str(tmp_path), Options())
    assert cells(read_table(str(tmp_path), Options(joins_columns=True)), "m") == [None, None, 1]


PIECES = st.sampled_from([
    *',;\t|"\'\n\n\n\r .-+%€()#\\[]{}:\0', "1", "0", "234", "1e5", "a", "é", "Total", "sep=", "NA",
    "2024-01-31", "01/02/03", "31 Mai 2024", " 12:30", "Z", "true", "inf", '{"a":', "null", "１",
])  # fmt: skip


@settings(max_examples=40, deadline=None, derandomize=True, database=None)
@given(st.lists(PIECES, max_size=40).map("".join).map(str.encode) | st.binary(max_size=60))
def test_any_bytes_are_a_table_or_a_message(data: bytes) -> None:
    try:
        frame = read(data).frame
    except FlowError as error:
        named = ("the message", "Could not decompress the message")  # bytes may begin as gzip does
        assert str(error).startswith(named)  # noqa: PT017 - either outcome is right
    else:
        assert frame.columns.is_unique


def test_a_year_of_two_digits_that_may_be_of_the_last_century_is_named() -> None:
    (warning,) = read("name,born\nAnn,31.12.55\nBob,13.01.99\n").warnings
    assert "two-digit years, from 1969 to 2068" in warning
    assert read("name,paid\nAnn,31.12.24\nBob,13.01.99\n").warnings == []


def test_repeated_misfits_take_one_line() -> None:
    rows = [f"{'#NUM!' if n % 5 == 0 else n},{'#REF!' if n == 1 else n}" for n in range(40)]
    assert read("\n".join(["price,count", *rows])).warnings == [
        'the message: 9 cells were left empty: "#NUM!" in column "price" is not a number '
        "(rows 2, 7, 12, 17, 22 and 3 more of the file); "
        '"#REF!" in column "count" is not a number (row 3 of the file).'
    ]
    short = "a,b,c\n" + "x,2,3\nx,2,3\nx,2,3\nx,2\n" * 3 + "x,2,3\n" * 9
    assert read(short).warnings == [
        "the message: Rows 5, 9, 13 have fewer than 3 cells; the rest were left empty."
    ]
