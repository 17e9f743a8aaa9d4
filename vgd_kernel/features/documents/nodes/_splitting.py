"""A text cut into pieces of a size, at the largest joints that it has."""

from __future__ import annotations

import re

_JOINTS = tuple(map(re.compile, (r"\n[ \t]*\n", r"[.!?]\s|[。！？]", r"\n", r"\s")))
"""Paragraphs, sentences, lines, words. Lines come late: in a PDF they end anywhere."""


def split_text(text: str, size: int, overlap: int) -> list[str]:
    """Return pieces of at most `size` characters; each repeats at most `overlap` of the one before.

    >>> split_text("One two three. Four. Five six.", 22, 8)
    ['One two three. Four.', 'Four. Five six.']
    """
    text, pieces, start, end = text.strip(), [], 0, 0
    while len(text) - start > size:
        end = _end(text, max(start + size // 3, end + 1), start + size)
        pieces.append(text[start:end])
        start = _start(text, max(end - overlap, (start + end + 1) // 2), end)
    pieces.append(text[start:])
    return [piece.strip() for piece in pieces if piece.strip()]


def _end(text: str, earliest: int, latest: int) -> int:
    for joint in _JOINTS:
        if ends := [match.end() for match in joint.finditer(text, earliest, latest)]:
            return ends[-1]
    return latest


def _start(text: str, earliest: int, end: int) -> int:
    """Return where the overlap begins: with a sentence if it can, never within a word."""
    for joint in _JOINTS:
        match = joint.search(text, max(0, earliest - 2), end)
        if match and earliest <= match.end() < end:
            return match.end()
    return end
