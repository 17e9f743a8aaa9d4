"""The three-way merge of flows, field by field.

A change on only one side is taken. If both sides changed a field, lists of IDs (wires, links,
scopes, group members) and multiline strings are merged. Anything else is a conflict, in which the
result keeps ours. An entry that one side removed and the other changed is kept, as a conflict.
References to removed entries are dropped. A wire that both sides replaced differently, for example
by inserting one step each, is a conflict; see `wires`.

Position and size are merged as one value and never conflict, because they do not affect behavior
and would bury the real conflicts. Ours wins, since the user who reviews the result chose it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from dataclasses import field as dataclass_field
from typing import Any, Literal

from vgd_kernel.model.document.canonical import canonical_entry
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.revisions.difference import MISSING, EntryNames, same
from vgd_kernel.model.revisions.lines import merge_texts
from vgd_kernel.model.revisions.wires import contested

_IDS = ("links", "scope", "nodes")
_PLACES = ("x", "y", "w", "h")

Entries = dict[str, Mapping[str, Any]]


@dataclass(frozen=True, slots=True)
class Conflict:
    """A field or entry that the two sides changed differently.

    Attributes:
        field: The field name, or empty if one side removed the entry.
        base: The original value, or `MISSING`.
        ours: Our value, or `MISSING`.
        theirs: Their value, or `MISSING`.
        names: The names of the entries, for the text form.
    """

    id: str
    field: str
    base: Any
    ours: Any
    theirs: Any
    names: EntryNames = dataclass_field(default=EntryNames({}), compare=False, repr=False)

    def to_json(self) -> dict[str, Any]:
        """Return the conflict as JSON data; a value that is missing is absent."""
        values = {"base": self.base, "ours": self.ours, "theirs": self.theirs}
        present = {key: value for key, value in values.items() if value is not MISSING}
        return {"id": self.id, "field": self.field, **present}

    def __str__(self) -> str:
        name = self.names.of(self.id)
        if self.field:
            ours, theirs = (self.names.in_field(self.field, it) for it in (self.ours, self.theirs))
            return f"{name}.{self.field}: ours {ours!r}, theirs {theirs!r}"
        who = "we" if self.ours is MISSING else "they"
        return f"{name}: {who} removed an entry that the other side changed; the entry was kept"


@dataclass(frozen=True, slots=True)
class Merged:
    """The merged entries, with our value in every conflict, and the conflicts to resolve."""

    entries: list[Entry]
    conflicts: list[Conflict]


def merge(
    base: Iterable[Mapping[str, Any]],
    ours: Iterable[Mapping[str, Any]],
    theirs: Iterable[Mapping[str, Any]],
    *,
    check_wires: bool = True,
) -> Merged:
    """Merge two flows that were derived from ``base``.

    Without ``check_wires``, wires never conflict. That is for callers that have checked them.
    """
    old, mine, other = ({entry["id"]: entry for entry in side} for side in (base, ours, theirs))
    conflicts: list[Conflict] = []
    merged: dict[str, Entry] = {}
    rewired = contested(old, mine, other) if check_wires else set()
    for id in _order(mine, other):
        sides = old.get(id), mine.get(id), other.get(id)
        entry = _entry(*sides, conflicts, is_rewired=id in rewired)
        if entry is not None:
            merged[id] = entry
    gone = {*old, *mine, *other} - set(merged)
    names = EntryNames(old | other | mine)
    conflicts = [replace(conflict, names=names) for conflict in conflicts]
    return Merged([_without(entry, gone) for entry in merged.values()], conflicts)


def decide(
    entries: Iterable[Mapping[str, Any]], conflict: Conflict, side: Literal["ours", "theirs"]
) -> list[Entry]:
    """Return a merged flow with one conflict resolved in favor of one side."""
    value = conflict.ours if side == "ours" else conflict.theirs
    known = {entry["id"]: dict(entry) for entry in entries}
    if conflict.field == "":
        if value is MISSING:
            known.pop(conflict.id, None)
            return [_without(entry, {conflict.id}) for entry in known.values()]
        known[conflict.id] = dict(value)
    elif conflict.id in known:
        known[conflict.id].pop(conflict.field, None)
        if value is not MISSING:
            known[conflict.id][conflict.field] = value
    return list(known.values())


def _order(mine: Entries, other: Entries) -> list[str]:
    """Return our order of IDs, with each of their new entries after its predecessor."""
    order = list(mine)
    before = ""
    for id in other:
        if id not in mine:
            order.insert(order.index(before) + 1 if before else 0, id)
        before = id
    return order


def _entry(
    base: Mapping[str, Any] | None,
    ours: Mapping[str, Any] | None,
    theirs: Mapping[str, Any] | None,
    conflicts: list[Conflict],
    *,
    is_rewired: bool,
) -> Entry | None:
    if ours is None or theirs is None:
        left = ours if theirs is None else theirs
        assert left is not None, "the id comes from one of the two sides"
        if base is None:
            return dict(left)
        if same(left, base) or (same(_own(left), _own(base)) and not is_rewired):
            return None
        mine, other = (MISSING if side is None else side for side in (ours, theirs))
        conflicts.append(Conflict(str(left["id"]), "", base, mine, other))
        return dict(left)
    sides = (base or {}, ours, theirs)
    keys = canonical_entry({key: None for side in sides for key in side})
    entry: Entry = {}
    moved = any(not same(ours.get(key), sides[0].get(key)) for key in _PLACES)
    for key in keys:
        values = [side.get(key, MISSING) for side in sides]
        if key in _PLACES:
            value = (ours if moved else theirs).get(key, MISSING)
        elif key == "wires" and is_rewired and not same(*values[1:]):
            conflicts.append(Conflict(str(ours["id"]), key, *values))
            value = values[1]
        else:
            value = _field(str(ours["id"]), key, values, conflicts)
        if value is not MISSING:
            entry[key] = value
    return entry


def _field(id: str, key: str, sides: list[Any], conflicts: list[Conflict]) -> Any:
    base, ours, theirs = sides
    if same(ours, theirs) or same(theirs, base):
        return ours
    if same(ours, base):
        return theirs
    lists: list[Any] = [[] if value is MISSING else value for value in sides]
    if key in _IDS and all(isinstance(value, list) for value in lists):
        return _merge_ids(*lists)
    if key == "wires" and all(map(_are_wires, lists)):
        return _merge_wires(*lists)
    if all(isinstance(value, str) for value in sides) and "\n" in base + ours + theirs:
        text = merge_texts(base, ours, theirs)
        if text is not None:
            return text
    conflicts.append(Conflict(id, key, base, ours, theirs))
    return ours


def _are_wires(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(port, list) for port in value)


def _merge_wires(base: list[Any], ours: list[Any], theirs: list[Any]) -> list[Any]:
    count = len(theirs) if len(ours) == len(base) else len(ours)
    if len(base) not in (len(ours), len(theirs)):
        count = max(len(ours), len(theirs))
    sides = (base, ours, theirs)
    ports: list[Any] = [
        [side[at] if at < len(side) else [] for side in sides] for at in range(count)
    ]
    return [_merge_ids(*port) for port in ports]


def _merge_ids(base: list[Any], ours: list[Any], theirs: list[Any]) -> list[Any]:
    retained = [id for id in ours if id in theirs or id not in base]
    return retained + [id for id in theirs if id not in base and id not in ours]


def _own(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return an entry without its references and place, which change when others come and go."""
    ignored = ("wires", VERSION, *_IDS, *_PLACES)
    return {key: value for key, value in entry.items() if key not in ignored}


def _without(entry: Mapping[str, Any], gone: set[str]) -> Entry:
    fresh = dict(entry)
    for key in _IDS:
        if isinstance(fresh.get(key), list):
            fresh[key] = [id for id in fresh[key] if not isinstance(id, str) or id not in gone]
    if _are_wires(fresh.get("wires")):
        fresh["wires"] = [[id for id in port if id not in gone] for port in fresh["wires"]]
    return fresh
