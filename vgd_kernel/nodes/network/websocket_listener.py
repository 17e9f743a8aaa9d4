"""The websocket-listener node: a path that WebSocket clients connect to."""

from typing import Literal

from pydantic import Field, PrivateAttr

from vgd_kernel.model import Context, Node, NodeSpec, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._websockets import WHOLE_MESSAGE_HINT, Sockets
from vgd_kernel.toolkit.net.http import HttpServer


class WebsocketListener(Node):
    """A path on the HTTP server for WebSocket clients to connect to.

    - **Path**: for example, `/ws/things`. Each path can have only one listener
    - **Entire message**: sends and receives the entire message as JSON, instead of only the payload
    """

    spec = NodeSpec(
        type="websocket-listener",
        category="network",
        color="#D7D7A0",
        icon="gear",
        reaches="nothing",
        shares="nothing",
        inputs=0,
        outputs=0,
        config=True,
        form={"path": hint(), "wholemsg": WHOLE_MESSAGE_HINT},
    )

    path: Text = text_field("", title="Path")
    wholemsg: Literal["false", "true"] = Field(
        default="false",
        title="Entire message",
        description="If true, the entire message is sent as JSON.",
    )

    _sockets: Sockets | None = PrivateAttr(default=None)

    @property
    def sockets(self) -> Sockets:
        assert self._sockets is not None, "a listener starts before its users"
        return self._sockets

    def start(self, ctx: Context) -> None:
        sockets = self._sockets = Sockets(ctx, whole=self.wholemsg == "true", is_server=True)
        server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
        path = "/" + self.path.removeprefix("/")
        try:
            ctx.on_close(server.add_socket(path, sockets.handle))
        except FlowError as error:
            ctx.error(error)
            return
        ctx.on_close(sockets.close)
        if server.detour:
            ctx.log(server.detour, level="warn")
