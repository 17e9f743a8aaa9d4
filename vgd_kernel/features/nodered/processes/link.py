"""Ordered, bidirectional RPC over the socket between the main process and a child.

A frame is a four-byte length followed by a list of the name and arguments, encoded like stored
context values.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping
from typing import Any, cast

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.contexts.encoding import decode, encode
from vgd_kernel.system.rpc import PendingRequests, framed, take_frames
from vgd_kernel.system.tasks import TaskSet

logger = logging.getLogger(__name__)

MAX_UNSENT_BYTES = 64 * 1024 * 1024
"""Above this backlog, the other side counts as busy, and optional traffic is refused."""


class LinkError(PlatformError):
    """The other process has exited, or the call failed there."""


class Link(asyncio.Protocol):
    """One end of the connection.

    Attributes:
        handlers: Functions that the other side may `notify`, and coroutines that it may `ask`.
        closed: Done when the connection is lost.
    """

    def __init__(self, handlers: Mapping[str, Callable[..., Any]] | None = None) -> None:
        self.handlers: dict[str, Callable[..., Any]] = {
            "?": self._on_request,
            "!": self._on_response,
        }
        self.handlers.update(handlers or {})
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._transport: asyncio.Transport | None = None
        self._incoming = bytearray()
        self._pending = PendingRequests(first_number=0)
        self._answering = TaskSet("process link")

    @property
    def is_ready(self) -> bool:
        """Whether the other side is connected and keeping up."""
        transport = self._transport
        return transport is not None and transport.get_write_buffer_size() < MAX_UNSENT_BYTES

    def notify(self, *call: Any) -> None:
        """Call a remote handler without waiting; do nothing if the link is closed.

        Raises:
            ValueError: An argument is not plain data.
        """
        if self._transport is not None and not self._transport.is_closing():
            self._transport.write(framed(encode(list(call)), "little"))

    def ask(self, *call: Any) -> asyncio.Future[Any]:
        """Call a remote handler; the future has its result or a `LinkError`."""
        number = self._pending.next_number()
        self.notify("?", number, *call)
        answer = self._pending.add(number)
        if self._transport is None:
            self._pending.fail_all(_ended)
        return answer

    def close(self) -> None:
        if self._transport is not None:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        self._incoming += data
        for frame in take_frames(self._incoming, "little"):
            try:
                name, *arguments = decode(bytes(frame))
                self.handlers[name](*arguments)
            except Exception:  # boundary: the link must stay usable
                logger.exception("A call from another process failed")

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self._pending.fail_all(_ended)
        self.closed.set_result(None)

    def _on_request(self, number: int, name: str, *arguments: Any) -> None:
        async def answer() -> None:
            try:
                self.notify("!", number, "", await self.handlers[name](*arguments))
            except Exception as error:  # noqa: BLE001 - reraised in the caller
                self.notify("!", number, f"{type(error).__name__}: {error}", None)

        self._answering.spawn(answer())

    def _on_response(self, number: int, error: str, value: Any) -> None:
        self._pending.settle(number, value, LinkError(error) if error else None)


def _ended() -> LinkError:
    return LinkError("it has exited")
