"""Computes the differences between two flows, by entry and by field."""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import field as dataclass_field
from dataclasses import replace
from functools import cached_property
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.canonical import canonical_entry, canonical_value
from vgd_kernel.model.document.node_names import display_name, is_generated_id
from vgd_kernel.model.flow import Entry as Entry
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.registry import entry_name
from vgd_kernel.model.revisions.lines import Line, line_difference

MISSING: Any = type("Missing", (), {"__repr__": lambda _: "missing"})()
"""The value of a field that an entry does not have."""

_PLACES = {"x", "y", "w", "h"}

_ID_FIELDS = {"wires", "z", "g", "links", "scope", "nodes", "tools", "in", "out", "status"}

Kind = Literal["added", "removed", "changed", "moved"]


class EntryNames:
    """Replaces ids by names. An id is added only to a name that several entries share."""

    def __init__(self, entries: Mapping[str, Mapping[str, Any]]) -> None:
        self._entries = entries

    @cached_property
    def _names(self) -> dict[str, str]:
        names = {
            id: _own_name(entry) or _generated_name(entry) for id, entry in self._entries.items()
        }
        counts = Counter(names.values())
        return {
            id: name if counts[name] == 1 or name == id else f"{name} ({id})"
            for id, name in names.items()
        }

    def of(self, id: str) -> str:
        """Return the name of an entry, or the id if it is unknown."""
        return self._names.get(id, id)

    def in_field(self, field: str, value: Any) -> Any:
        """Return the value of a field with names for the ids in it."""
        if isinstance(value, list | tuple):
            return [self.in_field(field, item) for item in value]
        if isinstance(value, dict):
            return {key: self.in_field(field, item) for key, item in value.items()}
        if not isinstance(value, str) or field in ("name", "label"):
            return value
        id = value.removeprefix("subflow:") if field == "type" else value
        if (entry := self._entries.get(id)) is None or (field == "type" and id == value):
            return value
        is_config = "x" not in entry and "wires" not in entry and entry["type"] != "tab"
        return self.of(id) if field in _ID_FIELDS or is_config or is_generated_id(id) else value


def _generated_name(entry: Mapping[str, Any]) -> str:
    if "wires" in entry and not entry["type"].startswith("subflow:"):
        return entry_name(entry)
    return display_name(str(entry["id"]), "", str(entry["type"]))


def _own_name(entry: Mapping[str, Any]) -> str:
    return str(entry.get("name") or entry.get("label") or "")


@dataclass(frozen=True, slots=True)
class FieldDifference:
    """A changed field. ``before`` or ``after`` is `MISSING` if the field was absent."""

    field: str
    before: Any
    after: Any

    @property
    def lines(self) -> list[Line]:
        """The line diff, if both values are strings and one is multiline."""
        if not (isinstance(self.before, str) and isinstance(self.after, str)):
            return []
        if "\n" not in self.before + self.after:
            return []
        return line_difference(self.before, self.after)

    def to_json(self) -> dict[str, Any]:
        """Return ``field``, ``before``, ``after`` (absent when missing) and ``lines`` of texts."""
        values = {"before": self.before, "after": self.after}
        present = {key: value for key, value in values.items() if value is not MISSING}
        lines = {"lines": [list(line) for line in self.lines]} if self.lines else {}
        return {"field": self.field, **present, **lines}


MAX_SHOWN_CHARS = 120
"""The number of characters of a value that one line shows."""


@dataclass(frozen=True, slots=True)
class EntryDifference:
    """An added, removed, changed or moved entry.

    Attributes:
        kind: ``moved`` if only its position or size differs.
        type: Its node type, or the new one if that changed.
        name: Its name, or else its type.
        fields: The changed fields in canonical order. Empty for ``added`` and ``removed``.
        names: The names of the entries of both flows, for the text form.
    """

    id: str
    kind: Kind
    type: str
    name: str
    fields: tuple[FieldDifference, ...] = ()
    names: EntryNames = dataclass_field(default=EntryNames({}), compare=False, repr=False)

    def to_json(self) -> dict[str, Any]:
        fields = [field.to_json() for field in self.fields]
        about = {"id": self.id, "kind": self.kind, "type": self.type, "name": self.name}
        return {**about, "fields": fields}

    def __str__(self) -> str:
        signs = {"added": "+", "removed": "-", "changed": "~", "moved": ">"}
        name, type = self.names.of(self.id), self.names.in_field("type", self.type)
        head = f"{signs[self.kind]} {name if name.split(' (')[0] == type else f'{type} {name}'}"
        lines = [line for field in self.fields for line in _field_lines(field, self.names)]
        return "\n    ".join([head, *lines])


def _field_lines(field: FieldDifference, names: EntryNames) -> list[str]:
    if field.lines:
        changed = [f"  {sign} {line}" for sign, line in field.lines if sign != " "]
        return [f"{field.field}:", *changed]
    before, after = (names.in_field(field.field, value) for value in (field.before, field.after))
    return [f"{field.field}: {_short(before)} -> {_short(after)}"]


def _short(value: Any) -> str:
    """Return a value for a line of a terminal; `to_json` has all of it."""
    text = repr(value)
    return text if len(text) <= MAX_SHOWN_CHARS else f"{text[: MAX_SHOWN_CHARS - 3]}..."


def differences(
    before: Iterable[Mapping[str, Any]], after: Iterable[Mapping[str, Any]]
) -> list[EntryDifference]:
    """Return the differences between two flows, ignoring the order of entries.

    Entries of the new flow come first, in its order, followed by the removed ones.
    """
    old = {entry["id"]: entry for entry in before}
    new = {entry["id"]: entry for entry in after}
    changes = [_entry_difference(old.get(id), entry) for id, entry in new.items()]
    gone = [_difference(entry, "removed") for id, entry in old.items() if id not in new]
    names = EntryNames(old | new)
    return [replace(each, names=names) for each in (*filter(None, changes), *gone)]


def _entry_difference(
    before: Mapping[str, Any] | None, after: Mapping[str, Any]
) -> EntryDifference | None:
    if before is None:
        return _difference(after, "added")
    if before is after:
        return None
    keys = canonical_entry({**before, **after})
    fields = tuple(
        FieldDifference(key, before.get(key, MISSING), after.get(key, MISSING))
        for key in keys
        if key != VERSION and not same(before.get(key, MISSING), after.get(key, MISSING))
    )
    if not fields:
        return None
    moved = all(field.field in _PLACES for field in fields)
    return _difference(after, "moved" if moved else "changed", fields)


def _difference(
    entry: Mapping[str, Any], kind: Kind, fields: tuple[FieldDifference, ...] = ()
) -> EntryDifference:
    name = _own_name(entry) or entry["type"]
    return EntryDifference(str(entry["id"]), kind, str(entry["type"]), str(name), fields)


def same(one: Any, other: Any) -> bool:
    """Return whether two values are the same JSON: 1 and 1.0 are, 1 and True are not."""
    if one is other:
        return True
    if one is MISSING or other is MISSING:
        return False
    return repr(canonical_value(one)) == repr(canonical_value(other))
