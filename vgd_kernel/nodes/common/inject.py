"""The inject node: starts messages by hand, at start, in intervals or by the calendar."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, ClassVar

from pydantic import Field

from vgd_kernel.model import (
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import NumberText, Text, checked, field, has_environment, number
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import GIVEN_KEY
from vgd_kernel.model.node import FiresOn
from vgd_kernel.nodes.common._calendar import next_time
from vgd_kernel.nodes.common._inject_properties import (
    PAYLOAD_GIVES,
    InjectProperty,
    check_payload,
    compile_properties,
    fill_message,
    is_plain,
    own_fills,
    properties_of,
    sender,
)

TOO_LONG = "Interval too large"
LONGEST_REPEAT_S = 2_147_483
"""Node-RED's longest interval: the largest timeout that JavaScript has."""


class Inject(Node):
    """Starts a flow: by its button, once at start, at an interval, or at specific times.

    **Output**: a new message with the listed properties. A message that is sent to the node gets
    these properties and is passed on.

    **Payload types**: text, number, boolean, JSON, buffer, time stamp, JSONata, environment
    variable, flow or global context.

    **Repeat** is in seconds; **crontab** has five fields (minute, hour, day, month, weekday), six
    with seconds first, or seven with the year last; or a word such as `@daily`. It uses local time.
    If an expression fails, nothing is sent, and the error can be caught.
    """

    spec = NodeSpec(
        type="inject",
        category="common",
        color="#A6BBCF",
        icon="inject",
        tags=("start", "timer", "interval", "cron", "button", "source"),
        inputs=0,
        button="press",
        gives=PAYLOAD_GIVES,
        form={
            "props": hint(
                "Message",
                "",
                rows={"payload": {"v": "payload", "vt": "payloadType"}, "topic": {"v": "topic"}},
            ),
            "props.p": hint("msg."),
            "props.v": hint("=", type="str"),
            "payload": hint(widget="hidden"),
            "topic": hint(widget="hidden"),
            "once": hint("Inject once at start", ""),
            "onceDelay": hint("After (seconds)", "", when={"once": [True]}),
            "repeat": hint("Repeat", "", widget="schedule"),
            "crontab": hint(widget="hidden"),
        },
        labels=(
            *(
                Label(text, {"payloadType": ["str", "num", "bool", "json"]})
                for text in ("{topic}:{payload}", "{payload}")
            ),
            *(
                Label(text, {"payloadType": ["date"]})
                for text in ("{topic}:timestamp", "timestamp")
            ),
            Label("{payloadType}.{payload}", {"payloadType": ["flow", "global"]}),
        ),
        marks=(Label(" ↻{repeat:0}"), Label(" ↻{crontab:0}"), Label(" ¹", {"once": [True]})),
    )

    absent: ClassVar[Mapping[str, Any]] = {"payloadType": ""}
    merges_sent_properties: ClassVar[bool] = True

    payload: Any = typed_field("", title="Payload", type_field="payloadType")
    payloadType: str = hidden_field("date")  # noqa: N815 - Node-RED's name
    topic: Text = text_field("", title="Topic")
    props: list[InjectProperty] = Field(
        default=[InjectProperty(p="payload"), InjectProperty(p="topic", vt="str")],
        title="Properties",
        description="Properties of the message; payload and topic may use the fields above.",
    )
    repeat: NumberText = text_field("", title="Repeat every", description="Seconds; empty: never.")
    crontab: Text = text_field("", title="Crontab", description="Such as 0 8 * * 1-5.")
    once: bool = Field(
        default=False, title="At start", description="Send once when the flow starts."
    )
    onceDelay: NumberText = text_field(  # noqa: N815 - Node-RED's name
        "0.1", title="Start delay", description="Seconds between the start and the first message."
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Give entries from before Node-RED 1.1 their list of properties; a null is a text."""
        entry = dict(raw)
        for name, kind in (("topic", "str"), ("payload", raw.get("payloadType", "str"))):
            if name in entry and entry[name] is None and kind == "str":
                entry[name] = "null"
        if not isinstance(entry.get("props"), list):
            entry["props"] = [{"p": "payload"}, {"p": "topic", "vt": "str"}]
        return entry

    @checked
    def _check(self) -> Inject:
        if not has_environment(self.repeat) and number(self.repeat) > LONGEST_REPEAT_S:
            raise ValueError(f"repeat: {TOO_LONG}; expected at most {LONGEST_REPEAT_S} seconds")
        if self.crontab and not has_environment(self.crontab):
            try:
                next_time(self.crontab)
            except ExpressionError as error:
                raise ValueError(f"crontab: {error}") from None
        return check_payload(self)

    def fires_on(self) -> FiresOn:
        """Return whether it has a timer."""
        return "events" if self.once or self.repeat or self.crontab else "input"

    def starts_late(self) -> bool:
        """Tell whether it only waits for its button, and has no expression."""
        return is_plain(self) and not (self.once or self.repeat or self.crontab)

    def start(self, ctx: Context) -> Receive:
        """Compile the properties and set up the times."""
        (constants, fills), send = compile_properties(ctx, properties_of(self)), ctx.send

        def receive(msg: Message) -> None:
            own, given = msg.pop("__user_inject_props__", None), msg.pop(GIVEN_KEY, None)
            is_own = isinstance(own, list)
            msg.update({} if is_own else constants)
            fill_message(own_fills(ctx, own) if is_own else fills, msg)
            if isinstance(given, dict):
                msg.update(given)  # with the press of the button
            send(msg)

        self._schedule(ctx, sender(ctx, constants, fills))
        return receive

    def _schedule(self, ctx: Context, tick: Callable[[], None]) -> None:
        def repeat() -> None:
            interval = number(self.repeat)
            if interval > LONGEST_REPEAT_S:
                ctx.error(TOO_LONG)
            elif interval > 0:
                ctx.every(interval, tick)
            elif self.crontab:
                with field(ctx, "crontab"):
                    ctx.at(next_time(self.crontab), tick)

        if not self.once:
            repeat()
            return
        for call in (tick, repeat):
            ctx.after(number(self.onceDelay) or 0.1, call)
