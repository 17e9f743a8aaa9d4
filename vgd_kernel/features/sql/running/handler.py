"""Runs an sql node's transactions, and reports its status and warnings."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from datetime import datetime
from functools import cache, partial
from itertools import compress, takewhile
from typing import TYPE_CHECKING, Any, Literal, cast

from vgd_kernel.features.sql.drivers.grouping import can_group, is_one_row
from vgd_kernel.features.sql.model import NO_RECORD, Arguments, AskModel, Database, Result, SqlError
from vgd_kernel.features.sql.running.attempts import Attempts
from vgd_kernel.features.sql.running.batches import Batches
from vgd_kernel.features.sql.running.empty_tables import as_blank, has_unknown_columns
from vgd_kernel.features.sql.running.input_tables import InputTables
from vgd_kernel.features.sql.running.inputs import run_script, stored_types, typed_payload
from vgd_kernel.features.sql.running.models import SqlModels
from vgd_kernel.features.sql.running.opening import guarded, located, open_database
from vgd_kernel.features.sql.running.replacements import replacements_of
from vgd_kernel.features.sql.running.startup import (
    find_fault,
    register_table,
    register_writer,
    warn_of_settings,
)
from vgd_kernel.features.sql.writing.incoming import is_table
from vgd_kernel.features.sql.writing.losses import losses
from vgd_kernel.features.tables.empty_lists import UNKNOWN_COLUMNS
from vgd_kernel.features.tables.json_columns import notes_in
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.message import POSTPONED, SENDER, SERIES
from vgd_kernel.toolkit.llm.models import EmbeddingChoice, chat_client
from vgd_kernel.toolkit.python.code_analysis import quoted_paths
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.circuits import Attempt, Circuits
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.confinement import Policy, policy_of

if TYPE_CHECKING:
    from vgd_kernel.features.sql.nodes.sql import Sql
    from vgd_kernel.features.sql.running.increments import Increments
    from vgd_kernel.features.sql.running.outbox import WriteOutbox
    from vgd_kernel.features.tables.incremental.deletions import Deletions

Outcome = Result | Exception

_LAST_PART = "Each part of the sequence replaces the table, so only the last remains. Join them."
_NO_RECORD = "Cannot record its appends in vgd_message_ids, so a retry cannot skip them: {}"
_LOCAL_TIME = (
    'Column "{name}" has no time zone, so "{type}" takes it as this machine\'s local time, and may '
    "shift it to UTC. To send its clock time, CAST it AS TEXT (in MariaDB, AS CHAR)."
)
_JSON_WRITERS = frozenset(
    {"file", "http request", "http response", "json", "mqtt out", "websocket out", "yaml"}
)


MIN_GROUP = 8
"""The number of messages that are prepared after one has failed."""


class Handler:
    """A running sql node. The first message opens its database."""

    def __init__(self, node: Sql, ctx: Context) -> None:
        self._node, self._ctx, self._sql = node, ctx, node.statements()
        policy = policy_of(ctx, node.sandbox)
        self._attempts = Attempts(ctx, _database_of(node, ctx, policy), self._sql)
        database = self._database = self._attempts.database
        register_table(database, ctx)

        choice = ctx.shared(node.embeddings) if node.embeddings else EmbeddingChoice()
        models = SqlModels(ctx.service, choice, self._complete)
        self._connect = partial(open_database, policy=policy, service=ctx.service)
        self._connection = self._connect(database, models.ask)
        ctx.on_close(self._connection.close)

        # a connection's thread inherits the directory, for files that a query names
        paths = list(quoted_paths(f"{node.setup}\n{node.query}"))
        folder = folder_of(ctx.service)
        warn_of_settings(database, ctx, folder.path, paths)
        self._circuits = Circuits(ctx) if database.engine == "server" else None
        run: Callable[[Sequence[Message]], Awaitable[Sequence[Outcome]]] = self._run_with_status
        if recorder := recorder_of(ctx):
            from vgd_kernel.features.sql.running.datasets import SqlDatasets  # only for jobs

            base = str(folder.path.absolute())
            run = SqlDatasets(recorder, self._connection, database, self._sql, base).recording(run)
        self._run_in_folder = folder.wrap(run) if node.uses_folder() else run
        size = node.batch_size if node.transaction == "batch" else None
        self._outbox = self._start_outbox(models.ask)
        transact = self._outbox.transact if self._outbox else self._transact
        self._batches = Batches(ctx, transact, size, node.wait_s)
        self._inputs = InputTables(ctx, names) if (names := node.table_names()) else None
        self.is_grouping = (
            node.transaction == "message"
            and self._inputs is None
            and not (node.exactly_once and self._attempts.is_recording)
            and can_group(self._sql, database)
        )

        self._increments: Increments | None = None
        if node.since:
            from vgd_kernel.features.sql.running import increments

            self._increments = increments.Increments(node, ctx, database)
            if node.ignores_message():
                run_alone = partial(self._connection.run, values=[Arguments(None, None)])
                self._increments.offer_keys(run_alone)
        self._deletions: Deletions | None = None
        if node.if_deleted != "keep":
            from vgd_kernel.features.tables.incremental import deletions

            self._deletions = deletions.Deletions(ctx, database.key_columns, node.if_deleted)

        self._replacements = cache(partial(replacements_of, node, ctx))

        self._has_failed = False
        self._logged: set[str] = set()
        self._group_limit: int | None = None
        self._failed_series, self._failed_position = "", 0
        self._shown_count = -1
        self._schema: int | None = None
        self._stored_types: Mapping[str, str] = {}
        self._is_copied = cache(partial(_is_copied, ctx))
        self._json_writer = cache(partial(_json_writer, ctx))
        self._is_checked, self._in_order = asyncio.Event(), asyncio.Lock()
        if database.engine == "server":  # it may come up later
            self._is_checked.set()
        else:
            register_writer(database, ctx)
            ctx.report_starting("checking its database")
            ctx.spawn(folder.wrap(self._check)())

    def _start_outbox(self, ask: AskModel) -> WriteOutbox | None:
        """Return the outbox in which a deployment's writes wait for their server."""
        deliveries = platform(self._ctx).deliveries
        if not (self._database.engine == "server" and deliveries and deliveries.is_available):
            return None
        from vgd_kernel.features.sql.running.outbox import WriteOutbox, Writer

        writer = Writer(
            database=self._database,
            connection=self._connection,
            sql=self._sql,
            is_exactly_once=self._node.exactly_once,
            waits_in_outages=self._node.on_outage == "wait",
            run_each=self._run_each,
            transact=self._transact,
            finish=self.finish,
            connect=lambda database: self._connect(database, ask),
        )
        return WriteOutbox(self._ctx, writer)

    async def receive(self, msg: Message) -> Message | None:
        if self._inputs is None:
            return await self._answer(msg)
        with self._inputs.adding(msg) as merged:
            return await self._answer(merged) if merged else None

    async def _answer(self, msg: Message) -> Message | None:
        if self._node.transaction == "message":
            [outcome] = await self.process([msg])
            return self.finish(msg, outcome)
        try:
            return self.finish(msg, await self._batches.join(msg))
        finally:
            msg.pop(SENDER, None)

    def can_join(self, msg: Message) -> bool:
        """See `GroupWork`, as for `process` and `finish`."""
        return is_one_row(msg.get("payload")) and is_one_row(msg.get("params"))

    async def process(self, msgs: Sequence[Message]) -> Sequence[Outcome | None]:
        if postponed := [None for _ in takewhile(self._follows_failure, msgs)]:
            return postponed
        outcomes = await (self._outbox.run_each(msgs) if self._outbox else self._run_each(msgs))
        for msg, outcome in zip(msgs, outcomes, strict=False):
            if isinstance(outcome, Exception) and SERIES in msg and not self._follows_failure(msg):
                self._failed_series, self._failed_position = msg[SERIES]
        return outcomes

    def _follows_failure(self, msg: Message) -> bool:
        series, position = msg.get(SERIES, ("", 0))
        return bool(series == self._failed_series and position > self._failed_position)

    def finish(self, msg: Message, outcome: Outcome | None) -> Message | None:
        msg.pop(SENDER, None)
        msg.pop(SERIES, None)
        if outcome is None:
            msg[POSTPONED] = True
            return None
        if isinstance(outcome, Exception):
            raise outcome
        return self._output(msg, outcome)

    async def _run_each(self, msgs: Sequence[Message]) -> Sequence[Outcome]:
        """Return the outcomes of the first messages, at least one. The others have not run."""
        msgs = msgs[: self._group_limit]
        group = list(takewhile(self.can_join, msgs)) if self.is_grouping and msgs[1:] else []
        outcomes: Sequence[Outcome]
        try:
            outcomes = await self._run_in_folder(group or msgs[:1])
        except Exception as error:  # noqa: BLE001 - reported with its message
            outcomes = [error]
        # A bad row ends its group, whose rest was prepared in vain. So many would take ever longer.
        has_failed = any(isinstance(each, Exception) for each in outcomes[-1:])
        self._group_limit = max(MIN_GROUP, 2 * len(outcomes)) if has_failed else None
        return outcomes

    async def _transact(self, msgs: Sequence[Message]) -> list[Result]:
        """Run a batch or a sequence, which fails as a whole."""
        return cast("list[Result]", await self._run_in_folder(msgs))

    def _output(self, msg: Message, result: Result) -> Message:
        node = self._node
        if is_blank := has_unknown_columns(result.columns):
            result = as_blank(result)
        for text in (*result.type_warnings, *_local_times(result.rows, self._json_writer())):
            self._log_once(text, "warn")
        for text in result.notes:
            self._log_once(text, "info")
        is_load = not (result.columns or is_blank) and (node.table or is_table(msg.get("payload")))
        if result.is_repeat and self._attempts.is_recording:
            self._shown_count = -1
            self._ctx.status("green", "dot", "already written")
        elif is_load and result.changed != self._shown_count:  # its output has no rows to count
            self._shown_count = result.changed
            rows = "row" if result.changed == 1 else "rows"
            self._ctx.status("green", "dot", f"{result.changed:,} {rows} written")
        msg["payload"] = result.rows
        msg["sql"] = {"columns": result.columns, "count": result.count, "changed": result.changed}
        if result.json_notes:
            msg["sql"]["json"] = result.json_notes
        if is_blank:
            msg["sql"][UNKNOWN_COLUMNS] = True
        if node.exactly_once or result.is_repeat:
            msg["sql"]["repeat"] = result.is_repeat
        return msg

    async def _check(self) -> None:
        try:
            if cause := await find_fault(self._database, self._connect):
                self._has_failed = True
                self._ctx.status("red", "ring", "cannot open the database")
                self._ctx.report_fault(cause)
            else:
                self._ctx.report_ready()
        finally:
            self._is_checked.set()

    async def _run_with_status(self, msgs: Sequence[Message]) -> Sequence[Outcome]:
        if self._circuits is None:
            outcomes = await self._run(msgs)
        else:
            outcomes = await self._run_on_server(msgs, self._circuits)
        if self._has_failed and isinstance(outcomes[-1] if outcomes else None, Result):
            self._has_failed = False
            self._ctx.status()
            if self._circuits is None:
                self._ctx.report_ready()
        return outcomes

    async def _run_on_server(
        self, msgs: Sequence[Message], circuits: Circuits
    ) -> Sequence[Outcome]:
        with circuits.attempt(self._database.address) as attempt:
            try:
                outcomes = await self._run(msgs)
            except SqlError as error:
                self._note_failure(error, attempt)
                raise
            if outcomes and isinstance(last := outcomes[-1], SqlError):
                self._note_failure(last, attempt)
            return outcomes

    def _note_failure(self, error: SqlError, attempt: Attempt) -> None:
        attempt.is_alive = not error.is_unanswered
        if not attempt.is_alive:
            self._has_failed = True
            self._ctx.status("red", "ring", "no connection")

    def _values_in(self, payload: Any) -> Any:
        """Return the values for the placeholders of a message without ``params``."""
        if (item := item_of(self._ctx)) is None or self._database.table:
            return payload
        from vgd_kernel.features.sql.running.item_values import with_item_values

        script = self._node._script()
        if script.keys and ("payload" in script.sources or self._inputs):
            return dict(item.variables)
        return with_item_values(payload, script.keys, item.variables)

    async def _run(self, msgs: Sequence[Message]) -> Sequence[Outcome]:
        sql, database, connection = self._sql, self._database, self._connection
        attempts = self._attempts
        values = []
        async with self._in_order:
            # in the lock, or a newcomer could pass those that are waking
            await self._is_checked.wait()
            replacements, target = self._replacements(), f"sql:{self._ctx.id}"
            is_increment = bool(
                replacements and await asyncio.to_thread(replacements.must_be_new, target)
            )
            for msg in msgs:
                payload = await typed_payload(self._ctx, msg, sql, database, connection, self._warn)
                keys = await self._deletions.source_keys(msg, payload) if self._deletions else ()
                params = msg["params"] if "params" in msg else self._values_in(payload)
                has_tables, notes = bool(self._inputs), notes_in(msg)
                values.append(Arguments(params, payload, has_tables, keys, notes, is_increment))
            once = self._node.exactly_once
            transaction = await attempts.before(connection, msgs, values, is_exactly_once=once)
        try:
            outcomes = await self._execute(values, transaction.ids)
        except Exception as error:
            attempts.after(transaction, [error] * len(values))
            if once or not (isinstance(error, SqlError) and error.code == NO_RECORD):
                raise
            attempts.can_record = False
            self._log_once(_NO_RECORD.format(error), "info")
            return await self._run(msgs)
        attempts.after(transaction, outcomes)
        results = [each for each in outcomes if isinstance(each, Result)]
        if not results:
            return outcomes
        if replacements and is_increment and any(each.changed for each in results):
            await asyncio.to_thread(replacements.claim, target)  # so the table was new
        has_result = [isinstance(each, Result) for each in outcomes]
        values = list(compress(values, has_result))
        for result in results:
            copied = result.json_warnings if self._is_copied() else ()
            texts = [text for text in result.warnings if text not in copied]
            if self._deletions:
                texts = list(map(self._deletions.with_reset_command, texts))
            self._warn(*texts)
        if database.if_exists == "replace" and any(map(_is_later_part, msgs)):
            self._warn(_LAST_PART)
        if database.table and any(each.changed for each in results):
            self._warn(*await self._losses(values, results[-1].schema))
        return outcomes

    async def _execute(self, values: Sequence[Arguments], ids: Sequence[str]) -> Sequence[Outcome]:
        sql, database, connection = self._sql, self._database, self._connection
        if self._increments:
            run = partial(run_script, connection, database, values=values, ids=ids)
            return [await self._increments.read(values[0], run)]
        if self._deletions:  # a pipeline writes only the row itself
            return await connection.run(sql, values, ids)
        if self._node.transaction == "message" and (values[1:] or is_one_row(values[0].payload)):
            return await connection.run_each(sql, values, ids)
        return await run_script(connection, database, sql, values, ids)

    async def _losses(self, values: Sequence[Arguments], schema: int) -> list[str]:
        """Return the warnings about the values that *Write to table* has changed."""
        database = self._database
        if schema != self._schema or not database.keeps_table:
            self._schema = schema
            with contextlib.suppress(VgdError):  # the rows are committed
                tables = await stored_types(self._connection)
                self._stored_types = tables.get(database.table.lower(), {})
        types = self._stored_types
        if documents := {name.lower() for each in values for name in each.json_notes}:
            # MariaDB reports its JSON columns as text
            types = {
                x: type for x, type in types.items() if x not in documents or "TEXT" not in type
            }
        texts = (text for x in values for text in losses(x.payload, types, database.dialect))
        is_small = self._node.transaction == "message" and is_one_row(values[0].payload)
        return list(texts) if is_small else await asyncio.to_thread(lambda: list(texts))

    def _warn(self, *texts: str) -> None:
        """Log warnings once, and add them to the job's run."""
        for text in texts:
            self._attempts.add_warnings([text])
            self._log_once(text, "warn")

    def _log_once(self, text: str, level: Literal["info", "warn"]) -> None:
        if text not in self._logged:
            self._logged.add(text)
            self._ctx.log(text, level=level)

    async def _complete(self, prompt: str) -> str:
        ctx = self._ctx
        client = chat_client(ctx, self._node.model)
        reply = await client.ask(ctx, [{"role": "user", "content": prompt}])
        if reply.is_truncated:  # not an error: a low limit is a common way to get one word
            ctx.status("yellow", "dot", "truncated answers")
            ctx.log(
                f"complete() returned an answer that was truncated: {reply.text[-80:]!r}. "
                'Increase "Maximum output tokens" in the chat model.',
                level="warn",
            )
        answer: str = reply.text
        return answer


def _database_of(node: Sql, ctx: Context, policy: Policy) -> Database:
    """Return the settings for this run, and request stable message IDs for *Exactly once*."""
    database = guarded(node, located(node.database(), ctx.service), policy, ctx.service)
    if not platform(ctx).has_time_limit:
        database = database.without_default_limits()
    if node.exactly_once:
        if database.engine == "server" and database.dialect != "postgresql":
            raise FlowError("Exactly once requires SQLite, DuckDB or a PostgreSQL server.")
        if (deliveries := platform(ctx).deliveries) is not None:
            deliveries.use_stable_ids()
    return database


def _json_writer(ctx: Context) -> str:
    """Return the type of a later node that may write the result as JSON, or ""."""
    reached = [ctx.id]
    for sender in reached:
        for id, config in platform(ctx).receivers(sender):
            if (type := builtin_type(config)) in _JSON_WRITERS:
                return type
            if id not in reached and type != "sql":
                reached.append(id)
    return ""


def _is_copied(ctx: Context) -> bool:
    """Return whether the result goes only to nodes that store its JSON documents unchanged."""

    def keeps_documents(config: Any) -> bool:
        if builtin_type(config) == "write table":
            return bool(config.partition_by) or config.path.endswith(".parquet")
        return builtin_type(config) == "sql" and bool(config.table)

    receivers = [config for _, config in platform(ctx).receivers(ctx.id)]
    return bool(receivers) and all(map(keeps_documents, receivers))


def _local_times(rows: Any, writer: str) -> Iterator[str]:
    """Yield a warning for each timestamp column that JSON takes as local time, as Node-RED does."""
    if not writer or not isinstance(rows, list) or not rows:
        return
    for name in rows[0]:
        first = next((row[name] for row in rows if row[name] is not None), None)
        if isinstance(first, datetime) and first.tzinfo is None:
            yield _LOCAL_TIME.format(name=name, type=writer)


def _is_later_part(msg: Message) -> bool:
    return isinstance(parts := msg.get("parts"), Mapping) and bool(parts.get("index"))
