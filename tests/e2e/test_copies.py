"""A canvas shows the jobs and deployments that run a copy of its flow, and updates them."""

import pytest
from axe import prepare, violations
from lab_driver import (
    open_canvas,
    open_lab,
    picture,
    read_whole,
    restart_kernel,
    run_cell,
    set_theme,
    tidy,
    write_json,
    write_notebook,
)
from playwright.sync_api import expect

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

BUILD = """from vgd_kernel import Flow
flow = Flow("copied")
flow.inject(name="start").debug(name="out")
flow"""

SCHEDULE = 'flow.schedule("0 6 29 2 *", name="daily", timezone="UTC")\nflow.hand_over();'
CLEAR = ".cells[1].setSource('pass')"


@pytest.mark.long("integration/test_schedule_again.py")
def test_a_cell_s_canvas_updates_its_job_after_a_restart(lab, page):
    editor = open_canvas(page, lab, write_notebook(lab, "copied.ipynb", BUILD, SCHEDULE), "out")
    job, deployment = (
        editor.get_by_test_id(f"copy-{id}") for id in ("job-daily", "deployment-copied")
    )
    run_cell(page, 1)
    expect(job).to_contain_text("Up to date")
    expect(deployment).to_contain_text("Up to date")

    restart_kernel(page)
    run_cell(page, 0)
    expect(job).to_contain_text("Up to date")
    editor.get_by_test_id("node-out").click()
    page.keyboard.press("Delete")
    expect(job).to_contain_text("Outdated")
    prepare(page)
    found = violations(page, "outdated copies")
    picture(page, "copies-light")
    set_theme(page, "Dark")
    picture(page, "copies-dark")
    job.get_by_test_id("copy-compare").click()
    comparison = editor.get_by_test_id("copy-comparison")
    expect(comparison.get_by_test_id("difference-out")).to_contain_text("removed")
    picture(page, "copy-comparison-dark")
    set_theme(page, "Light")
    comparison.get_by_test_id("copy-update").click()
    expect(job).to_contain_text("Up to date")
    expect(deployment).to_contain_text("Outdated")
    assert [entry["id"] for entry in read_whole(lab.root / "copied.flow.json")] == ["tab", "start"]

    run_cell(page, 1)
    expect(deployment).to_contain_text("Up to date")
    assert [each["name"] for each in lab.fetch("vgd/api/jobs")["jobs"]].count("daily") == 1

    expect(job).not_to_contain_text("No schedule() call")
    page.evaluate(f"window.jupyterapp.shell.currentWidget.context.model.sharedModel{CLEAR}")
    run_cell(page, 1)
    expect(job).to_contain_text("No schedule() call")
    job.get_by_role("button", name="Pause").click()
    expect(job).to_contain_text("paused")
    job.get_by_role("button", name="Remove").click()
    found += violations(page, "job without a call")
    picture(page, "copies-orphan-light")
    set_theme(page, "Dark")
    picture(page, "copies-orphan-dark")
    set_theme(page, "Light")
    editor.get_by_test_id("notice-offer").click()
    expect(job).to_have_count(0)
    lab.fetch("vgd/api/deployments/copied", "DELETE")
    assert found == [], "\n".join(found)


def test_a_file_s_canvas_updates_its_deployment(lab, page):
    update_from_a_file(lab, page)


@pytest.mark.long
def test_a_file_s_canvas_updates_its_deployment_without_collaboration(plain_lab, page):
    update_from_a_file(plain_lab, page)


def update_from_a_file(lab, page):
    place = {"z": "tab", "x": 300, "wires": []}
    nodes = [{"id": id, "type": "debug", "y": y, **place} for id, y in (("a", 100), ("b", 200))]
    headers = [{"keyType": "other", "keyValue": "X-API-Key", "valueType": "other"}]
    ask = {"url": lab.url, "headers": headers, "y": 300, **place, "wires": [[]]}
    nodes.append({"id": "ask", "type": "http request", **ask})
    write_json(lab.root / "filed.flow.json", [{"id": "tab", "type": "tab", "label": "t"}, *nodes])
    tidy(page, lab)
    open_lab(page, lab, "filed.flow.json")
    editor = page.get_by_test_id("flow-editor")
    editor.get_by_test_id("tool-deploy").click()
    editor.get_by_test_id("deploy-now").click()
    deployment = editor.get_by_test_id("copy-deployment-filed")
    expect(deployment).to_contain_text("Up to date")
    editor.get_by_test_id("node-b").click()
    page.keyboard.press("Delete")
    expect(deployment).to_contain_text("Outdated")
    picture(page, "copies-file")
    deployment.get_by_test_id("copy-update").click()
    expect(deployment).to_contain_text("revision 2Up to date")

    # The file gets a reference in place of a typed key, and so does the open document.
    editor.get_by_test_id("node-ask").dblclick()
    editor.get_by_test_id("field-headers.0.valueValue").fill("NewKey1Rot88Abc")
    editor.get_by_test_id("form-done").click()
    if not lab.collaborative:  # else the server saves by itself
        page.keyboard.press("Control+s")
    model = "window.jupyterapp.shell.currentWidget.context.model"
    page.wait_for_function(f"{model}.toString().includes('${{secret:') && !{model}.dirty")
    assert page.evaluate(f"{model}.toString()") == (lab.root / "filed.flow.json").read_text()
    expect(deployment).to_contain_text("Outdated")
    deployment.get_by_test_id("copy-update").click()
    expect(deployment).to_contain_text("revision 3Up to date")
    expect(editor.get_by_test_id("problem-ask")).to_have_count(0)
    picture(page, "copies-file-secret")
    lab.fetch("vgd/api/deployments/filed", "DELETE")
