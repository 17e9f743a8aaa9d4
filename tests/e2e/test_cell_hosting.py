"""A flow is deployed and scheduled from the canvas under its cell."""

from __future__ import annotations

import json
import re

import pytest
from axe import prepare, violations
from lab_driver import Lab, open_canvas, picture, read_whole, stand_still, write_notebook
from playwright.sync_api import Page, expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

PLANT = """from vgd_kernel import Flow
flow = Flow("plant")
flow.add("inject", name="start") >> flow.add("debug", name="out")
flow"""


NO_FORM = """document.addEventListener(
  'vgd-scheduling', event => event.stopPropagation(), { once: true }
)"""
"""Makes JupyterLab a front end without our extension, for one request: the page is shared."""


@pytest.mark.long("e2e/test_document.py", "integration/test_hosting_canvas.py")
def test_a_cell_s_canvas_deploys_and_schedules_as_a_document_s_does(lab: Lab, page: Page) -> None:
    editor = open_canvas(page, lab, write_notebook(lab, "plant.ipynb", PLANT), "out")
    state = editor.get_by_test_id("run-state")

    # 1. Deploy: it says where the flow runs, and the buttons and counters are those of there.
    editor.get_by_test_id("tool-deploy").click()
    editor.get_by_test_id("deploy-now").click()
    expect(state).to_have_text(re.compile(r"^Running · revision 1 · on local-\d$"))
    editor.get_by_test_id("node-start").get_by_role("button").click()
    expect(editor.get_by_test_id("node-out")).to_contain_text("1")
    picture(page, "cell-deployed")

    # 2. With a placement that no worker has, it says why it waits.
    editor.locator(".react-flow__pane").click(button="right", position={"x": 60, "y": 40})
    editor.get_by_test_id("menu-for-tab").click()
    editor.get_by_test_id("menu-deploy-to").click()
    dialog = editor.get_by_test_id("deploy-dialog")
    dialog.get_by_test_id("placement-labels-add").click()
    dialog.get_by_test_id("placement-labels-0-0").fill("site")
    dialog.get_by_test_id("placement-labels-0-1").fill("oslo")
    picture(page, "cell-deploy-dialog")
    dialog.get_by_test_id("deploy-now").click()
    expect(state).to_contain_text("Waiting · revision 2 · no worker has site=oslo")
    picture(page, "cell-waiting")

    # 3. Schedule…: JupyterLab's form of jobs opens for the file, which is the flow as drawn.
    editor.get_by_test_id("node-out").click()
    page.keyboard.press("Delete")
    editor.get_by_test_id("tool-schedule").click()
    expect(page.get_by_test_id("job-target")).to_have_value("plant.flow.json")
    picture(page, "cell-schedule")
    saved = read_whole(lab.root / "plant.flow.json")
    assert [entry["type"] for entry in saved] == ["tab", "inject"]

    # 4. Where nothing around the canvas has such a form, it has one itself.
    page.evaluate(NO_FORM)
    stand_still(page)  # the form of jobs has taken room
    editor.get_by_test_id("tool-schedule").click()
    dialog = editor.get_by_test_id("schedule-dialog")
    dialog.get_by_test_id("schedule.kind").select_option("cron")
    dialog.get_by_test_id("schedule.cron").fill("0 6 * *")
    dialog.get_by_test_id("schedule-now").click()
    expect(dialog.get_by_role("alert")).to_contain_text("Invalid cron expression '0 6 * *'")
    prepare(page)
    found = violations(page, "the dialog of a schedule")
    picture(page, "cell-schedule-dialog")
    dialog.get_by_test_id("schedule.cron").fill("0 6 29 2 *")  # never due while tests run
    dialog.get_by_test_id("schedule.on_interrupt").select_option("fail")
    dialog.get_by_test_id("schedule-now").click()
    expect(editor.get_by_text("The flow is scheduled. Next run: ")).to_be_visible()
    jobs = lab.fetch("vgd/api/jobs")["jobs"]
    (job,) = (each for each in jobs if each["target"] == "plant.flow.json")
    assert (job["trigger"]["cron"], job["on_interrupt"]) == ("0 6 29 2 *", "fail")
    lab.fetch(f"vgd/api/jobs/{job['id']}", "DELETE")  # other tests share this server

    # 5. Import shows what a flow reaches, and its switch brings a sandbox node.
    reader = {"id": "reader", "type": "file in", "filename": "../private.csv",
              "filenameType": "str", "x": 300, "y": 200, "wires": [[]]}  # fmt: skip
    editor.focus()
    page.keyboard.press("Control+i")
    editor.get_by_test_id("import-text").fill(json.dumps([reader]))
    reach = editor.get_by_test_id("reach")
    expect(reach).to_contain_text("Reads../private.csv")
    reach.get_by_test_id("sandbox-switch").check()
    expect(reach.get_by_test_id("refusal")).to_contain_text("private.csv")
    picture(page, "import-sandbox")
    editor.get_by_test_id("import-done").click()
    expect(editor.get_by_text("2 imported.")).to_be_visible()
    editor.focus()
    page.keyboard.press("Control+z")
    expect(editor.get_by_test_id("node-reader")).to_have_count(0)
    page.keyboard.press("Control+i")
    editor.get_by_test_id("import-text").fill(json.dumps([reader]))
    editor.get_by_test_id("import-done").click()
    expect(editor.get_by_text("1 imported.")).to_be_visible()

    # 6. Deploy has the switch too, and grants what the sandbox would refuse.
    editor.locator(".react-flow__pane").click(button="right", position={"x": 60, "y": 40})
    editor.get_by_test_id("menu-for-tab").click()
    editor.get_by_test_id("menu-deploy-to").click()
    reach.get_by_test_id("sandbox-switch").check()
    expect(reach.get_by_test_id("refusal")).to_be_visible()
    found += violations(page, "the sandbox in the dialog of a deployment")
    picture(page, "deploy-sandbox")
    reach.get_by_role("button", name="Allow ../private.csv").click()
    expect(reach).to_contain_text(re.compile("Can read.*private.csv"))
    editor.get_by_test_id("deploy-now").click()
    expect(state).to_contain_text("revision 3")
    sandbox = lab.fetch("vgd/api/deployments/plant/sandbox")
    assert (sandbox["enabled"], sandbox["grants"]["read"]) == (True, ["../private.csv"])
    lab.fetch("vgd/api/deployments/plant", "DELETE")
    assert found == [], "\n".join(found)
