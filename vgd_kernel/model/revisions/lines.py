"""Line-based diffs and three-way merges of strings."""

from collections.abc import Sequence
from typing import Literal

Line = tuple[Literal[" ", "-", "+"], str]
"""An unchanged, removed or added line."""

_CELLS = 1_000_000
"""The maximum size of the LCS table. A larger change is reported as a full replacement."""


def line_difference(before: str, after: str) -> list[Line]:
    """Return a line diff by longest common subsequence, with removals before additions."""
    old, new = before.split("\n"), after.split("\n")
    start = 0
    while start < min(len(old), len(new)) and old[start] == new[start]:
        start += 1
    end = 0
    while end < min(len(old), len(new)) - start and old[-1 - end] == new[-1 - end]:
        end += 1
    lines: list[Line] = [(" ", line) for line in old[:start]]
    lines += _middle(old[start : len(old) - end], new[start : len(new) - end])
    return lines + [(" ", line) for line in old[len(old) - end :]]


def _middle(old: Sequence[str], new: Sequence[str]) -> list[Line]:
    if len(old) * len(new) > _CELLS:
        return [*(("-", line) for line in old), *(("+", line) for line in new)]
    longest = _longest(old, new)
    lines: list[Line] = []
    i = j = 0
    while i < len(old) or j < len(new):
        if i < len(old) and j < len(new) and old[i] == new[j]:
            lines.append((" ", old[i]))
            i, j = i + 1, j + 1
        elif j == len(new) or (i < len(old) and longest[i + 1][j] >= longest[i][j + 1]):
            lines.append(("-", old[i]))
            i += 1
        else:
            lines.append(("+", new[j]))
            j += 1
    return lines


def _longest(old: Sequence[str], new: Sequence[str]) -> list[list[int]]:
    """Return the length of the longest common subsequence of each pair of suffixes."""
    table = [[0] * (len(new) + 1) for _ in range(len(old) + 1)]
    for i in range(len(old) - 1, -1, -1):
        for j in range(len(new) - 1, -1, -1):
            same = old[i] == new[j]
            table[i][j] = table[i + 1][j + 1] + 1 if same else max(table[i + 1][j], table[i][j + 1])
    return table


Hunk = tuple[int, int, list[str]]
"""Lines ``[start, end)`` of the base that are replaced, and by what."""


def merge_texts(base: str, ours: str, theirs: str) -> str | None:
    """Return the text with both changes; None when they touch the same lines differently."""
    mine, other = _hunks(line_difference(base, ours)), _hunks(line_difference(base, theirs))
    merged = [*mine, *(hunk for hunk in other if hunk not in mine)]
    merged.sort(key=lambda hunk: (hunk[0], hunk[1]))
    lines = base.split("\n")
    result: list[str] = []
    at = 0
    for index, (start, end, replacement) in enumerate(merged):
        if index and start <= merged[index - 1][1]:
            return None
        result += lines[at:start] + replacement
        at = end
    return "\n".join(result + lines[at:])


def _hunks(lines: Sequence[Line]) -> list[Hunk]:
    hunks: list[Hunk] = []
    at = 0
    fresh = True
    for sign, text in lines:
        if sign == " ":
            at, fresh = at + 1, True
            continue
        if fresh:
            hunks.append((at, at, []))
            fresh = False
        start, end, replacement = hunks[-1]
        if sign == "-":
            at += 1
            hunks[-1] = (start, end + 1, replacement)
        else:
            replacement.append(text)
    return hunks
