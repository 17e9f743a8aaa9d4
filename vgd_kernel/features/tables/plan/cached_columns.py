"""Lets a query scan the cached columns of its CSV files, which is faster than parsing them.

The files are replaced only while the query runs on this machine. So a plan never depends on the
cache, and neither does a worker.
"""

import contextlib
import shutil
from collections.abc import Collection, Mapping, Sequence
from itertools import batched, groupby
from pathlib import Path
from typing import TYPE_CHECKING

import polars as pl

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.parts import cache_entry
from vgd_kernel.features.tables.plan.files import File, Scan
from vgd_kernel.features.tables.plan.process import QueryError, spool
from vgd_kernel.features.tables.plan.query_resources import OutOfMemoryError, Work

if TYPE_CHECKING:
    from vgd_kernel.features.tables.column_cache import Entry

_MOST_COLUMNS = 0.8
"""A query that uses this share of the columns loses little by parsing all of them."""

_FILES_AT_ONCE = 8


def cached_frame(
    files: Sequence[File],
    scan: Scan,
    options: Options,
    used: Collection[str] | None,
    scratch: Path,
    work: Work,
) -> pl.LazyFrame | None:
    """Return the rows of a scan after caching its new files; None if the cache is of no use.

    Args:
        used: The columns that the query needs, or None for all.
    """
    schema = scan.parts[0].clone().collect_schema()
    key = pl.__version__, schema, scan.null_markers  # another file may have added a marker
    entries = {
        at: entry
        for at, file in enumerate(files)
        if (entry := cache_entry(file.source, options, "columns", key)) and entry.file == file
    }
    if 2 * len(entries) < len(files):  # the small ones are scanned faster together
        return None
    paths = {}
    for at, entry in entries.items():
        work.progress(f"reading {entry.file.name}")
        paths[at] = entry.find()

    # A query that skips columns or partitions would be much slower, and may never be repeated.
    reads_most = used is None or len(used) >= _MOST_COLUMNS * len(schema)
    is_cheap = reads_most and not files[0].constants
    missing = (at for at in entries if not paths[at])
    new = [at for at in missing if is_cheap or _is_queried_again(files[at], options)]
    with contextlib.suppress(OSError, QueryError, OutOfMemoryError):  # the files are still there
        for some in batched(new, _FILES_AT_ONCE, strict=False):
            _store({entries[at]: scan.parts[at] for at in some}, scratch, work)
            paths |= {at: entries[at].find() for at in some}
    if not any(paths.values()):
        return None

    frames = []
    for is_cached, group in groupby(range(len(files)), lambda at: bool(paths.get(at))):
        if is_cached:
            cached = [str(paths[at]) for at in group]
            frames.append(pl.scan_ipc(cached, glob=False, hive_partitioning=False))
        else:
            frames += [scan.parts[at] for at in group]
    return pl.concat(frames)


def _is_queried_again(file: File, options: Options) -> bool:
    """Return whether an earlier query has read the file, and note that this one does."""
    entry = cache_entry(file.source, options, "queried")
    if entry and entry.load():
        return True
    if entry:
        entry.store(True)
    return False


def _store(parts: Mapping[Entry, pl.LazyFrame], scratch: Path, work: Work) -> None:
    with contextlib.ExitStack() as stack:
        drafts = {
            draft: part
            for entry, part in parts.items()
            if (draft := stack.enter_context(entry.draft(has_columns=True)))
        }
        results = spool(list(drafts.values()), scratch, work) if drafts else []
        for result, draft in zip(results, drafts, strict=True):
            shutil.move(result, draft)
