"""Table steps say what they do, and wiring decides which table of a join is which."""

from __future__ import annotations

import pytest
from axe import prepare, violations
from lab_driver import Lab, open_lab, picture, stand_still, tidy, write_json
from playwright.sync_api import Locator, Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]


def node(id, type, x, y, *targets, **fields):
    return {"id": id, "type": type, "z": "t", "x": x, "y": y, "wires": [targets], **fields}


def drag(page: Page, start: Locator, end: Locator) -> None:
    start.hover()
    page.mouse.down()
    box = end.bounding_box()
    page.mouse.move(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2, steps=6)
    page.mouse.up()


def test_wiring_decides_which_table_is_which(lab: Lab, page: Page) -> None:
    rule = {"column": "distance", "test": ">", "value": "500"}
    mean = {"function": "mean", "column": "arr_delay"}
    write_json(
        lab.root / "ports/a.flow.json",
        [
            {"id": "t", "type": "tab"},
            node("flights", "read table", 100, 100, "far", path="flights.csv"),
            node("far", "filter rows", 320, 100, "group", rules=[rule]),
            node("group", "group rows", 540, 100, by=["carrier"], summaries=[mean]),
            node("airlines", "read table", 540, 220, path="airlines.csv"),
            node("join", "join tables", 800, 160, keys=[{"column": "carrier"}]),
        ],
    )
    tidy(page, lab)
    open_lab(page, lab, "ports/a.flow.json")
    prepare(page)
    editor = page.get_by_test_id("flow-editor")
    expect(editor.get_by_test_id("summary-far")).to_have_text("distance > 500")
    expect(editor.get_by_test_id("summary-group")).to_have_text("by carrier: mean arr_delay")
    expect(editor.get_by_test_id("summary-join")).to_have_text("on carrier, left")
    assert editor.get_by_test_id("summary-group").evaluate("e => e.scrollWidth <= e.clientWidth")
    stand_still(page)

    def expect_table(label: str, input: str) -> None:
        name = f"Wire from {label} to join on carrier, {input} table"
        expect(editor.get_by_label(name, exact=True)).to_have_count(1)

    output = editor.get_by_test_id("node-airlines").locator(".react-flow__handle-right")
    drag(page, output, editor.get_by_test_id("input-second-join"))
    expect_table("airlines.csv", "second")
    drag(page, editor.get_by_test_id("summary-group"), editor.get_by_test_id("input-first-join"))
    expect_table("group by carrier", "first")
    picture(page, "join-ports")
    assert violations(page, "a join with two inputs") == []

    editor.get_by_test_id("node-join").click(button="right")
    page.get_by_test_id("menu-for-wires").click()
    page.get_by_test_id("menu-swap-tables").click()
    expect_table("airlines.csv", "first")
    expect_table("group by carrier", "second")

    editor.get_by_test_id("node-airlines").click()
    page.keyboard.press("w")
    editor.get_by_test_id("chooser-search").fill("join")
    expect(editor.get_by_test_id("chooser").get_by_role("option")).to_contain_text(["second table"])
    page.keyboard.press("Enter")
    expect_table("airlines.csv", "second")
    expect_table("group by carrier", "first")

    editor.get_by_test_id("node-join").dblclick()
    editor.get_by_test_id("field-how").select_option(label="Only matching rows (inner join)")
    expect(editor.get_by_test_id("summary-join")).to_have_text("on carrier, inner")
    editor.get_by_test_id("form-cancel").click()
    expect(editor.get_by_test_id("summary-join")).to_have_text("on carrier, left")

    # A wire that is dragged to the other port swaps the tables.
    stand_still(page)
    drag(page, output, editor.get_by_test_id("input-first-join"))
    expect_table("airlines.csv", "first")
    expect_table("group by carrier", "second")

    # A palette item that is dropped on the second port replaces that table.
    item = editor.get_by_test_id("palette").get_by_text("read table", exact=True).first
    drag(page, item, editor.get_by_test_id("input-second-join"))
    expect_table("read table", "second")
    expect_table("airlines.csv", "first")
