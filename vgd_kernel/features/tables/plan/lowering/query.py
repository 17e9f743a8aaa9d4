"""`Query`: a tree of polars operations, with data checks that ensure its result matches pandas."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from typing import TYPE_CHECKING, Any, Literal

import pandas as pd
import polars as pl

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.features.tables.steps.step import TableStep

HIDDEN = "__vgd_"
"""The prefix of columns that are not part of the table."""

LABEL = f"{HIDDEN}label"
"""The pandas index: filtered and sorted rows keep their original numbers."""

UNMATCHED = "unmatched"
"""The tally of a join that keeps rows without a match. All others are of dropped rows."""

Transform = Callable[..., pl.LazyFrame]
Retype = Callable[[Any], Any]
"""Widens a pandas dtype."""


class NotLowered(Exception):  # noqa: N818 - it is no failure
    """A step needs the table in memory; the message explains why.

    Attributes:
        step: The step, once it is known.
        function_id: Set instead by a worker, on which a `PartCall` has failed.
    """

    step: TableStep | None = None
    function_id = ""


class StepFailed(NotLowered):
    """A check has found the error with which the step would fail in memory."""

    def __init__(self, error: FlowError) -> None:
        super().__init__(str(error))
        self.error = error


@dataclass(slots=True)
class Evidence:
    """A check's measurements and conclusions.

    Attributes:
        rows: The results of `Check.measure` for all partitions.
        fetch: Loads some rows in another pass. Its argument is called like `Check.measure`.
        gaps: The check adds the input columns whose empty cells affect the result's dtypes.
        retyped: The check adds the result's columns that get a wider dtype.
        warnings: The check's return value.
        tallies: The check adds row counts for the step's outcome, by name.
    """

    rows: pl.DataFrame
    fetch: Callable[[Transform], pd.DataFrame]
    gaps: set[str] = field(default_factory=set)
    retyped: dict[str, Retype] = field(default_factory=dict)
    warnings: Sequence[str] = ()
    tallies: dict[str, int] = field(default_factory=dict)

    @property
    def counts(self) -> Mapping[str, int]:
        """The sum of each column of ``rows``."""
        return self.rows.cast(pl.Int64).sum().row(0, named=True)


@dataclass(frozen=True, slots=True, eq=False)
class Check:
    """A condition on the data under which the pandas step warns or behaves differently.

    Attributes:
        measure: Takes the operation's output and its inputs, or one partition of them, and
            returns a small table, usually one row of counts.
        judge: Returns the warnings, or raises `NotLowered`.
        is_guard: It measures the inputs of a join, and runs before that, which might never finish.
        is_of_emptiness: It has nothing to report if the output has rows, and counts those.
        rank: Lower ranks come first among the warnings of a step.
        finding: Set if the cluster has run it.
    """

    measure: Transform
    judge: Callable[[Evidence], Sequence[str]]
    is_guard: bool = False
    is_of_emptiness: bool = False
    rank: int = 0
    finding: Evidence | None = None


def refuse_if(count: pl.Expr, reason: str) -> Check:
    """Return a check that leaves the step to pandas unless a count over its input is zero."""

    def judge(evidence: Evidence) -> list[str]:
        if evidence.counts["rows"]:
            raise NotLowered(reason)
        return []

    return Check(lambda _, table, *__: table.select(rows=count), judge)


def counting(count: pl.Expr, name: str) -> Check:
    """Return a check that adds a count over its input to `Evidence.tallies`."""

    def judge(evidence: Evidence) -> list[str]:
        evidence.tallies[name] = evidence.counts["rows"]
        return []

    return Check(lambda _, table: table.select(rows=count), judge)


@dataclass(frozen=True, slots=True)
class Probes:
    """Small synthetic tables on which a step runs in pandas, to get its code, columns and dtypes.

    Attributes:
        narrow: Has the dtypes that the table has if no step produces an empty cell.
        wide: Has those that it has if every step does, and has empty cells.
    """

    narrow: pd.DataFrame
    wide: pd.DataFrame


@dataclass(frozen=True, slots=True)
class PartCall:
    """A Python function that the workers apply to each partition.

    Attributes:
        packed: The pickled function.
        apply: Takes a partition and ``packed``.
    """

    id: str
    packed: bytes
    apply: Transform


@dataclass(frozen=True, eq=False)
class Query:
    """One operation and its inputs. In its float columns, NaN and null both mean empty.

    Attributes:
        operation: Takes a frame for each input.
        inputs: Empty for a source.
        reach: Which rows must be together: each ``row`` alone, those with equal ``keys``, or
            ``all``; ``append`` concatenates the inputs, and ``order`` finishes and sorts a result.
        keys: For ``keys``, the expressions for each input.
        reads: The input columns that the operation and its checks need; None for all.
        passes: Other columns pass through unchanged.
        broadcasts: Each partition of the first input may get all of the second.
        may_retype: What its checks may add to `Evidence.retyped`.
        renumbers: The rows get a new index.
        checks: In the order of the reference's warnings.
        partial: Splits a grouping into a transform of each partition and one of their results.
        sorts_groups_by: Set if the operation only sorts groups, by these columns.
        step: The step that it is part of.
        probes: Set on a source, and on the last operation of a step.
        arguments: On the last operation of a step, the step's inputs.
        computed: Its rows with labels, if the cluster has computed them.
        rows: On a source, the number of rows.
        is_in_memory: It is a source without files.
        labels: On such a source, its index, unless that is the default one.
        conversions: On a source, columns that are replaced after its rows get their labels.
            Before that, they would keep filters from skipping files.
        function: Takes the place of the operation on the cluster.
        needs_workers: Only the cluster can compute it; the operation just gives its columns.
        needs_rows: The positions of the inputs without whose rows the output has none.
    """

    operation: Transform
    inputs: Sequence[Query] = ()
    reach: Literal["row", "keys", "append", "order", "all"] = "row"
    keys: Sequence[Sequence[pl.Expr]] = ()
    reads: frozenset[str] | None = frozenset()
    passes: bool = True
    broadcasts: bool = False
    may_retype: Mapping[str, Retype] = field(default_factory=dict)
    renumbers: bool = False
    checks: Sequence[Check] = ()
    partial: tuple[Transform, Transform] | None = None
    sorts_groups_by: Sequence[str] = ()
    step: TableStep | None = None
    probes: Probes | None = None
    arguments: Sequence[Query] = ()
    computed: pl.LazyFrame | None = None
    rows: int = 0
    is_in_memory: bool = False
    labels: pl.Series | None = None
    conversions: Mapping[str, pl.Expr] = field(default_factory=dict)
    function: PartCall | None = None
    needs_workers: bool = False
    needs_rows: Sequence[int] = (0,)
    _built: dict[bool, Sequence[pl.LazyFrame]] = field(default_factory=dict, init=False, repr=False)

    @property
    def frame(self) -> pl.LazyFrame:
        """The table, without hidden columns and NaN; it is right only if the checks pass."""
        return visible(self.build())

    @property
    def sample(self) -> pd.DataFrame:
        """Made-up rows with the table's columns and its widest dtypes."""
        assert self.probes is not None, "only a source or a whole step has probes"
        return self.probes.wide

    @property
    def is_join(self) -> bool:
        """Whether it joins two tables, in which case only guard checks measure its inputs."""
        return self.reach != "append" and len(self.inputs) > 1

    def build(self, *, has_labels: bool = False) -> pl.LazyFrame:
        """Return the frame; labels are optional because they can hinder predicate pushdown."""
        if self.computed is not None:
            return self.computed if has_labels else self.computed.drop(LABEL)
        frame = self.frames(has_labels=has_labels)[0]
        if has_labels and self.labels is not None:
            frame = frame.with_columns(self.labels.alias(LABEL))
        elif has_labels and self.renumbers:
            frame = frame.with_row_index(LABEL)
        return frame.with_columns(self.conversions.values()) if self.conversions else frame

    def frames(self, *, has_labels: bool) -> Sequence[pl.LazyFrame]:
        """Return the output and the inputs, which the query shares with its checks.

        Without `cache`, polars would repeat a shared part that is inside another one.
        """
        inherits = has_labels and not self.renumbers
        if inherits not in self._built:
            inputs = [x.build(has_labels=inherits and not at) for at, x in enumerate(self.inputs)]
            if any(each.is_guard or not self.is_join for each in self.checks):
                inputs = [each.cache() for each in inputs]
            output = self.operation(*inputs)
            self._built[inherits] = output.cache() if self.checks else output, *inputs
        return self._built[inherits]

    def walk(self, seen: set[Query] | None = None) -> Iterator[Query]:
        """Yield each operation once, after its inputs."""
        seen = set() if seen is None else seen
        if self not in seen:
            seen.add(self)
            for each in self.inputs:
                yield from each.walk(seen)
            yield self


def copies_of(query: Query, changes: Callable[[Query], dict[str, Any]]) -> dict[Query, Query]:
    """Return a copy of each operation of a query, with changes to its fields."""
    copies: dict[Query, Query] = {}
    for part in query.walk():
        inputs, arguments = ([copies[x] for x in each] for each in (part.inputs, part.arguments))
        copies[part] = replace(part, inputs=inputs, arguments=arguments, **changes(part))
    return copies


def needed_columns(query: Query) -> dict[Query, frozenset[str] | None]:
    """Return which columns of each result are used (None: all), so that only those are moved."""
    needed: dict[Query, frozenset[str] | None] = {query: None}
    for part in reversed(list(query.walk())):
        passed = needed[part] if part.passes else frozenset()
        for each in part.inputs:
            known = needed.get(each, frozenset())
            if passed is None or known is None or part.reads is None:
                needed[each] = None
            else:
                needed[each] = known | passed | part.reads
    return needed


def hidden() -> pl.Expr:
    """Select the hidden columns."""
    return pl.col(f"^{HIDDEN}.*$")


def visible(frame: pl.LazyFrame) -> pl.LazyFrame:
    """Return a frame without hidden columns, and with null for NaN."""
    shown = frame.select(pl.exclude(f"^{HIDDEN}.*$"))
    return shown.with_columns(pl.col(pl.Float32, pl.Float64).fill_nan(None))
