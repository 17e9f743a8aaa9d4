"""Decides from the steps after a file whether pandas or a query reads it, against its size.

Both give the same results, so a wrong guess costs only time.
"""

from collections.abc import Callable, Mapping, Sequence
from itertools import takewhile
from pathlib import Path

from vgd_kernel.features.tables.plan.query_resources import OutOfMemoryError, Work
from vgd_kernel.model import Context, Node
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.services.inspection import MAX_BYTES
from vgd_kernel.services.inspection.retention import BACKGROUND_BYTES
from vgd_kernel.system.live_files import first_bytes
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.reuse import keeps_results

_MIN_CSV_ROWS = 1_500_000
"""From about here on, a query makes up for the pass that checks a narrow CSV file."""

_LONG_ROW_BYTES = 160
_SAMPLE_ROWS, _SAMPLE_BYTES = 1000, 2**16
_TEXT_GROWTH = 1.5
"""A table takes about this many times the bytes of its CSV file."""

_SAFETY_FACTOR = 10
"""A table clearly fits if there is room for this many of it, as steps and Python strings need."""


def is_joined_to_large_file(ctx: Context, is_large: Callable[[str], bool]) -> bool:
    """Return whether a reader's table will be part of the query over another reader's file."""
    if not any(builtin_type(node) == "join tables" for node in _next_table_nodes(ctx)):
        return False
    others = platform(ctx).merging_nodes().values()
    readers = (node for node in others if builtin_type(node) == "read table")
    return any(is_large(getattr(reader, "path", "")) for reader in readers)


def is_loaded_anyway(ctx: Context, paths: Sequence[Path], format: str, work: Work) -> bool:
    """Return whether a query would return all of a reader's table, which clearly fits."""
    steps, others = _next_table_nodes(ctx), platform(ctx).merging_nodes()
    if not all(_keeps_whole_table(step, others) for step in steps):
        return False
    size_bytes = _loaded_bytes(paths, format)
    # A lazy table costs the retained data nothing, but one in memory may be truncated there.
    retained_bytes = MAX_BYTES if keeps_results(ctx) else BACKGROUND_BYTES
    if size_bytes * (len(steps) + 1) > retained_bytes / 2:
        return False
    return _clearly_fits(size_bytes, work)


def is_loaded_sooner(paths: Sequence[Path], work: Work) -> bool:
    """Return whether CSV files clearly fit, and cost less to load than to check and scan."""
    from vgd_kernel.features.tables.formats.similar_files import MAX_FILE_BYTES

    file_bytes = sum(path.stat().st_size for path in paths)
    start = first_bytes(paths[0], _SAMPLE_BYTES)
    row_bytes = len(start) / max(1, start.count(b"\n"))
    # The check of small files converts all their cells, and that of long rows is slower still.
    is_slow_to_check = file_bytes <= len(paths) * MAX_FILE_BYTES or row_bytes > _LONG_ROW_BYTES
    if file_bytes >= _MIN_CSV_ROWS * row_bytes and not is_slow_to_check:
        return False
    size_bytes = _TEXT_GROWTH * file_bytes
    return size_bytes <= MAX_BYTES / 2 and _clearly_fits(size_bytes, work)


def _clearly_fits(size_bytes: float, work: Work) -> bool:
    try:
        work.need(_SAFETY_FACTOR * size_bytes)
    except OutOfMemoryError:
        return False
    return True


def _next_table_nodes(ctx: Context) -> list[Node]:
    """Return the nodes after a reader, up to the nearest one that needs its table in memory."""
    nodes = platform(ctx).downstream()
    return list(takewhile(lambda node: declares(type(node), "takes_deferred"), nodes))


def _keeps_whole_table(step: Node, other_branches: Mapping[str, Node]) -> bool:
    match builtin_type(step):
        case "add column":
            return True
        case "sort rows":
            return not getattr(step, "limit", None)
        case "join tables":
            is_first_table = getattr(step, "right", "") in other_branches
            return is_first_table and getattr(step, "how", "") == "left"
    return False


def _loaded_bytes(paths: Sequence[Path], format: str) -> float:
    """Estimate the memory that the files' rows take, from the first rows of the largest one."""
    sizes = {path: path.stat().st_size for path in paths}
    if format == "csv":
        return _TEXT_GROWTH * sum(sizes.values())
    from pyarrow import parquet

    largest = max(sizes, key=sizes.__getitem__)
    with parquet.ParquetFile(largest, buffer_size=2**16, pre_buffer=False) as file:
        sample = next(file.iter_batches(_SAMPLE_ROWS, use_threads=False))
        rows = file.metadata.num_rows * sum(sizes.values()) / sizes[largest]
    return float(sample.nbytes / len(sample) * rows)
