"""The table reader's settings (`Options`), result (`Reading`) and error message helpers.

`Rule` and `Outline` record how a file was parsed, so that exported code can do the same.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import field
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model.errors import BadRows
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard
from vgd_kernel.toolkit.values.row_numbers import Jumps

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.tables.column_cache import ColumnCache
    from vgd_kernel.features.tables.formats.areas import Area
    from vgd_kernel.features.tables.formats.sources import Source

Format = Literal["", "csv", "excel", "parquet", "feather", "json", "jsonl", "sqlite"]
ColumnType = Literal["", "text", "number", "integer", "float", "date", "day", "boolean", "duration"]
DateOrder = Literal["", "dmy", "mdy", "ymd"]

TABLE_SUFFIXES = (
    ".csv", ".tsv", ".tab", ".xlsx", ".xlsm", ".xlsb", ".xls", ".ods", ".parquet", ".pq",
    ".feather", ".arrow", ".jsonl", ".ndjson", ".csv.gz", ".tsv.gz", ".jsonl.gz", ".csv.zip",
)  # fmt: skip
"""Dropped files that become a *read table* node; JSON and plain text are imported as flows."""

SUFFIXES: dict[str, Format] = {
    **dict.fromkeys((".csv", ".tsv", ".tab", ".txt"), "csv"),
    **dict.fromkeys((".xlsx", ".xlsm", ".xlsb", ".xls", ".ods"), "excel"),
    **dict.fromkeys((".sqlite", ".sqlite3", ".db"), "sqlite"),
    ".parquet": "parquet", ".pq": "parquet", ".feather": "feather", ".arrow": "feather",
    ".json": "json", ".jsonl": "jsonl", ".ndjson": "jsonl",
}  # fmt: skip

ROW_KEYS = {"data", "items", "results", "result", "records", "rows", "value", "hits", "features"}
"""The usual keys of the rows in JSON. An empty list there is a table, and not a cell."""

KEEP_TYPES = '"Keep the source\'s types"'
_QUOTED_CHARACTERS = 40


class TableError(FieldError):
    """A table file cannot be read or written; ``field`` is the form field to fix."""

    def __init__(self, text: str, *, field: str = "path") -> None:
        super().__init__(text, field=field)


@dataclass(frozen=True, slots=True)
class Comparison:
    """A later step's comparison with a missing value marker.

    Attributes:
        columns: The names that it uses, in lowercase because SQL ignores case; None for all.
    """

    marker: str
    columns: tuple[str, ...] | None

    def includes(self, column: str) -> bool:
        return self.columns is None or column.lower() in self.columns


@dataclass(frozen=True, slots=True)
class Options:
    """The reader's settings; empty or None values are detected.

    Attributes:
        encoding: The text encoding; a byte order mark overrides it.
        separator: One character; a space matches any run of spaces.
        is_quoted: Quotes enclose cells and are not part of them.
        decimal: The decimal separator; any other mark between digits separates thousands.
        date_order: The field order in a date that does not begin with four digits.
        header_row: The 1-based number of the first header row; 0 for no header.
        footer_rows: The number of nonempty rows to skip at the end.
        is_footer_guessed: The reader chose that number, so it confirms nothing.
        checks_totals: Subtotals are skipped, and wrong totals refused. A sample cannot add up.
        sheet: Sheet of a workbook, table of a database, or key of a JSON object; ``*`` for all
            sheets.
        table: The name of an Excel table, or a defined name.
        cell_range: The part of a sheet to read, such as ``B3:F20``.
        types: By column, a `ColumnType` or a decimal type; see `digits_of`.
        na_values: The markers for a missing value in any column.
        comparisons: Their text columns keep the marker, unless it is in ``na_values``.
        keeps_types: No string is converted or trimmed unless its column has a type in ``types``.
        is_strict: An invalid cell or row is an error, not a warning.
        merged_once: The columns in which a merged number fills only its first row.
        joins_columns: Files may have different columns.
        file_column: The name of an added column with each row's file name.
        most_rows: A row limit for previews.
        max_bytes: A lower limit for the unpacked size, which applies to all formats.
        storage: Arguments of fsspec's file system for S3.
        headers: Are sent to the server of an HTTP URL, and to no other.
        guard: Checks access to each file and host.
        progress: Receives progress messages; raising from it aborts the read.
        cache: Keeps what is parsed from large CSV files. It is loaded on its first use.
    """

    format: Format = ""
    encoding: str = ""
    separator: str = ""
    is_quoted: bool = True
    decimal: str = ""
    date_order: DateOrder = ""
    header_row: int | None = None
    header_rows: int | None = None
    footer_rows: int | None = None
    is_footer_guessed: bool = False
    checks_totals: bool = True
    sheet: str = ""
    table: str = ""
    cell_range: str = ""
    types: Mapping[str, str] = field(default_factory=dict)
    na_values: tuple[str, ...] = ()
    comparisons: tuple[Comparison, ...] = ()
    keeps_types: bool = False
    is_strict: bool = False
    merged_once: tuple[str, ...] = ()
    joins_columns: bool = False
    file_column: str = ""
    most_rows: int | None = None
    storage: Mapping[str, Any] = field(default_factory=dict, repr=False)
    progress: Callable[[str], None] = lambda text: None
    guard: Guard = NO_GUARD
    max_bytes: int | None = None
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    cache: ColumnCache | None = field(default=None, repr=False)

    def infers(self, column: str) -> bool:
        """Return whether the reader chooses a column's type."""
        return not (self.keeps_types or self.types.get(column))


@dataclass(slots=True)
class Rule:
    """The parsing rule that turned a column's cells into values.

    Attributes:
        kind: The column's type; ``native`` if the file declares it.
        steps: Regular expressions with replacements, applied to the strings first.
        decimal: The decimal separator, if a cell has one or groups its digits.
        unit: The currency or percent sign beside the numbers.
        is_percent: The numbers were divided by 100.
        formats: The ``strptime`` formats of dates.
        order: The day and month order, if the formats could have another.
        blanks: Strings that were treated as missing.
        words: Maps lowercase words to booleans.
        has_own_values: Some cells were natively typed numbers, dates or booleans.
        is_mixed: Those cells, or strings among them, had to be converted.
        doubt: The field that must be set before an ambiguous column can be parsed.
        is_settled: Other columns resolved that ambiguity.
        caveat: A warning about the values, to follow the column's name.
        is_caveat_accepted: It follows from the type that the user has set, so it is only a note.
    """

    kind: Literal["text", "number", "date", "boolean", "duration", "native"] = "text"
    steps: list[tuple[str, str]] = field(default_factory=list)
    decimal: str = ""
    thousands: str = ""
    unit: str = ""
    is_percent: bool = False
    formats: list[str] = field(default_factory=list)
    order: DateOrder = ""
    blanks: list[str] = field(default_factory=list)
    words: dict[str, bool] = field(default_factory=dict)
    has_own_values: bool = False
    is_mixed: bool = False
    doubt: Literal["", "decimal", "dateOrder"] = ""
    is_settled: bool = False
    caveat: str = ""
    is_caveat_accepted: bool = False


@dataclass(slots=True)
class Outline:
    """The rows around the data of a text or sheet, which exported code verifies.

    Attributes:
        start: The number of rows above the header.
        width: The number of cells in the widest row.
        footer: The nonempty rows that were skipped at the end.
        totals: ``sum`` or ``mean`` by column, where the first footer row has that value.
        last_subtotal: The last row above the footer, if it was skipped as a subtotal.
    """

    start: int = 0
    width: int = 0
    header: Sequence[Sequence[Any]] = ()
    footer: Sequence[Sequence[Any]] = ()
    totals: dict[str, str] = field(default_factory=dict)
    last_subtotal: Sequence[Any] = ()


class FilePart(NamedTuple):
    """A file or sheet that is part of a table; ``jumps`` has its row numbers in a spreadsheet."""

    file: str
    sheet: str
    row_count: int
    jumps: Jumps


@dataclass(slots=True)
class Reading:
    """The result of reading a file, filled in as the reader proceeds.

    Attributes:
        frame: The table; set last.
        guesses: The detected settings, by form field.
        sheets: The sheets or tables in the file.
        tables: The Excel tables and defined names in a workbook.
        area: The part of the sheet that was read, unless it is all of it.
        sheet_choice: Words for the status if the reader chose one of several sheets or tables.
        assumed_encoding: The code page that was detected, with a word that depends on it.
        notes: Sentences about deliberate omissions and changes.
        warnings: Sentences about invalid or ambiguous data.
        rules: Parsing rules by column.
        empty_texts: The columns without values that the source declares as text.
        spellings: By column, the distinct strings of declared text that was converted.
        fractions: By column of inferred floats, the result of `fractions_of`.
        merged_rows: By column, the sheet's rows that repeat a merged number.
        repeats: The same rows of the whole table, as bitmaps.
        units: By column, the unit in a skipped row or in a number format.
        arguments: Arguments for pandas' reader of the format.
        footer_without_total: The number of footer rows if the withheld total turns out to be data.
        footer_warnings: The warnings about the last rows in that case.
        outline: The rows around the data of a text or sheet.
        irregularity: Why no plain pandas call gives the same table; empty if one does.
        is_cut: Reading stopped at `Options.most_rows`.
        bytes_read: How much of a UTF-8 text file that took; None for all of it.
        files: The names of the files that were read.
        lines: The line or sheet row of each row; empty unless it is one text file or sheet.
        spreadsheet_rows: The row numbers in a spreadsheet, if cells with line breaks make them
            differ from ``lines``.
        parts: The files or sheets whose rows the table has, in their order.
        followers: The next files, if ``frame`` ends with their rows. Their own readings have only
            ``guesses``, ``lines`` and remarks.
    """

    frame: pd.DataFrame = field(init=False)
    guesses: dict[str, str] = field(default_factory=dict)
    sheets: list[str] = field(default_factory=list)
    tables: list[str] = field(default_factory=list)
    area: Area | None = None
    sheet_choice: str = ""
    assumed_encoding: str = ""
    notes: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    rules: dict[str, Rule] = field(default_factory=dict)
    spellings: dict[str, Any] = field(default_factory=dict)
    empty_texts: set[str] = field(default_factory=set)
    fractions: dict[str, set[str]] = field(default_factory=dict)
    merged_rows: dict[str, set[int]] = field(default_factory=dict)
    repeats: dict[str, bytes] = field(default_factory=dict)
    units: dict[str, str] = field(default_factory=dict)
    arguments: dict[str, Any] = field(default_factory=dict)
    footer_without_total: int = 0
    footer_warnings: list[str] = field(default_factory=list)
    outline: Outline = field(default_factory=Outline)
    irregularity: str = ""
    is_cut: bool = False
    bytes_read: int | None = None
    files: list[str] = field(default_factory=list)
    lines: Sequence[int] = ()
    spreadsheet_rows: Sequence[int] = ()
    parts: Sequence[FilePart] = ()
    followers: Sequence[tuple[Source, Reading]] = ()

    @property
    def has_types(self) -> bool:
        """Whether the format tells text from other values, as all but CSV do."""
        return self.guesses.get("format") != "csv"


def digits_of(column_type: str) -> tuple[int, int] | None:
    """Return the precision and scale of a type such as ``decimal(12,2)``; None for other types."""
    match = re.fullmatch(r"(?i)decimal ?\((\d\d?), ?(\d\d?)\)", column_type)
    precision, scale = map(int, match.groups()) if match else (0, 0)
    return (precision, scale) if max(scale, 1) <= precision <= 38 else None


def file_rows(
    rows: Mapping[int, Sequence[Any]], names: Sequence[str], *, count: int, column: str = ""
) -> BadRows:
    """Return the cells of rows, given by their numbers in the file, for an error."""
    import pandas as pd

    table = pd.DataFrame([list(row) for row in rows.values()], [n - 1 for n in rows], dtype=object)
    headings = [*names, *[""] * table.shape[1]][: table.shape[1]]
    table.columns = pd.Index([name or f"column {at}" for at, name in enumerate(headings, 1)])
    return BadRows(table, column, count)


def quoted(value: object) -> str:
    """Return a cell or a name for a message: on one line, short, in quotation marks."""
    text = " ".join(str(value)[: 4 * _QUOTED_CHARACTERS].split())
    return f'"{text[:_QUOTED_CHARACTERS]}{"…" if text[_QUOTED_CHARACTERS:] else ""}"'


def row_numbers(first: list[int], total: int) -> str:
    """Return ``rows 3, 8 and 12 more`` for the first of some rows."""
    more = f" and {total - len(first):,} more" if total > len(first) else ""
    return f"{'row' if total == 1 else 'rows'} {', '.join(map(str, first))}{more}"


def listed(names: list[str], most: int = 8) -> str:
    """Return the first names for a message."""
    more = f" and {len(names) - most:,} more" if names[most:] else ""
    return ", ".join(map(quoted, names[:most])) + more
