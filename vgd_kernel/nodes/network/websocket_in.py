"""The websocket in node: messages from WebSockets."""

from vgd_kernel.model import Context, Node, NodeSpec, config_field
from vgd_kernel.model.fields import Text
from vgd_kernel.nodes.network._websockets import WEBSOCKET_NODE


class WebsocketIn(Node):
    """Receives messages from a WebSocket listener or client.

    `msg.payload` is a string or a buffer. With *Entire message*, incoming JSON becomes the message,
    and anything else becomes its payload. `msg._session` identifies the socket, so that a
    **websocket out** node with the same listener can reply to it.
    """

    spec = NodeSpec(
        type="websocket in",
        category="network",
        color="#D7D7A0",
        icon="globe",
        reaches="nothing",
        shares="nothing",
        inputs=0,
        tags=("socket", "ws", "server", "client"),
        form=WEBSOCKET_NODE,
    )

    server: Text = config_field("websocket-listener", title="Listener")
    client: Text = config_field("websocket-client", title="Client")

    def start(self, ctx: Context) -> None:
        config = ctx.config_node(self.client or self.server)
        if config is None:
            ctx.error("Missing server configuration")
            return
        config.sockets.join(ctx, sends=True)
