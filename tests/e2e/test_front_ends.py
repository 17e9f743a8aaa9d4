"""The canvas in marimo, Voila, and the oldest supported JupyterLab and Notebook."""

from __future__ import annotations

import contextlib
import re
import shutil
import sys
import sysconfig
import textwrap
from collections.abc import Iterator
from pathlib import Path

import canvas_tour as tour
import pytest
from environments import call, install, make_environment, share_bytecode
from lab_driver import (
    Lab,
    choose_command,
    make_lab,
    open_canvas,
    open_lab,
    output,
    picture,
    read_whole,
    run_cell,
    write_json,
    write_notebook,
)
from playwright.sync_api import Page, expect
from processes import Processes, listens
from waiting import wait_until

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.long("e2e/test_shadow_root.py"),
    pytest.mark.timeout(900),
]

SUMMARY = """f"payload {flow.entry('start')['payload']} to {flow.entry('work')['wires'][0][0]}\""""

HAS_KERNEL = """() =>
  window.jupyterapp?.shell.currentWidget?.sessionContext?.session?.kernel?.status === 'idle'"""


def environment_with(folder: Path, *packages: str) -> Path:
    """Create an environment with these packages over ours, and return its Python."""
    install(programs := make_environment(folder), *packages)
    share_bytecode(programs)
    ours = Path(sysconfig.get_path("purelib"))
    link = folder / ours.relative_to(sys.prefix) / "development.pth"
    link.write_text(f"import site; site.addsitedir({str(ours)!r})\n")
    for name in ("labextensions/@visualgriddev", "kernels/vgd"):
        shutil.copytree(Path(sys.prefix, "share/jupyter", name), folder / "share/jupyter" / name)
    return programs / "python"


@pytest.fixture(scope="module")
def newest(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return environment_with(tmp_path_factory.mktemp("newest"), "marimo", "voila", "anywidget")


@pytest.fixture(scope="module")
def oldest(tmp_path_factory: pytest.TempPathFactory) -> Path:
    packages = ("jupyterlab==4.2.0", "notebook==7.2.0", "anywidget==0.9.13", "voila")
    return environment_with(tmp_path_factory.mktemp("oldest"), *packages)


@pytest.fixture
def site(tmp_path: Path, page: Page) -> Iterator[Lab]:
    """Folders, variables and a port for any of the servers; none is started."""
    tour.keep_local(page)
    lab = make_lab(tmp_path, collaborative=False)
    yield lab
    if lab.server:
        lab.stop()


def start_lab(site: Lab, python: Path) -> None:
    site.launcher = (str(python), *site.launcher[1:], "--LabApp.extension_manager=readonly")
    site.extensions |= {"vgd_server": True}
    site.start()


@contextlib.contextmanager
def serving(site: Lab, python: Path, *command: str) -> Iterator[None]:
    home = {
        f"XDG_{kind}_HOME": str(site.root.parent / kind) for kind in ("CONFIG", "STATE", "CACHE")
    }
    processes = Processes(site.root)
    with pytest.MonkeyPatch.context() as patch:
        for name, value in (
            site.environment | home | {"MARIMO_SERVER_SKIP_UPDATE_CHECK": "1"}
        ).items():
            patch.setenv(name, value)
        processes.start(str(python), "-m", *command, f"--port={site.port}")
    try:
        wait_until(lambda: listens(site.port), command[0])
        yield
    finally:
        processes.end()


def marimo(site: Lab, python: Path, command: str, *cells: str, theme: str = "light"):
    source = "import marimo\napp = marimo.App(width='medium')\n"
    for cell in ("import marimo as mo", *cells):
        source += f"@app.cell\ndef _():\n{textwrap.indent(cell, '    ')}\n    return\n"
    (site.root / "app.py").write_text(f"{source}if __name__ == '__main__':\n    app.run()\n")
    settings = f"[display]\ntheme = '{theme}'\n[runtime]\nauto_instantiate = true\n"
    (site.root / ".marimo.toml").write_text(settings)
    options = ("--headless", "--no-token", "--host=127.0.0.1")
    return serving(site, python, "marimo", *command.split(), "app.py", *options)


def voila(site: Lab, python: Path, path: str):
    return serving(site, python, "voila", path, "--no-browser", "--Voila.ip=127.0.0.1")


@pytest.mark.parametrize(
    ("mode", "theme", "shown"),
    [("run", "light", "mo.ui.anywidget(flow.canvas.widget)"), ("edit", "dark", "flow")],
    ids=["run", "edit"],
)
def test_a_flow_is_edited_and_run_in_marimo(site, page, newest, mode, theme, shown):
    cells = (
        f"again.value\n{shown}",
        "again = mo.ui.button(lambda n: n + 1, 0, label='Show again')\nagain",
        f"mo.stop(not again.value)\n{SUMMARY}",
        f"{tour.FLOW}None",
    )
    with marimo(site, newest, mode, *cells, theme=theme):
        page.goto(site.url)
        editor = page.get_by_test_id("flow-editor")
        expect(editor).to_have_attribute("data-theme", theme)
        expect(editor.get_by_test_id("kept")).to_contain_text("Changes are not saved")
        tour.edit(editor, f"marimo-{mode}")
        tour.run(editor, f"marimo-{mode}")

        # A rerun of the cell that shows the flow closes its widget, but the flow keeps its edits.
        page.get_by_role("button", name="Show again").click()
        expect(page.get_by_text("payload 21 to out")).to_be_visible()
        expect(editor.get_by_test_id("debug-message")).to_have_count(0)
        tour.fit(editor)
        editor.get_by_test_id("press-start").click()
        expect(editor.get_by_test_id("count-work")).to_have_text("2")


def test_a_run_in_marimo_ends_with_its_cell_or_visitor(site, page, other_page, newest):
    cells = (
        "again = mo.ui.button(label='Rebuild')\nlook = mo.ui.refresh(default_interval=1)\n"
        "runs = vars(mo).setdefault('runs', [])\nmo.hstack([again, look])",
        "look\nf'running: {[run.running for run in runs]}'",
        f"again\n{tour.FLOW}runs.append(flow.run())\nflow",
        "mo.ui.anywidget(flow.canvas.widget)",
    )
    tour.keep_local(other_page)
    with marimo(site, newest, "run --session-ttl=10", *cells):
        page.goto(site.url)
        expect(page.get_by_test_id("run-state")).to_contain_text(["Ready", "Ready"])
        for editor in page.get_by_test_id("flow-editor").all():
            expect(editor).to_have_css("display", "flex")
        other_page.goto(site.url)
        expect(page.get_by_text("running: ")).to_contain_text("[True, True]")
        page.get_by_role("button", name="Rebuild").click()
        expect(page.get_by_text("running: ")).to_contain_text("[False, True, True]")
        other_page.close()
        expect(page.get_by_text("running: ")).to_contain_text("[False, False, True]")


@pytest.mark.parametrize(("versions", "theme"), [("newest", "dark"), ("oldest", "light")])
def test_a_flow_is_edited_and_run_in_voila(site, page, request, versions, theme):
    button = (
        "import ipywidgets\nbutton = ipywidgets.Button(description='Read the flow')\n"
        f"button.on_click(lambda _: setattr(button, 'description', {SUMMARY}))\nbutton"
    )
    name = write_notebook(site, "app.ipynb", f"{tour.FLOW}flow", button)
    with voila(site, request.getfixturevalue(versions), name):
        page.goto(f"{site.url}/?theme={theme}")
        editor = page.get_by_test_id("flow-editor")
        expect(editor).to_have_attribute("data-theme", theme)
        expect(editor.get_by_test_id("kept")).to_contain_text("Changes are not saved")
        tour.edit(editor, f"voila-{versions}")
        tour.run(editor, f"voila-{versions}")
        page.get_by_role("button", name="Read the flow").click()
        expect(page.get_by_role("button", name="payload 21 to out")).to_be_visible()

        # The next visitor starts with the notebook's flow.
        page.reload()
        expect(editor.get_by_test_id("tool-run")).to_be_visible()
        expect(editor.get_by_test_id("node-out")).to_be_visible()
        expect(editor.locator(".react-flow__edge")).to_have_count(0)


def test_changes_from_the_oldest_jupyterlab_apply_in_notebook_and_voila(site, page, oldest):
    listing = call(oldest.with_name("jupyter-labextension"), "list", cwd=site.root)
    assert re.search(r"@visualgriddev/labextension .*enabled.*OK", listing), listing
    name = write_notebook(site, "my app.ipynb", f"{tour.FLOW}flow", f"print({SUMMARY})")
    shutil.copy(site.root / name, site.root / "unchanged.ipynb")
    start_lab(site, oldest)
    editor = open_canvas(page, site, name, "out")
    assert page.evaluate("window.jupyterapp.version") == "4.2.0"
    editor.get_by_test_id("tool-palette").click()
    tour.edit(editor, "oldest-cell")
    tour.run(editor, "oldest-cell")
    run_cell(page, 1)
    expect(output(page, 1)).to_have_text("payload 21 to out")
    page.keyboard.press("Control+s")
    wait_until(lambda: "21 to out" in str(read_whole(site.root / name)), "the saved notebook")

    shutil.copy(site.root / name, site.root / "copy.ipynb")
    page.goto(f"{site.url}/notebooks/copy.ipynb")
    page.wait_for_function(HAS_KERNEL)
    page.get_by_test_id("run-cells").click()
    tour.run(editor, "oldest-notebook")
    page.goto("about:blank")
    site.stop()

    for served, path in ((name, ""), (".", f"voila/render/{name}")):
        with voila(site, oldest, served):
            page.goto(f"{site.url}/{path}")
            expect(page.get_by_text("payload 21 to out")).to_be_visible()
            expect(editor.locator(".react-flow__edge")).to_have_count(2)


def edit_flow_file(site: Lab, page: Page, drive: str = "") -> None:
    file = site.root / "tour.flow.json"
    exec(f"{tour.FLOW}flow.save(file)", {"file": file})
    page.evaluate(
        "path => void jupyterapp.commands.execute('filebrowser:open-path', { path })",
        drive + file.name,
    )
    editor, unsaved = (
        page.get_by_test_id("flow-editor"),
        page.locator(".lm-TabBar-tab.jp-mod-dirty"),
    )
    tour.edit(editor, "oldest-file")
    expect(unsaved).to_have_count(1)
    page.keyboard.press("Control+s")
    wait_until(lambda: "*= 2" in str(read_whole(file)), "the saved flow")
    expect(unsaved).to_have_count(0)


def test_a_flow_file_is_saved_run_and_deployed_in_the_oldest_jupyterlab(site, page, oldest):
    start_lab(site, oldest)
    messages = []
    page.on("console", lambda message: messages.append(message.text))
    open_lab(page, site)
    edit_flow_file(site, page)
    tour.run(page.get_by_test_id("flow-editor"), "oldest-file")
    page.get_by_test_id("tool-stop").click()
    choose_command(page, "Show Workers and Deployments")
    expect(page.get_by_test_id("no-deployments")).to_be_visible()
    page.get_by_test_id("tool-deploy").click()
    page.get_by_test_id("deploy-now").click()
    expect(page.get_by_test_id("deployment-tour")).to_contain_text("running")
    picture(page, "oldest-panel")
    assert [text for text in messages if "visualgriddev" in text] == []


@pytest.mark.parametrize(("jupyterlab", "collaboration"), [("4.2", "2"), ("4.3", "3")])
def test_an_older_jupyter_collaboration_keeps_working(
    site, page, tmp_path, jupyterlab, collaboration
):
    packages = (f"jupyterlab=={jupyterlab}.*", f"jupyter-collaboration=={collaboration}.*")
    site.collaborative = True
    site.environment["RTC"] = "1"
    config = tmp_path / "config/labconfig/page_config.json"
    write_json(
        config,
        read_whole(config)
        | {"disabledExtensions": {"@jupyterlab/extensionmanager-extension": True}},
    )
    start_lab(site, environment_with(tmp_path / "environment", *packages))
    open_lab(page, site, "RTC:" + write_notebook(site, "shared.ipynb", "1"))
    page.wait_for_function("jupyterapp.shell.currentWidget?.context?.model.collaborative")
    page.evaluate("jupyterapp.shell.currentWidget.dispose()")
    edit_flow_file(site, page, drive="RTC:")
