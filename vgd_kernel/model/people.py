"""Waiting for a person: questions that stay open for days, through restarts and moves.

Nothing runs while a question is open. The node hands over the message and what it needs to go on,
and returns; whoever has the flow when the answer comes gets both back::

    def start(self, ctx):
        async def go_on(question, answer):
            ctx.send({**question.msg, "answer": answer})

        people = ctx.people(go_on)

        async def receive(msg):
            await people.ask(msg, "Publish this?", choices=("yes", "no"), details=msg["payload"])

        return receive

Open questions lie in the node's state, so they are kept where that is: in a deployment, and in a
run that was given a ``state`` file. An answer is kept before ``go_on`` is called and dropped when
that returns; a process that dies in between calls it again.
"""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.model.schema_validator import Validator

LASTING = "lasting:"
"""Keys of ``ctx.state`` that begin so outlive edits and redeployments; they go with the node."""

QUESTION = "question"
"""Kind of the piece by which those who follow a message hear of a question about it."""

MOST_OPEN = 10_000
"""Open questions of one node; no person answers more, so a flow that asks more has run away."""

MOST_ANSWER_CHARS = 100_000
"""Of an answer as JSON: people type less, and it is kept with the state."""


class UnknownQuestionError(FlowError):
    """No open question has this id."""

    def __init__(self, id: object) -> None:
        """Name the id."""
        super().__init__(
            f"No pending question has the ID {id!r:.80}. It may already have been answered; list "
            "the pending questions again."
        )


@dataclass(frozen=True, slots=True)
class Question:
    """What a person is asked, and what waits for the answer.

    Attributes:
        id: Names it in answers.
        node: Id of the node that asks.
        text: The question.
        choices: The possible answers; empty: any text or JSON value.
        details: JSON data that is shown with it, such as a draft or the arguments of a tool.
        asked_s: When it was asked, in epoch seconds.
        thread: The thread of a graph that waits for it; empty outside of graphs.
        graph: Id of the node of that graph.
        msg: The message that waits. After a restart it has only what is plain data.
        held: Plain data that the node needs to go on; people never see it.
        schema: JSON Schema of the answers that are accepted besides the choices.
    """

    id: str
    node: str
    text: str
    choices: Sequence[str] = ()
    details: Any = None
    asked_s: float = 0.0
    thread: str = ""
    msg: Message = field(default_factory=dict)
    held: Any = None
    graph: str = ""
    schema: dict[str, Any] | None = None

    def to_json(self) -> dict[str, Any]:
        """Return what people see of it, with the ``msgid`` and ``session`` of its message."""
        session = self.msg.get("session")
        return {
            "id": self.id,
            "node": self.node,
            "text": self.text,
            "choices": list(self.choices),
            "details": self.details,
            "asked_s": self.asked_s,
            "thread": self.thread,
            "graph": self.graph,
            "msgid": str(self.msg.get("_msgid", "")),
            "session": "" if session is None else str(session),
        }

    def accept(self, answer: Any) -> Any:
        """Return an answer as the node gets it: a choice is spelt as it was offered.

        Letter case and spaces around a choice do not count; True and False are yes and no.

        Raises:
            FlowError: It is none of the choices, no JSON data, or too long.
        """
        if self.schema is not None and (isinstance(answer, dict) or not self.choices):
            if mismatch := Validator(self.schema).mismatch(answer):
                raise FlowError(f"Invalid answer {answer!r:.80}: {mismatch}")
        elif self.choices:
            word = ("yes" if answer else "no") if isinstance(answer, bool) else str(answer).strip()
            alike = [choice for choice in self.choices if choice.casefold() == word.casefold()]
            if not alike:
                offered = ", ".join(map(repr, self.choices))
                raise FlowError(f"Invalid answer {answer!r:.80}; expected one of {offered}.")
            return word if word in alike else alike[0]
        try:
            text = json.dumps(answer, allow_nan=False)
        except (TypeError, ValueError, RecursionError) as error:
            raise FlowError(
                f"The answer is not JSON serializable ({error}). Send a string."
            ) from None
        if len(text) > MOST_ANSWER_CHARS:
            raise FlowError(
                f"The answer has {len(text):,} characters; the limit is {MOST_ANSWER_CHARS:,}."
            )
        return json.loads(text)


GoOn = Callable[[Question, Any], Awaitable[None]]
"""Takes a question and its answer, and sends what comes of it; what it raises can be caught."""


class People(Protocol):
    """The open questions of one node; made by ``ctx.people``."""

    async def ask(
        self,
        msg: Message,
        text: str,
        *,
        choices: Sequence[str] = (),
        details: Any = None,
        held: Any = None,
    ) -> None:
        """Open a question, and return when it is kept; see `Question` for the arguments.

        In a step of a graph the question goes into the checkpoint, and interrupts the thread.

        Raises:
            FlowError: `MOST_OPEN` are open, or ``held`` is no plain data.
        """

    async def put(self, question: Question) -> None:
        """Open a question that was made elsewhere, as a graph does for its steps."""

    def open(self) -> list[Question]:
        """Return the questions that wait for an answer, oldest first."""

    async def withdraw(self, id: str) -> None:
        """Close a question without an answer; harmless when it is not open."""
