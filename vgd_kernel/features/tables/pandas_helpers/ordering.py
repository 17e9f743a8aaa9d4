"""Sorts and compares strings: numeric ones by value, and others in dictionary order."""

import re
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.arithmetic import (
    apply_operator,
    as_decimals,
    compare_exactly,
)
from vgd_kernel.features.tables.pandas_helpers.gaps import parse_numbers
from vgd_kernel.features.tables.pandas_helpers.notation import (
    CLOCK,
    DATE_TEXT,
    UNIT,
    is_clock_text,
    iso_dates,
    matching_share,
    plain_numbers,
)
from vgd_kernel.features.tables.pandas_helpers.strings import plain_keys
from vgd_kernel.features.tables.pandas_helpers.times import (
    parse_durations,
    parse_times,
    plain_clocks,
)

DAY_AND_MONTH = r"^(\d\d?)[-/](\d\d?)[-/](\d{4})\b"
NUMERAL = r"[-+]?(?:\d+\.?\d*|\.\d+|\d+,(?:\d{1,2}|\d{4,})|0,\d+)(?:[eE][-+]?\d+)?"
AMOUNT = rf"[-+(]?(?:(?:{UNIT}) ?-?\d[\d.,' ]*|\d[\d.,' ]*(?:{UNIT})|[1-9]\d{{0,2}},\d{{3}})\)?"
"""A number that `plain_numbers` leaves as it is, since the column's unit or notation is unclear."""

WHITE_SPACE = "[\t-\r\x1c- \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]"
"""Python's ``\\s``, for which pandas would leave Arrow and match each string in Python."""


def is_numeric_text(values: Any) -> bool:
    """Return whether at least half of the strings of a column are numbers."""
    cells = plain_numbers(values).dropna().astype("string").str.strip()
    numerals = cells[cells.str.fullmatch(f"(?:{NUMERAL}|{AMOUNT})")]
    are_codes = numerals.str.isalnum().all() and not numerals.str.isdigit().all()  # 12E3
    return len(numerals) > 0 and not are_codes and bool(len(numerals) * 2 >= (cells != "").sum())


def has_letter_codes(values: Any) -> bool:
    """Return whether strings such as B20 or 14a show that the numbers among them are codes too."""
    cells = plain_numbers(values).astype("string").str.strip()
    return bool(cells.str.fullmatch(r"[A-Za-z]\S*\d\S*|\d+[A-Za-z]").any())


def order_kind(values: Any, is_compared: bool = False) -> str:
    """Return how strings are ordered: as a "number", "date", "duration" or "text".

    Timestamps in one ISO notation count as text, unless they are compared with other values.
    """
    if matching_share(values, rf"\D{{0,5}}\d.*|.*{WHITE_SPACE}\d.*") < 0.5:
        return "duration" if is_compared and matching_share(values, CLOCK) else "text"
    if is_numeric_text(values):
        return "number"
    fixed_width = r"\d{4}-\d\d-\d\d"
    if not is_compared:
        fixed_width += r"|\d{4}/\d\d/\d\d|\d\d:\d\d:\d\d"
    if matching_share(values, fixed_width) == 1:
        return "text"  # which gives the same order
    if not is_compared and have_one_notation(values):
        return "text"
    timestamp = rf"\d{{4}}[-/][01]?\d[-/][0-3]?\d(?:[ T]\d+:[-+:.\dZ]+| {CLOCK})?"
    if matching_share(iso_dates(values), timestamp) >= 0.5:
        return "date"
    return "duration" if is_clock_text(values) else "text"


def have_one_notation(values: Any) -> bool:
    """Return whether all strings are ISO timestamps that differ only in their date and time."""
    first = next((cell for cell in values.dropna().astype("string") if cell.strip()), "")
    match = re.fullmatch(r"(\d{4}-\d\d-\d\d[ T][\d:.]+)((?!.*[AaPp]\.?[Mm]\.?$).*)", first.strip())
    pattern = match and re.sub(r"\d", r"\\d", re.escape(match[1])) + re.escape(match[2])
    return bool(pattern) and matching_share(values, str(pattern)) == 1


def time_values(values: Any, kind: str, keeps_zone: bool = False) -> Any:
    """Return strings as dates, by default in local time, or as durations."""
    if kind == "duration":
        return parse_durations(values)
    dates = iso_dates(values).astype("string")
    times = parse_times(dates.mask(dates.isin(["now", "today"])))
    return times if keeps_zone else times.dt.tz_localize(None)


def compare_text(left: Any, sign: str, right: Any) -> Any:
    """Compare strings with a column or a string; by value if both are numbers or times."""
    kind, other = order_kind(left, is_compared=True), pd.Series(right, index=left.index)
    if (
        kind == "text" and matching_share(left, r"\d{4}-\d\d-\d\d") == 1
    ):  # as text, days match only days
        kind = "date" if order_kind(other.drop_duplicates(), is_compared=True) == "date" else kind
    is_ordered = sign not in ("==", "!=") and isinstance(right, str)
    if kind == "number" and is_ordered and re.match(r"\d{4}-\d\d-\d\d", right):
        kind = "date"  # such as 20240131
    if kind == "number" and is_numeric_text(other):
        return compare_exactly(plain_numbers(left), sign, plain_numbers(other))
    if kind in ("date", "duration") and (times := time_values(other, kind, True)).count():
        is_day = kind == "date" and isinstance(right, str) and ":" not in right
        left, right = time_values(left, kind, True), times
        if kind == "date" and not (left.dt.tz and right.dt.tz):
            left, right = left.dt.tz_localize(None), right.dt.tz_localize(None)
        left = left.dt.normalize() if is_day else left
    return apply_operator(left, sign, right).fillna(sign == "!=").astype(bool)


def are_distinct_times(distinct: Any) -> bool:
    """Return whether a column's distinct strings are times, apart from words.

    Ratios are not: 1:100 is no time, and 1:10 and 01:10 would be the same one.
    """
    is_candidate = distinct.str.contains(":") | distinct.str.fullmatch(CLOCK)
    spans = parse_durations(distinct[is_candidate])
    return not (spans.isna().any() or spans.duplicated().any())


def compare_clock(values: Any, sign: str, *times: str) -> Any:
    """Compare strings with any of some times; words count as empty, and 8:00-9:00 as text.

    Equality never merges distinct strings: it compares text unless they `are_distinct_times`.
    """
    codes, distinct = values.astype("string").factorize()
    texts = pd.Series(distinct)
    if sign in ("==", "!=") and not are_distinct_times(texts):
        is_listed = values.astype("string").isin(times).astype(bool)
        return is_listed if sign == "==" else ~is_listed
    spans = parse_durations(texts)
    is_text = spans.isna().to_numpy() & texts.str.match(r"\d").to_numpy(bool)
    claims = np.zeros(len(texts), bool)
    texts = texts.str.replace(r"^(\d:)", r"0\1", regex=True)
    for time, span in zip(times, parse_durations(pd.Series(times)), strict=True):
        hours, _, rest = plain_clocks(pd.Series([time]))[0].partition(":")
        padded = f"{hours:0>2}:{rest.removesuffix(':00')}"
        as_text = apply_operator(texts, sign, padded).to_numpy(bool)
        claims |= np.where(is_text, as_text, apply_operator(spans, sign, span))
    return pd.Series(np.append(claims, sign == "!=")[codes], values.index)


def as_listed_dates(values: Any, dates: list[str]) -> Any:
    """Replace each string that `compare_text` finds equal to one of some dates with that date."""
    if order_kind(values, is_compared=True) != "date":
        return values
    days = time_values(values, "date").dt.strftime("%Y-%m-%d")
    listed = values.astype("string").mask(days.isin(dates), days)
    for time in (each for each in dates if ":" in each):
        listed = listed.mask(compare_text(values, "==", time), time)
    return listed


def expect_text(values: Any, numeric: bool) -> Any:
    """Return a text column, after checking that it still holds numbers, or still does not."""
    if values.count() and is_numeric_text(values) != numeric:
        raise ValueError(f"Column {values.name!r} holds other values now. Export the flow again.")
    return values


def has_codes(values: Any) -> bool:
    """Return whether a conversion to numbers could drop leading zeros or digits."""
    return bool(values.astype("string").str.contains(r"^\s*(?:0\d|-?\d{16})").any())


def base_letters(words: Any) -> Any:
    """Return strings in lowercase and without accents."""
    if "".join(words.dropna().tolist()).isascii():
        return words.str.lower()
    words = words.str.normalize("NFKD").str.lower().str.replace("[\u0300-\u036f]", "", regex=True)
    spelled = {"ß": "ss", "æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "ı": "i"}
    return words.str.translate(str.maketrans(spelled))


def lacks_day_order(values: Any) -> bool:
    """Return whether strings are dates that sort with the month first, for want of evidence."""
    return matching_share(values, f"{DAY_AND_MONTH}.*") >= 0.5 and order_kind(values) == "text"


def text_rank(values: Any, ignore_case: bool = False, strays: int = 1) -> Any:
    """Return a sort key for strings: 9 before 10 before B7, and Äpfel before apple before Zebra.

    Words among numbers or times rank above them if ``strays`` is 1, below if -1; 0 omits them.
    """
    codes, distinct = values.astype("string").factorize()
    words = pd.Series(distinct)
    if (kind := order_kind(values)) in ("date", "duration"):
        ranks = time_values(words, kind, True).factorize(sort=True)[0]
    elif kind == "number":
        strays, texts = 1 if has_letter_codes(words) else strays, plain_numbers(words)
        numbers = as_decimals(texts) if has_codes(texts) else parse_numbers(texts)
        ranks = numbers.factorize(sort=True)[0]
        if has_codes(texts):  # 007 and 7 differ
            ranks = np.where(ranks < 0, -1, ranks * len(words) + words.factorize(sort=True)[0])
    elif lacks_day_order(values):
        dates = words.str.strip().str.replace(DAY_AND_MONTH, r"\3-\1-\2", regex=True)
        ranks = parse_times(dates).factorize(sort=True)[0]
    else:
        ranks = dictionary_ranks(words, ignore_case)
    if strays and (is_stray := (ranks < 0) & words.str.strip().ne("").to_numpy(bool)).any():
        others = dictionary_ranks(words[is_stray], ignore_case)
        # Make room for the strays before the other values, or put them behind.
        room = others.max() + 1 if strays < 0 else 0
        ranks = np.where(ranks < 0, -1, ranks + room)
        ranks[is_stray] = others if strays < 0 else others + (ranks.max() + 1)
    return ranks_by_row(ranks, codes, values.index)


def may_be_values(values: Any) -> bool:
    """Return whether enough strings have digits to be ordered as numbers or times."""
    return matching_share(values, rf"\W*\D{{0,3}}\W*\d.*|{DATE_TEXT}") >= 0.5


def word_rank(values: Any, ignore_case: bool = False) -> Any:
    """Return a sort key for words: Äpfel before apple before Zebra."""
    codes, distinct = values.astype("string").factorize()
    words = pd.Series(distinct)
    if words.str.contains(r"\d").any() and may_be_values(values):
        raise ValueError(f"Column {values.name!r} holds other values now. Export the flow again.")
    ranks = np.unique(dictionary_ranks(words, ignore_case), return_inverse=True)[1]
    dtype = "Int16" if len(words) < 2**15 else "Int64"  # NumPy sorts short integers by radix
    return ranks_by_row(ranks, codes, values.index).astype(dtype)


def dictionary_ranks(words: Any, ignore_case: bool) -> Any:
    """Return ranks in which case and accents count only where all else is equal."""
    spelling = (words.str.lower() if ignore_case else words).factorize(sort=True)[0]
    return base_letters(words).factorize(sort=True)[0] * len(words) + spelling


def ranks_by_row(ranks: Any, codes: Any, index: Any) -> Any:
    """Return the rank of each row, from those of the distinct values."""
    ranks = np.append(ranks, -1)[codes]
    return pd.Series(pd.arrays.IntegerArray(ranks, ranks < 0), index=index)


def sorts_as_words(distinct: Any) -> bool:
    """Return whether pandas puts some strings in the order that "sort rows" would."""
    words = pd.Series(distinct, dtype="string").dropna()
    letters = "".join(words.tolist())
    if re.search(r"\d", letters):
        are_padded = words.str.len().nunique() == 1 and words.str.isdigit().all()
        if not are_padded and matching_share(words, rf"\W*\d.*|{DATE_TEXT}") >= 0.5:
            return False
    is_plain = letters.isascii() and letters == letters.lower()
    return is_plain or bool(base_letters(words.sort_values()).is_monotonic_increasing)


def sort_groups(table: Any, keys: list[str], text_keys: list[str], rank: Any) -> Any:
    """Sort groups again if the order of pandas is not that of "sort rows"."""
    if all(sorts_as_words(plain_keys(table[key]).unique()) for key in text_keys):
        return table
    return table.sort_values(
        keys,
        key=lambda column: rank(plain_keys(column)) if column.name in text_keys else column,
        kind="stable",
        ignore_index=True,
    )


def sort_headings(table: Any, rank: Any = base_letters) -> Any:
    """Sort the columns by their names."""
    ranks = rank(pd.Series(table.columns, dtype="string"))
    return table.take(ranks.sort_values(kind="stable").index, axis=1)


def comparable_text(values: Any) -> Any:
    """Return strings in a type with the right minimum and maximum; codes keep their digits."""
    if not isinstance(values.dtype, pd.StringDtype):
        values = values.astype("string")
    if (kind := order_kind(values)) == "text":
        return values
    if kind == "number" and not (has_codes(values) or has_letter_codes(values)):
        return parse_numbers(plain_numbers(values))
    ranks = text_rank(values, strays=0)
    order = ranks.set_axis(values).dropna().sort_index().sort_values(kind="stable").index.unique()
    return values.where(ranks.notna()).astype(pd.CategoricalDtype(order, ordered=True))


def declared_rank(values: Any, order: list[str]) -> Any:
    """Return the place of each string in an order; NaN for other cells."""
    places = pd.Index(order, dtype="object").get_indexer(values.astype(object))
    return pd.Series(np.where(places < 0, np.nan, places), values.index)


def with_order(values: Any, order: list[str]) -> Any:
    """Return strings as ordered categories."""
    if (ranks := declared_rank(values, order)).count() < values.count():
        raise ValueError(f"Column {values.name!r} holds other values now. Export the flow again.")
    cells = pd.Categorical.from_codes(ranks.fillna(-1).astype(int), pd.Index(order), ordered=True)
    return pd.Series(cells, values.index)


def declared_extreme(name: str, order: list[str], *columns: Any) -> Any:
    """Return the "min" or "max" in an order: of several columns by row, or of one column."""
    ranks = pd.concat([declared_rank(each, order) for each in columns], axis=1)
    places = ranks.agg(name, axis=1) if columns[1:] else ranks.iloc[:, 0].agg(name)
    places = pd.Series(places, ranks.index, "float64")
    return places.map(dict(enumerate(order))).astype("string")


def label_order(labels: Any, dates: Any) -> Any:
    """Return the distinct labels by the earliest of their dates; those without one come last."""
    ranks = pd.Series(dates).factorize(sort=True)[0]
    codes, distinct = plain_values(labels).factorize(sort=True)
    earliest = pd.Series(np.where(ranks < 0, len(ranks), ranks)).groupby(codes).min()
    return distinct.take(earliest[earliest.index >= 0].sort_values(kind="stable").index)


def ordered_labels(labels: Any, dates: Any) -> Any:
    """Return labels as categories in `label_order`."""
    order = label_order(labels, dates)
    codes = order.get_indexer(plain_values(labels))
    return pd.Series(pd.Categorical.from_codes(codes, order, ordered=True), labels.index)


def plain_values(values: Any) -> Any:
    """Return a categorical column in the type of its categories."""
    return values.astype(values.cat.categories.dtype) if values.dtype == "category" else values


__all__ = (
    "as_listed_dates",
    "base_letters",
    "comparable_text",
    "compare_clock",
    "compare_text",
    "declared_extreme",
    "declared_rank",
    "expect_text",
    "has_codes",
    "is_numeric_text",
    "label_order",
    "lacks_day_order",
    "may_be_values",
    "order_kind",
    "ordered_labels",
    "plain_values",
    "sort_groups",
    "sort_headings",
    "sorts_as_words",
    "text_rank",
    "time_values",
    "with_order",
    "word_rank",
)
