"""Records the tables and files that an sql node reads and writes in a job's run.

The SQL is analyzed once, after its first transaction, when the tables and views that it creates
exist. A name that the database does not know then is an incoming table or a system table.
"""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from vgd_kernel.features.sql.model import Connection, Database, Result, SqlError
from vgd_kernel.features.sql.running.catalog import Catalog, Query, Relation
from vgd_kernel.features.sql.statements.splitting import parse_script, words_of
from vgd_kernel.features.sql.statements.table_use import Name, TableUse, table_use
from vgd_kernel.features.sql.writing.incoming import quoted
from vgd_kernel.model import Message
from vgd_kernel.model.errors import VgdError
from vgd_kernel.toolkit.runtime.dataset_names import dataset_at
from vgd_kernel.toolkit.runtime.dataset_recording import DatasetRecorder, changes_data, stamps_at
from vgd_kernel.toolkit.runtime.datasets import Dataset, FileStamp

Run = Callable[[Sequence[Message]], Awaitable[Sequence[Result | Exception]]]

_FILLING = ("append", "upsert")


@dataclass(slots=True)
class _Source:
    """A dataset, and for a view the tables behind it or the reason why they are not known."""

    dataset: Dataset
    tables: tuple[Dataset, ...] = ()
    unknown: str = ""


@dataclass(slots=True)
class _Target:
    """A dataset that a script changes, with the position and mode of each such statement."""

    source: _Source
    relation: Relation | None
    changes: list[tuple[int, str]] = field(default_factory=list)

    @property
    def mode(self) -> str:
        modes = [mode for _, mode in self.changes if mode != "create"] or ["create"]
        if "replace" in modes or "drop" in modes[:-1]:
            return "drop" if modes[-1] == "drop" else "replace"
        if "delete" in modes and modes[-1] in _FILLING:  # it replaces a part, such as a day
            return "upsert"
        return "append" if "append" in modes else modes[-1]


@dataclass(slots=True)
class _Plan:
    """The datasets of a script. ``counted`` are those that its last statement's rows come from."""

    reads: dict[Dataset, _Source] = field(default_factory=dict)
    counted: set[Dataset] = field(default_factory=set)
    writes: dict[Dataset, _Target] = field(default_factory=dict)
    unknown: str = ""


class SqlDatasets:
    """Records the datasets of one running sql node."""

    def __init__(
        self,
        recorder: DatasetRecorder,
        connection: Connection,
        database: Database,
        sql: str,
        folder: str,
    ) -> None:
        self._recorder, self._connection, self._database = recorder, connection, database
        self._sql = sql
        self._loop: asyncio.AbstractEventLoop
        self._analysis = Analysis(self._query, database, folder)
        self._plan: _Plan | None = None
        self._has_begun = False
        self._lock = asyncio.Lock()

    def _query(self, sql: str) -> list[Any]:
        return asyncio.run_coroutine_threadsafe(self._connection.catalog(sql), self._loop).result()

    async def _analyze[T](self, function: Callable[..., T], *args: str) -> T:
        """Call the analysis in a thread of its own, since its queries may need the shared ones."""
        self._loop, thread = asyncio.get_running_loop(), ThreadPoolExecutor(1)
        try:
            return await self._loop.run_in_executor(thread, function, *args)
        finally:
            thread.shutdown(wait=False)

    def recording(self, run: Run) -> Run:
        """Return a function that runs a transaction, and then records what it has committed."""

        async def run_and_record(msgs: Sequence[Message]) -> Sequence[Result | Exception]:
            began_s = time.time()
            try:
                outcomes = await run(msgs)
            except SqlError as error:
                if error.code == "sql" and self._database.setup.strip():  # that may have committed
                    await self._record(began_s, [])
                raise
            await self._record(began_s, [each for each in outcomes if isinstance(each, Result)])
            return outcomes

        return run_and_record

    async def _record(self, began_s: float, results: Sequence[Result]) -> None:
        ended_s = time.time()
        async with self._lock:
            with self._recorder.guarded():
                if not self._has_begun:
                    if not (results or await self._connection.catalog("SELECT 1")):
                        return  # the setup has failed
                    self._has_begun = True
                    setup = "" if self._database.is_resumed else self._database.setup
                    words = words_of(
                        f"{self._database.setup}\n;{self._sql}", self._database.dialect
                    )
                    catalog = self._analysis.catalog
                    await self._analyze(partial(catalog.open, has_attachments="attach" in words))
                    plan = await self._analyze(self._analysis.plan, setup)
                    await self._add(plan, began_s, ended_s, None)
                if results:
                    self._plan = self._plan or await self._analyze(
                        self._analysis.plan, self._sql, self._database.table
                    )
                    await self._add(self._plan, began_s, ended_s, results)

    async def _add(
        self, plan: _Plan, began_s: float, ended_s: float, results: Sequence[Result] | None
    ) -> None:
        """Record a transaction. There are no ``results`` for the setup."""
        add = self._recorder.add
        if plan.unknown:
            add(self._analysis.catalog.own_dataset, "read", began_s, unknown=plan.unknown)
        for dataset, source in plan.reads.items():
            rows = sum(x.count for x in results) if results and dataset in plan.counted else None
            files = await self._stamps((dataset, *source.tables), began_s)
            details = {"tables": source.tables, "unknown": source.unknown, "files": files}
            add(dataset, "read", began_s, rows=rows, **details)
        has_run = results is None or not all(each.is_repeat for each in results)
        for dataset, target in plan.writes.items():
            mode, source = target.mode, target.source
            rows, changed = await self._counts(target, results) if has_run else (0, None)
            # CREATE … IF NOT EXISTS runs before every load, and rarely does anything. A skipped
            # write counts, since the attempt that committed it may have been killed right then.
            is_changed = mode != "create" and changes_data(mode, changed)
            details = {"tables": source.tables, "unknown": source.unknown}
            details["files"] = await self._stamps([dataset])
            add(dataset, "write", ended_s, rows=rows, mode=mode, is_changed=is_changed, **details)

    async def _counts(
        self, target: _Target, results: Sequence[Result] | None
    ) -> tuple[int | None, int | None]:
        """Return the rows that were written, and those that were written or deleted."""
        relation, mode = target.relation, target.mode
        if mode == "replace" and relation and relation.kind != "view" and not self._database.table:
            # engines do not agree on the count of CREATE TABLE AS, and a script may go on to delete
            name = ".".join(quoted(part, self._database.dialect) for part in relation[:3] if part)
            try:
                [(rows,)] = await self._connection.catalog(f"SELECT count(*) FROM {name}")  # noqa: S608 - the name is quoted
            except VgdError:  # the user may write it, but not read it
                return None, None
            return rows, rows
        counts = [
            (kind, sum(each.changed_by(position) for each in results or ()))
            for position, kind in target.changes
        ]
        is_counted = mode in (*_FILLING, "update", "delete") or self._database.table
        if results is None or not is_counted:
            return None, None
        written = sum(count for kind, count in counts if kind != "delete" or mode == "delete")
        is_altered = any(kind == "alter" for kind, _ in counts)
        return written, None if is_altered else sum(count for _, count in counts)

    async def _stamps(
        self, datasets: Sequence[Dataset], read_at_s: float = 0
    ) -> tuple[FileStamp, ...]:
        has_files = any(dataset.namespace == "file" for dataset in datasets)
        return await asyncio.to_thread(file_stamps, datasets, read_at_s) if has_files else ()


class Analysis:
    """Names the datasets of the scripts on one connection. Its methods block."""

    def __init__(self, query: Query, database: Database, folder: str) -> None:
        self.catalog = Catalog(query, database, folder)
        self._database, self._folder = database, folder
        self._temporary: set[str] = set()

    def plan(self, sql: str, table: str = "") -> _Plan:
        """Return the datasets of a script, or of *Write to table*."""
        if table:
            schema, _, own = table.rpartition(".")
            mode = self._database.if_exists.replace("fail", "replace")
            uses = [TableUse(writes={Name(own, schema): mode})]
        else:
            uses = self._uses(sql)
        self._temporary.update(*(use.temporary for use in uses))
        plan = _Plan()
        for position, use in enumerate(uses):
            plan.unknown = plan.unknown or self._load(use)
            sources, unknown = self._sources(use.reads, None, frozenset())
            for name, mode in use.writes.items():
                if target := self._target(name, plan):
                    target.changes.append((position, mode))
                    if target.relation and target.relation.kind == "materialized":
                        sources += self._behind(target.relation, frozenset())[0]
            plan.unknown = plan.unknown or unknown
            # the state of a table that the script has just rebuilt is no input
            rebuilt = {key for key, target in plan.writes.items() if target.mode == "replace"}
            inputs = {each.dataset: each for each in sources if each.dataset not in rebuilt}
            plan.reads |= inputs
            plan.counted = set() if use.writes else set(inputs)
        return plan

    def _uses(self, sql: str, *, as_view: bool = False) -> list[TableUse]:
        dialect = self._database.dialect
        statements = parse_script(sql, dialect).statements
        return [table_use(statement, dialect, as_view=as_view) for statement in statements]

    def _load(self, use: TableUse) -> str:
        """Look up the names of a statement; return why it may use more than those."""
        tables = [each.name for each in (*use.reads, *use.writes) if not each.is_file]
        self.catalog.load([*tables, *use.functions], has_calls=bool(use.functions))
        if own := sorted(filter(self.catalog.has_function, use.functions)):
            return f"the function {own[0]}() may use other tables"
        return use.unknown

    def _target(self, name: Name, plan: _Plan) -> _Target | None:
        relation = None if name.is_file else self.catalog.find(name)
        if name.is_file:
            dataset: Dataset | None = self._file(name)
        elif not name.schema and name.name.lower() in self._temporary:
            return None
        else:
            dataset = self.catalog.dataset(relation or self.catalog.assumed(name))
        if dataset is None:
            return None
        source = _Source(dataset)
        if relation and relation.kind == "view":
            [source], _ = self._sources([name], None, frozenset())
        return plan.writes.setdefault(dataset, _Target(source, relation))

    def _sources(
        self, names: Iterable[Name], view: Relation | None, outer: frozenset[Relation]
    ) -> tuple[list[_Source], str]:
        """Return the datasets of some names in a statement or a view, and what else is unknown."""
        sources, unknown = [], ""
        for name in names:
            if name.is_file:
                sources.append(_Source(self._file(name)))
            elif relation := self.catalog.find(name, view):
                behind, reason = list[_Source](), ""
                if relation.kind == "view" and relation not in outer:
                    behind, reason = self._behind(relation, outer)
                if dataset := self.catalog.dataset(relation):
                    tables = (table for each in behind for table in each.tables or [each.dataset])
                    sources.append(_Source(dataset, tuple(dict.fromkeys(tables)), reason))
                else:  # a temporary view only abbreviates its query
                    sources, unknown = sources + behind, unknown or reason
            elif self._database.engine == "duckdb":  # it reads a file if there is no such table
                file = self._file(Name(".".join(filter(None, (name.schema, name.name)))))
                sources += [_Source(file)] if file_stamps([file]) else []
        return sources, unknown

    def _behind(self, view: Relation, outer: frozenset[Relation]) -> tuple[list[_Source], str]:
        """Return what a view reads, and why it may read more."""
        uses = self._uses(view.definition, as_view=True)
        if len(uses) != 1:
            return [], f'the definition of the view "{view.name}" is not visible to this user'
        reason = self._load(uses[0])
        sources, unknown = self._sources(uses[0].reads, view, outer | {view})
        reasons = [reason and f'in the view "{view.name}", {reason}', unknown]
        return sources, next(filter(None, [*reasons, *(each.unknown for each in sources)]), "")

    def _file(self, name: Name) -> Dataset:
        path = os.path.expanduser(name.name)  # noqa: PTH111 - never raises
        return dataset_at(path if "://" in path else os.path.join(self._folder, path))  # noqa: PTH118 - it is text


def file_stamps(datasets: Iterable[Dataset], read_at_s: float = 0) -> tuple[FileStamp, ...]:
    patterns = [dataset.name for dataset in datasets if dataset.namespace == "file"]
    return stamps_at(*patterns, read_at_s=read_at_s)
