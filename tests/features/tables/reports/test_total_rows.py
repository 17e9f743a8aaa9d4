"""The total row of a report's tables: which columns it adds up, and what it shows."""

from decimal import Decimal
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pytest
from selectolax.lexbor import LexborHTMLParser

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.nodes.report import Report
from vgd_kernel.features.tables.reports.parts import part_of

SALES = """region,shop,revenue,cost
North,1,1000.5,600
North,2,2000,900
South,3,4000,1000
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("sales.csv").write_text(SALES)


def total_row(html):
    page = LexborHTMLParser(html)
    cells = zip(page.css("th"), page.css("tfoot td"), strict=False)
    return {heading.text(): cell.text() for heading, cell in cells if cell.text()}


def reported(steps, **settings):
    """Return the filled cells of the total row, the page, and the run's warnings."""
    flow = Flow()
    steps(flow.read_table("sales.csv")).report("Sales", **{"totals": True, **settings})
    run = flow.run(wait=True)
    html = Path("sales.report.html").read_text("utf-8")
    return total_row(html), html, [record.text for record in run.logs()]


def by_region(sales):
    return sales.group_rows("region", revenue=col("revenue").sum(), cost=col("cost").sum())


def test_sums_and_counts_are_added_up_but_no_keys_means_or_ratios():
    def steps(sales):
        return sales.group_rows(
            "region",
            "shop",
            revenue=col("revenue").sum(),
            orders=col.count(),
            mean=col("revenue").mean(),
            margin=1 - col("cost").sum() / col("revenue").sum(),
        )

    cells, _, warnings = reported(steps)
    assert (cells, warnings) == ({"region": "Total", "revenue": "7,000.5", "orders": "3"}, [])


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("formula", "total"),
    [
        (col("revenue") - col("cost"), "4,500.5"),
        ((col("cost") / 100).round(0), "25"),
        (col("revenue") / col("cost"), None),
        (col("revenue") + 1, None),
        (col("revenue").sum(), None),
        (col("revenue").cum_sum(), None),
    ],
)
def test_a_calculated_column_is_added_up_only_if_its_rows_add_up(formula, total):
    cells, _, _ = reported(lambda sales: by_region(sales).add_column(result=formula))
    assert cells.get("result") == total


@pytest.mark.exhaustive
def test_a_pivot_has_totals_and_sums_that_a_join_repeats_have_none():
    cells, _, _ = reported(
        lambda sales: sales.pivot_table(rows="shop", columns="region", values="cost")
    )
    assert cells == {"shop": "Total", "North": "1,500", "South": "1,000"}

    def with_region_total(sales):
        shops = sales.group_rows("region", "shop", own=col("cost").sum())
        return shops.join_tables(by_region(sales), on="region")

    assert reported(with_region_total)[0] == {"region": "Total", "own": "2,500"}


def test_named_columns_are_added_up_over_all_rows_in_their_format():
    cells, html, warnings = reported(
        lambda sales: sales, totals=["revenue", "cots"], rows=1, formats={"revenue": "currency"}
    )
    assert cells == {"region": "Total", "revenue": "$7,000.50"}
    assert "The total is that of all rows." in html
    assert [text.partition(",")[0] for text in warnings] == ['The report has no total of "cots"']


@pytest.mark.exhaustive
def test_the_run_warns_if_no_column_is_known_to_add_up():
    cells, _, [warning] = reported(lambda sales: sales)
    assert cells == {}
    assert "Name the columns to add up" in warning


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("steps", "total"),
    [
        (lambda sales: by_region(sales).plot("bar", x="region", y="revenue"), 7000.5),
        (lambda sales: sales.plot("bar", x="region", y="revenue", summary="sum"), 7000.5),
        (lambda sales: sales.plot("bar", x="region", summary="count"), 3),
        (lambda sales: sales.plot("bar", x="region", y="revenue", summary="mean"), None),
    ],
)
def test_a_total_row_follows_the_data_of_a_chart_that_adds_up(steps, total):
    _, _, warnings = reported(steps, workbook="out.xlsx")
    rows = dict(pd.read_excel("out.xlsx", engine="openpyxl").to_numpy())
    assert (rows.get("Total"), len(warnings)) == (total, total is None)


def section(table):
    report = Report(totals=True, totalColumns=["n"])
    return part_of(report, {"payload": table}, "", "").tiles[0].html


@pytest.mark.parametrize(
    ("names", "numbers", "total", "rows"),
    [
        (["Grand total", "a", "b"], [3, 1, 2], {"name": "Grand total", "n": "3"}, 2),
        (["a", "b", "c"], [1, 2, 3], {"name": "Total", "n": "6"}, 3),
        (["Shell", "BP", "Total"], [1, 2, 4], {"name": "Total", "n": "7"}, 3),
    ],
)
def test_a_total_row_that_the_table_has_is_not_counted_twice(names, numbers, total, rows):
    html = section(pd.DataFrame({"name": names, "n": numbers}))
    assert (total_row(html), len(LexborHTMLParser(html).css("tbody tr"))) == (total, rows)


@pytest.mark.parametrize(
    ("numbers", "total"),
    [
        (pd.Series([2**62, 2**62, 1]), "9223372036854775809"),
        (pd.Series([1, None, 2], dtype="Int64"), "3"),
        (
            pd.Series([Decimal("0.10")] * 3, dtype=pd.ArrowDtype(pa.decimal128(9, 2))),
            "0.30",
        ),
    ],
)
def test_a_total_is_exact(numbers, total):
    assert total_row(section(pd.DataFrame({"name": [*"abc"], "n": numbers})))["n"] == total


@pytest.mark.parametrize("totals", [True, ["revenue", "cost"]])
def test_the_option_survives_as_code(totals):
    flow = Flow()
    flow.read_table("sales.csv").report("Sales", totals=totals)
    assert f"totals={totals}".replace("'", '"') in flow.to_python("flow")
