"""CORS settings and middleware for HTTP nodes and the admin API.

The keys are those of Node-RED's ``httpNodeCors`` and ``httpAdminCors`` (the options of the cors
package), in snake case. Source: Fetch standard, "CORS protocol".
"""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

from vgd_kernel.services.network.layers import adding_headers
from vgd_kernel.services.network.requests import read_headers
from vgd_kernel.services.network.responses import Answer, Receive, Send, send_answer
from vgd_kernel.toolkit.net.http import AsgiApp
from vgd_kernel.toolkit.python.patterns import compile_pattern

Header = tuple[str, str]

_ANY = ("*",)
_METHODS = ("GET", "HEAD", "PUT", "PATCH", "POST", "DELETE")


def _split_commas(value: object) -> object:
    """Split a comma-separated string into a tuple; return other values unchanged."""
    if isinstance(value, str):
        return tuple(part.strip() for part in value.split(",") if part.strip())
    return value


def _as_table(value: object) -> object:
    """Expand the shorthand forms, origins alone or true, into a table."""
    if value in (True, "true"):
        return {}
    return {"origin": value} if isinstance(value, (str, list, tuple)) else value


Texts = Annotated[tuple[str, ...], BeforeValidator(_split_commas)]


class CorsSettings(BaseModel):
    """The origins, methods and headers that cross-origin requests may use."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    origin: Texts = _ANY
    """Origins (``https://example.org``), or patterns between slashes; ``*`` for every page."""
    methods: Texts = _METHODS
    """Methods that a page may use."""
    allowed_headers: Texts = ()
    """Headers that a page may send; whatever it asks for when there are none."""
    exposed_headers: Texts = ()
    """Response headers that a page may read, besides the safelisted ones."""
    credentials: bool = False
    """Whether a page may send cookies and credentials."""
    max_age_s: int | None = Field(default=None, ge=0)
    """How long a browser may cache a preflight response."""
    success_status: int = Field(default=204, ge=200, le=299)
    """Status code of a preflight response."""

    def names(self, origin: str) -> bool:
        """Return whether an origin is allowed explicitly, rather than by ``*``."""
        return any(_matches(allowed, origin) for allowed in self.origin if allowed != "*")

    def headers(self, request: Mapping[str, Any]) -> list[Header]:
        """Return the CORS response headers, given request headers with lowercase names."""
        headers = self._origin(str(request.get("origin", "")))
        if self.credentials:
            headers.append(("Access-Control-Allow-Credentials", "true"))
        if self.exposed_headers:
            headers.append(("Access-Control-Expose-Headers", ",".join(self.exposed_headers)))
        return headers

    def _origin(self, origin: str) -> list[Header]:
        if self.origin in (_ANY, ()):
            return [("Access-Control-Allow-Origin", "*")]
        if len(self.origin) == 1 and not _is_pattern(self.origin[0]):
            origin = self.origin[0]  # the browser compares
        allowed = [("Access-Control-Allow-Origin", origin)] if self._allows(origin) else []
        return [*allowed, ("Vary", "Origin")]

    def _allows(self, origin: str) -> bool:
        return bool(origin) and ("*" in self.origin or self.names(origin))

    def preflight(self, request: Mapping[str, Any]) -> Answer:
        headers = self.headers(request)
        headers.append(("Access-Control-Allow-Methods", ",".join(self.methods)))
        allowed = ",".join(self.allowed_headers)
        if not allowed:
            headers.append(("Vary", "Access-Control-Request-Headers"))
            allowed = str(request.get("access-control-request-headers", ""))
        if allowed:
            headers.append(("Access-Control-Allow-Headers", allowed))
        if self.max_age_s is not None:
            headers.append(("Access-Control-Max-Age", str(self.max_age_s)))
        return self.success_status, [*_one_vary(headers), ("Content-Length", "0")], b""

    async def layer(self, scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
        """Answer a preflight, and add the headers to any other response."""
        request = read_headers(scope["headers"])
        if scope.get("method") == "OPTIONS":
            await send_answer(send, self.preflight(request))
        else:
            await proceed(scope, receive, adding_headers(send, self.headers(request)))


Cors = Annotated[CorsSettings, BeforeValidator(_as_table)]
"""`CorsSettings`, also accepting a string of origins, or true for all origins."""


def with_headers(answer: Answer, more: Sequence[Header]) -> Answer:
    """Return a response with additional headers, unless it already has them."""
    status, headers, body = answer
    own = {name.lower() for name, _ in headers}
    return status, (*(pair for pair in more if pair[0].lower() not in own), *headers), body


def _is_pattern(text: str) -> bool:
    return len(text) > 1 and text[0] == text[-1] == "/"


def _matches(allowed: str, origin: str) -> bool:
    if _is_pattern(allowed):
        return compile_pattern(allowed[1:-1]).search(origin) is not None
    return allowed == origin


def _one_vary(headers: Sequence[Header]) -> list[Header]:
    names = [value for name, value in headers if name == "Vary"]
    rest = [pair for pair in headers if pair[0] != "Vary"]
    return [*rest, ("Vary", ", ".join(names))] if names else rest
