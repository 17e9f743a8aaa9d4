"""Steps on two columns of random declared types: in memory, as a query and in DuckDB.

The types of a result and the value of a row do not depend on the other rows, and values stay as
they are. A warning that names a column excuses a change.
"""

import itertools
import random
import re
from contextlib import suppress

import duckdb
import pyarrow as pa
import pytest
from table_chains import assert_as_reference, query_of, run
from typed_tables import COLUMNS, comparable

from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow, to_arrow
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.plan.lowering.dtypes import from_pandas
from vgd_kernel.features.tables.steps.table import kind_of
from vgd_kernel.model import installed
from vgd_kernel.model.errors import ExpressionError

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]


def node(type, **fields):
    return installed().get(type)(**fields)


def formula(text, sql=None):
    return node("add column", column="x", mode="expression", expression=text), sql


def clean(action, sql=None, **fields):
    return node("clean table", rules=[{"action": action, "columns": ["x"], **fields}]), sql


def group(function, sql=None, by="id"):
    summaries = [{"function": function, "column": "x", "name": "y" if by == "x" else "x"}]
    return node("group rows", by=by, summaries=summaries), sql


def join(how, key):
    return node("join tables", how=how, keys=[{"column": key}]), None


PAIRS = {
    "coalesce": formula("coalesce(x, y)", "coalesce(x, y)"),
    "case": formula("case when id % 2 = 0 then x else y end", "if(id % 2 = 0, x, y)"),
    "max": formula("max(x, y)", "greatest(x, y)"),
    "append": (node("append tables"), None),
    "outer": join("outer", "x"),
    "right": join("right", "x"),
}
SINGLES = {
    "zero": formula("coalesce(x, 0)", "coalesce(x, 0)"),
    "half": formula("if(id % 2 = 0, 0.5, x)", "if(id % 2 = 0, 0.5, x)"),
    "day": formula("coalesce(x, '2020-01-01')"),
    "null": formula("if(id % 2 = 0, x, null)", "if(id % 2 = 0, x, null)"),
    "floor": formula("floor(x)", "floor(x::DECIMAL(38, 18))"),
    "ceil": formula("ceil(x)", "ceil(x::DECIMAL(38, 18))"),
    "text": formula("concat(x, '')"),
    "fill": clean("fill", value="1.005"),
    "fill zero": clean("fill", "coalesce(x, 0)", value="0"),
    "fill day": clean("fill", value="2020-01-01"),
    "replace": clean("replace", value="0", to="1000"),
    "down": clean("down", by=["id"]),
    "sum": group("sum"),
    "smallest": group("min"),
    "distinct": group("distinct"),
    "key": group("count", by="x"),
    "unique": (node("unique rows", columns="id, x"), "x"),
    "left": join("left", "id"),
}
CONSTANTS = dict.fromkeys(("zero", "half", "fill", "fill zero", "replace"), ("number",))
CONSTANTS |= dict.fromkeys(("day", "fill day"), ("date",))
STEPS = PAIRS | SINGLES
CASES = [
    *itertools.product(PAIRS, COLUMNS, COLUMNS),
    *((op, x, x) for op in SINGLES for x in COLUMNS),
]


def tables_for(op, rows):
    if op == "left":
        return [from_arrow(pa.table({"id": [0, 1]})), from_arrow(rows.select(["id", "x"]))]
    if op in ("append", "outer", "right"):
        second = rows.select(["id", "y"]).rename_columns(["id" if op == "append" else "to", "x"])
        return [from_arrow(rows.select(["id", "x"])), from_arrow(second)]
    return [from_arrow(rows)]


def variants_of(first, second):
    """Return all pairs of the values of two columns, and then parts of these rows."""
    kinds, pools = zip(COLUMNS[first], COLUMNS[second], strict=True)
    cells = zip(*itertools.product(*([*pool, None] for pool in pools)), strict=True)
    x, y = map(pa.array, cells, kinds)
    whole = pa.table({"id": range(len(x)), "x": x, "y": y})
    half = len(whole) // 2
    empty = (whole.filter(each.is_null()) for each in (x, y))
    return [whole, whole[:half], whole[half:], whole[::-1], whole[:1], *empty]


def kind(name):
    own = kind_of(from_arrow(pa.table({"x": pa.nulls(1, COLUMNS[name][0])}))["x"])
    return "text" if name == "size" else name if own == "other" else own


def check(op, first, second):
    (step, sql), variants = STEPS[op], variants_of(first, second)
    kinds = {kind(first), kind(second), *CONSTANTS.get(op, [])} - {"unknown"}
    is_alike = len(kinds) < 2 or kinds == {"days", "moments"}
    is_alike &= (op, first) != ("smallest", "release") and not (
        op == "smallest" and kind(first) == first
    )
    types, values, is_excused = set(), {}, not is_alike
    for at, rows in enumerate(variants):
        table, *others = tables = tables_for(op, rows)
        try:
            frame, warnings = step.apply(*tables)
        except ExpressionError as error:
            if is_alike and "This step failed" in str(error) and "utf-8" not in str(error):
                raise
            continue
        with suppress(lowering.NotLowered):
            if at < 2:
                query = query_of(table, [(step, others)], scan)
                assert_as_reference(lowering.collect(query, run), table, [(step, others)])
        is_excused |= any(re.match('Column "[xy]"|The sum of "x"', text) for text in warnings)
        # Where no one type holds the values, they stay Python objects.
        is_excused |= frame["x"].dtype == object and kinds in ({"number"}, {"date"})
        if is_excused:
            continue
        stored = to_arrow(frame)
        types.add(str(stored["x"].type).removeprefix("large_"))
        result = comparable(stored["x"].to_pylist())
        if op == "append":
            assert result == comparable(rows["x"].to_pylist() + rows["y"].to_pylist())
        elif op in ("outer", "right"):
            assert all(cell in result for cell in comparable(rows["y"].to_pylist()))
        elif op not in ("key", "left"):
            for id, cell in zip(stored["id"].to_pylist(), result, strict=True):
                assert values.setdefault(id, cell) == cell
        duckdb_rounds = "single" in (first, second) or {first, second} == {"fortune", "share"}
        if sql and not at and not duckdb_rounds and kind_of(frame["x"]) in ("number", "date"):
            with suppress(duckdb.Error):
                answer = duckdb.from_arrow(rows).select(sql).to_arrow_table()[0]
                if pa.types.is_timestamp(answer.type):  # in the session's zone
                    answer = answer.cast(stored["x"].type)
                assert result == comparable(answer.to_pylist())
    assert len(types) < 2, types


def scan(table):
    return lowering.scan(from_pandas(table).lazy(), table)


@pytest.mark.parametrize("count", [40, pytest.param(300, marks=pytest.mark.long)])
def test_types_and_values_follow_from_the_declared_types(count):
    for case in random.Random(count).sample(CASES, count):
        try:
            check(*case)
        except Exception as error:
            error.add_note(str(case))
            raise


@pytest.mark.parametrize("how", ["outer", "right"])
@pytest.mark.parametrize(
    ("keys", "texts", "merged"),
    [
        ([7, 8], ["7", "x"], "string"),
        (pa.array([0, 1], pa.date32()), ["1970-01-01", "1970-01-03"], "timestamp"),
    ],
)
def test_merged_keys_have_one_type_whichever_rows_match(how, keys, texts, merged):
    sides = pa.table({"x": keys}), pa.table({"x": texts})
    types = set()
    for sizes, order in itertools.product(itertools.product(range(3), repeat=2), (1, -1)):
        tables = [from_arrow(side[:size]) for side, size in zip(sides, sizes, strict=True)]
        frame = join(how, "x")[0].apply(*tables[::order])[0]
        types.add(str(to_arrow(frame)["x"].type).removeprefix("large_"))
    assert len(types) == 1, types
    assert types.pop().startswith(merged)


def test_rounding_or_floats_give_a_product_one_type_with_any_rows():
    rows = variants_of("amount", "ratio")[0]
    for part in map(from_arrow, (rows, rows[:1], rows[:0])):
        for text, stored in (
            ("round(x * y, 2)", pa.decimal128(38, 2)),
            ("number(x) * y", "double"),
        ):
            frame, warnings = formula(text)[0].apply(part)
            assert (to_arrow(frame)["x"].type, warnings) == (stored, [])


@pytest.mark.parametrize(
    ("first", "texts"),
    [
        ("count", "mean(x); median(x); std(x); x - min(x); max(x, 1); rank(x); 7 % x"),
        ("local", "max(x); x + id / 7; date(text(x)) - x; date(2024, month(x), 1)"),
        ("seen", "min(x); x + id / 7; date(text(x))"),
        ("took", "max(x); mean(x)"),
    ],
)
def test_a_formula_has_one_type_with_any_rows(first, texts):
    variants = variants_of(first, "tiny")
    for text in texts.split("; "):
        frames = (formula(text)[0].apply(from_arrow(x))[0] for x in (*variants, variants[0][:0]))
        assert len({to_arrow(frame)["x"].type for frame in frames}) == 1, text


@pytest.mark.parametrize("name", ["ref", "amount", "serial", "born", "ids"])
def test_the_items_of_split_lists_keep_their_type(name):
    kind, (item, *_) = COLUMNS[name]
    step = DatesAndTexts(column="x", action="rows")
    lists = pa.array([[item], None, [None, item], []], pa.list_(kind))
    for x, items in (
        (lists, [item, None, None, item, None]),
        (lists[1:], [None, None, item, None]),
    ):
        assert to_arrow(step.apply(from_arrow(pa.table({"x": x})))[0])["x"].equals(
            pa.chunked_array([items], kind)
        )
    pairs = pa.array([[("a", item)], None], pa.map_(pa.string(), kind))
    rows = to_arrow(step.apply(from_arrow(pa.table({"x": pairs})))[0])
    assert rows["x"].to_pylist() == [{"key": "a", "value": item}, None]
