"""The protocol-independent state of one incoming call to an offer."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.offering.answers import Answer
from vgd_kernel.model.context import Timer
from vgd_kernel.model.people import Question

TURN = "turn"
"""The event kind for a call that finishes, starts waiting for its caller, or resumes."""

MAX_QUEUED_CHUNKS = 100_000
"""Limit of chunks queued for a slow caller; further ones are dropped."""

RECORDED = ("caller", "protocol", "kind", "name", "arguments", "properties", "attempts", "since_s")
"""The fields that are kept for a restart."""


@dataclass(eq=False)
class IncomingCall:
    """An incoming call, managed by `Calls`.

    Attributes:
        id: Also the ``_msgid`` of its message; cannot be guessed.
        kind: ``tool``, ``resource`` or ``prompt``.
        name: The name of that tool, resource or prompt.
        arguments: Already validated against its schema.
        properties: Additional message properties.
        attempts: How often it was sent into the flow.
        since_s: When it began, in epoch seconds.
        changed_s: When it last began to wait, or finished.
        timeout_s: How long the flow may work on it between two questions.
        question: The question that it waits for.
        is_asking: That question is for the caller.
        outcome: The response or error, once it has finished.
        listener: Receives the kind and payload of each chunk, and `TURN`.
        timer: The timeout; None while it waits and after it has finished.
        leave: Unsubscribes from the chunks of its message.
        streamed: Characters of text that were streamed.
    """

    id: str
    caller: str
    protocol: str
    kind: str
    name: str
    arguments: dict[str, Any]
    properties: dict[str, Any]
    attempts: int = 0
    since_s: float = 0.0
    changed_s: float = 0.0
    timeout_s: float = 60.0
    question: Question | None = None
    is_asking: bool = False
    outcome: Answer | CallFailedError | None = None
    listener: Callable[[str, Any], None] | None = None
    timer: Timer | None = None
    leave: Callable[[], None] | None = None
    streamed: int = 0
    _news: asyncio.Queue[tuple[str, Any]] = field(default_factory=asyncio.Queue)

    def notify(self, kind: str, payload: Any = None) -> None:
        """Pass an event to the listener, or queue it for `news`."""
        if self.listener is not None:
            self.listener(kind, payload)
        elif kind == TURN or self._news.qsize() < MAX_QUEUED_CHUNKS:
            self._news.put_nowait((kind, payload))

    async def news(self) -> tuple[str, Any] | None:
        """Return the next chunk, or None once the call finishes or needs input."""
        while not self._news.empty() or (self.outcome is None and not self.is_asking):
            kind, payload = await self._news.get()
            if kind != TURN:
                return kind, payload
        return None
