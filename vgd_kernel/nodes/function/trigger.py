"""The trigger node: sends a message, and another one after a time."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Node,
    NodeSpec,
    OutputsFrom,
    Receive,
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
from vgd_kernel.model.javascript_values import parse_float, to_text, truthy
from vgd_kernel.model.mustache import compile_template
from vgd_kernel.model.typed import Evaluate, compile_input, raising
from vgd_kernel.nodes.function._trigger_topics import Plan, Topics

_TYPES = ("flow", "global", "str", "num", "bool", "json", "bin", "date", "env", "pay", "nul")
_UNITS = {"ms": 0.001, "s": 1.0, "min": 60.0, "hr": 3600.0}
_DEFAULT_MS = 250
_SENT = {"pay": "the original message", "payl": "the latest message", "nul": "nothing"}


class Trigger(Node):
    """Sends one message when triggered, and a second one later.

    **First value**: a typed value, the original payload, or nothing. Text may be a mustache
    template.

    **Then**: waits for a period, or until it is reset (a period of 0), or keeps sending the first
    value (a negative period). Messages that arrive in the meantime are ignored, or restart the
    period (*extend*). `msg.delay` (milliseconds) sets the period if this is allowed.

    **Second value**: a typed value, the payload that started the period, the latest message, or
    nothing; on the same output or on a second one.

    A message with `reset`, or with the configured payload, ends the period and sends nothing. Each
    topic can have its own period.
    """

    spec = NodeSpec(
        type="trigger",
        category="function",
        color="#E6E0F8",
        icon="trigger",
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
            "extend": hint("Restart the time when a new message arrives"),
            "overrideDelay": hint("msg.delay may override the time"),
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
                labels={"all": "All messages together", "topic": "Each topic separately"},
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
        "250", title="Time", description="0: until reset; below 0: send again after each interval."
    )
    units: Annotated[Literal["ms", "s", "min", "hr"], AnyChoice] = Field(default="ms", title="Unit")
    extend: Flag = Field(default=False, title="Extend the time when a message arrives")
    overrideDelay: Flag = Field(default=False, title="msg.delay sets the time")  # noqa: N815 - Node-RED's name
    op2: Text = typed_field("0", title="Then send", type_field="op2type", types=(*_TYPES, "payl"))
    op2type: Text = hidden_field("str")
    reset: Text = text_field("", title="Reset when the payload is")
    bytopic: Annotated[Literal["all", "topic"], AnyChoice] = Field(
        default="all", title="Handling", description="all messages, or each topic separately."
    )
    topic: PathText = text_field("topic", title="Topic")
    outputs: int = Field(default=1, ge=1, le=2, title="Outputs")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill what is empty; values without a type take the one that they look like."""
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
        """Compile the values."""
        first = _value(self.op1, self.op1type, "1", ctx)
        second = _value(self.op2, self.op2type, "0", ctx)
        topic_of = compile_input(self.topic, "msg", ctx)
        found = parse_float(self.duration)
        duration = _DEFAULT_MS if math.isnan(found) else found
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
    """Return what gives a value; the default of a date is the moment."""
    if kind == "str" and "{{" in value:
        try:
            return compile_template(value, lambda name: UNDEFINED)
        except ExpressionError as error:
            return raising(ThrownError(str(error)))
    if kind == "date" and value == default:
        value = ""
    return compile_input(value, kind, ctx)
