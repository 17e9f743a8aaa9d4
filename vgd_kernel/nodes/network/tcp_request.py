"""The tcp request node: sends to a TCP server and waits for its answer."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    config_field,
    text_field,
)
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.js.values import called_text, parse_float, to_number, to_text
from vgd_kernel.nodes.network._tcp_requests import Choices, Requests
from vgd_kernel.nodes.network._tcp_values import port_of, unescape
from vgd_kernel.nodes.network._tls import client_tls

_ESCAPES = {"\\n": 10, "\\r": 13, "\\t": 9, "\\e": 27, "\\f": 12, "\\0": 0}


class TcpRequest(Node):
    r"""Sends `msg.payload` to a TCP server and passes on the response.

    The connection is closed and the response is sent:

    - **time**: a number of milliseconds after the first byte
    - **char**: when a character arrives: `;`, `\n`, `0x0A`
    - **count**: after a number of bytes
    - **sit**: never; data is sent as it arrives. `msg.reset` true closes all connections,
      `host:port` only that one
    - **immed**: immediately, without waiting for a response

    `msg.host` and `msg.port` are used if the node has none. Payload: buffer or text.

    With TLS, the server's certificate is checked if the configuration says so. Node-RED never
    checks it in this node, so that others could read and change the data.
    """

    spec = NodeSpec(
        type="tcp request",
        category="network",
        color="#C0C0C0",
        icon="link",
        tags=("socket", "client"),
        form={
            "server": hint(),
            "port": hint(),
            "out": hint(
                labels={
                    "time": "after a fixed time",
                    "char": "when a character arrives",
                    "count": "after a number of bytes",
                    "sit": "never: keep the connection open",
                    "immed": "immediately: do not wait for a response",
                }
            ),
            "splitc": hint(when={"out": ["time", "char", "count"]}),
            "ret": hint(labels={"buffer": "Buffer", "string": "Text"}),
            "newline": hint(when={"out": ["sit"], "ret": ["string"]}),
            "trim": hint(when={"out": ["sit"], "ret": ["string"]}),
            "tls": hint("TLS", ""),
        },
        labels=(Label("tcp:{server}:{port}"), Label("tcp:{port}")),
    )
    defers_done: ClassVar[bool] = True

    server: Text = text_field("", title="Server", description="Empty: msg.host.")
    port: Text = text_field("", title="Port", description="Empty: msg.port.")
    out: Literal["time", "char", "count", "sit", "immed"] = Field(default="time", title="Close")
    ret: Literal["buffer", "string"] = Field(default="buffer", title="Payload")
    splitc: Text = text_field("0", title="After", description="Milliseconds, character or bytes.")
    newline: Text = text_field(
        "", title="Delimiter", description="Splits text when the connection stays open."
    )
    trim: Flag = Field(default=False, title="Keep the delimiter")
    tls: Text = config_field("tls-config", title="TLS configuration")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill what older entries lack."""
        entry = {**raw, "out": raw.get("out") or "time", "ret": raw.get("ret") or "buffer"}
        entry["splitc"] = " " if raw.get("splitc") == " " else raw.get("splitc", "0")
        return entry

    def start(self, ctx: Context) -> Receive:
        """Resolve when an answer is complete."""
        choices = Choices(
            mode="immed" if self._never() else self.out,
            limit=self._limit(),
            as_text=self.ret == "string",
            delimiter=unescape(self.newline),
            tail=unescape(self.newline) if self.trim else "",
        )
        tls = client_tls(ctx, self.tls, self.server)
        requests = Requests(ctx, choices, tls)
        own_port = port_of(self.port)

        def receive(msg: Message) -> None:
            if "payload" in msg and not isinstance(msg["payload"], (bytes, bytearray)):
                msg["payload"] = called_text(msg["payload"])
            host = self.server or to_text(msg.get("host") or "")
            port = own_port or port_of(to_text(msg.get("port") or ""))
            if self.out == "sit" and msg.get("reset", UNDEFINED):
                requests.reset(msg["reset"])
                if "payload" not in msg:
                    return
            requests.send(msg, host, port)

        return receive

    def _never(self) -> bool:
        return self.out == "immed" or (self.out == "time" and self._limit() < 0)

    def _limit(self) -> int:
        if self.out != "char":
            number = to_number(self.splitc)
            return int(number) if number == number else 0
        if self.splitc in _ESCAPES:
            return _ESCAPES[self.splitc]
        if self.splitc.startswith("\\"):
            number = parse_float(self.splitc[1:])
            return int(number) if number == number else -1
        if self.splitc.startswith("0x"):
            return int(to_number(self.splitc))
        return ord(self.splitc[0]) if self.splitc else -1


__all__ = ("TcpRequest",)
