"""Flow files, the palette and who asks, over REST."""

import json
from functools import partial

import pytest
from vgd_server import flow_files

from vgd_kernel.features.backup.model import BackupOrder
from vgd_kernel.features.backup.plans import backup_flow
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.rights import PERMISSIONS
from vgd_kernel.settings import Settings


async def test_a_flow_is_saved_listed_loaded_changed_and_deleted(call, echo, jp_root_dir):
    path = "plant/first.flow.json"
    (jp_root_dir / "plant").mkdir()
    made = await call("PUT", "/flows/{path}", path=path, body={"flow": echo}, expect=201)
    text = (jp_root_dir / path).read_text()
    assert text == FlowDocument(echo).to_json()
    assert made["revision"] == FlowDocument(echo).revision()
    assert [flow["path"] for flow in (await call("GET", "/flows"))["flows"]] == [path]

    loaded = await call("GET", "/flows/{path}", path=path)
    body = {"flow": loaded["flow"][:1], "revision": loaded["revision"]}
    changed = await call("PUT", "/flows/{path}", path=path, body=body)
    assert changed["revision"] != loaded["revision"]
    assert len(json.loads((jp_root_dir / path).read_text())) == 1

    await call("DELETE", "/flows/{path}", path=path, expect=204)
    await call("GET", "/flows/{path}", path=path, expect=404)


async def test_a_change_to_what_somebody_else_has_saved_is_refused(call, echo, jp_root_dir):
    path = "first.flow.json"
    old = await call("PUT", "/flows/{path}", path=path, body={"flow": echo}, expect=201)
    body = {"flow": echo[:2], "revision": old["revision"]}
    await call("PUT", "/flows/{path}", path=path, body=body)
    before = (jp_root_dir / path).read_text()

    for stale in ({"flow": [], "revision": old["revision"]}, {"flow": []}):
        error = await call("PUT", "/flows/{path}", path=path, body=stale, expect=409)
        assert error["reason"] == "RevisionConflictError"
    assert (jp_root_dir / path).read_text() == before


@pytest.mark.exhaustive
async def test_folders_that_a_listing_leaves_out_are_counted(call, jp_root_dir, monkeypatch):
    for name in ("a", "b", "c"):
        (jp_root_dir / name).mkdir()
        (jp_root_dir / name / "x.flow.json").write_text("[]")
    (jp_root_dir / "a" / "around").symlink_to(jp_root_dir)  # each folder is looked into once
    listed = await call("GET", "/flows")
    assert [flow["path"] for flow in listed["flows"]] == [f"{n}/x.flow.json" for n in "abc"]
    assert "left_out" not in listed
    monkeypatch.setattr(flow_files, "MAX_FOLDERS", 3)
    listed = await call("GET", "/flows")
    assert (len(listed["flows"]), listed["left_out"] > 0) == (2, True)


@pytest.mark.exhaustive
async def test_a_file_that_is_no_flow_is_named(call, jp_root_dir):
    (jp_root_dir / "broken.flow.json").write_text("[{")
    error = await call("GET", "/flows/{path}", path="broken.flow.json", expect=400)
    assert "line 1" in error["message"]
    error = await call("PUT", "/flows/{path}", path="a.txt", body={"flow": []}, expect=400)
    assert error["problems"][0]["field"] == "path"


async def test_no_path_leads_out_of_the_servers_folder(call, jp_root_dir):
    (jp_root_dir.parent / "outside.flow.json").write_text("[]")
    await call("GET", "/flows/{path}", path="..%2Foutside.flow.json", expect=404)


@pytest.mark.exhaustive
async def test_a_flow_is_checked_without_being_started(call, echo):
    echo[1]["wires"][0].append("nobody")
    found = await call("POST", "/flows/check", body={"flow": echo})
    assert [problem["node"] for problem in found["problems"]] == ["in"]
    await call("POST", "/flows/check", body={"flow": "x"}, expect=400)


@pytest.mark.exhaustive
async def test_a_backup_that_the_sandbox_would_refuse_is_told_beforehand(call, jp_serverapp):
    confining = Settings(sandbox={"confine": "jobs"})
    jp_serverapp.web_app.settings["vgd_settings"] = lambda: confining
    for to, as_job, refused in (("safe", True, ["backup"]), ("", True, []), ("safe", False, [])):
        body = {"flow": backup_flow(BackupOrder(to=to)), "as_job": as_job}
        answer = await call("POST", "/flows/check", body=body)
        assert [problem["node"] for problem in answer["problems"]] == refused


@pytest.mark.exhaustive
async def test_the_palette_has_the_node_types(call):
    types = {entry["type"] for entry in (await call("GET", "/palette"))["types"]}
    assert {"inject", "debug", "change"} <= types


async def test_one_is_told_who_one_is_and_what_one_may(call):
    me = await call("GET", "/me")
    assert (me["username"], me["name"]) == ("ada", "Ada")
    assert me["permissions"] == sorted(PERMISSIONS)


@pytest.mark.integration
async def test_a_flow_becomes_a_notebook(call):
    flow = [
        {"id": "a1", "type": "inject", "name": "start", "x": 40, "y": 300, "wires": [["b2"]]},
        {"id": "b2", "type": "debug", "name": "out", "x": 500, "y": 20, "wires": []},
    ]
    answer = await call("POST", "/flows/notebook", body={"flow": flow, "name": "café"})
    (cell,) = answer["notebook"]["cells"]
    assert 'flow = Flow("café")' in cell["source"]
    nodes = answer["notebook"]["metadata"]["vgd"]["layouts"]["café"]["nodes"]
    assert [(node["name"], node["x"]) for node in nodes] == [("start", 40), ("out", 500)]
    await call("POST", "/flows/notebook", body={"flow": [{"id": "a"}], "name": "x"}, expect=400)


async def test_a_viewer_s_masked_copy_does_not_replace_the_values(call):
    def flow(value):
        return [{"id": "get", "type": "http request", "url": f"http://plant/?sid={value}"}]

    put = partial(call, "PUT", "/flows/{path}", path="a.flow.json")
    revision = (await put(body={"flow": flow("north7")}, expect=201))["revision"]
    await put(body={"flow": flow("[secret]"), "revision": revision}, expect=400)
    assert (await call("GET", "/flows/{path}", path="a.flow.json"))["flow"] == flow("north7")
    deploy = partial(call, "PUT", "/deployments/{name}")
    await deploy(name="a", body={"flow": flow("north7")}, expect=201)
    await deploy(name="a", body={"flow": flow("[secret]")}, expect=400)
    await deploy(name="on-purpose", body={"flow": flow("[secret]")}, expect=201)
    for fields in ({"parameters": {"k": "[secret]"}}, {"notify": [{"to": "http://a/[secret]"}]}):
        answer = await call("POST", "/jobs", body={"target": "a.flow.json", **fields}, expect=400)
        assert "contains [secret]" in str(answer)


async def test_columns_are_checked_only_in_files_that_the_user_may_read(
    call, jp_root_dir, jp_serverapp, monkeypatch
):
    async def codes(path):
        flow = [
            {"id": "read", "type": "read table", "path": path, "wires": [["select"]]},
            {"id": "select", "type": "select columns", "columns": ["price"], "wires": [[]]},
        ]
        answer = await call("POST", "/flows/check", body={"flow": flow})
        return [problem["code"] for problem in answer["problems"]]

    for folder in (jp_root_dir, jp_root_dir.parent):
        (folder / "orders.csv").write_text("order,units\n1,3\n")
    assert await codes("orders.csv") == ["unknown-column"]
    assert await codes("../orders.csv") == []
    for refused in (("read", "contents"), ("write", "vgd")):

        def is_authorized(handler, user, action, resource, refused=refused):
            return (action, resource) != refused

        monkeypatch.setattr(jp_serverapp.authorizer, "is_authorized", is_authorized)
        assert await codes("orders.csv") == []
