"""Computes as much of a query as possible on the cluster, and leaves the rest to this machine."""

import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.plan.cluster import partitions
from vgd_kernel.features.tables.plan.cluster.batches import Source, batches_of
from vgd_kernel.features.tables.plan.cluster.graph import Graph, Partition, remote
from vgd_kernel.features.tables.plan.cluster.partitions import Partitioner
from vgd_kernel.features.tables.plan.lowering.dtypes import to_pandas
from vgd_kernel.features.tables.plan.lowering.query import (
    Check,
    NotLowered,
    Query,
    Transform,
    copies_of,
    needed_columns,
)
from vgd_kernel.features.tables.plan.lowering.results import Verdict, judge, verdict_of
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.steps.step import TableStep

Sources = Mapping[Query, Source]
"""The files of each source; other sources are in memory."""

GATHERED = "An earlier step has gathered the rows."


def _distributed(query: Query) -> list[Query]:
    parts: list[Query] = []
    for part in query.walk():
        if part.reach in ("row", "keys", "append") and all(each in parts for each in part.inputs):
            parts.append(part)
    return parts


def stays_on_workers(query: Query) -> bool:
    """Return whether no step of a query gathers the rows."""
    return query in _distributed(query)


def why_local(query: Query, step: TableStep) -> str:
    """Return why a step of a query does not run on the cluster; empty if it does."""
    own = [part for part in query.walk() if part.step is step]
    if any(part.reach == "all" for part in own):
        return "It needs all rows in one place."
    return "" if {*own[-1].arguments} <= {*_distributed(query)} else GATHERED


def distribute(
    query: Query,
    sources: Sources,
    client: Any,
    scratch: Path,
    work: Work,
    *,
    narrowing: Transform | None = None,
) -> Query:
    """Run parts of a query on the cluster; return a query that reads them from ``scratch``.

    ``narrowing`` leaves what is needed of each partition of the result, which then has no labels.

    Raises:
        NotLowered: A check has fired.
        ClusterError: The cluster has failed, or a worker cannot read a file.
        QueryError: polars has failed.
        CancelledError: The work was cancelled.
    """
    distributed = _distributed(query)
    on_workers = [part for part in distributed if part.inputs or part.needs_workers]
    local = [part for part in query.walk() if part not in on_workers]
    used_here = {query, *(each for part in local for each in part.inputs)}
    results = [part for part in on_workers if part in used_here]
    labeled = [part.inputs[0] for part in local if part.inputs and not part.renumbers]
    narrowing = narrowing if query in results else None
    labeled += [] if narrowing else [query]
    with _running(query, sources, client, scratch, work, labeled) as run:
        run.check_guards()
        tables = [run.partitioner.result(each) for each in results]
        if narrowing:
            tables = [[*map(remote(narrowing), tables[0])]]
        computed = dict(zip(results, run.download(tables), strict=True))
        return run.settled(computed)


def consume[T](
    query: Query,
    sources: Sources,
    client: Any,
    scratch: Path,
    work: Work,
    consumer: Callable[[Verdict], Callable[[pl.LazyFrame], T]],
) -> tuple[list[T], Verdict]:
    """Run a query that `stays_on_workers`, and there call a function with each partition.

    ``consumer`` returns that function once the checks have passed. For errors, see `distribute`.
    """
    with _running(query, sources, client, scratch, work, labeled=()) as run:
        run.check_guards()
        graph, tables = run.graph, run.partitioner.result(query)
        if run.partitioner.measures:  # they decide the dtypes
            graph.persist(tables := [graph.stored(each) for each in tables])
        verdict = verdict_of(run.settled({}))
        call = remote(consumer(verdict))
        return graph.values([graph.call(call(each)) for each in tables]), verdict


@contextmanager
def _running(
    query: Query, sources: Sources, client: Any, scratch: Path, work: Work, labeled: Sequence[Query]
) -> Iterator[_Run]:
    with closing(Graph(client, work)) as graph:
        try:
            yield _Run(query, sources, graph, scratch, labeled)
        except NotLowered as refusal:
            for part in query.walk():  # a worker knows only the function, and not its step
                if part.function and part.function.id == refusal.function_id:
                    refusal.step = part.step
            raise


class _Run:
    """The passes of one query on the cluster."""

    def __init__(
        self, query: Query, sources: Sources, graph: Graph, scratch: Path, labeled: Sequence[Query]
    ) -> None:
        self._query, self.graph, self._scratch = query, graph, scratch
        distributed, needed = _distributed(query), needed_columns(query)
        read = {query, *(each for part in distributed for each in part.inputs)}
        self._batches = {
            part: batches_of(
                source,
                part.build().collect_schema(),
                needed[part],
                partitions.PARTITION_ROWS,
                graph,
            )
            for part, source in sources.items()
            if part in needed and (part in read or part.needs_workers)
        }
        self.partitioner = Partitioner(query, self._batches, graph, labeled)
        self._checked = [part for part in distributed if part.checks]
        self._settled: dict[Check, Check] = {}

    @cached_property
    def _with_all_labels(self) -> Partitioner:
        """For the few checks that fetch rows, which labels put in order."""
        return Partitioner(self._query, self._batches, self.graph, [*self._query.walk()])

    def _fetch(self, part: Query, transform: Transform) -> pd.DataFrame:
        (rows,) = self.download([self._with_all_labels.view(part, transform)], is_check=True)
        return to_pandas(rows.collect(), {})

    def _judge(self, part: Query, check: Check, rows: pl.DataFrame) -> None:
        finding = judge(part, check, rows, partial(self._fetch, part))
        self._settled[check] = replace(check, finding=finding)

    def check_guards(self) -> None:
        """Check the inputs of each join before it runs, since it might never finish."""
        for part in self._checked:
            guards = [check for check in part.checks if check.is_guard]
            views = [self.partitioner.view(part, check.measure) for check in guards]
            for check, rows in zip(guards, self.download(views, is_check=True), strict=True):
                self._judge(part, check, rows.collect())

    def settled(self, computed: Mapping[Query, pl.LazyFrame]) -> Query:
        """Judge what the tasks have measured; return the query with the findings and results."""
        for part in self._checked:
            for check in (each for each in part.checks if not each.is_guard):
                self._judge(part, check, self.graph.measurements(self.partitioner.measures[check]))

        def changes(part: Query) -> dict[str, Any]:
            checks = [self._settled.get(each, each) for each in part.checks]
            return {"checks": checks, "computed": computed.get(part)}

        return copies_of(self._query, changes)[self._query]

    def download(
        self, tables: Sequence[Sequence[Partition]], *, is_check: bool = False
    ) -> list[pl.LazyFrame]:
        """Compute tables into files, so that they need not fit in memory."""
        folder = Path(tempfile.mkdtemp(dir=self._scratch))
        paths = [
            [folder / f"{n}-{at}.arrow" for at in range(len(each))] for n, each in enumerate(tables)
        ]
        targets = [path for own in paths for path in own]
        refs = [self.graph.store(x, measures=not is_check) for each in tables for x in each]
        for at, (content, _) in self.graph.compute(refs, holds=is_check):
            targets[at].write_bytes(content)
        return [pl.scan_ipc(own, glob=False, hive_partitioning=False) for own in paths]
