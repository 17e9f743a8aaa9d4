"""Faults in a flow of twelve steps are found from its final table, in a narrow dock."""

import pytest
from axe import prepare, violations
from lab_driver import Lab, open_canvas, picture, run_cell, set_theme, write_notebook
from playwright.sync_api import Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

FILES = {
    # "Habor" is misspelled.
    "traced-orders.csv": """order,shop,product,units,status
101,Harbor,tea,3,paid
102,Market,coffee,2,paid
103,Harbor,cocoa,1,paid
104,Habor,tea,5,paid
105,Station,coffee,4,canceled
106,Harbor,coffee,6,paid
107,Market,cocoa,2,paid
108,Station,tea,7,paid
109,Pier,coffee,2,paid
""",
    # Coffee is listed twice.
    "traced-products.csv": "product,price\ntea,4\ncoffee,5\ncocoa,3\ncoffee,5\n",
    "traced-shops.csv": """shop,region,manager
Harbor,North,Ada
Pier,North,Bo
Market,South,Cy
Station,West,Di
""",
}

# The second filter should be `> 0`.
CELL = """from vgd_kernel import Flow, col

flow = Flow("revenue")
products = flow.read_table("traced-products.csv")
shops = flow.read_table("traced-shops.csv").select_columns("shop", "region")
(
    flow.read_table("traced-orders.csv")
    .filter_rows(col("status") != "canceled")
    .filter_rows(col("units") > 1)
    .join_tables(products, on="product")
    .add_column(revenue=col("units") * col("price"))
    .join_tables(shops, on="shop", how="inner")
    .group_rows("region", revenue=col("revenue").sum())
    .add_column(tax=col("revenue") / 4)
    .sort_rows("region", name="final")
)
flow.run(wait=True)
flow"""

# The counts of traced rows that overlap the visible label of a join's input.
COVERED_COUNTS = """editor => {
  const labels = [...editor.querySelectorAll('.vgd-input-label')]
    .filter(label => label.checkVisibility({ visibilityProperty: true }))
    .map(label => label.getBoundingClientRect());
  const overlap = (a, b) =>
    a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  return [...editor.querySelectorAll('.vgd-traced')]
    .filter(count => labels.some(label => overlap(label, count.getBoundingClientRect())))
    .map(count => count.textContent);
}"""


def test_three_faults_are_each_found_in_three_clicks(lab: Lab, page: Page) -> None:
    for name, text in FILES.items():
        (lab.root / name).write_text(text, "utf-8")
    page.set_viewport_size({"width": 1440, "height": 900})
    editor = open_canvas(page, lab, write_notebook(lab, "traced.ipynb", CELL), "final")
    prepare(page)
    editor.get_by_test_id("tool-dock").click()
    dock, panel = page.get_by_test_id("dock"), page.get_by_test_id("table-panel")
    grid, items = panel.get_by_test_id("data-grid"), panel.get_by_test_id("trace-list")

    def choose(text):
        item = items.get_by_role("button").filter(has_text=text).last
        expect(item).to_be_in_viewport(ratio=1)
        item.click()

    # 1. Two clicks lead from the final table to the rows behind a total, and show their path.
    dock.get_by_test_id("node-final").click()
    north = grid.get_by_role("row").filter(has_text="North")
    expect(north).to_be_visible()
    picture(page, "rows-final")
    north.get_by_role("button", name="Show source rows").click()
    expect(panel.get_by_test_id("data-summary")).to_have_text("3 rows of traced-orders.csv")
    expect(grid.get_by_role("rowheader")).to_have_text(["2", "7", "10"])
    expect(dock.get_by_test_id("traced-final")).to_have_text("1 row")
    expect(dock.get_by_test_id("traced-wire").first).to_be_attached()
    assert violations(page, "the source rows", ".vgd-data") == []
    picture(page, "rows-trace")

    # 2. The third click shows each fault.
    choose("2 rows repeated")
    expect(grid.get_by_role("rowheader")).to_have_text(["3", "5"])
    expect(grid.get_by_role("gridcell", name="coffee")).to_have_count(2)
    picture(page, "rows-repeated")
    choose("1 unmatched")
    expect(grid.get_by_role("gridcell", name="Habor")).to_be_in_viewport()
    set_theme(page, "Dark")
    picture(page, "rows-unmatched-dark")
    set_theme(page, "Light")
    choose("units > 1")
    expect(grid.get_by_role("gridcell", name="103")).to_be_in_viewport()
    expect(grid.get_by_role("gridcell").first).to_have_text("1")
    dock.get_by_test_id("warned-nodes").click()
    panel.get_by_test_id("data-warnings").click()
    expect(panel.get_by_test_id("data-note")).to_contain_text("coffee")
    expect(items).to_be_visible()
    picture(page, "rows-warning")

    # 3. After the filter is corrected in the code, Changes shows the effect on the final table.
    cell = page.locator(".jp-NotebookPanel .jp-Cell .cm-content").first
    cell.fill(CELL.replace("> 1", "> 0"))
    run_cell(page, 0)
    expect(dock.get_by_test_id("traced-final")).to_have_count(0)
    dock.get_by_test_id("node-final").click()
    panel.get_by_test_id("data-changes").click()
    expect(grid.locator("[data-changed]").first).to_have_text("92 → 95")
    picture(page, "rows-changes")


@pytest.mark.exhaustive
def test_no_label_of_a_join_covers_its_traced_rows(lab: Lab, page: Page) -> None:
    for name, text in FILES.items():
        (lab.root / name).write_text(text, "utf-8")
    cell = """from vgd_kernel import Flow

flow = Flow("regions")
shops = flow.read_table("traced-shops.csv")
flow.read_table("traced-orders.csv").join_tables(shops, on="shop", name="joined")
flow.run(wait=True)
flow"""
    editor = open_canvas(page, lab, write_notebook(lab, "joined.ipynb", cell), "joined")
    expect(editor.locator(".vgd-stage")).to_have_attribute("data-direction", "right")

    editor.get_by_test_id("node-joined").click()
    editor.get_by_role("button", name="Show source rows").first.click()

    expect(editor.get_by_test_id("traced-joined")).to_have_text("1 row")
    assert editor.evaluate(COVERED_COUNTS) == []
