"""Removes from the rows of a table form what has no effect, so that their code stays short.

A form keeps rows that were left empty, and the values of fields that it no longer shows.
"""

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.features.tables.formulas.conditions import Condition
from vgd_kernel.features.tables.nodes.clean_table import Cleaning, Replacement
from vgd_kernel.features.tables.nodes.join_tables import JoinKey
from vgd_kernel.features.tables.nodes.select_columns import Rename
from vgd_kernel.features.tables.reports.column_formats import ColumnFormat
from vgd_kernel.features.tables.steps.key_fields import KeyFormula
from vgd_kernel.features.tables.steps.sort_fields import SortKey
from vgd_kernel.features.tables.steps.summary_fields import Figure
from vgd_kernel.features.tables.steps.type_fields import TypeOfColumn
from vgd_kernel.model import Node
from vgd_kernel.model.fields import Item

_IS_EMPTY: dict[type[Item], Callable[[Any], bool]] = {
    Condition: lambda row: not row.column,
    Figure: lambda row: not row.is_filled,
    KeyFormula: lambda row: not row.expression.strip(),
    SortKey: lambda row: not row.column and not row.formula,
    JoinKey: lambda row: not row.column and not row.other,
    Rename: lambda row: not row.column,
    ColumnFormat: lambda row: not row.column,
    TypeOfColumn: lambda row: not row.column,
    Cleaning: lambda row: row.lacks_value() and not row.columns,
}
"""Tests for the rows that their step skips. An empty *check table* rule checks all columns."""


def tidy_rows(node: Node, key: str, is_new: bool) -> list[dict[str, Any]]:
    """Return the rows of a field that have an effect, or else the field's default.

    Args:
        is_new: The node was just added. Its form may be about to open at a missing value.
    """
    rows = [_without_hidden_values(row, key, node) for row in getattr(node, key)]
    filled = [row for row in rows if not _is_skipped(row, is_new=is_new)]
    if rows and not filled:
        filled = type(node).model_fields[key].default
    else:
        filled = [_without_empty_pairs(_with_name(row)) for row in filled]
    return [row.model_dump(mode="json", by_alias=True) for row in filled]


def _is_skipped(row: Item, *, is_new: bool) -> bool:
    is_empty = _IS_EMPTY.get(type(row))
    if is_empty is not None and is_empty(row):
        return True
    if isinstance(row, Condition):
        needs_list = row.test in ("in", "not in")
        has_value = bool(row.value or row.value2 or row.values) or row.test.endswith("empty")
        return not has_value and (needs_list or not is_new)
    return isinstance(row, Rename) and not row.to.strip() and not is_new


def _with_name(row: Item) -> Item:
    """Give an aggregation its default name, because code names each one by a keyword."""
    return row.model_copy(update={"name": row.result_name}) if isinstance(row, Figure) else row


def _without_empty_pairs(row: Item) -> Item:
    """Keep only the replacements that have a value, of which the row itself holds the first."""
    if not (isinstance(row, Cleaning) and row.more):
        return row
    pairs = [Replacement(value=row.value, to=row.to), *row.more]
    first, *more = [pair for pair in pairs if pair.value] or pairs[:1]
    return row.model_copy(update={"value": first.value, "to": first.to, "more": more})


def _without_hidden_values(row: Item, key: str, node: Node) -> Item:
    values = row.model_dump(mode="json", by_alias=True)
    defaults = {
        name: info.default
        for name, info in type(row).model_fields.items()
        if not is_shown(node.spec.form.get(f"{key}.{info.alias or name}", {}), values)
        if name in row.model_fields_set
    }
    return row.model_copy(update=defaults)


def is_shown(hints: Mapping[str, Any], values: Mapping[str, Any]) -> bool:
    """Return whether a form shows a field, given the values of the fields next to it."""
    conditions = hints.get("when") or {}
    return all(values.get(name) in allowed for name, allowed in conditions.items())
