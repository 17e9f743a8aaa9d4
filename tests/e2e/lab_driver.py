"""JupyterLab as the browser tests handle it: start and stop it, open files, run cells."""

from __future__ import annotations

import json
import os
import re
import secrets
import shutil
import signal
import urllib.request
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import nbformat
from page_scripts import (
    GO_ON,
    RESTART,
    SETTLE,
    STAND_STILL,
    THEME,
    TIDY,
    WATCH_PROMPT,
    WRITES_CELLS,
)
from patience import PATIENCE_MS, server_variables
from playwright.sync_api import Locator, Page, expect
from ports import KERNEL_PORTS, free_port
from servers import LAB, Jupyter
from waiting import wait_until

ARTIFACTS = Path(__file__).parents[1] / "artifacts"
NOTEBOOKS = Path(__file__).parents[2] / "notebooks"
CHROMIUM_FLAGS = [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-first-run",
    "--font-render-hinting=none",
]

CHROMIUM = ("chromium-headless-shell", "chromium", "chromium-browser")
"""Programs of Chromium; a page costs a third less in the first, which has no windows to draw."""

FRONT_DOCK = "[data-testid=dock]:has(> :visible)"
"""The docked canvas in front. JupyterLab hides only the content of the other tabs."""

UNUSED = (
    "audio", "celltags", "debugger", "extensionmanager", "help", "inspector", "lsp", "mermaid",
    "pdf", "pluginmanager", "settingeditor", "terminal", "toc", "video", "workspaces",
)  # fmt: skip
"""Parts of JupyterLab that the tests have no use for, and that each page would load."""


@dataclass
class Lab:
    """A running JupyterLab: its address, its folder, its process."""

    url: str
    token: str
    root: Path
    environment: dict[str, str]
    port: int
    collaborative: bool
    launcher: tuple[str, ...] = LAB
    extensions: dict[str, bool] = field(default_factory=dict)
    """Server extensions that are to be on or off."""
    options: tuple[str, ...] = ()
    server: Jupyter | None = None

    def start(self) -> None:
        """Start the server and wait until it answers."""
        command = [*self.launcher, *self.options, "--VGDServerApp.waits_for_jobs=False"]
        extensions = self.extensions | (
            {} if self.collaborative else {"jupyter_server_ydoc": False}
        )
        if extensions:
            command.append(f"--ServerApp.jpserver_extensions={extensions}")
        self.server = Jupyter(
            command, url=self.url, token=self.token, root=self.root, environment=self.environment,
            log=ARTIFACTS / f"jupyterlab-{self.port}.log",
        )  # fmt: skip

    def stop(self, number: int = signal.SIGTERM) -> None:
        """Stop the server and what it started."""
        assert self.server is not None, "it was started"
        self.server.end(number, may_linger=True)

    def fetch(self, path: str, method: str = "GET") -> object:
        """Return the JSON that the server answers; None when it answers nothing."""
        request = urllib.request.Request(
            f"{self.url}/{path}", headers={"Authorization": f"token {self.token}"}, method=method
        )
        with urllib.request.urlopen(request, timeout=60) as answer:
            return json.loads(answer.read() or "null")


def browser_path() -> str | None:
    """Return the Chromium that is there, None when none is."""
    return next(filter(None, map(shutil.which, CHROMIUM)), None)


def write_json(file: Path, data: object) -> None:
    """Write a JSON file and the folders above it."""
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(data), "utf-8")


def read_whole(file: Path) -> Any:
    """Return the JSON of a file that JupyterLab's server may just write: it does so in place."""
    what = f"all of {file.name}"
    return wait_until(lambda: [json.loads(file.read_text("utf-8"))], what, despite=ValueError)[0]


def make_lab(folder: Path, *, collaborative: bool, whole: bool = False) -> Lab:
    """Return a JupyterLab of its own folders, not yet started; ``whole``: with `UNUSED`."""
    ARTIFACTS.mkdir(exist_ok=True)
    root = folder / "work"
    root.mkdir(parents=True)
    for file in ("1_start/1_first_flow.ipynb", "1_start/sales.csv"):
        shutil.copy(NOTEBOOKS / file, root)
    environment = {
        **os.environ,
        "JUPYTER_CONFIG_DIR": str(folder / "config"),
        "JUPYTER_DATA_DIR": str(folder / "data"),
        "JUPYTER_RUNTIME_DIR": str(folder / "runtime"),
        "JUPYTERLAB_WORKSPACES_DIR": str(folder / "workspaces"),
        "JUPYTERLAB_SETTINGS_DIR": str(folder / "settings"),
        "IPYTHONDIR": str(folder / "ipython"),
        "VGD_STATE_DIR": str(folder / "vgd"),
        **server_variables(),
        "VGD_HEALING": "on",
        "RTC": str(int(collaborative)),
    }
    write_json(
        folder / "settings/@jupyterlab/apputils-extension/notification.jupyterlab-settings",
        {"fetchNews": "false", "checkForUpdates": False},
    )
    write_json(  # cells out of sight stay in the page, so that tests can count them
        folder / "settings/@jupyterlab/notebook-extension/tracker.jupyterlab-settings",
        {"windowingMode": "none"},
    )
    names = [] if whole else [f"@jupyterlab/{name}" for name in UNUSED]
    names += [] if collaborative else ["@jupyter/collaboration", "@jupyter/docprovider"]
    write_json(
        folder / "config/labconfig/page_config.json",
        {
            "buildCheck": False,  # each page would start Node.js, to see whether it is to be built
            "exposeAppInBrowser": True,  # for `TIDY`
            "disabledExtensions": {f"{name}-extension": True for name in names}
            | {"@jupyterlab/notebook-extension:export": not whole},  # it has nbconvert imported
        },
    )
    (folder / "config/jupyter_server_config.py").write_text(KERNEL_PORTS, "utf-8")
    port = free_port()
    return Lab(
        url=f"http://127.0.0.1:{port}",
        token=secrets.token_hex(16),
        root=root,
        environment=environment,
        port=port,
        collaborative=collaborative,
        extensions={} if whole else {"jupyter_lsp": False},  # it would ask npm and yarn for servers
    )


def tidy(page: Page, server: Lab) -> None:
    """Close all documents and end all kernels, so that the next `open_lab` need not load a page."""
    if page.url.startswith(f"{server.url}/lab"):
        page.evaluate(TIDY)


def open_lab(page: Page, server: Lab, path: str = "") -> None:
    """Open JupyterLab, at a file when one is given, and wait until it is there."""
    if page.evaluate(GO_ON, path):
        return
    tree = f"/tree/{path}" if path else ""
    page.goto(f"{server.url}/lab{tree}?token={server.token}&reset")
    page.wait_for_selector("#jp-main-dock-panel", timeout=PATIENCE_MS)
    page.wait_for_function("window.document.querySelector('#jupyterlab-splash') === null")


def listed(page: Page, name: str) -> Locator:
    """Return the row of a file in the file browser, once the listing is up to date.

    JupyterLab reuses rows, so a poll that finds a new file would put another one under the mouse.
    """
    page.evaluate("() => window.jupyterapp.commands.execute('filebrowser:refresh')")
    stand_still(page)
    return page.locator(".jp-DirListing-item", has=page.get_by_text(name, exact=True))


def wait_for_kernel(page: Page) -> None:
    """Wait until the notebook's kernel is idle (a cell sent before is lost now and then)."""
    page.wait_for_selector("#jp-main-statusbar :text('Idle')", timeout=PATIENCE_MS)


def restart_kernel(page: Page) -> None:
    """Restart the kernel of the notebook in front, and wait for the new one."""
    page.evaluate(RESTART)
    wait_for_kernel(page)


def stand_still(page: Page) -> None:
    """Wait until no canvas moves: who measures a place for the mouse needs that."""
    page.evaluate(STAND_STILL)


def use_stored_mode(page: Page, is_used: bool = True) -> None:
    """Have the notebook in front store canvas changes, as a page that cannot write cells does."""
    page.evaluate(WRITES_CELLS, not is_used)


def open_canvas(page: Page, lab: Lab, notebook: str, node: str, *, stored: bool = False) -> Locator:
    """Open a notebook, run its first cell and return the canvas, once a node shows; no palette."""
    tidy(page, lab)
    open_lab(page, lab, notebook)
    wait_for_kernel(page)
    if stored:
        use_stored_mode(page)
    run_cell(page, 0)
    editor = page.get_by_test_id("flow-editor").first
    expect(editor.get_by_test_id(f"node-{node}")).to_be_visible()
    expect(editor.get_by_test_id("tool-run")).to_be_visible()  # it is live
    show_palette(editor, is_open=False)
    return editor


def show_palette(editor: Locator, *, is_open: bool = True) -> None:
    """Open or close the palette, which starts closed if the flow needs its room."""
    button = editor.get_by_test_id("tool-palette")
    if (button.get_attribute("aria-pressed") == "true") != is_open:
        button.click()
    stand_still(editor.page)


def use_tool(editor: Locator, command: str) -> None:
    """Run a command of the editor by its toolbar button, or else from the More menu."""
    more = editor.get_by_test_id("tool-more")
    expect(more).to_be_visible()
    button = editor.get_by_test_id(f"tool-{command}").first
    if button.is_visible():
        button.click()
        return
    more.click()
    menu = editor.get_by_test_id("more-menu")
    expect(menu).to_be_visible()
    item = menu.get_by_test_id(f"menu-{command}")
    for submenu in menu.locator("[aria-haspopup]").all():
        if item.count():
            break
        submenu.dispatch_event("click")
        expect(submenu).to_have_attribute("aria-expanded", "true")
    item.press("Enter")


def open_panel(editor: Locator, name: str) -> None:
    """Open a panel, and show all nodes in the room that is left: it would cover some."""
    use_tool(editor, name)
    stand_still(editor.page)
    editor.get_by_test_id("tool-fit").click()
    stand_still(editor.page)


def write_notebook(server: Lab, name: str, *cells: str) -> str:
    """Write a notebook of code cells for the kernel ``vgd`` and return its path."""
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(cell) for cell in cells])
    notebook.metadata["kernelspec"] = {"name": "vgd", "display_name": "VGD (Python 3)"}
    nbformat.write(notebook, server.root / name)
    return name


def code_cell(page: Page, index: int) -> Locator:
    """Return a code cell of the notebook."""
    return page.locator(".jp-Notebook .jp-CodeCell").nth(index)


def source_of(page: Page, index: int) -> str:
    """Return the text of a code cell, once the canvas has written its edits."""
    code_cell(page, index).evaluate(SETTLE)
    cells = page.evaluate("window.jupyterapp.shell.currentWidget.context.model.toJSON().cells")
    return [cell["source"] for cell in cells if cell["cell_type"] == "code"][index]


def begin_cell(page: Page, index: int) -> None:
    """Send a cell to the kernel, once that has taken in what was done on the canvas."""
    cell = code_cell(page, index)
    cell.evaluate(SETTLE)
    cell.evaluate(WATCH_PROMPT)
    code = cell.locator(".jp-InputArea-editor .cm-content")
    code.click()
    code.press("Control+Enter")
    expect(cell).to_have_attribute("data-begun", "true")  # its number of before is gone


def begin_run_all(page: Page) -> None:
    """Choose *Restart Kernel and Run All Cells*, and wait until the first cell has begun."""
    first = code_cell(page, 0)
    first.evaluate(SETTLE)
    first.evaluate(WATCH_PROMPT)
    choose(page, "Kernel", "Restart Kernel and Run All Cells…")
    page.locator(".jp-Dialog .jp-mod-accept").click()
    expect(first).to_have_attribute("data-begun", "true")


def run_cell(page: Page, index: int) -> None:
    """Run one cell and wait until it has ended."""
    begin_cell(page, index)
    wait_for_cell(page, index)


def wait_for_cell(page: Page, index: int, timeout_s: float = 120) -> None:
    """Wait until a cell has a number: ``[3]:``."""
    prompt = code_cell(page, index).locator(".jp-InputPrompt")
    expect(prompt).to_have_text(re.compile(r"\[\d+\]:"), timeout=timeout_s * 1000)


def write_code(field: Locator, text: str) -> None:
    """Put another text into a code editor of the canvas, once it has come."""
    field.locator(".cm-content").fill(text)


def name_field(editor: Locator | Page) -> Locator:
    """Return the field *Name* of a node's open form, after expanding the section that has it."""
    section = editor.get_by_test_id("section-Name and description")
    if section.get_attribute("open") is None:
        section.locator("summary").click()
    return section.get_by_test_id("field-name")


def output(page: Page, index: int) -> Locator:
    """Return the first text that a cell printed or returned; it is drawn after the cell's end."""
    return code_cell(page, index).locator(".jp-OutputArea-output pre").first


def output_text(page: Page, index: int) -> str:
    """Return the texts of a cell once there is one; `output` is for one that comes in pieces."""
    expect(output(page, index)).not_to_be_empty()
    texts = code_cell(page, index).locator(".jp-OutputArea-output pre").all_inner_texts()
    return "\n".join(texts).strip()


def choose(page: Page, menu: str, *labels: str) -> None:
    """Choose an item of JupyterLab's menu, through its submenus."""
    page.get_by_role("menuitem", name=menu, exact=True).click()
    for label in labels:
        page.locator(".lm-Menu-itemLabel", has_text=re.compile(f"^{re.escape(label)}$")).click()


def choose_command(page: Page, label: str) -> None:
    """Run a command by JupyterLab's palette, which takes a frame to show what it has found."""
    page.keyboard.press("Control+Shift+C")
    page.locator(".lm-CommandPalette-input").fill(label)
    expect(page.locator(".lm-CommandPalette-item.lm-mod-active")).to_contain_text(label)
    page.keyboard.press("Enter")


def set_theme(page: Page, name: str) -> None:
    """Put on JupyterLab's theme ``Dark`` or ``Light``, and wait until its splash screen is gone."""
    page.evaluate(THEME, f"JupyterLab {name}")
    expect(page.locator("body")).to_have_attribute("data-jp-theme-name", f"JupyterLab {name}")
    expect(page.locator("#jupyterlab-splash")).to_have_count(0)


def picture(page: Page, name: str) -> None:
    """Let the page come to rest; with ``E2E_PICTURES=1``, keep its picture as a test artefact."""
    stand_still(page)
    if os.environ.get("E2E_PICTURES"):
        page.screenshot(path=ARTIFACTS / f"{name}.png")
