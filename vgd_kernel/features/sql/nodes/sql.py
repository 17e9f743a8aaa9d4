"""The sql node: runs SQL in SQLite, DuckDB or on a database server."""

from collections.abc import Iterable, Mapping
from typing import ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.sql.drivers.grouping import can_group
from vgd_kernel.features.sql.model import Database, Engine, IfExists, Output
from vgd_kernel.features.sql.nodes._form import FORM
from vgd_kernel.features.sql.running.batches import MAX_MESSAGES
from vgd_kernel.features.sql.running.handler import Handler
from vgd_kernel.features.sql.running.preview import form_preview
from vgd_kernel.features.sql.statements.access import database_file, reach_of
from vgd_kernel.features.sql.statements.column_use import compared_names
from vgd_kernel.features.sql.statements.splitting import Script, parse_script, words_of
from vgd_kernel.features.sql.writing.incoming import is_table
from vgd_kernel.features.tables.incremental.deleted_rows import IfDeleted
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
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text, checked
from vgd_kernel.model.form import Browse
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.python.code_analysis import quoted_paths
from vgd_kernel.toolkit.runtime.folders import Input
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.confinement import Policy, sandbox_field
from vgd_kernel.toolkit.security.credentials import CredentialModes, NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach
from vgd_kernel.toolkit.units.times import Seconds

_DEFAULT_QUERY = "SELECT 1 AS one"


class Sql(NodeWithCredentials):
    """Runs SQL in SQLite, in DuckDB or on a database server, for each message.

    A server is named by its SQLAlchemy URL, which is stored as a secret:
    `postgresql://USER:PASSWORD@HOST/NAME`, or `mysql://…` for MariaDB and MySQL. Other servers need
    their driver installed, and are not tested. In code, write the password as `${secret:NAME}`,
    and store it with `vgd secret set NAME`. A `url` without `engine` and `file` selects the server.

    **Input**: values come from `msg.params`, or else from `payload`, and never become part of the
    SQL. `:name` takes them from an object, `?` from a list; a single placeholder also takes a
    single value. With `:name`, a list of objects or a DataFrame runs the SQL once for each row.
    Quote a name with spaces: `:"Unit Price"`. Write PostgreSQL's operator `?` as `??`.
    `IN :ids` takes a list. Elsewhere a list is JSON, or an array where the database expects one.

    **Tables**: `SELECT * FROM payload` queries the incoming table. For several, send an object of
    tables, or wire them to the input and list the names of their nodes (or their `msg.topic`) in
    **Input tables**. Further steps may follow such a node. A name that a stored table also has is
    an error. **Write to table** stores the payload in bulk instead of running SQL, and creates the
    table if needed. Both work in SQLite, DuckDB, PostgreSQL and MariaDB.

    An **upsert** updates the stored rows that match in the **Key columns**, and adds the others. A
    new table gets them as its primary key. Empty or repeated keys are an error. New columns are
    added to the table, an empty one of unknown type only once it has a value. A nested object that
    is null in all incoming rows clears its columns in those rows. MariaDB stores a time with an
    offset as UTC, and keeps added columns even if the write fails.

    Long column names are shortened, and kept in the column's comment. A new table's schema is
    created too, except in SQLite. PostgreSQL's **JSON columns** are copied unchanged, by the notes
    in `msg.sql.json`. Keep their names, and the first column, which identifies the rows.

    **Incremental load**: with a **Watermark column** of the query's result, such as `updated_at`, a
    job remembers its newest value once the whole run has succeeded, and the next run gets only new
    and changed rows. A **Look-back** also finds rows that were committed late. Other runs read
    everything from **Start value**, and remember nothing. The SQL must be a single query. A new
    query, value or database resets the watermark. The run fails if a column is missing, and warns
    if one is new or of another type. A row dated in the future is sent once, and hides no later
    row. An increment replaces a stored table only with **Replace with an increment**.

    **Rows deleted in the source**: an upsert of one step's increments can remove them, or mark them
    in the column `vgd_deleted_at`. That step then reads all its keys, which must reach the upsert
    unchanged. Nothing is removed if that read is incomplete or parameters are overridden. Removing
    over half the rows is an error, unless you **Allow mass deletion**.

    **Several inputs**: SQL without placeholders and incoming tables treats its wires as
    dependencies, unless the flow listens or repeats. It runs once, after all its inputs have
    finished, and not if one has failed. Without an input wire, it starts when you run the flow if
    a later step waits for it, as a join does, or if the flow has no other source.

    **Output**: `payload` has the rows of the last statement; `msg.sql` has `columns`, `count` and
    `changed`. In a list of rows, decimals are numbers, a `DATE` is ISO text and intervals are
    seconds. A DataFrame keeps dates, and integers beside NULLs. Its decimals are floats, unless
    they are too large for that, an incoming table has decimals, or **Exact decimals** is on. The
    node warns if a value does not survive its own conversion or **Write to table**. Your SQL means
    what its database says. In SQLite, integers in a DECIMAL column that you created divide as
    integers, so write `amount * 1.0 / 4`.

    **A transaction** spans all statements for one message, for a batch (when it is full, or after
    **Maximum wait**) or for a whole sequence. Messages are sent on once it is committed. When it
    fails, it is rolled back and each of its messages goes to *catch*. Exceeding the row limit or
    the timeout also fails it, with `msg.error.code` `sql-rows` or `sql-time`. MariaDB and
    MySQL also commit at each `CREATE`, `ALTER`, `DROP` or `TRUNCATE`.

    **Waiting messages are committed together** if each brings one row for a single `INSERT`, or to
    append or upsert with **Write to table**. Each still gets its own result, in order, and a bad
    row fails alone. This works in PostgreSQL and, outside a sandbox, in SQLite and for plain values
    in DuckDB. In PostgreSQL, each row keeps its own transaction and `now()`, and an empty logical
    message, `vgd`, may flush them.

    **Exactly once**: a deployment may deliver a message again after a crash. With this option the
    node records each `_msgid` in the table `vgd_message_ids`, in the message's own transaction, for
    30 days. A duplicate is not written; it is sent on without rows and with `msg.sql.repeat`. This
    works in SQLite, DuckDB and PostgreSQL. If a message takes several branches to this node, each
    copy is written once. A retry from *catch* is the same copy.

    **A job's retry** skips the appends that an earlier attempt committed, even if you have deleted
    their rows. It uses that table also without **Exactly once**, which extends this to other
    writes. The SQL runs again if it returns or deletes rows, or if another *sql* node has updated
    or deleted rows of its table before it. If the database or the account cannot keep the table,
    the node appends anyway, and the job does not repeat that run by itself.

    **Numbers and times**: a selected sum or average that is very close to a number with up to six
    decimal places is rounded to it. Date functions use the incoming table's time zone if it has
    only one, except in MariaDB. With stored tables only, they use UTC in SQLite, and the session's
    zone in DuckDB and PostgreSQL.

    **Differences**:

    - SQLite stores dates as ISO text, durations as seconds and decimals as floats; a DataFrame gets
      the types back. A statement takes at most 32,766 values.
    - PostgreSQL needs double quotes around your own names with uppercase letters. A statement takes
      at most 65,535 values, so write `= ANY(:ids)` for a longer list.
    - MariaDB needs the privilege `CREATE TEMPORARY TABLES` for an incoming table. Text columns that
      the node creates are case-sensitive.
    - SQL Server supports only statements with placeholders. Leave out `GO`.
    - On a server, a read-only node cannot load an incoming table.

    **At startup** SQLite and DuckDB are checked, with a dry run of the setup. If that fails, a
    deployment is degraded until a message succeeds. A server is first contacted by a message.

    **While a server is down**, read-only, full or locked, a deployment keeps writes on disk, and
    delivers them in order afterward. *Catch* gets only the errors that waiting cannot cure, such as
    a bad row, unless **During an outage** says to fail. A write whose caller waits for it fails
    too. A column with `DEFAULT now()` gets the time of the delayed write. A transaction that loses
    a deadlock or cannot be serialized is tried up to ten times, in any run.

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
    file functions. A database file needs a grant; with a read grant, the engine opens it read-only
    and every write fails. A file can be as large as the scratch folder. A server must be
    PostgreSQL on a host that the sandbox allows.

    The **preview** shows 20 rows. It changes nothing and calls no chat model.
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
            "upsert",
            "incremental",
        ),
        best_for=("database",),
        form=FORM,
        browse={"file": Browse("new")},
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"url": "password"}
    credential_modes: ClassVar[CredentialModes] = {"url": {"engine": ["server"]}}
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
    key_columns: list[str] = Field(default=[], alias="keys", title="Key columns")
    replace_with_increment: bool = Field(default=False, title="Replace with an increment")
    since: str = text_field(
        title="Watermark column",
        description="A job loads only what is new by this column, such as updated_at.",
    )
    since_start: Text = text_field(
        alias="sinceStart", title="Start value", description="Where the first load begins."
    )
    lookback: Seconds = Field(
        default=0,
        ge=0,
        title="Look-back (s)",
        description="Reads this period before the watermark again, to find late rows.",
    )
    if_deleted: IfDeleted = Field(default="keep", title="Rows deleted in the source")
    allow_mass_deletion: bool = Field(default=False, title="Allow mass deletion")
    on_outage: Literal["wait", "fail"] = Field(default="wait", title="During an outage")

    @property
    def matches_ids(self) -> bool:  # type: ignore[override]  # it depends on a field
        """Whether it recognizes the branches of a message by their id."""
        return len(self.table_names()) > 1

    @property
    def reports_load(self) -> bool:
        """Whether a job's log shows its info lines, such as the columns that it has added."""
        return self.if_exists == "upsert" or bool(self.since)

    @property
    def check_note(self) -> str:
        """The note of ``vgd check`` about a DuckDB file name in SQLite, or an empty string."""
        if self.engine != "sqlite" or not self.file.strip().lower().endswith((".duckdb", ".ddb")):
            return ""
        return (
            f"{self.file} is opened with SQLite, because the extension does not choose the "
            'database. For DuckDB, set engine="duckdb".'
        )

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

    @property
    def is_query(self) -> bool:
        """Whether it only reads from the database."""
        if self.table or self.setup.strip():
            return False
        try:
            return all(statement.is_query for statement in self._script().statements)
        except FlowError:
            return False  # the first message reports it

    def comparisons(self, text: str) -> Iterable[set[str]]:
        """Return the columns of each comparison with a string, for an earlier *read table*."""
        return compared_names(self.statements(), self.database().dialect, text)

    def combines_inputs(self) -> bool:
        return len(self.table_names()) > 1

    def _script(self) -> Script:
        return parse_script(self.query, self.database().dialect)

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
        if self.if_exists == "upsert" and not any(self.key_columns):
            raise ValueError('keys: An upsert needs key columns, such as keys=["id"].')
        return self

    @checked
    def _check_deletions(self) -> Self:
        if self.if_deleted != "keep" and self.if_exists != "upsert":
            raise ValueError('if_deleted: Deleted rows are found by key. Set if_exists="upsert".')
        if self.allow_mass_deletion and self.if_deleted == "keep":
            raise ValueError('allow_mass_deletion: Set if_deleted to "remove" or "mark" too.')
        return self

    @checked
    def _check_increment(self) -> Self:
        if (self.since_start or self.lookback) and not self.since:
            raise ValueError("since: Choose the watermark column, such as updated_at.")
        if self.since and (self.table or self.exactly_once or self.transaction != "message"):
            raise ValueError(
                "since: A watermark selects the rows of a query. Remove Write to table, Exactly "
                "once and the transaction scope, or set it on the node that reads."
            )
        return self

    @checked
    def _has_statements(self) -> Self:
        # a server's URL is a secret, so its dialect is not known yet
        dialects = ("mssql", "mysql", "postgresql") if self.engine == "server" else (self.engine,)
        for dialect in dialects:
            try:
                parse_script(self.setup, dialect)
                if not (statements := parse_script(self.statements(), dialect).statements):
                    raise ValueError("an SQL statement")
                if self.since and (statements[1:] or not statements[0].is_query):
                    raise FlowError("since: A watermark needs a single query that only reads.")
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
            key_columns=tuple(filter(None, self.key_columns)),
            if_deleted=self.if_deleted,
            allow_mass_deletion=self.allow_mass_deletion,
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

    @property
    def item_text_fields(self) -> list[str]:
        return ["table"]

    @property
    def is_idempotent(self) -> bool:
        return self.is_query or (bool(self.table) and self.if_exists in ("replace", "upsert"))

    def written_targets(self) -> Iterable[tuple[str, str]]:
        is_stored = self.table and (self.engine == "server" or self.database().file)
        replaces = is_stored and self.if_exists in ("replace", "fail")
        return [("the database's table", self.table)] if replaces else []

    def input_files(self) -> Iterable[Input]:
        return database_file(self)

    def reach(self) -> Reach:
        return reach_of(self)

    def uses_folder(self) -> bool:
        """Return False for inserts whose database opens no file by a relative path."""
        database = self.database()
        if self.engine == "sqlite":
            has_paths = not {"attach", "vacuum", "pragma"}.isdisjoint(
                words_of(self.setup, "sqlite")
            )
        else:  # the options in a URL may name certificates
            has_paths = self.engine == "duckdb" or bool(database.server_reach().unguarded)
        return has_paths or not can_group(self.statements(), database)

    def runs_file_code(self) -> bool:
        """Return whether the query names a file."""
        return self.engine != "server" and any(quoted_paths(self.query))

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message opens the database."""
        handler = Handler(self, ctx)
        if handler.is_grouping:
            return platform(ctx).grouped(handler)
        # a message is in progress until its commit, so one batch must fill while another commits
        at_once = {"message": 1, "batch": 2 * self.batch_size, "sequence": 2 * MAX_MESSAGES}
        return ctx.parallel(handler.receive, at_once=at_once[self.transaction])
