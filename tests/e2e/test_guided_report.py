"""From the launcher to a daily report in at most 14 actions, by suggestions alone."""

from __future__ import annotations

import csv
import datetime
import io
from collections import defaultdict
from decimal import Decimal

import pytest
from axe import prepare, violations
from lab_driver import (
    Lab,
    open_lab,
    picture,
    stand_still,
    tidy,
    wait_for_kernel,
    write_json,
    write_notebook,
)
from playwright.sync_api import Locator, Page, expect
from test_sources import drag_from_file_browser
from test_table_report import User

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]

RENTALS = """# Rental export v3
# generated 2026-11-30
Ride ID,Started at,Station,Status,Minutes,Fare (GBP),Note
R0,18/11/2026 13:12,Airport,completed,76,£59.56,
R1,27/11/2026 05:36,University,completed,4,£23.63,
R2,20/11/2026 23:56,Old Town,completed,22,"£1,050.52",
R3,12/11/2026 17:16,Old Town,refunded,86,£19.81,
R4,09/11/2026 02:08,Airport,refunded,9,£41.64,"flat tire, swapped
bike"
R5,08/11/2026 11:24,Airport,completed,30,n/a,
""" + "".join(
    f"R{n},03/11/2026 14:41,{('Airport', 'Old Town')[n % 2]},completed,41,£{n}.25,\n"
    for n in range(6, 60)
)


BARS = "chart => chart.calcdata[0].map((bar, at) => [chart._fullData[0].x[at], bar.s])"


def expected_sums() -> dict[str, float]:
    sums = defaultdict(Decimal)
    for _, _, station, status, _, fare, _ in list(csv.reader(io.StringIO(RENTALS)))[3:]:
        if status == "completed" and fare != "n/a":
            sums[station] += Decimal(fare[1:].replace(",", ""))
    return {station: float(total) for station, total in sums.items()}


def test_a_daily_report_takes_at_most_14_actions(lab: Lab, page: Page) -> None:
    (lab.root / "rentals.csv").write_text(RENTALS, "utf-8")
    page.set_viewport_size({"width": 1280, "height": 720})
    tidy(page, lab)
    (lab.root / "untitled.flow.json").unlink(missing_ok=True)
    open_lab(page, lab)
    page.evaluate("window.jupyterapp.commands.execute('filebrowser:go-to-path', {path: '/'})")
    prepare(page)
    user = User(page)  # a choice from a dropdown counts as two actions

    def add(step: str) -> None:
        user.form.get_by_test_id(f"next-{step}").click()

    page.locator(".jp-LauncherCard", has_text="Starters").click()
    user.take_count()  # the count starts with the click that creates the flow
    page.get_by_role("button", name="New Flow File").click()
    expect(user.area.get_by_test_id("palette-usual steps-read table")).to_be_in_viewport()
    picture(page, "guided-empty")
    drag_from_file_browser(page, "rentals.csv", user.area)
    expect(user.size).to_have_text("60 rows, 7 columns")
    picture(page, "guided-read")
    add("filter rows")
    user.choose("rules.0.column", "Status")
    picture(page, "guided-values")
    user.field("rules.0.value-is-completed").click()
    add("group rows")
    user.field("by").get_by_text("Station").click()
    user.choose("summaries.0.column", "Fare")
    add("plot")
    expect(user.form.locator(".barlayer .point")).to_have_count(3)
    assert violations(page, "a form with suggestions", ".vgd-sidebar") == []
    add("report")
    expect(user.area.locator(".react-flow__edge")).to_have_count(4)
    picture(page, "guided-report")
    user.area.get_by_test_id("tool-schedule").click()
    jobs = page.get_by_test_id("jobs")
    expect(jobs.get_by_test_id("job-next")).to_contain_text("every day")
    assert violations(page, "a new job", "[data-testid=jobs]") == []
    jobs.get_by_test_id("job-save").click()
    job = jobs.get_by_test_id("job-rentals")
    expect(job).to_contain_text("every day")
    assert user.take_count() <= 14

    job.get_by_test_id("job-rentals-open").click()
    job.get_by_test_id("run-now").click()
    expect(job.get_by_test_id("run").first).to_have_attribute("data-state", "succeeded")
    today = datetime.datetime.now().astimezone()
    jobs.get_by_test_id(f"day-{today.month}-{today.day}").click()
    jobs.locator("li", has_text="rentals").get_by_test_id("day-report").click()
    report = page.frame_locator("[data-testid=report-page]:visible")
    expect(report.locator(".barlayer .point")).to_have_count(3)
    assert dict(report.locator(".js-plotly-plot").evaluate(BARS)) == pytest.approx(expected_sums())
    assert violations(page, "a job with its run", "[data-testid=jobs]") == []
    picture(page, "guided-page")
    job.get_by_test_id("remove").click()  # other tests share this server
    job.get_by_test_id("remove-yes").click()
    expect(job).to_have_count(0)


HIDDEN_WIRES = """() => [...document.querySelectorAll('.react-flow__edge')].flatMap(wire => {
  const [source, , target] = wire.dataset.id.split('/');
  const path = wire.querySelector('path');
  const points = Array.from({ length: 200 }, (_, step) =>
    path.getPointAtLength(path.getTotalLength() * step / 200).matrixTransform(path.getScreenCTM()));
  return [...document.querySelectorAll('.react-flow__node')].filter(node => {
    const { left, right, top, bottom } = node.getBoundingClientRect();
    return ![source, target].includes(node.dataset.id)
      && points.some(({ x, y }) => x > left && x < right && y > top && y < bottom);
  }).map(node => `${wire.dataset.id} behind ${node.dataset.id}`);
})"""


def overlap(one: Locator, other: Locator) -> bool:
    a, b = one.bounding_box(), other.bounding_box()
    return all(
        a[at] < b[at] + b[size] and b[at] < a[at] + a[size]
        for at, size in (("x", "width"), ("y", "height"))
    )


def is_inside(inner: Locator, outer: Locator) -> bool:
    a, b = inner.bounding_box(), outer.bounding_box()
    if a is None or b is None:
        return False
    return all(
        b[at] <= a[at] and a[at] + a[size] <= b[at] + b[size]
        for at, size in (("x", "width"), ("y", "height"))
    )


@pytest.mark.long("web/model/pictures.test.ts")
def test_the_keyboard_adds_a_step_and_nothing_is_hidden(lab: Lab, page: Page) -> None:
    def node(id, type, x, y, *targets, **fields):
        return {"id": id, "type": type, "z": "t", "x": x, "y": y, "wires": [targets], **fields}

    write_json(
        lab.root / "clear/a.flow.json",
        [
            {"id": "t", "type": "tab"},
            node("read", "read table", 100, 100, "sort", "last", path="rentals.csv"),
            node("sort", "sort rows", 300, 100, "unique", by=[{"column": "Station"}]),
            node("unique", "unique rows", 500, 100),
            node("last", "unique rows", 700, 100),
            node("alone", "unique rows", 300, 240, "join"),
            node("join", "join tables", 500, 240),
        ],
    )
    (lab.root / "clear/rentals.csv").write_text(RENTALS, "utf-8")
    tidy(page, lab)
    open_lab(page, lab, "clear/a.flow.json")
    prepare(page)
    editor = page.get_by_test_id("flow-editor")
    expect(editor.locator(".vgd-missing-input")).to_have_text(["No input", "Needs 2 inputs"])
    expect(editor.get_by_test_id("no-input-alone")).to_be_visible()

    last = editor.locator('.react-flow__node[data-id="last"]')
    expect(editor.locator('.vgd-palette-list [tabindex="0"]')).to_have_count(1)
    editor.locator('.react-flow__node[data-id="sort"]').press("Space")
    last.press("Enter")
    expect(editor.locator(".vgd-sidebar")).to_contain_text("Edit unique rows")
    expect(editor.locator(".vgd-sidebar:focus-within")).to_have_count(1)
    page.keyboard.press("Escape")
    expect(last).to_be_focused()
    page.keyboard.press("n")
    chooser = editor.get_by_test_id("chooser")
    expect(chooser.get_by_role("option").first).to_contain_text("filter rows")
    picture(page, "guided-chooser")
    assert not overlap(chooser, last)
    assert violations(page, "the suggestions") == []
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(editor.locator("[data-node-type='group rows']")).to_be_visible()
    expect(editor.locator(".vgd-sidebar:focus-within")).to_have_count(1)
    page.keyboard.press("Control+Enter")  # Done
    expect(editor.get_by_test_id("node-form")).to_have_count(0)
    page.keyboard.press("Control+Enter")
    expect(editor.get_by_test_id("data-panel").get_by_role("columnheader").first).to_be_visible()
    page.keyboard.press("Control+0")  # only what is in view is drawn
    expect(editor.get_by_test_id("status-last")).to_contain_text("60 rows")
    expect(editor.locator(".react-flow__edge")).to_have_count(5)
    stand_still(page)
    assert page.evaluate(HIDDEN_WIRES) == []
    assert violations(page, "a table in the data panel") == []
    for mark in editor.locator(".vgd-missing-input").all():
        assert not any(overlap(mark, badge) for badge in editor.locator(".vgd-badge:visible").all())
    last.focus()
    page.keyboard.press("Space")
    editor.get_by_label("Steps for Station").press("Enter")
    expect(editor.get_by_test_id("menu-column-filter")).to_be_visible()
    assert violations(page, "the menu of a column") == []
    page.keyboard.press("Escape")
    picture(page, "guided-wires")


@pytest.mark.long("e2e/test_tutorials.py")
def test_the_canvas_of_a_cell_fits_its_flow(lab: Lab, page: Page) -> None:
    cell = "from vgd_kernel import Flow\nflow = Flow()\n{}\nflow"
    nodes = "for row in range({}):\n    flow.add('debug', id=f'out{{row}}', x=100, y=80 * row + 50)"
    page.set_viewport_size({"width": 1280, "height": 900})
    for rows, height in ((1, "320px"), (9, "740px")):
        tidy(page, lab)
        open_lab(page, lab, write_notebook(lab, f"{rows}.ipynb", cell.format(nodes.format(rows))))
        wait_for_kernel(page)
        page.evaluate("window.jupyterapp.commands.execute('notebook:run-all-cells')")
        expect(page.locator(".vgd-cell-box")).to_have_css("height", height)
        drawn = page.locator(".vgd-cell-box .react-flow__node")
        expect(drawn).to_have_count(rows)
        stand_still(page)
        assert all(is_inside(node, page.get_by_test_id("stage")) for node in drawn.all())
    prepare(page)
    assert violations(page, "the canvas of a cell") == []
    drawn.first.focus()
    page.keyboard.press("f")
    editor = page.locator(".vgd-editor")
    expect(editor).to_have_attribute("popover", "manual")
    assert editor.bounding_box() == {"x": 0, "y": 0, "width": 1280, "height": 900}
    page.keyboard.press("f")
    expect(editor).not_to_have_attribute("popover", "manual")
