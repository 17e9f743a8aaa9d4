"""A renamed column can be renamed in the steps that follow."""

import asyncio

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "orders.csv").write_text("shop,price,name\na,4,price\nb,6,y\na,8,z\n")
    (tmp_path / "shops.csv").write_text("shop,name\na,Ann\nb,Bo\n")
    return Flow("a")


def rename(flow, node, **fields):
    """Edit a step, and accept the offer."""
    before = dict(node.entry)
    flow.update(node.id, fields)
    tables = TablePreviews(lambda: flow.registry, LastMessages(), dict, list)
    plan = asyncio.run(tables.rename(flow.entries(), before))
    for id, changes in plan["changes"].items():
        flow.update(id, changes)
    return plan


def test_later_steps_give_the_same_values_under_the_new_name(flow):
    start = flow.read_table("orders.csv").select_columns()
    kept = start.filter_rows('1 < price < 9 and name != "price"').add_column(price=col("price") * 2)
    last = kept.group_rows("shop", summaries=[{"column": "price"}]).sort_rows("price_sum")
    last.plot(x="shop", y="price_sum")
    expected = last.output().rename(columns={"price_sum": "unit price_sum"})
    plan = rename(flow, start, renames=[{"column": "price", "to": "unit price"}])
    assert (plan["renames"], plan["manual"]) == ({"price": "unit price"}, [])
    assert flow.entry("filter-rows")["expression"] == '1 < `unit price` < 9 and name != "price"'
    assert flow.entry("plot")["yColumns"] == "unit price_sum"
    pd.testing.assert_frame_equal(last.output(), expected)


def test_the_format_of_a_report_follows_its_column(flow):
    start = flow.read_table("orders.csv").select_columns()
    report = start.report(formats={"price": "currency"})
    rename(flow, start, renames=[{"column": "price", "to": "cost"}])
    assert [(row["column"], row["style"]) for row in report.entry["formats"]] == [
        ("cost", "currency")
    ]


@pytest.mark.exhaustive
def test_a_join_keeps_its_keys_and_the_first_table_keeps_its_columns(flow):
    shops = flow.read_table("shops.csv").select_columns()
    last = flow.read_table("orders.csv").join_tables(shops, on="shop").sort_rows("name", "shop")
    renames = [{"column": "shop", "to": "id"}, {"column": "name", "to": "owner"}]
    plan = rename(flow, shops, renames=renames)
    assert plan["changes"] == {"join-tables": {"keys": [{"column": "shop", "other": "id"}]}}
    assert list(last.output()["owner"]) == ["Ann", "Bo", "Ann"]


def test_steps_with_code_are_named_and_a_dropped_column_is_not_followed(flow):
    start = flow.read_table("orders.csv").add_column(total=col("price") * 2)
    start.pipe(lambda df: df, name="mine").sort_rows("total")
    start.sql("select total from input", name="query")
    start.select_columns("shop").add_column(total=1).sort_rows("total")
    plan = rename(flow, start, column="sum")
    assert (plan["changes"], sorted(plan["manual"])) == ({}, ["mine", "query"])


@pytest.mark.exhaustive
def test_later_steps_follow_a_rule_for_all_names(flow):
    first = flow.read_table("orders.csv").select_columns()
    second = first.select_columns("shop", "price")
    last = second.sort_rows("price")
    plan = rename(flow, second, renameAll=[{"rule": "uppercase"}])
    assert plan["renames"] == {"shop": "SHOP", "price": "PRICE"}
    rename(flow, first, renames=[{"column": "price", "to": "cost"}])
    assert list(last.output()["COST"]) == [4, 6, 8]
