"""The panel of workers and deployments and the Mesh panel, beside a flow that runs in two parts."""

from __future__ import annotations

import json
import re
import time
from pathlib import Path

import pytest
from axe import prepare, violations
from lab_driver import Lab, choose_command, picture, stand_still, tidy, use_tool
from mesh.pictures import plant
from playwright.sync_api import Locator, Page, expect
from test_document import open_flow

from vgd_kernel.features.mesh.history import History
from vgd_kernel.features.mesh.survey import FILE

pytestmark = [
    pytest.mark.long(
        "web/features/monitoring/lab/operations.test.tsx",
        "web/features/deployments/lab/cluster.test.tsx",
        "web/features/mesh",
    ),
    pytest.mark.e2e,
    pytest.mark.timeout(600),
]

IN_PARTS = [
    {"id": "tab", "type": "tab", "label": "Main"},
    {"id": "start", "type": "inject", "z": "tab", "name": "start", "x": 150, "y": 80,
     "props": [{"p": "payload"}], "payload": "5", "payloadType": "num", "repeat": "0.5",
     "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "name": "out", "x": 400, "y": 80, "wires": [],
     "vgd": {"placement": {"apart": "start"}}},
]  # fmt: skip


def violations_of_panel(page: Page, state: str) -> list[str]:
    """Return what axe-core finds in the side panel."""
    return violations(page, state, ".vgd-side")


def follow_a_message(page: Page, editor: Locator) -> list[str]:
    """Show the way of a debug message across both workers; return what axe-core finds."""
    editor.get_by_test_id("tool-debug").click()
    editor.get_by_test_id("follow-message").first.dispatch_event("click")  # the list is moving
    steps = editor.get_by_test_id("trace-step")
    way = [r"On local-\d\s*start", "to another worker", r"On local-\d\s*out"]
    expect(steps).to_have_text([re.compile(step) for step in way])
    expect(editor.get_by_test_id("way-out")).to_contain_text("+")
    problems = violations(page, "the way of a message", ".vgd-way, .vgd-stage")
    editor.get_by_test_id("sidebar-close").click()
    return problems


def look_at_the_mesh(page: Page, lab: Lab) -> list[str]:
    """Go from a machine to its flow and log, and turn time back; return what axe-core finds."""
    choose_command(page, "Show Mesh")
    panel, details = page.get_by_test_id("mesh"), page.get_by_test_id("mesh-details")
    summary = panel.get_by_test_id("mesh-summary")

    # 1. Live: two workers, and the messages between them.
    wire = panel.locator(".vgd-mesh-label[data-kind=wire]")
    expect(wire).to_contain_text(re.compile(r"[1-9][\d.]*/s"))
    expect(summary).to_contain_text("2 workers")

    # 2. From a machine to its flow and the log.
    panel.get_by_test_id("mesh-worker/local-1").press("ArrowRight")
    page.keyboard.press("Enter")
    expect(details.locator(".vgd-mesh-name")).to_contain_text("local-2")
    faults = violations(page, "mesh-machine", ".vgd-mesh")
    details.get_by_role("button", name="parts").click()
    expect(details.get_by_test_id("log")).to_contain_text("local-")
    expect(details.get_by_role("button", name="Open parts.flow.json")).to_be_visible()
    faults += violations(page, "mesh-flow", ".vgd-mesh")
    details.get_by_role("button", name="← local-2").click()
    details.get_by_role("button", name="← Overview").click()

    # 3. Back in time, by a change and by the slider.
    (file,) = Path(lab.environment["VGD_STATE_DIR"]).rglob(FILE)
    History(file).add(plant(200, time.time() - 7200), [("info", "a large plant")])
    History(file).add(plant(4, time.time() - 3600), [("warning", "edge-4 is apart")])
    details.get_by_role("button", name="edge-4 is apart").click()
    expect(summary).to_contain_text("1 apart")
    expect(wire).to_have_text("via edge-3 · 4.2 ms · 240/s · 5% lost")
    faults += violations(page, "mesh-trouble", ".vgd-mesh")
    panel.get_by_role("slider").press("Home")
    expect(summary).to_contain_text("200 workers")
    details.get_by_role("button", name="via edge-3").click()
    expect(panel.get_by_test_id("mesh-worker/edge-2")).to_have_attribute("data-link", "relayed")
    panel.get_by_role("searchbox").fill("SITE=lyon")
    expect(panel.locator(".vgd-mesh-machine[data-dimmed=false]")).to_have_count(50)
    panel.get_by_role("button", name="Live").click()
    expect(summary).to_contain_text("2 workers")
    page.evaluate("window.jupyterapp.shell.currentWidget.close()")
    expect(panel).to_be_hidden()
    return faults


def test_the_panels_show_what_runs_where_and_change_it(plain_lab: Lab, page: Page) -> None:
    lab = plain_lab
    (lab.root / "parts.flow.json").write_text(json.dumps(IN_PARTS), "utf-8")
    editor = open_flow(page, lab, "parts.flow.json")
    editor.get_by_test_id("tool-palette").click()  # half of the page, which axe-core walks through
    prepare(page)
    choose_command(page, "Show Workers and Deployments")
    panel = page.get_by_test_id("cluster")

    # 1. Nothing is deployed, and it says how that is done; the server's own workers come.
    expect(panel.get_by_test_id("no-deployments")).to_be_visible()
    found = violations_of_panel(page, "cluster-empty")
    expect(panel.get_by_test_id("worker-local-2")).to_contain_text("MB")

    # 2. A flow in two parts runs on two workers.
    editor.get_by_test_id("tool-deploy").click()
    editor.get_by_test_id("deploy-now").click()
    flow = panel.get_by_test_id("deployment-parts")
    expect(flow).to_contain_text("running")
    flow.get_by_test_id("deployment-parts-open").press("Enter")
    for partition in ("main", "out"):
        expect(flow.get_by_test_id(f"partition-{partition}")).to_contain_text("running on local-")
    expect(flow.get_by_test_id("partition-out")).to_contain_text(
        re.compile(r"local-\d *[1-9][\d.]* steps/s")
    )
    nodes = [editor.get_by_test_id(f"place-{node}") for node in ("start", "out")]
    for node in nodes:
        expect(node).to_contain_text("local-")
    assert nodes[0].inner_text() != nodes[1].inner_text()
    stand_still(page)
    editor.get_by_test_id("node-out").dblclick()
    editor.get_by_test_id("form-part-placement").click()
    expect(editor.get_by_test_id("placement-apart")).to_have_value("start")
    found += violations(page, "parts and the form of a placement", ".vgd-side, .vgd-sidebar")
    editor.get_by_test_id("form-cancel").click()
    found += follow_a_message(page, editor)
    found += look_at_the_mesh(page, lab)

    # 3. One part is scaled, the log tells of it.
    flow.get_by_test_id("more-out").click()
    expect(flow.get_by_test_id("partition-out")).to_contain_text("2 replicas")
    flow.get_by_test_id("less-out").click()
    expect(flow.get_by_test_id("partition-out")).to_contain_text("1 replica")
    flow.get_by_test_id("page-log").click()
    expect(flow.get_by_test_id("log")).to_contain_text("running on local-")

    # 4. A worker is drained; what fits nowhere else goes on there until it is used again.
    worker = panel.get_by_test_id("worker-local-2")
    worker.get_by_test_id("worker-local-2-open").click()
    worker.get_by_test_id("drain").click()
    expect(worker).to_contain_text("1 partition is still waiting to be moved")
    found += violations_of_panel(page, "the log and a drained worker")
    worker.get_by_test_id("drain").click()
    expect(worker).to_contain_text("ready")

    # 5. A canary is followed and aborted; then the flow is promoted, with what differs shown first.
    use_tool(editor, "deploy-to")
    dialog = editor.get_by_test_id("deploy-dialog")
    dialog.get_by_test_id("rollout-strategy").select_option("canary")
    dialog.get_by_test_id("rollout-minutes").fill("600")
    found += violations(page, "the dialog of a rollout", ".vgd-dialog")
    dialog.get_by_test_id("deploy-now").click()
    for place in (editor, flow):
        expect(place.get_by_test_id("rollout")).to_contain_text("is receiving 10 %")
    found += violations(page, "a rollout", "[data-testid=rollout]")
    editor.get_by_test_id("rollout-abort").click()
    expect(editor.get_by_test_id("rollout")).to_contain_text("is running again")
    flow.get_by_test_id("page-promote").click()
    expect(flow.get_by_test_id("promotion-changes")).to_contain_text("+ inject start")
    found += violations_of_panel(page, "cluster-promotion")
    flow.get_by_test_id("promote").click()
    staged = panel.get_by_test_id("deployment-parts.production")
    staged.get_by_test_id("deployment-parts.production-open").click()
    staged.get_by_test_id("remove").click()
    staged.get_by_test_id("remove-yes").click()
    expect(staged).to_have_count(0)

    # 6. The flow is placed anew, and that is taken back by its revision; then all is removed.
    stand_still(page)
    editor.locator(".react-flow__pane").click(button="right", position={"x": 60, "y": 60})
    editor.get_by_test_id("menu-for-tab").click()
    editor.get_by_test_id("menu-deploy-to").click()
    dialog.get_by_test_id("placement-labels-add").click()
    dialog.get_by_test_id("placement-labels-0-0").fill("site")
    dialog.get_by_test_id("placement-labels-0-1").fill("plant-1")
    found += violations(page, "the dialog of a deployment", ".vgd-dialog")
    dialog.get_by_test_id("deploy-now").click()
    expect(flow).to_contain_text("no worker has site=plant-1")
    flow.get_by_test_id("page-revisions").click()
    expect(flow.get_by_test_id("revision-2")).to_contain_text("aborted the rollout")
    found += violations_of_panel(page, "the revisions of a flow that waits")
    flow.get_by_test_id("rollback-1").click()
    expect(flow).to_contain_text("revision 5")
    expect(flow.get_by_test_id("figures")).to_contain_text("Change failure rate33")
    flow.get_by_test_id("remove").click()
    flow.get_by_test_id("remove-yes").click()
    expect(panel.get_by_test_id("no-deployments")).to_be_visible()
    assert found == [], "\n".join(found)

    # 7. A source that cannot start: canvas and side bar say so, until it works.
    watch = {**IN_PARTS[1], "type": "watch", "files": "inbox", "wires": [[]]}
    (lab.root / "mail.flow.json").write_text(json.dumps([IN_PARTS[0], watch]), "utf-8")
    tidy(page, lab)
    editor = open_flow(page, lab, "mail.flow.json")
    if not panel.is_visible():
        choose_command(page, "Show Workers and Deployments")
    editor.get_by_test_id("tool-deploy").click()
    editor.get_by_test_id("deploy-now").click()
    state, mail = editor.get_by_test_id("run-state"), panel.get_by_test_id("deployment-mail")
    expect(state).to_have_attribute("data-running", "degraded")
    expect(mail).to_have_attribute("data-state", "degraded")
    for place in (state, mail):
        expect(place).to_contain_text('Node "start" (watch) could not start')
    picture(page, "degraded")
    (lab.root / "inbox").mkdir()
    expect(state).to_have_attribute("data-running", "true")
    expect(mail).to_have_attribute("data-state", "running")

    # 8. Dask's dashboard opens through the server.
    with page.expect_popup() as opened:
        panel.get_by_test_id("dask-dashboard").click()
    opened.value.locator("canvas").first.wait_for()
