"""Converts a column of many CSV files at once, and gives each file the type that it has by itself.

If all cells convert without a remark, so do those of each file. But a file gets the same type only
if it has a *witness*: a cell that rules out the other readings, as 2.5 does beside 1.250 and 3. The
cells of a file without one are converted on their own.
"""

from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import Cells, Column
from vgd_kernel.features.tables.formats.column_readers import type_column
from vgd_kernel.features.tables.formats.column_reports import report_columns
from vgd_kernel.features.tables.formats.columns import settle
from vgd_kernel.features.tables.formats.kinds import KINDS, kind_counts
from vgd_kernel.features.tables.formats.missing_values import without_marker_numbers
from vgd_kernel.features.tables.formats.numbers import matches
from vgd_kernel.features.tables.formats.options import Options, Reading, Rule, TableError
from vgd_kernel.features.tables.formats.script_reading import MONTH
from vgd_kernel.features.tables.pandas_helpers.notation import number_pattern

_PLAIN_DATES = ("timestamp[us]", "timestamp[us, tz=UTC]", "date32[day]")
"""Nanoseconds and other time zones depend on the cells of each file."""

_TOLERANCE = 1e-8
"""Ten times that of `kept_total_warnings`, which adds the numbers in another order."""

_FIRST_ROWS = 100
"""A file's witness for a notation is sought in this many rows."""


class Piece(NamedTuple):
    """One file's values of a column; files may share a table if their ``key`` is equal."""

    values: Any
    rule: Rule
    key: tuple[Any, ...]


def pieces_of(column: Column, bounds: Any, decimal: str, options: Options) -> list[Piece | None]:
    """Return each file's part of a column, or None where the reader has something to report.

    Args:
        bounds: The row at which each file starts, and the number of all rows.
        decimal: See `Cells.decimal`.
    """
    whole = _without_remarks(column, decimal, options)
    is_proven = np.zeros(len(bounds) - 1, bool)
    if whole and (has_witness := _witnesses(column, whole, bounds, options)) is not None:
        is_proven = has_witness & ~_may_end_with_sum(whole, bounds)
    pieces = list[Piece | None]()
    for (start, end), is_shared in zip(pairwise(bounds.tolist()), is_proven, strict=True):
        if whole and is_shared:
            pieces.append(Piece(whole.values.slice(start, end - start), whole.rule, whole.key))
            continue
        # It is a copy, because Arrow 18's `if_else` garbles strings that are a slice of an array.
        texts = pa.chunked_array([pa.concat_arrays(column.texts[start:end].chunks)])
        own = _without_remarks(Column(column.name, texts), decimal, options)
        is_data = own and not _may_end_with_sum(own, np.array([0, end - start]))[0]
        pieces.append(own if is_data else None)
    return pieces


def any_by_file(mask: Any, bounds: Any) -> Any:
    """Return for each file whether an Arrow mask without nulls selects one of its rows."""
    return np.logical_or.reduceat(np.asarray(mask), bounds[:-1])


def _without_remarks(column: Column, decimal: str, options: Options) -> Piece | None:
    try:
        typed = type_column(column, options)
        if typed.rule.doubt == "decimal":
            typed = settle(column, [], decimal, options)
    except TableError:
        return None
    if typed.misfit_count:
        return None
    rule, reading = typed.rule, Reading(guesses={"format": "csv"})
    report_columns(Cells([column], ()), {column.name: typed}, options, reading)
    if reading.notes or reading.warnings:
        return None
    is_empty = typed.values.null_count == len(typed.values)
    notation = rule.decimal, rule.is_settled, rule.order, rule.order and tuple(rule.formats)
    values = without_marker_numbers(typed.values, options.na_values)
    if isinstance(values, pa.Array):
        values = pa.chunked_array([values])
    return Piece(values, rule, (rule.kind, str(values.type), is_empty, *notation))


def _witnesses(column: Column, whole: Piece, bounds: Any, options: Options) -> Any:
    """Return for each file whether it has a witness; None if no cell of this type is one."""
    rule, kind = whole.rule, whole.values.type
    if column.texts.null_count == len(column.texts):
        return np.ones(len(bounds) - 1, bool)
    if rule.steps or rule.is_mixed or rule.kind == "duration":
        return None
    if rule.kind == "text" and options.infers(column.name):
        counts = kind_counts(pa.chunked_array([column.texts.unique()]))
        if any(counts[each] for each in ("blank", *KINDS)):
            return None  # they may prevail in one file
    if rule.kind == "date" and str(kind) not in _PLAIN_DATES:
        return None
    is_filled = any_by_file(whole.values.is_valid(), bounds)
    if rule.decimal:
        return is_filled & _shows_decimal(column.texts, rule, bounds)
    if rule.order:
        is_dotted = rule.formats[0].startswith("%d.")
        if len(rule.formats) > 1:
            return None
        if not (options.date_order or is_dotted):
            return any_by_file(pc.greater(pc.day(whole.values), 12).fill_null(False), bounds)
    return is_filled


def _shows_decimal(texts: Any, rule: Rule, bounds: Any) -> Any:
    """Return for each file whether it has a fraction, and one that shows the separator."""
    counts = np.minimum(np.diff(bounds), _FIRST_ROWS)
    own_bounds = np.append(0, counts.cumsum())
    cells = texts.take(np.arange(own_bounds[-1]) + np.repeat(bounds[:-1] - own_bounds[:-1], counts))
    is_witness = pc.match_substring(cells, rule.decimal).fill_null(False)
    if not rule.is_settled:  # otherwise no file shows it, and all have the usual one
        unclear = f"{MONTH}|{number_pattern('.,'.replace(rule.decimal, ''))}"
        is_witness = pc.and_not(is_witness, matches(cells, unclear))
    return any_by_file(is_witness, own_bounds)


def _may_end_with_sum(piece: Piece, bounds: Any) -> Any:
    """Return for each file whether its last number is about the sum of several others."""
    if piece.rule.kind != "number":
        return np.zeros(len(bounds) - 1, bool)
    numbers = piece.values.cast(pa.float64(), safe=False).fill_null(0).to_numpy()
    last = numbers[bounds[1:] - 1]
    with np.errstate(all="ignore"):  # infinite numbers leave it open
        differences = abs(np.add.reduceat(numbers, bounds[:-1]) - 2 * last)
        differs = differences > _TOLERANCE * np.add.reduceat(abs(numbers), bounds[:-1])
    return ~differs & (last != 0) & (np.diff(bounds) > 3)
