"""Who may ask a service of models.

With a token, everybody who shows it. Without one the service listens on the loopback interface,
and refuses what a web page of elsewhere makes a browser send there.
"""

from __future__ import annotations

import hmac

from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Receive, Scope, Send

from vgd_kernel.system.http import is_local_host, is_own_origin

OPEN_PATHS = frozenset({"/health", "/v2/health/live", "/v2/health/ready", "/docs", "/openapi.json"})
"""Health probes send no token, and the docs page is where users enter theirs."""


class Gate:
    """ASGI middleware that authenticates requests.

    With a token, requests must present it. Without one, the service listens on the loopback
    interface, and rejects cross-origin requests from web pages.
    """

    def __init__(self, app: ASGIApp, token: str) -> None:
        self._app = app
        self._token = token.encode()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        refusal = None if scope["path"] in OPEN_PATHS else self._refusal(dict(scope["headers"]))
        await (refusal or self._app)(scope, receive, send)

    def _refusal(self, headers: dict[bytes, bytes]) -> JSONResponse | None:
        if self._token:
            scheme, _, token = headers.get(b"authorization", b"").partition(b" ")
            if scheme.lower() == b"bearer" and hmac.compare_digest(token.strip(), self._token):
                return None
            error = "Missing or invalid token. Send the header Authorization: Bearer TOKEN"
            return JSONResponse({"error": error}, 401, {"WWW-Authenticate": "Bearer"})
        host, origin = headers.get(b"host", b"localhost").decode("latin-1"), headers.get(b"origin")
        page = None if origin is None else origin.decode("latin-1")
        if is_local_host(host) and is_own_origin(page, host):
            return None
        error = (
            "This service has no token, so it accepts only requests with a localhost host and "
            "origin. To use it behind a proxy, start it with --token-file."
        )
        return JSONResponse({"error": error}, 403)
