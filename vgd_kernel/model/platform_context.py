"""What the platform's own nodes see of the world beside `Context`.

These members belong to how the engine works today, so other authors do without them: they may
change with any release. Every context has them at run time.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from typing import Any, Protocol, cast

from vgd_kernel.model.context import Context, Send
from vgd_kernel.model.holding import Deliveries, Release
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node


class PlatformContext(Context, Protocol):
    """The whole context of a node."""

    def done_all(self, msgs: Iterable[Message]) -> None:
        """Tell that messages are handled completely; costs nothing while nobody listens."""

    @property
    def run_id(self) -> str:
        """Id of the run: nodes of one run may share what belongs to it."""

    @property
    def run_name(self) -> str:
        """Name of the flow, or of the copy of a deployment: the same after a restart."""

    @property
    def completion_heard(self) -> bool:
        """Whether `done` tells anyone."""

    @property
    def may_defer(self) -> bool:
        """Whether all who would see a message that is sent now accept `model.deferred` tables."""

    @property
    def failures_are_read(self) -> bool:
        """Whether a failed message may reach a catch node or the dead-letter queue."""

    @property
    def wire_counts(self) -> tuple[int, ...]:
        """Number of wires per output port."""

    @property
    def steps_before(self) -> tuple[str, ...]:
        """Ids of the nearest steps (`NodeSpec.step`) whose messages come to this node, sorted."""

    @property
    def senders(self) -> Sequence[tuple[str, str]]:
        """Id and name of the sender of each wire into this node, from the top of the canvas."""

    @property
    def only_receiver(self) -> Callable[[Message], Any] | None:
        """What takes the messages of output 0 right now, when that has exactly one wire.

        It is what the receiver's ``start`` returned, unless somebody taps it.
        """

    def count_sent(self, port: int, more: int) -> None:
        """Count messages that were handed to `only_receiver` directly."""

    def behind(self, handler: Callable[[Message], Any]) -> int | None:
        """Return how many messages wait in the run behind the one that a handler has."""

    def following(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Take over the messages that come next in the run when they are for this handler, too.

        None of another node stands between them, so to handle them together keeps their order.
        """

    def upcoming(self, handler: Callable[[Message], Any], most: int) -> list[Message]:
        """Return the next messages for this handler, so many at most; they stay in the queue."""

    @property
    def order_is_seen(self) -> bool:
        """Whether others could notice that this node handles a message early, or late."""

    def soon(self, call: Callable[..., None], *args: Any) -> None:
        """Call when what is queued now has been handled, before the loop does anything else."""

    def next(self, call: Callable[..., None], *args: Any) -> None:
        """Call before anything else that is queued is handled: what goes on keeps its turn."""

    def press(self) -> Callable[[], None]:
        """Let the sources of the flow wait as if its queue was full, where its policy is to wait.

        For nodes that hand messages to something slower than the flow. Returns what ends that; to
        be called once.
        """

    @property
    def deliveries(self) -> Deliveries | None:
        """What tracks the messages of sources that expect acknowledgements; None in tests."""

    def hold(self, msg: Message) -> Release | None:
        """Report that the node still works on a message after its handler has returned.

        Until the result is called, a restart delivers the message again. The result is None in a
        run whose sources expect no acknowledgements.
        """

    def watch_backlog(self, backlog: Callable[[], Collection[Message]]) -> None:
        """Name the node's own queue of unhandled input, which a restart delivers again."""

    def at_run_end(self, call: Callable[[], Awaitable[None] | None]) -> None:
        """Call something when the run has stopped, even if this node is closed earlier."""

    def source_id(self) -> str:
        """Return a fresh id for a message that no other one led to, for less than `new_id`."""

    @property
    def resources(self) -> Mapping[str, float]:
        """What the node itself asks of a worker: ``vgd.placement.resources`` of its entry."""

    def env_names(self) -> Iterable[str]:
        """Return the names that `env` knows, of all levels."""

    @property
    def process_environment(self) -> Mapping[str, str]:
        """The variables of the process alone, as flows may see them."""

    def link(self, target: Any, *, by_name: bool = False) -> Send:
        """Return what hands a message to a *link in* node, as a link call does.

        Args:
            target: Its id, or (``by_name``) its name: first on the same tab, then anywhere.
            by_name: Whether a name will do.

        Raises:
            UnknownNodeError: There is no such node, or several have the name.
        """

    def on_link_return(self, call: Callable[[str, Message], None]) -> None:
        """Take ``(id of the call, message)`` when a call of this node comes back."""

    def link_return(self, caller: str, call: str, msg: Message) -> bool:
        """Hand a message back to the node that called; False when it takes none."""

    def on_uncaught(self, call: Callable[[str, Message], None]) -> None:
        """Take ``(text, message)`` of each error in the run that no catch node took; until stop."""

    def on_unanswered(self, call: Callable[[str, Message], None]) -> None:
        """As `on_uncaught`; caught errors too, while no catch node leads to a link return."""

    def receivers(self, node: str) -> Sequence[tuple[str, Node | None]]:
        """Return id and config of the nodes that a node is wired or linked to now."""

    def count(self, amounts: Mapping[str, float]) -> None:
        """Add to totals that the node's metrics show by these names, such as tokens."""


def platform(ctx: Context) -> PlatformContext:
    """Return the whole of a context."""
    return cast("PlatformContext", ctx)
