"""Runs a step with pandas on a few synthetic rows (a *probe*), to get its code and dtypes.

This also reveals the step's errors. pandas is the *reference* whose results a polars query must
match.
"""

import ast
from collections.abc import Mapping, Sequence

import pandas as pd

from vgd_kernel.features.tables.formulas.strictness import made_up_rows
from vgd_kernel.features.tables.nodes.check_table import Check, CheckTable
from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.pandas_helpers.strings import is_strings
from vgd_kernel.features.tables.plan.lowering.dtypes import make_probe
from vgd_kernel.features.tables.plan.lowering.query import NotLowered, Retype
from vgd_kernel.features.tables.steps.code_tree import callee, calls_in, columns_in
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.model.errors import ExpressionError

_MOMENT = pd.Timestamp("2024-01-31 13:14:15")

TABLE = "table"
"""The variable in a step's code."""


def result_of(step: TableStep, probes: Sequence[pd.DataFrame]) -> pd.DataFrame:
    """Return the step's result for probes.

    Raises:
        ExpressionError: The step fails whatever the rows are.
        NotLowered: It fails because of the made-up values.
    """
    step, probes = _for_probes(step), [parsable(step, each) for each in probes]
    try:
        with made_up_rows():
            return step.apply(*probes)[0]
    except ExpressionError as error:
        try:
            step.apply(*(probe.head(0) for probe in probes))
        except ExpressionError as other:
            if str(other) == str(error):
                raise
        raise NotLowered("Converting a column's type depends on all of its values.") from None


def code_of(step: TableStep, table: Table) -> list[str]:
    """Return the pandas expressions that a step writes, each for the whole next table."""
    expressions = step.statements([table], TABLE).expressions
    if expressions is None:
        raise NotLowered("Only pandas can do this with columns of these types.")
    return expressions


def next_probe(
    step: TableStep, probes: Sequence[pd.DataFrame], retyped: Mapping[str, Retype]
) -> pd.DataFrame:
    """Return a probe of the step's result, in which some columns have a wider dtype."""
    result = result_of(step, probes)
    dtypes = {name: change(result[name].dtype) for name, change in retyped.items()}
    return make_probe(result.astype(dtypes) if dtypes else result, origins=probes)


def parsable(step: TableStep, probe: pd.DataFrame) -> pd.DataFrame:
    """Return a probe with numbers or dates in the text columns that a step converts to those."""
    names, text = [], "15e-1"  # a fraction in either number format
    if isinstance(step, CleanTable):
        names = [name for rule in step.rules if rule.action == "number" for name in rule.columns]
    elif isinstance(step, DatesAndTexts) and step.action in ("read", "part", "period"):
        has_format = step.action == "read" and step.order == "format"
        names, text = [step.column], _MOMENT.strftime(step.format if has_format else "%Y-%m-%d")
    elif isinstance(step, FilterRows):
        names, text = _compared_as_numbers(step, probe), "1"
    elif isinstance(step, JoinTables):
        names, text = [name for key in step.keys for name in (key.column, key.other)], "1"
    texts = (name for name in names if name in probe and is_strings(probe[name]))
    changed = {name: probe[name].where(probe[name].isna(), text) for name in texts}
    return probe.assign(**changed) if changed else probe


def _compared_as_numbers(step: FilterRows, probe: pd.DataFrame) -> list[str]:
    names = filter(step.reads().includes, probe.columns)
    if not (texts := [name for name in names if is_strings(probe[name])]):
        return []
    table = Table(
        TABLE, probe.head(0).astype({x: "string" for x in texts if probe[x].dtype == object})
    )
    try:
        expressions = step.statements([table], TABLE).expressions or []
    except ExpressionError:
        return []
    compared = []
    for code in expressions:
        for call in calls_in(code, "compare_exactly", "is_among", "decimal_math"):
            match call.args[0]:
                case ast.Call(ast.Name("plain_numbers"), [cells]):
                    if callee(cells) == "expect_values" and isinstance(cells, ast.Call):
                        cells = cells.args[0]
                    if isinstance(cells, ast.Subscript):
                        compared += columns_in(ast.unparse(cells))
    return [name for name in texts if name in compared]


def _for_probes(step: TableStep) -> TableStep:
    """Return a step with the same output columns that works regardless of a probe's values."""
    if isinstance(step, JoinTables):
        how = "inner" if step.how in ("left", "right", "outer") else step.how
        return step.allowing_unmatched().model_copy(update={"how": how})
    if isinstance(step, CheckTable):
        rules = [Check() if rule.test == "row count" else rule for rule in step.rules]
        return step.model_copy(update={"action": "route", "rules": rules})
    return step
