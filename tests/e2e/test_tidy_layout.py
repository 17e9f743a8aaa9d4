"""A flow that cells build is laid out by the canvas until the user moves a node."""

from __future__ import annotations

import pytest
from lab_driver import (
    Lab,
    choose,
    code_cell,
    open_canvas,
    picture,
    run_cell,
    set_theme,
    stand_still,
    use_tool,
    wait_for_kernel,
    write_notebook,
)
from playwright.sync_api import Page, expect
from test_guided_report import HIDDEN_WIRES, is_inside
from test_look import scale_of
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

FLOW = """from vgd_kernel import Flow, col

flow = Flow("tidy")
regions = flow.read_table("sales.csv", name="regions")
ranked = (
    flow.read_table("sales.csv", name="sales")
    .filter_rows(col("units") > 40, name="large")
    .group_rows("region", name="totals", total=col("units").sum())
    .join_tables(regions, name="joined")
    .sort_rows("total", name="ranked")
)
flow.gather(ranked, ranked.plot(name="chart")).report(name="report")
flow"""

BOOKINGS = """from vgd_kernel import Flow, col

flow = Flow("bookings")
actual = (
    flow.read_table("bookings.csv")
    .filter_rows(col("Booking Code").contains("A"))
    .add_column(Quarter=col("Booking Date").quarter())
    .unique_rows()
    .group_rows("Channel", Amount=col("Amount").sum())
)
result = (
    flow.read_table("goals.csv")
    .unique_rows()
    .join_tables(actual, name="joined")
    .add_column(Gap=col("Amount") - col("Goal"))
    .sort_rows("Gap")
)
flow.gather(result, result.plot("bar", x="Channel", y="Gap")).report("Bookings")
flow"""

FILES = {
    "bookings.csv": (
        "Booking Code,Amount,Channel,Booking Date\n"
        "A-1,1200,web,2026-01-15\nA-2,800,desk,2026-04-20\n"
    ),
    "goals.csv": "Channel,Goal\nweb,1000\ndesk,900\n",
}

CUT_SIDES = """stage => {
  const frame = stage.getBoundingClientRect();
  const boxes = [...stage.querySelectorAll('.react-flow__node, .vgd-status, .vgd-preview')]
    .map(element => element.getBoundingClientRect());
  return [
    ...['left', 'top'].filter(side => boxes.some(box => box[side] < frame[side])),
    ...['right', 'bottom'].filter(side => boxes.some(box => box[side] > frame[side]))
  ];
}"""

CLOSE_NOTEBOOK = """async () => {
  const notebook = [...window.jupyterapp.shell.widgets('main')].find(each => each.sessionContext);
  await notebook.context.save();
  await notebook.sessionContext.shutdown();
  notebook.dispose();
}"""

PLACES = """editor => Object.fromEntries([...editor.querySelectorAll('.react-flow__node')]
  .map(node => [node.dataset.id, node.style.transform]))"""

HOLD_COMMIT = """() => {
  const { send } = WebSocket.prototype;
  const textOf = data => typeof data === 'string' ? data : new TextDecoder().decode(data);
  const held = [];
  WebSocket.prototype.send = function (data) {
    if (held[0]?.[0] === this || textOf(data).includes('code.commit')) held.push([this, data]);
    else send.call(this, data);
  };
  return () => {
    WebSocket.prototype.send = send;
    for (const [socket, data] of held) socket.send(data);
    return held.length;
  };
}"""
"""Delays the commit of the next edit, as a slow connection does. Returns what releases it."""


@pytest.mark.long("e2e/test_workbench_layout.py", "web/model/layout.test.ts")
def test_twelve_nodes_fit_the_dock_and_it_is_remembered(lab: Lab, page: Page) -> None:
    for name, text in FILES.items():
        (lab.root / name).write_text(text, "utf-8")
    page.set_viewport_size({"width": 1440, "height": 900})
    editor = open_canvas(page, lab, write_notebook(lab, "bookings.ipynb", BOOKINGS), "joined")
    wait_until(lambda: editor.get_by_test_id("stage").evaluate(CUT_SIDES) == [], "the whole flow")
    editor.get_by_test_id("tool-dock").click()
    page.locator("#jp-down-stack .lm-TabBar-tabCloseIcon").click()  # the table takes the rest
    dock = page.get_by_test_id("dock")
    find, stage = dock.get_by_test_id, dock.get_by_test_id("stage")
    expect(stage).to_have_attribute("data-direction", "down")
    if find("tool-palette").get_attribute("aria-pressed") == "true":
        find("tool-palette").click()

    # 1. After a run, all of it is in view and readable, with the statuses and the chart.
    find("tool-run").click()
    expect(find("run-state")).to_contain_text("Finished")
    expect(dock.locator(".vgd-preview")).to_have_count(2)
    expect(dock.locator(".react-flow__node")).to_have_count(12)
    picture(page, "bookings-1440-light")
    wait_until(lambda: stage.evaluate(CUT_SIDES) == [], "the whole flow")
    assert scale_of(dock) >= 0.8
    assert page.evaluate(HIDDEN_WIRES) == []
    summary = dock.get_by_text('Booking Code contains "A"', exact=True)
    is_whole = "line => [line, ...line.children].every(e => e.scrollWidth <= e.clientWidth)"
    assert summary.evaluate(is_whole)
    expect(find("tool-undo")).to_be_in_viewport(ratio=1)
    expect(find("tool-redo")).to_be_in_viewport(ratio=1)
    expect(find("tool-stop")).to_be_disabled()
    set_theme(page, "Dark")
    picture(page, "bookings-1440-dark")
    set_theme(page, "Light")

    # 2. Opened again in a smaller window, it is docked, and scrolls only downward.
    choose(page, "View", "Show Table Panel")
    page.evaluate(CLOSE_NOTEBOOK)
    expect(dock).to_have_count(0)
    page.set_viewport_size({"width": 1280, "height": 720})
    page.evaluate(
        "void window.jupyterapp.commands.execute('docmanager:open', {path: 'bookings.ipynb'})"
    )
    expect(stage).to_have_attribute("data-direction", "down")
    wait_for_kernel(page)
    run_cell(page, 0)
    expect(find("tool-run")).to_be_visible()
    picture(page, "bookings-1280")
    wait_until(lambda: stage.evaluate(CUT_SIDES) == ["bottom"], "the start of the flow")
    assert scale_of(dock) >= 0.8
    stage.hover(position={"x": 10, "y": 100})
    page.mouse.wheel(0, 600)
    wait_until(lambda: stage.evaluate(CUT_SIDES) == ["top"], "the end of the flow")
    assert scale_of(dock) >= 0.8
    picture(page, "bookings-1280-scrolled")


@pytest.mark.long("e2e/test_docking.py")
def test_a_docked_flow_runs_downward_and_stays_tidy_until_a_node_is_moved(
    lab: Lab, page: Page
) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    editor = open_canvas(page, lab, write_notebook(lab, "tidy.ipynb", FLOW), "sales")
    picture(page, "tidy-under-cell")
    editor.get_by_test_id("tool-dock").click()
    page.set_viewport_size({"width": 1280, "height": 720})
    editor = page.get_by_test_id("dock").get_by_test_id("flow-editor")
    find, code = editor.get_by_test_id, code_cell(page, 0).locator(".jp-InputArea-editor")

    # 1. It runs downward in half a window, at a readable zoom.
    wait_until(lambda: is_inside(find("node-joined"), find("stage")), "the join")
    picture(page, "tidy-docked")
    assert scale_of(editor) >= 0.79
    report, stage = find("node-report").bounding_box(), find("stage").bounding_box()
    assert report["x"] + report["width"] <= stage["x"] + stage["width"]
    assert page.evaluate(HIDDEN_WIRES) == []

    # 2. An edit lays it out again, and writes no order.
    before = editor.evaluate(PLACES)
    release = page.evaluate_handle(HOLD_COMMIT)
    find("node-large").click()
    page.keyboard.press("Delete")
    expect(code).not_to_contain_text("large")
    stand_still(page)
    tidy = editor.evaluate(PLACES)
    assert tidy["totals"] != before["totals"]
    expect(code).not_to_contain_text("order=")

    # 3. A move keeps the other nodes where they are, even if the kernel is still busy with that
    # edit. Its undo resumes the layout.
    find("node-sales").click()
    page.keyboard.press("ArrowUp")
    wait_until(lambda: editor.evaluate(PLACES)["sales"] != tidy["sales"], "the move")
    moved = editor.evaluate(PLACES)
    assert release.evaluate("release => release()") > 0
    expect(find("code-progress")).to_have_attribute("aria-busy", "false")
    stand_still(page)
    assert editor.evaluate(PLACES) | {"sales": ""} == tidy | {"sales": ""}
    assert editor.evaluate(PLACES) == moved
    for tool, places in (("undo", tidy), ("redo", moved)):
        use_tool(editor, tool)
        expect(find("code-progress")).to_have_attribute("aria-busy", "false")
        stand_still(page)
        assert editor.evaluate(PLACES) == places, tool
    use_tool(editor, "undo")
    wait_until(lambda: editor.evaluate(PLACES) == tidy, "the automatic layout")
    use_tool(editor, "undo")
    expect(find("node-large")).to_be_visible()
    wait_until(lambda: editor.evaluate(PLACES) == before, "the first layout")
    expect(code).to_contain_text('name="large"')

    # 4. After a move, it stays downward when its cell runs again, and under that cell.
    find("node-sales").click()
    page.keyboard.press("ArrowLeft")
    wait_until(lambda: editor.evaluate(PLACES)["sales"] != before["sales"], "the move")
    picture(page, "tidy-moved")
    moved = editor.evaluate(PLACES)
    assert moved | {"sales": ""} == before | {"sales": ""}
    run_cell(page, 0)
    find("tool-dock").click()
    editor = code_cell(page, 0).get_by_test_id("flow-editor")
    expect(editor.get_by_test_id("stage")).to_have_attribute("data-direction", "down")
    wait_until(lambda: editor.evaluate(PLACES) == moved, "the stored positions")
    expect(code).not_to_contain_text("order=")
