"""One call of an offer, as all protocols see it."""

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
"""Kind of the news that a call has ended, waits for its caller, or goes on."""

MOST_NEWS = 100_000
"""Pieces that wait for a caller who reads slowly; further ones are left out."""

RECORDED = ("caller", "protocol", "kind", "name", "arguments", "properties", "attempts", "since_s")
"""The fields that are kept for a restart."""


@dataclass(eq=False)
class Call:
    """A call; `Calls` changes it.

    Attributes:
        id: Also the ``_msgid`` of its message; cannot be guessed.
        caller: Name of who calls.
        protocol: By which.
        kind: Of what is called: ``tool``, ``resource`` or ``prompt``.
        name: Of what is called.
        arguments: Checked against its schema.
        properties: Further ones of the message.
        attempts: How often it was sent.
        since_s: When it began, in epoch seconds.
        changed_s: When it last began to wait, or ended.
        timeout_s: How long the flow may work on it between two questions.
        question: What it waits for.
        is_asking: That question is for the caller.
        outcome: What it has ended in.
        listener: Takes the kind and the payload of each piece, and `TURN`.
        timer: Ends it; None while it waits, and after its end.
        leave: Ends the following of its message.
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

    def tell(self, kind: str, payload: Any = None) -> None:
        """Hand news to the listener; without one it waits for `news`."""
        if self.listener is not None:
            self.listener(kind, payload)
        elif kind == TURN or self._news.qsize() < MOST_NEWS:
            self._news.put_nowait((kind, payload))

    async def news(self) -> tuple[str, Any] | None:
        """Return the next piece; None when it has ended or waits for its caller."""
        while not self._news.empty() or (self.outcome is None and not self.is_asking):
            kind, payload = await self._news.get()
            if kind != TURN:
                return kind, payload
        return None
