"""Starters and flow files open as notebooks."""

import json

import pytest
from axe import prepare, violations
from lab_driver import Lab, open_lab, picture
from playwright.sync_api import Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

FLOW = [
    {"id": "t", "type": "tab", "label": "Flow 1"},
    {"id": "a1", "type": "inject", "z": "t", "name": "tick", "x": 120, "y": 260, "wires": [["b2"]]},
    {"id": "b2", "type": "debug", "z": "t", "name": "out", "x": 400, "y": 80, "wires": []},
]


def test_a_flow_file_opens_as_a_notebook_with_its_positions(lab: Lab, page: Page) -> None:
    (lab.root / "converted.flow.json").write_text(json.dumps(FLOW), "utf-8")
    open_lab(page, lab, "converted.flow.json")
    page.locator(".lm-DockPanel-tabBar").get_by_text("converted.flow.json").click(button="right")
    page.get_by_role("menuitem", name="Open Flow as Notebook").click()
    notebook = page.locator(".jp-Notebook")
    expect(notebook.locator(".cm-content").first).to_contain_text('Flow("converted")')
    tick, out = (notebook.get_by_test_id(f"node-{id}") for id in ("tick", "out"))
    expect(tick).to_be_visible()
    assert tick.bounding_box()["y"] > out.bounding_box()["y"] + 50
    picture(page, "flow-as-notebook")


@pytest.mark.exhaustive
def test_a_starter_of_the_launcher_is_a_notebook_that_runs(lab: Lab, page: Page) -> None:
    open_lab(page, lab)
    prepare(page)
    page.locator(".jp-LauncherCard", has_text="Starters").click()
    expect(page.get_by_test_id("starter-table-report")).to_be_visible()
    assert violations(page, "the starters", ".vgd-starters-dialog") == []
    picture(page, "starters-dialog")
    page.get_by_test_id("starter-table-report").press("Enter")
    notebook = page.locator(".jp-Notebook")
    expect(notebook.locator(".jp-CodeCell").first).to_contain_text("read_table(")
    expect(page.get_by_test_id("dock").get_by_test_id("run-state")).to_contain_text("Finished")
    picture(page, "starter-notebook")
