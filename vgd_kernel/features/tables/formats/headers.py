"""Finds the columns of local files without reading much of them."""

import tempfile
from dataclasses import replace
from pathlib import Path

import pandas as pd

from vgd_kernel.features.tables.formats.files import format_of
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.sources import Source, local_sources
from vgd_kernel.toolkit.security.guard import NO_GUARD

SMALL_FILE_BYTES = 2 * 2**20
"""A file up to this size is read entirely, which takes less than a second in any format."""

MAX_FILES = 20
"""The number of files that are opened if each of them may add columns."""

_BEGINNING_BYTES = 256 * 1024  # twice the sample from which the reader detects the layout
_SAMPLE_ROWS = 1000
_MAX_UNPACKED_BYTES = 10 * SMALL_FILE_BYTES


def empty_table(location: str, options: Options) -> pd.DataFrame | None:
    """Return the table at a local path without its rows; None if that would read too much.

    The types are those of the first rows, so a run may choose others.

    Raises:
        FlowError: A file is missing or unreadable, or the guard refuses it.
        OSError: A file cannot be opened.
    """
    sources = local_sources(location, options.guard)
    if not options.joins_columns:
        sources = sources[:1]  # the others must have the same columns
    if len(sources) > MAX_FILES:
        return None
    # The guard has passed the files, and would refuse a temporary copy.
    options = replace(options, guard=NO_GUARD)
    path_columns = [name for source in sources for name, _ in source.constants]
    if path_columns or sources[1:]:  # a column with a type need not be in each file
        path_columns += options.types
        options = replace(options, types={})
    columns: dict[str, pd.Series] = {}
    for source in sources:
        frame = _first_rows(source, options)
        if frame is None:
            return None
        for name in frame.columns:
            columns.setdefault(name, frame[name].head(0))
    for name in path_columns:
        columns.setdefault(name, pd.Series(dtype=object))
    return pd.DataFrame(columns)


def _first_rows(source: Source, options: Options) -> pd.DataFrame | None:
    format = format_of(source, options)
    sample_options = replace(options, most_rows=_SAMPLE_ROWS, is_strict=False, checks_totals=False)
    if format in ("parquet", "sqlite"):
        return read_table(str(source.path), sample_options).frame
    if source.path.stat().st_size <= SMALL_FILE_BYTES:
        return read_table(str(source.path), replace(options, max_bytes=_MAX_UNPACKED_BYTES)).frame
    if format != "csv":
        return None  # its reader loads the entire file, and any JSON record may add a column
    # Despite the row limit, the reader loads all of a file that is irregular or not in UTF-8.
    with source.path.open("rb") as file:
        beginning = file.read(_BEGINNING_BYTES)
    with tempfile.TemporaryDirectory(prefix="vgd-table-") as scratch:
        copy = Path(scratch, source.path.name)
        copy.write_bytes(beginning.rpartition(b"\n")[0])
        return read_table(str(copy), sample_options).frame
