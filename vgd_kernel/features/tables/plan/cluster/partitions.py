"""Translates the operations of a polars query to Dask tasks on the partitions of a table.

Partitions are always in the table's row order. An operation that needs equal keys together gets its
rows by their hash, and its result goes back to where the rows came from.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate

import polars as pl
from dask.task_spec import Task

from vgd_kernel.features.tables.plan.cluster import tasks
from vgd_kernel.features.tables.plan.cluster.graph import Graph, Partition, remote
from vgd_kernel.features.tables.plan.files import File
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    LABEL,
    Query,
    Transform,
    needed_columns,
)

PARTITION_ROWS = 2_000_000
_MAX_BUCKETS = 32
_MAX_MERGES = 8
_ORIGIN, _POSITION = f"{HIDDEN}origin", f"{HIDDEN}position"

Sources = Mapping[Query, Sequence[tuple[File, pl.LazyFrame]]]
"""The scans of the files of each source; other sources are in memory."""


@dataclass(frozen=True, slots=True)
class _Stage:
    """An operation's result; ``views`` pairs each output with its inputs, for the checks."""

    partitions: Sequence[Partition]
    views: Sequence[Sequence[Partition]] = ()


class Partitioner:
    """Adds the tasks of a query's operations to a graph."""

    def __init__(self, query: Query, sources: Sources, graph: Graph) -> None:
        self._needed, self._sources, self._graph = needed_columns(query), sources, graph
        self._stages: dict[Query, _Stage] = {}

    def result(self, query: Query) -> list[Partition]:
        """Return the partitions of an operation's result, with labels and the needed columns."""
        return self._pruned(query, self._stage(query).partitions)

    def view(self, query: Query, transform: Transform) -> list[Partition]:
        """Apply a check's transform to each partition."""
        call = remote(transform)
        return [call(*each) for each in self._stage(query).views]

    def _pruned(self, query: Query, partitions: Sequence[Partition]) -> list[Partition]:
        if not (unused := self._unused(query)):
            return list(partitions)
        return list(map(remote(lambda table: table.drop(unused, strict=False)), partitions))

    def _unused(self, query: Query) -> list[str]:
        if (needed := self._needed[query]) is None:
            return []
        names = query.build().collect_schema().names()
        return [name for name in names if name not in needed and not name.startswith(HIDDEN)]

    def _stage(self, query: Query) -> _Stage:
        if query not in self._stages:
            self._stages[query] = self._operate(query) if query.inputs else self._read(query)
        return self._stages[query]

    def _read(self, query: Query) -> _Stage:
        if query not in self._sources:
            frame = query.build(has_labels=True).cast({LABEL: pl.Int64})
            frame = (
                frame.drop(self._unused(query)).collect().lazy()
            )  # a plan has all of its columns
            return _Stage([self._graph.stored(remote(lambda: frame)())])
        schema = query.build().collect_schema()
        files = [_scan(file, frame.cast(schema)) for file, frame in self._sources[query]]
        sizes = self._graph.values([self._graph.add(tasks.count_rows, each) for each in files])
        cut, label = remote(pl.LazyFrame.slice), remote(_labeled)
        partitions = [
            label(
                cut(file, start, PARTITION_ROWS) if size > PARTITION_ROWS else file, before, start
            )
            for file, size, before in zip(files, sizes, accumulate([0, *sizes]), strict=False)
            for start in range(0, max(1, size), PARTITION_ROWS)
        ]
        return _Stage(partitions)

    def _operate(self, query: Query) -> _Stage:
        inputs = [self.result(each) for each in query.inputs]
        if query.partial is not None:
            return self._merge(query, *query.partial, inputs[0])
        if query.broadcasts and len(inputs[1]) > 1:
            inputs[1] = self._gathered(inputs[1])
        views = self._align(query, inputs)
        is_shuffled = views is None
        views = views or self._by_keys(query, inputs)
        operation = remote(query.operation)
        outputs = [operation(*each) for each in views]
        partitions = self._pruned(query, outputs)
        if is_shuffled and query.passes:
            back = self._graph.shuffled(partitions, pl.col(_ORIGIN), len(inputs[0]))
            partitions = list(map(remote(_in_order), back))
        return _Stage(
            self._renumbered(partitions) if query.renumbers else partitions,
            [(output, *each) for output, each in zip(outputs, views, strict=True)],
        )

    def _gathered(self, partitions: Sequence[Partition]) -> list[Partition]:
        """Compute partitions, and merge them if filters and joins have left few enough rows."""
        stored = [self._graph.stored(each) for each in partitions]
        sizes = self._graph.values([self._graph.add(tasks.count_rows, each) for each in stored])
        is_small = sum(sizes) <= PARTITION_ROWS
        return [remote(lambda *tables: pl.concat(tables))(*stored)] if is_small else stored

    def _align(
        self, query: Query, inputs: list[list[Partition]]
    ) -> list[Sequence[Partition]] | None:
        """Return the inputs of each output partition, if no rows have to be moved."""
        if query.reach == "append":
            empty = [remote(pl.LazyFrame.clear)(each[0]) for each in inputs]
            return [
                [*empty[:at], partition, *empty[at + 1 :]]
                for at, partitions in enumerate(inputs)
                for partition in partitions
            ]
        if query.reach == "row" or all(len(each) == 1 for each in inputs):
            return list(zip(*inputs, strict=True))
        if query.broadcasts and len(inputs[1]) == 1:
            lookup = self._graph.stored(inputs[1][0])
            return [(each, lookup) for each in inputs[0]]
        return None

    def _by_keys(self, query: Query, inputs: list[list[Partition]]) -> list[Sequence[Partition]]:
        count = min(_MAX_BUCKETS, max(map(len, inputs)))
        if query.passes:
            mark = remote(_with_origin)
            inputs = [[mark(each, at) for at, each in enumerate(inputs[0])], *inputs[1:]]
        buckets = (
            self._graph.shuffled(partitions, _bucket(keys, count), count)
            for partitions, keys in zip(inputs, query.keys, strict=True)
        )
        return list(zip(*buckets, strict=True))

    def _merge(
        self, query: Query, first: Transform, then: Transform, rows: list[Partition]
    ) -> _Stage:
        """Aggregate each partition where it is, so that only its groups are moved."""
        (keys,) = query.keys
        count = min(_MAX_MERGES, len(rows)) if keys else 1
        groups = self._graph.shuffled(list(map(remote(first), rows)), _bucket(keys, count), count)
        return _Stage(list(map(remote(_labeled), map(remote(then), groups))))

    def _renumbered(self, partitions: Sequence[Partition]) -> list[Partition]:
        stored = [self._graph.stored(each) for each in partitions]
        sizes = [self._graph.add(tasks.count_rows, each) for each in stored]
        label = remote(_labeled)
        return [label(each, *sizes[:at]) for at, each in enumerate(stored)]


def _scan(file: File, frame: pl.LazyFrame) -> Partition:
    modified_ns, _, size, *_ = file.stamp
    check = Task(None, tasks.check_file, str(file.path), size, modified_ns)
    return remote(lambda _: frame)(check)


def _labeled(table: pl.LazyFrame, *rows_before: int) -> pl.LazyFrame:
    numbered = table.drop(LABEL, strict=False).with_row_index(LABEL)
    return numbered.with_columns(pl.col(LABEL).cast(pl.Int64) + sum(rows_before))


def _with_origin(table: pl.LazyFrame, number: int) -> pl.LazyFrame:
    return table.with_row_index(_POSITION).with_columns(pl.lit(number).alias(_ORIGIN))


def _in_order(table: pl.LazyFrame) -> pl.LazyFrame:
    return table.sort(_POSITION, maintain_order=True).drop(_ORIGIN, _POSITION)


def _bucket(keys: Sequence[pl.Expr], count: int) -> pl.Expr:
    if not keys:
        return pl.lit(0)
    return pl.struct(key.alias(str(at)) for at, key in enumerate(keys)).hash() % count
