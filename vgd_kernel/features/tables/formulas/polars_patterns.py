"""Finds the regular expressions that mean the same to polars as to the pandas helpers."""

import re

_ESCAPE = r"\\[dDwWsStnr]|\\[ -/:;=?@\[-`{-~]"
_BRACKETS = rf"\[\^?(?:{_ESCAPE}|(?!&&|--|~~)[^\\\[\]])+\]"
_GROUP = r"\((?:\?:|\?P?<[A-Za-z]\w*>|(?!\?))"
_REPETITION = r"(?:[*+?]|\{\d+(?:,\d*)?\})\??(?![*+?{])"
_SHARED_PART = re.compile(
    rf"{_ESCAPE}|\\[Az]|{_BRACKETS}|{_GROUP}|{_REPETITION}|[^\\\[(*+?{{]", re.ASCII
)
r"""This leaves out flags, ``\b``, lookaround, possessive repetition and operations on sets."""

_PYTHON_CLASSES = {
    r"\w": r"[\p{L}\p{N}_]",
    r"\W": r"[^\p{L}\p{N}_]",
    r"\s": r"[\s\x1c-\x1f]",
    r"\S": r"[^\s\x1c-\x1f]",
}


def polars_pattern(pattern: str | None) -> str | None:
    """Return the pattern with which polars finds what Python does; None if there is none."""
    import polars as pl

    if not pattern or _SHARED_PART.sub("", pattern):
        return None
    pattern = re.sub(r"\\.", lambda escape: _PYTHON_CLASSES.get(escape[0], escape[0]), pattern)
    try:
        pl.Series([""]).str.contains(pattern)
    except pl.exceptions.ComputeError:
        return None
    return pattern
