"""A blocking database session that implements transactions and limits for all engines."""

import contextlib
import re
import secrets
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import takewhile, zip_longest
from typing import Any, TypeVar

from vgd_kernel.features.sql.drivers.driver import Driver, PipeliningDriver, Rows, SharingDriver
from vgd_kernel.features.sql.drivers.functions import Fetch, ModelFunctions
from vgd_kernel.features.sql.drivers.results import Fetched
from vgd_kernel.features.sql.drivers.server_states import is_conflict
from vgd_kernel.features.sql.drivers.waits import Waits
from vgd_kernel.features.sql.model import (
    GROUP_EXTRA_S,
    KEEP_INCREMENTS,
    NO_COLUMNS,
    NO_RECORD,
    BulkError,
    Database,
    Result,
    SqlError,
    read_only_error,
    too_slow,
)
from vgd_kernel.features.sql.statements.effects import session_part
from vgd_kernel.features.sql.statements.splitting import (
    Script,
    parse_script,
    summed_columns,
    unquoted,
)
from vgd_kernel.features.sql.writing.deleting import DeletedRows
from vgd_kernel.features.sql.writing.incoming import SETS_ZONE, SHARED_KEYS, Bound, Incoming, quoted
from vgd_kernel.features.sql.writing.long_names import LongNames
from vgd_kernel.features.sql.writing.replacing import Replacement
from vgd_kernel.features.sql.writing.schemas import with_schema
from vgd_kernel.features.sql.writing.upsert import Upsert
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.toolkit.python.libraries import import_failure

ResultT = TypeVar("ResultT")

Shape = Callable[[Bound, Fetched], Result]

SHARED_S = 0.1
"""A shared transaction takes no further message after this time, since it locks out others."""

BULK_ROWS = 16
"""From this many rows on, the driver tries a bulk write."""

MAX_CONFLICTS = 10
"""A transaction fails at this many deadlocks or serialization failures, after about 3 s."""

MAX_CATALOG_ROWS = 100_000
MAX_TABLES = 500

ID_RETENTION_S = 30 * 86_400
"""How long the id of a written message is remembered."""

PRUNE_EVERY_S = 3600.0

_CREATE_IDS = (
    "CREATE TABLE IF NOT EXISTS vgd_message_ids (id VARCHAR(32) PRIMARY KEY, written_at BIGINT)"
)
_ADD_ID = "INSERT INTO vgd_message_ids VALUES (?, ?) ON CONFLICT DO NOTHING"
_DELETE_IDS = "DELETE FROM vgd_message_ids WHERE written_at < ?"

_RACE = re.compile(
    r'write-write conflict on create|"pg_((type_typ|class_rel)name_nsp|namespace_nspname)_index"'
)
_LATE_RACE = re.compile(r'(type|relation|schema) ".*" already exists')
"""PostgreSQL says this if the other node commits right after the check of IF NOT EXISTS."""

_UTC = ("UTC", "Etc/UTC", "+00:00")
_DELETES_AGAIN = (
    "DELETE runs for each incoming row, and has removed rows that this message had just written. "
    "To keep them all, move it to an sql node of its own, which runs first."
)
_CUT_NAME = 'Column "{name}" is named "{short}" on PostgreSQL, which keeps 63 bytes. Shorten it.'
_NO_ZONE = 'Column "{}" keeps its clock time, but this server has no time zones. Convert it to UTC.'
_SEVERAL_ZONES = (
    "Columns {} have different time zones, which SQL does not keep, so a time may fall on another "
    'day. Give them one zone with "dates and text".'
)
_IS_INCREMENT = (
    'Table "{}" already exists, and this run has only the records since the last one, so the table '
    f"was not replaced. {KEEP_INCREMENTS} The next run reads these records again."
)
_OTHER_CASE = 'Table "{}" was replaced by "{}", because the case of names is ignored.'

_OUTSIDE_TRANSACTIONS = frozenset({"attach", "checkpoint", "detach", "pragma", "vacuum"})
_IRREVERSIBLE = _OUTSIDE_TRANSACTIONS | {"call", "copy", "export", "force", "import", "install"}


class Session:
    """A database that opens when it is first used, and again after `close`."""

    def __init__(self, database: Database, fetch: Fetch | None = None) -> None:
        """Load the engine's library.

        Raises:
            SqlError: It is not installed.
        """
        self.database = database
        self.functions = ModelFunctions(fetch)
        self.deadline_s = self._prune_at_s = 0.0
        self._is_open = self._is_set_up = False
        self._schema = 0
        try:
            self._driver = self._load()
        except ImportError as error:
            raise SqlError(import_failure(error, "sql")) from None
        self.waits = Waits(self._driver, database.timeout_s)
        self._sharing = self._driver if isinstance(self._driver, SharingDriver) else None
        self._pipelining = self._driver if isinstance(self._driver, PipeliningDriver) else None

    def _load(self) -> Driver:
        if self.database.engine == "sqlite":
            from vgd_kernel.features.sql.drivers.sqlite import SqliteDriver

            return SqliteDriver(self.database, self.functions, self._is_late)
        if self.database.engine == "duckdb":
            from vgd_kernel.features.sql.drivers.duckdb_driver import DuckDriver

            return DuckDriver(self.database, self.functions, self._is_late)
        if self.database.url.partition(":")[0] in ("postgres", "postgresql", "postgresql+psycopg"):
            from vgd_kernel.features.sql.drivers.postgres_driver import PostgresDriver

            return PostgresDriver(self.database, self._is_late)
        from vgd_kernel.features.sql.drivers.remote import ServerDriver

        return ServerDriver(self.database, self._is_late)

    def script(self, sql: str, *, is_opening: bool = False) -> Script:
        """Parse SQL with this engine's syntax; for a backslash, MySQL is asked for its mode."""
        dialect = self.database.dialect
        if dialect == "mysql" and "\\" in sql:
            ask = self._driver.mysql_dialect
            dialect = (ask() if is_opening else self._guarded(ask)) or dialect
        return parse_script(sql, dialect)

    def run(
        self,
        sql: str,
        messages: Sequence[Bound],
        shape: Callable[[Fetched], ResultT],
        answers: Sequence[Sequence[Any]] = (),
        ids: Sequence[str] = (),
    ) -> list[ResultT]:
        """Run a script for each message in one transaction, committed after all results convert.

        If model responses are missing afterward, nothing has changed and nothing is returned. See
        `Connection.run` for ``ids``.
        """
        script = self.script(sql)
        self._check(script)
        self.functions.begin(answers)

        def transact() -> list[ResultT]:
            try:
                return self._transact(script, messages, shape, ids)
            except BulkError:
                return self._transact(replace(script, is_repeatable=False), messages, shape, ids)

        return self._guarded(transact) or []

    def run_each(
        self, sql: str, messages: Sequence[Bound], shape: Shape, ids: Sequence[str]
    ) -> Sequence[Result | Exception]:
        """See `Connection.run_each`; there are no outcomes if a later message used up the time."""
        script = self.script(sql)
        self._check(script)
        self.functions.begin(())
        outcomes = None
        if (pipelining := self._pipelining) and not self.waits.is_retry:
            outcomes = self._guarded(
                partial(self._pipelined, pipelining, script, messages, shape, ids)
            )
        elif len(messages) > 1 and (sharing := self._sharing):
            outcomes = self._guarded(partial(self._together, sharing, script, messages, shape, ids))
        if outcomes is not None and (outcomes or self._is_late()):
            return outcomes
        return self.run(sql, messages[:1], partial(shape, messages[0]), ids=ids[:1])

    def _pipelined(
        self,
        driver: PipeliningDriver,
        script: Script,
        messages: Sequence[Bound],
        shape: Shape,
        ids: Sequence[str],
    ) -> list[Result | Exception]:
        """Let the driver run a transaction for each of the first messages, if it can."""
        if ids and time.monotonic() >= self._prune_at_s:
            self._prepare_ids()
        if len(messages) > 1 and self.deadline_s:
            self.deadline_s += GROUP_EXTRA_S
        outcomes: list[Result | Exception] = []
        for message, fetched in zip(messages, driver.run_each(script, messages, ids), strict=False):
            try:
                if isinstance(fetched, Exception):
                    raise fetched
                if fetched.columns:
                    self._check_size(fetched)
                    text = script.statements[0].text
                    fetched.drop_noise(summed_columns(text, script.dialect, fetched.columns))
                self._schema = fetched.schema
                outcomes.append(shape(message, self._with_warnings(fetched, message)))
            except Exception as error:  # noqa: BLE001 - it fails only its own message
                outcomes.append(self._explained(error))
        if not outcomes and self._is_late():  # an interrupted message must not start again
            raise too_slow(self.database.timeout_s)
        return outcomes

    def _together(
        self,
        sharing: SharingDriver,
        script: Script,
        messages: Sequence[Bound],
        shape: Shape,
        ids: Sequence[str],
    ) -> list[Result | Exception]:
        """Run the first messages in one transaction, if the driver knows that to be equal.

        A failure may roll everything back, so the messages before it are then written again.
        """
        driver = self._driver
        if ids and time.monotonic() >= self._prune_at_s:
            self._prepare_ids()
        results: list[Result | Exception] = []
        driver.begin(only_reads=False)
        end_s = time.monotonic() + min(SHARED_S, self.database.timeout_s / 4)
        try:
            if not sharing.can_share(script):
                self._sharing = None
                driver.end(commit=False)
                return []
            if self.database.table:
                self._schema = hash(repr(driver.schema_version(())))
            for message, id in zip_longest(messages, ids):
                is_new = self._is_new(id)
                fetched = self._for_message(script, message) if is_new else Fetched(is_repeat=True)
                sharing.end_message()
                if self._is_late():
                    raise too_slow(self.database.timeout_s)
                results.append(shape(message, fetched))
                if time.monotonic() > end_s:
                    break
            try:
                driver.end(commit=True)
            except Exception:
                results.clear()  # no message is to blame, so the first one tries alone
                raise
            return results
        except Exception:
            driver.end(commit=False)
            if self._is_late() and not results:
                raise
        count = 0 if self._is_late() else len(results)
        if not count:
            return []
        return self._together(sharing, script, messages[:count], shape, ids[:count])

    def tables(self) -> list[dict[str, Any]]:
        tables: dict[str, list[list[str]]] = {}
        for table, *column in self._guarded(self._driver.columns) or ():
            tables.setdefault(table, []).append(column)
        return [{"name": name, "columns": tables[name]} for name in list(tables)[:MAX_TABLES]]

    def catalog(self, sql: str) -> list[Any]:
        """See `Connection.catalog`."""

        def query() -> list[Any]:
            self._driver.begin(only_reads=True)
            try:
                [statement] = parse_script(sql, self.database.dialect).statements
                return self._driver.execute(statement, (), MAX_CATALOG_ROWS).tuples()
            finally:
                self._driver.end(commit=False)

        return list(map(list, self._guarded(query) or ())) if self._is_set_up else []

    def interrupt(self) -> None:
        """Interrupt the running transaction; called from another thread."""
        self.deadline_s = 0.0
        self._driver.interrupt()

    def may_commit(self) -> bool:
        """See `Call`; called from another thread."""
        return self._driver.may_commit()

    def close(self) -> None:
        self._is_open = False
        self._driver.close()

    def _is_late(self) -> bool:
        return time.monotonic() > self.deadline_s

    def _check(self, script: Script) -> None:
        if self.database.table and self.database.read_only:
            raise read_only_error(self.database, "INSERT")
        if not script.statements:
            raise SqlError("The SQL is empty. Enter a statement in the form.")
        if self.database.read_only:
            for statement in script.statements:
                if not statement.may_only_read:
                    raise read_only_error(self.database, statement.verb.upper()[:40])

    def _guarded(self, work: Callable[[], ResultT]) -> ResultT | None:
        self.deadline_s = time.monotonic() + self.database.timeout_s
        self.waits.start_call()
        try:
            return self._retry_races(work)
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001 - each library has its own exceptions
            if self.functions.missing:
                return None  # a placeholder may be the cause
            raise self._explained(error) from None

    def _explained(self, error: Exception) -> Exception:
        cause = self.functions.failure or error
        if "vgd_message_ids" in str(cause):
            self._prune_at_s = 0.0  # the table may have been dropped
        explained = cause if isinstance(cause, VgdError) else self._driver.explain(cause)
        if not isinstance(explained, SqlError):
            return explained
        if self._is_late() and explained.code == "sql":
            explained = too_slow(self.database.timeout_s).caused_by(explained.state)
        return self.waits.classified(explained, cause)

    def _retry_races(self, work: Callable[[], ResultT]) -> ResultT:
        """Repeat the work if it was rolled back in favor of another transaction.

        That one may have created the same table, or won a deadlock.
        """
        earlier: set[str] = set()
        conflicts = 0
        while True:
            try:
                if not self._is_open:
                    self._open()
                return work()
            except Exception as error:
                cause = getattr(error, "orig", error)
                text = str(cause)
                is_race = bool(
                    _RACE.search(text) or (_LATE_RACE.match(text) and text not in earlier)
                )
                if is_conflict(cause, self.database.dialect):
                    conflicts += 1
                    is_race = conflicts < MAX_CONFLICTS and self._driver.can_repeat()
                if self._is_late() or not is_race:
                    raise
                earlier.add(text)
            time.sleep(backoff_s(conflicts, 0.05, 0.4))

    def _open(self) -> None:
        database, driver = self.database, self._driver
        try:
            driver.connect()
            setup = self.script(database.setup, is_opening=True)
            if setup.keys:
                raise SqlError(
                    "The setup SQL contains placeholders, but it runs without parameters. Remove "
                    "them."
                )
            if database.is_resumed:
                setup = session_part(setup)
            is_in_memory = not database.file and database.engine != "server"
            if database.is_dry_run:
                self._dry_run(setup)
            elif is_in_memory or not (database.read_only or self._is_set_up):
                self._set_up(setup)
                driver.keep_settings(setup)
            if database.read_only:
                driver.seal()
        except BaseException:
            driver.close()
            raise
        self._is_open = self._is_set_up = True
        if is_in_memory:
            self._prune_at_s = 0.0  # it is a new database

    def _dry_run(self, setup: Script) -> None:
        """Run the setup as far as it can be rolled back, and roll it back."""
        statements = [each for each in setup.statements if each.verb != "pragma"]
        if not statements:
            return
        self._driver.begin(only_reads=False)
        try:
            for statement in takewhile(lambda each: each.verb not in _IRREVERSIBLE, statements):
                self._driver.execute(statement, (), 1)
        finally:
            self._driver.end(commit=False)

    def _set_up(self, setup: Script) -> None:
        """Run the setup as one transaction, except for statements that cannot be in one."""
        driver, is_open, commit = self._driver, False, False
        try:
            for statement in setup.statements:
                if is_open == (statement.verb in _OUTSIDE_TRANSACTIONS):
                    driver.end(commit=True) if is_open else driver.begin(only_reads=False)
                    is_open = not is_open
                driver.execute(statement, (), 1)
                if self.functions.missing:
                    raise SqlError("waiting for a model response")  # see `_guarded`
            commit = True
        finally:
            driver.end(commit=commit)

    def _transact(
        self,
        script: Script,
        messages: Sequence[Bound],
        shape: Callable[[Fetched], ResultT],
        ids: Sequence[str],
    ) -> list[ResultT]:
        if ids and time.monotonic() >= self._prune_at_s:
            self._prepare_ids()
        driver, first, commit = self._driver, script.statements[0], False
        stands_alone = len(script.statements) == 1 and first.verb in _OUTSIDE_TRANSACTIONS
        try:
            if self.database.read_only or ids or not stands_alone:
                only_reads = not (ids or self.database.table)
                only_reads &= all(each.is_query for each in script.statements)
                driver.begin(only_reads=only_reads)
                self.waits.note_begin()
                # PostgreSQL's driver caches the types of the parameters that it stores
                needs_schema = self.database.table or self.database.dialect == "postgresql"
                # SET TRANSACTION must come first
                if needs_schema and not only_reads and first.verb != "set":
                    names = self.database.table.split(".") if self.database.table else script.names
                    self._schema = hash(repr(driver.schema_version(names)))
            results = [
                shape(
                    self._for_message(script, message)
                    if self._is_new(id)
                    else Fetched(is_repeat=True)
                )
                for message, id in zip_longest(messages, ids)
            ]
            if self._is_late():  # the statement may have ignored the interruption
                raise too_slow(self.database.timeout_s)
            commit = not (self.database.read_only or self.functions.missing)
        finally:
            driver.end(commit=commit)
        self.waits.is_retry = False
        return results

    def _is_new(self, id: str | None) -> bool:
        """Record a message id in the open transaction; False if it is there already."""
        return id is None or self._execute(_ADD_ID, id, int(time.time())).changed > 0

    def _prepare_ids(self) -> None:
        """Create the table of message ids, and delete the old ones.

        Raises:
            SqlError: With the code `NO_RECORD` if the database refuses that.
        """
        for is_last in (False, True):  # two nodes may create it at the same time
            commit = False
            try:
                self._driver.begin(only_reads=False)
                try:
                    self._execute(_CREATE_IDS)
                    self._execute(_ADD_ID, secrets.token_hex(16), 0)  # to try the privilege
                    self._execute(_DELETE_IDS, int(time.time() - ID_RETENTION_S))
                    commit = True
                finally:
                    self._driver.end(commit=commit)
                break
            except Exception as error:
                if is_last:
                    cause = self._explained(error)
                    if isinstance(cause, SqlError) and (cause.fault, cause.code) == ("row", "sql"):
                        raise SqlError(str(cause), NO_RECORD) from None
                    raise
                time.sleep(0.2)
        self._prune_at_s = time.monotonic() + PRUNE_EVERY_S

    def _execute(self, sql: str, *values: Any) -> Fetched:
        return self._driver.execute(self.script(sql).statements[0], values, 1)

    def _for_message(self, script: Script, message: Bound) -> Fetched:
        zones = {zone for table in message.tables for zone in table.zones}
        has_zone = len(zones) == 1 and not SETS_ZONE.search(self.database.setup)
        has_zone &= self.database.dialect != "mysql"
        in_zone = self._driver.in_zone(zones.pop()) if has_zone else contextlib.nullcontext()
        if self.database.table:
            with in_zone:  # a column without a zone gets the data's clock time
                return self._with_warnings(self._write(*message.tables), message)
        loaded = [table.name for table in message.tables if self._load_table(table)]
        with in_zone:
            fetched = self._for_rows(script, message.rows)
        if not SETS_ZONE.search(self.database.setup):
            for table in message.tables:
                if hasattr(table.data, "schema") and hasattr(fetched.rows, "schema"):
                    fetched.restore_nested_zones(table.data.schema)
        last = script.statements[-1]
        for table in message.tables:
            fetched.warnings.update(self._nested_losses(table, script, fetched))
        fetched.drop_noise(summed_columns(last.text, self.database.dialect, fetched.columns))
        uneven = (name for table in message.tables if table.name in loaded for name in table.uneven)
        fetched.warnings.update(map(SHARED_KEYS.format, uneven))
        if fetched.columns and len(zones - {*_UTC}) + bool(zones & {*_UTC}) > 1:
            types = (pair for table in message.tables for pair in table.columns.items())
            names = ", ".join(f'"{name}"' for name, type in types if type == "TIMESTAMPTZ")
            fetched.warnings.add(_SEVERAL_ZONES.format(names))
        for name in loaded:
            self._driver.unload(name)
        return self._with_warnings(fetched, message)

    def _nested_losses(self, table: Incoming, script: Script, fetched: Fetched) -> Iterator[str]:
        """Yield the warnings about the nested columns that a query uses."""
        for name, warnings in table.nested_losses.items():
            if not warnings:
                continue
            is_returned = name.lower() in map(str.lower, fetched.columns)
            is_named = name.lower() in (unquoted(word).lower() for word in script.names)
            is_restored = is_returned and self.database.engine == "duckdb"  # it has its zones again
            if (is_named or is_returned) and not is_restored:
                yield from warnings

    def _with_warnings(self, fetched: Fetched, message: Bound) -> Fetched:
        fetched.schema = self._schema
        for table in message.tables:
            fetched.warnings.update(table.losses)
            if fetched.changed:
                fetched.warnings.update(*table.nested_losses.values())
        fetched.warnings |= self._driver.take_notices()
        has_zone = any(zone not in _UTC for table in message.tables for zone in table.zones)
        for name, type in (pair for table in message.tables for pair in table.columns.items()):
            is_queried = self.database.dialect == "postgresql" and not self.database.table
            if is_queried and len(name.encode()) > 63:
                short = name.encode()[:63].decode(errors="ignore")
                fetched.warnings.add(_CUT_NAME.format(name=name, short=short))
            if self.database.dialect == "mysql" and type == "TIMESTAMPTZ" and has_zone:
                fetched.warnings.add(_NO_ZONE.format(name))
        return fetched

    def _load_table(self, table: Incoming) -> bool:
        if self._driver.stored_name(table.name):
            if table.is_optional:
                return False
            schema = {"postgresql": "public", "mysql": ""}.get(self.database.dialect, "main")
            raise SqlError(
                f'"{table.name}" is both an incoming table and a stored one. Rename the incoming '
                f"table{schema and f', or write {schema}.{table.name} to read the stored one'}."
            )
        if not table.columns:
            raise SqlError(table.data if isinstance(table.data, str) else NO_COLUMNS)
        self._driver.load(table)
        return True

    def _write(self, table: Incoming, *source_keys: Incoming) -> Fetched:
        name = (stored := self._driver.stored_name(table.name)) or table.name
        dialect, if_exists = self.database.dialect, self.database.if_exists
        if stored and table.is_increment:
            if table.columns and len(table.data):
                raise SqlError(_IS_INCREMENT.format(name))
            return Fetched()
        is_new = not stored or if_exists == "replace"
        notes = set(table.notes if is_new else ())
        warnings: list[str] = []
        if self.database.engine != "server" and name != table.name:  # servers fold names anyway
            if if_exists == "replace":
                warnings.append(_OTHER_CASE.format(name, table.name))
            name = table.name
        if table.columns and not stored:
            name, schema_notes = with_schema(self._driver, dialect, name)
            notes |= schema_notes
        target = _quoted_table(name, dialect)
        delete: Callable[[], Fetched] = Fetched
        if source_keys:
            delete = partial(DeletedRows(self._driver, self.database, target).apply, *source_keys)
        if not table.columns:  # an empty list of rows cannot define a table, so keep the stored one
            if stored and if_exists == "fail":
                raise SqlError(f'Table "{name}" already exists. Append to it, or replace it.')
            if stored and if_exists == "replace":
                existing = _quoted_table(stored, dialect)
                self._execute(f"DELETE FROM {existing}")  # noqa: S608 - the name is quoted
            return delete() if stored else Fetched()
        if table.documents:
            table = self._fit_documents(target, table, is_new=is_new)
        long_names = LongNames(self._driver, dialect, target)
        table = long_names.shortened(table, is_new=is_new)
        if if_exists == "upsert":
            keys = [long_names.short_names.get(key, key) for key in self.database.key_columns]
            upsert = Upsert(self._driver, dialect, target, keys)
            fetched = upsert.write(table, is_new=is_new, delete=delete)
        else:
            if if_exists == "replace":
                warnings += self._replace(table, name, exists=bool(stored))
            else:
                create = "CREATE TABLE IF NOT EXISTS" if if_exists == "append" else "CREATE TABLE"
                warnings += self._driver.write(target, table, create) or ()
            fetched = Fetched(changed=len(table.data), warnings=set(warnings))
        long_names.record()
        fetched.warnings.update(table.losses)
        fetched.notes |= notes | long_names.notes()
        return fetched

    def _fit_documents(self, target: str, table: Incoming, *, is_new: bool) -> Incoming:
        from vgd_kernel.features.sql.writing.documents import DocumentColumns

        dialect, target = self.database.dialect, "" if is_new else target
        if dialect == "duckdb":
            return self._driver.fit_documents(target, table)
        return DocumentColumns(self._driver, dialect, target).fit(table)

    def _replace(self, table: Incoming, name: str, *, exists: bool) -> list[str]:
        """Store a table in place of the one with its name; return warnings."""
        driver, dialect = self._driver, self.database.dialect
        target = _quoted_table(name, dialect)
        replacement = Replacement(driver, dialect, name, target)
        if exists:
            if replacement.empty_for_views(table):
                return driver.write(target, table, "CREATE TABLE IF NOT EXISTS") or []
            replacement.remember(table)
        driver.check_unreferenced(name)
        # MySQL's DROP commits, so a replacement is filled under another name first
        filled = _quoted_table(f"{name}_vgd_new", dialect) if dialect == "mysql" else target
        self._execute(f"DROP TABLE IF EXISTS {filled}")
        warnings = driver.write(filled, table, "CREATE TABLE") or []
        if filled != target:
            self._execute(f"DROP TABLE IF EXISTS {target}")
            self._execute(f"RENAME TABLE {filled} TO {target}")
        return warnings + replacement.restore(table)

    def _for_rows(self, script: Script, rows: Rows) -> Fetched:
        if script.is_repeatable and len(rows) >= BULK_ROWS:
            [statement] = script.statements
            order = list(map(script.keys.index, statement.keys))
            spread = (
                rows
                if statement.keys == script.keys
                else [[row[at] for at in order] for row in rows]
            )
            if (changed := self._driver.execute_many(statement, spread)) is not None:
                return Fetched(changed=changed)
        total, most, dialect = Fetched(), self.database.max_rows, script.dialect
        deletions: set[tuple[int, str]] = set()
        total.changes = [0] * len(script.statements)
        for row in rows:
            values = dict(zip(script.keys, row, strict=True))
            for at, statement in enumerate(script.statements):
                if self._is_late():
                    raise too_slow(self.database.timeout_s)
                own = [values[key] for key in statement.keys]
                last = self._driver.execute(*statement.expand_lists(own, dialect), most + 1)
                if statement.verb == "delete" and len(script.statements) > 1:
                    if last.changed and (at, repr(own)) in deletions:
                        total.warnings.add(_DELETES_AGAIN)
                    deletions.add((at, repr(own)))
                total.changed += last.changed
                total.changes[at] += last.changed
                total.warnings |= last.warnings
            total.extend(last)
            self._check_size(total)
        return total

    def _check_size(self, fetched: Fetched) -> None:
        most = self.database.max_rows
        if len(fetched.rows) > most and not self.database.is_preview:
            raise SqlError(
                f"The result has more than {most:,} rows. Add LIMIT, or increase the row limit.",
                "sql-rows",
            )


def _quoted_table(name: str, dialect: str) -> str:
    return ".".join(quoted(part, dialect) for part in name.split("."))
