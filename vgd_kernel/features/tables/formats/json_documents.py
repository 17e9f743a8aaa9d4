"""Stores a database's JSON columns in Parquet, in the types that `json_types` chooses.

All files of a folder get the same type, because readers take the types from one of them.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import IO, Any, NamedTuple

import pandas as pd
import pyarrow as pa
from pyarrow import parquet

from vgd_kernel.features.tables.formats.widening import JSON_TEXT, StoredColumns, widen_file
from vgd_kernel.features.tables.json_columns import as_texts, documents_in, notes_in
from vgd_kernel.features.tables.json_types import BECAME_TEXT, TEXT_TYPES, fit_column, typed_array
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    column_notes,
    from_arrow,
    note_columns,
    to_arrow,
)

Opener = Callable[[Path], AbstractContextManager[IO[bytes]]]


class Fitted(NamedTuple):
    """A table, and the ``types`` of its JSON columns for `widen_file`, by the file to change."""

    frame: pd.DataFrame
    types: dict[Path, dict[str, Any]]
    warnings: list[str]


def with_documents(frame: pd.DataFrame, msg: Mapping[str, Any]) -> pd.DataFrame:
    """Return a message's table with JSON columns in the types for a new file."""
    rows = msg.get("payload")  # in a DataFrame, a large integer beside a fraction is rounded
    is_rows = isinstance(rows, list) and rows and all(isinstance(row, Mapping) for row in rows)
    if not (columns := documents_in(rows if is_rows else frame, notes_in(msg))):
        return frame
    frame = frame.copy(deep=False)
    for name, documents in columns.items():
        array = typed_array(documents.texts)
        if is_text := not _is_storable(array):
            _put(frame, name, pa.array(documents.texts, pa.string()))
        elif pa.types.is_integer(array.type) and frame[name].dtype.kind == "f":  # beside a NULL
            _put(frame, name, array)
        note_columns(frame, "json", {name: "text" if is_text else "values"})
    return frame


def open_columns(frame: pd.DataFrame) -> dict[str, str]:
    """Return the JSON columns that have yet to be fitted: whether they have text or values."""
    return {name: note for name, note in column_notes(frame, "json", "OUbif").items() if note}


def fit_documents(
    frame: pd.DataFrame, stored: Mapping[Path, StoredColumns], opener: Opener
) -> Fitted:
    """Give the JSON columns of a table and of the stored files one type."""
    notes = open_columns(frame)
    frame = note_columns(frame.copy(deep=False), "json", dict.fromkeys(notes, ""))
    fitted = Fitted(frame, {}, [])
    for name, note in notes.items():
        cells = to_arrow(frame[[name]]).column(0)
        if cells.null_count == len(cells):
            continue
        texts = cells.to_pylist() if note == "text" else as_texts(cells.to_pylist())
        kinds = {
            path: file.types[name] for path, file in stored.items() if name in file.with_values
        }
        read = partial(_stored_values, list(kinds), name, opener)
        array, converts = fit_column(texts, list(kinds.values()), read)
        if is_text := not _is_storable(array):
            array = pa.array(texts, pa.string())
        _put(frame, name, array)
        # a conversion that was interrupted has left some files with values, and some with text
        unconverted = [path for path in kinds if is_text and kinds[path] not in TEXT_TYPES]
        unconverted = unconverted or (list(kinds) if converts else [])
        if unconverted:
            fitted.warnings.append(BECAME_TEXT.format(name, kinds[unconverted[0]]))
        for path, file in stored.items():
            if path in unconverted:
                fitted.types.setdefault(path, {})[name] = JSON_TEXT
            elif file.differ_from({name: array.type}) and kinds.get(path) not in TEXT_TYPES:
                fitted.types.setdefault(path, {})[name] = array.type
    return fitted


def fit_file(frame: pd.DataFrame, path: Path) -> tuple[pd.DataFrame, list[str]]:
    """Like `fit_documents` for one local file, which is rewritten if it needs other types."""
    frame, types, warnings = fit_documents(
        frame, {path: StoredColumns(path)}, lambda x: x.open("rb")
    )
    if types:
        widen_file(path, types[path])
    return frame, warnings


def _stored_values(paths: list[Path], name: str, opener: Opener) -> Iterator[Any]:
    for path in paths:
        with opener(path) as file, parquet.ParquetFile(file) as stored_file:
            for batch in stored_file.iter_batches(1000, columns=[name]):
                yield from batch[name].drop_null().to_pylist()


def _is_storable(array: Any) -> bool:
    return array is not None and "struct<>" not in str(array.type)


def _put(frame: pd.DataFrame, name: str, array: Any) -> None:
    frame[name] = from_arrow(pa.table({name: array}))[name].array
