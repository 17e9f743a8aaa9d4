"""Folders and wildcards: which files are read, and how their columns are reconciled."""

import datetime
from decimal import Decimal
from pathlib import Path

import fsspec
import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet
from table_calls import read_files, stored

from vgd_kernel import Flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.plan import planner, sinks
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner

pytestmark = pytest.mark.usefixtures("in_empty_folder")

FLAGS = pa.table(
    {"a": [True, False, None] * 3, "b": [True] * 3 + [False] * 3 + [None] * 3, "n": range(9)}
)


@pytest.fixture
def read(tmp_path):
    def read(*texts, **options):
        for at, text in enumerate(texts):
            (tmp_path / f"{at}.csv").write_text(text)
        return read_table(str(tmp_path / "*.csv"), Options(**options))

    return read


@pytest.mark.integration
@pytest.mark.parametrize("rows", [1, 30_000])
def test_numbers_that_merge_across_csv_files_stay_text(rows):
    files = ("c,v\n" + f"{cell},1\n" * rows for cell in ("3.10", "3.1"))
    assert set(read_files(*files).frame["c"]) == {"3.1", "3.10"}
    assert set(read_files("c,v\n3.10,1\n", "c,v\n3.2,1\n").frame["c"]) == {3.1, 3.2}


@pytest.mark.integration
def test_numbered_folders_and_unlike_files_are_no_series():
    assert not stored({"kg": [1]}, "1/s-1.parquet")
    assert not stored({"kg": [1.5]}, "2/s-1.parquet")
    assert not stored({"kg": [1], "n": [1]}, "2/s-2.parquet")


@pytest.mark.integration
def test_another_file_resolves_the_dates_of_a_strict_reading():
    reading = read_files("d\n1/2/2024\n", "d\n13/2/2024\n", types={"d": "day"}, is_strict=True)
    assert reading.frame["d"][0] == datetime.date(2024, 2, 1)


@pytest.mark.integration
def test_types_that_differ_between_files_are_logged():
    stored({"v": [Decimal("1.5")], "n": [1]}, "a.parquet")
    stored({"v": [2.5, 1], "n": [1, None]}, "b.parquet")
    (note,) = read_table("*.parquet", Options()).notes
    assert '"v" got a common type' in note


@pytest.mark.integration
def test_a_zone_that_is_guessed_across_files_is_logged():
    reading = read_files("t\n2025-07-01T12:00+02:00\n", "t\n2025-12-01T12:00+01:00\n")
    assert any('"t" was read in the time zone Europe/Berlin' in note for note in reading.notes)


@pytest.mark.integration
def test_a_partition_above_the_wildcards_gets_a_warning():
    Path("m=01/k=a").mkdir(parents=True)
    parquet.write_table(FLAGS, "m=01/k=a/t.parquet")
    assert "m=01 gives no column" in read_table("m=01/*/*.parquet", Options()).warnings[0]
    for path in ("m=01/k=a", "m=01/k=a/t.parquet", "m=01/k=a/*.parquet"):
        assert "k=a gives no column" in read_table(path, Options()).warnings[0]
    assert not read_table("m=*/*/*.parquet", Options()).warnings


@pytest.mark.integration
@pytest.mark.parametrize("lazy_rows", [0, 1])
def test_a_copy_warns_of_stray_files_and_merged_blanks(lazy_rows, tmp_path, monkeypatch):
    settings = TableSettings(table_lazy_rows=lazy_rows)
    monkeypatch.setitem(runtime_services(), Planner, planner.LazyPlanner(settings))
    monkeypatch.setattr(sinks, "BATCH_CELLS", 3)
    folder, flow = tmp_path / "sales", Flow("copy")
    table = pa.table({"year": [1, 2, 2], "note": ["", None, "x"], "code": ["", "a", "b"]})
    parquet.write_to_dataset(table, folder, ["year"])
    parquet.write_table(table[:1], folder / "stray.parquet")
    for name in ("README.txt", "_SUCCESS", "year=1/.x.parquet.crc", "year=1/000000_0"):
        (folder / name).write_text("x")
    flow.read_table(str(folder)).write_table(str(tmp_path / "out.csv"))
    with flow.run() as run:
        run.wait(60)
        stray, merged = (line.text for line in run.logs())
    assert 'Skipped: "stray.parquet", "year=1/000000_0". ' in stray
    assert 'empty cells in "note" were' in merged
    assert pd.read_csv(tmp_path / "out.csv")["year"].tolist() == [1, 2, 2]


def test_remote_partitions_are_read_beside_a_stray_file(tmp_path):
    system, folder = fsspec.filesystem("memory"), f"/{tmp_path.name}"
    system.pipe({f"{folder}/{name}": b"v\n1\n" for name in ("k=1/a.csv", "k=2/a.csv", "b.csv")})
    reading = read_table(f"memory://{folder}", Options())
    system.rm(folder, recursive=True)
    assert reading.frame["k"].tolist() == [1, 2]
    assert '"b.csv"' in reading.warnings[0]


@pytest.mark.parametrize("protocol", ["", "file://"])
def test_a_delta_lake_table_is_refused(tmp_path, protocol):
    (tmp_path / "_delta_log").mkdir()
    parquet.write_table(pa.table({"v": [1]}), tmp_path / "a.parquet")
    for location in (tmp_path, tmp_path / "*.parquet"):
        with pytest.raises(TableError, match="Delta Lake"):
            read_table(f"{protocol}{location}", Options())
    assert len(read_table(f"{protocol}{tmp_path}/a.parquet", Options()).frame) == 1
    (tmp_path / "k=1").mkdir()
    (tmp_path / "a.parquet").rename(tmp_path / "k=1" / "a.parquet")
    with pytest.raises(TableError, match="Delta Lake"):
        read_table(f"{protocol}{tmp_path}/k=1", Options())


@pytest.mark.parametrize("protocol", ["", "file://"])
def test_wildcards_skip_the_unfinished_files_of_spark(tmp_path, protocol):
    for value, folder in enumerate(("done", "_temporary")):
        (tmp_path / folder).mkdir()
        parquet.write_table(pa.table({"v": [value]}), tmp_path / folder / "a.parquet")
    for pattern, values in (("**/*.parquet", [0]), ("_temporary/*.parquet", [1])):
        reading = read_table(f"{protocol}{tmp_path}/{pattern}", Options())
        assert reading.frame["v"].tolist() == values


@pytest.mark.exhaustive
def test_notes_about_several_files_spell_the_column_as_they_do(read):
    assert 'Column "Tariff"' in read("id,Tariff\n1,2\n", "id,Tariff\n1,day\n").notes[0]


@pytest.mark.exhaustive
def test_files_share_a_zone_and_keep_integers_beside_gaps(tmp_path: Path) -> None:
    (tmp_path / "1.csv").write_text("time,n\n2024-01-01T00:30+01:00,1234567890123456789")
    (tmp_path / "2.csv").write_text("time,n\n2024-07-01T00:30+02:00,")
    frame = read_table(str(tmp_path), Options()).frame
    assert (list(frame["time"].dt.day), frame["n"][0]) == ([1, 1], 1234567890123456789)
    (tmp_path / "3.csv").write_text("time,n\n2024-07-01T00:30-07:00,1")
    assert "converted to UTC" in read_table(str(tmp_path), Options()).warnings[0]
