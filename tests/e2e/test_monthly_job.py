"""A whole job is built from the grid: two files, a join, a chart, a workbook and a schedule."""

from __future__ import annotations

from pathlib import Path

import pandas as pd
import pytest
from lab_driver import Lab, listed, open_lab, picture, source_of, stand_still, tidy
from playwright.sync_api import Page, expect
from test_cleaning import User

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.long, pytest.mark.timeout(600)]

SHOPS = {"Alton": "East", "Bexley": "East", "High Cross": "West"}


def write_inputs(folder: Path) -> None:
    articles = ["Tea - 50g", "Tea - 250g", "Coffee - 250g", "Coffee - 1kg"]
    sales = [
        (f"2026-{n % 12 + 1:02}-15", n, 20.25 + n % 70, articles[n % 4], shop, region, "card")
        for n, (shop, region) in enumerate([*SHOPS.items()] * 1000)
    ]
    names = ["Sale Date", "Order ID", "Sale Value", "Article", "Shop Name", "Region", "Payment"]
    pd.DataFrame(sales, columns=names).to_csv(folder / "shop-sales.csv", index=False)
    targets = "KIND,ALTON,BEXLEY,HIGH CROSS\nTEA,25,30,20\nCOFFEE,35,26,40\n"
    (folder / "shop-targets.csv").write_text(targets)


def result_by_pandas(folder: Path) -> pd.DataFrame:
    keys = ["KIND", "Shop Name"]
    targets = pd.read_csv(folder / "shop-targets.csv").melt("KIND", var_name="Shop Name")
    targets[keys] = targets[keys].map(str.title)
    sales = pd.read_csv(folder / "shop-sales.csv")
    sales["KIND"] = sales["Article"].str.split(" - ").str[0]
    totals = sales.groupby(["Shop Name", "Region", "KIND"], as_index=False)["Sale Value"].sum()
    result = totals.merge(targets, on=keys, how="left")
    result["Target"] = result.pop("value") * 1000
    result["Beats Target?"] = result["Sale Value"] > result["Target"]
    return result


def test_a_job_with_a_chart_a_workbook_and_a_schedule_is_built_from_the_grid(
    lab: Lab, page: Page, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_inputs(lab.root)
    page.set_viewport_size({"width": 1440, "height": 900})
    tidy(page, lab)
    open_lab(page, lab)
    find = page.get_by_test_id
    table = find("table-panel")
    size, cells = table.get_by_test_id("data-size"), table.get_by_role("gridcell")
    user = User(page)

    def drag(start: str, end: str) -> None:
        user.actions += 1
        cells.filter(has_text=start).first.drag_to(cells.filter(has_text=end).first)

    def fill(field: str, text: str) -> None:
        expect(find(f"field-{field}")).to_be_focused()
        user.type(text)

    def finish(shape: str) -> None:
        user.press("Enter")
        expect(find("form-cancel")).to_have_count(0)
        expect(size).to_have_text(shape)

    def calculate(column: str, name: str, rest: str) -> None:
        user.choose(column, "New column from formula…")
        fill("column", name)
        user.click(find("field-expression"))
        user.type(rest)

    user.click(listed(page, "shop-targets.csv"), button="right")
    user.click(page.get_by_role("menuitem", name="Open in a Flow"))
    expect(size).to_have_text("2 rows × 4 columns", timeout=120_000)
    user.choose("KIND", "Unpivot other columns…")
    fill("namesTo", "Shop Name")
    finish("6 rows × 3 columns")
    drag("TEA", "ALTON")
    user.choose("KIND", "Change case (2 columns)", "Title Case")
    expect(cells.filter(has_text="High Cross").first).to_have_text("High Cross")

    stand_still(page)
    user.actions += 1
    listed(page, "shop-sales.csv").hover()
    page.mouse.down()
    stage = find("stage").bounding_box()
    assert stage
    page.mouse.move(stage["x"] + stage["width"] - 100, stage["y"] + 100, steps=10)
    page.mouse.up()
    expect(size).to_have_text("3,000 rows × 7 columns")
    user.choose("Article", "Split…")
    fill("separator", " - ")
    user.click(find("field-into").get_by_role("textbox").first, click_count=3)
    user.type("KIND")
    finish("3,000 rows × 9 columns")
    drag("Alton", "East")
    user.click(table.get_by_title("Sort by KIND"), modifiers=["ControlOrMeta"])
    user.choose("KIND", "Group by (3 columns)", "Sum of Sale Value")
    expect(size).to_have_text("6 rows × 4 columns")
    user.choose("Sale Value_sum", "Rename…")
    fill("renames.0.to", "Sale Value")
    expect(table.get_by_title("Sort by Sale Value", exact=True)).to_be_visible()

    user.choose("KIND", "Join with")
    picture(page, "job-join")
    user.click(find("menu-column-join-0"))
    expect(find("table-size")).to_contain_text("6 rows, all matched")
    calculate("value", "Target", " * 1000")
    expect(table.get_by_role("gridcell", name="25000")).to_be_visible()
    calculate("Sale Value", "Beats Target?", " > Target")
    finish("6 rows × 7 columns")
    user.choose("value", "Remove")
    expect(size).to_have_text("6 rows × 6 columns")
    user.choose("KIND", "Write table to Excel")
    user.choose("Shop Name", "Chart")

    user.click(find("tool-schedule"))
    user.actions += 1
    find("job-trigger.kind").select_option("monthly")
    user.click(find("job-save"))
    expect(find("job-form")).to_have_count(0)
    jobs = lab.fetch("vgd/api/jobs")["jobs"]
    (job,) = (each for each in jobs if each["target"].startswith("shop-targets"))
    assert job["trigger"]["cron"].endswith(" 1 * *")
    picture(page, "job-done")
    lab.fetch(f"vgd/api/jobs/{job['id']}", "DELETE")  # other tests share this server
    assert user.actions <= 50

    page.get_by_role("tab", name="shop-targets.ipynb").click()
    code = source_of(page, 0)
    assert '.plot("bar", x="Shop Name"' in code
    monkeypatch.chdir(lab.root)
    namespace: dict = {}
    exec(code, namespace)
    namespace["flow"].run(wait=True)
    namespace["flow"].stop()
    (workbook,) = lab.root.glob("shop-*-result.xlsx")
    expected = result_by_pandas(lab.root)
    written = pd.read_excel(workbook, engine="openpyxl")
    pd.testing.assert_frame_equal(written, expected, check_dtype=False)
