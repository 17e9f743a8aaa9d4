"""Writing warns only of values that are lost."""

import datetime
from decimal import Decimal

import pandas as pd
import pytest

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.partition_writing import write_partitions
from vgd_kernel.features.tables.formats.write_losses import change_notes
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.publishing import LocalPublishing


def warnings_of(cells, path, **style):
    frame = pd.DataFrame({"a": cells, "b": 1})
    save, rows = (write_partitions, [frame]) if "partition_by" in style else (write, frame)
    return save(rows, str(path), Style(**style), LocalPublishing(), Options())


def test_files_with_similar_names_may_have_different_types(tmp_path):
    for day, cell in enumerate([1, 1.5, None, []], 1):
        assert not warnings_of([cell], tmp_path / f"sales-2024-01-0{day}.parquet")


@pytest.mark.parametrize(("dtype", "count"), [("int32", 0), ("float64", 0), ("string", 1)])
def test_a_partition_key_warns_only_if_it_becomes_another_kind_of_value(dtype, count, tmp_path):
    years = pd.Series([2024]).astype(dtype)
    assert len(warnings_of(years, tmp_path / "out", partition_by=("a",))) == count


@pytest.mark.parametrize("text", ["7", "3.1", "n/a"])  # test_sqlite.py has those that would change
def test_text_that_a_numeric_sqlite_column_keeps_gets_no_warning(text, tmp_path):
    warnings_of([1], tmp_path / "t.sqlite")
    assert not warnings_of([text], tmp_path / "t.sqlite", appends=True)


@pytest.mark.parametrize("old", [None, "UTC"])
@pytest.mark.parametrize("new", [None, "UTC"])
def test_times_with_and_without_a_zone_in_one_sqlite_column_warn(old, new, tmp_path):
    path = tmp_path / "t.sqlite"
    assert not warnings_of([pd.Timestamp("2024-01-01 10:00", tz=old)], path)
    warnings = warnings_of([pd.Timestamp("2024-01-02 10:00", tz=new), None], path, appends=True)
    assert len(warnings) == (old != new)


def test_text_that_resembles_a_date_is_stored_without_a_warning(tmp_path):
    assert not warnings_of(["03/04/2024"], tmp_path / "t.sqlite")


@pytest.mark.parametrize(
    ("cell", "count"),
    [
        (Decimal("12345678901234567.89"), 1),
        (datetime.date(1899, 1, 1), 1),
        (10**17, 1),
        (Decimal("1.50"), 0),
        (datetime.date(2024, 1, 1), 0),
    ],
)
def test_cells_that_stay_exact_as_text_in_excel_are_a_note(cell, count, tmp_path):
    assert not warnings_of([cell], tmp_path / "t.xlsx")
    assert len([*change_notes(pd.DataFrame({"a": [cell]}), "excel")]) == count
