"""Helpers that build and chain the middleware (*layers*) of the flows' HTTP port."""

import posixpath
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Any

from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.routes import below
from vgd_kernel.toolkit.net.http import AsgiApp

Layer = Callable[[Any, Receive, Send, AsgiApp], Awaitable[None]]
"""An ASGI application that also receives the next application in the chain."""

NEXT = "vgd.next"
"""The scope key of the fallback application for requests that an app does not serve."""

TRANSPORT = "vgd.transport"
"""Key of a WebSocket's ``state``: its connection, unless it came through a tunnel."""


def chain(layers: Sequence[Layer], last: AsgiApp) -> AsgiApp:
    """Return an application that passes requests through layers, in their order."""
    if not layers:
        return last
    first, rest = layers[0], chain(layers[1:], last)
    return lambda scope, receive, send: first(scope, receive, send, rest)


def as_prefix(root: str) -> str:
    """Normalize a root such as ``api/`` to ``/api``, and ``/`` to an empty string."""
    return f"/{root.strip('/')}".rstrip("/")


def is_below(prefix: str, scope: Any) -> bool:
    """Return whether a request is below a prefix, however its path is spelled.

    >>> is_below("/api", {"path": "/x/..//API/a"}), is_below("/api", {"path": "/apis"})
    (True, False)
    """
    path = scope["path"]
    spellings = (
        path,
        posixpath.normpath(f"/{path.lstrip('/')}"),
        scope.get("raw_path", b"").decode("latin-1"),
    )
    return any(below(prefix, each) for each in spellings)


def only_below(root: str, layer: Layer) -> Layer:
    """Return a layer that applies only below a path."""
    prefix = as_prefix(root)

    def limited(scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> Awaitable[None]:
        if is_below(prefix, scope):
            return layer(scope, receive, send, proceed)
        return proceed(scope, receive, send)

    return limited


def adding_headers(send: Send, headers: Iterable[tuple[str, str]]) -> Send:
    """Return a ``send`` that adds headers to a response that lacks them, and always cookies."""
    more = [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in headers]

    def adding(event: dict[str, Any]) -> Awaitable[None]:
        if event["type"] == "http.response.start":
            own = list(event.get("headers", ()))
            names = {name.lower() for name, _ in own} - {b"set-cookie"}
            event = {**event, "headers": [*(pair for pair in more if pair[0] not in names), *own]}
        return send(event)

    return adding if more else send
