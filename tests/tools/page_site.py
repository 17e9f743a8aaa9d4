"""Runs flows with pages in this process, and visits them as a browser's script does."""

import asyncio
import contextlib

import aiohttp
from patience import PATIENCE_S
from selectolax.lexbor import LexborHTMLParser

from vgd_kernel.app import make_services
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.telemetry.events import LogRecord


def node(id, type, *targets, **fields):
    return {"id": id, "type": type, "z": "tab", "wires": [list(targets)], **fields}


def document(*nodes):
    return FlowDocument([{"id": "tab", "type": "tab"}, *nodes])


def texts(report):
    """Return the text of each tile of a report's view."""
    tiles = [tile for row in report["rows"] for tile in row["tiles"]]
    return [" ".join(LexborHTMLParser(t["html"]).text(separator=" ").split()) for t in tiles]


class Browser:
    """One connection to a page. ``greeting`` is the answer to its password."""

    def __init__(self, socket, greeting):
        self.socket, self.greeting = socket, greeting
        self.state, self.frames = {}, []

    async def receive(self):
        frame = await self.socket.receive_json(timeout=PATIENCE_S)
        self.frames.append(frame)
        self.state |= frame
        for change in frame.get("changes", ()):
            *keys, last = "view", *change["path"]
            owner = self.state
            for key in keys:
                owner = owner[key]
            if "append" in change:
                owner[last] = owner[last][change["drop"] :] + change["append"]
            else:
                owner[last] = change["value"]
        return frame

    async def view(self, fits=bool):
        """Return the first view that satisfies a condition."""
        async with asyncio.timeout(PATIENCE_S):
            while "view" not in self.state or not fits(self.state["view"]):
                await self.receive()
        return self.state["view"]


class Site:
    def __init__(self, run, server, session, events):
        self.run, self.server, self.session, self.events = run, server, session, events
        self.sockets = contextlib.AsyncExitStack()

    def url(self, path="/page"):
        return f"http://127.0.0.1:{self.server.port}{path}"

    def logs(self, *levels):
        return [e.text for e in self.events if isinstance(e, LogRecord) and e.level in levels]

    async def visit(self, path="/page", *, password="", headers=None):
        socket = await self.session.ws_connect(self.url(f"{path}/socket"), headers=headers)
        self.sockets.push_async_callback(socket.close)
        await socket.send_json({"password": password})
        return Browser(socket, await socket.receive_json(timeout=PATIENCE_S))


@contextlib.asynccontextmanager
async def serving(*nodes, services=(), **options):
    server, events = FlowHttpServer(NetworkSettings(http_port=0)), []
    services = {**make_services(Settings()), HttpServer: server, **dict(services)}
    options = RunOptions(services=services, observer=events.append, **options)
    run = await start(document(*nodes), installed(), options)
    try:
        async with aiohttp.ClientSession() as session:
            site = Site(run, server, session, events)
            async with site.sockets:
                yield site
    finally:
        await run.stop()
