"""The transaction between a page and the kernel, with cells that run in this process."""

import base64
import json
from types import SimpleNamespace
from uuid import uuid4

import comm
import pytest
from drawing import end_kernel
from pycrdt import Doc

from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook import base_flow
from vgd_kernel.notebook.cells import page, session
from vgd_kernel.notebook.drawn import notebook, store
from vgd_kernel.notebook.drawn.notebook import Cell, Notebook
from vgd_kernel.notebook.ysync import read_entries, roots

FLOW = """from vgd_kernel import Flow

flow = Flow("a")  # 📦
flow.inject(name="start").change(payload=1).debug(name="out")
"""

PIN = {"format": 2, "messages": 1, "json": '[[{"payload":7}]]'}


class Lab:
    """A notebook in a page that can write cells, and its kernel."""

    def __init__(self, monkeypatch, folder):
        self.sources, self.layouts, self.canvases, self.names = {}, {}, {}, {}
        self.sent, self.cell, self.writes_cells = [], None, True
        create_comm = comm.create_comm
        ours = {page.COMM_ID: self._receive, store.COMM_ID: self._receive}

        def create(**options):
            send = ours.get(options.get("comm_id"))
            return SimpleNamespace(send=send) if send else create_comm(**options)

        monkeypatch.setattr(comm, "create_comm", create)
        for module in (base_flow, store, notebook, session):
            monkeypatch.setattr(module, "running_cell", lambda: self.cell)
        for module in (base_flow, store):
            monkeypatch.setattr(module, "this_notebook", lambda: Notebook(folder))

    def _receive(self, data):
        data = json.loads(json.dumps(data))
        self.sent.append(data)
        if "layout" in data:
            self.layouts[data["key"]] = data["layout"]
        if "record" in data:
            self.canvases[data["record"]["key"]] = data["record"]

    def run(self, source, id="c"):
        self.sources[id] = source
        cells = [{"id": id, "source": text} for id, text in self.sources.items()]
        excerpt = {"metadata": {"vgd": {"canvases": self.canvases}}, "cells": cells}
        origin = {"session": "s", "page": "p", "notebook": excerpt}
        if self.writes_cells:
            sources = [*self.sources.items()]
            origin["writesCells"] = {"page": "p", "sources": sources, "layouts": self.layouts}
        self.cell = Cell(id, source, uuid4().hex, origin=origin)
        try:
            exec(compile(source, "<cell>", "exec"), self.names)
            self.names["flow"].take_edits()
        finally:
            self.cell = None
        return self.names["flow"]

    def restart(self):
        end_kernel()
        session._sessions.clear()
        self.names = {}

    def write(self, cells):
        for cell in cells:
            text = self.sources[cell["id"]].encode("utf-16-le")
            for each in reversed(cell["replacements"]):
                added = each["text"].encode("utf-16-le")
                text = text[: 2 * each["start"]] + added + text[2 * each["end"] :]
            self.sources[cell["id"]] = text.decode("utf-16-le")


class View:
    """One page's canvas."""

    def __init__(self, lab, flow, name="p"):
        self.lab, self.name, self.session = lab, name, flow._session
        self.widget, self.doc, self.frames = flow.canvas.widget, Doc(), []
        self.widget.send = lambda content, buffers=(): self.frames.append(content)

    def entry(self, id):
        self.doc.apply_update(self.widget.sync.doc.get_update())
        return next((entry for entry in read_entries(self.doc) if entry["id"] == id), None)

    def change(self, id, **fields):
        self.entry(id)
        state = self.doc.get_state()
        for key, value in fields.items():
            roots(self.doc)[0][id][key] = value
        return base64.b64encode(self.doc.get_update(state)).decode()

    def plan(self, update, **options):
        return self.session.plan(update, [*self.lab.sources.items()], self.name, **options)

    def finish(self, reply):
        if reply["state"] != "done":
            self.lab.write(reply["cells"])
            assert self.session.commit(reply["token"])

    def set(self, id, step="", **fields):
        self.finish(self.plan(self.change(id, **fields), step=step))


@pytest.fixture
def lab(monkeypatch, tmp_path):
    lab = Lab(monkeypatch, tmp_path)
    yield lab
    lab.restart()


def test_the_flow_changes_only_when_the_page_has_written_the_text(lab):
    flow = lab.run(FLOW)
    view = View(lab, flow)
    reply = view.plan(view.change("out", name="outcome"))
    assert [each["text"] for each in reply["cells"][0]["replacements"]] == ["come"]
    assert flow.entry("out")["name"] == "out"
    view.finish(reply)
    assert lab.sources["c"] == FLOW.replace('"out"', '"outcome"')
    assert flow.entry("out")["name"] == "outcome"
    assert (lab.canvases, lab.layouts, len(flow.edits)) == ({}, {}, 0)
    assert view.session.commit(reply["token"]), "a page may repeat its acknowledgment"


def test_a_refused_edit_is_reverted_and_not_stored(lab):
    flow = lab.run(FLOW)
    view = View(lab, flow)
    lab.sources["c"] = FLOW.replace("payload=1", "payload=2")
    update = view.change("out", name="other")
    reply = view.plan(update)
    assert (reply["state"], reply["cell"]) == ("refused", "c")
    view.session.revert(update, "p")
    assert view.entry("out")["name"] == flow.entry("out")["name"] == "out"
    assert lab.canvases == {}


def test_the_first_edit_that_spells_out_a_computed_name_says_so(lab):
    view = View(lab, lab.run(FLOW + 'for m in ["jan"]:\n    flow.debug(name=f"dear {m}")\n'))
    view.set("out", active=False)
    view.set("dear-jan", active=False)
    view.set("dear-jan", info="A note")
    [notice] = [frame["message"] for frame in view.frames if frame.get("kind") == "notice"]
    assert 'the node "dear jan", whose name comes from the Python code' in notice


def test_a_plan_is_not_committed_after_a_cell_has_changed_the_flow(lab):
    view = View(lab, lab.run(FLOW))
    reply = view.plan(view.change("out", name="other"))
    lab.run("flow.comment('late')", "d")
    assert not view.session.commit(reply["token"])


def test_a_second_page_waits_for_the_commit_and_for_its_text(lab):
    flow = lab.run(FLOW)
    mine, theirs = View(lab, flow), View(lab, flow, "q")
    reply, update = (
        mine.plan(mine.change("out", name="mine")),
        theirs.change("start", name="theirs"),
    )
    assert theirs.plan(update) == {"state": "busy"}
    mine.finish(reply)
    assert flow._session.plan(update, [("c", FLOW)], "q") == {"state": "busy"}
    theirs.finish(theirs.plan(update))
    assert lab.sources["c"] == FLOW.replace('"out"', '"mine"').replace('"start"', '"theirs"')


def test_undo_restores_the_exact_text_and_keeps_the_positions(lab):
    source = FLOW.replace('"out"', "'o' 'ut'")
    flow = lab.run(source)
    view = View(lab, flow)
    view.set("out", step="1", name="other")
    written = lab.sources["c"]
    view.set("start", step="2", y=400)
    view.finish(view.plan(view.change("out", name="out"), step="1", replay=True))
    assert lab.sources["c"] == source
    view.session.restore([("c", written)])
    assert (flow.entry("out")["name"], flow.entry("start")["y"]) == ("other", 400)


def test_undo_keeps_what_a_cell_added_after_an_earlier_edit(lab):
    flow = lab.run(FLOW)
    view = View(lab, flow)
    view.set("out", step="1", name="first")
    lab.run("flow.inject(name='late')", "d")
    view.set("out", step="2", name="second")
    view.finish(view.plan(view.change("out", name="first"), step="2", replay=True))
    assert (flow.entry("out")["name"], "late" in flow) == ("first", True)


def test_a_view_that_cannot_write_cells_and_an_earlier_canvas_are_refused(lab):
    flow = lab.run(FLOW)
    view = View(lab, flow)
    view.widget.on_update(base64.b64decode(view.change("out", name="other")))
    assert view.entry("out")["name"] == flow.entry("out")["name"] == "out"
    assert any("cannot edit the notebook" in frame.get("message", "") for frame in view.frames)
    lab.run(FLOW)
    assert "earlier run" in view.plan(view.change("out", name="other"))["message"]


def test_positions_and_pins_follow_their_nodes_through_a_code_change(lab):
    view = View(lab, lab.run(FLOW))
    view.set("change", x=500, y=300, vgd={"pin": PIN})
    assert (lab.sources["c"], lab.canvases) == (FLOW, {})
    lab.restart()
    flow = lab.run(FLOW.replace(".change(", ".change(topic=2).change("))
    moved, new = flow.entry("change-2"), flow.entry("change")
    assert (moved["x"], moved["y"], pins_of(moved), pins_of(new)) == (500, 300, PIN, None)
    spots = [(entry["x"], entry["y"]) for entry in flow if "x" in entry]
    assert len(set(spots)) == 4


@pytest.mark.parametrize("record", [None, [], {"format": 1, "nodes": [{"id": 1}]}, {"format": 9}])
def test_an_unreadable_layout_leaves_the_automatic_one(lab, record):
    expected = lab.run(FLOW).entries()
    lab.layouts["a"] = record | {"flow": "a", "cell": "c"} if isinstance(record, dict) else record
    assert lab.run(FLOW).entries() == expected


def test_a_stored_layout_never_changes_the_order_of_inputs(lab):
    source = """from vgd_kernel import Flow
flow = Flow("a")
one, two = flow.read_table("1.csv", name="one"), flow.read_table("2.csv", name="two")
"""
    View(lab, lab.run(source)).set("one", y=900)
    flow = lab.run(source + "flow.gather(one, two).append_tables()")
    assert flow.entry("one")["y"] < flow.entry("two")["y"]


def test_removing_a_written_order_swaps_the_rows_of_whole_branches(lab):
    source = """from vgd_kernel import Flow
flow = Flow("a")
one = flow.read_table("1.csv", name="read").unique_rows(name="one")
flow.gather(one, flow.read_table("2.csv", name="two")).append_tables(name="all")
"""
    view = View(lab, lab.run(source))
    for id in ("read", "one"):
        view.set(id, y=900)
    assert "order=" in lab.sources["c"]
    read, one, two = (view.entry(id) for id in ("read", "one", "two"))
    flow = lab.run(source)
    assert [(flow.entry(id)["x"], flow.entry(id)["y"]) for id in ("read", "one", "two")] == [
        (read["x"], two["y"]), (one["x"], two["y"]), (two["x"], 900),
    ]  # fmt: skip


def test_an_edit_from_python_is_written_into_the_cell_or_reverted(lab):
    flow = lab.run(FLOW)
    edit = "with flow.drawing():\n    flow.update('out', {'name': 'drawn'})"
    lab.run(edit, "d")
    [request] = [data for data in lab.sent if "cells" in data]
    page._unconfirmed.pop(request["token"])()  # the page could not write it
    assert flow.entry("out")["name"] == "out"
    lab.run(edit, "d")
    lab.write([data for data in lab.sent if "cells" in data][-1]["cells"])
    assert lab.sources["c"] == FLOW.replace('"out"', '"drawn", id="out"')
    lab.sources["c"] = FLOW.replace("payload=1", "payload=2")
    with pytest.raises(FlowError, match="changed"):
        lab.run(edit.replace("drawn", "again"), "d")
    assert flow.entry("out")["name"] == "drawn"


def test_stored_changes_keep_their_mode_until_they_are_moved_into_the_cell(lab):
    lab.writes_cells = False
    flow = lab.run(FLOW)
    view = View(lab, flow)
    view.widget.on_update(base64.b64decode(view.change("out", name="drawn", y=300)))
    lab.restart()
    [stored] = lab.canvases.values()
    lab.writes_cells = True
    flow = lab.run(FLOW)
    view = View(lab, flow)
    assert (len(flow.edits), flow._session.is_active) == (1, False)
    view.finish(view.plan(view.change("out")))
    [record] = lab.canvases.values()
    assert (record["edits"], record["revision"] > stored["revision"]) == ([], True)
    assert lab.sent[-1]["save"]
    lab.restart()
    flow = lab.run(lab.sources["c"])
    assert (flow._tracker, flow.entry("drawn")["y"]) == (None, 300)
