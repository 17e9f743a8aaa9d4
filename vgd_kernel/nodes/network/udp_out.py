"""The udp out node: sends payloads as datagrams."""

import asyncio
import ipaddress
import socket
from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.network._tcp_values import datagram, port_of
from vgd_kernel.nodes.network._udp import UdpSocket, error_name, join_group, sockets_of
from vgd_kernel.toolkit.js.values import to_number, to_text
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.security.redaction import as_typed


class UdpOut(Node):
    """Sends `msg.payload` as a UDP datagram.

    - **Address**, **Port**: default to `msg.ip` and `msg.port`
    - **Local port**: leave empty to use any free port. If a **udp in** node uses the same port, the
      two nodes share it
    - **Send a**: a broadcast (`broad`) enables broadcasting, and a multicast (`multi`) joins the
      group at the address

    Buffers are sent unchanged, and anything else as text. **Decode base64** decodes a base64 string
    first.
    """

    spec = NodeSpec(
        type="udp out",
        category="network",
        color="#C0C0C0",
        icon="link",
        reaches="network",
        shares="sockets",
        outputs=0,
        align_right=True,
        tags=("datagram", "multicast", "broadcast", "socket"),
        form={
            "multicast": hint(
                "Send a",
                labels={
                    "false": "UDP message",
                    "broad": "broadcast message",
                    "multi": "multicast message",
                },
            ),
            "addr": hint(),
            "port": hint(),
            "iface": hint(description="", when={"multicast": ["multi"]}),
            "ipv": hint(labels={"udp4": "IPv4", "udp6": "IPv6"}),
            "outport": hint(),
            "base64": hint(),
        },
        labels=(Label("udp {addr}:{port}"),),
    )
    defers_done: ClassVar[bool] = True

    addr: Text = text_field("", title="Address", description="Leave empty to use msg.ip.")
    iface: Text = text_field("", title="Interface", description="For multicast.")
    port: Text = text_field("", title="Port", description="Leave empty to use msg.port.")
    ipv: Literal["udp4", "udp6"] = Field(default="udp4", title="IP version")
    outport: Text = text_field("", title="Local port", description="Leave empty for a random port.")
    base64: Flag = Field(default=False, title="Decode base64")
    multicast: Literal["false", "broad", "multi"] = Field(default="false", title="Multicast")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        entry = {**raw, "ipv": raw.get("ipv") or "udp4"}
        known = entry.get("multicast")
        entry["multicast"] = known if known in ("broad", "multi") else "false"
        return entry

    def start(self, ctx: Context) -> Receive:
        """Open the socket on the first message, when all udp in nodes have started."""
        sockets: list[UdpSocket] = []
        recorder = recorder_of(ctx)

        def receive(msg: Message) -> None:
            if "payload" not in msg:
                return
            target = self._target(ctx, msg)
            if target is None:
                ctx.done(msg)
                return
            if not sockets:
                sockets.append(self._open(ctx))
            data = datagram(msg["payload"], base64=self.base64)
            address, port = target
            if recorder:
                recorder.sent(f"udp://{as_typed(address)}:{port}")
            if _is_numeric(address):
                _send(ctx, sockets[0], msg, data, address, port)
            else:
                ctx.spawn(self._resolve_and_send(ctx, sockets[0], msg, data, address, port))

        return receive

    def _target(self, ctx: Context, msg: Message) -> tuple[str, int] | None:
        """Return address and port, None and a warning when there are none."""
        address = self.addr or to_text(msg.get("ip") or "")
        raw_port = self.port or msg.get("port") or 0
        port = to_number(raw_port)
        text = ""
        if not address:
            text = "udp: ip address not set"
        elif port == 0:
            text = "udp: port not set"
        elif not 1 <= port <= 65535:
            text = "udp: port number not valid"
        if text:
            ctx.log(text, level="warn", msg=msg)
            return None
        return address, int(port)

    def _open(self, ctx: Context) -> UdpSocket:
        sockets = sockets_of(ctx)
        key = port_of(self.outport or self.port)
        known = sockets.get(key) if key else None
        if known is not None:
            if self.multicast != "false":
                known.broadcast()
            return known
        opened = UdpSocket(version6=self.ipv == "udp6")
        ctx.on_close(opened.close)
        own_port = port_of(self.outport)
        try:
            if own_port or self.multicast != "false":
                opened.bind(own_port)
            if self.multicast != "false":
                opened.broadcast()
        except OSError as error:
            ctx.error(f"error: {error_name(error)}")
        if self.multicast == "multi":
            join_group(ctx, opened, self.addr, self.iface)
        return opened

    async def _resolve_and_send(
        self, ctx: Context, opened: UdpSocket, msg: Message, data: bytes, name: str, port: int
    ) -> None:
        family = socket.AF_INET6 if self.ipv == "udp6" else socket.AF_INET
        loop = asyncio.get_running_loop()
        try:
            addresses = await loop.getaddrinfo(name, port, family=family, type=socket.SOCK_DGRAM)
        except OSError as error:
            ctx.error(f"udp : {error}", msg)
            return
        _send(ctx, opened, msg, data, str(addresses[0][4][0]), port)


def _is_numeric(address: str) -> bool:
    try:
        ipaddress.ip_address(address.partition("%")[0])
    except ValueError:
        return False
    return True


def _send(
    ctx: Context, opened: UdpSocket, msg: Message, data: bytes, address: str, port: int
) -> None:
    try:
        opened.send(data, address, port)
    except OSError as error:
        ctx.error(f"udp : {error}", msg)
    else:
        ctx.done(msg)
