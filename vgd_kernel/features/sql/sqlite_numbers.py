"""Warns where a result depends on SQLite's holding decimals and durations as plain numbers."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from vgd_kernel.features.sql.sqlite_times import Column
from vgd_kernel.features.sql.statements import words_of

_FRACTIONAL = re.compile(r"(DECIMAL|NUMERIC)(?! REAL|.*, ?0\))")
_DIVIDED = re.compile(r"(?<!\. 0 \*) (\w+) (?:\) )?/(?! \d+ \.| cast)")
_WHOLE = 'SQLite divides whole values of "{0}" as integers (7.00 / 2 is 3). Write 1.0 * {0}.'
_AS_FLOATS = (
    'SQLite calculates with the decimals in "{}" as floats, so a rounded result can be a cent off, '
    "and equal sums can differ. For exact results, use DuckDB or a formula."
)
_AS_SECONDS = (
    'SQLite holds the durations in "{}" as seconds, and times of day as text. To convert seconds, '
    "write time(x, 'unixepoch'), or use DuckDB."
)
_SCALED = r" {0} (\) )*[*/]|[*/] (\( )*{0} |avg \( {0} "
_COMPARED = (
    r"(sum \(|[-+*]) {0} (\) )*[<>=!]| {0} [-+*] \S+ (\) )*[<>=!]|[<>=] (sum \( {0} |{0} [-+*])"
)
_ROUNDS = re.compile(r"\b(round|floor|ceil\w*|printf|cast) \(")
_CLOCK = re.compile(r"'\d+:\d\d|\b(strf)?time \(|current_time\b")


def number_warnings(sql: str, columns: Sequence[Column], values: Sequence[Any]) -> Iterator[str]:
    """Yield the warnings for a statement, given its tables' columns and its parameters."""
    words = words_of(sql, "sqlite")
    text = f"{' '.join(words)} "
    named = {(x.name.lower(), x.type) for x in columns if x.name.lower() in words}
    texts = [name for name, type in named if type in ("TIME", "TEXT")]
    for name, type in named:
        own = re.escape(name)
        if _FRACTIONAL.match(type) and name in _DIVIDED.findall(text.rstrip()):
            yield _WHOLE.format(name)
        elif type.startswith("DECIMAL REAL"):
            is_rounded = _ROUNDS.search(text) and re.search(_SCALED.format(own), text)
            if is_rounded or re.search(_COMPARED.format(own), text):
                yield _AS_FLOATS.format(name)
        elif type == "INTERVAL" and "'unixepoch'" not in words:
            is_beside_text = any(_are_combined(text, name, other) for other in texts)
            if is_beside_text or _CLOCK.search(f"{text}{values}"):
                yield _AS_SECONDS.format(name)


def _are_combined(text: str, *names: str) -> bool:
    """Return whether two columns are compared, or are alternatives for one value."""
    either = f"({'|'.join(map(re.escape, names))})"
    compared = rf"(\) )*([-+<>=!]+ |(not )?between (\S+ and )?|else )+(\w+ \( )?(?!\1 ){either} "
    chosen = rf"(coalesce|ifnull|iif|min|max) \( (?:[^()]*, )?{either} , (?!\2 ){either} "
    return bool(re.search(f" {either} {compared}", text) or re.search(chosen, text))
