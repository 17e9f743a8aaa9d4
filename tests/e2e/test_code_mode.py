"""In JupyterLab, every canvas action changes the code of the cells."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from lab_driver import (
    Lab,
    begin_cell,
    code_cell,
    name_field,
    open_canvas,
    open_lab,
    output,
    picture,
    read_whole,
    restart_kernel,
    run_cell,
    set_theme,
    source_of,
    stand_still,
    tidy,
    use_tool,
    wait_for_cell,
    wait_for_kernel,
    write_code,
    write_notebook,
)
from playwright.sync_api import Locator, Page, expect
from test_document import rename
from test_table_report import Builder
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]

FLOW = """from vgd_kernel import Flow, col

limit = 40  # 📦 per order
flow = Flow("orders")
(
    flow.read_table("sales.csv", name="sales")
    .filter_rows(col("units") > limit, name="large")  # keep this
    .debug(name="out")
)
flow"""

NOTEBOOK = "window.jupyterapp.shell.currentWidget"
HIGHLIGHTED = "() => [...CSS.highlights.get('vgd-selected') ?? []].map(String).join('|')"


def set_limit(editor: Locator, value: str) -> None:
    stand_still(editor.page)
    editor.get_by_test_id("node-large").dblclick()
    write_code(editor.get_by_test_id("field-expression"), f"units > {value}")
    editor.get_by_test_id("form-done").click()


def type_at_end(page: Page, index: int, text: str) -> None:
    code_cell(page, index).locator(".jp-InputArea-editor .cm-content").click()
    page.keyboard.press("Control+End")
    page.keyboard.insert_text(text)


TWO_LOADS = """from vgd_kernel import Flow

flow = Flow("loads")
north = flow.read_table("sales.csv", name="north")
south = flow.read_table("sales.csv", name="south")
flow.gather(north, south).debug(name="out")
flow"""


@pytest.mark.exhaustive
def test_waiting_and_retries_are_written_as_code(lab: Lab, page: Page) -> None:
    editor = open_canvas(page, lab, write_notebook(lab, "waiting.ipynb", TWO_LOADS), "out")
    find = editor.get_by_test_id

    find("node-out").dblclick()
    editor.get_by_text("Waiting and retries").click()
    editor.get_by_label("Wait for all inputs").check()
    editor.get_by_label("Retries", exact=True).fill("2")
    find("form-done").click()
    waiting = TWO_LOADS.replace("gather", "after").replace("debug(", "debug(retries=2, ")
    assert source_of(page, 0) == waiting
    expect(find("waits-out")).to_be_visible()

    stand_still(page)
    find("node-out").dblclick()
    find("field-vgd.retries").scroll_into_view_if_needed()
    picture(page, "code-waiting")
    set_theme(page, "Dark")
    picture(page, "code-waiting-dark")
    set_theme(page, "Light")
    editor.get_by_label("Wait for all inputs").uncheck()
    editor.get_by_label("Retries", exact=True).fill("")
    find("form-done").click()
    assert source_of(page, 0) == TWO_LOADS


def test_actions_change_the_code_and_undo_reverts_both(lab: Lab, page: Page) -> None:
    name = write_notebook(lab, "code.ipynb", FLOW, "limit, flow.entries()[2]['expression']")
    editor = open_canvas(page, lab, name, "out")
    find, code = editor.get_by_test_id, code_cell(page, 0).locator(".jp-InputArea-editor")

    # 1. A node and its call highlight each other.
    find("node-large").click()
    wait_until(lambda: 'limit, name="large")' in page.evaluate(HIGHLIGHTED), "the highlight")
    code.get_by_text('"sales.csv"').click()
    expect(editor.locator(".vgd-at-cursor .vgd-node-label")).to_have_text("sales")
    picture(page, "code-highlights")

    # 2. A value from Python shows its name, and the user decides what changes.
    find("node-large").dblclick()
    expect(find("binding-expression")).to_contain_text("limit = 40")
    picture(page, "code-binding")
    find("form-cancel").click()
    set_limit(editor, "55")
    find("code-choice").get_by_role("button", name="Cancel").click()
    assert source_of(page, 0) == FLOW
    find("notice-offer").click()
    expect(find("field-expression").locator(".cm-content")).to_have_text("units > 55")
    find("form-cancel").click()
    set_limit(editor, "70")
    picture(page, "code-choice")
    find("code-choice").locator(".vgd-code-option").first.click()
    raised = FLOW.replace("40", "70")
    assert source_of(page, 0) == raised
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text("(70, 'units > 70')")

    # 3. Actions in quick succession are written in order, and undone to the exact text.
    rename(editor, "out", "shown")
    renamed = raised.replace('"out"', '"shown"')
    assert source_of(page, 0) == renamed
    find("node-large").click()
    for key in ("ArrowDown", "Delete", "Control+z", "Control+Shift+z"):
        page.keyboard.press(key)
    call = '.filter_rows(col("units") > limit, name="large")  '
    assert source_of(page, 0) == renamed.replace(call, "")  # the chain stays connected
    for expected in (renamed, renamed, raised, FLOW):
        use_tool(editor, "undo")
        assert source_of(page, 0) == expected
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text("(40, 'units > 40')")
    expect(editor.locator(".react-flow__edge")).to_have_count(2)

    set_limit(editor, '5 and region = "north"')  # the kernel respells it with ==
    find("code-choice").locator(".vgd-code-option").first.click()
    assert '== "north"' in source_of(page, 0)
    use_tool(editor, "undo")
    assert source_of(page, 0) == FLOW

    # 4. Undo and redo in the cell take the canvas along.
    rename(editor, "out", "last")
    assert source_of(page, 0) == FLOW.replace('"out"', '"last"')
    code.get_by_text("vgd_kernel").click()
    page.keyboard.press("Control+z")
    expect(find("node-out")).to_have_text("out")
    page.keyboard.press("Control+Shift+z")
    expect(find("node-out")).to_have_text("last")

    # 5. A cell that has changed refuses the edit, until it has run.
    type_at_end(page, 0, '.inject(name="extra")\nflow')
    typed = source_of(page, 0)
    rename(editor, "out", "refused")
    expect(find("notice")).to_contain_text("changed since")
    expect(find("node-out")).to_have_text("last")
    assert source_of(page, 0) == typed
    picture(page, "code-refused")
    find("notice-offer").click()
    expect(find("node-extra")).to_be_attached()
    wait_for_cell(page, 0)
    rename(editor, "last", "accepted")
    assert source_of(page, 0) == typed.replace('"last"', '"accepted"')
    expect(find("kept")).to_have_count(0)


@pytest.mark.long("notebook/cells/test_session.py", "web/lab/cell.test.ts")
def test_cells_that_cannot_be_written_refuse_an_edit(lab: Lab, page: Page) -> None:
    later = 'flow["large"].debug(name="later")\nwhile Path("busy").exists():\n    pass'
    cells = f"from pathlib import Path\n{FLOW}", later
    editor = open_canvas(page, lab, write_notebook(lab, "refusals.ipynb", *cells), "out")
    find = editor.get_by_test_id

    def expect_refusal(node: str, label: str, reason: str) -> None:
        find("tool-fit").click()
        rename(editor, node, "refused")
        expect(find("notice")).to_contain_text(reason)
        expect(find(f"node-{node}")).to_have_text(label)
        assert "refused" not in source_of(page, 0)
        expect(find("kept")).to_have_count(0)
        find("notice").get_by_label("Dismiss").click()

    # 1. A running cell, whose node is edited there once it has finished.
    (lab.root / "busy").touch()
    begin_cell(page, 1)
    expect_refusal("later", "later", "running")
    (lab.root / "busy").unlink()
    wait_for_cell(page, 1)
    rename(editor, "later", "second")
    assert [source_of(page, 0), source_of(page, 1)] == [cells[0], later.replace("later", "second")]

    # 2. A read-only cell, whose nodes can still be moved.
    page.evaluate(f"{NOTEBOOK}.content.widgets[0].model.setMetadata('editable', false)")
    expect_refusal("out", "out", "read-only")
    find("node-out").click()
    page.keyboard.press("ArrowUp")
    assert source_of(page, 0) == cells[0]
    expect(find("notice")).to_have_count(0)
    page.evaluate(f"{NOTEBOOK}.content.widgets[0].model.deleteMetadata('editable')")

    # 3. A deleted cell.
    page.evaluate(f"{NOTEBOOK}.context.model.sharedModel.deleteCell(1)")
    expect_refusal("later", "second", "no longer in the notebook")

    # 4. A kernel that ends while a question is open.
    run_cell(page, 0)
    find("node-large").click()
    set_limit(editor, "99")
    expect(find("code-choice")).to_be_visible()
    restart_kernel(page)
    expect(page.get_by_test_id("run-cells")).to_be_visible()
    stand_still(page)
    find("node-large").dblclick()
    expect(find("field-expression")).to_have_value("units > 40")
    assert source_of(page, 0) == cells[0]


@pytest.mark.long("notebook/cells/test_session.py")
def test_the_layout_outlives_a_code_change_a_restart_and_reopening(lab: Lab, page: Page) -> None:
    cells = FLOW, "[flow['out'].entry[key] for key in 'xy'], 'pin' in flow['sales'].entry['vgd']"
    name = write_notebook(lab, "layout.ipynb", *cells)
    editor = open_canvas(page, lab, name, "out")
    find, viewport = editor.get_by_test_id, editor.locator(".react-flow__viewport")
    find("node-out").click()
    for _ in range(8):  # out of its row, where it would make room for the step that is typed
        page.keyboard.press("ArrowDown")
    find("tool-run").click()
    find("node-sales").click()
    find("pin-output").click()
    expect(find("pinned-sales")).to_be_visible()
    run_cell(page, 1)
    expect(output(page, 1)).to_contain_text("True")
    drawn = output(page, 1).inner_text()
    find("tool-run").scroll_into_view_if_needed()
    stand_still(page)
    box = find("stage").bounding_box()
    page.mouse.move(box["x"] + 200, box["y"] + 20)
    page.mouse.down(button="middle")
    page.mouse.move(box["x"] + 260, box["y"] + 50, steps=3)
    page.mouse.up(button="middle")
    assert source_of(page, 0) == FLOW

    def layout():
        return read_whole(lab.root / name)["metadata"].get("vgd", {}).get("layouts", {})

    [view] = wait_until(lambda: layout().get("orders", {}).get("views"), "the layout").values()
    assert "canvases" not in read_whole(lab.root / name)["metadata"]["vgd"]
    tidy(page, lab)
    open_lab(page, lab, name)
    wait_for_kernel(page)
    changed = FLOW.replace("    .debug", "    .sort_rows('units')\n    .debug")
    code_cell(page, 0).locator(".jp-InputArea-editor .cm-content").fill(changed)
    run_cell(page, 0)
    expect(find("tool-run")).to_be_visible()
    wait_until(lambda: f"({view['x']}px, {view['y']}px)" in viewport.get_attribute("style"))
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text(drawn)
    set_theme(page, "Dark")
    find("node-large").dblclick()
    picture(page, "code-dark")
    set_theme(page, "Light")


@pytest.mark.long("notebook/cells/test_session.py")
def test_two_people_edit_one_cell_from_their_canvases(
    lab: Lab, page: Page, other_page: Page
) -> None:
    name = write_notebook(lab, "pair.ipynb", FLOW)
    mine = open_canvas(page, lab, name, "out")
    open_lab(other_page, lab, name)
    theirs = other_page.get_by_test_id("flow-editor")
    expect(theirs.get_by_test_id("tool-run")).to_be_visible()
    theirs.get_by_test_id("tool-palette").click()

    def expect_everywhere(text: str) -> None:
        wait_until(lambda: source_of(page, 0) == source_of(other_page, 0) == text, "the text")

    # 1. Two edits at the same moment are both written, once each.
    for editor, node, text in ((mine, "sales", "mine"), (theirs, "out", "theirs")):
        stand_still(editor.page)
        editor.get_by_test_id(f"node-{node}").dblclick()
        name_field(editor).fill(text)
    click_at = "(button, time) => setTimeout(() => button.click(), time - Date.now())"
    moment = page.evaluate("Date.now() + 500")
    for editor in (mine, theirs):
        editor.get_by_test_id("form-done").evaluate(click_at, moment)
    expect_everywhere(FLOW.replace('name="sales"', 'name="mine"').replace('"out"', '"theirs"'))
    expect(mine.get_by_test_id("node-out")).to_have_text("theirs")
    expect(theirs.get_by_test_id("node-sales").locator(".vgd-node-label")).to_have_text("mine")

    # 2. Code that has not run is named on both canvases, and stops Run.
    cell = f"{NOTEBOOK}.context.model.sharedModel.cells[0]"
    end = len(source_of(page, 0))
    other_page.evaluate(f"{cell}.updateSource({end}, {end}, '\\n1')")
    for editor in (mine, theirs):
        expect(editor.get_by_test_id("banner")).to_contain_text("behind the code")
    mine.get_by_test_id("tool-run").click()
    expect(mine.get_by_test_id("notice")).to_contain_text("The flow was not started")
    picture(page, "code-behind")
    other_page.evaluate(f"{cell}.updateSource({end}, {end + 2}, '')")
    expect(mine.get_by_test_id("banner")).to_have_count(0)
    expect(mine.get_by_test_id("notice")).to_have_count(0)

    # 3. Each undoes only their own.
    use_tool(mine, "undo")
    expect_everywhere(FLOW.replace('"out"', '"theirs"'))
    use_tool(theirs, "undo")
    expect_everywhere(FLOW)


@pytest.mark.long("e2e/test_code_mode.py")
def test_a_drawn_report_goes_through_git_jupytext_and_papermill(
    lab: Lab, page: Page, tmp_path: Path
) -> None:
    start = """from vgd_kernel import Flow, col

flow = Flow("report")
flow.read_table("sales.csv", name="sales").filter_rows(col("units") > min_units, name="large")
flow"""
    name = write_notebook(lab, "report.ipynb", "min_units = 40", start, "flow.run().wait()")
    notebook = read_whole(lab.root / name)
    notebook["cells"][0]["metadata"]["tags"] = ["parameters"]
    (lab.root / name).write_text(json.dumps(notebook), "utf-8")
    open_lab(page, lab, name)
    wait_for_kernel(page)
    run_cell(page, 0)
    run_cell(page, 1)

    def call(*command: str) -> str:
        environment = lab.environment | {"GIT_CONFIG_GLOBAL": "/dev/null"}
        return subprocess.run(
            command, cwd=tmp_path, env=environment, check=True, stdout=subprocess.PIPE, text=True
        ).stdout

    def commit() -> None:
        text = source_of(page, 1)
        wait_until(lambda: "".join(read_whole(lab.root / name)["cells"][1]["source"]) == text)
        (tmp_path / name).write_text(json.dumps(read_whole(lab.root / name), indent=1), "utf-8")
        call(sys.executable, "-m", "jupytext", "--to", "py:percent", name)
        call("git", "add", ".")
        call("git", "-c", "user.name=Ada", "-c", "user.email=ada@example.com", "commit", "-m", "x")

    # 1. The report is drawn, and the notebook is committed.
    builder = Builder(page)
    builder.area.get_by_test_id("tool-palette").click()
    stand_still(page)
    builder.area.get_by_test_id("node-large").dblclick()
    builder.add_next("summarize")
    builder.field("by").get_by_text("region").click()
    builder.choose("summaries.0.column", "units")
    report = builder.add_next("report")
    builder.field("title").fill("Units")
    builder.done()
    picture(page, "code-report")
    shutil.copy(lab.root / "sales.csv", tmp_path)
    call("git", "init")
    commit()

    # 2. One changed value is one changed line.
    stand_still(page)
    report.dblclick()
    builder.field("title").fill("Units by region")
    builder.done()
    commit()
    assert call("git", "diff", "--numstat", "HEAD~", "--", "report.py").split()[:2] == ["1", "1"]

    # 3. The code alone builds the report, and the parameter still has its effect.
    call(sys.executable, "-m", "jupytext", "--to", "ipynb", "-o", "clean.ipynb", "report.py")
    assert "vgd" not in read_whole(tmp_path / "clean.ipynb")["metadata"]
    call(sys.executable, "-m", "papermill", "clean.ipynb", "out.ipynb", "-p", "min_units", "80")
    [html] = [file.read_text("utf-8") for file in tmp_path.glob("*.report.html")]
    rows = [line.split(",") for line in (tmp_path / "sales.csv").read_text().splitlines()[1:]]
    north = [int(row[3]) for row in rows if row[1] == "north"]
    totals = [f">{sum(units for units in north if units > limit)}<" for limit in (80, 40)]
    assert "Units by region" in html
    assert [total in html.replace(",", "") for total in totals] == [True, False]
