"""Chooses the rule for an operation by its kind and its name in pandas."""

import ast
from collections.abc import Callable
from functools import partial

from vgd_kernel.features.tables.watching.relations import (
    chosen,
    grouped,
    paired,
    reshaped,
    same,
    unwatched,
)
from vgd_kernel.features.tables.watching.relations.relation import Relation, UnknownRelationError
from vgd_kernel.features.tables.watching.relations.request import Request
from vgd_kernel.features.tables.watching.steps import Step

Rule = Callable[[Request], Relation]

_BY_NAME: dict[str, Rule] = {
    **dict.fromkeys(same.CELL_METHODS, same.same),
    **dict.fromkeys(same.LABEL_METHODS, same.relabeled),
    **dict.fromkeys(chosen.BY_CELLS, chosen.by_cells),
    **dict.fromkeys(chosen.BY_LABELS, chosen.by_labels),
    **dict.fromkeys(("query", "sample"), chosen.copied),
    **dict.fromkeys((*grouped.REDUCTIONS, "apply"), grouped.reduced),
    **dict.fromkeys(("dtypes", "memory_usage"), grouped.whole),
    **dict.fromkeys(("T", "transpose"), partial(grouped.whole, name="reshaped")),
    **dict.fromkeys(("pivot_table", "crosstab"), grouped.pivot_table),
    **dict.fromkeys(paired.MERGES, paired.merged),
    **dict.fromkeys(paired.ARITHMETIC, paired.calculated),
    **dict.fromkeys(("DataFrame", "Series"), paired.constructed),
    "[]": chosen.subscripted,
    "concat": paired.concatenated,
    "explode": reshaped.exploded,
    "melt": reshaped.melted,
    "pivot": grouped.pivot,
    "stack": reshaped.by_leading_labels,
    "unstack": reshaped.unstack,
    "value_counts": grouped.value_counts,
    "wide_to_long": reshaped.wide_to_long,
}

_BY_PENDING_NAME: dict[str, Rule] = {
    **dict.fromkeys(("loc", "iloc"), chosen.located),
    **dict.fromkeys(("groupby", "resample"), grouped.after_groupby),
    **dict.fromkeys(("str", "dt", "cat", *grouped.WINDOWS), same.same),
}

_BY_KIND: dict[str, Rule] = {
    **dict.fromkeys(unwatched.REASONS, unwatched.unwatched),
    "assignment": same.assigned,
    "operator": paired.calculated,
    "write": same.relabeled,
}

_ACROSS_ROWS = {
    *grouped.REDUCTIONS,
    *grouped.WINDOWS,
    *("groupby", "shift", "diff", "pct_change", "rank", "qcut", "duplicated", "value_counts"),
    *("cumsum", "cumprod", "cummin", "cummax", "ffill", "bfill", "interpolate", "sort_values"),
} - {"count"}  # in formulas, that is mostly str.count


def apply_rule(step: Step) -> Relation:
    """Return the relation that pandas' rules imply, or raise `UnknownRelationError`."""
    request = Request(step)
    operation = request.operation
    if operation.kind in _BY_KIND:
        return _BY_KIND[operation.kind](request)
    if operation.name == "extractall":
        return reshaped.by_leading_labels(request)
    if operation.pending and operation.receiver is not None:
        rule = _BY_PENDING_NAME.get(operation.pending[0].name)
    else:
        rule = _BY_NAME.get(operation.name)
    if rule is not None:
        return rule(request)
    if operation.kind == "function" and (operation.name.startswith("read_") or not step.inputs):
        return Relation("source")
    raise UnknownRelationError(f"there is no rule for {operation.name}")


def calculates_across_rows(step: Step) -> bool:
    """Return whether a step's code calls a method such as ``shift`` or ``mean`` along a column."""
    if step.operation.name == "get_group":
        return False
    if any(call.name in _ACROSS_ROWS for call in step.operation.pending):
        return True
    code = step.code
    if step.operation.kind != "assignment":  # a link of a chain, which may span lines
        code = f"(_{code})" if code.startswith((".", "[")) else f"({code})"
    try:
        tree = ast.parse(code)
    except SyntaxError:
        return step.operation.name in _ACROSS_ROWS
    calls = (node for node in ast.walk(tree) if isinstance(node, ast.Call))
    return any(
        isinstance(call.func, ast.Attribute)
        and call.func.attr in _ACROSS_ROWS
        and (call.func.attr != "sort_values" or step.operation.name != "sort_values")
        and not any(map(_is_columns_axis, call.keywords))
        for call in calls
    )


def _is_columns_axis(keyword: ast.keyword) -> bool:
    value = keyword.value
    return (
        keyword.arg == "axis" and isinstance(value, ast.Constant) and value.value in (1, "columns")
    )
