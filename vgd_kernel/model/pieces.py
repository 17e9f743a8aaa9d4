"""Streams: an answer that is sent in pieces, as they come.

Each piece is a message of its own, with the ``_msgid`` and the other properties of the message that
is answered, and with ``msg.piece``::

    {"id": "9f…", "index": 0, "kind": "text"}

``id`` is the same for all pieces of one answer and ``index`` counts them. A stream always ends with
one message of the kind ``end``, whose payload is the whole answer, or ``error``, whose payload says
why there is none. Between them, ``text`` is the next part of a text; nodes may send other kinds
(``tool``, ``source``), which readers that do not know them skip.
"""

from __future__ import annotations

from collections.abc import Callable
from types import TracebackType
from typing import Any, NamedTuple, Self

from vgd_kernel.model.message import Message, clone

TEXT, END, ERROR = "text", "end", "error"


class Piece(NamedTuple):
    """Where a message stands in its stream; see the module."""

    id: str
    number: int
    kind: str

    @property
    def is_last(self) -> bool:
        """Whether the stream ends with it."""
        return self.kind in (END, ERROR)


def piece_of(msg: Message) -> Piece | None:
    """Return which piece a message is; None for any other, whatever it calls ``piece``."""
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
    """Writes one stream; made by ``ctx.pieces``.

    As a context manager it ends the stream with an ``error`` when the block is left before `end`,
    by an exception or by cancellation, so that no reader waits for ever.

    Attributes:
        on_end: Set by the engine; gets the message that holds the whole answer.
    """

    def __init__(
        self,
        id: str,
        msg: Message,
        send: Callable[[Message], None] | None,
        followers: Callable[[], tuple[Follower, ...]],
    ) -> None:
        """Take the id, the message that is answered, the port (if any) and who listens."""
        self._id = id
        self._msg = msg
        self._send = send
        self._followers = followers
        self._count = 0
        self._has_ended = False
        self.on_end: Callable[[Message], None] | None = None

    @property
    def is_heard(self) -> bool:
        """Whether anybody gets the pieces; if not, a node may fetch its answer whole."""
        return self._send is not None or bool(self._followers())

    def add(self, payload: Any, kind: str = TEXT) -> None:
        """Send the next piece."""
        mark = self._next(payload, kind)
        if self._send is not None:
            self._send(clone({**self._msg, "payload": payload, "piece": mark}))

    def pass_on(self, payload: Any, kind: str) -> None:
        """Send by the wire alone what the followers have heard from elsewhere."""
        if self._send is not None:
            mark = {"id": self._id, "index": self._count, "kind": kind}
            self._count += 1
            self._send(clone({**self._msg, "payload": payload, "piece": mark}))

    def end(self, msg: Message) -> Message:
        """End the stream with the message that holds the whole answer; the node then sends it."""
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
        """Return itself."""
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """End a stream that is still open; the wire hears of it only when it has had pieces."""
        if not self._has_ended:
            if not self._count:
                self._send = None  # the catch nodes answer, as for any other message
            self.add(str(error) if isinstance(error, Exception) else "cancelled", ERROR)
