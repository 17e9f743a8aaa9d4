"""Authentication and rate limiting for published tools, in all protocols.

A *token* is a JWT (RFC 7519, HS256) with a caller name and an expiry, signed with the offer's key.
A *pass* is a token for a user whom the Jupyter server has authenticated. It is signed with a secret
that lasts until the node stops, and the server requests it over its link to the worker.
"""

import hashlib
import hmac
import math
import secrets
from collections.abc import Mapping
from dataclasses import dataclass

from vgd_kernel.features.agents.offers import OfferSettings
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.http import RateLimiter
from vgd_kernel.system.http_access import Access, Request

MAX_CALLERS = 10_000
"""Size of the cache of verified tokens; the oldest is evicted."""

PASS_DAYS = 1 / 24

ANONYMOUS, KEY_HOLDER = "anonymous", "key holder"

_CHALLENGE = {"WWW-Authenticate": 'Bearer error="invalid_token"'}


class RefusalError(FlowError):
    """A request that is rejected before it reaches the flow, with its HTTP status and headers."""

    def __init__(self, status: int, text: str, headers: Mapping[str, str] | None = None) -> None:
        super().__init__(text)
        self.status = status
        self.headers = dict(headers or {})


@dataclass(frozen=True, slots=True)
class CallerIdentity:
    """The authenticated identity of a caller.

    Attributes:
        name: From the token; `KEY_HOLDER` with the key itself, `ANONYMOUS` without any.
        ends_s: When the token expires, in epoch seconds.
        is_by_server: The Jupyter server forwarded the request.
    """

    name: str
    ends_s: float = math.inf
    is_by_server: bool = False


class Gate:
    """Authenticates and rate-limits the requests of one offer."""

    def __init__(self, ctx: Context, terms: OfferSettings) -> None:
        self._ctx = ctx
        self._terms = terms
        self._signing = hashlib.sha256(f"vgd offer {terms.key}".encode()).digest()
        self._passing = secrets.token_bytes(32)
        self._known: dict[str, CallerIdentity] = {}
        self._access = Access(is_public=terms.is_public)
        self._rate = RateLimiter(terms.per_minute)

    def token(self, caller: str, days: float = 30) -> str:
        """Return a token for a named caller; changing the key revokes all tokens.

        Raises:
            FlowError: The offer has no key, or the name or duration is invalid.
        """
        if not self._terms.key:
            raise FlowError("The endpoint has no key to sign tokens with. Set a key first.")
        return self._sign(caller, days, self._signing)

    def server_pass(self, caller: str) -> str:
        """Return a pass for a user whom the server has authenticated."""
        return self._sign(caller, PASS_DAYS, self._passing)

    def _sign(self, caller: str, days: float, secret: bytes) -> str:
        import jwt

        if not (isinstance(caller, str) and caller.isprintable() and 0 < len(caller) <= 200):
            raise FlowError(
                f"Invalid caller {caller!r:.80}; expected a name of 1 to 200 characters."
            )
        if not isinstance(days, (int, float)) or not math.isfinite(days):
            raise FlowError(f"Invalid days value {days!r:.80}; expected a number.")
        claims = {"sub": caller, "exp": int(self._ctx.time() + days * 86400)}
        return jwt.encode(claims, jwt.Key.from_secret(secret, "HS256"))

    def identify(self, request: Request, *, is_open: bool = False) -> CallerIdentity:
        """Authenticate a request.

        Args:
            is_open: The resource needs no key, like an agent card.

        Raises:
            RefusalError: The caller is not authorized.
        """
        headers = request.headers
        scheme, _, token = headers.get("authorization", "").partition(" ")
        token = token.strip() if scheme.lower() == "bearer" else ""
        caller = self._holder(token) if token else None
        if caller is not None and caller.ends_s <= self._ctx.time():
            text = f"The token for {caller.name} has expired. Request a new one."
            raise RefusalError(401, text, _CHALLENGE)
        if caller is not None:
            return caller
        if token and "x-vgd-base" in headers:
            raise RefusalError(
                401,
                "The access pass was issued before a restart and is no longer valid.",
                _CHALLENGE,
            )
        if not self._terms.key:
            if refusal := self._access.refusal(request):
                raise RefusalError(refusal.status, refusal.text)
        elif not is_open:
            seen = "The token is not valid for this endpoint" if token else "No token was provided"
            text = (
                f"{seen}. Send the header Authorization: Bearer with the endpoint's key or a token."
            )
            raise RefusalError(401, text, _CHALLENGE if token else {"WWW-Authenticate": "Bearer"})
        return CallerIdentity(ANONYMOUS)

    def _holder(self, token: str) -> CallerIdentity | None:
        import jwt

        key = self._terms.key
        if key and hmac.compare_digest(token.encode("latin-1"), key.encode()):
            return CallerIdentity(KEY_HOLDER)
        if token in self._known:
            return self._known[token]
        for secret in (self._passing, self._signing) if key else (self._passing,):
            verifier = jwt.Key.from_secret(secret, "HS256")
            try:
                claims = jwt.decode(
                    token, verifier, ["HS256"], {"verify_exp": False, "require": ["sub", "exp"]}
                )
            except jwt.InvalidTokenError:
                continue
            self._known[token] = CallerIdentity(
                claims["sub"], claims["exp"], secret is self._passing
            )
            if len(self._known) > MAX_CALLERS:
                del self._known[next(iter(self._known))]
            return self._known[token]
        return None

    def count(self, caller: CallerIdentity, peer: str) -> None:
        """Take one request from a caller's allowance, which refills evenly.

        Raises:
            RefusalError: It is used up.
        """
        most, now_s = self._terms.per_minute, self._ctx.now()
        if not most:
            return
        name = f"{ANONYMOUS} {peer}" if caller.name == ANONYMOUS else caller.name
        if wait_s := math.ceil(self._rate.wait_s(name, now_s)):
            text = f"Too many requests; the limit is {most:,} per minute. Retry in {wait_s} s."
            raise RefusalError(429, text, {"Retry-After": str(wait_s)})
        self._rate.count(name, now_s)
