"""`MappedCall`: one call of ``map()``, whose timeout does not count the time in queues."""

import asyncio
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Any


class MappedCall:
    """The state of a call that the engine and the caller share.

    Attributes:
        working: The labels of the slow nodes that are handling its message.
        gets_timestamp: Its message has no payload, so an *inject* node fills in the time.
    """

    def __init__(self, timeout_s: float) -> None:
        self.working: list[str] = []
        self.gets_timestamp = False
        self._began_ms = int(time.time() * 1000)
        self._timeout_s = self._left_s = timeout_s
        self._timeout: asyncio.Timeout | None = None
        self._queues = 0

    @asynccontextmanager
    async def timeout(self) -> AsyncIterator[None]:
        """Like `asyncio.timeout`, with a clock that stops in `queued`."""
        try:
            async with asyncio.timeout(None) as self._timeout:
                self._schedule()
                yield
        finally:
            self._timeout = None

    @contextmanager
    def queued(self) -> Iterator[None]:
        """Stop the clock while the message waits for other messages."""
        if self._timeout is not None and (deadline_s := self._timeout.when()) is not None:
            self._left_s = deadline_s - asyncio.get_running_loop().time()
        self._queues += 1
        self._schedule()
        try:
            yield
        finally:
            self._queues -= 1
            self._schedule()

    @contextmanager
    def handled_by(self, label: str) -> Iterator[None]:
        self.working.append(label)
        try:
            yield
        finally:
            self.working.remove(label)

    def restart(self) -> None:
        """Start the clock again, because the message may have waited in a queue outside the run."""
        self._left_s = self._timeout_s
        self._schedule()

    def _schedule(self) -> None:
        if self._timeout is not None and not self._timeout.expired():
            deadline_s = asyncio.get_running_loop().time() + self._left_s
            self._timeout.reschedule(None if self._queues else deadline_s)

    def is_timestamp(self, value: Any) -> bool:
        """Return whether a value is the time that the *inject* node filled in, also as text."""
        if not self.gets_timestamp or not isinstance(value, int | float | str):
            return False
        try:
            return self._began_ms <= float(value) <= time.time() * 1000 + 1
        except ValueError:
            return False
