"""Derives a JupyterHub's bind URL and public URL from its configuration.

The address is set by ``bind_url``, or by ``ip``, ``port`` and ``base_url``. If any of those three
is set, JupyterHub rebuilds ``bind_url`` from all three, and ``ip`` defaults to all interfaces.
So ``base_url`` beside a ``bind_url`` on loopback would open the hub to the network.
"""

from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit

from vgd_kernel.model.errors import PlatformError

PARTS = ("ip", "port", "base_url")


def bind_url(section: Mapping[str, Any]) -> str:
    """Return the ``bind_url`` of ``c.JupyterHub``, with the parts that are set separately.

    >>> bind_url({"bind_url": "http://127.0.0.1:8000", "base_url": "jupyter"})
    'http://127.0.0.1:8000/jupyter/'
    >>> bind_url({"bind_url": "https://[::1]:8000/a", "port": 9000})
    'https://[::1]:9000/a/'

    Raises:
        PlatformError: It names two different paths.
    """
    own = {name: value for name, value in section.items() if isinstance(value, str | int)}
    url = urlsplit(str(own.get("bind_url", "http://:8000")))
    place = url.netloc
    if "ip" in own or "port" in own:
        host = str(own.get("ip", url.hostname or ""))
        port = own.get("port", url.port or (443 if url.scheme == "https" else 80))
        place = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    in_url, base = base_path(url.path), base_path(str(own.get("base_url", url.path)))
    if in_url not in ("/", base):
        raise PlatformError(
            f"c.JupyterHub.base_url is {base}, but the path of hub_address or bind_url is "
            f"{in_url}. Set only one of them."
        )
    return f"{url.scheme}://{place}{base}"


def base_path(path: str) -> str:
    """Return a path with a slash at both ends."""
    return f"/{path.strip('/')}/" if path.strip("/") else "/"


def public_url(section: Mapping[str, Any]) -> str:
    """Return ``c.JupyterHub.public_url`` as JupyterHub completes it; empty if it is not set."""
    address = section.get("public_url")
    if not address or not isinstance(address, str):
        return ""
    url = urlsplit(address if "://" in address else f"https://{address}")
    path = url.path.strip("/") or urlsplit(bind_url(section)).path
    return f"{url.scheme}://{url.netloc}{base_path(path)}"
