"""Writing changes only what was named: one sheet, or the end of a file."""

from __future__ import annotations

import datetime
import zipfile
from pathlib import Path
from typing import Any

import openpyxl
import pandas as pd
import pytest
from openpyxl.chart import BarChart, Reference
from openpyxl.styles import Font
from openpyxl.utils.datetime import MAC_EPOCH
from openpyxl.worksheet.table import Table
from pandas.testing import assert_frame_equal

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.code_export import pandas_code
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.exhaustive

DAY = pd.Timestamp("2024-01-31").as_unit("us")
ROWS = pd.DataFrame({"shop": ["=A", "<ö>"], "day": DAY, "n": [1.5, 2]})


def workbook_in(name, **options):
    with Path(name).open("rb") as file:  # older versions of openpyxl leave it open
        return openpyxl.load_workbook(file, **options)


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def store(frame: pd.DataFrame, name: str = "b.xlsx", **style: Any) -> list[str]:
    return write(frame, name, Style(**style), LocalPublishing(), Options())


def parts() -> dict[str, bytes]:
    with zipfile.ZipFile("b.xlsx") as archive:
        return {name: archive.read(name) for name in archive.namelist()}


@pytest.fixture
def before() -> dict[str, bytes]:
    """Save a workbook with a table, a chart and a formula with its result; return its parts."""
    book, chart = openpyxl.Workbook(), BarChart()
    book.epoch, book.active.title = MAC_EPOCH, "Data"
    book.active.append(list(ROWS))
    book.active.append(["old", datetime.date(2020, 1, 1), 7])
    book.active.add_table(Table(displayName="Sales", ref="A1:C2"))
    notes = book.create_sheet("Notes")
    notes["A1"] = "=SUM(Data!C:C)"
    notes["A1"].font, notes["A1"].number_format = Font(italic=True), "0.000"
    chart.add_data(Reference(book.active, 3, 1, 3, 2))
    notes.add_chart(chart)
    book.save("b.xlsx")
    saved = parts()
    with zipfile.ZipFile("b.xlsx", "w") as archive:
        for name, data in saved.items():
            archive.writestr(
                name, data.replace(b"<v></v>", b"<v />").replace(b"<v />", b"<v>7</v>")
            )
    return parts()


@pytest.mark.parametrize("sheet", ["P&L", "data"])
def test_other_sheets_stay_byte_for_byte(sheet: str, before: dict[str, bytes]) -> None:
    assert store(ROWS, sheet=sheet) == []
    after = parts()
    result = None if sheet == "data" else 7  # the formula refers to that sheet
    if result is None:
        before["xl/worksheets/sheet2.xml"] = before["xl/worksheets/sheet2.xml"].replace(
            b"<v>7</v>", b""
        )
    assert all(
        after[name] == before[name] for name in before if "sheet2" in name or "chart" in name
    )
    assert_frame_equal(read_table("b.xlsx", Options(sheet=sheet)).frame, ROWS)
    cell = workbook_in("b.xlsx", data_only=True)["Notes"]["A1"]
    assert (cell.value, cell.font.italic, cell.number_format) == (result, True, "0.000")
    store(ROWS, sheet=sheet)
    assert parts()["xl/styles.xml"] == after["xl/styles.xml"]


def test_what_would_damage_a_workbook_is_refused(before: dict[str, bytes]) -> None:
    with pytest.raises(FlowError, match='the workbook has "Data", "Notes"'):
        store(ROWS)
    with pytest.raises(FlowError, match="an Excel table with another layout"):
        store(ROWS[["n"]], sheet="Data")
    assert parts() == before
    store(ROWS, sheet="Data", appends=True)
    assert workbook_in("b.xlsx")["Data"].tables["Sales"].ref == "A1:C4"


def test_several_nodes_write_to_one_file_at_once() -> None:
    flow = Flow()
    source = flow.add("inject", name="go")
    for sheet in "ABCD":
        source >> flow.add("write table", path="b.xlsx", sheet=sheet)
        source >> flow.add("write table", path="log.csv", append=True)
    with flow.run() as run:
        run.send("go", {"payload": ROWS})
        assert run.wait(120)
    assert workbook_in("b.xlsx").sheetnames == list("ABCD")
    assert len(pd.read_csv("log.csv")) == 8


@pytest.mark.parametrize(
    "end", ["csv", "tsv.gz", "xlsx", "json", "jsonl", "parquet", "feather", "db"]
)
def test_rows_are_appended_by_column_name(end: str) -> None:
    for frame in (ROWS[:0], ROWS, ROWS.iloc[:, ::-1], ROWS[:0]):
        store(frame, f"t.{end}", appends=True)
    if "json" not in end:
        with pytest.raises(FlowError, match="other"):
            store(ROWS.assign(other=1), f"t.{end}", appends=True)
    both = pd.concat([ROWS, ROWS], ignore_index=True)
    assert_frame_equal(read_table(f"t.{end}", Options()).frame, both)


@pytest.mark.parametrize("encoding", ["cp1252", "utf-8-sig", "utf-16"])
def test_appended_rows_are_written_like_the_file(encoding: str) -> None:
    Path("t.csv").write_bytes("n;shop\r\n0,5;Köln".encode(encoding))
    store(ROWS[["shop", "n"]][1:], "t.csv", appends=True)
    assert Path("t.csv").read_bytes() == "n;shop\r\n0,5;Köln\r\n2,0;<ö>\r\n".encode(encoding)


def test_a_shortened_sheet_name_is_a_warning() -> None:
    for year, ending in ((2023, "product 2"), (2024, "produ (2)")):
        (warning,) = store(ROWS, sheet=f"Revenue by region and product {year}")
        assert f'"Revenue by region and {ending}"' in warning
    assert store(ROWS, sheet="x" * 31) == []


def test_text_that_looks_like_an_escape_of_excel_is_kept() -> None:
    table = pd.DataFrame({"Unit_x0020_Price": ["a_x0041_x0042_b", "_x005F_", "max_x"]})
    for sheet in ("new workbook", "added"):
        store(table, sheet=sheet)
        assert_frame_equal(read_table("b.xlsx", Options(sheet=sheet)).frame, table)


@pytest.mark.parametrize("rows", [3, 30_000])
def test_a_csv_of_any_size_keeps_its_column_order_for_appends_and_scripts(rows: int) -> None:
    Path("t.csv").write_text("shop,n,town,price\n" + "abc,7,Rome,1.5\n" * rows)
    store(
        pd.DataFrame([{"n": 8, "price": 2.5, "town": "Oslo", "shop": "d"}]), "t.csv", appends=True
    )
    assert Path("t.csv").read_text().splitlines()[-1] == "d,8,Oslo,2.5"
    code, names = pandas_code("t.csv", Options(), "table"), {"pd": pd}
    exec("\n".join((*code.imports, *code.lines)), names)
    assert names["table"].to_csv(index=False, lineterminator="\n") == Path("t.csv").read_text()


@pytest.mark.parametrize(("first", "later"), [(10115, "01067"), (1.5, 2**53 + 1), (1, "1" * 20)])
def test_an_append_that_sqlite_would_change_is_refused(first, later) -> None:
    for value in (first, "7"):
        store(pd.DataFrame({"v": [value]}), "t.sqlite", appends=True)
    with pytest.raises(FlowError, match=f"would change {later}"):
        store(pd.DataFrame({"V": [later]}), "t.sqlite", appends=True)
    assert read_table("t.sqlite", Options()).frame["v"].tolist() == [first, 7]


def test_a_long_integer_beside_fractions_comes_back_from_a_workbook() -> None:
    store(pd.DataFrame({"v": [2**53 + 1, 1.5]}, dtype=object))
    reading = read_table("b.xlsx", Options())
    assert reading.frame["v"].tolist() == ["9007199254740993", "1.5"]
    assert "too many digits" in " ".join(reading.notes)


@pytest.mark.parametrize(
    ("old", "new", "written", "warning"),
    [
        ("1,234", 2.5, "2,5", "fits both decimal separators"),
        ("12%", 0.5, "0.5", 'has "%" in the file'),
        ("30.01.2024", DAY, "2024-01-31", "another date format"),
    ],
)
def test_new_rows_in_another_notation_are_a_warning(old, new, written, warning) -> None:
    Path("t.csv").write_text(f"k;v\na;{old}\n")
    (found,) = store(pd.DataFrame({"k": ["b"], "v": [new]}), "t.csv", appends=True)
    assert warning in found
    assert Path("t.csv").read_text().splitlines()[-1] == f"b;{written}"


def test_a_decimal_comma_far_down_in_the_file_is_kept() -> None:
    Path("t.csv").write_text("k;v\n" + "abc;5\n" * 30_000 + "a;1,5\n")
    store(pd.DataFrame({"k": ["b"], "v": [1.79]}), "t.csv", appends=True)
    assert Path("t.csv").read_text().endswith("b;1,79\n")
