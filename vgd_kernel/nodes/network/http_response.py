"""The http response node: answers a request that an http in node took."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from pydantic import Field

from vgd_kernel.model import UNDEFINED, Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.fields import NumberText
from vgd_kernel.model.form import hint
from vgd_kernel.model.javascript_values import (
    is_number,
    parse_float,
    to_text,
    truthy,
    type_name,
)
from vgd_kernel.model.network import HttpResponse
from vgd_kernel.model.pieces import piece_of
from vgd_kernel.nodes.network._headers import drop_unchanged
from vgd_kernel.nodes.network._http_answer import Answer, set_cookies
from vgd_kernel.nodes.network._http_events import EventStreams

LAST_ANSWER_S = 5.0
"""How long a flow has after an error to answer by its catch nodes, before the client gets a 500.

Node-RED leaves the client waiting.
"""


class HttpResponseNode(Node):
    """Responds to a request from an **http in** node.

    - `msg.payload`: the body; an object becomes JSON
    - `msg.statusCode`: if none is set here; otherwise 200
    - `msg.headers`: headers in addition to those set here
    - `msg.cookies`: cookies to set: strings, or objects with `value`, `path`, `domain`, `expires`,
      `maxAge` (milliseconds), `httpOnly`, `secure`, `sameSite`; null clears a cookie

    The message must come from the http in node, or at least have its `msg.res`.

    An answer that comes **in pieces** (`msg.piece`, as from a chat node that streams) is sent as
    server-sent events with JSON data: texts as unnamed events, then `end` with the whole answer, or
    `error`. When the client leaves, the work on its message is given up.
    """

    spec = NodeSpec(
        type="http response",
        category="network",
        color="#E7E7AE",
        icon="globe",
        outputs=0,
        align_right=True,
        tags=("server", "rest", "api", "answer"),
        form={
            "statusCode": hint(description="Empty: msg.statusCode, or 200."),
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
        """Read the status code once."""
        own_status, streams = _status(self.statusCode), EventStreams(ctx)

        def answer(msg: Message, response: HttpResponse) -> None:
            made: Answer = response.draft or Answer(response.request)
            drop_unchanged(msg)
            for name, value in self.headers.items():
                made.set(name, value)
            given = msg.get("headers")
            for name, value in given.items() if isinstance(given, dict) else ():
                if name not in self.headers:
                    made.set(name, value)
            set_cookies(made, msg.get("cookies"))
            made.status = own_status or _status(msg.get("statusCode", "")) or 200
            if not 100 <= made.status <= 999:
                code = "ERR_HTTP_INVALID_STATUS_CODE"
                text = f"Invalid status code: {made.status}"
                raise ThrownError(text, kind=f"RangeError [{code}]", code=code)
            if "piece" in msg and piece_of(msg):
                streams.begin(msg, response, made.status, made.headers())
                return
            payload = msg.get("payload", UNDEFINED)
            if is_number(payload):
                payload = msg["payload"] = to_text(payload)
            made.write(payload)
            response.answer(made.status, made.headers(), made.body)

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
                ctx.after(LAST_ANSWER_S, _answer_at_last, response)
                raise

        return receive


def _answer_at_last(response: HttpResponse) -> None:
    """Answer a request whose answer could not be made; a catch node may have led to another one."""
    if not response.is_answered:
        kind = ("Content-Type", "text/plain; charset=utf-8")
        response.answer(500, (kind,), b"Internal Server Error: the flow's answer cannot be sent")


def _status(value: Any) -> int:
    number = parse_float(to_text(value))
    return 0 if math.isnan(number) else int(number)


def _first_called(msg: Message, *, own: bool) -> str:
    """Return the function of Express that Node-RED calls first for a message."""
    payload = msg.get("payload", UNDEFINED)
    if own or msg.get("headers"):
        return "set"
    for value in (msg.get("cookies") or {}).values():
        gone = value is None or (isinstance(value, dict) and value.get("value", "") is None)
        return "clearCookie" if gone else "cookie"
    return "status" if type_name(payload) == "object" else "get"


__all__ = ("HttpResponseNode",)
