"""A lock that gives sandboxed nodes exclusive turns at a run's context stores.

Trusted handlers run one at a time, so reading and setting a counter is atomic. Sandboxed handlers
run in parallel, so a node holds this lock from its first access until its code returns or awaits.
"""

from __future__ import annotations

import asyncio

MAX_HOLD_S = 1.0
"""A node that keeps others waiting longer than that loses its turn."""


class ContextLock:
    """A first-come, first-served lock with a time limit for its holder."""

    def __init__(self) -> None:
        self._holder: object = None
        self._waiting: dict[object, asyncio.Future[None]] = {}
        self._timer: asyncio.TimerHandle | None = None

    def take(self, node: object) -> asyncio.Future[None] | None:
        """Return a future to await for the lock, or None if the node now holds it."""
        if self._holder is None or self._holder is node:
            self._holder = node
            return None
        turn = self._waiting[node] = asyncio.get_running_loop().create_future()
        self._limit()
        return turn

    def end(self, node: object) -> None:
        self._waiting.pop(node, None)
        if self._holder is not node:
            return
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._holder = None, next(iter(self._waiting), None)
        if self._holder is not None and not (turn := self._waiting.pop(self._holder)).done():
            turn.set_result(None)
        self._limit()

    def _limit(self) -> None:
        if self._waiting and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(MAX_HOLD_S, self.end, self._holder)
