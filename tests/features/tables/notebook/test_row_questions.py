"""The data panel's dropped, unmatched, changed and traced rows, as a canvas asks for them."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook import previous_results
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.toolkit.values.row_numbers import row_number

ORDERS = "shop,units\nHarbor,3\nMarket,0\n\nHabor,5\nMarket,2\nHarbor,4\n"
SHOPS = "shop,region\nHarbor,North\nMarket,South\nMarket,South\nStation,West\n"


class Panel:
    def __init__(self, flow):
        self.flow = flow
        self.backend = CanvasBackend(flow, lambda frame: None)
        flow.serve(self.backend)

    def run(self):
        self.backend.command({"command": "run"})
        assert self.flow.live.wait(120)

    def ask(self, question, /, **args):
        answer = self.backend.questions.answer(question, args)
        return engine_loop().wait(answer, timeout_s=None)

    def ref(self, node, side="outputs"):
        return self.ask("data.node", node=node)[side][0]["messages"][-1]["ref"]

    def view(self, node, kind, **args):
        """Return a view with its first rows, and their numbers as the grid shows them."""
        view = self.ask("data.view", node=node, kind=kind, **args)
        if not view["ref"]:
            return view
        table = self.ask("data.table", node=node, ref=view["ref"])
        rows = self.ask("data.rows", node=node, ref=view["ref"], column_count=len(table["columns"]))
        numbers = [row_number(int(label), table.get("jumps", ())) for label in rows["labels"]]
        return view | rows | {"numbers": numbers}

    def source(self, trace, node):
        return self.view(node, "traced", trace=trace["id"])


@pytest.fixture
def panel(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("orders.csv").write_text(ORDERS)
    Path("shops.csv").write_text(SHOPS)
    flow = Flow("sales")
    (
        flow.read_table("orders.csv", id="orders")
        .filter_rows(col("units") > 0, id="filter")
        .add_column(value=col("units") * 2, id="add")
        .join_tables(flow.read_table("shops.csv", id="shops"), on="shop", id="join")
        .group_rows("region", total=col("value").sum(), id="group")
        .sort_rows("total", id="sort")
    )
    panel = Panel(flow)
    panel.run()
    yield panel
    flow.stop()


def counts_along(trace):
    return {step["node"]: step["count"] for step in trace["steps"]}


def test_dropped_and_unmatched_rows_are_counted_and_have_their_lines(panel):
    assert panel.ask("data.counts", node="add") == {}
    assert panel.ask("data.counts", node="filter") == {"dropped": 1}
    assert panel.ask("data.counts", node="join") == {"unmatched-left": 1, "unmatched-right": 1}
    dropped = panel.view("filter", "dropped")
    assert (dropped["numbers"], dropped["cells"]) == ([3], [["0", "Market"]])
    left = panel.view("join", "unmatched-left")
    assert (left["numbers"], left["cells"]) == ([5], [["Habor", "5", "10"]])
    right = panel.view("join", "unmatched-right")
    assert right["summary"] == '1 row from "shops.csv" has no match.'
    assert (right["numbers"], right["cells"]) == ([5], [["Station", "West"]])
    with pytest.raises(FlowError, match="no dropped rows"):
        panel.view("add", "dropped")


def test_a_row_is_traced_from_its_place_in_a_sorted_or_searched_grid(panel):
    ref = panel.ref("sort")
    north = panel.ask("data.trace", node="sort", ref=ref, row=0, sort=1, descending=True)
    assert north["title"] == "North · 14"
    orders = panel.source(north, "orders")
    assert (orders["summary"], orders["numbers"]) == ("2 rows of orders.csv", [2, 7])

    south = panel.ask("data.trace", node="sort", ref=ref, row=0, search="sou")
    expected = {"orders": 1, "shops": 2, "filter": 1, "add": 1, "join": 2, "group": 1, "sort": 1}
    assert counts_along(south) == expected
    assert [step["node"] for step in south["steps"] if step["grown_from"]] == ["join"]
    assert panel.source(south, "shops")["numbers"] == [3, 4]
    assert panel.source(south, "join")["cells"] == [["Market", "2", "4", "South"]] * 2
    with pytest.raises(FlowError, match="no row 1"):
        panel.ask("data.trace", node="sort", ref=ref, row=1, search="sou")


def test_repeated_rows_lead_to_the_duplicate_keys_in_the_lookup_file(panel):
    rows = [["East", "Pier"], ["South", "Market"], ["North", "Harbor"], ["East", "Pier"]]
    shops = pd.DataFrame([*rows, ["West", "Market"]], columns=["region", "name"])
    shops.to_excel("shops.xlsx", index=False, startrow=2)
    lookup = panel.flow.read_table("shops.xlsx")
    joined = panel.flow.read_table("orders.csv").join_tables(
        lookup, on={"shop": "name"}, how="outer", id="outer"
    )
    joined.group_rows(total=col("units").sum(), id="total")
    panel.run()
    trace = panel.ask("data.trace", node="total", ref=panel.ref("total"), row=0)
    assert [step["repeated"] for step in trace["steps"] if "repeated" in step] == [2]
    duplicates = panel.view("outer", "repeated", trace=trace["id"])
    assert duplicates["summary"] == '2 rows from "shops.xlsx" have a duplicate key.'
    assert duplicates["cells"] == [["Market", "South"], ["Market", "West"]]
    assert duplicates["numbers"] == [5, 8]
    assert panel.view("outer", "unmatched-right")["cells"] == [["Pier", "East"]] * 2
    with pytest.raises(FlowError, match="not repeated"):
        panel.view("total", "repeated", trace=trace["id"])


@pytest.mark.exhaustive
def test_an_input_row_and_an_unmatched_row_are_traced_too(panel):
    trace = panel.ask("data.trace", node="add", ref=panel.ref("add", "inputs"), row=2)
    assert panel.source(trace, "orders")["numbers"] == [6]
    unmatched = panel.view("join", "unmatched-left")
    trace = panel.ask("data.trace", node="join", ref=unmatched["ref"], row=0)
    assert counts_along(trace) == {"orders": 1, "filter": 1, "add": 1}
    assert panel.source(trace, "orders")["numbers"] == [5]


@pytest.mark.exhaustive
def test_a_trace_notes_a_changed_file_and_ends_with_the_next_run(panel):
    Path("shops.csv").write_text(SHOPS + "Pier,East\n")
    trace = panel.ask("data.trace", node="sort", ref=panel.ref("sort"), row=0)
    assert "shops.csv has changed" in trace["notes"][0]
    panel.run()
    with pytest.raises(FlowError, match="out of date"):
        panel.source(trace, "orders")


@pytest.mark.exhaustive
def test_source_rows_name_their_sheet_and_each_of_several_files(panel):
    pd.DataFrame({"n": [1, 2]}).to_excel("book.xlsx", sheet_name="May", index=False)
    Path("part-1.csv").write_text("n\n1\n")
    Path("part-2.csv").write_text("n\n2\n")
    for id, path in (("book", "book.xlsx"), ("parts", "part-*.csv")):
        panel.flow.read_table(path, id=id).group_rows(total=col("n").sum(), id=f"{id}-sum")
    panel.run()
    sources = {}
    for id in ("book", "parts"):
        trace = panel.ask("data.trace", node=f"{id}-sum", ref=panel.ref(f"{id}-sum"), row=0)
        sources[id] = panel.source(trace, id)
    assert sources["book"]["summary"] == "2 rows of book.xlsx, sheet May"
    assert sources["book"]["numbers"] == [2, 3]
    assert [Path(row[0]).name for row in sources["parts"]["cells"]] == ["part-1.csv", "part-2.csv"]
    assert sources["parts"]["numbers"] == [2, 2]


@pytest.mark.exhaustive
def test_changes_are_matched_by_the_keys_of_a_group_or_by_row_numbers(panel):
    assert "no previous result" in panel.view("add", "changes")["summary"]
    panel.flow["add"].set(expression="units * units")
    assert "not run since the edit" in panel.view("add", "changes")["summary"]
    panel.run()
    changes = panel.view("add", "changes")
    assert changes["numbers"] == [2, 5, 7]
    assert changes["cells"][0] == ["changed", "Harbor", "3", "9"]
    assert changes["before"][0] == [None, None, None, "6"]
    totals = panel.view("sort", "changes")
    assert "matched by region" in totals["summary"]
    assert ["changed", "North", "25"] in totals["cells"]
    assert "no previous result" in panel.view("filter", "changes")["summary"]

    panel.run()  # a run without an edit keeps the comparison
    assert panel.view("add", "changes")["cells"] == changes["cells"]


@pytest.mark.exhaustive
def test_added_rows_can_be_traced_but_removed_ones_cannot(panel):
    panel.flow["filter"].set(expression="units < 5")
    panel.run()
    changes = panel.view("filter", "changes")
    assert changes["cells"] == [["added", "Market", "0"], ["removed", "Habor", "5"]]
    assert (changes["changes"], changes["numbers"]) == (["added", "removed"], [3, 5])
    trace = panel.ask("data.trace", node="filter", ref=changes["ref"], row=0)
    assert panel.source(trace, "orders")["numbers"] == [3]
    with pytest.raises(FlowError, match="current result"):
        panel.ask("data.trace", node="filter", ref=changes["ref"], row=1)
    assert "Without keys" in panel.view("join", "changes")["summary"]


@pytest.mark.exhaustive
def test_previous_results_stay_within_their_memory_limit(panel, monkeypatch):
    monkeypatch.setattr(previous_results, "MAX_BYTES", 100)
    panel.flow["filter"].set(expression="units < 5")
    panel.run()
    assert "too large" in panel.view("filter", "changes")["summary"]


@pytest.fixture
def messy(tmp_path, monkeypatch):
    """A file whose price is bad in every tenth row, and whose weight is bad in row 4."""
    monkeypatch.chdir(tmp_path)
    rows = [f"{n},{'abc' if n % 10 == 0 else n},{'?!' if n == 3 else n}" for n in range(1, 101)]
    Path("messy.csv").write_text("\n".join(["id,price,weight", *rows]))
    flow = Flow("messy")
    numbers = {"price": "number", "weight": "number"}
    flow.read_table("messy.csv", types=numbers, on_misfit="warn", id="read")
    read = flow.read_table("messy.csv")
    late = read.filter_rows(col("id") > 50, id="late")
    late.clean_table({"action": "number", "columns": ["price"]}, id="add")
    flow.gather(late, late.select_columns("id")).append_tables(id="append")
    flow.read_table(
        "messy.csv", types={"price": "number", "weight": "text"}, on_misfit="warn", id="typed"
    )
    panel = Panel(flow)
    panel.run()
    yield panel
    flow.stop()


def last_warning(panel, node):
    return panel.ask("data.node", node=node)["outputs"][0]["messages"][-1]["warnings"][-1]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("node", "lines"),
    [
        ("read", [4, *range(11, 102, 10)]),
        ("typed", list(range(11, 102, 10))),
        ("add", list(range(61, 102, 10))),
    ],
)
def test_a_warning_about_cells_leads_to_all_their_rows(messy, node, lines):
    warning = last_warning(messy, node)
    assert messy.ask("data.warned", node=node, warnings=[warning]) == [len(lines)]
    assert messy.view(node, "warned", warning=warning)["numbers"] == lines


@pytest.mark.exhaustive
def test_the_rows_of_a_steps_warning_have_the_bad_cells_first(messy):
    view = messy.view("add", "warned", warning=last_warning(messy, "add"))
    assert view["cells"][0] == ["abc", "60", "60"]


@pytest.mark.exhaustive
def test_another_warning_has_no_rows(messy):
    assert messy.ask("data.warned", node="append", warnings=[last_warning(messy, "append")]) == [0]


@pytest.mark.exhaustive
def test_a_readers_warning_has_no_rows_once_its_file_has_changed(messy):
    Path("messy.csv").write_text("id\n1\n")
    assert messy.ask("data.warned", node="read", warnings=[last_warning(messy, "read")]) == [0]


@pytest.fixture
def refused(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("prices.csv").write_text("item,price\ntea,3\n\nrum,ask\ngin,5\nale,open\n")
    flow = Flow("prices")
    flow.read_table("prices.csv", types={"price": "number"}, on_misfit="fail", id="read")
    yield Panel(flow)
    flow.stop()


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("has_run", [True, False])
def test_a_refusal_has_its_remedies_and_its_rows(refused, has_run):
    if has_run:
        refused.run()
    else:
        refused.ask("data.compute", node="read")
    refusal = refused.ask("data.refusal", node="read")
    assert (refusal["rows"], refusal["column"]) == (2, "price")
    assert refusal["remedies"][-1]["fields"] == {"onMisfit": "warn"}
    view = refused.view("read", "refused")
    assert (view["numbers"], view["cells"]) == ([4, 6], [["ask", "rum"], ["open", "ale"]])


def test_a_preview_has_the_remedies_and_rows_too(refused):
    entries = list(refused.flow.by_id().values())
    entry = refused.flow.by_id()["read"]
    problem = refused.ask("table.preview", flow=entries, entry=entry)["problem"]
    assert problem["refusal"]["remedies"][-1]["code"] == 'on_misfit="warn"'
    address = {"node": "read", "ref": problem["ref"]}
    assert refused.ask("table.data", question="data.table", args=address)["rows"] == 2


def test_a_node_without_an_error_has_no_remedies(refused):
    assert refused.ask("data.refusal", node="read")["remedies"] == []
    assert refused.view("read", "refused")["ref"] == ""


@pytest.mark.exhaustive
def test_the_grid_separates_the_thousands_of_amounts_but_not_of_keys(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("sales.csv").write_text("zip,year,units,price\n10115,2025,12000,1200.5\n")
    flow = Flow()
    flow.read_table("sales.csv", id="read").group_rows("zip", n=col("units").sum(), id="sum")
    panel = Panel(flow)
    panel.run()
    for node, names in (("read", ["price"]), ("sum", ["n"])):
        columns = panel.ask("data.table", node=node, ref=panel.ref(node))["columns"]
        assert [each["name"] for each in columns if each.get("has_separators")] == names
    assert panel.ask("data.rows", node="sum", ref=panel.ref("sum"), search="12,000")["total"] == 1
    flow.stop()
