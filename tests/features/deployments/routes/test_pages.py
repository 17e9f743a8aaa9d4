"""Pages of a deployment come through the server in a sandbox, to who has their ticket."""

import json

import pytest
from tornado.httpclient import HTTPClientError
from tornado.websocket import websocket_connect
from waiting import until_value

from vgd_kernel.features.deployments.routes import page_proxy
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.toolkit.net.http import HttpServer


def route(id, url, body, **response):
    return [
        {"id": id, "type": "http in", "url": url, "method": "get", "wires": [[f"{id}-text"]]},
        {"id": f"{id}-text", "type": "template", "template": body, "wires": [[f"{id}-out"]]},
        {"id": f"{id}-out", "type": "http response", **response},
    ]


FLOW = [
    *route("page", "/plant", "<html><head></head>cookie: {{req.headers.cookie}}</html>"),
    *route("old", "/plant/a/old", "moved", statusCode="301", headers={"location": "/plant/"}),
    *route("private", "/private", "private"),
    {"id": "socket", "type": "websocket-listener", "path": "/plant/socket"},
    {"id": "in", "type": "websocket in", "server": "socket", "wires": [["out"]]},
    {"id": "out", "type": "websocket out", "server": "socket"},
]


@pytest.fixture
def serving(keeper):
    keeper.services = {HttpServer: FlowHttpServer(NetworkSettings(http_port=0))}


async def test_a_ticket_opens_one_path_with_its_websockets_and_nothing_else(
    call, serving, http_server_client, jp_base_url, jp_http_port, monkeypatch
):
    async def fetch(path, **request):
        try:
            return await http_server_client.fetch(f"{jp_base_url}vgd/api/{path}", **request)
        except HTTPClientError as error:
            return error.response

    await call("PUT", "/deployments/{name}", name="plant", body={"flow": FLOW}, expect=201)
    await until_value(
        lambda: call("GET", "/deployments/{name}", name="plant"),
        lambda it: it["state"] == "running",
    )
    body = {"deployment": "plant", "path": "/plant"}
    address = (await call("POST", "/pages", body=body))["address"]

    page = await fetch(address, headers={"Cookie": "session=1"})
    assert page.body.startswith(b"<html><head><script>")
    assert page.body.endswith(b"cookie: </html>")
    assert page.headers["Content-Security-Policy"].startswith("sandbox allow-scripts")
    assert "allow-same-origin" not in page.headers["Content-Security-Policy"]
    moved = await fetch(f"{address}a/old", follow_redirects=False)
    assert moved.headers["Location"] == "./../../plant/"

    url = f"ws://127.0.0.1:{jp_http_port}{jp_base_url}vgd/api/{address}socket"
    socket = await websocket_connect(url)
    await socket.write_message("hello")
    assert await socket.read_message() == "hello"
    socket.close()

    beside = address.removesuffix("plant/")
    for path in (f"{beside}private", f"{address}%2e%2e/private", "pages/guessed/plant/"):
        assert (await fetch(path)).code == 404, path
    looker = {"X-VGD-Person": json.dumps({"permissions": ["flows:read"]})}
    assert (await fetch(address, headers=looker)).code == 404

    await call("POST", "/deployments/{name}/stop", name="plant")
    stopped = await fetch(address)
    assert (stopped.code, stopped.headers["Refresh"]) == (503, "3")
    monkeypatch.setattr(page_proxy, "TICKET_S", 0)
    tickets = page_proxy.Tickets()
    assert tickets.get(tickets.issue("key", "/plant", pytest.fail)) is None


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "body",
    [
        {"path": "/plant"},
        {"path": "/../x", "deployment": "plant"},
        {"path": "/plant", "kernel": {"machine": "m", "host": "127.0.0.1", "port": 0}},
    ],
)
async def test_a_page_is_of_one_run_and_has_a_plain_path(call, body):
    await call("POST", "/pages", body=body, expect=400)
