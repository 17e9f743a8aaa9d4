"""Protocols for the local storage of the outbox and cache nodes.

Nodes get it from ``ctx.service(EdgeFiles)``. The methods of `Queue` and `Cache` block, so nodes
call them in a thread.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from vgd_kernel.model.message import Message


@dataclass(frozen=True, slots=True)
class Stored:
    """A queue item: its increasing sequence number, the time it was added, and its data."""

    number: int
    time_s: float
    data: bytes


class Queue(Protocol):
    """A FIFO queue on disk, which only one process can have open.

    Attributes:
        damaged: The number of unreadable items found since it was opened.
        problem: Why its items are held up, as its reader sees it; empty if they are not.
        folder: Where it is stored.
    """

    damaged: int
    problem: str
    folder: Path

    @property
    def count(self) -> int:
        """The number of items that wait."""

    @property
    def size_bytes(self) -> int:
        """The size of their data."""

    def put(self, items: Sequence[tuple[float, bytes]]) -> None:
        """Append (time, data) items. They are on disk when this returns.

        Raises:
            PlatformError: The disk is full; nothing was added.
        """

    def first(self, limit: int) -> list[Stored]:
        """Peek at the oldest items. Fewer are returned if they are large, but at least one."""

    def remove(self, numbers: Collection[int]) -> None:
        """Remove items. Unknown numbers are ignored."""

    def trim(self, size_bytes: int) -> int:
        """Drop the oldest items until the rest fit the size. Return how many were dropped."""

    def close(self) -> None:
        """Release the queue. Pending items stay on disk."""


class Cache(Protocol):
    """A key-value cache on disk that evicts the least recently used entries."""

    def get(self, key: str, *, since_s: float, now_s: float) -> tuple[float, bytes] | None:
        """Return (time set, value), or None unless it was set between the two times."""

    def set(self, key: str, data: bytes, now_s: float) -> None:
        """Store a value.

        Raises:
            MessageError: It is larger than the whole cache.
            PlatformError: The disk is full.
        """

    def remove(self, key: str | None) -> None:
        """Remove a key, or all keys for None."""

    def close(self) -> None:
        """Close the file."""


class EdgeFiles(Protocol):
    """Opens the files of nodes. Without a path, a file is named after the run and the node."""

    def open_queue(self, run: str, node: str, path: str = "") -> Queue:
        """Open a queue, which blocks.

        Raises:
            PlatformError: It cannot be read, or another node has it.
        """

    def has_queue(self, run: str, node: str) -> bool:
        """Return whether `open_queue` would find stored files, which blocks."""

    def is_temporary(self, run: str) -> bool:
        """Return whether a run is a canary, whose queues nothing opens once it has ended."""

    def open_cache(self, run: str, node: str, path: str, *, count: int, size_bytes: int) -> Cache:
        """Open a cache that is limited to ``count`` entries and ``size_bytes``. This blocks.

        Raises:
            PlatformError: It cannot be read.
        """

    def pack(self, msg: Message) -> bytes:
        """Return a message as bytes; buffers, dates, arrays and tables keep their types.

        Raises:
            MessageError: A value cannot be stored.
        """

    def unpack(self, data: bytes) -> Message:
        """Return the message that was packed."""
