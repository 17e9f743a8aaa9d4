"""The debug node: shows messages."""

from collections.abc import Callable, Mapping
from typing import Annotated, Any, ClassVar

from pydantic import Field, Strict

from vgd_kernel.model import (
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    hidden_field,
    typed_field,
)
from vgd_kernel.model.context import Timer
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import AnyChoice, CheckBox, Text, check_input, checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import READ_FROM, UNDEFINED
from vgd_kernel.toolkit.js.inspection import inspect
from vgd_kernel.toolkit.js.values import to_text, truthy, type_name
from vgd_kernel.toolkit.values.paths import read
from vgd_kernel.toolkit.values.typed_inputs import compile_input

TOGGLE = "__debug_active__"
"""Key of a message that switches a debug node on (true) or off (false) and is not shown."""

MAX_STATUS_LENGTH = 32
"""Maximum length of a status text, the same as in Node-RED."""

_EMPTY = {"fill": "", "shape": "", "text": ""}
"""Node-RED clears a debug node's status with empty strings, which status nodes see."""

_NO_TEXT = {"text": ""}

Show = Callable[[Message], None]


class Debug(Node):
    """Shows messages in the debug panel, in the log, or as the node's own status.

    **Input**: any message.

    **Output**: a property (`payload` by default), the result of a JSONata expression, or the
    complete message. The button enables and disables the node. While it is disabled, nothing
    appears in the panel.

    **Node status** shows the same value, another property or expression, or a message count,
    truncated to 32 characters. If an expression fails, the error is logged.
    """

    spec = NodeSpec(
        type="debug",
        category="common",
        color="#87A980",
        icon="debug",
        reaches="nothing",
        shares="nothing",
        outputs=0,
        button="toggle",
        align_right=True,
        tags=("print", "show", "inspect", "sink", "log", "console", "table view"),
        form={
            "complete": hint(
                "Output",
                labels={"full": "complete message"},
                aliases={"false": "payload", "true": ""},
                type="msg",
            ),
            "tosidebar": hint("Debug panel", ""),
            "console": hint("Log", ""),
            "tostatus": hint("Node status", ""),
            "statusVal": hint(
                labels={"auto": "automatic", "counter": "message count"}, when={"tostatus": [True]}
            ),
            "active": hint(widget="hidden"),  # toggled by the node's button
        },
        labels=(
            Label("JSONata", {"targetType": ["jsonata"]}),
            Label("msg", {"complete": [True, "true"]}),
            Label("msg.payload", {"complete": [False, "false", "", None]}),
            Label("msg.{complete}"),
        ),
        marks=(Label(" ⇲", {"console": [True, "true"]}),),
    )
    passes_once: ClassVar[bool] = True
    shows_empty_name: ClassVar[bool] = True
    only_reads: ClassVar[bool] = True

    active: CheckBox = Field(
        default=True, title="Active", description="Whether the node's button is on."
    )
    tosidebar: Annotated[bool, Strict(), AnyChoice] = Field(
        default=True, title="Debug panel", description="Show messages in the debug panel."
    )
    console: Annotated[bool, Strict(), AnyChoice] = Field(
        default=False, title="Log", description="Write to the run's log."
    )
    tostatus: Annotated[bool, Strict(), AnyChoice] = Field(
        default=False, title="Status", description="Show below the node."
    )
    complete: Text = typed_field(
        "false", title="Show", type_field="targetType", types=("msg", "full", "jsonata")
    )
    targetType: str = hidden_field("msg")  # noqa: N815 - Node-RED's name
    statusVal: Text = typed_field(  # noqa: N815 - Node-RED's name
        "",
        title="Status content",
        type_field="statusType",
        types=("auto", "msg", "jsonata", "counter"),
    )
    statusType: str = hidden_field("auto")  # noqa: N815 - Node-RED's name

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill in the fields that older flows omit or set to null."""
        entry = {key: value for key, value in raw.items() if value is not None}
        if entry.get("console") in ("true", "false"):  # written by Node-RED before 0.20
            entry["console"] = entry["console"] == "true"
        if entry.get("complete") in ("", False) and entry.get("targetType") != "jsonata":
            entry["complete"] = "false"
        if "targetType" not in entry:
            entry["targetType"] = "full" if str(entry.get("complete")).lower() == "true" else "msg"
        return entry

    @checked
    def _check(self) -> Debug:
        check_input(self._shown_path(), self._shown_type(), what="complete")
        if self.statusType in ("msg", "jsonata") and self.statusVal:
            check_input(self.statusVal, self.statusType, what="statusVal")
        return self

    def _shown_type(self) -> str:
        return "jsonata" if self.targetType == "jsonata" else "msg"

    def _shown_path(self) -> str:
        return "payload" if self.complete == "false" else self.complete

    @property
    def whole(self) -> bool:
        """Whether the complete message is shown."""
        return self.targetType != "jsonata" and self.complete == "true"

    @property
    def defers_done(self) -> bool:
        """True for JSONata: as in Node-RED, a message whose expression fails is never done."""
        return self.targetType == "jsonata"

    @property
    def is_muted(self) -> bool:
        """Whether it ignores messages until it is switched on."""
        return not self.active and self.starts_late() and to_text(self.console) != "true"

    def starts_late(self) -> bool:
        return self.targetType != "jsonata" and not self.tostatus

    def start(self, ctx: Context) -> Receive | None:
        path = self._shown_path()
        error_text = f"Invalid JSONata expression: {self.complete if self.defers_done else ''}"
        try:
            value_of = shown_value(self, path, ctx)
            show_status = status_writer(self, ctx, value_of, error_text)
        except ExpressionError:
            ctx.error(error_text)
            return None
        whole, node_id, show_debug = self.whole, ctx.id, ctx.debug
        panel = self.tosidebar in (True, 1)  # Node-RED does not accept "true" here
        in_panel = panel and self.active
        log = to_text(self.console) == "true"
        defers_done = self.defers_done
        done = ctx.done if defers_done else lambda msg: None
        elsewhere = log or defers_done or show_status is not None

        def receive(msg: Message) -> None:
            if in_panel or elsewhere or "status" in msg or TOGGLE in msg:
                show(msg)

        def show(msg: Message) -> None:
            nonlocal in_panel
            if TOGGLE in msg:
                in_panel = panel and bool(msg[TOGGLE])
                return
            if "status" in msg and is_about(msg["status"], node_id):
                done(msg)
                return
            if show_status is not None:
                show_status(msg)
            if not (log or in_panel or defers_done):
                return
            try:
                value = msg if whole else value_of(msg)
            except ExpressionError:
                ctx.error(error_text)
                return
            if log:
                ctx.log(log_text(value))
            if in_panel:
                show_debug(msg, value, "msg" if whole else path)
            done(msg)

        return receive


def shown_value(config: Debug, path: str, ctx: Context) -> Callable[[Message], Any]:
    """Return a getter for the shown value. Invalid JSONata raises; a missing parent does not."""
    if config.targetType != "jsonata":
        return _lenient(compile_input(path, "msg", ctx))
    return compile_input(path, "jsonata", ctx) if path else lambda msg: UNDEFINED


def log_text(value: Any) -> str:
    """Format a value as Node-RED logs it: objects and multiline strings start on a new line."""
    if isinstance(value, str):
        return f"\n{value}" if "\n" in value else value
    if isinstance(value, dict) and READ_FROM in value:
        value = {key: item for key, item in value.items() if key != READ_FROM}
    text = inspect(value, depth=10)
    return f"\n{text}" if type_name(value) == "object" else text


def is_about(status: Any, node: str) -> bool:
    """Return whether a status message comes from this debug node itself: showing it would loop.

    Raises:
        ThrownError: The status is null.
    """
    if status is None:
        raise ThrownError("Cannot convert undefined or null to object", kind="TypeError")
    source = status.get("source") if isinstance(status, dict) else None
    return isinstance(source, dict) and source.get("id") == node


def _lenient(evaluate: Callable[[Message], Any]) -> Callable[[Message], Any]:
    """Wrap a getter so that a missing parent yields undefined."""

    def look(msg: Message) -> Any:
        try:
            return evaluate(msg)
        except ExpressionError:
            return UNDEFINED

    return look


# The status line of a debug node: the last value, or a count.


def status_writer(
    config: Debug, ctx: Context, value_of: Callable[[Message], Any], error_text: str
) -> Show | None:
    """Return a function that shows a message as the node's status, or None if that is off.

    Args:
        value_of: Returns the value that the node shows in the panel.
        error_text: The error message for a failed expression.

    Raises:
        ExpressionError: The status expression does not parse.
    """
    if truthy(config.tostatus):
        ctx.status("grey", "ring")
        ctx.on_close(ctx.status)
    if config.statusType == "counter":
        return _counter(ctx, shown=config.tostatus is True)
    if truthy(config.tostatus):  # else there is none to clear
        ctx.status(details=_EMPTY)
    auto = config.statusType == "auto"
    if auto and config.whole:
        value_of = lambda msg: msg.get("payload", UNDEFINED)  # noqa: E731
    elif not auto:
        value_of = _status_value(config, ctx)
    if config.tostatus is not True:
        return None
    last: tuple[Any, Any, str] | None = None

    def show(msg: Message) -> None:
        nonlocal last
        try:
            value = value_of(msg)
        except ExpressionError:
            ctx.error(error_text)
            return
        status = _status_of(msg, value, auto=auto)
        if status != last:
            last = status
            ctx.status(*status, details=_NO_TEXT if not status[2] else None)

    return show


def _status_value(config: Debug, ctx: Context) -> Callable[[Message], Any]:
    if config.statusType == "jsonata" and config.statusVal:
        return compile_input(config.statusVal, "jsonata", ctx)
    path = config.statusVal or ("" if config.targetType == "jsonata" else config.complete)
    evaluate = compile_input("payload" if path == "false" else path, "msg", ctx)

    def value_of(msg: Message) -> Any:
        try:
            return evaluate(msg)
        except ExpressionError:
            return UNDEFINED

    return value_of


def _status_of(msg: Message, value: Any, *, auto: bool) -> tuple[Any, Any, str]:
    fill, shape = "grey", "dot"
    text: Any = value if isinstance(value, str) else inspect(value)
    if isinstance(value, dict) and all(value.get(key) for key in ("fill", "shape", "text")):
        fill, shape, text = value["fill"], value["shape"], value["text"]
    if auto and "error" in msg:
        fill, text = "red", read(_object(msg["error"], "message"), "message")
    if auto and "status" in msg:
        status = _object(msg["status"], "fill")
        fill, shape = read(status, "fill") or "grey", read(status, "shape") or "ring"
        text = read(status, "text") or ""
    if text is UNDEFINED or text is None:
        kind = to_text(text)
        raise ThrownError(f"Cannot read properties of {kind} (reading 'length')", kind="TypeError")
    shown = to_text(text)
    return (
        fill,
        shape,
        shown if len(shown) <= MAX_STATUS_LENGTH else shown[:MAX_STATUS_LENGTH] + "...",
    )


def _object(value: Any, name: str) -> Any:
    if value is None:
        raise ThrownError(f"Cannot read properties of null (reading '{name}')", kind="TypeError")
    return value


def _counter(ctx: Context, *, shown: bool) -> Show | None:
    """Return a message counter. At high rates it updates only after 0.2 s without messages."""
    count, last = 0, ctx.now()
    timer: Timer | None = None
    ctx.status("blue", "ring", "0")
    if not shown:
        return None

    def write() -> None:
        ctx.status("blue", "ring", str(count))

    def show(msg: Message) -> None:
        nonlocal count, last, timer
        gap, last = ctx.now() - last, ctx.now()
        count += 1
        if gap > 0.1:
            write()
            return
        if timer is not None:
            timer.cancel()
        timer = ctx.after(0.2, write)

    return show
