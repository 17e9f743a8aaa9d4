"""Translates sorting to polars, with text in the same dictionary order as in the pandas steps."""

from collections.abc import Iterable, Sequence

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.features.tables.pandas_helpers.notation import (
    CLOCK,
    DATE_TEXT,
    FORMULA_ERRORS,
    UNIT,
)
from vgd_kernel.features.tables.pandas_helpers.ordering import (
    are_distinct_times,
    lacks_day_order,
    order_kind,
)
from vgd_kernel.features.tables.pandas_helpers.unreadable import are_mixed_units, unreadable_cells
from vgd_kernel.features.tables.plan.lowering.dtypes import cells, is_text
from vgd_kernel.features.tables.plan.lowering.methods import lowercase
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    Check,
    Evidence,
    NotLowered,
    Query,
    Transform,
)

_RANK = f"{HIDDEN}rank of "
_PACKED = f"{HIDDEN}packed keys"
_PACKABLE = (pl.Boolean, pl.Int8, pl.Int16, pl.Int32, pl.Int64, pl.UInt8, pl.UInt16, pl.UInt32)
ACCENTS = r"[\u0300-\u036f]"
SPELLED = {"ß": "ss", "æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "ı": "i"}


def may_be_number(text: pl.Expr) -> pl.Expr:
    """Return a mask of the strings that could be numbers; pandas makes the final decision."""
    return text.str.contains(rf"^(?:[-+(−–\s\x1c-\x1f]|{UNIT})*\.?[0-9]")


def holds_words(name: str, *, is_compared: bool = False, needs_values: bool = False) -> Check:
    """Return a check that pandas does not take a text column for numbers or times.

    With ``needs_values``, pandas must not refuse it either, as it does for a maximum or ``<``.
    """

    def column(_: pl.LazyFrame, table: pl.LazyFrame) -> pl.LazyFrame:
        return table.select(name)

    def measure(_: pl.LazyFrame, table: pl.LazyFrame) -> pl.LazyFrame:
        is_filled = pl.col(name).str.contains(r"[^\s\x1c-\x1f]")
        may_be_value = may_be_number(pl.col(name))
        may_be_value |= pl.col(name).str.contains(rf"^\s*(?:{DATE_TEXT})")
        errors = [error.upper() for error in FORMULA_ERRORS]
        return table.select(
            rows=may_be_value.sum(),
            errors=pl.col(name).is_in(errors).sum() if needs_values else 0,
            clocks=pl.col(name).str.contains(rf"^\s*{CLOCK}\s*$").sum() if is_compared else 0,
            filled=is_filled.sum(),
        )

    def judge(evidence: Evidence) -> list[str]:
        may_be_values = 2 * evidence.counts["rows"] >= evidence.counts["filled"] > 0
        if may_be_values or evidence.counts["clocks"] or evidence.counts["errors"]:
            values = evidence.fetch(column)[name]
            kind = order_kind(values, is_compared)
            if kind != "text":
                raise NotLowered(f'Column "{name}" holds {kind}s as text, which pandas converts.')
            if lacks_day_order(values) or (needs_values and unreadable_cells(values)[1].any()):
                raise NotLowered(f'Column "{name}" has text that cannot be read.')
        return []

    return Check(measure, judge)


def holds_one_unit(units: pl.Expr) -> Check:
    """Return a check that pandas does not refuse a column for its `number_units`."""

    def judge(evidence: Evidence) -> list[str]:
        if are_mixed_units(evidence.rows["unit"].to_pandas()):
            raise NotLowered("It mixes currencies or units.")
        return []

    return Check(lambda _, table: table.select(unit=units).drop_nulls().unique(), judge)


def holds_distinct_times(text: pl.Expr) -> Check:
    """Return a check that `compare_clock` treats each batch as it would the whole column."""

    def measure(_: pl.LazyFrame, table: pl.LazyFrame) -> pl.LazyFrame:
        return table.select(text=text).filter(pl.col("text").str.contains(f":|^{CLOCK}$")).unique()

    def judge(evidence: Evidence) -> list[str]:
        if not are_distinct_times(evidence.rows["text"].unique().to_pandas().astype("string")):
            raise NotLowered("Its text has several spellings of one time, or is not all times.")
        return []

    return Check(measure, judge)


def sort_key(probe: pd.DataFrame, name: str) -> pl.Expr:
    """Return what a column is sorted by, inside `with_text_ranks`."""
    return pl.col(_RANK + name) if is_text(probe[name]) else cells(probe, name)


def with_text_ranks(
    operation: Transform, probe: pd.DataFrame, names: Iterable[str], *, ignores_case: bool = False
) -> Transform:
    """Give an operation the ranks of the text among some columns, folding each value only once."""
    texts = [name for name in dict.fromkeys(names) if is_text(probe[name])]

    def transform(table: pl.LazyFrame) -> pl.LazyFrame:
        ranked = table = table.cache() if texts else table
        for name in texts:
            rank = pl.struct(_folded(pl.col(name), ignores_case=ignores_case)).rank("dense")
            ranks = table.select(name).unique().with_columns(rank.alias(_RANK + name))
            ranked = ranked.join(ranks, name, "left", maintain_order="left")
        return operation(ranked).drop(_RANK + name for name in texts)

    return transform


def _folded(text: pl.Expr, *, ignores_case: bool) -> list[pl.Expr]:
    dtype = pd.StringDtype()
    letters = lowercase(text.str.normalize("NFKD"), dtype).str.replace_all(ACCENTS, "")
    spelling = lowercase(text, dtype) if ignores_case else text
    return [letters.str.replace_many(SPELLED).alias("letters"), spelling.alias("spelling")]


def sort(table: pl.LazyFrame, keys: Sequence[tuple[pl.Expr, bool]]) -> pl.LazyFrame:
    """Sort stably by expressions, each descending or not, with empty cells last."""
    if not keys:
        return table
    by, descending = zip(*keys, strict=True)
    return table.sort(by, descending=descending, nulls_last=True, maintain_order=True)


def sort_distinct(table: pl.LazyFrame, keys: Sequence[pl.Expr]) -> pl.LazyFrame:
    """Sort rows whose keys all differ, with empty cells last.

    Several integers are packed into one if their ranges allow, which sorts three times as fast.
    That depends on the data, so the query has both branches, and one of them gets no rows.
    """
    keys = [key.to_physical().alias(str(at)) for at, key in enumerate(keys)]
    kinds = table.select(keys).collect_schema().dtypes()
    if len(keys) < 2 or not all(kind in _PACKABLE for kind in kinds):
        return table.sort(keys, nulls_last=True)
    packed, combinations = pl.lit(0, pl.Int64), pl.lit(1.0)
    for key in (each.cast(pl.Int64) for each in keys):
        low, high = key.min().fill_null(0), key.max().fill_null(0)
        packed = packed * (high - low + 2) + (key - low).fill_null(high - low + 1)
        combinations *= (high.cast(pl.Int128) - low + 2).cast(pl.Float64)
    table = table.with_columns(pl.when(combinations < 9e18).then(packed).alias(_PACKED)).cache()
    fits = pl.col(_PACKED).is_not_null()
    ways = table.filter(fits).sort(_PACKED), table.filter(~fits).sort(keys, nulls_last=True)
    return pl.concat(ways).drop(_PACKED)


def lower_sort(step: SortRows, source: Query) -> Query:
    """Return the query for "sort rows"."""
    probe, limit = source.sample, step.limit
    chosen = [key for key in step.by if key.column]
    keys = [(sort_key(probe, key.column), key.order == "descending") for key in chosen]
    return Query(
        with_text_ranks(
            lambda table: sort(table, keys).head(limit) if limit else sort(table, keys),
            probe,
            [key.column for key in chosen],
            ignores_case=step.ignoreCase,
        ),
        [source],
        "all",
        reads=frozenset(key.column for key in chosen),
        checks=[holds_words(key.column) for key in chosen if is_text(probe[key.column])],
    )
