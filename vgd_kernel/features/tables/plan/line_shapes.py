"""Reduces lines that differ only in their digits to one, so that fewer have to be checked."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
import pyarrow as pa

_SLICE_BYTES = 2**18
"""Intermediate arrays of this size stay in the processor's cache."""

_MAX_KEPT_BYTES = 2**20
_MAX_SPLIT_BYTES = 4096
"""With more new shapes in a block, matching them is faster than looking up their cells."""

_ZERO, _NINE, _NEWLINE = b"09\n"


def distinct_shapes(lines: bytes) -> tuple[bytes, int]:
    """Return the distinct shapes of whole lines, and the number of lines.

    In a shape every digit is 9, except for a leading zero: ``007,-10.5`` becomes ``099,-99.9``.
    """
    letters = np.frombuffer(lines, np.uint8)
    buffer = pa.allocate_buffer(len(lines))
    shapes, ends = np.frombuffer(buffer, np.uint8), [np.zeros(1, np.int64)]
    for start in range(0, len(letters), _SLICE_BYTES):
        part = letters[start : start + _SLICE_BYTES]
        is_digit, changes = part - _ZERO < 10, part != _ZERO
        changes[0] |= lines[start - 1 : start].isdigit()
        changes[1:] |= is_digit[:-1]
        changes &= is_digit
        np.maximum(part, changes.view(np.uint8) * _NINE, out=shapes[start : start + _SLICE_BYTES])
        ends.append(np.flatnonzero(part == _NEWLINE) + (start + 1))
    offsets = np.concatenate(ends)
    count = len(offsets) - 1
    rows = pa.Array.from_buffers(pa.large_binary(), count, [None, pa.py_buffer(offsets), buffer])
    distinct = rows.unique()
    return distinct.buffers()[2][: distinct.total_values_length].to_pybytes(), count


class RegularShapes:
    """Remembers the shapes that matched, because each call of the matcher costs a millisecond.

    The cells of a row are judged independently, so a new combination of known cells matches too.
    """

    def __init__(self, separator: bytes) -> None:
        self._separator = separator
        self._lines = set[bytes]()
        self._cells = set[tuple[int, int, bytes]]()

    def admit(self, shapes: bytes, matches: Callable[[bytes], bool]) -> bool:
        """Return whether all lines match; ``matches`` must accept all that it did before."""
        if not (new := set(shapes.split(b"\n")[:-1]) - self._lines):
            return True
        lines, cells = b"\n".join(new) + b"\n", set[tuple[int, int, bytes]]()
        if len(lines) <= _MAX_SPLIT_BYTES and b'"' not in lines:  # quotes may hide a separator
            rows = (line.split(self._separator) for line in new)
            cells = {(len(row), at, cell) for row in rows for at, cell in enumerate(row)}
        if not ((cells and cells <= self._cells) or matches(lines)):
            return False
        if len(self._lines) * max(map(len, new)) < _MAX_KEPT_BYTES:
            self._lines |= new
            self._cells |= cells
        return True
