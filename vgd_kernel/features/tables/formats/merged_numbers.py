"""Finds the columns with both 3.1 and 3.10, which are one number but two versions.

They stay text, unless a cell such as 3.05 or 3.00 shows that the digits after the point are
decimal places. Most columns of floats show that in their first rows, and need no further check.
For the others, the readers collect the distinct *fractions*, the digits after the point. Only if
two of those are equal as numbers, such as 1 and 10, is the column read again to find such a pair.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import TEXT
from vgd_kernel.features.tables.formats.numbers import count, matches
from vgd_kernel.features.tables.formats.options import Reading, quoted

_DECIMAL_PLACES = "00"
"""Stands for all fractions of a column in which one has a leading zero."""

_FIRST_ROWS = 200


def fractions_of(texts: Any) -> set[str]:
    """Return the distinct digits after the point in an Arrow column of strings."""
    for cells in (texts[:_FIRST_ROWS], texts):
        distinct = pc.unique(cells).cast(TEXT)
        if count(matches(distinct, r"\.0\d")):
            return {_DECIMAL_PLACES}
    fractions = pc.extract_regex(distinct, r"^\s*\d+\.(?P<digits>\d+)\s*$").drop_null()
    return set(pc.unique(fractions.field("digits")).to_pylist())


def are_decimal_places(fractions: set[str]) -> bool:
    """Return whether a column with these fractions can only hold numbers."""
    return _DECIMAL_PLACES in fractions


def merged_columns(
    readings: Sequence[Reading], reread: Callable[[str], Iterable[Any]]
) -> dict[str, str]:
    """Return a `merged_pair` for each such column of some files; ``reread`` yields its strings."""
    pairs = {}
    for name in dict.fromkeys(name for reading in readings for name in reading.fractions):
        fractions = {digits for each in readings for digits in each.fractions.get(name, ())}
        has_equal_ones = len({digits.rstrip("0") for digits in fractions}) < len(fractions)
        if are_decimal_places(fractions) or not has_equal_ones:
            continue
        texts = pc.utf8_trim_whitespace(pa.chunked_array(list(reread(name)), TEXT))
        texts = texts.filter(matches(texts, r"^\d+\.\d+$"))
        if pair := merged_pair(texts, pc.utf8_rtrim(texts, "0")):
            pairs[name] = pair
    return pairs


def merged_pair(texts: Any, values: Any) -> str:
    """Return ``"3.1" and "3.10"`` for two different strings with the same value, if any."""
    cells = pa.table({"value": values, "text": texts}).drop_null()
    groups = cells.group_by("value").aggregate([("text", "min"), ("text", "max")])
    merged = groups.filter(pc.not_equal(groups["text_min"], groups["text_max"])).sort_by("value")
    if not len(merged):
        return ""
    return f"{quoted(merged['text_min'][0])} and {quoted(merged['text_max'][0])}"
