"""Decides whether the last row of a table is its total, by adding up the rows above it."""

import datetime
import math
import re
from dataclasses import replace
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import Cells, column_of, text_of
from vgd_kernel.features.tables.formats.column_readers import TypedColumn, type_column
from vgd_kernel.features.tables.formats.layout import Row, filled, footer_advice, is_plain_label
from vgd_kernel.features.tables.formats.numbers import count, matches
from vgd_kernel.features.tables.formats.options import (
    Options,
    Reading,
    file_rows,
    listed,
    quoted,
    row_numbers,
)
from vgd_kernel.features.tables.formats.script_reading import MEAN, TOTAL
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.model.errors import BadRows

_DURATION = pa.duration("us")
_MULTIPLES = {2: "twice", 3: "three times"}
"""How often the rows of a pivot table with one or two levels of subtotals count each value."""

_UNLABELED = "so they seem to include subtotals that are not labeled as such."
_STATISTIC = r"(?i)^\W*(?:min|max|count|median|std|average|mean|number|anzahl)"


def confirm_total(
    cells: Cells, typed: dict[str, TypedColumn], options: Options, reading: Reading
) -> bool:
    """Return whether the withheld row is a total, and if so, report that it was skipped.

    Raises:
        RefusalError: It is labeled as a total, and does not add up.
    """
    number, label = _withheld_label(cells)
    assert cells.total is not None, "the label was found in it"
    if label in cells.categories:
        return False
    row = cells.total[1]
    verdicts = _adds_up(row, cells, typed, options)
    matching = [name for name in verdicts if verdicts[name]]
    differing = [name for name in verdicts if not verdicts[name]]
    if not matching:
        if differing and options.checks_totals and is_plain_label(label) and re.match(TOTAL, label):
            rows = file_rows({number: row}, list(typed), count=1)
            skip = int(reading.guesses["footerRows"])
            keep = 0 if reading.outline.last_subtotal else skip - 1
            if times := _times(row, cells, typed, options):
                code, fields = f"footer_rows={keep}", {"footerRows": str(keep)}
                raise RefusalError(
                    f"the rows add up to {times} the total in row {number} ({quoted(label)}), "
                    f"{_UNLABELED} Remove those from the file, or filter out the subtotals and "
                    "the total before you sum.",
                    Remedy("Read all rows for filtering", code, fields),  # skipping cures nothing
                    field="footerRows",
                    rows=rows,
                )
            raise wrong_total([number], label, rows, skip=skip, keep=keep)
        return False
    if not is_plain_label(label) and (differing or len(cells.rows) < 2):
        return False  # a name such as "Total Tools" needs more proof
    summary = "mean" if re.match(MEAN, label) else "sum"
    reading.outline.totals = dict.fromkeys(matching, summary)
    if not differing and _is_certain(cells, typed, label):
        reading.notes.append(f"Row {number} is a total and was skipped.")
        return True
    text = f"Row {number} ({quoted(label)}) was skipped as a total"
    if differing:
        text += f", but does not add up in {listed(differing)}"
    advice = footer_advice(
        skip=int(reading.guesses["footerRows"]), keep=reading.footer_without_total
    )
    reading.warnings.append(f"{text}. {advice}")
    return True


def wrong_total(
    lines: list[int], label: str, rows: BadRows, *, skip: int, keep: int
) -> RefusalError:
    """Return the refusal of totals that do not add up, given the footer rows for each choice."""
    choices = [("Skip the totals", skip)] if skip else []
    choices.append(("Keep them as data", keep))
    return RefusalError(
        f"the total in {row_numbers(lines[:5], rows.count)} ({quoted(label)}) is not the sum of "
        "its rows. Check that the file is complete.",
        *(Remedy(text, f"footer_rows={n}", {"footerRows": str(n)}) for text, n in choices),
        field="footerRows",
        rows=rows,
    )


def skipped_total_warnings(
    cells: Cells, typed: dict[str, TypedColumn], options: Options, reading: Reading
) -> list[str]:
    """Warn if the rows hold a total several times, which the footer setting has skipped."""
    row = next(iter(reading.outline.footer), None)
    is_total = row and options.checks_totals and not reading.is_cut and re.match(TOTAL, _label(row))
    if not (row and is_total and (times := _times(row, cells, typed, options))):
        return []
    return [f"The rows add up to {times} the skipped total, {_UNLABELED} Filter those out to sum."]


def _times(row: Row, cells: Cells, typed: dict[str, TypedColumn], options: Options) -> str:
    """Return "twice" or the like, if the rows add up to a multiple of a total, and not to it."""
    if not any(_adds_up(row, cells, typed, options).values()):
        for factor, times in _MULTIPLES.items():
            is_multiple = any(_adds_up(row, cells, typed, options, factor).values())
            if is_multiple and len(cells.rows) > factor:  # else it may be their mean
                return times
    return ""


def kept_total_warnings(cells: Cells, typed: dict[str, TypedColumn], reading: Reading) -> list[str]:
    """Warn of a last row that stays: "Total" with other numbers, or the sum under another label."""
    if cells.total is not None:
        number, label = _withheld_label(cells)
        if not is_plain_label(label) or label in cells.categories:
            return []
    else:
        labels = _labels(typed)
        if labels is None or not len(labels):
            return []
        number, label = cells.rows[-1], labels[-1].as_py() or ""
        numbers = [column.values for column in typed.values() if column.rule.kind == "number"]
        is_mean = re.match(MEAN, label) and count(pc.equal(labels, label)) == 1
        if label in cells.categories or not (is_mean or any(map(_ends_with_sum, numbers))):
            return []
    skip = int(reading.guesses["footerRows"]) + (cells.total is None)
    return [
        f"Row {number} ({quoted(label)}) may be a total but was read as data, so sums may count "
        f"values twice. {footer_advice(skip=skip, keep=skip - 1)}"
    ]


def _withheld_label(cells: Cells) -> tuple[int, str]:
    """Return the withheld row's number and its first cell."""
    assert cells.total is not None, "the caller has checked this"
    number, row = cells.total
    return number, _label(row)


def _label(row: Row) -> str:
    return text_of(row[filled(row)[0]]).strip()


def _labels(typed: dict[str, TypedColumn]) -> Any:
    """Return the first text column, or None."""
    return next((column.values for column in typed.values() if column.rule.kind == "text"), None)


def _is_certain(cells: Cells, typed: dict[str, TypedColumn], label: str) -> bool:
    """Return whether a row that adds up cannot be data as well."""
    if not is_plain_label(label):
        # Without a label, few rows or small numbers may add up by chance.
        return len(cells.rows) >= 10 and bool(re.fullmatch(r"\W*(\d\W*){5,}", label))
    labels = _labels(typed)
    # In a table of statistics, the sum is a row like the others.
    return not (
        re.match(MEAN, label) or (labels is not None and count(matches(labels, _STATISTIC)))
    )


def _adds_up(
    row: Row, cells: Cells, typed: dict[str, TypedColumn], options: Options, factor: int = 1
) -> dict[str, bool]:
    """Return, per column, whether a row times a factor is the column's sum or mean."""
    label = _label(row)
    is_mean = bool(re.match(MEAN, label))
    tolerance = 1e-3 if is_plain_label(label) else 1e-6  # the rows may be rounded
    verdicts = {}
    for cell, source in zip(row, cells.columns, strict=False):
        column = typed[source.name]
        if column.expected or column.remark:  # a spreadsheet's sum passes over texts
            column = type_column(source, replace(options, types={source.name: "number"}))
        decimal = column.rule.decimal or options.decimal or cells.decimal
        number, values = _number(cell, replace(options, decimal=decimal)), column.values
        if isinstance(number, datetime.timedelta) and getattr(values, "type", None) == _DURATION:
            number, values = number.total_seconds() * 1e6, values.cast(pa.int64())
        is_numeric = str(getattr(values, "type", "")).startswith(("int64", "double", "decimal"))
        if is_numeric and isinstance(number, int | float):
            figure = (pc.mean if is_mean else pc.sum)(values.cast(pa.float64(), safe=False))
            verdicts[source.name] = math.isclose(
                figure.as_py() or 0,
                number * factor,
                rel_tol=tolerance,
                abs_tol=0.05 if is_mean else 1e-9,
            )
    return verdicts


def _number(cell: Any, options: Options) -> Any:
    values = type_column(column_of("", [cell]), replace(options, types={})).values
    return None if isinstance(values, list) else values[0].as_py()


def _ends_with_sum(values: Any) -> bool:
    """Return whether the last number is the sum of the others, with too many digits for chance."""
    last = float(values[-1].as_py() or 0) if len(values) > 3 else 0
    if len(f"{last:.12g}".replace(".", "").strip("-0")) < 3:
        return False
    others = values[:-1].cast(pa.float64(), safe=False)
    return math.isclose(pc.sum(others).as_py() or 0, last) and count(pc.not_equal(others, 0)) > 2
