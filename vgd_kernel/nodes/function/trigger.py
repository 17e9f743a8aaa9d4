"""The trigger node: sends a message, and a second one after a delay."""

import math
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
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
    Timer,
    clone,
    clone_value,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import (
    AnyChoice,
    Flag,
    NumberText,
    PathText,
    Text,
    check_input,
    checked,
)
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.function._delay_timing import quietly_after, warn_of_overflow
from vgd_kernel.toolkit.js.mustache import compile_template
from vgd_kernel.toolkit.js.values import parse_float, to_text, truthy
from vgd_kernel.toolkit.values.typed_inputs import Evaluate, compile_input, raising

_TYPES = ("flow", "global", "str", "num", "bool", "json", "bin", "date", "env", "pay", "nul")
_UNITS = {"ms": 0.001, "s": 1.0, "min": 60.0, "hr": 3600.0}
_DEFAULT_MS = 250
_SENT = {"pay": "the original message", "payl": "the latest message", "nul": "nothing"}


class Trigger(Node):
    """Sends one message when triggered, and a second one later.

    **Send**: a value, the original payload, or nothing. A string can be a Mustache template.

    **Then**: waits for a delay, waits to be reset (a delay of 0), or resends the first value
    repeatedly (a negative delay). Messages that arrive in the meantime are ignored, unless **Extend
    the delay if a new message arrives** is selected. If enabled, `msg.delay` (milliseconds)
    overrides the delay.

    **Then send**: a value, the original payload, the latest message, or nothing. It can go to the
    same output or to a second one.

    A message with `reset`, or with the configured payload, cancels the timer without sending
    anything. Each topic can have its own timer.
    """

    spec = NodeSpec(
        type="trigger",
        category="function",
        color="#E6E0F8",
        icon="trigger",
        reaches="nothing",
        shares="nothing",
        outputs=OutputsFrom("outputs"),
        tags=("timeout", "watchdog", "debounce", "timer", "later"),
        form={
            "op1": hint("Send", labels=_SENT),
            "duration": hint(
                "Then",
                "",
                widget="span",
                labels={"more": "wait for", "less": "resend it every", "zero": "wait to be reset"},
            ),
            "units": hint(
                labels={"ms": "Milliseconds", "s": "Seconds", "min": "Minutes", "hr": "Hours"}
            ),
            "extend": hint("Extend the delay if a new message arrives"),
            "overrideDelay": hint("Allow msg.delay to override the delay"),
            "op2": hint("Then send", labels=_SENT),
            "outputs": hint(
                "Second message",
                widget="choice",
                number=True,
                labels={"1": "to the same output", "2": "to a second output"},
            ),
            "reset": hint("Reset when msg.payload equals"),
            "bytopic": hint(
                "Handling",
                "",
                labels={"all": "All messages together", "topic": "Apply to each topic separately"},
            ),
            "topic": hint("Topic is msg.", when={"bytopic": ["topic"]}),
        },
        labels=(
            Label("trigger & block", {"duration": [0, "0", "", None]}),
            Label("resend every {-duration}{units}"),
            Label("trigger {duration}{units}"),
        ),
    )
    defers_done: ClassVar[bool] = True

    op1: Text = typed_field("1", title="Send", type_field="op1type", types=_TYPES)
    op1type: Text = hidden_field("str")
    duration: NumberText = text_field(
        "250",
        title="Time",
        description="0 waits until reset; a negative value resends after each interval.",
    )
    units: Annotated[Literal["ms", "s", "min", "hr"], AnyChoice] = Field(default="ms", title="Unit")
    extend: Flag = Field(default=False, title="Extend the delay if a new message arrives")
    overrideDelay: Flag = Field(default=False, title="Allow msg.delay to override the delay")  # noqa: N815 - Node-RED's name
    op2: Text = typed_field("0", title="Then send", type_field="op2type", types=(*_TYPES, "payl"))
    op2type: Text = hidden_field("str")
    reset: Text = text_field("", title="Reset when the payload is")
    bytopic: Annotated[Literal["all", "topic"], AnyChoice] = Field(
        default="all",
        title="Handling",
        description="Handle all messages together, or each topic separately.",
    )
    topic: PathText = text_field("topic", title="Topic")
    outputs: int = Field(default=1, ge=1, le=2, title="Outputs")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop empty fields, and infer the types of the untyped values of older flows."""
        entry = {key: value for key, value in raw.items() if value or key == "duration"}
        entry["extend"] = raw.get("extend") in (True, "true")
        for name, default in (("op1", "1"), ("op2", "0")):
            value = to_text(entry.setdefault(name, default))
            if entry.get(f"{name}type") == "val":
                kind = "bool" if value in ("true", "false") else "str"
                entry[f"{name}type"] = "json" if value == "null" else kind
        return entry

    @checked
    def _check(self) -> Trigger:
        check_input(self.op1, self.op1type, what="op1")
        check_input(self.op2, self.op2type, what="op2")
        return self

    def start(self, ctx: Context) -> Receive:
        first = _value(self.op1, self.op1type, "1", ctx)
        second = _value(self.op2, self.op2type, "0", ctx)
        topic_of = compile_input(self.topic, "msg", ctx)
        parsed = parse_float(self.duration)
        duration = _DEFAULT_MS if math.isnan(parsed) else parsed
        apart = self.bytopic != "all"

        def topic(msg: dict[str, Any]) -> str:
            value = topic_of(msg)
            return to_text(value) if apart and truthy(value) else "_none"

        plan = Plan(
            first=self.op1type,
            first_value=first,
            second=self.op2type,
            second_value=second,
            duration_s=abs(duration) * _UNITS.get(self.units, 0.001),
            loop=duration < 0,
            extend=self.extend and duration >= 0,
            overrides=self.overrideDelay,
            reset=self.reset,
            topic=topic,
        )
        ctx.on_close(ctx.status)
        return Topics(plan, ctx).receive


def _value(value: str, kind: str, default: str, ctx: Context) -> Evaluate:
    """Compile a value. A date that still has the field's default means the current time."""
    if kind == "str" and "{{" in value:
        try:
            return compile_template(value, lambda name: UNDEFINED)
        except ExpressionError as error:
            return raising(ThrownError(str(error)))
    if kind == "date" and value == default:
        value = ""
    return compile_input(value, kind, ctx)


@dataclass(frozen=True, slots=True)
class Plan:
    """The compiled settings of a trigger node.

    Attributes:
        first: Type of the first value. ``pay`` is the unchanged payload, and ``nul`` is nothing.
        second: Type of the second value. ``payl`` is the latest message, ``pay`` the payload that
            started the timer, and ``nul`` nothing.
        duration_s: The delay. 0 waits for a reset.
        loop: Resend the first value after each delay, until a reset.
        extend: A new message restarts the timer.
        overrides: ``msg.delay`` (milliseconds) overrides the delay.
        reset: The payload that resets the timer. Empty disables this.
    """

    first: str
    first_value: Evaluate
    second: str
    second_value: Evaluate
    duration_s: float
    loop: bool
    extend: bool
    overrides: bool
    reset: str
    topic: Callable[[Message], str]


Ends = Literal["end", "extended", "repeat", "reset"]


@dataclass(slots=True)
class _Running:
    """The active timer of one topic.

    Attributes:
        timer: The timer, or None while waiting for a reset.
        value: The second value.
        latest: The topic's latest message.
        ends: The action when the timer fires. ``reset`` means that it never fires.
        msg: The message that started the timer.
        due: When the timer fires, in epoch seconds.
        every_s: Seconds between repetitions.
    """

    timer: Timer | None
    value: Any
    latest: Message
    ends: Ends
    msg: Message
    due: float
    every_s: float


class Topics:
    def __init__(self, plan: Plan, ctx: Context) -> None:
        self._plan = plan
        self._ctx = ctx
        self._running: dict[str, _Running] = {}
        self._second = ctx.outputs[1] if len(ctx.outputs) > 1 else ctx.send
        saved = ctx.keep(self._held)
        now = ctx.time()  # read once, or a pause in this loop lets later topics overtake
        for record in saved:
            topic = record.pop("topic")
            running = self._running[topic] = _Running(timer=None, **{"value": UNDEFINED, **record})
            wait_s = running.due - now
            if running.ends == "repeat" and wait_s < 0:
                wait_s %= running.every_s
            self._arm(topic, running, wait_s)
        if saved:
            self._show()

    def _held(self) -> Iterator[dict[str, Any]]:
        for topic, running in self._running.items():
            record = {
                "topic": topic, "latest": running.latest, "ends": running.ends, "msg": running.msg,
                "due": running.due, "every_s": running.every_s,
            }  # fmt: skip
            yield record if running.value is UNDEFINED else {**record, "value": running.value}

    def _arm(self, topic: str, running: _Running, wait_s: float) -> None:
        ctx, wait_s = self._ctx, max(0.0, wait_s)
        warn_of_overflow(ctx, wait_s)
        match running.ends:
            case "end":
                running.timer = ctx.after(wait_s, self._end, topic, running.msg)
            case "extended":
                running.timer = ctx.after(wait_s, self._end_extended, topic, running.msg)
            case "repeat":
                if wait_s == running.every_s:
                    running.timer = ctx.every(wait_s, self._repeat, running.msg)
                else:
                    running.timer = quietly_after(ctx, wait_s, lambda: self._again(topic, running))

    def _again(self, topic: str, running: _Running) -> None:
        """Send the first repetition after a restart, and resume the regular interval."""
        self._arm(topic, running, running.every_s)
        self._repeat(running.msg)

    def receive(self, msg: Message) -> None:
        plan = self._plan
        topic = plan.topic(msg)
        running = self._running.get(topic)
        duration_s = self._duration_s(msg)
        if self._resets(msg):
            self._forget(topic)
        elif running is None or plan.loop:
            self._begin(topic, msg, duration_s)
            return
        else:
            if plan.second == "payl":
                running.latest = clone(msg)
            if plan.extend and duration_s > 0:
                self._extend(topic, running, msg, duration_s)
        self._ctx.done(msg)

    def _duration_s(self, msg: Message) -> float:
        own = parse_float(msg.get("delay")) if self._plan.overrides else float("nan")
        return self._plan.duration_s if own != own else own / 1000

    def _resets(self, msg: Message) -> bool:
        if "reset" in msg:
            return True
        payload = msg.get("payload")
        if payload is UNDEFINED and self._plan.reset:
            raise ThrownError(
                "Cannot read properties of undefined (reading 'toString')", kind="TypeError"
            )
        return (
            bool(self._plan.reset)
            and payload is not None
            and to_text(payload) == (self._plan.reset)
        )

    def _begin(self, topic: str, msg: Message, duration_s: float) -> None:
        """Send the first value and start the timer."""
        plan, ctx = self._plan, self._ctx
        latest = clone(msg) if plan.second == "payl" else msg
        value: Any = UNDEFINED
        if plan.second == "pay":
            value = clone_value(msg.get("payload", UNDEFINED))
        elif plan.second not in ("payl", "nul"):
            value = plan.second_value(msg)
        if plan.first not in ("pay", "nul"):
            _put(msg, plan.first_value(msg))
        self._cancel(topic)
        ends: Ends = "reset"
        if plan.loop and plan.first != "nul" and duration_s:
            ends = "repeat"
        elif not plan.loop and duration_s:
            ends = "end"
        running = self._running[topic] = _Running(
            timer=None,
            value=value,
            latest=latest,
            ends=ends,
            msg=clone(msg) if ends == "repeat" else msg,
            due=ctx.time() + duration_s,
            every_s=max(duration_s, 0.001),
        )
        self._arm(topic, running, duration_s)
        ctx.done(msg)
        self._show()
        if plan.first != "nul":
            ctx.send(clone(msg))

    def _repeat(self, msg: Message) -> None:
        if self._plan.first == "date":
            msg["payload"] = int(self._ctx.time() * 1000)
        self._ctx.send(clone(msg))

    def _end(self, topic: str, msg: Message) -> None:
        """Send the second value when the timer fires."""
        running = self._running.pop(topic)
        if self._plan.second == "payl":
            self._second(running.latest)
        elif self._plan.second != "nul":
            late = self._plan.second in ("flow", "global", "date")
            self._send_second(msg, self._plan.second_value(msg) if late else running.value)
        self._show()

    def _extend(self, topic: str, running: _Running, msg: Message, duration_s: float) -> None:
        """Restart the timer. The second value will be sent with this message."""
        if running.timer is not None:
            running.timer.cancel()
        if self._plan.second == "payl":
            running.value = clone_value(msg.get("payload", UNDEFINED))
        running.ends, running.msg = "extended", msg
        running.due = self._ctx.time() + duration_s
        self._arm(topic, running, duration_s)

    def _end_extended(self, topic: str, msg: Message) -> None:
        running = self._running.pop(topic)
        self._show()
        if self._plan.second != "nul":
            late = self._plan.second in ("flow", "global")
            self._send_second(msg, self._plan.second_value(msg) if late else running.value)

    def _send_second(self, msg: Message, value: Any) -> None:
        copy = clone(msg)
        _put(copy, value)
        self._second(copy)

    def _cancel(self, topic: str) -> None:
        running = self._running.pop(topic, None)
        if running is not None and running.timer is not None:
            running.timer.cancel()

    def _forget(self, topic: str) -> None:
        self._cancel(topic)
        self._show()

    def _show(self) -> None:
        count = len(self._running)
        if count:
            self._ctx.status("blue", "dot", str(count) if count > 1 else "")
        else:
            self._ctx.status()


def _put(msg: Message, value: Any) -> None:
    if value is UNDEFINED:
        msg.pop("payload", None)
    else:
        msg["payload"] = value
