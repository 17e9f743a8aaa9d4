"""The live canvas of a watched kernel, and its data panel."""

import sys
from pathlib import Path

import pytest
from IPython.core.interactiveshell import InteractiveShell

import vgd_kernel as vgd
from vgd_kernel.features.tables.notebook.watch import kernel_watch, release_kernel_watch
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.toolkit.values.row_numbers import row_number

READ = 'import pandas as pd\norders = pd.read_csv("orders.csv")'
SOLD = 'note = "🙂"; sold = orders[orders["units"] > 0]'
TOTALS = 'totals = sold.groupby("shop")["units"].sum()'


class Notebook:
    def __init__(self, shell):
        self.shell = shell
        self.seen = vgd.watch()
        self.canvas = self.seen._canvas

    def run(self, **cells):
        for id, code in cells.items():
            self.shell.run_cell(code, cell_id=id).raise_error()

    def node(self, variable):
        nodes = [each for each in self.canvas.widget.sync.document if "wires" in each]
        return next(each for each in nodes if each["summary"].startswith(f"{variable}:"))

    def ask(self, question, variable=None, **args):
        if variable:
            args["node"] = self.node(variable)["id"]
        answer = self.canvas._questions.answer(question, args)
        return engine_loop().wait(answer, timeout_s=None)

    def ref(self, variable, side="outputs"):
        return self.ask("data.node", variable)[side][0]["messages"][0]["ref"]

    def cells(self, variable, ref):
        count = len(self.ask("data.table", variable, ref=ref)["columns"])
        return self.ask("data.rows", variable, ref=ref, column_count=count)["cells"]

    def view(self, variable, kind, **args):
        view = self.ask("data.view", variable, kind=kind, **args)
        return self.cells(variable, view["ref"]) if view["ref"] else view["summary"]


@pytest.fixture
def shell(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("orders.csv").write_text("shop,units\nHarbor,3\nMarket,0\n,5\nMarket,2\nHarbor,4\n")
    yield InteractiveShell.instance()
    vgd.watch().stop()
    InteractiveShell.clear_instance()


@pytest.fixture
def notebook(shell):
    notebook = Notebook(shell)
    notebook.run(read=READ, sold=SOLD, totals=TOTALS)
    yield notebook
    notebook.canvas.widget.close()


def test_the_panel_has_the_tables_and_the_rows_of_a_finding(notebook, capsys):
    assert notebook.cells("totals", notebook.ref("totals")) == [["Harbor", "7"], ["Market", "2"]]
    assert notebook.ask("data.counts", "sold") == {"dropped": 1}
    assert notebook.view("sold", "dropped") == [["Market", "0"]]
    assert [each["label"] for each in notebook.node("totals")["findings"]] == ["1 dropped"]
    assert [row[1] for row in notebook.view("totals", "finding", index=0)] == ["5"]
    assert capsys.readouterr() == ("", "")


def test_a_row_has_its_line_in_every_view_until_it_is_renumbered(notebook):
    def numbers(variable, ref):
        jumps = notebook.ask("data.table", variable, ref=ref).get("jumps", ())
        labels = notebook.ask("data.rows", variable, ref=ref, column_count=1)["labels"]
        return [row_number(int(label), jumps) for label in labels]

    def of_view(variable, kind, **args):
        return numbers(variable, notebook.ask("data.view", variable, kind=kind, **args)["ref"])

    notebook.run(fresh="fresh = sold.reset_index(drop=True)")
    trace = notebook.ask("data.trace", "sold", ref=notebook.ref("sold"), row=1)
    assert of_view("orders", "traced", trace=trace["id"]) == [4]
    assert of_view("totals", "finding", index=0) == [4]
    assert of_view("sold", "dropped") == [3]
    assert numbers("sold", notebook.ref("sold")) == [2, 4, 5, 6]
    assert numbers("fresh", notebook.ref("fresh")) == [1, 2, 3, 4]


def test_a_step_names_its_cell_by_the_latest_execution_count(notebook):
    for _ in range(2):
        result = notebook.shell.run_cell(f"\n{TOTALS}", store_history=True, cell_id="totals")
        assert notebook.node("totals")["place"] == f"cell [{result.execution_count}], line 2"


def test_a_rerun_replaces_steps_marks_later_ones_and_has_changes(notebook):
    assert notebook.view("sold", "changes").startswith("There is no previous result")
    notebook.run(sold=SOLD.replace("> 0", "> 3"))
    assert notebook.node("sold")["summary"] == "sold: 2 rows"
    assert [notebook.node(name)["isStale"] for name in ("sold", "totals")] == [False, True]
    assert notebook.ask("data.node", "totals")["note"].startswith("Stale")

    notebook.run(totals=TOTALS)
    assert not notebook.node("totals")["isStale"]
    changes = notebook.view("totals", "changes")
    assert changes == [["changed", "Harbor", "4"], ["removed", "Market", "2"]]


@pytest.mark.parametrize("side", ["inputs", "outputs"])
def test_a_stale_step_is_traced_through_the_tables_that_it_really_read(notebook, side):
    notebook.run(sold=SOLD.replace("> 0", "> 3"))
    trace = notebook.ask("data.trace", "totals", ref=notebook.ref("totals", side), row=0)
    assert notebook.view("orders", "traced", trace=trace["id"])[0] == ["Harbor", "3"]


def test_a_step_whose_table_is_gone_says_so(notebook):
    notebook.seen._recording.max_bytes = 1
    notebook.run(more="more = orders.head(2)")
    assert notebook.node("sold")["summary"] == "sold: 4 rows"
    with pytest.raises(FlowError, match="table of 4 rows is no longer in memory"):
        notebook.ask("data.node", "sold")


def test_the_code_of_a_node_is_located_as_a_browser_counts(notebook):
    answer = notebook.ask("watch.spans")
    span = answer["spans"][notebook.node("sold")["id"]]
    units = answer["cells"][span["cell"]].encode("utf-16-le")
    code = units[2 * span["start"] : 2 * span["end"]].decode("utf-16-le")
    assert code.endswith('[orders["units"] > 0]')
    assert code in SOLD.partition("sold = ")[2]


def test_the_tables_of_one_unwatched_call_share_a_node(notebook):
    notebook.run(split="split = lambda t: (t[:1], t[1:])\nfirst, rest = split(sold)")
    assert notebook.node("first")["summary"] == "first: 1 row, rest: 3 rows"
    assert len(notebook.ask("data.node", "first")["outputs"]) == 2


LOOP = """parts = []
for shop, part in orders.groupby("shop"):
    large = part[part["units"] > 3]
    known = part.merge(totals.reset_index(), on=["shop", "units"], how="left").merge(sold.head(1))
    parts.append(part)
both = pd.concat(parts)
total = both[["units"]].sum()"""


def test_a_loop_has_a_node_for_each_link_whose_outputs_are_its_turns(notebook):
    notebook.run(loop=LOOP)
    node = notebook.node("large")
    assert node["summary"] == "large: 2 turns, 1 row"
    assert node["outputLabels"] == ["Turn 1: 1 row", "Turn 2: 0 rows"]
    assert node["id"] in notebook.node("part")["wires"][0]
    second = notebook.ask("data.node", "part")["outputs"][1]["messages"][0]["ref"]
    assert notebook.cells("part", second) == [["Market", "0"], ["Market", "2"]]

    assert notebook.ask("data.counts", "large") == {"dropped": 3}
    dropped = [["1", "Harbor", "3"], ["2", "Market", "0"], ["2", "Market", "2"]]
    assert notebook.view("large", "dropped") == dropped
    assert notebook.node("known")["findings"][0]["text"].startswith("3 rows in 2 turns. Turn 1: ")
    assert [row[0] for row in notebook.view("known", "finding", index=0)] == ["1", "2", "2"]
    assert [each["label"] for each in notebook.node("part")["findings"]] == ["1 dropped"]


def test_a_trace_crosses_the_turns_of_a_loop(notebook):
    notebook.run(loop=LOOP)
    for variable, row, rows in [("both", 3, 1), ("total", 0, 4)]:
        trace = notebook.ask("data.trace", variable, ref=notebook.ref(variable), row=row)
        counts = {item["node"]: item["count"] for item in trace["steps"]}
        assert counts[notebook.node("part")["id"]] == counts[notebook.node("orders")["id"]] == rows
        traced = notebook.view("part", "traced", trace=trace["id"])
        assert (len(traced), traced[-1][-2:]) == (rows, ["Market", "2"])


def test_no_wire_leads_back_to_the_next_turn(notebook):
    notebook.run(loop="t = sold\nfor _ in range(3):\n    u = t.iloc[1:]\n    t = u.copy()")
    first, second = notebook.node("u"), notebook.node("t")
    assert (first["wires"], second["wires"]) == ([[second["id"]]], [[]])


def test_a_step_is_located_in_the_cell_of_its_function_and_goes_stale_with_it(notebook):
    define = "def top(table):\n    best = table.head(1)\n    return best"
    notebook.run(define=define, call="top(sold)")
    node, answer = notebook.node("best"), notebook.ask("watch.spans")
    span = answer["spans"][node["id"]]
    assert (span["cell"], define[span["start"] : span["end"]]) == ("define", "table.head(1)")
    assert node["place"].endswith("line 2, in top")
    notebook.run(define=define.replace("1", "2"))
    assert notebook.node("best")["isStale"]
    notebook.run(call="top(sold)")
    assert (notebook.node("best")["summary"], notebook.node("best")["isStale"]) == (
        "best: 2 rows",
        False,
    )


def test_a_step_of_a_module_has_its_file_and_line(notebook, monkeypatch):
    Path("own").mkdir()
    Path("own/tops.py").write_text("def top(table):\n    return table.head(1)\n")
    monkeypatch.syspath_prepend(Path("own").absolute())
    notebook.run(call="import tops\nbest = tops.top(sold)")
    del sys.modules["tops"]
    node = notebook.node("best")
    assert node["place"] == "own/tops.py, line 2, in top"
    line = {"path": "own/tops.py", "line": 2, "code": "table.head(1)"}
    assert notebook.ask("watch.spans")["files"] == {node["id"]: line}


def test_asking_about_the_steps_adds_none(notebook):
    notebook.shell.user_ns["seen"] = notebook.seen
    notebook.run(ask='seen.findings()\nrows = seen["sold"].dropped_rows()')
    assert len(notebook.seen.steps()) == 3


def test_cells_after_a_stop_are_not_recorded(notebook):
    notebook.seen.stop()
    notebook.run(more="more = orders.head(2)")
    assert not notebook.seen.is_watching
    assert notebook.seen.steps()["variable"].tolist() == ["orders", "sold", "totals"]


def test_the_toolbar_stops_only_what_no_cell_has_asked_for(shell):
    by_toolbar = kernel_watch()
    release_kernel_watch()
    assert not by_toolbar.is_watching

    by_both = kernel_watch()
    assert vgd.watch() is by_both
    release_kernel_watch()
    assert by_both.is_watching
