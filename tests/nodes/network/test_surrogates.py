"""A text that was cut through an emoji, at each border of a flow: U+FFFD, as Node.js writes it."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from waiting import until

from vgd_kernel.nodes.network._mqtt_values import to_payload
from vgd_kernel.nodes.network._tcp_values import datagram
from vgd_kernel.services.network.mqtt_packets import pack_text

OpenFlow = Callable[..., AbstractAsyncContextManager[Any]]
CUT = "x \ud83d"
WRITTEN = "x \ufffd"

pytestmark = pytest.mark.asyncio


async def test_requests_answers_and_sockets_get_utf_8(
    open_flow: OpenFlow, fetch: Callable[[int, str], Awaitable[str]]
) -> None:
    lines: list[bytes] = []

    async def read(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if line := await reader.readline():  # the node connects again, and sends nothing
            lines.append(line)
        writer.close()

    tcp = await asyncio.start_server(read, "127.0.0.1", 0)
    port = tcp.sockets[0].getsockname()[1]
    entries = [
        {"id": "in", "type": "http in", "method": "post", "url": "/a", "wires": [["cut"]]},
        {"id": "cut", "type": "function", "language": "python", "wires": [["back"]],
         "func": "msg['got'] = msg['payload']\nmsg['payload'] += '\\ud83d'\nreturn msg"},
        {"id": "back", "type": "http response", "wires": []},
        {"id": "ask", "type": "http request", "method": "POST", "url": "", "wires": [["out"]]},
        {"id": "ws", "type": "websocket-listener", "path": "/ws", "wholemsg": "false"},
        {"id": "say", "type": "websocket out", "server": "ws", "wires": []},
        {"id": "tcp", "type": "tcp out", "host": "127.0.0.1", "port": str(port),
         "beserver": "client", "end": True, "wires": []},
    ]  # fmt: skip
    async with open_flow(*entries) as flow:
        flow.run.send("ask", {"url": f"http://127.0.0.1:{flow.http_port}/a", "payload": CUT})
        assert (await flow.received())[0]["payload"] == f"{WRITTEN}\ufffd"
        await flow.shows("tcp", "common.status.connected")
        flow.run.send("tcp", {"payload": f"{CUT}\n"})
        url = f"http://127.0.0.1:{flow.http_port}/ws"
        async with aiohttp.ClientSession() as client, client.ws_connect(url) as opened:
            flow.run.send("say", {"payload": CUT})
            assert (await opened.receive(timeout=60)).data == WRITTEN
        await until(lambda: lines)
    tcp.close()
    await tcp.wait_closed()
    assert lines == [f"{WRITTEN}\n".encode()]


async def test_messages_and_datagrams_are_utf_8() -> None:
    assert to_payload(CUT).decode() == WRITTEN
    assert datagram(CUT, base64=False).decode() == WRITTEN
    assert pack_text(CUT)[2:].decode() == WRITTEN


async def test_files_and_their_names_are_utf_8(open_flow: OpenFlow, tmp_path: Path) -> None:
    write = {
        "id": "write", "type": "file", "filename": f"{tmp_path}/{CUT}", "filenameType": "str",
        "overwriteFile": "true", "appendNewline": False, "wires": [["out"]],
    }  # fmt: skip
    async with open_flow(write) as flow:
        for encoding in ("none", "utf8"):
            flow.run.send("write", {"payload": CUT, "encoding": encoding})
        await flow.received(2)
    assert (tmp_path / WRITTEN).read_text(encoding="utf-8") == WRITTEN
