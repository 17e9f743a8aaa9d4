"""A write-behind buffer, so that nodes never wait for the disk.

A key is marked when its value changes. After the interval, the marked values are encoded on the
loop, so that each is consistent, and written in a thread. Failed keys stay marked and are retried.
"""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Callable, Hashable, Iterable, Mapping
from typing import TypeVar

from vgd_kernel.model.errors import PlatformError

logger = logging.getLogger(__name__)

LONGEST_TURN_S = 0.005
"""Maximum time that encoding blocks the loop before yielding to flows."""

RETRY_S = 5.0
"""Pause after a write that failed; a full disk does not get better sooner."""

KeyT = TypeVar("KeyT", bound=Hashable)

Write = Callable[[Mapping[KeyT, bytes | None]], None]
"""Write a batch, None where a key is to be deleted; called in a thread, one at a time."""


class WriteBehind[KeyT: Hashable]:
    """Tracks changed keys and writes them in batches. Call it on one event loop."""

    def __init__(
        self,
        what: str,
        encode: Callable[[KeyT], bytes | None],
        write: Write[KeyT],
        *,
        interval_s: float,
        related: Callable[[Iterable[KeyT]], Iterable[KeyT]] = lambda keys: (),
    ) -> None:
        """Configure the buffer.

        Args:
            what: A description of the target, for the log.
            encode: Returns a key's bytes, or None to delete it. If it raises ValueError, the
                previously written value stays.
            write: Writes a batch; raises OSError or sqlite3.Error on failure.
            interval_s: Time from the first mark to the write.
            related: Returns further keys to write with the marked ones.
        """
        self._related = related
        self._what = what
        self._encode = encode
        self._write = write
        self._interval_s = interval_s
        self._marked: dict[KeyT, None] = {}
        self._writing: frozenset[KeyT] = frozenset()
        self._timer: asyncio.TimerHandle | None = None
        self._flushing: asyncio.Future[bool] | None = None
        self._lock = asyncio.Lock()
        self._failing = False

    def mark(self, key: KeyT) -> None:
        """Schedule a key's value to be written."""
        self._marked[key] = None
        if self._timer is None:
            self._arm(self._interval_s)

    def dirty(self, key: KeyT) -> bool:
        return key in self._marked or key in self._writing

    def _arm(self, delay_s: float) -> None:
        self._timer = asyncio.get_running_loop().call_later(delay_s, self._due)

    def _due(self) -> None:
        self._timer = None
        self._flushing = asyncio.ensure_future(self.flush())

    async def flush(self) -> bool:
        """Write all that is marked now; False when it could not be written."""
        async with self._lock:
            if self._timer is not None:
                self._timer.cancel()
                self._timer = None
            keys, self._marked = (*self._marked, *self._related(self._marked)), {}
            if not keys:
                return True
            self._writing = frozenset(keys)
            try:
                await asyncio.to_thread(self._write, await self._encoded(keys))
            except (OSError, sqlite3.Error) as error:
                self._failed(keys, error)
                return False
            finally:
                self._writing = frozenset()
            self._failing = False
            return True

    async def _encoded(self, keys: tuple[KeyT, ...]) -> dict[KeyT, bytes | None]:
        batch: dict[KeyT, bytes | None] = {}
        begun_s = time.perf_counter()
        for key in keys:
            try:
                batch[key] = self._encode(key)
            except ValueError as error:
                name = f"{key[-1]!r} of {key[-2]}" if isinstance(key, tuple) else key
                logger.error("%s: %s was not written: %s", self._what, name, error)
            if time.perf_counter() - begun_s > LONGEST_TURN_S:
                await asyncio.sleep(0)
                begun_s = time.perf_counter()
        return batch

    def _failed(self, keys: tuple[KeyT, ...], error: Exception) -> None:
        self._marked = dict.fromkeys(keys) | self._marked
        if not self._failing:
            logger.error(
                "Cannot write %s: %s The values stay in memory. Retrying every %g s.",
                self._what, describe_failure(error), RETRY_S,
            )  # fmt: skip
        self._failing = True
        if self._timer is None:
            self._arm(RETRY_S)

    async def close(self) -> bool:
        """Write all that is marked, once; no more timers afterwards. False when it could not."""
        written = await self.flush()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._flushing is not None:
            await self._flushing
        if self._failing:
            logger.error("%s: changes since the last write were lost", self._what)
        return written


def describe_failure(error: Exception) -> str:
    """Return the cause of a write failure, with advice."""
    if isinstance(error, PlatformError):
        return str(error)
    return f"{error}. Free some disk space, or correct the permissions."
