"""The arguments of the statistical aggregates give polars' results, wherever they are used."""

import polars as pl
import pytest
from polars_oracle import assert_as_polars, assert_steps_as_polars, random_table
from table_calls import calculated

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

STREAMED = [
    lambda col: col("price").std(ddof=0),
    lambda col: col("units").var(ddof=2),
    lambda col: col("units").quantile(0.5, "nearest"),
    lambda col: col("price").quantile(0.25, interpolation="nearest"),
    lambda col: col("units").quantile(0.3, "lower"),
    lambda col: col("price").quantile(0.3, "higher"),
    lambda col: col("n").quantile(0.3, "midpoint"),
]
IN_PANDAS = [
    lambda col: col("id").skew(),
    lambda col: col("units").skew(bias=False),
    lambda col: col("id").kurtosis(),
    lambda col: col("units").kurtosis(fisher=False, bias=False),
]
WAYS = pytest.mark.parametrize(("statistics", "streams"), [(STREAMED, True), (IN_PANDAS, False)])


@pytest.mark.exhaustive_after(1)
@WAYS
def test_statistics_of_groups_are_as_in_polars(statistics, streams):
    def named(col):
        return {f"result{at}": statistic(col) for at, statistic in enumerate(statistics)}

    assert_steps_as_polars(
        lambda node: node.group_rows("n", **named(col)),
        lambda frame: frame.group_by("n").agg(**named(pl.col)).sort("n"),
        streams=streams,
    )


@pytest.mark.exhaustive
@WAYS
def test_statistics_of_windows_and_columns_are_as_in_polars(statistics, streams):
    def named(col):
        columns = [statistic(col) for statistic in statistics]
        windows = [column.over("city") for column in columns]
        return {f"result{at}": each for at, each in enumerate([*columns, *windows])}

    assert_steps_as_polars(
        lambda node: node.add_column(**named(col)),
        lambda frame: frame.with_columns(**named(pl.col)),
        table=random_table(seed=1),
        streams=streams,
    )


@pytest.mark.exhaustive
def test_any_value_is_one_that_is_not_missing():
    first = pl.col("word").first(ignore_nulls=True)
    assert_as_polars((col("word").any_value().over("city"), first.over("city")))
    assert_steps_as_polars(
        lambda node: node.group_rows("n", word=col("word").any_value()),
        lambda frame: frame.group_by("n").agg(first).sort("n"),
    )


@pytest.mark.parametrize(
    ("formula", "message"),
    [
        ("std(a, ddof: -1)", "0 for a whole population"),
        ("var(a, a)", "Use an integer"),
        ('quantile(a, 0.5, "equiprobable")', 'one of "linear", "nearest"'),
        ("skew(a, fisher: true)", r"Use skew\(number, bias: true\)"),
    ],
)
def test_an_invalid_argument_is_refused_with_what_works(formula, message):
    with pytest.raises(FieldError, match=message):
        calculated(formula, a=[1, 2])


def test_an_invalid_argument_is_refused_in_groups():
    with pytest.raises(NodeArgumentError, match='one of "linear", "nearest"'):
        Flow().read_table("sales.csv").group_rows("a", b=col("b").quantile(0.5, "equiprobable"))
