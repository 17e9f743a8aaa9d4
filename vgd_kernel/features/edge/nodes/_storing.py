"""The way into an outbox: what arrives while the disk is busy is written in one transaction."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial

from vgd_kernel.features.edge.model import EdgeFiles, Queue
from vgd_kernel.model import Context, Message, Timer
from vgd_kernel.model.errors import PlatformError, QueueFullError
from vgd_kernel.model.javascript_values import truthy
from vgd_kernel.model.platform_context import platform
from vgd_kernel.nodes.storage._files import located
from vgd_kernel.nodes.storage._opened import Opened

MOST_UNWRITTEN = 2000
"""With more messages on their way to the disk, the sources of the flow wait."""


class Storing:
    """Writes the messages of one outbox node.

    Attributes:
        file: The queue.
        changed: Set when the queue has changed.
        resets: How often it was emptied.
        count: Messages in the queue, as last seen.
        dropped: Messages that made room for newer ones since the queue was last empty.
    """

    def __init__(self, ctx: Context, path: str, size_bytes: int, *, drops: bool) -> None:
        """Take the bounds; ``drops``: the oldest messages make room, else new ones are refused."""
        self._ctx = platform(ctx)
        self._files = ctx.service(EdgeFiles)  # type: ignore[type-abstract]  # a protocol
        self._size_bytes, self._drops = size_bytes, drops
        place = located(ctx, "append")(path)
        self.file = Opened(ctx, partial(self._files.open_queue, self._ctx.run_name, ctx.id, place))
        self.changed = asyncio.Event()
        self.resets = self.count = self.dropped = 0
        self._unwritten: list[tuple[Message, float, bytes | None]] = []
        self._written = asyncio.Event()
        self._is_writing = False
        self._release: Callable[[], None] | None = None
        self._busy: Timer | None = None
        self._stay_busy()
        ctx.on_close(self._write)

    def _stay_busy(self) -> None:
        """Keep the run from being idle, which a timer does, until `rest`."""
        self.rest()
        self._busy = self._ctx.after(3600, self._stay_busy)

    def rest(self) -> None:
        """Let the run be idle: nothing is left to send."""
        if self._busy is not None:
            self._busy.cancel()

    def receive(self, msg: Message) -> None:
        """Take a message; it is done when it is on the disk."""
        data = None
        if not truthy(msg.get("reset")):
            data = self._files.pack({key: value for key, value in msg.items() if key != "res"})
            if len(data) > self._size_bytes:
                raise QueueFullError(
                    f"the message has {len(data):,} bytes; expected at most {self._size_bytes:,}, "
                    "the size of the outbox. Make the outbox larger."
                )
        self._unwritten.append((msg, self._ctx.time(), data))
        if len(self._unwritten) > MOST_UNWRITTEN and self._release is None:
            self._release = self._ctx.press()
        if self._is_writing:
            # work of its own: a wire from another worker acknowledges the message when it ends
            self._ctx.spawn(_wait(self._written))
        else:
            self._is_writing = True
            self._ctx.spawn(self._write())

    async def _write(self) -> None:
        batch, self._unwritten = self._unwritten, []
        written, self._written = self._written, asyncio.Event()
        if self._release is not None:
            self._release()
            self._release = None
        errors: list[Exception | None] = []
        try:
            if batch:
                errors, dropped = await self.file.do(partial(self._put, batch))
                self._count_dropped(dropped)
        except PlatformError as error:
            errors = [error] * len(batch)
        for (msg, _, data), problem in zip(batch, errors, strict=True):
            self.resets += data is None
            if problem is None:
                self._ctx.done(msg)
            else:
                self._ctx.error(problem, msg)
        written.set()
        if batch:
            self._stay_busy()
        self.changed.set()
        self._is_writing = bool(self._unwritten)
        if self._is_writing:
            self._ctx.spawn(self._write())

    def _put(
        self, batch: list[tuple[Message, float, bytes | None]], queue: Queue
    ) -> tuple[list[Exception | None], int]:
        """Return what went wrong with each message, and how many old ones were dropped."""
        errors: list[Exception | None] = []
        items: list[tuple[float, bytes]] = []
        size_bytes = queue.size_bytes
        for _, time_s, data in batch:
            errors.append(None)
            if data is None:
                queue.trim(0)
                items, size_bytes = [], 0
            elif self._drops or size_bytes + len(data) <= self._size_bytes:
                items.append((time_s, data))
                size_bytes += len(data)
            else:
                errors[-1] = QueueFullError(
                    f"the outbox is full, with {queue.count + len(items):,} messages; expected "
                    "room for this one. Bring their receiver back, or make the outbox larger."
                )
        queue.put(items)
        dropped = queue.trim(self._size_bytes) if self._drops else 0
        self.count = queue.count
        return errors, dropped

    def _count_dropped(self, dropped: int) -> None:
        if not dropped:
            return
        if not self.dropped:
            self._ctx.log(
                "The outbox is full and drops its oldest messages. Bring their receiver back, or "
                "make the outbox larger.",
                level="warn",
            )
        self.dropped += dropped
        self._ctx.count({"dropped": dropped})


async def _wait(event: asyncio.Event) -> None:
    await event.wait()


__all__ = ("Storing",)
