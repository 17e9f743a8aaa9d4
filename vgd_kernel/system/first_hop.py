"""Identifies the sender of a request at the port where it arrives, for `http_access`.

Only there can the kernel name the peer's account, and only there is the owner's token. The result
is stored in the scope under `SENDER`, which tunnels pass on and no client can set.

A *link* has ``/~vgd-SIGNATURE`` before its path, and stands for the owner's account below that one
path. It takes the place of a cookie, which browsers would send to other accounts' ports too, and it
carries over to the relative URLs of a page.
"""

import asyncio
import hmac
import secrets
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, unquote, urlsplit

from vgd_kernel.system.accounts import can_check_accounts, is_own_account
from vgd_kernel.system.files import locked, write_private
from vgd_kernel.system.host import state_home, whole_environment
from vgd_kernel.system.http import TooLargeError, read_all
from vgd_kernel.system.http_access import TOKEN_FORM, Refusal, Request, Response, are_equal, respond
from vgd_kernel.toolkit.net.http import LINK_PREFIX, SENDER, AsgiApp
from vgd_kernel.toolkit.net.loopback import is_loopback

CONNECTION = "vgd.connection"
"""Key of a request's ``state``: a dictionary that lasts as long as its connection."""

MAX_SEGMENTS = 8
"""A link signs at most this many segments of its path, which limits the work of checking it."""

_PREFIX = "vgd_"
"""Tells the token from a webhook's own, for which no file has to be read."""

_BEARER = f"Bearer {_PREFIX}".encode()
_FORMS = (TOKEN_FORM.encode(), f"{TOKEN_FORM}=all".encode())
_FORM_BYTES = 1024


def token_file() -> Path:
    return state_home(whole_environment()) / "visualgriddev" / "access-token"


def owner_token() -> str:
    """Return the token of this account's servers, and create it on first use."""
    file = token_file()
    with locked(file.with_suffix(".lock")):
        if not _stored_token():
            write_private(file, (_PREFIX + secrets.token_urlsafe(32)).encode())
        return _stored_token()


def _stored_token() -> str:
    """Read the token anew, so that deleting its file revokes it; empty if there is none."""
    try:
        return token_file().read_text("ascii").strip()
    except OSError, ValueError:
        return ""


def owner_link(url: str) -> str:
    """Return a URL of this machine, as a link if the system cannot check accounts."""
    parts = urlsplit(url)
    if can_check_accounts() or not is_loopback(parts.hostname or ""):
        return url
    signed = unquote(parts.path).partition("/:")[0]  # what follows is a parameter
    return parts._replace(path=_link_prefix(owner_token(), signed) + parts.path).geturl()


def _link_prefix(token: str, path: str) -> str:
    signed = "/".join(path.rstrip("/").split("/")[: MAX_SEGMENTS + 1])
    return LINK_PREFIX + hmac.digest(token.encode(), signed.encode(), "sha256")[:16].hex()


class FirstHop:
    """An ASGI application that identifies each request's sender, and passes it on."""

    def __init__(self, app: AsgiApp, *, trusts_account: bool = True) -> None:
        self._app = app
        self._trusts_account = trusts_account

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        if scope["query_string"] in _FORMS and scope.get("method") == "POST":
            await respond(send, await _redeem_form(scope, receive))
            return
        scope[SENDER] = "account" if self._trusts_account and _is_from_account(scope) else ""
        if scope["raw_path"].startswith(LINK_PREFIX.encode()):
            _follow_link(scope, await asyncio.to_thread(_stored_token))
        for name, value in scope["headers"]:
            if name == b"authorization" and value.startswith(_BEARER):
                if await _is_token(value.decode("latin-1").removeprefix("Bearer ")):
                    scope[SENDER] = "token"
                break
        await self._app(scope, receive, send)


def _is_from_account(scope: Any) -> bool:
    known = scope.get("state", {}).get(CONNECTION, {})
    if not known:
        client, server = scope.get("client"), scope.get("server")
        is_local = client and server and is_loopback(client[0])
        known["is_own"] = bool(is_local) and is_own_account(client, server)
    return bool(known["is_own"])


async def _is_token(text: str) -> bool:
    token = await asyncio.to_thread(_stored_token)
    return bool(token) and are_equal(text.strip(), token)


def _follow_link(scope: Any, token: str) -> None:
    """Move a valid link's prefix from the path to ``root_path``."""
    prefix = "/" + scope["raw_path"].decode("latin-1").split("/", 2)[1]
    path = scope["path"].removeprefix(prefix)
    segments = path.split("/")[: MAX_SEGMENTS + 1]
    parents = ("/".join(segments[: count + 1]) for count in range(len(segments)))
    if token and any(are_equal(prefix, _link_prefix(token, parent)) for parent in parents):
        raw_path = scope["raw_path"][len(prefix) :]
        scope.update(path=path or "/", raw_path=raw_path or b"/", root_path=prefix)
        scope[SENDER] = "link"


async def _redeem_form(scope: Any, receive: Any) -> Response:
    """Redirect a browser that has entered the token to a link for its page."""
    is_for_all = scope["query_string"] != _FORMS[0]
    try:
        body = await read_all(receive, _FORM_BYTES) or b""
    except TooLargeError:
        body = b""
    token = parse_qs(body.decode("latin-1")).get("token", [""])[0].strip()
    if not await _is_token(token):
        text = "The token is wrong. Run `vgd token` on the machine that serves this address."
        refusal = Refusal(403, text, takes_token=True)
        return refusal.response(Request(scope), for_all_paths=is_for_all)
    prefix = _link_prefix(token, "" if is_for_all else scope["path"])
    return 303, {"location": prefix + scope["raw_path"].decode("latin-1")}, b""
