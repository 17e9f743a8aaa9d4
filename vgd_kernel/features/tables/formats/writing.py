"""Writes table files for *write table*, and generates the equivalent pandas code."""

from __future__ import annotations

import re
import shutil
import sqlite3
import threading
from bisect import bisect_left
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import pandas as pd
import pyarrow as pa
from pandas.io.common import get_handle  # type: ignore[import-not-found]  # not in the stubs

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables import pandas_helpers, stored_times
from vgd_kernel.features.tables.files.file_node import FORMATS
from vgd_kernel.features.tables.formats import script_writing
from vgd_kernel.features.tables.formats.options import (
    SUFFIXES,
    Format,
    Options,
    TableError,
    quoted,
)
from vgd_kernel.features.tables.formats.script_writing import (
    for_csv,
    formula_count,
    json_text,
    plain,
    refuse_other_sheets,
    write_arrow,
    write_rows,
    write_text,
)
from vgd_kernel.features.tables.formats.sources import suffix_of, without_secrets
from vgd_kernel.features.tables.formats.write_losses import (
    blanks,
    losses,
    merged_blanks,
    numeric_text_columns,
)
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.pandas_helpers import arrow_columns, strings
from vgd_kernel.features.tables.pandas_helpers.notation import numbers_beside_words
from vgd_kernel.features.tables.steps.table import PandasCode, Table, kind_of, literal
from vgd_kernel.features.tables.steps.warned_cells import cells as named_cells
from vgd_kernel.system.files import locked_folder
from vgd_kernel.system.sqlite import opened

if TYPE_CHECKING:
    from vgd_kernel.features.tables.reports.column_formats import ColumnFormat

_TEXT_FORMATS = ("csv", "json", "jsonl")
_READ_ONLY_SUFFIXES = (".xls", ".xlsb", ".xlsm", ".ods")
_NO_LABELS = "Row labels such as {} are not written. To keep them, call reset_index() first."

_MANY_ROWS = 2000
"""From here on, `csv_text` is worth its import."""

UPDATE_LOCK = threading.Lock()
"""Held while a file is read, changed and replaced, so that no node undoes another's work."""


@dataclass(frozen=True, slots=True)
class Style:
    """The write settings; see the fields of *write table*.

    Attributes:
        earlier_sheets: The sheets of the steps that were added before this one, in any file.
        run_sheets: The sheets that the steps of this run replace in the same file.
        appended_sheets: The sheets to which they append.
    """

    format: Format = ""
    separator: str = ""
    decimal: str = "."
    encoding: str = ""
    sheet: str = ""
    appends: bool = False
    partition_by: tuple[str, ...] = ()
    keeps_partitions: bool = False
    escapes_formulas: bool = True
    removes_partitions: bool = False
    adds_columns: bool = False  # when appending the records of an API, whose fields come and go
    keys: tuple[str, ...] = ()
    formats: tuple[ColumnFormat, ...] = ()
    date_format: str = ""
    template: str = ""
    earlier_sheets: tuple[str, ...] = ()
    run_sheets: tuple[str, ...] = ()
    appended_sheets: tuple[str, ...] = ()

    def of(self, name: str) -> Style:
        """Return the settings with defaults filled in for a file name.

        Raises:
            TableError: The extension does not identify a supported format, or a setting has no
                effect in the format.
        """
        suffix = suffix_of(name)
        format = self.format or SUFFIXES.get(suffix, "parquet" if self.partition_by else "")
        if not format or (format == "excel" and suffix in _READ_ONLY_SUFFIXES):
            raise TableError(
                f"{without_secrets(name)} has an unsupported file extension. Use .csv, .tsv, "
                ".xlsx, .parquet, .feather, .json, .jsonl or .sqlite."
            )
        if not self.escapes_formulas and format != "csv":
            raise TableError(
                f'"Escape formulas" applies only to CSV files, and {without_secrets(name)} is not '
                "one. Leave it on: other formats store text unchanged.",
                field="escapeFormulas",
            )
        if self.keys and format != "parquet":
            raise TableError(
                f'"Key columns" apply only to Parquet, and {without_secrets(name)} is another '
                'format. To update a database by key, use "sql".',
                field="keys",
            )
        if format == self.format:  # the form hides the fields of other formats, and keeps them
            self = replace(
                self,
                formats=self.formats if format == "excel" else (),
                template=self.template if format == "excel" else "",
                date_format=self.date_format if format in _TEXT_FORMATS else "",
            )
        if format != "excel" and (self.formats or self.template):
            field, title = (
                ("formats", "Column formats") if self.formats else ("template", "Template")
            )
            raise TableError(
                f'"{title}" applies only to Excel workbooks, and {without_secrets(name)} is not '
                "one. Clear it, or write an .xlsx file.",
                field=field,
            )
        if self.date_format and format not in _TEXT_FORMATS:
            raise TableError(
                f'"Date format" applies only to CSV and JSON, and {without_secrets(name)} stores '
                "dates as dates. Clear it. In a workbook, a template can format them.",
                field="dateFormat",
            )
        if suffix in (".tsv", ".tab"):
            usual = "\t"
        elif self.decimal == ",":
            usual = ";"
        else:
            usual = ","
        sheet = self.sheet or ("Sheet1" if format == "excel" else Path(name).stem)
        return replace(
            self,
            format=format,
            separator=self.separator or usual,
            encoding=self.encoding or "utf-8",
            sheet=sheet,
        )

    def extension_warnings(self, name: str) -> list[str]:
        """Return a warning if a file's extension stands for another format than the chosen one."""
        suffix = suffix_of(name)
        usual = SUFFIXES.get(suffix)
        # JSON Lines are often named .json
        also_fit = {".txt": _TEXT_FORMATS, ".json": ("jsonl",)}.get(suffix, ())
        if not (usual and self.format) or self.format in (usual, *also_fit):
            return []
        fitting = next(each for each, format in SUFFIXES.items() if format == self.format)
        return [
            f"The format is {FORMATS[self.format]}, but programs will open a {suffix} file as "
            f"{FORMATS[usual]}. Change the extension to {fitting}, or choose another format."
        ]

    def dated(self, frame: pd.DataFrame) -> pd.DataFrame:
        """Return a table whose dates are text in the date format, if one is set."""
        if not self.date_format:
            return frame
        from vgd_kernel.features.tables.formats.script_dates import with_date_format

        return with_date_format(frame, self.date_format)

    def arguments(self) -> dict[str, Any]:
        """Return the keyword arguments for ``to_csv``."""
        chosen = {"sep": self.separator, "decimal": self.decimal, "encoding": self.encoding}
        usual = {"sep": ",", "decimal": ".", "encoding": "utf-8"}
        return {"index": False} | {k: v for k, v in chosen.items() if v != usual[k]}


def write(
    frame: pd.DataFrame,
    name: str,
    style: Style,
    publishing: Publishing,
    options: Options,
    *,
    shown: str = "",
) -> list[str]:
    """Write a file atomically; return warnings. Errors call a temporary file ``shown``.

    Raises:
        TableError: It cannot be written; the file is unchanged.
    """
    has_labels = len(frame) and frame.index.dtype.kind not in "iu" and not any(frame.index.names)
    lost = [_NO_LABELS.format(quoted(frame.index[0]))] if has_labels else []
    frame, configured, style = plain(frame), style, style.of(name)
    shown = shown or without_secrets(name)
    if style.format in ("parquet", "feather"):
        for label, column in arrow_columns.zoned_times(frame).items():
            frame[label] = column
    is_update = style.appends or bool(style.keys) or style.format in ("excel", "sqlite")
    store = partial(_store, frame, style, configured)
    if not frame.columns.is_unique:
        duplicate = frame.columns[frame.columns.duplicated()][0]
        raise TableError(
            f"The table has two columns named {quoted(duplicate)}. Rename one of them."
        )
    refuse_mixed(frame, style, shown)
    if style.keys and len(frame):
        from vgd_kernel.features.tables.formats.upserting import check_keys

        check_keys(frame, style.keys)
    if style.format not in ("feather", "parquet"):
        _refuse_far_times(frame)
    lost += style.extension_warnings(name)
    lost += losses(frame, style.format)
    lost += merged_blanks(set(blanks(frame, style.format)))
    try:
        with ExitStack() as locks:
            if is_update:
                locks.enter_context(UPDATE_LOCK)
            if "://" in name:
                from vgd_kernel.features.tables.formats.buckets import upload

                return lost + upload(store, name, options, is_update=is_update)
            target = Path(name).expanduser()
            if target.exists() and not target.is_file():
                raise TableError(f"{name} is a folder or a device. Enter a file name.")
            if is_update:
                locks.enter_context(locked_folder(target.resolve().parent))
            if style.format == "sqlite" and target.exists():
                return lost + store(target, target)  # one transaction; other tables stay
            with publishing.replacing(target) as path:
                lost += store(target, path)
            return lost
    except UnicodeEncodeError as error:
        raise TableError(
            f"Could not write {shown}: {configured.encoding or 'its encoding'} cannot encode "
            f"{quoted(error.object[error.start])}. Use an encoding such as utf-8.",
            field="encoding",
        ) from None
    except (
        OSError,
        ValueError,
        TypeError,
        LookupError,
        OverflowError,
        NotImplementedError,
        sqlite3.Error,
    ) as error:
        reason = getattr(error, "strerror", None) or error
        if isinstance(error, pa.ArrowNotImplementedError) and style.format == "parquet":
            reason = next(_parquet_type_errors(frame), reason)
        raise TableError(f"Could not write {shown}: {reason}.") from error


def count_escaped(frame: pd.DataFrame, style: Style, *, has_header: bool) -> int:
    """Return how many of a table's cells get an apostrophe; ``style`` has its defaults."""
    if style.format != "csv" or not style.escapes_formulas:
        return 0
    frame = plain(frame).drop(columns=list(style.partition_by), errors="ignore")
    count = sum(formula_count(column) for _, column in arrow_columns.as_objects(frame).items())
    if has_header:
        count += formula_count(frame.columns.to_series())
    return count


def _parquet_type_errors(frame: pd.DataFrame) -> Iterator[str]:
    """Yield an error message for each column whose type Parquet does not support."""
    for name in frame:
        try:
            write_arrow(frame[[name]], pa.BufferOutputStream(), "parquet")
        except pa.ArrowNotImplementedError:
            yield f"Parquet has no type for column {quoted(name)}. Convert it to text"


def _refuse_far_times(frame: pd.DataFrame) -> None:
    """Raise `TableError` if a time zone moves an open end, such as 9999-12-31, out of range."""
    for name, column in frame.select_dtypes("datetimetz").items():
        try:
            is_far = column.min().year < 1 or column.max().year > 9999
        except OverflowError, ValueError, NotImplementedError:
            is_far = True
        if is_far:
            raise TableError(
                f"Column {quoted(name)} has local times outside the years 1 to 9999. Keep it in "
                "UTC, or write Parquet."
            )


def refuse_mixed(frame: pd.DataFrame, style: Style, name: str) -> None:
    """Raise for a column of mixed types, if the format needs one type per column."""
    if style.format not in ("parquet", "feather"):
        return
    for label, column in frame.items():
        if column.dtype == object and not _has_one_type(column):
            odd = bisect_left(range(len(column)), True, key=_is_mixed_up_to(column))
            seen = named_cells(column.iloc[: odd + 1], np.arange(odd + 1) == odd)
            if len(before := column.iloc[:odd].dropna()):
                seen += f", below {quoted(before.iloc[0])}"
                if isinstance(before.iloc[0], str) != isinstance(column.iloc[odd], str):
                    seen += " (only one of them is text)"
            raise TableError(
                f"Could not write {name}: column {quoted(label)} contains {seen}, but "
                f"{style.format.title()} requires a single supported type per column. Convert the "
                'column to text or numbers with "clean table", or write CSV or Excel.'
            )


def _is_mixed_up_to(column: pd.Series[Any]) -> Callable[[int], bool]:
    """Return a predicate for whether the cells up to an index have mixed types."""
    return lambda at: not _has_one_type(column.iloc[: at + 1])


def _has_one_type(column: pd.Series[Any]) -> bool:
    try:
        kind = str(pa.array(column, from_pandas=True).type)
    except pa.ArrowException, OverflowError:
        return arrow_columns.as_maps(column) is not None
    return not (re.search("double|float", kind) and arrow_columns.mixes_booleans(column))


def _store(
    frame: pd.DataFrame, style: Style, configured: Style, old: Path, path: Path
) -> list[str]:
    """Write the replacement for `old` to `path`; `configured` is the style without defaults."""
    exists = old.exists() and old.stat().st_size > 0
    frame = style.dated(frame)
    if style.format == "sqlite":
        with opened(path) as database:
            return write_rows(frame, database, style.sheet, appends=style.appends)
    elif style.format == "excel":
        from vgd_kernel.features.tables.formats.sheets import write_sheet

        mixed = numeric_text_columns(frame)
        codes, warnings = _format_codes(frame, style)
        frame = frame.assign(**{name: numbers_beside_words(frame[name]) for name in mixed})
        return warnings + write_sheet(frame, old, path, configured, codes)
    elif exists and style.keys:
        from vgd_kernel.features.tables.formats.upserting import upsert

        return upsert(frame, old, path, style.keys)
    elif (
        exists
        and style.appends
        and any(arrow_columns.column_notes(frame, "json", "OUbif").values())
    ):
        from vgd_kernel.features.tables.formats.json_documents import fit_file

        shutil.copyfile(old, path)
        frame, warnings = fit_file(frame, path)
        return warnings + _store(frame, style, configured, path, path)
    elif exists and style.appends:
        from vgd_kernel.features.tables.formats.appending import append

        decimal = style.decimal.strip(".")  # the point is the default, so the file may differ
        known = Options(style.format, configured.encoding, configured.separator, decimal=decimal)
        return append(
            frame,
            old,
            path,
            known,
            escape_formulas=style.escapes_formulas,
            adds_columns=style.adds_columns,
        )
    elif style.format == "csv":
        cells = for_csv(frame, style.decimal, escape_formulas=style.escapes_formulas)
        _write_csv(cells, path, style)
    elif style.format in ("json", "jsonl"):
        write_text(json_text(frame, lines=style.format == "jsonl"), path)
    else:
        write_arrow(frame, path, style.format)
    return []


def _format_codes(frame: pd.DataFrame, style: Style) -> tuple[dict[str, str], list[str]]:
    """Return Excel's number format for each formatted column, and warnings of unused formats."""
    if not style.formats or frame.columns.empty:
        return {}, []
    from vgd_kernel.features.tables.reports.excel_formats import number_format
    from vgd_kernel.features.tables.reports.number_texts import NumberStyle

    chosen = NumberStyle(".", {row.column: row for row in style.formats})
    mixed = numeric_text_columns(frame)
    codes, warnings = dict[str, str](), list[str]()
    for name in chosen.formats:
        if name in mixed:
            numbers = pd.to_numeric(numbers_beside_words(frame[name]), errors="coerce")
            codes[name] = number_format(numbers.rename(name), chosen)
        elif name in frame and kind_of(frame[name]) == "number":
            codes[name] = number_format(frame[name], chosen)
        elif name not in frame or frame[name].count():
            warnings.append(
                f"The format of {quoted(name)} is not used, because the table has no numeric "
                "column with that name. Correct the name, or convert the column to numbers."
            )
    return codes, warnings


def _write_csv(cells: pd.DataFrame, path: Path, style: Style) -> None:
    if len(cells) < _MANY_ROWS:
        cells.to_csv(path, **style.arguments())
        return
    from vgd_kernel.features.tables.formats.csv_text import csv_text

    with get_handle(path, "w", encoding=style.encoding, compression="infer") as file:
        file.handle.writelines(csv_text(cells, style.separator, style.decimal))


def pandas_code(table: str, frame: pd.DataFrame | None, name: str, style: Style) -> PandasCode:
    """Return the code that writes a table.

    Raises:
        TableError: Plain pandas needs keys, would damage the file, or fails on a column.
    """
    # a run needs neither
    from vgd_kernel.features.tables.formats.script_paths import path_code, path_today
    from vgd_kernel.features.tables.steps.helper_source import definitions

    style = style.of(name)
    if frame is not None:
        refuse_mixed(plain(frame), style, without_secrets(name))
    if style.partition_by:
        raise TableError('plain pandas cannot replace partitions safely. Use to_python("flow").')
    if "://" in name:
        raise TableError("plain pandas would need the credentials.")
    if style.keys:
        raise TableError('plain pandas cannot update a file by key. Use to_python("flow").')
    if style.appends and style.format != "sqlite":
        raise TableError('plain pandas cannot append to a file safely. Use to_python("flow").')
    if style.template:
        raise TableError('plain pandas cannot fill a template safely. Use to_python("flow").')
    target = Path(name).expanduser()
    path, sheet, imports = path_code(str(target)), literal(style.sheet), list[str]()
    arguments = "".join(f", {key}={literal(value)}" for key, value in style.arguments().items())
    modules = [arrow_columns, strings, script_writing, stored_times]
    if style.date_format:
        from vgd_kernel.features.tables.formats import script_dates

        table = f"with_date_format({table}, {literal(style.date_format)})"
        imports += pandas_helpers.definitions("format_dates()")
        modules.append(script_dates)
    if style.format == "sqlite":
        imports.append("from contextlib import closing")
        appends = ", appends=True" if style.appends else ""
        lines = [
            f"with closing(sqlite3.connect({path})) as database, database:\n"
            f"    write_rows({table}, database, {sheet}{appends})"
        ]
    elif style.format == "excel":
        try:
            refuse_other_sheets(path_today(str(target)), style.sheet)
        except ValueError as error:
            raise TableError(f'{error}. Use to_python("flow").') from None
        source = Table(table, frame)
        names = numeric_text_columns(frame)
        table = source.assign({x: f"numbers_beside_words({source.column(x)})" for x in names})
        imports += pandas_helpers.definitions(table)
        if style.formats and frame is None:
            raise TableError("its formats depend on the table. Use to_python(example=table).")
        codes = {} if frame is None else _format_codes(plain(frame), style)[0]
        formats = f", formats={literal(codes)}" if codes else ""
        lines = [
            f"refuse_other_sheets({path}, {sheet})",
            f"write_workbook({table}, {path}, {sheet}{formats})",
        ]
    elif style.format == "csv":
        if style.decimal == ",":
            table += ', ","'
        if not style.escapes_formulas:
            table += ", escape_formulas=False"
        lines = [f"for_csv({table}).to_csv({path}{arguments})"]
    elif style.format in ("json", "jsonl"):
        lines = [f"write_text(json_text({table}, lines={style.format == 'jsonl'}), {path})"]
    else:
        lines = [f"write_arrow({table}, {path}, {literal(style.format)})"]
    if target.parent != Path():
        imports.append("from pathlib import Path")
        lines.insert(0, f"Path({path}).parent.mkdir(parents=True, exist_ok=True)")
    imports += definitions(lines, *modules)
    return PandasCode(lines, imports=imports, hands_on=True)
