"""What a call of an offer costs beyond one of a server that is made with the bare SDK."""

from __future__ import annotations

import http.client
import json
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

if __name__ == "__main__":
    sys.path[:1] = [str(Path(__file__).parents[2] / folder) for folder in ("bench", "tools")]

from figures import Row
from ports import free_port

from conformance.javascript_servers import listening
from conformance.offered_flows import Drawing, served

_META = {
    "io.modelcontextprotocol/protocolVersion": "2026-07-28",
    "io.modelcontextprotocol/clientCapabilities": {},
    "io.modelcontextprotocol/clientInfo": {"name": "bench", "version": "1"},
}
_CALLS = {
    "mcp": (
        "tools/call",
        {"name": "echo", "arguments": {"payload": "hello"}, "_meta": _META},
        {"MCP-Protocol-Version": "2026-07-28", "Mcp-Method": "tools/call", "Mcp-Name": "echo"},
    ),
    "a2a": (
        "SendMessage",
        {"message": {"messageId": "m", "role": "ROLE_USER", "parts": [{"text": "hello"}]}},
        {"A2A-Version": "1.0"},
    ),
}


def _compare(protocol: str, urls: list[str], count: int) -> Row:
    method, params, headers = _CALLS[protocol]
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
    accept = "application/json, text/event-stream"
    headers = {**headers, "Content-Type": "application/json", "Accept": accept}
    servers = [(http.client.HTTPConnection(urlsplit(url).netloc), url, []) for url in urls]
    for _ in range(count + 20):
        for connection, url, samples in servers:
            began = time.perf_counter()
            connection.request("POST", f"{urlsplit(url).path}/{protocol}", body, headers)
            answer = connection.getresponse().read()
            samples.append(1000 * (time.perf_counter() - began))
            assert b'"result"' in answer and b"hello" in answer, answer  # noqa: PT018
    for connection, _, _ in servers:
        connection.close()
    sdk_ms, flow_ms = (statistics.median(samples[20:]) for _, _, samples in servers)
    return Row(protocol.upper(), "ms", flow_ms, count, "The bare SDK", sdk_ms)


def offer_overhead_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Answering MCP and A2A calls.

    A published flow and a server built with the bare SDK each echo a text, and one plain HTTP
    client calls them in turns. The flow's elapsed time includes its rate limit, validation and log.
    The first 20 calls do not count.
    """
    flow = Drawing("echo")
    flow.chain("tool", "echo", flow.text("{{payload}}"), any_payload=True)
    flow.offer(per_minute=10**6)
    with served(flow, "echo") as offered:
        for protocol in _CALLS:
            with listening(
                port := free_port(), sys.executable, __file__, protocol, str(port)
            ) as url:
                yield _compare(protocol, [url, offered], 10 if quick else 200 * repetitions)


def _mcp_app() -> Any:
    from mcp import types
    from mcp.server.lowlevel import Server

    async def call(request: Any, params: Any) -> Any:
        return types.CallToolResult(content=[types.TextContent(text=params.arguments["payload"])])

    schema = {"type": "object", "properties": {"payload": {}}}
    server = Server("echo", on_call_tool=call, get_tool_input_schema=lambda name: schema)
    return server.streamable_http_app()


def _a2a_app() -> Any:
    from a2a import types
    from a2a.server.agent_execution import AgentExecutor
    from a2a.server.request_handlers import DefaultRequestHandler
    from a2a.server.routes import create_jsonrpc_routes
    from a2a.server.tasks import InMemoryTaskStore, TaskUpdater
    from starlette.applications import Starlette

    class Echo(AgentExecutor):
        async def execute(self, context: Any, events: Any) -> None:
            status = types.TaskStatus(state=types.TaskState.TASK_STATE_SUBMITTED)
            task = types.Task(id=context.task_id, context_id=context.context_id, status=status)
            await events.enqueue_event(task)
            updater = TaskUpdater(events, task.id, task.context_id)
            await updater.add_artifact([types.Part(text=context.get_user_input())])
            await updater.complete()

        async def cancel(self, context: Any, events: Any) -> None:
            await TaskUpdater(events, context.task_id, context.context_id).cancel()

    handler = DefaultRequestHandler(Echo(), InMemoryTaskStore(), types.AgentCard(name="echo"))
    return Starlette(routes=create_jsonrpc_routes(handler, "/a2a"))


if __name__ == "__main__":
    import uvicorn

    app = _mcp_app() if sys.argv[1] == "mcp" else _a2a_app()
    uvicorn.run(app, host="127.0.0.1", port=int(sys.argv[2]), log_level="critical")
