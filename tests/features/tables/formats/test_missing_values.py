"""NA, NULL and the user's own markers for missing values."""

import io

import pandas as pd
import pytest
from pandas.testing import assert_frame_equal

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.code_export import pandas_code
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.reader import read_table

BIRDS = "kind,weight,sex\na,3750,male\na,NA,NA\nb,3475,NA\nb,3800,female\n"
REGIONS = "region,state,sales\nEMEA,BY,5\nNA,NA,NA\nEU,HH,7\nOther,HH,2\n"


def read(text, **options):
    return read_table(text.encode(), Options(**options))


def cells(column):
    return [None if pd.isna(cell) else cell for cell in column]


@pytest.mark.parametrize("marker", ["NA", "NULL"])
def test_a_marker_among_numbers_is_missing_in_text_too(marker):
    reading = read(BIRDS.replace("NA", marker))
    assert cells(reading.frame["sex"]) == ["male", None, None, "female"]
    assert reading.warnings == []
    assert reading.notes == [f'Cells with "{marker}" were read as empty in "sex".']


def test_a_workbook_reads_like_the_csv_file():
    rows = pd.read_csv(io.StringIO(BIRDS))
    rows.to_excel(book := io.BytesIO(), na_rep="NA", index=False)
    assert_frame_equal(read_table(book.getvalue(), Options()).frame, read(BIRDS).frame)


@pytest.mark.parametrize("number", ["1", "", "NULL"])
def test_text_keeps_a_marker_that_no_number_uses(number):
    reading = read(f"name,n\nAnn,2\nNA,{number}\nNone,3\n")
    assert (cells(reading.frame["name"]), reading.warnings) == (["Ann", "NA", "None"], [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("repeats", "most_rows"), [(1, None), (9000, None), (9000, 100)])
def test_a_quoted_marker_is_text(repeats, most_rows):
    rows = '"US",1\n"NA",NA\nNA,3\n' * repeats
    reading = read(f'"country","n"\n{rows}', most_rows=most_rows)
    assert cells(reading.frame["country"])[:3] == ["US", "NA", None]
    assert reading.frame["country"].isna().sum() == len(reading.frame) // 3
    assert reading.warnings == []


def test_na_among_codes_stays_with_one_warning_until_the_user_decides():
    reading = read(REGIONS)
    (warning,) = reading.warnings
    assert '"NA" was kept as text in "region", "state"' in warning
    assert reading.frame["region"][1] == "NA"
    as_text = read(REGIONS, types={"region": "text", "state": "text"})
    assert (as_text.frame["region"][1], as_text.warnings) == ("NA", [])
    as_missing = read(REGIONS, na_values=("NA",))
    assert (cells(as_missing.frame.iloc[1]), as_missing.warnings) == ([None] * 3, [])


def test_a_file_that_quotes_every_cell_is_ambiguous():
    reading = read('"sex","n"\n"male","1"\n"NA","NA"\n')
    assert cells(reading.frame["sex"]) == ["male", "NA"]
    assert ['"NA" was kept as text in "sex"' in text for text in reading.warnings] == [True]


def test_the_files_of_a_folder_are_judged_together(tmp_path):
    (tmp_path / "1.csv").write_text("region,note,n\nNA,late,NA\nNA,late,1\n")
    (tmp_path / "2.csv").write_text("region,note,n\nEU,NA,2\n")
    frame = read_table(str(tmp_path), Options()).frame
    assert cells(frame["region"]) == ["NA", "NA", "EU"]
    assert cells(frame["note"]) == ["late", "late", None]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("suffix", ["csv", "xlsx", "json"])
def test_the_setting_names_the_markers(tmp_path, suffix):
    rows = pd.DataFrame({"site": ["NA", "**", "b"], "n": [1, "**", 3], "t": [1.5, 2.5, -999.0]})
    path = tmp_path / f"t.{suffix}"
    if suffix == "json":
        rows.to_json(path, orient="records")
    else:
        (rows.to_csv if suffix == "csv" else rows.to_excel)(path, index=False)
    frame = Flow().read_table(str(path), na_values=["**", -999]).output()
    assert [cells(frame[name]) for name in frame] == [
        ["NA", None, "b"],
        [1, None, 3],
        [1.5, 2.5, None],
    ]


def test_the_setting_is_refused_for_parquet():
    with pytest.raises(TableError, match="Missing value markers"):
        read_table(pd.DataFrame({"a": [1]}).to_parquet(), Options(na_values=("NA",)))


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("text", "markers"),
    [(BIRDS, ()), (REGIONS, ()), (BIRDS, ("male",)), ("a,n\nNA,1\nNA,NA\n", ())],
)
def test_an_exported_script_reads_the_same(tmp_path, text, markers):
    (path := tmp_path / "t.csv").write_text(text)
    code = pandas_code(str(path), Options(na_values=markers), "table")
    exec("\n".join([*code.imports, *code.lines]), names := {"pd": pd})
    assert_frame_equal(names["table"], read(text, na_values=markers).frame)
