"""Mounts the admin API on the flows' HTTP server, and dispatches its requests."""

import logging
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import Any

from vgd_kernel.features.nodered.admin.access import UnauthorizedError
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.editor_page import SOCKET, EditorPage
from vgd_kernel.features.nodered.admin.request import LIMIT_BYTES, AdminRequest, error_answer
from vgd_kernel.features.nodered.admin.route_table import METRICS, ROUTES, WELCOME, AdminRoute
from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.asgi import Serve, refused_socket
from vgd_kernel.services.network.cors import CorsSettings, with_headers
from vgd_kernel.services.network.query import parse_query
from vgd_kernel.services.network.requests import read_headers
from vgd_kernel.services.network.responses import Answer, Receive
from vgd_kernel.services.network.routes import Match, allowed_methods, below, compile_route
from vgd_kernel.system.http import TooLargeError, prefers_html, read_all
from vgd_kernel.system.http_access import Request
from vgd_kernel.toolkit.net.http import MessageSocket

logger = logging.getLogger(__name__)


class AdminMount:
    """Implements `services.network.asgi.Mount` for the admin API.

    Attributes:
        has_page: It answers at its root; otherwise a static ``index.html`` can.
    """

    def __init__(
        self,
        api: AdminApi,
        root: str,
        cors: CorsSettings | None = None,
        editor: EditorPage | None = None,
    ) -> None:
        """Compile the routes below ``root``; None disables ``cors`` or the ``editor``."""
        self._api = api
        self._cors = cors
        self.has_page = True
        self._root = root.strip("/") and "/" + root.strip("/")
        self._heads: dict[str, list[tuple[AdminRoute, Match]]] = {}
        self._editor = editor
        self._welcome = WELCOME if editor is None else replace(WELCOME, handle=editor.welcome)
        for route in (*ROUTES, *(editor.routes if editor else ())):
            head = route.url.split("/", 2)[1]
            self._heads.setdefault(head, []).append((route, compile_route(route.url)))

    def find(self, method: str, path: str) -> Serve | None:
        """Return the handler for a request, looked up by its first path segment."""
        if self._root:
            path = below(self._root, path)
        candidates = self._heads.get(path[1:].partition("/")[0].lower())
        if candidates is None:
            return None
        route_method = "GET" if method == "HEAD" else method
        for route, match in candidates:
            if route.method == route_method:
                params = match(path)
                if params is not None:
                    return partial(self._serve, route, params)
        if method == "OPTIONS":
            allowed = [route.method for route, match in candidates if match(path) is not None]
            if allowed and self._cors is not None:
                return partial(_preflight, self._cors)
            if allowed:
                return partial(_allow, allowed_methods(allowed))
        return None

    def find_last(self, method: str, path: str) -> Serve | None:
        """Return the fallback handler for the root page or the metrics."""
        if self.has_page and method in ("GET", "HEAD") and path.rstrip("/") == self._root:
            return partial(self._serve, self._welcome, {})
        if method == "GET" and path == self._root + METRICS.url:
            return partial(self._serve, METRICS, {})
        return None

    def find_socket(self, scope: Any) -> Callable[[MessageSocket], Awaitable[None]] | None:
        """Return the handler for the API's or the editor's WebSocket."""
        editor = self._editor if scope["path"] == self._root + SOCKET else None
        if editor is None and scope["path"] != f"{self._root}/comms":
            return None
        if refusal := self._api.access.refusal(scope):
            logger.warning("%s: %s", scope["path"], refusal.text)
            return refused_socket
        if editor is not None:
            return partial(editor.stream, self._api, read_headers(scope["headers"]))
        return self._api.comms.serve

    async def _serve(
        self,
        route: AdminRoute,
        params: dict[str, str],
        scope: Any,
        path: str,
        receive: Receive,
    ) -> Answer | None:
        answer = await self._answer(route, params, scope, path, receive)
        if answer is None or self._cors is None:
            return answer
        return with_headers(answer, self._cors.headers(read_headers(scope["headers"])))

    async def _answer(
        self,
        route: AdminRoute,
        params: dict[str, str],
        scope: Any,
        path: str,
        receive: Receive,
    ) -> Answer | None:
        query = scope["query_string"].decode("latin-1")
        request = AdminRequest(
            method=route.method,
            path=path,
            params=params,
            query=parse_query(query) if query else {},
            headers=read_headers(scope["headers"]),
        )
        if refusal := self._api.access.refusal(scope):
            if not prefers_html(request.headers.get("accept", "")):
                return error_answer(RefusedError(refusal.text, status=403, code="forbidden"))
            status, headers, page = refusal.response(Request(scope), for_all_paths=True)
            return status, tuple(headers.items()), page
        try:
            if route.permission is not None:
                request.user = await self._api.access.authorize(
                    token_of(request), route.permission, request.headers
                )
            if route.method != "GET":
                length = request.headers.get("content-length")
                body = await read_all(receive, LIMIT_BYTES, length)
                if body is None:
                    return None
                request.body = body
            answer = await route.handle(self._api, request)
        except UnauthorizedError as error:
            return _unauthorized(error)
        except RefusedError as error:
            return error_answer(error)
        except TooLargeError as error:
            return error_answer(RefusedError(str(error), status=413))
        except PlatformError as error:
            logger.warning("%s %s: %s", request.method, path, error)
            return error_answer(RefusedError(str(error)))
        except Exception as error:
            logger.exception("%s %s failed", request.method, path)
            return error_answer(RefusedError(f"{type(error).__name__}: {error}", status=500))
        return _apply_etag(answer, request)


def token_of(request: AdminRequest) -> str | None:
    """Return the token of a request: in its header or its query (RFC 6750)."""
    scheme, _, token = str(request.headers.get("authorization", "")).partition(" ")
    if scheme.lower() == "bearer" and token.strip():
        return token.strip()
    in_query = request.query.get("access_token")
    return in_query if isinstance(in_query, str) else None


def _unauthorized(error: UnauthorizedError) -> Answer:
    if not error.challenge:
        return 401, (), b""
    return 401, (("WWW-Authenticate", error.challenge),), b"Unauthorized"


async def _preflight(cors: CorsSettings, scope: Any, path: str, receive: Receive) -> Answer:
    return cors.preflight(read_headers(scope["headers"]))


async def _allow(text: str, scope: Any, path: str, receive: Receive) -> Answer:
    kind = ("Content-Type", "text/html; charset=utf-8")
    return 200, (("Allow", text), kind), text.encode()


def _apply_etag(answer: Answer, request: AdminRequest) -> Answer:
    """Return 304 if the client's ETag matches the response."""
    known = request.headers.get("if-none-match")
    if known is None or request.method != "GET" or answer[0] != 200:
        return answer
    tags = {tag.strip() for tag in str(known).split(",")}
    etags = tuple((name, value) for name, value in answer[1] if name == "ETag")
    return (304, etags, b"") if etags and (etags[0][1] in tags or "*" in tags) else answer
