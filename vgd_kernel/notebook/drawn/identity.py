"""Matches the nodes that a notebook's code builds from one run to the next.

IDs derive from names or types, with ``-2``, ``-3`` for duplicates, so they change when a node is
renamed or another is inserted before it. Nodes are therefore matched in this order: same settings
and name in the same order; same settings and name elsewhere; same name or explicit ID; same
settings under another name; same type in the same position. Unnamed nodes with equal settings are
indistinguishable, and are matched in order.
"""

import hashlib
import json
import re
from collections.abc import Callable, Hashable, Mapping, Sequence
from difflib import SequenceMatcher
from typing import Any, NamedTuple

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import for_digest

_PLACES = ("id", "type", "name", "x", "y", "w", "h", "z")
_REFERENCES = ("wires", "links", "scope", "nodes", "tools")
_MAX_PAIRS = 4_000_000
"""The largest product of two flow lengths that is aligned. Longer flows skip that step."""


class Fingerprint(NamedTuple):
    """The fingerprint of a node that the code built.

    Attributes:
        id: Its id in that run.
        name: Its name or label.
        settings: Digest of everything else but its place and its wires.
    """

    id: str
    type: str
    name: str
    settings: str


def fingerprint(entry: Mapping[str, Any]) -> Fingerprint:
    own = {k: v for k, v in for_digest(entry).items() if k not in _PLACES and k not in _REFERENCES}
    text = json.dumps(own, sort_keys=True, default=repr)
    digest = hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:8]
    name = entry.get("name") or entry.get("label") or ""
    return Fingerprint(str(entry["id"]), str(entry["type"]), str(name), digest)


def state_of(node: Mapping[str, Any] | Fingerprint) -> str:
    """Return a key for a node's state: its settings and its name."""
    mark = node if isinstance(node, Fingerprint) else fingerprint(node)
    return f"{mark.settings} {mark.name}".rstrip()


def follow(old: Sequence[Fingerprint], new: Sequence[Fingerprint]) -> dict[str, str]:
    """Map old IDs to new IDs, for the nodes that still exist."""
    if old == new:
        return {mark.id: mark.id for mark in old}
    ids: dict[str, str] = {}
    left, free = list(old), list(new)

    def pair(pairs: Sequence[tuple[Fingerprint, Fingerprint]]) -> None:
        ids.update((one.id, other.id) for one, other in pairs)
        left[:] = [mark for mark in left if mark.id not in ids]
        taken = set(ids.values())
        free[:] = [mark for mark in free if mark.id not in taken]

    pair(_aligned(left, free))
    pair(_alike(left, free, lambda mark: mark[1:]))
    pair([(a, b) for a, b in _alike(left, free, lambda m: (m.id, m.type)) if not _is_numbered(a)])
    pair(_alike(left, free, lambda mark: (mark.type, mark.settings)))
    pair(_in_gaps(old, new, ids))
    return ids


def _is_numbered(mark: Fingerprint) -> bool:
    """Return whether an ID derives only from the type, and so only reflects the order."""
    return re.fullmatch(rf"{re.escape(mark.type)}(-\d+)?", mark.id) is not None


def _aligned(
    old: Sequence[Fingerprint], new: Sequence[Fingerprint]
) -> list[tuple[Fingerprint, Fingerprint]]:
    """Pair the nodes with equal settings and names that are in the same order in both flows."""
    one, other = [mark[1:] for mark in old], [mark[1:] for mark in new]
    start, least = 0, min(len(old), len(new))
    while start < least and one[start] == other[start]:
        start += 1
    end = 0
    while end < least - start and one[-1 - end] == other[-1 - end]:
        end += 1
    pairs = list(zip(old[:start], new[:start], strict=True))
    pairs += zip(old[len(old) - end :], new[len(new) - end :], strict=True)
    one, other = one[start : len(old) - end], other[start : len(new) - end]
    if len(one) * len(other) > _MAX_PAIRS:
        return pairs
    for a, b, size in SequenceMatcher(None, one, other, autojunk=False).get_matching_blocks():
        a, b = a + start, b + start
        pairs += zip(old[a : a + size], new[b : b + size], strict=True)
    return pairs


def _alike(
    old: Sequence[Fingerprint], new: Sequence[Fingerprint], key: Callable[[Fingerprint], Hashable]
) -> list[tuple[Fingerprint, Fingerprint]]:
    """Pair the nodes that have the same key, in order."""
    places: dict[Hashable, list[Fingerprint]] = {}
    for mark in reversed(new):
        places.setdefault(key(mark), []).append(mark)
    return [(mark, places[key(mark)].pop()) for mark in old if places.get(key(mark))]


def _in_gaps(
    old: Sequence[Fingerprint], new: Sequence[Fingerprint], ids: Mapping[str, str]
) -> list[tuple[Fingerprint, Fingerprint]]:
    """Pair the nodes of the same type that are between the same neighbors."""
    places = {mark.id: place for place, mark in enumerate(new)}
    taken, pairs, begin = set(ids.values()), list[tuple[Fingerprint, Fingerprint]](), 0
    for mark in old:
        if mark.id in ids:
            begin = places[ids[mark.id]] + 1
            continue
        for place in range(begin, len(new)):
            if new[place].id in taken:
                break
            if new[place].type == mark.type:
                pairs.append((mark, new[place]))
                begin = place + 1
                break
    return pairs


def renamed(entry: Entry, ids: Mapping[str, str], configs: Mapping[str, str]) -> Entry:
    """Return an entry, or some fields of one, that name nodes by their new ids.

    Args:
        ids: New ids by old ones.
        configs: Those of config nodes alone, which any field but a name may hold.
    """

    def fresh(key: str, value: Any) -> Any:
        is_order = key == "order" and isinstance(value, list)
        if key in _REFERENCES or (is_order and all(isinstance(each, str) for each in value)):
            return _replaced(value, ids)
        if key in ("id", "z", "g"):
            return ids.get(value, value)
        if key == "type" and isinstance(value, str) and value.startswith("subflow:"):
            id = value.removeprefix("subflow:")
            return f"subflow:{ids.get(id, id)}"
        if key in ("name", "label", "info") or not isinstance(value, str):
            return value
        return configs.get(value, value)

    return {key: fresh(key, value) for key, value in entry.items()}


def _replaced(value: Any, ids: Mapping[str, str]) -> Any:
    if isinstance(value, list):
        return [_replaced(item, ids) for item in value]
    return ids.get(value, value) if isinstance(value, str) else value
