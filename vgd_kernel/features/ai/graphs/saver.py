"""LangGraph's checkpointer (in-memory SQLite) and store, both persisted in the node's state.

A file would be lost with a worker that dies. Instead, triggers record each written row in its
thread's journal, from which another process rebuilds the database. The journal stores table and
column names, so it does not depend on LangGraph's schema.
"""

import asyncio
import json
import sqlite3
import threading
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from datetime import UTC, datetime
from functools import partial
from typing import Any

import msgpack
from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import CheckpointTuple
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.sqlite import SqliteSaver
from langgraph.store.base import Item, Op, PutOp, Result
from langgraph.store.memory import InMemoryStore

from vgd_kernel.model.context import Context
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX

Append = Callable[[str, bytes], Awaitable[None]]
"""Persists more bytes of a thread's journal."""

_SIZES = """
SELECT checkpoint_ns, checkpoint_id, parent_checkpoint_id,
    instr(CAST(metadata AS TEXT), 'counters_since_delta_snapshot'),
    length(checkpoint) + length(metadata) + total(length(value) + 200)
FROM checkpoints LEFT JOIN writes USING (thread_id, checkpoint_ns, checkpoint_id)
WHERE thread_id = ? GROUP BY checkpoint_ns, checkpoint_id ORDER BY checkpoint_id DESC
"""
"""A thread's checkpoints, newest first; a write takes about 200 bytes besides its value."""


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

    def keep_newest(self, thread: str, size_bytes: int) -> bytes:
        """Delete a thread's checkpoints beyond a total size, and return its new journal.

        The newest checkpoint of the graph, and of each subgraph with its own memory, always stays.
        So do the ancestors of a checkpoint that stores only changes (``DeltaChannel``).
        """
        journal, namespaces, needed = [], set(), set()
        with self.cursor() as cursor:
            for namespace, id, parent, is_delta, size in cursor.execute(
                _SIZES, (thread,)
            ).fetchall():
                is_newest = namespace not in namespaces and ":" not in namespace  # no task ID
                namespaces.add(namespace)
                size_bytes -= size
                is_kept = size_bytes >= 0 or is_newest or id in needed
                if is_kept and is_delta:
                    needed.add(parent)
                for table in ("checkpoints", "writes"):
                    rows = cursor.execute(
                        f"{'SELECT *' if is_kept else 'DELETE'} FROM {table} "  # noqa: S608 - constants
                        "WHERE thread_id = ? AND checkpoint_ns = ? AND checkpoint_id = ?",
                        (thread, namespace, id),
                    )
                    for values in rows:
                        row = dict(zip(self._columns[table], values, strict=True))
                        del row["thread_id"]
                        journal.append(msgpack.packb([table, row]))
        return b"".join(journal)

    def delete_thread(self, thread_id: str) -> None:
        """Drop the rows of a thread; the caller deletes its journal."""
        super().delete_thread(thread_id)
        self._loaded.discard(thread_id)
        self._empty.discard(thread_id)
        self._unwritten.pop(thread_id, None)

    def get_next_version(self, current: Any, channel: None) -> Any:
        """Increment the version. Branches may reuse numbers, as checkpoints hold all values."""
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


# Persists LangGraph's store, the memory that threads share, in the node's state.

_ITEM = f"{DURABLE_PREFIX}item:"


class StateStore(InMemoryStore):
    """A thread-safe LangGraph store; `stage` is called on the run's event loop."""

    def __init__(self, ctx: Context, serializer: SerializerProtocol) -> None:
        """Load the items that the state has."""
        super().__init__()
        self._ctx = ctx
        self._serializer = serializer
        self._lock = threading.Lock()
        self._unsaved: dict[str, list[object] | None] = {}
        for name, record in ctx.state.items():
            if name.startswith(_ITEM):
                *namespace, key = json.loads(name.removeprefix(_ITEM))
                kind, data, time = record
                self._data[tuple(namespace)][key] = Item(
                    value=serializer.loads_typed((kind, bytes(data))),
                    key=key,
                    namespace=tuple(namespace),
                    created_at=time,
                    updated_at=time,
                )

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        """Carry out operations; a value that cannot be stored fails them all."""
        ops, now = list(ops), datetime.now(UTC).isoformat()
        changes: dict[str, list[object] | None] = {
            _ITEM + json.dumps([*op.namespace, op.key]): (
                None if op.value is None else [*self._serializer.dumps_typed(op.value), now]
            )
            for op in ops
            if isinstance(op, PutOp)
        }
        with self._lock:
            results = super().batch(ops)
            self._unsaved |= changes
        return results

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        return self.batch(ops)

    def stage(self) -> list[str]:
        """Move the changes to the state, and return the keys to persist."""
        with self._lock:
            changes, self._unsaved = self._unsaved, {}
        for name, record in changes.items():
            if record is None:
                self._ctx.state.pop(name, None)
            else:
                self._ctx.state[name] = record
        return list(changes)
