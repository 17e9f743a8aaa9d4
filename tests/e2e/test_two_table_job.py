"""Builds a daily report from two files with the mouse, and counts the actions."""

import pytest
from lab_driver import Lab, code_cell, open_lab, stand_still, tidy
from playwright.sync_api import Page, expect
from test_sources import drag_from_file_browser, listed
from test_table_report import User

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]

TRIPS = "carrier,status,delay\nAA,flown,4\nAA,flown,6\nUA,flown,3\nUA,canceled,90\nAA,canceled,70\n"
CARRIERS = "carrier,name\nAA,American\nUA,United\n"


@pytest.mark.long("e2e/test_guided_report.py")
def test_a_daily_report_of_two_files_takes_at_most_28_actions(lab: Lab, page: Page) -> None:
    (lab.root / "trips.csv").write_text(TRIPS, "utf-8")
    (lab.root / "carriers.csv").write_text(CARRIERS, "utf-8")
    page.set_viewport_size({"width": 1280, "height": 720})
    tidy(page, lab)
    (lab.root / "untitled.ipynb").unlink(missing_ok=True)
    open_lab(page, lab)
    page.evaluate("window.jupyterapp.commands.execute('filebrowser:go-to-path', {path: '/'})")
    user, dock = User(page), page.get_by_test_id("dock")

    def add(step: str) -> None:
        user.form.get_by_test_id(f"next-{step}").click()

    def choose_next(step: str) -> None:
        user.form.get_by_test_id("form-next").click()
        dock.get_by_test_id("chooser").get_by_role("option").filter(has_text=step).click()

    page.locator(".jp-LauncherCard", has_text="Flow Notebook").click()
    expect(dock.get_by_test_id("drop-zone")).to_be_visible()
    drag_from_file_browser(page, "trips.csv", user.area)
    expect(user.size).to_have_text("5 rows, 3 columns")
    add("filter rows")
    user.choose("rules.0.column", "status")
    user.field("rules.0.value-is-flown").click()
    add("group rows")
    user.field("by").get_by_text("carrier").click()
    user.choose("summaries.0.column", "delay")
    choose_next("join tables")
    user.form.get_by_test_id("form-done").click()
    stand_still(page)
    listed(page, "carriers.csv").hover()
    page.mouse.down()
    second = dock.locator("[data-testid^=input-second-]").bounding_box()
    page.mouse.move(second["x"] + second["width"] / 2, second["y"] + second["height"] / 2, steps=6)
    page.mouse.up()
    expect(user.size).to_have_text("2 rows, 2 columns")
    user.form.get_by_test_id("form-done").click()
    dock.locator("[data-node-type='join tables']").dblclick()
    user.choose("keys.0.column", "carrier")
    choose_next("sort rows")
    user.choose("by.0.column", "name")
    add("plot")
    add("report")
    code = code_cell(page, 0).locator(".jp-InputArea-editor")
    expect(code.get_by_text("report").last).to_be_in_viewport()
    dock.get_by_test_id("tool-schedule").click()
    jobs = page.get_by_test_id("jobs")
    expect(jobs.get_by_test_id("job-next")).to_contain_text("every day")
    jobs.get_by_test_id("job-save").click()
    expect(jobs.get_by_test_id("job-form")).to_have_count(0)
    assert user.take_count() <= 28

    job = jobs.get_by_test_id("job-untitled")
    job.get_by_test_id("job-untitled-open").click()
    job.get_by_test_id("remove").click()  # other tests share this server
    job.get_by_test_id("remove-yes").click()
    expect(job).to_have_count(0)
