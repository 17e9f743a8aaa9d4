"""Lets a job's retry skip the writes that an earlier attempt has committed.

Neither skipping nor repeating a write is always right. So each causes a warning, unless it is
known to leave the same rows as a single attempt.
"""

import asyncio
import contextlib
import hashlib
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

from vgd_kernel.features.sql.model import Arguments, Connection, Database, Result, SqlError
from vgd_kernel.features.sql.statements.effects import ANY_TABLE, Effects, created_kind, effects_of
from vgd_kernel.features.sql.statements.splitting import parse_script, words_of
from vgd_kernel.features.sql.writing.incoming import Bound, bind
from vgd_kernel.model import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.toolkit.runtime.append_log import AppendLog, Write, warn_of_repeat
from vgd_kernel.toolkit.runtime.platform_context import platform

_WRITING_FUNCTIONS = {
    "postgresql": """SELECT 1 FROM pg_proc WHERE provolatile = 'v' AND lower(proname) IN :names
        AND pronamespace <> CAST('pg_catalog' AS regnamespace) LIMIT 1""",
    "mysql": "SELECT 1 FROM information_schema.routines WHERE routine_name IN :names LIMIT 1",
}
_SET_UP = "is_set_up"
"""In the node's state, which a retry restores if it resends only the failed messages."""

_STARTS_EMPTY = 'The temporary tables of the node "{}" lack the rows of the earlier attempt.'

_MARK = "changed"
"""In place of a hash: the entry only says how a node has changed the database."""


class Attempts:
    """Records a node's writes in the log of a job's run, and finds those of earlier attempts.

    Values that were sent before get their earlier ID, so the database decides whether it has them.
    """

    def __init__(self, ctx: Context, database: Database, sql: str) -> None:
        self._ctx, self.database, self._sql = platform(ctx), database, sql
        self._log = AppendLog([], is_repeat=False)
        with contextlib.suppress(PlatformError, KeyError):  # the run has no log
            self._log = ctx.service(AppendLog)
        self._earlier: dict[str, list[Write]] = {}
        for write in self._log.unmatched:
            if write.node == ctx.id and write.rows != _MARK:
                self._earlier.setdefault(write.rows, []).append(write)
        self._store = f"sql:{database.engine}:{database.file}"
        is_stored = bool(database.file or database.engine == "server")
        self._is_lasting = self._log.is_job and is_stored and not database.read_only
        if self._is_lasting and ctx.state.get(_SET_UP):
            self.database = replace(database, is_resumed=True)
        self._effects = Effects()  # only a job needs them, so they are found in `before`
        self._name = self._ctx.label
        self._has_begun = False
        self._reused, self._warned = set[str](), set[str]()

    @property
    def is_recording(self) -> bool:
        """Whether `before` logs the IDs that it gets, so that it must see each only once."""
        return self._is_lasting

    async def before(
        self, connection: Connection, values: Sequence[Arguments], ids: list[str]
    ) -> list[str]:
        """Record a transaction before it begins, and return its IDs for *Exactly once*."""
        if not self._is_lasting:
            return ids
        if not self._has_begun:
            self._effects = await asyncio.to_thread(effects_of, self._sql, self.database)
            self._effects.is_opaque |= await self._calls_writing_function(connection)
            self._has_begun = True
            if self.database.is_resumed and self._has_temporary_table():
                self.add_warnings([_STARTS_EMPTY.format(self._name)])
            for table in self._effects.deleted:
                self._record(table, _MARK)
        if not (ids and self._can_skip):
            return ids
        for at, rows in enumerate(await self._digests(values)):
            if (same := self._earlier.get(rows)) and not self._was_reset():
                self._log.reach(write := same.pop(0))
                ids[at] = write.after
                self._reused.add(write.after)
            else:
                self._record("", rows, ids[at])
        return ids

    def _has_temporary_table(self) -> bool:
        setup = parse_script(self.database.setup, dialect := self.database.dialect)
        creators = (x for x in setup.statements if created_kind(x, dialect) == "temp")
        return any("table" in words_of(each.text, dialect) for each in creators)

    async def _digests(self, values: Sequence[Arguments]) -> list[str]:
        """Return a hash of what each message writes."""
        script = parse_script(self._sql, self.database.dialect)
        digests = (_digest(bind(script, each, self.database)) for each in values)
        return await asyncio.to_thread(list[str], digests)

    def after(self, ids: Sequence[str], results: Sequence[Result]) -> None:
        """Report what was skipped, and warn if skipping or repeating may have been wrong."""
        if not self._is_lasting:
            return
        if self.database.setup.strip():
            self._ctx.state[_SET_UP] = True
        pairs = list(zip(ids or [""] * len(results), results, strict=True))
        if any(each.is_repeat and id in self._reused for id, each in pairs):
            self._report_skip()
        effects, executed = self._effects, [each for each in results if not each.is_repeat]
        has_changed = any(effects.is_opaque or each.changed for each in executed)
        if has_changed or (executed and effects.deleted):
            self._mark_changes()
        is_emptied = effects.written and all(self._has("emptied", x) for x in effects.written)
        is_new = has_changed and any(id not in self._reused for id, _ in pairs)
        if not (is_new and (effects.is_opaque or (effects.adds and not is_emptied))):
            return
        if not (ids and self._can_skip) or any(self._earlier.values()) or self._log.is_incomplete:
            tables = sorted(effects.written - {ANY_TABLE})
            target = ", ".join(f'"{x}"' for x in tables) or "a database"
            effect = f"added the same rows or made the same change to {target}"
            warn_of_repeat(self._ctx, f'{effect} in the node "{self._name}"')

    def add_warnings(self, warnings: Sequence[str]) -> None:
        """Add warnings about changed values to the job's run, since nobody watches its log."""
        for text in (each for each in warnings if each not in self._warned):
            self._warned.add(text)
            self._log.add_warning(text)

    def _report_skip(self) -> None:
        """Warn if another node's change may have undone the skipped write, or changed its input."""
        self._ctx.log("Skipped what an earlier attempt of this run has written.")
        depends = self._effects.reads_stored or self._effects.is_opaque
        others = {
            f'"{write.before}" has changed the database again.': None
            for write in self._log.latest.values()
            if write.file == self._store and write.node != self._ctx.id
            if write.part == "altered:" or (depends and write.part == "added:")
        }
        skip = f'The node "{self._name}" skipped what an earlier attempt wrote.'
        lines = [skip, *others, "Check that no rows are missing."]
        if others and (text := "\n".join(lines)) not in self._warned:
            self._ctx.log(" ".join(lines), level="warn")
            self.add_warnings([text])  # the run shows each line once, however many nodes add it

    def _mark_changes(self) -> None:
        """Let the nodes that follow in this attempt know how the database has changed."""
        effects = self._effects
        parts = [
            "altered:" if effects.alters or effects.is_opaque else "added:",
            *(f"updated:{table}" for table in effects.updated),
            *(f"emptied:{table}" for table in effects.emptied),
        ]
        for part in parts:
            if (self._ctx.id, self._store, part) not in self._log.latest:
                self._record(part, _MARK)

    def _has(self, change: str, table: str, *, by_other: bool = False) -> bool:
        """Return whether any node has made this kind of change to a table in this attempt."""
        key = self._store, f"{change}:{table}"
        nodes = {node for node, *rest in self._log.latest if tuple(rest) == key}
        return bool(nodes - {self._ctx.id} if by_other else nodes)

    def _record(self, part: str, rows: str, id: str = "") -> None:
        log, name = self._log, "" if id else self._name
        log.add(Write(self._ctx.id, self._store, part, rows, name, id, is_nested=log.is_nested))

    def _was_reset(self) -> bool:
        """Return whether its tables lost rows in any attempt, or were updated in this one."""
        tables = self._effects.written
        if ANY_TABLE in tables:  # a part without a colon names a table that lost rows
            tables = {part for _, part in self._log.parts if part and ":" not in part}
        return any(
            (self._store, table) in self._log.parts or self._has("updated", table, by_other=True)
            for table in (*tables, ANY_TABLE)
        )

    async def _calls_writing_function(self, connection: Connection) -> bool:
        """Return whether a query calls a function of the user's that the server allows to write."""
        query, names = _WRITING_FUNCTIONS.get(self.database.dialect), self._effects.functions
        if not (query and names):
            return False
        try:
            [result] = await connection.run(query, [Arguments({"names": sorted(names)}, None)])
        except SqlError as error:
            if error.fault != "row":  # it says nothing about the function
                raise
            return True
        return result.count > 0

    @cached_property
    def _can_skip(self) -> bool:
        """Return False if later nodes need its result or its deletions, or if it stores events."""
        last = parse_script(self._sql, dialect := self.database.dialect).statements[-1:]
        returns = any(x.may_only_read or "returning" in words_of(x.text, dialect) for x in last)
        if self._effects.deleted or (returns and not self.database.table):
            return False
        sources = (node.config for node in self._ctx.upstream().values() if not node.senders)
        return not any(source and source.listens_or_repeats() for source in sources)


def _digest(message: Bound) -> str:
    """Return a hash of the values that the SQL uses, whatever the order of their rows."""
    hashes = (hashlib.sha256(repr(row).encode()).digest() for row in _rows(message))
    return f"{sum(map(int.from_bytes, hashes)):x}"


def _rows(message: Bound) -> Iterator[Any]:
    yield from message.rows
    for table in message.tables:
        yield table.name, table.columns
        if hasattr(table.data, "to_batches"):
            yield from (row for batch in table.data.to_batches(10_000) for row in batch.to_pylist())
        else:
            yield from table.data
