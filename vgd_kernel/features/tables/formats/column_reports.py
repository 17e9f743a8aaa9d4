"""Writes the notes and warnings about the types that the reader gave a file's columns.

A decision that loses nothing is a note. A warning means that a value was dropped or changed, or
that the file has two equally valid readings.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import Cells, Column
from vgd_kernel.features.tables.formats.column_readers import (
    TRIM,
    UNGUARD,
    TypedColumn,
    has_several_types,
)
from vgd_kernel.features.tables.formats.dates import GUESSED_ZONE
from vgd_kernel.features.tables.formats.misfits import report_misfit
from vgd_kernel.features.tables.formats.numbers import SIGNED, matches
from vgd_kernel.features.tables.formats.options import (
    KEEP_TYPES,
    Options,
    Reading,
    file_rows,
    listed,
    quoted,
    row_numbers,
)
from vgd_kernel.features.tables.formats.string_bytes import holds
from vgd_kernel.features.tables.pandas_helpers.notation import (
    NO_VALUE,
)
from vgd_kernel.features.tables.refusal import Remedy
from vgd_kernel.features.tables.steps.columns import DOUBTFUL_YEARS, TWO_DIGIT_YEARS
from vgd_kernel.features.tables.steps.table import literal
from vgd_kernel.features.tables.steps.warned_cells import Accepted, WarnedCells, note_cells
from vgd_kernel.model.errors import BadRows

_NAMED_COLUMNS = 5
_LOGGED_COLUMNS = 50


def report_columns(
    cells: Cells, typed: dict[str, TypedColumn], options: Options, reading: Reading
) -> None:
    """Add the notes and warnings of all columns to the reading.

    Raises:
        TableError: A cell is invalid in strict mode.
    """
    _report_merged_numbers(typed, cells, options, reading)
    changed_columns = defaultdict[str, list[str]](list)
    for column in cells.columns:
        result = typed[column.name]
        if not options.types.get(column.name):
            reading.notes += _inference_notes(column, result)
        _report_rule(column.name, result, options, reading)
        if options.infers(column.name):
            reading.warnings += _leap_second_warnings(column, result)
        for change in _text_changes(column, result, options, reading):
            changed_columns[change].append(column.name)
    reading.notes += [change_note(change, names) for change, names in changed_columns.items()]
    reading.notes += _kept_cell_notes(typed, cells)
    _report_emptied_cells(typed, cells, options, reading)


def _report_merged_numbers(
    typed: dict[str, TypedColumn], cells: Cells, options: Options, reading: Reading
) -> None:
    if names := [name for name in cells.merged if typed[name].holds_numbers()]:
        reading.notes.append(
            f"Merged numbers in {listed(names)} are repeated in each of their rows."
        )
    # A type that is set confirms that the number belongs to every row.
    reading.merged_rows = {
        name: cells.merged[name] for name in cells.merged if not options.types.get(name)
    }


def _text_changes(
    column: Column, typed: TypedColumn, options: Options, reading: Reading
) -> Iterator[str]:
    """Yield what was done to a column's strings, for `change_note`."""
    kind = typed.rule.kind
    if kind == "text" and TRIM in typed.rule.steps:
        yield "trimmed"
    if not options.infers(column.name):
        return
    if kind == "text" and has_several_types(column):
        yield "mixed with other values, which became text"
    is_declared_text = reading.has_types and column.is_text and column.texts is not None
    if is_declared_text and kind not in ("text", "native"):
        yield f"read as {kind}s"


def _inference_notes(column: Column, typed: TypedColumn) -> Iterator[str]:
    name, kind = quoted(column.name), typed.rule.kind
    if column.has_times and kind != "native":
        result = "text" if kind == "text" else f"{kind}s"
        note = f"The times of day in column {name} were read as {result}."
        yield note if column.times is None else f"{note} To keep them, turn on {KEEP_TYPES}."
    if column.has_long_integers and kind == "text":
        yield (
            f"Column {name} has very large integers, so it was read as text. For numbers, set its "
            "type to decimal(38,0)."
        )
    has_plus = kind == "number" and column.texts is not None and holds(column.texts, b"+")
    if has_plus and len(signed := column.texts.filter(matches(column.texts, SIGNED))):
        yield f"Column {name} was read as numbers, so {quoted(signed[0])} lost its plus sign."


def _report_rule(name: str, typed: TypedColumn, options: Options, reading: Reading) -> None:
    # Text loses nothing, and a step that needs its values fails, so only an ignored type warns.
    remarks = reading.warnings if options.types.get(name) else reading.notes
    name, rule = quoted(name), typed.rule
    if typed.remark:
        remarks.append(f"Column {name} was read as text: {typed.remark}.")
    if rule.caveat:
        remarks = reading.notes if rule.is_caveat_accepted else reading.warnings
        remarks.append(f"Column {name} {rule.caveat}.")
    if rule.formats and "/" in (zone := getattr(typed.values.type, "tz", None) or ""):
        reading.notes.append(GUESSED_ZONE.format(name, zone))
    if UNGUARD in rule.steps:
        reading.notes.append(
            f"Column {name} lost the apostrophe that escapes a leading =, +, - or @."
        )
    if rule.is_percent:
        reading.notes.append(f"Column {name} contains percentages: 50% is read as 0.5.")
    elif rule.unit and rule.kind == "number":
        reading.notes.append(f"Column {name} was read without its unit, {rule.unit}.")
    if any("%y" in format for format in rule.formats):
        years = set(pc.unique(pc.year(typed.values)).to_pylist())
        remarks = reading.notes if years.isdisjoint(DOUBTFUL_YEARS) else reading.warnings
        remarks.append(TWO_DIGIT_YEARS.format(name))


def _leap_second_warnings(column: Column, typed: TypedColumn) -> Iterator[str]:
    """Yield a warning if timestamps have leap seconds, which their type cannot hold."""
    name = quoted(column.name)
    has_seconds = any("%S" in format for format in typed.rule.formats)
    if has_seconds and column.texts is not None and holds(column.texts, b":60"):
        yield (
            f"Column {name} has leap seconds, which became the next second. Set the column type to "
            "text or date."
        )


def _kept_cell_notes(typed: dict[str, TypedColumn], cells: Cells) -> Iterator[str]:
    """Yield a note for each column of numbers or dates that a few cells keep text."""
    for name, column in [each for each in typed.items() if each[1].expected][:_LOGGED_COLUMNS]:
        (at, text), rest = column.misfits[0], column.misfit_count - 1
        more = f", like {rest:,} more" if rest else ""
        yield (
            f"Column {quoted(name)} was read as text: {quoted(text)} in row {cells.rows[at]} is "
            f"not {_expected(column.expected)}{more}."
        )


def _report_emptied_cells(
    typed: dict[str, TypedColumn], cells: Cells, options: Options, reading: Reading
) -> None:
    """Warn in one line of the cells that were emptied; for markers such as n/a, it is a note."""
    losses, markers = dict[str, TypedColumn](), dict[str, TypedColumn]()
    for name, column in typed.items():
        if column.misfit_count and not column.expected:
            blanks = {cell.lower() for cell in column.rule.blanks}
            is_lossless = blanks and blanks <= NO_VALUE
            (markers if is_lossless else losses)[name] = column
    if markers:
        texts = {text for column in markers.values() for _, text in column.misfits}
        reading.notes.append(marker_note(sorted(texts), list(markers)))
    names = list(losses)
    total = sum(column.misfit_count for column in losses.values())
    if total == 1 or (total and options.is_strict):
        _report_first(
            names[0], losses[names[0]], "the cell was left empty", cells, options, reading
        )
    elif total:
        parts = [_misfits_text(name, losses[name], cells.rows) for name in names[:_NAMED_COLUMNS]]
        if others := names[_NAMED_COLUMNS:]:
            parts.append(f"others in {listed(others)}")
        reading.warnings.append(f"{total:,} cells were left empty: {'; '.join(parts)}.")
    if total:
        reading.warnings[-1] = Accepted(reading.warnings[-1])
        _note_misfits(reading.warnings[-1], losses, cells)


def _note_misfits(warning: str, columns: dict[str, TypedColumn], cells: Cells) -> None:
    for name, column in columns.items():
        note_cells(WarnedCells(warning, [name], range(len(cells.rows)), column.misfit_positions))


def marker_note(markers: list[str], names: list[str]) -> str:
    """Return the log line about the missing value markers in some columns."""
    return f"Cells with {listed(markers)} were read as empty in {listed(names)}."


def change_note(change: str, names: list[str]) -> str:
    """Return the log line about what was done to the strings of some columns."""
    advice = f"To keep it as it is, turn on {KEEP_TYPES}."
    return f"The text in {listed(names, _LOGGED_COLUMNS)} was {change}. {advice}"


def _report_first(
    name: str, typed: TypedColumn, outcome: str, cells: Cells, options: Options, reading: Reading
) -> None:
    (at, text), kind = typed.misfits[0], typed.rule.kind
    seen = f"Row {cells.rows[at]}, column {quoted(name)}: {quoted(text)} is not {_expected(kind)}"
    markers = list(dict.fromkeys(text for _, text in typed.misfits))
    remedy = Remedy("Read it as empty", f"na_values={literal(markers)}", {"naValues": markers})
    remedies = [remedy] if typed.misfit_count == len(typed.misfits) else []
    rows = partial(_misfit_rows, name, typed, cells)
    report_misfit(reading, options, seen, outcome, rows, *remedies)


def _misfit_rows(name: str, typed: TypedColumn, cells: Cells) -> BadRows:
    def cell(column: Column, at: int) -> Any:
        arrays = (array for array in (column.texts, column.values) if array is not None)
        present = (value for array in arrays if (value := array[at].as_py()) is not None)
        return next(present, column.objects[at] if column.objects else None)

    rows = {cells.rows[at]: [cell(each, at) for each in cells.columns] for at, _ in typed.misfits}
    names = [each.name for each in cells.columns]
    return file_rows(rows, names, count=typed.misfit_count, column=name)


def _misfits_text(name: str, typed: TypedColumn, rows: Sequence[int]) -> str:
    """Return ``"n/a" in column "price" is not a number (rows 3, 8 and 12 more of the file)``."""
    texts = listed(list(dict.fromkeys(text for _, text in typed.misfits)))
    places = row_numbers([rows[at] for at, _ in typed.misfits], typed.misfit_count)
    expected = _expected(typed.rule.kind)
    return f"{texts} in column {quoted(name)} is not {expected} ({places} of the file)"


def _expected(kind: str) -> str:
    return "true or false" if kind == "boolean" else f"a {kind}"
