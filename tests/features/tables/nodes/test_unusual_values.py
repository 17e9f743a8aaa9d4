"""Empty booleans and unusual Arrow types give DuckDB's answer or an error, never just false."""

import json
import uuid
from contextlib import suppress
from pathlib import Path

import duckdb
import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet
from table_chains import query_of, run

from vgd_kernel.features.tables.nodes._formats.options import Options
from vgd_kernel.features.tables.nodes._formats.reader import read_table
from vgd_kernel.features.tables.nodes._formats.writing import Style, write
from vgd_kernel.features.tables.nodes._helpers.arrow_columns import as_objects, from_arrow, to_arrow
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model import installed

pytestmark = pytest.mark.integration

ID = uuid.UUID("f81d4fae-7dec-11d0-a765-00a0c91e6bf6")
FLAGS = pa.table(
    {"a": [True, False, None] * 3, "b": [True] * 3 + [False] * 3 + [None] * 3, "n": range(9)}
)
UNUSUAL = pa.table(
    {
        "id": pa.array([ID.bytes, None, bytes(16)], pa.uuid()),
        "name": [str(ID).upper(), "a", "b"],
        "raw": [b"a", None, b"b"],
        "tags": [[1, 2], None, [3]],
        "half": pa.array([0.1, None, 2], "f4").cast("f2"),
    }
)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def formula(expression, type="add column"):
    return installed().get(type)(mode="expression", expression=expression)


def result(frame):
    return to_arrow(frame[["result"]])["result"].to_pylist()


@pytest.mark.parametrize(
    "expression",
    [
        "case when n > 5 then true when n < 3 then false end",
        "case when n > 5 then true when n < 3 then null else false end",
        "case when n > 5 then true else a end",
        "if(a, b, n > 4)",
        "if(n > 4, not a, null)",
        "coalesce(a, b)",
        "coalesce(null, a, b, true)",
        "not a",
        "a and b",
        "not (a or b) and n > 2",
        "(a and b) is null",
        "a or null",
    ],
)
def test_empty_booleans_stay_empty(expression):
    expected = [row[0] for row in duckdb.from_arrow(FLAGS).project(expression).fetchall()]
    frame, step = from_arrow(FLAGS), formula(expression)
    assert result(step.apply(frame)[0]) == expected
    with suppress(lowering.NotLowered):
        assert result(lowering.collect(query_of(frame, [(step, [])]), run).frame) == expected


@pytest.mark.parametrize(
    ("condition", "rows"),
    [
        ("not a and b", [1, 2]),
        ("not (a or b)", [4, 5, 7, 8]),
        ("coalesce(a, b) = false", [1, 4, 5, 7]),
        ("(not a) in (false)", [0, 3, 6]),
        ("a < true", [1, 4, 7]),
        ("n in (true)", [1]),
    ],
)
def test_an_empty_boolean_is_no_match_but_its_negation_is(condition, rows):
    assert formula(condition, "filter rows").apply(from_arrow(FLAGS))[0]["n"].tolist() == rows


@pytest.mark.parametrize("convert", [from_arrow, lambda table: as_objects(from_arrow(table))])
def test_unusual_types_are_compared_or_refused(convert):
    frame = convert(UNUSUAL)
    for claim in (
        f"id = '{ID}'",
        f"id in ('{ID.hex.upper()}')",
        "name = id",
        "raw = 'a'",
        "tags = '[1, 2]'",
        "half in (0.1)",
    ):
        assert result(formula(claim).apply(frame)[0]) == [True, False, False], claim
    for claim in ("id = 'f81d'", "id = 1", "id != raw", "raw in (1)", "tags = 1", "tags < tags"):
        with pytest.raises(FieldError, match=r"not a UUID|with these types"):
            formula(claim).apply(frame)


def test_uuids_are_written_as_text_and_deduplicated_beside_lists():
    frame = from_arrow(UNUSUAL.select(["id", "tags"]).take([0, 0, 1]))
    assert len(installed().get("unique rows")().apply(frame)[0]) == 2
    nested = pa.ListArray.from_arrays([0, 1], UNUSUAL["id"].chunk(0))
    frame = from_arrow(pa.table({"id": UNUSUAL["id"][:1], "ids": nested}))
    write(frame, "t.json", Style(), LocalPublishing(), Options())
    assert json.loads(Path("t.json").read_text()) == [{"id": str(ID), "ids": [str(ID)]}]


def test_parquet_intervals_are_durations():
    spans = "[INTERVAL '2 days 1.5 seconds', NULL, INTERVAL 1 MONTH]"
    duckdb.sql(f"COPY (SELECT unnest({spans}) AS span) TO 't.parquet'")
    reading = read_table("t.parquet", Options())
    expected = pd.to_timedelta(["2 days 00:00:01.5", None, "30 days"])
    assert reading.frame["span"].tolist() == expected.tolist()
    assert "30 days" in reading.warnings[0]


@pytest.mark.parametrize(
    ("condition", "warns"),
    [
        ('"name" is not null', True),
        ("\"name\" = 'a'", True),
        ('lower("name") like "a%"', True),
        ("'name' = 'a'", False),
        ('name = "name"', False),
    ],
)
def test_a_column_name_in_double_quotes_gets_a_warning(condition, warns):
    _, warnings = formula(condition, "filter rows").apply(from_arrow(UNUSUAL))
    assert ["`name`" in each for each in warnings] == [True] * warns


@pytest.mark.parametrize("values", [["shop", "a"], ["(empty)", None]])
def test_a_pivot_names_the_value_that_repeats_a_column(values):
    with pytest.raises(FieldError, match="second column with that name"):
        installed().get("pivot table")(rows=["shop"], column="k").apply(
            pd.DataFrame({"shop": 1, "k": values})
        )


def test_a_partition_above_the_wildcards_gets_a_warning():
    Path("m=01/k=a").mkdir(parents=True)
    parquet.write_table(FLAGS, "m=01/k=a/t.parquet")
    assert "m=01 gives no column" in read_table("m=01/*/*.parquet", Options()).warnings[0]
    for path in ("m=01/k=a", "m=01/k=a/t.parquet", "m=01/k=a/*.parquet"):
        assert "k=a gives no column" in read_table(path, Options()).warnings[0]
    assert not read_table("m=*/*/*.parquet", Options()).warnings
