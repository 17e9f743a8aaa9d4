"""Executes a polars query and its data checks, and derives the warnings and dtypes pandas gives."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import field
from functools import partial
from typing import Any

import pandas as pd
import polars as pl

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.plan.lowering.dtypes import make_probe, to_pandas
from vgd_kernel.features.tables.plan.lowering.loaded_groups import (
    in_group_order,
    without_group_order,
)
from vgd_kernel.features.tables.plan.lowering.query import (
    Check,
    Evidence,
    NotLowered,
    Query,
    Transform,
    copies_of,
)
from vgd_kernel.features.tables.plan.lowering.reference import next_probe
from vgd_kernel.features.tables.steps.step import TableStep

Run = Callable[[Sequence[pl.LazyFrame]], list[pl.DataFrame]]
"""Computes frames in one pass."""

Checks = list[tuple[Query, Check]]

Warnings = list[tuple[TableStep, list[str]]]
"""The steps that warn, in the order of the chain."""

_SHARED_PASS_ROWS = 2_000_000


@dataclass(frozen=True, slots=True)
class Collected:
    """A query's table and warnings, equal to those that pandas gives."""

    frame: pd.DataFrame
    warnings: Warnings


@dataclass(slots=True)
class Verdict:
    """The combined outcome of a query's checks.

    Attributes:
        warnings: Those of the reference.
        dtypes: The reference's dtypes, for `to_pandas`.
        tallies: Those of each step's checks, without zeros.
    """

    warnings: Warnings = field(default_factory=list)
    dtypes: dict[Any, Any] = field(default_factory=dict)
    tallies: list[tuple[TableStep, dict[str, int]]] = field(default_factory=list)


def execute(query: Query, view: Transform, run: Run) -> tuple[pl.DataFrame, Verdict]:
    """Compute a view of a query's labeled result, and run its checks.

    Raises:
        NotLowered: The data needs pandas from the error's ``step`` on; the result is invalid.
    """
    checks = [(part, check) for part in query.walk() for check in part.checks]
    findings = {check: check.finding for _, check in checks if check.finding}

    def sharing(checks: Collection[Check]) -> dict[Query, Query]:
        """Leave out other checks, for which polars would not filter or join as early."""
        return copies_of(query, lambda x: {"checks": [each for each in x.checks if each in checks]})

    def fetch(part: Query, transform: Transform) -> pd.DataFrame:
        return to_pandas(run([transform(*sharing(())[part].frames(has_labels=True))])[0], {})

    def run_pass(checks: Checks, *views: Transform) -> list[pl.DataFrame]:
        checks = [(part, check) for part, check in checks if check not in findings]
        if not (checks or views):
            return []
        copies, labeled = sharing({check for _, check in checks}), [query] * len(views)
        while labeled and not labeled[-1].renumbers:
            labeled.append(labeled[-1].inputs[0])
        measures = [
            check.measure(*copies[x].frames(has_labels=x in labeled)) for x, check in checks
        ]
        results = run([*measures, *(each(copies[query].build(has_labels=True)) for each in views)])
        for (part, check), rows in zip(checks, results, strict=False):
            findings[check] = judge(part, check, rows, partial(fetch, part))
        return results[len(checks) :]

    counts = [(part, check) for part, check in checks if check.is_of_emptiness]
    covered = {each for part, _ in counts for each in _prerequisites(part)}
    postponed = [(part, check) for part, check in counts if part in covered]
    run_pass([(part, check) for part, check in checks if _hinders_skipping(part)])
    *early, last = _passes(query, [each for each in checks if each not in postponed])
    for stage in [*early, last] if _has_large_output(query) else early:
        run_pass(stage)
    (result,) = run_pass(last, view)
    for part, check in reversed(counts):
        run_pass([(part, check)])
        if findings[check].counts["rows"]:
            filled = _prerequisites(part)
            findings |= {each: findings[check] for own, each in postponed if own in filled}
    return result, _replay_on_probes(query, findings)


def _hinders_skipping(part: Query) -> bool:
    """Return whether checks precede a source's filter; in their pass, it skips no files."""
    steps = [each.step for each in part.walk() if each.step]
    return bool(steps) and all(isinstance(step, FilterRows) for step in steps)


def _has_large_output(query: Query) -> bool:
    """Return whether millions of rows may reach the output.

    Checks in the same pass would run ahead of it, and polars would hold the rows in between.
    """
    parts = list(query.walk())
    is_grouped = any(not x.passes and x.reach != "row" for x in parts)
    return not is_grouped and sum(x.rows for x in parts) > _SHARED_PASS_ROWS


def _prerequisites(query: Query) -> set[Query]:
    """Return the upstream operations that must be nonempty if this one is."""
    inputs = [each for at, each in enumerate(query.inputs) if at in query.needs_rows]
    return {*inputs, *(earlier for each in inputs for earlier in _prerequisites(each))}


def _passes(query: Query, checks: Checks) -> list[Checks]:
    """Return the checks for each level of joins.

    In a join's own pass, earlier ones would make polars hold one table while it reads the other.
    """
    joins: dict[Query, int] = {}
    for part in query.walk():
        joins[part] = max((joins[each] for each in part.inputs), default=0) + part.is_join
    return [
        [(x, check) for x, check in checks if joins[x] - check.is_guard == level]
        for level in range(joins[query] + 1)
    ]


def judge(
    part: Query, check: Check, rows: pl.DataFrame, fetch: Callable[[Transform], pd.DataFrame]
) -> Evidence:
    """Return what a check concludes from the rows that it has measured.

    Raises:
        NotLowered: It leaves the step to pandas.
    """
    evidence = Evidence(rows, fetch)
    try:
        evidence.warnings = check.judge(evidence)
    except NotLowered as refusal:
        refusal.step = part.step
        raise
    return evidence


def verdict_of(query: Query) -> Verdict:
    """Return the outcome of a query all of whose checks have run on the cluster."""
    checks = (check for part in query.walk() for check in part.checks)
    return _replay_on_probes(query, {check: check.finding for check in checks if check.finding})


def _replay_on_probes(query: Query, findings: dict[Check, Evidence]) -> Verdict:
    """Replay the steps on probes, now that it is known where empty cells arise."""
    verdict = Verdict()
    probes: dict[Query, pd.DataFrame] = {}
    for part in query.walk():
        if part.probes is None:
            continue
        probes[part] = part.probes.narrow
        if part.step is None:
            continue
        checks = (check for each in part.walk(set(part.arguments)) for check in each.checks)
        own = [findings[check] for check in sorted(checks, key=lambda check: check.rank)]
        if warnings := list(dict.fromkeys(text for each in own for text in each.warnings)):
            verdict.warnings.append((part.step, warnings))
        tallies = {name: count for each in own for name, count in each.tallies.items() if count}
        verdict.tallies.append((part.step, tallies))
        gaps = {name for each in own for name in each.gaps}
        retyped = {name: change for each in own for name, change in each.retyped.items()}
        if (
            gaps
            or retyped
            or any(x.probes and probes[x] is not x.probes.narrow for x in part.arguments)
        ):
            inputs = [make_probe(probes[each], gaps) for each in part.arguments]
            probes[part] = next_probe(part.step, inputs, retyped)
    verdict.dtypes = dict(probes[query].dtypes.items())
    return verdict


def collect(query: Query, run: Run) -> Collected:
    """Return the table and the warnings that pandas would give.

    Raises:
        NotLowered: The data needs pandas from the error's ``step`` on.
    """
    query, keys = without_group_order(query)
    table, verdict = execute(query, lambda frame: frame, run)
    return Collected(in_group_order(to_pandas(table, verdict.dtypes), keys), verdict.warnings)
