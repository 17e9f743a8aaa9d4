"""Builds table columns from the raw rows of a spreadsheet or a small or irregular text file."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from vgd_kernel.features.tables.formats.cells import Cells, column_of
from vgd_kernel.features.tables.formats.layout import (
    END_ROWS,
    Header,
    Row,
    column_names,
    filled,
    find_footer,
    is_value,
    value_columns,
)
from vgd_kernel.features.tables.formats.misfits import report_misfit
from vgd_kernel.features.tables.formats.options import (
    KEEP_TYPES,
    Options,
    Outline,
    Reading,
    TableError,
    file_rows,
    row_numbers,
)
from vgd_kernel.model.errors import BadRows

_NAMED_ROWS = 5
_MAX_ADDED_CELLS = 20_000_000


def cells_of(
    rows: Sequence[Row],
    header: Header,
    options: Options,
    reading: Reading,
    lines: Sequence[int] = (),
) -> Cells:
    """Return the cells between the header and the footer; ``lines`` has where each row starts.

    Raises:
        TableError: Many rows are much wider than the header, or the reading is strict.
    """
    body, width = rows[header.end :], len(header.names)
    last = body[-END_ROWS - 2 * (options.footer_rows or 0) :]
    footer, is_in_doubt = find_footer(last, body[:END_ROWS], options, reading)
    end = len(rows) - footer
    lines = lines or range(1, len(rows) + 1)
    by_line = dict(zip(lines, rows, strict=True))
    numbers, data = [], []
    empty = [lines[number - 1] for number in _empty_records(rows[:end], header, options)]
    if records := set(empty if options.keeps_types else ()):
        reading.irregularity = "it has empty rows"
    else:
        report_empty_rows(empty, width, options, reading)
    repeated = list(map(list, rows[header.start : header.end])) if width > 1 else []
    for number, row in zip(lines[header.end : end], body, strict=False):
        if number in records:
            row = [""] * width  # a blank line has no cells
        elif not (row and row[0] != "" and not str(row[0]).isspace()) and not filled(row):
            continue  # an empty row
        if row in repeated:
            reading.notes.append(f"Row {number} repeats the header and was skipped.")
            reading.irregularity = "its header is repeated"
        else:
            numbers.append(number)
            data.append(row)
    added = _check_widths(dict(zip(numbers, data, strict=True)), by_line, header, options, reading)
    header, width = replace(header, names=[*header.names, *[""] * added]), width + added
    names = column_names(header, reading)
    data = [row if len(row) == width else [*row, *[""] * width][:width] for row in data]
    by_column = zip(*data, strict=True) if data else [()] * width
    columns = [column_of(name, cells) for name, cells in zip(names, by_column, strict=True)]
    describe(header, names, rows, footer, reading)
    return Cells(columns, numbers, total=(lines[end], rows[end]) if is_in_doubt else None)


def _check_widths(
    data: dict[int, Row],
    by_line: dict[int, Row],
    header: Header,
    options: Options,
    reading: Reading,
) -> int:
    """Report the rows that do not fit the header; return how many columns must be added.

    Args:
        data: The rows that are kept, by line number.
        by_line: All rows, as the file has them.
    """
    width = len(header.names)
    long, short, excess = [], [], []
    for number, row in data.items():
        if len(row) > width and (beyond := filled(row[width:])):
            long.append(number)
            excess.append(beyond[-1] + 1)
        elif len(row) < width and any(header.names[len(row) :] if header.height else "?"):
            short.append(number)

    def bad_rows(wrong: list[int]) -> BadRows:
        first = {number: by_line[number] for number in wrong[:_NAMED_ROWS]}
        return file_rows(first, header.names, count=len(wrong))

    added = max(excess, default=0)
    is_misread = sum(cells > 1 for cells in excess) > max(1, len(data) / 5)
    if is_misread or (added - 1) * len(data) > _MAX_ADDED_CELLS:
        error = TableError(
            f"row {long[0]} has {len(by_line[long[0]])} cells, and {len(long) - 1:,} more rows "
            f"also have too many; expected {width} columns. Check the separator and the header "
            "row. Cells that contain the separator must be quoted.",
            field="separator",
        )
        error.bad_rows = bad_rows(long)
        raise error
    if wide := long or _shifted(list(data), by_line, width):
        seen = (
            f"{_widths_text(wide, by_line, width)}, as when a cell with a separator is not quoted"
        )
        outcome = f'the extra cells were kept from "column {width + 1}" on'
        report_misfit(
            reading,
            options,
            seen,
            outcome if long else "cells may be shifted",
            partial(bad_rows, wide),
        )
    if short:
        reading.warnings.append(f"{_widths_text(short, by_line, width)}; the rest were left empty.")
    return added


def _widths_text(numbers: list[int], by_line: dict[int, Row], width: int) -> str:
    cell_count = len(by_line[numbers[0]])
    if len(numbers) == 1:
        return f"Row {numbers[0]} has {cell_count} cells instead of {width}"
    places = row_numbers(numbers[:_NAMED_ROWS], len(numbers)).capitalize()
    return f"{places} have {'more' if cell_count > width else 'fewer'} than {width} cells"


def _shifted(numbers: list[int], by_line: dict[int, Row], width: int) -> list[int]:
    """Return the few rows in which an extra separator seems to have pushed out an empty cell."""
    padded = [number for number in numbers if len(by_line[number]) > width]
    if not padded or 2 * len(padded) > len(numbers):
        return []  # the file ends its rows with a separator
    may_end_empty = any(by_line[number][width - 1 :] == [""] for number in numbers)
    ends_with_value = width - 1 in value_columns([by_line[number] for number in numbers[:20]])

    def is_shifted(row: Row) -> bool:
        is_in_place = ends_with_value and is_value(row[width - 1])  # in a column that has no gaps
        return row[width - 1] != "" and (may_end_empty or ("" in row[:width] and not is_in_place))

    return [number for number in padded if is_shifted(by_line[number])]


def _empty_records(rows: Sequence[Row], header: Header, options: Options) -> list[int]:
    """Return the numbers of the empty rows that may be data, unlike blank lines and margins."""
    last = len(rows)
    while last and not (filled(rows[last - 1]) or (options.format == "csv" and rows[last - 1][1:])):
        last -= 1
    return [
        number
        for number, row in enumerate(rows[header.end : last], header.end + 1)
        if not any(row) and not filled(row) and (row[1:] or len(header.names) == 1)
    ]


def report_empty_rows(numbers: list[int], width: int, options: Options, reading: Reading) -> None:
    """Note the empty rows that were skipped; in a single column, they may be missing values."""
    is_confirmed = options.footer_rows is not None and not options.is_footer_guessed
    if not numbers or is_confirmed:
        return
    rows = row_numbers(numbers[:_NAMED_ROWS], len(numbers))
    text = f"Skipped as empty: {rows}. Turn on {KEEP_TYPES} to keep empty rows."
    if width > 1:
        reading.notes.append(text)
    else:
        reading.warnings.append(f'{text} To confirm this instead, set "Footer rows" to 0.')


def describe(
    header: Header, names: list[str], rows: Sequence[Row], footer: int, reading: Reading
) -> None:
    """Record the layout as pandas reader arguments; `rows` ends with the file's last rows."""
    reading.outline = Outline(
        header.start,
        max(map(len, rows[header.start :])),
        rows[header.start : header.end],
        [row for row in rows[len(rows) - footer :] if filled(row)],
    )
    if not header.height and header.start > (reading.area.rows.start if reading.area else 0):
        reading.irregularity = "it has no header that shows where its rows begin"
    is_plain = header.height == 1 and list(rows[header.start]) == names
    if skipped := header.start if is_plain else header.end:
        reading.arguments["skiprows"] = skipped
    if not is_plain:
        reading.arguments |= {"header": None, "names": names}
    if any(map(filled, rows[len(rows) - footer :])):
        reading.arguments["skipfooter"] = footer
