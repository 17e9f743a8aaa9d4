"""A scan gives exactly what the reader gives, or it leaves the files to the reader."""

import dataclasses
import datetime
from decimal import Decimal

import pandas as pd
import pyarrow as pa
import pytest
from csv_folders import write_folder
from pandas.testing import assert_frame_equal
from pyarrow import parquet
from table_chains import run

from vgd_kernel.features.tables.formats.options import Comparison, Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.sources import local_files
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.plan import delimited, lowering, sources
from vgd_kernel.features.tables.plan.delimited import RegularShapes, distinct_shapes
from vgd_kernel.features.tables.plan.files import NotScannedError
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.sources import plan_source
from vgd_kernel.features.tables.settings import TableSettings

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

HEADER = "n,price,city,day,paid,zip"
LINES = [
    f"{n},{n % 90}.25,New York {n % 9},2024-01-{n % 28 + 1:02},true,{n:05}" for n in range(6000)
]
HIDDEN_ROW = 3750
"""It is in neither end of the file, and among the rows that the reader samples."""


@pytest.fixture(autouse=True)
def small_blocks(monkeypatch):
    monkeypatch.setattr(delimited, "BLOCK_BYTES", 50_000)


def is_scanned(folder, **fields):
    """Tell whether the files are scanned; if so, check the result against the reader."""
    options = Options(**fields)
    paths = local_files(str(folder), options.guard)
    try:
        table = plan_source(str(folder), paths, paths[0].suffix[1:], options, Work(TableSettings()))
    except NotScannedError:
        return False
    reading = read_table(str(folder), options)
    frame = lowering.collect(table.query, lambda frames: [each.collect() for each in frames]).frame
    assert_frame_equal(frame, reading.frame, check_exact=True)
    assert_frame_equal(table.first_rows, frame.head(len(table.first_rows)))
    assert (table.shape, table.scan.reading.notes, table.scan.reading.warnings) == (
        frame.shape,
        reading.notes,
        reading.warnings,
    )
    return True


def with_row(folder, line, at=HIDDEN_ROW):
    (folder / "t.csv").write_bytes("\n".join([HEADER, *LINES[:at], line, *LINES[at:], ""]).encode())
    return folder


def with_cell(folder, column, cell):
    cells = dict(zip(HEADER.split(","), LINES[1].split(","), strict=True)) | {column: cell}
    return with_row(folder, ",".join(cells.values()))


REGULAR = {
    "n": ["", '""', "NA", "NULL", '"12"', "-123456789012345678"],
    "price": [
        "",
        "3",
        "1.234",
        "1.5e-07",
        "0.30000000000000004",
        "-0.0",
        "NaN",
        "1.0E10",
        "-inf",
        "1e+20",
    ],
    "city": [
        "",
        '""',
        "NA",
        "007",
        '"a, ""b"""',
        "Zürich’s",
        "#1",
        " Oslo ",
        '"a, "',
        "New York 1 ",
    ],
    "day": ["", "NA", "2024-02-29", "9999-12-31", "1000-01-01"],
    "paid": ["", "NULL", "FALSE"],
    "zip": ["", "10115"],
}
IRREGULAR = {
    "n": ["007", "n/a", '"NA"', " NA", "+1", "1.5", " 1", "9" * 19, '"1,000"'],
    "price": ["12E3", "5%", "01.5", "0.1234567890123456789", "12345678901234567.5"],
    "city": [" ", " '=1", "Oslo\xa0", "'=1", '"open', 'a"b', '"a\nb"', "a\rb"],
    "day": ["2023-02-29", "2024-01-01 10:00", "1/2/2024"],
    "paid": ["yes"],
}


@pytest.mark.long
@pytest.mark.parametrize("column", REGULAR)
def test_one_cell_in_the_middle_decides(tmp_path, column):
    for cell in REGULAR[column]:
        assert is_scanned(with_cell(tmp_path, column, cell)), cell
    for cell in IRREGULAR.get(column, ()):
        assert not is_scanned(with_cell(tmp_path, column, cell)), cell


@pytest.mark.long
@pytest.mark.parametrize("column", ["n", "price"])
def test_one_cell_decides_among_rows_of_the_same_shape(tmp_path, column):
    for cell in REGULAR[column] + IRREGULAR[column]:
        path = with_cell(tmp_path, column, cell) / "t.csv"
        path.write_text(path.read_text().replace("2024-01-", "ticket no"))
        assert is_scanned(tmp_path) == (cell in REGULAR[column]), cell


@pytest.mark.parametrize("at", [3, HIDDEN_ROW])
@pytest.mark.parametrize(
    ("line", "is_regular"),
    [
        ("NA,NULL,Oslo,NA,NA,00001", True),
        ("NA,2.25,NA,2024-01-01,true,00001", True),
        ("NA,2.25,NULL,2024-01-01,true,00001", True),  # NULL stays text
        ('NA,2.25,"a,NA,",2024-01-01,true,NA', True),
        ('NA,2.25,"NA",2024-01-01,true,00001', False),
        ("NA,2.25, NA,2024-01-01,true,00001", False),
        ("1,2.25,NA,2024-01-01,NA,00001", False),  # among booleans, it says nothing about text
    ],
)
def test_markers_are_scanned_if_they_are_empty_in_all_columns(tmp_path, line, is_regular, at):
    assert is_scanned(with_row(tmp_path, line, at)) == is_regular


def test_text_that_keeps_a_marker_is_left_to_the_reader(tmp_path):
    path = with_row(tmp_path, "NA,2.25,NA,2024-01-01,true,00001") / "t.csv"
    assert not is_scanned(tmp_path, types={"city": "text"})
    assert not is_scanned(tmp_path, comparisons=(Comparison("NA", ("city",)),))
    assert is_scanned(tmp_path, comparisons=(Comparison("NA", ("renamed",)),))
    path.write_text(path.read_text().replace("New York 1", "US").replace("New York ", "B"))
    assert not is_scanned(tmp_path)


def test_the_markers_of_one_file_apply_to_the_text_of_another(tmp_path):
    (with_cell(tmp_path, "price", "NULL") / "t.csv").rename(tmp_path / "u.csv")
    assert is_scanned(with_row(tmp_path, "1,2.25,NULL,2024-01-01,true,00001", 3))


def test_a_shape_keeps_only_leading_zeros():
    lines = b"007,-10.5,a0\n" * 270_000 + b"/:,0\n"  # slices end at every position of a line
    assert distinct_shapes(lines) == (b"099,-99.9,a0\n/:,0\n", 270_001)


def test_only_known_cells_in_their_own_columns_need_no_matching():
    shapes = RegularShapes(b",")
    for lines in (b"9,a\n99,b\n", b'9,"a,b"\n'):
        assert shapes.admit(lines, lambda _: True)
    assert shapes.admit(b'99,a\n9,b\n9,"a,b"\n', lambda _: False)
    for line in (b"a,9", b"9", b"9,a,", b"09,a", b"9,", b"", b'9,"a', b'9,a,b"') * 2:
        assert not shapes.admit(b"9,a\n" + line + b"\n", lambda _: False), line


@pytest.mark.parametrize("at", [HIDDEN_ROW, len(LINES)])
def test_irregular_rows_are_left_to_the_reader(tmp_path, at):
    for line in (HEADER, "1,2.5", f"{LINES[1]},x", ",,,,,", "Source: shop"):
        assert not is_scanned(with_row(tmp_path, line, at)), line


def test_a_column_that_is_text_only_at_both_ends_is_left_to_the_reader(tmp_path):
    cells = ["unknown" * 20] * 1000 + ["12"] * 20_000 + ["unknown" * 20] * 1000
    pd.DataFrame({"n": range(len(cells)), "x": cells}).to_csv(tmp_path / "t.csv", index=False)
    assert not is_scanned(tmp_path)


@pytest.mark.parametrize(
    "style",
    [
        lambda text: "\ufeff" + text.replace("\n", "\r\n"),
        lambda text: text.replace(",", ";").replace(".", ","),
        lambda text: text.replace(",", "\t").rstrip(),
        lambda text: text.replace("\n", ',"a, ""b"""\n').replace('"a, ""b"""', "note", 1),
        lambda text: "Sales\n\n" + text,
        lambda text: text.replace(",true", "T10:30:00,true"),
        lambda text: text.replace(",true", "T10:30:00.120Z,true"),
        lambda text: text.replace(",true", "T10:30:00.000000001+0000,true"),
        lambda text: text.replace(",true", " 10:30:00+00,true").replace(
            "1 10:30:00", "1 10:30:00.5"
        ),
    ],
)
def test_usual_dialects_are_scanned(tmp_path, style):
    path = with_cell(tmp_path, "zip", "") / "t.csv"
    path.write_bytes(style(path.read_text()).encode())
    assert is_scanned(tmp_path)


@pytest.mark.parametrize("at", [3, HIDDEN_ROW, len(LINES)])
def test_quotes_that_spark_has_escaped_are_scanned(tmp_path, at):
    assert is_scanned(with_row(tmp_path, r'1,2.25,"a \"b\", c\\",2024-01-01,true,00001', at))
    assert read_table(str(tmp_path), Options()).frame["city"][at] == 'a "b", c\\'


def test_several_files_are_scanned_if_their_types_agree(tmp_path):
    (with_cell(tmp_path, "n", "") / "t.csv").rename(tmp_path / "u[1].csv")
    assert is_scanned(with_cell(tmp_path, "n", "1"), file_column="file")
    (tmp_path / "v.csv").write_text(f"{HEADER}\n1,2.5,Oslo,2024-01-01,true,10115\n")
    assert not is_scanned(tmp_path)


VALUES = {
    "int": 2**60 + 1, "float": 0.5, "text": "a", "bool": True, "money": Decimal("1.10"),
    "day": datetime.date(2024, 1, 1), "time": pd.Timestamp("2024-01-01", tz="Europe/Berlin"),
}  # fmt: skip


@pytest.mark.parametrize("has_statistics", [True, False])
@pytest.mark.parametrize(
    "files", [[(2000, 0)], [(2000, 1)], [(5, 0), (5, 0), (2000, 1)], [(0, 0), (5, 0), (0, 5)]]
)
def test_parquet_dtypes_follow_the_empty_cells_of_all_files(tmp_path, files, has_statistics):
    schema = pa.Table.from_pylist([VALUES]).schema
    (folder := tmp_path / "year=2024").mkdir()
    for number, (filled, empty) in enumerate(files):
        table = pa.Table.from_pylist([VALUES] * filled + [{}] * empty, schema)
        parquet.write_table(table, folder / f"{number}.parquet", write_statistics=has_statistics)
    assert is_scanned(folder)
    assert is_scanned(folder, file_column="file")


def test_what_pandas_has_stored_in_parquet_is_kept(tmp_path):
    frame = pd.DataFrame({"k": pd.Categorical(["b"] * 2000 + ["a"]), "n": pd.array([1] * 2001)})
    frame.to_parquet(tmp_path / "1.parquet", row_group_size=500)
    assert is_scanned(tmp_path)
    frame[::2].to_parquet(tmp_path / "1.parquet")
    assert not is_scanned(tmp_path)
    frame.take([5, 1, 2]).to_parquet(tmp_path / "2.parquet")
    assert is_scanned(tmp_path)
    frame.assign(n=0.5).to_parquet(tmp_path / "3.parquet")
    assert not is_scanned(tmp_path)


@pytest.mark.parametrize("keys", [["year", "day", "region"], ["open"]])
def test_partitions_are_scanned_with_their_columns(tmp_path, keys):
    day = datetime.date(2024, 1, 5)
    table = {"v": [1, 2, 3], "year": [2023, None, 2024], "day": [day, day, None]}
    table |= {"region": ["N/1", "007", None], "open": [True, False, True]}
    parquet.write_to_dataset(pa.table(table), tmp_path, keys)
    assert is_scanned(tmp_path)
    assert is_scanned(tmp_path, file_column="file")


@pytest.mark.parametrize(
    "condition",
    [
        'region = "S"',
        "month(day) = 2",
        "weekday(day) = 4",
        "day in ('2024-02-01')",
        "day + 7 = '2024-02-08'",
        "day - '2024-01-31' = 1",
        "v > 0 and day = add_months('2024-01-01', 1)",
    ],
)
def test_a_filter_skips_partitions(tmp_path, condition):
    days = [f"2024-0{month}-01" for month in "123"]
    rows = pa.table({"v": [1, 2, 3], "region": [*"NSW"], "day": days})
    parquet.write_to_dataset(rows, tmp_path, ["region", "day"])
    paths = local_files(str(tmp_path), Options().guard)
    table = plan_source(str(tmp_path), paths, "parquet", Options(), Work(TableSettings()))
    query = lowering.lower(FilterRows(mode="expression", expression=condition), [table.query])
    content = paths[2].read_bytes()
    paths[2].write_bytes(content[:4] + bytes(40) + content[44:])  # the rows, but not the footer
    frame = lowering.collect(query, run).frame
    assert frame["v"].to_dict() == {1: 2}


@pytest.mark.parametrize("at", [3, HIDDEN_ROW])
def test_two_spellings_of_a_number_are_left_to_the_reader(tmp_path, at):
    assert not is_scanned(with_row(tmp_path, "1,7.250,Bonn,2024-01-01,true,00001", at))
    assert "same number" in " ".join(read_table(str(tmp_path), Options()).notes)


@pytest.mark.parametrize(
    ("usual", "odd", "day"),
    [
        (["7.50", "8.25"], "7.5", "2024-01-01"),
        (["7.250000", "8.250000"], "7.25", "Wednesday"),
        (["7.5", "7"], "7.50", "Wednesday"),
        (["7.5", "7.0"], "7.500", "2024-01-01"),
    ],
)
def test_an_unusual_cell_is_checked_after_many_usual_ones(tmp_path, usual, odd, day):
    rows = [f"{n},{usual[n % 2]},Department store {n % 9},{day}" for n in range(7000)]
    rows[HIDDEN_ROW] = f"1,{odd},Department store 1,{day}"
    (tmp_path / "t.csv").write_text("\n".join(["n,price,store,day", *rows, ""]))
    assert not is_scanned(tmp_path)
    assert read_table(str(tmp_path), Options()).frame["price"][HIDDEN_ROW] == odd


def test_a_wide_file_of_floats_is_scanned(tmp_path):
    rows = [[f"c{n}" for n in range(300)], *([f"{n}.5"] * 300 for n in range(1, 100))]
    (tmp_path / "t.csv").write_text("".join(",".join(row) + "\n" for row in rows))
    assert is_scanned(tmp_path)


@pytest.mark.parametrize("cell", ["\xa0Oslo", "Oslo\u3000", "Oslo\x85", "\u2028Oslo"])
def test_padding_outside_ascii_is_left_to_the_reader(tmp_path, cell):
    assert not is_scanned(with_cell(tmp_path, "city", cell))


def test_decimals_and_days_are_scanned_unless_a_cell_is_rounded(tmp_path):
    types = {"price": "decimal(5,2)", "day": "day"}
    for cell in ("", "-3", "999.9", "1.005"):
        assert is_scanned(with_cell(tmp_path, "price", cell), types=types) == (cell != "1.005")


@pytest.mark.parametrize("zone", ["+05:30", "+00:20"])
def test_an_offset_that_polars_lacks_is_left_to_the_reader(tmp_path, zone):
    times = pa.array([0, 1], pa.timestamp("ms", zone))
    parquet.write_table(pa.table({"t": times}), tmp_path / "t.parquet")
    assert not is_scanned(tmp_path)


@pytest.mark.parametrize("format", ["", ".15g", ".16g", ".17g", ".12f"])
def test_printed_floats_are_read_without_a_warning(tmp_path, format):
    rows = "".join(f"a,{n % 5000 / 70:{format}}\n" for n in range(20_000))
    (tmp_path / "t.csv").write_text(f"k,v\n{rows}a,\na,NaN\n")
    reading = read_table(str(tmp_path), Options())
    assert (reading.frame["v"].dtype, reading.warnings) == (float, [])
    assert is_scanned(tmp_path)


def test_nan_in_csv_is_an_empty_cell_as_in_memory(tmp_path):
    path = with_cell(tmp_path, "price", "NaN") / "t.csv"
    table = plan_source(str(path), [path], "csv", Options(), Work(TableSettings()))
    assert table.scan.frame.collect()["price"][HIDDEN_ROW] is None


@pytest.mark.parametrize(
    "seed", [pytest.param(x, marks=[pytest.mark.long] if x > 5 else []) for x in range(60)]
)
def test_a_varied_folder_is_scanned_as_it_is_read(tmp_path, seed, monkeypatch):
    options = write_folder(tmp_path, seed, is_tidy=True)
    fields = {each.name: getattr(options, each.name) for each in dataclasses.fields(options)}
    together = is_scanned(tmp_path, **fields)
    monkeypatch.setattr(delimited, "plain_layout", lambda part, options: None)
    sources._recent.clear()
    assert together or not is_scanned(tmp_path, **fields)


@pytest.mark.parametrize("fields", [{}, {"file_column": "file"}])
def test_only_the_first_of_similar_files_has_its_layout_detected(tmp_path, fields, monkeypatch):
    texts = ["\n".join([HEADER, *LINES[at : at + 50], ""]) for at in range(0, 250, 50)]
    texts[1] = "\ufeff" + texts[1].replace("\n", "\r\n")
    texts[2] = texts[2].rstrip().replace("\n120,", "\nNA,").replace("New York 3", "NA", 1)
    texts[3] = texts[3].replace("New York 4", '"Rome, Italy"').replace("true", "", 1)
    for number, text in enumerate(texts):
        (tmp_path / f"{number}.csv").write_bytes(text.encode())
    detected, read_file = [], delimited.read_file
    monkeypatch.setattr(delimited, "read_file", lambda x, y: detected.append(x) or read_file(x, y))
    assert is_scanned(tmp_path, **fields)
    assert [source.name for source in detected] == ["0.csv"]
