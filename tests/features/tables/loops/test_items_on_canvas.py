"""The tables of a loop's items in the data panel, and the preview of its first item in forms."""

from pathlib import Path

import pandas as pd
import pytest
from waiting import wait_until

from vgd_kernel import Flow, col, expr
from vgd_kernel.features.tables.loops import driver
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.loop import engine_loop

DAYS = {"a": "city,km\nBern,4\nRome,1\n", "b": "town\nOslo\n", "c": "city,km\nBern,7\nRome,8\n"}


class Canvas:
    def __init__(self, flow):
        self.flow = flow
        self.backend = CanvasBackend(flow, lambda frame: None)
        flow.serve(self.backend)

    def run(self):
        self.backend.command({"command": "run"})
        self.flow.live.items()

    def ask(self, question, /, **args):
        answer = self.backend.questions.answer(question, args)
        return engine_loop().wait(answer, timeout_s=None)

    def cells(self, node, side="outputs"):
        ref = self.ask("data.node", node=node)[side][0]["messages"][-1]["ref"]
        return self.ask("data.rows", node=node, ref=ref)["cells"]

    def preview(self, node):
        answer = self.ask("table.preview", flow=self.flow.entries(), entry=self.flow.entry(node))
        assert answer.get("result"), answer.get("problem") or answer.get("needs")
        args = {"node": node, "ref": answer["result"]["ref"]}
        return answer | self.ask("table.data", question="data.rows", args=args)


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("in").mkdir()
    for name, text in DAYS.items():
        Path(f"in/{name}.csv").write_text(text)
    flow = Flow("days")
    yield flow
    flow.stop()


def long_trips(flow, **options):
    days = flow.for_each_file("in", id="days", **options).read_table(id="read")
    days.filter_rows(col("km") > 1, id="long").collect(max_failed=1, id="all")
    return Canvas(flow)


@pytest.mark.parametrize(
    "run_in", ["thread", pytest.param("process", marks=pytest.mark.integration)]
)
def test_the_panel_shows_the_tables_and_the_error_of_the_chosen_item(flow, run_in):
    canvas = long_trips(flow, run_in=run_in)
    canvas.run()
    assert canvas.cells("long") == [["Bern", "4"]]
    assert canvas.ask("loop.item", node="days")["next_failed"] == 1

    failed = canvas.ask("loop.item", node="days", at=1)
    assert (failed["label"], failed["state"], failed["step"]) == ("in/b.csv", "failed", "long")
    assert canvas.cells("long", "inputs") == [["Oslo"]]
    assert "km" in canvas.ask("data.node", node="long")["errors"][0]["text"]

    canvas.ask("loop.item", node="days", at=2)
    assert canvas.cells("long") == [["Bern", "7"], ["Rome", "8"]]
    data = canvas.ask("data.node", node="long")
    assert (data["note"], data["errors"]) == ("Item 3 of 3: in/c.csv", [])
    assert len(canvas.cells("all")) == 3
    with pytest.raises(FlowError, match="from 1 to 3"):
        canvas.ask("loop.item", node="days", at=3)


def test_only_the_first_and_the_failed_items_keep_their_tables(flow, monkeypatch):
    monkeypatch.setattr(driver, "FIRST_ITEMS", 1)
    canvas = long_trips(flow)
    canvas.run()
    assert canvas.ask("data.counts", node="long") == {"dropped": 1}
    canvas.ask("loop.item", node="days", at=1)
    assert canvas.cells("read") == [["Oslo"]]
    canvas.ask("loop.item", node="days", at=2)
    data = canvas.ask("data.node", node="read")
    assert data["outputs"][0]["messages"] == []
    assert "not retained" in data["note"]

    def note():
        return (canvas.ask("data.node", node="read") or {}).get("note", "")

    # A repeated item has its tables, and the others keep theirs.
    canvas.ask("loop.repeat", node="days", at=2)
    wait_until(lambda: note().endswith("c.csv"), "its tables")
    flow.live.items()
    assert canvas.cells("read") == [["Bern", "7"], ["Rome", "8"]]
    assert canvas.ask("loop.item", node="days", at=0)["worker"] == "earlier run"
    assert canvas.cells("long") == [["Bern", "4"]]


def test_a_form_previews_the_first_file_without_a_run(flow):
    canvas = long_trips(flow)
    assert canvas.preview("days")["cells"] == [[f"in/{name}.csv", name] for name in DAYS]
    preview = canvas.preview("long")
    assert preview["cells"] == [["Bern", "4"]]
    note = "Previewing item 1 of 3: in/a.csv. Its values are ${file}, ${stem}."
    assert preview["notes"][0] == note


def test_a_form_has_the_values_of_the_first_group(flow):
    groups = flow.read_table("in/c.csv").for_each("city")
    groups.add_column(place=expr.env("city"), id="place")
    flow.for_each(day=["c", "a"]).read_table("in/${day}.csv", id="read")
    canvas = Canvas(flow)
    preview = canvas.preview("place")
    assert preview["cells"] == [["Bern", "7", "Bern"]]
    assert 'env("city")' in [term["name"] for term in preview["terms"]]
    assert canvas.preview("read")["cells"] == [["Bern", "7"], ["Rome", "8"]]


def fare(base):
    return pd.DataFrame({"fare": [base + 10]})


@pytest.mark.integration
def test_a_previewed_function_gets_the_values_that_it_declares(flow):
    flow.for_each(base=[2, 4]).pipe(fare).add_column(twice=col("fare") * 2, id="twice").collect()
    canvas = Canvas(flow)
    canvas.run()  # where there is no sandbox, the preview uses the first item's table
    assert canvas.preview("twice")["cells"] == [["12", "24"]]
