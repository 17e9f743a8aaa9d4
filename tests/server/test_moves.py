"""What follows a rename through Jupyter's contents API."""

import asyncio
import json

import pytest
from jupyter_server_fileid.manager import ArbitraryFileIdManager

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.services import NotebookResult, NotebookRunner


@pytest.fixture
def rename(jp_fetch):
    async def patch(old, new):
        await jp_fetch("api/contents", old, method="PATCH", body=json.dumps({"path": new}))

    return patch


def workflow(notebook):
    step = {"id": "n", "type": "notebook", "z": "t", "notebook": notebook, "wires": [[]]}
    return [{"id": "t", "type": "tab"}, step]


async def add_job(call, root, path, flow):
    (root / path).parent.mkdir(exist_ok=True)
    (root / path).write_text(json.dumps(flow))
    return (await call("POST", "/jobs", body={"target": path}, expect=201))["id"]


async def test_a_job_and_revisions_follow_a_file_and_its_folder(call, rename, jp_root_dir, echo):
    id = await add_job(call, jp_root_dir, "a/untitled.flow.json", echo)
    revision = {"path": "a/untitled.flow.json", "flow": echo}
    await call("POST", "/flow-revisions", body=revision, expect=201)
    await rename("a/untitled.flow.json", "a/cities.flow.json")
    await rename("a", "b")
    other = await add_job(call, jp_root_dir, "a/untitled.flow.json", [])

    job = await call("GET", "/jobs/{id}", id=id)
    assert (job["target"], job["name"], job["problem"]) == ("b/cities.flow.json", "untitled", "")
    revisions = await call("GET", "/flow-revisions", query={"path": "b/cities.flow.json"})
    assert len(revisions["revisions"]) == 1
    run = await call("POST", "/jobs/{id}/runs", id=other, expect=202)
    run = await call("GET", "/jobs/{id}/runs/{run}", id=other, run=run["id"], query={"wait_s": 30})
    assert run["state"] == "failed"
    assert "untitled.flow.json is empty" in run["error"]


@pytest.mark.exhaustive
async def test_a_flow_and_its_notebooks_can_be_moved_at_once(rename, keeper, jp_root_dir):
    (jp_root_dir / "steps").mkdir()
    (jp_root_dir / "done").mkdir()
    (jp_root_dir / "steps/a.ipynb").write_text("{}")
    (jp_root_dir / "w.flow.json").write_text(json.dumps(workflow("steps/a.ipynb")))
    await asyncio.gather(rename("w.flow.json", "done/w.flow.json"), rename("steps", "done/parts"))
    assert json.loads((jp_root_dir / "done/w.flow.json").read_text()) == workflow("parts/a.ipynb")


@pytest.mark.exhaustive
async def test_moves_are_reported_in_order_when_the_platform_is_back(
    call, rename, keeper, jp_root_dir, echo, monkeypatch
):
    async def unavailable():
        raise PlatformError("no majority")

    id = await add_job(call, jp_root_dir, "a.flow.json", echo)
    with monkeypatch.context() as patch:
        patch.setattr(keeper, "get", unavailable)
        await rename("a.flow.json", "b.flow.json")
        await rename("b.flow.json", "c.flow.json")
    assert (await call("GET", "/jobs/{id}", id=id))["target"] == "c.flow.json"


@pytest.mark.exhaustive
async def test_a_move_by_other_means_can_be_reported_once_it_has_happened(call, jp_root_dir, echo):
    id = await add_job(call, jp_root_dir, "a.flow.json", echo)
    move = {"path": "a.flow.json", "to": "b.flow.json"}
    assert "still exists" in (await call("POST", "/moves", body=move, expect=400))["message"]
    for wrong in ({"path": ".", "to": "b"}, {"path": "x", "to": "x/y"}, {"path": "\0", "to": "b"}):
        await call("POST", "/moves", body=wrong, expect=400)
    (jp_root_dir / "a.flow.json").rename(jp_root_dir / "b.flow.json")
    assert "missing" in (await call("GET", "/jobs"))["jobs"][0]["problem"]
    assert await call("POST", "/moves", body=move) == move
    job = await call("GET", "/jobs/{id}", id=id)
    assert (job["target"], job["problem"]) == ("b.flow.json", "")


class Notebooks:
    """Notes which notebooks it is asked to run."""

    def __init__(self):
        self.asked = asyncio.Queue()

    async def run(self, notebook, parameters, **options):
        self.asked.put_nowait(notebook.name)
        return NotebookResult(notebook, {}, 0.0, False)


async def test_deployments_follow_their_notebooks_and_their_source(
    call, rename, keeper, jp_root_dir, monkeypatch
):
    monkeypatch.chdir(jp_root_dir)  # as the server's own workers do
    notebooks = keeper.services[NotebookRunner] = Notebooks()
    start = {"id": "i", "type": "inject", "z": "t", "once": True, "wires": [["n"]]}
    body = {"flow": [*workflow("a.ipynb"), start], "source": "sub/w.flow.json"}
    (jp_root_dir / "sub").mkdir()
    (jp_root_dir / "sub/a.ipynb").write_text("{}")
    (jp_root_dir / "sub/w.flow.json").write_text(json.dumps(body["flow"]))
    await call("PUT", "/deployments/{name}", name="w", body=body, expect=201)
    assert await notebooks.asked.get() == "a.ipynb"
    await rename("sub/a.ipynb", "sub/b.ipynb")
    (jp_root_dir / "sub/a.ipynb").write_text("{}")
    assert await notebooks.asked.get() == "b.ipynb"

    await call("POST", "/deployments/{name}/stop", name="w")
    await rename("sub/w.flow.json", "v.flow.json")
    deployment = await call("GET", "/deployments/{name}", name="w")
    assert (deployment["source"], deployment["desired"]) == ("v.flow.json", "stopped")
    revision = await call("GET", "/deployments/{name}/revisions/{revision}", name="w", revision=1)
    assert (deployment["folder"], revision["flow"][1]["notebook"]) == ("sub", "b.ipynb")


@pytest.mark.exhaustive
async def test_the_file_ids_of_open_documents_follow_their_folder(
    rename, keeper, jp_serverapp, jp_root_dir
):
    file_ids = ArbitraryFileIdManager(root_dir=str(jp_root_dir), db_path=":memory:")
    jp_serverapp.web_app.settings["file_id_manager"] = file_ids
    (jp_root_dir / "a/deep").mkdir(parents=True)
    id = file_ids.index("a/deep/open.ipynb")
    for old, new in ("ab", "bc"):
        await rename(old, new)
        file_ids.move(old, new)  # as its extension does on the event
        assert file_ids.get_path(id) == f"{new}/deep/open.ipynb"
