"""The ASGI app for published tools: authenticates requests, and routes them to MCP, A2A or HTTP."""

import asyncio
import contextlib
import json
from collections.abc import Awaitable, Callable, Mapping
from importlib import import_module
from typing import Any

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.offering.access_control import Gate, RefusalError
from vgd_kernel.features.agents.offering.calls import (
    BASE,
    CALLER,
    CARD,
    STRICT_CARD,
    Audit,
    Calls,
    Offering,
)
from vgd_kernel.features.agents.offering.catalogue import Catalogue
from vgd_kernel.features.agents.offers import OfferSettings
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.http import TooLargeError, read_all
from vgd_kernel.system.http_access import Request
from vgd_kernel.system.json_schema import import_jsonschema
from vgd_kernel.toolkit.llm.tools import TRUNCATED
from vgd_kernel.toolkit.net.http import AsgiApp, HttpServer, unguarded
from vgd_kernel.toolkit.net.offer_address import address_of_entry

MAX_REQUEST_BYTES = 4 * 1024 * 1024
"""The limit of MCP's SDKs."""

FIRST_LISTING_S = 5.0

_MODULES = {"mcp": "mcp_server", "a2a": "a2a_app", "http": "http_api"}
"""Each has ``serving(offering)``, which yields an ASGI application."""

_PATHS = {"mcp": "/mcp", "a2a": CARD, "http": "/openapi.json"}
"""The entry path of each protocol."""

_BY_SEGMENT = {"mcp": "mcp", "a2a": "a2a", ".well-known": "a2a"} | dict.fromkeys(
    ("openapi.json", "tools", "calls"), "http"
)

Receive = Callable[[], Awaitable[Mapping[str, Any]]]


class OfferService:
    """Implements `vgd_kernel.features.agents.offers.Offers`."""

    def open(self, ctx: Context, terms: OfferSettings) -> None:
        OfferApp(ctx, terms)


class OfferApp:
    """The ASGI application of one offer, and the questions that its node answers."""

    def __init__(self, ctx: Context, terms: OfferSettings) -> None:
        """Listen immediately; requests wait until the protocol libraries are loaded."""
        server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
        path = f"/offers/{address_of_entry({'id': ctx.id, 'name': ctx.name})}"
        if terms.protocols:
            ctx.on_close(server.add_app(path, self, unguarded))  # `Gate` decides, and is audited
        audit = Audit(ctx, f":{server.port}{path}" if terms.protocols else "Python only")
        catalogue = Catalogue(ctx, terms.nodes)
        self._offering = Offering(ctx, terms, catalogue, Calls(ctx, terms, catalogue, audit), audit)
        self._gate = Gate(ctx, terms)
        self._apps: dict[str, AsgiApp] = {}
        self._ready = asyncio.Event()
        ctx.report_starting("loading protocols")
        ctx.spawn(self._serve(), source=True)
        ctx.on_close(self._ready.set)
        ctx.offer("tools", self._tools, reads=True)
        ctx.offer("calls", lambda: list(audit.recent), reads=True)
        ctx.offer("call", self._call)
        ctx.offer("token", self._gate.token)
        ctx.offer("pass", self._gate.server_pass)

    async def _serve(self) -> None:
        offering = self._offering
        try:
            async with contextlib.AsyncExitStack() as stack:
                await asyncio.to_thread(import_module, "jwt")
                await asyncio.to_thread(import_jsonschema)
                with contextlib.suppress(TimeoutError):  # another server that is slow to list
                    await asyncio.wait_for(offering.catalogue.entries(), FIRST_LISTING_S)
                await offering.calls.resume()
                for protocol in offering.terms.protocols:
                    name = f"{__package__}.{_MODULES[protocol]}"
                    module = await asyncio.to_thread(import_module, name)
                    self._apps[protocol] = await stack.enter_async_context(module.serving(offering))
                self._ready.set()
                offering.ctx.report_ready()
                await asyncio.Event().wait()
        except Exception as error:
            offering.ctx.report_fault(str(error) or type(error).__name__)
            raise
        finally:
            self._apps.clear()
            self._ready.set()

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            await send({"type": "websocket.close"})
            return
        await self._ready.wait()
        terms = self._offering.terms
        # RFC 9110, 5.5: "A field value does not include leading or trailing whitespace."
        scope = {
            **scope,
            "headers": [(name, text.strip(b" \t")) for name, text in scope["headers"]],
        }
        request = Request(scope)
        path, who, headers = (
            scope["path"][len(scope["root_path"]) :],
            request.address,
            request.headers,
        )
        try:
            caller = self._gate.identify(request, is_open=path in (CARD, STRICT_CARD))
            who = caller.name
            self._gate.count(caller, request.address)
            receive = await _whole_body(headers, receive)
            if not self._apps:
                raise RefusalError(503, "The flow is not running.", {"Retry-After": "1"})
        except RefusalError as error:
            self._offering.audit.refusal(who, str(error))
            await _reply(send, error.status, {"error": str(error)}, error.headers)
            return
        origin = terms.own_url or f"{scope['scheme']}://{headers.get('host', 'localhost')}"
        base = headers.get("x-vgd-base", "") if caller.is_by_server else ""
        base = base or origin + scope["root_path"]
        app = self._apps.get(_BY_SEGMENT.get(path[1:].partition("/")[0], ""))
        if app is not None:
            await app({**scope, CALLER: caller, BASE: base}, receive, send)
            return
        links = {protocol: base + _PATHS[protocol] for protocol in terms.protocols}
        if path.strip("/") or scope["method"] != "GET":
            text = (
                f"Nothing is published at this path; expected one of {', '.join(links.values())}."
            )
            await _reply(send, 404, {"error": text}, {})
        else:
            await _reply(
                send, 200, {"name": terms.name, "description": terms.description, **links}, {}
            )

    async def _tools(self) -> list[dict[str, Any]]:
        return [
            {"name": entry.name, "description": entry.description, "schema": dict(entry.schema)}
            for entry in await self._offering.catalogue.entries("tool")
        ]

    async def _call(self, tool: str, arguments: Any = None) -> Any:
        """Return what a tool answers; its questions wait for ``run.answer`` or the canvas."""
        await self._ready.wait()
        calls, entry = self._offering.calls, await self._offering.catalogue.find("tool", tool)
        call = calls.new(entry, arguments or {}, caller="owner", request={"protocol": "python"})
        ended = asyncio.Event()
        call.listener = lambda kind, payload: None if call.outcome is None else ended.set()
        try:
            calls.send(call, entry)
            await ended.wait()
        finally:
            calls.release(call)
        if isinstance(call.outcome, CallFailedError):
            raise call.outcome
        assert call.outcome is not None, "it has ended"
        if isinstance(call.outcome.value, bytes):
            raise FlowError(f'"{tool}" returned bytes, but a model requires text or JSON data.')
        if TRUNCATED in call.outcome.note:
            return f"{call.outcome.data.decode()}\n{TRUNCATED}"
        return call.outcome.value


async def _whole_body(headers: Mapping[str, str], receive: Receive) -> Receive:
    """Read the body up to its limit, and return a ``receive`` callable that replays it."""
    try:
        body = await read_all(receive, MAX_REQUEST_BYTES, headers.get("content-length"))
    except TooLargeError:
        text = f"The request is too large; the limit is {MAX_REQUEST_BYTES // 2**20} MB."
        raise RefusalError(413, text) from None
    if body is None:
        raise RefusalError(400, "The caller disconnected before the request was complete.")
    pending = [{"type": "http.request", "body": body, "more_body": False}]

    async def replay() -> Mapping[str, Any]:
        return pending.pop() if pending else await receive()

    return replay


async def _reply(send: Any, status: int, body: Any, headers: Mapping[str, str]) -> None:
    data = json.dumps(body).encode()
    named = {"content-type": "application/json", "content-length": str(len(data)), **headers}
    pairs = [(name.lower().encode(), text.encode()) for name, text in named.items()]
    await send({"type": "http.response.start", "status": status, "headers": pairs})
    await send({"type": "http.response.body", "body": data})
