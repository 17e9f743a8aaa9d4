"""The udp in node: messages from datagrams."""

import base64
import errno
from collections.abc import Mapping
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.model import ByField, Context, Label, Message, Node, NodeSpec, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._listening import keep_binding
from vgd_kernel.nodes.network._tcp_values import BYTES_LABELS, port_of
from vgd_kernel.nodes.network._udp import UdpSocket, error_name, join_group, sockets_of


class UdpIn(Node):
    """Creates a message for each UDP datagram that arrives on a port.

    - `msg.payload`: a buffer, string or base64 string
    - `msg.ip`, `msg.port`, `msg.fromip` (`ip:port`): the sender

    The node listens on all addresses. For **Multicast**, it joins the group on the given interface
    (a name or an address), or on any interface if none is set.
    """

    spec = NodeSpec(
        type="udp in",
        category="network",
        color="#C0C0C0",
        icon="link",
        reaches="network",
        shares="sockets",
        inputs=0,
        gives={
            "payload": ByField(
                "datatype", {"utf8": ("string",), "buffer": ("buffer",), "base64": ("string",)}
            )
        },
        tags=("datagram", "multicast", "socket"),
        form={
            "multicast": hint("Listen for", labels={"false": "UDP messages", "true": "multicasts"}),
            "group": hint(when={"multicast": ["true"]}),
            "iface": hint(description="", when={"multicast": ["true"]}),
            "port": hint(),
            "ipv": hint(labels={"udp4": "IPv4", "udp6": "IPv6"}),
            "datatype": hint(labels=BYTES_LABELS),
        },
        labels=(Label("udp {port}", {"multicast": ["false"]}), Label("udp {group}:{port}")),
    )

    iface: Text = text_field("", title="Interface", description="For multicast.")
    port: Text = text_field("", title="Port")
    ipv: Literal["udp4", "udp6"] = Field(default="udp4", title="IP version")
    multicast: Literal["false", "true"] = Field(default="false", title="Multicast")
    group: Text = text_field("", title="Group", description="Address of the multicast group.")
    datatype: Literal["buffer", "utf8", "base64"] = Field(default="buffer", title="Payload")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        entry = dict(raw)
        entry["ipv"] = entry.get("ipv") or "udp4"
        entry["multicast"] = "true" if entry.get("multicast") in (True, "true") else "false"
        if entry.get("datatype") not in ("utf8", "base64"):
            entry["datatype"] = "buffer"
        return entry

    def start(self, ctx: Context) -> None:
        """Bind the port, or share it with another node of the run."""
        port = port_of(self.port)
        if error := keep_binding(ctx, port, lambda: self._bind(ctx, port)):
            low = error.errno == errno.EACCES and port < 1024
            rights = "UDP access error, you may need root access for ports below 1024"
            ctx.error(rights if low else f"error: {error_name(error)}")

    def _bind(self, ctx: Context, port: int) -> str:
        sockets, cause = sockets_of(ctx), ""
        opened = sockets.get(port)
        if opened is not None:
            ctx.log(f"udp: port {port} already in use")
        else:
            opened = UdpSocket(version6=self.ipv == "udp6")
            try:
                opened.bind(port)
            except OSError:
                opened.close()
                raise
            sockets[port] = opened
            if self.multicast == "true":
                opened.broadcast()
                cause = join_group(ctx, opened, self.group, self.iface)
            ctx.spawn(opened.receive(), source=True)
            ctx.log(f"udp listener at {'::' if self.ipv == 'udp6' else '0.0.0.0'}:{port}")  # noqa: S104
        opened.takers.append(self._taker(ctx))
        ctx.on_close(lambda: self._close(ctx, port, opened))
        return cause

    def _close(self, ctx: Context, port: int, opened: UdpSocket) -> None:
        opened.close()
        sockets_of(ctx).pop(port, None)
        ctx.log("udp listener stopped")
        ctx.status()

    def _taker(self, ctx: Context) -> Any:
        send, kind = ctx.send, self.datatype

        def take(data: bytes, peer: tuple[str, int]) -> None:
            if not ctx.has_room:
                return  # drop the datagram while the flow is full
            payload: Any = data
            if kind == "utf8":
                payload = data.decode("utf-8", "replace")
            elif kind == "base64":
                payload = base64.b64encode(data).decode()
            ip, port = peer
            msg: Message = {"payload": payload, "fromip": f"{ip}:{port}", "ip": ip, "port": port}
            msg["_msgid"] = ctx.new_id()
            send(msg)

        return take
