"""A loop starts from a folder or a column, and the canvas shows its items."""

import nbformat
import pandas as pd
import pytest
from lab_driver import (
    Lab,
    begin_cell,
    listed,
    open_canvas,
    open_lab,
    picture,
    set_theme,
    stand_still,
    wait_for_cell,
    write_notebook,
)
from playwright.sync_api import Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]


def test_a_folder_becomes_a_loop_whose_failed_item_is_repeated(lab: Lab, page: Page) -> None:
    folder = lab.root / "trips"
    folder.mkdir()
    (folder / "a.csv").write_text("city,km\nBern,4\nRome,1\n")
    (folder / "b.parquet").write_text("no table")
    (folder / "c.csv").write_text("city,km\nBern,7\n")
    find, button = page.get_by_test_id, lambda name: page.get_by_role("button", name=name)
    open_lab(page, lab)

    # 1. The folder's menu makes the loop, and a run colors its items.
    listed(page, "trips").click(button="right")
    page.get_by_role("menuitem", name="For Each File in a Flow").click()
    expect(find("loop-for-each")).to_be_visible()
    find("tool-run").first.click()
    expect(find("item-counts")).to_have_text("2 done, 1 failed")
    expect(find("loop-for-each").get_by_role("progressbar")).to_have_attribute("aria-valuenow", "3")

    # 2. An item shows its table, or its error.
    button("Item 3: done").click()
    expect(find("data-size")).to_contain_text("1 row ×")
    button("Next failed item").click()
    expect(find("item-error")).to_contain_text("b.parquet")
    expect(find("data-error")).to_be_visible()
    picture(page, "loop-failed")
    button("Item 1: done").click()
    expect(find("data-size")).to_contain_text("2 rows")
    set_theme(page, "Dark")
    picture(page, "loop-dark")
    set_theme(page, "Light")

    # 3. After the repair, a click repeats it.
    pd.DataFrame({"city": ["Oslo"], "km": [2]}).to_parquet(folder / "b.parquet")
    button("Repeat failed items").click()
    expect(find("item-counts")).to_have_text("3 done")
    expect(find("chosen-item")).to_contain_text("earlier run")
    expect(find("data-size")).to_contain_text("2 rows")

    # 4. A column's menu starts another loop, but only after this one.
    for_each = page.get_by_role("menuitem", name="For each", exact=True)
    stand_still(page)
    button("Steps for city").click()
    expect(page.get_by_role("menuitem", name="Sort")).to_be_visible()
    expect(for_each).to_have_count(0)
    page.keyboard.press("Escape")
    find("node-collect").click()
    expect(find("data-size")).to_contain_text("4 rows")
    button("Steps for city").click()
    for_each.click()
    expect(page.locator(".vgd-loop-frame")).to_have_count(2)
    find("data-run-to").click()
    expect(find("data-panel")).to_contain_text("Item 1 of 3: city='Bern'")
    expect(find("data-size")).to_contain_text("2 rows")
    picture(page, "loop-column")
    expect(page.locator(".jp-CodeCell:visible").first).to_contain_text('.for_each("city")')


SWEEP = """import time
import pandas as pd
from vgd_kernel import Flow

def slow(n):
    time.sleep(0.02)
    return pd.DataFrame({"m": [n]})

flow = Flow("sweep")
flow.for_each(alpha=[1, 2], id="each").notebook("fit.ipynb", id="fit").collect()
flow.for_each(n=range(205), id="many").pipe(slow).collect()
flow"""


@pytest.mark.long
def test_an_item_opens_its_notebook_and_many_items_are_counted(lab: Lab, page: Page) -> None:
    fit = lab.root / write_notebook(lab, "fit.ipynb", "alpha = 0", "print('alpha is', alpha)")
    notebook = nbformat.read(fit, 4)
    notebook.cells[0].metadata["tags"] = ["parameters"]
    nbformat.write(notebook, fit)
    name = write_notebook(lab, "sweep.ipynb", SWEEP, "flow.run(wait=True);")
    open_canvas(page, lab, name, "fit")
    find = page.get_by_test_id
    begin_cell(page, 1)
    expect(page.locator(".jp-OutputArea").last).to_contain_text("items")
    picture(page, "loop-progress")
    wait_for_cell(page, 1)
    expect(find("items-many").get_by_test_id("item-counts")).to_have_text("and 5 more · 205 done")
    expect(find("items-many").locator("[data-item]")).to_have_count(200)
    find("items-each").get_by_role("button", name="Item 2: done").click()
    expect(find("items-each")).to_contain_text("alpha=2")
    assert find("stage").bounding_box()["height"] > 150
    picture(page, "loop-many")
    set_theme(page, "Dark")
    picture(page, "loop-many-dark")
    set_theme(page, "Light")
    find("item-copy-fit").click()
    expect(page.get_by_text("alpha is 2")).to_be_visible()
