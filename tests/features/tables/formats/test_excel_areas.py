"""Excel tables, defined names and cell ranges as sources, and the status for several sheets."""

from pathlib import Path

import pandas as pd
import pytest
from openpyxl import Workbook
from openpyxl.workbook.defined_name import DefinedName
from openpyxl.worksheet.table import Table, TableColumn

from vgd_kernel import Flow
from vgd_kernel.features.tables.nodes.read_table import ReadTable
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.usefixtures("in_empty_folder")

SALES = [["east", 5], ["west", 7], ["north", 11]]
RATES = {"code": ["EUR", "USD"], "rate": [1.0, 1.5]}


def put(sheet, top, left, rows):
    for down, row in enumerate(rows):
        for across, value in enumerate(row):
            sheet.cell(top + down, left + across, value)


def save(path="book.xlsx", sales=SALES):
    """Save a sheet with a title, two tables and notes beside and below them, after another one."""
    book = Workbook()
    put(book.active, 1, 1, [["a", "b"], [1, 2]])
    sheet, end = book.create_sheet("Q1 'final"), 4 + len(sales)
    sheet["A1"], sheet["D5"], sheet[f"B{end + 1}"] = "Sales report", "#DIV/0!", "Checked"
    put(sheet, 3, 2, [["shop", "sold"], *sales, ["Count", "=SUBTOTAL(103,Sales[sold])"]])
    sheet.add_table(Table(displayName="Sales", ref=f"B3:C{end}", totalsRowCount=1))
    put(sheet, 2, 6, [list(RATES), *zip(*RATES.values(), strict=True)])
    sheet["G3"].number_format, sheet["G4"].number_format = '0.0 "EUR"', '0.0 "USD"'
    columns = [TableColumn(id=1, name="currency"), TableColumn(id=2, name="factor")]
    sheet.add_table(Table(displayName="Bare", ref="F3:G4", headerRowCount=0, tableColumns=columns))
    book.defined_names["Rates"] = DefinedName("Rates", attr_text="'Q1 ''final'!$F$2:$G$4")
    book.defined_names["Tax"] = DefinedName("Tax", attr_text="0.19")
    book.save(path)
    return path


def run(path, **options):
    """Return the table, the warnings and the status."""
    node = Flow("f").read_table(path, **options)
    finished = node.flow.run(wait=True)
    warnings = [each.text for each in finished.logs() if each.level == "warn"]
    return node.output(), warnings, finished.engine.statuses()[node.id].text


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "options",
    [
        {"table": "Sales"},
        {"table": "sales", "sheet": 2},
        {"range": "B3:C6", "sheet": 2},
        {"range": "$b$2:$c$6", "sheet": 2, "header_row": 3},
        {"range": "'Q1 ''final'!B3:C6"},
        {"range": "B3:C", "sheet": 2, "footer_rows": 2},
    ],
)
def test_only_the_cells_of_the_area_are_read(options):
    table, warnings, status = run(save(), **options)
    pd.testing.assert_frame_equal(table, pd.DataFrame(SALES, columns=["shop", "sold"]))
    if "footer_rows" not in options:  # that range has the formula without a result
        assert (warnings, status) == ([], "3 rows, 2 columns")


@pytest.mark.exhaustive
def test_a_defined_name_is_a_range_and_a_table_may_hide_its_header():
    table, (warning,), _ = run(save(), table="Rates", on_misfit="warn")
    assert table.to_dict("list") == RATES
    assert "column G is formatted with several currencies" in warning
    assert run("book.xlsx", table="Bare", on_misfit="warn")[0].to_dict("list") == {
        "currency": RATES["code"],
        "factor": RATES["rate"],
    }


@pytest.mark.exhaustive
def test_a_table_keeps_a_last_row_that_looks_like_a_note():
    table, warnings, _ = run(save(sales=[*SALES, ["Source: north", None]]), table="Sales")
    assert (len(table), warnings) == (4, [])


@pytest.mark.exhaustive
def test_warnings_and_traces_have_the_rows_of_the_sheet():
    save(sales=[*SALES, ["south", "many"]])
    warnings = run("book.xlsx", table="Sales", types={"sold": int}, on_misfit="warn")[1]
    assert "row 7" in warnings[0].lower()
    last = Flow("f").read_table("book.xlsx", table="Sales").sort_rows("shop")
    assert list(last.source_rows(0)["book.xlsx"].index) == [("book.xlsx", "Q1 'final", 4)]


@pytest.mark.exhaustive
def test_each_file_has_its_own_extent():
    save("a.xlsx"), save("b.xlsx", SALES[:1])
    assert list(run("*.xlsx", table="Sales")[0]["sold"]) == [5, 7, 11, 5]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"table": "Sale"}, 'no Excel table named "Sale". Available: "Sales", "Bare", "Rates".'),
        ({"sheet": "Sales"}, 'For "Sales", "Bare", "Rates", set "Excel table"'),
        ({"table": "Sales", "sheet": 1}, """"Sales" is on "Q1 'final\""""),
        ({"table": "Sales", "sheet": "*"}, "on one sheet"),
        ({"table": "Sales", "range": "A1:B2"}, "has its own range"),
        ({"table": "Sales", "header_row": 1}, "has its own header"),
        ({"table": "Sales", "format": "csv"}, "no effect"),
        ({"range": "Sales"}, "not a cell range"),
        ({"range": "C6:B3"}, "not a cell range"),
        ({"range": "K1:M9"}, 'K1:M9 of sheet "Sheet" are empty'),
        ({"range": "B3:C6", "sheet": 2, "header_row": 1}, "row 1 is not in B3:C6"),
        ({"range": "Sheet!A1:B2", "sheet": 2}, 'names the sheet "Sheet"'),
    ],
)
def test_a_wrong_area_is_explained(options, text):
    with pytest.raises(FlowError) as caught:
        run(save(), **options)
    assert text in str(caught.value)


@pytest.mark.exhaustive
@pytest.mark.parametrize("options", [{"table": "Sales"}, {"range": "A1:B2"}])
def test_other_formats_refuse_an_area(options):
    Path("a.csv").write_text("a,b\n1,2\n")
    with pytest.raises(FlowError, match="not a workbook"):
        Flow("f").read_table("a.csv", **options).sort_rows("a").output()


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("options", "rows"),
    [
        ({"table": "Sales"}, 6),
        ({"table": "Rates", "on_misfit": "warn"}, 2),
        ({"table": "Bare", "on_misfit": "warn"}, 2),
        ({"range": "A2:C6", "sheet": 2}, 3),
    ],
)
def test_the_exported_script_reads_the_same_cells_after_the_table_has_grown(options, rows):
    script = Flow("f").read_table(save(), **options).flow.to_python("pandas")
    save(sales=SALES * 2)
    exec(script, names := {})
    assert len(names["book"]) == rows
    pd.testing.assert_frame_equal(names["book"], run("book.xlsx", **options)[0])


def test_the_status_says_when_the_reader_chose_one_of_several_sheets():
    for path, sheets in {"a.xlsx": ("H1", "H2"), "b.xlsx": ("Q1", "Q2", "Q3")}.items():
        with pd.ExcelWriter(path) as book:
            for name in sheets:
                pd.DataFrame({"a": [1], "b": [2]}).to_excel(book, sheet_name=name, index=False)
    assert run("a.xlsx")[1:] == ([], '1 row, 2 columns, 1 of 2 sheets ("H1")')
    assert run("a.xlsx", sheet="H2")[2] == "1 row, 2 columns"
    assert run("*.xlsx")[2] == "2 rows, 2 columns, 1 of several sheets in 2 files"


def test_the_form_offers_the_sheets_and_the_tables():
    assert ReadTable(path=save()).preview([]).offers == {
        "sheet": ["Sheet", "Q1 'final", "*"],
        "table": ["Sales", "Bare", "Rates"],
    }
