"""The actions of conformance cases: files, HTTP, TCP, TLS, UDP and WebSocket."""

import asyncio
import contextlib
import io
import socket
import ssl
from collections.abc import Awaitable, Callable, Iterable, Mapping
from http.client import HTTPException, HTTPResponse
from pathlib import Path
from typing import Any

from vgd_kernel.services.network.http_client import href
from vgd_kernel.system.tasks import cancel_and_wait

Action = Callable[[Mapping[str, Any], str], Awaitable[dict[str, Any]]]

HOST = "127.0.0.1"
GAP_S = 0.03
"""The pause between two chunks that are sent."""


def _data(chunk: Any) -> bytes:
    return bytes.fromhex(chunk["hex"]) if isinstance(chunk, Mapping) else str(chunk).encode()


def write_file(file: Mapping[str, Any], folder: Path) -> None:
    """Write a file of a case."""
    path = folder / file["path"]
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(bytes.fromhex(file["hex"]) if "hex" in file else file["text"].encode())


def read_file(path: str, folder: Path) -> dict[str, Any]:
    """Return a file as a record holds it."""
    file = folder / path
    if not file.exists():
        return {"path": path, "exists": False}
    data = file.read_bytes()
    return {"path": path, "hex": data.hex(), "text": data.decode("utf-8", "replace")}


async def _write(step: Mapping[str, Any], folder: Path) -> None:
    await asyncio.sleep(GAP_S)  # a watch polls at round times, and may see a partial file
    write_file(step, folder)


async def _unlink(step: Mapping[str, Any], folder: Path) -> None:
    (folder / step["path"]).unlink()


FILE_ACTIONS = {"write": _write, "unlink": _unlink}


async def http(step: Mapping[str, Any], port: str) -> dict[str, Any]:
    """Make a request to the runtime."""
    method = step.get("method", "GET")
    body = bytes.fromhex(step["hex"]) if "hex" in step else step.get("body")
    body = body.encode() if isinstance(body, str) else body
    try:
        async with asyncio.timeout(step.get("timeout_ms", 3000) / 1000):
            reader, writer = await asyncio.open_connection(HOST, int(port))
            try:
                writer.write(_head(method, step, port, body) + (body or b""))
                answer = HTTPResponse(_Received(await reader.read(-1)), method=method)  # type: ignore[arg-type]  # it only reads
            finally:
                writer.transport.abort()
        answer.begin()
        content = answer.read()
    except TimeoutError:
        return {"error": "timeout"}
    except HTTPException, OSError:
        return {"error": "failed"}
    headers: dict[str, Any] = {}
    for name in step.get("keep_headers", ["content-type"]):
        values = answer.headers.get_all(name, [])
        if values:
            headers[name] = values if name == "set-cookie" else ", ".join(values)
    shown: Any = content.decode("utf-8", "replace")
    if step.get("want_hex"):
        shown = {"$t": "buffer", "hex": content.hex()}
    return {"status": answer.status, "headers": headers, "body": shown}


def _head(method: str, step: Mapping[str, Any], port: str, body: bytes | None) -> bytes:
    """Return the head of a request with the headers of the recorder, in its order."""
    headers = dict(step.get("headers", {}))
    if body is not None:
        headers["content-length"] = len(body)
    names = {name.lower() for name in headers}
    own = {"Host": f"{HOST}:{port}", "Connection": "close"}
    headers |= {name: value for name, value in own.items() if name.lower() not in names}
    if body is None and method in ("POST", "PUT", "PATCH"):
        headers["Content-Length"] = 0
    base = f"http://{HOST}:{port}"
    path = href(f"{base}{step['path']}").removeprefix(base).partition("#")[0]
    lines = [f"{method} {path} HTTP/1.1", *(f"{k}: {v}" for k, v in headers.items())]
    return "\r\n".join([*lines, "", ""]).encode("latin-1", "replace")


class _Received:
    """Wraps received bytes as a socket, for `http.client` to parse."""

    def __init__(self, data: bytes) -> None:
        self._data = data

    def makefile(self, mode: str) -> io.BytesIO:
        return io.BytesIO(self._data)


async def tcp(step: Mapping[str, Any], port: str) -> dict[str, Any]:
    """Connect, send, read for a while."""
    context = None
    if step["do"] == "tls":
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    try:
        reader, writer = await asyncio.open_connection(HOST, int(step["port"]), ssl=context)
    except OSError:
        return {"error": "failed"}
    received: list[bytes] = []
    reading = asyncio.ensure_future(_collect(reader, received))
    for chunk in step.get("send", []):
        writer.write(_data(chunk))
        await asyncio.sleep(step.get("gap_ms", GAP_S * 1000) / 1000)
    if step.get("end"):
        if writer.can_write_eof():
            writer.write_eof()
        else:
            writer.close()  # this TLS transport cannot half-close
    await asyncio.wait((reading,), timeout=step.get("read_ms", 150) / 1000)
    closed = reading.done()
    reading.cancel()
    writer.transport.abort()
    if closed and reading.exception() is not None:
        return {"error": "failed"}
    return {"received": b"".join(received).decode("utf-8", "replace"), "closed": closed}


async def _collect(reader: asyncio.StreamReader, received: list[bytes]) -> None:
    while data := await reader.read(65536):
        received.append(data)


async def end_connections(writers: Iterable[asyncio.StreamWriter]) -> None:
    """End the connections of a server that was closed just now."""
    await asyncio.sleep(GAP_S)  # let last-moment connections register
    for writer in writers:
        writer.transport.abort()
    await asyncio.sleep(0)


async def tcp_listen(step: Mapping[str, Any], port: str) -> dict[str, Any]:
    """Listen for a while; answer and close when the case says so."""
    received: list[bytes] = []
    writers: list[asyncio.StreamWriter] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers.append(writer)
        with contextlib.suppress(OSError):
            while data := await reader.read(65536):
                received.append(data)
                if step.get("reply"):
                    writer.write(str(step["reply"]).encode())
                if step.get("end_after"):
                    writer.close()

    server = await asyncio.start_server(serve, HOST, int(step["port"]))
    await asyncio.sleep(step.get("read_ms", 400) / 1000)
    server.close()
    await end_connections(writers)
    return {"received": b"".join(received).decode("utf-8", "replace")}


async def udp(step: Mapping[str, Any], port: str) -> dict[str, Any]:
    """Send datagrams, or listen for them, for a while."""
    listens = step["do"] == "udp-listen"
    received: list[str] = []
    loop = asyncio.get_running_loop()

    async def listen() -> None:
        while True:
            received.append((await loop.sock_recv(opened, 65536)).decode("utf-8", "replace"))

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as opened:
        opened.setblocking(False)
        opened.bind((HOST, int(step["port"]) if listens else 0))
        listening = asyncio.ensure_future(listen())
        if not listens:
            for chunk in step.get("send", []):
                await loop.sock_sendto(opened, _data(chunk), (HOST, int(step["port"])))
                await asyncio.sleep(GAP_S)
        await asyncio.wait(
            (listening,), timeout=step.get("read_ms", 300 if listens else 100) / 1000
        )
        await cancel_and_wait(listening)
    return {"received": received}


async def ws(step: Mapping[str, Any], port: str) -> dict[str, Any]:
    """Open a WebSocket to the runtime, send, read for a while."""
    import aiohttp

    received: list[str] = []
    async with aiohttp.ClientSession() as client:
        try:
            opened = await client.ws_connect(f"ws://{HOST}:{port}{step['path']}")
        except aiohttp.ClientError, OSError:
            return {"error": "failed"}
        reading = asyncio.ensure_future(_collect_messages(opened, received))
        for chunk in step.get("send", []):
            if isinstance(chunk, Mapping):
                await opened.send_bytes(_data(chunk))
            else:
                await opened.send_str(chunk)
            await asyncio.sleep(GAP_S)
        await asyncio.wait((reading,), timeout=step.get("read_ms", 150) / 1000)
        await cancel_and_wait(reading)
        await opened.close()
    return {"received": received}


async def _collect_messages(opened: Any, received: list[str]) -> None:
    async for message in opened:
        data = message.data
        received.append(data if isinstance(data, str) else data.decode("utf-8", "replace"))


NETWORK_ACTIONS: dict[str, Action] = {
    "http": http,
    "tcp": tcp,
    "tls": tcp,
    "tcp-listen": tcp_listen,
    "udp": udp,
    "udp-listen": udp,
    "ws": ws,
}
"""The implementation of each action name in a case."""
