"""Files that are read together give exactly what they give when each is read alone."""

import gzip

import pandas as pd
import pytest
from csv_folders import write_folder

from vgd_kernel.features.tables.formats import delimited, similar_files
from vgd_kernel.features.tables.formats.code_export import pandas_code
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import joined, read_parts, read_table
from vgd_kernel.model.errors import FlowError

ROWS = "city,n,price\nBonn,120,1.5\nRome,230,2.25\nOslo,340,4.5\nLyon,111,0.75\n"


def one_by_one(location, options):
    return joined(read_parts(location, options), options)


def outcome(read, folder, options):
    try:
        reading = read(str(folder), options)
    except FlowError as error:
        return str(error)
    frame = reading.frame
    cells = {name: list(map(repr, column)) for name, column in frame.items()}
    fields = ("notes", "warnings", "files", "parts", "guesses", "rules", "lines")
    return (
        list(frame.dtypes.items()),
        cells,
        repr(frame.index),
        *(getattr(reading, x) for x in fields),
    )


def assert_same(folder, options):
    assert outcome(read_table, folder, options) == outcome(one_by_one, folder, options)


def run_lengths(folder, **fields):
    assert_same(folder, Options(**fields))
    parts = read_parts(str(folder), Options(**fields), merges_similar=True)
    return [1 + len(reading.followers) for _, reading in parts]


def write(folder, *texts):
    for number, text in enumerate(texts):
        (folder / f"{number}.csv").write_bytes(text if isinstance(text, bytes) else text.encode())
    return folder


def check_seed(folder, seed, monkeypatch):
    options = write_folder(folder, seed)
    with monkeypatch.context() as patch:
        if seed % 3 == 1:
            patch.setattr(similar_files, "BATCH_BYTES", 500)
        if seed % 3 == 2:  # Arrow reads the longer files when they are alone
            patch.setattr(delimited, "SAMPLE_BYTES", 600)
        assert_same(folder, options)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(10))
def test_a_varied_folder_reads_the_same(tmp_path, seed, monkeypatch):
    check_seed(tmp_path, seed, monkeypatch)


@pytest.mark.long
@pytest.mark.parametrize("first", range(10, 410, 50))
def test_many_varied_folders_read_the_same(tmp_path, first, monkeypatch):
    for seed in range(first, first + 50):
        (folder := tmp_path / str(seed)).mkdir()
        check_seed(folder, seed, monkeypatch)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "text",
    [
        ROWS.replace("\n", "\r\n"),
        "\ufeff" + ROWS,
        ROWS.rstrip(),
        ROWS + "\n\n",
        ROWS.replace("Bonn", '"Bonn, ""Rhine"""').replace("city", '"city"'),
        ROWS.replace("Rome", '""'),
        ROWS.replace("230", "NA").replace("Oslo", "NA"),
        ROWS.replace("Bonn", "Köln").encode("cp1252"),
        ROWS.encode("utf-16"),
    ],
)
def test_files_that_differ_only_in_their_spelling_are_read_together(tmp_path, text):
    assert run_lengths(write(tmp_path, ROWS, ROWS, text, ROWS), file_column="file") == [1, 3]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("text", "remark"),
    [
        (ROWS + "All,801,7.5\n", '2.csv: Row 6 ("All") may be a total but was read as data'),
        (ROWS + "Total,801,9\n", "2.csv: Row 6 is a total and was skipped."),
        (ROWS + "Source: our books\n", "2.csv: Skipped below the table"),
        (ROWS.replace("Rome", ",,\nRome"), "2.csv: Skipped as empty: row 3."),
        (ROWS + ROWS, "2.csv: Row 6 repeats the header"),
        (ROWS.replace("230", "+230"), '2.csv: Column "n" was read as numbers, so "+230"'),
        (ROWS.replace(",2.25", ""), "2.csv: Row 3 has 2 cells instead of 3"),
    ],
)
def test_only_the_file_with_a_remark_is_read_alone(tmp_path, text, remark):
    assert run_lengths(write(tmp_path, ROWS, ROWS, text, ROWS, ROWS)) == [1, 1, 1, 2]
    reading = read_table(str(tmp_path), Options())
    assert any(each.startswith(remark) for each in reading.notes + reading.warnings)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("clear", "unclear"), [("2,5", "1,250"), ("13/01/2024", "02/01/2024")])
def test_an_ambiguous_file_borrows_its_notation_with_a_note(tmp_path, clear, unclear):
    cells = (clear, clear, clear, unclear, clear)
    assert run_lengths(write(tmp_path, *(f"n;x\n1;{x}\n" for x in cells))) == [1, 2, 1, 1]
    (note,) = read_table(str(tmp_path), Options()).notes
    assert note.startswith('3.csv: Column "x" is ambiguous, and was read with')


@pytest.mark.exhaustive
def test_files_of_a_run_are_read_again_if_another_has_text_for_their_numbers(tmp_path):
    write(tmp_path, *["n,code\n1,10\n"] * 3, "n,code\n1,007\n")
    assert run_lengths(tmp_path) == [1, 1, 1, 1]
    assert read_table(str(tmp_path), Options()).frame["code"].tolist() == ["10"] * 3 + ["007"]


def test_versions_in_different_files_of_a_run_are_compared(tmp_path):
    write(tmp_path, *(f"n,v\n1,3.{x}\n" for x in (2, 3, 1, 10)))
    assert list(read_table(str(tmp_path), Options()).frame["v"]) == ["3.2", "3.3", "3.1", "3.10"]


def test_serial_dates_of_a_spreadsheet_are_read_together(tmp_path):
    write(tmp_path, *["n,day\n1,45300\n2,45301\n"] * 3)
    assert run_lengths(tmp_path, types={"day": "date"}) == [1, 2]


def test_the_first_damaged_file_is_reported(tmp_path):
    write(tmp_path, ROWS, ROWS, ROWS + '"open,1,2\n' + ROWS, gzip.compress(ROWS.encode())[:30])
    assert outcome(read_table, tmp_path, Options()).startswith("2.csv: line 6 has an unclosed")


@pytest.mark.exhaustive
def test_partitions_keep_their_keys(tmp_path):
    for year in (2023, 2024):
        (folder := tmp_path / f"year={year}").mkdir()
        write(folder, ROWS, ROWS, ROWS)
    assert run_lengths(tmp_path) == [1, 2, 3]


@pytest.mark.exhaustive
def test_the_exported_script_gives_the_same_table(tmp_path):
    options = Options(file_column="file")
    write(tmp_path, ROWS, ROWS, ROWS.replace("230", ""), ROWS.replace("Bonn", '"a, b"'))
    code, names = pandas_code(str(tmp_path), options, "table"), {"pd": pd}
    exec("\n".join((*code.imports, *code.lines)), names)
    pd.testing.assert_frame_equal(names["table"], read_table(str(tmp_path), options).frame)
