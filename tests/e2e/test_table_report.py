"""From a messy CSV to a scheduled report, a failed run and its retry, in counted mouse actions."""

from __future__ import annotations

import contextlib
import datetime
import sqlite3
from pathlib import Path

import pytest
from axe import prepare, violations
from lab_driver import Lab, open_lab, picture, read_whole, stand_still
from playwright.sync_api import FrameLocator, Locator, Page, expect
from test_sources import drag_from_file_browser

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(400)]


SALES = """Umsätze im März

Filiale;Datum;Menge;Preis
Köln;13.03.2025;2;1.250,50
Köln;14.03.2025;1;99,25
Zürich;14.03.2025;4;10,75
Zürich;15.03.2025;1;1.000,00
Köln;15.03.2025;3;0,50
Testladen;15.03.2025;1;0,01
"""

NEXT_DAY = SALES + "Wien;16.03.2025;3;5,00\n" * 40 + "Graz;16.03.2025;2;12,5O\n"
"""The last price has a letter in place of a zero."""

COUNT_PRESSES = """() => {
  window.mouseActions = 0;
  window.countPress ??= () => { window.mouseActions += 1; };  // once, on a shared page
  addEventListener('pointerdown', window.countPress, true);
}"""


IDS = "nodes => nodes.map(node => node.dataset.id)"


class Builder:
    """Adds nodes and fills in their forms, by choosing wherever there is a choice."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.area = page.get_by_test_id("flow-editor")
        self.form = self.area.get_by_test_id("node-form")
        self.size = page.get_by_test_id("table-size")

    def add(self, words: str, after: Locator | None = None) -> Locator:
        """Search a node where a wire from another one ends, and return it; its form opens."""
        stage = self.area.get_by_test_id("stage")
        if after is None:
            stage.dblclick(position={"x": 120, "y": 80})  # near an edge, a wire would move the view
        else:
            self.pull_wire(after)
        return self._search(words)

    def add_next(self, words: str) -> Locator:
        """Add a node after the one whose form is open, and return it."""
        self.form.get_by_test_id("form-next").click()
        return self._search(words)

    def _search(self, words: str) -> Locator:
        nodes = self.area.locator(".react-flow__node")
        before = set(nodes.evaluate_all(IDS))
        expect(self.area.get_by_test_id("chooser-search")).to_be_focused()
        self.page.keyboard.insert_text(words)
        self.page.keyboard.press("Enter")
        expect(nodes).to_have_count(len(before) + 1)
        [id] = set(nodes.evaluate_all(IDS)) - before
        expect(self.form).to_be_visible()
        return self.area.locator(f'.react-flow__node[data-id="{id}"]')

    def pull_wire(self, source: Locator, target: Locator | None = None) -> None:
        """Drag a wire from a node to another one, or into the void below it."""
        stand_still(self.page)  # the view moves some frames after a form has closed
        port = source.locator(".source")
        port.hover()
        self.page.mouse.down()
        box = port.bounding_box()
        assert box is not None
        self.page.mouse.move(box["x"] - 60, box["y"] + 90, steps=2)
        expect(self.area.locator(".react-flow__connection")).to_be_attached()
        if target is not None:
            target.locator(".target").hover()
        self.page.mouse.up()

    def field(self, path: str) -> Locator:
        return self.form.get_by_test_id(f"field-{path}")

    def choose(self, path: str, text: str) -> None:
        option = self.field(path).locator("option", has_text=text).first
        expect(option).to_be_attached()
        self.field(path).select_option(option.get_attribute("value"))

    def done(self) -> None:
        self.form.get_by_test_id("form-done").click()
        expect(self.form).to_have_count(0)


class User(Builder):
    """Counts mouse actions: every press of the button, so a drag is one and a list takes two."""

    def __init__(self, page: Page) -> None:
        super().__init__(page)
        page.evaluate(COUNT_PRESSES)

    def take_count(self) -> int:
        """Return the number of mouse actions since the last call."""
        return self.page.evaluate("[window.mouseActions, window.mouseActions = 0][0]")

    def choose(self, path: str, text: str) -> None:
        super().choose(path, text)
        self.page.evaluate("window.mouseActions += 2")  # the browser's own list sends no events


def move_runs_back_a_day(lab: Lab, job: str) -> datetime.date:
    """Make the one run of a job a day older, in place of waiting a night; return its new day."""
    store = Path(lab.environment["VGD_STATE_DIR"]) / "vgd.sqlite"
    with contextlib.closing(sqlite3.connect(store, timeout=60)) as connection, connection:
        [(scheduled,)] = connection.execute(
            "UPDATE scheduled_run SET scheduled = scheduled - 86400, body = json_set(body, "
            "'$.scheduled', scheduled - 86400, '$.started', body ->> '$.started' - 86400, "
            "'$.finished', body ->> '$.finished' - 86400) "
            "WHERE job IN (SELECT id FROM scheduled_job WHERE body ->> '$.name' = ?) "
            "RETURNING scheduled",
            (job,),
        ).fetchall()
    return datetime.datetime.fromtimestamp(scheduled).astimezone().date()


def open_report(jobs: Locator, date: datetime.date) -> FrameLocator:
    """Open the report of a day from the calendar."""
    day = jobs.get_by_test_id(f"day-{date.month}-{date.day}")
    if day.count() == 0:
        jobs.get_by_test_id("month-before").click()
    day.click()
    jobs.locator("li", has_text="umsatz").get_by_test_id("day-report").click()
    return jobs.page.frame_locator("[data-testid=report-page]:visible")


def build_report(user: User, name: str) -> tuple[Locator, Locator]:
    """Drop a file, leave out one shop, and report the sums; return the last two nodes."""
    page, preview = user.page, user.form.get_by_test_id("table-preview")
    drag_from_file_browser(page, name, user.area)
    expect(user.size).to_have_text("6 rows, 4 columns")
    expect(user.field("separator")).to_contain_text("Detected: semicolon")
    expect(user.field("decimal")).to_contain_text("Detected: comma")
    expect(preview.get_by_role("gridcell", name="1,250.5")).to_be_visible()
    expect(preview.get_by_role("columnheader").filter(has_text="distinct")).to_have_count(4)
    picture(page, "report-read")
    user.form.get_by_test_id("section-Running").click()
    user.choose("onMisfit", "Warn and continue")

    user.add_next("filter")
    user.choose("rules.0.column", "Filiale")
    user.choose("rules.0.test", "is not")
    user.choose("rules.0.value-choices", "Testladen")
    expect(user.size).to_have_text("5 of 6 rows, 4 columns")
    expect(preview).to_have_attribute("aria-busy", "false")
    for part in (user.field("rules.0.value"), preview.get_by_role("rowheader").last):
        expect(part).to_be_in_viewport(ratio=0.99)
    assert violations(page, "filter", ".vgd-sidebar") == []

    grouped = user.add_next("summarize")
    user.field("by").get_by_text("Filiale").click()
    user.choose("summaries.0.column", "Preis")
    expect(preview.get_by_role("gridcell", name="1,350.25")).to_be_visible()
    picture(page, "report-group")
    return grouped, user.add_next("report")


@pytest.mark.long("e2e/test_guided_report.py", "e2e/test_jobs.py")
def test_a_csv_becomes_a_scheduled_report_whose_failure_is_fixed(lab: Lab, page: Page) -> None:
    sales, file = lab.root / "shops/umsatz.csv", lab.root / "shops/umsatz.flow.json"
    file.parent.mkdir()
    sales.write_text(SALES, "cp1252")
    file.write_text("[]", "utf-8")
    page.set_viewport_size({"width": 1280, "height": 720})
    open_lab(page, lab, "shops/umsatz.flow.json")
    prepare(page)
    user = User(page)
    expect(user.area.get_by_test_id("starter-table-report")).to_be_visible()
    expect(user.area.get_by_test_id("tool-run")).to_be_visible()  # the node types have come

    # 1. From the dropped file to a daily job.
    grouped, report = build_report(user, sales.name)
    user.area.get_by_test_id("tool-schedule").click()
    jobs = page.get_by_test_id("jobs")
    expect(jobs.get_by_test_id("job-next")).to_contain_text("at 08:00 every day")
    picture(page, "report-schedule")
    later = datetime.datetime.now().astimezone() + datetime.timedelta(hours=12)
    jobs.get_by_test_id("job-trigger.time").click()
    jobs.get_by_test_id("job-trigger.time").fill(f"{later:%H:%M}")  # not due during this test
    jobs.get_by_test_id("job-save").click()
    job = jobs.get_by_test_id("job-umsatz")
    expect(job).to_contain_text("every day")
    expect(user.area.get_by_test_id("copy-job-umsatz")).to_contain_text("Runs this file")
    assert 15 < user.take_count() <= 20

    # A chart is added later; "Run now" saves the file first.
    user.done()
    user.area.get_by_test_id("tool-fit").click()
    plot = user.add("plot", grouped)
    user.choose("kind", "Bar")
    user.choose("xColumn", "Filiale")
    expect(user.form.locator(".barlayer .point")).to_have_count(2)
    user.done()
    user.area.get_by_test_id("tool-fit").click()
    user.pull_wire(plot, report)

    # 2. Yesterday's run succeeded. Today's file has a typing error.
    job.get_by_test_id("job-umsatz-open").click()
    job.get_by_test_id("run-now").click()
    last_run = job.get_by_test_id("run").first
    expect(last_run).to_be_visible()
    assert sum(len(port) for each in read_whole(file) for port in each.get("wires", ())) == 5
    expect(last_run).to_have_attribute("data-state", "succeeded")
    yesterday = move_runs_back_a_day(lab, "umsatz")
    sales.write_text(NEXT_DAY, "cp1252")
    job.get_by_test_id("run-now").click()
    expect(last_run).to_have_attribute("data-state", "failed")
    job.get_by_test_id("job-umsatz-open").click()  # folded, as it is in the morning

    # 3. The job panel leads to the node and to the line of the file.
    user.take_count()
    job.get_by_test_id("show-failed-node").click()
    past = page.locator(".vgd-history-tab")
    failed = past.locator(".react-flow__node.selected")
    expect(failed).to_contain_text(sales.name)
    stand_still(page)
    expect(failed).to_be_in_viewport(ratio=0.99)
    assert failed.evaluate("node => node.getBoundingClientRect().height") > 25, "it is readable"
    rows = past.get_by_test_id("bad-rows")
    expect(rows.get_by_role("rowheader")).to_have_text(str(NEXT_DAY.count("\n")))
    expect(rows.locator("[data-bad=true]")).to_have_text("12,5O")
    expect(rows.locator("[data-bad=true]")).to_be_in_viewport(ratio=0.99)
    assert user.take_count() <= 3
    picture(page, "report-failed")

    # 4. The file is corrected, and the retry is compared with yesterday's run.
    sales.write_text(NEXT_DAY.replace("12,5O", "12,50"), "cp1252")
    past.get_by_test_id("history-retry").click()
    today = datetime.datetime.now().astimezone().date()
    expect(past.get_by_test_id("history-state")).to_have_text("succeeded")
    past.get_by_test_id("history-compare").select_option(index=2)
    expect(past.locator(".vgd-history-comparison")).to_contain_text("47 rows")
    picture(page, "report-compared")
    past.get_by_test_id("history-compare").select_option(index=0)
    past.get_by_test_id("tool-fit").click()
    past.locator(".react-flow__node", has_text="plot").click()
    expect(past.get_by_test_id("data-picture")).to_contain_text("Graz")

    # 5. Each day has its own numbers.
    before = ["Köln", "1,350.25", "Zürich", "1,010.75"]
    after = ["Graz", "12.50", *before[:2], "Wien", "200.00", *before[2:]]
    for date, cells in ((today, after), (yesterday, before)):
        shown = open_report(jobs, date)
        expect(shown.locator(".tile.table td")).to_have_text(cells)
    expect(shown.locator(".barlayer .point")).to_have_count(2)
    picture(page, "report-page")

    # 6. The flow opens with the table of the retry pinned.
    page.get_by_role("tab", name="History: umsatz").click()
    past.get_by_test_id("history-debug").click()
    expect(page.locator(".react-flow__node [data-testid^=pinned-]")).to_be_visible()

    job.get_by_test_id("job-umsatz-open").click()
    job.get_by_test_id("remove").click()  # other tests share this server
    job.get_by_test_id("remove-yes").click()
    expect(job).to_have_count(0)
