"""From which message and node a message comes.

A message keeps its ``_msgid`` while nodes hand it on, so a hop tells nothing new and costs
nothing here. Only where a node makes a new id (split, a function that returns a new message, a
source) the id is noted with the node and the message that it was handling: some 0.3 us, in a
bounded ring. Which nodes a message passed with one id, a recording tells (`Recording.path`).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from itertools import chain, islice, repeat
from operator import length_hint
from typing import Any

from vgd_kernel.engine.ports import Target
from vgd_kernel.engine.running_node import RunningNode
from vgd_kernel.engine.watchdog import Watch
from vgd_kernel.model.message import Message

handling: ContextVar[tuple[RunningNode, Message] | None] = ContextVar("handling", default=None)
"""What an asynchronous handler handles, in its task."""


@dataclass(frozen=True, slots=True)
class Ancestor:
    """Where one message id comes from.

    Attributes:
        msgid: The id.
        node: Id of the node that made it; empty when it came from outside.
        parent: Id of the message that the node was handling; empty when it was handling none.
    """

    msgid: str
    node: str
    parent: str


_Origin = tuple[RunningNode | None, str]
"""Who makes ids just now, and the id of the message that it handles."""


class Lineage:
    """Notes who makes message ids in a run.

    Attributes:
        new_id: Returns a fresh id, and notes where it comes from.
    """

    def __init__(
        self,
        ids: Iterator[str],
        size: int,
        watch: Watch,
        current: Callable[[], tuple[Target, Any] | None],
        owner: Callable[[Target], RunningNode | None],
    ) -> None:
        """Note the newest ids.

        Args:
            ids: Fresh ids.
            size: How many are remembered.
            watch: Shows at which delivery the queue is.
            current: Returns what the queue is handling.
            owner: Finds the node that a target belongs to.
        """
        self._ids = ids
        self._size = size
        self._current = current
        self._owner = owner
        self._made: deque[Any] = deque(maxlen=3 * size)  # id, node and parent in turn
        self._origin, self.new_id = self._compiled(watch)

    def _compiled(self, watch: Watch) -> tuple[Callable[[], _Origin], Callable[[], str]]:
        """Return what tells the origin of an id that is made now, and `new_id`.

        A handler is looked up once, when it makes its first id.
        """
        running, next_id, note = watch.running, self._ids.__next__, self._made.extend
        entries: Any = None
        position = -1
        known: _Origin = (None, "")

        def origin() -> _Origin:
            nonlocal entries, position, known
            if not running:  # a task: there may be another one at the same position
                return self._find()
            now = len(watch.queue) - length_hint(watch.entries)
            if now != position or watch.entries is not entries:
                entries, position, known = watch.entries, now, self._find()
            return known

        def new_id() -> str:
            # `origin`, written out: it is called for each message that a function makes
            id = next_id()
            if (
                running
                and watch.entries is entries
                and len(watch.queue) - length_hint(entries) == position
            ):
                note((id, *known))
            else:
                note((id, *origin()))
            return id

        return origin, new_id

    def new_ids(self) -> Callable[[int], list[str]]:
        """Return what makes so many fresh ids, which come from what is handled now.

        Much cheaper than one by one.
        """
        node, parent = self._origin()

        def make(count: int) -> list[str]:
            ids = list(islice(self._ids, count))
            newest = ids[-self._size :] if self._size else ()
            notes = zip(newest, repeat(node), repeat(parent), strict=False)
            self._made.extend(chain.from_iterable(notes))
            return ids

        return make

    def source_id(self, node: RunningNode) -> str:
        """Return the id of a message that a node sends on its own; half the price."""
        id = next(self._ids)
        self._made.extend((id, node, ""))
        return id

    def handled(self) -> Message | None:
        """Return the message that is being handled, None when there is none."""
        _, item = self._current() or handling.get() or (None, None)
        return item if isinstance(item, dict) else None

    def _find(self) -> _Origin:
        current = self._current()
        if current is None:
            node, msg = handling.get() or (None, {})
            return node, msg.get("_msgid", "")
        target, item = current
        return self._owner(target), item.get("_msgid", "") if isinstance(item, dict) else ""

    def of(self, msgid: str) -> tuple[Ancestor, ...]:
        """Return where an id comes from: itself, its parent, and so on to what came from outside.

        It ends where the ring has forgotten.
        """
        made = {
            id: (node, parent) for id, node, parent in zip(*[iter(self._made)] * 3, strict=True)
        }
        found: list[Ancestor] = []
        while msgid and all(msgid != ancestor.msgid for ancestor in found):
            node, parent = made.get(msgid, (None, ""))
            found.append(Ancestor(msgid, node.id if node is not None else "", parent))
            msgid = parent
        return tuple(found)
