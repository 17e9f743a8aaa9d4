"""A saved notebook names its stored canvas changes without running anything."""

import nbformat
import pytest
from lab_driver import Lab, open_lab, picture
from playwright.sync_api import Page, expect

from vgd_kernel import Flow, col
from vgd_kernel.notebook.drawn.record import FLOW_MIME
from vgd_kernel.notebook.output import saved_output

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

TEXT = "long rides: minutes > 45 (code: minutes > 20)"


def test_a_saved_view_lists_overrides_and_marks_their_nodes(lab: Lab, page: Page) -> None:
    flow = Flow("rides")
    flow.read_table("rides.csv").filter_rows(col("minutes") > 45, name="long rides")
    data = saved_output(flow)
    data[FLOW_MIME]["overrides"] = [["long-rides", TEXT]]
    cell = nbformat.v4.new_code_cell("flow", outputs=[nbformat.v4.new_output("display_data", data)])
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python"}}
    notebook = nbformat.v4.new_notebook(cells=[cell], metadata=kernel)
    nbformat.write(notebook, lab.root / "overrides.ipynb")
    open_lab(page, lab, "overrides.ipynb")
    expect(page.get_by_test_id("overrides")).to_contain_text(TEXT)
    expect(page.get_by_test_id("override-long-rides")).to_be_visible()
    picture(page, "overrides-saved")
