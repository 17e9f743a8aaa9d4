"""Masks secrets in every response and WebSocket frame that is sent to a read-only user.

`vgd_server.access` applies it to all routes. It hides values by their place (`hidden_values`), and
the likely secrets in the space's flows and jobs wherever they appear, because logs and messages
repeat them without their names.
"""

from __future__ import annotations

import asyncio
import base64
import contextlib
import html
import io
import json
import re
import zipfile
import zlib
from collections.abc import Awaitable, Callable, Hashable, Iterator
from functools import lru_cache
from string import punctuation
from typing import Any
from urllib.parse import unquote

from tornado import web
from tornado.websocket import WebSocketHandler

from vgd_kernel.app import Platform
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.security.hidden_text import Hidden, is_ordinary, replaced, root_of, rule_of
from vgd_kernel.model.security.hidden_values import likely_secrets, map_values, masked_value
from vgd_kernel.model.security.redaction import REDACTED, SHORTEST, encoded_forms, without
from vgd_kernel.services.inspection import describe
from vgd_server.forwarding import ElsewhereError
from vgd_server.hooks import hooks

_BASE64 = re.compile(r"[A-Za-z0-9+/\n]{8,}={0,2}\n?")
_COOKIE_VALUE = re.compile(r"(?:^|; ?)[\w.-]+=([^;]{8,})")
_COMPUTED = re.compile(r"\.(?:results|parameters|payload|text|error|message|log)\b")
_VERBATIM = re.compile(
    r"((?:<|&lt;)(?:script\b.*?/script|style\b.*?/style)|;base64,[\w+/=\n]+)", re.S
)
_LONGEST_INDEXED = 4096  # a longer value is data, and is recognized only by its start or whole

_NO_SEARCH = "Only users who can edit may search a table, because that reveals hidden values."


class HiddenFileError(FlowError):
    """A binary file contains a secret, which cannot be masked in it."""

    http_status = 403


class Mask:
    """Masks data for viewers. Every method may block."""

    def __init__(self, parent: Mask | None = None) -> None:
        self._forms: dict[str, frozenset[str]] = dict(parent._forms) if parent else {}
        """The encodings of the secrets, by each of their fragments of `SHORTEST` characters."""
        self._secrets: frozenset[str] = parent._secrets if parent else frozenset()
        self._names: set[str] = set()
        self._learned: set[Hashable] = set()

    def refresh(self, platform: Platform, names: list[str]) -> None:
        """Learn the secrets of what has changed in a space; see `ExtensionHooks.definitions`."""
        for definitions in hooks("definitions"):
            for version, load in definitions(platform, names):
                if version not in self._learned:
                    self.learn(load())
                    self._learned.add(version)

    def learn(self, data: Any) -> None:
        """Hide the likely secrets in JSON data from now on, but never an item's ID or name."""
        rows = [row for row in data if isinstance(row, dict)] if isinstance(data, list) else []
        self._names |= {str(row.get(key)) for row in rows for key in ("id", "target")}
        self._names |= {str(row.get("name")) for row in rows if "type" not in row}
        for secret in likely_secrets(data, rows).keys() - self._secrets:
            texts = {secret, *_COOKIE_VALUE.findall(secret)}  # clients reorder cookies
            forms = {form for text in texts for form in (*encoded_forms(text), unquote(text))}
            for form in forms | {*map(html.escape, forms)}:  # a report is a page in a page
                for _, fragment in _fragments(form[:_LONGEST_INDEXED]):
                    self._forms[fragment] = self._forms.get(fragment, frozenset()) | {form}
            self._secrets |= {secret}

    def redact_known(self, text: str, *, fragments: bool = True) -> str:
        """Redact the known secrets, and fragments of them, from a text.

        A fragment stays if it is a host or a word or two, because other text has those by chance.
        """
        matches = {part for _, part in _fragments(text) if part in self._forms}
        text = without(text, {form for part in matches for form in self._forms[part]})
        spans: list[Hidden] = []
        for start, part in _fragments(text) if fragments and matches else ():
            if part in matches:
                first = spans.pop().start if spans and spans[-1].end > start else start
                spans.append(Hidden(first, end := start + SHORTEST, "", text[first:end], ""))
        return replaced(text, (span for span in spans if not _is_common(span.value)))

    def content(self, content: bytes, place: str = "") -> bytes:
        """Mask a response or a file. ``place`` is the path of a query's ``value``.

        Raises:
            HiddenFileError: It is binary, and contains a secret.
        """
        try:
            text = content.decode()
        except UnicodeDecodeError:
            text = "\0"
        if "\0" in text:
            if self.redact_known(text := _text_in(content), fragments=False) != text:
                raise HiddenFileError(
                    "This file contains a secret, so only users who can edit may download it. Ask "
                    "its owner to remove the secret."
                )
            return content
        try:
            data = json.loads(text)
        except ValueError:
            return str(self._scalar(place or ".text", text)).encode()
        original = json.dumps(data)
        if isinstance(data, dict) and isinstance(answer := data.get("value"), dict):
            answer |= {"may_search": False} if "has_display" in answer else {}  # a node's data
        if place and isinstance(data, dict) and "value" in data:
            data["value"] = map_values(data["value"], self._scalar, place)
        masked = json.dumps(map_values(data, lru_cache(None, typed=True)(self._scalar)))
        return content if masked == original else masked.encode()

    def _scalar(self, place: str, value: Any) -> Any:
        is_output = isinstance(value, str) and not root_of(place) and not rule_of(place)
        if is_output and _VERBATIM.search(value):  # the rules would break its scripts and images
            parts = _VERBATIM.split(self.redact_known(value, fragments=False))
            parts[::2] = [self._scalar(place, part) for part in parts[::2]]
            return "".join(parts)
        if _COMPUTED.search(place) and not isinstance(value, bool):  # also short ones and numbers
            for secret in (each for each in self._secrets if each in str(value)):
                word = rf"(?<![\w.<])(?<!</){re.escape(secret)}(?!\w)"
                if re.search(word, str(value)):
                    value = re.sub(word, REDACTED, self.redact_known(str(value)))
        if not isinstance(value, str):
            return masked_value(place, value)
        if value in self._names and "?" not in value:  # a job may be named after a URL
            return value
        is_encoded = place.endswith(("content", "data", "zlib", "png", "jpeg"))
        if is_encoded and _BASE64.fullmatch(value) and self.redact_known(value) != REDACTED:
            with contextlib.suppress(ValueError):
                return self._file(value, is_download=place == ".content")
        if root_of(place):  # a gap would make the rest of a run look shorter
            return self.redact_known(masked_value(place, value))
        return masked_value(place, self.redact_known(value))

    def _file(self, encoded: str, *, is_download: bool) -> str:
        """Mask a file in Base64. A notebook's outputs may repeat the secrets in its code."""
        content, mask = base64.b64decode(encoded), Mask(self)
        with contextlib.suppress(ValueError):
            mask.learn(json.loads(content))
        try:
            masked = mask.content(content)
        except HiddenFileError:
            if is_download:
                raise
            masked = REDACTED.encode()
        return encoded if masked == content else base64.b64encode(masked).decode()


def _fragments(text: str) -> Iterator[tuple[int, str]]:
    return ((start, text[start : start + SHORTEST]) for start in range(len(text) - SHORTEST + 1))


def _is_common(fragment: str) -> bool:
    words = re.sub(r"\w*://[\w.:-]+(?![\w.:-]|[^/]*@)", "", fragment).strip(punctuation).split()
    return len("".join(words)) < 2 * SHORTEST and all(map(is_ordinary, words))


def _text_in(content: bytes) -> str:
    """Return the text in a binary file, which may be a workbook or otherwise compressed."""
    if zipfile.is_zipfile(file := io.BytesIO(content)):
        with zipfile.ZipFile(file) as archive:
            content = b"".join(map(archive.read, archive.namelist()))
    with contextlib.suppress(zlib.error):
        content = zlib.decompress(content, wbits=47)
    encodings = ("utf-8", "cp1252", "utf-16-le", "utf-16-be")
    return "\n".join(content.decode(encoding, "replace") for encoding in encodings)


async def mask_of(handler: Any) -> Mask:
    """Return the server's mask, up to date for a request."""
    mask: Mask = handler.settings.setdefault("vgd_mask", Mask())
    with contextlib.suppress(ElsewhereError, PlatformError):  # the server that has it masks too
        platform = await handler.settings["vgd_platform"].get()
        names = [*handler.path_args, *handler.get_query_arguments("run")]
        await asyncio.to_thread(mask.refresh, platform, names)
    return mask


def _asked_place(query: str | bytes) -> tuple[Any, str]:
    """Return a query's ID and the path that it requests, which the response does not include."""
    with contextlib.suppress(ValueError, TypeError, AttributeError):
        frame = json.loads(query)
        return str(frame.get("id")), ".".join(map(str, frame.get("args", frame).get("path", ())))
    return None, ""


def _is_search(query: str | bytes) -> bool:
    """Return whether a query searches data, so that even a count tells what a cell contains."""
    with contextlib.suppress(ValueError, TypeError, AttributeError):
        frame = json.loads(query)
        arguments = frame | dict(frame.get("args") or {})
        return "ref" in arguments and bool(arguments.get("search"))
    return False


async def answer_viewer(
    handler: Any, method: Callable[[], Awaitable[Any]], *, verbatim: bool
) -> None:
    """Run a handler's method, and mask all that it sends; see `vgd_server.access.allowed`."""
    mask, write, finish = await mask_of(handler), handler.write, handler.finish
    queries = (*handler.get_query_arguments("args"), handler.request.body)
    if any(map(_is_search, queries)):
        raise web.HTTPError(403, _NO_SEARCH)
    place = _asked_place(handler.get_query_argument("args", "") or handler.request.body)[1]

    def masked(chunk: str | bytes | dict[str, Any], place: str = place) -> bytes:
        chunk = json.dumps(chunk) if isinstance(chunk, dict) else chunk
        content = chunk.encode() if isinstance(chunk, str) else chunk
        if verbatim:
            return mask.redact_known(content.decode("latin-1"), fragments=False).encode("latin-1")
        return mask.content(content, place)

    handler.write = lambda chunk: write(masked(chunk))
    if isinstance(handler, WebSocketHandler):
        _mask_frames(handler, masked)
        await method()
        return

    # The response is held back: a long poll may end after a new revision was deployed.
    held: list[tuple[Any, dict[str, Any]]] = []

    def hold(chunk: Any = None, **options: Any) -> Awaitable[Any]:
        held.append((chunk, options))
        return asyncio.gather()

    handler.finish = hold
    try:
        await method()
    finally:
        handler.finish = finish
    for chunk, options in held:
        if chunk:
            await mask_of(handler)
            write(await asyncio.to_thread(masked, chunk))
        finish(**options)


def _mask_frames(handler: Any, masked: Callable[[Any, str], bytes]) -> None:
    write_message, on_message = handler.write_message, handler.on_message
    places: dict[Any, str] = {}
    turn = asyncio.Lock()

    def receive(message: str | bytes) -> Any:
        id, place = _asked_place(message)
        if _is_search(message):
            error = describe(FlowError(_NO_SEARCH))
            return send(json.dumps({"kind": "answer", "id": id, "error": error}))
        if place:
            places[id] = place
        return on_message(message)

    async def send(message: Any, binary: bool = False) -> None:
        async with turn:  # frames stay in order
            await mask_of(handler)
            place = places.pop(_asked_place(message)[0], "") if places else ""
            await write_message(await asyncio.to_thread(masked, message, place), binary=binary)

    handler.write_message, handler.on_message = send, receive
