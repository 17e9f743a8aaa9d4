"""Derives from a flow's steps which columns are amounts and which are keys, for a report.

Only the settings of the steps are read, and never their tables. So the result is the same in
memory, for streamed files and in a job, and no table has to carry anything. Nothing is known about
the output of other nodes, such as code or SQL.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from graphlib import CycleError, TopologicalSorter
from typing import TYPE_CHECKING, Any, Literal, Protocol

from vgd_kernel.features.tables.formulas.parser import Syntax, parse
from vgd_kernel.features.tables.steps.table import Table, is_code_name
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.toolkit.values.separators import NumberRole

Role = Literal["sum", "amount", "measure", "key", "unknown"]
"""The rows of a sum add up to its total, as those of a count do. An amount is calculated from sums,
but may not add up, like a margin. A measure takes part in arithmetic, which years can too. A key
identifies rows, or is a part of a date."""

AMOUNTS = ("sum", "amount")

_KEEP_COLUMNS = ("filter rows", "sort rows", "unique rows", "clean table", "check table")

# These name formula functions, without their namespace, and the functions in the forms of steps.
_TOTALS = (
    "sum", "cum_sum", "running_sum", "running sum", "rolling_sum", "sum_horizontal", "std", "var",
    "rolling_std", "rolling_var", "share",
)  # fmt: skip
_COUNTS = (
    "count", "len", "filled", "distinct", "n_unique", "cum_count", "count_matches", "length",
    "len_chars", "len_bytes", "hours", "total_days", "total_hours", "total_minutes",
    "total_seconds", "total_milliseconds", "total_microseconds", "total_nanoseconds",
)  # fmt: skip
_CALCULATIONS = (
    "mean", "median", "quantile", "rolling_mean", "moving average", "ewm_mean", "mean_horizontal",
    "diff", "pow", "sqrt", "exp", "cum_prod",
)  # fmt: skip
_LABELS = (
    "year", "iso_year", "quarter", "month", "week", "day", "weekday", "ordinal_day", "hour",
    "minute", "second", "epoch", "timestamp", "rank", "dense rank", "row_number", "row number",
)  # fmt: skip
_LIKE_FIRST_ARGUMENT = (
    "round", "round_even", "floor", "ceil", "abs", "number", "decimal", "cast", "clip", "first",
    "last", "any_value", "mode", "filter", "over", "shift", "previous", "next", "cum_min",
    "cum_max", "rolling_min", "rolling_max", "forward_fill", "backward_fill", "fill_nan",
    "replace_value",
)  # fmt: skip
_LIKE_ANY_ARGUMENT = (
    "if", "when", "coalesce", "fill_null", "min", "max", "min_horizontal", "max_horizontal",
)  # fmt: skip
_ADDITIVE_AGGREGATES = ("sum", "count", "len", "filled")
_KEEP_SUMS = (
    "round", "round_even", "number", "decimal", "cast", "fill_null", "fill_nan", "coalesce",
)  # fmt: skip


@dataclass(slots=True)
class ColumnRoles:
    """The roles of a table's columns.

    Attributes:
        others: The role of all further columns, such as those that a pivot names after its data.
        is_complete: The table has no further columns.
        is_summary: Its rows are groups, as after *group rows* or a pivot.
    """

    by_name: dict[str, Role] = field(default_factory=dict)
    others: Role = "unknown"
    is_complete: bool = False
    is_summary: bool = False

    def of(self, column: str) -> Role:
        """Return the role of a column."""
        return self.by_name.get(column, self.others)

    def suggest(self, column: str, role: Role) -> None:
        """Give a column a role, unless an earlier step has decided it."""
        if self.of(column) == "unknown":
            self.by_name[column] = role

    def has_only_keys(self, columns: Iterable[str]) -> bool:
        """Return whether it is a summary with one row for each combination of these columns."""
        keys = {name for name, role in self.by_name.items() if role == "key"}
        return self.is_summary and keys <= set(columns)

    def repeated(self) -> ColumnRoles:
        """Return the roles after rows may have been repeated, so that sums no longer add up."""
        by_name = {name: _without_sum(role) for name, role in self.by_name.items()}
        return replace(self, by_name=by_name, others=_without_sum(self.others))


def role_in_text(name: str, role: Role, *, is_single: bool = False) -> NumberRole:
    """Return the role by which numbers are written. A message's only number is a measure."""
    if role in ("measure", "unknown"):
        return (
            "measure" if (role == "measure" or is_single) and not is_code_name(name) else "unknown"
        )
    return "key" if role == "key" else "amount"


class Step(Protocol):
    """A node with the IDs of those that are wired to it."""

    @property
    def config(self) -> Any: ...

    @property
    def senders(self) -> Iterable[str]: ...


def roles_by_node(upstream: Mapping[str, Step]) -> dict[str, ColumnRoles]:
    """Return the roles in the output of each node, by ID; there are none if the wires loop."""
    graph = {id: node.senders for id, node in upstream.items()}
    try:
        order = list(TopologicalSorter(graph).static_order())
    except CycleError:
        return {}
    outputs: dict[str, ColumnRoles] = {}
    for id in order:
        inputs = {sender: outputs[sender] for sender in upstream[id].senders}
        try:
            outputs[id] = _output_roles(upstream[id].config, inputs)
        except FlowError:  # the step reports its invalid formula itself
            outputs[id] = ColumnRoles()
    return outputs


def _output_roles(step: Any, inputs: Mapping[str, ColumnRoles]) -> ColumnRoles:
    if step is None:
        return ColumnRoles()
    roles = _merged(list(inputs.values()))
    match builtin_type(step):
        case "group rows" | "resample":
            return _grouped(step, roles)
        case "pivot table":
            return _pivoted(step, roles) if step.action == "pivot" else _unpivoted(step, roles)
        case "join tables" if step.how != "append":
            return _joined(step, inputs)
        case "join tables" | "append tables" | "plot":
            return roles
        case "select columns":
            return _selected(step, roles)
        case "add column":
            for single in step.single_steps():
                _add_column(single, roles)
        case "window":
            _add_window(step, roles)
        case "dates and texts" if step.action == "parts":
            roles.by_name |= dict.fromkeys(step.part_names, "unknown")
        case "dates and texts":
            target = step.to.strip() or step.column
            roles.by_name[target] = "key" if step.action == "part" else "unknown"
        case other if other not in _KEEP_COLUMNS and not step.spec.passes_through:
            return ColumnRoles()
    return roles


def _merged(tables: Sequence[ColumnRoles]) -> ColumnRoles:
    """Return the roles of tables that are appended, or that arrive at the same input."""
    names = {name for table in tables for name in table.by_name}
    by_name = {name: _common(table.of(name) for table in tables) for name in names}
    is_complete = bool(tables) and all(table.is_complete for table in tables)
    is_summary = bool(tables) and all(table.is_summary for table in tables)
    return ColumnRoles(by_name, _common(table.others for table in tables), is_complete, is_summary)


def _common(roles: Iterable[Role]) -> Role:
    """Return the role of a column whose values come from columns with these roles."""
    known = set(roles) - {"unknown"}
    if len(known) > 1 and "key" not in known:
        return "amount"
    return known.pop() if len(known) == 1 else "unknown"


def _without_sum(role: Role) -> Role:
    return "amount" if role == "sum" else role


def _key_roles(columns: Sequence[str], step: Any, roles: ColumnRoles) -> dict[str, Role]:
    """Return the roles of a grouping's keys. An amount stays one when rows are grouped by it."""
    keys: dict[str, Role] = {}
    for name in columns:
        keys[name] = "amount" if roles.of(name) in AMOUNTS else "key"
    for key in step.key_formulas:
        if key.expression.strip():
            keys[key.result_name] = "key"
    return keys


def _grouped(step: Any, roles: ColumnRoles) -> ColumnRoles:
    keys = _key_roles(step.by, step, roles)
    formulas = {
        row.result_name: _call(row.function, row.column, row.formula)
        for row in step.summaries
        if row.is_filled
    }
    if not formulas:  # it counts the rows of its groups, if it has any
        count = "rows" if "count" in keys else "count"
        counted = ColumnRoles({**keys, count: "sum"}, is_complete=True, is_summary=True)
        return counted if keys else roles
    for formula in formulas.values():
        _role_of(formula, roles)  # sum(x) makes x a measure, also for a max(x) before it
    summaries = {name: _result_role(each, roles, is_group=True) for name, each in formulas.items()}
    return ColumnRoles(summaries | keys, is_complete=True, is_summary=True)


def _pivoted(step: Any, roles: ColumnRoles) -> ColumnRoles:
    from vgd_kernel.features.tables.formulas.grouped import is_summary  # only for a pivot

    if step.values:
        cell = _call(step.function, step.values)
    elif not step.values_expression.strip():
        cell = Syntax("call", "count")
    else:
        cell = parse(step.values_expression)
        if not is_summary(cell):
            cell = Syntax("call", step.function, (cell,))
    keys = _key_roles(step.rows, step, roles)
    return ColumnRoles(keys, others=_result_role(cell, roles, is_group=True), is_summary=True)


def _unpivoted(step: Any, roles: ColumnRoles) -> ColumnRoles:
    if step.columns:
        values = [roles.of(name) for name in step.columns]
    else:
        values = [role for name, role in roles.by_name.items() if name not in step.rows]
        values.append(roles.others)
    roles = roles.repeated()
    roles.by_name[step.valuesTo.strip() or "value"] = _common(values)
    return roles


def _joined(step: Any, inputs: Mapping[str, ColumnRoles]) -> ColumnRoles:
    first = _merged([roles for sender, roles in inputs.items() if sender != step.right])
    second = inputs.get(step.right, ColumnRoles())
    keys = [key for key in step.keys if key.column and step.how != "cross"]
    if step.how not in ("semi", "anti"):
        second_keys = {key.other or key.column for key in keys}
        first, second = _matched(step, first, second)
        # with a suffix, each is its name if both tables have it
        for name, role in list(first.by_name.items()):
            first.by_name.setdefault(name + step.left_suffix, role)
        for name, role in second.by_name.items():
            if name in second_keys:
                role = "key"
            if step.keep_keys or name not in second_keys:
                first.by_name.setdefault(name, role)
                first.by_name.setdefault(name + step.right_suffix, role)
        # A pivot's columns have no known names, so they cannot be told from those of a file.
        if not (first.is_complete or second.is_complete) and first.others != second.others:
            first.others = "unknown"
        elif first.is_complete:
            first.others = second.others
        first.is_complete &= second.is_complete
    if step.how == "asof":
        keys = keys[:-1]  # the last one is a time or a quantity
    for key in keys:
        if first.by_name.get(key.column) not in AMOUNTS:
            first.by_name[key.column] = "key"
    return first


def _matched(step: Any, first: ColumnRoles, second: ColumnRoles) -> tuple[ColumnRoles, ColumnRoles]:
    """Return the roles of a join's tables, without the sums of one whose rows it repeats.

    A second table that is no summary is taken for a lookup table, with one row for each key.
    """
    keys = [key for key in step.keys if key.column and step.how != "cross"]
    is_first_unique = step.how != "asof" and first.has_only_keys(key.column for key in keys)
    is_second_unique = second.has_only_keys(key.other or key.column for key in keys)
    is_lookup = step.how != "cross" and not second.is_summary
    return (
        first if is_second_unique or is_lookup else first.repeated(),
        second if is_first_unique else second.repeated(),
    )


def _selected(step: Any, roles: ColumnRoles) -> ColumnRoles:
    if step.action == "keep" and step.columns:
        by_name = {name: roles.of(name) for name in step.columns}
        roles = replace(roles, by_name=by_name, others="unknown", is_complete=True)
    elif step.action == "drop":
        for name in step.columns:
            roles.by_name.pop(name, None)
    others = [name for name in roles.by_name if name not in step.new_names]
    by_name = {step.new_name(name): roles.of(name) for name in (*others, *step.new_names)}
    return replace(roles, by_name=by_name)


def _add_column(step: Any, roles: ColumnRoles) -> None:
    if step.mode == "calculate" and step.left:
        right = Syntax("column", step.right) if step.right else Syntax("constant", step.number)
        formula = Syntax("operator", step.operator, (Syntax("column", step.left), right))
    elif step.mode == "expression" and step.expression.strip():
        formula = parse(step.expression)
    else:
        return
    roles.by_name[step.column.strip() or "result"] = _result_role(formula, roles, is_group=False)


def _add_window(step: Any, roles: ColumnRoles) -> None:
    for name in step.by:
        roles.suggest(name, "key")
    if step.function != "top":
        values = parse(step.formula) if step.formula else Syntax("column", step.column)
        role = _role_of(Syntax("call", step.function, (values,)), roles)
        roles.by_name[step._name(Table("table", None))] = role


def _call(function: str, column: str, formula: str = "") -> Syntax:
    """Return the formula of an aggregation in a form."""
    return parse(formula) if formula else Syntax("call", function, (Syntax("column", column),))


def _result_role(formula: Syntax, roles: ColumnRoles, *, is_group: bool) -> Role:
    """Return the role of a formula for each group, or else for each row."""
    role = _role_of(formula, roles)
    return "sum" if _adds_up(formula, roles, is_group=is_group) else role


def _adds_up(formula: Syntax, roles: ColumnRoles, *, is_group: bool) -> bool:
    """Return whether a formula is a sum or a count, or a linear combination of them."""
    if formula.form == "column":
        return not is_group and roles.of(formula.value) == "sum"
    if formula.form == "call" and formula.value in _ADDITIVE_AGGREGATES:
        return is_group  # else every row has the whole sum
    variables = [part for part in formula.parts if part.form != "constant"]
    if not variables or not all(_adds_up(part, roles, is_group=is_group) for part in variables):
        return False
    if formula.form == "call":
        return formula.value in (*_KEEP_SUMS, "sum_horizontal")
    if formula.value in ("+", "-"):
        return len(variables) == len(formula.parts)
    if formula.value == "/":
        return formula.parts[1].form == "constant"
    return formula.value == "*" and len(variables) == 1


def _role_of(formula: Syntax, roles: ColumnRoles) -> Role:
    """Return the role of a formula's result, and note the columns that it calculates with."""
    if formula.form == "column":
        return _without_sum(roles.of(formula.value))
    arguments = [_role_of(part, roles) for part in formula.parts]
    if formula.form == "operator":
        return _role_of_operation(formula, arguments, roles)
    if formula.form != "call":
        return _common(arguments)
    function = formula.value.rpartition(".")[2]
    if function in _COUNTS:
        return "amount"
    if function in _LABELS:
        return "key"
    if function in _TOTALS:
        _suggest_for_operands(formula, "measure", roles)
        return "amount"
    if function in _CALCULATIONS:
        _suggest_for_operands(formula, "measure", roles)
        return _calculated(arguments)
    if function in _LIKE_FIRST_ARGUMENT:
        return _common(arguments[:1])
    return _common(arguments) if function in _LIKE_ANY_ARGUMENT else "unknown"


def _role_of_operation(formula: Syntax, operands: Sequence[Role], roles: ColumnRoles) -> Role:
    if formula.value in ("//", "%"):  # these also cut digits off codes
        return operands[0]
    if formula.value not in ("+", "-", "*", "/", "**"):
        return "unknown"
    is_sum = formula.value in ("+", "-")
    variables = [part for part in formula.parts if part.form != "constant"]
    if not variables or (is_sum and len(variables) == 1):
        return _common(operands)  # the next year or ID is still one
    role = _calculated(operands)
    if role != "key":
        # terms that are added have the same unit, as a goal has that of the revenue
        _suggest_for_operands(formula, role if is_sum else "measure", roles)
    return role


def _calculated(operands: Sequence[Role]) -> Role:
    """Return the role of a calculation. One of keys alone, such as year * 100 + month, is a key."""
    if "amount" in operands:
        return "amount"
    return "key" if _common(operands) == "key" else "measure"


def _suggest_for_operands(formula: Syntax, role: Role, roles: ColumnRoles) -> None:
    for part in formula.parts:
        if part.form == "column":
            roles.suggest(part.value, role)
