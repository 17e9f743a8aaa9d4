"""Write table updates Parquet files and partitions by key."""

from datetime import date
from decimal import Decimal
from pathlib import Path
from uuid import UUID

import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet

from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.partition_writing import write_partitions
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.publishing import LocalPublishing


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def store(keys=("id",), appends=False, **columns):
    style = Style(partition_by=("shop",), keys=keys, appends=appends)
    return write_partitions([pd.DataFrame(columns)], "out", style, LocalPublishing(), Options())


def stored():
    return sorted(pd.read_parquet("out").itertuples(index=False, name=None))


def files():
    return sorted(path.as_posix() for path in Path("out").rglob("*.parquet"))


def test_a_corrected_row_moves_to_its_new_partition():
    store(id=[1, 2, 3], n=[1, 2, 3], shop=["a", "a", "b"])
    assert store(id=[2, 3, 4], n=[20, 30, 40], shop=["c", "a", "a"]) == []
    assert stored() == [(1, 1, "a"), (2, 20, "c"), (3, 30, "a"), (4, 40, "a")]
    assert files() == ["out/shop=a/part-0.parquet", "out/shop=c/part-0.parquet"]


def test_a_key_that_a_crash_has_left_twice_is_repaired():
    store(id=[1, 2], shop=["a", "a"])
    store(keys=(), appends=True, id=[1, 1], shop=["a", "b"])
    store(id=[1], shop=["b"])
    assert stored() == [(1, "b"), (2, "a")]


@pytest.mark.exhaustive
@pytest.mark.parametrize("keys", [("shop", "id"), ("shop",)])
def test_a_partition_column_may_be_a_key(keys):
    store(keys, id=[1, 1, 2], n=0, shop=["a", "b", "c"])
    store(keys, id=[1], n=9, shop=["a"])
    assert stored() == [(1, 0, "b"), (1, 9, "a"), (2, 0, "c")]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("old", "new"),
    [
        (pd.array([7], "int32"), [7]),
        (pd.Categorical(["x"]), ["x"]),
        pytest.param([UUID(int=7)], [UUID(int=7)], marks=pytest.mark.integration),
    ],
)
def test_keys_match_by_value(old, new):
    try:
        pa.array(new)
    except pa.ArrowInvalid:
        pytest.skip("this Arrow cannot convert Python's UUIDs")
    store(id=old, shop=["a"])
    store(id=new, shop=["b"])
    assert files() == ["out/shop=b/part-0.parquet"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("ids", "error"),
    [([2, 2], "same key"), ([2, None], "is empty in 1 row"), (["1", "2"], "int64 in the stored")],
)
def test_bad_keys_change_nothing(ids, error):
    store(id=[1], shop=["a"])
    with pytest.raises(TableError, match=error):
        store(id=ids, shop=["b", "c"])
    assert stored() == [(1, "a")]


def test_a_single_file_is_updated_and_other_formats_are_refused():
    def update(name, **columns):
        write(pd.DataFrame(columns), name, Style(keys=("id",)), LocalPublishing(), Options())

    update("a.parquet", id=[1, 2], n=[1, 2])
    update("a.parquet", id=[2, 3], n=[20, 30])
    assert pd.read_parquet("a.parquet").to_dict("list") == {"id": [1, 2, 3], "n": [1, 20, 30]}
    with pytest.raises(TableError, match="only to Parquet"):
        update("a.csv", id=[1])


NIGHTS = {
    "a new field": ([{"a": 1}], [{"b": "x", "a": 2}], [{"a": 1, "b": None}, {"a": 2, "b": "x"}]),
    "no fields": ([{"a": 1}], [{}], [{"a": 1}, {"a": None}]),
    "a field in a list": (
        [{"a": [{"b": 1}, None]}, None],
        [{"a": [{"b": 0.5, "c": True}]}],
        [{"a": [{"b": 1, "c": None}, None]}, None, {"a": [{"b": 0.5, "c": True}]}],
    ),
    "empty, then text": ([None], ["x"], [None, "x"]),
    "empty, then fields": ([None], [{"a": 1}], [None, {"a": 1}]),
    "NaN, then dates": ([float("nan")], [date(2026, 3, 1)], [None, date(2026, 3, 1)]),
    "text, then NaN": (["x"], [float("nan")], ["x", None]),
    "fields, then empty": ([{"a": 1}], [None], [{"a": 1}, None]),
    "integers with a gap": ([2**60 + 1], [2, None], [2**60 + 1, 2, None]),
    "a fraction": ([1], [0.5], [1, 0.5]),
    "more places": ([Decimal("1.1")], [Decimal("1234.567")], [Decimal("1.1"), Decimal("1234.567")]),
    "whole, then decimals": ([7], [Decimal("0.1")], [7, Decimal("0.1")]),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("place", ["file", "same partition", "other partition"])
@pytest.mark.parametrize(("old", "new", "expected"), NIGHTS.values(), ids=NIGHTS)
def test_a_column_widens_in_all_files(place, old, new, expected):
    def update(ids, cells, shop):
        if place != "file":
            return store(id=ids, cell=cells, shop=shop)
        frame = pd.DataFrame({"id": ids, "cell": cells})
        return write(frame, "out", Style("parquet", keys=("id",)), LocalPublishing(), Options())

    assert update(range(len(old)), old, "a") == []
    assert update(range(5, 5 + len(new)), new, "b" if place == "other partition" else "a") == []
    assert parquet.read_table("out").sort_by("id")["cell"].to_pylist() == expected
    assert len({parquet.read_schema(file).field("cell").type for file in files()}) <= 1


@pytest.mark.exhaustive
def test_the_partitions_of_one_write_share_their_fields_and_all_get_a_new_column():
    assert store(id=[1, 2, 3], meta=[None, {"a": 1}, {"b": 2}], shop=["a", "b", "c"]) == []
    assert store(id=[4], meta=[None], note=["x"], shop=["d"]) == []
    table = parquet.read_table("out")
    assert table["meta"].to_pylist() == [None, {"a": 1, "b": None}, {"a": None, "b": 2}, None]
    assert table["note"].to_pylist() == [None, None, None, "x"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("old", "new"), [({"a": 1}, "text"), (2**60 + 1, 0.5)])
def test_a_conflict_names_the_folder_and_changes_nothing(old, new):
    store(id=[1], cell=[old], shop=["a"])
    with pytest.raises(TableError, match=r'^Could not write out: .*column "cell"'):
        store(id=[2], cell=[new], shop=["a"])
    assert stored() == [(1, old, "a")]
