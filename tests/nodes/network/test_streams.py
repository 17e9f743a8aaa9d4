"""Answers in pieces over HTTP and WebSockets, and whole applications on the flows' port."""

import asyncio
import json

import aiohttp
import pytest

from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.http import HttpServer

pytestmark = pytest.mark.asyncio


def endpoint(method):
    return (
        {"id": "in", "type": "http in", "url": "/ask", "method": method, "wires": [["out"]]},
        {"id": "relay", "type": "junction", "wires": [["answer"]]},
        {"id": "answer", "type": "http response", "headers": {"X-Own": "yes"}, "wires": []},
    )


def context_of(flow, node):
    components = flow.run._components
    return NodeContext(components, components.nodes[node])


async def event_of(response):
    return (await response.content.readuntil(b"\n\n")).decode()


@pytest.mark.parametrize("method", ["get", "post"])
async def test_pieces_reach_the_client_one_by_one_as_events(open_flow, method):
    async with open_flow(*endpoint(method)) as flow, aiohttp.ClientSession() as client:
        url = f"http://127.0.0.1:{flow.http_port}/ask"
        asking = asyncio.ensure_future(client.request(method, url))
        (msg,) = await flow.received()
        ctx = context_of(flow, "relay")
        pieces = ctx.pieces(msg)
        pieces.add("one\n\nevent: forged")
        async with await asking as response:
            assert response.content_type == "text/event-stream"
            assert response.headers["X-Own"] == "yes"
            assert await event_of(response) == 'data: "one\\n\\nevent: forged"\n\n'
            pieces.add({"name": "clock"}, "tool")
            assert await event_of(response) == 'event: tool\ndata: {"name":"clock"}\n\n'
            ctx.send(pieces.end({**msg, "payload": "all"}))
            assert await response.text() == 'event: end\ndata: "all"\n\n'


@pytest.mark.parametrize("method", ["get", "post"])
async def test_the_work_for_a_client_that_leaves_is_given_up(open_flow, method):
    async with open_flow(*endpoint(method)) as flow, aiohttp.ClientSession() as client:
        url = f"http://127.0.0.1:{flow.http_port}/ask"
        asking = asyncio.ensure_future(client.request(method, url))
        (msg,) = await flow.received()
        ctx = context_of(flow, "relay")

        async def work(msg):
            with ctx.pieces(msg) as pieces:
                pieces.add("one")
                await asyncio.Event().wait()

        working = asyncio.ensure_future(ctx.parallel(work, at_once=1)(msg))
        (await asking).close()
        await asyncio.wait_for(working, 60)
        assert flow.logs("error") == []


async def test_a_stream_ends_with_an_error_when_its_flow_stops(open_flow):
    async with open_flow(*endpoint("get")) as flow, aiohttp.ClientSession() as client:
        asking = asyncio.ensure_future(client.get(f"http://127.0.0.1:{flow.http_port}/ask"))
        (msg,) = await flow.received()
        context_of(flow, "relay").pieces(msg).add("one")
        async with await asking as response:
            await event_of(response)
            await flow.run.stop()
            assert await response.text() == 'event: error\ndata: "the flow was stopped"\n\n'


async def test_pieces_go_over_a_websocket_with_their_place_in_the_stream(open_flow):
    entries = (
        {"id": "ws", "type": "websocket-listener", "path": "/ws"},
        {"id": "in", "type": "websocket in", "server": "ws", "wires": [["out"]]},
        {"id": "relay", "type": "junction", "wires": [["answer"]]},
        {"id": "answer", "type": "websocket out", "server": "ws", "wires": []},
    )
    async with (
        open_flow(*entries) as flow,
        aiohttp.ClientSession() as client,
        client.ws_connect(f"ws://127.0.0.1:{flow.http_port}/ws") as socket,
    ):
        await socket.send_str("question")
        (msg,) = await flow.received()
        with pytest.raises(ValueError, match="cut"), context_of(flow, "relay").pieces(msg) as text:  # noqa: PT012
            text.add("one")
            raise ValueError("cut")
        first, last = [json.loads(await socket.receive_str()) for _ in range(2)]
    assert first == {"id": last["id"], "index": 0, "kind": "text", "payload": "one"}
    assert last == {"id": first["id"], "index": 1, "kind": "error", "payload": "cut"}


async def test_an_application_gets_what_no_route_takes_below_its_prefix(open_flow):
    async def app(scope, receive, send):
        said = f"{scope['root_path']} {scope['path']}"
        if scope["type"] == "websocket":
            await receive()
            await send({"type": "websocket.accept"})
            await send({"type": "websocket.send", "text": said})
            await receive()
        else:
            await send({"type": "http.response.start", "status": 200, "headers": []})
            await send({"type": "http.response.body", "body": said.encode()})

    entries = (
        {"id": "in", "type": "http in", "url": "/ui/own", "method": "get", "wires": [["answer"]]},
        {"id": "answer", "type": "http response", "statusCode": "202", "wires": []},
    )
    async with open_flow(*entries) as flow:
        server = context_of(flow, "in").service(HttpServer)
        removers = [server.add_app(prefix, app) for prefix in ("/ui", "ui/deep/")]
        with pytest.raises(FlowError, match="Another node already serves /ui"):
            server.add_app("/ui/", app)
        async with aiohttp.ClientSession(f"http://127.0.0.1:{flow.http_port}") as client:
            assert await (await client.get("/ui")).text() == "/ui /ui"
            assert await (await client.post("/ui/deep/a")).text() == "/ui/deep /ui/deep/a"
            assert [(await client.get(path)).status for path in ("/ui/own", "/uix")] == [202, 404]
            async with client.ws_connect("/ui/socket") as socket:
                assert await socket.receive_str() == "/ui /ui/socket"
            for remove in removers:
                remove()
            assert (await client.get("/ui")).status == 404
