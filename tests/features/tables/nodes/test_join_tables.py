"""Joins: which rows match, what a person is told, and which two messages belong together."""

import pandas as pd
import pytest

from vgd_kernel import Flow
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.preview import Arrival, FieldError
from vgd_kernel.features.tables.steps.matcher import MAX_WAITING, InputTable, Matcher
from vgd_kernel.model.errors import QueueFullError
from vgd_kernel.toolkit.values.table_values import native_cell

ORDERS = pd.DataFrame({"shop": ["a", "b", None, "a"], "n": [1, 2, 3, 4]})
SHOPS = pd.DataFrame({"code": ["a", "c", None], "n": [10, 30, 40]})
KEYS = [{"column": "shop", "other": "code"}]


def rows(frame):
    return [tuple(map(native_cell, row)) for row in frame.itertuples(index=False)]


MATCHES = [("a", 1, 10), ("a", 4, 10)]
ONLY_LEFT = [("b", 2, None), (None, 3, None)]
ONLY_RIGHT = [("c", None, 30), (None, None, 40)]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("how", "expected"),
    [
        ("inner", MATCHES),
        ("left", MATCHES + ONLY_LEFT),
        ("right", MATCHES + ONLY_RIGHT),
        ("outer", MATCHES + ONLY_LEFT + ONLY_RIGHT),
        ("semi", [("a", 1), ("a", 4)]),
        ("anti", [("b", 2), (None, 3)]),
    ],
)
def test_an_empty_key_matches_nothing_and_is_told(how, expected):
    frame, warnings = JoinTables(how=how, keys=KEYS).apply(ORDERS, SHOPS)
    assert sorted(rows(frame), key=str) == sorted(expected, key=str)
    assert list(frame) == ["shop", "n", "n_2"][: len(expected[0])]
    assert warnings[0] == '"shop" is empty in 1 row of the first table. Empty keys never match.'


def test_without_keys_the_columns_in_common_count():
    other = {"shop": ["a", "a"], "n": [4, 2], "x": [True, False]}
    assert rows(JoinTables(how="inner").apply(ORDERS, other)[0]) == [("a", 4, True)]
    assert rows(JoinTables(how="semi").apply(ORDERS, other)[0]) == [("a", 4)]
    with pytest.raises(FieldError, match="no columns in common"):
        JoinTables().apply(ORDERS, {"x": [1]})


def test_a_join_that_multiplies_rows_warns_with_the_numbers():
    tables = {"k": [1, 1, 2, 3]}, {"k": [1, 1, 1, 2, 9, 9]}
    frame, (warning,) = JoinTables().apply(*tables)
    assert len(frame) == 8
    assert '4 rows in the first table would become 8 because "1" appears 3 times in "k"' in warning
    assert JoinTables(many=True).apply(*tables)[1] == []


def test_a_join_that_would_take_all_memory_is_refused_before_it_is_made():
    ones = pd.DataFrame({"k": [1] * 50_000})
    with pytest.raises(FieldError, match="become 2,500,000,000"):
        JoinTables(many=True).apply(ones, ones)


def test_keys_of_different_types_are_converted_or_refused():
    frame, _ = JoinTables(how="inner").apply({"k": [1, 2]}, {"k": ["2", "3"], "x": ["y", "z"]})
    assert rows(frame) == [(2, "y")]
    with pytest.raises(FieldError, match=r'different types.*such as "1".*such as "a"'):
        JoinTables().apply({"k": [1]}, {"k": ["a"]})
    assert JoinTables(how="inner").apply({"k": [1]}, {"k": [2]})[1] == [
        'No rows in the first table have a match in "k".'
    ]


@pytest.mark.parametrize("empty", [SHOPS.head(0), pd.DataFrame(columns=["code"]), []])
def test_an_empty_second_table_matches_nothing(empty):
    keys = [{"column": "n", "other": "code"}]
    counts = [
        len(JoinTables(how=how, keys=keys).apply(ORDERS, empty)[0]) for how in ("left", "inner")
    ]
    assert counts == [4, 0]


def test_appending_names_the_columns_that_differ():
    frame, warnings = JoinTables(how="append").apply(ORDERS, SHOPS)
    assert len(frame) == 7
    assert warnings[0] == 'The first table has no column "code", so its rows are empty there.'


def test_the_preview_asks_for_the_second_table_at_its_field():
    arrivals = [Arrival("s", "", {"payload": SHOPS}), Arrival("o", "", {"payload": ORDERS})]
    assert len(JoinTables(right="s", keys=KEYS).preview(arrivals).table) == 4
    with pytest.raises(FieldError) as raised:
        JoinTables().preview(arrivals)
    assert raised.value.field == "right"


def test_any_two_nodes_are_told_apart_by_their_wires():
    flow = Flow()
    orders, shops = flow.add("junction", id="orders"), flow.add("change", id="shops", rules=[])
    join = flow.add("join tables", right=shops, keys=KEYS, how="inner", lookup=True)
    orders >> join >> flow.add("debug")
    shops >> join
    with flow.run() as run:
        for node, table in (("orders", ORDERS), ("shops", SHOPS), ("orders", ORDERS.tail(1))):
            run.send(node, table)
        assert run.wait(60)
        assert [rows(frame) for frame in run.values()] == [MATCHES, MATCHES[1:]]


def arrive(matcher, id, is_second, time_s=0):
    table = InputTable("second" if is_second else "first", {"_msgid": id}, time_s)
    return JoinTables().pair(matcher, table)


def test_a_branch_that_failed_once_does_not_shift_later_pairs():
    matcher = Matcher()
    arrivals = [("monday", False), ("monday", True), ("tuesday", False)]
    arrivals += [("wednesday", True), ("wednesday", False)]
    pairs = [pair for id, side in arrivals for pair in arrive(matcher, id, side)[0]]
    assert [(first.msg["_msgid"], second.msg["_msgid"]) for first, second in pairs] == [
        ("monday", "monday"),
        ("wednesday", "wednesday"),
    ]


def test_tables_do_not_pile_up_without_a_partner():
    matcher = Matcher()
    for _ in range(MAX_WAITING):
        arrive(matcher, "id", False)
    with pytest.raises(QueueFullError, match="are waiting to be joined"):
        arrive(matcher, "id", False)
    assert len(matcher.tables) == MAX_WAITING


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("how", ["left", "right", "outer"])
def test_a_join_that_keeps_its_rows_warns_when_none_has_a_match(how):
    join = JoinTables(how=how)
    assert join.apply({"k": ["Bonn"]}, {"k": ["Lyon"]})[1] == [
        'No rows in the first table have a match in "k".'
    ]
    assert join.apply({"k": list(range(1500))}, {"k": list(range(3000, 1498, -1))})[1] == []


def test_a_table_that_is_left_from_another_round_is_not_joined_silently():
    matcher, doubts = Matcher(), []
    arrivals = [(0, False), (1, True), (100, False), (86_500, True)]
    arrivals += [(90_000, False), (90_001, False), (90_002, True)]
    for time_s, side in arrivals:
        pairs, doubt = arrive(matcher, str(time_s), side, time_s)
        if pairs:
            doubts.append(doubt)
    assert doubts[0] == ""
    assert (
        "first table of the join may be out of date: it has been waiting for 1,440 minutes"
    ) in doubts[1]
    assert "a newer one is waiting" in doubts[2]


def test_appending_names_a_column_whose_types_differ():
    (warning,) = JoinTables(how="append").apply({"n": [1], "x": [None]}, {"n": ["a"], "x": [1]})[1]
    assert '"n" has type number in the first table and text in the second' in warning


def test_a_second_table_that_is_no_longer_wired_is_an_error_and_no_endless_wait():
    flow = Flow()
    join = flow.add("join tables", right="gone")
    for id in ("orders", "shops"):
        flow.add("change", id=id, rules=[]) >> join
    reason = {"t": "set", "p": "payload", "pt": "msg", "to": "error.message", "tot": "msg"}
    flow.add("catch") >> flow.add("change", rules=[reason]) >> flow.add("debug")
    with flow.run() as run:
        run.send("orders", ORDERS)
        run.send("shops", SHOPS)
        assert run.wait(60)
        (text,) = run.values()
    assert 'Every input has received a table, but none came from "gone"' in text


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("ours", "theirs"),
    [("+010.0", "10"), ("-00.50", "-0.5"), ("0.", "00"), (" a\u202f b", "A B"), ("Maß", "MASS")],
)
def test_a_lookup_with_other_matches_reports_a_near_miss(ours, theirs):
    tables = (pd.DataFrame({"key": ["same", each]}) for each in (ours, theirs))
    (warning,) = JoinTables().apply(*tables)[1]
    assert "did not match only because of" in warning
