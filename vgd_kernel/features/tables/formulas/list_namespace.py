"""The ``list`` namespace: the items of split text, or of a column of lists."""

from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.formulas.declaration import IN_BATCHES, Function
from vgd_kernel.features.tables.formulas.namespaces import (
    argument_code,
    nullable_value,
    with_constants,
)
from vgd_kernel.features.tables.formulas.strictness import require_filled
from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.code_tree import columns_in
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import kind_of


def _evaluated(scope: Scope, code: str) -> Any:
    """Return a column that shows the type of some code; None if the table is not known."""
    if (frame := scope.table.frame) is None:
        return None
    has_objects = any(frame[name].dtype == object for name in columns_in(code))
    return evaluate(code, {scope.table.name: frame if has_objects else frame.head(0)})


def _lists(scope: Scope, value: Value) -> Value:
    lists = scope.series(value)
    column = _evaluated(scope, lists.code)
    if column is not None and not functions()["holds_lists"](column):
        raise scope.wrong("Expected a list", "Split text with str.split first.", value.span)
    return lists


def _item(scope: Scope, lists: Value, index: Value) -> Value:
    code = f"list_item({lists.code}, {argument_code(scope, 'number', index)})"
    items = _evaluated(scope, code)
    if items is None:
        return nullable_value(scope, code, "unknown")
    item = nullable_value(scope, code, kind_of(items))
    is_decimal = items.dtype.name.startswith("decimal")
    return replace(item, has_zone=hasattr(items.dtype, "tz"), is_decimal=is_decimal)


def _get(scope: Scope, items: Value, index: Value, *, null_on_oob: bool) -> Value:
    lists = _lists(scope, items)
    item = _item(scope, lists, index)
    if null_on_oob:
        return item
    is_outside = f"lacks_item({lists.code}, {argument_code(scope, 'number', index)})"
    problem = "list.get finds no item at that index in {cells}"
    advice = "Indexes start at 0. Set null_on_oob to true to get empty cells for short lists."
    return require_filled(scope, item, lists, problem, advice, where=is_outside)


def _first(scope: Scope, items: Value) -> Value:
    return _item(scope, _lists(scope, items), constant(0))


def _last(scope: Scope, items: Value) -> Value:
    return _item(scope, _lists(scope, items), constant(-1))


def _length(scope: Scope, items: Value) -> Value:
    return nullable_value(scope, f"list_length({_lists(scope, items).code})", "number")


def _contains(scope: Scope, items: Value, item: Value) -> Value:
    lists = _lists(scope, items)
    kind = _item(scope, lists, constant(0)).kind
    sought = item.code if kind == "unknown" else argument_code(scope, kind, item)
    return nullable_value(scope, f"list_contains({lists.code}, {sought})", "boolean")


def _join(scope: Scope, items: Value, separator: Value) -> Value:
    code = f"join_list({_lists(scope, items).code}, {argument_code(scope, 'text', separator)})"
    return nullable_value(scope, code, "text")


def _sort(scope: Scope, items: Value, *, descending: bool, nulls_last: bool) -> Value:
    code = f"sort_list({_lists(scope, items).code}, {descending}, {nulls_last})"
    return nullable_value(scope, code, "other")


def _min(scope: Scope, items: Value) -> Value:
    return _item(scope, _sort(scope, items, descending=False, nulls_last=True), constant(0))


def _max(scope: Scope, items: Value) -> Value:
    return _item(scope, _sort(scope, items, descending=True, nulls_last=True), constant(0))


def _unique(scope: Scope, items: Value, *, maintain_order: bool) -> Value:
    return nullable_value(scope, f"distinct_list({_lists(scope, items).code})", "other")


def _slice(scope: Scope, items: Value, offset: int, length: int | None) -> Value:
    if length is not None and length < 0:
        raise scope.wrong("The length is negative", "Use 0 or more.", items.span)
    code = f"slice_list({_lists(scope, items).code}, {offset}, {length})"
    return nullable_value(scope, code, "other")


def _summary_function(name: str, help: str) -> Function:
    def write(scope: Scope, items: Value) -> Value:
        lists = _lists(scope, items)
        item = _item(scope, lists, constant(0))
        if item.kind not in ("number", "boolean", "unknown"):
            advice = (
                'Split text into rows with "dates and text", and aggregate those in "group rows".'
            )
            raise scope.wrong(f"list.{name} needs lists of numbers", advice, items.span)
        summary = nullable_value(scope, f'list_summary({lists.code}, "{name}")', "number")
        return replace(summary, is_decimal=item.is_decimal and name == "sum")

    return Function(f"list.{name}(items)", help, "number", write)


@with_constants
def _polars_item(lists: Any, index: int | None) -> Any:
    return None if index is None else lists.list.get(index, null_on_oob=True)


@with_constants
def _polars_lacks_item(lists: Any, index: int | None) -> Any:
    if index is None:
        return None
    return (lists.list.len() < max(index + 1, -index)).fill_null(value=False)


FUNCTIONS = (
    Function(
        "list.get(items, index, *, null_on_oob: bool = False)",
        "The item at an index from 0; -1 is the last. A shorter list is an error, or gives an "
        "empty cell if null_on_oob is true.",
        "unknown",
        _get,
        polars={"list_item": _polars_item, "lacks_item": _polars_lacks_item},
    ),
    Function("list.first(items)", "The first item of a list.", "unknown", _first),
    Function("list.last(items)", "The last item of a list.", "unknown", _last),
    Function(
        "list.len(items)",
        "The number of items in a list.",
        "number",
        _length,
        polars={"list_length": lambda lists: lists.raw.list.len()},
    ),
    Function(
        "list.contains(items, item)",
        "True if the list has the item.",
        "boolean",
        _contains,
        polars={"list_contains": IN_BATCHES},
    ),
    Function(
        "list.join(items, separator)",
        "Joins the items of a list into one string.",
        "text",
        _join,
        polars={"join_list": IN_BATCHES},
    ),
    Function(
        "list.slice(items, offset: int, length: int | None = None)",
        "The items from an index on; a negative one counts from the end.",
        "other",
        _slice,
        polars={"slice_list": IN_BATCHES},
    ),
    Function(
        "list.sort(items, *, descending: bool = False, nulls_last: bool = False)",
        'Sorts the items. Text sorts by code point, so "B" is before "a", and "10" before "9".',
        "other",
        _sort,
        polars={"sort_list": IN_BATCHES},
    ),
    Function(
        "list.unique(items, *, maintain_order: bool = False)",
        "The distinct items, always in the order in which they first occur.",
        "other",
        _unique,
        polars={"distinct_list": IN_BATCHES},
    ),
    Function("list.min(items)", "The smallest item, in the order of list.sort.", "unknown", _min),
    Function("list.max(items)", "The largest item, in the order of list.sort.", "unknown", _max),
    _summary_function("sum", "The sum of a list of numbers."),
    _summary_function("mean", "The average of a list of numbers."),
    _summary_function("median", "The median of a list of numbers."),
)
