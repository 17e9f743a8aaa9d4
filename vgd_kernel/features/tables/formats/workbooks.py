"""Reads Excel (xlsx, xlsm, xlsb, xls) and LibreOffice (ods) sheets with calamine."""

import contextlib
import html
import re
import zipfile
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, time
from pathlib import Path
from typing import Any

import pyarrow as pa

from vgd_kernel.features.tables.formats.areas import (
    Area,
    find_area,
    named_areas,
    names_of,
    parse_range,
    sheet_parts,
)
from vgd_kernel.features.tables.formats.cells import Cells, column_of
from vgd_kernel.features.tables.formats.grid import cells_of
from vgd_kernel.features.tables.formats.layout import Header, Merge, filled, find_header
from vgd_kernel.features.tables.formats.numbers import looks_like_number
from vgd_kernel.features.tables.formats.options import (
    Options,
    Reading,
    TableError,
    listed,
    quoted,
)
from vgd_kernel.features.tables.pandas_helpers.notation import UNCALCULATED
from vgd_kernel.toolkit.python.libraries import import_failure

MAX_CELLS = 50_000_000
"""Limit on a sheet's cells, because each becomes a Python object."""

_UNIT = re.compile(r'(?<=\[\$)[^\]-]+|[€£¥₹₩₽]|(?<!\[)\$|(?:(?<=[0 ]")|(?<=0" ))[^\W\d]\w*(?=")')
"""A currency or unit in a number format; ``[$-409]`` only names a locale."""

_CODE_FORMAT = re.compile(r'(?:\\?\()?00+(?:(?:\\[-./ )]|[- )]|"[-./ ]")+0+)*')
"""A number format that pads with zeros, such as ``00000`` or ``00000-0000``."""

_DROPPED_CONTENT = {
    "error": re.compile(rb' t="e"'),
    "zeros": re.compile(rb'formatCode="(?:\\?\()?00'),
    "1904": re.compile(rb'date1904="(?:1|true)"'),
}
_NO_VALUE = re.compile(rb"<v ?/>|<v></v>|(?:/|</f)></c>")
"""The end of a cell that lacks its value. A sheet without one need not be parsed again."""


@contextlib.contextmanager
def _opened(path: Path) -> Iterator[tuple[Any, list[str]]]:
    """Yield a workbook and the names of its visible sheets."""
    try:
        from python_calamine import CalamineError, CalamineWorkbook, SheetVisibleEnum
    except ImportError as error:
        raise TableError(
            f"reading Excel files requires an optional dependency. "
            f"{import_failure(error, 'tables')}"
        ) from None
    try:
        with path.open("rb") as file, CalamineWorkbook.from_filelike(file) as book:
            sheets = book.sheets_metadata
            yield book, [each.name for each in sheets if each.visible == SheetVisibleEnum.Visible]
    except TableError:
        raise
    except BaseException as error:  # a Rust panic is not an Exception
        if not isinstance(error, CalamineError | OSError) and "Panic" not in type(error).__name__:
            raise
        raise TableError(
            f"the workbook cannot be opened ({error}). Check that it is complete and not "
            "password-protected."
        ) from None


def filled_sheets(path: Path) -> tuple[list[str], list[str], list[str]]:
    """Return the visible and the hidden sheets that have cells, and all sheets.

    Raises:
        TableError: It is no workbook.
    """
    with _opened(path) as (book, shown):
        sheets = (book.get_sheet_by_name(x, load_merged_cells=False) for x in book.sheet_names)
        filled = [sheet.name for sheet in sheets if sheet.height]
        hidden = [name for name in filled if name not in shown]
        return [name for name in filled if name in shown], hidden, book.sheet_names


def read_workbook(path: Path, options: Options, reading: Reading) -> Cells:
    """Return the cells of the sheet or area that is set, else of the first sheet with a table.

    Raises:
        TableError: It is no workbook, or has no such sheet or area.
    """
    with _opened(path) as (book, shown):
        reading.sheets = list(book.sheet_names)
        area = _area(path, options, reading)
        sheet, merges = _first_table(book, [area.sheet] if area.sheet else shown or reading.sheets)
        if (sheet.total_height + 1) * (sheet.total_width + 1) > MAX_CELLS:
            raise TableError(f"the sheet has more than {MAX_CELLS:,} cells. Save it as CSV.")
        rows = sheet.to_python(skip_empty_area=False)
    reading.guesses["sheet"] = reading.arguments["sheet_name"] = sheet.name
    if not area.sheet and reading.sheets[1:]:
        reading.sheet_choice = f"1 of {len(reading.sheets):,} sheets ({quoted(sheet.name)})"
        others = [x if x in shown else f"{x} (hidden)" for x in reading.sheets if x != sheet.name]
        reading.notes.append(
            f"Sheet {quoted(sheet.name)} was read. Other sheets: {listed(others)}."
        )
    marks, formulas = _dropped_content(path, sheet.name, area)
    units = _restore(path, sheet.name, rows, area, options, reading) if marks else {}
    if area.reference:
        reading.area = area = replace(area, sheet=sheet.name)
        rows, merges = area.cells(rows), area.merges(merges)
        header = _header_of_area(rows, merges, area, options, reading)
    else:
        header = find_header(rows, options, reading, merges)
    if area.names and options.footer_rows is None:  # a table declares where its rows end
        options = replace(options, footer_rows=0, is_footer_guessed=True)
    numbered = enumerate(header.names, area.columns.start + 1)
    reading.units |= {name: units[at] for at, name in numbered if at in units}
    repeats: dict[int, set[int]] = {}
    for (top, left), (bottom, _) in merges:
        if top < header.end:
            continue
        for number, below in enumerate(rows[top + 1 : bottom + 1], top + 2):
            if left < len(below):  # a cell that spans rows is the value of each
                below[left] = rows[top][left]
                reading.irregularity = "it has cells merged across rows"
                if looks_like_number(str(below[left])):
                    repeats.setdefault(left, set()).add(number)
    if options.is_strict:
        _keep_formula_rows(formulas, rows, header)
    cells = cells_of(rows, header, options, reading)
    if formulas:
        _mark_formulas(formulas, cells, rows, options, reading)
    for at in repeats.keys() & range(len(cells.columns)):
        if (name := cells.columns[at].name) in options.merged_once:
            values = ["" if row in repeats[at] else rows[row - 1][at] for row in cells.rows]
            cells.columns[at] = column_of(name, values)
        else:
            cells.merged[name] = repeats[at]
    for column in cells.columns:
        if column.values is not None and column.values.type == pa.float64():
            column.values = _integers_if_possible(column.values)
    cells.decimal = "."
    return cells


def _area(path: Path, options: Options, reading: Reading) -> Area:
    """Return the cells to read. Their sheet is empty if the options do not tell it."""
    areas = named_areas(path)
    reading.tables = names_of(areas)
    try:
        sheet = options.sheet and choose(options.sheet, reading.sheets, "sheet")
    except TableError as error:
        if not reading.tables:
            raise
        text = f'{error} For {listed(reading.tables)}, set "Excel table" instead.'
        raise TableError(text, field=error.field) from None
    if options.table:
        return find_area(areas, options.table, sheet)
    area = parse_range(options.cell_range) if options.cell_range else Area()
    own_sheet = area.sheet and choose(area.sheet, reading.sheets, "sheet")
    if sheet and own_sheet not in ("", sheet):
        text = f'the range names the sheet {quoted(own_sheet)}. Clear "Sheet or table".'
        raise TableError(text, field="sheet")
    return replace(area, sheet=own_sheet or sheet)


def _header_of_area(
    rows: list[list[Any]], merges: list[Merge], area: Area, options: Options, reading: Reading
) -> Header:
    """Return the header that a table declares, or find it in a range as in a whole sheet."""
    if area.names:
        if options.header_row is not None or options.header_rows is not None:
            text = f'the table {quoted(area.name)} has its own header. Clear "Header row" and'
            raise TableError(f'{text} "Number of header rows".', field="headerRow")
        if area.has_totals:
            reading.notes.append(f"Row {area.rows.stop + 1} is the table's total and was skipped.")
        if not area.header_rows:
            rows += [[""] * len(area.names)]  # so that even an empty table has a width
            return Header(area.rows.start, 0, list(area.names))
        options = replace(options, header_row=area.rows.start + 1, header_rows=area.header_rows)
    if options.header_row and options.header_row - 1 not in area.rows:
        raise TableError(
            f'"Header row" counts the rows of the sheet, and row {options.header_row} is not in '
            f"{area.reference}.",
            field="headerRow",
        )
    if not any(map(filled, rows[area.rows.start :])):
        text = f"the cells {area.reference} of sheet {quoted(area.sheet)} are empty."
        raise TableError(f"{text} Check the range and the sheet.", field="range")
    return find_header(rows, options, reading, merges)


def _dropped_content(path: Path, sheet: str, area: Area) -> tuple[set[str], set[tuple[int, int]]]:
    """Return the signs that `_restore` is needed, and the formulas that have no result.

    A formula has its row number, and its column's position in the area.
    """
    marks: set[str] = set()
    formulas = set[tuple[int, int]]()
    with contextlib.suppress(zipfile.BadZipFile), zipfile.ZipFile(path) as archive:
        for part in archive.namelist():
            if re.fullmatch(r"xl/(styles|workbook|worksheets/[^/]*)\.xml", part):
                xml = archive.read(part)
                marks |= {mark for mark, pattern in _DROPPED_CONTENT.items() if pattern.search(xml)}
                if _NO_VALUE.search(xml) and sheet_parts(archive).get(sheet) == part:
                    from vgd_kernel.features.tables.formats.xlsx.worksheet import Worksheet

                    for row, column in Worksheet(xml.decode(errors="replace")).uncalculated():
                        if area.has(row - 1, column - 1):
                            formulas.add((row, column - 1 - area.columns.start))
                if part == "xl/styles.xml":
                    symbols = set(_UNIT.findall(html.unescape(xml.decode(errors="replace"))))
                    # The built-in currency formats have a number, but no text with a symbol.
                    if re.search(rb'<xf numFmtId="(?:[5-8]|4[24])"', xml):
                        symbols.add("$")
                    if len(symbols) > 1:
                        marks.add("units")
    return marks, formulas


def _keep_formula_rows(
    formulas: set[tuple[int, int]], rows: list[list[Any]], header: Header
) -> None:
    """Fill the rows that have only formulas without a result, which would be skipped as empty."""
    width = len(header.names)
    own = [(row, at) for row, at in formulas if row > header.end and at < width]
    rows += [[""] * width for _ in range(max(own, default=(0, 0))[0] - len(rows))]
    for row, at in [(row, at) for row, at in own if not filled(rows[row - 1])]:
        rows[row - 1] += [""] * (width - len(rows[row - 1]))
        rows[row - 1][at] = UNCALCULATED


def _mark_formulas(
    formulas: set[tuple[int, int]],
    cells: Cells,
    rows: list[list[Any]],
    options: Options,
    reading: Reading,
) -> None:
    """Put an error value in the table's formulas that have no result, so that sums refuse them."""
    numbers, width = set(cells.rows), len(cells.columns)
    own = {(row, at) for row, at in formulas if row in numbers and at < width and options.is_strict}
    for at in {at for _, at in own}:
        values = [UNCALCULATED if (row, at) in own else rows[row - 1][at] for row in cells.rows]
        cells.columns[at] = column_of(cells.columns[at].name, values)
        reading.irregularity = "it has formulas without a result"
    (reading.notes if options.is_strict else reading.warnings).append(
        "The sheet contains formulas that were never calculated, so their cells "
        f"{f'show {UNCALCULATED}' if options.is_strict else 'are empty'}. Open and save the "
        "workbook in a spreadsheet application."
    )


def _restore(
    path: Path, name: str, rows: list[list[Any]], area: Area, options: Options, reading: Reading
) -> dict[int, str]:
    """Restore the xlsx cell contents that calamine drops. Slow, but rarely needed.

    These are errors such as ``#DIV/0!``, and leading zeros or currencies that come from a format.

    Returns:
        The units in number formats, by column number.
    """
    from openpyxl import load_workbook
    from openpyxl.utils import column_index_from_string

    units: dict[str, set[str]] = {}
    amounts: dict[str, list[tuple[list[Any], int, str]]] = {}
    with (
        path.open("rb") as file,
        contextlib.closing(load_workbook(file, read_only=True, data_only=True)) as book,
    ):
        book[name].reset_dimensions()  # some programs state them wrongly
        for number, (row, cells) in enumerate(zip(rows, book[name].iter_rows(), strict=False)):
            for at, cell in enumerate(cells[: len(row)]):
                if not area.has(number, at):
                    continue
                if isinstance(cell.value, int | float):
                    own = units.setdefault(cell.column_letter, set())
                    if symbols := _UNIT.findall(cell.number_format):
                        own.add(symbols[0])
                        text = f"{cell.value:.15g} {symbols[0]}"
                        amounts.setdefault(cell.column_letter, []).append((row, at, text))
                is_clock = isinstance(cell.value, datetime) and isinstance(row[at], time)
                if is_clock and cell.value < book.epoch:  # calamine reads -6:00 as 18:00
                    row[at] = cell.value - book.epoch
                elif cell.data_type == "e":
                    row[at] = cell.value
                elif type(cell.value) is int and _CODE_FORMAT.fullmatch(cell.number_format):
                    row[at] = str(cell.value).zfill(cell.number_format.count("0"))
                elif type(cell.value) in (int, float) and (
                    mask := re.fullmatch(r"0{4,}\.(0+)", cell.number_format)
                ):
                    row[at] = _padded(cell.value, len(mask[0]), len(mask[1]))
                else:
                    continue
                reading.irregularity = (
                    "it has error values, negative times, or leading zeros from cell formatting"
                )
    for letter, own in units.items():
        if len(own) > 1 and options.is_strict:
            for row, at, text in amounts[letter]:  # as text, they cannot be added up by mistake
                row[at] = text
            own.clear()
            reading.irregularity = "it has several units that come from cell formatting"
            reading.notes.append(
                f"The sheet's column {letter} has several units, so it was read as text. For only "
                'its numbers, set on_misfit="warn".'
            )
    reading.warnings += [
        f"The sheet's column {letter} is formatted with several currencies or units, "
        f"{listed(sorted(own))}, but only its numbers were read. Put them in a column of their own."
        for letter, own in units.items()
        if len(own) > 1
    ]
    reading.notes += [
        f"The sheet's column {letter} was read without its unit, {min(own)}."
        for letter, own in units.items()
        if len(own) == 1
    ]
    return {column_index_from_string(letter): min(own) for letter, own in units.items() if own}


def _padded(number: float, width: int, places: int) -> float | str:
    """Return a code such as 0901.10 as it is shown, unless that hides digits."""
    return f"{number:0{width}.{places}f}" if round(number, places) == number else number


def _first_table(book: Any, names: list[str]) -> tuple[Any, list[Any]]:
    """Return the first sheet that is not just a cover sheet, and its merged ranges."""
    covers = []
    for name in names:
        sheet, merges = _sheet_with_merges(book, name)
        if sheet.width > 1 and sheet.height > 1:
            return sheet, merges
        covers.append((sheet, merges))
    if not covers:
        raise TableError("the workbook has no sheets.")
    return max(covers, key=lambda cover: cover[0].height)


def _sheet_with_merges(book: Any, name: str) -> tuple[Any, list[Any]]:
    from python_calamine import MergedCellsNotSupported

    try:
        sheet = book.get_sheet_by_name(name, load_merged_cells=True)
    except MergedCellsNotSupported:  # in ods files
        return book.get_sheet_by_name(name, load_merged_cells=False), []
    return sheet, sheet.merged_cell_ranges


def _integers_if_possible(values: Any) -> Any:
    """Return numbers without fractions as integers; a workbook has only floats."""
    try:
        return values.cast(pa.int64())
    except pa.ArrowInvalid:
        return values


def choose(name: str, names: list[str], noun: str) -> str:
    """Look up a sheet or table by case-insensitive name or by number.

    Raises:
        TableError: There is none.
    """
    by_name = {str(at): each for at, each in enumerate(names, 1)}
    by_name |= {each.casefold().strip(): each for each in names}
    if name in names:
        return name
    if name.casefold().strip() in by_name:
        return by_name[name.casefold().strip()]
    raise TableError(
        f"it has no {noun} named {quoted(name)}. Available: {listed(names)}.", field="sheet"
    )
