"""Translates the operations of a polars query to Dask tasks on the partitions of a table.

Partitions are always in the table's row order. An operation that needs equal keys together gets its
rows by their hash, and its result goes back to where the rows came from.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

import polars as pl

from vgd_kernel.features.tables.plan.cluster.batches import Batch
from vgd_kernel.features.tables.plan.cluster.graph import Graph, Partition, remote
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    LABEL,
    Check,
    Query,
    Transform,
    needed_columns,
)

PARTITION_ROWS = 2_000_000
_MAX_BUCKETS = 64
"""A shuffle takes a task for each bucket of each partition."""

_ORIGIN, _POSITION = f"{HIDDEN}origin", f"{HIDDEN}position"


@dataclass(frozen=True, slots=True)
class _Stage:
    """An operation's result; ``views`` pairs each output with its inputs, for the checks."""

    partitions: Sequence[Partition]
    views: Sequence[Sequence[Partition]] = ()


class Partitioner:
    """Adds the tasks of a query's operations to a graph.

    Attributes:
        measures: For each check that is no guard, its queries on the partitions so far.
    """

    def __init__(
        self,
        query: Query,
        batches: Mapping[Query, Sequence[Batch]],
        graph: Graph,
        labeled: Collection[Query],
    ) -> None:
        """Take the files of each source that is not in memory, and the results that need labels.

        All other rows have the label 0, since counting them would end a task.
        """
        self._needed, self._batches, self._graph = needed_columns(query), batches, graph
        self._stages: dict[Query, _Stage] = {}
        self.measures: dict[Check, list[Partition]] = {}
        parts = list(query.walk())
        self._labeled = {*labeled, *(part.inputs[0] for part in parts if part.function)}
        for part in reversed(parts):
            if part in self._labeled and not part.renumbers:
                self._labeled.add(part.inputs[0])
        guarded = (part for part in parts if any(check.is_guard for check in part.checks))
        self._read_twice = {each for part in guarded for each in part.walk()}

    def result(self, query: Query) -> list[Partition]:
        """Return the partitions of an operation's result, with the needed columns."""
        return list(self._stage(query).partitions)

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
        if query not in self._batches:
            frame = query.build(has_labels=True).cast({LABEL: pl.Int64})
            frame = (
                frame.drop(self._unused(query)).collect().lazy()
            )  # a plan has all of its columns
            return _Stage([self._graph.stored(remote(lambda: frame)())])
        batches = self._batches[query]
        if query in self._labeled:
            partitions = [_label(each.partition, each.rows_before) for each in batches]
        else:
            partitions = [_without_labels(each.partition) for each in batches]
        partitions = self._pruned(query, partitions)
        return _Stage(self._once(query, partitions) if batches[0].is_download else partitions)

    def _once(self, query: Query, partitions: list[Partition]) -> list[Partition]:
        """Keep costly partitions for the pass that follows the guards of a join."""
        return [*map(self._graph.stored, partitions)] if query in self._read_twice else partitions

    def _operate(self, query: Query) -> _Stage:
        inputs = [self.result(each) for each in query.inputs]
        if query.partial is not None:
            return self._merge(query, *query.partial, inputs[0])
        if query.broadcasts and len(inputs[1]) > 1:
            inputs[1] = self._gathered(inputs[1])
        views = self._align(query, inputs)
        is_shuffled = views is None
        views = views or self._by_keys(query, inputs)
        if query.function:  # it may hold a model, so all tasks share one copy
            function = self._graph.add(bytes, query.function.packed)
            outputs = [*map(remote(query.function.apply), inputs[0], [function] * len(views))]
        else:
            operation = remote(query.operation)
            outputs = [operation(*each) for each in views]
        views = [(output, *each) for output, each in zip(outputs, views, strict=True)]
        for check in (each for each in query.checks if not each.is_guard):
            measure = remote(check.measure)
            self.measures[check] = [measure(*each) for each in views]
            for output, own in zip(outputs, self.measures[check], strict=True):
                output.measures.append(own)
        partitions = self._pruned(query, outputs)
        if query.function:
            partitions = self._once(query, partitions)
        if is_shuffled and query.passes:
            back = self._graph.shuffled(partitions, pl.col(_ORIGIN), len(inputs[0]))
            partitions = list(map(remote(_in_order), back))
        return _Stage(self._renumbered(query, partitions), views)

    def _gathered(self, partitions: Sequence[Partition]) -> list[Partition]:
        """Compute partitions, and merge them if their rows fit in one."""
        stored = [self._graph.stored(each) for each in partitions]
        reports = self._graph.persist(stored)
        has_few_rows = sum(each.rows for each in reports) <= PARTITION_ROWS
        if has_few_rows and sum(x.size_bytes for x in reports) <= self._graph.partition_bytes:
            return [remote(lambda *tables: pl.concat(tables))(*stored)]
        return stored

    def _align(
        self, query: Query, inputs: list[list[Partition]]
    ) -> list[Sequence[Partition]] | None:
        """Return the inputs of each output partition, if no rows have to be moved."""
        if query.reach == "append":
            empty = [self._graph.stored(remote(pl.LazyFrame.clear)(each[0])) for each in inputs]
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
        groups = list(map(remote(first), rows))
        if len(groups) > 1 and len(groups := self._gathered(groups)) > 1:
            count = min(_MAX_BUCKETS, len(groups)) if keys else 1
            groups = self._graph.shuffled(groups, _bucket(keys, count), count)
        return _Stage(self._renumbered(query, list(map(remote(then), groups))))

    def _renumbered(self, query: Query, partitions: list[Partition]) -> list[Partition]:
        if not query.renumbers:
            return partitions
        if query not in self._labeled:
            return list(map(_without_labels, partitions))
        if len(partitions) == 1:
            return [_label(partitions[0], 0)]
        stored = [self._graph.stored(each) for each in partitions]
        counts = self._graph.row_counts(stored)
        label = remote(lambda table, rows, at: _labeled(table, sum(rows[:at])))
        return [label(each, counts, at) for at, each in enumerate(stored)]


def _labeled(table: pl.LazyFrame, rows_before: int) -> pl.LazyFrame:
    numbered = table.drop(LABEL, strict=False).with_row_index(LABEL)
    return numbered.with_columns(pl.col(LABEL).cast(pl.Int64) + rows_before)


def _unlabeled(table: pl.LazyFrame) -> pl.LazyFrame:
    """Give all rows one label, so that they remain even if no other column is needed."""
    return table.with_columns(pl.lit(0, pl.Int64).alias(LABEL))


_label, _without_labels = remote(_labeled), remote(_unlabeled)


def _with_origin(table: pl.LazyFrame, number: int) -> pl.LazyFrame:
    return table.with_row_index(_POSITION).with_columns(pl.lit(number).alias(_ORIGIN))


def _in_order(table: pl.LazyFrame) -> pl.LazyFrame:
    return table.sort(_POSITION, maintain_order=True).drop(_ORIGIN, _POSITION)


def _bucket(keys: Sequence[pl.Expr], count: int) -> pl.Expr:
    if not keys:
        return pl.lit(0)
    return pl.struct(key.alias(str(at)) for at, key in enumerate(keys)).hash() % count
