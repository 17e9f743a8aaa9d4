"""Parses and validates the entries of a flows file, storing equal values only once."""

from typing import Any

import msgspec

from vgd_kernel.services.json_text import read_json
from vgd_kernel.toolkit.python.garbage import without_collector

MAX_SHARED_BYTES = 400
"""A larger list or object rarely occurs twice, so it is not shared."""

_split_array = msgspec.json.Decoder(list[msgspec.Raw]).decode
_encode = msgspec.msgpack.encode  # like JSON, but 1, 1.0 and true differ


def read_entries(text: bytes, what: str) -> Any:
    """Parse JSON like `read_json`, and share equal values among the objects of an array.

    Entries are parsed one at a time, so that each can reuse the memory of discarded duplicates.
    """
    share = SharedValues().share
    try:
        with without_collector():
            return [share(msgspec.json.decode(item)) for item in _split_array(text)]
    except msgspec.MsgspecError, RecursionError, UnicodeDecodeError:
        return read_json(text, what)  # not an array, lone surrogates, or huge numbers


class SharedValues:
    """Interns the values of entries, which saves 40 % of a document's memory.

    Most strings and small lists repeat across nodes: types, "msg", empty lists and the IDs in
    wires. Sharing them is safe because the values of entries are never modified.
    """

    def __init__(self) -> None:
        self._texts: dict[str, str] = {}
        self._others: dict[bytes, Any] = {}
        self._kinds: dict[tuple[str, ...], type] = {}

    def share(self, entry: Any) -> Any:
        """Return an equal entry with interned values. The argument must not be used afterward."""
        if entry.__class__ is not dict:
            return entry
        texts = self._texts
        for key, value in entry.items():
            kind = value.__class__
            if kind is str:
                entry[key] = texts.setdefault(value, value)
            elif kind is list or kind is dict:
                data = _encode(value)
                if len(data) <= MAX_SHARED_BYTES:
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
        instance = kind()
        for key, value in entry.items():
            setattr(instance, key, value)
        shared: dict[str, Any] = vars(instance)
        return shared


def _share_ids(wires: Any, texts: dict[str, str]) -> None:
    if not isinstance(wires, list):
        return
    for targets in wires:
        if isinstance(targets, list):
            targets[:] = [texts.setdefault(t, t) if t.__class__ is str else t for t in targets]
