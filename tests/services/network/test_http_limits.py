"""What the server of flows refuses: large heads, slow requests, large bodies."""

import asyncio
import contextlib
import gc
import gzip
import socket
import tracemalloc
import warnings
import zlib

import pytest
from waiting import until

from vgd_kernel.services.network import http_protocol, http_server
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_protocol import HEAD_BYTES
from vgd_kernel.toolkit.net.http import HttpRoute, unguarded

pytestmark = pytest.mark.asyncio

JSON = "Content-Type: application/json"
MB = 1024 * 1024


def echo(request, response):
    response.answer(200, [], str(request.get("body")).encode()[:100])


async def test_a_head_of_more_than_16_kb_is_refused_also_when_it_never_ends(serving):
    client = await serving(echo)
    client.ask("GET /x HTTP/1.1", "A: " + "x" * (HEAD_BYTES - 100))
    assert (await client.answer())[0] == 200
    client.ask("GET /x HTTP/1.1", *(f"A{number}: {'x' * 100}" for number in range(200)))
    assert (await client.head())[0].startswith("HTTP/1.1 431 ")
    assert await client.closed()
    client, other = await serving(echo), await serving(echo)
    client.writer.write(b"GET /x HTTP/1.1\r\nA: ")
    other.ask("GET /x HTTP/1.1")
    assert (await other.answer())[0] == 200  # so the server has the begin of the head
    client.writer.write(b"x" * (HEAD_BYTES + 1))
    assert (await client.head())[0].startswith("HTTP/1.1 431 ")


@pytest.mark.parametrize(
    "begun",
    ["", "GET /x HTTP/1.1\r\nHost", "POST /x HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nhi"],
)
async def test_who_takes_too_long_is_cut_off_and_others_are_not(serving, monkeypatch, begun):
    monkeypatch.setattr(http_server, "CHECK_S", 0.05)
    waiting = []
    idle = await serving(lambda request, response: waiting.append(response))
    slow = await serving(echo, "post")
    slow.writer.write(begun.encode())
    idle.ask("GET /x HTTP/1.1")
    await until(lambda: waiting)
    monkeypatch.setattr(http_protocol, "HEAD_S", 0.1)
    monkeypatch.setattr(http_protocol, "REQUEST_S", 0.1)
    assert (await slow.head())[0] == "HTTP/1.1 408 Request Timeout"
    assert await slow.closed()
    waiting[0].answer(200, [], b"in time")
    assert (await idle.answer())[2] == b"in time"


async def test_a_body_over_the_limit_is_refused_at_once_and_the_next_request_is_served(serving):
    client = await serving(echo, "post")
    size = 30 * MB
    client.ask("POST /x HTTP/1.1", JSON, f"Content-Length: {size}")
    status, _, body = await client.answer()  # before any of it is sent
    assert (status, body) == (
        413,
        f"request entity too large: a body of {size:,} bytes; expected at most 5,242,880 "
        "bytes.".encode(),
    )
    tracemalloc.start()
    try:
        for _ in range(30):
            client.writer.write(b"x" * MB)
            await client.writer.drain()
        client.ask("POST /x HTTP/1.1", JSON, "Content-Length: 2")
        client.writer.write(b"{}")
        assert (await client.answer())[::2] == (200, b"{}")
        assert tracemalloc.get_traced_memory()[1] < 8 * MB
    finally:
        tracemalloc.stop()


async def test_a_body_in_chunks_is_refused_when_it_passes_the_limit(serving):
    client = await serving(echo, "post")
    client.ask("POST /x HTTP/1.1", JSON, "Transfer-Encoding: chunked")
    for _ in range(6):
        client.writer.write(b"100000\r\n" + b"x" * MB + b"\r\n")
        await client.writer.drain()
    assert (await client.answer())[0] == 413


@pytest.mark.parametrize("pack", [gzip.compress, zlib.compress])
async def test_the_limit_counts_what_a_compressed_body_holds(serving, pack):
    client = await serving(echo, "post")
    encoding = f"Content-Encoding: {'gzip' if pack is gzip.compress else 'deflate'}"
    for text, status in ((b'{"a": 1}', 200), (b'{"a": "' + b"x" * 12 * MB + b'"}', 413)):
        body = pack(text)
        client.ask("POST /x HTTP/1.1", JSON, encoding, f"Content-Length: {len(body)}")
        client.writer.write(body)
        assert (await client.answer())[0] == status


async def test_flows_are_served_by_a_uvicorn_that_lacks_what_is_built_upon(
    serving, monkeypatch, caplog
):
    assert http_protocol.missing_parts() == ()
    monkeypatch.delattr(http_protocol.HttpToolsProtocol, "send_400_response")
    client = await serving(echo)
    client.ask("GET /x HTTP/1.1")
    assert (await client.answer())[0] == 200
    assert "and lacks send_400_response" in caplog.text


async def test_files_have_a_limit_of_their_own():
    server = http_server.FlowHttpServer(
        NetworkSettings(http_port=0, http_body_limit_bytes=10, http_upload_limit_bytes=20)
    )
    remove = server.add_route(HttpRoute("post", "/x", echo, lambda text: None, access=unguarded))
    try:
        import aiohttp

        url = f"http://127.0.0.1:{server.port}/x"
        async with aiohttp.ClientSession() as client:
            for kind, size, status in (("text/plain", 20, 200), ("text/plain", 21, 413)):
                headers = {"Content-Type": kind}
                async with client.post(url, data=b"x" * size, headers=headers) as answer:
                    assert answer.status == status
    finally:
        remove()


async def test_a_connection_that_comes_while_the_server_closes_is_closed():
    gc.collect()  # what other tests have left open
    for turns in range(1, 6):
        await connect_and_close_after(turns)


async def connect_and_close_after(turns):
    server = http_server.FlowHttpServer(NetworkSettings(http_port=0))
    end = server.add_route(HttpRoute("get", "/x", print, print, access=unguarded))
    for _ in range(5):  # until it accepts
        await asyncio.sleep(0)
    with (
        warnings.catch_warnings(record=True, action="always") as unclosed,
        socket.create_connection(("127.0.0.1", server.port)) as client,
    ):
        client.setblocking(False)
        for _ in range(turns):
            await asyncio.sleep(0)
        end()
        with contextlib.suppress(ConnectionResetError):
            reading = asyncio.get_running_loop().sock_recv(client, 1)
            assert await asyncio.wait_for(reading, 30) == b""
    assert unclosed == [], turns
