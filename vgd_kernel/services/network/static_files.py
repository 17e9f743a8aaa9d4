"""Serves static files on the flows' port, like Node-RED's ``httpStatic`` (serve-static)."""

import asyncio
import mimetypes
import os
import re
from contextlib import suppress
from email.utils import formatdate, parsedate_to_datetime
from pathlib import Path
from typing import Any, BinaryIO

from vgd_kernel.services.network.basic_auth import BasicAuth, Password
from vgd_kernel.services.network.config import StaticFolder
from vgd_kernel.services.network.layers import Layer, adding_headers, as_prefix, only_below
from vgd_kernel.services.network.requests import read_headers
from vgd_kernel.services.network.responses import (
    Receive,
    Send,
    date_header,
    send_answer,
    wait_for_disconnect,
)
from vgd_kernel.services.network.routes import below
from vgd_kernel.system.paths import is_plain_name
from vgd_kernel.toolkit.net.http import AsgiApp

_CHUNK_BYTES = 2**18
_RANGE = re.compile(r"bytes=(?!-$)(\d{0,18})-(\d{0,18})")
_TYPES = {
    ".css": "text/css", ".svg": "image/svg+xml",  # the registry of Windows can say otherwise
    ".js": "application/javascript", ".mjs": "application/javascript", ".map": "application/json",
    ".woff": "font/woff", ".woff2": "font/woff2", ".webp": "image/webp", ".gz": "application/gzip",
}  # fmt: skip
"""MIME types that differ between machines or that Python lacks."""


def static_layers(folder: StaticFolder, auth: BasicAuth | None) -> list[Layer]:
    """Return the layers of a folder: CORS, the password and the files."""
    layers: list[Layer] = [folder.cors.layer] if folder.cors else []
    if auth is not None:
        layers.append(Password(auth))
    return [*(only_below(folder.root, layer) for layer in layers), StaticFiles(folder)]


class StaticFiles:
    """A layer that answers the requests for which a folder has a file."""

    def __init__(self, folder: StaticFolder) -> None:
        self._folder = folder
        self._prefix = as_prefix(folder.root)

    async def __call__(self, scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
        """Send a file, or pass the request on."""
        path = below(self._prefix, scope["path"]) if scope.get("method") in ("GET", "HEAD") else ""
        file = (
            await asyncio.to_thread(self._open, path, scope["path"].endswith("/")) if path else None
        )
        if file is None:
            await proceed(scope, receive, send)
        elif isinstance(file, Path):
            query = scope["query_string"]
            location = b"/%b/%b" % (scope["raw_path"].lstrip(b"/"), query and b"?" + query)
            await send_answer(send, (301, [("Location", location.decode("latin-1"))], b""))
        else:
            with file:
                await self._send(file, scope, receive, send)

    def _open(self, path: str, wants_index: bool) -> BinaryIO | Path | None:
        """Return the open file of a path, or a folder whose URL lacks its final slash."""
        folder, parts = self._folder, [part for part in path.split("/") if part]
        if "\\" in path or not all(part == "." or is_plain_name(part) for part in parts):
            return None
        hidden = {"allow": [], "folders": parts[-1:], "ignore": parts}[folder.dotfiles]
        if any(part.startswith(".") for part in hidden):
            return None
        place = folder.path.joinpath(*parts)
        with suppress(OSError, ValueError):
            if wants_index:
                candidates = [place / name for name in folder.index]
            elif place.is_dir():
                return place
            else:
                endings = () if place.suffix or not parts else folder.extensions
                candidates = [place, *(Path(f"{place}.{ending}") for ending in endings)]
            for candidate in candidates:
                if candidate.is_file():
                    return candidate.open("rb")
        return None

    async def _send(self, file: BinaryIO, scope: Any, receive: Receive, send: Send) -> None:
        stat, request = os.fstat(file.fileno()), read_headers(scope["headers"])
        size, modified = stat.st_size, formatdate(stat.st_mtime, usegmt=True)
        tag = f'W/"{size:x}-{round(stat.st_mtime * 1000):x}"'
        headers = {
            "Accept-Ranges": "bytes",
            "Cache-Control": f"public, max-age={int(self._folder.max_age_s)}",
            "Last-Modified": modified,
            "ETag": tag,
            "Date": date_header().decode(),
        }
        if _is_fresh(request, tag, stat.st_mtime):
            await send_answer(send, (304, list(headers.items()), b""))
            return
        status, start, end = 200, 0, size
        byte_range = _RANGE.fullmatch(request.get("range", ""))
        if byte_range and request.get("if-range", tag) in (tag, modified):
            first, last = byte_range.groups()
            start = int(first) if first else max(size - int(last), 0)
            end = min(int(last) + 1, size) if first and last else size
            if start >= end:
                await send_answer(send, (416, [("Content-Range", f"bytes */{size}")], b""))
                return
            status, headers["Content-Range"] = 206, f"bytes {start}-{end - 1}/{size}"
        headers |= {"Content-Type": _type_of(Path(file.name)), "Content-Length": str(end - start)}
        await adding_headers(send, headers.items())(
            {"type": "http.response.start", "status": status}
        )
        file.seek(start)
        await _send_bytes(file, 0 if scope["method"] == "HEAD" else end - start, receive, send)


async def _send_bytes(file: BinaryIO, count: int, receive: Receive, send: Send) -> None:
    disconnect = asyncio.ensure_future(wait_for_disconnect(receive))
    try:
        while not disconnect.done():
            data = await asyncio.to_thread(file.read, min(count, _CHUNK_BYTES))
            count = count - len(data) if data else 0
            await send({"type": "http.response.body", "body": data, "more_body": count > 0})
            if not count:
                return
    finally:
        disconnect.cancel()


def _is_fresh(request: dict[str, Any], tag: str, modified_s: float) -> bool:
    if "no-cache" in request.get("cache-control", ""):
        return False
    if "if-none-match" in request:
        return tag[2:] in request["if-none-match"] or request["if-none-match"] == "*"
    try:
        return (
            int(modified_s) <= parsedate_to_datetime(str(request["if-modified-since"])).timestamp()
        )
    except KeyError, ValueError, OverflowError:
        return False


def _type_of(file: Path) -> str:
    suffix = file.suffix.lower()
    kind = _TYPES.get(suffix) or mimetypes.guess_type(f"a{suffix}")[0] or "application/octet-stream"
    is_text = kind.startswith(("text/", "application/javascript", "application/json"))
    return f"{kind}; charset=UTF-8" if is_text else kind
