"""Delivery receipts, which notify a node when a message it sent has left the flow or failed.

A node with ``hears="receipt"`` gets a `Receipt` in its handler whenever an *end* of its `Route` has
finished with a message, and whenever a node of the route reports an error with one.
"""

from collections.abc import Callable, Iterable, Mapping

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node

Receivers = Callable[[str], Iterable[tuple[str, Node | None]]]
"""Returns id and config of the nodes that a node is wired to."""


@dataclass(slots=True)
class Receipt:
    """A node has finished with a message. ``error`` is None if it succeeded.

    A recipient sets ``is_kept`` if it still has the failed message, which is then no dead letter.
    """

    node: str
    msg: Message
    error: str | None
    is_kept: bool = False


@dataclass(frozen=True, slots=True)
class Route:
    """The nodes that messages pass until they leave the flow.

    Attributes:
        nodes: All of them by ID, including the ends.
        ends: The IDs of those that send to the outside, or have only debug nodes downstream.
    """

    nodes: Mapping[str, Node | None]
    ends: frozenset[str]


def route_behind(start: str, receivers: Receivers) -> Route:
    """Return the route of a node's output messages."""

    def following(id: str) -> dict[str, Node | None]:
        return {to: it for to, it in receivers(id) if it is None or it.spec.type != "debug"}

    nodes = following(start) or dict(receivers(start))
    ends, waiting = set(), list(nodes)
    while waiting:
        id = waiting.pop()
        config = nodes[id]
        behind = {} if config is None or config.spec.delivers_outside else following(id)
        if not behind:
            ends.add(id)
        waiting += behind.keys() - nodes.keys() - {start}
        nodes |= {to: it for to, it in behind.items() if to != start}
    return Route(nodes, frozenset(ends))
