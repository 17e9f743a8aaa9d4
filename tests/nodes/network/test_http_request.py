"""The http request, http proxy and websocket nodes on real sockets."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import pytest
import websockets
from nodered_cases.fixtures import make_certificate
from ports import closed_port, free_port

from vgd_kernel.model import FlowDocument
from vgd_kernel.toolkit.net.proxies import is_direct

OpenFlow = Callable[..., AbstractAsyncContextManager[Any]]


def served(code: str) -> list[dict[str, Any]]:
    return [
        {"id": "in", "type": "http in", "method": "get", "url": "/*", "wires": [["f"]]},
        {"id": "post", "type": "http in", "method": "post", "url": "/*", "wires": [["f"]]},
        {"id": "f", "type": "function", "func": code, "outputs": 1, "wires": [["back"]]},
        {"id": "back", "type": "http response", "wires": []},
    ]


def ask(url: str, **given: Any) -> dict[str, Any]:
    return {"id": "ask", "type": "http request", "url": url, "wires": [["out"]], **given}


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("msg", "line"),
    [
        ({"headers": {"Cookie": "token123"}}, "token123"),
        ({"headers": {"Cookie": "sid=new; sid=old"}}, "sid=new; sid=old"),
        ({"headers": {"cookie": "sid=new; sid=old"}}, "sid=new"),
        ({"headers": {"Cookie": ["sid=a; Path=/", "u[id]=1"]}}, "sid=a; Path=/; u[id]=1"),
        ({"cookies": {"version": "2", "domain": "a b"}}, "version=2; domain=a%20b"),
        ({"headers": {"Cookie": "b=1; a=1"}, "cookies": {"a": "2"}}, "b=1; a=2"),
    ],
)
async def test_cookies_are_sent_as_written(open_flow, msg, line):
    at = free_port()
    entries = [
        *served("msg.payload = msg.req.headers.cookie; return msg"),
        ask(f"127.0.0.1:{at}/a"),
    ]
    async with open_flow(*entries, http_port=at) as flow:
        flow.run.send("ask", msg)
        assert (await flow.received())[0]["payload"] == line


@pytest.mark.asyncio
@pytest.mark.parametrize(
    "msg", [{"headers": {"Cookie": "a=1; b=1"}}, {"cookies": {"a": 1, "b": 1}}]
)
@pytest.mark.parametrize(("host", "line"), [("127.0.0.1", "a=1; b=2"), ("localhost", "none")])
async def test_cookies_follow_a_redirect_only_on_their_host(open_flow, msg, host, line):
    at = free_port()
    code = (
        'if (msg.req.path === "/a") { msg.statusCode = 302; msg.cookies = {b: "2"};'
        f'msg.headers = {{location: "http://{host}:{at}/b"}} }}'
        'msg.payload = msg.req.headers.cookie || "none"; return msg'
    )
    async with open_flow(*served(code), ask(f"127.0.0.1:{at}/a"), http_port=at) as flow:
        flow.run.send("ask", dict(msg))
        assert (await flow.received())[0]["payload"] == line


@pytest.mark.asyncio
async def test_redirects_are_followed_with_their_cookies(open_flow: OpenFlow) -> None:
    at = free_port()
    code = (
        'if (msg.req.path === "/a") { msg.statusCode = 302; msg.headers = {location: "/b"};'
        'msg.cookies = {c: "1"}; msg.payload = ""; } else { msg.payload = msg.req.cookies; }'
        "return msg;"
    )
    entries = [*served(code), ask(f"127.0.0.1:{at}/a", ret="obj")]
    async with open_flow(*entries, http_port=at) as flow:
        flow.run.send("ask", {})
        msg = (await flow.received())[0]
        flow.run.send("ask", {"followRedirects": False})
        stayed = (await flow.received(2))[1]
    assert msg["payload"] == {"c": "1"}
    assert msg["redirectList"] == [
        {"location": "/b", "cookies": {"c": {"Path": "/", "value": "1"}}}
    ]
    assert msg["responseUrl"].endswith("/b")
    assert stayed["statusCode"] == 302


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("kind", "payload", "body"),
    [
        ("", {"a": [1]}, {"a": [1]}),
        (
            "application/x-www-form-urlencoded",
            {"a": "x y", "b": [1, 2]},
            {"a": "x y", "b": ["1", "2"]},
        ),
        ("text/plain", 4.5, "4.5"),
        ("application/octet-stream", b"\x00\xff", {"type": "Buffer", "data": [0, 255]}),
    ],
)
async def test_a_payload_is_sent_as_its_content_type_says(
    open_flow: OpenFlow, kind: str, payload: Any, body: Any
) -> None:
    at = free_port()
    entries = [*served("msg.payload = [msg.payload]; return msg;"),
               ask(f"http://127.0.0.1:{at}/", method="POST", ret="obj")]  # fmt: skip
    async with open_flow(*entries, http_port=at) as flow:
        flow.run.send("ask", {"payload": payload, "headers": {"content-type": kind}})
        assert (await flow.received())[0]["payload"] == [body]


@pytest.mark.asyncio
async def test_an_invalid_header_is_sent_with_one_warning(open_flow: OpenFlow) -> None:
    at = free_port()
    code = "const {url, headers: h} = msg.req; msg.payload = [url, h.a, h.b]; return msg;"
    entries = [
        *served(code),
        ask(f"http://127.0.0.1:{at}/{{{{topic}}}}?q={{{{topic}}}}", ret="obj"),
    ]
    async with open_flow(*entries, http_port=at) as flow:
        for _ in range(2):
            headers = {"a": "5 € left", "b": "\ud83d", "c": "é"}
            flow.run.send("ask", {"topic": "\ud83d", "headers": headers})
        url, *values = (await flow.received(2))[0]["payload"]
    assert url == "/%EF%BF%BD?q=%EF%BF%BD"
    assert [value.encode("latin-1").decode() for value in values] == ["5 € left", "\ufffd"]
    assert re.findall(r'The header "(\w+)"', "".join(flow.logs("warn"))) == ["a", "b"]


@pytest.mark.asyncio
async def test_files_are_uploaded_as_parts(open_flow: OpenFlow) -> None:
    at = free_port()
    entries = served("msg.payload = [msg.payload, msg.req.files[0].size]; return msg;")
    entries[1]["upload"] = True
    async with open_flow(
        *entries, ask(f"http://127.0.0.1:{at}/", method="POST", ret="obj"), http_port=at
    ) as flow:
        payload = {"a": "1", "f": {"value": b"\x00\xff", "options": {"filename": "x.bin"}}}
        headers = {"content-type": "multipart/form-data"}
        flow.run.send("ask", {"payload": payload, "headers": headers})
        assert (await flow.received())[0]["payload"] == [{"a": "1"}, 2]


@pytest.mark.asyncio
@pytest.mark.parametrize("url", ["http://127.0.0.1:99999/", "http://", "http://a b/", "http://[x/"])
async def test_what_is_no_url_is_caught_and_sends_nothing(open_flow: OpenFlow, url: str) -> None:
    async with open_flow(ask(url)) as flow:
        flow.run.send("ask", {"payload": 1})
        (caught,) = await flow.received()
    assert caught["error"]["message"] == "TypeError: Invalid URL"
    assert caught["error"]["code"] == "ERR_INVALID_URL"


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("host", "code"), [("127.0.0.1", "ECONNREFUSED"), ("unknown-to-the-stub-resolver", "ENOTFOUND")]
)
async def test_a_failure_is_caught_and_goes_on_with_its_code(
    open_flow: OpenFlow, host: str, code: str
) -> None:
    async with open_flow(ask(f"http://{host}:{closed_port()}/")) as flow:
        flow.run.send("ask", {"payload": 1})
        messages = await flow.received(2)
    caught = next(msg for msg in messages if "error" in msg)
    passed = next(msg for msg in messages if "error" not in msg)
    assert caught["error"]["source"]["id"] == "ask"
    assert passed["statusCode"] == code


@pytest.mark.asyncio
async def test_a_server_that_says_nothing_is_a_timeout(open_flow: OpenFlow) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read()
        writer.close()

    listening = await asyncio.start_server(serve, "127.0.0.1", 0)
    at = listening.sockets[0].getsockname()[1]
    async with open_flow(ask(f"http://127.0.0.1:{at}/", senderr=True)) as flow:
        flow.run.send("ask", {"requestTimeout": 50})
        caught = (await flow.received())[0]
        assert flow.statuses("ask")[-1] == "common.notification.errors.no-response"
    listening.close()
    await listening.wait_closed()
    assert caught["error"]["message"] == "no response from server"


@pytest.mark.asyncio
async def test_credentials_are_sent_and_never_shown(open_flow: OpenFlow) -> None:
    at = free_port()
    entries = [*served("msg.payload = msg.req.headers.authorization; return msg;"),
               ask(f"http://127.0.0.1:{at}/", authType="basic",
                   credentials={"user": "u", "password": "s3cret"})]  # fmt: skip
    async with open_flow(*entries, http_port=at) as flow:
        flow.run.send("ask", {})
        assert (await flow.received())[0]["payload"] == "Basic dTpzM2NyZXQ="
        assert "s3cret" not in repr(flow.events)


@pytest.mark.asyncio
async def test_a_certificate_that_nobody_vouches_for_is_refused(
    open_flow: OpenFlow, tmp_path: Path
) -> None:
    import ssl

    await make_certificate(tmp_path)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(tmp_path / "cert.pem", tmp_path / "key.pem")

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok")
        writer.close()

    listening = await asyncio.start_server(serve, "127.0.0.1", 0, ssl=context)
    at = listening.sockets[0].getsockname()[1]
    async with open_flow(ask(f"https://127.0.0.1:{at}/", senderr=True)) as flow:
        flow.run.send("ask", {})
        caught = (await flow.received())[0]
        assert flow.statuses("ask")[-1] == "DEPTH_ZERO_SELF_SIGNED_CERT"
        flow.run.send("ask", {"rejectUnauthorized": False})
        assert (await flow.received(2))[1]["payload"] == "ok"
    listening.close()
    await listening.wait_closed()
    assert "error" in caught


@pytest.mark.parametrize(
    ("url", "hosts", "direct"),
    [
        ("http://a.b/", ["a.b"], True),
        ("http://x.a.b/", ["a.b"], False),
        ("http://x.a.b/", [".a.b"], True),
        ("http://x.a.b/", ["*.a.b"], True),
        ("http://a.b:81/", ["a.b:80"], False),
        ("http://a.b/", [""], False),
        ("http://a.b:81/", ["a.b:0"], True),
        ("http://[::1]:81/", ["[::1]"], True),
    ],
)
def test_hosts_without_a_proxy_are_asked_directly(url: str, hosts: list[str], direct: bool) -> None:
    assert is_direct(url, hosts) is direct


@pytest.mark.asyncio
async def test_a_websocket_client_returns_and_shows_its_state(open_flow: OpenFlow) -> None:
    at = free_port()
    client = [
        {"id": "wc", "type": "websocket-client", "path": f"ws://127.0.0.1:{at}/ws"},
        {"id": "in", "type": "websocket in", "client": "wc", "wires": [["out"]]},
        {"id": "send", "type": "websocket out", "client": "wc", "wires": []},
    ]
    listener = [
        {"id": "wl", "type": "websocket-listener", "path": "ws"},
        {"id": "back", "type": "websocket in", "server": "wl", "wires": [["echo"]]},
        {"id": "echo", "type": "websocket out", "server": "wl", "wires": []},
    ]
    async with open_flow(*listener, http_port=at) as server, open_flow(*client) as flow:
        await flow.shows("send", "connected ")
        flow.run.send("send", {"payload": {"a": 1}})
        flow.run.send("send", {"payload": b"\x00"})
        first, second = await flow.received(2)
        await server.shows("back", "connected 1")
        await server.run.stop()
        await flow.until(lambda: flow.statuses("in")[-1] == "common.status.disconnected")
        flow.run.send("send", {"payload": "nobody"})
        await flow.run.idle(0.1)
        assert flow.logs("warn") == []
    assert (first["payload"], second["payload"]) == ('{"a":1}', b"\x00")


@pytest.mark.asyncio
async def test_two_listeners_on_one_path_are_an_error(open_flow: OpenFlow) -> None:
    async with open_flow(
        {"id": "a", "type": "websocket-listener", "path": "/same"},
        {"id": "b", "type": "websocket-listener", "path": "same"},
    ) as flow:
        assert "already uses /same" in flow.logs("error")[0]


LISTENER = {"id": "wl", "type": "websocket-listener", "path": "/later"}
KEEPS_THE_PORT = {"id": "in", "type": "http in", "method": "get", "url": "/", "wires": [[]]}


@pytest.mark.asyncio
async def test_a_websocket_that_is_early_waits_for_its_path(open_flow: OpenFlow) -> None:
    async with (
        open_flow(KEEPS_THE_PORT, inbound_websocket_timeout_s=60) as flow,
        asyncio.timeout(60),
    ):
        url = f"ws://127.0.0.1:{flow.http_port}/later"
        connecting = asyncio.ensure_future(websockets.connect(url, open_timeout=60))
        await asyncio.wait((connecting,), timeout=0.1)
        assert not connecting.done()
        entries: list[dict[str, Any]] = [
            {"id": "tab", "type": "tab"},
            {**KEEPS_THE_PORT, "z": "tab"},
            LISTENER,
            {"id": "ws", "type": "websocket in", "z": "tab", "server": "wl", "wires": [[]]},
        ]
        await flow.run.deploy(FlowDocument(entries), "nodes")
        opened = await connecting
        await opened.send("hello")
        await flow.shows("ws", "connected 1")
        await opened.close()


@pytest.mark.asyncio
async def test_a_websocket_whose_path_does_not_come_is_closed(open_flow: OpenFlow) -> None:
    async with (
        open_flow(KEEPS_THE_PORT, inbound_websocket_timeout_s=0.05) as flow,
        asyncio.timeout(60),
    ):
        with pytest.raises(websockets.InvalidStatus):
            await websockets.connect(f"ws://127.0.0.1:{flow.http_port}/never")


@pytest.mark.asyncio
async def test_a_closed_connection_has_the_text_of_nodejs(open_flow: OpenFlow) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as listening:
        at = listening.sockets[0].getsockname()[1]
        async with open_flow(ask(f"http://127.0.0.1:{at}/", senderr=True)) as flow:
            flow.run.send("ask", {"payload": 1})
            (caught,) = await flow.received()
    assert caught["error"]["message"] == "RequestError: socket hang up"


@pytest.mark.asyncio
async def test_an_empty_list_is_no_header_and_a_longer_one_is_logged(open_flow):
    at = free_port()
    code = "const h = msg.req.headers; msg.payload = ['a' in h, h.b]; return msg;"
    entries = [*served(code), ask(f"http://127.0.0.1:{at}/x", ret="obj")]
    async with open_flow(*entries, http_port=at) as flow:
        flow.run.send("ask", {"headers": {"a": [], "b": [1, 2]}})
        assert (await flow.received(1))[0]["payload"] == [False, "1,2"]
    assert 'header "b" are sent in one line' in "".join(flow.logs("info"))
