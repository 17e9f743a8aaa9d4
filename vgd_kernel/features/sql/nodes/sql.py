"""The sql node: runs SQL in SQLite, DuckDB or on a database server.

This module also has its form preview, transaction batching, database check and model calls.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cache, cached_property, lru_cache, partial
from itertools import repeat
from pathlib import Path
from typing import Any, ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.documents.model import Embedder, EmbeddingChoice, Vectors
from vgd_kernel.features.sql.incoming import is_table
from vgd_kernel.features.sql.losses import losses
from vgd_kernel.features.sql.model import (
    Arguments,
    AskModel,
    Connection,
    Database,
    Databases,
    Engine,
    IfExists,
    Output,
    Purpose,
    Result,
    SqlError,
)
from vgd_kernel.features.sql.nodes._attempts import Attempts
from vgd_kernel.features.sql.nodes._comparisons import dropped_rows, mismatches, suspects
from vgd_kernel.features.sql.nodes._empty_tables import as_blank, has_unknown_columns
from vgd_kernel.features.sql.nodes._inputs import (
    InputTables,
    run_script,
    sampled_tables,
    stored_types,
    typed_payload,
)
from vgd_kernel.features.sql.results import NOTICES, RETURNED_AS
from vgd_kernel.features.sql.statements import Script, parse_script
from vgd_kernel.features.tables.empty_lists import UNKNOWN_COLUMNS
from vgd_kernel.model import (
    Context,
    Label,
    Message,
    NodeSpec,
    Phrase,
    Receive,
    code_field,
    config_field,
    text_field,
)
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.context import Timer
from vgd_kernel.model.errors import FlowError, MessageError, VgdError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.message import SENDER
from vgd_kernel.model.node import FindService
from vgd_kernel.model.python.code_analysis import database_access, quoted_paths
from vgd_kernel.model.python.libraries import import_failure
from vgd_kernel.model.runtime.buffering import derived_id
from vgd_kernel.model.runtime.circuits import Circuits
from vgd_kernel.model.runtime.folders import Input, absolute_file, folder_of, inputs_named
from vgd_kernel.model.runtime.platform_context import platform
from vgd_kernel.model.security.confinement import (
    SANDBOX_TYPE,
    TRUSTED,
    Policy,
    Sandboxes,
    policy_of,
    sandbox_field,
)
from vgd_kernel.model.security.credentials import NodeWithCredentials
from vgd_kernel.model.security.guard import Reach, guard_of
from vgd_kernel.model.services import ConfigNodes

_EMBEDDED = {"engine": ["sqlite", "duckdb"]}
_LAST_PART = "Each part of the sequence replaces the table, so only the last remains. Join them."
_COPY_SKIPPED = (
    "Skipped a message whose ID was written before. It may be a copy from another branch that "
    "merges before this node. To write every copy, wire each branch directly to this node."
)
_BY_VALUES = (
    "Branches merge before this node, so Exactly once compares values too: a redelivered message "
    "with other values, such as a new timestamp, is written again. Wire each branch directly here."
)
_LOCAL_TIME = (
    'Column "{name}" has no time zone, so "{type}" takes it as this machine\'s local time, and may '
    "shift it to UTC. To send its clock time, CAST it AS TEXT (in MariaDB, AS CHAR)."
)
_JSON_WRITERS = frozenset(
    {"file", "http request", "http response", "json", "mqtt out", "websocket out", "yaml"}
)
_SETS_NOTHING = "A read-only node skips its setup, including SET and USE. Qualify the table names."
_SETS = re.compile(r"(?i)(^|;)\s*(set|use)\s")
_GENERATED = re.compile(r"[0-9a-f]{16}")
_DEFAULT_QUERY = "SELECT 1 AS one"

PREVIEW_ROWS = 20
PREVIEW_S = 10.0
PREVIEW_CHARACTERS = 200

MAX_MESSAGES = 10_000
"""Maximum number of messages in one transaction."""

Transact = Callable[[Sequence[Message]], Awaitable[list[Result]]]

DRY_RUN_S = 2.0
"""Time limit for the setup's dry run, which delays the first message. A timeout is no fault."""

Open = Callable[[Database, AskModel], Connection]

_writers: list[str] = []
"""The file of each running sql node of this process that may write."""

MODEL_BATCH = 32
"""Strings per model batch. Cancellation is possible between batches."""


_CHANGES = re.compile(r"(?i)\b(insert|update|delete|create|drop|alter|merge|replace\s+into)\b")
_DATA_FILE = re.compile(
    r"(?i)\b(?:(?:from|join)\s+|(?:read_\w+|parquet_scan)\s*\(\s*)'([^']+\.\w+)'"
)

_parsed = lru_cache(maxsize=1024)(parse_script)
"""For the engine's questions about a node, which it repeats for each later step."""


class Sql(NodeWithCredentials):
    """Runs SQL in SQLite, in DuckDB or on a database server, for each message.

    A server is named by its SQLAlchemy URL, which is stored as a secret:
    `postgresql://USER:PASSWORD@HOST/NAME`, or `mysql://…` for MariaDB and MySQL. Other servers need
    their driver installed, and are not tested. In code, write the password as `${secret:NAME}`,
    and store it with `vgd secret set NAME`.

    **Input**: values come from `msg.params`, or else from `payload`, and never become part of the
    SQL. `:name` takes them from an object, `?` from a list; a single placeholder also takes a
    single value. With `:name`, a list of objects or a DataFrame runs the SQL once for each row.
    Quote a name with spaces: `:"Unit Price"`. Write PostgreSQL's operator `?` as `??`.
    `IN :ids` takes a list. Elsewhere a list is JSON, or an array where the database expects one.

    **Tables**: `SELECT * FROM payload` queries the incoming table. For several, send an object of
    tables, or wire them to the input and list the names of their nodes (or their `msg.topic`) in
    **Input tables**. Further steps may follow such a node. A name that a stored table also has is
    an error. **Write to table** stores the payload in bulk instead of running SQL, and creates the
    table if needed. Both work in SQLite, DuckDB, PostgreSQL, MariaDB and MySQL.

    **Several inputs**: SQL without placeholders and incoming tables treats its wires as
    dependencies, unless the flow listens or repeats. It runs once, after all its inputs have
    finished, and not if one has failed. Without an input wire, it starts when you run the flow if
    a later step waits for it, as a join does, or if the flow has no other source.

    **Output**: `payload` has the rows of the last statement; `msg.sql` has `columns`, `count` and
    `changed`. In a list of rows, decimals are numbers, a `DATE` is ISO text and intervals are
    seconds. A DataFrame keeps dates, and integers beside NULLs. Its decimals are floats, unless
    they are too large for that, an incoming table has decimals, or **Exact decimals** is on.
    The node warns of common changes to values, which *SQL and models on tables* lists.

    **A transaction** spans all statements for one message, for a batch (when it is full, or after
    **Maximum wait**) or for a whole sequence. Messages are sent on once it is committed. When it
    fails, it is rolled back and each of its messages goes to *catch*. Exceeding the row limit or
    the timeout also fails it, with `msg.error.code` `sql-rows` or `sql-time`. MariaDB and
    MySQL also commit at each `CREATE`, `ALTER`, `DROP` or `TRUNCATE`.

    **Exactly once**: a deployment may deliver a message again after a crash. With this option the
    node records each `_msgid` in the table `vgd_message_ids`, in the message's own transaction, for
    30 days. A duplicate is not written; it is sent on without rows and with `msg.sql.repeat`. This
    works in SQLite, DuckDB and PostgreSQL. In a deployment, copies of a message on branches that
    merge earlier are told apart by their values. A job's retry skips what an earlier attempt wrote.

    **At startup** SQLite and DuckDB are checked, with a dry run of the setup. If that fails, a
    deployment is degraded until a message succeeds. A server is first contacted by a message.

    **Read-only** is enforced by SQLite, DuckDB, PostgreSQL, MySQL and Oracle; on other servers use
    a read-only account. It skips the setup, unless the database is in memory.

    **Models and vectors**, in SQLite and DuckDB:

    - `embed(text)`: the embedding of a string
    - `similar(column, text)`: from -1 to 1, how close a string or a stored vector is in meaning
    - `complete(prompt)`: the chat model's response, with one request per row
    - `CREATE VIRTUAL TABLE notes USING vec0(id INTEGER PRIMARY KEY, embedding FLOAT[384])` and
      `vec_distance_cosine(embedding, ?)`, with a list of numbers as the value. DuckDB makes an
      ordinary table of it, without `MATCH`.

    **In a sandbox** SQLite and DuckDB run in a sandboxed process, without `ATTACH`, extensions or
    file functions, and in memory unless the node type `sql` is allowed by name; a file can then be
    as large as the scratch folder. A server must be PostgreSQL on a host that the sandbox allows.

    The **preview** shows 20 rows. It makes no changes and does not call a chat model.
    """

    spec = NodeSpec(
        type="sql",
        category="storage",
        color="#DEB887",
        reaches="files, network",
        guarded=True,
        icon="database",
        summary=(Phrase("write to {table}, {if_exists}"), Phrase("{query}")),
        positional=("query",),
        labels=(Label("SQL on a server", {"engine": ["server"]}), Label("{file}")),
        modules=("apsw", "sqlite_vec"),
        extra="sql",
        tags=(
            "sqlite",
            "duckdb",
            "postgresql",
            "mysql",
            "database",
            "query",
            "vec0",
            "vector",
            "postgres",
            "mariadb",
            "db reader",
            "db writer",
            "db query",
        ),
        best_for=("database",),
        form={
            "engine": hint(
                labels={
                    "sqlite": "SQLite",
                    "duckdb": "DuckDB",
                    "server": "Server (URL under Credentials)",
                }
            ),
            "file": hint(
                description="Leave empty for an in-memory database that only this node uses.",
                when=_EMBEDDED,
            ),
            "query": hint(
                description=(
                    "Use :name or ? as placeholders. Values come from msg.params or the payload. "
                    "It is not used if Write to table is set, under Tables."
                )
            ),
            "sample": hint(widget="database", description='JSON, such as {"id": 7}.'),
            "output": hint(
                labels={
                    "rows": "A list of rows",
                    "dataframe": "A DataFrame",
                    "arrow": "An Arrow table",
                }
            ),
            "exact_decimals": hint(
                description="Decimal objects instead of floats.", when={"output": ["dataframe"]}
            ),
            "read_only": hint(),
            "tables": hint(
                description="Names of the nodes to wait for, such as: orders, customers.",
                section="Tables",
            ),
            "table": hint(
                description="Stores the payload instead of running SQL.", section="Tables"
            ),
            "if_exists": hint(
                labels={
                    "append": "Append the rows",
                    "replace": "Replace the table",
                    "fail": "Fail",
                },
                section="Tables",
            ),
            "setup": hint(description="Runs once, before the first message.", section="Setup"),
            "transaction": hint(
                labels={
                    "message": "One message",
                    "batch": "A batch of messages",
                    "sequence": "A sequence (from split or batch)",
                },
                section="Transactions",
            ),
            "exactly_once": hint(
                description="Skips messages whose ID has already been written.",
                section="Transactions",
            ),
            "batch_size": hint(when={"transaction": ["batch"]}, section="Transactions", half=True),
            "wait_s": hint(
                when={"transaction": ["batch", "sequence"]}, section="Transactions", half=True
            ),
            "max_rows": hint(section="Limits", half=True),
            "timeout_s": hint(section="Limits", half=True),
            "sandbox": hint(section="Limits"),
            "embeddings": hint(
                description="Used by embed() and similar(). Default: all-MiniLM-L6-v2.",
                when=_EMBEDDED,
                section="Models",
            ),
            "model": hint(description="Used by complete().", when=_EMBEDDED, section="Models"),
        },
        browse={"file": Browse("new")},
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"url": "password"}
    knows_senders: ClassVar[bool] = True
    knows_remote_senders: ClassVar[bool] = True

    engine: Engine = Field(default="sqlite", title="Database")
    file: str = text_field(title="File")
    query: str = code_field(_DEFAULT_QUERY, title="SQL", language="sql")
    sample: str = text_field(title="Preview parameters")
    output: Output = Field(default="rows", title="Result")
    read_only: bool = Field(default=False, title="Read-only")
    setup: str = code_field(title="Setup SQL", language="sql")
    transaction: Literal["message", "batch", "sequence"] = Field(
        default="message", title="Transaction scope"
    )
    exactly_once: bool = Field(default=False, title="Write each message exactly once")
    batch_size: int = Field(default=100, ge=1, le=MAX_MESSAGES, title="Messages")
    wait_s: float = Field(default=1, gt=0, le=3600, title="Maximum wait (s)")
    max_rows: int = Field(default=100_000, ge=1, le=100_000_000, title="Row limit")
    timeout_s: float = Field(default=30, gt=0, le=86_400, title="Timeout (s)")
    sandbox: str = sandbox_field()
    embeddings: str = config_field("embedding model", title="Embeddings")
    model: str = config_field("chat model", title="Chat model")
    tables: str = text_field(title="Input tables")
    table: str = text_field(title="Write to table")
    if_exists: IfExists = Field(default="append", title="If the table exists")
    exact_decimals: bool = Field(default=False, title="Exact decimals")

    @property
    def matches_ids(self) -> bool:  # type: ignore[override]  # it depends on a field
        """Whether it recognizes the branches of a message by their id."""
        return len(self.table_names()) > 1

    def ignores_message(self) -> bool:
        """Return whether it takes neither values, tables nor a sequence from its messages."""
        if self.table or self.table_names() or self.transaction == "sequence":
            return False
        try:
            script = self._script()
        except FlowError:
            return False  # the first message reports it
        return not script.keys and "payload" not in script.sources

    def reads_from(self, msg: Message) -> bool:
        """Return whether the payload is an object with a table that the SQL names."""
        payload = msg.get("payload")
        if not isinstance(payload, Mapping):
            return False
        sources = self._script().sources
        return any(str(name).lower() in sources and is_table(payload[name]) for name in payload)

    def combines_inputs(self) -> bool:
        return len(self.table_names()) > 1

    def _script(self) -> Script:
        return _parsed(self.query, self.database().dialect)

    def table_names(self) -> list[str]:
        return list(dict.fromkeys(filter(None, map(str.strip, self.tables.split(",")))))

    def statements(self) -> str:
        """Return the SQL for each message; a placeholder if the node writes to a table."""
        return _DEFAULT_QUERY if self.table else self.query

    @checked
    def _check_write_fields(self) -> Self:
        if self.table and (
            self.query.strip() not in ("", _DEFAULT_QUERY) or self.tables or self.read_only
        ):
            raise ValueError("Write to table without SQL, Input tables or Read-only")
        if self.if_exists != "append" and not self.table:
            raise ValueError("a name in Write to table, because If the table exists is set")
        return self

    @checked
    def _has_statements(self) -> Self:
        # a server's URL is a secret, so its dialect is not known yet
        dialects = ("mssql", "mysql", "postgresql") if self.engine == "server" else (self.engine,)
        for dialect in dialects:
            try:
                parse_script(self.setup, dialect)
                if not parse_script(self.statements(), dialect).statements:
                    raise ValueError("an SQL statement")
                break
            except FlowError as error:
                if dialect == dialects[-1]:
                    raise ValueError(str(error)) from None
        if self.exactly_once and self.read_only:
            raise ValueError(
                "either Read-only or Exactly once, because Exactly once writes message IDs"
            )
        return self

    def database(self) -> Database:
        """Return the database settings, with the file path as it was entered."""
        file = self.file.strip()
        return Database(
            file="" if self.engine == "server" or file == ":memory:" else file,
            url=self._credentials["url"].strip() if self.engine == "server" else "",
            table=self.table,
            if_exists=self.if_exists,
            exact_decimals=self.exact_decimals,
            **self.model_dump(
                include={"engine", "setup", "read_only", "max_rows", "timeout_s", "output"}
            ),
        )

    def oversteps(self, policy: Policy) -> str:
        """Return what the node would do that a policy forbids."""
        return self.database().oversteps(policy)

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the ``tables`` or the ``preview`` as one JSON string."""
        return [await form_preview(self, field, service)]

    def input_files(self) -> Iterable[Input]:
        access = "read" if self.read_only else database_access(self._all_sql())
        return inputs_named(self.database().file, access=access)

    def reach(self) -> Reach:
        """Return the server, or the database file and the data files that DuckDB reads."""
        database = self.database()
        if self.engine == "server":
            return database.server_reach()
        own = [database.file] if database.file else []
        if self.writes():
            return Reach(read=self.data_files(), write=own)
        return Reach(read=own + self.data_files())

    def writes(self) -> bool:
        """Return whether its SQL may change the database."""
        return not self.read_only and bool(_CHANGES.search(self._all_sql()))

    def _all_sql(self) -> str:
        """Return SQL with the same kinds of writes as the node, for access analysis."""
        query = "CREATE TABLE IF NOT EXISTS t; INSERT INTO t" if self.table else self.query
        return f"{self.setup}\n{query}"

    def data_files(self) -> list[str]:
        """Return the files that its SQL names for DuckDB's readers."""
        names = _DATA_FILE.findall(f"{self.setup}\n{self.query}") if self.engine == "duckdb" else []
        return [name for name in names if "://" not in name]

    def runs_file_code(self) -> bool:
        """Return whether the query names a file."""
        return self.engine != "server" and any(quoted_paths(self.query))

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message opens the database."""
        return handler(self, ctx)


def handler(node: Sql, ctx: Context) -> Receive:
    """Open the node's connection, start the database check, and return the message handler."""

    async def complete(prompt: str) -> str:
        client = model_client(ctx, node.model)
        reply = await client.ask(ctx, [{"role": "user", "content": prompt}])
        if reply.is_truncated:  # not an error: a low limit is a common way to get one word
            ctx.status("yellow", "dot", "truncated answers")
            ctx.log(
                f"complete() returned an answer that was truncated: {reply.text[-80:]!r}. "
                'Increase "Maximum output tokens" in the chat model.',
                level="warn",
            )
        return reply.text

    policy = policy_of(ctx, node.sandbox)
    database = _guarded(node, _located(node.database(), ctx.service), policy, ctx.service)
    if not platform(ctx).has_time_limit:
        database = database.without_default_limits()
    if node.exactly_once:
        if database.engine == "server" and database.dialect != "postgresql":
            raise FlowError("Exactly once requires SQLite, DuckDB or a PostgreSQL server.")
        if (deliveries := platform(ctx).deliveries) is not None:
            deliveries.use_stable_ids()
    choice = ctx.shared(node.embeddings) if node.embeddings else EmbeddingChoice()
    models = SqlModels(ctx.service, choice, complete)
    connect = partial(_open, policy=policy, service=ctx.service)
    attempts, ids_of = Attempts(ctx, database, node.statements()), WriteIds(ctx)
    database = attempts.database
    if database.read_only and database.engine == "server" and _SETS.search(node.setup):
        ctx.log(_SETS_NOTHING, level="warn")
    if needs_content := node.exactly_once and ids_of.may_get_copies and ids_of.has_fork:
        ctx.log(_BY_VALUES, level="warn")
    register_table(database, ctx)
    connection = connect(database, models.ask)
    ctx.on_close(connection.close)
    circuits = Circuits(ctx) if database.engine == "server" else None
    inputs = InputTables(ctx, names) if (names := node.table_names()) else None
    has_failed, warned, types, schema = False, set[str](), dict[str, Any](), 0
    inserts = node.table or re.search(r"(?i)insert|into|update", node.query)
    is_uncounted = re.search(r"(?i)\(\s*(insert|update|merge)\s", node.query)  # inside WITH
    is_checked, in_order = asyncio.Event(), asyncio.Lock()
    # a connection's thread inherits the directory, for files that a query names
    paths = list(quoted_paths(f"{node.setup}\n{node.query}"))
    folder = folder_of(ctx.service).for_code(paths)
    if node.engine == "duckdb" and _may_mix_folders(node.file, folder.path, paths):
        ctx.log(_SHARED_THREADS, level="warn")

    @folder.wrap
    async def check() -> None:
        nonlocal has_failed
        try:
            if cause := await find_fault(database, connect):
                has_failed = True
                ctx.status("red", "ring", "cannot open the database")
                ctx.report_fault(cause)
            else:
                ctx.report_ready()
        finally:
            is_checked.set()

    if circuits is None:  # a server may come up later
        register_writer(database, ctx)
        ctx.report_starting("checking its database")
        ctx.spawn(check())
    else:
        is_checked.set()

    async def run(msgs: Sequence[Message]) -> list[Result]:
        nonlocal schema
        sql, values = node.statements(), []
        async with in_order:
            await is_checked.wait()  # in the lock, or a newcomer could pass those that are waking
            for msg in msgs:
                payload = await typed_payload(ctx, msg, sql, database, connection)
                values.append(Arguments(msg.get("params", payload), payload, bool(inputs)))
            contents = await attempts.digests(values) if needs_content else repeat("")
            ids = list(map(ids_of.next, msgs, contents)) if node.exactly_once else []
            ids = await attempts.before(connection, values, ids)
        results = await run_script(connection, database, sql, values, ids)
        attempts.after(ids, results)
        if any(each.is_repeat for each in results) and ids_of.may_get_copies:
            results[0] = replace(results[0], warnings=[*results[0].warnings, _COPY_SKIPPED])
        for each in results:  # a query's other types are no change of its values
            texts = (x for x in each.warnings if not x.startswith(NOTICES))
            attempts.add_warnings([x for x in texts if each.changed or RETURNED_AS not in x])
        if node.if_exists == "replace" and any(map(_is_later_part, msgs)):
            attempts.add_warnings([_LAST_PART])
            results[0] = replace(results[0], warnings=[*results[0].warnings, _LAST_PART])
        compared = [pair for each in values[:1] for pair in suspects(each, sql, database)]
        has_stored = is_uncounted or (inserts and any(each.changed for each in results))
        if not (compared or has_stored):
            return results
        if not types or schema != results[-1].schema or (node.table and node.if_exists != "append"):
            schema = results[-1].schema
            types[""] = {}  # they are read again only after a change
            with contextlib.suppress(VgdError):  # the rows are committed
                types.update(await stored_types(connection, sampled_tables(sql, database)))
        warnings = mismatches(compared, sql, database, types)
        if has_stored:
            changes = (text for each in values for text in losses(each, sql, database, types))
            payload = values[0].payload
            cells = payload.values() if isinstance(payload, Mapping) else [payload]
            is_one_row = len(values) == 1 and not any(map(is_table, cells))
            warnings += changes if is_one_row else await asyncio.to_thread(list[str], changes)
            warnings += dropped_rows(values[0], sql, database, results[0])
        attempts.add_warnings(warnings)
        warnings = list(dict.fromkeys([*results[0].warnings, *warnings]))
        return [replace(results[0], warnings=warnings), *results[1:]]

    @folder.wrap
    async def transact(msgs: Sequence[Message]) -> list[Result]:
        nonlocal has_failed
        if circuits is None:
            results = await run(msgs)
            if has_failed:
                has_failed = False
                ctx.status()
                ctx.report_ready()
            return results
        with circuits.attempt(database.address) as attempt:
            try:
                results = await run(msgs)
            except SqlError as error:
                attempt.is_alive = error.code != "sql-unreachable"
                if not attempt.is_alive:
                    has_failed = True
                    ctx.status("red", "ring", "no connection")
                raise
        if has_failed:
            has_failed = False
            ctx.status()
        return results

    size = node.batch_size if node.transaction == "batch" else None
    batches, shown = Batches(ctx, transact, size, node.wait_s), -1
    json_writer = cache(partial(_json_writer, ctx))

    async def work(msg: Message) -> Message | None:
        if inputs is None:
            return await answer(msg)
        with inputs.adding(msg) as merged:
            return await answer(merged) if merged else None

    async def answer(msg: Message) -> Message:
        nonlocal shown
        if not node.exactly_once:
            msg.pop(SENDER, None)
        is_alone = node.transaction == "message"
        result = (await transact([msg]))[0] if is_alone else await batches.join(msg)
        if is_blank := has_unknown_columns(result.columns):
            result = as_blank(result)
        warnings = [*result.warnings, *_local_times(result.rows, json_writer())]
        for warning in (each for each in warnings if each not in warned):
            warned.add(warning)
            ctx.log(warning, level="info" if warning.startswith(NOTICES) else "warn")
        is_load = not (result.columns or is_blank) and (node.table or is_table(msg.get("payload")))
        if is_load and result.changed != shown:  # its output has no rows to count
            shown = result.changed
            ctx.status("green", "dot", f"{shown:,} row{'s' * (shown != 1)} written")
        msg["payload"] = result.rows
        msg["sql"] = {"columns": result.columns, "count": result.count, "changed": result.changed}
        if is_blank:
            msg["sql"][UNKNOWN_COLUMNS] = True
        if node.exactly_once:
            msg["sql"]["repeat"] = result.is_repeat
        return msg

    at_once = {"message": 1, "batch": 2 * node.batch_size, "sequence": 2 * MAX_MESSAGES}
    return ctx.parallel(work, at_once=at_once[node.transaction])


class WriteIds:
    """Derives the IDs for *Exactly once* from the node, the sender and the message's ID."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = platform(ctx)
        self._is_deployed = bool(self._ctx.deliveries and self._ctx.deliveries.is_available)

    @cached_property
    def _has_merge(self) -> bool:
        """Whether branches merge before the node, so that one sender passes on copies."""
        upstream = self._ctx.upstream().items()
        return any(len(node.senders) > 1 for id, node in upstream if id != self._ctx.id)

    @property
    def may_get_copies(self) -> bool:
        """Whether a cloned message could be mistaken for a redelivery."""
        return self._is_deployed and self._has_merge

    @cached_property
    def has_fork(self) -> bool:
        """Whether an upstream output has several wires to the node, so that clones are normal."""
        upstream = self._ctx.upstream()
        ports = [(id, port) for id, x in upstream.items() for port, to in x.wires if to in upstream]
        return len(set(ports)) < len(ports)

    def next(self, msg: Message, content: str) -> str:
        ctx, id = self._ctx, msg.get("_msgid")
        # only a deployment delivers a message twice, so elsewhere a known generated ID is a copy
        if not id or (not self._is_deployed and self._has_merge and _GENERATED.fullmatch(str(id))):
            id = ctx.new_id()
        parts = ctx.id, msg.pop(SENDER, ""), f"{id}{content}"
        return derived_id(*parts) + derived_id(*reversed(parts))


async def form_preview(node: Sql, field: str, service: FindService) -> str:
    """Return the ``tables`` or the ``preview`` as JSON, without writing or calling a chat model.

    Raises:
        FlowError: The query or its parameters are invalid, or the database cannot be opened.
    """

    async def complete(prompt: str) -> str:
        return f"(model response to: {prompt})"

    configs: dict[str, Any] = service(ConfigNodes)
    policy = _policy_of_draft(node, service)
    database = replace(
        _located(node.database(), service),
        read_only=True,
        is_preview=True,
        output="rows",
        max_rows=min(node.max_rows, PREVIEW_ROWS),
        timeout_s=min(node.timeout_s, PREVIEW_S),
    )
    note = ""
    is_allowed = not database.oversteps(policy)
    if database.file and is_allowed and not await asyncio.to_thread(Path(database.file).exists):
        note = f"{database.file} does not exist yet."
        database = replace(database, file="")
    choice = None if node.embeddings else EmbeddingChoice()
    if node.embeddings in configs and policy.allows_type("embedding model"):
        choice = configs[node.embeddings].choice()
    connection = _open(database, SqlModels(service, choice, complete).ask, policy, service)
    try:
        if field == "tables":
            return json.dumps({"tables": await connection.tables(), "note": note})
        sample = _sample(node.sample)
        [result] = await connection.run(node.statements(), [Arguments(sample, sample)])
    except MessageError as error:
        seen = error.problem or error
        raise FlowError(f"{seen} Enter preview parameters as JSON.") from None
    except SqlError as error:
        incoming = "|".join(map(re.escape, node.table_names() or ["payload"]))
        if not re.search(rf"(?i)\b({incoming})\b", str(error)):
            raise
        text = "The preview has no incoming table. Run the flow, and open the node's output."
        raise FlowError(f"{text} ({error})") from None
    finally:
        await connection.close()
    rows = [list(map(_cell, row.values())) for row in result.rows]
    return json.dumps({"columns": result.columns, "rows": rows, "isCut": result.is_cut})


def _policy_of_draft(node: Sql, service: FindService) -> Policy:
    policy = TRUSTED
    with contextlib.suppress(KeyError):  # the platform confines nothing here
        policy = service(Policy)
    for id, config in service(ConfigNodes).items():
        if builtin_type(config) == SANDBOX_TYPE and (config.scope == "flow" or id == node.sandbox):
            policy = policy.stricter(config.policy())
    return policy


def _located(database: Database, service: FindService) -> Database:
    """Return a database with the absolute path of its file."""
    if not database.file:
        return database
    return replace(database, file=str(absolute_file(service, database.file, checked=False)))


def _guarded(node: Sql, database: Database, policy: Policy, service: FindService) -> Database:
    """Return a database with the files that the guard allows; other files are refused when used.

    Raises:
        SandboxError: The guard refuses the database's own file.
    """
    guard = guard_of(service).under(policy)
    if not guard.is_active or database.engine == "server":
        return database
    if database.file and not policy.allows_type("sql"):
        guard.check_path(database.file, write=node.writes())
        read_only = database.read_only or not guard.allows_path(database.file, write=True)
        database = replace(database, read_only=read_only, is_file_granted=True)
    folder = folder_of(service).path.absolute()
    paths = (os.path.normpath(folder / name) for name in node.data_files())
    readable = tuple(path for path in paths if "*" not in path and guard.allows_path(path))
    return replace(database, readable=readable, directory=str(folder) if readable else "")


def _open(database: Database, ask: AskModel, policy: Policy, service: FindService) -> Connection:
    databases: Databases = service(Databases)
    needs_worker = policy.confined and database.engine != "server"
    return databases.open(database, ask, policy, service(Sandboxes) if needs_worker else None)


def _json_writer(ctx: Context) -> str:
    """Return the type of a later node that may write the result as JSON, or ""."""
    reached = [ctx.id]
    for sender in reached:
        for id, config in platform(ctx).receivers(sender):
            if (type := builtin_type(config)) in _JSON_WRITERS:
                return type
            if id not in reached and not isinstance(config, Sql):
                reached.append(id)
    return ""


def _local_times(rows: Any, writer: str) -> Iterator[str]:
    """Yield a warning for each timestamp column that JSON takes as local time, as Node-RED does."""
    for name in rows[0] if writer and isinstance(rows, list) and rows else ():
        first = next((row[name] for row in rows if row[name] is not None), None)
        if isinstance(first, datetime) and first.tzinfo is None:
            yield _LOCAL_TIME.format(name=name, type=writer)


def _is_later_part(msg: Message) -> bool:
    return isinstance(parts := msg.get("parts"), Mapping) and bool(parts.get("index"))


def _sample(text: str) -> Any:
    try:
        return json.loads(text) if text.strip() else {}
    except (ValueError, RecursionError) as error:
        raise MessageError(f"The parameters are not valid JSON ({error}).") from None


def _cell(value: Any) -> list[str]:
    """Return a preview cell's text, and its kind for styling."""
    if value is None:
        return ["NULL", "null"]
    if isinstance(value, bytes):
        return [f"{len(value):,} bytes", "null"]
    text = str(value)
    short = text if len(text) <= PREVIEW_CHARACTERS else f"{text[:PREVIEW_CHARACTERS]}…"
    return [short, "number" if isinstance(value, (int, float)) else "text"]


@dataclass(slots=True)
class _Batch:
    timer: Timer
    size: int | None
    waiting: list[tuple[Message, asyncio.Future[Result]]] = field(default_factory=list)

    def fail(self, text: str, code: str) -> None:
        for _, outcome in self.waiting:
            if not outcome.done():
                outcome.set_exception(SqlError(text, code))


class Batches:
    """Groups messages into transactions. Each message waits until its batch is committed."""

    def __init__(self, ctx: Context, transact: Transact, size: int | None, wait_s: float) -> None:
        """If ``size`` is None, each sequence (``msg.parts``) is one batch."""
        self._ctx, self._transact, self._size, self._wait_s = ctx, transact, size, wait_s
        self._open: dict[str, _Batch] = {}

    async def join(self, msg: Message) -> Result:
        """Return the result of a message once its batch is committed.

        Raises:
            SqlError: The batch failed, and nothing of it was written.
        """
        key, size = "", self._size
        if size is None:
            parts = msg.get("parts")
            if not isinstance(parts, Mapping):
                return (await self._transact([msg]))[0]
            count = parts.get("count")
            key, size = str(parts.get("id")), count if isinstance(count, int) else None
            if (size or 0) > MAX_MESSAGES:
                raise SqlError(
                    f"The sequence has {size:,} messages; the limit per transaction is "
                    f"{MAX_MESSAGES:,}. Send the rows as a single list."
                )
        if key not in self._open:
            self._open[key] = _Batch(self._ctx.after(self._wait_s, self._expire, key), size)
        batch = self._open[key]
        batch.size = size or batch.size
        outcome: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
        batch.waiting.append((msg, outcome))
        if batch.size is not None and len(batch.waiting) >= batch.size:
            batch.timer.cancel()
            self._ctx.spawn(self._commit(self._open.pop(key)))
        return await outcome

    def _expire(self, key: str) -> None:
        batch = self._open.pop(key)
        if self._size is not None:
            self._ctx.spawn(self._commit(batch))
            return
        batch.fail(
            f"Only {len(batch.waiting)} messages of a sequence arrived within {self._wait_s:g} s; "
            f"expected {batch.size or 'its last one'}. Nothing from the sequence was written.",
            "sql-time",
        )

    async def _commit(self, batch: _Batch) -> None:
        waiting = [(msg, outcome) for msg, outcome in batch.waiting if not outcome.done()]
        if self._size is None and len(waiting) < len(batch.waiting):
            batch.fail("A message in the sequence was canceled, so nothing was written.", "sql")
            return
        try:
            results = await self._transact([msg for msg, _ in waiting])
        except Exception as error:  # noqa: BLE001 - reported with each message
            text = str(error) if isinstance(error, VgdError) else repr(error)
            code = getattr(error, "code", "sql")
            batch.fail(f"The transaction for {len(waiting):,} messages failed: {text}", code)
            return
        for (_, outcome), result in zip(waiting, results, strict=True):
            if not outcome.done():
                outcome.set_result(result)


# The startup check of an embedded database. It changes nothing. The first message still opens the
# database and runs the setup, because an upstream node may create, replace or delete the file.


def register_writer(database: Database, ctx: Context) -> None:
    """Let the checks of other nodes know that this one may create the file and its tables."""
    if database.file and not database.read_only:
        _writers.append(database.file)
        ctx.on_close(lambda: _writers.remove(database.file))


_tables: list[tuple[str, str]] = []
"""The database and the table of each running node that has *Write to table*."""


def register_table(database: Database, ctx: Context) -> None:
    """Warn if another node writes to the same table under a name that differs in case."""
    place, table = database.url if database.engine == "server" else database.file, database.table
    if not (place and table):
        return
    names = {name for other, name in _tables if other == place and name.lower() == table.lower()}
    for name in sorted(names - {table}):
        ctx.log(
            f'"{table}" and "{name}" are the same table, because the case of names is ignored. '
            "Two nodes mix or replace each other's rows. To keep them apart, rename one table.",
            level="warn",
        )
    _tables.append((place, table))
    ctx.on_close(lambda: _tables.remove((place, table)))


async def find_fault(database: Database, connect: Open) -> str:
    """Return why a database cannot be opened or set up, or "" if no problem is found."""
    exists = bool(database.file) and await asyncio.to_thread(os.path.exists, database.file)
    is_shared = _writers.count(database.file) > (0 if database.read_only else 1)
    if database.file:
        if fault := await asyncio.to_thread(_file_fault, database, is_shared=is_shared):
            return fault
        if database.read_only:
            database = replace(database, setup="")
    # in DuckDB, even a transaction that is rolled back makes those of other nodes fail
    file = database.file if exists and database.engine == "sqlite" else ""
    if not file and not database.setup.strip():
        return ""
    timeout_s = min(database.timeout_s, DRY_RUN_S)
    connection = connect(replace(database, file=file, timeout_s=timeout_s, is_dry_run=True), _skip)
    try:
        await connection.tables()
    except SqlError as error:
        lacks_table = "no such " in str(error) or "does not exist" in str(error)
        may_have_it = is_shared or (exists and not file)
        if error.code == "sql" and not (lacks_table and may_have_it):
            return str(error)
    except FlowError:
        return ""  # it needs a model, or reached a limit of the sandbox
    finally:
        await connection.close()
    return ""


def _file_fault(database: Database, *, is_shared: bool) -> str:
    file = Path(database.file)
    try:
        if file.is_dir():
            return f"{file} is a folder. Enter the path of a database file."
        if file.exists():
            return "" if os.access(file, os.R_OK) else f"{file} is not readable."
        if not file.parent.is_dir():
            return f"the folder of {file} does not exist. Create it, or correct the path."
    except OSError as error:
        return f"{file} cannot be opened: {error.strerror}."
    if database.read_only:
        return "" if is_shared else f"{file} does not exist, and the node is read-only."
    return "" if os.access(file.parent, os.W_OK) else f"the folder of {file} is not writable."


async def _skip(purpose: Purpose, texts: Sequence[str]) -> list[Any]:
    raise FlowError("Models are not called in a dry run.")


class SqlModels:
    """The models behind ``embed``, ``similar`` and ``complete``. The embedder loads lazily."""

    def __init__(
        self,
        service: FindService,
        choice: EmbeddingChoice | None,
        complete: Callable[[str], Awaitable[str]],
    ) -> None:
        """``choice`` is None if the embedding model's node is missing."""
        self._service, self._choice, self._complete = service, choice, complete

    async def ask(self, purpose: Purpose, texts: Sequence[str]) -> list[Any]:
        answers: list[Any] = []
        for start in range(0, len(texts), MODEL_BATCH):
            some = texts[start : start + MODEL_BATCH]
            if purpose != "prompt":
                answers += await asyncio.to_thread(self._embed, purpose, some)
                continue
            for answer in await asyncio.gather(*map(self._complete, some), return_exceptions=True):
                if isinstance(answer, BaseException):
                    raise answer
                answers.append(answer)
        return answers

    @cached_property
    def _embedder(self) -> Embedder:
        if self._choice is None:
            raise FlowError("The embedding model is not running. Fix it in the form.")
        vectors: Vectors = self._service(Vectors)
        try:
            return vectors.embedder(self._choice)
        except ImportError as error:
            raise FlowError(import_failure(error, "vectors")) from None

    def _embed(self, purpose: Purpose, texts: Sequence[str]) -> list[bytes]:
        embedder = self._embedder
        vectors = (
            embedder.passages(texts) if purpose == "passage" else map(embedder.question, texts)
        )
        return [vector.tobytes() for vector in vectors]


_SHARED_THREADS = (
    "The database is outside the flow's folder, and the query has a relative path. If a notebook "
    "or flow in another folder has this database open too, DuckDB may read that folder's files. "
    "Use an absolute path in the query."
)


def _may_mix_folders(database: str, folder: Path, paths: Iterable[tuple[str, object]]) -> bool:
    """Return whether relative paths may resolve in the folder of the database's first opener.

    The database's threads keep the working directory that they started with.
    """
    if (folder / database).resolve().is_relative_to(folder.resolve()):
        return False
    relative_file = r"(?i)(?!(\w+:)?[/\\]).*\.(parquet|[ct]sv|jsonl?|xlsx|gz)"
    return any(re.fullmatch(relative_file, path) for path, _ in paths)
