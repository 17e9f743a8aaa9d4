"""The driver for PostgreSQL with psycopg, which runs whole transactions in one round trip.

Behind a pooler, it leaves nothing in the server's session: its statements are unnamed, and the
settings are `LocalSettings`.
"""

import contextlib
import time
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import takewhile
from typing import Any

import psycopg
import sqlalchemy
from psycopg.conninfo import make_conninfo
from psycopg.sql import quote

from vgd_kernel.features.sql.drivers.driver import PipeliningDriver, Rows
from vgd_kernel.features.sql.drivers.postgres_parameters import adapt_durations
from vgd_kernel.features.sql.drivers.postgres_pipeline import (
    Progress,
    exchange,
    is_quiet,
    is_rejection,
    run_pinned,
    transact,
)
from vgd_kernel.features.sql.drivers.postgres_settings import (
    LocalSettings,
    lasting_decoding,
    session_change,
)
from vgd_kernel.features.sql.drivers.postgres_steps import (
    Binder,
    Steps,
    fits_pipeline,
    has_converted_value,
    read_catalog,
)
from vgd_kernel.features.sql.drivers.remote import ServerDriver
from vgd_kernel.features.sql.drivers.results import Fetched
from vgd_kernel.features.sql.drivers.server_states import is_conflict
from vgd_kernel.features.sql.model import SqlError
from vgd_kernel.features.sql.statements.effects import LASTING
from vgd_kernel.features.sql.statements.splitting import Script, Statement
from vgd_kernel.features.sql.writing.incoming import Bound
from vgd_kernel.model.errors import FlowError

TRUSTED_IDLE_S = 20.0
"""A connection that was idle for longer is tested first, since a firewall may have dropped it."""

_IDLE = psycopg.pq.TransactionStatus.IDLE
_ROWS_AT_ONCE = 1000  # libpq holds a result for each
_PREPARE_AFTER = 5  # psycopg's default
_STORED_IDS = "SELECT id FROM vgd_message_ids WHERE id IN ({ids})"
_POOLED_TABLES = (
    "(A transaction pooler does not keep the setup's temporary tables. Create them in the node's "
    "SQL with ON COMMIT DROP, or use a direct or session-pooled connection.)"
)


class PostgresDriver(ServerDriver, PipeliningDriver):
    """Adds `run_each` to the ordinary path of `ServerDriver`."""

    _steps: Steps | None = None
    _schema = 0  # see `Result`
    _used_s = 0.0
    _can_pipeline = psycopg.Pipeline.is_supported()
    _local: LocalSettings | None = None  # only behind a pooler
    _unchecked_names: Iterable[str] = ()  # see `schema_version`
    _pipeline_decoding: tuple[Any, str] | None = None
    _expects_repeats = False

    def run_each(
        self, script: Script, messages: Sequence[Bound], ids: Sequence[str]
    ) -> list[Fetched | Exception]:
        """Run a transaction for each of the first messages; the others have changed nothing."""
        first = messages[0]
        size = len(first.rows) + sum(len(table.data) for table in first.tables)
        is_known = self._steps is not None and self._steps.script is script
        if size != 1 or not (
            is_known or (self._can_pipeline and fits_pipeline(script, self._database))
        ):
            return []
        try:
            steps = self._prepared(script)
            if steps is None or self._raw.closed:
                return []
            if ids and self._expects_repeats:
                return self._run_new(steps, messages, ids)
            return self._run_pipeline(steps, messages, ids)
        finally:
            self._may_have_committed = False
            self._used_s = time.monotonic()
            self._set_aside()

    def _run_pipeline(
        self, steps: Steps, messages: Sequence[Bound], ids: Sequence[str]
    ) -> list[Fetched | Exception]:
        if not (transactions := list(steps.transactions(messages, ids))):
            return []
        if self._raw.closed:  # while the catalog was read; psycopg ignores a failed rollback
            return []
        if self._connection and self._has_ended(self._connection):
            return []
        if self._is_late():  # a pooler has held it, and its caller may have given up
            return []
        self._may_have_committed = True
        progress = transact(
            self._raw,
            transactions,
            shares_flush=steps.catalog.shares_flush,
            read_only=self._database.read_only,
        )
        return self._outcomes(steps, progress, len(transactions))

    def _run_new(
        self, steps: Steps, messages: Sequence[Bound], ids: Sequence[str]
    ) -> list[Fetched | Exception]:
        """Leave out the messages that are stored already, since each would end the pipeline."""
        try:
            with self._cursor() as cursor, self._transaction():
                query = _STORED_IDS.format(ids=", ".join(map(quote, ids)))
                stored = [id for (id,) in cursor.execute(query, prepare=False).fetchall()]
        except psycopg.Error:
            return []  # the ordinary path reports it
        known: dict[str, Fetched | Exception] = {id: Fetched(is_repeat=True) for id in stored}
        new: dict[str, Bound] = {}
        for id, message in zip(ids, messages, strict=True):
            if id not in known:
                new.setdefault(id, message)
        self._expects_repeats = len(new) < len(ids)
        written = self._run_pipeline(steps, list(new.values()), list(new))
        known.update(zip(new, written, strict=False))
        outcomes = []
        for id in takewhile(known.__contains__, ids):
            outcomes.append(known[id])
            if isinstance(known[id], Fetched):
                known[id] = Fetched(is_repeat=True)
        return outcomes

    def schema_version(self, names: Iterable[str]) -> object:
        """See `Driver`. Without prepared statements, a script needs it only for some values."""
        if self._local and not self._database.table:
            self._unchecked_names = names
            return None
        return self._check_columns(names)

    def _parameters(
        self, statement: Statement, values: Sequence[Any]
    ) -> list[tuple[int, str, Any]]:
        if self._unchecked_names and has_converted_value(values):
            self._check_columns(self._unchecked_names)
        return super()._parameters(statement, values)

    def _check_columns(self, names: Iterable[str]) -> object:
        """Read the columns; a message that did not fit the cached ones may fit the new ones."""
        before, self._unchecked_names = self._columns, ()
        if (columns := super().schema_version(names)) != before:
            self._steps = None
        return columns

    def _prepared(self, script: Script) -> Steps | None:
        """Take a connection that seems to work, and read the catalog unless it is cached."""
        raw = self._idle and not self._idle.invalidated and self._idle.connection.dbapi_connection
        if raw and time.monotonic() - self._used_s < TRUSTED_IDLE_S and is_quiet(raw):
            self._connection, self._idle, self._raw = self._idle, None, raw
        else:
            self._connected()
        if self._steps and self._steps.connection is self._raw and self._steps.script is script:
            return self._steps
        self._described.cache_clear()
        try:
            with self._cursor() as cursor, self._transaction():
                table = self._database.table and self.stored_name(self._database.table)
                if table:
                    self.schema_version(self._database.table.split("."))
                catalog = read_catalog(cursor, script, table)
                has_settings = self._local and self._local.commands
                self._pipeline_decoding = lasting_decoding(self._raw) if has_settings else None
        except psycopg.Error as error:  # another product that speaks the protocol lacks the catalog
            self._can_pipeline = self._raw.closed or isinstance(error, psycopg.OperationalError)
            return None
        self._schema = hash(repr(self._columns))
        self._steps = Steps(
            self._raw, self._database, script, catalog, self._parameters, self._preamble()
        )
        return self._steps

    def _adopt(self, connection: sqlalchemy.Connection) -> None:
        if "local_settings" not in connection.info:
            is_pooled = self._is_pooled()
            if not is_pooled:  # a prepared query cannot hide a second statement
                self._raw.prepare_threshold = 0 if self._database.read_only else _PREPARE_AFTER
            self._raw.add_notice_handler(partial(self._note, connection.info))
            adapt_durations(self._raw)
            connection.info["local_settings"] = LocalSettings() if is_pooled else None
        self._local = connection.info["local_settings"]

    def _is_pooled(self) -> bool:
        """Return whether the server's process is not the one that answered the login.

        A pooler must invent a process ID for each client, so that it can route cancel requests.
        """
        with self._cursor() as cursor:
            try:
                with self._raw.transaction():
                    [process_id] = cursor.execute("SELECT pg_backend_pid()").fetchone()
            except psycopg.Error as error:
                if self._raw.closed or isinstance(error, psycopg.OperationalError):
                    raise
                return False  # another product that speaks the protocol
        return bool(process_id != self._raw.info.backend_pid)

    def _preamble(self) -> list[str]:
        return [*(self._local.commands if self._local else ()), *super()._preamble()]

    def _repeat_setup(self, connection: sqlalchemy.Connection) -> None:
        if self._local is None:
            super()._repeat_setup(connection)
            return
        with connection.begin():
            for statement in self._settings:
                self.execute(statement, (), 1)
        self._local.end(is_committed=True)

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[None]:
        """Begin a transaction with the session's settings, for a look at the catalog."""
        with self._raw.transaction():
            if self._local and self._local.commands:
                self._raw.execute("; ".join(self._local.commands))
            yield

    def _describe(self, *arguments: Any, shares_all: bool) -> list[tuple[int, int]]:
        scope = self._transaction() if self._lacks_settings() else contextlib.nullcontext()
        with self._cursor(), scope:
            return super()._describe(*arguments, shares_all=shares_all)

    def _lacks_settings(self) -> bool:
        """Return whether there are local settings, but no transaction in which they apply."""
        status = self._raw.pgconn.transaction_status
        return bool(self._local and self._local.commands) and status == _IDLE

    def execute(self, statement: Statement, values: Sequence[Any], most: int) -> Fetched:
        if self._local is None:
            return super().execute(statement, values, most)
        change = session_change(statement)
        fetched = super().execute(change.statement, values, most)
        if change.commands or change.computed:
            with self._cursor() as cursor:
                self._local.record(change, cursor)
        return fetched

    def execute_many(self, statement: Statement, rows: Rows) -> int | None:
        """See `Driver`; psycopg would name the statement, or else parse it for each row."""
        if self._local is None or not self._can_pipeline:
            return super().execute_many(statement, rows)
        keys = tuple(dict.fromkeys(statement.keys))
        positions = list(map(statement.keys.index, keys))
        binder, changed = Binder(self._raw, keys, self._parameters), 0
        with self._cursor():
            for start in range(0, len(rows), _ROWS_AT_ONCE):
                chunk = self._in_time(rows[start : start + _ROWS_AT_ONCE])
                steps = [binder.for_row(statement, [row[at] for at in positions]) for row in chunk]
                replies = exchange(self._raw, steps, reuses_plans=True)
                if replies.errors:
                    raise replies.errors[0]
                changed += sum(result.command_tuples or 0 for result in replies.results)
        return changed

    def _send(self, cursor: Any, statement: Statement, sql: str, parameters: Any) -> None:
        if self._local and self._local.commands and self._raw.autocommit:
            self._send_alone(self._local.around(statement.text))
        elif self._local and self._database.read_only:
            with self._raw.pipeline():  # its unnamed statements cannot hide a second one either
                cursor.execute(sql, parameters)
        else:
            cursor.execute(sql, parameters)

    def _send_alone(self, statements: Sequence[str]) -> None:
        assert self._connection is not None, "it was opened for this statement"
        if error := run_pinned(self._raw, statements):
            if not is_rejection(error):
                raise error
            self._connection.invalidate()
            raise self.explain(error)  # the closed connection would pass for an outage

    def _decoding(self) -> tuple[Any, str]:
        is_over = self._raw.closed or self._lacks_settings()
        return (is_over and self._pipeline_decoding) or super()._decoding()

    def end(self, *, commit: bool) -> None:
        is_committed, self._unchecked_names = False, ()
        try:
            super().end(commit=commit)
            is_committed = commit
        finally:
            if self._local:
                self._local.end(is_committed=is_committed)

    def explain(self, error: Exception) -> FlowError:
        explained = super().explain(error)
        has_temporary_tables = any(each.verb in LASTING for each in self._settings)
        if self._local and has_temporary_tables and getattr(explained, "is_undefined", False):
            return SqlError(f"{explained} {_POOLED_TABLES}", is_undefined=True)
        return explained

    def _set_aside(self) -> None:
        connection, raw, self._connection, self._raw = self._connection, self._raw, None, None
        if connection is not None and raw.closed:
            connection.invalidate()
            connection.close()
        elif connection is not None:
            self._idle = connection

    def _outcomes(self, steps: Steps, progress: Progress, sent: int) -> list[Fetched | Exception]:
        error, outcomes = progress.error, list[Fetched | Exception]()
        for results in progress.committed:
            if progress.flush_error:
                outcomes.append(self._lost(progress.flush_error))
            else:
                outcomes.append(self._outcome(steps, results[-1]))
        if error is None:
            return outcomes
        if self._raw.closed and not is_rejection(error):
            return outcomes + [self._lost(error) for _ in range(sent - len(outcomes))]
        if isinstance(error, psycopg.errors.QueryCanceled):
            # if the whole group's time has run out, this message has not had its own
            return outcomes if outcomes and self._is_late() else [*outcomes, error]
        if not progress.has_run:
            if isinstance(error, psycopg.errors.UniqueViolation):  # that is a repeated ID
                self._expects_repeats = True
            else:
                self._steps = None
            return outcomes
        if self._raw.closed:
            return [*outcomes, self._lost(error, is_uncommitted=True)]
        if is_conflict(error, "postgresql"):
            return outcomes  # its message runs again
        if self._database.table and isinstance(error, psycopg.DataError):
            return outcomes  # COPY names the column of a bad value; no sequence was used so far
        if isinstance(error, psycopg.ProgrammingError):
            self._steps = None
        vars(error)["statement"] = steps.script.statements[0].text  # for `explain`
        return [*outcomes, error]

    def _outcome(self, steps: Steps, result: Any) -> Fetched | Exception:
        if self._database.table:
            return Fetched(changed=1, schema=self._schema)
        [statement] = steps.script.statements
        changed = 0 if statement.is_query else result.command_tuples or 0
        if result.status != psycopg.pq.ExecStatus.TUPLES_OK:
            return Fetched(changed=changed)
        try:
            return self._fetched(statement, result, changed, self._database.max_rows + 1)
        except (SqlError, psycopg.Error) as error:
            return SqlError(f"{error} The change was committed.") if changed else error

    def _is_rejection(self, error: Any) -> bool:
        return is_rejection(error)

    def _connected(self) -> sqlalchemy.Connection:
        """Tell a server that is starting or stopping from one that refuses the login."""
        try:
            return super()._connected()
        except SqlError as error:
            if error.code != "sql":
                raise
            if not self._accepts_connections():
                error.code, error.state = "sql-unreachable", "no connection"
                raise
        return super()._connected()  # it may have finished starting meanwhile

    def _accepts_connections(self) -> bool:
        url = self._engine.url
        _, url_options = self._engine.dialect.create_connect_args(url)
        options = {**url_options, **self._psycopg_options(url)}
        known = {each.keyword.decode() for each in psycopg.pq.Conninfo.get_defaults()}
        conninfo = make_conninfo(**{name: options[name] for name in known & options.keys()})
        return psycopg.pq.PGconn.ping(conninfo.encode()) == psycopg.pq.Ping.OK
