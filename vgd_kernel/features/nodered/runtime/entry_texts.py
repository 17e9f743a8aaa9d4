"""Reading the flows of a deployment: what came in the same text before is not read again.

An editor sends all flows for every change. Telling where each entry begins and ends costs a tenth
of reading it, so the texts of the last flows are kept, and entries with the same text are the same
objects, which all that follows sees at a glance.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from typing import Any

import msgspec

from vgd_kernel.engine.collector import without_collector
from vgd_kernel.features.nodered.runtime.array_text import UNREADABLE, ArrayText, Part, split_array
from vgd_kernel.features.nodered.runtime.sharing import SharedValues
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, check_entries
from vgd_kernel.services.json_text import read_json, write_json

logger = logging.getLogger(__name__)

_SECRETS = b'"credentials"'
"""In the text of an entry that may hold secrets, which are not kept in clear text."""

_OBJECT = msgspec.json.Decoder(dict[str, msgspec.Raw])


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
    logger.warning("Entries with the id of a later one are left out: %d", len(entries) - len(last))
    return checked


__all__ = ("EntryTexts", "accepted", "read_entries")
