"""Ranges over a template's sample rows span the written rows, and charts lose outdated copies."""

import json
import re
import zipfile
from pathlib import Path

import openpyxl
import pytest
import xlsxwriter
from table_calls import written


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(front=(), *, filled="=B{row}*2", samples=2, charts=(), change=None):
    """Save Data and More with headers in A3:C3, and formulas in every second row of Front."""
    with xlsxwriter.Workbook("t.xlsx") as book:
        first = book.add_worksheet("Front")
        for at, formula in enumerate(front):
            first.write_formula(2 * at, 0, formula, None, 30)
        first.write_column("E1", [7, 8])
        for sheet in map(book.add_worksheet, ["Data", "More"]):
            sheet.write_row("A3", ["a", "b", "c"])
            sheet.write_column("G4", [1, 2])
            for row in range(4, 4 + samples):
                sheet.write_row(row - 1, 0, ["old", 15, filled.format(row=row)])
        for cells in charts:
            chart = book.add_chart({"type": "column"})
            chart.add_series({"values": cells})
            first.insert_chart("H1", chart)
        if change:
            change(book, *book.worksheets())


def fill(count, name="out.xlsx", **style):
    columns = {"a": ["x"] * count, "b": [1] * count}
    return written(name, columns, **{"sheet": "Data", "template": "t.xlsx", **style})


def workbook(name="out.xlsx"):
    with Path(name).open("rb") as file:
        return openpyxl.load_workbook(file)


def column(sheet="Front", letter="A", name="out.xlsx"):
    return [x.value for x in workbook(name)[sheet][letter] if str(x.value).startswith("=")]


def chart_sources(name="out.xlsx"):
    """Return whether each range of a chart has a copy of its cells."""
    with zipfile.ZipFile(name) as archive:
        xml = "".join(archive.read(x).decode() for x in archive.namelist() if "charts/chart" in x)
    return {x: bool(cache) for x, cache in re.findall(r"<c:f>(.*?)</c:f>(<c:\w+Cache>)?", xml)}


FITTED = [
    "=SUM(Data!B4:B{0})", "=SUM('Data'!$B$3:$B${0})", '=VLOOKUP("<&",Data!A4:C{0},2,0)',
    "=SUM(data!4:{0})", "=SUMPRODUCT(Data!B4:B{0},Data!C4:C{0})", "=Data!B{0}",
]  # fmt: skip
UNTOUCHED = [
    "=Data!B4", "=SUM(Data!B:B)", "=SUM(Data!B4:B999)", "=COUNTA(Data!A3:C3)",
    "=SUM(Data!G4:G5)", "=SUM(More!B4:B5)", "=SUM(B4:B5)", '="Data!B4:B5"', "=SUM([1]Data!B4:B5)",
]  # fmt: skip


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("counts", [[6], [1], [0], [6, 3], [0, 6], [1, 6]])
def test_exactly_the_ranges_over_the_sample_rows_span_the_written_rows(counts):
    def others(book, front, data, _):
        book.define_name("Amounts", "=Data!$B$4:$B$5")
        front.data_validation("D1", {"validate": "list", "source": "=Data!$A$4:$A$5"})
        data.write_formula("E5", "=SUM(B4:B5)")

    save([x.format(5) for x in FITTED] + UNTOUCHED, charts=["=Data!$B$4:$B$5"], change=others)
    for count in counts:
        assert fill(count) == []
    last, book = 3 + max(1, counts[-1]), workbook()
    assert column() == [x.format(last) for x in FITTED] + UNTOUCHED
    assert book.defined_names["Amounts"].value == f"Data!$B$4:$B${last}"
    assert book["Front"].data_validations.dataValidation[0].formula1 == f"Data!$A$4:$A${last}"
    assert book["Data"]["E5"].value == f"=SUM(B4:B{last})"
    assert chart_sources() == {f"Data!$B$4:$B${last}": False}


@pytest.mark.exhaustive
@pytest.mark.parametrize("samples", [1, 2])
def test_a_filled_down_formula_keeps_its_own_row_and_its_running_range(samples):
    formula = "=SUM(A{row}:B{row})+SUM(B$4:B{row})/SUM(B$4:B$END)"
    save(filled=formula.replace("END", str(3 + samples)), samples=samples)
    for count in (1, 4):
        assert fill(count) == []
    assert column("Data", "C") == [formula.replace("END", "7").format(row=x) for x in range(4, 8)]


def test_running_ranges_on_another_sheet_stay_without_a_warning():
    running = [f"=SUM(Data!B$4:B{row})+SUM(Data!A{row}:B{row})" for row in (4, 5, 6)]
    save(change=lambda _, front, *__: front.write_column("A1", running))
    assert fill(9) == []
    assert column() == running


def test_a_list_of_the_sample_rows_keeps_its_last_row_with_a_warning():
    listed = ["=Data!B4", "=Data!B5"]
    save(change=lambda _, front, *__: front.write_column("A1", listed))
    (warning,) = fill(9)
    assert "the formulas down to Front!A2" in warning
    assert column() == listed


def test_a_shared_formula_is_fitted_unless_it_runs_down():
    save(["=SUM(Data!B$4:B5)", "=SUM(Data!B4:B5)"])
    with zipfile.ZipFile("t.xlsx") as archive:
        parts = {name: archive.read(name) for name in archive.namelist()}
    with zipfile.ZipFile("t.xlsx", "w") as archive:
        for name, data in parts.items():
            down = data.replace(b"<f>SUM(Data!B$", b'<f t="shared" ref="A1:A2" si="0">SUM(Data!B$')
            across = down.replace(b"<f>SUM(Data", b'<f t="shared" ref="A3:B3" si="1">SUM(Data')
            archive.writestr(name, across)
    assert fill(4) == []
    assert column() == ["=SUM(Data!B$4:B5)", "=SUM(Data!B4:B7)"]


def test_ranges_over_the_first_samples_are_one_warning_also_if_a_table_ended_with_them():
    save(["=SUM(Data!B4:B5)", "=MAX(Data!B4:B5)", "=SUM(Data!B4:B6)"], samples=3)
    assert fill(2) == []
    (warning,) = fill(9)
    assert "now ends in row 12" in warning
    assert "Data!B4:B5 in Front!A1, Data!B4:B5 in Front!A3." in warning
    assert column()[::2] == ["=SUM(Data!B4:B5)", "=SUM(Data!B4:B12)"]


def test_a_range_with_spare_rows_grows_when_they_are_used_up():
    save(["=SUM(Data!B4:B6)", "=SUM(Data!B5:B8)"])
    assert fill(9) == []
    assert column() == ["=SUM(Data!B4:B12)", "=SUM(Data!B5:B12)"]
    assert fill(1) == []
    assert column() == ["=SUM(Data!B4:B6)", "=SUM(Data!B5:B8)"]


def test_sheets_that_refer_to_each_other_are_filled_in_any_order():
    save(["=SUM(Data!B4:B5,More!B4:B5)"], filled="=SUM(Data!$B$4:$B$5,More!$B$4:$B$5)")
    for sheet, count in [("Data", 3), ("More", 4), ("Data", 5), ("More", 6), ("More", 7)]:
        assert fill(count, sheet=sheet) == []
    assert column() == ["=SUM(Data!B4:B8,More!B4:B10)"]
    assert {*column("Data", "C"), *column("More", "C")} == {"=SUM(Data!$B$4:$B$8,More!$B$4:$B$10)"}


def test_appends_extend_the_ranges_also_after_someone_has_saved_the_file():
    save(["=SUM(Data!B4:B5)"], filled="=SUM($B$4:$B$5)")
    for _ in range(2):
        assert fill(2, appends=True) == []
    workbook().save("out.xlsx")
    assert fill(2, appends=True) == []
    assert (column(), {*column("Data", "C")}) == (["=SUM(Data!B4:B11)"], {"=SUM($B$4:$B$11)"})


@pytest.mark.exhaustive
def test_a_file_that_is_its_own_template_is_fitted_each_time():
    save(["=SUM(Data!B4:B5)"])
    for count in (6, 0, 3):
        assert fill(count, "t.xlsx") == []
    assert column(name="t.xlsx") == ["=SUM(Data!B4:B6)"]


@pytest.mark.exhaustive
def test_a_total_is_no_sample_row():
    save(["=SUM(Data!B4:B5)"], change=lambda _, __, data, ___: data.write("B7", "=SUM(B4:B5)"))
    assert fill(9) == []
    assert column() == ["=SUM(Data!B4:B12)"]
    assert workbook()["Data"]["B14"].value == "=SUM(B4:B12)"


@pytest.mark.exhaustive
def test_a_workbook_whose_notes_have_no_extents_is_continued():
    save(["=SUM(Data!B4:B5)"])
    fill(2, sheet="New")
    fill(2)
    with zipfile.ZipFile("out.xlsx", "a") as archive:
        notes = json.loads(archive.comment)
        del notes["\0extents"]
        archive.comment = json.dumps(notes).encode()
    assert fill(4) == []
    assert (column(), workbook().sheetnames[-1]) == (["=SUM(Data!B4:B7)"], "New")


@pytest.mark.exhaustive
def test_a_workbook_whose_extents_list_their_ends_is_appended_to():
    save(["=SUM(Data!B4:B5)"])
    fill(3)
    with zipfile.ZipFile("out.xlsx", "a") as archive:
        notes = json.loads(archive.comment) | {"\0extents": {"data": [1, 3, 3, [5], 6]}}
        archive.comment = json.dumps(notes).encode()
    assert fill(2, appends=True) == []
    assert (column(), column("Data", "C")[-1]) == (["=SUM(Data!B4:B8)"], "=B8*2")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("template", ["t.xlsx", ""])
def test_exactly_the_charts_over_outdated_cells_lose_their_copies(template):
    cached = {
        "Data!$B$4:$B$9": False,
        "Front!$A$1:$A$2": False,
        "Front!$A$3:$A$4": True,
        "Front!$E$1:$E$2": True,
        "More!$B$4:$B$5": True,
        "Data!$G$4:$G$5": bool(template),  # a template keeps the cells beside the table
    }
    save(["=Data!B4", "=More!B4"], charts=[f"={cells}" for cells in cached])
    assert chart_sources("t.xlsx") == dict.fromkeys(cached, True)
    name = "out.xlsx" if template else "t.xlsx"
    assert fill(3, name, template=template) == []
    assert chart_sources(name) == cached
