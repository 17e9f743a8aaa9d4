"""A tab of hundreds of nodes: what is far away is drawn when the view comes there."""

from __future__ import annotations

import pytest
from lab_driver import Lab, picture, stand_still, use_tool
from playwright.sync_api import Page, expect
from test_editing import Editor, node
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

ROW = 20
NODES = 400


def large_flow() -> list[dict[str, object]]:
    """A grid of nodes, `a` at its upper left corner, `z` at its lower right one."""
    names = ["a", *(f"n{index}" for index in range(1, NODES - 1)), "z"]
    return [
        {"id": "t", "type": "tab", "label": "Large"},
        *(
            node(name, "change", 100 + index % ROW * 200, 60 + index // ROW * 70, [following])
            for index, (name, following) in enumerate(zip(names, [*names[1:], "a"], strict=True))
        ),
    ]


@pytest.mark.long("web/canvas/scale.test.ts", "web/canvas/nearby.test.ts")
def test_a_large_tab_is_seen_moved_and_edited_everywhere(lab: Lab, page: Page) -> None:
    editor = Editor(page, lab, "large.flow.json", large_flow())
    editor.area.get_by_test_id("tool-fit").click()
    expect(editor.node("z")).to_be_in_viewport()
    use_tool(editor.area, "search")
    editor.area.get_by_test_id("chooser-search").fill('"id":"n84"')
    page.keyboard.press("Enter")
    stand_still(page)
    expect(editor.node("z")).to_have_count(0)

    # 1. What comes into view while the hand still moves is there, and can be dragged.
    x, y = editor.place(editor.area.get_by_test_id("stage"))
    page.mouse.move(x, y)
    page.mouse.down(button="middle")
    page.mouse.move(x - 400, y - 200, steps=12)
    expect(editor.node("n147")).to_be_in_viewport()
    page.mouse.up(button="middle")
    place = editor.place(editor.node("n147"))
    editor.stroke(place, (place[0] + 60, place[1] + 30))
    wait_until(lambda: editor.entries()["n147"]["x"] != 100 + 7 * 200, "the node elsewhere")

    # 2. The map leads to the other end.
    editor.area.get_by_test_id("tool-minimap").click()
    box = editor.area.get_by_test_id("map").bounding_box()
    assert box is not None
    page.mouse.click(box["x"] + box["width"] * 0.9, box["y"] + box["height"] * 0.85)
    expect(editor.node("z")).to_be_in_viewport()
    picture(page, "large-map")

    # 3. From afar nodes are boxes: they are there when the wheel rests, and open by a double click.
    page.mouse.move(x, y)
    for _ in range(8):
        page.mouse.wheel(0, 120)
    expect(editor.area.get_by_test_id("stage")).to_have_attribute("data-moving", "")
    expect(editor.area.locator(".vgd-far").first).to_be_visible()
    picture(page, "large-far")
    editor.node("n210").dblclick()
    expect(editor.area.get_by_test_id("node-form")).to_be_visible()
    page.keyboard.press("Escape")

    # 4. All is selected and moved as one, also what is not drawn.
    editor.command("Fit to view")
    page.keyboard.press("Control+a")
    before = editor.entries()
    place = editor.place(editor.node("n210"))
    editor.stroke(place, (place[0] + 50, place[1] + 50))
    wait_until(lambda: editor.entries()["z"]["x"] != before["z"]["x"], "the last one moved, too")
    assert editor.entries()["a"]["x"] != before["a"]["x"]
