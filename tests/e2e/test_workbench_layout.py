"""The code, the canvas, a form and the table have room on one screen, and keep it."""

import pytest
from axe import prepare, violations
from lab_driver import (
    FRONT_DOCK,
    Lab,
    choose,
    open_lab,
    picture,
    read_whole,
    run_cell,
    set_theme,
    stand_still,
    tidy,
    wait_for_kernel,
    write_notebook,
)
from playwright.sync_api import Locator, Page, expect
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]

COLUMNS = ["order", "ordered_on", "customer", "town", "product", "units", "price", "status"]
COLUMNS += [f"remark_{number}" for number in range(12)]

STEPS = [
    "unique_rows()",
    'filter_rows(col("units") > 0)',
    'add_column(value=col("units") * col("price"))',
    'filter_rows(col("remark_11") != "late")',
    'sort_rows("order")',
    'add_column(tax=col("value") * 0.2)',
    'filter_rows(col("price") > 1)',
    'sort_rows("town")',
    'add_column(net=col("value") - col("tax"))',
    'filter_rows(col("net") > 1)',
    'sort_rows("net")',
]

COUNT_WHOLE = """elements => elements.filter(element => {
  const { left, top, right, bottom } = element.getBoundingClientRect();
  const [x, y] = [left + 20, (top + bottom) / 2];
  const edges = [[left + 2, y], [right - 2, y], [x, top + 2], [x, bottom - 2]];
  return edges.every(point => element.contains(document.elementFromPoint(...point)));
}).length"""
"""Counts the elements that nothing cuts off or covers."""

IS_SAVED = "[...jupyterapp.shell.widgets('main')].every(widget => !widget.context?.model.dirty)"


def count_whole(elements: Locator) -> int:
    return elements.evaluate_all(COUNT_WHOLE)


def open_orders(page: Page, lab: Lab, name: str, node_count: int) -> None:
    """Open a notebook with a chain of table steps, and run its cell."""
    rows = [
        f"{10_000 + at},2025-03-{at % 28 + 1:02},Customer no. {at},Birmingham,Green tea,"
        f"{at % 7 + 1},{at % 50 + 2}.25,delivered{',as agreed' * 12}"
        for at in range(300)
    ]
    (lab.root / "room.csv").write_text("\n".join([",".join(COLUMNS), *rows]), "utf-8")
    chain = "".join(f"    .{step}\n" for step in STEPS[: node_count - 1])
    code = (
        f'from vgd_kernel import Flow, col\n\nflow = Flow("{name}")\n'
        f'(\n    flow.read_table("room.csv")\n{chain})\nflow'
    )
    tidy(page, lab)
    open_lab(page, lab, write_notebook(lab, f"{name}.ipynb", code))
    wait_for_kernel(page)
    run_cell(page, 0)
    expect(page.get_by_test_id("tool-run")).to_be_visible()


def expect_room(page: Page, nodes: int, rows: int, columns: int) -> None:
    grid = page.get_by_test_id("table-panel").get_by_test_id("data-grid")
    expect(grid).to_contain_text("as agreed" if page.get_by_test_id("node-form").count() else "tea")
    stand_still(page)
    expect(page.locator(".jp-Notebook").get_by_text('"room.csv"')).to_be_in_viewport()
    assert count_whole(page.locator("[data-node-type]")) == nodes
    assert count_whole(grid.get_by_role("rowheader")) >= rows
    assert count_whole(grid.get_by_role("columnheader")) >= columns + 1  # with the rows' numbers
    expect(page.get_by_test_id("data-grid")).to_have_count(1)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("width", "height", "nodes", "rows", "columns"),
    [(1440, 900, 8, 8, 8), pytest.param(1280, 720, 5, 5, 6, marks=pytest.mark.long)],
)
def test_code_nodes_and_rows_are_in_view_also_beside_a_form(
    lab: Lab, page: Page, *, width: int, height: int, nodes: int, rows: int, columns: int
) -> None:
    page.set_viewport_size({"width": width, "height": height})
    open_orders(page, lab, f"room-{width}", nodes)
    page.get_by_test_id("tool-dock").click()
    dock, panel = page.get_by_test_id("dock"), page.get_by_test_id("table-panel")
    dock.get_by_test_id("tool-run").click()
    expect(dock.get_by_test_id("run-state")).to_contain_text("Finished")
    dock.locator("[data-node-type]").last.click()
    expect(panel.get_by_test_id("data-changes")).to_be_visible()
    picture(page, f"room-{width}")
    expect_room(page, nodes, rows, columns)

    # The preview takes the table's place, at the column that the step uses.
    dock.get_by_test_id("tool-run").click()  # results are reused now
    dock.locator("[data-node-type='filter rows']").nth(1).dblclick()
    expect(panel.get_by_test_id("table-size")).to_contain_text("300")
    used = panel.get_by_role("columnheader").filter(has_text="remark_11")
    expect(used).to_be_in_viewport(ratio=0.9)
    picture(page, f"room-{width}-form")
    expect_room(page, nodes, rows, columns)
    prepare(page)
    assert violations(page, "the table panel", ".vgd-table-panel") == []
    dock.get_by_test_id("form-cancel").click()

    # The last node's form has the most buttons.
    dock.locator("[data-node-type]").last.dblclick()
    buttons = dock.locator(".vgd-form-foot :is(label, button)")
    expect(buttons).to_have_count(4)
    stand_still(page)
    assert count_whole(buttons) == 4
    assert count_whole(page.locator("[data-node-type]")) == nodes
    assert dock.locator(".vgd-form-foot").bounding_box()["height"] < 50
    set_theme(page, "Dark")
    picture(page, f"room-{width}-dark")
    set_theme(page, "Light")


@pytest.mark.long("e2e/test_docking.py")
def test_a_notebook_reopens_with_its_layout_and_runs_no_cell(lab: Lab, page: Page) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    open_orders(page, lab, "reopened", 5)
    page.get_by_test_id("tool-dock").click()
    dock, panel = page.get_by_test_id("dock"), page.get_by_test_id("table-panel")
    expect(panel).to_be_visible()
    stand_still(page)
    boxes = dock.bounding_box(), panel.bounding_box()
    file = lab.root / "reopened.ipynb"
    # The table that docking shows adds its row counts to the notebook.
    wait_until(lambda: "'rows': {" in str(read_whole(file)["cells"][0]["outputs"]), "the save")

    def reopen() -> None:
        page.wait_for_function(IS_SAVED)
        choose(page, "File", "Close All Tabs")
        expect(page.locator(".jp-NotebookPanel")).to_have_count(0)
        expect(panel).to_have_count(0)
        page.evaluate("() => jupyterapp.serviceManager.sessions.shutdownAll()")
        page.locator(".jp-DirListing-item", has_text=file.name).dblclick()
        wait_for_kernel(page)
        expect(dock.get_by_test_id("saved-bar")).to_contain_text("Run the cells")
        stand_still(page)

    reopen()
    picture(page, "room-reopened")
    assert dock.bounding_box() == pytest.approx(boxes[0], abs=2)
    assert panel.bounding_box() == pytest.approx(boxes[1], abs=2)
    assert count_whole(dock.locator("[data-node-type]")) == 5

    # A launcher that is opened from the canvas gives the next notebook the same room.
    dock.get_by_test_id("stage").click(position={"x": 9, "y": 120})
    choose(page, "File", "New Launcher")
    page.locator(".jp-LauncherCard:visible", has_text="Flow Notebook").click()
    front = page.locator(FRONT_DOCK)
    expect(front.get_by_test_id("drop-zone")).to_be_visible()
    assert front.bounding_box() == pytest.approx(boxes[0], abs=2)
    assert panel.bounding_box() == pytest.approx(boxes[1], abs=2)

    # A closed panel stays closed for its notebook only, until the View menu opens it.
    tabs = page.locator(".lm-DockPanel-tabBar")
    tabs.get_by_text(file.name).click()
    page.locator("#jp-down-stack .lm-TabBar-tabCloseIcon").click()
    expect(panel).to_have_count(0)
    tabs.get_by_text("untitled").first.click()
    expect(panel).to_be_visible()
    page.evaluate("jupyterapp.shell.currentWidget.dispose()")  # it may ask to be saved
    reopen()
    expect(panel).to_have_count(0)
    choose(page, "View", "Show Table Panel")
    expect(panel.get_by_test_id("data-panel")).to_be_visible()

    # It can be moved, and still shows the data.
    page.locator("#jp-down-stack .lm-TabBar-tab").click(button="right")
    page.locator(".lm-Menu-itemLabel", has_text="Move Widget").click()
    page.locator(".lm-Menu-itemLabel", has_text="Right Sidebar").click()
    expect(page.locator("#jp-right-stack").get_by_test_id("data-panel")).to_be_visible()
    back = {"area": "down", "id": "vgd-table-panel"}  # other tests use this page
    page.evaluate("args => jupyterapp.commands.execute('application:move-widget', args)", back)


@pytest.mark.long("web/model/layout.test.ts")
@pytest.mark.parametrize(("node_count", "height"), [(5, 900), (12, 900), (12, 720)])
def test_a_flow_opens_whole_and_readable_below_its_cell(
    lab: Lab, page: Page, node_count: int, height: int
) -> None:
    page.set_viewport_size({"width": 1440, "height": height})
    open_orders(page, lab, f"inline-{node_count}-{height}", node_count)
    nodes = page.locator("[data-node-type]")
    expect(nodes).to_have_count(node_count)
    stand_still(page)
    page.get_by_test_id("stage").scroll_into_view_if_needed()
    picture(page, f"inline-{node_count}-{height}")
    stage = page.get_by_test_id("stage").bounding_box()
    for box in (node.bounding_box() for node in nodes.all()):
        assert box["height"] >= 32 - 0.1  # at least 80%
        assert stage["x"] <= box["x"] <= stage["x"] + stage["width"] - box["width"]
        assert stage["y"] <= box["y"] <= stage["y"] + stage["height"] - box["height"]
    expect(page.get_by_test_id("table-panel")).to_have_count(0)
