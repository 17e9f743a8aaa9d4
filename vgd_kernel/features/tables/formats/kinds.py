"""Infers a text column's type by counting the cells of each type, so row order has no effect."""

import re
import unicodedata
from collections import Counter
from typing import Any

import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.dates import DATE_WORDS, SAME_DIGITS, looks_like_date
from vgd_kernel.features.tables.formats.numbers import looks_like_number, matches
from vgd_kernel.features.tables.formats.script_reading import DURATION
from vgd_kernel.features.tables.pandas_helpers.notation import ERROR_MARKERS, NULL_MARKERS, UNIT

TRUE = ("true", "wahr", "vrai", "verdadero", "vero", "waar")
FALSE = ("false", "falsch", "faux", "falso", "onwaar")

KINDS = {"boolean": 1, "duration": 1, "date": 0.5, "number": 0.5}
"""The share of a column's cells that must look like a type."""

_BLANKS = {x.encode().translate(SAME_DIGITS).decode() for x in ("", *NULL_MARKERS, *ERROR_MARKERS)}
_MARKERS = "|".join(map(re.escape, sorted(NULL_MARKERS | ERROR_MARKERS)))
_NO_WORD = r"[^a-z\x{370}-\x{1fff}\x{3040}-\x{d7ff}]"
_MAY_BE_VALUE = (
    rf"(?i)^\s*(?:{_MARKERS}|{'|'.join(TRUE + FALSE)}|[-+]?inf(?:inity)?)\s*$|"
    rf"^(?:{_NO_WORD}|[dehmpstz年月日]|days?|{UNIT}|{'|'.join(DATE_WORDS)})*$"
)
"""Every other cell is text, which spares most text columns a loop over their cells."""

_FEW_CELLS = 1000
_DURATION = re.compile(rf"{DURATION}|-?\d+:\d\d:\d\d[.\d]*$")


def kind_counts(texts: Any) -> Counter[str]:
    """Return how many cells look like each type, and how many are not blank ("filled")."""
    texts = texts.drop_null()
    has_few = len(texts) <= _FEW_CELLS or 2 * len(texts[:_FEW_CELLS].unique()) < _FEW_CELLS
    distinct = pc.value_counts(texts if has_few else texts.filter(matches(texts, _MAY_BE_VALUE)))
    shapes = Counter[bytes]()
    for cell, number in zip(*(each.to_pylist() for each in distinct.flatten()), strict=True):
        shapes[cell.encode().translate(SAME_DIGITS)] += number
    counts = Counter(filled=len(texts))
    for shape, number in shapes.items():
        cell = unicodedata.normalize("NFKC", shape.decode()).strip()
        if cell.lower() in _BLANKS:
            counts["filled"] -= number
            counts["blank"] += number
        elif cell.lower() in TRUE + FALSE:
            counts["boolean"] += number
        elif _DURATION.match(cell):
            counts["duration"] += number
        elif looks_like_date(cell):
            counts["date"] += number
        elif looks_like_number(cell):
            counts["number"] += number
    return counts


def likely_kind(counts: Counter[str]) -> str:
    """Return the type that all cells have, or for dates and numbers at least half of them."""
    if not counts["filled"]:
        return "number" if counts["blank"] else "text"
    return next((x for x in KINDS if counts[x] >= KINDS[x] * counts["filled"]), "text")
