"""Cleaning a file from the grid: menus that become code, Cancel, and the rows of a warning."""

from __future__ import annotations

import re
from pathlib import Path

import pandas as pd
import pytest
from axe import prepare, violations
from lab_driver import (
    Lab,
    listed,
    open_canvas,
    open_lab,
    picture,
    source_of,
    tidy,
    use_tool,
    write_notebook,
)
from playwright.sync_api import Locator, Page, expect
from test_table_steps import choose_step

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

TRIPS = """from vgd_kernel import Flow

flow = Flow("trips")
trips = flow.read_table("trips.csv", types={"price": "number"}, on_misfit="warn", name="read")
trips.write_table("trips-out.csv", name="write")
flow"""

CLEANING = """.filter_rows(col("status") != "test")
.filter_rows(~col("age").is_empty())
.clean_table(rule.replace("country", {"U.K.": "UK", "FR": "France"}))
.split_column("name", ",", into=["name_1", "name_2"])
.add_column(plan=col("plan").lower())
.clean_table(rule.fill_down("branch"))
.add_column(year=col("joined").year())
.select_columns("status", action="drop")"""


def open_trips(page: Page, lab: Lab) -> Locator:
    """Show the table of 100 trips, of which every tenth has a price that is no number."""
    rows = (
        f"{['Alton', 'Bexley'][n % 2]},{n},{n if n % 10 else 'ask'},2026-{n % 12 + 1:02}-15\n"
        for n in range(100)
    )
    (lab.root / "trips.csv").write_text("town,km,price,day\n" + "".join(rows))
    editor = open_canvas(page, lab, write_notebook(lab, "trips.ipynb", TRIPS), "read")
    editor.get_by_test_id("node-read").click()
    expect(editor.get_by_test_id("data-size")).to_have_text("100 rows × 4 columns")
    return editor


def test_cancel_takes_back_a_step_and_a_warning_leads_to_its_rows(lab: Lab, page: Page) -> None:
    editor = open_trips(page, lab)
    find = editor.get_by_test_id
    choose_step(editor, "town", "Filter", "is not…")
    assert ".filter_rows(" in source_of(page, 0)
    find("form-cancel").click()
    assert source_of(page, 0) == TRIPS
    choose_step(editor, "day", "Group by", "By month…")
    expect(find("field-summaries.0.column")).to_be_focused()
    page.keyboard.press("Escape")
    assert source_of(page, 0) == TRIPS
    expect(find("tool-undo")).to_be_disabled()
    expect(find("tool-redo")).to_be_disabled()

    find("data-warnings").click()
    editor.get_by_role("button", name="Show 10 rows").click()
    rows = find("data-pane-rows")
    expect(rows.get_by_test_id("data-size")).to_have_text("10 rows × 4 columns")
    expect(rows.get_by_role("gridcell").first).to_have_text("empty")
    picture(page, "cleaning-warned-rows")


@pytest.mark.long
def test_a_bar_keeps_the_rows_that_it_counts_and_a_value_is_replaced(lab: Lab, page: Page) -> None:
    editor = open_trips(page, lab)
    find = editor.get_by_test_id
    for column in ("km", "day", "town"):
        bar = editor.get_by_role("columnheader", name=column).get_by_test_id("data-bar").nth(1)
        count = int(re.findall(r"(\d+) rows?", bar.get_attribute("title") or "")[-1])
        for choice, rows in (("keep", count), ("exclude", 100 - count)):
            bar.click()
            find(f"menu-value-{choice}").click()
            expect(find("data-size")).to_have_text(f"{rows} rows × 4 columns")
            assert f'col("{column}")' in source_of(page, 0)
            use_tool(editor, "undo")
            find("node-read").click()
            expect(find("data-size")).to_have_text("100 rows × 4 columns")

    editor.get_by_role("gridcell", name="Bexley").first.click(button="right")
    find("menu-value-replace").click()
    expect(editor.get_by_label("Replace Alton with", exact=True)).to_be_visible()
    expect(editor.get_by_label("Replace Bexley with", exact=True)).to_be_focused()
    prepare(page)
    assert violations(page, "the values to replace", ".vgd-sidebar") == []
    page.keyboard.type("Bow\n")
    assert '.clean_table(rule.replace("town", {"Bexley": "Bow"}))' in source_of(page, 0)


def write_members(file: Path) -> None:
    numbers = pd.Series(range(25_000))

    def cycle(*values: object) -> pd.Series:
        return (numbers % len(values)).map(dict(enumerate(values)))

    columns = {
        "name": cycle("Ash, Kim", "Elm, Lee", "Fir,Sam"),
        "country": cycle("U.K.", "UK", "UK", "France", "FR"),
        "plan": cycle("Basic", "basic", "PLUS", "plus"),
        "branch": cycle("North", None, None, "South", None, "East", None),
        "joined": pd.Timestamp("2019-01-01") + pd.to_timedelta(numbers % 2000, unit="D"),
        "age": (20 + numbers % 50).astype("Int64").mask(numbers % 9 == 4),
        "status": cycle("active", "test", *["active", "left"] * 5),
    }
    pd.DataFrame(columns).to_csv(file, index=False)


def cleaned_by_pandas(file: Path) -> pd.DataFrame:
    members = pd.read_csv(file, parse_dates=["joined"])
    members = members[members["status"] != "test"].dropna(subset="age")
    names = members["name"].str.split(",", expand=True)
    return members.drop(columns="status").assign(
        country=members["country"].replace({"U.K.": "UK", "FR": "France"}),
        plan=members["plan"].str.lower(),
        branch=members["branch"].ffill(),
        name_1=names[0].str.strip(),
        name_2=names[1].str.strip(),
        year=members["joined"].dt.year,
    )


class User:
    """Counts actions: each click, each typed field and each key."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.actions = 0

    def click(self, target: Locator, **options: str) -> None:
        self.actions += 1
        target.click(**options)

    def type(self, text: str) -> None:
        self.actions += 1
        self.page.keyboard.type(text)

    def press(self, key: str) -> None:
        self.actions += 1
        self.page.keyboard.press(key)

    def choose(self, column: str, *labels: str) -> None:
        self.click(self.page.get_by_role("button", name=f"Steps for {column}", exact=True))
        for label in labels:
            self.click(self.page.get_by_role("menuitem", name=label, exact=True))


@pytest.mark.long
def test_eight_operations_clean_a_messy_file_in_25_actions(
    lab: Lab, page: Page, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_members(lab.root / "members.csv")
    expected = cleaned_by_pandas(lab.root / "members.csv")
    page.set_viewport_size({"width": 1440, "height": 900})
    tidy(page, lab)
    open_lab(page, lab)
    listed(page, "members.csv").click(button="right")
    page.get_by_role("menuitem", name="Open in a Flow").click()
    table = page.get_by_test_id("table-panel")
    size, cells = table.get_by_test_id("data-size"), table.get_by_role("gridcell")
    expect(size).to_have_text("25,000 rows × 7 columns", timeout=120_000)

    user = User(page)
    user.click(cells.filter(has_text="test").first, button="right")
    user.click(page.get_by_role("menuitem", name="Exclude “test”"))
    expect(size).to_have_text("22,916 rows × 7 columns")
    user.click(table.get_by_role("columnheader", name="age").get_by_test_id("data-empty"))
    user.click(page.get_by_role("menuitem", name="Exclude empty cells"))
    expect(size).to_have_text(f"{len(expected):,} rows × 7 columns")

    user.choose("country", "Replace values…")
    for old, new in {"U.K.": "UK", "FR": "France"}.items():
        field = page.get_by_label(f"Replace {old} with", exact=True)
        expect(field).to_be_in_viewport()
        user.click(field)
        user.type(new)
    picture(page, "cleaning-replace")
    user.press("Enter")
    user.choose("name", "Split…")
    expect(page.get_by_test_id("field-separator")).to_be_focused()
    user.type(",")
    user.press("Enter")
    expect(size).to_contain_text("9 columns")

    # The next menus open without waiting for the table, as a quick user's do.
    user.choose("plan", "Change case", "lowercase")
    user.choose("branch", "Fill down")
    user.choose("joined", "Add date part", "Year")
    expect(size).to_contain_text("10 columns")
    user.choose("status", "Remove")
    expect(size).to_have_text(f"{len(expected):,} rows × 9 columns")
    assert user.actions <= 25
    picture(page, "cleaning-done")

    page.get_by_role("tab", name="members.ipynb").click()
    code = source_of(page, 0)
    assert CLEANING in "\n".join(line.strip() for line in code.splitlines()), code
    monkeypatch.chdir(lab.root)
    namespace: dict = {}
    exec(code, namespace)
    flow = namespace["flow"]
    result = flow.output("select-columns")
    flow.stop()
    pd.testing.assert_frame_equal(result, expected, check_dtype=False)
