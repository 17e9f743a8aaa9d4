"""Hive-style partitions: column values in folder names, as in ``year=2024/region=North``."""

import datetime
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from decimal import Decimal
from pathlib import PurePath
from typing import Any
from urllib.parse import quote, unquote

import pyarrow as pa

Constants = tuple[tuple[str, Any], ...]
"""Columns with one value in a whole file or sheet: their names and Arrow scalars."""

NULL = "__HIVE_DEFAULT_PARTITION__"
_PARTITION = re.compile(r"([^=.][^=]*)=(.*)")
_TYPES = {
    r"0|-?[1-9]\d*": pa.int64(), r"-?(?:0|[1-9]\d*)\.(?:0|\d{0,14}[1-9])": pa.float64(),
    r"\d{4}-\d\d-\d\d": pa.date32(), r"\d{4}-\d\d-\d\d( \d\d:\d\d:\d\d[.\d]*)?": pa.timestamp("us"),
    "true|false": pa.bool_(), "True|False": pa.bool_(),
}  # fmt: skip
"""The spellings that lose nothing in a type."""


def is_partitioned(relative: str) -> bool:
    """Return whether all folders of a relative path are partitions."""
    return all(map(_PARTITION.fullmatch, PurePath(relative).parts[:-1]))


def partition_values(relatives: Sequence[str], others: Iterable[str] = ()) -> list[Constants]:
    """Return the values in the folders of each relative path, in types that fit `others` too."""
    rows = [
        {
            unquote(match[1]): None if match[2] == NULL else unquote(match[2])
            for match in map(_PARTITION.fullmatch, PurePath(path).parts[:-1])
            if match
        }
        for path in (*relatives, *others)
    ]
    names = dict.fromkeys(name for row in rows[: len(relatives)] for name in row)
    columns = {name: typed_values([row.get(name) for row in rows]) for name in names}
    return [tuple((name, columns[name][at]) for name in names) for at in range(len(relatives))]


def typed_values(texts: Sequence[str | None]) -> Any:
    """Return the values of folder names as an Arrow array; DuckDB names an empty one NULL."""
    values = [None if text == "NULL" else text for text in texts]
    present = {text for text in values if text is not None}
    for pattern, kind in _TYPES.items():
        if present and all(re.fullmatch(pattern, text, re.ASCII) for text in present):
            try:
                return pa.array(values).cast(kind)
            except pa.ArrowInvalid:
                break
    return pa.array(texts, pa.string())


def value_text(value: Any) -> str | None:
    """Return a value as its folder shows it."""
    if isinstance(value, datetime.datetime):
        return str(value).removesuffix(" 00:00:00")
    if type(value) is bool:
        return str(value).lower()
    return None if value is None else str(value)


def key_value(text: str | None) -> Any:
    """Return a value that is equal for all spellings of a number, time, boolean or null."""
    if text is None or text in (NULL, "NULL", ""):
        return None
    if re.fullmatch(r"-?\d+(?:\.\d*)?(?:[eE][-+]?\d{1,3})?", text, re.ASCII):
        return Decimal(text)
    with suppress(ValueError):
        return datetime.datetime.fromisoformat(text)
    return text.lower() if text.lower() in ("true", "false") else text


def contradicts(values: Iterable[Any], key: Any) -> bool:
    """Return whether a file's own values, without nulls, differ from its folder's Arrow scalar."""
    own = key_value(value_text(key.as_py()))
    return any(key_value(value_text(value)) != own for value in values)


def folder_name(column: str, text: str | None) -> str:
    """Return the name of a partition's folder."""
    key = re.sub(r"^\.", "%2E", quote(column, safe=""))
    return f"{key}={NULL if text is None else quote(text, safe='')}"
