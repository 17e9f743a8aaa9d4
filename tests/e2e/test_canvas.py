"""The canvas in a notebook's output: edits reach Python, Python's reach it, runs show on it."""

from __future__ import annotations

import re

import pytest
from lab_driver import (
    Lab,
    begin_cell,
    choose_command,
    open_canvas,
    output,
    picture,
    run_cell,
    set_theme,
    stand_still,
    write_notebook,
)
from playwright.sync_api import Locator, Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

FLOW = """from vgd_kernel import Flow
flow = Flow("doubling")
def double(msg):
    msg["payload"] *= 2
    return msg
start = flow.add("inject", name="start", props=[{"p": "payload"}], payload="5", payloadType="num")
start >> double
out = flow.add("debug", name="out", x=600, y=200)
flow"""


def open_flow(page: Page, lab: Lab, name: str, *cells: str) -> Locator:
    """Open a notebook whose first cell shows the flow and return its canvas."""
    editor = open_canvas(page, lab, write_notebook(lab, name, FLOW, *cells), "double")
    editor.get_by_test_id("tool-fit").click()
    stand_still(page)
    return editor


def drag(page: Page, start: Locator, x: float, y: float) -> None:
    """Drag with the mouse from the middle of an element by some pixels."""
    box = start.bounding_box()
    assert box is not None
    middle = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
    page.mouse.move(*middle)
    page.mouse.down()
    page.mouse.move(middle[0] + x / 2, middle[1] + y / 2, steps=4)
    page.mouse.move(middle[0] + x, middle[1] + y, steps=4)
    page.mouse.up()


def test_edits_reach_python_and_those_of_python_the_canvas(lab: Lab, page: Page) -> None:
    look = (
        "e = {i: dict(flow.entry(i)) for i in ('double', 'out', 'start')}\n"
        "print(e['out']['x'] != 600, e['double']['wires'], e['start']['payload'], "
        "type(e['out']['x']).__name__)"
    )
    change = (
        "flow['out'].set(name='renamed'); flow.insert({'id': 'al', 'type': 'alien', 'z': 'tab',"
        " 'x': 200, 'y': 200, 'keep': [1], 'wires': []}); start >> out"
    )
    count = "print(len(flow), 'out' in flow, dict(flow.entry('al'))['keep'])"
    editor = open_flow(page, lab, "edit.ipynb", look, change, count)
    wires = editor.locator(".react-flow__edge")

    # 1. A drag, a wire from port to port, a field of a form: the Python object has followed.
    drag(page, editor.get_by_test_id("node-out"), -20, 40)
    source = editor.locator('.react-flow__node[data-id="double"] .react-flow__handle-right')
    target = editor.locator('.react-flow__node[data-id="out"] .react-flow__handle-left')
    source.drag_to(target)
    expect(wires).to_have_count(2)
    editor.get_by_test_id("node-start").dblclick()
    form = editor.get_by_test_id("node-form")
    form.get_by_test_id("field-props.0.v").fill("21")
    picture(page, "canvas-form")
    form.get_by_test_id("form-done").click()
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text("True [['out']] 21 int")

    # 2. What Python changes appears, a node of an unknown type too.
    run_cell(page, 2)
    expect(editor.get_by_test_id("node-out")).to_contain_text("renamed")
    expect(wires).to_have_count(3)
    expect(editor.get_by_test_id("node-al")).to_contain_text("alien")
    expect(editor.get_by_test_id("problem-al")).to_be_visible()

    # 3. Undo takes back one's own edit in Python too; the unknown node keeps its fields.
    editor.get_by_test_id("node-out").click()
    page.keyboard.press("Delete")
    expect(editor.get_by_test_id("node-out")).to_have_count(0)
    run_cell(page, 3)
    expect(output(page, 3)).to_have_text("4 False [1]")
    editor.get_by_test_id("tool-undo").click()
    expect(editor.get_by_test_id("node-out")).to_be_visible()
    run_cell(page, 3)
    expect(output(page, 3)).to_have_text("5 True [1]")

    # 4. JupyterLab's own keys work in the canvas; its palette has the commands of the canvas.
    editor.get_by_test_id("node-out").click()
    files = page.locator("#filebrowser")
    expect(files).to_be_visible()
    page.keyboard.press("Control+b")
    expect(files).to_be_hidden()
    page.keyboard.press("Control+b")
    expect(files).to_be_visible()
    choose_command(page, "Flow: Connect to")
    expect(editor.get_by_test_id("chooser-search")).to_be_focused()
    page.keyboard.press("Escape")

    # 5. The canvas follows the theme.
    ground = editor.evaluate("element => getComputedStyle(element).backgroundColor")
    set_theme(page, "Dark")
    expect(editor).to_have_attribute("data-theme", "dark")
    expect(editor).not_to_have_css("background-color", ground)
    picture(page, "canvas-dark")
    set_theme(page, "Light")


def test_a_run_its_errors_and_the_death_of_its_kernel_show_on_the_canvas(
    lab: Lab, page: Page
) -> None:
    editor = open_flow(
        page,
        lab,
        "live.ipynb",
        "flow['double'] >> out",
        "print(flow.live, flow.live.values('out'))\nflow.live.send('double', {'payload': None})",
        "flow.update('out', {'active': 'maybe'})",
        "import os; os.kill(os.getpid(), 9)",
    )
    state = editor.get_by_test_id("run-state")
    run_cell(page, 1)

    # 1. Run from the canvas, and press the inject button.
    editor.get_by_test_id("tool-run").click()
    expect(state).to_have_text("Ready")
    editor.get_by_test_id("press-start").click()

    # 2. Counts stand at the nodes, the message in the debug panel.
    expect(editor.get_by_test_id("count-double")).to_have_text("1")
    editor.get_by_test_id("tool-debug").click()
    expect(editor.get_by_test_id("debug-message")).to_contain_text("10")
    expect(state).to_have_text(re.compile(r"^Finished in \d+\.\d s$"))
    expect(editor.get_by_test_id("tool-run")).to_have_text("Run")
    picture(page, "canvas-running")

    # 3. Python has the same run, whose error stands on the canvas; stopping it there stops it.
    run_cell(page, 2)
    expect(output(page, 2)).to_have_text(re.compile(r'^<LiveRun "doubling" finished in .*> \[10\]'))
    expect(editor.get_by_test_id("log-line").first).to_contain_text("NoneType")
    expect(state).to_have_attribute("data-verdict", "failed")
    picture(page, "canvas-error")
    editor.get_by_test_id("tool-stop").click()
    expect(state).to_have_text(re.compile(r"^“.+” failed$"))

    # 4. A node with a wrong field is marked, and the others run.
    run_cell(page, 3)
    editor.get_by_test_id("tool-run").click()
    expect(state).to_have_text(re.compile("1 problem.*Ready"))
    expect(editor.get_by_test_id("problem-out")).to_be_visible()
    editor.get_by_test_id("press-start").click()
    expect(editor.get_by_test_id("count-double")).to_have_text("1")

    # 5. The kernel dies.
    begin_cell(page, 4)
    dialog = page.locator(".jp-Dialog")
    expect(dialog).to_contain_text("Restart")
    dialog.get_by_role("button", name="Ok").click()
    expect(page.get_by_test_id("saved-bar")).to_contain_text("Run the cells to edit")
    expect(editor.get_by_test_id("node-out")).to_be_visible()
    picture(page, "canvas-kernel-gone")
