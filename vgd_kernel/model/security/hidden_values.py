"""Finds the values that are hidden from users who may only look, in any JSON data or text.

It fails closed: every header value and query value is hidden unless it is known to be harmless. So
are the paths of notification URLs, and whatever is a secret by its name or its format. A value's
*place* is the dotted path of the names above it, such as ``msg.headers.X-Auth``.
"""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any

from vgd_kernel.model.checks.secrets import name_in_text, secrets_in_text
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.security.literal_secrets import (
    Replace,
    is_secret_name,
    is_typed_as_text,
    looks_secret,
)
from vgd_kernel.model.security.redaction import REDACTED, SHORTEST

_HARMLESS = re.compile(
    r"(?:content-type|accept)=(?:[a-z*]+/[a-z*.+-]+(?:; ?(?:q=[\d.]+|charset=[\w-]{1,12}))?,? ?)+"
    r"|(?:content-length|page|per_?page|page_?size|limit|offset|skip|count|top)=\d{1,9}"
    r"|(?:format|lang|sort|order|units|connection|(?:accept|content|transfer)-(?:encoding|language)"
    r")=(?:[a-z]{1,12}\b[,_ -]{0,2}){1,3}"
    r"|(?:from|to|start|end|since|until|date)=\d{4}-\d\d-\d\d"
    r"|run=[0-9a-f]{16}|file=[^=]+\.[a-z]{3,7}"  # the links of a report
    r"|[^=]*=(?:true|false|(?:bearer|basic|token)?\W*)",
    re.IGNORECASE,
)
_TEMPLATE = re.compile(r"\[secret\]|\$\{[\w:.-]+\}|\{\{+ ?[\w.]+ ?\}\}+|\{[A-Za-z_.]+\}")
_VARIABLE = re.compile(r"\$\{(\w+)\}")
_PLACEHOLDER = re.compile(r"\{\{+ ?([\w.]+) ?\}\}+")
_TYPED_IN_NODE = re.compile(r"\.(?:env|rules|props)\.")
_LITERAL = re.compile(r"""(["'])(?P<text>[^"']*)\1(?P<is_key>\s*:)?""")
_READS_VARIABLE = re.compile(r"""\b(?:env(?:iron)?(?:\.get\(|\[|\()|getenv\()["'](\w+)""")
_UNPRONOUNCEABLE = re.compile(r"[b-df-hj-np-tv-xz]{5}", re.IGNORECASE)
_PROBE = "probe0value"
_WORDS = re.compile(  # three words may be a passphrase
    r"(?:[A-Za-z][a-z]{0,14}(?![a-z])[\W_]*){0,2}|\d{4}-\d\d-[\d:.TZ+-]+|-?\d+\.\d+"
)
_FAILS_CLOSED = re.compile(r"(?:headers|cookies)(?:$|[.\[])|(?:^|\.)query[.\[]", re.IGNORECASE)
_MIXED = r"(?=\w*[a-z])(?=\w*[A-Z])(?=\w*\d)[^\W_]{12,}"
_KEY = re.compile(_MIXED)
_RECEIVER = re.compile(r"notify\.to$|undelivered")
_ROWS = (
    ("keyValue", "valueValue", "valueType"), ("keyType", "valueValue", "valueType"),
    ("p", "to", "tot"), ("p", "v", "vt"), ("name", "value", "type"), ("name", "default", "type"),
)  # fmt: skip
"""The keys of the name, value and type in rows of headers, rules, properties and parameters."""

_REFERRING_TYPES = ("msg", "flow", "global", "env")

_QUOTE = r"""(?:\\?["'`]|&(?:amp;)?(?:quot|#x27|#39|#34);)"""
_WORD = rf"""(?:(?!{_QUOTE}|\.\s)[^\s<>\\])"""
_VALUE = rf"""(?P<quote>{_QUOTE})(?P<value>[^\n]*?)(?P=quote)"""
_PAIR = rf"(?<![\w-])(?P<name>[\w-]+)(?:{_QUOTE}?\]?\s*[:=]|{_QUOTE}\s*,)\s*[frb]?{_VALUE}"
_BLOCK = re.compile(
    rf"(?:headers|cookies|params|query){_QUOTE}?\]?(?:\.update\(|\s*[:=])\s*"
    r"(?:\{(?:[^{}]|\{[^{}]*\})*|dict\([^()]*)",
    re.IGNORECASE,
)
_PATH = rf"://[^\s/]+/(?P<value>{_WORD}+)"
_SETTER = r"(?:(?:set_?|add_?)(?:header|cookie)|(?:header|cookie)s\.(?:set|append|add))"
_IN_TEXT = [
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        rf"(?:[?&#]|&(?:amp;)+)(?P<name>[\w.%$\[\]-]+)=(?P<value>(?:(?![&#]){_WORD})+)",
        r"^(?P<name>[\w.-]+)=(?P<value>[^\s&]+)(?=&[\w.-]+=)",  # the first field of a form
        r"<(?P<name>[\w:]*(?:password|secret|token|apikey))>(?P<value>[^<\n]+)(?=</)",
        rf"://[^\s?]{{1,500}}\?(?P<value>[\w%+-]++)(?!{_WORD})",
        rf"(?=://[^\s?]{{0,100}}hook){_PATH}",
        rf"(?:(?:header|cookie)s(?:\.|\[{_QUOTE})|{_SETTER}\({_QUOTE}|(?=\bx-)){_PAIR}",
        rf"(?:-H|--header) {_QUOTE}(?P<name>[\w-]+): ?(?P<value>(?:{_WORD}| )+)",
        rf"(?<!\w)(?P<name>\w+) ?= ?{_QUOTE}(?P<value>(?-i:{_MIXED}))(?={_QUOTE})",
        rf"(?<![\w-])(?P<name>x-[\w-]+): (?P<value>{_WORD}+)",
    )
]


def map_values(value: Any, change: Callable[[str, Any], Any], place: str = "") -> Any:
    """Return JSON data in which ``change(place, scalar)`` replaces each scalar and each key."""
    if isinstance(value, dict):
        return {
            change(place if _RECEIVER.search(place) else "", key): map_values(
                item, change, _place_in(value, key, place)
            )
            for key, item in value.items()
        }
    if isinstance(value, list):
        with contextlib.suppress(TypeError, ValueError):
            if place.endswith(("source", "text")):  # a notebook's lines
                text = "".join(value)
                return value if (new := change(place, text)) == text else new.splitlines(True)
            if value and type(value[0]) is int:  # perhaps a buffer
                text = bytes(value).decode("latin-1")
                return value if (new := change("", text)) == text else list(new.encode("latin-1"))
        return [map_values(item, change, place) for item in value]
    if isinstance(value, str) and value.startswith(("{", "[")):
        with contextlib.suppress(ValueError, RecursionError):
            new = map_values(data := json.loads(value), change, place)
            return value if json.dumps(new) == json.dumps(data) else json.dumps(new)
    return change(place, value)


def _place_in(row: dict[str, Any], key: str, place: str) -> str:
    if "$vgd" in row or "$python" in row:  # a preview or an encoding of the value at this place
        return place if key in ("start", "items", "text") else key
    for name, value, type in _ROWS:
        if value in row and row.get(name):
            is_value = key == value and row.get(type) not in _REFERRING_TYPES
            if key in (name, value, type, "keyType"):
                return f"{place}.{row[name]}" if is_value else ""
    is_node_id = place.endswith(("nodes", "pins", "metrics")) and isinstance(row[key], dict | list)
    return f"{place}.{key}" if not is_node_id and is_typed_as_text(key, row) else ""


def masked_value(place: str, value: Any, replace: Replace = lambda *_: REDACTED) -> Any:
    """Return a scalar in which ``replace(name, text)`` replaces what is hidden.

    >>> masked_value("url", "http://plant/a?appid=k3y&page=2")
    'http://plant/a?appid=[secret]&page=2'
    """
    if value is None or isinstance(value, bool):
        return value
    name, text = re.split(r"[.\[]", place)[-1].strip("\"']"), str(value)
    parameter = place.partition("parameters.")[2]
    if (
        _FAILS_CLOSED.search(place)
        or any(map(is_secret_name, parameter.split(".")))
        or ((parameter or _TYPED_IN_NODE.search(place)) and _KEY.fullmatch(text))
        or (text is value and is_secret_name(name) and looks_secret(text))
    ):
        return value if _is_harmless(name, text) else replace(name, text)
    if text is not value:
        return value

    def in_match(match: re.Match[str]) -> str:
        label, (start, end) = match.groupdict().get("name", "url"), match.span("value")
        if _is_harmless(label, match["value"]):
            return match[0]
        before, after = match.string[match.start() : start], match.string[end : match.end()]
        return before + replace(label, match["value"]) + after

    if _RECEIVER.search(place):
        text = re.sub(_PATH, in_match, text)
    text = _BLOCK.sub(lambda block: re.sub(_PAIR, in_match, block[0]), text)
    for pattern in _IN_TEXT:
        text = pattern.sub(in_match, text)
    for secret in sorted(set(secrets_in_text(text)), key=len, reverse=True):
        text = text.replace(secret, replace("secret", secret))
    return text


def refuse_masked_copy(new: Iterable[Mapping[str, Any]], old: Iterable[Mapping[str, Any]]) -> None:
    """Raise `FlowError` if a flow has masks where the version that it replaces has hidden values.

    Elsewhere, the mask is ordinary text: a flow may write it on purpose.
    """
    earlier = {entry["id"]: dict(entry) for entry in old}
    for entry in new:
        before = earlier.get(entry["id"], {})
        is_new_mask = REDACTED in str(entry) and REDACTED not in str(before)
        if is_new_mask and map_values(before, masked_value) != before:
            raise FlowError(
                f'"{entry.get("name") or entry["id"]}" has {REDACTED} in place of a value, so this '
                "is a viewer's copy. Download the flow again, and repeat your change."
            )


def _is_harmless(name: str, text: str) -> bool:
    return bool(_HARMLESS.fullmatch(f"{name}={_TEMPLATE.sub('', text)}"))


def likely_secrets(data: Any, sources: re.Pattern[str] | None = None) -> dict[str, str]:
    """Return the hidden values in JSON data with their names, except words and dates in queries.

    ``sources`` are the `sources_of_hidden_values` of the whole flow, if the data is a part of it.

    >>> likely_secrets({"url": "/a?city=Paris&code=4f9a1c77", "headers": {"A": "Bearer 1c774f9a"}})
    {'4f9a1c77': 'code', '1c774f9a': 'A'}
    """
    names: dict[str, str] = {}

    def note(place: str, source: str, name: str, text: str) -> str:
        is_query = re.search(rf"[?&;]{re.escape(name)}=", source)
        is_header = re.search("(?i)header|cookie", f"{place} {source}") and not is_query
        literals = (each["text"] for each in _LITERAL.finditer(text) if not each["is_key"])
        for part in (*_TEMPLATE.split(text), *(literals if text == source else ())):
            secret = re.sub(r"(?i)^(?:bearer|basic|token) ", "", part)
            is_ordinary = _WORDS.fullmatch(secret) and not _UNPRONOUNCEABLE.search(secret)
            is_unusual = len(secret) >= SHORTEST and (is_header or not is_ordinary)
            if is_unusual or (is_secret_name(name) and looks_secret(secret)):
                names.setdefault(secret, name_in_text(source, text) if name == "secret" else name)
        return REDACTED

    places = sources or sources_of_hidden_values(data)

    def visit(place: str, value: Any) -> Any:
        name = place.rpartition(".")[2]
        if places.search(place):
            place = f"{'headers' if '.env.' in place else 'query'}.{name}"
        return masked_value(place, value, partial(note, place, str(value)))

    map_values(data, visit)
    return names


def sources_of_hidden_values(data: Any) -> re.Pattern[str]:
    """Return a pattern for the places from which a flow fills its headers and queries."""
    places = {r"(?!)"}

    def visit(place: str, value: Any) -> Any:
        for name in _VARIABLE.findall(value) if isinstance(value, str) else ():
            probe = value.replace(f"${{{name}}}", _PROBE)
            if _PROBE not in masked_value(place, probe):
                places.add(rf"\.env\.{name}$")
        for match in _PLACEHOLDER.finditer(value) if isinstance(value, str) else ():
            if _PROBE not in masked_value(place, value.replace(match[0], _PROBE)):
                places.add(rf"\.(?:rules|props)\.{re.escape(match[1])}$")
        if isinstance(value, str) and "header" in f"{place} {value}".lower():
            places.update(rf"\.env\.{name}$" for name in _READS_VARIABLE.findall(value))
        if place.endswith(".paytoqs") and value in ("query", True):
            places.add(r"\.payload\.")
        return value

    map_values(data, visit)
    for entry in data if isinstance(data, list) else ():
        rows = entry.get("headers") if isinstance(entry, dict) else None
        for row in rows if isinstance(rows, list) else ():
            if isinstance(row, dict) and row.get("valueType") == "env":
                places.add(rf"\.env\.{re.escape(str(row.get('valueValue')))}$")
    return re.compile("|".join(places))
