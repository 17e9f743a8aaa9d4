"""The protocol and message format of answers that are streamed in chunks (*pieces*).

Each chunk is a separate message with the ``_msgid`` and other properties of the input message, and
with ``msg.piece``::

    {"id": "9f…", "index": 0, "kind": "text"}

``id`` identifies the stream and ``index`` counts its chunks. A stream always ends with one message
of the kind ``end``, whose payload is the complete answer, or ``error``, whose payload is the
reason. Before that, ``text`` chunks carry the next part of the text. Nodes may send other kinds
(``tool``, ``source``), and readers skip those that they do not know.
"""

from collections.abc import Callable
from types import TracebackType
from typing import Any, NamedTuple, Self

from vgd_kernel.model.message import Message, clone

TEXT, END, ERROR = "text", "end", "error"


class Piece(NamedTuple):
    """The position and kind of a chunk in its stream."""

    id: str
    number: int
    kind: str

    @property
    def is_last(self) -> bool:
        return self.kind in (END, ERROR)


def piece_of(msg: Message) -> Piece | None:
    """Return a message's chunk marker, or None if ``msg.piece`` is missing or unrelated."""
    mark = msg.get("piece")
    if mark.__class__ is not dict or len(mark) != 3:
        return None
    id, index, kind = mark.get("id"), mark.get("index"), mark.get("kind")
    if isinstance(id, str) and isinstance(index, int) and isinstance(kind, str):
        return Piece(id, index, kind)
    return None


Follower = Callable[[Piece, Any], None]
"""Takes a piece and its payload, which it must not change."""


class Pieces:
    """Writes one stream. Returned by ``ctx.pieces``.

    As a context manager, it ends the stream with an ``error`` if an exception or cancellation
    leaves the block before `end`, so that no reader waits forever.

    Attributes:
        on_end: Set by the engine. Called with the message that holds the complete answer.
    """

    def __init__(
        self,
        id: str,
        msg: Message,
        send: Callable[[Message], None] | None,
        followers: Callable[[], tuple[Follower, ...]],
    ) -> None:
        self._id = id
        self._msg = msg
        self._send = send
        self._followers = followers
        self._count = 0
        self._has_ended = False
        self.on_end: Callable[[Message], None] | None = None

    @property
    def is_heard(self) -> bool:
        """Whether the chunks have a receiver. If not, a node need not stream its answer."""
        return self._send is not None or bool(self._followers())

    def add(self, payload: Any, kind: str = TEXT) -> None:
        mark = self._next(payload, kind)
        if self._send is not None:
            self._send(clone({**self._msg, "payload": payload, "piece": mark}))

    def pass_on(self, payload: Any, kind: str) -> None:
        """Send a chunk on the wire only, because the followers have already received it."""
        if self._send is not None:
            mark = {"id": self._id, "index": self._count, "kind": kind}
            self._count += 1
            self._send(clone({**self._msg, "payload": payload, "piece": mark}))

    def end(self, msg: Message) -> Message:
        """End the stream with the message that holds the complete answer. The node sends it."""
        mark = self._next(msg.get("payload"), END)
        if self.on_end is not None:
            self.on_end(msg)
        if self._send is not None:
            msg["piece"] = mark
        return msg

    def _next(self, payload: Any, kind: str) -> dict[str, Any]:
        assert not self._has_ended, "nothing follows the last piece"
        piece = Piece(self._id, self._count, kind)
        self._count += 1
        self._has_ended = piece.is_last
        for follower in self._followers():
            follower(piece, payload)
        return {"id": piece.id, "index": piece.number, "kind": kind}

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """End an open stream with an error, which the wire gets only if it got a chunk."""
        if not self._has_ended:
            if not self._count:
                self._send = None  # the catch nodes answer, as for any other message
            self.add(str(error) if isinstance(error, Exception) else "cancelled", ERROR)
