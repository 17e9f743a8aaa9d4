"""Revisions of flow files over REST."""

import pytest

PATH = "plant/first.flow.json"


async def test_a_revision_is_kept_listed_and_loaded(call, echo):
    body = {"path": PATH, "message": "begin", "flow": echo}
    first = await call("POST", "/flow-revisions", body=body, expect=201)
    assert (first["number"], first["author"], first["message"]) == (1, "Ada", "begin")
    second = await call("POST", "/flow-revisions", body={**body, "flow": echo[:1]}, expect=201)
    assert second["digest"] != first["digest"]

    listed = await call("GET", "/flow-revisions", query={"path": PATH})
    assert [revision["number"] for revision in listed["revisions"]] == [2, 1]
    loaded = await call("GET", "/flow-revisions/{number}", number=1, query={"path": PATH})
    assert {entry["id"] for entry in loaded["flow"]} == {entry["id"] for entry in echo}


@pytest.mark.exhaustive
async def test_the_drive_of_live_co_editing_does_not_count(call, echo):
    body = {"path": f"RTC:{PATH}", "flow": echo}
    await call("POST", "/flow-revisions", body=body, expect=201)
    listed = await call("GET", "/flow-revisions", query={"path": PATH})
    assert len(listed["revisions"]) == 1


async def test_revisions_follow_a_file_that_is_renamed(call, echo):
    await call("POST", "/flow-revisions", body={"path": PATH, "flow": echo}, expect=201)
    moved = {"path": PATH, "to": "second.flow.json"}
    await call("POST", "/flow-revisions/move", body=moved, expect=204)
    old = await call("GET", "/flow-revisions", query={"path": PATH})
    new = await call("GET", "/flow-revisions", query={"path": "second.flow.json"})
    assert (len(old["revisions"]), len(new["revisions"])) == (0, 1)


@pytest.mark.exhaustive
async def test_what_is_not_there_or_not_named_is_said(call, echo):
    query = {"path": PATH}
    error = await call("GET", "/flow-revisions/{number}", number=7, query=query, expect=404)
    assert error["reason"] == "UnknownRevisionError"
    assert (await call("GET", "/flow-revisions", expect=400))["problems"][0]["field"] == "path"
    broken = {"path": PATH, "flow": [{"id": "a"}]}
    assert "type" in (await call("POST", "/flow-revisions", body=broken, expect=400))["message"]


@pytest.mark.exhaustive
async def test_a_notebook_sees_the_revisions_of_the_editor(
    call, echo, jp_root_dir, tmp_path, monkeypatch
):
    from vgd_kernel import Flow

    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))  # that of the server
    (jp_root_dir / "plant").mkdir()
    await call("POST", "/flow-revisions", body={"path": PATH, "flow": echo}, expect=201)
    flow = Flow("first", echo)
    flow.save(jp_root_dir / PATH)
    flow.commit("from a notebook")
    listed = await call("GET", "/flow-revisions", query={"path": PATH})
    assert [each["message"] for each in listed["revisions"]] == ["from a notebook", ""]
    assert len(flow.revisions()) == 2
