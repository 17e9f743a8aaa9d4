"""Angles and bins give polars' results."""

import polars as pl
import pytest
from polars_oracle import assert_as_polars, assert_steps_as_polars
from table_calls import calculated

from vgd_kernel import col
from vgd_kernel.features.tables.preview import FieldError

pytestmark = pytest.mark.filterwarnings("ignore:`q?cut` is deprecated")


@pytest.mark.exhaustive
@pytest.mark.filterwarnings("ignore:invalid value encountered in arc")  # NumPy, in the script
def test_angles_are_as_in_polars():
    assert_as_polars(
        lambda col: col("price").arcsin(),
        lambda col: col("units").arccos(),
        lambda col: col("price").arctan(),
        lambda col: col("units").radians(),
        lambda col: col("price").degrees(),
        lambda col: col.arctan2("price", "units"),
        lambda col: col.arctan2(col("n") + 1, col.lit(2)),
    )


@pytest.mark.exhaustive
def test_cut_is_as_in_polars():
    assert_as_polars(
        lambda col: col("price").cut([3, 0.25], labels=["low", "medium", "high"]),
        lambda col: col("units").cut([-5, 1.0, 2.5]),
        lambda col: col("units").cut([0, 2], left_closed=True),
        streams=False,
    )
    assert_as_polars(
        lambda col: col("price").cut([1], labels=["low", "high"]).is_null(),
    )


@pytest.mark.exhaustive
def test_qcut_is_as_in_polars():
    labels = ["low", "medium", "high"]
    assert_as_polars(
        lambda col: col("price").qcut(3, labels=labels),
        lambda col: col("id").qcut([0.5, 0.9], labels=labels, left_closed=True).over("city"),
        lambda col: col("units").qcut([0.5, 0.501], labels=labels, allow_duplicates=True),
        streams=False,
    )


@pytest.mark.exhaustive
def test_groups_of_bins_are_in_their_order():
    def size(col):
        return col("n").cut([0, 3], labels=["low", "medium", "high"]).alias("size")

    assert_steps_as_polars(
        lambda node: node.group_rows(size(col), rows=col.len()),
        lambda frame: frame.group_by(size(pl.col)).agg(rows=pl.len()).sort("size"),
        streams=False,
    )


def test_labels_have_the_order_of_their_bins():
    result, warnings = calculated('cut(a, [1, 5], labels: ["low", "medium", "high"])', a=[9, 0, 3])
    assert result.type.ordered
    assert result.chunk(0).dictionary.to_pylist() == ["low", "medium", "high"]
    assert not warnings


@pytest.mark.parametrize(
    ("formula", "message"),
    [
        ("cut(a, [1, 1])", "List each edge once"),
        ('cut(a, [1], labels: ["x"])', "Give 2 different labels"),
        ('cut(a, [1], labels: ["x", "x"])', "Give 2 different labels"),
        ("cut(a, 3)", "Use a list"),
        ("qcut(a, 2)", "Give a label for each bin"),
        ('qcut(a, 3, labels: ["x"])', "one label for each bin"),
        ('qcut(a, [2], labels: ["x", "y"])', "from 0 to 1"),
        ('qcut(a, 3, labels: ["x", "y", "z"])', "allow_duplicates"),
    ],
)
def test_invalid_bins_are_refused(formula, message):
    with pytest.raises(FieldError, match=message):
        calculated(formula, a=[1, 1, 1, 1, 2])
