"""MCP servers as nodes: one that misbehaves, one of the Python SDK, one of the TypeScript SDK."""

from __future__ import annotations

import asyncio
import contextlib
import json
import shutil
import sys
import threading
from pathlib import Path
from typing import Literal

import psutil
import pytest
from counterparts import calling, error_of, result_of, serving, status_of
from mcp.server import MCPServer
from mcp.server.mcpserver import Context
from model_server import Call, ModelServer
from ports import closed_port, free_port
from waiting import wait_until

from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import installed
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.inspection.editor_requests import choice_questions

pytestmark = pytest.mark.exhaustive

HERE = Path(__file__).parent
EVERYTHING = HERE.parents[3] / "node_modules/@modelcontextprotocol/server-everything/dist/index.js"
PARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


def using(node="mcp tool", fields=None, **server):
    return calling(node, ("server", "mcp server", server), **fields or {})


@pytest.fixture
def moody(tmp_path):
    command = f"'{sys.executable}' -S \"{HERE / 'moody_server.py'}\" a\\b --c='d e' $HOME"
    return {"command": command, "folder": str(tmp_path)}


@pytest.mark.integration
def test_a_command_gets_its_words_key_and_trace_and_ends_with_the_flow(moody):
    with using(**moody, login="key", header="KEY", secret="k").run() as run:
        about = result_of(run, {}, tool="about", traceparent=PARENT)["payload"]
    assert (about["argv"], about["key"]) == (["a\\b", "--c=d e", "$HOME"], "k")
    assert about["traceparent"][:36] == PARENT[:36]
    wait_until(lambda: not psutil.pid_exists(about["pid"]))


@pytest.mark.integration
def test_whatever_a_server_does_wrong_is_said_kept_and_survived(moody):
    expected = {
        "die": ("ECONNRESET", "exited with code 1, after: Welcome! | out of memory"),
        "huge": ("ETOOLARGE", "larger than 16 MB"),
        "garbled": ("EPROTO", "Invalid MCP response"),
        "fail": ("ETOOL", "no such order"),
        "lie": ("ESCHEMA", "n: 'many' is not of type 'number'"),
        "broken": ("ESCHEMA", "inputSchema is invalid"),
        "double": ("EINVAL", "'n' is a required property"),
        "absent": ("ENOTOOL", "Available tools: about, broken"),
    }
    with using(**moody).run() as run:
        for tool, (code, text) in expected.items():
            error = error_of(run, {}, tool=tool)
            assert (error["code"], len(error["cause"]["attempts"])) == (code, 1), error
            assert text in error["message"]
            assert result_of(run, 2, tool="double")["payload"] == {"n": 4}
        assert len(run.dead_letters()) == len(expected)


@pytest.mark.integration
def test_a_tool_that_only_reads_is_called_again_when_its_server_died(moody):
    with using(**moody).run() as run:
        result = result_of(run, {}, tool="die_once")
    assert (result["payload"], len(result["call"]["attempts"])) == ("done", 2)


@pytest.mark.integration
def test_a_silent_tool_and_a_missing_program_are_errors(moody):
    with using(**moody, timeout=0.3, attempts=100, trips_after=0).run() as run:
        assert "No response within 0.3 s" in error_of(run, {}, tool="silent")["message"]
    with using(command="no-such-program").run() as run:
        assert error_of(run, {}, tool="any")["code"] == "ENOENT"


@pytest.mark.integration
def test_a_list_of_tools_that_changes_is_noticed_without_a_call(moody):
    flow = using(**moody)
    flow.add("mcp tool", id="double", server="config", tool="double")
    with flow.run() as run:
        result_of(run, {}, tool="change")
        wait_until(lambda: status_of(run, "double") == "tool not found")
        wait_until(lambda: any("added triple; removed double" in line.text for line in run.logs()))


def shop_server() -> MCPServer:
    server = MCPServer("shop")

    @server.tool()
    async def order(
        item: str, ctx: Context, count: int | None = None, size: Literal["S", "L"] = "S"
    ) -> str:
        """Orders something."""
        await ctx.report_progress(1, 2, "packing")
        return f"{count} {size} {item}"

    @server.tool(structured_output=False)
    def huge() -> str:
        return "x" * 2**21

    @server.tool()
    async def grow(ctx: Context) -> None:
        server.add_tool(lambda: "new", name="novelty")
        await ctx.notify_tools_changed()

    @server.resource("stock://{item}")
    def stock(item: str) -> str:
        return f"3 of {item}"

    @server.prompt()
    def praise(item: str) -> str:
        return f"Praise the {item}."

    return server


def guarded(app):
    async def guard(scope, receive, send):
        if (b"authorization", b"Bearer expired") not in scope.get("headers", ()):
            return await app(scope, receive, send)
        challenge = [(b"www-authenticate", b'Bearer error="invalid_token"')]
        await send({"type": "http.response.start", "status": 401, "headers": challenge})
        return await send({"type": "http.response.body"})

    return guard


@pytest.fixture(scope="module")
def shop():
    with serving(lambda url: guarded(shop_server().streamable_http_app())) as url:
        yield f"{url}/mcp"


def test_arguments_come_from_the_form_and_from_the_payload(shop):
    fields = {"tool": "order", "arguments": {"size": "{{topic}}", "count": None}, "stream": True}
    with using(fields=fields, url=shop).run() as run:
        assert result_of(run, "hat", topic="L")["payload"] == {"result": "None L hat"}
        order = {"item": "cap", "count": 2, "size": "L"}
        assert result_of(run, order, topic="S")["payload"] == {"result": "2 S cap"}
        assert run.values("out")[0] == {"done": 1, "total": 2, "text": "packing"}


def test_resources_prompts_and_addresses(shop):
    with using("mcp resource", {"uri": "stock://{item}"}, url=shop).run() as run:
        assert result_of(run, "red hat")["payload"] == "3 of red hat"
    with using("mcp prompt", {"prompt": "praise"}, url=shop).run() as run:
        assert result_of(run, "hat")["payload"] == "Praise the hat."
    with calling("call", address=f"{shop.replace('http', 'mcp')}#order").run() as run:
        assert result_of(run, {"item": "hat"})["payload"] == {"result": "None S hat"}


def test_a_server_of_2026_is_asked_to_tell_of_new_tools(shop):
    with using(url=shop).run() as run:
        result_of(run, "hat", tool="order")
        wait_until(lambda: result_of(run, {}, tool="grow") and run.logs())
        assert "added novelty" in run.logs()[0].text


def test_what_goes_wrong_over_http_is_named(shop):
    for server, code in [
        ({"url": shop, "largest": 1}, "ETOOLARGE"),
        ({"url": shop, "login": "token", "secret": "expired"}, "EAUTH"),
        ({"url": f"{shop}-elsewhere"}, "EPROTO"),
        ({"url": f"http://127.0.0.1:{closed_port()}"}, "ECONNREFUSED"),
    ]:
        with using(**server).run() as run:
            error = error_of(run, {}, tool="huge")
        assert error["code"] == code, error


def test_a_server_that_dies_in_a_call_is_an_error_and_then_opens_the_circuit():
    server, is_called = MCPServer("mortal"), threading.Event()

    @server.tool()
    async def linger(text: str) -> None:
        is_called.set()
        await asyncio.Event().wait()

    port = free_port()
    flow = using(fields={"tool": "linger"}, url=f"http://127.0.0.1:{port}/mcp", attempts=1)
    with contextlib.ExitStack() as stack:
        with serving(lambda url: server.streamable_http_app(), port):
            run = stack.enter_context(flow.run())
            run.send("node", "a")
            assert is_called.wait(60)
        assert wait_until(run.dead_letters)[0]["call"]["outcome"] == "unknown"
        assert [error_of(run, "b")["code"] for _ in range(5)][-2:] == [
            "ECONNREFUSED",
            "ECIRCUITOPEN",
        ]


def test_the_form_gets_the_tools_and_the_fields_of_one(shop):
    ask = choice_questions(installed(), list, runtime_services)["editor.choices"]
    entry = {"id": "n", "type": "mcp tool", "server": "s", "tool": "order"}
    configs = [{"id": "s", "type": "mcp server", "url": shop}]
    assert "order" in engine_loop().wait(ask(entry, "tool", configs))
    (schema,) = engine_loop().wait(ask(entry, "arguments", configs))
    fields = json.loads(schema)["properties"]
    assert (fields["item"]["description"], fields["size"]["enum"]) == ("Required.", ["", "S", "L"])
    assert fields["count"]["anyOf"][0] == {"type": "integer"}


@pytest.mark.parametrize(("box", "answer"), [("config", "None S hat"), ("node", "5 S hat")])
def test_an_agent_gets_the_tools_of_a_server_or_one_with_fixed_arguments(shop, box, answer):
    flow = using(fields={"tool": "order", "arguments": {"count": 5}}, url=shop)
    with ModelServer() as models:
        models.script(Call("order", item="hat"), "Ordered.")
        model = flow.add("chat model", url=models.url, model="m")
        flow.add("agent", id="agent", model=model.id, tools=[box]) >> flow["out"]
        with flow.run() as run:
            run.send("agent", "A hat, please.")
            (msg,) = wait_until(lambda: [*run.messages("out"), *run.messages("caught")])
    assert msg["tools"][0]["result"] == {"result": answer}


@pytest.mark.integration
@pytest.mark.skipif(not (EVERYTHING.exists() and shutil.which("node")), reason="needs npm install")
def test_the_reference_server_of_the_typescript_sdk():
    flow = using(command=f"node '{EVERYTHING}' stdio")
    flow.add("mcp resource", id="resource", server="config") >> flow.add("debug", id="read")
    flow.add("mcp prompt", id="prompt", server="config", prompt="args-prompt") >> flow["read"]
    with flow.run() as run:
        assert result_of(run, "hi", tool="echo")["payload"] == "Echo: hi"
        assert result_of(run, "Chicago", tool="get-structured-content")["payload"]["humidity"]
        assert result_of(run, {}, tool="get-tiny-image")["payload"][1].startswith(b"\x89PNG")
        run.send("resource", {})
        run.send("resource", {"uri": wait_until(lambda: run.values("read"))[0][0]["uri"]})
        assert wait_until(lambda: run.values("read")[1:])[0].startswith("# Everything Server")
        run.send("prompt", "Oslo")
        assert "Oslo" in wait_until(lambda: run.values("read")[2:])[0]
        run.send("node", {"tool": "trigger-elicitation-request", "payload": {}})
        run.answer(run.questions(count=1, timeout_s=60)[0], "Ada")
        assert "Name: Ada" in wait_until(lambda: run.values("out")[3:])[0]
