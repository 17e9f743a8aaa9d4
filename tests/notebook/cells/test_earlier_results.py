"""The canvas keeps its results when the cell creates the flow again; code never gets them."""

import pytest
from notebook_driver import Notebook

from vgd_kernel.notebook import earlier_results
from vgd_kernel.notebook.loop import engine_loop

pytestmark = pytest.mark.exhaustive

CELL = """from vgd_kernel import Flow, col
flow = Flow("x")
flow.read_table("a.csv").filter_rows(col("n") > 1)
"""


@pytest.fixture
def book(monkeypatch, tmp_path):
    """A notebook whose flow has run, with a step that was added on the canvas."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(earlier_results, "_LATEST", {})
    (tmp_path / "a.csv").write_text("n\n1\n2\n3\n")
    book = Notebook(monkeypatch, CELL)
    book.draw(lambda canvas: canvas.add("sort rows", after="filter-rows", by=[{"column": "n"}]))
    assert book.flow.canvas
    book.flow.run(wait=True)
    yield book
    book.flow.stop()


def shown_values(flow, id):
    data = engine_loop().call(flow.inspection.shown.node_data, id)
    return list(data.outputs[0].last.msg["payload"]["n"])


def test_unchanged_steps_keep_their_results_through_several_reruns(book):
    for _ in range(2):
        book.run("c0")
        canvas = book.flow.canvas
        assert canvas.freshness.state() == ([], [])
        assert shown_values(book.flow, "sort-rows") == [2, 3]
        [state] = canvas.widget.results_frame({"sort-rows": "sort-rows"})["nodes"].values()
        assert state["status"]["text"].startswith("2 rows")


def test_changed_steps_are_stale_until_the_update_which_reuses_the_others(book):
    book.run("c0", book.code.replace("> 1", "> 2"))
    canvas = book.flow.canvas
    assert canvas.freshness.state()[0] == ["filter-rows", "sort-rows"]
    canvas.command({"command": "update"})
    assert book.flow.live.wait(60)
    assert canvas.freshness.state() == ([], ["read-table"])
    assert shown_values(book.flow, "sort-rows") == [3]


def test_code_gets_a_current_result(book, tmp_path):
    (tmp_path / "a.csv").write_text("n\n7\n")
    book.run("c0")
    assert book.flow.canvas
    assert list(book.flow.output("sort-rows")["n"]) == [7]
    assert shown_values(book.flow, "sort-rows") == [7]


@pytest.mark.parametrize("last_line", ["", "flow.run(wait=True)\n"])
def test_steps_that_the_new_code_changes_keep_their_previous_results(book, last_line):
    code = book.code.replace("> 1", "> 2") + "\n" + last_line
    for _ in range(2):  # a rerun without an edit passes them on
        book.run("c0", code)
        previous = book.flow.canvas.previous
        result = engine_loop().call(previous.get, "sort-rows")
        assert list(result.message.msg["payload"]["n"]) == [2, 3]
        assert engine_loop().call(previous.get, "read-table") is None
