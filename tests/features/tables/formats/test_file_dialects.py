"""One table, written in all the ways that people have it, is read back as that table."""

from __future__ import annotations

import csv
import datetime
import gzip
import io
import json
import sqlite3
import zipfile
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

import openpyxl
import pandas as pd
import pytest
from pandas.testing import assert_frame_equal

from vgd_kernel.features.tables.formats import delimited
from vgd_kernel.features.tables.formats.code_export import pandas_code
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.publishing import LocalPublishing

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

NAMES = ["city", "postcode", "day", "price", "count", "note"]
ROWS = [
    ["Köln", "50667", datetime.date(2024, 3, 31), 1234.5, 12000, 'says "hi", twice; or | not'],
    ["Zürich", "08001", datetime.date(2024, 2, 1), -0.25, 3, None],
    ["NA", "01067", datetime.date(2024, 12, 5), None, -7, "two\nlines"],
    ["Málaga", "29001", None, 1000000.0, None, "=1+1"],
    ["Besançon", "25000", datetime.date(2023, 10, 13), 7.125, 0, "plain"],
] * 4
TABLE = pd.DataFrame(ROWS, columns=NAMES).astype({"count": "Int64", "day": "datetime64[us]"})

GERMAN = "Januar Februar März April Mai Juni Juli August September Oktober November Dezember"
FRENCH = "janv. févr. mars avr. mai juin juil. août sept. oct. nov. déc."


def text(
    sep: str = ",",
    *,
    decimal: str = ".",
    thousands: str = "",
    day: Any = "%Y-%m-%d",
    money: Any = "{}".format,
    above: str = "",
    below: str = "",
    end: str = "\n",
    missing: str = "",
    **dialect: Any,
) -> str:
    def cell(value: Any, name: str) -> str:
        if value is None:
            return "" if name == "note" else missing
        if isinstance(value, datetime.date):
            return value.strftime(day) if isinstance(day, str) else day(value)
        if isinstance(value, str):
            return value
        number = f"{value:,}".translate({ord(","): thousands, ord("."): decimal})
        return money(number) if name == "price" else number

    out = io.StringIO()
    writer = csv.writer(out, delimiter=sep, lineterminator=end, **dialect)
    writer.writerows([NAMES, *([cell(*pair) for pair in zip(r, NAMES, strict=True)] for r in ROWS)])
    return above + out.getvalue() + below


EXCEL_DE = {"sep": ";", "decimal": ",", "thousands": ".", "day": "%d.%m.%Y", "end": "\r\n"}
TEXTS: dict[str, bytes] = {
    "plain": text().encode(),
    "tabs": text("\t").encode(),
    "bars": text("|").encode(),
    "tildes": text("~").encode(),
    "german excel": text(**EXCEL_DE).encode("cp1252"),
    "decimal commas": text(";", decimal=",").encode(),
    "decimal commas among commas": text(decimal=",").encode(),
    "american": text(thousands=",", day="%m/%d/%Y").encode(),
    "british": text(day="%d/%m/%y").encode(),
    "swiss": text(";", thousands="'").encode(),
    "french": text(
        ";",
        decimal=",",
        thousands="\u202f",
        day=lambda d: f"{d.day} {FRENCH.split()[d.month - 1]} {d.year}",
    ).encode(),
    "german months": text(
        day=lambda d: f"{d.day}. {GERMAN.split()[d.month - 1]} {d.year}"
    ).encode(),
    "english months": text(day="%A, %B %d, %Y").encode(),
    "oracle": text(day=lambda d: d.strftime("%d-%b-%y").upper()).encode(),
    "japanese": text(day="%Y年%m月%d日").encode(),
    "midnight": text(day="%m/%d/%Y 12:00:00 AM").encode(),
    "euros": text(**EXCEL_DE, money="{} €".format).encode("cp1252"),
    "accounting": text(money=lambda n: f"(${n[1:]})" if n[0] == "-" else f"${n}").encode(),
    "trailing minus": text(money=lambda n: n[1:] + "-" if n[0] == "-" else n).encode(),
    "nulls": text(missing="NULL").encode(),
    "all quoted": text(quoting=csv.QUOTE_ALL).encode(),
    "backslashes": text(doublequote=False, escapechar="\\").encode(),
    "bom": text().encode("utf-8-sig"),
    "utf-16": text("\t", end="\r\n").encode("utf-16"),
    "utf-16 without bom": text().encode("utf-16-le"),
    "mac": text(end="\r", quoting=csv.QUOTE_ALL).encode(),
    "sep line": text("|", above="sep=|\n").encode("utf-8-sig"),
    "title": text(";", above="Sales, by city\nPrinted:;1.2.2024\n\n").encode(),
    "padded title": text(above="Sales,,,,,\n,,,,,\n", below=",,,,,\n").encode(),
    "comments": text(above="# made by x, y, z\n# v2\n").encode(),
    "copied from a chat": text(above="```csv\n", below="```\n").encode(),
    "total": text(**EXCEL_DE, below="Summe;;;4.004.965,5;47.984;\r\n").encode(),
    "sums alone": text(below=",,,4004965.5,47984,\n").encode(),
    "notes": text(below="Total,,,4004965.5,,\n\nSource: our books\n").encode(),
    "empty rows": text().replace("plain\n", "plain\n\n,,,,,\n").encode(),
    "separator at the end": text(";", end="\r\n").replace("\r\n", ";\n").encode(),
    "header again": (text() + text())[: len(text()) + len(",".join(NAMES)) + 1].encode(),
    "gzip": gzip.compress(text().encode()),
}
WITHOUT_CODE = {"header again", "merged", "columns", "zip of two"}
WRITTEN = ("csv", "tsv", "csv.gz", "xlsx", "parquet", "feather", "json", "jsonl", "sqlite")


def same(path: Path, name: str, options: Options = Options()) -> None:  # noqa: B008
    reading = read_table(str(path), options)
    assert reading.warnings == []
    assert_frame_equal(reading.frame, TABLE)
    if name in WITHOUT_CODE:
        with pytest.raises(TableError):
            pandas_code(str(path), options, "table")
        return
    code, names = pandas_code(str(path), options, "table"), {"pd": pd}
    exec("\n".join((*code.imports, *code.lines)), names)
    assert_frame_equal(names["table"], TABLE, obj="\n".join(code.lines))


@pytest.mark.parametrize("name", TEXTS)
def test_a_text_is_read_back_and_so_by_its_code(name: str, tmp_path: Path) -> None:
    path = tmp_path / ("table.csv.gz" if name == "gzip" else "table.csv")
    path.write_bytes(TEXTS[name])
    same(path, name)


@pytest.mark.parametrize("name", TEXTS)
def test_arrow_reads_what_python_reads(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "table.csv"
    path.write_bytes(TEXTS[name])
    monkeypatch.setattr(
        delimited, "SAMPLE_BYTES", len(TEXTS["plain" if name == "gzip" else name]) * 3 // 4
    )
    monkeypatch.setattr(delimited, "TAIL_BYTES", 600)
    if name not in ("backslashes", "header again"):
        monkeypatch.delattr(delimited, "split")  # Python's reader
    assert_frame_equal(read_table(str(path), Options()).frame, TABLE)


@pytest.mark.parametrize("name", [f"t.{end}" for end in WRITTEN])
def test_what_write_table_writes_is_read_back(name: str, tmp_path: Path) -> None:
    style = Style(decimal=",", encoding="utf-8-sig") if name == "t.csv" else Style()
    write(TABLE, str(tmp_path / name), style, LocalPublishing(), Options())
    assert [path.name for path in tmp_path.iterdir()] == [name]
    same(tmp_path / name, name)


def workbook(rows: list[list[Any]], merges: tuple[str, ...] = ()) -> openpyxl.Workbook:
    book = openpyxl.Workbook()
    book.active.append(["A cover"])
    sheet = book.create_sheet("Data")
    for row in rows:
        sheet.append(row)
    for cell in (cell for row in sheet for cell in row if cell.data_type == "f"):
        cell.data_type = "s"
    for merge in merges:
        sheet.merge_cells(merge)
    book.create_sheet("Other").append(["a", "b"])
    return book


def test_a_sheet_behind_a_cover_with_margin_title_and_total(tmp_path: Path) -> None:
    rows = [["Sales"], [], NAMES, *ROWS, ["Total", None, None, 4004965.5]]
    workbook([[None, *row] for row in rows], ("B1:G1",)).save(tmp_path / "t.xlsx")
    same(tmp_path / "t.xlsx", "sheet")
    reading = read_table(str(tmp_path / "t.xlsx"), Options(sheet="other"))
    assert (list(reading.frame), reading.sheets) == (["a", "b"], ["Sheet", "Data", "Other"])


@pytest.mark.parametrize("suffix", [".xlsx", ".csv"])
def test_merged_headers_are_joined(suffix: str, tmp_path: Path) -> None:
    rows = [["Region", 2023, None, 2024, None], [None, "Q1", "Q2", "Q1", "Q2"]]
    rows += [["North", 1, 2, 3, 4], ["South", 5, 6, 7, 8]]
    path = tmp_path / f"t{suffix}"
    if suffix == ".xlsx":
        workbook(rows, ("A1:A2", "B1:C1", "D1:E1")).save(path)
    else:
        path.write_text("\n".join(",".join(str(cell or "") for cell in row) for row in rows))
    frame = read_table(str(path), Options()).frame
    assert list(frame) == ["Region", "2023 Q1", "2023 Q2", "2024 Q1", "2024 Q2"]
    assert frame.to_numpy().tolist() == rows[2:]


def test_a_cell_that_spans_rows_is_the_value_of_each(tmp_path: Path) -> None:
    rows = [["region", "n"], ["North", 1], [None, 2], ["South", "3,5"]]
    workbook(rows, ("A2:A3",)).save(tmp_path / "t.xlsx")
    frame = read_table(str(tmp_path / "t.xlsx"), Options()).frame
    assert frame.to_dict("list") == {"region": ["North", "North", "South"], "n": [1, 2, 3.5]}


def test_json_in_its_shapes(tmp_path: Path) -> None:
    rows = json.loads(TABLE.to_json(orient="records", date_format="iso"))
    shapes = {
        "answer": {"count": 20, "result": {"items": rows}},
        "columns": {name: [row[name] for row in rows] for name in NAMES},
    }
    for name, value in shapes.items():
        (tmp_path / "t.json").write_text(json.dumps(value), "utf-8-sig")
        same(tmp_path / "t.json", name)
    for orient in ("split", "columns"):
        TABLE.to_json(tmp_path / "t.json", orient=orient, date_format="iso")
        same(tmp_path / "t.json", "columns")
    nested = read_table(b'[{"at": {"city": "Bonn"}, "tags": [1]}]', Options()).frame
    assert nested.to_dict("records") == [{"tags": [1], "at.city": "Bonn"}]


def test_a_table_of_a_database_is_chosen_by_name(tmp_path: Path) -> None:
    with closing(sqlite3.connect(tmp_path / "a #1?.db")) as database:
        database.execute("CREATE TABLE other (a)")
        TABLE.to_sql("my sales", database, index=False)
    same(tmp_path / "a #1?.db", "table", Options(sheet="My Sales"))


def test_a_folder_a_pattern_and_an_archive_are_one_table(tmp_path: Path) -> None:
    folder, lines = tmp_path / "in", TABLE.assign(day=TABLE.day.dt.strftime("%d/%m/%Y"))
    folder.mkdir()
    lines[:10].to_csv(folder / "1.csv", index=False)
    lines[10:].to_csv(folder / "2.csv", index=False)
    (folder / "README.txt").write_text("Our sales.")
    same(folder, "folder")
    same(folder / "*.csv", "pattern")
    with zipfile.ZipFile(tmp_path / "t.zip", "w") as archive:
        for name in ("1.csv", "2.csv"):
            archive.write(folder / name, name)
    same(tmp_path / "t.zip", "zip of two")
    named = read_table(str(folder), replace(Options(), file_column="file")).frame
    assert named["file"].tolist() == ["1.csv"] * 10 + ["2.csv"] * 10


@pytest.mark.parametrize("cell", ["1", "1.5", "2024-01-31", "2024-01-31T10:00+01:00", "true", "x"])
def test_the_cells_of_a_table_can_be_changed(cell: str) -> None:
    frame = read_table(f"a,b\n{cell},1\n{cell},2\n".encode(), Options()).frame
    frame.loc[0, "a"], frame.loc[0, "b"] = frame.loc[1, "a"], 2
    assert frame.duplicated().tolist() == [False, True]


@pytest.mark.parametrize(
    ("cells", "values", "notes"),
    [
        (("9007199254740993", "1.5"), [9007199254740993, 1.5], 0),
        (("$5.00", "€5.00"), ["$5.00", "€5.00"], 1),
        (TIMES := ["2024-03-30T00:30+01:00", "2024-04-01T00:30"], TIMES, 1),
        (("5%", "5"), ["5%", "5"], 1),
        (("$5.00", "6.00"), [5, 6], 0),
    ],
)
def test_another_file_changes_neither_digits_nor_units(tmp_path, cells, values, notes) -> None:
    for number, cell in enumerate(cells):
        (tmp_path / f"{number}.csv").write_text(f"name,v\na,{cell}\n", "utf-8")
    reading = read_table(str(tmp_path / "*.csv"), Options())
    assert (reading.frame["v"].tolist(), reading.warnings) == (values, [])
    assert sum("was read as text" in text for text in reading.notes) == notes
