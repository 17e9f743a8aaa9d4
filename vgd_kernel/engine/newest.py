"""The newest items of something that never ends, within a bound of number and of memory."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from typing import Generic, TypeVar

from vgd_kernel.engine.sizes import estimated_bytes
from vgd_kernel.model.message import Message

MAX_BUFFER_BYTES = 1024**3
"""A quarter of the memory of a small computer."""

ItemT = TypeVar("ItemT")


class BoundedBuffer(Generic[ItemT]):
    """A buffer that evicts its oldest items beyond a maximum count or total message size."""

    def __init__(self, most: int, *, most_bytes: int = MAX_BUFFER_BYTES) -> None:
        """``most_bytes`` limits the estimated size of the messages; the newest is never evicted."""
        self._items: deque[tuple[ItemT, int]] = deque()
        self._max_items = most
        self._max_bytes = most_bytes
        self._bytes = 0

    def __len__(self) -> int:
        return len(self._items)

    def __iter__(self) -> Iterator[ItemT]:
        """Iterate over a copy, the oldest first."""
        return iter([item for item, _ in tuple(self._items)])

    def append(self, item: ItemT, msg: Message | None = None) -> None:
        """Add an item; ``msg`` is the message that it contains, for the size estimate."""
        size = 0 if msg is None else estimated_bytes(msg)
        self._items.append((item, size))
        self._bytes += size
        while len(self._items) > self._max_items or (
            self._bytes > self._max_bytes and len(self._items) > 1
        ):
            self._bytes -= self._items.popleft()[1]
