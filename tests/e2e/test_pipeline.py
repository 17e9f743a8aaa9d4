"""A pipeline of notebooks on the canvas: its form, progress and links, and Run after a fix."""

from __future__ import annotations

import pytest
from lab_driver import Lab, open_lab, picture, set_theme, tidy, write_json
from playwright.sync_api import Page, expect
from sample_workflow import write_notebook
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared, pytest.mark.timeout(600)]

RUN_MS = 120_000

HOLD = "import os, time\nwhile os.path.exists('hold'):\n    time.sleep(0.05)"


@pytest.mark.long("features/jobs/test_pipelines.py")
def test_a_pipeline_runs_fails_and_continues_after_a_fix(lab: Lab, page: Page) -> None:
    folder = lab.root / "pipeline"
    steps = [("extract", 130, 140, ["revenue", "usage"]), ("revenue", 330, 80, ["summary"]),
             ("usage", 330, 200, ["summary"]), ("summary", 530, 140, [])]  # fmt: skip
    nodes = [
        {"id": id, "type": "notebook", "z": "t", "notebook": f"{id}.ipynb", "x": x, "y": y,
         "wires": [wires]}
        for id, x, y, wires in steps
    ]  # fmt: skip
    write_json(folder / "rides.flow.json", [{"id": "t", "type": "tab"}, *nodes])
    parameters = "days = 7  # How far to look back\ncity = 'Oslo'\nfleet = 9007199254740993"
    write_notebook(folder / "extract.ipynb", parameters, {"rides": "days * 10"}, HOLD)
    write_notebook(folder / "revenue.ipynb", "rides = 0", {"revenue": "rides * 2"})
    write_notebook(folder / "usage.ipynb", "rides = 0", {"minutes": "rides / 0"})
    report = "open('summary.txt', 'w').write(f'{revenue} {minutes}')"
    write_notebook(folder / "summary.ipynb", "revenue = 0\nminutes = 0", {}, report)
    (folder / "hold").touch()
    tidy(page, lab)
    open_lab(page, lab, "pipeline/rides.flow.json")
    editor = page.get_by_test_id("flow-editor")

    # 1. The form has the notebook's parameters.
    editor.get_by_test_id("node-extract").dblclick()
    expect(editor.get_by_test_id("parameter-days")).to_have_value("7", timeout=RUN_MS)
    expect(editor.get_by_test_id("parameter-fleet")).to_have_value("9007199254740993")
    editor.get_by_test_id("parameter-days").fill("3")
    picture(page, "pipeline-form")
    set_theme(page, "Dark")
    picture(page, "pipeline-form-dark")
    editor.get_by_test_id("form-done").click()

    # 2. Run starts the first step, which shows its progress; a later one fails.
    editor.get_by_test_id("tool-run").click()
    expect(editor.get_by_test_id("status-extract")).to_contain_text("cell 2 of 2", timeout=RUN_MS)
    picture(page, "pipeline-progress-dark")
    (folder / "hold").unlink()
    expect(editor.get_by_test_id("status-usage")).to_have_text("failed", timeout=RUN_MS)
    expect(editor.get_by_test_id("status-summary")).to_contain_text("waiting", timeout=RUN_MS)
    set_theme(page, "Light")
    picture(page, "pipeline-failed")

    # 3. After the fix, Run continues from that step.
    write_notebook(folder / "usage.ipynb", "rides = 0", {"minutes": "rides * 5"})
    editor.get_by_test_id("tool-run").click()
    expect(editor.get_by_test_id("open-copy-summary")).to_be_visible(timeout=RUN_MS)
    assert (folder / "summary.txt").read_text() == "60 150"
    expect(editor.get_by_test_id("freshness")).to_contain_text("2 results reused")
    picture(page, "pipeline-continued")

    # 4. The links open the executed copy and the notebook.
    editor.get_by_test_id("open-copy-summary").click()
    expect(page.locator(".jp-Notebook:visible")).to_contain_text("revenue = 60")
    expect(page.locator(".lm-TabBar-tab.vgd-executed-copy")).to_have_count(1)
    copy = "window.jupyterapp.shell.currentWidget"
    page.wait_for_function(f"{copy}.content.viewOnly && {copy}.sessionContext.isReady")
    assert page.evaluate(f"{copy}.sessionContext.hasNoKernel")
    picture(page, "pipeline-copy")
    page.locator(".lm-TabBar-tab", has_text="rides.flow.json").click()
    editor.get_by_test_id("node-usage").click(button="right")
    page.get_by_role("menuitem", name="Run and debug").click()
    page.get_by_role("menuitem", name="Open notebook").click()
    expect(page.locator(".jp-Notebook:visible")).to_contain_text("rides * 5")

    # 5. Run saves an edited step first.
    page.locator(".jp-Notebook:visible .cm-content", has_text="rides * 5").click()
    page.keyboard.press("Control+Home")
    page.keyboard.insert_text("rides += 1\n")
    page.locator(".lm-TabBar-tab", has_text="rides.flow.json").click()
    editor.get_by_test_id("tool-run").click()
    wait_until(lambda: (folder / "summary.txt").read_text() == "60 155", "the edited step's result")
