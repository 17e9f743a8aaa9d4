"""`QuestionPage`, which keeps its visitors' lists of questions current and takes their answers.

A browser begins with ``{"linked": ID}``, the question of its link, if any. It then gets
``{"questions": …}`` after each change, with the cards that it does not have yet. It answers with
``{"id": …, "choice": INDEX}`` or ``{"id": …, "text": …}``, and gets an ``{"outcome": …}``.
"""

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Any

from vgd_kernel.features.ai.question_page.cards import card_of
from vgd_kernel.features.tables.reports.pages.app import Visitor
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.redaction import redact

FILES = (Path(__file__).with_name("questions.css"), Path(__file__).with_name("questions.js"))

MAX_SHOWN = 100
"""The page lists the oldest questions, and counts the others."""

UPDATE_S = 0.25
"""The shortest time between two updates, as in a live report."""


class QuestionPage:
    def __init__(
        self,
        ctx: Context,
        questions: Callable[[], list[Question]],
        on_answer: Callable[[Question, str], None],
        login: str,
    ) -> None:
        """Follow the run's questions until the node stops.

        Args:
            questions: Returns the open questions of this page, oldest first.
            on_answer: Gets a question and the name of the user who is about to answer it, if known.
            login: The username that every request to the port must have, if any.
        """
        self._ctx = ctx
        self._questions = questions
        self._on_answer = on_answer
        self._login = login
        self._changed = asyncio.Event()
        platform(ctx).watch_questions(self._notify)

    def _notify(self, opened: Question | None) -> None:
        self._changed.set()
        self._changed = asyncio.Event()

    async def serve(self, visitor: Visitor) -> None:
        """Serve a visitor until they leave."""
        linked = (await _receive(visitor)).get("linked")
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._follow(visitor, linked))
            while True:
                frame = await _receive(visitor)
                outcome = await self._answer(visitor, frame)
                await visitor.send({"outcome": {"id": frame.get("id"), **outcome}})

    async def _follow(self, visitor: Visitor, linked: object) -> None:
        title = redact(self._ctx.name) or "Questions"
        sent: set[str] = set()
        while True:
            changed = self._changed
            questions = sorted(self._questions(), key=lambda question: question.id != linked)
            shown = questions[:MAX_SHOWN]
            cards = [card_of(question) for question in shown if question.id not in sent]
            sent = {question.id for question in shown}
            ids = [question.id for question in shown]
            view = {"title": title, "count": len(questions), "ids": ids, "cards": cards}
            await visitor.send({"questions": view})
            await asyncio.sleep(UPDATE_S)
            await changed.wait()

    async def _answer(self, visitor: Visitor, frame: dict[str, Any]) -> dict[str, str]:
        # nothing is awaited before the question closes, so only one of two answers gets this far
        question = next((each for each in self._questions() if each.id == frame.get("id")), None)
        if question is None:
            return {"error": "This question is no longer open, so your answer was not used."}
        try:
            answer = question.accept(_answer_in(frame, question))
        except FlowError as error:
            return {"error": redact(str(error))}
        user = visitor.user or self._login
        if user:
            self._on_answer(question, user)
        who = user or ("The owner" if visitor.is_owner else f"A visitor at {visitor.address}")
        self._ctx.log(f"{who} answered {answer!r:.200} to {question.text!r:.200}.")
        await self._ctx.answer_question(question.id, answer)
        return {"answer": redact(answer)}


async def _receive(visitor: Visitor) -> dict[str, Any]:
    frame = await visitor.receive()
    if isinstance(frame, bytes):
        raise ConnectionAbortedError("the frame is not a JSON object")
    return frame


def _answer_in(frame: dict[str, Any], question: Question) -> str:
    """Return a frame's answer. A choice comes as its index, since its text may be masked."""
    match frame:
        case {"choice": int(index)} if 0 <= index < len(question.choices):
            return question.choices[index]
        case {"text": str(text)} if text.strip():
            return text
    raise FlowError("Choose an option." if question.choices else "Enter an answer.")
