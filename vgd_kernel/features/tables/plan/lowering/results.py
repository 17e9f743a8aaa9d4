"""Runs a query together with its checks, and settles its warnings and dtypes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes._step import TableStep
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
)
from vgd_kernel.features.tables.plan.lowering.reference import next_probe

Run = Callable[[Sequence[pl.LazyFrame]], list[pl.DataFrame]]
"""Computes frames in one pass."""

Warnings = list[tuple[TableStep, list[str]]]
"""The steps that warn, in the order of the chain."""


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
    """

    warnings: Warnings = field(default_factory=list)
    dtypes: dict[Any, Any] = field(default_factory=dict)


def view(query: Query, transform: Transform, *, has_labels: bool = False) -> pl.LazyFrame:
    """Apply a check's transform to the output and the inputs of its operation."""
    return transform(*query.frames(has_labels=has_labels))


def execute(
    query: Query, outputs: Sequence[pl.LazyFrame], run: Run
) -> tuple[list[pl.DataFrame], Verdict]:
    """Compute frames that derive from ``query.build(has_labels=True)`` together with its checks.

    Raises:
        NotLowered: The data needs pandas from the error's ``step`` on; the outputs are invalid.
    """

    def fetch(part: Query, transform: Transform) -> pd.DataFrame:
        return to_pandas(run([view(part, transform, has_labels=True)])[0], {})

    checks = [(part, check) for part in query.walk() for check in part.checks]
    findings = {check: check.finding for _, check in checks if check.finding}
    for stage in _early_passes(query):
        if due := [(part, check) for part, check in stage if check not in findings]:
            results = run([view(part, check.measure) for part, check in due])
            for (part, check), rows in zip(due, results, strict=True):
                findings[check] = judge(part, check, rows, partial(fetch, part))
    others = [(part, check) for part, check in checks if check not in findings]
    labeled = [query]
    while not labeled[-1].renumbers:
        labeled.append(labeled[-1].inputs[0])
    measures = (view(part, check.measure, has_labels=part in labeled) for part, check in others)
    results = run([*outputs, *measures])
    for (part, check), rows in zip(others, results[len(outputs) :], strict=True):
        findings[check] = judge(part, check, rows, partial(fetch, part))
    return results[: len(outputs)], _settle(query, findings)


def _early_passes(query: Query) -> list[list[tuple[Query, Check]]]:
    """Return the checks of rows that have yet to be joined, with one pass for each level of joins.

    In the join's own pass they would make polars hold the first table while it reads the second.
    """
    joins: dict[Query, int] = {}
    passes: defaultdict[int, list[tuple[Query, Check]]] = defaultdict(list)
    for part in query.walk():
        is_join = part.reach == "keys" and len(part.inputs) > 1
        joins[part] = max((joins[each] for each in part.inputs), default=0) + is_join
        for check in part.checks:
            passes[joins[part] - check.is_guard].append((part, check))
    return [passes[level] for level in range(joins[query])]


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


def _settle(query: Query, findings: dict[Check, Evidence]) -> Verdict:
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
    """Return the table and the warnings that the reference would give.

    Raises:
        NotLowered: The data needs pandas from the error's ``step`` on.
    """
    query, keys = without_group_order(query)
    (table,), verdict = execute(query, [query.build(has_labels=True)], run)
    return Collected(in_group_order(to_pandas(table, verdict.dtypes), keys), verdict.warnings)
