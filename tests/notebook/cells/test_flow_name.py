"""Renaming the only tab of an untitled flow names the flow in its cell."""

import base64

import pytest
from page_driver import Lab, View

from vgd_kernel.model.errors import ServerError
from vgd_kernel.notebook.change_detection import Copy
from vgd_kernel.notebook.ysync import write_entries

EMPTY = 'from vgd_kernel import Flow\n\nflow = Flow("untitled")  # mine\n'
FLOW = f'{EMPTY}flow.inject(name="start").debug(name="out")\n'


@pytest.fixture
def lab(monkeypatch, tmp_path):
    yield (lab := Lab(monkeypatch, tmp_path))
    lab.restart()


def shown(lab, source):
    flow = lab.run(source)
    view = View(lab, flow)
    flow.canvas.copies.finders.clear()  # there is no server
    flow.canvas.copies.movers.clear()
    return flow, view


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "source",
    [
        FLOW,
        FLOW.replace('"untitled"', 'name="Untitled-2"'),
        'import vgd_kernel as vgd\nflow = vgd.Flow("untitled").inject().debug().flow\n',
        f'{FLOW}flow["tab"].configure(parameters={{"day": 1}})\n',
    ],
)
def test_the_tab_names_an_untitled_flow(lab, source):
    flow, view = shown(lab, source)
    former = flow.name
    view.set("tab", label="Ada's orders")
    assert lab.sources["c"] == source.replace(former, "Ada's orders")
    assert flow.name == flow.entry("tab")["label"] == view.widget.title == "Ada's orders"
    view.set("tab", label="Second")
    assert flow.name == "Ada's orders"
    assert 'label="Second"' in lab.sources["c"]


def test_a_flow_without_nodes_is_named_too(lab):
    flow, view = shown(lab, EMPTY)
    view.entry("tab")
    state = view.doc.get_state()
    tab = {"id": "a1", "type": "tab", "label": "orders", "disabled": False, "info": ""}
    write_entries(view.doc, [tab])
    view.finish(view.plan(base64.b64encode(view.doc.get_update(state)).decode()))
    assert (lab.sources["c"], flow.name) == (EMPTY.replace("untitled", "orders"), "orders")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("is_edited_since", [False, True])
def test_undo_and_redo_change_the_name_and_move_the_copies(lab, is_edited_since):
    flow, view = shown(lab, FLOW)
    moves, source = [], FLOW
    flow.canvas.copies.movers["job"] = lambda former: moves.append((former, flow.name))
    view.set("tab", step="1", label="orders")
    if is_edited_since:
        view.set("out", step="2", name="result")
        source = FLOW.replace('"out"', '"result"')
    for name in ("untitled", "orders"):
        view.finish(view.plan(view.change("tab", label=name), step="1", replay=True))
        assert (lab.sources["c"], flow.name) == (source.replace("untitled", name), name)
    assert moves == [("untitled", "orders"), ("orders", "untitled"), ("untitled", "orders")]


def test_an_undo_in_the_cell_takes_the_name_back(lab):
    flow, view = shown(lab, FLOW)
    view.set("tab", label="orders")
    view.session.restore([("c", FLOW)])
    assert flow.name == flow.entry("tab")["label"] == view.widget.title == "untitled"


def unreachable():
    raise ServerError("The server does not answer.")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("source", "label", "deployments"),
    [
        (FLOW.replace("untitled", "sales"), "orders", list),
        (FLOW.replace('"untitled"', '"UNTITLED".lower()'), "orders", list),
        (f'{FLOW}flow.insert({{"id": "more", "type": "tab", "label": "More"}})\n', "orders", list),
        (f'{FLOW}other = Flow("orders")\n', "orders", list),
        (FLOW, "../orders", list),
        (FLOW, "orders", lambda: [Copy("deployment", "untitled", "untitled", "", [], [], print)]),
        (FLOW, "orders", unreachable),
    ],
)
def test_otherwise_only_the_label_changes(lab, source, label, deployments):
    flow, view = shown(lab, source)
    flow.canvas.copies.finders["deployment"], name = deployments, flow.name
    view.set("tab", label=label)
    assert (flow.name, flow.entry("tab")["label"]) == (name, label)
    assert f'label="{label}"' in lab.sources["c"]


@pytest.mark.exhaustive
def test_a_job_that_cannot_follow_is_reported(lab):
    flow, view = shown(lab, FLOW)
    flow.canvas.copies.movers["job"] = lambda former: unreachable()
    view.set("tab", label="orders")
    (notice,) = [frame["message"] for frame in view.frames if frame.get("kind") == "notice"]
    assert 'its job still runs "untitled": The server does not answer.' in notice
