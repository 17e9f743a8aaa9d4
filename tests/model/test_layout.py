"""Places for nodes that have none."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vgd_kernel import Flow
from vgd_kernel.model.document.geometry import node_height, node_width, port_share
from vgd_kernel.model.document.layout import FIRST_X, PICTURE_Y, STEP_X, STEP_Y, free_spot, place
from vgd_kernel.toolkit.convert.picture_layout import tidy_places
from vgd_kernel.toolkit.convert.svg import draw


def node(id: str, *targets: str, **fields: object) -> dict[str, object]:
    return {"id": id, "wires": [list(targets)], **fields}


def test_nodes_stand_in_columns_along_the_wires() -> None:
    places = place([node("a", "b", "c"), node("b", "d"), node("c", "d"), node("d")])
    assert [places[id][0] for id in "abcd"] == [
        FIRST_X + column * STEP_X for column in (0, 1, 1, 2)
    ]
    assert places["b"][1] != places["c"][1]


def test_a_node_that_has_a_place_keeps_it_and_the_others_stand_below() -> None:
    places = place([node("a", "b", x=5, y=900), node("b")])
    assert places["a"] == (5, 900)
    assert places["b"][1] > 900


def test_nodes_have_the_sizes_and_ports_that_the_canvas_draws() -> None:
    fixture = Path(__file__).parents[1] / "web" / "fixtures" / "geometry.json"
    geometry = json.loads(fixture.read_text("utf-8"))
    for case in geometry["widths"]:
        summary = case.get("summary", "")
        width = node_width(case["label"], has_summary=case["hasSummary"], summary=summary)
        assert width == case["width"]
    for case in geometry["heights"]:
        outputs, height = case["outputs"], case["height"]
        assert node_height(outputs) == height
        ports = [round(height * port_share(port, outputs)) for port in range(outputs)]
        assert ports == case["ports"]


def test_a_picture_has_the_second_table_below_the_step_before_its_join() -> None:
    senders = {"shops": [], "orders": [], "large": ["orders"], "join": ["large", "shops"]}
    senders |= {"plot": ["join"], "report": ["join", "plot"]}
    assert tidy_places(dict.fromkeys(senders, (100, 40)), senders) == {
        "orders": (50, 20),
        "large": (200, 20),
        "shops": (200, 90),
        "join": (350, 20),
        "plot": (500, 160),
        "report": (650, 20),
    }


def test_a_downward_picture_has_the_second_table_beside_the_step_before_its_join() -> None:
    senders = {"shops": [], "orders": [], "large": ["orders"], "join": ["large", "shops"]}
    assert tidy_places(dict.fromkeys(senders, (100, 40)), senders, "down") == {
        "orders": (50, 20),
        "large": (50, 90),
        "shops": (180, 90),
        "join": (50, 160),
    }


@pytest.mark.parametrize(
    ("steps", "options", "is_downward"),
    [
        (3, {"is_automatic": True}, False),
        (9, {"is_automatic": True}, True),
        (9, {}, False),
        (3, {"direction": "down"}, True),
    ],
)
def test_a_picture_runs_downward_as_stored_or_if_too_wide(steps, options, is_downward) -> None:
    flow = Flow("long")
    step = flow.inject()
    for _ in range(steps):
        step = step.delay()
    picture = ElementTree.fromstring(draw(flow, flow.registry, **options))
    assert (float(picture.get("height")) > float(picture.get("width"))) == is_downward


def test_a_loop_is_placed_too() -> None:
    places = place([node("a", "b"), node("b", "a")])
    assert len(set(places.values())) == 2


@given(st.lists(st.lists(st.integers(0, 9)), max_size=10))
def test_no_two_nodes_stand_at_one_place(wires: list[list[int]]) -> None:
    places = place([node(str(i), *map(str, targets)) for i, targets in enumerate(wires)])
    assert len(set(places.values())) == len(wires)


def test_nothing_is_put_under_a_picture_and_no_picture_over_what_stands_there() -> None:
    def spot(x: float, y: float, type: str, *there: tuple[str, float, float]) -> float:
        entries = [node(str(i), type=type, x=x, y=y) for i, (type, x, y) in enumerate(there)]
        return free_spot(x, y, type, entries, lambda type: type == "plot")[1]

    assert spot(100, 60 + STEP_Y, "debug", ("plot", 100, 60)) >= 60 + PICTURE_Y
    assert spot(100 + STEP_X, 60 + STEP_Y, "debug", ("plot", 100, 60)) >= 60 + PICTURE_Y
    assert spot(100 + STEP_X, 60, "debug", ("plot", 100, 60)) == 60  # beside the node itself
    assert spot(100, 60, "plot", ("debug", 100, 60 + STEP_Y)) > 60 + STEP_Y
    assert spot(100, 60, "debug", ("debug", 100, 60 + STEP_Y)) == 60
    assert spot(100, 60, "debug", ("notebook", 100, 60)) > 60 + STEP_Y, "below its links"


_TYPES = st.sampled_from(["debug", "plot", "notebook"])
_XS = st.sampled_from([-210, 100, 165, 165.0, 261.5, 375, 427, 524])
_YS = st.sampled_from([-70, 60, 60.0, 130, 199.5, 200, 270, 400])


def _first_free_row(flow: Flow, x: float, y: float, type: str) -> float:
    """Test every node for every row."""
    first_y = y

    def is_covered(picture: dict, other: dict) -> bool:
        across, down = other["x"] - picture["x"], other["y"] - picture["y"]
        return picture["type"] == "plot" and 0 < down < 200 and -105 < across < 262

    def collide(new: dict, old: dict) -> bool:
        down = new["y"] - old["y"]
        is_on_links = old["type"] == "notebook" and 0 < down <= 70
        is_close = abs(new["x"] - old["x"]) < 105 and (abs(down) < 35 or is_on_links)
        is_beside = new["y"] != first_y and abs(new["x"] - old["x"]) <= 210 and abs(down) < 35
        return is_close or is_beside or is_covered(new, old) or is_covered(old, new)

    while any(collide({"x": x, "y": y, "type": type}, old) for old in flow if "x" in old):
        y += STEP_Y
    return y


@given(st.lists(st.tuples(st.integers(0, 5), _TYPES, _XS, _YS), max_size=40))
def test_a_flow_finds_the_first_free_row_after_any_edits(edits: list[tuple]) -> None:
    flow = Flow()
    for action, type, x, y in edits:
        expected = repr((x, _first_free_row(flow, x, y, type)))
        spot = flow._free_spot(x, y, type)
        assert repr(spot) == expected
        assert repr(free_spot(x, y, type, flow, lambda type: type == "plot")) == expected
        ids = list(flow.by_id())
        if action > 2 or not ids:
            flow.insert({"id": flow._free_id("node"), "type": type, "x": spot[0], "y": spot[1]})
        elif action == 2:
            flow.remove(ids[len(ids) // 2])
        else:
            flow.update(ids[len(ids) // 2], {"y": y} if action else {"type": type})


def test_a_new_source_is_not_placed_before_the_branch_of_another() -> None:
    flow = Flow()
    alarm = flow.http_in("/alarm")
    alarm.debug()
    branch = alarm.debug()
    refund = flow.http_in("/refund")
    assert refund.entry["y"] == refund.debug().entry["y"] > branch.entry["y"]


def test_a_new_node_gets_the_id_and_the_place_of_a_removed_one() -> None:
    flow = Flow()
    source = flow.inject()
    _, second, _ = (dict(source.debug().entry) for _ in range(3))
    flow.remove(second["id"])
    assert source.debug().entry == second
    assert source.debug().id == "debug-4"
