"""Builds the Express-style ``req`` properties that flows see for a request; no I/O."""

import re
from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import unquote

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.services.network.query import parse_query
from vgd_kernel.toolkit.values.typed_inputs import parse_json

BODY_METHODS = frozenset({"post", "put", "patch", "delete"})
"""Methods of http in nodes whose body is read."""

_ONCE = frozenset(
    {
        "age", "authorization", "content-length", "content-type", "etag", "expires", "from", "host",
        "if-modified-since", "if-unmodified-since", "last-modified", "location", "max-forwards",
        "proxy-authorization", "referer", "retry-after", "server", "user-agent",
    }
)  # fmt: skip

_JUPYTER_COOKIE = re.compile(rb'\s*(jupyterhub-|(username-[^=]*|_xsrf|service-vgd[^=]*)="?2\|)')
"""The login and XSRF cookies of Jupyter Server and JupyterHub; Tornado's values begin with 2|."""


def without_jupyter_cookies(headers: Iterable[tuple[bytes, bytes]]) -> list[tuple[bytes, bytes]]:
    """Return headers without Jupyter's cookies, which browsers send to every port of its host.

    >>> without_jupyter_cookies([(b"cookie", b'username-localhost-8888="2|1:0|x"; cart=3')])
    [(b'cookie', b'cart=3')]
    """
    result = []
    for name, value in headers:
        if name != b"cookie":
            result.append((name, value))
        elif rest := [pair for pair in value.split(b";") if not _JUPYTER_COOKIE.match(pair)]:
            result.append((name, b";".join(rest).lstrip()))
    return result


def read_headers(raw: Iterable[tuple[bytes, bytes]]) -> dict[str, Any]:
    """Return headers as Node.js joins them: some once, cookies by ``; ``, the rest by ``, ``."""
    headers: dict[str, Any] = {}
    for name_bytes, value_bytes in raw:
        name, value = name_bytes.decode("latin-1").lower(), value_bytes.decode("latin-1")
        if name == "set-cookie":
            headers.setdefault(name, []).append(value)
        elif name not in headers:
            headers[name] = value
        elif name not in _ONCE:
            headers[name] += ("; " if name == "cookie" else ", ") + value
    return headers


def read_cookies(header: str) -> dict[str, Any]:
    """Return the cookies of a header; the first of a name counts, ``j:`` starts JSON.

    >>> read_cookies('a=1; b="x%20y"; a=2')
    {'a': '1', 'b': 'x y'}
    """
    cookies: dict[str, Any] = {}
    for pair in header.split(";"):
        name, equal, value = pair.partition("=")
        name, value = name.strip(), value.strip()
        if equal and name not in cookies:
            text = unquote(value[1:-1] if value[:1] == '"' == value[-1:] and value[1:] else value)
            cookies[name] = _cookie_value(text)
    return cookies


def _cookie_value(text: str) -> Any:
    if text.startswith("j:"):
        try:
            return parse_json(text[2:])
        except ExpressionError:
            return text
    return text


def describe(
    scope: Mapping[str, Any],
    path: str,
    pattern: str,
    params: dict[str, str],
    headers: dict[str, Any],
    root: str = "",
) -> dict[str, Any]:
    """Return the properties of a request; ``path`` is the part below ``root``."""
    query: str = scope["query_string"].decode("latin-1")
    url = f"{path}?{query}" if query else path
    address, port = scope.get("client") or ("", 0)
    host = str(headers.get("host", ""))
    return {
        "method": scope["method"],
        "url": url,
        "originalUrl": root + url,
        "baseUrl": root,
        "path": path,
        "params": params,
        "query": parse_query(query) if query else {},
        "body": {},
        "headers": headers,
        "cookies": read_cookies(headers["cookie"]) if "cookie" in headers else {},
        "signedCookies": {},
        "httpVersion": scope.get("http_version", "1.1"),
        "hostname": host.partition(":")[0] if host[:1] != "[" else host.partition("]")[0] + "]",
        "ip": address,
        "ips": [],
        "protocol": scope.get("scheme", "http"),
        "secure": scope.get("scheme") == "https",
        "subdomains": [],
        "xhr": str(headers.get("x-requested-with", "")).lower() == "xmlhttprequest",
        "route": {"path": pattern},
        "socket": {"remoteAddress": address, "remotePort": port},
        "connection": {"remoteAddress": address, "remotePort": port},
    }
