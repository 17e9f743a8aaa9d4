"""Translates table joins and appends to polars. Joins compare hidden copies of the keys.

The result must equal that of pandas in its rows, their order, its types and its warnings. Where
that depends on the data, a `Check` measures it during the query, and its judge raises `NotLowered`.
"""

import ast
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.pandas_helpers.common_types import common_type
from vgd_kernel.features.tables.pandas_helpers.joins import has_clocks, join_columns, key_pair
from vgd_kernel.features.tables.pandas_helpers.times import is_time_of_day
from vgd_kernel.features.tables.plan.lowering.dtypes import cells, is_text, nullable, polars_type
from vgd_kernel.features.tables.plan.lowering.expressions import Translator
from vgd_kernel.features.tables.plan.lowering.join_checks import MATCHED, JoinChecks
from vgd_kernel.features.tables.plan.lowering.ordering import sort
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    LABEL,
    UNMATCHED,
    Check,
    Evidence,
    NotLowered,
    Query,
    hidden,
    refuse_if,
    visible,
)
from vgd_kernel.features.tables.plan.lowering.reference import TABLE, parsable
from vgd_kernel.features.tables.plan.lowering.row_steps import translate
from vgd_kernel.features.tables.steps.columns import declared_order
from vgd_kernel.features.tables.steps.joins import MAX_ROWS
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import Table, kind_of

_KEYLESS = f"{HIDDEN}keyless"
_LOCAL_TIMES = pl.Date(), pl.Datetime("ms"), pl.Datetime("us")
_ROWS = [f"{HIDDEN}first row", f"{HIDDEN}second row"]

SORTED_JOIN_ROWS = 1_000_000
"""With a second table of this size, restoring the row order is faster than keeping it."""


def lower_append(step: TableStep, *tables: Query) -> Query:
    """Return the query that concatenates the rows of tables."""
    samples = [table.sample for table in tables]
    schemas = [table.build().collect_schema() for table in tables]
    kinds = {name: {x[name] for x in schemas if name in x} for each in schemas for name in each}
    for name, own in kinds.items():
        if len(own) > 1 and not all(kind.is_signed_integer() for kind in own):
            common = polars_type(common_type(*(x[name] for x in samples if name in x))[0].dtype)
            tables = tuple(_widened(table, name, common) for table in tables)
    dtypes = {name: [each.dtypes.get(name) for each in samples] for name in kinds}
    varying = [x for x in kinds if len(set(map(_value_type, dtypes[x]))) > 1]
    if not varying:
        return _appended(tables)
    # The step's warnings about the samples hold for the whole tables, unless one is empty or has an
    # empty column.
    warnings = step.apply(*samples)[1]
    filled = pl.selectors.by_name(varying, require_all=False).count()

    def measure(_: pl.LazyFrame, *frames: pl.LazyFrame) -> pl.LazyFrame:
        sizes = (
            visible(each).select(pl.len().alias(str(at)), filled.name.prefix(f"{at} "))
            for at, each in enumerate(frames)
        )
        return pl.concat(sizes, how="horizontal")

    def judge(evidence: Evidence) -> list[str]:
        if not all(evidence.counts.values()):
            raise NotLowered("The tables have different columns, and one of those is empty.")
        return warnings

    return replace(_appended(tables), reads=frozenset(varying), checks=[Check(measure, judge)])


def _widened(table: Query, name: str, kind: pl.DataType | None) -> Query:
    """Cast a column of numbers or days to the type that it shares with other tables."""
    own, column = table.build().collect_schema().get(name, kind), pl.col(name)
    reason, checks = f'Column "{name}" has different types in the tables.', []
    if own is None or kind is None:
        raise NotLowered(reason)
    if own == kind:
        return table
    if (own.is_integer() or own.is_decimal()) and (kind == pl.Float64 or kind.is_decimal()):
        # The cast is exact only below a size: a decimal has 38 digits, and a float 15.
        if isinstance(kind, pl.Decimal):
            digits = 37 - getattr(kind, "scale", 0)
        else:
            digits = 15 - getattr(own, "scale", 0)
        checks = [refuse_if((column.cast(pl.Float64).abs() >= 10.0**digits).sum(), reason)]
    elif own not in _LOCAL_TIMES or kind not in _LOCAL_TIMES:
        raise NotLowered(reason)
    operation = _adding({name: column.cast(kind, strict=False)})
    return Query(operation, [table], reads=frozenset([name]), checks=checks)


def _value_type(dtype: object) -> object:
    """Return a key that is equal for dtypes that differ at most in being nullable."""
    return str(dtype).lower().replace("boolean", "bool"), declared_order(dtype)


def _appended(tables: Sequence[Query]) -> Query:
    return Query(
        lambda *frames: pl.concat(frames, how="diagonal_relaxed"),
        tables,
        "append",
        renumbers=True,
        needs_rows=(),
    )


def with_time_keys(
    step: TableStep, first: pd.DataFrame | None, lookup: pd.DataFrame
) -> pd.DataFrame:
    """Parse the text keys of a lookup table that meet times of day, as the join would."""
    if first is None or not isinstance(step, JoinTables):
        return lookup
    if step.how not in ("inner", "left", "semi", "anti") or step.keep_keys:
        return lookup  # only the others drop the lookup's keys
    keys = {key.column: key.other or key.column for key in step.keys if key.column}
    if not keys:  # the join then uses the columns that both tables have
        keys = {name: name for name in first.columns}
    for name, other in keys.items():
        if name not in first or other not in lookup:
            continue
        if is_time_of_day(first[name]) and is_text(lookup[other]):
            spans = key_pair(first[name], lookup[other])[1]
            if has_clocks(lookup[other]) and spans.count() == lookup[other].count():
                lookup = lookup.assign(**{other: spans})
    return lookup


def lower_join(step: JoinTables, left: Query, right: Query) -> Query:
    """Return the query for "join tables"."""
    if step.how == "append":
        return lower_append(step, left, right)
    tables = [
        Table("first", parsable(step, left.sample)),
        Table(TABLE, parsable(step, right.sample)),
    ]
    # The options are read from the step's pandas code, so that both executors choose the same keys
    # and column names.
    match ast.parse(step.allowing_unmatched().statements(tables, "first").lines[-1]).body:
        case [ast.Assign(value=ast.Call(ast.Name("join_rows"), [_, second], keywords))]:
            options = {str(each.arg): ast.literal_eval(each.value) for each in keywords}
            probes = left.sample, Translator(right.sample).value(second)
            renamed = translate(ast.unparse(second), right, right.sample)
            return _join(step, (left, renamed), probes, **options)
        case [ast.Assign(value=ast.Call(ast.Attribute(_, "merge"), [second]))]:
            return _cross_join(left, translate(ast.unparse(second), right, right.sample))
        case [ast.Assign(value=ast.Call(ast.Name("join_named"), _, named))] if step.how != "asof":
            options = {str(each.arg): ast.literal_eval(each.value) for each in named}
            return _named_join(step, (left, right), **options)
    subject = "An as-of join" if step.how == "asof" else "A join with these column types"
    raise NotLowered(f"{subject} needs both tables in memory.")


def _named_join(
    step: JoinTables,
    tables: Sequence[Query],
    *,
    keys: dict[str, str],
    suffixes: Sequence[str],
    coalesce: bool,
    **options: Any,
) -> Query:
    """Return the query for `join_named`."""
    *sides, result = join_columns(tables[0].sample, tables[1].sample, keys, suffixes, coalesce)
    left, right = map(_selected, tables, sides)
    if step.how == "cross":
        return _selected(_cross_join(left, right), result)
    probes = [
        table.sample[list(names.values())].set_axis(list(names), axis=1)
        for table, names in zip(tables, sides, strict=True)
    ]
    new_names = {old: new for new, old in result.items()}
    joined = _join(step, (left, right), probes, on=list(keys), new_names=new_names, **options)
    return _selected(joined, result)


def _selected(table: Query, names: Mapping[str, str]) -> Query:
    columns = [pl.col(old).alias(new) for new, old in names.items()]
    return Query(
        lambda frame: frame.select(*columns, hidden()),
        [table],
        reads=frozenset(names.values()),
        passes=False,
    )


def _cross_join(left: Query, right: Query) -> Query:
    def operation(first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
        return first.join(second.drop(f"^{HIDDEN}.*$"), how="cross", maintain_order="left_right")

    def measure(_: pl.LazyFrame, *frames: pl.LazyFrame) -> pl.LazyFrame:
        sizes = (each.select(pl.len().alias(str(at))) for at, each in enumerate(frames))
        return pl.concat(sizes, how="horizontal")

    def judge(evidence: Evidence) -> list[str]:
        first, second = evidence.counts.values()
        if first * second > max(MAX_ROWS, first, second):
            raise NotLowered("It has too many combinations of rows.")
        return []

    checks = [Check(measure, judge, is_guard=True)]
    return Query(operation, [left, right], "all", renumbers=True, checks=checks)


def _join(
    step: JoinTables,
    tables: Sequence[Query],
    probes: Sequence[pd.DataFrame],
    *,
    on: list[str],
    how: str,
    ignore: Sequence[str] = (),
    new_names: Mapping[str, str] | None = None,
) -> Query:
    has_text = any(is_text(probe[name]) for probe in probes for name in on)
    checks = JoinChecks(step, on, has_text=has_text, is_second_large=_is_far_smaller(*tables))
    pairs = [_key_pair(probes, name, ignore, is_merged=how in ("right", "outer")) for name in on]

    def with_keys(side: int, which: str) -> Query:
        """Add the hidden keys, so that converting them leaves the visible columns unchanged."""
        own, other = probes[side], probes[1 - side]
        keys = {key: pair[side] for key, pair in zip(checks.keys, pairs, strict=True)}
        mixed = [name for name in on if is_text(own[name]) and not is_text(other[name])]
        key_checks = checks.empty_keys(which, own) + [_has_integers(name) for name in mixed]
        return Query(_adding(keys), [tables[side]], reads=frozenset(on), checks=key_checks)

    left, right = with_keys(0, "first"), with_keys(1, "second")
    left_names, right_names = (
        [name for name in probe.columns if name not in on] for probe in probes
    )
    order = [*probes[0].columns, *([] if how in ("semi", "anti") else right_names)]
    if new_names:  # from here on, the columns are those of the step's result
        left_names, right_names = ([new_names[x] for x in own] for own in (left_names, right_names))
    if how == "right":
        return _right_join(left, right, checks, left_names, order)
    joined = _matched(left, right, checks, "left" if how == "outer" else how)
    joined = replace(joined, checks=checks.of_matches(), broadcasts=how != "outer")
    if how in ("left", "outer"):
        joined = _gaining_gaps(joined, right_names, pl.col(MATCHED).null_count())
    if how == "outer":
        # An outer join is the left join plus the unmatched rows of the second table. Like pandas,
        # it sorts by the keys; rows of the second table without a key come last.
        rest = _gaining_gaps(_matched(right, left, checks, "anti"), left_names, pl.len())
        rest = Query(_adding({_KEYLESS: _is_keyless(checks.keys)}), [rest])
        is_last = pl.col(_KEYLESS).fill_null(value=False)
        by = [is_last]
        for name, key in zip(on, map(pl.col, checks.keys), strict=True):
            is_time = kind_of(probes[0][name]) in ("date", "duration")  # merge() puts NaT first
            value = key.to_physical().cast(pl.Int64).fill_null(-(2**63)) if is_time else key
            by.append(pl.when(~is_last).then(value))
        return _sorted(_appended([joined, rest]), by, order)
    helpers = [*checks.keys, MATCHED]
    return Query(lambda table: table.drop(helpers, strict=False), [joined])


def _right_join(
    left: Query, right: Query, checks: JoinChecks, left_names: list[str], order: list[str]
) -> Query:
    """Join the other way round; a matched row has the first table's spelling of its keys."""
    copies = {f"{HIDDEN}own {name}": pl.col(name) for name in checks.names}
    copied = Query(_adding(copies), [left], reads=frozenset(checks.names))
    joined = replace(_matched(right, copied, checks, "left"), checks=checks.of_matches())
    joined = _gaining_gaps(joined, left_names, pl.col(MATCHED).null_count())
    merged = {
        name: pl.coalesce(copy, name) for name, copy in zip(checks.names, copies, strict=True)
    }
    joined = Query(_adding(merged), [joined], reads=frozenset(checks.names))
    return _sorted(joined, [_is_keyless(checks.keys)], order)


def _key_pair(
    probes: Sequence[pd.DataFrame], name: str, ignore: Sequence[str], *, is_merged: bool
) -> list[pl.Expr]:
    """Return a key of both tables in one type.

    With ``is_merged``, the result has keys from both tables, so their types must be equal already.
    """
    first, second = (probe[name] for probe in probes)
    is_same = first.dtype == second.dtype and kind_of(first) == kind_of(second)
    if is_same or not is_merged:
        kinds = {"text" if is_text(each) else each.dtype.kind for each in (first, second)}
        if not ignore and kinds == {"text", "i"}:
            return [pl.col(name).cast(pl.String)] * 2
        if is_text(first) and is_text(second):
            code = Table(TABLE).column(name)
            code = f"key_text({code}, {list(ignore)})" if ignore else code
            return [Translator(probe).parse(code).exact for probe in probes]
        if is_same and (first.dtype != object or kind_of(first) == "date"):
            return [cells(probe, name) for probe in probes]
        if all(polars_type(each.dtype) in _LOCAL_TIMES for each in (first, second)):
            return [pl.col(name).cast(pl.Datetime("us"))] * 2
        if {type(polars_type(each.dtype)) for each in (first, second)} == {pl.Time, pl.Duration}:
            return [pl.col(name).cast(pl.Duration("ns"))] * 2
        if first.dtype.kind == second.dtype.kind == "i":
            return [pl.col(name).cast(pl.Int64)] * 2
    raise NotLowered(
        f'Only pandas can match the types of "{name}", {first.dtype} and {second.dtype}.'
    )


def _has_integers(name: str) -> Check:
    """Return the check of text keys that meet integers; without any, pandas reports the types."""
    count = pl.col(name).str.contains("^[0-9]+$").sum()

    def judge(evidence: Evidence) -> list[str]:
        if not evidence.counts["rows"]:
            raise NotLowered(f'Only pandas can match the text in "{name}" with numbers.')
        return []

    return Check(lambda table, _: table.select(rows=count), judge)


def _adding(columns: dict[str, pl.Expr]) -> Callable[[pl.LazyFrame], pl.LazyFrame]:
    return lambda table: table.with_columns(**columns)


def _is_keyless(keys: Sequence[str]) -> pl.Expr:
    return pl.any_horizontal(pl.col(keys).is_null())


def _is_far_smaller(table: Query, other: Query) -> bool:
    return 4 * sum(each.rows for each in table.walk()) < sum(each.rows for each in other.walk())


def _sorts_afterwards(left: Query, right: Query) -> bool:
    """Return whether to sort after the join: the second table is a source of comparable size.

    It is then so large that the first table may be held in memory too.
    """
    left_rows, right_rows = (sum(each.rows for each in table.walk()) for table in (left, right))
    is_source = all(each.step is None for each in right.walk())
    return is_source and right_rows >= max(SORTED_JOIN_ROWS, left_rows / 2)


def _matched(left: Query, right: Query, checks: JoinChecks, how: Any) -> Query:
    """Return the join on the hidden keys, with its rows in the order of the first table."""
    keys = checks.keys
    unused = [*checks.names, LABEL]
    is_filter = how in ("semi", "anti")
    is_second_large = _is_far_smaller(left, right)
    sorts = _sorts_afterwards(left, right)

    def operation(first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
        if is_second_large:  # polars holds the second table, so give it only the matches
            second = second.join(first.select(keys), keys, "semi", maintain_order="left")
        # The flag tells a row without a match from a match whose cells are empty.
        second = second.drop(unused, strict=False).with_columns(pl.lit(True).alias(MATCHED))
        if is_filter:
            return first.join(second, keys, how, maintain_order="left")
        if sorts:
            rows = first.with_row_index(_ROWS[0]).join(second.with_row_index(_ROWS[1]), keys, how)
            left_row, right_row = (pl.col(name).fill_null(0).cast(pl.UInt64) for name in _ROWS)
            # Two 32-bit row numbers make one sort key.
            return rows.sort(left_row * 2**32 + right_row).drop(_ROWS)
        return first.join(second, keys, how, maintain_order="left_right", build_side="force_right")

    return Query(
        operation,
        [left, right],
        "keys",
        [[*map(pl.col, keys)]] * 2,
        renumbers=not is_filter,
        needs_rows=(0, 1) if how in ("inner", "semi") else (0,),
    )


def _gaining_gaps(query: Query, names: Sequence[str], unmatched: pl.Expr) -> Query:
    """Make columns nullable, but only if the data has a row without a match, as in memory."""
    changes = dict.fromkeys(names, nullable)

    def judge(evidence: Evidence) -> list[str]:
        evidence.retyped.update(changes if evidence.counts["rows"] else {})
        evidence.tallies[UNMATCHED] = evidence.counts["rows"]
        return []

    check = Check(lambda table, *_: table.select(rows=unmatched), judge)
    return replace(query, checks=[*query.checks, check], may_retype=changes)


def _sorted(query: Query, by: Sequence[pl.Expr], order: list[str]) -> Query:
    def operation(table: pl.LazyFrame) -> pl.LazyFrame:
        rows = sort(table, [(each, False) for each in by])
        return rows.select(pl.selectors.by_name(order, require_all=False))

    return Query(operation, [query], "order", renumbers=True)
