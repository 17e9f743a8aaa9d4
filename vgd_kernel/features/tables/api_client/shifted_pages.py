"""Joins the pages of a read, without the records that came twice because the pages shifted.

A record that is created or changed during a read moves others across the borders of pages. Equal
rows can also be real, so only the keys of an upsert, which would refuse them, make them repeats.
"""

import json
from collections.abc import Sequence
from typing import Any

from vgd_kernel.features.tables.api_client.responses import Record, value_at
from vgd_kernel.model import UNDEFINED, Node
from vgd_kernel.model.catalog.type_names import builtin_type

_ROW_BY_ROW = {
    "add column", "check table", "clean table", "dates and texts", "debug", "filter rows",
    "select columns", "sort rows", "write table",
}  # fmt: skip
"""Steps that pass each record on as one row. After any other, the keys may mean something else."""


def upsert_keys(later_steps: Sequence[Node]) -> Sequence[str]:
    """Return the keys of the upsert that stores a source's records one by one, if there is one."""
    for step in later_steps:
        node: Any = step
        if builtin_type(node) == "sql" and node.table and node.if_exists == "upsert":
            return list(node.key_columns)
        if builtin_type(node) not in _ROW_BY_ROW:
            break
    return []


def join_pages(pages: Sequence[Sequence[Record]], keys: Sequence[str]) -> list[Record]:
    """Return the records of all pages. Of two with the same keys, the later one is the newer."""
    records = [record for page in pages for record in page]
    if not keys or len(pages) < 2:
        return records
    by_key: dict[str, Record] = {}
    for page in pages:
        page_by_key = {_identity(record, keys): record for record in page}
        if len(page_by_key) < len(page) or "" in page_by_key:
            return records  # these are not the records' keys, which the upsert will report
        by_key |= page_by_key
    return list(by_key.values())


def _identity(record: Record, keys: Sequence[str]) -> str:
    values = [value_at(record, key) for key in keys]
    if any(value is UNDEFINED or value is None for value in values):
        return ""
    return json.dumps(values, sort_keys=True)
