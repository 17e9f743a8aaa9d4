"""Splits the formulas of a grouping into row-wise inputs, plain aggregations and final formulas.

``sum(units * price) / sum(units)`` becomes the column ``units * price``, the sums of two columns,
and their quotient. So each aggregate is computed in one place, whatever formula it is part of.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial, reduce
from typing import Any

from vgd_kernel.features.tables.formulas.calculated_columns import (
    Formula,
    label_of,
    shape_of,
    unused_name,
    warn_of_division,
    with_columns,
)
from vgd_kernel.features.tables.formulas.catalog import find_function
from vgd_kernel.features.tables.formulas.compiler import value_of
from vgd_kernel.features.tables.formulas.declaration import checked_arguments
from vgd_kernel.features.tables.formulas.parser import Syntax, split_arguments, wrong
from vgd_kernel.features.tables.formulas.values import Scope
from vgd_kernel.features.tables.formulas.windows import uses_other_rows
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.summaries import METHODS, Aggregation, aggregated
from vgd_kernel.features.tables.steps.table import Table, literal

AGGREGATES = {
    "sum": "sum", "mean": "mean", "median": "median", "std": "std", "var": "var", "min": "min",
    "max": "max", "count": "filled", "len": "count", "n_unique": "distinct", "first": "first",
    "last": "last", "any": "any", "all": "all", "mode": "mode", "quantile": "quantile",
    "corr": "correlation", "join": "join", "str.join": "join", "skew": "skew",
    "kurtosis": "kurtosis", "any_value": "first",
}  # fmt: skip
"""Maps the aggregates of the formula language to `Aggregation.function`."""

_SIGNATURES = {
    "quantile": ("quantile(number, 0.9)", (2,)),
    "corr": ("corr(number, number)", (2,)),
    "join": ('join(text, ", ")', (1, 2)),
    "str.join": ('str.join(text, ", ")', (1, 2)),
    "count": ("count(value) or count()", (0, 1)),
    "len": ("len()", (0, 1)),
}
"""An example and the numbers of arguments, for those that do not take exactly one."""

_SETTINGS = {
    "std": ("ddof",),
    "var": ("ddof",),
    "quantile": ("interpolation",),
    "skew": ("bias",),
    "kurtosis": ("fisher", "bias"),
}
"""The parameters whose arguments become `Aggregation.settings`."""

_MAX_DDOF = 255
"""polars stores it in a byte."""

_NULL = Syntax("constant", None)


def is_aggregate(syntax: Syntax) -> bool:
    """Return whether a node is a call that reduces many rows to one value."""
    if syntax.form != "call" or syntax.value not in AGGREGATES:
        return False
    return syntax.value not in ("min", "max") or len(syntax.parts) == 1


def aggregates_in(syntax: Syntax) -> Iterator[Syntax]:
    """Yield the outermost aggregates of a formula, except those that ``over`` gives to rows."""
    if is_aggregate(syntax):
        yield syntax
    elif not _is_call(syntax, "over"):
        for part in syntax.parts:
            yield from aggregates_in(part)


def is_summary(syntax: Syntax) -> bool:
    """Return whether a formula has aggregates, and no column outside of them."""
    inside = sum(1 for call in aggregates_in(syntax) for _ in call.find("column"))
    return any(aggregates_in(syntax)) and inside == sum(1 for _ in syntax.find("column"))


def aggregation_of(call: Syntax, field: str, column_of: Callable[[Syntax], str]) -> Aggregation:
    """Return the plain aggregation for one call of an aggregate.

    Args:
        column_of: Takes a row-wise input of the aggregate, and returns the name of its column.

    Raises:
        FieldError: The arguments do not suit the aggregate.
    """
    if call.value == "first" and len(call.parts) == 1 and _is_call(call.parts[0], "mode"):
        call = call.parts[0]  # in polars, mode() gives all values that are tied
    call, settings = _without_settings(call, field)
    example, counts = _SIGNATURES.get(call.value, (f"{call.value}(value)", (1,)))
    if len(call.parts) not in counts:
        raise wrong(f"Wrong arguments for {call.value}", f"Use {example}.", field, call.span)
    if not call.parts:
        return Aggregation("count", "", field)
    function, conditions = AGGREGATES[call.value], list[Syntax]()
    values = _without_filters(call.parts[0], conditions, field)
    if is_summary(values):
        raise wrong(
            f"{label_of(values)} is already one value for each group, so {call.value} has nothing "
            "to aggregate",
            'To aggregate the groups, use another "group rows" or "add column" after this step.',
            field,
            call.span,
        )
    options: dict[str, Any] = {"settings": settings}
    if function == "correlation":
        options["other"] = column_of(_without_filters(call.parts[1], conditions, field))
    elif function == "quantile":
        options["fraction"] = _fraction(call.parts[1], field)
    elif function == "join" and call.parts[1:]:
        options["separator"] = _separator(call.parts[1], field)
    elif call.value == "str.join":
        options["separator"] = ""
    if conditions:
        condition = reduce(lambda a, b: Syntax("operator", "and", (a, b), call.span), conditions)
        if function == "count":
            function, values = "filled", Syntax("constant", 1)
        if function == "mode":  # the only one for which an empty cell is a value
            options["other"] = column_of(condition)
        else:
            values = Syntax("call", "if", (condition, values, _NULL), call.span)
    if function == "count":
        return Aggregation("count", "", field)
    return Aggregation(function, column_of(values), field, **options)


def _without_settings(call: Syntax, field: str) -> tuple[Syntax, tuple[Any, ...]]:
    """Return a call without the arguments in `_SETTINGS`, and these unless all are defaults."""
    names, function = _SETTINGS.get(call.value), find_function(call.value)
    if not (names and function):
        return call, ()
    required = len(function.parameters) - len(names)
    if len(call.parts) <= required and not any(x.value in names for x in _keywords(call)):
        return call, ()
    scope = Scope(Table("table", None), field)
    arguments, named = split_arguments(call, lambda part: part)
    bound = checked_arguments(
        scope, function, arguments, named, call.span, partial(value_of, scope)
    ).arguments
    if not 0 <= bound.get("ddof", 0) <= _MAX_DDOF:
        advice = "Use 1 for a sample, or 0 for a whole population."
        raise wrong("Invalid ddof argument", advice, field, call.span)
    values, *constants = list(bound.values())[:required]
    parts = (values, *(Syntax("constant", each, span=call.span) for each in constants))
    are_defaults = all(bound[name] == function.parameters[name].default for name in names)
    return replace(call, parts=parts), () if are_defaults else tuple(bound[x] for x in names)


def _keywords(call: Syntax) -> list[Syntax]:
    return [part for part in call.parts if part.form == "keyword"]


def _is_call(syntax: Syntax, name: str) -> bool:
    return syntax.form == "call" and syntax.value == name


def _without_filters(syntax: Syntax, conditions: list[Syntax], field: str) -> Syntax:
    """Return the input of an aggregate without ``filter``, whose conditions it collects."""
    if _is_call(syntax, "filter"):
        if len(syntax.parts) < 2:
            advice = "Use filter(value, condition)."
            raise wrong("filter has no condition", advice, field, syntax.span)
        conditions += syntax.parts[1:]
        return _without_filters(syntax.parts[0], conditions, field)
    if uses_other_rows(syntax):
        return syntax
    return replace(
        syntax, parts=tuple(_without_filters(part, conditions, field) for part in syntax.parts)
    )


def _fraction(argument: Syntax, field: str) -> float:
    value: float = (argument.parts[0] if argument.form == "keyword" else argument).value
    if type(value) not in (int, float) or not 0 <= value <= 1:
        advice = "Use a number from 0 to 1; 0.9 is the 90th percentile."
        raise wrong("Invalid quantile", advice, field, argument.span)
    return value


def _separator(argument: Syntax, field: str) -> str:
    argument = argument.parts[0] if argument.form == "keyword" else argument
    if argument.form != "constant" or not isinstance(argument.value, str):
        raise wrong(
            "Invalid separator", 'Put it in quotes: join(name, ", ").', field, argument.span
        )
    return argument.value


class Grouping:
    """The keys and results of a step that groups rows, in three stages.

    Attributes:
        inputs: The formulas that are calculated for each row, by their temporary columns.
        keys: The columns to group by, which may be among ``inputs``.
        aggregations: The plain aggregations of those groups, by their columns.
        results: The step's columns, as formulas of ``keys`` and ``aggregations``.
        dropna: Rows with an empty key are dropped, instead of forming a group.
    """

    def __init__(
        self,
        keys: Mapping[str, Formula],
        summaries: Mapping[str, Formula | Aggregation],
        *,
        dropna: bool = False,
        other_columns: Sequence[str] = (),
    ) -> None:
        """Split keys and summaries, each by its name in the result.

        Args:
            other_columns: Are used after `prepare`, so no calculated key may replace them.

        Raises:
            FieldError: A summary uses a column outside of an aggregate, or misuses an aggregate.
        """
        self.dropna = dropna
        self.inputs: dict[str, Formula] = {}
        self.aggregations: dict[str, Aggregation] = {}
        self.results: dict[str, Formula] = {}
        self._sources = _columns_of([*keys.values(), *summaries.values()]) | {*other_columns}
        self._taken = {*self._sources, *keys, *summaries}
        self._key_formulas = list(keys.values())
        self._key_columns: dict[object, str] = {}
        columns = [self._add_key(name, formula) for name, formula in keys.items()]
        self.keys = list(dict.fromkeys(columns))
        for name, summary in summaries.items():
            self._add_summary(name, summary)

    def _add_key(self, name: str, formula: Formula) -> str:
        column = formula.column
        if column is None:
            # aggregates may still need the column whose name the key takes
            column = self._new_name(formula.syntax) if name in self._sources else name
            self.inputs[column] = formula
        self.results[name] = Formula.of_column(column, formula.field)
        self._key_columns.setdefault(shape_of(formula.syntax), column)
        self._key_columns[shape_of(Syntax("column", name))] = column
        return column

    def _add_summary(self, name: str, summary: Formula | Aggregation) -> None:
        if isinstance(summary, Formula):
            if not is_aggregate(summary.syntax):
                self.results[name] = Formula(self._of_groups(summary), summary.field)
                return
            summary = self._aggregation(summary)
        column = unused_name(name, self._taken) if name in self.keys else name
        self.aggregations[column] = summary
        self.results[name] = Formula.of_column(column, summary.field)

    def _new_name(self, syntax: Syntax) -> str:
        name = unused_name(label_of(syntax), self._taken)
        self._taken.add(name)
        return name

    def _of_groups(self, formula: Formula) -> Syntax:
        """Return a formula with a column in the place of each key and aggregate."""
        syntax, field = formula.syntax, formula.field
        if column := self._key_columns.get(shape_of(syntax)):
            return Syntax("column", column, span=syntax.span)
        if is_aggregate(syntax):
            aggregation = self._aggregation(formula)
            known = (
                x for x, y in self.aggregations.items() if replace(y, field=field) == aggregation
            )
            column = next(known, None) or self._new_name(syntax)
            self.aggregations.setdefault(column, aggregation)
            return Syntax("column", column, span=syntax.span)
        if _is_call(syntax, "over"):
            advice = 'Remove it, since aggregates see only their group here, or use "add column".'
            raise wrong(
                "over gives a value for each row, not for a group", advice, field, syntax.span
            )
        if syntax.form == "column":
            raise _outside_error(formula)
        parts = tuple(self._of_groups(Formula(part, field)) for part in syntax.parts)
        return replace(syntax, parts=parts)

    def _aggregation(self, call: Formula) -> Aggregation:
        def column_of(syntax: Syntax) -> str:
            if syntax.form == "column":
                return str(syntax.value)
            formula = Formula(self._within_groups(syntax), call.field)
            shape = shape_of(formula.syntax)
            known = (x for x, y in self.inputs.items() if shape_of(y.syntax) == shape)
            column = next(known, None) or self._new_name(syntax)
            self.inputs.setdefault(column, formula)
            return column

        return aggregation_of(call.syntax, call.field, column_of)

    def _within_groups(self, syntax: Syntax) -> Syntax:
        """Limit the calls that use other rows to the row's group, as in ``max(a - mean(a))``."""
        keys = [key.syntax for key in self._key_formulas]
        if keys and uses_other_rows(syntax):
            if _is_call(syntax, "over"):
                subject, *others = syntax.parts
                return replace(syntax, parts=(subject, *keys, *others))
            return Syntax("call", "over", (syntax, *keys), syntax.span)
        return replace(syntax, parts=tuple(map(self._within_groups, syntax.parts)))

    @property
    def is_finished(self) -> bool:
        """Whether the keys and aggregations are the step's result, so `finish` does nothing."""
        return self._only_renames and all(x.column == name for name, x in self.results.items())

    @property
    def _only_renames(self) -> bool:
        return [*self.keys, *self.aggregations] == [each.column for each in self.results.values()]

    @property
    def columns(self) -> list[str]:
        """The columns of the prepared rows that `aggregate` uses."""
        operands = (name for x in self.aggregations.values() for name in (x.column, x.other))
        return list(dict.fromkeys([*self.keys, *filter(None, operands)]))

    def key_column(self, name: str) -> str:
        """Return the column of the prepared rows that has a key."""
        return str(self.results[name].column)

    def is_count(self, name: str) -> bool:
        """Return whether a result is a count, which is 0 where there are no rows."""
        aggregation = self.aggregations.get(self.results[name].column or "")
        return aggregation is not None and aggregation.function in METHODS

    def prepare(self, table: Table) -> Iterator[str]:
        """Yield the code that adds the inputs to the rows, and drops those that have no group."""
        for key in self._key_formulas:
            table.need([] if key.column is None else [key.column], key.field)
        yield from with_columns(table, self.inputs)
        warn_of_division(table, self.inputs)
        yield from self.drop_empty_keys(table)

    def drop_empty_keys(self, table: Table) -> Iterator[str]:
        """Yield the code of ``dropna``, for rows that have their inputs."""
        if self.dropna and self.keys:
            is_empty = " | ".join(f"{table.column(key)}.isna()" for key in self.keys)
            table.count_dropped(is_empty, "with an empty key")
            yield f"{table}.dropna(subset={literal(self.keys)})"

    def write_keys(self, table: Table) -> Iterator[str]:
        """Yield the code of a table with only the keys of each row."""
        yield from self.prepare(table)
        yield f"{table}[{literal(self.keys)}]"

    def aggregate(self, table: Table) -> Iterator[str]:
        """Yield the code of one row for each group of the prepared rows."""
        return aggregated(table, self.keys, self.aggregations)

    def finish(self, table: Table) -> Iterator[str]:
        """Yield the code that makes the step's columns of the aggregated groups."""
        if self.is_finished:
            return
        formulas = {name: each for name, each in self.results.items() if each.column != name}
        if self._only_renames:
            renames = {each.column: name for name, each in formulas.items()}
            yield f"{table}.rename(columns={literal(renames)})"
            return
        yield from with_columns(table, formulas)
        warn_of_division(table, formulas)
        yield f"{table}[{literal(list(self.results))}]"


def _columns_of(parts: Sequence[Formula | Aggregation]) -> set[str]:
    columns: set[str] = set()
    for part in parts:
        columns.update(part.columns if isinstance(part, Formula) else (part.column, part.other))
    return columns


def _outside_error(formula: Formula) -> FieldError:
    label = label_of(formula.syntax)
    return wrong(
        f'Column "{label}" has a value for each row, but is used outside of an aggregate',
        f"Aggregate it, as in sum({label}) or first({label}), or group by it. To keep all rows, "
        'use over(…) in "add column".',
        formula.field,
        formula.syntax.span,
    )
