"""What becomes of a template's formulas, and of what stands below its table."""

import re
import zipfile
from pathlib import Path

import openpyxl
import pytest
import xlsxwriter
from table_calls import written

from vgd_kernel.features.tables.refusal import RefusalError

HEADER = ["item", "amount", "more"]
THREE = [["x", 1], ["y", 2], ["z", 3]]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(*rows, front=(), change=None):
    """Save a header in A1:C1 of Data with some rows, and formulas in every second row of Front."""
    with xlsxwriter.Workbook("t.xlsx") as book:
        data, first = book.add_worksheet("Data"), book.add_worksheet("Front")
        for at, row in enumerate([HEADER, *rows]):
            data.write_row(at, 0, row)
        for at, formula in enumerate(front):
            first.write(2 * at, 0, formula)
        if change:
            change(book, data, first)


def fill(count=5, **style):
    columns = {"item": ["a"] * count, "amount": [10] * count}
    return written("out.xlsx", columns, sheet="Data", template="t.xlsx", **style)


def sheet(title="Data"):
    with Path("out.xlsx").open("rb") as file:
        return openpyxl.load_workbook(file)[title]


def column(letter, title="Data"):
    return [cell.value for cell in sheet(title)[letter]]


def part(name):
    with zipfile.ZipFile("out.xlsx") as archive:
        return archive.read(f"xl/{name}.xml").decode()


def edit(name, change, **added):
    with zipfile.ZipFile("t.xlsx") as archive:
        parts = {each: archive.read(each).decode() for each in archive.namelist()}
    with zipfile.ZipFile("t.xlsx", "w") as archive:
        for each, xml in (parts | {name: change(parts[name])} | added).items():
            archive.writestr(each, xml)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("samples", "expected"),
    [
        (["=B2", "=C2+B3", "=C3+B4"], ["=B2", "=C2+B3", "=C3+B4", "=C4+B5"]),
        ([100, "=C2+B3"], [100, "=C2+B3", "=C3+B4", "=C4+B5"]),
        (["=B2*2", None], ["=B2*2", "=B3*2", "=B4*2", "=B5*2"]),
        (["=B2", "=B3-B2"], ["=B2", "=B3-B2", "=B4-B3", "=B5-B4"]),
        ([0, "=SUM(B$2:B2)"], [0, "=SUM(B$2:B2)", "=SUM(B$2:B3)", "=SUM(B$2:B4)"]),
        (["=B2/SUM(B2:B3)", "=B3/SUM(B2:B3)"], [f"=B{x}/SUM(B2:B5)" for x in range(2, 6)]),
        (["=SUM(B2:INDEX(B:B,9))\n+B2"], [f"=SUM(B{x}:INDEX(B:B,9))\n+B{x}" for x in range(2, 6)]),
    ],
)
def test_each_sample_row_keeps_its_formula_and_the_last_is_filled_down(samples, expected):
    save(*(["x", 1, formula] for formula in samples))
    assert fill(4) == []
    assert column("C")[1:] == expected


def test_sample_formulas_without_a_pattern_are_a_warning():
    save(*(["x", 1, f"=B{row}*{row}"] for row in (2, 3, 4)))
    (warning,) = fill(4)
    assert "Data!C3 and Data!C4" in warning
    assert column("C")[1:] == ["=B2*2", "=B3*3", "=B4*4", "=B5*4"]


def test_formulas_elsewhere_that_end_with_the_samples_are_a_warning():
    save(*THREE, change=lambda _, __, x: x.write_column("A1", [f"=Data!B{y}" for y in (2, 3, 4)]))
    (warning,) = fill()
    assert "the formulas down to Front!A3" in warning


def test_a_shared_block_and_array_formulas_are_filled_down():
    def others(_, data, __):
        data.write_row("D1", ["next", "largest"])
        for row in (2, 3):
            data.write_row(f"C{row}", [f"=B{row}*1.1", f"=C{row}*1.1"])
            data.write(f"E{row}", f"{{=MAX(IF($A$2:$A$3=A{row},$B$2:$B$3))}}")

    def shared(xml):
        xml = xml.replace("<f>B2*1.1", '<f t="shared" ref="C2:D3" si="0">B2*1.1')
        return re.sub(r"<f>[^<]*</f>", '<f t="shared" si="0"/>', xml)

    save(*THREE[:2], change=others)
    edit("xl/worksheets/sheet1.xml", shared)
    assert fill(3) == []
    assert column("D")[1:] == ["=C2*1.1", "=C3*1.1", "=C4*1.1"]
    last = column("E")[-1]
    assert (last.ref, last.text) == ("E4", "=MAX(IF($A$2:$A$4=A4,$B$2:$B$4))")


def test_a_lone_reference_to_the_only_sample_row_grows_in_a_chart_or_an_aggregate():
    def chart(book, _, front):
        bars = book.add_chart({"type": "column"})
        bars.add_series({"name": "=Data!$A$2", "categories": "=Data!$A$2", "values": "=Data!$B$2"})
        front.insert_chart("D1", bars)

    formulas = {
        "=SUM(Data!B2)": "=SUM(Data!B2:B6)",
        "=SUMIF(Data!A2,Data!A2,Data!B2)": "=SUMIF(Data!A2:A6,Data!A2,Data!B2:B6)",
        '=SUM(INDIRECT("Data!B2:B2"))': '=SUM(INDIRECT("Data!B2:B6"))',
        "=Data!B2": "=Data!B2",
        "=SUM(Data!B2*2,ROUND(Data!B2,0))": "=SUM(Data!B2*2,ROUND(Data!B2,0))",
    }
    save(THREE[0], ["Total", "=SUM(B2)"], ["Tax", "=B3*0.2"], front=formulas, change=chart)
    assert fill() == []
    assert column("A", "Front")[::2] == [*formulas.values()]
    assert column("B")[-2:] == ["=SUM(B2:B6)", "=B7*0.2"]
    sources = re.findall("<c:f>(.*?)</c:f>", part("charts/chart1"))
    assert sources == ["Data!$A$2", "Data!$A$2:$A$6", "Data!$B$2:$B$6"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("samples", [1, 3])
def test_a_pivot_table_grows_and_refreshes_when_it_is_opened(samples):
    save(*THREE[:samples])
    link = '<Relationship Id="p" Type="x/pivotCacheDefinition" Target="pivot.xml"/></Rel'
    cache = f'<cache><worksheetSource ref="A1:B{samples + 1}" sheet="Data"/></cache>'
    edit(
        "xl/_rels/workbook.xml.rels", lambda x: x.replace("</Rel", link), **{"xl/pivot.xml": cache}
    )
    for count in (1, 20):
        assert fill(count) == []
    assert '<cache refreshOnLoad="1"><worksheetSource ref="A1:B21"' in part("pivot")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("counts", [[7], [9, 0, 7], [2]])
def test_what_stands_below_the_table_moves_with_all_that_belongs_to_it(counts):
    def below(book, data, _):
        data.set_row(4, 45)
        data.merge_range("A7:E7", "Signed", book.add_format({"bold": True}))
        data.write_url("A8", "https://example.org")
        data.write_comment("B5", "Checked")
        data.conditional_format("B5", {"type": "formula", "criteria": "=B5>MAX(B2:B4)"})
        data.print_area("A1:E8")
        data.set_h_pagebreaks([6])
        chart = book.add_chart({"type": "column"})
        chart.add_series({"values": "=Data!$B$2:$B$4"})
        data.insert_chart("A10", chart)

    save(*THREE, ["Total", "=SUM(B2:B4)", "=B4", "net"], front=["=Data!B5"], change=below)
    for count in counts:
        assert fill(count) == []
    data, last = sheet(), counts[-1] + 1
    assert [x.value for x in data[last + 1]][:4] == [
        "Total",
        f"=SUM(B2:B{last})",
        f"=B{last}",
        "net",
    ]
    assert column("A")[1:last] == ["a"] * counts[-1]
    assert column("A", "Front") == [f"=Data!B{last + 1}"]
    assert {x: at.height for x, at in data.row_dimensions.items() if at.height} == {last + 1: 45}
    assert [*map(str, data.merged_cells.ranges)] == [f"A{last + 3}:E{last + 3}"]
    assert data[f"A{last + 4}"].hyperlink.target == "https://example.org"
    assert data[f"B{last + 1}"].comment.text == "Checked"
    (rules,) = data.conditional_formatting
    assert (rules.sqref, rules.rules[0].formula) == (
        f"B{last + 1}",
        [f"B{last + 1}>MAX(B2:B{last})"],
    )
    assert data.print_area == f"'Data'!$A$1:$E${last + 4}"
    assert [each.id for each in data.row_breaks.brk] == [last + 2]
    assert data._charts[0].anchor._from.row == last + 5


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("below", "expected"),
    [
        ([["Source: ERP"]], [("Source: ERP", None, None)]),
        ([[], ["Rate", 0.2]], [(None,) * 3, ("Rate", 0.2, None)]),
        ([["Closing", None, "=B4"]], [("Closing", None, "=B6")]),
        (
            [["Discount", -1], ["Total", "=SUM(B2:B4)+B5"]],
            [("Discount", -1, None), ("Total", "=SUM(B2:B6)+B7", None)],
        ),
        ([["next", "=B4+1"], ["gap", None], ["last", 1]], []),
    ],
)
def test_the_samples_end_at_a_gap_a_total_or_a_note(below, expected):
    save(*THREE, *below)
    assert fill() == []
    assert list(sheet().values)[6:] == expected


def test_cells_beside_the_table_stay_while_its_total_moves():
    save(
        *THREE, ["Total", "=SUM(B2:B4)"], change=lambda _, x, __: x.write_column("E2", ["=B5"] * 5)
    )
    assert fill() == []
    assert (column("E")[1:], column("B")[-1]) == (["=B7"] * 5 + [None], "=SUM(B2:B6)")


def test_an_excel_table_keeps_its_total_row():
    columns = [
        {"header": "item"},
        {"header": "amount", "total_function": "sum"},
        {"header": "more"},
    ]
    options = {"columns": columns, "total_row": True}
    save(*THREE, change=lambda _, data, __: data.add_table("A1:C5", options))
    assert fill() == fill(2, appends=True) == []
    table = sheet().tables["Table1"]
    assert (table.ref, table.autoFilter.ref) == ("A1:C9", "A1:C8")
    assert column("B")[1:] == [10] * 7 + ["=SUBTOTAL(109,[amount])"]


def merged_under_a_side(book, data, _):
    data.write("E1", "Side")
    data.merge_range("A6:E6", "Signed")


def series_in_rows(book, data, front):
    chart = book.add_chart({"type": "column"})
    chart.add_series({"values": "=Data!$B$4:$C$4"})
    front.insert_chart("D1", chart)


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("change", "count", "cause"),
    [
        (lambda _, x, __: x.write("B5", "=B2+B3+B4"), 5, "Data!B5 reads sample rows one by"),
        (lambda _, __, x: x.write("A1", "=Data!B4-Data!B3"), 5, "Front!A1 reads sample rows one"),
        (lambda _, __, x: x.write("A1", "=SUM(Data!B3:B4)"), 5, "Front!A1 reads only the last"),
        (lambda _, __, x: x.write("A1", "=SUM(Data:Front!B2:B4)"), 5, "Front!A1 reads several"),
        (lambda _, __, x: x.write("A1", "=Data!B2)"), 5, "Front!A1 has a formula that cannot"),
        (lambda _, x, __: x.write("A6", "=B3"), 1, "Data!A6 reads B3, but the table has fewer"),
        (lambda _, x, __: x.write("B2", "=SUM(B3:B4)"), 5, "Data!B2 sums up its column"),
        (lambda _, x, __: x.write_array_formula("C2:C3", "{=B2:B3}"), 5, "Data!C2 is an array"),
        (
            lambda _, __, x: x.write_array_formula("A1:A3", "{=Data!B2:B4}"),
            5,
            "Front!A1 is an array",
        ),
        (merged_under_a_side, 5, "Data!A6:E6 belong together"),
        (series_in_rows, 5, "a chart has the sample row"),
    ],
)
def test_what_cannot_be_kept_right_fails_and_names_the_cell(change, count, cause):
    save(*THREE, change=change)
    with pytest.raises(RefusalError, match=cause):
        fill(count)
    assert not Path("out.xlsx").exists()


def test_a_column_without_a_heading_does_not_replace_a_formula():
    save(["x", 1, 2, "=B2*2"])
    with pytest.raises(RefusalError, match='Data!D2 has a formula where the column "new" would go'):
        written("out.xlsx", dict.fromkeys([*HEADER, "new"], (1,)), sheet="Data", template="t.xlsx")
