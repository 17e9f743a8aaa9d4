"""A file with semicolons and decimal commas becomes a scheduled workbook, by mouse."""

from pathlib import Path

import openpyxl
import pandas as pd
import pytest
from lab_driver import Lab, listed, open_lab, picture, tidy
from playwright.sync_api import Locator, Page, expect
from test_grid_commands import code_of, report_saves, save
from test_sources import drag_from_file_browser
from test_table_report import User

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(600)]

REGIONS = ["South", "NORTH", "West ", "Nord", "East", "Süd", "W.", "", " north", "South", "East"]
PRODUCTS = {f"P{n:03}": ("Tools", "Garden", "Paint")[n % 3] for n in range(30)}
"""The categories. The orders also have P030, which is missing here."""


def write_inputs(folder: Path) -> pd.DataFrame:
    """Write an export with a title, untidy labels and words among its amounts; return its rows."""
    numbers = pd.Series(range(2500))
    orders = pd.DataFrame(
        {
            "Order ID": 100_000 + numbers,
            "Date": numbers.map(lambda n: f"{n % 28 + 1:02}.{n % 12 + 1:02}.2026"),
            "Region": numbers.map(lambda n: REGIONS[n % len(REGIONS)]),
            "Product": numbers.map(lambda n: f"P{n % 31:03}"),
            "Qty": numbers % 20 + 1,
            "Amount": (numbers * 7919 % 400_000 / 100).mask(numbers % 97 == 5),
        }
    )
    amounts = orders["Amount"].map("{:,.2f}".format).str.translate(str.maketrans(",.", ".,"))
    rows = orders.assign(Amount=amounts.replace("nan", "offen")).to_csv(sep=";", index=False)
    (folder / "bestellungen.csv").write_text(f"Export 2026\n{rows}", "utf-8")
    products = pd.DataFrame({"SKU": list(PRODUCTS), "Category": list(PRODUCTS.values())})
    products.to_excel(folder / "artikel.xlsx", index=False)
    return orders


@pytest.mark.long("e2e/test_grid_commands.py", "e2e/test_guided_report.py")
def test_a_scheduled_workbook_takes_at_most_50_clicks(lab: Lab, page: Page) -> None:
    orders = write_inputs(lab.root).query("Qty >= 5").dropna(subset="Amount")
    sums = orders.groupby(orders["Product"].map(PRODUCTS), dropna=False)["Amount"].sum()
    page.set_viewport_size({"width": 1440, "height": 900})
    tidy(page, lab)
    open_lab(page, lab)
    report_saves(page)
    user, find = User(page), page.get_by_test_id  # every press of a mouse button counts
    table, size = find("table-panel"), find("data-size")

    def choose(column: str, *labels: str) -> None:
        table.get_by_role("button", name=f"Steps for {column}", exact=True).click()
        for label in labels:
            page.get_by_role("menuitem", name=label, exact=True).click()

    def cell(text: str) -> Locator:
        return table.get_by_role("gridcell", name=text, exact=True)

    def node(type: str) -> Locator:
        return find("dock").locator(f"[data-node-type='{type}']").last

    # 1. The amounts become numbers, and the regions get one spelling each.
    listed(page, "bestellungen.csv").click(button="right")
    page.get_by_role("menuitem", name="Open in a Flow").click()
    expect(size).to_have_text("2,500 rows × 6 columns", timeout=120_000)
    picture(page, "journey-1-read")
    choose("Amount", "Change type", "To number")
    expect(cell("79.19")).to_be_visible()
    choose("Region", "Trim spaces")
    expect(table.get_by_role("columnheader", name="Region")).to_contain_text("8 distinct")
    choose("Region", "Change case", "Title Case")
    expect(cell("North").first).to_be_visible()
    choose("Region", "Replace values…")
    for old, new in {"Nord": "North", "Süd": "South", "W.": "West"}.items():
        page.get_by_label(f"Replace {old} with", exact=True).click()
        page.keyboard.type(new)
    expect(table.get_by_role("columnheader", name="Region")).to_contain_text("4 distinct")
    picture(page, "journey-2-replace")
    choose("Region", "Fill empty cells…")
    expect(user.field("rules.0.value")).to_be_focused()
    page.keyboard.type("Unknown")
    expect(cell("Unknown").first).to_be_visible()

    # 2. Open and small orders are left out, and the others get their category.
    choose("Amount", "Filter", "is not empty")
    expect(size).to_have_text("2,474 rows × 6 columns")
    choose("Qty", "Filter", "is at least…")
    expect(user.field("rules.0.value")).to_be_focused()
    page.keyboard.type("5")
    expect(user.size).to_contain_text(f"{len(orders):,}")
    user.done()
    drag_from_file_browser(page, "artikel.xlsx", find("dock"))
    expect(table).to_contain_text("30 rows")
    picture(page, "journey-3-second-file")
    user.done()
    node("filter rows").click()
    expect(size).to_have_text(f"{len(orders):,} rows × 6 columns")
    choose("Product", "Join with", "artikel.xlsx")
    unmatched = (orders["Product"] == "P030").sum()
    expect(user.size).to_contain_text(f"{unmatched} without a match")
    picture(page, "journey-4-join")

    # 3. The sums go to a workbook, and their chart to a report with a workbook of its own.
    choose("Category", "Group by", "Sum of Amount")
    expect(size).to_have_text("4 rows × 2 columns")
    choose("Category", "Write table to Excel")
    choose("Category", "Chart")
    picture(page, "journey-5-chart")
    node("plot").dblclick()
    user.form.get_by_test_id("form-next").click()
    expect(find("chooser-search")).to_be_focused()
    page.keyboard.insert_text("report")
    page.get_by_role("option", name="report").first.click()
    user.field("totals").click()
    user.field("workbook").click()
    page.keyboard.type("kategorien.xlsx")
    picture(page, "journey-6-report")
    user.done()
    find("tool-run").click()
    expect(find("run-state")).to_contain_text("Finished")
    picture(page, "journey-7-run")

    # 4. It runs every day.
    find("tool-schedule").click()
    expect(find("job-next")).to_contain_text("every day")
    find("job-save").click()
    expect(find("job-form")).to_have_count(0)
    clicks = user.take_count()
    save(page)
    picture(page, "journey-8-job")

    # The job writes both workbooks anew.
    result, summary = lab.root / "bestellungen-result.xlsx", lab.root / "kategorien.xlsx"
    result.unlink()
    summary.unlink()
    job = find("job-bestellungen")
    job.get_by_test_id("job-bestellungen-open").click()
    job.get_by_test_id("run-now").click()
    expect(job.get_by_test_id("run").first).to_have_attribute("data-state", "succeeded")
    picture(page, "journey-9-job-run")
    job.get_by_test_id("remove").click()  # other tests share this server
    job.get_by_test_id("remove-yes").click()
    expect(job).to_have_count(0)
    written = pd.read_excel(result, engine="openpyxl", index_col="Category")["Amount_sum"]
    pd.testing.assert_series_equal(written.sort_index(), sums, check_names=False)
    rows = [
        row[:2] for sheet in openpyxl.load_workbook(summary, data_only=True) for row in sheet.values
    ]
    assert ("Total", pytest.approx(sums.sum())) in rows
    assert '{"Nord": "North", "Süd": "South", "W.": "West"}' in code_of(page)
    assert clicks <= 50

    # The report's column formats offer the chart's column.
    node("report").dblclick()
    user.field("formats-add").click()
    user.choose("formats.0.column", "Amount_sum")
    picture(page, "journey-10-formats")
    find("form-cancel").click()
