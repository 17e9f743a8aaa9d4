"""Removes or marks the rows of Parquet files whose keys the source no longer has."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa
from pyarrow import compute, parquet

from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.partition_folders import PartitionFolder, partition_folder
from vgd_kernel.features.tables.formats.partition_writing import keys_by_stored_file
from vgd_kernel.features.tables.formats.sources import without_secrets
from vgd_kernel.features.tables.formats.upserting import key_table, superseded_rows
from vgd_kernel.features.tables.formats.writing import UPDATE_LOCK, Style
from vgd_kernel.features.tables.incremental.deleted_rows import (
    MARK_COLUMN,
    IfDeleted,
    mass_deletion_refusal,
)
from vgd_kernel.system.files import locked_folder

Mask = np.ndarray[Any, Any]

_MARK_TYPE = pa.timestamp("us", "UTC")


@dataclass(frozen=True, slots=True)
class _FileRows:
    """How the rows of a stored file relate to the source."""

    is_in_source: Mask
    is_marked: Mask
    has_mark_column: bool

    @property
    def is_deleted(self) -> Mask:
        return ~self.is_in_source & ~self.is_marked


def with_mark_column(frame: pd.DataFrame) -> pd.DataFrame:
    """Return incoming rows with an empty mark, so that a copy has the column from the start."""
    marks = pd.Series(pd.NaT, index=frame.index, dtype="datetime64[us, UTC]")
    return frame.assign(**{MARK_COLUMN: marks})


def apply_deletions(
    source_keys: pd.DataFrame,
    name: str,
    style: Style,
    options: Options,
    *,
    if_deleted: IfDeleted,
    allows_mass_deletion: bool,
) -> int:
    """Change a file or a partitioned folder, if it exists; return the number of deleted rows.

    Raises:
        TableError: They are more than half of all rows and that is not allowed, or a file cannot
            be changed.
    """
    shown, is_marking = without_secrets(name), if_deleted == "mark"
    with _stored_files(source_keys, name, style, options) as (folder, keys_by_file):
        files = {
            path: _compare(folder, path, keys, is_marking=is_marking)
            for path, keys in keys_by_file.items()
        }
        deleted = sum(int(rows.is_deleted.sum()) for rows in files.values())
        live = sum(int((~rows.is_marked).sum()) for rows in files.values())
        if not allows_mass_deletion and (text := mass_deletion_refusal(deleted, live, shown)):
            raise TableError(text, field="allowMassDeletion")
        if is_marking:
            _mark(folder, files)
        else:
            _remove(folder, files)
        return deleted


def count_lacking(source_keys: pd.DataFrame, name: str, style: Style, options: Options) -> int:
    """Return how many of some keys no stored row has."""
    with _stored_files(source_keys, name, style, options) as (folder, keys_by_file):
        files = (_compare(folder, *pair, is_marking=False) for pair in keys_by_file.items())
        stored = sum(int(rows.is_in_source.sum()) for rows in files)
    return max(0, len(source_keys.drop_duplicates()) - stored)


@contextmanager
def _stored_files(
    source_keys: pd.DataFrame, name: str, style: Style, options: Options
) -> Iterator[tuple[PartitionFolder, dict[Path, Any]]]:
    """Yield the folder of a copy, and for each of its files the keys that it could have."""
    try:
        with ExitStack() as locks:
            folder, keys_by_file = partition_folder(name, options), {}
            if style.partition_by:
                keys_by_file = keys_by_stored_file(folder, source_keys, style)
            elif folder.is_file():
                parent, file = _split(name)
                locks.enter_context(UPDATE_LOCK)
                if "://" not in name:
                    locks.enter_context(locked_folder(Path(parent)))
                folder = partition_folder(parent, options)
                keys = key_table(source_keys, style.keys) if len(source_keys) else None
                keys_by_file = {file: keys}
            yield folder, keys_by_file
    except (OSError, pa.ArrowInvalid) as error:
        reason = getattr(error, "strerror", None) or error
        raise TableError(f"Could not write {without_secrets(name)}: {reason}.") from error


def _split(name: str) -> tuple[str, Path]:
    """Return the folder and the name of a file."""
    if "://" in name:
        parent, _, file = name.rpartition("/")
        return parent, Path(file)
    path = Path(name).expanduser().resolve()  # a link stays a link
    return str(path.parent), Path(path.name)


def _compare(folder: PartitionFolder, path: Path, keys: Any, *, is_marking: bool) -> _FileRows:
    with folder.open(path) as file:
        with parquet.ParquetFile(file) as stored:
            is_marked = is_in_source = np.zeros(stored.metadata.num_rows, bool)
            if has_mark_column := is_marking and MARK_COLUMN in stored.schema_arrow.names:
                is_marked = stored.read([MARK_COLUMN])[MARK_COLUMN].is_valid().to_numpy()
        if keys is not None:
            is_in_source = superseded_rows(file, keys)
    return _FileRows(is_in_source, is_marked, has_mark_column)


def _remove(folder: PartitionFolder, files: dict[Path, _FileRows]) -> None:
    changed = [path for path, rows in files.items() if rows.is_deleted.any()]
    emptied = {path for path in changed if files[path].is_deleted.all()}
    if emptied and len(emptied) == len(files):
        emptied.remove(changed[0])  # a file without rows keeps the copy readable
    for path in changed:
        if path in emptied:
            folder.remove(path)
        else:
            _replace(folder, path, _read(folder, path).filter(files[path].is_in_source))


def _mark(folder: PartitionFolder, files: dict[Path, _FileRows]) -> None:
    """Mark the deleted rows, and unmark those that are back."""
    now, empty = pa.scalar(datetime.now(UTC), _MARK_TYPE), pa.scalar(None, _MARK_TYPE)
    for path, rows in files.items():
        if rows.has_mark_column and (rows.is_marked != rows.is_in_source).all():
            continue
        table = _read(folder, path)
        if not rows.has_mark_column:  # readers take the columns from any one file
            table = table.append_column(MARK_COLUMN, pa.nulls(len(table), _MARK_TYPE))
        times = compute.fill_null(table[MARK_COLUMN].cast(_MARK_TYPE), now)
        marks = compute.if_else(rows.is_in_source, empty, times)
        position = table.column_names.index(MARK_COLUMN)
        _replace(folder, path, table.set_column(position, MARK_COLUMN, marks))


def _read(folder: PartitionFolder, path: Path) -> Any:
    with parquet.ParquetFile(pa.BufferReader(folder.read(path))) as stored:
        return stored.read()


def _replace(folder: PartitionFolder, path: Path, table: Any) -> None:
    folder.check(path)
    with folder.drafts() as drafts:
        parquet.write_table(table, draft := Path(drafts, ".draft.parquet"))
        folder.put(draft, path)
