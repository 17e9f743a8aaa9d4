"""A user's JupyterLab and their space have different secret stores; a flow file works in both."""

import asyncio
import json

import pytest
from tornado.httpclient import HTTPClientError
from tornado.httpserver import HTTPServer
from tornado.testing import bind_unused_port
from tornado.web import Application, RequestHandler
from vgd_server.forwarding import ElsewhereError

import vgd_kernel as vgd
from vgd_kernel.app import secret_store
from vgd_kernel.features.deployments.notebook import flow_methods
from vgd_kernel.features.deployments.own_secrets import with_own_secrets
from vgd_kernel.model import installed
from vgd_kernel.services.client import Client
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.server_discovery import ServerPlace

pytestmark = pytest.mark.exhaustive

HEADERS = {"X-Api-Key": "wk7Hq2Lm9Xv4Tz81", "X-Tenant": "tenantPl41nZz77q"}


class Space(RequestHandler):
    """Stores secrets, and accepts any other request."""

    def get(self, path):
        self.finish({"secrets": [{"node": node} for node in self.settings["store"].names()]})

    def post(self, path):
        if path == "editor/secrets.set" or path.startswith("secrets/"):
            if self.settings["store"].folder.with_name("refuses").exists():
                return self.send_error(403)
            body = json.loads(self.request.body)
            self.settings["store"].set(body.get("node", path[8:]), body["values"])
        return self.finish({})

    put = post


@pytest.fixture
def space(jp_asyncio_loop, keeper, tmp_path):
    store = SecretStore(tmp_path / "space", installed())
    socket, port = bind_unused_port()
    server = HTTPServer(Application([("/vgd/api/(.*)", Space)], store=store))
    jp_asyncio_loop.call_soon(server.add_socket, socket)
    store.url = f"http://127.0.0.1:{port}/"

    async def elsewhere(*_):
        raise ElsewhereError(ServerPlace(store.url, "token"))

    keeper.get = keeper.await_leader = elsewhere
    yield store
    server.stop()
    jp_asyncio_loop.run_until_complete(server.close_all_connections())


def save(folder):
    flow = vgd.Flow("a")
    flow.inject("x").http_request("http://127.0.0.1:1/a", headers=HEADERS)
    return flow.save(folder / "a.flow.json")


def resolves(store, file):
    text = str(store.inject(json.loads(file.read_text())))
    return all(value in text for value in HEADERS.values())


async def test_moved_secrets_reach_both_stores_or_stay_in_the_file(
    space, jp_fetch, jp_root_dir, tmp_path
):
    file = save(jp_root_dir)
    before, item = file.read_text(), {"kind": "flow", "name": file.name}
    (tmp_path / "refuses").touch()
    with pytest.raises(HTTPClientError):
        await jp_fetch("vgd/api/plain-secrets", method="POST", body="", params=item)
    assert file.read_text() == before
    (tmp_path / "refuses").unlink()
    await jp_fetch("vgd/api/plain-secrets", method="POST", body="", params=item)
    assert HEADERS["X-Tenant"] not in file.read_text()
    assert resolves(space, file)
    assert resolves(secret_store(installed()), file)


@pytest.mark.parametrize("route", ["deployments/a", "jobs", "shares"])
async def test_the_space_gets_the_secrets_of_a_saved_flow(space, jp_fetch, jp_root_dir, route):
    file = save(jp_root_dir)
    method, body = {
        "deployments/a": ("PUT", {"flow": json.loads(file.read_text())}),
        "jobs": ("POST", {"target": file.name}),
        "shares": ("POST", {"kind": "flow", "name": file.name, "to": "eve"}),
    }[route]
    secret_store(installed()).set("unrelated", {"value": "stays here"})
    await jp_fetch("vgd/api", route, method=method, body=json.dumps(body))
    assert resolves(space, file)
    assert "unrelated" not in space.names()


async def test_saving_on_a_hub_sends_secrets_for_the_jobs_of_the_file(
    space, jp_root_dir, monkeypatch
):
    monkeypatch.setenv("VGD_HUB_SERVICE", space.url)
    with Client(space.url, "token") as client:
        monkeypatch.setattr(flow_methods, "known_server", lambda: client)
        assert resolves(space, await asyncio.to_thread(save, jp_root_dir))


async def test_a_node_with_secrets_from_both_stores_is_deployed(space):
    space.set("there", {"value": "north"})
    secret_store(installed()).set("here", {"value": "south"})
    node = {"id": "n", "type": "http request", "url": "${secret:there}/${secret:here}"}
    with Client(space.url, "token") as client:
        (sent,) = await asyncio.to_thread(with_own_secrets, client, [node])
    assert sent == node
    assert space.inject([sent])[0]["url"] == "north/south"


@pytest.mark.parametrize("may_store", [True, False])
async def test_a_secret_in_code_stays_a_reference(space, tmp_path, may_store):
    if not may_store:
        (tmp_path / "refuses").touch()
    secret_store(installed()).set("word", {"value": "it's south"})
    node = {"id": "n", "type": "python", "code": "return {'payload': '${secret:word}'}"}
    with Client(space.url, "token") as client:
        assert await asyncio.to_thread(with_own_secrets, client, [node]) == [node]
    assert space.get("word") == ("it's south" if may_store else None)
    assert bool(space.missing([node])) is not may_store


async def test_a_changed_password_arrives_with_the_next_deployment(space):
    node = {"id": "n", "type": "http request", "url": "http://ada:${secret:word}@plant"}
    for password in ("north", "south"):
        secret_store(installed()).set("word", {"value": password})
        with Client(space.url, "token") as client:
            sent = await asyncio.to_thread(with_own_secrets, client, [node])
        revision = space.extract(sent, "pump")
        assert password not in str(revision)
        assert space.inject(revision)[0]["url"] == f"http://ada:{password}@plant"
