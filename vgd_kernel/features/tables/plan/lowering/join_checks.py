"""Adds checks to a polars join that give the same warnings about keys as the pandas join.

They use counts instead of whole tables.
"""

import numpy as np
import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.pandas_helpers.joins import describe_unmatched
from vgd_kernel.features.tables.plan.lowering.dtypes import cells, to_pandas
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    LABEL,
    Check,
    Evidence,
    NotLowered,
    StepFailed,
    Transform,
)
from vgd_kernel.features.tables.steps.joins import (
    CONFIRM_MANY,
    MAX_ROWS,
    describe_growth,
    near_misses,
    unmatched_error,
)
from vgd_kernel.features.tables.steps.table import counted, quoted

MATCHED = f"{HIDDEN}matched"
"""True in a joined row that has a match, and otherwise null."""

_EXAMPLE_KEYS = 6
"""`describe_unmatched` quotes five keys, and says whether there are more."""


class JoinChecks:
    """Builds the checks of one join; they stay valid if each partition gets all the second table.

    Attributes:
        names: The key columns.
        keys: Their hidden, comparable copies.
    """

    def __init__(
        self, step: JoinTables, names: list[str], *, has_text: bool, is_second_large: bool
    ) -> None:
        self._how, self._many, self._has_text = step.how, step.many, has_text
        self.names, self._is_second_large = names, is_second_large
        self._must_match = step.tables_that_must_match()
        self.keys = [f"{HIDDEN}key {at}" for at in range(len(names))]
        self._shown = {key: str(at) for at, key in enumerate(self.keys)}

    def empty_keys(self, which: str, probe: pd.DataFrame) -> list[Check]:
        """Return the check of the first or second table, unless its dtypes rule empty keys out."""
        if all(isinstance(x, np.dtype) and x.kind in "iub" for x in probe[self.names].dtypes):
            return []
        gaps = [cells(probe, name).is_null().alias(str(at)) for at, name in enumerate(self.names)]
        counts = [*(each.sum() for each in gaps), pl.any_horizontal(gaps).sum().alias("rows")]

        def judge(evidence: Evidence) -> list[str]:
            rows = evidence.counts["rows"]
            names = [name for at, name in enumerate(self.names) if evidence.counts[str(at)]]
            seen = f"{quoted(names)} is empty in {counted(rows, 'row')} of the {which} table"
            return [f"{seen}. Empty keys never match."] if rows else []

        return [
            Check(
                lambda table, _: table.select(counts),
                judge,
                rank=-2 if which == "first" else -1,
            )
        ]

    def of_matches(self) -> list[Check]:
        """Return the checks of the operation that matches the rows."""
        checks = []
        if self._how not in ("semi", "anti"):
            checks.append(Check(self._of_inputs(self._repeats), self._judge_growth, is_guard=True))
            is_inner = self._how == "inner"
            checks.append(Check(self._count_matches, self._judge_matches, is_of_emptiness=is_inner))
        if self._has_text:
            checks.append(
                Check(self._of_inputs(self._unmatched), self._judge_near_misses, is_guard=True)
            )
        return checks + [self._all_match(which) for which in self._must_match]

    def _all_match(self, which: str) -> Check:
        """Return the check that fails the step if rows of one table have no match."""

        def unmatched(first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
            if which == "second":
                return second.join(
                    first.select(self.keys), self.keys, "anti", maintain_order="left"
                )
            partners = self._relevant(first, second).select(self.keys)
            return first.join(partners, self.keys, "anti", maintain_order="left")

        def count(first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
            return unmatched(first, second).select(rows=pl.len())

        def first_keys(first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
            columns = pl.selectors.by_name(*self.names, LABEL, require_all=False)
            keys = unmatched(first, second).select(columns)
            return keys.unique(self.names, keep="first", maintain_order=True).head(_EXAMPLE_KEYS)

        def judge(evidence: Evidence) -> list[str]:
            if rows := evidence.counts["rows"]:
                keys = evidence.fetch(self._of_inputs(first_keys)).sort_index()[self.names]
                raise StepFailed(unmatched_error(describe_unmatched(rows, keys, which)))
            return []

        return Check(self._of_inputs(count), judge, is_guard=True)

    def _of_inputs(self, transform: Transform) -> Transform:
        direction = -1 if self._how == "right" else 1
        return lambda _, *inputs: transform(*inputs[::direction])

    def _relevant(self, first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
        """Return rows of the second table that include all matches."""
        keys = first.select(self.keys)
        return second.join(keys, self.keys, "semi") if self._is_second_large else second

    def _repeats(self, first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
        second = self._relevant(first, second)
        key = pl.struct(self.keys) if len(self.keys) > 1 else pl.col(self.keys)
        if len(self.keys) == 1 and not self._has_text:  # sorts, which beats a large hash table
            distinct = key.implode().list.n_unique()
        else:
            distinct = key.n_unique()
        return second.drop_nulls(self.keys).select(rows=pl.len() - distinct)

    def _growth(self, first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
        """Return the row counts, and the key with the most matches."""
        size, left, right = pl.len().cast(pl.Int64), pl.col("ours"), pl.col("theirs")
        second = second.drop_nulls(self.keys)
        counted_rows = second if self._how in ("right", "outer") else self._relevant(first, second)
        sizes = (
            first.group_by(self.keys)
            .agg(ours=size)
            .join(
                counted_rows.group_by(self.keys).agg(theirs=size),
                self.keys,
                "full",
                coalesce=True,
            )
        )
        rows = left.fill_null(int(self._how in ("right", "outer")))
        rows *= right.fill_null(int(self._how in ("left", "outer")))
        matched_rows = left.filter(right.is_not_null())
        retained_rows = left if self._how in ("left", "outer") else matched_rows
        totals = sizes.select(
            *self.keys,
            first=left.sum(),
            retained_rows=retained_rows.sum(),
            rows=rows.sum(),
            order=-(right * left.sign()).fill_null(0),
        )
        worst = totals.sort("order", *self.keys).head(1).rename(self._shown)
        return worst.join(second.select(second=size), how="cross")

    def _judge_growth(self, evidence: Evidence) -> list[str]:
        if not evidence.counts["rows"]:
            return []
        keys = list(self._shown.values())
        parts = evidence.fetch(self._of_inputs(self._growth)).sort_values(["order", *keys])
        first, rows, matches = parts["first"].sum(), parts["rows"].sum(), -parts["order"].iloc[0]
        if matches < 2:
            return []
        key = [parts[name].iloc[0] for name in keys]
        retained_rows = int(parts["retained_rows"].sum())
        seen = describe_growth(int(first), retained_rows, int(rows), key, int(matches), self.names)
        if rows > max(MAX_ROWS, first + parts["second"].max()):
            raise NotLowered(f"{seen}.")
        advice = 'Add a key, or remove the duplicates with "unique rows".'
        return [] if self._many else [f"The join multiplies rows: {seen}. {advice} {CONFIRM_MANY}"]

    def _count_matches(self, joined: pl.LazyFrame, *_: pl.LazyFrame) -> pl.LazyFrame:
        return joined.select(rows=pl.len() if self._how == "inner" else pl.col(MATCHED).count())

    def _judge_matches(self, evidence: Evidence) -> list[str]:
        any_row = self._of_inputs(lambda first, _: first.head(1).select(rows=pl.len()))
        if evidence.counts["rows"] or not evidence.fetch(any_row)["rows"].any():
            return []
        return [f"No rows in the first table have a match in {quoted(self.names)}."]

    def _distinct(self, table: pl.LazyFrame) -> pl.LazyFrame:
        keys = table.select(pl.selectors.by_name(*self.keys, LABEL, require_all=False)).drop_nulls()
        return keys.unique(self.keys, keep="first", maintain_order=True)

    def _unmatched(self, first: pl.LazyFrame, second: pl.LazyFrame) -> pl.LazyFrame:
        keys = first.select(self.keys).unique().drop_nulls()
        return keys.join(second, self.keys, "anti").rename(self._shown)

    def _judge_near_misses(self, evidence: Evidence) -> list[str]:
        def in_order(rows: Transform) -> pd.DataFrame:
            keys = self._of_inputs(lambda *both: self._distinct(rows(*both)).rename(self._shown))
            return evidence.fetch(keys).sort_index().drop_duplicates()

        if evidence.rows.is_empty():
            return []
        right_keys = in_order(lambda _, second: second)
        if not near_misses(to_pandas(evidence.rows, {}), right_keys, self.names):
            return []
        # the warning quotes the first one, and keeping the order costs too much to do it always
        left_keys = in_order(
            lambda first, second: first.join(second, self.keys, "anti", maintain_order="left")
        )
        return [near_misses(left_keys, right_keys, self.names)]
