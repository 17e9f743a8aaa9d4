"""Takes a snapshot of a run: its node states and contexts as plain data.

    {"version": 2, "states": {NODE: {...}}, "entries": {NODE: FINGERPRINT},
     "contexts": {STORE: {SCOPE: {...}}}}

The fingerprint identifies the entry that a state belongs to. A state is not restored into a node
whose settings have changed; its position, group and wires do not count.
"""

import datetime
import hashlib
import json
import logging
from collections.abc import Mapping
from itertools import islice
from typing import Any

from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.migrations import for_digest
from vgd_kernel.toolkit.js.kinds import Lent, ObjectValue, exact_copy, subclass_of
from vgd_kernel.toolkit.values.table_values import native_value

logger = logging.getLogger(__name__)

HELD = ":held"
"""The key in a node's state for the items that the node holds (`Context.keep`)."""

_PLAIN = (str, int, float, bool, type(None), type(UNDEFINED), bytes, datetime.datetime)
"""Types that a snapshot keeps, besides lists and dicts of them."""


_LAYOUT = frozenset({"x", "y", "w", "h", "g", "wires"})
"""Fields that a node's state does not depend on."""


def fingerprint(entry: Mapping[str, Any]) -> str:
    """Return a digest of a node's settings, as 16 hex digits."""
    counting = {key: value for key, value in for_digest(entry).items() if key not in _LAYOUT}
    text = json.dumps(counting, sort_keys=True, default=repr)
    data = text.encode("utf-8", "surrogatepass")
    return hashlib.blake2b(data, digest_size=8).hexdigest()


def make_snapshot(
    states: Mapping[str, Mapping[str, Any]],
    entries: Mapping[str, str],
    contexts: Mapping[str, Mapping[str, Mapping[Any, Any]]],
) -> dict[str, Any]:
    """Return a snapshot with copies of the serializable values, and log the others.

    ``entries`` has each node's fingerprint, and ``contexts`` has values by store and scope.
    """
    return {
        "version": 2,
        "states": _each("state", states),
        "entries": dict(entries),
        "contexts": {name: _each(f"{name} context", s) for name, s in contexts.items()},
    }


def _each(kind: str, scopes: Mapping[str, Mapping[Any, Any]]) -> dict[str, Any]:
    return {id: _plain(f"{kind} {id}", values) for id, values in scopes.items() if values}


def _plain(where: str, values: Mapping[Any, Any]) -> dict[Any, Any]:
    copies = {}
    for key, value in values.items():
        if is_plain(value) and (key == HELD or not has_live_object(value, set())):
            copies[key] = native_value(exact_copy(value), zone=None)
        elif isinstance(value, list) and key == HELD:
            copies[key] = [exact_copy(piece) for piece in value if is_plain(piece)]
            left_out = len(value) - len(copies[key])
            logger.warning(
                "%s: %d buffered messages are not serializable and were omitted", where, left_out
            )
        else:
            logger.warning(
                "%s: %r is not serializable and was omitted from the snapshot", where, key
            )
    return copies


def has_live_object(value: Any, seen: set[int]) -> bool:
    """Return whether a value has a JavaScript instance or function, which a copy would lack."""
    if not isinstance(value, (dict, list)) or id(value) in seen:
        return isinstance(value, Lent)
    seen.add(id(value))
    parts = [*value.values(), *getattr(value, "held", ())] if isinstance(value, dict) else value
    is_instance = isinstance(value, ObjectValue) and value.kind == "instance"
    return (
        is_instance
        or bool(subclass_of(value))
        or any(has_live_object(part, seen) for part in parts)
    )


def linked_keys(values: Mapping[Any, Any], limit: int) -> set[Any]:
    """Return the keys that share a list or dict, among the first ``limit`` parts of each value."""
    holders: dict[int, Any] = {}
    linked: set[Any] = set()
    for key, value in values.items():
        parts = [value]
        for part in parts:
            if not isinstance(part, (dict, list)):
                continue
            if id(part) not in holders:
                holders[id(part)] = key
                parts += islice(
                    part.values() if isinstance(part, dict) else part, limit - len(parts)
                )
            elif holders[id(part)] != key:
                linked |= {key, holders[id(part)]}
    return linked


def is_plain(value: Any, inside: tuple[int, ...] = ()) -> bool:
    """Return whether a value has only strings, numbers, bytes, dates, lists and dicts."""
    if isinstance(value, _PLAIN) or native_value(value) is not value:
        return True
    if id(value) in inside or not isinstance(value, (dict, list, tuple)):
        return False
    inside = (*inside, id(value))
    if isinstance(value, dict):
        return all(isinstance(k, str) and is_plain(v, inside) for k, v in value.items())
    return all(is_plain(item, inside) for item in value)
