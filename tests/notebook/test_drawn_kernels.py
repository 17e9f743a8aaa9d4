"""What is drawn on a canvas, in the kernels of a notebook server, nbconvert and papermill."""

import asyncio
import os
import subprocess
import sys
import tomllib
from pathlib import Path

import nbformat
import pytest
from jupyter_client.manager import start_new_kernel
from ports import KERNEL_PORTS
from pycrdt import Doc

from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.notebook.drawn.record import FLOW_MIME
from vgd_kernel.notebook.ysync import roots
from vgd_kernel.settings import whole_environment

pytestmark = pytest.mark.integration

BUILD = """from vgd_kernel import Flow
flow = Flow("first")
flow.add("inject", name="start") >> flow.add("function", name="one", func="return 40;")
flow"""

SAY = 'print("code:", flow["one"].entry["func"])'

NO_GRAMMAR = "import sys; sys.modules['rfc3987_syntax'] = None"
"""Saves each process 2 s; see `vgd_kernel.system.patches`."""

API = "import papermill, sys; papermill.execute_notebook(*sys.argv[1:], cwd='notes')"

NBCLIENT = "import nbclient, nbformat, sys; nbclient.execute(nbformat.read(sys.argv[1], 4))"


class Page:
    """A page of JupyterLab with the notebook: it runs cells and draws over the widget's comm."""

    def __init__(self, notebook: Path) -> None:
        environment = {**os.environ, "JPY_SESSION_NAME": str(notebook)}
        self.manager, self.client = start_new_kernel(cwd=str(notebook.parent), env=environment)
        self.comm = ""
        self.output = None
        self.doc: Doc = Doc()

    def run(self, source: str, cell: str) -> str:
        """Run a cell and return what it printed."""
        content = {"code": source, "silent": False, "store_history": True, "stop_on_error": True}
        printed = ""
        for answer in self._ask("execute_request", content, metadata={"cellId": cell}):
            content = answer["content"]
            if answer["msg_type"] == "comm_open" and "own_id" in content["data"].get("state", ()):
                self.comm = content["comm_id"]
            if answer["msg_type"] == "execute_result":
                self.output = nbformat.v4.output_from_msg(answer)
            printed += content.get("text", "") + "\n".join(content.get("traceback", []))
        return printed

    def draw(self, id: str, **fields: object) -> None:
        """Change fields of a node on the canvas."""
        for answer in self._send("y-sv", self.doc.get_state()):
            if answer["content"].get("data", {}).get("content", {}).get("kind") == "y-up":
                self.doc.apply_update(bytes(answer["buffers"][0]))
        before = self.doc.get_state()
        for key, value in fields.items():
            roots(self.doc)[0][id][key] = value
        self._send("y-up", self.doc.get_update(before))

    def _send(self, kind: str, data: bytes) -> list[dict]:
        content = {"comm_id": self.comm, "data": {"method": "custom", "content": {"kind": kind}}}
        return self._ask("comm_msg", content, buffers=[data])

    def _ask(self, kind: str, content: dict, *, buffers=(), **about: object) -> list[dict]:
        """Send a message and return what the kernel says until it has dealt with it."""
        msg = self.client.session.msg(kind, content, **about)
        self.client.session.send(self.client.shell_channel.socket, msg, buffers=buffers)
        answers = []
        while not answers or answers[-1]["content"].get("execution_state") != "idle":
            answer = self.client.get_iopub_msg(timeout=60)
            if answer["parent_header"].get("msg_id") == msg["header"]["msg_id"]:
                answers.append(answer)
        return answers

    def close(self) -> None:
        self.client.stop_channels()
        self.manager.shutdown_kernel()


@pytest.fixture
def notebook(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    cells = [nbformat.v4.new_code_cell(source) for source in (BUILD, SAY)]
    file = tmp_path / "notes" / "a.ipynb"
    file.parent.mkdir()
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python"}}
    nbformat.write(nbformat.v4.new_notebook(cells=cells, metadata=kernel), file)
    return file


def test_the_second_day_of_a_notebook(notebook, tmp_path):
    # drawn a moment before the kernel ends, in a front end without our extension
    document = nbformat.read(notebook, as_version=4)
    build, say = (cell.id for cell in document.cells)
    page = Page(notebook)
    page.run(BUILD, build)
    page.draw("one", func="return 50;")
    page.close()

    # the next day, the code was changed meanwhile: another node stands first
    page = Page(notebook)
    changed = BUILD.replace(
        'flow.add("inject"', 'flow.add("comment", name="new")\nflow.add("inject"'
    )
    page.run(changed, build)
    assert page.run(SAY, say) == "code: return 50;\n"
    page.close()

    # it is saved and moved; a notebook with the same cell and no edits takes its place
    document.cells[0].update(source=changed, outputs=[page.output])
    moved = tmp_path / "elsewhere" / "b.ipynb"
    moved.parent.mkdir()
    nbformat.write(document, moved)
    document.cells[0].outputs = []
    for file in (notebook, moved.with_name("twin.ipynb")):
        nbformat.write(document, file)

    # executed by others, from another folder, and by a job, at once
    (tmp_path / ".done").mkdir()
    done = [tmp_path / ".done" / f"{name}.ipynb" for name in ("nbconvert", "papermill", "api")]
    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text("utf-8"))
    (engine,) = project["project"]["entry-points"]["papermill.engine"].values()
    declared = tmp_path / "engine-1.dist-info" / "entry_points.txt"  # as an install does
    declared.parent.mkdir()
    declared.write_text(f"[papermill.engine]\nvgd = {engine}\n")
    commands = [
        ["-m", "nbconvert", "--to", "notebook", "--execute", moved, "--output", done[0]],
        ["-m", "papermill", moved, done[1]],
        ["-c", API, "elsewhere/b.ipynb", done[2]],
        ["-c", NBCLIENT, moved],
    ]
    (tmp_path / "sitecustomize.py").write_text(NO_GRAMMAR + KERNEL_PORTS, "utf-8")
    environment = {**whole_environment(), "PYTHONPATH": str(tmp_path)}
    with (tmp_path / "log").open("w") as log:
        others = [
            subprocess.Popen(
                [sys.executable, *map(str, words)], cwd=tmp_path, env=environment, stderr=log
            )
            for words in commands
        ]
    runner = Runner((), environment)
    run = runner.run(moved, {}, run="1", folder=tmp_path / "run", progress=lambda _: None)
    done.append(asyncio.run(run).output)
    assert [other.wait() for other in others] == [0, 0, 0, 1]
    for file in done:
        executed = nbformat.read(file, as_version=4)
        assert executed.cells[-1].outputs[0].text == "code: return 50;\n"
        assert executed.cells[0].outputs[0].data[FLOW_MIME]["changes"]["edits"]

    # nbclient does not say which notebook it executes, and those with this cell disagree
    assert "set VGD_NOTEBOOK to that path" in (tmp_path / "log").read_text()


def test_a_cell_that_runs_again_replaces_its_nodes(notebook):
    page = Page(notebook)
    page.run(BUILD, "first")
    page.run('last = flow["one"].delay(20)', "second")
    page.run("last.debug()", "third")
    page.run('%%capture\nlast = flow["one"].delay(50)', "second")
    assert "as it was before" in page.run('flow["one"].json()\n1 / 0', "second")
    printed = page.run('print(flow, last.entry["timeout"], last.entry["wires"])', "fourth")
    page.close()
    assert printed == "<Flow \"first\": 4 nodes> 50 [['debug']]\n"
