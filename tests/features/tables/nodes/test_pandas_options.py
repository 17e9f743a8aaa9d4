"""``dropna`` of the steps that group, and a join's ``suffixes`` and ``keep_keys``."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.usefixtures("in_empty_folder")

ORDERS = """id,shop,kind,day,price
1,a,x,2024-01-01,1
2,,x,2024-01-02,2
3,b,,2024-01-02,4
4,a,y,,8
5,b,y,2024-01-03,16
"""
SHOPS = "shop,code,price\na,a,10\nc,c,30\n"


@pytest.fixture
def orders():
    Path("orders.csv").write_text(ORDERS)
    Path("shops.csv").write_text(SHOPS)
    return Flow().read_table("orders.csv")


def cells(frame):
    return [list(frame), *frame.astype(object).where(frame.notna(), None).to_numpy().tolist()]


def status_of(step):
    with step.flow.run() as run:
        assert run.wait(120)
        return run.engine.statuses()[step.id]


def exported(step):
    step.write_table("result.parquet")
    exec(step.flow.to_python(), {"__name__": "script"})
    return pd.read_parquet("result.parquet")


TOTAL = col("price").sum()
GROUPINGS = {
    "group": (lambda x: x.group_rows("shop", total=TOTAL, dropna=True), [2], [1, 4]),
    "formula": (lambda x: x.group_rows("shop", col("kind").upper(), dropna=True), [2, 3], [1]),
    "resample": (lambda x: x.resample("day", "year", by="shop", dropna=True), [2, 4], [1]),
    "pivot": (
        lambda x: x.pivot_table(rows="shop", column="kind", values="price", dropna=True),
        [2, 3],
        [1, 4],
    ),
    "headings": (
        lambda x: x.pivot_table(column=col("kind").upper(), values="price", dropna=True),
        [3],
        [1, 2, 4, 5],
    ),
}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", GROUPINGS)
def test_rows_with_an_empty_key_are_dropped_and_accounted_for(orders, name):
    add_step, dropped, behind_first = GROUPINGS[name]
    step = add_step(orders)

    assert status_of(step).text.endswith(f", {len(dropped)} dropped with an empty key")
    assert step.dropped_rows()["id"].tolist() == dropped
    assert step.source_rows(0)["orders.csv"]["id"].tolist() == behind_first
    assert cells(exported(step)) == cells(step.output())


@pytest.mark.integration
def test_dropna_gives_the_groups_of_pandas(orders, is_streamed):
    step = orders.group_rows("shop", "kind", price=TOTAL, dropna=True)
    expected = pd.read_csv("orders.csv").groupby(["shop", "kind"], as_index=False)["price"].sum()

    assert status_of(step).text == "3 rows, 2 dropped with an empty key"
    assert cells(step.output()) == cells(expected)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", GROUPINGS)
def test_dropna_may_leave_no_rows(orders, name):
    step = GROUPINGS[name][0](orders.filter_rows(col("id") == GROUPINGS[name][1][0]))

    assert step.output().count().sum() == 0
    assert len(step.dropped_rows()) == 1


def test_an_aggregation_can_still_be_named_dropna(orders):
    assert list(orders.group_rows("shop", dropna=TOTAL).output()) == ["shop", "dropna"]


def join(orders, **options):
    return orders.join_tables(orders.flow.read_table("shops.csv"), **options)


@pytest.mark.integration
@pytest.mark.parametrize("how", ["left", "inner", "right", "outer"])
@pytest.mark.parametrize("suffixes", [("_x", "_y"), ("_x", None)])
def test_suffixes_and_both_keys_give_the_merge_of_pandas(orders, is_streamed, how, suffixes):
    step = join(orders, on={"shop": "code"}, how=how, suffixes=suffixes, keep_keys=True)
    expected = pd.read_csv("orders.csv").merge(
        pd.read_csv("shops.csv"), how, left_on="shop", right_on="code", suffixes=suffixes
    )

    with step.flow.run() as run:
        assert run.wait(120)
        assert not [record for record in run.logs() if "in memory" in record.text]
    result = step.output()
    assert cells(result.drop(columns="day")) == cells(expected.drop(columns="day"))
    assert all(result[name].dtype.kind == "i" for name in ("id", "price_x"))


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("options", "columns"),
    [
        ({"on": "shop", "suffixes": ["_x", "_y"]}, "shop kind day price_x code price_y"),
        ({"on": "shop", "suffix": "_right"}, "shop kind day price code price_right"),
        ({"on": "shop", "coalesce": False}, "shop kind day price shop_2 code price_2"),
        ({"how": "cross", "suffix": "_r"}, "shop kind day price shop_r code price_r"),
        (
            {"on": "price", "how": "asof", "coalesce": False},
            "shop kind day price shop_2 code price_2",
        ),
    ],
)
def test_the_columns_of_a_join(orders, options, columns):
    step = join(orders, **options)

    assert list(step.output()) == ["id", *columns.split()]
    assert step.source_rows(0)["orders.csv"]["id"].tolist() == [1]
    assert cells(exported(step)) == cells(step.output())


def test_a_suffix_must_not_give_a_name_twice(orders):
    step = join(orders.add_column(price_y=1), on="shop", suffixes=("_x", "_y"))

    with pytest.raises(FlowError, match='two columns would be named "price_y"'):
        step.output()


@pytest.mark.parametrize(
    ("add_step", "text"),
    [
        (lambda x: x.group_rows(total=TOTAL, dropna=True), "no effect without keys"),
        (lambda x: x.pivot_table(action="unpivot", rows="id", dropna=True), "no effect"),
        (lambda x: join(x, how="anti", suffixes=("_x", "_y")), "no effect"),
        (lambda x: join(x, how="cross", coalesce=False), "no effect"),
        (lambda x: join(x, suffixes=("_x", "_x")), "suffixes are the same"),
        (lambda x: join(x, suffixes="_x"), "a suffix for each table"),
    ],
)
def test_an_option_that_cannot_work_is_refused(orders, add_step, text):
    with pytest.raises(FlowError, match=text):
        add_step(orders)


def test_the_options_are_stored_with_their_defaults(orders):
    join(orders, on="shop").group_rows("shop").flow.save("plain.flow.json")

    text = Path("plain.flow.json").read_text()
    assert all(x in text for x in ('"rightSuffix": "_2"', '"keepKeys": false', '"dropna": false'))
