"""Which notebook a kernel executes, by what the front ends tell it."""

from types import SimpleNamespace
from uuid import uuid4

import psutil
import pytest
from drawing import end_kernel

from vgd_kernel import Flow
from vgd_kernel.notebook import server
from vgd_kernel.notebook.drawn import notebook as module
from vgd_kernel.notebook.drawn.notebook import Notebook, running_cell, this_notebook


@pytest.fixture
def kernel(tmp_path, monkeypatch):
    """A kernel with variables, an environment and a parent process."""
    module.launched_notebooks.cache_clear()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(module, "_running", {})
    made = SimpleNamespace(user_ns={}, environment={}, words=["jupyter-lab"], parent_header={})
    made.starting_dir = str(tmp_path)
    parent = SimpleNamespace(cmdline=lambda: made.words, cwd=lambda: str(tmp_path))
    monkeypatch.setattr(psutil.Process, "parent", lambda self: parent)
    monkeypatch.setattr(module, "notebook_shell", lambda: made)
    monkeypatch.setattr(module, "whole_environment", lambda: made.environment)
    for name in ("a.ipynb", "b.ipynb"):
        (tmp_path / name).touch()
    yield made
    end_kernel()
    module.launched_notebooks.cache_clear()


def test_a_kernel_knows_its_notebook_by_what_each_front_end_tells(kernel, tmp_path):
    assert this_notebook() == Notebook(tmp_path)
    kernel.environment["JPY_SESSION_NAME"] = str(tmp_path / "RTC:a.ipynb")
    assert this_notebook() == Notebook(tmp_path, tmp_path / "a.ipynb")
    kernel.user_ns["__vsc_ipynb_file__"] = str(tmp_path / "b.ipynb")
    assert this_notebook().name == "b.ipynb"
    kernel.environment["VGD_NOTEBOOK"] = str(tmp_path / "a.ipynb")
    assert this_notebook().name == "a.ipynb"


@pytest.mark.parametrize(
    ("words", "name"),
    [
        (["python", "/bin/jupyter-nbconvert", "--execute", "a.ipynb"], "a.ipynb"),
        (["python", "-m", "papermill", "a.ipynb", "b.ipynb"], "a.ipynb"),
        (["python", "/bin/jupyter-nbconvert", "--execute", "a.ipynb", "b.ipynb"], ""),
        (["python", "/bin/jupyter-nbconvert", "a.ipynb", "--output", "b.ipynb"], "a.ipynb"),
        (["python", "/bin/jupyter-lab", "a.ipynb"], ""),
    ],
)
def test_commands_that_tell_nothing_are_asked_by_their_words(kernel, words, name):
    kernel.words = words
    assert this_notebook().name == name


def request(kernel, metadata, **content):
    header = {"msg_type": "execute_request", "msg_id": uuid4().hex}
    kernel.parent_header = {"header": header, "metadata": metadata, "content": content}


def test_a_notebook_that_is_renamed_while_its_kernel_runs_is_found_again(kernel, tmp_path):
    kernel.environment["JPY_SESSION_NAME"] = str(tmp_path / "a.ipynb")
    assert this_notebook().name == "a.ipynb"
    (tmp_path / "a.ipynb").rename(tmp_path / "c.ipynb")
    (tmp_path / "b.ipynb").rename(tmp_path / "a.ipynb")
    assert this_notebook().name == "c.ipynb"

    (tmp_path / "sub").mkdir()
    moved = (tmp_path / "c.ipynb").rename(tmp_path / "sub" / "d.ipynb")
    request(kernel, {"vgd": {"root": str(tmp_path), "path": "sub/d.ipynb"}})
    assert this_notebook() == Notebook(moved.parent, moved)
    kernel.parent_header = {}  # between cells
    assert this_notebook().file == moved


def test_an_unattended_kernel_ignores_the_session_of_the_notebook_that_started_it(kernel, tmp_path):
    kernel.environment["JPY_SESSION_NAME"] = str(tmp_path / "a.ipynb")
    request(kernel, {}, allow_stdin=False)
    assert this_notebook() == Notebook(tmp_path)


def test_only_a_cell_that_is_executed_is_a_running_cell(kernel):
    assert running_cell() is None
    kernel.parent_header = {
        "header": {"msg_type": "execute_request", "msg_id": "1"},
        "metadata": {"cellId": "c"},
        "content": {"code": "flow"},
    }
    cell = running_cell()
    assert (cell.id, cell.source, cell.execution) == ("c", "flow", "1")
    kernel.parent_header["header"]["msg_type"] = "comm_msg"
    assert running_cell() is None


READ = """
import flow_helpers

def handle(msg):
    with open("t.csv") as own:
        return {"payload": [own.read(), flow_helpers.PLACE]}
"""


def test_a_flow_takes_paths_and_imports_from_the_folder_of_its_notebook(
    kernel, tmp_path, monkeypatch
):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr(server, "known_server", lambda: None)
    sub = tmp_path / "sub"
    sub.mkdir()
    for folder, place in ((tmp_path, "parent"), (sub, "sub")):
        (folder / "t.csv").write_text(place)
        (folder / "flow_helpers.py").write_text(f"PLACE = {place!r}")
    request(kernel, {"vgd": {"root": str(tmp_path), "path": "a.ipynb"}})
    flow = Flow("tab")
    flow.add("python", id="read", code=READ) >> flow.add("debug", id="out")
    assert flow.save_for_jobs().resolve() == tmp_path / "tab.flow.json"

    kernel.parent_header = {}  # the notebook is moved, and no cell runs before the canvas does
    moved = (tmp_path / "a.ipynb").rename(sub / "a.ipynb")
    with flow.run() as run:
        run.send("read", 1)
        run.wait(60)
        assert run.values("out") == [["sub", "sub"]]
    assert flow._origin() == {"source": moved, "folder": sub}
    assert flow.save_for_jobs() == sub / "tab.flow.json"

    request(kernel, {"vgd": {"path": str(moved), "keepsDirectory": True}})
    assert flow.anchor_file() is None
    request(kernel, {"vgd": {"path": str(moved)}})
    assert flow.anchor_file() == moved
    monkeypatch.chdir(tmp_path / "state")
    assert flow.anchor_file() is None


def test_papermill_without_our_engine_names_the_folder_unless_it_is_given_one(kernel, tmp_path):
    (tmp_path / "sub").mkdir()
    moved = (tmp_path / "a.ipynb").rename(tmp_path / "sub" / "a.ipynb")
    request(kernel, {}, allow_stdin=False)
    kernel.words = ["python", "/bin/papermill", "sub/a.ipynb", "out.ipynb"]
    assert Flow().anchor_file() == moved
    kernel.words += ["--cwd", "."]
    assert Flow().anchor_file() is None
