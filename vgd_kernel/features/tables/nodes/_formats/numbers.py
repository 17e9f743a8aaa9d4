"""Parses numbers in many locales: ``1.234,5``, ``1 234.5``, ``(12)``, ``3 €``, ``4 %``."""

from __future__ import annotations

import re
from collections.abc import Sequence
from decimal import Decimal
from functools import partial
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.nodes._formats.options import Rule, quoted
from vgd_kernel.features.tables.nodes._formats.script_reading import MONTH
from vgd_kernel.features.tables.nodes._helpers.notation import (
    BARE_STEPS,
    GROUPING,
    SPACES,
    UNIT,
    number_pattern,
)

_SHAPE = re.compile(
    rf"[(+\-−–]?(?:(?:{UNIT})[{SPACES}]*[(\-−]?)?[.,]?\d[\d.,{GROUPING}]*(?:[eE][-+]?\d+)?"
    rf"[-)]?[{SPACES}]*(?:{UNIT})?[-)]?|[-+]?[iI]nf(?:inity)?"
)
_CODE = r"^-?0\d+$|^\+\d{8,}$"
"""Digits that are not a quantity: a postal code or a phone number."""

SIGNED = r"^\s*\+\d+\s*$"
_PHONE = rf"^\+(?:\d[{SPACES}]?){{8,}}$"
_SET_TYPE = "Set the column type to text or number"
_LARGE = 1e13
"""From here on, a float may not hold the cents."""

_WIDE = 1e5
"""From here on, 16 or 17 digits may be an exact decimal. Smaller ones with so many are floats."""

_BARE_EXPONENT = r"^\d+[eE]\d+$"
"""``12E3`` may be a code. Programs write a sign or a fraction: ``1.2E4``, ``12E+03``."""


class NotNumbersError(Exception):
    """A column of digits must stay text; the message, if any, says why."""


def looks_like_number(text: str) -> bool:
    """Return whether a cell could be a number in some locale."""
    return len(text) < 60 and _SHAPE.fullmatch(text) is not None


def matches(texts: Any, pattern: str) -> Any:
    """Return a mask of the cells that match a regular expression; false for nulls."""
    return pc.match_substring_regex(texts, pattern).fill_null(False)


def count(mask: Any) -> int:
    """Return the number of true values."""
    return int(pc.sum(mask).as_py() or 0)


def plain_integers(texts: Any) -> Any:
    """Fast path: parse a column of only plain integers; otherwise return None."""
    try:
        values = texts.cast(pa.int64())
    except pa.ArrowInvalid:
        return None
    return None if has_prefix(texts, r"^-?0.|^\+") else values


def plain_fractions(texts: Any, decimal: str) -> Any:
    """Fast path: parse a column of only plain numbers as floats; otherwise return None."""
    if decimal != ".":
        if count(pc.match_substring(texts, ".")):
            return None
        texts = pc.replace_substring(texts, decimal, ".")
    try:
        values = texts.cast(pa.float64())
    except pa.ArrowInvalid:
        return None
    return None if has_prefix(texts, r"^0\d") or rounded_cell(texts, values) else values


def spelling_styles(texts: Any, decimal: str) -> set[int | str] | None:
    """Return the formatting styles that all these decimal strings share; None if there are none.

    Within one style, different strings are different decimals. A style is a fixed number of places,
    "short" (no trailing zero), or "pointed" (none except in ``.0``, which integers must have).
    """
    if not len(texts := texts.drop_null()):
        return None
    if has_prefix(texts, SIGNED):
        return set()
    marks = pc.find_substring(texts, decimal).to_numpy()
    places = np.where(marks < 0, 0, pc.binary_length(texts).to_numpy() - marks)
    padded = places[np.array(pc.ends_with(texts, "0")) & (places > 0)]
    styles: set[int | str] = {int(places[0])} if places.min() == places.max() else set()
    if not len(padded):
        styles.add("short")
    if not (padded > 2).any() and not count(matches(texts.filter(places == 0), "^[^eEnN]*$")):
        styles.add("pointed")
    return styles


def float_endings(texts: Any, values: Any) -> tuple[Any, Any]:
    """Return floats, and the last 8 bytes of each cell that may have over 15 digits (else 0)."""
    endings = np.zeros(len(texts), np.uint64)
    if (pc.max(pc.binary_length(texts)).as_py() or 0) > 16:
        cells = pc.ascii_rtrim(texts.cast(pa.large_string(), safe=False), "0").combine_chunks()
        _, offsets, data = cells.buffers()
        ends = np.frombuffer(offsets, np.int64, len(cells) + 1)
        is_long = np.diff(ends) > 16
        words = np.ndarray(max(len(data) - 7, 0), np.uint64, data, strides=(1,))
        endings[is_long] = words[ends[1:][is_long] - 8]
    return values, endings


def has_merged_floats(chunks: Sequence[tuple[Any, Any]]) -> bool:
    """Return whether equal floats have different `float_endings`; faster than hashing strings."""
    if not any(endings.any() for _, endings in chunks):
        return False
    bits = np.concatenate([values.to_numpy() for values, _ in chunks]).view(np.uint64)
    if (steps := np.count_nonzero(np.diff(np.sort(bits)))) == len(bits) - 1:
        return False
    bits *= np.uint64(0x9E3779B97F4A7C15)  # spreads them, so that the sums stay distinct
    bits += np.concatenate([endings for _, endings in chunks])
    return bool(np.count_nonzero(np.diff(np.sort(bits))) > steps)


def has_prefix(texts: Any, pattern: str) -> bool:
    """Return whether a cell that begins with a zero or a sign matches a pattern."""
    for chunk in (chunk for chunk in texts.chunks if chunk.null_count < len(chunk)):
        _, offsets, data = chunk.buffers()
        starts = np.frombuffer(offsets, np.int64, len(chunk) + 1, chunk.offset * 8)
        letters = np.frombuffer(data, np.uint8)
        unusual = np.flatnonzero(letters.take(starts[:-1], mode="clip") <= ord("0"))
        first, second = (letters.take(starts[unusual] + at, mode="clip") for at in (0, 1))
        unusual = unusual[(second != ord(".")) & ((first != ord("-")) | (second == ord("0")))]
        unusual = unusual[starts[unusual + 1] - starts[unusual] > 1]
        if len(unusual) and count(matches(chunk.take(unusual), pattern)):
            return True
    return False


def rounded_cell(texts: Any, values: Any) -> str:
    """Return a cell that has more digits than its float holds; empty if there is none."""
    suspects, magnitudes, sizes = [], pc.abs(values), pc.binary_length(texts)
    if count(is_large := pc.greater_equal(magnitudes, _LARGE)):
        large = texts.filter(is_large)
        suspects.append(large.filter(matches(large, r"(?:\d\.?){16}|[eE]\+?\d{3}")))
    if count(is_long := pc.greater(sizes, 18)):
        long = texts.filter(is_long)
        suspects.append(long.filter(matches(long, r"^[-0.]*[1-9](?:\.?\d){17}")))
    if count(is_wide := pc.and_(pc.greater_equal(magnitudes, _WIDE), pc.greater(sizes, 16))):
        wide, shortest = (x.filter(is_wide).cast(pa.large_string()) for x in (texts, values))
        wide = wide.filter(pc.not_equal(pc.utf8_rtrim(wide, "0"), shortest))
        suspects.append(wide.filter(matches(wide, r"^-?(?:\d\.?){15,}[1-9]0*$")))
    for cells in suspects:
        for cell in cells.cast(pa.large_string()).unique().to_pylist():
            if cell == f"{(number := float(cell)):.18e}":  # as NumPy writes it
                continue
            exact = Decimal(cell)
            places = max(len(exact.as_tuple().digits) - 1, 0)
            if exact not in (Decimal(repr(number)), Decimal(f"{number:.{places}e}")):
                return str(cell)
    return ""


def read_numbers(
    texts: Any, decimal: str, *, is_forced: bool, is_exact: bool = False
) -> tuple[Any, Rule]:
    """Parse a column as numbers; invalid cells become null.

    Args:
        texts: The trimmed cells.
        decimal: The decimal separator; if empty, the one that fits more cells.
        is_forced: The user set the type to number.
        is_exact: Return strings in plain notation, which `as_decimals` takes.

    Returns:
        The values, or None if both separators fit (`Rule.doubt`), and the parsing rule.

    Raises:
        NotNumbersError: The cells are codes, too long, or in different units.
    """
    rule = Rule("number")
    if count(matches(texts, r"[^-+\d.,]|\d[.,]?-$")):
        texts = _bare(texts, rule)
    fits = {mark: matches(texts, number_pattern(mark)) for mark in ".,"}
    if not decimal:
        only = {mark: count(pc.and_not(fits[mark], fits[_other(mark)])) for mark in ".,"}
        if only["."] == only[","] and count(
            pc.and_(pc.or_(*fits.values()), matches(texts, "[.,]"))
        ):
            return None, Rule(doubt="decimal")
        decimal = max(only, key=only.__getitem__)
    fitting = pc.if_else(fits[decimal], texts, None)
    has_fractions = bool(count(matches(fitting, f"[{decimal}eEiI]")))
    if has_fractions and fitting.null_count > texts.null_count:  # among these, "1." is no ordinal
        fitting = pc.if_else(matches(texts, rf"^[-+]?\d+[{decimal}]$"), texts, fitting)
    texts = fitting
    if not is_forced:
        _refuse_codes(texts, has_fractions=has_fractions)
    marks = _other(decimal) + GROUPING
    if count(matches(texts, f"[{marks}]")):
        rule.thousands = "".join(mark for mark in marks if count(pc.match_substring(texts, mark)))
    if has_fractions or _other(decimal) in rule.thousands:
        rule.decimal = decimal
    for mark in rule.thousands:
        texts = pc.replace_substring(texts, mark, "")
    if decimal == ",":
        texts = pc.replace_substring(texts, ",", ".")
    texts = pc.utf8_ltrim(texts, "+")
    shift = partial(pc.replace_substring_regex, pattern=r"^([-\d.]+)$", replacement=r"\1e-2")
    if is_exact:
        return shift(texts) if rule.is_percent else texts, rule
    if not has_fractions and not rule.is_percent:
        try:
            return texts.cast(pa.int64()), rule
        except pa.ArrowInvalid:
            if not is_forced:
                raise NotNumbersError("") from None  # an identifier: a float would lose digits
    values = texts.cast(pa.float64())
    if rounded := rounded_cell(texts, values):
        reason = f"{quoted(rounded)} has more digits than a number can hold"
        if (is_large := abs(float(rounded)) >= _LARGE) and not is_forced:
            raise NotNumbersError(f"{reason}. {_SET_TYPE}")
        if is_large or not is_forced:
            advice = "To keep them, set the column type to text or decimal"
            advice += "" if is_forced else "; to accept this, set it to number"
            rule.caveat = f"was rounded to about 16 digits: {reason}. {advice}"
    if rule.is_percent:  # dividing would make 0.12300000000000001 of 12.3%
        shifted = shift(texts).cast(pa.float64())
        values = pc.if_else(matches(texts, "[eE]"), pc.divide(values, 100.0), shifted)
    return values, rule


def as_decimals(numbers: Any, precision: int, scale: int) -> tuple[Any, str]:
    """Return numbers as decimals, and the first one that had to be rounded, if any.

    Raises:
        ArrowInvalid: A number is too large.
    """
    texts, kind = numbers.cast(pa.large_string()), pa.decimal128(precision, scale)
    exact = texts.cast(pa.decimal256(76, 38))
    rounded = pc.round(exact, scale, "half_towards_infinity")
    changed = texts.filter(pc.not_equal(exact, rounded))
    return rounded.cast(kind), changed[0].as_py() if len(changed) else ""


def _refuse_codes(texts: Any, *, has_fractions: bool) -> None:
    """Raise `NotNumbersError` if the cells may be codes and none is clearly a number."""
    if not has_fractions:
        are_phones = count(matches(texts, _PHONE)) and not count(matches(texts, "^-"))
        if are_phones or count(matches(texts, _CODE)):
            raise NotNumbersError("")
    elif not count(matches(texts, r"[^\deE]")):
        example = texts.filter(matches(texts, _BARE_EXPONENT))[0].as_py()
        raise NotNumbersError(
            f"{quoted(example)} could be a code or a number in scientific notation. Set the "
            "column type to text or number"
        )
    elif count(matches(texts, MONTH)) == len(texts) - texts.null_count > 1:
        example = texts.drop_null()[0].as_py()
        raise NotNumbersError(
            f"{quoted(example)} could be a month. Set the column type to date, text or number"
        )
    elif len(padded := texts.filter(matches(texts, r"^0\d"))):
        raise NotNumbersError(f"{quoted(padded[0])} has a leading zero, like a code. {_SET_TYPE}")


def _bare(texts: Any, rule: Rule) -> Any:
    """Return the cells without their unit and with a plain minus in front."""
    numbers = texts.filter(matches(texts, f"^(?:{_SHAPE.pattern})$"))
    with_unit = numbers.filter(matches(numbers, UNIT))
    if len(with_unit):
        units = pc.unique(pc.replace_substring_regex(with_unit, f"^.*?({UNIT}).*$", r"\1"))
        rule.unit = units[0].as_py()
        rule.is_percent = rule.unit == "%"
        without = numbers.filter(pc.invert(matches(numbers, UNIT)))
        if len(units) > 1:
            raise NotNumbersError(
                f"it mixes units ({', '.join(units.to_pylist())}), so no numeric type applies. "
                'Extract them with "dates and text", and convert the rest with "clean table"'
            )
        if rule.is_percent and count(matches(without, "[1-9]")):
            raise NotNumbersError("only some of its numbers have a percent sign")
    for pattern, replacement in BARE_STEPS:
        if count(matches(numbers, pattern)):
            rule.steps.append((pattern, replacement))
            numbers = pc.replace_substring_regex(numbers, pattern, replacement)
            texts = pc.replace_substring_regex(texts, pattern, replacement)
    return texts


def _other(mark: str) -> str:
    return "," if mark == "." else "."
