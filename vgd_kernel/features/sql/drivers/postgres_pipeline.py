"""Runs several PostgreSQL transactions in one round trip, with one flush to disk.

Each has its own BEGIN and COMMIT, so ``now()``, triggers, deferred constraints and the statement
timeout act as if it were alone. All but the last commit with ``synchronous_commit`` off. The log is
written in order, so the last one's flush makes them all durable.

The pipeline has a single Sync, so the server skips everything after the first error. Statements are
unnamed and settings are local, so nothing is left in the session of a transaction-mode pooler.
See "Pipeline Mode" in libpq's manual; psycopg's own pipeline would need a cursor for each result.
"""

import selectors
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from psycopg import Error, errors, pq

from vgd_kernel.features.sql.drivers.server_states import is_never_forwarded

_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)  # they open no file
_SYNC, _FAILED = pq.ExecStatus.PIPELINE_SYNC, pq.ExecStatus.FATAL_ERROR


class Step(NamedTuple):
    """A statement, as the arguments of libpq's ``PQsendQueryParams``."""

    text: bytes
    values: Sequence[Any] | None = None
    types: Sequence[int] | None = None
    formats: Sequence[int] | None = None


_BEGIN, _BEGIN_READING = Step(b"BEGIN"), Step(b"BEGIN READ ONLY")
_COMMIT, _ROLLBACK = Step(b"COMMIT"), Step(b"ROLLBACK")
_NO_FLUSH = Step(b"SET LOCAL synchronous_commit = off")
_FLUSH = Step(b"SELECT pg_logical_emit_message(true, 'vgd', '')")
"""A commit flushes only if its transaction has written to the log, which an ID alone does not."""


class Transaction(NamedTuple):
    """The steps for one message. The ``preamble`` has those that precede the user's own."""

    preamble: list[Step]
    body: list[Step]


@dataclass(slots=True)
class Progress:
    """How far a pipeline has come.

    Attributes:
        committed: The results of the bodies of the first transactions.
        error: Why the next one has failed.
        has_run: That one has got past its preamble.
        flush_error: Why the committed ones may not be durable.
    """

    committed: list[list[Any]] = field(default_factory=list)
    error: Error | None = None
    has_run: bool = True
    flush_error: Error | None = None


def is_quiet(connection: Any) -> bool:
    """Return whether an idle connection has received nothing, such as the server's goodbye."""
    return not (connection.closed or _poll(connection.pgconn.socket, timeout=0))


def _poll(socket: int, *, is_sending: bool = False, timeout: float | None = None) -> bool:
    """Wait until a socket can be read, or written if there is more to send."""
    with _Selector() as selector:
        writable = selectors.EVENT_WRITE if is_sending else 0
        selector.register(socket, selectors.EVENT_READ | writable)
        return bool(selector.select(timeout))


def is_shutdown(error: Error | None) -> bool:
    """Return whether the server has ended the session in good order, and so flushes its log."""
    # a backend whose postmaster was killed reports the same code from elsewhere
    is_ended = isinstance(error, errors.AdminShutdown | errors.IdleSessionTimeout)
    return error is not None and is_ended and error.diag.source_function == "ProcessInterrupts"


def is_rejection(error: Error) -> bool:
    """Return whether an error proves that its transaction and the later ones have not committed."""
    is_error = error.diag.severity_nonlocalized == "ERROR"
    return is_error or is_shutdown(error) or is_never_forwarded(error)


def transact(
    connection: Any, transactions: Sequence[Transaction], *, shares_flush: bool, read_only: bool
) -> Progress:
    """Run transactions until one fails, and leave the connection idle or closed."""
    steps, bodies = list[Step](), list[slice]()
    for number, (preamble, body) in enumerate(transactions, 1):
        steps += _BEGIN_READING if read_only else _BEGIN, *preamble
        if shares_flush and number < len(transactions):
            steps.append(_NO_FLUSH)
        bodies.append(slice(len(steps), len(steps) + len(body)))
        steps += *body, _ROLLBACK if read_only else _COMMIT
    replies = exchange(connection, steps)
    results = replies.results
    committed = [results[body] for body in bodies if body.stop < len(results)]
    progress = Progress(committed)
    if len(committed) < len(transactions):
        progress.error = replies.errors[0]
        progress.has_run = len(results) >= bodies[len(committed)].start
    while connection.pgconn.transaction_status == pq.TransactionStatus.INERROR:
        replies = exchange(connection, [_ROLLBACK])
    if shares_flush and committed and len(transactions) > 1 and not replies.has_shutdown:
        has_written = any(result.command_tuples for result in committed[-1])
        if progress.error or not has_written:
            progress.flush_error = _flush(connection)
    return progress


def _flush(connection: Any) -> Error | None:
    while True:
        replies = exchange(connection, [_FLUSH])
        if replies.has_shutdown or not replies.errors:
            return None
        if not isinstance(replies.errors[0], errors.QueryCanceled):  # meant for an earlier step
            return replies.errors[0]


class Replies:
    """The server's replies to a pipeline.

    Attributes:
        results: Those of the steps before the first error.
        errors: In order of arrival; a shutdown may follow the error of a step.
    """

    def __init__(self, connection: Any) -> None:
        self._connection, self._server = connection, connection.pgconn
        self.results: list[Any] = []
        self.errors: list[Error] = []

    @property
    def has_shutdown(self) -> bool:
        return any(map(is_shutdown, self.errors))

    def collect(self) -> bool:
        """Take the results that libpq has read, and return whether the Sync was among them."""
        server, connection = self._server, self._connection
        while not server.is_busy() and (result := server.get_result()) is not None:
            if (status := result.status) == _SYNC:
                return True
            if status == _FAILED:
                encoding = "utf-8" if connection.closed else connection.info.encoding
                self.errors.append(errors.error_from_result(result, encoding))
                if connection.closed:
                    break
            elif not self.errors:
                self.results.append(result)
            server.get_result()  # None follows the result of each statement
        return False

    def add_notice(self, notice: Any) -> None:
        """Take a shutdown that arrives while no step is pending, which libpq calls a notice."""
        # on a closed connection, libpq may have discarded results before it
        if notice.sqlstate == errors.AdminShutdown.sqlstate and not self._connection.closed:
            fields = {
                pq.DiagnosticField.SEVERITY_NONLOCALIZED: notice.severity_nonlocalized,
                pq.DiagnosticField.SOURCE_FUNCTION: notice.source_function,
            }
            info = {int(name): text and text.encode() for name, text in fields.items()}
            self.errors.append(errors.AdminShutdown(notice.message_primary, info=info))


def exchange(connection: Any, steps: Sequence[Step], *, reuses_plans: bool = False) -> Replies:
    """Send all steps at once, and wait for the replies.

    When libpq reads the end of the stream, it forgets the pending steps (``pqDropConnection``) and
    discards their buffered results. It also reads while it sends, so we collect after every call.

    With ``reuses_plans``, a statement that repeats is parsed once, which adds a result before it.
    """
    server, replies = connection.pgconn, Replies(connection)
    connection.add_notice_handler(replies.add_notice)
    try:
        server.enter_pipeline_mode()
        parsed = None
        for step in steps:
            if not reuses_plans:
                server.send_query_params(*step)
            else:
                if parsed != (step.text, step.types):
                    parsed = step.text, step.types
                    server.send_prepare(b"", *parsed)
                    replies.collect()
                server.send_query_prepared(b"", step.values, step.formats)
            replies.collect()
        server.pipeline_sync()
        _receive(server, replies)
        server.exit_pipeline_mode()
    except Error as lost:
        replies.errors.append(lost)
        connection.close()
    finally:
        connection.remove_notice_handler(replies.add_notice)
    if replies.has_shutdown:
        connection.close()
    return replies


def run_pinned(connection: Any, statements: Sequence[str]) -> Error | None:
    """Run statements on one server connection of a pooler, even if they end transactions.

    A pooler waits for the Sync. After an error, the connection is closed without one, so the pooler
    discards the server connection with whatever the earlier statements have left in it.
    """
    server, replies = connection.pgconn, Replies(connection)
    try:
        server.enter_pipeline_mode()
        for text in statements:
            server.send_query_params(text.encode(connection.info.encoding), None)
        server.send_flush_request()
        _receive(server, replies, len(statements))
        if not replies.errors:
            server.pipeline_sync()
            _receive(server, replies)
            server.exit_pipeline_mode()
    except Error as lost:
        replies.errors.append(lost)
    if not replies.errors:
        return None
    connection.close()
    return replies.errors[0]


def _receive(server: Any, replies: Replies, count: int | None = None) -> None:
    """Send the rest, and collect results until the Sync, or until ``count`` or an error."""
    is_sending = True
    while not replies.collect():
        if count is not None and (replies.errors or len(replies.results) == count):
            return
        _poll(server.socket, is_sending=is_sending)
        if is_sending:
            is_sending = bool(server.flush())  # reads too if it must wait, so neither side blocks
        else:
            server.consume_input()
