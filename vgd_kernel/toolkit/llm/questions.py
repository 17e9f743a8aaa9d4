"""The type and protocol of human-in-the-loop questions, which outlast restarts and moves.

Nothing runs while a question is pending. The node passes the message and the data that it needs to
continue, and returns. The process that runs the flow when the answer arrives gets both back::

    def start(self, ctx):
        async def on_answer(question, answer):
            ctx.send({**question.msg, "answer": answer})

        people = ctx.people(on_answer)

        async def receive(msg):
            await people.ask(msg, "Publish this?", choices=("yes", "no"), details=msg["payload"])

        return receive

Pending questions are part of the node's state, so they persist in a deployment and in a run with a
``state`` file. An answer is stored before the callback is called and deleted when it returns. If
the process dies in between, the callback is called again.
"""

import json
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import field
from typing import Any, Protocol

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message

DURABLE_PREFIX = "lasting:"
"""Keys of ``ctx.state`` with this prefix survive edits and redeployments, until the node goes."""

QUESTION_KEY = f"{DURABLE_PREFIX}question:"
"""The prefix of a question's key in the node state. The value has its fields, and later ``answer``.
"""

QUESTION = "question"
"""The kind of chunk that notifies the followers of a message of a question about it."""

MAX_OPEN = 10_000
"""The limit of pending questions per node. A flow that asks more is out of control."""

MAX_ANSWER_CHARS = 100_000
"""The maximum length of an answer as JSON, which is stored with the state."""


class UnknownQuestionError(FlowError):
    """No open question has this id."""

    def __init__(self, id: object) -> None:
        super().__init__(
            f"No pending question has the ID {id!r:.80}. It may already have been answered; list "
            "the pending questions again."
        )


@dataclass(frozen=True, slots=True)
class Question:
    """A question for a person, with the message that waits for the answer.

    Attributes:
        id: The ID that answers refer to.
        choices: The possible answers. If empty, any string or JSON value is accepted.
        details: JSON data that is shown with it, such as a draft or the arguments of a tool.
        asked_s: When it was asked, in epoch seconds.
        thread: The graph thread that waits for it, or empty outside of graphs.
        graph: The ID of that graph's node.
        msg: The waiting message. After a restart, it contains only plain data.
        held: Plain data that the node needs to continue. Users never see it.
        schema: The JSON Schema of the answers that are accepted besides the choices.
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
        """Return the public fields, with the ``msgid`` and ``session`` of its message."""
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
        """Validate an answer, and normalize a choice to the spelling that was offered.

        Case and surrounding whitespace are ignored, and True and False mean yes and no.

        Raises:
            FlowError: The answer is not one of the choices, is not JSON data, or is too long.
        """
        if self.schema is not None and (isinstance(answer, dict) or not self.choices):
            from vgd_kernel.toolkit.llm.schema_validator import Validator

            if mismatch := Validator(self.schema).mismatch(answer):
                raise FlowError(f"Invalid answer {answer!r:.80}: {mismatch}")
        elif self.choices:
            word = str(answer).strip()
            if isinstance(answer, bool):
                word = "yes" if answer else "no"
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
        if len(text) > MAX_ANSWER_CHARS:
            raise FlowError(
                f"The answer has {len(text):,} characters; the limit is {MAX_ANSWER_CHARS:,}."
            )
        return json.loads(text)


AnswerHandler = Callable[[Question, Any], Awaitable[None]]
"""Handles the answer to a question and sends the result. Catch nodes get its exceptions."""


class People(Protocol):
    """The pending questions of one node, returned by ``ctx.people``."""

    async def ask(
        self,
        msg: Message,
        text: str,
        *,
        choices: Sequence[str] = (),
        details: Any = None,
        held: Any = None,
    ) -> None:
        """Ask a question, and return once it is stored. See `Question` for the arguments.

        In a graph step, the question is stored in the checkpoint and interrupts the thread.

        Raises:
            FlowError: `MAX_OPEN` questions are pending, or ``held`` is not plain data.
        """

    async def put(self, question: Question) -> None:
        """Open a question that was made elsewhere, as a graph does for its steps."""

    def open(self) -> list[Question]:
        """Return the questions that wait for an answer, oldest first."""

    async def withdraw(self, id: str) -> None:
        """Close a question without an answer; harmless when it is not open."""
