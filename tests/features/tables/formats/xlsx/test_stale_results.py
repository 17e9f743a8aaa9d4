"""A write removes the stored results that depend on it, and no others."""

import zipfile
from pathlib import Path

import openpyxl
import pytest
import xlsxwriter
from table_calls import written

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table

STORED = 30
ROWS = {"Region": ["a", "b", "c"], "Revenue": [1000, 1000, 1000]}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(formulas, data="Data"):
    """Save formulas with stored results in column A of Front, beside names and tables."""
    with xlsxwriter.Workbook("b.xlsx") as book:
        front, sheet, other, prices = map(book.add_worksheet, ["Front", data, "Other", "My Data"])
        sheet.add_table("A1:B3", {
            "name": "Sales", "data": [["x", 10], ["y", 20]],
            "columns": [{"header": "Region"}, {"header": "Revenue"}],
        })  # fmt: skip
        quoted = "'" + data.replace("'", "''") + "'"
        other.write_formula("A1", f"=SUM({quoted}!B:B)", None, STORED)
        other.write_formula("A2", "=1+29", None, STORED)
        other.write_array_formula("C1:C2", f"{{={quoted}!B2:B3}}", None, STORED)
        prices.add_table("A1:B2", {"name": "Prices", "columns": [{"header": x} for x in "ab"]})
        prices.write_formula("B2", "=Other!A1", None, STORED)
        book.define_name("Amounts", f"={quoted}!$B:$B")
        book.define_name("Twice", "=2*SUM(Amounts)")
        book.define_name("Fixed", "=Other!$A$2")
        book.define_name("Scoped", "=Other!$A$1")
        book.define_name("Front!Scoped", "=Other!$A$2")
        for row, formula in enumerate(formulas):
            front.write_formula(row, 0, formula, None, STORED)


def results(sheet="Front", column="A"):
    with Path("b.xlsx").open("rb") as file:
        return [cell.value for cell in openpyxl.load_workbook(file, data_only=True)[sheet][column]]


def parts():
    with zipfile.ZipFile("b.xlsx") as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def rewrite(part, old, new):
    contents = parts()
    assert old in contents[part]
    with zipfile.ZipFile("b.xlsx", "w") as archive:
        for name, data in contents.items():
            archive.writestr(name, data.replace(old, new) if name == part else data)


DEPENDENT = [
    "=SUM(Data!B:B)", "=data!$B$2", "='Data'!2:3", "=A1*2", "=Other!A1", "=SUM(Other!A1:B9)",
    "=Other!C2", "=SUM(Amounts)", "=twice", "=SUM(Sales[Revenue])", "=ROWS(Sales)",
    "=SUM(Prices[b])", "=SUM(Prices[[#Data],[a]:[b]])", "=SUM(Data:Other!Z9)",
    '=INDIRECT("Data!B2")', "=SUM(OFFSET(Data!B2,0,0,9))", '=IF(1<2,"a""b",Data!B2)',
]  # fmt: skip
INDEPENDENT = [
    "=Other!A2", "=SUM(Other!A2:B9)", "=Fixed", "=Scoped", '="Data!B2"', "='My Data'!A2",
    "=SUM(Prices[a])", "=Prices[[#Headers],[b]]", "=[1]Data!B2", "='[1]Data'!B2", "=LOG10(1E+30)",
    "=TODAY()", '=INDIRECT("Other!A2")', "=SUM(Other!D:D)",
]  # fmt: skip


def test_exactly_the_dependent_formulas_lose_their_results():
    save(DEPENDENT + INDEPENDENT)
    assert written("b.xlsx", ROWS, sheet="Data") == []
    expected = dict.fromkeys(DEPENDENT) | dict.fromkeys(INDEPENDENT, STORED)
    assert dict(zip(expected, results(), strict=True)) == expected
    assert results("Other", "C") == [None, None]


def test_a_sheet_name_may_need_quotes_and_escapes():
    save(["='P&L ''24'!B2", "=Fixed"], data="P&L '24")
    written("b.xlsx", ROWS, sheet="P&L '24")
    assert results() == [None, STORED]


def test_each_cell_of_a_shared_formula_has_its_own_references():
    save(["=Other!A1", "=Other!A2", "=Other!$A$1", "=Other!$A$1+0"])
    for old, new in {
        b"<f>Other!A1</f>": b'<f t="shared" ref="A1:A2" si="0">Other!A1</f>',
        b"<f>Other!A2</f>": b'<f t="shared" si="0"/>',
        b"<f>Other!$A$1</f>": b'<f t="shared" ref="A3:A4" si="1">Other!$A$1</f>',
        b"<f>Other!$A$1+0</f>": b'<f t="shared" si="1"/>',
    }.items():
        rewrite("xl/worksheets/sheet1.xml", old, new)
    written("b.xlsx", ROWS, sheet="Data")
    assert results() == [None, STORED, None, None]


def test_the_reader_marks_a_removed_result():
    save(["=Fixed", "=Data!B2", "=Fixed"])
    rewrite("xl/worksheets/sheet1.xml", b"<f>Data", b'<f aca="false">Data')  # as by LibreOffice
    written("b.xlsx", ROWS, sheet="Data")
    reading = read_table("b.xlsx", Options(sheet="Front", cell_range="A1:A3", is_strict=True))
    assert any("never calculated" in note for note in reading.notes)
    assert "#UNCALCULATED!" in reading.frame.to_numpy()


def test_a_calculated_reference_keeps_its_result_with_a_warning():
    save(['=INDIRECT(B1&"!B2")', "=OFFSET(Other!A2,-1,0)", "=Fixed"])
    (warning,) = written("b.xlsx", ROWS, sheet="Data")
    assert '"Front!A1", "Front!A2", which use INDIRECT or OFFSET' in warning
    assert results() == [STORED] * 3


def test_an_append_outdates_only_what_reaches_the_new_rows():
    save(["=Data!B2", "=SUM(Data!B:B)", "=SUM(Sales[Revenue])"])
    written("b.xlsx", ROWS, sheet="Data", appends=True)
    assert results() == [STORED, None, None]


def test_a_new_sheet_changes_no_other_sheet():
    save([*DEPENDENT, "=INDIRECT(B1)"])
    before = parts()
    assert written("b.xlsx", ROWS, sheet="New") == []
    after = parts()
    assert all(
        after[name] == before[name] for name in before if "sheets/" in name or "tables/" in name
    )


def test_a_chain_of_running_totals_is_followed_to_its_end():
    save(["=Fixed", "=Data!B2", *(f"=SUM(A$1:A{row})" for row in range(2, 2000))])
    written("b.xlsx", ROWS, sheet="Data")
    assert results() == [STORED] + [None] * 1999


@pytest.mark.parametrize(
    ("source", "count"), [('sheet="Data" ref="A1:B3"', 1), ('name="Fixed"', 0)]
)
def test_a_pivot_table_of_the_sheet_is_a_warning(source, count):
    save(["=1"])
    link = b'<Relationship Id="p" Type="x/pivotCacheDefinition" Target="pivot.xml"/>'
    rewrite("xl/_rels/workbook.xml.rels", b"</Relationships>", link + b"</Relationships>")
    with zipfile.ZipFile("b.xlsx", "a") as archive:
        archive.writestr("xl/pivot.xml", f"<cacheSource><worksheetSource {source}/></cacheSource>")
    warnings = written("b.xlsx", ROWS, sheet="Data")
    assert len(warnings) == count
    assert all("pivot table" in warning for warning in warnings)
