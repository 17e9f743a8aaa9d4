"""The code and the canvas are on one screen: from the launcher, and after one click."""

import pytest
from axe import prepare, violations
from lab_driver import (
    FRONT_DOCK,
    Lab,
    code_cell,
    open_canvas,
    open_lab,
    picture,
    read_whole,
    restart_kernel,
    set_theme,
    tidy,
    wait_for_cell,
    write_notebook,
)
from playwright.sync_api import Page, expect
from test_sources import drag_from_file_browser
from test_table_report import User
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]

SALES = "region,units\nnorth,3\nsouth,5\nnorth,4\n"

LONG_CELL = (
    'from vgd_kernel import Flow\n\nflow = Flow("long")\ntick = flow.inject(name="tick")\n'
    + "# more code\n" * 60
    + 'tick.debug(name="out")\nflow'
)

STORED_LAYOUT = """async () => {
  const { values } = await window.jupyterapp.serviceManager.workspaces.list();
  return JSON.stringify(values.map(({ data }) => data['layout-restorer:data']));
}"""


def test_the_first_tile_starts_with_code_and_canvas(lab: Lab, page: Page) -> None:
    (lab.root / "docked.csv").write_text(SALES, "utf-8")
    page.set_viewport_size({"width": 1280, "height": 720})
    tidy(page, lab)
    (lab.root / "untitled.ipynb").unlink(missing_ok=True)
    open_lab(page, lab)
    page.evaluate("window.jupyterapp.commands.execute('filebrowser:go-to-path', {path: '/'})")
    prepare(page)
    user, dock = User(page), page.get_by_test_id("dock")
    code = code_cell(page, 0).locator(".jp-InputArea-editor")

    # 1. The launcher has three tiles, and the first opens an empty canvas beside its code.
    tiles = page.locator(".jp-Launcher-section").nth(1).locator(".jp-LauncherCard")
    expect(tiles).to_have_text(["Flow Notebook", "Starters", "Guide"])
    tiles.first.click()
    expect(dock.get_by_test_id("drop-zone")).to_be_in_viewport(ratio=1)
    expect(code_cell(page, 0).get_by_test_id("docked-bar")).to_be_visible()
    assert dock.bounding_box()["x"] > code.bounding_box()["x"] + code.bounding_box()["width"]
    assert violations(page, "the bar of a docked canvas", ".vgd-docked-bar") == []
    picture(page, "dock-blank")

    # 2. The code stays in view while forms write it.
    drag_from_file_browser(page, "docked.csv", user.area)
    expect(user.size).to_have_text("3 rows, 2 columns")
    picture(page, "dock-form")
    user.add_next("report")
    expect(code.get_by_text("report")).to_be_in_viewport()
    user.field("title").fill("Docked")
    user.form.get_by_test_id("form-done").click()
    expect(code).to_contain_text('report("Docked")')
    dock.get_by_test_id("tool-run").click()
    expect(dock.get_by_test_id("run-state")).to_contain_text("Finished")
    [report] = lab.root.glob("docked*.report.html")
    picture(page, "dock-ran")

    # 3. After a restart, the notebook alone writes the report, and the canvas is live again.
    report.unlink()
    code.click()
    restart_kernel(page)
    page.evaluate("window.jupyterapp.commands.execute('notebook:run-all-cells')")
    wait_for_cell(page, 1)
    assert "south" in report.read_text("utf-8")
    expect(dock.get_by_test_id("run-state")).to_contain_text("Finished")
    expect(page.get_by_test_id("flow-editor")).to_have_count(1)
    dock.locator("[data-node-type='read table']").click()
    expect(page.get_by_test_id("table-panel").get_by_text("south")).to_be_in_viewport()
    picture(page, "dock-data")
    set_theme(page, "Dark")
    page.set_viewport_size({"width": 1440, "height": 900})
    dock.get_by_test_id("tool-palette").click()
    picture(page, "dock-dark")
    set_theme(page, "Light")

    # 4. A second notebook shares both columns with the first, and shows its own canvas.
    front, column = page.locator(FRONT_DOCK), dock.bounding_box()
    tab_bars = page.locator(".lm-DockPanel-tabBar")
    tab_bars.filter(has_text="untitled.ipynb").locator(".lm-TabBar-addButton").click()
    page.locator(".jp-LauncherCard:visible", has_text="Flow Notebook").click()
    expect(front.get_by_test_id("drop-zone")).to_be_in_viewport(ratio=1)
    expect(tab_bars).to_have_count(2)
    assert front.bounding_box() == pytest.approx(column, abs=1)
    picture(page, "dock-second-notebook")

    # 5. Showing a notebook shows its canvas, and the notebook has the focus.
    tab_bars.get_by_text("untitled.ipynb").click()
    expect(front.locator("[data-node-type='read table']")).to_be_in_viewport()
    expect(page.locator(".jp-NotebookPanel:focus-within")).to_contain_text('report("Docked")')
    picture(page, "dock-first-again")


@pytest.mark.long("web/lab/dock.test.ts")
def test_one_click_docks_and_the_selection_follows_both_ways(lab: Lab, page: Page) -> None:
    editor = open_canvas(page, lab, write_notebook(lab, "long.ipynb", LONG_CELL), "out")
    dock, code = page.get_by_test_id("dock"), code_cell(page, 0).locator(".jp-InputArea-editor")

    # 1. Under the cell, a form shows the call that is out of view.
    editor.get_by_test_id("node-tick").dblclick()
    expect(editor.get_by_test_id("node-call")).to_contain_text('inject(name="tick")')
    picture(page, "dock-call-in-form")
    editor.get_by_test_id("form-cancel").click()

    # 2. Docked, a node scrolls to its call, and the text cursor selects a node.
    editor.get_by_test_id("tool-dock").click()
    for name in ("out", "tick"):
        dock.get_by_test_id(f"node-{name}").click()
        expect(code.get_by_text(f'"{name}"')).to_be_in_viewport()
    dock.get_by_test_id("node-out").click()
    dock.get_by_test_id("stage").click(position={"x": 9, "y": 120})  # below the tabs
    expect(dock.locator(".vgd-selected")).to_have_count(0)
    code.get_by_text('"out"').click()
    expect(dock.locator(".vgd-selected")).to_have_text("out")

    # 3. The canvas stays docked when the page is reloaded, and can move back.
    page.keyboard.press("Control+s")
    wait_until(lambda: read_whole(lab.root / "long.ipynb")["cells"][0]["outputs"], "the save")
    wait_until(lambda: "vgd-dock:long" in page.evaluate(STORED_LAYOUT), "the stored layout")
    page.reload()
    expect(dock.get_by_test_id("tool-run")).to_be_visible()
    dock.get_by_test_id("tool-dock").click()
    expect(dock).to_have_count(0)
    expect(code_cell(page, 0).get_by_test_id("node-out")).to_be_attached()
    expect(page.locator(".jp-NotebookPanel:focus-within")).to_have_count(1)
