"""A notebook that is opened again shows its flows, whatever its kernel does."""

from __future__ import annotations

import json
from pathlib import Path

import nbformat
import pytest
from lab_driver import (
    Lab,
    begin_cell,
    choose,
    name_field,
    open_canvas,
    open_lab,
    output,
    read_whole,
    restart_kernel,
    run_cell,
    stand_still,
    tidy,
    wait_for_kernel,
    write_json,
    write_notebook,
)
from nbconvert import HTMLExporter
from playwright.sync_api import Page, expect
from test_document import rename
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]

FLOW_MIME = "application/vnd.visualgriddev.flow+json"

FLOW = """from vgd_kernel import Flow
flow = Flow("{name}")
start = flow.add("inject", name="start", props=[{{"p": "payload"}}], payload="5", payloadType="num")
start >> flow.add("debug", name="out", id="out")
flow"""


def saved_names(lab: Lab, name: str) -> list[str]:
    """Return the names of the nodes that the outputs of a notebook hold."""
    cells = read_whole(lab.root / name)["cells"]
    outputs = [output for cell in cells for output in cell.get("outputs", ())]
    flows = [each["data"][FLOW_MIME] for each in outputs if FLOW_MIME in each.get("data", ())]
    return [entry.get("name", "") for flow in flows for entry in flow["entries"]]


CONSOLE_IS_READY = """() => [...window.jupyterapp.shell.widgets('main')].some(
  each => each.console?.sessionContext.kernelDisplayStatus === 'idle'
)"""

CLOSE = """() => {
  const [first, ...others] = [...window.jupyterapp.shell.widgets('main')];
  for (const other of others) other.dispose();
  first.close();
}"""


def save(page: Page) -> None:
    """Save the notebook."""
    page.evaluate(
        "async () => void (await window.jupyterapp.commands.execute('docmanager:save-all'))"
    )


def expect_live(page: Page) -> None:
    """Wait until the canvas is the kernel's."""
    expect(page.get_by_test_id("tool-run")).to_be_visible()
    expect(page.get_by_test_id("saved-bar")).to_have_count(0)


@pytest.mark.long("web/lab/cell.test.ts", "web/lab/widgetState.test.ts")
def test_a_flow_is_there_without_its_kernel_and_one_button_brings_it_to_life(
    lab: Lab, page: Page
) -> None:
    name = write_notebook(
        lab,
        "reopened.ipynb",
        "from pathlib import Path\nassert Path('data.txt').exists(), 'no data.txt'",
        FLOW.format(name="reopened"),
        "import time\nprint('busy')\nwhile not Path('data.txt').exists():\n    time.sleep(0.1)",
    )
    (lab.root / "data.txt").touch()
    open_lab(page, lab, name)
    wait_for_kernel(page)
    choose(page, "Run", "Run All Cells")
    expect_live(page)

    # 1. What is edited stands in the notebook, without another run of the cell.
    rename(page.get_by_test_id("flow-editor"), "out", "the end")
    wait_until(lambda: "the end" in saved_names(lab, name), "the notebook")

    # 2. The next day it is drawn as it was, and can be looked into.
    tidy(page, lab)
    (lab.root / "data.txt").unlink()
    open_lab(page, lab, name)
    wait_for_kernel(page)  # the canvas is drawn anew when that comes
    bar = page.get_by_test_id("saved-bar")
    expect(bar).to_contain_text("Run the cells to edit")
    editor = page.get_by_test_id("flow-editor")
    expect(editor.get_by_test_id("node-out")).to_contain_text("the end")
    stand_still(page)
    editor.get_by_test_id("node-start").dblclick()
    expect(name_field(editor)).to_be_disabled()

    # 3. A cell above fails: the flow stays, and says which.
    page.get_by_test_id("run-cells").click()
    expect(bar).to_contain_text("AssertionError: no data.txt")
    (lab.root / "data.txt").touch()
    page.get_by_test_id("run-cells").click()
    expect_live(page)
    expect(editor.get_by_test_id("node-out")).to_contain_text("the end")

    # 4. A restart of the kernel leaves what was there.
    restart_kernel(page)
    expect(bar).to_contain_text("Run the cells to edit")
    expect(editor.get_by_test_id("node-out")).to_contain_text("the end")
    page.get_by_test_id("run-cells").click()
    expect_live(page)

    # 5. A page that is loaded while a cell runs has the flow at once, and live after that cell.
    (lab.root / "data.txt").unlink()
    begin_cell(page, 2)
    expect(output(page, 2)).to_have_text("busy")
    open_lab(page, lab, name)
    expect(editor.get_by_test_id("node-out")).to_contain_text("the end")
    (lab.root / "data.txt").touch()
    expect_live(page)
    page.get_by_test_id("tool-run").click()
    expect(page.get_by_test_id("run-state")).to_contain_text("Ready")


@pytest.mark.long("e2e/test_stored_changes.py", "web/lab/cell.test.ts")
def test_all_views_show_one_flow_and_an_edit_is_asked_about_and_exported(
    plain_lab: Lab, page: Page
) -> None:
    settings = Path(plain_lab.environment["JUPYTERLAB_SETTINGS_DIR"]) / "@jupyter-widgets"
    write_json(settings / "jupyterlab-manager/plugin.jupyterlab-settings", {"saveState": True})
    name = write_notebook(plain_lab, "views.ipynb", FLOW.format(name="views"))
    editor = open_canvas(page, plain_lab, name, "out")
    first = page.locator(".jp-Notebook .jp-InputArea-editor").first

    # 1. A copy of the output, a second view of the notebook and a console have the same flow.
    for command in ("notebook:create-output-view", "docmanager:clone", "notebook:create-console"):
        first.click()
        page.evaluate("async id => void (await window.jupyterapp.commands.execute(id))", command)
    page.wait_for_function(CONSOLE_IS_READY)
    prompt = page.locator(".jp-CodeConsole-input .cm-content")
    prompt.fill("flow")
    prompt.press("Shift+Enter")
    expect(page.get_by_test_id("tool-run")).to_have_count(4)
    rename(editor, "out", "the end")
    expect(page.get_by_test_id("node-out").filter(has_text="the end")).to_have_count(4)

    # 2. Who closes the notebook is asked, also when it was saved before that edit.
    wait_until(lambda: "the end" in saved_names(plain_lab, name) or save(page), "the notebook")
    save(page)  # it waits for those under way, which would take the next edit along
    rename(editor, "out", "at last")
    page.evaluate(CLOSE)
    dialog = page.locator(".jp-Dialog")
    expect(dialog).to_contain_text("Save your work")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)

    # 3. A page that is made of the notebook shows the picture, not a widget without a kernel.
    notebook = nbformat.reads(json.dumps(read_whole(plain_lab.root / name)), 4)
    assert notebook.cells[0].outputs
    made, _ = HTMLExporter().from_notebook_node(notebook)
    assert "data:image/svg+xml;base64," in made
    assert "widget-view" not in made


@pytest.mark.exhaustive
def test_a_notebook_without_the_extension_has_the_widget(lab: Lab, other_page: Page) -> None:
    page = other_page  # the shared one has loaded the extension
    config = Path(lab.environment["JUPYTER_CONFIG_DIR"]) / "labconfig" / "page_config.json"
    before = json.loads(config.read_text("utf-8"))
    disabled = {**before["disabledExtensions"], "@visualgriddev/labextension:output": True}
    name = write_notebook(lab, "widget.ipynb", FLOW.format(name="widget"))
    write_json(config, {**before, "disabledExtensions": disabled})
    try:
        open_lab(page, lab, name)
    finally:
        write_json(config, before)
    wait_for_kernel(page)
    run_cell(page, 0)
    expect(page.get_by_test_id("tool-run")).to_be_visible()
    expect(page.locator(".vgd-output")).to_have_count(0)
    page.get_by_test_id("tool-run").click()
    expect(page.get_by_test_id("run-state")).to_contain_text("Ready")
    page.get_by_test_id("press-start").click()
    expect(page.get_by_test_id("count-out")).to_have_text("1")
    tidy(page, lab)
