"""The receiving end of a wire, as a pure state machine: no socket, no clock.

A wire has one *lane* from each sending replica to each receiving replica. Every lane is ordered and
numbered separately, and has this state:

* ``epoch``: that of the newest sender seen. An older one is refused, because it is a replica that
  was replaced and does not know it yet.
* ``taken``: the highest number delivered to the flow. Duplicates are dropped, so one life of the
  receiver delivers nothing twice. (The next life gets whatever was not acknowledged.) A batch that
  would leave a gap, such as one sent to the previous life, is dropped, and a Welcome tells the
  sender where to resume.
* the batches in progress: they finish in any order, but only a contiguous run from the oldest is
  acknowledged.
* the HTTP answers that the sender has not confirmed, which are resent on a new connection.

Connections need no monitoring, because a sender sends Open on every new one.
"""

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
class Received:
    """A frame arrived from a sender; ``route`` leads back to it."""

    route: bytes
    frame: ToReceiver


@dataclass(frozen=True, slots=True)
class Handled:
    """A batch, and everything that it caused, is handled."""

    take: Take


@dataclass(frozen=True, slots=True)
class Answered:
    """A lent HTTP response was answered; the answer has no number yet."""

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
    """The flow is stopping cleanly."""


Event = Received | Handled | Answered | Ended


@dataclass(frozen=True, slots=True)
class Reply:
    """Send a frame to a sender."""

    route: bytes
    frame: ToSender
    body: bytes = b""


@dataclass(frozen=True, slots=True)
class Take:
    """Deliver the messages of the current Data frame to the flow.

    Attributes:
        lane: The lane that they came from.
        sender: The sender's life.
        skip: The number of leading messages that were delivered before.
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
    welcomed: int | None = None  # the value of `taken` when a gap was last reported
    acknowledged: int = 0
    handling: deque[int] = field(default_factory=deque)
    handled: set[int] = field(default_factory=set)
    answered: int = 0
    answers: deque[tuple[Answer, bytes]] = field(default_factory=deque)


class Inlet:
    """The receiving end of one wire, for all of its lanes."""

    def __init__(self, life: str, *, arrow: bool = False) -> None:
        """``life`` is a unique ID, and ``arrow`` says whether tables may be sent as Arrow."""
        self._life = life
        self._arrow = arrow
        self._lanes: dict[str, _Lane] = {}
        self._routes: dict[tuple[bytes, int], _Lane] = {}

    def handle(self, event: Event) -> list[Effect]:
        match event:
            case Received():
                return self._on_frame(event.route, event.frame)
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

    def _on_frame(self, route: bytes, frame: ToReceiver) -> list[Effect]:
        if isinstance(frame, Open):
            return self._open(route, frame)
        lane = self._routes.get((route, frame.stream))
        if lane is None:
            return []  # sent before Open on a new connection; Welcome reports the gap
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
            *(self._answer_reply(lane, answer, body) for answer, body in lane.answers),
        ]

    def _welcome(self, lane: _Lane) -> Reply:
        frame = Welcome(lane.stream, self._life, lane.taken, lane.attempt, self._arrow)
        return Reply(lane.route, frame)

    def _take(self, lane: _Lane, frame: Data) -> list[Effect]:
        last = frame.first + frame.count - 1
        if last <= lane.taken:
            return []
        if frame.settled is not None and frame.first > max(lane.taken, frame.settled) + 1:
            is_reported, lane.welcomed = lane.welcomed == lane.taken, lane.taken
            return [] if is_reported else [self._welcome(lane)]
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
            return []  # the sender of the request is gone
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
        return [self._answer_reply(lane, answer, event.body)]

    def _answer_reply(self, lane: _Lane, answer: Answer, body: bytes) -> Reply:
        """Return an answer addressed to the current connection."""
        return Reply(lane.route, msgspec.structs.replace(answer, stream=lane.stream), body)
