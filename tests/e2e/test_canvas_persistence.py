"""What is drawn in a notebook on one day is there, and counts, on the next."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from lab_driver import (
    Lab,
    make_lab,
    open_canvas,
    open_lab,
    output_text,
    read_whole,
    run_cell,
    source_of,
    stand_still,
    wait_for_kernel,
    write_json,
    write_notebook,
)
from playwright.sync_api import Locator, Page, expect
from waiting import wait_until

from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(400)]

DRAWN = """from vgd_kernel import Flow, result

flow = Flow("orders")
large = flow.add("switch", name="large", property="payload.units",
                 rules=[{"t": "gt", "v": "40", "vt": "num"}])
flow.add("inject", name="order") >> large >> flow.add("debug", name="out")
flow"""

USED = """with flow.run() as run:
    for units in (30, 45, 60):
        run.send("large", {"payload": {"units": units}})
    run.wait()
    result("large", [order["units"] for order in run.values("out")])"""

HELD = 'while [ -e "$2" ]; do sleep 0.2; done; exec "$0" -m vgd_kernel -f "$1"'

HAS_KERNEL = """() => {
  const session = window.jupyterapp?.shell.currentWidget?.sessionContext;
  return session?.isReady && session.session?.kernel?.status === 'idle';
}"""
"""Notebook 7 shows "idle" before it has a kernel, too; cells that are run then are lost."""


@pytest.fixture
def notebook_7(tmp_path: Path, end: Callable[[Lab], None]) -> Iterator[Lab]:
    """A server without jupyter-collaboration; no kernel starts while it has a file ``hold``."""
    server = make_lab(tmp_path, collaborative=False)
    server.extensions |= {"notebook": True}  # the development environment has it switched off
    command = ["sh", "-c", HELD, sys.executable, "{connection_file}", str(server.root / "hold")]
    spec = {"argv": command, "display_name": "VGD (Python 3)", "language": "python"}
    write_json(tmp_path / "held/kernels/vgd/kernel.json", spec)
    server.environment["JUPYTER_PATH"] = str(tmp_path / "held")
    server.start()
    yield server
    end(server)


def limit(editor: Locator) -> Locator:
    """Open the form of the switch and return the field that orders are compared with."""
    stand_still(editor.page)
    editor.get_by_test_id("node-large").dblclick()
    return editor.get_by_test_id("field-rules.0.v")


def draw_limit(editor: Locator) -> None:
    """Draw > 50 where the code says > 40."""
    expect(editor.get_by_test_id("tool-run")).to_be_visible()
    limit(editor).fill("50")
    editor.get_by_test_id("form-done").click()
    assert source_of(editor.page, 0) == DRAWN.replace('"40"', '"50"')


def leave_when_saved(page: Page, file: Path, text: str) -> None:
    """Leave the page when the saved cells of its notebook have a text."""
    wait_until(lambda: text in json.dumps(read_whole(file)["cells"]), "the notebook")
    page.goto("about:blank")


def bring_to_life(editor: Locator) -> None:
    """Press the one button of a saved flow."""
    editor.page.get_by_test_id("run-cells").click()
    expect(editor.get_by_test_id("tool-run")).to_be_visible()


@pytest.mark.long("e2e/test_reopening.py", "notebook/test_drawn_kernels.py")
def test_what_was_drawn_is_there_the_next_day_and_a_job_uses_it(lab: Lab, page: Page) -> None:
    name = write_notebook(lab, "orders.ipynb", DRAWN, USED)

    # 1. The cell runs again, and the edit stays; so does the palette that the person had closed.
    editor = open_canvas(page, lab, name, "large")
    draw_limit(editor)
    run_cell(page, 0)
    expect(editor.get_by_test_id("tool-run")).to_be_visible()
    expect(editor.get_by_test_id("palette")).to_have_count(0)
    run_cell(page, 1)
    assert output_text(page, 1) == "large = [60]"

    # 2. The server saves the notebook, and JupyterLab is closed.
    leave_when_saved(page, lab.root / name, "large = [60]")
    lab.stop()

    # 3. The next day the flow is there, and one button brings it to life.
    lab.start()
    open_lab(page, lab, name)
    wait_for_kernel(page)  # the canvas is drawn anew when that comes
    expect(page.get_by_test_id("saved-bar")).to_contain_text("Run the cells to edit")
    expect(limit(editor)).to_have_value("50")
    bring_to_life(editor)

    # 4. A job of the notebook uses the flow as it was drawn.
    with Client(lab.url, lab.token) as client:
        job = client.create_job(name)
        run = client.run_job(job["id"])
        run = client.wait_run(job["id"], run["id"], timeout_s=120)
    assert (run["state"], run["results"]) == ("succeeded", {"large": [60]})


@pytest.mark.long("e2e/test_docking.py")
def test_notebook_7_has_a_flow_notebook_in_its_new_menu(notebook_7: Lab, page: Page) -> None:
    page.goto(f"{notebook_7.url}/tree?token={notebook_7.token}")
    expect(page.locator(".jp-DirListing-item", has_text="sales.csv")).to_be_visible()
    page.locator(".jp-DropdownMenu").get_by_text("New").click()
    with page.context.expect_page() as opening:
        page.locator(".lm-Menu-itemLabel", has_text="Flow Notebook").click()
    notebook = opening.value
    notebook.wait_for_function(HAS_KERNEL)
    run_cell(notebook, 0)
    expect(notebook.locator(".jp-OutputArea").get_by_test_id("drop-zone")).to_be_visible()


@pytest.mark.long("e2e/test_reopening.py")
def test_notebook_7_shows_the_flow_of_yesterday_before_a_slow_kernel_answers(
    notebook_7: Lab, page: Page
) -> None:
    name = write_notebook(notebook_7, "orders.ipynb", DRAWN, USED)
    editor = page.get_by_test_id("flow-editor")
    address = f"{notebook_7.url}/notebooks/{name}?token={notebook_7.token}"

    # 1. The edit is saved from the canvas, though it reaches the output a moment later.
    page.goto(address)
    page.wait_for_function(HAS_KERNEL)
    run_cell(page, 0)
    draw_limit(editor)
    editor.press("Control+s")
    leave_when_saved(page, notebook_7.root / name, '"v": "50"')
    for session in notebook_7.fetch("api/sessions"):
        notebook_7.fetch(f"api/sessions/{session['id']}", "DELETE")

    # 2. The next day it can be looked into while the kernel starts.
    (notebook_7.root / "hold").touch()
    page.goto(address)
    expect(page.get_by_test_id("saved-bar")).to_contain_text("Waiting for the")
    expect(limit(editor)).to_have_value("50")
    (notebook_7.root / "hold").unlink()
    page.wait_for_function(HAS_KERNEL)
    bring_to_life(editor)
    run_cell(page, 1)
    assert output_text(page, 1) == "large = [60]"
