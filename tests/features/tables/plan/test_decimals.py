"""Arrow's decimals give the values that Decimal objects give, in memory and in a query."""

import random
from decimal import Decimal

import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from table_chains import assert_as_reference, query_of, run

from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.window import Window
from vgd_kernel.features.tables.pandas_helpers.joins import join_nearest, join_rows
from vgd_kernel.features.tables.plan import lowering

FORMULAS = (
    "a * (1 - b)", "a * b * (1 + b) - n", "-a + 0.125", "a / 7", "a < b", "a != b", "a >= 0.05",
    "a = n", "a < f", "a in (0, 0.05, 1e40, 0.0001)", "abs(a)", "round(a, 1)", "round(a, -1)",
    "round_even(a, 1)", "round(a, 5)", "if(n > 0, a, b)", "if(n > 0, a, 0)", "if(n > 0, a, null)",
    "coalesce(a, b, 0.5)", "max(a, b, 1)", "a = min(a)", "a > sum(a) * 0.01", "floor(a)",
)  # fmt: skip
STEPS = [
    *(AddColumn(column="x", mode="expression", expression=each) for each in FORMULAS),
    *(
        GroupRows(by="k", summaries=[{"column": "a", "function": x}])
        for x in ("sum", "min", "mean")
    ),
]
IN_MEMORY = [
    Window(function="running sum", column="a", by="k", to="x"),
    *(AddColumn(column="x", mode="expression", expression=x) for x in ("a * f", "if(n > 0, a, f)")),
]


def table_of(seed, *types):
    rng, columns = random.Random(seed), {}
    for name, (precision, scale, digits) in zip("ab", types, strict=True):
        units = [rng.randrange(-(10**digits) + 1, 10**digits) for _ in range(6)]
        units += [10**digits - 1] * 3 + [0, 5, -25 * 10 ** max(0, scale - 2)]
        cells = [*(Decimal(f"{each}e-{scale}") for each in rng.sample(units, len(units))), None]
        columns[name] = pd.array(cells, pd.ArrowDtype(pa.decimal128(precision, scale)))
    return pd.DataFrame(columns).assign(
        n=range(-6, 7), f=0.05 * pd.Series(range(13)), k=[0] * 8 + [1] * 4 + [2]
    )


def exact(cell):
    return Decimal(repr(cell)) if type(cell) is float else cell


def values(step, table):
    return [None if pd.isna(each) else each for each in step.apply(table)[0].iloc[:, -1]]


@pytest.mark.integration
@pytest.mark.parametrize("last", [0.25, None, 1 / 3, 2e7])
@pytest.mark.parametrize("formula", ["round(a * f, 2)", "round_even(a * f * (1 + f) - f, 1)"])
def test_rounded_decimals_and_floats_are_exact_in_memory_and_in_a_query(formula, last):
    floats = [0.5, -0.005, 0.19, 1e-8, 9_999_999.5, 0.0, 2.675, 1.005, 7, 0.1, 0.7, 0.35, last]
    table = table_of(0, (15, 2, 7), (15, 2, 2)).assign(f=pd.Series(floats, dtype="float64"))
    step = AddColumn(column="x", mode="expression", expression=formula)
    result = step.apply(table)[0]["x"]
    with_objects = table.assign(f=table["f"].astype(object))
    assert result.equals(step.apply(with_objects)[0]["x"])
    try:
        collected = lowering.collect(query_of(table, [(step, [])]), run)
    except lowering.NotLowered, pl.exceptions.PolarsError:
        assert last not in (0.25, None) or "even" in formula
    else:
        assert collected.frame["x"].equals(result)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("types", "always_fits"),
    [
        (((15, 2, 7), (15, 2, 2)), True),
        (((38, 2, 38), (38, 3, 30)), False),
        *(
            pytest.param(*each, marks=pytest.mark.long)
            for each in (
                (((38, 6, 20), (10, 4, 6)), True),
                (((18, 0, 18), (19, 3, 19)), False),
                (((38, 18, 24), (38, 18, 18)), False),
            )
        ),
    ],
)
def test_decimals_are_exact_whatever_their_size(types, always_fits):
    table = table_of(0, *types)
    objects = table.assign(**{x: table[x].to_numpy(object, na_value=None) for x in "ab"})
    for step in STEPS + IN_MEMORY:
        expected = values(step, objects)
        if "mean" in repr(step):
            expected = [each and pytest.approx(each, rel=1e-14) for each in expected]
        actual = values(step, table)
        assert (list(map(exact, actual)) if step in IN_MEMORY else actual) == expected, step
    for step in STEPS:
        try:
            result = lowering.collect(query_of(table, [(step, [])]), run)
        except lowering.NotLowered, pl.exceptions.PolarsError:  # pandas takes over
            assert not always_fits, step
        else:
            assert_as_reference(result, table, [(step, [])])
            assert result.frame.iloc[:, -1].equals(step.apply(table)[0].iloc[:, -1]), step


@pytest.mark.integration
@pytest.mark.parametrize("dtype", ["float32", "Float32"])
def test_a_float32_equals_the_decimal_that_it_shows(dtype):
    cells = [*map(Decimal, ("0.30", "4.35", "1234567.125", "16777217"))]
    decimals = pd.array(cells, pd.ArrowDtype(pa.decimal128(12, 3)))
    table = pd.DataFrame({"a": decimals, "g": pd.array([*map(float, cells)], dtype)})
    for formula in ("a = g", "a between g and g", "not (g < a or g > a)"):
        step = AddColumn(column="x", mode="expression", expression=formula)
        assert values(step, table) == [True, True, True, False]
        links = [(step, [])]
        assert_as_reference(lowering.collect(query_of(table, links), run), table, links)
    other = pd.DataFrame({"a": table["g"], "n": range(4)})
    assert join_rows(table, other, ["a"], "inner")["n"].tolist() == [0, 1, 2]
    assert join_nearest(table, other, ["a"])["n"].tolist() == [0, 1, 2, 3]


@pytest.mark.integration
def test_a_query_leaves_text_that_loses_digits_to_pandas():
    links = [(CleanTable(rules=[{"action": "number", "columns": ["s"]}]), [])]
    table = pd.DataFrame({"s": ["0.5", "0.30000000000000004", None, "9007199254740993"]})
    assert_as_reference(lowering.collect(query_of(table[:3], links), run), table[:3], links)
    with pytest.raises(lowering.NotLowered):
        lowering.collect(query_of(table, links), run)
