"""Carries the documents of a database's JSON columns unchanged to the node that stores them.

A query returns documents as Python values, which do not say that they are JSON. A string looks like
text, ``null`` like NULL, and a long number is rounded. So ``msg.sql.json`` has a note for each such
column: its type, the forms of its cells, and the text of the documents that their cells misspell.
The latter are found by their row's first columns, so steps may filter and sort in between.
"""

import hashlib
import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from decimal import Decimal
from functools import lru_cache
from typing import Any, NamedTuple
from uuid import UUID

from vgd_kernel.model.errors import MessageError
from vgd_kernel.toolkit.values.table_values import native_value

Texts = Sequence[str | None]
"""A column's documents as JSON text, with None for NULL."""

_INEXACT = (
    'In column "{}", JSON null would be stored as NULL, or long numbers would be rounded, because '
    "their rows cannot be identified. Select the table's key first, and keep that column. Or store "
    "the documents as text, with CAST(… AS TEXT) in the query."
)
_MAY_BE_ROUNDED = re.compile(r'\d(?<![\w."]\d)(?:[\d.]{15}|[\d.]*[eE][-+]?\d+(?![\w"-]))')
_FORMS = {dict: "object", list: "array", bool: "boolean", int: "number", float: "number"}
_STARTS = {"{": "object", "[": "array", '"': "string", "t": "boolean", "f": "boolean", "n": "null"}


class Documents(NamedTuple):
    """A JSON column: its type in the source, such as jsonb, and its cells."""

    type: str
    texts: list[str | None]
    is_stored: bool = True

    def are_documents(self) -> bool:
        """Return False for an expression such as ``doc -> 'age'`` that has plain values."""
        if self.is_stored:
            return True
        starts = {_STARTS.get(text.lstrip()[0], "number") for text in self.texts if text} - {"null"}
        return len(starts) > 1 or not starts.isdisjoint(("object", "array"))


def as_json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, default=_jsonable)


def _jsonable(value: Any) -> Any:
    return value.tolist() if hasattr(value, "tolist") else str(value)


def as_texts(cells: Sequence[Any]) -> list[str | None]:
    return [None if cell is None else as_json(cell) for cell in cells]


def note_of(table: Any, name: str, source: Documents, *, is_text: bool) -> dict[str, str]:
    """Describe a column of a query's result; ``is_text`` if its cells are the JSON text itself."""
    if is_text:
        return {"type": source.type, "details": json.dumps({"is_text": True})}
    cells = _cells(table, name)
    details: dict[str, Any] = {"forms": sorted(set(map(_form, cells)))}
    may_differ = hasattr(table, "column_names")  # Arrow gives all objects the same keys
    misspelled = {
        at
        for at, text in enumerate(source.texts)
        if text and (cells[at] is None or may_differ or _MAY_BE_ROUNDED.search(text))
        if cells[at] is None or not _is_same(text, as_json(cells[at]))
    }
    if misspelled:
        values = _row_ids(table, [], cells)
        details |= {"keys": None, "inexact": sorted({values[at] for at in misspelled})}
        for keys in _key_choices(table, name):
            ids = _row_ids(table, keys, cells)
            exact = {ids[at]: source.texts[at] for at in misspelled}
            if all(exact.get(id, text) == text for id, text in zip(ids, source.texts, strict=True)):
                details |= {"keys": keys, "exact": exact}
                break
    # as one string, it is shared by the clones of a message
    return {"type": source.type, "details": json.dumps(details)}


def notes_in(msg: Mapping[str, Any]) -> Mapping[str, Mapping[str, str]]:
    """Return the results of `note_of` that a message carries, by column."""
    sql = msg.get("sql")
    notes = sql.get("json") if isinstance(sql, dict) else None
    return notes if isinstance(notes, dict) else {}


def documents_in(table: Any, notes: Mapping[str, Mapping[str, str]]) -> dict[str, Documents]:
    """Return the noted columns of a table, apart from those that a step has turned into others.

    Raises:
        MessageError: A cell misspells its document, which can no longer be found.
    """
    names, columns = _names(table) if notes else (), {}
    for name in (name for name in notes if name in names):
        type, details = notes[name]["type"], _parsed(notes[name]["details"])
        cells = _cells(table, name)
        if details.get("is_text"):
            if all(isinstance(cell, str | None) for cell in cells):
                columns[name] = Documents(type, cells)
            continue
        if not all(cell is None or _form(cell) in details["forms"] for cell in cells):
            continue
        texts, keys = as_texts(cells), details.get("keys", [])
        if keys is None or not all(key in names for key in keys):
            ids = _row_ids(table, [], cells)
            if not set(details.get("inexact", ids)).isdisjoint(ids):
                raise MessageError(_INEXACT.format(name))
        elif exact := details.get("exact"):
            texts = list(map(exact.get, _row_ids(table, keys, cells), texts))
        columns[name] = Documents(type, texts)
    return columns


def exact_decoder(make_object: Callable[[list[tuple[str, Any]]], Any] = dict) -> json.JSONDecoder:
    """Return a decoder for comparing documents, which rounds no number."""

    def number(text: str) -> tuple[Decimal]:
        return (Decimal(text),)  # a bare 1 would equal True

    return json.JSONDecoder(parse_float=number, parse_int=number, object_pairs_hook=make_object)


_EXACT = exact_decoder()


def _is_same(first: str, second: str) -> bool:
    """Return whether two documents are equal, apart from spacing and the order of their keys."""
    return first == second or bool(_EXACT.decode(first) == _EXACT.decode(second))


@lru_cache(8)  # the parts of a split table all have the same note
def _parsed(details: str) -> dict[str, Any]:
    parsed: dict[str, Any] = json.loads(details)
    return parsed | {"forms": set(parsed.get("forms", ()))}


def _form(cell: Any) -> str:
    """Return a cell's JSON type, or a string's hash, since any other string may be JSON text."""
    if isinstance(cell, str):
        return _digest(cell)
    return _FORMS.get(type(cell.tolist() if hasattr(cell, "tolist") else cell), "")


def _digest(text: str) -> str:
    return hashlib.blake2b(text.encode(errors="surrogatepass"), digest_size=8).hexdigest()


def _key_choices(table: Any, name: str) -> Iterator[list[str]]:
    """Yield longer and longer lists of the columns that may identify a row, and then none."""
    keys: list[str] = []
    for column in _names(table):
        if column != name and all(isinstance(x, int | str | UUID) for x in _cells(table, column)):
            keys = [*keys, column]
            yield keys
    yield []


def _row_ids(table: Any, keys: Sequence[str], cells: Sequence[Any]) -> list[str]:
    columns = (map(str, _cells(table, key)) for key in keys)
    return [_digest(repr(row)) for row in zip(as_texts(cells), *columns, strict=True)]


def _names(table: Any) -> list[str]:
    if isinstance(table, list):
        return list(dict.fromkeys(name for row in table for name in row))
    return list(table.column_names if hasattr(table, "column_names") else table.columns)


def _cells(table: Any, name: str) -> list[Any]:
    """Return a column of rows, or of a pandas, Arrow or polars table, with None for NULL."""
    if isinstance(table, list):
        cells = [row.get(name) for row in table]
    else:
        column = table[name]
        cells = column.to_pylist() if hasattr(column, "to_pylist") else column.to_list()
    return [None if isinstance(x, float) and x != x else native_value(x) for x in cells]  # NaN
