"""The Assistant below a cell, and an MCP client that draws in the tab of a flow file."""

from __future__ import annotations

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from lab_driver import (
    Lab,
    code_cell,
    open_canvas,
    open_lab,
    picture,
    run_cell,
    tidy,
    use_tool,
    write_json,
    write_notebook,
)
from mcp import Client as McpClient
from model_server import Call, ModelServer, Silence
from playwright.sync_api import Page, expect
from waiting import wait_until

from vgd_kernel.features.assistants.tools import PlatformServer
from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

FLOW = """from vgd_kernel import Flow
flow = Flow("numbers")
flow.add("chat model", url="{url}", model="test")
flow.add("inject", name="start", once=True) >> flow.add("debug", name="out")
flow"""
STEP = {"id": "step", "type": "python", "after": "start", "code": "int('x' * 3)\nreturn msg"}


@pytest.mark.long("features/assistants/test_assist.py")
def test_a_person_builds_fixes_and_undoes_below_a_cell(lab: Lab, page: Page) -> None:
    with ModelServer() as server:
        cells = FLOW.format(url=server.url), 'p = flow.assist("Remove the step.")\np'
        editor = open_canvas(page, lab, write_notebook(lab, "assist.ipynb", *cells), "start")
        use_tool(editor, "assistant")
        panel, proposal = editor.get_by_test_id("assistant"), editor.get_by_test_id("proposal")
        step, accept = (
            editor.get_by_test_id("node-step"),
            proposal.get_by_role("button", name="Accept"),
        )

        def ask(request, *answers):
            server.script(*answers)
            panel.get_by_label("Request").fill(request)
            panel.get_by_label("Request").press("Enter")

        # 1. A request can be cancelled.
        ask("Take your time.", Silence())
        wait_until(lambda: server.requests)
        panel.get_by_role("button", name="Cancel").click()

        # 2. The diff shows the code, and accepting it is one undo step.
        ask("Add a step.", Call("edit_open_flow", nodes=[STEP]), "I added a **python** node.")
        expect(proposal).to_contain_text("int('x' * 3)")
        expect(step).to_have_count(0)
        picture(page, "assistant-proposal")
        accept.click()
        expect(step).to_have_count(1)
        use_tool(editor, "undo")
        expect(step).to_have_count(0)
        use_tool(editor, "redo")

        # 3. The text of an error is sent after consent.
        use_tool(editor, "run")
        server.script("Please share the error.")
        panel.get_by_role("button", name="Fix errors").click()
        expect(panel).to_contain_text("Please share")
        assert "xxx" not in json.dumps(server.requests)
        panel.get_by_label("Share sample values").check()
        ask("Fix it.", Call("edit_open_flow", nodes=[{"id": "step", "code": "return msg"}]), "Ok.")
        expect(accept).to_be_enabled()
        assert "xxx" in json.dumps(server.requests[-1])

        # 4. An edit made meanwhile conflicts.
        use_tool(editor, "undo")
        expect(accept).to_be_disabled()
        use_tool(editor, "redo")
        proposal.get_by_role("button", name="Reject").click()

        # 5. The selection is explained.
        server.script("It parses a number.")
        step.click()
        panel.get_by_role("button", name="Explain selection").click()
        expect(panel).to_contain_text("It parses a number.")
        assert "Selected: step" in json.dumps(server.requests[-1])
        picture(page, "assistant-explained")

        # 6. A proposal from Python shows on every canvas, until it is decided on one of them.
        server.script(Call("edit_open_flow", remove=["step"]), "I removed it.")
        run_cell(page, 1)
        expect(proposal).to_contain_text("removed")
        code_cell(page, 1).get_by_role("button", name="Accept").click()
        expect(page.get_by_test_id("proposal")).to_have_count(0)
        expect(step).to_have_count(0)


def test_an_mcp_client_draws_in_the_tab_of_a_flow_file(lab: Lab, page: Page) -> None:
    async def call(tool, arguments):
        async with McpClient(PlatformServer(lambda: Client(lab.url, lab.token))) as client:
            return (await client.call_tool(tool, arguments)).content[0].text

    def use(tool, **arguments):
        with ThreadPoolExecutor() as pool:  # Playwright has this thread's event loop
            return pool.submit(asyncio.run, call(tool, arguments)).result()

    name = "drawn.flow.json"
    start = {"id": "start", "type": "inject", "z": "t", "x": 120, "y": 80, "wires": [[]]}
    write_json(lab.root / name, [{"id": "t", "type": "tab", "label": "Drawn"}, start])
    tidy(page, lab)
    open_lab(page, lab, name)
    editor = page.get_by_test_id("flow-editor")
    editor.get_by_test_id("tool-assistant").click()
    expect(editor.get_by_test_id("assistant")).to_contain_text("assistant_model")
    wait_until(lambda: name in use("list_open_flows"))

    assert "is not open" in use("read_open_flow", canvas="other")
    assert "step.code" in use("edit_open_flow", canvas=name, nodes=[STEP | {"code": "return ("}])
    nodes = [STEP, {"id": "out", "type": "debug", "after": "step"}]
    assert json.loads(use("edit_open_flow", canvas=name, nodes=nodes)) == {"problems": []}
    assert len(json.loads(use("read_open_flow", canvas=name))["nodes"]) == 3
    expect(editor.get_by_test_id("proposal")).to_contain_text("2 added")
    expect(editor.get_by_test_id("node-out")).to_have_count(0)
    picture(page, "assistant-mcp")
    editor.get_by_role("button", name="Accept").click()
    expect(editor.get_by_test_id("node-out")).to_be_visible()
    use_tool(editor, "undo")
    assert len(json.loads(use("read_open_flow", canvas=name))["nodes"]) == 1
    editor.get_by_role("button", name="Add a chat model").click()
    expect(editor.get_by_test_id("sidebar")).to_contain_text("Provider")
    names = [name, "new name.flow.json"]
    page.evaluate("names => jupyterapp.serviceManager.contents.rename(...names)", names)
    wait_until(lambda: names[1] in use("list_open_flows"))
