"""Reads CSV files and workbooks as one document per row, with column names and number formats."""

import csv
import datetime
import io
import math
import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, NamedTuple

from vgd_kernel.features.documents.model import Document

MAX_ROWS = 1_000_000
MAX_LABEL = 100
"""Characters of a merged cell that is repeated in each row and column that it covers."""

SEPARATORS = "\t;,|"
"""In a tie the earlier one wins, because commas also occur in numbers and sentences."""

_SAMPLE_ROWS = 50


def read_separated(text: str, columns: Sequence[str]) -> list[Document]:
    """Return the rows of CSV, whatever separates its values.

    Raises:
        ValueError: A quote is not closed, or a number that becomes metadata is ambiguous.
    """
    if text.startswith("```") and text.rstrip().endswith("\n```"):  # pasted from a chat
        text = "\n" + text.partition("\n")[2].rstrip().removesuffix("```")
    if declared := re.match(r'"?sep=(.)"?\n', text, re.I):
        separator, text = declared[1], text[declared.end() :]
    else:
        separator = max(SEPARATORS, key=lambda each: _separator_score(text, each))
    if text.count('"') % 2 and _ends_in_quotes(text, separator):
        raise ValueError('a value has an unclosed quote ("). Close the quote')
    try:
        return _documents(_rows(text, separator), columns, {}, is_separated=True)
    except csv.Error as error:
        raise ValueError(f"{error}; expected CSV") from None


def _rows(text: str, separator: str) -> Iterable[list[str]]:
    return csv.reader(io.StringIO(text), delimiter=separator, skipinitialspace=True)


def _ends_in_quotes(text: str, separator: str) -> bool:
    try:
        *_, last = _rows(f"{text}\nend", separator)
    except csv.Error:
        return True
    return last != ["end"]


def _separator_score(text: str, separator: str) -> int:
    """Score a separator: how many of the first rows have the same number (2 or more) of columns."""
    try:
        rows = [row for row in islice(_rows(text[:65536], separator), _SAMPLE_ROWS) if row]
    except csv.Error:
        return 0
    widths = Counter(len(row) for row in rows)
    several = max((count for width, count in widths.items() if width > 1), default=0)
    is_one_column = widths[1] > several and len(rows[0]) == 1 and widths[1] > 3
    return 0 if is_one_column else several


def read_workbook(data: bytes, columns: Sequence[str]) -> list[Document]:
    """Return the rows of all visible sheets of an Excel file, formulas as their last values."""
    from openpyxl import load_workbook

    book = load_workbook(io.BytesIO(data), read_only=True, data_only=True, keep_links=False)
    documents = []
    try:
        for sheet in book.worksheets:
            if sheet.sheet_state == "visible":
                sheet.reset_dimensions()  # many programs write wrong ones
                rows = shown_rows(sheet, MAX_LABEL)
                documents += _documents(rows, columns, {"sheet": sheet.title}, is_separated=False)
    finally:
        book.close()
    return documents


def read_other_workbook(data: bytes, columns: Sequence[str]) -> list[Document]:
    """Return the rows of all visible sheets of a workbook that openpyxl cannot read."""
    from python_calamine import CalamineWorkbook, SheetVisibleEnum

    documents = []
    with CalamineWorkbook.from_filelike(io.BytesIO(data)) as book:
        for sheet in book.sheets_metadata:
            if sheet.visible == SheetVisibleEnum.Visible:
                cells = book.get_sheet_by_name(sheet.name, load_merged_cells=False)
                rows = cells.to_python(skip_empty_area=False)
                documents += _documents(rows, columns, {"sheet": sheet.name}, is_separated=False)
    return documents


def _documents(
    table: Iterable[Sequence[Any]],
    columns: Sequence[str],
    place: dict[str, Any],
    *,
    is_separated: bool,
) -> list[Document]:
    rows: list[tuple[int, dict[int, Any]]] = []
    for number, row in enumerate(table, 1):
        if number > MAX_ROWS:
            raise ValueError(f"it has more than {MAX_ROWS:,} rows. Split it")
        if values := {at: value for at, cell in enumerate(row) if (value := _value(cell)) != ""}:
            rows.append((number, values))
    if not rows:
        return []
    start = _header_row([len(values) for _, values in rows[:_SAMPLE_ROWS]])
    names = {at: " ".join(str(value).split()) for at, value in rows[start][1].items()}
    requested = {column.casefold(): column for column in columns}
    keys = {
        at: requested[name.casefold()] for at, name in names.items() if name.casefold() in requested
    }
    chosen = {
        key: {number: _stored(values[at]) for number, values in rows[start + 1 :] if at in values}
        for at, key in keys.items()
    }
    if is_separated:
        chosen = {key: typed_column(key, column) for key, column in chosen.items()}
    above = rows[:start] if rows[start + 1 :] else rows  # a lone row is no header
    title = "\n".join(" ".join(map(str, values.values())) for _, values in above)
    documents: list[Document] = [{"text": title, "metadata": dict(place)}] if title else []
    for number, values in rows[start + 1 :]:
        lines = [
            f"{names[at]}: {each}" if at in names else str(each) for at, each in values.items()
        ]
        fields = {key: column[number] for key, column in chosen.items() if number in column}
        documents.append({"text": "\n".join(lines), "metadata": fields | place | {"row": number}})
    return documents


def _header_row(widths: Sequence[int]) -> int:
    """Return the first row that is about as full as most; titles and notes precede it."""
    usual = sorted(widths)[len(widths) * 3 // 4]
    return next(at for at, width in enumerate(widths) if width > usual / 2 or width >= usual)


def _stored(value: Any) -> Any:
    return value.value if isinstance(value, Formatted) else value


def _value(cell: Any) -> Any:
    if isinstance(cell, Formatted):
        return cell._replace(value=_value(cell.value))
    if isinstance(cell, datetime.datetime) and cell.time() == datetime.time():
        cell = cell.date()
    if isinstance(cell, float) and math.isfinite(cell):
        return int(cell) if cell.is_integer() else float(f"{cell:.15g}")  # as Excel shows it
    if isinstance(cell, int):
        return cell
    return "" if cell is None else str(cell).strip()


# Parse CSV numbers in any locale's format, so that filters can compare them.


def _pattern(point: str, thousands: str) -> re.Pattern[str]:
    whole = rf"0|[1-9]\d{{0,14}}|[1-9]\d{{0,2}}(?:[{thousands}' ]\d{{3}}){{1,4}}"  # 007 is a code
    return re.compile(rf"(-?(?:{whole}))(?:[{point}](\d+))?([eE][+-]\d\d?)?", re.A)


_STYLES = (_pattern(".", ","), _pattern(",", "."))


def typed_column(name: str, cells: Mapping[int, str]) -> dict[int, str | int | float]:
    """Parse a column's numbers, by row; the whole column determines the decimal separator.

    >>> typed_column("price", {2: "1.234", 3: "9,5", 4: "n/a"})
    {2: 1234, 3: 9.5, 4: 'n/a'}

    Raises:
        ValueError: The column's number format is ambiguous.
    """
    readings = [{row: _read(text, style) for row, text in cells.items()} for style in _STYLES]
    failures = [sum(isinstance(value, str) for value in each.values()) for each in readings]
    if failures[0] == failures[1]:
        for row, text in cells.items():
            if readings[0][row] != readings[1][row]:
                raise ValueError(
                    f'"{text}" in row {row} of column {name} could contain a decimal separator or '
                    "a thousands separator. Save the table as .xlsx, or without thousands "
                    "separators and with four decimal places"
                )
    return readings[failures.index(min(failures))]


def _read(text: str, style: re.Pattern[str]) -> str | int | float:
    match = style.fullmatch(unicodedata.normalize("NFKC", text).replace("−", "-"))
    if match is None:
        return text
    whole = re.sub(r"[^\d-]", "", match[1])
    return float(f"{whole}.{match[2] or 0}{match[3] or ''}") if match[2] or match[3] else int(whole)


# Excel's number formats and merged cells, which change what a sheet displays.

_MERGED = re.compile(rb"""mergeCell\s+ref=["']([A-Z]{1,3})(\d+):[A-Z]+(\d+)""")
_TOKEN = re.compile(r'"([^"]*)"|\\(.)|\[\$([^\]-]*)[^\]]*\]|\[[^\]]*\]|[_*].|(General|.)')


class Formatted(NamedTuple):
    """A stored number and its displayed text."""

    value: Any
    shown: str

    def __str__(self) -> str:
        """Return both, so that a search finds either."""
        return f"{self.value} ({self.shown})"


def shown_rows(sheet: Any, longest_label: int) -> Iterator[list[Any]]:
    """Yield the rows of a read-only sheet; a label that is merged downward is in each of them."""
    from openpyxl.utils import column_index_from_string

    merged: dict[int, dict[int, int]] = defaultdict(dict)
    with sheet._get_source() as source:  # a read-only sheet does not list its merged cells
        for column, first, last in _MERGED.findall(source.read()):
            merged[int(first)][column_index_from_string(column.decode()) - 1] = int(last)
    labels: list[tuple[int, int, Any]] = []
    for number, cells in enumerate(sheet.iter_rows(), 1):
        row = list(map(_shown, cells))
        labels = [each for each in labels if each[1] >= number]
        if any(each is not None for each in row):
            for at, _, label in labels:
                row += [None] * (at + 1 - len(row))
                row[at] = label
        for at, last in merged.get(number, {}).items():
            # a repeated amount would be counted twice
            is_label = at < len(cells) and cells[at].data_type != "n"
            if is_label and len(str(row[at])) <= longest_label:
                labels.append((at, last, row[at]))
        yield row


def _shown(cell: Any) -> Any:
    try:
        text = type(cell.value) in (int, float) and formatted(cell.value, cell.number_format)
    except IndexError:  # the file lacks the cell's style
        text = ""
    return Formatted(cell.value, text) if text and text != str(cell.value) else cell.value


def formatted(number: float, format: str) -> str:
    """Return a number, unrounded, with its format's percent sign, unit or leading zeros, if any.

    >>> formatted(0.15, "0%"), formatted(1067, "00000"), formatted(4.5, "#,##0.00 [$€-407]")
    ('15%', '01067', '4.5 €')
    """
    if format == "General" or re.search(r"\[[<>=]", format):
        return ""
    digits, text = "", ""
    for *literals, code in _TOKEN.findall(format):
        if code == ";":
            break
        if code in ("General", *"0#?.,"):
            digits, text = digits + code, text + "\0"
        else:
            text += "".join(literals) + code
            number *= 100 if code == "%" else 1
    if set(digits) == {"0"} and str(number).isdigit() and len(str(number)) <= len(digits):
        padded = iter(str(number).zfill(len(digits)))
        return re.sub("\0", lambda _: next(padded), text).strip()
    around = re.split("\0+", text.strip())
    if len(around) != 2 or not any(around):  # also fractions and exponents
        return ""
    thousands = len(digits) - len(digits.rstrip(","))
    return f"{around[0]}{number / 1000**thousands:.15g}{around[1]}"
