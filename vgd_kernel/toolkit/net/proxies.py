"""Chooses the proxy for a URL.

The environment variables are curl's: ``http_proxy``, ``https_proxy``, ``all_proxy`` and
``no_proxy``. Lowercase names take precedence.
"""

import re
from collections.abc import Callable, Iterable
from typing import Any
from urllib.parse import urlsplit

from vgd_kernel.toolkit.js.values import to_text

_PORTS = {"http": 80, "https": 443, "ws": 80, "wss": 443}
_WITH_PORT = re.compile(r"(.+):(\d+)\Z")


def proxy_of(url: str, env: Callable[[str], Any]) -> str:
    """Return the URL of the proxy that the environment names for a URL, empty for none."""

    def variable(name: str) -> str:
        value = env(name) or env(name.upper())
        return to_text(value) if value else ""

    scheme = url.partition("://")[0].lower()
    if is_direct(url, re.split(r"[,\s]", variable("no_proxy"))):
        return ""
    proxy = variable(f"{scheme}_proxy") or variable("all_proxy")
    return proxy if not proxy or "://" in proxy else f"{scheme}://{proxy}"


def is_direct(url: str, hosts: Iterable[str]) -> bool:
    """Return whether a URL bypasses the proxy.

    >>> is_direct("http://a.example.com:81/", [".example.com:80"]), is_direct("http://x/", ["*"])
    (False, True)
    """
    try:
        parts = urlsplit(url)
        host, port = parts.hostname or "", parts.port or _PORTS.get(parts.scheme, 0)
        host = f"[{host}]" if ":" in host else host
    except ValueError:
        return True
    for text in hosts:
        item = text.strip().lower()
        with_port = _WITH_PORT.match(item)
        name = with_port[1] if with_port else item
        if not name or (with_port and int(with_port[2]) not in (0, port)):
            continue
        if name[0] in ".*":
            if host.endswith(name.removeprefix("*")):
                return True
        elif host == name:
            return True
    return False
