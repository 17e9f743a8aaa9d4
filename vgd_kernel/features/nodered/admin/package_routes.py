"""Serves the static files of Node-RED packages, and authenticates their own admin routes.

The files are a package's ``resources``; the routes are those that it adds to ``RED.httpAdmin``.
"""

import asyncio
import re
from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.features.nodered.admin.access import Access, UnauthorizedError
from vgd_kernel.features.nodered.admin.mount import token_of
from vgd_kernel.features.nodered.admin.request import AdminRequest
from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.services.network.config import StaticFolder
from vgd_kernel.services.network.layers import Layer
from vgd_kernel.services.network.query import parse_query
from vgd_kernel.services.network.requests import read_headers
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.routes import below
from vgd_kernel.services.network.static_files import StaticFiles
from vgd_kernel.toolkit.net.http import AsgiApp

_RESOURCE = re.compile(r"/resources/((?:@[^/]+/)?[^/]+)/")


def resources(prefix: str, packages: Callable[[], Mapping[str, Any]]) -> Layer:
    """Return a layer for ``/resources/PACKAGE/FILE``, which needs no login, as in Node-RED."""

    async def layer(scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
        match = _RESOURCE.match(below(prefix, scope["path"]))
        if match and (package := (await asyncio.to_thread(packages)).get(match[1])):
            folder = StaticFolder(path=package.folder / "resources", root=prefix + match[0])
            await StaticFiles(folder)(scope, receive, send, proceed)
        else:
            await proceed(scope, receive, send)

    return layer


async def identify(access: Access, scope: Any) -> dict[str, Any]:
    """Return the sender of a request, or its refusal, for ``RED.auth.needsPermission``."""
    headers = read_headers(scope["headers"])
    query = parse_query(scope["query_string"].decode("latin-1"))
    token = token_of(AdminRequest(scope["method"], scope["path"], {}, query, headers))
    if refusal := access.refusal(scope):
        return {"status": 403, "text": refusal.text}
    try:
        user = await access.authorize(token, "", headers)
    except UnauthorizedError as error:
        return {"challenge": error.challenge}
    except RefusedError as error:
        return {"status": 403, "text": str(error)}
    return {"scope": ["*"]} if user is None else {"scope": user.permissions, "user": user.as_json()}
