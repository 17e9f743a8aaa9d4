"""Values as the Python text that makes them, for constants in the code of a node."""

from __future__ import annotations

import datetime
import decimal
import fractions
import math
import pathlib
import re
import uuid
import zoneinfo
from collections.abc import Container, Iterable
from typing import Any

MOST_CHARACTERS = 10_000
"""The longest literal. Anything longer is data, and belongs in a file or a message."""

WIDTH = 88
"""Longest line, where a value can be broken."""

_DEEPEST = 50

_BY_REPR = (datetime.date, datetime.time, datetime.timedelta, datetime.timezone)


class NoLiteralError(ValueError):
    """A value cannot be written as a readable literal. The message describes the value."""


class Literals:
    """Renders values as Python source, for the constants in a node's code.

    Attributes:
        imports: The import statements that the rendered values need.
    """

    def __init__(self, taken: Container[str] = ()) -> None:
        """``taken`` holds the names that are already used in the surrounding code."""
        self.imports: set[str] = set()
        self._taken = taken
        self._left = 0

    def write(self, value: Any) -> str:
        """Return the source for a value.

        Raises:
            NoLiteralError: It has no literal form, or that exceeds `MAX_CHARACTERS`.
        """
        self._left = MOST_CHARACTERS
        return self._text(value, 0)

    def _text(self, value: Any, depth: int) -> str:
        if depth > _DEEPEST:
            raise NoLiteralError("contains itself")
        text = self._whole(value, depth + 1)
        if not isinstance(value, (list, tuple, set, frozenset, dict)):
            self._left -= len(text)
        if self._left < 0:
            raise NoLiteralError(f"has a representation longer than {MOST_CHARACTERS:,} characters")
        return text

    def _whole(self, value: Any, depth: int) -> str:
        kind = type(value)
        if value is None or kind in (bool, int, str, bytes):
            if kind in (str, bytes) and len(value) > self._left:
                self._left = -1  # its text is not even made
                return ""
            return repr(value)
        if kind is float:
            return repr(value) if math.isfinite(value) else f'float("{value}")'
        if kind is dict:
            pairs = (f"{self._text(k, depth)}: {self._text(v, depth)}" for k, v in value.items())
            return _enclosed("{", pairs, "}")
        if kind in (list, tuple, set, frozenset):
            items = [self._text(item, depth) for item in value]
            if kind is list:
                return _enclosed("[", items, "]")
            if kind is tuple:
                return _enclosed("(", items, ",)" if len(items) == 1 else ")")
            inside = _enclosed("{", sorted(items), "}") if items else ""
            return inside if kind is set and items else f"{kind.__name__}({inside})"
        return self._of_library(value, depth)

    def _of_library(self, value: Any, depth: int) -> str:
        """Return the text of a value of Python's library, of NumPy or pandas."""
        home = type(value).__module__.partition(".")[0]
        if home in ("numpy", "pandas"):
            return self._of_table(value, home, depth)
        if isinstance(value, _BY_REPR):
            text = repr(value).replace("datetime.", f"{self._module('datetime')}.")
            if isinstance(getattr(value, "tzinfo", None), zoneinfo.ZoneInfo):
                text = text.replace("zoneinfo.", f"{self._module('zoneinfo')}.")
            return text
        for kind, module, name, arguments in (
            (pathlib.PurePath, "pathlib", "Path", (str(value),)),
            (decimal.Decimal, "decimal", "Decimal", (str(value),)),
            (fractions.Fraction, "fractions", "Fraction", (str(value),)),
            (uuid.UUID, "uuid", "UUID", (str(value),)),
            (zoneinfo.ZoneInfo, "zoneinfo", "ZoneInfo", (str(value),)),
        ):
            if isinstance(value, kind):
                return _enclosed(f"{self._module(module)}.{name}(", map(repr, arguments), ")")
        if isinstance(value, re.Pattern):
            flags = int(value.flags & ~re.UNICODE)
            return f"{self._module('re')}.compile({value.pattern!r}{f', {flags}' if flags else ''})"
        raise NoLiteralError(f"is a {type(value).__module__}.{type(value).__qualname__}")

    def _of_table(self, value: Any, home: str, depth: int) -> str:
        kind = type(value).__name__
        if getattr(value, "size", 0) > MOST_CHARACTERS:
            raise NoLiteralError(f"is a {kind} of {value.size:,} values")
        if kind in ("Timestamp", "Timedelta"):
            return f"{self._module('pandas')}.{value!r}"
        if home == "numpy" and getattr(value, "dtype", None) is not None:
            items = self._text(value.tolist(), depth)
            if value.shape == ():
                return items
            return f'{self._module("numpy")}.array({items}, dtype="{value.dtype}")'
        if kind in ("DataFrame", "Series"):
            import pandas

            data = value.to_dict("list") if kind == "DataFrame" else value.tolist()
            made = getattr(pandas, kind)(data)
            if made.equals(value) and (kind == "DataFrame" or value.name is None):
                return f"{self._module('pandas')}.{kind}({self._text(data, depth)})"
            raise NoLiteralError(f"is a {kind} with a custom index or dtypes")
        raise NoLiteralError(f"is a {type(value).__module__}.{kind}")

    def _module(self, name: str) -> str:
        """Record an import of a module, and return the name that it is bound to."""
        own = f"{name}_" if name in self._taken else name
        self.imports.add(f"import {name}" if own == name else f"import {name} as {own}")
        return own


def _enclosed(before: str, items: Iterable[str], after: str) -> str:
    """Return items in brackets: on one line, or on several of them when they need the room."""
    items = list(items)
    flat = f"{before}{', '.join(items)}{after}"
    if len(flat) <= WIDTH:
        return flat
    lines = [""]
    for item in items:
        text = item.replace("\n", "\n    ")
        if lines[-1] and ("\n" in text or len(lines[-1]) + len(text) + 6 > WIDTH):
            lines.append("")
        lines[-1] += f"{' ' if lines[-1] else ''}{text},"
    return before + "".join(f"\n    {line}" for line in lines) + "\n" + after.lstrip(",")
