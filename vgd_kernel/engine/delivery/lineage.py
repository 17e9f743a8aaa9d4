"""Message lineage: records the node and the parent message that created each message ID.

A message keeps its ``_msgid`` from hop to hop, so hops cost nothing here. Only when a node creates
an ID (split, a source, a function that returns a new message) is it recorded in a ring buffer,
which takes about 0.3 us. For the nodes that one ID passed through, see `Recording.path`.
"""

from collections import deque
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from itertools import chain, islice, repeat
from operator import length_hint
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.scheduling.ports import Target
from vgd_kernel.engine.scheduling.watchdog import Watch
from vgd_kernel.model.message import Message

handling: ContextVar[tuple[RunningNode, Message] | None] = ContextVar("handling", default=None)
"""The node and message of the asynchronous handler that runs in the current task."""


@dataclass(frozen=True, slots=True)
class Ancestor:
    """The origin of one message ID.

    Attributes:
        node: The ID of the node that created it; empty if it came from outside.
        parent: The ID of the message that the node was handling, if any.
    """

    msgid: str
    node: str
    parent: str


_Origin = tuple[RunningNode | None, str]
"""The node that is creating IDs now, and the ID of the message that it is handling."""


class Lineage:
    """Records the origins of a run's message IDs."""

    def __init__(
        self,
        ids: Iterator[str],
        size: int,
        watch: Watch,
        current: Callable[[], tuple[Target, Any] | None],
        owner: Callable[[Target], RunningNode | None],
    ) -> None:
        """Record the newest ``size`` IDs; ``current`` returns the delivery being handled."""
        self._ids = ids
        self._size = size
        self._current = current
        self._owner = owner
        self._origins: deque[Any] = deque(maxlen=3 * size)  # flat (id, node, parent) triples
        self._origin, self.new_id = self._compiled(watch)

    def _compiled(self, watch: Watch) -> tuple[Callable[[], _Origin], Callable[[], str]]:
        """Return a function that finds the current origin, and `new_id`.

        A handler is looked up once, when it creates its first ID.
        """
        running, next_id, note = watch.running, self._ids.__next__, self._origins.extend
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
            # `origin` is inlined, because this runs for each message that a function creates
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
        """Return a function that creates IDs in bulk, which is much cheaper than one by one.

        Their origin is the delivery being handled now.
        """
        node, parent = self._origin()

        def make(count: int) -> list[str]:
            ids = list(islice(self._ids, count))
            # The ring buffer would drop the earlier ones at once.
            newest = ids[-self._size :] if self._size else ()
            notes = zip(newest, repeat(node), repeat(parent), strict=False)
            self._origins.extend(chain.from_iterable(notes))
            return ids

        return make

    def source_id(self, node: RunningNode) -> str:
        """Return an ID for a message without a parent, at half the cost of `new_id`."""
        id = next(self._ids)
        self._origins.extend((id, node, ""))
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
        """Return the origins of an ID and its ancestors, as far as the ring buffer has them."""
        flat = iter(self._origins)
        origins = {id: (node, parent) for id, node, parent in zip(flat, flat, flat, strict=True)}
        ancestors: list[Ancestor] = []
        while msgid and all(msgid != ancestor.msgid for ancestor in ancestors):
            node, parent = origins.get(msgid, (None, ""))
            ancestors.append(Ancestor(msgid, node.id if node is not None else "", parent))
            msgid = parent
        return tuple(ancestors)
