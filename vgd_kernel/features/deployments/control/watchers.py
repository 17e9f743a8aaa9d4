"""Subscriptions to deployments' live frames, with a bounded queue for each open canvas."""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from typing import Any

MAX_QUEUED = 100
"""Frames queued for a slow browser (five seconds' worth) before the oldest are dropped."""

Frame = dict[str, Any]

REMOVED: Frame = {
    "kind": "state", "running": False, "where": "deployment", "state": "removed",
    "problems": [], "message": "Not deployed",
}  # fmt: skip
"""The final frame of a removed deployment."""


class Watchers:
    def __init__(self, on_change: Callable[[str, bool], None]) -> None:
        """``on_change`` gets a name and True for each new watcher, or False after the last."""
        self._on_change = on_change
        self._queues: defaultdict[str, set[asyncio.Queue[Frame]]] = defaultdict(set)

    def watched(self, name: str) -> bool:
        return bool(self._queues.get(name))

    def post(self, name: str, frame: Frame) -> None:
        for queue in self._queues.get(name, ()):
            _put(queue, frame)

    @asynccontextmanager
    async def watch(self, name: str, first: Sequence[Frame]) -> AsyncIterator[asyncio.Queue[Frame]]:
        """Subscribe for the block; yield a queue that starts with the frames in ``first``."""
        queue: asyncio.Queue[Frame] = asyncio.Queue(MAX_QUEUED)
        for frame in first:
            _put(queue, frame)
        self._queues[name].add(queue)
        self._on_change(name, True)
        try:
            yield queue
        finally:
            self._queues[name].discard(queue)
            if not self._queues[name]:
                del self._queues[name]
                self._on_change(name, False)


def _put(queue: asyncio.Queue[Frame], frame: Frame) -> None:
    if queue.full():
        queue.get_nowait()
    queue.put_nowait(frame)
