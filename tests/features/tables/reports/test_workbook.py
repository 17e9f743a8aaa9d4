"""A report as an Excel workbook, read back with openpyxl."""

import datetime
import io
import zipfile
from decimal import Decimal
from pathlib import Path

import openpyxl
import pandas as pd
import plotly.express as px
import pyarrow as pa
import pytest
from openpyxl.chart.chartspace import ChartSpace
from openpyxl.xml.functions import fromstring
from report_pages import pages

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.charts.figure import Chart
from vgd_kernel.features.tables.charts.rows import figure_of
from vgd_kernel.features.tables.nodes.report import Report
from vgd_kernel.features.tables.reports.parts import part_of
from vgd_kernel.features.tables.reports.workbook.book import workbook_of
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.toolkit.security.redaction import conceal

SALES = pd.DataFrame(
    {
        "day": pd.to_datetime(["2025-01-10", "2025-01-12", "2025-02-01", "2025-02-01"]),
        "region": ["South", "North", "South", "North"],
        "revenue": [1367201.7, 0.1 + 0.2, 10.0, 20.0],
        "cost": [900_000, 0, 5, 5],
    }
)
EUROS = {"column": "revenue", "style": "currency", "symbol": "€"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


def written(sections, **fields):
    """Return the file for some payloads by their titles, and the warnings."""
    node = Report(workbook="a.xlsx", **fields)
    parts = [part_of(node, {"payload": payload}, "", title) for title, payload in sections.items()]
    view = {"title": "Sales", "introduction": "", "warnings": ""}
    data, warnings = workbook_of(node, view, parts, redacts=False)
    return io.BytesIO(data), warnings


def book_of(sections, **fields):
    file, warnings = written(sections, **fields)
    assert warnings == []
    return openpyxl.load_workbook(file)


def figure(kind, table=SALES, **settings):
    return figure_of(table, Chart(kind, **settings))[0]


def ranges(chart):
    return [(series.val or series.yVal).numRef.f for series in chart.series]


@pytest.mark.integration
def test_a_flow_writes_a_summary_with_its_chart_and_a_sheet_for_each_region(folder):
    SALES.to_csv("sales.csv", index=False)
    flow = Flow()
    sales = flow.read_table("sales.csv")
    margin = 1 - col("cost").sum() / col("revenue").sum()
    summary = sales.group_rows(
        "region", revenue=col("revenue").sum(), margin=margin, name="Summary"
    )
    chart = summary.plot("bar", x="region", y="revenue")
    daily = sales.group_rows("region", "day", revenue=col("revenue").sum(), name="Days")
    order = [summary, chart, daily, sales]
    flow.gather(sales, daily, chart, summary).report(
        "Sales",
        order=order,
        workbook="out/sales.xlsx",
        sheets_by="region",
        totals=True,
        rows=1,
        formats={"revenue": {"symbol": "€"}, "margin": "percent"},
    )
    assert flow.run(wait=True).logs() == []

    book = openpyxl.load_workbook("out/sales.xlsx")
    assert book.sheetnames == ["Summary", "Days", "North", "South"]
    sheet = book["Summary"]
    assert [cell.number_format for cell in sheet[2]] == ["General", '"€"#,##0.00', "#,##0.0%"]
    assert [cell.value for cell in sheet[4]] == ["Total", "=SUBTOTAL(109,B2:B3)", None]
    assert (sheet.freeze_panes, sheet.auto_filter.ref) == ("A2", "A1:C3")
    assert sheet.column_dimensions["B"].width > len("€1,367,232.00")
    [native] = sheet._charts
    assert ranges(native) == ["Summary!$B$2:$B$3"]
    assert native.y_axis.number_format.formatCode == '"€"#,##0.00'
    assert (
        openpyxl.load_workbook("out/sales.xlsx", data_only=True)["Summary"]["B4"].value == 1367232
    )
    assert [row[2] for row in book["South"].values] == ["revenue", 1367201.7, 10]
    assert (folder / "sales.report.html").exists()


def test_the_message_names_the_workbook_and_a_job_keeps_a_copy(folder):
    fields = {"workbook": "out/sales-{date:%Y}"}
    [msg], errors = pages(fields, {"a": {}}, {"a": SALES}, job=str(folder / "run"))
    [path] = (folder / "out").iterdir()
    assert (errors, msg["workbook"]) == ([], str(path))
    assert path.match("sales-[12]???.xlsx")
    assert path.read_bytes() == (folder / "run" / path.name).read_bytes()
    assert msg["filename"] == str(folder / "run" / "report.report.html")
    assert msg["payload"] == Path(msg["filename"]).read_text("utf-8")
    notes = [row[0] for row in openpyxl.load_workbook(path)["Notes"].values]
    assert notes[-2:] == ["Check the data", "• row 3 <is> odd"]


def test_a_long_note_has_room_for_its_lines_on_the_printed_page(folder):
    pages({"workbook": "notes", "text": "Read this first. " * 10}, {"a": {}}, {"a": SALES})
    sheet = openpyxl.load_workbook(folder / "notes.xlsx")["Notes"]
    assert sheet.column_dimensions["A"].width < 70
    assert sheet.row_dimensions[3].height >= 45


def test_values_keep_their_types_and_text_stays_text():
    cells = {
        "=A1": ['=HYPERLINK("http://example.org")', "#N/A", "<r>007</r>", "{=1}"],
        "number": [0.1 + 0.2, None, 1e-5, -2.0],
        "exact": pd.Series([Decimal("1.10")] * 4, dtype=pd.ArrowDtype(pa.decimal128(9, 2))),
        "flag": [True, False, True, True],
        "day": pd.Series([datetime.date(2025, 1, 2)] * 4, dtype=pd.ArrowDtype(pa.date32())),
        "moment": pd.to_datetime(["2025-01-02 03:04:05"] * 4),
        "duration": pd.to_timedelta(["30h", "-1h", None, "1s"]),
        "id": [2**62] * 4,
    }
    sheet = book_of({"": pd.DataFrame(cells)})["Sales"]
    assert [(cell.value, cell.data_type) for cell in sheet["A"]] == [
        (text, "s") for text in ["=A1", *cells["=A1"]]
    ]
    assert [cell.value for cell in sheet[2]][1:] == [
        0.1 + 0.2,
        1.1,
        True,
        pd.Timestamp("2025-01-02"),
        pd.Timestamp("2025-01-02 03:04:05"),
        datetime.timedelta(hours=30),
        str(2**62),
    ]
    assert (sheet["E2"].number_format, sheet["G3"].value) == ("yyyy-mm-dd", "-01:00:00")


def test_a_sheet_has_the_rows_and_columns_that_the_page_leaves_out():
    table = pd.DataFrame({f"c{at}": range(60) for at in range(40)})
    assert book_of({"Wide": table}, rows=5)["Wide"].dimensions == "A1:AN61"


def test_single_numbers_and_texts_are_on_an_overview():
    sections = {"Table": SALES, "Growth": 0.125, "": "Sales are **up**."}
    book = book_of(sections, formats=[{"column": "Growth", "style": "percent"}])
    assert book.sheetnames == ["Overview", "Table"]
    rows = [row for row in book["Overview"].values if any(row)]
    assert rows == [("Sales", None), ("Growth", 0.125), ("Sales are up.", None)]
    assert book["Overview"]["B3"].number_format == "#,##0.0%"


@pytest.mark.exhaustive
def test_every_value_gets_a_valid_sheet_of_its_own():
    values = ["b/c", "B:C", "'x'", "History", None, "😀" * 20, "y" * 40, "y" * 41]
    table = pd.DataFrame({"key": values * 2, "n": range(16)})
    book = book_of({"All": table}, sheetsBy="key", totals=True, totalColumns="n")
    assert book.sheetnames == [
        "x", "b_c", "B_C (2)", "History (2)", "y" * 31, "y" * 27 + " (2)", "😀" * 15, "(empty)",
    ]  # fmt: skip
    assert [row[1] for row in book["(empty)"].values] == ["n", 4, 12, "=SUBTOTAL(109,B2:B3)"]


def test_sheets_follow_the_order_of_numbers_and_of_ordered_categories():
    months = pd.Categorical(["Feb", "Jan"], ["Jan", "Feb"], ordered=True)
    table = pd.DataFrame({"month": months, "week": [10, 9]})
    assert book_of({"": table}, sheetsBy="month").sheetnames == ["Jan", "Feb"]
    assert book_of({"": table}, sheetsBy="week").sheetnames == ["9", "10"]


@pytest.mark.exhaustive
def test_several_tables_are_split_but_one_with_a_row_for_each_value_is_not():
    sections = {"Goals": SALES.head(2), "Sold": SALES, "Returned": SALES.iloc[[0, 2]]}
    names = book_of(sections, sheetsBy="region").sheetnames
    assert names == ["Goals", "Sold North", "Sold South", "Returned South"]
    assert book_of({"Goals": SALES.head(2)}, sheetsBy="region").sheetnames == ["North", "South"]
    assert book_of({"Sold": SALES.head(0)}, sheetsBy="region").sheetnames == ["Sold"]


def test_a_column_that_cannot_make_sheets_is_an_error():
    with pytest.raises(VgdError, match="regoin"):
        written({"Sold": SALES}, sheetsBy="regoin")
    with pytest.raises(FlowError, match="1,001 distinct values"):
        written({"Sold": pd.DataFrame({"id": range(1001)})}, sheetsBy="id")


@pytest.mark.parametrize(
    ("fields", "text"),
    [({"sheetsBy": "region"}, "needs a workbook"), ({"workbook": "a.xls"}, "End its name in")],
)
def test_settings_that_cannot_work_are_refused(fields, text):
    with pytest.raises(ValueError, match=text):
        Report(**fields)


@pytest.mark.exhaustive
@pytest.mark.parametrize(("rows", "totals"), [(1_048_576, False), (1_048_575, True)])
def test_above_the_limit_of_excel_the_step_fails_and_the_old_file_stays(rows, totals):
    Path("a.xlsx").write_bytes(b"old")
    fields = {"workbook": "a.xlsx", "totals": totals, "totalColumns": ["n"]}
    msgs, [error] = pages(fields, {"a": {"name": "Big"}}, {"a": pd.DataFrame({"n": range(rows)})})
    assert msgs == []
    assert f'"Big" would have {rows:,} rows' in error
    assert Path("a.xlsx").read_bytes() == b"old"


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("kind", "x", "native"),
    [
        ("bar", "region", "BarChart"),
        ("line", "day", "LineChart"),
        ("line", "cost", "ScatterChart"),  # its steps are uneven
        ("area", "day", "AreaChart"),
        ("scatter", "cost", "ScatterChart"),
        ("scatter", "region", "LineChart"),  # without the line
        ("pie", "region", "PieChart"),
    ],
)
def test_a_chart_is_native_and_has_a_sheet_with_its_data(kind, x, native):
    sheet = book_of({"Chart": figure(kind, x=x, y=("revenue",))}, formats=[EUROS])["Chart"]
    [chart] = sheet._charts
    assert type(chart).__name__ == native
    assert ranges(chart) == [f"Chart!$B$2:$B${sheet.max_row}"]
    assert sum(cell.value for cell in sheet["B"][1:]) == pytest.approx(1367232)
    assert sheet["B2"].number_format == '"€"#,##0.00'
    assert sheet["A2"].is_date == (x == "day")


def test_colors_become_series_over_shared_dates_and_facets_become_charts():
    settings = {"x": "day", "y": ("revenue",)}
    colored, facets = (figure("line", **settings, **{by: "region"}) for by in ("color", "facet"))
    book = book_of({"Colors": colored, "Facets": facets}, formats=[EUROS])
    assert [row[1:] for row in book["Colors"].values] == [
        ("South", "North"), (1367201.7, None), (None, 0.1 + 0.2), (10, 20),
    ]  # fmt: skip
    assert book["Colors"]["C4"].number_format == '"€"#,##0.00'
    assert list(map(ranges, book["Facets"]._charts)) == [["Facets!$B$2:$B$4"], ["Facets!$C$2:$C$4"]]


def test_a_chart_follows_the_order_of_its_labels_and_its_title_is_no_reference():
    bars = figure("bar", x="region", y=("cost",), title="Wow!A1")
    bars["layout"]["xaxis"]["categoryarray"] = ["North", "South"]
    [sheet] = book_of({"": bars})
    assert list(sheet.values) == [("region", "cost"), ("North", 5), ("South", 900_005)]
    assert sheet._charts[0].title.tx.strRef is None


@pytest.mark.exhaustive
def test_a_figure_of_plotly_express_is_native_too():
    bars = px.bar(SALES.head(2), x="revenue", y="region", orientation="h")
    sheet = book_of({"Bars": bars}, formats=[EUROS])["Bars"]
    assert list(sheet.values) == [("region", "revenue"), ("South", 1367201.7), ("North", 0.1 + 0.2)]
    [chart] = sheet._charts
    assert (chart.barDir, chart.y_axis.number_format.formatCode) == ("bar", '"€"#,##0.00')


def test_a_chart_that_is_left_out_is_named():
    file, [warning] = written({"": figure("box", y=("cost",), title="Spread")})
    assert warning.startswith('The chart "Spread" is not in the workbook, because only bar')
    assert openpyxl.load_workbook(file).sheetnames == ["Notes"]


@pytest.mark.parametrize("url", ["", "/page"])
def test_secrets_are_hidden_where_the_page_hides_them(folder, url):
    secret = "a-workbook-secret-longer-than-the-name-of-a-sheet"
    conceal(secret)
    table = pd.DataFrame({"key": [secret, secret], secret: [1, 2]})
    fields = {"workbook": "a.xlsx", "sheetsBy": "key", "url": url}
    [msg], _ = pages(fields, {"a": {}}, {"a": table}, job=str(folder / "run"))
    with zipfile.ZipFile("a.xlsx") as archive:
        content = b"".join(map(archive.read, archive.namelist())).decode()
    assert (secret[:20] in content) == (secret in msg["payload"]) == (not url)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("kind", "values", "limits"),
    [
        ("bar", [22, 26], (0, None)),
        ("area", [22, 26], (0, None)),
        ("bar", [-22, -26], (None, 0)),
        ("bar", [-22, 26], (None, None)),
        ("line", [22, 26], (None, None)),
    ],
)
def test_the_axis_of_bars_and_areas_includes_zero(kind, values, limits):
    table = pd.DataFrame({"x": ["a", "b"], "y": values})
    file, _ = written({"Chart": figure(kind, table, x="x", y=("y",))})
    with zipfile.ZipFile(file) as archive:  # openpyxl loses the axes of an area chart
        chart = ChartSpace.from_tree(fromstring(archive.read("xl/charts/chart1.xml")))
    [axis] = (each for each in chart.chart.plotArea._axes if each.tagname == "valAx")
    assert (axis.scaling.min, axis.scaling.max) == limits


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("title", "header"),
    [
        ("Sales", "Sales"),
        ("P&L, R&D", "P&&L, R&&D"),
        ("P&G &[Page]", "P&&\u200bG &&\u200b[Page]"),
        ("x" + "&" * 300, "x" + "&&" * 124),
    ],
)
def test_the_title_is_in_the_properties_and_above_each_printed_page(title, header):
    node = Report(workbook="a.xlsx")
    parts = [part_of(node, {"payload": SALES}, "", name) for name in "ab"]
    view = {"title": title, "introduction": "", "warnings": ""}
    file = io.BytesIO(workbook_of(node, view, parts, redacts=False)[0])
    with zipfile.ZipFile(file) as archive:
        for number in (1, 2):
            xml = archive.read(f"xl/worksheets/sheet{number}.xml").decode()
            assert f"<oddHeader>&C{header}</oddHeader>" in xml.replace("&amp;", "&")
    book = openpyxl.load_workbook(file)
    assert (book.properties.title, book["a"]["A1"].value) == (title, "day")
