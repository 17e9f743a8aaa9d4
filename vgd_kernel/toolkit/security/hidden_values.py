"""Finds and masks the possible secrets in JSON data, for users with read-only access.

It gives each value its place, by which `hidden_text` examines it. The fields of a flow's entries,
a notebook's cells, and a job's parameters, triggers and notifications count as typed by a user.
The places of results, messages and a notebook's outputs start with `DATA`, except for their errors.

`refuse_masked_copy` prevents a masked copy of a flow from overwriting the real values.
"""

import contextlib
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.node import DOCUMENT_FIELDS
from vgd_kernel.model.registry import entry_name
from vgd_kernel.toolkit.security.hidden_text import (
    CODE,
    PLACEHOLDER,
    TEXT,
    Hidden,
    hidden_in_page,
    is_ordinary,
    replaced,
    root_of,
    rule_of,
)
from vgd_kernel.toolkit.security.literal_secrets import is_typed_as_text, looks_secret
from vgd_kernel.toolkit.security.recognition import is_secret_name
from vgd_kernel.toolkit.security.redaction import REDACTED, SHORTEST

DATA = "$data"

_DATA_KEYS = ("results", "msg", "payload")
_DIAGNOSTIC_KEYS = (
    "error", "errors", "warnings", "traceback", "evalue", "req", "responseUrl", "redirectList",
)  # fmt: skip
"""The keys under which Jupyter and Node-RED put errors and HTTP requests next to data."""

_COMPUTED = re.compile(r"\.(?:results|msg|payload)\b")
_RECEIVER = re.compile(r"notify\.to$|undelivered")
_CODE_FIELDS = ("code", "func", "initialize", "finalize", "query", "setup")
_FREE_TEXT = ("", "source", "info", *_CODE_FIELDS)
_KEY = re.compile(r"(?=\w*[a-z])(?=\w*[A-Z])(?=\w*\d)[^\W_]{12,}")
_ASSIGNS = re.compile(r"\$code|\$text\.(?:env|rules|props|parameters)\.")
_USES_SECRET = re.compile(r"(?:header|cookie|password|token).*", re.IGNORECASE)
_PASSPHRASE = re.compile(r"(?:[A-Za-z][a-z]+(?![a-z])[\W_]*){3}")
_ROWS = (
    ("keyValue", "valueValue", "valueType"), ("keyType", "valueValue", "valueType"),
    ("p", "to", "tot"), ("p", "v", "vt"), ("name", "value", "type"), ("name", "default", "type"),
)  # fmt: skip
"""The keys of the name, value and type in rows of headers, rules, properties and parameters."""

_REFERRING_TYPES = ("msg", "flow", "global", "env")


class HiddenValue(NamedTuple):
    """A value that is hidden from viewers in code, fields and logs.

    Attributes:
        name: The name that it is under, or a description.
        texts: The texts by which it is recognized elsewhere; none if it is too common.
        is_secret: It is hidden in data too.
    """

    value: str
    name: str
    texts: list[str]
    is_secret: bool


def map_values(value: Any, change: Callable[[str, Any], Any], place: str = "") -> Any:
    """Return JSON data in which ``change(place, scalar)`` replaces each scalar and each key."""
    if isinstance(value, dict):
        plain_place = place.removeprefix(DATA)
        key_place = plain_place if _RECEIVER.search(place) else root_of(plain_place)
        if place.startswith(DATA):
            key_place = DATA + key_place
        items = {}
        for key, item in value.items():
            item_place = _place_in(value, key, plain_place).replace(DATA, "data")  # not by a key
            if _is_data(value, key, place) and (place.startswith(DATA) or not root_of(item_place)):
                item_place = DATA + item_place
            new_key = change(key_place, key)
            items[new_key] = map_values(item, change, item_place)
        return items
    if isinstance(value, list):
        with contextlib.suppress(TypeError, ValueError):
            if place.endswith(("source", "text")):  # a notebook's lines
                text = "".join(value)
                return value if (new := change(place, text)) == text else new.splitlines(True)
            if value and type(value[0]) is int:  # perhaps a buffer
                text = bytes(value).decode("latin-1")
                return value if (new := change("", text)) == text else list(new.encode("latin-1"))
        ids = _ids(value)  # a field may refer to another entry

        def besides_ids(place: str, item: Any) -> Any:
            plain_place = place.removeprefix(DATA)
            is_id = item in ids and root_of(plain_place) and not rule_of(plain_place)
            return item if is_id else change(place, item)

        return [map_values(item, besides_ids if ids else change, place) for item in value]
    if isinstance(value, str) and value.startswith(("{", "[")):
        with contextlib.suppress(ValueError, RecursionError):
            new = map_values(data := json.loads(value), change, place.replace(CODE, TEXT, 1))
            return value if json.dumps(new) == json.dumps(data) else json.dumps(new)
    return change(place, value)


def _ids(rows: Iterable[Any]) -> set[str]:
    return {str(row.get("id")) for row in rows if isinstance(row, dict) and "type" in row}


def can_hold_data(key: str) -> bool:
    """Return whether the item under a key of some data is data too."""
    return key not in _DIAGNOSTIC_KEYS and not is_secret_name(key)


def _is_data(row: dict[str, Any], key: str, place: str) -> bool:
    if not can_hold_data(str(key)) or row.get("name") == "stderr" or _has_secret_column(row):
        return False
    if place.startswith(DATA):
        return True
    is_output = key == "outputs" and "cell_type" in row
    is_debug_value = key == "value" and row.get("kind") == "debug"
    if is_debug_value:
        place = f"{place}.{row.get('property')}"
    is_start = key in _DATA_KEYS or is_output or is_debug_value
    return is_start and all(map(can_hold_data, place.split(".")))


def _has_secret_column(table: dict[str, Any]) -> bool:
    """Return whether a table's preview or window has a column with a secret's name."""
    names = table.get("columns")
    if isinstance(names, list):
        return any(isinstance(name, str) and is_secret_name(name) for name in names)
    return bool(table.get("has_secret_column"))


def _place_in(row: dict[str, Any], key: str, place: str) -> str:
    if "$vgd" in row or "$python" in row:  # a preview or an encoding of the value at this place
        return place if key in ("start", "items", "text") else key
    if not (root_of(place) or _COMPUTED.search(place)):
        if key == "source" and "cell_type" in row:
            return f"{CODE if row['cell_type'] == 'code' else TEXT}.source"
        if {"id", "type"} <= row.keys() and key not in DOCUMENT_FIELDS:
            place = CODE if key in _CODE_FIELDS and isinstance(row[key], str) else TEXT
        elif key in ("parameters", "notify", "trigger"):
            place = TEXT
    for name, value, type in _ROWS:
        if value in row and row.get(name) and place not in (TEXT, CODE):
            if key == value and row.get(type) not in _REFERRING_TYPES:
                is_code = row.get(type) == "jsonata"
                return f"{place.replace(TEXT, CODE, is_code)}.{row[name]}"
            if key in (name, value, type, "keyType"):
                return root_of(place)
    is_node_id = place.endswith(("nodes", "pins", "metrics")) and isinstance(row[key], dict | list)
    return f"{place}.{key}" if not is_node_id and is_typed_as_text(key, row) else root_of(place)


def _hidden(place: str, value: Any) -> list[Hidden]:
    place = place.removeprefix(DATA)
    if value is None or isinstance(value, bool):
        return []
    if not isinstance(value, str) and rule_of(place) in ("", "" if root_of(place) else "name"):
        return []
    path = _RECEIVER.search(place) and re.search(r"://[^\s/]+/(\S+)", str(value))
    if path and PLACEHOLDER.sub("", path[1]).strip("/"):
        before = hidden_in_page(value[: path.start(1)], place)
        return [*before, Hidden(*path.span(1), "url", path[1], "header", is_credential=True)]
    return list(hidden_in_page(str(value), place))


def masked_value(
    place: str, value: Any, *, is_shown: Callable[[Hidden], bool] = lambda _: False
) -> Any:
    """Return a scalar without its hidden parts, except those that ``is_shown`` accepts.

    >>> masked_value("url", "http://plant/a?appid=k3y&page=2")
    'http://plant/a?appid=[secret]&page=2'
    """
    parts = [part for part in _hidden(place, value) if not is_shown(part)]
    return replaced(str(value), parts) if parts else value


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
                f'"{entry_name(entry)}" has {REDACTED} in place of a value, so this '
                "is a viewer's copy. Download the flow again, and repeat your change."
            )


def likely_secrets(data: Any, flow: Iterable[Any] = (), *, certain: bool = False) -> dict[str, str]:
    """Return the hidden values in JSON data with their names, except words and dates in queries.

    Args:
        flow: The entries that the data belongs to.
        certain: Leave out values that are hidden only for their look, which may be IDs or hashes.

    >>> likely_secrets({"url": "/a?city=Paris&code=4f9a1c77", "headers": {"A": "Bearer 1c774f9a"}})
    {'4f9a1c77': 'code', '1c774f9a': 'A'}
    """
    names: dict[str, str] = {}
    for hidden in hidden_values(data, flow, certain=certain):
        for text in hidden.texts:
            names.setdefault(text, hidden.name)
    return names


def hidden_values(
    data: Any, flow: Iterable[Any] = (), *, certain: bool = False
) -> list[HiddenValue]:
    """Return each hidden value in JSON data, in order; the arguments are as in `likely_secrets`."""
    values: list[HiddenValue] = []
    ids = _ids(flow)
    fields = (f"{k} {row[k]}" for row in flow if isinstance(row, dict) for k in row if k != "env")
    used = {*re.findall(r"\w+", " ".join(m[0] for f in fields if (m := _USES_SECRET.search(f))))}

    def note(place: str, value: Any) -> Any:
        if place.startswith(f"{TEXT}.env.") and place.rpartition(".")[2] in used:
            place = place.replace("env", "headers", 1)
        for part in _hidden(place, value):
            is_key = _KEY.fullmatch(part.value) and _ASSIGNS.match(place)
            if (certain and not (part.rule or is_key)) or part.value in ids:
                continue
            is_unnamed = part.rule != "query" and part.name in _FREE_TEXT
            name = "a possible key" if is_unnamed else part.name
            texts = [text for text in _recognizable_texts(part, certain=certain) if text not in ids]
            # A service may take its key under any name, and repeat it in its response.
            is_sent = part.rule == "query" and bool(texts) and not place.startswith(DATA)
            values.append(HiddenValue(part.value, name, texts, part.is_credential or is_sent))
        return value

    map_values(data, note)
    return values


def _recognizable_texts(part: Hidden, *, certain: bool) -> Iterator[str]:
    texts = PLACEHOLDER.split(part.value)
    if not certain and "secret" not in "".join(PLACEHOLDER.findall(part.value)):
        texts += [part.value, re.sub(r"([{}])\1", r"\1", part.value)]  # braces may be text
    for text in texts:
        secret = re.sub(r"(?i)^(?:bearer|basic|token) ", "", text)
        is_word = all(map(is_ordinary, secret.split())) and not _PASSPHRASE.search(secret)
        is_long = len(secret) >= SHORTEST and not (part.rule == "query" and is_word)
        if is_long or (part.rule == "name" and looks_secret(secret)):
            yield secret
