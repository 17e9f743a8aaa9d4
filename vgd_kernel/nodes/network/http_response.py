"""The http response node: answers an http in node's request, also with server-sent events."""

import math
import re
from collections.abc import Mapping, Sequence
from typing import Any

from pydantic import Field

from vgd_kernel.model import UNDEFINED, Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.fields import NumberText
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._express import ResponseBuilder, set_cookies
from vgd_kernel.nodes.network._headers import drop_unchanged
from vgd_kernel.toolkit.js.values import (
    is_number,
    parse_float,
    to_json_text,
    to_text,
    truthy,
    type_name,
)
from vgd_kernel.toolkit.llm.streaming import END, ERROR, TEXT, Piece, piece_of
from vgd_kernel.toolkit.net.http import HttpResponse, StreamedBody
from vgd_kernel.toolkit.values.well_formed import to_utf8

LAST_ANSWER_S = 5.0
"""Time for catch nodes to respond after an error, before a 500. Node-RED never responds."""

HEADERS = {
    "Content-Type": "text/event-stream; charset=utf-8",
    "Cache-Control": "no-store",
    "X-Accel-Buffering": "no",  # else nginx holds events back
}


class HttpResponseNode(Node):
    """Responds to a request from an **http in** node.

    - `msg.payload`: the response body. An object is sent as JSON
    - `msg.statusCode`: used if no status code is set here. The default is 200
    - `msg.headers`: added to the headers set here
    - `msg.cookies`: cookies to set: strings, or objects with `value`, `path`, `domain`, `expires`,
      `maxAge` (milliseconds), `httpOnly`, `secure`, `sameSite`; null clears a cookie

    The message must come from the http in node, or at least have its `msg.res`.

    A **streamed** response (`msg.piece`, as from a chat node that streams) is sent as server-sent
    events with JSON data: text chunks as unnamed events, then `end` with the complete response, or
    `error`. When the client disconnects, processing of its message is canceled.
    """

    spec = NodeSpec(
        type="http response",
        category="network",
        color="#E7E7AE",
        icon="globe",
        reaches="nothing",
        shares="nothing",
        outputs=0,
        align_right=True,
        tags=("server", "rest", "api", "answer"),
        best_for=("respond to webhook",),
        form={
            "statusCode": hint(description="Leave empty to use msg.statusCode, or 200."),
            "headers": hint(widget="pairs"),
        },
        labels=(Label("http ({statusCode})"), Label("http")),
    )

    statusCode: NumberText = text_field("", title="Status code")  # noqa: N815 - Node-RED's name
    headers: dict[str, Any] = Field(default_factory=dict, title="Headers")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill headers that older entries lack."""
        return {**raw, "headers": raw.get("headers") or {}}

    def start(self, ctx: Context) -> Receive:
        own_status, streams = _status(self.statusCode), EventStreams(ctx)

        def answer(msg: Message, response: HttpResponse) -> None:
            builder: ResponseBuilder = response.draft or ResponseBuilder(response.request)
            drop_unchanged(msg)
            for name, value in self.headers.items():
                builder.set(name, value)
            msg_headers = msg.get("headers")
            if isinstance(msg_headers, dict):
                for name, value in msg_headers.items():
                    if name not in self.headers:
                        builder.set(name, value)
            set_cookies(builder, msg.get("cookies"))
            builder.status = own_status or _status(msg.get("statusCode", "")) or 200
            if not 100 <= builder.status <= 999:
                code = "ERR_HTTP_INVALID_STATUS_CODE"
                text = f"Invalid status code: {builder.status}"
                raise ThrownError(text, kind=f"RangeError [{code}]", code=code)
            if "piece" in msg and piece_of(msg):
                streams.begin(msg, response, builder.status, builder.headers())
                return
            payload = msg.get("payload", UNDEFINED)
            if is_number(payload):
                payload = msg["payload"] = to_text(payload)
            builder.write(payload)
            response.answer(builder.status, builder.headers(), builder.body)

        def receive(msg: Message) -> None:
            response = msg.get("res")
            if not isinstance(response, HttpResponse):
                if truthy(response):
                    first = _first_called(msg, own=bool(self.headers))
                    text = f"Cannot read properties of undefined (reading '{first}')"
                    raise ThrownError(text, kind="TypeError")
                ctx.log("No response object", level="warn", msg=msg)
                return
            try:
                if response.stream is None:
                    answer(msg, response)
                if response.stream is not None:
                    streams.write(response.stream, piece_of(msg), msg.get("payload"))
            except Exception:
                ctx.after(LAST_ANSWER_S, _send_fallback_error, response)
                raise

        return receive


def _send_fallback_error(response: HttpResponse) -> None:
    """Send a 500 after a failed response, unless a catch node has led to another response."""
    if not response.is_answered:
        kind = ("Content-Type", "text/plain; charset=utf-8")
        response.answer(500, (kind,), b"Internal Server Error: the flow's answer cannot be sent")


def _status(value: Any) -> int:
    number = parse_float(to_text(value))
    return 0 if math.isnan(number) else int(number)


def _first_called(msg: Message, *, own: bool) -> str:
    """Return the name of the first Express response method that Node-RED calls for a message."""
    payload = msg.get("payload", UNDEFINED)
    if own or msg.get("headers"):
        return "set"
    for value in (msg.get("cookies") or {}).values():
        gone = value is None or (isinstance(value, dict) and value.get("value", "") is None)
        return "clearCookie" if gone else "cookie"
    return "status" if type_name(payload) == "object" else "get"


# Streamed responses as server-sent events (WHATWG HTML, 9.2).
#
# Event data is always JSON, so a line break cannot end an event. Text chunks are unnamed events,
# which ``EventSource.onmessage`` receives. Other chunks are named after their kind.


class EventStreams:
    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._open: set[StreamedBody] = set()
        ctx.on_close(self._close)

    def begin(
        self, msg: Message, response: HttpResponse, status: int, headers: Sequence[tuple[str, str]]
    ) -> None:
        """Send the headers. If the client disconnects, its message is canceled."""
        own = {name.lower() for name in HEADERS} | {"content-length"}
        others = [pair for pair in headers if pair[0].lower() not in own]
        body, msgid = StreamedBody(), str(msg.get("_msgid", ""))

        def abandoned() -> None:
            self._open.discard(body)
            self._ctx.cancel(msgid)

        body.on_abandon = abandoned
        response.answer(status, [*others, *HEADERS.items()], body)
        if not body.has_ended:
            self._open.add(body)

    def write(self, body: StreamedBody, piece: Piece | None, payload: Any) -> None:
        """Send a chunk. Any other message, such as one from a catch node, ends the stream."""
        is_last = piece is None or piece.is_last
        body.write(event(piece.kind if piece else END, payload), is_last=is_last)
        if is_last:
            self._open.discard(body)

    def _close(self) -> None:
        while self._open:
            self._open.pop().write(event(ERROR, "the flow was stopped"), is_last=True)


def event(kind: str, payload: Any) -> bytes:
    r"""Encode one server-sent event.

    >>> event("text", "a\nb"), event("end", {"n": 1})
    (b'data: "a\\nb"\n\n', b'event: end\ndata: {"n":1}\n\n')
    """
    name = "" if kind == TEXT else "event: " + re.sub(r"[\r\n]", " ", kind) + "\n"
    data = to_json_text(None if payload is UNDEFINED else payload)
    return to_utf8(f"{name}data: {data}\n\n")
