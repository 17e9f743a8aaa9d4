"""Defines and encodes the header frames of the protocol that carries messages between workers.

    sender                                  receiver
    Open(channel, lane, epoch, sender)  ->
                                        <-  Welcome(life, taken, arrow)  or  Refuse(reason)
    Data(first, count) + messages       ->
                                        <-  Ack(upto), once they are fully handled
                                        <-  Answer(...) + body, to a lent HTTP response
    Heard(answers)                      ->
                                        <-  Leave, when the receiver shuts down cleanly

``stream`` is the sender's number for one lane on one connection. Messages are numbered from 1. A
*life* is one incarnation of a sender or receiver, from its start to its exit.
"""

from functools import cache
from typing import Any

import msgspec


class Frame(msgspec.Struct, frozen=True, array_like=True):
    """The base class of all frames; the encoding starts with the subclass's tag."""

    stream: int


class Open(Frame, frozen=True, tag=1):
    """Start a lane, or resume it on a new connection.

    Attributes:
        channel: The wire's name.
        lane: Identifies one of the wire's senders; each lane is ordered separately.
        epoch: The sending replica's epoch; one older than the newest seen is refused.
        sender: The ID of the sender's life; numbering restarts with a new one.
        attempt: Grows with each Open from the sender; Welcome repeats it.
    """

    channel: str
    lane: str
    epoch: int
    sender: str
    attempt: int


class Data(Frame, frozen=True, tag=2):
    """Messages ``first`` to ``first + count - 1``; their parcels follow.

    ``settled`` is the last message that the sender has forgotten.
    """

    first: int
    count: int
    settled: int | None = None


class Heard(Frame, frozen=True, tag=3):
    """Confirms the HTTP answers up to this number, so that they are not resent."""

    answers: int


class Welcome(Frame, frozen=True, tag=4):
    """Accepts an Open, and says where to resume.

    Attributes:
        life: The ID of the receiver's life; a new one has received nothing yet.
        taken: The highest number that it has received from this sender.
        attempt: The Open that it answers, so that a reply for an earlier connection is ignored.
        arrow: Tables may be sent as Arrow; a receiver without pyarrow takes them as columns.
    """

    life: str
    taken: int
    attempt: int
    arrow: bool = False


class Ack(Frame, frozen=True, tag=5):
    """The messages up to this number, and everything that they caused, are handled."""

    upto: int


class Refuse(Frame, frozen=True, tag=6):
    """The sender is permanently rejected."""

    reason: str


class Leave(Frame, frozen=True, tag=7):
    """The receiver is shutting down cleanly, so unacknowledged messages did not crash it."""

    life: str


class Answer(Frame, frozen=True, tag=8):
    """The status and headers for a lent HTTP response; the body follows.

    Attributes:
        number: Counts from 1, for `Heard`.
        response: The response's ID at the sender of its message.
        headers: Pairs of name and value.
        goes_on: The body is a stream, and further answers bring the next chunks.
        offset: The stream's bytes before this chunk, used to detect duplicates.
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
    """Return the channel on which one receiving replica listens to a wire."""
    return f"{channel}#{copy}" if copy else channel


@cache
def _decoder(kinds: Any) -> Any:
    return msgspec.msgpack.Decoder(kinds).decode


_encode = msgspec.msgpack.Encoder().encode


def write(frame: ToReceiver | ToSender) -> bytes:
    return _encode(frame)


def read_by_receiver(data: bytes) -> ToReceiver:
    """Decode a frame from a sender; raise `ValueError` if it is invalid."""
    frame: ToReceiver = _decoder(ToReceiver)(data)
    return frame


def read_by_sender(data: bytes) -> ToSender:
    """Decode a frame from a receiver; raise `ValueError` if it is invalid."""
    frame: ToSender = _decoder(ToSender)(data)
    return frame
