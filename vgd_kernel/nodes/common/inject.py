"""The inject node: creates messages manually, at startup, at intervals or on a schedule."""

import math
from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar

from pydantic import Field, model_validator

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    Send,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.catalog.port_types import ByField, Shape
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import (
    Item,
    NumberText,
    PathText,
    Text,
    check_input,
    checked,
    field,
    has_environment,
    number,
)
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import GIVEN_KEY
from vgd_kernel.model.node import TYPED_INPUTS, FiresOn
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
from vgd_kernel.toolkit.runtime.platform_context import PlatformContext, platform
from vgd_kernel.toolkit.units.cron import next_time as next_moment
from vgd_kernel.toolkit.units.cron import read_cron
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.typed_inputs import (
    Put,
    compile_input,
    compile_target,
    constant_input,
    is_plain_property,
    raising,
)

TOO_LONG = "Interval too large"
MAX_REPEAT_S = 2_147_483
"""Node-RED's longest interval: the largest timeout that JavaScript has."""

Fill = Callable[[Message], None]
"""Sets one property of a message; may raise ExpressionError."""

PLAIN = frozenset({"str", "num", "bool", "date"})
"""Value types that validation checks completely, so they cannot fail at run time."""

PAYLOAD_GIVES: Shape = {
    "payload": ByField(
        "payloadType",
        {"str": ("string",), "num": ("number",), "bool": ("boolean",), "bin": ("buffer",)},
    )
}
"""The payload's type for each input type. Other input types may produce any value."""


class InjectProperty(Item):
    """A message property. Without a value, `payload` and `topic` use the node's fields."""

    p: PathText = Field(default="", title="Property")
    v: Any = typed_field(None, title="Value", type_field="vt")
    vt: str | None = hidden_field(None)

    @model_validator(mode="before")
    @classmethod
    def _null(cls, data: Any) -> Any:
        """Convert null to the string "null", as Node-RED does."""
        is_null = isinstance(data, dict) and data.get("v", "") is None
        return {**data, "v": "null"} if is_null else data

    @checked
    def _check(self) -> InjectProperty:
        if self.v is not None and self.vt != "msg":
            check_input(self.v, self.vt or "str")
        return self


class Inject(Node):
    """Injects a message manually, once at startup, at an interval, or on a schedule.

    **Output**: a new message with the listed properties. If the node receives a message, it sets
    these properties and passes the message on.

    **Payload types**: string, number, boolean, JSON, buffer, timestamp, JSONata, environment
    variable, flow or global context.

    **Repeat**: an interval in seconds, or a cron expression in local time. A cron expression has
    five fields (minute, hour, day, month, weekday), six with seconds first, or seven with the year
    last. Aliases such as `@daily` also work. If a property's expression fails, no message is sent
    and a *catch* node can handle the error.
    """

    spec = NodeSpec(
        type="inject",
        category="common",
        color="#A6BBCF",
        icon="inject",
        reaches="nothing",
        shares="nothing",
        tags=("start", "timer", "interval", "cron", "button", "source"),
        best_for=("schedule", "cron", "manual trigger", "schedule trigger"),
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
    passes_once: ClassVar[bool] = True

    absent: ClassVar[Mapping[str, Any]] = {"payloadType": ""}
    merges_sent_properties: ClassVar[bool] = True

    payload: Any = typed_field("", title="Payload", type_field="payloadType")
    payloadType: str = hidden_field("date")  # noqa: N815 - Node-RED's name
    topic: Text = text_field("", title="Topic")
    props: list[InjectProperty] = Field(
        default=[InjectProperty(p="payload"), InjectProperty(p="topic", vt="str")],
        title="Properties",
        description="Message properties. payload and topic can use the fields above.",
    )
    repeat: NumberText = text_field(
        "", title="Repeat every", description="In seconds. Leave empty to disable."
    )
    crontab: Text = text_field("", title="Crontab", description="For example, 0 8 * * 1-5.")
    once: bool = Field(
        default=False, title="At start", description="Send once when the flow starts."
    )
    onceDelay: NumberText = text_field(  # noqa: N815 - Node-RED's name
        "0.1", title="Start delay", description="Delay before the first message, in seconds."
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Add the property list that Node-RED before 1.1 lacks, and convert null to "null"."""
        entry = dict(raw)
        for name, kind in (("topic", "str"), ("payload", raw.get("payloadType", "str"))):
            if name in entry and entry[name] is None and kind == "str":
                entry[name] = "null"
        if not isinstance(entry.get("props"), list):
            entry["props"] = [{"p": "payload"}, {"p": "topic", "vt": "str"}]
        return entry

    @checked
    def _check(self) -> Inject:
        if not has_environment(self.repeat) and number(self.repeat) > MAX_REPEAT_S:
            raise ValueError(f"repeat: {TOO_LONG}; expected at most {MAX_REPEAT_S} seconds")
        if self.crontab and not has_environment(self.crontab):
            try:
                next_time(self.crontab)
            except ExpressionError as error:
                raise ValueError(f"crontab: {error}") from None
        return check_payload(self)

    def fires_on(self) -> FiresOn:
        return "events" if self.once or self.repeat or self.crontab else "input"

    def listens_or_repeats(self) -> bool:
        return bool(self.repeat or self.crontab)

    def starts_late(self) -> bool:
        return is_plain(self) and not (self.once or self.repeat or self.crontab)

    def start(self, ctx: Context) -> Receive:
        (constants, fills), send = compile_properties(ctx, properties_of(self)), ctx.send

        def receive(msg: Message) -> None:
            props, overrides = msg.pop("__user_inject_props__", None), msg.pop(GIVEN_KEY, None)
            has_props = isinstance(props, list)
            msg.update({} if has_props else constants)
            fill_message(message_fills(ctx, props) if has_props else fills, msg)
            if isinstance(overrides, dict):
                msg.update(overrides)  # values sent with the button press
            send(msg)

        self._schedule(ctx, sender(ctx, constants, fills))
        return receive

    def _schedule(self, ctx: Context, tick: Callable[[], None]) -> None:
        def repeat() -> None:
            interval = number(self.repeat)
            if interval > MAX_REPEAT_S:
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
            platform(ctx).after_start(number(self.onceDelay) or 0.1, call)


def check_payload(config: Inject) -> Inject:
    """Validate the payload against its type, if a property uses it.

    Raises:
        ValueError: The payload is invalid.
    """
    taken = any(prop.p == "payload" and prop.v is None for prop in config.props)
    if taken and config.payload != "":
        check_input(config.payload, config.payloadType, what="payload")
    return config


def properties_of(config: Inject) -> list[tuple[str, Any, str]]:
    """Return path, value and type of the value of each property of an inject node."""
    properties = []
    for prop in config.props:
        value, kind = prop.v, prop.vt
        if prop.p == "payload" and value is None:
            value, kind = config.payload, config.payloadType
        elif prop.p == "topic" and value is None and prop.vt == "str":
            value = config.topic
        properties.append((prop.p, "" if value is None else value, kind or "str"))
    return properties


def is_plain(config: Inject) -> bool:
    """Return whether the properties of an inject node are constants."""
    return {kind for _, _, kind in properties_of(config)} <= PLAIN


def compile_properties(
    ctx: Context, properties: Iterable[tuple[str, Any, str]]
) -> tuple[dict[str, Any], tuple[Fill, ...]]:
    """Return the leading constant properties, and setters for the rest.

    An invalid expression is reported immediately.
    """
    constants: dict[str, Any] = {}
    fills: list[Fill] = []
    for path, value, kind in properties:
        if path and not fills and _is_constant(path, kind):
            constants[path] = constant_input(value, kind)
            continue
        if kind == "jsonata":
            _report_invalid(ctx, str(value))
        fill = compile_fill(ctx, path, value, kind) if path else None
        if fill is not None:
            fills.append(fill)
    return constants, tuple(fills)


def sender(ctx: Context, constants: Message, fills: tuple[Fill, ...]) -> Callable[[], None]:
    """Return a timer callback that sends a new message, unless the flow is backed up."""

    def tick(  # defaults, not closure cells: see `switch.single`
        ctx: PlatformContext = platform(ctx),  # noqa: B008 - looked up once
        constants: Message = constants,
        fills: tuple[Fill, ...] = fills,
        send: Send = ctx.send,
    ) -> None:
        if not ctx.has_room:
            return  # earlier messages are still queued
        msg: Message = {**constants}
        try:
            if fills:
                fill_message(fills, msg)
        except ExpressionError as error:
            msg.setdefault("_msgid", ctx.source_id())
            ctx.error(error, msg)
            return
        if "_msgid" not in msg:
            msg["_msgid"] = ctx.source_id()  # last, as in Node-RED; after a press it is first
        send(msg)
        ctx.done(msg)

    return tick


def _report_invalid(ctx: Context, expression: str) -> None:
    try:
        compile_jsonata(expression)
    except ExpressionError as error:
        ctx.error(f"Invalid JSONata expression: {error}")


def _is_constant(path: str, kind: str) -> bool:
    """Return whether this sets a top-level property to an immutable value."""
    return kind in ("str", "num", "bool") and is_plain_property(path)


def compile_fill(ctx: Context, path: str, value: Any, kind: str) -> Fill | None:
    """Return a setter for one property, or None if there is nothing to set."""
    put = _with_parents(path, compile_target(path, "msg", ctx))
    if kind == "jsonata":
        return _expression_fill(ctx, put, str(value)) if value else None
    if _is_constant(path, kind):
        return _constant_fill(path, constant_input(value, kind))
    evaluate = compile_input(value, kind if kind in TYPED_INPUTS else "str", ctx)

    def fill(msg: Message) -> None:
        put(msg, evaluate(msg))

    return fill


def _with_parents(path: str, put: Put) -> Put:
    """Wrap a setter so that it creates parent objects even for an undefined value."""
    try:
        *around, last = paths.parse_message_path(path)
    except ThrownError:
        return put  # it reports the invalid path
    if not around:
        return put

    def put_value(msg: Message, value: Any) -> bool:
        if value is UNDEFINED and paths.get(msg, tuple(around)) is UNDEFINED:
            paths.set(msg, tuple(around), [] if type(last) is int else {})
        return put(msg, value)

    return put_value


def _constant_fill(name: str, constant: Any) -> Fill:
    def fill(msg: Message) -> None:
        msg[name] = constant

    return fill


def _expression_fill(ctx: Context, put: Put, text: str) -> Fill:
    try:
        evaluate = compile_jsonata(text, ctx)
    except ExpressionError as error:
        return raising(error)

    def fill(msg: Message) -> None:
        try:
            value = evaluate(msg)
        except ExpressionError as error:
            raise ExpressionError(f"Invalid JSONata expression: {error}") from None
        put(msg, value)

    return fill


def fill_message(fills: Iterable[Fill], msg: Message) -> None:
    """Set all properties.

    Raises:
        ExpressionError: Names every property that could not be set.
    """
    errors: list[str] | None = None
    for fill in fills:
        try:
            fill(msg)
        except ExpressionError as error:
            errors = errors or []
            errors.append(error.named if isinstance(error, ThrownError) else str(error))
    if errors:
        raise ExpressionError("; ".join(errors))


def message_fills(ctx: Context, properties: list[Any]) -> list[Fill]:
    """Compile the properties in a message's ``__user_inject_props__``."""
    fills = [
        compile_fill(ctx, str(prop["p"]), prop.get("v", ""), str(prop.get("vt") or "str"))
        for prop in properties
        if isinstance(prop, dict) and prop.get("p")
    ]
    return [fill for fill in fills if fill is not None]


def next_time(crontab: str) -> Callable[[float], float]:
    """Return a function from a time to the next scheduled one (epoch seconds, or infinity).

    Raises:
        ExpressionError: The crontab is wrong.
    """
    cron = read_cron(crontab, node_red=True)

    def find(now: float) -> float:
        moment = next_moment(cron, now)
        return math.inf if moment is None else moment

    return find
