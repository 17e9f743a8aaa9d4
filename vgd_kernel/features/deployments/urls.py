"""The URLs of a deployment, as the command line and notebooks print them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def url_lines(status: Mapping[str, Any]) -> list[str]:
    """Return a line for each URL in a deployment's JSON; a server of release 0.2.0 sends none.

    >>> url_lines({"urls": [{"kind": "http", "method": "GET", "url": "http://127.0.0.1:1880/a"}]})
    ['GET http://127.0.0.1:1880/a']
    """
    return [f"{each['method'] or each['kind']} {each['url']}" for each in status.get("urls", ())]
