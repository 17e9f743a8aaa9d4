"""Parses HTTP request bodies as Node-RED's http in node does; no I/O."""

import re
from email.message import Message
from itertools import pairwise
from typing import Any

from vgd_kernel.model.errors import ExpressionError, FlowError
from vgd_kernel.services.network.query import parse_query
from vgd_kernel.system.http import TooLargeError
from vgd_kernel.toolkit.values.typed_inputs import parse_json

LIMIT_BYTES = 5 * 1024 * 1024
"""Largest JSON or form body; Node-RED's ``apiMaxLength`` has the same default."""

UPLOAD_LIMIT_BYTES = 512 * 1024 * 1024
"""Maximum size of any other body, such as a file upload. Node-RED has no limit for these."""

_PARSED = ("application/json", "application/x-www-form-urlencoded")
_GZIP_OR_ZLIB = 47
"""Window bits by which zlib takes both; ``deflate`` is zlib's format (RFC 9110, 8.4.1.2)."""
_BINARY = frozenset({"octet-stream", "cbor", "x-protobuf"})
_MARK = "\ufeff"
"""The byte order mark, which is stripped from text."""
_WORD = r"[!#$%&'*+.^_`|~0-9a-zA-Z-]+"
_KIND = re.compile(rf"{_WORD}/{_WORD}")
_PARAMETERS = re.compile(rf'(?: *{_WORD} *= *(?:"(?:[^"\\]|\\.)*"|{_WORD}) *(?:;|\Z))*')


_NAME = re.compile(r"([^\[]+)((?:\[[^\]]+\])*)(\[\])?")
_KEY = re.compile(r"\[([^\]]+)\]")


class UnsupportedEncodingError(FlowError):
    """A body has a charset or a compression that cannot be decoded."""


def is_parsed(headers: dict[str, Any]) -> bool:
    """Return whether a request body is JSON or a URL-encoded form."""
    kind = str(headers.get("content-type", "")).partition(";")[0]
    return kind.strip().lower() in _PARSED


def _inflated(body: bytes, encoding: str, limit_bytes: int) -> bytes:
    """Decompress a body. As in body-parser, the limit applies to the decompressed size."""
    if encoding in ("", "identity"):
        if len(body) > limit_bytes:
            raise TooLargeError(len(body), limit_bytes)
        return body
    if encoding not in ("gzip", "deflate"):
        raise UnsupportedEncodingError(
            f'unsupported content encoding "{encoding}". Use gzip, deflate or none.'
        )
    import zlib

    decompressor = zlib.decompressobj(_GZIP_OR_ZLIB)
    try:
        data = decompressor.decompress(body, limit_bytes + 1)
    except zlib.error as error:
        raise FlowError(f"The request body is not valid {encoding}: {error}") from None
    if len(data) > limit_bytes:
        raise TooLargeError(None, limit_bytes)
    if not decompressor.eof:
        raise FlowError(f"The request body's {encoding} data is truncated.")
    return data


def read_body(
    headers: dict[str, Any],
    body: bytes,
    *,
    upload: bool = False,
    raw: bool = False,
    limit_bytes: int = LIMIT_BYTES,
) -> tuple[Any, list[dict[str, Any]] | None]:
    """Return the parsed body and its uploaded files (None unless it is a multipart form).

    Args:
        headers: The request headers, with lowercase names.
        upload: Parse ``multipart/form-data``.
        raw: Return bytes regardless of the content type.
        limit_bytes: Maximum decompressed size of JSON or a form.

    Raises:
        FlowError: The body does not match its content type, or is too large.
    """
    if raw:
        return body, None
    kind, _, rest = str(headers.get("content-type", "")).partition(";")
    kind = kind.strip().lower()
    has_body = "transfer-encoding" in headers or "content-length" in headers
    if has_body and kind in _PARSED:
        encoding = str(headers.get("content-encoding", "")).strip().lower()
        body = _inflated(body, encoding, limit_bytes)
        text = body.decode(_charset(rest), "replace").removeprefix(_MARK)
        return (_json(text) if kind == "application/json" else parse_query(text, form=True)), None
    if upload:
        return _parts(f"{kind};{rest}", body) if kind == "multipart/form-data" else ({}, None)
    if not _is_text(kind, rest):
        return body, None
    return body.decode("utf-8", "replace").removeprefix(_MARK), None


def _charset(parameters: str) -> str:
    for item in parameters.split(";"):
        name, _, value = item.strip().partition("=")
        if name.lower() == "charset":
            charset = value.strip('" ').lower()
            if charset.startswith("utf-") or charset in ("iso-8859-1", "us-ascii"):
                return charset
            raise UnsupportedEncodingError(
                f'unsupported charset "{charset.upper()}". Send the body as UTF-8.'
            )
    return "utf-8"


def _json(text: str) -> Any:
    if not text:
        return {}
    try:
        value = parse_json(text)
    except ExpressionError as error:
        raise FlowError(f"The request body is not valid JSON: {error}") from None
    if not isinstance(value, (dict, list)):
        raise FlowError(
            f"The request body must be a JSON object or array, but got {text[:40]!r}. Send other "
            "values as text/plain."
        )
    return value


def _is_text(kind: str, parameters: str) -> bool:
    """Return whether Node-RED decodes a body of this media type as text."""
    if not kind and not parameters:
        return True
    if not _KIND.fullmatch(kind) or not _PARAMETERS.fullmatch(parameters):
        raise FlowError(f"Invalid content type {kind!r}. Use one such as text/plain.")
    type, _, subtype = kind.partition("/")
    if type == "text" or subtype == "xml" or subtype.endswith("+xml"):
        return True
    return type == "application" and subtype not in _BINARY


def _boundary(content_type: str) -> str:
    message = Message()
    message["Content-Type"] = content_type
    return message.get_boundary("")


def _latin(name: str) -> str:
    """Decode a field or file name as Latin-1, as Node-RED does."""
    return name.encode("utf-8", "surrogateescape").decode("latin-1")


def _parts(content_type: str, body: bytes) -> tuple[dict[str, Any], list[dict[str, Any]]]:
    from email.parser import BytesParser  # only forms with files need them
    from email.policy import HTTP

    head = f"Content-Type: {content_type}\r\n\r\n".encode("latin-1")
    end = b"--" + _boundary(content_type).encode("latin-1", "replace") + b"--"
    if end not in body:
        raise FlowError(
            f"The multipart request body is truncated: {end!r} is missing after the last part."
        )
    message = BytesParser(policy=HTTP).parsebytes(head + body)
    if not message.is_multipart():
        raise FlowError(
            "The request body has no parts. Send multipart/form-data with the boundary given in "
            "its content type."
        )
    fields: dict[str, Any] = {}
    files = []
    for part in message.iter_parts():
        name = part.get_param("name", header="content-disposition")
        payload = part.get_payload(decode=True)
        content = payload if isinstance(payload, bytes) else b""
        file = part.get_filename()
        if file == "":
            continue  # none was chosen
        if file is None:
            put_field(fields, _latin(str(name)), content.decode("utf-8", "replace"))
        else:
            files.append(
                {
                    "fieldname": _latin(str(name)),
                    "originalname": re.split(r"[/\\]", _latin(file))[-1],
                    "encoding": str(part.get("content-transfer-encoding", "7bit")),
                    "mimetype": part.get_content_type(),
                    "buffer": content,
                    "size": len(content),
                }
            )
    return fields, files


# Multipart field names such as ``a[b][0]`` are parsed as in append-field, which multer uses.


def put_field(fields: dict[str, Any], name: str, value: str) -> None:
    """Store a form field's value at the nested path that its name specifies.

    >>> fields = {}
    >>> put_field(fields, "a[b]", "1"), put_field(fields, "c[]", "2"), put_field(fields, "c", "3")
    (None, None, None)
    >>> fields
    {'a': {'b': '1'}, 'c': ['2', '3']}
    """
    match = _NAME.fullmatch(name)
    keys = [match[1], *_KEY.findall(match[2])] if match else [name]
    here: Any = fields
    for key, following in pairwise(keys):
        inner = _get(here, key)
        if inner is None:
            inner = [] if following.isdecimal() else {}
        elif isinstance(inner, list) and not following.isdecimal():
            inner = {str(index): item for index, item in enumerate(inner) if item is not None}
        elif isinstance(inner, str):
            inner = {"": inner}
        _set(here, key, inner)
        here = inner
    last, known = keys[-1], _get(here, keys[-1])
    while isinstance(known, dict):
        here, last, known = known, "", known.get("")
    if known is None:
        _set(here, last, [value] if match and match[3] and last == keys[-1] else value)
    elif isinstance(known, list):
        known.append(value)
    else:
        _set(here, last, [known, value])


def _get(here: Any, key: str) -> Any:
    if isinstance(here, dict):
        return here.get(key)
    return here[int(key)] if key.isdecimal() and int(key) < len(here) else None


def _set(here: Any, key: str, value: Any) -> None:
    if isinstance(here, list):
        here.extend([None] * (int(key) + 1 - len(here)))
        here[int(key)] = value
    else:
        here[key] = value
