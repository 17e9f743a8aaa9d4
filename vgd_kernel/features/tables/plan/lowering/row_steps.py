"""Translates the pandas code of steps that filter, select, clean or add columns to polars."""

import ast
from dataclasses import replace
from typing import Any

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.plan.lowering.dtypes import cells, is_text, make_probe
from vgd_kernel.features.tables.plan.lowering.expressions import Translator
from vgd_kernel.features.tables.plan.lowering.ordering import may_be_number
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    Check,
    Evidence,
    NotLowered,
    Query,
    counting,
    hidden,
)
from vgd_kernel.features.tables.plan.lowering.reference import (
    TABLE,
    code_of,
    parsable,
    result_of,
)
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.code_tree import calls_in, columns_in, named_arguments
from vgd_kernel.features.tables.steps.file_rows import current_jumps, numbered_by
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import RowTest, Table


def lower_code(step: TableStep, source: Query, *, result: pd.DataFrame | None = None) -> Query:
    """Return the query for a step whose code does not depend on the rows.

    Args:
        result: What the step makes of the source's sample, if the caller has that already.
    """
    query, probe = source, parsable(step, source.sample)
    lines = code_of(step, reference := Table(TABLE, probe))
    if any(calls_in(line, "assign") for line in lines):
        gapped = result_of(step, [source.sample]) if result is None else result
        used = {name for line in lines for name in columns_in(line)}
        query = _finding_gaps(step, source, gapped, used)
    for at, line in enumerate(lines):
        if at:
            table = evaluate(lines[at - 1], {TABLE: probe})
            probe = parsable(step, make_probe(table, table.columns, origins=[probe]))
        for condition, warning in reference.line_conditions[at].items():
            query = warning_if(condition, warning, query, probe)
        query = translate(line, query, probe)
    if reference.conditions:
        raise NotLowered("A warning depends on the rows of its result.")
    try:  # those that any rows give
        warnings = step.apply(source.sample.head(0))[1] if reference.warnings else []
    except FieldError:
        raise NotLowered("The formula's types depend on the text in its columns.") from None
    if warnings:
        check = Check(lambda table, _: table.head(0).select(pl.len()), lambda _: warnings)
        query = Query(lambda table: table, [query], checks=[check])
    return query


def warning_if(condition: RowTest, warning: str, source: Query, probe: pd.DataFrame) -> Query:
    """Return a query that passes a table through, and checks a `RowTest` on it."""
    translator = Translator(probe, has_stages=True)
    values = translator.parse(condition.code).exact
    if condition.is_counted:
        check = counting(values.sum(), warning)
    elif condition.is_of_variety:
        check = Check(
            lambda _, table: table.select(n=values).drop_nulls().unique(),
            lambda x: [warning] if x.rows["n"].n_unique() > 1 else [],
        )
    elif condition.is_of_all:
        check = Check(
            lambda _, table: table.select(n=values.sum(), others=(~values).sum()),
            lambda x: [warning] if x.counts["n"] and not x.counts["others"] else [],
        )
    else:
        count = values.sum()
        check = Check(lambda _, table: table.select(n=count), lambda x: [warning][: x.counts["n"]])
    translator.checks.append(check)
    return translator.query(lambda table: table, source)


def _finding_gaps(step: TableStep, source: Query, gapped: pd.DataFrame, used: set[str]) -> Query:
    """Count the empty cells of the input, if the dtypes of the result depend on them."""
    probe = source.sample
    complete = result_of(step, [probe.head(-1)])
    if gapped.dtypes.equals(complete.dtypes):
        return source
    floats = {x for x in gapped.columns if gapped[x].dtype.kind != complete[x].dtype.kind}
    names = [name for name in probe.columns if name in used]
    counts = [cells(probe, name).null_count() for name in names]

    def judge(evidence: Evidence) -> list[str]:
        evidence.gaps.update(name for name in names if evidence.counts[name])
        if floats - evidence.gaps:
            raise NotLowered("An integer column has no empty cells, so it must not become floats.")
        return []

    check = Check(lambda table, _: table.select(counts), judge)
    return Query(lambda table: table, [source], reads=frozenset(names), checks=[check])


def lower_clean(step: CleanTable, source: Query) -> Query:
    """Return the query for "clean table"."""
    if any(rule.action in ("number", "duration") and not rule.columns for rule in step.rules):
        raise NotLowered("Which columns it converts depends on all of their values.")
    probe, rules = source.sample, [rule for rule in step.rules if rule.needs_numbers()]
    names = [x for x in probe.columns if any(x in (rule.columns or [x]) for rule in rules)]
    if texts := [name for name in names if is_text(probe[name])]:
        checks = list(map(_lacks_stray_words, texts))
        source = Query(
            lambda table: table,
            [source],
            reads=frozenset(texts),
            checks=checks,
            probes=source.probes,
        )
    return lower_code(step, source)


def _lacks_stray_words(name: str) -> Check:
    column = pl.col(name)
    counts = {
        "numbers": may_be_number(column).sum(),
        "words": column.str.contains(r"^\D+$").sum(),
    }

    def judge(evidence: Evidence) -> list[str]:
        if evidence.counts["numbers"] > evidence.counts["words"] > 0:
            raise NotLowered(f'Column "{name}" holds numbers as text, which pandas converts.')
        return []

    return Check(lambda _, table: table.select(**counts), judge)


def translate(code: str, source: Query, probe: pd.DataFrame) -> Query:
    """Return the query for a pandas expression that makes a table of a table."""
    return _table(ast.parse(code, mode="eval").body, source, probe)


def _table(node: ast.expr, source: Query, probe: pd.DataFrame) -> Query:
    translator = Translator(probe, has_stages=True)
    match node:
        case ast.Name():
            return source
        case ast.Call(ast.Attribute(ast.Name(), "assign"), [], keywords):
            columns = [
                translator.term(code).exact.alias(name) for name, code in named_arguments(keywords)
            ]
            return translator.query(lambda table: table.with_columns(columns), source)
        case ast.Subscript(
            ast.Name(), ast.Call(ast.Attribute(ast.Name(), "duplicated"), [], named)
        ):
            options = {name: translator.value(code) for name, code in named_arguments(named)}
            return _distinct(source, probe, options.get("subset"), "duplicates")
        case ast.Subscript(ast.Name(), key) if isinstance(translator.value(key), list):
            return _select(source, translator.value(key))
        case ast.Subscript(ast.Name(), key):
            condition = translator.term(key).raw
            return translator.query(lambda table: table.filter(condition), source)
        case ast.Call(ast.Attribute(owner, method), arguments, keywords):
            options = {name: translator.value(code) for name, code in named_arguments(keywords)}
            values = [translator.value(each) for each in arguments]
            query = _table(owner, source, probe)
            return _method(query, translator.value(owner), method, values, options)
    raise NotLowered("Only pandas can run this step.")


def _method(
    source: Query, probe: pd.DataFrame, method: str, values: list[Any], options: dict[str, Any]
) -> Query:
    match method:
        case "drop":
            return _select(source, list(probe.drop(**options).columns))
        case "rename":
            names = {old: new for old, new in options["columns"].items() if old in probe}
            return Query(lambda table: table.rename(names), [source], reads=frozenset(names))
        case "head" | "tail":
            return Query(lambda table: getattr(table, method)(*values), [source], "all")
        case "drop_duplicates":
            return _distinct(source, probe, options.get("subset"), options.get("keep", "first"))
        case "dropna" if "axis" not in options:
            subset = options.get("subset", list(probe.columns))
            combine = pl.any_horizontal if options.get("how") == "all" else pl.all_horizontal
            keeps = combine(cells(probe, name).is_not_null() for name in subset)
            return Query(lambda table: table.filter(keeps), [source], reads=frozenset(subset))
    raise NotLowered("This action needs all rows at once.")


def _select(source: Query, names: list[str]) -> Query:
    return Query(
        lambda table: table.select(*names, hidden()), [source], reads=frozenset(names), passes=False
    )


def _distinct(source: Query, probe: pd.DataFrame, subset: list[str] | None, keep: Any) -> Query:
    names = subset or list(probe.columns)
    keys = [cells(probe, name) for name in names]
    compared = [f"{HIDDEN}key {x}" if probe[x].dtype.kind == "f" else x for x in names]
    floats = {name: key for name, key in zip(compared, keys, strict=True) if name not in names}

    def operation(table: pl.LazyFrame) -> pl.LazyFrame:
        if keep == "duplicates":
            return table.filter(pl.len().over(keys) > 1)
        table = table.with_columns(**floats)  # the columns themselves keep their NaNs
        return table.unique(compared, keep=keep or "none", maintain_order=True).drop(*floats)

    return Query(operation, [source], "keys", [keys], frozenset(names))


def lower_add_column(step: AddColumn, source: Query, *, result: pd.DataFrame) -> Query:
    """Return the query for "add column", with the pandas step's warning about division by zero."""
    query = lower_code(step, source, result=result)
    if query is source:
        return query
    names = [each.column.strip() or "result" for each in step.single_steps() if each.divides()]
    types = query.build().collect_schema() if names else {}
    checks = [_division_warning(name) for name in names if name in types and types[name].is_float()]
    return replace(query, checks=[*query.checks, *checks]) if checks else query


def _division_warning(name: str) -> Check:
    is_infinite = pl.col(name).is_infinite()
    jumps = current_jumps()

    def judge(evidence: Evidence) -> list[str]:
        if not evidence.counts["rows"]:
            return []
        rows = evidence.fetch(lambda table, _: table.filter(is_infinite).select(name, hidden()))
        with numbered_by(*jumps):
            return AddColumn(column=name, left=name, operator="/", number="1").apply(rows)[1]

    return Check(lambda table, _: table.select(rows=is_infinite.sum()), judge)
