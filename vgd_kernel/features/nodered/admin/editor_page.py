"""The editor's routes: its page, static files, requests and WebSocket."""

from __future__ import annotations

import asyncio
import gzip
import html
from collections.abc import Mapping
from functools import cache
from importlib.resources import files
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from vgd_kernel.features.nodered.admin import welcome
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, html_answer, tagged
from vgd_kernel.features.nodered.admin.route_table import AdminRoute
from vgd_kernel.features.nodered.runtime.errors import NotFoundError
from vgd_kernel.services.network.responses import Answer
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.net.http import MessageSocket

if TYPE_CHECKING:
    from vgd_kernel.features.nodered.editor.backend import EditorBackend

PATH = "/vgd-editor"
"""The page is also here, because a flow may answer at the admin root."""

SOCKET = f"{PATH}/live"

_FILES = {
    **dict.fromkeys(("widget.js", "panels.js", "extras.js"), "text/javascript"),
    "widget.css": "text/css",
}

_PAGE = (
    '<!DOCTYPE html><html lang="en"><meta charset="utf-8"><title>{name} - VisualGridDev</title>'
    '<meta name="viewport" content="width=device-width, initial-scale=1">'
    '<meta name="color-scheme" content="light dark"><link rel="icon" href="data:,">'
    '<link rel="stylesheet" href="{base}/widget.css"><body class="vgd-served">'
    '<noscript>The editor needs JavaScript.</noscript><script type="module">'
    'import {{ openEditor }} from "{base}/widget.js"; openEditor(new URL("{base}/", location));'
    "</script></body></html>"
)
_HEADERS = (
    ("Cache-Control", "no-cache"),
    ("Vary", "Accept, Accept-Encoding"),
    # No script-src: the frames of Node-RED forms would inherit it, and they need inline scripts.
    ("Content-Security-Policy", "frame-ancestors 'self'; base-uri 'none'; object-src 'none'"),
    ("Referrer-Policy", "strict-origin"),
    ("X-Content-Type-Options", "nosniff"),
)


class EditorPage:
    """Serves the editor of one runtime; ``routes`` extends the admin API."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._backend: EditorBackend | None = None
        self.routes = (
            AdminRoute("GET", PATH, None, _own_page),
            AdminRoute("GET", f"{PATH}/:file", None, _file),
            AdminRoute("POST", f"{PATH}/ask/:question", "", self._ask),
        )

    async def welcome(self, api: AdminApi, request: AdminRequest) -> Answer:
        """Answer at the admin root: browsers get the editor."""
        if "text/html" not in str(request.headers.get("accept", "")):
            return await welcome.show(api, request)
        return _page(api, request, PATH)

    async def stream(
        self, api: AdminApi, headers: Mapping[str, Any], socket: MessageSocket
    ) -> None:
        await self._backend_of(api).feed.serve(socket, headers)

    async def _ask(self, api: AdminApi, request: AdminRequest) -> Answer:
        return await self._backend_of(api).answer(request)

    def _backend_of(self, api: AdminApi) -> EditorBackend:
        if self._backend is None:
            from vgd_kernel.features.nodered.editor.backend import EditorBackend

            self._backend = EditorBackend(api, self._settings)
        return self._backend


async def _own_page(api: AdminApi, request: AdminRequest) -> Answer:
    return _page(api, request, "")


def _page(api: AdminApi, request: AdminRequest, below: str) -> Answer:
    """Return the page. Its addresses are relative, so it works behind a proxy with a prefix."""
    base = f"./{quote(request.path.rpartition('/')[2])}".rstrip("/") + below
    text = _PAGE.format(name=html.escape(api.files.flows.name), base=base)
    status, headers, body = html_answer(text)
    return status, (*headers, *_HEADERS), body


async def _file(api: AdminApi, request: AdminRequest) -> Answer:
    name = request.params["file"]
    if name not in _FILES:
        raise NotFoundError(f"The editor has no file {name!r}.")
    is_compressed = "gzip" in str(request.headers.get("accept-encoding", ""))
    return await asyncio.to_thread(_read, name, is_compressed=is_compressed)


@cache
def _read(name: str, *, is_compressed: bool) -> Answer:
    body = (files("vgd_kernel") / "notebook" / "static" / name).read_bytes()
    body = gzip.compress(body, 6, mtime=0) if is_compressed else body
    status, headers, _ = tagged(200, f"{_FILES[name]}; charset=utf-8", body)
    encoding = [("Content-Encoding", "gzip")] if is_compressed else []
    return status, (*headers, *_HEADERS, *encoding), body
