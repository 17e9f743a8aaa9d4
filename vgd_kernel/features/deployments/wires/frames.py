"""What the two ends of a wire say to each other: the first frame of every message between them.

    sender                                  receiver
    Open(channel, lane, epoch, sender)  ->
                                        <-  Welcome(life, taken, arrow)  or  Refuse(reason)
    Data(first, count) + messages       ->
                                        <-  Ack(upto), when all that came of them is handled
                                        <-  Answer(...) + body, to a lent HTTP response
    Heard(answers)                      ->
                                        <-  Leave, when the receiver ends on purpose

``stream`` is the sender's number for one lane on one connection. Messages are numbered from 1.
"""

from __future__ import annotations

from functools import cache
from typing import Any

import msgspec


class Frame(msgspec.Struct, frozen=True, array_like=True):
    """Any frame; which one it is stands in front."""

    stream: int


class Open(Frame, frozen=True, tag=1):
    """Begin, or go on after a new connection.

    Attributes:
        channel: Name of the wire.
        lane: Which of the senders of the wire this is; each has an order of its own.
        epoch: Of the sender's copy; an older one than was seen is refused.
        sender: Id of the sender's life; numbers begin again with another one.
        attempt: Grows with each Open of the sender; Welcome repeats it.
    """

    channel: str
    lane: str
    epoch: int
    sender: str
    attempt: int


class Data(Frame, frozen=True, tag=2):
    """Messages ``first`` to ``first + count - 1``; their parcels follow.

    ``settled`` is the last message that the sender has forgotten; release 0.2.0 leaves it out.
    """

    first: int
    count: int
    settled: int | None = None


class Heard(Frame, frozen=True, tag=3):
    """Answers up to this number need not be sent again."""

    answers: int


class Welcome(Frame, frozen=True, tag=4):
    """Go on.

    Attributes:
        life: Id of the receiver's life: another one has taken nothing yet.
        taken: Highest number that it has taken from this sender.
        attempt: Of the Open that it answers: one that was under way when the connection was lost
            says nothing of the new one.
        arrow: Tables may come as Arrow; a receiver without pyarrow takes them as columns.
    """

    life: str
    taken: int
    attempt: int
    arrow: bool = False


class Ack(Frame, frozen=True, tag=5):
    """All that came of the messages up to this number is handled."""

    upto: int


class Refuse(Frame, frozen=True, tag=6):
    """The sender may not send, for good."""

    reason: str


class Leave(Frame, frozen=True, tag=7):
    """The receiver of this life ends on purpose: what it has not acknowledged did it no harm."""

    life: str


class Answer(Frame, frozen=True, tag=8):
    """What an HTTP response was answered with; the body follows.

    Attributes:
        number: From 1, for `Heard`.
        response: What names the response at the sender of its message.
        status: HTTP status code.
        headers: Name and value.
        goes_on: The body is a stream, and further answers bring the next parts.
        offset: Bytes of a stream before this part, by which a repeated one is known.
    """

    number: int
    response: int
    status: int
    headers: list[tuple[str, str]]
    goes_on: bool = False
    offset: int = 0


ToReceiver = Open | Data | Heard
ToSender = Welcome | Ack | Refuse | Leave | Answer


def channel_to(channel: str, copy: int) -> str:
    """Return the name under which one copy of the receiving part takes a wire."""
    return f"{channel}#{copy}" if copy else channel


@cache
def _decoder(kinds: Any) -> Any:
    return msgspec.msgpack.Decoder(kinds).decode


_encode = msgspec.msgpack.Encoder().encode


def write(frame: ToReceiver | ToSender) -> bytes:
    """Return a frame as bytes."""
    return _encode(frame)


def read_by_receiver(data: bytes) -> ToReceiver:
    """Return what a sender said.

    Raises:
        ValueError: It is nothing that a sender says.
    """
    frame: ToReceiver = _decoder(ToReceiver)(data)
    return frame


def read_by_sender(data: bytes) -> ToSender:
    """Return what a receiver said.

    Raises:
        ValueError: It is nothing that a receiver says.
    """
    frame: ToSender = _decoder(ToSender)(data)
    return frame
