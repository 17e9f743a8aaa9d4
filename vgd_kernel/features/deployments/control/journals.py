"""Bounded in-memory journals of deployments' logs and debug messages, saved in batches."""

import asyncio
import logging
import sqlite3
import time
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.features.deployments.store.journal import Cursor, JournalTable, Record
from vgd_kernel.services.store import Store
from vgd_kernel.services.telemetry.logs import log_deployment_line
from vgd_kernel.services.typed_json import without_exact
from vgd_kernel.toolkit.telemetry.events import LogLevel, LogRecord

logger = logging.getLogger(__name__)

WRITE_EVERY_S = 0.5
"""The batch interval. A server that is killed before a write rereads the records from the worker,
which also buffers them."""


class Journal:
    """The most recent records of one deployment.

    Attributes:
        cursor: The last sequence numbers, overall and per replica.
    """

    def __init__(
        self,
        records: list[Record],
        cursor: Cursor,
        *,
        size: int,
        on_change: Callable[[], None],
        name: str = "",
    ) -> None:
        self._name = name
        self.cursor = cursor
        self._records: deque[Record] = deque(records, maxlen=size)
        self._unwritten: deque[Record] = deque(maxlen=size)
        self._on_change = on_change
        self._grown = asyncio.Event()

    def take_up(self, copy: str, epoch: int, batch: list[Mapping[str, Any]]) -> None:
        """Add a replica's records, skipping duplicates and those of an older epoch."""
        last_epoch, last_seq = self.seen(copy)
        if epoch < last_epoch:
            return
        new = [r for r in batch if r["seq"] > (last_seq if epoch == last_epoch else 0)]
        if new:
            self.cursor = replace(
                self.cursor, sources={**self.cursor.sources, copy: (epoch, new[-1]["seq"])}
            )
            self._add([(r["kind"], r["node"], r["body"]) for r in new])

    def seen(self, copy: str) -> tuple[int, int]:
        """Return the epoch and the number of the last record that came from a replica."""
        return self.cursor.sources.get(copy, (0, 0))

    def note(self, text: str, *, level: LogLevel = "info") -> None:
        self._add([("log", "", LogRecord(level, "", text, "", time.time()).to_json())])

    def _add(self, items: list[tuple[str, str, dict[str, Any]]]) -> None:
        first = self.cursor.seq + 1
        records = [Record(seq, *item) for seq, item in enumerate(items, start=first)]
        self._records.extend(records)
        self._unwritten.extend(records)
        for record in records:
            if record.kind == "log":
                log_deployment_line(self._name, record.body)
        self.cursor = replace(self.cursor, seq=records[-1].seq)
        self._grown.set()
        self._grown = asyncio.Event()
        self._on_change()

    def read(self, kind: str, *, after: int = 0, node: str = "") -> list[Record]:
        """Return the records of a kind after a sequence number, oldest first."""
        return [
            record
            for record in self._records
            if record.seq > after and record.kind == kind and node in ("", record.node)
        ]

    def recent(self, count: int) -> list[Record]:
        """Return the last records of every kind, oldest first, as canvases read them."""
        last = list(self._records)[-count:]
        return [replace(record, body=without_exact(record.body)) for record in last]

    async def wait(
        self, kind: str, *, after: int, node: str = "", timeout_s: float
    ) -> list[Record]:
        """Return as `read` does, but wait for the first record when there is none."""
        try:
            async with asyncio.timeout(timeout_s):
                while not (records := self.read(kind, after=after, node=node)):
                    await self._grown.wait()
                return records
        except TimeoutError:
            return []

    def unwritten(self) -> list[Record]:
        return list(self._unwritten)

    def mark_written(self, seq: int) -> None:
        """Note that the records up to a sequence number are saved."""
        while self._unwritten and self._unwritten[0].seq <= seq:
            self._unwritten.popleft()


class Journals:
    def __init__(self, store: Store, *, size: int) -> None:
        """``size`` is the number of records that each journal keeps."""
        self._store = store
        self._size = size
        self._journals: dict[str, Journal] = {}
        self._changed = asyncio.Event()
        self._is_failing = False

    async def open(self, name: str) -> Journal:
        """Return the journal of a deployment, read from the store the first time."""
        if name not in self._journals:
            records, cursor = await asyncio.to_thread(self._store[JournalTable].load, name)
            journal = Journal(
                records, cursor, size=self._size, on_change=self._changed.set, name=name
            )
            self._journals.setdefault(name, journal)
        return self._journals[name]

    def get(self, name: str) -> Journal | None:
        """Return an open journal, None when it is not open."""
        return self._journals.get(name)

    def forget(self, name: str) -> None:
        self._journals.pop(name, None)

    async def run(self) -> None:
        """Save new records in batches, until canceled."""
        while True:
            await self._changed.wait()
            await asyncio.sleep(WRITE_EVERY_S)
            await self.write()

    async def write(self) -> None:
        """Save the new records. On a full disk, they stay in memory for the next attempt."""
        self._changed.clear()
        try:
            await self._append()
        except sqlite3.Error as error:
            if not self._is_failing:
                logger.error("Could not save the logs of deployments, will retry: %s", error)
            self._is_failing = True
            self._changed.set()
        else:
            self._is_failing = False

    async def _append(self) -> None:
        for name, journal in tuple(self._journals.items()):
            records, cursor = journal.unwritten(), journal.cursor
            if records:
                await asyncio.to_thread(
                    self._store[JournalTable].append, name, records, cursor, size=self._size
                )
                journal.mark_written(cursor.seq)
