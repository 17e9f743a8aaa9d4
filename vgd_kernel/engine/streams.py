"""Messages that a node sends in a row, made when their turn comes.

A list of 100,000 items is taken apart without 100,000 messages in memory. They are handled in the
order that they would have if all had been queued at once: what remains stands in the queue as one
entry behind the first of them, and puts the next ones in its own place.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import islice
from typing import Any

from vgd_kernel.engine.ports import Inbox, Port
from vgd_kernel.model.message import Message


class Stream:
    """What remains of the messages; an entry of the queue that is called as a timer is."""

    __slots__ = (
        "_ahead",
        "_fire",
        "_is_long",
        "_msgs",
        "_new_ids",
        "_port",
        "_queue_next",
        "waits",
    )

    cancelled = False
    args = ()

    def __init__(
        self,
        msgs: Iterator[Message],
        port: Port,
        fire: Inbox,
        new_ids: Callable[[int], list[str]],
        queue_next: Callable[[Stream], None],
    ) -> None:
        """Take messages that were not sent yet.

        Args:
            msgs: Makes them.
            port: Where they go; it has one plain wire.
            fire: Takes the node's timers.
            new_ids: Makes so many ids.
            queue_next: Queues `pairs` behind what is handled now.
        """
        self._msgs = msgs
        self._port = port
        self._fire = fire
        self._new_ids = new_ids
        self._queue_next = queue_next
        self._ahead: list[Message] | Exception = []
        self._is_long = False

    def pairs(self, most: int | None) -> list[Any]:
        """Return entries for the queue: the next messages, so many or all, and what remains."""
        msgs, self._ahead = self._ahead, []
        if isinstance(msgs, Exception):
            raise msgs
        msgs += islice(self._msgs, None if most is None else most - len(msgs))
        port = self._port
        entries = port.pairs(msgs, self._new_ids)
        has_more = len(msgs) == most
        if port.observer is not None:
            has_more = has_more and self._look_ahead()
            self._is_long = self._is_long or has_more
            if self._is_long:
                port.observer.streaming(msgs, None if has_more else entries)
            else:
                port.show(msgs)
        if port.tap is not None and (port.observer is None or self._is_long):
            port.tap(msgs)
        if has_more:
            entries += self._fire.target, self
        return entries

    def _look_ahead(self) -> bool:
        """Tell whether anything follows, so that an observer knows the last batch."""
        try:
            self._ahead = list(islice(self._msgs, 1))
        except Exception as error:  # noqa: BLE001 - it is raised when its turn comes
            self._ahead = error
        return bool(self._ahead)

    def call(self) -> None:
        """Queue the next messages; called in the queue's order."""
        self._queue_next(self)
