"""The ``ask a person`` node: holds a message until a user answers a question about it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.ai.nodes._question_routes import serve_questions, url_field
from vgd_kernel.model import UNDEFINED, Context, Message, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import field
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.mustache import compile_template
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.values import paths


class AskAPerson(NodeWithCredentials):
    """Holds each message until a person answers a question about it, however long that takes.

    **Question**: a Mustache template, such as `Send this to {{to}}?`. With **options** the answer
    is one of them, without them it is free text. **Show** selects the data that is displayed with
    the question.

    **Output**: the same message with the answer in `msg.answer`; route on it with a *switch*.

    **Answering**: in the *Questions* panel of the canvas; in Python with `run.questions()` and
    `run.answer(id, "yes")`, on a deployment too; or over HTTP once a path is set: `GET PATH` lists
    the open questions, `POST PATH/ID` with `{"answer": "yes"}` answers one. Anyone who can reach
    the port can answer, unless a **token** is set, which requests then send as
    `Authorization: Bearer`.

    Open questions survive edits of the node. They survive restarts where the flow's state is
    stored: in a deployment, also on another worker, and with `flow.run(state="FILE")`. After a
    *langgraph* node, the question interrupts its thread. At most 10,000 are open at a time.
    """

    spec = NodeSpec(
        type="ask a person",
        category="ai",
        color="#F4C7A1",
        icon="person",
        reaches="nothing",
        keeps=True,
        tags=("human", "approve", "approval", "interrupt", "review", "wait", "human in the loop"),
        form={"question": hint(), "options": hint(widget="texts")},
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"token": "password"}

    question: str = text_field("Go on?", title="Question", description="A Mustache template.")
    options: list[str] = Field(
        default=["yes", "no"], title="Options", description="Leave empty to accept any text."
    )
    show: str = text_field("payload", title="Show", description="A message property. Optional.")
    output: str = text_field("answer", title="Store answer in", description="A message property.")
    url: str = url_field()

    def start(self, ctx: Context) -> Receive:
        """Restore stored questions, and ask one for each message."""
        with field(ctx, "question"):
            render = compile_template(self.question, lambda name: UNDEFINED, escape=False)
        with field(ctx, "show"):
            shown = paths.getter(self.show) if self.show else lambda msg: UNDEFINED
        with field(ctx, "output"):
            put = paths.setter(self.output or "answer")
        choices = [choice.strip() for choice in self.options if choice.strip()]

        async def resume(question: Question, answer: Any) -> None:
            put(question.msg, answer)
            ctx.send(question.msg)

        def show_count(count: int) -> None:
            ctx.status(*(("yellow", "ring", f"{count} waiting") if count else ()))

        people = ctx.people(resume, on_change=show_count)
        serve_questions(ctx, self.url, self._credentials["token"], lambda q: q.node == ctx.id)

        async def receive(msg: Message) -> None:
            value = shown(msg)
            details = None if value is UNDEFINED else value
            await people.ask(msg, render(msg), choices=choices, details=details)

        return receive
