"""A step's status says how many rows it has removed, or has found no match for."""

import random
from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col, rule
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.plan.table import SourceTable
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model.errors import FlowError

ORDERS = """order,shop,amount,status
1,Harbor,10,open
2,Old Town,20,paid
3,Station,30,paid
4,Old-Town,40,paid
5,Airport,50,open
"""
SHOPS = "shop,region\nHarbor,north\nOld Town,south\nStation,north\nMarket,east\n"
LATER_SHOPS = """shop,region,status
Harbor,north,open
Old Town,south,open
Station,north,closed
Market,east,open
"""


@pytest.fixture
def flow(in_empty_folder, tmp_path):
    for name, text in {"orders": ORDERS, "shops": SHOPS, "shops-later": LATER_SHOPS}.items():
        (tmp_path / f"{name}.csv").write_text(text)
    return Flow()


def join(flow, file="shops.csv", **options):
    return flow.read_table("orders.csv").join_tables(flow.read_table(file), **options)


def final_status(step):
    with step.flow.run() as run:
        assert run.wait(120)
        return run.engine.statuses()[step.id]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("add_step", "text"),
    [
        (lambda orders: orders.filter_rows(col("amount") > 30), "2 of 5 rows"),
        (lambda orders: orders.filter_rows(col("amount") > 0), "5 rows"),
        (lambda orders: orders.unique_rows("status"), "2 of 5 rows"),
        (
            lambda orders: orders.add_column(
                large=col("amount").replace_strict({50: 1}, default=None)
            ).clean_table(rule.drop_incomplete_rows()),
            "1 of 5 rows",
        ),
        (lambda orders: orders.sort_rows("amount", limit=3), "3 of 5 rows"),
        (lambda orders: orders.group_rows("status"), "2 rows"),
    ],
)
def test_a_step_that_removes_rows_says_of_how_many(flow, add_step, text):
    status = final_status(add_step(flow.read_table("orders.csv")))

    assert (status.fill, status.text) == ("green", text)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("how", "text"),
    [
        ("left", "5 rows, 2 without a match"),
        ("inner", "3 rows, 2 without a match"),
        ("right", "4 rows, 3 without a match (2 left, 1 right)"),
        ("outer", "6 rows, 3 without a match (2 left, 1 right)"),
        ("semi", "3 of 5 rows"),
        ("anti", "2 of 5 rows"),
    ],
)
def test_a_join_counts_its_rows_without_a_match(flow, how, text):
    status = final_status(join(flow, on="shop", how=how))

    assert (status.fill, status.text) == ("green", text)


@pytest.mark.integration
def test_a_new_common_column_shows_in_the_status_of_a_join_without_keys(flow, is_streamed):
    count = "" if is_streamed else ", 4 without a match"

    assert final_status(join(flow, "shops-later.csv")).text == f'5 rows{count}, on "shop", "status"'


@pytest.mark.exhaustive
@pytest.mark.parametrize("rates", [[1.5, 2.5], [None, 2.5]])
def test_an_as_of_join_counts_rows_before_the_first_match(rates):
    tables = {"day": [1, 5, 9, None]}, {"day": [4, 8], "rate": rates}
    step = JoinTables(how="asof", keys=[{"column": "day"}])

    assert step.compute(*tables).rows_text == "4 rows, 2 without a match"
    with pytest.raises(
        FieldError, match='2 rows of the first table have no match in "day": "1", e'
    ):
        JoinTables(how="asof", unmatched="fail").apply(*tables)


def test_nothing_matches_in_an_empty_list():
    assert JoinTables().compute({"k": [1, 2]}, []).rows_text == "2 rows, 2 without a match"
    assert JoinTables(unmatched="fail").compute([], {"k": [1]}).rows_text == "0 rows"
    with pytest.raises(FieldError, match="no match for 2 rows of the first table"):
        JoinTables(unmatched="fail").apply({"k": [1, 2]}, [])


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(10))
def test_the_counts_of_random_joins_are_those_of_sets(seed):
    rng = random.Random(seed)
    names = ["a", "b"][: rng.choice([1, 2])]
    left, right = (
        [tuple(rng.choice(["x", "y", "z", None]) for _ in names) for _ in range(rng.randint(1, 9))]
        for _ in range(2)
    )
    tables = (pd.DataFrame(rows, columns=names) for rows in (left, right))

    matches = JoinTables(how="outer").compute(*tables).matches

    assert matches.unmatched_left == sum(None in key or key not in right for key in left)
    assert matches.unmatched_right == sum(None in key or key not in left for key in right)


OF_ORDERS = '2 rows of the first table have no match in "shop": "Old-Town", "Airport".'
OF_SHOPS = '1 row of the second table has no match in "shop": "Market".'


@pytest.mark.parametrize(
    ("how", "message"),
    [("left", OF_ORDERS), ("semi", OF_ORDERS), ("right", OF_SHOPS), ("outer", OF_ORDERS)],
)
@pytest.mark.integration
def test_a_join_can_fail_on_rows_without_a_match(flow, is_streamed, how, message, monkeypatch):
    monkeypatch.setattr(SourceTable, "_by_reference", None)  # a streamed join loads no file for it
    joined = join(flow, on="shop", how=how, unmatched="fail", name="lookup")
    last = joined.select_columns("order")

    with pytest.raises(FlowError, match="lookup") as failure:
        last.output()

    assert message in str(failure.value)


@pytest.mark.integration
def test_a_required_match_changes_nothing_until_a_row_lacks_it(flow, tmp_path, is_streamed):
    (tmp_path / "shops.csv").write_text(f"{SHOPS}Old-Town,south\nAirport,west\n")
    joined = join(flow, on="shop", unmatched="fail")
    script = flow.to_python("pandas")

    assert joined.output()["region"].tolist() == ["north", "south", "north", "south", "west"]
    exec(script, {})
    (tmp_path / "shops.csv").write_text(SHOPS)
    with pytest.raises(ValueError, match=OF_ORDERS):
        exec(script, {})


def test_the_error_quotes_only_the_first_keys():
    left = {"shop": list("abcdefgg"), "day": [None, *range(7)]}

    with pytest.raises(FieldError) as failure:
        JoinTables(unmatched="fail").apply(left, {"shop": ["z"], "day": [1]})

    assert str(failure.value).startswith(
        '8 rows of the first table have no match in "shop", "day": ("a", empty), ("b", "0"), '
        '("c", "1"), ("d", "2"), ("e", "3") and more.'
    )


@pytest.mark.parametrize("how", ["anti", "cross", "append"])
def test_failing_on_unmatched_rows_is_refused_where_it_has_no_meaning(flow, how):
    with pytest.raises(FlowError, match="does not apply"):
        join(flow, how=how, unmatched="fail").output()


def test_a_join_allows_unmatched_rows_by_default(flow):
    assert join(flow).entry["unmatched"] == "allow"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("condition", "text"),
    [
        (~col("note").str.contains("test"), "1 of 3 rows, 1 dropped as unknown"),
        (~col("note").str.contains("test") | (col("order") == 2), "2 of 3 rows"),
        (~col("note").contains("test"), "2 of 3 rows"),
    ],
)
def test_a_filter_counts_the_rows_that_it_drops_as_unknown(flow, is_streamed, condition, text):
    Path("notes.csv").write_text("order,note\n1,test order\n2,\n3,urgent\n")

    status = final_status(flow.read_table("notes.csv").filter_rows(condition))

    assert (status.fill, status.text) == ("green", text)


@pytest.mark.exhaustive
def test_the_count_of_rows_without_a_match_stands_out(flow):
    assert final_status(join(flow, on="shop")).details["highlight"] == "2 without a match"
    assert "highlight" not in final_status(join(flow, on="shop", how="anti")).details
