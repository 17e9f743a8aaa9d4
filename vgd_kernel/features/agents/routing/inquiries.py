"""Questions to a person that a call waits for: a sign-in, or what a server wants to know."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.model.people import Question
from vgd_kernel.system.rpc import PendingRequests


class Inquiries:
    """Unlike other questions these end with the call, so those of before a restart are closed."""

    def __init__(self, ctx: Context) -> None:
        """Take the context of a node that asks people nothing else."""
        self._ctx = ctx
        self._pending = PendingRequests()
        self._people = ctx.people(self._take)
        for question in self._people.open():
            ctx.spawn(self._people.withdraw(question.id))

    async def ask(self, text: str, *, choices: Sequence[str] = (), details: Any = None) -> Any:
        """Return a person's answer; cancelling withdraws the question."""
        ctx = self._ctx
        question = Question(ctx.new_id(), ctx.id, text, choices, details, ctx.time())
        try:
            with self._pending.expect(question.id) as answer:
                await self._people.put(question)
                return await answer
        finally:
            await self._people.withdraw(question.id)

    async def _take(self, question: Question, answer: Any) -> None:
        self._pending.settle(question.id, answer)


__all__ = ("Inquiries",)
