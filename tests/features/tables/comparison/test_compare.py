import datetime
import random
from collections import Counter
from decimal import Decimal

import numpy as np
import pandas as pd
import pytest

import vgd_kernel as vgd
from vgd_kernel import Flow
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.pivot_table import PivotTable
from vgd_kernel.features.tables.nodes.resample import Resample
from vgd_kernel.features.tables.nodes.unique_rows import UniqueRows
from vgd_kernel.model.errors import FlowError

BEFORE = pd.DataFrame(
    {"shop": ["Harbor", "Station", "Airport"], "units": [3, 5, 7], "price": [1.5, 2.0, None]}
)
AFTER = pd.DataFrame(
    {"shop": ["Airport", "Market", "Station"], "units": [7, 1, 6], "price": [None, 4.0, 2.0]}
)


def column(values, dtype=None):
    return pd.DataFrame({"x": pd.Series(values, dtype=dtype)})


def test_rows_are_added_removed_or_changed_by_their_keys():
    comparison = vgd.compare(BEFORE, AFTER, keys=["shop"])

    assert comparison.added["shop"].tolist() == ["Market"]
    assert comparison.removed["shop"].tolist() == ["Harbor"]
    assert comparison.changed.to_dict("records") == [
        {"shop": "Station", "units_before": 5, "units_after": 6}
    ]
    assert comparison.changed_columns == ["units"]
    assert (comparison.changed_before.tolist(), comparison.changed_after.tolist()) == ([1], [2])
    assert not comparison.is_equal


def test_without_keys_each_copy_of_a_row_counts():
    comparison = vgd.compare(column([1, 1, 2, 3]), column([3, 1, 2, 2]))

    assert comparison.removed["x"].tolist() == [1]
    assert comparison.added["x"].tolist() == [2]
    assert comparison.changed.empty


def test_the_order_of_rows_and_columns_does_not_matter():
    comparison = vgd.compare(BEFORE, BEFORE.iloc[::-1, ::-1])

    comparison.assert_equal()
    assert comparison.summary == "no differences in 3 rows"


def test_equal_rows_of_a_repeated_or_empty_key_are_paired_first():
    before = pd.DataFrame({"key": ["a", "a", "a", None], "x": [1, 2, 3, 4]}, index=[0] * 4)
    after = pd.DataFrame({"key": [None, "a", "a"], "x": [5, 3, 9]}, index=[0] * 3)

    comparison = vgd.compare(before, after, "key")

    assert comparison.changed[["x_before", "x_after"]].to_numpy().tolist() == [[4, 5], [1, 9]]
    assert comparison.removed["x"].tolist() == [2]


DAY = datetime.date(2026, 3, 1)
NOON = pd.Timestamp("2026-03-01 12:00", tz="UTC")


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        (column([7, None], "Int64"), column([7.0, np.nan])),
        (column([0.0, None], "double[pyarrow]"), column([-0.0, np.nan])),
        (column([Decimal("1.50"), None]), column([1.5, None])),
        (column(["a", None], "category"), column(["a", None], "string")),
        (column(["a", None], object), column(["a", None], "string[pyarrow]")),
        (column([DAY, None]), column([DAY, None], "datetime64[s]")),
        (column([NOON]), column([NOON.tz_convert("Asia/Tokyo")])),
        (column([True, None], object), column([True, None], "boolean")),
        (column([[1, 2], {"a": 1}]), column([[1, 2], {"a": 1}])),
        (column([None, None], object), column([None, None], "float64")),
        (column([], "int64"), column([], "string")),
    ],
)
def test_equal_values_are_equal_however_they_are_stored(before, after):
    vgd.compare(before, after).assert_equal()
    vgd.compare(before, after, "x").assert_equal()
    vgd.compare(before, after, tolerance=0.1).assert_equal()


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        (column([2**60]), column([2**60 + 1])),
        (column([2**60 + 1]), column([float(2**60)])),
        (column([""]), column([None])),
        (column([0.0]), column([np.nan])),
        (column(["007"]), column([7])),
        (column(["soon"]), column([DAY])),
        (column([True]), column([1])),
        (column([[1, 2]]), column([[2, 1]])),
        (column([b"\xff"]), column([b"\xfe"])),
    ],
)
def test_different_values_are_a_change(before, after):
    comparison = vgd.compare(before.assign(id=1), after.assign(id=1), "id")

    assert comparison.changed_columns == ["x"]
    assert "→" in comparison.examples()[0]


def test_changed_columns_and_types_do_not_make_every_row_a_change():
    after = BEFORE.drop(columns="price").astype({"units": str}).assign(region="north")

    comparison = vgd.compare(BEFORE, after)

    assert not comparison.is_equal
    assert comparison.summary == (
        'new column "region"; column "price" is missing; column "units": number → text'
    )


@pytest.mark.parametrize("keys", [[], ["shop"]])
def test_numbers_within_the_tolerance_are_equal(keys):
    before = pd.DataFrame({"shop": "a", "price": [1.0, 2.0, 3.0, np.inf, None, 9.0]})
    after = pd.DataFrame({"shop": "a", "price": [None, 3.01, 0.5, np.inf, 1.01, 1.995, 9.0]})

    comparison = vgd.compare(before, after, keys, tolerance=0.01)

    assert comparison.summary == "1 row added"
    assert comparison.added["price"].tolist() == [0.5]


def test_the_tolerance_spares_keys_and_integers_and_does_not_add_up():
    assert not vgd.compare(column([1.0]), column([1.1]), "x", tolerance=1).is_equal
    assert not vgd.compare(column([1]), column([2]), tolerance=1).is_equal
    chain = vgd.compare(column([1.0, 1.1]), column([1.19, 1.28]), tolerance=0.1)
    assert (chain.removed["x"].tolist(), chain.added["x"].tolist()) == ([1.0], [1.28])


def test_steps_files_and_lists_of_rows_are_tables(tmp_path):
    BEFORE.to_csv(tmp_path / "before.csv", index=False)
    step = Flow().read_table(str(tmp_path / "before.csv")).filter_rows(vgd.col("units") > 3)

    assert vgd.compare(tmp_path / "before.csv", step).removed["shop"].tolist() == ["Harbor"]
    assert vgd.compare([], BEFORE, "shop").summary == "3 rows added"
    vgd.compare(BEFORE.set_index("shop"), str(tmp_path / "before.csv"), "shop").assert_equal()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"keys": ["city"]}, 'The table "before" has no column "city"'),
        ({"tolerance": -1}, "Invalid tolerance -1"),
        ({"after": 5}, 'The table "after" cannot be compared'),
        ({"after": "missing.csv"}, "missing.csv"),
    ],
)
def test_bad_arguments_are_refused(arguments, message):
    with pytest.raises(FlowError, match=message):
        vgd.compare(**{"before": BEFORE, "after": AFTER, **arguments})


def test_a_failing_assertion_shows_the_rows():
    comparison = vgd.compare(BEFORE, AFTER, "shop")

    with pytest.raises(AssertionError) as failure:
        comparison.assert_equal()
    assert str(failure.value).splitlines() == [
        'The tables differ: 1 row added, 1 removed, 1 changed in "units"',
        "~ shop: 'Station', units: 5 → 6",
        "+ shop: 'Market', units: 1, price: 4",
        "- shop: 'Harbor', units: 3, price: 1.5",
    ]
    with pytest.raises(AssertionError, match="shop: 'Station', units: 5 → 6"):
        assert comparison.is_equal
    with pytest.raises(TypeError, match="is_equal"):
        assert comparison


def test_a_notebook_shows_the_first_rows_escaped():
    html = vgd.compare([], column(["<b>"] * 25))._repr_html_()

    assert "Added: the first 10 of 25 rows" in html
    assert html.count("&lt;b&gt;") == 10


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(10))
def test_random_tables_differ_as_counters_of_their_rows_do(seed):
    rng = random.Random(seed)
    sides = [
        [(rng.choice("abc"), rng.choice([0.5, 1.5, None])) for _ in range(rng.randrange(1, 20))]
        for _ in range(2)
    ]
    before, after = (pd.DataFrame(rows, columns=["key", "x"]) for rows in sides)
    removed, added = Counter(sides[0]) - Counter(sides[1]), Counter(sides[1]) - Counter(sides[0])

    bags, keyed = vgd.compare(before, after), vgd.compare(before, after, "key")

    assert Counter(sides[0][at] for at in bags.removed_positions) == removed
    assert Counter(sides[1][at] for at in bags.added_positions) == added
    assert Counter(sides[1][at] for at in [*keyed.added_positions, *keyed.changed_after]) == added
    assert set(keyed.added["key"]).isdisjoint(keyed.removed["key"])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("step", "keys"),
    [
        (GroupRows(by="shop", keyFormulas=[{"expression": "year(day)"}]), ["shop", "day"]),
        (PivotTable(rows="shop", column="day", values="units"), ["shop"]),
        (PivotTable(action="unpivot", rows="shop, day"), ["shop", "day", "name"]),
        (Resample(column="day", by="shop"), ["shop", "day"]),
        (UniqueRows(columns="shop"), ["shop"]),
    ],
)
def test_the_keys_of_a_step_identify_the_rows_of_its_result(step, keys):
    days = pd.to_datetime(["2026-03-01", "2026-03-02", "2026-03-01"])
    result, _ = step.apply(pd.DataFrame({"shop": ["a", "a", "b"], "day": days, "units": 1}))

    assert step.result_keys() == keys
    assert not result.duplicated(keys).any()


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "labels",
    [
        pd.Index(["revenue", "refunds"]),
        pd.CategoricalIndex(["revenue", "refunds"]),
        pd.date_range("2026-03-01", periods=2),
        pd.period_range("2026-03", periods=2, freq="M"),
        pd.MultiIndex.from_tuples([("a", 0), ("b", 0)]),
    ],
)
def test_unnamed_row_labels_are_compared(labels):
    totals = pd.DataFrame({"total": [500, 20]}, index=labels)
    vgd.compare(totals, totals.iloc[::-1]).assert_equal()
    assert vgd.compare(totals, totals.assign(total=[20, 500])).summary == "2 rows added, 2 removed"


def test_row_labels_can_be_the_key_and_do_not_hide_a_column():
    totals = pd.DataFrame({"index": [500, 20]}, index=["revenue", "refunds"])
    changes = vgd.compare(totals, totals.assign(index=[500, 21]), keys="index_")
    assert changes.summary == '1 row changed in "index"'


def test_row_numbers_and_the_labels_of_only_one_table_are_ignored():
    vgd.compare(BEFORE.set_axis([7, 8, 9]), BEFORE).assert_equal()
    vgd.compare(BEFORE.set_axis(["a", "b", "c"]), BEFORE).assert_equal()


@pytest.mark.parametrize("keys", [(), "shop"])
def test_tables_that_agree_row_by_row_are_equal_however_close_their_numbers_are(keys):
    exact = pd.DataFrame(np.random.default_rng(1).random((1000, 2))).assign(shop="Harbor")
    rounded = exact.round(2)
    vgd.compare(exact, rounded, keys, tolerance=0.01).assert_equal()
    rounded.loc[5, 0] = 2.0
    changes = vgd.compare(exact, rounded, keys, tolerance=0.01)
    assert len(changes.added) + len(changes.changed) == 1


def test_rows_in_another_order_are_not_paired_by_position():
    before, after = column([1.01, 1.00, 1.02]), column([1.02, 1.01, 1.00])
    vgd.compare(before, after, tolerance=0.01).assert_equal()
