"""What is drawn on the canvas of a notebook is there when its cells run again."""

import pytest
from drawing import Hand

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError


def first(**fields):
    """A cell that builds a flow of two nodes."""

    def build():
        flow = Flow("first")
        flow.add("inject", name="start") >> flow.add("change", name="one", rules=[], **fields)
        return flow

    return build


def stored_edits(kernel):
    (record,) = kernel.document["metadata"]["vgd"]["canvases"].values()
    return record["edits"]


def test_an_edit_is_there_when_the_cell_runs_again_also_in_a_new_kernel(kernel):
    Hand(kernel.cell(first(), "a")).set("one", name="drawn", x=700)
    again = kernel.cell(first(), "a")
    assert (again.entry("one")["name"], again.entry("one")["x"]) == ("drawn", 700)
    kernel.restart()
    assert kernel.cell(first(), "a").entry("one")["name"] == "drawn"
    assert len(again.edits) == 1


def test_what_runs_is_the_flow_as_drawn_though_it_was_never_shown(kernel):
    hand = Hand(kernel.cell(first(), "a"))
    hand.add("new", "debug", z="tab", x=900, y=100, wires=[])
    hand.set("one", wires=[["new"]])
    kernel.restart()
    flow = first()()
    with flow.run() as run:
        run.send("start", 7)
        run.wait()
        assert run.values() == [7]
    assert "new" in flow.to_python()


def test_a_flow_that_nobody_drew_on_leaves_no_trace(kernel):
    flow = kernel.cell(first(), "a")
    flow.run().stop()
    kernel.restart()
    assert list(kernel.folder.iterdir()) == [kernel.file]
    assert "vgd" not in kernel.document["metadata"]


@pytest.mark.exhaustive
def test_a_node_that_was_deleted_on_the_canvas_can_be_used_by_later_cells(kernel):
    def later():
        flow["one"].set(info="note") >> flow.add("debug", name="out")

    flow = kernel.cell(first(), "a")
    kernel.cell(later, "b")
    Hand(flow).delete("one")
    kernel.restart()
    flow = kernel.cell(first(), "a")
    assert "one" not in flow
    kernel.cell(later, "b")
    assert "one" not in flow
    assert "out" in flow
    assert flow.entry("start")["wires"] == [[]]
    assert len(flow.edits) == 1
    flow.run().stop()


def test_who_changed_the_same_field_as_the_code_is_asked(kernel):
    Hand(kernel.cell(first(info="40"), "a")).set("one", info="50")
    flow = kernel.cell(first(info="45"), "a")
    question = (
        'Conflict in node "one", field "info": the code has \'45\', but the canvas has '
        "'50'. Resolve it on the canvas, or call flow.edits.decide(\"canvas\") or "
        'flow.edits.decide("code").'
    )
    for act in (flow.run, flow.settle, flow.to_python, lambda: flow.run_part("one")):
        with pytest.raises(FlowError) as refused:
            act()
        assert str(refused.value) == question
    assert "50" in repr(flow.edits)
    flow.edits.decide("code")
    assert flow.entry("one")["info"] == "45"
    assert len(flow.edits) == 0
    flow.run().stop()


@pytest.mark.exhaustive
@pytest.mark.parametrize(("side", "value"), [("ours", "50"), ("theirs", "45")])
def test_what_is_decided_on_the_canvas_stays_decided(kernel, side, value):
    Hand(kernel.cell(first(info="40"), "a")).set("one", info="50")
    flow = kernel.cell(first(info="45"), "a")
    Hand(flow).decide(side)
    flow.settle()
    assert flow.entry("one")["info"] == value
    kernel.restart()
    flow = kernel.cell(first(info="45"), "a")
    flow.settle()
    assert flow.entry("one")["info"] == value


@pytest.mark.exhaustive
def test_an_edit_waits_while_a_cell_builds_its_node_again(kernel):
    flow = kernel.cell(first(), "a")
    Hand(flow).set("one", info="drawn")

    def again():
        flow["one"].remove()
        flow["start"] >> flow.add("change", name="one", rules=[])

    kernel.cell(again, "b")
    assert flow.entry("one")["info"] == "drawn"
    kernel.cell(lambda: flow["one"].remove(), "b")
    assert "one" not in flow
    assert "no cell has created these nodes: one" in repr(flow.edits)


@pytest.mark.exhaustive
def test_who_types_the_value_of_the_code_is_asked_no_more(kernel):
    Hand(kernel.cell(first(info="40"), "a")).set("one", info="50")
    flow = kernel.cell(first(info="45"), "a")
    hand = Hand(flow)
    hand.set("one", info="60")
    with pytest.raises(FlowError, match="'60'"):
        flow.run()
    hand.set("one", info="45")
    flow.run().stop()
    assert len(flow.edits) == 0


@pytest.mark.exhaustive
def test_a_node_stays_itself_when_it_is_renamed_or_another_is_put_before_it(kernel):
    def build(*names):
        def cell():
            flow = Flow("first")
            for name in names:
                flow.add("debug", **({"name": name} if name else {}))
            flow.add("function", func="return msg;", name="last")
            return flow

        return cell

    Hand(kernel.cell(build("", "x"), "a")).set("x", info="mine")
    assert kernel.cell(build("y", "", "z", "x"), "a").entry("x")["info"] == "mine"
    Hand(kernel.cell(build("", "x"), "a")).set("last", func="return [msg];")
    assert kernel.cell(build("", "renamed"), "a").entry("renamed")["info"] == "mine"
    kernel.restart()
    assert kernel.cell(build("renamed"), "a").entry("last")["func"] == "return [msg];"


def test_two_flows_of_one_name_in_one_notebook_have_edits_of_their_own(kernel):
    def other():
        flow = Flow("first")
        flow.add("delay") >> flow.add("function", name="one", func="return 1;")
        return flow

    Hand(kernel.cell(first(), "a")).set("one", info="a's")
    Hand(kernel.cell(other, "b")).set("one", info="b's")
    for _ in range(2):
        assert kernel.cell(first(), "a").entry("one")["info"] == "a's"
        assert kernel.cell(other, "b").entry("one")["info"] == "b's"
        kernel.restart()


@pytest.mark.exhaustive
def test_a_flow_may_have_a_name_that_no_file_can_have(kernel):
    def build(name):
        def cell():
            flow = Flow(name)
            flow.add("debug", name="one")
            return flow

        return cell

    for name in ("a/b: c?", "a|b| c*", "..", "x" * 300):
        Hand(kernel.cell(build(name), name)).set("one", info=name)
    kernel.restart()
    for name in ("a/b: c?", "a|b| c*", "..", "x" * 300):
        assert kernel.cell(build(name), name).entry("one")["info"] == name


@pytest.mark.exhaustive
def test_what_cannot_be_written_is_told_once_on_the_canvas_and_in_the_log(
    kernel, monkeypatch, caplog
):
    def full(*_):
        raise OSError(28, "No space left on device")

    hand = Hand(kernel.cell(first(), "a"))
    with monkeypatch.context() as patch:
        patch.setattr("vgd_kernel.notebook.drawn.drafts.write_atomic", full)
        for number in range(3):
            hand.set("one", x=number)
            kernel.cell(lambda: None, "b")
    notices = [frame["message"] for frame in hand.frames if frame.get("kind") == "notice"]
    assert len(notices) == len(caplog.records) == 1
    assert "No space left on device" in notices[0]
    assert stored_edits(kernel)[0]["canvas"] == {"x": 2}


@pytest.mark.exhaustive
def test_the_canvas_hears_how_many_edits_are_kept_also_one_that_comes_later(kernel):
    flow = kernel.cell(first(), "a")
    hand = Hand(flow)
    hand.set("one", x=1, y=2)
    hand.delete("start")
    kernel.cell(lambda: None, "b")
    frame = {
        "kind": "kept",
        "edits": 2,
        "key": flow._edit_mode.tracker.store.record.key,
        "missing": "",
    }
    frame["overrides"] = [["start", "start: deleted"]]
    assert [each for each in hand.frames if each["kind"] == "kept"] == [frame]
    assert frame in flow.canvas.widget._frames.frames()
    assert flow._edit_mode.tracker.summary() == {"edits": 2}


@pytest.mark.exhaustive
def test_discarded_edits_stay_discarded_though_an_older_output_has_them(kernel):
    Hand(kernel.cell(first(), "a")).set("one", name="drawn")
    kernel.cell(first(), "a").edits.drop()
    kernel.save()
    kernel.restart()
    kernel.reload()
    assert kernel.cell(first(), "a").entry("one")["name"] == "one"


@pytest.mark.exhaustive
def test_edits_follow_code_that_moves_to_another_cell(kernel):
    Hand(kernel.cell(first(), "a", 'Flow("first")')).set("one", name="drawn")
    kernel.cell(lambda: None, "a", "import json")
    assert kernel.cell(first(), "b", 'Flow("first")').entry("one")["name"] == "drawn"


def test_an_edit_that_has_not_reached_the_page_survives_an_autosave(kernel):
    hand = Hand(kernel.cell(first(), "a"))
    kernel.is_listening = False
    hand.set("one", name="drawn")
    kernel.cell(lambda: None, "b")
    kernel.save()
    assert kernel.cell(first(), "a").entry("one")["name"] == "drawn"


@pytest.mark.exhaustive
def test_an_edit_that_was_typed_into_the_cell_is_no_edit_any_more(kernel):
    Hand(kernel.cell(first(info="40"), "a")).set("one", info="50")
    assert len(kernel.cell(first(info="50"), "a").edits) == 0
    flow = kernel.cell(first(info="60"), "a")
    flow.settle()  # nothing to ask
    assert flow.entry("one")["info"] == "60"


@pytest.mark.exhaustive
def test_a_flow_from_a_file_takes_its_edits_in_when_it_is_saved(kernel, monkeypatch):
    monkeypatch.chdir(kernel.folder)
    first()().save("first.flow.json")
    load = lambda: Flow.load("first.flow.json")  # noqa: E731
    Hand(kernel.cell(load, "a")).set("one", name="drawn")
    kernel.restart()
    flow = kernel.cell(load, "a")
    assert flow.entry("one")["name"] == "drawn"
    assert "drawn" not in (kernel.folder / "first.flow.json").read_text()
    flow.save()
    kernel.restart()
    assert kernel.cell(load, "a").entry("one")["name"] == "drawn"
    assert stored_edits(kernel) == []


def test_edits_are_offered_as_code(kernel):
    source = (
        'from vgd_kernel import Flow\nflow = Flow("first")\nflow.add("debug", name="one")\nflow'
    )

    def build():
        names = {}
        exec(source, names)
        return names["flow"]

    flow = kernel.cell(build, "a", source)
    hand = Hand(flow)
    hand.set("one", active=False)
    assert hand.ask("kept.flows")["canvas"] == flow.canonical()
    answer = hand.ask("kept.write")
    assert answer["before"] == source
    assert answer["after"] == source.replace('name="one"', 'active=False, name="one"')
    assert flow.edits.code() == answer["after"]


@pytest.mark.exhaustive
def test_a_revision_that_is_brought_back_stays_when_the_cell_runs_again(kernel, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(kernel.folder / "state"))
    flow = kernel.cell(first(info="40"), "a")
    number = flow.commit("before").number
    Hand(flow).set("one", info="50")
    flow.restore(number)
    assert kernel.cell(first(info="40"), "a").entry("one")["info"] == "40"


@pytest.mark.exhaustive
def test_a_value_that_a_later_cell_sets_is_no_change_when_all_cells_run_again(kernel):
    flow = kernel.cell(first(info="40"), "a")
    kernel.cell(lambda: flow["one"].set(info="45"), "b")
    Hand(flow).set("one", info="50")
    kernel.restart()
    flow = kernel.cell(first(info="40"), "a")
    flow.run().stop()  # nothing to ask: the code is on its way
    kernel.cell(lambda: flow["one"].set(info="45"), "b")
    flow.run().stop()
    assert flow.entry("one")["info"] == "50"
    kernel.cell(lambda: flow["one"].set(info="46"), "b")
    with pytest.raises(FlowError, match="'46'"):
        flow.run()
