"""Streams a query's result to CSV, JSON Lines or Parquet, giving the same file as pandas."""

from collections.abc import Iterable, Iterator
from pathlib import Path

import pandas as pd
import pyarrow as pa
from pandas.api.types import infer_dtype
from pyarrow import parquet

from vgd_kernel.features.tables.formats.csv_text import csv_text
from vgd_kernel.features.tables.formats.options import SUFFIXES, Options, TableError
from vgd_kernel.features.tables.formats.partition_writing import write_partitions
from vgd_kernel.features.tables.formats.script_writing import for_csv, json_text, plain
from vgd_kernel.features.tables.formats.write_losses import (
    blanks,
    change_notes,
    losses,
    merged_blanks,
)
from vgd_kernel.features.tables.formats.writing import Style, count_escaped
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import to_arrow
from vgd_kernel.features.tables.pandas_helpers.strings import has_parts
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.table import Spooled
from vgd_kernel.toolkit.security.guard import Guard

BATCH_CELLS = 1_000_000

Written = tuple[int, int, list[str], list[str]]
"""The numbers of rows and of escaped cells, the warnings and the notes."""


def can_stream(name: str, style: Style, sample: pd.DataFrame) -> bool:
    """Return whether writing in batches gives the same file for these columns."""
    is_known = style.partition_by or Path(name).suffix.lower() in SUFFIXES
    if not name or "://" in name or style.appends or style.keys or not is_known:
        return False
    style, target = style.of(name), Path(name).expanduser()
    if target.exists() and not target.is_file() and not style.partition_by:
        return False
    if style.format == "parquet":  # the precision of decimals depends on all of their values
        objects = (column for _, column in sample.items() if column.dtype == object)
        return all(infer_dtype(column) in ("date", "string") for column in objects)
    if any(map(has_parts, (column for _, column in sample.items()))):
        return False  # their warnings need all rows
    return style.format in ("csv", "jsonl") and style.encoding in ("utf-8", "utf-8-sig")


def stream(
    result: Spooled, name: str, style: Style, publishing: Publishing, work: Work, guard: Guard
) -> Written:
    """Write a file atomically, or partitions.

    Raises:
        TableError: It cannot be written; the file is unchanged.
    """
    style, total, target = style.of(name), result.rows(), Path(name).expanduser()
    warnings, notes = list[str](), set[str]()
    escaped = 0

    def batches(activity: str) -> Iterator[pd.DataFrame]:
        nonlocal escaped
        done, blank_cells = 0, set[tuple[str, str | None]]()
        for batch in result.batches(max(1, BATCH_CELLS // len(result.dtypes))):
            work.progress(f"{activity}: {done / max(1, total):.0%}")
            if activity == "writing":
                notes.update(change_notes(batch, style.format))
                escaped += count_escaped(batch, style, has_header=not done)
            blank_cells.update(blanks(batch, style.format))
            if (done := done + len(batch)) == total and len(batch):
                warnings[:] = [*losses(batch, style.format), *merged_blanks(blank_cells)]
            yield batch
        work.progress()

    if style.partition_by:
        options = Options(guard=guard)
        lost = write_partitions(batches("writing"), name, style, publishing, options)
        return total, escaped, lost, sorted(notes)
    try:
        with publishing.replacing(target) as path:
            if style.format == "jsonl":
                with path.open("wb") as file:
                    file.writelines(
                        json_text(style.dated(each), lines=True).encode()
                        for each in batches("writing")
                    )
            else:
                write = _write_csv if style.format == "csv" else _write_parquet
                write(_deciding_rows(batches("preparing")), batches("writing"), path, style)
    except (OSError, ValueError, pa.ArrowException) as error:
        reason = getattr(error, "strerror", None) or error
        raise TableError(f"Could not write {name}: {reason}.") from error
    return total, escaped, style.extension_warnings(name) + warnings, sorted(notes)


def _deciding_rows(batches: Iterable[pd.DataFrame]) -> pd.DataFrame:
    """Return the rows that decide how whole columns are written.

    pandas writes times only as precisely as the finest one needs, and Arrow infers the type of a
    column of objects from its values.
    """
    rows = None
    for batch in batches:
        table = batch if rows is None else pd.concat([rows, batch])
        masks = [column.notna() for _, column in table.items() if column.dtype == object]
        for times in (table[name] for name in table.select_dtypes("datetime").columns):
            masks += [times > times.dt.floor(unit) for unit in ("D", "s", "ms", "us")]
        rows = table.take(sorted({int(mask.argmax()) for mask in masks if mask.any()}))
        if not masks:
            break
    assert rows is not None, "there is at least one batch"
    return rows


def _write_csv(
    deciding: pd.DataFrame, batches: Iterable[pd.DataFrame], path: Path, style: Style
) -> None:
    def text(frame: pd.DataFrame) -> str:
        cells = for_csv(style.dated(frame), style.decimal, escape_formulas=style.escapes_formulas)
        return "".join(csv_text(cells, style.separator, style.decimal))

    skipped = len(text(deciding))
    with path.open("w", encoding=style.encoding, newline="") as file:
        file.write(text(deciding.head(0)))
        for batch in batches:
            file.write(text(pd.concat([deciding, batch]))[skipped:])


def _write_parquet(
    deciding: pd.DataFrame, batches: Iterable[pd.DataFrame], path: Path, style: Style
) -> None:
    schema = to_arrow(plain(deciding)).schema
    with parquet.ParquetWriter(path, schema) as writer:
        for batch in batches:
            writer.write_table(to_arrow(plain(batch), schema))
