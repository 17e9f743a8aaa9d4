"""The one rule of access to pages, chats, questions, published tools and the admin API.

`Access.refusal` decides. It does no I/O, because `first_hop` has identified the sender already.
"""

import base64
import hmac
import html
import json
import time
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import unquote

from vgd_kernel.system.http import RateLimiter, is_local_request, is_own_origin, prefers_html
from vgd_kernel.toolkit.net.http import PAGE_KEY, PAGE_USER, SENDER, AsgiApp

WRONG_SECRETS_PER_MINUTE = 10
"""The limit for each client address."""

TOKEN_FORM = "vgd-token"  # noqa: S105 - it is no secret
"""The query with which a refused browser posts the server's token to `first_hop`."""

_CLOSED = (
    "This address opens only for its owner's account on the machine that serves it, or through "
    "the login of Jupyter or the hub. The owner can use the token that `vgd token` prints there. "
    "To admit others, set a password or a token, or make it public."
)
_FORM = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>No access</title>
<main style="font: 16px/1.6 system-ui, sans-serif; max-width: 36rem; margin: 3rem auto">
<h1>No access</h1>
<p>{text}</p>
<form method="post" action="?{query}">
<label>Token <input name="token" type="password" required autofocus></label> <button>Open</button>
</form>
</main>
"""
_FORM_POLICY = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"

Response = tuple[int, dict[str, str], bytes]


class Request:
    """The sender, the address and the lowercase headers of an ASGI request."""

    def __init__(self, scope: Mapping[str, Any]) -> None:
        self.sender: str = scope.get(SENDER, "")
        self.address: str = scope["client"][0] if scope.get("client") else ""
        self.headers: dict[str, str] = {
            name.decode("latin-1").lower(): value.decode("latin-1")
            for name, value in scope["headers"]
        }

    @property
    def is_from_owner(self) -> bool:
        """Whether it has the owner's link, or their account sent it without a proxy."""
        if self.sender == "account":
            return is_local_request(self.address, self.headers)
        return self.sender == "link"

    @property
    def is_cross_site(self) -> bool:
        """Whether a page of another origin has sent it."""
        # no page can add a header to a WebSocket, so this one is a proxy's
        host = self.headers.get("x-forwarded-host") or self.headers.get("host", "")
        return not is_own_origin(self.headers.get("origin"), host.partition(",")[0])

    def secret(self, *, accepts_basic: bool) -> str:
        """Return its bearer token, or the password of Basic authentication with any username."""
        scheme, _, value = self.headers.get("authorization", "").partition(" ")
        data = value.strip(" \t").encode("latin-1")
        try:
            if accepts_basic and scheme.lower() == "basic":
                return base64.b64decode(data).decode().partition(":")[2]
            return data.decode() if scheme.lower() == "bearer" else ""
        except ValueError:
            return ""


class Refusal(NamedTuple):
    """Why a request is refused: status 401 if the route's secret would admit it, else 403."""

    status: int
    text: str
    challenge: str = ""
    takes_token: bool = False

    def response(self, request: Request, *, for_all_paths: bool = False) -> Response:
        """Return it as JSON, or as a form for the server's token if a browser can enter that."""
        headers = {"cache-control": "no-store", "x-content-type-options": "nosniff"}
        if self.takes_token and prefers_html(request.headers.get("accept", "")):
            query = f"{TOKEN_FORM}=all" if for_all_paths else TOKEN_FORM
            page = _FORM.format(text=html.escape(self.text.replace("`", '"')), query=query)
            headers["content-type"] = "text/html; charset=utf-8"
            headers["content-security-policy"] = _FORM_POLICY
            return self.status, headers, page.encode()
        headers["content-type"] = "application/json"
        if self.challenge:
            headers["www-authenticate"] = self.challenge
        return self.status, headers, json.dumps({"error": self.text}).encode()


class Access:
    """Who may use a route; by default only its owner. It is also an `AccessRule`."""

    def __init__(
        self,
        *,
        password: str = "",
        token: str = "",
        is_public: bool = False,
        key: str = "",
        uses_browser_prompt: bool = False,
        limits_guesses: bool = True,
    ) -> None:
        """Set the rules.

        Args:
            password: Is required of all who have neither logged in nor the server's token.
            token: Is required of everyone.
            key: Admits the server's page proxy, which has authorized its user already.
            uses_browser_prompt: Browsers ask for the password themselves (RFC 7617).
            limits_guesses: Wrong secrets lock out an address, which may be that of a whole proxy.
        """
        self.is_token = bool(token)
        self._secret = token or password
        self._is_public = is_public
        self._key = key
        self._is_basic = uses_browser_prompt
        self._limits_guesses = limits_guesses
        self._guesses = RateLimiter(WRONG_SECRETS_PER_MINUTE, strict=True)

    def refusal(self, request: Request, secret: str | None = None) -> Refusal | None:
        """Return why a request is refused, or None. By default, ``secret`` is in its headers."""
        if secret is None:
            secret = request.secret(accepts_basic=self._is_basic)
        # a browser sends the owner's account and a stored password along for any site
        has_own_secret = bool(secret and self._secret) and not self._is_basic
        if request.is_cross_site and not has_own_secret:
            return Refusal(403, "This address does not accept requests from other sites.")
        if not self.is_token and (request.sender == "token" or self._has_key(request)):
            return None
        if self._secret:
            return self._check_secret(request.address, secret)
        if self._is_public or request.is_from_owner:
            return None
        return Refusal(403, _CLOSED, takes_token=True)

    def _check_secret(self, address: str, secret: str) -> Refusal | None:
        name, now_s = "token" if self.is_token else "password", time.monotonic()
        if not secret:
            text = f"This page requires a {name}."
        elif self._limits_guesses and self._guesses.wait_s(address, now_s):
            text = f"There were too many wrong {name}s. Try again in a minute."
        elif are_equal(secret, self._secret):
            return None
        else:
            self._guesses.count(address, now_s)
            text = f"The {name} is wrong."
        basic = 'Basic realm="Password", charset="UTF-8"'
        return Refusal(401, text, basic if self._is_basic else "Bearer")

    def user_of(self, request: Request) -> str:
        """Return the name with which a visitor has logged in at the server or hub, if they have."""
        return unquote(request.headers.get(PAGE_USER, "")) if self._has_key(request) else ""

    def _has_key(self, request: Request) -> bool:
        return bool(self._key) and are_equal(request.headers.get(PAGE_KEY, ""), self._key)

    async def __call__(self, scope: Any, receive: Any, send: Any, proceed: AsgiApp) -> None:
        request = Request(scope)
        refusal = self.refusal(request)
        if refusal is None:
            await proceed(scope, receive, send)
        elif scope["type"] == "websocket":
            await send({"type": "websocket.close"})
        else:
            await respond(send, refusal.response(request))


def are_equal(text: str, secret: str) -> bool:
    """Compare in constant time."""
    return hmac.compare_digest(text.encode("unicode_escape"), secret.encode("unicode_escape"))


async def respond(send: Any, response: Response) -> None:
    status, headers, body = response
    headers = {**headers, "content-length": str(len(body))}
    encoded = [(name.encode(), value.encode()) for name, value in headers.items()]
    await send({"type": "http.response.start", "status": status, "headers": encoded})
    await send({"type": "http.response.body", "body": body})
