"""What a call through a flow costs beyond one with the bare SDK."""

from __future__ import annotations

import asyncio
import statistics
import sys
import threading
import time
import uuid
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

if __name__ == "__main__":
    sys.path[:1] = [str(Path(__file__).parents[2] / folder) for folder in ("bench", "tools")]

from counterparts import calling, serving
from figures import Row
from ports import free_port

from conformance.javascript_servers import listening
from vgd_kernel import Flow
from vgd_kernel.app import start_run
from vgd_kernel.model import installed

_SERVER = (sys.executable, __file__)


async def _compare(
    name: str, flow: Flow, payload: Any, bare: Callable[[], Awaitable[Any]], count: int
) -> Row:
    run, answers = await start_run(flow, installed()), asyncio.Queue()
    for end in ("out", "caught"):
        run.tap(end, answers.put_nowait)

    async def through_flow() -> None:
        run.send("node", {"payload": payload})
        assert "error" not in (msg := await answers.get()), msg

    times: dict[Any, list[float]] = {bare: [], through_flow: []}
    try:
        for _ in range(count + 20):
            for call, samples in times.items():
                began = time.perf_counter()
                await call()
                samples.append(1000 * (time.perf_counter() - began))
    finally:
        await run.stop()
    sdk_ms, flow_ms = (statistics.median(samples[20:]) for samples in times.values())
    return Row(name, "ms", flow_ms, count, "The bare SDK", sdk_ms)


async def _mcp(name: str, target: Any, server: dict[str, str], count: int) -> Row:
    from mcp import Client

    flow, sum_of = (
        calling("mcp tool", ("server", "mcp server", server), tool="add"),
        {"a": 1, "b": 2},
    )
    async with Client(target) as client:
        return await _compare(name, flow, sum_of, lambda: client.call_tool("add", sum_of), count)


async def _a2a(url: str, count: int) -> Row:
    import httpx2
    from a2a import types
    from a2a.client import ClientConfig, create_client

    async def bare() -> None:
        parts, role = [types.Part(text="hello")], types.Role.ROLE_USER
        message = types.Message(message_id=uuid.uuid4().hex, role=role, parts=parts)
        async for _ in client.send_message(types.SendMessageRequest(message=message)):
            pass

    flow = calling("a2a send", ("agent", "a2a agent", {"url": url}))
    async with httpx2.AsyncClient(trust_env=False) as http:
        client = await create_client(url, ClientConfig(httpx_client=http))
        return await _compare("A2A", flow, "hello", bare, count)


def overhead_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Calling MCP and A2A servers.

    A flow and the bare SDK take turns to call a server in another process. The figure is the
    elapsed time of a call, and the first 20 calls do not count.
    """
    from mcp import StdioServerParameters

    count, port = 10 if quick else 200 * repetitions, free_port()
    process = StdioServerParameters(command=sys.executable, args=[__file__, "stdio"])
    command = {"command": f"'{sys.executable}' '{__file__}' stdio"}
    yield asyncio.run(_mcp("MCP over stdio", process, command, count))
    with listening(port, *_SERVER, "mcp", str(port)) as url:
        yield asyncio.run(_mcp("MCP over HTTP", f"{url}/mcp", {"url": f"{url}/mcp"}, count))
    with listening(port := free_port(), *_SERVER, "a2a", str(port)) as url:
        yield asyncio.run(_a2a(url, count))


def _serve(kind: str, port: str = "0") -> None:
    from a2a_agent import Agent
    from mcp.server import MCPServer

    server = MCPServer("adder", log_level="ERROR")

    @server.tool()
    async def add(a: int, b: int) -> int:
        return a + b

    if kind == "stdio":
        server.run()
        return
    with serving(
        Agent().app if kind == "a2a" else lambda _: server.streamable_http_app(), int(port)
    ):
        threading.Event().wait()


if __name__ == "__main__":
    _serve(*sys.argv[1:])
