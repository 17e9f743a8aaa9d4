"""Builds the request of an http request node, and parses the cookies of its response.

That covers the URL, headers, cookies and body.
"""

import math
import re
import secrets
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote, urlsplit

from vgd_kernel.model import UNDEFINED, Message
from vgd_kernel.model.errors import FlowError, ThrownError
from vgd_kernel.nodes.network._headers import update
from vgd_kernel.toolkit.js.kinds import ArrayValue, BigInt
from vgd_kernel.toolkit.js.text import decode_component
from vgd_kernel.toolkit.js.values import in_order, is_number, number_text, to_json_text, to_text
from vgd_kernel.toolkit.values.well_formed import to_utf8

_PERCENT = re.compile(r"%(?![0-9a-fA-F]{2})")
_NO_HOST = re.compile(r"[\s#%<>?@\[\\\]^|]")
_SAFE = "!~*'()"


def clean_url(url: str, *, secure: bool) -> str:
    """Return a URL with its scheme, and lone percent signs of its query escaped."""
    if not url.startswith(("http://", "https://")):
        url = f"{'https' if secure else 'http'}://{url}"
    before, mark, query = to_utf8(url).decode().partition("?")
    return before + mark + _PERCENT.sub("%25", query)


def check_url(url: str) -> None:
    """Validate a URL.

    Raises:
        ThrownError: The host is missing, or the host or port is invalid.
    """
    try:
        parts = urlsplit(url)
        host, _ = parts.hostname, parts.port
    except ValueError:
        host = None
    if not host or _NO_HOST.search(host):
        raise ThrownError("Invalid URL", kind="TypeError", code="ERR_INVALID_URL")


def without_user(url: str) -> str:
    """Return a URL without user and password.

    >>> without_user("http://u:p@host/a@b")
    'http://host/a@b'
    """
    scheme, mark, rest = url.partition("://")
    host, slash, path = rest.partition("/")
    return scheme + mark + host.rpartition("@")[2] + slash + path


def with_user(url: str, original: str) -> str:
    """Return a URL with the user and password of another one.

    >>> with_user("http://host/", "http://u:p@host")
    'http://u:p@host/'
    """
    user, mark, _ = urlsplit(original).netloc.rpartition("@")
    return url.replace("://", f"://{user}{mark}", 1)


def query_string(values: Any) -> str:
    """Return ``querystring.stringify(values)`` of Node.js.

    >>> query_string({"a": "x y", "b": [1, True], "c": {}})
    'a=x%20y&b=1&b=true&c='
    >>> query_string({"a": math.nan, "b": [math.inf, -0.0, 1e21], "c": []})
    'a=&b=&b=0&b=1e%2B21'
    >>> query_string({"a": 1, "2": 2})
    '2=2&a=1'
    """
    if not isinstance(values, (Mapping, list, bytes, bytearray)):
        return ""
    if isinstance(values, ArrayValue):
        values = values.properties()
    pairs = in_order(values).items() if isinstance(values, Mapping) else enumerate(values)
    return "&".join(
        f"{_component(str(key))}={_component(_plain(item))}"
        for key, value in pairs
        for item in (value if isinstance(value, list) else [value])
    )


def _component(text: str) -> str:
    """Return ``encodeURIComponent(text)``.

    Raises:
        ThrownError: The text contains a lone surrogate.
    """
    try:
        return quote(text, safe=_SAFE)
    except UnicodeEncodeError:
        raise ThrownError("URI malformed", kind="URIError") from None


def _plain(value: Any) -> str:
    if isinstance(value, float) and not math.isfinite(value):
        return ""
    return to_text(value) if isinstance(value, (str, bool)) or is_number(value) else ""


def with_query(url: str, payload: Any) -> str:
    """Return a URL with the payload in its query.

    Raises:
        FlowError: The payload is no object.
    """
    if isinstance(payload, (str, bool)) or is_number(payload):
        raise FlowError("Invalid payload")
    if "?" not in url:
        url += "?"
    elif not url.endswith("?"):
        url += "&"
    return url + query_string(payload)


def get_body(payload: Any) -> bytes | None:
    """Return the body of a GET that carries its payload."""
    if isinstance(payload, str):
        return to_utf8(payload)
    if is_number(payload):
        return number_text(payload).encode()
    return None if isinstance(payload, bool) else to_json_text(payload).encode()


def make_body(headers: dict[str, Any], payload: Any) -> bytes:
    """Return the body of a request; sets the content type where the payload decides it."""
    named = {name.lower(): str(value) for name, value in headers.items()}
    kind = named.get("content-type", "")
    if kind == "multipart/form-data" and isinstance(payload, dict):
        boundary = secrets.token_hex(16)
        update(headers, "Content-Type", f"multipart/form-data; boundary={boundary}")
        return _multipart(payload, boundary)
    if isinstance(payload, (bytes, bytearray)):
        return bytes(payload)
    if isinstance(payload, str):
        return to_utf8(payload)
    if is_number(payload) and not isinstance(payload, BigInt):
        return number_text(payload).encode()
    if kind == "application/x-www-form-urlencoded":
        return query_string(payload).encode()
    if not kind:
        headers["Content-Type"] = "application/json"
    return to_json_text(payload).encode()


def _multipart(fields: Mapping[str, Any], boundary: str) -> bytes:
    parts = []
    for name, value in fields.items():
        options: Mapping[str, Any] = {}
        if value is None or value is UNDEFINED:
            continue
        if isinstance(value, dict) and "value" in value:
            raw_options = value.get("options")
            options = raw_options if isinstance(raw_options, dict) else {}
            value = value["value"]
        elif not isinstance(value, (str, bytes, bytearray)):
            value = to_json_text(value)
        head = f'--{boundary}\r\nContent-Disposition: form-data; name="{_quoted(name)}"'
        if options.get("filename"):
            head += f'; filename="{_quoted(to_text(options["filename"]))}"'
        kind = options.get("contentType")
        if kind or options.get("filename"):
            head += f"\r\nContent-Type: {kind or 'application/octet-stream'}"
        content = bytes(value) if isinstance(value, (bytes, bytearray)) else to_utf8(to_text(value))
        parts.append(to_utf8(head) + b"\r\n\r\n" + content + b"\r\n")
    return b"".join(parts) + f"--{boundary}--\r\n".encode()


def _quoted(text: str) -> str:
    return text.replace('"', "%22").replace("\r", "%0D").replace("\n", "%0A")


def take_cookies(headers: dict[str, Any], msg: Message) -> dict[str, str]:
    """Remove the Cookie header, and return its cookies merged with ``msg.cookies``.

    As in Node-RED, only a lowercase ``cookie`` is always parsed. Another spelling stays in the
    headers, unless there are cookies to merge.
    """
    cookies: dict[str, str] = {}
    extra = msg.get("cookies")
    for name in [key for key in headers if key.lower() == "cookie"]:
        if name != "cookie" and isinstance(headers[name], list):
            headers[name] = "; ".join(map(to_text, headers[name]))
        if name != "cookie" and not extra:
            continue
        line = headers.pop(name)
        if not isinstance(line, str):
            raise ThrownError("argument str must be a string", kind="TypeError")
        for pair in line.split(";"):
            key, equal, value = pair.partition("=")
            if equal:
                cookies.setdefault(key.strip(), value.strip())
    if isinstance(extra, (str, list)):
        extra = {str(index): item for index, item in enumerate(extra)}
    if isinstance(extra, dict):
        for key, value in extra.items():
            options = value if isinstance(value, dict) else {"value": value}
            if options.get("value") is not None:
                text = to_text(options["value"])
                cookies[key] = text if options.get("encode") is False else _component(text)
    return cookies


def response_cookies(lines: Any) -> dict[str, dict[str, str]]:
    """Return the cookies of ``set-cookie`` lines, by name, with their attributes."""
    if not isinstance(lines, list):
        return {}
    cookies = {}
    for line in lines:
        parts = [part.strip().partition("=") for part in to_text(line).split(";")]
        name, equal, value = parts[0]
        if equal and name:
            content = value.strip('"')
            attributes = {key: text for key, mark, text in parts[1:] if mark}
            cookies[name] = {**attributes, "value": decode_component(content) or content}
    return cookies
