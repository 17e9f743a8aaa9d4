"""Compares two flow documents to find the nodes that a deployment restarts.

The rules are Node-RED's (``diffConfigs`` in ``flows/util.js``, ``stop`` in ``flows/index.js``):
moving a node changes nothing, and changing its wires rewires it without a restart. A node that
refers to a changed node (usually a config node) is changed too. A change inside a subflow restarts
its instances, and a change of a tab's environment restarts the tab.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import compress, islice
from operator import is_not
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.migrations import VERSION

DeployKind = Literal["full", "flows", "nodes"]
"""Restart everything, the changed nodes and those wired to them, or only the changed nodes."""

_PLACES = frozenset({"x", "y", "wires", VERSION})
_GROUP_PLACES = _PLACES | {"nodes", "style", "w", "h"}


@dataclass(frozen=True, slots=True)
class Differences:
    """The IDs to stop; afterward, every planned node that is not running is started.

    Attributes:
        everything: The whole flow stops.
        containers: Tabs, including all their nodes.
        nodes: Individual nodes and subflow instances; IDs of other entries are harmless.
        edited: The entries that differ in any way; None if an entry was added or removed.
        closing: Each node's position in the closing order. Changed nodes have none and close first,
            followed by removed nodes, nodes wired to either kind, and rewired nodes.
    """

    everything: bool
    containers: frozenset[str]
    nodes: frozenset[str]
    edited: tuple[str, ...] | None
    closing: Mapping[str, int]


Entries = Mapping[str, Mapping[str, Any]]
"""A document: id to entry."""

_NO_REFERENCE = frozenset({"z", "id", "wires"})


class References:
    """An index of the entries that refer to each ID in their fields, excluding wires.

    It is reused between deployments, because scanning the fields of 25,000 nodes takes longer than
    the rest of a small deployment.
    """

    def __init__(self, entries: Entries) -> None:
        self._entries = entries
        self._users: dict[str, set[str]] = {}
        self._add(entries, entries)

    def _add(self, ids: Iterable[str], known: Collection[str]) -> None:
        for id in ids:
            for name in names_in(self._entries[id]):
                if name in known:
                    self._users.setdefault(name, set()).add(id)

    def users(self, ids: Iterable[str]) -> set[str]:
        """Return the IDs of the entries that refer to any of the given IDs."""
        return {user for id in ids for user in self._users.get(id, ())}

    def move(self, entries: Entries, touched: Iterable[str], gone: set[str]) -> None:
        """Update the index for a new document.

        ``touched`` are the changed entries. ``gone`` are the removed ones, which may still be
        referenced.
        """
        before, self._entries = self._entries, entries
        known = entries.keys() | gone if gone else entries
        if len(entries) != len(before) - len(gone):  # new ids, which others may name already
            self._users = {}
            self._add(entries, known)
            return
        for id in (*touched, *gone):
            for name in names_in(before[id]):
                self._users.get(name, set()).discard(id)
        self._add(touched, known)


def other_entries(entries: Entries, known: Entries) -> list[str]:
    """Return the IDs of entries that are not the same object as in ``known``, by position.

    An insertion or removal shifts all later entries, so the caller must compare their contents.
    """
    other = list(compress(entries, map(is_not, entries.values(), known.values())))
    return other + list(islice(entries, len(known), None))


def names_in(entry: Mapping[str, Any]) -> Iterator[str]:
    """Yield the field values that could be IDs; as in Node-RED, ``["x"]`` counts as ``"x"``."""
    for key, value in entry.items():
        if value.__class__ is list and len(value) == 1:
            value = value[0]
        if value.__class__ is str and key not in _NO_REFERENCE:
            yield value


def differences(
    old: Entries, new: Entries, references: References, kind: DeployKind
) -> Differences:
    """Return what a deployment of the given kind stops between two documents.

    ``references`` must index the old document, and is updated to the new one.
    """
    removed, added, touched = _compare(old, new)
    references.move(new, touched, removed)
    tabs = {id for id in (*removed, *added, *touched) if _is_tab(new.get(id) or old[id])}
    containers = {id for id in tabs if id not in old or id not in new or _restarts(old, new, id)}
    changes = _Changes(old, new, references, removed, added, touched)
    whole = kind == "full" or changes.everything
    stopped = changes.changed | removed | changes.disabled
    later = removed | changes.disabled
    order = [id for id in old if id in later] if later else []
    if kind == "flows" and not whole:
        modified = dict.fromkeys((*added, *(id for id in old if id in changes.changed), *order))
        linked = _connected(old, new, [*modified, *changes.rewired])
        stopped = stopped.union(changes.rewired, linked)
        order += [id for id in linked if id not in changes.rewired and id not in modified]
        order += changes.rewired
    edited = None if removed or added else tuple(touched)
    closing = {} if whole else {id: number for number, id in enumerate(order)}
    return Differences(whole, frozenset(containers), frozenset(stopped), edited, closing)


def _compare(old: Entries, new: Entries) -> tuple[set[str], set[str], list[str]]:
    """Return the IDs of the removed entries, the added ones and those that differ."""
    other = other_entries(old, new)
    touched = [id for id in other if id in new and new[id] is not old[id] and new[id] != old[id]]
    removed: set[str] = {id for id in other if id not in new}
    added: set[str] = set()
    if removed or len(old) != len(new):
        added.update(new.keys() - old.keys())
    return removed, added, touched


def _is_tab(entry: Mapping[str, Any]) -> bool:
    return bool(entry["type"] == "tab")


def _disabled(tab: Mapping[str, Any]) -> bool:
    return bool(tab.get("disabled"))


def _restarts(old: Entries, new: Entries, tab: str) -> bool:
    before, after = old[tab], new[tab]
    return _disabled(before) != _disabled(after) or before.get("env") != after.get("env")


class _Changes:
    """The entries that changed, directly or through an entry that they refer to."""

    def __init__(
        self,
        old: Entries,
        new: Entries,
        references: References,
        gone: set[str],
        come: set[str],
        touched: Iterable[str],
    ) -> None:
        self._new = new
        self.changed: set[str] = set()
        self.rewired: set[str] = set()
        self.disabled: set[str] = set()
        self.everything = False
        self._subflows: set[str] = set()
        for id in (*gone, *come):
            self._subflows |= self._subflow_around((new.get(id) or old[id]).get("z"))
        for id in touched:
            self._compare(id, old[id], new[id])
        self._mark_users(old, references, gone)
        self._mark_members(old)
        self._mark_instances()

    def _compare(self, id: str, before: Mapping[str, Any], after: Mapping[str, Any]) -> None:
        if _is_tab(after):
            return
        if after.get("d") and not before.get("d"):
            self.disabled.add(id)
        if before.get("wires") != after.get("wires"):
            self.rewired.add(id)
            self._subflows |= self._subflow_around(after.get("z"))
        if _differ(before, after):
            self.everything |= after["type"] == "global-config"
            self._mark(id)

    def _subflow_around(self, container: Any) -> set[str]:
        entry = self._new.get(container) if isinstance(container, str) else None
        return {entry["id"]} if entry is not None and entry["type"] == "subflow" else set()

    def _mark(self, id: str) -> None:
        entry = self._new[id]
        self.changed.add(id)
        subflow = {id} if entry["type"] == "subflow" else self._subflow_around(entry.get("z"))
        self._subflows |= subflow

    def _mark_users(self, old: Entries, references: References, gone: set[str]) -> None:
        """Mark all entries that refer to a changed or removed node, transitively."""
        named = self.changed | gone | self.disabled
        while named:
            users = references.users(named) - self.changed
            named = {id for id in users if not self._only_in_group(old, id, named)}
            for id in named:
                self._mark(id)

    def _only_in_group(self, old: Entries, id: str, named: set[str]) -> bool:
        """Return whether only a node's group changed; `_mark_members` handles that case."""
        entry = self._new[id]
        group = str(entry.get("g") or "")
        if group not in named or id not in old or old[id].get("g") != group:
            return False
        return not any(name in named and name != group for name in names_in(entry))

    def _mark_members(self, old: Entries) -> None:
        """Mark the members of changed groups, including nested groups."""
        groups = [id for id in self.changed if self._new[id]["type"] == "group"]
        while groups:
            members = self._new[groups.pop()].get("nodes")
            if not isinstance(members, list):
                continue
            for id in map(str, members):
                if id in self._new and id in old and id not in self.changed:
                    self.changed.add(id)
                    if self._new[id]["type"] == "group":
                        groups.append(id)

    def _mark_instances(self) -> None:
        """Mark the instances of changed subflows, and the subflows that contain them."""
        pending, seen = set(self._subflows), set(self._subflows)
        while pending:
            types = {SUBFLOW_PREFIX + id for id in pending}
            pending = set()
            for id, entry in self._new.items():
                if entry["type"] in types:
                    self.changed.add(id)
                    pending |= self._subflow_around(entry.get("z")) - seen
            seen |= pending


def _differ(before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    """Return whether anything other than the position and the wires changed."""
    places = _GROUP_PLACES if after["type"] == "group" else _PLACES
    keys = (before.keys() | after.keys()) - places
    return any(key not in before or key not in after or before[key] != after[key] for key in keys)


def _connected(old: Entries, new: Entries, ids: Iterable[str]) -> list[str]:
    """Return the given nodes and everything wired to them, in Node-RED's traversal order."""
    neighbors: dict[str, dict[str, None]] = {}
    for document in (old, new):
        for id, entry in document.items():
            for _, target in wires_of(entry):
                neighbors.setdefault(id, {})[target] = None
                neighbors.setdefault(target, {})[id] = None
    visited: dict[str, None] = {}
    pending = list(ids)
    while pending:
        id = pending.pop()
        if id not in visited:
            visited[id] = None
            pending.extend(neighbors.get(id, ()))
    return list(visited)
