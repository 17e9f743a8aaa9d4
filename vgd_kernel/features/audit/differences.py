"""Computes the fields that a request changed, with secrets redacted. No I/O.

An audit log is retained for years and read by people who may not see secrets. A value is therefore
hidden if it is a stored secret, if its field is named like one, or if it mentions one.
"""

import json
import os
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model.migrations import VERSION

HIDDEN = "[hidden]"
HIDDEN_AND_NEW = "[hidden, new value]"

NODES = "nodes"
"""The field that holds a flow's entries, which are compared node by node."""

MAX_CHARACTERS = 100
MAX_BYTES = 3000
"""The limit for one change as JSON, which is sent to the hub's service in a header."""

_SENSITIVE = re.compile(
    r"passw|passphrase|pwd|secret|token|(api|access|private).?key|credential|authoriz|bearer|"
    r'cookie|"cred"|^(pass|key|pin|auth|dsn)$|_(pass|key|pin)$',
    re.IGNORECASE,
)
_NAMING = frozenset({"name", "label", "target", "type"})
_URL = re.compile(r"(://)(?:[^/\s]*@)?([^/\s?\"']*)([^\s\"']*)")
_LAYOUT = frozenset({"x", "y", "w", "h", VERSION})

Facts = Mapping[str, Any]
"""The fields of a resource at one moment."""


@dataclass(frozen=True, slots=True)
class Hidden:
    """A value that is compared and never shown."""

    value: Any = field(repr=False)


def difference(
    before: Facts | None, after: Facts | None, secrets: Collection[str] = ()
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the old and new values of the fields that differ, with ``secrets`` hidden.

    ``before`` or ``after`` is None if the resource did not exist at that point.

    >>> difference({"paused": False, "token": "a"}, {"paused": True, "token": "b"})
    ({'paused': False, 'token': '[hidden]'}, {'paused': True, 'token': '[hidden, new value]'})
    """
    old, new = _flat(before or {}, after), _flat(after or {}, before)
    keys = [key for key in old | new if old.get(key, (0, None))[1] != new.get(key, (0, None))[1]]
    sides: tuple[dict[str, Any], dict[str, Any]] = ({}, {})
    for number, key in enumerate(keys):
        name = _hide_secrets(secrets, (new.get(key) or old[key])[0])[:MAX_CHARACTERS]
        while any(name in side for side in sides):  # nodes may have the same name
            name += "'"
        was, now = (_redact(key[-1], f[key][1], secrets) if key in f else None for f in (old, new))
        if was == now:
            now = HIDDEN_AND_NEW
        pair = _cut(was, now)
        if len(json.dumps([*sides, name, name, *pair])) > MAX_BYTES:
            sides[1]["…"] = f"{len(keys) - number} more fields"
            break
        for side, value in zip(sides, pair, strict=True):
            if value is not None:
                side[name] = value
    return sides


def _flat(facts: Facts, other: Facts | None) -> dict[tuple[str, ...], tuple[str, Any]]:
    """Return each field's display name and value, under a key that both versions share."""
    flat: dict[tuple[str, ...], tuple[str, Any]] = {}
    for name, value in facts.items():
        if name == NODES and other is not None:
            flat |= _of_nodes(value, {entry.get("id") for entry in other.get(NODES, ())})
        elif name == NODES:
            flat[name,] = name, sum("z" in entry for entry in value)
        elif isinstance(value, Mapping):
            flat |= {(name, key): (f"{name}.{key}", item) for key, item in value.items()}
        else:
            flat[name,] = name, value
    return flat


def _of_nodes(
    entries: list[dict[str, Any]], on_both_sides: Collection[Any]
) -> dict[tuple[str, ...], tuple[str, Any]]:
    names = {e["id"]: str(e.get("name") or e.get("label") or e.get("type")) for e in entries}
    flat: dict[tuple[str, ...], tuple[str, Any]] = {}
    for entry in entries:
        id, name = str(entry["id"]), names[entry["id"]]
        if entry["id"] not in on_both_sides:
            flat[id, "", "type"] = f"node {name}", entry.get("type")
            continue
        for key in sorted(entry.keys() - _LAYOUT):
            flat[id, "", key] = f"{name}.{key}", entry[key]
    return flat


def _redact(name: str, value: Any, secrets: Collection[str]) -> Any:
    if isinstance(value, Hidden) or _SENSITIVE.search(name):
        return HIDDEN
    if value is None or isinstance(value, (bool, int, float)):
        return value
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False, default=str)
    # the path of a webhook is its secret
    text = _URL.sub(lambda url: f"{url[1]}{url[2]}{'/…' if url[3].strip('/') else ''}", text)
    if name not in _NAMING and _SENSITIVE.search(text):
        return HIDDEN
    return _hide_secrets(secrets, text)


def _hide_secrets(secrets: Collection[str], text: str) -> str:
    for secret in sorted(filter(None, secrets), key=len, reverse=True):
        if text == secret or len(secret) > 3:  # shorter ones would match too often
            for form in (secret, json.dumps(secret, ensure_ascii=False)[1:-1]):
                text = text.replace(form, HIDDEN)
    return text


def _cut(was: Any, now: Any) -> tuple[Any, Any]:
    """Truncate long strings around their first difference."""
    are_texts = isinstance(was, str) and isinstance(now, str)
    is_long = are_texts and max(len(was), len(now)) > MAX_CHARACTERS
    start = max(0, len(os.path.commonprefix([was, now])) - 30) if is_long else 0  # noqa: RUF071 - of texts

    def cut(value: Any) -> Any:
        if not isinstance(value, str):
            return value
        end = start + MAX_CHARACTERS
        prefix = "…" if start > 0 else ""
        suffix = "…" if len(value) > end else ""
        return f"{prefix}{value[start:end]}{suffix}"

    return cut(was), cut(now)
