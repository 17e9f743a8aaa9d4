"""`dropped_rows` and `unmatched_rows`."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col, rule
from vgd_kernel.features.tables.lineage.run_lineage import views_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.loop import engine_loop


@pytest.fixture
def orders(in_empty_folder):
    Path("orders.csv").write_text("id,shop\n1,a\n2,B\n3,\n4,a\n")
    Path("shops.csv").write_text("name,opened\na,2\nb,4\nc,9\n")
    return Flow("orders").read_table("orders.csv")


def views(step):
    return views_of(engine_loop().call(step.flow.inspection.shown.node_data, step.id))


def join_shops(orders, **options):
    shops = orders.flow.read_table("shops.csv")
    return orders.join_tables(shops, **{"on": {"shop": "name"}, **options})


CASES = {
    "filter": (lambda x: x.filter_rows(col("shop") == "a"), [2, 3]),
    "limit": (lambda x: x.sort_rows(col("id").desc(), limit=3), [1]),
    "unique": (lambda x: x.unique_rows(columns="shop"), [4]),
    "clean": (lambda x: x.clean_table(rule.drop_incomplete_rows()), [3]),
    "check": (lambda x: x.check_table(rule.unique("shop"), action="route"), [1, 4]),
    "top": (lambda x: x.window(function="top", column="id", size=1, by="shop"), [1]),
    "inner join": (lambda x: join_shops(x, how="inner"), [2, 3]),
    "anti join": (lambda x: join_shops(x, how="anti"), [1, 4]),
}


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("case", CASES)
def test_a_step_returns_the_rows_that_it_has_removed(orders, case, is_streamed):
    add_step, ids = CASES[case]
    step = add_step(orders)
    dropped = step.dropped_rows()
    pd.testing.assert_frame_equal(dropped, orders.output().iloc[[id - 1 for id in ids]])
    assert "dropped" in views(step)


def test_a_step_that_keeps_all_rows_has_dropped_none(orders):
    step = orders.add_column(double=col("id") * 2)
    assert step.dropped_rows().shape == (0, 2)
    assert views(step) == ()


def test_rows_with_the_same_label_are_told_apart():
    table = pd.DataFrame({"n": [1, 2, 3]}, index=[0, 0, 1])
    step = Flow().notebook_variable(table).filter_rows(col("n") != 2)
    assert list(step.dropped_rows()["n"]) == [2]


@pytest.mark.exhaustive
def test_changing_the_dropped_rows_changes_nothing_else(orders):
    step = orders.filter_rows(col("id") > 9)
    dropped = step.dropped_rows()
    dropped.iloc[0, 0] = 99
    assert list(step.dropped_rows()["id"]) == [1, 2, 3, 4]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("how", ["left", "outer", "anti"])
def test_a_join_returns_the_unmatched_rows_of_each_side(orders, how, is_streamed):
    join = join_shops(orders, how=how)
    assert list(join.unmatched_rows()["id"]) == [2, 3]
    assert list(join.unmatched_rows("right")["name"]) == ["b", "c"]
    assert views(join)[-2:] == ("unmatched-left", "unmatched-right")


@pytest.mark.exhaustive
def test_unmatched_rows_follow_the_options_of_the_join(orders):
    assert list(join_shops(orders, ignore_case=True).unmatched_rows()["id"]) == [3]
    nearest = join_shops(orders, on={"id": "opened"}, how="asof")
    assert list(nearest.unmatched_rows()["id"]) == [1]
    assert list(nearest.unmatched_rows("right")["name"]) == ["c"]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("options", "ids"), [({}, [2, 3]), ({"on": {"id": "opened"}, "how": "asof"}, [1])]
)
def test_a_join_that_failed_returns_the_rows_that_caused_it(orders, options, ids, is_streamed):
    join = join_shops(orders, unmatched="fail", **options)
    assert list(join.unmatched_rows()["id"]) == ids
    with pytest.raises(FlowError, match="no match"):
        join.output()
    assert list(join.unmatched_rows()["id"]) == ids


@pytest.mark.exhaustive
def test_a_question_that_does_not_apply_is_refused(orders):
    with pytest.raises(FlowError, match="is a source"):
        orders.dropped_rows()
    with pytest.raises(FlowError, match="is not a built-in table step"):
        orders.pipe(lambda df: df.head(1)).dropped_rows()
    with pytest.raises(FlowError, match="does not join on keys"):
        orders.sort_rows("id").unmatched_rows()
    with pytest.raises(FlowError, match='expected "left" or "right"'):
        join_shops(orders).unmatched_rows("second")


def test_a_node_type_of_the_same_name_keeps_its_method():
    flow = Flow()

    @flow.node
    def dropped_rows(payload):
        return payload + 1

    @flow.node
    def unmatched_rows(payload):
        return payload * 2

    @flow.node
    def source_rows(payload):
        return -payload

    assert flow.inject(1).dropped_rows().unmatched_rows().source_rows().output() == -4
