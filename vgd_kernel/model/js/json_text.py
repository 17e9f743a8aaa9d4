"""JSON texts written by C code, where that writes what JavaScript would."""

from __future__ import annotations

import re
from itertools import chain
from typing import Any

import msgspec

from vgd_kernel.model.js.order import has_indices

_LEAVES = frozenset({str, int, float, bool, type(None)})
_TREES = _LEAVES | {dict, list}
_TEXT = frozenset({str})
_encode = msgspec.json.Encoder().encode
_UNLIKE = re.compile(rb"\.0(?![0-9])|[0-9]e")
"""Matches numbers that JavaScript formats differently, and strings that resemble them."""

MAX_LEVELS = 100
"""Deeper values take the slow path, which detects circular references."""


def quick_json(value: Any) -> str | None:
    """Return ``JSON.stringify(value)`` using msgspec, or None if the result might differ.

    >>> quick_json({"a": [1.5, None, "x"]}), quick_json(1.0), quick_json({1: 2})
    ('{"a":[1.5,null,"x"]}', None, None)
    """
    try:
        text = _encode(value)
    except (TypeError, ValueError, OverflowError, RecursionError, msgspec.MsgspecError):
        return None
    level = [value]
    for _ in range(MAX_LEVELS):
        kinds = set(map(type, level))
        if not kinds <= _TREES or (float in kinds and _UNLIKE.search(text)):
            return None
        if kinds <= _LEAVES:
            return text.decode()
        dicts = [item for item in level if type(item) is dict] if dict in kinds else []
        lists = [item for item in level if type(item) is list] if list in kinds else []
        keys = set(chain.from_iterable(dicts))
        if not _TEXT.issuperset(map(type, keys)) or has_indices(keys):
            return None
        level = [*chain.from_iterable(map(dict.values, dicts)), *chain.from_iterable(lists)]
    return None
