"""``over``, which limits aggregates and ordered functions to each row's group, and orders it.

``over`` only sets `Scope.window`. The functions inside it pass that on to their pandas helpers.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from vgd_kernel.features.tables.formulas.calculated_columns import label_of, unused_name
from vgd_kernel.features.tables.formulas.catalog import find_function
from vgd_kernel.features.tables.formulas.compiler import value_of
from vgd_kernel.features.tables.formulas.declaration import Function
from vgd_kernel.features.tables.formulas.parser import Syntax
from vgd_kernel.features.tables.formulas.values import Scope, Value, Window
from vgd_kernel.features.tables.steps.columns import warn_of_merged_keys
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.features.tables.steps.text_order import sort_key


def uses_other_rows(syntax: Syntax) -> bool:
    """Return whether a node is a call whose result for a row depends on other rows."""
    function = find_function(syntax.value) if syntax.form == "call" else None
    if function is None:
        return False
    if syntax.value in ("min", "max"):
        return len(syntax.parts) == 1
    if syntax.value == "fill_null":
        return _strategy(syntax) not in (None, "zero", "one")
    return not function.is_row_wise


def _uses_order(call: Syntax) -> bool:
    if call.value == "fill_null":
        return _strategy(call) in ("forward", "backward")
    function = find_function(call.value)
    return function is not None and function.uses_order


def _strategy(call: Syntax) -> object:
    """Return the strategy of a call of ``fill_null``."""
    named = (
        part.parts[0] for part in call.parts if (part.form, part.value) == ("keyword", "strategy")
    )
    return next((part.value for part in (*named, *call.parts[2:3])), None)


def _window_calls(syntax: Syntax) -> Iterator[Syntax]:
    return filter(uses_other_rows, syntax.find("call"))


def window_arguments(window: Window, *keys: str, is_ordered: bool = True) -> list[str]:
    """Return the arguments of a helper for a window, which ``keys`` divide further."""
    arguments = []
    if by := [*window.keys, *keys]:
        arguments.append(f"by=[{', '.join(by)}]")
    if window.order and is_ordered:
        arguments.append(f"order=[{', '.join(window.order)}]")
        arguments += ["nulls_last=True"] * window.nulls_last
    return arguments


def column_code(scope: Scope, value: Value) -> str:
    """Return the code of a value in every row."""
    is_calculated_decimal = value.is_decimal and not value.column
    return scope.decimals(value) if is_calculated_decimal else scope.series(value).within()


def as_column(scope: Scope, value: Value, label: str) -> tuple[Table, str]:
    """Return a table that has a value as a column, and its name, for code that needs a column.

    The code of that column is the value's own, so the generated code has no temporary columns.
    """
    table, frame = scope.table, scope.table.frame
    if value.column is not None:
        return table, value.column
    code = column_code(scope, value)
    name = unused_name(label, () if frame is None else frame.columns)
    if frame is not None:
        frame = frame.copy(deep=False)
        frame[name] = evaluate(code, {table.name: table.frame})
    return replace(table, frame=frame, column_codes={**table.column_codes, name: code}), name


def sortable(scope: Scope, value: Value, label: str, *, ascends: bool) -> str:
    """Return the code of a column that sorts as "sort rows" sorts a value."""
    if value.order:
        return scope.ranks(value, value.order)
    return sort_key(*as_column(scope, value, label), scope.field, ascends=ascends)


def _over(
    scope: Scope,
    subject: Syntax,
    *partition_by: Syntax,
    order_by: Sequence[Syntax] | None,
    descending: bool | list[bool],
    nulls_last: bool,
) -> Value:
    order_by = order_by or ()
    directions = descending if isinstance(descending, list) else [descending] * len(order_by)
    if not any(_window_calls(subject)):
        advice = "Use it with an aggregate or an ordered function, such as sum or shift."
        raise scope.wrong(f"over has no effect on {label_of(subject)}", advice, subject.span)
    if not order_by and (descending or nulls_last):
        advice = "Name the column to order by, or pass descending to rank."
        raise scope.wrong("over has a direction but no order_by", advice, subject.span)
    if len(directions) != len(order_by):
        advice = "Give one value, or one for each column in order_by."
        raise scope.wrong("Invalid descending argument", advice, subject.span)
    if order_by and not any(map(_uses_order, _window_calls(subject))):
        advice = "Remove it. For a running total, use cum_sum."
        raise scope.wrong(f"order_by has no effect on {label_of(subject)}", advice, subject.span)
    keys = [value_of(scope, key) for key in partition_by]
    warn_of_merged_keys(scope.table, [key.column for key in keys if key.column])
    outer = scope.window
    window = replace(outer, keys=(*outer.keys, *(column_code(scope, key) for key in keys)))
    if order_by:
        pairs = zip(order_by, directions, strict=True)
        order = tuple(_order_code(scope, key, ascends=not descends) for key, descends in pairs)
        window = replace(window, order=order, nulls_last=nulls_last)
    scope.window = window
    try:
        return value_of(scope, subject)
    finally:
        scope.window = outer


def _order_code(scope: Scope, key: Syntax, *, ascends: bool) -> str:
    return f"({sortable(scope, value_of(scope, key), label_of(key), ascends=ascends)}, {ascends})"


FUNCTIONS = (
    Function(
        "over(value, *partition_by: Key, order_by: Keys = None, "
        "descending: bool | list[bool] = False, nulls_last: bool = False)",
        "Calculates the aggregates and ordered functions of an expression within each row's "
        "group, which has the order of order_by. The table keeps its rows and their order.",
        "unknown",
        _over,
        is_row_wise=False,
        takes_syntax=True,
    ),
)
