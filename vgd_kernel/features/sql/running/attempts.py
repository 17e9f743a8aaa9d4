"""Lets a job's retry skip the writes that an earlier attempt has committed.

An append, and any write with *Exactly once*, commits an ID with its rows. Neither skipping nor
repeating a write is always right. So each causes a warning, unless it is known to leave the same
rows as a single attempt.
"""

import asyncio
import hashlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from secrets import token_hex
from typing import Any

from vgd_kernel.features.sql.model import Arguments, Connection, Database, Result, SqlError
from vgd_kernel.features.sql.statements.effects import (
    ANY_TABLE,
    Effects,
    created_kind,
    effects_of,
    is_same_table,
    may_be_same_table,
)
from vgd_kernel.features.sql.statements.splitting import parse_script, words_of
from vgd_kernel.features.sql.writing.incoming import Bound, bind
from vgd_kernel.features.tables.row_hashes import row_hashes
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.message import SENDER, copy_id
from vgd_kernel.toolkit.runtime.append_log import (
    AppendLog,
    Write,
    event_test,
    job_log,
    warn_of_repeat,
)
from vgd_kernel.toolkit.runtime.buffering import derived_id
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.stable_ids import stable_id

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

_FAILED = "failed:"
"""The part of a mark that names a message whose write was rolled back."""

_STAGED = "staged:"
"""The part of a mark with a hash of what a node has written, which later SQL may read."""

_MANY_ROWS = 10_000
"""From this size on, a table is hashed by its columns, which takes a fraction of the time."""

_RECORDING_DIALECTS = ("sqlite", "duckdb", "postgresql")
"""In the others, a statement may commit an ID without its rows."""


@dataclass(slots=True)
class Transaction:
    """The writes of some messages, which are about to begin.

    Attributes:
        ids: For the database to record, one for each message; empty if it records none.
        entries: For each ID that a later attempt can reuse, its entry in the log.
        withdrawals: Take back the notes that the run has appended.
    """

    ids: list[str]
    entries: list[Write] = field(default_factory=list)
    withdrawals: list[Callable[[], None]] = field(default_factory=list)


class Attempts:
    """Records a node's writes in the log of a job's run, and finds those of earlier attempts.

    Values that were sent before get their earlier ID, so the database decides whether it has them.

    Attributes:
        can_record: The database can keep IDs for appends, as far as is known.
    """

    def __init__(self, ctx: Context, database: Database, sql: str) -> None:
        self._ctx, self.database, self._sql = platform(ctx), database, sql
        self._write_id = partial(_write_id, ctx, stable_id(ctx))
        self._log = log = job_log(ctx) or AppendLog([], is_repeat=False)
        self._earlier: dict[str, list[Write]] = {}
        for write in log.unmatched:
            if write.node == ctx.id and write.rows != _MARK:
                self._earlier.setdefault(write.rows, []).append(write)
        # a retry from a node takes over the entries of the failed run, but resends its messages
        own, unmatched = [x for x in log.writes if x.node == ctx.id], set(log.unmatched)
        failed = {write.after for write in log.writes if write.part == _FAILED}
        self._resent = {
            (x.before, x.rows): x for x in own if x not in unmatched and x.before not in failed
        }
        self._postponed: dict[tuple[str, str], list[Write]] = {}
        self._store = f"sql:{database.engine}:{database.file}"
        self._server = derived_id(database.url.rpartition("@")[2])
        is_stored = bool(database.file or database.engine == "server")
        self._has_attachment = log.is_job and "attach" in self._words(f"{database.setup}\n;{sql}")
        self._is_lasting = log.is_job and (is_stored or self._has_attachment)
        self._is_lasting &= not database.read_only
        if self._is_lasting and is_stored and ctx.state.get(_SET_UP):
            self.database = replace(database, is_resumed=True)
        self.can_record = is_stored and database.dialect in _RECORDING_DIALECTS
        self._effects = Effects()  # only a job needs them, so they are found in `before`
        self._name, self._is_event = self._ctx.label, event_test(ctx)
        self._has_begun, self._staged = False, 0
        self._repeated_targets = set[str]()
        self._earlier_marks = [x for x in log.writes if x.rows == _MARK and x.part != _FAILED]
        self._reused, self._warned, self._marked = set[str](), set[str](), set[str]()

    @property
    def is_recording(self) -> bool:
        """Whether `before` logs the IDs that it gets, so that it must see each only once."""
        return self._is_lasting

    async def before(
        self,
        connection: Connection,
        msgs: Sequence[Message],
        values: Sequence[Arguments],
        *,
        is_exactly_once: bool,
    ) -> Transaction:
        """Record a transaction before it begins. Pass its outcomes to `after`."""
        ids = [self._write_id(msg) for msg in msgs] if is_exactly_once else []
        transaction = Transaction(ids)
        if not self._is_lasting:
            return transaction
        if not self._has_begun:
            await self._begin(connection)
        are_events = all(map(self._is_event, msgs))
        is_skippable = self._can_skip and (is_exactly_once or self._is_guarded)
        digests: list[str] = []
        if not are_events and (is_skippable or self._feeds_insert):
            digests = await asyncio.to_thread(lambda: list(map(self._digest, values)))
        if digests and self._feeds_insert:
            self._staged += sum(int(derived_id(each), 16) for each in digests)
            self._record(_STAGED, _MARK, self._name, f"{self._staged:x}")
        if digests and is_skippable:
            staged = self._staged_before() if self._effects.reads_stored else ""
            for at, rows in enumerate(digests):
                message = ids[at] if ids else self._write_id(msgs[at])
                transaction.entries.append(self._entry(message, rows + staged, is_exactly_once))
            transaction.ids = [entry.after for entry in transaction.entries]
        self._note_appends(transaction, are_events=are_events)
        return transaction

    async def _begin(self, connection: Connection) -> None:
        effects = self._effects = await asyncio.to_thread(effects_of, self._sql, self.database)
        effects.is_opaque |= await self._calls_writing_function(connection)
        self._has_begun = True
        self._repeated_targets = {
            table
            for table in effects.appended
            if self._log.has_appended(self._name, _shown(table)) and not self._was_emptied({table})
        }
        for earlier in self._earlier.values():  # as in a staging table, their rows may be gone
            earlier[:] = [x for x in earlier if not self._was_emptied(effects.written, x.time_s)]
        if self.database.is_resumed and self._has_temporary_table():
            self.add_warnings([_STARTS_EMPTY.format(self._name)])
        for table in effects.deleted:
            self._mark(table)

    @cached_property
    def _feeds_insert(self) -> bool:
        """Whether a later node may append rows that it selects from those that this one writes."""
        later = [node for node in self._ctx.downstream() if builtin_type(node) == "sql"]
        words = (set(self._words(getattr(node, "query", ""))) for node in later)
        return bool(self._effects.written) and any({"insert", "select"} <= x for x in words)

    @cached_property
    def _senders(self) -> list[str]:
        return sorted(self._ctx.upstream().keys() - {self._ctx.id})

    def _staged_before(self) -> str:
        """Return the hashes of the rows that earlier nodes have written in this attempt.

        The same SQL appends other rows if they differ, so it must not be skipped then.
        """
        marks = (self._log.latest.get((id, self._store, _STAGED)) for id in self._senders)
        return "".join(f" {mark.after}" for mark in marks if mark)

    def _entry(self, message: str, rows: str, is_exactly_once: bool) -> Write:
        """Return the entry whose ID a message's write gets."""
        if postponed := self._postponed.get((message, rows)):
            return postponed.pop()
        if (same := self._earlier.get(rows)) and not self._has_changed_again():
            self._log.reach(entry := same.pop(0))
        elif (message, rows) in self._resent:
            entry = self._resent.pop((message, rows))
        else:  # unless Exactly once says so, messages with one _msgid are not the same
            return self._record("", rows, message, message if is_exactly_once else token_hex(16))
        self._reused.add(entry.after)
        return entry

    def _note_appends(self, transaction: Transaction, *, are_events: bool) -> None:
        """Tell the scheduler of the appends, except those that refill what was deleted."""
        is_guarded = are_events or (bool(transaction.entries) and not self._has_changed_again())
        is_new = not (transaction.entries and self._reused.issuperset(transaction.ids))
        for table in self._effects.appended:
            if any(self._names(mark, "", table) for mark in self._log.latest.values()):
                continue
            may_remain = self._log.is_incomplete or (
                any(self._earlier.values()) if is_guarded else table in self._repeated_targets
            )
            is_doubled = is_new and may_remain and not are_events
            note = partial(self._log.begin_append, self._name, _shown(table))
            transaction.withdrawals.append(note(is_guarded=is_guarded, is_doubled=is_doubled))

    def _has_temporary_table(self) -> bool:
        setup = parse_script(self.database.setup, dialect := self.database.dialect)
        creators = (x for x in setup.statements if created_kind(x, dialect) == "temp")
        return any("table" in words_of(each.text, dialect) for each in creators)

    def _digest(self, arguments: Arguments) -> str:
        """Return a hash of what a message writes."""
        script, payload = parse_script(self._sql, self.database.dialect), arguments.payload
        takes_table = self.database.table or ("payload" in script.sources and not script.keys)
        if takes_table and hasattr(payload, "shape") and len(payload) >= _MANY_ROWS:
            return _table_digest(payload)
        try:
            return _digest(bind(script, arguments, self.database))
        except FlowError:  # its own write reports that, and not those of its group
            return "invalid"

    def after(self, transaction: Transaction, outcomes: Sequence[Result | Exception]) -> None:
        """Report what was skipped, and warn if skipping or repeating may have been wrong.

        Args:
            outcomes: Those of the first messages. The others have not run.
        """
        if not self._is_lasting:
            return
        self._withdraw_unwritten(transaction, outcomes)
        ids = transaction.ids or [""] * len(outcomes)
        pairs = [(id, x) for id, x in zip(ids, outcomes, strict=False) if isinstance(x, Result)]
        if not pairs:
            return
        if self.database.setup.strip():
            self._ctx.state[_SET_UP] = True
        if any(each.is_repeat and id in self._reused for id, each in pairs):
            self._report_skip()
        effects, executed = self._effects, [each for _, each in pairs if not each.is_repeat]
        has_changed = any(effects.is_opaque or each.changed for each in executed)
        if has_changed or (executed and effects.deleted):
            self._mark_changes()
        is_emptied = effects.written and all(
            any(self._names(mark, "emptied", table) for mark in self._log.latest.values())
            for table in effects.written
        )
        is_new = has_changed and any(id not in self._reused for id, _ in pairs)
        if not (is_new and (effects.is_opaque or (effects.adds and not is_emptied))):
            return
        if not transaction.entries or any(self._earlier.values()) or self._log.is_incomplete:
            tables = sorted(effects.written - {ANY_TABLE})
            target = ", ".join(f'"{x}"' for x in tables) or "a database"
            effect = f"added the same rows or made the same change to {target}"
            warn_of_repeat(self._ctx, f'{effect} in the node "{self._name}"')

    def _withdraw_unwritten(
        self, transaction: Transaction, outcomes: Sequence[Result | Exception]
    ) -> None:
        """Take back what `before` has logged for the writes that have certainly added nothing."""
        for at, entry in enumerate(transaction.entries):
            outcome = outcomes[at] if at < len(outcomes) else None
            if outcome is None or getattr(outcome, "fault", "") == "unknown":  # it may come again
                self._postponed.setdefault((entry.before, entry.rows), []).append(entry)
            elif not (self._may_have_written(outcome) or entry.after in self._reused):
                self._log.withdraw(entry)
                self._log.add(Write("", self._store, _FAILED, _MARK, "", entry.before))
        if not any(self._may_have_written(x) and not _is_repeat(x) for x in outcomes):
            for withdraw in transaction.withdrawals:
                withdraw()

    def _may_have_written(self, outcome: Result | Exception) -> bool:
        if isinstance(outcome, Result):
            return bool(outcome.changed or outcome.is_repeat or self._effects.is_opaque)
        if isinstance(outcome, SqlError):
            return outcome.fault == "unknown"
        return not isinstance(outcome, MessageError)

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
        for mark in self._marks(self._earlier_marks, ""):
            others[f'"{mark.before}" has deleted rows that it may have written.'] = None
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
            self._mark(part)

    def _mark(self, part: str) -> None:
        """Log a change once. A part without a colon names a table that may lose rows."""
        if part not in self._marked:
            self._marked.add(part)
            self._record(part, _MARK, self._name, self._server)

    def _record(self, part: str, rows: str, before: str, after: str) -> Write:
        log = self._log
        write = Write(self._ctx.id, self._store, part, rows, before, after, is_nested=log.is_nested)
        if item := item_of(self._ctx):
            write = replace(write, item=item.key)
        log.add(write)
        return write

    def _names(self, mark: Write, change: str, table: str) -> bool:
        """Return whether an entry is certain to mark a change of this very table."""
        kind, _, name = mark.part.rpartition(":")
        is_here = (mark.file, mark.after) == (self._store, self._server)
        return is_here and kind == change and is_same_table(name, table)

    def _marks(self, entries: Iterable[Write], change: str) -> list[Write]:
        """Return the marks of a kind of change that may concern the tables that it writes."""
        return [
            mark
            for mark in entries
            if mark.file == self._store and mark.rows == _MARK
            for kind, _, name in [mark.part.rpartition(":")]
            if kind == change and any(may_be_same_table(name, x) for x in self._effects.written)
        ]

    def _was_emptied(self, tables: set[str], after_s: float = 0) -> bool:
        """Return whether an earlier attempt has removed all rows of some tables."""
        marks = [mark for mark in self._earlier_marks if mark.time_s > after_s]
        return bool(tables) and all(
            any(self._names(mark, "emptied", table) for mark in marks) for table in tables
        )

    def _has_changed_again(self) -> bool:
        """Return whether another step of this attempt has deleted or updated rows of its tables."""
        latest = self._log.latest.values()
        updates = (mark for mark in self._marks(latest, "updated") if mark.node != self._ctx.id)
        return bool(self._marks(latest, "")) or any(updates)

    def _words(self, sql: str) -> Sequence[str]:
        return words_of(sql, self.database.dialect)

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
        """Return False if later nodes need its result or its deletions."""
        last = parse_script(self._sql, self.database.dialect).statements[-1:]
        returns = any(x.may_only_read or "returning" in self._words(x.text) for x in last)
        return not (self._effects.deleted or (returns and not self.database.table))

    @property
    def _is_guarded(self) -> bool:
        """Whether it appends, and an ID can be committed with the rows."""
        # DuckDB writes to one database per transaction, and SET TRANSACTION must come first
        is_alone = self._has_attachment and self.database.engine == "duckdb"
        is_alone |= tuple(self._words(self._sql)[:2]) == ("set", "transaction")
        return bool(self._effects.appended) and self.can_record and not is_alone


def _write_id(ctx: Context, node: str, msg: Message) -> str:
    """Return the ID that *Exactly once* records. Databases store it, so it must never change."""
    id = copy_id(msg) if msg.get("_msgid") else ctx.new_id()
    parts = node, msg.get(SENDER, ""), id
    return derived_id(*parts) + derived_id(*reversed(parts))


def _shown(table: str) -> str:
    return "a database" if table == ANY_TABLE else table


def _is_repeat(outcome: Result | Exception) -> bool:
    return isinstance(outcome, Result) and outcome.is_repeat


def _table_digest(table: Any) -> str:
    """Return a hash of a DataFrame or an Arrow table, whatever the order of its rows."""
    frame = table if hasattr(table, "itertuples") else table.to_pandas()
    hashes = row_hashes(
        frame.reset_index(allow_duplicates=True) if any(frame.index.names) else frame
    )
    return hashlib.sha256(repr((list(frame), int(hashes.sum()))).encode()).hexdigest()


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
