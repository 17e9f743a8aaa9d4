"""The numbers of a report: by the format of their column, or by what the steps know of it."""

from decimal import Decimal
from pathlib import Path

import pandas as pd
import pytest
from page_site import node, serving, texts
from selectolax.lexbor import LexborHTMLParser

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.nodes.report import Report
from vgd_kernel.features.tables.preview import Arrival
from vgd_kernel.features.tables.reports.parts import part_of, unused_formats
from vgd_kernel.model.errors import VgdError

SALES = "shop,year,order,amount\n10115,2025,700001,1062\n10115,2025,700002,1000\n"
GOALS = "shop,goal,manager\n10115,72500,40001\n"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "sales.csv").write_text(SALES)
    (tmp_path / "goals.csv").write_text(GOALS)


def first_row(steps, **settings):
    """Report the end of some steps, and return the first row or the tiles, by their headings."""
    flow = Flow()
    steps(flow.read_table("sales.csv"), flow).report("Shops", **settings)
    flow.run(wait=True)
    page = LexborHTMLParser(Path("shops.report.html").read_text("utf-8"))
    headings = page.css("th, .number h2")
    cells = page.css("td, .number p")
    return {heading.text(): cell.text() for heading, cell in zip(headings, cells, strict=False)}


def revenue(sales, flow=None):
    return sales.group_rows("shop", revenue=col("amount").sum())


def against_goals(sales, flow):
    return (
        sales.group_rows("shop", "year", revenue=col("amount").sum(), last=col("order").max())
        .join_tables(flow.read_table("goals.csv"), on="shop")
        .add_column(gap=col("revenue") - col("goal"))
        .filter_rows(col("revenue") > 0)
        .sort_rows("gap")
        .select_columns(renames={"revenue": "sold", "shop": "total"})
    )


AGAINST_GOALS = {
    "total": "10115",
    "year": "2025",
    "sold": "2,062",
    "last": "700002",
    "goal": "72,500",
    "manager": "40001",
    "gap": "-70,438",
}


@pytest.mark.integration
def test_amounts_look_alike_and_keys_stay_plain_whatever_their_names(is_streamed):
    assert first_row(against_goals) == AGAINST_GOALS


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        (
            lambda sales, _: sales.group_rows(
                "shop", top=col("amount").max(), s=col("amount").sum()
            ),
            {"top": "1,062"},
        ),
        (
            lambda sales, _: sales.add_column(age=col("year") - col("amount"), to=col("order") + 1),
            {"year": "2025", "amount": "1,062", "to": "700002"},
        ),
        (
            lambda sales, _: sales.add_column(all=col("amount").sum().over("shop")),
            {"all": "2,062", "shop": "10115"},
        ),
        (
            lambda sales, _: sales.window(function="running sum", column="amount", to="so far"),
            {"so far": "1,062", "order": "700001"},
        ),
        (
            lambda sales, _: sales.pivot_table(rows="shop", column="year", values="amount"),
            {"shop": "10115", "2025": "2,062"},
        ),
        (
            lambda sales, flow: flow.read_table("goals.csv").join_tables(
                sales.pivot_table(rows="shop", column="year", values="amount"), on="shop"
            ),
            {"manager": "40001"},
        ),
        (
            lambda sales, _: revenue(sales).unpivot(["revenue"], index="shop"),
            {"shop": "10115", "value": "2,062"},
        ),
        (
            lambda sales, _: revenue(sales).join_tables(revenue(sales), on="shop"),
            {"revenue": "2,062", "revenue_2": "2,062"},
        ),
        (
            lambda sales, flow: flow.gather(revenue(sales), revenue(sales)).append_tables(),
            {"revenue": "2,062"},
        ),
        (
            lambda sales, _: revenue(sales).add_column(revenue=col("shop")),
            {"revenue": "10115"},
        ),
        (
            lambda sales, _: revenue(sales).sql(
                "SELECT shop AS revenue, shop AS total FROM payload"
            ),
            {"revenue": "10115", "total": "10,115"},
        ),
    ],
)
def test_each_step_says_what_its_columns_are(steps, expected):
    row = first_row(steps)
    assert {name: row[name] for name in expected} == expected


def test_formats_override_the_steps_and_survive_as_code():
    formats = {"sold": {"symbol": "€", "decimals": 0}, "goal": "plain", "manager": "number"}
    expected = {"sold": "€2,062", "goal": "72500", "manager": "40,001"}
    assert first_row(against_goals, formats=formats) == AGAINST_GOALS | expected
    flow = Flow()
    flow.read_table("sales.csv").report(formats=formats)
    assert '"goal": "plain"' in flow.to_python("flow")


def cell(value, decimal=".", **format):
    report = Report(decimal=decimal, formats=[{"column": "x", **format}])
    table = pd.DataFrame({"name": ["a"], "x": [value]})
    (tile,) = part_of(report, {"payload": table}, "", "").tiles
    return LexborHTMLParser(tile.html).css("td")[1].text().replace("\u00a0", " ")


@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    ("value", "format", "text"),
    [
        (2025, {}, "2,025"),
        (1234.5, {"style": "plain"}, "1234.5"),
        (2.675, {"decimals": 2}, "2.68"),
        (-0.001, {"decimals": 1}, "0.0"),
        (2**62 + 1, {"decimals": 1}, "4,611,686,018,427,387,905.0"),
        (0.25, {"style": "percent"}, "25%"),
        (0.12345, {"style": "percent", "decimal": ","}, "12,3%"),
        (float("inf"), {"style": "percent"}, "inf"),
        (None, {"style": "currency"}, ""),
        (-1234.5, {"style": "currency"}, "-$1,234.50"),
        (Decimal("1234.5"), {"style": "currency", "symbol": "CHF"}, "CHF 1,234.50"),
        (1234.5, {"style": "currency", "symbol": "€", "decimal": ","}, "1.234,50 €"),
        (1, {"style": "currency", "symbol": "<b>"}, "<b>1.00"),
    ],
)
def test_a_format_writes_a_number(value, format, text):
    assert cell(value, **format) == text


@pytest.mark.parametrize(
    "formats",
    [
        {"x": "money"},
        {"x": {"decimals": -1}},
        {"x": {"style": "percent", "symbol": "€"}},
        {"x": {"places": 2}},
        [{"column": "x"}, {"column": "x"}],
    ],
)
def test_an_invalid_format_is_refused(formats):
    with pytest.raises(VgdError):
        Flow().read_table("sales.csv").report(formats=formats)


def test_a_format_without_numbers_is_reported_unless_a_table_is_empty():
    report = Report(formats=[{"column": name} for name in ("n", "Rate", "name", "typo")])
    table = part_of(report, {"payload": [{"name": "a", "n": 1}]}, "", "")
    number = part_of(report, {"payload": 0.5}, "", "Rate")
    empty = part_of(report, {"payload": []}, "", "")
    warnings = unused_formats(report, [table, number])
    assert [warning.split('"')[1] for warning in warnings] == ["name", "typo"]
    assert unused_formats(report, [table, number, empty]) == []


def test_the_form_offers_the_numbers_of_all_sections():
    payloads = {
        "a": pd.DataFrame({"name": ["a"], "n": [1]}),
        "b": [{"m": 2}] * 2,
        "Rate": 3,
        "c": "Hi",
    }
    arrivals = [Arrival(name, name, {"payload": each}) for name, each in payloads.items()]
    offers = Report(formats=[{}]).preview(arrivals).offers
    assert offers == {"formats.0.column": ["n", "m", "Rate"]}


def test_the_form_offers_the_numbers_of_a_chart_before_a_workbook_is_named():
    sales = Flow().add(pd.DataFrame({"shop": ["a", "b"], "amount": [1, 2]}))
    chart = sales.plot("bar", x="shop", y="amount")
    chart.flow.run(wait=True)
    message = {"payload": chart.output()}
    report = Report(formats=[{"column": "amount"}], totals=True)
    offers = report.preview([Arrival("chart", "", message)]).offers
    assert offers == {"formats.0.column": ["amount"], "totalColumns": ["amount"]}
    assert len(unused_formats(report, [part_of(report, message, "", "")])) == 1


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_live_report_formats_its_tiles():
    summaries = [{"column": "amount", "name": "revenue"}]
    formats = [{"column": "Rate", "style": "percent"}]
    async with serving(
        node("group", "group rows", "bend", by=["shop"], summaries=summaries, y=1),
        node("bend", "junction", "page", y=1),
        node("rate", "change", "page", name="Rate", rules=[], y=2),
        node("page", "report", url="/page", formats=formats),
    ) as site:
        site.run.send("group", {"payload": [{"shop": 10115, "amount": 2062}]})
        site.run.send("rate", {"payload": 0.25})
        browser = await site.visit()
        view = await browser.view(lambda view: len(texts(view)) == 3)
    assert texts(view) == ["shop 10115", "revenue 2,062", "Rate 25%"]


def test_a_tile_of_a_sum_has_separators_although_it_looks_like_a_year():
    assert first_row(revenue) == {"shop": "10115", "revenue": "2,062"}
