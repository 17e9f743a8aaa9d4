"""A cache of previewed values and a message buffer, both of which evict their oldest items."""

import itertools
from collections import OrderedDict, deque
from collections.abc import Iterator, Sequence
from typing import Any

from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message

MAX_VALUES = 5_000
"""The number of entries that the debug panel lists."""

MAX_CACHE_BYTES = 64 * 1024 * 1024

Path = Sequence[str | int]


class ValueCache:
    """Caches previewed values by number, so that a client can request the rest of them.

    Cached values must not be modified.
    """

    def __init__(self, ref_offset: int = 0) -> None:
        """Numbers start after ``ref_offset``."""
        self._values: OrderedDict[int, tuple[Any, int]] = OrderedDict()
        self._numbers = itertools.count(ref_offset + 1)
        self._bytes = 0

    def __len__(self) -> int:
        return len(self._values)

    def keep(self, value: Any) -> int:
        """Cache a value and return its number, evicting the oldest values if necessary."""
        number, size = next(self._numbers), estimated_bytes(value)
        self._values[number] = (value, size)
        self._bytes += size
        while len(self._values) > MAX_VALUES or (
            self._bytes > MAX_CACHE_BYTES and len(self._values) > 1
        ):
            self._bytes -= self._values.popitem(last=False)[1][1]
        return number

    def find(self, number: int, path: Path = ()) -> Any:
        """Return a cached value, or the part of it at a path of keys and indices.

        Raises:
            FlowError: It was evicted, or has no such part.
        """
        if number not in self._values:
            raise FlowError(
                f"This value is no longer available. Only the latest {MAX_VALUES} values (up to "
                f"{MAX_CACHE_BYTES // 2**20} MB) are retained. Send the message again."
            )
        return part_at(self._values[number][0], path)


def part_at(value: Any, path: Path) -> Any:
    """Return the part of a value at a path of keys and indices.

    Raises:
        FlowError: It has no such part.
    """
    for step in path:
        value = _part(value, step)
    return value


def _part(value: Any, step: str | int) -> Any:
    try:
        if isinstance(value, dict):
            return next(item for key, item in value.items() if key == step or str(key) == step)
        if isinstance(value, (set, frozenset)):
            return list(value)[int(step)]
        return value[int(step)]
    except StopIteration, IndexError, KeyError, TypeError, ValueError:
        raise FlowError(
            f"{step!r} is not a valid key or index for this {type(value).__name__}."
        ) from None


MAX_BUFFER_BYTES = 1024**3
"""A quarter of the memory of a small computer."""


class BoundedBuffer[ItemT]:
    """A buffer that evicts its oldest items beyond a maximum count or total message size."""

    def __init__(self, most: int, *, max_bytes: int = MAX_BUFFER_BYTES) -> None:
        """``max_bytes`` limits the estimated size of the messages; the newest is never evicted."""
        self._items: deque[tuple[ItemT, int]] = deque()
        self._max_items = most
        self._max_bytes = max_bytes
        self._bytes = 0
        self.has_evicted = False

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
            self.has_evicted = True
