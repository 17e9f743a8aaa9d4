"""Reads JSON and JSON Lines as text, with one line for each key path and its value."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterator, Sequence
from typing import Any

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading.markup import read_plain

_SPACE = re.compile(r"\s*")


class Number(str):
    """A number as it was written, so that 1.10 keeps its digits."""

    __slots__ = ()


def read_json(text: str, columns: Sequence[str], gaps: list[str]) -> list[Document]:
    """Return a document for each record of a list; invalid JSON is read as plain text."""
    # objects become tuples of pairs, which keeps repeated keys
    decoder = json.JSONDecoder(object_pairs_hook=tuple, parse_float=Number, strict=False)
    values, at, text = [], 0, text.strip()
    records: list[tuple[Any, dict[str, int]]]
    try:
        while at < len(text):
            value, at = decoder.raw_decode(text, at)
            values.append(value)
            at = space.end() if (space := _SPACE.match(text, at)) else at
        if len(values) == 1 and not _is_table(values[0]):
            records = [(values[0], {})]
        else:
            rows = values[0] if len(values) == 1 else values
            records = [(row, {"record": number}) for number, row in enumerate(rows, 1)]
        return [
            {"text": lines, "metadata": dict(_fields(record, columns)) | place}
            for record, place in records
            if (lines := "\n".join(_lines(record, "")).strip())
        ]
    except (ValueError, RecursionError) as error:
        if columns:
            gaps.append(f"its metadata columns were not read. Correct the JSON ({error})")
        return read_plain(text)


def _is_table(value: Any) -> bool:
    return isinstance(value, list) and any(isinstance(each, (tuple, list)) for each in value)


def _lines(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, tuple) and value:
        for key, each in value:
            yield from _lines(each, f"{path}.{key}" if path else key)
    elif _is_table(value):
        for at, each in enumerate(value):
            yield from _lines(each, f"{path}[{at}]")
            yield ""  # chunk cuts between records
    else:
        items = value if isinstance(value, (list, tuple)) else [value]
        text = ", ".join(each if isinstance(each, str) else json.dumps(each) for each in items)
        yield f"{path}: {text}" if path else text


def _fields(record: Any, columns: Sequence[str]) -> Iterator[tuple[str, Any]]:
    asked = {column.casefold(): column for column in columns}
    for key, value in record if isinstance(record, tuple) else ():
        if (name := asked.get(key.casefold())) and isinstance(value, Number):
            yield name, float(value) if math.isfinite(float(value)) else str(value)
        elif name and isinstance(value, (str, int)):
            yield name, value
