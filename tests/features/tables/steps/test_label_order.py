"""Labels such as month names follow their dates in a grouping, a pivot and a chart."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import FlowError

MONTH = col("day").dt.strftime("%b")
MONTHS = ["Nov", "Dec", "Jan", "Apr"]
SALES = """day,region,name,revenue
2025-04-10,North,Apr,1
2024-11-03,South,Nov,2
2025-01-10,North,Jan,4
2024-12-24,South,Dec,8
2025-01-12,South,Jan,16
"""


@pytest.fixture
def sales(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("sales.csv").write_text(SALES)
    return Flow().read_table("sales.csv")


def exported(step):
    """Return the table or the chart that the exported script of a step's flow shows."""
    shown = []
    script = step.flow.to_python("pandas").replace("figure.show()", "print(figure)")
    exec(script, {"print": shown.append})
    return shown[-1]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("heading", [MONTH, "name"])
def test_the_headings_of_a_pivot_follow_their_dates(sales, heading):
    labels = {"order_labels": "name"} if isinstance(heading, str) else {}
    step = sales.pivot_table(
        rows="region", column=heading, values="revenue", order_by="day", **labels
    )
    table = step.output()
    assert list(table) == ["region", *MONTHS]
    assert table.fillna(0).to_numpy().tolist() == [["North", 0, 0, 4, 1], ["South", 2, 8, 16, 0]]
    pd.testing.assert_frame_equal(exported(step), table)


def test_the_rows_of_a_pivot_follow_their_dates(sales):
    table = sales.pivot_table(
        rows=MONTH, column="region", values="revenue", order_by="day"
    ).output()
    assert list(table) == ["day", "North", "South"]
    assert table["day"].tolist() == MONTHS


@pytest.mark.exhaustive
def test_groups_change_only_their_order(sales):
    measures = {"revenue": col("revenue").sum(), "share": col("revenue").sum() / 31}
    ordered = sales.group_rows(MONTH, **measures, order_by="day")
    pd.testing.assert_frame_equal(exported(ordered), table := ordered.output())
    assert table["day"].tolist() == MONTHS
    plain = sales.group_rows(MONTH, **measures).output()
    pd.testing.assert_frame_equal(table.sort_values("day", ignore_index=True), plain)


@pytest.mark.exhaustive
def test_an_ordered_group_leads_to_its_source_rows(sales):
    groups = sales.group_rows(MONTH, revenue=col("revenue").sum(), order_by="day")
    (rows,) = groups.source_rows(2).values()
    assert rows["revenue"].tolist() == [4, 16]


def test_other_keys_keep_their_order(sales):
    table = sales.group_rows("region", MONTH, order_by="day").output()
    assert table["day"].tolist() == ["Jan", "Apr", "Nov", "Dec", "Jan"]


def test_month_numbers_follow_their_dates(sales):
    table = sales.group_rows(col("day").dt.month(), order_by="day").output()
    assert table["day"].tolist() == [11, 12, 1, 4]


@pytest.mark.exhaustive
def test_labels_without_a_date_and_empty_labels_come_last(sales):
    Path("sales.csv").write_text(SALES + ",North,Any,1\n,North,,1\n")
    groups = sales.group_rows("name", order_by="day").output()
    assert groups["name"].fillna("").tolist() == [*MONTHS, "Any", ""]
    assert list(sales.pivot_table(column="name", order_by="day").output()) == [
        *MONTHS,
        "Any",
        "(empty)",
    ]


@pytest.mark.exhaustive
def test_a_table_without_rows_stays_empty(sales):
    empty = sales.filter_rows("revenue < 0")
    assert empty.group_rows(MONTH, order_by="day").output().empty
    assert empty.pivot_table(rows="region", column=MONTH, order_by="day").output().empty


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("keys", "fields", "cause"),
    [
        (["region", "name"], {"order_by": "day"}, 'to "region" or "name"'),
        (["name"], {"order_by": "day", "order_labels": "region"}, 'to "name"'),
        (["name"], {"order_labels": "name"}, "Choose the column of dates"),
        (["name"], {"order_by": "dy"}, '"dy"'),
        ([], {"order_by": "day"}, "no labels to order"),
    ],
)
def test_an_order_without_certain_labels_is_refused(sales, keys, fields, cause):
    with pytest.raises(FlowError, match=cause):
        sales.group_rows(*keys, n=col.len(), **fields).output()


@pytest.mark.exhaustive
def test_an_aggregation_may_still_be_named_like_the_option(sales):
    assert sales.group_rows(order_by=col("revenue").sum()).output()["order_by"].tolist() == [31]


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", ["bar", "line"])
def test_the_axis_of_a_chart_follows_the_dates_although_a_series_lacks_some(sales, kind):
    step = sales.plot(kind, x="name", y="revenue", color="region", order_by="day")
    figure = step.output()
    assert figure["layout"]["xaxis"]["categoryarray"] == MONTHS
    assert {trace["name"]: trace["x"] for trace in figure["data"]} == {
        "South": MONTHS[:3],
        "North": MONTHS[2:],
    }
    assert list(exported(step).layout.xaxis.categoryarray) == MONTHS


@pytest.mark.exhaustive
def test_the_column_of_dates_is_no_default_axis(sales):
    step = sales.select_columns(["day", "name", "revenue"]).plot("auto", order_by="day")
    (trace,) = step.output()["data"]
    assert (trace["type"], trace["x"], trace["y"]) == ("bar", MONTHS, [2, 8, 20, 1])
    assert list(exported(step).data[0].y) == [2, 8, 20, 1]


@pytest.mark.exhaustive
def test_slices_and_series_follow_the_dates(sales):
    pie = sales.plot("pie", x="name", y="revenue", order_by="day")
    assert pie.output()["data"][0]["labels"] == list(exported(pie).data[0].labels) == MONTHS
    bars = sales.plot(
        "bar", x="region", y="revenue", color="name", order_by="day", order_labels="name"
    )
    assert [trace["name"] for trace in bars.output()["data"]] == MONTHS
