"""Gives all columns of a file their types; where one is ambiguous, the others may settle it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import Cells, Column, all_texts
from vgd_kernel.features.tables.formats.column_readers import (
    TypedColumn,
    as_text,
    type_column,
)
from vgd_kernel.features.tables.formats.column_reports import report_columns
from vgd_kernel.features.tables.formats.merged_numbers import fractions_of, merged_pair
from vgd_kernel.features.tables.formats.misfits import ACCEPT_MISFITS
from vgd_kernel.features.tables.formats.missing_values import (
    without_marker_numbers,
    without_markers,
)
from vgd_kernel.features.tables.formats.numbers import count, matches
from vgd_kernel.features.tables.formats.options import (
    Options,
    Reading,
    Rule,
    quoted,
)
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import is_held
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.toolkit.units.times import zone_name

_THREE_PLACES = (
    "has amounts that were read with three decimal places, but may have a thousands separator. "
    'Set "Decimal separator"'
)


def type_columns(cells: Cells, options: Options, reading: Reading) -> dict[str, TypedColumn]:
    """Convert all columns, and record the rules, notes and warnings in the reading.

    Raises:
        TableError: A cell is invalid in strict mode.
    """
    if options.na_values:
        cells.columns = [without_markers(column, options.na_values) for column in cells.columns]
    # Each column is first read on its own. One such as 1.200 or 01/02/2024 stays in doubt.
    typed = {column.name: type_column(column, options) for column in cells.columns}
    for name, rule in reading.rules.items():  # the columns that the file's parser has converted
        typed[name].rule = rule

    # Only these rules count as evidence, so that the order of the columns does not matter.
    first_rules = [each.rule for each in typed.values()]
    for column in cells.columns:
        result = typed[column.name]
        if result.rule.doubt:
            result = settle(column, first_rules, cells.decimal, options)
        if options.is_strict and not result.rule.doubt:  # other files may still settle a doubt
            _require_type(column.name, result, options)
        if options.infers(column.name):
            result = _keep_strings_distinct(column, result, reading)
        result.values = without_marker_numbers(result.values, options.na_values)
        typed[column.name] = result

    reading.rules = {name: each.rule for name, each in typed.items()}
    record_notation(reading)
    report_columns(cells, typed, options, reading)
    return typed


def settle(column: Column, rules: list[Rule], usual_decimal: str, options: Options) -> TypedColumn:
    """Convert an ambiguous column in the notation on which the file's other columns agree."""
    marks = [rule.decimal for rule in rules]
    # The user's setting comes first, then the other columns, then what is usual for the file.
    decimal = options.decimal or _agreed(marks)
    if usual_decimal and not any(marks) and not count(matches(column.texts, ",")):
        decimal = usual_decimal
    date_order = options.date_order or _agreed(rule.order for rule in rules)
    typed = type_column(column, replace(options, decimal=decimal, date_order=date_order))
    rule = typed.rule
    rule.is_settled = True
    rule.caveat = rule.caveat or borrowed_order(rule, rules)
    if not rule.caveat and _may_be_thousands(column, rule, options):
        rule.caveat = _THREE_PLACES
    return typed


def _agreed(choices: Iterable[str]) -> Any:
    """Return the choice that all share who have made one; otherwise an empty string."""
    distinct = set(choices) - {""}
    return distinct.pop() if len(distinct) == 1 else ""


def _may_be_thousands(column: Column, rule: Rule, options: Options) -> bool:
    """Return whether settled numbers contradict their notation: 1.200 €, or 1.200 beside 950."""
    if not rule.decimal or rule.thousands or rule.is_percent:
        return False
    if rule.unit:
        return True
    has_integers = count(matches(column.texts, r"^\s*-?\d+\s*$"))
    has_padding = count(matches(column.texts, r"\.\d\d0\s*$"))
    return options.infers(column.name) and bool(has_integers and has_padding)


def _keep_strings_distinct(column: Column, typed: TypedColumn, reading: Reading) -> TypedColumn:
    """Undo a conversion that merges declared text; record what is needed to compare files."""
    rule = typed.rule
    if column.texts is None or not column.is_text or rule.kind in ("text", "native"):
        return typed
    if reading.has_types and column.values is None:
        if remark := merge_remark(column, typed):
            return replace(as_text(column), remark=remark)
        reading.spellings[column.name] = pc.unique(column.texts)
    elif rule.decimal == "." and not rule.unit and typed.values.type == pa.float64():
        # 3.1 and 3.10 become one float, and they may be in different files.
        reading.fractions[column.name] = fractions_of(all_texts(column))
    return typed


def merge_remark(column: Column, typed: TypedColumn) -> str:
    """Return why declared text must stay text, if two of its strings became the same value."""
    if typed.rule.kind in ("text", "native"):
        return ""
    pair = merged_pair(pc.utf8_trim_whitespace(column.texts), typed.values)
    return f"{pair} would be the same {typed.rule.kind}" if pair else ""


def record_notation(reading: Reading) -> None:
    """Add the decimal separator and the date order to the detected settings."""
    rules = reading.rules.values()
    if decimal := _agreed(rule.decimal for rule in rules):
        reading.guesses.setdefault("decimal", decimal)
    if order := _agreed(rule.order for rule in rules):
        reading.guesses.setdefault("dateOrder", order)


def borrowed_order(rule: Rule, examples: Iterable[Rule]) -> str:
    """Return a caveat if the day and month order was inferred from dates in another notation."""

    def notation(each: Rule) -> set[str]:
        # Without day, month and time, what remains of a format is its separators and year.
        return {re.sub(r"%[dm]", "", re.split("[ T]", text)[0]) for text in each.formats}

    shown = {text for each in examples if each.order for text in notation(each)}
    if not (rule.order and shown) or notation(rule) & shown:
        return ""
    return (
        'took the order of day and month from dates in another notation. Set "Date order", or the '
        "column type to text if it holds codes"
    )


def _require_type(name: str, typed: TypedColumn, options: Options) -> None:
    """Raise `RefusalError` if a column did not get the type that is set for it."""
    forced, reason = options.types.get(name), typed.remark
    if forced == "integer" and typed.rule.caveat and pa.types.is_floating(typed.values.type):
        reason = "it has fractions or very large numbers"
    if forced and reason:
        text = f"column {quoted(name)} cannot be read as {forced}: {reason}."
        advice = "Fix the file, or change the column type."
        raise RefusalError(f"{text} {advice}", ACCEPT_MISFITS, field="types")


def to_series(values: Any) -> pd.Series[Any]:
    """Convert typed values to a Series, with nullable integers and booleans if needed."""
    if isinstance(values, Sequence):
        return pd.Series(values, dtype=object)
    if is_held(values.type) and values.type != pa.null():
        return pd.Series(pd.arrays.ArrowExtensionArray(values))
    # By default, Arrow turns integers with gaps into floats, which round long ones.
    with_gaps = {pa.int64(): pd.Int64Dtype(), pa.bool_(): pd.BooleanDtype()}
    series: pd.Series[Any] = values.to_pandas(
        types_mapper=with_gaps.get if values.null_count else None
    )
    if (zone := getattr(series.dtype, "tz", None)) and zone_name(zone) != str(zone):
        series = series.dt.tz_convert(zone_name(zone))
    # A single chunk may share Arrow's read-only memory; several have been copied already.
    is_shared = series.dtype.kind in "iufmM" and getattr(values, "num_chunks", 1) < 2
    return series.copy() if is_shared else series
