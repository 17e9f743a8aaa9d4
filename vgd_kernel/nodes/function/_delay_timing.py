"""Helpers for the delay node: timers, control messages and the queue length status."""

from collections.abc import Callable
from weakref import WeakSet

from vgd_kernel.model import Context, Send, Timer
from vgd_kernel.model.message import Message

DEPTH_AFTER_S = 0.5
"""Delay before the queue length is shown, the same as in Node-RED."""


def is_only(msg: Message, key: str) -> bool:
    """Return whether a message is a control message, with only its ID and ``key``."""
    return len(msg) == 2 and key in msg


def flush_count(msg: Message, waiting: int) -> int:
    """Return how many waiting messages ``msg.flush`` asks for: a number of them, or all."""
    flush = msg.get("flush")
    if isinstance(flush, (int, float)) and not isinstance(flush, bool):
        return int(max(0, min(flush, waiting))) if flush == flush else 0  # NaN
    return waiting


def second_output(ctx: Context, outputs: int) -> Send | None:
    """Return the output for dropped messages, or None if the node has one output."""
    return ctx.outputs[1] if outputs == 2 and len(ctx.outputs) > 1 else None


def quietly_after(ctx: Context, delay_s: float, call: Callable[[], None]) -> Timer:
    """Call once later; unlike ``ctx.after`` this does not keep the run busy."""

    def fire() -> None:
        timer.cancel()
        call()

    timer = ctx.every(delay_s, fire)
    return timer


class Interval:
    """A repeating timer with a variable period. The run is busy only while messages wait.

    Attributes:
        period_s: Seconds between two calls.
        due_time: Epoch seconds of the next call.
    """

    def __init__(self, ctx: Context, call: Callable[[], None]) -> None:
        self._ctx = ctx
        self._call = call
        self._timer: Timer | None = None
        self._due = 0.0
        self.due_time = 0.0
        self._busy = False
        self.period_s = 0.0

    @property
    def running(self) -> bool:
        return self._timer is not None

    def start(self, period_s: float, first_s: float | None = None) -> None:
        """Restart the timer. It first fires after ``first_s``, by default after one period."""
        self.stop()
        self.period_s = period_s
        wait_s = period_s if first_s is None else max(0.0, first_s)
        self._due, self.due_time = self._ctx.now() + wait_s, self._ctx.time() + wait_s
        self._arm()

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def set_busy(self, busy: bool) -> None:
        """Set whether messages are waiting for the next call."""
        if busy != self._busy:
            self._busy = busy
            if self._timer is not None:
                self._timer.cancel()
                self._arm()

    def _arm(self) -> None:
        delay = max(self._due - self._ctx.now(), 0.0)
        if self._busy:
            self._timer = self._ctx.after(delay, self._fire)
        else:
            self._timer = quietly_after(self._ctx, max(delay, 0.001), self._fire)

    def _fire(self) -> None:
        now = self._ctx.now()
        self._due = max(self._due + self.period_s, now)
        self.due_time = self._ctx.time() + self._due - now
        self._arm()
        self._call()


class DepthReport:
    """Shows the length of a queue as the node's status, half a second after it changed."""

    def __init__(self, ctx: Context, depth: Callable[[], int]) -> None:
        self._ctx = ctx
        self._depth = depth
        self._timer: Timer | None = None

    def later(self) -> None:
        """Schedule a status update. Repeated calls are coalesced."""
        if self._timer is None:
            self._timer = quietly_after(self._ctx, DEPTH_AFTER_S, self._show)

    def _show(self) -> None:
        self._timer = None
        self.now()

    def now(self) -> None:
        self._ctx.status("blue", "dot", str(self._depth()))


_WARNED: WeakSet[Context] = WeakSet()


def warn_of_overflow(ctx: Context, wait_s: float) -> None:
    """Warn once per node of a wait that exceeds the 32-bit timers of Node.js."""
    if wait_s >= 2**31 / 1000 and ctx not in _WARNED:
        _WARNED.add(ctx)
        text = "A timer above 24.8 days waits here, but fires at once in Node-RED's runtime."
        ctx.log(f"{text} Use a shorter timer, and compare dates.", level="warn")
