"""A virtual clock that advances only when a test moves it."""

import asyncio
import heapq
import itertools
from collections.abc import Callable
from typing import Any

TURNS = 20
"""Turns of the event loop after each alarm: enough for a chain of several nodes that wait."""

EPOCH_S = 1_767_225_600.0
"""Wall-clock time at the start: 2026-01-01T00:00:00Z."""


class VirtualAlarm:
    """A callback scheduled on a virtual clock."""

    __slots__ = ("args", "call", "cancelled", "repeats")

    def __init__(
        self, call: Callable[..., Any], args: tuple[Any, ...] = (), *, repeats: bool = False
    ) -> None:
        self.call = call
        self.args = args
        self.cancelled = False
        self.repeats = repeats

    def cancel(self) -> None:
        """Cancel the callback."""
        self.cancelled = True


class VirtualClock:
    """A clock for `RunOptions.clock`, to test delays and schedules without waiting."""

    def __init__(self, epoch_s: float = EPOCH_S) -> None:
        """Start at 0 monotonic seconds.

        Args:
            epoch_s: Wall-clock time at the start, seconds since 1970.
        """
        self._now_s = 0.0
        self._epoch_s = epoch_s
        self._order = itertools.count()
        self._alarms: list[tuple[float, int, VirtualAlarm]] = []

    def now(self) -> float:
        """Return monotonic seconds."""
        return self._now_s

    def time(self) -> float:
        """Return seconds since the epoch."""
        return self._epoch_s + self._now_s

    def call_at(self, when_s: float, call: Callable[..., Any], *args: Any) -> VirtualAlarm:
        """Schedule a callback for when the clock reaches ``when_s``."""
        return self._set(when_s, VirtualAlarm(call, args))

    def call_each(self, first_s: float, call: Callable[[], float]) -> VirtualAlarm:
        """Schedule a repeating callback. Each call returns the time of the next one."""
        return self._set(first_s, VirtualAlarm(call, repeats=True))

    def _set(self, when_s: float, alarm: VirtualAlarm) -> VirtualAlarm:
        heapq.heappush(self._alarms, (when_s, next(self._order), alarm))
        return alarm

    @property
    def next_s(self) -> float | None:
        """Monotonic time of the next alarm, None when there is none."""
        while self._alarms and self._alarms[0][2].cancelled:
            heapq.heappop(self._alarms)
        return self._alarms[0][0] if self._alarms else None

    def ring_next(self, until_s: float) -> bool:
        """Advance to the next alarm that is due by ``until_s``, and run its callback.

        Returns:
            False if there is none, in which case the clock advances to ``until_s``.
        """
        next_s = self.next_s
        if next_s is None or next_s > until_s:
            self._now_s = max(self._now_s, until_s)
            return False
        self._now_s = max(self._now_s, next_s)
        _, _, alarm = heapq.heappop(self._alarms)
        again_s = alarm.call(*alarm.args)
        if alarm.repeats:
            self._set(again_s, alarm)  # harmless when its call has cancelled it
        return True

    async def advance(self, seconds: float) -> None:
        """Advance the clock, firing each alarm at its time and letting the flow run."""
        until_s = self._now_s + seconds
        await self.settle()
        while self.ring_next(until_s):
            await self.settle()

    async def settle(self) -> None:
        """Run everything that is ready on the event loop, without advancing the clock."""
        for _ in range(TURNS):
            await asyncio.sleep(0)
