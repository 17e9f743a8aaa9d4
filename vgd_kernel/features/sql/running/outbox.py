"""Keeps a deployed sql node's writes in an outbox while its server does not take them.

They cannot simply wait in memory: that holds back their sources, and a broker then drops messages.

While the outbox is empty, writes go straight to the server. One that fails by the server's fault is
stored, unless a caller or a batch expects its error. So is one that is blocked, but that keeps
running, and is sent again only if it has ended uncommitted. Later writes are stored behind it,
until a background task has delivered them all. Only then does the node send results or errors.

A transaction is one item of the outbox, so that it is always read whole. An empty item follows for
each of its further messages, so that the length of the outbox is the number of messages.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import accumulate, chain, takewhile
from typing import cast

from vgd_kernel.features.edge.forwarder import MAX_GROUP, OVERFLOW_BYTES, Forwarder
from vgd_kernel.features.edge.model import Queue, Stored
from vgd_kernel.features.sql.model import (
    Arguments,
    Connection,
    Database,
    Result,
    ServerState,
    SqlError,
    Wait,
)
from vgd_kernel.features.sql.running.running_write import DoubtNote, Outcome, RunningWrite
from vgd_kernel.features.sql.statements.effects import LASTING, needs_write_access
from vgd_kernel.features.sql.statements.splitting import parse_script
from vgd_kernel.model import Context, Message
from vgd_kernel.model.context import Timer
from vgd_kernel.model.errors import FlowError, MessageError, PlatformError
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.runtime.circuits import CircuitOpenError
from vgd_kernel.toolkit.telemetry.faults import LOCK, SERVER, WAITS_FOR

MAX_BYTES = 256 << 20
"""The default size of the *outbox* node. When it is reached, the sources are held back."""

RETRY_S = 1.0

BLOCKED_S = 0.5
"""A write is stored after this time. At 500 messages a second, Mosquitto's queue lasts for two."""

REPORT_S = 2.0
"""A wait becomes a fault after this time, since short locks and slow logins are ordinary."""

CATCH_UP_S = 0.25
"""How long new writes wait for the last group. Otherwise a steady stream never leaves the disk."""

CHECKPOINT_S = 5.0
"""How long written items wait for a checkpoint. On a full disk, it needs the space they take."""

HANDOVER_S = 0.05
"""How long stored messages take to leave the node, so that a checkpoint no longer finds them."""

MAX_ATTEMPTS = 5
"""A write that loses this many working connections in a row is the cause, and fails."""

_CAUSES: dict[ServerState | None, str] = {
    "read-only": "The server is read-only, as during a failover.",
    "disk full": "The server's disk is full.",
    "locked": (
        "Another session holds a lock that they need. They continue when its transaction ends."
    ),
    "no response": "The server or its pooler has not responded.",
}
"""The states in which connecting proves nothing, so that only a write can show their end."""

_FAILS_IN_OUTAGES = (
    'The writes stay in memory because the node has on_outage="fail". To let them wait on disk, '
    'set "During an outage" to "Wait on disk".'
)

_IN_DOUBT = (
    "The node was stopped while it waited for this write. Its rows may already be stored, so check "
    'before you resend it. "Write each message exactly once" makes future writes safe to repeat.'
)

Transactions = Sequence[Sequence[Message]]


@dataclass(frozen=True, slots=True)
class Writer:
    """The settings and operations of a running sql node.

    Attributes:
        connection: The one on which it writes.
        waits_in_outages: False if an outage fails the writes instead.
        run_each: Runs a transaction per message, for one or more of the first messages.
        transact: Runs one transaction for all messages, or raises its error.
        finish: Returns the message to send for an outcome, or raises its error.
        connect: Opens a further connection.
    """

    database: Database
    connection: Connection
    sql: str
    is_exactly_once: bool
    waits_in_outages: bool
    run_each: Callable[[Sequence[Message]], Awaitable[Sequence[Outcome]]]
    transact: Callable[[Sequence[Message]], Awaitable[Sequence[Result]]]
    finish: Callable[[Message, Outcome], Message | None]
    connect: Callable[[Database], Connection]


class WriteOutbox(Forwarder):
    """Wraps a `Writer`. The outcome of a message that it has stored is None."""

    def __init__(self, ctx: Context, writer: Writer) -> None:
        super().__init__(ctx, MAX_BYTES)
        self._writer = writer
        self._in_order = asyncio.Lock()
        self._is_loaded = asyncio.Event()
        self._is_drained = asyncio.Event()
        self._problem = ""
        self._state: ServerState | None = None
        self._has_written = self._has_had_outage = self._is_full = self._is_closing = False
        self._needs_probe = True
        self._blocked_s = min(BLOCKED_S, writer.database.timeout_s / 2)
        self._blocked: RunningWrite | None = None  # that of the oldest stored transactions
        self._note: DoubtNote | None = None
        self._in_doubt = range(0)  # the messages of an earlier run's blocked write
        self._attempts = 0  # of the oldest stored transaction
        self._delivery: asyncio.Future[Exception | None] | None = None
        self._handover: Timer | None = None
        self._are_outcomes_safe = asyncio.Event()
        ctx.on_close(self._close)
        ctx.spawn(self._start(), source=True)

    def _open(self) -> Queue:
        queue = super()._open()
        self._note = DoubtNote(queue.folder)
        self._in_doubt = self._note.numbers if queue.count else range(0)
        return queue

    @cached_property
    def _may_store(self) -> bool:
        """False for a query, and in a canary, whose outbox no replica would open afterward."""
        database = self._writer.database
        if database.read_only or self._files.is_temporary(self._ctx.run_name):
            return False
        try:
            statements = parse_script(self._writer.sql, database.dialect).statements
        except FlowError:
            return False  # the session reports it, or reads it in MySQL's other syntax
        return bool(database.table or self._writer.is_exactly_once) or any(
            each.verb in LASTING or needs_write_access(each, database.dialect)
            for each in statements
        )

    # new writes

    async def run_each(self, msgs: Sequence[Message]) -> Sequence[Outcome | None]:
        written = await self._submit([[msg] for msg in msgs])
        return [outcomes[0] if outcomes else None for outcomes in written]

    async def transact(self, msgs: Sequence[Message]) -> Sequence[Result | None]:
        [outcomes] = await self._submit([msgs])
        if outcomes and isinstance(error := outcomes[-1], Exception):
            raise error
        return cast("Sequence[Result]", outcomes) or [None] * len(msgs)

    async def _submit(self, transactions: Transactions) -> Sequence[Sequence[Outcome] | None]:
        """Write or store one or more of the first transactions, and return the outcomes of each."""
        async with self._in_order:
            if await self._has_backlog():
                packed = list(takewhile(bool, map(self._pack, transactions)))
                if not packed:
                    transactions = transactions[:1]
                elif await self._store_behind([*chain(*packed)]):
                    return [None] * len(packed)
            written = await self._write_unless_blocked(transactions)
            if written is None:
                return [None] * len(transactions)
            if not isinstance(error := written[-1][0], Exception):
                self._note_success()
                return written
            failed = {
                at: items
                for at, outcomes in enumerate(written)
                if self._can_repeat(outcomes[0]) and (items := self._pack(transactions[at]))
            }
            if failed and await self._store_failed([*chain(*failed.values())], error):
                return [None if at in failed else each for at, each in enumerate(written)]
            return written

    async def _write_unless_blocked(
        self, transactions: Transactions
    ) -> list[Sequence[Outcome]] | None:
        """Like `_write`, but return None if it is blocked and its messages are stored."""
        if not self._may_store:
            return await self._write(transactions)
        write = RunningWrite(self._write, transactions, self._writer.connection)
        try:
            is_blocked = await write.is_blocked(self._blocked_s)
        except asyncio.CancelledError:
            write.task.cancel()
            raise
        if not is_blocked:
            return await write.task
        if await asyncio.shield(self._store_blocked(write)):
            return None
        explaining = asyncio.create_task(self._explain_unstored(write))
        try:
            return await write.task
        finally:
            explaining.cancel()
            self._ctx.explain_backlog("")

    async def _explain_unstored(self, write: RunningWrite) -> None:
        """Name what blocks a write that is not stored. It keeps its timeout and its error."""
        ctx, logged_state = self._ctx, None
        while True:
            call = write.call
            wait = await call.inspect() if call else None
            cause = ""
            if call and wait and call.waited_s >= REPORT_S:
                waits = WAITS_FOR.format(LOCK if wait.state == "locked" else SERVER)
                remedy = "" if self._writer.waits_in_outages else _FAILS_IN_OUTAGES
                sentences = waits, _CAUSES.get(wait.state), str(_error_of(wait)), remedy
                cause = " ".join(filter(None, sentences))
                if remedy and wait.state != logged_state:
                    ctx.log(f"It {cause}", level="warn")
                    logged_state = wait.state
            ctx.explain_backlog(cause)
            await asyncio.sleep(self._blocked_s)

    async def _has_backlog(self) -> bool:
        await self._is_loaded.wait()
        if 0 < self._count <= MAX_GROUP and not (self._problem or self._blocked):
            await wait_for_event(self._is_drained, CATCH_UP_S)
        return self._count > 0

    def _can_repeat(self, outcome: Outcome) -> bool:
        if not isinstance(outcome, SqlError):
            return isinstance(outcome, CircuitOpenError)
        if outcome.fault == "unknown":
            return self._writer.is_exactly_once
        return outcome.fault == "server"

    def _pack(self, msgs: Sequence[Message]) -> list[bytes]:
        """Return the items for a transaction, or none if it cannot wait."""
        may_wait = self._may_store and self._writer.waits_in_outages
        if not may_wait or any(map(self._ctx.is_outcome_awaited, msgs)):
            return []
        copies = [{key: value for key, value in msg.items() if key != "res"} for msg in msgs]
        try:
            return [self._files.pack({"messages": copies}), *[b""] * (len(msgs) - 1)]
        except MessageError:
            return []

    async def _store_failed(self, items: list[bytes], cause: Exception) -> bool:
        """Store the first writes of an outage; return False if the disk fails too."""
        try:
            await self._put(items)
        except PlatformError as error:
            self._ctx.log(str(error), level="warn")
            return False
        self._show(cause)
        return True

    async def _store_blocked(self, write: RunningWrite) -> bool:
        """Store the messages of a running write; return False if one of them cannot wait."""
        packed = list(takewhile(bool, map(self._pack, write.transactions)))
        if len(packed) < len(write.transactions):
            return False
        items = [(self._ctx.time(), item) for item in chain(*packed)]

        def put(queue: Queue) -> bool:
            if queue.count:  # it has passed them, so it cannot take the first place
                return False
            queue.put(items)
            write.first = queue.first(1)[0].number
            self._blocked = write  # in this thread, so that no reader finds its items without it
            self._save_note(queue)
            return True

        try:
            is_stored = await self._use(put)
        except PlatformError as error:
            self._ctx.log(str(error), level="warn")
            return False
        if is_stored:
            self._ctx.spawn(self._watch(write), source=True)
            self._note_growth()
        return is_stored

    async def _store_behind(self, items: list[bytes]) -> bool:
        """Store writes once there is room; return False if the backlog is gone before then."""
        release = None
        try:
            while self._count:
                try:
                    await self._put(items)
                    return True
                except PlatformError as error:
                    release = release or self._ctx.press(f"cannot store more writes: {error}")
                    self._is_full = True
                await wait_for_event(self._is_drained, RETRY_S)
            return False
        finally:
            self._is_full = False
            if release is not None:
                release()

    async def _put(self, items: list[bytes]) -> None:
        time_s = self._ctx.time()

        def put(queue: Queue) -> None:
            if queue.size_bytes >= MAX_BYTES + OVERFLOW_BYTES:
                raise PlatformError("Its outbox is full. Restore the database.")
            queue.put([(time_s, item) for item in items])

        await self._use(put)
        self._note_growth()

    def _note_growth(self) -> None:
        """Wake the delivery, and renew a checkpoint that has the same messages as pending."""
        self._changed.set()
        deliveries = self._ctx.deliveries
        if deliveries and deliveries.has_stored_work and deliveries.checkpoint:
            if self._handover is not None:
                self._handover.cancel()
            self._handover = self._ctx.after(HANDOVER_S, deliveries.checkpoint)

    # stored writes

    async def _start(self) -> None:
        """Forward the queue once there is one; most nodes never need it."""
        if not await asyncio.to_thread(self._files.has_queue, self._ctx.run_name, self._id):
            self._is_loaded.set()
            await self._changed.wait()
        await self._forward()

    async def _prepare(self) -> None:
        self._is_drained.clear()
        await self._remove_finished()
        self._is_loaded.set()
        if (self._count or self._problem) and self._needs_probe and not self._blocked:
            await self._probe()

    async def _deliver(self, items: list[Stored]) -> None:
        if not self._blocked:
            await self._wait_for_room()
        self._delivery = asyncio.ensure_future(self._write_first(items))
        obstacle = await asyncio.shield(self._delivery)  # a stop must learn what was committed
        await wait_for_event(self._are_outcomes_safe, CHECKPOINT_S)
        await self._remove_finished()
        if obstacle is not None:
            raise obstacle
        if not self._blocked:
            self._show(None)

    async def _recover(self, error: Exception) -> None:
        self._is_loaded.set()  # an outbox that cannot be opened must not stop new writes
        self._show(error)
        await asyncio.sleep(RETRY_S)

    def _on_drained(self) -> None:
        if self._problem:
            self._show(None)
        self._is_drained.set()

    async def _watch(self, write: RunningWrite) -> None:
        """Find out what blocks a stored write, until it ends."""
        self._needs_probe = False  # its connection may be the only one that the server allows
        while not write.task.done():
            call = write.call
            wait = await call.watch() if call else None
            if self._blocked is not write:
                return
            if call and wait and call.waited_s >= REPORT_S:
                self._show(_error_of(wait))
            elif not self._problem:
                self._show_backlog()
            await self._file.do(self._save_note)
            await asyncio.wait([write.task], timeout=self._blocked_s)

    async def _probe(self) -> None:
        """Raise an error unless the server responds. A write could end with an unknown outcome."""
        database = self._writer.database
        connection = self._writer.connect(replace(database, table="", if_exists="append", setup=""))
        try:
            await connection.run("SELECT 1", [Arguments(None, None)])
        except SqlError as error:
            if error.fault != "row":
                raise
        finally:
            await connection.close()

    async def _wait_for_room(self) -> None:
        """Wait for slow nodes downstream, but not for the backpressure of this full outbox."""
        while not (self._is_full or self._release_sources):
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._ctx.room(), RETRY_S)
                return

    async def _write_first(self, items: list[Stored]) -> Exception | None:
        """Write the first items, for a short time; return the error of one that must wait."""
        pending = self._pending(items)
        finished: list[tuple[Message, Outcome]] = []
        size = 1 if self._attempts or self._problem else MAX_GROUP
        end_s = self._ctx.now() + CATCH_UP_S
        try:
            while pending and (written := await self._write_stored(pending[:size])):
                size = 2 * len(written)  # a bad row ends a group, whose rest is prepared in vain
                for outcomes in written:
                    if isinstance(error := outcomes[0], Exception) and self._keeps_place(error):
                        return error
                    self._attempts = 0
                    number, msgs = pending.pop(0)
                    self._finished += range(number, number + len(msgs))
                    finished += zip(msgs, outcomes, strict=True)
                if self._is_closing or self._ctx.now() >= end_s:
                    break
        finally:
            self._send(finished)
        return None

    def _pending(self, items: list[Stored]) -> list[tuple[int, list[Message]]]:
        """Return the next transactions, each with the number of its first message."""
        if write := self._blocked:
            numbers = accumulate(map(len, write.transactions), initial=write.first)
            return list(zip(numbers, write.transactions, strict=False))
        self._finished += [item.number for item in takewhile(lambda it: not it.data, items)]
        return [(it.number, self._files.unpack(it.data)["messages"]) for it in items if it.data]

    async def _write_stored(
        self, pending: list[tuple[int, list[Message]]]
    ) -> list[Sequence[Outcome]]:
        """Like `_write`, but return nothing if it is blocked, so that earlier results are sent."""
        first, msgs = pending[0]
        if write := self._blocked:
            written = await asyncio.shield(write.task)
            self._blocked = None
            return written
        if first in self._in_doubt and not self._writer.is_exactly_once:
            return [[SqlError(_IN_DOUBT, "sql-unreachable").in_doubt()] * len(msgs)]
        write = RunningWrite(self._write, [msgs for _, msgs in pending], self._writer.connection)
        write.first = first
        try:
            if not await write.is_blocked(self._blocked_s):
                return write.task.result()
        except asyncio.CancelledError:
            write.task.cancel()
            raise
        self._blocked = write
        if not self._is_closing:
            self._ctx.spawn(self._watch(write), source=True)
        return []

    def _keeps_place(self, error: Exception) -> bool:
        """Return whether a stored write that has failed is to be tried again."""
        if not isinstance(error, SqlError):
            return self._can_repeat(error)
        if self._is_closing and error.code == "sql-time":  # `_close` has interrupted it
            return True
        self._attempts += error.fault == "unknown" or error.state == "connection lost"
        return self._can_repeat(error) and self._attempts < MAX_ATTEMPTS

    async def _write(self, transactions: Transactions) -> list[Sequence[Outcome]]:
        """Run one or more of the first transactions, and return the outcomes of each."""
        if singles := [msgs[0] for msgs in takewhile(lambda it: len(it) == 1, transactions)]:
            return [[outcome] for outcome in await self._writer.run_each(singles)]
        msgs, outcomes = transactions[0], list[Outcome]()
        try:
            while rest := msgs[len(outcomes) :]:  # a deploy may have changed the transaction scope
                outcomes += await self._writer.transact(rest)
        except Exception as error:  # noqa: BLE001 - reported with each message
            outcomes += [error] * (len(msgs) - len(outcomes))
        return [outcomes]

    def _send(self, finished: list[tuple[Message, Outcome]]) -> None:
        """Send outcomes as a source does, which is acknowledged once they would survive a crash."""

        def send() -> None:
            for msg, outcome in finished:
                try:
                    self._ctx.emit(self._writer.finish(msg, outcome))
                except Exception as error:  # noqa: BLE001 - reported with its message
                    self._ctx.error(error, msg)
                else:
                    self._ctx.done(msg)

        deliveries = self._ctx.deliveries
        self._are_outcomes_safe = asyncio.Event()
        if deliveries and deliveries.is_on and not deliveries.is_stopping(self._ctx.id):
            deliveries.accept(send, partial(deliveries.when_sent, self._are_outcomes_safe.set))
        else:
            send()
            self._are_outcomes_safe.set()

    async def _remove_finished(self) -> None:
        is_past_doubt = bool(self._in_doubt) and self._in_doubt[-1] in self._finished
        await super()._remove_finished()
        if is_past_doubt:
            self._in_doubt = range(0)
        await self._file.do(self._save_note)

    def _save_note(self, queue: Queue) -> None:
        """Record which messages could be written twice if the next run sent them again."""
        assert self._note is not None, "it is opened with the queue"
        write = self._blocked
        self._note.save(write.numbers_in_doubt() if write else self._in_doubt)

    async def _close(self) -> None:
        """Learn the outcome of a running write, so that the next run does not repeat it."""
        self._is_closing = True
        end_s = self._ctx.now() + RETRY_S
        if self._delivery is not None and not self._blocked:
            await asyncio.wait([self._delivery], timeout=RETRY_S)
        if write := self._blocked:
            if call := write.call:
                call.interrupt()
            if self._delivery is None or self._delivery.done():
                self._delivery = asyncio.ensure_future(self._write_first([]))
            await asyncio.wait([self._delivery], timeout=max(0, end_s - self._ctx.now()))
        if self._delivery is not None:
            self._delivery.cancel()
            try:
                await self._remove_finished()
            finally:
                if write:
                    write.task.cancel()

    # status

    def _note_success(self) -> None:
        """Make a later outage an interruption. Without a success, a rollout blames the revision."""
        if not (self._has_written or self._problem):
            self._has_written = True
            self._ctx.report_ready()

    def _show(self, error: Exception | None) -> None:
        """Report why the writes wait, or that the server takes them again."""
        ctx, state = self._ctx, error.state if isinstance(error, SqlError) else None
        problem = "" if error is None else f"{_CAUSES.get(state, '')} {error}".strip()
        explanation = f"Its writes wait on disk, and are retried. {problem}"
        if problem and (not self._problem or (state in _CAUSES and state != self._state)):
            ctx.log(explanation, level="warn")
        elif self._problem and not problem:
            ctx.log("The database is available again.")
        self._problem, self._state = problem, state
        self._needs_probe = bool(problem) and state not in _CAUSES
        self._has_had_outage = bool(problem or (self._has_had_outage and self._count))
        if not problem:
            ctx.report_ready()
            self._show_backlog()
            return
        if self._queue is not None:
            self._queue.problem = f'Node "{ctx.label}" cannot write to its database'
        ctx.report_fault(explanation)
        label = state if state in _CAUSES else "no connection"
        ctx.status("red", "ring", f"{label}, {self._count:,} waiting")

    def _show_backlog(self) -> None:
        if self._queue is not None:
            cause = "an outage" if self._has_had_outage else "a slow write"
            self._queue.problem = f'Node "{self._ctx.label}" is catching up after {cause}'
        if self._count:
            self._ctx.status("blue", "dot", f"{self._count:,} waiting")
        else:
            self._ctx.status()


def _error_of(wait: Wait) -> SqlError:
    holders = ", ".join(map(str, wait.holders))
    return SqlError(holders and f"Blocking process IDs: {holders}.").caused_by(wait.state)
