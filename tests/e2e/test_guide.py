"""The ways into the guide: the launcher's tile and Binder's workspace."""

import shutil
import subprocess
import sys

import pytest
from lab_driver import NOTEBOOKS, listed, open_lab
from playwright.sync_api import expect

from vgd_kernel.services.guide import FIRST, guide_files

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]
CUT_OFF_NAMES = """names => names
  .filter(name => name.scrollWidth > name.clientWidth)
  .map(name => name.textContent)"""


def run_command(page, name, **arguments):
    script = "async ([name, args]) => { await window.jupyterapp.commands.execute(name, args); }"
    page.evaluate(script, [name, arguments])


def wait_for_document(page, path):
    script = "path => window.jupyterapp?.shell.currentWidget?.context?.path === path"
    page.wait_for_function(script, arg=path)


def missing_files(folder):
    return [name for name in guide_files() if not (folder / name).is_file()]


def test_the_launcher_copies_the_guide_and_keeps_the_user_s_edits(plain_lab, page):
    # 1. The tile copies all files and opens the first notebook beside its folder.
    copy = plain_lab.root / "vgd-guide"
    open_lab(page, plain_lab)
    page.locator(".jp-LauncherCard", has_text="Guide").click()
    wait_for_document(page, f"vgd-guide/{FIRST}")
    expect(listed(page, "2_canvas.ipynb")).to_be_visible()
    assert missing_files(copy) == []

    # 2. The file browser shows every name in full.
    for folder in (copy, *copy.glob("[0-9]_*")):
        run_command(page, "filebrowser:go-to-path", path=f"/{folder.relative_to(plain_lab.root)}")
        expect(listed(page, min(folder.glob("*.ipynb")).name)).to_be_visible()
        assert page.locator(".jp-DirListing-itemText").evaluate_all(CUT_OFF_NAMES) == []

    # 3. A deleted file comes back, and an edited file stays.
    (copy / "1_start/sales.csv").write_text("edited")
    shutil.rmtree(copy / "5_administration")
    run_command(page, "vgd:open-hub-guide")
    wait_for_document(page, "vgd-guide/5_administration/1_hub.ipynb")
    expect(listed(page, "3_go_live.ipynb")).to_be_visible()
    assert missing_files(copy) == []
    assert (copy / "1_start/sales.csv").read_text() == "edited"

    # 4. The copy of an earlier release is left alone.
    (copy / "00_first_flow.ipynb").write_text("edited")
    (copy / "index.ipynb").unlink()
    run_command(page, "vgd:open-administrators-guide")
    wait_for_document(page, "vgd-guide-2/5_administration/3_go_live.ipynb")
    assert missing_files(plain_lab.root / "vgd-guide-2") == []
    assert missing_files(copy) == ["index.ipynb"]
    assert (copy / "00_first_flow.ipynb").read_text() == "edited"

    # 5. A link to a section of another page scrolls to that section.
    jobs = "vgd-guide-2/reference/jobs.md"
    run_command(page, "docmanager:open", path=jobs, factory="Markdown Preview")
    # JupyterLab handles a link's clicks once it has resolved its URL
    page.locator('a[href*="/reference/writing-tables.md"][href$="#Changing-paths"]').first.click()
    expect(page.get_by_role("heading", name="Changing paths")).to_be_in_viewport()


@pytest.mark.long("install/test_binder.py")
def test_binder_s_workspace_opens_the_first_notebook(plain_lab, page):
    shutil.copytree(NOTEBOOKS, plain_lab.root / "notebooks")
    workspace = NOTEBOOKS.parent / "binder/workspace.json"
    command = [sys.executable, "-m", "jupyterlab", "workspaces", "import", workspace]
    subprocess.run(command, env=plain_lab.environment, check=True)
    page.goto(f"{plain_lab.url}/lab?token={plain_lab.token}")
    wait_for_document(page, f"notebooks/{FIRST}")
    expect(listed(page, "2_canvas.ipynb")).to_be_visible()
