"""Admin API requests, and response helpers that match Express."""

import base64
import hashlib
import http
import re
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.services.json_text import read_json, write_json
from vgd_kernel.services.network.query import parse_query
from vgd_kernel.services.network.responses import Answer
from vgd_kernel.toolkit.values.well_formed import well_formed

LIMIT_BYTES = 200 * 1024 * 1024
"""The body size limit. Node-RED's default ``apiMaxLength`` of 5 MB is too low for big flows."""

_SURROGATE = re.compile(rb"\\u[dD][89a-fA-F]")
"""Matches a surrogate escape, the only way that UTF-8 JSON can contain a lone surrogate."""

_HASH_CHARACTERS = 27
"""Characters of a SHA-1 in base64, without the padding, as Express has it."""


@dataclass(slots=True)
class User:
    """The user of a request.

    Attributes:
        name: Empty for an anonymous user.
        permissions: ``*``, ``read``, or individual ones such as ``flows.write``.
    """

    name: str
    permissions: tuple[str, ...]
    anonymous: bool = False

    def as_json(self) -> dict[str, Any]:
        named = {"anonymous": True} if self.anonymous else {"username": self.name}
        permissions = self.permissions[0] if len(self.permissions) == 1 else list(self.permissions)
        return {**named, "permissions": permissions}


@dataclass(slots=True)
class AdminRequest:
    """A request to the admin API.

    Attributes:
        method: In uppercase.
        path: Relative to the API's root.
        headers: With lowercase names.
        user: None if authentication is off.
    """

    method: str
    path: str
    params: dict[str, str]
    query: dict[str, Any]
    headers: dict[str, Any]
    body: bytes = b""
    user: User | None = field(default=None)

    def data(self) -> Any:
        """Return the body's JSON or form; an empty object when there is neither.

        Raises:
            RefusedError: It cannot be read.
        """
        kind, _, _ = str(self.headers.get("content-type", "")).partition(";")
        kind = kind.strip().lower()
        if not self.body or kind not in ("application/json", "application/x-www-form-urlencoded"):
            return {}
        if len(self.body) > LIMIT_BYTES:
            raise RefusedError(f"The request body is larger than {LIMIT_BYTES} bytes.", status=413)
        if kind != "application/json":
            return parse_query(self.body.decode("utf-8", "replace"))
        try:
            value = read_json(self.body, "the body")
        except FlowSyntaxError as error:
            raise RefusedError(str(error)) from None
        if _SURROGATE.search(self.body):
            value = well_formed(value)
        if not isinstance(value, (dict, list)):
            raise RefusedError(
                "The request body is a single JSON value; expected an object or an array."
            )
        return value

    def fields(self) -> dict[str, Any]:
        """Return the body's object, an empty one when it contains something else; see `data`."""
        value = self.data()
        return value if isinstance(value, dict) else {}


def json_answer(value: Any, status: int = 200) -> Answer:
    return tagged(status, "application/json; charset=utf-8", write_json(value))


def html_answer(text: str) -> Answer:
    return tagged(200, "text/html; charset=utf-8", text.encode())


def status_answer(status: int) -> Answer:
    """Return a response whose body is the status phrase."""
    name = http.HTTPStatus(status).phrase
    return tagged(status, "text/plain; charset=utf-8", name.encode())


def empty_answer(status: int = 204) -> Answer:
    return status, (), b""


def error_answer(error: RefusedError) -> Answer:
    return json_answer({"code": error.code, "message": str(error)}, error.status)


def tagged(status: int, kind: str, body: bytes) -> Answer:
    """Return a response with a media type and an Express-style ETag."""
    digest = hashlib.sha1(body, usedforsecurity=False).digest()
    tag = f'W/"{len(body):x}-{base64.b64encode(digest).decode()[:_HASH_CHARACTERS]}"'
    return status, (("Content-Type", kind), ("ETag", tag)), body
