"""The receiving end of a wire: a pure machine, no socket, no clock.

A wire has *lanes*: one from each copy of the sending part of the flow to each copy of the receiving
one. Every lane has an order and numbers of its own. What is known of a lane:

* ``epoch``: of the newest sender that was seen. An older one is refused: it is a copy that was
  replaced and does not know it yet.
* ``taken``: the highest number that was handed to the flow. What comes again is dropped, so within
  one life of the receiver nothing is handed on twice. (A life that ended took its memory with it:
  what it had not acknowledged comes to the next one.) A batch that would leave a gap, such as one
  sent to the previous life, is dropped, and the sender is told where to continue.
* what is being handled: batches end in any order, but only an unbroken row from the oldest on is
  acknowledged.
* answers to HTTP requests that the sender has not confirmed; they are sent again with a new
  connection.

Connections need no watching: a sender says Open on every new one, and hears from there on.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import assert_never

import msgspec

from vgd_kernel.features.deployments.wires.frames import (
    Ack,
    Answer,
    Data,
    Leave,
    Open,
    Refuse,
    ToReceiver,
    ToSender,
    Welcome,
)


@dataclass(frozen=True, slots=True)
class Said:
    """A sender said something; ``route`` leads back to it."""

    route: bytes
    frame: ToReceiver


@dataclass(frozen=True, slots=True)
class Handled:
    """All that came of a batch is handled."""

    take: Take


@dataclass(frozen=True, slots=True)
class Answered:
    """A response that a lane lent was answered; ``frame.number`` is not counted yet."""

    lane: str
    sender: str
    response: int
    status: int
    headers: list[tuple[str, str]]
    body: bytes
    goes_on: bool = False
    offset: int = 0


@dataclass(frozen=True, slots=True)
class Ended:
    """The flow stops on purpose."""


Event = Said | Handled | Answered | Ended


@dataclass(frozen=True, slots=True)
class Reply:
    """Say something to a sender."""

    route: bytes
    frame: ToSender
    body: bytes = b""


@dataclass(frozen=True, slots=True)
class Take:
    """Hand the messages of the Data that was said to the flow.

    Attributes:
        lane: Where they came from.
        sender: Life of the sender.
        skip: So many of them were taken before.
        last: Number of the last.
    """

    lane: str
    sender: str
    skip: int
    last: int


Effect = Reply | Take


@dataclass(slots=True)
class _Lane:
    name: str
    epoch: int
    sender: str
    route: bytes
    stream: int
    attempt: int = 0
    taken: int = 0
    welcomed: int | None = None  # what `taken` was when the sender was last told of a gap
    acknowledged: int = 0
    handling: deque[int] = field(default_factory=deque)
    handled: set[int] = field(default_factory=set)
    answered: int = 0
    answers: deque[tuple[Answer, bytes]] = field(default_factory=deque)


class Inlet:
    """The receiving end of one wire, for all of its lanes."""

    def __init__(self, life: str, *, arrow: bool = False) -> None:
        """Begin with nothing taken.

        Args:
            life: An id that no other inlet has.
            arrow: Tables may come as Arrow.
        """
        self._life = life
        self._arrow = arrow
        self._lanes: dict[str, _Lane] = {}
        self._routes: dict[tuple[bytes, int], _Lane] = {}

    def handle(self, event: Event) -> list[Effect]:
        """Take an event; return what is to be done, in order."""
        match event:
            case Said():
                return self._hear(event.route, event.frame)
            case Handled(take):
                return self._acknowledge(take)
            case Answered():
                return self._answer(event)
            case Ended():
                lanes = [*self._lanes.values()]
                self._lanes.clear()
                self._routes.clear()
                return [Reply(lane.route, Leave(lane.stream, self._life)) for lane in lanes]
            case _:
                assert_never(event)

    def _hear(self, route: bytes, frame: ToReceiver) -> list[Effect]:
        if isinstance(frame, Open):
            return self._open(route, frame)
        lane = self._routes.get((route, frame.stream))
        if lane is None:
            return []  # said before Open, on a new connection: Welcome will tell what is missing
        if isinstance(frame, Data):
            return self._take(lane, frame)
        while lane.answers and lane.answers[0][0].number <= frame.answers:
            lane.answers.popleft()
        return []

    def _open(self, route: bytes, frame: Open) -> list[Effect]:
        lane = self._lanes.get(frame.lane)
        if lane is not None and frame.epoch < lane.epoch:
            reason = (
                f"this replica has epoch {frame.epoch} and was replaced by one with epoch "
                f"{lane.epoch}. It stops automatically when its worker is notified."
            )
            return [Reply(route, Refuse(frame.stream, reason))]
        if lane is not None:
            self._routes.pop((lane.route, lane.stream), None)
        if lane is None or lane.sender != frame.sender:
            lane = _Lane(frame.lane, frame.epoch, frame.sender, route, frame.stream)
            self._lanes[frame.lane] = lane
        lane.epoch, lane.route, lane.stream = frame.epoch, route, frame.stream
        lane.attempt, lane.welcomed = frame.attempt, None
        self._routes[route, frame.stream] = lane
        return [
            self._welcome(lane),
            Reply(route, Ack(frame.stream, lane.acknowledged)),
            *(self._again(lane, answer, body) for answer, body in lane.answers),
        ]

    def _welcome(self, lane: _Lane) -> Reply:
        frame = Welcome(lane.stream, self._life, lane.taken, lane.attempt, self._arrow)
        return Reply(lane.route, frame)

    def _take(self, lane: _Lane, frame: Data) -> list[Effect]:
        last = frame.first + frame.count - 1
        if last <= lane.taken:
            return []
        if frame.settled is not None and frame.first > max(lane.taken, frame.settled) + 1:
            is_told, lane.welcomed = lane.welcomed == lane.taken, lane.taken
            return [] if is_told else [self._welcome(lane)]
        skip = max(0, lane.taken + 1 - frame.first)
        lane.taken = last
        lane.handling.append(last)
        return [Take(lane.name, lane.sender, skip, last)]

    def _acknowledge(self, take: Take) -> list[Effect]:
        lane = self._lanes.get(take.lane)
        if lane is None or lane.sender != take.sender:
            return []
        lane.handled.add(take.last)
        before = lane.acknowledged
        while lane.handling and lane.handling[0] in lane.handled:
            lane.acknowledged = lane.handling.popleft()
            lane.handled.discard(lane.acknowledged)
        if lane.acknowledged == before:
            return []
        return [Reply(lane.route, Ack(lane.stream, lane.acknowledged))]

    def _answer(self, event: Answered) -> list[Effect]:
        lane = self._lanes.get(event.lane)
        if lane is None or lane.sender != event.sender:
            return []  # who asked is gone
        lane.answered += 1
        answer = Answer(
            lane.stream,
            lane.answered,
            event.response,
            event.status,
            event.headers,
            event.goes_on,
            event.offset,
        )
        lane.answers.append((answer, event.body))
        return [self._again(lane, answer, event.body)]

    def _again(self, lane: _Lane, answer: Answer, body: bytes) -> Reply:
        """Return an answer for the present connection."""
        return Reply(lane.route, msgspec.structs.replace(answer, stream=lane.stream), body)
