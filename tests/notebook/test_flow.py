"""`Flow`: built in Python, saved and loaded, run live, results back as Python values."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.model.document.cases import Expected, FlowCase, Given, add_case
from vgd_kernel.model.errors import (
    FlowInvalidError,
    FlowSyntaxError,
    NodeConfigError,
    UnknownNodeError,
)
from vgd_kernel.nodes.common.debug import Debug


def double(msg):
    """Doubles the payload."""
    import math

    msg["payload"] = math.prod([msg["payload"], 2])
    return msg


@pytest.fixture
def flow() -> Flow:
    made = Flow("first")
    made.add("inject", name="start") >> double >> Debug(name="out", complete="true")
    return made


def test_a_flow_is_built_of_type_names_functions_and_configs(flow: Flow) -> None:
    entries = flow.entries()
    assert [entry["type"] for entry in entries] == ["tab", "inject", "python", "debug"]
    assert [entry.get("wires") for entry in entries[1:]] == [[["double"]], [["out"]], []]
    assert {entry["z"] for entry in entries[1:]} == {entries[0]["id"]}
    assert flow.check() == ()


def test_nodes_stand_from_left_to_right_and_never_on_each_other(flow: Flow) -> None:
    flow["double"] >> flow.add("change") >> flow.add("debug")
    places = [(entry["x"], entry["y"]) for entry in flow if "x" in entry]
    assert len(set(places)) == len(places)
    xs = [flow[id].entry["x"] for id in ("start", "double", "out")]
    assert xs == sorted(xs)
    assert len(set(xs)) == 3


def test_a_flow_that_was_saved_loads_as_the_same_flow(flow: Flow, tmp_path: Path) -> None:
    file = flow.save(tmp_path / "first.flow.json")
    loaded = Flow.load(file)
    assert (loaded.to_json(), loaded.name, loaded.path) == (flow.to_json(), "first", file)
    assert json.loads(file.read_text("utf-8")) == flow.canonical()
    assert [path.name for path in tmp_path.iterdir()] == ["first.flow.json"]


def test_a_flow_is_read_from_its_json(flow: Flow) -> None:
    again = Flow.from_json(flow.to_json())
    assert (again.name, again.to_json()) == ("flow", flow.to_json())
    assert again.entries()


def test_loading_what_is_no_flow_names_the_file(tmp_path: Path) -> None:
    (tmp_path / "bad.flow.json").write_text("{", "utf-8")
    with pytest.raises(FlowSyntaxError, match=r"bad\.flow\.json: Invalid JSON"):
        Flow.load(tmp_path / "bad.flow.json")
    with pytest.raises(FlowSyntaxError, match=r"gone\.flow\.json"):
        Flow.load(tmp_path / "gone.flow.json")


def test_a_run_gives_messages_values_and_a_table(flow: Flow) -> None:
    with flow.run() as run:
        for number in range(3):
            run.send("double", number)
        assert run.wait()
        assert run.values("out") == [0, 2, 4]
        assert run.values() == [0, 2, 4]
        assert run.counters()["double"].received == 3
        run.send("double", {"payload": 8})
        assert run.wait()
        assert run.messages("out")[-1]["payload"] == 16
        assert flow.live is run
    assert flow.live is None
    assert "4 messages" not in repr(run)


def test_dict_payloads_become_the_rows_of_a_frame() -> None:
    flow = Flow()
    flow.add("debug", name="rows")
    with flow.run() as run:
        for number in range(2):
            run.send("rows", {"payload": {"n": number, "square": number**2}})
        run.send("rows", {"payload": [{"n": 2, "square": 4}]})
        assert run.wait()
        frame = run.frame("rows")
    assert frame.to_dict("list") == {"n": [0, 1, 2], "square": [0, 1, 4]}


def test_a_node_that_raises_is_in_the_log_with_its_name(flow: Flow) -> None:
    with flow.run() as run:
        run.send("double", {"payload": None})
        assert run.wait()
        errors = [line for line in run.logs() if line.level == "error"]
    assert [line.node for line in errors] == ["double"]
    assert "NoneType" in errors[0].text


def test_a_node_with_a_wrong_field_is_left_out_unless_all_or_nothing_is_asked_for(
    flow: Flow,
) -> None:
    flow.update("out", {"active": "maybe"})
    with pytest.raises(FlowInvalidError, match=r'node "out" \(debug\), field "active"'):
        flow.run(strict=True)
    assert flow.live is None
    with flow.run() as run:
        assert flow.live is run


def test_a_wrong_value_is_refused_and_changes_nothing(flow: Flow) -> None:
    before = flow.to_json()
    with pytest.raises(NodeConfigError, match='field "active"'):
        flow["out"].set(active="maybe")
    with pytest.raises(NodeConfigError, match='field "active"'):
        flow.add("debug", active="maybe")
    with pytest.raises(UnknownNodeError, match=r'Unknown node type "alien".*Check the spelling'):
        flow.add("alien")
    assert flow.to_json() == before


def test_a_field_with_a_typing_error_is_refused(flow: Flow) -> None:
    with pytest.raises(NodeConfigError, match=r'"timout": .* expected "timeout"'):
        flow.add("delay", timout="5")
    with pytest.raises(NodeConfigError, match='expected "payload"'):
        flow["start"].set(paylaod=1)


def test_a_wire_needs_an_output_and_an_input(flow: Flow) -> None:
    with pytest.raises(
        UnknownNodeError,
        match=r'Output 3 does not exist on the python node "double", which has 1\.',
    ):
        flow["double"][3] >> flow["out"]
    with pytest.raises(
        UnknownNodeError, match='Output 0 does not exist on the debug node "out", which has 0'
    ):
        flow["out"] >> flow["start"]
    with pytest.raises(UnknownNodeError, match='The inject node "start" has no input'):
        flow["double"] >> flow["start"]


def test_what_a_node_has_beside_its_own_fields_is_kept(flow: Flow) -> None:
    flow.insert({"id": "second", "type": "tab"})
    added = flow.add("debug", z="second", d=True, info="for later", newer=1)
    wanted = {"z": "second", "d": True, "info": "for later", "newer": 1}
    assert added.entry.items() >= wanted.items()


def test_a_function_that_cannot_be_read_is_refused(flow: Flow) -> None:
    with pytest.raises(NodeConfigError, match="has no readable source code"):
        flow.add(eval("lambda msg: msg"))


def test_a_name_that_stands_twice_gets_ids_of_its_own(flow: Flow) -> None:
    assert [flow.add("debug", name="out").id for _ in range(2)] == ["out-2", "out-3"]


def test_removing_a_node_takes_its_wires_with_it(flow: Flow) -> None:
    flow["double"].remove()
    assert flow["start"].entry["wires"] == [[]]


def test_a_flow_shows_as_svg_and_text_too(flow: Flow) -> None:
    shown, _ = flow._repr_mimebundle_()
    assert shown["image/svg+xml"].startswith("<svg ")
    assert shown["text/plain"] == '<Flow "first": 3 nodes>'


@pytest.mark.exhaustive
def test_the_test_cases_of_a_flow_are_played(flow: Flow) -> None:
    case = FlowCase(
        name="doubles",
        given=(Given(node="start", msg={"payload": 4}),),
        expect=(Expected(node="out", messages=({"payload": 8},)),),
    )
    add_case(flow, case)
    assert repr(flow.test()) == "✓ doubles\n1 passed, 0 failed"
    assert len(flow.test(only="other")) == 0


@pytest.mark.exhaustive
def test_a_part_of_a_flow_begins_as_one_and_tells_steps_what_they_need_not_do_again():
    flow = Flow("parts")
    seen = flow.add("python", id="seen", code="return {'payload': env.get('VGD_RUN_SINCE')}")
    out = flow.add("debug", id="out")
    for id in ("one", "two"):
        flow.add("inject", id=id) >> seen
    seen >> out
    with flow.run_part("out", "to") as run:
        assert run.wait()
        first, second = run.messages("out")
    assert (first["payload"], first["_msgid"]) == ("0", second["_msgid"])
    with flow.run_part("seen", "from") as run:
        assert run.wait()
        assert run.values("out") == ["inf"]


def test_a_chart_has_room_for_its_picture() -> None:
    flow = Flow("charts")
    start = flow.add("inject")
    plot, out = flow.add("plot"), flow.add("debug")
    start >> plot
    start >> out
    assert out.entry["y"] - plot.entry["y"] > 160
