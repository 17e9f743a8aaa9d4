"""Translates *check table* to polars; falls back to pandas if a check fails."""

import polars as pl

from vgd_kernel.features.tables.nodes.check_table import Check as Rule
from vgd_kernel.features.tables.nodes.check_table import CheckTable
from vgd_kernel.features.tables.plan.lowering.dtypes import cells
from vgd_kernel.features.tables.plan.lowering.expressions import Translator
from vgd_kernel.features.tables.plan.lowering.query import Check, Evidence, NotLowered, Query
from vgd_kernel.features.tables.plan.lowering.reference import TABLE
from vgd_kernel.features.tables.steps.columns import read_number
from vgd_kernel.features.tables.steps.table import Table, counted


def lower_check(step: CheckTable, source: Query) -> Query:
    """Return the query for "check table"."""
    if step.action != "fail":
        raise NotLowered("It sends rows to two outputs.")
    query, table = source, Table(TABLE, source.sample)
    for at, rule in enumerate(step.rules):
        rule.require_complete(f"rules.{at}")
        names = list(dict.fromkeys(rule.columns or source.sample.columns))
        if rule.test == "row count":
            query = Query(_unchanged, [query], checks=[_row_count(rule)])
        elif rule.test == "unique":
            keys = [cells(source.sample, name) for name in names]
            check = _unique(keys, skips_empty=bool(rule.columns))
            query = Query(_unchanged, [query], "keys", [keys], frozenset(names), checks=[check])
        elif rule.test not in ("has columns", "exact columns"):  # the probe has passed those
            translator = Translator(source.sample, has_stages=True)
            problems = rule.model_copy(update={"columns": names}).problems(table, f"rules.{at}")
            counts = {text: translator.parse(code).exact.sum() for text, code in problems}
            for test, warning in table.conditions.items():  # pandas gives these warnings
                counts[warning.rstrip(".")] = translator.parse(test.code).exact.sum()
            translator.checks.append(_none_of(counts))
            query = translator.query(_unchanged, query)
    return query


def _unchanged(table: pl.LazyFrame) -> pl.LazyFrame:
    return table


def _refuse_problems(evidence: Evidence) -> list[str]:
    for problem, rows in evidence.counts.items():
        if rows:
            raise NotLowered(f"{problem} in {counted(rows, 'row')}.")
    return []


def _none_of(counts: dict[str, pl.Expr]) -> Check:
    return Check(lambda table, _: table.select(**counts), _refuse_problems)


def _unique(keys: list[pl.Expr], *, skips_empty: bool) -> Check:
    def measure(table: pl.LazyFrame, _: pl.LazyFrame) -> pl.LazyFrame:
        if skips_empty:
            table = table.filter(pl.any_horizontal(key.is_not_null() for key in keys))
        size = pl.col(problem := "Values are not unique")
        return table.group_by(keys).len(problem).filter(size > 1).select(size.sum())

    return Check(measure, _refuse_problems)


def _row_count(rule: Rule) -> Check:
    minimum, maximum = (read_number(text) for text in (rule.min or "0", rule.max or str(2**62)))
    if not (isinstance(minimum, int) and isinstance(maximum, int)):
        raise NotLowered("A limit of the row count is not an integer.")

    def judge(evidence: Evidence) -> list[str]:
        if not minimum <= (rows := evidence.counts["rows"]) <= maximum:
            raise NotLowered(f"The row count, {rows:,}, is out of range.")
        return []

    return Check(lambda table, _: table.select(rows=pl.len()), judge)
