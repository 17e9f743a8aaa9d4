"""The interface between a session and its engine.

Every driver is a `Driver`. One that can commit several messages with a single flush to disk also
inherits from `SharingDriver` or `PipeliningDriver`.
"""

import contextlib
from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from typing import Any, Protocol, runtime_checkable

from vgd_kernel.features.sql.drivers.results import Fetched
from vgd_kernel.features.sql.model import Wait
from vgd_kernel.features.sql.statements.splitting import Script, Statement
from vgd_kernel.features.sql.writing.incoming import Bound, Incoming
from vgd_kernel.model.errors import FlowError

Rows = Sequence[Sequence[Any]]
"""The values of one message; see `Script.rows_of`."""


class Driver(ABC):
    """The engine-specific operations of a session."""

    @abstractmethod
    def connect(self) -> None:
        """Open the database."""

    @abstractmethod
    def seal(self) -> None:
        """Make the database read-only; called after the setup of an in-memory database."""

    @abstractmethod
    def begin(self, *, only_reads: bool) -> None:
        """Begin a transaction."""

    @abstractmethod
    def schema_version(self, names: Iterable[str]) -> object:
        """Return a value that changes with the columns of the tables with these names."""

    @abstractmethod
    def execute(self, statement: Statement, values: Sequence[Any], most: int) -> Fetched:
        """Run a statement, and fetch at most ``most`` rows."""

    @abstractmethod
    def execute_many(self, statement: Statement, rows: Rows) -> int | None:
        """Run a change for each row; return the number of changed rows, or None if unsupported.

        Raises:
            BulkError: The attempt failed, and the transaction must be retried row by row.
        """

    @abstractmethod
    def stored_name(self, name: str) -> str:
        """Look up a table or view, ignoring case; return the name to use in SQL, or ""."""

    @abstractmethod
    def load(self, table: Incoming) -> None:
        """Make a table readable by its name, until `unload` or a rollback."""

    @abstractmethod
    def in_zone(self, zone: str) -> contextlib.AbstractContextManager[None]:
        """Let date functions use the zone of the incoming tables: a name, or an offset."""

    @abstractmethod
    def unload(self, name: str) -> None:
        """Remove a loaded table."""

    @abstractmethod
    def write(self, target: str, table: Incoming, create: str) -> list[str] | None:
        """Create ``target`` (quoted) with the ``create`` keywords, append, and return warnings."""

    @abstractmethod
    def end(self, *, commit: bool) -> None:
        """End the transaction, if there is one."""

    @abstractmethod
    def columns(self) -> list[Sequence[str]]:
        """Return table, name and type of all columns, in order."""

    @abstractmethod
    def explain(self, error: Exception) -> FlowError:
        """Convert an engine's exception to a user-facing error, with its `Fault`."""

    @abstractmethod
    def interrupt(self) -> None:
        """Interrupt the running statement; called from another thread."""

    @abstractmethod
    def close(self) -> None:
        """Close the database, if it is open."""

    def keep_settings(self, setup: Script) -> None:  # noqa: B027 - only a server reconnects
        """Remember the session settings of a setup that has run, for later connections."""

    def check_unreferenced(self, name: str) -> None:  # noqa: B027 - most engines refuse the DROP
        """Raise `SqlError` if dropping a table would delete or change the rows of another."""

    def fit_documents(self, target: str, table: Incoming) -> Incoming:
        """Prepare a table's JSON documents for ``target``, or with "" for a new table."""
        return table

    def take_notices(self) -> set[str]:
        """Return the warnings since the last call."""
        return set()

    def mysql_dialect(self) -> str:
        """Return the syntax of strings in a MySQL connection's SQL mode."""
        return "mysql"

    def can_repeat(self) -> bool:
        """Return whether the transaction that has failed last can run again without harm."""
        return True

    def may_commit(self) -> bool:
        """Return whether a server has been sent a COMMIT that it has not answered yet."""
        return False

    def observe_wait(self) -> Wait | None:
        """Ask a server what the running statement waits for; called from another thread."""
        return None

    def limit_lock_waits(self, limit_ms: int) -> None:  # noqa: B027 - only PostgreSQL needs it
        """Set a lock timeout for the open transaction, unless the user has set one."""

    def is_lock_timeout(self, error: Exception) -> bool:
        """Return whether an error is the kind that `limit_lock_waits` causes."""
        return False


@runtime_checkable
class SharingDriver(Protocol):
    """Runs several messages in one transaction."""

    @abstractmethod
    def can_share(self, script: Script) -> bool:
        """Return whether a shared transaction gives the results of separate ones."""

    @abstractmethod
    def end_message(self) -> None:
        """Do between the messages of a shared transaction what COMMIT and BEGIN would do."""


@runtime_checkable
class PipeliningDriver(Protocol):
    """Sends the separate transactions of several messages in one round trip."""

    @abstractmethod
    def run_each(
        self, script: Script, messages: Sequence[Bound], ids: Sequence[str]
    ) -> list[Fetched | Exception]:
        """Run a transaction for each of the first messages; the others have changed nothing."""
