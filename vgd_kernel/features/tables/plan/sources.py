"""Plans the lazy scan of large Parquet or CSV files, as a deferred table."""

import shutil
import weakref
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from copy import copy
from dataclasses import replace
from functools import partial
from pathlib import Path

import polars as pl
import pyarrow as pa

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.partitions import contradicts
from vgd_kernel.features.tables.formats.sources import local_sources
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.plan.delimited import scan_delimited
from vgd_kernel.features.tables.plan.files import (
    ChangedError,
    File,
    NotScannedError,
    Opener,
    Scan,
    options_key,
    wait_for_next_timestamp,
)
from vgd_kernel.features.tables.plan.object_table import ObjectTable
from vgd_kernel.features.tables.plan.objects import Object, ObjectStore
from vgd_kernel.features.tables.plan.parquet import scan_parquet
from vgd_kernel.features.tables.plan.query_resources import Work, scratch_folder
from vgd_kernel.features.tables.plan.table import SourceTable
from vgd_kernel.features.tables.preview import FieldError

_UNREADABLE = (
    FieldError, OSError, ValueError, pa.ArrowException, pl.exceptions.PolarsError,
    pl.exceptions.PanicException,
)  # fmt: skip
_recent: deque[tuple[object, Scan]] = deque(maxlen=8)
"""The last scans, so that running a flow again does not check unchanged files again."""


def plan_source(
    name: str, paths: Sequence[Path], format: str, options: Options, work: Work
) -> SourceTable:
    """Return the deferred table of Parquet or CSV files.

    Raises:
        NotScannedError: The reader has to read them; it also reports what is wrong with them.
    """
    with _left_to_reader():
        sources = local_sources(name, options.guard)
        files = [File.of(source) for source in sources]
        if [file.path for file in files] != [path.resolve() for path in paths]:
            raise ChangedError(name)
        for file in files:
            options.guard.check_path(file.path)  # the query process opens only these
        scan = _scan(files, format, options, work)
        query, scan = _query_of(scan, files, format, options, sources[0].warnings)
    return SourceTable(query, work.settings, name=name, options=options, files=files, scan=scan)


def plan_objects(
    name: str,
    objects: Sequence[Object],
    format: str,
    options: Options,
    work: Work,
    *,
    is_for_cluster: bool,
) -> SourceTable:
    """Like `plan_source`, for objects on S3. They are copied to a temporary folder.

    The cluster's workers read them by themselves, so the footers of Parquet files are enough then.
    """
    options = replace(options, cache=None)  # the copies do not outlast the query
    store, is_copied = ObjectStore(options), format == "csv" or not is_for_cluster
    with ExitStack() as stack, _left_to_reader(), scratch_folder() as scratch:
        folder, files = stack.enter_context(scratch_folder()), []
        if is_copied and sum(x.size_bytes for x in objects) > shutil.disk_usage(folder).free:
            raise NotScannedError("TMPDIR has no room for a copy of the files.")
        for number, (source, etag, _) in enumerate(objects):
            (path := folder / str(number)).touch()
            if is_copied:
                store.copy(source.origin, etag, path)
            files.append(replace(File.of(replace(source, path=path)), url=source.origin, etag=etag))
        if format == "csv":
            scan = scan_delimited(files, options, scratch, work)
        elif is_copied:
            scan = scan_parquet(files, options, scratch)
        else:
            scan = scan_parquet(files, options, scratch, lambda x: store.open(x.url, x.etag))
            if any(key in scan.frame.collect_schema() for key, _ in files[0].constants):
                raise NotScannedError("A column has the name of a partition's key.")
        query, scan = _query_of(scan, files, format, options, objects[0].source.warnings)
        query = replace(query, needs_workers=not is_copied)
        table = ObjectTable(
            query, work.settings, name=name, options=options, files=files, scan=scan
        )
        weakref.finalize(table, stack.pop_all().close)
    return table


def _query_of(
    scan: Scan, files: Sequence[File], format: str, options: Options, warnings: Sequence[str]
) -> tuple[lowering.Query, Scan]:
    if scan.reading.warnings and format == "parquet":
        raise NotScannedError("Some rows or cells are irregular.")
    scan = replace(scan, reading=copy(scan.reading))  # the original is cached
    scan.reading.warnings = [*warnings, *scan.reading.warnings]
    frame, scan = _with_constants(scan, files, options)
    return lowering.scan(frame, scan.reading.frame, scan.rows), scan


@contextmanager
def _left_to_reader() -> Iterator[None]:
    try:
        yield
    except lowering.NotLowered as reason:
        raise NotScannedError(str(reason)) from None
    except MemoryError:  # that of Arrow is also an ArrowException
        raise
    except ChangedError:
        raise NotScannedError("A file is still being written.") from None
    except _UNREADABLE:
        raise NotScannedError("The query engine cannot read it.") from None


def _with_constants(
    scan: Scan, files: Sequence[File], options: Options
) -> tuple[pl.LazyFrame, Scan]:
    """Add the columns for partitions and file names, where the scan does not have them yet."""
    if any(options.types.get(name) for name, _ in files[0].constants):
        raise NotScannedError("A type is set for a partition column.")
    if not (options.file_column or files[0].constants):
        return scan.frame, scan
    parts, openers, own = [], [], scan.parts[0].collect_schema()
    for part, opener, file in zip(scan.parts, scan.openers, files, strict=True):
        for name, cell in (each for each in file.constants if each[0] in own):
            values = part.select(pl.selectors.by_name(name)).drop_nulls().unique().head(2).collect()
            if contradicts(values.to_series(), cell):
                raise NotScannedError(f"{file.name} contradicts the name of its partition.")
        columns = {name: cell for name, cell in file.constants if name not in own}
        columns |= {options.file_column: pa.scalar(file.name)} if options.file_column else {}
        row = pl.DataFrame(pa.table({name: [cell] for name, cell in columns.items()}))
        literals = [pl.lit(x[0], x.dtype).alias(x.name) for x in row]
        parts.append(part.with_columns(literals))
        openers.append(partial(_open_with_columns, opener, literals))
    is_complete = scan.frame.clone().collect_schema() == parts[0].collect_schema()
    frame = scan.frame if is_complete else pl.concat(parts)
    return frame, replace(scan, parts=parts, openers=openers)


def _open_with_columns(opener: Opener, columns: Sequence[pl.Expr], path: Path) -> pl.LazyFrame:
    return opener(path).with_columns(columns)


def _scan(files: Sequence[File], format: str, options: Options, work: Work) -> Scan:
    key = (*files, options_key(options))
    if scan := dict(_recent.copy()).get(key):
        return scan
    wait_for_next_timestamp(files)
    with scratch_folder() as scratch:
        if format == "parquet":
            scan = scan_parquet(files, options, scratch)
        else:
            scan = scan_delimited(files, options, scratch, work)
    for file in files:
        file.check()
    _recent.append((key, scan))
    return scan
