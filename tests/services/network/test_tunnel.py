"""Requests that an application in another process serves."""

import asyncio
import contextlib
from functools import partial

import aiohttp
import pytest

from vgd_kernel.services.network.asgi import Routes
from vgd_kernel.services.network.http_server import Listener, bind
from vgd_kernel.services.network.tunnel import Tunnel, open_tunnel, read_frame, serve_tunnel
from vgd_kernel.system.http import read_all

pytestmark = pytest.mark.asyncio

START = {"type": "http.response.start", "status": 200, "headers": []}


def chunk(body, *, is_last=False):
    return {"type": "http.response.body", "body": body, "more_body": not is_last}


@contextlib.asynccontextmanager
async def through_tunnel(app):
    """Yield a client of an app, and the connections that were opened to it."""
    serving = []

    async def serve(reader, writer):
        serving.append(asyncio.current_task())
        await read_frame(reader)
        await serve_tunnel((reader, writer), lambda target: app)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        tunnel = Tunnel(partial(open_tunnel, *server.sockets[0].getsockname(), "token"))
        routes = Routes()
        routes.elsewhere = lambda scope: partial(tunnel.forward, "app")
        listener = Listener(bind("127.0.0.1", 0), routes)
        async with aiohttp.ClientSession(f"http://127.0.0.1:{listener.port}") as client:
            yield client, serving
        listener.close()
        tunnel.close()
        await asyncio.gather(*serving)


async def test_an_answer_arrives_in_chunks_and_its_app_hears_when_the_caller_leaves():
    has_left = asyncio.Event()

    async def app(scope, receive, send):
        await send(START)
        await send(chunk(b"first"))
        while (await receive())["type"] != "http.disconnect":
            pass
        has_left.set()

    async with through_tunnel(app) as (client, _):
        async with client.get("/") as response:
            assert await response.content.readany() == b"first"
        await has_left.wait()


async def test_requests_share_a_connection_whether_or_not_their_bodies_are_read():
    async def app(scope, receive, send):
        body = await read_all(receive) if scope["path"] == "/read" else b""
        await send(START)
        await send(chunk(b"%d" % len(body), is_last=True))

    async with through_tunnel(app) as (client, connections):
        for path, size in [("/read", 5), ("/ignore", 0), ("/read", 5)]:
            async with client.post(path, data=b"12345") as response:
                assert await response.text() == str(size)
        assert len(connections) == 1
        for path, size in [("/ignore", 0), ("/read", 1_000_000)]:
            async with client.post(path, data=bytes(1_000_000)) as response:
                assert await response.text() == str(size)


async def test_an_app_that_fails_never_looks_like_a_complete_answer():
    async def app(scope, receive, send):
        if scope["path"] == "/late":
            await send(START)
            await send(chunk(b"half"))
        raise RuntimeError("broken")

    async with through_tunnel(app) as (client, _):
        async with client.get("/early") as response:
            assert response.status == 500
        async with client.get("/late") as response:
            with pytest.raises(aiohttp.ClientPayloadError):
                await response.read()
