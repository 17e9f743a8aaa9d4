"""Applies the messages, statuses, errors and logs from Node.js nodes to the Python run."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, get_args
from weakref import WeakKeyDictionary

from vgd_kernel.model.catalog.community import RunView
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import UNDEFINED, Message
from vgd_kernel.services.nodejs.process import Handlers
from vgd_kernel.toolkit.js.kinds import ObjectValue
from vgd_kernel.toolkit.js.values import to_json_text, to_text
from vgd_kernel.toolkit.net.http import Body, HttpRequest, HttpResponse
from vgd_kernel.toolkit.runtime.platform_context import PlatformContext
from vgd_kernel.toolkit.telemetry.events import LoggedValue, LogLevel, StatusFill, StatusShape

_FILLS: dict[str, StatusFill] = {"gray": "grey", **{fill: fill for fill in get_args(StatusFill)}}
_SHAPES = get_args(StatusShape)
_LIVE: WeakKeyDictionary[HttpResponse, ObjectValue] = WeakKeyDictionary()
"""The Node.js response objects, keyed by their Python proxies."""


class NodeJsError(FlowError):
    """An error that a community node has reported.

    Attributes:
        code: Its ``code`` in JavaScript, such as ``ECONNREFUSED``.
        logged_value: The object that a function passed to ``node.error``, if any.
    """

    def __init__(self, text: str, code: Any = "", logged_value: Any = None) -> None:
        super().__init__(text)
        self.code, self.logged_value = code, logged_value


class Reports:
    """The handlers for calls from Node.js."""

    def __init__(
        self,
        view: RunView,
        context: Callable[[str], PlatformContext | None],
        notify: Callable[..., None],
    ) -> None:
        """``context`` looks up a node's context by ID, and ``notify`` calls Node.js."""
        self._view, self._context, self._notify = view, context, notify
        self._routing = ("", "")

    def handlers(self) -> Handlers:
        return {
            "error": self._error,
            "done": partial(self._routed, "complete", self._done),
            "status": partial(self._routed, "status", self._status),
            "caught": partial(self._routed, "error", self._error),
            "log": self._log,
            "env": self._view.env,
            "respond": HttpResponse.answer,
            "handle": lambda id, msg: self._view.handle(id, self._message(msg)),
            "give": self._give,
            "seen": self._view.count,
            "counts": self._counts,
            "json": to_json_text,
        }

    def _routed(self, kind: str, report: Callable[..., None], id: str, *arguments: Any) -> None:
        """Apply a report that Node.js has already passed to its catch, status or complete nodes."""
        self._routing = kind, id
        try:
            report(id, *arguments)
        finally:
            self._routing = "", ""

    def forward(self, listener: PlatformContext, kind: str, msg: Message) -> None:
        """Emit a Python node's report from a catch, status or complete node in Node.js."""
        source = msg[kind].get("source", {}) if isinstance(msg.get(kind), dict) else {}
        if self._routing != (kind, source.get("id")):
            listener.send(msg)

    def _give(self, id: str, msg: Message) -> None:
        self._view.count(id, -1, 1)
        self.deliver("", id, msg)

    def deliver(self, sender: str, id: str, msg: Message) -> None:
        self._view.deliver(sender, id, self._message(msg))

    def _counts(self, counts: list[tuple[str, int, int]]) -> None:
        for each in counts:
            self._view.count(*each)

    def send(self, id: str, port: int, msg: Message) -> None:
        ctx = self._context(id)
        if ctx is not None and port < len(ctx.outputs) and isinstance(msg, dict):
            ctx.outputs[port](self._message(msg))
            ctx.has_room  # noqa: B018 - asking makes the engine count what is queued

    def _error(self, id: str, text: str, code: Any, msg: Message, details: dict[str, Any]) -> None:
        if (ctx := self._context(id)) is not None:
            message = self._message(msg) if isinstance(msg, dict) else {}
            error = NodeJsError(text, code)
            vars(error).update(details)  # its stack, cause and value
            ctx.error(error, message)

    def _done(self, id: str, msg: Message) -> None:
        if (ctx := self._context(id)) is not None:
            ctx.done(self._message(msg))

    def _status(self, id: str, status: dict[str, Any], words: str) -> None:
        if (ctx := self._context(id)) is not None:
            fill, shape, text = (status.pop(key, UNDEFINED) for key in ("fill", "shape", "text"))
            if words:  # users see the translation; status nodes get the key, as in Node-RED
                status["text"], text = text, words
            ctx.status(
                _FILLS.get(to_text(fill), ""),
                shape if shape in _SHAPES else "",
                "" if text is UNDEFINED or text is None else to_text(text),
                details=status,
            )

    def _log(self, id: str, level: LogLevel, text: str, value: Any = None) -> None:
        ctx = self._context(id)
        if ctx is None:
            self._view.log(level, text)
        elif level == "error":
            ctx.error(text if value is None else NodeJsError(text, logged_value=value))
        else:
            ctx.log(LoggedValue.of(text, value), level=level)

    def _message(self, msg: Message) -> Message:
        """Return a plain message whose HTTP request Python's core nodes can respond to."""
        if type(msg) is not dict:
            msg = dict(msg)
        response = msg.get("res")
        if type(response) is ObjectValue and response.name == "ServerResponse":
            request = msg["req"] = HttpRequest(msg.get("req") or {})
            msg["res"] = HttpResponse(request, lambda *answer: self._respond(response, *answer))
            _LIVE[msg["res"]] = response
        return msg

    def _respond(
        self, response: ObjectValue, status: int, headers: Sequence[tuple[str, str]], body: Body
    ) -> bool:
        if isinstance(body, bytes):
            self._notify("respond", response, status, list(headers), body, True)
            return True

        def write() -> None:
            self._notify("respond", response, 0, [], body.take(), body.has_ended)

        self._notify("respond", response, status, list(headers), body.take(), body.has_ended)
        body.on_change = write
        return True


def with_live_parts(msg: Message) -> Message:
    """Return a message for Node.js, with its original request and response restored."""
    response = msg.get("res")
    if isinstance(response, HttpResponse) and response in _LIVE:
        return {**msg, "req": None, "res": _LIVE[response]}
    return msg
