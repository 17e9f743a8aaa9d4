"""A write that keeps running while the outbox takes over its messages."""

import asyncio
import contextlib
import json
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

from vgd_kernel.features.sql.model import Call, Connection, Result
from vgd_kernel.model import Message
from vgd_kernel.system.files import read_json_object, write_private

Outcome = Result | Exception

Write = Callable[[Sequence[Sequence[Message]]], Awaitable[list[Sequence[Outcome]]]]
"""Runs one or more of the first transactions, and returns the outcomes of each."""


class RunningWrite:
    """Runs transactions in a task of their own.

    Attributes:
        first: The outbox's number of its first message, once that is stored.
    """

    def __init__(
        self, write: Write, transactions: Sequence[Sequence[Message]], connection: Connection
    ) -> None:
        # the node marks and releases the originals when they are stored
        self.transactions = [list(map(dict, msgs)) for msgs in transactions]
        self.first = 0
        self._connection = connection
        self._is_due = asyncio.Event()  # `asyncio.wait` would cost another turn of the loop
        self.task = asyncio.create_task(self._run(write))

    async def _run(self, write: Write) -> list[Sequence[Outcome]]:
        try:
            return await write(self.transactions)
        finally:
            self._is_due.set()

    @property
    def call(self) -> Call | None:
        """Its call to the database; None while it prepares one, and when it has ended."""
        return self._connection.call_of(self.task)

    async def is_blocked(self, after_s: float) -> bool:
        """Wait until it ends, or until it has waited for the database for this long."""
        left_s = after_s
        while left_s > 0 and not self.task.done():
            self._is_due.clear()
            timer = self.task.get_loop().call_later(left_s, self._is_due.set)
            try:
                await self._is_due.wait()
            finally:
                timer.cancel()
            left_s = after_s - (call.waited_s if (call := self.call) else 0)
        return not self.task.done()

    def numbers_in_doubt(self) -> range:
        """Return the messages that the server may commit even if this process ends now."""
        call = self.call
        return range(self.first, self.first + call.size) if call and call.may_commit else range(0)


class DoubtNote:
    """A file in an outbox's folder that names the messages that a later run must not resend."""

    def __init__(self, folder: Path) -> None:
        self._file = folder / "in-doubt.json"
        note = read_json_object(self._file)
        self.numbers = range(note.get("start", 0), note.get("stop", 0))

    def save(self, numbers: range) -> None:
        if numbers == self.numbers:
            return
        with contextlib.suppress(OSError):  # a crash then repeats them, as it does other messages
            if numbers:
                note = {"start": numbers.start, "stop": numbers.stop}
                write_private(self._file, json.dumps(note).encode())
            else:
                self._file.unlink(missing_ok=True)
            self.numbers = numbers
