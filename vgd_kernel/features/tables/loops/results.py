"""Appends the results of a loop's items, with the values of each item as leading columns."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.formats.partitions import value_text
from vgd_kernel.features.tables.loops.items import Items
from vgd_kernel.features.tables.pandas_helpers.common_types import append_tables
from vgd_kernel.features.tables.steps.frames import table_payload, to_table
from vgd_kernel.features.tables.steps.step import plain_table
from vgd_kernel.features.tables.steps.table import kind_of, quoted
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message

Part = tuple[int, pd.DataFrame]
"""A table, after the position of its item."""


def result_table(msg: Message) -> pd.DataFrame:
    """Return what an item has sent as a table. A notebook's results, or one value, are one row.

    Raises:
        ExpressionError: It is a list or a dict that makes no table.
    """
    payload, run = table_payload(msg), msg.get("run")
    if isinstance(payload, Mapping) and isinstance(run, Mapping) and "output" in run:
        payload = [{**payload, "notebook": payload.get("notebook", run["output"])}]
    elif pd.api.types.is_scalar(payload):
        payload = [{"result": payload}]
    return plain_table(to_table(payload))


def collected(
    items: Items, tables: Mapping[int, Sequence[pd.DataFrame]], types: Mapping[str, str]
) -> tuple[pd.DataFrame, list[str]]:
    """Return the tables of all items as one, and the warnings.

    Raises:
        FlowError: A column has conflicting types.
    """
    parts = [(at, frame) for at in sorted(tables) for frame in tables[at]]
    # A table without rows has no evidence for its types.
    parts = [part for part in parts if len(part[1])] or parts[:1]
    if not parts:
        return pd.DataFrame(columns=list(items.names)), []
    names = dict.fromkeys(name for _, frame in parts for name in frame.columns)
    if not len(parts[0][1]):
        types = {}
    if unknown := [name for name in types if name not in names]:
        raise FlowError(f"No result has the column {quoted(unknown)}. Remove it from the types.")
    own = [name for name in items.names if name in names]
    parts = [(at, _with_values(frame, items.values[at], own)) for at, frame in parts]
    warnings = _check_columns(parts, items.labels, list(names), types)
    frames = [frame for _, frame in parts]
    if types:
        frames = [x.astype(dict.fromkeys(types.keys() & set(x), object)) for x in frames]
    try:
        table = append_tables(*frames)
    except ValueError as error:
        raise FlowError(f"The results cannot be appended. {error}") from None
    for name, type in types.items():
        table[name] = _converted(table[name], name, type)
    values = pd.DataFrame([items.values[at] for at, _ in parts], columns=list(items.names))
    leading = values.drop(columns=own).iloc[np.repeat(range(len(parts)), [*map(len, frames)])]
    result = pd.concat([leading.reset_index(drop=True), table], axis=1)
    result.attrs = table.attrs
    return result, warnings


def _with_values(frame: pd.DataFrame, values: Mapping[str, Any], names: list[str]) -> pd.DataFrame:
    """Return a table with those of an item's values that only other results have as columns."""
    missing = {name: [values[name]] * len(frame) for name in names if name not in frame}
    return frame.assign(**missing) if missing else frame


def _check_columns(
    parts: Sequence[Part], labels: Sequence[str], names: list[str], types: Mapping[str, str]
) -> list[str]:
    """Refuse conflicting types, and return a warning for the first item that lacks a column."""
    kinds: dict[str, tuple[str, int]] = {}
    warnings: dict[str, str] = {}
    checked: set[tuple[object, ...]] = set()
    for at, frame in parts:
        dtypes = frame.dtypes
        if (schema := tuple(dtypes.items())) in checked:
            continue
        for name in names:
            if name not in frame:
                text = f'The item {labels[at]} has no column "{name}", so its rows are empty there.'
                warnings.setdefault(name, text)
        filled = frame.columns[frame.count() > 0]
        for name in filled.difference(list(types), sort=False):
            kind, first = kinds.setdefault(name, (own := kind_of(frame[name]), at))
            if kind != own:
                raise FlowError(
                    f'The column "{name}" has the type {kind} in the item {labels[first]}, and '
                    f'{own} in {labels[at]}. Choose one, as in collect(types={{"{name}": "text"}}).'
                )
        # The dtype of an empty column or of objects says nothing about the next table's cells.
        if len(filled) == len(schema) and not any(dtype == object for dtype in dtypes):  # noqa: E721 - a dtype is no class
            checked.add(schema)
    return list(warnings.values())


def _converted(column: pd.Series, name: str, type: str) -> pd.Series:
    """Return a column of mixed values in one type, by the rules for the text of a file."""
    from vgd_kernel.features.tables.api_client.table import table_of

    cells = column.astype(object).where(column.notna(), None)
    texts = (int(x) if isinstance(x, float) and x.is_integer() else x for x in cells)
    reading = table_of([{"value": value_text(cell)} for cell in texts], {"value": type})
    if lost := cells[reading.frame["value"].isna() & column.notna() & (cells != "")].tolist():
        raise FlowError(
            f'The column "{name}" has {lost[0]!r}, which is not of the type {type}. Clean it in '
            'the loop, or use the type "text".'
        )
    return reading.frame["value"]
