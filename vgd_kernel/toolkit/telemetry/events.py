"""The events that a run emits: statuses, debug messages, log records and displayed output.

Events are sent to the canvas, the server and logs. They are frozen, and ``json.dumps`` accepts the
result of their ``to_json`` regardless of what a message contains.
"""

from collections.abc import Mapping
from dataclasses import field
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.node_names import display_name
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import SHARED_KEYS, UNDEFINED
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.security.redaction import in_code, redact, without
from vgd_kernel.toolkit.telemetry.tracing import TRACE_KEY, TraceContext
from vgd_kernel.toolkit.values.serialize import Numbers, to_jsonable
from vgd_kernel.toolkit.values.table_values import with_row_labels

StatusFill = Literal["", "red", "green", "yellow", "blue", "grey"]
StatusShape = Literal["", "dot", "ring"]
LogLevel = Literal["debug", "info", "warn", "error"]

REPORT_MIME = "application/vnd.vgd.report+json"
"""MIME type of the display that points to a page: ``{"path": …, "name": …, "title": …}``."""


@dataclass(frozen=True, slots=True)
class Origin:
    """The message that caused an event. Empty if there was none.

    Attributes:
        cause: The ID of the message that the node was handling.
        trace: The ID of its trace, which is also passed to the services called for it.
    """

    cause: str = ""
    trace: str = ""

    @classmethod
    def of(cls, msg: Mapping[str, Any] | None) -> Origin:
        """Return the origin of events that a message causes."""
        if msg is None or not msg.get("_msgid"):
            return cls()
        return cls(str(msg["_msgid"]), TraceContext.of(msg).trace_id)

    def to_json(self) -> dict[str, str]:
        return {"cause": self.cause, "trace": self.trace} if self.cause else {}


@dataclass(frozen=True, slots=True)
class StatusChanged:
    """A node set its status. If fill, shape and text are empty, the status is cleared.

    Attributes:
        time_s: Wall-clock time in seconds since the epoch.
        details: Additional keys for status nodes.
        origin: The cause, which is known only while the run is traced.
    """

    node: str
    fill: StatusFill
    shape: StatusShape
    text: str
    time_s: float
    details: Mapping[str, Any] = field(default_factory=dict)
    origin: Origin = field(default=Origin(), compare=False)

    def to_json(self) -> dict[str, Any]:
        return {
            "kind": "status",
            "node": self.node,
            "fill": self.fill,
            "shape": self.shape,
            "text": shown_status(self.text),
            "time": self.time_s,
            **self.origin.to_json(),
        }


@dataclass(frozen=True, slots=True)
class DebugMessage:
    """A message reached a debug node.

    Attributes:
        name: Its name, for display.
        msg: The whole message as it arrived (owned by the receiver of the event).
        value: What the node was asked to show: the property, the expression, or the message.
        property: Name of what ``value`` is: ``payload``, ``msg`` for all of it, or the expression.
        time_s: Wall-clock time in seconds since the epoch.
    """

    node: str
    name: str
    msg: dict[str, Any]
    value: Any
    property: str
    time_s: float

    def to_json(self, *, strict: bool = False, numbers: Numbers = "null") -> dict[str, Any]:
        """Return a JSON object with ``kind: debug``. ``numbers`` is the form of NaN and infinity.

        Raises:
            MessageError: With ``strict``, if a value has no JSON form.
        """
        return {
            "kind": "debug",
            "node": self.node,
            "name": self.name,
            "msg": to_jsonable(self.msg, strict=strict, numbers=numbers),
            "value": to_jsonable(self.value, strict=strict, numbers=numbers),
            **(
                {"labeled": to_jsonable(labeled, strict=strict, numbers=numbers)}
                if (labeled := with_row_labels(self.value)) is not self.value
                else {}
            ),
            "property": self.property,
            "time": self.time_s,
            **(Origin.of(self.msg).to_json() if TRACE_KEY in self.msg else {}),
        }

    def check_shown(self, *, whole: bool = False) -> None:
        """Raise `MessageError` if the shown value, or the ``whole`` message, has no JSON form.

        The HTTP request and response of a message are not data, and are exempt.
        """
        shown = self.msg if whole or self.property == "msg" else {self.property: self.value}
        to_jsonable({key: shown[key] for key in shown if key not in SHARED_KEYS}, strict="python")


class LoggedValue(str):
    """The text of a logged object, with the object itself for panels that can inspect it."""

    value: Any

    @classmethod
    def of(cls, text: str, value: Any = None) -> str:
        """Return a text that carries a value; without a value, the plain text."""
        if value is None:
            return text
        (logged := cls(text)).value = value
        return logged


@dataclass(frozen=True, slots=True)
class LogRecord:
    """A log line of a node or a run. Those at level ``error`` reached no catch node.

    Attributes:
        node: The node ID, or empty for the run itself.
        msgid: The ``_msgid`` of the message that was being handled, if any.
        time_s: Wall-clock time in seconds since the epoch.
        origin: The cause, even if the node did not pass a message.
        name: The node's display name, or empty for the run itself.
        is_partial: The error concerns one item, and work on the message continues.
        value: The object that a function logged, if any. ``text`` describes it.
    """

    level: LogLevel
    node: str
    text: str
    msgid: str
    time_s: float
    origin: Origin = field(default=Origin(), compare=False)
    name: str = field(default="", compare=False)
    is_partial: bool = field(default=False, compare=False, repr=False)
    value: Any = field(default=None, compare=False, repr=False)

    def __post_init__(self) -> None:
        text = without(redact(self.text), in_code.copy())
        if isinstance(self.text, LoggedValue) and text == self.text:  # it shows no secret
            object.__setattr__(self, "value", self.text.value)
        object.__setattr__(self, "text", str(text))

    def to_json(self) -> dict[str, Any]:
        return {
            "kind": "log",
            "level": self.level,
            "node": self.node,
            "text": redact(self.text),
            **({"name": self.name} if self.name not in ("", self.node) else {}),
            "msgid": self.msgid,
            "time": self.time_s,
            **self.origin.to_json(),
        }


@dataclass(frozen=True, slots=True)
class Displayed:
    """A node displays a Jupyter MIME bundle next to itself.

    Attributes:
        bundle: MIME type to data; for Plotly ``application/vnd.plotly.v1+json``.
        time_s: Wall-clock time in seconds since the epoch.
    """

    node: str
    bundle: dict[str, Any] = field(default_factory=dict)
    time_s: float = 0.0

    def to_json(self) -> dict[str, Any]:
        return {
            "kind": "display",
            "node": self.node,
            "bundle": to_jsonable(self.bundle),
            "time": self.time_s,
        }


@dataclass(frozen=True, slots=True)
class BreakpointHit:
    """A message is held at a breakpoint.

    Attributes:
        node: Id of the node before which it is held.
        source: Id of the node at the start of the wire; empty when the node has the breakpoint.
        port: Number of the output at the start of the wire.
        held: Number of the held message, for the debugger.
        msg: The message (owned by the receiver of the event).
        time_s: Wall-clock time in seconds since the epoch.
    """

    node: str
    source: str
    port: int
    held: int
    msg: dict[str, Any]
    time_s: float

    def to_json(self) -> dict[str, Any]:
        return {
            "kind": "breakpoint",
            "node": self.node,
            "source": self.source,
            "port": self.port,
            "held": self.held,
            "msg": to_jsonable(self.msg),
            "time": self.time_s,
        }


Event = StatusChanged | DebugMessage | LogRecord | Displayed | BreakpointHit


def to_records(event: Event, *, numbers: Numbers = "null") -> list[dict[str, Any]]:
    """Return an event as JSON objects for a journal or a canvas.

    A debug message whose shown value has no JSON form is followed by an error in the log that
    names the node, the path and the Python type; the message itself shows their ``repr``.
    """
    if not isinstance(event, DebugMessage):
        return [event.to_json()]
    record = event.to_json(numbers=numbers)
    try:
        event.check_shown()
    except MessageError as error:
        msgid = str(event.msg.get("_msgid", ""))
        name = display_name(event.node, event.name, "debug")
        lost = LogRecord("error", event.node, str(error), msgid, event.time_s, name=name)
        return [record, lost.to_json()]
    return [record]


_WORDS = {
    "common.notification.errors.no-response": "no response from server",
    "common.status.connected": "connected",
    "common.status.connecting": "connecting",
    "common.status.disconnected": "disconnected",
    "common.status.error": "error",
    "common.status.not-connected": "not connected",
    "common.status.ok": "OK",
    "httpin.errors.invalid-transport": "non-http transport requested",
    "httpin.status.requesting": "requesting",
    "tcpin.errors.connect-timeout": "connect timeout",
}


def shown_status(text: str) -> str:
    """Return a status text for display, with secrets redacted.

    Node-RED's nodes set keys of its message catalog as their status. Status nodes get the key, so
    that flows can compare it, and users see the translation.

    >>> shown_status("node-red:common.status.connected"), shown_status("3 of 4")
    ('connected', '3 of 4')
    """
    return _WORDS.get(text.removeprefix("node-red:"), redact(text))


def status_arguments(status: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments of ``ctx.status`` for a status object from a flow.

    Other keys and empty values are passed to status nodes unchanged. Undefined values are dropped.
    If the keys are in another order than the arguments, the details have them all, in that order.

    >>> status_arguments({"fill": "red", "text": 5, "level": 2, "shape": UNDEFINED})
    {'fill': 'red', 'text': '5', 'details': {'level': 2}}
    """
    status = {key: item for key, item in status.items() if item is not UNDEFINED}
    named = {
        key: to_text(status[key])
        for key in ("fill", "shape", "text")
        if status.get(key) is not None and status[key] != ""
    }
    others = {key: item for key, item in status.items() if key not in named}
    return {**named, "details": others if [*named, *others] == list(status) else status | named}
