"""Columns of numbers that a few other cells have kept as text."""

from __future__ import annotations

from typing import Any

from vgd_kernel.features.tables.nodes._helpers.gaps import parse_numbers
from vgd_kernel.features.tables.nodes._helpers.notation import matching_share, plain_numbers
from vgd_kernel.features.tables.nodes._helpers.strings import is_strings


def is_mostly_numbers(values: Any) -> bool:
    """Return whether most strings are numbers, and none would lose a digit as a number."""
    if not is_strings(values):
        return False
    if matching_share(values, r"\D{0,5}\d.*") <= 0.5:
        return False
    if values.str.match(r"\s*(?:0\d|\+\d{7}|\d{16}|\d+[eE]\d)").any():
        return False
    return bool(2 * parse_numbers(plain_numbers(values)).count() > values.count())


def has_stray_words(values: Any) -> bool:
    """Return whether strings are numbers and some words, such as "pending" but not "C5363"."""
    if not is_mostly_numbers(values):
        return False
    others = values[parse_numbers(plain_numbers(values)).isna()].dropna()
    return bool(others.ne("").any() and not others.str.contains(r"\d").any())


def numbers_beside_words(values: Any) -> Any:
    """Return numbers with stray words as cells of both types, and other columns as they are."""
    if not has_stray_words(values):
        return values
    numbers = parse_numbers(plain_numbers(values))
    return numbers.astype(object).where(numbers.notna(), values.astype(object))


__all__ = ("has_stray_words", "is_mostly_numbers", "numbers_beside_words")
