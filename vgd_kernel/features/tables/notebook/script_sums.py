"""Makes an exported script refuse a sum that is 0 only because a join found no match.

The export finds those sums with `join_gaps`. The script marks the rows without a match in a boolean
series, by index label. Through a step that gives rows new labels, that travels as a column.
"""

import ast
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple

from vgd_kernel.features.tables import pandas_helpers
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.nodes.plot import Plot
from vgd_kernel.features.tables.steps import join_gaps
from vgd_kernel.features.tables.steps.gap_notes import NEW_JOIN, Gaps, Join
from vgd_kernel.features.tables.steps.line_observer import observing_lines
from vgd_kernel.features.tables.steps.row_relations import UnpivotedRows
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import PandasCode, Table, literal

_MAY_BE_ABSENT = {"left": (1,), "asof": (1,), "right": (0,), "outer": (0, 1)}
"""The inputs of a join that a row of its result may lack."""


class _Marked(NamedTuple):
    """A table with its gaps, and the script's variable that marks their rows."""

    table: Table
    gaps: Gaps
    mask: str = ""


class SumChecks:
    """Adds the checks to the code of one script; ``variable`` returns an unused name."""

    def __init__(self, variable: Callable[[str], str]) -> None:
        self.imports: set[str] = set()
        self._variable = variable
        self._marked: list[_Marked] = []
        self._marking_lines: set[str] = set()

    def without_unused(self, lines: Sequence[str]) -> list[str]:
        """Return a script's lines, which mark no rows unless it checks a sum."""
        return [line for line in lines if self.imports or line not in self._marking_lines]

    def before_chart(self, plot: Plot, table: Table, key: str) -> list[str]:
        """Return the checks of a chart's sums."""
        _, gaps, mask = self._of(table)
        if not gaps or table.frame is None:
            return []
        aggregates = plot.aggregates(table.frame, key)
        sums = join_gaps.check_column_sums(table.frame, gaps, *aggregates, table=table.name).sums
        return [self._check(values, keys, mask) for _, values, keys in sums]

    def checked(
        self, step: TableStep, join: Join, tables: Sequence[Table], name: str
    ) -> tuple[PandasCode, Table]:
        """Return a step's code and its result; ``join`` is the step's ID and label.

        Raises:
            RefusalError: A sum is 0 for lack of a match in today's tables.
        """
        inputs, relation = [self._of(table) for table in tables], step.row_relation()
        keeps_labels = join_gaps.keeps_labels(relation)
        observed = join_gaps.Lines(inputs[0].gaps if keeps_labels else {})
        with observing_lines(step, observed.add):
            code = step.to_pandas(tables, name)
        result, lines = tables[0] if code.hands_on else Table(name, code.frame), list(code.lines)
        if code.hands_on or code.frame is None:
            return code, result
        if keeps_labels:
            for line, values, keys in observed.sums:
                if (statement := f"{name} = {line}") in lines:  # not of an attempt that failed
                    lines.insert(lines.index(statement), self._check(values, keys, inputs[0].mask))
            self._marked.append(_Marked(result, observed.gaps, inputs[0].mask))
        elif relation and not isinstance(relation, UnpivotedRows):
            lines = self._relabeled(step, join, inputs, result, lines)
        return replace(code, lines=lines), result

    def _relabeled(
        self, step: TableStep, join: Join, inputs: list[_Marked], result: Table, lines: list[str]
    ) -> list[str]:
        """Return the lines of a step such as a join, between those that mark its rows."""
        frames = [each.table.frame for each in inputs]
        absent = _MAY_BE_ABSENT.get(step.how, ()) if isinstance(step, JoinTables) else ()
        is_self_join = len({each.table.name for each in inputs}) < len(inputs)
        if is_self_join or not (absent or any(each.gaps for each in inputs)):
            return lines
        assert result.frame is not None, "only known tables are checked"
        gaps = join_gaps.moved_gaps(step, frames, result.frame, [each.gaps for each in inputs])
        if absent and isinstance(step, JoinTables):
            gaps[join] = join_gaps.gaps_of_join(step, frames, result.frame)[NEW_JOIN]
        mask, before, tests, after = self._variable("lacks_match"), [], [], []
        names = step.result_names(step.plain_inputs(frames), result.frame)
        for at, (table, own_gaps, own_mask) in enumerate(inputs):
            if names[at] and (own_gaps or at in absent):
                column = literal(f"{mask} {at}")
                marks = own_mask if own_gaps else False
                before.append(f"{table} = {table}.assign(**{{{column}: {marks}}})")
                test = ".isin([False])" if at in absent else ".isin([True])"
                tests.append(f"{'~' if at in absent else ''}{result}.pop({column}){test}")
                after += [f"del {table}[{column}]"] if table.name != result.name else []
        if not tests:
            return lines
        after.insert(0, f"{mask} = {' | '.join(tests)}")
        self._marking_lines.update(before, after)
        self._marked.append(_Marked(result, gaps, mask))
        return [*before, *lines, *after]

    def _of(self, table: Table) -> _Marked:
        return next((each for each in self._marked if each.table is table), _Marked(table, {}))

    def _check(self, values: ast.expr, keys: list[ast.expr], mask: str) -> str:
        line = f"expect_matches({ast.unparse(values)}, {ast.unparse(ast.List(keys))}, {mask})"
        self.imports.update(pandas_helpers.definitions(line))
        return line
