"""The comparison with polars notices what differs, and released functions pass it."""

import polars as pl
import pytest
from polars_oracle import assert_as_polars, assert_steps_as_polars

from vgd_kernel import col


@pytest.mark.exhaustive
def test_released_functions_that_polars_has_give_its_results():
    assert_as_polars(
        lambda col: col("units") * col("price"),
        lambda col: col("units").abs(),
        ("year(at)", pl.col("at").dt.year()),
    )


def test_a_step_gives_the_rows_of_polars():
    assert_steps_as_polars(
        lambda table: table.filter_rows(col("units") > 0).sort_rows("id"),
        lambda table: table.filter(pl.col("units") > 0).sort("id"),
    )


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("expression", "streams", "difference"),
    [
        (lambda col: col("units") != 0, True, "row, ours, polars'"),
        (("n * 1.0", pl.col("n")), True, "has the type double"),
        (lambda col: col("n") + 1, False, "No step has fallen back"),
    ],
)
def test_a_difference_fails(expression, streams, difference):
    with pytest.raises(AssertionError, match=difference):
        assert_as_polars(expression, streams=streams)
