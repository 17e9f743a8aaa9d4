"""Manages the open WebSockets of a listener or client for its websocket in and out nodes."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from vgd_kernel.model import Context, Message, clone
from vgd_kernel.model.errors import ExpressionError, RequestError
from vgd_kernel.model.form import Form, hint
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.toolkit.net.http import MessageSocket
from vgd_kernel.toolkit.values.typed_inputs import parse_json

Open = Callable[[], Awaitable[MessageSocket]]

_NOT_OPEN = (
    "An error occurred while sending:  Error: WebSocket is not open: readyState 0 (CONNECTING)"
)
WEBSOCKET_NODE: Form = {
    "server": hint("Listen on", "A path on this server, or"),
    "client": hint("Connect to", "A WebSocket on another server."),
}
WHOLE_MESSAGE_HINT = hint(
    "Send and receive", "", labels={"false": "the payload", "true": "the entire message"}
)


class Sockets:
    """The open WebSockets of a listener or client, and the nodes that use them."""

    def __init__(self, ctx: Context, *, whole: bool, is_server: bool) -> None:
        """With ``whole``, frames contain the entire message as JSON, not only its payload."""
        self.whole = whole
        self._ctx = ctx
        self._is_server = is_server
        self._open: dict[str, MessageSocket] = {}
        self._senders: list[Context] = []
        self._shows: list[Context] = []
        self._start: Callable[[], None] | None = None
        self._latest: MessageSocket | None = None
        self._connects = False
        self._task: asyncio.Task[Any] | None = None

    # users

    def join(self, ctx: Context, *, sends: bool) -> None:
        """Register a node that shows the status and, with ``sends``, outputs incoming messages.

        A client is connected from its first node to its last.
        """
        self._shows.append(ctx)
        ctx.on_close(partial(self._leave, ctx))
        if sends:
            self._senders.append(ctx)
            if self._is_server or self._open:  # a listener without clients is red, but works
                ctx.report_ready()
            else:
                ctx.report_starting("connecting")
        if len(self._shows) == 1 and self._start is not None:
            self._start()

    async def _leave(self, ctx: Context) -> None:
        ctx.status()
        self._shows = [each for each in self._shows if each is not ctx]
        self._senders = [each for each in self._senders if each is not ctx]
        if not self._shows and self._task is not None:
            await cancel_and_wait(self._task)

    def _show(self, event: str, id: str) -> None:
        details = {"event": event, "_session": {"type": "websocket", "id": id}}
        shown = str(len(self._open)) if self._is_server else ""
        is_open = bool(self._open) if self._is_server else event == "connect"
        for ctx in self._shows:
            if event == "error":
                ctx.status("red", "ring", "common.status.error", details=details)
            elif is_open:
                ctx.status("green", "dot", f"connected {shown}", details=details)
            else:
                ctx.status("red", "ring", "common.status.disconnected", details=details)

    # sockets

    async def handle(self, opened: MessageSocket) -> None:
        """Output a socket's messages until it closes."""
        id = self._ctx.new_id()
        self._open[id] = opened
        self._show("connect", id)
        try:
            async for data in opened:
                self._received(id, data)
                for ctx in self._senders:
                    await ctx.room()  # backpressure: the socket is not read meanwhile
        finally:
            self._open.pop(id, None)
            self._show("disconnect", id)

    def keep_open(self, open_socket: Open, reconnect_s: float) -> None:
        """Connect when a node needs a socket, and reconnect when one closes."""

        async def run() -> None:
            self._connects, self._task = True, asyncio.current_task()
            try:
                opened = await open_socket()
            except RequestError as error:
                self._connects = False
                for ctx in self._senders:
                    ctx.report_fault(f"cannot connect: {error}")
                id = self._ctx.new_id()
                self._show("error", id)
                self._show("disconnect", id)
            else:
                self._connects, self._latest = False, opened
                for ctx in self._senders:
                    ctx.report_ready()
                try:
                    await self.handle(opened)
                finally:
                    await opened.close()
            await asyncio.sleep(reconnect_s)
            connect()

        def connect() -> None:
            self._ctx.spawn(run(), source=True)

        self._start = connect

    def _received(self, id: str, data: str | bytes) -> None:
        msg: Message = self._message(data) if self.whole else {"payload": data}
        msg["_session"] = {"type": "websocket", "id": id}
        for number, ctx in enumerate(self._senders):
            own = clone(msg) if number else msg
            own.setdefault("_msgid", ctx.new_id())
            ctx.send(own)

    def _message(self, data: str | bytes) -> Message:
        try:
            value: Any = parse_json(data if isinstance(data, str) else data.decode())
        except ExpressionError, UnicodeDecodeError:
            value = data
        return value if isinstance(value, dict) else {"payload": value}

    # sending

    def broadcast(self, data: str | bytes) -> None:
        """Send to all clients of a listener, or on a client's connection.

        As in Node-RED, a failure is logged only while a client is connecting.
        """
        if self._connects:
            self._ctx.log(_NOT_OPEN, level="warn")
        elif self._is_server:
            for opened in list(self._open.values()):
                opened.send(data)
        elif self._latest is not None:
            self._latest.send(data)

    def reply(self, id: str, data: str | bytes) -> None:
        """Send to one client of a listener. Other sessions are ignored, as in Node-RED."""
        opened = self._open.get(id) if self._is_server else None
        if opened is not None:
            opened.send(data)

    async def close(self) -> None:
        await asyncio.gather(*(opened.close() for opened in list(self._open.values())))
