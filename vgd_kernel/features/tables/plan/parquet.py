"""Scans Parquet files lazily with polars, with the dtypes that the pandas reader would give.

A column's pandas dtype depends on whether it has any nulls. The footers record that, so the reader
gets excerpts that have nulls in the same columns, and decides the dtypes itself.
"""

import io
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from datetime import datetime
from itertools import accumulate, chain, islice
from operator import contains
from pathlib import Path
from typing import Any

import polars as pl
import pyarrow as pa
from pyarrow import parquet

from vgd_kernel.features.tables.formats.files import (
    INTERVAL,
    int96_unit,
    read_file,
    utc_times,
)
from vgd_kernel.features.tables.formats.options import Options, quoted
from vgd_kernel.features.tables.formats.partitions import folder_name, value_text
from vgd_kernel.features.tables.formats.reader import Part, joined
from vgd_kernel.features.tables.plan.files import SAMPLE_ROWS, File, NotScannedError, Scan

_UNNAMED_INDEX = "__index_level_0__"
_HIVE_TYPES = (pl.Int64, pl.Float64, pl.String, pl.Date, pl.Boolean, pl.Datetime("us"))
_PLAIN_PART = re.compile(
    r"u?int|float|double|bool|(large_)?string$|date32|decimal128|timestamp\[[mu]s(, tz=[\w/]+)?\]"
)
_MAX_CATEGORY_BYTES = 900_000
"""From 1 MiB on, writers may stop listing the values at the start of a column."""


def scan_parquet(
    files: Sequence[File],
    options: Options,
    scratch: Path,
    open_object: Callable[[File], Any] | None = None,
) -> Scan:
    """Return the scan of files with the same columns.

    With ``open_object``, they are not on this machine, and the scan's frames have no rows.

    Raises:
        NotScannedError: The reader has to read them.
    """
    if any(options.types.values()):
        raise NotScannedError("Column types are set for a Parquet file.")
    excerpts: dict[object, Part] = {}
    categories: dict[str, Any] = {}
    damaged: list[tuple[File, list[int]]] = []
    counts, columns, intact = list[int](), None, None
    opened: Callable[[File], Any] = open_object or (lambda file: nullcontext(file.path))

    def read_excerpt(file: File, source: Any, nulls: Sequence[int]) -> Part:
        excerpt = file.at(scratch / "excerpt.parquet")
        parquet.write_table(_excerpt(source, nulls), excerpt.path, compression="none")
        reading = read_file(excerpt, options)
        reading.warnings += utc_times(source.metadata)
        return excerpt, reading

    for file in files:
        options.progress(f"checking {file.name}")
        with (
            opened(file) as content,
            parquet.ParquetFile(content, buffer_size=2**16, pre_buffer=False) as source,
        ):
            if int96_unit(file.at(content)) != "ns":
                text = f"{file.name} has INT96 timestamps before 1677 or after 2262."
                raise NotScannedError(text)
            schema, count = source.schema_arrow, source.metadata.num_rows
            own = _columns(schema, file, is_alone=len(files) == 1)
            if own != (columns := columns or own):
                raise NotScannedError(
                    f"{file.name} has other columns or types than {files[0].name}."
                )
            nulls = _null_counts(source)
            dtypes = str((schema.pandas_metadata or {}).get("columns"))
            gaps = tuple(cell.is_valid for _, cell in file.constants)
            pattern = dtypes, gaps, count > 0, *((each > 0, each == count) for each in nulls)
            counts.append(count)
            try:
                _check_categories(source, categories)
                _check_maps(source)
                if pattern not in excerpts:
                    excerpts[pattern] = read_excerpt(file, source, nulls)
                    intact = intact or (file if count else None)
            except OSError, pa.ArrowInvalid:
                if not file.constants:
                    raise
                damaged.append((file, nulls))  # the query fails unless it skips this partition
    for file, nulls in damaged:  # their footers still say which columns have nulls
        if intact is None:
            raise NotScannedError("No partition can be read.")
        with opened(intact) as content, parquet.ParquetFile(content) as source:
            excerpts[file] = read_excerpt(file, source, [int(each > 0) for each in nulls])
    names = [name for name, _ in columns or ()]
    with opened(files[0]) as content:
        first = _footer(content) if open_object else content
    stored = pl.scan_parquet(first, glob=False, hive_partitioning=False).collect_schema()
    types = {name: stored[name] for name in names}

    def scan(paths: list[Path], hive: Mapping[str, pl.DataType]) -> pl.LazyFrame:
        return pl.scan_parquet(
            paths,
            glob=False,
            schema=types,  # a selection would prevent skipping
            hive_partitioning=bool(hive),
            hive_schema=dict(hive) or None,
            extra_columns="ignore",
        )

    if open_object:
        whole = pl.LazyFrame(schema=types)
        parts = [whole] * len(files)
    else:
        whole = scan([file.path for file in files], _hive_schema(files, names))
        parts = [scan([file.path], {}) for file in files]
    openers = [lambda path: scan([path], {})] * len(files)
    read = [*excerpts.values()]
    first_rows = 0 if damaged else max(0, len(read[0][1].frame) - 2)
    reading = joined(read, options)
    return Scan(whole, parts, reading, sum(counts), first_rows, openers=openers, part_rows=counts)


def _footer(file: Any) -> io.BytesIO:
    """Return a file without its rows; polars would read all of an open file for its schema."""
    file.seek(-8, io.SEEK_END)
    size_bytes = int.from_bytes(file.read(4), "little")
    file.seek(-8 - size_bytes, io.SEEK_END)
    return io.BytesIO(b"PAR1" + file.read())


def _hive_schema(files: Sequence[File], names: list[str]) -> Mapping[str, pl.DataType]:
    """Return the partition columns if polars parses them as the reader does, to skip files."""
    for file in files:
        folders = [part for part in file.path.parent.parts if "=" in part]
        usual = [_spellings(key, cell.as_py()) for key, cell in file.constants]
        if len(folders) != len(usual) or not all(map(contains, usual, folders)):
            return {}
    schema = pl.DataFrame(pa.table({name: [cell] for name, cell in files[0].constants})).schema
    is_plain = all(kind in _HIVE_TYPES for kind in schema.values())
    has_blank = any(cell.as_py() == "" for file in files for _, cell in file.constants)
    return schema if is_plain and not has_blank and schema.keys().isdisjoint(names) else {}


def _spellings(key: str, value: Any) -> set[str]:
    """Return the names of a partition's folder that polars parses as this value."""
    own = None if value is None else str(value)
    is_midnight = isinstance(value, datetime) and own != value_text(value)  # it needs a time
    return {folder_name(key, own), folder_name(key, own if is_midnight else value_text(value))}


def _columns(schema: Any, file: File, *, is_alone: bool) -> list[tuple[str, str]]:
    """Return names and types; the reader renumbers the rows of several files."""
    for index in (schema.pandas_metadata or {}).get("index_columns", ()):
        is_range = isinstance(index, dict) and index.get("name") is None
        is_plain = is_range and (index.get("start"), index.get("step")) == (0, 1)
        if not (is_plain or (not is_alone and (is_range or index == _UNNAMED_INDEX))):
            raise NotScannedError(f"{file.name} has a pandas index. Save it with index=False.")
    for field in schema:
        is_changed = pa.types.is_nested(field.type) and not _passes_through(field.type)
        if is_changed or field.type == INTERVAL or pa.types.is_decimal256(field.type):
            raise NotScannedError(f"Column {quoted(field.name)} has the type {field.type}.")
        if (getattr(field.type, "tz", None) or "").endswith((":30", ":45")):  # polars panics
            raise NotScannedError(f"Column {quoted(field.name)} has a UTC offset with minutes.")
    fields = (field for field in schema if field.name != _UNNAMED_INDEX)
    return [(field.name, str(field.type).removeprefix("large_")) for field in fields]


def _passes_through(kind: Any) -> bool:
    """Return whether polars keeps the values of a nested type, or of one of its parts."""
    if str(kind).startswith(("list<", "large_list<", "struct<", "map<")):
        fields = map(kind.field, range(kind.num_fields))
        return all(_passes_through(field.type) for field in fields)
    return bool(_PLAIN_PART.match(str(kind)))


def _count_leaves(kind: Any) -> int:
    return sum(_count_leaves(kind.field(at).type) for at in range(kind.num_fields)) or 1


def _check_categories(source: Any, categories: dict[str, Any]) -> None:
    """Raise unless every row group announces the same ``categories``, which this fills in."""
    names = [field.name for field in source.schema_arrow if pa.types.is_dictionary(field.type)]
    for number in range(source.metadata.num_row_groups if names else 0):
        for batch in islice(source.iter_batches(1, [number], names, use_threads=False), 1):
            for name in names:
                own = batch[name].dictionary
                if own.nbytes > _MAX_CATEGORY_BYTES or not own.equals(
                    categories.setdefault(name, own)
                ):
                    raise NotScannedError(f"The categories of column {quoted(name)} may vary.")


def _check_maps(source: Any) -> None:
    """Raise if a map repeats a key, of which polars would keep only the last value."""
    for name in (field.name for field in source.schema_arrow if "map<" in str(field.type)):
        if any(_repeats_key(batch[name]) for batch in source.iter_batches(columns=[name])):
            raise NotScannedError(f"A map in column {quoted(name)} repeats a key.")


def _repeats_key(cells: Any) -> bool:
    if "map<" not in str(cells.type):
        return False
    if pa.types.is_struct(cells.type):
        return any(map(_repeats_key, cells.flatten()))
    if pa.types.is_map(cells.type):
        keys = pl.Series(pa.ListArray.from_arrays(cells.offsets, cells.keys))
        if (keys.list.n_unique() < keys.list.len()).any():
            return True
    return _repeats_key(cells.values)


def _null_counts(source: Any) -> list[int]:
    metadata, names = source.metadata, source.schema_arrow.names
    counts, kinds = [0] * len(names), source.schema_arrow.types
    leaves = [0, *accumulate(map(_count_leaves, kinds))]
    for number in range(metadata.num_row_groups):
        group = metadata.row_group(number)
        for at, name in enumerate(names):
            if kinds[at].num_fields:  # its dtype is the same with nulls
                continue
            statistics = group.column(leaves[at]).statistics
            if statistics is not None and statistics.has_null_count:
                counts[at] += statistics.null_count
            elif group.num_rows:
                counts[at] += source.read_row_group(number, [name])[name].null_count
    return counts


def _excerpt(source: Any, nulls: Sequence[int]) -> Any:
    """Return the first rows, plus two that show whether each column has values and nulls."""
    schema, count = source.schema_arrow, source.metadata.num_rows
    if not count:
        return schema.empty_table()
    columns = []
    first = next(source.iter_batches(SAMPLE_ROWS, use_threads=False))
    for name, column, null_count in zip(schema.names, first.columns, nulls, strict=True):
        later = (x[name] for x in source.iter_batches(columns=[name])) if null_count < count else ()
        part = next((x for x in chain([column], later) if x.null_count < len(x)), column)
        value = part.slice(max(0, part.is_valid().index(True).as_py()), 1)  # views have no filter
        columns.append(
            pa.concat_arrays([column, value, pa.nulls(1, column.type) if null_count else value])
        )
    return pa.table(columns, schema=schema)
