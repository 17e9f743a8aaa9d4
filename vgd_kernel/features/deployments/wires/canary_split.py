"""Splits a source's messages between the local flow and a canary release, by message key.

Keys are grouped into *slots*, and each slot belongs to one side. When slots change sides, their
messages are held until the previous side has handled everything that it got. So no key is processed
by both sides at the same time, and each stays in order. Other slots are not affected. See
`vgd_kernel.features.deployments.canary`.
"""

import asyncio
import zlib
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any

from vgd_kernel.features.deployments.canary import SLOTS
from vgd_kernel.features.deployments.wires.lane import when_all
from vgd_kernel.features.deployments.wires.wire import Wire
from vgd_kernel.model.context import Send
from vgd_kernel.model.errors import ExpressionError, MessageError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.values.paths import getter

Call = Callable[[], None]

MAX_HELD = 10_000
"""With more held messages the sources of the flow wait."""

RECALLED = 100_000
"""Added to a replica's number, this names the channel on which it recalls a canary's messages."""

_STRIDE = 157
"""Without a key the slots take turns in steps near the golden ratio, which spreads every share."""


class _LocalSide:
    """The local side of a shift; like a lane, it tracks when its messages are handled."""

    def __init__(self, keep: Send, handle: Callable[[Call, Call], None]) -> None:
        self._keep = keep
        self._handle = handle
        self._call_soon = asyncio.get_running_loop().call_soon
        self._messages: list[Message] = []
        self._batches: deque[list[Call]] = deque()  # the callbacks that wait for each
        self._first = 0  # number of the oldest batch
        self._handled: set[int] = set()

    def enqueue(self, msg: Message) -> None:
        self._messages.append(msg)
        if len(self._messages) == 1:
            self._call_soon(self.flush)

    def flush(self) -> None:
        if not self._messages:
            return
        messages, self._messages = self._messages, []
        number = self._first + len(self._batches)
        self._batches.append([])

        def send() -> None:
            for msg in messages:
                self._keep(msg)

        self._handle(send, lambda: self._end(number))

    def _end(self, number: int) -> None:
        self._handled.add(number)
        while self._first in self._handled:
            self._handled.remove(self._first)
            self._first += 1
            for call in self._batches.popleft():
                call()

    def when_settled(self, call: Call) -> bool:
        self.flush()
        if self._batches:
            self._batches[-1].append(call)
        return bool(self._batches)


class Shift:
    """The traffic splitter behind one port of a source. Use it only on its run's loop."""

    def __init__(
        self,
        wire: Wire,
        keep: Send,
        handle: Callable[[Call, Call], None],
        press: Callable[[], Call],
        when_delivered: Callable[[Call], None],
    ) -> None:
        """Start with all slots on the local side.

        Args:
            wire: The wire to the canary.
            keep: Sends a message to the local nodes.
            handle: Calls the first function, and the second once all that it sent is handled.
            press: Applies backpressure to the sources; returns the function that releases it.
            when_delivered: Calls back once other workers have handled what the local nodes sent.
        """
        self._wire = wire
        self._local = _LocalSide(keep, handle)
        self._press = press
        self._when_delivered = when_delivered
        self._ease: Call | None = None
        self._key: Callable[[Message], Any] | None = None
        self._turn = 0
        self._slots = self._target_slots = 0
        self._moving = range(0)
        self._held: list[Message] = []
        self._waiters: list[Call] = []

    def set_canary_slots(self, slots: int, key: str) -> None:
        """Set the canary's target number of slots; they move as soon as they can."""
        self._key, self._target_slots = getter(key) if key else None, slots
        self._move()

    def send(self, msg: Message) -> None:
        """Route a message to the side that has its slot."""
        if self._key is None:  # no order is promised, so nothing is held
            self._turn = (self._turn + _STRIDE) % SLOTS
            self._enqueue(msg, self._turn < self._target_slots)
            return
        try:
            value = to_text(self._key(msg))
        except ExpressionError:  # it lacks the key, and shares a slot with all others that do
            value = "undefined"
        slot = zlib.crc32(value.encode("utf-8", "replace")) % SLOTS
        if slot not in self._moving:
            self._enqueue(msg, slot < self._slots)
            return
        self._held.append(msg)
        if len(self._held) > MAX_HELD and self._ease is None:
            self._ease = self._press()

    def _enqueue(self, msg: Message, is_for_canary: bool) -> None:
        if is_for_canary:
            try:
                self._wire.send(msg)
                return
            except MessageError:  # an unserializable message is handled here
                pass
        self._local.enqueue(msg)

    def _move(self) -> None:
        if self._moving or self._slots == self._target_slots:
            return
        self._moving = range(*sorted((self._slots, self._target_slots)))
        giver = self._local if self._target_slots > self._slots else self._wire
        waits = giver is self._local and self._key is not None
        arrive = partial(self._when_delivered, self._arrive) if waits else self._arrive
        if not giver.when_settled(arrive):
            arrive()

    def _arrive(self) -> None:
        """Complete a move toward the current target, once no moving slot has a message left."""
        if self._moving:
            self._slots = min(max(self._target_slots, self._moving.start), self._moving.stop)
            self._release()
            self._move()

    def _release(self) -> None:
        held, self._held, self._moving = self._held, [], range(0)
        for msg in held:
            self.send(msg)
        if self._ease is not None:
            self._ease()
            self._ease = None
        waiters, self._waiters = self._waiters, []
        for call in waiters:
            if not self.when_safe(call):
                call()

    def when_safe(self, call: Call) -> bool:
        """Call back once all messages so far are handled or logged; False if they already are."""
        if self._held:
            self._waiters.append(call)
            return True
        return when_all((self._local.when_settled, self._wire.when_safe), call)

    def flush(self) -> None:
        """Send all held messages to the side that had their slot, because the node is stopping."""
        self._target_slots = self._slots
        self._release()
        self._local.flush()

    def to_json(self) -> dict[str, Any]:
        """Return how many slots the canary has, and whether some are moving."""
        return {"slots": self._slots, "is_moving": bool(self._moving)}
