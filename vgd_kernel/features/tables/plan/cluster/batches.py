"""Divides the files of a source into the batches that one task reads."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import batched
from typing import Any

import polars as pl

from vgd_kernel.features.tables.plan.cluster import tasks
from vgd_kernel.features.tables.plan.cluster.downloads import Credentials, download
from vgd_kernel.features.tables.plan.cluster.graph import SCRATCH, Graph, Partition, remote
from vgd_kernel.features.tables.plan.files import File, Opener

_MIN_ROWS = 100_000
"""A task for fewer rows costs more than the idle thread that it would use."""

_MAX_FILES = 100
_TASKS_PER_THREAD = 2


@dataclass(frozen=True, slots=True)
class Source:
    """The files of a table, as the workers read them.

    Attributes:
        files: Each with its scan; an object on S3 has a function that scans a copy of it.
        rows: Those of each file, if they are known.
        column_bytes: The memory that a cell of each column takes, if that is known.
        storage: The arguments of s3fs, which include the credentials.
    """

    files: Sequence[tuple[File, pl.LazyFrame | Opener]]
    rows: Sequence[int] = ()
    column_bytes: Mapping[str, float] = field(default_factory=dict)
    storage: Mapping[str, Any] = field(default_factory=dict, repr=False)


@dataclass(frozen=True, slots=True)
class Batch:
    """Consecutive rows of a source: several files, or a slice of a large one."""

    partition: Partition
    rows_before: int
    is_download: bool


def batches_of(
    source: Source, schema: pl.Schema, needed: frozenset[str] | None, max_rows: int, graph: Graph
) -> list[Batch]:
    """Return batches that keep all threads busy, and whose needed columns fit in a worker."""
    files, is_download = list(_scans(source, schema, graph)), bool(source.storage)
    sizes = source.rows or _count_rows(files, graph)
    row_bytes = sum(x for name, x in source.column_bytes.items() if not needed or name in needed)
    share = max(_MIN_ROWS, math.ceil(sum(sizes) / (_TASKS_PER_THREAD * graph.threads)))
    limit = max(1, int(min(max_rows, share, graph.partition_bytes / max(1, row_bytes))))
    concat, cut = remote(lambda *tables: pl.concat(tables)), remote(pl.LazyFrame.slice)
    batches, before = [], 0
    for positions in _runs(sizes, limit):
        rows = sum(sizes[at] for at in positions)
        whole = concat(*(files[at] for at in positions))
        if rows <= limit or is_download:  # each slice would download the whole object
            batches.append(Batch(whole, before, is_download))
        else:
            step = math.ceil(rows / math.ceil(rows / limit))
            starts = range(0, rows, step)
            batches += [Batch(cut(whole, at, step), before + at, is_download) for at in starts]
        before += rows
    return batches


def _runs(sizes: Sequence[int], limit: int) -> Iterator[range]:
    """Yield the positions of files with at most so many rows together, or of one larger file."""
    start = rows = 0
    for at, size in enumerate(sizes):
        if at > start and (rows + size > limit or at - start == _MAX_FILES):
            yield range(start, at)
            start, rows = at, 0
        rows += size
    yield range(start, len(sizes))


def _scans(source: Source, schema: pl.Schema, graph: Graph) -> Iterator[Partition]:
    plugin = graph.install(Credentials(source.storage)) if source.storage else ""
    scan_file = remote(_scan_file)
    for file, frame in source.files:
        if isinstance(frame, pl.LazyFrame):
            modified_ns, _, size, *_ = file.stamp
            yield scan_file(frame.cast(schema), str(file.path), size, modified_ns)
        else:
            copy = remote(download)(file.url, file.etag, plugin, SCRATCH)
            yield remote(pl.LazyFrame.cast)(remote(frame)(copy), schema)


def _scan_file(frame: pl.LazyFrame, path: str, size: int, modified_ns: int) -> pl.LazyFrame:
    tasks.check_file(path, size, modified_ns)
    return frame


def _count_rows(files: Sequence[Partition], graph: Graph) -> list[int]:
    count = remote(_row_counts)
    groups = batched(files, math.ceil(len(files) / graph.threads), strict=False)
    return [rows for own in graph.values([graph.call(count(*x)) for x in groups]) for rows in own]


def _row_counts(*frames: pl.LazyFrame) -> list[int]:
    return [int(each.select(pl.len()).collect(engine="streaming").item()) for each in frames]
