"""The notebooks of the guide as pages: run, with figures that need no kernel."""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import tempfile
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from html import escape
from pathlib import Path
from typing import Any

import nbformat
from jupyter_client.manager import AsyncKernelManager
from nbclient import NotebookClient
from ports import free_port

ROOT = Path(__file__).parents[3]
FOLDER = ROOT / "notebooks"
INDEX = FOLDER / "index.ipynb"
FIGURE = "application/vnd.plotly.v1+json"
WIDGET = "application/vnd.jupyter.widget-view+json"

SHOWN = {"text/html", "text/plain", "image/svg+xml", "image/png"}
"""Kinds of output that a page can show."""

BUILD_NOISE = re.compile(
    r"^No server is running for .*\n?|/\S*/ipykernel_\d+/\d+\.py:\d+: ", re.MULTILINE
)
"""Output that comes from running the guide in a temporary folder, without JupyterLab."""

SCRIPTS = """<script src="../../_static/plotly.min.js"></script>
<script src="../../_static/figures.js"></script>
"""


def guide() -> list[Path]:
    """Return the notebooks of the guide, in order: those whose names begin with a number."""
    return sorted(FOLDER.glob("[0-9]_*/[0-9]_*.ipynb"))


def index_text() -> str:
    """Return the Markdown of the guide's index, which has a heading for each group."""
    return "\n".join(cell.source for cell in nbformat.read(INDEX, as_version=4).cells)


def topics() -> list[Path]:
    """Return the handwritten reference pages, without their index."""
    return sorted(file for file in FOLDER.glob("reference/*.md") if file.name != "README.md")


def write(folder: Path, *, kept: Path | None) -> None:
    """Write the notebooks as pages.

    Args:
        folder: Where to.
        kept: Folder of notebooks that were run before; None: they are not run.
    """
    shutil.copytree(FOLDER, folder, ignore=shutil.ignore_patterns("*.ipynb", "runs", ".*"))
    if kept is None:
        pages: Iterable[Any] = [nbformat.read(file, as_version=4) for file in guide()]
    else:
        kept.mkdir(parents=True, exist_ok=True)
        state = platform_state()
        with ThreadPoolExecutor(2) as threads:
            pages = list(threads.map(lambda file: executed(file, kept, state), guide()))
    for file, page in zip(guide(), pages, strict=True):
        for_page(page)
        nbformat.write(page, folder / file.relative_to(FOLDER))
    shutil.copy(INDEX, folder)
    for file in FOLDER.glob("2_data/pipeline/*.ipynb"):
        step = nbformat.read(file, as_version=4)
        step.metadata["orphan"] = True  # the guide links to it, and the sidebar does not
        nbformat.write(step, folder / file.relative_to(FOLDER))


def platform_state() -> bytes:
    """Return a digest of the platform's sources: with another one notebooks are run again."""
    digest = hashlib.sha256()
    for file in sorted((ROOT / "vgd_kernel").rglob("*.py")):
        digest.update(file.read_bytes())
    return digest.digest()


def executed(file: Path, kept: Path, state: bytes) -> Any:
    """Return a notebook with its outputs, out of the folder when it was run before."""
    done = kept / f"{file.stem}-{hashlib.sha256(state + file.read_bytes()).hexdigest()[:16]}.ipynb"
    if not done.exists():
        print(f"Running {file.name}…", flush=True)
        with tempfile.TemporaryDirectory(prefix="vgd-docs-") as folder:
            work = Path(shutil.copytree(file.parent, Path(folder, file.parent.name)))
            notebook = nbformat.read(work / file.name, as_version=4)
            port = str(free_port())  # another notebook or JupyterLab may have the default
            for cell in notebook.cells:
                cell.source = re.sub(r"^port = [1-9]\d*", f"port = {port}", cell.source)
            client = NotebookClient(
                notebook,
                km=AsyncKernelManager(kernel_name="vgd", transport_encryption="required"),
                resources={"metadata": {"path": str(work)}},
                store_widget_state=False,
                timeout=300,
            )
            own = {"VGD_STATE_DIR": str(Path(folder, "state")), "VGD_HTTP_PORT": port}
            client.execute(env=os.environ | own, cleanup_kc=True)
        for old in kept.glob(f"{file.stem}-*.ipynb"):
            old.unlink()
        nbformat.write(notebook, done)
    return nbformat.read(done, as_version=4)


def for_page(notebook: Any) -> None:
    """Change outputs to what a page shows: figures as HTML, pictures in place of widgets."""
    scripts = SCRIPTS
    for cell in notebook.cells:
        if "outputs" in cell:
            for stream in (output for output in cell.outputs if "text" in output):
                stream.text = BUILD_NOISE.sub("", stream.text)
            cell.outputs = [o for o in cell.outputs if not is_bar(o) and o.get("text") != ""]
        for output in cell.get("outputs", ()):
            data = output.get("data", {})
            if FIGURE in data:
                figure = escape(json.dumps(data[FIGURE]))
                data["text/html"] = (
                    f'{scripts}<div class="vgd-figure" data-figure="{figure}"></div>'
                )
                scripts = ""
            if data.keys() & {"image/svg+xml", "image/png"}:
                cell.metadata["mystnb"] = {"image": {"alt": alt_text(data.get("text/plain", ""))}}
            for unknown in data.keys() - SHOWN:
                del data[unknown]


def alt_text(plain: str) -> str:
    """Return the alternative text of an image, given the plain text of the same output."""
    if flow := re.match(r'<Flow (".*?"): (\d+ nodes?)', plain):
        return f"Diagram of the flow {flow[1]}, with {flow[2]}"
    return "The image that the code above shows"


def is_bar(output: Any) -> bool:
    """Tell whether an output is a progress bar, which has ended; a flow has a picture, too."""
    return output.get("data", {}).keys() == {WIDGET, "text/plain"}
