"""The text of a JSON array that comes again and again: which of its items are other ones now."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Collection
from typing import NamedTuple

import msgspec

from vgd_kernel.features.nodered.runtime.long_texts import common_ends

UNREADABLE = (msgspec.MsgspecError, RecursionError, UnicodeDecodeError)
"""Raised for texts that are no array, or only the slow reader can read."""

split_array = msgspec.json.Decoder(list[msgspec.Raw]).decode
"""Returns the texts of the items of a JSON array, which costs a tenth of reading them."""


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


__all__ = ("UNREADABLE", "ArrayText", "Part", "split_array")
