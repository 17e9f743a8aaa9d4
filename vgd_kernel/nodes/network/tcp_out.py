"""The tcp out node: sends payloads over TCP."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    config_field,
    text_field,
)
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._tcp import Connection, Server, TcpClient, ignore, pool_of
from vgd_kernel.nodes.network._tcp_values import (
    TCP_LABELS,
    count_text,
    port_of,
    to_text_bytes,
)
from vgd_kernel.nodes.network._tls import client_tls, server_tls
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.security.guard import Reach, hosts_named
from vgd_kernel.toolkit.security.redaction import as_typed


class TcpOut(Node):
    """Sends `msg.payload` over TCP.

    - **Connect to a host**: reconnects automatically when the connection closes
    - **Listen on a port**: sends to all connected clients
    - **Reply to TCP**: sends to the **tcp in** connection in `msg._session`, or to all connections
      if that is not set. Set `msg.reset` to true to close the connection instead

    Buffers are sent unchanged, and anything else as text. **Decode base64** decodes a base64 string
    first. **Close after each message** closes the connection after sending.
    """

    spec = NodeSpec(
        type="tcp out",
        category="network",
        color="#C0C0C0",
        icon="link",
        reaches="network",
        guarded=True,
        shares="sockets",
        outputs=0,
        align_right=True,
        tags=("socket", "server", "client"),
        form={
            "beserver": hint(
                labels={
                    "client": "Connect to a host",
                    "server": "Listen on a port",
                    "reply": "Reply to TCP",
                }
            ),
            "host": hint(description="", when={"beserver": ["client"]}),
            "port": hint(when={"beserver": ["client", "server"]}),
            "end": hint(when={"beserver": ["client", "server"]}),
            "base64": hint(),
            "tls": hint("TLS", "", when={"beserver": ["client", "server"]}),
        },
        labels=TCP_LABELS,
    )
    shows_empty_name: ClassVar[bool] = True

    host: Text = text_field("", title="Host", description="Used when connecting to a host.")
    port: Text = text_field("", title="Port")
    beserver: Literal["client", "server", "reply"] = Field(default="client", title="Type")
    base64: Flag = Field(default=False, title="Decode base64")
    end: Flag = Field(default=False, title="Close after each message")
    tls: Text = config_field("tls-config", title="TLS configuration")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        kind = raw.get("beserver") or "client"
        known = kind if kind in ("client", "reply") else "server"
        return {**raw, "beserver": known}

    def reach(self) -> Reach:
        """Return the host of a client."""
        if self.beserver != "client":
            return Reach(unguarded="listens on a port or replies to its clients")
        return Reach(hosts=hosts_named(f"//{self.host}:{self.port}"))

    def start(self, ctx: Context) -> Receive | None:
        """Connect, listen, or only wait for messages."""
        if self.beserver == "client":
            return self._client(ctx)
        if self.beserver == "reply":
            return self._reply(ctx)
        return self._server(ctx)

    def _bytes(self, payload: Any) -> bytes:
        return to_text_bytes(payload, base64=self.base64)

    def _client(self, ctx: Context) -> Receive:
        client = TcpClient(
            ctx,
            self.host,
            port_of(self.port),
            client_tls(ctx, self.tls, self.host),
            data=ignore,
            ended=lambda connection: ctx.status(),
        )
        recorder = recorder_of(ctx)

        def receive(msg: Message) -> None:
            connection = client.connection
            if connection is None or msg.get("payload") is None:
                return
            connection.write(self._bytes(msg["payload"]))
            if recorder:
                recorder.sent(f"tcp://{as_typed(self.host)}:{self.port}")
            if self.end:
                client.quick = True
                ctx.status()
                connection.finish()

        return receive

    def _reply(self, ctx: Context) -> Receive:
        pool = pool_of(ctx)

        def receive(msg: Message) -> None:
            session = msg.get("_session")
            connections: list[Connection | None] = list(pool.values())
            if isinstance(session, dict) and session.get("type") == "tcp":
                connections = [pool.get(str(session.get("id")))]
            for connection in connections:
                if connection is not None and msg.get("reset") is True:
                    connection.abort()
                elif connection is not None:
                    connection.write(self._bytes(msg.get("payload", UNDEFINED)))

        return receive

    def _server(self, ctx: Context) -> Receive:
        ctx.status(text=count_text(0))

        def opened(connection: Connection) -> None:
            ctx.log("connection from {}:{}".format(*connection.peer))
            ctx.status(text=count_text(len(server.connections)))

        def closed(connection: Connection, error: Exception | None) -> None:
            what = "closed" if error is None else f"error {error}"
            ctx.log("connection {} from {}:{}".format(what, *connection.peer))
            ctx.status(text=count_text(len(server.connections)))

        server = Server(ctx, port_of(self.port), opened=opened, closed=closed)
        server.listen(server_tls(ctx, self.tls))

        def receive(msg: Message) -> None:
            if msg.get("payload") is None:
                return
            data = self._bytes(msg["payload"])
            for connection in list(server.connections.values()):
                connection.write(data)
                if self.end:
                    connection.finish()

        return receive
