"""Lazy message streams, which create a node's output as the queue reaches it.

A list of 100,000 items can be split without holding 100,000 messages in memory. The order is the
same as if all had been queued together: the remainder is one queue entry behind the current batch,
and replaces itself with the next batch.
"""

from collections.abc import Callable, Iterator
from itertools import islice
from typing import Any

from vgd_kernel.engine.scheduling.ports import Inbox, Port
from vgd_kernel.model.message import Message


class MessageStream:
    """The unsent remainder of a stream; a queue entry that is called like a timer."""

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

    # `run_timer` reads these, because a stream is queued in the inbox for timers.
    cancelled = False
    args = ()

    def __init__(
        self,
        msgs: Iterator[Message],
        port: Port,
        fire: Inbox,
        new_ids: Callable[[int], list[str]],
        queue_next: Callable[[MessageStream], None],
    ) -> None:
        """Wrap messages that have not been sent yet.

        Args:
            port: Their output, which has one plain wire.
            fire: The inbox for the node's timers.
            queue_next: Queues `pairs` directly behind the current delivery.
        """
        self._msgs = msgs
        self._port = port
        self._fire = fire
        self._new_ids = new_ids
        self._queue_next = queue_next
        self._ahead: list[Message] | Exception = []
        self._is_long = False

    def pairs(self, most: int | None) -> list[Any]:
        """Return queue entries for the next ``most`` messages (None: all) and the remainder."""
        msgs, self._ahead = self._ahead, []
        if isinstance(msgs, Exception):
            raise msgs
        msgs += islice(self._msgs, None if most is None else most - len(msgs))
        port = self._port
        entries = port.pairs(msgs, self._new_ids)
        has_more = len(msgs) == most
        if port.observers:
            has_more = has_more and self._look_ahead()
            self._is_long = self._is_long or has_more
            if self._is_long:
                for observer in port.observers:
                    observer.streaming(msgs, None if has_more else entries)
            else:
                port.show(msgs)
        if has_more:
            entries += self._fire.target, self
        return entries

    def _look_ahead(self) -> bool:
        """Return whether anything follows, so that an observer knows the last batch."""
        try:
            self._ahead = list(islice(self._msgs, 1))
        except Exception as error:  # noqa: BLE001 - it is raised when its turn comes
            self._ahead = error
        return bool(self._ahead)

    def call(self) -> None:
        """Queue the next messages; called in the queue's order."""
        self._queue_next(self)
