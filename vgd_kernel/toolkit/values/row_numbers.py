"""Maps a table's rows to the row numbers shown in errors, the data panel and run history.

A row's number is its line in the file, or else its index plus one. The lines belong to the output
of a node and not to the table, because code may renumber a table.
"""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from typing import Any

Jumps = Sequence[Sequence[int]]
"""The index and line of each row that is not on the line after the previous row's."""

_MAX_OUTPUTS = 4096
_jumps: dict[tuple[str, str], Jumps] = {}


def jumps_in(lines: Sequence[int]) -> Jumps:
    """Compress the rows' line numbers to `Jumps`, which omit consecutive lines.

    >>> jumps_in([2, 3, 5, 6])
    [(0, 2), (2, 5)]
    """
    if len(lines) and lines[-1] - lines[0] == len(lines) - 1:  # it may be a NumPy array
        return [(0, int(lines[0]))]
    return [(at, int(line)) for at, line in enumerate(lines) if not at or line != lines[at - 1] + 1]


def row_number(index: int, jumps: Jumps) -> int:
    """Return the number of the row with an index."""
    passed = bisect_right(jumps, index, key=lambda jump: jump[0])
    start, line = jumps[passed - 1] if passed else (0, 1)
    return line + index - start


def note_jumps(node: str, msg: Mapping[str, Any], jumps: Jumps) -> None:
    """Record the line numbers of the table that a node sends; ``jumps`` may be empty."""
    key = node, str(msg.get("_msgid"))
    _jumps.pop(key, None)
    if jumps:
        _jumps[key] = jumps
    if len(_jumps) > _MAX_OUTPUTS:
        for old in list(_jumps)[: _MAX_OUTPUTS // 4]:
            _jumps.pop(old, None)


def jumps_of(node: str, msg: Mapping[str, Any]) -> Jumps:
    """Return the line numbers, as `Jumps`, of a table that a node has sent recently."""
    return _jumps.get((node, str(msg.get("_msgid"))), ())
