"""Decides whether two paths, patterns or date templates can name the same file."""

import re
from fnmatch import fnmatchcase
from functools import cache, lru_cache

from vgd_kernel.toolkit.runtime.path_templates import DATE

_WILDCARD = re.compile(r"[*?\[]|\{date")
_TOKEN = re.compile(r"\[!?\]?[^\]]*\]|.", re.DOTALL)
_DATE_WIDTHS = {"%Y": 4, "%j": 3} | dict.fromkeys(("%y", "%m", "%d", "%H", "%M", "%S"), 2)

Segment = tuple[str, ...]
"""The name of a file or folder, as characters, wildcards and character classes."""


def has_wildcards(path: str) -> bool:
    return _WILDCARD.search(path) is not None


def paths_overlap(first: str, second: str) -> bool:
    """Return whether some file is named by both paths, or is in a folder that one of them names.

    >>> paths_overlap("/in/sales-2024-*.csv", "/in/sales-{date}.csv")
    True
    >>> paths_overlap("/in/sales-total.csv", "/in/sales-{date}.csv")
    False
    >>> paths_overlap("/lake/orders", "/lake/orders/**/*.parquet")
    True
    """
    if first == second:
        return True
    one, other = fixed_start(first), fixed_start(second)
    if not (one.startswith(other) or other.startswith(one)):  # the usual case, so it is quick
        return False
    return _segments_overlap(_segments(first), _segments(second))


@lru_cache(maxsize=8192)
def fixed_start(path: str) -> str:
    """Return the part of a path before its first wildcard or date."""
    return _WILDCARD.split(path.replace("\\", "/"), maxsplit=1)[0]


@lru_cache(maxsize=8192)
def _segments(path: str) -> tuple[Segment, ...]:
    pattern = DATE.sub(_date_pattern, path).replace("\\", "/").rstrip("/")
    return tuple(tuple(_TOKEN.findall(name)) for name in pattern.split("/"))


def _date_pattern(date: re.Match[str]) -> str:
    format = date["format"] or "%Y-%m-%d"
    return re.sub("%-?.", lambda code: "[0-9]" * _DATE_WIDTHS.get(code[0], 0) or "?*", format)


def _segments_overlap(first: tuple[Segment, ...], second: tuple[Segment, ...]) -> bool:
    if not first or not second:  # the shorter path may be a folder
        return True
    for one, other in ((first, second), (second, first)):
        if one[0] == ("*", "*"):
            # it stands for folders, so the names after it must still meet a name of the other path
            starts = range(len(other))
            return any(_segments_overlap(one[1:], other[start:]) for start in starts) or (
                "." not in other[-1]
            )
    return _names_overlap(first[0], second[0]) and _segments_overlap(first[1:], second[1:])


def _names_overlap(first: Segment, second: Segment) -> bool:
    @cache
    def overlap(i: int, j: int) -> bool:
        one, other = first[i : i + 1], second[j : j + 1]
        if ("*",) in (one, other):  # it either ends here, or takes the other's next character
            return bool((one and overlap(i + 1, j)) or (other and overlap(i, j + 1)))
        if not one or not other:
            return one == other
        return _share_character(one[0], other[0]) and overlap(i + 1, j + 1)

    return first == second or overlap(0, 0)


def _share_character(one: str, other: str) -> bool:
    if "?" in (one, other) or min(len(one), len(other)) > 1:
        return True
    return fnmatchcase(one, other) if len(one) == 1 else fnmatchcase(other, one)
