"""Reads one file as a table: detects its format, and calls the reader for that format.

It also reads Parquet and Feather, repairing time types that Arrow misreads, and applies
configured column types.
"""

import base64
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import Cells, column_of
from vgd_kernel.features.tables.formats.column_readers import TypedColumn
from vgd_kernel.features.tables.formats.columns import (
    to_series,
    type_columns,
)
from vgd_kernel.features.tables.formats.delimited import read_delimited
from vgd_kernel.features.tables.formats.options import (
    KEEP_TYPES,
    SUFFIXES,
    Format,
    Options,
    Reading,
    TableError,
    listed,
    quoted,
)
from vgd_kernel.features.tables.formats.sources import Source, suffix_of
from vgd_kernel.features.tables.formats.subtotals import skip_subtotals
from vgd_kernel.features.tables.formats.totals import (
    confirm_total,
    kept_total_warnings,
    skipped_total_warnings,
)
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    PLAIN_TYPES,
    from_arrow,
)
from vgd_kernel.system.live_files import SQLITE_HEADER, first_bytes

INTERVAL = pa.binary(12)
"""Arrow's type for Parquet's INTERVAL: months, days and milliseconds, in 32 bits each."""

_MARKS: dict[bytes, Format] = {
    b"PK\x03\x04": "excel", b"\xd0\xcf\x11\xe0": "excel", b"PAR1\x15": "parquet",
    b"ARROW1\0": "feather", b"FEA1": "feather", SQLITE_HEADER: "sqlite",
}  # fmt: skip
_OTHERS = {
    rb"%PDF-": "a PDF",
    rb"\x89PNG|\xff\xd8\xff|GIF8[79]a": "an image",
    rb"(?i)\s*<(!doctype html|html|head|body|table)\b": "a web page",
    rb"\s*<\?xml": "XML",
    rb"version https://git-lfs": "a Git LFS pointer",
}
_LARGE_ROWS = 200_000
_SMALL_BYTES = 2**20


def _reader_of(format: Format) -> Callable[[Path, Options, Reading], Cells]:
    """Return the reader of a format. Most scripts read only CSV, and need not load the others."""
    if format == "csv":
        return read_delimited
    from vgd_kernel.features.tables.formats.records import read_database, read_json
    from vgd_kernel.features.tables.formats.workbooks import read_workbook

    if format == "excel":
        return read_workbook
    return read_database if format == "sqlite" else read_json


def read_file(source: Source, options: Options) -> Reading:
    """Read the table in a file.

    Raises:
        TableError: It has no table. The caller prefixes the message with "FILE: ".
        OSError: It cannot be read.
    """
    format = format_of(source, options)
    options = replace(options, format=format, sheet=source.sheet or options.sheet)
    reading = Reading(guesses={"format": format}, files=[source.name])
    if format != "excel" and (options.table or options.cell_range):
        field, label = ("table", "Excel table") if options.table else ("range", "Cell range")
        advice = 'Use "Sheet or table"' if options.table and format == "sqlite" else "Clear it"
        raise TableError(
            f'it is not a workbook, so "{label}" has no effect. {advice}.', field=field
        )
    if format in ("parquet", "feather"):
        if options.na_values:
            raise TableError(
                f'a {format.title()} file stores which cells are empty. Clear "Missing value '
                'markers", and empty other cells with "clean table".',
                field="naValues",
            )
        reading.frame = _read_arrow(source, format, options, reading)
        return reading
    cells = _reader_of(format)(source.path, options, reading)
    if format in ("csv", "excel"):
        skip_subtotals(cells, options, reading)
    typed = type_columns(cells, options, reading)
    if cells.total is not None and not confirm_total(cells, typed, options, reading):
        # The withheld row is data and may change the types, so the file is read again with it.
        footer_rows = reading.footer_without_total
        whole = read_file(source, replace(options, footer_rows=footer_rows, is_footer_guessed=True))
        whole.warnings += [*reading.footer_warnings, *kept_total_warnings(cells, typed, reading)]
        return whole
    if format in ("csv", "excel"):
        reading.lines = cells.rows
        reading.spreadsheet_rows = cells.spreadsheet_rows
        if cells.total is None and options.footer_rows is None:
            reading.warnings += kept_total_warnings(cells, typed, reading)
        elif options.footer_rows and not options.is_footer_guessed:
            reading.warnings += skipped_total_warnings(cells, typed, options, reading)
    reading.frame = typed_frame(cells, typed, options, reading)
    return reading


def typed_frame(
    cells: Cells, typed: dict[str, TypedColumn], options: Options, reading: Reading
) -> pd.DataFrame:
    """Move the typed columns into a DataFrame, except for empty ones without a name."""
    format = options.format
    cells.columns.clear()  # each column's memory is free as soon as pandas has it
    series, is_declared = {}, options.keeps_types and format == "sqlite"
    used = [
        at
        for at, (name, each) in enumerate(typed.items(), 1)
        if name != f"column {at}" or getattr(each.values, "null_count", 0) < max(len(cells.rows), 1)
    ]
    if used and reading.guesses.get("headerRow") == "0":  # an empty field is still a field
        is_whole = options.keeps_types and format == "csv"
        used += [at for at, name in enumerate(typed, 1) if is_whole or name in options.types]
        used = list(range(min(used), max(used) + 1))
        if format == "csv" and used[0] > 1:
            reading.notes.append(
                f"Empty outer columns were skipped. To keep them, turn on {KEEP_TYPES}."
            )
    for at, name in enumerate(list(typed), 1):
        values = typed.pop(name).values
        if at in used:
            series[name] = to_series(values)  # else a margin, or a separator at the end of rows
            is_set = is_declared or name in reading.empty_texts or options.types.get(name) == "text"
            if is_set and series[name].dtype == object and not series[name].count():
                series[name] = series[name].astype("str")
        if len(cells.rows) > _LARGE_ROWS:
            del values
            pa.default_memory_pool().release_unused()
    return pd.DataFrame(series, copy=False)


def format_of(source: Source, options: Options) -> Format:
    """Return the configured format, or else detect it from the content or the file name."""
    start = first_bytes(source.path, 4096)
    text = start.lstrip(b"\xef\xbb\xbf\xff\xfe\0").replace(b"\0", b"")
    if not text.strip() and len(start) < 4096:
        if (options.format or SUFFIXES.get(suffix_of(source.name))) == "jsonl":
            return "jsonl"  # this is how it stores a table without rows
        raise TableError("the file is empty. Check the program that wrote it.")
    if options.format:
        return options.format
    for mark, format in _MARKS.items():
        if start.startswith(mark):
            return format
    for pattern, what in _OTHERS.items():
        if re.match(pattern, start) or re.match(pattern, text):
            raise TableError(f"it is {what}, not a table. Save or export it as CSV or Excel.")
    named = SUFFIXES.get(suffix_of(source.name), "")
    if named in ("json", "jsonl", "parquet", "feather"):
        return named
    return "json" if re.match(rb'\s*(\[\s*[\[{\]]|\{\s*["}])', text) else "csv"


def _read_arrow(source: Source, format: str, options: Options, reading: Reading) -> pd.DataFrame:
    """Read a Parquet or Feather file, converting only columns with a configured type."""
    from pyarrow import feather, parquet

    try:
        unit = int96_unit(source) if format == "parquet" else "ns"
        if format == "feather":
            table = feather.read_table(source.path)
        elif options.most_rows and parquet.read_metadata(source.path).num_rows > options.most_rows:
            with parquet.ParquetFile(source.path, coerce_int96_timestamp_unit=unit) as file:
                table = next(file.iter_batches(options.most_rows))
            reading.is_cut = True
        else:
            table = _read_parquet(source, unit)
            reading.warnings += _truncation_warnings(table, source) if unit == "us" else ()
        if format == "parquet" and INTERVAL in table.schema.types:
            table = _with_durations(table, parquet.read_metadata(source.path).schema, reading)
        if format == "parquet" and re.search("map<.*tz=UTC", str(table.schema.types)):
            table = _with_map_zones(table, parquet.read_metadata(source.path).metadata or {})
        frame: pd.DataFrame = from_arrow(table)
    except MemoryError:
        raise  # Arrow's is also an ArrowException, but the file is not to blame
    except (pa.ArrowException, OSError, ValueError, TypeError, KeyError) as error:
        raise TableError(f"it is not a complete {format.title()} file ({error}).") from None
    if format == "parquet":
        reading.warnings += utc_times(parquet.read_metadata(source.path))
    for field in table.schema:
        if plain := PLAIN_TYPES.get(str(field.type)):
            reading.notes.append(f"Column {quoted(field.name)} is {field.type}, read as {plain}.")
    keys = [key.decode(errors="replace") for key in table.schema.metadata or () if key != b"pandas"]
    if names := [each.name for each in table.schema if each.metadata or not each.nullable] + keys:
        reading.notes.append(f"NOT NULL constraints and metadata are not kept: {listed(names)}.")
    if any(name is not None for name in frame.index.names):
        reading.arguments["has_index"] = True
        frame = frame.reset_index(drop=bool(set(frame.index.names) & set(frame.columns)))
    elif any(map(_has_labels, (table.schema.pandas_metadata or {}).get("index_columns", ()))):
        reading.notes.append(
            "The file's unnamed pandas index is not a column, so it will not be written. If it "
            "holds data, name it before saving the file."
        )
    convert_columns(frame, frame.columns, options, reading)
    return frame


def _has_labels(index: Any) -> bool:
    """Return whether an index in pandas's metadata is more than the positions of the rows."""
    return not isinstance(index, dict) or (index.get("start"), index.get("step")) != (0, 1)


def utc_times(footer: Any) -> list[str]:
    """Warn of Parquet time columns in UTC, except in Arrow's files, which may mark all that way."""
    if b"ARROW:schema" in (footer.metadata or {}):
        return []
    return [
        f"Column {quoted(column.path)} has times of day in UTC, which were read without the zone."
        for column in footer.schema
        if str(column.logical_type).startswith("Time(isAdjustedToUTC=true")
    ]


def _with_map_zones(table: Any, metadata: dict[bytes, bytes]) -> Any:
    """Return an Arrow table with the stored time zones in its maps; Arrow 18 reads them as UTC."""
    stored = base64.b64decode(metadata.get(b"ARROW:schema", b""))
    if not stored:
        return table
    for field in pa.ipc.read_schema(pa.py_buffer(stored)):
        if (at := table.schema.get_field_index(field.name)) >= 0:
            own, other = (re.findall(r"tz=[^]]+", str(x.type)) for x in (field, table[at]))
            if own != other and len(own) == len(other):
                table = table.set_column(at, field, table[at].cast(field.type))
    return table


def _with_durations(table: Any, schema: Any, reading: Reading) -> Any:
    """Return an Arrow table with the columns that a Parquet schema calls intervals as durations."""
    intervals = {column.path for column in schema if column.converted_type == "INTERVAL"}
    for at, name in enumerate(table.column_names):
        if name in intervals:
            raw = b"".join(cell or bytes(12) for cell in table[at].to_pylist())
            parts = np.frombuffer(raw, "<i4").reshape(-1, 3).astype("int64")
            spans = parts @ [30 * 86_400_000, 86_400_000, 1]
            cells = pa.array(spans, pa.duration("ms"), mask=np.array(table[at].is_null()))
            table = table.set_column(at, name, cells.cast(pa.duration("us")))
            reading.irregularity = "it has intervals"
            reading.notes.append(f"Column {quoted(name)} is INTERVAL, read as durations.")
            if parts[:, 0].any():
                reading.warnings.append(f"Months in column {quoted(name)} were read as 30 days.")
    return table


def convert_columns(
    frame: pd.DataFrame, names: Iterable[str], options: Options, reading: Reading
) -> None:
    """Convert the named columns to their configured types, where the options set one."""
    if names := [name for name in names if options.types.get(name)]:
        reading.irregularity = "its column types are overridden"
        columns = [column_of(name, pa.array(frame[name]).to_pylist()) for name in names]
        cells = Cells(columns, range(1, len(frame) + 1), decimal=".")
        for name, typed in type_columns(cells, options, reading).items():
            frame[name] = to_series(typed.values).set_axis(frame.index)


def int96_unit(source: Source) -> str:
    """Return the unit for a file's INT96 timestamps: "ns" wraps around outside 1677 to 2262."""
    from pyarrow import parquet

    with parquet.ParquetFile(source.path, coerce_int96_timestamp_unit="us") as file:
        if names := [column.path for column in file.schema if column.physical_type == "INT96"]:
            with parquet.ParquetFile(source.path) as usual:
                for pair in zip(
                    *(x.iter_batches(columns=names) for x in (file, usual)), strict=True
                ):
                    if any(map(_wraps_around, *(batch.columns for batch in pair))):
                        return "us"
    return "ns"


def _wraps_around(coarse: Any, fine: Any) -> bool:
    """Return whether an INT96 column overflows in nanoseconds, given both readings of it."""
    if pa.types.is_timestamp(fine.type):
        # Arrow 18 writes a negative time of day before 1970, which "us" reads as 2**64 ns later
        us, ns = (x.cast("int64").fill_null(0).to_numpy() for x in (coarse, fine))
        coarse = coarse.filter((ns % 1000 != 0) | (us != ns // 1000 + 2**64 // 1000))
    try:
        coarse.cast(fine.type)
    except pa.ArrowInvalid:
        return True
    return False


def _truncation_warnings(table: Any, source: Source) -> Iterator[str]:
    """Warn of each INT96 column that lost nanoseconds; overflow affects both readings alike."""
    fine = _read_parquet(source, "ns")
    for name, own, other in zip(table.column_names, table.columns, fine.columns, strict=True):
        is_cut = own.type != other.type and pa.types.is_timestamp(own.type)
        if is_cut and pc.multiply(own.cast("int64"), 1000) != other.cast("int64"):
            yield f"Column {quoted(name)} lost its nanoseconds, to hold years beyond 1677 to 2262."


def _read_parquet(source: Source, unit: str) -> Any:
    """Return an Arrow table; for a small file, a dataset and threads cost more than reading."""
    from pyarrow import parquet

    path = source.path
    if path.stat().st_size < _SMALL_BYTES:
        with parquet.ParquetFile(path, pre_buffer=False, coerce_int96_timestamp_unit=unit) as file:
            table = file.read(use_threads=False)
        if len(set(table.column_names)) == table.num_columns:  # a dataset refuses repeated names
            return table
    return parquet.read_table(path, partitioning=None, coerce_int96_timestamp_unit=unit)
