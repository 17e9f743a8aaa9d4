"""The socket between the main process and a further one: calls in both directions, in order.

A frame is four bytes of length and a list in the encoding of kept values: name, then arguments.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping
from typing import Any, cast

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.contexts.encoding import decode, encode
from vgd_kernel.system.rpc import PendingRequests, framed, take_frames
from vgd_kernel.system.tasks import TaskSet

logger = logging.getLogger(__name__)

MOST_UNSENT_BYTES = 64 * 1024 * 1024
"""With more than this waiting the other side counts as busy, and what can be refused is."""


class LinkError(PlatformError):
    """The other process has ended, or could not do what it was asked."""


class Link(asyncio.Protocol):
    """One end.

    Attributes:
        handlers: What the other side may `tell` (functions) and `ask` (coroutine functions).
        closed: Done when the other side is gone.
    """

    def __init__(self, handlers: Mapping[str, Callable[..., Any]] | None = None) -> None:
        """Begin unconnected."""
        self.handlers: dict[str, Callable[..., Any]] = {"?": self._asked, "!": self._answered}
        self.handlers.update(handlers or {})
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._transport: asyncio.Transport | None = None
        self._incoming = bytearray()
        self._pending = PendingRequests(first_number=0)
        self._answering = TaskSet("process link")

    @property
    def is_ready(self) -> bool:
        """The other side is there, and reads what it is told."""
        transport = self._transport
        return transport is not None and transport.get_write_buffer_size() < MOST_UNSENT_BYTES

    def tell(self, *call: Any) -> None:
        """Call a handler of the other side by its name; nothing happens when that is gone.

        Raises:
            ValueError: An argument is no plain data.
        """
        if self._transport is not None and not self._transport.is_closing():
            self._transport.write(framed(encode(list(call)), "little"))

    def ask(self, *call: Any) -> asyncio.Future[Any]:
        """Call a handler now; the future gives what it returns, or raises `LinkError`."""
        number = self._pending.next_number()
        self.tell("?", number, *call)
        answer = self._pending.add(number)
        if self._transport is None:
            self._pending.fail_all(_ended)
        return answer

    def close(self) -> None:
        """Hang up."""
        if self._transport is not None:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Take the socket."""
        self._transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        """Handle the frames that have come whole."""
        self._incoming += data
        for frame in take_frames(self._incoming, "little"):
            try:
                name, *arguments = decode(bytes(frame))
                self.handlers[name](*arguments)
            except Exception:  # the boundary of a peer
                logger.exception("A call from another process failed")

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail what waits for an answer."""
        self._transport = None
        self._pending.fail_all(_ended)
        self.closed.set_result(None)

    def _asked(self, number: int, name: str, *arguments: Any) -> None:
        async def answer() -> None:
            try:
                self.tell("!", number, "", await self.handlers[name](*arguments))
            except Exception as error:  # noqa: BLE001 - raised in who asked
                self.tell("!", number, f"{type(error).__name__}: {error}", None)

        self._answering.spawn(answer())

    def _answered(self, number: int, error: str, value: Any) -> None:
        self._pending.settle(number, value, LinkError(error) if error else None)


def _ended() -> LinkError:
    return LinkError("it has exited")
