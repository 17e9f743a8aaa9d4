"""Stores graph threads in their node's state, which a deployment persists and moves.

A thread is a record and a journal: the rows of its checkpoints as bytes, in pages. A step rewrites
the last page and then the record, whose ``size`` says how much of the journal counts. So a write
that a crash interrupted has no effect. A pruned journal is written after the old one, and
the record's ``start`` then skips the old pages.
"""

import asyncio
from collections import Counter
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX

Status = Literal["running", "waiting", "failed", "done"]

PAGE_BYTES = 32 * 1024
"""The last page is rewritten at each step: larger pages cost time, smaller ones cost keys."""

_RECORD = f"{DURABLE_PREFIX}thread:"


@dataclass(slots=True, eq=False)
class Thread:
    """One conversation with a graph.

    Attributes:
        record: Its stored state: ``status``; ``error`` and the ``node`` that failed; ``updated_s``;
            ``is_named``; ``size`` of the journal; ``msg``, the packed message of its last turn;
            ``restarts`` since it last made progress; and ``next``, which is not checkpointed yet:
            ``input``, ``answers`` by interrupt, or the ``checkpoint`` to resume from; and the
            ``usage`` of a written graph's models in the last turn, with the digests of the
            questions that were ``answered`` in it, by interrupt.
        msg: The message of its last turn, with its open HTTP request; None after a restart.
        lock: Held while the graph works on it.
        saves_each_step: If false, checkpoints wait for the `Records.save` that ends the turn.
        unsaved: Keys of the pages that are not persisted yet.
    """

    id: str
    record: dict[str, Any]
    msg: Message | None = None
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    saves_each_step: bool = True
    unsaved: set[str] = field(default_factory=set)

    @property
    def status(self) -> Status:
        status: Status = self.record["status"]
        return status

    @property
    def size_bytes(self) -> int:
        """The length of its journal."""
        return int(self.record["size"] - self.record.get("start", 0))


class Records:
    """The threads of one node, ordered from least to most recently changed.

    Attributes:
        counts: How many have each status.
    """

    def __init__(self, ctx: NodeContext) -> None:
        self._ctx = ctx
        threads = [
            Thread(key.removeprefix(_RECORD), record)
            for key, record in ctx.state.items()
            if key.startswith(_RECORD)
        ]
        threads.sort(key=lambda thread: thread.record["updated_s"])
        self._threads = {thread.id: thread for thread in threads}
        self.counts: Counter[Status] = Counter(thread.status for thread in threads)
        self._by_input = {each.record["msg"]: each for each in threads if "msg" in each.record}
        self._needs_checkpoint = False
        self._checkpointing = asyncio.Lock()

    def all(self) -> list[Thread]:
        """Return the threads, the oldest first."""
        return list(self._threads.values())

    def get(self, id: str) -> Thread | None:
        return self._threads.get(id)

    def find(self, id: str) -> Thread:
        """Return a thread.

        Raises:
            FlowError: There is none.
        """
        thread = self._threads.get(str(id))
        if thread is None:
            raise FlowError(f"No thread has the ID {id!r:.80}. It may have been deleted.")
        return thread

    def open(self, id: str, *, is_named: bool) -> Thread:
        """Return a thread, a new one when there is none."""
        if id not in self._threads:
            now_s = self._ctx.time()
            record = {"status": "done", "is_named": is_named, "size": 0, "updated_s": now_s}
            self._ctx.state[_RECORD + id] = record
            self._threads[id] = Thread(id, record)
            self.counts["done"] += 1
        return self._threads[id]

    def begun_by(self, packed: bytes) -> Thread | None:
        """Return the thread whose last turn began with a message."""
        return self._by_input.get(packed)

    def begin_turn(self, thread: Thread, packed: bytes) -> None:
        self._by_input.pop(thread.record.get("msg"), None)
        thread.record["msg"], self._by_input[packed] = packed, thread
        self.note_crossing()

    def note_crossing(self) -> None:
        """Make the next `save` a checkpoint of the run, because a message has entered or left.

        Or a crash could keep a thread but not the receipt of its input, or lose a sent result.
        """
        self._needs_checkpoint = True

    def mark(self, thread: Thread, status: Status, *, error: str = "", node: str = "") -> None:
        self.counts[thread.status] -= 1
        self.counts[status] += 1
        thread.record |= {"status": status, "error": error, "node": node}
        thread.record["updated_s"] = self._ctx.time()
        self._threads[thread.id] = self._threads.pop(thread.id)

    async def save(self, thread: Thread) -> None:
        pages, thread.unsaved = thread.unsaved, set()
        async with self._checkpointing:  # the threads that wait here share the next one
            if self._needs_checkpoint:
                self._needs_checkpoint = False
                await self._ctx.checkpoint()
        await self._ctx.persist(*pages, _RECORD + thread.id)

    async def append(self, thread: Thread, data: bytes) -> None:
        """Append to a thread's journal, and reset its restart count."""
        self._extend(thread, data)
        thread.record |= {"next": {}, "restarts": 0}
        if thread.saves_each_step:
            await self.save(thread)

    async def rewrite(self, thread: Thread, journal: bytes) -> None:
        old, start = _pages(thread), (thread.record["size"] // PAGE_BYTES + 1) * PAGE_BYTES
        thread.record |= {"start": start, "size": start}
        self._extend(thread, journal)
        await self.save(thread)
        for key in old:
            self._ctx.state.pop(key, None)
        await self._ctx.persist(*old)

    def _extend(self, thread: Thread, data: bytes) -> None:
        state, size = self._ctx.state, thread.record["size"]
        first, used = divmod(size, PAGE_BYTES)
        tail = state.get(_page(thread, first), b"")[:used] + data
        pages = {
            _page(thread, first + start // PAGE_BYTES): tail[start : start + PAGE_BYTES]
            for start in range(0, len(tail), PAGE_BYTES)
        }
        state.update(pages)
        state[_RECORD + thread.id] = state.pop(_RECORD + thread.id)  # written after its pages
        thread.record["size"] = size + len(data)
        thread.unsaved.update(pages)

    def journal(self, thread: Thread) -> bytes:
        pages = [self._ctx.state.get(key, b"") for key in _pages(thread)]
        return b"".join(pages)[: thread.size_bytes]

    def remove(self, thread: Thread) -> list[str]:
        """Forget a thread; return the keys of the state that are gone."""
        del self._threads[thread.id]
        self._by_input.pop(thread.record.get("msg"), None)
        self.counts[thread.status] -= 1
        keys = [_RECORD + thread.id, *_pages(thread)]
        for key in keys:
            self._ctx.state.pop(key, None)
        return keys

    def surplus(self, most: int) -> list[Thread]:
        """Return finished threads to evict beyond a limit, plus a tenth, least useful first."""
        extra = self.counts["done"] + self.counts["failed"] - most
        if extra <= 0:
            return []
        ended = [
            thread
            for thread in self._threads.values()
            if thread.status in ("done", "failed") and not thread.lock.locked()
        ]
        ended.sort(key=lambda thread: (thread.record["is_named"], thread.status == "failed"))
        return ended[: extra + most // 10]


def _page(thread: Thread, number: int) -> str:
    return f"{DURABLE_PREFIX}page:{number}:{thread.id}"


def _pages(thread: Thread) -> list[str]:
    first, last = (thread.record.get(name, 0) // PAGE_BYTES for name in ("start", "size"))
    return [_page(thread, number) for number in range(first, last + 1)]
