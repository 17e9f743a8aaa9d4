"""The websocket out node: sends over WebSockets."""

from typing import ClassVar

from vgd_kernel.model import UNDEFINED, Context, Message, Node, NodeSpec, Receive, config_field
from vgd_kernel.model.fields import Text
from vgd_kernel.nodes.network._websockets import WEBSOCKET_NODE, Sockets
from vgd_kernel.toolkit.js.values import to_json_text, to_text, type_name
from vgd_kernel.toolkit.llm.streaming import piece_of
from vgd_kernel.toolkit.runtime.append_log import recorder_of


class WebsocketOut(Node):
    """Sends `msg.payload` through a WebSocket listener or client.

    - If `msg._session` comes from a listener, the message goes to that socket only. Otherwise it is
      broadcast to all sockets
    - Buffers are sent unchanged, objects as JSON, and anything else as text. Empty strings are not
      sent
    - With *Entire message*, the message is sent as JSON, without its session
    - A **chunk** of a streamed response (`msg.piece`) is sent as JSON: `id`, `index`, `kind` and
      `payload`
    """

    spec = NodeSpec(
        type="websocket out",
        category="network",
        color="#D7D7A0",
        icon="globe",
        reaches="nothing",
        shares="nothing",
        outputs=0,
        align_right=True,
        tags=("socket", "ws", "server", "client"),
        form=WEBSOCKET_NODE,
    )
    only_reads: ClassVar[bool] = True

    server: Text = config_field("websocket-listener", title="Listener")
    client: Text = config_field("websocket-client", title="Client")

    def start(self, ctx: Context) -> Receive | None:
        config = ctx.config_node(self.client or self.server)
        if config is None:
            ctx.error("Missing server configuration")
            return None
        sockets: Sockets = config.sockets
        sockets.join(ctx, sends=False)
        recorder = recorder_of(ctx)

        def receive(msg: Message) -> None:
            data = _whole(msg) if sockets.whole else _payload(msg)
            if data == "":
                return
            if recorder:
                recorder.sent(config.path if self.client else "websocket")
            session = msg.get("_session")
            if isinstance(session, dict) and session.get("type") == "websocket":
                sockets.reply(str(session.get("id")), data)
            else:
                sockets.broadcast(data)

        return receive


def _whole(msg: Message) -> str:
    return to_json_text({key: value for key, value in msg.items() if key != "_session"})


def _payload(msg: Message) -> str | bytes:
    payload = msg.get("payload", UNDEFINED)
    if piece_of(msg):
        return to_json_text({**msg["piece"], "payload": payload})
    if isinstance(payload, (bytes, bytearray)):
        return bytes(payload)
    if payload is UNDEFINED:
        return ""
    return to_json_text(payload) if type_name(payload) == "object" else to_text(payload)
