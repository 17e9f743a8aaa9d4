"""Inputs and outputs of nodes, compiled: closures over cells that can be rebound.

All ports to a node share one closure cell that holds its target. `Inbox.bind` rebinds the
cell, so a tap costs nothing while there is none.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import count
from types import CellType
from typing import Any, Protocol

from vgd_kernel.engine.closures import (
    become,
    deliver,
    drop,
    forward,
    many_wires,
    observed,
    one_wire,
    routed,
    several_wires,
    twin,
    with_cells,
)
from vgd_kernel.model.message import Message

Target = Callable[[Any], Any]
"""What takes one item from the queue."""

Sender = tuple[Any, ...]
"""Template of what a port does, and the values of its parameters."""

_DROP, _ONE_WIRE, _FORWARD = (drop,), (one_wire,), (forward,)

MANY = 3
"""From so many clones on it is cheaper to look through a message once (`model.copies`)."""


Outgoing = tuple[int, int, Message]
"""Number of a port, number of one of its wires, and what is sent there."""


class Route(Protocol):
    """Takes what a port sends, in place of its wires."""

    def __call__(self, msg: Message) -> None:
        """Take a message that the port has counted."""

    def emit(self, outgoing: Iterable[Outgoing], *, clone_first: bool = False) -> None:
        """Take what one call of the node sends over all of its ports."""


class PortObserver(Protocol):
    """Sees what a port sends, after it is counted and before any node handles it."""

    def sent(self, msgs: Sequence[Message]) -> None:
        """Take messages; while the observer is paused, at most the last one of a burst."""

    def streaming(self, msgs: Sequence[Message], entries: list[Any] | None) -> None:
        """Take a batch of a long stream, also while paused; the last has its queue entries."""


class Inbox:
    """The input of a node, compiled.

    ``cell`` holds what takes the items; all ports with one wire, to here, share it.
    """

    __slots__ = ("_deliver", "_extend", "_queue", "cell")

    def __init__(self, queue: list[Any], extend: CellType) -> None:
        """Make an input of a queue; ``extend`` holds what adds a pair to it."""
        self._queue = queue
        self._extend = extend
        self._deliver: Callable[[Any], None] | None = None
        self.cell = CellType(self._drop)

    @property
    def deliver(self) -> Callable[[Any], None]:
        """What queues one item for the node; made when it is asked for: most never are."""
        if self._deliver is None:
            self._deliver = with_cells(deliver, extend=self._extend, target=self.cell)
        return self._deliver

    @property
    def target(self) -> Target:
        """What takes the items."""
        target: Target = self.cell.cell_contents
        return target

    def bind(self, target: Target) -> None:
        """Set the target; items that are queued already go to the new one too.

        What was sent while there was none is dropped, as in Node-RED: nodes start in order.
        """
        queue, old = self._queue, self.cell.cell_contents
        if old == self._drop:
            self.cell.cell_contents = target
            return
        for index in range(0, len(queue), 2):
            if queue[index] is old:
                queue[index] = target
        self.cell.cell_contents = target

    def succeed(self, target: Target) -> Target:
        """Set the target for what is sent from now on; return the one that queued items go to."""
        old = self.target
        self.cell.cell_contents = target
        return old

    def release(self) -> Target:
        """Drop items from now on; return what took them (`Scheduler.discard` takes it)."""
        old = self.target
        self.cell.cell_contents = self._drop
        return old

    def _drop(self, item: Any) -> None:
        """Take items until there is a target; a method, so that each inbox has its own."""


class Port:
    """One output of a node, compiled.

    ``send`` hands a message to all wires: itself to the first, clones to the rest; it stays the
    same function when the port is wired anew. ``inboxes`` is where the wires end, in order.
    ``route`` takes the messages in place of the wires while it is set (`intercept`).
    ``observer`` sees the messages while ``is_observed``; paused, it costs nothing (`observe`).
    ``tap`` sees them too, beside the observer (`set_tap`). ``on_observed`` is called when either
    changes.
    """

    __slots__ = (
        "_count", "_extend", "_is_paused", "_target", "_unrouted", "_wired_at", "inboxes",
        "is_observed", "observer", "on_observed", "route", "send", "tap",
    )  # fmt: skip

    def __init__(self, inboxes: tuple[Inbox, ...], sent: int, **shared: CellType) -> None:
        """Make a port.

        Args:
            inboxes: Where its wires end.
            sent: Count to start from.
            shared: The cells ``extend`` and ``new_id`` of the scheduler.
        """
        self._count = CellType(sent)
        self._extend = shared["extend"]
        self._target = inboxes[0].cell if inboxes else CellType()
        self.route: Route | None = None
        self.observer: PortObserver | None = None
        self.tap: Callable[[Sequence[Message]], None] | None = None
        self.is_observed = self._is_paused = False
        self.on_observed: Callable[[], None] | None = None
        self.send = with_cells(drop, count=self._count, target=self._target, **shared)
        self.wire(inboxes)

    @property
    def sent(self) -> int:
        """How many messages went out."""
        count: int = self._count.cell_contents
        return count

    @property
    def sent_since_wired(self) -> int:
        """How many messages went out over the present wires."""
        return self.sent - self._wired_at

    def add(self, more: int) -> None:
        """Count messages that went out by `Inbox.deliver`."""
        self._count.cell_contents += more

    @property
    def is_plain(self) -> bool:
        """Whether messages go over one wire, and nobody looks at them."""
        return self.route is None and self._unrouted in (_ONE_WIRE, _FORWARD)

    def pairs(self, msgs: Sequence[Message], new_ids: Callable[[int], list[str]]) -> list[Any]:
        """Return entries for the queue that do what `send` does, at a third of its price.

        Args:
            msgs: Go over the one plain wire; counted here.
            new_ids: Makes so many ids.
        """
        nameless = [msg for msg in msgs if "_msgid" not in msg]
        for msg, id in zip(nameless, new_ids(len(nameless)), strict=True):
            msg["_msgid"] = id
        self._count.cell_contents += len(msgs)
        pairs = [self._target.cell_contents] * (2 * len(msgs))
        pairs[1::2] = msgs
        return pairs

    def wire(self, inboxes: tuple[Inbox, ...]) -> None:
        """Set where the wires end; each node but the first gets a clone of its own."""
        self.inboxes = inboxes
        self._wired_at = self.sent
        self.share(())

    def share(self, reads: Sequence[bool]) -> None:
        """Send one clone to all those nodes but the first that only read (`readers`).

        Args:
            reads: Whether they do, in the order of the wires, without the first; none does when
                it is empty.
        """
        if not self.inboxes:
            self._become(_DROP)
        elif len(self.inboxes) == 1 and self.inboxes[0].cell is self._target:
            self._become(_ONE_WIRE)
        else:
            first, *others = (inbox.deliver for inbox in self.inboxes)
            if len(others) < MANY and sum(reads) < 2:
                self._become((several_wires, first, tuple(others)))
                return
            numbers = count(int(any(reads)))  # of clones; those that only read get the first one
            taken = [0 if each else next(numbers) for each in reads or [False] * len(others)]
            numbered = tuple(zip(others, taken, strict=True))
            self._become((many_wires, first, numbered, next(numbers)))

    def intercept(self, route: Route | None) -> None:
        """Hand every message to a function, once it is counted; None: to the wires again."""
        self.route = route
        self._become(self._unrouted)

    def observe(self, observer: PortObserver | None, *, is_paused: bool = False) -> None:
        """Set or remove the observer, or pause it."""
        self.observer, self._is_paused = observer, is_paused
        self.set_tap(self.tap)

    def set_tap(self, tap: Callable[[Sequence[Message]], None] | None) -> None:
        """Set or remove the tap."""
        self.tap = tap
        self.is_observed = tap is not None or (self.observer is not None and not self._is_paused)
        self._become(self._unrouted)
        if self.on_observed is not None:
            self.on_observed()

    def show(self, msgs: Sequence[Message]) -> None:
        """Show the observer messages that were counted, and did not pass through ``send``."""
        if self.tap is not None:
            self.tap(msgs)
        if self.observer is not None and not self._is_paused:
            self.observer.sent(msgs)

    def _become(self, sender: Sender) -> None:
        self._unrouted = sender
        become(self.send, *(sender if self.route is None else (routed, self.route)))
        if self.is_observed:
            sent = self.show if self.tap or self.observer is None else self.observer.sent
            become(self.send, observed, twin(self.send), sent)

    def pass_on(self) -> Target:
        """Return the target of a node that only passes on: its messages have ids already."""
        if len(self.inboxes) == 1 and self.inboxes[0].cell is self._target:
            self._become(_FORWARD)
        return self.send
