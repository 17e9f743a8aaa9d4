"""The step *window* takes formulas, a direction and the aggregates of a group."""

import polars as pl
import pytest
from polars_oracle import assert_steps_as_polars

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.nodes.window import Window
from vgd_kernel.model.catalog.summaries import node_summary
from vgd_kernel.toolkit.builder.signatures import signature_of
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

SIGNATURE = signature_of(Window)


def entry(*arguments, **keywords):
    return SIGNATURE.stored(SIGNATURE.bind(arguments, keywords))


@pytest.mark.exhaustive
def test_the_column_the_keys_and_the_order_can_be_formulas():
    total = (pl.col("n") * 2).cum_sum().over("city", pl.col("id") % 2, order_by=-pl.col("id"))
    assert_steps_as_polars(
        lambda rows: rows.window(
            "running sum", col("n") * 2, by=["city", col("id") % 2], order=(col("id") + 1).desc()
        ),
        lambda frame: frame.with_columns(n_running_sum=total),
    )


@pytest.mark.exhaustive
def test_a_rank_takes_a_direction():
    assert_steps_as_polars(
        lambda rows: rows.window("rank", "n", by="city", descending=False).window(
            "top", (col("id") * 2).asc(), by="paid", size=2
        ),
        lambda frame: frame.with_columns(n_rank=pl.col("n").rank("min").over("city")).filter(
            pl.col("id").rank().over("paid") <= 2
        ),
    )


def test_an_aggregate_is_put_in_each_row_of_its_group():
    assert_steps_as_polars(
        lambda rows: rows.window("mean", "price", by="city").window("max", "day", by=col("n") > 0),
        lambda frame: frame.with_columns(
            price_mean=pl.col("price").mean().over("city"),
            day_max=pl.col("day").max().over(pl.col("n") > 0),
        ),
    )


def test_a_rank_of_a_descending_column_is_a_plain_step():
    assert Window(**entry("rank", col("price").desc())) == Window(**entry("rank", "price"))


def test_formulas_are_summarized_read_and_written_as_code():
    fields = entry("dense rank", col("a") * 2, by=col("day").year(), descending=False)
    assert node_summary(fields, Window) == "dense rank of a * 2 per year(day)"
    assert {"a", "day"} <= set(Window(**fields).reads().columns)
    code = ", ".join(piece for _, piece in SIGNATURE.code(SIGNATURE.arguments(fields)))
    assert code == '"dense rank", col("a") * 2, by=[col("day").year()], descending=False'


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"function": "n_unique", "column": "a"}, r"n_unique\(\).over"),
        ({"function": "running sum", "column": col("a").desc()}, "To order the rows"),
        ({"function": "rank", "order": "a", "descending": True}, "To order the rows"),
    ],
)
def test_a_mistake_names_what_works(arguments, message):
    with pytest.raises(NodeArgumentError, match=message):
        Flow().window(**arguments)
