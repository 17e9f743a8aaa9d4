"""The editor's page, questions and live frames."""

import json
from contextlib import asynccontextmanager, suppress
from urllib.parse import urljoin

import aiohttp
import bcrypt
import pytest

from vgd_kernel.model.migrations import version_of
from vgd_kernel.services.inspection import read_only_questions

pytestmark = pytest.mark.asyncio

HASH = bcrypt.hashpw(b"open sesame", bcrypt.gensalt(4)).decode()
GUARDED = {"admin_users": [{"username": "eve", "password": HASH, "permissions": "read"}]}
REQUEST = {"id": "get", "type": "http request", "url": "", "authType": "basic", "wires": []}


async def ask(server, question, **args):
    status, answer = await server.ask("POST", f"/vgd-editor/ask/{question}", args)
    assert status == 200, answer
    return answer


async def deploy(server, flows, secrets=None, rev=None):
    args = {"flows": flows, "secrets": secrets or {}, "rev": rev or server.runtime.revision}
    return await server.ask("POST", "/vgd-editor/ask/flows.deploy", {**args, "kind": "nodes"})


def on_disk(server):
    return json.loads((server.folder / "flows.json").read_text("utf-8"))


def marked(entry, *names):
    return {**entry, "vgd": {"secrets": list(names)}}


@asynccontextmanager
async def frames(server, token="", **options):
    """Give what waits for a frame that fits; it returns None when the server disconnects."""
    url = f"{server.served.url}vgd-editor/live"
    async with aiohttp.ClientSession() as client, client.ws_connect(url, **options) as socket:
        await socket.send_str(token)

        async def until(fits=lambda frame: True):
            async for message in socket:
                if fits(frame := message.json()):
                    return frame
            return None

        yield until


async def test_a_browser_gets_the_editor_below_the_admin_root(serve):
    server = await serve(serve={"admin_root": "/my/red"})
    for path in ("/my/red", "/my/red/", "/my/red/vgd-editor", "/my/red/vgd-editor/"):
        _, page = await server.ask("GET", path, accept="text/html")
        assert (
            urljoin(path, page.split('from "')[1].split('"')[0]) == "/my/red/vgd-editor/widget.js"
        )
    assert "openEditor" in (await server.ask("GET", "/my/red/vgd-editor/widget.js"))[1]
    assert (await server.ask("GET", "/my/red/vgd-editor/loader.js"))[0] == 404
    assert "admin HTTP API" in (await server.ask("GET", "/my/red", accept="application/json"))[1]


@pytest.mark.integration
async def test_a_deploy_reports_the_unmodified_nodes_that_change_their_engine(serve):
    server = await serve()
    timer = {"id": "timer", "type": "function", "z": "t", "func": "return msg", "wires": [[]]}
    flows = [{"id": "t", "type": "tab"}, timer]
    assert "warning" not in (await deploy(server, flows))[1]
    _, answer = await deploy(server, [*flows, timer | {"id": "new", "func": "this"}])
    assert "change their engine and restart" in answer["warning"]


async def test_a_disabled_editor_leaves_the_api(serve):
    server = await serve(serve={"editor": False})
    assert "openEditor" not in (await server.ask("GET", "/", accept="text/html"))[1]
    assert (await server.ask("POST", "/vgd-editor/ask/flows.get", {}))[0] == 404
    assert (await server.ask("GET", "/flows"))[0] == 200


async def test_a_reader_changes_nothing_and_is_disconnected_by_logging_out(serve):
    server = await serve(serve=GUARDED)
    assert (await server.ask("POST", "/vgd-editor/ask/flows.get", {}))[0] == 401
    async with frames(server) as until:
        assert await until() is None
    login = {"client_id": "node-red-editor", "grant_type": "password", "username": "eve"}
    _, grant = await server.ask("POST", "/auth/token", {**login, "password": "open sesame"})
    token = grant["access_token"]
    server.client.headers["authorization"] = f"Bearer {token}"
    assert (await ask(server, "editor.session"))["mayEdit"] is False
    assert (await ask(server, "context.list"))["default"] == "memory"
    for question in (
        "flows.deploy", "node.send", "node.do", "context.set", "debug.pause", "packages.add",
        "files.list", "table.preview", "editor.choices", "live.end", "data.get", "value.get",
    ):  # fmt: skip
        assert (await server.ask("POST", f"/vgd-editor/ask/{question}", {}))[0] == 403, question
    async with frames(server, token) as until:
        assert (await until())["running"]
        await server.ask("POST", "/auth/revoke", {"token": token})
        assert await until(lambda frame: False) is None


@pytest.mark.parametrize("settings", [{}, {**GUARDED, "admin_default": "read"}])
async def test_pages_of_other_origins_get_nothing_without_a_login(serve, settings):
    server, origin = await serve(serve=settings), "http://other.example"
    with suppress(aiohttp.WSServerHandshakeError):  # a login would come after it
        async with frames(server, origin=origin) as until:
            assert await until() is None
    async with frames(server, origin=server.served.url.rstrip("/")) as until:
        assert (await until())["running"]
    assert (await server.ask("POST", "/vgd-editor/ask/node.send", {}, origin=origin))[0] == 403


@pytest.mark.integration
@pytest.mark.parametrize("processes", [1, 2])
async def test_counters_messages_and_data_come_from_the_process_of_the_node(serve, processes):
    flows = [
        entry
        for z in "ab"
        for entry in (
            {"id": z, "type": "tab"},
            {"id": f"in-{z}", "type": "inject", "z": z, "wires": [[f"out-{z}"]]},
            {"id": f"out-{z}", "type": "debug", "z": z, "wires": []},
        )
    ]
    server = await serve(flows, serve={"processes": processes})
    assert processes == 1 or server.runtime.pool.number_of("in-b")
    async with frames(server) as until:
        await until(lambda frame: "in-b" in frame.get("nodes", ()))
        await ask(server, "node.send", node="in-b", msg={"payload": "hello"})
        frame = await until(lambda frame: frame.get("events"))
        assert frame["nodes"]["out-b"]["received"] == 1
        ref = frame["events"][0]["ref"]
        assert "hello" in str(await ask(server, "value.get", ref=ref, path=["value"]))
        assert len((await ask(server, "data.node", node="out-b"))["inputs"][0]["messages"]) == 1


@pytest.mark.exhaustive
async def test_frames_follow_a_new_run_and_name_a_node_that_does_not_work(server):
    async with frames(server) as until:
        await server.runtime.set_state("stop")
        await until(lambda frame: frame.get("message") == "Stopped")
        await deploy(server, ["tab", "out", {"id": "x", "type": "absent", "z": "tab", "wires": []}])
        await server.runtime.set_state("start")
        state = await until(lambda frame: frame.get("running"))
        assert (state["degraded"], "absent" in state["message"]) == (True, True)
        assert await until(lambda frame: "out" in frame.get("nodes", ()))


async def test_credentials_are_set_copied_and_removed_in_the_format_of_node_red(serve):
    config = {"id": "g", "type": "global-config", "env": [{"name": "KEY", "type": "cred"}]}
    server = await serve([{**REQUEST, "credentials": {"user": "ada", "password": "first"}}, config])
    shown = marked(REQUEST, "password", "user")
    assert (await ask(server, "flows.get"))["flows"] == [shown, config]
    draft = [marked(REQUEST, "password"), {**shown, "id": "copy"}, marked(config, "KEY")]
    secrets = {
        "get": {"values": {"user": "", "password": "second"}},
        "copy": {"origin": "get", "values": {"user": ""}},  # its removal was undone
        "g": {"values": {"KEY": "third"}},
    }
    assert (await deploy(server, draft, secrets))[1]["flows"] == draft
    assert on_disk(server) == [REQUEST, {**REQUEST, "id": "copy"}, config]
    assert server.runtime.vault.load()[0] == {
        "get": {"password": "second"},
        "copy": {"user": "ada", "password": "first"},
        "g": {"map": {"KEY": "third", "has_KEY": True}},
    }
    assert "no longer has its credentials (user)" in (await deploy(server, [shown]))[1]["message"]


async def test_a_deployment_preserves_what_the_editor_does_not_know(serve):
    foreign = {"id": "x", "type": "absent", "big": 2**62 + 1, "deep": {"a": [None]}}
    request = {**REQUEST, "url": "http://ada:hunter2secret@127.0.0.1/", "future": [1]}
    server = await serve([{**foreign, "credentials": {"token": {"a": 1}}}, request])
    for name in ("first", "second"):
        shown = (await ask(server, "flows.get"))["flows"][1]
        assert "hunter2" not in shown["url"]
        assert (await deploy(server, ["x", {**shown, "name": name}]))[0] == 200
        assert on_disk(server) == [foreign, {**request, "name": name}]
    assert server.runtime.vault.load()[0]["x"] == {"token": {"a": 1}}


async def test_an_older_node_is_shown_migrated_and_changes_on_disk_when_deployed(serve):
    old = {"id": "model", "type": "chat model", "d": True}
    server = await serve([old])
    (shown,) = (await ask(server, "flows.get"))["flows"]
    assert shown.items() >= {"api": "", "vgdVersion": version_of("chat model")}.items()
    assert on_disk(server) == [old]
    assert (await deploy(server, ["model"]))[0] == 200
    assert on_disk(server) == [shown]


async def test_changes_by_others_are_never_overwritten(server):
    rev, theirs = server.runtime.revision, [{"id": "pulled", "type": "tab"}]
    assert (await deploy(server, ["tab"]))[0] == 200
    assert (await deploy(server, ["tab", "out"], rev=rev))[1]["code"] == "version_mismatch"
    (server.folder / "flows.json").write_text(json.dumps(theirs), "utf-8")
    assert (await deploy(server, ["tab"]))[1]["code"] == "file_changed"
    assert on_disk(server) == theirs
    await server.runtime.reload()
    assert (await deploy(server, ["pulled"]))[0] == 200


async def test_a_reader_does_not_get_the_key_of_a_page(serve):
    server = await serve(serve={**GUARDED, "admin_default": "read"})
    page = {"id": "page", "type": "report", "z": "t", "url": "/page", "wires": []}
    await server.runtime.deploy([{"id": "t", "type": "tab"}, page])
    assert server.runtime.run.shared_state.offers["page"]
    assert set(await ask(server, "run.http", node="page")) == {"machine", "host", "port", "root"}
    assert "run.http" not in read_only_questions()  # all that a deployment's viewers may ask
