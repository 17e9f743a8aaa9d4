"""Expressions: wrong ones are marked at their place, and nothing typed is ever run as code."""

import contextlib
import uuid

import pandas as pd
import pyarrow as pa
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from table_calls import calculated

from vgd_kernel.features.tables.formulas.catalog import catalog, terms
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.model import installed
from vgd_kernel.model.errors import ExpressionError, NodeConfigError, PlatformError

TABLE = pd.DataFrame(
    {
        "n": [3, -1, 0],
        "unit price": [1.5, None, 2.0],
        "gaps": pd.array([1, None, 2], dtype="Int64"),
        "city": ["Bonn", None, ""],
        "day": pd.to_datetime(["2024-01-31", None, "2023-05-01"]),
        "paid": [True, False, True],
    }
)


def added(expression, table=TABLE, column="result"):
    node = AddColumn.load({"mode": "expression", "expression": expression, "column": column})
    return node.apply(table)[0]


def test_dates_may_be_written_as_in_sql():
    table = added("day between date '2024-01-01' and TIMESTAMP '2024-01-31 10:00:00'")
    assert list(table["result"]) == [True, False, False]


@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize(
    ("expression", "marked", "told"),
    [
        ("n + citty", "citty", 'Did you mean "city"'),
        ("unit price * 2", "price", "backticks"),
        ('"unit price" * 2', '"unit price"', "use `unit price`"),
        ("n * 1,5", ",", "Use a period"),
        ("(n + 1", "1", "closing parenthesis"),
        ("n + 'a", "'", "never closed"),
        ("n > 1 & paid", "&", 'Use "and"'),
        ("avg(n)", "avg", "Did you mean mean"),
        ("round()", "round()", "round(number, digits: 0)"),
        ("previous(city, n)", "n", "an integer"),
        ("2 * city", "city", '"Bonn" in row 1'),
        ("day > '01/02/2024'", "'01/02/2024'", "2024-01-31"),
        ("paid and n", "n", "true or false"),
        ("matches(city, '(')", "'('", "Invalid regular expression"),
        (r"matches(city, '(\w+ ?)+!')", r"'(\w+ ?)+!'", "nested quantifiers"),
        ("n / (1 - 1)", "1 - 1", "Division by zero"),
        ("9 ^ 9 ^ 9", "9 ^ 9 ^ 9", "not a finite number"),
        ("city.upper()", ".", "lower(name)"),
        ("day + interval 1 day", "interval", "day + 1"),
        ("cast(n as int)", "as", 'cast(x, "integer")'),
        ("nullif(n, 0)", "nullif", "if(a = b, null, a)"),
        ("__import__('os')", "__import__", "Unknown function"),
        ("(" * 21 + "n" + ")" * 21, "n", "limit is 20 levels"),
        ("n" + "+n" * 200, "n", "limit is 400"),
        ("'" + "a" * 3999 + "'", "'", "limit is 4,000 characters"),
    ],
    ids=lambda value: value[:20],
)
def test_a_wrong_expression_is_marked_at_its_place(expression, marked, told):
    with pytest.raises(FieldError) as raised:
        added(expression)
    start, end = raised.value.span
    assert (raised.value.field, expression[start:end]) == ("expression", marked)
    assert told in str(raised.value)
    if not isinstance(raised.value, RefusalError):  # which names the rows instead
        assert f"at character {start + 1}." in str(raised.value)


@pytest.mark.parametrize("pattern", [r"^\w+$", r"^(K|L)\w+$", "(öl)+"])
def test_patterns_know_all_letters_and_may_have_groups(pattern):
    table = pd.DataFrame({"city": ["Köln", "a b", None]})
    assert list(added(f"matches(city, '{pattern}')", table)["result"]) == [True, False, False]


def test_wrong_syntax_is_found_before_the_flow_starts():
    with pytest.raises(NodeConfigError, match="at character 3"):
        FilterRows.parse({"id": "f", "mode": "expression", "expression": "n >"})


@pytest.mark.exhaustive
def test_the_longest_and_the_deepest_expression_work():
    assert added("n" + "+n" * 199)["result"][0] == 600
    assert added("abs(" * 20 + "n" + ")" * 20)["result"][1] == 1
    with pytest.raises(FieldError, match="too complex"):
        added("text(is_empty(" * 9 + "concat(" + "city," * 60 + "city)" + "))" * 9)


def test_every_function_is_completed_and_stands_in_the_help():
    assert set(catalog()) <= {term.name for term in terms()}
    assert [name for name in catalog() if f"`{name}`" not in AddColumn.__doc__] == []


@pytest.mark.parametrize("code", ["pd.read_pickle('x')", "t.__class__", "open('x')", "lambda: 1"])
def test_the_interpreter_reaches_nothing_but_tables(code):
    with pytest.raises(PlatformError):
        evaluate(code, {"t": TABLE})


@settings(max_examples=25, deadline=None, derandomize=True)
@given(st.text("'\"`\\\n\0{}()#, aé", min_size=1).filter(lambda text: text == text.strip()))
def test_any_name_and_any_text_stay_what_they_are(text):
    expression = "concat(`{}`, '{}')".format(text.replace("`", "``"), text.replace("'", "''"))
    frame = added(expression, pd.DataFrame({text: ["x"]}), column=f"{text}2")
    assert frame[f"{text}2"][0] == f"x{text}"


ATOMS = ["n", "`unit price`", "gaps", "city", "day", "paid", "0", "2", "0.5", "1e300", "null"]
ATOMS += ["true", "'a'", "'2'", "'2024-01-31'"]
SIGNS = ["+", "-", "*", "/", "//", "%", "^", "=", "!=", "<", ">=", "and", "or"]
EXPRESSIONS = st.recursive(
    st.sampled_from(ATOMS),
    lambda parts: st.one_of(
        st.builds("({} {} {})".format, parts, st.sampled_from(SIGNS), parts),
        st.builds("({} {})".format, st.sampled_from(["-", "not"]), parts),
        st.builds("({} in ({}))".format, parts, parts),
        st.builds(
            "{}({})".format,
            st.sampled_from(list(catalog())),
            st.lists(parts, min_size=1, max_size=3).map(", ".join),
        ),
    ),
    max_leaves=6,
)
SCRAPS = st.lists(st.sampled_from([*ATOMS, *SIGNS, *"(),'`.[\\ ", "if(", "in"])).map("".join)


@settings(max_examples=60, deadline=None, derandomize=True)
@given(st.one_of(EXPRESSIONS, SCRAPS, st.text(max_size=12)))
def test_whatever_is_typed_gives_a_column_or_an_error_for_people(expression):
    with contextlib.suppress(ExpressionError):
        assert len(added(expression)) == len(TABLE)
        kept, removed = (
            FilterRows(mode="expression", expression=expression, action=action).apply(TABLE)[0]
            for action in ("keep", "drop")
        )
        assert not expression.strip() or sorted([*kept.index, *removed.index]) == [0, 1, 2]


@settings(max_examples=40, deadline=None, derandomize=True)
@given(
    st.recursive(
        st.sampled_from(["n", "2", "7", "0.5"]),
        lambda parts: st.one_of(
            st.builds("{} {} {}".format, parts, st.sampled_from("+-*"), parts),
            st.builds("({}) / 4".format, parts),
            st.builds("-({}) ** 2".format, parts),
            st.builds("({})".format, parts),
        ),
        max_leaves=8,
    )
)
def test_arithmetic_means_what_it_means_in_python(expression):
    table = pd.DataFrame({"n": [1.25]})
    assert added(expression, table)["result"][0] == pytest.approx(evaluate(expression, {"n": 1.25}))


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


def formula_step(expression, type="add column"):
    return installed().get(type)(mode="expression", expression=expression)


@pytest.mark.integration
def test_like_escape_names_the_backslash():
    with pytest.raises(Exception, match="escape with a backslash"):
        calculated("s like '1!%' escape '!'", s=["1%"])
    assert calculated(r"s like '1\%'", s=["1%", "10"])[0].to_pylist() == [True, False]


@pytest.mark.integration
def test_the_over_of_sql_names_the_function():
    with pytest.raises(Exception, match=r"over\(sum\(units\), shop"):
        calculated("x / sum(x) over (partition by g)", x=[1])


@pytest.mark.integration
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
    _, warnings = formula_step(condition, "filter rows").apply(from_arrow(UNUSUAL))
    assert ["`name`" in each for each in warnings] == [True] * warns
