"""Lists, objects and UUIDs keep their values in steps and files."""

import datetime
import json
import uuid
from decimal import Decimal
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet
from table_calls import applied, stored
from table_outcomes import outcome, save, source

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    as_declared,
    as_objects,
    from_arrow,
    to_arrow,
)
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model import installed
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.toolkit.values.table_values import type_name

pytestmark = [
    pytest.mark.integration,
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.exhaustive,
]

ITEMS = pa.table({"items": [[{"sku": "a", "n": 2**60 + 1}, {"sku": "b", "n": None}], []]})


def test_json_names_the_nested_types_that_it_lacks():
    table = pa.table({
        "map": pa.array([[("a", 1)]], pa.map_(pa.string(), pa.int64())),
        "line": [[{"net": Decimal("1.5"), "due": datetime.date(2024, 1, 1)}]],
        "plain": [{"a": [1.5], "b": "x", "c": None}],
    })  # fmt: skip
    pairs, line = save(from_arrow(table), "o.jsonl")
    assert '"map" was written as JSON, with maps as lists of pairs' in pairs
    assert all(word in line for word in ('"line"', "decimal", "date32"))


def test_flattened_objects_are_logged():
    (note,) = read_table(b'[{"n": 1, "o": {"a": 1}}]', Options()).notes
    assert 'Objects in "o" were flattened' in note


@pytest.mark.parametrize("frame", [from_arrow(ITEMS), pd.DataFrame(ITEMS.to_pydict())])
def test_the_fields_of_split_objects_become_columns(frame):
    rows = DatesAndTexts(column="items", action="rows").apply(frame)[0]
    step = DatesAndTexts(column="items", action="columns")
    assert to_arrow(step.apply(rows[::-1])[0]).to_pydict() == {
        "items.sku": [None, "b", "a"],
        "items.n": [None, None, 2**60 + 1],
    }
    for wrong in (frame, rows.assign(**{"items.n": 1})):
        with pytest.raises(ExpressionError, match='column "items'):
            step.apply(wrong)


def test_nested_columns_are_not_called_text():
    frame = from_arrow(pa.table({"a": [{"n": 1}], "b": [[1]], "c": ["x"]}))
    for table in (frame, as_objects(frame)):
        assert [type_name(table[name]) for name in table] == ["object", "list", "text"]


def test_maps_are_written_after_a_merge_in_python():
    def merge(msg):
        msg["payload"] = msg["payload"].merge(pd.DataFrame({"id": [1, 2, 3]}), on="id")
        return msg

    kind = pa.map_(pa.string(), pa.int64())
    maps = pa.array([[("k", 2**60 + 1), ("n", None)], None, []], kind)
    nested = pa.array([{"m": [("k", 1)]}, None, {"m": None}], pa.struct({"m": kind}))
    table = pa.table({"id": [1, 2, 3], "map": maps, "nested": nested})
    parquet.write_table(table, "in.parquet")
    result, _ = outcome(Flow().read_table("in.parquet").python(merge))
    assert result.to_pylist() == table.to_pylist()
    assert result["map"].type == kind


def test_lists_are_counted_beside_the_minimum_of_uuids():
    ids = pa.array([bytes([n]) * 16 for n in (2, 1, 3)], pa.uuid())
    table = pa.table({"g": [1, 1, 1], "tags": [["a"], ["b"], ["a"]], "id": ids})
    parquet.write_table(table, "in.parquet")
    rows = Flow().read_table("in.parquet")
    result, _ = outcome(rows.group_rows("g", n=col("tags").n_unique(), low=col("id").min()))
    assert result.to_pylist() == [{"g": 1, "n": 2, "low": "01010101-0101-0101-0101-010101010101"}]


def test_a_join_of_uuids_and_text_is_not_called_as_of(is_streamed):
    ids = source(id=pa.array([bytes(16)], pa.uuid()))
    parquet.write_table(pa.table({"id": ["00000000-0000-0000-0000-000000000000"]}), "b.parquet")
    result, log = outcome(ids.join_tables(ids.flow.read_table("b.parquet"), on="id", how="inner"))
    assert (len(result), "as-of" in log) == (1, False)


@pytest.mark.parametrize("suffix", ["csv", "db", "feather", "json", "parquet", "xlsx"])
def test_uuids_are_written_in_every_format(is_streamed, suffix):
    node = source(id=pa.array([b"\xab" * 16, None], pa.uuid()), n=[1, 2]).filter_rows("n < 2")
    [cell] = outcome(node, f"out.{suffix}")[0]["id"].to_pylist()
    assert str(cell).replace("-", "") == "ab" * 16


@pytest.mark.parametrize("nest", [lambda x: [x], lambda x: {"at": x}])
@pytest.mark.parametrize("zones", [(None, "Asia/Tokyo"), ("UTC", None)])
def test_an_append_refuses_nested_times_of_another_zone(nest, zones):
    old, new = (pa.table({"v": [nest(pd.Timestamp("2024-01-01", tz=x))]}) for x in zones)
    parquet.write_table(old, "a.parquet")
    with pytest.raises(TableError, match="nested times"):
        write(from_arrow(new), "a.parquet", Style(appends=True), LocalPublishing(), Options())


def test_json_numbers_that_are_read_as_text_keep_their_digits():
    data = b'[{"fw": 3.1, "n": 3.10}, {"fw": 3.10, "n": 1.5}]'
    frame = read_table(data, Options(types={"fw": "text"})).frame
    assert frame.to_dict("list") == {"fw": ["3.1", "3.10"], "n": [3.1, 1.5]}


def test_lists_from_json_are_keys_like_those_from_parquet():
    Path("a.json").write_text('[{"id": 1, "v": ["a"]}, {"id": 1, "v": ["a"]}]')
    for node in (
        Flow().read_table("a.json").unique_rows(),
        Flow().read_table("a.json").group_rows("v"),
    ):
        assert outcome(node)[0]["v"].to_pylist() == [["a"]]


@pytest.mark.parametrize("orient", ["columns", "split"])
@pytest.mark.parametrize("labels", [[0, 1], [2023, 2024]])
def test_row_labels_in_json_are_not_dropped_silently(orient, labels):
    data = pd.DataFrame({"v": [10, 20]}, labels).to_json(orient=orient).encode()
    assert ["2024" in x for x in read_table(data, Options()).warnings] == [True] * bool(labels[0])


@pytest.mark.parametrize("nest", [lambda x: [x], lambda x: {"at": x}])
def test_an_append_keeps_the_instants_of_nested_times(nest):
    cells = [nest(pd.Timestamp("2024-01-01", tz=zone)) for zone in ("UTC", "Asia/Tokyo")]
    parquet.write_table(pa.table({"v": cells[:1]}), "a.parquet")
    new = from_arrow(pa.table({"v": cells[1:]}))
    warnings = write(new, "a.parquet", Style(appends=True), LocalPublishing(), Options())
    assert "not their local times" in warnings[0]
    assert parquet.read_table("a.parquet")["v"].to_pylist() == cells


@pytest.mark.parametrize("text", ["[ROW, ROW]", "ROW\nROW"])
def test_a_repeated_json_key_gets_one_warning(text):
    data = text.replace("ROW", '{"a": 1, "a": 2, "b": 3, "b": 3}').encode()
    assert ['the key "a"' in x for x in read_table(data, Options()).warnings] == [True]


def test_the_schema_of_a_json_table_is_not_its_rows():
    data = pd.DataFrame({"a": [1], "b": [2]}).to_json(orient="table", index=False).encode()
    assert read_table(data, Options()).frame.to_dict("list") == {"a": [1], "b": [2]}


def test_a_map_is_split_into_columns():
    maps = pa.array([[("a", 1)], None, [("b", 2)]], pa.map_(pa.string(), pa.int64()))
    table, _ = outcome(source(m=maps).dates_and_text("m", action="columns"))
    assert table.to_pydict() == {"m.a": [1, None, None], "m.b": [None, None, 2]}


def test_json_text_is_split_into_columns():
    table, _ = outcome(source(m=['{"a": 1}', None]).dates_and_text("m", action="columns"))
    assert table.to_pydict() == {"m.a": [1, None]}


def test_a_typed_field_that_no_record_has_keeps_its_type():
    Path("a.jsonl").write_text('{"n": 1}\n')
    types = {"n": "decimal(9,2)", "due": "day"}
    table, log = outcome(Flow().read_table("a.jsonl", types=types))
    assert table.schema.types == [pa.decimal128(9, 2), pa.date32()]
    assert 'No record has "due"' in log


@pytest.mark.parametrize("rows", [3, 300_000])
def test_an_empty_last_record_is_treated_like_any_other(rows):
    data = b"a,b\n" + b"x,1\n" * rows + b",\n\n"
    assert "Skipped as empty" in read_table(data, Options()).notes[0]
    assert len(read_table(data, Options(keeps_types=True)).frame) == rows + 1


def test_the_precision_of_decimals_in_a_map_does_not_depend_on_them():
    table = to_arrow(pd.DataFrame({"m": [[("a", Decimal("5.00"))]]}))
    assert table["m"].type.item_type == pa.decimal128(38, 2)


def test_a_filter_skips_the_partitions_of_nested_columns():
    line = {"net": Decimal("1.50"), "at": pd.Timestamp("2024-01-31", tz="Asia/Tokyo"), "x": 0.5}
    table = pa.table(
        {
            "lines": [[line, None], [], None],
            "ref": [None, {"id": 2**60 + 1, "tags": ["a"]}, {"id": None}],
            "map": pa.array([[("b", 1), ("a", None)], [], None], pa.map_(pa.string(), pa.int8())),
            "required": pa.array([[1], [], None], pa.list_(pa.field("element", pa.int8(), False))),
            "key": pa.array([{"a": 1}, None, None], pa.struct([pa.field("a", pa.int8(), False)])),
            "n": [1, 2, 3],
            "m": [1, None, 3],
        }
    )
    for year in (2023, 2024):
        Path(f"lake/year={year}").mkdir(parents=True)
        parquet.write_table(table, f"lake/year={year}/a.parquet")
    with Path("lake/year=2023/a.parquet").open("r+b") as file:
        file.write(b"PAR1" + b"\xff" * 12)
    result, _ = outcome(Flow().read_table("lake").filter_rows("year = 2024"))
    assert result.drop_columns("year").equals(table)


def test_a_change_to_a_nested_cell_stays_in_its_branch(is_streamed):
    def discount(msg):
        msg["payload"]["items"][0][0]["price"] -= 1
        return msg

    table = source(items=[[{"price": Decimal("10.00")}], None])
    table.python(discount).write_table("other.parquet")
    for result in (outcome(table.python(discount))[0], parquet.read_table("other.parquet")):
        assert result["items"].to_pylist() == [[{"price": 9}], None]


PRICED = pa.array(
    [[{"net": Decimal("1.50"), "n": None}, {"net": Decimal("2.00"), "n": 1}]],
    pa.list_(pa.struct({"net": pa.decimal128(10, 2), "n": pa.int16()})),
)


def edited(node, code):
    return node.python(f"d = msg['payload']\nmsg['payload'] = {code}\nreturn msg")


def test_lists_that_python_rebuilds_stay_lists_and_are_written_with_their_type():
    node = edited(source(a=PRICED, k=[1]), "d.assign(a=[[x[0]] for x in d.a])").sort_rows("k")
    table, log = outcome(edited(node, "d.assign(a=[x + x for x in d.a])"))
    assert table["a"].type == PRICED.type
    assert table["a"].to_pylist() == [[{"net": Decimal("1.50"), "n": None}] * 2]
    assert not log


@pytest.mark.parametrize("item", [{"net": None, "n": 1.5}, {"net": None, "n": 1, "new": 2}])
def test_items_that_no_longer_fit_their_type_keep_their_values(item):
    table, log = outcome(edited(source(a=PRICED), f"d.assign(a=[[{item}]])"))
    assert table["a"].to_pylist() == [[item]]
    assert not log


def test_a_map_keeps_a_repeated_key(is_streamed):
    maps = pa.array([[("a", 1), ("a", 2)]], pa.map_(pa.string(), pa.int8()))
    assert outcome(source(m=maps, k=[1]).filter_rows("k = 1"))[0]["m"].chunk(0) == maps


MAPS = pa.array([[("a", 1), ("b", None)], [], None], pa.map_(pa.string(), pa.int16()))


@pytest.mark.parametrize("rows", [slice(0, 3), slice(1, 3), slice(0, 0)])
def test_named_keys_of_a_map_give_the_same_columns_every_day(rows):
    node = source(m=MAPS[rows]).dates_and_text("m", action="columns", field_names=["b", "a"])
    expected = pa.table({"m.b": pa.nulls(3, "int16"), "m.a": pa.array([1, None, None], "int16")})
    assert outcome(node)[0].equals(expected[rows])


def test_a_map_that_python_renamed_is_split_into_columns():
    node = edited(source(m=MAPS), "d.rename(columns={'m': 'n'})")
    table, _ = outcome(node.dates_and_text("n", action="columns"))
    assert table["n.a"].to_pylist() == [1, None, None]


@pytest.mark.parametrize("name", ["Attrs", "attrs", '"Attrs"', "payload.ATTRS"])
def test_a_lookup_in_a_map_warns_in_sqlite(name):
    sql = f"SELECT count(*) AS n FROM payload WHERE {name}->>'a' = 1"
    assert "maps as lists of pairs" in outcome(source(Attrs=MAPS).sql(sql))[1]


@pytest.mark.parametrize("zero", ["0", "0.0"])
def test_a_plain_zero_among_decimals_keeps_them_exact(zero):
    prices = source(a=[[Decimal("1.10"), Decimal("2.20")], []])
    node = edited(prices, f"d.assign(t=[sum(x) or {zero} for x in d.a])")
    table, _ = outcome(node.add_column("t", "t * 1.19").group_rows(t=col("t").sum()))
    assert table["t"].to_pylist() == [Decimal("3.927")]


def test_a_map_that_a_database_returns_is_split_into_columns():
    node = source(m=MAPS).sql("SELECT m FROM payload", output="dataframe")
    assert outcome(node.dates_and_text("m", action="columns"))[0]["m.a"].to_pylist() == [
        1,
        None,
        None,
    ]


@pytest.mark.parametrize("dtype", [object, pd.ArrowDtype(MAPS.type)])
def test_splitting_a_map_with_a_repeated_key_is_refused(dtype):
    frame = pd.DataFrame(
        {"m": pd.Series([[("a", 1), ("a", 2)], None, [("a", 3)], [("a", 4)]], dtype=dtype)}
    )
    step = DatesAndTexts(column="m", action="columns")
    assert step.apply(frame[1:])[0]["m.a"].dropna().tolist() == [3, 4]
    with pytest.raises(ExpressionError, match="repeats a key"):
        step.apply(frame)


ID = uuid.UUID("f81d4fae-7dec-11d0-a765-00a0c91e6bf6")

UNUSUAL = pa.table(
    {
        "id": pa.array([ID.bytes, None, bytes(16)], pa.uuid()),
        "name": [str(ID).upper(), "a", "b"],
        "raw": [b"a", None, b"b"],
        "tags": [[1, 2], None, [3]],
        "half": pa.array([0.1, None, 2], "f4").cast("f2"),
    }
)


def test_nested_cells_are_json_and_times_keep_nanoseconds():
    table = {
        "s": [{"a": Decimal("1.50"), "d": datetime.date(2024, 1, 1)}],
        "t": pa.array([1], pa.time64("ns")),
        "d": pa.array([-1001], pa.duration("ns")),
    }
    stored(table, "out.csv")
    struct, *times = read_table("out.csv", Options(keeps_types=True)).frame.iloc[0]
    assert json.loads(struct) == {"a": "1.50", "d": "2024-01-01"}
    assert times == ["00:00:00.000000001", "-00:00:00.000001001"]
    frame = from_arrow(pa.table({"t": pa.array([1, None], pa.time64("ns"))}))
    assert to_arrow(as_declared(as_objects(frame))) == to_arrow(frame)


def test_the_rows_of_a_map_with_empty_cells_can_be_written():
    maps = pa.array([[("a", 1)], None, []], pa.map_(pa.string(), pa.int32()))
    table, _ = applied("dates and texts", {"m": maps}, column="m", action="rows")
    parquet.write_table(table, "out.parquet")
    assert parquet.read_table("out.parquet")["m"].to_pylist() == [
        {"key": "a", "value": 1},
        None,
        None,
    ]


def test_uuids_are_written_as_text_and_deduplicated_beside_lists():
    frame = from_arrow(UNUSUAL.select(["id", "tags"]).take([0, 0, 1]))
    assert len(installed().get("unique rows")().apply(frame)[0]) == 2
    nested = pa.ListArray.from_arrays([0, 1], UNUSUAL["id"].chunk(0))
    frame = from_arrow(pa.table({"id": UNUSUAL["id"][:1], "ids": nested}))
    write(frame, "t.json", Style(), LocalPublishing(), Options())
    assert json.loads(Path("t.json").read_text()) == [{"id": str(ID), "ids": [str(ID)]}]
