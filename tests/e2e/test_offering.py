"""A tab is offered from the canvas, and called."""

from __future__ import annotations

import httpx
import pytest
from lab_driver import Lab, open_canvas, picture, write_notebook
from playwright.sync_api import Page, expect
from ports import free_port

pytestmark = [
    pytest.mark.long(
        "web/features/agents/model/offering.test.ts", "features/agents/nodes/test_offer.py"
    ),
    pytest.mark.e2e,
    pytest.mark.shared,
]

FLOW = """import os
os.environ["VGD_HTTP_PORT"] = "PORT_NUMBER"
from vgd_kernel import Flow
flow = Flow("Greeter")
greet = flow.add("template", name="greet", template="Hello {{payload}}")
flow.add("inject", name="start") >> greet >> flow.add("debug", name="out")
flow.canvas.widget.height = 620
flow"""


def test_two_switches_make_a_tab_a_tool_and_an_endpoint(lab: Lab, page: Page) -> None:
    port = free_port()
    notebook = write_notebook(lab, "offering.ipynb", FLOW.replace("PORT_NUMBER", str(port)))
    editor = open_canvas(page, lab, notebook, "greet")
    editor.scroll_into_view_if_needed()
    for protocol in ("mcp", "http"):
        editor.locator(".react-flow__pane").click(button="right", position={"x": 60, "y": 30})
        page.get_by_test_id("menu-for-offer").click()
        picture(page, f"offer-as-{protocol}")
        page.get_by_test_id(f"menu-offer-{protocol}").click()
    editor.get_by_test_id("tool-run").click()
    editor.get_by_test_id("tool-fit").click()
    expect(editor).to_contain_text(f":{port}/offers/greeter")

    url = f"http://127.0.0.1:{port}/offers/greeter"
    with httpx.Client(trust_env=False, timeout=60) as client:
        assert client.get(url).json().keys() == {"name", "description", "mcp", "http"}
        assert client.post(f"{url}/tools/Greeter", json={"payload": "Ada"}).json() == "Hello Ada"
    expect(editor).to_contain_text("calls: 1")
    editor.locator(".react-flow__node.selected").dblclick()
    expect(editor).to_contain_text("Publish as an A2A agent")
    picture(page, "offer-form")
