"""Long texts that hardly change: what two have in common, and one made of the other.

An editor sends all flows for every change, and all of them are saved. Looking for one entry in the
text of 25,000 takes a millisecond; reading or writing them all takes twenty.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterable, Sequence
from itertools import compress
from operator import is_not
from typing import Any, BinaryIO

from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, check_entries
from vgd_kernel.services.secrets.credentials import Change

PIECE = 65536
"""Bytes that are compared at once: their copies stay in the processor's cache."""

MOST_CHANGES = 4
"""Above this, writing everything anew is about as fast."""


def common_ends(old: bytes, new: bytes) -> tuple[int, int]:
    """Return how many bytes two texts share at their beginnings, and at their ends after these."""
    shorter = min(len(old), len(new))
    begin = _longest(shorter, lambda low, high: old[low:high] == new[low:high])
    end = _longest(
        shorter - begin,
        lambda low, high: (
            old[len(old) - high : len(old) - low] == new[len(new) - high : len(new) - low]
        ),
    )
    return begin, end


def _longest(most: int, equal: Callable[[int, int], bool]) -> int:
    """Return how far two texts are equal; ``equal`` compares them from here to there.

    The last piece is searched by halves.
    """
    low = 0
    while low + PIECE <= most and equal(low, low + PIECE):
        low += PIECE
    high = min(low + PIECE, most)
    while low < high:
        middle = (low + high + 1) // 2
        if equal(low, middle):
            low = middle
        else:
            high = middle - 1
    return low


def few_changes(old: Sequence[Entry], new: Any) -> list[Change] | None:
    """Return the entries that are different objects; they are good ones, and have the same ids.

    None when entries came or went, something is wrong with them, or so many changed that writing
    all is about as fast.
    """
    if not isinstance(new, list) or len(old) != len(new):
        return None
    places = list(compress(range(len(new)), map(is_not, old, new)))
    if len(places) > MOST_CHANGES:
        return None
    try:
        check_entries([new[place] for place in places])
    except FlowSyntaxError:
        return None
    changes = [(place, old[place], new[place]) for place in places]
    return changes if all(was["id"] == now["id"] for _, was, now in changes) else None


def rewritten(
    text: bytes, changes: Sequence[Change] | None, write: Callable[[Any], bytes]
) -> bytes | None:
    """Return a text with new entries in place of old ones.

    Args:
        text: Has the text of each old entry.
        changes: See `few_changes`.
        write: Returns the text of an entry as it stands in the text.

    Returns:
        None when it has to be written anew: too much changed, or an old entry does not stand in
        the text once.
    """
    if changes is None:
        return None
    whole, end = memoryview(text), 0
    pieces: list[bytes | memoryview] = []
    for _, old, new in changes:
        item = write(old)
        start = text.find(item)
        if start < end or text.find(item, start + 1) >= 0:
            return None
        pieces += whole[end:start], write(new)
        end = start + len(item)
    return b"".join([*pieces, whole[end:]])


def copy_with(source: BinaryIO, target: BinaryIO, texts: Iterable[tuple[bytes, bytes]]) -> bool:
    """Copy a file with new texts in place of old ones, without having it in memory as a whole.

    Args:
        source: Read from where it stands.
        target: Gets the copy.
        texts: The old and the new ones, in the order of the file. Of an old one that stands there
            more than once the first is replaced.

    Returns:
        Whether all old ones were found; if not, the copy is of no use.
    """
    window = b""
    for old, new in texts:
        while (found := window.find(old)) < 0:
            passed = max(0, len(window) - len(old) + 1)
            piece = source.read(PIECE)
            if not piece:
                return False
            target.write(window[:passed])
            window = window[passed:] + piece
        target.write(window[:found])
        target.write(new)
        window = window[found + len(old) :]
    target.write(window)
    shutil.copyfileobj(source, target, PIECE)
    return True
