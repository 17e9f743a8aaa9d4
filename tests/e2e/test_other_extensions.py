"""The main job in a JupyterLab with all the extensions of its environment.

install/test_versions.py also runs it beside Jupyter AI, and with older libraries.
"""

import pandas as pd
import pytest
from lab_driver import (
    begin_run_all,
    code_cell,
    make_lab,
    open_canvas,
    run_cell,
    source_of,
    stand_still,
    write_notebook,
)
from playwright.sync_api import expect
from ports import free_port
from test_table_report import Builder
from waiting import wait_until

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.timeout(600),
    pytest.mark.long("e2e/test_code_mode.py", "notebook/test_server_execution.py"),
]

FLOW = """from vgd_kernel import Flow, col

flow = Flow("orders")
large = flow.read_table("sales.csv").filter_rows(col("units") > 40, name="large")
large.write_table("large.parquet")
large.report(path="large")
flow"""


@pytest.fixture
def whole_lab(tmp_path, end):
    lab = make_lab(tmp_path, collaborative=True, whole=True)
    lab.options = (f"--MCPExtensionApp.mcp_port={free_port()}",)  # Jupyter AI's port is fixed
    lab.start()
    yield lab
    end(lab)


def set_limit(editor, value):
    stand_still(editor.page)
    editor.get_by_test_id("node-large").dblclick()
    builder = Builder(editor.page)
    expect(builder.size).to_contain_text("rows")
    builder.field("rules.0.value").fill(value)
    builder.done()


def test_the_canvas_edits_its_cell_and_writes_a_table_and_a_report(whole_lab, page):
    folder = whole_lab.root
    rows = len(pd.read_csv(folder / "sales.csv").query("units > 55"))
    name = write_notebook(whole_lab, "orders.ipynb", FLOW, "len(large.output())")
    editor = open_canvas(page, whole_lab, name, "large")
    # jupyter-server-documents cannot replace an output, so a slow run's progress bar stays above.
    result = code_cell(page, 1).locator(".jp-OutputArea-executeResult pre")

    # 1. An edit changes both the cell and the kernel's flow.
    set_limit(editor, "55")
    assert source_of(page, 0) == FLOW.replace("40", "55")
    editor.get_by_test_id("tool-run").click()
    wait_until((folder / "large.report.html").exists, "the report")
    wait_until((folder / "large.parquet").exists, "the table")
    assert len(pd.read_parquet(folder / "large.parquet")) == rows
    run_cell(page, 1)
    expect(result).to_have_text(str(rows))

    # 2. The canvas is live again in a new kernel.
    begin_run_all(page)
    expect(result).to_have_text(str(rows))
    expect(editor.get_by_test_id("tool-run")).to_be_visible()
    set_limit(editor, "60")
    assert source_of(page, 0) == FLOW.replace("40", "60")
