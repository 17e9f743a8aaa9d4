"""The functions of the ``str`` namespace that take no pattern, with the results of polars.

Each argument is a constant or a column. pandas' own methods are used where they agree: they take
only constants, and treat letters such as ß differently in Arrow and in Python.
"""

import re
import unicodedata
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.cells import map_cells, text_list_type

_UNICODE_SPACES = (
    "\t\n\v\f\r \x85\xa0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a"
    "\u2028\u2029\u202f\u205f\u3000"
)
"""Unicode's property White_Space; Python also strips four control characters."""


def change_case(texts: Any, case: str) -> Any:
    """Convert to ``lower``, ``upper`` or ``title`` case."""
    return map_cells(getattr(str, case), "str", texts)


def count_bytes(texts: Any) -> Any:
    """Return the size of strings in UTF-8."""
    return map_cells(lambda text: len(text.encode()), "Int64", texts)


def has_prefix(texts: Any, prefix: Any) -> Any:
    """Test whether strings start with another."""
    if isinstance(prefix, str):
        return texts.str.startswith(prefix, na=False).astype("boolean").mask(texts.isna())
    return map_cells(str.startswith, "boolean", texts, prefix)


def has_suffix(texts: Any, suffix: Any) -> Any:
    """Test whether strings end with another."""
    if isinstance(suffix, str):
        return texts.str.endswith(suffix, na=False).astype("boolean").mask(texts.isna())
    return map_cells(str.endswith, "boolean", texts, suffix)


def has_any_part(texts: Any, parts: list[str], ignores_case: bool) -> Any:
    """Test whether any of some strings occurs; only A to Z can match in either case."""
    flags = re.ASCII | re.IGNORECASE if ignores_case else re.NOFLAG
    pattern = re.compile("|".join(map(re.escape, parts)), flags)
    return map_cells(lambda text: bool(parts and pattern.search(text)), "boolean", texts)


def strip_prefix(texts: Any, prefix: Any) -> Any:
    """Remove a prefix once."""
    return map_cells(str.removeprefix, "str", texts, prefix)


def strip_suffix(texts: Any, suffix: Any) -> Any:
    """Remove a suffix once."""
    return map_cells(str.removesuffix, "str", texts, suffix)


def strip_characters(texts: Any, side: str, characters: Any) -> Any:
    """Remove any of some characters at the ``start``, the ``end`` or ``both``."""
    strip = {"start": str.lstrip, "end": str.rstrip, "both": str.strip}[side]
    return map_cells(strip, "str", texts, _UNICODE_SPACES if characters is None else characters)


def _are_counts(*arguments: Any) -> bool:
    """Return whether arguments are constants with which pandas' faster slice is right."""
    return all(isinstance(each, int) and 0 <= each < 2**30 for each in arguments)


def slice_text(texts: Any, offset: Any, length: Any) -> Any:
    """Return some characters from a position, which counts from the end if it is negative."""

    def part(text: str, offset: float, length: float) -> str:
        if length < 0:
            raise ValueError(f"the length of a slice cannot be {length:g}")
        start = int(offset) + len(text) if offset < 0 else int(offset)
        return text[max(start, 0) : max(start + int(length), 0)]

    if _are_counts(offset, length):
        return texts.str.slice(offset, offset + length).astype("str")
    return map_cells(part, "str", texts, offset, 2**32 if length is None else length)


def text_head(texts: Any, count: Any) -> Any:
    """Return the first characters; a negative count leaves out so many at the end."""
    if _are_counts(count):
        return texts.str.slice(0, count).astype("str")
    return map_cells(lambda text, count: text[: int(count)], "str", texts, count)


def text_tail(texts: Any, count: Any) -> Any:
    """Return the last characters; a negative count leaves out so many at the start."""
    return map_cells(lambda text, count: text[-int(count) :] if count else "", "str", texts, count)


def pad_text(texts: Any, side: str, length: Any, character: str) -> Any:
    """Fill strings up to a length at the ``start`` or the ``end``."""
    pad = {"start": str.rjust, "end": str.ljust}[side]
    return map_cells(lambda text, length: pad(text, int(length), character), "str", texts, length)


def pad_with_zeros(texts: Any, length: Any) -> Any:
    """Fill strings up to a length with zeros, which follow a sign."""
    return map_cells(lambda text, length: text.zfill(int(length)), "str", texts, length)


def reverse_text(texts: Any) -> Any:
    """Reverse strings; a combining accent stays on its letter."""

    def reverse(text: str) -> str:
        letters: list[str] = []
        for character in text:
            if letters and unicodedata.category(character).startswith("M"):
                letters[-1] += character
            else:
                letters.append(character)
        return "".join(reversed(letters))

    return map_cells(reverse, "str", texts)


def split_text(texts: Any, separator: Any) -> Any:
    """Split strings into lists; an empty separator gives their characters."""
    import pyarrow as pa
    from pyarrow import compute

    def split(text: str, separator: str) -> list[str]:
        return text.split(separator) if separator else list(text)

    if isinstance(separator, str) and separator:
        strings = pa.array(texts.astype("str"), from_pandas=True).cast(pa.large_string())
        lists = compute.split_pattern(strings, separator).cast(text_list_type().pyarrow_dtype)
        return pd.Series(pd.arrays.ArrowExtensionArray(lists), texts.index)
    return map_cells(split, text_list_type(), texts, separator)


def parse_integers(texts: Any, base: int) -> Any:
    """Parse a sign and digits; other text, and a number beyond 64 bits, becomes empty."""
    digits = "0123456789abcdefghijklmnopqrstuvwxyz"[:base]
    numeral = re.compile(f"[-+]?[{digits}]{{1,200}}", re.ASCII | re.IGNORECASE)

    def parse(text: str) -> int | None:
        if not numeral.fullmatch(text):
            return None
        number = int(text, base)
        return number if -(2**63) <= number < 2**63 else None

    return map_cells(parse, "Int64", texts)


__all__ = (
    "change_case",
    "count_bytes",
    "has_any_part",
    "has_prefix",
    "has_suffix",
    "pad_text",
    "pad_with_zeros",
    "parse_integers",
    "reverse_text",
    "slice_text",
    "split_text",
    "strip_characters",
    "strip_prefix",
    "strip_suffix",
    "text_head",
    "text_tail",
)
