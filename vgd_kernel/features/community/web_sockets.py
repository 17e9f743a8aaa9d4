"""Passes WebSocket connections to Node.js, or relays each message where that is impossible."""

import asyncio
import json
import socket
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from vgd_kernel.services.network.http_server import MAX_MESSAGE_BYTES
from vgd_kernel.services.network.layers import TRANSPORT
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.nodejs.process import Launch
from vgd_kernel.system import posix
from vgd_kernel.system.host import CAN_PASS_SOCKETS
from vgd_kernel.system.sockets import private_connector
from vgd_kernel.system.tasks import cancel_and_wait


class Handover:
    """Passes connections to Node.js over its IPC channel, as ``subprocess.send(text, socket)``.

    Source: Node.js, ``lib/internal/child_process.js``.
    """

    def __init__(self) -> None:
        self._ends: Sequence[socket.socket] = ()

    def attach(self, launch: Launch) -> Launch:
        """Open a new IPC channel, and return launch options that pass it to Node.js."""
        if not CAN_PASS_SOCKETS:
            return launch
        self.close()
        own, far = socket.socketpair()
        own.setblocking(False)
        self._ends = own, far
        variables = {
            "NODE_CHANNEL_FD": str(far.fileno()),
            "NODE_CHANNEL_SERIALIZATION_MODE": "json",
        }
        return replace(
            launch, environment={**launch.environment, **variables}, inherited=(far.fileno(),)
        )

    def give(self, scope: Any, head: bytes) -> bool:
        """Pass a connection and its request head to Node.js. Returns False if impossible."""
        transport = scope.get("state", {}).get(TRANSPORT)
        if not self._ends or transport is None or scope["scheme"] != "ws":
            return False
        message = {
            "cmd": "NODE_HANDLE",
            "type": "net.Socket",
            "msg": {"vgdHead": head.decode("latin-1")},
        }
        data, own = f"{json.dumps(message)}\n".encode(), self._ends[0]
        with suppress(OSError):
            own.recv(2**16)  # acknowledgements
        try:
            count = posix.send_fds(own, [data], [transport.get_extra_info("socket").fileno()])
        except OSError:
            return False
        if count < len(data):  # nothing can follow half a message
            self.close()
        transport.abort()
        return True

    def close(self) -> None:
        ends, self._ends = self._ends, ()
        for end in ends:
            end.close()


async def relay_socket(
    address: str, scope: Any, headers: Sequence[tuple[bytes, bytes]], receive: Receive, send: Send
) -> None:
    """Copy messages between a client and Node.js: with TLS, through a gateway, and on Windows."""
    import aiohttp  # large, and rarely needed
    from yarl import URL

    path, query = (scope[key].decode("latin-1") for key in ("raw_path", "query_string"))
    automatic = ("Accept", "Accept-Encoding", "User-Agent")

    async def inwards() -> None:
        while (event := await receive())["type"] == "websocket.receive":
            text = event.get("text")
            await (inner.send_bytes(event["bytes"]) if text is None else inner.send_str(text))

    async def outwards() -> None:
        async for message in inner:
            if isinstance(message.data, (str, bytes)):
                key = "text" if isinstance(message.data, str) else "bytes"
                await send({"type": "websocket.send", key: message.data})
        code = inner.close_code or 1000  # 1005, 1006 and 1015 must not be sent
        await send(
            {"type": "websocket.close", "code": 1011 if code in (1005, 1006, 1015) else code}
        )

    async with aiohttp.ClientSession(
        connector=private_connector(address), skip_auto_headers=automatic
    ) as http:
        try:
            inner = await http.ws_connect(
                URL.build(
                    scheme="http", host="nodejs", path=path, query_string=query, encoded=True
                ),
                headers=[
                    (name.decode(), value.decode(errors="replace"))
                    for name, value in headers
                    if not name.startswith(b"sec-websocket-")
                ],
                protocols=scope.get("subprotocols") or (),
                max_msg_size=MAX_MESSAGE_BYTES,
            )
        except aiohttp.ClientError, TimeoutError:
            await send({"type": "websocket.close"})
            return
        async with inner:
            await send({"type": "websocket.accept", "subprotocol": inner.protocol})
            tasks = [asyncio.ensure_future(work()) for work in (inwards, outwards)]
            try:
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            finally:
                await cancel_and_wait(*tasks)
            for task in tasks:
                with suppress(aiohttp.ClientError, OSError, asyncio.CancelledError):
                    task.result()
