"""Forms, code editors, secrets, import and export in a real JupyterLab."""

from __future__ import annotations

import contextlib
import hashlib
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab_driver import (
    Lab,
    open_canvas,
    open_lab,
    output,
    picture,
    run_cell,
    stand_still,
    use_tool,
    write_json,
    write_notebook,
)
from playwright.sync_api import Locator, Page, WebSocket, expect
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared]

SECRET = "hunter2-in-no-file"

FLOW = """from vgd_kernel import Flow
flow = Flow("shop")
flow.place("tab", id="t", label="Main")
flow.place("inject", id="start", z="t", name="price", x=120, y=80, props=[{"p": "payload"}],
           payload='{"net": 10}', payloadType="json", repeat="", wires=[["f"]])
flow.place("function", id="f", z="t", name="gross", x=300, y=80, outputs=1,
           func="msg.payload.net *= 2;\\nreturn msg;", wires=[["out"]])
flow.place("debug", id="out", z="t", name="out", x=480, y=80, active=False, tosidebar=True,
           complete="payload", targetType="msg", wires=[])
flow.place("http request", id="ask", z="t", x=300, y=160, authType="basic", wires=[[]])
flow"""


def open_flow(page: Page, lab: Lab, name: str, *cells: str) -> Locator:
    """Open a notebook whose first cell shows the flow and return its canvas."""
    return open_canvas(page, lab, write_notebook(lab, name, FLOW, *cells), "f")


def open_form(editor: Locator, node: str) -> Locator:
    """Open the form of a node and return it."""
    stand_still(editor.page)
    editor.get_by_test_id(f"node-{node}").dblclick()
    form = editor.get_by_test_id("node-form")
    expect(form).to_be_visible()
    return form


def files_with_the_secret(lab: Lab) -> list[Path]:
    """Return the files of a server that hold the secret; some come and go meanwhile."""
    files = []
    for path in lab.root.parent.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file() and SECRET.encode() in path.read_bytes():
                files.append(path)
    return files


@pytest.fixture
def frames(page: Page) -> Iterator[list[str]]:
    """All that comes to the page over the sockets that it opens from now on."""
    received: list[str] = []

    def listen(socket: WebSocket) -> None:
        socket.on("framereceived", lambda data: received.append(str(data)))

    page.on("websocket", listen)
    yield received
    page.remove_listener("websocket", listen)


def test_code_is_edited_with_completion_of_what_was_seen(lab: Lab, page: Page) -> None:
    editor = open_flow(
        page,
        lab,
        "code.ipynb",
        "run = flow.run(); run.send('start'); run.wait(60)",
        "print(repr(flow['f'].entry['func']))",
    )
    run_cell(page, 1)
    editor.scroll_into_view_if_needed()

    # 1. The editor comes from the kernel; fields of messages that were seen are offered.
    form = open_form(editor, "f")
    code = form.get_by_test_id("field-func").locator(".cm-content")
    expect(code).to_contain_text("return msg;")
    code.click()
    page.keyboard.press("Control+Home")
    page.keyboard.type("msg.payload.")
    offered = page.locator(".cm-tooltip-autocomplete")

    def is_offered() -> bool:  # not before the kernel has told what came to the node
        if "net" in "".join(offered.all_text_contents()):
            return True
        page.keyboard.press("Control+Space")
        page.wait_for_timeout(300)
        return False

    wait_until(is_offered, "a field of the message")
    picture(page, "forms-completion")
    page.keyboard.type("net += 1;\n")

    # 2. Escape and then Tab leave it; Ctrl+Enter is Done.
    page.keyboard.press("Escape")
    page.keyboard.press("Tab")
    expect(code).not_to_be_focused()
    code.click()
    page.keyboard.press("Control+Enter")
    expect(editor.get_by_test_id("node-form")).to_have_count(0)
    run_cell(page, 2)
    expect(output(page, 2)).to_contain_text("'msg.payload.net += 1;\\n")


@pytest.mark.long("web/extras/codeEditor.test.ts")
def test_a_problem_of_the_code_stands_at_its_line(lab: Lab, page: Page) -> None:
    editor = open_flow(
        page, lab, "wrong-code.ipynb", "flow.update('f', {'func': 'let a;\\nconst b = = 1;\\n'})"
    )
    run_cell(page, 1)
    editor.scroll_into_view_if_needed()
    editor.get_by_test_id("tool-run").click()
    expect(editor.get_by_test_id("problem-f")).to_be_visible()
    form = open_form(editor, "f")
    expect(form.locator(".cm-lintRange-error")).to_have_text("const b = = 1;")
    expect(form.locator(".cm-lint-marker-error")).to_have_count(1)


def test_a_secret_goes_to_the_kernel_and_is_nowhere_else(
    lab: Lab, page: Page, frames: list[str]
) -> None:
    look = """import hashlib, time  # the notebook itself must not hold it either
from vgd_kernel.app import secret_store
def requests(entries):
    return [each for each in entries if each["type"] == "http request"]
def passwords():
    given = requests(secret_store(flow.registry).inject(flow.entries()))
    return [each.get("credentials", {}).get("password") for each in given]
while not all(passwords()):  # the kernel may still be copying
    time.sleep(0.05)
marks = [each["vgd"] for each in requests(flow.entries())]
print([(each["secrets"], "@" in each["secretsOf"]) for each in marks],
      "hunter" in str(flow.entries()),
      *(hashlib.sha256(each.encode()).hexdigest() for each in passwords()))"""
    editor = open_flow(page, lab, "secret.ipynb", look)

    # 1. It is typed, and not shown again.
    form = open_form(editor, "ask")
    form.get_by_test_id("secret-password").fill(SECRET)
    form.get_by_test_id("form-done").click()
    expect(editor.get_by_test_id("node-form")).to_have_count(0)
    form = open_form(editor, "ask")
    expect(form.get_by_test_id("secret-password")).to_have_value("")
    expect(form.get_by_test_id("secret-password")).to_have_attribute(
        "placeholder", re.compile("saved")
    )
    picture(page, "forms-secret")
    form.get_by_test_id("form-cancel").click()

    # 2. A copy has it, too: the kernel copies it.
    editor.get_by_test_id("node-ask").click()
    page.keyboard.press("Control+c")
    page.keyboard.press("Control+v")
    expect(editor.locator('[data-node-type="http request"]')).to_have_count(2)

    # 3. The flow holds the marks, a run would get the secrets.
    run_cell(page, 1)
    digest = hashlib.sha256(SECRET.encode()).hexdigest()
    mark = "(['password'], True)"  # in a place of its own, which a rerun of the cell finds
    expect(output(page, 1)).to_have_text(f"[{mark}, {mark}] False {digest} {digest}")

    # 4. No file of the server and nothing that came over a socket holds it.
    wait_until(lambda: digest.encode() in (lab.root / "secret.ipynb").read_bytes(), "saving")
    assert files_with_the_secret(lab) == []
    assert [frame for frame in frames if digest in frame]
    assert not [frame for frame in frames if SECRET in frame]


@pytest.mark.long("web/canvas/dialogs.test.tsx")
def test_a_flow_goes_out_as_python_and_comes_in_from_a_snippet(lab: Lab, page: Page) -> None:
    check = (
        "names = {}\nexec(script, names)\n"
        "print(names['flow'].to_json() == flow.to_json(), flow.to_snippet(), 'end')"
    )
    look = "print(len(flow), len({e['id'] for e in flow}))"
    editor = open_flow(page, lab, "out.ipynb", "script = flow.to_python()\n" + check, look)
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text(re.compile(r"^True .* end\s*$"))
    snippet = output(page, 1).inner_text().strip().removeprefix("True ").removesuffix(" end")

    # 1. The export has the same script, and a picture.
    editor.scroll_into_view_if_needed()
    editor.focus()
    page.keyboard.press("Control+e")
    editor.get_by_test_id("export-format").select_option("python")
    text = editor.get_by_test_id("export-text")
    expect(text).to_have_value(re.compile(r'flow = Flow\("shop"\).*flow\.inject\(', re.DOTALL))
    editor.get_by_test_id("export-format").select_option("png")
    expect(editor.get_by_test_id("export-picture")).to_be_visible()
    picture(page, "forms-export")
    with page.expect_download() as saved:
        editor.get_by_test_id("export-save").click()
    assert saved.value.path().read_bytes().startswith(b"\x89PNG")
    editor.get_by_test_id("export-close").click()

    # 2. The snippet of Python comes in as a copy, on a tab of its own.
    editor.focus()
    page.keyboard.press("Control+i")
    editor.get_by_test_id("import-text").fill(snippet)
    expect(editor.get_by_test_id("import-summary")).to_contain_text("1 tab, 4 nodes")
    picture(page, "forms-import")
    editor.get_by_test_id("import-done").click()
    expect(editor.get_by_role("tab", name="Main")).to_have_count(2)
    run_cell(page, 2)
    expect(output(page, 2)).to_have_text("10 10")


@pytest.mark.long
def test_the_document_has_code_editors_and_secrets(lab: Lab, page: Page) -> None:
    flow = [
        {"id": "t", "type": "tab", "label": "Main"},
        {"id": "f", "type": "python", "z": "t", "x": 200, "y": 80, "code": "return msg",
         "wires": [[]]},
        {"id": "ask", "type": "mqtt-broker", "broker": "localhost"},
    ]  # fmt: skip
    file = lab.root / "forms.flow.json"
    write_json(file, flow)
    open_lab(page, lab, file.name)
    editor = page.get_by_test_id("flow-editor")
    expect(editor.get_by_test_id("palette-debug")).to_be_visible()

    # 1. A code editor, from a chunk of the extension.
    form = open_form(editor, "f")
    expect(form.get_by_test_id("field-code").locator(".cm-content")).to_have_text("return msg")
    form.get_by_test_id("form-cancel").click()

    # 2. A secret of a config node, from the panel of config nodes; the file holds the mark.
    use_tool(editor, "outline")
    use_tool(editor, "config")
    editor.get_by_test_id("config-ask").click()
    form = editor.get_by_test_id("node-form")
    form.get_by_test_id("secret-password").fill(SECRET)
    form.get_by_test_id("form-done").click()
    expect(editor.get_by_test_id("node-form")).to_have_count(0)
    wait_until(lambda: b'"password"' in file.read_bytes(), "the file")
    assert files_with_the_secret(lab) == []
    picture(page, "forms-document")
