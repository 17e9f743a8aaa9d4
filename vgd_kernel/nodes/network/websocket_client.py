"""The websocket-client node: a WebSocket to a server."""

from collections.abc import Mapping
from typing import Any, Literal

from pydantic import Field, PrivateAttr

from vgd_kernel.model import Context, Node, NodeSpec, config_field, text_field
from vgd_kernel.model.fields import NumberText, Text, number
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._headers import Header
from vgd_kernel.nodes.network._websockets import WHOLE_MESSAGE_HINT, Sockets
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.net.http import (
    MessageSocket,
    NetworkTimes,
    SocketCall,
    http_session,
)
from vgd_kernel.toolkit.security.guard import Reach, guard_of, hosts_named


class WebsocketClient(Node):
    """A WebSocket connection to a server. It reconnects automatically.

    - **URL**: `ws://` or `wss://`
    - **Heartbeat**: the ping interval in seconds. A connection that does not respond is closed
    - **Entire message**: sends and receives the entire message as JSON, instead of only the payload
    """

    spec = NodeSpec(
        type="websocket-client",
        category="network",
        color="#D7D7A0",
        icon="gear",
        reaches="network",
        guarded=True,
        shares="nothing",
        inputs=0,
        outputs=0,
        config=True,
        form={"path": hint(), "tls": hint("TLS", ""), "wholemsg": WHOLE_MESSAGE_HINT},
    )

    path: Text = text_field("", title="URL", description="ws://host/path")
    tls: Text = config_field("tls-config", title="TLS configuration")
    wholemsg: Literal["false", "true"] = Field(
        default="false",
        title="Entire message",
        description="If true, the entire message is sent as JSON.",
    )
    hb: NumberText = text_field("", title="Heartbeat (seconds)", description="Optional.")
    subprotocol: Text = text_field("", title="Subprotocols", description="a, b")
    headers: list[Header] = Field(default_factory=list, title="Headers")

    _sockets: Sockets | None = PrivateAttr(default=None)

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        return {**raw, "headers": raw.get("headers") or []}

    @property
    def sockets(self) -> Sockets:
        assert self._sockets is not None, "a client starts before its users"
        return self._sockets

    def reach(self) -> Reach:
        return Reach(hosts=hosts_named(self.path))

    def start(self, ctx: Context) -> None:
        """Prepare; the first node that uses it opens the socket."""
        sockets = self._sockets = Sockets(ctx, whole=self.wholemsg == "true", is_server=False)
        guard_of(ctx.service).check_url(self.path)
        session = http_session(ctx.service)
        ctx.on_close(session.close)
        tls = ctx.config_node(self.tls) if self.tls else None
        call = SocketCall(
            self.path,
            headers=self._headers(ctx),
            subprotocols=[name.strip() for name in self.subprotocol.split(",") if name.strip()],
            heartbeat_s=max(0.0, number(self.hb)),
            tls=tls.client_context() if tls is not None else None,
            server_name=tls.server_name("") if tls is not None else "",
        )

        async def open_socket() -> MessageSocket:
            return await session.open_socket(call)

        sockets.keep_open(open_socket, ctx.service(NetworkTimes).websocket_reconnect_s)

    def _headers(self, ctx: Context) -> dict[str, str]:
        pairs = [header.read(ctx, {}) for header in self.headers]
        return {to_text(name): to_text(value) for name, value in pairs if name and value}
