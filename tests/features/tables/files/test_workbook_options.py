"""The formats, date format, template and order of sheets of *write table*, in flows."""

import datetime
import itertools
import zipfile
from decimal import Decimal
from pathlib import Path

import openpyxl
import pandas as pd
import pyarrow as pa
import pytest
from table_calls import written

from vgd_kernel import Flow
from vgd_kernel.features.tables.reports.column_formats import ColumnFormat
from vgd_kernel.model.errors import FlowError

FORMATS = {"revenue": {"symbol": "€", "decimals": 0}, "margin": "percent"}


@pytest.fixture(autouse=True)
def sales(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("sales.csv").write_text(
        "day,revenue,margin\n2025-01-10,1367201.7,0.31276918891959604\n2025-02-03,,0.5\n"
    )


def workbook(name="out.xlsx"):
    with Path(name).open("rb") as file:
        return openpyxl.load_workbook(file)


def run(flow):
    with flow.run(wait=True) as finished:
        return [record.text for record in finished.logs() if record.level in ("warn", "error")]


def writing(name, **fields):
    flow = Flow()
    flow.read_table("sales.csv").write_table(name, **fields)
    return flow


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("fields", [{}, {"sheet": "Added"}, {"sheet": "Old", "append": True}])
def test_formats_become_number_formats_of_unchanged_values(fields):
    if fields:
        run(writing("out.xlsx", sheet="Old"))
    assert run(writing("out.xlsx", formats=FORMATS, **fields)) == []
    sheet = workbook().worksheets[-1]
    day, revenue, margin = sheet[sheet.max_row - 1]
    assert (revenue.value, revenue.number_format) == (1367201.7, '"€"#,##0')
    assert (margin.value, margin.number_format) == (0.31276918891959604, "#,##0.0%")
    assert day.is_date


def test_a_column_is_wide_enough_for_its_formatted_numbers():
    formats = (ColumnFormat(column="n", style="currency", symbol="CHF"),)
    written("out.xlsx", {"n": [Decimal(1)] * 300 + [Decimal(-12345678)]}, formats=formats)
    assert workbook().active.column_dimensions["A"].width > len("-CHF 12,345,678.00")


@pytest.mark.exhaustive
@pytest.mark.parametrize("column", ["day", "revenu"])
def test_a_format_without_a_numeric_column_is_a_warning(column):
    (warning,) = run(writing("out.xlsx", formats={column: "number"}))
    assert f'The format of "{column}" is not used' in warning


@pytest.mark.parametrize(
    ("name", "style"),
    [
        ("out.csv", {"formats": (ColumnFormat(column="n"),)}),
        ("out.xlsx", {"date_format": "%d"}),
        ("out.parquet", {"date_format": "%d"}),
    ],
)
def test_an_option_of_another_format_is_refused(name, style):
    with pytest.raises(FlowError, match="applies only to"):
        written(name, {"n": [1]}, **style)


def test_the_fields_that_a_chosen_format_hides_are_ignored():
    written(
        "out.parquet",
        {"day": [datetime.date(2025, 1, 1)]},
        format="parquet",
        template="t.xlsx",
        date_format="%d",
    )
    assert pd.read_parquet("out.parquet")["day"].tolist() == [datetime.date(2025, 1, 1)]


def test_the_date_format_applies_to_every_kind_of_date():
    day, time = datetime.date(9999, 12, 31), pd.Timestamp("2025-01-10 23:30")
    columns = {
        "naive": [time, None],
        "zoned": [time.tz_localize("Asia/Tokyo"), None],
        "arrow": pd.array([day, None], pd.ArrowDtype(pa.date32())),
        "mixed": ["open", day],
        "text": ["2025-01-10", "a"],
    }
    written("out.csv", columns, date_format="%-d.%m.%Y %H")
    assert Path("out.csv").read_text().splitlines()[1:] == [
        "10.01.2025 23,10.01.2025 23,31.12.9999 00,open,2025-01-10",
        ",,,31.12.9999 00,a",
    ]


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", ["out.csv", "out.json", "out.jsonl"])
def test_appended_rows_get_the_date_format(name):
    for _ in range(2):
        assert run(writing(name, date_format="%d.%m.%Y", append=True)) == []
    assert Path(name).read_text().count("03.02.2025") == 2


def contents(name):
    if not name.endswith(".xlsx"):
        return Path(name).read_bytes()
    with zipfile.ZipFile(name) as archive:
        return [archive.read(part) for part in archive.namelist() if part.startswith("xl/")]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("name", "fields"),
    [
        ("out.xlsx", {"formats": FORMATS}),
        ("out.csv", {"date_format": "%-d %b %y", "decimal": ","}),
        ("out.json", {"date_format": "%d.%m.%Y"}),
    ],
)
def test_the_exported_script_writes_the_same_file(name, fields):
    flow = writing(name, **fields)
    run(flow)
    expected = contents(name)
    Path(name).unlink()
    exec(flow.to_python("pandas"), {})
    assert contents(name) == expected


@pytest.mark.exhaustive
def test_the_export_says_that_it_cannot_fill_a_template():
    with pytest.raises(FlowError, match="cannot fill a template"):
        writing("out.xlsx", template="t.xlsx").to_python("pandas")


def write_in_turn(sheets, turns, template_at=""):
    """Run a flow with a step for each sheet, which get their tables in the order of the turns."""
    flow = Flow()
    for sheet in sheets:
        template = {"template": "t.xlsx"} if sheet == template_at else {}
        flow.add("inject", name=sheet).write_table("out.xlsx", sheet=sheet, **template)
    with flow.run() as live:
        for sheet in turns:
            live.send(sheet, {"payload": [{"n": 1}]})
            assert live.wait(60)
        assert [record.text for record in live.logs() if record.level != "info"] == []


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("turns", [*map("".join, itertools.permutations("CAB"))])
def test_new_sheets_follow_the_steps_whichever_finishes_first(turns):
    write_in_turn("CAB", turns)
    book = workbook()
    assert book.sheetnames == list("CAB")
    assert book.active.title == "C"


@pytest.mark.exhaustive
def test_a_step_that_runs_later_still_gets_its_place():
    for turn in "DBAC":
        write_in_turn("ABCD", turn)
    assert workbook().sheetnames == list("ABCD")


@pytest.mark.exhaustive
def test_existing_sheets_never_move():
    write_in_turn("BA", "AB")
    write_in_turn("DABC", "CBAD")
    assert workbook().sheetnames == list("BADC")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("turns", ["BAC", "CAB"])
def test_the_steps_of_a_workbook_share_its_template(turns):
    written("t.xlsx", {"old": [0]}, sheet="Front")
    write_in_turn("ABC", turns, template_at="A")
    assert workbook().sheetnames == ["Front", *"ABC"]


@pytest.mark.exhaustive
def test_two_templates_for_one_workbook_are_refused():
    flow = Flow()
    for name in "ab":
        written(f"{name}.xlsx", {"old": [0]})
        flow.read_table("sales.csv").write_table("out.xlsx", sheet=name, template=f"{name}.xlsx")
    with pytest.raises(FlowError, match="different templates"):
        run(flow)
    assert not Path("out.xlsx").exists()


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("name", "format", "advice"),
    [
        ("out.csv", "excel", ".xlsx"),
        ("out.TXT", "parquet", ".parquet"),
        ("out.xlsx", "csv", ".csv"),
        ("out.csv.gz", "json", ".json"),
        ("out.tsv", "csv", ""),
        ("out.txt", "json", ""),
        ("out.json", "jsonl", ""),
        ("out.dat", "excel", ""),
    ],
)
def test_a_format_that_contradicts_the_extension_is_a_warning(name, format, advice):
    warnings = written(name, {"n": [1]}, format=format)
    assert len(warnings) == bool(advice)
    assert all(f"Change the extension to {advice}," in warning for warning in warnings)
