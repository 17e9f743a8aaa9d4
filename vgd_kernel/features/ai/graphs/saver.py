"""An in-memory LangGraph SQLite checkpointer that journals its rows to the node's state.

A file would be lost with a worker that dies. Instead, triggers record each written row in its
thread's journal, from which another process rebuilds the database. The journal stores table and
column names, so it does not depend on LangGraph's schema.
"""

from __future__ import annotations

import asyncio
import sqlite3
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any

import msgpack
from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import CheckpointTuple
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.sqlite import SqliteSaver

Append = Callable[[str, bytes], Awaitable[None]]
"""Persists more bytes of a thread's journal."""


class JournalSaver(SqliteSaver):
    """A checkpointer whose async methods run inline, because they never wait for a disk."""

    def __init__(self, serde: SerializerProtocol, append: Append) -> None:
        super().__init__(sqlite3.connect(":memory:", check_same_thread=False), serde=serde)  # noqa: TID251 - it has no file
        self.setup()
        self._append = append
        self._unwritten: defaultdict[str, list[bytes]] = defaultdict(list)
        self._loaded: set[str] = set()
        self._empty: set[str] = set()
        self._columns: dict[str, list[str]] = {}
        tables = self.conn.execute("SELECT name FROM sqlite_master WHERE type = 'table'")
        for (table,) in tables.fetchall():
            self._watch(table)

    def _watch(self, table: str) -> None:
        columns = [row[1] for row in self.conn.execute(f"PRAGMA table_info({table})")]
        self._columns[table] = columns
        self.conn.create_function(f"note_{table}", -1, partial(self._note, table))
        row = ", ".join(f"NEW.{column}" for column in columns)
        for change in ("INSERT", "UPDATE"):
            self.conn.execute(
                f"CREATE TEMP TRIGGER {table}_{change} AFTER {change} ON main.{table} "
                f"BEGIN SELECT note_{table}({row}); END"
            )

    def _note(self, table: str, *values: Any) -> None:
        row = dict(zip(self._columns[table], values, strict=True))
        if row["thread_id"] in self._loaded:
            self._empty.discard(row["thread_id"])
            self._unwritten[row.pop("thread_id")].append(msgpack.packb([table, row]))

    def load(self, thread: str, journal: Callable[[], bytes]) -> None:
        """Fill in the rows of a thread from its journal, unless they are there."""
        if thread in self._loaded:
            return
        if data := journal():
            self._fill(thread, data)
        else:
            self._empty.add(thread)
        self._loaded.add(thread)

    def _fill(self, thread: str, journal: bytes) -> None:
        rows = msgpack.Unpacker(max_buffer_size=0)
        rows.feed(journal)
        with self.cursor() as cursor:
            for table, row in rows:
                values = {name: row[name] for name in self._columns[table] if name in row}
                cursor.execute(
                    f"INSERT OR REPLACE INTO {table} (thread_id, {', '.join(values)}) "  # noqa: S608 - names of its own schema
                    f"VALUES (?{', ?' * len(values)})",
                    (thread, *values.values()),
                )

    def delete_thread(self, thread_id: str) -> None:
        """Drop the rows of a thread; the caller deletes its journal."""
        super().delete_thread(thread_id)
        self._loaded.discard(thread_id)
        self._empty.discard(thread_id)
        self._unwritten.pop(thread_id, None)

    def get_next_version(self, current: Any, channel: None) -> Any:
        """Count; a checkpoint holds all its values, so branches may use the same numbers."""
        return (current or 0) + 1

    async def _write(self, config: RunnableConfig) -> None:
        thread = str(config["configurable"]["thread_id"])
        with self.lock:  # steps that are plain functions run subgraphs in threads
            rows = self._unwritten.pop(thread, None)
        if rows:
            await self._append(thread, b"".join(rows))

    async def aget_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        if config["configurable"]["thread_id"] in self._empty:
            return None
        return self.get_tuple(config)

    async def alist(
        self, config: RunnableConfig | None, **choice: Any
    ) -> AsyncIterator[CheckpointTuple]:
        """Yield checkpoints, the newest first."""
        for checkpoint in [*self.list(config, **choice)]:  # its cursor holds the lock
            yield checkpoint
            await asyncio.sleep(0)

    async def aput(self, config: RunnableConfig, *args: Any, **named: Any) -> RunnableConfig:
        saved = self.put(config, *args, **named)
        await self._write(config)
        return saved

    async def aput_writes(
        self, config: RunnableConfig, writes: Any, task_id: str, task_path: str = ""
    ) -> None:
        self.put_writes(config, writes, task_id, task_path)
        await self._write(config)

    async def aget_delta_channel_history(self, **choice: Any) -> Any:
        """Return the writes of channels that keep only their changes."""
        return self.get_delta_channel_history(**choice)
