"""Finds the column types that hold both the stored rows of Parquet files and incoming ones."""

from collections.abc import Sequence
from contextlib import suppress
from functools import reduce
from pathlib import Path
from typing import IO, Any

import pandas as pd
import pyarrow as pa
from pyarrow import parquet

from vgd_kernel.features.tables.formats.appending import cast_exactly
from vgd_kernel.features.tables.json_columns import as_texts
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow, to_arrow
from vgd_kernel.features.tables.pandas_helpers.decimals import cast_checked

JSON_TEXT = "JSON text"
"""Stands for a type in `widen_file`: each value becomes its JSON."""


class StoredColumns:
    """The columns of a Parquet file, from its footer."""

    def __init__(self, file: Path | IO[bytes]) -> None:
        with parquet.ParquetFile(file) as stored_file:
            self.types = {field.name: field.type for field in stored_file.schema_arrow}
            metadata = stored_file.metadata
        null_counts = dict.fromkeys(self.types, 0)
        for group in map(metadata.row_group, range(metadata.num_row_groups)):
            for chunk in map(group.column, range(group.num_columns)):
                if chunk.path_in_schema in null_counts and chunk.statistics is not None:
                    null_counts[chunk.path_in_schema] += chunk.statistics.null_count or 0
        self.with_values = {
            name
            for name, count in null_counts.items()
            if count < metadata.num_rows and self.types[name] != pa.null()
        }

    def differ_from(self, types: dict[str, Any]) -> bool:
        return any(self.types.get(name) != kind for name, kind in types.items())


def widen_table(
    frame: pd.DataFrame, stored: Sequence[StoredColumns]
) -> tuple[pd.DataFrame, dict[str, Any]]:
    """Return a table whose nested columns have all stored fields, and the types for all files.

    A column without a common type is left out of the types, and writing it reports the conflict.
    """
    frame, types = frame.copy(deep=False), {}
    for name in frame.columns:
        with suppress(pa.ArrowException, OverflowError):
            cells = to_arrow(frame[[name]]).column(0)
            kind = _as_read_back(_column_type(name, cells, stored))
            if kind.num_fields:
                frame[name] = from_arrow(pa.table({name: _widen(cells, kind)}))[name].array
            types[name] = kind
    return frame, types


def widen_file(path: Path, types: dict[str, Any]) -> None:
    """Rewrite a local file in wider types; a column that it lacks is added, and is empty.

    Raises:
        pyarrow.ArrowInvalid: A stored value would change.
    """
    with path.open("rb") as file, parquet.ParquetFile(file) as stored_file:
        table = stored_file.read().replace_schema_metadata()  # pandas' notes have the old types
    for name, kind in types.items():
        if name not in table.column_names:
            table = table.append_column(name, pa.nulls(len(table)))
        try:
            cells = _widen(table[name], kind)
        except pa.ArrowInvalid:
            raise pa.ArrowInvalid(
                f'the new rows need {kind} in column "{name}", which would change stored values. '
                'Convert it with "clean table"'
            ) from None
        table = table.set_column(table.column_names.index(name), name, cells)
    parquet.write_table(table, path)


def _column_type(name: str, cells: Any, stored: Sequence[StoredColumns]) -> Any:
    """Return the stored type if the cells fit it. An empty column's type may be just a default."""
    has_values = cells.null_count < len(cells)
    binding_types = [file.types[name] for file in stored if name in file.with_values]
    if not binding_types:
        if has_values:
            return cells.type
        stored_types = (file.types.get(name, pa.null()) for file in stored)
        return next((kind for kind in stored_types if kind != pa.null()), cells.type)
    kind = reduce(wider_type, binding_types)
    if not has_values or (not kind.num_fields and cast_exactly(cells, kind) is not None):
        return kind
    return wider_type(kind, cells.type)


def wider_type(old: Any, new: Any) -> Any:
    """Return a type for the values of two; raise `pyarrow.ArrowTypeError` if there is none."""
    both = (old, new)
    if new in (old, pa.null()):
        return old
    if old == pa.null():
        return new
    if all(map(pa.types.is_struct, both)):
        fields = {field.name: field.type for field in old}
        for field in new:
            fields[field.name] = wider_type(fields.get(field.name, pa.null()), field.type)
        return pa.struct(fields)
    if all(map(pa.types.is_list, both)):
        return pa.list_(wider_type(old.value_type, new.value_type))
    scales = [kind.scale for kind in both if pa.types.is_decimal128(kind)]
    if scales and all(pa.types.is_decimal128(kind) or pa.types.is_integer(kind) for kind in both):
        return pa.decimal128(38, max(scales))
    if all(pa.types.is_integer(kind) or pa.types.is_floating(kind) for kind in both):
        schemas = [pa.schema({"number": kind}) for kind in both]
        return pa.unify_schemas(schemas, promote_options="permissive").types[0]
    raise pa.ArrowTypeError(f"{old} and {new} have no common type")


def _as_read_back(kind: Any) -> Any:
    """Return a type as a file has it; Parquet has no timestamps in seconds, for example."""
    buffer = pa.BufferOutputStream()
    parquet.write_table(pa.table({"column": pa.nulls(0, kind)}), buffer)
    return parquet.read_schema(pa.BufferReader(buffer.getvalue())).types[0]


def _widen(cells: Any, kind: Any) -> Any:
    """Return cells in a wider type. Older versions of Arrow cannot cast to further fields."""
    if kind is JSON_TEXT:
        return pa.array(as_texts(cells.to_pylist()), pa.string())
    if cells.type == kind:
        return cells
    if cells.null_count == len(cells):
        return pa.nulls(len(cells), kind)
    if isinstance(cells, pa.ChunkedArray):
        return pa.chunked_array([_widen(chunk, kind) for chunk in cells.chunks], kind)
    if pa.types.is_struct(kind):
        children = dict(zip((field.name for field in cells.type), cells.flatten(), strict=True))
        empty = pa.nulls(len(cells))
        arrays = [_widen(children.get(field.name, empty), field.type) for field in kind]
        return pa.StructArray.from_arrays(arrays, fields=list(kind), mask=cells.is_null())
    if pa.types.is_list(kind):
        cells = pa.concat_arrays([cells])  # Arrow takes no mask with the offsets of a slice
        items = _widen(cells.values, kind.value_type)
        return pa.ListArray.from_arrays(cells.offsets, items, kind, mask=cells.is_null())
    return cast_checked(cells, kind) if pa.types.is_decimal(kind) else cells.cast(kind)
