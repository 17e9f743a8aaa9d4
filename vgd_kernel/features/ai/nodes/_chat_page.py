"""Serves the standalone chat page as an ASGI application with a single URL.

GET returns one document with inline script and styles; POST to the same URL calls a `ChatBackend`
operation. The page uses no other path, so it works behind any proxy prefix.

The browser generates a secret, keeps it in local storage and sends it in a header; conversations
belong to its hash. Unlike a cookie, it is not sent to other ports of the host, and other origins
cannot send the header, since no preflight is granted.
"""

import asyncio
import base64
import gzip
import hashlib
import json
import re
from collections.abc import Awaitable, Callable, Mapping
from functools import cache
from importlib.resources import files
from typing import Any

from vgd_kernel.features.ai.nodes._chat_backend import (
    IMAGE_BYTES,
    READ_OPERATIONS,
    WRITE_OPERATIONS,
    ChatBackend,
)
from vgd_kernel.features.ai.nodes._chat_conversations import (
    DOCUMENT_BYTES,
    Conversations,
    StoreError,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.http import RateLimiter, TooLargeError, read_all

VISITOR_PER_MINUTE = 20
TOTAL_PER_MINUTE = 120
"""Message limits; anyone can become a new visitor, so only the total stops a script."""

MAX_REQUESTS = 256
"""The limit of concurrent requests; each open response holds one."""

BODY_S = 30.0
"""Longest time that a request may take to arrive."""

Receive = Callable[[], Awaitable[Mapping[str, Any]]]
Answer = tuple[int, dict[str, str], bytes]

_VISITOR = re.compile(rb"[0-9a-f]{32,64}")
_ALWAYS = {
    "cache-control": "no-store",
    "content-security-policy": "default-src 'none'",
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff",
}
_DOCUMENT = (
    '<!DOCTYPE html><html lang="en"><meta charset="utf-8"><title>Chat</title>'
    '<meta name="viewport" content="width=device-width, initial-scale=1">'
    '<meta name="color-scheme" content="light dark"><link rel="icon" href="data:,">'
    '<style>{style}</style><body class="vgd-chat-page"><noscript>The chat needs JavaScript.'
    '</noscript><script type="module">{script}</script></body></html>'
)


class _RefusedError(FlowError):
    """A rejected request, with its HTTP status."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


@cache
def _document() -> tuple[str, bytes, bytes]:
    """Return the page's content security policy, the page, and the page compressed."""
    built = files("vgd_kernel") / "notebook" / "static"
    script, style = ((built / f"chat-page.{end}").read_text("utf-8") for end in ("js", "css"))
    script = script.replace("<!--", r"<!\x2d-")  # HTML would look for the script's end elsewhere

    def digest(text: str) -> str:
        return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"

    policy = (
        f"default-src 'none'; script-src {digest(script)}; style-src {digest(style)}; "
        "img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'self'"
    )
    page = _DOCUMENT.format(style=style, script=script).encode()
    return policy, page, gzip.compress(page)


class ChatPage:
    def __init__(self, chat: Conversations) -> None:
        self._chat = chat
        self._visitor_rate = RateLimiter(VISITOR_PER_MINUTE, strict=True)
        self._total_rate = RateLimiter(TOTAL_PER_MINUTE, strict=True)
        self._requests = 0

    @property
    def _max_bytes(self) -> int:
        config = self._chat.config
        file_bytes = IMAGE_BYTES if config.images else 0
        if self._chat.takes_documents(is_visitor=True):
            file_bytes += DOCUMENT_BYTES
        # a character is at most two escapes of six bytes
        return 12 * config.most_characters + file_bytes * 4 // 3 + 4096

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            await send({"type": "websocket.close"})
            return
        self._requests += 1
        try:
            status, headers, body = await self._serve(scope, receive)
        except _RefusedError as error:
            status, headers, body = _json(error.status, {"error": str(error)})
        except StoreError as error:  # it names a path of the server
            self._chat.ctx.log(str(error), level="error")
            status, headers, body = _json(500, {"error": "The chat is unavailable."})
        except FlowError as error:
            status, headers, body = _json(400, {"error": str(error)})
        finally:
            self._requests -= 1
        headers = {**_ALWAYS, **headers, "content-length": str(len(body))}
        pairs = [(name.encode(), value.encode()) for name, value in headers.items()]
        await send({"type": "http.response.start", "status": status, "headers": pairs})
        await send({"type": "http.response.body", "body": body})

    async def _serve(self, scope: Any, receive: Receive) -> Answer:
        headers = dict(scope["headers"])
        if scope["path"].strip("/").lower() != scope["root_path"].strip("/").lower():
            raise _RefusedError(404, "Page not found.")
        if scope["method"] in ("GET", "HEAD"):
            return await _page(headers)
        if scope["method"] != "POST":
            raise _RefusedError(
                405, f"Method {scope['method']} is not allowed; expected GET or POST."
            )
        if self._requests > MAX_REQUESTS:
            raise _RefusedError(503, "The chat has too many active users. Try again shortly.")
        secret = headers.get(b"x-chat-visitor", b"")
        if not _VISITOR.fullmatch(secret):
            raise _RefusedError(401, "The X-Chat-Visitor header must contain 32 to 64 hex digits.")
        visitor = hashlib.sha256(secret).hexdigest()
        name, args = _question(await self._body(headers, receive))
        if name == "say":
            self._count_message(visitor)
        return _json(200, {"value": await ChatBackend(self._chat, visitor).question(name)(**args)})

    async def _body(self, headers: Mapping[bytes, bytes], receive: Receive) -> bytes:
        length = headers.get(b"content-length", b"").decode("latin-1")
        try:
            async with asyncio.timeout(BODY_S):
                return await read_all(receive, self._max_bytes, length) or b""
        except TimeoutError:
            raise _RefusedError(408, f"The request timed out after {BODY_S:g} s.") from None
        except TooLargeError:
            text = f"The request is larger than {self._max_bytes:,} bytes."
            raise _RefusedError(413, text) from None

    def _count_message(self, visitor: str) -> None:
        now_s = self._chat.ctx.now()
        if self._visitor_rate.wait_s(visitor, now_s) or self._total_rate.wait_s("", now_s):
            raise _RefusedError(429, "Too many messages. Wait a minute and try again.")
        self._visitor_rate.count(visitor, now_s)
        self._total_rate.count("", now_s)


async def _page(headers: Mapping[bytes, bytes]) -> Answer:
    try:
        policy, page, compressed = await asyncio.to_thread(_document)
    except OSError:
        raise _RefusedError(500, "The page has not been built. Run `make build`.") from None
    own = {"content-type": "text/html; charset=utf-8", "content-security-policy": policy}
    if b"gzip" in headers.get(b"accept-encoding", b""):
        return 200, {**own, "content-encoding": "gzip"}, compressed
    return 200, own, page


def _question(body: bytes) -> tuple[str, dict[str, Any]]:
    try:
        request = json.loads(body)
    except ValueError, RecursionError:
        request = None
    match request:
        case {"name": str(name), "args": dict(args)} if name in (
            *READ_OPERATIONS,
            *WRITE_OPERATIONS,
        ):
            return name, args
    names = ", ".join(sorted((*READ_OPERATIONS, *WRITE_OPERATIONS)))
    raise FlowError(
        f'Expected JSON such as {{"name": NAME, "args": {{…}}}}, where NAME is one of {names}.'
    )


def _json(status: int, value: Any) -> Answer:
    again = {"retry-after": "60"} if status in (429, 503) else {}
    return status, {"content-type": "application/json", **again}, json.dumps(value).encode()
