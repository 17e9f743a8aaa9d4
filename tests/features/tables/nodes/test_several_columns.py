"""One *add column* adds several columns, and one *filter rows* takes several conditions."""

import pandas as pd
import polars as pl
import pytest
from polars_oracle import assert_steps_as_polars

from vgd_kernel import col, expr
from vgd_kernel.features.tables.inspection.column_references import renamed_fields, renames_between
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model.catalog.summaries import node_summary
from vgd_kernel.toolkit.builder.signatures import signature_of
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

TABLE = pd.DataFrame({"a": [1, 0], "b": [4, 6]})
SIGNATURE = signature_of(AddColumn)


def entry(*arguments, **keywords):
    return SIGNATURE.stored(SIGNATURE.bind(arguments, keywords))


def step(*arguments, **keywords):
    return AddColumn(**entry(*arguments, **keywords))


def code(fields):
    return ", ".join(piece for _, piece in SIGNATURE.code(SIGNATURE.arguments(fields)))


def test_each_column_sees_the_earlier_ones():
    assert_steps_as_polars(
        lambda rows: rows.add_column(
            (col("n") + 1).alias("next"),
            col("units") * 2,
            worth=col("units") * col("price"),
            is_large=col("worth").coalesce(0) > col("next"),
            label="x",
        ),
        lambda frame: (
            frame.with_columns(next=pl.col("n") + 1, units=pl.col("units") * 2)
            .with_columns(worth=pl.col("units") * pl.col("price"))
            .with_columns(is_large=pl.col("worth").fill_null(0) > pl.col("next"), label=pl.lit("x"))
        ),
    )


def test_all_conditions_of_a_filter_must_hold():
    conditions = (pl.col("n") > 3) | pl.col("paid"), pl.col("units") < 7, pl.col("id") > 3
    assert_steps_as_polars(
        lambda rows: rows.filter_rows("n > 3 or paid", col("units") < 7, col("id") > 3),
        lambda frame: frame.filter(*conditions),
    )


def test_one_column_is_stored_without_more():
    assert entry(c=col("a") * 2)["more"] == []
    assert entry((col("a") * 2).alias("c")) == entry(c=col("a") * 2) == entry("c", "a * 2")


@pytest.mark.parametrize("name", ["name", "id", "number", "column", "left", "more"])
def test_a_column_can_have_the_name_of_a_setting(name):
    table, _ = step(**{name: col("a")}, other=col("b")).apply(TABLE)
    assert list(table) == ["a", "b", name, "other"]


def test_a_step_without_settings_says_how_to_add_a_column():
    assert "Give the new column a value" in str(step(id="B7").unfinished())


def test_two_columns_cannot_have_one_name():
    with pytest.raises(NodeArgumentError, match='Two columns would be named "a"'):
        entry(col("a") + 1, col("a") + 2)
    with pytest.raises(NodeArgumentError, match="two values for a"):
        entry(col("a") + 1, a=col("b"))


def test_errors_and_warnings_name_the_further_column():
    with pytest.raises(FieldError) as raised:
        step(c=col("a"), d=col("missing")).apply(TABLE)
    assert raised.value.field == "more.0.expression"
    (warning,) = step(c=col("a"), d=col("b") / col("c")).apply(TABLE)[1]
    assert warning.startswith('Division by zero in column "d"')


def test_further_columns_take_flow_parameters():
    fields = entry(c=col("a"), d=col("c") * expr.env("RATE"))
    table, _ = AddColumn(**AddColumn._with_variables(fields, {"RATE": 3}.get)).apply(TABLE)
    assert table["d"].tolist() == [3, 0]


def test_further_columns_are_read_summarized_and_renamed():
    fields = entry(c=col("a"), d=col("b") + col("c"))
    before = AddColumn(**fields)
    assert set(before.reads().columns) == {"a", "b", "c"}
    assert node_summary(fields, AddColumn) == "c = a, d = b + c"
    assert renamed_fields(before, {"b": "x"}) == {"more": [{"column": "d", "expression": "x + c"}]}
    assert renames_between(before, step(c=col("a"), e=col("b") + col("c"))) == {"d": "e"}


@pytest.mark.parametrize(
    ("form", "expected"),
    [
        ({"left": "a", "operator": "-", "right": "b"}, 'c=col("a") - col("b")'),
        ({"left": "a", "number": "-1,5"}, 'c=col("a") * -1.5'),
        (
            {"left": "a", "number": "2", "more": [{"column": "d e", "expression": "c+1"}, {}]},
            'c=col("a") * 2, **{"d e": col("c") + 1}',
        ),
        (
            {"expression": "a", "more": [{"column": "d", "expression": "a between 1 and 2"}]},
            'c=col("a"), d=col.formula("a between 1 and 2")',
        ),
    ],
)
def test_the_form_is_written_as_expressions(form, expected):
    assert code(SIGNATURE.simplified({"type": "add column", "column": "c", **form}, {})) == expected


def test_a_stored_calculation_is_rewritten_only_if_it_is_edited():
    built = {"type": "add column", **entry("c", left="a", right="b")}
    assert SIGNATURE.simplified(built | {"name": "worth", "x": 5}, built)["left"] == "a"
    assert code(SIGNATURE.simplified(built | {"operator": "+"}, built)) == 'c=col("a") + col("b")'
