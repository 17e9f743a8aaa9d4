"""The delay node: delays messages or limits their rate."""

import math
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    OutputsFrom,
    Receive,
    Send,
    Timer,
    clone,
    text_field,
)
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.fields import AnyChoice, NumberText, checked, has_environment, number
from vgd_kernel.model.form import hint
from vgd_kernel.model.services import limits_of
from vgd_kernel.nodes.function._delay_timing import (
    DepthReport,
    Interval,
    flush_count,
    is_only,
    quietly_after,
    second_output,
    warn_of_overflow,
)
from vgd_kernel.toolkit.js.values import parse_float
from vgd_kernel.toolkit.runtime.buffering import Backlog

_SECONDS = {
    "milliseconds": 0.001, "seconds": 1.0, "minutes": 60.0, "hours": 3600.0, "days": 86400.0,
}  # fmt: skip
_PER = {"second": 1.0, "minute": 60.0, "hour": 3600.0, "day": 86400.0}

_KINDS = ("delay", "delayv", "random", "rate", "queue", "timed", "burst")

Unit = Annotated[Literal["milliseconds", "seconds", "minutes", "hours", "days"], AnyChoice]
_UNITS = {
    "milliseconds": "Milliseconds",
    "seconds": "Seconds",
    "minutes": "Minutes",
    "hours": "Hours",
    "days": "Days",
}
_LIMITS = {"pauseType": ["rate", "queue", "timed", "burst"]}
_VERBS = {"rate": "limit", "burst": "burst", "timed": "limit topic", "queue": "limit topic"}


_NO_TEXT = {"text": ""}
"""Node-RED gives these statuses an empty text, which status nodes see."""


class Delay(Node):
    """Delays messages, or limits the rate at which they are passed on.

    **Delay**: a fixed time, a random time between two bounds, or the time in `msg.delay`
    (milliseconds).

    **Rate limit**: a number of messages per period. Messages over the limit are queued
    (`msg.toFront` moves a message to the front), dropped, or sent to a second output. The per-topic
    modes keep the latest message for each topic, and send either each topic in turn or all topics
    at once. *Allow bursts* passes on the first messages in each period immediately. If enabled,
    `msg.rate` (milliseconds between messages) overrides the rate.

    **Control**: `msg.reset` discards the queued messages. `msg.flush` sends them immediately; set
    it to a number to send only that many.
    """

    spec = NodeSpec(
        type="delay",
        category="function",
        color="#E6E0F8",
        icon="delay",
        reaches="nothing",
        shares="nothing",
        outputs=OutputsFrom("outputs"),
        keeps=True,
        tags=("wait", "pause", "rate", "limit", "throttle", "queue", "sleep", "rate limit"),
        best_for=("wait",),
        form={
            "pauseType": hint(
                labels={
                    "delay": "Delay each message",
                    "delayv": "Delay each message (msg.delay can override)",
                    "random": "Random delay",
                    "rate": "Rate limit all messages",
                    "queue": "Rate limit: send each topic in turn",
                    "timed": "Rate limit: send the latest message per topic",
                    "burst": "Rate limit: allow bursts",
                }
            ),
            "timeout": hint("For", when={"pauseType": ["delay", "delayv"]}, half=True),
            "timeoutUnits": hint(
                "Unit", labels=_UNITS, when={"pauseType": ["delay", "delayv"]}, half=True
            ),
            "randomFirst": hint("Between", when={"pauseType": ["random"]}, half=True),
            "randomLast": hint("And", when={"pauseType": ["random"]}, half=True),
            "randomUnits": hint("Unit", labels=_UNITS, when={"pauseType": ["random"]}),
            "rate": hint("Messages", when=_LIMITS),
            "nbRateUnits": hint("Per", when=_LIMITS, half=True),
            "rateUnits": hint(
                "Unit",
                labels={"second": "Seconds", "minute": "Minutes", "hour": "Hours", "day": "Days"},
                when=_LIMITS,
                half=True,
            ),
            "allowrate": hint("Allow msg.rate to override the rate", when=_LIMITS),
            "drop": hint("Drop intermediate messages", when={"pauseType": ["rate"]}),
            "outputs": hint(
                "Dropped messages",
                widget="choice",
                number=True,
                labels={"1": "are discarded", "2": "are sent to a second output"},
                when={"pauseType": ["rate"], "drop": [True]},
            ),
        },
        labels=(
            Label("delay {timeout}ms", {"pauseType": ["delay"], "timeoutUnits": ["milliseconds"]}),
            Label("delay {timeout}{timeoutUnits:1}", {"pauseType": ["delay"]}),
            Label("variable", {"pauseType": ["delayv"]}),
            Label("random", {"pauseType": ["random"]}),
            *(
                Label(text, {"pauseType": [kind], **when})
                for kind, verb in _VERBS.items()
                for text, when in (
                    (f"{verb} {{rate}} msg/{{rateUnits:1}}", {"nbRateUnits": ["1", "", None]}),
                    (f"{verb} {{rate}} msg/{{nbRateUnits}}{{rateUnits:1}}", {}),
                )
            ),
        ),
    )
    defers_done: ClassVar[bool] = True
    shows_empty_name: ClassVar[bool] = True

    absent: ClassVar[Mapping[str, Any]] = {"pauseType": ""}

    pauseType: Annotated[  # noqa: N815 - Node-RED's name
        Literal["delay", "delayv", "random", "rate", "queue", "timed", "burst"], AnyChoice
    ] = Field(default="delay", title="Action")
    timeout: NumberText = text_field("5", title="Delay")
    timeoutUnits: Unit = Field(default="seconds", title="Delay unit")  # noqa: N815 - Node-RED's name
    rate: NumberText = text_field("1", title="Messages")
    nbRateUnits: NumberText = text_field("1", title="Per")  # noqa: N815 - Node-RED's name
    rateUnits: Annotated[  # noqa: N815 - Node-RED's name
        Literal["second", "minute", "hour", "day"], AnyChoice
    ] = Field(default="second", title="Rate unit")
    randomFirst: NumberText = text_field("1", title="Random from")  # noqa: N815 - Node-RED's name
    randomLast: NumberText = text_field("5", title="Random to")  # noqa: N815 - Node-RED's name
    randomUnits: Unit = Field(default="seconds", title="Random unit")  # noqa: N815 - Node-RED's name
    drop: bool = Field(default=False, title="Drop messages over the limit")
    allowrate: bool = Field(default=False, title="Allow msg.rate to override the rate")
    outputs: int = Field(default=1, ge=1, le=2, title="Outputs")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the empty fields of older flows, so that the defaults apply."""
        units = ("timeoutUnits", "rateUnits", "randomUnits", "nbRateUnits", "outputs")
        return {key: value for key, value in raw.items() if value or key not in units}

    @checked
    def _check(self) -> Delay:
        for name in ("timeout", "rate", "nbRateUnits", "randomFirst", "randomLast"):
            text = getattr(self, name)
            if not has_environment(text) and number(text) < 0:
                raise ValueError(f"a number of at least 0, but {name} is {text}")
        return self

    def holding_mode(self) -> str:
        """Return a key that must match for a redeployed node to take over the held messages."""
        if self.pauseType in ("delay", "delayv", "random"):
            return "pause"
        return f"{self.pauseType} {self.drop} {self.interval_s()}"

    def start(self, ctx: Context) -> Receive | None:
        """Choose the handler for the mode. An unknown mode drops all messages."""
        if self.pauseType in _KINDS:
            ctx.on_close(ctx.status)
        match self.pauseType:
            case "queue" | "timed":
                return TopicQueue(self, ctx, all_at_once=self.pauseType == "timed").receive
            case "burst":
                rest = second_output(ctx, self.outputs)
                return Burst(ctx, number(self.rate, 1), self._window_s(), rest).receive
            case "rate":
                return DropRate(self, ctx).receive if self.drop else QueueRate(self, ctx).receive
            case "delay" | "delayv" | "random":
                return self._pause(ctx).receive
        return None

    def _pause(self, ctx: Context) -> Pause:
        fixed = number(self.timeout) * _SECONDS.get(self.timeoutUnits, 1.0)
        if self.pauseType == "delay":
            return Pause(ctx, lambda msg: fixed, shows=fixed > 1)
        if self.pauseType == "random":
            unit = _SECONDS.get(self.randomUnits, 1.0)
            first, last = number(self.randomFirst) * unit, number(self.randomLast) * unit
            return Pause(ctx, lambda msg: first + (last - first) * ctx.random(), shows=fixed >= 1)

        def wait(msg: Message) -> float:
            own = parse_float(msg.get("delay"))
            return max(0.0, fixed if math.isnan(own) else own / 1000)

        return Pause(ctx, wait, shows=True, variable=True)

    def _window_s(self) -> float:
        return number(self.nbRateUnits, 1) * _PER.get(self.rateUnits, 1.0)

    def interval_s(self) -> float:
        """Return the seconds between two messages at the configured rate."""
        rate = number(self.rate, 1)
        units = number(self.nbRateUnits, 1)
        return (
            _PER.get(self.rateUnits, 1.0) / rate * (units if units > 0 else 1)
            if rate > 0
            else 0.001
        )

    def rate_of(self, msg: Message) -> float | None:
        """Return ``msg.rate`` in seconds, or None if it is missing or not allowed."""
        if not self.allowrate or "rate" not in msg:
            return None
        requested = parse_float(msg["rate"])
        return None if math.isnan(requested) else max(requested / 1000, 0.001)


class Pause:
    """Delays each message by a fixed time, a random time, or ``msg.delay``."""

    def __init__(
        self, ctx: Context, wait: Callable[[Message], float], *, shows: bool, variable: bool = False
    ) -> None:
        """Restore the messages that were held before a restart.

        Args:
            wait: Returns a message's delay in seconds.
            shows: Show the number of waiting messages as the status.
            variable: Messages set their delay. Node-RED updates the status more often then.
        """
        self._ctx = ctx
        self._wait = wait
        self._shows = shows
        self._variable = variable
        self._waiting: dict[int, tuple[Message, Timer, float]] = {}
        self._next = 0
        saved = ctx.keep(Backlog(lambda: self._waiting.values(), self._to_record))
        now = ctx.time()  # read once, or a pause in this loop lets later messages overtake
        for record in saved:
            self._hold(record["msg"], record["due"] - now)
        if saved and shows:
            self._show()

    @staticmethod
    def _to_record(item: tuple[Message, Timer, float]) -> dict[str, Any]:
        return {"msg": item[0], "due": item[2]}

    def _hold(self, msg: Message, wait_s: float) -> None:
        warn_of_overflow(self._ctx, wait_s)
        key = self._next
        self._next += 1
        timer = self._ctx.after(max(0.0, wait_s), self._release, key)
        self._waiting[key] = (msg, timer, self._ctx.time() + wait_s)

    def receive(self, msg: Message) -> None:
        """Queue a message, or handle ``msg.flush`` and ``msg.reset``."""
        if is_only(msg, "flush"):
            self._ctx.done(msg)  # Node-RED: once as a message, once as a command
        else:
            self._hold(msg, self._wait(msg))
        if "reset" in msg:
            self._reset()
        elif "flush" in msg:
            self._flush(msg)
            self._ctx.done(msg)
        elif self._shows:
            self._show()
            return
        if self._variable:
            self._show()

    def _release(self, key: int) -> None:
        msg, timer, _ = self._waiting.pop(key)
        timer.cancel()
        if self._variable:
            if not self._waiting:
                self._ctx.status()
            self._ctx.send(msg)
            self._show()
        else:
            if self._shows:
                self._show()
            self._ctx.send(msg)
        self._ctx.done(msg)

    def _flush(self, msg: Message) -> None:
        for key in list(self._waiting)[: flush_count(msg, len(self._waiting))]:
            self._release(key)
        self._show()

    def _reset(self) -> None:
        dropped, self._waiting = self._waiting, {}
        for msg, timer, _ in dropped.values():
            timer.cancel()
            self._ctx.done(msg)
        self._ctx.status("blue", "ring", "0")

    def _show(self) -> None:
        self._ctx.status("blue", "dot", str(len(self._waiting)))


class QueueRate:
    """A rate limiter that sends the first message immediately and queues the others."""

    def __init__(self, config: Delay, ctx: Context) -> None:
        self._config = config
        self._ctx = ctx
        self._queue: deque[tuple[Message, Message]] = deque()  # (copy to send, original)
        self._interval = Interval(ctx, self._tick)
        self._limits = limits_of(ctx.service)
        self._rate_s = config.interval_s()
        self._depth = DepthReport(ctx, lambda: len(self._queue))
        for record in ctx.keep(Backlog(lambda: self._queue, self._to_record, self._head)):
            if not self._interval.running:
                self._rate_s = record["rate"]
                self._interval.start(self._rate_s, record["due"] - ctx.time())
            if "held" in record:
                self._queue.append((record["held"], record["came"]))
        if self._queue:
            self._interval.set_busy(True)
            self._depth.later()

    def _pace(self) -> dict[str, Any]:
        return {"rate": self._rate_s, "due": self._interval.due_time}

    def _head(self) -> list[dict[str, Any]]:
        return [self._pace()] if self._interval.running else []

    def _to_record(self, item: tuple[Message, Message]) -> dict[str, Any]:
        return {**self._pace(), "held": item[0], "came": item[1]}

    def receive(self, msg: Message) -> None:
        """Queue a message, or handle ``msg.flush`` and ``msg.reset``."""
        held = clone(msg)
        held.pop("flush", None)
        if len(held) > 1:
            self._take(held, msg)
        if "flush" in msg:
            self._flush(msg)
        if "reset" in msg:
            self._reset(msg)
        self._interval.set_busy(bool(self._queue))

    def _take(self, held: Message, msg: Message) -> None:
        requested = self._config.rate_of(held)
        if self._interval.running:
            if requested is not None and requested != self._rate_s:
                self._rate_s = requested
                self._interval.start(requested)
            if not self._limits.has_room(len(self._queue) + 1):
                self._queue.clear()
                self._ctx.error("too many pending messages in delay node", held)
            elif msg.get("toFront") is True:
                self._queue.appendleft((held, msg))
            else:
                self._queue.append((held, msg))
        else:
            self._rate_s = self._rate_s if requested is None else requested
            if "reset" not in msg:
                self._ctx.send(held)
            elif "flush" in msg:
                self._queue.append((held, msg))
            self._interval.start(self._rate_s)
            self._ctx.done(msg)
        self._depth.later()

    def _tick(self) -> None:
        if not self._queue:
            self._interval.stop()
        else:
            self._send(*self._queue.popleft())
        self._interval.set_busy(bool(self._queue))
        self._depth.later()

    def _send(self, held: Message, msg: Message) -> None:
        if len(held) > 1:
            self._ctx.send(held)
            self._ctx.done(msg)

    def _flush(self, msg: Message) -> None:
        count = flush_count(msg, len(self._queue))
        if count == 0:
            self._interval.stop()
        for _ in range(count):
            held, original = self._queue.popleft()
            held.pop("flush", None)
            held.pop("reset", None)
            self._send(held, original)
        if count:
            self._interval.start(self._rate_s)
        self._depth.now()
        self._ctx.done(msg)

    def _reset(self, msg: Message) -> None:
        if "flush" not in msg:
            self._interval.stop()
        self._queue.clear()
        self._rate_s = self._config.interval_s()
        self._ctx.status("blue", "ring", "0")
        self._ctx.done(msg)


class DropRate:
    """A rate limiter that drops messages until one interval has passed since the last one."""

    def __init__(self, config: Delay, ctx: Context) -> None:
        self._config = config
        self._ctx = ctx
        self._rate_s = config.interval_s()
        self._last: float | None = None
        self._last_time = 0.0
        self._dropped = second_output(ctx, config.outputs)
        for record in ctx.keep(self._held):
            self._rate_s, self._last_time = record["rate"], record["last"]
            self._last = ctx.now() - max(0.0, ctx.time() - self._last_time)

    def _held(self) -> list[dict[str, Any]]:
        if self._last is None:
            return []
        return [{"rate": self._rate_s, "last": self._last_time}]

    def receive(self, msg: Message) -> None:
        """Pass or drop a message. ``msg.reset`` lets the next one pass."""
        ctx = self._ctx
        if "reset" in msg:
            if "flush" not in msg:
                self._last = None
            self._rate_s = self._config.interval_s()
            ctx.status("blue", "ring", "0")
            ctx.done(msg)
            return
        requested = self._config.rate_of(msg)
        if requested is not None:
            self._rate_s = requested
        now = ctx.now()
        if self._last is None or now - self._last > self._rate_s:
            self._last, self._last_time = now, ctx.time()
            ctx.send(msg)
        elif self._dropped is not None:
            self._dropped(msg)
        ctx.done(msg)


class Burst:
    """A sliding-window rate limiter: each message occupies a slot for one window."""

    def __init__(self, ctx: Context, limit: float, window_s: float, rest: Send | None) -> None:
        """Allow ``limit`` messages per window, and send the excess to ``rest``."""
        self._ctx = ctx
        self._limit = limit
        self._window_s = window_s
        self._rest = rest
        self._timers: dict[Timer, float] = {}
        ctx.status("green", "ring", details=_NO_TEXT)
        for free_at in ctx.keep(lambda: self._timers.values()):
            self._occupy(free_at - ctx.time())

    def receive(self, msg: Message) -> None:
        """Pass or drop a message. ``msg.reset`` frees all slots."""
        if "reset" in msg:
            for timer in self._timers:
                timer.cancel()
            self._timers.clear()
            self._ctx.status("green", "ring", details=_NO_TEXT)
        elif len(self._timers) < self._limit:
            self._ctx.send(msg)
            self._occupy(self._window_s)
        else:
            if self._rest is not None:
                self._rest(msg)
            self._ctx.status("red", "dot", details=_NO_TEXT)
        self._ctx.done(msg)

    def _occupy(self, wait_s: float) -> None:
        def free() -> None:
            if len(self._timers) >= self._limit:
                self._ctx.status("green", "ring", details=_NO_TEXT)
            self._timers.pop(timer, None)

        timer = quietly_after(self._ctx, max(wait_s, 0.001), free)
        self._timers[timer] = self._ctx.time() + wait_s


class TopicQueue:
    """Holds the latest message of each topic, and sends the oldest one, or all, at each interval.

    Once a message sets a different rate, Node-RED switches to the plain rate limiter's timer. It
    sends one message at a time, stops when the queue is empty, and restarts at the next rate
    change.
    """

    def __init__(self, config: Delay, ctx: Context, *, all_at_once: bool) -> None:
        self._config = config
        self._ctx = ctx
        self._all = all_at_once
        self._ends = False
        self._rate_s = config.interval_s()
        self._queue: dict[Any, Message] = {}
        self._replaced = second_output(ctx, config.outputs)
        self._interval = Interval(ctx, self._tick)
        self._depth = DepthReport(ctx, lambda: len(self._queue))
        self._resume(ctx.keep(self._held))

    def _resume(self, saved: list[dict[str, Any]]) -> None:
        """Restore the saved messages and timer, or start a new timer."""
        for record in saved:
            self._queue[_key(record["msg"]["topic"])] = record["msg"]
        if saved:
            self._ends = saved[0]["ends"]
            self._interval.start(saved[0]["rate"], saved[0]["due"] - self._ctx.time())
            self._interval.set_busy(True)
            self._depth.later()
        else:
            self._interval.start(self._rate_s)

    def _held(self) -> Iterator[dict[str, Any]]:
        interval = self._interval
        pace = {"rate": interval.period_s, "due": interval.due_time, "ends": self._ends}
        return ({**pace, "msg": msg} for msg in self._queue.values())

    def receive(self, msg: Message) -> None:
        """Queue a message, or handle ``msg.flush`` and ``msg.reset``."""
        requested = self._config.rate_of(msg)
        if requested is not None and requested != self._rate_s:
            self._rate_s, self._ends = requested, True
            self._interval.start(requested)
        topic = _key(msg.setdefault("topic", "_none_"))
        before = self._queue.get(topic)
        self._queue[topic] = msg
        if before is None:
            self._depth.later()
        else:
            if self._replaced is not None:
                self._replaced(before)
            self._ctx.done(before)
        if "flush" in msg:
            self._flush(msg)
        if "reset" in msg:
            for held in self._queue.values():
                self._ctx.done(held)
            self._queue.clear()
            self._rate_s = self._config.interval_s()  # the running timer is not changed
            self._ctx.status("", "", "reset")
            self._ctx.done(msg)
        self._interval.set_busy(bool(self._queue))

    def _take(self) -> Message:
        return self._queue.pop(next(iter(self._queue)))

    def _tick(self) -> None:
        if self._ends and not self._queue:
            self._interval.stop()
        at_once = len(self._queue) if self._all and not self._ends else 1
        for _ in range(min(at_once, len(self._queue))):
            held = self._take()
            self._ctx.send(held)
            self._ctx.done(held)
        self._interval.set_busy(bool(self._queue))
        self._depth.later()

    def _flush(self, msg: Message) -> None:
        """Send the queued messages. Control messages, with only an ID and topic, are dropped."""
        flush = msg["flush"]
        is_count = type(flush) in (int, float) and math.isfinite(flush)
        for _ in range(math.floor(flush) if is_count else flush_count(msg, len(self._queue))):
            if not self._queue:  # Node-RED reads past the end of the queue
                text = "Cannot read properties of undefined (reading 'msg')"
                raise ThrownError(text, kind="TypeError")
            held = self._take()
            held.pop("flush", None)
            held.pop("reset", None)
            if len(held) > 2:
                self._ctx.send(held)
                self._ctx.done(held)
        self._ctx.status()
        self._ctx.done(msg)


def _key(topic: Any) -> Any:
    """Return a topic as a key; two equal objects are different topics, as in JavaScript."""
    if topic is UNDEFINED or isinstance(topic, (str, int, float, bool)) or topic is None:
        return (type(topic) is bool, topic)
    return ("object", id(topic))
