"""The palette manager of a server: a permission, the list, and entries in the audit log."""

import pytest
from npm_registry import NpmRegistry, pretended_runtime

ROUTE = "/packages/{question}"


@pytest.fixture
def registry(tmp_path, monkeypatch):
    registry = NpmRegistry()
    registry.publish("node-red-shout", node="shout")
    variables = {**registry.variables(tmp_path / "npm"), "VGD_PALETTE_ALLOW": "node-red-*"}
    variables["VGD_NODE_RED_DIR"] = str(pretended_runtime(tmp_path))
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    yield registry
    registry.close()


@pytest.fixture
def editors_only(monkeypatch):
    monkeypatch.setenv("VGD_DEFAULT_ROLES", "editor")


@pytest.mark.integration
async def test_the_audit_log_names_what_was_asked_for_and_what_was_installed(
    registry, call, jp_serverapp
):
    await call("POST", ROUTE, question="add", body={"packages": ["other"]}, expect=400)
    status = await call("POST", ROUTE, question="add", body={"packages": ["node-red-shout"]})
    while status["state"] == "running":
        status = await call("GET", ROUTE, question="progress")
    assert (status["state"], status["errors"]) == ("done", [])
    listed = await call("GET", ROUTE, question="list")
    assert [package["name"] for package in listed["packages"]] == ["node-red-shout"]
    await call("POST", ROUTE, question="remove", body={"name": "node-red-shout"})
    entries = await jp_serverapp.web_app.settings["vgd_audit"]().entries()
    assert [(e["who"], e["what"], e["result"]) for e in entries if "palette" in e["what"]] == [
        ("ada", "palette add other", 400),
        ("ada", "palette add node-red-shout", 200),
        ("ada", "palette installed node-red-shout@1.0.0", 200),
        ("ada", "palette remove node-red-shout", 200),
    ]


async def test_an_editor_may_look_but_not_install(editors_only, call):
    assert (await call("GET", ROUTE, question="list"))["packages"] == []
    await call("GET", ROUTE, question="add", query={"packages": "a"}, expect=400)
    refusal = await call("POST", ROUTE, question="add", body={"packages": ["a"]}, expect=403)
    assert "palette:change" in refusal["message"]
