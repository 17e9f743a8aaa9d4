"""Computes as much of a query as possible on the cluster, and leaves the rest to this machine."""

import tempfile
from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.plan.cluster import tasks
from vgd_kernel.features.tables.plan.cluster.graph import Graph, Partition
from vgd_kernel.features.tables.plan.cluster.partitions import Partitioner, Sources
from vgd_kernel.features.tables.plan.lowering.dtypes import to_pandas
from vgd_kernel.features.tables.plan.lowering.query import Check, Query, Transform, copies_of
from vgd_kernel.features.tables.plan.lowering.results import judge
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.steps.step import TableStep


def _distributed(query: Query) -> list[Query]:
    parts: list[Query] = []
    for part in query.walk():
        if part.reach in ("row", "keys", "append") and all(each in parts for each in part.inputs):
            parts.append(part)
    return parts


def why_local(query: Query, step: TableStep) -> str:
    """Return why a step of a query does not run on the cluster; empty if it does."""
    own = [part for part in query.walk() if part.step is step]
    if any(part.reach == "all" for part in own):
        return "It needs all rows in one place."
    if {*own[-1].arguments} <= {*_distributed(query)}:
        return ""
    return "An earlier step has gathered the rows."


def distribute(query: Query, sources: Sources, client: Any, scratch: Path, work: Work) -> Query:
    """Run parts of a query on the cluster; return a query that reads them from ``scratch``.

    Raises:
        NotLowered: A check has fired.
        ClusterError: The cluster has failed, or a worker cannot read a file.
        QueryError: polars has failed.
        CancelledError: The work was cancelled.
    """
    with closing(Graph(client, work)) as graph:
        return _distribute(query, sources, graph, scratch)


def _distribute(query: Query, sources: Sources, graph: Graph, scratch: Path) -> Query:
    partitioner = Partitioner(query, sources, graph)
    remote = [part for part in _distributed(query) if part.inputs]
    used_here = {query, *(x for part in query.walk() if part not in remote for x in part.inputs)}
    results = [part for part in remote if part in used_here]
    settled: dict[Check, Check] = {}

    def fetch(part: Query, transform: Transform) -> pd.DataFrame:
        (rows,) = _download(graph, [partitioner.view(part, transform)], scratch)
        return to_pandas(rows.collect(), {})

    def run(outputs: Sequence[Query], checks: Sequence[tuple[Query, Check]]) -> list[pl.LazyFrame]:
        measures = [partitioner.view(part, check.measure) for part, check in checks]
        tables = [*measures, *map(partitioner.result, outputs)]
        frames = _download(graph, tables, scratch, holds=not outputs)
        for (part, check), counts in zip(checks, frames, strict=False):
            finding = judge(part, check, counts.collect(), partial(fetch, part))
            settled[check] = replace(check, finding=finding)
        return frames[len(checks) :]

    checks = [(part, check) for part in remote for check in part.checks]
    for part, check in checks:
        if check.is_guard:
            run([], [(part, check)])
    frames = run(results, [(part, check) for part, check in checks if not check.is_guard])
    computed = dict(zip(results, frames, strict=True))

    def changes(part: Query) -> dict[str, Any]:
        return {"checks": [settled.get(x, x) for x in part.checks], "computed": computed.get(part)}

    return copies_of(query, changes)[query]


def _download(
    graph: Graph, tables: Sequence[Sequence[Partition]], scratch: Path, *, holds: bool = False
) -> list[pl.LazyFrame]:
    """Compute tables into files, so that they need not fit in memory."""
    folder = Path(tempfile.mkdtemp(dir=scratch))
    paths = [
        [folder / f"{n}-{at}.arrow" for at in range(len(each))] for n, each in enumerate(tables)
    ]
    targets = [path for own in paths for path in own]
    refs = [graph.add(tasks.store, partition) for each in tables for partition in each]
    for at, content in graph.compute(refs, holds=holds):
        targets[at].write_bytes(content)
    return [pl.scan_ipc(own, glob=False, hive_partitioning=False) for own in paths]
