"""A file that changes under the editor, and a server that is gone for a while: nothing is lost."""

from __future__ import annotations

import json
import os
import signal
from collections.abc import Callable
from dataclasses import replace

import pytest
from lab_driver import (
    Lab,
    open_canvas,
    output_text,
    read_whole,
    run_cell,
    tidy,
    write_json,
    write_notebook,
)
from line import Line
from playwright.sync_api import Locator, Page, expect
from test_document import edit_a_file_of_node_red, open_flow, rename, saved, write_flow
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(400)]


def change_file(lab: Lab, name: str, **names: str) -> None:
    """Change names of nodes in the file, as an editor of texts or git does."""
    entries = read_whole(lab.root / name)
    changed = [{**each, "name": names.get(each["id"], each.get("name", ""))} for each in entries]
    draft = lab.root.with_name(name)
    draft.write_text(json.dumps(changed), "utf-8")
    later = (lab.root / name).stat().st_mtime + 1  # JupyterLab takes closer times for the same
    os.utime(draft, (later, later))
    draft.replace(lab.root / name)


def named(lab: Lab, name: str, node: str, expected: str) -> bool:
    """Tell whether a node in the file has a name."""
    return saved(lab, name)[node].get("name") == expected


def save(editor: Locator, has_arrived: Callable[[], bool]) -> None:
    """Save a flow, until the page knows of it: JupyterLab ignores the key during a save."""
    editor.press("Control+s")
    wait_until(has_arrived, "the file")
    expect(editor.page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0)


def expect_server_gone(page: Page) -> None:
    """Wait for our banner; close JupyterLab's warning for good, since it takes the focus."""
    expect(page.get_by_test_id("banner")).to_contain_text("is not responding")
    page.evaluate("window.jupyterapp.serviceManager.sessions.refreshRunning().catch(() => {})")
    dialog = page.locator(".jp-Dialog")
    dialog.get_by_role("checkbox").check()
    dialog.get_by_role("button", name="Close").click()
    expect(dialog).to_have_count(0)


@pytest.mark.long("web/lab/link.test.ts", "e2e/test_canvas.py")
def test_edits_outlive_a_lost_kernel_a_changed_file_and_a_lost_server(
    plain_lab: Lab, page: Page
) -> None:
    with Line.to(plain_lab.port) as line:
        far = replace(plain_lab, url=f"http://127.0.0.1:{line.port}")
        edit_a_file_of_node_red(page, far)  # it keeps its style without co-editing, too
        while_the_kernel_is_away(page, far, line)
        tidy(page, far)
        name = write_flow(far, "changed.flow.json")
        editor = open_flow(page, far, name)
        while_the_file_changes(editor, plain_lab, name)
        while_the_server_is_gone(editor, plain_lab, name)


def while_the_kernel_is_away(page: Page, lab: Lab, line: Line) -> None:
    name = write_notebook(
        lab,
        "away.ipynb",
        "from vgd_kernel import Flow; flow = Flow('away')\n"
        "flow.add('inject', name='start') >> flow.add('debug', name='out'); flow",
        "print([entry.get('name') for entry in flow if 'wires' in entry])",
    )
    editor = open_canvas(page, lab, name, "out")

    # 1. What is edited while the kernel cannot be reached goes to the flow when it can.
    line.cut()
    expect(editor.get_by_test_id("banner")).to_contain_text("Cannot reach the kernel")
    rename(editor, "out", "kept")
    line.mend()
    expect(editor.get_by_test_id("banner")).to_have_count(0)
    run_cell(page, 1)
    assert output_text(page, 1) == "['start', 'kept']"


def while_the_file_changes(editor: Locator, lab: Lab, name: str) -> None:
    # 2. Here one node is renamed, on the disk the same one and another. It is saved at once, and
    # nobody is asked which of the two to throw away.
    rename(editor, "out", "mine")
    change_file(lab, name, out="theirs", start="begin")
    save(editor, lambda: named(lab, name, "out", "mine"))
    expect(editor.get_by_test_id("node-start")).to_contain_text("begin")
    expect(editor.get_by_test_id("node-out")).to_contain_text("mine")

    # 3. What both changed is chosen, and saved without a question.
    editor.get_by_test_id("theirs-out-name").click()
    expect(editor.get_by_test_id("conflicts")).to_have_count(0)
    expect(editor.get_by_test_id("node-out")).to_contain_text("theirs")
    rename(editor, "out", "agreed")
    save(editor, lambda: named(lab, name, "out", "agreed"))
    assert named(lab, name, "start", "begin")
    expect(editor.page.locator(".jp-Dialog")).to_have_count(0)


def while_the_server_is_gone(editor: Locator, lab: Lab, name: str) -> None:
    # 4. What is edited then is saved when it is back.
    lab.stop(signal.SIGKILL)
    expect_server_gone(editor.page)
    rename(editor, "out", "kept")
    lab.start()
    expect(editor.get_by_test_id("banner")).to_have_count(0)
    wait_until(lambda: named(lab, name, "out", "kept"), "the file")


@pytest.mark.long("e2e/test_collaboration.py")
def test_edits_of_two_people_outlive_a_restart_of_the_server(
    lab: Lab, page: Page, other_page: Page
) -> None:
    name = write_flow(lab, "restarted.flow.json")
    entries = saved(lab, name)
    third = {**entries["out"], "id": "third", "x": 450, "y": 160}
    write_json(lab.root / name, [*entries.values(), third])
    mine = open_flow(page, lab, name)
    theirs = open_flow(other_page, lab, name)
    rename(mine, "third", "before")  # a killed server may lack the history of its last edit
    expect(theirs.get_by_test_id("node-third")).to_contain_text("before")
    wait_until(lambda: named(lab, name, "third", "before"), "the file")

    # 1. While it is gone both are told, and go on.
    lab.stop(signal.SIGKILL)
    for each in (page, other_page):
        expect_server_gone(each)
    rename(mine, "start", "mine")
    rename(theirs, "out", "theirs")

    # 2. When it is back, all is with all, and in the file.
    lab.start()
    for editor in (mine, theirs):
        expect(editor.get_by_test_id("banner")).to_have_count(0)
        expect(editor.get_by_test_id("node-start")).to_contain_text("mine")
        expect(editor.get_by_test_id("node-out")).to_contain_text("theirs")
    wait_until(lambda: named(lab, name, "out", "theirs"), "their edit in the file")
    wait_until(lambda: named(lab, name, "start", "mine"), "my edit in the file")
    assert named(lab, name, "third", "before")
