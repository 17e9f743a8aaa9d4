"""Database settings, protocols and errors of the sql node, and their sandbox policy checks."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Protocol, Self

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.security.confinement import Policy, Sandboxes, how_to_grant
from vgd_kernel.toolkit.security.guard import Reach

if TYPE_CHECKING:
    from vgd_kernel.features.tables.incremental.deleted_rows import IfDeleted

Engine = Literal["sqlite", "duckdb", "server"]
Output = Literal["rows", "dataframe", "arrow"]
IfExists = Literal["append", "replace", "fail", "upsert"]

Purpose = Literal["passage", "question", "prompt"]
"""The use of a string: passages and questions are embedded, and a prompt is completed."""

AskModel = Callable[[Purpose, Sequence[str]], Awaitable[list[Any]]]
"""Returns a result per string: the bytes of a float32 vector, or the response to a prompt."""

Fault = Literal["row", "server", "unknown"]
"""The classification of an error, which the driver makes.

- ``row``: the values, the statement or the account are the cause, so a retry would fail too.
- ``server``: the database takes no writes for now. Nothing was committed, so a retry is safe.
- ``unknown``: the transaction may or may not have been committed.
"""

ServerState = Literal[
    "no connection",
    "connection lost",
    "connection refused",
    "no response",
    "too many connections",
    "read-only",
    "disk full",
    "locked",
]
"""Why a database takes no writes, in the words of a node's status."""

GROUP_EXTRA_S = 2.0
"""How much longer than the timeout a group may take on a server, which times each statement."""

_MOST_ROWS = 2_000_000_000
_LONGEST_S = 2_000_000.0
"""No practical limits. Drivers count rows and milliseconds in 32 bits."""

_DIALECTS = {"postgres": "postgresql", "mariadb": "mysql"}
_ADDRESS = re.compile(r"[\w+]+://(?:.*@)?([^/?@]*)")
_PLAIN_POSTGRESQL = re.compile(
    r"postgres(?:ql)?(?:\+psycopg)?://(?:[^@/?]*@)?(?P<host>[a-zA-Z0-9_.-]+|\[[0-9a-fA-F:]+\])"
    r"(?::(?P<port>[0-9]{1,5}))?(?:/[\w.-]*)?(?:\?sslmode=[a-z-]+)?"
)
"""Other options and drivers can name files and further hosts."""


NO_COLUMNS = (
    'The incoming table is empty and has no columns. Name them with a "select columns" step before '
    "this node."
)


NO_RECORD = "sql-message-ids"
"""The code of the error if the account cannot keep the table of message IDs."""


KEEP_INCREMENTS = (
    'To keep the earlier rows, use an upsert (if_exists="upsert" with keys). For a staging table, '
    "turn on Replace with an increment (replace_with_increment=True)."
)


class SqlError(FlowError):
    """A database operation failed.

    Attributes:
        code: ``sql``, ``sql-read-only``, ``sql-rows``, ``sql-time``, ``sql-unreachable`` or
            `NO_RECORD`.
        is_undefined: The SQL names a table or another object that the database lacks.
        fault: Whether the row or the server is the cause, or the outcome is unknown.
        state: The server's state, if that is the cause.
    """

    fault: Fault = "row"
    state: ServerState | None = None

    def __init__(self, text: str, code: str = "sql", is_undefined: bool = False) -> None:
        super().__init__(text)
        self.code = code
        self.is_undefined = is_undefined

    def caused_by(self, state: ServerState | None) -> Self:
        """Classify the error as the server's fault, if there is a state."""
        if state is not None:
            self.fault, self.state = "server", state
        return self

    def in_doubt(self) -> Self:
        """Classify the error as one that leaves the outcome unknown."""
        self.fault, self.state = "unknown", None
        return self

    @property
    def is_uncommitted(self) -> bool:
        """Whether the server is the cause, and the transaction is known not to have committed."""
        return self.fault == "server"

    @property
    def is_unanswered(self) -> bool:
        """Whether the server is gone, as opposed to refusing a write or a login."""
        return self.fault == "unknown" or self.state in ("no connection", "connection lost")


class Wait(NamedTuple):
    """Why a running call makes no progress.

    Attributes:
        is_certain: The server has confirmed it for this call.
        holders: The process IDs of the sessions that hold the lock.
    """

    state: ServerState
    is_certain: bool = False
    holders: tuple[int, ...] = ()


NO_RESPONSE = Wait("no response")


@dataclass(frozen=True, slots=True)
class Database:
    """A database's location, and a node's settings for it.

    Attributes:
        file: The absolute path of an embedded database; empty for in-memory.
        url: A server's SQLAlchemy URL.
        setup: Statements that run when it is opened.
        is_preview: Nothing is changed or created, and rows beyond the limit are omitted.
        is_dry_run: The setup is rolled back, and stops at the first irreversible statement.
        is_resumed: An earlier attempt has run the setup, so only its session settings run again.
        is_confined: The SQL can access only this database; `Databases.open` sets it.
        is_file_granted: The guard has allowed `file`.
        is_write_denied: The guard allows only reading it, so the engine opens it read-only.
        readable: Further files that the guard has allowed confined DuckDB to read.
        directory: The base directory of their relative names.
        memory_mib: The memory limit in a sandbox; `Databases.open` sets it.
        table: Each payload is written to this table, and no script runs.
        exact_decimals: A DataFrame has `Decimal` objects even where floats show the same digits.
        zone: The time zone for the zoned columns of a DataFrame, if not the engine's.
        source_types: The names and Arrow types of the incoming columns.
        key_columns: The columns by which an upsert finds the stored rows.
        if_deleted: What an upsert does with the rows that `Arguments.source_keys` lacks.
        allow_mass_deletion: Those may be more than half of the rows.
    """

    engine: Engine = "sqlite"
    file: str = ""
    url: str = field(default="", repr=False)
    setup: str = ""
    read_only: bool = False
    max_rows: int = 100_000
    timeout_s: float = 30.0
    output: Output = "rows"
    is_preview: bool = False
    is_dry_run: bool = False
    is_confined: bool = False
    memory_mib: int = 0
    is_file_granted: bool = False
    readable: Sequence[str] = ()
    directory: str = ""
    table: str = ""
    if_exists: IfExists = "append"
    exact_decimals: bool = False
    zone: str = ""
    source_types: tuple[tuple[str, str], ...] = ()
    is_resumed: bool = False
    is_write_denied: bool = False
    key_columns: Sequence[str] = ()
    if_deleted: IfDeleted = "keep"
    allow_mass_deletion: bool = False

    @property
    def keeps_table(self) -> bool:
        """Whether *Write to table* adds to a stored table, whose column types then apply."""
        return self.if_exists in ("append", "upsert")

    def without_default_limits(self) -> Database:
        """Return the settings for a step that may take as long as it needs.

        A flow file stores every field, so a limit that equals its default counts as unset.
        """
        lifted, defaults = self, Database()
        if self.max_rows == defaults.max_rows:
            lifted = replace(lifted, max_rows=_MOST_ROWS)
        if self.timeout_s == defaults.timeout_s:
            lifted = replace(lifted, timeout_s=_LONGEST_S)
        return lifted

    @property
    def address(self) -> str:
        """Host and port of a server, without any secret."""
        match = _ADDRESS.match(self.url)
        return (match and match[1]) or "the database"

    @property
    def dialect(self) -> str:
        """The SQL syntax: the embedded engine, or the scheme of a server's URL."""
        if self.engine != "server":
            return self.engine
        scheme = self.url.partition(":")[0].partition("+")[0]
        return _DIALECTS.get(scheme, scheme)

    def oversteps(self, policy: Policy) -> str:
        """Describe how opening it would violate a policy; empty if it would not."""
        if policy.allows_type("sql"):
            return ""
        if self.engine != "server":
            return f"opens the file {self.file}" if self.file and not self.is_file_granted else ""
        reach = self.server_reach()
        refused = (f"connects to {h}:{p}" for h, p in reach.hosts if not policy.allows(h, p))
        return next(refused, reach.unguarded)

    def server_reach(self) -> Reach:
        """Return the server's host for the sandbox check; only plain PostgreSQL URLs reveal it."""
        match = _PLAIN_POSTGRESQL.fullmatch(self.url)
        if match is None:
            form = "postgresql://USER:PASSWORD@HOST:PORT/NAME?sslmode=MODE"
            return Reach(unguarded=f"uses a URL other than {form}")
        return Reach(hosts=[(match["host"].strip("[]"), int(match["port"] or 5432))])


class BulkError(Exception):
    """A bulk write may differ from writing row by row, so the transaction must be retried."""


@dataclass(frozen=True, slots=True)
class Arguments:
    """The values for the placeholders, and a payload whose tables the SQL may read.

    Attributes:
        has_tables: The payload holds the node's input tables by name.
        json_notes: The notes on the payload's JSON columns; see `json_columns`.
        source_keys: For an upsert, the tables of keys that the payload's source has offered.
        is_increment: The payload has only new rows, so it must not replace a stored table.
    """

    values: Any
    payload: Any
    has_tables: bool = False
    source_keys: Sequence[Any] = ()
    json_notes: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    is_increment: bool = False


@dataclass(frozen=True, slots=True)
class Result:
    """A script's result for one message.

    Attributes:
        rows: The last statement's rows, in the format of `Database.output`.
        count: The number of those rows.
        changed: The number of rows inserted, updated or deleted.
        is_cut: A preview omitted rows.
        is_repeat: The message was written before, so the script did not run.
        warnings: The values that were changed or lost, and the warnings of a server.
        schema: A number that changes with the columns of the table of *Write to table*.
        type_warnings: The columns that keep their values, but are returned as another type.
        notes: Changes of type that need no action.
        changes: In a script of several statements, the part of ``changed`` of each.
        declared: The types of the columns, as far as the driver knows them.
        json_notes: The notes on its JSON columns; see `json_columns`.
        json_warnings: Those of ``warnings`` that do not apply to a copy, because of the notes.
    """

    columns: Sequence[str]
    rows: Any
    count: int
    changed: int
    is_cut: bool = False
    is_repeat: bool = False
    warnings: Sequence[str] = ()
    schema: int = 0
    type_warnings: Sequence[str] = ()
    notes: Sequence[str] = ()
    changes: Sequence[int] = ()

    def changed_by(self, position: int) -> int:
        """Return the number of rows that one statement has changed."""
        return self.changes[position] if self.changes else self.changed

    declared: Sequence[str] = ()
    json_notes: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    json_warnings: Sequence[str] = ()


class Call(Protocol):
    """A call that the database is running.

    Attributes:
        size: The number of its messages.
    """

    size: int

    @property
    def waited_s(self) -> float:
        """How long it has been running."""

    @property
    def may_commit(self) -> bool:
        """Whether the server has been sent its COMMIT, and so needs this process no longer."""

    async def watch(self) -> Wait | None:
        """Return what blocks it. A watched call that is blocked times out as the server's fault.

        From now on, its caller waits for the outcome even if the call cannot be interrupted.
        """

    async def inspect(self) -> Wait | None:
        """Return what blocks it, without changing how it ends."""

    def interrupt(self) -> None:
        """End it as its timeout would."""


class Connection(Protocol):
    """An open database. Calls run one at a time off the event loop, and raise `FlowError`."""

    async def run(self, sql: str, values: Sequence[Any], ids: Sequence[str] = ()) -> list[Result]:
        """Run a script with the values or `Arguments` of each message, all in one transaction.

        ``ids``, one for each message, are recorded in that transaction; a message whose id is
        recorded already is skipped.
        """

    async def run_each(
        self, sql: str, values: Sequence[Any], ids: Sequence[str] = ()
    ) -> Sequence[Result | Exception]:
        """Like a `run` for each message, but with one flush to disk where the results are equal.

        Returns:
            The outcomes of the first messages, at least one. The others have changed nothing. An
            error that is raised is that of the first message.
        """

    async def tables(self) -> list[dict[str, Any]]:
        """Return tables and views: ``name``, and ``columns`` as pairs of name and type."""

    async def catalog(self, sql: str) -> list[Any]:
        """Return the rows of a query of the node's own, or none if the setup has not succeeded."""

    def call_of(self, task: object) -> Call | None:
        """Return the running call, if an asyncio task has made it and it can be watched."""

    async def close(self) -> None:
        """Interrupt any running call, and close the database."""


class Databases(Protocol):
    def open(
        self, database: Database, ask: AskModel, policy: Policy, sandboxes: Sandboxes | None
    ) -> Connection:
        """Return a connection that opens with its first call; a confining policy needs sandboxes.

        Raises:
            SandboxError: The policy forbids this database.
        """


def too_slow(limit_s: float) -> SqlError:
    return SqlError(
        f"The SQL timed out after {limit_s:g} s. Increase the timeout, optimize the query, or end "
        "another session's transaction that locks its tables.",
        "sql-time",
    )


def statement_refusal(statement: str) -> str:
    """Return why confined SQL may not run a statement."""
    return (
        f"The sandbox refused the statement: {statement} is not allowed because sandboxed SQL can "
        "access only its own database. To use another granted file, add another sql, read table "
        "or write table node."
    )


def read_only_error(database: Database, what: str = "this statement") -> SqlError:
    if database.is_preview:
        text = f"Previews are read-only and cannot run {what}."
    elif database.is_write_denied:
        text = f"The sandbox allows only reading {database.file}, so the node cannot run {what}. "
        text += how_to_grant("write", database.file)
    else:
        text = f"The node is read-only and cannot run {what}. Turn off Read-only to write."
    return SqlError(text, "sql-read-only")
