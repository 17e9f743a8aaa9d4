"""Editing on the canvas in a real browser: groups and wires, with the mouse."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

import pytest
from lab_driver import (
    Lab,
    open_lab,
    picture,
    read_whole,
    stand_still,
)
from playwright.sync_api import Locator, Page, expect
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared]


def node(id: str, kind: str, x: int, y: int, *wires: list[str], **more: Any) -> dict[str, Any]:
    return {"id": id, "type": kind, "z": "t", "name": id, "x": x, "y": y, "wires": [*wires], **more}


FLOW = [
    {"id": "t", "type": "tab", "label": "Main"},
    {"id": "u", "type": "tab", "label": "Other"},
    node("a", "inject", 140, 100, ["b", "c"], props=[{"p": "payload"}], payload="1"),
    node("b", "change", 360, 60, ["d"]),
    node("c", "change", 360, 160, []),
    node("d", "debug", 700, 60),
    node("l", "link out", 700, 260, links=["m"]),
    node("m", "link in", 140, 260, [], links=["l"]),
    node("s", "change", 140, 360, []),
]


IS_FITTED = """() =>
  !document.querySelector('.react-flow__viewport').style.transform.startsWith('translate(0px, 0px)')
"""


class Editor:
    """The canvas of a document, and what is saved of it."""

    def __init__(
        self, page: Page, lab: Lab, name: str, flow: Sequence[dict[str, Any]] = FLOW
    ) -> None:
        (lab.root / name).write_text(json.dumps(flow), "utf-8")
        open_lab(page, lab, name)
        self.page, self.file = page, lab.root / name
        self.area = page.get_by_test_id("flow-editor")
        expect(self.node("a")).to_be_visible()
        expect(self.area.get_by_test_id("palette-debug")).to_be_visible()
        page.wait_for_function(IS_FITTED)
        stand_still(page)

    def node(self, id: str) -> Locator:
        return self.area.get_by_test_id(f"node-{id}")

    def place(self, locator: Locator) -> tuple[float, float]:
        stand_still(self.page)
        box = locator.bounding_box()
        assert box is not None
        return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2

    def stroke(self, *points: tuple[float, float], keys: str = "") -> None:
        """Drag the mouse through points of the page while keys are held."""
        for key in keys.split():
            self.page.keyboard.down(key)
        self.page.mouse.move(*points[0])
        self.page.mouse.down()
        self.page.mouse.move(points[0][0] + 2, points[0][1] + 2)
        for point in points[1:]:
            self.page.mouse.move(*point, steps=6)
        self.page.mouse.up()
        for key in keys.split():
            self.page.keyboard.up(key)

    def entries(self) -> dict[str, dict[str, Any]]:
        return {entry["id"]: entry for entry in read_whole(self.file)}

    def of_type(self, kind: str) -> list[dict[str, Any]]:
        return [entry for entry in self.entries().values() if entry["type"] == kind]

    def command(self, name: str) -> None:
        """Run a command from the list of commands."""
        self.page.keyboard.press("F1")
        self.area.get_by_test_id("chooser-search").fill(name)
        self.page.keyboard.press("Enter")


@pytest.mark.long("web/canvas/groups.test.tsx")
def test_groups_are_made_moved_and_filled_with_the_mouse(lab: Lab, page: Page) -> None:
    editor = Editor(page, lab, "groups.flow.json")

    # 1. A lasso around two nodes, and the key.
    b, c = editor.place(editor.node("b")), editor.place(editor.node("c"))
    corners = [(b[0] - 90, b[1] - 40), (b[0] + 90, b[1] - 40), (c[0] + 90, c[1] + 40)]
    editor.stroke(*corners, (c[0] - 90, c[1] + 40), keys="Control")
    page.keyboard.press("Control+Shift+G")
    group = editor.area.locator(".vgd-group")
    expect(group).to_have_count(1)
    wait_until(lambda: editor.of_type("group"), "the group in the file")
    assert editor.of_type("group")[0]["nodes"] == ["b", "c"]

    # 2. The frame takes what is in it along.
    before = editor.entries()
    box = group.bounding_box()
    assert box is not None
    grip = (box["x"] + box["width"] - 8, box["y"] + box["height"] / 2)
    editor.stroke(grip, (grip[0] + 30, grip[1] + 60))
    wait_until(lambda: editor.entries()["b"]["y"] != before["b"]["y"], "the move")
    moved = {id: editor.entries()[id]["y"] - before[id]["y"] for id in ("a", "b", "c")}
    assert moved["a"] == 0
    assert moved["b"] == moved["c"] > 0

    # 3. A node dropped on it joins; colour and name are given in place.
    editor.stroke(editor.place(editor.node("s")), editor.place(editor.node("c")))
    wait_until(lambda: editor.entries()["s"].get("g"), "the third member")
    box = group.bounding_box()
    assert box is not None
    page.mouse.click(box["x"] + 8, box["y"] + box["height"] - 8)
    editor.area.get_by_test_id("group-color").click()
    editor.area.get_by_test_id("swatch-green").click()
    editor.area.get_by_test_id("group-rename").click()
    expect(editor.area.locator("input:focus")).to_have_count(1)
    page.keyboard.type("Clean")
    page.keyboard.press("Enter")
    picture(page, "editing-group")
    wait_until(lambda: editor.of_type("group")[0].get("name") == "Clean", "the name")
    assert editor.of_type("group")[0]["style"]["stroke"] == "#57ab5a"

    # 4. Ungroup, then undo.
    page.keyboard.press("Control+Shift+U")
    expect(group).to_have_count(0)
    page.keyboard.press("Control+z")
    expect(group).to_have_count(1)


def test_wires_are_cut_healed_and_led_through_junctions(lab: Lab, page: Page) -> None:
    editor = Editor(page, lab, "wires.flow.json")
    wires = editor.area.locator(".react-flow__edge")
    expect(wires).to_have_count(3)

    # 1. Alt and Shift put a junction into both wires of one output.
    a = editor.place(editor.node("a"))
    near = a[0] + 80
    editor.stroke((near, a[1] - 50), (near, a[1] + 50), keys="Alt Shift")
    wait_until(lambda: editor.of_type("junction"), "the junction")
    [junction] = editor.of_type("junction")
    assert junction["wires"] == [["b", "c"]]
    assert editor.entries()["a"]["wires"] == [[junction["id"]]]

    # 2. Ctrl+Delete takes it away and joins what it joined.
    editor.node(junction["id"]).click()
    page.keyboard.press("Control+Delete")
    wait_until(lambda: editor.entries()["a"]["wires"] == [["b", "c"]], "the wires of before")

    # 3. A node without wires goes into the wire that it is dropped on.
    b, d = editor.place(editor.node("b")), editor.place(editor.node("d"))
    middle = ((b[0] + d[0]) / 2, d[1])
    editor.stroke(editor.place(editor.node("s")), middle)
    wait_until(lambda: editor.entries()["s"]["wires"] == [["d"]], "the splice")
    assert editor.entries()["b"]["wires"] == [["s"]]

    # 4. A wire let go on the body of a node leads there; one picked up at its end goes in the void.
    def port(id: str, side: str) -> tuple[float, float]:
        return editor.place(editor.node(id).locator(f".react-flow__handle-{side}"))

    page.mouse.move(*port("c", "right"))
    page.mouse.down()
    page.mouse.move(*editor.place(editor.node("a")), steps=4)
    expect(editor.area.locator(".vgd-hint")).to_contain_text("no input")
    page.mouse.move(*port("d", "left"), steps=4)
    page.keyboard.press("Escape")  # leaves all as it was
    page.mouse.up()
    expect(wires).to_have_count(4)
    editor.stroke(port("c", "right"), editor.place(editor.node("d")))
    wait_until(lambda: editor.entries()["c"]["wires"] == [["d"]], "the wire to the body")
    end = port("c", "left")
    editor.stroke((end[0] - 12, end[1]), (end[0] - 30, end[1] + 90))
    wait_until(lambda: editor.entries()["a"]["wires"] == [["b"]], "the wire to go")
    expect(editor.area.get_by_test_id("chooser")).to_have_count(0)
    page.keyboard.press("Control+z")
    wait_until(lambda: editor.entries()["a"]["wires"] == [["b", "c"]], "the undo")

    # 5. Alt cuts; a link node shows its link.
    s = editor.place(editor.node("s"))
    between = (s[0] + d[0]) / 2
    editor.stroke((between, d[1] - 30), (between, d[1] + 30), keys="Alt")
    wait_until(lambda: editor.entries()["s"]["wires"] == [[]], "the cut")
    editor.node("l").click()
    expect(editor.area.get_by_test_id("link-wire")).to_have_count(1)
    picture(page, "editing-wires")
