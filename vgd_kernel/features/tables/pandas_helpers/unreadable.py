"""Finds the text cells that a calculation cannot read as numbers, dates or durations.

A step refuses them through `steps.unreadable`, and an exported script through `expect_values`.
"""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.gaps import parse_numbers
from vgd_kernel.features.tables.pandas_helpers.notation import (
    DATE_TEXT,
    FORMULA_ERRORS,
    NO_VALUE,
    UNIT,
    bare_numbers,
    matching_share,
    number_pattern,
    number_units,
    plain_numbers,
)
from vgd_kernel.features.tables.pandas_helpers.ordering import order_kind, time_values
from vgd_kernel.features.tables.pandas_helpers.refusals import refuse_cells


def distinct_strings(values: Any) -> Any:
    """Return each string of a column once, without its cells of other types."""
    if values.dtype == object:
        values = values[np.array([isinstance(cell, str) for cell in values], bool)]
    return values.astype("string").dropna().drop_duplicates()


def cells_among(values: Any, strings: Any) -> Any:
    """Return a mask of the cells that are one of some strings."""
    return values.astype("string").isin(strings).to_numpy(bool)


def lost_cells(values: Any, parsed: Any) -> Any:
    """Return a mask of the cells that a conversion has emptied, apart from markers such as n/a."""
    is_lost = values.notna().to_numpy() & parsed.isna().to_numpy()
    words = values[is_lost].astype("string").str.strip().str.lower()
    is_lost[is_lost] = ~words.isin(NO_VALUE).to_numpy(bool)
    return is_lost


def are_mixed_units(units: Any) -> bool:
    """Return whether `number_units` has two currencies, or percentages beside other numbers."""
    distinct = set(units.dropna())
    return len(distinct if "%" in distinct else distinct - {""}) > 1


def mixed_unit_cells(values: Any) -> Any:
    """Return a mask of the numbers that have a unit, if the column mixes units."""
    strings = distinct_strings(values)
    with_unit = strings[strings.str.contains(UNIT)]
    is_mixed = len(with_unit) and are_mixed_units(number_units(strings))
    return cells_among(values, with_unit[number_units(with_unit).notna()] if is_mixed else [])


def unclear_numbers(values: Any) -> Any:
    """Return a mask of cells such as 1.200, unless another cell shows the decimal separator."""
    strings = distinct_strings(values)
    strings = strings[strings.str.contains("[.,]")]
    bare = bare_numbers(strings.str.strip())
    point, comma = (bare.str.match(number_pattern(mark)) for mark in ".,")
    return cells_among(values, strings[point & comma] if point.sum() == comma.sum() else [])


def decimal_of(values: Any) -> str:
    """Return the decimal separator with which most cells are numbers; in a tie, the point."""
    bare = bare_numbers(distinct_strings(values).str.strip())
    return max(".,", key=lambda mark: bare.str.match(number_pattern(mark)).sum())


def unclear_dates(values: Any) -> Any:
    """Return a mask of cells such as 01/02/2024, unless another shows which part is the day."""
    strings = distinct_strings(values)
    dates = strings[strings.str.match(r"\s*\d\d?[-/]\d\d?[-/]\d{4}\b")]
    is_clear = dates.str.match(r"\s*(?:\d\d?\D)?(?:1[3-9]|[2-9]\d)").any()
    short = strings[strings.str.match(r"\s*\d\d?[-./]\d\d?[-./]\d\d\b")]  # the year may be first
    return cells_among(values, short if is_clear else [*dates, *short])


def intended_kind(values: Any) -> str:
    """Like `order_kind`, but "date" also for the dates that it would order as text."""
    kind = order_kind(values)
    are_dates = kind == "text" and matching_share(values, rf"\d{{4}}-\d\d-\d\d|{DATE_TEXT}") >= 0.5
    return "date" if are_dates else kind


def unreadable_cells(values: Any, kind: str = "", parsed: Any = None) -> tuple[str, Any]:
    """Return a column's problem, and a mask of its cells, which may be all false.

    The problem is "units", "separator" or "order", or else the kind that some cells do not have.
    Without a ``kind``, the column is expected to have its `intended_kind`.
    """
    kind = kind or intended_kind(values)
    if kind == "text":
        return "value", cells_among(values, [error.upper() for error in FORMULA_ERRORS])
    if kind == "number":
        if (is_mixed := mixed_unit_cells(values)).any():
            return "units", is_mixed
        if (is_unclear := unclear_numbers(values)).any():
            return "separator", is_unclear
    if parsed is None and kind == "number":
        parsed = parse_numbers(plain_numbers(values))
    is_lost = lost_cells(values, time_values(values, kind) if parsed is None else parsed)
    if kind == "date" and is_lost.any() and (is_unclear := unclear_dates(values) & is_lost).any():
        return "order", is_unclear
    return kind, is_lost


def expect_values(values: Any, kind: str = "", where: Any = True) -> Any:
    """Return a text column, after checking that a calculation can read the rows that it needs."""
    problem, is_unreadable = unreadable_cells(values, kind)
    descriptions = {
        "units": "several currencies or units",
        "separator": "numbers whose separator may mark decimals or thousands",
        "order": "dates whose order of day, month and year is unclear",
    }
    is_needed = pd.Series(where, values.index).to_numpy(bool)
    description = descriptions.get(problem, f"text that is not a {problem}")
    refuse_cells(values, is_unreadable & is_needed, description, "Correct or convert these cells.")
    return values


def expect_one_unit(texts: Any) -> Any:
    """Return strings that are about to lose their units, after checking that they have only one."""
    advice = "Convert each unit separately."
    refuse_cells(texts, mixed_unit_cells(texts), "several currencies or units", advice)
    return texts


def expect_decimal(texts: Any, decimal: str) -> Any:
    """Return strings that are about to become numbers, after checking their decimal separator."""
    is_wrong = unclear_numbers(texts)
    if decimal_of(texts) != decimal:
        is_wrong = texts.str.contains(r"\d[.,]\d", na=False)
    refuse_cells(
        texts, is_wrong, "an unclear or new decimal separator", "Choose it and export again."
    )
    return texts


__all__ = (
    "decimal_of",
    "expect_decimal",
    "expect_one_unit",
    "expect_values",
    "intended_kind",
    "lost_cells",
    "mixed_unit_cells",
    "unclear_dates",
    "unclear_numbers",
    "unreadable_cells",
)
