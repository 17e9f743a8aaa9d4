"""What is asked of a reading, and what comes of it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model.errors import BadRows
from vgd_kernel.model.guard import NO_GUARD, Guard

if TYPE_CHECKING:
    import pandas as pd

Format = Literal["", "csv", "excel", "parquet", "feather", "json", "jsonl", "sqlite"]
ColumnType = Literal["", "text", "number", "date", "boolean", "duration"]
DateOrder = Literal["", "dmy", "mdy", "ymd"]

_QUOTED_CHARACTERS = 40


class TableError(FieldError):
    """A file cannot be read as a table, or a table not be written."""

    def __init__(self, text: str, *, field: str = "path") -> None:
        """Keep the text, and the field of the form that can mend it."""
        super().__init__(text, field=field)


@dataclass(frozen=True, slots=True)
class Options:
    """What a person has set; what is empty or None is guessed.

    Attributes:
        format: Of the files.
        encoding: Of text files; a byte order mark counts before it.
        separator: One character; a space stands for any run of spaces.
        is_quoted: Quotation marks enclose cells, and are no part of them.
        decimal: The decimal mark; every other mark between digits groups thousands.
        date_order: Of day, month and year in a date that does not begin with four digits.
        header_row: Number of the first row of the header, from 1; 0: there is none.
        header_rows: How many rows the header has.
        footer_rows: How many rows at the end are left out, empty ones not counted.
        sheet: Sheet of a workbook, table of a database, or key of a JSON object.
        types: By column.
        is_strict: A cell or row that does not fit is an error, not a warning.
        joins_columns: Files may have different columns.
        file_column: Name of a column that gets the name of each row's file.
        most_rows: A preview may stop after so many.
        storage: Arguments of fsspec's file system for S3.
        guard: Is asked about each file and host.
        progress: Gets what is going on, for people; what it raises ends the reading.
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
    sheet: str = ""
    types: Mapping[str, ColumnType] = field(default_factory=dict)
    is_strict: bool = False
    joins_columns: bool = False
    file_column: str = ""
    most_rows: int | None = None
    storage: Mapping[str, Any] = field(default_factory=dict, repr=False)
    progress: Callable[[str], None] = lambda text: None
    guard: Guard = NO_GUARD


@dataclass(slots=True)
class Rule:
    """How the cells of a column became its values.

    Attributes:
        kind: What it holds; ``native``: the file has said so itself.
        steps: Regular expressions with their replacements, applied to the texts first.
        decimal: The decimal mark, where a cell has one or groups its digits.
        thousands: The marks that group digits.
        unit: The currency or percent sign beside the numbers.
        is_percent: The numbers were divided by 100.
        formats: Of dates, as ``strptime`` takes them.
        order: Of day and month, where the formats have an order that could be another.
        blanks: Texts that were left out as no value.
        words: Of booleans, in small letters.
        has_own_values: Some cells were numbers, dates or booleans of the file's own.
        is_mixed: Values had to be made of those, or of texts beside them.
        doubt: The field that has to be set before the column can be more than text.
        is_settled: Other columns have settled such a doubt.
        caveat: A warning about the values, which goes on from the column's name.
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


@dataclass(slots=True)
class Outline:
    """What surrounds the data in a text or a sheet; exported code checks that it is still there.

    Attributes:
        start: How many rows are above the header.
        width: Cells of the widest row.
        header: Its rows.
        footer: The rows that were skipped at the end, without the empty ones.
        totals: ``sum`` or ``mean`` by column, where the first of those rows has that figure.
    """

    start: int = 0
    width: int = 0
    header: Sequence[Sequence[Any]] = ()
    footer: Sequence[Sequence[Any]] = ()
    totals: dict[str, str] = field(default_factory=dict)


@dataclass(slots=True)
class Reading:
    """What was found in a file, filled in while it is read.

    Attributes:
        frame: The table, at the end.
        guesses: By field of the form, what was taken for it.
        sheets: What else could be read of the file.
        notes: What was left out or changed on purpose, a sentence each.
        warnings: What did not fit or could not be told, a sentence each.
        rules: By column.
        arguments: For pandas's own reader of the format.
        outline: Of a text or a sheet.
        irregularity: Why no plain call of pandas gives the same table; empty when one does.
        has_empty_rows: Rows of empty cells were left out between the others.
        is_cut: It has stopped at `Options.most_rows`.
        files: Names of the files that were read.
    """

    frame: pd.DataFrame = field(init=False)
    guesses: dict[str, str] = field(default_factory=dict)
    sheets: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    rules: dict[str, Rule] = field(default_factory=dict)
    arguments: dict[str, Any] = field(default_factory=dict)
    outline: Outline = field(default_factory=Outline)
    irregularity: str = ""
    has_empty_rows: bool = False
    is_cut: bool = False
    files: list[str] = field(default_factory=list)

    def misfit(
        self, options: Options, seen: str, outcome: str, rows: Callable[[], BadRows]
    ) -> None:
        """Warn of a cell or row that does not fit, and say what became of it.

        ``rows`` returns the rows for the error of a strict reading.

        Raises:
            TableError: The reading is strict.
        """
        if options.is_strict:
            error = TableError(
                f'{seen}. Fix the file, or set "On invalid cell or row" to "Warn and continue".',
                field="onMisfit",
            )
            error.bad_rows = rows()
            raise error
        self.warnings.append(f"{seen}; {outcome}.")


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
