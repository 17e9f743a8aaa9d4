"""Serves an offer over A2A: the card, JSON-RPC at ``/a2a`` and HTTP+JSON at ``/a2a/rest``."""

from __future__ import annotations

import contextlib
import hashlib
import json
from collections.abc import AsyncIterator
from email.utils import formatdate
from functools import partial
from typing import Any

from a2a.server.context import ServerCallContext
from a2a.server.routes import create_jsonrpc_routes, create_rest_routes
from a2a.server.routes.common import DefaultServerCallContextBuilder
from starlette.applications import Starlette
from starlette.datastructures import Headers
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from vgd_kernel.features.agents.offering.a2a_formats import (
    is_legacy,
    with_final_mark,
    with_legacy_fields,
)
from vgd_kernel.features.agents.offering.a2a_handler import Handler
from vgd_kernel.features.agents.offering.a2a_push import Pusher, PushGuard
from vgd_kernel.features.agents.offering.a2a_tasks import Tasks
from vgd_kernel.features.agents.offering.catalogue import Entry
from vgd_kernel.features.agents.offering.context import BASE, CALLER, CARD, STRICT_CARD, Offering
from vgd_kernel.model.net.http import AsgiApp

_MODES = ["text/plain", "application/json"]
_OWN_TYPE = b"application/a2a+json"
_BINDINGS = (("JSONRPC", "/a2a", "1.0"), ("HTTP+JSON", "/a2a/rest", "1.0"))


class _Contexts(DefaultServerCallContextBuilder):
    def build(self, request: Request) -> ServerCallContext:
        context = super().build(request)
        context.state[CALLER] = request.scope[CALLER].name
        return context


@contextlib.asynccontextmanager
async def serving(offering: Offering) -> AsyncIterator[AsgiApp]:
    """Yield the application."""
    guard = PushGuard(offering.terms.push_hosts)
    pusher = Pusher(offering.ctx, guard)
    tasks = Tasks(offering, pusher)
    handler, contexts = Handler(offering, tasks, guard), _Contexts()
    changed_s: dict[str, float] = {}

    async def card(request: Request, *, is_strict: bool = False) -> Response:
        skills = [_skill(entry) for entry in await offering.catalogue.entries("tool")]
        if (version := json.dumps(skills)) not in changed_s:
            changed_s.clear()
            changed_s[version] = offering.ctx.time()
        fields = _card(offering, request, skills)
        is_strict = is_strict or not is_legacy(request.headers)
        body = json.dumps(fields if is_strict else with_legacy_fields(fields)).encode()
        headers = {
            "ETag": f'"{hashlib.sha256(body).hexdigest()[:32]}"',
            "Last-Modified": formatdate(changed_s[version], usegmt=True),
            "Cache-Control": "private, max-age=60",
            "Vary": "A2A-Version",
        }
        if request.headers.get("if-none-match") == headers["ETag"]:
            return Response(None, 304, headers)
        return Response(body, 200, headers, "application/json")

    routes = [
        Route(CARD, card),
        Route(STRICT_CARD, partial(card, is_strict=True)),
        *create_jsonrpc_routes(handler, "/a2a", contexts, enable_v0_3_compat=True),
        *create_jsonrpc_routes(handler, "/a2a/", contexts, enable_v0_3_compat=True),
        *create_rest_routes(handler, contexts, enable_v0_3_compat=True, path_prefix="/a2a/rest"),
    ]
    try:
        yield partial(_by_media_type, Starlette(routes=routes))
    finally:
        tasks.close()
        await pusher.close()


async def _by_media_type(app: AsgiApp, scope: Any, receive: Any, send: Any) -> None:
    """Reject non-JSON JSON-RPC; use A2A's media type only for clients that name it."""
    headers = dict(scope["headers"])
    sent = headers.get(b"content-type", b"").lower()
    if scope["path"].rstrip("/").endswith("/a2a") and sent and b"json" not in sent:
        error = {
            "code": -32005,
            "message": "The request body is not JSON; expected application/json.",
        }
        await JSONResponse({"jsonrpc": "2.0", "id": None, "error": error})(scope, receive, send)
        return

    async def send_plain(message: Any) -> None:
        if message["type"] == "http.response.start":
            plain = {(b"content-type", _OWN_TYPE): (b"content-type", b"application/json")}
            message["headers"] = [plain.get(pair, pair) for pair in message["headers"]]
        elif message.get("more_body") and is_legacy(Headers(scope=scope)):
            message["body"] = with_final_mark(message["body"])
        await send(message)

    knows_own = _OWN_TYPE in sent + headers.get(b"accept", b"")
    await app(scope, receive, send if knows_own else send_plain)


def _card(offering: Offering, request: Request, skills: list[dict[str, Any]]) -> dict[str, Any]:
    terms, base = offering.terms, request.scope[BASE]
    card: dict[str, Any] = {
        "name": terms.name,
        "description": terms.description or (skills[0]["description"] if skills else terms.name),
        "version": "1",
        "supportedInterfaces": [
            {"url": base + path, "protocolBinding": binding, "protocolVersion": version}
            for binding, path, version in _BINDINGS
        ],
        "capabilities": {"streaming": True, "pushNotifications": True},
        "defaultInputModes": _MODES,
        "defaultOutputModes": _MODES,
        "skills": skills,
    }
    if terms.key or request.scope[CALLER].is_by_server:
        card["securitySchemes"] = {"token": {"httpAuthSecurityScheme": {"scheme": "Bearer"}}}
        card["securityRequirements"] = [{"schemes": {"token": {"list": []}}}]
    return card


def _skill(entry: Entry) -> dict[str, Any]:
    """Return a tool as a skill; a card has no place for a schema, so the description has it."""
    properties = entry.schema.get("properties", {})
    takes_text = len(entry.schema.get("required") or properties) <= 1
    schema = json.dumps(entry.schema, ensure_ascii=False)
    return {
        "id": entry.name,
        "name": entry.name.replace("_", " "),
        "description": entry.description + ("" if takes_text else f"\nSend JSON: {schema}"),
        "tags": ["flow", *properties],
        "inputModes": _MODES if takes_text else _MODES[1:],
    }
