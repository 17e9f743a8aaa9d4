"""Steps give the same types, order and warnings in memory and as a query."""

import datetime
import json
import math
from decimal import Decimal
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet
from table_outcomes import outcome, save, source

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.options import TableError

pytestmark = [
    pytest.mark.integration,
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.exhaustive,
]


@pytest.mark.parametrize("cell", [pa.MonthDayNano([1, 0, 0]), {}])
def test_a_type_that_parquet_lacks_is_refused_with_its_column(cell):
    with pytest.raises(TableError, match='no type for column "odd"'):
        save(pa.table({"n": [1], "odd": [cell]}).to_pandas(), "o.parquet")


@pytest.mark.long
@pytest.mark.parametrize(
    ("formula", "cell"),
    [("number(s)", "1.5"), ("number(trim(s))", "1.5"), ("s * 2", "1.5"), ("duration(s)", "7:30")],
)
def test_parsed_text_has_one_type_with_and_without_values(formula, cell, is_streamed):
    types = set()
    for cells in ([cell], [None], []):
        parquet.write_table(pa.table({"s": pa.array(cells, pa.string())}), "in.parquet")
        types.add(outcome(Flow().read_table("in.parquet").add_column("r", formula))[0]["r"].type)
    assert len(types) == 1


def test_is_not_true_names_its_equivalent():
    with pytest.raises(Exception, match="ok != true"):
        outcome(source(ok=[True]).filter_rows("ok is not true"))
    result, _ = outcome(source(ok=[True, False, None]).filter_rows("ok != true"))
    assert result["ok"].to_pylist() == [False, None]


@pytest.mark.parametrize("cell", ["01/31/2024", "2024-01-31T10:00:00", "1.234,56", "12"])
def test_a_column_that_is_read_as_text_keeps_its_notation(is_streamed, cell):
    Path("a.csv").write_text("k;v\n" + f"a;{cell}\n" * 30_000)
    text = Flow().read_table("a.csv", types={"v": "text"}).add_column("x", "left(v, 2)")
    assert outcome(text)[0]["x"].unique().to_pylist() == [cell[:2]]


@pytest.mark.parametrize(
    ("how", "growth"),
    [
        ("inner", "2 matched rows in the first table would become 3"),
        ("right", "2 matched rows in the first table would become 3"),
        ("left", "5 rows in the first table would become 6"),
    ],
)
def test_rows_that_a_join_drops_do_not_hide_its_growth(is_streamed, how, growth):
    table = source(k=[1, 2, 3, 4, 5], other=[1, 1, 2, 9, 9])
    second = table.filter_rows("k < 4").select_columns(renames={"k": "n", "other": "k"})
    assert growth in outcome(table.join_tables(second, on="k", how=how))[1]


def test_checks_in_their_own_pass_give_the_same_result(is_streamed, monkeypatch):
    def joined():
        table = source(k=[1, 1, 2, None], n=[1, 2, 3, 4])
        return outcome(table.join_tables(table.filter_rows("n < 3"), on="k"))

    expected = joined()
    assert "multiplies rows" in expected[1]
    monkeypatch.setattr("vgd_kernel.features.tables.plan.lowering.results._SHARED_PASS_ROWS", 0)
    assert joined() == expected


@pytest.mark.long
@pytest.mark.parametrize(
    ("formula", "expected"),
    [
        ("starts_with(t, p)", [True, False, False, False]),
        ("ends_with(t, p)", [False, True, False, False]),
        ("not contains(t, p)", [False, False, True, True]),
        ("left(t, length(p))", ["Ab", "x", None, None]),
        ("right(t, n)", ["", "xy.", None, None]),
        ("substring(t, n + 2, 1)", ["b", "", None, None]),
        ("replace(t, p, '-')", ["Abc", "xy-", None, None]),
        ("hour(at) * 60 + minute(at)", [479, 1230, None, 0]),
        ("round(1 - 1 / x, 1)", [1.0, 0.7, None, -math.inf]),
    ],
)
def test_functions_take_columns(is_streamed, formula, expected):
    table = source(
        t=["Abc", "xy.", None, "z"],
        p=["aB", ".", "a", None],
        n=[0, 5, 1, None],
        x=[math.inf, 3, None, 0],
        at=["07:59:59", "8:30 PM", None, "00:00"],
    )
    assert outcome(table.add_column("r", formula))[0]["r"].to_pylist() == expected


def test_an_as_of_join_reports_repeated_keys():
    rates = pd.DataFrame({"k": [1, 1], "rate": [3, 4]})
    flow = Flow()
    left, right = map(flow.notebook_variable, (pd.DataFrame({"k": [2]}), rates))
    assert "only one of them" in outcome(left.join_tables(right, how="asof", on=["k"]))[1]


def test_an_empty_column_can_be_exported():
    Path("in.csv").write_text("order,closed\n1,\n2,\n")
    assert "pd.read_csv" in Flow().read_table("in.csv").debug().flow.to_python("pandas")


@pytest.mark.long
@pytest.mark.parametrize(
    "keys",
    [
        ["9:30 AM", "10:00 AM", "1:00 PM"],
        ["9", "10", "100"],
        ["9/30/2023", "10/1/2023", "1/2/2024"],
    ],
)
def test_groups_and_headings_are_ordered_like_sorted_rows(is_streamed, keys):
    for steps in (lambda x: x, lambda x: x.add_column("r", "running_sum(count)")):
        result, log = outcome(steps(source(k=keys[::-1]).group_rows("k")))
        assert (result["k"].to_pylist(), log) == (keys, "")
    assert outcome(source(k=keys[::-1]).pivot_table(column="k"))[0].column_names == keys


@pytest.mark.parametrize(
    ("large", "small", "how", "expected"),
    [
        (datetime.time(9), "9:00", "inner", [datetime.time(9)]),
        (Decimal("1.10"), 25, "append", [Decimal("1.10"), 25]),
        (Decimal("1.10"), 2.5, "append", [1.1, 2.5]),
        (1.5, 25, "append", [1.5, 25]),
        (datetime.date(2024, 1, 1), "2024-01-01", "append", [pd.Timestamp("2024-01-01")] * 2),
    ],
)
def test_a_small_table_of_another_type_is_streamed_along(is_streamed, large, small, how, expected):
    Path("small.json").write_text(json.dumps([{"x": small}]))
    table = source(x=[large])
    result, log = outcome(table.join_tables(table.flow.read_table("small.json"), how=how))
    assert result["x"].to_pylist() == expected
    assert "runs in memory" not in log
    assert ("become floats" in log) == (small == 2.5)


@pytest.mark.parametrize("order", [1, -1])
def test_keys_as_text_and_as_integers_are_streamed(is_streamed, order):
    first, second = (["978", "007", "97X"], [978, 7, 5])[::order]
    parquet.write_table(pa.table({"k": second, "n": [1, 2, 3]}), "other.parquet")
    table = source(k=first)
    result, log = outcome(table.join_tables(table.flow.read_table("other.parquet"), on="k"))
    assert result.to_pydict() == {"k": first, "n": [1, None, None]}
    assert '"007"' in log
    assert "runs in memory" not in log


@pytest.mark.parametrize("action", ["mean", "median", "interpolate"])
@pytest.mark.parametrize("options", [{}, {"columns": "id, n, p"}, {"columns": "n, p", "by": "k"}])
def test_filling_leaves_complete_integers_as_they_are(is_streamed, action, options):
    rows = source(k=[*"aaab"], id=[1001, 1002, 1004, 1008], n=[2, 3, 5, None], p=[1, None, 2, 3])
    node = rows.filter_rows("k = 'a'").clean_table([{"action": action, **options}])
    table, _ = outcome(node)
    assert [str(table[name].type) for name in ("id", "n", "p")] == ["int64", "int64", "double"]
    assert table.select(["n", "p"]).to_pydict() == {"n": [2, 3, 5], "p": [1, 1.5, 2]}
