"""`source_rows` through each kind of step, and where it stops."""

import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from openpyxl import Workbook

from vgd_kernel import Flow, col, rule
from vgd_kernel.features.tables.lineage.run_lineage import RunLineage
from vgd_kernel.features.tables.settings import DEFAULT_LAZY_ROWS
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.inspection import retention
from vgd_kernel.toolkit.values.deferred import is_deferred

SALES = """\
shop,day,units,tags
b,2026-01-01,5,x;y
Ä,2026-01-01,1,x
,2026-01-02,2,z
b,2026-01-04,7,y
c,2026-01-04,3,
"""


@pytest.fixture
def sales(in_empty_folder):
    Path("sales.csv").write_text(SALES, encoding="utf-8")
    Path("shops.csv").write_text("shop,region\nc,north\nb,south\nd,west\n")
    return Flow("sales").read_table("sales.csv")


def numbers(step, position, source="sales.csv"):
    return list(step.source_rows(position)[source].index.get_level_values("row"))


def all_numbers(step, source="sales.csv"):
    return [numbers(step, position, source) for position in range(len(step.output()))]


def test_a_total_leads_to_its_rows_in_each_file(sales, is_streamed):
    placed = sales.filter_rows(col("units") > 1).join_tables(sales.flow.read_table("shops.csv"))
    totals = placed.group_rows("region", units=col("units").sum())

    sources = totals.source_rows(1)

    assert totals.output()["region"][1] == "south"
    assert list(sources) == ["sales.csv", "shops.csv"]
    assert sources["sales.csv"]["units"].to_dict() == {("sales.csv", 2): 5, ("sales.csv", 5): 7}
    assert sources["shops.csv"]["region"].to_dict() == {("shops.csv", 3): "south"}
    assert sources.notes == []
    lineage = engine_loop().call(RunLineage, sales.flow.inspection.shown, totals.id)
    counts = lineage.trace(1).counts
    assert (counts[totals.id], counts[placed.id], counts[sales.id]) == (1, 2, 2)


def test_every_built_in_step_declares_its_row_relation():
    steps = [each for each in installed().classes.values() if issubclass(each, TableStep)]
    assert len(steps) >= 14
    assert [each for each in steps if "row_relation" not in vars(each)] == []


CASES = {
    "sort": (lambda x: x.sort_rows("units", limit=3), [[3], [4], [6]]),
    "last rows": (lambda x: x.unique_rows(action="last", count=2), [[5], [6]]),
    "all columns unique": (lambda x: x.select_columns("day").unique_rows(), [[2], [4], [5]]),
    "blank rows": (
        lambda x: x.select_columns("tags").clean_table(rule.drop_empty_rows()),
        [[2], [3], [4], [5]],
    ),
    "top rows": (
        lambda x: x.window(function="top", column="units", size=1, by="day"),
        [[2], [4], [5]],
    ),
    "split": (
        lambda x: x.dates_and_text(column="tags", action="rows", separator=";"),
        [[2], [2], [3], [4], [5], [6]],
    ),
    "text keys": (lambda x: x.group_rows("shop"), [[3], [2, 5], [6], [4]]),
    "calculated key": (
        lambda x: x.group_rows((col("units") > 2).alias("units"), n=col("units").sum()),
        [[3, 4], [2, 5, 6]],
    ),
    "no keys": (lambda x: x.group_rows(n=col("units").sum()), [[2, 3, 4, 5, 6]]),
    "no rows": (lambda x: x.filter_rows(col("units") > 9).group_rows(n=col("units").sum()), [[]]),
    "pivot": (
        lambda x: x.pivot_table(rows="shop", column="day", values="units"),
        [[3], [2, 5], [6], [4]],
    ),
    "unpivot": (
        lambda x: x.unique_rows(action="first", count=2).unpivot(["shop", "tags"], index="day"),
        [[2], [3], [2], [3]],
    ),
    "resample": (
        lambda x: x.resample(column="day", period="day", n=col("units").sum(), fill="zero"),
        [[2, 3], [4], [], [5, 6]],
    ),
    "written": (lambda x: x.write_table("copy.csv").sort_rows("units", limit=1), [[3]]),
    "junction": (lambda x: x.junction().sort_rows("units", limit=1), [[3]]),
    "bad rows": (
        lambda x: x.check_table(rule.in_range("units", max=4), action="route")[1],
        [[2], [5]],
    ),
}


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("case", CASES)
def test_a_trace_follows_a_step(sales, case, is_streamed):
    add_steps, expected = CASES[case]
    assert all_numbers(add_steps(sales)) == expected


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("how", "expected"),
    [
        ("right", [([6], [2]), ([2], [3]), ([5], [3]), ([], [4])]),
        ("semi", [([2], [3]), ([5], [3]), ([6], [2])]),
        ("anti", [([3], []), ([4], [])]),
    ],
)
def test_a_joined_row_leads_to_its_pair(sales, how, expected, is_streamed):
    join = sales.join_tables(sales.flow.read_table("shops.csv"), how=how)
    assert list(zip(all_numbers(join), all_numbers(join, "shops.csv"), strict=True)) == expected


@pytest.mark.exhaustive
def test_two_branches_of_one_source_give_one_table(sales):
    totals = sales.group_rows("shop", total=col("units").sum())
    sources = sales.join_tables(totals, on="shop").source_rows(0)
    assert list(sources) == ["sales.csv"]
    assert list(sources["sales.csv"]["units"]) == [5, 7]


@pytest.mark.exhaustive
def test_appended_tables_keep_their_order(sales):
    shops = sales.flow.read_table("shops.csv").select_columns("shop")
    branches = [shops, sales.select_columns("shop")]
    both = sales.flow.gather(*branches).append_tables(order=[each.id for each in branches])
    assert list(both.output()["shop"][:4]) == ["c", "b", "d", "b"]
    assert (numbers(both, 3), numbers(both, 3, "shops.csv")) == ([2], [])


@pytest.mark.exhaustive
def test_rows_have_their_sheet_and_number_below_a_title(in_empty_folder):
    book = Workbook()
    book.active.title = "2025"
    for sheet, title in ((book.active, [["Sales"], []]), (book.create_sheet("2026"), [])):
        for row in [*title, ["shop", "units"], ["a", 1], ["b", 2], ["c", 3]]:
            sheet.append(row)
    book.save("sales.xlsx")
    totals = Flow().read_table("sales.xlsx", sheet="*").group_rows("shop")

    rows = totals.source_rows(1)["sales.xlsx"]

    assert list(rows.index) == [("sales.xlsx", "2025", 5), ("sales.xlsx", "2026", 3)]
    assert list(rows.reset_index().columns[:3]) == ["file", "source sheet", "row"]


def test_rows_of_several_files_name_theirs(in_empty_folder, is_streamed):
    Path("a.csv").write_text("shop,units\na,1\nb,2\n")
    Path("b.csv").write_text("shop,units\nb,3\n")
    totals = Flow().read_table("*.csv").group_rows("shop")
    assert list(totals.source_rows(-1)["*.csv"].index) == [("a.csv", 3), ("b.csv", 2)]


@pytest.mark.parametrize("row_count", [3, pytest.param(150_000, marks=pytest.mark.exhaustive)])
def test_a_cell_with_line_breaks_is_one_row_as_in_a_spreadsheet(in_empty_folder, row_count):
    rows = "plain text,2\n" * row_count
    Path("notes.csv").write_text(f'note,n\n"two\nlines",1\n,\n{rows}')
    assert numbers(Flow().read_table("notes.csv"), [0, 1], "notes.csv") == [2, 4]


@pytest.mark.exhaustive
def test_a_trace_stops_at_code_and_does_not_run_it_again(sales):
    def reverse(table):
        with open("calls.txt", "a") as calls:  # noqa: PTH123 - the function takes no imports along
            calls.write("called\n")
        return table[::-1]

    totals = sales.pipe(reverse, name="reverse").group_rows("shop")

    sources = totals.source_rows(1)

    assert sources["reverse"]["units"].to_dict() == {2: 7, 5: 5}
    assert sources.notes == [
        'The trace stops at "reverse", because it does not say which input rows it has used.'
    ]
    assert sources.notes[0] in repr(sources)
    assert Path("calls.txt").read_text() == "called\n"


SUBFLOW = [
    {"id": "tab", "type": "tab"},
    {"id": "large", "type": "subflow", "name": "large", "in": [{"wires": [{"id": "filter"}]}],
     "out": [{"wires": [{"id": "filter", "port": 0}]}]},
    {"id": "filter", "type": "filter rows", "z": "large", "mode": "expression",
     "expression": "units > 2", "wires": [[]]},
    {"id": "read", "type": "read table", "z": "tab", "path": "sales.csv", "wires": [["inner"]]},
    {"id": "inner", "type": "subflow:large", "z": "tab", "wires": [["last"]]},
    {"id": "last", "type": "group rows", "z": "tab", "by": ["shop"], "wires": [[]]},
]  # fmt: skip


@pytest.mark.exhaustive
@pytest.mark.parametrize("first", ["run", "subflow's output", "nothing"])
def test_a_trace_passes_through_a_subflow(sales, first):
    flow = Flow.from_json(json.dumps(SUBFLOW))
    if first == "run":
        flow.run(wait=True)
    elif first == "subflow's output":
        flow["inner"].output()
    assert all_numbers(flow["last"]) == [[2, 5], [6]]
    assert all_numbers(flow["inner"]) == [[2], [5], [6]]


@pytest.mark.exhaustive
def test_pinned_data_is_a_source(sales):
    large = sales.filter_rows(col("units") > 2, name="large")
    totals = large.group_rows("shop")
    sales.flow.pin(large, pd.DataFrame({"shop": ["x", "y", "x"]}))
    assert numbers(totals, 0, "large") == [1, 3]


@pytest.mark.exhaustive
def test_a_trace_of_a_stream_follows_its_last_table():
    flow = Flow()
    large = flow.add("filter rows", mode="expression", expression="n > 1")
    total = large.group_rows(n=col("n").sum())
    with flow.run(pins=True) as run:
        run.send(large, [{"n": 1}, {"n": 2}])
        run.send(large, [{"n": 0}, {"n": 5}, {"n": 6}])
        assert total.source_rows(0)["message"]["n"].to_dict() == {2: 5, 3: 6}


def test_a_formula_over_other_rows_is_followed_by_its_own_row(sales):
    shares = sales.add_column(share=col("units") / col("units").sum().over("shop"), name="share")
    assert numbers(shares, 0) == [2]
    assert shares.source_rows(0).notes == [
        '"share" also reads other rows. The trace follows only the row itself.'
    ]


def test_a_trace_follows_a_changed_file(sales):
    largest = sales.sort_rows(col("units").desc(), limit=1)
    sales.flow.run(wait=True)
    Path("sales.csv").write_text("shop,day,units,tags\nPier,2024-01-01,99,a\n")

    sources = largest.source_rows(0)

    assert sources["sales.csv"]["units"].to_dict() == {("sales.csv", 2): 99}
    assert not sources.notes


@pytest.mark.exhaustive
def test_a_trace_follows_an_edit(sales):
    large = sales.filter_rows(col("units") > 6)
    totals = large.group_rows(n=col("units").sum())
    sales.flow.run(wait=True)
    large.configure(col("units") > 4)
    assert numbers(totals, 0) == [2, 5]


@pytest.mark.exhaustive
def test_a_trace_passes_a_step_that_another_branch_has_run_again(sales, is_streamed):
    large = sales.filter_rows(col("units") > 4)
    first, second = large.group_rows("shop"), large.group_rows("day")
    first.output()
    second.output()
    assert numbers(first, 0) == [2, 5]


def test_a_trace_stops_at_a_step_that_now_has_another_result(sales):
    large = sales.filter_rows(col("units") > 4, name="large")
    totals = large.group_rows("shop")
    totals.output()
    large.configure(col("units") > 0)
    large.output()

    trace = engine_loop().call(RunLineage, sales.flow.inspection.shown, totals.id).trace(0)

    assert list(trace.sources[0].rows["units"]) == [5, 7]
    assert "it has run again since" in trace.notes[0]


@pytest.mark.exhaustive
def test_tables_that_were_too_large_to_retain_are_computed_again(in_empty_folder, monkeypatch):
    monkeypatch.setattr(retention, "BACKGROUND_BYTES", 100_000)
    pd.DataFrame({"n": range(20_000)}).to_csv("sales.csv", index=False)
    flow = Flow()
    large = flow.read_table("sales.csv").filter_rows(col("n") >= 2)
    last = large.sort_rows(col("n").desc(), limit=1)
    flow.run(wait=True)
    with pytest.raises(FlowError, match="To limit memory"):
        large.output()

    assert numbers(last, 0) == [20_001]
    assert list(large.dropped_rows()["n"]) == [0, 1]
    Path("sales.csv").write_text("n\n1\n7\n")
    assert numbers(last, 0) == [3]


@pytest.mark.integration
def test_a_streamed_chain_is_traced_in_the_order_of_its_result(in_empty_folder):
    rng, ids = np.random.default_rng(0), np.arange(DEFAULT_LAZY_ROWS + 1)
    columns = {name: rng.integers(0, 50, len(ids)) for name in ("shop", "units")}
    pd.DataFrame({"id": ids, **columns}).to_parquet("sales.parquet")
    pd.DataFrame({"shop": [*range(40), 0], "number": range(41)}).to_csv("shops.csv", index=False)
    flow = Flow()
    large = flow.read_table("sales.parquet").filter_rows(col("units") > 10)
    placed = large.join_tables(flow.read_table("shops.csv"), how="inner", many=True)
    result = placed.sort_rows("units").unique_rows(columns=["number", "units"])
    rows = result.output()
    placed_data = engine_loop().call(flow.inspection.shown.node_data, placed.id)
    assert is_deferred(placed_data.outputs[0].last.msg["payload"])

    sources = result.source_rows([7, -1])

    assert set(sources["sales.parquet"]["id"]) == set(rows["id"].iloc[[7, -1]])
    assert set(sources["shops.csv"]["number"]) == set(rows["number"].iloc[[7, -1]])


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("position", "error"),
    [(5, "no row at position 5. The table has 5 rows"), ("a", "expected an integer")],
)
def test_a_wrong_position_is_refused(sales, position, error):
    with pytest.raises(FlowError, match=error):
        sales.source_rows(position)
