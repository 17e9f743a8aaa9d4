"""The functions that reorder, choose or aggregate the items of lists give polars' results."""

import polars as pl
import pytest
from polars_oracle import assert_as_polars, assert_steps_as_polars, random_table
from table_calls import calculated

from vgd_kernel import col
from vgd_kernel.features.tables.preview import FieldError


@pytest.mark.exhaustive
def test_the_items_of_split_text_are_as_in_polars():
    def items(col):
        return col("tags").str.split(",").list

    assert_as_polars(
        lambda col: items(col).sort(),
        lambda col: items(col).sort(descending=True).list.join("+"),
        lambda col: items(col).unique(maintain_order=True),
        lambda col: items(col).unique().list.len(),
        lambda col: items(col).slice(1),
        lambda col: items(col).slice(1, 2),
        lambda col: items(col).slice(-3, 2),
        lambda col: items(col).min(),
        lambda col: items(col).max(),
        table=random_table(tags=["b,a,b,B", "", "10,9", "ä,,z,ä,a", "x", None]),
    )


@pytest.mark.exhaustive
def test_lists_of_numbers_are_as_in_polars():
    table = random_table().with_columns(
        counts=pl.Series([[3, None, 1, 3], [], None, [None], [-2]] * 8),
        sizes=pl.Series([[0.1, 0.2, None], [], None, [7.5, 1.0, 2.0]] * 10),
    )

    def named(col):
        methods = ("sum", "mean", "median", "min", "max", "sort")
        columns = {
            f"{method} of {name}": getattr(col(name).list, method)()
            for name in ("counts", "sizes")
            for method in methods
        }
        return {**columns, "distinct": col("counts").list.unique(maintain_order=True)}

    assert_steps_as_polars(
        lambda node: node.add_column(**named(col)),
        lambda frame: frame.with_columns(**named(pl.col)),
        table=table,
        streams=False,
    )


def test_python_lists_work_too():
    result, _ = calculated("list.sum(list.slice(list.sort(a), 1))", a=[[3, 1, 2], [5]])
    assert result.to_pylist() == [5, 0]


@pytest.mark.parametrize(
    ("formula", "message"),
    [
        ('list.sum(str.split(a, ","))', "Split text into rows"),
        ('list.slice(str.split(a, ","), 0, -1)', "The length is negative"),
        ("list.sort(a)", "Expected a list"),
    ],
)
def test_what_has_no_result_is_refused(formula, message):
    with pytest.raises(FieldError, match=message):
        calculated(formula, a=["x,y"])
