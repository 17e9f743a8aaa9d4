"""A split into several columns is part of the polars query."""

import polars as pl
import pytest
from polars_oracle import assert_steps_as_polars

pytestmark = pytest.mark.exhaustive


def test_a_split_streams():
    parts = pl.col("x").str.splitn("-", 2).struct.rename_fields(["x", "y"]).struct.unnest()
    assert_steps_as_polars(
        lambda rows: rows.split_column("x", "-", into=["x", "y"]),
        lambda frame: frame.with_columns(parts),
        table=pl.DataFrame({"x": ["a-b", "a-b-c", "a", None, "a-"], "n": range(5)}),
    )


def test_a_split_streams_when_no_row_is_left():
    assert_steps_as_polars(
        lambda rows: rows.filter_rows("n > 9").split_column("x", into=["y"]),
        lambda frame: frame.clear().with_columns(y="x"),
        table=pl.DataFrame({"x": ["a b"], "n": [1]}),
    )
