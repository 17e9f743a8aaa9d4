"""Writes a table's partitions: the workers draft the files, and the flow publishes them once.

A task that is repeated writes new drafts, and only those of the attempt that has answered count.
"""

import contextlib
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import polars as pl
import pyarrow as pa

from vgd_kernel.features.tables.formats.json_documents import open_columns
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.partition_writing import (
    DRAFT,
    write_draft,
    write_partitions,
)
from vgd_kernel.features.tables.formats.write_losses import change_notes
from vgd_kernel.features.tables.formats.writing import Style, count_escaped
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    as_stored,
    noting_types,
    with_string_types,
)
from vgd_kernel.features.tables.plan.cluster.distribution import GATHERED, consume, stays_on_workers
from vgd_kernel.features.tables.plan.cluster.tasks import worker_name
from vgd_kernel.features.tables.plan.join_gaps import check_sums
from vgd_kernel.features.tables.plan.lowering import NotLowered, Verdict, to_pandas
from vgd_kernel.features.tables.plan.lowering.query import hidden
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.sinks import Written
from vgd_kernel.features.tables.plan.table import LazyTable
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.security.guard import Guard


class _Drafts(NamedTuple):
    """The files of one task; ``files`` has their keys and names, or the columns of no rows."""

    files: pd.DataFrame
    rows: int
    escaped: int
    warnings: list[str]
    notes: list[str]


def write_on_workers(
    table: LazyTable, name: str, style: Style, publishing: Publishing, work: Work, guard: Guard
) -> Written:
    """Write the partitions of a table that `asks_for_cluster` to a local folder.

    Raises:
        NotLowered: This machine has to write them; the folder is unchanged.
        TableError: They cannot be written.
    """
    if isinstance(client := table.connect(work), str):
        raise NotLowered(client)
    if not stays_on_workers(table.query):
        raise NotLowered(GATHERED)
    style, target, parts = style.of(name), Path(name).expanduser(), list[_Drafts]()

    def draft(folder: Path) -> list[pd.DataFrame]:
        def consumer(verdict: Verdict) -> Callable[[pl.LazyFrame], _Drafts | str]:
            return partial(_draft, folder.resolve(), style, verdict.dtypes, table.origins)

        def execute(scratch: Path) -> tuple[list[_Drafts | str], Verdict]:
            return consume(table.query, table.worker_sources(), client, scratch, work, consumer)

        with table.attempt(work, execute) as results:
            for result in results or ["An earlier step runs in memory."]:
                if isinstance(result, str):
                    raise NotLowered(result)
                parts.append(result)
        check_sums(table, work)
        work.progress("publishing the files")
        return [each.files for each in parts if each.rows] or [parts[0].files]

    is_new = not target.exists()
    try:
        warnings = write_partitions(draft, name, style, publishing, Options(guard=guard))
    except BaseException:
        if is_new:  # it was only made for the drafts
            with contextlib.suppress(OSError):
                target.rmdir()
        raise
    table.count(rows := sum(each.rows for each in parts))
    warnings = list(dict.fromkeys([*(text for x in parts for text in x.warnings), *warnings]))
    escaped = sum(each.escaped for each in parts)
    # The header counts once.
    escaped += count_escaped(table.query.sample.head(0), style, has_header=True)
    return rows, escaped, warnings, sorted({note for each in parts for note in each.notes})


def _draft(
    folder: Path,
    style: Style,
    dtypes: Mapping[Any, Any],
    origins: Sequence[pd.DataFrame],
    partition: pl.LazyFrame,
) -> _Drafts | str:
    """Write one task's rows, or return why the flow has to try that itself."""
    if not folder.is_dir():
        return f"{worker_name()} does not have the folder {folder.parent}."
    shown = partition.drop(hidden())  # type: ignore[arg-type]  # it selects columns
    rows, keys = shown.collect(engine="streaming"), list(style.partition_by)
    convert = partial(_as_frame, dtypes=dtypes, origins=origins)
    if not rows.height:
        return _Drafts(convert(rows), 0, 0, [], [])
    if not set(keys) < set(rows.columns) or any(rows[key].dtype.is_nested() for key in keys):
        return "The partition columns do not fit the table."
    rows = rows.with_columns(rows[key].fill_nan(None) for key in keys if rows[key].dtype.is_float())
    groups = rows.partition_by(keys)  # three times as fast as pandas
    files = convert(pl.concat(group.head(1).select(keys) for group in groups))
    names, escaped, warnings, notes = [], 0, [], [*change_notes(files, style.format)]
    for frame in (convert(group.drop(keys)) for group in groups):
        if style.keeps_partitions and open_columns(frame):
            return "Its JSON columns have to fit those of the stored files."
        try:
            name, own = write_draft(frame, folder, style, LocalPublishing())
        except FlowError as error:
            return f"{worker_name()} could not write its part. {error}"
        names.append(name)
        warnings += own
        escaped += count_escaped(frame, style, has_header=False)
        notes += change_notes(frame, style.format)
    return _Drafts(files.assign(**{DRAFT: names}), rows.height, escaped, warnings, notes)


def _as_frame(
    rows: pl.DataFrame, dtypes: Mapping[Any, Any], origins: Sequence[pd.DataFrame]
) -> pd.DataFrame:
    frame: pd.DataFrame = with_string_types(to_pandas(rows, dtypes), origins)
    # A file in which a function's dates are all empty gets their type too.
    if dates := [x.name for x in rows if x.dtype == pl.Date and frame[x.name].dtype == object]:
        frame = as_stored(noting_types(frame, dict.fromkeys(dates, pa.date32())))
    return frame
