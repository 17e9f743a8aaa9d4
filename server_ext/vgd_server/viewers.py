"""Masks secrets in every response and WebSocket frame that is sent to a read-only user.

`vgd_server.access` applies it to all routes. It hides values by their place (`hidden_values`), and
the likely secrets in the space's flows and jobs wherever they appear, because logs and messages
repeat them without their names.

Data (tables, charts, results and outputs) hides only secrets. Everything else also hides values
that look random, unless an owner has released them.
"""

import asyncio
import base64
import contextlib
import copy
import html
import io
import json
import re
import zipfile
import zlib
from collections.abc import Awaitable, Callable, Hashable, Iterator
from functools import lru_cache, partial
from string import punctuation
from typing import Any
from urllib.parse import unquote

from tornado import web
from tornado.websocket import WebSocketHandler

from vgd_kernel.app import Platform
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.services.inspection import describe
from vgd_kernel.toolkit.security.hidden_text import Hidden, is_ordinary, replaced, root_of, rule_of
from vgd_kernel.toolkit.security.hidden_values import (
    DATA,
    can_hold_data,
    hidden_values,
    map_values,
    masked_value,
)
from vgd_kernel.toolkit.security.recognition import is_secret_name
from vgd_kernel.toolkit.security.redaction import (
    FOR_EDITORS,
    REDACTED,
    SHORTEST,
    encoded_forms,
    without,
)
from vgd_server.forwarding import ElsewhereError
from vgd_server.hooks import hooks
from vgd_server.people import person_of

_BASE64 = re.compile(r"[A-Za-z0-9+/\n]{8,}={0,2}\n?")
_COOKIE_VALUE = re.compile(r"(?:^|; ?)[\w.-]+=([^;]{8,})")
_COMPUTED = re.compile(r"\.(?:results|parameters|payload|text|error|message|log)\b")
_VERBATIM = re.compile(
    r"((?:<|&lt;)(?:script\b.*?/script|style\b.*?/style)|;base64,[\w+/=\n]+)", re.S
)
_TRACEBACK = re.compile(r"Traceback \(most recent call last\).*?(?=(?:<|&lt;)/pre|\Z)", re.S)
_PRINTED_TABLE = re.compile(  # its headings are indented, above the index
    r"(?m)(?:^|(?<=pre>)|(?<=pre&gt;))(?P<headings> .*)(?:\n(?!<|&lt;)\S.*)+"
)
_WORKBOOK_WORD = re.compile(r">([\w-]+)</t>")
_LONGEST_INDEXED = 4096  # a longer value is data, and is recognized only by its start or whole

_NO_SEARCH = "Only users who can edit may search a table, because that reveals hidden values."


class HiddenFileError(FlowError):
    """A binary file contains a secret, which cannot be masked in it."""

    http_status = 403


class StoredSecret(list[Any]):
    """JSON data that `Mask.learn` takes from the secret store; its values cannot be released."""


class Mask:
    """Masks data for viewers. Every method may block.

    It applies the stricter rule to data too, and ignores releases, unless it is `confirmed`.
    """

    def __init__(self) -> None:
        self._forms: dict[str, frozenset[tuple[str, str]]] = {}
        """Each encoding with its hidden value, by its fragments of `SHORTEST` characters."""
        self._texts: set[tuple[str, str]] = set()
        """Each text by which a hidden value is recognized, with that value."""
        self._secrets: set[str] = set()
        """The values that are hidden in data too."""
        self._stored: set[str] = set()
        self._names: set[str] = set()
        self._learned: set[Hashable] = set()
        self._is_confirmed = False
        self.is_released: Callable[[str], bool] = lambda _: False

    def confirmed(self, *releases: Callable[[str], bool]) -> Mask:
        """Return a view that shows data, and the values that one of ``releases`` accepts."""

        def is_released(value: str) -> bool:
            return any(accepts(value) for accepts in releases) and not self.is_stored(value)

        view = copy.copy(self)
        view._is_confirmed, view.is_released = True, lru_cache(None)(is_released)
        return view

    def is_stored(self, value: str) -> bool:
        """Return whether a value is or contains a stored secret, in any encoding."""
        return any(form in value for form in self._stored.copy())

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
        for hidden in hidden_values(data, rows):
            if hidden.is_secret or isinstance(data, StoredSecret):
                self._secrets.add(hidden.value)
            for text in hidden.texts:
                if isinstance(data, StoredSecret):
                    self._stored |= _forms_of(text)
                if (text, hidden.value) not in self._texts:
                    self._index(text, hidden.value)

    def _index(self, text: str, value: str) -> None:
        for form in _forms_of(text):
            for _, fragment in _fragments(form[:_LONGEST_INDEXED]):
                self._forms[fragment] = self._forms.get(fragment, frozenset()) | {(form, value)}
        self._texts.add((text, value))

    def _hides(self, value: str, *, is_data: bool) -> bool:
        """Return whether a learned value is hidden."""
        return (not is_data or value in self._secrets) and not self.is_released(value)

    def _hides_fragment(self, fragment: str, *, is_data: bool) -> bool:
        """Return whether a fragment is hidden; IDs often start like one that was released."""
        values = {value for _, value in self._forms[fragment]}
        only_secrets = is_data or any(map(self.is_released, values))
        return any(self._hides(value, is_data=only_secrets) for value in values)

    def _shows(self, part: Hidden, *, is_data: bool) -> bool:
        """Return whether a part is shown although the rules for its place hide it."""
        if self.is_released(part.value):
            return True
        if not is_data or part.is_credential:
            return False
        # Code may have put a key into a URL through a variable.
        return part.rule != "query" or self.redact_known(part.value, fragments=False) == part.value

    def redact_known(self, text: str, *, fragments: bool = True, is_data: bool = False) -> str:
        """Redact the known secrets, and fragments of them, from a text.

        A fragment stays if it is a host or a word or two, because other text has those by chance.
        """
        matches = {part for _, part in _fragments(text) if part in self._forms}
        forms = {pair for part in matches for pair in self._forms[part]}
        text = without(text, {form for form, value in forms if self._hides(value, is_data=is_data)})
        matches = {part for part in matches if self._hides_fragment(part, is_data=is_data)}
        spans: list[Hidden] = []
        if fragments and matches:
            for start, part in _fragments(text):
                if part in matches:
                    first = spans.pop().start if spans and spans[-1].end > start else start
                    spans.append(Hidden(first, end := start + SHORTEST, "", text[first:end], ""))
        return replaced(text, (span for span in spans if not _is_common(span.value)))

    def content(self, content: bytes, place: str = "") -> bytes:
        """Mask a response or a file.

        ``place`` is the path of a query's ``value``, after `DATA` if the content is data.

        Raises:
            HiddenFileError: It is binary, and contains a secret.
        """
        root = DATA if place.startswith(DATA) and self._is_confirmed else ""
        place = place.removeprefix(DATA)
        try:
            text = content.decode()
        except UnicodeDecodeError:
            text = "\0"
        if "\0" in text:
            text = _text_in(content)
            has_secret_column = any(map(is_secret_name, set(_WORKBOOK_WORD.findall(text))))
            is_data = bool(root) and not has_secret_column
            if self.redact_known(text, fragments=False, is_data=is_data) != text:
                raise HiddenFileError(
                    "This file contains a secret, so only users who can edit may download it. Ask "
                    "its owner to remove the secret."
                )
            return content
        try:
            data = json.loads(text)
        except ValueError:
            return str(self._scalar(root + (place or ".text"), text)).encode()
        original = json.dumps(data)
        if FOR_EDITORS in original:
            data = json.loads(original, object_hook=_without_editors_figures)
        if isinstance(data, dict) and isinstance(answer := data.get("value"), dict):
            answer |= {"may_search": False} if "has_display" in answer else {}  # a node's data
        if place and isinstance(data, dict) and "value" in data:
            data["value"] = map_values(data["value"], self._scalar, root + place)
        masked = json.dumps(map_values(data, lru_cache(None, typed=True)(self._scalar), root))
        return content if masked == original else masked.encode()

    def _scalar(self, place: str, value: Any) -> Any:
        is_data = self._is_confirmed and place.startswith(DATA)
        return self._masked(place.removeprefix(DATA), value, is_data=is_data)

    def _masked(self, place: str, value: Any, *, is_data: bool) -> Any:
        redact = partial(self.redact_known, is_data=is_data)
        by_place = partial(masked_value, place, is_shown=partial(self._shows, is_data=is_data))
        is_output = isinstance(value, str) and not root_of(place) and not rule_of(place)
        if is_output and _VERBATIM.search(value):  # the rules would break its scripts and images
            parts = _VERBATIM.split(redact(value, fragments=False))
            parts[::2] = [self._masked(place, part, is_data=is_data) for part in parts[::2]]
            return "".join(parts)
        if is_data and isinstance(value, str):  # an output may print a traceback
            value = _TRACEBACK.sub(
                lambda match: self._masked(place, match[0], is_data=False), value
            )
            value = _PRINTED_TABLE.sub(self._printed_table, value)
        if _COMPUTED.search(place) and not isinstance(value, bool):  # also short ones and numbers
            for text, hidden in self._texts.copy():  # another thread may be learning
                if text in str(value) and self._hides(hidden, is_data=is_data):
                    word = rf"(?<![\w.<])(?<!</){re.escape(text)}(?!\w)"
                    if re.search(word, str(value)):
                        value = re.sub(word, REDACTED, redact(str(value)))
        if not isinstance(value, str):
            return by_place(value)
        if value in self._names and "?" not in value:  # a job may be named after a URL
            return value
        is_encoded = place.endswith(("content", "data", "zlib", "png", "jpeg"))
        if is_encoded and _BASE64.fullmatch(value) and redact(value) != REDACTED:
            with contextlib.suppress(ValueError):
                return self._file(value, is_download=place == ".content", is_data=is_data)
        if root_of(place):  # a gap would make the rest of a run look shorter
            return redact(by_place(value))
        return by_place(redact(value))

    def _printed_table(self, table: re.Match[str]) -> str:
        """Hide all values from the code if a heading is a secret's name; cells have no borders."""
        if any(map(is_secret_name, table["headings"].split())):
            return self.redact_known(table[0])
        return table[0]

    def _file(self, encoded: str, *, is_download: bool, is_data: bool) -> str:
        """Mask a file in Base64. A notebook's outputs may repeat the secrets in its code."""
        content, mask = base64.b64decode(encoded), copy.copy(self)
        mask._forms, mask._texts = self._forms.copy(), self._texts.copy()
        mask._secrets, mask._names = self._secrets.copy(), set()
        with contextlib.suppress(ValueError):
            mask.learn(json.loads(content))
        try:
            masked = mask.content(content, DATA if is_data else "")
        except HiddenFileError:
            if is_download:
                raise
            masked = REDACTED.encode()
        return encoded if masked == content else base64.b64encode(masked).decode()


def _without_editors_figures(item: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in item.items() if key != FOR_EDITORS}


def _forms_of(secret: str) -> set[str]:
    texts = {secret, *_COOKIE_VALUE.findall(secret)}  # clients reorder cookies
    forms = {form for text in texts for form in (*encoded_forms(text), unquote(text))}
    return forms | {*map(html.escape, forms)}  # a report is a page in a page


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
    """Return the mask for a request's user, with the space's current secrets and releases."""
    mask: Mask = handler.settings.setdefault("vgd_mask", Mask())
    releases = []
    with contextlib.suppress(ElsewhereError, PlatformError):  # the server that has it masks too
        platform = await handler.settings["vgd_platform"].get()
        names = [*handler.path_args, *handler.get_query_arguments("run")]
        await asyncio.to_thread(mask.refresh, platform, names)
        releases = [await asyncio.to_thread(load, platform.store) for load in hooks("releases")]
    person = person_of(handler)
    if person.is_guest and not person.has_confirmed_share:
        return mask
    return mask.confirmed(*releases)


def _asked_place(query: str | bytes) -> tuple[Any, str]:
    """Return a query's ID and the path that it requests, which the response does not include."""
    with contextlib.suppress(ValueError, TypeError, AttributeError):
        frame = json.loads(query)
        path = ".".join(map(str, frame.get("args", frame).get("path", ())))
        id = str(frame["id"]) if "id" in frame else None
        return id, path.replace(DATA, "data")  # a viewer cannot declare data
    return None, ""


def _as_data(place: str) -> str:
    return DATA + place if all(map(can_hold_data, place.split("."))) else place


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
    """Run a handler's method, and mask all that it sends; see `vgd_server.access.allowed`.

    The method sets ``handler.sends_data`` if its whole response is data. Forwarding sets
    ``handler.is_masked_elsewhere`` if it uses the user's own login.
    """
    mask, write, finish = await mask_of(handler), handler.write, handler.finish
    queries = (*handler.get_query_arguments("args"), handler.request.body)
    if any(map(_is_search, queries)):
        raise web.HTTPError(403, _NO_SEARCH)
    place = _asked_place(handler.get_query_argument("args", "") or handler.request.body)[1]

    def masked(chunk: str | bytes | dict[str, Any], place: str = place) -> bytes:
        chunk = json.dumps(chunk) if isinstance(chunk, dict) else chunk
        content = chunk.encode() if isinstance(chunk, str) else chunk
        if getattr(handler, "is_masked_elsewhere", False):
            return content
        if verbatim:
            return mask.redact_known(content.decode("latin-1"), fragments=False).encode("latin-1")
        is_data = getattr(handler, "sends_data", False) and handler.get_status() < 400
        return mask.content(content, _as_data(place) if is_data else place)

    async def masked_afresh(chunk: Any, place: str = place) -> bytes:
        nonlocal mask
        mask = await mask_of(handler)
        return await asyncio.to_thread(masked, chunk, place)

    handler.write = lambda chunk: write(masked(chunk))
    if isinstance(handler, WebSocketHandler):
        _mask_frames(handler, masked_afresh)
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
            write(await masked_afresh(chunk))
        finish(**options)


def _mask_frames(handler: Any, masked: Callable[[Any, str], Awaitable[bytes]]) -> None:
    write_message, on_message = handler.write_message, handler.on_message
    places: dict[Any, str] = {}
    turn = asyncio.Lock()

    def receive(message: str | bytes) -> Any:
        id, place = _asked_place(message)
        if _is_search(message):
            error = describe(FlowError(_NO_SEARCH))
            return send(json.dumps({"kind": "answer", "id": id, "error": error}))
        if id is not None:
            is_data = str(json.loads(message).get("question")).startswith("data.")
            places[id] = _as_data(place) if is_data else place
        return on_message(message)

    async def send(message: Any, binary: bool = False) -> None:
        async with turn:  # frames stay in order
            place = places.pop(_asked_place(message)[0], "") if places else ""
            await write_message(await masked(message, place), binary=binary)

    handler.write_message, handler.on_message = send, receive
