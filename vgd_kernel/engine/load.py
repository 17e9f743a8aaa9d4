"""What waits for the nodes of one flow (tab), and who must know when that is too much."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from vgd_kernel.model.errors import QueueFullError
from vgd_kernel.model.limits import QueueLimit

logger = logging.getLogger(__name__)


class Pressure:
    """Counts a run's full flows and in-flight messages, so that sources can skip checks.

    While the count is 0 and the queue is short, every flow has room.
    """

    __slots__ = ("count",)

    def __init__(self) -> None:
        self.count = 0


class Load:
    """The backlog of one flow (tab), and the backpressure on its sources.

    Attributes:
        id: The ID of the tab; empty for global config nodes.
        limit: The maximum backlog, and the policy when it is exceeded.
        queued: The number of queued deliveries at the last count.
        asked: The number of room checks since then; sources make one after each message.
        in_flight: The exact number of messages in asynchronous handlers.
        dropped: The number of messages dropped since the run started.
        full: The limit was exceeded, and the backlog has not yet drained to half of it.
        pressed: The number of wires to other processes that cannot accept more.
    """

    __slots__ = (
        "_listeners",
        "_pressure",
        "_waiters",
        "asked",
        "dropped",
        "full",
        "id",
        "in_flight",
        "limit",
        "pressed",
        "queued",
    )  # fmt: skip

    def __init__(self, id: str, limit: QueueLimit, pressure: Pressure) -> None:
        """``pressure`` is shared by all flows of the run."""
        self._pressure = pressure
        self.id = id
        self.limit = limit
        self.queued = 0
        self.asked = 0
        self.in_flight = 0
        self.dropped = 0
        self.full = False
        self.pressed = 0
        self._listeners: tuple[Callable[[bool], None], ...] = ()
        self._waiters: list[asyncio.Future[None]] = []

    @property
    def over(self) -> int:
        """The number of messages above the limit; 0 or negative while within it."""
        return self.queued + self.in_flight - self.limit.limit

    @property
    def has_room(self) -> bool:
        """Whether sources may send: the flow is not full, or its policy is not ``wait``."""
        return not self.full or self.limit.policy != "wait"

    def begin(self) -> bool:
        """Count a message that an asynchronous handler starts processing.

        Returns:
            False when the message is to be dropped; it is counted.

        Raises:
            QueueFullError: The policy is to fail.
        """
        if self.over >= 0:
            policy = self.limit.policy
            if policy == "fail":
                self.dropped += 1
                raise QueueFullError(
                    f"{self.in_flight} messages are in progress in asynchronous nodes of flow "
                    f'"{self.id}"; the limit is {self.limit.limit}. Send fewer messages, or '
                    "increase the limit in the tab's vgd.queue."
                )
            if policy != "wait":
                self.dropped += 1
                return False
            self.fill()
        self.in_flight += 1
        self._pressure.count += 1
        return True

    def end(self) -> None:
        """Count a message that an asynchronous handler has finished."""
        self.in_flight -= 1
        self._pressure.count -= 1
        if self.full:
            self.settle()

    def fill(self) -> bool:
        """Mark the flow as full; return False if it already was."""
        if self.full:
            return False
        self.full = True
        self._pressure.count += 1
        if self.limit.policy == "wait":
            self._notify(room=False)
        return True

    def settle(self) -> None:
        """Resume the sources once the backlog has drained to half of the limit."""
        below = self.queued + self.in_flight <= self.limit.limit // 2
        if self.full and below and not self.pressed:
            self.full = False
            self._pressure.count -= 1
            waiters, self._waiters = self._waiters, []
            for waiter in waiters:
                if not waiter.done():
                    waiter.set_result(None)
            self._notify(room=True)

    def press(self) -> Callable[[], None]:
        """Apply backpressure as if the queue were full, until the result is called (once)."""
        self.pressed += 1
        self.fill()

        def ease() -> None:
            self.pressed -= 1
            self.settle()

        return ease

    def listen(self, call: Callable[[bool], None]) -> Callable[[], None]:
        """Call with False when sources must pause and True when they may resume.

        Return an unsubscribe function.
        """
        self._listeners = (*self._listeners, call)

        def forget() -> None:
            self._listeners = tuple(other for other in self._listeners if other is not call)

        return forget

    async def room(self, *, in_flight: bool = False) -> None:
        """Wait until sources may send.

        An asynchronous handler passes ``in_flight``, so that its own message does not block it.
        """
        self.in_flight -= in_flight
        try:
            self.settle()
            while not self.has_room:
                waiter = asyncio.get_running_loop().create_future()
                self._waiters.append(waiter)
                await waiter
        finally:
            self.in_flight += in_flight

    def _notify(self, *, room: bool) -> None:
        for call in self._listeners:
            try:
                call(room)
            except Exception:
                logger.exception("A source failed while handling a queue notification")
