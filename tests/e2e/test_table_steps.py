"""Working from the table in the data panel: column menus, defaults and automatic updates."""

from __future__ import annotations

import json

import pytest
from axe import prepare, violations
from lab_driver import (
    Lab,
    open_canvas,
    open_lab,
    picture,
    run_cell,
    source_of,
    use_tool,
    write_notebook,
)
from playwright.sync_api import Locator, Page, expect
from test_table_report import Builder

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

RENTALS = """# Rental export
Ride,Station,Status,Fare,Note
R0,Airport,completed,10.50,"flat tyre,
swapped bike"
R1,Harbour,completed,20.25,
R2,Airport,refunded,99.00,
R3,Airport,completed,4.50,
R4,Harbour,completed,1.00,
"""


def choose_step(editor: Locator, column: str, *labels: str) -> None:
    editor.get_by_role("button", name=f"Steps for {column}", exact=True).click()
    for label in labels:
        editor.get_by_role("menuitem", name=label, exact=True).click()


def test_column_menus_build_a_report_that_is_named_after_its_source(lab: Lab, page: Page) -> None:
    (lab.root / "rentals.csv").write_text(RENTALS)
    read = {"id": "read", "type": "read table", "path": "rentals.csv", "wires": [[]]}
    read |= {"z": "t", "x": 120, "y": 60}
    (lab.root / "steps.flow.json").write_text(json.dumps([{"id": "t", "type": "tab"}, read]))
    open_lab(page, lab, "steps.flow.json")
    editor = page.get_by_test_id("flow-editor")
    size, grid = editor.get_by_test_id("data-size"), editor.get_by_test_id("data-grid")
    editor.get_by_test_id("tool-run").click()
    editor.get_by_test_id("node-read").click()
    expect(size).to_have_text("5 rows × 5 columns")
    expect(editor.get_by_test_id("status-read")).to_have_text("5 rows, 5 columns")
    expect(editor.get_by_test_id("count-read")).to_be_hidden()
    expect(grid.get_by_role("columnheader", name="Fare")).to_contain_text("number")

    choose_step(editor, "Status", "Filter")
    expect(editor.get_by_role("menuitem", name="is completed")).to_be_visible()
    prepare(page)
    assert violations(page, "column menu", ".vgd-data") == []
    picture(page, "column-menu")
    editor.get_by_role("menuitem", name="is completed").click()
    expect(size).to_have_text("4 rows × 5 columns")
    expect(grid.get_by_role("rowheader")).to_have_text(["3", "5", "7", "8"])
    choose_step(editor, "Station", "Group by", "Sum of Fare")
    expect(grid.get_by_role("gridcell")).to_have_text(["Airport", "15.0", "Harbour", "21.25"])

    editor.locator('[data-node-type="group rows"]').dblclick()
    user = Builder(page)
    user.add_next("plot")
    user.add_next("report")
    expect(user.field("title")).to_have_value("Rentals")
    user.done()
    editor.get_by_test_id("tool-run").click()
    report = editor.frame_locator('[data-testid="data-page"]')
    expect(report.get_by_role("heading", name="Rentals")).to_be_visible()
    expect(report.locator(".chart .bars .point")).to_have_count(2)
    assert (lab.root / "rentals.report.html").exists()
    picture(page, "data-report")


@pytest.mark.long("e2e/test_guided_report.py")
def test_bad_cells_and_a_renamed_column_are_explained(lab: Lab, page: Page) -> None:
    (lab.root / "fares.csv").write_text("Station,Fare\nA,1\nA,2.5\nB,#REF!\nB,4\nC,5\nC,6\n")
    cell = """from vgd_kernel import Flow, col
flow = Flow("fares")
rides = flow.read_table("fares.csv", on_misfit="warn", name="read")
rides = rides.filter_rows(col("Station") != "C")
rides.group_rows("Station", total=col("Fare").sum(), name="sums").sort_rows("Station", name="last")
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "renamed.ipynb", cell), "read")
    editor.get_by_test_id("tool-run").click()
    expect(editor.get_by_test_id("run-state")).to_contain_text("Finished")
    editor.get_by_test_id("node-read").click()
    use_tool(editor, "problems")
    expect(editor.get_by_test_id("problems-panel")).to_contain_text('"#REF!" is not a number')
    choose_step(editor, "Fare", "Rename…")
    user = Builder(page)
    user.field("renames.0.to").fill("Price")
    user.done()
    expect(editor.get_by_test_id("run-state")).to_contain_text('started from "rename Fare"')
    editor.get_by_test_id("failed-nodes").click()
    expect(editor.get_by_test_id("data-error")).to_contain_text('no column "Fare"')
    expect(editor.get_by_test_id("data-error")).to_contain_text('"Price"')

    picture(page, "steps-rename-offer")
    editor.get_by_role("button", name="Rename in 1 later step").click()
    expect(editor.get_by_test_id("failed-nodes")).to_have_count(0)
    assert 'total=col("Price").sum()' in source_of(page, 0)
    expect(editor.get_by_test_id("status-last")).to_contain_text("2 rows")

    editor.evaluate("editor => editor.dataset.earlier = 'true'")
    run_cell(page, 0)
    expect(page.locator("[data-earlier]")).to_have_count(0)
    expect(editor.get_by_test_id("status-last")).to_contain_text("2 rows")
    editor.get_by_test_id("node-last").click()
    expect(editor.get_by_test_id("data-size")).to_have_text("2 rows × 2 columns")
    expect(editor.get_by_test_id("stale-last")).to_have_count(0)
    picture(page, "steps-after-rerun")


@pytest.mark.exhaustive
def test_steps_from_the_keyboard_are_written_into_the_cell(lab: Lab, page: Page) -> None:
    (lab.root / "rides.csv").write_text(RENTALS)
    cell = """from vgd_kernel import Flow
flow = Flow("rides")
rides = flow.read_table("rides.csv", name="read")
rides.write_table("rides-out.csv", name="write")
rides.write_table("rides-copy.csv", name="copy")
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "steps.ipynb", cell), "read")
    grid = editor.get_by_test_id("data-grid")
    editor.get_by_test_id("tool-run").click()
    editor.get_by_test_id("node-read").click()
    editor.get_by_role("button", name="Steps for Fare").focus()
    for key in ("Enter", "s", "ArrowRight", "ArrowDown", "Enter"):
        page.keyboard.press(key)
    expect(grid.get_by_role("gridcell").first).to_have_text("R2")
    choose_step(editor, "Note", "Remove")
    expect(editor.get_by_test_id("data-size")).to_have_text("5 rows × 4 columns")
    choose_step(editor, "Fare", "Change type", "To text")
    expect(grid.get_by_role("columnheader", name="Fare")).to_contain_text("text")
    choose_step(editor, "Ride", "Rename…")
    user = Builder(page)
    expect(user.field("renames.0.to")).to_be_focused()
    user.field("renames.0.to").fill("Trip")
    user.done()
    expect(grid.get_by_role("columnheader", name="Trip")).to_be_visible()
    code = source_of(page, 0)
    calls = ["read_table", "sort_rows", "Note", "clean_table", "Trip", "write_table"]
    assert sorted(calls, key=code.index) == calls
    expect(editor.get_by_test_id("stale-write")).to_be_visible()
    expect(editor.get_by_test_id("stale-copy")).to_be_visible()
    assert "decimal" not in code
    picture(page, "steps-inserted")
    assert (lab.root / "rides-out.csv").read_text().startswith("Ride,")

    use_tool(editor, "auto-update")
    choose_step(editor, "Status", "Remove")
    expect(editor.get_by_test_id("data-run-to")).to_be_visible()
    editor.locator(".vgd-selected").get_by_title("Run up to here").click()
    expect(editor.get_by_test_id("data-size")).to_have_text("5 rows × 3 columns")
    use_tool(editor, "auto-update")


@pytest.mark.long
def test_a_decimal_type_is_typed_into_the_form(lab: Lab, page: Page) -> None:
    (lab.root / "fares.csv").write_text(RENTALS)
    cell = """from vgd_kernel import Flow
flow = Flow("fares")
flow.read_table("fares.csv", types={"Fare": "decimal(12,2)"}, name="read")
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "fares.ipynb", cell), "read")
    editor.get_by_test_id("node-read").dblclick()
    user = Builder(page)
    expect(user.field("types.0.type")).to_contain_text("decimal(12,2)")
    picture(page, "column-types")
    user.choose("types.0.type", "Other")
    user.field("types.0.type").fill("decimal(9,3)")
    user.done()
    expect(page.locator(".jp-Cell .cm-content").first).to_contain_text('"Fare": "decimal(9,3)"')
