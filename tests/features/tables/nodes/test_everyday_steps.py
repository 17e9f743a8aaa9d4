"""SQL syntax in formulas, and steps known from Power Query, against DuckDB's answers."""

import datetime

import duckdb
import pandas as pd
import pyarrow as pa
import pytest
from table_chains import assert_as_reference, query_of, run

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow, to_arrow
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.sugar.formulas import read_formula, respelled
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.convert.python_script import python_script
from vgd_kernel.toolkit.values.table_values import native_cell

pytestmark = pytest.mark.exhaustive

TABLE = pd.DataFrame(
    {
        "id": [1, 2, 3, 4, 5, 6, 7],
        "shop": ["a", "b", "a", None, "b", None, "a"],
        "v": [1.0, None, None, 4.0, 2.5, None, 8.0],
        "tags": ["x, y", "5% off", None, "X.y", "a_b\nc", "", "xy,"],
        "end": [2024, 2023, 2024, 1, 9999, 2000, 1900],
        "case": pd.array([2, 12, None, 1, 12, 2, 2], dtype="Int64"),
    },
    index=[5, 5, 3, 2, 1, 0, 9],
)
TYPINGS = {
    "plain": TABLE,
    "objects": TABLE.astype(object).where(TABLE.notna(), None),
    "categories": TABLE.astype({"shop": "category", "tags": "category"}),
    "arrow": TABLE.convert_dtypes(dtype_backend="pyarrow"),
}
every_typing = pytest.mark.parametrize("table", TYPINGS.values(), ids=TYPINGS)


def rows(frame):
    return [tuple(map(native_cell, row)) for row in frame.astype(object).itertuples(index=False)]


def answer(query):
    with duckdb.connect() as database:
        database.register("t", TABLE)
        return rows(database.sql(query).df())


def add(expression):
    return AddColumn(column="x", mode="expression", expression=expression)


@pytest.mark.exhaustive
@every_typing
def test_sql_conditions_select_the_rows_that_sql_does(table):
    for condition in (
        "v between 1 and 4",
        "v BETWEEN id - 3 AND 2 * 2 and id > 1",
        "id not between 2 and 5 or v = 4",
        "v is null",
        "not v is not null and id < 4",
        *(f"tags like '{each}'" for each in ("x%", "%y", "_._", "%", "", "a%c", "%(%", "x")),
        "tags ilike 'x%Y'",
        "tags not like '%y%'",
        "not (tags ilike 'x%' or id > 6)",
        "not (tags not like 'x%' and v not between 2 and 5)",
        "id not between v and 5",
        "tags is null",
        "case when v > 2 then true else false end",
    ):
        expected = answer(f"select coalesce({condition}, false) from t")
        assert rows(add(condition).apply(table)[0][["x"]]) == expected, condition


@every_typing
def test_case_gives_the_values_that_sql_does(table):
    for formula in (
        "case when v > 2 then 1 else 0 end",
        "CASE WHEN v > 4 THEN 'high' WHEN v > 2 THEN 'mid' END",
        "case shop when 'a' then id when 'b' then -id else 0.5 end * 2",
        "case when id > 3 then case when v is null then 1 else 2 end end",
    ):
        assert rows(add(formula).apply(table)[0][["x"]]) == answer(f"select {formula} from t")


def test_a_backslash_makes_a_wildcard_literal():
    assert add(r"tags like '%\%%' or tags like '_\__%'").apply(TABLE)[0].query("x").id.size == 2


def test_columns_may_have_the_names_of_sql_words():
    formula = "case when case between 2 and 11 then end else case end"
    expected = answer('select if("case" between 2 and 11, "end", "case") from t')
    assert rows(add(formula).apply(TABLE)[0][["x"]]) == expected


@pytest.mark.parametrize(
    ("formula", "advice"),
    [
        ("v between 1, 3", 'Expected "and", as in: price between 1 and 3'),
        ("v is 3", 'Expected "null"'),
        ("case when v > 1 then 2", 'Expected "end"'),
        ("v not 3", 'Expected "in", "between" or "like"'),
        ("tags like shop", "Put it in quotes"),
        ("date(end, 1)", "date.year, month, day."),
    ],
)
def test_incomplete_sql_syntax_says_what_is_missing(formula, advice):
    with pytest.raises(FlowError, match=advice):
        AddColumn.load({"mode": "expression", "expression": formula}).apply(TABLE)


@every_typing
def test_a_date_is_built_from_its_parts(table):
    expected = duckdb.from_df(TABLE).select('make_date("end", "case", id + 21)').fetchall()
    assert rows(add("date(end, case, id + 21)").apply(table)[0][["x"]]) == expected


@pytest.mark.parametrize("parts", ["2023, 2, 29", "2024, 13, 1", "2024, 1, 0", "2024, 1.5, 1"])
def test_parts_of_no_date_give_an_empty_cell_and_a_warning(parts):
    frame, (warning,) = add(f"date({parts})").apply(TABLE)
    assert not frame["x"].count()
    assert f'no date: "{parts.replace(", ", "-")}" in row 6' in warning


def test_a_query_leaves_impossible_dates_to_pandas_even_behind_a_condition():
    step = add("case when id < 3 then date(2023, 2, id + 26) end")
    assert step.apply(TABLE)[0]["x"].count() == 2
    with pytest.raises(lowering.NotLowered, match="invalid"):
        lowering.collect(query_of(TABLE.reset_index(drop=True), [(step, [])]), run)


@every_typing
def test_a_cell_is_split_into_rows(table):
    step = DatesAndTexts(column="tags", action="rows", separator=",", to="tag")
    expected = answer("select id, trim(unnest(coalesce(string_split(tags, ','), [null]))) from t")
    assert rows(step.apply(table)[0][["id", "tag"]]) == expected
    assert list(step.apply(table.head(0))[0]) == [*table, "tag"]


@every_typing
@pytest.mark.parametrize("column", ["tags", "case"])
def test_the_values_of_a_group_are_joined(table, column):
    step = GroupRows(by="end", summaries=[{"function": "join", "column": column, "separator": "|"}])
    query = f'select "end", string_agg("{column}", \'|\' order by id) from t group by 1 order by 1'
    assert rows(step.apply(table)[0]) == answer(query)
    assert step.apply(table.head(0))[0].empty


@every_typing
@pytest.mark.parametrize(
    ("action", "sql"),
    [
        ("down", "last_value(v ignore nulls) over (partition by shop order by id)"),
        ("up", "last_value(v ignore nulls) over (partition by shop order by id desc)"),
        ("mean", "coalesce(v, avg(v) over (partition by shop))"),
        ("median", "coalesce(v, median(v) over (partition by shop))"),
        ("interpolate", "if(id = 3, 4.5, v)"),
    ],
)
def test_cells_are_filled_within_their_group(table, action, sql):
    step = CleanTable(rules=[{"action": action, "columns": ["v"], "by": ["shop"]}])
    assert rows(step.apply(table)[0][["v"]]) == answer(f"select {sql} from t order by id")
    assert step.apply(table.head(0))[0].empty


def test_a_cross_join_has_every_combination():
    frame, _ = JoinTables(how="cross").apply(TABLE, TABLE[["id", "v"]])
    assert list(frame) == [*TABLE, "id_2", "v_2"]
    assert rows(frame) == answer("select a.*, b.id, b.v from t a, t b order by a.id, b.id")


def test_a_cross_join_that_is_too_large_is_refused():
    table = pd.DataFrame({"a": range(5000)})
    with pytest.raises(FieldError, match="25,000,000"):
        JoinTables(how="cross").apply(table, table)


@pytest.mark.integration
def test_queries_give_the_same_results():
    table = TABLE.reset_index(drop=True)
    for step, *others in (
        [add("case when tags like 'x%' or v between 2 and 4 then id end")],
        [add("date(2024, id, id)")],
        [GroupRows(by="end", summaries=[{"function": "join", "column": "tags"}])],
        [JoinTables(how="cross"), table[["id", "v"]]],
    ):
        links = [(step, others)]
        assert_as_reference(lowering.collect(query_of(table, links), run), table, links)


def test_python_writes_the_same_steps_and_reads_them_back():
    flow = Flow("steps")
    source = flow.inject().add_column(day=col.date(col("y"), 1, 2)).filter_rows(col("a").like("x%"))
    source.group_rows("day", names=col("a").join("; "))
    code = python_script(flow)
    for part in ('col.date(col("y"), 1, 2)', 'col("a").like("x%")', 'col("a").join("; ")'):
        assert part in code


def test_a_canvas_edit_keeps_sql_syntax_as_it_was_typed():
    for text in ("case when kg > 60 then 1 else 0 end", "kg between 1 and 3", "kg is null"):
        assert respelled(text) == text
    assert respelled("kg>1") == "kg > 1"


def test_a_word_of_sql_in_a_string_or_a_name_does_not_keep_a_formula_from_becoming_code():
    formula = respelled('`is paid`=1 and note="in case of doubt"')
    assert repr(read_formula({"expression": formula})) == (
        '(col("is paid") == 1) & (col("note") == "in case of doubt")'
    )


@pytest.mark.parametrize("dtype", ["str", "string", "object", "category"])
@pytest.mark.parametrize(
    ("action", "by", "expected"),
    [
        ("down", [], ["", None, "x", "x", "x"]),
        ("down", ["g"], ["", None, "x", "x", ""]),
        ("up", [], ["x", "x", "x", "", ""]),
    ],
)
def test_an_empty_string_stays_if_nothing_fills_it(dtype, action, by, expected):
    table = pd.DataFrame(
        {"g": [1, 1, 1, 1, 2], "s": ["", None, "x", "", ""]}, index=[1, 1, 0, 2, 3]
    )
    table["s"] = table["s"].astype(dtype).mask(table["s"].isna())
    step = CleanTable(rules=[{"action": action, "columns": ["s"], "by": by}])
    assert rows(step.apply(table)[0][["s"]]) == [(cell,) for cell in expected]


@pytest.mark.integration
def test_a_query_keeps_unfilled_strings_and_small_differences():
    times = [1700000000.250001, -1700000000.25, 1700000001.250001]
    table = pd.DataFrame({"g": [1, 1, 2], "t": times, "s": ["", "x", ""]})
    total = GroupRows(by=["g"], summaries=[{"column": "t", "function": "sum"}])
    for step, expected in (
        (CleanTable(rules=[{"action": "down", "columns": ["s"]}]), ["", "x", "x"]),
        (add("t - 1700000000.25"), [time - 1700000000.25 for time in times]),
        (add("-1700000000.25 + t"), [time - 1700000000.25 for time in times]),
        (add("t - 1700000000.25 > 0"), [True, False, True]),
        (add("g + 1700000000.15 - 1700000000.05"), [1.1, 1.1, 2.1]),
        (total, [times[0] + times[1], times[2]]),
    ):
        result = lowering.collect(query_of(table, [(step, [])]), run)
        for frame in (step.apply(table)[0], result.frame):
            assert frame.iloc[:, -1].tolist() == expected, step


DAYS = pd.DataFrame(
    {
        "at": pd.to_datetime(["2024-01-31 15:00", "2024-02-01 00:00", None]),
        "day": pd.Series(pd.to_datetime(["2024-01-31"] * 3)).astype("date32[pyarrow]"),
        "midnight": pd.to_datetime(["2024-01-31"] * 3),
        "zero": 0,
    }
)
LAST_DAYS = (
    "'2024-01-31'", "date('2024-01-31')", "date(2024, 1, 31)", "day", "date('2024-02-01') - 1",
    "zero + day", "add_months(date(2023, 12, 31), 1)", "coalesce(day, today())", "objects",
)  # fmt: skip


@pytest.mark.parametrize("zone", [None, "Asia/Tokyo"])
def test_between_includes_the_whole_last_day(zone):
    table = DAYS.assign(at=DAYS["at"].dt.tz_localize(zone), objects=DAYS["midnight"].dt.date)
    for bound in (*LAST_DAYS, "midnight", "day + 0.5", "day + duration('1h')"):
        is_day = bound in LAST_DAYS
        inside, outside = (
            add(f"at {test} '2024-01-01' and {bound}").apply(table)[0]["x"].tolist()
            for test in ("between", "not between")
        )
        assert (inside, outside) == ([is_day, False, False], [not is_day, True, False]), bound
    assert not add("at <= day").apply(table)[0]["x"].any()
    assert add("today() + 0.5 between today() - 7 and today()").apply(table)[0]["x"].all()


@pytest.mark.integration
def test_queries_include_the_whole_last_day_too():
    for bound in ("day", "date(2024, 1, 31)", "date('2024-02-01') - 1", "today()"):
        links = [(add(f"at between '2024-01-01' and {bound}"), [])]
        assert_as_reference(lowering.collect(query_of(DAYS, links), run), DAYS, links)


def test_like_does_not_ignore_a_trailing_newline():
    table = pd.DataFrame({"c": ["ab", "ab\n", "AB\n", "a\n", "ab$", "a\\Z"]})
    for test in ("like 'ab'", "ilike 'AB'", "not like '%b'", "like 'a_'", "like '%$'", "like '%Z'"):
        links = [(add(f"c {test}"), [])]
        with duckdb.connect() as database:
            database.register("t", table)
            expected = database.sql(f"select c {test} from t").fetchall()
        assert rows(links[0][0].apply(table)[0][["x"]]) == expected, test
        assert_as_reference(lowering.collect(query_of(table, links), run), table, links)


@pytest.mark.parametrize(
    "pattern",
    [
        *("^ab$", "^(ab)$", r"b\Z", r"b\$", r"\\Z", "a.", "(?s)a.", r"a\s", r"\d", r"\bb", r"^\w$"),
        *("(?i)k", "(?i)ss", "(?i)i", "(?i)AB$", "^$"),
    ],
)
def test_a_pattern_matches_the_same_in_a_query(pattern):
    cells = ["ab", "ab\n", "a\n", "a\r", "a\v", "a\xa0", "٣", "öb", "\u212a", "ß", "\n", "", None]
    table = pd.DataFrame({"c": [*cells, "b$", "\\Z", *["İ"] * ("$" not in pattern)]})
    matches = add(f"matches(c, '{pattern}')")
    for step in (matches, DatesAndTexts(column="c", action="extract", pattern=pattern)):
        if step is matches or not pattern.startswith("(?"):
            links = [(step, [])]
            assert_as_reference(lowering.collect(query_of(table, links), run), table, links)


@pytest.mark.parametrize("pattern", ["(?i)i$", "a{,2}$"])
def test_a_pattern_whose_dialect_depends_on_the_rows_is_not_streamed(pattern):
    links = [(add(f"matches(c, '{pattern}')"), [])]
    with pytest.raises(lowering.NotLowered, match="regular expression"):
        lowering.collect(query_of(pd.DataFrame({"c": ["İ", "a\n"]}), links), run)


@pytest.mark.parametrize("expression", ["day + cut", "cut + day", "at + cut"])
def test_a_time_of_day_is_added_to_a_date(expression):
    columns = {
        "day": pa.array([datetime.date(2024, 1, 2), None]),
        "at": pa.array([pd.Timestamp("2024-01-02"), None], pa.timestamp("ms")),
        "cut": pa.array([datetime.time(10, 5, 0, 7), None]),
    }
    table = pa.table(columns)
    full, blank = (add(expression).apply(from_arrow(x))[0]["x"] for x in (table, table[1:]))
    assert full.tolist() == [pd.Timestamp("2024-01-02 10:05:00.000007"), pd.NaT]
    assert full.dtype == blank.dtype


@pytest.mark.parametrize("is_ordered", [False, True])
@pytest.mark.parametrize(
    "step",
    [
        *(CleanTable(rules=[{"action": "fill", "value": value}]) for value in ("0", "none")),
        CleanTable(rules=[{"action": "trim"}]),
        *(
            GroupRows(by="g", summaries=[{"column": "c", "function": function}])
            for function in ("min", "max", "first")
        ),
    ],
)
def test_a_dictionary_without_values_gives_the_usual_types(step, is_ordered):
    def types(cells):
        column = pa.array(cells, pa.string()).cast(pa.dictionary("int32", "string", is_ordered))
        table = pa.table({"g": pa.array([1] * len(cells), pa.int64()), "c": column})
        return str(to_arrow(step.apply(from_arrow(table))[0]).schema.types).replace("large_", "")

    assert types(["x", None]) == types([None, None]) == types([])
