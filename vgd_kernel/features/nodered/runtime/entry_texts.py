"""Reading the flows of a deployment: what came in the same text before is not read again.

An editor sends all flows for every change. Telling where each entry begins and ends costs a tenth
of reading it, so the texts of the last flows are kept, and entries with the same text are the same
objects, which all that follows sees at a glance.
"""

from __future__ import annotations

import logging
from array import array
from bisect import bisect_left
from collections.abc import Callable, Collection, Sequence
from typing import Any, NamedTuple

import msgspec

from vgd_kernel.engine.collector import without_collector
from vgd_kernel.features.nodered.runtime.long_texts import common_ends
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, check_entries
from vgd_kernel.services.json_text import read_json, write_json

logger = logging.getLogger(__name__)

_SECRETS = b'"credentials"'
"""In the text of an entry that may hold secrets, which are not kept in clear text."""

_OBJECT = msgspec.json.Decoder(dict[str, msgspec.Raw])


UNREADABLE = (msgspec.MsgspecError, RecursionError, UnicodeDecodeError)
"""Raised for texts that are no array, or only the slow reader can read."""

split_array = msgspec.json.Decoder(list[msgspec.Raw]).decode
"""Returns the texts of the items of a JSON array, which costs a tenth of reading them."""


MOST_BYTES = 400
"""A larger value is hardly there twice."""

_encode = msgspec.msgpack.encode  # as JSON, but 1, 1.0 and true are different


def read_entries(text: bytes, what: str) -> Any:
    """Return the value of a JSON text; equal values of an array's objects are one object.

    Each entry is read by itself, so that what is there already gives its memory back to the next
    one. See `read_json` for the errors.
    """
    try:
        return _read_items(split_array(text))
    except UNREADABLE:
        return read_json(text, what)  # no array, half surrogates, huge numbers


def _read_items(items: Sequence[bytes | msgspec.Raw]) -> list[Any]:
    share, decode = SharedValues().share, msgspec.json.decode
    with without_collector():
        return [share(decode(item)) for item in items]


def _compact(text: bytes) -> bytes:
    """Return a JSON text without spaces between its parts, as `write_json` writes it."""
    return msgspec.json.format(text, indent=-1)


class EntryTexts:
    """The entries that were read last, and their text. The entries must not be changed."""

    def __init__(
        self,
        present: Callable[[str], Entry | None],
        everything: Callable[[], Sequence[Entry]] = tuple,
    ) -> None:
        """Start without any.

        Args:
            present: Returns the entry with an id that is there already; one that is read and is
                equal to it is this object.
            everything: Returns all entries that are there.
        """
        self._present = present
        self._everything = everything
        self._last = ArrayText()
        self._values: list[Any] = []

    def read(self, text: bytes, what: str) -> Any:
        """Return the value of a JSON text; an array's items are those of the last one, where equal.

        Args:
            text: UTF-8.
            what: Where it comes from, for the error.

        Raises:
            FlowSyntaxError: It is not JSON; says where it breaks.
        """
        try:
            part = self._last.compare(text)
        except UNREADABLE:
            return read_json(text, what)
        values = self._where_equal(part, what)
        if values is None:  # one by one they would take longer
            try:
                entries = _read_items(part.new)
            except UNREADABLE:
                return read_json(text, what)  # which tells where in the whole it breaks
            values = [self._shared(value) for value in entries]
        everything = self._values[: part.first] + values + self._values[part.last :]
        if all(value.__class__ is dict for value in values):  # else it will be refused
            secret = {number for number, item in enumerate(part.new) if _SECRETS in item}
            self._last.take(text, part, secret)
            self._values = everything
        return list(everything)

    def _where_equal(self, part: Part, what: str) -> list[Any] | None:
        """Return the values of the new part, most of them known; None when most are not."""
        values: list[Any]
        texts = part.new
        if not self._values and len(present := self._everything()) == len(texts):
            values = list(present)
            both = zip(map(_compact, texts), map(write_json, present), strict=True)
            new = [number for number, (text, old) in enumerate(both) if text != old]
        elif len(texts) == len(part.old):
            values = self._values[part.first : part.last]
            pairs = zip(texts, part.old, strict=True)
            new = [number for number, (text, old) in enumerate(pairs) if text != old]
        else:
            known = dict(zip(part.old, self._values[part.first : part.last], strict=True))
            values = [known.get(text) for text in texts]
            new = [number for number, value in enumerate(values) if value is None]
        if len(new) > max(1, len(texts) // 2):
            return None
        for number in new:
            named = f"entry {part.first + number} of {what}"
            values[number] = self._shared(read_json(texts[number], named))
        return values

    def _shared(self, value: Any) -> Any:
        """Return the entry that is there already, when it says the same in the same order."""
        id = value.get("id") if isinstance(value, dict) else None
        present = self._present(id) if isinstance(id, str) else None
        if present is None or present != value:
            return value
        return present if write_json(present) == write_json(value) else value  # 1 is not true

    def read_flows(self, text: bytes, what: str) -> Any:
        """Return the value of ``{"flows": [...], ...}``; see `read`."""
        try:
            fields = _OBJECT.decode(text)
        except UNREADABLE:
            return read_json(text, what)
        return {
            name: (self.read if name == "flows" else read_json)(bytes(value), f"{name} of {what}")
            for name, value in fields.items()
        }


def accepted(entries: Any) -> list[Entry]:
    """Return the entries that run: of several with one id the last one, as in Node-RED.

    Args:
        entries: What somebody gave.

    Raises:
        FlowSyntaxError: See `check_entries`.
    """
    try:
        return check_entries(entries)
    except FlowSyntaxError:
        if not isinstance(entries, list) or not all(isinstance(entry, dict) for entry in entries):
            raise
        last = {str(entry.get("id")): entry for entry in entries}
        if len(last) == len(entries):
            raise
        checked = check_entries(list(last.values()))
    logger.warning(
        "Skipped entries whose ID is reused by a later entry: %d", len(entries) - len(last)
    )
    return checked


# The text of a JSON array that comes again and again: which of its items are other ones now.


class Part(NamedTuple):
    """What stands in place of some items.

    Attributes:
        first: Position of the first item that may be another one.
        last: Position after the last of them, in the former text.
        old: Their texts.
        new: The texts that stand there now.
        begin: Where the text of the new items begins, with the comma before it.
    """

    first: int
    last: int
    old: list[bytes]
    new: list[bytes]
    begin: int


class ArrayText:
    """The last text of an array."""

    def __init__(self) -> None:
        """Start with an empty one."""
        self._text = b"[]"
        self._ends = array("Q")  # where the items end

    def compare(self, text: bytes) -> Part:
        """Return what another text has in place of the items of this one.

        Raises:
            msgspec.MsgspecError: One of `UNREADABLE`.
        """
        ends, shift = self._ends, len(text) - len(self._text)
        if text == self._text:
            return Part(len(ends), len(ends), [], [], 0)
        same, same_at_end = common_ends(self._text, text)
        first = bisect_left(ends, same)
        last = bisect_left(ends, len(self._text) - same_at_end) + 1
        if last > len(ends):
            return Part(0, len(ends), _items(self._text), _items(text), 0)
        begin, end = ends[first - 1] if first else 0, ends[last - 1]
        old, new = _rest(self._text[begin:end]), _rest(text[begin : end + shift])
        return Part(first, last, old, new, begin)

    def take(self, text: bytes, part: Part, secret: Collection[int]) -> None:
        """Keep another text from now on.

        Args:
            text: The text; its items are objects.
            part: What `compare` returned for it.
            secret: Positions in ``part.new`` of items whose texts are not kept.
        """
        shift, end, ends = len(text) - len(self._text), part.begin, array("Q")
        for number, item in enumerate(part.new):
            begin = text.index(b"{", end)
            end = begin + len(item)
            ends.append(end)
            if number in secret:
                text = b"".join((text[:begin], b"0".ljust(len(item)), text[end:]))
        after = self._ends[part.last :]
        if shift:
            after = array("Q", [each + shift for each in after])
        self._text, self._ends = text, self._ends[: part.first] + ends + after


def _items(text: bytes) -> list[bytes]:
    return [bytes(item) for item in split_array(text)]


def _rest(text: bytes) -> list[bytes]:
    """Return the items of a part of an array's text, which begins with its bracket or a comma."""
    return _items(text + b"]") if text.lstrip()[:1] == b"[" else _items(b"[0" + text + b"]")[1:]


# Equal values of the entries of a document as one object.
#
# The texts, ids and small lists of thousands of nodes are mostly the same: types, "msg", "str",
# empty lists, the ids that wires name. One object for all that are equal takes 40 % off what a
# document weighs; nobody may change values of entries, which is what makes that possible.


class SharedValues:
    """The values that there are, of the entries that came so far."""

    def __init__(self) -> None:
        """Start without any."""
        self._texts: dict[str, str] = {}
        self._others: dict[bytes, Any] = {}
        self._kinds: dict[tuple[str, ...], type] = {}

    def share(self, entry: Any) -> Any:
        """Return an equal entry that consists of what is there already.

        Args:
            entry: As it was read just now, used up by this; what is no object stays as it is.
        """
        if entry.__class__ is not dict:
            return entry
        texts = self._texts
        for key, value in entry.items():
            kind = value.__class__
            if kind is str:
                entry[key] = texts.setdefault(value, value)
            elif kind is list or kind is dict:
                data = _encode(value)
                if len(data) <= MOST_BYTES:
                    known = self._others.setdefault(data, value)
                    if known is value and key == "wires":
                        _share_ids(value, texts)
                    entry[key] = known
        return self._with_shared_keys(entry)

    def _with_shared_keys(self, entry: dict[str, Any]) -> dict[str, Any]:
        """Return an equal dict that is 200 bytes smaller.

        Python lets the attributes of a class's objects share their keys (PEP 412), so there is a
        class for the entries with the same keys.
        """
        keys = tuple(entry)
        if any(key.startswith("__") for key in keys):
            return entry
        kind = self._kinds.get(keys) or self._kinds.setdefault(keys, type("Entry", (), {}))
        made = kind()
        for key, value in entry.items():
            setattr(made, key, value)
        shared: dict[str, Any] = vars(made)
        return shared


def _share_ids(wires: Any, texts: dict[str, str]) -> None:
    for targets in wires if isinstance(wires, list) else ():
        if isinstance(targets, list):
            targets[:] = [texts.setdefault(t, t) if t.__class__ is str else t for t in targets]
