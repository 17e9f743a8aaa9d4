"""A reader reports each guess that may change what a file means."""

from datetime import date
from pathlib import Path

import openpyxl
import pandas as pd
import pyarrow as pa
import pytest
from openpyxl.utils.datetime import CALENDAR_MAC_1904
from pyarrow import parquet
from table_outcomes import outcome, save, source

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.model.errors import FlowError

pytestmark = [
    pytest.mark.integration,
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.exhaustive,
]


@pytest.mark.parametrize("rows", [1, 30_000])
def test_a_quoted_empty_string_is_logged_or_kept(is_streamed, rows):
    filler = "1,word,2\n" * rows
    Path("t.csv").write_text(f'n,s,k\n{filler}2,"",""\n3,,\n4,"a,"""" b",5\n{filler}')
    table, log = outcome(Flow().read_table("t.csv"))
    assert table["s"][rows : rows + 2].to_pylist() == [None, None]
    assert log.count('Each "" was read as an empty cell') == 1
    table, log = outcome(Flow().read_table("t.csv", keep_types=True, types={"k": "number"}))
    assert table["s"][rows : rows + 3].to_pylist() == ["", None, 'a,"" b']
    assert table["k"][rows : rows + 3].to_pylist() == [None, None, 5]
    assert "empty" not in log


def test_quotes_in_the_header_or_around_a_cell_are_not_logged():
    assert not read_table(b'"","s","n"\n"1","a ""b""",5\n"2",,6\n', Options()).notes


@pytest.mark.parametrize("name", ["in.csv", "in.xlsx"])
def test_a_header_without_rows_names_the_columns_without_a_type(name):
    frame = pd.DataFrame(columns=["id", "kg"])
    (frame.to_csv if name == "in.csv" else frame.to_excel)(name, index=False)
    table, log = outcome(Flow().read_table(name, types={"kg": float}))
    assert table["kg"].type == pa.float64()
    assert 'Without rows, "id" became text' in log


def test_an_append_accepts_a_header_with_other_spacing():
    Path("old.csv").write_text("n,net kg\n1,2\n")
    outcome(source(n=[3], **{"net  kg": [4]}).write_table("old.csv", append=True))
    assert Path("old.csv").read_text() == "n,net kg\n1,2\n3,4\n"


@pytest.mark.parametrize(
    ("first", "warns"),
    [("Ann,", True), ("Ann,NULL", True), ("A-1,open", True), ("id,due", False), ("q1,due", False)],
)
def test_a_header_that_resembles_the_rows_gets_a_warning(first, warns):
    Path("a.csv").write_text(f"{first}\nA-2,2024-01-02\nA-3,2024-01-03\n")
    assert ("it may be data" in "".join(read_table("a.csv", Options()).warnings)) == warns


def test_names_that_differ_in_outer_spaces_are_written():
    save(pd.DataFrame({"a": [1], "a ": [2]}), "a.parquet")
    assert parquet.read_table("a.parquet").to_pylist() == [{"a": 1, "a ": 2}]


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        ("n,at\n1,2016-12-31 23:59:60\n2,2017-01-01 00:00:00\n", "leap seconds"),
        ("a,n,\nx,1,\n,,\na,n,p\n" + "y,2,3\n" * 9, "Skipped above"),
    ],
)
def test_doubtful_readings_get_a_warning(text, warning):
    assert warning in "".join(read_table(text.encode(), Options()).warnings)


@pytest.mark.parametrize(("usual", "odd"), [("2024-01-01", "0224-01-15"), ("30:00:00", "7:30")])
def test_the_place_of_an_odd_cell_changes_nothing(usual, odd):
    results = set()
    for place in (0, 33_333):
        rows = (f"{at},x,{odd if at == place else usual}\n" for at in range(50_000))
        Path("a.csv").write_text("i,k,v\n" + "".join(rows))
        reading = read_table("a.csv", Options())
        results.add((reading.frame["v"].dtype, len(reading.warnings)))
    assert len(results) == 1


def test_merged_numbers_are_noted_and_negative_times_keep_their_sign():
    book = openpyxl.Workbook()
    book.epoch, sheet = CALENDAR_MAC_1904, book.active
    for row in (["item", "shipping", "balance"], ["a", 100, -0.25], ["b", None, 0.75]):
        sheet.append(row)
    sheet["C2"].number_format = sheet["C3"].number_format = "h:mm"
    sheet.merge_cells("B2:B3")
    book.save("a.xlsx")
    reading = read_table("a.xlsx", Options())
    assert pd.to_timedelta(reading.frame["balance"]).dt.total_seconds().tolist() == [-21600, 64800]
    assert not reading.warnings
    assert 'Merged numbers in "shipping"' in "".join(reading.notes)


def test_merged_numbers_in_a_column_of_text_get_no_warning():
    book = openpyxl.Workbook()
    for row in (["item", "target"], ["a", "high"], ["b", "low"], ["c", "low"], ["d", 0], ["e"]):
        book.active.append(row)
    book.active.merge_cells("B5:B6")
    book.save("a.xlsx")
    reading = read_table("a.xlsx", Options())
    assert reading.frame["target"].tolist() == ["high", "low", "low", "0", "0"]
    assert not reading.warnings


def test_dates_above_numbers_are_a_header_even_if_it_is_repeated():
    book = openpyxl.Workbook()
    header = ["shop", date(2024, 1, 1), date(2024, 2, 1)]
    for row in (["Sales"], [], header, ["a", 1, 2], ["b", 3, 4], header, ["c", 5, 6]):
        book.active.append(row)
    book.save("a.xlsx")
    assert read_table("a.xlsx", Options()).frame.to_dict("list") == {
        "shop": ["a", "b", "c"],
        "2024-01-01": [1, 3, 5],
        "2024-02-01": [2, 4, 6],
    }


@pytest.mark.parametrize(
    ("cells", "warns"),
    [
        ("95-98-82", False),
        ("95-98-82 20-45-77 01-02-03", False),
        ("95-98-82 20-45-77 40-47-84 13-01-22 01-13-22", False),
        ("95-98-82 04-05-06 01-02-03", True),
        ("NA NA #DIV/0! #DIV/0! 01-02-03 04-05-06", True),
    ],
)
def test_a_date_order_is_asked_for_only_if_one_gives_dates(cells, warns):
    text = "name,branch\n" + "".join(f"a,{cell}\n" for cell in cells.split())
    reading = read_table(text.encode(), Options(header_row=1))
    assert reading.frame["branch"].iloc[-1] == cells.split()[-1]
    assert ["Choose the date order" in each for each in reading.notes].count(True) == warns


def test_a_column_that_is_missing_from_a_table_without_a_header_names_the_option():
    Path("t.csv").write_text("1,2\n7,5\n")
    with pytest.raises(FlowError, match="header_row"):
        Flow().read_table("t.csv").select_columns("units").output()


def test_a_list_of_sheets_is_refused_with_the_way_to_read_all():
    with pytest.raises(FlowError, match=r'"\*" for all sheets'):
        Flow().read_table("a.xlsx", sheet=["a", "b"])


@pytest.mark.parametrize("mask", [r"00000\-0000", "000-00-0000", r"\(000\)\ 000000"])
def test_a_code_format_keeps_leading_zeros(mask):
    book = openpyxl.Workbook()
    for row in (["name", "zip"], ["a", 21341234]):
        book.active.append(row)
    book.active["B2"].number_format = mask
    book.save("a.xlsx")
    assert read_table("a.xlsx", Options()).frame["zip"].tolist() == ["021341234"]


@pytest.mark.parametrize("labels", [range(2), range(2023, 2025), [7, 4]])
def test_an_unnamed_index_in_parquet_is_logged(labels):
    pd.DataFrame({"v": [1, 2]}, labels).to_parquet("a.parquet")
    assert ("unnamed" in "".join(read_table("a.parquet", Options()).notes)) == bool(labels[0])


@pytest.mark.parametrize(
    ("first", "second", "level"),
    [
        ("k;v\na;10,50\n", 'k,v\nb,"1,200"\n', "warnings"),
        ("k,v\na,10.50\n", "k;v\nb;1.200\n", "warnings"),
        ("k,v\na,13/01/2024\n", "k,v\nb,02/03/2024\n", "notes"),
    ],
)
def test_a_notation_that_another_file_decides_is_reported(first, second, level):
    Path("a.csv").write_text(first)
    Path("b.csv").write_text(second)
    assert 'b.csv: Column "v" is ambiguous' in "".join(getattr(read_table(".", Options()), level))


@pytest.mark.parametrize("cell", ["1.200 €", "1.20 €"])
def test_an_amount_with_three_places_gets_a_warning(cell):
    reading = read_table(f"k,v\na,{cell}\nb,950 €\n".encode(), Options())
    assert ["thousands" in text for text in reading.warnings] == [True] * ("200" in cell)


@pytest.mark.parametrize("rows", [3, 30_001])
@pytest.mark.parametrize("ending", ["DHL Total,1\nb,1", "Amount due,1", "To pay,SUM"])
def test_a_last_row_with_another_label_gets_a_warning_only_if_it_adds_up(is_streamed, rows, ending):
    Path("a.csv").write_text("k,v\n" + "a,1.25\n" * rows + ending.replace("SUM", str(rows * 1.25)))
    assert outcome(Flow().read_table("a.csv"))[1].count("count values twice") == ("SUM" in ending)


def test_the_units_and_codes_in_number_formats_are_not_lost_silently():
    book = openpyxl.Workbook()
    for row in (["w", "code", "fee", "net"], [1, 901.1, 5, "100.50"], [1, 8471.3, 6]):
        book.active.append(row)
    formats = {"A2": '0 "kg"', "A3": '0" t"', "B2": "0000.00", "B3": "0000.00", "C2": "0 €"}
    for cell, format in formats.items():
        book.active[cell].number_format = format
    book.active.merge_cells("D2:D3")
    book.save("a.xlsx")
    reading = read_table("a.xlsx", Options())
    assert reading.frame["code"].tolist() == ["0901.10", "8471.30"]
    assert '"kg", "t"' in reading.warnings[0]
    assert 'Merged numbers in "net"' in "".join(reading.notes)
    assert "C was read without its unit, €" in "".join(reading.notes)


@pytest.mark.parametrize(("other", "is_mixed"), [("€10", True), ("$7", False), ("7", False)])
def test_converting_several_currencies_to_numbers_needs_consent(is_streamed, other, is_mixed):
    rules = [{"action": "number", "columns": [name]} for name in "ab"]
    columns = {"a": ["$10.50", other, None], "b": ["1.5"] * 3}
    if is_mixed:
        with pytest.raises(FlowError, match="mixed_units=True"):
            source(**columns).clean_table(rules).output()
        rules[0]["mixedUnits"] = True
    _, log = outcome(source(**columns).clean_table(rules))
    assert "memory" not in log


@pytest.mark.parametrize(("year", "warns"), [(24, False), (39, True), (72, True)])
def test_a_guessed_century_is_reported(is_streamed, year, warns):
    reading = read_table(f"d,n\n25/03/{year},1\n14/07/85,2\n".encode(), Options())
    assert "two-digit" in "".join(reading.warnings if warns else reading.notes)
    rows = source(d=[f"25/03/{year}"])
    _, log = outcome(rows.dates_and_text("d", action="read", order="format", format="%d/%m/%y"))
    assert ("two-digit" in log) == warns


def test_a_total_of_times_is_reported():
    reading = read_table(b"id,name,w\n001,Ann,38:30\n002,Bo,20:15\nTotal,,58:45\n", Options())
    assert "may be a total" in reading.warnings[0]


@pytest.mark.parametrize("count", [1, 200_000])
@pytest.mark.parametrize(("other", "warns"), [(b"950", True), (b"0.950", False)])
def test_a_point_that_may_mark_thousands_warns(count, other, warns):
    reading = read_table(b"id,net\n" + b"a,1.200\nb,%s\n" % other * count, Options())
    assert ("thousands" in "".join(reading.warnings)) == warns


def test_files_with_different_currencies_warn_although_the_type_is_set():
    for name, sign in zip("ab", "€£", strict=True):
        Path(f"{name}.csv").write_text(f"id,net\n1,{sign}10\n", encoding="utf-8")
    [warning] = read_table("*.csv", Options(types={"net": "decimal(8,2)"})).warnings
    assert "€ in a.csv and £ in b.csv" in warning


def test_empty_outer_columns_of_a_file_without_a_header_can_be_kept():
    data = b",1001,5,\n,1002,6,\n"
    assert "outer columns" in "".join(read_table(data, Options(header_row=0)).notes)
    assert read_table(data, Options(header_row=0, keeps_types=True)).frame.shape == (2, 4)


def test_different_units_of_files_and_sheets_are_refused(is_streamed):
    book = openpyxl.Workbook()
    for unit in ("kWh", "MWh"):
        Path(f"{unit}.csv").write_text(f"meter,used\n,{unit}\nA,1.5\nB,2.5\n")
        sheet = book.create_sheet(unit)
        sheet.append(["meter", "used"])
        sheet.append(["A", 1.5])
        sheet["B2"].number_format = f'0.0 "{unit}"'
    book.save("in.xlsx")
    for path, sheet in (("*.csv", ""), ("in.xlsx", "*")):
        with pytest.raises(FlowError, match=r'"used" is .Wh in .* and .Wh in .*on_misfit="warn"'):
            Flow().read_table(path, sheet=sheet).output()
        node = Flow().read_table(path, sheet=sheet, on_misfit="warn")
        assert "only its numbers were read" in outcome(node)[1]


def test_a_month_among_compact_dates_is_reported():
    reading = read_table(b"id,d\n1,20240131\n2,202411\n", Options(types={"d": "day"}))
    assert reading.frame["d"].isna().tolist() == [False, True]
    assert "202411" in reading.warnings[0]


@pytest.mark.parametrize("rows", [3, 30_000])
@pytest.mark.parametrize(
    ("lines", "warns"),
    [
        ('1,",5\n2,",6\n', True),
        ('1,"big,5\n2,nut,6\n3,pipe 6",7\n', True),
        ('1,"Elm Street 1\nSalem, OR",5\n', False),
    ],
)
def test_quotes_that_join_rows_warn(rows, lines, warns, is_streamed):
    Path("in.csv").write_text("k,item,n\n" + "0,bolt,1\n" * rows + lines + "0,bolt,1\n" * rows)
    _, log = outcome(Flow().read_table("in.csv"))
    assert (f'"item" on line {rows + 2} holds lines that look like rows' in log) == warns


def test_sheet_names_with_forbidden_characters_stay_apart():
    node = source(a=[1]).write_table("a.xlsx", sheet="1/2").write_table("a.xlsx", sheet="1:2")
    assert 'The sheet is named "1_2"' in outcome(node)[1]
    assert list(pd.read_excel("a.xlsx", None, engine="calamine")) == ["1_2", "1_2 (2)"]
