"""Data at the edge: what outboxes and caches keep on the machine where they run.

Implemented in `vgd_kernel.features.edge`, got by ``ctx.service(EdgeFiles)``. Methods of `Queue`
and `Cache` block, so nodes call them in a thread.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Protocol

from vgd_kernel.model.message import Message


@dataclass(frozen=True, slots=True)
class Stored:
    """One item of a queue: its number, which only grows, when it was put, and its bytes."""

    number: int
    time_s: float
    data: bytes


class Queue(Protocol):
    """Items on disk, first in, first out; one process at a time has it.

    Attributes:
        damaged: Items that could not be read back, since it was opened.
    """

    damaged: int

    @property
    def count(self) -> int:
        """The number of items that wait."""

    @property
    def size_bytes(self) -> int:
        """The size of their data."""

    def put(self, items: Sequence[tuple[float, bytes]]) -> None:
        """Add times and data; they are on the disk when this returns.

        Raises:
            PlatformError: The disk is full; nothing was added.
        """

    def first(self, most: int) -> list[Stored]:
        """Return the oldest items, which stay; fewer when they are large, but one at least."""

    def remove(self, numbers: Collection[int]) -> None:
        """Forget items; numbers that are not there are ignored."""

    def trim(self, size_bytes: int) -> int:
        """Forget the oldest items until the others fit into a size; return how many."""

    def close(self) -> None:
        """Let others have it; what waits stays on the disk."""


class Cache(Protocol):
    """Values by key on disk; when it is full, the least recently used go first."""

    def get(self, key: str, *, since_s: float, now_s: float) -> tuple[float, bytes] | None:
        """Return when a value was set, and the value; None unless that was between two times."""

    def set(self, key: str, data: bytes, now_s: float) -> None:
        """Keep a value.

        Raises:
            MessageError: It is larger than the whole cache.
            PlatformError: The disk is full.
        """

    def remove(self, key: str | None) -> None:
        """Forget the value of a key, or all values for None."""

    def close(self) -> None:
        """Close the file."""


class EdgeFiles(Protocol):
    """Opens the files of nodes; each is named by its run and its node unless it has a path."""

    def open_queue(self, run: str, node: str, path: str = "") -> Queue:
        """Open a queue, which blocks.

        Raises:
            PlatformError: It cannot be read, or another node has it.
        """

    def open_cache(self, run: str, node: str, path: str, *, count: int, size_bytes: int) -> Cache:
        """Open a cache for so many values and bytes, which blocks.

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
