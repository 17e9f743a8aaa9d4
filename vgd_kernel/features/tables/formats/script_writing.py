"""Plain pandas functions that write table files, copied into exported scripts."""

import datetime
import itertools
import json
import re
import sqlite3
import zipfile
from decimal import Decimal
from pathlib import Path
from typing import Any

import pandas as pd
from pandas.io.common import get_handle  # type: ignore[import-not-found]  # not in the stubs

from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    as_objects,
    held_columns,
    to_arrow,
)
from vgd_kernel.features.tables.pandas_helpers.strings import for_json, spell_cell, spell_cells
from vgd_kernel.features.tables.stored_times import (
    fits_float,
    with_stored_time_format,
    zone_conflicts,
)

FORMULA = r"^('+[=+\-@\t\r]|[=@\t\r]|[+\-](?s:.))"
"""Matches the start of a cell that a spreadsheet would evaluate (OWASP, "CSV Injection"), or that
is already escaped. It is prefixed with an apostrophe, which *read table* removes. A lone sign is no
formula. Arrow runs this pattern too, and has no lookahead; with a class for white space, pandas
would match each cell in Python instead."""

GUARD = r"'\1"

NUMBER_KINDS = ("decimal", "floating", "integer", "mixed-integer-float")

EXCEL_ROWS = 1_048_575
EXCEL_COLUMNS = 16_384
EXCEL_CHARACTERS = 32_767
EXACT_IN_EXCEL = 10**15


def plain(frame: pd.DataFrame) -> pd.DataFrame:
    """Return a table with a named index as columns, and with string column names."""
    names = [name for name in frame.index.names if name is not None]
    frame = frame.reset_index(drop=all(name in frame.columns for name in names))
    parts = [name if isinstance(name, tuple) else (name,) for name in frame.columns]
    labels = pd.Index([" ".join(map(str, each)) for each in parts])
    trimmed = labels.map(str.strip)
    return frame.set_axis(trimmed if trimmed.is_unique else labels, axis=1)


def write_arrow(frame: pd.DataFrame, path: str | Path, format: str) -> None:
    """Write Parquet or Feather."""
    from pyarrow import array, duration, feather, parquet

    write = parquet.write_table if format == "parquet" else feather.write_feather
    table = to_arrow(plain(frame))
    for at, field in enumerate(table.schema if format == "parquet" else ()):
        cells = table[at].to_pylist() if str(field.type) == "month_day_nano_interval" else []
        if cells and not any(x and (x.months or x.nanoseconds % 1000) for x in cells):
            spans = [x and x.days * 86_400_000_000 + x.nanoseconds // 1000 for x in cells]
            table = table.set_column(at, field.name, array(spans, duration("us")))
    write(table, path)


def duration_text(duration: datetime.timedelta) -> str:
    """Return a duration as spreadsheets read it: 30:00:00."""
    seconds, rest = divmod(abs(duration) // datetime.timedelta(microseconds=1), 10**6)
    clock = f"{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}"
    fraction = f".{rest:06}{getattr(abs(duration), 'nanoseconds', 0):03}"
    sign = "-" if duration.days < 0 else ""
    return sign + clock + fraction.rstrip("0").rstrip(".")


def cells_of(column: pd.Series) -> list[Any]:
    """Return Python's values, with None for an empty cell."""
    if str(column.dtype).lower() == "float32":  # else 0.1 becomes 0.10000000149011612
        column = column.astype("float32").astype("str").astype("float64")
    return list(column.astype(object).where(column.notna(), None))


def formula_count(column: pd.Series) -> int:
    """Return the number of cells that a CSV file escapes; negative numbers are none of them."""
    if column.dtype.kind not in "OU":
        return 0
    kind = pd.api.types.infer_dtype(getattr(column.dtype, "categories", column))
    if kind in NUMBER_KINDS or kind.startswith(("bytes", "timedelta")):
        return 0
    if kind in ("mixed", "mixed-integer"):
        column = spell_cells(column)
    return int(column.astype("string").str.match(FORMULA).sum())


def for_csv(
    frame: pd.DataFrame, decimal: str = ".", *, escape_formulas: bool = True
) -> pd.DataFrame:
    """Return a table in which durations are hours and, by default, no text is a formula."""
    table: pd.DataFrame = as_objects(plain(frame))
    for name, column in table.items():
        if column.dtype.kind in ("iuf" if decimal == "." else "iu"):
            continue
        kind = pd.api.types.infer_dtype(getattr(column.dtype, "categories", column))
        if kind in ("decimal", "mixed", "mixed-integer"):
            table[name] = column = spell_cells(column)
        if kind.startswith("timedelta"):
            table[name] = column.map(duration_text, na_action="ignore")
        elif kind in NUMBER_KINDS:
            if decimal != "." and column.dtype not in ("float64", "int64"):
                table[name] = column.astype("string").str.replace(".", decimal)
        elif escape_formulas and formula_count(column):
            table[name] = column.astype("string").str.replace(FORMULA, GUARD, regex=True)
    if not escape_formulas:
        return table
    return table.set_axis(table.columns.astype(str).str.replace(FORMULA, GUARD, regex=True), axis=1)


def json_text(frame: pd.DataFrame, *, lines: bool = False) -> str:
    """Return a list of rows, or a row on each line."""
    frame = as_objects(plain(frame))
    encode = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode
    names, columns = list(frame), [map(for_json, cells_of(cells)) for _, cells in frame.items()]
    rows = (encode(dict(zip(names, row, strict=True))) for row in zip(*columns, strict=True))
    return "".join(f"{row}\n" for row in rows) if lines else f"[{','.join(rows)}]"


def write_text(text: str, path: str | Path, encoding: str = "utf-8") -> None:
    """Write text, compressed if the file extension calls for it."""
    with get_handle(path, "wb", compression="infer", is_text=False) as file:
        file.handle.write(text.encode(encoding))


def sql_name(name: str) -> str:
    """Return the name of a table or a column as SQL quotes it."""
    return '"' + name.replace('"', '""') + '"'


def refuse_changed_cells(column: pd.Series, stored: str) -> None:
    """Stop if a numeric column of SQLite would change a code such as 007, or round a number."""
    if column.dtype.kind == "f" or not stored or re.search("(?i)CHAR|CLOB|TEXT|BLOB|ANY", stored):
        return
    largest = 2**53 if re.search("(?i)REAL|FLOA|DOUB", stored) else 2**63 - 1
    if column.dtype.kind in "bM" or (column.dtype.kind == "i" and largest > 2**53):
        return
    for cell in cells_of(column):
        text = str(cell)
        is_long = re.fullmatch(r"-?[0-9]{16,}", text) and abs(int(text)) > largest
        if re.fullmatch(r"[-+]?[0-9]*[.][0-9]+([eE][-+]?[0-9]{1,3})?", text):
            is_long = not fits_float(Decimal(text))
        if is_long or (isinstance(cell, str) and changes_as_number(cell)):
            raise ValueError(
                f'column "{column.name}" is stored as {stored}, which would change {text}. Set '
                'its type to text in "read table" and write to a new table, or convert it with '
                "rule.to_number()"
            )


def changes_as_number(text: str) -> bool:
    """Return whether SQLite takes text for a number that is spelled differently, such as 3.10."""
    if not re.fullmatch(r"\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?\s*", text, re.ASCII):
        return False
    return not re.fullmatch(r"-?[1-9]\d*|0", text) and text != repr(float(text)).removesuffix(".0")


def type_conflicts(column: pd.Series, stored: str) -> list[str]:
    """Return a warning if SQLite would store numbers as text."""
    if re.search("(?i)CHAR|CLOB|TEXT", stored) and column.dtype.kind in "biuf" and column.count():
        return [
            f'Column "{column.name}" is stored as {stored}, so the new numbers become text, and 10 '
            'sorts before 9. Set its type in "read table", and write to a new table.'
        ]
    return []


def table_for(name: str, database: sqlite3.Connection) -> str:
    """Return a table name that differs from those written for other names, ignoring case.

    A comment in each table's definition has the name that was asked for.
    """
    query = "SELECT sql FROM sqlite_master WHERE type = 'table' AND name = ? COLLATE NOCASE"
    table, numbers = name, itertools.count(2)
    while row := database.execute(query, [table]).fetchone():
        note = re.search(r'/[*] sheet ("[^/]*") [*]/', row[0])
        owner = json.loads(note[1]) if note else name
        is_renamed = not re.fullmatch(rf"{re.escape(owner)}( \(\d+\))?", table, re.IGNORECASE)
        if owner == name or is_renamed:
            break
        table = f"{name} ({next(numbers)})"
    return table


def write_rows(
    frame: pd.DataFrame, database: sqlite3.Connection, table: str, *, appends: bool = False
) -> list[str]:
    """Fill a table in one transaction, unlike ``to_sql``, and return warnings."""
    declared = held_columns(frame := plain(frame))
    frame, sheet = as_objects(frame), table
    if frame.columns.empty:  # an empty list of rows cannot define a table, so keep the stored one
        table = sql_name(table_for(sheet, database))
        if not appends and database.execute(f"PRAGMA table_info({table})").fetchall():
            database.execute(f"DELETE FROM {table}")  # noqa: S608 - the name is quoted
        return []
    if len({name.encode().lower() for name in frame.columns}) < frame.shape[1]:
        raise ValueError("two columns have the same name, apart from case. Rename one of them")
    kinds = {"i": "INTEGER", "u": "INTEGER", "b": "BOOLEAN", "f": "REAL", "M": "TIMESTAMP"}
    contents = {name: pd.api.types.infer_dtype(frame[name]) for name in frame.columns}
    for at, kind in declared.items():  # a column without values has its type too
        if match := re.match(r"date|decimal|\w*binary", str(kind)):
            contents[frame.columns[at]] = "bytes" if "binary" in match[0] else match[0]
    types = {n: {"bytes": "BLOB", "date": "DATE"}.get(x, "TEXT") for n, x in contents.items()}
    columns = [f"{sql_name(n)} {kinds.get(frame[n].dtype.kind, types[n])}" for n in frame.columns]
    rows = (
        [x if isinstance(x, int | float | bytes | None) else str(spell_cell(x)) for x in row]
        for row in zip(*(cells_of(cells) for _, cells in frame.items()), strict=True)
    )
    database.execute("BEGIN IMMEDIATE")
    table, notes = sql_name(table_for(sheet, database)), []
    if table != sql_name(sheet):
        notes.append(
            f"The table is named {table}, because SQLite ignores the case of names, and the file "
            f"has another table like {sql_name(sheet)}. Choose another name."
        )
    if not appends and not notes:
        query = "SELECT name FROM sqlite_master WHERE name = ?1 COLLATE NOCASE AND name != ?1"
        for (other,) in database.execute(query, [sheet]).fetchall():
            notes.append(f'Table "{other}" was replaced by {table}, because SQLite ignores case.')
    if not appends:
        database.execute(f"DROP TABLE IF EXISTS {table}")
    owner = json.dumps(sheet).replace("/", r"\u002f")
    definition = f"/* sheet {owner} */ ({', '.join(columns)})"
    database.execute(f"CREATE TABLE IF NOT EXISTS {table} {definition}")
    times = {}
    for _, name, stored, *_ in database.execute(f"PRAGMA table_info({table})").fetchall():
        for own in (own for own in frame.columns if own.lower() == name.lower()):
            refuse_changed_cells(frame[own], stored)
            notes += type_conflicts(frame[own], stored)
            if contents[own].startswith("date"):
                times[list(frame).index(own)] = sql_name(own)
                notes += zone_conflicts(frame[own].dropna(), database, table, sql_name(own))
            if stored == "TEXT" and contents[own] == "decimal":
                notes.append(
                    f'Column "{own}" has decimals, which were stored as exact text. SQL sorts and '
                    f"compares them as numbers only with CAST({sql_name(own)} AS REAL)."
                )
    rows, warnings = with_stored_time_format(rows, database, table, times)
    names, places = ", ".join(map(sql_name, frame.columns)), ", ".join("?" * len(columns))
    database.executemany(f"INSERT INTO {table} ({names}) VALUES ({places})", rows)  # noqa: S608 - names are quoted
    return warnings + notes


def is_locked_workbook(path: Path) -> bool:
    """Return whether a file is a compound document, as is a workbook with a password."""
    if not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\xd0\xcf\x11\xe0"


def refuse_other_sheets(path: str, title: str) -> None:
    """Stop before a workbook is replaced that has more than this sheet."""
    if is_locked_workbook(Path(path)):
        raise ValueError(f"{path} has a password or an old format, so its sheets would be deleted")
    if zipfile.is_zipfile(path):
        with pd.ExcelFile(path, "openpyxl") as book:
            if book.sheet_names != [title]:
                raise ValueError(f"{path} has other sheets, which plain pandas would damage")


def formatted_width(cells: list[Any], code: str) -> int:
    """Return the characters that the widest number needs in a format, which else shows ###."""
    largest = max((abs(cell) for cell in cells if isinstance(cell, int | float)), default=0)
    digits = f"{largest * 100 if '%' in code else largest:,.0f}"
    return len(digits) + len(re.sub(r'[#,"]', "", code))


def write_workbook(
    frame: pd.DataFrame, path: Any, title: str, epoch: Any = None, *, formats: Any = None
) -> None:
    """Write one sheet with a bold, frozen header, fitted widths, and number formats by column."""
    from openpyxl import Workbook
    from openpyxl.cell import WriteOnlyCell
    from openpyxl.cell.cell import ILLEGAL_CHARACTERS_RE
    from openpyxl.styles import Font
    from openpyxl.utils import get_column_letter

    frame = as_objects(plain(frame))
    if len(frame) > EXCEL_ROWS or frame.shape[1] > EXCEL_COLUMNS:
        raise ValueError(
            f"the table has {len(frame):,} rows and {frame.shape[1]:,} columns; Excel supports at "
            f"most {EXCEL_ROWS:,} and {EXCEL_COLUMNS:,}. Use Parquet or CSV"
        )
    columns = [for_excel(frame[name]) for name in frame.columns]
    book = Workbook(write_only=True)
    book.epoch = epoch or book.epoch
    sheet = book.create_sheet(title[:31])
    sheet.freeze_panes = "A2"
    formatted = {}  # one cell serves a whole column, since each row is written at once
    for at, (name, cells) in enumerate(zip(frame.columns, columns, strict=True), 1):
        width = max(len(str(cell)) for cell in (name, *cells[:200]))
        if code := (formats or {}).get(name):
            width = max(len(name), formatted_width(cells, code))
            formatted[at - 1] = WriteOnlyCell(sheet)
            formatted[at - 1].number_format = code
        sheet.column_dimensions[get_column_letter(at)].width = min(width, 60) + 3

    def text(value: str, **style: Any) -> Any:
        if "_x" in value:  # in the file, _x0041_ stands for "A"
            value = re.sub(r"_(?=x[0-9A-Fa-f]{4}_)", "_x005F_", value)
        value = ILLEGAL_CHARACTERS_RE.sub("\ufffd", value)
        if not (style or value.startswith(("=", "#"))):
            return value  # which is much faster than a cell
        cell = WriteOnlyCell(sheet, value)
        cell.data_type = "s"  # else "=…" is a formula, and "#N/A" an error
        for key, setting in style.items():
            setattr(cell, key, setting)
        return cell

    def exact(value: Any, cell: Any) -> Any:
        is_long = isinstance(value, float) and float(f"{value:.16g}") != value
        if not is_long and (cell is None or value is None):
            return value
        cell = cell or WriteOnlyCell(sheet)
        cell.value = str(value) if is_long else value  # openpyxl writes only 16 digits
        cell.data_type = "n"
        return cell

    sheet.append([text(name, font=Font(bold=True)) for name in frame.columns])
    for row in zip(*columns, strict=True):
        sheet.append(
            [
                text(x) if isinstance(x, str) else exact(x, formatted.get(at))
                for at, x in enumerate(row)
            ]
        )
    book.save(path)


def for_excel(column: pd.Series) -> list[Any]:
    """Return cells that Excel preserves; it has no time zones and only 15 digits."""
    if column.dtype.kind == "M":
        column = column.dt.tz_localize(None)
        if column.dt.normalize().equals(column):
            column = column.dt.date
    cells = cells_of(column)
    for at, cell in enumerate(cells):
        if getattr(cell, "microsecond", 0) > 999_000:  # Excel would round it up, maybe to a new day
            cells[at] = cell.replace(microsecond=999_000)
        if isinstance(cell, int | float):
            is_exact = abs(cell) < (EXACT_IN_EXCEL if isinstance(cell, int) else float("inf"))
        elif isinstance(cell, Decimal):
            is_quotient = cell.is_finite() and int(cell.as_tuple().exponent) <= -12  # as in "sql"
            is_exact = is_quotient or (cell.is_finite() and Decimal(f"{cell:.15g}") == cell)
            cells[at] = float(cell)
        elif isinstance(cell, datetime.timedelta | datetime.time):
            is_exact = not getattr(cell, "tzinfo", None)
        else:
            is_date = isinstance(cell, datetime.date) and not getattr(cell, "tzinfo", None)
            is_exact = cell is None or (is_date and cell.year >= 1900)
        if not is_exact:
            cells[at] = str(spell_cell(cell))
            if len(cells[at]) > EXCEL_CHARACTERS:
                raise ValueError(
                    f'row {at + 1}, column "{column.name}" has {len(cells[at]):,} '
                    f"characters; Excel supports at most {EXCEL_CHARACTERS:,}"
                )
    return list(cells)
