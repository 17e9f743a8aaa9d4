"""The tcp request node: sends to a TCP server and waits for its answer."""

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field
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
    Timer,
    clone,
    config_field,
    text_field,
)
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._tcp import Connection, open_connection
from vgd_kernel.nodes.network._tcp_values import count_text, port_of, unescape
from vgd_kernel.nodes.network._tls import Tls, client_tls
from vgd_kernel.toolkit.js.values import called_text, parse_float, to_number, to_text
from vgd_kernel.toolkit.net.http import NetworkTimes
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.security.guard import Reach, guard_of, hosts_named
from vgd_kernel.toolkit.security.redaction import as_typed
from vgd_kernel.toolkit.values.well_formed import to_utf8

_ESCAPES = {"\\n": 10, "\\r": 13, "\\t": 9, "\\e": 27, "\\f": 12, "\\0": 0}

LAST_PORT = 65535
"""Ports are 16-bit numbers."""


class TcpRequest(Node):
    r"""Sends `msg.payload` to a TCP server and passes on the response.

    **Close** determines when the connection is closed and the response is sent:

    - **time**: a number of milliseconds after the first byte
    - **char**: when a given character arrives, such as `;`, `\n`, `0x0A`
    - **count**: after a number of bytes
    - **sit**: never. Data is sent as it arrives. Set `msg.reset` to true to close all connections,
      or to `host:port` to close one
    - **immed**: immediately, without waiting for a response

    `msg.host` and `msg.port` are used if they are not set here. The payload is a buffer or a
    string.

    With TLS, the server certificate is verified if the TLS configuration requires it. Node-RED's
    version of this node never verifies it, which lets an attacker read and modify the data.
    """

    spec = NodeSpec(
        type="tcp request",
        category="network",
        color="#C0C0C0",
        icon="link",
        reaches="network",
        guarded=True,
        shares="nothing",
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

    server: Text = text_field("", title="Server", description="Leave empty to use msg.host.")
    port: Text = text_field("", title="Port", description="Leave empty to use msg.port.")
    out: Literal["time", "char", "count", "sit", "immed"] = Field(default="time", title="Close")
    ret: Literal["buffer", "string"] = Field(default="buffer", title="Payload")
    splitc: Text = text_field(
        "0", title="After", description="A time in milliseconds, a character, or a number of bytes."
    )
    newline: Text = text_field(
        "", title="Delimiter", description="Splits text when the connection stays open."
    )
    trim: Flag = Field(default=False, title="Keep the delimiter")
    tls: Text = config_field("tls-config", title="TLS configuration")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        entry = {**raw, "out": raw.get("out") or "time", "ret": raw.get("ret") or "buffer"}
        entry["splitc"] = " " if raw.get("splitc") == " " else raw.get("splitc", "0")
        return entry

    def reach(self) -> Reach:
        """Return its host, unless messages name it."""
        return Reach(hosts=hosts_named(f"//{self.server}:{self.port}"))

    def start(self, ctx: Context) -> Receive:
        choices = ResponseOptions(
            mode="immed" if self._never() else self.out,
            limit=self._limit(),
            as_text=self.ret == "string",
            delimiter=unescape(self.newline),
            tail=unescape(self.newline) if self.trim else "",
        )
        tls = client_tls(ctx, self.tls, self.server)
        requests = Requests(ctx, choices, tls)
        own_port = port_of(self.port)
        recorder = recorder_of(ctx)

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
            if recorder:
                recorder.sent(f"tcp://{as_typed(host)}:{port}")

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


@dataclass(frozen=True, slots=True)
class ResponseOptions:
    """Settings for detecting the end of a response and converting it.

    Attributes:
        mode: ``time``, ``char``, ``count``, ``sit`` or ``immed``.
        limit: Milliseconds, the terminating byte, or a byte count.
        as_text: Output a string instead of a buffer.
        delimiter: Splits the text in ``sit`` mode.
        tail: Appended to each part.
    """

    mode: str
    limit: int
    as_text: bool
    delimiter: str
    tail: str


@dataclass(slots=True)
class _Client:
    first: Message
    last: Message
    waiting: deque[Message]
    connection: Connection | None = None
    connecting: bool = False
    answer: bytearray = field(default_factory=bytearray)
    text: str = ""
    timer: Timer | None = None


class Requests:
    def __init__(self, ctx: Context, choices: ResponseOptions, tls: Tls | None) -> None:
        self._ctx = ctx
        self._choices = choices
        self._tls = tls
        self._clients: dict[str, _Client] = {}
        self._last = ""
        times = ctx.service(NetworkTimes)
        self._timeout_s = times.socket_timeout_s
        self._max_waiting = times.tcp_message_queue_size
        ctx.on_close(self._close)

    def _close(self) -> None:
        for client in self._clients.values():
            if client.connection is not None:
                client.connection.abort()
        self._clients.clear()
        self._ctx.status()

    def reset(self, which: Any) -> None:
        """Close all connections, or the one to a host and port."""
        names = list(self._clients) if which is True else [which]
        for name in names:
            client = self._clients.pop(name, None) if isinstance(name, str) else None
            if client is not None and client.connection is not None:
                client.connection.abort()
        count = len(self._clients)
        self._ctx.status("green", "dot" if count else "ring", count_text(count))

    def send(self, msg: Message, host: str, port: int) -> None:
        """Send a message; connect when there is no connection yet."""
        name = f"{host}:{port}"
        if host and port and name not in self._clients:
            guard_of(self._ctx.service).check_host(host, port)
        if name != self._last:
            self._ctx.status()
            self._last = name
        client = self._clients.get(name)
        if client is None:
            client = self._clients[name] = _Client(msg, msg, deque(maxlen=self._max_waiting))
        client.waiting.append(msg)
        client.last = msg
        if client.connection is not None:
            self._write(client)
        elif not host or not port:
            self._ctx.log("Host and/or port not set", level="warn", msg=msg)
        elif not 0 <= port <= LAST_PORT:
            raise ThrownError(
                f"Port should be >= 0 and < 65536. Received type number ({port}).",
                kind="RangeError [ERR_SOCKET_BAD_PORT]",
                code="ERR_SOCKET_BAD_PORT",
            )
        elif not client.connecting:
            client.connecting = True
            client.first = msg
            endless = self._choices.mode == "sit"
            self._ctx.spawn(self._connect(name, client, host, port), source=endless)

    def _write(self, client: _Client) -> None:
        connection = client.connection
        while client.waiting and connection is not None:
            msg = client.waiting.popleft()
            if "payload" in msg:
                payload = msg["payload"]
                connection.write(to_utf8(payload) if isinstance(payload, str) else bytes(payload))
            self._ctx.done(msg)

    async def _connect(self, name: str, client: _Client, host: str, port: int) -> None:
        def opened(connection: Connection) -> None:
            client.connection, client.connecting = connection, False
            self._ctx.status("green", "dot", count_text(len(self._clients)))
            self._write(client)
            if self._choices.mode == "immed":
                connection.end()
                self._forget(name, client)

        def ended(connection: Connection) -> None:
            client.connection = None
            self._ctx.status("grey", "ring", "common.status.disconnected")

        def closed(connection: Connection, error: Exception | None) -> None:
            client.connection, client.connecting = None, False
            if error is not None:
                self._failed(name, client)

        def timed_out(connection: Connection) -> None:
            self._ctx.status("grey", "dot", "tcpin.errors.connect-timeout")

        new_connection = Connection(
            self._ctx.new_id(),
            opened=opened,
            data=lambda connection, data: self._take(name, client, data),
            ended=ended,
            closed=closed,
            timeout_s=self._timeout_s,
            timed_out=timed_out,
        )
        try:
            await open_connection(new_connection, host, port, self._tls)
            await new_connection.closed
        except OSError:
            client.connecting = False
            self._failed(name, client)
        finally:
            new_connection.abort()

    def _failed(self, name: str, client: _Client) -> None:
        self._ctx.status("red", "ring", "common.status.error")
        self._ctx.error(f"connect failed {name}", client.first)
        if self._clients.get(name) is client:
            del self._clients[name]

    def _forget(self, name: str, client: _Client) -> None:
        if self._clients.get(name) is client:
            del self._clients[name]
        self._ctx.status()

    # answers

    def _take(self, name: str, client: _Client, data: bytes) -> None:
        choices = self._choices
        if choices.mode == "sit":
            self._send_chunk(client, data)
            return
        if self._clients.get(name) is not client:
            return
        client.answer += data
        if choices.mode == "time":
            if client.timer is None:
                client.timer = self._ctx.after(
                    choices.limit / 1000, lambda: self._finish(name, client, len(client.answer))
                )
        elif choices.mode == "count":
            if len(client.answer) >= choices.limit:
                self._finish(name, client, max(1, choices.limit))
        elif choices.mode == "char":
            at = client.answer.find(choices.limit) if 0 <= choices.limit < 256 else -1
            if at >= 0:
                self._finish(name, client, at + 1)

    def _finish(self, name: str, client: _Client, length: int) -> None:
        if self._clients.get(name) is client:
            self._send_answer(client, bytes(client.answer[:length]))
            if client.connection is not None:
                client.connection.finish()
            self._forget(name, client)

    def _send_answer(self, client: _Client, data: bytes) -> None:
        msg = clone(client.last)
        msg["payload"] = data.decode("utf-8", "replace") if self._choices.as_text else data
        self._ctx.send(msg)

    def _send_chunk(self, client: _Client, data: bytes) -> None:
        choices = self._choices
        if not choices.as_text or not choices.delimiter:
            self._send_answer(client, data)
            return
        *lines, client.text = (client.text + data.decode("utf-8", "replace")).split(
            choices.delimiter
        )
        for line in lines:
            msg = clone(client.last)
            msg["payload"] = line + choices.tail
            self._ctx.send(msg)
