"""What people are asked by the nodes of a run, and their answers; see ``ctx.people``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.services.inspection.questions import Ask, ReadOnly


def people_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return what lists and answers the open questions, whichever node has them.

    Args:
        run: Returns the run; raises a `FlowError` when there is none.
    """

    def questions() -> list[dict[str, Any]]:
        """Return the open questions, oldest first."""
        return [question.to_json() for question in run().commons.open_questions()]

    async def answer(id: str, answer: Any) -> None:
        """Answer one."""
        await run().commons.answer_question(id, answer)

    return {"person.questions": ReadOnly(questions), "person.answer": answer}


__all__ = ("people_questions",)
