"""The same canvas as a JupyterLab document: `*.flow.json`, alone and together."""

from __future__ import annotations

import json

import pytest
from lab_driver import Lab, listed, name_field, open_lab, picture, read_whole, stand_still
from playwright.sync_api import Locator, Page, expect
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

FLOW = [
    {"id": "tab", "type": "tab", "label": "Main"},
    {"id": "start", "type": "inject", "z": "tab", "name": "start", "x": 150, "y": 80,
     "props": [{"p": "payload"}], "payload": "5", "payloadType": "num", "repeat": "",
     "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "name": "out", "x": 400, "y": 80, "wires": []},
    {"id": "al", "type": "alien", "z": "tab", "x": 250, "y": 160, "keep": [1], "wires": []},
]  # fmt: skip


NEXT_VIEW = """async ([path, factory]) => {
  const { commands, shell } = window.jupyterapp;
  for (const widget of [...shell.widgets('main')]) widget.dispose();
  await commands.execute('docmanager:open', { path, factory });
}"""

RENAME = "([from, to]) => window.jupyterapp.serviceManager.contents.rename(from, to)"


def write_flow(lab: Lab, name: str) -> str:
    (lab.root / name).write_text(json.dumps(FLOW), "utf-8")
    return name


def open_flow(page: Page, lab: Lab, name: str) -> Locator:
    """Open a flow and return its canvas."""
    open_lab(page, lab, name)
    return canvas_of(page)


def canvas_of(page: Page) -> Locator:
    """Return the canvas of a document when it has come to rest; node types may move it."""
    editor = page.get_by_test_id("flow-editor")
    expect(editor.get_by_test_id("node-start")).to_be_visible()
    expect(editor.get_by_test_id("tool-run")).to_be_visible()
    stand_still(page)
    return editor


def saved(lab: Lab, name: str) -> dict[str, dict[str, object]]:
    return {entry["id"]: entry for entry in read_whole(lab.root / name)}


def rename(editor: Locator, node: str, name: str) -> None:
    stand_still(editor.page)
    editor.get_by_test_id(f"node-{node}").dblclick()
    form = editor.get_by_test_id("node-form")
    name_field(form).fill(name)
    form.get_by_test_id("form-done").click()


def edit_a_file_of_node_red(page: Page, lab: Lab) -> None:
    """Open it by a double click; an edit changes what it is about, and no other byte."""
    text = "\ufeff" + json.dumps(FLOW, separators=(",", ":")).replace("},{", "},\r\n{")
    flows = lab.root / "flows.json"
    flows.write_bytes(text.encode())
    open_lab(page, lab)
    listed(page, flows.name).dblclick()
    editor = canvas_of(page)
    expect(page.locator(".jp-MimeDocument")).to_have_count(0)
    picture(page, "document-node-red")
    rename(editor, "out", "renamed")
    if not lab.collaborative:  # else the server saves, and JupyterLab may take that for a conflict
        page.keyboard.press("Control+s")
    expected = text.replace('"name":"out"', '"name":"renamed"').encode()
    wait_until(lambda: flows.read_bytes() == expected, "the file")


def test_a_file_of_node_red_opens_on_the_canvas_and_keeps_its_style(lab: Lab, page: Page) -> None:
    credentials = lab.root / "flows_cred.json"
    credentials.write_text('{"$": "f00d"}', "utf-8")

    # 1. As without co-editing.
    edit_a_file_of_node_red(page, lab)

    # 2. JupyterLab's own view is there for who names it, and for other files.
    listed(page, "flows_cred.json").dblclick()
    expect(page.locator(".jp-MimeDocument .jp-RenderedJSON")).to_contain_text("f00d")
    (lab.root / "export.json").write_text(json.dumps(FLOW), "utf-8")
    page.evaluate(NEXT_VIEW, ["export.json", "JSON"])
    expect(page.locator(".jp-MimeDocument .jp-RenderedJSON")).to_contain_text("4 items")
    expect(page.get_by_test_id("flow-editor")).to_have_count(0)

    # 3. The canvas is offered for every JSON file; one that is no flow is left as it is.
    listed(page, "flows_cred.json").click(button="right")
    page.locator(".lm-Menu-itemLabel", has_text="Open With").hover()
    page.locator(".lm-Menu").get_by_text("Visual Flow", exact=True).click()
    expect(page.get_by_test_id("broken-flow")).to_be_visible()
    assert credentials.read_text("utf-8") == '{"$": "f00d"}'


@pytest.mark.long("e2e/test_collaboration.py")
def test_two_people_edit_one_flow_live(lab: Lab, page: Page, other_page: Page) -> None:
    name = write_flow(lab, "shared.flow.json")
    mine = open_flow(page, lab, name)
    theirs = open_flow(other_page, lab, name)

    # 1. Each sees what the other does, at two nodes and at one.
    rename(mine, "out", "mine")
    rename(theirs, "start", "theirs")
    expect(theirs.get_by_test_id("node-out")).to_contain_text("mine")
    expect(mine.get_by_test_id("node-start")).to_contain_text("theirs")

    # 2. Undo takes back only one's own.
    mine.get_by_test_id("tool-undo").click()
    expect(theirs.get_by_test_id("node-out")).to_contain_text("out")
    expect(theirs.get_by_test_id("node-start")).to_contain_text("theirs")

    # 3. Each sees where the other points, what they have selected, and who they are.
    theirs.get_by_test_id("node-start").click()
    expect(mine.get_by_test_id("peer-mark-start")).to_be_visible()
    expect(mine.get_by_test_id("peer-cursor")).to_be_visible()
    expect(mine.get_by_test_id("peer")).to_have_count(1)
    theirs.get_by_test_id("node-start").dblclick()
    expect(mine.get_by_test_id("peer-mark-start")).to_contain_text("is editing")
    picture(page, "document-together")

    # 4. The server saves by itself.
    wait_until(lambda: saved(lab, name)["start"].get("name") == "theirs", "the file")
    assert saved(lab, name)["al"] == FLOW[3]


@pytest.mark.exhaustive
def test_a_file_that_is_no_flow_is_shown_as_such_and_never_overwritten(
    lab: Lab, page: Page
) -> None:
    text = '[{"id": "a",'
    (lab.root / "broken.flow.json").write_text(text, "utf-8")
    open_lab(page, lab, "broken.flow.json")
    expect(page.get_by_test_id("broken-flow")).to_contain_text("Invalid JSON")
    picture(page, "document-broken")
    page.keyboard.press("Control+s")
    page.wait_for_timeout(1500)  # a save would have come by now
    assert (lab.root / "broken.flow.json").read_text("utf-8") == text


def test_a_document_runs_in_a_kernel_to_be_tried_and_is_debugged(lab: Lab, page: Page) -> None:
    name = write_flow(lab, "tried.flow.json")
    editor = open_flow(page, lab, name)
    editor.get_by_test_id("tool-run").click()
    state = editor.get_by_test_id("run-state")
    expect(state).to_contain_text("Failed")  # the node of an unknown type is skipped

    # 1. It is shown and debugged as in a notebook.
    editor.get_by_test_id("press-start").click()
    expect(editor.get_by_test_id("count-out")).to_contain_text("1")
    editor.get_by_test_id("node-out").click()
    page.keyboard.press("F9")
    expect(editor.get_by_test_id("breakpoint-out")).to_be_visible()
    editor.get_by_test_id("press-start").click()
    expect(editor.get_by_test_id("paused-banner")).to_contain_text("1 message paused")
    picture(page, "document-run")

    # 2. The document gets another name; a page that opens that finds the run as it was.
    page.evaluate(RENAME, [name, "renamed.flow.json"])
    wait_until(lambda: "renamed.flow.json-run" in str(lab.fetch("api/sessions")), "the session")
    open_lab(page, lab, "renamed.flow.json")
    editor = page.get_by_test_id("flow-editor")
    expect(editor.get_by_test_id("paused-banner")).to_contain_text("1 message paused")
    editor.get_by_test_id("paused-continue").click()
    expect(editor.get_by_test_id("count-out")).to_contain_text("2")
    editor.get_by_test_id("tool-stop").click()
    expect(state).to_contain_text("Not deployed")


def test_deploy_from_the_document_runs_on_the_cluster_and_shows_live(lab: Lab, page: Page) -> None:
    name = write_flow(lab, "deployed.flow.json")
    editor = open_flow(page, lab, name)
    editor.get_by_test_id("tool-deploy").click()
    editor.get_by_test_id("deploy-now").click()
    editor.get_by_role("button", name="Deploy anyway").click()  # a node is not installed
    state = editor.get_by_test_id("run-state")
    expect(state).to_contain_text("Degraded · revision 1")
    editor.get_by_test_id("press-start").click()
    expect(editor.get_by_test_id("count-out")).to_contain_text("1")
    editor.get_by_test_id("tool-debug").click()
    expect(editor.get_by_test_id("debug-message").first).to_contain_text("5")
    picture(page, "document-deployed")
    deployed = lab.fetch("vgd/api/deployments/deployed")
    assert isinstance(deployed, dict)
    assert (deployed["state"], deployed["worker"] != "") == ("running", True)
    page.evaluate(RENAME, [name, "moved on.flow.json"])  # the canvas keeps its deployment
    expect(page.locator(".lm-DockPanel-tabBar")).to_contain_text("moved on.flow.json")
    editor.get_by_test_id("tool-stop").click()
    wait_until(lambda: lab.fetch("vgd/api/deployments/deployed")["state"] == "stopped", "stop")


def test_new_flow_is_in_the_launcher(lab: Lab, page: Page) -> None:
    open_lab(page, lab)
    section = page.locator(".jp-Launcher-section").nth(1)
    expect(section.get_by_role("heading")).to_have_text("VisualGridDev")
    section.locator(".jp-LauncherCard", has_text="Starters").click()
    expect(page.get_by_test_id("starters-dialog")).to_contain_text("Table report")
    page.get_by_role("button", name="New Flow File").click()
    expect(page.get_by_test_id("flow-editor")).to_be_visible()
    expect(page.get_by_test_id("empty")).to_be_visible()
    picture(page, "document-new")
