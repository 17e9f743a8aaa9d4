"""Writes a flow while preserving the formatting of the file that it was read from.

Unchanged parts keep their bytes, and new parts are formatted like their neighbors. Node-RED writes
one line or many, and editors and git add byte order marks, line endings and indentation. A file in
canonical form stays canonical.

The TypeScript counterpart, ``labextension/src/model/fileStyle.ts``, shares its test cases.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.canonical import canonical_entry, canonical_rank
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, FlowDocument, parse_entries

_SPACE = " \t\r\n\ufeff"
_CANONICAL = '[\n    {\n        "id": '
"""The start of a flow file in canonical form."""

_EXACT = 2**53
"""A shared document holds floats, so it cannot represent larger integers exactly."""


@dataclass(frozen=True, slots=True)
class _Member:
    """The offsets of an object member or array item. For an item, ``start`` equals ``value``."""

    key: str
    start: int
    value: int
    end: int


@dataclass(frozen=True, slots=True)
class _StoredEntry:
    """An entry of the file, with its canonical text for comparison and its offsets."""

    entry: Entry
    text: str
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class _Separators:
    """The whitespace and separators inside a JSON object."""

    open: str
    colon: str
    comma: str
    close: str

    def deeper(self) -> _Separators:
        """Return the separators for the next nesting level."""
        if "\n" not in self.open:
            return self
        unit = self.open[len(self.close) :] or "  "
        return replace(self, open=self.open + unit, comma=self.comma + unit, close=self.open)


class RoomText(str):
    """The text that a collaboration room saves; ``rewritten`` is set if secrets are moved out.

    A room assumes that the file holds what it saved, and has no other way to learn otherwise.
    """

    rewritten: str | None = None


class FileStyle:
    """The formatting of one flow file. A file that is not a flow gets the canonical form."""

    def __init__(self, source: str) -> None:
        self.source = source
        entries = _entries(source)
        self._canonical = not entries or (
            source.startswith(_CANONICAL) and _canonical_text(entries) == source
        )
        members = [] if self._canonical else _members(source, _start_of_flow(source))
        places = members or [_Member("", 0, 0, 0)] * len(entries)
        self._items = {
            entry["id"]: _StoredEntry(entry, _text(entry), member.start, member.end)
            for entry, member in zip(entries, places, strict=True)
        }

    def write(self, entries: Sequence[Entry]) -> str:
        """Return the text of the file with these entries."""
        items = list(self._items.values())
        if [item.text for item in items] == [_text(entry) for entry in entries]:
            return self.source
        if self._canonical:
            return _canonical_text(entries)
        lead, tail = self.source[: items[0].start], self.source[items[-1].end :]
        if not entries:
            return lead.rstrip() + tail.lstrip()
        gap = "," + lead[lead.rindex("[") + 1 :]
        if len(items) > 1:
            gap = self.source[items[0].end : items[1].start]
        return lead + gap.join(self._entry_text(entry, items[-1]) for entry in entries) + tail

    def _entry_text(self, entry: Entry, model: _StoredEntry) -> str:
        before = self._items.get(entry["id"])
        if before is not None and before.text == _text(entry):
            return self.source[before.start : before.end]
        place = before or model
        text = self.source[place.start : place.end]
        members = _members(text, 0)
        gaps = _gaps(text, members)
        fields = _fields(entry)
        old = _fields(before.entry) if before is not None else {}
        texts = {
            member.key: text[member.value : member.end]
            for member in members
            if member.key in fields and old.get(member.key) == fields[member.key]
        }
        keys = _keys_like([member.key for member in members] if before else [], entry)
        written = (
            json.dumps(key, ensure_ascii=False)
            + gaps.colon
            + (texts[key] if key in texts else _value_text(entry[key], gaps))
            for key in keys
        )
        return "{" + gaps.open + gaps.comma.join(written) + gaps.close + "}"


def _canonical_text(entries: Iterable[Entry]) -> str:
    return FlowDocument.adopt({entry["id"]: entry for entry in entries}).to_json()


def _entries(source: str) -> list[Entry]:
    try:
        return parse_entries(source)
    except FlowSyntaxError:
        return []


def _fields(entry: Entry) -> dict[str, str]:
    """Return the canonical text of each field, by which it is compared."""
    return {key: json.dumps(_shared(value)) for key, value in canonical_entry(entry).items()}


def _text(entry: Entry) -> str:
    return json.dumps(_shared(canonical_entry(entry)))


def _shared(value: Any) -> Any:
    """Return a value as a shared (Yjs) document holds it: very large integers become floats."""
    if isinstance(value, int) and abs(value) >= _EXACT:
        return float(value)
    if isinstance(value, dict):
        return {key: _shared(item) for key, item in value.items()}
    return [_shared(item) for item in value] if isinstance(value, list) else value


def _start_of_flow(source: str) -> int:
    """Return where the array of entries begins: the text, or the field ``flows`` of its object."""
    start = _after_space(source, 0)
    if source[start] == "[":
        return start
    return [member.value for member in _members(source, start) if member.key == "flows"][-1]


def _members(text: str, start: int) -> list[_Member]:
    """Return the members of the array or object that starts at an offset in valid JSON."""
    decode = json.JSONDecoder().raw_decode
    members = []
    at = _after_space(text, start + 1)
    while text[at] not in "]}":
        begin, key = at, ""
        if text[start] == "{":
            key, at = decode(text, at)
            at = _after_space(text, _after_space(text, at) + 1)
        _, end = decode(text, at)
        members.append(_Member(key, begin, at, end))
        at = _after_space(text, end)
        if text[at] == ",":
            at = _after_space(text, at + 1)
    return members


def _after_space(text: str, at: int) -> int:
    while text[at] in _SPACE:
        at += 1
    return at


def _gaps(text: str, members: Sequence[_Member]) -> _Separators:
    first = members[0]
    _, key_end = json.JSONDecoder().raw_decode(text, first.start)
    opening = text[1 : first.start]
    comma = text[first.end : members[1].start] if len(members) > 1 else "," + opening
    return _Separators(opening, text[key_end : first.value], comma, text[members[-1].end : -1])


def _keys_like(old: Iterable[str], entry: Entry) -> list[str]:
    """Return the keys in their old order, with new ones at their canonical positions."""
    keys = [key for key in dict.fromkeys(old) if key in entry]
    for key in canonical_entry(dict.fromkeys(entry)):
        if key not in keys:
            rank = canonical_rank(key)
            later = (at for at, other in enumerate(keys) if canonical_rank(other) > rank)
            keys.insert(next(later, len(keys)), key)
    return keys


def _value_text(value: Any, gaps: _Separators) -> str:
    """Format a field's value like the enclosing object: on one line, or indented."""
    if isinstance(value, (list, tuple)):
        inner = gaps.deeper()
        return _joined("[", [_value_text(item, inner) for item in value], "]", inner)
    if isinstance(value, dict):
        inner = gaps.deeper()
        items = (
            json.dumps(key, ensure_ascii=False) + gaps.colon + _value_text(value[key], inner)
            for key in sorted(value)
        )
        return _joined("{", list(items), "}", inner)
    return json.dumps(value, ensure_ascii=False)


def _joined(start: str, items: list[str], end: str, gaps: _Separators) -> str:
    return start + gaps.open + gaps.comma.join(items) + gaps.close + end if items else start + end
