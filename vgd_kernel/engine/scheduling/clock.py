"""The engine's `Clock` protocol, and its implementation on the asyncio event loop."""

import asyncio
import heapq
import itertools
import math
import time
from collections.abc import Callable
from typing import Any, Protocol

MAX_CANCELED = 64
"""Canceled alarms tolerated before a cleanup; nodes that keep restarting a timer create many."""


class TimerHandle(Protocol):
    def cancel(self) -> None:
        """Cancel the call; does nothing if it has already run."""


class Clock(Protocol):
    """A run's only source of time: monotonic time, wall-clock time and scheduled calls."""

    def now(self) -> float:
        """Return monotonic seconds."""

    def time(self) -> float:
        """Return seconds since the epoch."""

    def call_at(self, when_s: float, call: Callable[..., Any], *args: Any) -> TimerHandle:
        """Call on the loop when `now` reaches ``when_s``."""

    def call_each(self, first_s: float, call: Callable[[], float]) -> TimerHandle:
        """Call at ``first_s``, and then at each time that the call returns.

        This is much cheaper than scheduling each call separately.
        """


class _Alarm:
    """A call scheduled on a `LoopClock`; ``call`` is None once it has run or been canceled."""

    __slots__ = ("_clock", "args", "call", "repeats")

    def __init__(
        self,
        clock: LoopClock,
        call: Callable[..., Any] | None,
        args: tuple[Any, ...] = (),
        *,
        repeats: bool = False,
    ) -> None:
        self._clock = clock
        self.call = call
        self.args = args
        self.repeats = repeats

    def cancel(self) -> None:
        if self.call is not None:
            # Removing an item from a heap takes linear time, so the alarm is only marked.
            self.call, self.args = None, ()
            self._clock.note_cancelled()


class LoopClock:
    """The clock of an event loop.

    It keeps its alarms in a heap and sets one loop timer for the earliest. A thousand intervals
    cost half as much as they would with a loop timer each.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.now: Callable[[], float] = loop.time
        self.time: Callable[[], float] = time.time
        self._loop = loop
        self._alarms: list[tuple[float, int, _Alarm]] = []
        self._order = itertools.count()
        self._cancelled = 0
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at_s = math.inf
        self._soon: list[Callable[[], object]] = []

    def call_soon(self, call: Callable[[], object]) -> None:
        """Call after the alarms that are firing now, or else in the next loop iteration.

        One iteration of the loop costs as much as several messages.
        """
        if self._timer_at_s == -math.inf:
            self._soon.append(call)
        else:
            self._loop.call_soon(call)

    def call_at(self, when_s: float, call: Callable[..., Any], *args: Any) -> TimerHandle:
        """Call on the loop when `now` reaches ``when_s``; ties run in scheduling order."""
        return self._set(when_s, _Alarm(self, call, args))

    def call_each(self, first_s: float, call: Callable[[], float]) -> TimerHandle:
        """Call at a time, and then whenever `now` reaches what the call returned."""
        return self._set(first_s, _Alarm(self, call, repeats=True))

    def _set(self, when_s: float, alarm: _Alarm) -> TimerHandle:
        # The counter breaks ties in scheduling order, so alarms are never compared.
        heapq.heappush(self._alarms, (when_s, next(self._order), alarm))
        if when_s < self._timer_at_s:
            self._arm(when_s)
        return alarm

    def _arm(self, when_s: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer_at_s = when_s
        self._timer = self._loop.call_at(when_s, self._ring)

    def _ring(self) -> None:
        """Run the calls that are due; calls that they schedule run later."""
        alarms, order = self._alarms, self._order
        # A loop timer may fire slightly early, and its alarm must still count as due.
        until_s = max(self.now(), self._timer_at_s)
        # Minus infinity means "ringing": no new alarm is earlier, so `_set` arms no timer.
        self._timer, self._timer_at_s = None, -math.inf
        try:
            while alarms and alarms[0][0] <= until_s:
                alarm = heapq.heappop(alarms)[2]
                call = alarm.call
                if call is not None and alarm.repeats:
                    again_s = call()
                    if alarm.call is not None:
                        heapq.heappush(alarms, (again_s, next(order), alarm))
                        continue
                    call = None  # cancelled by its own call
                alarm.call = None
                if call is None:
                    self._cancelled -= 1
                else:
                    call(*alarm.args)
        finally:
            self._timer_at_s = math.inf
            if alarms:
                self._arm(alarms[0][0])
            while self._soon:
                self._soon.pop(0)()

    def note_cancelled(self) -> None:
        """Count a canceled alarm, and purge canceled alarms once they are the majority."""
        self._cancelled += 1
        if self._cancelled > MAX_CANCELED and 2 * self._cancelled > len(self._alarms):
            # The list is changed in place, because `_ring` may be holding it.
            self._alarms[:] = [entry for entry in self._alarms if entry[2].call is not None]
            heapq.heapify(self._alarms)
            self._cancelled = 0
