"""Replaces the rows of Parquet files that have the same keys as incoming rows."""

import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import IO, Any

import numpy as np
import pandas as pd
import pyarrow as pa
from pyarrow import parquet

from vgd_kernel.features.tables.formats.appending import append
from vgd_kernel.features.tables.formats.json_documents import fit_file
from vgd_kernel.features.tables.formats.options import Options, TableError, listed, quoted
from vgd_kernel.features.tables.formats.widening import StoredColumns, widen_file, widen_table
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import to_arrow
from vgd_kernel.features.tables.steps.table import Table, counted


def upsert(frame: pd.DataFrame, old: Path, path: Path, keys: Sequence[str]) -> list[str]:
    """Write the rows of the old file whose keys the table lacks, and then the table."""
    shutil.copyfile(old, path)
    if not len(frame):
        return []
    remove_rows(path, superseded_rows(path, key_table(frame, keys)))
    frame, warnings = fit_file(frame, path)
    stored = StoredColumns(path)
    frame, types = widen_table(frame, [stored])
    if stored.differ_from(types):
        widen_file(path, types)
    return warnings + append(frame, path, path, Options("parquet"), adds_columns=True)


def check_keys(frame: pd.DataFrame, keys: Sequence[str]) -> None:
    """Raise `FieldError` unless the keys identify each row."""
    Table("table", frame).need(keys, "keys")
    for key in keys:
        if empty_count := int(frame[key].isna().sum()):
            raise TableError(
                f"The key {quoted(key)} is empty in {counted(empty_count, 'row')}, so nothing was "
                'written. Fill it in, or remove such rows with "filter rows".',
                field="keys",
            )
    repeated = frame.loc[frame.duplicated(list(keys)), list(keys)].drop_duplicates()
    if len(repeated):
        values = [" / ".join(map(str, row)) for row in repeated.itertuples(index=False)]
        raise TableError(
            f"Several rows have the same key ({' / '.join(keys)}): {listed(values)}. Nothing was "
            'written. Keep one row for each key with "unique rows", or add a key column.',
            field="keys",
        )


def key_table(frame: pd.DataFrame, keys: Sequence[str]) -> Any:
    """Return the key columns in the types with which Parquet stores them."""
    return to_arrow(frame[list(keys)]).select(list(keys))


def superseded_rows(file: Path | IO[bytes], incoming_keys: Any) -> np.ndarray[Any, Any]:
    """Return a mask of a file's rows whose keys arrive again. Only the key columns are read.

    Raises:
        TableError: The file lacks a key column, or stores another kind of value in it.
    """
    names = incoming_keys.column_names
    with parquet.ParquetFile(file) as stored_file:
        row_count = stored_file.metadata.num_rows
        if not names:  # all keys are partition columns
            return np.ones(row_count, bool)
        mask = np.zeros(row_count, bool)
        if not row_count:
            return mask
        if missing := [name for name in names if name not in stored_file.schema_arrow.names]:
            text = f"The stored rows have no column {listed(missing)}. Choose other keys."
            raise TableError(text, field="keys")
        stored_keys = stored_file.read(names)
    stored, incoming = {}, {}
    for at, name in enumerate(names):
        stored[f"key{at}"], incoming[f"key{at}"] = _in_one_type(
            name, stored_keys[name], incoming_keys[name]
        )
    numbered = pa.table(stored | {"position": np.arange(row_count)})
    matches = numbered.join(pa.table(incoming), list(incoming), join_type="left semi")
    mask[matches["position"].to_numpy()] = True
    return mask


def remove_rows(path: Path, mask: np.ndarray[Any, Any]) -> None:
    """Rewrite a local file without the rows of a mask."""
    if mask.any():
        with path.open("rb") as file, parquet.ParquetFile(file) as stored_file:
            table = stored_file.read()
        parquet.write_table(table.filter(~mask), path)


def _in_one_type(name: str, stored: Any, incoming: Any) -> tuple[Any, Any]:
    """Cast both sides of a key, so that 7 matches 7 in an integer of any size."""
    stored, incoming = _plain(stored), _plain(incoming)
    schemas = [pa.schema([(name, cells.type)]) for cells in (stored, incoming)]
    try:
        [common] = pa.unify_schemas(schemas, promote_options="permissive").types
        return stored.cast(common), incoming.cast(common)
    except pa.ArrowException:
        raise TableError(
            f"The key {quoted(name)} is {stored.type} in the stored rows, but {incoming.type} in "
            'the table. Convert it with "clean table".',
            field="keys",
        ) from None


def _plain(cells: Any) -> Any:
    """Return categories as their values and UUIDs as their bytes, which Arrow can join."""
    if pa.types.is_dictionary(cells.type):
        return cells.cast(cells.type.value_type)
    return cells.cast(getattr(cells.type, "storage_type", cells.type))
