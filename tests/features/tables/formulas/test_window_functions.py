"""Aggregates and ordered functions give polars' results, for whole columns and under ``over``."""

from decimal import Decimal

import polars as pl
import pytest
from polars_oracle import assert_as_polars, assert_steps_as_polars, random_table
from table_calls import calculated

from vgd_kernel import col
from vgd_kernel.features.tables.columns import expression_of, formula_of
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.preview import FieldError

AGGREGATES = [
    lambda col: col("units").sum(),
    lambda col: col("price").sum(),
    lambda col: col("price").mean(),
    lambda col: col("units").median(),
    lambda col: col("price").std(),
    lambda col: col("units").var(),
    lambda col: col("word").max(),
    lambda col: col("day").min(),
    lambda col: col("at").max(),
    lambda col: col("price").count(),
    lambda col: col("price").len(),
    lambda col: col.len(),
    lambda col: col("n").n_unique(),
    lambda col: col("paid").any(),
    lambda col: (col("n") > -3).all(),
    lambda col: col("paid").sum(),
    lambda col: (col("units") * col("price")).sum() / col("id").sum(),
    lambda col: col("price") - col("price").mean(),
    lambda col: (col("n") - col("n").mean()).abs().max(),
    lambda col: col("units").filter(col("paid")).sum(),
    lambda col: col("price").filter(col("n") > 0, col("paid")).max(),
    lambda col: col("units").filter(col("n") > 0).len(),
    lambda col: col("word").is_duplicated(),
    lambda col: col("price").is_unique(),
    lambda col: col("price").fill_null(strategy="mean"),
    lambda col: col("units").fill_null(strategy="max"),
]
STREAMED = [
    lambda col: col("n").first(),
    lambda col: col("id").last(),
    lambda col: col("word").shift(),
    lambda col: col("day").shift(-2),
    lambda col: col("paid").shift(2),
    lambda col: col("units").shift(1, fill_value=0),
    lambda col: col("city").shift(-2, fill_value="none"),
    lambda col: col("units").diff(),
    lambda col: col("price").diff(-2),
    lambda col: col("at").diff(),
    lambda col: col("units").cum_sum(),
    lambda col: col("price").cum_sum(reverse=True),
    lambda col: col("paid").cum_sum(),
    lambda col: col("units").cum_min(),
    lambda col: col("price").cum_max(reverse=True),
    lambda col: col("word").cum_count(),
    lambda col: col("price").forward_fill(),
    lambda col: col("city").backward_fill(1),
    lambda col: col("day").fill_null(strategy="forward", limit=2),
    lambda col: col("price").rank("average", descending=False),
    lambda col: col("day").rank("dense", descending=False),
    lambda col: col("units").rank("ordinal", descending=True),
    lambda col: col("units").rank("max", descending=True),
    lambda col: col("price").is_first_distinct(),
    lambda col: col("word").is_last_distinct(),
]
IN_PANDAS = [
    lambda col: col("units").cum_prod(),
    lambda col: col("day").cum_max(),
    lambda col: col("city").rank("min", descending=False),
    lambda col: col("units").rolling_sum(3),
    lambda col: col("price").rolling_sum(4, min_samples=2, center=True),
    lambda col: col("units").rolling_mean(5, min_samples=1, center=True),
    lambda col: col("price").rolling_mean(100, min_samples=1),
    lambda col: col("units").rolling_min(2),
    lambda col: col("price").rolling_max(4, min_samples=1, center=True),
    lambda col: col("id").rolling_std(3, min_samples=2),
    lambda col: col("id").rolling_var(3),
    lambda col: col("price").ewm_mean(span=3),
    lambda col: col("units").ewm_mean(alpha=0.3, adjust=False, ignore_nulls=True, min_samples=2),
]
UNORDERED = {
    "all rows": lambda expression, col: expression,
    "keys": lambda expression, col: expression.over("city", col("id") % 2),
}
ORDERED = {
    "ties and gaps": lambda expression, col: expression.over(
        "paid", order_by=["price", "id"], descending=True
    ),
}


def within(window, expressions):
    return [lambda col, each=each: window(each(col), col) for each in expressions]


def cases(windows):
    """Return the windows with a seed each."""
    return [
        pytest.param(window, seed, id=name, marks=[pytest.mark.exhaustive])
        for seed, (name, window) in enumerate(windows.items())
    ]


@pytest.mark.exhaustive
def test_a_share_of_the_group_and_a_running_total_are_as_in_polars():
    assert_as_polars(
        lambda col: col("id") / col("id").sum().over("city"),
        lambda col: col("units").cum_sum().over("city", order_by="id"),
    )


@pytest.mark.parametrize(("window", "seed"), cases(UNORDERED))
def test_aggregates_are_as_in_polars(window, seed):
    assert_as_polars(*within(window, AGGREGATES), table=random_table(seed))


@pytest.mark.parametrize(("window", "seed"), cases(UNORDERED | ORDERED))
def test_ordered_functions_are_as_in_polars(window, seed):
    assert_as_polars(*within(window, STREAMED), table=random_table(seed))


@pytest.mark.parametrize(("window", "seed"), cases(UNORDERED | ORDERED))
def test_the_functions_that_run_in_pandas_are_as_in_polars(window, seed):
    columns = {f"result{at}": each for at, each in enumerate(within(window, IN_PANDAS))}
    assert_steps_as_polars(
        lambda rows: rows.add_column(**{name: each(col) for name, each in columns.items()}),
        lambda frame: frame.with_columns(**{name: each(pl.col) for name, each in columns.items()}),
        table=random_table(seed, units=[-1, 1, 2, None]),
        streams=False,
    )


@pytest.mark.exhaustive
def test_released_names_keep_their_meaning_in_a_group():
    price, units, word = map(pl.col, ("price", "units", "word"))
    pairs = [
        (col("price").rank(descending=True), price.rank("min", descending=True)),
        (col("price").previous(2), price.shift(2)),
        (col("units").running_sum(), units.cum_sum()),
        (col.row_number(), pl.int_range(pl.len()) + 1),
        (col("price").first(), price.drop_nulls().first()),
        (col("word").n_unique(), word.drop_nulls().n_unique()),
        (col("price").quantile(0.3), price.quantile(0.3, "linear")),
        (col("id").corr("n"), pl.corr("id", "n")),
        (col("word").join("|"), word.str.join("|")),
        (col("word").mode().first(), word.mode(maintain_order=True).first()),
    ]
    assert_as_polars(*((ours.over("city"), theirs.over("city")) for ours, theirs in pairs))


def test_a_filter_keeps_the_latest_row_of_each_group():
    latest = (pl.int_range(pl.len()) + 1).over("city", order_by="id", descending=True)
    assert_steps_as_polars(
        lambda rows: rows.filter_rows(
            col.row_number().over("city", order_by=col("id").desc()) == 1,
            col("id") > col("id").mean().over("paid"),
        ),
        lambda frame: frame.filter(latest == 1, pl.col("id") > pl.col("id").mean().over("paid")),
    )


def test_expressions_survive_the_round_trip_through_their_formula():
    expressions = [
        *(each(col) for each in within(UNORDERED["keys"], AGGREGATES)),
        *(each(col) for each in within(ORDERED["ties and gaps"], STREAMED + IN_PANDAS)),
    ]
    for expression in expressions:
        assert repr(expression_of(parse(formula_of(expression)))) == repr(expression)


@pytest.mark.parametrize("formula", ["over(sum(a), k)", "over(cum_sum(a), k)", "rolling_sum(a, 2)"])
def test_integers_that_overflow_become_floats_with_a_warning(formula):
    column, (warning,) = calculated(formula, a=[2**62, 2**62], k=[1, 1])
    assert column.to_pylist()[-1] == 2.0**63
    assert "larger than 9.2e18" in warning


@pytest.mark.parametrize(
    ("formula", "expected"),
    [
        ("over(sum(a * 3), k) + a", ["1.00", "1.10"]),
        ("over(cum_sum(a), k)", ["0.10", "0.30"]),
        ("over(shift(a, fill_value: 0), k) + over(max(a), k)", ["0.20", "0.30"]),
    ],
)
def test_decimals_stay_exact(formula, expected):
    column, _ = calculated(formula, a=[Decimal("0.10"), Decimal("0.20")], k=[1, 1])
    assert column.to_pylist() == list(map(Decimal, expected))


def test_text_is_ordered_as_sort_rows_orders_it():
    column, _ = calculated("over(row_number(), order_by: a)", a=["10", "9", None])
    assert column.to_pylist() == [3, 2, 1]


@pytest.mark.parametrize(
    ("formula", "message"),
    [
        ("over(a + 1, k)", "over has no effect on a \\+ 1"),
        ("over(sum(a), k, order_by: a)", "order_by has no effect.*cum_sum"),
        ("over(rank(a), k, descending: true)", "no order_by"),
        ("filter(a, a > 1)", "outside of an aggregate"),
        ("rolling_sum(a, 2, min_samples: 3)", "Invalid min_samples"),
        ("fill_null(a, 0, limit: 1)", "limit has no effect"),
        ("ewm_mean(a)", "exactly one of"),
        ("over(sum(upper(k)), k)", 'The calculated text contains "X" in row 1'),
        ("over(sum(a), missing)", 'no column "missing"'),
    ],
)
def test_a_mistake_says_what_to_do(formula, message):
    with pytest.raises(FieldError, match=message):
        calculated(formula, a=[1, 2], k=["x", "y"])


@pytest.mark.exhaustive
def test_a_table_without_rows_gives_the_same_types():
    table = random_table()
    columns = table.to_arrow(compat_level=pl.CompatLevel.oldest())
    for each in within(UNORDERED["keys"], AGGREGATES + STREAMED + IN_PANDAS):
        formula = formula_of(each(col))
        full, empty = (
            calculated(formula, **dict(zip(rows.column_names, rows.columns, strict=True)))[0]
            for rows in (columns, columns.slice(0, 0))
        )
        assert len(empty) == 0, formula
        assert empty.type == full.type, formula
