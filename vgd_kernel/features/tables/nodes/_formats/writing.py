"""Writes table files for *write table*, and generates the equivalent pandas code.

It warns of types and values that the format cannot preserve. Spreadsheet formulas are kept as text.
"""

from __future__ import annotations

import datetime
import glob
import json
import re
import shutil
import sqlite3
import tempfile
import threading
import zipfile
from bisect import bisect_left
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa

from vgd_kernel.features.tables import stored_times
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.nodes import _helpers
from vgd_kernel.features.tables.nodes._columns import cells as named_cells
from vgd_kernel.features.tables.nodes._columns import stray_word_columns
from vgd_kernel.features.tables.nodes._definitions import definitions
from vgd_kernel.features.tables.nodes._formats import script_writing
from vgd_kernel.features.tables.nodes._formats.appending import append
from vgd_kernel.features.tables.nodes._formats.options import (
    Format,
    Options,
    TableError,
    listed,
    quoted,
)
from vgd_kernel.features.tables.nodes._formats.script_reading import NULL_MARKERS
from vgd_kernel.features.tables.nodes._formats.script_writing import (
    EXACT_IN_EXCEL,
    FORMULA,
    for_csv,
    for_excel,
    json_text,
    plain,
    refuse_other_sheets,
    write_arrow,
    write_rows,
    write_text,
    write_workbook,
)
from vgd_kernel.features.tables.nodes._formats.sheets import (
    save_titles,
    sheet_titles,
    title_for,
    write_sheet,
)
from vgd_kernel.features.tables.nodes._formats.sources import (
    SUFFIXES,
    file_system,
    suffix_of,
    without_secrets,
)
from vgd_kernel.features.tables.nodes._helpers import arrow_columns, strings
from vgd_kernel.features.tables.nodes._helpers.notation import numbers_beside_words
from vgd_kernel.features.tables.nodes._integers import magnitude
from vgd_kernel.features.tables.nodes._table import PandasCode, Table, kind_of, literal
from vgd_kernel.model.security.guard import Guard
from vgd_kernel.model.values.table_values import json_losses
from vgd_kernel.system.files import locked_folder
from vgd_kernel.system.sqlite import opened

_READ_ONLY_SUFFIXES = (".xls", ".xlsb", ".xlsm", ".ods")
_NO_LABELS = "Row labels such as {} are not written. To keep them, call reset_index() first."

_SET_TYPE = 'Set a type in "read table" or "clean table", or with CAST in "sql".'
_AS_TEXT = (
    "Column {} was written as text, because {} has no type for times of day with UTC offsets, or "
    "for timestamps with and without one."
)

_UPDATE_LOCK = threading.Lock()
"""Held while a file is read, changed and replaced, so that no node undoes another's work."""


@dataclass(frozen=True, slots=True)
class Style:
    """The write settings; see the fields of *write table*."""

    format: Format = ""
    separator: str = ""
    decimal: str = "."
    encoding: str = ""
    sheet: str = ""
    appends: bool = False
    partition_by: tuple[str, ...] = ()
    keeps_partitions: bool = False

    def of(self, name: str) -> Style:
        """Return the settings with defaults filled in for a file name.

        Raises:
            TableError: The extension does not identify a supported format.
        """
        suffix = suffix_of(name)
        format = self.format or SUFFIXES.get(suffix, "parquet" if self.partition_by else "")
        if not format or (format == "excel" and suffix in _READ_ONLY_SUFFIXES):
            raise TableError(
                f"{without_secrets(name)} has an unsupported file extension. Use .csv, .tsv, "
                ".xlsx, .parquet, .feather, .json, .jsonl or .sqlite."
            )
        usual = "\t" if suffix in (".tsv", ".tab") else ";" if self.decimal == "," else ","
        sheet = self.sheet or ("Sheet1" if format == "excel" else Path(name).stem)
        return Style(
            format,
            self.separator or usual,
            self.decimal,
            self.encoding or "utf-8",
            sheet,
            self.appends,
            self.partition_by,
            self.keeps_partitions,
        )

    def arguments(self) -> dict[str, Any]:
        """Return the keyword arguments for ``to_csv``."""
        chosen = {"sep": self.separator, "decimal": self.decimal, "encoding": self.encoding}
        usual = {"sep": ",", "decimal": ".", "encoding": "utf-8"}
        return {"index": False} | {k: v for k, v in chosen.items() if v != usual[k]}


def write(
    frame: pd.DataFrame, name: str, style: Style, publishing: Publishing, options: Options
) -> list[str]:
    """Write a file atomically; return warnings.

    Raises:
        TableError: It cannot be written; the file is unchanged.
    """
    has_labels = len(frame) and frame.index.dtype.kind not in "iu" and not any(frame.index.names)
    lost = [_NO_LABELS.format(quoted(frame.index[0]))] if has_labels else []
    frame, configured, style, shown = plain(frame), style, style.of(name), without_secrets(name)
    if style.format in ("parquet", "feather"):
        texts = arrow_columns.zoned_times(frame)
        lost += [_AS_TEXT.format(quoted(label), style.format.title()) for label in texts]
        for label, column in texts.items():
            frame[label] = column
    is_update = style.appends or style.format in ("excel", "sqlite")
    store = partial(_store, frame, style, configured)
    if not frame.columns.is_unique:
        duplicate = frame.columns[frame.columns.duplicated()][0]
        raise TableError(
            f"The table has two columns named {quoted(duplicate)}. Rename one of them."
        )
    _refuse_mixed(frame, style, shown)
    if style.format not in ("feather", "parquet"):
        _refuse_far_times(frame)
    lost += unsupported(frame, style.format)
    lost += merged_blanks(set(blanks(frame, style.format)))
    if style.format == "parquet" and not style.appends:
        empty = (name for name, x in frame.items() if x.dtype == object and not x.count())
        untyped = (name for name in empty if not arrow_columns.is_unscaled(frame, name))
        if names := [str(name) for name in untyped if not arrow_columns.is_empty_text(frame, name)]:
            lost.append(
                f"Without values or a type, {listed(names)} got Parquet's type null. {_SET_TYPE}"
            )
        if names := [str(name) for name, x in frame.items() if _has_untyped_part(x)]:
            lost.append(
                f"Without values, items or fields in {listed(names)} got Parquet's type null. "
                'To keep one type, use CAST in "sql", or convert them to text.'
            )
    try:
        with ExitStack() as locks:
            if is_update:
                locks.enter_context(_UPDATE_LOCK)
            if "://" in name:
                return lost + _upload(store, name, options, is_update=is_update)
            target = Path(name).expanduser()
            if target.exists() and not target.is_file():
                raise TableError(f"{name} is a folder or a device. Enter a file name.")
            if is_update:
                locks.enter_context(locked_folder(target.resolve().parent))
            if style.format == "sqlite" and target.exists():
                return lost + store(target, target)  # one transaction; other tables stay
            with publishing.replacing(target) as path:
                lost += store(target, path)
            return lost + schema_drift(target, style, options.guard)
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


def _has_untyped_part(column: pd.Series[Any]) -> bool:
    kind = pa.infer_type(column.to_numpy(), from_pandas=True) if column.dtype == object else ""
    return bool(re.search(r": null[,>]", str(kind)))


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
        except (OverflowError, ValueError, NotImplementedError):  # since pandas 3
            is_far = True
        if is_far:
            raise TableError(
                f"Column {quoted(name)} has local times outside the years 1 to 9999. Keep it in "
                "UTC, or write Parquet."
            )


def unsupported(frame: pd.DataFrame, format: Format) -> Iterator[str]:
    """Yield a warning for each column whose type the format does not have."""
    if format in ("csv", "excel") and len(frame) and frame.tail(1).isna().all(axis=None):
        yield f"The last row is empty in {listed([*frame])}, so it may not be read back."
    lacking = {list, dict, np.ndarray} if format in ("csv", "excel", "sqlite") else set()
    for name, column in frame.items() if format not in ("parquet", "feather") else ():
        is_arrow = isinstance(column.dtype, pd.ArrowDtype) and column.dtype.kind != "M"
        cells = column.dropna().head(1) if is_arrow else column if column.dtype == object else ()
        if format == "excel" and hasattr(column.dtype, "tz"):
            yield f"Column {quoted(name)} was written as local times: Excel has no time zones."
            column = column.dt.tz_localize(None)
        if format == "excel" and column.dtype.kind == "O" and any(map(_is_rounded, column)):
            yield f"Column {quoted(name)} was rounded: Excel has 15 digits. To keep all, use CSV."
        elif format == "excel" and magnitude(column) >= EXACT_IN_EXCEL:
            yield f"Column {quoted(name)} has integers of over 15 digits, which are text in Excel."
        elif format == "excel" and _has_microseconds(column):
            yield f"Column {quoted(name)} was rounded: Excel has no microseconds. CSV keeps them."
        elif format == "excel" and _becomes_text(column):
            yield f"Column {quoted(name)} has long decimals or old dates, which are text in Excel."
        elif format == "sqlite" and column.dtype.kind == "m":
            yield (
                f"Column {quoted(name)} has durations, which were written as text that SQL cannot "
                "add up or sort. For that, convert them with hours(…) in a formula."
            )
        elif format in ("json", "jsonl") and strings.is_nested(column):
            yield from json_losses(name, pa.array(column))
        elif set(map(type, cells)) & (lacking if format == "sqlite" else {*lacking, bytes}):
            yield (
                f"Column {quoted(name)} has lists, objects or bytes, which were written as text. "
                "To keep them, use Parquet."
            )


def change_notes(frame: pd.DataFrame, format: Format, *, is_query: bool = False) -> Iterator[str]:
    """Yield a log line for each column that is written in another form, but loses no value.

    With ``is_query``, the sql node has already reported the types of its decimals.
    """
    sources = json.loads(frame.attrs.get(arrow_columns.STRING_TYPES, "{}"))
    for name, dtype in (
        frame.dtypes.items() if format not in ("excel", "feather", "parquet") else ()
    ):
        if "/" in (zone := str(getattr(dtype, "tz", ""))):
            yield f"Column {quoted(name)} is written without the name of its time zone, {zone}."
    for name, column in plain(frame).items() if format in ("csv", "parquet", "feather") else ():
        if "arrow.uuid" in column.dtype.name:  # pandas 2 cannot infer its kind
            continue
        kind = pd.api.types.infer_dtype(getattr(column.dtype, "categories", column))
        if format == "csv":
            is_text = kind in ("string", "mixed", "mixed-integer")
            if re.match(FORMULA, str(name)) or (
                is_text and column.astype("string").str.match(FORMULA).any()
            ):
                yield (
                    f"Column {quoted(name)} got an apostrophe before a leading =, +, - or @, so "
                    'that spreadsheets run no formula. Only "read table" removes it.'
                )
        elif "int" in sources.get(name, "") and strings.is_strings(column):  # it had codes
            yield f"Column {quoted(name)} was read as a dictionary, but a step made it plain text."
        elif (
            kind == "decimal"
            and column.dtype == object
            and not (is_query or arrow_columns.is_unscaled(frame, name))
        ):
            yield (
                f"Column {quoted(name)} has decimals without a declared type, as after split or "
                "merge(), so its values decide the type. For fixed places, use round(…, 2)."
            )
        elif column.dtype == object and strings.has_parts(column):
            yield (
                f"Column {quoted(name)} has lists or objects without a declared type, as from JSON "
                'or merge(), so its values decide the type. For a fixed one, use CAST in "sql".'
            )


def _becomes_text(column: pd.Series[Any]) -> bool:
    if column.dtype.kind == "M":
        return bool((column.dt.year < 1900).any())
    cells = column if column.dtype.kind == "O" else ()
    own = [cell for cell in cells if type(cell) in (Decimal, datetime.date)]
    return str in map(type, for_excel(pd.Series(own, dtype=object)))


def blanks(frame: pd.DataFrame, format: Format) -> Iterator[tuple[str, str | None]]:
    """Yield (column, blank) for each "", "NaN" or None, where the format writes these alike."""
    for name, column in frame.items() if format not in ("parquet", "feather") else ():
        yield from [(str(name), "NaN")] * (arrow_columns.stored_nans(column) is not None)
    for name, column in frame.items() if format in ("csv", "excel") else ():
        if column.dtype.kind in "OU" and kind_of(column) == "text":
            yield from [(str(name), None)] * column.hasnans
            yield from [(str(name), "")] * bool(column.isin([""]).any())
        elif column.dtype == object and len(column) and not column.count():  # text in pandas 2
            yield str(name), None


def merged_blanks(cells: set[tuple[str, str | None]]) -> list[str]:
    """Return the warnings about the columns whose `blanks` cannot be told apart."""
    names = sorted(name for name, cell in cells if cell is None and (name, "") in cells)
    advice = "To keep them apart, fill the empty cells in a formula, or use Parquet."
    text = f"Empty strings and empty cells in {listed(names)} were written alike. {advice}"
    nans = sorted(name for name, cell in cells if cell == "NaN")
    as_empty = f"NaN in {listed(nans)} was written as an empty cell. To keep it, use Parquet."
    return [text] * bool(names) + [as_empty] * bool(nans)


def schema_drift(target: Path, style: Style, guard: Guard) -> list[str]:
    """Warn if a new Parquet file has another schema than the one before it, such as yesterday's.

    That is the preceding path that differs only in the digits of its name and of dated folders.
    A short number that is attached to a word, as in ``out2``, makes no series, and files with other
    columns need a date to be one.
    """
    from pyarrow import parquet

    split = re.compile(r"\d{4,}|0\d+|(?<![a-zA-Z\d])\d+").split
    dated = re.search(r"(?<!\d)20\d\d([-_/]|/month=)?[01]\d", path := target.as_posix())
    root = target.parents[path.count("/", dated.start()) if dated else 0]
    parts = split(name := target.relative_to(root).as_posix())
    if style.format != "parquet" or len(parts) == 1 or target.name.startswith("."):
        return []
    series = (x.relative_to(root).as_posix() for x in root.glob("*".join(map(glob.escape, parts))))
    earlier = (x for x in series if x < name and split(x) == parts)
    with suppress(OSError, pa.ArrowInvalid):
        if (before := max(earlier, default=None)) and guard.allows_path(root / before):
            schemas = map(parquet.read_schema, (root / before, target))
            old, new = ({field.name: str(field.type) for field in each} for each in schemas)
            is_series = old.keys() == new.keys() or (dated and old.keys() & new.keys())
            types = [(x, old.get(x, "missing"), new.get(x, "missing")) for x in old | new]
            return [
                f"Column {quoted(column)} is {b}, but {a} in {before}, so other programs may "
                "misread the files together."
                + f" {_SET_TYPE}" * ("missing" not in (a, b))
                + ' In "sql", Exact decimals keeps decimals.'
                * ("decimal" in a + b and "missing" not in (a, b))
                for column, a, b in types
                if is_series and a.replace("large_", "") != b.replace("large_", "")
            ]
    return []


def _has_microseconds(column: pd.Series[Any]) -> bool:
    if column.dtype.kind in "Mm" and isinstance(column.dtype, np.dtype):
        return not column.dt.floor("ms").equals(column)
    cells = column.dropna() if column.dtype.kind in "MO" else ()
    return any(getattr(cell, "microsecond", 0) % 1000 for cell in cells)


def _is_rounded(cell: Any) -> bool:
    is_quotient = isinstance(cell, Decimal) and len(f"{cell:f}".partition(".")[2]) >= 12
    return is_quotient and Decimal(str(float(cell))) != cell  # other long decimals become text


def _stray_word_columns(frame: pd.DataFrame | None) -> list[str]:
    """Return the numeric columns with words; one with only NULL or NA is text in its source."""
    if frame is None:
        return []
    words = {name: frame[name].dropna().str.lower() for name in stray_word_columns(frame)}
    return [
        name
        for name, x in words.items()
        if not (x.isin(NULL_MARKERS) | x.str.contains(r"\d")).all()
    ]


def _refuse_mixed(frame: pd.DataFrame, style: Style, name: str) -> None:
    """Raise for a column of mixed types, if the format needs one type per column."""
    if style.format not in ("parquet", "feather"):
        return
    for label, column in frame.items():
        if column.dtype == object and not _has_one_type(column):
            odd = bisect_left(range(len(column)), True, key=_is_mixed_up_to(column))
            seen = named_cells(column.iloc[: odd + 1], np.arange(odd + 1) == odd)
            if len(before := column.iloc[:odd].dropna()):
                seen += f", below {quoted(before.iloc[0])}"
                seen += " (only one of them is text)" * (
                    isinstance(before.iloc[0], str) != isinstance(column.iloc[odd], str)
                )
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
    except (pa.ArrowException, OverflowError):
        return arrow_columns.as_maps(column) is not None
    return not (re.search("double|float", kind) and arrow_columns.mixes_booleans(column))


def _upload(
    store: Callable[[Path, Path], list[str]], url: str, options: Options, *, is_update: bool
) -> list[str]:
    protocol = url.partition("://")[0].lower()
    if protocol not in ("s3", "s3a", "gs", "gcs", "az", "abfs"):  # these store an object atomically
        raise TableError(f"Writing to {protocol}:// is not supported. Use a file path or s3://.")
    system, key = file_system(url, protocol, options)
    with tempfile.TemporaryDirectory(prefix="vgd-table-") as folder:
        path = Path(folder, Path(key).name)
        old = path.with_name(f"old-{path.name}")
        if is_update:
            with _remote_errors(), suppress(FileNotFoundError):
                old.write_bytes(system.cat_file(key))
                shutil.copyfile(old, path)
        warnings = store(old, path)
        with _remote_errors():
            system.put_file(str(path), key)
    return warnings


@contextmanager
def _remote_errors() -> Iterator[None]:
    try:
        yield
    except Exception as error:  # each file system raises different errors
        raise OSError(f"{error}. Check the URL, the endpoint and the credentials") from error


def _store(
    frame: pd.DataFrame, style: Style, configured: Style, old: Path, path: Path
) -> list[str]:
    """Write the replacement for `old` to `path`; `configured` is the style without defaults."""
    exists = old.exists() and old.stat().st_size > 0
    if style.format == "sqlite":
        with opened(path) as database:
            return write_rows(frame, database, style.sheet, appends=style.appends)
    elif style.format == "excel":
        mixed = _stray_word_columns(frame)
        frame = frame.assign(**{name: numbers_beside_words(frame[name]) for name in mixed})
        warnings = [
            f"Column {quoted(name)} has words among numbers. Its numbers were written as numeric "
            "cells, and the words as text."
            for name in mixed
        ]
        titles = sheet_titles(old)
        title = title_for(configured.sheet, titles)
        if title != configured.sheet:
            warnings.append(
                f'The sheet is named "{title}"{" (with the final space)" * title.endswith(" ")}, '
                "because Excel allows 31 characters, ignores case and forbids \\ / * ? : [ ]. "
                "Choose another name."
            )
        is_change = exists and zipfile.is_zipfile(old)
        if is_change:
            warnings += write_sheet(frame, old, path, title, appends=style.appends)
        else:
            write_workbook(frame, path, title or style.sheet)
        save_titles(path, titles | {configured.sheet: title})
        if exists and not is_change and (configured.sheet or style.appends):
            raise ValueError("it is not an xlsx workbook, or has a password. Choose another file")
        return warnings
    elif exists and style.appends:
        decimal = style.decimal.strip(".")  # the point is the default, so the file may differ
        known = Options(style.format, configured.encoding, configured.separator, decimal=decimal)
        return append(frame, old, path, known)
    elif style.format == "csv":
        for_csv(frame, style.decimal).to_csv(path, **style.arguments())
    elif style.format in ("json", "jsonl"):
        write_text(json_text(frame, lines=style.format == "jsonl"), path)
    else:
        write_arrow(frame, path, style.format)
    return []


def pandas_code(table: str, frame: pd.DataFrame | None, name: str, style: Style) -> PandasCode:
    """Return the code that writes a table.

    Raises:
        TableError: Plain pandas needs keys, would damage the file, or fails on a column.
    """
    style = style.of(name)
    if frame is not None:
        _refuse_mixed(plain(frame), style, without_secrets(name))
    if style.partition_by:
        raise TableError('plain pandas cannot replace partitions safely. Use to_python("flow").')
    if "://" in name:
        raise TableError("plain pandas would need the credentials.")
    if style.appends and style.format != "sqlite":
        raise TableError('plain pandas cannot append to a file safely. Use to_python("flow").')
    target = Path(name).expanduser()
    path, sheet, imports = literal(str(target)), literal(style.sheet), []
    arguments = "".join(f", {key}={literal(value)}" for key, value in style.arguments().items())
    if style.format == "sqlite":
        imports.append("from contextlib import closing")
        lines = [
            f"with closing(sqlite3.connect({path})) as database, database:\n"
            f"    write_rows({table}, database, {sheet}{', appends=True' * style.appends})"
        ]
    elif style.format == "excel":
        try:
            refuse_other_sheets(str(target), style.sheet)
        except ValueError as error:
            raise TableError(f'{error}. Use to_python("flow").') from None
        source = Table(table, frame)
        names = _stray_word_columns(frame)
        table = source.assign({x: f"numbers_beside_words({source.column(x)})" for x in names})
        imports += _helpers.definitions(table)
        lines = [
            f"refuse_other_sheets({path}, {sheet})",
            f"write_workbook({table}, {path}, {sheet})",
        ]
    elif style.format == "csv":
        decimal = ', ","' * (style.decimal == ",")
        lines = [f"for_csv({table}{decimal}).to_csv({path}{arguments})"]
    elif style.format in ("json", "jsonl"):
        lines = [f"write_text(json_text({table}, lines={style.format == 'jsonl'}), {path})"]
    else:
        lines = [f"write_arrow({table}, {path}, {literal(style.format)})"]
    if target.parent != Path():
        imports.append("from pathlib import Path")
        lines.insert(0, f"Path({path}).parent.mkdir(parents=True, exist_ok=True)")
    imports += definitions(lines, arrow_columns, strings, script_writing, stored_times)
    return PandasCode(lines, imports=imports, hands_on=True)
