"""The transaction between a page and the kernel, with cells that run in this process."""

import base64
import json

import pytest
from page_driver import Lab, View
from pycrdt import Doc

from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.model.document.wiring import in_input_order
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.cells import page
from vgd_kernel.notebook.drawn.record import FLOW_MIME
from vgd_kernel.notebook.node_values import cell_code
from vgd_kernel.notebook.output import saved_output
from vgd_kernel.notebook.ysync import read_entries, roots, write_entries
from vgd_kernel.toolkit.convert.svg import draw

FLOW = """from vgd_kernel import Flow

flow = Flow("a")  # 📦
flow.inject(name="start").change(payload=1).debug(name="out")
"""

PIN = {"format": 2, "messages": 1, "json": '[[{"payload":7}]]'}


@pytest.fixture
def lab(monkeypatch, tmp_path):
    lab = Lab(monkeypatch, tmp_path)
    yield lab
    lab.restart()


@pytest.mark.exhaustive
def test_a_cell_that_begins_by_configuring_its_tab_can_be_edited(lab):
    flow = lab.run(
        FLOW.replace("flow.inject", 'flow["tab"].configure(parameters={"DAY": "1"})\nflow.inject')
    )
    View(lab, flow).set("out", name="outcome")
    assert 'debug(name="outcome")' in lab.sources["c"]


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


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("id", ["a1b2", "change"])
def test_a_new_cell_names_a_node_as_its_code_does_after_a_restart(lab, id):
    flow = lab.run(FLOW)
    view = View(lab, flow)
    view.entry("start")
    state = view.doc.get_state()
    entries = list(read_entries(view.doc))
    drawn = {**flow.entry("change"), "id": "a1b2"}
    drawn["rules"] = [{**drawn["rules"][0], "to": "2"}]
    drawn["wires"] = [["change"]]  # it comes first in the code, and so takes over that ID
    write_entries(view.doc, [*entries, drawn])
    roots(view.doc)[0]["start"]["wires"] = [["a1b2"]]
    view.finish(view.plan(base64.b64encode(view.doc.get_update(state)).decode()))
    flow.run(wait=True)
    data = flow.inspection.retention.node_data(id)
    cell = cell_code(flow, "flow", data, id, data.outputs[0].messages[0], (), flow.registry)
    expected = {"a1b2": 2, "change": 1}[id]
    lab.run(cell, "new")
    assert lab.names["change_output"] == expected
    lab.restart()
    lab.run(lab.sources["c"])
    lab.run(cell, "new")
    assert lab.names["change_output"] == expected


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


@pytest.mark.exhaustive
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


@pytest.mark.exhaustive
def test_a_second_page_waits_for_the_commit_and_for_its_text(lab):
    flow = lab.run(FLOW)
    mine, theirs = View(lab, flow), View(lab, flow, "q")
    reply, update = (
        mine.plan(mine.change("out", name="mine")),
        theirs.change("start", name="theirs"),
    )
    assert theirs.plan(update) == {"state": "busy"}
    mine.finish(reply)
    assert flow._edit_mode.plan(update, [("c", FLOW)], "q") == {"state": "busy"}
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


@pytest.mark.exhaustive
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


@pytest.mark.exhaustive
@pytest.mark.parametrize("record", [None, [], {"format": 1, "nodes": [{"id": 1}]}, {"format": 9}])
def test_an_unreadable_layout_leaves_the_automatic_one(lab, record):
    expected = lab.run(FLOW).entries()
    lab.layouts["a"] = record | {"flow": "a", "cell": "c"} if isinstance(record, dict) else record
    assert lab.run(FLOW).entries() == expected


@pytest.mark.exhaustive
def test_a_stored_layout_never_changes_the_order_of_inputs(lab):
    source = """from vgd_kernel import Flow
flow = Flow("a")
one, two = flow.read_table("1.csv", name="one"), flow.read_table("2.csv", name="two")
"""
    View(lab, lab.run(source)).set("one", y=900)
    flow = lab.run(source + "flow.gather(one, two).report()")
    assert flow.entry("one")["y"] < flow.entry("two")["y"]


@pytest.mark.exhaustive
def test_removing_a_written_order_swaps_the_rows_of_whole_branches(lab):
    source = """from vgd_kernel import Flow
flow = Flow("a")
one = flow.read_table("1.csv", name="read").unique_rows(name="one")
flow.gather(one, flow.read_table("2.csv", name="two")).report(name="all")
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


TABLES = """from vgd_kernel import Flow
flow = Flow("a")
one, two = flow.read_table("1.csv", name="one"), flow.read_table("2.csv", name="two")
flow.gather(one, two).report(name="all")
"""


def places(flow):
    return {entry["id"]: (entry["x"], entry["y"]) for entry in flow if "x" in entry}


def inputs_of_all(flow):
    senders = [entry["id"] for entry in flow if ["all"] in entry.get("wires", ())]
    return in_input_order(senders, flow.by_id(), flow.entry("all").get("order"))


@pytest.mark.exhaustive
@pytest.mark.parametrize("order", [["new", "two"], ["two", "new"]])
def test_an_automatic_layout_stores_nothing_and_a_new_kernel_gives_the_same_flow(lab, order):
    flow = lab.run(TABLES)

    def add_input(document):
        document.remove("one")
        document.insert(flow.entry("two") | {"id": "new", "name": "new", "x": 7, "y": 900})
        document.update("all", {"order": order})

    view = View(lab, flow)
    view.finish(edit(view, add_input, is_automatic=True))
    assert (lab.layouts, flow._edit_mode.is_automatic, inputs_of_all(flow)) == ({}, True, order)
    assert ("order=" in lab.sources["c"]) == (order[0] == "new")
    lab.restart()
    fresh = lab.run(lab.sources["c"])
    assert (places(fresh), inputs_of_all(fresh)) == (places(flow), order)


@pytest.mark.exhaustive
def test_a_pin_leaves_the_layout_automatic_and_a_move_ends_that_until_its_undo(lab):
    view = View(lab, lab.run(FLOW))
    view.finish(view.plan(view.change("change", vgd={"pin": PIN}), is_automatic=True))
    assert [("pin" in row, "x" in row) for row in lab.layouts["a"]["nodes"]] == [(True, False)]
    lab.restart()
    flow = lab.run(FLOW)
    assert (pins_of(flow.entry("change")), flow._edit_mode.is_automatic) == (PIN, True)
    view, before = View(lab, flow), places(flow)
    view.set("out", y=500)
    assert not flow._edit_mode.is_automatic
    view.finish(view.plan(view.change("out", y=60), is_automatic=True))
    assert (places(flow), flow._edit_mode.is_automatic) == (before, True)
    assert all("x" not in row for row in lab.layouts["a"]["nodes"])


@pytest.mark.exhaustive
def test_a_move_keeps_a_downward_direction_through_a_restart_and_until_its_undo(lab):
    view = View(lab, lab.run(FLOW))
    view.finish(view.plan(view.change("out", y=100), direction="down"))
    assert (lab.layouts["a"]["direction"], lab.sources["c"]) == ("down", FLOW)
    lab.restart()
    flow = lab.run(FLOW)
    output = saved_output(flow)
    assert output[FLOW_MIME]["direction"] == "down"
    assert output["image/svg+xml"] == draw(flow, flow.registry, direction="down")
    view = View(lab, flow)
    view.finish(view.plan(view.change("out", y=60), is_automatic=True, direction="down"))
    assert lab.layouts["a"]["direction"] == "right"
    assert "direction" not in saved_output(flow)[FLOW_MIME]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("code", "is_automatic"),
    [
        ('flow.read_table("a.csv").plot(x="a", y="b")', True),
        ('flow.add("inject") >> flow.add("debug")', True),
        ("flow.after(flow.inject(), flow.inject()).debug()", True),
        ('flow.inject(); flow.comment(name="Read me")', True),
        ("flow.inject(at=(5, 5))", False),
        ('flow.add("inject", y=5)', False),
        ("flow.inject().move(5, 5)", False),
        ("flow.group(flow.inject())", False),
        ("flow.save(path); flow = Flow.load(path)", False),
    ],
)
def test_nodes_that_the_code_or_a_file_places_are_not_laid_out(lab, tmp_path, code, is_automatic):
    lab.names["path"] = tmp_path / "a.flow.json"
    flow = lab.run(FLOW + code)
    assert flow._edit_mode.is_automatic == is_automatic
    output = saved_output(flow)
    assert output[FLOW_MIME].get("isAutomatic", False) == is_automatic
    assert (output["image/svg+xml"] != draw(flow, flow.registry)) == is_automatic


@pytest.mark.exhaustive
def test_arranging_on_the_canvas_keeps_a_written_order(lab):
    source = TABLES.replace('name="all"', 'name="all", order=["one", "two"]')
    flow = lab.run(source)
    View(lab, flow).set("one", y=900)
    assert (lab.sources["c"], inputs_of_all(flow)) == (source, ["one", "two"])


@pytest.mark.exhaustive
def test_a_step_that_is_typed_goes_between_the_nodes_that_the_user_placed(lab):
    view = View(lab, lab.run(FLOW))
    for id, x in (("start", 300), ("change", 480), ("out", 660)):
        view.set(id, x=x, y=400)
    flow = lab.run(FLOW.replace(".change(", ".json().change("))
    assert places(flow) == {
        "start": (300, 400), "json": (510, 400), "change": (720, 400), "out": (900, 400),
    }  # fmt: skip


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


@pytest.mark.exhaustive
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
    assert (len(flow.edits), flow._edit_mode.successor.is_active) == (1, False)
    view.finish(view.plan(view.change("out")))
    [record] = lab.canvases.values()
    assert (record["edits"], record["revision"] > stored["revision"]) == ([], True)
    assert lab.sent[-1]["save"]
    lab.restart()
    flow = lab.run(lab.sources["c"])
    assert (flow._edit_mode.tracker, flow.entry("drawn")["y"]) == (None, 300)


ORDERS = """from vgd_kernel import Flow, col

flow = Flow("orders")
big = (
    flow.read_table("orders.csv", name="orders")
    .filter_rows((col("qty") > min_qty) & (col("item") != "c"), name="large")  # my comment
    .add_column(gross=col("qty") * min_qty, name="gross")
)
"""


@pytest.fixture
def orders(lab):
    lab.sources["p"], lab.names["min_qty"] = "min_qty = 25  # smallest\nunused = 1", 25
    return View(lab, lab.run(ORDERS))


def edit(view, change, **options):
    """Plan the action after which the canvas shows what a function makes of a copy of the flow."""
    document = FlowDocument(view.session._flow.entries())
    change(document)
    view.session._sync.preview = lambda update: document.entries()
    return view.plan(base64.b64encode(Doc().get_update()).decode(), **options)


def rename(view, id, name):
    view.finish(edit(view, lambda flow: flow.update(id, {"name": name})))


def replace_in(id, old, new):
    def change(flow):
        fields = {key: value for key, value in flow.entry(id).items() if key not in ("x", "y")}
        flow.update(id, json.loads(json.dumps(fields).replace(old, new)))

    return change


def delete_filter(view):
    """Delete the filter from its chain, and return the change that undoes that."""
    entry = view.session._flow.entry("large")

    def delete(flow):
        flow.remove("large")
        flow.wire("orders", "gross")

    def undo(flow):
        flow.insert(entry)
        flow.unwire("orders", "gross")
        flow.wire("orders", "large")

    view.finish(edit(view, delete, step="1"))
    return delete, undo


def check(view, **options):
    return view.session.check([*view.lab.sources.items()], view.name, **options)


def test_undo_and_redo_of_a_deletion_keep_the_variable_and_later_edits(lab, orders):
    delete, undo = delete_filter(orders)
    rename(orders, "orders", "raw")
    lab.sources["c"] = deleted = "# typed\n" + lab.sources["c"]
    for _ in range(2):
        orders.finish(edit(orders, undo, step="1", replay=True))
        assert lab.sources["c"] == "# typed\n" + ORDERS.replace('name="orders"', 'name="raw"')
        assert check(orders) == {"state": "done"}
        orders.finish(edit(orders, delete, step="1", replay=True))
        assert lab.sources["c"] == deleted


@pytest.mark.exhaustive
def test_a_restored_node_follows_the_present_value_of_its_variable(lab, orders):
    _, undo = delete_filter(orders)
    choices = {"variable:gross:min_qty": "assign"}
    orders.finish(edit(orders, replace_in("gross", "25", "30"), choices=choices))
    # the flow's cell alone still matches, so the page tries twice
    assert not orders.session.commit(edit(orders, undo, step="1", replay=True)["token"])
    orders.finish(edit(orders, undo, step="1", replay=True))
    assert lab.sources["c"] == ORDERS
    assert "qty > 30" in json.dumps(orders.session._flow.entry("large"))


@pytest.mark.exhaustive
@pytest.mark.parametrize("answer", ["assign", "replace"])
def test_undo_of_a_changed_variable_asks_nothing_after_a_later_edit(lab, orders, answer):
    before, choices = dict(lab.sources), {"variable:large:min_qty": answer}
    orders.finish(edit(orders, replace_in("large", "25", "20"), step="1", choices=choices))
    rename(orders, "large", "few")
    undo = replace_in("large", "20", "25")
    reply = edit(orders, undo, step="1", replay=True)
    if answer == "assign":  # the parameters cell alone still matches, so the page tries twice
        assert not orders.session.commit(reply["token"])
        reply = edit(orders, undo, step="1", replay=True)
    orders.finish(reply)
    assert lab.sources == before | {"c": ORDERS.replace('"large"', '"few"')}
    assert check(orders) == {"state": "done"}


def test_an_undo_that_cannot_bring_a_variable_back_is_refused(lab, orders):
    choices = {"variable:large:min_qty": "replace"}
    orders.finish(edit(orders, replace_in("large", "25", "20"), step="1", choices=choices))
    orders.finish(edit(orders, replace_in("large", "20", "21")))
    reply = edit(orders, replace_in("large", "21", "25"), step="1", replay=True)
    assert "min_qty cannot be put back" in reply["message"]


@pytest.mark.exhaustive
def test_undo_in_a_cell_takes_the_canvas_along_after_a_comment_was_typed(lab, orders):
    rename(orders, "large", "few")
    lab.sources["c"] = typed = ORDERS.replace("my comment", "our comment")
    assert check(orders)["cell"] == "c"
    assert check(orders, has_typed=True) == {"state": "done"}
    assert orders.session._flow.entry("large")["name"] == "large"
    rename(orders, "large", "many")
    assert lab.sources["c"] == typed.replace('"large"', '"many"')


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("cell", "old", "new", "is_behind"),
    [
        ("c", "* min_qty", "* min_qty * 2", True),
        ("c", "my comment", "other", False),
        ("p", "25", "45", True),
        ("p", "25", "5 * 9", True),
        ("p", "25", "(", True),
        ("p", "smallest", "least", False),
        ("p", "unused = 1", "unused = 2", False),
    ],
)
def test_typed_code_puts_the_canvas_behind(lab, orders, cell, old, new, is_behind):
    lab.sources[cell] = lab.sources[cell].replace(old, new)
    for reply in check(orders), edit(orders, lambda flow: flow.update("gross", {"name": "net"})):
        assert reply.get("cell") == (cell if is_behind else None)


@pytest.mark.exhaustive
def test_a_parameter_that_was_typed_before_the_flow_ran_puts_the_canvas_behind(lab, orders):
    lab.sources["p"] = "min_qty = 45"
    reply = check(View(lab, lab.run(ORDERS)))
    assert reply["message"] == 'The cell "min_qty = 45" has changed since it ran. Run it first.'


@pytest.mark.exhaustive
def test_a_change_of_another_flow_with_the_same_variable_does_not_count(lab):
    lab.run(FLOW, "first")
    view = View(lab, lab.run(FLOW.replace('"a"', '"b"')))
    lab.sources["first"] = FLOW.replace('"a"', '"c"')
    assert check(view) == {"state": "done"}
