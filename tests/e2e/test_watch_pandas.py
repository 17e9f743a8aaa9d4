"""The toolbar's button draws a plain pandas notebook, and leads to the rows of its faults."""

import pytest
from lab_driver import (
    Lab,
    begin_run_all,
    code_cell,
    open_lab,
    picture,
    run_cell,
    set_theme,
    tidy,
    wait_for_kernel,
    write_notebook,
)
from playwright.sync_api import Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]

READ = """import pandas as pd
orders = pd.DataFrame({"shop": ["Bonn", "Lyno", "Lyon"], "units": ["5", "2", "n/a"]})
shops = pd.DataFrame({"shop": ["Bonn", "Bonn", "Lyon"], "country": ["DE", "DE", "FR"]})"""
CONVERT = 'orders["count"] = pd.to_numeric(orders["units"], errors="coerce")'
LONG_CHAIN = "copied = (\n    orders\n" + "    .copy()\n" * 50 + ")"
MERGE = 'placed = copied.merge(shops, on="shop")'

NOTEBOOK = "window.jupyterapp.shell.currentWidget.context.model.toJSON().cells"
HIGHLIGHTED = "() => [...(CSS.highlights.get('vgd-selected') ?? [])].join('').includes('{}')"


def test_three_faults_are_found_in_a_long_notebook(lab: Lab, page: Page) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    tidy(page, lab)
    open_lab(page, lab, write_notebook(lab, "theirs.ipynb", READ, CONVERT, LONG_CHAIN, MERGE))
    wait_for_kernel(page)
    dock, grid = page.get_by_test_id("watch-dock"), page.get_by_test_id("data-grid")
    findings, state = dock.get_by_test_id("finding"), dock.get_by_test_id("watched-state")
    button = page.locator(".jp-NotebookPanel-toolbar [data-command='vgd:watch-pandas']")

    # 1. Two clicks draw the notebook, and a third shows a fault's rows and code.
    button.click()
    expect(dock.get_by_test_id("watched-empty")).to_be_visible()
    picture(page, "watch-empty")
    dock.get_by_test_id("watched-run-all").click()
    expect(state).to_have_text("54 steps · watching")
    expect(findings).to_have_count(3)
    expect(findings.first).to_contain_text("cell [2], line 1")
    assert dock.get_by_test_id("stage").bounding_box()["height"] > 450  # no empty panel takes room
    picture(page, "watch-findings")
    for index, cell, code in [(0, "n/a", "to_numeric"), (1, "Bonn", "merge"), (2, "Lyno", "merge")]:
        findings.nth(index).click()
        expect(grid).to_contain_text(cell)
        page.wait_for_function(HIGHLIGHTED.format(code))
    expect(code_cell(page, 3)).to_be_in_viewport()
    expect(page.get_by_role("button", name="Steps for shop")).to_have_count(0)
    picture(page, "watch-finding")
    set_theme(page, "Dark")
    expect(grid).to_contain_text("Lyno")
    picture(page, "watch-finding-dark")
    set_theme(page, "Light")

    # 2. The text cursor selects a node, and a rerun makes the later ones stale.
    code_cell(page, 1).get_by_text("to_numeric").click()
    expect(dock.locator(".react-flow__node.selected")).to_contain_text("to_numeric")
    run_cell(page, 0)
    expect(findings.first).to_contain_text("stale")
    expect(grid).to_contain_text("n/a")
    stale = dock.get_by_test_id("watched-stale")
    expect(stale).to_have_text("52 stale steps")
    findings.last.click()
    page.wait_for_function(HIGHLIGHTED.format("merge"))
    stale.click()
    page.wait_for_function(HIGHLIGHTED.format("to_numeric"))
    picture(page, "watch-stale")

    # 3. Watching outlasts a restart, and has added nothing to the notebook.
    code_cell(page, 1).get_by_text("to_numeric").click()  # the Kernel menu follows the focus
    begin_run_all(page)
    expect(findings.last).not_to_contain_text("stale")
    expect(stale).to_have_count(0)
    expect(state).to_have_text("54 steps · watching")
    assert [cell["outputs"] for cell in page.evaluate(NOTEBOOK)] == [[]] * 4
    page.evaluate("window.jupyterapp.commands.execute('vgd:watch-pandas')")
    expect(dock).to_have_count(0)


@pytest.mark.long
def test_a_cell_shows_the_canvas_and_a_missing_package_is_named(lab: Lab, page: Page) -> None:
    (lab.root / "theirs.py").write_text(f"{READ}\ncopied = orders\n{MERGE}\n", "utf-8")
    show = 'import vgd_kernel as vgd\nvgd.watch("theirs.py")'
    hide = 'import sys\nsys.modules["vgd_kernel.features.tables.notebook.watch"] = None'
    tidy(page, lab)
    open_lab(page, lab, write_notebook(lab, "shown.ipynb", show, hide))
    wait_for_kernel(page)
    run_cell(page, 0)
    page.get_by_test_id("finding").last.click()
    grid = page.get_by_test_id("data-grid")
    expect(grid).to_contain_text("Lyno")
    picture(page, "watch-inline")
    grid.get_by_role("button", name="Show source rows").click()
    expect(page.get_by_test_id("trace-list")).to_contain_text("orders 1 row")
    page.locator(".react-flow__node", has_text="merge").dblclick()
    expect(page.get_by_test_id("field-columns")).to_have_value("shop, units, country")
    picture(page, "watch-form")

    run_cell(page, 1)
    page.evaluate("void window.jupyterapp.commands.execute('vgd:watch-pandas')")
    expect(page.locator(".jp-Dialog")).to_contain_text("Install VisualGridDev")
    page.keyboard.press("Escape")


@pytest.mark.long
def test_a_loop_has_its_turns_and_a_step_of_a_module_opens_its_file(lab: Lab, page: Page) -> None:
    module = "\n" * 80 + 'def place(part, shops):\n    return part.merge(shops, on="shop")\n'
    (lab.root / "their_module.py").write_text(module, "utf-8")
    loop = (
        "from their_module import place\n"
        'placed = pd.concat([place(part, shops) for _, part in orders.groupby("shop")])'
    )
    page.set_viewport_size({"width": 1440, "height": 900})
    tidy(page, lab)
    open_lab(page, lab, write_notebook(lab, "looping.ipynb", READ, loop))
    wait_for_kernel(page)
    dock, grid = page.get_by_test_id("watch-dock"), page.get_by_test_id("data-grid")
    page.locator(".jp-NotebookPanel-toolbar [data-command='vgd:watch-pandas']").click()
    dock.get_by_test_id("watched-run-all").click()
    expect(dock.get_by_test_id("watched-state")).to_have_text("5 steps · watching")
    expect(dock.locator(".react-flow__node", has_text="merge")).to_contain_text("3 turns, 3 rows")

    dock.get_by_test_id("finding").filter(has_text="Turn 2: 1 row of the left table").click()
    expect(grid).to_contain_text("Lyno")
    expect(page.locator(".jp-FileEditor .cm-line", has_text="part.merge")).to_be_in_viewport()
    page.get_by_test_id("data-out").click()
    page.get_by_test_id("data-port").select_option(index=2)
    expect(grid).to_contain_text("FR")
    picture(page, "watch-loop")
    page.evaluate("window.jupyterapp.commands.execute('vgd:watch-pandas')")
