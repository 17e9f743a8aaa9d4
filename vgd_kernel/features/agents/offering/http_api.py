"""Serves published tools over HTTP: ``POST /tools/NAME``, ``/calls/ID`` for questions, OpenAPI."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Sequence
from typing import Any
from urllib.parse import quote

import msgspec
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.routing import Route

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.offering.access_control import RefusalError
from vgd_kernel.features.agents.offering.calls import BASE, CALLER, IncomingCall, Offering
from vgd_kernel.features.agents.offering.catalogue import Entry, UnknownEntryError
from vgd_kernel.features.agents.offering.responses import Answer, answer_from
from vgd_kernel.features.agents.offers import OfferSettings
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.tools import TRUNCATED
from vgd_kernel.toolkit.net.http import AsgiApp
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

_STATUS = {"EINVAL": 400, "EDENIED": 403, "ECANCELED": 409, "ESTOPPED": 503, "ETIMEDOUT": 504}
"""The HTTP status for each error code of a failed call; 500 for any other."""


@contextlib.asynccontextmanager
async def serving(offering: Offering) -> AsyncIterator[AsgiApp]:
    """Yield the application."""
    api = _Api(offering)
    routes = [
        Route("/openapi.json", api.openapi),
        Route("/tools/{name}", api.begin, methods=["POST"]),
        Route("/calls/{id}", api.resume, methods=["GET", "POST", "DELETE"]),
    ]
    yield Starlette(routes=routes, exception_handlers={FlowError: _refused})


async def _refused(request: Request, error: Exception) -> Response:
    if isinstance(error, RefusalError):
        return JSONResponse({"error": str(error)}, error.status, error.headers)
    return JSONResponse({"error": str(error)}, 404 if isinstance(error, UnknownEntryError) else 400)


class _Api:
    def __init__(self, offering: Offering) -> None:
        self._offering = offering
        self._calls = offering.calls

    async def openapi(self, request: Request) -> Response:
        tools, terms = await self._offering.catalogue.entries("tool"), self._offering.terms
        is_locked = bool(terms.key) or request.scope[CALLER].is_by_server
        return JSONResponse(describe(terms, tools, request.scope[BASE], is_locked=is_locked))

    async def begin(self, request: Request) -> Response:
        entry = await self._offering.catalogue.find("tool", request.path_params["name"])
        call = self._calls.new(
            entry,
            await _body(request),
            caller=request.scope[CALLER].name,
            request={"protocol": "http"},
            session=request.query_params.get("session", "")[:200],
            trace=TraceContext.parse(request.headers),
        )
        self._calls.send(call, entry)
        return await self._follow(request, call)

    async def resume(self, request: Request) -> Response:
        call = self._calls.get(request.path_params["id"], request.scope[CALLER].name, "http")
        if call is None:
            raise RefusalError(
                404, "The call was not found. It may have finished. Call the tool again."
            )
        if request.method == "DELETE":
            self._calls.release(call)
            return Response(status_code=204)
        if call.outcome is None and not call.is_asking:
            raise RefusalError(
                409, "The call is in progress, and another request is waiting for it."
            )
        if request.method == "POST" and call.question is not None:
            body = await _body(request)
            if not isinstance(body, dict) or "answer" not in body:
                raise FlowError(
                    'The request body has no answer. Send JSON such as {"answer": "yes"}.'
                )
            await self._calls.answer(call, answer_from(call.question, body["answer"]))
        return await self._follow(request, call)

    async def _follow(self, request: Request, call: IncomingCall) -> Response:
        if "text/event-stream" in request.headers.get("accept", ""):
            events = self._events(request, call)
            return StreamingResponse(events, media_type="text/event-stream")
        leaving = asyncio.create_task(self._cancel_when_left(request, call))
        try:
            while await call.news():
                pass
        finally:
            leaving.cancel()
            await self._rest(call)
        outcome = call.outcome
        if not isinstance(outcome, Answer):
            status, body = _without_answer(request, call)
            return JSONResponse(body, status, {"Location": body["url"]} if status == 202 else {})
        if not isinstance(outcome.value, bytes):
            headers = {"X-Truncated": "true"} if TRUNCATED in outcome.note else {}
            return Response(msgspec.json.encode(outcome.value), 200, headers, "application/json")
        saved = f"attachment; filename*=UTF-8''{quote(outcome.filename or call.name)}"
        return Response(outcome.data, 200, {"Content-Disposition": saved}, outcome.media_type)

    async def _cancel_when_left(self, request: Request, call: IncomingCall) -> None:
        while (await request.receive())["type"] != "http.disconnect":
            pass
        self._calls.cancel(call)

    async def _events(self, request: Request, call: IncomingCall) -> AsyncIterator[bytes]:
        try:
            while news := await call.news():
                yield _event(*news)
        finally:
            await self._rest(call)
        if isinstance(call.outcome, Answer):
            if TRUNCATED in call.outcome.note:
                yield _event("truncated", True)
            yield _event("end", call.outcome.value)
        else:
            status, body = _without_answer(request, call)
            yield _event("question" if status == 202 else "error", body)

    async def _rest(self, call: IncomingCall) -> None:
        if call.is_asking:
            await self._offering.ctx.persist(self._calls.keep(call))
        else:
            self._calls.release(call)


def _without_answer(request: Request, call: IncomingCall) -> tuple[int, dict[str, Any]]:
    if isinstance(error := call.outcome, CallFailedError):
        return _STATUS.get(error.code, 500), {"error": str(error), "code": error.code}
    url = f"{request.scope[BASE]}/calls/{call.id}"
    if (question := call.question) is None:  # answered at the canvas just now
        return 202, {"url": url}
    about = {"choices": list(question.choices), "details": question.details}
    return 202, {"question": question.text, **about, "url": url}


async def _body(request: Request) -> Any:
    data = (await request.body()).removeprefix(b"\xef\xbb\xbf")
    try:
        return msgspec.json.decode(data) if data.strip() else {}
    except (ValueError, RecursionError) as error:
        raise FlowError(
            f"The request body is not valid JSON ({error}); expected a UTF-8 encoded object."
        ) from None


def _event(kind: str, payload: Any) -> bytes:
    return b"event: %s\ndata: %s\n\n" % (kind.encode(), msgspec.json.encode(payload))


# The OpenAPI 3.1 document of an offer.


def _json(schema: Any) -> dict[str, Any]:
    return {"content": {"application/json": {"schema": schema}}}


def _object(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


_TEXT = {"type": "string"}
_QUESTION = _object(
    question=_TEXT, choices={"type": "array", "items": _TEXT}, details={}, url=_TEXT
)
_RESPONSES = {
    "200": {
        "description": (
            "The result. When streamed: text, progress and log events, followed by one end, "
            "question or error event."
        ),
        "content": {"application/json": {"schema": {}}, "text/event-stream": {}, "*/*": {}},
    },
    "202": {"description": "The flow has a question. POST the answer to url.", **_json(_QUESTION)},
    "default": {
        "description": "The request was rejected or failed.",
        **_json(_object(error=_TEXT, code=_TEXT)),
    },
}
_SESSION = {"name": "session", "in": "query", "description": "A conversation.", "schema": _TEXT}
_CALL = {
    "parameters": [{"name": "id", "in": "path", "required": True, "schema": _TEXT}],
    "get": {"summary": "Get the pending question or the result.", "responses": _RESPONSES},
    "post": {
        "summary": "Answer a call's question.",
        "requestBody": {"required": True, **_json({**_object(answer={}), "required": ["answer"]})},
        "responses": _RESPONSES,
    },
    "delete": {"summary": "Cancel a call.", "responses": {"204": {"description": "Done."}}},
}


def describe(
    terms: OfferSettings, tools: Sequence[Entry], url: str, *, is_locked: bool
) -> dict[str, Any]:
    """Return the document for callers who reach the offer at a URL, with a token or without."""
    paths, schemas = {}, {}
    for tool in tools:
        place = f"#/components/schemas/{tool.name}"
        schemas[tool.name] = _moved(tool.schema, place)
        operation = {"operationId": tool.name, "description": tool.description}
        body = {"required": True, **_json({"$ref": place})}
        rest = {"parameters": [_SESSION], "requestBody": body, "responses": _RESPONSES}
        paths[f"/tools/{tool.name}"] = {"post": {**operation, **rest}}
    bearer = {"token": {"type": "http", "scheme": "bearer"}}
    return {
        "openapi": "3.1.0",
        "info": {"title": terms.name, "description": terms.description, "version": "1"},
        "servers": [{"url": url}],
        "paths": {**paths, "/calls/{id}": _CALL},
        "components": {"schemas": schemas, "securitySchemes": bearer if is_locked else {}},
        "security": [{"token": []}] if is_locked else [],
    }


def _moved(schema: Any, place: str) -> Any:
    """Rewrite a schema's internal references for its location in the document."""
    if isinstance(schema, list):
        return [_moved(item, place) for item in schema]
    if not isinstance(schema, dict):
        return schema
    moved = {key: _moved(value, place) for key, value in schema.items()}
    if isinstance(target := moved.get("$ref"), str) and f"{target}/".startswith("#/"):
        moved["$ref"] = place + target[1:]
    return moved
