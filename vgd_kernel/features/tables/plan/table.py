"""Lazy (deferred) tables that table nodes pass on: a file source and the steps applied to it.

Each can compute its rows in two ways: with its query, or with pandas (the reference), which takes
over from the step at which one of the query's checks fails.

`Spooled` holds a query's result in a temporary file, and `Originals` reads source files as they
were when they were scanned.
"""

from __future__ import annotations

import contextlib
import shutil
import weakref
import zlib
from abc import abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pandas as pd
import polars as pl
import pyarrow as pa

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.files import read_file
from vgd_kernel.features.tables.formats.options import FilePart, Options, Reading, TableError
from vgd_kernel.features.tables.formats.reader import joined, read_table
from vgd_kernel.features.tables.formats.sources import local_files
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import STORED_NAN, with_string_types
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.plan.cached_columns import cached_frame
from vgd_kernel.features.tables.plan.files import ChangedError, File, Scan, options_key
from vgd_kernel.features.tables.plan.lowering import NotLowered, Query, Verdict
from vgd_kernel.features.tables.plan.lowering.dtypes import (
    copy_of_arrow,
    from_pandas,
    is_arrow_text,
)
from vgd_kernel.features.tables.plan.lowering.joins import with_time_keys
from vgd_kernel.features.tables.plan.lowering.loaded_groups import (
    in_group_order,
    without_group_order,
)
from vgd_kernel.features.tables.plan.lowering.query import (
    LABEL,
    UNMATCHED,
    StepFailed,
    copies_of,
    needed_columns,
)
from vgd_kernel.features.tables.plan.process import QueryError, spool
from vgd_kernel.features.tables.plan.query_resources import OutOfMemoryError, Work, scratch_folder
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.file_rows import current_jumps, numbered_by
from vgd_kernel.features.tables.steps.gap_notes import Gaps
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import Matches, dropped_text
from vgd_kernel.model.errors import ExpressionError, FlowError
from vgd_kernel.model.message import clone_value
from vgd_kernel.toolkit.values.deferred import Deferred

if TYPE_CHECKING:
    from vgd_kernel.features.tables.plan.cluster.batches import Source

View = Callable[[pl.LazyFrame], pl.LazyFrame]

_GLIMPSE_ROWS = 100
_COPIES = 2
"""Loading or changing a table holds about this many copies of it."""


class TableFailedError(FlowError):
    """An error that belongs to the node that planned ``table``."""

    def __init__(self, table: LazyTable, error: FlowError) -> None:
        super().__init__(str(error))
        self.table, self.error = table, error


@dataclass(frozen=True, slots=True)
class Spooled:
    """The result of a query in a temporary Arrow file, and its dtypes in pandas.

    Attributes:
        group_keys: The rows are groups that `load` has yet to sort by these; never set for a view.
        origins: Some rows of each source.
    """

    path: Path
    dtypes: dict[Any, Any]
    group_keys: Sequence[str]
    origins: Sequence[pd.DataFrame]

    def load(self, work: Work) -> pd.DataFrame:
        """Return all rows, in memory that is independent of the file."""
        work.need(_COPIES * self.path.stat().st_size)
        columns: dict[str, pd.Series[Any]] = {}
        with pa.memory_map(str(self.path)) as file:
            table = pa.ipc.open_file(file).read_all()
            names = table.column_names
            for name in (name for name in names if name in self.dtypes):
                work.progress(f"loading the result: {len(columns) / len(names):.0%}")
                column, dtype = table[name], self.dtypes[name]
                is_sorted_later = name in self.group_keys and len(column)  # which copies it
                if is_sorted_later and is_arrow_text(dtype) and column.type == pa.large_string():
                    columns[name] = pd.Series(pd.array(column, dtype), copy=False)
                else:
                    columns[name] = copy_of_arrow(name, column, dtype)
            frame = pd.DataFrame(columns, copy=False)
            if LABEL in names:
                labels = pl.DataFrame(table.select([LABEL])).with_columns(any=True)
                frame.index = lowering.to_pandas(labels, {}).index.copy(deep=True)
        del columns
        frame = in_group_order(frame, self.group_keys, lambda: work.progress("sorting the groups"))
        with_string_types(frame, self.origins)
        return frame

    def rows(self) -> int:
        """Return the number of rows."""
        return int(pl.scan_ipc(self.path, glob=False).select(pl.len()).collect().item())

    def batches(self, rows: int) -> Iterator[pd.DataFrame]:
        """Yield about so many rows at a time; an empty table is one batch."""
        with pa.OSFile(str(self.path)) as file:
            reader, held = pa.ipc.open_file(file), list[pl.DataFrame]()
            for number in range(reader.num_record_batches):
                for part in pl.DataFrame(reader.get_batch(number)).iter_slices(rows):
                    if sum(map(len, held)) >= rows:
                        yield self._converted(pl.concat(held))
                        held.clear()
                    held.append(part)
        yield self._converted(pl.concat(held) if held else pl.read_ipc(self.path))

    def _converted(self, rows: pl.DataFrame) -> pd.DataFrame:
        frame: pd.DataFrame = with_string_types(lowering.to_pandas(rows, self.dtypes), self.origins)
        return frame


def _load(path: Path, work: Work) -> pl.DataFrame:
    work.need(_COPIES * path.stat().st_size)
    return pl.read_ipc(path)


class LazyTable(Deferred):
    """A table as a query.

    Attributes:
        inputs: Deferred tables and DataFrames.
        origin: The `chain.Origin` of the node that planned it.
        refusal: Why pandas has to compute it after all; empty until that is known.
    """

    def __init__(self, query: Query, settings: TableSettings, inputs: Sequence[Any] = ()) -> None:
        self.query, self.settings, self.inputs = query, settings, inputs
        self.origin: Any = None
        self.refusal = ""
        self._rows: int | None = None

    @property
    @abstractmethod
    def key(self) -> tuple[Any, ...]:
        """All that its rows depend on, in the form that `toolkit.runtime.reuse` compares."""

    @abstractmethod
    def _by_reference(self, work: Work) -> pd.DataFrame:
        """Compute this table with pandas."""

    @property
    @abstractmethod
    def first_rows(self) -> pd.DataFrame:
        """As many of its first rows as are known without a query."""

    @cached_property
    def _ancestors(self) -> list[LazyTable]:
        inputs = (each for each in self.inputs if isinstance(each, LazyTable))
        return list(dict.fromkeys(table for each in inputs for table in each.walk()))

    def walk(self) -> list[LazyTable]:
        """Return each table of the plan once, after its inputs."""
        return [*self._ancestors, self]

    def steps(self) -> list[StepTable]:
        """Return the plan's tables that are not sources."""
        return [each for each in self.walk() if isinstance(each, StepTable)]

    def sources(self) -> list[SourceTable]:
        """Return the tables of the plan that read files."""
        return [each for each in self.walk() if isinstance(each, SourceTable)]

    def _files_have_changed(self) -> bool:
        """Return whether the originals are needed; raise `TableFailedError` if they are lost."""
        for source in self.sources():
            try:
                if source.originals.have_changed():
                    source.refusal = "A file has changed since it was scanned."
                    return True
            except ChangedError as error:
                raise TableFailedError(source, error) from None
        return False

    @contextlib.contextmanager
    def attempt[T](
        self, work: Work, execute: Callable[[Path], tuple[T, Verdict]]
    ) -> Iterator[T | None]:
        """Run the query in a scratch folder; yield None if pandas has to compute the table."""
        is_refused = any(each.refusal for each in self.walk())
        lacks_cluster = self._needs_workers and work.connect is None  # as in the data panel
        if is_refused or lacks_cluster or self._files_have_changed():
            yield None
            return
        with scratch_folder() as scratch:
            result, verdict = None, Verdict()
            try:
                result, verdict = execute(scratch)
            except StepFailed as failure:
                if not self._files_have_changed():
                    table = next(each for each in self.steps() if each.step is failure.step)
                    raise TableFailedError(table, failure.error) from None
            except (NotLowered, QueryError) as reason:
                step = getattr(reason, "step", None)
                for each in [each for each in self.steps() if each.step is step] or self.walk():
                    each.refusal = str(reason)
            except FlowError, OSError, pl.exceptions.PolarsError:
                if not self._files_have_changed():  # which is then the cause
                    raise
            if self._files_have_changed():
                result = None
            if result:
                for each in self.steps():
                    each.outcome = each.outcome or _outcome_of(each.step, verdict)
            yield result

    def spooled(
        self, work: Work, view: View | None = None, narrowing: View | None = None
    ) -> contextlib.AbstractContextManager[Spooled | None]:
        """`attempt` the query, or a view of it, which needs only a ``narrowing`` of each part."""
        return self.attempt(work, partial(self._execute, view, narrowing, work))

    def _execute(
        self, view: View | None, narrowing: View | None, work: Work, scratch: Path
    ) -> tuple[Spooled, Verdict]:
        query = self._distributed(scratch, work, narrowing)
        query = _with_stored_tables(self._with_cached_columns(query, scratch, work), scratch)
        query, keys = without_group_order(query) if view is None else (query, ())
        outputs, paths = list[pl.LazyFrame](), list[Path]()

        def output(frame: pl.LazyFrame) -> pl.LazyFrame:
            outputs.append(view(frame) if view else frame)
            return outputs[0]

        def run(frames: Sequence[pl.LazyFrame]) -> list[pl.DataFrame]:
            results = spool(frames, scratch, work)
            if outputs and frames[-1] is outputs[0]:  # which may not fit in memory
                paths.append(results.pop())
            return [*(_load(path, work) for path in results), pl.DataFrame()][: len(frames)]

        _, verdict = lowering.execute(query, output, run)
        return Spooled(paths[0], verdict.dtypes, keys, self.origins), verdict

    @property
    def origins(self) -> list[pd.DataFrame]:
        """Empty tables that have the sources' notes on string types."""
        inputs = (each for table in self.walk() for each in table.inputs or [table.first_rows])
        frames = [self.query.sample, *(each for each in inputs if isinstance(each, pd.DataFrame))]
        origins = [pd.DataFrame() for _ in frames]
        for origin, frame in zip(origins, frames, strict=True):
            origin.attrs = frame.attrs
        return origins

    def _with_cached_columns(self, query: Query, scratch: Path, work: Work) -> Query:
        """Use the cache in a step's own query; a later look at some rows would gain nothing."""
        sources = [each for each in self.sources() if each.is_cached]
        if not sources or query is not self.query or self.has_run:
            return query
        needed, changes = needed_columns(query), dict[Query, dict[str, Any]]()
        for each in (each for each in sources if each.query in needed):
            arguments = each.files, each.scan, each.options, needed[each.query]
            if (frame := cached_frame(*arguments, scratch, work)) is not None:
                changes[each.query] = {"operation": frame.clone}
        return copies_of(query, lambda part: changes.get(part, {}))[query] if changes else query

    @property
    def asks_for_cluster(self) -> bool:
        """Whether a reader or the settings want the query on the cluster."""
        return self.settings.table_cluster or any(each.needs_cluster for each in self.sources())

    @property
    def _needs_workers(self) -> bool:
        return any(part.needs_workers for part in self.query.walk())

    def connect(self, work: Work) -> Any:
        """Return a Dask client, or else the reason why the query stays here; note it at the steps.

        The table `asks_for_cluster`.
        """
        from vgd_kernel.features.tables.plan.cluster.distribution import why_local

        assert work.connect is not None, "a node runs the query"
        sources = self.sources()
        if any(each.is_sandboxed for each in sources):
            client = "The flow's sandbox cannot be enforced on other workers."
        else:
            client = work.connect(any(each.needs_cluster for each in sources))
        for each in self.steps():
            each.why_local = client if isinstance(client, str) else why_local(each.query, each.step)
        return client

    def worker_sources(self) -> dict[Query, Source]:
        return {each.query: each.on_workers(self.query) for each in self.sources()}

    def _distributed(self, scratch: Path, work: Work, narrowing: View | None) -> Query:
        """Return the query, after the cluster has computed its share if it is to be used."""
        is_asked = self.inputs and self.asks_for_cluster
        if work.connect is None or not (is_asked or self._needs_workers):
            return self.query
        from vgd_kernel.features.tables.plan.cluster.distribution import distribute

        if not isinstance(client := self.connect(work), str):
            sources = self.worker_sources()
            return distribute(self.query, sources, client, scratch, work, narrowing=narrowing)
        if self._needs_workers:
            raise NotLowered(client)
        return self.query

    def _queried(self, work: Work, view: View | None = None) -> pd.DataFrame | None:
        with self.spooled(work, view) as result:
            try:
                return result.load(work) if result else None
            except NotLowered as reason:
                self.refusal = str(reason)
                return None

    def evaluate(self, work: Work) -> pd.DataFrame:
        """Return the whole table.

        Raises:
            TableFailedError: A step fails on the data, or a file has changed.
            OutOfMemoryError: It does not fit.
        """
        frame = self._queried(work) if self.inputs else None
        try:
            frame = self._by_reference(work) if frame is None else frame
        except OutOfMemoryError as error:
            raise error.because(self.refusal) from None
        self.count(len(frame))
        return frame

    def count(self, rows: int) -> None:
        self._rows = rows

    def verify(self, work: Work) -> int:
        """Run the steps for their warnings and errors, and return the number of rows."""
        if self._rows is not None:
            return self._rows
        with self.spooled(work, lambda x: x.select(pl.len()), lambda x: x.select(LABEL)) as result:
            self._rows = (
                int(pl.read_ipc(result.path).item()) if result else len(self.evaluate(work))
            )
        return self._rows

    # `Deferred`

    @property
    def known_rows(self) -> int | None:
        return self._rows

    @property
    def has_run(self) -> bool:
        return not self.inputs or bool(self.origin.has_reported)

    def measure(self) -> tuple[int, int]:
        return self.verify(Work(self.settings)), self.query.sample.shape[1]

    def compute(self) -> pd.DataFrame:
        return self.evaluate(Work(self.settings))

    def slice(self, start: int, count: int) -> pd.DataFrame:
        rows = self._queried(Work(self.settings), lambda frame: frame.slice(start, count))
        return self.compute().iloc[start : start + count].copy() if rows is None else rows

    def column(self, position: int) -> pd.DataFrame:
        name = self.query.sample.columns[position]
        column = self._queried(Work(self.settings), lambda frame: frame.select(name))
        return self.compute()[[name]] if column is None else column

    def glimpse(self) -> pd.DataFrame:
        return self.first_rows.head(_GLIMPSE_ROWS)

    def __repr__(self) -> str:
        """Return what the data panel shows of it inside a message."""
        return f"<table with {self.query.sample.shape[1]} columns, part of a query>"


class SourceTable(LazyTable):
    """The table of a *read table* node."""

    needs_cluster = False
    """The node has asked for the cluster, whatever the settings say."""

    def __init__(
        self,
        query: Query,
        settings: TableSettings,
        *,
        name: str,
        options: Options,
        files: Sequence[File],
        scan: Scan,
    ) -> None:
        super().__init__(query, settings)
        self._name, self._options, self.files, self.scan = name, options, files, scan
        self.originals = Originals(files, scan.checksums)
        self._rows = scan.rows
        self.shape = self.measure()
        self._loaded: pd.DataFrame | None = None
        self.parts: Sequence[FilePart] = ()  # known once pandas has read the files

    @property
    def key(self) -> tuple[Any, ...]:
        options = options_key(self._options)
        return options, [(file.name, str(file.path), file.stamp) for file in self.files]

    @property
    def first_rows(self) -> pd.DataFrame:
        return self.scan.reading.frame.head(self.scan.first_rows)

    @property
    def is_sandboxed(self) -> bool:
        """Whether a policy limits what its node may read."""
        return self._options.guard.is_active

    @property
    def options(self) -> Options:
        return self._options

    @property
    def is_cached(self) -> bool:
        """Whether its files are CSV, and the cache is turned on."""
        return self._options.cache is not None and bool(self.scan.checksums)

    def on_workers(self, result: Query) -> Source:
        """Return its files as the workers read them for a query."""
        from vgd_kernel.features.tables.plan.cluster.batches import Source

        marks, sample = nan_marks(self.scan.parts[0], result), self.scan.reading.frame
        scans = [part.with_columns(**marks) for part in self.scan.parts]
        sizes = sample.memory_usage(index=False, deep=True) / max(1, len(sample))
        column_bytes = {str(name): float(size) for name, size in sizes.items()}
        files = list(zip(self.files, scans, strict=True))
        return Source(files, self.scan.part_rows, column_bytes)

    def has_file(self, path: Path) -> bool:
        target = path.expanduser().resolve()
        return any(file.path.is_relative_to(target) for file in self.files)

    def load(self, work: Work) -> None:
        """Keep the table in memory, so that its files may change."""
        self._loaded = self._by_reference(work)
        self.refusal = "The flow overwrites a file of the table."

    def keep_files(self, work: Work) -> None:
        """Copy the files so that they may change, unless the copies could not be loaded."""
        with contextlib.suppress(OutOfMemoryError, ChangedError):
            self._need_memory(work)
            self.originals.keep(work)

    def _need_memory(self, work: Work) -> None:
        sample = self.scan.reading.frame
        work.need(_COPIES * _size_bytes(sample) / max(1, len(sample)) * self.scan.rows)

    def _by_reference(self, work: Work) -> pd.DataFrame:
        if self._loaded is not None:
            loaded: pd.DataFrame = clone_value(self._loaded, {})
            return loaded
        have_changed = self._files_have_changed()
        self._need_memory(work)
        if not have_changed:
            try:
                reading = read_table(self._name, replace(self._options, progress=work.progress))
                paths = [path.resolve() for path in local_files(self._name, self._options.guard)]
            except FlowError as error:
                if not self._files_have_changed():
                    raise TableFailedError(self, error) from None
            else:
                if paths == [file.path for file in self.files] and not self._files_have_changed():
                    self.parts = reading.parts
                    return reading.frame
                del reading
        try:
            reading = self.originals.read(self._options, work)
        except TableError as error:
            self._files_have_changed()
            raise TableFailedError(self, error) from None
        self.parts = reading.parts
        return reading.frame


@dataclass(frozen=True, slots=True)
class Outcome:
    """A step's warnings and row counts; rows are not counted in the middle of a query.

    Attributes:
        dropped_text: The end of the status, which a query knows for any step.
        keeps_unmatched: It is a join whose result has rows without a match.
        highlight: The part of ``rows_text`` that stands out.
    """

    warnings: tuple[str, ...]
    is_by_reference: bool = False
    rows_text: str = ""
    dropped_text: str = ""
    keeps_unmatched: bool = False
    highlight: str = ""


def _outcome_of(step: TableStep, verdict: Verdict) -> Outcome:
    warnings = (text for own, texts in verdict.warnings if own is step for text in texts)
    tallies = next((dict(counts) for own, counts in verdict.tallies if own is step), {})
    keeps_unmatched = bool(tallies.pop(UNMATCHED, 0))
    return Outcome(
        tuple(warnings), dropped_text=dropped_text(tallies), keeps_unmatched=keeps_unmatched
    )


class StepTable(LazyTable):
    """The result of a step.

    Attributes:
        outcome: None until the step has run.
        why_local: Why the cluster does not run it: empty if it does, None if it is not used.
        input_gaps: Those of the inputs that are in memory; see `join_gaps`.
    """

    def __init__(self, step: TableStep, values: Sequence[Any], settings: TableSettings) -> None:
        """Plan a step; no file is read.

        Raises:
            NotLowered: The step needs its tables in memory.
            ExpressionError: It does not suit their columns.
        """
        self.step = step.model_copy()  # warnings find their table by its identity
        self._jumps = current_jumps()
        self.outcome: Outcome | None = None
        self.why_local: str | None = None
        self.input_gaps: Sequence[Gaps] = ()
        inputs = [each if isinstance(each, LazyTable) else _in_memory(each) for each in values]
        is_filter = getattr(step, "how", "") in ("semi", "anti")  # other joins renumber the rows
        first = inputs[0].query.sample if isinstance(inputs[0], LazyTable) else None
        queries = [
            each.query
            if isinstance(each, LazyTable)
            else _query_of(with_time_keys(step, first, each), keeps_labels=is_filter and not at)
            for at, each in enumerate(inputs)
        ]
        super().__init__(self._lowered(queries), settings, inputs)
        self._is_row_wise = all(each.reach == "row" for each in self.query.walk(set(queries)))

    def _lowered(self, inputs: Sequence[Query]) -> Query:
        return lowering.lower(self.step, inputs)

    @property
    def key(self) -> tuple[Any, ...]:
        inputs = [each.key if isinstance(each, LazyTable) else each for each in self.inputs]
        return self.step.spec.type, self.step.model_dump_json(exclude={"name"}), inputs, self._jumps

    @property
    def common_keys(self) -> list[str]:
        """The keys of a join for which none were chosen."""
        if not isinstance(self.step, JoinTables):
            return []
        return self.step.common_keys(*(each.sample for each in self.query.arguments))

    @property
    def is_summary(self) -> bool:
        """Whether the result is usually small, so that a longer query would gain nothing."""
        return isinstance(self.step, GroupRows)

    @property
    def is_pure(self) -> bool:
        """Whether it cannot depend on the clock; pandas also parses "now" in cells as a date."""
        is_by_query = self.outcome is not None and not self.outcome.is_by_reference
        return is_by_query and not self.step.reads().clock

    @cached_property
    def first_rows(self) -> pd.DataFrame:
        if self._is_row_wise and len(self.inputs) == 1:
            with contextlib.suppress(FlowError):
                return self.step.apply(self.inputs[0].first_rows)[0]
        return self.query.sample.head(0)

    def count(self, rows: int) -> None:
        super().count(rows)
        if self.outcome and not self.outcome.rows_text:
            first = self.inputs[0]  # counting its rows just for the status would take another pass
            input_rows = first.known_rows if isinstance(first, LazyTable) else len(first)
            text = self.step.rows_text(rows, input_rows, Matches(common_keys=self.common_keys))
            self.outcome = replace(self.outcome, rows_text=text)

    def _by_reference(self, work: Work) -> pd.DataFrame:
        frames = [
            each.evaluate(work) if isinstance(each, LazyTable) else each for each in self.inputs
        ]
        work.progress("working in memory")
        try:
            with numbered_by(*self._jumps):
                result = self.step.compute(*frames)
        except ExpressionError as error:
            raise TableFailedError(self, error) from None
        self.outcome = Outcome(
            tuple(result.warnings),
            is_by_reference=True,
            rows_text=result.rows_text,
            keeps_unmatched=isinstance(self.step, JoinTables)
            and self.step.keeps_unmatched(result.matches),
            highlight=self.step.highlight(result.matches),
        )
        return result.frame


def nan_marks(frame: pl.LazyFrame, result: Query) -> dict[str, pl.Expr]:
    """Mark the NaNs in those columns of a source that reach a result, as the reader does."""
    floats = (name for name, kind in frame.collect_schema().items() if kind.is_float())
    renamed = [x.column for part in result.walk() for x in getattr(part.step, "renames", ())]
    ruled = (part for part in result.walk() if getattr(part.step, "name_rules", ()))
    renamed += [name for part in ruled for each in part.arguments for name in each.sample]
    renamed += [name for part in result.walk() if part.function for name in part.inputs[0].sample]
    shown = [*result.sample, *renamed]  # a join may have added a suffix
    return {x: pl.col(x).fill_nan(STORED_NAN) for x in floats if any(x in each for each in shown)}


def _with_stored_tables(query: Query, scratch: Path) -> Query:
    """Write the used columns of in-memory tables to files; embedding them costs far more."""
    needed = needed_columns(query)

    def changes(part: Query) -> dict[str, Any]:
        if not (part.is_in_memory or part.inputs):
            return {"conversions": {**nan_marks(part.operation(), query), **part.conversions}}
        if not part.is_in_memory:
            return {}
        used, path = needed[part], scratch / f"{id(part)}.arrow"
        columns = part.frame.collect_schema().names()
        names = [name for name in columns if used is None or name in used] or columns[:1]
        part.build().select(names).collect().write_ipc(path)
        scan = partial(pl.scan_ipc, path, glob=False, hive_partitioning=False)
        return {"operation": scan, "conversions": {}}

    return copies_of(query, changes)[query]


def _size_bytes(frame: pd.DataFrame) -> int:
    return int(frame.memory_usage(index=False, deep=True).sum())


def _in_memory(value: Any) -> pd.DataFrame:
    """Convert a value to a table as a step does, with Arrow decimals where the values fit."""
    frame = SelectColumns().apply(value)[0]
    for name, column in frame.items():
        if column.dtype == object and pd.api.types.infer_dtype(column) == "decimal":
            with contextlib.suppress(ValueError, TypeError):
                array = pa.array(column)
                frame[name] = pd.arrays.ArrowExtensionArray(
                    array.cast(pa.decimal128(38, array.type.scale))
                )
    return frame


def _query_of(frame: pd.DataFrame, *, keeps_labels: bool) -> Query:
    """Return the query for a table in memory that is joined with a deferred one."""
    index, labels = frame.index, None
    if keeps_labels and not index.equals(pd.RangeIndex(len(frame))):
        if not (index.dtype == "int64" and index.is_unique and (index >= 0).all()):
            raise NotLowered("The first table is in memory and has its own row labels.")
        labels = pl.Series(index.to_numpy())
    return replace(
        lowering.scan(from_pandas(frame).lazy(), frame), is_in_memory=True, labels=labels
    )


_BLOCK_BYTES = 4 * 2**20
_MAX_DISK_SHARE = 0.25


class Originals:
    """Reads files as they were when they were scanned, even if they have changed since.

    The original content is in a copy, or at the start of the file if rows were appended.
    """

    def __init__(self, files: Sequence[File], checksums: Mapping[File, int]) -> None:
        self._files, self._checksums = files, checksums
        self._copies: dict[File, Path] = {}

    def have_changed(self) -> bool:
        """Return whether the table has to come from `read`.

        Raises:
            ChangedError: The content of a file is lost.
        """
        have_changed = False
        for file in self._files:
            try:
                file.check()
            except ChangedError:
                if not (self._copies or (file in self._checksums and file.has_grown())):
                    raise
                have_changed = True
        return have_changed

    def keep(self, work: Work) -> None:
        """Copy the files if there is room; the copies last as long as this object."""
        if self._copies:
            return
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            folder = stack.enter_context(scratch_folder())
            size_bytes = sum(file.size_bytes for file in self._files)
            if size_bytes < _MAX_DISK_SHARE * shutil.disk_usage(folder).free:
                self._copies = {
                    file: self._copy(file, folder / str(number), work)
                    for number, file in enumerate(self._files)
                }
                weakref.finalize(self, stack.pop_all().close)

    def read(self, options: Options, work: Work) -> Reading:
        """Return the table.

        Raises:
            TableError: The content of a file is lost, or cannot be copied.
        """
        parts = []
        try:
            with scratch_folder() as folder:
                for number, file in enumerate(self._files):
                    path = self._copies.get(file) or self._copy(file, folder / str(number), work)
                    source = file.at(path)
                    reading = read_file(source, replace(options, progress=work.progress))
                    parts.append((source, reading))
        except OSError as error:
            raise TableError(f"Could not copy a file that is being written: {error}.") from error
        return joined(parts, options)

    def _copy(self, file: File, target: Path, work: Work) -> Path:
        checksum = 0
        with file.path.open("rb") as source, target.open("wb") as copy:
            while block := source.read(min(_BLOCK_BYTES, file.size_bytes - copy.tell())):
                work.progress(f"copying {file.name}")
                checksum = zlib.crc32(block, checksum) if file in self._checksums else 0
                copy.write(block)
        if checksum != self._checksums.get(file):
            file.check()
        return target
