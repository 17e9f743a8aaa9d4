"""The OpenAPI 3.1 document of an offer."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from vgd_kernel.features.agents.offering.catalogue import Entry
from vgd_kernel.features.agents.offers import Terms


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


def describe(terms: Terms, tools: Sequence[Entry], url: str, *, is_locked: bool) -> dict[str, Any]:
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
