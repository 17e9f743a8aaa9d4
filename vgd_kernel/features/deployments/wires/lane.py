"""One lane of a wire, from here to one copy of the receiving part: the driver of an `Outlet`."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Protocol, assert_never

from vgd_kernel.features.deployments.wires.frames import (
    Answer,
    Data,
    Heard,
    Open,
    ToReceiver,
    write,
)
from vgd_kernel.features.deployments.wires.outlet import Outlet
from vgd_kernel.features.deployments.wires.outlet_events import (
    Begin,
    Bounds,
    Connected,
    Disconnected,
    Event,
    Given,
    Lost,
    Press,
    Refused,
    Retry,
    Secured,
    Send,
    Settled,
    Sync,
    Synced,
)
from vgd_kernel.services.parcels import Parcel, join, values_apart

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.wires.link import Link
    from vgd_kernel.features.deployments.wires.message_log import MessageLog

RETRY_S = 1.0
"""Pause before a log that has failed is tried again."""


class Owner(Protocol):
    """The wire or backlog that a lane belongs to."""

    def press(self, lane: Lane, *, full: bool) -> None:
        """Take note that a lane cannot take more, or can again."""

    def lose(self, lost: Lost) -> None:
        """Take note that messages were given up."""

    def refused(self, reason: str) -> None:
        """Take note that a receiver takes nothing from here, and why."""

    def greeted(self) -> None:
        """Take note that the receiver of a lane reads something else than the one before."""


class Lane:
    """Sends to one receiver after the other, wherever it is.

    Attributes:
        number: Of this process's lanes; names it on connections.
        log: Its messages on disk.
        outlet: The rules.
        owner: Set by `attach`.
        channel: Where it has sent last; empty before that.
        taken: How many messages the owner has given it.
        given: Messages that go out at the next turn of the loop.
        call_soon: The loop's.
        arrow: The receiver reads tables as Arrow.
    """

    def __init__(
        self, number: int, log: MessageLog, bounds: Bounds, plain: Callable[[Parcel], Parcel]
    ) -> None:
        """Begin with what a log holds; ``plain`` returns a parcel without Arrow."""
        self.number = number
        self.log = log
        self.outlet = Outlet(bounds, "wait", log.state())
        self.outlet.recover(*log.read_in_hand())
        self.owner: Owner
        self.channel = ""
        self.taken = 0
        self._begin: Callable[[int, int], Open]
        self._plain = plain
        self.call_soon = asyncio.get_running_loop().call_soon
        self.given: list[Parcel] = []
        self.arrow = False
        self._last_with_arrow = self.outlet.last  # later ones are packed for this receiver
        self._waiters: deque[tuple[int, Callable[[], None]]] = deque()
        self._safe_waiters: deque[tuple[int, Callable[[], None]]] = deque()
        self._link: Link | None = None
        self._retry: asyncio.TimerHandle | None = None
        self._open_s = time.monotonic()
        self._is_closed = False

    def attach(self, owner: Owner, begin: Callable[[int, int], Open]) -> None:
        """Work for another owner; ``begin`` makes an Open of `number` and that of the attempt."""
        self.owner, self._begin, self.taken = owner, begin, 0
        self._waiters.clear()

    def resume(self) -> None:
        """Tell the receiver and the owner where things stand, after `attach`."""
        self.owner.press(self, full=self.outlet.full)
        self.renew()
        self.tell(Retry())

    @property
    def away_s(self) -> float:
        """For how long no receiver has been connected."""
        return 0.0 if self.outlet.is_open else time.monotonic() - self._open_s

    def give(self, parcel: Parcel) -> None:
        """Take a message; it goes out with all others that come before the loop's next turn."""
        self.given.append(parcel)
        if len(self.given) == 1:
            self.call_soon(self.flush)

    def flush(self) -> None:
        """Send what was given."""
        if self.given:
            parcels, self.given = self.given, []
            self.taken += len(parcels)
            self.tell(Given(parcels))

    def when_settled(self, call: Callable[[], None]) -> bool:
        """Call when nothing is left of what was given; False when that is so already."""
        self.flush()
        if self.outlet.settled == self.outlet.last:
            return False
        self._waiters.append((self.outlet.last, call))
        return True

    def when_safe(self, call: Callable[[], None]) -> bool:
        """Call when all that was given is on disk or settled; False when that is so already."""
        self.flush()
        if self.outlet.safe == self.outlet.last:
            return False
        self._safe_waiters.append((self.outlet.last, call))
        return True

    def lead(self, link: Link | None) -> None:
        """Send over another connection from now on."""
        if link is self._link:
            return
        if self._link is not None:
            self._link.leave(self)
            self.tell(Disconnected())
        self._link = link
        if link is not None:
            link.join(self)

    def close(self) -> asyncio.Future[None]:
        """End; the result is done when the log is written and closed, or deleted if empty."""
        self.flush()
        self._is_closed = True
        self.lead(None)
        if self._retry is not None:
            self._retry.cancel()
        return self.log.close(self.outlet.last_sync())

    def renew(self) -> None:
        """Say Open again: the epoch or the copy at the other end has changed."""
        if self._link is not None and self._link.connected:
            self.tell(Connected())

    def greeted(self, *, arrow: bool) -> None:
        """Hear what the receiver reads; what was packed for another one is packed anew for it."""
        if arrow == self.arrow:
            return
        self.arrow = arrow
        if not arrow:
            self._last_with_arrow = self.outlet.last + len(self.given)
        self.owner.greeted()

    def answered(self, answer: Answer) -> None:
        """Confirm an answer to a request."""
        self._say(Heard(self.number, answer.number))

    def refused(self, reason: str) -> None:
        """Hear that the other worker lets nobody of us connect."""
        self.owner.refused(reason)

    def tell(self, event: Event) -> None:
        """Hand an event to the rules and do what they say."""
        if self._is_closed:
            return
        if self.outlet.is_open:
            self._open_s = time.monotonic()
        calls = []  # they may give further messages, which must not overtake these effects
        for effect in self.outlet.handle(event):
            match effect:
                case Send(batch):
                    if self._link is not None and self._link.is_to_self:
                        self.log.note_in_hand(self.outlet.in_hand())
                    parcels: Sequence[Parcel] = batch.parcels
                    if batch.first <= self._last_with_arrow and not self.arrow:
                        parcels = [self._plain(parcel) for parcel in parcels]
                    frame = Data(self.number, batch.first, batch.count, self.outlet.settled)
                    self._say(frame, join(parcels), *values_apart(parcels))
                case Settled(upto):
                    while self._waiters and self._waiters[0][0] <= upto:
                        calls.append(self._waiters.popleft()[1])
                case Secured(upto):
                    while self._safe_waiters and self._safe_waiters[0][0] <= upto:
                        calls.append(self._safe_waiters.popleft()[1])
                case Begin(attempt):
                    opening = self._begin(self.number, attempt)
                    self.channel = opening.channel
                    self._say(opening)
                case Sync():
                    self.log.sync(effect, self._synced)
                case Press(full):
                    self.owner.press(self, full=full)
                case Lost():
                    self.owner.lose(effect)
                case Refused(reason):
                    self.owner.refused(reason)
                case _:
                    assert_never(effect)
        for call in calls:
            call()

    def _synced(self, synced: Synced) -> None:
        if synced.error and not self._is_closed:
            if self._retry is not None:
                self._retry.cancel()
            self._retry = asyncio.get_running_loop().call_later(RETRY_S, self.tell, Retry())
        self.tell(synced)

    def _say(self, frame: ToReceiver, *more: bytes) -> None:
        if self._link is not None:  # what is lost with a connection is sent again on the next
            self._link.send([write(frame), *more])


def when_all(
    parts: Iterable[Callable[[Callable[[], None]], bool]], call: Callable[[], None]
) -> bool:
    """Call when several things are settled; False when they are already.

    Args:
        parts: Each takes what to call when it is settled, and tells whether it will.
        call: Called once.
    """
    left = 0

    def settled() -> None:
        nonlocal left
        left -= 1
        if not left:
            call()

    left = sum([part(settled) for part in parts])
    return bool(left)
