"""The nodes that change tables, each against what a person would work out."""

import numpy as np
import pandas as pd
import pytest
from table_chains import assert_as_reference, query_of, run

from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.preview import Arrival, FieldError
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps.table import no_column
from vgd_kernel.model import installed
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.testing import run_node
from vgd_kernel.toolkit.values.table_values import native_cell

DAYS = ["2024-01-31 09:00", "2024-01-31 23:00", "2024-02-01 00:00", None, "2024-04-07 12:00"]
SALES = pd.DataFrame(
    {
        "id": [1, 2, 3, 4, 5],
        "city": ["Bonn", "Lyon", "Bonn", None, "aachen"],
        "unit price": [2.5, 10.0, None, 4.0, 1.0],
        "qty": [4, 1, 3, 2, 10],
        "day": pd.to_datetime(DAYS),
        "paid": [True, False, True, True, False],
    }
)
TYPINGS = {
    "plain": SALES,
    "nullable": SALES.convert_dtypes(),
    "objects": SALES.astype(object).where(SALES.notna(), None),
    "small": SALES.astype({"city": "category", "qty": "uint8", "unit price": "float32"}),
    "zoned": SALES.assign(day=SALES["day"].dt.tz_localize("Asia/Tokyo")),
    "arrow": SALES.convert_dtypes(dtype_backend="pyarrow"),
}
"""One table as different sources type it."""

every_typing = pytest.mark.parametrize("sales", TYPINGS.values(), ids=TYPINGS)


def step(type, **fields):
    return installed().get(type).parse({"id": "n", **fields})


def result(type, table, **fields):
    before = table.copy()
    frame, _ = step(type, **fields).apply(table)
    pd.testing.assert_frame_equal(table, before)
    return frame


def cells(column):
    return [native_cell(cell) for cell in column]


def columns(frame):
    return {name: cells(frame[name]) for name in frame}


def rule(column, test, value="", **more):
    return {"column": column, "test": test, "value": value, **more}


RULES = [
    (rule("city", "==", "Bonn"), [1, 3]),
    (rule("city", "!=", "Bonn"), [2, 4, 5]),
    (rule("unit price", ">", "2,5"), [2, 4]),
    (rule("unit price", "between", 1, value2="2.5"), [1, 5]),
    (rule("unit price", "empty"), [3]),
    (rule("city", "not empty"), [1, 2, 3, 5]),
    (rule("city", "in", values=["Lyon", ""]), [2, 4]),
    (rule("qty", "not in", values=["1", "10"]), [1, 3, 4]),
    (rule("city", "contains", "ON"), [1, 2, 3]),
    (rule("city", "not contains", "."), [1, 2, 3, 4, 5]),
    (rule("city", "starts", "A"), [5]),
    (rule("qty", "ends", "0"), [5]),
    (rule("city", "matches", "^[BL]"), [1, 2, 3]),
    (rule("day", "==", "2024-01-31"), [1, 2]),
    (rule("day", "<=", "2024-01-31"), [1, 2]),
    (rule("day", ">", "2024-01-31 09:00"), [2, 3, 5]),
    (rule("day", "in", values=["2024-02-01"]), [3]),
    (rule("paid", "==", "no"), [2, 5]),
]


@pytest.mark.exhaustive_after(1)
@every_typing
def test_a_rule_keeps_its_rows_and_removing_keeps_all_the_others(sales):
    for one, ids in RULES:
        assert cells(result("filter rows", sales, rules=[one])["id"]) == ids, one
        others = result("filter rows", sales, rules=[one], action="drop")
        assert sorted(cells(others["id"]) + ids) == [1, 2, 3, 4, 5], one


def test_rules_hold_all_or_any_and_blank_ones_are_passed_over():
    rules = [rule("city", "==", "Bonn"), rule("qty", ">", 3), {}]
    assert cells(result("filter rows", SALES, rules=rules)["id"]) == [1]
    assert cells(result("filter rows", SALES, rules=rules, match="any")["id"]) == [1, 3, 5]


EXPRESSIONS = {
    "`unit price` * qty": [10, 10, None, 8, 10],
    "qty * 100 - 2 ^ 3 ^ 2": [-112, -412, -212, -312, 488],
    "-qty ^ 2 - (1 - qty)": [-13, -1, -7, -3, -91],
    "qty ^ -1": [0.25, 1, 1 / 3, 0.5, 0.1],
    "ROUND(qty / sum(qty), 1)": [0.2, 0.1, 0.2, 0.1, 0.5],
    "if(qty > 3, 'many', if(qty = 1, 'one', 'few'))": ["many", "one", "few", "few", "many"],
    "if(paid, qty, 0.5)": [4, 0.5, 3, 2, 0.5],
    "if(not paid, null, qty)": [4, None, 3, 2, None],
    "coalesce(city, 'it''s unknown')": ["Bonn", "Lyon", "Bonn", "it's unknown", "aachen"],
    "upper(left(city, 2)) + '-' + qty": ["BO-4", "LY-1", "BO-3", "-2", "AA-10"],
    "substring(city, 2, 2)": ["on", "yo", "on", None, "ac"],
    "length(city)": [4, 4, 4, None, 6],
    "1 < qty <= 3 or city in ('Lyon')": [False, True, True, True, False],
    "`unit price` = null": [False, False, True, False, False],
    "max(qty, `unit price`) - min(qty)": [3, 9, 2, 3, 9],
    "running_sum(qty) + previous(row_number())": [None, 6, 10, 13, 24],
    "month(day + 1) * 10 + weekday(day)": [23, 23, 24, None, 47],
    "floor(day - date('2024-01-30'))": [1, 1, 2, None, 68],
    "day < today() - 7": [True, True, True, False, True],
    "paid * 2 + (qty > 3)": [3, 0, 2, 2, 1],
    "'x'": ["x"] * 5,
}


@pytest.mark.exhaustive_after(1)
@every_typing
def test_an_expression_gives_its_values(sales):
    for expression, values in EXPRESSIONS.items():
        frame = result("add column", sales, mode="expression", expression=expression, column="a b")
        assert cells(frame["a b"]) == values, expression


def test_a_calculation_needs_no_expression_and_names_divisions_by_zero():
    assert cells(result("add column", SALES, left="qty", number="1,5")["result"])[0] == 6
    node = step("add column", left="a", operator="/", right="b")
    assert node.apply({"a": [1, 2], "b": [1, 0]})[1] == [
        'Division by zero in column "result": "inf" in row 2.'
    ]


def test_columns_are_chosen_ordered_and_renamed():
    swap = [{"column": "qty", "to": "id"}, {"column": "id", "to": "qty"}]
    frame = result("select columns", SALES, columns="qty, id", renames=swap)
    assert columns(frame.head(1)) == {"id": [4], "qty": [1]}
    assert list(result("select columns", SALES, columns=["qty"], action="front"))[:2] == [
        "qty",
        "id",
    ]
    with pytest.raises(FieldError, match='Two columns would be named "id"'):
        result("select columns", SALES, renames=swap[:1])


@pytest.mark.exhaustive_after(2)
@every_typing
def test_groups_keep_rows_with_an_empty_key(sales):
    summaries = [
        {"column": "qty", "name": "pieces sold"},
        {"column": "unit price", "function": "mean"},
        {"function": "count"},
        {"column": "city", "function": "max"},
    ]
    assert columns(result("group rows", sales, by=["city"], summaries=summaries)) == {
        "city": ["aachen", "Bonn", "Lyon", None],
        "pieces sold": [10, 7, 1, 2],
        "unit price_mean": [1, 2.5, 10, 4],
        "count": [1, 2, 1, 1],
        "city_max": ["aachen", "Bonn", "Lyon", None],
    }
    summaries[3]["function"] = "last"
    whole = result("group rows", sales, summaries=summaries)
    assert cells(whole.iloc[0]) == [20, 4.375, 5, "aachen"]


@pytest.mark.exhaustive_after(2)
@every_typing
def test_rows_are_sorted_with_empty_cells_last(sales):
    by = [{"column": "city"}, {"column": "qty", "order": "ascending"}]
    assert cells(result("sort rows", sales, by=by)["id"]) == [5, 3, 1, 2, 4]
    frame = result("sort rows", sales, by=by, limit=2)
    assert (cells(frame["id"]), list(frame)) == ([5, 3], list(sales))


def test_numbers_that_came_as_texts_are_sorted_as_numbers_and_stay_texts():
    table = pd.DataFrame({"n": ["10", "9", "?", "100"]})
    frame = result("sort rows", table, by=[{"column": "n", "order": "descending"}])
    assert columns(frame) == {"n": ["100", "10", "9", "?"]}


@pytest.mark.parametrize(
    ("fields", "ids"),
    [
        ({"columns": ["city"], "keep": "last"}, [2, 3, 4, 5]),
        ({"columns": ["city"], "keep": "none"}, [2, 4, 5]),
        ({"columns": ["city"], "action": "duplicates"}, [1, 3]),
        ({"action": "last", "count": 2}, [4, 5]),
        ({"action": "sample", "count": 99}, [1, 2, 3, 4, 5]),
        ({"action": "share", "percent": 40}, sorted(SALES.sample(2, random_state=0)["id"])),
    ],
)
def test_unique_and_sample(fields, ids):
    assert sorted(result("unique rows", SALES, **fields)["id"]) == ids


@pytest.mark.exhaustive_after(2)
@every_typing
def test_a_pivot_loses_no_row_and_unpivot_undoes_it(sales):
    wide = result("pivot table", sales, rows=["paid"], column="city", values="qty")
    assert columns(wide) == {
        "paid": [False, True],
        "Bonn": [None, 7],
        "Lyon": [1, None],
        "aachen": [10, None],
        "(empty)": [None, 2],
    }
    long = result("pivot table", wide, action="unpivot", rows=["paid"]).dropna()
    assert dict(zip(long["name"], long["value"], strict=True)) == {
        "Bonn": 7, "Lyon": 1, "aachen": 10, "(empty)": 2,
    }  # fmt: skip
    assert list(result("pivot table", sales, column="qty")) == ["1", "2", "3", "4", "10"]


def test_a_pivot_into_too_many_columns_is_refused():
    with pytest.raises(
        FieldError, match="2,001 distinct values, but a pivot can create at most 2,000"
    ):
        result("pivot table", pd.DataFrame({"a": range(2001)}), column="a")


@pytest.mark.exhaustive_after(2)
@every_typing
def test_empty_cells_are_filled_or_removed(sales):
    for cleaning, name, values in [
        ({"value": "0"}, "unit price", [2.5, 10, 0, 4, 1]),
        ({"value": "0"}, "city", ["Bonn", "Lyon", "Bonn", None, "aachen"]),
        ({"value": "?"}, "city", ["Bonn", "Lyon", "Bonn", "?", "aachen"]),
        ({"action": "down"}, "city", ["Bonn", "Lyon", "Bonn", "Bonn", "aachen"]),
        ({"action": "median"}, "unit price", [2.5, 10, 3.25, 4, 1]),
        ({"action": "interpolate"}, "unit price", [2.5, 10, 7, 4, 1]),
        ({"action": "incomplete"}, "id", [1, 2, 5]),
        ({"action": "incomplete", "columns": ["city"]}, "id", [1, 2, 3, 5]),
        ({"action": "replace", "value": "10"}, "qty", [4, 1, 3, 2, None]),
        ({"action": "replace", "value": "1", "to": "0.5"}, "qty", [4, 0.5, 3, 2, 10]),
        ({"action": "text", "columns": ["qty"]}, "qty", ["4", "1", "3", "2", "10"]),
    ]:
        assert cells(result("clean table", sales, rules=[cleaning])[name]) == values, cleaning


def test_rules_of_cleaning_build_on_each_other():
    table = pd.DataFrame({"a": [" x ", " ", "y"], "b": ["", None, ""]})
    rules = [{"action": action} for action in ("trim", "blank rows", "blank columns")]
    assert columns(result("clean table", table, rules=rules)) == {"a": ["x", "y"]}


@pytest.mark.parametrize(
    ("decimal", "texts"),
    [
        (",", ["1.234,5 €", "-0,125", "1 000", "1,2,3"]),
        (".", ["$1,234.5", "-.125", "1'000", "1,5"]),
    ],
)
def test_texts_become_numbers_and_none_is_misread(decimal, texts):
    node = step("clean table", rules=[{"action": "number", "decimal": decimal}])
    frame, (warning,) = node.apply({"n": texts, "name": list("abcd")})
    assert columns(frame) == {"n": [1234.5, -0.125, 1000, None], "name": list("abcd")}
    assert f'"{texts[3]}" in row 4' in warning


@pytest.mark.exhaustive_after(2)
@every_typing
def test_dates_and_texts(sales):
    for fields, value in [
        ({"action": "part", "part": "weekday"}, "Wednesday"),
        ({"action": "part", "part": "week"}, 5),
        ({"action": "period", "period": "week"}, native_cell(pd.Timestamp("2024-01-29"))),
        ({"action": "write", "format": "%d.%m.%Y"}, "31.01.2024"),
        ({"action": "upper", "column": "city"}, "BONN"),
        ({"action": "replace", "column": "city", "find": "n", "replacement": r"\1"}, r"Bo\1\1"),
        ({"action": "split", "column": "city", "separator": "o", "piece": -1}, "nn"),
        ({"action": "extract", "column": "city", "pattern": "[a-z]+"}, "onn"),
        ({"action": "pad", "column": "qty"}, "00004"),
    ]:
        frame = result("dates and texts", sales, **{"column": "day", "to": "new", **fields})
        assert cells(frame["new"])[0] == value, fields


def test_the_time_zone_is_changed():
    frame = result("dates and texts", SALES, column="day", action="zone", zone="Europe/Paris")
    assert frame["day"][0].hour == 10
    with pytest.raises(FieldError, match='Unknown time zone "Paris"'):
        result("dates and texts", SALES, column="day", action="zone", zone="Paris")


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("texts", "order"),
    [
        (["01.02.2024", "03.02.2024"], "auto"),
        (["01/02/24", "13/02/24"], "auto"),
        (["2/1/2024 12:00 AM", "2/13/2024 1:30 PM"], "auto"),
        (["01/02/2024", "03/02/2024"], "day"),
        (["Feb 1, 2024"], "auto"),
        ([20240201], "auto"),
        ([45323], "excel"),
        ([1706745600], "seconds"),
    ],
)
def test_dates_are_read_by_one_format_for_the_column(texts, order):
    table = pd.DataFrame({"d": texts})
    days = result("dates and texts", table, column="d", action="read", order=order)["d"]
    assert (days[0], set(days.dt.month)) == (pd.Timestamp("2024-02-01"), {2})


def test_day_and_month_are_not_guessed():
    with pytest.raises(FieldError, match=r'"01/02/2024" in column .* is ambiguous') as raised:
        step("dates and texts", column="d", action="read").apply({"d": ["01/02/2024"]})
    assert raised.value.field == "order"


USES_QTY = [
    ("filter rows", {"rules": [rule("qty", ">", 2)]}, "rules.0.column"),
    ("filter rows", {"mode": "expression", "expression": "qty > 2"}, "expression"),
    ("add column", {"left": "qty", "number": 2}, "left"),
    ("group rows", {"by": ["city"], "summaries": [{"column": "qty"}]}, "summaries.0.column"),
    ("group rows", {"summaries": [{"column": "qty", "function": "max"}]}, "summaries.0.column"),
    ("sort rows", {"by": [{"column": "qty"}]}, "by.0.column"),
    ("pivot table", {"rows": ["paid"], "column": "city", "values": "qty"}, "values"),
    ("clean table", {"rules": [{"action": "mean", "columns": ["qty"]}]}, "rules.0.columns"),
]
NAMES_QTY = [
    *USES_QTY,
    ("select columns", {"columns": ["qty"]}, "columns"),
    ("unique rows", {"columns": ["qty"]}, "columns"),
    ("pivot table", {"action": "unpivot", "columns": ["qty"]}, "columns"),
    ("dates and texts", {"column": "qty", "action": "split"}, "column"),
]


@pytest.mark.parametrize(("type", "fields", "field"), NAMES_QTY)
def test_a_column_that_is_gone_is_named_with_the_nearest(type, fields, field):
    with pytest.raises(FieldError, match=r'no column "qty".*Did you mean "Qty\."') as raised:
        result(type, SALES.rename(columns={"qty": "Qty."}), **fields)
    assert raised.value.field == field


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(("type", "fields", "field"), USES_QTY)
def test_a_text_among_numbers_is_named_by_the_row_that_it_was_read_in(type, fields, field):
    table = SALES.assign(qty=["4", "1", "1O", "n/a", "10"]).iloc[1:]
    if type == "sort rows":
        assert not step(type, **fields).apply(table)[1]
        return
    with pytest.raises(RefusalError, match='"qty" contains "1O" in row 3 instead of a n') as raised:
        step(type, **fields).apply(table)
    assert raised.value.field in (field, "operator")
    assert raised.value.rows.table.index.tolist() == [2]


def test_a_missing_column_that_is_a_python_variable_is_named_as_one(monkeypatch):
    assert "Python variable" not in str(no_column("max_km", ["km"], field="formula"))
    monkeypatch.setattr("__main__.max_km", 15, raising=False)
    assert "max_km is a Python variable" in str(no_column("max_km", ["km"], field="formula"))


def test_a_column_of_words_is_no_column_of_numbers():
    with pytest.raises(FieldError, match=r'"city" contains "Bonn" in row 1, .*instead of numbers'):
        result("group rows", SALES, summaries=[{"column": "city"}])


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(("type", "fields", "field"), NAMES_QTY)
def test_an_empty_table_goes_through(type, fields, field):
    for empty in (SALES.head(0), pd.DataFrame(columns=SALES.columns), []):
        frame, warnings = step(type, **fields).apply(empty)
        is_total = type == "group rows" and "by" not in fields and not isinstance(empty, list)
        assert (len(frame), warnings) == (is_total, [])


def test_a_named_index_and_numbers_as_headings_are_ordinary_columns():
    table = pd.DataFrame({"k": ["a", "b"], 2024: [1, 2]}).set_index("k")
    frame = result("filter rows", table, mode="expression", expression="`2024` > 1 and k = 'b'")
    assert columns(frame) == {"k": ["b"], "2024": [2]}
    with pytest.raises(ExpressionError, match='2 columns named "a"'):
        result("sort rows", pd.DataFrame([[1, 2]], columns=["a", "a"]))


@pytest.mark.integration
def test_columns_that_a_step_leaves_alone_are_not_copied():
    frame, _ = step("add column", left="qty", number=2).apply(SALES)
    assert np.shares_memory(frame["id"].to_numpy(), SALES["id"].to_numpy())


def test_a_preview_is_the_result_with_its_warnings():
    arrival = Arrival("a", "a", {"payload": {"n": ["1", "2", "x"]}})
    preview = step("clean table", rules=[{"action": "number"}]).preview([arrival])
    assert (columns(preview.table), len(preview.notes)) == ({"n": [1, 2, None]}, 1)


@pytest.mark.asyncio
async def test_in_a_flow_warnings_are_told_and_a_bad_message_does_not_stop_the_next():
    msgs = [{"payload": 7}, {"payload": [{"n": 1}, {"n": 3}, {"n": "x"}], "topic": "t"}]
    outcome = await run_node(
        step("clean table", rules=[{"action": "number"}, {"action": "incomplete"}]), msgs
    )
    ((msg,),) = outcome.outputs
    assert (columns(msg["payload"]), msg["topic"]) == ({"n": [1, 3]}, "t")
    assert "expected a list of rows" in outcome.errors[0]
    assert '"x" in row 3' in msg["warnings"][0]
    assert outcome.statuses[-1].text == "2 of 3 rows, 1 warning"
    assert any('"x" in row 3' in getattr(event, "text", "") for event in outcome.events)


def test_the_order_of_dates_is_judged_by_all_days_of_a_log():
    times = pd.date_range("2024-01-01", periods=2100, freq="s").strftime("%m/%d/%Y %H:%M:%S")
    log = pd.DataFrame({"t": [*times, "01/02/2024 00:00:00", "01/13/2024 00:00:00"]})
    days = result("dates and texts", log, column="t", action="read")["t"]
    assert days.dt.day.tolist()[-2:] == [2, 13]


def test_a_format_without_parts_of_a_date_is_refused():
    with pytest.raises(FieldError, match=r"use %d\.%m\.%Y"):
        result("dates and texts", SALES, column="day", action="write", format="DD.MM.YYYY")


BERLIN = "Europe/Berlin"


def times(start, zone=BERLIN, count=400, every="15min"):
    return pd.DataFrame({"t": pd.date_range(start, periods=count, freq=every, tz=zone, unit="us")})


def warnings_of_both(node, table):
    """Return a step's warnings, after checking that a query gives the same."""
    links = [(node, [])]
    assert_as_reference(lowering.collect(query_of(table, links), run), table, links)
    return node.apply(table)[1]


def cells_of(column):
    return [None if pd.isna(cell) else cell for cell in column.tolist()]


@pytest.mark.integration
@pytest.mark.parametrize("values", [["shop", "a"], ["(empty)", None]])
def test_a_pivot_names_the_value_that_repeats_a_column(values):
    with pytest.raises(FieldError, match="second column with that name"):
        installed().get("pivot table")(rows=["shop"], column="k").apply(
            pd.DataFrame({"shop": 1, "k": values})
        )


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ({"action": "fill", "value": "0"}, ["10", "20", "HUB", "0"]),
        ({"action": "fill", "value": "0", "columns": "stop"}, ["10", "20", "HUB", "0"]),
        ({"action": "down"}, ["10", "20", "HUB", "HUB"]),
        ({"action": "incomplete"}, ["10", "20", "HUB"]),
    ],
)
def test_a_word_among_numbers_is_no_empty_cell(rule, expected):
    table = pd.DataFrame({"stop": ["10", "20", "HUB", None]})
    result, warnings = step("clean table", rules=[rule]).apply(table)
    assert (result["stop"].tolist(), warnings) == (expected, [])


def test_a_fill_that_calculates_refuses_a_word():
    with pytest.raises(RefusalError, match='"HUB" in row 3'):
        step("clean table", rules=[{"action": "mean"}]).apply(
            pd.DataFrame({"stop": ["10", "20", "HUB", None]})
        )


@pytest.mark.parametrize(("keeps", "last"), [(False, 0), (True, "n/a")])
def test_a_marker_among_numbers_is_filled_unless_kept(keeps, last):
    rules = [{"value": "0", "keepWords": keeps}]
    result, _ = step("clean table", rules=rules).apply(pd.DataFrame({"n": ["1", "2", "n/a"]}))
    assert result["n"].tolist()[-1] == last


def test_lists_beside_text_and_lines_are_split_into_rows():
    table = pd.DataFrame({"v": ["a\n b", ["c", "d"], None, []]})
    frame, _ = DatesAndTexts(column="v", action="rows", separator=r"\n").apply(table)
    assert cells_of(frame["v"]) == ["a", "b", "c", "d", None, None]
