"""Tracks *gaps*, the empty cells of a join's unmatched rows, to refuse sums that they make 0.

A join with unmatched rows records which of its tables each column comes from, and which cells are
empty because their row has no match. Each later step's generated code is analyzed to update that
record, so steps need to declare nothing. Gaps in a column of one table are normal: a customer
without orders has no amounts. Only a sum of values that are calculated from both tables fails.

The rows that repeat a workbook's merged number are tracked likewise, to refuse sums and averages.

The record travels outside the table and the message; see `gap_notes`. Without one, nothing is done.

A polars query repeats its steps with pandas if a sum may be affected.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import NO_ROW, Link, links_of
from vgd_kernel.features.tables.pandas_helpers.windows import window_groups
from vgd_kernel.features.tables.refusal import RefusalError, Remedy, refused_rows
from vgd_kernel.features.tables.steps.code_tree import (
    callee,
    calls_in,
    columns_in,
    named_arguments,
    tree_of,
)
from vgd_kernel.features.tables.steps.file_rows import row_name
from vgd_kernel.features.tables.steps.gap_notes import MERGED, NEW_JOIN, Columns, Gaps, Join
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.line_observer import observing_lines
from vgd_kernel.features.tables.steps.row_relations import (
    ChosenRows,
    GroupedRows,
    PairedRows,
    RowRelation,
    SameRows,
    UnpivotedRows,
)
from vgd_kernel.features.tables.steps.table import counted, kind_of, literal, quoted

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.join_tables import JoinTables
    from vgd_kernel.features.tables.steps.step import StepResult, TableStep

FIRST, SECOND, BOTH = 1, 2, 3
"""The tables of a join that a column comes from, as bits."""

CHOSEN = 4
"""A further bit for values that a condition may leave empty."""


class Followed(NamedTuple):
    """A step's result, with the gaps that remain in it.

    Attributes:
        may_fail: It sums something from both tables of a join, so other rows might be refused.
    """

    result: StepResult
    gaps: Gaps
    may_fail: bool = False


def follow(step: TableStep, values: Sequence[Any], gaps: Sequence[Gaps]) -> Followed:
    """Compute a step, and track the gaps of its input tables into its result.

    Raises:
        ExpressionError: The step does not suit the tables.
        RefusalError: A sum is 0 because of gaps.
    """
    relation = step.row_relation() if any(gaps) else None
    if keeps_labels(relation):
        lines = Lines(gaps[0])
        with observing_lines(step, lines.add):
            result = step.compute(*values)
        return Followed(result, lines.gaps, lines.may_fail)
    result = step.compute(*values)
    result_gaps = moved_gaps(step, values, result.frame, gaps) if relation else {}
    return Followed(result, result_gaps)


def keeps_labels(relation: RowRelation | None) -> bool:
    """Return whether a step's rows keep their index labels until it groups them."""
    return isinstance(relation, SameRows | ChosenRows | GroupedRows)


class Lines:
    """Updates the gaps after each line of a step that `keeps_labels`.

    Attributes:
        sums: The line, values and keys of each sum of all rows from both tables of a join.
    """

    def __init__(self, gaps: Gaps) -> None:
        self.gaps = self._input_gaps = gaps
        self.may_fail = False
        self.sums: list[tuple[str, ast.expr, list[ast.expr]]] = []

    def add(self, code: str, name: str, before: pd.DataFrame, after: pd.DataFrame) -> None:
        """Track a line of code that turns the table in the variable ``name`` into ``after``."""
        self.check_sums(code, name, before)
        updated = {
            join: (_Repeats if join[0] == MERGED else _Cells)(name, before, columns).after(
                tree_of(code), after
            )
            for join, columns in self.gaps.items()
        }
        self.gaps = {join: columns for join, columns in updated.items() if columns}

    def check_sums(self, code: str, name: str, frame: pd.DataFrame) -> None:
        for join, columns in self.gaps.items():
            if join[0] == MERGED:
                self.may_fail |= _Repeats(name, frame, columns).check_sums(code, join[1])
                continue
            cells = _Cells(name, frame, columns)
            for values, keys in _aggregates(code, name, "sum"):
                if (sides := cells.sides(values)) & BOTH == BOTH:
                    self.may_fail = True
                    self.sums += [] if sides & CHOSEN else [(code, values, keys)]
                    count, mask = cells.empty_groups(values, keys)
                    if count:
                        inputs = self._input_gaps[join]
                        where = f" in {counted(count, 'group')}" if keys else ""
                        raise _refusal(join, values, where, inputs, frame, mask)


def check_column_sums(
    frame: pd.DataFrame,
    gaps: Gaps,
    names: Sequence[str],
    keys: Sequence[str] = (),
    function: str = "sum",
    *,
    table: str = "table",
) -> Lines:
    """Raise `RefusalError` if gaps falsify a column's aggregate, for a node that writes no code."""
    lines = Lines(gaps)
    for name in names:
        code = f"summarize_groups({table}, {literal(list(keys))}, x={literal((name, function))})"
        lines.check_sums(code, table, frame)
    return lines


def _aggregates(code: str, table: str, function: str) -> Iterator[tuple[ast.expr, list[ast.expr]]]:
    """Yield the values and the group keys of each aggregate with some function in a line."""

    def column(name: Any) -> ast.expr:
        return ast.Subscript(ast.Name(table), ast.Constant(name))

    for call in calls_in(code, f"column_{function}", "summary_by_row", "summarize_groups"):
        named = dict(named_arguments(call.keywords))
        match callee(call), call.args:
            case "summary_by_row", [_, ast.Constant(other)] if other != function:
                continue
            case ("summary_by_row", [values, ast.Constant()]) | (_, [values]):
                if "running" not in named:
                    yield values, getattr(named.get("by"), "elts", [])
            case "summarize_groups", [_, keys]:
                for name, other, *_ in map(ast.literal_eval, named.values()):
                    if other == function:
                        yield column(name), [column(key) for key in ast.literal_eval(keys)]


def _refusal(
    join: Join, values: ast.expr, where: str, inputs: Columns, frame: pd.DataFrame, mask: Any
) -> RefusalError:
    """Return the error for a sum; ``inputs`` are the join's columns as the step received them."""
    names = [name.removesuffix(" (for sum)") for name in columns_in(ast.unparse(values))]
    subject = quoted(names) if len(names) == 1 else f"a formula with {quoted(names)}"
    text = (
        f'The sum of {subject} is 0{where} only because rows have no match in "{join[1]}". Check '
        "the keys and tables of that join."
    )
    column = names[0] if len(names) == 1 and names[0] in inputs and names[0] in frame else ""
    rows = refused_rows(frame, column, mask)
    if not column or kind_of(frame[column]) != "number":
        text += " To count these rows as 0, put fill_null(0) before the sum."
        return RefusalError(text, field="", rows=rows)
    remedy = Remedy(
        "Count these rows as 0",
        f"clean_table(rule.fill({literal(column)}, 0))",
        {"rules": [{"action": "fill", "columns": [column], "value": "0"}]},
        insert="clean table",
    )
    return RefusalError(text, remedy, field="", rows=rows)


class _Cells:
    """The gaps that one join has left in a table, and in the expressions over its columns."""

    def __init__(self, name: str, frame: pd.DataFrame, columns: Columns) -> None:
        self._name, self._frame, self._columns = name, frame, columns

    def after(self, line: ast.expr, result: pd.DataFrame) -> Columns:
        """Return the gaps in the result of a line."""
        columns = dict(self._columns)
        old_names, new_names = list(self._frame.columns), list(result.columns)
        has_other_names = len(old_names) == len(new_names) and set(old_names) != set(new_names)
        if callee(line) == "summarize_groups":
            return {}
        if isinstance(line, ast.Call) and callee(line) == "assign":
            for name, value in named_arguments(line.keywords):
                columns.pop(name, None)
                if sides := self.sides(value):
                    columns[name] = sides, _packed(self._unmatched(value), result.index)
        elif has_other_names or callee(line) in ("rename", "set_axis"):
            pairs = zip(old_names, new_names, strict=False)
            columns = {new: columns[old] for old, new in pairs if old in columns}
        return {name: gap for name, gap in columns.items() if name in result.columns}

    def sides(self, node: ast.expr) -> int:
        """Return the tables of the join that an expression takes its values from."""
        match node:
            case ast.Subscript(ast.Name(), ast.Constant(str(name))) if name in self._columns:
                return self._columns[name][0]
            case ast.Call(ast.Attribute(own, "where" | "mask"), [_]) if sides := self.sides(own):
                return sides | CHOSEN
        sides = 0
        for operand in _operands(node):
            sides |= self.sides(operand)
        return sides

    def empty_groups(self, values: ast.expr, keys: Sequence[ast.expr]) -> tuple[int, Any]:
        """Return how many groups would have a value if their rows had a match, and those rows."""
        is_unmatched = self._unmatched(values)
        if not is_unmatched.any():
            return 0, is_unmatched
        groups = self._groups(keys)
        is_filled = self._value(values).notna().to_numpy()
        value_counts = np.bincount(groups, weights=is_filled)
        mask = is_unmatched & (value_counts[groups] == 0)
        return len(np.unique(groups[mask])), mask

    def _groups(self, keys: Sequence[ast.expr]) -> Any:
        return np.asarray(window_groups(len(self._frame), [self._value(key) for key in keys]))

    def _value(self, node: ast.expr) -> Any:
        return evaluate(ast.unparse(node), {self._name: self._frame})

    def _unmatched(self, node: ast.expr) -> Any:
        """Return a mask of the rows in which an expression is empty only because of gaps."""
        is_unmatched, is_empty_anyway = self._causes(node)
        return is_unmatched & ~is_empty_anyway

    def _causes(self, node: ast.expr) -> tuple[Any, Any]:
        """Return two masks: the rows with a gap in an operand, and those with other empty cells."""
        nowhere = np.zeros(len(self._frame), bool)
        if not self.sides(node):
            return nowhere, nowhere
        match node:
            case ast.Subscript(ast.Name(), ast.Constant(str(name))):
                is_empty = self._frame[name].isna().to_numpy()
                is_unmatched = _unpacked(self._columns[name][1], self._frame.index)
                return is_empty & is_unmatched, is_empty & ~is_unmatched
            case ast.Call(ast.Attribute(own, "where" | "mask" as method), [condition, *other]):
                holds = pd.Series(self._value(condition)).to_numpy(bool, na_value=False)
                is_own = holds if method == "where" else ~holds
                otherwise = self._causes(other[0]) if other else (nowhere, ~nowhere)
                is_unmatched, is_empty_anyway = np.where(is_own, self._causes(own), otherwise)
                return is_unmatched, is_empty_anyway
        causes = [self._causes(operand) for operand in _operands(node)]
        is_unmatched, is_empty_anyway = np.any(causes, axis=0)
        return is_unmatched, is_empty_anyway


class _Repeats(_Cells):
    """The rows that repeat a merged number, in a table and in the expressions over its columns."""

    def sides(self, node: ast.expr) -> int:
        return FIRST if self._sources(node) else 0

    def _sources(self, node: ast.expr) -> list[str]:
        """Return the marked columns whose numbers an expression repeats."""
        match node:
            case ast.Subscript(ast.Name(), ast.Constant(str(name))):
                return [name] if name in self._columns else []
            case ast.Compare():
                return []
        operands = _operands(node)
        is_product = isinstance(getattr(node, "op", None), ast.Mult | ast.Div) or any(
            isinstance(each, ast.Constant) and each.value in ("*", "/") for each in operands
        )
        if is_product and sum(bool(columns_in(ast.unparse(each))) for each in operands) > 1:
            return []  # a merged price or rate applies to the quantity of each row
        return [name for each in operands for name in self._sources(each)]

    def _unmatched(self, node: ast.expr) -> Any:
        index = self._frame.index
        masks = [_unpacked(self._columns[name][1], index) for name in self._sources(node)]
        return np.any(masks, axis=0) & pd.Series(self._value(node), index).notna().to_numpy()

    def check_sums(self, code: str, column: str) -> bool:
        """Refuse a line that adds up repeats of a workbook's column; return whether it might."""
        sums = [values for values, _ in _aggregates(code, self._name, "sum")]
        for call in calls_in(code, "over_window", "over_rows"):
            arguments = {ast.unparse(each) for each in (*call.args, *call.keywords)}
            sums += [call] if arguments & {"'running sum'", "apply=running_sums"} else []
        averages = [
            *_aggregates(code, self._name, "mean"),
            *_aggregates(code, self._name, "median"),
        ]
        operands = [x for x in (*((each, None) for each in sums), *averages) if self.sides(x[0])]
        for node, keys in operands:
            values = pd.Series(self._value(node), self._frame.index)
            if keys is None:
                matters = ~values.isin([0])
            else:  # the average of one merged number is right
                matters = values.groupby(self._groups(keys)).transform("nunique") > 1
            if (mask := self._unmatched(node) & matters.to_numpy(bool)).any():
                raise _merged_refusal(column, self._frame, mask)
        return bool(operands)


def _merged_refusal(name: str, frame: pd.DataFrame, mask: Any) -> RefusalError:
    rows = refused_rows(frame, name if name in frame else "", mask)
    assert rows is not None, "a row is marked"
    more = f" and {rows.count - 1:,} more" if rows.count > 1 else ""
    once, types = {"mergedOnce": [name]}, {"types": [{"column": name, "type": "number"}]}
    return RefusalError(
        f'Column "{name}" has cells that are merged across rows, so their numbers would count '
        f"again in {row_name(rows.table.index[0])}{more}.",
        Remedy("Count each number once", f"merged_once={literal([name])}", once, "read table"),
        Remedy("Count it in every row", f"types={literal({name: 'number'})}", types, "read table"),
        field="",
        rows=rows,
    )


def _operands(node: ast.expr) -> list[ast.expr]:
    """Return the subexpressions that supply values, without conditions and window keys."""
    match node:
        case ast.Call(ast.Attribute(own, "where" | "mask"), [_, *other]):
            return [own, *other]
    return [part for part in ast.iter_child_nodes(node) if isinstance(part, ast.expr)]


def _packed(flags: Any, labels: pd.Index[Any]) -> bytes:
    """Return a bitmap of the flagged rows, indexed by row label. It ends at the last one."""
    flagged = labels.to_numpy()[flags].astype("int64")
    return np.packbits(np.bincount(flagged) > 0).tobytes()


def _unpacked(rows: bytes | None, labels: pd.Index[Any]) -> Any:
    if rows is None:
        return np.ones(len(labels), bool)
    # Labels beyond the bitmap are clipped to the added zero byte, so they are not flagged.
    bits = np.unpackbits(np.frombuffer(rows + b"\0", "uint8")).view(bool)
    return bits.take(labels.to_numpy("int64"), mode="clip")


def moved_gaps(
    step: TableStep, values: Sequence[Any], result: pd.DataFrame, gaps: Sequence[Gaps]
) -> Gaps:
    """Return the gaps after a step that gives its rows new labels, such as a further join."""
    inputs, relation = step.plain_inputs(values), step.row_relation()
    names = step.result_names(inputs, result)
    links: Callable[[], list[Link]] = cache(lambda: links_of(step, inputs, result))
    keeps_rows = isinstance(relation, PairedRows) and relation.keeps_first_rows
    keeps_positions = keeps_rows and len(result) == len(inputs[0])  # which saves joining again
    moved: Gaps = {}
    for at, own_gaps in enumerate(gaps):
        if not (own_gaps and (names[at] or isinstance(relation, UnpivotedRows))):
            continue
        is_in_place = keeps_positions and at == 0
        sources = np.arange(len(result)) if is_in_place else links()[at].rows
        move = cache(partial(_moved_rows, inputs[at].index, sources, result.index))
        for join, columns in own_gaps.items():
            new_columns = moved.setdefault(join, {})
            for name, (sides, rows) in columns.items():
                new_name, own_move = names[at].get(name), move
                if new_name is None and isinstance(relation, UnpivotedRows) and join[0] == MERGED:
                    own = np.where(result[relation.name_column].isin([name]), sources, NO_ROW)
                    new_name = relation.value_column
                    own_move = cache(partial(_moved_rows, inputs[at].index, own, result.index))
                if new_name is not None:
                    appended_to = new_columns.get(new_name, (sides, b""))[1]
                    new_columns[new_name] = sides, own_move(rows, appended_to)
    return moved


def _moved_rows(
    labels: pd.Index[Any],
    sources: Any,
    new_labels: pd.Index[Any],
    rows: bytes | None,
    other_rows: bytes | None,
) -> bytes:
    """Translate an input's bitmap to the result's labels, and merge it with ``other_rows``."""
    flags = np.append(_unpacked(rows, labels), False)[sources]  # NO_ROW selects the last one
    return _packed(flags | _unpacked(other_rows, new_labels), new_labels)


def gaps_of_join(join: JoinTables, values: Sequence[Any], result: pd.DataFrame) -> Gaps:
    """Return the gaps that a join with unmatched rows has made."""
    inputs = join.plain_inputs(values)
    names = join.result_names(inputs, result)
    keys = {key.column for key in join.keys} | {*join.common_keys(*inputs)}

    def lacks_row(at: int) -> Any:
        """Return a mask of the result's rows that have no row of the input at a position."""
        if at == 0 and join.how not in ("right", "outer"):
            return np.zeros(len(result), bool)
        for name, new_name in names[at].items():
            # A column that had no empty cells shows these rows, without joining again.
            if name not in keys and not inputs[at][name].hasnans:
                return result[new_name].isna().to_numpy()
        return links_of(join, inputs, result)[at].rows == NO_ROW

    columns: Columns = {}
    for at, side in enumerate((FIRST, SECOND)):
        if names[at]:
            gap = side, _packed(lacks_row(at), result.index)
            columns |= dict.fromkeys(names[at].values(), gap)
    return {NEW_JOIN: columns}
