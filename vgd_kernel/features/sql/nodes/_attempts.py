"""Lets a job's retry skip the writes that an earlier attempt has committed."""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import re
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any

from vgd_kernel.features.sql.incoming import Bound, bind
from vgd_kernel.features.sql.model import Arguments, Database, Result
from vgd_kernel.features.sql.statements import changed_tables, parse_script
from vgd_kernel.model import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.runtime.append_log import AppendLog, Write, warn_of_repeat
from vgd_kernel.model.runtime.platform_context import platform

_MERGES = re.compile(r"(?i)\b(conflict|duplicate key|or replace|ignore)\b")
_ACCUMULATES = re.compile(  # SET n = n + 1
    r"""(?i)(?:\bset|\bupdate|,)\s*(?:\w+\.)?["`]?(\w+)["`]?\s*=(?=[^=;]*[-+*/|])"""
    r"(?:(?!\bwhere\b)[^=;])*?(?<![:\w])(?<!excluded\.)(?<!values\()\1\b"
)


class Attempts:
    """Records a node's writes in the log of a job's run, and finds those of earlier attempts.

    Values that were sent before get their earlier ID, so the database decides whether it has them.
    """

    def __init__(self, ctx: Context, database: Database, sql: str) -> None:
        self._ctx, self._database, self._sql = platform(ctx), database, sql
        self._log = AppendLog([], is_repeat=False)
        with contextlib.suppress(PlatformError, KeyError):  # the run has no log
            self._log = ctx.service(AppendLog)
        self._earlier: dict[str, list[Write]] = {}
        for write in (each for each in self._log.unmatched if each.node == ctx.id):
            self._earlier.setdefault(write.rows, []).append(write)
        self._targets, self._cleared = changed_tables(f"{database.setup};{sql}", database.dialect)
        inserts = "insert" in sql.lower() and not _MERGES.search(sql)
        self._adds = inserts or bool(_ACCUMULATES.search(sql))
        if database.table:
            self._targets = {database.table.lower().rpartition(".")[2]}
            self._cleared |= self._targets if database.if_exists == "replace" else set()
            self._adds = database.if_exists == "append"
        self._store = f"sql:{database.engine}:{database.file}"
        self._is_lasting = self._log.is_job and bool(database.file or database.engine == "server")
        self._unrecorded = set(self._cleared)
        self._reused, self._warned = set[str](), set[str]()

    async def before(self, values: Sequence[Arguments], ids: list[str]) -> list[str]:
        """Record a transaction before it begins, and return its IDs for *Exactly once*."""
        while self._is_lasting and self._unrecorded:
            self._record(self._unrecorded.pop(), "cleared", "")
        if not (ids and self._is_lasting and self._can_skip):
            return ids
        script = parse_script(self._sql, self._database.dialect)
        digests = (_digest(bind(script, each, self._database)) for each in values)
        for at, rows in enumerate(await asyncio.to_thread(list[str], digests)):
            if (same := self._earlier.get(rows)) and not self._was_cleared():
                self._log.reach(write := same.pop(0))
                ids[at] = write.after
                self._reused.add(write.after)
            else:
                self._record("", rows, ids[at])
        return ids

    def after(self, ids: Sequence[str], results: Sequence[Result]) -> None:
        """Report what was skipped, and warn if rows may have been added again."""
        pairs = list(zip(ids or [""] * len(results), results, strict=True))
        if any(each.is_repeat and id in self._reused for id, each in pairs):
            self._ctx.log("Skipped what an earlier attempt of this run has written.")
        is_new = any(each.changed and id not in self._reused for id, each in pairs)
        if not (is_new and self._is_lasting and self._adds) or self._targets & self._cleared:
            return
        if not (ids and self._can_skip) or any(self._earlier.values()) or self._log.is_incomplete:
            target, node = self._database.table or "a database", self._ctx.name or self._ctx.id
            warn_of_repeat(self._ctx, f'added the same rows to {target} in the node "{node}"')

    def add_warnings(self, warnings: Sequence[str]) -> None:
        """Add warnings about changed values to the job's run, since nobody watches its log."""
        for text in (each for each in warnings if each not in self._warned):
            self._warned.add(text)
            self._log.add_warning(text)

    def _record(self, table: str, rows: str, id: str) -> None:
        log = self._log
        log.add(Write(self._ctx.id, self._store, table, rows, "", id, is_nested=log.is_nested))

    def _was_cleared(self) -> bool:
        """Return whether any sql node of the run has deleted rows from this node's tables."""
        return any((self._store, table) in self._log.parts for table in self._targets)

    @cached_property
    def _can_skip(self) -> bool:
        """Return False if later nodes need its result or its deletions, or if it stores events."""
        last = parse_script(self._sql, self._database.dialect).statements[-1:]
        returns = any(x.may_only_read or re.search(r"(?i)\breturning\b", x.text) for x in last)
        if self._cleared or (returns and not self._database.table):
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
