"""Steps against DuckDB and Python's decimal, in the flow and in exported code."""

import contextlib
import decimal
import sqlite3
from decimal import Decimal

import duckdb
import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.formats.script_writing import for_excel, write_rows
from vgd_kernel.features.tables.steps.frames import to_frame
from vgd_kernel.features.tables.steps.matcher import InputTable, Matcher
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.model import installed
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.testing import run_node

pytestmark = pytest.mark.exhaustive

ID = 1234567890123456789
LONG = ["12345678901234567888", "12345678901234567889"]


def step(type, **fields):
    return installed().get(type).parse({"id": "n", **fields})


def exported(node, today, tomorrow):
    code = node.to_pandas([Table(f"t{at}", to_frame(each)) for at, each in enumerate(today)], "t0")
    names = {"pd": pd, "np": np} | {f"t{at}": to_frame(each) for at, each in enumerate(tomorrow)}
    exec("\n".join((*code.imports, *code.lines)), names)
    return names["t0"]


def result(type, *tables, **fields):
    """Return the columns of a step's result, which its exported code must give too."""
    node = step(type, **fields)
    frame, _ = node.apply(*tables)
    pd.testing.assert_frame_equal(exported(node, tables, tables), frame, check_exact=True)
    return {name: cells(frame[name]) for name in frame}


def cells(column):
    return [None if pd.isna(cell) else cell for cell in column.tolist()]


def formula(expression, table):
    return result("add column", table, mode="expression", expression=expression)["result"]


def sql(query, **tables):
    with duckdb.connect(config={"threads": 1}) as database:
        for name, table in tables.items():
            database.register(name, pa.Table.from_pandas(table))
        return [row[0] for row in database.execute(query).fetchall()]


def sample(seed, rows=60):
    rng = np.random.default_rng(seed)
    table = pd.DataFrame(
        {
            "g": rng.choice(list("abc"), rows),
            "o": pd.array(rng.integers(0, 12, rows)),
            "x": rng.integers(-5000, 9000, rows) / 100,
        }
    )
    return table.mask(rng.random(table.shape) < 0.15).assign(i=range(rows)).set_axis([7] * rows)


@pytest.mark.parametrize(
    ("function", "column", "query"),
    [
        ("rank", "", "rank() over (partition by g order by o desc)"),
        ("dense rank", "", "dense_rank() over (partition by g order by o desc)"),
        ("row number", "", "row_number() over w"),
        ("running sum", "x", "sum(x) over w"),
        ("previous", "i", "lag(i) over w"),
        ("next", "x", "lead(x) over w"),
        ("moving average", "x", "avg(x) over (w rows 2 preceding)"),
        ("share", "x", "x / sum(x) over (partition by g)"),
    ],
)
@pytest.mark.parametrize("rows", [0, 60])
def test_window_functions_equal_sql(function, column, query, rows):
    table, order = sample(1, rows), [{"column": "o", "order": "descending"}]
    ours = result("window", table, function=function, column=column, by="g", order=order, to="r")
    window = "window w as (partition by g order by o desc, i)"
    assert ours["r"] == pytest.approx(sql(f"select {query} from t {window} order by i", t=table))


def test_the_top_rows_of_each_group_equal_sql():
    query = "select i from t qualify row_number() over (partition by g order by x desc, i) <= 2"
    ours = result("window", sample(2), function="top", column="x", by="g", size=2)
    assert ours["i"] == sorted(sql(query, t=sample(2)))


@pytest.mark.parametrize("by", ["g", ""])
@pytest.mark.parametrize(
    ("figure", "query", "tolerance"),
    [
        ({"function": "quantile", "fraction": 0.9}, "quantile_cont(x, 0.9)", 1e-9),
        ({"function": "correlation", "other": "o"}, "corr(x, o)", 1e-9),
        ({"function": "sum"}, "sum(x::decimal(18, 2))::varchar::double", 0),
    ],
)
def test_aggregations_equal_sql(by, figure, query, tolerance):
    table, groups = sample(3, 500), "group by g order by g" * bool(by)
    ours = result("group rows", table, by=by, summaries=[{"column": "x", "name": "r", **figure}])
    assert ours["r"] == pytest.approx(
        sql(f"select {query} from t {groups}", t=table), abs=tolerance
    )


@pytest.mark.parametrize(("direction", "sign"), [("backward", ">="), ("forward", "<=")])
def test_an_as_of_join_equals_sql(direction, sign):
    first, second = sample(4), sample(5, 25).drop_duplicates(["g", "o"])
    keys = [{"column": "g"}, {"column": "o"}]
    ours = result("join tables", first, second, how="asof", keys=keys, direction=direction)
    query = f"select b.i from a asof left join b on a.g = b.g and a.o {sign} b.o order by a.i"
    assert ours["i_2"] == sql(query, a=first, b=second)


def test_an_as_of_join_of_dates_respects_the_distance():
    orders = {"day": ["2024-01-09", "2024-01-02", None]}
    rates = pd.DataFrame({"day": pd.to_datetime(["2024-01-01"]).as_unit("s"), "id": [ID]})
    ours = result("join tables", orders, rates, how="asof", tolerance="3 days")
    assert ours == {**orders, "id": [None, ID, None]}


@pytest.mark.parametrize("how", ["left", "inner", "right", "outer"])
def test_joins_equal_sql(how):
    first, second = sample(6), sample(7)
    ours = result("join tables", first, second, how=how, keys=[{"column": "g"}, {"column": "o"}])
    query = f"select [a.i, b.i, o] from a {how.replace('outer', 'full')} join b using (g, o)"
    rows = map(list, zip(ours["i"], ours["i_2"], ours["o"], strict=True))
    assert sorted(map(str, rows)) == sorted(map(str, sql(query, a=first, b=second)))


@pytest.mark.parametrize("value", [ID, 10115, True, 2**64 - 1])
def test_an_empty_cell_does_not_change_its_neighbors(value):
    one, two = {"k": ["a"], "v": [value]}, {"k": ["a", "b"], "c": ["x", "y"], "v": [value] * 2}
    for column in (
        result("join tables", {"k": ["a", "b"]}, one)["v"],
        result("join tables", one, {"k": ["b"]}, how="outer")["v"],
        result("append tables", one, {"k": ["b"]})["v"],
        result("append tables", one, {"v": [np.nan]})["v"],
        result("pivot table", two, rows="k", column="c", values="v", function="first")["x"],
        result("pivot table", {**one, "w": [np.nan]}, action="unpivot", rows="k")["value"],
        result("window", two, function="next", column="v")["v_next"],
        formula("previous(v)", two)[::-1],
        cells(to_frame([{"v": value}, {"v": None}])["v"]),
        cells(to_frame([{"v": value}, {"w": 1}])["v"]),
        cells(to_frame(pa.table({"v": pa.array([value, None], np.array(value).dtype.name)}))["v"]),
    ):
        assert repr(column) == repr([value, None])


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("rank(v)", [1, None, 2]),
        ("floor(v)", [ID, None, -1]),
        ("ceil(v)", [ID, None, -1]),
        ("is_empty(sqrt(v))", [False, True, True]),
        ("is_empty(log(v))", [False, True, True]),
    ],
)
def test_functions_of_nullable_integers(expression, expected):
    with np.errstate(invalid="ignore"):
        assert formula(expression, {"v": [ID, None, -1]}) == expected


def test_integer_objects_keep_their_digits_when_filled_down():
    table = pd.DataFrame({"v": [None, ID, None]}, dtype=object)
    assert result("clean table", table, rules=[{"action": "down"}])["v"] == [None, ID, ID]


MIXED = pd.DataFrame(
    {
        "id": [ID, 2],
        "text": [str(ID), "n/a"],
        "long": LONG,
        "near": [2**53 + 1, 2],
        "float": [2.0**53, 2.0],
        "code": ["010", "009"],
        "price": [Decimal("12345678901234567.895"), None],
        "worked": pd.to_timedelta(["7h30min", "30h"]),
        "day": pd.to_datetime(["2024-12-31", None]),
        "local": ["2024-03-31T00:30+01:00", "2024-04-01T00:30+02:00"],
    }
)


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("if(id > 2, id, null)", [ID, None]),
        ("if(id > 2, 0, previous(id))", [0, ID]),
        ("coalesce(previous(id), 0)", [0, ID]),
        ("max(id, previous(id))", [ID, ID]),
        ("previous(id) != 5", [True, True]),
        ("not previous(id > 2)", [True, False]),
        ("previous(id) // (id - 2)", [None, np.inf]),
        ("number(text)", [ID, None]),
        ("year(day)", [2024, None]),
        (f"long = {LONG[1]}", [False, True]),
        (f"long in ({LONG[0]}, 1)", [True, False]),
        ("near = float", [False, True]),
        ("near > 9007199254740992.0", [True, False]),
        ("min(code)", ["009", "009"]),
        ("round(price * 3 - 0.1, 2)", [Decimal("37037036703703703.59"), None]),
        ("abs(-price)", [MIXED["price"][0], None]),
        ("running_sum(price)", [MIXED["price"][0], None]),
        ("coalesce(price, 0)", [MIXED["price"][0], Decimal(0)]),
        ("sum(price) - max(price)", [Decimal("0.000")] * 2),
        ("round(id * 0 + 25, -1)", [30, 30]),
        ('worked > "8:00"', [False, True]),
        ('hours(worked * 2 - "30min")', [14.5, 59.5]),
        ("worked / sum(worked)", [0.2, 0.8]),
        ("hours(max(worked))", [30.0, 30.0]),
        ("hour(day + worked)", [7, None]),
        ("iso_year(day) * 100 + week(day)", [202501, None]),
        ("text(add_months(day, 2))", ["2025-02-28", None]),
        ("day(local)", [31, 1]),
        ("hour(date(local) + 1)", [0, 0]),
        ("hour(add_months(local, -1))", [0, 0]),
    ],
)
def test_formulas_keep_types_and_digits(expression, expected):
    assert repr(formula(expression, MIXED)) == repr(expected)


@pytest.mark.parametrize(
    ("name", "rule"), [("round", decimal.ROUND_HALF_UP), ("round_even", decimal.ROUND_HALF_EVEN)]
)
@pytest.mark.parametrize("digits", [-1, 0, 2])
def test_rounding_equals_decimal(name, rule, digits):
    rng = np.random.default_rng(0)
    prices = [
        Decimal(int(n)) / 200 for top in (10**4, 10**13) for n in rng.integers(-top, top, 2000)
    ]
    expected = [float((price * 3).quantize(Decimal(1).scaleb(-digits), rule)) for price in prices]
    assert formula(f"{name}(x * 3, {digits})", {"x": list(map(float, prices))}) == expected


@pytest.mark.parametrize(
    ("function", "values", "expected"),
    [
        ("sum", [19.99, 5.01, 1.10], 26.1),
        ("sum", [0.1, 0.2, -0.3], 0.0),
        ("sum", [1e13, 0.25], 1e13 + 0.25),
        ("sum", [1 / 3], 1 / 3),
        ("sum", MIXED["price"], MIXED["price"][0]),
        ("sum", MIXED["price"].astype(pd.ArrowDtype(pa.decimal128(30, 3))), MIXED["price"][0]),
        ("min", MIXED["price"], MIXED["price"][0]),
        ("sum", MIXED["worked"], pd.Timedelta("37h30min")),
        ("min", ["01067", "007", None], "007"),
        ("max", LONG, LONG[1]),
    ],
)
def test_aggregations_keep_types_and_digits(function, values, expected):
    figure = {"function": function, "column": "v", "name": "r"}
    ours = result("group rows", pd.DataFrame({"v": values, "k": 1}), by="k", summaries=[figure])
    assert repr(ours["r"]) == repr([expected])


@pytest.mark.parametrize(
    ("ours", "theirs"),
    [
        (["007", "7"], 7),
        (LONG, int(LONG[1])),
        ([2**53 + 1, 2**53], 2.0**53),
        ([7.5, 7.0], "7"),
    ],
)
def test_a_join_neither_alters_nor_confuses_keys(ours, theirs):
    joined = result("join tables", {"k": ours}, {"k": [theirs], "v": [1]})
    assert repr(joined) == repr({"k": ours, "v": [None, 1]})


@pytest.mark.parametrize(
    ("ours", "theirs", "option", "label"),
    [
        ("Köln", "KÖLN", "ignoreCase", "case"),
        (" a  b", "a b", "ignoreSpaces", "spaces"),
        ("0070", 70, "ignoreType", "number format"),
    ],
)
def test_near_misses_are_reported_or_ignored(ours, theirs, option, label):
    tables = {"k": [ours]}, {"k": [theirs], "v": [1]}
    warning = step("join tables").apply(*tables)[1][-1]
    assert f'"{ours}" and "{theirs}". To match them, turn on "Ignore {label}".' in warning
    assert result("join tables", *tables, **{option: True}) == {"k": [ours], "v": [1]}


@pytest.mark.parametrize(
    ("type", "fields", "today", "tomorrow"),
    [
        ("join tables", {"how": "inner"}, ["a"], ["a", None]),
        ("sort rows", {"by": [{"column": "v"}]}, ["a"], ["z", "Øre", "Äb"]),
        ("sort rows", {"by": [{"column": "v"}]}, ["1"], ["b", "a"]),
        ("group rows", {"by": "v"}, ["a"], ["Z", "ä", "b"]),
        ("group rows", {"summaries": [{"column": "v"}]}, [1], [2**62] * 3),
        ("pivot table", {"column": "v"}, ["a"], ["Z", "ä", None]),
        ("filter rows", {"mode": "expression", "expression": "v != 1"}, [1], [1, None]),
        ("clean table", {"rules": [{"action": "down"}]}, ["a"], ["a", ""]),
        ("clean table", {"rules": [{"action": "text"}]}, [1.5], [1.0]),
        ("dates and texts", {"column": "v"}, ["2024-01-01"], list(MIXED["local"])),
    ],
)
def test_exported_code_gives_the_result_of_the_flow_on_other_data(type, fields, today, tomorrow):
    node, count = step(type, **fields), 1 + (type == "join tables")
    tables = [{"v": tomorrow}] * count
    pd.testing.assert_frame_equal(
        exported(node, [{"v": today}] * count, tables), node.apply(*tables)[0]
    )


@pytest.mark.parametrize(
    ("type", "fields", "today", "tomorrow", "message"),
    [
        ("add column", {"left": "v", "right": "v"}, 1, ID, "exceeds"),
        ("add column", {"left": "v", "operator": "+", "right": "v"}, "a", "1", "other values"),
        (
            "dates and texts",
            {"column": "v", "action": "read"},
            "31/01/2024",
            "01/31/2024",
            "format",
        ),
        ("check table", {}, "a", "", "is empty"),
    ],
)
def test_exported_code_raises_where_it_would_differ(type, fields, today, tomorrow, message):
    with pytest.raises((ValueError, OverflowError), match=message):
        exported(step(type, **fields), [{"v": [today]}], [{"v": [tomorrow]}])


@pytest.mark.parametrize(("fill", "gap"), [("empty", None), ("zero", 0), ("previous", ID)])
def test_resampling_adds_the_missing_local_days(fill, gap):
    times = ["2024-03-31T00:30+01:00", "2024-04-02T00:30+02:00", "2024-04-05T00:30+02:00", None]
    table, figures = (
        {"t": times, "g": list("aabb"), "v": [ID, 2, 3, 4]},
        [{"column": "v"}, {"function": "count"}],
    )
    ours = result("resample", table, column="t", by="g", summaries=figures, fill=fill)
    assert [day and day.day for day in ours["t"]] == [31, 1, 2, 5, None]
    assert (ours["v_sum"], ours["count"]) == ([ID, gap, 2, 3, 4], [1, 0, 1, 1, 1])


@pytest.mark.parametrize(
    ("period", "every", "rows"),
    [
        ("minute", 30, 243),
        ("hour", 1, 122),
        ("hour", 6, 21),
        ("week", 1, 2),
        ("month", 1, 2),
        ("year", 1, 1),
    ],
)
def test_resampling_across_a_clock_change(period, every, rows):
    table = {"t": ["2024-10-27T00:10+02:00", "2024-11-01T00:10+01:00"]}
    counts = result("resample", table, column="t", period=period, every=every)["count"]
    assert (len(counts), sum(counts)) == (rows, 2)


ORDERS = {"id": [1, 2, 2, None], "n": ["5", "50", None, "x"], "state": ["new", "", "odd", "new"]}


@pytest.mark.parametrize(
    ("rule", "bad"),
    [
        ({"test": "not empty", "columns": "id, state"}, [1, 3]),
        ({"test": "unique", "columns": "id"}, [1, 2]),
        ({"test": "in range", "columns": "n", "min": 0, "max": 5}, [1, 3]),
        ({"test": "in list", "columns": "state", "values": ["new"]}, [2]),
    ],
)
@pytest.mark.asyncio
async def test_a_check_fails_with_the_bad_rows_or_routes_them(rule, bad):
    with pytest.raises(ExpressionError, match="failed the check") as raised:
        step("check table", rules=[rule]).apply(ORDERS)
    assert list(raised.value.bad_rows.table.index) == bad
    outcome = await run_node(
        step("check table", rules=[rule], action="route"), [{"payload": ORDERS}]
    )
    valid, invalid = (outcome.outputs[port][0]["payload"] for port in (0, 1))
    assert (list(invalid.index), list(invalid)[-1]) == (bad, "problem")
    assert sorted([*valid.index, *bad]) == [0, 1, 2, 3]


@pytest.mark.parametrize(
    ("rule", "table", "message"),
    [
        ({"test": "row count", "min": 1}, [], "at least 1"),
        ({"test": "row count", "max": 3}, ORDERS, "at most 3"),
        ({"test": "has columns", "columns": "id, day"}, ORDERS, '"day" is missing'),
        ({"test": "exact columns", "columns": "id, n"}, ORDERS, '"state" is unexpected'),
        ({"test": "in range", "columns": "id"}, ORDERS, "Enter a minimum"),
    ],
)
def test_a_rule_about_the_entire_table_always_fails(rule, table, message):
    with pytest.raises(ExpressionError, match=message):
        step("check table", rules=[rule], action="route").apply(table)


def test_a_failed_branch_does_not_shift_later_appends():
    matcher, arrivals = Matcher(), ["1c", "1a", "1b", "2a", "2b", "3c", "3b", "3a"]
    taken = [matcher.match_all(InputTable(wire, {"_msgid": id}), "abc") for id, wire in arrivals]
    assert (
        " ".join(x.msg["_msgid"] + x.input for each in taken for x in each) == "1a 1b 1c 3a 3b 3c"
    )


def test_the_typed_api_runs_and_survives_a_round_trip():
    flow = Flow("totals")
    sources = [
        flow.inject(name=f"t{n}", payload=[{"day": f"2024-0{n}-05", "x": n}]) for n in (1, 2, 4)
    ]
    (
        flow.gather(*sources)
        .append_tables()
        .check_table([{"test": "unique", "columns": ["day"]}])
        .add_column(day=col("day").add_months(1))
        .resample("day", "month", x=col("x").quantile(0.9), r=col("x").corr("x"))
        .window("running sum", "x", order=col("day").desc(), to="rest")
        .debug()
    )
    names = {"__name__": "script"}
    exec(code := flow.to_python("flow"), names)
    assert 'col("x").quantile(0.9)' in code
    assert names["flow"].entries() == flow.entries()
    with flow.run() as run:
        for name in ("t4", "t1", "t2"):
            run.send(name)
        assert run.wait(60)
        assert cells(run.values()[0]["rest"]) == [7, 6, 4, 4]


def summary(function, values):
    summaries = [{"function": function, "column": "x"}]
    [[value]] = result("group rows", pd.DataFrame({"x": values}), summaries=summaries).values()
    return value


@pytest.mark.parametrize(
    ("texts", "numbers"),
    [
        (["1.234,50", "1.200", "-3,10"], [1234.5, 1200, -3.1]),
        (["1,234.50", "1,200", "(5.00)"], [1234.5, 1200, -5]),
        (["1 234,50 €", "9,90 €", "5,00- €"], [1234.5, 9.9, -5]),
        (["12.3%", "5%", "-1%"], [0.123, 0.05, -0.01]),
    ],
)
def test_formatted_numbers_beside_a_marker_keep_their_values(texts, numbers):
    table = pd.DataFrame({"x": [*texts, "n/a"]})
    assert formula("x * 1", table) == [*numbers, None]
    assert formula("x > 0", table) == [True, True, False, False]
    assert summary("sum", table["x"]) == round(sum(numbers), 3)
    assert result("sort rows", table, by=[{"column": "x"}])["x"] == [*texts[::-1], "n/a"]


@pytest.mark.parametrize("texts", [["$5.00", "€6.00"], ["1,200", "3,400"], ["1.200 €", "3.400 €"]])
def test_mixed_units_and_ambiguous_separators_are_not_summed(texts):
    with pytest.raises(ExpressionError, match=r"mixes currencies|decimals or thousands"):
        summary("sum", texts)


@pytest.mark.parametrize(
    ("early", "late", "limit"),
    [
        ("31.01.2024", "02.03.2024", "2024-02-20"),
        ("12/31/2023", "1/2/2024", "2024-01-01"),
        ("2024-01-31 10:00", "2024-03-02 10:00", "2024-01-31"),
        ("8:30", "10:15", "9:00"),
    ],
)
def test_times_in_text_are_ordered_by_value(early, late, limit):
    table = pd.DataFrame({"x": [late, "n/a", early]})
    assert formula(f'x > "{limit}"', table) == [True, False, False]
    assert summary("max", table["x"]) == late
    assert result("sort rows", table, by=[{"column": "x"}])["x"] == [early, late, "n/a"]


def test_text_is_converted_where_a_step_needs_its_value():
    assert summary("sum", ["8:30", "10:15"]) == pd.Timedelta("18:45:00")
    table = pd.DataFrame({"d": ["31.01.2024", "n/a"], "a": ["10", "-"], "b": ["9", "1"]})
    assert formula("month(d)", table) == [1, None]
    assert formula("d + 30", table) == [pd.Timestamp("2024-03-01"), None]
    assert formula("max(d)", table)[0] == pd.Timestamp("2024-01-31")
    assert formula("hours(end - start)", [{"start": "8:00", "end": "16:30"}]) == [8.5]
    assert formula("a > b", table) == [True, False]


def test_arithmetic_with_amounts_matches_decimal():
    cents = np.random.default_rng(0).integers(-(10**6), 10**7, 2000)
    table = pd.DataFrame({"p": cents / 100, "r": (cents - cents % 300) / 100, "q": cents % 50})
    rows = table.astype(str).map(Decimal).to_dict("records")
    for text in ("p * q", "p - r", "(p - r) / 8", "p * q * (1 - q / 100)", "p * q - r * q"):
        assert formula(text, table) == [float(eval(text, {}, row)) for row in rows]
    assert formula("3 * 1.1", table)[0] == 3.3
    assert formula("x / 3", pd.DataFrame({"x": [1e-20, 1, 1e20]})) == [1e-20 / 3, 1 / 3, 1e20 / 3]
    averages = result("window", table, function="moving average", column="p", size=2, to="m")["m"]
    assert averages[1:] == list((cents[1:] + cents[:-1]) / 200)


@pytest.mark.parametrize("expression", ["abs(x)", "-x"])
def test_an_exported_change_of_sign_raises_on_overflow(expression):
    node = step("add column", mode="expression", expression=expression)
    with pytest.raises(OverflowError):
        exported(node, [[{"x": 1}]], [[{"x": -(2**63)}]])


def test_appending_warns_when_local_times_change():
    tables = [pd.DataFrame({"t": [pd.Timestamp(f"2024-01-31T23:30+0{at}:00")]}) for at in (2, 1)]
    _, [warning] = step("join tables", how="append").apply(*tables)
    assert "from UTC+01:00 to UTC+02:00" in warning


def test_a_decimal_comma_shows_that_a_point_separates_thousands():
    group = step("group rows", summaries=[{"column": "n"}])
    result, texts = group.apply(pd.DataFrame({"n": ["1.200", "3,5"]}))
    assert (result["n_sum"].item(), texts) == (1203.5, [])


def test_steps_and_remainders_of_money_are_decimal():
    rng = np.random.default_rng(3)
    a, b = rng.integers(-9000, 9000, 500) * 5, rng.choice([1, 5, 10, -20, 35], 500)
    table = pd.DataFrame({"a": a / 100, "b": b / 100})
    assert formula("a // b", table) == list(a // b)
    assert formula("a % b", table) == list(a % b / 100)
    assert formula("a ^ 2", table) == list(a * a / 10_000)
    assert formula("0.3 // 0.1 + 0.3 % 0.1", table)[0] == 3


@pytest.mark.parametrize("function", ["mean", "median"])
def test_averages_of_money_are_decimal(function):
    cents = np.random.default_rng(4).integers(0, 90_000, (300, 4))
    table = pd.DataFrame({"k": np.arange(1200) // 4, "a": cents.ravel() / 100})
    summary = {"function": function, "column": "a", "name": "m"}
    found = result("group rows", table, by=["k"], summaries=[summary])["m"]
    assert found == list(getattr(np, function)(cents, axis=1) / 100)
    assert formula(f"{function}(a)", pd.DataFrame({"a": [0.1, 0.2]})) == [0.15, 0.15]


def test_cleaning_and_formulas_read_the_same_notations():
    table = pd.DataFrame({"a": ["1,23,456.50", "(5.25)", "7.50-", "CHF 1'200.10", "9.-"]})
    cleaned = result("clean table", table, rules=[{"action": "number"}])["a"]
    assert cleaned == formula("a * 1", table) == [123456.5, -5.25, -7.5, 1200.1, 9]


def test_a_join_can_ignore_spaces_inside_a_key():
    left, right = pd.DataFrame({"k": ["DE 12"]}), pd.DataFrame({"k": ["DE12"], "n": [1]})
    joined = result("join tables", left, right, keys=[{"column": "k"}], ignoreSpaces=True)
    assert joined == {"k": ["DE 12"], "n": [1]}


def test_a_long_average_is_a_number_in_excel_and_a_long_id_is_text():
    cells = pd.Series([Decimal("20.5658333333333333"), Decimal(ID)])
    assert for_excel(cells) == [20.5658333333333333, str(ID)]


def test_appending_to_another_date_format_in_sqlite_warns():
    with contextlib.closing(sqlite3.connect(":memory:")) as database:
        database.executescript("CREATE TABLE t (day); INSERT INTO t VALUES ('01.02.2024')")
        days = pd.DataFrame({"day": [pd.Timestamp("2024-02-01")]})
        [warning] = write_rows(days, database, "t", appends=True)
    assert "another date format" in warning
