"""Canvas changes stay with their notebook, whatever JupyterLab does to the file."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest
from lab_driver import (
    Lab,
    open_canvas,
    open_lab,
    output,
    picture,
    read_whole,
    restart_kernel,
    run_cell,
    wait_for_kernel,
    write_json,
    write_notebook,
)
from playwright.sync_api import Page, expect
from test_stored_changes import FLOW, rename
from waiting import wait_until

pytestmark = [
    pytest.mark.long("e2e/test_stored_changes.py", "notebook/test_drawn_ownership.py"),
    pytest.mark.e2e,
    pytest.mark.shared,
    pytest.mark.timeout(400),
]

RELEASED = Path(__file__).parents[1] / "notebook" / "saved_by_0_2_0"
CONTEXT = "window.jupyterapp.shell.currentWidget.context"


def stored(file: Path) -> str:
    return json.dumps(read_whole(file)["metadata"].get("vgd"))


def expect_name(page: Page, name: str) -> None:
    run_cell(page, 0)
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text(repr(name))


def test_changes_outlive_a_reload_a_rename_and_cleared_outputs_but_not_a_checkout(
    plain_lab: Lab, page: Page
) -> None:
    name = write_notebook(plain_lab, "a.ipynb", FLOW, "flow['out'].entry['name']")
    committed = (plain_lab.root / name).read_bytes()
    editor = open_canvas(page, plain_lab, name, "out", stored=True)

    # 1. The page is reloaded before the change is saved, and saves before any cell has run.
    rename(editor, "out", "drawn")
    expect(editor.get_by_test_id("kept-text")).to_have_text("1 canvas change")
    page.on("dialog", lambda dialog: dialog.accept())
    page.goto("about:blank")
    open_lab(page, plain_lab, name)
    wait_for_kernel(page)
    page.evaluate(f"{CONTEXT}.save()")
    assert "drawn" in stored(plain_lab.root / name)

    # 2. It is renamed while its kernel runs, and another notebook takes its name.
    page.evaluate(f"{CONTEXT}.rename('b.ipynb')")
    (plain_lab.root / name).write_bytes(committed)
    expect_name(page, "drawn")
    rename(editor, "out", "again")
    wait_until(
        lambda: page.evaluate(f"{CONTEXT}.save()") or "again" in stored(plain_lab.root / "b.ipynb"),
        "the notebook",
    )
    page.evaluate("window.jupyterapp.commands.execute('notebook:clear-all-cell-outputs')")
    page.evaluate(f"{CONTEXT}.save()")
    restart_kernel(page)
    expect_name(page, "again")

    # 3. An earlier version is checked out while the kernel runs.
    (plain_lab.root / "b.ipynb").write_bytes(committed)
    page.evaluate(f"{CONTEXT}.revert()")
    expect_name(page, "out")


def test_notebooks_of_0_2_0_take_their_changes_in_and_unclear_ones_are_asked_about(
    lab: Lab, page: Page
) -> None:
    folder = lab.root / "released"
    folder.mkdir()
    for file in RELEASED.glob("*.canvas.json"):
        shutil.copy(file, folder)
    shutil.copy(RELEASED / "b.ipynb.json", folder / "final.ipynb")
    cleared = json.loads((RELEASED / "a.ipynb.json").read_text("utf-8"))
    cleared["cells"][0]["outputs"] = []
    write_json(folder / "cleared.ipynb", cleared)

    # 1. The output says which changes are the notebook's, although running the cell clears it.
    open_canvas(page, lab, "released/final.ipynb", "big")
    run_cell(page, 1)
    expect(output(page, 1)).to_contain_text("LIMIT 10")
    wait_until(lambda: '"10"' in stored(folder / "final.ipynb"), "the notebook")

    # 2. Without outputs and under another name, only the user knows.
    editor = open_canvas(page, lab, "released/cleared.ipynb", "big")
    expect(editor.get_by_test_id("kept-use")).to_have_text("Use changes from cities.canvas.json")
    picture(page, "unclear-changes")
    editor.get_by_test_id("kept-use").click()
    expect(editor.get_by_test_id("kept-text")).to_have_text("1 canvas change")
    run_cell(page, 1)
    expect(output(page, 1)).to_contain_text("LIMIT 4")
    wait_until(lambda: '"4"' in stored(folder / "cleared.ipynb"), "the notebook")
