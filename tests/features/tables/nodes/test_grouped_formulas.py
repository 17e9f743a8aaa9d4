"""Formulas as the keys and aggregations of group rows, resample, pivot table and sort rows."""

import json
from contextlib import nullcontext
from decimal import Decimal

import pandas as pd
import polars as pl
import pytest
from polars_oracle import _QueriesInProcess, assert_steps_as_polars, random_table

from vgd_kernel import Flow, col, expr
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.inspection.column_references import output_renames, renamed_fields
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.pivot_table import PivotTable
from vgd_kernel.features.tables.nodes.resample import Resample
from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.features.tables.plan import process
from vgd_kernel.features.tables.plan.planner import LazyPlanner
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.model.catalog.summaries import node_summary
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

SALES = pd.DataFrame(
    {
        "shop": ["a", "a", "b", "b"],
        "units": [1, 3, 0, 2],
        "price": [10.0, 20.0, 5.0, None],
        "sold": pd.to_datetime(["2024-01-01", "2024-01-03", "2025-01-01", "2025-01-01"]),
    }
)
SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.exhaustive) for seed in (1, 2))]


def fields_of(add):
    node = add(Flow().read_table("sales.csv"))
    (entry,) = (each for each in json.loads(node.flow.to_json()) if each["id"] == node.id)
    return {key: value for key, value in entry.items() if key not in ("id", "x", "y", "z", "wires")}


def grouped(*expressions, table=SALES, **fields):
    rows = [
        {"function": "expression", "expression": text, "name": f"r{at}"}
        for at, text in enumerate(expressions)
    ]
    return GroupRows(summaries=rows, **fields).apply(table)


def aggregates(col, rows):
    units, price, paid = col("units"), col("price"), col("paid")
    return {
        "revenue": (units * price).sum(),
        "weighted": (units * price).sum() / (units.abs().sum() + 1),
        "spread": price.max() - price.min(),
        "variance": (units + 1).var(),
        "any_paid": paid.any(),
        "all_paid": paid.all(),
        "cheap": units.filter(price < 3).sum(),
        "cheap_mean": (units.filter(price < 3) * 2).mean(),
        "cheap_rows": units.filter(price < 3).len(),
        "none": price.filter(price > 100).max(),
        "share": units.count() / rows,
    }


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("keys", [["city"], []])
def test_formulas_of_aggregates_of_formulas_give_the_results_of_polars(keys, seed):
    def reference(frame):
        theirs = aggregates(pl.col, pl.len())
        if not keys:
            return frame.select(**theirs)
        return frame.group_by(keys).agg(**theirs).sort(keys, nulls_last=True)

    assert_steps_as_polars(
        lambda table: table.group_rows(*keys, **aggregates(col, col.len())),
        reference,
        table=random_table(seed),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", SEEDS)
def test_a_mode_may_be_empty_and_is_the_earliest_of_tied_values(seed):
    names = ["units", "price", "word", "paid", "day"]
    ours = {name: col(name).mode().first() for name in names}
    theirs = {name: pl.col(name).mode(maintain_order=True).first() for name in names}
    ours["some"] = col("units").filter(col("n") > 3).mode()
    theirs["some"] = pl.col("units").filter(pl.col("n") > 3).mode(maintain_order=True).first()
    assert_steps_as_polars(
        lambda table: table.group_rows("city", **ours),
        lambda frame: frame.group_by("city").agg(**theirs).sort("city", nulls_last=True),
        table=random_table(seed),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", SEEDS)
def test_keys_keep_their_order_and_aggregates_see_the_column_that_a_key_replaces(seed):
    assert_steps_as_polars(
        lambda table: table.group_rows(
            col("at").year(),
            "city",
            (col("n") > 0).alias("up"),
            col("at").min().alias("first"),
            col("units").sum(),
            col.len(),
        ),
        lambda frame: (
            frame.group_by(pl.col("at").dt.year(), "city", (pl.col("n") > 0).alias("up"))
            .agg(pl.col("at").min().alias("first"), pl.col("units").sum(), pl.len())
            .sort("at", "city", "up", nulls_last=True)
        ),
        table=random_table(seed),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", SEEDS)
def test_an_aggregate_inside_an_aggregate_is_that_of_the_group(seed):
    def nested(col):
        return {
            "deviation": (col("price") - col("price").mean()).abs().max(),
            "best": col("id").filter(col("n") == col("n").max()).min(),
        }

    assert_steps_as_polars(
        lambda table: table.group_rows("city", **nested(col)),
        lambda frame: frame.group_by("city").agg(**nested(pl.col)).sort("city", nulls_last=True),
        table=random_table(seed),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", SEEDS)
def test_rows_are_sorted_by_formulas_as_in_polars(seed):
    assert_steps_as_polars(
        lambda table: table.sort_rows(
            col("city").lower(), col("units").abs(), "id", descending=[False, True, False]
        ).sort_rows((col("n") * col("price")).desc(), limit=30),
        lambda frame: (
            frame.sort(
                "city",
                pl.col("units").abs(),
                "id",
                descending=[False, True, False],
                nulls_last=True,
            )
            .sort(
                pl.col("n") * pl.col("price"), descending=True, nulls_last=True, maintain_order=True
            )
            .head(30)
        ),
        table=random_table(seed),
    )


def test_a_pivot_takes_formulas_for_its_rows_headings_and_values():
    def reference(frame):
        rows = frame.with_columns(odd=pl.col("id") % 2, heading=pl.col("n") // 3)
        cells = rows.group_by("odd", "heading").agg(x=(pl.col("units") * 2).sum() / pl.len())
        return cells.sort("heading").pivot("heading", index="odd", values="x").sort("odd")

    assert_steps_as_polars(
        lambda table: table.pivot_table(
            rows=(col("id") % 2).alias("odd"),
            columns=col("n") // 3,
            values=(col("units") * 2).sum() / col.len(),
        ),
        reference,
        streams=False,
    )


def test_the_function_of_a_pivot_aggregates_a_row_wise_formula():
    step = PivotTable(column="shop", valuesExpression="units * price", function="max")
    assert step.apply(SALES)[0].to_dict("records") == [{"a": 60, "b": 0}]


@pytest.mark.exhaustive
@pytest.mark.parametrize(("fill", "expected"), [("zero", 0), ("previous", 10), ("empty", -1)])
def test_resample_fills_the_results_of_formulas(fill, expected):
    fields = fields_of(
        lambda table: table.resample(
            "sold",
            by=col("shop").upper(),
            fill=fill,
            price=(col("units") * col("price")).sum() / col("units").sum(),
            large=col("units").filter(col("units") > 2).count(),
        )
    )
    frame, warnings = Resample.parse(fields).apply(SALES.head(2))
    assert list(frame.columns) == ["shop", "sold", "price", "large"]
    assert frame["shop"].tolist() == ["A"] * 3
    assert frame["price"].fillna(-1).tolist() == [10, expected, 20]
    assert (frame["large"].tolist(), warnings) == ([0, 0, 1], [])


def test_a_formula_may_use_a_key_outside_of_aggregates():
    keys = [{"expression": "year(sold)", "name": "year"}]
    frame, _ = grouped("concat(shop, year)", "year(sold) + count()", by=["shop"], keyFormulas=keys)
    assert frame[["r0", "r1"]].to_numpy().tolist() == [["a2024", 2026], ["b2025", 2027]]


def test_a_key_may_give_its_name_to_an_aggregation():
    fields = fields_of(lambda x: x.group_rows(col("shop").alias("store"), shop=col.count()))
    frame, _ = GroupRows.parse(fields).apply(SALES)
    assert frame.to_dict("list") == {"store": ["a", "b"], "shop": [2, 2]}


def test_formulas_of_decimals_and_dates_keep_their_types():
    table = SALES.assign(cost=[Decimal("0.10")] * 4)
    frame, _ = grouped("sum(cost * units) + sum(cost)", "max(sold + 1)", table=table)
    assert frame.iloc[0].tolist() == [Decimal("1.00"), pd.Timestamp("2025-01-02")]


def test_an_empty_table_has_one_row_of_aggregates_but_no_groups():
    formulas = "sum(units * 2) + 1", "any(units > 1)", "all(units > 1)", "is_empty(mode(units))"
    assert grouped(*formulas, table=SALES.head(0))[0].iloc[0].tolist() == [1, False, True, True]
    assert grouped(*formulas, table=SALES.head(0), by=["shop"])[0].shape == (0, 5)


@pytest.mark.parametrize(
    ("expression", "message"),
    [
        (
            "sum(units) * price",
            r'Column "price" .* outside of an aggregate.* sum\(price\).* group by',
        ),
        ("sum(sum(units))", r"sum\(units\) is already one value for each group"),
        ("sum(unts * 2)", r'no column "unts".*Did you mean "units"'),
        ("sum(unts) + 1", r'no column "unts".*Did you mean "units"'),
        ("over(sum(units), shop)", "over gives a value for each row"),
        ("any(units)", r'any needs true or false, but "units"'),
        ("quantile(units, 90)", "from 0 to 1"),
        ("sum(lower(shop))", 'Column "shop" contains "a" in row 1'),
    ],
)
def test_an_error_points_to_its_formula_and_says_what_to_do(expression, message):
    with pytest.raises(FieldError, match=message) as error:
        grouped("count()", expression, by=["shop"])
    assert error.value.field == "summaries.1.expression"


def test_two_keys_cannot_have_one_name():
    with pytest.raises(FieldError, match=r'Two keys would be named "sold".*alias'):
        grouped("count()", by=["sold"], keyFormulas=[{"expression": "year(sold)"}])


def test_an_aggregate_is_no_key():
    with pytest.raises(FieldError, match="makes no groups"):
        grouped("count()", keyFormulas=[{"expression": "sum(units)"}])


def test_a_division_by_zero_warns_unless_a_filter_leaves_it_out():
    (warning,) = grouped("sum(price / units)")[1]
    assert warning.startswith('Division by zero in "price / units"')
    (warning,) = grouped("sum(price) / min(units)")[1]
    assert warning.startswith('Division by zero in "r0"')
    assert grouped("sum(filter(price / units, units != 0))")[1] == []


@pytest.mark.exhaustive
def test_streamed_groups_give_the_warnings_of_both_stages(tmp_path, monkeypatch):
    SALES.to_parquet(tmp_path / "sales.parquet")
    ratios = {"a": (col("price") / col("units")).sum(), "b": col.len() / col("units").min()}
    step = GroupRows.parse(fields_of(lambda x: x.group_rows("shop", **ratios)))
    monkeypatch.setitem(runtime_services(), Planner, LazyPlanner(TableSettings(table_lazy_rows=1)))
    monkeypatch.setattr(process, "_process", lambda *_: nullcontext(_QueriesInProcess()))
    flow = Flow().read_table(tmp_path / "sales.parquet").group_rows("shop", **ratios).debug().flow
    with flow.run() as run:
        assert run.wait(60)
    expected, warnings = step.apply(SALES)
    assert len(warnings) == 2
    assert [x.text for x in run.logs() if x.level == "warn" or "memory" in x.text] == warnings
    pd.testing.assert_frame_equal(run.values()[0], expected)


def test_a_temporary_column_does_not_replace_one_with_its_name():
    table = SALES.assign(**{"units * 2": 1})
    assert grouped("sum(units * 2) + sum(`units * 2`)", table=table)[0]["r0"].tolist() == [16]
    step = SortRows(by=[{"expression": "units * 2"}])
    pd.testing.assert_frame_equal(step.apply(table)[0], table.sort_values("units"))


def test_plain_columns_are_stored_without_formulas():
    fields = fields_of(lambda x: x.group_rows(col("shop"), top=col("price").quantile(1)))
    assert (fields["by"], fields["keyFormulas"], fields["summaries"]) == (
        ["shop"],
        [],
        [{"function": "quantile", "column": "price", "name": "top", "fraction": 1}],
    )
    assert fields_of(lambda x: x.sort_rows("a", descending=True))["by"] == [
        {"column": "a", "order": "descending"}
    ]
    for add in (lambda x: x.resample("sold"), lambda x: x.pivot_table(column=col("shop"))):
        fields = fields_of(add)
        assert not any(fields[key] for key in fields if "xpression" in key or "Formula" in key)


@pytest.mark.parametrize(
    ("add", "message"),
    [
        (lambda x: x.sort_rows("a", "b", descending=[True]), "one of those for each key"),
        (lambda x: x.sort_rows(col("a").desc(), descending=True), "either descending="),
        (lambda x: x.group_rows(col("a").sum(), col("a").max()), 'named "a".*alias'),
        (lambda x: x.group_rows(year=col("a").year()), r'not an aggregation.*alias\("year"\)'),
        (lambda x: x.group_rows(pl.col("a")), "an expression of polars"),
        (lambda x: x.pivot_table(column="a", values=col("b").sum(), function="max"), "no effect"),
    ],
)
def test_unsuitable_arguments_are_refused_with_advice(add, message):
    with pytest.raises(NodeArgumentError, match=message):
        fields_of(add)


def test_flow_parameters_work_in_keys_and_aggregations():
    limit = expr.env("LIMIT")
    large = (col("units") > limit).alias("large")
    fields = fields_of(lambda x: x.group_rows(large, rows=col.count() + limit))
    frame, _ = GroupRows.parse(GroupRows._with_variables(fields, {"LIMIT": 1}.get)).apply(SALES)
    assert frame.to_dict("list") == {"large": [False, True], "rows": [3, 3]}


def test_a_renamed_column_is_renamed_in_formulas_and_default_names_follow():
    step = GroupRows(
        keyFormulas=[{"expression": "year(sold)"}],
        summaries=[{"function": "expression", "expression": "sum(a) / sum(b)", "name": "ratio"}],
    )
    renames = {"sold": "day", "b": "unit price"}
    after = GroupRows.parse(step.to_raw() | renamed_fields(step, renames))
    assert after.formulas() == ["year(day)", "sum(a) / sum(`unit price`)"]
    assert output_renames(step, after, renames) == {"sold": "day"}
    assert after.reads().columns == {"day", "a", "unit price", ""}


def test_text_that_a_formula_compares_with_is_not_read_as_empty(tmp_path):
    (tmp_path / "sales.csv").write_text("units,region\n1,NA\nNA,north\n2,south\n")
    table = Flow().read_table(tmp_path / "sales.csv")
    assert table.group_rows(n=(col("region") == "NA").sum()).output()["n"].tolist() == [1]


@pytest.mark.parametrize(
    ("cls", "add", "line"),
    [
        (
            GroupRows,
            lambda x: x.group_rows("shop", col("sold").year(), n=(col("a") * 2).sum()),
            "by shop, year(sold): sum(a * 2)",
        ),
        (SortRows, lambda x: x.sort_rows(col("a").abs().desc()), "by abs(a) descending"),
        (
            PivotTable,
            lambda x: x.pivot_table(rows="shop", column=col("sold").year(), values="units"),
            "shop by year(sold): sum units",
        ),
    ],
)
def test_the_second_line_of_a_node_shows_its_formulas(cls, add, line):
    assert node_summary(fields_of(add), cls) == line
