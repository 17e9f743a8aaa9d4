"""Unpacks and delivers a wire's messages from other workers; does the I/O for an `Inlet`."""

import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import assert_never

from vgd_kernel.features.deployments.wires.frames import Open, ToReceiver, write
from vgd_kernel.features.deployments.wires.inlet import (
    Answered,
    Ended,
    Event,
    Handled,
    Inlet,
    Received,
    Reply,
    Take,
)
from vgd_kernel.model.message import Message
from vgd_kernel.services.message_serialization import Unpacker
from vgd_kernel.services.tables.arrow import knows_arrow
from vgd_kernel.toolkit.net.http import Body, HttpRequest, HttpResponse, StreamedBody

logger = logging.getLogger(__name__)

TakeBatch = Callable[[list[Message], Callable[[], None]], None]
"""Takes messages, and a callback that acknowledges them once they are fully handled."""


@dataclass(frozen=True, slots=True)
class Delivery:
    """Acknowledges a batch when it is called; ``take`` has the batch's position in its lane."""

    take: Take
    dispatch: Callable[[Event], None]
    has_incomplete: bool = False

    def __call__(self) -> None:
        """Report that the batch is handled or stored."""
        self.dispatch(Handled(self.take))


class Receiver:
    """Unpacks and delivers the messages of one wire until it is closed."""

    def __init__(
        self,
        life: str,
        take: TakeBatch,
        reply: Callable[[bytes, Sequence[bytes]], None],
        unpacker: Unpacker,
        closed: Callable[[], None],
        *,
        is_paused: bool = False,
    ) -> None:
        """Create the receiver.

        Args:
            life: A unique ID for this receiver.
            take: Gets the messages.
            reply: Sends frames along a route.
            unpacker: Decodes parcels into messages.
            closed: Called by `close`.
            is_paused: Senders get no answer, and so send no messages, until `resume`.
        """
        self._inlet = Inlet(life, arrow=knows_arrow())
        self._take = take
        self._reply = reply
        self._unpacker = unpacker
        self._closed = closed
        self._is_paused = is_paused
        self._unanswered: list[Received] = []
        self.on_unreadable: Callable[[Exception], None] | None = None

    def hear(self, route: bytes, frame: ToReceiver, more: Sequence[bytes]) -> None:
        if not self._is_paused:
            self._dispatch(Received(route, frame), more)
        elif isinstance(frame, Open):  # other frames are for an earlier receiver, and are resent
            self._unanswered.append(Received(route, frame))

    def resume(self) -> None:
        """Welcome the senders that have been waiting."""
        self._is_paused = False
        unanswered, self._unanswered = self._unanswered, []
        for event in unanswered:
            self._dispatch(event)

    def _dispatch(self, event: Event, more: Sequence[bytes] = ()) -> None:
        for effect in self._inlet.handle(event):
            match effect:
                case Reply(route, frame, body):
                    self._reply(route, [write(frame), body] if body else [write(frame)])
                case Take():
                    self._deliver(effect, more)
                case _:
                    assert_never(effect)

    def _deliver(self, take: Take, more: Sequence[bytes]) -> None:
        done = Delivery(take, self._dispatch)
        try:
            batch = more[0], more[1:], partial(self._proxy_response, take)
            try:
                messages = self._unpacker.unpack(*batch)
            except Exception:
                if self.on_unreadable is None:
                    raise
                messages = self._unpacker.salvage(*batch)
                done = Delivery(take, self._dispatch, has_incomplete=True)
        except Exception as error:
            logger.exception(
                "Cannot read messages from another worker. Check that both run the same version"
            )
            if self.on_unreadable is None:
                done()
            else:
                self.on_unreadable(error)
                self._take([], done)  # acknowledged once the report is stored
            return
        self._take(messages[take.skip :], done)

    def _proxy_response(self, take: Take, name: int, request: HttpRequest) -> HttpResponse:
        """Return a proxy HTTP response that sends its first answer back along the wire."""
        answered = False

        def deliver(status: int, headers: Sequence[tuple[str, str]], body: Body) -> bool:
            nonlocal answered
            first, answered = not answered, True
            if first:
                pairs = [(str(key), str(value)) for key, value in headers]
                answered_with = partial(Answered, take.lane, take.sender, name, status, pairs)
                if isinstance(body, StreamedBody):
                    self._forward(body, answered_with)
                else:
                    self._dispatch(answered_with(body))
            return first

        return HttpResponse(request, deliver)

    def _forward(self, body: StreamedBody, answered_with: Callable[..., Answered]) -> None:
        """Send the head of a streamed answer now, and each chunk when it is written."""

        def send() -> None:
            part = body.take()
            self._dispatch(answered_with(part, not body.has_ended, body.size_bytes - len(part)))

        body.on_change = send
        send()

    def close(self) -> None:
        """Send Leave to the senders; unhandled messages go to the next receiver."""
        self._dispatch(Ended())
        self._closed()
