"""The route that proxies the embedded Dask dashboard for users who may see the workers."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.base.websocket import WebSocketMixin
from tornado import web, websocket
from vgd_server.access import allowed_socket
from vgd_server.forwarding import (
    API,
    ElsewhereError,
    Forwarder,
    identity_headers,
    relay,
    send_on,
    target,
)
from yarl import URL

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.server_discovery import ServerPlace

if TYPE_CHECKING:
    import aiohttp


class DashboardHandler(WebSocketMixin, websocket.WebSocketHandler, JupyterHandler):  # type: ignore[misc]  # jupyter_server has no types here
    """``/dashboard/{path}``: forwards to the scheduler, or to the server that runs it."""

    auth_resource = "vgd"
    _pump: asyncio.Task[None] | None = None
    _source: aiohttp.ClientWebSocketResponse

    @allowed_socket("workers:read", verbatim=True)
    async def get(self, path: str) -> None:
        """Proxy a page, a file or a WebSocket."""
        forwarder: Forwarder = self.settings["vgd_forwarder"]
        try:
            place, url, headers = await self._find()
            if self.request.headers.get("Upgrade", "").lower() != "websocket":
                await forwarder.forward(self, place, headers, url=url)
                return
            self._source = await forwarder.connect(self, place, headers, url=url)
        except VgdError as error:
            raise web.HTTPError(503, str(error)) from None
        await super().get(path)

    async def _find(self) -> tuple[ServerPlace, URL, dict[str, str]]:
        """Return the upstream server, the URL, and the headers that identify the user."""
        try:
            platform: Platform = await self.settings["vgd_platform"].get()
        except ElsewhereError as elsewhere:
            place = elsewhere.place
            return place, target(place, self.request.uri), identity_headers(self, place)
        platform[Deployments].ensure_cluster()
        base = await platform[Deployments].cluster.open_dashboard()
        rest = self.request.uri.partition(f"/{API}dashboard/")[2]
        return ServerPlace(base, ""), URL(base + rest, encoded=True), {}

    def select_subprotocol(self, subprotocols: list[str]) -> str | None:
        """Use the subprotocol that the upstream chose, which is bokeh's."""
        return self._source.protocol

    def open(self, *arguments: str) -> None:
        super().open(*arguments)
        self._pump = asyncio.get_running_loop().create_task(relay(self._source, self))

    async def on_message(self, message: str | bytes) -> None:
        await send_on(message, self._source)

    def on_close(self) -> None:
        if self._pump is not None:
            self._pump.cancel()
        super().on_close()


ROUTES = [("/dashboard/{path}", DashboardHandler)]
