"""Node timers, whose callbacks go through the queue like messages.

A callback therefore has the same ordering, error routing and time limit as a handler.
"""

from collections import deque
from collections.abc import Callable, Collection, Sequence
from itertools import repeat
from operator import attrgetter
from typing import Any
from weakref import WeakValueDictionary

from vgd_kernel.engine.scheduling.activity import Activity
from vgd_kernel.engine.scheduling.clock import MAX_CANCELED, Clock, TimerHandle
from vgd_kernel.engine.scheduling.ports import Inbox

MIN_INTERVAL_S = 0.001
"""As in JavaScript: an interval of 0 would starve everything else."""

MAX_WAIT_S = 300.0
"""Wall-clock waits are split into steps, so that a change of the system time is noticed."""

MAX_BATCH = 24
"""The number of timers that fire together. The rest fire once these are handled, so a thousand
flows do not all wait for each other: 0.5 ms (p99) instead of 3. Fewer need more loop iterations."""


class NodeTimer:
    """A one-shot timer, or one that fires at a series of wall-clock times.

    Once canceled it does nothing, even if it is already queued.
    """

    __slots__ = (
        "_rearm",
        "_timers",
        "args",
        "call",
        "cancelled",
        "handle",
        "inbox",
        "once",
        "waits",
    )

    def __init__(
        self,
        timers: Timers,
        inbox: Inbox,
        call: Callable[..., Any],
        args: tuple[Any, ...],
        *,
        rearm: Callable[[NodeTimer], bool] | None = None,
    ) -> None:
        """Create an unarmed timer.

        ``rearm`` schedules the next firing and returns whether the call is due. Without it, the
        timer fires once.
        """
        self._timers = timers
        self.inbox = inbox
        self.args = args
        self._rearm = rearm
        self.once = rearm is None
        self.waits = False
        self.call = call
        self.cancelled = False
        self.handle: TimerHandle | None = None

    def ring(self) -> None:
        if self._rearm is None:
            # The call is queued before the timer is removed, or the run would seem idle.
            self.inbox.deliver(self)
            self._timers.remove(self)
        elif self._rearm(self) and not self.waits:
            self.waits = True
            self.inbox.deliver(self)

    def cancel(self) -> None:
        """Cancel the call; does nothing if it has already run."""
        self.cancelled = True
        if self.handle is not None:
            self.handle.cancel()
        self._timers.remove(self)


class QueuedCall:
    """A call that is queued directly, without a timer."""

    __slots__ = ("args", "call", "cancelled", "waits")

    def __init__(self, call: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self.call = call
        self.args = args
        self.cancelled = False
        self.waits = True


def run_timer(timer: NodeTimer | IntervalTimer | QueuedCall) -> None:
    timer.waits = False
    if not timer.cancelled:
        timer.call(*timer.args)


class Timers:
    """All timers of a run.

    Attributes:
        closed: No more timers are armed.
    """

    def __init__(
        self, clock: Clock, activity: Activity, queue: Callable[[Sequence[Any]], None]
    ) -> None:
        """One-shot timers keep ``activity`` busy; ``queue`` takes flat (target, timer) pairs."""
        self.clock = clock
        self._activity = activity
        self._queue = queue
        self._live: set[NodeTimer | IntervalTimer] = set()
        self._intervals: WeakValueDictionary[float, Interval] = WeakValueDictionary()
        self.closed = False

    def after(self, inbox: Inbox, delay_s: float, call: Callable[..., Any], args: Any) -> NodeTimer:
        timer = NodeTimer(self, inbox, call, args)
        if not self.closed:
            self._live.add(timer)
            self._arm(timer, self.clock.now() + max(0.0, delay_s))
            self._activity.begin()
        return timer

    def every(
        self, inbox: Inbox, interval_s: float, call: Callable[..., Any], args: Any
    ) -> IntervalTimer:
        """Fire repeatedly; a late firing does not delay the following ones."""
        length_s = max(MIN_INTERVAL_S, interval_s)
        interval = self._intervals.get(length_s)
        if interval is None:
            interval = Interval(length_s, self.clock, self._queue, self.remove)
            self._intervals[length_s] = interval
        timer = interval.begin(inbox, call, args)
        self._live.add(timer)
        if self.closed:
            timer.cancel()
        return timer

    def at(
        self,
        inbox: Inbox,
        when: Callable[[float], float],
        call: Callable[..., Any],
    ) -> NodeTimer:
        """Fire at the wall-clock times that ``when(now)`` returns."""
        due_s = when(self.clock.time())

        def arm(timer: NodeTimer) -> None:
            wait_s = min(MAX_WAIT_S, max(0.0, due_s - self.clock.time()))
            self._arm(timer, self.clock.now() + wait_s)

        def rearm(timer: NodeTimer) -> bool:
            nonlocal due_s
            now_s = self.clock.time()
            # It may have been only one step of a long wait; see `MAX_WAIT_S`.
            is_due = now_s >= due_s
            if is_due:
                due_s = when(now_s)
            arm(timer)
            return is_due

        timer = NodeTimer(self, inbox, call, (), rearm=rearm)
        self._live.add(timer)
        arm(timer)
        return timer

    def _arm(self, timer: NodeTimer, when_s: float) -> None:
        if not self.closed:
            timer.handle = self.clock.call_at(when_s, timer.ring)

    def remove(self, timer: NodeTimer | IntervalTimer) -> None:
        """Forget a finished timer, if it is still known."""
        if timer in self._live:
            self._live.discard(timer)
            if timer.once:
                self._activity.end()

    def is_pending(self, inboxes: Collection[Inbox]) -> bool:
        """Return whether a one-shot timer will deliver to one of the given inboxes."""
        return any(
            isinstance(timer, NodeTimer) and timer.once and timer.inbox in inboxes
            for timer in self._live
        )

    def cancel_of(self, inboxes: Collection[Inbox]) -> None:
        for timer in tuple(self._live):
            if timer.inbox in inboxes:
                timer.cancel()

    def cancel(self) -> None:
        """Cancel all timers, and arm no new ones."""
        self.closed = True
        for timer in tuple(self._live):
            timer.cancel()


class IntervalTimer:
    """A repeating timer of a node.

    As in Node.js, it is never queued twice. If it is blocked for a minute, by a slow handler or the
    debugger, it fires once rather than sixty times.
    """

    __slots__ = ("_interval", "args", "call", "cancelled", "due_s", "inbox", "target", "waits")

    once = False

    def __init__(
        self, interval: Interval, inbox: Inbox, due_s: float, call: Callable[..., Any], args: Any
    ) -> None:
        self._interval = interval
        self.inbox = inbox
        self.target = inbox.target
        self.due_s = due_s
        self.call = call
        self.args = args
        self.cancelled = False
        self.waits = False

    def cancel(self) -> None:
        """Stop firing; calling this again is harmless."""
        if not self.cancelled:
            self.cancelled = True
            self._interval.forget(self)


class Interval:
    """All timers of a run with the same interval, in one FIFO queue.

    A timer that fires moves to the end, so the queue stays sorted by time. A thousand timers need
    only one alarm, and those that are due together are queued together.
    """

    def __init__(
        self,
        length_s: float,
        clock: Clock,
        queue: Callable[[Sequence[Any]], None],
        forget: Callable[[IntervalTimer], None],
    ) -> None:
        """``queue`` takes flat (target, timer) pairs, and ``forget`` each canceled timer."""
        self.length_s = length_s
        self._clock = clock
        self._queue = queue
        self._forget = forget
        self._line: deque[IntervalTimer] = deque()
        self._cancelled = 0
        self._alarm: TimerHandle | None = None
        self._alarm_s = 0.0

    def begin(self, inbox: Inbox, call: Callable[..., Any], args: Any) -> IntervalTimer:
        """Return a new timer, which first fires after one interval."""
        due_s = self._clock.now() + self.length_s
        timer = IntervalTimer(self, inbox, due_s, call, args)
        self._line.append(timer)
        if self._alarm is None:
            self._alarm, self._alarm_s = self._clock.call_each(due_s, self._ring), due_s
        return timer

    def _ring(self) -> float:
        """Queue the calls that are due, and return when the next one is."""
        line, length_s = self._line, self.length_s
        now_s = max(self._clock.now(), self._alarm_s)  # a loop timer may fire slightly early
        due: list[Any] = []
        is_late = False
        for _ in repeat(None, MAX_BATCH):
            timer = line[0]
            due_s = timer.due_s
            if due_s > now_s:
                break
            if timer.cancelled:
                line.popleft()  # never the last one: see `forget`
                self._cancelled -= 1
                continue
            line.rotate(-1)
            again_s = due_s + length_s
            if again_s <= now_s:
                # keep the phase, or all timers would fire together after a stall
                again_s += length_s * ((now_s - again_s) // length_s + 1)
                is_late = True
            timer.due_s = again_s
            if not timer.waits:
                timer.waits = True
                due += (timer.target, timer)
        if is_late:
            # Timers that skipped different numbers of periods are no longer in order.
            self._line = deque(sorted(line, key=attrgetter("due_s")))
        if due:
            self._queue(due)
        self._alarm_s = max(self._line[0].due_s, now_s)
        return self._alarm_s

    def forget(self, timer: IntervalTimer) -> None:
        """Count a canceled timer, and purge canceled timers once they are the majority."""
        self._forget(timer)
        self._cancelled += 1
        if self._cancelled == len(self._line):
            self._line.clear()
        elif self._cancelled > MAX_CANCELED and 2 * self._cancelled > len(self._line):
            self._line = deque(timer for timer in self._line if not timer.cancelled)
        else:
            return
        self._cancelled = 0
        if not self._line and self._alarm is not None:
            self._alarm.cancel()
            self._alarm = None
