"""The at-least-once delivery protocol, and helpers for nodes that persist buffered messages."""

import hashlib
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Any, Protocol

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.message import Message

Release = Callable[[], None]
"""Reports that a node has finished with a message; later calls do nothing."""

PACKED = ":packed"
"""Key of a discarded message that is only an ID, because its node stored it as these bytes."""

_UNSAVED = ":unsaved"


class Deliveries(Protocol):
    """The interface of `vgd_kernel.engine.state.acknowledgements` for nodes.

    Attributes:
        is_available: The run is a deployment's, whose sources can wait for acknowledgements.
        has_stable_ids: The parts of a message get ids that a redelivery reproduces.
        is_on: A source expects acknowledgements.
        has_stored_work: The last checkpoint has pending messages, which a crash would repeat.
        checkpoint: Schedules a checkpoint; None if the run's state is not persisted.
        when_sent: Calls back once everything sent to other workers is durable.
    """

    is_available: bool
    has_stable_ids: bool
    is_on: bool
    has_stored_work: bool
    checkpoint: Callable[[], None] | None
    when_sent: Callable[[Callable[[], None]], None]

    def accept(self, send: Callable[[], None], acknowledge: Callable[[], None]) -> None:
        """Queue messages with ``send``, and call ``acknowledge`` once they are safe."""

    def enable(self) -> None:
        """Track messages from now on, because a source expects acknowledgements."""

    def use_stable_ids(self) -> None:
        """Set `has_stable_ids`."""

    def is_repeat(self, id: str) -> bool:
        """Return whether a message id was delivered recently, and remember it."""

    def refuse(self, node: str, msg: Message) -> None:
        """Handle a message for a node that did not start."""

    def is_stopping(self, node: str) -> bool:
        """Return whether a node is being stopped."""

    def is_removed(self, node: str) -> bool:
        """Return whether a deploy is stopping a node that the new revision does not have."""

    def after_restart(self, call: Callable[[], None]) -> None:
        """Call when the nodes that are being stopped have started again in this run."""


def derived_id(*parts: object) -> str:
    """Return a message id of 16 hex digits that depends only on the arguments."""
    return hashlib.blake2b(repr(parts).encode("utf-8", "replace"), digest_size=8).hexdigest()


def _same(item: Any) -> Any:
    return item


@dataclass(frozen=True, slots=True)
class Backlog:
    """An argument of `Context.keep` for items that do not change while they are held.

    A checkpoint encodes only the new items. If items are added at the end and removed at the front,
    it does not look at the others either.

    Attributes:
        items: Returns the items, oldest first, in a reversible collection.
        to_piece: Turns an item into plain data.
        head: Returns a few pieces that come first and may change.
    """

    items: Callable[[], Collection[Any]]
    to_piece: Callable[[Any], Any] = _same
    head: Callable[[], Iterable[Any]] = tuple

    def __call__(self) -> Iterator[Any]:
        """Yield all items as plain data."""
        yield from self.head()
        yield from map(self.to_piece, self.items())


def message_in(piece: Any) -> Message | None:
    """Return the input message of a stored item, if it is a single message."""
    if not isinstance(piece, dict) or "places" in piece:  # a partial group of a join
        return None
    msg = piece if "_msgid" in piece else piece.get("came", piece.get("msg"))
    return msg if isinstance(msg, dict) else None


def group_in(piece: Any) -> Message | None:
    """Return a stored incomplete group of a join as one message, or None for other items."""
    if not isinstance(piece, dict) or "places" not in piece:
        return None
    return {**piece["msg"], "payload": piece["values"] or [item for _, item in piece["items"]]}


def placeholder(piece: Any, why: str) -> dict[str, Any]:
    """Return the marker that a checkpoint stores for an item that it cannot serialize."""
    msg = message_in(piece) or {}
    return {_UNSAVED: why, "id": str(msg.get("_msgid", ""))}


def loss_in(piece: Any) -> str:
    """Describe the loss that a `placeholder` marks. Empty for other items."""
    if not isinstance(piece, dict) or _UNSAVED not in piece or "_msgid" in piece:
        return ""
    what = f"The message {piece['id']}" if piece["id"] else "A buffered message or group"
    return (
        f"{what} could not be stored and is lost unless its source sends it again: "
        f"{piece[_UNSAVED]}"
    )


def lacking_parts(size: int, count: int) -> str:
    """Describe an incomplete sequence for `PlatformContext.watch_inputs`; 0 is an unknown count."""
    lacking = f"{count - size:,} of the {count:,} parts" if count else "the last part"
    return (
        f"{lacking} of a sequence, so the later steps did not run. To skip items or allow some to "
        'fail, use "for each" and "collect" instead of "split"'
    )
