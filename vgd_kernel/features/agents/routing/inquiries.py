"""Questions to a person that a call waits for: a sign-in, or what a server wants to know."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.model.people import Question


class Inquiries:
    """Unlike other questions these end with the call, so those of before a restart are closed."""

    def __init__(self, ctx: Context) -> None:
        """Take the context of a node that asks people nothing else."""
        self._ctx = ctx
        self._answers: dict[str, asyncio.Future[Any]] = {}
        self._people = ctx.people(self._take)
        for question in self._people.open():
            ctx.spawn(self._people.withdraw(question.id))

    async def ask(self, text: str, *, choices: Sequence[str] = (), details: Any = None) -> Any:
        """Return a person's answer; cancelling withdraws the question."""
        ctx = self._ctx
        question = Question(ctx.new_id(), ctx.id, text, choices, details, ctx.time())
        answer = self._answers[question.id] = asyncio.get_running_loop().create_future()
        try:
            await self._people.put(question)
            return await answer
        finally:
            del self._answers[question.id]
            await self._people.withdraw(question.id)

    async def _take(self, question: Question, answer: Any) -> None:
        waiting = self._answers.get(question.id)
        if waiting is not None and not waiting.done():
            waiting.set_result(answer)


__all__ = ("Inquiries",)
