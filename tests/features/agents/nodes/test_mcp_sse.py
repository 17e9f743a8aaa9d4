"""The MCP SDK's own server on the older SSE transport, for a node and for an agent."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import json

import pytest
from counterparts import calling, error_of, result_of, serving
from mcp import types
from mcp.server import MCPServer
from model_flows import ModelFlow
from model_server import Call, ModelServer
from ports import free_port
from starlette.responses import Response
from waiting import wait_until

pytestmark = pytest.mark.exhaustive

PNG = base64.b64encode(b"\x89PNG....").decode()


def shop():
    server = MCPServer("shop")

    @server.tool(annotations=types.ToolAnnotations(read_only_hint=True), structured_output=False)
    def orders(owner: str, tenant: str = "", times: int = 1):
        return f"{owner}@{tenant}" * times

    @server.tool()
    def chart() -> types.CallToolResult:
        image = types.ImageContent(data=PNG, mime_type="image/png")
        return types.CallToolResult(content=[image], structured_content={"bars": 2})

    return server.sse_app()


@contextlib.contextmanager
def serving_sse(app, port=0):
    """Serve, and end the open streams first: the SDK's server leaks those that are cancelled."""
    streams = {}

    async def tracking(scope, receive, send):
        if scope.get("method") != "GET":
            return await app(scope, receive, send)
        events = asyncio.Queue()
        streams[events] = asyncio.get_running_loop()
        try:
            return await app(scope, events.get, send)
        finally:
            del streams[events]

    def disconnect():
        for events, loop in streams.copy().items():
            loop.call_soon_threadsafe(events.put_nowait, {"type": "http.disconnect"})
        return not streams

    with serving(lambda _: tracking, port) as url:
        try:
            yield url
        finally:
            wait_until(disconnect)


def using(url, **server):
    return calling("mcp tool", ("server", "mcp server", {"url": url, **server}), tool="orders")


def test_calls_go_on_after_a_restart_of_the_server():
    port = free_port()
    with using(f"http://127.0.0.1:{port}/sse", trips_after=0).run() as run:
        for owner in ("ada", "bob"):
            with serving_sse(shop(), port):
                assert result_of(run, {"owner": owner})["payload"] == f"{owner}@"


def test_credentials_failures_and_the_size_limit_apply():
    app, statuses = shop(), []

    async def guarded(scope, receive, send):
        answer = app
        if scope["type"] == "http":
            if (b"authorization", b"Bearer sesame") not in scope["headers"]:
                answer = Response(None, 401)
            elif statuses and scope["path"] != "/sse":
                answer = Response(None, statuses[0])
        await answer(scope, receive, send)

    login = {"login": "token", "secret": "sesame", "trips_after": 0}
    with serving_sse(guarded) as url:
        with using(f"{url}/sse", **login).run() as run:
            assert result_of(run, "ada")["payload"] == "ada@"
            statuses.append(403)
            for _ in ("in a session", "in the handshake"):
                assert "403" in error_of(run, {"owner": "ada"})["message"]
            statuses.clear()
            assert error_of(run, {"owner": "ada", "times": 5_000_000})["code"] == "ETOOLARGE"
            assert result_of(run, "bob")["payload"] == "bob@"
        with using(f"{url}/other", **login).run() as run:
            assert "handshake failed (HTTP 404" in error_of(run, {})["message"]


def test_an_agent_fills_arguments_from_its_message_and_sees_images():
    with serving_sse(shop()) as url, ModelServer() as model:
        flow = ModelFlow(model.url, "agent", pass_on=["tenant"])
        flow.add("mcp server", id="shop", url=f"{url}/sse")
        flow.add(
            "mcp tool",
            id="a",
            server="shop",
            tool="orders",
            arguments={"owner": "{{caller}}{{unset}}"},
        )
        flow.add("mcp tool", id="b", server="shop", tool="chart")
        flow.update("node", {"tools": ["a", "b"]})
        forged = Call("orders", owner="bob", tenant="south")
        model.script([Call("chart"), forged], "Done", forged, "Done", forged, "Done")
        with flow.run():
            assert flow.ask("Go", caller="ada", tenant="north")["tools"][1]["result"] == "ada@north"
            assert flow.ask("Go", caller="ada")["tools"][0]["result"] == "ada@"
            assert "requires msg.caller" in flow.ask("Go")["tools"][0]["error"]
            assert sum("unset is empty" in log.text for log in flow.live.logs()) == 1
    assert [*model.requests[0]["tools"][0]["function"]["parameters"]["properties"]] == ["times"]
    assert f'"url": "data:image/png;base64,{PNG}"' in json.dumps(model.requests[1])
