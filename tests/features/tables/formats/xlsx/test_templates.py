"""A workbook that starts from a template keeps its formatting, also on new rows."""

import datetime
from pathlib import Path

import openpyxl
import pytest
import xlsxwriter
from table_calls import written

from vgd_kernel.features.tables.reports.column_formats import ColumnFormat
from vgd_kernel.model.errors import FlowError

DAY = datetime.datetime(2025, 1, 31)  # noqa: DTZ001 - as in a workbook


@pytest.fixture(autouse=True)
def template(tmp_path, monkeypatch):
    """Save a sheet with a title, a header in B3:E3, two sample rows and a total beside them."""
    monkeypatch.chdir(tmp_path)
    with xlsxwriter.Workbook("t.xlsx") as book:
        front, sheet = book.add_worksheet("Front"), book.add_worksheet("Data")
        front.write_formula("A1", "=SUM(Data!C:C)", None, 30)
        front.write_formula("A2", "=Data!B1", None, "Sales")
        bold, box = book.add_format({"bold": True}), book.add_format({"border": 1})
        money = book.add_format({"num_format": "#,##0.000", "italic": True})
        sheet.merge_range("B1:D1", "Sales", bold)
        sheet.write_row("B3", ["Region", "Revenue", "Day", "Tax"], bold)
        sheet.set_column("C:C", 33)
        for row in (3, 4):
            sheet.set_row(row, 30)
            sheet.write(row, 1, "old", box)
            sheet.write(row, 2, 15, money)
            sheet.write_blank(row, 3, None, box)
            sheet.write_formula(row, 4, f"=C{row + 1}/10", money, 1.5)
        sheet.write_formula("G5", "=SUM(C:C)", None, 30)
        sheet.conditional_format("C4:C5", {"type": "data_bar"})
        sheet.autofilter("B3:E5")
        sheet.print_area("A1:G5")


def fill(count, name="out.xlsx", **style):
    columns = {
        "revenue": [100.5] * count,
        "Day": [DAY] * count,
        "Region": ["=a", None] * (count // 2),
    }
    return written(name, columns, **{"sheet": "Data", "template": "t.xlsx", **style})


def workbook(name="out.xlsx", **options):
    with Path(name).open("rb") as file:
        return openpyxl.load_workbook(file, **options)


def values(sheet, cells):
    return [[cell.value for cell in row] for row in sheet[cells]]


def test_columns_go_below_their_headings_and_new_rows_are_formatted():
    before = Path("t.xlsx").read_bytes()
    assert fill(4) == []
    sheet = workbook()["Data"]
    assert values(sheet, "B3:E3") == [["Region", "Revenue", "Day", "Tax"]]
    assert values(sheet, "B6:E7") == [["=a", 100.5, DAY, "=C6/10"], [None, 100.5, DAY, "=C7/10"]]
    assert sheet["B6"].data_type == "s"
    assert (sheet["C7"].number_format, sheet["C7"].font.italic) == ("#,##0.000", True)
    assert sheet["B7"].border.left.style == sheet["D7"].border.left.style == "thin"
    assert sheet.row_dimensions[7].height == 30
    assert sheet.column_dimensions["C"].width > 33
    assert Path("t.xlsx").read_bytes() == before


def test_what_is_around_the_table_stays_and_its_ranges_grow():
    fill(4)
    sheet = workbook()["Data"]
    assert (sheet["B1"].value, sheet["G5"].value) == ("Sales", "=SUM(C:C)")
    assert [*map(str, sheet.merged_cells.ranges)] == ["B1:D1"]
    assert [str(each.sqref) for each in sheet.conditional_formatting] == ["C4:C7"]
    assert (sheet.auto_filter.ref, sheet.print_area) == ("B3:E7", "'Data'!$A$1:$G$7")
    results = workbook(data_only=True)
    assert values(results["Front"], "A1:A2") == [[None], ["Sales"]]
    assert results["Data"]["G5"].value is None


def test_a_second_run_does_not_depend_on_the_first():
    for count in (6, 0, 4):
        fill(count)
    fill(4, "once.xlsx")
    again, once = workbook()["Data"], workbook("once.xlsx")["Data"]
    assert list(again.values) == list(once.values)
    assert (again.print_area, again["C7"].number_format) == (once.print_area, "#,##0.000")


def test_a_format_overrides_only_the_number_format():
    fill(2, formats=(ColumnFormat(column="revenue", style="currency"),))
    cell = workbook()["Data"]["C4"]
    assert (cell.number_format, cell.font.italic) == ('"$"#,##0.00', True)


def test_appended_rows_are_formatted_and_must_have_the_columns():
    for count in (2, 2):
        fill(count, appends=True)
    sheet = workbook()["Data"]
    assert values(sheet, "C4:C9") == [[15]] * 2 + [[100.5]] * 4
    assert (sheet["C9"].number_format, sheet["E9"].value) == ("#,##0.000", "=C9/10")
    with pytest.raises(FlowError, match='but the table has "other"'):
        written("out.xlsx", {"other": [1]}, sheet="Data", template="t.xlsx", appends=True)


def test_a_changed_template_starts_the_workbook_anew_unless_written_sheets_would_go():
    fill(2, sheet="More")
    fill(2)
    assert workbook().sheetnames == ["Front", "Data", "More"]
    book = workbook("t.xlsx")
    book["Front"].title = "Cover"
    book.save("t.xlsx")
    with pytest.raises(FlowError, match='would delete the sheet "More",'):
        fill(2)
    assert fill(2, run_sheets=("More",)) == []
    assert workbook().sheetnames == ["Cover", "Data"]


def plain_template(*rows, table=None):
    with xlsxwriter.Workbook("t.xlsx") as book:
        sheet = book.add_worksheet("Data")
        sheet.set_column("B:B", None, book.add_format({"num_format": "0.0%"}))
        for at, row in enumerate(rows):
            sheet.write_row(at, 0, row)
        if table:
            sheet.add_table(table, {"columns": [{"header": name} for name in rows[1]]})


@pytest.mark.exhaustive
@pytest.mark.parametrize("rows", [(), (["Gebiet", "Anteil"], ["old", 1], ["old", 2], ["old", 3])])
def test_other_headings_are_replaced_from_the_first_cell(rows):
    plain_template(*rows)
    written("out.xlsx", {"a": ["x"], "b": [0.5], "c": [1]}, template="t.xlsx")
    sheet = workbook()["Data"]
    assert list(sheet.values) == [("a", "b", "c"), ("x", 0.5, 1)]
    assert sheet["B2"].number_format == "0.0%"
    assert sheet.column_dimensions["C"].width == 4


@pytest.mark.exhaustive
def test_an_xltx_file_becomes_a_workbook_and_macros_are_refused():
    book = workbook("t.xlsx")
    book.template = True
    book.save("t.xltx")
    fill(2, template="t.xltx")
    assert not workbook().template
    with_macros = workbook("t.xlsx", keep_vba=True)
    with with_macros.vba_archive:  # openpyxl leaves it open
        with_macros.save("t.xlsm")
    with pytest.raises(FlowError, match="has macros"):
        fill(2, template="t.xlsm")


def test_an_excel_table_below_a_title_grows():
    plain_template(["Title"], ["a", "b"], ["old", 1], table="A2:B3")
    written("out.xlsx", {"b": [1, 2, 3], "a": list("xyz")}, template="t.xlsx")
    assert workbook()["Data"].tables["Table1"].ref == "A2:B5"
    with pytest.raises(FlowError, match="has other headings"):
        written("out.xlsx", {"a": ["x"], "c": [1]}, template="t.xlsx")


@pytest.mark.exhaustive
def test_a_total_below_the_sample_rows_moves_down():
    plain_template(["a", "b"], ["old", 1], ["Total", "=SUM(B2:B2)"])
    assert written("out.xlsx", {"a": list("xyz"), "b": [1, 2, 3]}, template="t.xlsx") == []
    assert values(workbook()["Data"], "A4:B5") == [["z", 3], ["Total", "=SUM(B2:B4)"]]


@pytest.mark.exhaustive
def test_a_file_may_be_its_own_template():
    for count in (4, 2):
        assert fill(count, "t.xlsx") == []
    assert workbook("t.xlsx")["Data"]["C5"].number_format == "#,##0.000"


@pytest.mark.parametrize(
    ("name", "template", "cause"),
    [
        ("out.xlsx", "absent.xlsx", "Could not read the template"),
        ("out.xlsx", __file__, "is not an xlsx workbook"),
        ("out.csv", "t.xlsx", "applies only to Excel"),
    ],
)
def test_a_template_that_cannot_be_used_is_refused(name, template, cause):
    with pytest.raises(FlowError, match=cause):
        fill(2, name, template=template)
    assert not Path(name).exists()
