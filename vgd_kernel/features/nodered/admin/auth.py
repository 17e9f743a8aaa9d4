"""``/auth``: issues and revokes tokens (OAuth 2, resource owner password grant).

Source: Node-RED, ``editor-api/lib/auth/index.js``; RFC 6749, section 4.3 and 5.2.
"""

from typing import Any

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, empty_answer, json_answer
from vgd_kernel.features.nodered.runtime.errors import NotFoundError, RefusedError
from vgd_kernel.services.network.responses import Answer

CLIENTS = frozenset({"node-red-editor", "node-red-admin"})
"""The allowed OAuth clients; their secret is ``not_available``, as in Node-RED."""

_SECRET = "not_available"  # noqa: S105 - it is no secret


async def get_login(api: AdminApi, request: AdminRequest) -> Answer:
    """Describe the login form; return an empty object if no login is needed."""
    if not api.access.has_users:
        return json_answer({})
    prompts = [
        {"id": "username", "type": "text", "label": "user.username"},
        {"id": "password", "type": "password", "label": "user.password"},
    ]
    return json_answer({"type": "credentials", "prompts": prompts})


async def post_token(api: AdminApi, request: AdminRequest) -> Answer:
    """Exchange name and password for a token."""
    if not api.access.has_users:
        raise NotFoundError(
            "Login is not required because no users are configured. Send requests without logging "
            "in."
        )
    body = request.fields()
    secret = body.get("client_secret") or _SECRET
    if body.get("client_id") not in CLIENTS or secret != _SECRET:
        return 401, (), b"Unauthorized"
    if body.get("grant_type") != "password":
        return _failed(501, "unsupported_grant_type", "grant_type must be password")
    username, password = body.get("username"), body.get("password")
    if not isinstance(username, str) or not isinstance(password, str):
        return _failed(400, "invalid_request", "username and password are required")
    scope = _scope(body.get("scope"))
    try:
        session = await api.access.log_in(username, password, str(body["client_id"]), scope)
    except RefusedError as error:
        return _failed(500, "server_error", str(error))
    if session is None:
        return _failed(403, "invalid_grant", "Invalid resource owner credentials.")
    token, lifetime = session
    answer = {"access_token": token, "expires_in": int(lifetime), "token_type": "Bearer"}
    status, headers, data = json_answer(answer)
    return status, (*headers, ("Cache-Control", "no-store"), ("Pragma", "no-cache")), data


async def post_revoke(api: AdminApi, request: AdminRequest) -> Answer:
    if not api.access.is_guarded:
        raise NotFoundError("Login is not required because no users are configured.")
    await api.access.revoke(str(request.fields().get("token", "")))
    return empty_answer(200)


def _failed(status: int, error: str, description: str) -> Answer:
    return json_answer({"error": error, "error_description": description}, status)


def _scope(value: Any) -> tuple[str, ...]:
    """Parse the requested permissions from a space-separated string or a list."""
    if isinstance(value, str):
        return tuple(value.split())
    return tuple(str(item) for item in value) if isinstance(value, list) else ()
