"""Python's ``replace`` takes whole values, and warns where its text is only a part of some."""

from decimal import Decimal

import polars as pl
import pytest
from polars_oracle import assert_steps_as_polars
from table_calls import calculated
from table_outcomes import outcome, source

from vgd_kernel import col
from vgd_kernel.features.tables.columns import expression_of, formula_of
from vgd_kernel.features.tables.formulas.parser import parse

pytestmark = pytest.mark.usefixtures("in_empty_folder")


@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    ("cells", "old", "new", "expected"),
    [
        ([0, 10, None], 0, 1, [1, 10, None]),
        ([0, 10], 0, None, [None, 10]),
        ([0, 10], 0, 0.5, [0.5, 10.0]),
        ([-1, -10], -1, 0, [0, -10]),
        ([None, 10], None, 0, [0, 10]),
        ([0.0, 100.05], 0, 1, [1.0, 100.05]),
        ([Decimal("0.00"), Decimal("10.05")], 0, 1, [Decimal("1.00"), Decimal("10.05")]),
        ([0, 10], 0, "none", ["none", "10"]),
        ([0, 10], 0, col("x") - 1, [-1, 10]),
        ([0, 10], col.lit(0), col.lit(1), [1, 10]),
        ([0, 10], "n/a", None, [0, 10]),
        ([True, False, None], True, False, [False, False, None]),
        ([True, False], False, None, [True, None]),
        (["n/a", "n/a yet"], "n/a", None, [None, "n/a yet"]),
        (["0", "10", "0.0"], 0, None, [None, "10", "0.0"]),
        (["0", "10"], 0, 1, ["1", "10"]),
        (["male", "female", "Male", None], "male", "M", ["M", "female", "Male", None]),
        (["1", "1.0", "01"], "1", "one", ["one", "1.0", "01"]),
        (["a", "b"], "c", "d", ["a", "b"]),
    ],
)
def test_a_value_is_replaced_as_a_whole(cells, old, new, expected):
    result, warnings = calculated(formula_of(col("x").replace(old, new)), x=cells)
    assert (repr(result.to_pylist()), warnings) == (repr(expected), [])


def test_numbers_are_replaced_as_in_polars():
    def replaced(col):
        return {"n": col("n").replace(1, 7), "price": col("price").replace(0, None)}

    assert_steps_as_polars(
        lambda rows: rows.add_column(**replaced(col)),
        lambda frame: frame.with_columns(**replaced(pl.col)),
    )


def test_the_stored_formula_still_replaces_digits():
    assert calculated("replace(x, 0, 1)", x=[10, 105])[0].to_pylist() == ["11", "115"]
    assert calculated('replace(x, "male", "M")', x=["male", "female"])[1] == []
    assert repr(expression_of(parse("replace_value(x, 0, 1)"))) == 'col("x").replace(0, 1)'


@pytest.mark.exhaustive_after(1)
@pytest.mark.starts("python")
@pytest.mark.parametrize(
    ("cells", "expression", "count"),
    [
        (["female", "Male", None], col("x").replace("male", "M"), 1),
        (["female"], col("x").replace("male", col("x")), 1),
        (["a0", "10"], col("x").replace(0, 1), 1),
        (["a-b"], col("x").replace("-", ""), 1),
        (["female"] * 500 + ["male"], col("x").replace("male", "M"), 0),
        (["other", None], col("x").replace("male", "M"), 0),
        (["male", "female"], col("x").replace({"male": "M"}), 0),
        (["male", "female"], col("x").str.replace_all("male", "M", literal=True), 0),
    ],
)
def test_a_text_that_occurs_only_inside_cells_warns(is_streamed, cells, expression, count):
    _, log = outcome(source(x=cells).add_column(y=expression))
    assert log.count("inside longer values") == count
    assert "runs in memory" not in log


@pytest.mark.exhaustive_after(1)
@pytest.mark.starts("python")
@pytest.mark.parametrize(
    "step",
    [
        lambda rows, short: rows.filter_rows(short != "M"),
        lambda rows, short: rows.group_rows(short, rows=col.len()),
        lambda rows, short: rows.sort_rows(short),
        lambda rows, short: rows.add_column(y=short, z=short),
    ],
)
def test_each_step_warns_once_and_names_the_method_for_parts(is_streamed, step):
    _, log = outcome(step(source(x=["other", "female"]), col("x").replace("male", "M")))
    assert log.count('.str.replace_all("male"') == 1
