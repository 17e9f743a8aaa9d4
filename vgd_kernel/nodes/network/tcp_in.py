"""The tcp in node: messages from TCP connections."""

import base64
import codecs
from collections.abc import Callable, Mapping
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.model import (
    ByField,
    Context,
    Message,
    Node,
    NodeSpec,
    config_field,
    text_field,
)
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._tcp import Connection, Server, TcpClient, pool_of
from vgd_kernel.nodes.network._tcp_values import (
    BYTES_LABELS,
    TCP_LABELS,
    count_text,
    port_of,
    unescape,
)
from vgd_kernel.nodes.network._tls import client_tls, server_tls
from vgd_kernel.toolkit.security.guard import Reach, hosts_named


class TcpIn(Node):
    """Receives data over TCP, as a server or as a client.

    - **Listen on a port** accepts connections on all addresses. **Connect to a host** reconnects
      automatically when the connection closes
    - **Output**: *stream* sends data as it arrives, splitting text at the delimiter. *single* sends
      all the data when the other side closes the connection
    - `msg.payload`: a buffer, string or base64 string; `msg.ip`, `msg.port`: the client's address,
      in server mode
    - `msg._session`: a **tcp out** node in reply mode uses it to find the connection
    """

    spec = NodeSpec(
        type="tcp in",
        category="network",
        color="#C0C0C0",
        icon="link",
        reaches="network",
        guarded=True,
        shares="sockets",
        inputs=0,
        gives={
            "payload": ByField(
                "datatype", {"utf8": ("string",), "buffer": ("buffer",), "base64": ("string",)}
            )
        },
        tags=("socket", "server", "client"),
        form={
            "server": hint(labels={"server": "Listen on a port", "client": "Connect to a host"}),
            "host": hint(description="", when={"server": ["client"]}),
            "port": hint(),
            "datamode": hint(labels={"stream": "a stream of", "single": "one"}),
            "datatype": hint(labels=BYTES_LABELS),
            "newline": hint(when={"datamode": ["stream"], "datatype": ["utf8"]}),
            "trim": hint(when={"datamode": ["stream"], "datatype": ["utf8"]}),
            "topic": hint(),
            "tls": hint("TLS", ""),
            "base64": hint(widget="hidden"),
        },
        labels=TCP_LABELS,
    )

    server: Literal["server", "client"] = Field(default="server", title="Type")
    host: Text = text_field("", title="Host", description="Used when connecting to a host.")
    port: Text = text_field("", title="Port")
    datamode: Literal["stream", "single"] = Field(default="stream", title="Output")
    datatype: Literal["buffer", "utf8", "base64"] = Field(default="buffer", title="Payload")
    newline: Text = text_field("", title="Delimiter", description="Optional. For example, \\n.")
    topic: Text | None = text_field("", title="Topic")
    trim: Flag = Field(default=False, title="Keep the delimiter")
    base64: Flag = Field(default=False, title="Base64 (legacy)")
    tls: Text = config_field("tls-config", title="TLS configuration")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        entry = {"topic": None, **raw}
        server = entry.get("server", "server")
        entry["server"] = "server" if server is True or server == "server" else "client"
        entry["datamode"] = "single" if entry.get("datamode") == "single" else "stream"
        entry["datatype"] = entry.get("datatype") or "buffer"
        return entry

    def reach(self) -> Reach:
        """Return the host of a client."""
        if self.server == "server":
            return Reach(unguarded="listens on a port")
        return Reach(hosts=hosts_named(f"//{self.host}:{self.port}"))

    def start(self, ctx: Context) -> None:
        if self.server == "server":
            self._serve(ctx)
        else:
            self._connect(ctx)

    def _framer(self, ctx: Context, connection: Connection) -> Framer:
        single, of_server = self.datamode == "single", self.server == "server"

        def send(payload: Any, rest: bool) -> None:
            named = {} if self.topic is None else {"topic": self.topic}
            msg: Message = {**named, "payload": payload}
            if of_server and (single or not rest):
                msg["ip"], msg["port"] = connection.peer
            msg["_session"] = {"type": "tcp", "id": connection.id}
            msg["_msgid"] = ctx.new_id()
            ctx.send(msg)

        return Framer(
            send,
            kind=self.datatype,
            single=single,
            delimiter=unescape(self.newline),
            keep_delimiter=self.trim,
            lines_of_base64=of_server,
        )

    def _connect(self, ctx: Context) -> None:
        framers: dict[str, Framer] = {}

        def opened(connection: Connection) -> None:
            framers.clear()
            framers[connection.id] = self._framer(ctx, connection)

        def ended(connection: Connection) -> None:
            client.quick = framers[connection.id].end()

        client = TcpClient(
            ctx,
            self.host,
            port_of(self.port),
            client_tls(ctx, self.tls, self.host),
            opened=opened,
            data=lambda connection, data: framers[connection.id].feed(data),
            ended=ended,
            pooled=True,
            is_source=True,
        )

    def _serve(self, ctx: Context) -> None:
        pool, own = pool_of(ctx), dict[str, Framer]()

        def show(connection: Connection, event: str) -> None:
            session = {"type": "tcp", "id": connection.id}
            ip, port = connection.peer
            details = {"event": event, "ip": ip, "port": port, "_session": session}
            ctx.status(text=count_text(len(own)), details=details)

        def opened(connection: Connection) -> None:
            pool[connection.id] = connection
            own[connection.id] = self._framer(ctx, connection)
            show(connection, "connect")

        def closed(connection: Connection, error: Exception | None) -> None:
            pool.pop(connection.id, None)
            own.pop(connection.id, None)
            if error is not None:
                ctx.log(str(error))
            show(connection, "disconnect")

        def ended(connection: Connection) -> None:
            own[connection.id].end()

        Server(
            ctx,
            port_of(self.port),
            opened=opened,
            data=lambda connection, data: own[connection.id].feed(data),
            ended=ended,
            closed=closed,
        ).listen(server_tls(ctx, self.tls))


class Framer:
    """Splits a connection's byte stream into payloads."""

    def __init__(
        self,
        send: Callable[[Any, bool], None],
        *,
        kind: str,
        single: bool,
        delimiter: str,
        keep_delimiter: bool,
        lines_of_base64: bool,
    ) -> None:
        """``send`` gets each payload, and whether it is the remainder at the end of the stream."""
        self._send = send
        self._kind = kind
        self._single = single
        self._delimiter = delimiter if kind == "utf8" or lines_of_base64 else ""
        self._tail = delimiter if keep_delimiter else ""
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._bytes = bytearray()
        self._text = ""

    def feed(self, data: bytes) -> None:
        if self._kind == "buffer":
            if self._single:
                self._bytes += data
            else:
                self._send(data, False)
            return
        text = (
            base64.b64encode(data).decode()
            if self._kind == "base64"
            else self._decoder.decode(data)
        )
        if self._single:
            self._text += text
        elif self._delimiter and self._kind != "buffer":
            *lines, self._text = (self._text + text).split(self._delimiter)
            for line in lines:
                self._send(line + self._tail, False)
        else:
            self._send(text, False)

    def end(self) -> bool:
        """Send the rest; False when there is none."""
        cut = self._decoder.decode(b"", final=True)  # an incomplete character
        rest: Any = bytes(self._bytes) if self._kind == "buffer" else self._text + cut
        self._bytes.clear()
        self._text = ""
        if not rest:
            return False
        self._send(rest, True)
        return True
