"""Decides who may open a page. No I/O."""

import hmac
from collections.abc import Mapping
from typing import Any
from urllib.parse import unquote

from vgd_kernel.system.http import RateLimiter, is_local_request, is_own_origin
from vgd_kernel.toolkit.net.http import PAGE_KEY, PAGE_USER

WRONG_PASSWORDS_PER_MINUTE = 10
"""The limit for each client address."""


class Request:
    """The address and the lowercase headers of an ASGI request."""

    def __init__(self, scope: Mapping[str, Any]) -> None:
        self.address: str = scope["client"][0] if scope.get("client") else ""
        self.headers: dict[str, str] = {
            name.decode("latin-1").lower(): value.decode("latin-1")
            for name, value in scope["headers"]
        }

    @classmethod
    def of(cls, address: str, headers: Mapping[str, str]) -> Request:
        """Return a request whose headers have been read already."""
        request = cls({"client": (address,), "headers": ()})
        request.headers.update(headers)
        return request

    @property
    def is_local(self) -> bool:
        """Whether it began on this machine, and neither at a proxy nor under a rebound name."""
        return is_local_request(self.address, self.headers)

    @property
    def is_cross_site(self) -> bool:
        """Whether a page of another origin has sent it."""
        # no page can add a header to a WebSocket, so this one is a proxy's
        host = self.headers.get("x-forwarded-host") or self.headers.get("host", "")
        return not is_own_origin(self.headers.get("origin"), host.partition(",")[0])


class Access:
    """The access rules of one page. By default, it opens only on this machine."""

    def __init__(
        self, *, password: str = "", is_public: bool = False, key: str = "", is_token: bool = False
    ) -> None:
        """Set the rules.

        Args:
            key: Admits the server's page proxy, which has authorized its user already.
            is_token: The password is a node's token, which the proxy's users must enter too.
        """
        self.is_token = is_token
        self._password = password
        self._is_public = is_public
        self._key = key
        self._wrong_passwords = RateLimiter(WRONG_PASSWORDS_PER_MINUTE, strict=True)

    def refusal(self, request: Request) -> str:
        """Return why a request is refused whatever its password, or an empty string."""
        if request.is_cross_site:
            return "This page does not accept requests from other sites."
        if self._password or self._is_public or request.is_local or self._has_key(request):
            return ""
        return (
            "This page opens only on the machine that serves it. Ask its owner to set a password "
            "or to make it public."
        )

    def password_prompt(self, request: Request, password: str, now_s: float) -> str:
        """Return why the visitor must enter a password, or an empty string if they may enter."""
        if not self._password or (self._has_key(request) and not self.is_token):
            return ""
        secret = "token" if self.is_token else "password"
        if not password:
            return f"This page requires a {secret}."
        if self._wrong_passwords.wait_s(request.address, now_s):
            return f"There were too many wrong {secret}s. Try again in a minute."
        if _are_equal(password, self._password):
            return ""
        self._wrong_passwords.count(request.address, now_s)
        return f"The {secret} is wrong."

    def user_of(self, request: Request) -> str:
        """Return the name with which a visitor has logged in at the server or hub, if they have."""
        return unquote(request.headers.get(PAGE_USER, "")) if self._has_key(request) else ""

    def _has_key(self, request: Request) -> bool:
        return bool(self._key) and _are_equal(request.headers.get(PAGE_KEY, ""), self._key)


def _are_equal(text: str, secret: str) -> bool:
    return hmac.compare_digest(text.encode("unicode_escape"), secret.encode("unicode_escape"))
