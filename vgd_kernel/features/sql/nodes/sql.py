"""The sql node: SQLite, DuckDB, or a database server."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.sql.model import Database, Engine, Output
from vgd_kernel.features.sql.nodes._sql_batches import MOST_MESSAGES
from vgd_kernel.features.sql.nodes._sql_running import handler, shown_in_form
from vgd_kernel.features.sql.statements import parse_script
from vgd_kernel.model import Context, Label, NodeSpec, Receive, code_field, config_field, text_field
from vgd_kernel.model.code_paths import database_access, quoted_paths
from vgd_kernel.model.confinement import Policy, sandbox_field
from vgd_kernel.model.credentials import NodeWithCredentials
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.folders import Input, inputs_named
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService

_EMBEDDED = {"engine": ["sqlite", "duckdb"]}


class Sql(NodeWithCredentials):
    """Runs SQL in SQLite, in DuckDB or on a database server, for each message.

    A server is named by its SQLAlchemy URL, which is kept with the secrets:
    `postgresql://USER:PASSWORD@HOST/NAME`. Other servers need their driver installed.

    **Input**: values come from `msg.params`, or else from `payload`, and never become part of the
    SQL. `:name` takes them from an object, `?` from a list; a single placeholder also takes a
    single value. With `:name`, a list of objects or a DataFrame runs the SQL once for each row.
    Write PostgreSQL's operator `?` as `??`.

    **Output**: `payload` has the rows of the last statement; `msg.sql` has `columns`, `count` and
    `changed`. In a list of rows, decimals are numbers, days ISO texts and intervals seconds.

    **A transaction** spans all statements for one message, for a batch (full, or after the longest
    wait) or for a whole sequence. Messages leave once it is committed. When it fails, nothing of
    it is written and each of its messages goes to *catch*. More rows or time than the limits allow
    are such failures, with `msg.error.code` `sql-rows` or `sql-time`.

    **At the start** SQLite and DuckDB are checked, with a dry run of the setup. If that fails, a
    deployment is degraded until a message succeeds. A server is first contacted by a message.

    **Read-only** is enforced by SQLite, DuckDB, PostgreSQL, MySQL and Oracle; on other servers use
    an account that may only read. It skips the setup, unless the database is in memory.

    **Models and vectors**, in SQLite and DuckDB:

    - `embed(text)`: the vector of a text
    - `similar(column, text)`: from -1 to 1, how close a text or a stored vector is in meaning
    - `complete(prompt)`: the chat model's answer; it is asked for every row
    - `CREATE VIRTUAL TABLE notes USING vec0(id INTEGER PRIMARY KEY, embedding FLOAT[384])` and
      `vec_distance_cosine(embedding, ?)`, with a list of numbers as the value. DuckDB makes an
      ordinary table of it, without `MATCH`.

    **In a sandbox** SQLite and DuckDB run in a confined process, without `ATTACH`, extensions or
    file functions, and in memory unless the node type `sql` is allowed by name; a file can then be
    as large as the scratch folder. A server must be PostgreSQL on a host that the sandbox allows.

    The **preview** shows 20 rows. It changes nothing and asks no chat model.
    """

    spec = NodeSpec(
        type="sql",
        category="storage",
        color="#DEB887",
        icon="database",
        labels=(Label("SQL on a server", {"engine": ["server"]}), Label("{file}")),
        modules=("apsw", "sqlite_vec"),
        extra="sql",
        tags=("sqlite", "duckdb", "postgresql", "mysql", "database", "query", "vec0", "vector"),
        form={
            "engine": hint(
                labels={
                    "sqlite": "SQLite",
                    "duckdb": "DuckDB",
                    "server": "Server (URL under Credentials)",
                }
            ),
            "file": hint(description="Empty: in memory, for this node alone.", when=_EMBEDDED),
            "query": hint(
                description="Values stand as :name or ?, and come from msg.params or payload."
            ),
            "sample": hint(widget="database", description='As JSON, such as {"id": 7}.'),
            "output": hint(
                labels={
                    "rows": "A list of rows",
                    "dataframe": "A DataFrame",
                    "arrow": "An Arrow table",
                }
            ),
            "read_only": hint(),
            "setup": hint(description="Runs once, before the first message.", section="Setup"),
            "transaction": hint(
                labels={
                    "message": "One message",
                    "batch": "A batch of messages",
                    "sequence": "A sequence (from split or batch)",
                },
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
                description="For embed() and similar(). None: all-MiniLM-L6-v2.",
                when=_EMBEDDED,
                section="Models",
            ),
            "model": hint(description="For complete().", when=_EMBEDDED, section="Models"),
        },
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"url": "password"}

    engine: Engine = Field(default="sqlite", title="Database")
    file: str = text_field(title="File")
    query: str = code_field("SELECT 1 AS one", title="SQL", language="sql")
    sample: str = text_field(title="Values for the preview")
    output: Output = Field(default="rows", title="Result")
    read_only: bool = Field(default=False, title="Read-only")
    setup: str = code_field(title="SQL at the start", language="sql")
    transaction: Literal["message", "batch", "sequence"] = Field(
        default="message", title="One transaction for"
    )
    batch_size: int = Field(default=100, ge=1, le=MOST_MESSAGES, title="Messages")
    wait_s: float = Field(default=1, gt=0, le=3600, title="Longest wait (s)")
    max_rows: int = Field(default=100_000, ge=1, le=100_000_000, title="Row limit")
    timeout_s: float = Field(default=30, gt=0, le=86_400, title="Time limit (s)")
    sandbox: str = sandbox_field()
    embeddings: str = config_field("embedding model", title="Embeddings")
    model: str = config_field("chat model", title="Chat model")

    @checked
    def _has_statements(self) -> Self:
        try:
            parse_script(self.setup, self.engine)
            if not parse_script(self.query, self.engine).statements:
                raise ValueError("an SQL statement")
        except FlowError as error:
            raise ValueError(str(error)) from None
        return self

    def database(self) -> Database:
        """Return the database, its file as the form names it."""
        file = self.file.strip()
        return Database(
            file="" if self.engine == "server" or file == ":memory:" else file,
            url=self._credentials["url"].strip() if self.engine == "server" else "",
            **self.model_dump(
                include={"engine", "setup", "read_only", "max_rows", "timeout_s", "output"}
            ),
        )

    def oversteps(self, policy: Policy) -> str:
        """Return what the node would do that a policy forbids."""
        return self.database().oversteps(policy)

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the ``tables`` or the ``preview``, as one JSON text."""
        return [await shown_in_form(self, field, service)]

    def input_files(self) -> Iterable[Input]:
        """Return its database file."""
        access = "read" if self.read_only else database_access(f"{self.setup}\n{self.query}")
        return inputs_named(self.database().file, access=access)

    def runs_file_code(self) -> bool:
        """Tell whether the query names a file."""
        return self.engine != "server" and any(quoted_paths(self.query))

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message opens the database."""
        return handler(self, ctx)
