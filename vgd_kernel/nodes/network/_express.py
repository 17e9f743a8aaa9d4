"""Builds HTTP responses as Express does, for the http response node and ``msg.res``.

It includes cookies, redirects and content negotiation by the ``Accept`` header.

Source: Express 4, ``lib/response.js``; the packages cookie, etag, negotiator, encodeurl and
content-disposition.
"""

import binascii
import datetime
import email.utils
import hashlib
import html
import mimetypes
import re
from collections.abc import Callable, Mapping, Sequence
from http import HTTPStatus
from pathlib import PurePosixPath
from typing import Any
from urllib.parse import quote

from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.toolkit.js.values import is_number, number_text, to_json_text, to_text, truthy
from vgd_kernel.toolkit.net.http import HttpResponse
from vgd_kernel.toolkit.values.well_formed import to_utf8

Headers = list[tuple[str, str]]

_COMPONENT = "!~*'()"
_WITH_CHARSET = re.compile(r"(text/|application/(json|javascript|xml\Z|.*\+json|.*\+xml))", re.I)
_CHARSET = re.compile(r"; *charset *= *[^;]*", re.IGNORECASE)
_CALLBACK = re.compile(r"[^\[\]\w$.]")
_NO_CACHE = re.compile(r"(?:^|,)\s*?no-cache\s*?(?:,|$)")
_EPOCH = datetime.datetime.fromtimestamp(0, datetime.UTC)


class ResponseBuilder:
    """Builds the status, headers, cookies and body of an HTTP response."""

    def __init__(self, request: Mapping[str, Any]) -> None:
        self._request = request
        self._headers: dict[str, tuple[str, Any]] = {}
        self.status = 200
        self.body = b""

    def get(self, name: str) -> Any:
        return self._headers.get(name.lower(), ("", None))[1]

    def set(self, name: str, value: Any) -> None:
        """Set a header. A textual content type gets a charset."""
        values = [to_text(item) for item in value] if isinstance(value, list) else to_text(value)
        if (
            name.lower() == "content-type"
            and isinstance(values, str)
            and "charset" not in values.lower()
            and _WITH_CHARSET.match(values)
        ):
            values += "; charset=utf-8"
        self._headers[name.lower()] = (name, values)

    def cookie(self, name: str, value: Any, options: Mapping[str, Any]) -> None:
        text = "j:" + to_json_text(value) if isinstance(value, (dict, list)) else to_text(value)
        known = self.get("set-cookie") or []
        known = known if isinstance(known, list) else [known]
        self._headers["set-cookie"] = (
            "Set-Cookie", [*known, f"{name}={quote(text, safe=_COMPONENT)}{_attributes(options)}"]
        )  # fmt: skip

    def clear_cookie(self, name: str, options: Mapping[str, Any]) -> None:
        attributes = {
            key: value for key, value in options.items() if key not in ("maxAge", "value")
        }
        self.cookie(name, "", {**attributes, "expires": _EPOCH})

    def write(self, payload: Any) -> None:
        """Set the body and the content type according to the payload's type."""
        if isinstance(payload, (bytes, bytearray)):
            self._send(bytes(payload), "application/octet-stream")
        elif isinstance(payload, str):
            self._send(to_utf8(payload), "text/html; charset=utf-8")
        elif payload is UNDEFINED:
            self.set("Content-Length", "0")
        elif is_number(payload):
            self._send(number_text(payload).encode(), "text/html; charset=utf-8")
        elif isinstance(payload, bool):
            raise ThrownError(
                'The "string" argument must be of type string or an instance of Buffer or '
                f"ArrayBuffer. Received type boolean ({to_text(payload)})",
                kind="TypeError [ERR_INVALID_ARG_TYPE]",
                code="ERR_INVALID_ARG_TYPE",
            )
        else:
            self._jsonp(payload)
        self._finish()

    def _jsonp(self, payload: Any) -> None:
        text = to_json_text(payload)
        callback = self._request.get("query", {}).get("callback")
        if isinstance(callback, list):
            callback = callback[0]
        if not isinstance(callback, str) or not callback:
            if self.get("content-type") is None:
                self.set("X-Content-Type-Options", "nosniff")
            self._send(text.encode(), "application/json; charset=utf-8")
            return
        name = _CALLBACK.sub("", callback)
        text = text.replace("\u2028", "\\u2028").replace("\u2029", "\\u2029")
        self.set("X-Content-Type-Options", "nosniff")
        self.set("Content-Type", "text/javascript")
        self._send(f"/**/ typeof {name} === 'function' && {name}({text});".encode(), "")

    def _send(self, body: bytes, kind: str) -> None:
        known = self.get("content-type")
        if known is None:
            self._headers["content-type"] = ("Content-Type", kind)
        elif "charset=" in kind:  # strings are always sent as UTF-8
            bare = _CHARSET.sub("", to_text(known))
            self._headers["content-type"] = ("Content-Type", f"{bare}; charset=utf-8")
        self.body = body
        self._headers["content-length"] = ("Content-Length", str(len(body)))
        if "etag" not in self._headers:
            digest = binascii.b2a_base64(hashlib.sha1(body).digest())  # noqa: S324 - a tag
            self._headers["etag"] = ("ETag", f'W/"{len(body):x}-{digest[:27].decode()}"')

    def _finish(self) -> None:
        if self._request.get("method") in ("GET", "HEAD") and self._is_fresh():
            self.status = 304
        if self.status in (204, 304):
            for name in ("content-type", "content-length", "transfer-encoding"):
                self._headers.pop(name, None)
            self.body = b""
        elif self.status == 205:
            self.set("Content-Length", "0")
            self.body = b""

    def _is_fresh(self) -> bool:
        """Return whether the client has this body already (RFC 9110, 13.1.2)."""
        headers = self._request.get("headers", {})
        known, tag = headers.get("if-none-match"), self.get("etag")
        successful = 200 <= self.status < 300 or self.status == 304
        if not known or tag is None or not successful:
            return False
        if _NO_CACHE.search(str(headers.get("cache-control", ""))):
            return False
        tags = [item.strip().removeprefix("W/") for item in str(known).split(",")]
        return known == "*" or str(tag).removeprefix("W/") in tags

    def headers(self) -> Headers:
        """Return the headers; a list gives several of one name."""
        return [
            (name, value)
            for name, values in self._headers.values()
            for value in (values if isinstance(values, list) else [values])
        ]


def _attributes(options: Mapping[str, Any]) -> str:
    settings = {"path": "/", **options}
    parts = []
    age = settings.get("maxAge")
    if isinstance(age, (int, float)) and is_number(age):
        parts.append(f"Max-Age={int(age // 1000)}")
        soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(milliseconds=age)
        settings["expires"] = soon
    for key, name in (("domain", "Domain"), ("path", "Path")):
        if truthy(settings.get(key)):
            parts.append(f"{name}={to_text(settings[key])}")
    expires = settings.get("expires")
    if isinstance(expires, datetime.datetime):
        stamp = email.utils.format_datetime(expires.astimezone(datetime.UTC), usegmt=True)
        parts.append(f"Expires={stamp}")
    for key, name in (
        ("httpOnly", "HttpOnly"),
        ("secure", "Secure"),
        ("partitioned", "Partitioned"),
    ):
        if truthy(settings.get(key)):
            parts.append(name)
    for key, name in (("priority", "Priority"), ("sameSite", "SameSite")):
        value = settings.get(key)
        if truthy(value):
            parts.append(f"{name}={'Strict' if value is True else to_text(value).capitalize()}")
    return "".join(f"; {part}" for part in parts)


def set_cookies(answer: ResponseBuilder, cookies: Any) -> None:
    if not isinstance(cookies, dict):
        return
    for name, value in cookies.items():
        options = value if isinstance(value, dict) else {}
        content = value.get("value", UNDEFINED) if isinstance(value, dict) else value
        if content is None:
            answer.clear_cookie(name, options)
        else:
            answer.cookie(name, content, options)


_URL = "!#$%&'()*+,-./:;=?@[]_~^|"
_KINDS = {"bin": "application/octet-stream", "js": "application/javascript", "text": "text/plain"}
_KINDS |= {"xml": "application/xml", "yaml": "text/yaml"}
_PHRASES = {413: "Payload Too Large", 414: "URI Too Long", 416: "Range Not Satisfiable"}
_READS = frozenset({"get", "getHeader", "hasHeader", "status", "state"})
"""Methods that can be called after the response is sent."""


def media_type(name: str) -> str:
    """Return the media type for a file name or extension. A media type is returned unchanged."""
    if "/" in name:
        return name
    end = name.rpartition(".")[2].lower()
    return _KINDS.get(end) or mimetypes.guess_type(f"x.{end}")[0] or "application/octet-stream"


def accepted(header: Any, kinds: Sequence[str]) -> str | None:
    """Return the type that an Accept header prefers, or None if it accepts none of them.

    >>> accepted("text/*;q=0.5, application/json", ["html", "json"]), accepted("image/png", ["txt"])
    ('json', None)
    """
    if not header:
        return kinds[0] if kinds else None
    best: tuple[float, int, int] | None = None
    chosen = None
    for place, kind in enumerate(kinds):
        type, _, subtype = media_type(kind).partition("/")
        fits = [
            (exactness, quality, -order)
            for order, (media_range, quality) in enumerate(_parse_accept(str(header)))
            if (exactness := _exactness(media_range, type, subtype)) >= 0
        ]
        if not fits or not max(fits)[1]:
            continue
        _, quality, order = max(fits)
        rank = (quality, order, -place)
        if best is None or rank > best:
            best, chosen = rank, kind
    return chosen


def _parse_accept(header: str) -> list[tuple[str, float]]:
    chosen = []
    for item in header.split(","):
        name, *parameters = (part.strip() for part in item.split(";"))
        quality = next((text[2:] for text in parameters if text.startswith("q=")), "1")
        chosen.append((name.lower(), float(quality)))
    return chosen


def _exactness(media_range: str, type: str, subtype: str) -> int:
    own_type, _, own_subtype = media_range.partition("/")
    if own_type not in ("*", type) or own_subtype not in ("*", subtype):
        return -1
    return (own_type != "*") + (own_subtype != "*")


def phrase(status: Any) -> str:
    """Return the reason phrase of a status code, or the code itself if it has none."""
    if status in _PHRASES:
        return _PHRASES[status]
    return HTTPStatus(status).phrase if status in set(HTTPStatus) else to_text(status)


class ExpressResponse(ResponseBuilder):
    """Implements the Express methods that function nodes call on ``msg.res``."""

    def __init__(self, response: HttpResponse) -> None:
        super().__init__(response.request)
        self._response = response
        self._written = b""

    def call(self, name: str, arguments: Sequence[Any]) -> Any:
        """Call a method by its Express name.

        Raises:
            ThrownError: The method is not supported, or the response was already sent.
        """
        function = _FUNCTIONS.get(name)
        if function is None:
            text = f"msg.res.{name} is not supported. Use an http response node instead"
            raise ThrownError(text, kind="TypeError")
        if self._response.is_answered and name not in _READS:
            self._response.answer(0, (), b"")  # raises the error
        return function(self, *arguments)

    def _end(self) -> None:
        body = b"" if self._request.get("method") == "HEAD" else self.body
        self._response.answer(self.status, self.headers(), body)

    def send(self, *arguments: Any) -> None:
        """Send a string as HTML, bytes unchanged, and anything else as JSON."""
        body: Any = arguments[0] if arguments else UNDEFINED
        if len(arguments) > 1:
            turned = is_number(arguments[1]) and not is_number(body)
            self.status, body = (int(arguments[1]), body) if turned else (int(body), arguments[1])
        elif is_number(body):
            self.status, body = int(body), phrase(body)
            self.kind("txt", only_missing=True)
        if body is None:
            self._send(b"", self.get("content-type") or "")
            if not self.get("content-type"):
                self.remove("content-type")
            self._finish()
        elif body is UNDEFINED or isinstance(body, (str, bytes)):
            self.write(body)
        else:
            self.json(body)
            return
        self._end()

    def json(self, value: Any = UNDEFINED) -> None:
        text = "" if value is UNDEFINED else to_json_text(value)
        self._send(text.encode(), "application/json; charset=utf-8")
        self._finish()
        self._end()

    def jsonp(self, value: Any = None) -> None:
        """Send JSON, wrapped in a call if the query names a callback."""
        self._jsonp(value)
        self._finish()
        self._end()

    def end(self, body: Any = None, *_: Any) -> None:
        """Send the buffered bytes without a content type."""
        self._keep(body)
        self.body = self._written
        self._end()

    def add(self, body: Any, *_: Any) -> None:
        """Buffer a chunk until the response ends."""
        self._keep(body)
        if not self.get("content-length"):
            self.put("Transfer-Encoding", "chunked")

    def _keep(self, body: Any) -> None:
        if isinstance(body, str):
            self._written += to_utf8(body)
        elif isinstance(body, (bytes, bytearray)):
            self._written += bytes(body)

    def head(self, status: int, *headers: Any) -> None:
        """Set status and headers."""
        self.status = int(status)
        for mapping in headers:
            if isinstance(mapping, Mapping):
                for name, value in mapping.items():
                    self.put(name, value)

    def put(self, name: str, value: Any) -> None:
        """Set a header as it is."""
        self._headers[name.lower()] = (name, to_text(value))

    def remove(self, name: str) -> None:
        self._headers.pop(name.lower(), None)

    def set_all(self, name: Any, value: Any = None) -> None:
        """Set a header, or those of an object."""
        for key, item in name.items() if isinstance(name, Mapping) else ((name, value),):
            self.set(str(key), item)

    def set_status(self, status: Any) -> None:
        self.status = int(status)

    def send_status(self, status: Any) -> None:
        """Send a status code with its reason phrase as the body."""
        self.status = int(status)
        self.kind("txt")
        self.send(phrase(status))

    def kind(self, name: str, *, only_missing: bool = False) -> None:
        """Set the content type by a file's name."""
        if not (only_missing and self.get("content-type")):
            self.set("Content-Type", media_type(name))

    def append(self, name: str, value: Any) -> None:
        """Add a value to a header."""
        known, more = self.get(name), value if isinstance(value, list) else [value]
        if known is None:
            before = []
        elif isinstance(known, list):
            before = known
        else:
            before = [known]
        self.set(name, [*before, *more] if before or isinstance(value, list) else value)

    def set_cookie(self, name: str, value: Any, options: Any = None) -> None:
        self.cookie(name, value, options or {})

    def forget_cookie(self, name: str, options: Any = None) -> None:
        self.clear_cookie(name, options or {})

    def location(self, url: Any) -> None:
        if url == "back":
            url = self._request.get("headers", {}).get("referer", "/")
        self.set("Location", quote(to_text(url), safe=_URL))

    def links(self, links: Mapping[str, Any]) -> None:
        """Add entries to the Link header."""
        known = self.get("link")
        named = [f'<{to_text(url)}>; rel="{name}"' for name, url in links.items()]
        self.set("Link", ", ".join([known, *named] if known else named))

    def vary(self, name: Any) -> None:
        known = [item for item in (self.get("vary") or "").split(", ") if item]
        names = name if isinstance(name, list) else [name]
        lowered = {item.lower() for item in known}
        self.set("Vary", ", ".join([*known, *(n for n in names if n.lower() not in lowered)]))

    def attachment(self, name: Any = None) -> None:
        """Have the client save the answer as a file."""
        if not name:
            self.set("Content-Disposition", "attachment")
            return
        self.kind(name)
        plain = PurePosixPath(name).name
        shown = plain.encode("latin-1", "replace").decode("latin-1")
        text = 'attachment; filename="' + shown.replace("\\", "\\\\").replace('"', '\\"') + '"'
        self.set("Content-Disposition", text + (
            "" if shown == plain else f"; filename*=UTF-8''{quote(plain)}"
        ))  # fmt: skip

    def choose(self, kinds: Sequence[str]) -> str | None:
        """Negotiate the content type, set it and return it."""
        chosen = accepted(self._request.get("headers", {}).get("accept"), kinds) if kinds else None
        self.vary("Accept")
        if chosen is not None:
            self.kind(chosen)
        return chosen

    def redirect(self, *arguments: Any) -> None:
        status, url = 302, arguments[0]
        if len(arguments) > 1:
            status, url = arguments[:2] if is_number(arguments[0]) else (arguments[1], arguments[0])
        self.location(url)
        self.status = int(status)
        text, kind = f"{phrase(status)}. Redirecting to ", self.choose(["text", "html"])
        address = to_text(self.get("location"))
        if kind == "html":
            address = html.escape(address).replace("&#x27;", "&#39;")
            self.body = to_utf8(f"<p>{text}{address}</p>")
        else:
            self.body = to_utf8(f"{text}{address}") if kind else b""
        self.set("Content-Length", len(self.body))
        self._end()

    def state(self) -> dict[str, Any]:
        """Return properties of Node.js's response."""
        return {"statusCode": self.status, "headersSent": self._response.is_answered}


_FUNCTIONS: dict[str, Callable[..., Any]] = {
    "append": ExpressResponse.append,
    "attachment": ExpressResponse.attachment,
    "clearCookie": ExpressResponse.forget_cookie,
    "cookie": ExpressResponse.set_cookie,
    "end": ExpressResponse.end,
    "format": ExpressResponse.choose,
    "get": ExpressResponse.get,
    "getHeader": ExpressResponse.get,
    "hasHeader": lambda draft, name: draft.get(name) is not None,
    "json": ExpressResponse.json,
    "jsonp": ExpressResponse.jsonp,
    "links": ExpressResponse.links,
    "location": ExpressResponse.location,
    "redirect": ExpressResponse.redirect,
    "removeHeader": ExpressResponse.remove,
    "send": ExpressResponse.send,
    "sendStatus": ExpressResponse.send_status,
    "set": ExpressResponse.set_all,
    "setHeader": ExpressResponse.put,
    "state": ExpressResponse.state,
    "status": ExpressResponse.set_status,
    "type": ExpressResponse.kind,
    "vary": ExpressResponse.vary,
    "write": ExpressResponse.add,
    "writeHead": ExpressResponse.head,
}


def call(response: Any, name: str, arguments: Sequence[Any], is_wrapped: bool) -> dict[str, Any]:
    """Call a method of ``msg.res``, and return its value or the error that it throws.

    Args:
        is_wrapped: It was called directly on ``msg.res``, which Node-RED warns about.
    """
    if not isinstance(response, HttpResponse):
        return {"error": {"message": "the request was answered, or its client is gone"}}
    if is_wrapped and response.warn is not None:
        response.warn(f"Deprecated call to msg.res.{name}")
    if response.draft is None:
        response.draft = ExpressResponse(response)
    try:
        return {"value": response.draft.call(name, arguments)}
    except ThrownError as error:
        return {"error": {"message": str(error), "code": error.code}}
