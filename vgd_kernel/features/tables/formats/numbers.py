"""Parses numbers in many locales: ``1.234,5``, ``1 234.5``, ``(12)``, ``3 €``, ``4 %``."""

import re
from decimal import Decimal
from functools import partial
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.options import Rule, quoted
from vgd_kernel.features.tables.formats.script_reading import MONTH
from vgd_kernel.features.tables.formats.string_bytes import holds, raw_chunks
from vgd_kernel.features.tables.pandas_helpers.notation import (
    BARE_STEPS,
    GROUPING,
    SPACES,
    UNIT,
    number_pattern,
)

_SHAPE = re.compile(
    rf"[(+\-−–]?(?:[{SPACES}]*(?:{UNIT})[{SPACES}]*[(\-−]?)?[.,]?\d[\d.,{GROUPING}]*"
    rf"(?:[eE][-+]?\d+)?[-)]?[{SPACES}]*(?:{UNIT})?[-)]?|[-+]?[iI]nf(?:inity)?"
)
_CODE = r"^-?0\d+$|^\+\d{8,}$"
"""Digits that are not a quantity: a postal code or a phone number."""

SIGNED = r"^\s*\+\d+\s*$"
_PHONE = rf"^\+(?:\d[{SPACES}]?){{8,}}$"
_SET_TYPE = "Set the column type to override this"
_LARGE = 1e13
"""From here on, a float may not hold the cents."""

_WIDE = 1e5
"""From here on, 16 or 17 digits may be an exact decimal. Smaller ones with so many are floats."""

_BARE_EXPONENT = r"^\d+[eE]\d+$"
"""``12E3`` may be a code. Programs write a sign or a fraction: ``1.2E4``, ``12E+03``."""

_FIRST_CELLS = 200


class NotNumbersError(Exception):
    """A column of digits stays text until the user decides; the message says why."""


class CodesError(NotNumbersError):
    """A column of digits is text, because numbers would change it; the message may be empty."""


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
        texts[:_FIRST_CELLS].cast(pa.int64())  # Arrow continues after an error, and slowly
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


def has_prefix(texts: Any, pattern: str) -> bool:
    """Return whether a cell that begins with a zero or a sign matches a pattern."""
    for chunk, letters, starts in raw_chunks(texts):
        first = letters.take(starts[:-1], mode="clip")
        if first.min() > ord("0") or len(letters) == 1:
            continue
        # The usual cells, such as 0, 0.5 and -3, are ruled out without the pattern.
        second = letters[1:].take(starts[:-1], mode="clip")
        is_unusual = (first <= ord("0")) & (second != ord(".")) & (np.diff(starts) > 1)
        is_unusual &= (first != ord("-")) | (second == ord("0"))
        if is_unusual.any() and count(matches(chunk.filter(is_unusual), pattern)):
            return True
    return False


def rounded_cell(texts: Any, values: Any) -> str:
    """Return a cell that has more digits than its float holds; empty if there is none."""
    suspects, magnitudes, sizes = [], pc.abs(values), pc.binary_length(texts)
    if (pc.max(sizes).as_py() or 0) < 16 and not count(pc.is_inf(values)):
        return ""
    if count(is_large := pc.greater_equal(magnitudes, _LARGE)):
        large = texts.filter(is_large)
        suspects.append(large.filter(matches(large, r"(?:\d\.?){16}|[eE]\+?\d{3}")))
    if count(is_long := pc.greater(sizes, 18)):
        long = texts.filter(is_long).cast(pa.large_string(), safe=False)
        long = long.filter(pc.greater(pc.binary_length(pc.ascii_ltrim(long, "-0.")), 17))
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
    if not is_exact and (plain := _plain_numbers(texts, decimal)):
        return plain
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
                raise CodesError("") from None  # an identifier: a float would lose digits
    values = texts.cast(pa.float64())
    if rounded := rounded_cell(texts, values):
        reason = f"{quoted(rounded)} has more digits than a number can hold"
        if (is_large := abs(float(rounded)) >= _LARGE) and not is_forced:
            raise NotNumbersError(f"{reason}. Set the column type to text, decimal or number")
        if is_large or not is_forced:
            advice = "To keep them, set the column type to text or decimal"
            advice += "" if is_forced else "; to accept this, set it to number"
            rule.caveat = f"was rounded to about 16 digits: {reason}. {advice}"
    if rule.is_percent:  # dividing would make 0.12300000000000001 of 12.3%
        shifted = shift(texts).cast(pa.float64())
        values = pc.if_else(matches(texts, "[eE]"), pc.divide(values, 100.0), shifted)
    return values, rule


def _plain_numbers(texts: Any, decimal: str) -> tuple[Any, Rule] | None:
    """Fast path: parse a column of only plain numbers and words such as NA, which become null."""
    mark = decimal or ("," if holds(texts, b",") else ".")
    is_plain = matches(texts, rf"^-?(?:0|[1-9]\d*)(?:[{mark}]\d+)?(?:[eE][-+]?\d\d?)?$")
    if count(matches(texts.filter(pc.invert(is_plain)), r"\d|[iI]nf")):
        return None
    numerals = pc.if_else(is_plain, texts, None)
    examples = numerals[:_FIRST_CELLS]
    if not count(pc.match_substring(examples, mark)):
        examples = numerals.filter(pc.match_substring(numerals, mark))[:_FIRST_CELLS]
    if not len(examples):
        integers = plain_integers(numerals)
        return None if integers is None else (integers, Rule("number"))
    # One fraction that is neither a month nor a number in the other notation settles the column.
    is_unclear = matches(examples, f"{MONTH}|{number_pattern(_other(mark))}")
    if not count(pc.and_not(pc.match_substring(examples, mark), is_unclear)):
        return None
    fractions = plain_fractions(numerals, mark)
    return None if fractions is None else (fractions, Rule("number", decimal=mark))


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
            raise CodesError("")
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
        raise CodesError(f"{quoted(padded[0])} has a leading zero, like a code. {_SET_TYPE}")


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
