"""Parses numbers and dates in local notations, and detects text columns that hold numbers.

The table reader, the table nodes and exported scripts all use these functions.
"""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.gaps import parse_numbers
from vgd_kernel.features.tables.pandas_helpers.strings import is_strings

UNIT = r"R\$|US\$|[€$£¥₹₽₺₩%]|CHF|EUR|USD|GBP|PLN|SEK|NOK|DKK|kr\.?|zł|Kč"
SPACES = " \xa0\u202f\u2009"
HALF_DAY = rf"[{SPACES}]?[AaPp]\.?[Mm]\.?"
CLOCK = rf"(?:[-+]?\d+:[0-5]\d(?::[0-5]\d(?:\.\d+)?)?(?:{HALF_DAY})?|(?:0?[1-9]|1[0-2]){HALF_DAY})"
GROUPING = f"'’{SPACES}"
BARE_STEPS = (
    ("[−–]", "-"),
    (rf"^([-+(]?)[{SPACES}]*(?:{UNIT})[{SPACES}]*", r"\1"),
    (rf"[{SPACES}]*(?:{UNIT})([-)]?)$", r"\1"),
    (r"(\d),-$", r"\1,00"),  # a price without cents
    (r"(\d)\.-$", r"\1.00"),
    (r"^\((.*\d)\)$", r"-\1"),  # as accountants write it
    (r"^(.*\d)-$", r"-\1"),  # as SAP does
)
"""Replacements that remove the unit and put a plain minus in front."""

MONTH_NAME = r"(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[A-Za-z]{0,6}\.?"
DATE_TEXT = (
    r"(?:\d\d?[-./]\d\d?[-./]\d{4}|[0-3]\d[-.][01]\d[-.]\d\d|\d{1,4}/\d\d?/\d\d?)\b.*"
    r"|[01]?\d[-/][12]\d{3}|[01]\d/\d\d"
    rf"|(?:\d\d?[-./ ]{{0,2}})?{MONTH_NAME}[-/ ]?(?:\d\d?,? )?(?:\d\d){{1,2}}\b.*"
)
"""Dates and months in other notations than ISO, such as 01/02/24, 11/2027 or 30-NOV-2027."""

NULL_MARKERS = frozenset({"na", "nan", "nat", "null", "none", "\\n", "<na>", "-", "–", "—", "."})
"""Common markers for a missing value among numbers and dates."""

NO_VALUE = NULL_MARKERS | {
    "", "n/a", "n.a.", "k.a.", "?", "..", "...", "--", "#n/a", "#nv", "missing",
}  # fmt: skip
"""Nothing is lost if one of these becomes an empty cell."""

UNCALCULATED = "#UNCALCULATED!"
"""The cell of a workbook's formula that has no stored result."""

FORMULA_ERRORS = frozenset({
    "#div/0!", "#value!", "#wert!", "#ref!", "#num!", "#name?", UNCALCULATED.lower(),
})  # fmt: skip
ERROR_MARKERS = (NO_VALUE - NULL_MARKERS - {""}) | FORMULA_ERRORS
"""The markers that the reader reports."""


def number_pattern(decimal: str) -> str:
    """Return the regular expression of a number without a unit, for a decimal separator."""
    marks = (".,".replace(decimal, ""), GROUPING)
    groups = [rf"[1-9]\d{{0,2}}(?:[{mark}]\d{{3}})+" for mark in marks]
    if decimal == ".":
        groups.append(r"[1-9]\d?(?:,\d\d)+,\d{3}")  # India
    whole = "|".join((r"\d+", *groups))
    number = rf"(?:(?:{whole})(?:[{decimal}]\d+)?|[{decimal}]\d+)(?:[eE][-+]?\d{{1,3}})?"
    return rf"^[-+]?(?:{number}|[iI]nf(?:inity)?)$"


def bare_numbers(texts: Any) -> Any:
    """Return strings without their unit and with a plain minus in front."""
    for pattern, replacement in BARE_STEPS:
        texts = texts.str.replace(pattern, replacement, regex=True)
    return texts


def ungrouped(bare: Any, decimal: str) -> Any:
    """Return bare numbers with a decimal point and without thousands separators."""
    marks = rf"^\+|[{'.,'.replace(decimal, '')}{GROUPING}]"
    return bare.str.replace(marks, "", regex=True).str.replace(",", ".")


def number_text(texts: Any, decimal: str) -> Any:
    """Rewrite the numbers that have a known decimal separator as plain numbers."""
    bare = bare_numbers(texts.str.replace(rf"[\s{GROUPING}]", "", regex=True))
    bare = bare.mask(bare.str.match(number_pattern(decimal), na=False), ungrouped(bare, decimal))
    return bare.mask(texts.str.contains("%", na=False), bare + "e-2")


def number_units(texts: Any) -> Any:
    """Return the currency or percent sign of each number; "" if it has none and is not 0."""
    texts = texts.astype("string")
    units = texts.str.replace(rf"[-+−–()\d.,{GROUPING}]", "", regex=True)
    has_digits = texts.str.contains("[1-9]") | (texts.str.contains("0") & texts.str.contains(UNIT))
    return units.where(units.str.fullmatch(f"(?:{UNIT})?", na=False) & has_digits.fillna(False))


def plain_numbers(values: Any) -> Any:
    """Rewrite 1.234,50 €, (5.00) or 5% as plain numbers, by the column's decimal separator."""
    if values.dtype.kind not in "OU":
        return values
    if is_strings(values) and values.count() and not values.is_unique:
        codes, distinct = values.factorize()
        cells = plain_numbers(pd.Series(distinct)).array.take(codes, allow_fill=True)
        return pd.Series(cells, index=values.index, name=values.name)
    texts = values.astype("string").str.replace("[\xa0\u202f\u2009]", " ", regex=True).str.strip()
    if values.dtype == object:
        texts = texts.where([isinstance(cell, str) for cell in values]) if len(values) else texts
    if not texts.str.contains(rf"[,(−–]|\d[ '’]\d|\d\.?-$|\.\d+\.|{UNIT}").any():
        return values
    bare = bare_numbers(texts)
    point, comma = (bare.str.match(number_pattern(mark), na=False) for mark in ".,")
    comma &= ~bare.str.fullmatch(r"\d+(?:\.\d+){3}", na=False)  # an IP address
    is_number, lead = point | comma, int(point.sum()) - int(comma.sum())
    units = texts[is_number].str.replace(r"\d[eE][-+]?\d|[iI]nf.*|[-+−–()\d.,'’ ]", "", regex=True)
    if units[units != ""].nunique() > 1:
        return values
    if lead:
        bare = bare.where(point if lead > 0 else comma)
    else:
        is_number &= ~bare.str.contains("[.,]", na=False)
    bare = ungrouped(bare, "," if lead < 0 else ".")
    bare = bare.mask(texts.str.contains("%", na=False), bare + "e-2")
    return values.astype("string").mask(is_number, bare)


def numbered_months(texts: Any) -> Any:
    """Rewrite 31-Jan-2024 or January 31, 2024 as 2024-01-31."""
    months = (
        "jan(?:uary)? feb(?:ruary)? mar(?:ch)? apr(?:il)? may june? july? aug(?:ust)? "
        "sep(?:t|tember)? oct(?:ober)? nov(?:ember)? dec(?:ember)?"
    )
    for number, month in enumerate(months.split(), 1):
        for start in (rf"(\d\d?)[-./ ]{{0,2}}{month}\.?[-/ ]?", rf"{month}\.? (\d\d?),? "):
            texts = texts.str.replace(
                rf"(?i)^{start}(\d{{4}})\b", rf"\2-{number:02}-\1", regex=True
            )
    return texts


def iso_dates(values: Any) -> Any:
    """Rewrite 31.01.2024 or 1/31/2024 as 2024-01-31, if the column shows which part is the day."""
    texts, pattern = values.astype("string").str.strip(), r"^(\d\d?)[-./](\d\d?)[-./](\d{4})\b"
    if texts.str.match(rf"[\d./ -]{{0,4}}{MONTH_NAME}.*\d{{4}}", na=False).any():
        values = texts = numbered_months(texts)
    dates = texts[texts.str.match(pattern, na=False)]
    is_day_first = dates.str.match(r"1[3-9]|[23]\d|\d+\.").any()
    if is_day_first == dates.str.match(r"\d+\D(?:1[3-9]|[23]\d)").any():
        return values
    return texts.str.replace(pattern, r"\3-\2-\1" if is_day_first else r"\3-\1-\2", regex=True)


def matching_share(values: Any, pattern: str) -> float:
    """Return the share of a column's strings that match a regular expression."""
    cells = pd.Series(values.dropna(), dtype="string")
    counts = np.ones(len(cells), "int64")
    if len(cells) > 20_000 and cells.iloc[:20_000].nunique() < 19_000:  # many strings repeat
        distinct = cells.value_counts(sort=False)
        cells, counts = pd.Series(distinct.index, dtype="string"), distinct.to_numpy("int64")
    cells = cells.str.strip()
    count = counts[cells.str.fullmatch(pattern).to_numpy(bool)].sum()
    return float(count and count / max(counts[(cells != "").to_numpy(bool)].sum(), 1))


def is_clock_text(values: Any) -> bool:
    """Return whether at least half of the strings of a column are like 7:30."""
    return matching_share(values, CLOCK) >= 0.5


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


__all__ = (
    "has_stray_words",
    "is_clock_text",
    "is_mostly_numbers",
    "iso_dates",
    "matching_share",
    "number_text",
    "number_units",
    "numbers_beside_words",
    "plain_numbers",
)
